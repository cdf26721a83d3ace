/*
 * What ClusterNetworkPolicies mean: their order, and that nothing opens which
 * is not understood. The pod x/a (10.32.0.1) is the client of y/b (10.32.0.2).
 * JSON is written with single quotes.
 */
#include <netinet/in.h>

#include <stdio.h>
#include <string.h>

#include "regress/lib/test.h"
#include "weaved/kube/policy/dns/answers.h"
#include "weaved/kube/policy/compile/compile.h"
#include "weaved/kube/policy/explain.h"
#include "weaved/kube/policy/node_addresses.h"
#include "weaved/kube/policy/tiers.h"

#define ALL "{'namespaces':{}}"
#define RULE(action, peer) "{'action':'" action "','to':[" peer "]}"
#define NAMES "{'domainNames':['*.a.org']}"
#define OUTSIDE 0xc0000201
#define X16 "xxxxxxxxxxxxxxxx"
#define TCP(port) "{'tcp':{'destinationPort':" port "}}"

static struct cluster *cluster;

static enum watch_result __attribute__((format(printf, 3, 4)))
put(const struct watch_kind *kind, void *store, const char *fmt, ...)
{
	enum watch_result result;
	char text[2048], *quote;
	json_t *json;
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	while ((quote = strchr(text, '\'')) != NULL)
		*quote = '"';
	ATF_REQUIRE_MSG((json = json_loads(text, 0, NULL)) != NULL, "%s", text);
	result = kind->put(store, json);
	json_decref(json);
	return result;
}

static void
put_pod(const char *in, const char *name, int number, const char *labels)
{
	put(&pods_watch, cluster,
	    "{'metadata':{'namespace':'%s','name':'%s','labels':%s},"
	    "'spec':{'nodeName':'here'},'status':{'podIP':'10.32.0.%d'}}",
	    in, name, labels, number);
}

static enum watch_result
put_policy(const char *name, const char *tier, int priority,
    const char *subject, const char *rules)
{
	return put(&tiers_watch, cluster,
	    "{'metadata':{'name':'%s'},'spec':{'tier':'%s','priority':%d,"
	    "'subject':%s,'egress':[%s]}}",
	    name, tier, priority, subject, rules);
}

static void
begin(void)
{
	cluster_free(cluster);
	ATF_REQUIRE((cluster = cluster_new("here")) != NULL);
	put(&namespaces_watch, cluster, "{'metadata':{'name':'x'}}");
	put(&namespaces_watch, cluster, "{'metadata':{'name':'y'}}");
	put_pod("x", "a", 1, "{}");
	put_pod("y", "b", 2, "{}");
}

static struct {
	struct ctl_end_verdict end_verdicts[2];
	struct ctl_decider last;
	struct reason why;
	char dns_note[sizeof(((struct ctl_policy_note *)0)->text)];
	uint8_t refused_by;
	unsigned rows[CTL_TYPE_MAX];
} said;

static void
record_row(void *arg, uint32_t type, const void *row, size_t len)
{
	const struct ctl_end_verdict *side = row;
	const struct ctl_policy_note *note = row;

	ATF_REQUIRE(ctl_valid(type, row, len));
	if (type == CTL_END_VERDICT)
		said.end_verdicts[side->ingress] = *side;
	else if (type == CTL_DECIDER)
		memcpy(&said.last, row, len);
	else if (type == CTL_DENIAL)
		said.refused_by = ((const struct ctl_denial *)row)->refused_by;
	else if (type == CTL_POLICY_NOTE && note->kind == CTL_NOTE_DNS)
		strlcpy(said.dns_note, note->text, sizeof(said.dns_note));
	said.rows[type]++;
}

/* Returns the verdict at the client. */
static enum ctl_verdict
ask(const char *server, uint16_t port)
{
	struct ctl_explain question = {
	    "x/a", .port = port, .protocol = port == 0 ? 0 : IPPROTO_TCP};

	memset(&said, 0, sizeof(said));
	strlcpy(question.server, server, sizeof(question.server));
	explain(cluster, &question, record_row, NULL, &said.why);
	return (enum ctl_verdict)said.end_verdicts[0].verdict;
}

