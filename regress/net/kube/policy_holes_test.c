/*
 * Ways around network policies that must be closed: packets that are not sent
 * to a pod's own address, VLAN tags, IPv6, and the removal of the rules.
 */
#include <sys/socket.h>

#include <arpa/inet.h>
#include <linux/if_packet.h>
#include <net/if.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "common/net/port_label.h"
#include "regress/lib/hosts/old_kernel.h"
#include "regress/lib/kube/enforced.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/traffic.h"
#include "weaved/netcfg/nft/nft.h"

#define PORT 5000
#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

/* Pods a, b and d are on the first node, c is on the second. */
static struct net *net;
static struct node *one, *two;
static struct station *a, *b, *c, *d;

static void
start(bool owns)
{
	net = net_new(NET_PLAIN);
	nodes_use_ipv6();
	one = node_new(net);
	two = node_new(net);
	a = node_pod(one);
	b = node_pod(one);
	c = node_pod(two);
	d = node_pod(one);
	for (int i = 0; i < 6; i++)
		station_listen(net,
		    (struct station *[]){a, b, c, d, &one->self, &two->self}[i],
		    80);
	stations_await(net, 80);
	net_run(a->ns, "ip link set eth0 address 02:00:00:00:00:0a");
	net_run(one->self.ns, "ip neigh flush all");
	net_run(b->ns, "ip neigh flush all");
	net_run(c->ns, "ip neigh flush all");
	one->owns = owns;
	node_enforce(one);
}

/* Admits only this sender to pod a, and only on PORT. */
static void
admit(const struct station *sender)
{
	const struct policy_rule rule = {.peers = 1,
	    .protocol = IPPROTO_UDP,
	    .nports = 1,
	    .ports = {{PORT, PORT}}};

	node_begin(one, true);
	node_set(one, 1, POLICY_ADDRESSES);
	node_member(one, 1, sender->addr, sender->addr, 0, false);
	node_chain(one, 1, false, &rule, 1);
	node_isolate(one, a->addr, 1, 0);
	ATF_REQUIRE_EQ(0, node_commit(one));
}

static unsigned
index_in(const struct station *pod)
{
	unsigned index;

	net_enter(pod->ns);
	index = if_nametoindex("eth0");
	net_leave(net);
	return index;
}

/* Returns a socket for both families. */
static int
listener(const struct station *pod, uint16_t port)
{
	const struct sockaddr_in6 any = {AF_INET6, htons(port)};
	int s = traffic_socket(net, pod->ns, AF_INET6, SOCK_DGRAM, 0);

	setsockopt(s, IPPROTO_IP, IP_MULTICAST_ALL, &(int){1}, sizeof(int));
	ATF_REQUIRE(bind(s, (const struct sockaddr *)&any, sizeof(any)) == 0);
	return s;
}

/* Sends a datagram. "source" is NULL for the pod's address or its twin. */
static void
send_from(const struct station *pod, const char *source, const char *text,
    uint16_t port)
{
	struct sockaddr_in6 to = {
	    AF_INET6, htons(port), .sin6_scope_id = index_in(pod)};
	struct sockaddr_in6 from = {
	    AF_INET6, .sin6_scope_id = to.sin6_scope_id};
	int on = 1, s = traffic_socket(net, pod->ns, AF_INET6, SOCK_DGRAM, 0);
	struct ipaddr addr, own;

	ATF_REQUIRE(ipaddr_parse(text, &addr));
	own = ipaddr_is_ipv4(addr) ? ipaddr_from_ipv4(pod->addr)
				   : station_ip6(pod->addr);
	ATF_REQUIRE(source == NULL || ipaddr_parse(source, &own));
	memcpy(&to.sin6_addr, &addr, sizeof(addr));
	memcpy(&from.sin6_addr, &own, sizeof(own));
	setsockopt(s, SOL_SOCKET, SO_BROADCAST, &on, sizeof(on));
	ATF_REQUIRE(bind(s, (struct sockaddr *)&from, sizeof(from)) == 0);
	ATF_REQUIRE(
	    sendto(s, "x", 1, 0, (struct sockaddr *)&to, sizeof(to)) == 1);
	let_packets_pass();
	close(s);
}

/*
 * Broadcasts and multicasts reach an isolated pod if and only if its rules
 * admit their sender and port. They reach other pods all the same.
 */
