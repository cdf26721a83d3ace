/*
 * Busy polling: decides when a lane polls its descriptors instead of sleeping.
 * Waking a thread takes longer than forwarding a small packet, so a request and
 * its answer pass much sooner if the lane stays awake between them. All times
 * are in us.
 */
#ifndef ENGINE_OVERLAY_BUSY_POLL_H
#define ENGINE_OVERLAY_BUSY_POLL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Polling begins after this many small batches in quick succession. */
#define BUSY_POLL_BATCHES 8
#define BUSY_POLL_SMALL 2048 /* maximum size of a small batch, bytes */
#define BUSY_POLL_SOON 400 /* longest pause between these batches */
#define BUSY_POLL_WAIT 100 /* how long the lane polls for the next packet */
/* If one poll takes longer, another task has had the processor. */
#define BUSY_POLL_LOST 1000
/* Pause after polling was futile. It doubles each time that happens again. */
#define BUSY_POLL_PAUSE 25000
#define BUSY_POLL_PAUSE_MAX 1600000

/* A lane is idle after this many small batches without polling. */
#define BUSY_POLL_IDLE_BATCHES 16

/* Begins as all zeros. */
struct busy_poll {
	uint64_t last; /* end of the last batch that read something */
	/* quick small batches in a row, at most BUSY_POLL_BATCHES */
	unsigned batches;
	/* small batches without polling, at most BUSY_POLL_IDLE_BATCHES */
	unsigned idle_batches;
	bool waiting; /* the lane has polled since "last" */
	/* rises with each futile wait, and falls with each successful one */
	unsigned misses;
	uint64_t pause; /* length of the last pause */
	uint64_t resume; /* its end */
};

/* Records a batch of the lane, and how many bytes it has read. */
void busy_poll_batch(
    struct busy_poll *busy_poll, uint64_t start, uint64_t end, size_t bytes);
/* Returns true if the lane shall poll once more, and then sets "waiting". */
bool busy_poll_begin(struct busy_poll *busy_poll, uint64_t now);
/*
 * Returns true if the lane is idle: it sees only a small packet now and then.
 */
bool busy_poll_is_idle(const struct busy_poll *busy_poll);
/* Records how long that poll took. */
void busy_poll_polled(
    struct busy_poll *busy_poll, uint64_t start, uint64_t end);

#endif
