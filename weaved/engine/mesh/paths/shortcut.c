/* Opens and ends shortcuts. */
#include <stdlib.h>

#include <sodium.h>

#include "common/pace.h"
#include "weaved/engine/mesh/mesh_internal.h"

/*
 * After a failed handshake we wait RETRY_FIRST ms, and four times as long after
 * each further one. Old peers never answer.
 */
#define RETRY_FIRST 1000
#define RETRY_MOST 600000
/*
 * We begin a handshake every OPEN_PAUSE ms, and OPEN_BURST at once, because the
 * parent refuses more than ten unfinished ones with strangers.
 */
#define OPEN_PAUSE UINT64_C(20)
#define OPEN_BURST 4
#define OPEN_WAIT 2000 /* ms for which mesh_reach_all() waits for a peer */
#define BUSY_TRIES 2 /* how often it waits again because a parent was busy */
#define MEET_LOOK 10000 /* ms between two searches for peers to meet */
#define MEET_IDLE 20000 /* idle time of a shortcut that only meets a peer, ms */
#define MEET_AGAIN 21600000 /* ms; the parent remembers a peer for a day */

static struct shortcut *shortcut_get(struct mesh *, uint64_t);
static struct shortcut *shortcut_need(struct mesh *, uint64_t, uint64_t);
static bool is_coming(const struct shortcut *, uint64_t);
static void shortcut_open(
    struct mesh *, struct shortcut *, bool, uint64_t, uint64_t);
static void meet_distant(struct mesh *, uint64_t);
static void shortcut_failed(struct shortcut *, uint64_t);

RB_GENERATE(shortcut_tree, shortcut, entry, shortcut_compare)

int
shortcut_compare(const struct shortcut *a, const struct shortcut *b)
{
	return (a->peer > b->peer) - (a->peer < b->peer);
}

struct shortcut *
shortcut_find(const struct mesh *mesh, uint64_t peer)
{
	struct shortcut *at = RB_ROOT(&mesh->shortcuts.tree);

	while (at != NULL && at->peer != peer)
		at = peer < at->peer ? RB_LEFT(at, entry) : RB_RIGHT(at, entry);
	return at;
}

bool
shortcuts_possible(const struct mesh *mesh)
{
	return mesh->conf.encrypted &&
	    mesh->conf.version_max == WIRE_VERSION_NEW;
}

/* Returns NULL if we can have no shortcut to this peer. */
static struct shortcut *
shortcut_get(struct mesh *mesh, uint64_t peer)
{
	const struct topology_peer *known;
	struct shortcut *shortcut;

	if (!shortcuts_possible(mesh) || peer == mesh->conf.name ||
	    mesh_connection_to(mesh, peer) != NULL)
		return NULL;
	if ((shortcut = shortcut_find(mesh, peer)) != NULL)
		return shortcut;
	if ((known = topology_find(mesh->topology, peer)) == NULL ||
	    (shortcut = calloc(1, sizeof(*shortcut))) == NULL)
		return NULL;
	shortcut->peer = peer;
	shortcut->uid = known->uid;
	RB_INSERT(shortcut_tree, &mesh->shortcuts.tree, shortcut);
	return shortcut;
}

/* Keeps the shortcut to this peer open, or has shortcuts_tick() open it. */
static struct shortcut *
shortcut_need(struct mesh *mesh, uint64_t peer, uint64_t now)
{
	struct shortcut *shortcut = shortcut_get(mesh, peer);

	if (shortcut == NULL)
		return NULL;
	shortcut->wanted = now;
	shortcut->brief = false;
	if (shortcut->conn != NULL || shortcut->waits || now < shortcut->retry)
		return shortcut;
	if (mesh->shortcuts.open + mesh->shortcuts.waiting >= SHORTCUTS_MAX) {
		shortcut->ended = CAUSE_PATH_LIMIT;
		return shortcut;
	}
	shortcut->waits = true;
	mesh->shortcuts.waiting++;
	mesh->urgent = true;
	return shortcut;
}

