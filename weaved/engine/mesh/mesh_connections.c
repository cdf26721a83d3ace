/*
 * Creates and deletes the mesh's connections, and implements their callbacks.
 */
#include <endian.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <sodium.h>

#include "common/log.h"
#include "weaved/engine/mesh/mesh_internal.h"

static void on_watch(void *, struct connection *, bool, bool);
static bool on_identified(
    void *, struct connection *, uint64_t, struct reason *);
static bool on_message(void *, struct connection *, const uint8_t *, size_t,
    struct reason *, uint64_t);
static bool on_shortcut_message(void *, struct connection *, const uint8_t *,
    size_t, struct reason *, uint64_t);
static void on_rekeyed(void *);
static void on_reauthenticated(
    void *, struct connection *, const char *, uint64_t);

static const struct connection_ops connection_ops = {
    .changed = mesh_connection_changed,
    .watch = on_watch,
    .identified = on_identified,
    .features = neighbour_features,
    .join = neighbour_join,
    .message = on_message,
    .rekeyed = on_rekeyed,
    .reauthenticated = on_reauthenticated,
    .answered = collision_changed,
    .drained = gossip_drain,
    .ended = neighbour_leave,
};

static const struct connection_ops shortcut_ops = {
    .changed = mesh_connection_changed,
    .watch = on_watch,
    .write = shortcut_write,
    .features = neighbour_features,
    .join = shortcut_join,
    .message = on_shortcut_message,
    .rekeyed = on_rekeyed,
    .reauthenticated = on_reauthenticated,
    .answered = collision_changed,
    .drained = gossip_drain,
    .ended = shortcut_ended,
};

struct connection *
mesh_connection_new(struct mesh *mesh, int fd, struct endpoint local,
    struct endpoint remote, bool outbound, uint64_t now)
{
	struct connection *conn = calloc(1, sizeof(struct neighbour));

	if (conn == NULL) {
		close(fd);
		return NULL;
	}
	do {
		conn->id = ++mesh->last_id;
	} while (conn->id == 0 ||
	    connection_find(&mesh->connections, conn->id) != NULL);
	path_of(conn)->paths = &mesh->paths;
	conn->fd = fd;
	conn->shortcut = fd == -1;
	conn->ops = conn->shortcut ? &shortcut_ops : &connection_ops;
	conn->arg = mesh;
	conn->services = &mesh->ops->services;
	conn->services_arg = mesh->arg;
	conn->overlay = mesh->overlay;
	conn->local = local;
	conn->remote = remote;
	conn->outbound = outbound;
	conn->encrypted = mesh->conf.encrypted;
	/*
	 * If we have two passwords, let the dialling peer send first, because
	 * that shows which of them it has.
	 */
	conn->listen_first = mesh->conf.listen_first ||
	    (!outbound && mesh->passwords.version2[1] != 0);
	conn->nonce_key = mesh->nonce_key;
	conn->peer_id = mesh->conf.peer_id;
	conn->version_min = mesh->conf.version_min;
	conn->version_max = mesh->conf.version_max;
	memcpy(conn->host_key, mesh->conf.host_key, sizeof(conn->host_key));
	conn->offers_aegis = mesh->conf.aegis;
	conn->offers_partial = mesh->conf.partial;
	conn->old_gossip = mesh->conf.old_gossip;
	conn->rekey_interval = mesh->conf.rekey_interval;
	conn->reauth_interval = mesh->conf.reauth_interval;
	randombytes_buf(&conn->conn_id, sizeof(conn->conn_id));
	conn->since = now;
	conn->slept = mesh->slept;
	TAILQ_INIT(&conn->queue);
	conn->due = UINT64_MAX;
	RB_INSERT(connection_tree, &mesh->connections, conn);
	RB_INSERT(due_tree, &mesh->due, conn);
	mesh->nconnections++;
	mesh_connection_changed(mesh, conn);
	return conn;
}

void
mesh_connection_delete(struct mesh *mesh, struct connection *conn)
{
	RB_REMOVE(connection_tree, &mesh->connections, conn);
	RB_REMOVE(due_tree, &mesh->due, conn);
	mesh->nconnections--;
	if (conn->changed)
		TAILQ_REMOVE(&mesh->changed, conn, change);
	if (conn->has_output)
		TAILQ_REMOVE(&mesh->output, conn, output);
	if (conn->is_ahead)
		TAILQ_REMOVE(&mesh->ahead, conn, ahead);
	if (!conn->shortcut)
		mesh->ops->watch(mesh->arg, conn->id, conn->fd, false, false);
	free(path_of(conn)->punch.path_eval);
	gossip_queue_free(conn);
	connection_close(conn);
	free(conn);
}

void
mesh_readable(struct mesh *mesh, uint32_t conn, uint64_t now)
{
	struct connection *found = mesh_connection_mark_dirty(mesh, conn);

	if (found != NULL)
		connection_readable(found, now);
}

void
mesh_writable(struct mesh *mesh, uint32_t conn, uint64_t now)
{
	struct connection *found = mesh_connection_mark_dirty(mesh, conn);

	if (found != NULL)
		connection_writable(found, now);
}

/*
 * The caller computes "slept", the total time for which this host was
 * suspended, as the difference between two clocks. It can be a little lower
 * than last time, because the clocks are not read at exactly the same time. In
 * that case, this function keeps the old value.
 */
void
mesh_set_slept(struct mesh *mesh, uint64_t slept)
{
	struct connection *conn;

	if (slept <= mesh->slept)
		return;
	mesh->slept = slept;
	RB_FOREACH(conn, connection_tree, &mesh->connections) {
		conn->slept = slept;
		mesh_connection_changed(mesh, conn);
	}
}

