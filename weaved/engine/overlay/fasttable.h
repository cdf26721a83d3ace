/*
 * The engine's side of the fast path's table (weaved/ipc/fast.h), which the
 * kernel's programs read. Each change takes effect at once.
 */
#ifndef ENGINE_OVERLAY_FASTTABLE_H
#define ENGINE_OVERLAY_FASTTABLE_H

#include <stdbool.h>
#include <stdint.h>

#include "weaved/ipc/fast.h"

struct fasttable_counts {
	uint64_t packets_sent;
	uint64_t packets_received;
	uint64_t bytes_sent;
	uint64_t bytes_received;
};

/* Maps the table and closes fd. Returns NULL if that fails. */
struct fast *fasttable_open(int fd);
void fasttable_close(struct fast *fast); /* may be NULL */

/*
 * Records that a MAC address belongs to the peer with this short id, and no
 * longer to the peer recorded before. If there is no free slot, returns false,
 * and the engine handles all frames from and to this address.
 */
bool fasttable_put(struct fast *fast, const uint8_t mac[6], uint32_t id);
void fasttable_remove(struct fast *fast, const uint8_t mac[6]);
/*
 * Returns when the kernel last forwarded a frame from this MAC address, ms, or
 * 0 if it has forwarded none.
 */
uint64_t fasttable_last_used(const struct fast *fast, const uint8_t mac[6]);

/*
 * Lets the kernel exchange frames with the peer that has this short id, between
 * the peer's IPv4 address "remote" and our address "local". If "remote" is 0,
 * the kernel no longer exchanges frames with this peer.
 */
void fasttable_set_hop(
    struct fast *fast, uint32_t id, uint32_t remote, uint32_t local);
/*
 * Adds to *counts what the kernel has counted for a peer since this function
 * was last called for that peer.
 */
void fasttable_take_counts(
    struct fast *fast, uint32_t id, struct fasttable_counts *counts);

#endif
