/*
 * Tests which connections network policies allow. The function behind "weavectl
 * policy explain" must give the same answer as the rules that netcfg gets.
 */
#include <netinet/in.h>

#include <atf-c.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/addr.h"
#include "common/log.h"
#include "regress/lib/kube/random_policies.h"
#include "regress/lib/kube/fake_netcfg.h"
#include "weaved/kube/policy/compile.h"
#include "weaved/kube/policy/explain.h"
#include "weaved/kube/policy/verdict.h"
#include "weaved/netcfg/policy/mirror.h"

static struct {
	struct cluster *cluster;
	struct compiler *compiler;
	struct told *told;
	struct mirror *mirror; /* has the limits of netcfg */
} it;

static void
it_send(void *arg, uint32_t type, const void *data, size_t len)
{
	const struct policy_begin *change = data;

	told_take(it.told, type, data, len);
	if (type == POLICY_BEGIN && change->whole) {
		mirror_free(it.mirror);
		it.mirror = mirror_new();
	} else if (type != POLICY_BEGIN && type != POLICY_KNOWN &&
	    type != POLICY_COMMIT)
		ATF_REQUIRE_EQ(0, mirror_apply(it.mirror, type, data));
}

static void
begin(void)
{
	log_set_level(LOGLEVEL_ERROR);
	it.cluster = cluster_new("here");
	ATF_REQUIRE(it.cluster != NULL);
	it.compiler = compiler_new(it.cluster, it_send, NULL);
	it.told = told_new();
	ATF_REQUIRE(it.compiler != NULL);
}

static void
end(void)
{
	compiler_free(it.compiler);
	cluster_free(it.cluster);
	told_free(it.told);
	mirror_free(it.mirror);
	it.mirror = NULL;
}

/* Reads JSON with ' in place of ". */
static json_t *
parse(const char *text)
{
	char copy[4096];
	json_error_t error;
	json_t *json;

	ATF_REQUIRE(strlcpy(copy, text, sizeof(copy)) < sizeof(copy));
	for (char *c = copy; *c != '\0'; c++)
		if (*c == '\'')
			*c = '"';
	json = json_loads(copy, 0, &error);
	ATF_REQUIRE_MSG(json != NULL, "%s: %s", error.text, text);
	return json;
}

static void
put(const struct watch_kind *kind, const char *format, ...)
{
	char text[4096];
	json_t *json;
	va_list ap;

	va_start(ap, format);
	vsnprintf(text, sizeof(text), format, ap);
	va_end(ap);
	json = parse(text);
	ATF_REQUIRE(kind->put(it.cluster, json) != WATCH_LEFT_OUT);
	json_decref(json);
}

static void
gone(const struct watch_kind *kind, const char *namespace, const char *name)
{
	json_t *json = json_pack(
	    "{s:{s:s, s:s}}", "metadata", "namespace", namespace, "name", name);

	ATF_REQUIRE(kind->remove(it.cluster, json));
	json_decref(json);
}

static void
put_namespace(const char *name, const char *labels)
{
	put(&namespaces_watch, "{'metadata': {'name': '%s', 'labels': {%s}}}",
	    name, labels);
}

/* "labels" and "ports" are JSON text without the outer brackets. */
static void
put_pod(const char *namespace, const char *name, const char *addr,
    const char *labels, const char *ports)
{
	put(&pods_watch,
	    "{'metadata': {'namespace': '%s', 'name': '%s', 'labels': {%s}},"
	    "'spec': {'nodeName': 'here', 'containers': [{'ports': [%s]}]},"
	    "'status': {'phase': 'Running', 'podIP': '%s'}}",
	    namespace, name, labels, ports, addr);
}

static void
put_policy(const char *namespace, const char *name, const char *spec)
{
	put(&policies_watch,
	    "{'metadata': {'namespace': '%s', 'name': '%s'}, 'spec': {%s}}",
	    namespace, name, spec);
}

