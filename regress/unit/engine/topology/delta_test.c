/*
 * Topology news (delta.h) must have the same effect as Weave Net's gossip. To
 * test this, a node tells two others about changes in the mesh: one by gossip,
 * the other one by news. Afterwards both must know the same.
 */
#include <stdlib.h>
#include <string.h>

#include "regress/lib/test.h"
#include "weaved/engine/topology/delta.h"
#include "weaved/engine/connection/wire.h"

#define NODES 8
#define NAME UINT64_C(0x0a0000000001)
#define SEEDS 300
#define STEPS 60

static uint64_t state, now;

static uint32_t
chance(void *arg, uint32_t bound)
{
	state = state * UINT64_C(6364136223846793005) + 1442695040888963407u;
	return (uint32_t)(state >> 33) % bound;
}

/* Returns one of only 4 numbers, so that some nodes get the same short id. */
static uint32_t
few(void *arg, uint32_t bound)
{
	return chance(NULL, 4);
}

static struct topology *
node_new(uint64_t peer_id, const char *nickname, uint64_t uid)
{
	struct topology *topo = topology_new(peer_id, nickname, uid, few, NULL);

	ATF_REQUIRE(topo != NULL);
	return topo;
}

/* Restarts or renames the node, or changes one of its connections. */
static void
change(struct topology **node, uint64_t *uid)
{
	uint64_t peer_id = topology_self(*node)->peer_id;
	uint64_t peer = NAME + chance(NULL, NODES);
	char addr[ENDPOINT_STRLEN];

	topology_tick(*node, now);
	if (chance(NULL, 40) == 0) {
		topology_free(*node);
		*node = node_new(peer_id, "again", ++*uid);
	} else if (chance(NULL, 40) == 0) {
		topology_set_nickname(*node, "renamed");
	} else if (peer == peer_id) {
		return;
	} else if (topology_conn_find(topology_self(*node), peer) == NULL) {
		endpoint_format(
		    (struct endpoint){.addr = ipaddr_from_ipv4(chance(NULL, 9)),
			.port = 6783},
		    addr);
		topology_connect(*node, peer, addr, chance(NULL, 2) == 0);
	} else if (chance(NULL, 2) == 0) {
		topology_set_established(*node, peer, chance(NULL, 4) > 0);
	} else {
		topology_disconnect(*node, peer);
	}
}

static void
merge(struct topology *to, uint64_t from, const struct gob_encoder *enc)
{
	struct topology_update update;
	char cause[128];

	ATF_REQUIRE_MSG(topology_merge(to, from, enc->data, enc->len, &update,
			    cause, sizeof(cause)),
	    "%s", cause);
	topology_update_free(&update);
}

static void
gossip(const struct topology *from, struct topology *to,
    const uint64_t *peer_ids, size_t n)
{
	struct gob_encoder enc;
	size_t at = 0;

	gob_encode_init(&enc, 2 * TOPOLOGY_UPDATE_MAX);
	ATF_REQUIRE(topology_encode(from, peer_ids, n, &at, &enc));
	merge(to, topology_self(from)->peer_id, &enc);
	gob_encode_free(&enc);
}

/* Returns true if the receiver must ask for what it missed. */
static bool
take_delta(struct topology *to, uint64_t from, const struct gob_encoder *enc)
{
	struct topology_update update;
	struct delta_wants wants = {0};
	char cause[128];
	bool behind;

	ATF_REQUIRE_MSG(delta_merge(to, from, enc->data, enc->len, &update,
			    &wants, cause, sizeof(cause)),
	    "%s", cause);
	topology_update_free(&update);
	behind = delta_wants_prune(to, &wants);
	delta_wants_free(&wants);
	return behind;
}

static bool
delta(struct topology *from, struct topology *to, const uint64_t *peer_ids,
    size_t n, size_t *bytes)
{
	struct gob_encoder enc;
	size_t at = 0;
	bool behind;

	gob_encode_init(&enc, 2 * TOPOLOGY_UPDATE_MAX);
	ATF_REQUIRE(delta_encode(from, peer_ids, n, &at, false, &enc));
	ATF_REQUIRE_EQ(n, at);
	behind = take_delta(to, topology_self(from)->peer_id, &enc);
	*bytes += enc.len;
	gob_encode_free(&enc);
	return behind;
}

