/*
 * netcfg obeys the messages about network policies: the kernel admits exactly
 * the connections that the rules name, on one node and between two nodes.
 */
#include <sys/socket.h>

#include <arpa/inet.h>
#include <netinet/in.h>

#include "common/addr.h"
#include "regress/lib/kube/policy_scene.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/traffic.h"

/* Without policies, everybody reaches everybody. */
TEST(all_is_allowed_without_policies)
{
	struct scene it = scene_new();

	scene_start(&it);
	scene_require(&it, it.a, it.b, PORT, true);
	scene_require(&it, it.a, it.c, PORT, true);
	scene_require(&it, it.c, it.a, PORT, true);
	scene_require(&it, it.a, &it.one->self, PORT, true);
	scene_require(&it, &it.one->self, it.a, PORT, true);
}

/*
 * If the chain for connections to a pod has no rules, only the pod's own node
 * can connect to the pod.
 */
TEST(empty_ingress_admits_only_own_node)
{
	struct scene it = scene_new();
	const struct policy_rule tcp = {.protocol = IPPROTO_TCP,
	    .peers = 1,
	    .nports = 2,
	    .ports = {{1, 1}, {PORT, OTHER_PORT - 1}}};
	struct attempt udp = {
	    .from = it.c, .addr = it.a->addr, .port = PORT, .udp = true};

	scene_start(&it);
	scene_isolate(&it);
	scene_require(&it, it.b, it.a, PORT, false);
	scene_require(&it, it.c, it.a, PORT, false);
	scene_require(&it, &it.two->self, it.a, PORT, false);
	scene_require(&it, &it.one->self, it.a, PORT, true);
	scene_require(&it, it.a, it.b, PORT, true);
	scene_require(&it, it.a, it.c, PORT, true);
	scene_require(&it, it.a, &it.two->self, PORT, true);

	/*
	 * Replace the pod's chain with one that allows TCP from the addresses
	 * in set 1.
	 */
	node_begin(it.one, false);
	node_set(it.one, 1, POLICY_ADDRESSES);
	node_chain(it.one, 2, false, &tcp, 1);
	node_isolate(it.one, it.a->addr, 2, 0);
	node_send(it.one, POLICY_CHAIN_GONE, &(struct policy_number){1}, 4);
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	scene_require(&it, it.c, it.a, PORT, false);
	node_begin(it.one, false);
	node_member(it.one, 1, it.c->addr, it.c->addr, 0, false);
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	ATF_CHECK_EQ(0, attempts_run(it.net, &udp, 1));
	scene_require(&it, it.c, it.a, OTHER_PORT, false);
	scene_require(&it, it.b, it.a, PORT, false);
	udp.udp = false;
	udp.allowed = true;
	ATF_CHECK_EQ(0, attempts_run(it.net, &udp, 1));

	node_begin(it.one, false);
	node_isolate(it.one, it.a->addr, 0, 0);
	node_send(it.one, POLICY_CHAIN_GONE, &(struct policy_number){2}, 4);
	node_send(it.one, POLICY_SET_GONE, &(struct policy_number){1}, 4);
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	scene_require(&it, it.b, it.a, PORT, true);
}

/* A pod may reach its own node, itself, and what its rules name. */
TEST(egress_reaches_node_self_and_named_peers)
{
	struct scene it = scene_new();
	struct policy_rule rules[] = {
	    {.peers = 1}, {.protocol = IPPROTO_TCP, .servers = 2}};
	struct attempt named = {.from = it.a, .addr = it.c->addr, .port = PORT};

	scene_start(&it);
	node_begin(it.one, false);
	node_set(it.one, 1, POLICY_NETWORKS);
	node_set(it.one, 2, POLICY_ADDRESS_PORTS);
	node_member(it.one, 1, it.b->addr, it.b->addr, 0, false);
	node_member(it.one, 1, 0x0b000000, UINT32_MAX, 0, false);
	node_member(it.one, 2, it.c->addr, it.c->addr, OTHER_PORT, false);
	node_chain(it.one, 1, true, rules, 2);
	node_isolate(it.one, it.a->addr, 0, 1);
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	scene_require(&it, it.a, it.b, PORT, true);
	scene_require(&it, it.b, it.a, PORT, true);
	scene_require(&it, it.c, it.a, PORT, true);
	scene_require(&it, it.a, &it.one->self, PORT, true);
	scene_require(&it, it.a, &it.two->self, PORT, false);
	ATF_CHECK_EQ(0, attempts_run(it.net, &named, 1));
	named.port = OTHER_PORT;
	named.allowed = true;
	ATF_CHECK_EQ(0, attempts_run(it.net, &named, 1));
}

