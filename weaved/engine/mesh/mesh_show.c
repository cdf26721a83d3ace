/* Shows the mesh as rows of the control protocol. */
#include <stdio.h>
#include <string.h>

#include "weaved/engine/mesh/mesh_internal.h"

#define WARNINGS_MAX 5 /* maximum number of warnings of one kind */
/* a path counts as in use for this long after its last frame, ms */
#define IN_USE 30000
/* time after which a peer's redial counts as overdue, ms */
#define REDIAL_SLACK 15000

struct show {
	const struct mesh *mesh;
	mesh_emit emit;
	void *arg;
	uint64_t now;
	finding_take *found;
};

struct counting {
	const struct mesh *mesh;
	struct ctl_status *status;
};

static bool failure_is_listed(
    const struct mesh *, const struct conn_failure *, uint64_t);

static void emit_connection(
    const struct show *, struct ctl_connection *, const struct reason *);

static enum ctl_connection_state
state_of(const struct connection *conn, uint64_t now)
{
	return conn->established && neighbour_suspicion(conn, now) == CAUSE_NONE
	    ? CTL_ESTABLISHED
	    : CTL_PENDING;
}

/*
 * Returns true if a failed dial is not worth showing, because the peer is
 * restarting or frames reach it directly through a shortcut.
 */
static bool
failure_is_harmless(const struct mesh *mesh, const struct dialer_row *row)
{
	const struct shortcut *shortcut =
	    shortcut_find(&mesh->paths, row->expected);

	if (restart_keeps(mesh, row->peer) ||
	    restart_keeps(mesh, row->expected))
		return true;
	return !row->targeted && shortcut != NULL && shortcut->conn != NULL &&
	    path_of(shortcut->conn)->punch.state == PUNCH_DIRECT;
}

static void
count_row(void *arg, const struct dialer_row *row)
{
	const struct counting *counting = arg;

	if (!failure_is_harmless(counting->mesh, row))
		counting->status->connections[row->state]++;
}

/* Returns the value of the setting "protocol". */
static const char *
protocol_name(const struct mesh_conf *conf)
{
	if (conf->version_max == WIRE_VERSION_OLD)
		return "weave";
	return conf->version_min == WIRE_VERSION_OLD ? "mixed" : "hardened";
}

void
mesh_show_status(
    const struct mesh *mesh, struct ctl_status *status, uint64_t now)
{
	struct connection_tree tree = mesh->connections;
	const struct topology_peer *peer;
	struct connection *conn;

	strlcpy(status->protocol, protocol_name(&mesh->conf),
	    sizeof(status->protocol));
	status->protocol_min = mesh->conf.version_min;
	status->protocol_max = mesh->conf.version_max;
	status->peer_id = mesh->conf.peer_id;
	connection_escape(
	    status->nickname, sizeof(status->nickname), mesh->conf.nickname);
	status->port = mesh->conf.port;
	status->encryption = mesh->conf.encrypted;
	status->discovery = mesh->conf.discovery;
	status->connection_limit = mesh->conf.limit;
	status->targets = (uint32_t)dialer_target_count(mesh->dialer);
	status->terminations += mesh->terminations;
	RB_FOREACH(conn, connection_tree, &tree)
		if (conn->added)
			status->connections[state_of(conn, now)]++;
	dialer_show(
	    mesh->dialer, count_row, &(struct counting){mesh, status}, now);
	for (size_t i = 0; i < MESH_FAILURES_MAX; i++)
		if (failure_is_listed(mesh, &mesh->failures[i], now))
			status->connections[CTL_FAILED]++;
	status->peers = (uint32_t)topology_count(mesh->topology);
	for (peer = topology_first(mesh->topology); peer != NULL;
	    peer = topology_next(peer)) {
		for (size_t i = 0; i < peer->nconns; i++) {
			if (peer->conns[i].established)
				status->peer_established++;
			else
				status->peer_pending++;
		}
	}
}

