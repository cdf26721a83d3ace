/*
 * Runs the lanes. The engine's own thread is the worker of lane 0, and each
 * further lane has a thread. Except for workers_start(), these functions need
 * the lock (weaved/privsep/lock.h).
 */
#ifndef ENGINE_OVERLAY_WORKERS_H
#define ENGINE_OVERLAY_WORKERS_H

#include <stdbool.h>

#include "weaved/engine/overlay/overlay.h"

/*
 * Makes the event loop begin or end watching the socket and the TAP of lane 0.
 * While it watches them, it calls workers_run_batch() with the one that is
 * readable.
 */
typedef void workers_watch(int udp, int tap, bool on);

/*
 * Prepares "count" workers, which wait for workers_attach_lane(). Call this in
 * a callback of the event loop, before the system call filter is installed.
 * Returns a descriptor that is readable when workers_run_batch() is due, or -1
 * with errno. "poll" allows the workers to poll; see busy_poll.h.
 */
int workers_start(unsigned count, bool poll, workers_watch *watch_in_loop);
/*
 * Starts a worker, after its lane has got all descriptors. Returns false with
 * errno on failure.
 */
bool workers_attach_lane(struct overlay *overlay, unsigned number);
/* Makes lane 0 read the TAP that overlay_set_fast() was given, too. */
bool workers_watch_miss(int fd);
/*
 * Runs one iteration of lane 0. "fd" is the readable descriptor of
 * workers_watch, otherwise -1. The lock is released meanwhile.
 */
void workers_run_batch(int fd);
/* Runs an iteration of lane 0 that reads whole batches, even if it is idle. */
void workers_catch_up(void);

/* See overlay_ops.watch_write and .wake. */
void workers_watch_write(struct mesh *mesh, int fd, bool on);
void workers_wake(struct mesh *mesh, unsigned lane);

#endif
