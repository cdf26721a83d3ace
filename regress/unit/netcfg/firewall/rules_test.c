/* The checks of the names and addresses from which netcfg makes its rules. */

#include "regress/lib/test.h"
#include "weaved/ipc/owned_ranges.h"
#include "weaved/netcfg/firewall/rules.h"

/*
 * The engine sends its address ranges to the parent, which sends them on to
 * netcfg. Both receivers check them.
 */
TEST(ranges_are_validated)
{
	struct imsg_owned_ranges local = {0};

	ATF_CHECK(owned_ranges_ok(&local));
	for (uint32_t i = 0; i < OWNED_RANGES_MAX; i++) {
		local.ranges[i].start = 2 * i;
		local.ranges[i].end = 2 * i + 1;
	}
	local.n = OWNED_RANGES_MAX + 1;
	ATF_CHECK(!owned_ranges_ok(&local));
	local.n = OWNED_RANGES_MAX;
	ATF_CHECK(owned_ranges_ok(&local));
	local.ranges[7].end = local.ranges[7].start;
	ATF_CHECK(!owned_ranges_ok(&local));
	local.ranges[7].end = local.ranges[8].start + 1;
	ATF_CHECK(!owned_ranges_ok(&local));
}

TEST(interface_names_are_validated)
{
	static const char *const bad[] = {"", "a b", "a\"b", "weave*", "a;b",
	    "a\\b", "a\nb", "a{", "a#b", "\xc3\xa4", "a/b", "a@b"};
	static const char *const good[] = {
	    "weave", "w", "0", "-", "br-1.2_x", "WEAVE"};

	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
		ATF_CHECK_MSG(!rules_name_ok(bad[i]), "%s", bad[i]);
	for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++)
		ATF_CHECK_MSG(rules_name_ok(good[i]), "%s", good[i]);
}

/*
 * Clients send addresses for the bridge to the daemon, which sends them on to
 * the netcfg process. The daemon and the netcfg process both check them.
 */
TEST(bridge_addresses_are_validated)
{
	static const struct {
		struct ctl_expose address;
		bool ok;
	} cases[] = {
	    {{.addr = 0x0a200001, .len = 12}, true},
	    {{.addr = 0x0a200001, .len = 1}, true},
	    {{.addr = 0x0a200001, .len = 32, .mode = CTL_EXPOSE_ROUTED}, true},
	    {{.addr = 0x01000000, .len = 8}, true},
	    {{.addr = 0xdfffffff, .len = 8}, true},
	    {{.addr = 0x0a200001, .len = 0}, false},
	    {{.addr = 0x0a200001, .len = 33}, false},
	    {{.addr = 0x0a200001, .len = 12, .mode = CTL_EXPOSE_GATEWAY + 1},
		false},
	    {{.addr = 0x00ffffff, .len = 8}, false},
	    {{.addr = 0x7f000001, .len = 8}, false},
	    {{.addr = 0xe0000001, .len = 8}, false},
	    {{.addr = 0xffffffff, .len = 8}, false},
	};

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
		ATF_CHECK_EQ_MSG(cases[i].ok, ctl_expose_ok(&cases[i].address),
		    "case %zu", i);
}