/* Returns the seconds since "then", including the time spent in suspend. */
static uint32_t
age_of(const struct connection *conn, uint64_t then, uint64_t now)
{
	return (uint32_t)((connection_key_time(conn, now) - then) / 1000);
}

/*
 * Returns whether the password that authenticated the connection is now the
 * primary one, the secondary one, or no longer accepted.
 */
static enum ctl_slot
slot_of(const struct mesh *mesh, const struct connection *conn)
{
	const uint32_t *serials = conn->version == WIRE_VERSION_NEW
	    ? mesh->passwords.version3
	    : mesh->passwords.version2;

	if (conn->serial == 0)
		return CTL_SLOT_UNKNOWN;
	if (conn->serial == serials[0])
		return CTL_SLOT_PRIMARY;
	return conn->serial == serials[1] ? CTL_SLOT_SECONDARY
					  : CTL_SLOT_PREVIOUS;
}

/*
 * Fills in the row's fields about keys. With protocol version 2, keys are as
 * old as the connection and never change.
 */
static void
describe_keys(const struct show *show, const struct connection *conn,
    struct ctl_connection *row)
{
	const struct rekey *rekey = &conn->rekey;
	uint64_t now = show->now;
	uint64_t at = connection_key_time(conn, now);
	bool rekeys = conn->version == WIRE_VERSION_NEW;

	row->has_key = conn->encrypted;
	if (!conn->encrypted)
		return;
	row->slot = slot_of(show->mesh, conn);
	row->auth_age = age_of(conn, conn->authenticated_at, now);
	row->key_age = row->auth_age;
	row->rekey_in = CTL_NEVER;
	strlcpy(
	    row->exchange, rekeys ? "cpace" : "x25519", sizeof(row->exchange));
	if (!rekeys)
		return;
	row->epoch = rekey->epoch;
	row->key_age = age_of(conn, rekey->since, now);
	row->rekey_in =
	    rekey->due > at ? (uint32_t)((rekey->due - at) / 1000) : 0;
}

static void
show_connection(const struct show *show, const struct connection *conn)
{
	struct ctl_software software = {conn->features.peer_id};
	struct ctl_connection row;
	struct reason reason;

	memset(&row, 0, sizeof(row));
	row.state = state_of(conn, show->now);
	row.outbound = conn->outbound;
	row.encrypted = conn->encrypted && !conn->trusted;
	row.targeted = conn->outbound &&
	    dialer_is_target(show->mesh->dialer, conn->remote);
	row.has_peer = 1;
	endpoint_format(conn->remote, row.address);
	row.peer = conn->features.peer_id;
	connection_escape(
	    row.nickname, sizeof(row.nickname), conn->features.nickname);
	row.version = conn->version;
	row.age = (uint32_t)((show->now - conn->since) / 1000);
	row.trusted = conn->trusted;
	row.weaved = features_weaved(&conn->features);
	describe_keys(show, conn, &row);
	show->mesh->ops->overlay_describe(show->mesh->overlay, conn->id, &row);
	reason_set_cause(&reason, neighbour_suspicion(conn, show->now));
	emit_connection(show, &row, &reason);
	connection_escape(software.version, sizeof(software.version),
	    conn->features.software);
	show->emit(show->arg, CTL_SOFTWARE, &software, sizeof(software));
}

/* Shows a connection and, if it is not established, the reason. */
static void
emit_connection(const struct show *show, struct ctl_connection *row,
    const struct reason *reason)
{
	struct ctl_cause cause = {.cause = reason->cause, .of = CTL_CONNECTION};
	char text[CAUSE_TEXT_MAX];

	connection_escape(
	    row->cause, sizeof(row->cause), reason_text(reason, text));
	show->emit(show->arg, CTL_CONNECTION, row, sizeof(*row));
	if (reason->cause == CAUSE_NONE)
		return;
	connection_escape(
	    cause.text, sizeof(cause.text), reason_text(reason, text));
	show->emit(show->arg, CTL_CAUSE, &cause, sizeof(cause));
}

