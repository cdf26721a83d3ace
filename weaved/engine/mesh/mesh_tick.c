/*
 * mesh_tick() runs the mesh's timers and deferred work. Each tick_*() function
 * does its part if that is due, and returns when it is due next, or UINT64_MAX.
 *
 * The fields gc_due, routes_due and update_due of struct mesh are 0 while
 * nothing is scheduled. mesh->urgent makes the next call do its work even
 * before mesh->next. mesh->ticking is set during that work, because output that
 * is queued meanwhile is written at its end and needs no further tick.
 */
#include <stdlib.h>

#include "common/ratelimit.h"
#include "weaved/engine/mesh/mesh_internal.h"

/*
 * ms to wait for more topology updates before dialling, because they often come
 * in bursts
 */
#define DIAL_PAUSE 50
#define USED_PAUSE 30000 /* ms between reports that a neighbour has traffic */

static void mark_due(struct mesh *, uint64_t);
static uint64_t tick_connections(struct mesh *mesh, uint64_t now);
static uint64_t tick_collect(struct mesh *mesh, uint64_t now);
static uint64_t tick_routes(struct mesh *mesh, uint64_t now);
static uint64_t tick_update(struct mesh *mesh, uint64_t now);
static uint64_t tick_dialer(struct mesh *mesh, uint64_t now);

static uint64_t
earlier(uint64_t a, uint64_t b)
{
	return a < b ? a : b;
}

bool
mesh_urgent(const struct mesh *mesh)
{
	return mesh->urgent;
}

uint64_t
mesh_tick(struct mesh *mesh, uint64_t now)
{
	uint64_t next;

	routes_tick(mesh->routes, now);
	topology_tick(mesh->topology, now);
	if (!mesh->urgent && now < mesh->next)
		return mesh->next;
	mark_due(mesh, now);
	mesh->urgent = false;
	mesh->ticking = true;
	next = offer_tick(&mesh->paths, now);
	next = earlier(next, tick_connections(mesh, now));
	next = earlier(next, failovers_tick(&mesh->paths, now));
	next = earlier(next, restart_tick(mesh, now));
	next = earlier(next, tick_collect(mesh, now));
	next = earlier(next, tick_routes(mesh, now));
	next = earlier(next, tick_update(mesh, now));
	next = earlier(next, gossip_tick(mesh, now));
	next = earlier(next, mesh_addrbook_tick(mesh, now));
	next = earlier(next, tick_dialer(mesh, now));
	next = earlier(next, shortcuts_tick(&mesh->paths, now));
	mesh_write_output(mesh, now);
	mesh->ticking = false;
	mesh->next = next;
	return mesh->urgent ? now : next;
}

/*
 * Adds the connections whose timer has expired to mesh->changed. Also adds
 * those that expire within CONNECTION_SLACK, to save wake-ups.
 */
static void
mark_due(struct mesh *mesh, uint64_t now)
{
	struct connection *conn = RB_MIN(due_tree, &mesh->due);

	if (conn == NULL || now < conn->due)
		return;
	for (; conn != NULL && conn->due <= now + CONNECTION_SLACK;
	    conn = RB_NEXT(due_tree, &mesh->due, conn))
		mesh_connection_changed(mesh, conn);
}

/*
 * Runs the timers of the paths of a connection that is no shortcut, and carries
 * the results into its stage (neighbours.c): established once UDP or the TCP
 * fallback works, and suspended while UDP is suspect.
 */
static uint64_t
tick_tcp_connection(struct mesh *mesh, struct connection *conn, uint64_t now)
{
	uint64_t due = UINT64_MAX;

	if (conn->state == CONNECTION_UP)
		due = earlier(failover_watch(&mesh->paths, conn, now),
		    punch_tick(&mesh->paths, conn, now));
	due = earlier(due, path_tick(&mesh->paths, conn, now));
	if ((conn->overlay_up || conn->by_tcp) && !conn->established)
		neighbour_established(mesh, conn, now);
	/*
	 * TCP fallback has ended, and UDP has never worked. The overlay reports
	 * only paths that once worked as suspect, so do it here.
	 */
	if (conn->established && !conn->overlay_up && !conn->by_tcp)
		conn->suspicion = CAUSE_UDP_SENT;
	if (conn->established &&
	    (conn->suspicion != CAUSE_NONE ||
		conn->announced_suspicion != CAUSE_NONE))
		neighbour_update_suspended(mesh, conn, now);
	/*
	 * Report traffic to the parent, so that after a restart we dial the
	 * active neighbours first.
	 */
	if (conn->added && conn->established &&
	    path_of(conn)->punch.wanted > neighbour_of(conn)->used_due) {
		neighbour_of(conn)->used_due = now + USED_PAUSE;
		MESH_SEND_PARENT(mesh, IMSG_NEIGHBOUR,
		    (struct imsg_neighbour){
			path_dial_address(&mesh->paths, conn), 1});
	}
	return due;
}

/* May free the connection, and may add others to mesh->changed. */
static void
tick_connection(struct mesh *mesh, struct connection *conn, uint64_t now)
{
	uint64_t due = conn->shortcut ? shortcut_tick(&mesh->paths, conn, now)
				      : tick_tcp_connection(mesh, conn, now);

	due = earlier(due, connection_tick(conn, now));
	/* A shortcut has no socket that would have to linger. */
	if (conn->shortcut && !connection_live(conn))
		conn->state = CONNECTION_DEAD;
	if (conn->state == CONNECTION_DEAD) {
		mesh_connection_delete(mesh, conn);
	} else if (due != conn->due) {
		RB_REMOVE(due_tree, &mesh->due, conn);
		conn->due = due;
		RB_INSERT(due_tree, &mesh->due, conn);
	}
}

