/* Which neighbours get no names, because their clocks differ from ours. */
#include "regress/lib/test.h"
#include "weaved/engine/mesh/envelope.h"
#include "weaved/engine/mesh/mesh_internal.h"

static bool clock_agrees;

static bool
on_names(uint64_t source, uint64_t neighbour, const uint8_t *data, size_t len,
    uint64_t now)
{
	return clock_agrees;
}

TEST(router_gets_no_names_while_its_clock_is_wrong)
{
	static const struct mesh_names names = {.receive = on_names};
	static struct connection first = {.features.peer_id = 2},
				 second = {.features.peer_id = 3},
				 weaved = {.features = {.peer_id = 4,
					       .software = "weaved"}};
	static const struct envelope env;
	static struct mesh mesh;

	mesh_names_open(&mesh, &names);
	gossip_dns_receive(&mesh, &first, &env, 0);
	gossip_dns_receive(&mesh, &weaved, &env, 0);
	/* Repeated messages of one router displace no other. */
	for (int i = 0; i < GOSSIP_SKEWED_MAX; i++)
		gossip_dns_receive(&mesh, &second, &env, 0);
	ATF_CHECK(gossip_dns_is_skewed(&mesh, &first));
	ATF_CHECK(!gossip_dns_is_skewed(&mesh, &weaved));
	clock_agrees = true;
	gossip_dns_receive(&mesh, &first, &env, 0);
	ATF_CHECK(!gossip_dns_is_skewed(&mesh, &first));
	ATF_CHECK(gossip_dns_is_skewed(&mesh, &second));
}
