/*
 * Which pod the kube process finds at a port, and so which rules the port and
 * its addresses get. A policy isolates the pods with the label app=shut, except
 * for TCP to port 80.
 */
#include <netinet/in.h>

#include <string.h>

#include "common/log.h"
#include "regress/lib/kube/fake_netcfg.h"
#include "regress/lib/test.h"
#include "weaved/kube/policy/pod_ports.h"
#include "weaved/kube/policy/compile/compile.h"

#define ADDR(n) (0x0a200000u + (n))
#define KEY POLICY_PORT_KEY

enum rules {
	CLOSED,
	SHUT,
	OPEN
};

static struct cluster *cluster;
static struct compiler *compiler;
static struct fake_netcfg *applied;

static void
take(void *arg, uint32_t type, const void *data, size_t len)
{
	fake_netcfg_take(applied, type, data, len);
}

static void
put(const struct watch_kind *kind, json_t *json)
{
	ATF_REQUIRE(kind->put(cluster, json) != WATCH_LEFT_OUT);
	json_decref(json);
}

static void delete(const struct watch_kind *kind, const char *name)
{
	json_t *json = json_pack(
	    "{s:{s:s, s:s}}", "metadata", "namespace", "x", "name", name);

	ATF_REQUIRE(kind->remove(cluster, json));
	json_decref(json);
}

/* "n" is 0 for a pod without an address. */
static void
put_pod(const char *name, const char *app, unsigned n, bool leaving)
{
	put(&pods_watch,
	    json_pack("{s:{s:s, s:s, s:{s:s}, s:s*}, s:{s:s}, s:{s:o}}",
		"metadata", "namespace", "x", "name", name, "labels", "app",
		app, "deletionTimestamp", leaving ? "now" : NULL, "spec",
		"nodeName", "here", "status", "podIP",
		n == 0 ? json_null() : json_sprintf("10.32.0.%u", n)));
}

/* "name" is NULL for a port without a record. */
static void
put_port(int index, const char *name, unsigned n, bool gone)
{
	struct policy_port port = {
	    KEY(index), (uint32_t)index, gone, name != NULL, 1, {ADDR(n)}};

	strlcpy(
	    port.namespace, name != NULL ? "x" : "", sizeof(port.namespace));
	strlcpy(port.name, name != NULL ? name : "", sizeof(port.name));
	ATF_REQUIRE(policy_valid(POLICY_PORT, &port, sizeof(port)));
	ATF_REQUIRE(pod_ports_put(cluster, &port));
}

static enum rules
rules_of(uint32_t key)
{
	bool failed;

	compiler_run(compiler, &failed);
	ATF_REQUIRE(!failed);
	return fake_netcfg_admits(applied, false, 1, key, IPPROTO_TCP, 81)
	    ? OPEN
	    : fake_netcfg_admits(applied, false, 1, key, IPPROTO_TCP, 80)
	    ? SHUT
	    : CLOSED;
}

static void
begin(void)
{
	log_set_level(LOGLEVEL_ERROR);
	ATF_REQUIRE((cluster = cluster_new("here")) != NULL);
	ATF_REQUIRE((compiler = compiler_new(cluster, take, NULL)) != NULL);
	applied = fake_netcfg_new();
	put(&namespaces_watch, json_pack("{s:{s:s}}", "metadata", "name", "x"));
	put(&policies_watch,
	    json_pack("{s:{s:s, s:s}, s:{s:{s:{s:s}}, s:[{s:[{s:i}]}]}}",
		"metadata", "namespace", "x", "name", "p", "spec",
		"podSelector", "matchLabels", "app", "shut", "ingress", "ports",
		"port", 80));
}

static void
end(void)
{
	compiler_free(compiler);
	cluster_free(cluster);
	fake_netcfg_free(applied);
}

/* A pod that is ending keeps its rules, but does not lend them to a new one. */
TEST(ending_pod_does_not_lend_rules)
{
	begin();
	put_pod("a", "free", 1, true);
	put_port(1, "a", 1, false);
	put_port(2, "a", 2, false);
	ATF_CHECK_EQ(OPEN, rules_of(KEY(1)));
	ATF_CHECK_EQ(CLOSED, rules_of(KEY(2)));
	ATF_CHECK_EQ(0, fake_netcfg_known(applied, KEY(2)));
	delete (&pods_watch, "a");
	put_pod("a", "shut", 0, false);
	ATF_CHECK_EQ(OPEN, rules_of(KEY(1)));
	ATF_CHECK_EQ(SHUT, rules_of(KEY(2)));
	ATF_CHECK_EQ(1, fake_netcfg_known(applied, KEY(2)));
	end();
}