TEST(policies_apply_to_broadcast_and_multicast)
{
	static const char *const groups[] = {
	    "10.47.255.255", "255.255.255.255", "224.0.0.1", "ff02::1"};
	int isolated[2], open[2];

	start(false);
	for (uint16_t i = 0; i < 2; i++) {
		isolated[i] = listener(a, PORT + i);
		open[i] = listener(d, PORT + i);
	}
	for (unsigned admitted = 0; admitted < 2; admitted++) {
		admit(admitted ? c : b);
		for (unsigned i = 0; i < 4 * COUNT(groups); i++) {
			const unsigned sender = i % 2, port = i / 2 % 2;

			send_from(sender ? c : b, NULL, groups[i / 4],
			    (uint16_t)(PORT + port));
			ATF_CHECK_EQ_MSG(1, traffic_drain(open[port]), "%u", i);
			ATF_CHECK_EQ_MSG(sender == admitted && port == 0 &&
				!old_kernel_lacks_bridges(),
			    traffic_drain(isolated[port]), "%u, %u", admitted,
			    i);
		}
	}
}

/* A pod cannot choose the rules for its broadcasts by changing its address. */
TEST(changed_address_does_not_evade_rules)
{
	struct port_label record = {.naddresses = 1};
	struct netlink *netlink;
	struct netlink_link port;
	int s;

	start(false);
	ATF_REQUIRE((netlink = netlink_open(one->self.ns)) != NULL);
	ATF_REQUIRE(ipnet_parse_address("10.32.1.1", record.addresses) &&
	    netlink_get_link(netlink, "p1", &port) == 0 &&
	    port_write(netlink, port.index, &record, PORT_ADDRESSES) == 0);
	netlink_close(netlink);
	net_run(a->ns,
	    "ip -4 address flush dev eth0 && "
	    "ip address add 10.32.1.99/12 dev eth0");
	s = listener(a, PORT);
	admit(c);
	send_from(b, NULL, "255.255.255.255", PORT);
	ATF_CHECK_EQ(0, traffic_drain(s));
	send_from(c, NULL, "255.255.255.255", PORT);
	ATF_CHECK_EQ(!old_kernel_lacks_bridges(), traffic_drain(s));
}

/* Sends a datagram to pod a's MAC address, behind these tags. */
static void
send_frame(const struct station *pod, uint32_t to, const char *tags, size_t len)
{
	const struct sockaddr_ll link = {AF_PACKET, 0, (int)index_in(pod)};
	uint16_t ip[15] = {htons(0x4500), htons(sizeof(ip)), 0, 0,
	    htons(0x4011), 0, htons((uint16_t)(pod->addr >> 16)),
	    htons((uint16_t)pod->addr), htons((uint16_t)(to >> 16)),
	    htons((uint16_t)to), htons(9), htons(PORT), htons(10)};
	uint8_t frame[64] = {
	    2, 0, 0, 0, 0, 10, 2, 0, 0, 0, 1, (uint8_t)(pod->addr >> 8)};
	int s = traffic_socket(net, pod->ns, AF_PACKET, SOCK_RAW, 0);
	uint32_t sum = 0;

	for (int i = 0; i < 10; i++)
		sum += ip[i];
	ip[5] = (uint16_t)~(sum % 0xffff);
	memcpy(frame + 12, tags, len);
	frame[12 + len] = 0x08;
	memcpy(frame + 14 + len, ip, sizeof(ip));
	ATF_REQUIRE(sendto(s, frame, sizeof(frame), 0,
			(const struct sockaddr *)&link, sizeof(link)) > 0);
	let_packets_pass();
	close(s);
}

/*
 * A pod takes a frame with tags of the id 0 for an untagged one, and accepts a
 * broadcast that is sent to its own MAC address.
 */
TEST(vlan_zero_and_unicast_mac_do_not_evade_rules)
{
	static const struct {
		const char *tags;
		size_t len;
		uint32_t to; /* 0 for the pod's address */
	} directions[] = {{"", 0}, {"\x81\0\0\0", 4}, {"\x81\0\xa0\0", 4},
	    {"\x88\xa8\0\0", 4}, {"\x88\xa8\0\0\x81\0\0\0", 8},
	    {"", 0, 0xffffffff}, {"", 0, 0x0a2fffff}, {"", 0, 0xe0000001}};
	int s;

	start(false);
	node_cease(one);
	net_run(one->self.ns, "nft flush ruleset");
	s = listener(a, PORT);
	for (int isolated = 0; isolated < 2; isolated++) {
		if (isolated) {
			node_enforce(one);
			admit(d);
		}
		for (size_t i = 0; i < 2 * COUNT(directions); i++) {
			send_frame(i % 2 ? c : b,
			    directions[i / 2].to ? directions[i / 2].to
						 : a->addr,
			    directions[i / 2].tags, directions[i / 2].len);
			ATF_CHECK_EQ_MSG(!isolated, traffic_drain(s), "%d, %zu",
			    isolated, i);
		}
	}
}