/* Gives pod a the next chain, and removes the last one with its set. */
static void
replace_chain(struct scene *it, uint32_t number,
    const struct policy_rule *rules, size_t n)
{
	const struct policy_number last = {number - 1};

	node_chain(it->one, number, false, rules, n);
	node_isolate(it->one, it->a->addr, number, 0);
	if (number > 1) {
		node_send(it->one, POLICY_CHAIN_GONE, &last, sizeof(last));
		node_send(it->one, POLICY_SET_GONE, &last, sizeof(last));
	}
	ATF_REQUIRE_EQ(0, node_commit(it->one));
	ATF_CHECK_EQ(0, it->one->state.refused);
}

/* Each list has every other address around c, and so either c or its gap. */
TEST(short_and_long_lists_of_networks_admit_only_their_addresses)
{
	static const uint32_t lengths[] = {2, 8, 9};
	struct scene it = scene_new();
	uint32_t number = 0;

	scene_start(&it);
	for (size_t i = 0; i < 2 * sizeof(lengths) / sizeof(lengths[0]); i++) {
		const bool listed = i % 2 == 0;
		const uint32_t first = it.c->addr - (listed ? 2 : 1);

		node_begin(it.one, false);
		node_set(it.one, ++number, POLICY_NETWORKS);
		for (uint32_t j = 0; j < lengths[i / 2]; j++)
			node_member(it.one, number, first + 2 * j,
			    first + 2 * j, 0, false);
		replace_chain(&it, number,
		    (struct policy_rule[]){
			{.peers = number}, {.peers = number}},
		    2);
		scene_require(&it, it.c, it.a, PORT, listed);
	}
	node_begin(it.one, false);
	node_set(it.one, ++number, POLICY_NETWORKS);
	replace_chain(&it, number, &(struct policy_rule){.peers = number}, 1);
	scene_require(&it, it.c, it.a, PORT, false);
}

TEST(port_between_those_of_a_rule_is_refused)
{
	struct scene it = scene_new();
	const struct policy_rule rule = {.protocol = IPPROTO_TCP,
	    .nports = 3,
	    .ports = {{0, PORT - 1}, {OTHER_PORT, OTHER_PORT}, {65535, 65535}}};

	scene_start(&it);
	node_begin(it.one, false);
	replace_chain(&it, 1, &rule, 1);
	scene_require(&it, it.c, it.a, PORT, false);
	ATF_CHECK_EQ(0,
	    attempts_run(it.net,
		&(struct attempt){
		    it.c, it.a->addr, OTHER_PORT, .allowed = true},
		1));
}

/* The time for each rule would grow with the number of sets. */
TEST(more_rules_need_no_more_sets)
{
	struct scene it = scene_new();
	struct policy_rule rules[30];

	scene_start(&it);
	for (uint32_t n = 3; n <= 30; n *= 10) {
		node_begin(it.one, true);
		for (uint32_t i = 0; i < n; i++) {
			rules[i] = (struct policy_rule){.peers = i + 1,
			    .protocol = IPPROTO_TCP,
			    .nports = 2,
			    .ports = {{80, 80}, {443, 443 + i}}};
			node_set(it.one, i + 1,
			    i % 2 ? POLICY_NETWORKS : POLICY_ADDRESSES);
			node_member(it.one, i + 1, i + 1, i + 1, 0, false);
		}
		replace_chain(&it, 1, rules, n);
		net_run(it.one->self.ns,
		    "nft list ruleset | grep -v 'elements =' | grep -c '{' >braces%u",
		    n);
	}
	net_run(it.one->self.ns, "diff braces3 braces30 && rm braces*");
}

/* Refused connections are listed and counted. */
TEST(refusals_are_listed_and_counted)
{
	struct scene it = scene_new();

	scene_start(&it);
	scene_isolate(&it);
	node_request_denied(it.one);
	ATF_CHECK_EQ(0, it.one->ndenied);
	scene_require(&it, it.c, it.a, PORT, false);
	node_request_denied(it.one);
	ATF_REQUIRE_EQ_MSG(2, it.one->ndenied, "%zu", it.one->ndenied);
	for (size_t i = 0; i < 2; i++) {
		ATF_CHECK_EQ(it.c->addr, ipaddr_ipv4(it.one->denied[i].client));
		ATF_CHECK_EQ(it.a->addr, ipaddr_ipv4(it.one->denied[i].server));
		ATF_CHECK_EQ(PORT, it.one->denied[i].port);
		ATF_CHECK(it.one->denied[i].packets > 0);
		ATF_CHECK(it.one->denied[i].ago < 60);
	}
	ATF_CHECK_EQ(IPPROTO_TCP + IPPROTO_UDP,
	    it.one->denied[0].protocol + it.one->denied[1].protocol);
	NET_WAIT((node_read(it.one), it.one->state.blocked >= 2));
}

static bool
flow_passes(const struct flow *flow)
{
	char byte = 0;

	ATF_REQUIRE(send(flow->client, &byte, 1, 0) == 1);
	let_packets_pass();
	return recv(flow->server, &byte, 1, MSG_DONTWAIT) == 1;
}