static void
ask(struct topology *from, struct topology *to)
{
	struct gob_encoder list, answer;
	uint64_t after = 0;

	gob_encode_init(&list, TOPOLOGY_UPDATE_MAX);
	gob_encode_init(&answer, 2 * TOPOLOGY_UPDATE_MAX);
	ATF_REQUIRE(delta_list(from, &list));
	ATF_REQUIRE(delta_answer(to, list.data, list.len, &after, &answer));
	ATF_CHECK_EQ(0, after);
	ATF_CHECK(!take_delta(from, topology_self(to)->peer_id, &answer));
	gob_encode_free(&list);
	gob_encode_free(&answer);
}

static void
compare_peers(const struct topology_peer *a, const struct topology_peer *b)
{
	ATF_CHECK_EQ(a->peer_id, b->peer_id);
	ATF_CHECK_EQ(a->uid, b->uid);
	ATF_CHECK_EQ(a->version, b->version);
	ATF_CHECK_EQ(a->has_short_id, b->has_short_id);
	ATF_CHECK_EQ(a->short_id, b->short_id);
	ATF_CHECK_STREQ(a->nickname, b->nickname);
	ATF_REQUIRE_EQ(a->nconns, b->nconns);
	for (size_t i = 0; i < a->nconns; i++) {
		ATF_CHECK_EQ(a->conns[i].peer, b->conns[i].peer);
		ATF_CHECK_EQ(a->conns[i].outbound, b->conns[i].outbound);
		ATF_CHECK_EQ(a->conns[i].established, b->conns[i].established);
		ATF_CHECK_STREQ(a->conns[i].addr, b->conns[i].addr);
	}
}

/*
 * Checks the owner of each short id: of the peers that have the id, the one
 * with the lowest name must own it.
 */
static void
check_short_ids(const struct topology *topo)
{
	const struct topology_peer *peer;

	for (uint16_t id = 0; id < 4; id++) {
		peer = topology_first(topo);
		while (peer != NULL &&
		    (!peer->has_short_id || peer->short_id != id))
			peer = topology_next(peer);
		ATF_CHECK_EQ(peer == NULL ? PEER_ID_UNKNOWN : peer->peer_id,
		    topology_short_id_owner(topo, id));
	}
}

/* Skips peers that are known only by name. */
static const struct topology_peer *
described(const struct topology_peer *peer)
{
	while (peer != NULL && peer->uid == 0)
		peer = topology_next(peer);
	return peer;
}

static void
compare(const struct topology *a, const struct topology *b)
{
	const struct topology_peer *x = described(topology_first(a));
	const struct topology_peer *y = described(topology_first(b));

	ATF_CHECK_EQ(topology_count_edges(a), topology_count_edges(b));
	while (x != NULL && y != NULL) {
		compare_peers(x, y);
		x = described(topology_next(x));
		y = described(topology_next(y));
	}
	ATF_REQUIRE(x == NULL && y == NULL);
}

/*
 * The hub tells both "plain" and "brief" the records of some random peers. If
 * "brief" notices that it lacks something, it asks the hub for everything that
 * is newer there. In this case, the hub also tells "plain" all records, so that
 * "plain" and "brief" still know the same.
 */
static void
gossip_from_hub(struct topology *hub, struct topology *plain,
    struct topology *brief, size_t *bytes, unsigned *asked)
{
	uint64_t peer_ids[NODES + 1], *all;
	size_t n = 0, count;

	for (uint64_t i = 0; i < NODES; i++)
		if (chance(NULL, 3) > 0)
			peer_ids[n++] = NAME + i;
	gossip(hub, plain, peer_ids, n);
	if (!delta(hub, brief, peer_ids, n, bytes))
		return;
	(*asked)++;
	ask(brief, hub);
	ATF_REQUIRE((all = topology_peer_ids(hub, &count)) != NULL);
	gossip(hub, plain, all, count);
	free(all);
}

