/*
 * Keeps the files of file_list.h up to date. The parent's code only says what
 * a file shall contain, whenever that has changed:
 *
 *	state_keep(parent.state, STATE_FILE_EXAMPLE, text, len);
 *
 * The latest contents are written in the file's queue (disk.h). A failed write
 * is repeated until it succeeds, and the status has a finding meanwhile.
 *
 * Only a change that must be on disk before it takes effect, or before a client
 * gets its answer, needs a job of its own.
 */
#ifndef PARENT_STATE_KEEP_H
#define PARENT_STATE_KEEP_H

#include "weaved/parent/state/disk.h"
#include "weaved/parent/state/state.h"

/* Copies the data. A file that has these contents already is left alone. */
void state_keep(const struct state *state, enum state_file which,
    const void *data, size_t len);
/* The same for a file that shall not exist. */
void state_keep_absent(const struct state *state, enum state_file which);

/*
 * Takes the result of another job that writes this file, for the finding. After
 * an error, the static job "again" is queued later. That is NULL if a child
 * repeats the save.
 */
void keep_report(enum state_file which, int error, struct disk_job *again);
/* Begins to repeat failed writes, also those from before this call. */
void keep_start(struct event_base *base);
/* Repeats the failed writes now. */
void keep_retry(void);

#endif