/* Returns the name of the policy that decides. */
static const char *
decides(enum ctl_verdict verdict)
{
	ATF_CHECK_EQ(verdict, ask("y/b", 80));
	return said.end_verdicts[0].policy;
}

TEST(admin_precedes_namespace_and_baseline)
{
	begin();
	put_policy("base", "Baseline", 0, ALL, RULE("Deny", ALL));
	ATF_CHECK_STREQ("base", decides(CTL_VERDICT_DENIED));
	put(&policies_watch, cluster,
	    "{'metadata':{'namespace':'x','name':'p'},'spec':{'egress':[{}]}}");
	ATF_CHECK_STREQ("x/p", decides(CTL_VERDICT_ADMITTED));
	put_policy("m", "Admin", 10, ALL, RULE("Deny", ALL));
	put_policy("n", "Admin", 10, ALL, RULE("Accept", ALL));
	ATF_CHECK_STREQ("m", decides(CTL_VERDICT_DENIED));
	put_policy("n", "Admin", 9, ALL, RULE("Accept", ALL));
	ATF_CHECK_STREQ("n", decides(CTL_VERDICT_ADMITTED));
	put_policy("z", "Admin", 1, ALL,
	    RULE("Deny",
		"{'networks':['10.9.0.0/16']}") ",{'name':'on','action':'Pass','to':[" ALL
						"]}");
	ATF_CHECK_STREQ("x/p", decides(CTL_VERDICT_ADMITTED));
	ATF_CHECK(said.last.action == CTL_PASS && said.last.rule == 2);
	ATF_CHECK_STREQ("on", said.last.name);
	ATF_CHECK(tiers_unsupported(cluster) == NULL);
}

/* Each of these is the rest of a rule, after its action. */
static const char *const unknown[] = {
    "'to':[{}]",
    "'to':[]",
    "'to':7",
    "'from':[" ALL "]",
    "'to':[" ALL ",{'domainNames':['a.*.test']}]",
    "'to':[{'namespaces':{},'networks':['0.0.0.0/0']}]",
    "'to':[{'namespaces':null}]",
    "'to':[{'namespaces':{'matchNames':['y']}}]",
    "'to':[{'namespaces':{'matchExpressions':[{'key':'k','operator':'Gt'}]}}]",
    "'to':[{'pods':{}}]",
    "'to':[{'pods':{'podSelector':{},'serviceAccounts':['s']}}]",
    "'to':[" ALL ",{'nodes':{'matchLabels':7}}]",
    "'to':[{'networks':['0.0.0.0/0','10.0.0.0/33']}]",
    "'to':[" ALL ",{'networks':[]}]",
    "'to':[" ALL "],'ports':[{'port':81}]",
    "'to':[" ALL "],'protocols':{}",
    "'to':[" ALL "],'protocols':[{'icmp':{}}]",
    "'to':[" ALL "],'protocols':[{'tcp':{}}]",
    "'to':[" ALL "],'protocols':[" TCP("{'number':80,'flags':1}") "]",
    "'to':[" ALL "],'protocols':[" TCP("{'number':0}") "]",
    "'to':[" ALL "],'protocols':[" TCP("{'number':65616}") "]",
    "'to':[" ALL "],'protocols':[" TCP("{'range':{'start':9,'end':8}}") "]",
    "'to':[" ALL "],'protocols':[{'destinationNamedPort':'" X16 X16 X16 X16
    "'}]",
};

