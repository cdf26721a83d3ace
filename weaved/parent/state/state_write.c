#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/files/replace.h"
#include "weaved/parent/state/state_write.h"
#include "weaved/weaved.h"

struct job {
	struct writer_job job;
	struct state_write write;
	int error; /* ECANCELED until the job has run; then 0 or an errno */
	state_written *written; /* may be NULL */
	void *arg;
	uint8_t data[];
};

static int append(const struct state_write *);
static int perform(const struct state_write *);
static void job_run(struct writer_job *);
static void job_done(struct writer_job *);
static bool has_name(const struct writer_job *, const void *);
static struct job *job_add(
    struct writer *, const struct state_write *, state_written *, void *);

/* Appends to a file. A failure may leave a part of the data in it. */
static int
append(const struct state_write *change)
{
	const int fd = openat(change->dir, change->name,
	    O_WRONLY | O_APPEND | O_CLOEXEC | O_NOFOLLOW);
	struct stat st;
	int error = 0;

	if (fd == -1)
		return -1;
	errno = ENOSPC; /* a short write does not set errno */
	if (fstat(fd, &st) == 0 &&
	    (size_t)st.st_size + change->len > STATE_FILE_MAX)
		error = EFBIG;
	else if (write(fd, change->data, change->len) != (ssize_t)change->len ||
	    fsync(fd) == -1)
		error = errno;
	close(fd);
	errno = error;
	return error == 0 ? 0 : -1;
}

static int
perform(const struct state_write *change)
{
	const int dir = change->dir;

	switch (change->action) {
	case STATE_REPLACE:
		return replace_file(
		    dir, change->name, change->data, change->len);
	case STATE_APPEND:
		return append(change);
	case STATE_REMOVE:
		return unlinkat(dir, change->name, 0);
	default:
		return renameat(dir, change->from, dir, change->name) == -1
		    ? -1
		    : fsync(dir);
	}
}

static void
job_run(struct writer_job *head)
{
	struct job *job = (struct job *)head;

	job->error = perform(&job->write) == -1 ? errno : 0;
}

/* Reports the result, and wipes the job, whose data may be a secret. */
static void
job_done(struct writer_job *head)
{
	struct job *job = (struct job *)head;

	if (job->written != NULL)
		job->written(job->arg, job->error);
	freezero(job, sizeof(*job) + job->write.len);
}

static bool
has_name(const struct writer_job *job, const void *name)
{
	return strcmp(((const struct job *)job)->write.name, name) == 0;
}

/*
 * Queues a copy of the change. Unless that appends, cancels the file's queued
 * writes. Returns NULL if there is no memory.
 */
static struct job *
job_add(struct writer *writer, const struct state_write *change,
    state_written *written, void *arg)
{
	struct job *job = malloc(sizeof(*job) + change->len);
	struct writer_job *older;

	if (job == NULL)
		return NULL;
	*job =
	    (struct job){{job_run, job_done}, *change, ECANCELED, written, arg};
	job->write.data = job->data;
	if (change->len > 0)
		memcpy(job->data, change->data, change->len);
	while (change->action != STATE_APPEND &&
	    (older = writer_cancel(writer, has_name, change->name)) != NULL)
		job_done(older);
	writer_add(writer, &job->job);
	return job;
}

/* Reading job->error is safe, because only the event loop frees the job. */
int
state_write(struct writer *writer, const struct state_write *change)
{
	const struct job *job;

	if (writer == NULL)
		return perform(change);
	if ((job = job_add(writer, change, NULL, NULL)) == NULL)
		return -1;
	errno = writer_wait(writer, STATE_WAIT_MS) ? job->error : EBUSY;
	return errno == 0 ? 0 : -1;
}

void
state_write_later(struct writer *writer, const struct state_write *change,
    state_written *written, void *arg)
{
	if (writer == NULL)
		written(arg, perform(change) == -1 ? errno : 0);
	else if (job_add(writer, change, written, arg) == NULL)
		written(arg, ENOMEM);
}