static void
show_dialer_row(void *arg, const struct dialer_row *from)
{
	const struct show *show = arg;
	struct ctl_connection row;

	if (failure_is_harmless(show->mesh, from))
		return;
	memset(&row, 0, sizeof(row));
	row.state = from->state;
	row.outbound = 1;
	row.targeted = from->added ? CTL_TARGETED_ADDED : from->targeted;
	strlcpy(row.address, from->address, sizeof(row.address));
	strlcpy(row.overlay, "none", sizeof(row.overlay));
	row.age = from->age;
	row.peer = from->peer != PEER_ID_UNKNOWN ? from->peer : from->expected;
	row.retry_in = from->retry_in;
	emit_connection(show, &row, from->reason);
}

/*
 * Returns true if the status should still list this failure. A host with a
 * wrong password redials with a backoff that grows with the time for which it
 * has failed. If its next dial is overdue, it has stopped.
 */
static bool
failure_is_listed(
    const struct mesh *mesh, const struct conn_failure *failure, uint64_t now)
{
	const bool stopped =
	    cause_topic(failure->reason.cause) == TOPIC_PASSWORD &&
	    failure->peer == PEER_ID_UNKNOWN &&
	    now >
		failure->at + REDIAL_SLACK + 2 * (failure->at - failure->first);

	return ipaddr_is_set(failure->addr) &&
	    !restart_keeps(mesh, failure->peer) &&
	    now <= failure->at + MESH_FAILURE_AGE && !stopped;
}

struct refusal_search {
	const struct mesh *mesh;
	bool found;
};

static void
find_refusal(void *arg, const struct dialer_row *row)
{
	struct refusal_search *search = arg;

	if (cause_topic(row->reason->cause) == TOPIC_PASSWORD &&
	    !failure_is_harmless(search->mesh, row))
		search->found = true;
}

struct password_verdicts
mesh_password_verdicts(const struct mesh *mesh, uint64_t now)
{
	struct neighbour_tree tree = mesh->neighbours;
	struct password_verdicts verdicts = {0};
	struct refusal_search search = {mesh};
	struct connection *conn;

	RB_FOREACH(conn, neighbour_tree, &tree)
		if (state_of(conn, now) == CTL_ESTABLISHED)
			verdicts.accepted = true;
	dialer_show(mesh->dialer, find_refusal, &search, now);
	verdicts.refused_outbound = search.found;
	for (size_t i = 0; i < MESH_FAILURES_MAX; i++) {
		const struct conn_failure *failure = &mesh->failures[i];

		if (cause_topic(failure->reason.cause) == TOPIC_PASSWORD &&
		    failure_is_listed(mesh, failure, now))
			verdicts.refused_inbound = true;
	}
	return verdicts;
}

static void
show_inbound_failures(const struct show *show)
{
	struct ctl_connection row;

	for (size_t i = 0; i < MESH_FAILURES_MAX; i++) {
		const struct conn_failure *failure = &show->mesh->failures[i];

		if (!failure_is_listed(show->mesh, failure, show->now))
			continue;
		memset(&row, 0, sizeof(row));
		row.state = CTL_FAILED;
		ipaddr_format(failure->addr, row.address);
		strlcpy(row.overlay, "none", sizeof(row.overlay));
		row.age = (uint32_t)((show->now - failure->at) / 1000);
		row.peer = failure->peer;
		row.retry_in = CTL_NEVER;
		emit_connection(show, &row, &failure->reason);
	}
}

static void
show_paths(const struct show *show)
{
	const struct topology_peer *peer;
	struct ctl_path row;
	struct ctl_rtt rtt;

	for (peer = topology_first(show->mesh->topology); peer != NULL;
	    peer = topology_next(peer)) {
		if (peer->peer_id == show->mesh->conf.peer_id)
			continue;
		path_describe(&show->mesh->paths, peer->peer_id, &row);
		show->emit(show->arg, CTL_PATH, &row, sizeof(row));
		if (path_describe_rtt(
			&show->mesh->paths, &row, &rtt, show->now))
			show->emit(show->arg, CTL_RTT, &rtt, sizeof(rtt));
	}
}