TEST(unknown_rules_fail_closed)
{
	static const char *const actions[] = {"Accept", "Deny", "Pass"};
	char rule[256];

	begin();
	for (size_t i = 0; i < sizeof(unknown) / sizeof(unknown[0]) * 3; i++) {
		snprintf(rule, sizeof(rule), "{'action':'%s',%s}",
		    actions[i % 3], unknown[i / 3]);
		put_policy("p", "Admin", 1, ALL, rule);
		ATF_CHECK_MSG(ask("y/b", 80) ==
			    (i % 3 == 0 ? CTL_VERDICT_NO_POLICY
					: CTL_VERDICT_DENIED) &&
			tiers_unsupported(cluster) != NULL,
		    "%s", rule);
	}
	put_policy(
	    "p", "Admin", 1, ALL, RULE("Log", "{'networks':['10.9.0.0/16']}"));
	ATF_CHECK_EQ(CTL_VERDICT_DENIED, ask("192.0.2.1", 80));
	ATF_CHECK(said.last.uncertain);
	put(&tiers_watch, cluster,
	    "{'metadata':{'name':'p'},'spec':{'tier':'Admin','priority':1,'subject':" ALL
	    ",'ingress':[{'action':'Accept','from':[{'networks':['0.0.0.0/0']}]}]}}");
	ATF_CHECK(tiers_unsupported(cluster) != NULL);
	/* The kubelet's probes go on, although everybody else is denied. */
	put(&tiers_watch, cluster,
	    "{'metadata':{'name':'p'},'spec':{'tier':'Admin','priority':1,'subject':" ALL
	    ",'ingress':'all'}}");
	put(&pods_watch, cluster,
	    "{'metadata':{'namespace':'x','name':'node'},'spec':{'nodeName':'here','hostNetwork':true},'status':{'podIP':'10.77.0.1'}}");
	ask("y/b", 80);
	ATF_CHECK_EQ(CTL_VERDICT_DENIED, said.end_verdicts[1].verdict);
	explain(cluster, &(struct ctl_explain){"x/node", "y/b"}, record_row,
	    NULL, &said.why);
	ATF_CHECK_EQ(CTL_VERDICT_OWN_NODE, said.end_verdicts[1].verdict);
}

#define LABELLED "{'pods':{'podSelector':{'matchLabels':{'k':'v'}}}}"
#define OWNED "{'namespaces':{'matchLabels':{'k':'v'}}}"

/* A policy that may apply accepts nothing, and denies in place of a Pass. */
static void
check_each_action(const char *tier, const char *subject, const char *peer)
{
	static const char *const actions[] = {"Accept", "Deny", "Pass"};
	char rule[256];

	for (size_t i = 0; i < 3; i++) {
		snprintf(rule, sizeof(rule), "{'action':'%s','to':[%s]}",
		    actions[i], peer);
		put_policy("p", tier, 1, subject, rule);
		ATF_CHECK_MSG(ask("y/b", 80) ==
			(i == 0 ? CTL_VERDICT_NO_POLICY : CTL_VERDICT_DENIED),
		    "%s %s", subject, rule);
		ATF_CHECK_EQ(CTL_VERDICT_NO_POLICY, ask("192.0.2.1", 80));
	}
}

TEST(policy_that_may_apply_accepts_nothing)
{
	begin();
	check_each_action("Admin", "{'serviceAccounts':{}}", ALL);
	check_each_action("Platform", ALL, ALL);
	ATF_CHECK_STREQ("p", tiers_unsupported(cluster));
	put(&tiers_watch, cluster,
	    "{'metadata':{'name':'p'},'spec':{'tier':'Admin','subject':" ALL
	    ",'egress':[" RULE("Accept", ALL) "]}}");
	ATF_CHECK_EQ(CTL_VERDICT_NO_POLICY, ask("y/b", 80));
	put_pod("x", "a", 1, "false");
	check_each_action("Admin", LABELLED, ALL);
	put_pod("y", "b", 2, "false");
	check_each_action("Baseline", ALL, LABELLED);
	put(&namespaces_watch, cluster, "{'metadata':{'name':'y','labels':7}}");
	check_each_action("Admin", ALL, OWNED);
	namespaces_watch.begin(cluster);
	namespaces_watch.end(cluster);
	check_each_action("Admin", OWNED, ALL);
}

static void
put_node(struct nodes *nodes, const char *labels)
{
	ATF_CHECK_EQ(WATCH_CHANGED,
	    put(&nodes_watch, nodes,
		"{'metadata':{'name':'n','labels':%s,'annotations':{'" NODE_BRIDGE_ANNOTATION
		"':'10.32.9.1'}},"
		"'status':{'addresses':[{'type':'InternalIP','address':'10.77.0.1'},{'type':'ExternalIP','address':'192.0.2.9'},{'address':'n'}]}}",
		labels));
	ATF_REQUIRE(tiers_set_nodes(cluster, nodes));
}

