/* Passes messages between the parent process and the mesh or overlay. */
#include <string.h>

#include "common/log.h"
#include "weaved/privsep/child.h"
#include "weaved/engine/engine_internal.h"

/*
 * Adds a peer to the message for the parent, and sends the message when it is
 * full. Any host of the mesh can fill the topology with invented peers, and one
 * message for each peer would then fill the pipe.
 */
static void
collect_peer(
    void *arg, uint64_t peer_id, const char *nickname, uint32_t version)
{
	struct imsg_peers *message = arg;

	strlcpy(message->peers[message->n].nickname, nickname,
	    sizeof(message->peers[0].nickname));
	message->peers[message->n].peer_id = peer_id;
	message->peers[message->n++].version = version;
	if (message->n < IMSG_PEERS_MAX)
		return;
	child_send(IMSG_PEERS_PART, 0, message, sizeof(*message));
	memset(message, 0, sizeof(*message));
}

void
engine_handle_peers(void *arg, struct imsg *imsg)
{
	struct imsg_peers message = {0};
	bool reached;

	if (engine.mesh == NULL) /* not configured yet; the parent asks again */
		return;
	/* The parent needs a session with each peer, also with distant ones. */
	reached = shortcuts_reach_all(mesh_paths(engine.mesh), proc_now());
	engine_tick();
	if (!reached)
		return;
	mesh_each_peer(engine.mesh, collect_peer, &message);
	if (message.n > 0)
		child_send(IMSG_PEERS_PART, 0, &message, sizeof(message));
	child_send(IMSG_PEERS_END, 0, NULL, 0);
}

void
engine_recv(void *arg, struct imsg *imsg)
{
	mesh_handle_parent(
	    engine_mesh(), imsg->hdr.type, imsg->data, proc_now());
	engine_tick();
}

/* The message is untrusted, because the resolver talks to name servers. */
void
engine_recv_resolved(void *arg, struct imsg *imsg)
{
	struct imsg_resolved *message = imsg->data;

	message->error[sizeof(message->error) - 1] = '\0';
	if (message->naddrs > MESH_TARGET_ADDRS_MAX)
		fatal_bug("the parent process sent invalid addresses of a host "
			  "name");
	engine_recv(arg, imsg);
}

void
engine_recv_esp(void *arg, struct imsg *imsg)
{
	overlay_handle_parent(
	    engine.overlay, imsg->hdr.type, imsg->data, proc_now());
	engine_tick();
}

/*
 * Sends a message to the parent. Remote hosts, even unauthenticated ones, can
 * trigger any number of messages of some types. If the parent lags behind, we
 * drop those; the handshake then times out.
 */
void
engine_send_parent(void *arg, uint32_t type, const void *data, size_t len)
{
	if (!child_is_congested() ||
	    (type != IMSG_KX2_START && type != IMSG_KX3_START &&
		type != IMSG_PARENT_MESSAGE && type != IMSG_ESP_MESSAGE))
		child_send(type, 0, data, len);
}
