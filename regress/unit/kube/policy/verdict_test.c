/*
 * Tests which connections network policies allow. The function behind "weavectl
 * policy explain" must give the same answer as the rules that netcfg gets.
 */
#include "regress/lib/test.h"
#include "regress/unit/kube/policy/compile_fixture.h"

static void
gone(const struct watch_kind *kind, const char *namespace, const char *name)
{
	json_t *json = json_pack(
	    "{s:{s:s, s:s}}", "metadata", "namespace", namespace, "name", name);

	ATF_REQUIRE(kind->remove(it.cluster, json));
	json_decref(json);
}

/* Policies for namespace x. Only one of them exists at a time. */
static const struct {
	const char *what;
	const char *spec;
	const char *pass;
	const char *refused;
} rows[] = {
    {"podSelector missing: all pods of the namespace", "'ingress': []",
	"x/a>y/a:80 y/a>z/a:80", "x/a>x/b:80 y/a>x/a:80 9.9.9.9>x/c:80"},
    {"podSelector null", "'podSelector': null", "y/a>z/a:80", "y/a>x/c:80"},
    {"podSelector empty", "'podSelector': {}", "y/a>z/a:80", "y/a>x/c:80"},
    {"podSelector given", "'podSelector': {'matchLabels': {'app': 'a'}}",
	"y/a>x/b:80 y/a>x/c:80 x/a>y/a:80", "y/a>x/a:80 x/b>x/a:80"},
    {"ingress missing or null: nobody", "'podSelector': {}, 'ingress': null",
	"", "y/a>x/a:80 x/a>x/b:80"},
    {"egress missing: nobody, if policyTypes names it",
	"'policyTypes': ['Egress']", "y/a>x/a:80", "x/a>y/a:80 x/a>9.9.9.9:80"},
    {"a rule {}: everybody, every port, every protocol", "'ingress': [{}]",
	"y/a>x/a:80 9.9.9.9>x/a:1 y/a>x/a:53/udp y/a>x/a:0/icmp", ""},
    {"from missing: everybody, pod or not",
	"'ingress': [{'ports': [{'port': 80}]}]", "y/a>x/a:80 9.9.9.9>x/a:80",
	"y/a>x/a:81 y/a>x/a:80/udp"},
    {"from empty: everybody", "'ingress': [{'from': []}]",
	"y/a>x/a:80 9.9.9.9>x/a:80 9.9.9.9>x/a:0/icmp", ""},
    {"to empty: everybody", "'policyTypes': ['Egress'], 'egress': [{'to': []}]",
	"x/a>y/a:80 x/a>9.9.9.9:80", ""},
    {"ports empty: every port and protocol",
	"'ingress': [{'from': [{'podSelector': {}}], 'ports': []}]",
	"x/a>x/b:1 x/a>x/b:0/icmp x/a>x/b:9/sctp", "y/a>x/b:1"},
    {"podSelector alone: pods of the policy's own namespace",
	"'ingress': [{'from': [{'podSelector': {'matchLabels':"
	"{'app': 'a'}}}]}]",
	"x/a>x/b:80", "y/a>x/b:80 x/b>x/c:80 9.9.9.9>x/b:80"},
    {"podSelector empty: all pods of the own namespace",
	"'ingress': [{'from': [{'podSelector': {}}]}]", "x/a>x/b:80 x/c>x/a:80",
	"y/a>x/b:80 9.9.9.9>x/b:80"},
    {"namespaceSelector alone: all pods of these namespaces",
	"'ingress': [{'from': [{'namespaceSelector': {'matchLabels':"
	"{'team': 'blue'}}}]}]",
	"y/a>x/a:80 y/c>x/a:80", "x/b>x/a:80 z/a>x/a:80 9.9.9.9>x/a:80"},
    {"namespaceSelector empty: all namespaces",
	"'ingress': [{'from': [{'namespaceSelector': {}}]}]",
	"x/b>x/a:80 y/a>x/a:80 z/c>x/a:80", "9.9.9.9>x/a:80"},
    {"both in one item: pods that match within namespaces that match",
	"'ingress': [{'from': [{'namespaceSelector': {'matchLabels':"
	"{'team': 'blue'}}, 'podSelector': {'matchLabels': {'app': 'a'}}}]}]",
	"y/a>x/b:80", "y/b>x/b:80 x/a>x/b:80 z/a>x/b:80"},
    {"in two items: either",
	"'ingress': [{'from': [{'namespaceSelector': {'matchLabels':"
	"{'team': 'blue'}}}, {'podSelector': {'matchLabels': {'app':"
	"'a'}}}]}]",
	"y/a>x/b:80 y/b>x/b:80 x/a>x/b:80", "z/a>x/b:80 x/c>x/b:80"},
    {"protocol missing: TCP, not all", "'ingress': [{'ports': [{'port': 53}]}]",
	"y/a>x/a:53", "y/a>x/a:53/udp y/a>x/a:53/sctp y/a>x/a:0/icmp"},
    {"port missing: all ports of that protocol",
	"'ingress': [{'ports': [{'protocol': 'UDP'}]}]",
	"y/a>x/a:1/udp y/a>x/a:65535/udp", "y/a>x/a:1 y/a>x/a:0/icmp"},
    {"SCTP", "'ingress': [{'ports': [{'protocol': 'SCTP', 'port': 7}]}]",
	"y/a>x/a:7/sctp", "y/a>x/a:7 y/a>x/a:8/sctp"},
    {"endPort is inclusive",
	"'ingress': [{'ports': [{'port': 80, 'endPort': 90}]}]",
	"y/a>x/a:80 y/a>x/a:90", "y/a>x/a:79 y/a>x/a:91"},
    {"policyTypes missing: Ingress", "'podSelector': {}", "x/a>y/a:80",
	"y/a>x/a:80"},
    {"policyTypes missing: Egress too if there are egress rules",
	"'egress': [{'to': [{'podSelector': {}}]}]", "",
	"x/a>y/a:80 y/a>x/a:80 x/a>x/b:80"},
    {"policyTypes missing: no egress rules, no Egress", "'egress': []",
	"x/a>y/a:80", "y/a>x/a:80"},
    {"policyTypes given: rules of the other direction are idle",
	"'policyTypes': ['Egress'], 'ingress': [], 'egress': [{}]",
	"y/a>x/a:80 x/a>y/a:80", ""},
    {"every expression must hold",
	"'ingress': [{'from': [{'podSelector': {'matchLabels': {'app': 'a'},"
	"'matchExpressions': [{'key': 'tier', 'operator': 'Exists'}]}}]}]",
	"x/a>x/b:80", "x/b>x/a:80 x/c>x/a:80"},
    {"In",
	"'podSelector': {'matchExpressions': [{'key': 'app', 'operator':"
	"'In', 'values': ['b', 'z']}]}",
	"y/a>x/a:80 y/a>x/c:80", "y/a>x/b:80"},
    {"NotIn matches who lacks the label",
	"'podSelector': {'matchExpressions': [{'key': 'app', 'operator':"
	"'NotIn', 'values': ['a']}]}",
	"y/a>x/a:80", "y/a>x/b:80 y/a>x/c:80"},
    {"DoesNotExist",
	"'podSelector': {'matchExpressions': [{'key': 'app', 'operator':"
	"'DoesNotExist'}]}",
	"y/a>x/a:80 y/a>x/b:80", "y/a>x/c:80"},
    {"an empty value is a value",
	"'podSelector': {'matchLabels': {'tier': ''}}", "y/a>x/b:80 y/a>x/c:80",
	"y/a>x/a:80"},
    {"a selector that matches nobody admits nobody",
	"'ingress': [{'from': [{'podSelector': {'matchLabels': {'app':"
	"'none'}}}]}]",
	"", "x/a>x/b:80 y/a>x/a:80 9.9.9.9>x/a:80"},
    {"ipBlock matches by address alone, also pods",
	"'ingress': [{'from': [{'ipBlock': {'cidr': '10.32.1.0/24'}}]}]",
	"y/a>x/a:80 10.32.1.99>x/a:80", "z/a>x/a:80 x/b>x/a:80"},
    {"except is cut out",
	"'ingress': [{'from': [{'ipBlock': {'cidr': '0.0.0.0/0', 'except':"
	"['10.32.1.0/24', '9.0.0.0/8', '255.255.255.255/32']}}]}]",
	"z/a>x/a:80 10.0.0.0>x/a:80 0.0.0.1>x/a:80 255.255.255.254>x/a:80",
	"y/a>x/a:80 9.255.255.255>x/a:80 255.255.255.255>x/a:80"},
    {"another item may admit it again",
	"'ingress': [{'from': [{'ipBlock': {'cidr': '10.32.0.0/16', 'except':"
	"['10.32.1.0/24']}}, {'ipBlock': {'cidr': '10.32.1.2/32'}}]}]",
	"z/a>x/a:80 y/b>x/a:80", "y/a>x/a:80 y/c>x/a:80"},
    {"host bits, overlaps and IPv6 are accepted",
	"'ingress': [{'from': [{'ipBlock': {'cidr': '9.1.2.3/8'}}, {'ipBlock':"
	"{'cidr': '9.0.0.0/9'}}, {'ipBlock': {'cidr': 'fd00::/8'}}]}]",
	"9.200.0.1>x/a:80 9.0.0.0>x/a:80", "y/a>x/a:80 10.0.0.0>x/a:80"},
    {"named port of ingress: looked up in each selected pod",
	"'ingress': [{'ports': [{'port': 'web'}]}]", "y/a>x/a:80 y/a>x/b:8080",
	"y/a>x/a:8080 y/a>x/b:80 y/a>x/c:80"},
    {"by name and protocol",
	"'ingress': [{'ports': [{'port': 'dns', 'protocol': 'UDP'}]}]",
	"y/a>x/a:5353/udp", "y/a>x/a:53/udp y/a>x/a:53 y/a>x/a:5353"},
    {"named port of egress: looked up in each destination",
	"'policyTypes': ['Egress'], 'egress': [{'to': [{'namespaceSelector':"
	"{'matchLabels': {'team': 'blue'}}}], 'ports': [{'port': 'web'}]}]",
	"x/a>y/a:80 x/a>y/b:8080",
	"x/a>y/a:8080 x/a>y/b:80 x/a>y/c:80 x/a>z/a:80 x/a>9.9.9.9:80"},
    {"named port of egress to everybody",
	"'policyTypes': ['Egress'], 'egress': [{'ports': [{'port': 'web'}]}]",
	"x/a>y/a:80 x/a>z/b:8080", "x/a>z/b:80 x/a>9.9.9.9:80"},
    {"a pod and itself", "'policyTypes': ['Ingress', 'Egress']",
	"x/a>x/a:80 x/b>x/b:1/udp", "x/a>x/b:80"},
    /* Unknown or invalid parts of a policy admit nobody. */
    {"an unknown operator in a peer",
	"'ingress': [{'from': [{'podSelector': {'matchExpressions': [{'key':"
	"'app', 'operator': 'Like', 'values': ['a']}]}}]}]",
	"", "x/a>x/b:80"},
    {"an unknown operator in podSelector: all pods",
	"'podSelector': {'matchExpressions': [{'key': 'app', 'operator':"
	"'Like', 'values': ['a']}]}",
	"", "y/a>x/a:80 y/a>x/c:80"},
    {"an unknown kind of peer", "'ingress': [{'from': [{'nodeSelector': {}}]}]",
	"", "x/a>x/b:80 9.9.9.9>x/a:80"},
    {"an unknown protocol",
	"'ingress': [{'ports': [{'protocol': 'QUIC', 'port': 80}]}]", "",
	"y/a>x/a:80 y/a>x/a:80/udp"},
    {"an exception that cannot be read",
	"'ingress': [{'from': [{'ipBlock': {'cidr': '0.0.0.0/0', 'except':"
	"['nonsense']}}]}]",
	"", "9.9.9.9>x/a:80"},
};