static void
show_connections(const struct show *show)
{
	struct connection_tree tree = show->mesh->connections;
	struct show copy = *show;
	struct connection *conn;

	RB_FOREACH(conn, connection_tree, &tree)
		if (conn->added)
			show_connection(show, conn);
	dialer_show(show->mesh->dialer, show_dialer_row, &copy, show->now);
	show_inbound_failures(show);
	show_paths(show);
}

static void
show_peer(const struct show *show, const struct topology_peer *peer)
{
	struct ctl_peer row;

	memset(&row, 0, sizeof(row));
	row.peer_id = peer->peer_id;
	connection_escape(row.nickname, sizeof(row.nickname), peer->nickname);
	row.uid = peer->uid;
	row.version = peer->version;
	row.short_id = peer->short_id;
	row.has_short_id = peer->has_short_id;
	row.self = peer->peer_id == show->mesh->conf.peer_id;
	show->emit(show->arg, CTL_PEER, &row, sizeof(row));
}

static void
show_peer_connections(const struct show *show, const struct topology_peer *peer)
{
	struct ctl_peer_connection link;

	for (size_t i = 0; i < peer->nconns; i++) {
		const struct topology_conn *conn = &peer->conns[i];
		const struct topology_peer *far =
		    topology_find(show->mesh->topology, conn->peer);

		memset(&link, 0, sizeof(link));
		link.peer = conn->peer;
		connection_escape(link.nickname, sizeof(link.nickname),
		    far == NULL ? "" : far->nickname);
		connection_escape(
		    link.address, sizeof(link.address), conn->addr);
		link.outbound = conn->outbound;
		link.established = conn->established;
		show->emit(show->arg, CTL_PEER_CONNECTION, &link, sizeof(link));
	}
}

static void
show_neighbours(const struct show *show, const struct topology_peer *peer)
{
	struct ctl_neighbours row = {.peer = peer->peer_id};

	for (size_t i = 0; i < peer->nconns; i++) {
		if (!peer->conns[i].established)
			continue;
		row.peer_ids[row.count++] = peer->conns[i].peer;
		if (row.count < CTL_NEIGHBOURS_MAX)
			continue;
		show->emit(show->arg, CTL_NEIGHBOURS, &row, sizeof(row));
		row.count = 0;
	}
	if (row.count > 0)
		show->emit(show->arg, CTL_NEIGHBOURS, &row, sizeof(row));
}

static void
show_peers(const struct show *show, uint32_t parts)
{
	const struct topology_peer *peer;

	for (peer = topology_first(show->mesh->topology); peer != NULL;
	    peer = topology_next(peer)) {
		show_peer(show, peer);
		if (parts & CTL_SHOW_PEERS)
			show_peer_connections(show, peer);
		if (parts & CTL_SHOW_MESH)
			show_neighbours(show, peer);
	}
}

static void
show_targets(const struct show *show)
{
	struct ctl_target row;
	const char *text;

	for (size_t i = 0;
	    (text = dialer_target_text(show->mesh->dialer, i)) != NULL; i++) {
		memset(&row, 0, sizeof(row));
		strlcpy(row.address, text, sizeof(row.address));
		show->emit(show->arg, CTL_TARGET, &row, sizeof(row));
	}
}

static void
show_unicast(const struct show *show, uint64_t peer, enum routes_graph graph,
    uint32_t kind)
{
	struct ctl_route row;

	if (!routes_reaches(show->mesh->routes, graph, peer))
		return;
	memset(&row, 0, sizeof(row));
	row.kind = kind;
	row.peer = peer;
	row.via = routes_unicast(show->mesh->routes, graph, peer);
	show->emit(show->arg, CTL_ROUTE, &row, sizeof(row));
}

