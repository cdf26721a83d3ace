/*
 * Meshes of up to a hundred simulated hosts: how they form, and what happens if
 * there are more hosts than connection-limit allows.
 */

#include "common/log.h"
#include "regress/lib/fakes/simulator.h"
#include "regress/lib/test.h"
#include "weaved/engine/mesh/mesh_internal.h"

#define TARGETS 3 /* every host is told to dial the first three hosts */

static struct sim sim;

static void begin(size_t, uint32_t, uint64_t);
static bool forms_within(uint64_t);
static uint64_t connections(void);
static uint64_t throttled(void);
static void check_degrees(uint32_t);
static double searched_peers(const struct sim_host *);

/* Makes hosts, whose parents answer "delay" ms late, and starts them all. */
static void
begin(size_t hosts, uint32_t limit, uint64_t delay)
{
	log_set_level(LOGLEVEL_ERROR);
	sim_init(&sim, hosts, 1);
	sim.delay = delay;
	for (size_t i = 0; i < hosts; i++) {
		sim.hosts[i].conf.limit = limit;
		for (size_t j = 0; j < TARGETS; j++)
			sim_target(&sim, i, j);
		sim_start(&sim, i);
		sim_run(&sim, 1000 / hosts);
	}
}

static bool
forms_within(uint64_t ms)
{
	uint64_t end = sim.now + ms;

	while (!sim_is_formed(&sim) && sim.now < end)
		sim_run(&sim, 50);
	return sim_is_formed(&sim);
}

/* Returns how many connections there have been, also failed ones. */
static uint64_t
connections(void)
{
	uint64_t sum = 0;

	for (size_t i = 0; i < sim.count; i++)
		if (sim.hosts[i].mesh != NULL)
			sum += sim.hosts[i].mesh->last_id;
	return sum / 2;
}

/* Returns how many key exchanges were refused because too many had begun. */
static uint64_t
throttled(void)
{
	uint64_t sum = 0;

	for (size_t i = 0; i < sim.count; i++)
		if (sim.hosts[i].mesh != NULL)
			sum += sim.hosts[i].handles.penalty.throttled;
	return sum;
}

/*
 * Checks that each host has at least half of the connections that it may have.
 */
static void
check_degrees(uint32_t limit)
{
	for (size_t i = 0; i < sim.count; i++)
		ATF_CHECK_MSG(
		    sim.hosts[i].up >= limit / 2 && sim.hosts[i].up <= limit,
		    "host %zu has %u connections", i, sim.hosts[i].up);
}

/*
 * Hosts do not dial each other at the same time, and not all dial a newcomer at
 * once, so that nearly all key exchanges lead to a connection.
 */
TEST(few_key_exchanges_are_wasted)
{
	const size_t hosts = 30;
	uint64_t before;

	begin(hosts, 0, 0);
	ATF_CHECK(forms_within(5000));
	ATF_CHECK(connections() <= hosts * (hosts - 1) / 2 * 21 / 20);
	sim_stop(&sim, hosts - 1);
	sim_run(&sim, 60000);
	before = connections();
	sim_start(&sim, hosts - 1);
	ATF_CHECK(forms_within(2000));
	ATF_CHECK(connections() - before <= hosts + 2);
	ATF_CHECK_EQ(0, throttled());
	sim_free(&sim);
}

/*
 * On busy machines, key exchanges take long. Hosts must not dial each other
 * meanwhile, because that would make the machines even busier.
 */
TEST(slow_exchanges_cause_no_dial_storm)
{
	const size_t hosts = 30;

	begin(hosts, 0, 500);
	ATF_CHECK(forms_within(20000));
	ATF_CHECK(connections() <= hosts * (hosts - 1) / 2 * 21 / 20);
	sim_free(&sim);
}

/*
 * Three hosts need almost no time to form a mesh, because in such a small mesh
 * no host waits for a random time before it dials.
 */
TEST(small_mesh_forms_without_delay)
{
	log_set_level(LOGLEVEL_ERROR);
	sim_init(&sim, 3, 1);
	sim_target(&sim, 1, 0);
	sim_target(&sim, 2, 0);
	for (size_t i = 0; i < 3; i++)
		sim_start(&sim, i);
	ATF_CHECK(forms_within(200));
	ATF_CHECK_EQ(3, connections());
	sim_free(&sim);
}

/*
 * Returns how many peers a host looks at, on average, to find out whether it
 * can reach another one.
 */
static double
searched_peers(const struct sim_host *host)
{
	struct topology *topo = host->mesh->topology;
	const struct topology_peer *peer, *other;
	size_t sum = 0;

	for (peer = topology_first(topo); peer != NULL;
	    peer = topology_next(peer)) {
		ATF_CHECK(topology_reaches(topo, peer->peer_id));
		for (other = topology_first(topo); other != NULL;
		    other = topology_next(other))
			sum += other->search == peer->search;
	}
	return (double)sum / (double)topology_count(topo);
}

/*
 * If there are more hosts than connection-limit allows, they still reach each
 * other over few hops. Once the mesh has formed, they make no more connections.
 */
TEST(mesh_over_limit_is_stable_and_shallow)
{
	uint64_t before;

	begin(100, 10, 0);
	ATF_CHECK(forms_within(15000));
	sim_run(&sim, 10000);
	check_degrees(10);
	for (size_t i = 1; i < sim.count; i++)
		ATF_CHECK(sim_hops(&sim, 0, i) <= 4);
	ATF_CHECK(searched_peers(&sim.hosts[0]) < 30);
	sim_run(&sim, 60000); /* distant hosts meet once, by shortcuts */
	before = connections();
	sim_run(&sim, 600000);
	ATF_CHECK_EQ(before, connections());
	sim_free(&sim);
}

/*
 * Two halves of a mesh are cut off from each other until neither knows the
 * hosts of the other any more. Later, a first connection makes them one mesh
 * again. More must follow, so that the first one does not carry all traffic
 * between the halves.
 */
TEST(healed_halves_get_several_links)
{
	size_t links = 0;

	begin(60, 8, 0);
	ATF_CHECK(forms_within(15000));
	sim_divide(&sim, 30);
	sim_run(&sim, 90000);
	sim_divide(&sim, 0);
	ATF_CHECK(forms_within(400000));
	sim_run(&sim, 20000);
	for (size_t i = 0; i < 30; i++)
		for (size_t j = 30; j < 60; j++)
			links += sim_hops(&sim, i, j) == 1;
	ATF_CHECK_MSG(links >= 5, "%zu connections between halves", links);
	sim_free(&sim);
}
