/* When the settings do not match our Node object. */
#include "regress/unit/child_fixture.h"
#include "weaved/kube/node_health.h"

TEST(only_pod_cidr_far_from_our_range_is_reported)
{
	static const struct {
		const char *prefix, *cidr, *detail;
	} cases[] = {
	    {"fd00:32::/64", "10.33.1.0/24", ""},
	    {"fd00:32::/64", "10.0.0.0/8", ""},
	    {"fd00:32::/64", "10.244.1.0/24", "10.244.1.0/24\t10.32.0.0/12"},
	    {"fd00:32::/64", "fd00:32:0:7::/64", ""},
	    {"fd00:32::/64", "fd00:32:7::/64", "fd00:32:7::/64\tfd00:32::/64"},
	    {"fd00:32::/32", "fd00:32:7::/64", ""},
	};

	finding_mute();
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct node_info own = {0};
		struct ipnet cidr;

		set_ipv6_prefix(cases[i].prefix);
		ATF_REQUIRE(ipnet_parse(cases[i].cidr, &cidr));
		own.cidrs[cidr.family == AF_INET6] = cidr;
		node_health_update(&own, true);
		ATF_CHECK_STREQ_MSG(cases[i].detail,
		    finding_detail(CAUSE_POD_CIDR), "case %zu", i);
	}
}

TEST(pod_cidr_may_be_in_another_part_of_the_cluster_cidr)
{
	struct node_info own = {0};

	finding_mute();
	ATF_REQUIRE(ipnet_parse("10.1.1.0/24", &own.cidrs[0]));
	ATF_REQUIRE(subnet_parse("10.0.0.0/10", &settings.cluster_cidr));
	node_health_update(&own, true);
	ATF_CHECK_STREQ("", finding_detail(CAUSE_POD_CIDR));
	ATF_REQUIRE(subnet_parse("10.0.0.0/11", &settings.cluster_cidr));
	node_health_update(&own, true);
	ATF_CHECK_STREQ(
	    "10.1.1.0/24\t10.32.0.0/12", finding_detail(CAUSE_POD_CIDR));
}
