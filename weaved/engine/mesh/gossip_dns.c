/*
 * Gossip channel "nameserver" (protocol-weave.md 11), on a host that
 * serves DNS names.
 */
#include "weaved/engine/mesh/mesh_internal.h"

struct recipient {
	struct mesh *mesh;
	struct connection *conn;
};

void
mesh_names_open(struct mesh *mesh, const struct mesh_names *names)
{
	mesh->gossip.names = names;
}

void
mesh_names_send(struct mesh *mesh, uint64_t source, uint64_t except,
    const uint8_t *data, size_t len)
{
	mesh->urgent = true;
	gossip_put_names(mesh, NULL, source, except, data, len);
}

static void
send_names(void *arg, const uint8_t *data, size_t len)
{
	const struct recipient *to = arg;

	gossip_put_names(
	    to->mesh, to->conn, PEER_ID_UNKNOWN, PEER_ID_UNKNOWN, data, len);
}

void
gossip_dns_send(struct mesh *mesh, struct connection *conn)
{
	if (mesh->gossip.names != NULL)
		mesh->gossip.names->send_all(
		    send_names, &(struct recipient){mesh, conn});
}

bool
gossip_dns_is_skewed(const struct mesh *mesh, const struct connection *conn)
{
	/* The router may have been replaced by weaved. */
	if (features_weaved(&conn->features))
		return false;
	for (size_t i = 0; i < GOSSIP_SKEWED_MAX; i++)
		if (mesh->gossip.skewed[i] == conn->features.peer_id)
			return true;
	return false;
}

/*
 * Also tracks which Weave Net routers have a skewed clock. They get no names
 * from us, because they would close the connection.
 */
void
gossip_dns_receive(struct mesh *mesh, const struct connection *conn,
    const struct envelope *env, uint64_t now)
{
	struct gossip *gossip = &mesh->gossip;
	uint64_t peer = conn->features.peer_id;
	const uint64_t source =
	    env->tag == WIRE_GOSSIP_BROADCAST ? env->source : PEER_ID_UNKNOWN;
	const bool is_router = !features_weaved(&conn->features);
	const bool clock_agrees =
	    gossip->names->receive(source, peer, env->data, env->len, now);

	if (clock_agrees) {
		for (size_t i = 0; i < GOSSIP_SKEWED_MAX; i++)
			if (gossip->skewed[i] == peer)
				gossip->skewed[i] = PEER_ID_UNKNOWN;
	} else if (is_router && !gossip_dns_is_skewed(mesh, conn))
		gossip->skewed[gossip->nskewed++ % GOSSIP_SKEWED_MAX] = peer;
}
