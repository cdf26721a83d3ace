#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "regress/lib/test.h"
#include "regress/lib/vectors/topology_vectors.h"
#include "regress/lib/vectors/vectors.h"

#define SELF UINT64_C(0x0a0000000001)

static struct topology *
lonely(void)
{
	struct topology *topo =
	    topology_new(SELF, "self", 1001, peers_random, NULL);

	ATF_REQUIRE(topo != NULL);
	return topo;
}

/*
 * Copies everything that topo knows into an empty topology by encoding and
 * decoding it.
 */
static void
copy_all(const struct topology *topo, struct topology *to)
{
	struct topology_update update;
	struct gob_encoder enc;
	uint64_t *peer_ids;
	size_t count, from = 0;
	char cause[128];

	ATF_REQUIRE((peer_ids = topology_peer_ids(topo, &count)) != NULL);
	while (from < count) {
		gob_encode_init(&enc, 2 * TOPOLOGY_UPDATE_MAX);
		ATF_REQUIRE(
		    topology_encode(topo, peer_ids, count, &from, &enc));
		ATF_REQUIRE(enc.len <= TOPOLOGY_UPDATE_MAX);
		ATF_REQUIRE_MSG(topology_merge(to, PEER_ID_UNKNOWN, enc.data,
				    enc.len, &update, cause, sizeof(cause)),
		    "%s", cause);
		topology_update_free(&update);
		gob_encode_free(&enc);
	}
	free(peer_ids);
}

TEST(gossip_matches_vectors)
{
	json_t *file = vectors_load("topology_gossip.json");
	json_t *c;
	struct topology *topo, *copy;
	struct topology_update update;
	size_t i, len;
	char cause[128];

	json_array_foreach(vectors_get(file, "messages"), i, c) {
		uint8_t *payload = vectors_bytes(c, "payload", &len);

		topo = topology_new(0x99, "x", 1, peers_random, NULL);
		ATF_REQUIRE_MSG(topology_merge(topo, PEER_ID_UNKNOWN, payload,
				    len, &update, cause, sizeof(cause)),
		    "%s: %s", vectors_text(c, "label"), cause);
		ATF_CHECK_EQ(
		    update.nfresh, json_array_size(vectors_get(c, "peers")));
		topology_update_free(&update);
		copy = peers_topology(vectors_get(c, "peers"), SELF);
		copy_all(topo, copy);
		ATF_CHECK_EQ(topology_count(copy), topology_count(topo));
		topology_free(topo);
		topology_free(copy);
		free(payload);
	}
	json_decref(file);
}

static void
check_names(const json_t *want, const uint64_t *got, size_t count)
{
	json_t *name;
	uint64_t n;
	size_t i, j;

	ATF_CHECK_EQ(json_array_size(want), count);
	json_array_foreach(want, i, name) {
		ATF_REQUIRE(peer_id_parse(json_string_value(name), &n));
		for (j = 0; j < count && got[j] != n; j++)
			;
		ATF_CHECK(j < count);
	}
}

static void
check_merge(const json_t *c)
{
	struct topology_update update;
	struct topology *topo, *copy;
	const char *label = vectors_text(c, "label");
	size_t len;
	uint8_t *data = vectors_bytes(c, "update", &len);
	uint64_t *removed;
	char cause[128];

	topo = peers_topology(vectors_get(c, "before"), peers_name(c, "self"));
	ATF_REQUIRE(topology_merge(
	    topo, PEER_ID_UNKNOWN, data, len, &update, cause, sizeof(cause)));
	check_names(
	    vectors_get(c, "named_in_update"), update.named, update.nnamed);
	check_names(
	    vectors_get(c, "newly_learnt"), update.fresh, update.nfresh);
	topology_update_free(&update);
	ATF_CHECK_MSG(peers_compare(topo, vectors_get(c, "after"))[0] == '\0',
	    "%s: %s", label, peers_compare(topo, vectors_get(c, "after")));
	copy = topology_new(0x99, "x", 1, peers_random, NULL);
	copy_all(topo, copy);
	ATF_CHECK_EQ(topology_count(copy), topology_count(topo) + 1);
	topology_collect(topo, &removed);
	free(removed);
	ATF_CHECK_MSG(
	    peers_compare(topo, vectors_get(c, "after_gc"))[0] == '\0',
	    "%s, collected", label);
	topology_free(topo);
	topology_free(copy);
	free(data);
}

