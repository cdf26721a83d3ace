/*
 * Nodes start, stop, sleep and lose each other at random. When the network
 * works again, all must find each other and soon have each other's current
 * records. The same seed always gives the same events.
 */
#include <string.h>

#include "regress/lib/fakes/meshes.h"
#include "regress/lib/fakes/seeded.h"
#include "regress/lib/test.h"
#include "weaved/engine/mesh/mesh_internal.h"

#define STORIES 100
#define EVENTS 25
/*
 * ms until all nodes must be connected again; long, because nodes dial rarely
 * after a long outage
 */
#define REDIALLED 600000
#define SENT 3000

static struct meshes net;
static uint64_t uid, slept;

/*
 * Starts a node. Each node dials the one before it, so that all are linked into
 * one chain. Some also dial the one after them.
 */
static void
begin(size_t i)
{
	if (net.nodes[i].mesh != NULL)
		node_stop(&net, i);
	net.nodes[i].uid = ++uid;
	node_start(&net, i);
	if (i > 0)
		node_target(&net, i, i - 1);
	if (i + 1 < MESHES_MAX && seeded_next() % 2 == 0)
		node_target(&net, i, i + 1);
}

static void
set_silent(size_t a, size_t b, bool silent)
{
	net.silent[a][b] = net.silent[b][a] = silent;
}

static void
happen(void)
{
	size_t a = seeded_next() % MESHES_MAX;
	size_t b = (a + 1 + seeded_next() % (MESHES_MAX - 1)) % MESHES_MAX;
	uint64_t longest_pause = seeded_next() % 3 == 0 ? 40000 : 200;

	switch (seeded_next() % 10) {
	case 0:
	case 1:
		begin(a);
		break;
	case 2:
		node_stop(&net, a);
		break;
	case 3:
	case 4:
		meshes_cut(&net, a, b);
		break;
	case 5:
		meshes_cut(&net, a, b);
		meshes_heal(&net, a, b);
		break;
	case 6:
		meshes_heal(&net, a, b);
		break;
	case 7:
		set_silent(a, b, true);
		break;
	case 8:
		set_silent(a, b, false);
		break;
	case 9:
		slept += 3600000 + seeded_next() % 3600000;
		if (net.nodes[a].mesh != NULL)
			mesh_set_slept(net.nodes[a].mesh, slept);
		break;
	}
	meshes_run(&net, seeded_next() % longest_pause);
}

static void
calm(void)
{
	for (size_t a = 0; a < MESHES_MAX; a++) {
		for (size_t b = 0; b < MESHES_MAX; b++) {
			meshes_heal(&net, a, b);
			set_silent(a, b, false);
		}
		if (net.nodes[a].mesh == NULL)
			begin(a);
	}
}

static bool
established(size_t a, size_t b)
{
	const struct connection *conn =
	    mesh_connection_to(net.nodes[a].mesh, net.nodes[b].conf.peer_id);

	return conn != NULL && conn->established;
}

/*
 * Returns true if established connections link all nodes, whether the nodes
 * know it or not.
 */
static bool
linked(void)
{
	bool found[MESHES_MAX] = {true};
	size_t count = 1, before = 0;

	while (before != count) {
		before = count;
		for (size_t a = 0; a < MESHES_MAX; a++)
			for (size_t b = 0; b < MESHES_MAX; b++)
				if (found[a] && !found[b] &&
				    established(a, b) && established(b, a)) {
					found[b] = true;
					count++;
				}
	}
	return count == MESHES_MAX;
}

static bool
knows(size_t a, size_t b)
{
	const struct topology_peer *peer =
	    topology_self(net.nodes[b].mesh->topology);
	const struct topology_peer *known =
	    topology_find(net.nodes[a].mesh->topology, peer->peer_id);

	return known != NULL && known->uid == peer->uid &&
	    known->version == peer->version;
}

static bool
last_sent(void)
{
	for (size_t a = 0; a < MESHES_MAX; a++)
		for (size_t b = 0; b < MESHES_MAX; b++)
			if (a != b &&
			    (!node_reaches(&net, a, b) || !knows(a, b)))
				return false;
	return true;
}

static bool
comes_true(bool (*condition)(void), uint64_t within)
{
	uint64_t end = net.now + within;

	while (!condition()) {
		if (net.now >= end)
			return false;
		meshes_run(&net, 100);
	}
	return true;
}

static void
run_scenario(unsigned seed)
{
	static const char *protocols[] = {"weave", "mixed", "hardened"};
	uint32_t kind;

	meshes_init(&net);
	seeded_init(seed);
	uid = slept = 0;
	kind = seeded_next() % 4;
	for (size_t i = 0; i < MESHES_MAX; i++) {
		net.nodes[i].conf.discovery = seed % 2 == 0;
		if (kind != 0)
			net.nodes[i].password = "s3cr3t";
		if (kind > 1) /* choose between two compatible protocols */
			node_protocol(
			    &net, i, protocols[kind - 2 + seeded_next() % 2]);
		net.nodes[i].conf.old_gossip = seeded_next() % 4 == 0;
		begin(i);
	}
	for (int i = 0; i < EVENTS; i++)
		happen();
	calm();
	ATF_REQUIRE_MSG(
	    comes_true(linked, REDIALLED), "seed %u: not connected", seed);
	ATF_CHECK_MSG(comes_true(last_sent, SENT), "seed %u: not told", seed);
	meshes_free(&net);
}

TEST(mesh_heals_after_random_events)
{
	for (unsigned seed = 1; seed <= STORIES; seed++)
		run_scenario(seed);
}
