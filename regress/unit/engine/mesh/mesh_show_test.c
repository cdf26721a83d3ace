/* Of which lossy paths the mesh warns. The test makes up the measurements. */
#include "regress/lib/fakes/meshes.h"
#include "regress/unit/spy_fixture.h"
#include "weaved/engine/mesh/mesh_internal.h"

#define PATHS 7
#define IN_USE 30000

static struct meshes net;
static struct estimates measured;

SPY_AS(bool, path_measure, (*estimates = measured, true), false,
    const struct paths *paths, const struct connection *conn,
    struct estimates *estimates, uint64_t now);

FAKE(void, path_describe, const struct paths *paths, uint64_t peer,
    struct ctl_path *row)
{
	*row = (struct ctl_path){.peer = peer, .kind = CTL_PATH_DIRECT};
}

static unsigned
warnings_at(uint64_t now)
{
	unsigned count = 0;

	mesh_findings(net.nodes[0].mesh, count_finding, &count, now);
	return count;
}

TEST(loss_counts_on_a_few_paths_that_are_in_use_and_not_congested)
{
	static struct neighbour neighbours[PATHS];

	meshes_start(&net, 1, NULL);
	for (uint32_t i = 0; i < PATHS; i++) {
		struct connection *conn = (void *)&neighbours[i];

		conn->id = i + 1;
		RB_INSERT(
		    connection_tree, &net.nodes[0].mesh->connections, conn);
	}
	measured.frame_loss = 100;
	ATF_CHECK_EQ(0, warnings_at(1));
	measured.active = 1;
	ATF_CHECK_EQ(5, warnings_at(1 + IN_USE));
	ATF_CHECK_EQ(0, warnings_at(2 + IN_USE));
	measured.frame_loss = 0;
	ATF_CHECK_EQ(0, warnings_at(1));
	measured.frame_loss = 100;
	measured.direct.smoothed = 10 * ESTIMATE_NEAR;
	ATF_CHECK_EQ(0, warnings_at(1));
	RB_INIT(&net.nodes[0].mesh->connections);
	meshes_free(&net);
}
