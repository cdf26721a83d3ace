/* Tests the map of the mesh, also against routes that Weave Net computed. */
#include <stdio.h>
#include <string.h>

#include "common/output/map.h"
#include "common/output/text.h"
#include "regress/lib/test.h"
#include "regress/lib/vectors/topology_vectors.h"
#include "regress/lib/fakes/status_rows.h"
#include "regress/lib/vectors/vectors.h"

static void report_topology(struct report *, const struct topology *);
static size_t find(const struct map *, uint64_t);
static uint64_t hop(const json_t *, uint64_t);
static void check_routes(const struct map *, json_t *, uint64_t);

/* Adds to the report the rows that the engine would send for this topology. */
static void
report_topology(struct report *report, const struct topology *topo)
{
	const struct ctl_status status = {
	    .peer_id = topology_self(topo)->peer_id};
	const struct topology_peer *peer;

	sample_add(report, CTL_STATUS, &status, sizeof(status));
	for (peer = topology_first(topo); peer != NULL;
	    peer = topology_next(peer)) {
		struct ctl_peer row = {.peer_id = peer->peer_id};
		struct ctl_neighbours far = {.peer = peer->peer_id};

		sample_add(report, CTL_PEER, &row, sizeof(row));
		for (size_t i = 0; i < peer->nconns; i++)
			if (peer->conns[i].established)
				far.peer_ids[far.count++] = peer->conns[i].peer;
		sample_add(report, CTL_NEIGHBOURS, &far, sizeof(far));
	}
}

static size_t
find(const struct map *map, uint64_t peer_id)
{
	for (size_t i = 0; i < map->count; i++)
		if (map->hosts[i].peer_id == peer_id)
			return i;
	atf_tc_fail("the map lacks a host");
}

/* Returns the next hop to a peer, or PEER_ID_UNKNOWN without a route. */
static uint64_t
hop(const json_t *routes, uint64_t to)
{
	char text[PEER_ID_STRLEN];
	const char *via = json_string_value(
	    json_object_get(routes, peer_id_format(to, text)));
	uint64_t peer_id = PEER_ID_UNKNOWN;

	ATF_REQUIRE(via == NULL || peer_id_parse(via, &peer_id));
	return peer_id;
}

/* Checks that the map shows the same next hops as this host's routes. */
static void
check_routes(const struct map *map, json_t *routes, uint64_t from)
{
	for (size_t i = 0; i < map->ngaps; i++) {
		const struct map_gap *gap = &map->gaps[i];

		if (map->hosts[gap->host].peer_id == from)
			ATF_CHECK_EQ(map->hosts[gap->relay].peer_id,
			    hop(routes, map->hosts[gap->other].peer_id));
	}
	if (map->hosts[map->self].peer_id != from)
		return;
	for (size_t i = 0; i < map->count; i++) {
		const struct map_host *host = &map->hosts[i];
		uint64_t via = hop(routes, host->peer_id);

		ATF_CHECK_EQ(via == host->peer_id, host->reach == MAP_DIRECT);
		if (host->reach == MAP_RELAYED)
			ATF_CHECK_EQ(via, map->hosts[host->relay].peer_id);
		if (host->reach == MAP_GONE)
			ATF_CHECK_EQ(PEER_ID_UNKNOWN, via);
	}
}

TEST(map_agrees_with_routing_vectors)
{
	json_t *file = vectors_load("routes.json"), *mesh, *at, *from;
	size_t i, j, k, relayed = 0;

	json_array_foreach(vectors_get(file, "meshes"), i, mesh) {
		json_t *all = vectors_get(mesh, "routes_at_each_peer");

		json_array_foreach(all, j, at) {
			struct topology *topo = peers_topology(
			    vectors_get(mesh, "peers"), peers_name(at, "at"));
			struct report report = {.now = 0};
			struct map *map;

			report_topology(&report, topo);
			ATF_REQUIRE((map = map_new(&report)) != NULL);
			relayed += map_count(map, MAP_RELAYED);
			json_array_foreach(all, k, from)
				check_routes(map, vectors_get(from, "unicast"),
				    peers_name(from, "at"));
			map_free(map);
			report_free(&report);
			topology_free(topo);
		}
	}
	ATF_CHECK(relayed > 0);
	json_decref(file);
}

