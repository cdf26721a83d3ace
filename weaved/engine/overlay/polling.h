/*
 * Busy polling: decides when a lane polls its descriptors instead of sleeping.
 * Waking a thread takes longer than forwarding a small packet, so a request and
 * its answer pass much sooner if the lane stays awake between them. All times
 * are in us.
 */
#ifndef ENGINE_OVERLAY_POLLING_H
#define ENGINE_OVERLAY_POLLING_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Polling begins after this many small batches in quick succession. */
#define POLLING_TURNS 8
#define POLLING_SMALL 2048 /* maximum size of a small batch, bytes */
#define POLLING_SOON 400
#define POLLING_WAIT 100 /* how long the lane polls for the next packet */
/* If one poll takes longer, another task has had the processor. */
#define POLLING_LOST 1000
/* Pause after polling was futile. It doubles each time that happens again. */
#define POLLING_PAUSE 25000
#define POLLING_PAUSE_MAX 1600000

/* A lane is idle after this many small batches without polling. */
#define POLLING_REST_TURNS 16

/* Begins as all zeros. */
struct polling {
	uint64_t last; /* end of the last batch that read something */
	unsigned turns; /* small batches in a row, at most POLLING_TURNS */
	unsigned calm; /* batches towards idle, at most POLLING_REST_TURNS */
	bool waiting; /* the lane has polled since "last" */
	/* rises with each futile wait, and falls with each successful one */
	unsigned misses;
	uint64_t pause; /* length of the last pause */
	uint64_t resume; /* its end */
};

/* Records a batch of the lane, and how many bytes it has read. */
void polling_turn(
    struct polling *polling, uint64_t start, uint64_t end, size_t bytes);
/* Returns true if the lane shall poll once more. */
bool polling_wanted(struct polling *polling, uint64_t now);
/*
 * Returns true if the lane is idle: it sees only a small packet now and then.
 */
bool polling_at_rest(const struct polling *polling);
/* Records how long that poll took. */
void polling_polled(struct polling *polling, uint64_t start, uint64_t end);

#endif