static void
show_broadcast(const struct show *show, uint64_t peer, enum routes_graph graph,
    uint32_t kind)
{
	struct ctl_route row;
	const uint64_t *hops;
	size_t i, n;

	n = routes_broadcast(show->mesh->routes, graph, peer, &hops);
	for (i = 0; i < n; i++) {
		memset(&row, 0, sizeof(row));
		row.kind = kind;
		row.peer = peer;
		row.via = hops[i];
		show->emit(show->arg, CTL_ROUTE, &row, sizeof(row));
	}
}

static void
show_routes(const struct show *show)
{
	const struct topology_peer *peer;

	for (peer = topology_first(show->mesh->topology); peer != NULL;
	    peer = topology_next(peer)) {
		show_unicast(
		    show, peer->peer_id, ROUTES_ESTABLISHED, CTL_ROUTE_UNICAST);
		show_unicast(
		    show, peer->peer_id, ROUTES_ALL, CTL_ROUTE_UNICAST_ALL);
		show_broadcast(show, peer->peer_id, ROUTES_ESTABLISHED,
		    CTL_ROUTE_BROADCAST);
		show_broadcast(
		    show, peer->peer_id, ROUTES_ALL, CTL_ROUTE_BROADCAST_ALL);
	}
}

static void
show_counter(const struct show *show, const char *name, uint64_t value)
{
	struct ctl_counter row;

	memset(&row, 0, sizeof(row));
	strlcpy(row.name, name, sizeof(row.name));
	row.value = value;
	show->emit(show->arg, CTL_COUNTER, &row, sizeof(row));
}

static void
show_causes(const struct show *show)
{
	const struct mesh *mesh = show->mesh;
	char name[64];

	for (unsigned i = CAUSE_PASSWORD; i < CAUSE_HANDSHAKE_END; i++) {
		snprintf(name, sizeof(name), "mesh.handshake.failed.%s",
		    cause_word((enum cause)i));
		show_counter(show, name,
		    i == CAUSE_PASSWORD
			? mismatches_count(&mesh->mismatches, show->now)
			: mesh->failed_by[i]);
	}
	for (unsigned i = CAUSE_UP_BEGIN; i < CAUSE_KINDS_END; i++) {
		snprintf(name, sizeof(name), "mesh.ended.%s",
		    cause_word((enum cause)i));
		show_counter(show, name, mesh->ended[i]);
	}
}

static void
show_counters(const struct show *show)
{
	const struct mesh *mesh = show->mesh;
	struct connection_tree tree = mesh->connections;
	struct connection *conn;
	uint64_t clear = 0;

	RB_FOREACH(conn, connection_tree, &tree)
		if (conn->established && conn->encrypted && conn->trusted)
			clear++;
	show_counter(show, "mesh.connections.clear", clear);
	show_counter(show, "mesh.terminations", mesh->terminations);
	show_counter(show, "mesh.handshake.failed", mesh->failed);
	show_causes(show);
	show_counter(show, "mesh.rekeys", mesh->rekeys);
	show_counter(show, "mesh.reauths", mesh->reauths);
	show_counter(show, "mesh.reauths.failed", mesh->reauths_failed);
	show_counter(show, "mesh.accept.refused", mesh->refused);
	show_counter(show, "mesh.accept.evicted", mesh->displaced);
	show_counter(show, "mesh.gossip.left_out", mesh->left_out);
	show_counter(show, "mesh.gossip.hostile_versions", mesh->hostile);
	show_counter(show, "mesh.gossip.dropped", mesh->gossip_dropped);
	show_counter(show, "mesh.datagrams.dropped", mesh->datagrams_dropped);
	show_counter(show, "mesh.channels.refused", mesh->gossip_refused);
	show_counter(show, "mesh.channels.relayed", mesh->gossip.nchannels);
}

/* Warns of neighbours whose frames use the TCP fallback. */
static void
show_by_tcp(const struct show *show)
{
	struct neighbour_tree tree = show->mesh->neighbours;
	char name[PEER_ID_STRLEN];
	struct connection *conn;
	struct reason warning;
	struct ctl_path path;
	size_t n = 0;

	RB_FOREACH(conn, neighbour_tree, &tree) {
		if (!conn->by_tcp || n == WARNINGS_MAX)
			continue;
		path_describe(
		    &show->mesh->paths, conn->features.peer_id, &path);
		if (path.kind != CTL_PATH_TCP)
			continue;
		reason_set(&warning, CAUSE_BY_TCP,
		    DETAIL("%s(%s)", peer_id_format(path.peer, name),
			path.nickname),
		    DETAIL("%u", show->mesh->conf.port));
		show->found(show->arg, &warning);
		n++;
	}
}

