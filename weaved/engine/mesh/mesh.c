#include <ctype.h>
#include <endian.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <sodium.h>

#include "weaved/engine/mesh/mesh_internal.h"
#include "weaved/shared/kx3.h"

#define ROUTES_IDLE 10 /* ms from a change until routes are computed */
/* minimum pause between two computations of routes, ms */
#define ROUTES_PAUSE 100
/*
 * The pause between two computations of routes is 1 ms for every ROUTES_SIZE
 * peers and edges, but at least ROUTES_PAUSE.
 */
#define ROUTES_SIZE 4000
/* ms from a change of the topology to its announcement */
#define UPDATE_IDLE 20
/*
 * An announcement may come this many ms earlier than the average rate allows.
 * So if a connection is lost and a new one is made soon afterwards, both
 * changes are announced without delay.
 */
#define UPDATE_CREDIT 2000
/*
 * time between a change of the topology and the removal of unreachable peers
 * (garbage collection), ms; news of another path to them may come meanwhile
 */
#define COLLECT_DELAY 1000
/* maximum delay of garbage collection if changes keep coming, ms */
#define COLLECT_LATEST 5000
/*
 * maximum number of connections in any state, including those that are ending
 */
#define CONNECTIONS_MAX 4096

/*
 * After a restart, we dial REDIALS_FREE former neighbours at once. We dial the
 * others one by one, REDIALS_PAUSE ms apart, because the parent process limits
 * the rate of key exchanges.
 */
#define REDIALS_FREE 16
#define REDIALS_PAUSE 10
/*
 * ms without an answer over TCP after which the overlay learns that the peer is
 * silent
 */
#define SILENT 1000

static uint32_t pick(void *, uint32_t);
static uint64_t random_id(void);
static uint64_t routes_pause(const struct mesh *);
static struct connection *connection_new(
    struct mesh *, int, struct endpoint, struct endpoint, bool, uint64_t);
static const char *dial_error(int, char *, size_t);
static bool half_open(const struct connection *);
static size_t half_open_count(const struct mesh *);
static size_t half_open_from(const struct mesh *, uint32_t);
static void half_open_evict(struct mesh *, uint64_t);

static void tell_watch(struct mesh *, struct connection *, bool, bool);
static void on_watch(void *, struct connection *, bool, bool);
static bool on_seen(void *, struct connection *, uint64_t);
static bool on_message(void *, struct connection *, const uint8_t *, size_t,
    struct reason *, uint64_t);
static void on_rekeyed(void *);
static void on_reauthenticated(
    void *, struct connection *, const char *, uint64_t);
static void on_drained(void *, struct connection *);
static void on_dial(void *, uint32_t, struct endpoint, bool);
static void on_resolve(void *, uint32_t, const char *);
static void on_full(void *, uint64_t);

static const struct connection_ops connection_ops = {
    .changed = mesh_connection_changed,
    .watch = on_watch,
    .seen = on_seen,
    .features = neighbour_features,
    .join = neighbour_join,
    .message = on_message,
    .rekeyed = on_rekeyed,
    .reauthenticated = on_reauthenticated,
    .answered = rivals_changed,
    .drained = on_drained,
    .ended = neighbour_leave,
};

static const struct dialer_ops dialer_ops = {
    .dial = on_dial,
    .resolve = on_resolve,
    .full = on_full,
};

RB_GENERATE(connection_tree, connection, entry, connection_compare)
RB_GENERATE(due_tree, connection, by_due, due_compare)
RB_GENERATE(neighbour_tree, connection, by_peer, neighbour_compare)

int
connection_compare(const struct connection *a, const struct connection *b)
{
	return (a->id > b->id) - (a->id < b->id);
}

int
due_compare(const struct connection *a, const struct connection *b)
{
	if (a->due != b->due)
		return a->due < b->due ? -1 : 1;
	return connection_compare(a, b);
}

int
neighbour_compare(const struct connection *a, const struct connection *b)
{
	return (a->features.name > b->features.name) -
	    (a->features.name < b->features.name);
}

static uint32_t
pick(void *arg, uint32_t bound)
{
	return randombytes_uniform(bound);
}