TEST(merge_matches_vectors)
{
	json_t *file = vectors_load("topology_merge.json"), *c;
	size_t i;

	json_array_foreach(vectors_get(file, "cases"), i, c) {
		/*
		 * Skip one case, a false record about the node itself. The
		 * original Weave router ignores it, but weaved replaces it with
		 * a newer record; see false_record in neighbours_test.c.
		 */
		if (strcmp(vectors_text(c, "label"),
			"ourself with our own uid and higher version: "
			"ignored") != 0)
			check_merge(c);
	}
	json_decref(file);
}

static json_t *
peer_json(const char *name, uint64_t uid, uint64_t version)
{
	char u[24], v[24];

	snprintf(u, sizeof(u), "%llu", (unsigned long long)uid);
	snprintf(v, sizeof(v), "%llu", (unsigned long long)version);
	return json_pack("{s:s,s:s,s:s,s:s,s:i,s:b,s:[]}", "name", name,
	    "nickname", "n", "uid", u, "version", v, "short_id", 1,
	    "has_short_id", 1, "connections");
}

static bool
merge_json(struct topology *topo, json_t *peers, struct topology_update *update,
    char *cause, size_t size)
{
	size_t len;
	uint8_t *payload = peers_payload(peers, &len);
	bool ok;

	ok = topology_merge(
	    topo, PEER_ID_UNKNOWN, payload, len, update, cause, size);
	free(payload);
	json_decref(peers);
	return ok;
}

/*
 * If a peer has a newer record of us than we have, we raise our version above
 * that record's. But we ignore a false record with a version so high that other
 * nodes would accept no higher one.
 */
TEST(hostile_version_is_ignored)
{
	struct topology *topo = lonely();
	struct topology_update update;
	char cause[128];

	ATF_REQUIRE(merge_json(topo,
	    json_pack("[o]", peer_json("0a:00:00:00:00:01", 5, UINT64_MAX)),
	    &update, cause, sizeof(cause)));
	ATF_CHECK(!update.self_raised);
	ATF_CHECK_EQ(update.hostile, 1);
	ATF_CHECK_EQ(topology_self(topo)->version, 0);
	topology_update_free(&update);
	/*
	 * A version above this one would be too high for other nodes to accept.
	 */
	ATF_REQUIRE(merge_json(topo,
	    json_pack("[o]",
		peer_json("0a:00:00:00:00:01", 5, (UINT64_C(1) << 63) - 1)),
	    &update, cause, sizeof(cause)));
	ATF_CHECK(!update.self_raised);
	ATF_CHECK_EQ(topology_self(topo)->version, 0);
	topology_update_free(&update);
	ATF_REQUIRE(merge_json(topo,
	    json_pack("[o]", peer_json("0a:00:00:00:00:01", 5, 70)), &update,
	    cause, sizeof(cause)));
	ATF_CHECK(update.self_raised);
	ATF_CHECK_EQ(topology_self(topo)->version, 71);
	topology_update_free(&update);
	topology_free(topo);
}

/*
 * Somebody may invent a record of a peer with a huge version, so that the
 * peer's real records look old. Such a record must be ignored.
 */
TEST(huge_version_is_ignored)
{
	static const uint64_t versions[] = {
	    UINT64_MAX, 7, UINT64_MAX, UINT64_C(1) << 63, UINT64_C(1) << 62, 8};
	struct topology *topo = lonely();
	struct topology_update update;
	size_t hostile = 0;
	char cause[128];

	for (size_t i = 0; i < sizeof(versions) / sizeof(versions[0]); i++) {
		ATF_REQUIRE(merge_json(topo,
		    json_pack(
			"[o]", peer_json("0a:00:00:00:00:02", 5, versions[i])),
		    &update, cause, sizeof(cause)));
		hostile += update.hostile;
		ATF_CHECK_EQ(update.nfresh, versions[i] < 9);
		ATF_CHECK_EQ(topology_count(topo), i == 0 ? 1 : 2);
		topology_update_free(&update);
	}
	ATF_CHECK_EQ(4, hostile);
	topology_free(topo);
}

