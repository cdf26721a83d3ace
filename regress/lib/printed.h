/* What a command prints, if it runs in the test's own process. */
#ifndef LIB_PRINTED_H
#define LIB_PRINTED_H

#include <stdio.h>
#include <string.h>

#include "regress/lib/test.h"

/* What the command has printed between capture_begin() and capture_end(). */
static struct {
	char out[1 << 14], err[1 << 14];
	FILE *real_out, *real_err;
} printed;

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