static void
compile(void)
{
	bool failed;

	compiler_run(it.compiler, &failed);
	ATF_REQUIRE(!failed);
}

/* Reads "namespace/name" or an address. */
static struct party
party(const char *text)
{
	struct party party = {0};
	char namespace[64];
	const char *slash = strchr(text, '/');

	if (slash == NULL) {
		ATF_REQUIRE(ipv4_parse(text, &party.addr));
		party.pod = cluster_pod_at(it.cluster, party.addr);
		return party;
	}
	snprintf(
	    namespace, sizeof(namespace), "%.*s", (int)(slash - text), text);
	party.pod = cluster_pod(it.cluster, namespace, slash + 1);
	ATF_REQUIRE_MSG(party.pod != NULL, "no pod %s", text);
	party.addr = party.pod->addr;
	return party;
}

/*
 * Returns true if the policies allow "client>server:port", or
 * "client>server:port/udp". Fails the test if verdict_side() and the rules that
 * were sent to netcfg disagree.
 */
static bool
passes(const char *text)
{
	char copy[256], *server, *port, *protocol;
	struct connection connection = {.protocol = IPPROTO_TCP};
	bool told[DIRECTIONS];

	strlcpy(copy, text, sizeof(copy));
	server = strchr(copy, '>');
	port = strchr(copy, ':');
	ATF_REQUIRE(server != NULL && port != NULL);
	*server++ = *port++ = '\0';
	if ((protocol = strchr(port, '/')) != NULL) {
		*protocol++ = '\0';
		connection.protocol = strcmp(protocol, "udp") == 0 ? IPPROTO_UDP
		    : strcmp(protocol, "sctp") == 0 ? IPPROTO_SCTP
						    : IPPROTO_ICMP;
	}
	connection.port = (uint16_t)atoi(port);
	connection.client = party(copy);
	connection.server = party(server);
	for (enum direction i = 0; i < DIRECTIONS; i++) {
		enum verdict verdict = verdict_side(&connection, i).verdict;

		told[i] = told_admits(it.told, i == EGRESS,
		    connection.client.addr, connection.server.addr,
		    connection.protocol, connection.port);
		/*
		 * netcfg always allows connections of a pod with itself and
		 * with its own node, although no rule admits them.
		 */
		if (verdict == VERDICT_ITSELF || verdict == VERDICT_OWN_NODE)
			told[i] = true;
		ATF_CHECK_MSG(told[i] == (verdict != VERDICT_REFUSED),
		    "%s: %s: netcfg was told %d", text,
		    i == EGRESS ? "egress" : "ingress", told[i]);
	}
	return verdict_passes(&connection);
}

/*
 * Checks that the policies allow all connections in the list, or none of them
 * if "want" is false. Spaces separate the connections.
 */
static void
check(const char *what, const char *list, bool want)
{
	char copy[1024], *next = copy, *one;

	strlcpy(copy, list, sizeof(copy));
	while ((one = strsep(&next, " ")) != NULL)
		if (one[0] != '\0')
			ATF_CHECK_MSG(passes(one) == want, "%s: %s %s", what,
			    one, want ? "is refused" : "passes");
}

/*
 * Namespaces x (team red), y (team blue) and z (no labels). Each has three
 * pods: a with the label app=a, b with app=b, and c without labels.
 */
