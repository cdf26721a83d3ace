/*
 * The fast path: the kernel passes frames between pods of two hosts. If it
 * cannot do so, for whatever reason, the pods still reach each other.
 */
#include <sys/mman.h>
#include <sys/prctl.h>

#include <bpf/bpf.h>
#include <linux/capability.h>
#include <signal.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/test.h"
#include "weaved/ipc/fast.h"
#include "common/net/xfrm.h"
#include "regress/lib/causes.h"
#include "regress/lib/hosts/pair.h"
#include "regress/lib/hosts/process.h"

#define TCP_BYTES 20000000

/* Returns how many packets the host has sent by VXLAN. */
static unsigned long
sent(const struct host *host)
{
	char path[128], text[32] = "";
	FILE *f;

	snprintf(path, sizeof(path), "%s/vxlan", host->directory);
	net_run(host->ns,
	    "ip -j -s link show weave-vx | "
	    "sed 's/.*\"tx\":{\"bytes\":[0-9]*,\"packets\":\\([0-9]*\\).*/\\1/' "
	    ">%s",
	    path);
	ATF_REQUIRE((f = fopen(path, "re")) != NULL);
	ATF_REQUIRE(fgets(text, sizeof(text), f) != NULL);
	fclose(f);
	return strtoul(text, NULL, 10);
}

static struct pair
fast_pair(void)
{
	struct pair pair = pair_new(NET_PLAIN);

	pair_start(&pair, PAIR_MTU);
	host_await_fast(pair.a);
	host_await_fast(pair.b);
	return pair;
}

/* Returns true if a ping passes, and its packets go by VXLAN. */
static bool
pings_fast(struct pair *pair)
{
	unsigned long a = sent(pair->a), b = sent(pair->b);

	return pod_pings(pair->x, pair->y, 56) && sent(pair->a) > a &&
	    sent(pair->b) > b;
}

TEST(fast_path_forwards_traffic)
{
	struct pair pair = fast_pair();
	unsigned long before;

	NET_WAIT(pings_fast(&pair));
	before = sent(pair.a);
	NET_WAIT(pod_exchanges_tcp(pair.x, pair.y, TCP_BYTES));
	ATF_CHECK(sent(pair.a) > before + 100);
	ATF_CHECK_EQ(20, pod_broadcasts(pair.x, pair.y, 20));
	NET_WAIT(pod_pings(pair.x, pair.y, 8000));
	ATF_CHECK(host_sum(pair.a, "PacketsSent") > before);
	net_check(pair.net);
}

/*
 * Drops VXLAN packets on the underlay for a while. Meanwhile the hosts use the
 * overlay "sleeve" instead, and then return to the fast path. The connection
 * between the hosts does not end.
 */
TEST(sleeve_replaces_blocked_vxlan)
{
	struct pair pair = fast_pair();

	net_run(pair.net->underlay,
	    "nft 'add table bridge block; add chain bridge block c { "
	    "type filter hook forward priority 0; }; "
	    "add rule bridge block c udp dport 6784 drop'");
	NET_WAIT(host_uses(pair.a, "sleeve") && host_uses(pair.b, "sleeve"));
	NET_WAIT(pod_pings(pair.x, pair.y, 56));
	NET_WAIT(host_has_cause(pair.a, CAUSE_FAST_SILENT));
	net_run(pair.net->underlay, "nft delete table bridge block");
	NET_WAIT(host_uses(pair.a, "fastdp") && host_uses(pair.b, "fastdp"));
	NET_WAIT(pings_fast(&pair));
	ATF_CHECK(!host_log_has(pair.a, "connection deleted"));
}