/*
 * No real record has the UID 0. Even after an invented one, the peer's version
 * must not grow by any amount.
 */
TEST(hostile_version_is_ignored_after_uid_0)
{
	static const struct {
		uint64_t uid, version;
		bool taken;
	} records[] = {{5, 7, true}, {0, 8, true},
	    {5, UINT64_C(1) << 62, false}, {5, 9, true}};
	struct topology *topo = lonely();
	struct topology_update update;
	char cause[128];

	for (size_t i = 0; i < sizeof(records) / sizeof(records[0]); i++) {
		ATF_REQUIRE(merge_json(topo,
		    json_pack("[o]",
			peer_json("0a:00:00:00:00:02", records[i].uid,
			    records[i].version)),
		    &update, cause, sizeof(cause)));
		ATF_CHECK_EQ(update.nfresh, records[i].taken);
		topology_update_free(&update);
	}
	topology_free(topo);
}

/*
 * Sends a record of peer 0a:00:00:00:00:02 by way of the peer "from". Returns
 * true if it was accepted.
 */
static bool
sent_by(struct topology *topo, uint64_t from, uint64_t version)
{
	struct topology_update update = {0};
	char cause[128];
	size_t len;
	json_t *peers =
	    json_pack("[o]", peer_json("0a:00:00:00:00:02", 5, version));
	uint8_t *payload = peers_payload(peers, &len);
	bool taken;

	taken = !topology_is_noop(topo, payload, len) &&
	    topology_merge(
		topo, from, payload, len, &update, cause, sizeof(cause)) &&
	    update.nfresh == 1;
	topology_update_free(&update);
	free(payload);
	json_decref(peers);
	return taken;
}

/*
 * If the first record that we receive about a peer is false, only that peer
 * itself can correct the record.
 */
TEST(only_owner_corrects_false_first_record)
{
	const uint64_t owner = UINT64_C(0x0a0000000002), other = owner + 1;
	const uint64_t lie = UINT64_C(1) << 62;
	struct topology *topo = lonely();

	ATF_CHECK(sent_by(topo, other, lie));
	for (int i = 0; i < 2; i++)
		ATF_CHECK(!sent_by(topo, other, 8));
	ATF_CHECK(sent_by(topo, owner, 8));
	ATF_CHECK_EQ(topology_find(topo, owner)->version, 8);
	ATF_CHECK(!sent_by(topo, other, lie));
	/* an old record that arrives late */
	ATF_CHECK(!sent_by(topo, owner, 7));
	ATF_CHECK(sent_by(topo, other, 9));
	/*
	 * The peer "owner" is an original Weave router. It has accepted the
	 * false record about itself, and continues from that record's version.
	 */
	ATF_CHECK(sent_by(topo, owner, lie + 1));
	ATF_CHECK(!sent_by(topo, owner, UINT64_MAX));
	topology_free(topo);
}

static void
merge_peers(struct topology *topo, uint64_t count)
{
	struct topology_update update;
	json_t *peers = json_array();
	char cause[128], name[PEER_ID_STRLEN];

	for (uint64_t i = 0; i < count; i++)
		json_array_append_new(
		    peers, peer_json(peer_id_format(0x100 + i, name), 1, 1));
	ATF_REQUIRE(merge_json(topo, peers, &update, cause, sizeof(cause)));
	topology_update_free(&update);
}