static void
make_world(void)
{
	static const char web[] = "{'name': 'web', 'containerPort': 80},"
				  "{'name': 'dns', 'containerPort': 53},"
				  "{'name': 'dns', 'containerPort': 5353,"
				  "'protocol': 'UDP'}";
	static const char *const teams[] = {
	    "'team': 'red'", "'team': 'blue'", ""};
	char name[] = "x", addr[32];

	for (unsigned i = 0; i < 3; i++) {
		name[0] = (char)('x' + i);
		put_namespace(name, teams[i]);
		snprintf(addr, sizeof(addr), "10.32.%u.1", i);
		put_pod(name, "a", addr, "'app': 'a', 'tier': ''", web);
		snprintf(addr, sizeof(addr), "10.32.%u.2", i);
		put_pod(name, "b", addr, "'app': 'b'",
		    "{'name': 'web', 'containerPort': 8080}");
		snprintf(addr, sizeof(addr), "10.32.%u.3", i);
		put_pod(name, "c", addr, "", "");
	}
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

ATF_TC_WITHOUT_HEAD(each_field);
ATF_TC_BODY(each_field, tc)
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
	ATF_CHECK_EQ(0, told_sets(it.told));
	ATF_CHECK_EQ(0, told_chains(it.told));
	ATF_CHECK_EQ(0, told_pods(it.told));
	end();
}

/*
 * Both ends must allow a connection. If an end has several policies, it is
 * enough that one of them allows the connection.
 */
ATF_TC_WITHOUT_HEAD(many_policies);
ATF_TC_BODY(many_policies, tc)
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

ATF_TC_WITHOUT_HEAD(what_is_a_pod);
ATF_TC_BODY(what_is_a_pod, tc)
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
ATF_TC_WITHOUT_HEAD(claimed_twice);
ATF_TC_BODY(claimed_twice, tc)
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
ATF_TC_WITHOUT_HEAD(any_order);
ATF_TC_BODY(any_order, tc)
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
ATF_TC_WITHOUT_HEAD(placed);
ATF_TC_BODY(placed, tc)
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
	ATF_REQUIRE(cluster_place(it.cluster, "x", "one", addr, false));
	compile();
	ATF_CHECK_EQ(1, told_known(it.told, addr));
	check("isolated at once", "9.9.9.9>10.32.0.9:1", false);
	put_pod_like("one", "", "", "'podIP': '10.32.0.9'");
	compile();
	ATF_CHECK_EQ(1, told_known(it.told, addr));
	/* The pod has lost the address, but the API server still reports it. */
	ATF_REQUIRE(cluster_place(it.cluster, "x", "one", addr, true));
	compile();
	ATF_CHECK(cluster_pod_at(it.cluster, addr) == NULL);
	put_pod_like(
	    "one", ", 'deletionTimestamp': 'now'", "", "'podIP': '10.32.0.9'");
	ATF_CHECK(cluster_pod_at(it.cluster, addr) == NULL);
	ATF_REQUIRE(cluster_place(it.cluster, "x", "two", addr, false));
	compile();
	ATF_CHECK_EQ(1, told_known(it.told, addr));
	put_pod_like("two", "", "", pending);
	compile();
	ATF_CHECK_EQ(2, told_known(it.told, addr));
	ATF_CHECK_STREQ("two", cluster_pod_at(it.cluster, addr)->name);
	/* The same pod is started again with the same address. */
	ATF_REQUIRE(cluster_place(it.cluster, "x", "two", addr, false));
	compile();
	ATF_CHECK_EQ(3, told_known(it.told, addr));
	/*
	 * The host reports late that the pod has lost another address, which it
	 * had before. The pod keeps its present address.
	 */
	ATF_REQUIRE(cluster_place(it.cluster, "x", "two", addr + 1, true));
	compile();
	ATF_CHECK_STREQ("two", cluster_pod_at(it.cluster, addr)->name);
	for (unsigned i = 0; i < PLACES_MAX + 10; i++) {
		char name[16];

		snprintf(name, sizeof(name), "p%u", i);
		ATF_REQUIRE(cluster_place(it.cluster, "x", name, i, false));
	}
	ATF_CHECK_EQ(PLACES_MAX, it.cluster->nplaces);
	end();
}

static struct ctl_opinion opinions[DIRECTIONS];
static size_t selecting;

