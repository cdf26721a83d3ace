/*
 * Maps each MAC address to the peer that has it (protocol-weave.md 9). If
 * the table is full, a new address replaces the one that was silent for
 * longest.
 */
#ifndef ENGINE_OVERLAY_MACTABLE_H
#define ENGINE_OVERLAY_MACTABLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/addr.h"

#define MACTABLE_AGE 600000 /* ms without use until an entry expires */

struct mactable;

/*
 * A copy of the table for code outside this process, such as the kernel's fast
 * path, which forwards frames on its own.
 */
struct mactable_mirror {
	/*
	 * Returns false if the copy cannot take the address now. Then
	 * mactable_sweep() tries again.
	 */
	bool (*put)(void *arg, const uint8_t mac[6], uint64_t peer);
	void (*remove)(void *arg, const uint8_t mac[6]);
	/*
	 * Returns the time, ms, when the kernel, or other code that uses this
	 * copy of the table, last forwarded a frame from this MAC address.
	 */
	uint64_t (*used)(void *arg, const uint8_t mac[6]);
};

/* Returns NULL if out of memory. */
struct mactable *mactable_new(size_t max);
/* table may be NULL. */
void mactable_free(struct mactable *table);
/*
 * From now on, each change of the table is also made in the mirror. *mirror
 * must stay valid.
 */
void mactable_set_mirror(
    struct mactable *table, const struct mactable_mirror *mirror, void *arg);
/* Copies all entries of the table to its mirror again. */
void mactable_renew_mirror(struct mactable *table);

/*
 * Records that a frame with this source came from "peer". As in a bridge, the
 * address moves at once. Returns the peer that had it before, or
 * PEER_ID_UNKNOWN.
 */
uint64_t mactable_learn(
    struct mactable *table, const uint8_t mac[6], uint64_t peer, uint64_t now);
/*
 * Limits how much a MAC address may flood. Each known address has a credit of
 * at most one second, which refills as time passes. Takes "us" microseconds
 * from that credit, or returns false if the credit is too small.
 */
bool mactable_spend_flood_credit(
    struct mactable *table, const uint8_t mac[6], uint64_t us, uint64_t now);
/* Returns PEER_ID_UNKNOWN if mac is not known. */
uint64_t mactable_lookup(
    struct mactable *table, const uint8_t mac[6], uint64_t now);
/* Removes the entries of these peers, which must be in ascending order. */
void mactable_remove_peers(
    struct mactable *table, const uint64_t *peers, size_t count);
/*
 * Removes expired entries. Also offers the mirror again the entries that it has
 * refused.
 */
void mactable_sweep(struct mactable *table, uint64_t now);
/*
 * Calls visit() for each entry that has not expired. "last_seen" is the time
 * when the entry was last used, ms.
 */
void mactable_walk(const struct mactable *table, uint64_t now,
    void (*visit)(
	void *arg, const uint8_t mac[6], uint64_t peer, uint64_t last_seen),
    void *arg);

#endif
