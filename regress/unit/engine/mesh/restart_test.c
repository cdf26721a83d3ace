/* Graceful restart of the last of some simulated hosts. */
#include "common/log.h"
#include "regress/lib/fakes/simulator.h"
#include "regress/lib/test.h"
#include "weaved/engine/mesh/mesh_internal.h"

#define LAST 11

static struct sim sim;
static struct mesh *first;
static uint64_t peer_id, version;

/* All hosts dial the last one. Without discovery it is their relay. */
static void
stop_last(bool discovery, bool announced)
{
	log_set_level(LOGLEVEL_ERROR);
	sim_init(&sim, LAST + 1, 1);
	sim_start(&sim, LAST);
	for (size_t i = 0; i < LAST; i++) {
		sim.hosts[i].conf.discovery = discovery;
		sim_target(&sim, i, LAST);
		sim_start(&sim, i);
	}
	sim_run(&sim, 20000);
	first = sim.hosts[0].mesh;
	peer_id = sim.hosts[LAST].conf.peer_id;
	version = topology_self(first->topology)->version;
	if (announced)
		mesh_announce_stop(sim.hosts[LAST].mesh, sim.now);
	sim_run(&sim, 2);
	sim_stop(&sim, LAST);
	sim_run(&sim, 500);
}

static void
start_last(size_t redials)
{
	struct imsg_neighbour old = {.at.port = sim.hosts[0].conf.port};

	sim_start(&sim, LAST);
	for (size_t i = 0; i < redials; i++) {
		old.at.addr = ipaddr_from_ipv4(sim.hosts[i].addr);
		mesh_handle_parent(
		    sim.hosts[LAST].mesh, IMSG_REDIAL, &old, sim.now);
	}
}

static void
check_back(void)
{
	ATF_CHECK(sim_is_formed(&sim));
	for (size_t i = 0; i < LAST; i++) {
		const struct topology_peer *peer =
		    topology_find(sim.hosts[i].mesh->topology, peer_id);

		ATF_CHECK_EQ(sim.hosts[LAST].mesh->uid, peer->uid);
		ATF_CHECK_EQ(1, peer->held);
		ATF_CHECK_EQ(1, sim_hops(&sim, i, LAST));
		ATF_CHECK_EQ(1, sim_hops(&sim, LAST, i));
	}
}

TEST(graceful_restart_changes_no_topology)
{
	stop_last(true, true);
	ATF_CHECK_EQ(peer_id, mesh_next_hop(first, peer_id));
	start_last(LAST);
	ATF_CHECK(mesh_is_rejoining(sim.hosts[LAST].mesh, sim.now));
	sim_run(&sim, 1000);
	ATF_CHECK(!mesh_is_rejoining(sim.hosts[LAST].mesh, sim.now));
	check_back();
	sim_run(&sim, 10000);
	ATF_CHECK_EQ(version, topology_self(first->topology)->version);
	sim_free(&sim);
}

/* As after a stop with a full disk. */
TEST(restart_works_without_saved_neighbours)
{
	stop_last(true, true);
	start_last(0);
	sim_run(&sim, 10000);
	check_back();
	sim_free(&sim);
}

TEST(absent_peer_is_forgotten_and_can_return)
{
	stop_last(true, true);
	sim_run(&sim, 4700);
	ATF_CHECK(!mesh_awaits(first, peer_id));
	sim_run(&sim, 3000);
	ATF_CHECK(!mesh_peer_known(first, peer_id));
	start_last(LAST);
	sim_run(&sim, 3000);
	check_back();
	sim_free(&sim);
}

TEST(crashed_peer_is_not_awaited)
{
	stop_last(true, false);
	ATF_CHECK(!mesh_awaits(first, peer_id));
	ATF_CHECK_EQ(PEER_ID_UNKNOWN, mesh_next_hop(first, peer_id));
	sim_free(&sim);
}

/* Only its names are kept. */
TEST(stopping_relay_leaves_routes_immediately)
{
	stop_last(false, true);
	ATF_CHECK(mesh_awaits(first, peer_id));
	ATF_CHECK_EQ(
	    PEER_ID_UNKNOWN, mesh_next_hop(first, sim.hosts[1].conf.peer_id));
	sim_free(&sim);
}

