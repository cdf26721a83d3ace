/* What the status says about encryption-scope. The tests make up the row. */
#include "common/output/scope.h"
#include "regress/lib/fakes/status_rows.h"
#include "regress/lib/printed.h"

static struct ip6map ip6map;

static const char *
text_of(struct ctl_scope row)
{
	struct report report = {.status.encryption = 1};

	sample_add(&report, CTL_SCOPE, &row, sizeof(row));
	if (ip6map.prefix.family != 0)
		sample_add(&report, CTL_IP6MAP, &ip6map, sizeof(ip6map));
	capture_begin();
	output_scope_line(&report, 0, stdout);
	output_scope_limits(&report, 0, stdout);
	capture_end(0);
	report_free(&report);
	return printed.out;
}

TEST(status_promises_only_the_scope_that_is_in_force)
{
	struct ctl_scope row = {.nodes = 3, .covered = 2, .ipv4 = 1};

	CHECK_HAS(text_of(row), ": pod-to-pod\nNOT ENCRYPTED: all traffic to");
	CHECK_LACKS(text_of(row), "further addresses");
	row.setting = SCOPE_NODE_TO_NODE;
	CHECK_HAS(text_of(row), ": pod-to-pod; node-to-node is not in force\n");
	row.in_force = SCOPE_NODE_TO_NODE;
	CHECK_HAS(text_of(row), "with 2 of 3 other nodes, by IPv4\n");
	CHECK_HAS(text_of(row), "further addresses");
	row.ipv6 = 1;
	CHECK_HAS(text_of(row), "by IPv4 and IPv6\n");

	/* The limits of a newer daemon's scope are unknown. */
	row.in_force = SCOPES;
	CHECK_LACKS(text_of(row), "NOT ENCRYPTED");
}

TEST(limits_name_the_family_and_the_nodes_that_are_left_out)
{
	struct ctl_scope row = {SCOPE_POD_TO_NODE, SCOPE_POD_TO_NODE, 3, 2, 1};

	CHECK_HAS(text_of(row), "NOT IN FORCE: with 1 of");
	CHECK_LACKS(text_of(row), "IPv6");
	ip6map = (struct ip6map){0x0a200000, 12};
	ATF_REQUIRE(ipnet_parse("fd00:32::/64", &ip6map.prefix));
	CHECK_HAS(text_of(row), "NOT ENCRYPTED: IPv6");
	row.ipv6 = 1;
	CHECK_LACKS(text_of(row), "NOT ENCRYPTED: IPv6");
}