static void
on_row(void *arg, uint32_t type, const void *row, size_t len)
{
	const struct ctl_opinion *opinion = row;

	ATF_REQUIRE(ctl_valid(type, row, len));
	if (type == CTL_SELECTING)
		selecting++;
	else
		opinions[opinion->ingress ? INGRESS : EGRESS] = *opinion;
}

static enum cause
ask(const char *client, const char *server)
{
	struct ctl_explain question = {.port = 80, .protocol = IPPROTO_TCP};
	struct reason why;

	strlcpy(question.client, client, sizeof(question.client));
	strlcpy(question.server, server, sizeof(question.server));
	selecting = 0;
	explain(it.cluster, &question, on_row, NULL, &why);
	return why.cause;
}

/* The answers to "weavectl policy explain". */
ATF_TC_WITHOUT_HEAD(explained);
ATF_TC_BODY(explained, tc)
{
	begin();
	make_world();
	put_pod_like(
	    "host", "", ", 'hostNetwork': true", "'podIP': '192.0.2.1'");
	put_policy("x", "closed", "");
	put_policy("x", "open",
	    "'ingress': [{'ports': [{'port': 1}]}, {'from':"
	    "[{'podSelector': {}}]}]");
	ATF_CHECK_EQ(CAUSE_NONE, ask("x/a", "x/b"));
	ATF_CHECK_EQ(CTL_VERDICT_NO_POLICY, opinions[EGRESS].verdict);
	ATF_CHECK_EQ(CTL_VERDICT_ADMITTED, opinions[INGRESS].verdict);
	ATF_CHECK_EQ(2, opinions[INGRESS].rule);
	ATF_CHECK_STREQ("x/open", opinions[INGRESS].policy);
	ATF_CHECK_STREQ("x/b", opinions[INGRESS].object);
	ATF_CHECK_EQ(2, selecting);
	ATF_CHECK_EQ(CAUSE_NONE, ask("10.32.1.1", "x/b"));
	ATF_CHECK_STREQ("y/a", opinions[EGRESS].object);
	ATF_CHECK_EQ(CTL_VERDICT_REFUSED, opinions[INGRESS].verdict);
	ATF_CHECK_EQ(CAUSE_NONE, ask("9.9.9.9", "x/b"));
	ATF_CHECK_STREQ("9.9.9.9", opinions[EGRESS].object);
	ATF_CHECK_EQ(CTL_VERDICT_NO_POD, opinions[EGRESS].verdict);
	ATF_CHECK_EQ(CAUSE_NONE, ask("192.0.2.1", "x/b"));
	ATF_CHECK_EQ(CTL_VERDICT_OWN_NODE, opinions[INGRESS].verdict);
	ATF_CHECK_EQ(CAUSE_NO_POD, ask("x/a", "x/none"));
	ATF_CHECK_EQ(CAUSE_NO_POD, ask("none/a", "x/a"));
	ATF_CHECK_EQ(CAUSE_POD_SYNTAX, ask("a", "x/a"));
	end();
}

/* netcfg is told only what changes for the pods on this node. */
ATF_TC_WITHOUT_HEAD(small_changes);
ATF_TC_BODY(small_changes, tc)
{
	uint32_t before;

	begin();
	make_world();
	put_policy(
	    "x", "p", "'ingress': [{'from': [{'namespaceSelector': {}}]}]");
	compile();
	ATF_CHECK_EQ(1, told_sets(it.told));
	ATF_CHECK_EQ(1, told_chains(it.told));
	ATF_CHECK_EQ(3, told_pods(it.told));
	before = told_serial(it.told);
	/* Changes that have no effect on this node's pods are not sent. */
	put_pod("x", "a", "10.32.0.1", "'app': 'a', 'other': 'label'", "");
	put_policy(
	    "x", "same", "'ingress': [{'from': [{'namespaceSelector': {}}]}]");
	put_namespace("q", "");
	compile();
	ATF_CHECK_EQ(before, told_serial(it.told));
	/* Policies share sets of addresses, even across namespaces. */
	put_policy("y", "p",
	    "'ingress': [{'from': [{'namespaceSelector': {}}], 'ports': [{"
	    "'port': 1}]}]");
	compile();
	ATF_CHECK_EQ(1, told_sets(it.told));
	ATF_CHECK_EQ(2, told_chains(it.told));
	compiler_restart(it.compiler);
	compile();
	ATF_CHECK_EQ(1, told_sets(it.told));
	ATF_CHECK_EQ(6, told_pods(it.told));
	end();
}