/* A third host offers a route, which would end in the stalled daemon. */
TEST(fast_path_survives_stalled_peer)
{
	struct pair pair = fast_pair();
	struct host *c = net_host(pair.net);
	pid_t engine = host_process(pair.a, "engine");

	/* Until its second heartbeat, a silent path has a minute of grace. */
	net_run(pair.b->ns,
	    "nft 'table ip t { chain c { type filter hook output priority 0; "
	    "udp dport 6784 udp length > 1000 counter; }; }'");
	NET_WAIT(net_try(pair.b->ns,
		     "nft list table ip t | grep -q 'packets [1-9]'") == 0);
	host_peer(c, pair.a->address);
	host_start(c);
	NET_WAIT(net_full_mesh(pair.net) && pings_fast(&pair));
	kill(engine, SIGSTOP);
	NET_WAIT(
	    pings_fast(&pair) && host_has_cause(pair.b, CAUSE_FAST_SILENT));
	for (int i = 0; i < 20; i++)
		ATF_CHECK(pings_fast(&pair));
	kill(engine, SIGCONT);
}

/*
 * If a pod moves to another host, the others find it there, even if their
 * kernels still have its old host in the fast path's table.
 */
TEST(moved_pod_is_found)
{
	struct pair pair = pair_new(NET_PLAIN);
	struct host *c = net_host(pair.net);

	host_peer(c, pair.a->address);
	host_start(c);
	pair_start(&pair, PAIR_MTU);
	NET_WAIT(net_full_mesh(pair.net));
	host_await_fast(pair.a);
	NET_WAIT(pings_fast(&pair));
	pod_move(pair.y, c);
	NET_WAIT(pod_pings(pair.y, pair.x, 56));
	NET_WAIT(pod_pings(pair.x, pair.y, 56));
	pod_move(pair.y, pair.a);
	NET_WAIT(pod_pings(pair.y, pair.x, 56));
	pod_move(pair.y, pair.b);
	NET_WAIT(pod_pings(pair.y, pair.x, 56));
	NET_WAIT(pings_fast(&pair));
}

/*
 * The fast path's table (weaved/ipc/fast.h) is empty after the engine has
 * ended, until the next engine fills it. A killed daemon leaves the VXLAN
 * device, and the next daemon replaces it. A daemon that ends normally removes
 * the device.
 */
TEST(restarts_leave_no_stale_state)
{
	struct pair pair = fast_pair();
	pid_t engine = host_process(pair.a, "engine"), netcfg;
	char output[512];

	NET_WAIT(pings_fast(&pair));
	ATF_REQUIRE(kill(engine, SIGKILL) == 0);
	NET_WAIT(!process_alive(engine));
	NET_WAIT(host_uses(pair.a, "fastdp") && host_uses(pair.b, "fastdp"));
	NET_WAIT(pings_fast(&pair));

	/* A new netcfg process attaches the BPF programs again. */
	netcfg = host_process(pair.a, "netcfg");
	ATF_REQUIRE(kill(netcfg, SIGKILL) == 0);
	NET_WAIT(!process_alive(netcfg));
	NET_WAIT(host_process(pair.a, "netcfg") != 0);
	ATF_CHECK_EQ(
	    0, host_ctl(pair.a, output, sizeof(output), "config reload"));
	NET_WAIT(pings_fast(&pair));

	host_kill(pair.a, SIGKILL);
	NET_WAIT(!pod_pings(pair.x, pair.y, 56));
	ATF_CHECK_EQ(
	    0, net_try(pair.a->ns, "ip link show weave-vx >/dev/null"));
	host_start(pair.a);
	NET_WAIT(host_uses(pair.a, "fastdp") && host_uses(pair.b, "fastdp"));
	NET_WAIT(pings_fast(&pair));

	host_kill(pair.a, SIGKILL);
	host_option(pair.a, "fast-path", "no");
	host_start(pair.a);
	ATF_CHECK(
	    net_try(pair.a->ns, "ip link show weave-vx 2>/dev/null") != 0);

	host_stop(pair.b);
	ATF_CHECK(
	    net_try(pair.b->ns, "ip link show weave-vx 2>/dev/null") != 0);
}

/*
 * If somebody deletes one of the daemon's devices or sets it down, the daemon
 * restores it.
 */
