/* Finds a neighbour's connection, and writes what connections have queued. */
#include "weaved/engine/mesh/mesh_internal.h"

struct connection *
mesh_connection_to(const struct mesh *mesh, uint64_t peer)
{
	return connection_to(&mesh->neighbours, peer);
}

void
mesh_update_watch(
    struct mesh *mesh, struct connection *conn, bool read, bool write)
{
	if (conn->shortcut ||
	    (read == conn->watching_read && write == conn->watching_write))
		return;
	conn->watching_read = read;
	conn->watching_write = write;
	mesh->ops->watch(mesh->arg, conn->id, conn->fd, read, write);
}

void
mesh_write_output(struct mesh *mesh, uint64_t now)
{
	struct connection *conn;

	while ((conn = TAILQ_FIRST(&mesh->output)) != NULL) {
		TAILQ_REMOVE(&mesh->output, conn, output);
		conn->has_output = false;
		connection_writable(conn, now);
		if (conn->state == CONNECTION_UP && conn->watch_write)
			mesh_update_watch(mesh, conn, conn->watch_read, true);
	}
}