/* Warns of paths that are in use and have persistent packet loss. */
static void
show_losses(const struct show *show)
{
	struct connection_tree tree = show->mesh->connections;
	const struct paths *paths = &show->mesh->paths;
	char name[PEER_ID_STRLEN];
	struct connection *conn;
	struct estimates estimates;
	struct reason warning;
	struct ctl_path path;
	size_t n = 0;
	const struct estimate *used;
	bool direct, lossy;

	RB_FOREACH(conn, connection_tree, &tree) {
		if (!path_measure(paths, conn, &estimates, show->now) ||
		    estimates.active == 0 ||
		    show->now > estimates.active + IN_USE)
			continue;
		path_describe(paths, conn->features.peer_id, &path);
		direct = path.kind == CTL_PATH_DIRECT;
		used = direct ? &estimates.direct : &estimates.fallback;
		lossy = estimate_keeps_losing(used) ||
		    (direct && estimates.frame_loss > 0);
		/* Loss at a full queue is congestion, not a fault. */
		if (estimate_queues(used))
			continue;
		if (!lossy || n == WARNINGS_MAX)
			continue;
		n++;
		reason_set(&warning, CAUSE_PATH_LOSES,
		    DETAIL("%s(%s)", peer_id_format(path.peer, name),
			path.nickname));
		show->found(show->arg, &warning);
	}
}

/*
 * A rotation ends before all connections have re-authenticated with the new
 * password. Reports that as a note, which keeps clients from warning about
 * these connections.
 */
static void
show_proving(const struct show *show)
{
	struct neighbour_tree tree = show->mesh->neighbours;
	struct connection *conn;
	bool pending = false;

	RB_FOREACH(conn, neighbour_tree, &tree) {
		if (slot_of(show->mesh, conn) != CTL_SLOT_PREVIOUS)
			continue;
		if (conn->reauth.result == KX3_PASSWORD ||
		    conn->version != WIRE_VERSION_NEW)
			return;
		pending = true;
	}
	if (pending && show->now < show->mesh->proofs_due)
		show->found(show->arg, REASON(PASSWORD_PROVING));
}

/* With sealed-only, warns of peers with which no keys could be agreed. */
static void
show_blocked(const struct show *show)
{
	const struct topology_peer *peer = topology_first(show->mesh->topology);
	char name[PEER_ID_STRLEN];
	struct reason warning;
	struct ctl_path path;

	if (!show->mesh->conf.sealed_only)
		return;
	for (size_t n = 0; peer != NULL && n < WARNINGS_MAX;
	    peer = topology_next(peer)) {
		if (peer->peer_id == show->mesh->conf.peer_id)
			continue;
		path_describe(&show->mesh->paths, peer->peer_id, &path);
		if (path.kind != CTL_PATH_BLOCKED)
			continue;
		reason_set(&warning, CAUSE_SEALED_ONLY,
		    DETAIL("%s(%s)", peer_id_format(path.peer, name),
			path.nickname),
		    path.why);
		show->found(show->arg, &warning);
		n++;
	}
}

/*
 * Returns true, and sets the warning, if the peer refuses our password. If this
 * host has revoked the password itself, the connection's row says so instead.
 */
static bool
has_other_password(const struct mesh *mesh, const struct connection *conn,
    struct reason *warning)
{
	/*
	 * Ignore WIRE_REVOKED if the connection uses our secondary password and
	 * re-authentication has succeeded: the peer may accept our primary one.
	 */
	bool revoked = conn->reauth.revoked > 0 &&
	    (slot_of(mesh, conn) == CTL_SLOT_PRIMARY ||
		conn->reauth.result != KX3_DONE);
	/* During a rotation, both hosts still accept our secondary password. */
	bool refused = conn->reauth.result == KX3_PASSWORD &&
	    slot_of(mesh, conn) != CTL_SLOT_SECONDARY;
	char nickname[64];