/* Even if the topology is full, a neighbour gets a place in it. */
TEST(neighbour_fits_into_full_topology)
{
	const uint64_t neighbour = UINT64_C(0x0a0000000002);
	struct topology *topo = lonely();
	uint64_t gone = 0;

	ATF_CHECK(!topology_evict(topo, &gone));
	merge_peers(topo, TOPOLOGY_PEERS_MAX - 1);
	for (uint64_t i = 0; i < TOPOLOGY_PEERS_MAX - 1; i++)
		ATF_REQUIRE(i == 77 || topology_hold(topo, 0x100 + i));
	ATF_CHECK(topology_add(topo, neighbour, "", 1, false, 0) == NULL);
	ATF_CHECK(topology_evict(topo, &gone));
	ATF_CHECK_EQ(0x100 + 77, gone);
	ATF_CHECK(topology_add(topo, neighbour, "", 1, false, 0) != NULL);
	ATF_REQUIRE(topology_hold(topo, neighbour));
	ATF_CHECK(!topology_evict(topo, &gone));
	topology_free(topo);
}

/*
 * Peers that no longer fit into the topology are left out. A message that is
 * too long is refused completely, with a reason.
 */
TEST(topology_is_bounded)
{
	struct topology *topo = lonely();
	struct topology_update update;
	json_t *peers = json_array(), *peer;
	char cause[128], name[PEER_ID_STRLEN];
	uint8_t *zero = calloc(1, TOPOLOGY_RECEIVE_MAX + 1);

	for (uint64_t i = 0; i < TOPOLOGY_PEERS_MAX; i++)
		json_array_append_new(
		    peers, peer_json(peer_id_format(0x100 + i, name), 1, 1));
	json_array_append_new(
	    peers, peer_json("0a:00:00:00:00:01", 5, 70)); /* ourselves */
	ATF_REQUIRE(merge_json(topo, peers, &update, cause, sizeof(cause)));
	ATF_CHECK_EQ(topology_count(topo), TOPOLOGY_PEERS_MAX);
	ATF_CHECK_EQ(update.nfresh, TOPOLOGY_PEERS_MAX - 1);
	ATF_CHECK_EQ(update.left_out, 1);
	ATF_CHECK(update.self_raised);
	topology_update_free(&update);
	topology_free(topo);

	/*
	 * The peers at the other end of a record's connections count towards
	 * the limit as well.
	 */
	topo = lonely();
	peer = peer_json("00:00:00:00:00:07", 1, 1);
	merge_peers(topo, TOPOLOGY_PEERS_MAX - 2);
	json_array_append_new(json_object_get(peer, "connections"),
	    json_pack("{s:s,s:s,s:b,s:b}", "remote", "00:00:00:00:00:08",
		"remote_tcp_addr", "", "outbound", 1, "established", 1));
	ATF_REQUIRE(merge_json(
	    topo, json_pack("[o]", peer), &update, cause, sizeof(cause)));
	ATF_CHECK_EQ(topology_count(topo), TOPOLOGY_PEERS_MAX);
	ATF_CHECK_EQ(update.nfresh, 1);
	ATF_CHECK_EQ(update.left_out, 1);
	topology_update_free(&update);
	topology_free(topo);
	topo = lonely();
	ATF_CHECK(!topology_merge(topo, PEER_ID_UNKNOWN, zero,
	    TOPOLOGY_RECEIVE_MAX + 1, &update, cause, sizeof(cause)));
	ATF_CHECK_MSG(strstr(cause, "too long") != NULL, "%s", cause);
	ATF_CHECK_EQ(topology_count(topo), 1);
	free(zero);
	topology_free(topo);
}

static json_t *
conn_json(uint64_t peer, const char *addr)
{
	char name[PEER_ID_STRLEN];

	return json_pack("{s:s,s:s,s:b,s:b}", "remote",
	    peer_id_format(peer, name), "remote_tcp_addr", addr, "outbound", 1,
	    "established", 1);
}

/*
 * The original router passes on the record that each peer makes of itself, and
 * does not check it. A malformed record must neither end our connection to that
 * router nor hide the other records.
 */
