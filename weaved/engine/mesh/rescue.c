/*
 * Replaces connections whose way has died. As soon as the peer's kernel stops
 * acknowledging, dials all its addresses from all of ours, one pair after the
 * other. The old connection stays until a new one replaces it (rivals.c),
 * because the old way may come back.
 */
#include <stdlib.h>
#include <unistd.h>

#include "common/pace.h"
#include "weaved/engine/mesh/mesh_internal.h"

/* All times are in ms. */
#define STALL 600 /* a probe that is older shows a dead way */
#define WATCH_PAUSE 200 /* between two looks at the kernel's state after that */
#define ALARM_PAUSE 5000
/*
 * A connection that has stalled for this long ends if others reach its peer, so
 * that a shortcut can look for a direct path. Old peers would not notice that.
 */
#define STALL_MAX 10000

#define STAGGER 100 /* between two dials of one peer */
/*
 * Pause between two rounds over all pairs: at first, once the rescue is older
 * than HASTE, and while others reach the peer.
 */
#define PAUSE_FIRST 800
#define PAUSE_LATER 2500
#define PAUSE_RELAYED 8000
#define HASTE 60000
#define LIFE 600000 /* then a rescue ends, unless we have no neighbour */
/* These two leave most of the parent's limits (parent/dial.h) to the dialer. */
#define DIALS_MAX 32
#define DIAL_PAUSE 10
/* Handshakes at one address are rare, because it may be another host's. */
#define HANDSHAKE_PAUSE 30000
#define HANDSHAKE_CREDIT 60000

/* The id of a dial is DIALER_IDS + ADDRESSES_MAX * rescue + address. */
#define RESCUE_IDS (DIALER_IDS / ADDRESSES_MAX)

struct rescue {
	TAILQ_ENTRY(rescue) entry;
	uint32_t id;
	uint64_t peer;
	uint64_t began;
	uint64_t due;
	struct addresses to;
	uint64_t paid[ADDRESSES_MAX]; /* rate limits of handshakes */
	size_t next; /* the pair to dial next, see next_pair() */
	uint32_t conn; /* the connection that we made last */
};

static void rescue_free(struct mesh *, struct rescue *);
static bool is_relayed(const struct mesh *, uint64_t);
static bool is_over(const struct mesh *, const struct rescue *, uint64_t);
static bool is_shaking(const struct mesh *, const struct rescue *);
static bool must_end(const struct mesh *, struct connection *, uint64_t);
static bool is_alternative(
    const struct addresses *, struct ipaddr, struct ipaddr);
static bool next_pair(
    const struct mesh *, struct rescue *, struct imsg_dial *, uint64_t);
static void dial_next(struct mesh *, struct rescue *, uint64_t);

static void
rescue_free(struct mesh *mesh, struct rescue *rescue)
{
	TAILQ_REMOVE(&mesh->rescues.list, rescue, entry);
	free(rescue);
}

void
rescue_begin(struct mesh *mesh, struct connection *conn, uint64_t now)
{
	const struct addresses *told = &neighbour_of(conn)->addresses;
	struct rescue *rescue, *oldest = NULL;
	size_t count = 0;

	TAILQ_FOREACH(rescue, &mesh->rescues.list, entry) {
		if (rescue->peer == conn->features.name)
			return;
		if (count++ == 0 || rescue->began < oldest->began)
			oldest = rescue;
	}
	if (count == RESCUES_MAX)
		rescue_free(mesh, oldest);
	if ((rescue = calloc(1, sizeof(*rescue))) == NULL)
		return;
	rescue->id = ++mesh->rescues.last_id % RESCUE_IDS;
	rescue->peer = conn->features.name;
	rescue->began = now;
	offer_add(&rescue->to, 1, neighbour_dial_address(mesh, conn));
	for (size_t i = 0; i < told->count; i++)
		offer_add(&rescue->to, ADDRESSES_MAX, told->at[i]);
	TAILQ_INSERT_HEAD(&mesh->rescues.list, rescue, entry);
	mesh->urgent = true;
}

