/*
 * Gives the connections what the parent process sends: answers in key
 * exchanges, changes of passwords, and messages for the peer's parent process.
 */

#include "weaved/engine/mesh/mesh_internal.h"

static struct connection *of_session(struct mesh *, uint32_t);
static void request(struct mesh *, struct connection *, uint64_t);

void
mesh_kx_started(struct mesh *mesh, uint32_t conn, uint32_t handle,
    const uint8_t key[WIRE_KEY_LEN], enum cause refusal, uint64_t now)
{
	struct connection *found = mesh_connection_touch(mesh, conn);

	if (found != NULL && found->state == CONNECTION_KEY)
		connection_kx_started(found, handle, key, refusal, now);
	else if (refusal == CAUSE_NONE)
		mesh->ops->services.kx_cancel(mesh->arg, conn, handle);
}

void
mesh_kx_finished(struct mesh *mesh, uint32_t conn,
    const uint8_t key[WIRE_KEY_LEN], uint32_t serial, enum cause refusal,
    uint64_t now)
{
	struct connection *found = mesh_connection_touch(mesh, conn);

	if (found == NULL)
		return;
	found->serial = serial;
	connection_kx_finished(found, key, refusal, now);
}

void
mesh_kx3_started(
    struct mesh *mesh, const struct imsg_kx3_started *started, uint64_t now)
{
	struct connection *found = mesh_connection_touch(mesh, started->conn);

	if ((found == NULL || !connection_kx3_started(found, started, now)) &&
	    started->handle != 0)
		mesh->ops->services.kx3_cancel(mesh->arg, started->handle);
}

void
mesh_kx3_finished(
    struct mesh *mesh, const struct imsg_kx3_finished *finished, uint64_t now)
{
	struct connection *found = mesh_connection_touch(mesh, finished->conn);

	if (found != NULL)
		found->serial = finished->serial;
	if ((found == NULL || !connection_kx3_finished(found, finished, now)) &&
	    finished->session != 0)
		mesh->ops->services.session(
		    mesh->arg, finished->session, false);
}

void
mesh_set_passwords(struct mesh *mesh, const struct mesh_passwords *passwords)
{
	mesh->passwords = *passwords;
}

void
mesh_password_gone(struct mesh *mesh, uint32_t serial)
{
	struct connection *conn;

	RB_FOREACH(conn, connection_tree, &mesh->connections) {
		if (serial == 0 || conn->serial != serial)
			continue;
		connection_doom(conn, CAUSE_RETIRED);
		mesh->urgent = true;
	}
}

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
