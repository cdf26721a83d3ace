/*
 * The work described in membership.h is done in "passes". A pass has four
 * steps, which wait for answers in these states (MEMBERSHIP_*):
 *
 *   1. read_map()       reads the ConfigMap: READING; CREATING if missing
 *   2. handle_map()     puts this host into the list: CLEARING, UPDATING
 *   3. next_peer()      finds each listed peer that is gone: SNAPSHOTTING
 *      take_peer()      takes over its ranges: ANNOTATING, ASKING, TAKING
 *      handle_map()     removes it from the list: READING, REMOVING
 *   4. review_owners()  records outsiders and orphans: SNAPSHOTTING, UPDATING
 *
 * The server answers each write with the new ConfigMap. After CREATING and
 * UPDATING, the pass goes on at step 2. A pass ends in IDLE, by wait_until();
 * so does any failure, and the next pass begins at step 1.
 */
#include <sys/param.h>

#include <stdlib.h>
#include <string.h>

#include "common/addr.h"
#include "common/log.h"
#include "weaved/kube/api/outage.h"
#include "weaved/kube/legacy_config.h"
#include "weaved/kube/membership.h"

#define MAPS "/api/v1/namespaces/kube-system/configmaps"
#define MAP MAPS "/weave-net"
#define NODE_QUERY "/api/v1/nodes?fieldSelector=metadata.name%%3D%s"
#define NEW_MAP                                                 \
	"{\"apiVersion\":\"v1\",\"kind\":\"ConfigMap\","        \
	"\"metadata\":{\"name\":\"weave-net\",\"namespace\":\"" \
	"kube-system\"}}"

#define BACKOFF_MS 1000
#define BACKOFF_MAX_MS 60000
/* longest delay of the next try if another peer changed the ConfigMap */
#define CONFLICT_MS 2000
#define SOON_MS 5000 /* longest delay of a pass after a node has gone */
#define PERIOD_MS 600000 /* shortest interval between routine passes */
/* delay of the next try if a peer's ranges cannot be taken yet */
#define AGAIN_MS 30000
/* first delay of the next try if it is not known who owns which addresses */
#define NOT_READY_MS 15000
#define ORPHAN_MS 60000 /* how long an orphan may take to connect */
#define ORPHAN_NODE "former-cluster.invalid" /* the node of an orphan */
/* the annotation with the IDs of members that are not nodes of the cluster */
#define OUTSIDERS "weaved/outside-peers"
#define OUTSIDERS_MAX 1000

enum {
	HTTP_OK = 200,
	HTTP_CREATED = 201,
	HTTP_NOT_FOUND = 404,
	HTTP_CONFLICT = 409
};

enum membership_state {
	MEMBERSHIP_IDLE, /* waits until the time in "due" */
	MEMBERSHIP_READING,
	MEMBERSHIP_CREATING,
	/* the parent gives up our ranges if other peers have taken them */
	MEMBERSHIP_CLEARING,
	MEMBERSHIP_UPDATING, /* adds a peer to the list, or updates OUTSIDERS */
	MEMBERSHIP_SNAPSHOTTING,
	MEMBERSHIP_ANNOTATING, /* writes our takeover annotation */
	MEMBERSHIP_ASKING, /* asks if the node of the peer in "taking" exists */
	MEMBERSHIP_TAKING,
	MEMBERSHIP_REMOVING /* removes the dead peer from the cluster's list */
};