TEST(sample_mesh_has_expected_gaps)
{
	struct report report = {.now = 0};
	struct map *map;

	sample_report(&report, 100);
	ATF_REQUIRE((map = map_new(&report)) != NULL);
	ATF_CHECK_EQ(101, map->count);
	ATF_CHECK_EQ(100, map->reached);
	ATF_CHECK_EQ(4950, map->pairs);
	ATF_CHECK_EQ(98, map->missing);
	ATF_CHECK_EQ(98, map->ngaps);
	ATF_CHECK_EQ(98, map_group_end(map, 0));
	ATF_CHECK_STREQ("host67", map->hosts[map->gaps[0].host].label);
	ATF_CHECK_STREQ("host7", map->hosts[map->gaps[0].relay].label);
	ATF_CHECK(map_group_is_all(map, 0));
	ATF_CHECK_STREQ("host10", map->hosts[map->order[9]].label);
	ATF_CHECK_EQ(98, map_count(map, MAP_DIRECT));
	ATF_CHECK_EQ(1, map_count(map, MAP_RELAYED));
	ATF_CHECK_EQ(1, map_count(map, MAP_GONE));
	ATF_CHECK_EQ(16384, map->hosts[find(map, SAMPLE_NAME(36))].addresses);
	map_free(map);
	report_free(&report);
}

/* A connection does not count if only one of its two ends reports it. */
TEST(one_sided_connection_does_not_count)
{
	const struct ctl_neighbours liar = {.peer = SAMPLE_NAME(3),
	    .count = UINT32_MAX,
	    .peer_ids = {SAMPLE_NAME(1), SAMPLE_NAME(3), 7}};
	struct report report = {.now = 0};
	struct map *map;

	sample_report(&report, 3);
	sample_add(&report, CTL_NEIGHBOURS, &liar, sizeof(liar));
	ATF_REQUIRE((map = map_new(&report)) != NULL);
	ATF_CHECK_EQ(1, map->missing);
	ATF_CHECK_EQ(MAP_RELAYED, map->hosts[find(map, SAMPLE_NAME(3))].reach);
	map_free(map);
	report_free(&report);
}

/* Peers with the same nickname, or none, are told apart by their names. */
TEST(equal_nicknames_are_distinguished)
{
	const struct ctl_peer addr6 = {
	    .peer_id = SAMPLE_NAME(8), .nickname = "host2"};
	const struct ctl_peer nameless = {.peer_id = SAMPLE_NAME(9)};
	struct report report = {.now = 0};
	struct map *map;

	sample_report(&report, 3);
	sample_add(&report, CTL_PEER, &addr6, sizeof(addr6));
	sample_add(&report, CTL_PEER, &nameless, sizeof(nameless));
	ATF_REQUIRE((map = map_new(&report)) != NULL);
	ATF_CHECK_STREQ("host1", map->hosts[0].label);
	ATF_CHECK_STREQ("8a:3e:00:00:00:02(host2)", map->hosts[1].label);
	ATF_CHECK_STREQ("8a:3e:00:00:00:08(host2)", map->hosts[3].label);
	ATF_CHECK_STREQ("8a:3e:00:00:00:09", map->hosts[4].label);
	map_free(map);
	report_free(&report);
}

/* A report without rows, as from a daemon that knows nobody. */
TEST(empty_report_gives_empty_map)
{
	struct report report = {.now = 0};
	struct map *map = map_new(&report);

	ATF_REQUIRE(map != NULL);
	ATF_CHECK_EQ(0, map->count);
	map_free(map);
}

TEST(delays_are_formatted)
{
	static const struct {
		uint32_t delay;
		const char *text;
	} cases[] = {{0, "unknown"}, {1, "0.01 ms"}, {414, "0.41 ms"},
	    {999, "1.0 ms"}, {4149, "4.1 ms"}, {9960, "10 ms"},
	    {41499, "41 ms"}, {414000, "410 ms"}, {1234567, "1.2 s"},
	    {UINT32_MAX, "4300.0 s"}};
	char text[TEXT_DELAY_MAX];

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
		ATF_CHECK_STREQ(
		    cases[i].text, text_delay(cases[i].delay, text));
}
