/*
 * The rules of network policies outlive netcfg, and come back when another
 * program removes them. Nothing disturbs connections that stay allowed.
 */
#include <sys/socket.h>

#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "regress/lib/kube/policy_scene.h"
#include "regress/lib/hosts/table_owner.h"
#include "regress/lib/test.h"

/*
 * Until the kube process has sent the policies, pods can reach only their own
 * node. If the netcfg process restarts, the old rules stay in force until the
 * kube process has sent the policies again.
 */
TEST(old_rules_hold_until_policies_are_resent)
{
	struct scene it = scene_new();

	node_enforce(it.one);
	NET_WAIT((node_read(it.one), it.one->state.closed));
	scene_require(&it, it.a, it.b, PORT, false);
	scene_require(&it, it.c, it.b, PORT, false);
	scene_require(&it, it.a, &it.two->self, PORT, false);
	scene_require(&it, it.a, &it.one->self, PORT, true);
	scene_require(&it, &it.one->self, it.b, PORT, true);
	node_begin(it.one, true);
	node_chain(it.one, 1, false, NULL, 0);
	node_isolate(it.one, it.a->addr, 1, 0);
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	scene_require(&it, it.a, it.b, PORT, true);
	scene_require(&it, it.b, it.a, PORT, false);

	node_cease(it.one);
	node_enforce(it.one);
	scene_require(&it, it.a, it.b, PORT, true);
	scene_require(&it, it.b, it.a, PORT, false);
	node_begin(it.one, true);
	node_chain(it.one, 1, false, NULL, 0);
	node_isolate(it.one, it.b->addr, 1, 0);
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	scene_require(&it, it.a, it.b, PORT, false);
	scene_require(&it, it.b, it.a, PORT, true);
	ATF_CHECK_EQ(0,
	    net_try(it.one->self.ns,
		"test $(nft list tables inet | grep -c network-policy) = 1"));
}

/* The daemon restores rules that another program removes or changes. */
TEST(removed_rules_are_restored)
{
	static const char *const commands[] = {"nft flush ruleset",
	    "t=$(nft list tables inet | grep -o weaved.*) && "
	    "nft flush map inet $t ingress"};
	struct scene it = scene_new();

	scene_start(&it);
	scene_isolate(&it);
	for (uint32_t i = 0; i < 2; i++) {
		net_run(it.one->self.ns, "%s", commands[i]);
		NET_WAIT((node_read(it.one), it.one->state.restored > i));
		scene_require(&it, it.b, it.a, PORT, false);
		scene_require(&it, it.a, it.b, PORT, true);
	}
	/*
	 * Remove the rules. The kernel refuses to remove a rule that does not
	 * exist, so this also checks that netcfg has restored them.
	 */
	node_begin(it.one, false);
	node_isolate(it.one, it.a->addr, 0, 0);
	node_send(it.one, POLICY_CHAIN_GONE, &(struct policy_number){1}, 4);
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	scene_require(&it, it.b, it.a, PORT, true);
	node_read(it.one);
	ATF_CHECK_EQ(0, it.one->state.refused);
}

/*
 * If the kernel drops messages about changed rules, the daemon makes its rules
 * again, because another program may have changed them. It does not report a
 * change, because it cannot know whether there was one.
 */
TEST(lost_notifications_rebuild_rules)
{
	struct scene it = scene_new();

	scene_start(&it);
	scene_isolate(&it);
	net_lose_messages(it.one->self.ns, it.one->pid, "many",
	    "t=$(nft list tables inet | grep -o weaved.*) && "
	    "nft flush map inet $t ingress");
	NET_WAIT(
	    net_try(it.one->self.ns,
		"nft list ruleset | grep -A5 'map ingress' | grep -q 10.32") ==
	    0);
	scene_require(&it, it.b, it.a, PORT, false);
	scene_require(&it, it.a, it.b, PORT, true);
	node_read(it.one);
	ATF_CHECK_EQ(0, it.one->state.restored);
}

/*
 * Even while another program keeps changing the rules, the policies that the
 * kube process sends take effect.
 */
