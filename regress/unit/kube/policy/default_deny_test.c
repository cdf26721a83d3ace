/* Which namespaces count as having default deny. */
#include "regress/unit/kube/flows/flows_fixture.h"
#include "weaved/kube/policy/default_deny.h"

#define BOTH(rules)                                                          \
	POLICY("x",                                                          \
	    "{'podSelector': {}, 'policyTypes': ['Ingress', 'Egress']" rules \
	    "}")

static char open_for[2][64];
static size_t names;

static void
take_row(void *arg, uint32_t type, const void *data, size_t len)
{
	const struct ctl_open_namespaces *row = data;

	ATF_REQUIRE(ctl_valid(type, data, len));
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
