/* Writes files until they are on disk, and names those that are not. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/finding.h"
#include "common/log.h"
#include "weaved/parent/state/file_list.h"
#include "weaved/parent/state/keep.h"
#include "weaved/privsep/dispatch.h"

struct contents {
	const struct state *state; /* NULL stands for no contents */
	void *data; /* NULL if the file shall not exist */
	size_t len;
};

static struct file {
	struct disk_job job;
	struct contents next; /* from the latest call, until the job begins */
	struct contents writing; /* of the job; stays after a failure */
	int error; /* of the last write, by whichever job */
	struct disk_job *again; /* repeats that write */
} files[STATE_FILES];

static struct event *retry_timer; /* NULL until keep_start() */

static enum state_file
which_of(const struct file *file)
{
	return (enum state_file)(file - files);
}

/* CAUSE_STATE_READ_ONLY covers the files that have no finding of their own. */
static void
update_findings(void)
{
	static struct finding_slot slot;
	char names[CAUSE_TEXT_MAX] = "";
	struct reason why;
	int error = 0;

	for (enum state_file i = 0; i < STATE_FILES; i++) {
		const enum cause own = file_list[i].unsaved;

		if (files[i].error == 0)
			continue;
		if (cause_finder(own) == BY_PARENT) {
			reason_set_detail(&why, own, strerror(files[i].error));
			finding_add(&slot, &why);
		} else if (own == CAUSE_NONE && files[i].error != EROFS) {
			strlcat(names, error == 0 ? "" : ", ", sizeof(names));
			strlcat(names, file_list[i].name, sizeof(names));
			error = files[i].error;
		}
	}
	if (error != 0)
		finding_add(
		    &slot, REASON(STATE_UNSAVED, names, strerror(error)));
	finding_commit(&slot);
}

void
keep_report(enum state_file which, int error, struct disk_job *again)
{
	struct file *file = &files[which];

	file->again = error != 0 ? again : NULL;
	if (file->again != NULL && retry_timer != NULL &&
	    !evtimer_pending(retry_timer, NULL))
		event_after(retry_timer, STATE_RETRY_MS);
	if (file->error != error) {
		file->error = error;
		update_findings();
	}
}

void
keep_retry(void)
{
	for (enum state_file i = 0; i < STATE_FILES; i++)
		if (files[i].again != NULL)
			disk_add(files[i].again);
}

static void
on_retry(evutil_socket_t fd, short what, void *arg)
{
	keep_retry();
}

void
keep_start(struct event_base *base)
{
	retry_timer = timer_new(base, on_retry, NULL);
	event_after(retry_timer, STATE_RETRY_MS);
}

/* A retry may have been queued while the write that has succeeded still ran. */
static bool
begin_write(struct disk_job *job)
{
	struct file *file = (struct file *)job;

	if (file->next.state != NULL) {
		free(file->writing.data);
		file->writing = file->next;
		file->next = (struct contents){0};
	}
	return file->writing.state != NULL;
}

static bool
is_on_disk(const struct file *file)
{
	const struct contents *wanted = &file->writing;
	size_t len;
	void *found =
	    state_load_file(wanted->state, which_of(file), wanted->len, &len);
	const bool same = found != NULL && len == wanted->len &&
	    memcmp(found, wanted->data, len) == 0;

	free(found);
	return same;
}

static int
write_file(struct disk_job *job)
{
	const struct file *file = (struct file *)job;
	const struct contents *wanted = &file->writing;

	if (wanted->data == NULL)
		return state_remove_file(wanted->state, which_of(file));
	if (is_on_disk(file))
		return 0;
	return state_save_file(
	    wanted->state, which_of(file), wanted->data, wanted->len);
}

static void
write_done(struct disk_job *job, int error)
{
	struct file *file = (struct file *)job;

	if (error == 0) {
		free(file->writing.data);
		file->writing = (struct contents){0};
	}
	keep_report(which_of(file), error, job);
}

static void
queue_write(enum state_file which, struct contents contents)
{
	struct file *file = &files[which];

	if (file->job.write == NULL)
		file->job = (struct disk_job){file_list[which].queue,
		    begin_write, write_file, write_done};
	free(file->next.data);
	file->next = contents;
	disk_add(&file->job);
}

void
state_keep(const struct state *state, enum state_file which, const void *data,
    size_t len)
{
	const struct contents copy = {state, malloc(len + 1), len};

	if (copy.data == NULL)
		fatalx("no memory for the file %s", file_list[which].name);
	if (len > 0)
		memcpy(copy.data, data, len);
	queue_write(which, copy);
}

void
state_keep_absent(const struct state *state, enum state_file which)
{
	queue_write(which, (struct contents){state});
}
