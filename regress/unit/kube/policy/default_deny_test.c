/* Which namespaces count as having default deny. */
#include "regress/unit/kube/flows/flows_fixture.h"
#include "weaved/kube/policy/default_deny.h"

#define BOTH(rules)                                                          \
	POLICY("x",                                                          \
	    "{'podSelector': {}, 'policyTypes': ['Ingress', 'Egress']" rules \
	    "}")

static char open_for[2][64];
static char ports_for[2][512];
static size_t names;

static void
take_row(void *arg, uint32_t type, const void *data, size_t len)
{
	const struct ctl_open_namespaces *row = data;

	ATF_REQUIRE(ctl_valid(type, data, len));
	if (type == CTL_OPEN_PORTS) {
		strlcpy(
		    ports_for[row->ingress], row->names, sizeof(ports_for[0]));
		return;
	}
	strlcpy(open_for[row->ingress], row->names, sizeof(open_for[0]));
	for (const char *c = row->names; *c != '\0'; c++)
		names += *c == ' ';
}

TEST(default_deny_needs_all_pods_and_no_rule_for_everybody)
{
	static const struct {
		const char *policy, *ingress, *egress;
	} cases[] = {
	    {DENY, "", "x "},
	    {BOTH(""), "", ""},
	    {POLICY("x", "{'podSelector': {'matchLabels': {'app': 'db'}}}"),
		"x ", "x "},
	    {POLICY("x",
		 "{'podSelector': {'matchExpressions': [{'key': 'app', "
		 "'operator': 'DoesNotExist'}]}}"),
		"x ", "x "},
	    {BOTH(", 'ingress': [{}]"), "x ", ""},
	    {BOTH(", 'ingress': [{'from': [{'namespaceSelector': {}}]}]"), "x ",
		""},
	    {BOTH(", 'egress': [{'to': [{'ipBlock': {'cidr': '0.0.0.0/0', "
		  "'except': ['10.0.0.0/8']}}]}]"),
		"", "x "},
	    {BOTH(", 'ingress': [{'from': [{'podSelector': {}}]}], "
		  "'egress': [{'ports': [{'port': 53}]}]"),
		"", ""},
	};

	begin();
	cluster->range = RANGE;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		put(&policies_watch, parsed(cases[i].policy));
		ATF_REQUIRE(default_deny_list(cluster, take_row, NULL));
		ATF_CHECK_STREQ_MSG(cases[i].ingress, open_for[1], "%zu", i);
		ATF_CHECK_STREQ_MSG(cases[i].egress, open_for[0], "%zu", i);
	}
	end();
}

TEST(cluster_policy_can_give_default_deny)
{
	begin();
	cluster->range = RANGE;
	put(&tiers_watch,
	    parsed(
		"{'metadata': {'name': 'c'}, 'spec': {'tier': 'Baseline', "
		"'priority': 1, 'subject': {'namespaces': {}}, 'egress': "
		"[{'action': 'Deny', 'to': [{'networks': ['0.0.0.0/0']}]}]}}"));
	ATF_REQUIRE(default_deny_list(cluster, take_row, NULL));
	ATF_CHECK_STREQ("", open_for[0]);
	ATF_CHECK_STREQ("x ", open_for[1]);
	end();
}

static void
put_second(const char *spec)
{
	put(&policies_watch,
	    json_pack("{s:{s:s, s:s}, s:o}", "metadata", "namespace", "x",
		"name", "second", "spec", parsed(spec)));
	ATF_REQUIRE(default_deny_list(cluster, take_row, NULL));
}

TEST(ports_that_admit_everybody_are_listed)
{
	static const struct {
		const char *spec, *ingress, *egress;
	} cases[] = {
	    {"{'podSelector': {}, 'ingress': [{'ports': [{'port': 5432}]}], "
	     "'policyTypes': ['Ingress', 'Egress'], 'egress': [{'to': "
	     "[{'ipBlock': {'cidr': '0.0.0.0/0'}}], 'ports': [{'port': 443}]}]}",
		"x=5432/tcp= ", "x=443/tcp= "},
	    {"{'podSelector': {}, 'ingress': [{'ports': [{'port': 5, "
	     "'endPort': 65535}]}, {'ports': [{'protocol': 'UDP'}]}]}",
		"x=5-65535/tcp,all/udp= ", ""},
	    {"{'podSelector': {'matchLabels': {'app': 'db'}}, 'ingress': "
	     "[{'ports': [{'port': 'sql'}]}, {'from': [{'namespaceSelector': {}}]}]}",
		"x==sql/tcp,all ", ""},
	    {"{'podSelector': {}, 'ingress': [{'from': [{'podSelector': {}}], "
	     "'ports': [{'port': 80}]}]}",
		"", ""},
	};

	begin();
	cluster->range = RANGE;
	put(&policies_watch, parsed(BOTH("")));
	for (size_t i = 0; i < NROWS(cases); i++) {
		put_second(cases[i].spec);
		ATF_CHECK_STREQ(cases[i].ingress, ports_for[1]);
		ATF_CHECK_STREQ(cases[i].egress, ports_for[0]);
	}
	end();
}

TEST(cluster_policy_opens_and_closes_ports)
{
	begin();
	cluster->range = RANGE;
	put(&tiers_watch,
	    parsed(
		"{'metadata': {'name': 'c'}, 'spec': {'tier': 'Admin', "
		"'priority': 1, 'subject': {'namespaces': {}}, 'egress': ["
		"{'action': 'Accept', 'to': [{'networks': ['0.0.0.0/0']}], "
		"'protocols': [{'udp': {'destinationPort': {'number': 123}}}]}, "
		"{'action': 'Deny', 'to': [{'networks': ['0.0.0.0/0']}], "
		"'protocols': [{'tcp': {'destinationPort': {'number': 25}}}]}]}}"));
	put_second("{'podSelector': {}, 'policyTypes': ['Egress'], 'egress': "
		   "[{'ports': [{'port': 25}, {'port': 443}]}]}");
	ATF_CHECK_STREQ("x=123/udp,443/tcp= ", ports_for[0]);
	end();
}

TEST(long_list_of_ports_says_that_it_is_cut)
{
	json_t *ports = json_array();

	begin();
	cluster->range = RANGE;
	for (int port = 1000; port < 3000; port += 2)
		json_array_append_new(ports, json_pack("{s:i}", "port", port));
	put(&policies_watch,
	    json_pack("{s:{s:s, s:s}, s:{s:{}, s:[{s:o}]}}", "metadata",
		"namespace", "x", "name", "p", "spec", "podSelector", "ingress",
		"ports", ports));
	ATF_REQUIRE(default_deny_list(cluster, take_row, NULL));
	ATF_CHECK(strstr(ports_for[1], ",1040/tcp,more= ") != NULL);
	end();
}

TEST(thousands_of_namespaces_are_all_listed)
{
	begin();
	for (unsigned i = 0; i < 2000; i++)
		put(&namespaces_watch,
		    json_pack("{s:{s:o}}", "metadata", "name",
			json_sprintf("tenant-%u", i)));
	ATF_REQUIRE(default_deny_list(cluster, take_row, NULL));
	ATF_CHECK_EQ(2 * 2001, names);
	end();
}
