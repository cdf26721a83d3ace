/*
 * The replay window; see replay.h. Sequence numbers are divided into blocks of
 * HALF numbers, and replay->window is the newest block with a packet. The
 * bitmap "current" has a bit for each number of that block, and "previous" for
 * the block before it. Older numbers are refused.
 */
#include "weaved/engine/sleeve/replay.h"

#include <sys/mman.h>

#include <stddef.h>
#include <string.h>

#define HALF (UINT64_C(1) << REPLAY_HALF_BITS)
#define HALF_BYTES (HALF / 8)

/*
 * Makes *bits an empty set, and allocates it if it is NULL. Does not use huge
 * pages, to save memory: most peers send little under one key, and a page takes
 * no memory until a bit in it is set.
 */
static bool
bits_reset(uint64_t **bits)
{
	void *pages;

	if (*bits != NULL) {
		memset(*bits, 0, HALF_BYTES);
		return true;
	}
	pages = mmap(NULL, HALF_BYTES, PROT_READ | PROT_WRITE,
	    MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	if (pages == MAP_FAILED)
		return false;
	/* Ignore errors, which mean that the kernel has no huge pages. */
	madvise(pages, HALF_BYTES, MADV_NOHUGEPAGE);
	*bits = pages;
	return true;
}

static void
bits_free(uint64_t *bits)
{
	if (bits != NULL)
		munmap(bits, HALF_BYTES);
}

/* Sets the number's bit. Returns false if it was set already. */
static bool
bits_mark(uint64_t *bits, uint64_t seq)
{
	uint64_t index = seq & (HALF - 1);
	uint64_t mask = UINT64_C(1) << (index % 64);

	if ((bits[index / 64] & mask) != 0)
		return false;
	bits[index / 64] |= mask;
	return true;
}

/*
 * Moves to a later window. If there is no memory, returns false and keeps the
 * old window.
 */
static bool
replay_slide(struct replay *replay, uint64_t window)
{
	uint64_t *old;

	if (!bits_reset(&replay->previous))
		return false;
	if (window == replay->window + 1) {
		old = replay->current;
		replay->current = replay->previous;
		replay->previous = old;
	} else {
		memset(replay->current, 0, HALF_BYTES);
	}
	replay->window = window;
	return true;
}

bool
replay_accept(struct replay *replay, uint64_t seq)
{
	uint64_t window = seq >> REPLAY_HALF_BITS;

	if (replay->current == NULL && !bits_reset(&replay->current))
		return false;
	if (window > replay->window && !replay_slide(replay, window))
		return false;
	if (window == replay->window)
		return bits_mark(replay->current, seq);
	if (window + 1 == replay->window)
		return bits_mark(replay->previous, seq);
	return false;
}

bool
replay_would_refuse(const struct replay *replay, uint64_t seq)
{
	uint64_t window = seq >> REPLAY_HALF_BITS, index = seq & (HALF - 1);
	const uint64_t *bits;

	if (replay->current == NULL || window > replay->window)
		return false;
	if (window + 1 < replay->window)
		return true;
	bits = window == replay->window ? replay->current : replay->previous;
	return bits == NULL || (bits[index / 64] >> (index % 64) & 1) != 0;
}

void
replay_clear(struct replay *replay)
{
	bits_free(replay->current);
	bits_free(replay->previous);
	memset(replay, 0, sizeof(*replay));
}