/* Link-local addresses lead neither into an isolated pod nor out of it. */
TEST(link_local_addresses_do_not_bypass_isolation)
{
	static const char *const targets[] = {"fe80::c", "fd00:32::a20:201"};
	int in, out;

	start(false);
	net_run(a->ns, "ip address add fe80::a/64 dev eth0 nodad");
	net_run(c->ns, "ip address add fe80::c/64 dev eth0 nodad");
	in = listener(a, PORT);
	out = listener(c, PORT);
	for (int isolated = 0; isolated < 2; isolated++) {
		node_begin(one, true);
		node_chain(one, 1, false, NULL, 0);
		node_chain(one, 2, true, NULL, 0);
		if (isolated)
			node_isolate(one, a->addr, 1, 2);
		ATF_REQUIRE_EQ(0, node_commit(one));
		send_from(c, "fe80::c", "fe80::a", PORT);
		send_from(c, NULL, "fe80::a", PORT);
		ATF_CHECK_EQ(isolated ? 0 : 2, traffic_drain(in));
		for (size_t i = 0; i < 2 * COUNT(targets); i++)
			send_from(
			    a, i % 2 ? "fe80::a" : NULL, targets[i / 2], PORT);
		ATF_CHECK_EQ(isolated ? 0 : 4, traffic_drain(out));
	}
}

/* The same holds for a new pod that waits for its rules. */
TEST(waiting_pod_gets_no_broadcasts)
{
	uint32_t key;
	int in, out;

	start(false);
	net_run(a->ns, "ip address add fe80::a/64 dev eth0 nodad");
	net_run(c->ns, "ip address add fe80::c/64 dev eth0 nodad");
	in = listener(a, PORT);
	out = listener(c, PORT);
	node_begin(one, true);
	ATF_REQUIRE_EQ(0, node_commit(one));
	node_cease(one);
	key = POLICY_PORT_KEY(a->port);
	net_run(one->self.ns,
	    "t=$(nft list tables inet | grep -o weaved.*) && "
	    "nft add element inet $t waiting { 10.32.1.1 } && "
	    "nft add element inet $t waiting_to { %x:%x }",
	    key >> 16, key & 0xffff);
	node_enforce(one);
	for (unsigned open = 0; open < 2; open++) {
		node_begin(one, !open);
		if (open) {
			node_known(one, a->addr);
			node_known(one, key);
		}
		ATF_REQUIRE_EQ(0, node_commit(one));
		send_from(a, "fe80::a", "fe80::c", PORT);
		ATF_CHECK_EQ(open, traffic_drain(out));
		send_from(c, "fe80::c", "fe80::a", PORT);
		ATF_CHECK_EQ(open, traffic_drain(in));
	}
}

/* Sends each type of neighbour discovery and MLD, with two hop limits. */
static unsigned
send_discovery(const struct station *pod, const char *address)
{
	static const uint8_t types[] = {130, 131, 132, 133, 134, 135, 136, 143};
	struct sockaddr_in6 to = {AF_INET6};
	int s =
	    traffic_socket(net, pod->ns, AF_INET6, SOCK_RAW, IPPROTO_ICMPV6);

	ATF_REQUIRE(inet_pton(AF_INET6, address, &to.sin6_addr) == 1);
	for (size_t i = 0; i < 2 * COUNT(types); i++) {
		const uint8_t message[24] = {types[i / 2], 0, 0, 0, 'x'};

		setsockopt(s, IPPROTO_IPV6, IPV6_UNICAST_HOPS,
		    &(int){i % 2 ? 255 : 2}, sizeof(int));
		ATF_REQUIRE(sendto(s, message, sizeof(message), 0,
				(struct sockaddr *)&to, sizeof(to)) > 0);
	}
	let_packets_pass();
	close(s);
	return 2 * COUNT(types);
}

/* Returns how many messages of send_discovery() have arrived. */
static unsigned
count_discovery(int s)
{
	uint8_t message[128];
	unsigned n = 0;

	while (recv(s, message, sizeof(message), MSG_DONTWAIT) > 4)
		n += message[4] == 'x';
	return n;
}

/*
 * Neighbour discovery and MLD always pass within the overlay, but carry nothing
 * out of it: neither before the policies are known, nor from an isolated pod.
 */
