/* Lets the nth allocation fail. The sanitizers find what that leaks. */
#ifndef UNIT_MEMORY_FIXTURE_H
#define UNIT_MEMORY_FIXTURE_H

#include <stdlib.h>
#include <string.h>

#include "regress/lib/test.h"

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

/* Lets n allocations succeed, and the next one fail. */
static inline void
fail_allocation(unsigned n)
{
	countdown = n + 1;
}

/* Ends fail_allocation(). Returns true if an allocation has failed. */
static inline bool
allocation_failed(void)
{
	const bool failed = countdown == 0;

	countdown = 0;
	return failed;
}

REAL(malloc);
REAL(realloc);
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

FAKE(void *, realloc, void *old, size_t size)
{
	return memory_fails() ? NULL : __real_realloc(old, size);
}

FAKE(void *, reallocarray, void *old, size_t n, size_t size)
{
	return memory_fails() ? NULL : __real_reallocarray(old, n, size);
}

FAKE(char *, strdup, const char *string)
{
	return memory_fails() ? NULL : __real_strdup(string);
}

#endif