void
mesh_overlay_want(struct mesh *mesh, uint64_t peer, uint64_t now)
{
	struct shortcut *shortcut = shortcut_need(mesh, peer, now);
	struct connection *conn = mesh_connection_to(mesh, peer);

	if (shortcut != NULL) {
		shortcut->frames = true;
		conn = shortcut->conn;
	}
	if (conn != NULL)
		path_used(mesh, conn, now);
}

/* Returns true if the shortcut is not up, but is likely to be in a moment. */
static bool
is_coming(const struct shortcut *shortcut, uint64_t now)
{
	if (shortcut->failures > 0)
		return shortcut->failures <= BUSY_TRIES &&
		    (shortcut->ended == CAUSE_BUSY ||
			shortcut->ended == CAUSE_BUSY_PEER);
	return shortcut->waits ||
	    (shortcut->conn != NULL && connection_shaking(shortcut->conn) &&
		now < shortcut->opened + OPEN_WAIT);
}

bool
mesh_reach_all(struct mesh *mesh, uint64_t now)
{
	const struct topology_peer *peer;
	const struct shortcut *shortcut;
	bool done = true;

	if (topology_count(mesh->topology) - 1 - mesh_held(mesh) >
	    SHORTCUTS_MAX)
		return true;
	for (peer = topology_first(mesh->topology); peer != NULL;
	     peer = topology_next(peer)) {
		shortcut = shortcut_need(mesh, peer->name, now);
		done &= shortcut == NULL || !is_coming(shortcut, now);
	}
	return done;
}

static void
shortcut_open(struct mesh *mesh, struct shortcut *shortcut, bool outbound,
    uint64_t stream, uint64_t now)
{
	/*
	 * The parent limits guesses at the password by address. With the
	 * relay's address, one bad member could lock out the relay. So each
	 * peer gets an address in 100::/16, which no host has.
	 */
	struct endpoint remote = {.addr.bytes = {0x01, 0x00}};
	struct connection *conn;

	peername_put(shortcut->peer, remote.addr.bytes + 2);
	conn = mesh_connection_new(
	    mesh, -1, (struct endpoint){0}, remote, outbound, now);
	if (conn == NULL)
		return;
	neighbour_of(conn)->shortcut = shortcut;
	neighbour_of(conn)->punch.paid = shortcut->punch_paid;
	neighbour_of(conn)->punch.wanted = shortcut->frames ? now : 0;
	conn->version_min = WIRE_VERSION_NEW;
	conn->second = shortcut->second && mesh->passwords.version3[1] != 0;
	shortcut->conn = conn;
	shortcut->stream = stream;
	shortcut->sent = shortcut->received = 0;
	shortcut->nudge = 0;
	shortcut->opened = shortcut->wanted = now;
	mesh->shortcuts.open++;
	connection_start(conn, now);
}

/*
 * Opens a shortcut to each peer that was distant in two searches in a row, even
 * without frames. The parent then knows the peer's key, and a rotation of the
 * password waits for the peer while it reboots.
 */
static void
meet_distant(struct mesh *mesh, uint64_t now)
{
	const struct topology_peer *peer;
	struct shortcut *shortcut;

	mesh->shortcuts.look = now + MEET_LOOK;
	if (topology_count(mesh->topology) - 1 - mesh_held(mesh) >
	    SHORTCUTS_MAX)
		return;
	for (peer = topology_first(mesh->topology); peer != NULL;
	     peer = topology_next(peer))
		if ((shortcut = shortcut_find(mesh, peer->name)) == NULL)
			shortcut_get(mesh, peer->name);
		else if (shortcut->conn == NULL && !shortcut->waits &&
		    now >= shortcut->meet &&
		    shortcut_need(mesh, peer->name, now) != NULL)
			shortcut->brief = true;
}

