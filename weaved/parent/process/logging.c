#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <syslog.h>
#include <time.h>
#include <unistd.h>

#include "common/log.h"
#include "weaved/parent/process/logging.h"
#include "weaved/parent/state/writer.h"

/*
 * How long the caller waits until its line is written, so that a crash cannot
 * lose it, ms.
 */
#define WAIT_MS 100
#define EXIT_MS 1000 /* how long exit waits for the last lines, ms */
#define STALLED_MS 5000 /* a write that takes this long counts as a stall */
#define QUEUE_MAX 256 /* lines that wait for a stalled reader */

/* Where lines go. */
#define TO_STDERR 1u
#define TO_JOURNAL 2u /* standard error, in systemd's format */
#define TO_SYSLOG 4u

struct line {
	struct writer_job job;
	unsigned to;
	enum log_level level;
	char date[32]; /* empty for a line without date and level */
	char text[]; /* with room for a newline after it */
};

static struct {
	unsigned to;
	struct writer *writer; /* NULL until logging_start() */
	size_t queued;
	unsigned long long dropped; /* since the last line that says so */
} logging;

/* The thread that changes the password's files logs, too. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

/* Avoids stdio, because exit(3) flushes its streams, and would block, too. */
static void
write_stderr(const char *text)
{
	size_t len = strlen(text);
	ssize_t n;

	while (len > 0 && (n = write(STDERR_FILENO, text, len)) > 0) {
		text += n;
		len -= (size_t)n;
	}
}

static void
write_line(struct writer_job *job)
{
	static const int priorities[] = {
	    [LOGLEVEL_DEBUG] = LOG_DEBUG,
	    [LOGLEVEL_INFO] = LOG_INFO,
	    [LOGLEVEL_WARNING] = LOG_WARNING,
	    [LOGLEVEL_ERROR] = LOG_ERR,
	};
	struct line *line = (struct line *)job;
	char text[sizeof(line->date) + LOG_LINE_MAX + 16];

	if (line->to & TO_SYSLOG)
		syslog(priorities[line->level], "%s", line->text);
	if ((line->to & (TO_STDERR | TO_JOURNAL)) == 0)
		return;
	/* A bare line can be of any length. */
	if (line->date[0] == '\0') {
		memcpy(line->text + strlen(line->text), "\n", 2);
		write_stderr(line->text);
		return;
	}
	if (line->to & TO_JOURNAL)
		snprintf(text, sizeof(text), "<%d>%s\n",
		    priorities[line->level], line->text);
	else
		snprintf(text, sizeof(text), "%s %s %s\n", line->date,
		    log_level_name(line->level), line->text);
	write_stderr(text);
}

static void
free_line(struct writer_job *job)
{
	logging.queued--;
	free(job);
}

/*
 * Returns true if a line can be logged without blocking. The supervisor, and a
 * daemon that is starting, have no writer thread, so they poll standard error.
 */
static bool
await_room(void)
{
	if (logging.writer == NULL) {
		struct pollfd out = {STDERR_FILENO, POLLOUT};
		/* Do not wait again while lines are being dropped. */
		int timeout = logging.dropped > 0 ? 0 : WAIT_MS;

		return poll(&out, 1, timeout) != 0;
	}
	writer_reap(logging.writer);
	return logging.queued < QUEUE_MAX;
}

static void
format_date(char *date, size_t size)
{
	struct timespec now;
	struct tm tm;
	size_t len;

	clock_gettime(CLOCK_REALTIME, &now);
	gmtime_r(&now.tv_sec, &tm);
	len = strftime(date, size, "%Y-%m-%dT%H:%M:%S", &tm);
	snprintf(date + len, size - len, ".%03ldZ", now.tv_nsec / 1000000);
}

/* Returns false if there is no memory. */
static bool
put_line(enum log_level level, const char *text, bool bare)
{
	const size_t size = strlen(text) + 2;
	struct line *line = malloc(sizeof(*line) + size);

	if (line == NULL)
		return false;
	*line = (struct line){{write_line, free_line}, logging.to, level};
	if (!bare)
		format_date(line->date, sizeof(line->date));
	strlcpy(line->text, text, size);
	if (logging.writer == NULL) {
		write_line(&line->job);
		free(line);
		return true;
	}
	logging.queued++;
	writer_add(logging.writer, &line->job);
	writer_wait(logging.writer, WAIT_MS);
	return true;
}

static void
report_dropped(void)
{
	char text[128];

	if (logging.dropped == 0)
		return;
	snprintf(text, sizeof(text),
	    "parent: dropped %llu log lines, because nothing read them",
	    logging.dropped);
	logging.dropped = 0;
	put_line(LOGLEVEL_WARNING, text, false);
}

/* Returns false if the line was dropped. */
static bool
put_or_drop(enum log_level level, const char *text, bool bare)
{
	const int error = errno;
	bool taken = false;

	pthread_mutex_lock(&lock);
	if (await_room()) {
		report_dropped();
		taken = put_line(level, text, bare);
	}
	if (!taken)
		logging.dropped++;
	pthread_mutex_unlock(&lock);
	errno = error;
	return taken;
}

static void
take_line(void *arg, enum log_level level, const char *text)
{
	put_or_drop(level, text, false);
}

bool
logging_write_bare(const char *text)
{
	return put_or_drop(LOGLEVEL_INFO, text, true);
}

void
logging_to_stderr(void)
{
	logging.to = getenv("JOURNAL_STREAM") != NULL ? TO_JOURNAL : TO_STDERR;
	log_init(take_line, NULL);
}

void
logging_to_both(void)
{
	openlog("weaved", LOG_PID | LOG_NDELAY, LOG_DAEMON);
	logging.to = TO_STDERR | TO_SYSLOG;
	log_init(take_line, NULL);
}

void
logging_to_syslog(void)
{
	logging.to = TO_SYSLOG;
}

static void
flush(void)
{
	writer_wait(logging.writer, EXIT_MS);
}

bool
logging_start(void)
{
	return (logging.writer = writer_start()) != NULL && atexit(flush) == 0;
}

bool
logging_is_stalled(void)
{
	return writer_job_age(logging.writer) >= STALLED_MS;
}
