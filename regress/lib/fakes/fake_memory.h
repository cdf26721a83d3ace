/* Allocations that fail as the call "allocate" of call_log.h does. */
#ifndef LIB_FAKES_FAKE_MEMORY_H
#define LIB_FAKES_FAKE_MEMORY_H

#include "regress/lib/fakes/call_log.h"

void *__real_malloc(size_t);
void *__real_calloc(size_t, size_t);
void *__real_realloc(void *, size_t);
void *__real_reallocarray(void *, size_t, size_t);

FAKE(void *, malloc, size_t size)
{
	return query("allocate") == -1 ? NULL : __real_malloc(size);
}

FAKE(void *, calloc, size_t n, size_t size)
{
	return query("allocate") == -1 ? NULL : __real_calloc(n, size);
}

FAKE(void *, realloc, void *old, size_t size)
{
	return query("allocate") == -1 ? NULL : __real_realloc(old, size);
}

FAKE(void *, reallocarray, void *old, size_t n, size_t size)
{
	return query("allocate") == -1 ? NULL
				       : __real_reallocarray(old, n, size);
}

/* Lets n allocations succeed, and the next one fail. */
static inline void
fail_allocation(unsigned n)
{
	fail_one_call("allocate", ENOMEM, n);
}

/* Ends fail_allocation(). Returns true if an allocation has failed. */
static inline bool
allocation_failed(void)
{
	const bool failed = calls.failing == NULL;

	fail_calls(NULL, 0);
	return failed;
}

#endif