/* Probes all neighbours, because idle connections would notice a fault late. */
void
rescue_alarm(struct mesh *mesh, uint64_t now)
{
	struct connection *conn;
	struct rescue *rescue;

	if (!pace_take(
		&mesh->rescues.alarm_paid, ALARM_PAUSE, ALARM_PAUSE, now))
		return;
	RB_FOREACH(conn, neighbour_tree, &mesh->neighbours) {
		connection_probe(conn, now);
		mesh_connection_changed(mesh, conn);
	}
	TAILQ_FOREACH(rescue, &mesh->rescues.list, entry)
		rescue->due = now;
	dialer_hurry(mesh->dialer, now);
	mesh->dial_news = mesh->urgent = true;
}

static bool
is_relayed(const struct mesh *mesh, uint64_t peer)
{
	uint64_t hop = mesh_next_hop(mesh, peer);

	return hop != PEERNAME_UNKNOWN && hop != peer;
}

/*
 * Returns true if a stalled connection is in the way. If the peer has ended it,
 * the peer lacks the keys for our sealed frames. If frames go by TCP, no tests
 * of UDP take it out of the routes.
 */
static bool
must_end(const struct mesh *mesh, struct connection *conn, uint64_t now)
{
	const struct neighbour *peer = neighbour_of(conn);

	if (!peer->carries)
		return false;
	return topology_conn_find(conn->record_of, mesh->conf.name) == NULL ||
	    (conn->by_tcp && connection_silent(conn, now)) ||
	    (peer->tells && now >= peer->stalled + STALL_MAX &&
		is_relayed(mesh, conn->features.name));
}

uint64_t
rescue_watch(struct mesh *mesh, struct connection *conn, uint64_t now)
{
	struct neighbour *peer = neighbour_of(conn);
	bool stalled;

	if (conn->probed != 0 && peer->stalled == 0 &&
	    now + CONNECTION_PROBE < conn->probed + STALL)
		return conn->probed + STALL - CONNECTION_PROBE;
	stalled = conn->probed != 0 && connection_repeats(conn);
	mesh->dial_news |= stalled != (peer->stalled != 0);
	if (!stalled) {
		peer->stalled = 0;
	} else if (peer->stalled == 0) {
		peer->stalled = now;
		mesh->ops->overlay_test(mesh->overlay, conn->id, now);
		rescue_begin(mesh, conn, now);
		rescue_alarm(mesh, now);
		rivals_changed(mesh);
	} else if (must_end(mesh, conn, now))
		connection_doom(conn, CAUSE_SILENT);
	if (conn->probed == 0)
		return UINT64_MAX;
	return now + (now < conn->probed ? 1 : 5) * WATCH_PAUSE;
}

static bool
is_over(const struct mesh *mesh, const struct rescue *rescue, uint64_t now)
{
	struct connection *conn = mesh_connection_to(mesh, rescue->peer);

	if (conn != NULL)
		return neighbour_of(conn)->stalled == 0;
	return now >= rescue->began + LIFE && mesh->nneighbours > 0;
}

static bool
is_shaking(const struct mesh *mesh, const struct rescue *rescue)
{
	const struct connection *conn = mesh_connection(mesh, rescue->conn);

	return conn != NULL && connection_shaking(conn);
}

/* Returns true if the kernel might not choose "from" to reach "to". */
static bool
is_alternative(
    const struct addresses *own, struct ipaddr from, struct ipaddr to)
{
	size_t count = 0;

	for (size_t i = 0; i < own->count; i++)
		count += ipaddr_is_ipv4(own->at[i].addr) == ipaddr_is_ipv4(to);
	return count > 1 && ipaddr_is_ipv4(from) == ipaddr_is_ipv4(to);
}

/*
 * A round dials the peer's addresses first from the source that the kernel
 * chooses, then from each of ours. Returns false at the end of a round. All but
 * the first address come from the peer, and a reload may have forbidden them.
 */
static bool
next_pair(const struct mesh *mesh, struct rescue *rescue,
    struct imsg_dial *dial, uint64_t now)
{
	const struct addresses *own = &mesh->offer.own;
	size_t from, to;

	while ((from = rescue->next / rescue->to.count) <= own->count) {
		to = rescue->next++ % rescue->to.count;
		*dial = (struct imsg_dial){
		    DIALER_IDS + ADDRESSES_MAX * rescue->id + (uint32_t)to,
		    rescue->to.at[to], .brief = 1};
		if (from > 0)
			dial->from = own->at[from - 1].addr;
		if ((to == 0 || offer_allows(mesh, dial->to)) &&
		    pace_wait(rescue->paid[to], HANDSHAKE_CREDIT, now) == 0 &&
		    (from == 0 ||
			is_alternative(own, dial->from, dial->to.addr)))
			return true;
	}
	rescue->next = 0;
	return false;
}

