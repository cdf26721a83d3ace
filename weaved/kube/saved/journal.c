#include <event2/buffer.h>
#include <stdlib.h>

#include "common/ratelimit.h"
#include "weaved/kube/saved/journal.h"

#define BURST 12 /* saves */
#define APPENDED_MAX (2u << 20) /* bytes */

static struct moment
this_moment(void)
{
	return (struct moment){proc_now(), (int64_t)clock_ms(CLOCK_REALTIME)};
}

static void
schedule_save(struct journal *journal)
{
	if (!journal->idle || !journal->changed)
		return;
	journal->idle = false;
	event_after(journal->timer,
	    ratelimit_wait(
		journal->ratelimit, BURST * journal->interval, proc_now()));
}

static void
save(evutil_socket_t fd, short what, void *arg)
{
	struct journal *journal = arg;
	const struct moment moment = this_moment();
	const bool append =
	    journal->saved_at != 0 && journal->appended < APPENDED_MAX;
	char *text = NULL;
	size_t len = 0;
	FILE *out = open_memstream(&text, &len);

	if (out != NULL)
		journal->print(append ? journal->saved_at : 0, moment, out);
	if (out == NULL || fclose(out) != 0)
		fatalx("no memory for %s", journal->what);
	if (append)
		child_send(IMSG_FILE_APPEND, journal->which, NULL, 0);
	child_save(journal->which, (const uint8_t *)text, len);
	free(text);
	journal->appended = append ? journal->appended + len : 0;
	journal->saved_at = moment.now;
	journal->changed = false;
	ratelimit_spend(&journal->ratelimit, journal->interval, moment.now);
}

void
journal_loaded(struct journal *journal, struct evbuffer *text)
{
	journal->timer = timer_new(child_base(), save, journal);
	journal->parse((const char *)evbuffer_pullup(text, -1),
	    evbuffer_get_length(text), this_moment());
	journal->idle = true;
	schedule_save(journal);
}

void
journal_saved(struct journal *journal, const char *error)
{
	if (error == NULL)
		log_solved(&journal->unsaved);
	else {
		log_problem(&journal->unsaved, "cannot save %s: %s",
		    journal->what, error);
		journal->saved_at = 0;
		journal->changed = true;
	}
	journal->idle = true;
	schedule_save(journal);
}

void
journal_changed(struct journal *journal)
{
	journal->changed = true;
	schedule_save(journal);
}