/* Handles the connections that have changed. Returns when others are due. */
static uint64_t
tick_connections(struct mesh *mesh, uint64_t now)
{
	struct connection_list changed = TAILQ_HEAD_INITIALIZER(changed);
	struct connection *conn;

	TAILQ_CONCAT(&changed, &mesh->changed, change);
	while ((conn = TAILQ_FIRST(&changed)) != NULL) {
		TAILQ_REMOVE(&changed, conn, change);
		conn->changed = false;
		tick_connection(mesh, conn, now);
	}
	conn = RB_MIN(due_tree, &mesh->due);
	return conn == NULL ? UINT64_MAX : conn->due;
}

/* Removes unreachable peers from the topology. */
static uint64_t
tick_collect(struct mesh *mesh, uint64_t now)
{
	char name[PEER_ID_STRLEN];
	uint32_t suppressed;
	uint64_t *removed;
	size_t n;

	if (mesh->gc_due == 0)
		return UINT64_MAX;
	if (now < mesh->gc_due)
		return mesh->gc_due;
	mesh->gc_due = 0;
	if ((n = topology_collect(mesh->topology, &removed)) > 0) {
		mesh_forget_peers(mesh, removed, n);
		if (log_limit_pass(&mesh->log_removed, now, &suppressed))
			log_info("Removed unreachable peer %s (and %zu others)",
			    peer_id_format(removed[0], name), n - 1);
		mesh_routes_changed(mesh, now);
		if (topology_resolve_short_id(mesh->topology))
			mesh_announce(mesh, PEER_ID_UNKNOWN, now);
	}
	free(removed);
	return UINT64_MAX;
}

static uint64_t
tick_routes(struct mesh *mesh, uint64_t now)
{
	struct connection *conn;

	if (mesh->routes_due == 0)
		return UINT64_MAX;
	if (now < mesh->routes_due)
		return mesh->routes_due;
	mesh->routes_due = 0;
	mesh->routes_last = now;
	routes_compute(mesh->routes, mesh->topology);
	routes_prefer_near(mesh->routes, path_distance, &mesh->paths);
	mesh->routes_version++;
	mesh->paths.offer.stale = mesh->urgent = true;
	gossip_flush_deferred(mesh);
	shortcuts_handle_restarts(&mesh->paths);
	RB_FOREACH(conn, neighbour_tree, &mesh->neighbours) {
		neighbour_update_from_peer(mesh, conn, now);
		if (path_needs_fallback(conn))
			mesh_connection_changed(mesh, conn);
	}
	return UINT64_MAX;
}

/* Announces the topology records that mesh_announce() has queued. */
static uint64_t
tick_update(struct mesh *mesh, uint64_t now)
{
	if (mesh->update_due == 0 || mesh->restarts.quiet)
		return UINT64_MAX;
	if (now < mesh->update_due)
		return mesh->update_due;
	mesh->update_due = 0;
	ratelimit_spend(&mesh->update_ratelimit, MESH_UPDATE_PAUSE, now);
	gossip_send_records(mesh, &mesh->update, PEER_ID_UNKNOWN);
	nameset_free(&mesh->update);
	return UINT64_MAX;
}

/* Lists the existing connections for the dialer. The caller frees the list. */
static struct dialer_held *
list_connections(const struct mesh *mesh, size_t *count)
{
	struct connection_tree tree = mesh->connections;
	struct dialer_held *held;
	struct connection *conn;

	held = calloc(mesh->nconnections + 1, sizeof(*held));
	*count = 0;
	if (held == NULL)
		return NULL;
	RB_FOREACH(conn, connection_tree, &tree) {
		/*
		 * Leave out stalled connections, so that the dialer tries the
		 * peer's other addresses.
		 */
		if (!connection_live(conn) || conn->shortcut ||
		    path_of(conn)->stalled != 0)
			continue;
		held[*count].remote = conn->remote;
		held[*count].outbound = conn->outbound;
		if (conn->added)
			held[*count].peer = conn->features.peer_id;
		if (conn->established)
			held[*count].local = conn->local.addr;
		(*count)++;
	}
	return held;
}

/*
 * Runs the dialer with a view of our connections and of the discovered
 * addresses, when a dial is due or something has changed.
 */
static uint64_t
tick_dialer(struct mesh *mesh, uint64_t now)
{
	struct dialer_view view = {.limit = (uint32_t)discovery_limit(mesh)};
	struct dialer_held *held;
	uint64_t discovery_due;

	if (now < mesh->dial_next && !mesh->dialer_dirty)
		return mesh->dial_next;
	if (mesh->dial_last != 0 && now < mesh->dial_last + DIAL_PAUSE &&
	    now < mesh->dial_next)
		return earlier(mesh->dial_next, mesh->dial_last + DIAL_PAUSE);
	mesh->dialer_dirty = false;
	mesh->dial_last = now;
	held = list_connections(mesh, &view.nheld);
	discovery_due = discovery_list(mesh, now);
	view.held = held;
	view.cut_off = mesh_is_cut_off(mesh);
	view.found = mesh->found;
	view.nfound = mesh->nfound;
	view.seek = discovery_conns_wanted(mesh);
	view.full = collision_at_limit(mesh, now);
	view.may_shed = view.full && collision_find_sheddable(mesh, 0) != NULL;
	mesh->dial_next =
	    earlier(dialer_run(mesh->dialer, &view, now), discovery_due);
	free(held);
	return mesh->dial_next;
}
