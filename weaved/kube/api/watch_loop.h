/*
 * Runs watchers (watch.h) on the event loop. Each struct loop owns one
 * watcher's timer and its requests to the API server, and lasts until the
 * process ends.
 */
#ifndef KUBE_API_WATCH_LOOP_H
#define KUBE_API_WATCH_LOOP_H

#include "weaved/kube/api/api.h"
#include "weaved/kube/api/watch.h"

void watch_loops_init(struct api *api);
/*
 * Starts to keep "store" up to date. on_event() may be NULL; it must not start
 * a request, because libcurl may be running. reconcile() may start one; it is
 * called after each part of an answer and each timeout.
 */
struct watcher *watch_loop_new(const struct watch_kind *kind, void *store,
    watch_listener *on_event, void *arg, void (*reconcile)(void));
/* Call this when api_ready() may have become true. */
void watch_loops_wake(void);
/* Calls watcher_warn() for each watcher, the oldest first. */
void watch_loops_warn(struct reason *stuck, struct reason *ignored);
/* Returns a random number below "bound", or 0 for 0. Ignores "arg". */
uint32_t watch_loop_random(void *arg, uint32_t bound);

#endif
