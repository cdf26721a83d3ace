/*
 * For tests that replace the layer below a command. Each fake records its call
 * as a step. A test reads the list of steps, and can make any step fail.
 */
#ifndef LIB_FAKES_FAKED_STEPS_H
#define LIB_FAKES_FAKED_STEPS_H

#include <errno.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "regress/lib/test.h"

/* Here an empty part matches any text. */
#undef CHECK_HAS
#define CHECK_HAS(text, part) CHECK_HAS_IF(true, text, part)

static struct {
	char list[1 << 15]; /* each step ends in a semicolon */
	const char *failing; /* how the steps to fail begin, or NULL */
	unsigned nth, matches; /* only the nth of them fails; 0 means all */
	int error; /* errno of the failure */
	char failed[128]; /* the last step that has failed, or empty */
	const char *later; /* the steps after it */
} steps;

/* What the command has printed between capture_begin() and capture_end(). */
static struct {
	char out[1 << 14], err[1 << 14];
	FILE *real_out, *real_err;
} printed;

/* Empties the list. The nth step that begins with "failing" will fail. */
static inline void
steps_begin(const char *failing, unsigned nth)
{
	steps.list[0] = steps.failed[0] = '\0';
	steps.failing = failing;
	steps.nth = nth;
	steps.matches = 0;
	steps.error = EIO;
	steps.later = "";
}

/* Records a step. Returns true, with errno, if the step shall fail. */
__attribute__((format(printf, 1, 2))) static inline bool
step_fails(const char *fmt, ...)
{
	char text[sizeof(steps.failed)];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	strlcat(steps.list, text, sizeof(steps.list));
	ATF_REQUIRE(
	    strlcat(steps.list, ";", sizeof(steps.list)) < sizeof(steps.list));
	if (steps.failing == NULL ||
	    strncmp(text, steps.failing, strlen(steps.failing)) != 0 ||
	    (++steps.matches != steps.nth && steps.nth != 0))
		return false;
	strlcpy(steps.failed, text, sizeof(steps.failed));
	steps.later = strchr(steps.list, '\0');
	errno = steps.error;
	return true;
}

/* Returns -1 with the failed step as the error message, or else 0. */
static inline int
step_result(bool failed, char *error)
{
	if (!failed)
		return 0;
	strlcpy(error, steps.failed, sizeof(steps.failed));
	return -1;
}

/* Returns true if a step has failed, and begins with this text. */
static inline bool
failed_at(const char *text)
{
	return steps.failed[0] != '\0' &&
	    strncmp(steps.failed, text, strlen(text)) == 0;
}

static inline unsigned
occurrences(const char *text, const char *part)
{
	unsigned n = 0;

	for (; (text = strstr(text, part)) != NULL; text++)
		n++;
	return n;
}

static inline void
capture_begin(void)
{
	printed.out[0] = printed.err[0] = '\0';
	printed.real_out = stdout;
	printed.real_err = stderr;
	stdout = fmemopen(printed.out, sizeof(printed.out), "w");
	stderr = fmemopen(printed.err, sizeof(printed.err), "w");
}

/* Returns "result", so that the command can be the argument. */
static inline int
capture_end(int result)
{
	fclose(stdout);
	fclose(stderr);
	stdout = printed.real_out;
	stderr = printed.real_err;
	return result;
}

#endif