/* When kube starts, a finished pod still has its two interfaces. */
TEST(finished_pod_keeps_its_rules_at_start)
{
	/*
	 * Ports 3 and 4 belong to a new pod with the same name, which has given
	 * itself the old pod's address.
	 */
	const struct policy_port ports[] = {
	    {KEY(1), 7, false, true, 1, {ADDR(1)}, "x", "a"},
	    {KEY(2), 7, false, true, 1, {ADDR(2)}, "x", "a"},
	    {KEY(3), 8, false, true, 1, {ADDR(3)}, "x", "a"},
	    {KEY(4), 8, false, false, 1, {ADDR(1)}}};

	begin();
	put(&pods_watch,
	    json_pack("{s:{s:s, s:s, s:{s:s}}, s:{s:s}, s:{s:s, s:s}}",
		"metadata", "namespace", "x", "name", "a", "labels", "app",
		"shut", "spec", "nodeName", "here", "status", "phase",
		"Succeeded", "podIP", "10.32.0.1"));
	for (size_t i = 0; i < sizeof(ports) / sizeof(ports[0]); i++)
		ATF_REQUIRE(pod_ports_put(cluster, &ports[i]));
	ATF_CHECK_EQ(SHUT, rules_of(KEY(1)));
	ATF_CHECK_EQ(SHUT, rules_of(KEY(2)));
	ATF_CHECK_EQ(CLOSED, rules_of(KEY(3)));
	end();
}

/* The plugin had announced the old pod, and a new one gets its name. */
TEST(new_pod_may_reuse_name)
{
	begin();
	ATF_REQUIRE(cluster_bind(cluster, "x", "a", ADDR(1), false));
	put_pod("a", "shut", 1, false);
	put_port(1, "a", 1, false);
	ATF_CHECK_EQ(SHUT, rules_of(ADDR(1)));
	delete (&pods_watch, "a");
	put_pod("a", "free", 0, false);
	ATF_CHECK_EQ(SHUT, rules_of(ADDR(1)));
	/* It was only the mirror of a static pod that was made again. */
	put_pod("a", "free", 1, false);
	ATF_CHECK_EQ(OPEN, rules_of(ADDR(1)));
	end();
}

/* The API server still gives the address to a former pod. */
TEST(stale_address_yields_to_new_pod)
{
	begin();
	put_pod("old", "free", 1, false);
	put_port(1, "old", 1, false);
	ATF_CHECK_EQ(OPEN, rules_of(ADDR(1)));
	put_port(2, "new", 1, false);
	ATF_CHECK_EQ(CLOSED, rules_of(ADDR(1)));
	put_pod("new", "shut", 0, false);
	ATF_CHECK_EQ(SHUT, rules_of(ADDR(1)));
	put_port(1, "old", 1, true);
	ATF_CHECK_EQ(SHUT, rules_of(ADDR(1)));
	ATF_CHECK_EQ(SHUT, rules_of(KEY(2)));
	end();
}

/* Addresses that a pod has chosen itself never get its rules. */
TEST(self_chosen_address_gets_no_rules)
{
	const struct policy_port port = {
	    KEY(2), .n = 2, .addrs = {ADDR(2), ADDR(1)}};

	begin();
	put_pod("a", "shut", 1, false);
	put_pod("b", "free", 2, false);
	put_port(1, NULL, 1, false);
	ATF_REQUIRE(pod_ports_put(cluster, &port));
	ATF_CHECK_EQ(SHUT, rules_of(ADDR(1)));
	delete (&pods_watch, "a");
	ATF_CHECK_EQ(SHUT, rules_of(KEY(1)));
	end();
}

/* A record has only the beginning of a long name. */
TEST(truncated_name_finds_its_pod)
{
	char name[254] = "";

	memset(name, 'n', sizeof(name) - 1);
	begin();
	put_pod(name, "shut", 0, false);
	put_port(1, name, 1, false);
	ATF_REQUIRE(cluster_bind(cluster, "x", name, ADDR(1), false));
	ATF_CHECK_EQ(SHUT, rules_of(KEY(1)));
	end();
}