TEST(policies_apply_despite_constant_interference)
{
	struct scene it = scene_new();
	pid_t pid;

	scene_start(&it);
	if ((pid = net_fork()) == 0) {
		net_enter(it.one->self.ns);
		execlp("sh", "sh", "-c",
		    "t=weaved-weave-network-policy; while sleep 0.2; do "
		    "for i in 1 2; do nft \"add chain inet $t-$i other; "
		    "delete chain inet $t-$i other\" 2>/dev/null; done; done",
		    NULL);
		_exit(1);
	}
	NET_WAIT((node_read(it.one), it.one->state.restored > 0));
	/*
	 * These 50 changes take longer than the 0.2 s for which the other
	 * program sleeps. So the other program changes the rules in the
	 * meantime.
	 */
	for (int i = 0; i < 50; i++) {
		node_begin(it.one, true);
		node_chain(it.one, 1, false, NULL, 0);
		node_isolate(it.one, it.a->addr, 1, 0);
		ATF_REQUIRE_EQ(0, node_commit(it.one));
	}
	scene_require(&it, it.b, it.a, PORT, false);
	kill(pid, SIGKILL);
}

/*
 * Removes the rules that block new connections of all pods, waits until netcfg
 * has restored them, and removes them again. This time netcfg waits for
 * REPAIR_HOLDOFF_MS, one second, before it restores them.
 */
static void
flush_closed(struct scene *it)
{
	node_enforce(it->one);
	NET_WAIT((node_read(it->one), it->one->state.closed));
	net_run(it->one->self.ns, "nft flush ruleset");
	NET_WAIT(net_try(it->one->self.ns,
		     "nft list tables inet | grep -q network-policy") == 0);
	net_run(it->one->self.ns, "nft flush ruleset");
}

/*
 * Another program has removed the rules that block new connections of all pods.
 * Before netcfg restores these rules, the first policies come. From then on,
 * netcfg must enforce the policies, and no longer block all pods.
 */
TEST(first_policies_hold_after_flush)
{
	struct scene it = scene_new();

	flush_closed(&it);
	node_begin(it.one, true);
	node_chain(it.one, 1, false, NULL, 0);
	node_isolate(it.one, it.a->addr, 1, 0);
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	scene_require(&it, it.b, it.a, PORT, false);
	scene_require(&it, it.a, it.b, PORT, true);
}

/*
 * If the kernel refuses a change, because the change removes something that is
 * already gone, the netcfg process replaces all rules. It reports the refusal
 * to the kube process, which need not do anything.
 */
TEST(refused_change_rebuilds_table)
{
	struct scene it = scene_new();

	it.one->ignores_changes = true;
	scene_start(&it);
	node_begin(it.one, false);
	node_chain(it.one, 1, false, NULL, 0);
	node_isolate(it.one, it.a->addr, 1, 0);
	node_isolate(it.one, it.b->addr, 1, 0);
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	net_run(it.one->self.ns,
	    "t=$(nft list tables inet | grep -o weaved.*) && "
	    "nft flush map inet $t ingress");
	scene_require(&it, it.c, it.b, PORT, true);
	node_begin(it.one, false);
	node_isolate(it.one, it.a->addr, 0, 0);
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	ATF_CHECK_EQ(1, it.one->state.refused);
	ATF_CHECK_EQ(1, it.one->state.enforced);
	scene_require(&it, it.c, it.a, PORT, true);
	scene_require(&it, it.c, it.b, PORT, false);
}

/* Starts a process that sends numbered datagrams until it is killed. */
static pid_t
stream_start(const struct flow *flow)
{
	pid_t pid = net_fork();

	if (pid > 0)
		return pid;
	for (uint32_t number = 0;; number++) {
		send(flow->client, &number, sizeof(number), 0);
		usleep(500);
	}
}

/* Reads what has come. Fails if a datagram is missing. */
static void
stream_check(const struct flow *flow, uint32_t *next)
{
	uint32_t number;

	while (recv(flow->server, &number, sizeof(number), MSG_DONTWAIT) ==
	    sizeof(number)) {
		ATF_REQUIRE_EQ_MSG(*next, number,
		    "datagrams %u to %u are missing", *next, number - 1);
		*next = number + 1;
	}
}