struct membership {
	struct nodes *nodes;
	uint64_t own_peer;
	char own_node[NODE_NAME_MAX];
	const struct membership_ops *ops;
	void *arg;
	enum membership_state state;
	uint64_t due;
	uint64_t backoff;
	uint64_t not_before; /* the server allows no request before this time */
	struct peers peers;
	bool nodes_complete; /* no node is missing in the list of nodes */
	/*
	 * the parent has answered MEMBERSHIP_CLEARING; reset when step 2 has
	 * finished
	 */
	bool cleared;
	/* this process has made sure that this host is in the list of peers */
	bool joined;
	bool snapshot_done; /* the engine has reported all peers in this pass */
	uint64_t taking; /* peer whose ranges to take, or PEERNAME_UNKNOWN */
	char taking_node[NODE_NAME_MAX]; /* node of the peer in "taking" */
	/*
	 * the peer in "taking" is certainly gone: its node has left the
	 * cluster, or the peer was this host under a previous name
	 */
	bool peer_is_gone;
	/* this pass has skipped a peer whose ranges cannot be taken yet */
	bool takeover_deferred;
	/*
	 * we have taken over the ranges of the peer in the field "taking", and
	 * must now remove that peer from the cluster's list
	 */
	bool taken;
	/* when to list the orphans that were seen, or 0 */
	uint64_t orphans_due;
	uint64_t not_ready_delay; /* last delay of wait_not_ready(), or 0 */
	bool node_may_be_gone; /* a node has gone during this pass */
	size_t peer_index; /* index in "peers" of the next peer to check */
	struct log_limit limit;
};

static void read_map(struct membership *);
static void next_peer(struct membership *, uint64_t);
static void take_peer(struct membership *, uint64_t);

struct membership *
membership_new(struct nodes *nodes, uint64_t own_peer, const char *own_node,
    const struct membership_ops *ops, void *arg)
{
	struct membership *membership = calloc(1, sizeof(*membership));

	if (membership == NULL)
		return NULL;
	membership->nodes = nodes;
	membership->own_peer = own_peer;
	strlcpy(membership->own_node, own_node, sizeof(membership->own_node));
	membership->ops = ops;
	membership->arg = arg;
	membership->taking = PEERNAME_UNKNOWN;
	return membership;
}

void
membership_free(struct membership *membership)
{
	if (membership == NULL)
		return;
	peers_clear(&membership->peers);
	free(membership);
}

static void
wait_until(struct membership *membership, uint64_t due)
{
	membership->state = MEMBERSHIP_IDLE;
	membership->due = due;
	peers_clear(&membership->peers);
}

static void
retry_later(struct membership *membership, const char *error, uint64_t now)
{
	uint32_t half, suppressed;
	uint64_t from;

	membership->backoff =
	    membership->backoff == 0 ? BACKOFF_MS : membership->backoff * 2;
	if (membership->backoff > BACKOFF_MAX_MS)
		membership->backoff = BACKOFF_MAX_MS;
	half = (uint32_t)membership->backoff / 2;
	from = MAX(now + half, membership->not_before);
	wait_until(
	    membership, from + membership->ops->random(membership->arg, half));
	if (log_limit_pass(&membership->limit, now, &suppressed) &&
	    !outage_is_on())
		log_warn("cannot update the cluster's list of peers: %s; "
			 "trying again in %u s",
		    error, (unsigned)(howmany(membership->due - now, 1000)));
}

uint64_t
membership_tick(struct membership *membership, bool complete, uint64_t now)
{
	membership->nodes_complete = complete;
	if (membership->state == MEMBERSHIP_IDLE && membership->due <= now) {
		membership->snapshot_done = false;
		membership->takeover_deferred = false;
		membership->node_may_be_gone = false;
		membership->peer_index = 0;
		read_map(membership);
	}
	/*
	 * If read_map() has failed already, the state is MEMBERSHIP_IDLE again,
	 * and membership->due is the time of the next try.
	 */
	return membership->state == MEMBERSHIP_IDLE ? membership->due
						    : UINT64_MAX;
}

void
membership_check_soon(struct membership *membership, uint64_t now)
{
	uint64_t due = now + membership->ops->random(membership->arg, SOON_MS);

	membership->node_may_be_gone = true;
	if (due < membership->due && due >= membership->not_before)
		membership->due = due;
}

static void
read_map(struct membership *membership)
{
	membership->state = MEMBERSHIP_READING;
	membership->ops->request(membership->arg, "GET", MAP, NULL);
}

static void
request_snapshot(struct membership *membership)
{
	membership->state = MEMBERSHIP_SNAPSHOTTING;
	membership->ops->peer_snapshot(membership->arg);
}

