/*
 * Tests what netcfg is told when the cluster changes, and the limits of that.
 */
#include "regress/unit/kube/policy/compile_fixture.h"
#include "regress/unit/memory_fixture.h"

/* Returns true if netcfg lets the client connect to the server. */
static bool
applied(const char *client, const char *server)
{
	return fake_netcfg_admits(it.applied, false, conn_end(client).addr,
	    conn_end(server).addr, IPPROTO_TCP, 80);
}

/* netcfg is told only what changes for the pods on this node. */
TEST(only_local_changes_are_sent)
{
	uint32_t before;

	begin();
	make_world();
	put_policy(
	    "x", "p", "'ingress': [{'from': [{'namespaceSelector': {}}]}]");
	compile();
	ATF_CHECK_EQ(1, fake_netcfg_sets(it.applied));
	ATF_CHECK_EQ(1, fake_netcfg_chains(it.applied));
	ATF_CHECK_EQ(3, fake_netcfg_pods(it.applied));
	before = fake_netcfg_serial(it.applied);
	/* Changes that have no effect on this node's pods are not sent. */
	put_pod("x", "a", "10.32.0.1", "'app': 'a', 'other': 'label'", "");
	put_policy(
	    "x", "same", "'ingress': [{'from': [{'namespaceSelector': {}}]}]");
	put_namespace("q", "");
	compile();
	ATF_CHECK_EQ(before, fake_netcfg_serial(it.applied));
	/* Policies share sets of addresses, even across namespaces. */
	put_policy("y", "p",
	    "'ingress': [{'from': [{'namespaceSelector': {}}], 'ports': [{"
	    "'port': 1}]}]");
	compile();
	ATF_CHECK_EQ(1, fake_netcfg_sets(it.applied));
	ATF_CHECK_EQ(2, fake_netcfg_chains(it.applied));
	compiler_restart(it.compiler);
	compile();
	ATF_CHECK_EQ(1, fake_netcfg_sets(it.applied));
	ATF_CHECK_EQ(6, fake_netcfg_pods(it.applied));
	end();
}

/*
 * A policy can have more port ranges than fit into one rule, and more rules
 * than fit into one message.
 */
TEST(long_lists_span_rules_and_messages)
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

/*
 * If the policies of one namespace need more room than netcfg has, its isolated
 * pods can have no connections, and the policies of other namespaces work.
 */
TEST(oversized_namespace_harms_only_itself)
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
		ATF_CHECK(!applied("9.0.0.3", "z/a"));
		ATF_CHECK(!applied("9.0.0.3", "z/b"));
		ATF_CHECK(applied("9.0.0.1", "x/a"));
		ATF_CHECK(applied("9.39.15.2", "y/a"));
		ATF_CHECK(!applied("9.0.0.2", "x/a"));
		ATF_CHECK_EQ(CAUSE_NONE, request("9.0.0.3", "z/a"));
		ATF_CHECK_EQ(
		    CTL_VERDICT_NO_ROOM, end_verdicts[INGRESS].verdict);
		ATF_CHECK_STREQ("", end_verdicts[INGRESS].policy);
		ATF_CHECK_EQ(CAUSE_NONE, request("9.0.0.1", "x/a"));
		ATF_CHECK_EQ(
		    CTL_VERDICT_ADMITTED, end_verdicts[INGRESS].verdict);
		/* The result is the same if all is sent again. */
		compiler_restart(it.compiler);
	}
	/* Policies of other namespaces still change. */
	compile();
	put_policy("x", "p",
	    "'ingress': [{'from': [{'ipBlock': {'cidr':"
	    "'9.0.0.2/32'}}]}]");
	compile();
	ATF_CHECK(applied("9.0.0.2", "x/a"));
	ATF_CHECK(!applied("9.0.0.1", "x/a"));
	/* Each of the two fits, but not both, so the larger one is refused. */
	put_large_policy("z", 9000);
	compile();
	ATF_CHECK_STREQ("y", compiler_refused(it.compiler, names, 64));
	ATF_CHECK(!applied("9.0.0.2", "y/a"));
	ATF_CHECK(applied("9.0.0.3", "z/a"));
	ATF_CHECK(applied("9.0.0.2", "x/a"));
	put_large_policy("z", 3000);
	compile();
	ATF_CHECK(applied("9.0.0.3", "z/a"));
	ATF_CHECK(!applied("9.0.0.2", "z/a"));
	/* The other namespace gets its room when all is sent again. */
	compiler_restart(it.compiler);
	compile();
	ATF_CHECK_STREQ("", compiler_refused(it.compiler, names, 64));
	ATF_CHECK(applied("9.0.0.2", "y/a"));
	put_many_rows("z");
	compile();
	ATF_CHECK_STREQ("z", compiler_refused(it.compiler, names, 64));
	ATF_CHECK(applied("9.0.0.2", "y/a"));
	end();
}

