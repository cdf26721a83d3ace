/*
 * Logging. The parent writes its lines to standard error or syslog, a child to
 * its pipe to the parent, a test or tool to standard error.
 */
#ifndef COMMON_LOG_H
#define COMMON_LOG_H

#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>

enum log_level {
	LOGLEVEL_DEBUG,
	LOGLEVEL_INFO,
	LOGLEVEL_WARNING,
	LOGLEVEL_ERROR
};

/* longest line in bytes, with its NUL; longer ones are cut */
#define LOG_LINE_MAX 1024

/* Writes one line, given without newline. Must not log anything itself. */
typedef void (*log_sink)(void *arg, enum log_level level, const char *line);

/* Sets where log lines go. Before the first call, that is standard error. */
void log_init(log_sink sink, void *arg);
/*
 * Makes each line that this process itself logs begin with "ORIGIN: ". If
 * "origin" is NULL, these lines get no prefix.
 */
void log_set_origin(const char *origin);
void log_set_level(enum log_level level);
enum log_level log_get_level(void);
/* Returns the level, or -1 if text is not a level. */
int log_parse_level(const char *text);
const char *log_level_name(enum log_level level);

/* Logs a line; with_errno appends ": " and the text of errno. */
void log_line(enum log_level level, bool with_errno, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));
#define log_debug(...) log_line(LOGLEVEL_DEBUG, false, __VA_ARGS__)
#define log_info(...) log_line(LOGLEVEL_INFO, false, __VA_ARGS__)
#define log_warn(...) log_line(LOGLEVEL_WARNING, false, __VA_ARGS__)
#define log_warn_errno(...) log_line(LOGLEVEL_WARNING, true, __VA_ARGS__)
#define log_error(...) log_line(LOGLEVEL_ERROR, false, __VA_ARGS__)

/* Logs a line that came from the process with the name "origin". */
void log_forward(enum log_level level, const char *origin, const char *line);

/*
 * Log and exit with status 1. Do not use these in modules such as common/ or
 * weaved/engine/mesh/, which must return their errors to the caller.
 */
#define fatalx(...) (log_line(LOGLEVEL_ERROR, false, __VA_ARGS__), exit(1))
#define fatal(...) (log_line(LOGLEVEL_ERROR, true, __VA_ARGS__), exit(1))
/* For an error that only a bug in weaved can cause. */
#define fatal_bug(what) fatalx("bug in weaved, please report it: %s", what)

/* Returns how many lines this process has logged, including forwarded ones. */
uint64_t log_lines(void);

/*
 * Use this for a message that hostile input can trigger, so that it is logged
 * at most once a second. Zero-initialise one limit for each peer or kind of
 * message. log_limit_pass() returns true if the line may be logged, and sets
 * *suppressed to the number of lines dropped before it. "now" is the time in
 * ms.
 */
struct log_limit {
	uint64_t next;
	uint32_t suppressed;
};
bool log_limit_pass(
    struct log_limit *limit, uint64_t now, uint32_t *suppressed);

/*
 * A problem that the caller finds again at each check. log_problem() logs it
 * only if it is new or has changed. log_solved() logs its line only if there
 * was a problem.
 */
struct log_problem {
	char text[512];
};
void log_problem(struct log_problem *problem, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));
void log_solved(struct log_problem *problem);

/*
 * Keeps the log short while an operation is retried and keeps failing: each
 * failure is logged when it is new, and then once in LOG_REPEAT_MS. The log
 * level debug shows all. Only a process's main thread may call these functions.
 */
#define LOG_REPEAT_MS 600000

/* Logs the line, unless it was logged lately. */
void log_rarely(enum log_level level, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));
/*
 * For a line with parts that vary, such as a count: the formatted text only
 * identifies the failure. Returns true if the caller shall log it now.
 */
bool log_is_due(uint64_t now, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));

#endif
