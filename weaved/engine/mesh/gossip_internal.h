/* Declarations shared by gossip.c (sending) and gossip_receive.c. */
#ifndef ENGINE_MESH_GOSSIP_INTERNAL_H
#define ENGINE_MESH_GOSSIP_INTERNAL_H

#include "weaved/engine/mesh/mesh_internal.h"

/* names of channels on the wire */
#define TOPOLOGY "topology"
#define IPAM "IPallocation"
#define MULTICAST "weaved-multicast"
#define PODS "weaved-pods"

/*
 * Data to pass on: the topology records of the peers in "names", or the bytes
 * in "blob".
 */
struct payload {
	const uint64_t *peer_ids;
	size_t nnames;
	struct blob *blob;
};

struct blob *gossip_blob_new(const uint8_t *data, size_t len);
void gossip_blob_release(struct blob *blob);
struct channel *gossip_find_or_add_channel(struct mesh *mesh, const char *name);
/*
 * Sends WIRE_GOSSIP to random neighbours other than "except", or
 * WIRE_GOSSIP_BROADCAST along the broadcast tree of "source".
 */
void gossip_pass_on(struct mesh *mesh, struct channel *channel, uint8_t tag,
    uint64_t source, uint64_t except, const struct payload *payload);

#endif