TEST(node_selector_matches_all_node_addresses)
{
	struct nodes *nodes = nodes_new("here");

	begin();
	put_policy("p", "Admin", 1, ALL,
	    RULE("Deny", "{'nodes':{'matchLabels':{'k':'v'}}}"));
	put_node(nodes, "{'k':'v'}");
	ATF_CHECK_EQ(CTL_VERDICT_DENIED, ask("10.77.0.1", 22));
	ATF_CHECK_EQ(CTL_VERDICT_DENIED, ask("192.0.2.9", 22));
	ATF_CHECK_EQ(CTL_VERDICT_DENIED, ask("10.32.9.1", 22));
	put_node(nodes, "{'k':'w'}");
	ATF_CHECK_EQ(CTL_VERDICT_NO_POLICY, ask("10.77.0.1", 22));
	put_node(nodes, "7");
	ATF_CHECK_EQ(CTL_VERDICT_DENIED, ask("10.77.0.1", 22));
	put_policy("p", "Admin", 1, ALL,
	    RULE("Accept", "{'nodes':{'matchLabels':{'k':'v'}}}"));
	ATF_CHECK_EQ(CTL_VERDICT_NO_POLICY, ask("10.77.0.1", 22));
	nodes_free(nodes);
}

/* A node's programs also reach pods from the IPv6 address of its bridge. */
TEST(node_includes_ipv6_of_bridge)
{
	struct nodes *nodes = nodes_new("here");

	begin();
	cluster->ip6map = (struct ip6map){0x0a200000, 12};
	ATF_REQUIRE(ipnet_parse("fd00:32::/64", &cluster->ip6map.prefix));
	put_policy("p", "Admin", 1, ALL,
	    RULE("Deny", "{'nodes':{'matchLabels':{'k':'v'}}}"));
	put_node(nodes, "{'k':'v'}");
	ATF_CHECK_EQ(CTL_VERDICT_DENIED, ask("fd00:32::10.32.9.1", 22));
	ATF_CHECK_EQ(CTL_VERDICT_NO_POLICY, ask("2001:db8::1", 22));
	nodes_free(nodes);
}

TEST(explain_asks_for_port_when_it_matters)
{
	begin();
	put_policy("p", "Admin", 1, ALL, RULE("Deny", ALL));
	ATF_CHECK_EQ(CTL_VERDICT_DENIED, ask("y/b", 0));
	put_policy("p", "Admin", 1, ALL,
	    "{'action':'Deny','to':[" ALL
	    "],'protocols':[" TCP("{'number':22}") "]}");
	ask("y/b", 0);
	ATF_CHECK_EQ(CAUSE_NEEDS_PORT, said.why.cause);
}

TEST(policy_beyond_limit_is_left_out)
{
	char name[16];

	begin();
	for (int i = 0; i <= TIERED_MAX; i++) {
		snprintf(name, sizeof(name), "p%d", i);
		ATF_CHECK_EQ(i == TIERED_MAX,
		    put_policy(name, "Admin", i, ALL, "") == WATCH_LEFT_OUT);
	}
	ATF_CHECK_EQ(WATCH_CHANGED, put_policy("p7", "Admin", 1, ALL, ""));
}

static struct policy_rules egress;

static void
record_rules(void *arg, uint32_t type, const void *data, size_t len)
{
	const struct policy_rules *rules = data;

	ATF_REQUIRE(policy_valid(type, data, len));
	if (type == POLICY_RULES && rules->egress)
		memcpy(&egress, data, len);
}