TEST(each_field_passes_and_refuses)
{
	begin();
	make_world();
	compile();
	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		put_policy("x", "p", rows[i].spec);
		compile();
		check(rows[i].what, rows[i].pass, true);
		check(rows[i].what, rows[i].refused, false);
	}
	gone(&policies_watch, "x", "p");
	compile();
	check("no policy", "y/a>x/a:80 9.9.9.9>x/a:80 x/a>y/a:80", true);
	ATF_CHECK_EQ(0, compiler_isolated(it.compiler));
	ATF_CHECK_EQ(0, fake_netcfg_sets(it.applied));
	ATF_CHECK_EQ(0, fake_netcfg_chains(it.applied));
	ATF_CHECK_EQ(0, fake_netcfg_pods(it.applied));
	end();
}

/*
 * Both ends must allow a connection. If an end has several policies, it is
 * enough that one of them allows the connection.
 */
TEST(one_policy_per_end_suffices)
{
	begin();
	make_world();
	put_policy("x", "closed", "'policyTypes': ['Ingress']");
	put_policy("x", "http", "'ingress': [{'ports': [{'port': 80}]}]");
	put_policy("x", "blue",
	    "'podSelector': {'matchLabels': {'app': 'a'}}, 'ingress': [{"
	    "'from': [{'namespaceSelector': {'matchLabels': {'team': 'blue'}}}]"
	    "}]");
	compile();
	check("any", "z/a>x/b:80 y/a>x/a:81", true);
	check("none", "z/a>x/b:81 y/a>x/b:81", false);
	put_policy("y", "out",
	    "'policyTypes': ['Egress'], 'egress': [{'to': [{"
	    "'namespaceSelector': {}}], 'ports': [{'port': 81}]}]");
	compile();
	check("both sides", "y/a>x/a:81", true);
	check("one side", "y/a>x/a:80 y/a>x/b:81", false);
	end();
}

