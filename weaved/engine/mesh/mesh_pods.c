/*
 * Sends and receives the broadcasts that announce a new pod's address. The name
 * of a Kubernetes node is the peer's nickname.
 */
#include <string.h>

#include "weaved/engine/mesh/mesh_internal.h"

void
mesh_pod_send(struct mesh *mesh, const struct pod_address *pod)
{
	uint8_t data[POD_ADDRESS_WIRE_MAX];

	gossip_broadcast_data(
	    mesh, &mesh->gossip.pods, data, pod_address_encode(pod, data));
}

void
mesh_pod_receive(struct mesh *mesh, const struct connection *conn,
    const struct envelope *env)
{
	const struct topology_peer *peer =
	    topology_find(mesh->topology, env->source);
	struct pod_address pod;

	if (peer == NULL || mesh->ops->pod_address == NULL ||
	    !pod_address_decode(&pod, env->data, env->len))
		return;
	strlcpy(pod.node, peer->nickname, sizeof(pod.node));
	mesh->ops->pod_address(
	    env->source, conn->features.peer_id == env->source, &pod);
}
