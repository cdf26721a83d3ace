#include <stdlib.h>
#include <string.h>

#include "common/addr.h"
#include "common/log.h"
#include "weaved/kube/guide_config.h"
#include "weaved/kube/reclaim.h"

#define MAPS "/api/v1/namespaces/kube-system/configmaps"
#define MAP MAPS "/weave-net"
#define NODE_OF "/api/v1/nodes?fieldSelector=metadata.name%%3D%s"
#define NEW_MAP                                                 \
	"{\"apiVersion\":\"v1\",\"kind\":\"ConfigMap\","        \
	"\"metadata\":{\"name\":\"weave-net\",\"namespace\":\"" \
	"kube-system\"}}"

#define BACKOFF_MS 1000
#define BACKOFF_MAX_MS 60000
/* longest delay of the next try if another peer changed the ConfigMap */
#define CONFLICT_MS 2000
#define HURRY_MS 5000
#define PERIOD_MS 600000
/* delay of the next try if a peer's ranges cannot be taken yet */
#define AGAIN_MS 30000
/* delay of the next try if IPAM has not divided its range among peers yet */
#define NOT_READY_MS 15000

enum {
	HTTP_OK = 200,
	HTTP_CREATED = 201,
	HTTP_NOT_FOUND = 404,
	HTTP_CONFLICT = 409
};

enum reclaim_state {
	RECLAIM_IDLE, /* waits until the time in "due" */
	RECLAIM_READING,
	RECLAIM_CREATING,
	/* the parent gives up our ranges if other peers have taken them */
	RECLAIM_CLEARING,
	RECLAIM_ADDING, /* adds this host to the cluster's list of peers */
	RECLAIM_SURVEYING,
	RECLAIM_NOTING, /* saves a note that we take another peer's ranges */
	RECLAIM_ASKING, /* asks if the node of the peer in "taking" exists */
	RECLAIM_TAKING,
	RECLAIM_REMOVING /* removes the dead peer from the cluster's list */
};

struct reclaim {
	struct nodes *nodes;
	uint64_t peer; /* our own peer name */
	char node[NODE_NAME_MAX];
	const struct reclaim_ops *ops;
	void *arg;
	enum reclaim_state state;
	uint64_t due;
	uint64_t backoff;
	uint64_t hold; /* the server allows no request before this time */
	struct peers peers;
	bool complete; /* no node is missing in the list of nodes */
	bool cleared;
	/* this process has made sure that this host is in the list of peers */
	bool joined;
	bool surveyed; /* the engine has reported all peers in this pass */
	uint64_t taking; /* peer whose ranges to take, or PEERNAME_UNKNOWN */
	char taking_node[NODE_NAME_MAX]; /* node of the peer in "taking" */
	/*
	 * the peer in "taking" is surely gone: its node has left the cluster,
	 * or the peer was this host under a former name
	 */
	bool node_is_gone;
	bool later; /* a peer is gone, but its ranges cannot be taken yet */
	/*
	 * we have taken over the ranges of the peer in the field "taking", and
	 * must now remove that peer from the cluster's list
	 */
	bool taken;
	size_t at; /* index in "peers" of the next peer to look at */
	struct log_limit limit;
};

static void wait_until(struct reclaim *, uint64_t);
static void fail(struct reclaim *, const char *, uint64_t);
static void read_map(struct reclaim *);
static void put_map(struct reclaim *, enum reclaim_state, bool, uint64_t);
static void handle_map(struct reclaim *, uint64_t);
static bool is_gone(const struct reclaim *, const struct peers_entry *);
static void next_peer(struct reclaim *, uint64_t);
static void take_peer(struct reclaim *, uint64_t);
static bool is_noted(const struct peers *, uint64_t, uint64_t);
static bool is_left_to_other(const struct reclaim *, uint64_t);
static void ask_node(struct reclaim *);
static void handle_nodes(struct reclaim *, const char *, size_t, uint64_t);
static bool answer_refused(struct reclaim *, unsigned, uint64_t);

struct reclaim *
reclaim_new(struct nodes *nodes, uint64_t own_peer, const char *own_node,
    const struct reclaim_ops *ops, void *arg)
{
	struct reclaim *reclaim = calloc(1, sizeof(*reclaim));

	if (reclaim == NULL)
		return NULL;
	reclaim->nodes = nodes;
	reclaim->peer = own_peer;
	strlcpy(reclaim->node, own_node, sizeof(reclaim->node));
	reclaim->ops = ops;
	reclaim->arg = arg;
	reclaim->taking = PEERNAME_UNKNOWN;
	return reclaim;
}

