/*
 * Which of a peer's addresses may be used for frames, and which is preferred.
 */
#ifndef IPC_ADDRESS_RANK_H
#define IPC_ADDRESS_RANK_H

#include "common/addr.h"

enum address_source {
	ADDRESS_GIVEN, /* a target, or a Node's first address */
	/* from discovery, an inbound connection, or a Node's other addresses */
	ADDRESS_FOUND,
	ADDRESS_OFFERED /* the peer has announced the address itself */
};

enum address_rank {
	RANK_FORBIDDEN,
	RANK_BACKUP,
	RANK_PREFERRED
};

/*
 * Ranks an address. "other_network" is true if the peer has been reached at a
 * configured address, and the address being ranked is in another network than
 * that one.
 */
enum address_rank address_rank(
    enum address_source source, bool encrypted, bool other_network);
bool address_is_private(struct ipaddr addr);
/*
 * Returns true for two different addresses of one /24 or /64, which suggests
 * one LAN.
 */
bool address_is_near(struct ipaddr a, struct ipaddr b);

#endif