/*
 * A namespace with too many policies does not take the room of others. weaved
 * ignores some of its policies, which may be meant to isolate any of its pods,
 * so all its pods are isolated.
 */
TEST(too_many_policies_isolate_namespace)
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
			bool applied, want;

			if (own == NULL || client == server)
				continue;
			applied = fake_netcfg_admits(it.applied, d == EGRESS,
			    addrs[0], addrs[1], connection.protocol,
			    connection.port);
			want = !pod_is_ours(it.cluster, own) ||
			    verdict_side(&connection, d).verdict !=
				VERDICT_REFUSED;
			ATF_REQUIRE_MSG(applied == want,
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
TEST(rules_follow_random_changes)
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
		sets = fake_netcfg_sets(it.applied);
		chains = fake_netcfg_chains(it.applied);
		pods = fake_netcfg_pods(it.applied);
		members = fake_netcfg_members(it.applied);
		compiler_restart(it.compiler);
		compile();
		compare(seed);
		ATF_CHECK_EQ(sets, fake_netcfg_sets(it.applied));
		ATF_CHECK_EQ(chains, fake_netcfg_chains(it.applied));
		ATF_CHECK_EQ(pods, fake_netcfg_pods(it.applied));
		ATF_CHECK_EQ(pods, compiler_isolated(it.compiler));
		ATF_CHECK_EQ(members, fake_netcfg_members(it.applied));
		end();
	}
}

#define SELECTIVE                                                             \
	"'ingress': [{'from': [{'podSelector': {'matchLabels': {'app': "      \
	"'b'}}}, {'ipBlock': {'cidr': '192.0.2.0/24'}}], 'ports': [{'port': " \
	"'web'}, {'port': 443}]}]"

TEST(object_without_memory_is_left_out)
{
	static const struct {
		const struct watch_kind *kind;
		const char *json;
	} objects[] = {
	    {&namespaces_watch, "{'metadata': {'name': 'n'}}"},
	    {&pods_watch,
		"{'metadata': {'namespace': 'n', 'name': 'a'}, 'status': {'podIP': '10.32.0.1'}}"},
	    {&policies_watch,
		"{'metadata': {'namespace': 'n', 'name': 'p'}, 'spec': {'ingress': [{'ports': [{'port': 80}]}]}}"},
	};

	for (size_t i = 0; i < NROWS(objects); i++) {
		json_t *json = parse(objects[i].json);
		bool failed = true;

		for (unsigned n = 0; failed; n++) {
			enum watch_result result;
			struct cluster *cluster = cluster_new("here");

			fail_allocation(n);
			result = objects[i].kind->put(cluster, json);
			failed = allocation_failed();
			ATF_CHECK_EQ_MSG(
			    failed ? WATCH_LEFT_OUT : WATCH_CHANGED, result,
			    "object %zu, allocation %u", i, n);
			cluster_free(cluster);
		}
		json_decref(json);
	}
}

/* Only the compiler lacks memory, not the fake netcfg. */
static void
send_with_memory(void *arg, uint32_t type, const void *data, size_t len)
{
	const unsigned left = countdown;

	countdown = 0;
	it_send(arg, type, data, len);
	countdown = left;
}

/* Returns true if the allocation number n of a change has failed. */
static bool
compile_without_memory(unsigned n)
{
	bool reported, failed;

	fail_allocation(n);
	compiler_run(it.compiler, &reported);
	failed = allocation_failed();
	ATF_CHECK_EQ_MSG(failed, reported, "allocation %u", n);
	if (reported) {
		compiler_restart(it.compiler);
		compile();
	}
	return failed;
}

TEST(change_without_memory_is_reported_and_a_restart_repairs_it)
{
	char name[16], addr[16];
	bool failed = true;

	begin();
	make_world();
	put_policy("x", "p", SELECTIVE);
	for (unsigned n = 0; failed; n++) {
		compiler_free(it.compiler);
		it.compiler = compiler_new(it.cluster, send_with_memory, NULL);
		failed = compile_without_memory(n);
		check("admitted", "x/b>x/a:80 192.0.2.1>x/b:8080", true);
		check("refused", "x/c>x/a:80 x/b>x/a:81", false);
	}
	/* The sets must grow for so many pods. */
	for (unsigned i = 0; i < 70; i++) {
		snprintf(name, sizeof(name), "b%u", i);
		snprintf(addr, sizeof(addr), "10.32.9.%u", i);
		put_pod("x", name, addr, "'app': 'b'", "");
	}
	ATF_CHECK(compile_without_memory(0));
	check("admitted", "x/b69>x/a:443", true);
	end();
}