/*
 * A policy can have more port ranges than fit into one rule, and more rules
 * than fit into one message.
 */
ATF_TC_WITHOUT_HEAD(long_lists);
ATF_TC_BODY(long_lists, tc)
{
	json_t *ports = json_array(), *rules = json_array(), *policy;
	char text[64];

	begin();
	make_world();
	for (int i = 0; i < 100; i++)
		json_array_append_new(
		    ports, json_pack("{s:i}", "port", 2 * i + 1));
	for (int i = 0; i < 300; i++)
		json_array_append_new(rules,
		    json_pack("{s:[{s:{s:s}}], s:[{s:i}]}", "from", "ipBlock",
			"cidr", "9.0.0.0/8", "ports", "port", 1000 + 2 * i));
	json_array_append_new(rules, json_pack("{s:o}", "ports", ports));
	policy = json_pack("{s:{s:s, s:s}, s:{s:o}}", "metadata", "namespace",
	    "x", "name", "p", "spec", "ingress", rules);
	ATF_REQUIRE_EQ(WATCH_CHANGED, policies_watch.put(it.cluster, policy));
	json_decref(policy);
	compile();
	for (int i = 0; i < 100; i++) {
		snprintf(text, sizeof(text), "y/a>x/a:%d", 2 * i + 1);
		check("listed", text, true);
		snprintf(text, sizeof(text), "y/a>x/a:%d", 2 * i + 2);
		check("between", text, false);
	}
	check("each rule", "9.0.0.1>x/a:1000 9.0.0.1>x/a:1598", true);
	check("not listed", "9.0.0.1>x/a:1001 9.0.0.1>x/a:1600", false);
	end();
}

/*
 * Adds a policy that isolates all pods of its namespace, and admits n clients,
 * each in a rule of its own. So the policy needs n sets of addresses.
 */
static void
put_large_policy(const char *namespace, unsigned n)
{
	json_t *rules = json_array(), *policy;
	char cidr[32];

	for (unsigned i = 0; i < n; i++) {
		snprintf(cidr, sizeof(cidr), "9.%u.%u.%c/32", i / 256, i % 256,
		    namespace[0] - 'w' + '0');
		json_array_append_new(rules,
		    json_pack(
			"{s:[{s:{s:s}}]}", "from", "ipBlock", "cidr", cidr));
	}
	policy = json_pack("{s:{s:s, s:s}, s:{s:o}}", "metadata", "namespace",
	    namespace, "name", "large", "spec", "ingress", rules);
	ATF_REQUIRE_EQ(WATCH_CHANGED, policies_watch.put(it.cluster, policy));
	json_decref(policy);
}

/*
 * Adds a policy for egress with many named ports and several selectors. Each
 * combination of the two is a row.
 */
static void
put_many_rows(const char *namespace)
{
	json_t *ports = json_array(), *peers = json_array(), *policy;
	char name[16];

	for (unsigned i = 0; i < 40000; i++) {
		snprintf(name, sizeof(name), "p%u", i);
		json_array_append_new(ports, json_pack("{s:s}", "port", name));
	}
	for (unsigned i = 0; i < 16; i++) {
		snprintf(name, sizeof(name), "p%u", i);
		json_array_append_new(peers,
		    json_pack("{s:{s:{s:s}}}", "namespaceSelector",
			"matchLabels", "name", name));
	}
	policy = json_pack("{s:{s:s, s:s}, s:{s:[s], s:[{s:o, s:o}]}}",
	    "metadata", "namespace", namespace, "name", "rows", "spec",
	    "policyTypes", "Egress", "egress", "to", peers, "ports", ports);
	ATF_REQUIRE_EQ(WATCH_CHANGED, policies_watch.put(it.cluster, policy));
	json_decref(policy);
}

