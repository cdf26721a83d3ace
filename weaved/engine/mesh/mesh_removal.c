/* The mesh's functions for removing a dead peer (engine/engine_removal.c). */
#include "weaved/engine/mesh/mesh_internal.h"

void
mesh_removal_send(
    struct mesh *mesh, uint64_t peer, const uint8_t *data, size_t len)
{
	mesh->urgent = true;
	gossip_unicast(mesh, REMOVAL_CHANNEL, peer, data, len);
}

void
mesh_targets_of(const struct mesh *mesh, uint64_t peer, struct endpoint at,
    uint32_t *ids, size_t max)
{
	dialer_targets_of(mesh->dialer, peer, at, ids, max);
}

void
mesh_forget_failures(struct mesh *mesh, uint64_t peer)
{
	for (size_t i = 0; i < MESH_FAILURES_MAX; i++)
		if (mesh->failures[i].peer == peer)
			mesh->failures[i] = (struct conn_failure){0};
}