/*
 * Puts a pod into the cluster, with these fields added to the pod's metadata,
 * spec and status.
 */
static void
put_pod_like(
    const char *name, const char *meta, const char *spec, const char *status)
{
	put(&pods_watch,
	    "{'metadata': {'namespace': 'x', 'name': '%s', 'labels':"
	    "{'app': 'a'} %s}, 'spec': {'nodeName': 'here' %s}, 'status':"
	    "{%s}}",
	    name, meta, spec, status);
}

TEST(host_network_and_finished_pods_are_not_isolated)
{
	begin();
	make_world();
	put_policy("x", "p",
	    "'policyTypes': ['Ingress', 'Egress'], 'ingress': [{'from': [{"
	    "'podSelector': {}}]}]");
	put_pod_like("host", "", ", 'hostNetwork': true",
	    "'podIP': '192.0.2.1', 'phase': 'Running'");
	put(&pods_watch,
	    "{'metadata': {'namespace': 'x', 'name': 'far'}, 'spec':"
	    "{'nodeName': 'there', 'hostNetwork': true}, 'status': {'podIP':"
	    "'192.0.2.2'}}");
	put_pod_like("waits", "", "", "'phase': 'Pending'");
	put_pod_like("done", "", "", "'podIP': '10.32.0.9', 'phase': 'Failed'");
	put_pod_like("six", "", "",
	    "'podIP': 'fd00::1', 'podIPs': [{'ip': 'fd00::1'}, {'ip':"
	    "'10.32.0.10'}]");
	compile();
	/*
	 * A pod's own node always reaches the pod. Another node is treated like
	 * any other address.
	 */
	check("own node", "x/host>x/a:80", true);
	check("other node", "x/far>x/a:80", false);
	check("pods on the host's network are not isolated",
	    "9.9.9.9>x/host:80 x/host>9.9.9.9:80", true);
	check("a pod that is done is nobody", "9.9.9.9>x/done:80", true);
	check("a pod with two addresses", "9.9.9.9>x/six:80", false);
	ATF_CHECK_EQ(4, compiler_isolated(it.compiler));
	end();
}