/* A namespace that needs too much room does not get to its pods' node. */
TEST(oversized_namespace_loses_its_node)
{
	json_t *rules = json_array(), *policy;
	struct compiler *compiler;
	char names[64];
	bool failed;

	begin();
	put_pod("y", "b", 2, "{'k':'v'}");
	put_policy("p", "Admin", 1,
	    "{'pods':{'podSelector':{'matchExpressions':[{'key':'k','operator':'DoesNotExist'}]}}}",
	    RULE("Deny", "{'networks':['10.77.0.0/24']}"));
	for (unsigned i = 0; i < 17000; i++)
		json_array_append_new(rules,
		    json_pack("{s:[{s:{s:o}}]}", "to", "ipBlock", "cidr",
			json_sprintf("9.%u.%u.1/32", i / 256, i % 256)));
	policy = json_pack("{s:{s:s, s:s}, s:{s:o}}", "metadata", "namespace",
	    "x", "name", "large", "spec", "egress", rules);
	policies_watch.put(cluster, policy);
	json_decref(policy);
	compiler = compiler_new(cluster, record_rules, NULL);
	ATF_REQUIRE(compiler_run(compiler, &failed) != 0);
	ATF_CHECK_STREQ("x", compiler_refused(compiler, names, sizeof(names)));
	ATF_CHECK(egress.tiered && egress.n == 1);
	ATF_CHECK(egress.rules[0].action == POLICY_DENY &&
	    egress.rules[0].peers == 0);
	ATF_CHECK_EQ(CTL_VERDICT_NO_ROOM, ask("x/a", 80));
	/* Only a tiered chain may have such a rule. */
	egress.tiered = 0;
	ATF_CHECK(!policy_valid(POLICY_RULES, &egress, policy_rules_len(1)));
	egress.rules[0] = (struct policy_rule){.lower = 1};
	ATF_CHECK(!policy_valid(POLICY_RULES, &egress, policy_rules_len(1)));
	compiler_free(compiler);
}

/*
 * An address of the range that no pod or node is known to have may be any
 * pod's.
 */
TEST(unknown_address_may_be_any_pod)
{
	struct nodes *nodes = nodes_new("here");

	begin();
	cluster->range = (struct subnet){0x0a200000, 12};
	cluster->ip6map = (struct ip6map){0x0a200000, 12};
	ATF_REQUIRE(ipnet_parse("fd00:32::/64", &cluster->ip6map.prefix));
	put_policy("p", "Admin", 1, ALL,
	    RULE("Deny", "{'namespaces':{'matchLabels':{'k':'v'}}}"));
	ATF_CHECK_MSG(tiers_await_nodes(cluster), "their bridges are unknown");
	put_node(nodes, "{}");
	ATF_REQUIRE(node_addresses_set(cluster, nodes));
	ATF_CHECK(!tiers_await_nodes(cluster));
	ATF_CHECK_EQ(CTL_VERDICT_DENIED, ask("10.32.0.3", 80));
	ATF_CHECK_EQ(CTL_VERDICT_DENIED, ask("10.47.255.255", 80));
	ATF_CHECK_EQ(CTL_VERDICT_DENIED, ask("fd00:32::10.32.0.3", 80));
	ATF_CHECK_EQ(CTL_VERDICT_NO_POLICY, ask("y/b", 80));
	ATF_CHECK_EQ(CTL_VERDICT_NO_POLICY, ask("10.48.0.0", 80));
	ATF_CHECK_EQ(CTL_VERDICT_NO_POLICY, ask("10.32.9.1", 80));
	ATF_CHECK_EQ(CTL_VERDICT_NO_POLICY, ask("fd00:32::10.32.9.1", 80));
	put_policy("p", "Admin", 1, ALL,
	    "{'action':'Deny','to':[" ALL
	    "],'protocols':[{'destinationNamedPort':'web'}]}");
	ATF_CHECK_EQ(CTL_VERDICT_DENIED, ask("10.32.0.3", 81));
	ATF_CHECK_EQ(CTL_VERDICT_NO_POLICY, ask("y/b", 81));
	put_policy("p", "Admin", 1, ALL, RULE("Accept", ALL));
	ATF_CHECK_EQ(CTL_VERDICT_NO_POLICY, ask("10.32.0.3", 80));
	/* The later rule would accept what the Pass may have meant. */
	put_policy("p", "Admin", 1, ALL,
	    RULE("Pass", ALL) "," RULE("Accept", "{'networks':['0.0.0.0/0']}"));
	ATF_CHECK_EQ(CTL_VERDICT_DENIED, ask("10.32.0.3", 80));
	put_policy(
	    "p", "Admin", 1, ALL, RULE("Deny", "{'networks':['10.9.0.0/16']}"));
	ATF_CHECK_EQ(CTL_VERDICT_NO_POLICY, ask("10.32.0.3", 80));
	nodes_free(nodes);
}

