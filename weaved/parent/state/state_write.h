/*
 * Changes of the state directory, by a thread (writer.h) and in their order. A
 * file's new contents supersede its writes that have not begun, so a stalled
 * disk keeps few in memory. If "writer" is NULL, the caller's thread writes.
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
	const char *name; /* a constant */
	const void *data; /* is copied */
	size_t len;
	const char *from; /* for STATE_RENAME; a constant */
};

/* "error" is an errno, or 0 if the change is on disk. */
typedef void state_written(void *arg, int error);

/*
 * Returns 0 when the change is on disk, or -1 with errno. That is EBUSY if the
 * disk has stalled; the change is then made later.
 */
int state_write(struct writer *writer, const struct state_write *change);
/* Does not wait. Calls written() exactly once, mostly from writer_reap(). */
void state_write_later(struct writer *writer, const struct state_write *change,
    state_written *written, void *arg);

#endif