static uint64_t
random_id(void)
{
	uint64_t id;

	randombytes_buf(&id, sizeof(id));
	return id;
}

struct mesh *
mesh_new(const struct mesh_conf *conf, const char *overlays, uint64_t uid,
    const struct mesh_ops *ops, void *arg, uint64_t now)
{
	struct mesh *mesh = calloc(1, sizeof(*mesh));

	if (mesh == NULL)
		return NULL;
	mesh->conf = *conf;
	mesh_offer(mesh, overlays);
	mesh->routes_version = 1;
	mesh->uid = uid;
	mesh->ops = ops;
	mesh->arg = arg;
	mesh->urgent = true;
	mesh->dial_next = UINT64_MAX;
	RB_INIT(&mesh->connections);
	RB_INIT(&mesh->due);
	RB_INIT(&mesh->neighbours);
	TAILQ_INIT(&mesh->changed);
	TAILQ_INIT(&mesh->output);
	TAILQ_INIT(&mesh->ahead);
	admit_init(&mesh->admit, random_id());
	randombytes_buf(mesh->nonce_key, sizeof(mesh->nonce_key));
	mesh->dialer = dialer_new(conf->port, &dialer_ops, mesh);
	mesh->topology =
	    topology_new(conf->name, conf->nickname, uid, pick, NULL);
	mesh->routes = routes_new();
	if (!gossip_init(&mesh->gossip, now) || mesh->dialer == NULL ||
	    mesh->topology == NULL || mesh->routes == NULL ||
	    !routes_compute(mesh->routes, mesh->topology)) {
		mesh_free(mesh);
		return NULL;
	}
	return mesh;
}

void
mesh_offer(struct mesh *mesh, const char *overlays)
{
	strlcpy(mesh->overlays, overlays, sizeof(mesh->overlays));
}

void
mesh_set_overlay(struct mesh *mesh, struct overlay *overlay)
{
	mesh->overlay = overlay;
}

void
mesh_free(struct mesh *mesh)
{
	struct connection *conn;

	if (mesh == NULL)
		return;
	while ((conn = RB_ROOT(&mesh->connections)) != NULL)
		mesh_connection_delete(mesh, conn);
	gossip_free(&mesh->gossip);
	nameset_free(&mesh->update);
	dialer_free(mesh->dialer);
	routes_free(mesh->routes);
	topology_free(mesh->topology);
	free(mesh);
}

void
mesh_reconfigure(struct mesh *mesh, const struct mesh_conf *conf, uint64_t now)
{
	if (strcmp(mesh->conf.nickname, conf->nickname) != 0) {
		topology_set_nickname(mesh->topology, conf->nickname);
		mesh_announce(mesh, PEERNAME_UNKNOWN, now);
	}
	mesh->conf = *conf;
	mesh->found_changes = 0;
	neighbour_withdraw_trust(mesh);
	mesh->dial_news = true;
	mesh->urgent = true;
}

void
mesh_channel_open(
    struct mesh *mesh, const struct mesh_channel *channel, void *arg)
{
	strlcpy(mesh->gossip.local.name, channel->name,
	    sizeof(mesh->gossip.local.name));
	mesh->gossip.local.local = true;
	mesh->gossip.ops = channel;
	mesh->gossip.arg = arg;
}

bool
mesh_unicast(struct mesh *mesh, uint64_t peer, const uint8_t *data, size_t len)
{
	mesh->urgent = true;
	return gossip_unicast(mesh, peer, data, len);
}

void
mesh_broadcast(struct mesh *mesh, uint64_t source)
{
	mesh->urgent = true;
	gossip_broadcast(mesh, source);
}

uint32_t
mesh_targets_tried(const struct mesh *mesh)
{
	return (uint32_t)dialer_target_count(mesh->dialer) -
	    (uint32_t)dialer_targets_self(mesh->dialer);
}

struct connection *
mesh_connection(const struct mesh *mesh, uint32_t id)
{
	struct connection *conn = RB_ROOT(&mesh->connections);

	while (conn != NULL && conn->id != id)
		conn = id < conn->id ? RB_LEFT(conn, entry)
				     : RB_RIGHT(conn, entry);
	return conn;
}

