/*
 * Messages on the channel IPallocation: the gossip state and the bodies of
 * unicasts (protocol-weave.md 10.2; 5.5 has their types).
 *
 * The functions that decode a message refuse what Go's package gob refuses.
 * They also refuse the message in these cases:
 * - A list in it has more elements than RING_ENTRIES_MAX, RING_SEEDS_MAX,
 *   PAXOS_NODES_MAX or MESH_PEERS_MAX allows.
 * - A peer ID has more than 48 bits, or another number has more than the 32
 *   bits that are specified for it.
 * - It has two nicknames for one peer, or two claims of one peer in the
 *   election of the first ring.
 * They do not check whether the ring is valid, because ring_merge() does that.
 */
#ifndef ENGINE_IPAM_MESSAGES_H
#define ENGINE_IPAM_MESSAGES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/addr.h"
#include "weaved/engine/ipam/paxos.h"
#include "weaved/engine/ipam/ring.h"
#include "weaved/engine/gob/gob.h"

struct ipam_nickname {
	uint64_t peer;
	/* cut if too long; may have any bytes except NUL */
	char text[NICKNAME_MAX];
};

/*
 * A peer that has a ring sets has_ring. A peer without a ring sets has_paxos if
 * it takes part in electing the first ring, even if the table "paxos" is still
 * empty. If it does not take part (an observer), it sets neither
 * (protocol-weave.md 10.4).
 */
struct ipam_state {
	int64_t now; /* clock of the sender, seconds since 1970 */
	struct ipam_nickname *nicknames; /* sorted by the field "peer" */
	size_t nnicknames, nicknames_size;
	bool has_paxos;
	bool has_ring;
	struct paxos_table paxos;
	struct ring ring;
};

enum ipam_kind {
	IPAM_SPACE_REQUEST = 0,
	IPAM_RING_UPDATE = 1,
	IPAM_SPACE_DENIED = 2
};

struct ipam_unicast {
	enum ipam_kind kind;
	struct ip_range range; /* range that is requested or denied */
	bool cannot_save; /* in a denial: the sender's disk fails */
	struct ipam_state state; /* sender's state, if this is a ring update */
};

/*
 * Return NULL on success. Otherwise return an error text, and there is nothing
 * to free. Data after the value is ignored, as in Go.
 */
const char *ipam_state_decode(
    struct ipam_state *state, const uint8_t *data, size_t len);
void ipam_state_free(struct ipam_state *state);
const char *ipam_unicast_decode(
    struct ipam_unicast *unicast, const uint8_t *data, size_t len);
void ipam_unicast_free(struct ipam_unicast *unicast);

/* Append a message to enc, which also records errors. */
void ipam_state_encode(struct gob_encoder *enc, const struct ipam_state *state);
void ipam_unicast_encode(
    struct gob_encoder *enc, const struct ipam_unicast *unicast);

#endif