/* Returns true if netcfg lets the client connect to the server. */
static bool
told(const char *client, const char *server)
{
	return told_admits(it.told, false, party(client).addr,
	    party(server).addr, IPPROTO_TCP, 80);
}

/*
 * If the policies of one namespace need more room than netcfg has, its isolated
 * pods can have no connections, and the policies of other namespaces work.
 */
ATF_TC_WITHOUT_HEAD(no_room);
ATF_TC_BODY(no_room, tc)
{
	char names[64];

	begin();
	make_world();
	put_policy("x", "p",
	    "'ingress': [{'from': [{'ipBlock': {'cidr':"
	    "'9.0.0.1/32'}}]}]");
	put_large_policy("y", 10000);
	compile();
	ATF_CHECK_STREQ("", compiler_refused(it.compiler, names, 64));
	put_large_policy("z", 17000);
	for (int i = 0; i < 2; i++) {
		compile();
		ATF_CHECK_STREQ("z", compiler_refused(it.compiler, names, 64));
		ATF_CHECK(!told("9.0.0.3", "z/a"));
		ATF_CHECK(!told("9.0.0.3", "z/b"));
		ATF_CHECK(told("9.0.0.1", "x/a"));
		ATF_CHECK(told("9.39.15.2", "y/a"));
		ATF_CHECK(!told("9.0.0.2", "x/a"));
		ATF_CHECK_EQ(CAUSE_NONE, ask("9.0.0.3", "z/a"));
		ATF_CHECK_EQ(CTL_VERDICT_NO_ROOM, opinions[INGRESS].verdict);
		ATF_CHECK_STREQ("", opinions[INGRESS].policy);
		ATF_CHECK_EQ(CAUSE_NONE, ask("9.0.0.1", "x/a"));
		ATF_CHECK_EQ(CTL_VERDICT_ADMITTED, opinions[INGRESS].verdict);
		/* The result is the same if all is sent again. */
		compiler_restart(it.compiler);
	}
	/* Policies of other namespaces still change. */
	compile();
	put_policy("x", "p",
	    "'ingress': [{'from': [{'ipBlock': {'cidr':"
	    "'9.0.0.2/32'}}]}]");
	compile();
	ATF_CHECK(told("9.0.0.2", "x/a"));
	ATF_CHECK(!told("9.0.0.1", "x/a"));
	/* Each of the two fits, but not both, so the larger one is refused. */
	put_large_policy("z", 9000);
	compile();
	ATF_CHECK_STREQ("y", compiler_refused(it.compiler, names, 64));
	ATF_CHECK(!told("9.0.0.2", "y/a"));
	ATF_CHECK(told("9.0.0.3", "z/a"));
	ATF_CHECK(told("9.0.0.2", "x/a"));
	put_large_policy("z", 3000);
	compile();
	ATF_CHECK(told("9.0.0.3", "z/a"));
	ATF_CHECK(!told("9.0.0.2", "z/a"));
	/* The other namespace gets its room when all is sent again. */
	compiler_restart(it.compiler);
	compile();
	ATF_CHECK_STREQ("", compiler_refused(it.compiler, names, 64));
	ATF_CHECK(told("9.0.0.2", "y/a"));
	put_many_rows("z");
	compile();
	ATF_CHECK_STREQ("z", compiler_refused(it.compiler, names, 64));
	ATF_CHECK(told("9.0.0.2", "y/a"));
	end();
}

