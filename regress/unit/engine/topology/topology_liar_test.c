/*
 * A malicious peer spreads false topology records in the names of existing and
 * invented peers. The other nodes correct each other, but must soon stop
 * sending gossip about these records.
 */
#include <stdlib.h>
#include <string.h>

#include "regress/lib/test.h"
#include "regress/lib/vectors/topology_vectors.h"
#include "weaved/engine/mesh/nameset.h"
#include "weaved/engine/topology/delta.h"

#define NODES 4
/* name of the first node; the other nodes' names follow it */
#define NAME UINT64_C(0x0a0000000001)
#define SEEDS 300
#define LIES 10
#define WAITING_MAX 4096
#define DELIVERIES_MAX 2000

enum kind {
	GOSSIP,
	DELTA,
	QUESTION
};

struct message {
	enum kind kind;
	uint64_t from;
	size_t to;
	struct gob_encoder enc;
};

static struct topology *nodes[NODES];
static struct message waiting[WAITING_MAX];
static size_t nwaiting;
static uint64_t state, now;
static bool with_delta; /* some of the messages are topology news */

static uint32_t
chance(void *arg, uint32_t bound)
{
	state = state * UINT64_C(6364136223846793005) + 1442695040888963407u;
	return (uint32_t)(state >> 33) % bound;
}

static struct message *
message_new(enum kind kind, uint64_t from, size_t to)
{
	struct message *message = &waiting[nwaiting++];

	ATF_REQUIRE(nwaiting < WAITING_MAX);
	message->kind = kind;
	message->from = from;
	message->to = to;
	gob_encode_init(&message->enc, TOPOLOGY_UPDATE_MAX);
	return message;
}

static void
post(struct topology *from, size_t to, const uint64_t *peer_ids, size_t n)
{
	struct nameset sorted = {0};
	enum kind kind = with_delta && chance(NULL, 3) > 0 ? DELTA : GOSSIP;
	struct message *message =
	    message_new(kind, topology_self(from)->peer_id, to);
	size_t at = 0;

	nameset_add_all(&sorted, peer_ids, n);
	if (kind == DELTA)
		ATF_REQUIRE(delta_encode(from, sorted.peer_ids, sorted.count,
		    &at, false, &message->enc));
	else
		ATF_REQUIRE(
		    topology_encode(from, peer_ids, n, &at, &message->enc));
	nameset_free(&sorted);
}

static void
ask(size_t from, size_t to)
{
	struct message *message = message_new(QUESTION, NAME + from, to);

	ATF_REQUIRE(delta_list(nodes[from], &message->enc));
}

static void
answer(size_t from, size_t to, const uint8_t *list, size_t len)
{
	struct message *message = message_new(DELTA, NAME + from, to);
	uint64_t after = 0;

	ATF_REQUIRE(
	    delta_answer(nodes[from], list, len, &after, &message->enc));
	ATF_REQUIRE_EQ(0, after);
}

static void
send_all(size_t from, const uint64_t *peer_ids, size_t n)
{
	for (size_t i = 0; i < NODES; i++)
		if (i != from)
			post(nodes[from], i, peer_ids, n);
}

/* Merges a message and passes on the news, as gossip.c does. */
static void
take(enum kind kind, size_t to, uint64_t from, const uint8_t *data, size_t len)
{
	struct topology *topo = nodes[to];
	struct topology_update update;
	uint64_t peer_ids[2 * NODES + 8];
	struct delta_wants wants = {0};
	size_t n = 0;
	char cause[128];

	if (kind == DELTA)
		ATF_REQUIRE(delta_merge(topo, from, data, len, &update, &wants,
		    cause, sizeof(cause)));
	else
		ATF_REQUIRE(topology_merge(
		    topo, from, data, len, &update, cause, sizeof(cause)));
	if (wants.count > 0 && from < NAME + NODES)
		ask(to, from - NAME);
	delta_wants_free(&wants);
	if (topology_resolve_short_id(topo) || update.self_raised ||
	    update.noutdone > 0)
		peer_ids[n++] = topology_self(topo)->peer_id;
	ATF_REQUIRE(update.nfresh + update.noutdone < NODES + 4);
	for (size_t i = 0; i < update.nfresh; i++)
		peer_ids[n++] = update.fresh[i];
	for (size_t i = 0; i < update.noutdone; i++)
		peer_ids[n++] = update.outdone[i];
	topology_update_free(&update);
	if (n > 0)
		send_all(to, peer_ids, n);
}

static void
deliver(void)
{
	size_t at = chance(NULL, (uint32_t)nwaiting);
	struct message message = waiting[at];

	waiting[at] = waiting[--nwaiting];
	now += chance(NULL, 3000);
	topology_tick(nodes[message.to], now);
	if (message.kind == QUESTION)
		answer(message.to, message.from - NAME, message.enc.data,
		    message.enc.len);
	else
		take(message.kind, message.to, message.from, message.enc.data,
		    message.enc.len);
	gob_encode_free(&message.enc);
}

