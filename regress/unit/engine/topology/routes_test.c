#include <stdlib.h>

#include "regress/lib/test.h"
#include "regress/lib/vectors/topology_vectors.h"
#include "regress/lib/vectors/vectors.h"
#include "weaved/engine/topology/routes.h"

static void
check_unicast(const struct routes *routes, enum routes_graph graph,
    const struct topology *topo, json_t *want)
{
	const struct topology_peer *peer;
	const char *to;
	json_t *via;
	uint64_t peer_id, hop;
	size_t reached = 0;

	json_object_foreach(want, to, via) {
		ATF_REQUIRE(peer_id_parse(to, &peer_id));
		ATF_REQUIRE(peer_id_parse(json_string_value(via), &hop));
		ATF_CHECK(routes_reaches(routes, graph, peer_id));
		ATF_CHECK_EQ(routes_unicast(routes, graph, peer_id), hop);
	}
	for (peer = topology_first(topo); peer != NULL;
	    peer = topology_next(peer))
		reached += routes_reaches(routes, graph, peer->peer_id);
	ATF_CHECK_EQ(reached, json_object_size(want));
}

static void
check_broadcast(struct routes *routes, enum routes_graph graph, json_t *want)
{
	const uint64_t *hops;
	const char *source;
	json_t *list;
	uint64_t peer_id;
	size_t n;

	json_object_foreach(want, source, list) {
		ATF_REQUIRE(peer_id_parse(source, &peer_id));
		n = routes_broadcast(routes, graph, peer_id, &hops);
		ATF_REQUIRE_EQ(n, json_array_size(list));
		for (size_t i = 0; i < n; i++) {
			ATF_REQUIRE(peer_id_parse(
			    json_string_value(json_array_get(list, i)),
			    &peer_id));
			ATF_CHECK_EQ(hops[i], peer_id);
		}
	}
}

TEST(routes_match_vectors)
{
	json_t *file = vectors_load("routes.json"), *mesh, *at;
	struct topology *topo;
	struct routes *routes;
	size_t i, j;

	json_array_foreach(vectors_get(file, "meshes"), i, mesh) {
		json_array_foreach(
		    vectors_get(mesh, "routes_at_each_peer"), j, at) {
			topo = peers_topology(
			    vectors_get(mesh, "peers"), peers_name(at, "at"));
			ATF_REQUIRE((routes = routes_new()) != NULL);
			ATF_REQUIRE(routes_compute(routes, topo));
			check_unicast(routes, ROUTES_ESTABLISHED, topo,
			    vectors_get(at, "unicast"));
			check_unicast(routes, ROUTES_ALL, topo,
			    vectors_get(at, "unicast_all"));
			check_broadcast(routes, ROUTES_ESTABLISHED,
			    vectors_get(at, "broadcast"));
			check_broadcast(routes, ROUTES_ALL,
			    vectors_get(at, "broadcast_all"));
			routes_free(routes);
			topology_free(topo);
		}
	}
	json_decref(file);
}

/* Makes a topology with n neighbours that do not know each other. */
static struct topology *
star(uint64_t n)
{
	struct topology *topo = topology_new(1, "hub", 1, peers_random, NULL);

	ATF_REQUIRE(topo != NULL);
	for (uint64_t peer_id = 2; peer_id < n + 2; peer_id++)
		ATF_REQUIRE(topology_connect(topo, peer_id, "", true));
	return topo;
}

TEST(random_neighbours_come_from_routes)
{
	struct topology *topo = star(99);
	struct routes *routes = routes_new();
	uint64_t hops[64];
	size_t n;

	ATF_REQUIRE(routes != NULL);
	ATF_CHECK_EQ(
	    routes_random_neighbours(routes, 0, peers_random, NULL, hops, 64),
	    0);
	ATF_REQUIRE(routes_compute(routes, topo));
	n = routes_random_neighbours(routes, 50, peers_random, NULL, hops, 64);
	ATF_CHECK_EQ(n, 13); /* floor(2 log2 100) */
	for (size_t i = 0; i < n; i++) {
		ATF_CHECK(hops[i] >= 2 && hops[i] <= 100 && hops[i] != 50);
		for (size_t j = 0; j < i; j++)
			ATF_CHECK(hops[i] != hops[j]);
	}
	ATF_CHECK_EQ(
	    routes_random_neighbours(routes, 0, peers_random, NULL, hops, 5),
	    5);
	routes_free(routes);
	topology_free(topo);
	topo = star(2);
	ATF_REQUIRE((routes = routes_new()) != NULL);
	ATF_REQUIRE(routes_compute(routes, topo));
	ATF_CHECK_EQ(
	    routes_random_neighbours(routes, 2, peers_random, NULL, hops, 64),
	    1);
	ATF_CHECK_EQ(hops[0], 3);
	routes_free(routes);
	topology_free(topo);
}

#define INVENTED 4000
#define INVENTED_CONNS 250

/*
 * Adds thousands of peers with a million connections, one of which leads to the
 * hub.
 */
