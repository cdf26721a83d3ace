/*
 * A thread for writes that may block forever, to the log or to the disk, so
 * that the parent can continue with key exchanges meanwhile. It runs jobs in
 * the order in which they were added.
 */
#ifndef PARENT_STATE_WRITER_H
#define PARENT_STATE_WRITER_H

#include <sys/queue.h>

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A job. The caller embeds it as the first member of its own structure. */
struct writer_job {
	/* Runs in the thread, and so may touch only the job. */
	void (*run)(struct writer_job *job);
	/* Called by writer_reap() afterwards. */
	void (*done)(struct writer_job *job);
	TAILQ_ENTRY(writer_job) entry;
};

struct writer;

/*
 * Call this once the parent is confined, because capabilities and Landlock
 * apply only to threads that are created afterwards. Returns NULL with errno.
 */
struct writer *writer_start(void);
void writer_add(struct writer *writer, struct writer_job *job);
/*
 * Waits until all jobs have run, and returns true. Gives up once the thread has
 * been busy for "ms", so that a stall delays only one caller.
 */
bool writer_wait(struct writer *writer, uint64_t ms);
/* Returns a descriptor that becomes readable when writer_reap() has work. */
int writer_fd(const struct writer *writer);
void writer_reap(struct writer *writer);
/* Returns for how many ms the present job has run, or 0 if there is none. */
uint64_t writer_job_age(struct writer *writer);

#endif