/* Only an Accept in the tier Admin can have names. */
TEST(only_admin_accept_takes_names)
{
	begin();
	put_policy("p", "Admin", 1, ALL, RULE("Accept", NAMES));
	ATF_CHECK(tiers_unsupported(cluster) == NULL);
	ATF_CHECK_EQ(CTL_VERDICT_ADMITTED, ask("x.a.org", 80));
	ATF_CHECK_EQ(CTL_VERDICT_NO_POLICY, ask("a.org", 80));
	put_policy("p", "Baseline", 1, ALL, RULE("Accept", NAMES));
	ATF_CHECK(tiers_unsupported(cluster) != NULL);
	put_policy("p", "Admin", 1, ALL, RULE("Pass", NAMES));
	ATF_CHECK_EQ(CTL_VERDICT_DENIED, ask("x.a.org", 80));
	put_policy("p", "Admin", 1, ALL, RULE("Deny", NAMES));
	ATF_CHECK_EQ(CTL_VERDICT_DENIED, ask("b.org", 80));
}

/* The client may reach only *.a.org. */
static void
begin_with_names(void)
{
	begin();
	put_policy("p", "Admin", 1, ALL,
	    RULE("Accept", NAMES) "," RULE(
		"Deny", "{'networks':['0.0.0.0/0']}"));
}

/* At the time 1, the client gets OUTSIDE + n for a minute. */
static void
look_up(const char *name, uint32_t n, bool matched)
{
	struct learned learned = {60, matched, 1,
	    .addrs = {ipaddr_from_ipv4(OUTSIDE + n)},
	    .client = ipaddr_from_ipv4(0x0a200001)};
	struct domain_id ids[DOMAIN_IDS_MAX];

	learned.unused.n = (uint32_t)domain_patterns(name, ids);
	memcpy(learned.unused.ids, ids, learned.unused.n * sizeof(*ids));
	strlcpy(learned.name, name, sizeof(learned.name));
	answers_add(&learned, 0, 1);
}

static void
check_dns_note(const char *part)
{
	ATF_CHECK_MSG(part[0] == '\0' ? said.dns_note[0] == '\0'
				      : strstr(said.dns_note, part) != NULL,
	    "wanted \"%s\", got \"%s\"", part, said.dns_note);
}

/* Explains a refused connection. The address 0 is unset. */
static uint8_t
deny(uint32_t client, uint32_t server, uint8_t protocol, uint64_t now)
{
	struct policy_denied denied = {.protocol = protocol, .port = 80};

	if (client != 0)
		denied.client = ipaddr_from_ipv4(client);
	if (server != 0)
		denied.server = ipaddr_from_ipv4(server);
	memset(&said, 0, sizeof(said));
	explain_denial(cluster, &denied, now, record_row, NULL);
	return said.refused_by;
}

TEST(answer_is_found_if_the_pod_has_asked_in_the_other_family)
{
	struct learned learned = {60, false, 1,
	    .addrs = {ipaddr_from_ipv4(OUTSIDE)}, .name = "b.org"};

	begin_with_names();
	cluster->ip6map = (struct ip6map){0x0a200000, 12};
	ATF_REQUIRE(ipnet_parse("fd00:32::/64", &cluster->ip6map.prefix));
	ATF_REQUIRE(ipaddr_parse("fd00:32::a20:1", &learned.client));
	answers_add(&learned, 0, 1);
	ask("192.0.2.1", 80);
	check_dns_note("got this address for b.org");
	deny(0x0a200001, OUTSIDE, IPPROTO_TCP, 2);
	check_dns_note("in no domainNames");
}

