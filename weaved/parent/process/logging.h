/*
 * Sends the log to standard error with -d, and to syslog without it. If the
 * reader stalls, lines are dropped, and a later line counts them.
 */
#ifndef PARENT_PROCESS_LOGGING_H
#define PARENT_PROCESS_LOGGING_H

#include <stdbool.h>

/*
 * Logs to standard error, each line with time and level. If systemd's journal
 * reads standard error (JOURNAL_STREAM is set), each line has its priority
 * instead.
 */
void logging_to_stderr(void);
/*
 * Logs to both standard error and syslog. A daemon that will go to the
 * background does this until it has started: its user reads standard error, and
 * everybody else can see in syslog why it did not start.
 */
void logging_to_both(void);
/*
 * From now on, logs only to syslog. Call this after logging_to_both(), once
 * nobody reads standard error any more.
 */
void logging_to_syslog(void);
/*
 * Writes a line of any length without date, level and origin, whatever the log
 * level is. Returns false if the line was dropped.
 */
bool logging_write_bare(const char *text);
/* Starts the log's thread (writer.h). Returns false with errno. */
bool logging_start(void);
/* Call this only after logging_start(). */
bool logging_is_stalled(void);

#endif