/*
 * If several pods claim an address, it belongs to the newest one that is not
 * being deleted.
 */
TEST(address_belongs_to_newest_pod)
{
	static const char old[] = ", 'creationTimestamp': "
				  "'2026-01-01T00:00:00Z'";
	static const char new[] = ", 'creationTimestamp': "
				  "'2026-01-01T00:00:01Z'";
	static const char leaving[] = ", 'creationTimestamp': "
				      "'2026-01-01T00:00:02Z',"
				      "'deletionTimestamp': "
				      "'2026-01-01T00:00:03Z'";
	static const char status[] = "'podIP': '10.32.0.9'";

	begin();
	make_world();
	for (unsigned i = 0; i < 2; i++) {
		put_pod_like("new", i == 0 ? new : old, "", status);
		put_pod_like("old", i == 0 ? old : new, "", status);
		ATF_CHECK_STREQ(i == 0 ? "new" : "old",
		    cluster_pod_at(it.cluster, 0x0a200009)->name);
		put_pod_like("last", leaving, "", status);
		ATF_CHECK_STREQ(i == 0 ? "new" : "old",
		    cluster_pod_at(it.cluster, 0x0a200009)->name);
		compile();
	}
	put_policy("x", "p", "");
	compile();
	check("isolated", "9.9.9.9>10.32.0.9:1", false);
	gone(&pods_watch, "x", "old");
	gone(&pods_watch, "x", "new");
	compile();
	check("the leaving one remains", "9.9.9.9>10.32.0.9:1", false);
	put_pod_like(
	    "last", leaving, "", "'phase': 'Succeeded', 'podIP': '10.32.0.9'");
	compile();
	ATF_CHECK(cluster_pod_at(it.cluster, 0x0a200009) == NULL);
	check("nobody has it", "9.9.9.9>10.32.0.9:1", true);
	end();
}