void
reclaim_free(struct reclaim *reclaim)
{
	if (reclaim == NULL)
		return;
	peers_clear(&reclaim->peers);
	free(reclaim);
}

static void
wait_until(struct reclaim *reclaim, uint64_t due)
{
	reclaim->state = RECLAIM_IDLE;
	reclaim->due = due;
	peers_clear(&reclaim->peers);
}

static void
fail(struct reclaim *reclaim, const char *error, uint64_t now)
{
	uint32_t half, suppressed;
	uint64_t from;

	reclaim->backoff =
	    reclaim->backoff == 0 ? BACKOFF_MS : reclaim->backoff * 2;
	if (reclaim->backoff > BACKOFF_MAX_MS)
		reclaim->backoff = BACKOFF_MAX_MS;
	half = (uint32_t)reclaim->backoff / 2;
	from = now + half < reclaim->hold ? reclaim->hold : now + half;
	wait_until(reclaim, from + reclaim->ops->random(reclaim->arg, half));
	if (log_limit_pass(&reclaim->limit, now, &suppressed))
		log_warn("cannot update the cluster's list of peers: %s; "
			 "trying again in %u s",
		    error, (unsigned)((reclaim->due - now + 999) / 1000));
}

uint64_t
reclaim_tick(struct reclaim *reclaim, bool complete, uint64_t now)
{
	reclaim->complete = complete;
	if (reclaim->state == RECLAIM_IDLE && reclaim->due <= now) {
		reclaim->surveyed = reclaim->later = false;
		reclaim->at = 0;
		read_map(reclaim);
	}
	/*
	 * If read_map() has failed already, the state is RECLAIM_IDLE again,
	 * and reclaim->due is the time of the next try.
	 */
	return reclaim->state == RECLAIM_IDLE ? reclaim->due : UINT64_MAX;
}

void
reclaim_hurry(struct reclaim *reclaim, uint64_t now)
{
	uint64_t due = now + reclaim->ops->random(reclaim->arg, HURRY_MS);

	if (due < reclaim->due && due >= reclaim->hold)
		reclaim->due = due;
}

static void
read_map(struct reclaim *reclaim)
{
	reclaim->state = RECLAIM_READING;
	reclaim->ops->request(reclaim->arg, "GET", MAP, NULL);
}

static void
put_map(
    struct reclaim *reclaim, enum reclaim_state state, bool good, uint64_t now)
{
	char *body = good ? peers_format(&reclaim->peers) : NULL;

	if (body == NULL) {
		fail(reclaim, "no memory", now);
		return;
	}
	reclaim->state = state;
	reclaim->ops->request(reclaim->arg, "PUT", MAP, body);
	free(body);
}

/*
 * Returns true if the list of peers has a note by "taker" that it takes over
 * the ranges of "peer".
 */
static bool
is_noted(const struct peers *peers, uint64_t peer, uint64_t taker)
{
	uint64_t found;

	return peers_taker(peers, peer, &found) && found == taker;
}

/*
 * Does the next step after the server has sent the ConfigMap, which holds the
 * list of peers.
 *
 * The ConfigMap may have a note that another peer takes over our address
 * ranges, because our node seemed to have left the cluster. If this process
 * finds the note before it has joined the list, it gives up the ranges, because
 * the other peer may already have taken them. If the note appears later, this
 * process keeps the ranges and deletes the note. That is safe: before the other
 * peer takes the ranges, it asks the server whether our node exists, and stops
 * because the node does.
 */
