/*
 * What version 3 connections need from the parent process: sessions,
 * re-authentication, and messages to the peer's parent process.
 */

#include "weaved/shared/kx3.h"
#include "weaved/engine/mesh/mesh_internal.h"

static struct connection *of_session(struct mesh *, uint32_t);
static void request(struct mesh *, struct connection *, uint64_t);

static struct connection *
of_session(struct mesh *mesh, uint32_t session)
{
	struct connection *conn;

	RB_FOREACH(conn, connection_tree, &mesh->connections)
		if (session != 0 && conn->session == session)
			return conn;
	return NULL;
}

static void
request(struct mesh *mesh, struct connection *conn, uint64_t now)
{
	if (conn->state != CONNECTION_UP || conn->version != WIRE_VERSION_NEW)
		return;
	reauth_soon(&conn->reauth, connection_key_time(conn, now));
	mesh_connection_changed(mesh, conn);
}

void
mesh_reauth_all(struct mesh *mesh, uint64_t now)
{
	struct connection *conn;

	RB_FOREACH(conn, connection_tree, &mesh->connections)
		request(mesh, conn, now);
}

void
mesh_reauth(struct mesh *mesh, uint32_t conn, uint64_t now)
{
	struct connection *found = mesh_connection(mesh, conn);

	if (found != NULL)
		request(mesh, found, now);
}

void
mesh_reauth_started(
    struct mesh *mesh, const struct imsg_reauth_started *started, uint64_t now)
{
	struct connection *found = mesh_connection_touch(mesh, started->conn);

	if ((found == NULL ||
		!connection_reauth_started(found, started, now)) &&
	    started->handle != 0)
		mesh->ops->services.kx3_cancel(mesh->arg, started->handle);
}

void
mesh_reauth_finished(struct mesh *mesh,
    const struct imsg_reauth_finished *finished, uint64_t now)
{
	struct connection *found = mesh_connection_touch(mesh, finished->conn);

	if (found != NULL)
		connection_reauth_finished(found, finished, now);
}

void
mesh_each_peer(const struct mesh *mesh,
    void (*emit)(
	void *arg, uint64_t name, const char *nickname, uint32_t version),
    void *arg)
{
	const struct topology_peer *peer;
	const struct connection *conn;

	for (peer = topology_first(mesh->topology); peer != NULL;
	     peer = topology_next(peer)) {
		if (peer->name == mesh->conf.name)
			continue;
		conn = mesh_connection_to(mesh, peer->name);
		emit(arg, peer->name, peer->nickname,
		    conn == NULL ? 0 : conn->version);
	}
}

void
mesh_parent_send(
    struct mesh *mesh, uint32_t session, const uint8_t *bytes, size_t len)
{
	struct connection *conn = of_session(mesh, session);

	if (conn == NULL || conn->state != CONNECTION_UP)
		return;
	connection_send(conn, WIRE_PARENT, bytes, len);
	mesh->urgent = true;
}