TEST(malformed_record_harms_only_itself)
{
	struct topology *topo = lonely();
	struct topology_update update;
	json_t *many = peer_json("00:00:00:00:00:07", 1, 1);
	json_t *addr = peer_json("00:00:00:00:00:08", 1, 1);
	json_t *good = peer_json("00:00:00:00:00:09", 1, 1);
	char cause[128] = "", text[200];

	memset(text, '1', sizeof(text));
	text[sizeof(text) - 1] = '\0';
	for (uint64_t i = 0; i <= TOPOLOGY_CONNS_MAX; i++)
		json_array_append_new(json_object_get(many, "connections"),
		    conn_json(0x100 + i, ""));
	json_array_append_new(
	    json_object_get(addr, "connections"), conn_json(9, text));
	json_array_append_new(
	    json_object_get(good, "connections"), conn_json(8, "10.0.0.8:1"));
	ATF_REQUIRE_MSG(merge_json(topo, json_pack("[ooo]", many, addr, good),
			    &update, cause, sizeof(cause)),
	    "%s", cause);
	ATF_CHECK_EQ(1, update.left_out);
	ATF_CHECK_EQ(2, update.nfresh);
	ATF_CHECK_EQ(0, topology_find(topo, 7)->nconns);
	ATF_CHECK_EQ(1, topology_find(topo, 8)->nconns);
	ATF_CHECK_EQ(1, topology_find(topo, 9)->nconns);
	topology_update_free(&update);
	topology_free(topo);
}

static const struct gob_field name_field[] = {{"NameByte", &gob_bytes}};
static const struct gob_schema named = {
    .kind = GOB_STRUCT, .fields = name_field, .nfields = 1};
static const struct gob_schema list = {.kind = GOB_SLICE, .elem = &named};

/* Encodes a peer's record with this many connections that have no fields. */
static void
put_empty(struct gob_encoder *enc, uint64_t peer_id, size_t conns)
{
	struct gob_fields fields = {0};
	uint8_t bytes[PEER_ID_LEN];

	peer_id_put(peer_id, bytes);
	gob_encode_begin(enc, &named);
	gob_encode_field(enc, &fields, 0);
	gob_encode_bytes(enc, bytes, sizeof(bytes));
	gob_encode_struct_end(enc);
	gob_encode_end(enc);
	gob_encode_begin(enc, &list);
	gob_encode_count(enc, conns);
	for (size_t i = 0; i < conns; i++)
		gob_encode_struct_end(enc);
	gob_encode_end(enc);
}

/*
 * A connection without any fields takes only one byte in a message, so one
 * message can contain very many such connections. The decoder must not allocate
 * memory for them.
 */
TEST(empty_connections_take_no_memory)
{
	size_t count, most = TOPOLOGY_EDGES_MAX / TOPOLOGY_CONNS_MAX;
	struct topology_record *records;
	struct gob_encoder enc;
	char cause[128];
	bool ok;

	gob_encode_init(&enc, TOPOLOGY_RECEIVE_MAX);
	for (uint64_t i = 1; i <= most; i++)
		put_empty(&enc, i, TOPOLOGY_CONNS_MAX);
	ATF_REQUIRE(!enc.failed);
	ok = topology_decode(
	    enc.data, enc.len, &records, &count, cause, sizeof(cause));
	ATF_REQUIRE_MSG(ok, "%s", cause);
	ATF_CHECK_EQ(most, count);
	for (size_t i = 0; i < count; i++)
		ATF_CHECK(records[i].conns == NULL && records[i].nconns == 0);
	topology_records_free(records, count);
	put_empty(&enc, most + 1, 1);
	ATF_REQUIRE(topology_decode(
	    enc.data, enc.len, &records, &count, cause, sizeof(cause)));
	ATF_REQUIRE_EQ(most + 1, count);
	ATF_CHECK(records[most].left_out && !records[most - 1].left_out);
	topology_records_free(records, count);
	gob_encode_free(&enc);
	/*
	 * A message with too many peers is accepted, but the peers above the
	 * limit are ignored.
	 */
	gob_encode_init(&enc, TOPOLOGY_RECEIVE_MAX);
	for (uint64_t i = 1; i <= 5 * TOPOLOGY_PEERS_MAX; i++)
		put_empty(&enc, i, 0);
	ATF_REQUIRE_MSG(topology_decode(enc.data, enc.len, &records, &count,
			    cause, sizeof(cause)),
	    "%s", cause);
	ATF_CHECK_EQ(4 * TOPOLOGY_PEERS_MAX, count);
	topology_records_free(records, count);
	gob_encode_free(&enc);
}

