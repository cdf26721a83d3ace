#include <stdio.h>
#include <stdlib.h>
#include <syslog.h>
#include <time.h>
#include <unistd.h>

#include "common/log.h"
#include "weaved/parent/logging.h"

static void logging_stderr(void *, enum log_level, const char *);
static void logging_journal(void *, enum log_level, const char *);
static void logging_syslog(void *, enum log_level, const char *);
static void logging_both(void *, enum log_level, const char *);

static const int priorities[] = {
    [LOGLEVEL_DEBUG] = LOG_DEBUG,
    [LOGLEVEL_INFO] = LOG_INFO,
    [LOGLEVEL_WARNING] = LOG_WARNING,
    [LOGLEVEL_ERROR] = LOG_ERR,
};

static void
logging_stderr(void *arg, enum log_level level, const char *line)
{
	struct timespec now;
	struct tm tm;
	char date[32];

	clock_gettime(CLOCK_REALTIME, &now);
	gmtime_r(&now.tv_sec, &tm);
	strftime(date, sizeof(date), "%Y-%m-%dT%H:%M:%S", &tm);
	dprintf(STDERR_FILENO, "%s.%03ldZ %s %s\n", date, now.tv_nsec / 1000000,
	    log_level_name(level), line);
}

static void
logging_journal(void *arg, enum log_level level, const char *line)
{
	dprintf(STDERR_FILENO, "<%d>%s\n", priorities[level], line);
}

static void
logging_syslog(void *arg, enum log_level level, const char *line)
{
	syslog(priorities[level], "%s", line);
}

static void
logging_both(void *arg, enum log_level level, const char *line)
{
	logging_stderr(arg, level, line);
	logging_syslog(arg, level, line);
}

void
logging_to_stderr(void)
{
	log_init(
	    getenv("JOURNAL_STREAM") != NULL ? logging_journal : logging_stderr,
	    NULL);
}

void
logging_to_both(void)
{
	openlog("weaved", LOG_PID | LOG_NDELAY, LOG_DAEMON);
	log_init(logging_both, NULL);
}

void
logging_to_syslog(void)
{
	log_init(logging_syslog, NULL);
}
