/*
 * The lock between a process's event loop and its other threads. Each callback
 * of the loop holds it. libevent itself runs without it, so only the loop's own
 * thread may call libevent; other threads use lock_call().
 *
 * Until lock_start(), nothing is locked.
 */
#ifndef PRIVSEP_LOCK_H
#define PRIVSEP_LOCK_H

#include <sys/queue.h>

#include <stdbool.h>

/* A function that only the loop's thread may call. */
struct lock_call {
	void (*function)(void *arg);
	void *arg;
	bool queued;
	SLIST_ENTRY(lock_call) entry;
};

/*
 * Call this in a callback of the loop, before other threads start. The caller
 * then holds the lock.
 */
void lock_start(void);
void lock_take(void);
void lock_release(void);

/*
 * In the loop's thread, makes the call now. In another thread, which must hold
 * the lock, defers the call until the loop's thread next gets the lock.
 */
void lock_call(struct lock_call *call);
/* Returns true if calls are queued, so that the loop's thread must be woken. */
bool lock_calls_pending(void);

#endif