uint64_t
shortcuts_tick(struct mesh *mesh, uint64_t now)
{
	struct shortcuts *all = &mesh->shortcuts;
	struct shortcut *shortcut;
	uint64_t stream;

	if (!shortcuts_possible(mesh))
		return UINT64_MAX;
	if (now >= all->look)
		meet_distant(mesh, now);
	if (all->waiting == 0)
		return all->look;
	RB_FOREACH(shortcut, shortcut_tree, &all->tree) {
		if (pace_wait(all->paid, OPEN_BURST * OPEN_PAUSE - 1, now) > 0)
			return now + OPEN_PAUSE;
		if (!shortcut->waits)
			continue;
		shortcut->waits = false;
		all->waiting--;
		if (shortcut->conn != NULL || all->open == SHORTCUTS_MAX ||
		    shortcut_get(mesh, shortcut->peer) == NULL)
			continue;
		pace_spend(&all->paid, OPEN_PAUSE, now);
		randombytes_buf(&stream, sizeof(stream));
		shortcut_open(mesh, shortcut, true, stream, now);
	}
	return all->look;
}

struct shortcut *
shortcut_accept(struct mesh *mesh, uint64_t peer, uint64_t stream, uint64_t now)
{
	struct shortcut *shortcut = shortcut_get(mesh, peer);
	struct connection *old = shortcut == NULL ? NULL : shortcut->conn;

	if (old != NULL && old->outbound && connection_shaking(old) &&
	    mesh->conf.name < peer)
		return NULL;
	if (old != NULL)
		connection_end(old, CAUSE_PATH_REPLACED, now);
	if (shortcut != NULL && mesh->shortcuts.open < SHORTCUTS_MAX)
		shortcut_open(mesh, shortcut, false, stream, now);
	if (shortcut != NULL && shortcut->conn != NULL)
		return shortcut;
	shortcut_send_close(mesh, peer, stream);
	return NULL;
}

bool
shortcut_join(
    void *arg, struct connection *conn, struct reason *reason, uint64_t now)
{
	struct shortcut *shortcut = neighbour_of(conn)->shortcut;
	char buf[CONNECTION_STRLEN];
	struct mesh *mesh = arg;
	uint32_t suppressed;

	reason_set(reason, CAUSE_NAME_CHANGED);
	if (shortcut == NULL || conn->features.name != shortcut->peer ||
	    !conn->features.answers ||
	    !neighbour_prepare_overlay(mesh, conn, reason))
		return false;
	shortcut->failures = 0;
	shortcut->meet = now + MEET_AGAIN;
	shortcut->ended = CAUSE_NONE;
	if (log_limit_pass(&mesh->log_shortcuts, now, &suppressed))
		log_info("%s: relays can no longer read our unicast frames",
		    connection_format(conn, buf));
	offer_tell(mesh, conn);
	mesh->ops->overlay_confirm(mesh->overlay, conn->id, now);
	return true;
}

/* Counts a failed handshake, and delays the next one. */
static void
shortcut_failed(struct shortcut *shortcut, uint64_t now)
{
	const struct connection *conn = shortcut->conn;
	uint64_t pause = RETRY_FIRST;

	for (unsigned i = 0; i < shortcut->failures && pause < RETRY_MOST; i++)
		pause *= 4;
	shortcut->failures++;
	shortcut->retry = now + (pause < RETRY_MOST ? pause : RETRY_MOST);
	shortcut->ended = (enum cause)conn->reason.cause;
	if (shortcut->received == 0 &&
	    shortcut->ended == CAUSE_HANDSHAKE_TIMEOUT)
		shortcut->ended = CAUSE_PATH_OLD;
	if (conn->outbound && cause_kind(conn->reason.cause) == CAUSE_PASSWORD)
		shortcut->second = !conn->second;
}