TEST(own_record_follows_connections)
{
	struct topology *topo = lonely();
	uint64_t *removed;

	ATF_REQUIRE(topology_add(topo, 2, "two", 22, false, 0) != NULL);
	ATF_REQUIRE(topology_hold(topo, 2));
	ATF_REQUIRE(topology_connect(topo, 3, "10.0.0.3:6783", true));
	ATF_REQUIRE(topology_connect(topo, 2, "10.0.0.2:6783", false));
	ATF_CHECK(!topology_connect(topo, 2, "10.0.0.2:6783", false));
	ATF_REQUIRE(topology_set_established(topo, 3, true));
	ATF_CHECK_EQ(topology_self(topo)->version, 3);
	ATF_REQUIRE(topology_disconnect(topo, 2));
	ATF_CHECK(!topology_disconnect(topo, 2));
	ATF_CHECK(!topology_set_established(topo, 2, true));
	ATF_CHECK_EQ(topology_collect(topo, &removed), 0);
	topology_release(topo, 2);
	ATF_REQUIRE_EQ(topology_collect(topo, &removed), 1);
	ATF_CHECK_EQ(removed[0], 2);
	ATF_CHECK(topology_find(topo, 3) != NULL);
	free(removed);
	topology_free(topo);
}

static bool
is_stale(struct topology *topo, uint64_t version)
{
	json_t *peers =
	    json_pack("[o]", peer_json("0a:00:00:00:00:02", 2, version));
	size_t len;
	uint8_t *payload = peers_payload(peers, &len);
	bool stale = topology_is_noop(topo, payload, len);

	free(payload);
	json_decref(peers);
	return stale;
}

static void
put_version(struct topology *topo, uint64_t version)
{
	struct topology_update update;
	char cause[128];

	ATF_REQUIRE_MSG(
	    merge_json(topo,
		json_pack("[o]", peer_json("0a:00:00:00:00:02", 2, version)),
		&update, cause, sizeof(cause)),
	    "%s", cause);
	topology_update_free(&update);
}

/*
 * A message that brought nothing new need not be merged again, unless a peer
 * has been removed since: the message may bring that peer back.
 */
TEST(message_is_remerged_only_after_removal)
{
	struct topology *topo = lonely();
	uint64_t *removed;

	put_version(topo, 5);
	ATF_CHECK(!is_stale(topo, 5));
	put_version(topo, 5);
	ATF_CHECK(is_stale(topo, 5));
	ATF_CHECK(!is_stale(topo, 6));
	put_version(topo, 6);
	ATF_CHECK(!is_stale(topo, 5));
	ATF_CHECK(!is_stale(topo, 6));
	put_version(topo, 6);
	ATF_CHECK(is_stale(topo, 6));
	ATF_REQUIRE_EQ(topology_collect(topo, &removed), 1);
	free(removed);
	ATF_CHECK(!is_stale(topo, 6));
	topology_free(topo);
}

static size_t
outdone(struct topology *topo, uint64_t uid, uint64_t version)
{
	struct topology_update update;
	char cause[128];
	size_t n;

	ATF_REQUIRE_MSG(
	    merge_json(topo,
		json_pack("[o]", peer_json("0a:00:00:00:00:02", uid, version)),
		&update, cause, sizeof(cause)),
	    "%s", cause);
	n = update.noutdone;
	topology_update_free(&update);
	return n;
}

/*
 * After a restart, a peer numbers the versions of its topology record from the
 * beginning again. Other peers must then tell it the higher version that it had
 * before, so that it continues above that. A peer that has not restarted need
 * not be told.
 */