/*
 * Writes our copy of the ConfigMap, and enters "state". "edited" is false if
 * the change to that copy has failed for lack of memory.
 */
static void
put_map(struct membership *membership, enum membership_state state, bool edited,
    uint64_t now)
{
	char *body = edited ? peers_format(&membership->peers) : NULL;

	if (body == NULL) {
		retry_later(membership, "no memory", now);
		return;
	}
	membership->state = state;
	membership->ops->request(membership->arg, "PUT", MAP, body);
	free(body);
}

/*
 * Returns true if an annotation says that "new_owner" takes over the ranges of
 * "peer".
 */
static bool
is_annotated(const struct peers *peers, uint64_t peer, uint64_t new_owner)
{
	uint64_t found;

	return peers_new_owner(peers, peer, &found) && found == new_owner;
}

/*
 * Does the next step after the server has sent the ConfigMap, which holds the
 * list of peers. That is the first of these that is due: remove the peer whose
 * ranges we have taken, have the parent give up our own ranges, add this host
 * to the list, or go on with next_peer().
 *
 * The ConfigMap may have an annotation that another peer takes over our address
 * ranges, because our node seemed to have left the cluster. If this process
 * finds the annotation before it has joined the list, it gives up the ranges,
 * because the other peer may already have taken them. If the annotation appears
 * later, this process keeps the ranges and deletes the annotation. That is
 * safe: before the other peer takes the ranges, it asks the server whether our
 * node exists, and stops because the node does.
 */
static void
handle_map(struct membership *membership, uint64_t now)
{
	struct peers *peers = &membership->peers;
	char uid[KUBE_LIST_UID_MAX];
	uint64_t new_owner;
	bool being_taken_over =
	    peers_new_owner(peers, membership->own_peer, &new_owner) &&
	    new_owner != membership->own_peer;
	bool takeover_finished = membership->taking != PEERNAME_UNKNOWN &&
	    membership->taken &&
	    is_annotated(peers, membership->taking, membership->own_peer);
	bool must_give_up_ranges =
	    !peers_has_peer(peers, membership->own_peer) ||
	    (being_taken_over && !membership->joined);
	bool must_add_self = being_taken_over ||
	    !peers_has(peers, membership->own_peer, membership->own_node);

	peers_uid(peers, uid);
	if (takeover_finished) {
		put_map(membership, MEMBERSHIP_REMOVING,
		    peers_remove(peers, membership->taking), now);
		return;
	}
	if (must_give_up_ranges && !membership->cleared) {
		membership->state = MEMBERSHIP_CLEARING;
		membership->ops->member(
		    membership->arg, true, uid, peers_capacity_if_tight(peers));
		return;
	}
	if (must_add_self) {
		const bool edited = peers_remove(peers, membership->own_peer) &&
		    peers_add(
			peers, membership->own_peer, membership->own_node);

		put_map(membership, MEMBERSHIP_UPDATING, edited, now);
		return;
	}
	membership->cleared = false;
	membership->joined = true;
	membership->backoff = 0;
	membership->ops->member(
	    membership->arg, false, uid, peers_capacity_if_tight(peers));
	next_peer(membership, now);
}

void
membership_cleared(struct membership *membership, uint64_t now)
{
	if (membership->state != MEMBERSHIP_CLEARING)
		return;
	membership->cleared = true;
	handle_map(membership, now);
}

/*
 * Returns true if the entry's peer is gone: either its node has left the
 * cluster, or its node is our own, but this host has another peer name now.
 */
static bool
is_gone(const struct membership *membership, const struct peers_entry *entry)
{
	if (entry->peer == membership->own_peer)
		return false;
	return !nodes_has(membership->nodes, entry->node) ||
	    strcmp(entry->node, membership->own_node) == 0;
}

/*
 * Returns true if another host has a takeover annotation for "peer". The
 * annotation does not count if that host is no longer in the cluster's list of
 * peers.
 */
