/*
 * The round trip and the loss of one path, estimated from pings as in RFC 9002,
 * section 5. Round trips are in microseconds, all other times in ms. A zeroed
 * structure knows nothing.
 */
#ifndef ENGINE_SLEEVE_ESTIMATE_H
#define ENGINE_SLEEVE_ESTIMATE_H

#include <stdbool.h>
#include <stdint.h>

#include "common/addr.h"

#define ESTIMATE_RECENT 8 /* round trips that count as recent */
/* Differences of round trips below this do not count, us. */
#define ESTIMATE_NEAR 10000

struct estimate {
	uint32_t smoothed;
	uint32_t variation;
	uint32_t lowest; /* of all round trips */
	uint32_t recent[ESTIMATE_RECENT];
	uint32_t samples; /* number of round trips so far */
	uint16_t pings; /* number of the next ping */
	uint8_t known; /* how many bits of "answered" are valid */
	uint64_t answered; /* bit 0: the last ping was answered, and so on */
	uint64_t sampled; /* time of the last answer */
};

/* What is known about the paths of one connection's packets. */
struct estimates {
	struct estimate direct; /* by UDP, between these two addresses */
	struct ipaddr local;
	struct endpoint remote;
	struct estimate carried; /* through a relay, or by TCP */
	uint64_t active; /* when a frame was last sent or received, or 0 */
	bool loaded; /* our own frames may fill the path's queues */
	/* packets have just passed, and the path is not suspected */
	bool lively;
};

/* Counts a ping, and returns its number. */
uint16_t estimate_ping(struct estimate *estimate, uint64_t now);
/* Call this for the answer to the ping with this number. */
void estimate_answer(
    struct estimate *estimate, uint16_t number, uint32_t trip, uint64_t now);
/* Takes the round trip of a ping that does not count towards the loss. */
void estimate_sample(struct estimate *estimate, uint32_t trip, uint64_t now);

/* Returns after how many ms an answer is overdue. */
uint32_t estimate_timeout(const struct estimate *estimate);
/* Returns the shortest recent round trip, or 0 if there is none. */
uint32_t estimate_floor(const struct estimate *estimate);
/* Returns how many of the latest pings in a row have no answer yet. */
unsigned estimate_missing(const struct estimate *estimate);
/* Returns the recent loss of pings or their answers, per thousand. */
unsigned estimate_loss(const struct estimate *estimate);

/*
 * Compare another path with the one in use. estimate_beats() returns true if
 * the other path is much faster, estimate_rivals() if it is not much slower. If
 * "loaded" is true, the delay in the queues of the path in use does not count,
 * because our frames would fill those of the other path, too.
 */
bool estimate_beats(
    const struct estimate *other, const struct estimate *used, bool loaded);
bool estimate_rivals(
    const struct estimate *other, const struct estimate *used, bool loaded);

#endif