TEST(evicted_peer_is_not_awaited)
{
	stop_last(true, true);
	mesh_handle_parent(first, IMSG_EVICTED,
	    &(struct imsg_evicted){.peer = peer_id, .evicted = 1}, sim.now);
	mesh_tick(first, sim.now);
	ATF_CHECK(!mesh_awaits(first, peer_id));
	ATF_CHECK(topology_conn_find(topology_self(first->topology), peer_id) ==
	    NULL);
	sim_free(&sim);
}

TEST(neighbours_beyond_the_limit_are_not_awaited)
{
	const size_t n = RESTARTS_MAX + 2;
	size_t awaited = 0;

	log_set_level(LOGLEVEL_ERROR);
	sim_init(&sim, n, 1);
	for (size_t i = 0; i < n; i++) {
		sim.hosts[i].conf.discovery = false;
		if (i > 0)
			sim_target(&sim, i, 0);
		sim_start(&sim, i);
	}
	sim_run(&sim, 30000);
	first = sim.hosts[0].mesh;
	ATF_REQUIRE_EQ(n - 1, sim.hosts[0].up);
	for (size_t i = 1; i < n; i++)
		mesh_announce_stop(sim.hosts[i].mesh, sim.now);
	sim_run(&sim, 2);
	for (size_t i = 1; i < n; i++)
		sim_stop(&sim, i);
	sim_run(&sim, 500);
	ATF_REQUIRE_EQ(RESTARTS_MAX, first->restarts.count);
	for (size_t i = 1; i < n; i++)
		awaited += mesh_awaits(first, sim.hosts[i].conf.peer_id);
	ATF_CHECK_EQ(RESTARTS_MAX, awaited);
	sim_free(&sim);
}

/* Its old address says nothing about the paths to it. */
TEST(peer_that_returns_at_another_address_is_announced)
{
	stop_last(true, true);
	first->restarts.awaited[0].at.port++;
	start_last(LAST);
	sim_run(&sim, 10000);
	check_back();
	ATF_CHECK(topology_self(first->topology)->version > version);
	sim_free(&sim);
}

TEST(truncated_restart_ack_is_ignored)
{
	const uint8_t ack[] = {DELTA_RESTART_ACK, 0xff};
	struct connection *conn;

	stop_last(true, true);
	conn = mesh_connection_to(first, sim.hosts[1].conf.peer_id);
	restart_recv(first, conn, ack, 1, sim.now);
	ATF_CHECK(!neighbour_of(conn)->kept_us);
	restart_recv(first, conn, ack, 2, sim.now);
	ATF_CHECK(neighbour_of(conn)->kept_us);
	/* Only a daemon that has just restarted holds back its record. */
	ATF_CHECK(!first->restarts.quiet);
	sim_free(&sim);
}

TEST(wait_ends_when_the_new_daemon_is_connected)
{
	stop_last(true, true);
	ATF_CHECK(!mesh_peer_runs(first, peer_id));
	start_last(LAST);
	sim_run(&sim, 2000);
	ATF_CHECK(!mesh_awaits(first, peer_id));
	ATF_CHECK(mesh_peer_runs(first, peer_id));
	sim_free(&sim);
}

/* The status must not stay silent about a host that finds none of its peers. */
TEST(rejoining_ends_without_any_peer)
{
	stop_last(true, true);
	for (size_t i = 0; i < LAST; i++)
		sim_stop(&sim, i);
	start_last(LAST);
	ATF_CHECK(mesh_is_rejoining(sim.hosts[LAST].mesh, sim.now));
	sim_run(&sim, 3000);
	ATF_CHECK(!mesh_is_rejoining(sim.hosts[LAST].mesh, sim.now));
	sim_free(&sim);
}

TEST(own_record_is_not_held_back_for_a_dead_neighbour)
{
	stop_last(true, true);
	sim_stop(&sim, 5);
	start_last(LAST);
	sim_run(&sim, 1000);
	ATF_CHECK(sim.hosts[LAST].mesh->restarts.quiet);
	sim_run(&sim, 4000);
	ATF_CHECK(!sim.hosts[LAST].mesh->restarts.quiet);
	sim_free(&sim);
}

TEST(other_peer_id_at_the_address_ends_the_wait)
{
	stop_last(true, true);
	sim.hosts[LAST].conf.peer_id += 0x100;
	start_last(LAST);
	sim_run(&sim, 1500);
	ATF_CHECK(!mesh_awaits(first, peer_id));
	sim_free(&sim);
}