TEST(ndp_and_mld_pass_only_within_overlay)
{
	unsigned sent;
	int outside, s;

	start(false);
	outside = net_namespace(net);
	net_run(outside,
	    "sysctl -qw net.ipv6.conf.default.disable_ipv6=0 && "
	    "ip link add eth0 up type veth peer name out netns %s && "
	    "ip address add fd00:99::2/64 dev eth0 nodad",
	    net_path(one->self.ns));
	net_run(one->self.ns,
	    "sysctl -qw net.ipv6.conf.out.disable_ipv6=0 "
	    "net.ipv6.conf.out.accept_dad=0 && ip link set out up && "
	    "ip address add fd00:99::1/64 dev out nodad");
	s = traffic_socket(net, outside, AF_INET6, SOCK_RAW, IPPROTO_ICMPV6);
	NET_WAIT(
	    send_discovery(&one->self, "fd00:99::2") == count_discovery(s));
	NET_WAIT(
	    net_try(one->self.ns, "nft list ruleset | grep -q closed") == 0);
	send_discovery(a, "fd00:99::2");
	ATF_CHECK_EQ(0, count_discovery(s));
	for (int isolated = 0; isolated < 2; isolated++) {
		node_begin(one, true);
		node_chain(one, 1, true, NULL, 0);
		if (isolated)
			node_isolate(one, a->addr, 0, 1);
		ATF_REQUIRE_EQ(0, node_commit(one));
		sent = send_discovery(a, "fd00:99::2");
		ATF_CHECK_EQ(isolated ? 0 : sent / 2, count_discovery(s));
	}
}

static void
require_isolated(int s)
{
	send_from(b, NULL, "10.32.1.1", PORT);
	send_from(b, NULL, "255.255.255.255", PORT);
	ATF_CHECK_EQ(0, traffic_drain(s));
	send_from(c, NULL, "10.32.1.1", PORT);
	ATF_CHECK_EQ(1, traffic_drain(s));
}

/* "flush ruleset" removes other tables, but not ours. These outlive a crash. */
TEST(tables_survive_flush_ruleset)
{
	int s;

	start(true);
	net_enter(two->self.ns);
	if (!nft_open() || !nft_can_own())
		atf_tc_skip(
		    "this kernel has no tables that outlive their owner");
	net_leave(net);
	s = listener(a, PORT);
	admit(c);
	kill(one->pid, SIGSTOP);
	net_run(one->self.ns,
	    "nft add table ip other && nft flush ruleset && "
	    "! nft list ruleset | grep other");
	require_isolated(s);
	node_cease(one);
	require_isolated(s);
}

/* Prints the rules, without what tells whether the tables are owned. */
#define LIST_RULES                                                                       \
	"for t in $(nft list tables | cut -d' ' -f2,3 --output-delimiter=: | sort); do " \
	"nft -s list table ${t%%:*} ${t#*:}; done | grep -v 'flags\\|^table\\|^$' | sort"

/*
 * A new process owns the tables at once, without the kube process, and they
 * stay the same.
 */
TEST(new_process_adopts_tables_unchanged)
{
	const struct policy_rule rules[] = {
	    {.peers = 2,
		.protocol = IPPROTO_TCP,
		.nports = 3,
		.ports = {{1, 9}, {10, 20}, {60000, 65535}}},
	    {.peers = 1,
		.protocol = IPPROTO_UDP,
		.nports = 1,
		.ports = {{PORT, PORT}}}};
	int s;

	start(true);
	net_enter(two->self.ns);
	if (!nft_open() || !nft_can_own())
		atf_tc_skip(
		    "this kernel has no tables that outlive their owner");
	net_leave(net);
	s = listener(a, PORT);
	node_begin(one, true);
	node_set(one, 1, POLICY_ADDRESSES);
	node_member(one, 1, c->addr, c->addr, 0, false);
	node_set(one, 2, POLICY_NETWORKS);
	for (uint32_t i = 0; i < 3000; i++)
		node_member(one, 2, i << 8, (i << 8) + i % 7, 0, false);
	node_member(one, 2, 0xf0000000, UINT32_MAX, 0, false);
	node_chain(one, 1, false, rules, 2);
	node_isolate(one, a->addr, 1, 0);
	ATF_REQUIRE_EQ(0, node_commit(one));
	net_run(one->self.ns, LIST_RULES " >before");
	node_cease(one);
	node_enforce(one);
	node_request_denied(one);
	net_run(one->self.ns,
	    "nft flush ruleset && " LIST_RULES " | diff before -");
	require_isolated(s);
	unlink("before");
}