/*
 * Once a connection is up, its output is batched: mesh_write_output() writes it
 * at the end of the tick. The event loop watches the socket for writability
 * only if that write is incomplete.
 */
static void
on_watch(void *arg, struct connection *conn, bool read, bool write)
{
	struct mesh *mesh = arg;

	if (write && (conn->state == CONNECTION_UP || conn->shortcut) &&
	    !conn->watching_write) {
		write = false;
		if (!conn->has_output)
			TAILQ_INSERT_TAIL(&mesh->output, conn, output);
		conn->has_output = true;
		mesh->urgent |= !mesh->ticking;
	}
	mesh_update_watch(mesh, conn, read, write);
}

/*
 * Returns true to end the dial, because the peer that has answered is an
 * outsider or already connected.
 */
static bool
on_identified(
    void *arg, struct connection *conn, uint64_t peer, struct reason *reason)
{
	struct mesh *mesh = arg;

	if (mesh_is_outsider(mesh, conn, peer, reason))
		return true;
	dialer_peer_answered(mesh->dialer, conn->dial, peer);
	reason_set(reason, CAUSE_NEIGHBOUR);
	return mesh_connection_to(mesh, peer) != NULL;
}

/* Dispatches a message by its tag. Returns false to end the connection. */
static bool
on_message(void *arg, struct connection *conn, const uint8_t *body, size_t len,
    struct reason *reason, uint64_t now)
{
	struct mesh *mesh = arg;
	uint64_t received;

	switch (body[0]) {
	case WIRE_DATAGRAM:
		if (conn->version != WIRE_VERSION_NEW)
			return true;
		path_of(conn)->has_fallback = true;
		__attribute__((fallthrough));
	case WIRE_ESTABLISHED:
	case WIRE_FRAGMENTATION:
	case WIRE_PMTU:
	case WIRE_OVERLAY:
		mesh->ops->overlay_recv_message(
		    mesh->overlay, conn->id, body[0], body + 1, len - 1, now);
		return true;
	case WIRE_REFLEXIVE:
		offer_recv_reflexive(&mesh->paths, conn, body + 1, len - 1);
		return true;
	case WIRE_ADDRESSES:
		offer_recv(&mesh->paths, conn, body + 1, len - 1);
		return true;
	case WIRE_RELAYS:
		path_recv_relays(&mesh->paths, conn, body + 1, len - 1);
		return true;
	case WIRE_REVOKED:
		if (conn->reauth.revoked < REAUTH_REVOKED_MAX) {
			conn->reauth.revoked++;
			mesh_reauth(mesh, conn->id, now);
		}
		return true;
	case WIRE_PUNCH:
	case WIRE_CHOICE:
		punch_message(&mesh->paths, conn, body, len, now);
		return true;
	case WIRE_GOSSIP:
	case WIRE_GOSSIP_UNICAST:
	case WIRE_GOSSIP_BROADCAST:
		return gossip_receive(mesh, conn, body, len, reason, now);
	case WIRE_DELTA:
		return !conn->has_delta ||
		    gossip_delta(mesh, conn, body + 1, len - 1, reason, now);
	case WIRE_PROBE:
		received = htobe64(
		    mesh->ops->overlay_rx_count(mesh->overlay, conn->id));
		connection_send(conn, WIRE_PROBE_ANSWER,
		    (const uint8_t *)&received, sizeof(received));
		return true;
	case WIRE_PROBE_ANSWER:
		if (len - 1 == sizeof(received)) {
			memcpy(&received, body + 1, sizeof(received));
			conn->peer_rx_count = be64toh(received);
		}
		return true;
	case WIRE_COLLISION:
		return collision_recv_name_twice(
		    mesh, conn, body + 1, len - 1, reason, now);
	case WIRE_FULL:
		return collision_recv_full(conn, body + 1, len - 1, reason);
	default:
		return true;
	}
}

/* A shortcut is not in the topology, so it carries no gossip. */
static bool
on_shortcut_message(void *arg, struct connection *conn, const uint8_t *body,
    size_t len, struct reason *reason, uint64_t now)
{
	if (body[0] == WIRE_OVERLAY || body[0] == WIRE_PROBE ||
	    body[0] == WIRE_PROBE_ANSWER ||
	    (body[0] >= WIRE_PUNCH && body[0] <= WIRE_CHOICE))
		return on_message(arg, conn, body, len, reason, now);
	return true;
}

static void
on_rekeyed(void *arg)
{
	struct mesh *mesh = arg;

	mesh->rekeys++;
}

/*
 * For peers that dialled us, the number of log lines is limited, because such
 * peers can re-authenticate as often as they like.
 */
static void
on_reauthenticated(
    void *arg, struct connection *conn, const char *failure, uint64_t now)
{
	struct mesh *mesh = arg;
	char buf[CONNECTION_STRLEN];
	uint32_t suppressed;

	if (failure == NULL) {
		conn->reauth.revoked = 0;
		mesh->reauths++;
	} else
		mesh->reauths_failed++;
	if (!conn->outbound &&
	    !log_limit_pass(&mesh->log_inbound, now, &suppressed))
		return;
	connection_format(conn, buf);
	if (failure == NULL)
		log_info("%s: authenticated again", buf);
	else
		log_rarely(LOGLEVEL_WARNING,
		    "%s: cannot authenticate again, so the previous keys "
		    "remain in use: %s",
		    buf, failure);
}