/* Makes a change that still lets pod b send to pod a. */
static void
disturb(struct scene *it, uint32_t i)
{
	const struct policy_rule rule = {.peers = 1};

	if (i % 30 == 29) {
		node_cease(it->one);
		node_enforce(it->one);
	}
	if (i % 50 == 10)
		net_run(it->one->self.ns, "nft flush ruleset");
	node_begin(it->one, i % 10 == 9);
	if (i % 10 == 9) {
		node_set(it->one, 1, POLICY_ADDRESSES);
		node_member(it->one, 1, it->b->addr, it->b->addr, 0, false);
	}
	/* Replace the chain with a new one that has the same rule. */
	node_chain(it->one, i + 2, false, &rule, 1);
	node_isolate(it->one, it->a->addr, i + 2, 0);
	if (i % 10 != 9)
		node_send(it->one, POLICY_CHAIN_GONE,
		    &(struct policy_number){i + 1}, 4);
	node_member(it->one, 1, i + 1, i + 1, 0, false);
	ATF_REQUIRE_EQ(0, node_commit(it->one));
}

/*
 * Constant traffic that the policies allow loses no packet when the policies
 * change, when netcfg restarts, or when somebody removes the rules.
 */
TEST(allowed_traffic_survives_changes)
{
	const struct policy_rule rule = {.peers = 1};
	struct scene it = scene_new();
	uint32_t next = 0, before;
	struct flow flow;
	pid_t sender;

	scene_start(&it);
	node_begin(it.one, false);
	node_set(it.one, 1, POLICY_ADDRESSES);
	node_member(it.one, 1, it.b->addr, it.b->addr, 0, false);
	node_chain(it.one, 1, false, &rule, 1);
	node_isolate(it.one, it.a->addr, 1, 0);
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	flow = flow_open(&it, it.b, it.a, SOCK_DGRAM);
	/* The default buffer holds the datagrams of only an eighth second. */
	test_require_real_root();
	ATF_REQUIRE(setsockopt(flow.server, SOL_SOCKET, SO_RCVBUFFORCE,
			&(int){64 << 20}, sizeof(int)) == 0);
	sender = stream_start(&flow);
	for (uint32_t i = 0; i < 100; i++) {
		disturb(&it, i);
		before = next;
		NET_WAIT((stream_check(&flow, &next), next > before));
	}
	kill(sender, SIGKILL);
	printf("%u datagrams\n", next);
}

/* A former table that cannot be removed would go on refusing connections. */
TEST(unremovable_old_table_is_noticed)
{
	struct scene it = scene_new();
	FILE *owner;

	it.one->ignores_changes = true;
	scene_start(&it);
	owner = table_own(
	    it.net, it.one->self.ns, "inet weaved-weave-network-policy-2");
	node_begin(it.one, true);
	ATF_CHECK(node_commit(it.one) != 0);
	ATF_CHECK_EQ(0, it.one->state.enforced);
	pclose(owner);
	node_begin(it.one, true);
	ATF_CHECK_EQ(0, node_commit(it.one));
	ATF_CHECK_EQ(1, it.one->state.enforced);
}

/*
 * With as many rules as there is room for, removing the former table must not
 * look like another program's change. If the kernel dropped its reports, netcfg
 * would build the table again, and so on for ever.
 */
TEST(largest_table_is_not_rebuilt_for_ever)
{
	struct policy_rule rules[POLICY_RULES_MAX];
	struct scene it;

	nodes_use_ipv6();
	/* With the guard, the test would have a socket that nobody reads. */
	it = scene_make(false);
	scene_start(&it);
	for (int round = 0; round < 2; round++) {
		node_begin(it.one, true);
		node_set(it.one, 1, POLICY_ADDRESSES);
		node_member(it.one, 1, it.b->addr, it.b->addr, 0, false);
		for (uint32_t i = 0, n = 0; i < POLICY_TOTAL_RULES_MAX / 2;
		    i++) {
			const uint16_t port = (uint16_t)(i / 2 + 1);

			rules[n++] = (struct policy_rule){.peers = 1,
			    .protocol = i % 2 ? IPPROTO_TCP : IPPROTO_UDP,
			    .nports = 1,
			    .ports = {{port, port}}};
			if (n < 128)
				continue;
			node_chain(it.one, 1, false, rules, n);
			n = 0;
		}
		node_isolate(it.one, it.a->addr, 1, 0);
		ATF_REQUIRE_EQ(0, node_commit(it.one));
	}
	/* The ninth column counts the messages that a socket has lost. */
	net_run(it.one->self.ns,
	    "awk 'NR > 1 && $9 > 0 { exit 1 }' /proc/net/netlink");
	scene_require(&it, it.b, it.a, PORT, true);
	scene_require(&it, it.c, it.a, PORT, false);
}