TEST(explanation_says_how_names_matter)
{
	begin_with_names();
	ask("x.a.org", 80);
	check_dns_note("only for addresses outside the cluster");
	ask("b.org", 80);
	check_dns_note("");
	ask("192.0.2.1", 80);
	check_dns_note("");
	ATF_CHECK_EQ(1, said.rows[CTL_DOMAIN_RULE]);
	look_up("b.org", 0, false);
	ask("192.0.2.1", 80);
	check_dns_note("got this address for b.org");
	strlcpy(
	    cluster->names_problem, "no queue", sizeof(cluster->names_problem));
	ask("x.a.org", 80);
	check_dns_note("would allow it, but no queue");

	/* The names do not matter where nothing is denied. */
	begin();
	put_policy("p", "Admin", 1, ALL, RULE("Accept", NAMES));
	ask("x.a.org", 80);
	check_dns_note("");
	ask("192.0.2.1", 80);
	ATF_CHECK_EQ(0, said.rows[CTL_DOMAIN_RULE]);
}

TEST(denial_says_why_no_name_has_allowed_it)
{
	static const struct {
		const char *name;
		bool matched;
		uint64_t now;
		const char *note;
	} cases[] = {
	    {"b.org", false, 0, "in no domainNames"},
	    {"b.org", true, 61000, "has expired"},
	    {"x.a.org", true, 0, "the kernel did not have the address"},
	    {"x.a.org", false, 0, "older than the policy"},
	};

	begin_with_names();
	deny(0x0a200001, OUTSIDE, IPPROTO_TCP, 0);
	check_dns_note("no recent answer");
	strlcpy(
	    cluster->names_problem, "no queue", sizeof(cluster->names_problem));
	deny(0x0a200001, OUTSIDE, IPPROTO_TCP, 0);
	check_dns_note("no queue");
	for (uint32_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		look_up(cases[i].name, i, cases[i].matched);
		deny(0x0a200001, OUTSIDE + i, IPPROTO_TCP, cases[i].now);
		check_dns_note(cases[i].note);
		/* The other note has the name. */
		ATF_CHECK_EQ(2, said.rows[CTL_POLICY_NOTE]);
	}
}

static size_t nanswers, nlearning;

static void
count_replayed(void *arg, uint32_t type, const void *data, size_t len)
{
	const struct policy_rules *rules = data;

	ATF_REQUIRE(policy_valid(type, data, len));
	nanswers += type == POLICY_ANSWER;
	nlearning += type == POLICY_RULES && rules->n > 0 &&
	    rules->rules[0].action == POLICY_LEARN;
}

static size_t
answers_in_change(struct compiler *compiler)
{
	bool failed;

	nanswers = 0;
	ATF_REQUIRE(compiler_run(compiler, &failed) != 0);
	return nanswers;
}

TEST(answers_are_sent_once_when_pods_get_another_chain)
{
	struct compiler *compiler;

	begin_with_names();
	look_up("x.a.org", 0, true);
	look_up("b.org", 1, false);
	compiler = compiler_new(cluster, count_replayed, NULL);
	ATF_CHECK_EQ(1, answers_in_change(compiler));
	/* A new pod has no connections. */
	put_pod("x", "c", 3, "{}");
	ATF_CHECK_EQ(0, answers_in_change(compiler));
	put_policy("new", "Admin", 0, ALL,
	    RULE("Accept", "{'domainNames':['b.org']}"));
	ATF_CHECK_EQ(2, answers_in_change(compiler));
	compiler_free(compiler);
}

TEST(answer_that_misses_a_sent_pattern_makes_a_change)
{
	struct learned learned = {60, .naddrs = 1, .unused = {1}};
	struct compiler *compiler;
	bool failed;

	begin_with_names();
	compiler = compiler_new(cluster, count_replayed, NULL);
	ATF_CHECK_EQ(0, answers_in_change(compiler));
	ATF_REQUIRE(domain_parse("*.b.org", &learned.unused.ids[0]));
	ATF_CHECK(!compiler_note_answer(compiler, &learned));
	ATF_REQUIRE(domain_parse("*.a.org", &learned.unused.ids[0]));
	answers_add(&learned, 0, 1);
	ATF_CHECK_EQ(0, compiler_run(compiler, &failed));
	ATF_CHECK(compiler_note_answer(compiler, &learned));
	ATF_CHECK_EQ(1, answers_in_change(compiler));
	ATF_CHECK_EQ(0, compiler_run(compiler, &failed));
	compiler_free(compiler);
}