/*
 * A changed policy also applies to established connections. A connection that
 * is now forbidden stops at its next packet, and continues if it is soon
 * allowed again.
 */
TEST(change_applies_to_open_connections)
{
	const struct policy_rule rule = {.peers = 1};
	struct scene it = scene_new();
	struct flow flows[4];
	char byte;

	scene_start(&it);
	node_begin(it.one, false);
	node_set(it.one, 1, POLICY_ADDRESSES);
	node_member(it.one, 1, it.b->addr, it.b->addr, 0, false);
	node_member(it.one, 1, it.c->addr, it.c->addr, 0, false);
	node_chain(it.one, 1, false, &rule, 1);
	node_isolate(it.one, it.a->addr, 1, 0);
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	flows[0] = flow_open(&it, it.b, it.a, SOCK_DGRAM);
	flows[1] = flow_open(&it, it.b, it.a, SOCK_STREAM);
	flows[2] = flow_open(&it, it.c, it.a, SOCK_DGRAM);
	flows[3] = flow_open(&it, it.c, it.a, SOCK_STREAM);
	for (int i = 0; i < 4; i++)
		ATF_CHECK(flow_passes(&flows[i]));
	node_begin(it.one, false);
	node_member(it.one, 1, it.b->addr, it.b->addr, 0, true);
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	for (int i = 0; i < 4; i++)
		ATF_CHECK_EQ_MSG(i > 1, flow_passes(&flows[i]), "flow %d", i);
	node_begin(it.one, false);
	node_member(it.one, 1, it.b->addr, it.b->addr, 0, false);
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	ATF_CHECK(flow_passes(&flows[0]));
	/* TCP sends the refused byte again. */
	ATF_CHECK_EQ(1, recv(flows[1].server, &byte, 1, 0));
}

/*
 * No policy names the IPv6 addresses of pods. On a node with isolated pods, all
 * IPv6 connections between pods are blocked, so that none can get around the
 * policies.
 */
TEST(unmapped_ipv6_cannot_evade_policies)
{
	/* The guard would refuse addresses that the pods give themselves. */
	struct scene it = scene_make(false);
	const struct station *pods[] = {it.a, it.b, it.c};
	struct sockaddr_in6 to = {
	    .sin6_family = AF_INET6, .sin6_port = htons(PORT + 1)};
	int client, server;
	char byte = 0;

	for (int i = 0; i < 3; i++)
		net_run(pods[i]->ns,
		    "sysctl -qw net.ipv6.conf.eth0.disable_ipv6=0 && "
		    "ip address add fd00::%d/64 dev eth0 nodad",
		    i + 1);
	ATF_REQUIRE(inet_pton(AF_INET6, "fd00::1", &to.sin6_addr) == 1);
	server = traffic_socket(it.net, it.a->ns, AF_INET6, SOCK_DGRAM, 0);
	client = traffic_socket(it.net, it.c->ns, AF_INET6, SOCK_DGRAM, 0);
	ATF_REQUIRE(bind(server, (struct sockaddr *)&to, sizeof(to)) == 0);
	ATF_REQUIRE(connect(client, (struct sockaddr *)&to, sizeof(to)) == 0);
	scene_start(&it);
	NET_WAIT(send(client, &byte, 1, 0) == 1 &&
	    (let_packets_pass(), recv(server, &byte, 1, MSG_DONTWAIT) == 1));
	scene_isolate(&it);
	while (recv(server, &byte, 1, MSG_DONTWAIT) == 1)
		;
	ATF_REQUIRE(send(client, &byte, 1, 0) == 1);
	let_packets_pass();
	ATF_CHECK_EQ(-1, recv(server, &byte, 1, MSG_DONTWAIT));
	/* Pods that are not isolated still answer ICMPv6. */
	net_run(it.c->ns, "ping -q -c 1 -W 10 fd00::2 >/dev/null");
	ATF_CHECK(
	    net_try(it.c->ns, "ping -q -c 1 -W 1 fd00::1 >/dev/null") != 0);
}

/* kube can cancel a change by beginning to send everything again. */
TEST(full_resend_cancels_pending_change)
{
	struct scene it = scene_new();

	scene_start(&it);
	for (int whole = 0; whole < 2; whole++) {
		node_begin(it.one, whole != 0);
		node_chain(it.one, 9, false, NULL, 0);
		node_isolate(it.one, it.a->addr, 9, 0);
		node_begin(it.one, true);
		node_chain(it.one, 1, false, NULL, 0);
		node_isolate(it.one, it.b->addr, 1, 0);
		ATF_REQUIRE_EQ(0, node_commit(it.one));
		scene_require(&it, it.c, it.a, PORT, true);
		scene_require(&it, it.c, it.b, PORT, false);
	}
}
