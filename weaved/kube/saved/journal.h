/*
 * A file of the state directory that grows by lines. A save appends what has
 * changed since the last one. The first save, the one after a failure, and the
 * one after the file has grown much replace the file instead.
 */
#ifndef KUBE_SAVED_JOURNAL_H
#define KUBE_SAVED_JOURNAL_H

#include <stdio.h>

#include "common/clock.h"
#include "common/log.h"
#include "weaved/privsep/child.h"

struct journal {
	enum state_file which;
	const char *what; /* for the log */
	uint64_t interval; /* of saves after a first burst, ms */
	/* Prints what has changed at "since", ms of proc_now(), or later. */
	void (*print)(uint64_t since, struct moment moment, FILE *out);
	void (*parse)(const char *text, size_t len, struct moment moment);
	/* The other fields belong to journal.c. */
	struct event *timer;
	bool idle; /* the file is loaded, and no save is scheduled or running */
	bool changed; /* since the last save began */
	uint64_t saved_at; /* when that was, ms; 0 to replace the file */
	size_t appended; /* since the file was replaced, bytes */
	uint64_t ratelimit;
	struct log_problem unsaved;
};

/* Call these two from the functions that child_on_file() has got. */
void journal_loaded(struct journal *journal, struct evbuffer *text);
void journal_saved(struct journal *journal, const char *error);
/* Schedules a save. */
void journal_changed(struct journal *journal);

#endif
