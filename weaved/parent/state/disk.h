/*
 * Everything that the running parent writes to a disk is a job in one of a few
 * queues, so that its event loop never waits for a write. A job has no time
 * limit: its done() gets the result when the write has ended.
 *
 * Each queue has a thread, and runs one job at a time, from begin() to done().
 * So a change that may be refused needs no undo: begin() computes the file from
 * the state in memory plus the change, and done() applies the change if the
 * file was written. All writes of one file must use the same queue.
 *
 * The parent can still block on a stalled disk, because it reads small files,
 * such as its configuration, in the event loop. It also blocks while it starts,
 * and in a reload or rotation after the password has moved to another
 * directory. A write that is stuck in the kernel keeps the process, with its
 * ports and its lock, even after exit.
 *
 * A job that reports a failure may yet have changed the file, if only the last
 * flush has failed. The next start then finds that change.
 *
 * Until disk_start(), disk_add() runs the job before it returns.
 */
#ifndef PARENT_STATE_DISK_H
#define PARENT_STATE_DISK_H

#include <event2/event.h>

#include <stdbool.h>
#include <stddef.h>

/* A job waits only for those in its own queue. */
enum disk_queue {
	DISK_IPAM, /* IPAM's state, and the markers that must precede it */
	DISK_EXPOSED, /* this host's addresses; a pod's gateway is one */
	DISK_CHANGES, /* targets, DNS names and host ranges */
	/*
	 * Keys, evictions, rotations and passwords. A step of a rotation thus
	 * follows the records that were queued before it.
	 */
	DISK_KEYS,
	DISK_RECORDS, /* what is only useful, and what nobody waits for */
	DISK_QUEUES
};

/* The caller may embed a job as the first member of its own structure. */
struct disk_job {
	enum disk_queue queue;
	/*
	 * Called when the job's turn has come. Returns false if there is
	 * nothing to write, which counts as a success. May be NULL.
	 */
	bool (*begin)(struct disk_job *job);
	/*
	 * Runs in the queue's thread, and so may use only what the event loop
	 * leaves unchanged until done(). Returns 0, or -1 with errno.
	 */
	int (*write)(struct disk_job *job);
	/* "error" is 0 or the errno of write(). May be NULL. */
	void (*done)(struct disk_job *job, int error);
	/* what the job writes to, if that is not the state directory */
	const char *path;
	/* The other fields belong to disk.c. */
	bool allocated; /* by disk_job_new() */
	struct disk_job *next;
};

/*
 * Starts the threads. Call this once the parent is confined (writer.h). Returns
 * false with errno.
 */
bool disk_start(struct event_base *base);
/*
 * Returns a structure of this size that begins with a copy of *job, and is
 * otherwise zero. It is freed after done(). Returns NULL with errno if there is
 * no memory, or too many such jobs wait.
 */
void *disk_job_new(const struct disk_job *job, size_t size);
/*
 * Queues the job, unless it waits already. A static job can thus stand for a
 * file whose latest contents are to be written.
 */
void disk_add(struct disk_job *job);
/* Removes a static job from its queue, unless it has begun. */
void disk_cancel(struct disk_job *job);
/* Runs this job when the present writes have ended, and then no other. */
void disk_add_last(struct disk_job *job);
/* Returns a job whose write has lasted suspiciously long, or NULL. */
const struct disk_job *disk_stalled(void);
/*
 * Call this after the event loop has ended. Runs the remaining jobs for a few
 * seconds at most. Returns false if some are unfinished.
 */
bool disk_finish(void);

#endif