static void
handle_map(struct reclaim *reclaim, uint64_t now)
{
	struct peers *peers = &reclaim->peers;
	char uid[KUBE_LIST_MAX];
	uint64_t taker;
	bool noted =
	    peers_taker(peers, reclaim->peer, &taker) && taker != reclaim->peer;

	peers_uid(peers, uid);
	if (reclaim->taking != PEERNAME_UNKNOWN && reclaim->taken &&
	    is_noted(peers, reclaim->taking, reclaim->peer)) {
		put_map(reclaim, RECLAIM_REMOVING,
		    peers_remove(peers, reclaim->taking), now);
		return;
	}
	if ((!peers_has_peer(peers, reclaim->peer) ||
		(noted && !reclaim->joined)) &&
	    !reclaim->cleared) {
		reclaim->state = RECLAIM_CLEARING;
		reclaim->ops->member(
		    reclaim->arg, true, uid, peers_room(peers));
		return;
	}
	if (noted || !peers_has(peers, reclaim->peer, reclaim->node)) {
		put_map(reclaim, RECLAIM_ADDING,
		    peers_remove(peers, reclaim->peer) &&
			peers_add(peers, reclaim->peer, reclaim->node),
		    now);
		return;
	}
	reclaim->cleared = false;
	reclaim->joined = true;
	reclaim->backoff = 0;
	reclaim->ops->member(reclaim->arg, false, uid, peers_room(peers));
	next_peer(reclaim, now);
}

void
reclaim_cleared(struct reclaim *reclaim, uint64_t now)
{
	if (reclaim->state != RECLAIM_CLEARING)
		return;
	reclaim->cleared = true;
	handle_map(reclaim, now);
}

/*
 * Returns true if the entry's peer is gone: either its node has left the
 * cluster, or its node is our own, but this host has another peer name now.
 */
static bool
is_gone(const struct reclaim *reclaim, const struct peers_entry *entry)
{
	if (entry->peer == reclaim->peer)
		return false;
	return !nodes_has(reclaim->nodes, entry->node) ||
	    strcmp(entry->node, reclaim->node) == 0;
}

/*
 * Returns true if another host has noted that it takes over the ranges of
 * "peer". The note does not count if that host is no longer in the cluster's
 * list of peers.
 */
static bool
is_left_to_other(const struct reclaim *reclaim, uint64_t peer)
{
	uint64_t taker;

	return peers_taker(&reclaim->peers, peer, &taker) &&
	    taker != reclaim->peer && peers_has_peer(&reclaim->peers, taker);
}

/*
 * Looks for the next peer that is gone. Does nothing if the list of nodes lacks
 * our own node, because that list must then be wrong.
 */
static void
next_peer(struct reclaim *reclaim, uint64_t now)
{
	struct peers *peers = &reclaim->peers;
	struct peers_entry entry;
	uint32_t period;

	reclaim->taking = PEERNAME_UNKNOWN;
	reclaim->taken = false;
	for (; reclaim->complete && nodes_has(reclaim->nodes, reclaim->node) &&
	     reclaim->at < peers_count(peers);
	     reclaim->at++) {
		if (!peers_get(peers, reclaim->at, &entry) ||
		    !is_gone(reclaim, &entry))
			continue;
		if (!reclaim->surveyed) {
			reclaim->state = RECLAIM_SURVEYING;
			reclaim->ops->survey(reclaim->arg);
			return;
		}
		if (reclaim->ops->alive(reclaim->arg, entry.peer) ||
		    is_left_to_other(reclaim, entry.peer)) {
			reclaim->later = true;
			continue;
		}
		reclaim->taking = entry.peer;
		strlcpy(reclaim->taking_node, entry.node,
		    sizeof(reclaim->taking_node));
		reclaim->node_is_gone = strcmp(entry.node, reclaim->node) == 0;
		take_peer(reclaim, now);
		return;
	}
	period = reclaim->later ? AGAIN_MS : PERIOD_MS;
	wait_until(
	    reclaim, now + period + reclaim->ops->random(reclaim->arg, period));
}

/*
 * Asks the server whether the peer's node still exists, because our own list of
 * nodes may be outdated.
 */
static void
ask_node(struct reclaim *reclaim)
{
	char path[sizeof(NODE_OF) + NODE_NAME_MAX];

	snprintf(path, sizeof(path), NODE_OF, reclaim->taking_node);
	reclaim->state = RECLAIM_ASKING;
	reclaim->ops->request(reclaim->arg, "GET", path, NULL);
}

static void
handle_nodes(
    struct reclaim *reclaim, const char *data, size_t len, uint64_t now)
{
	size_t count;

	if (!node_list_count(data, len, &count)) {
		fail(reclaim, "the API server sent no list of nodes", now);
		return;
	}
	if (count == 0) {
		reclaim->node_is_gone = true;
		take_peer(reclaim, now);
		return;
	}
	reclaim->later = true;
	reclaim->at++;
	next_peer(reclaim, now);
}

