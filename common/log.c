/* Formats log lines and passes them to the current sink; see log.h. */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "common/clock.h"
#include "common/log.h"

static void log_stderr(void *, enum log_level, const char *);

static log_sink sink = log_stderr;
static void *sink_arg;
static const char *log_origin;
static enum log_level threshold = LOGLEVEL_INFO;
static _Atomic uint64_t lines;

static const char *const level_names[] = {
    [LOGLEVEL_DEBUG] = "debug",
    [LOGLEVEL_INFO] = "info",
    [LOGLEVEL_WARNING] = "warning",
    [LOGLEVEL_ERROR] = "error",
};

static void
log_stderr(void *arg, enum log_level level, const char *line)
{
	fprintf(stderr, "%s\n", line);
}

void
log_init(log_sink new_sink, void *arg)
{
	sink = new_sink;
	sink_arg = arg;
}

void
log_set_origin(const char *origin)
{
	log_origin = origin;
}

void
log_forward(enum log_level level, const char *origin, const char *line)
{
	char full[LOG_LINE_MAX];

	if (level < threshold)
		return;
	snprintf(full, sizeof(full), "%s: %s", origin, line);
	lines++;
	sink(sink_arg, level, full);
}

void
log_set_level(enum log_level level)
{
	threshold = level;
}

enum log_level
log_get_level(void)
{
	return threshold;
}

int
log_parse_level(const char *text)
{
	for (int i = LOGLEVEL_DEBUG; i <= LOGLEVEL_ERROR; i++)
		if (strcmp(text, level_names[i]) == 0)
			return i;
	return -1;
}

const char *
log_level_name(enum log_level level)
{
	return level_names[level];
}

uint64_t
log_lines(void)
{
	return lines;
}

void
log_line(enum log_level level, bool with_errno, const char *fmt, ...)
{
	int saved_errno = errno;
	char line[LOG_LINE_MAX] = "";
	size_t used;
	va_list ap;

	if (level < threshold)
		return;
	if (log_origin != NULL)
		snprintf(line, sizeof(line), "%s: ", log_origin);
	used = strlen(line);
	va_start(ap, fmt);
	vsnprintf(line + used, sizeof(line) - used, fmt, ap);
	va_end(ap);
	used = strlen(line);
	if (with_errno && saved_errno != 0)
		snprintf(line + used, sizeof(line) - used, ": %s",
		    strerror(saved_errno));
	/*
	 * The line may quote peers or clients, which must not add lines to the
	 * log.
	 */
	for (char *c = line; *c != '\0'; c++)
		if ((unsigned char)*c < ' ' || *c == 0x7f)
			*c = '?';
	lines++;
	sink(sink_arg, level, line);
}

bool
log_limit_pass(struct log_limit *limit, uint64_t now, uint32_t *suppressed)
{
	if (now < limit->next) {
		if (limit->suppressed < UINT32_MAX)
			limit->suppressed++;
		return false;
	}
	*suppressed = limit->suppressed;
	limit->suppressed = 0;
	limit->next = now + 1000;
	return true;
}

void
log_problem(struct log_problem *problem, const char *fmt, ...)
{
	char text[sizeof(problem->text)];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	if (strcmp(text, problem->text) == 0)
		return;
	memcpy(problem->text, text, sizeof(text));
	log_warn("%s", text);
}

void
log_solved(struct log_problem *problem)
{
	if (problem->text[0] != '\0')
		log_info("resolved: %s", problem->text);
	problem->text[0] = '\0';
}

/* Two lines for each peer that a host can dial. More replace the oldest. */
#define LOGGED_MAX 2048

static struct logged {
	uint64_t hash;
	uint64_t until; /* ms; 0 if this entry and all later ones are unused */
} logged[LOGGED_MAX];

static bool
text_is_due(const char *text, uint64_t now)
{
	struct logged *oldest = &logged[0];
	uint64_t hash = 0;

	for (; *text != '\0'; text++)
		hash = hash * 257 + (unsigned char)*text;
	for (size_t i = 0; i < LOGGED_MAX && oldest->until != 0; i++) {
		if (logged[i].hash == hash && now < logged[i].until)
			return false;
		if (logged[i].until < oldest->until)
			oldest = &logged[i];
	}
	*oldest = (struct logged){hash, now + LOG_REPEAT_MS};
	return true;
}

void
log_rarely(enum log_level level, const char *fmt, ...)
{
	char text[LOG_LINE_MAX];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	if (log_is_due(clock_ms(CLOCK_MONOTONIC), "%s", text))
		log_line(level, false, "%s", text);
}

bool
log_is_due(uint64_t now, const char *fmt, ...)
{
	char text[LOG_LINE_MAX];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	return text_is_due(text, now) || log_get_level() == LOGLEVEL_DEBUG;
}
