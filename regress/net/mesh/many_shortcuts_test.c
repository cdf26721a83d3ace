/*
 * A host begins to talk to all peers of a large mesh at once, under the real
 * limits of the parents. No first frame may have to wait longer than it can.
 */
#include "common/log.h"
#include "regress/lib/fakes/simulator.h"
#include "regress/lib/test.h"
#include "weaved/engine/mesh/mesh_internal.h"
#include "weaved/engine/frame/backlog.h"

#define HOSTS (SHORTCUTS_MAX + 50)
#define FAN_OUT 32 /* hosts that dial each host of the tree */
#define STEP 100 /* ms between two retries of the frames */

static struct sim sim;

static void
make_tree(void)
{
	log_set_level(LOGLEVEL_ERROR);
	sim_init(&sim, HOSTS, 1);
	for (size_t i = 0; i < HOSTS; i++) {
		sim.hosts[i].conf.discovery = false;
		if (i > 0)
			sim_target(&sim, i, (i - 1) / FAN_OUT);
	}
	for (size_t i = HOSTS; i-- > 0;)
		sim_start(&sim, i);
	for (size_t i = 0; i < HOSTS - 1; i++)
		while (sim_hops(&sim, HOSTS - 1, i) == 0 ||
		    sim_hops(&sim, i, HOSTS - 1) == 0)
			sim_run(&sim, 1000);
}

static bool
has_keys(struct mesh *mesh, uint64_t peer)
{
	const struct shortcut *shortcut = shortcut_find(&mesh->paths, peer);

	return mesh_connection_to(mesh, peer) != NULL ||
	    (shortcut != NULL && shortcut->conn != NULL &&
		shortcut->conn->state == CONNECTION_UP);
}

TEST_WITH(more_peers_than_shortcuts_are_all_reached, "timeout", "900")
{
	static uint64_t until[HOSTS - 1]; /* of the frame; 0 once it is sent */
	size_t waiting = HOSTS - 1;
	struct mesh *mesh;
	uint64_t begun;

	make_tree();
	sim.delay = 50;
	mesh = sim.hosts[HOSTS - 1].mesh;
	begun = sim.now;
	for (size_t i = 0; i < HOSTS - 1; i++)
		until[i] = begun + BACKLOG_WAIT;
	for (; waiting > 0; sim_run(&sim, STEP)) {
		ATF_REQUIRE(sim.now < begun + BACKLOG_WAIT_MAX);
		for (size_t i = 0; i < HOSTS - 1; i++) {
			uint64_t peer = sim.hosts[i].conf.peer_id;

			if (until[i] == 0)
				continue;
			if (has_keys(mesh, peer)) {
				until[i] = 0;
				waiting--;
				continue;
			}
			if (paths_want(&mesh->paths, peer, sim.now))
				until[i] = sim.now + BACKLOG_WAIT;
			ATF_REQUIRE_MSG(sim.now < until[i], "host %zu", i);
		}
	}
	ATF_CHECK(mesh->paths.shortcuts.open < SHORTCUTS_MAX);
	sim_free(&sim);
}