TEST(deltas_give_same_topology_as_gossip)
{
	struct topology *nodes[NODES], *hub, *plain, *brief;
	uint64_t uid = 100, peer_id;
	size_t bytes = 0;
	unsigned asked = 0;

	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		state = seed;
		hub = node_new(0x99, "hub", 1);
		plain = node_new(0x98, "", 2);
		/* let "brief" draw the same short id as "plain" */
		state = seed;
		chance(NULL, 4);
		brief = node_new(0x98, "", 2);
		for (size_t i = 0; i < NODES; i++)
			nodes[i] = node_new(NAME + i, "n", ++uid);
		for (int i = 0; i < STEPS; i++) {
			size_t at = chance(NULL, NODES);

			now += chance(NULL, 4000);
			topology_tick(hub, now);
			topology_tick(brief, now);
			change(&nodes[at], &uid);
			peer_id = NAME + at;
			gossip(nodes[at], hub, &peer_id, 1);
			if (chance(NULL, 2) == 0)
				gossip_from_hub(
				    hub, plain, brief, &bytes, &asked);
			compare(plain, brief);
			check_short_ids(brief);
		}
		for (size_t i = 0; i < NODES; i++)
			topology_free(nodes[i]);
		topology_free(hub);
		topology_free(plain);
		topology_free(brief);
	}
	printf("%zu bytes, asked %u times\n", bytes, asked);
	ATF_CHECK(asked > 0);
}

/*
 * A short message is enough to announce a large new record, or to send a few
 * changes of that record.
 */
TEST(large_record_needs_only_short_messages)
{
	struct topology *node = node_new(NAME, "n", 1);
	struct topology *other = node_new(0x98, "", 2);
	const uint64_t peer_id = NAME;
	size_t bytes = 0;

	for (uint64_t i = 1; i <= 300; i++)
		ATF_REQUIRE(
		    topology_connect(node, NAME + i, "1.2.3.4:5", true));
	ATF_CHECK(delta(node, other, &peer_id, 1, &bytes));
	ATF_CHECK_MSG(bytes < 100, "%zu", bytes);
	ask(other, node);
	compare_peers(topology_self(node), topology_find(other, NAME));
	bytes = 0;
	topology_tick(node, 60000);
	ATF_REQUIRE(topology_set_established(node, NAME + 7, true));
	ATF_REQUIRE(topology_disconnect(node, NAME + 9));
	ATF_CHECK(!delta(node, other, &peer_id, 1, &bytes));
	ATF_CHECK_MSG(bytes < 100, "%zu", bytes);
	compare_peers(topology_self(node), topology_find(other, NAME));
	topology_free(node);
	topology_free(other);
}

/* An answer that does not fit into one message continues in the next one. */
TEST(long_answer_continues_in_next_message)
{
	struct topology *hub = node_new(1, "hub", 1), *node;
	struct topology *other = node_new(2, "", 2);
	struct gob_encoder list, answer;
	uint64_t after = 0, peer_id;
	unsigned messages = 0;

	for (uint64_t i = 0; i < 200; i++) {
		peer_id = NAME + i;
		node = node_new(peer_id, "n", 5 + i);
		for (uint64_t j = 0; j < 400; j++)
			topology_connect(node, NAME + 500 + j,
			    "123.123.123.123:12345", false);
		gossip(node, hub, &peer_id, 1);
		topology_free(node);
	}
	do {
		gob_encode_init(&list, TOPOLOGY_UPDATE_MAX);
		gob_encode_init(&answer, 2 * TOPOLOGY_UPDATE_MAX);
		ATF_REQUIRE(delta_list(other, &list));
		ATF_REQUIRE(
		    delta_answer(hub, list.data, list.len, &after, &answer));
		ATF_CHECK(answer.len <= TOPOLOGY_UPDATE_MAX);
		ATF_CHECK(!take_delta(other, 1, &answer));
		gob_encode_free(&list);
		gob_encode_free(&answer);
		ATF_REQUIRE(++messages < 10);
	} while (after != 0);
	ATF_CHECK(messages > 1);
	for (uint64_t i = 0; i < 200; i++)
		compare_peers(topology_find(hub, NAME + i),
		    topology_find(other, NAME + i));
	topology_free(hub);
	topology_free(other);
}

/*
 * Merges an example that was made from the description in protocol.md: one
 * connection of a peer has ended, a second one has become established, and a
 * third one is new.
 */
