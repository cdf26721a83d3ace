/*
 * Writes to the state directory. A thread (writer.h) does them in the order of
 * the calls. Replacing, renaming to or removing a file cancels its queued
 * writes, so few pile up in memory while the disk stalls. If "writer" is NULL,
 * the caller's thread writes.
 */
#ifndef PARENT_STATE_STATE_WRITE_H
#define PARENT_STATE_STATE_WRITE_H

#include "weaved/parent/state/writer.h"

#define STATE_WAIT_MS 4000 /* a disk that is busy for longer has stalled */

struct state_write {
	enum {
		STATE_REPLACE,
		STATE_APPEND, /* to a file that exists, up to STATE_FILE_MAX */
		STATE_REMOVE,
		STATE_RENAME
	} action;
	int dir;
	const char *name; /* is not copied, so must be a constant string */
	const void *data; /* is copied */
	size_t len;
	const char *from; /* old name for STATE_RENAME; a constant string */
};

/* "error" is an errno, or 0 if the change is on disk. */
typedef void state_written(void *arg, int error);

/*
 * Returns 0 when the change is on disk, or -1 with errno. That is EBUSY if the
 * disk has stalled; the change is then made later.
 */
int state_write(struct writer *writer, const struct state_write *change);
/*
 * Queues the change and returns. written() is called exactly once: by
 * writer_reap(), or earlier if the change is cancelled or cannot be queued, or
 * if "writer" is NULL.
 */
void state_write_later(struct writer *writer, const struct state_write *change,
    state_written *written, void *arg);

#endif