/*
 * A namespace with too many policies does not take the room of others. weaved
 * ignores some of its policies, which may be meant to isolate any of its pods,
 * so all its pods are isolated.
 */
ATF_TC_WITHOUT_HEAD(too_many);
ATF_TC_BODY(too_many, tc)
{
	json_t *policy = parse("{'metadata': {'namespace': 'x'}, 'spec': {"
			       "'podSelector': {'matchLabels': {'app': 'a'}},"
			       "'ingress': [{'ports': [{'port': 80}]}]}}");
	char name[16];

	begin();
	make_world();
	for (int i = 0; i <= POLICIES_MAX; i++) {
		snprintf(name, sizeof(name), "p%d", i);
		json_object_set_new(json_object_get(policy, "metadata"), "name",
		    json_string(name));
		policies_watch.put(it.cluster, policy);
	}
	compile();
	check("ignored policies isolate", "y/a>x/b:80 x/b>y/a:80", false);
	check("other policies admit", "y/a>x/a:80", true);
	put_policy("y", "closed", "");
	compile();
	check("other namespaces", "z/a>y/a:80", false);
	/*
	 * The server's next lists have only one policy. While the first of them
	 * is read, there is no room yet.
	 */
	for (int i = 0; i < 2; i++) {
		policies_watch.begin(it.cluster);
		policies_watch.put(it.cluster, policy);
		policies_watch.end(it.cluster);
	}
	json_decref(policy);
	compile();
	check("complete again", "y/a>x/b:80 x/b>y/a:80 z/a>y/a:80", true);
	end();
}

#define NAMES 4 /* number of different names for pods, and for policies */

/*
 * Returns an object that has only metadata. Its name is chosen from a few, so
 * that names repeat.
 */
static json_t *
random_object(bool namespaced)
{
	char name[2] = {(char)('a' + random_pick(namespaced ? NAMES : 3))};
	char namespace[2] = {(char)('a' + random_pick(3))};

	return json_pack("{s:{s:s, s:s, s:o, s:s}}", "metadata", "name", name,
	    "namespace", namespaced ? namespace : "", "labels", random_labels(),
	    "creationTimestamp", "2026-01-01T00:00:00Z");
}

static json_t *
random_pod(void)
{
	static const char *const phases[] = {"Running", "Running", "Failed"};
	json_t *pod = random_object(true);
	char addr[32];

	/* few addresses, so that pods share them */
	snprintf(addr, sizeof(addr), "10.32.%u.%u", random_pick(3),
	    1 + random_pick(4));
	json_object_set_new(pod, "spec",
	    json_pack("{s:s, s:b, s:[{s:[{s:s, s:i}]}]}", "nodeName",
		random_pick(3) ? "here" : "there", "hostNetwork",
		random_pick(8) == 0, "containers", "ports", "name", "web",
		"containerPort", 80 + random_pick(2)));
	json_object_set_new(pod, "status",
	    json_pack("{s:s, s:s}", "phase", phases[random_pick(3)], "podIP",
		random_pick(8) ? addr : ""));
	return pod;
}

static json_t *
random_policy(void)
{
	json_t *policy = random_object(true);

	json_object_set_new(policy, "spec", random_spec());
	return policy;
}

/* Adds, changes or deletes a random object, or replaces all of one kind. */
static void
random_change(void)
{
	static const struct watch_kind *const kinds[] = {
	    &pods_watch, &namespaces_watch, &policies_watch};
	unsigned which = random_pick(3), times = 1;
	json_t *object;
	bool list = random_pick(20) == 0;

	if (list) {
		kinds[which]->begin(it.cluster);
		times = random_pick(10);
	}
	for (unsigned i = 0; i < times; i++) {
		object = which == 0 ? random_pod()
		    : which == 1    ? random_object(false)
				    : random_policy();
		if (!list && random_pick(3) == 0)
			kinds[which]->remove(it.cluster, object);
		else
			ATF_REQUIRE(kinds[which]->put(it.cluster, object) !=
			    WATCH_LEFT_OUT);
		json_decref(object);
	}
	if (list)
		kinds[which]->end(it.cluster);
}

