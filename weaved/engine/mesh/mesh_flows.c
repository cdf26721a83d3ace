/*
 * Passes messages between the kube processes of two nodes, which store replicas
 * of each other's flow records. The name of a Kubernetes node is the peer's
 * nickname.
 */
#include <string.h>

#include "weaved/engine/mesh/mesh_internal.h"

void
mesh_flows_send(struct mesh *mesh, const struct imsg_flows_copy *message)
{
	const struct topology_peer *peer = topology_first(mesh->topology);

	mesh->urgent = true;
	for (; peer != NULL; peer = topology_next(peer))
		if (peer->peer_id != mesh->conf.peer_id &&
		    message->len <= sizeof(message->data) &&
		    strncmp(peer->nickname, message->node,
			sizeof(message->node)) == 0 &&
		    gossip_unicast(mesh, FLOWS_CHANNEL, peer->peer_id,
			message->data, message->len))
			return;
}

void
mesh_flows_receive(
    struct mesh *mesh, uint64_t source, const uint8_t *data, size_t len)
{
	const struct topology_peer *peer =
	    topology_find(mesh->topology, source);
	struct imsg_flows_copy message = {.len = (uint32_t)len};

	if (peer == NULL || mesh->ops->flows_copy == NULL ||
	    len > sizeof(message.data))
		return;
	strlcpy(message.node, peer->nickname, sizeof(message.node));
	memcpy(message.data, data, len);
	mesh->ops->flows_copy(&message);
}
