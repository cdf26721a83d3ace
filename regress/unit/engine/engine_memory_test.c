/* Layers of the engine fail cleanly, whichever of their allocations fails. */
#include <sodium.h>

#include "regress/lib/vectors/topology_vectors.h"
#include "regress/unit/memory_fixture.h"
#include "weaved/engine/ipam/paxos.h"
#include "weaved/engine/multicast/listeners.h"
#include "weaved/engine/overlay/overlay.h"
#include "weaved/engine/topology/routes.h"

TEST(overlay_is_complete_or_not_made)
{
	static const struct overlay_ops ops;
	const struct overlay_conf conf = {
	    .peer_id = 1, .port = 6783, .mtu = 1376};

	ATF_REQUIRE(sodium_init() != -1);
	EACH_ALLOCATION(nth)
	{
		struct overlay *overlay = overlay_new(&conf, &ops, NULL, 0);

		ATF_CHECK_EQ_MSG(countdown == 0, overlay == NULL, "%u", nth);
		if (overlay != NULL)
			overlay_free(overlay);
	}
}

TEST(peer_whose_groups_cannot_be_stored_gets_all)
{
	static const struct snoop snoop = {
	    CTL_SNOOPING_ON, .n = 1, .groups = {{IPADDR4(0xef000001)}}};
	static uint8_t data[LISTENERS_MESSAGE_MAX];
	const size_t len = listeners_encode(data, &snoop, 7, 1, 0);

	EACH_ALLOCATION(nth)
	{
		struct listeners listeners = {0};

		listeners_receive(&listeners, 2, 7, data, len, 0);
		ATF_CHECK(listeners_want(&listeners, 2, snoop.groups[0].addr));
		ATF_CHECK_EQ(countdown == 0,
		    listeners_want(
			&listeners, 2, ipaddr_from_ipv4(0xef000002)));
		listeners_sweep(&listeners, NULL, UINT64_MAX);
		free(listeners.list);
	}
}

static bool
nobody(void *arg, uint64_t peer)
{
	return false;
}

TEST(routes_stay_or_are_missing_but_are_never_wrong)
{
	struct topology *topo = topology_new(1, "", 1, peers_random, NULL);
	struct routes *routes = routes_new();
	const uint64_t *hops;

	ATF_REQUIRE(topology_connect(topo, 2, "", true));
	ATF_REQUIRE(routes_compute(routes, topo));
	EACH_ALLOCATION(nth)
	{
		const bool computed = routes_compute(routes, topo);

		ATF_CHECK_EQ_MSG(countdown > 0, computed, "%u", nth);
		ATF_CHECK_EQ(2, routes_unicast(routes, ROUTES_ALL, 2));
	}
	EACH_ALLOCATION(nth)
	{
		const size_t n = routes_broadcast(routes, ROUTES_ALL, 1, &hops);

		ATF_CHECK_EQ_MSG(countdown > 0, n, "%u", nth);
	}
	/* In doubt, a listener may be behind the hop. */
	EACH_ALLOCATION(nth)
	{
		const bool behind =
		    routes_any_behind(routes, 1, 2, nobody, NULL);

		ATF_CHECK_EQ_MSG(countdown == 0, behind, "%u", nth);
	}
	routes_free(routes);
	topology_free(topo);
}

TEST(election_has_a_result_or_reports_the_failure)
{
	EACH_ALLOCATION(nth)
	{
		struct paxos paxos;
		bool failed;

		paxos_init(&paxos, 1, 1);
		paxos.quorum = 1;
		failed =
		    paxos_propose(&paxos) == -1 || paxos_think(&paxos) == -1;
		ATF_CHECK_EQ_MSG(countdown == 0, failed, "%u", nth);
		ATF_CHECK_EQ(failed, paxos_consensus(&paxos) == NULL);
		paxos_free(&paxos);
	}
}
