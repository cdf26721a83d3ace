/*
 * A save appends the answers that came since the last one. The first save, the
 * one after a failure, and the one after APPENDED_MAX replace the file instead.
 */
#include <event2/buffer.h>
#include <stdlib.h>

#include "common/clock.h"
#include "common/log.h"
#include "common/ratelimit.h"
#include "weaved/kube/policy/dns/answers_file.h"
#include "weaved/kube/saved_answers.h"
#include "weaved/privsep/child.h"

#define SAVE_MS 5000 /* interval of saves, on average */
#define SAVE_BURST_MS (12 * SAVE_MS)
#define APPENDED_MAX (2u << 20) /* bytes */

static struct {
	struct event *timer;
	bool idle; /* the file is loaded, and no save is scheduled or running */
	bool changed; /* an answer has come since the last save began */
	uint64_t saved_at; /* when that was, ms; 0 to replace the file */
	size_t appended; /* since the file was replaced, bytes */
	uint64_t ratelimit;
	struct log_problem unsaved;
} file;

static struct answers_time
current_time(void)
{
	return (struct answers_time){
	    proc_now(), (int64_t)clock_ms(CLOCK_REALTIME)};
}

static void
schedule_save(void)
{
	if (!file.idle || !file.changed)
		return;
	file.idle = false;
	event_after(file.timer,
	    ratelimit_wait(file.ratelimit, SAVE_BURST_MS, proc_now()));
}

static void
save(evutil_socket_t fd, short what, void *arg)
{
	const struct answers_time moment = current_time();
	const bool append = file.saved_at != 0 && file.appended < APPENDED_MAX;
	char *text = NULL;
	size_t len = 0;
	FILE *out = open_memstream(&text, &len);

	if (out != NULL)
		answers_print(append ? file.saved_at : 0, moment, out);
	if (out == NULL || fclose(out) != 0)
		fatalx("no memory for DNS answers");
	if (append)
		child_send(IMSG_FILE_APPEND, STATE_FILE_ANSWERS, NULL, 0);
	child_save(STATE_FILE_ANSWERS, (const uint8_t *)text, len);
	free(text);
	file.appended = append ? file.appended + len : 0;
	file.saved_at = moment.now;
	file.changed = false;
	ratelimit_spend(&file.ratelimit, SAVE_MS, moment.now);
}

static void
on_file_loaded(struct evbuffer *text)
{
	answers_parse((const char *)evbuffer_pullup(text, -1),
	    evbuffer_get_length(text), current_time());
	file.idle = true;
	schedule_save();
}

static void
on_save_done(const char *error)
{
	if (error == NULL)
		log_solved(&file.unsaved);
	else {
		log_problem(&file.unsaved,
		    "cannot save the pods' DNS answers: %s", error);
		file.saved_at = 0;
		file.changed = true;
	}
	file.idle = true;
	schedule_save();
}

void
saved_answers_init(void)
{
	file.timer = timer_new(child_base(), save, NULL);
	child_on_file(STATE_FILE_ANSWERS, on_file_loaded, on_save_done);
}

void
saved_answers_changed(void)
{
	file.changed = true;
	schedule_save();
}
