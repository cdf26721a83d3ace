/*
 * Decides when a neighbour's frames go by TCP, and tells which way our frames
 * take to each peer.
 */
#include <string.h>

#include "weaved/engine/mesh/mesh_internal.h"

/*
 * How long we wait for UDP or a route through others before TCP takes over, ms:
 * after the handshake, and after UDP has stopped working.
 */
#define TCP_WAIT_NEW 3000
#define TCP_WAIT_BROKEN 1000

static void print_nickname(const struct mesh *, uint64_t, char *, size_t);
static enum cause why_not_direct(
    const struct mesh *, const struct connection *, const struct shortcut *);

bool
path_lacks_udp(struct connection *conn)
{
	return conn->added && neighbour_of(conn)->carries &&
	    (!conn->overlay_up || conn->suspicion == CAUSE_UDP_SENT ||
		conn->suspicion == CAUSE_UDP_RECEIVED);
}

uint64_t
path_tick(struct mesh *mesh, struct connection *conn, uint64_t now)
{
	uint64_t due =
	    conn->since + (conn->established ? TCP_WAIT_BROKEN : TCP_WAIT_NEW);
	char buf[CONNECTION_STRLEN];

	if (!path_lacks_udp(conn)) {
		if (conn->by_tcp && conn->suspicion == CAUSE_NONE)
			log_info("%s: UDP packets pass, so frames leave TCP",
			    connection_format(conn, buf));
		conn->by_tcp = false;
		return UINT64_MAX;
	}
	if (conn->by_tcp ||
	    mesh_next_hop(mesh, conn->features.name) != PEERNAME_UNKNOWN)
		return UINT64_MAX;
	if (now < due)
		return due;
	conn->by_tcp = true;
	log_warn("%s: UDP packets do not pass and no other peer can relay, so "
		 "frames go by TCP, which is slow",
	    connection_format(conn, buf));
	return UINT64_MAX;
}

static void
print_nickname(const struct mesh *mesh, uint64_t peer, char *out, size_t size)
{
	const struct topology_peer *known = topology_find(mesh->topology, peer);

	connection_print(out, size, known == NULL ? "" : known->nickname);
}

static enum cause
why_not_direct(const struct mesh *mesh, const struct connection *conn,
    const struct shortcut *shortcut)
{
	if (conn != NULL && !conn->shortcut)
		return CAUSE_PATH_UDP;
	if (!shortcuts_possible(mesh))
		return CAUSE_PATH_PROTOCOL;
	if (shortcut == NULL)
		return CAUSE_PATH_UNUSED;
	if (conn == NULL && shortcut->ended != CAUSE_NONE)
		return shortcut->ended;
	if (conn != NULL && shortcut->missed != CAUSE_NONE)
		return shortcut->missed;
	return shortcut->frames ? CAUSE_PATH_TRYING : CAUSE_PATH_UNUSED;
}

void
path_describe(const struct mesh *mesh, uint64_t peer, struct ctl_path *row)
{
	const struct shortcut *shortcut = shortcut_find(mesh, peer);
	struct connection *conn = mesh_connection_to(mesh, peer);
	char text[CAUSE_TEXT_MAX];
	struct reason reason;

	memset(row, 0, sizeof(*row));
	row->peer = peer;
	row->via = mesh_next_hop(mesh, peer);
	row->neighbour = conn != NULL;
	row->kind = row->via == peer ? CTL_PATH_DIRECT
	    : row->via != 0          ? CTL_PATH_READABLE
				     : CTL_PATH_NONE;
	if (conn == NULL && shortcut != NULL && shortcut->conn != NULL &&
	    shortcut->conn->state == CONNECTION_UP)
		conn = shortcut->conn;
	if (conn != NULL && neighbour_of(conn)->carries)
		mesh->ops->overlay_describe_path(mesh->overlay, conn->id, row);
	if (row->kind == CTL_PATH_DIRECT || row->via == peer)
		row->via = PEERNAME_UNKNOWN;
	if (row->kind != CTL_PATH_DIRECT)
		row->cause = why_not_direct(mesh, conn, shortcut);
	reason_set(&reason, (enum cause)row->cause);
	strlcpy(row->why, reason_text(&reason, text), sizeof(row->why));
	print_nickname(mesh, peer, row->nickname, sizeof(row->nickname));
	print_nickname(
	    mesh, row->via, row->via_nickname, sizeof(row->via_nickname));
}