static void
invent(struct topology *hub)
{
	struct topology_update update;
	struct topology *topo;
	struct gob_encoder enc;
	char cause[256];

	for (uint64_t peer_id = 1000; peer_id < 1000 + INVENTED; peer_id++) {
		topo = topology_new(peer_id, "", 1, peers_random, NULL);
		ATF_REQUIRE(topo != NULL);
		for (uint64_t i = 1; i <= INVENTED_CONNS; i++)
			ATF_REQUIRE(topology_connect(
			    topo, 1000 + (peer_id + i) % INVENTED, "", true));
		if (peer_id == 1000)
			ATF_REQUIRE(topology_connect(topo, 1, "", true));
		gob_encode_init(&enc, TOPOLOGY_UPDATE_MAX);
		ATF_REQUIRE(
		    topology_encode(topo, &peer_id, 1, &(size_t){0}, &enc));
		ATF_REQUIRE(topology_merge(hub, PEER_ID_UNKNOWN, enc.data,
		    enc.len, &update, cause, sizeof(cause)));
		topology_update_free(&update);
		gob_encode_free(&enc);
		topology_free(topo);
	}
}

static size_t
count_answers(struct routes *routes)
{
	const uint64_t *hops;
	size_t n = 0;

	for (uint64_t peer_id = 1001; peer_id < 1000 + INVENTED; peer_id++)
		n += routes_broadcast(routes, ROUTES_ALL, peer_id, &hops);
	return n;
}

/*
 * Each source of broadcasts needs its own search for routes. The rate of
 * searches is limited, so some sources get their routes later.
 */
TEST(route_searches_are_rate_limited)
{
	struct topology *topo = star(1);
	struct routes *routes = routes_new();
	size_t first, second;

	ATF_REQUIRE(routes != NULL);
	invent(topo);
	ATF_REQUIRE(routes_compute(routes, topo));
	routes_tick(routes, 1000000);
	first = count_answers(routes);
	ATF_CHECK_MSG(first >= 300 && first <= 1000, "%zu", first);
	ATF_CHECK_EQ(first, count_answers(routes));
	routes_tick(routes, 1000100);
	second = count_answers(routes);
	ATF_CHECK_MSG(second > first && second < first + 300, "%zu", second);
	for (uint64_t now = 1000100; now <= 1005000; now += 100) {
		routes_tick(routes, now);
		second = count_answers(routes);
	}
	ATF_CHECK_EQ(INVENTED - 1, second);
	routes_free(routes);
	topology_free(topo);
}

#define NODES 9

static uint64_t state;

static uint32_t
chance(void *arg, uint32_t bound)
{
	state = state * UINT64_C(6364136223846793005) + 1442695040888963407u;
	return (uint32_t)(state >> 33) % bound;
}

/*
 * Changes a connection of this node. Sometimes also sends the change to "hub",
 * the node whose routes the test computes.
 */
static void
change(struct topology *node, struct topology *hub)
{
	const uint64_t peer_id = topology_self(node)->peer_id;
	uint64_t peer = 1 + chance(NULL, NODES);
	struct topology_update update;
	struct gob_encoder enc;
	char cause[256];

	if (peer == peer_id ||
	    (!topology_connect(node, peer, "", true) &&
		(chance(NULL, 3) == 0 ? !topology_disconnect(node, peer)
				      : !topology_set_established(
					    node, peer, chance(NULL, 4) > 0))))
		return;
	if (node == hub || chance(NULL, 3) == 0)
		return;
	gob_encode_init(&enc, TOPOLOGY_UPDATE_MAX);
	ATF_REQUIRE(topology_encode(node, &peer_id, 1, &(size_t){0}, &enc));
	ATF_REQUIRE(topology_merge(hub, PEER_ID_UNKNOWN, enc.data, enc.len,
	    &update, cause, sizeof(cause)));
	topology_update_free(&update);
	gob_encode_free(&enc);
}

static void
compare(struct routes *a, struct routes *b)
{
	const uint64_t *x, *y;
	size_t n;

	for (int g = 0; g < ROUTES_GRAPHS; g++) {
		for (uint64_t peer_id = 1; peer_id <= NODES; peer_id++) {
			ATF_CHECK_EQ(routes_reaches(a, g, peer_id),
			    routes_reaches(b, g, peer_id));
			ATF_CHECK_EQ(routes_unicast(a, g, peer_id),
			    routes_unicast(b, g, peer_id));
			n = routes_broadcast(a, g, peer_id, &x);
			ATF_REQUIRE_EQ(n, routes_broadcast(b, g, peer_id, &y));
			for (size_t i = 0; i < n; i++)
				ATF_CHECK_EQ(x[i], y[i]);
		}
	}
}

