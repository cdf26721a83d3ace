/* Which announcements of pods' addresses pass between mesh and control. */
#include "regress/unit/engine/engine_fixture.h"

SPY(child_protocol_error, enum proc_id proc);
SPY(mesh_pod_send, struct mesh *mesh, const struct pod_address *pod);
SPY_AS(uint64_t, engine_ipam_owner, PEER, 0, uint32_t addr);

static bool
passes(uint64_t peer, bool direct)
{
	engine_pass_pod_address(peer, direct, &(struct pod_address){POD(1)});
	return take(&sent[IMSG_POD_ADDRESS]) > 0;
}

TEST(only_a_valid_address_is_broadcast)
{
	DELIVER(engine_handle_pod_address, 0, 0, &(struct pod_address){0});
	ATF_CHECK_EQ(1, calls("child_protocol_error"));
	ATF_CHECK_EQ(0, calls("mesh_pod_send"));
	DELIVER(engine_handle_pod_address, 0, 0, &(struct pod_address){POD(1)});
	ATF_CHECK_EQ(0, calls("child_protocol_error"));
	ATF_CHECK_EQ(1, calls("mesh_pod_send"));
}

TEST(only_the_owner_can_announce_an_address)
{
	ATF_CHECK(!passes(PEER, true));
	settings.kubernetes = settings.expect_npc = true;
	ATF_CHECK(passes(PEER, false));
	ATF_CHECK(!passes(OTHER, true));
	settings.host_ranges[0] = '/';
	ATF_CHECK(!passes(PEER, false));
	ATF_CHECK(passes(PEER, true));
	/* A control process that is slow or gone gets none. */
	backlog = 1000;
	ATF_CHECK(!passes(PEER, true));
	backlog = 0;
	engine.control = NULL;
	ATF_CHECK(!passes(PEER, true));
}
