/*
 * The occasions on which a report may have been lost, as multicast/snoop.h
 * numbers them. The unit test has 8 to 10.
 */
#include <net/ethernet.h>
#include <net/if.h>
#include <netinet/in.h>
#include <netpacket/packet.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/hosts/guarded.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/groups.h"

#define GROUP "239.1.2.3"
#define GROUP6 "ff05::1:3"
/* Ends before the first periodic query, which would repair any loss. */
#define SOON(condition) NET_WAIT_LONG(15, condition)

static struct net *net;
static struct host *near, *far; /* the sender is near */
static struct pod *sender, *listener;
static const char *guard = "yes";

static bool
learns(void)
{
	char out[4096];

	host_ctl(far, out, sizeof(out), "multicast list");
	return strstr(out, "is learning") != NULL;
}

static void
settle(void)
{
	NET_WAIT(host_counter(far, "multicast.flooded") == 0 &&
	    host_counter(near, "multicast.flooded") == 0);
}

static void
start(const char *range)
{
	net = net_new(NET_ENCRYPTED);
	for (int i = 0; i < 2; i++) {
		struct host *host = guarded_host(net, 2);

		host_option(host, "ipalloc-range", "%s", range);
		host_option(host, "guard", "%s", guard);
		host_option(host, "multicast-snooping", "yes");
		host_start(host);
	}
	group_prepare(sender = net_pod(near = &net->hosts[0], 1376));
	group_prepare(listener = net_pod(far = &net->hosts[1], 1376));
	NET_WAIT(net_pings_all(net));
}

static void
begin(void)
{
	start("10.32.0.0/16");
	settle();
}

static void
firewall(const char *hook, const char *rules)
{
	net_run(far->ns,
	    "sysctl -qw net.bridge.bridge-nf-call-iptables=1 "
	    "net.bridge.bridge-nf-call-ip6tables=1 && "
	    "nft 'table inet firewall { chain c { type filter hook %s "
	    "priority 0; %s; }; }'",
	    hook, rules);
}

/* Returns once the pod's kernel has sent all its reports. */
static int
join(struct pod *pod, const char *group)
{
	const int s = group_join(pod, group);

	net_run(pod->ns, "ping -qc2 -i0.2 %s >/dev/null", pod->address);
	return s;
}

static void
await_stream(const char *group, int to)
{
	const int from = group_sender(sender, group);

	SOON(group_arrives(from, to));
}

TEST(moved_port_keeps_its_stream)
{
	struct pod *guest;
	int to;

	start("10.32.0.0/16");
	group_prepare(guest = net_pod(near, 1376));
	to = join(guest, GROUP);
	settle();
	group_move_port(guest, far);
	await_stream(GROUP, to);
	settle();
	await_stream(GROUP, to);
}

/* Its new port has been up since long before, while memory was copied. */
TEST(rarp_of_a_migrated_guest_starts_a_probe)
{
	struct sockaddr_ll to = {AF_PACKET, htons(ETH_P_RARP), .sll_halen = 6,
	    .sll_addr = {0xff, 0xff, 0xff, 0xff, 0xff, 0xff}};
	int s;

	guard = "no"; /* it refuses RARP, and does not cover guests */
	begin();
	net_enter(listener->ns);
	s = socket(AF_PACKET, SOCK_DGRAM, 0);
	to.sll_ifindex = (int)if_nametoindex("eth0");
	net_leave(net);
	ATF_REQUIRE_EQ(46,
	    sendto(s, (uint8_t[46]){0}, 46, 0, (struct sockaddr *)&to,
		sizeof(to)));
	SOON(learns());
	ATF_CHECK_EQ(1, host_counter(near, "multicast.flooded"));
}

/* The far host has the guest's MAC address from its broadcasts. */
TEST(guest_that_moves_without_rarp_starts_a_probe)
{
	guard = "no"; /* it does not cover guests */
	begin();
	net_run(sender->ns,
	    "ip link set eth0 address 02:00:00:00:00:77 && "
	    "ip neighbour flush all && ping -qc1 %s && ip link set eth0 down",
	    listener->address);
	settle();
	net_run(listener->ns,
	    "ip link set eth0 address 02:00:00:00:00:77 && "
	    "! ping -qc1 -W0.1 %s",
	    sender->address);
	SOON(learns());
}

