/* Accepts connections, and limits those that are still in the handshake. */
#include <unistd.h>

#include <sodium.h>

#include "weaved/engine/mesh/mesh_internal.h"

/*
 * maximum number of connections in any state, including those that are ending
 */
#define CONNECTIONS_MAX 4096
/* maximum number of accepted connections that are still in the handshake */
#define HALF_OPEN_MAX 128
/*
 * When HALF_OPEN_MAX is reached, we close connections that are still in the
 * handshake. An address from which a peer has recently authenticated is exempt
 * while it has at most this many of them.
 */
#define HALF_OPEN_KNOWN_SRC 2

/*
 * Returns true if the peer has dialled us and the handshake has not ended yet.
 * Unauthenticated hosts can open such connections, so we limit their number.
 */
static bool
half_open(const struct connection *conn)
{
	return !conn->outbound && !conn->shortcut &&
	    conn->state != CONNECTION_UP && conn->state != CONNECTION_DEAD;
}

static size_t
half_open_count(const struct mesh *mesh)
{
	struct connection_tree tree = mesh->connections;
	struct connection *conn;
	size_t count = 0;

	RB_FOREACH(conn, connection_tree, &tree)
		count += half_open(conn);
	return count;
}

static size_t
half_open_from(const struct mesh *mesh, struct ipaddr addr)
{
	struct connection_tree tree = mesh->connections;
	struct connection *conn;
	size_t count = 0;

	RB_FOREACH(conn, connection_tree, &tree)
		count += half_open(conn) &&
		    ipaddr_equal(neighbour_of(conn)->source, addr);
	return count;
}

/*
 * Closes a connection that is still in the handshake. Chooses the address that
 * has most such connections, or among equals the one that tried to connect most
 * often lately, and closes a random one of its connections. An honest peer has
 * only one connection in the handshake, and only for milliseconds.
 */
static void
half_open_displace(struct mesh *mesh, uint64_t now)
{
	struct connection *conn, *victim = NULL;
	uint64_t count, score, highest = 0;
	uint32_t ties = 0;

	RB_FOREACH(conn, connection_tree, &mesh->connections) {
		if (!half_open(conn))
			continue;
		count = half_open_from(mesh, neighbour_of(conn)->source);
		/* Keep connections from addresses that authenticated lately. */
		if (count <= HALF_OPEN_KNOWN_SRC &&
		    accept_limit_is_known_src(
			&mesh->accept_limit, conn->remote.addr, now))
			continue;
		/* Rank by the count first, and by the attempts second. */
		score = count << 32 |
		    (uint32_t)accept_limit_attempts(
			&mesh->accept_limit, neighbour_of(conn)->source, now);
		if (score < highest)
			continue;
		if (score > highest)
			ties = 0;
		highest = score;
		if (randombytes_uniform(++ties) == 0)
			victim = conn;
	}
	if (victim == NULL)
		return;
	connection_end(victim, CAUSE_HALF_OPEN, now);
	victim->state = CONNECTION_DEAD;
	mesh_connection_changed(mesh, victim);
	mesh->displaced++;
}

bool
mesh_may_accept(struct mesh *mesh, uint64_t now)
{
	return mesh->nconnections < CONNECTIONS_MAX;
}

void
mesh_accepted(struct mesh *mesh, int fd, struct endpoint local,
    struct endpoint remote, uint64_t now)
{
	struct connection *conn;
	struct ipaddr source = remote.addr;
	char at[ENDPOINT_STRLEN];
	uint32_t suppressed;

	/*
	 * Refuse link-local connections, because every pod can reach the
	 * link-local address of the bridge.
	 */
	if (ipaddr_needs_zone(remote.addr) || ipaddr_needs_zone(local.addr)) {
		close(fd);
		return;
	}
	/* Unknown IPv6 sources share one rate limit per prefix. */
	if (!dialer_knows(mesh->dialer, source) &&
	    !accept_limit_is_known_src(&mesh->accept_limit, source, now))
		source = ipaddr_limit_key(source);
	if (!accept_limit_allow(&mesh->accept_limit, source, now)) {
		mesh->refused++;
		if (log_limit_pass(&mesh->log_refused, now, &suppressed))
			log_warn("->[%s] refused: too many connections (%u "
				 "similar lines left out)",
			    endpoint_format(remote, at), suppressed);
		close(fd);
		return;
	}
	if (half_open_count(mesh) >= HALF_OPEN_MAX)
		half_open_displace(mesh, now);
	conn = mesh_connection_new(mesh, fd, local, remote, false, now);
	if (conn == NULL)
		return;
	neighbour_of(conn)->source = source;
	log_debug("->[%s] connection accepted", endpoint_format(remote, at));
	connection_start(conn, now);
}
