/* Deleted nodes neither fill the record, nor make "policy try" wrong. */
#include "regress/unit/kube/flows/flows_fixture.h"
#include "weaved/kube/flows/replicas.h"

#define NODE_ADDR(n) IP(172, 16, (n) / 200, 1 + (n) % 200)
#define ADMIN(rules)                                                  \
	"{'apiVersion': 'policy.networking.k8s.io/v1alpha2', "        \
	"'kind': 'ClusterNetworkPolicy', 'metadata': {'name': 'p'}, " \
	"'spec': {'tier': 'Admin', 'priority': 1, "                   \
	"'subject': {'namespaces': {}}, 'egress': [" rules "]}}"
#define NODES(action) "{'action': '" action "', 'to': [{'nodes': {}}]}"
#define DENY_ALL "{'action': 'Deny', 'to': [{'networks': ['0.0.0.0/0']}]}"
#define ONLY_TO(cidr)                                         \
	POLICY("x",                                           \
	    "{'podSelector': {}, 'policyTypes': ['Egress'], " \
	    "'egress': [{'to': [{'ipBlock': {'cidr': '" cidr "'}}]}]}")

static struct nodes *nodes;

/* Gives the node with this name the address number n. */
static void
set_node(const char *name, unsigned n)
{
	char addr[IPV4_STRLEN];
	json_t *json = json_pack("{s:{s:s}, s:{s:[{s:s, s:s}]}}", "metadata",
	    "name", name, "status", "addresses", "type", "InternalIP",
	    "address", ipv4_format(NODE_ADDR(n), addr));

	if (nodes == NULL)
		nodes = nodes_new("here");
	nodes_watch.put(nodes, json);
	json_decref(json);
	ATF_REQUIRE(node_addresses_set(cluster, nodes) &&
	    tiers_set_nodes(cluster, nodes));
}

TEST(selector_of_nodes_is_uncertain_for_a_deleted_one)
{
	begin();
	set_node("spot", 1);
	remember(ADDR(1), NODE_ADDR(1), 9100, true, NOW);
	ATF_CHECK_STREQ(
	    "harmless", verdict(ADMIN(NODES("Accept") "," DENY_ALL)));
	ATF_CHECK_STREQ("refused", verdict(ADMIN(NODES("Deny"))));
	nodes_delete(nodes, "spot");
	set_node("other", 2);
	ATF_CHECK_STREQ(
	    "cannot tell", verdict(ADMIN(NODES("Accept") "," DENY_ALL)));
	ATF_CHECK_STREQ("cannot tell", verdict(ADMIN(NODES("Deny"))));
	ATF_CHECK_STREQ("refused", verdict(ADMIN(DENY_ALL)));
	/* Only a policy in force selects nodes. */
	put(&tiers_watch, parsed(ADMIN(NODES("Accept") "," DENY_ALL)));
	ATF_CHECK_EQ(1, count(NULL, "its node was deleted"));
	ATF_CHECK_STREQ("cannot tell", verdict(ADMIN(DENY_ALL)));
	ATF_CHECK_STREQ("harmless", verdict(DENY));
	end();
}

/* A monitoring pod talks to each of 100 nodes, and each node talks to a pod. */
TEST(record_has_room_although_200_nodes_a_day_are_replaced)
{
	struct replicas *replicas;
	char name[16];

	begin();
	set_node("n0", 0);
	replicas = replicas_new(flows, nodes, NULL, NULL);
	for (unsigned n = 0; n < 1600; n++) {
		const int64_t at = NOW - (1600 - n) * (86400 / 200);

		snprintf(name, sizeof(name), "n%u", n % 100);
		set_node(name, n);
		for (unsigned port = 9100; port < 9103; port++)
			remember(ADDR(1), NODE_ADDR(n), port, true, at);
		remember(NODE_ADDR(n), ADDR(2), 80, true, at);
		replicas_tick(replicas, at);
	}
	ATF_CHECK_MSG(flows->n < 700, "%zu flows", flows->n);
	ATF_CHECK(count(NULL, "'deleted nodes 172.16.") > 0);
	ATF_CHECK_STREQ("harmless", verdict(ONLY_TO("172.16.0.0/16")));
	ATF_CHECK_STREQ("harmless", verdict(BLOCK("'172.16.0.0/16'")));
	/* These admit only the nodes of the last day. */
	ATF_CHECK(count(ONLY_TO("172.16.7.0/24"), "'IsolatedBy'") > 0);
	ATF_CHECK_STREQ("cannot tell", verdict(BLOCK("'172.16.7.0/24'")));
	replicas_free(replicas);
	end();
}

TEST(record_has_room_although_1100_nodes_are_replaced_in_two_minutes)
{
	struct replicas *replicas;
	char name[16];

	begin();
	set_node("n0", 0);
	replicas = replicas_new(flows, nodes, NULL, NULL);
	for (unsigned n = 0; n < 1100; n++) {
		const int64_t at = NOW - 110 + n / 10;

		snprintf(name, sizeof(name), "n%u", n % 100);
		set_node(name, n);
		for (unsigned port = 9100; port < 9104; port++)
			remember(ADDR(1), NODE_ADDR(n), port, true, at);
		if (n % 100 == 0)
			replicas_tick(replicas, at);
	}
	ATF_CHECK_EQ(0, json_object_size(flows->losses));
	ATF_CHECK_STREQ("harmless", verdict(ONLY_TO("172.16.0.0/16")));
	replicas_free(replicas);
	end();
}

TEST(no_network_policy_refuses_a_pods_own_node_after_the_merge)
{
	begin();
	for (unsigned n = 0; n < 40; n++) {
		set_node("here", n);
		remember(ADDR(1), NODE_ADDR(n), 8125, true, NOW);
	}
	ATF_REQUIRE(flows_merge_deleted_nodes(flows));
	ATF_CHECK_STREQ("harmless", verdict(ONLY_TO("192.0.2.0/24")));
	end();
}