/* The topology's own searches find the same peers as the routes. */
static void
compare_reached(struct topology *topo, const struct routes *routes)
{
	uint64_t *removed;

	for (uint64_t peer_id = 1; peer_id <= NODES; peer_id++)
		ATF_CHECK_EQ(
		    routes_reaches(routes, ROUTES_ESTABLISHED, peer_id),
		    topology_reaches(topo, peer_id));
	if (chance(NULL, 10) > 0)
		return;
	topology_collect(topo, &removed);
	free(removed);
	for (uint64_t peer_id = 1; peer_id <= NODES; peer_id++)
		ATF_CHECK_EQ(routes_reaches(routes, ROUTES_ALL, peer_id),
		    topology_find(topo, peer_id) != NULL);
}

/*
 * When peers have come, changed or gone, routes_compute() updates the existing
 * routes. The result is the same as if it had computed all routes from nothing.
 */
TEST(updated_routes_equal_fresh_ones)
{
	struct topology *nodes[NODES];
	struct routes *routes, *fresh;

	for (uint64_t seed = 1; seed <= 200; seed++) {
		state = seed;
		for (size_t i = 0; i < NODES; i++)
			nodes[i] = topology_new(i + 1, "", 1, chance, NULL);
		ATF_REQUIRE((routes = routes_new()) != NULL);
		for (int i = 0; i < 100; i++) {
			for (uint32_t n = chance(NULL, 4); n > 0; n--)
				change(nodes[chance(NULL, NODES)], nodes[0]);
			ATF_REQUIRE((fresh = routes_new()) != NULL);
			ATF_REQUIRE(routes_compute(fresh, nodes[0]));
			ATF_REQUIRE(routes_compute(routes, nodes[0]));
			compare(routes, fresh);
			compare_reached(nodes[0], fresh);
			routes_free(fresh);
		}
		routes_free(routes);
		for (size_t i = 0; i < NODES; i++)
			topology_free(nodes[i]);
	}
}

TEST(unknown_peer_has_no_route)
{
	struct routes *routes = routes_new();
	struct topology *topo = star(1);
	const uint64_t *hops;

	ATF_REQUIRE(routes != NULL);
	ATF_CHECK(!routes_reaches(routes, ROUTES_ALL, 1));
	ATF_CHECK_EQ(routes_unicast(routes, ROUTES_ALL, 2), PEER_ID_UNKNOWN);
	ATF_CHECK_EQ(routes_broadcast(routes, ROUTES_ALL, 1, &hops), 0);
	ATF_REQUIRE(routes_compute(routes, topo));
	ATF_CHECK_EQ(routes_unicast(routes, ROUTES_ALL, 9), 0);
	ATF_CHECK_EQ(routes_broadcast(routes, ROUTES_ALL, 9, &hops), 0);
	ATF_CHECK_EQ(routes_broadcast(routes, ROUTES_ALL, 1, &hops), 1);
	ATF_CHECK_EQ(hops[0], 2);
	routes_free(routes);
	topology_free(topo);
}

static bool
all_but(void *arg, uint64_t neighbour)
{
	return neighbour != *(uint64_t *)arg;
}

/* A detour exists if a route remains without the two unusable connections. */
TEST(detour_avoids_unusable_connections)
{
	struct topology *nodes[NODES];
	unsigned found = 0;

	for (uint64_t seed = 1; seed <= 200; seed++) {
		struct routes *routes = routes_new();
		uint64_t peer = 2, bad = 3;
		bool detour;

		state = seed;
		for (size_t i = 0; i < NODES; i++)
			nodes[i] = topology_new(i + 1, "", 1, chance, NULL);
		for (int i = 0; i < 6 * NODES * NODES; i++)
			change(nodes[chance(NULL, NODES)], nodes[0]);
		ATF_REQUIRE(routes_compute(routes, nodes[0]));
		detour = routes_detour(routes, peer, all_but, &bad);
		found += detour;
		topology_set_established(nodes[0], peer, false);
		topology_set_established(nodes[0], bad, false);
		ATF_REQUIRE(routes_compute(routes, nodes[0]));
		ATF_CHECK_EQ(
		    routes_reaches(routes, ROUTES_ESTABLISHED, peer), detour);
		routes_free(routes);
		for (size_t i = 0; i < NODES; i++)
			topology_free(nodes[i]);
	}
	ATF_CHECK_MSG(found > 10 && found < 190, "%u detours", found);
}

static bool
is_peer(void *arg, uint64_t peer)
{
	return peer == *(uint64_t *)arg;
}

/* In doubt, a multicast frame must be sent. */
TEST(hop_is_skipped_only_if_known_to_have_no_listener)
{
	struct routes *routes = routes_new();
	struct topology *topo = star(2);
	uint64_t listener = 2;

	ATF_REQUIRE(routes != NULL && routes_compute(routes, topo));
	ATF_CHECK(routes_any_behind(routes, 1, 2, is_peer, &listener));
	ATF_CHECK(!routes_any_behind(routes, 1, 3, is_peer, &listener));
	ATF_CHECK(routes_any_behind(routes, 9, 3, is_peer, &listener));
	ATF_CHECK(routes_any_behind(routes, 1, 9, is_peer, &listener));
	routes_free(routes);
	topology_free(topo);
}