TEST(deleted_devices_are_restored)
{
	static const char *const names[] = {
	    "weave-vx", "weave-rx", "weave-tap"};
	struct pair pair = fast_pair();

	net_run(pair.a->ns, "ip link set weave-vx down");
	NET_WAIT(pings_fast(&pair));
	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		net_run(pair.a->ns, "ip link delete %s", names[i]);
		NET_WAIT(net_try(pair.a->ns, "ip link show %s >/dev/null 2>&1",
			     names[i]) == 0);
		NET_WAIT(
		    host_uses(pair.a, "fastdp") && host_uses(pair.b, "fastdp"));
		NET_WAIT(pings_fast(&pair));
	}
}

/*
 * Frames that take the fast path still pass through the bridge, where the
 * host's packet filter can drop them.
 */
TEST(host_firewall_sees_fast_frames)
{
	struct pair pair = fast_pair();
	struct host *const hosts[] = {pair.a, pair.b};

	NET_WAIT(pings_fast(&pair));
	for (int i = 0; i < 2; i++) {
		if (net_try(hosts[i]->ns,
			"sysctl -qw net.bridge.bridge-nf-call-iptables=1 "
			"2>/dev/null") != 0)
			atf_tc_skip("no br_netfilter");
		net_run(hosts[i]->ns,
		    "nft 'add table inet t; add chain inet t f { "
		    "type filter hook forward priority 0; }; "
		    "add rule inet t f ip saddr %s ip daddr %s drop'",
		    pair.x->address, pair.y->address);
		ATF_CHECK(!pod_pings(pair.x, pair.y, 56));
		net_run(hosts[i]->ns, "nft delete table inet t");
		NET_WAIT(pings_fast(&pair));
	}
}

/*
 * Returns the table that the engine of this host shares with the kernel. Takes
 * its descriptor from the host's own daemon. A search by the host's address
 * could find the table of another test that runs at the same time, because the
 * hosts of all tests have the same addresses.
 */
static struct fast *
table_of(const struct host *host)
{
	int next = 0, fd;
	struct fast *fast = MAP_FAILED;

	while (fast == MAP_FAILED &&
	    (fd = process_next_fd(host->pid, &next)) != -1) {
		struct bpf_map_info info = {0};
		uint32_t len = sizeof(info);

		if (bpf_obj_get_info_by_fd(fd, &info, &len) == 0 &&
		    strcmp(info.name, "weaved.bss") == 0)
			fast = mmap(NULL, sizeof(*fast), PROT_READ | PROT_WRITE,
			    MAP_SHARED, fd, 0);
		close(fd);
	}
	ATF_REQUIRE_MSG(fast != MAP_FAILED, "no table of host%d", host->number);
	return fast;
}

/*
 * An engine that attackers have taken over can write anything into the fast
 * path's table. At worst, the kernel then sends pods' frames to the wrong
 * hosts, but still only inside packets to the mesh's ports. The next engine
 * gets an empty table, so the fast path works again.
 */
TEST(corrupt_table_reaches_only_mesh_ports)
{
	struct pair pair = fast_pair();
	pid_t engine = host_process(pair.a, "engine");
	struct fast *fast = table_of(pair.a);
	uint64_t end;

	/*
	 * The engine has mapped the table, but has no BPF descriptor. So
	 * attackers in the engine can change the table's content, but not the
	 * BPF programs.
	 */
	ATF_CHECK_EQ(0, process_descriptors(engine, "anon_inode:bpf"));
	NET_WAIT(pings_fast(&pair));
	net_run(pair.net->underlay,
	    "nft 'table bridge other { counter other { }; chain c { "
	    "type filter hook prerouting priority 0; iifname != %s accept; "
	    "ip protocol != { tcp, udp } counter name other; "
	    "udp dport != { 6783, 6784 } counter name other; }; }'",
	    pair.a->port);
	for (end = net_now() + 3000; net_now() < end;) {
		randombytes_buf(fast, sizeof(*fast));
		fast->self %= FAST_IDS + 1;
		pod_pings(pair.x, pair.y, 56);
	}
	ATF_CHECK_EQ(0,
	    net_try(pair.net->underlay,
		"nft list counter bridge other other | grep -q 'packets 0 '"));
	ATF_REQUIRE(kill(engine, SIGKILL) == 0);
	NET_WAIT(host_uses(pair.a, "fastdp") && pings_fast(&pair));
}