/*
 * Tries connections between all addresses that random_pod() gives to pods. For
 * each pod of this node, the rules sent to netcfg must admit the same
 * connections as verdict_side().
 */
static void
compare(unsigned seed)
{
	static const uint8_t protocols[] = {
	    IPPROTO_TCP, IPPROTO_UDP, IPPROTO_ICMP};
	struct connection connection;

	for (unsigned i = 0; i < 12 * 12 * 5 * 3; i++) {
		unsigned client = i % 12, server = i / 12 % 12;
		uint32_t addrs[] = {0x0a200001 + (client / 4 << 8) + client % 4,
		    0x0a200001 + (server / 4 << 8) + server % 4};

		connection = (struct connection){
		    {cluster_pod_at(it.cluster, addrs[0]), addrs[0]},
		    {cluster_pod_at(it.cluster, addrs[1]), addrs[1]},
		    protocols[i / 720], (uint16_t)(79 + i / 144 % 5)};
		for (enum direction d = 0; d < DIRECTIONS; d++) {
			const struct pod *own = d == EGRESS
			    ? connection.client.pod
			    : connection.server.pod;
			bool told, want;

			if (own == NULL || client == server)
				continue;
			told = told_admits(it.told, d == EGRESS, addrs[0],
			    addrs[1], connection.protocol, connection.port);
			want = !pod_is_ours(it.cluster, own) ||
			    verdict_side(&connection, d).verdict !=
				VERDICT_REFUSED;
			ATF_REQUIRE_MSG(told == want,
			    "seed %u: %s of %u > %u:%u/%u", seed,
			    d == EGRESS ? "egress" : "ingress", client, server,
			    connection.port, connection.protocol);
		}
	}
}

/*
 * Whatever changes, in any order, netcfg has exactly the rules that the
 * cluster's objects demand. It gets no message that contradicts earlier ones,
 * such as the removal of a member that is not in the set.
 */
ATF_TC_WITHOUT_HEAD(random_changes);
ATF_TC_BODY(random_changes, tc)
{
	size_t sets, chains, pods, members;

	for (unsigned seed = 1; seed <= 60; seed++) {
		begin();
		random_seed(seed);
		for (unsigned i = 0; i < 40; i++) {
			for (unsigned n = random_pick(8); n > 0; n--)
				random_change();
			compile();
			compare(seed);
		}
		/* If netcfg restarts, it is sent the same rules again. */
		sets = told_sets(it.told);
		chains = told_chains(it.told);
		pods = told_pods(it.told);
		members = told_members(it.told);
		compiler_restart(it.compiler);
		compile();
		compare(seed);
		ATF_CHECK_EQ(sets, told_sets(it.told));
		ATF_CHECK_EQ(chains, told_chains(it.told));
		ATF_CHECK_EQ(pods, told_pods(it.told));
		ATF_CHECK_EQ(pods, compiler_isolated(it.compiler));
		ATF_CHECK_EQ(members, told_members(it.told));
		end();
	}
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, each_field);
	ATF_TP_ADD_TC(tp, many_policies);
	ATF_TP_ADD_TC(tp, what_is_a_pod);
	ATF_TP_ADD_TC(tp, claimed_twice);
	ATF_TP_ADD_TC(tp, any_order);
	ATF_TP_ADD_TC(tp, placed);
	ATF_TP_ADD_TC(tp, explained);
	ATF_TP_ADD_TC(tp, small_changes);
	ATF_TP_ADD_TC(tp, long_lists);
	ATF_TP_ADD_TC(tp, no_room);
	ATF_TP_ADD_TC(tp, too_many);
	ATF_TP_ADD_TC(tp, random_changes);
	return atf_no_error();
}
