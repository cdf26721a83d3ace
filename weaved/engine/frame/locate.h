/*
 * Finds the host of an unknown MAC address without flooding the frames for it
 * (protocol.md 14). A probe goes to that address instead, from the daemon's own
 * one, and has none of the frame's payload. Any answer shows the host.
 */
#ifndef ENGINE_FRAME_LOCATE_H
#define ENGINE_FRAME_LOCATE_H

#include "weaved/engine/frame/frame.h"

#define LOCATE_LEN_MAX 96 /* longest probe, bytes */
/* Least and longest pause between two rounds of probes, ms. */
#define LOCATE_PAUSE 100
#define LOCATE_PAUSE_MAX 1000
#define LOCATE_BITS 10 /* 2^LOCATE_BITS searches are remembered */

enum locate_probe {
	/* ARP or neighbour solicitation, which the destination answers */
	LOCATE_NEIGHBOUR,
	/* a ping with a hop limit of 1, which a router answers, too */
	LOCATE_PING,
	/* for any protocol; the daemon that has seen the address answers */
	LOCATE_QUERY
};

struct locate {
	struct search {
		uint64_t mac;
		uint64_t since, due; /* of the first and next round, ms */
	} searches[1 << LOCATE_BITS];
};

/*
 * Returns true if a round of probes for the frame's destination is due, and
 * then sets *age to how long the search has lasted, ms.
 */
bool locate_due(struct locate *locate, const struct frame *frame, uint64_t *age,
    uint64_t now);
/*
 * Writes a probe from the MAC address "from". Returns its length, or 0 if this
 * kind does not fit the frame's protocol.
 */
size_t locate_encode(enum locate_probe kind, const struct frame *frame,
    uint64_t from, uint8_t out[LOCATE_LEN_MAX]);
/* Writes the answer to a LOCATE_QUERY. Returns 0 for any other frame. */
size_t locate_answer(const struct frame *frame, uint8_t out[LOCATE_LEN_MAX]);

#endif
