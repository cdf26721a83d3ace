/* Which pods the guard admits if the kernel fails, or MAC addresses collide. */
#include "regress/net/netcfg/netcfg_fixture.h"
#include "weaved/netcfg/guard/guard.h"
#include "weaved/netcfg/links/link_cache.h"

static struct netlink_link first;
static struct reason why;

/* All MAC addresses end alike, so that the guard must compare them in full. */
static struct netlink_link
add_with_mac(uint32_t n, uint8_t mac, bool exempt)
{
	return add_pod(n,
	    (struct pod){.has_mac = true,
		.mac = {2, mac, 0, 0, 0, 1},
		.exempt = exempt});
}

static void
start(void)
{
	begin_bridge();
	settings.guard = true;
	first = add_with_mac(2, 1, false);
	guard_init(ignore_change);
	guard_configure(&(struct imsg_conf){settings, .tap = "tap"});
	ATF_REQUIRE(guard_admit(first.index, &why));
}

static bool
gets_frames(struct netlink_link port)
{
	guard_update();
	return SUCCEEDS("bridge fdb show dev %s | grep -q static", port.name);
}

TEST(only_equal_mac_of_older_pod_is_withheld)
{
	start();
	ATF_CHECK(gets_frames(add_with_mac(3, 2, false)));
	ATF_CHECK(!gets_frames(add_with_mac(4, 1, false)));
	ATF_CHECK(gets_frames(first));
}

TEST(exempt_pod_does_not_reserve_its_mac)
{
	start();
	add_with_mac(3, 2, true);
	ATF_CHECK(gets_frames(add_with_mac(4, 2, false)));
}

TEST(failed_listing_admits_no_pod)
{
	start();
	link_cache_forget();
	own.refused = RTM_GETLINK;
	ATF_CHECK(!guard_admit(first.index, &why));
	ATF_CHECK_EQ(CAUSE_GUARD_FAILED, why.cause);
	CHECK_HAS(output_of("nft list ruleset"), "10.32.0.2");
}

TEST(failed_pin_spares_other_listed_pods)
{
	int second;

	start();
	second = add_with_mac(3, 2, false).index;
	own.refused = RTM_SETLINK;
	ATF_CHECK(!guard_admit(second, &why));
	ATF_CHECK(guard_admit(first.index, &why));
}

TEST(pod_is_guarded_although_the_kernel_refuses_a_change)
{
	start();
	for (uint8_t n = 1; n <= 2; n++) {
		const int port = add_with_mac(10 + n, 10 + n, false).index;

		refusals = n;
		ATF_CHECK(guard_admit(port, &why));
		ATF_CHECK(
		    SUCCEEDS("nft list ruleset | grep -qF 10.32.0.1%d", n));
	}
}

TEST(unreadable_label_leaves_pod_in_table)
{
	start();
	link_cache_forget();
	own.unreadable = first.index;
	ATF_CHECK(!guard_admit(first.index, &why));
	CHECK_HAS(output_of("nft list ruleset"), "10.32.0.2");
}