/*
 * Takes over the ranges of a peer whose node is gone. Each call does the next
 * step: note the takeover in the list of peers, ask the API server once more
 * whether the node exists, take the ranges, remove the peer from the list.
 */
static void
take_peer(struct reclaim *reclaim, uint64_t now)
{
	struct peers *peers = &reclaim->peers;
	char name[PEERNAME_STRLEN];

	if (!is_noted(peers, reclaim->taking, reclaim->peer)) {
		put_map(reclaim, RECLAIM_NOTING,
		    peers_set_taker(peers, reclaim->taking, reclaim->peer),
		    now);
		return;
	}
	if (!reclaim->node_is_gone) {
		ask_node(reclaim);
		return;
	}
	peername_format(reclaim->taking, name);
	if (!reclaim->ops->owns(reclaim->arg, reclaim->taking)) {
		log_info("the node of peer %s is gone; removed the peer, which "
			 "owned no addresses, from the cluster's list",
		    name);
		reclaim->taken = true;
		handle_map(reclaim, now);
		return;
	}
	log_info("the node of peer %s is gone, so this host is taking over its "
		 "addresses",
	    name);
	reclaim->state = RECLAIM_TAKING;
	reclaim->ops->take(reclaim->arg, reclaim->taking);
}

void
reclaim_surveyed(struct reclaim *reclaim, bool ready, uint64_t now)
{
	if (reclaim->state != RECLAIM_SURVEYING)
		return;
	if (!ready) {
		wait_until(reclaim, now + NOT_READY_MS);
		return;
	}
	reclaim->surveyed = true;
	next_peer(reclaim, now);
}

void
reclaim_taken(struct reclaim *reclaim, const char *error, uint64_t now)
{
	if (reclaim->state != RECLAIM_TAKING)
		return;
	if (error != NULL) {
		fail(reclaim, error, now);
		return;
	}
	reclaim->taken = true;
	read_map(reclaim);
}

void
reclaim_abort(struct reclaim *reclaim, uint64_t now)
{
	if (reclaim->state == RECLAIM_SURVEYING ||
	    reclaim->state == RECLAIM_TAKING)
		wait_until(reclaim, now + BACKOFF_MS);
}

/*
 * Handles a PUT that conflicts with another change, and a missing ConfigMap.
 * Returns false if the server refused the request for another reason.
 */
static bool
answer_refused(struct reclaim *reclaim, unsigned status, uint64_t now)
{
	if (status == HTTP_CONFLICT) /* another peer changed the ConfigMap */
		wait_until(reclaim,
		    now + reclaim->ops->random(reclaim->arg, CONFLICT_MS));
	else if (status == HTTP_NOT_FOUND &&
	    reclaim->state == RECLAIM_READING) {
		reclaim->state = RECLAIM_CREATING;
		reclaim->ops->request(reclaim->arg, "POST", MAPS, NEW_MAP);
	} else
		return false;
	return true;
}

void
reclaim_hold(struct reclaim *reclaim, uint64_t until)
{
	reclaim->hold = until;
}

void
reclaim_done(struct reclaim *reclaim, unsigned status, const char *data,
    size_t len, const char *error, uint64_t now)
{
	enum reclaim_state was = reclaim->state;

	if (was == RECLAIM_IDLE)
		return;
	if (status != HTTP_OK && status != HTTP_CREATED) {
		if (!answer_refused(reclaim, status, now))
			fail(reclaim,
			    error == NULL ? "no answer from the API server"
					  : error,
			    now);
		return;
	}
	if (was == RECLAIM_ASKING) {
		handle_nodes(reclaim, data, len, now);
		return;
	}
	if (!peers_parse(&reclaim->peers, data, len)) {
		fail(reclaim, "ConfigMap kube-system/weave-net is malformed",
		    now);
		return;
	}
	guide_config_tell(reclaim->peers.map);
	switch (was) {
	case RECLAIM_NOTING:
		/* If the peer has come back meanwhile, it keeps its ranges. */
		if (!reclaim->ops->alive(reclaim->arg, reclaim->taking))
			take_peer(reclaim, now);
		else
			next_peer(reclaim, now);
		break;
	case RECLAIM_REMOVING:
		reclaim->backoff = 0;
		reclaim->at = 0;
		next_peer(reclaim, now);
		break;
	default:
		handle_map(reclaim, now);
	}
}
