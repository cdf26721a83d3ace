/*
 * With sealed-only, node 1 gives its relay, node 2, no unicast frame to read.
 */

#include "regress/lib/fakes/overlays.h"
#include "regress/lib/test.h"

static uint8_t frame[300], got[2000];

static void
begin(bool sealed_only)
{
	world.sealed_only = sealed_only;
	world_start();
	world.line = true;
	world_connect(1, 2, true, NULL);
	world_connect(2, 3, true, NULL);
	run_for(5000);
	ATF_REQUIRE(both_established());
}

/* Returns true if the frame from pod a for pod b arrives at that node. */
static bool
arrives(int a, int b, int node)
{
	size_t len = make_ipv4(frame, a, b, 200, false);

	tap_drain();
	tap_send(a, frame, len);
	converge();
	return tap_get(node, got, sizeof(got)) == len;
}

OVERLAY_TEST(relays_get_flooded_frames_by_default,
    "without the setting, relays get such frames")
{
	begin(false);
	ATF_CHECK(arrives(1, 3, 2));
	ATF_REQUIRE(arrives(3, 0, 1));
	ATF_CHECK(arrives(1, 3, 3));
}

OVERLAY_TEST(unknown_mac_is_not_flooded,
    "a frame for an unknown MAC address is not flooded")
{
	begin(true);
	ATF_CHECK(!arrives(1, 3, 2));
	ATF_CHECK_EQ(1, counter(1, "overlay.drop.readable"));
	ATF_CHECK(arrives(1, 0, 3));
}

OVERLAY_TEST(connection_that_cannot_seal_is_unused,
    "a connection that cannot seal is as good as none")
{
	begin(true);
	ATF_REQUIRE(arrives(3, 0, 1));
	ATF_CHECK(!arrives(1, 3, 3));
	world_connect(1, 3, false, NULL);
	run_for(5000);
	ATF_CHECK(!arrives(1, 3, 3));
	ATF_CHECK_EQ(0, counter(2, "overlay.relayed"));
}