static void
dial_next(struct mesh *mesh, struct rescue *rescue, uint64_t now)
{
	struct imsg_dial dial;

	rescue->due = now + STAGGER;
	if (is_shaking(mesh, rescue))
		return;
	if (next_pair(mesh, rescue, &dial, now)) {
		mesh->rescues.dialling++;
		pace_spend(&mesh->rescues.paid, DIAL_PAUSE, now);
		MESH_TELL(mesh, IMSG_DIAL, dial);
	} else if (is_relayed(mesh, rescue->peer) &&
	    now >= rescue->began + STALL_MAX)
		rescue->due = now + PAUSE_RELAYED;
	else
		rescue->due = now +
		    (now < rescue->began + HASTE ? PAUSE_FIRST : PAUSE_LATER);
}

uint64_t
rescues_tick(struct mesh *mesh, uint64_t now)
{
	struct rescues *all = &mesh->rescues;
	struct rescue *rescue, *next;
	uint64_t due = UINT64_MAX;

	for (rescue = TAILQ_FIRST(&all->list); rescue != NULL; rescue = next) {
		next = TAILQ_NEXT(rescue, entry);
		if (is_over(mesh, rescue, now)) {
			rescue_free(mesh, rescue);
			continue;
		}
		if (rescue->due <= now && all->dialling < DIALS_MAX &&
		    pace_wait(all->paid, DIALS_MAX * DIAL_PAUSE, now) == 0) {
			dial_next(mesh, rescue, now);
			TAILQ_REMOVE(&all->list, rescue, entry);
			TAILQ_INSERT_TAIL(&all->list, rescue, entry);
		}
		if (rescue->due < due)
			due = rescue->due;
	}
	return due > now ? due : now + STAGGER;
}

bool
rescue_dialled(struct mesh *mesh, uint32_t dial, int fd, struct endpoint local,
    uint64_t now)
{
	size_t to = dial % ADDRESSES_MAX;
	struct connection *conn;
	struct rescue *rescue;

	if (dial < DIALER_IDS)
		return false;
	mesh->rescues.dialling--;
	if (fd == -1)
		return true;
	TAILQ_FOREACH(rescue, &mesh->rescues.list, entry)
		if (rescue->id == (dial - DIALER_IDS) / ADDRESSES_MAX)
			break;
	/* While a new address is tentative, the source is link-local. */
	if (rescue == NULL || is_shaking(mesh, rescue) ||
	    (!ipaddr_is_dialable(local.addr) &&
		ipaddr_is_dialable(rescue->to.at[to].addr)) ||
	    is_over(mesh, rescue, now)) {
		close(fd);
		return true;
	}
	conn =
	    mesh_connection_new(mesh, fd, local, rescue->to.at[to], true, now);
	if (conn == NULL)
		return true;
	rescue->conn = conn->id;
	pace_spend(&rescue->paid[to], HANDSHAKE_PAUSE, now);
	neighbour_of(conn)->successor = rescue->peer;
	connection_start(conn, now);
	return true;
}

/*
 * Of two connections, a peer without probes keeps the one with the lower random
 * UID, even if that is dead. So it may take many handshakes to replace one.
 */
void
rescue_met(struct mesh *mesh, const struct connection *conn)
{
	struct rescue *rescue;

	TAILQ_FOREACH(rescue, &mesh->rescues.list, entry) {
		if (rescue->conn != conn->id ||
		    rescue->peer != conn->features.name)
			continue;
		for (size_t i = 0; i < rescue->to.count; i++)
			if (endpoint_equal(rescue->to.at[i], conn->remote))
				rescue->paid[i] = 0;
	}
}

/* mesh_free() calls this after it has deleted all connections. */
void
rescues_cancel(struct mesh *mesh)
{
	struct rescue *rescue, *next;

	for (rescue = TAILQ_FIRST(&mesh->rescues.list); rescue != NULL;
	     rescue = next) {
		next = TAILQ_NEXT(rescue, entry);
		if (RB_EMPTY(&mesh->connections) ||
		    mesh_connection_to(mesh, rescue->peer) == NULL)
			rescue_free(mesh, rescue);
	}
}