static bool
is_left_to_other(const struct membership *membership, uint64_t peer)
{
	uint64_t new_owner;

	return peers_new_owner(&membership->peers, peer, &new_owner) &&
	    new_owner != membership->own_peer &&
	    peers_has_peer(&membership->peers, new_owner);
}

/* Returns true if each node that can run weaved is in the list of peers. */
static bool
lists_all_nodes(const struct membership *membership)
{
	struct peers_entry entry;
	size_t n = 0;

	for (size_t i = 0; i < peers_count(&membership->peers); i++)
		if (peers_get(&membership->peers, i, &entry) &&
		    nodes_has(membership->nodes, entry.node))
			n++;
	return membership->nodes_complete &&
	    n >= nodes_count_members(membership->nodes);
}

/*
 * Retries later. The delay grows, because the wait may never end: IPAM may be
 * off, or a node may never run weaved. But it stays short while a takeover may
 * be waiting.
 */
static void
wait_not_ready(struct membership *membership, uint64_t now)
{
	const bool urgent =
	    membership->node_may_be_gone || membership->takeover_deferred;
	uint64_t delay = NOT_READY_MS;

	if (membership->not_ready_delay != 0)
		delay = MIN(2 * membership->not_ready_delay, PERIOD_MS);
	membership->not_ready_delay = delay;
	wait_until(membership, now + (urgent ? NOT_READY_MS : delay));
}

static json_t *
annotations(const struct membership *membership)
{
	return json_object_get(
	    json_object_get(membership->peers.map, "metadata"), "annotations");
}

static bool
is_outsider(const struct membership *membership, uint64_t peer)
{
	const char *list = json_string_value(
	    json_object_get(annotations(membership), OUTSIDERS));
	char name[PEERNAME_STRLEN];

	return list != NULL &&
	    strstr(list, peername_format(peer, name)) != NULL;
}

/*
 * Updates the annotation OUTSIDERS: adds the reachable owners of addresses that
 * are not in the list of peers, and removes those that are. Returns true if our
 * copy of the ConfigMap has changed. An outsider that no longer owns addresses
 * is dropped only together with such a change, so that nodes whose rings differ
 * do not undo each other's changes.
 */
static bool
update_outsiders(struct membership *membership)
{
	const struct membership_ops *ops = membership->ops;
	char list[OUTSIDERS_MAX * PEERNAME_STRLEN + 1] = "";
	char name[PEERNAME_STRLEN];
	bool changed = false;
	size_t len = 0;
	uint64_t peer;

	for (size_t i = 0; len < sizeof(list) - 1 &&
	    (peer = ops->owner(membership->arg, i)) != PEERNAME_UNKNOWN;
	    i++) {
		const bool was_outsider = is_outsider(membership, peer);
		const bool outsider =
		    !peers_has_peer(&membership->peers, peer) &&
		    (was_outsider || ops->alive(membership->arg, peer));

		changed |= outsider != was_outsider;
		if (outsider)
			len += (size_t)snprintf(list + len, sizeof(list) - len,
			    "%s ", peername_format(peer, name));
	}
	return changed &&
	    json_object_set_new(
		annotations(membership), OUTSIDERS, json_string(list)) == 0;
}

/*
 * Returns an owner of addresses that is unlisted, unreachable and no outsider,
 * or PEERNAME_UNKNOWN.
 */
static uint64_t
find_orphan(const struct membership *membership)
{
	const struct membership_ops *ops = membership->ops;
	uint64_t peer;

	for (size_t i = 0;
	    (peer = ops->owner(membership->arg, i)) != PEERNAME_UNKNOWN; i++)
		if (!peers_has_peer(&membership->peers, peer) &&
		    !ops->alive(membership->arg, peer) &&
		    !is_outsider(membership, peer))
			break;
	return peer;
}

/*
 * Adds the orphan under a node name that does not exist, so that the normal
 * takeover assigns it to one host. Waits while any node is missing from the
 * list of peers, because the orphan may be that node's peer.
 */