void
shortcut_ended(void *arg, struct connection *conn, uint64_t now)
{
	struct shortcut *shortcut = neighbour_of(conn)->shortcut;
	char buf[CONNECTION_STRLEN], why[CAUSE_TEXT_MAX];
	struct mesh *mesh = arg;

	log_debug("%s: ended: %s", connection_format(conn, buf),
	    reason_text(&conn->reason, why));
	if (conn->prepared)
		mesh->ops->overlay_stop(mesh->overlay, conn->id);
	conn->prepared = false;
	home_save(mesh, conn);
	mesh->shortcuts.open--;
	if (shortcut == NULL)
		return;
	/* A refusal in the handshake tells the peer why it failed. */
	if (connection_pending(conn) > 0)
		buffer_consume(&conn->out, shortcut_write(mesh, conn));
	if (conn->reason.cause != CAUSE_PATH_CLOSED)
		shortcut_send_close(mesh, shortcut->peer, shortcut->stream);
	if (!connection_shaking(conn))
		shortcut->frames = false;
	else if (conn->reason.cause != CAUSE_PATH_REPLACED)
		shortcut_failed(shortcut, now);
	shortcut->punch_paid = neighbour_of(conn)->punch.paid;
	buffer_free(&shortcut->kept);
	shortcut->conn = NULL;
	neighbour_of(conn)->shortcut = NULL;
}

uint64_t
shortcut_tick(struct mesh *mesh, struct connection *conn, uint64_t now)
{
	struct shortcut *shortcut = neighbour_of(conn)->shortcut;
	uint64_t idle, due, again;

	if (shortcut == NULL)
		return UINT64_MAX;
	idle = shortcut->wanted +
	    (shortcut->brief && conn->outbound ? MEET_IDLE : SHORTCUT_IDLE);
	if (now >= idle) {
		connection_end(conn, CAUSE_PATH_UNUSED, now);
		return UINT64_MAX;
	}
	due = conn->state == CONNECTION_UP ? punch_tick(mesh, conn, now) : idle;
	again = shortcut_nudge(mesh, shortcut, now);
	if (again < due)
		due = again;
	return due < idle ? due : idle;
}

void
shortcut_replace(struct mesh *mesh, uint64_t peer, uint64_t now)
{
	const struct shortcut *shortcut = shortcut_find(mesh, peer);

	if (shortcut != NULL && shortcut->conn != NULL)
		connection_end(shortcut->conn, CAUSE_PATH_REPLACED, now);
}

void
shortcut_forget(struct mesh *mesh, uint64_t peer)
{
	struct shortcut *shortcut = shortcut_find(mesh, peer);

	if (shortcut == NULL)
		return;
	if (shortcut->conn != NULL) {
		neighbour_of(shortcut->conn)->shortcut = NULL;
		connection_doom(shortcut->conn, CAUSE_PATH_STREAM);
	}
	mesh->shortcuts.waiting -= shortcut->waits;
	RB_REMOVE(shortcut_tree, &mesh->shortcuts.tree, shortcut);
	buffer_free(&shortcut->kept);
	free(shortcut);
}

void
shortcuts_routed(struct mesh *mesh)
{
	const struct topology_peer *known;
	struct shortcut *shortcut;

	RB_FOREACH(shortcut, shortcut_tree, &mesh->shortcuts.tree) {
		known = topology_find(mesh->topology, shortcut->peer);
		if (known == NULL || known->uid == shortcut->uid)
			continue;
		shortcut->uid = known->uid;
		shortcut->meet = shortcut->retry = shortcut->failures = 0;
		if (shortcut->conn != NULL && shortcut->conn->prepared &&
		    shortcut->conn->features.uid != known->uid)
			connection_doom(shortcut->conn, CAUSE_PATH_REPLACED);
	}
}

void
shortcuts_free(struct mesh *mesh)
{
	struct shortcut *shortcut;

	while ((shortcut = RB_ROOT(&mesh->shortcuts.tree)) != NULL) {
		RB_REMOVE(shortcut_tree, &mesh->shortcuts.tree, shortcut);
		buffer_free(&shortcut->kept);
		free(shortcut);
	}
}