/*
 * Requires that a pair works without the fast path, and that its host "a" gives
 * this cause as the reason.
 */
static void
without(struct pair *pair, enum cause cause)
{
	char output[4096];

	pair_start(pair, PAIR_MTU);
	ATF_CHECK(host_uses(pair->a, "sleeve") && host_uses(pair->b, "sleeve"));
	ATF_CHECK_EQ(0, host_ctl(pair->a, output, sizeof(output), "status"));
	ATF_CHECK_MSG(strstr(output, cause_words(cause)) != NULL, "%s", output);
	ATF_CHECK(host_log_has(pair->a, cause_words(cause)));
	ATF_CHECK_EQ(0, host_ctl(pair->a, output, sizeof(output), "doctor"));
	ATF_CHECK_MSG(strstr(output, cause_words(cause)) != NULL, "%s", output);
}

TEST(taken_vxlan_port_is_reported)
{
	struct pair pair = pair_new(NET_PLAIN);

	test_require_real_root();
	if (net_try(pair.a->ns,
		"ip link add other type vxlan id 1 dstport 6784 && "
		"ip link set other up") != 0)
		atf_tc_skip("no VXLAN in this kernel");
	without(&pair, CAUSE_FAST_PORT);
}

/*
 * A killed router of Weave Net leaves its VXLAN device. The kernel accepts a
 * second device with the same port, but does not set it up.
 */
TEST(device_of_killed_router_is_replaced)
{
	struct pair pair = pair_new(NET_PLAIN);

	test_require_real_root();
	if (net_try(pair.a->ns,
		"ip link add vxlan-6784 type vxlan external dstport 6784 "
		"udp6zerocsumrx && ip link set vxlan-6784 up") != 0)
		atf_tc_skip("no VXLAN in this kernel");
	pair_start(&pair, PAIR_MTU);
	NET_WAIT(host_uses(pair.a, "fastdp") && pings_fast(&pair));
	ATF_CHECK(net_try(pair.a->ns, "ip link show vxlan-6784") != 0);
}

TEST(missing_capability_is_named)
{
	struct pair pair = pair_new(NET_PLAIN);

	/* Programs that the test starts from now on lack these capabilities. */
	ATF_REQUIRE(prctl(PR_CAPBSET_DROP, CAP_BPF) == 0);
	ATF_REQUIRE(prctl(PR_CAPBSET_DROP, CAP_SYS_ADMIN) == 0);
	without(&pair, CAUSE_FAST_RIGHT);
}

TEST(no_vxlan_device_when_off)
{
	struct pair pair = pair_new(NET_PLAIN);

	host_option(pair.a, "fast-path", "no");
	pair_start(&pair, PAIR_MTU);
	ATF_CHECK(host_uses(pair.a, "sleeve") && host_uses(pair.b, "sleeve"));
	ATF_CHECK(
	    net_try(pair.a->ns, "ip link show weave-vx 2>/dev/null") != 0);
}

/*
 * If the kernel cannot encrypt, a host with a password does not use VXLAN. It
 * also leaves no IPsec policy that would block the VXLAN port for other
 * programs.
 */
TEST(password_without_esp_uses_no_vxlan)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	struct reason why;
	bool found;

	test_require_real_root();
	net_enter(pair.a->ns);
	found = xfrm_open() && xfrm_test(&why);
	net_leave(pair.net);
	if (found)
		atf_tc_skip("this kernel has ESP");
	host_option(pair.a, "fast-path", "yes");
	without(&pair, CAUSE_FAST_ESP);
	ATF_CHECK(
	    net_try(pair.a->ns, "ip link show weave-vx 2>/dev/null") != 0);
	ATF_CHECK(
	    net_try(pair.b->ns, "ip link show weave-vx 2>/dev/null") != 0);
	net_run(pair.a->ns, "test -z \"$(ip xfrm policy)\"");
	net_check(pair.net);
}