/* The other hosts would otherwise send all groups to a busy node. */
TEST(new_pod_starts_no_probe_until_its_port_bounces)
{
	const char *port;

	begin();
	listener = guarded_pod(far, "tv", "new", "");
	group_prepare(listener);
	await_stream(GROUP, join(listener, GROUP));
	ATF_CHECK(!learns());
	port = guarded_text(far, "tv/new", "Port");
	net_run(far->ns,
	    "printf 'link set %s down\\nlink set %s up\\n' | ip -batch -", port,
	    port);
	SOON(learns());
}

TEST(join_while_the_bridge_blocks_a_port_is_learned)
{
	const char *port;
	int to;

	start("10.32.0.0/16");
	group_prepare(listener = guarded_pod(far, "tv", "new", ""));
	settle();
	port = guarded_text(far, "tv/new", "Port");
	net_run(far->ns, "bridge link set dev %s state 0", port);
	to = join(listener, GROUP);
	net_run(far->ns, "bridge link set dev %s state 3", port);
	await_stream(GROUP, to);
}

TEST(new_netcfg_starts_a_probe)
{
	begin();
	kill(host_process(far, "netcfg"), SIGKILL);
	SOON(learns());
}

TEST(join_is_learned_after_the_tap_has_overflowed)
{
	pid_t engine;
	int to;

	begin();
	kill(engine = host_process(far, "engine"), SIGSTOP);
	group_flood(listener, 2000, 10);
	to = join(listener, GROUP);
	kill(engine, SIGCONT);
	await_stream(GROUP, to);
}

TEST(overflow_of_the_engines_queue_starts_a_probe)
{
	pid_t engine;

	begin();
	kill(engine = host_process(far, "engine"), SIGSTOP);
	group_flood(listener, 800, 2400);
	kill(engine, SIGCONT);
	SOON(learns());
}

TEST(join_is_learned_after_a_firewall_has_dropped_it)
{
	int to;

	begin();
	firewall("forward", "drop");
	to = join(listener, GROUP);
	net_run(far->ns, "nft delete table inet firewall");
	await_stream(GROUP, to);
}

/* The near host ends its first probe later than the far one would. */
static void
check_flooded_behind(const char *hook, const char *rules, const char *group)
{
	start("10.32.0.0/16,fd00:32::/64");
	firewall(hook, rules);
	host_stop(far);
	host_start(far);
	host_stop(near);
	host_start(near);
	NET_WAIT(net_full_mesh(net));
	NET_WAIT(host_counter(near, "multicast.flooded") <= 1 && learns() &&
	    host_log_has(far, "a firewall has dropped IGMP or MLD"));
	await_stream(group, join(listener, group));
	ATF_CHECK(learns());
	net_run(far->ns, "nft delete table inet firewall");
	SOON(host_counter(far, "multicast.groups") == 1);
}

TEST(host_gets_all_while_its_firewall_drops_igmp)
{
	check_flooded_behind("prerouting", "ip protocol igmp drop", GROUP);
}

TEST(host_gets_all_while_its_firewall_drops_mld)
{
	check_flooded_behind("forward", "ip6 nexthdr 0 drop", GROUP6);
}

/* Only a host with an address can have listeners behind its input chain. */
TEST(exposed_host_gets_all_while_its_input_chain_drops_queries)
{
	char out[4096];

	start("10.32.0.0/16");
	firewall("input", "ip protocol igmp drop");
	host_stop(far);
	host_start(far);
	NET_WAIT(net_full_mesh(net));
	settle();
	ATF_REQUIRE_EQ(0, host_ctl(far, out, sizeof(out), "ip expose"));
	host_stop(far);
	host_start(far);
	NET_WAIT(host_log_has(far, "a firewall has dropped IGMP or MLD"));
	ATF_CHECK(learns());
	net_run(far->ns, "nft delete table inet firewall");
	NET_WAIT(!learns());
}