/*
 * Pods, policies and namespaces can come in any order, and can be created again
 * after they were deleted.
 */
TEST(objects_may_come_in_any_order)
{
	begin();
	put_policy("x", "p",
	    "'ingress': [{'from': [{'namespaceSelector': {'matchExpressions':"
	    "[{'key': 'team', 'operator': 'NotIn', 'values': ['blue']}]}}]}]");
	put_policy("x", "all",
	    "'ingress': [{'from': [{'namespaceSelector': {}}], 'ports': [{"
	    "'port': 1}]}]");
	compile();
	put_pod("y", "a", "10.32.1.1", "", "");
	put_pod("x", "a", "10.32.0.1", "", "");
	compile();
	check("unknown namespace: could be any", "y/a>x/a:80", false);
	check("unknown namespace: one of all", "y/a>x/a:1", true);
	put_namespace("y", "");
	compile();
	check("no label", "y/a>x/a:80", true);
	put_namespace("y", "'team': 'blue'");
	compile();
	check("now excluded", "y/a>x/a:80", false);
	gone(&pods_watch, "y", "a");
	gone(&namespaces_watch, "", "y");
	compile();
	put_pod("y", "a", "10.32.1.1", "", "");
	put_namespace("y", "'team': 'red'");
	compile();
	check("it is back", "y/a>x/a:80", true);
	end();
}

/*
 * The host reports which pod has got or lost an address. It does so before the
 * API server knows.
 */
