#include <sys/eventfd.h>

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include "common/clock.h"
#include "weaved/parent/state/writer.h"

#define STACK_SIZE (256u << 10)

struct writer {
	int fd;
	pthread_mutex_t lock; /* for all that follows */
	pthread_cond_t changed;
	TAILQ_HEAD(, writer_job) waiting, finished;
	bool busy; /* a job is queued or running */
	/* when "busy" was set, and when the current job began, ms */
	uint64_t busy_since, job_since;
};

static void *
writer_main(void *arg)
{
	struct writer *writer = arg;
	struct writer_job *job;

	pthread_mutex_lock(&writer->lock);
	for (;;) {
		while ((job = TAILQ_FIRST(&writer->waiting)) == NULL) {
			writer->busy = false;
			pthread_cond_broadcast(&writer->changed);
			pthread_cond_wait(&writer->changed, &writer->lock);
		}
		TAILQ_REMOVE(&writer->waiting, job, entry);
		writer->job_since = clock_ms(CLOCK_MONOTONIC);
		pthread_mutex_unlock(&writer->lock);
		job->run(job);
		pthread_mutex_lock(&writer->lock);
		TAILQ_INSERT_TAIL(&writer->finished, job, entry);
		eventfd_write(writer->fd, 1);
	}
	return NULL;
}

/* The thread inherits a mask that leaves all signals to the main thread. */
struct writer *
writer_start(void)
{
	struct writer *writer = calloc(1, sizeof(*writer));
	pthread_attr_t attributes;
	sigset_t all, before;
	pthread_t thread;
	int error;

	if (writer == NULL ||
	    (writer->fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) == -1) {
		free(writer);
		return NULL;
	}
	pthread_mutex_init(&writer->lock, NULL);
	pthread_cond_init(&writer->changed, NULL);
	TAILQ_INIT(&writer->waiting);
	TAILQ_INIT(&writer->finished);
	pthread_attr_init(&attributes);
	pthread_attr_setstacksize(&attributes, STACK_SIZE);
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	error = pthread_create(&thread, &attributes, writer_main, writer);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	pthread_attr_destroy(&attributes);
	if (error == 0)
		return writer;
	close(writer->fd);
	free(writer);
	errno = error;
	return NULL;
}

void
writer_add(struct writer *writer, struct writer_job *job)
{
	pthread_mutex_lock(&writer->lock);
	if (!writer->busy)
		writer->busy_since = writer->job_since =
		    clock_ms(CLOCK_MONOTONIC);
	writer->busy = true;
	TAILQ_INSERT_TAIL(&writer->waiting, job, entry);
	pthread_cond_broadcast(&writer->changed);
	pthread_mutex_unlock(&writer->lock);
}

bool
writer_wait(struct writer *writer, uint64_t ms)
{
	struct timespec until;
	uint64_t deadline;
	bool idle;

	pthread_mutex_lock(&writer->lock);
	deadline = writer->busy_since + ms;
	until = (struct timespec){
	    (time_t)(deadline / 1000), (long)(deadline % 1000) * 1000000};
	while (writer->busy &&
	    pthread_cond_clockwait(
		&writer->changed, &writer->lock, CLOCK_MONOTONIC, &until) == 0)
		continue;
	idle = !writer->busy;
	pthread_mutex_unlock(&writer->lock);
	return idle;
}

int
writer_fd(const struct writer *writer)
{
	return writer->fd;
}

void
writer_reap(struct writer *writer)
{
	struct writer_job *job;
	eventfd_t ignored;

	eventfd_read(writer->fd, &ignored);
	do {
		pthread_mutex_lock(&writer->lock);
		if ((job = TAILQ_FIRST(&writer->finished)) != NULL)
			TAILQ_REMOVE(&writer->finished, job, entry);
		pthread_mutex_unlock(&writer->lock);
		if (job != NULL)
			job->done(job);
	} while (job != NULL);
}

uint64_t
writer_job_age(struct writer *writer)
{
	uint64_t ms;

	pthread_mutex_lock(&writer->lock);
	ms = writer->busy ? clock_ms(CLOCK_MONOTONIC) - writer->job_since : 0;
	pthread_mutex_unlock(&writer->lock);
	return ms;
}
