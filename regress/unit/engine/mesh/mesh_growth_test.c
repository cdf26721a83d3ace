/*
 * These tests limit how much more processor time and traffic each host needs if
 * the mesh becomes twice as large. They compare two simulated meshes. Each run
 * of a test simulates the same events.
 */
#include <malloc.h>
#include <stdlib.h>

#include "common/log.h"
#include "regress/lib/fakes/simulator.h"
#include "regress/lib/test.h"
#include "weaved/engine/topology/routes.h"

#define SMALL 16
#define LARGE 32
#define TIMEOUT 60000 /* longest time that a mesh may take to form, ms */
#define MINUTE 60000
#define PEERS 1000
#define MEMORY_MAX (128u << 20) /* bytes */

struct costs {
	struct sim_cost form;
	struct sim_cost idle; /* what two minutes without changes cost */
	struct sim_cost restart; /* what one host's restart costs the others */
};

static void
wait_formed(struct sim *sim)
{
	uint64_t end = sim->now + TIMEOUT;

	while (!sim_is_formed(sim)) {
		ATF_REQUIRE_MSG(sim->now < end, "the mesh does not form");
		sim_run(sim, 100);
	}
}

/* Forms a mesh in which all hosts are told to dial the same three hosts. */
static void
form(struct sim *sim, size_t hosts)
{
	log_set_level(LOGLEVEL_ERROR);
	sim_init(sim, hosts, 1);
	for (size_t i = 0; i < hosts; i++) {
		for (size_t j = 0; j < 3; j++)
			sim_target(sim, i, j);
		sim_start(sim, i);
		sim_run(sim, 1000 / hosts);
	}
	wait_formed(sim);
}

static struct costs
measure(size_t hosts)
{
	struct costs costs;
	struct sim sim;

	form(&sim, hosts);
	costs.form = sim_cost(&sim, hosts);
	sim_run(&sim, MINUTE);
	sim_reset(&sim);
	sim_run(&sim, 2 * MINUTE);
	costs.idle = sim_cost(&sim, hosts);
	sim_reset(&sim);
	sim_stop(&sim, hosts - 1);
	sim_run(&sim, 1000);
	sim_start(&sim, hosts - 1);
	wait_formed(&sim);
	sim_run(&sim, MINUTE);
	costs.restart = sim_cost(&sim, hosts - 1);
	sim_free(&sim);
	return costs;
}

static void
compare(const char *what, struct sim_cost small, struct sim_cost large)
{
	printf("%s: %.1f and %.1f ms, %.0f and %.0f messages, "
	       "%.0f and %.0f KB\n",
	    what, small.cpu, large.cpu, small.messages, large.messages,
	    small.bytes / 1000, large.bytes / 1000);
	ATF_CHECK(large.messages < 3 * small.messages);
	ATF_CHECK(large.bytes < 5 * small.bytes);
	/*
	 * The limit for processor time is higher than those above, because
	 * other work on the machine makes this time vary.
	 */
	ATF_CHECK(large.cpu < 10 * small.cpu);
}

/*
 * In the large mesh, each host has twice as many neighbours and needs twice as
 * many messages. There are twice as many topology records, which are twice as
 * long, so a host may send four times as many bytes.
 */
TEST(gossip_cost_grows_with_mesh_size_only)
{
	struct costs small = measure(SMALL), large = measure(LARGE);

	compare("forming", small.form, large.form);
	compare("at rest", small.idle, large.idle);
	compare("restart of a host", small.restart, large.restart);
	/* A host passes on in one message what several neighbours told it. */
	ATF_CHECK(large.form.messages < 15 * LARGE);
	ATF_CHECK(large.restart.messages < 10 * LARGE);
}

static uint32_t
lowest(void *arg, uint32_t bound)
{
	return 0;
}

static size_t
memory_used(void)
{
	struct mallinfo2 info = mallinfo2();

	return info.uordblks + info.hblkhd;
}

/* Makes the record of a peer that has as many connections as possible. */
static void
make_record(struct topology_record *record, uint64_t peer_id)
{
	struct topology_conn *conn;

	record->peer_id = record->uid = peer_id;
	record->version = 1;
	record->conns = calloc(TOPOLOGY_CONNS_MAX, sizeof(*conn));
	ATF_REQUIRE(record->conns != NULL);
	for (uint64_t far = 1; record->nconns < TOPOLOGY_CONNS_MAX; far++) {
		if (far == peer_id)
			continue;
		conn = &record->conns[record->nconns++];
		conn->peer = far;
		conn->established = true;
	}
}

/* What a host knows about 1,000 peers fits into its memory. */
TEST(thousand_peers_fit_in_memory)
{
	size_t before = memory_used(), used;
	struct topology *topo = topology_new(PEERS + 1, "", 1, lowest, NULL);
	struct topology_record *records = calloc(PEERS, sizeof(*records));
	struct routes *routes = routes_new();
	struct topology_update update;
	char cause[128];

	ATF_REQUIRE(topo != NULL && records != NULL && routes != NULL);
	for (size_t i = 0; i < PEERS; i++)
		make_record(&records[i], i + 1);
	ATF_REQUIRE(topology_merge_records(
	    topo, 1, records, PEERS, &update, cause, sizeof(cause)));
	topology_update_free(&update);
	topology_records_free(records, PEERS);
	ATF_REQUIRE(routes_compute(routes, topo));
	ATF_CHECK_EQ(PEERS * TOPOLOGY_CONNS_MAX, topology_count_edges(topo));
	used = memory_used() - before;
	printf("memory for %d peers: %.1f MB\n", PEERS, (double)used / 1e6);
	ATF_CHECK(used < MEMORY_MAX);
	routes_free(routes);
	topology_free(topo);
}

/* A member invents more connections than a host keeps, in several messages. */
TEST(invented_connections_are_bounded)
{
	const uint64_t most = TOPOLOGY_EDGES_MAX / TOPOLOGY_CONNS_MAX;
	struct topology *topo = topology_new(2 * most, "", 1, lowest, NULL);
	struct topology_update update;
	char cause[128];

	ATF_REQUIRE(topo != NULL);
	for (uint64_t peer_id = 1; peer_id <= most + 10; peer_id++) {
		struct topology_record *record = calloc(1, sizeof(*record));

		ATF_REQUIRE(record != NULL);
		make_record(record, peer_id);
		ATF_REQUIRE(topology_merge_records(
		    topo, 1, record, 1, &update, cause, sizeof(cause)));
		ATF_CHECK_EQ(peer_id > most, update.left_out);
		topology_update_free(&update);
		topology_records_free(record, 1);
	}
	ATF_CHECK_EQ(TOPOLOGY_EDGES_MAX, topology_count_edges(topo));
	topology_free(topo);
}

TEST(halves_of_split_mesh_stay_meshed_and_rejoin)
{
	struct sim sim;

	form(&sim, SMALL);
	sim_divide(&sim, SMALL / 2);
	sim_run(&sim, 90000);
	for (size_t i = 0; i < SMALL; i++)
		ATF_CHECK_EQ(SMALL / 2 - 1, sim.hosts[i].up);
	sim_divide(&sim, 0);
	wait_formed(&sim);
	sim_free(&sim);
}
