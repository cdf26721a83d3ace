/*
 * A lane's load: the share of time in which it had packets to forward, whether
 * it ran or waited for a CPU. A thread cannot see how long it has waited since
 * its wake-up, so the parent sends the scheduler's figures. Times are us.
 */
#ifndef ENGINE_OVERLAY_LANE_LOAD_H
#define ENGINE_OVERLAY_LANE_LOAD_H

#include <stdint.h>

/* A reading of a lane's clocks, each of which only rises. */
struct lane_times {
	uint64_t now;
	uint64_t worked; /* wall time in batches of packets */
	uint64_t polled; /* wall time in busy polling */
	/* by the scheduler; both 0 if the kernel does not count them */
	uint64_t ran;
	uint64_t waited;
};

struct lane_load {
	struct lane_times last;
	uint64_t unseen; /* all busy time so far that "worked" lacks */
	/* per cent of the time between the last two readings */
	uint32_t busy;
	uint32_t waiting; /* the part of "busy" without a CPU */
};

void lane_load_update(struct lane_load *load, const struct lane_times *times);

#endif