/* A namespace goes before its last pod is detached. Nothing is left over. */
TEST(deleted_namespace_leaves_nothing)
{
	begin();
	put_pod("a", "shut", 1, false);
	put_port(1, "a", 1, false);
	ATF_CHECK_EQ(SHUT, rules_of(KEY(1)));
	delete (&pods_watch, "a");
	delete (&namespaces_watch, "x");
	ATF_CHECK_EQ(SHUT, rules_of(KEY(1)));
	delete (&policies_watch, "p");
	ATF_CHECK_EQ(OPEN, rules_of(KEY(1)));
	ATF_CHECK_EQ(1, cluster->nnamespaces);
	/* The port goes while netcfg restarts. */
	pod_ports_mark_stale(cluster);
	pod_ports_sweep(cluster);
	ATF_CHECK_EQ(OPEN, rules_of(KEY(1)));
	ATF_CHECK_EQ(0, cluster->nnamespaces);
	ATF_CHECK(RB_EMPTY(&cluster->addresses));
	ATF_CHECK_EQ(
	    0, fake_netcfg_pods(applied) + fake_netcfg_chains(applied));
	end();
}

/* kube must not trust what netcfg says of a port. */
TEST(invalid_port_reports_are_refused)
{
	struct policy_port ports[] = {{ADDR(1)},
	    {KEY(1), .n = POLICY_ADDRESSES_MAX + 1}, {KEY(1), .n = 1},
	    {KEY(1), .n = 1, .addrs = {KEY(2)}}, {KEY(1)}, {KEY(1)}};

	memset(ports[1].addrs, 1, sizeof(ports[1].addrs));
	ports[1].namespace[0] = 'x';
	memset(ports[4].namespace, 'x', sizeof(ports[4].namespace));
	memset(ports[5].name, 'x', sizeof(ports[5].name));
	for (size_t i = 0; i < sizeof(ports) / sizeof(ports[0]); i++)
		ATF_CHECK_MSG(
		    !policy_valid(POLICY_PORT, &ports[i], sizeof(ports[i])),
		    "%zu", i);
}

TEST(port_shares_a_pod_only_by_known_sandbox_and_fitting_label)
{
	const struct policy_port ports[] = {
	    {KEY(1), 0, false, true, 1, {ADDR(1)}, "x", "a"},
	    {KEY(2), 0, false, false, 1, {ADDR(2)}},
	    {KEY(3), 7, false, true, 1, {ADDR(3)}, "x", "b"},
	    {KEY(4), 7, false, true, 1, {ADDR(4)}, "x", "other"}};

	begin();
	put_pod("a", "shut", 1, false);
	put_pod("b", "shut", 3, false);
	for (size_t i = 0; i < sizeof(ports) / sizeof(ports[0]); i++)
		ATF_REQUIRE(pod_ports_put(cluster, &ports[i]));
	ATF_CHECK(rules_of(KEY(1)) == SHUT && rules_of(KEY(2)) != SHUT);
	ATF_CHECK(rules_of(KEY(3)) == SHUT && rules_of(KEY(4)) == CLOSED);
	end();
}

TEST(unnamed_port_keeps_its_finished_pod)
{
	begin();
	put_pod("a", "shut", 1, false);
	put_port(1, NULL, 1, false);
	ATF_CHECK_EQ(SHUT, rules_of(KEY(1)));
	put(&pods_watch,
	    json_pack("{s:{s:s, s:s, s:{s:s}}, s:{s:s}, s:{s:s}}", "metadata",
		"namespace", "x", "name", "a", "labels", "app", "shut", "spec",
		"nodeName", "here", "status", "phase", "Succeeded"));
	ATF_CHECK_EQ(SHUT, rules_of(KEY(1)));
	end();
}

TEST(address_counts_for_a_pod_only_in_a_label_with_its_name)
{
	const struct policy_port unlabelled = {
	    KEY(3), 3, false, false, 1, {ADDR(3)}, "x", "a"};
	const struct pod *pod;

	begin();
	put_pod("a", "shut", 1, false);
	pod = cluster_pod(cluster, "x", "a");
	put_port(1, "a", 1, false);
	put_port(2, "b", 2, false);
	ATF_REQUIRE(pod_ports_put(cluster, &unlabelled));
	ATF_CHECK(pod_ports_has(cluster, pod, ADDR(1)));
	ATF_CHECK(!pod_ports_has(cluster, pod, ADDR(2)));
	ATF_CHECK(!pod_ports_has(cluster, pod, ADDR(3)));
	end();
}
