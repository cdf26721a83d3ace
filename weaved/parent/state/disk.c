/* The queues of writes to the disk; see disk.h. */
#include <errno.h>
#include <malloc.h>
#include <poll.h>
#include <sodium.h>
#include <stdlib.h>

#include "common/clock.h"
#include "weaved/privsep/child.h"
#include "weaved/parent/state/disk.h"
#include "weaved/parent/state/writer.h"

#define STALLED_MS 4000 /* a write that takes this long counts as a stall */
#define EXIT_MS 3000 /* how long the daemon's end waits for writes */
/* Clients that give up leave their jobs behind, so their number is limited. */
#define ALLOCATED_MAX 1024
#define STACK_WIPED 65536 /* bytes */

static struct queue {
	struct writer_job in_thread; /* stands for "running" */
	struct writer *writer; /* NULL until disk_start() */
	struct disk_job *waiting; /* linked by "next" */
	struct disk_job *running; /* from its begin() until after its done() */
	int error; /* result of the running job's write() */
} queues[DISK_QUEUES];

static size_t nallocated;
static bool closed; /* disk_add_last() was called */
static struct disk_job *last; /* its job, until that begins */

static bool
is_busy(void)
{
	for (size_t i = 0; i < DISK_QUEUES; i++)
		if (queues[i].running != NULL)
			return true;
	return false;
}

/* Runs in the thread. */
static void
write_job(struct writer_job *in_thread)
{
	struct queue *queue = (struct queue *)in_thread;

	queue->error = queue->running->write(queue->running) == -1 ? errno : 0;
	/* The job may have left a password or a key on the stack. */
	if (queue == &queues[DISK_KEYS])
		sodium_stackzero(STACK_WIPED);
}

static void
end_job(struct queue *queue)
{
	struct disk_job *job = queue->running;

	if (job->done != NULL)
		job->done(job, queue->error);
	queue->running = NULL;
	if (job->allocated) {
		nallocated--;
		free(job);
	}
}

static void
begin_job(struct queue *queue, struct disk_job *job)
{
	queue->running = job;
	queue->error = 0;
	if (job->begin != NULL && !job->begin(job))
		end_job(queue);
	else if (queue->writer != NULL)
		writer_add(queue->writer, &queue->in_thread);
	else {
		write_job(&queue->in_thread);
		end_job(queue);
	}
}

/* Begins the jobs whose turn has come. */
static void
advance(struct queue *queue)
{
	struct disk_job *job;

	while (!closed && queue->running == NULL &&
	    (job = queue->waiting) != NULL) {
		queue->waiting = job->next;
		begin_job(queue, job);
	}
	if (last != NULL && !is_busy()) {
		job = last;
		last = NULL;
		begin_job(&queues[job->queue], job);
	}
}

/* A file can have megabytes, which free() alone would leave in the heap. */
static void
job_written(struct writer_job *in_thread)
{
	struct queue *queue = (struct queue *)in_thread;

	end_job(queue);
	advance(queue);
	malloc_trim(0);
}

static void
reap(evutil_socket_t fd, short what, void *writer)
{
	writer_reap(writer);
}

bool
disk_start(struct event_base *base)
{
	for (size_t i = 0; i < DISK_QUEUES; i++) {
		struct writer *writer = writer_start();

		if (writer == NULL)
			return false;
		queues[i].writer = writer;
		queues[i].in_thread =
		    (struct writer_job){write_job, job_written};
		watch_new(base, writer_fd(writer), EV_READ, reap, writer);
	}
	return true;
}

void *
disk_job_new(const struct disk_job *job, size_t size)
{
	struct disk_job *copy;

	if (nallocated == ALLOCATED_MAX) {
		errno = EBUSY;
		return NULL;
	}
	if ((copy = calloc(1, size)) == NULL)
		return NULL;
	*copy = *job;
	copy->allocated = true;
	nallocated++;
	return copy;
}

/*
 * Returns the link to the job or, if it does not wait, the queue's last link.
 */
static struct disk_job **
find_link(const struct disk_job *job)
{
	struct disk_job **link = &queues[job->queue].waiting;

	while (*link != NULL && *link != job)
		link = &(*link)->next;
	return link;
}

void
disk_add(struct disk_job *job)
{
	struct disk_job **link = find_link(job);

	if (*link == job)
		return;
	job->next = NULL;
	*link = job;
	advance(&queues[job->queue]);
}

void
disk_cancel(struct disk_job *job)
{
	struct disk_job **link = find_link(job);

	if (*link == job)
		*link = job->next;
}

void
disk_add_last(struct disk_job *job)
{
	closed = true;
	last = job;
	advance(&queues[job->queue]);
}

const struct disk_job *
disk_stalled(void)
{
	for (size_t i = 0; i < DISK_QUEUES; i++)
		if (queues[i].running != NULL &&
		    writer_job_age(queues[i].writer) >= STALLED_MS)
			return queues[i].running;
	return NULL;
}

bool
disk_finish(void)
{
	const uint64_t end = clock_ms(CLOCK_MONOTONIC) + EXIT_MS;
	struct pollfd fds[DISK_QUEUES];
	uint64_t now;

	while (is_busy() && (now = clock_ms(CLOCK_MONOTONIC)) < end) {
		for (size_t i = 0; i < DISK_QUEUES; i++)
			fds[i] = (struct pollfd){
			    writer_fd(queues[i].writer), POLLIN};
		poll(fds, DISK_QUEUES, (int)(end - now));
		for (size_t i = 0; i < DISK_QUEUES; i++)
			writer_reap(queues[i].writer);
	}
	return !is_busy();
}