static void
fall_silent(uint64_t seed)
{
	unsigned delivered = 0;

	for (; nwaiting > 0 && delivered < DELIVERIES_MAX; delivered++)
		deliver();
	ATF_REQUIRE_MSG(delivered < DELIVERIES_MAX, "seed %llu: no end",
	    (unsigned long long)seed);
}

/*
 * Sends a false record to a random node. The record is about one of the nodes
 * or about a peer that does not exist.
 */
static void
lie(void)
{
	uint64_t peer_id = NAME + chance(NULL, NODES + 1);
	uint64_t uid = 1 + chance(NULL, 5);
	struct topology *forged = topology_new(peer_id, "x", uid, chance, NULL);

	ATF_REQUIRE(forged != NULL);
	for (uint32_t i = chance(NULL, 12); i > 0; i--) {
		uint64_t peer = NAME + chance(NULL, NODES);

		if (peer != peer_id)
			topology_connect(forged, peer, "10.0.0.9:6783", true);
	}
	post(forged, chance(NULL, NODES), &peer_id, 1);
	topology_free(forged);
}

/* Sends a false record with a version that no honest peer ever reaches. */
static void
lie_far(void)
{
	char name[PEER_ID_STRLEN], version[24];
	uint64_t from = NAME + chance(NULL, NODES + 1);
	const char *uid = chance(NULL, 2) == 0 ? "1" : "9";
	size_t to = chance(NULL, NODES);
	json_t *peers;
	uint8_t *payload;
	size_t len;

	snprintf(version, sizeof(version), "%llu",
	    (unsigned long long)(chance(NULL, 9) + 1) << 40);
	peers = json_pack("[{s:s,s:s,s:s,s:s,s:i,s:b,s:[]}]", "name",
	    peer_id_format(NAME + chance(NULL, NODES + 1), name), "nickname",
	    "far", "uid", uid, "version", version, "short_id", 1,
	    "has_short_id", 1, "connections");
	payload = peers_payload(peers, &len);
	take(GOSSIP, to, from, payload, len);
	free(payload);
	json_decref(peers);
}

/* Each node sends its records to all others, as real nodes do every 30 s. */
static void
send_everything(void)
{
	uint64_t peer_ids[NODES + 1];

	for (size_t i = 0; i <= NODES; i++)
		peer_ids[i] = NAME + i;
	for (size_t i = 0; i < NODES; i++)
		send_all(i, peer_ids, NODES + 1);
}

/*
 * Each node asks all others for news. Outside this test, nodes do so only if
 * the hashes of their records differ.
 */
static void
ask_everything(void)
{
	for (size_t i = 0; i < NODES; i++)
		for (size_t j = 0; j < NODES; j++)
			if (i != j)
				ask(i, j);
}

static void
start(void)
{
	uint64_t peer_id;

	for (size_t i = 0; i < NODES; i++) {
		nodes[i] = topology_new(NAME + i, "n", 1 + i, chance, NULL);
		ATF_REQUIRE(nodes[i] != NULL);
		for (size_t j = 0; j < NODES; j++) {
			peer_id = NAME + j;
			if (j == i)
				continue;
			topology_add(nodes[i], peer_id, "n", 1 + j, false, 0);
			ATF_REQUIRE(topology_hold(nodes[i], peer_id));
			ATF_REQUIRE(topology_connect(
			    nodes[i], peer_id, "10.0.0.1:6783", i < j));
			ATF_REQUIRE(
			    topology_set_established(nodes[i], peer_id, true));
		}
	}
	for (size_t i = 0; i < NODES; i++) {
		peer_id = NAME + i;
		send_all(i, &peer_id, 1);
	}
}

/*
 * Requires that this peer's record has the same content on all nodes that have
 * the same version of that record.
 */
static void
compare(uint64_t seed, uint64_t peer_id)
{
	const struct topology_peer *first = NULL, *peer;

	for (size_t i = 0; i < NODES; i++) {
		peer = topology_find(nodes[i], peer_id);
		if (peer == NULL || peer->nconns == 0)
			continue;
		if (first == NULL)
			first = peer;
		if (first->version != peer->version || first->uid != peer->uid)
			continue;
		ATF_CHECK_EQ_MSG(first->nconns, peer->nconns, "seed %llu",
		    (unsigned long long)seed);
		for (size_t j = 0; j < peer->nconns; j++)
			ATF_CHECK_EQ_MSG(first->conns[j].peer,
			    peer->conns[j].peer, "seed %llu",
			    (unsigned long long)seed);
	}
}

static void
run(void)
{
	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		state = seed;
		start();
		fall_silent(seed);
		for (int i = 0; i < LIES; i++) {
			if (chance(NULL, 4) == 0)
				lie_far();
			else
				lie();
			if (chance(NULL, 2) == 0)
				fall_silent(seed);
		}
		fall_silent(seed);
		if (with_delta)
			ask_everything();
		else
			send_everything();
		fall_silent(seed);
		for (uint64_t i = 0; i <= NODES; i++)
			compare(seed, NAME + i);
		for (size_t i = 0; i < NODES; i++)
			topology_free(nodes[i]);
	}
}

TEST(topology_recovers_when_liar_stops)
{
	run();
}

TEST(delta_topology_recovers_when_liar_stops)
{
	with_delta = true;
	run();
}
