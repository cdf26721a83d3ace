/*
 * Schedules the work that a change of the topology or of a connection causes.
 * mesh_tick.c runs that work.
 */
#include "common/ratelimit.h"
#include "weaved/engine/mesh/mesh_internal.h"

#define ROUTES_DELAY 10 /* ms from a change until routes are computed */
/* minimum pause between two computations of routes, ms */
#define ROUTES_PAUSE 100
/*
 * The pause between two computations of routes is 1 ms for every
 * GRAPH_SIZE_PER_MS peers and edges, but at least ROUTES_PAUSE.
 */
#define GRAPH_SIZE_PER_MS 4000
/* ms from a change of the topology to its announcement */
#define UPDATE_DELAY 20
/*
 * An announcement may come this many ms earlier than the average rate allows.
 * So if a connection is lost and a new one is made soon afterwards, both
 * changes are announced without delay.
 */
#define UPDATE_CREDIT 2000
/*
 * time between a change of the topology and the removal of unreachable peers
 * (garbage collection), ms; an update with another path to them may arrive
 * meanwhile
 */
#define COLLECT_DELAY 1000
/* maximum delay of garbage collection if changes keep coming, ms */
#define COLLECT_LATEST 5000

void
mesh_wake(struct mesh *mesh)
{
	mesh->dialer_dirty = mesh->urgent = true;
}

/*
 * Returns the pause between two computations of routes, ms. ROUTES_PAUSE is
 * enough for up to 600 peers that are all connected to each other. In a larger
 * mesh the pause is longer, so that computing takes a tenth of our time at
 * most, even if there are many false peers in gossip.
 */
static uint64_t
routes_pause(const struct mesh *mesh)
{
	size_t size = topology_count(mesh->topology) +
	    topology_count_edges(mesh->topology);

	return size / GRAPH_SIZE_PER_MS > ROUTES_PAUSE
	    ? size / GRAPH_SIZE_PER_MS
	    : ROUTES_PAUSE;
}

void
mesh_routes_changed(struct mesh *mesh, uint64_t now)
{
	uint64_t earliest = mesh->routes_last + routes_pause(mesh);

	mesh->urgent = true;
	if (mesh->routes_due != 0)
		return;
	mesh->routes_due = now + ROUTES_DELAY;
	if (mesh->routes_due < earliest)
		mesh->routes_due = earliest;
}

void
mesh_collect_later(struct mesh *mesh, uint64_t now)
{
	mesh->urgent = true;
	if (mesh->gc_due == 0)
		mesh->gc_latest = now + COLLECT_LATEST;
	else if (mesh->gc_due <= now)
		return;
	mesh->gc_due = now + COLLECT_DELAY;
	if (mesh->gc_due > mesh->gc_latest)
		mesh->gc_due = mesh->gc_latest;
}

void
mesh_announce(struct mesh *mesh, uint64_t peer, uint64_t now)
{
	mesh->urgent = true;
	nameset_add(&mesh->update, mesh->conf.peer_id);
	if (peer != PEER_ID_UNKNOWN)
		nameset_add(&mesh->update, peer);
	if (mesh->update_due != 0)
		return;
	mesh->update_due = now + UPDATE_DELAY;
	mesh->update_due += ratelimit_wait(
	    mesh->update_ratelimit, UPDATE_CREDIT, mesh->update_due);
}

void
mesh_connection_changed(void *arg, struct connection *conn)
{
	struct mesh *mesh = arg;

	mesh->urgent = true;
	if (conn->changed)
		return;
	conn->changed = true;
	TAILQ_INSERT_TAIL(&mesh->changed, conn, change);
}

struct connection *
mesh_connection_mark_dirty(struct mesh *mesh, uint32_t id)
{
	struct connection *conn = connection_find(&mesh->connections, id);

	if (conn != NULL)
		mesh_connection_changed(mesh, conn);
	return conn;
}