TEST(exposed_host_gets_all_while_its_output_chain_drops_reports)
{
	char out[4096];

	begin();
	firewall("output", "ip protocol igmp drop");
	ATF_REQUIRE_EQ(0, host_ctl(far, out, sizeof(out), "ip expose"));
	net_run(far->ns, "ip address add " GROUP "/32 dev weave autojoin");
	NET_WAIT(host_log_has(far, "a firewall has dropped IGMP or MLD"));
	SOON(learns());
	net_run(far->ns, "nft delete table inet firewall");
	NET_WAIT(!learns());
	ATF_CHECK_EQ(1, host_counter(far, "multicast.groups"));
}

/* One pod has the first query's source, and the other no route to it. */
TEST(queries_pass_a_firewall_for_pods_and_reverse_path_filters)
{
	struct pod *owner;

	start("10.32.0.0/16");
	firewall(
	    "forward", "ip saddr != 10.32.0.0/16 drop; meta nfproto ipv6 drop");
	group_prepare(owner = net_pod(far, 1376));
	net_run(owner->ns, "ip address add 10.32.255.254/16 dev eth0");
	net_run(listener->ns, "ip address add 10.32.255.253/16 dev eth0");
	net_run(sender->ns,
	    "sysctl -qw net.ipv4.conf.all.rp_filter=1 && "
	    "ip route replace unreachable 10.32.255.0/24");
	join(sender, GROUP);
	join(listener, GROUP);
	join(owner, "239.1.2.4");
	host_stop(far);
	host_stop(near);
	host_start(near);
	host_start(far);
	NET_WAIT(net_full_mesh(net));
	settle();
	ATF_CHECK_EQ(1, host_counter(near, "multicast.groups"));
	ATF_CHECK_EQ(2, host_counter(far, "multicast.groups"));
}

/*
 * A switch passes reports and unknown groups only to ports with a querier. By
 * RFC 4541 a query from 0.0.0.0 does not count, so this switch drops it. It
 * also drops MLD, whose queries would mark the port too.
 */
TEST(guest_behind_a_snooping_switch_sends_and_listens)
{
	struct pod guest;

	guard = "no"; /* it admits only one MAC address at a port */
	begin();
	guest = *listener;
	guest.ns = net_namespace(net);
	net_run(listener->ns,
	    "nft 'table netdev rfc4541 { chain c { type filter hook ingress "
	    "device eth0 priority 0; ip saddr 0.0.0.0 drop; "
	    "meta protocol ip6 drop; }; }' && "
	    "ip address flush dev eth0 && "
	    "ip link add switch up type bridge mcast_snooping 1 && "
	    "ip link add guest up master switch type veth peer eth0 netns %s && "
	    "ip link set eth0 down && ip link set eth0 up master switch",
	    net_path(guest.ns));
	net_run(guest.ns,
	    "ip link set eth0 up && ip address add %s/16 dev eth0",
	    guest.address);
	group_prepare(&guest);
	SOON(net_try(listener->ns,
		 "bridge -d mdb show | grep -q '^router ports.* eth0'") == 0);
	settle();
	await_stream(GROUP, join(&guest, GROUP));
	listener = sender;
	sender = &guest;
	await_stream("239.1.2.4", join(listener, "239.1.2.4"));
}

TEST(guard_admits_any_link_local_report_and_probes_for_others)
{
	begin();
	net_run(listener->ns,
	    "ip -6 address flush dev eth0 && "
	    "ip address add fe80::1234/64 dev eth0 nodad");
	await_stream(GROUP6, join(listener, GROUP6));
	ATF_CHECK(!learns());
	net_run(listener->ns,
	    "ip -4 address flush dev eth0 && "
	    "ip address add 10.32.9.9/16 dev eth0");
	await_stream(GROUP, group_join(listener, GROUP));
}