TEST(documented_example_merges)
{
	struct topology *node = node_new(NAME + 1, "peer", 5);
	struct topology *other = node_new(0x98, "", 2);
	const struct topology_peer *peer;
	const uint64_t peer_id = NAME + 1;
	struct gob_encoder enc;
	uint8_t data[512];
	size_t bytes = 0;
	FILE *file;
	char path[1024];

	for (uint64_t i = 0; i < 9; i++)
		topology_connect(node, NAME + i, "1.2.3.4:5", true);
	ATF_REQUIRE(delta(node, other, &peer_id, 1, &bytes));
	ask(other, node);
	snprintf(path, sizeof(path), "%s/regress/fuzz/corpus/delta/changes",
	    getenv("WEAVED_SRCDIR"));
	ATF_REQUIRE((file = fopen(path, "r")) != NULL);
	gob_encode_init(&enc, sizeof(data));
	gob_encode_raw(&enc, data, fread(data, 1, sizeof(data), file));
	fclose(file);
	ATF_CHECK(!take_delta(other, peer_id, &enc));
	gob_encode_free(&enc);
	peer = topology_find(other, peer_id);
	ATF_CHECK_EQ(12, peer->version);
	ATF_CHECK_EQ(9, peer->nconns);
	ATF_CHECK(topology_conn_find(peer, NAME + 2) == NULL);
	ATF_CHECK(topology_conn_find(peer, NAME + 4)->established);
	ATF_CHECK(topology_conn_find(peer, NAME + 20) != NULL);
	topology_free(node);
	topology_free(other);
}

/* Messages that end early or repeat a record are refused. */
TEST(malformed_delta_is_refused)
{
	struct topology *node = node_new(NAME, "n", 1);
	struct topology *other = node_new(0x98, "", 2);
	const uint64_t peer_id = NAME;
	struct topology_update update;
	struct gob_encoder enc;
	size_t from = 0, len;
	struct delta_wants wants = {0};
	char cause[128];

	topology_connect(node, NAME + 1, "1.2.3.4:5", true);
	topology_connect(node, NAME + 2, "1.2.3.4:5", true);
	gob_encode_init(&enc, TOPOLOGY_UPDATE_MAX);
	ATF_REQUIRE(delta_encode(node, &peer_id, 1, &from, true, &enc));
	for (len = 1; len < enc.len; len++)
		ATF_CHECK(!delta_merge(other, NAME, enc.data, len, &update,
		    &wants, cause, sizeof(cause)));
	ATF_CHECK_STREQ("bad topology delta: unexpected end", cause);
	/* The same record twice */
	from = 0;
	ATF_REQUIRE(delta_encode(node, &peer_id, 1, &from, true, &enc));
	ATF_CHECK(!delta_merge(other, NAME, enc.data, enc.len, &update, &wants,
	    cause, sizeof(cause)));
	ATF_CHECK_STREQ("bad topology delta: names out of order", cause);
	ATF_CHECK_EQ(1, topology_count(other));
	gob_encode_free(&enc);
	topology_free(node);
	topology_free(other);
}

/* A message can have more records than we can keep in memory. */
TEST(excess_records_are_left_out)
{
	struct topology *other = node_new(0x98, "", 2);
	struct topology_update update;
	struct delta_wants wants = {0};
	struct gob_encoder enc;
	uint8_t record[PEER_ID_LEN + 8 + 8 + TOPOLOGY_CHECK_LEN + 4 + 6] = {0};
	char cause[128];

	record[PEER_ID_LEN + 7] = record[PEER_ID_LEN + 15] = 1;
	record[sizeof(record) - 7] = 6; /* length of the contents */
	gob_encode_init(&enc, WIRE_BODY_MAX);
	for (size_t i = 0; i < 2 * TOPOLOGY_RECORDS_MAX; i++) {
		peer_id_put(NAME + i, record);
		gob_encode_raw(&enc, record, sizeof(record));
	}
	ATF_REQUIRE(!enc.failed);
	ATF_REQUIRE_MSG(delta_merge(other, NAME, enc.data, enc.len, &update,
			    &wants, cause, sizeof(cause)),
	    "%s", cause);
	ATF_CHECK_EQ(TOPOLOGY_PEERS_MAX, topology_count(other));
	ATF_CHECK(update.left_out <= TOPOLOGY_RECORDS_MAX);
	topology_update_free(&update);
	gob_encode_free(&enc);
	topology_free(other);
}