struct connection *
mesh_connection_to(const struct mesh *mesh, uint64_t peer)
{
	struct connection *conn = RB_ROOT(&mesh->neighbours);

	while (conn != NULL && conn->features.name != peer)
		conn = peer < conn->features.name ? RB_LEFT(conn, by_peer)
						  : RB_RIGHT(conn, by_peer);
	return conn;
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
mesh_connection_touch(struct mesh *mesh, uint32_t id)
{
	struct connection *conn = mesh_connection(mesh, id);

	if (conn != NULL)
		mesh_connection_changed(mesh, conn);
	return conn;
}

size_t
mesh_held(const struct mesh *mesh)
{
	return mesh->nneighbours;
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

	return size / ROUTES_SIZE > ROUTES_PAUSE ? size / ROUTES_SIZE
						 : ROUTES_PAUSE;
}

void
mesh_routes_changed(struct mesh *mesh, uint64_t now)
{
	uint64_t rested = mesh->routes_last + routes_pause(mesh);

	mesh->urgent = true;
	if (mesh->routes_due != 0)
		return;
	mesh->routes_due = now + ROUTES_IDLE;
	if (mesh->routes_due < rested)
		mesh->routes_due = rested;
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
	nameset_add(&mesh->update, mesh->conf.name);
	if (peer != PEERNAME_UNKNOWN)
		nameset_add(&mesh->update, peer);
	if (mesh->update_due != 0)
		return;
	mesh->update_due = now + UPDATE_IDLE;
	if (mesh->update_due + UPDATE_CREDIT < mesh->update_paid)
		mesh->update_due = mesh->update_paid - UPDATE_CREDIT;
}

int
mesh_target_add(
    struct mesh *mesh, uint32_t target, const char *text, uint64_t now)
{
	mesh->dial_news = true;
	mesh->urgent = true;
	return dialer_target_add(mesh->dialer, target, text, now);
}

void
mesh_target_remove(struct mesh *mesh, uint32_t target)
{
	mesh->dial_news = true;
	mesh->urgent = true;
	dialer_target_remove(mesh->dialer, target);
}

void
mesh_set_range(struct mesh *mesh, struct subnet range)
{
	mesh->range = range;
}

void
mesh_redial(struct mesh *mesh, struct endpoint at, uint64_t now)
{
	mesh->dial_news = true;
	mesh->urgent = true;
	if (mesh->conf.encrypted)
		admit_befriend(&mesh->admit, at.addr, now);
	dialer_redial(mesh->dialer, at, PEERNAME_UNKNOWN,
	    mesh->redials < REDIALS_FREE
		? 0
		: (mesh->redials - REDIALS_FREE) * REDIALS_PAUSE,
	    now);
	mesh->redials++;
}

bool
mesh_may_log_dial(struct mesh *mesh, struct endpoint at, uint64_t now)
{
	uint32_t suppressed;

	if (dialer_looks(mesh->dialer, at))
		return false;
	return dialer_is_direct(mesh->dialer, at) ||
	    log_limit_pass(&mesh->log_found, now, &suppressed);
}

static const char *
dial_error(int error, char *buf, size_t size)
{
	if (error == ETIMEDOUT)
		return "timeout";
	if (error == EAGAIN) /* the parent process limits the rate of dials */
		return "too many attempts at once";
	strlcpy(buf, strerror(error), size);
	buf[0] = (char)tolower((unsigned char)buf[0]);
	return buf;
}

void
mesh_dialled(struct mesh *mesh, uint32_t dial, int fd, struct endpoint local,
    int error, uint64_t now)
{
	struct connection *conn;
	struct endpoint at;
	char buf[128], text[ENDPOINT_STRLEN];
	struct reason reason;

	mesh->dial_news = true;
	mesh->urgent = true;
	if (!dialer_address(mesh->dialer, dial, &at)) {
		if (fd != -1)
			close(fd);
		return;
	}
	if (error != 0 || fd == -1) {
		if (mesh_may_log_dial(mesh, at, now))
			log_info("->[%s] error during connection attempt: %s",
			    endpoint_format(at, text),
			    dial_error(error, buf, sizeof(buf)));
		reason_set_detail(&reason, CAUSE_DIAL, "%s",
		    dial_error(error, buf, sizeof(buf)));
		dialer_ended(mesh->dialer, dial, &reason, false, now);
		if (fd != -1)
			close(fd);
		return;
	}
	conn = connection_new(mesh, fd, local, at, true, now);
	if (conn == NULL) {
		reason_set(&reason, CAUSE_MEMORY);
		dialer_ended(mesh->dialer, dial, &reason, false, now);
		return;
	}
	conn->dial = dial;
	conn->second = dialer_is_second(mesh->dialer, dial);
	conn->look = dialer_looks(mesh->dialer, at);
	conn->listen_first |= conn->look;
	connection_start(conn, now);
}

void
mesh_resolved(struct mesh *mesh, uint32_t target, const uint32_t *addrs,
    size_t naddrs, const char *error, uint64_t now)
{
	dialer_resolved(mesh->dialer, target, addrs, naddrs, error, now);
	mesh->dial_news = true;
	mesh->urgent = true;
}

/* Takes ownership of fd, even on failure. */
static struct connection *
connection_new(struct mesh *mesh, int fd, struct endpoint local,
    struct endpoint remote, bool outbound, uint64_t now)
{
	struct connection *conn = calloc(1, sizeof(struct neighbour));

	if (conn == NULL) {
		close(fd);
		return NULL;
	}
	do {
		conn->id = ++mesh->last_id;
	} while (conn->id == 0 || mesh_connection(mesh, conn->id) != NULL);
	conn->fd = fd;
	conn->ops = &connection_ops;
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
	conn->name = mesh->conf.name;
	conn->version_min = mesh->conf.version_min;
	conn->version_max = mesh->conf.version_max;
	conn->offers_aegis = mesh->conf.aegis;
	conn->offers_partial = mesh->conf.partial;
	conn->old_gossip = mesh->conf.old_gossip;
	conn->rekey_interval = mesh->conf.rekey_interval;
	conn->reauth_interval = mesh->conf.reauth_interval;
	conn->conn_id = random_id();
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
	mesh->ops->watch(mesh->arg, conn->id, conn->fd, false, false);
	gossip_queue_free(conn);
	connection_close(conn);
	free(conn);
}

/*
 * Returns true if the peer has dialled us and the handshake has not ended yet.
 * Even strangers can open such connections, so we limit how many there are.
 */
static bool
half_open(const struct connection *conn)
{
	return !conn->outbound && conn->state != CONNECTION_UP &&
	    conn->state != CONNECTION_DEAD;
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
half_open_from(const struct mesh *mesh, uint32_t addr)
{
	struct connection_tree tree = mesh->connections;
	struct connection *conn;
	size_t count = 0;

	RB_FOREACH(conn, connection_tree, &tree)
		count += half_open(conn) && conn->remote.addr == addr;
	return count;
}

/*
 * Makes room by closing a connection that is still in the handshake. Chooses
 * the address that has most such connections, or among equals the one that
 * tried to connect most often lately, and closes a random one of its
 * connections. An honest peer has only one connection in the handshake, and
 * only for milliseconds.
 */
static void
half_open_evict(struct mesh *mesh, uint64_t now)
{
	struct connection *conn, *victim = NULL;
	uint64_t count, most = 0;
	uint32_t ties = 0;

	RB_FOREACH(conn, connection_tree, &mesh->connections) {
		if (!half_open(conn))
			continue;
		count = half_open_from(mesh, conn->remote.addr);
		/* Keep connections from addresses that authenticated lately. */
		if (count <= MESH_HALF_OPEN_FRIEND &&
		    admit_is_friend(&mesh->admit, conn->remote.addr, now))
			continue;
		count = count << 32 |
		    (uint32_t)admit_tried(&mesh->admit, conn->remote.addr, now);
		if (count < most)
			continue;
		if (count > most)
			ties = 0;
		most = count;
		if (randombytes_uniform(++ties) == 0)
			victim = conn;
	}
	if (victim == NULL)
		return;
	connection_end(victim, CAUSE_HALF_OPEN, now);
	victim->state = CONNECTION_DEAD;
	mesh_connection_changed(mesh, victim);
	mesh->evicted++;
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
	char at[ENDPOINT_STRLEN];
	uint32_t suppressed;

	if (!admit_allow(&mesh->admit, remote.addr, now)) {
		mesh->refused++;
		if (log_limit_pass(&mesh->log_refused, now, &suppressed))
			log_warn("->[%s] refused: too many connections (%u "
				 "similar lines left out)",
			    endpoint_format(remote, at), suppressed);
		close(fd);
		return;
	}
	if (half_open_count(mesh) >= MESH_HALF_OPEN_MAX)
		half_open_evict(mesh, now);
	conn = connection_new(mesh, fd, local, remote, false, now);
	if (conn == NULL)
		return;
	log_debug("->[%s] connection accepted", endpoint_format(remote, at));
	connection_start(conn, now);
}

void
mesh_readable(struct mesh *mesh, uint32_t conn, uint64_t now)
{
	struct connection *found = mesh_connection_touch(mesh, conn);

	if (found == NULL)
		return;
	connection_readable(found, now);
}

void
mesh_writable(struct mesh *mesh, uint32_t conn, uint64_t now)
{
	struct connection *found = mesh_connection_touch(mesh, conn);

	if (found == NULL)
		return;
	connection_writable(found, now);
}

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

void
mesh_overlay_send(struct mesh *mesh, uint32_t conn, uint8_t tag,
    const uint8_t *body, size_t len, uint64_t now)
{
	struct connection *found = mesh_connection_touch(mesh, conn);

	if (found == NULL)
		return;
	connection_send(found, tag, body, len);
}

void
mesh_overlay_established(struct mesh *mesh, uint32_t conn, uint64_t now)
{
	struct connection *found = mesh_connection_touch(mesh, conn);

	if (found == NULL)
		return;
	found->overlay_up = true;
}

void
mesh_overlay_suspect(
    struct mesh *mesh, uint32_t conn, enum cause cause, uint64_t now)
{
	struct connection *found;

	found = mesh_connection_touch(mesh, conn);
	if (found == NULL)
		return;
	found->suspicion = cause;
}

bool
mesh_overlay_silent(
    struct mesh *mesh, uint32_t conn, uint64_t *reached, uint64_t now)
{
	struct connection *found = mesh_connection_touch(mesh, conn);

	if (found == NULL)
		return false;
	*reached = found->reached;
	connection_probe(found, now);
	return connection_silent(found, now + CONNECTION_PROBE - SILENT);
}

void
mesh_overlay_failed(
    struct mesh *mesh, uint32_t conn, enum cause cause, uint64_t now)
{
	struct connection *found = mesh_connection_touch(mesh, conn);

	if (found == NULL)
		return;
	connection_doom(found, cause);
}

bool
mesh_peer_known(const struct mesh *mesh, uint64_t peer)
{
	return topology_find(mesh->topology, peer) != NULL;
}

uint64_t
mesh_next_hop(const struct mesh *mesh, uint64_t peer)
{
	return routes_unicast(mesh->routes, ROUTES_ESTABLISHED, peer);
}

size_t
mesh_broadcast_hops(
    const struct mesh *mesh, uint64_t source, const uint64_t **hops)
{
	return routes_broadcast(mesh->routes, ROUTES_ESTABLISHED, source, hops);
}

bool
mesh_trusts(const struct mesh *mesh, uint32_t addr)
{
	for (size_t i = 0; i < mesh->conf.ntrusted; i++)
		if (subnet_contains(mesh->conf.trusted[i], addr))
			return true;
	return false;
}

uint32_t
mesh_short_id(const struct mesh *mesh, uint64_t peer)
{
	const struct topology_peer *found = topology_find(mesh->topology, peer);

	if (found == NULL || !found->has_short_id ||
	    topology_short_id_owner(mesh->topology, found->short_id) != peer)
		return SHORT_ID_MAX + 1;
	return found->short_id;
}

uint64_t
mesh_short_id_owner(const struct mesh *mesh, uint16_t short_id)
{
	return topology_short_id_owner(mesh->topology, short_id);
}

uint64_t
mesh_routes_version(const struct mesh *mesh)
{
	return mesh->routes_version;
}

static void
tell_watch(struct mesh *mesh, struct connection *conn, bool read, bool write)
{
	if (read == conn->told_read && write == conn->told_write)
		return;
	conn->told_read = read;
	conn->told_write = write;
	mesh->ops->watch(mesh->arg, conn->id, conn->fd, read, write);
}

static void
on_watch(void *arg, struct connection *conn, bool read, bool write)
{
	struct mesh *mesh = arg;

	if (write && conn->state == CONNECTION_UP && !conn->told_write) {
		write = false;
		if (!conn->has_output)
			TAILQ_INSERT_TAIL(&mesh->output, conn, output);
		conn->has_output = true;
		mesh->urgent |= !mesh->ticking;
	}
	tell_watch(mesh, conn, read, write);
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
			tell_watch(mesh, conn, conn->watch_read, true);
	}
}

static bool
on_seen(void *arg, struct connection *conn, uint64_t peer)
{
	struct mesh *mesh = arg;

	dialer_met(mesh->dialer, conn->dial, peer);
	return mesh_connection_to(mesh, peer) != NULL;
}

static bool
on_message(void *arg, struct connection *conn, const uint8_t *body, size_t len,
    struct reason *reason, uint64_t now)
{
	struct mesh *mesh = arg;
	uint64_t received;

	switch (body[0]) {
	case WIRE_ESTABLISHED:
	case WIRE_FRAGMENTATION:
	case WIRE_PMTU:
	case WIRE_OVERLAY:
		mesh->ops->overlay_control(
		    mesh->overlay, conn->id, body[0], body + 1, len - 1, now);
		return true;
	case WIRE_GOSSIP:
	case WIRE_GOSSIP_UNICAST:
	case WIRE_GOSSIP_BROADCAST:
		return gossip_receive(mesh, conn, body, len, reason, now);
	case WIRE_NEWS:
		return !conn->news ||
		    gossip_news(mesh, conn, body + 1, len - 1, reason, now);
	case WIRE_PROBE:
		received =
		    htobe64(mesh->ops->overlay_heard(mesh->overlay, conn->id));
		connection_send(conn, WIRE_PROBE_ANSWER,
		    (const uint8_t *)&received, sizeof(received));
		return true;
	case WIRE_PROBE_ANSWER:
		if (len - 1 == sizeof(received)) {
			memcpy(&received, body + 1, sizeof(received));
			conn->reached = be64toh(received);
		}
		return true;
	case WIRE_COLLISION:
		return rivals_collided(
		    mesh, conn, body + 1, len - 1, reason, now);
	case WIRE_FULL:
		return rivals_refused(conn, body + 1, len - 1, reason);
	default:
		return true;
	}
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

	if (failure == NULL)
		mesh->reauths++;
	else
		mesh->reauths_failed++;
	if (!conn->outbound &&
	    !log_limit_pass(&mesh->log_inbound, now, &suppressed))
		return;
	connection_format(conn, buf);
	if (failure == NULL)
		log_info("%s: authenticated again", buf);
	else
		log_warn("%s: cannot authenticate again, so the previous keys "
			 "remain in use: %s",
		    buf, failure);
}

static void
on_drained(void *arg, struct connection *conn)
{
	gossip_drain(arg, conn);
}

static void
on_dial(void *arg, uint32_t dial, struct endpoint to, bool direct)
{
	struct mesh *mesh = arg;
	char at[ENDPOINT_STRLEN];

	endpoint_format(to, at);
	if (direct && !dialer_looks(mesh->dialer, to))
		log_info("->[%s] attempting connection", at);
	else
		log_debug("->[%s] attempting connection", at);
	mesh->ops->dial(mesh->arg, dial, to, direct);
}

static void
on_resolve(void *arg, uint32_t target, const char *host)
{
	struct mesh *mesh = arg;

	mesh->ops->resolve(mesh->arg, target, host);
}

void
mesh_probe(struct mesh *mesh, uint64_t now)
{
	rivals_probe(mesh, now);
}

static void
on_full(void *arg, uint64_t now)
{
	rivals_probe(arg, now);
}
