/*
 * The state file of IPAM: the peer and the address range for which it was
 * written, the state that IPAM gossips, and the addresses in use on this host.
 * Numbers are big-endian. The number after a field is its length in bytes:
 *
 * 	"weaved ipam 1\n"   BLAKE2b-256 of the rest
 * 	name 8   start 4   end 4   uid 8
 * 	length of the next four lines 4
 * 	state as it is gossiped (messages.h)
 * 	for each address that Docker released: address 4, owner 8, flags 1
 * 	if there are any: their number 4; then "released"
 * 	for each address that has an owner: enum owner_port 1; then "ports"
 * 	number of addresses 4
 * 	for each address: address 4, prefix 1, length of the id 1, id
 *
 * 128 is added to the prefix of an address that must never be reclaimed. Each
 * fixed address (space.h) has a second entry, with the id
 * "weave/fixed/address".
 *
 * Formats 1 to 4 have nothing after the gossiped state, and formats 5 to 10 no
 * released addresses. Format 11 may have a number from 0 to 3 as their flags,
 * which is ignored.
 */
#ifndef ENGINE_IPAM_STORE_H
#define ENGINE_IPAM_STORE_H

#include "weaved/engine/ipam/owners.h"
#include "weaved/engine/ipam/messages.h"
#include "weaved/engine/ipam/space.h"

/* maximum length of the state file, bytes; every possible state fits */
#define STORE_MAX (24u << 20)

struct store {
	uint64_t peer_id; /* the peer that wrote the file */
	/*
	 * UID under which this host took part in the election that divides the
	 * ring
	 */
	uint64_t uid;
	struct ip_range range;
	struct ipam_state state;
	struct owners owners;
	struct space space; /* only its fixed and released addresses */
};

/* Returns *len bytes, which the caller must free, or NULL if out of memory. */
uint8_t *store_encode(const struct store *store, size_t *len);
/*
 * Returns NULL on success. Otherwise returns an error text, and there is
 * nothing to free.
 */
const char *store_decode(struct store *store, const uint8_t *data, size_t len);
void store_free(struct store *store);

#endif