TEST(local_binding_precedes_api_server)
{
	static const char pending[] = "'phase': 'Pending'";
	const uint32_t addr = 0x0a200009;

	begin();
	make_world();
	put_policy("x", "p", "'podSelector': {'matchLabels': {'app': 'a'}}");
	compile();
	/*
	 * The API server reports the pod before the host reports the pod's
	 * address.
	 */
	put_pod_like("one", "", "", pending);
	ATF_REQUIRE(cluster_bind(it.cluster, "x", "one", addr, false));
	compile();
	ATF_CHECK_EQ(1, fake_netcfg_known(it.applied, addr));
	check("isolated at once", "9.9.9.9>10.32.0.9:1", false);
	put_pod_like("one", "", "", "'podIP': '10.32.0.9'");
	compile();
	ATF_CHECK_EQ(1, fake_netcfg_known(it.applied, addr));
	/* The pod has lost the address, but the API server still reports it. */
	ATF_REQUIRE(cluster_bind(it.cluster, "x", "one", addr, true));
	compile();
	ATF_CHECK(cluster_pod_at(it.cluster, addr) == NULL);
	put_pod_like(
	    "one", ", 'deletionTimestamp': 'now'", "", "'podIP': '10.32.0.9'");
	ATF_CHECK(cluster_pod_at(it.cluster, addr) == NULL);
	ATF_REQUIRE(cluster_bind(it.cluster, "x", "two", addr, false));
	compile();
	ATF_CHECK_EQ(1, fake_netcfg_known(it.applied, addr));
	put_pod_like("two", "", "", pending);
	compile();
	ATF_CHECK_EQ(2, fake_netcfg_known(it.applied, addr));
	ATF_CHECK_STREQ("two", cluster_pod_at(it.cluster, addr)->name);
	/* The same pod is started again with the same address. */
	ATF_REQUIRE(cluster_bind(it.cluster, "x", "two", addr, false));
	compile();
	ATF_CHECK_EQ(3, fake_netcfg_known(it.applied, addr));
	/*
	 * The host reports late that the pod has lost another address, which it
	 * had before. The pod keeps its present address.
	 */
	ATF_REQUIRE(cluster_bind(it.cluster, "x", "two", addr + 1, true));
	compile();
	ATF_CHECK_STREQ("two", cluster_pod_at(it.cluster, addr)->name);
	for (unsigned i = 0; i < BINDINGS_MAX + 10; i++) {
		char name[16];

		snprintf(name, sizeof(name), "p%u", i);
		ATF_REQUIRE(cluster_bind(it.cluster, "x", name, i, false));
	}
	ATF_CHECK_EQ(BINDINGS_MAX, it.cluster->nbindings);
	end();
}

/* The answers to "weavectl policy explain". */
TEST(explain_names_deciding_policies)
{
	begin();
	make_world();
	put_pod_like(
	    "host", "", ", 'hostNetwork': true", "'podIP': '192.0.2.1'");
	put_policy("x", "closed", "");
	put_policy("x", "open",
	    "'ingress': [{'ports': [{'port': 1}]}, {'from':"
	    "[{'podSelector': {}}]}]");
	ATF_CHECK_EQ(CAUSE_NONE, request("x/a", "x/b"));
	ATF_CHECK_EQ(CTL_VERDICT_NO_POLICY, end_verdicts[EGRESS].verdict);
	ATF_CHECK_EQ(CTL_VERDICT_ADMITTED, end_verdicts[INGRESS].verdict);
	ATF_CHECK_EQ(2, end_verdicts[INGRESS].rule);
	ATF_CHECK_STREQ("x/open", end_verdicts[INGRESS].policy);
	ATF_CHECK_STREQ("x/b", end_verdicts[INGRESS].object);
	ATF_CHECK_EQ(2, selecting);
	ATF_CHECK_EQ(CAUSE_NONE, request("10.32.1.1", "x/b"));
	ATF_CHECK_STREQ("y/a", end_verdicts[EGRESS].object);
	ATF_CHECK_EQ(CTL_VERDICT_REFUSED, end_verdicts[INGRESS].verdict);
	ATF_CHECK_EQ(CAUSE_NONE, request("9.9.9.9", "x/b"));
	ATF_CHECK_STREQ("9.9.9.9", end_verdicts[EGRESS].object);
	ATF_CHECK_EQ(CTL_VERDICT_NO_POD, end_verdicts[EGRESS].verdict);
	ATF_CHECK_EQ(CAUSE_NONE, request("192.0.2.1", "x/b"));
	ATF_CHECK_EQ(CTL_VERDICT_OWN_NODE, end_verdicts[INGRESS].verdict);
	ATF_CHECK_EQ(CAUSE_NO_POD, request("x/a", "x/none"));
	ATF_CHECK_EQ(CAUSE_NO_POD, request("none/a", "x/a"));
	ATF_CHECK_EQ(CAUSE_POD_SYNTAX, request("a", "x/a"));
	end();
}