	if (!conn->added || (!refused && !revoked) ||
	    slot_of(mesh, conn) == CTL_SLOT_PREVIOUS)
		return false;
	connection_escape(nickname, sizeof(nickname), conn->features.nickname);
	reason_set(warning, CAUSE_REAUTH_REFUSED, nickname);
	return true;
}

/* Warns of neighbours that have another range or another password. */
static void
show_mismatches(const struct show *show)
{
	struct connection_tree tree = show->mesh->connections;
	struct connection *conn;
	struct reason warning;
	size_t n = 0;

	RB_FOREACH(conn, connection_tree, &tree)
		if (n < WARNINGS_MAX &&
		    (neighbour_has_other_range(show->mesh, conn, &warning) ||
			has_other_password(show->mesh, conn, &warning))) {
			show->found(show->arg, &warning);
			n++;
		}
}

/*
 * If not all hosts can be neighbours of each other, reports this as a note, not
 * as a warning, because it is no problem.
 */
static void
show_crowded(const struct show *show)
{
	const struct mesh *mesh = show->mesh;
	struct reason reason;

	if (!discovery_is_crowded(mesh))
		return;
	reason_set(&reason, CAUSE_RELAYED, DETAIL("%zu", mesh->nneighbours),
	    DETAIL("%zu", topology_count(mesh->topology) - 1),
	    DETAIL("%zu", discovery_limit(mesh)));
	show->found(show->arg, &reason);
}

/*
 * Reports that a neighbour has an ipalloc-range and we have none. This is only
 * a note, because a host without pods needs no addresses. Weave Net's routers
 * do not advertise their range.
 */
static void
show_no_range(const struct show *show)
{
	struct neighbour_tree tree = show->mesh->neighbours;
	struct connection *conn;
	char range[SUBNET_STRLEN];
	struct reason reason;

	if (show->mesh->range.len != 0)
		return;
	RB_FOREACH(conn, neighbour_tree, &tree)
		if (conn->features.range.len != 0) {
			reason_set(&reason, CAUSE_NO_RANGE,
			    subnet_format(conn->features.range, range));
			show->found(show->arg, &reason);
			return;
		}
}

static void
show_skewed(const struct show *show)
{
	struct neighbour_tree tree = show->mesh->neighbours;
	struct connection *conn;
	char name[PEER_ID_STRLEN];

	RB_FOREACH(conn, neighbour_tree, &tree)
		if (gossip_dns_is_skewed(show->mesh, conn))
			show->found(show->arg,
			    REASON(NAMES_CLOCK,
				peer_id_format(conn->features.peer_id, name)));
}

void
mesh_findings(
    const struct mesh *mesh, finding_take *take, void *arg, uint64_t now)
{
	struct show show = {
	    .mesh = mesh, .found = take, .arg = arg, .now = now};

	show_mismatches(&show);
	show_blocked(&show);
	show_by_tcp(&show);
	show_losses(&show);
	show_proving(&show);
	show_crowded(&show);
	show_no_range(&show);
	show_skewed(&show);
}

void
mesh_show(const struct mesh *mesh, uint32_t parts, mesh_emit emit, void *arg,
    uint64_t now)
{
	struct show show = {.mesh = mesh, .emit = emit, .arg = arg, .now = now};

	if (parts & CTL_SHOW_CONNECTIONS)
		show_connections(&show);
	if (parts & (CTL_SHOW_PEERS | CTL_SHOW_MESH))
		show_peers(&show, parts);
	if (parts & CTL_SHOW_TARGETS)
		show_targets(&show);
	if (parts & CTL_SHOW_ROUTES)
		show_routes(&show);
	if (parts & CTL_SHOW_COUNTERS)
		show_counters(&show);
}