static void
add_orphan_to_list(struct membership *membership, uint64_t orphan, uint64_t now)
{
	if (membership->orphans_due == 0)
		membership->orphans_due = now + ORPHAN_MS;
	if (now < membership->orphans_due)
		wait_until(
		    membership, MIN(membership->orphans_due, now + AGAIN_MS));
	else if (!lists_all_nodes(membership))
		wait_not_ready(membership, now);
	else
		put_map(membership, MEMBERSHIP_UPDATING,
		    peers_add(&membership->peers, orphan, ORPHAN_NODE), now);
}

/* Ends a pass by comparing the owners of addresses with the list. */
static void
review_owners(struct membership *membership, uint64_t now)
{
	uint32_t period = membership->takeover_deferred ? AGAIN_MS : PERIOD_MS;
	uint64_t orphan;

	if (!membership->snapshot_done) {
		request_snapshot(membership);
		return;
	}
	if (update_outsiders(membership)) {
		put_map(membership, MEMBERSHIP_UPDATING, true, now);
		return;
	}
	if ((orphan = find_orphan(membership)) != PEERNAME_UNKNOWN) {
		add_orphan_to_list(membership, orphan, now);
		return;
	}
	membership->orphans_due = membership->not_ready_delay = 0;
	/* After a node's deletion, run again within SOON_MS. */
	if (membership->node_may_be_gone)
		period = SOON_MS / 2;
	wait_until(membership,
	    now + period + membership->ops->random(membership->arg, period));
}

/*
 * Starts the takeover of the next peer that is gone, or ends the pass. Takes no
 * ranges if the list of nodes is incomplete, or if it lacks our own node and so
 * must be wrong.
 */
static void
next_peer(struct membership *membership, uint64_t now)
{
	struct peers *peers = &membership->peers;
	const bool nodes_are_reliable = membership->nodes_complete &&
	    nodes_has(membership->nodes, membership->own_node);
	struct peers_entry entry;

	membership->taking = PEERNAME_UNKNOWN;
	membership->taken = false;
	for (;
	    nodes_are_reliable && membership->peer_index < peers_count(peers);
	    membership->peer_index++) {
		if (!peers_get(peers, membership->peer_index, &entry) ||
		    !is_gone(membership, &entry))
			continue;
		if (!membership->snapshot_done) {
			request_snapshot(membership);
			return;
		}
		if (membership->ops->alive(membership->arg, entry.peer) ||
		    is_left_to_other(membership, entry.peer)) {
			membership->takeover_deferred = true;
			continue;
		}
		membership->taking = entry.peer;
		strlcpy(membership->taking_node, entry.node,
		    sizeof(membership->taking_node));
		/* Our own previous peer name needs no ask_node(). */
		membership->peer_is_gone =
		    strcmp(entry.node, membership->own_node) == 0;
		take_peer(membership, now);
		return;
	}
	review_owners(membership, now);
}

/*
 * Asks the server whether the peer's node still exists, because our own list of
 * nodes may be outdated.
 */
static void
ask_node(struct membership *membership)
{
	char path[sizeof(NODE_QUERY) + NODE_NAME_MAX];

	snprintf(path, sizeof(path), NODE_QUERY, membership->taking_node);
	membership->state = MEMBERSHIP_ASKING;
	membership->ops->request(membership->arg, "GET", path, NULL);
}

/*
 * Handles the answer to ask_node(). Continues the takeover if the node is gone,
 * and otherwise skips its peer in this pass.
 */
static void
handle_node_answer(
    struct membership *membership, const char *data, size_t len, uint64_t now)
{
	size_t count;

	if (!node_list_count(data, len, &count)) {
		retry_later(
		    membership, "the API server sent no list of nodes", now);
		return;
	}
	if (count == 0) {
		membership->peer_is_gone = true;
		take_peer(membership, now);
		return;
	}
	membership->takeover_deferred = true;
	membership->peer_index++;
	next_peer(membership, now);
}

/*
 * Takes over the ranges of a peer whose node is gone. Each call does the next
 * step: write the takeover annotation, ask the API server once more whether the
 * node exists, take the ranges, remove the peer from the list.
 */