TEST(restarted_peer_learns_its_version)
{
	struct topology *topo = lonely();

	ATF_CHECK_EQ(0, outdone(topo, 5, 100));
	ATF_CHECK_EQ(0, outdone(topo, 5, 99));
	ATF_CHECK_EQ(1, outdone(topo, 6, 1));
	ATF_CHECK_EQ(1, outdone(topo, 6, 1));
	/*
	 * A record with UID 0 and version 0 does not mean that the peer has
	 * restarted: the sender of this record knows only the peer's ID.
	 */
	ATF_CHECK_EQ(0, outdone(topo, 0, 0));
	ATF_CHECK_EQ(0, outdone(topo, 6, 101));
	ATF_CHECK_EQ(1, outdone(topo, 5, 100));
	/*
	 * A peer that connects to us gets all our records, also its own record
	 * from before its restart. So that record need not be sent separately.
	 */
	ATF_REQUIRE(topology_hold(topo, UINT64_C(0x0a0000000002)));
	ATF_CHECK_EQ(0, outdone(topo, 5, 100));
	topology_free(topo);
}

/* A topology that is too large for one message is sent in several. */
TEST(large_topology_is_split)
{
	struct topology *topo = lonely(), *copy;
	uint64_t peer_id;

	for (int part = 0; part < 250; part++) {
		copy = topology_new(
		    (uint64_t)part + 0x1000, "part", 1, peers_random, NULL);
		for (peer_id = 0x1000; peer_id < 0x1000 + 250; peer_id++)
			if (peer_id != (uint64_t)part + 0x1000)
				ATF_REQUIRE(topology_connect(copy, peer_id,
				    "100.100.100.100:56783", true));
		copy_all(copy, topo);
		topology_free(copy);
	}
	copy = topology_new(0x99, "x", 1, peers_random, NULL);
	copy_all(topo, copy);
	ATF_CHECK_EQ(topology_count(copy), 252);
	ATF_CHECK_EQ(topology_find(copy, 0x1000 + 249)->nconns, 249);
	topology_free(copy);
	topology_free(topo);
}

/* Tells topo that a peer has established connections to these two peers. */
static void
link_peer(struct topology *topo, uint64_t peer_id, uint64_t a, uint64_t b)
{
	struct topology *of =
	    topology_new(peer_id, "peer", 7, peers_random, NULL);

	ATF_REQUIRE(of != NULL && topology_connect(of, a, "", true) &&
	    topology_connect(of, b, "", true) &&
	    topology_set_established(of, a, true) &&
	    topology_set_established(of, b, true));
	copy_all(of, topo);
	topology_free(of);
}

/*
 * This node and peers 1 to 4 form a ring. If this node gives up its connection
 * to peer 1 or 4, frames go round the ring the other way. The only way to peer
 * 5 is the direct connection.
 */
TEST(only_redundant_connections_may_go)
{
	struct topology *topo = lonely();

	link_peer(topo, 1, SELF, 2);
	link_peer(topo, 2, 1, 3);
	link_peer(topo, 3, 2, 4);
	link_peer(topo, 4, 3, SELF);
	link_peer(topo, 5, SELF, 6);
	for (uint64_t i = 1; i <= 5; i += i == 1 ? 3 : 1)
		ATF_REQUIRE(topology_connect(topo, i, "", true) &&
		    topology_set_established(topo, i, true));
	topology_measure(topo);
	ATF_CHECK_EQ(0, topology_self(topo)->hops);
	ATF_CHECK_EQ(1, topology_find(topo, 4)->hops);
	ATF_CHECK_EQ(2, topology_find(topo, 3)->hops);
	ATF_CHECK_EQ(UINT_MAX, topology_find(topo, 6)->hops);
	ATF_CHECK(topology_is_redundant(topo, 1));
	ATF_CHECK(topology_is_redundant(topo, 4));
	ATF_CHECK(!topology_is_redundant(topo, 5));
	ATF_CHECK(!topology_is_redundant(topo, 2));
	ATF_CHECK(topology_reaches(topo, 5));
	topology_free(topo);
}
