/* Loads and saves a child's files through the parent; see child_files.h. */
#include <sys/param.h>

#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "common/ratelimit.h"
#include "weaved/privsep/child_files.h"
#include "weaved/privsep/lock.h"

static struct file {
	/*
	 * collects the file while it is loaded; then NULL, unless nobody takes
	 * the result of a save, because such a file may come again
	 */
	struct evbuffer *parts;
	void (*loaded)(struct evbuffer *);
	void (*saved)(const char *);
	/* The other fields serve child_keep_file(). */
	const struct file_format *format;
	struct event *timer;
	bool saving; /* the parent has not answered yet */
	bool changed; /* since the last save began */
	uint64_t saved_at; /* when that was, ms; 0 to replace the file */
	size_t appended; /* since the file was replaced, bytes */
	uint64_t ratelimit;
	uint64_t retry_at; /* no save begins before this time */
} files[STATE_FILES];

void
child_on_file(enum state_file which, void (*loaded)(struct evbuffer *),
    void (*saved)(const char *))
{
	files[which] = (struct file){evbuffer_new(), loaded, saved};
	if (files[which].parts == NULL)
		fatalx("out of memory");
}

void
child_save(enum state_file which, const uint8_t *data, size_t len)
{
	for (size_t at = 0; at < len; at += IMSG_DATA_MAX)
		child_send(IMSG_FILE_PART, which, data + at,
		    MIN(len - at, IMSG_DATA_MAX));
	child_send(IMSG_FILE_END, which, NULL, 0);
}

static void
schedule_save(struct file *file)
{
	const uint64_t now = proc_now();
	uint64_t wait;

	if (file->parts != NULL || file->saving || !file->changed)
		return;
	wait = ratelimit_wait(
	    file->ratelimit, file->format->burst * file->format->interval, now);
	event_after(file->timer, MAX(now + wait, file->retry_at) - now);
}

static void
save(struct file *file)
{
	const enum state_file which = (enum state_file)(file - files);
	const struct file_format *format = file->format;
	const uint64_t now = proc_now();
	const uint64_t since =
	    file->appended < format->appended_max ? file->saved_at : 0;
	char *text = NULL;
	size_t len = 0;
	FILE *out = open_memstream(&text, &len);
	const bool is_whole = out != NULL && format->print(out, since);

	if (out == NULL || fclose(out) == EOF)
		fatalx("no memory to save a file");
	file->changed = false;
	if (is_whole || len > 0) {
		if (!is_whole)
			child_send(IMSG_FILE_APPEND, which, NULL, 0);
		child_save(which, (const uint8_t *)text, len);
		file->saving = true;
		file->saved_at = now;
		file->appended = is_whole ? 0 : file->appended + len;
		ratelimit_spend(&file->ratelimit, format->interval, now);
	}
	free(text);
}

static void
on_timer(evutil_socket_t fd, short what, void *file)
{
	lock_take();
	save(file);
	lock_release();
}

void
child_keep_file(enum state_file which, const struct file_format *format)
{
	child_on_file(which, format->parse, NULL);
	files[which].format = format;
	files[which].timer = timer_new(child_base(), on_timer, &files[which]);
}

void
child_file_changed(enum state_file which)
{
	if (files[which].changed)
		return;
	files[which].changed = true;
	schedule_save(&files[which]);
}

void
child_file_replace(enum state_file which)
{
	struct file *file = &files[which];

	file->saved_at = file->ratelimit = 0;
	file->changed = true;
	schedule_save(file);
}

/* A failed save may have left a part of what it appended in the file. */
static void
take_result(struct file *file, int error)
{
	if (file->format == NULL) {
		file->saved(error == 0 ? NULL : strerror(error));
		return;
	}
	file->saving = false;
	if (error != 0) {
		file->saved_at = 0;
		file->changed = true;
		file->retry_at = proc_now() + STATE_RETRY_MS;
	}
	schedule_save(file);
}

static void
end_loading(struct file *file)
{
	const bool may_come_again = file->saved == NULL && file->format == NULL;

	file->loaded(file->parts);
	evbuffer_free(file->parts);
	file->parts = may_come_again ? evbuffer_new() : NULL;
	schedule_save(file);
}

/*
 * Handles IMSG_FILE_PART and IMSG_FILE_END while a file is loaded, and
 * IMSG_FILE_SAVED afterwards.
 */
void
child_handle_file(void *arg, struct imsg *imsg)
{
	const struct imsg_file_saved *answer = imsg->data;
	struct file *file = &files[imsg->hdr.id % STATE_FILES];
	const bool is_save_result = imsg->hdr.type == IMSG_FILE_SAVED;
	const bool is_loaded = file->parts == NULL;

	/* IMSG_FILE_SAVED must come after loading, and the others before. */
	if (file->loaded == NULL || is_save_result != is_loaded)
		fatal_bug("the parent process sent an unexpected file");
	if (is_save_result)
		take_result(file, (int)answer->error);
	else if (imsg->hdr.type == IMSG_FILE_END)
		end_loading(file);
	else if (evbuffer_add(file->parts, imsg->data, imsg->len) == -1)
		fatalx("out of memory");
}
