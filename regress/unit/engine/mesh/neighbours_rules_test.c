/*
 * Which of two connections to one peer stays, by the rules at the top of
 * neighbours.c, and what a connection offers. The test makes up both of them.
 */
#include "regress/lib/fakes/meshes.h"
#include "regress/unit/spy_fixture.h"
#include "weaved/engine/mesh/mesh_internal.h"

static struct meshes net;
static struct mesh *mesh;
static struct neighbour both[2];
static struct connection *const old = (void *)&both[0],
				*const conn = (void *)&both[1];
static enum address_rank old_rank;
static struct reason reason;

SPY_AS(struct connection *, mesh_connection_to, old, NULL,
    const struct mesh *given, uint64_t peer);
SPY_AS(enum address_rank, preferred_src_rank,
    which == old ? old_rank : RANK_PREFERRED, RANK_FORBIDDEN,
    const struct paths *paths, const struct connection *which);
SPY_AS(bool, mesh_is_outsider, false, true, struct mesh *given,
    struct connection *which, uint64_t peer, struct reason *why);
SPY(dialer_peer_answered, struct dialer *dialer, uint32_t dial, uint64_t peer);
SPY(connection_end_reason, struct connection *which, const struct reason *why,
    uint64_t now);
/* The old connection answers its probe. */
SPY_AS(bool, collision_replace, false, true, struct mesh *given,
    struct connection *which, struct connection *other, struct reason *why,
    uint64_t now);
SPY_OK(collision_make_room, struct mesh *given, struct connection *which,
    struct reason *why, uint64_t now);

/* The topology is full, so no made-up connection gets into the mesh. */
FAKE(const void *, topology_add, struct topology *topo, uint64_t name,
    const char *nickname, uint64_t uid, bool has_short_id, uint16_t short_id)
{
	return NULL;
}

/* Both lead to the same process, and the old one has the lower UID. */
static void
reset(void)
{
	if (mesh == NULL)
		meshes_start(&net, 1, NULL);
	mesh = net.nodes[0].mesh;
	*old = (struct connection){.uid = 1,
	    .version = 2,
	    .outbound = true,
	    .prepared = true,
	    .remote = {IPADDR4(0xc0000202), MESHES_PORT},
	    .features = {2, 7, .answers = true}};
	*conn = *old;
	conn->uid = 2;
	old_rank = RANK_PREFERRED;
}

static void
use_ipv6(struct connection *which)
{
	ATF_REQUIRE(ipaddr_parse("2001:db8::2", &which->remote.addr));
}

static bool
new_wins(void)
{
	ATF_CHECK(!neighbour_join(mesh, conn, &reason, net.now));
	return calls("collision_make_room") > 0;
}

TEST(newer_protocol_and_ipv4_win_whatever_the_uids_are)
{
	reset();
	ATF_CHECK(!new_wins());
	conn->version = 3;
	ATF_CHECK(new_wins());
	ATF_CHECK_EQ(CAUSE_PEERS, reason.cause);
	failing = "mesh_is_outsider";
	ATF_CHECK(!new_wins());
	failing = "";
	reset();
	use_ipv6(old);
	ATF_CHECK(new_wins());
	reset();
	use_ipv6(conn);
	old->uid = 3;
	old_rank = RANK_BACKUP;
	ATF_CHECK(!new_wins() && !neighbour_of(conn)->preferred);
	meshes_free(&net);
}

TEST(preferred_address_wins_unless_path_evaluation_can_choose)
{
	reset();
	old_rank = RANK_BACKUP;
	ATF_CHECK(new_wins());
	old->features.answers = false;
	ATF_CHECK(!new_wins());
	old->features.answers = conn->encrypted = true;
	ATF_CHECK(!new_wins());
	mesh->conf.kubernetes = true;
	ATF_CHECK(new_wins());
	meshes_free(&net);
}

static bool
offers_fast_path(void)
{
	uint8_t buf[CONNECTION_FEATURES_MAX];

	mesh_offer(mesh, "fastdp sleeve");
	ATF_REQUIRE(neighbour_features(mesh, conn, buf, sizeof(buf)) > 0);
	return strstr(conn->offered, "fastdp") != NULL;
}

TEST(fast_path_is_offered_only_by_ipv4_at_the_usual_port)
{
	reset();
	ATF_CHECK(offers_fast_path());
	conn->remote.port++;
	ATF_CHECK(!offers_fast_path());
	reset();
	use_ipv6(conn);
	ATF_CHECK(!offers_fast_path());
	meshes_free(&net);
}

TEST(ranges_of_two_hosts_must_agree_in_both_families)
{
	reset();
	conn->added = true;
	conn->features.range = (struct subnet){POD(0), 12};
	ATF_CHECK(!neighbour_has_other_range(mesh, conn, &reason));
	mesh->range = (struct subnet){POD(0), 16};
	ATF_CHECK(neighbour_has_other_range(mesh, conn, &reason));
	mesh->range.len = 12;
	ATF_CHECK(!neighbour_has_other_range(mesh, conn, &reason));
	ATF_REQUIRE(ipnet_parse("fd00::/64", &mesh->range6));
	ATF_CHECK(neighbour_has_other_range(mesh, conn, &reason));
	meshes_free(&net);
}