static void
take_peer(struct membership *membership, uint64_t now)
{
	struct peers *peers = &membership->peers;
	char name[PEERNAME_STRLEN];

	if (!is_annotated(peers, membership->taking, membership->own_peer)) {
		put_map(membership, MEMBERSHIP_ANNOTATING,
		    peers_set_new_owner(
			peers, membership->taking, membership->own_peer),
		    now);
		return;
	}
	if (!membership->peer_is_gone) {
		ask_node(membership);
		return;
	}
	peername_format(membership->taking, name);
	if (!membership->ops->owns(membership->arg, membership->taking)) {
		log_info("the node of peer %s is gone; removed the peer, which "
			 "owned no addresses, from the cluster's list",
		    name);
		membership->taken = true;
		handle_map(membership, now);
		return;
	}
	log_info("the node of peer %s is gone, so this host is taking over its "
		 "addresses",
	    name);
	membership->state = MEMBERSHIP_TAKING;
	membership->ops->take(membership->arg, membership->taking);
}

void
membership_snapshot_done(
    struct membership *membership, bool ready, uint64_t now)
{
	if (membership->state != MEMBERSHIP_SNAPSHOTTING)
		return;
	if (!ready) {
		wait_not_ready(membership, now);
		return;
	}
	membership->snapshot_done = true;
	next_peer(membership, now);
}

void
membership_takeover_done(
    struct membership *membership, const char *error, uint64_t now)
{
	if (membership->state != MEMBERSHIP_TAKING)
		return;
	if (error != NULL) {
		retry_later(membership, error, now);
		return;
	}
	membership->taken = true;
	read_map(membership);
}

void
membership_abort(struct membership *membership, uint64_t now)
{
	if (membership->state == MEMBERSHIP_SNAPSHOTTING ||
	    membership->state == MEMBERSHIP_TAKING)
		wait_until(membership, now + BACKOFF_MS);
}

/* Handles a request that has failed. "error" says why, or is NULL. */
static void
handle_failed_request(struct membership *membership, unsigned status,
    const char *error, uint64_t now)
{
	const struct membership_ops *ops = membership->ops;

	if (status == HTTP_CONFLICT) {
		/* Another peer has changed the ConfigMap. */
		wait_until(membership,
		    now + ops->random(membership->arg, CONFLICT_MS));
	} else if (status == HTTP_NOT_FOUND &&
	    membership->state == MEMBERSHIP_READING) {
		membership->state = MEMBERSHIP_CREATING;
		ops->request(membership->arg, "POST", MAPS, NEW_MAP);
	} else {
		retry_later(membership,
		    error == NULL ? "no answer from the API server" : error,
		    now);
	}
}

void
membership_hold(struct membership *membership, uint64_t until)
{
	membership->not_before = until;
}

void
membership_done(struct membership *membership, unsigned status,
    const char *data, size_t len, const char *error, uint64_t now)
{
	enum membership_state state = membership->state;

	if (state == MEMBERSHIP_IDLE)
		return;
	if (status != HTTP_OK && status != HTTP_CREATED) {
		handle_failed_request(membership, status, error, now);
		return;
	}
	if (state == MEMBERSHIP_ASKING) {
		handle_node_answer(membership, data, len, now);
		return;
	}
	if (!peers_parse(&membership->peers, data, len)) {
		retry_later(membership,
		    "ConfigMap kube-system/weave-net is malformed", now);
		return;
	}
	legacy_config_log(membership->peers.map);
	switch (state) {
	case MEMBERSHIP_ANNOTATING:
		/* If the peer has come back meanwhile, it keeps its ranges. */
		if (!membership->ops->alive(
			membership->arg, membership->taking))
			take_peer(membership, now);
		else
			next_peer(membership, now);
		break;
	case MEMBERSHIP_REMOVING:
		/* The list may have peers that are newer than the snapshot. */
		membership->snapshot_done = false;
		membership->backoff = 0;
		membership->peer_index = 0;
		next_peer(membership, now);
		break;
	default:
		handle_map(membership, now);
	}
}
