/*
 * A record of what the product has asked of fakes, and of what it has logged.
 * Each fake describes its call in a few words. A test compares these words, and
 * chooses by them which calls fail.
 */
#ifndef LIB_FAKES_CALL_LOG_H
#define LIB_FAKES_CALL_LOG_H

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "common/log.h"
#include "regress/unit/child_fixture.h"

#define LENGTH(array) (sizeof(array) / sizeof((array)[0]))

/* Compares the calls since the last check, separated by "; ". */
#define CHECK_CALLS(all) check_record(__LINE__, calls.made, (all), true)
#define CHECK_CALLED(part) check_record(__LINE__, calls.made, (part), false)
/* Searches the lines since the last check. "" demands that there are none. */
#define CHECK_LOGGED(part) check_record(__LINE__, calls.logged, (part), false)

/* These fakes ignore their arguments, so they declare none. */
#define RETURNS(type, name, value) \
	FAKE(type, name, void)     \
	{                          \
		return value;      \
	}
#define IGNORED(name) RETURNS(int, name, 0)
#define RECORDED(name) RETURNS(bool, name, call(#name) == 0)

#define CALL_LOG_MAX 16384

static struct {
	char made[CALL_LOG_MAX], logged[CALL_LOG_MAX];
	const char *failing; /* calls that begin with this fail, unless NULL */
	int error; /* their errno */
	unsigned spared; /* so many of them succeed first */
	bool once; /* only one of them fails */
} calls;

static inline void
fail_calls(const char *beginning, int error)
{
	calls.failing = beginning;
	calls.error = error;
	calls.spared = 0;
	calls.once = false;
}

static inline void
fail_one_call(const char *beginning, int error, unsigned spared)
{
	fail_calls(beginning, error);
	calls.spared = spared;
	calls.once = true;
}

/* Returns -1 with errno if this call must fail, else 0. Records nothing. */
static inline int
query(const char *words)
{
	if (calls.failing == NULL ||
	    strncmp(words, calls.failing, strlen(calls.failing)) != 0)
		return 0;
	if (calls.spared > 0) {
		calls.spared--;
		return 0;
	}
	if (calls.once)
		calls.failing = NULL;
	errno = calls.error;
	return -1;
}

static inline void
append_record(char *record, const char *words)
{
	if (record[0] != '\0')
		strlcat(record, "; ", CALL_LOG_MAX);
	strlcat(record, words, CALL_LOG_MAX);
}

/* Like query(), and records the call, even if it fails. */
__attribute__((format(printf, 1, 2))) static inline int
call(const char *format, ...)
{
	char words[1024];
	va_list ap;

	va_start(ap, format);
	vsnprintf(words, sizeof(words), format, ap);
	va_end(ap);
	append_record(calls.made, words);
	return query(words);
}

static inline void
forget_calls(void)
{
	calls.made[0] = calls.logged[0] = '\0';
}

static inline void
check_text(int line, const char *text, const char *wanted, bool whole)
{
	ATF_CHECK_MSG(whole || wanted[0] == '\0' ? strcmp(text, wanted) == 0
						 : strstr(text, wanted) != NULL,
	    "line %d: wanted \"%s\", got \"%s\"", line, wanted, text);
}

static inline void
check_record(int line, char *record, const char *wanted, bool whole)
{
	check_text(line, record, wanted, whole);
	record[0] = '\0';
}

static void
record_log_line(void *arg, enum log_level level, const char *line)
{
	append_record(calls.logged, line);
}

__attribute__((constructor)) static void
record_log(void)
{
	log_init(record_log_line, NULL);
}

static inline struct ipnet
net_of(const char *text)
{
	struct ipnet net;

	ATF_REQUIRE_MSG(
	    ipnet_parse(text, &net) || ipnet_parse_address(text, &net), "%s",
	    text);
	return net;
}

/* The result is valid until the next call. */
static inline const char *
text_of(const struct ipnet *net)
{
	static char text[IPNET_STRLEN];

	return ipnet_format(net, text);
}

#endif
