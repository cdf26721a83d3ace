/* Lets the nth allocation fail. The sanitizers find what that leaks. */
#ifndef UNIT_MEMORY_FIXTURE_H
#define UNIT_MEMORY_FIXTURE_H

#include <stdlib.h>

#include "regress/unit/process_fixture.h"

/*
 * Lets allocation 1, 2, ... of the body fail, until the body has run without a
 * failure. In the body, "countdown" is 0 after the failure.
 */
#define EACH_ALLOCATION(nth) for (unsigned nth = 1; memory_next(nth); nth++)

static unsigned countdown; /* the allocation that brings it to 0 fails */

static inline bool
memory_fails(void)
{
	return countdown > 0 && --countdown == 0;
}

static inline bool
memory_next(unsigned nth)
{
	const bool more = countdown == 0;

	countdown = more ? nth : 0;
	return more;
}

REAL(malloc);
REAL(calloc);
REAL(reallocarray);
REAL(strdup);

FAKE(void *, malloc, size_t size)
{
	return memory_fails() ? NULL : __real_malloc(size);
}

FAKE(void *, calloc, size_t n, size_t size)
{
	return memory_fails() ? NULL : __real_calloc(n, size);
}

FAKE(void *, reallocarray, void *old, size_t n, size_t size)
{
	return memory_fails() ? NULL : __real_reallocarray(old, n, size);
}

FAKE(char *, strdup, const char *text)
{
	return memory_fails() ? NULL : __real_strdup(text);
}

#endif
