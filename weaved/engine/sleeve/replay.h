/*
 * Replay window for the packets that one peer sends. Packets with and without
 * the DF flag have separate windows (protocol-weave.md 7.2). A window
 * remembers at least the last 2^20 sequence numbers, and refuses numbers that
 * are too old to be remembered.
 */
#ifndef ENGINE_SLEEVE_REPLAY_H
#define ENGINE_SLEEVE_REPLAY_H

#include <stdbool.h>
#include <stdint.h>

#define REPLAY_HALF_BITS 20

/* Zero this structure before the first packet. */
struct replay {
	/* seq >> 20 of the sequence numbers in the bitmap "current" */
	uint64_t window;
	/* Bitmaps of 128 KiB each, allocated when first needed. */
	uint64_t *current;
	uint64_t *previous;
};

/*
 * Returns true if seq is new, and marks it as seen. Returns false if it was
 * seen, is too old, or memory is short. seq must be below 2^63 and come from a
 * packet that has been authenticated.
 */
bool replay_accept(struct replay *replay, uint64_t seq);
/* Returns true if replay_accept() would refuse seq. Changes nothing. */
bool replay_would_refuse(const struct replay *replay, uint64_t seq);
/* Forgets all numbers and frees the memory. */
void replay_clear(struct replay *replay);

#endif
