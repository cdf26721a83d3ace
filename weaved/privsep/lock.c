#include "weaved/privsep/lock.h"

#include <pthread.h>
#include <stddef.h>

/* Adaptive: the lock is held only briefly, so spin a little before sleeping. */
static pthread_mutex_t mutex = PTHREAD_ADAPTIVE_MUTEX_INITIALIZER_NP;
static SLIST_HEAD(, lock_call) calls;
static bool started;
static _Thread_local bool is_loop;

void
lock_start(void)
{
	started = is_loop = true;
	lock_take();
}

void
lock_take(void)
{
	struct lock_call *call;

	if (!started)
		return;
	pthread_mutex_lock(&mutex);
	while (is_loop && (call = SLIST_FIRST(&calls)) != NULL) {
		SLIST_REMOVE_HEAD(&calls, entry);
		call->queued = false;
		call->function(call->arg);
	}
}

void
lock_release(void)
{
	if (started)
		pthread_mutex_unlock(&mutex);
}

void
lock_call(struct lock_call *call)
{
	if (!started || is_loop) {
		call->function(call->arg);
	} else if (!call->queued) {
		call->queued = true;
		SLIST_INSERT_HEAD(&calls, call, entry);
	}
}

bool
lock_calls_pending(void)
{
	return !SLIST_EMPTY(&calls);
}