TEST(pattern_misses_answers_only_while_a_rule_has_it)
{
	struct learned learned = {.unused = {1}};
	struct compiler *compiler;

	begin_with_names();
	ATF_REQUIRE(domain_parse("*.a.org", &learned.unused.ids[0]));
	compiler = compiler_new(cluster, count_replayed, NULL);
	answers_in_change(compiler);
	put_policy("p", "Admin", 1, ALL, RULE("Accept", NAMES));
	answers_in_change(compiler);
	ATF_CHECK(compiler_note_answer(compiler, &learned));
	put_policy(
	    "p", "Admin", 1, ALL, RULE("Deny", "{'networks':['0.0.0.0/0']}"));
	answers_in_change(compiler);
	ATF_CHECK(!compiler_note_answer(compiler, &learned));
	compiler_free(compiler);
}

/* The row for unknown pods has a third part, too. */
TEST(rule_for_unknown_pods_copies_no_dns_answers)
{
	struct nodes *nodes = nodes_new("here");
	struct compiler *compiler;

	begin();
	cluster->range = (struct subnet){0x0a200000, 12};
	put_policy("p", "Admin", 1, ALL,
	    RULE("Deny", "{'namespaces':{'matchLabels':{'k':'v'}}}"));
	put_node(nodes, "{}");
	ATF_REQUIRE(node_addresses_set(cluster, nodes));
	compiler = compiler_new(cluster, count_replayed, NULL);
	answers_in_change(compiler);
	ATF_CHECK_EQ(0, nlearning);
	put_policy("p", "Admin", 1, ALL, RULE("Accept", NAMES));
	answers_in_change(compiler);
	ATF_CHECK_EQ(1, nlearning);
	compiler_free(compiler);
	nodes_free(nodes);
}

TEST(denial_names_the_end_that_refuses)
{
	begin();
	ATF_CHECK_EQ(CTL_DENIED_BY_EGRESS, deny(0x0a200001, 0, 0, 0));
	put_policy("p", "Admin", 1, ALL, RULE("Deny", ALL));
	ATF_CHECK_EQ(
	    CTL_DENIED_BY_EGRESS, deny(0x0a200001, 0x0a200002, IPPROTO_TCP, 0));
	ATF_CHECK(
	    said.rows[CTL_DECIDER] == 1 && said.rows[CTL_POLICY_NOTE] == 0);
	ATF_CHECK_EQ(CTL_DENIED_BY_EGRESS, deny(0x0a200001, 0x0a200002, 0, 0));
	ATF_CHECK_EQ(CTL_DENIED_BY_INGRESS, deny(0, 0x0a200002, 0, 0));
}

TEST(lists_of_isolating_policies_are_limited)
{
	begin();
	for (int i = 0; i < 260; i++) {
		put(&policies_watch, cluster,
		    "{'metadata':{'namespace':'y','name':'p%d'},'spec':{%s}}",
		    i, i == 0 ? "'policyTypes':['Egress']" : "");
		if (i != 1 && i != 5)
			continue;
		deny(0x0a200001, 0x0a200002, IPPROTO_TCP, 0);
		ATF_CHECK_EQ(i == 1 ? 1 : 4, said.rows[CTL_POLICY_NOTE]);
	}
	ask("y/b", 80);
	ATF_CHECK_EQ(256, said.rows[CTL_SELECTING]);
}

/* Returns the number of listed answers, or -1 for an invalid pattern. */
static int
count_answers(const char *pattern, uint64_t now)
{
	memset(&said, 0, sizeof(said));
	return explain_answers(cluster, pattern, now, record_row, NULL)
	    ? (int)said.rows[CTL_ANSWER]
	    : -1;
}

TEST(current_answers_are_listed_by_pattern)
{
	begin();
	look_up("x.a.org", 0, true);
	look_up("y.a.org", 1, true);
	look_up("b.org", 2, false);
	ATF_CHECK_EQ(3, count_answers("", 60000));
	ATF_CHECK_EQ(0, count_answers("", 60001));
	ATF_CHECK_EQ(2, count_answers("*.a.org", 0));
	ATF_CHECK_EQ(-1, count_answers("a.*.org", 0));
}
