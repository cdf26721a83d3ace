/*
 * A policy isolates a pod's port: what passes it gets the pod's verdict,
 * whatever its addresses and protocol are, bridged or routed.
 */

#include <netinet/in.h>

#include "common/net/port_label.h"
#include "regress/lib/hosts/old_kernel.h"
#include "regress/lib/kube/probe.h"
#include "regress/lib/kube/policy_scene.h"
#include "regress/lib/test.h"

#define OTHER_PROTOCOL 253
#define FAR "198.51.100.2" /* outside the cluster, behind the first node */
#define FAR6 "fd00:99::2"

static struct scene it;
static struct tap a, b, c, node, far, uplink;

static void
start(bool guarded, bool ip6map)
{
	int outside;

	if (ip6map)
		nodes_use_ipv6();
	it = scene_make(guarded);
	outside = net_namespace(it.net);
	net_run(outside,
	    "ip link add eth0 address 02:00:00:00:99:02 up type veth peer name out netns %s",
	    net_path(it.one->self.ns));
	net_run(it.one->self.ns,
	    "sysctl -qw net.ipv6.conf.out.disable_ipv6=0 && ip link set out up && "
	    "ip address add 198.51.100.1/24 dev out && "
	    "ip address add fd00:99::1/64 dev out nodad && for a in " FAR
	    " " FAR6
	    "; do ip neigh add $a lladdr 02:00:00:00:99:02 dev out; done");
	a = tap_open(it.net, it.a->ns, "eth0");
	b = tap_open(it.net, it.b->ns, "eth0");
	c = tap_open(it.net, it.c->ns, "eth0");
	node = tap_open(it.net, it.one->self.ns, "weave");
	uplink = tap_open(it.net, it.one->self.ns, "out");
	far = tap_open(it.net, outside, "eth0");
	NET_WAIT(net_try(it.one->self.ns,
		     "ip link show out | grep -q 'state UP'") == 0);
	NET_WAIT(
	    net_try(outside, "ip link show eth0 | grep -q 'state UP'") == 0);
	scene_start(&it);
}

/* Isolates pod a in these directions, except for UDP to PORT. */
static void
isolate(bool ingress, bool egress)
{
	const struct policy_rule rule = {
	    .protocol = IPPROTO_UDP, .nports = 1, .ports = {{PORT, PORT}}};

	node_begin(it.one, true);
	node_chain(it.one, 1, false, &rule, 1);
	node_chain(it.one, 2, true, &rule, 1);
	if (ingress || egress)
		node_isolate(
		    it.one, it.a->addr, ingress ? 1 : 0, egress ? 2 : 0);
	ATF_REQUIRE_EQ(0, node_commit(it.one));
}

static struct probe
udp(const struct tap *from, const struct tap *to, const char *source,
    const char *destination, uint16_t port)
{
	return (struct probe){from, to->mac, probe_address(source),
	    probe_address(destination), IPPROTO_UDP, port};
}

/*
 * Sends UDP to PORT, UDP to OTHER_PORT and another protocol. Returns the bits
 * 1, 2 and 4 for those that arrive.
 */
static unsigned
passing(const struct tap *from, const struct tap *by, const struct tap *at,
    const char *source, const char *destination)
{
	struct probe probe = udp(from, by, source, destination, PORT);
	unsigned bits = probe_passes(&probe, at);

	probe.port = OTHER_PORT;
	bits += 2 * probe_passes(&probe, at);
	/* Without ports, one direction would look like replies to the other. */
	probe.protocol = OTHER_PROTOCOL + (from == &a);
	return bits + 4 * probe_passes(&probe, at);
}

#define CHECK_PASSING(bits, ...)                                            \
	do {                                                                \
		unsigned got = passing(__VA_ARGS__);                        \
		ATF_CHECK_MSG(got == (bits), "%u, not %u: %s", got, (bits), \
		    #__VA_ARGS__);                                          \
	} while (0)

/* Returns what passes to another address than an isolated pod's own. */
static unsigned
to_other_address(unsigned admitted)
{
	return old_kernel_lacks_bridges() ? 0 : admitted;
}

/* The pod routes for 192.0.2.0/24, and has a floating address. */
TEST(policies_apply_to_routed_packets)
{
	start(false, true);
	net_run(it.a->ns, "ip address add 10.32.9.1/12 dev eth0");
	net_run(it.one->self.ns,
	    "ip route add 192.0.2.0/24 via 10.32.1.1 && "
	    "ip route add fd00:77::/64 via fd00:32::a20:101");
	for (unsigned i = 0; i < 3; i++) {
		const unsigned in = i == 1 ? 1 : 7, out = i == 2 ? 1 : 7;
		const unsigned other = i == 1 ? to_other_address(1) : 7;

		if (i > 0)
			isolate(i == 1, i == 2);
		CHECK_PASSING(in, &far, &uplink, &a, FAR, "10.32.1.1");
		CHECK_PASSING(other, &far, &uplink, &a, FAR, "192.0.2.1");
		CHECK_PASSING(other, &far, &uplink, &a, FAR6, "fd00:77::1");
		/* The rules cannot know to which pod this address leads. */
		CHECK_PASSING(
		    i == 1 ? 0u : 7u, &far, &uplink, &a, FAR, "10.32.9.1");
		CHECK_PASSING(other, &b, &a, &a, "10.32.1.2", "10.32.9.1");
		CHECK_PASSING(out, &a, &node, &far, "10.32.9.1", FAR);
		CHECK_PASSING(out, &a, &node, &far, "192.0.2.1", FAR);
		CHECK_PASSING(out, &a, &node, &far, "fd00:77::1", FAR6);
		/* The pod and its node reach each other by any address. */
		if (other != 0)
			net_run(it.one->self.ns,
			    "ping -qc1 -W20 10.32.9.1 >/dev/null");
	}
}

/* Replies need no rule, and stop when their connection is forbidden. */
TEST(replies_stop_when_connection_is_forbidden)
{
	start(false, false);
	net_run(it.one->self.ns, "ip route add 192.0.2.0/24 via 10.32.1.1");
	for (uint16_t i = 0; i < 2; i++) {
		const uint16_t port = i == 0 ? OTHER_PORT : PORT;
		struct probe asks[] = {
		    udp(&a, &c, "192.0.2.1", "10.32.2.1", port),
		    udp(&c, &a, "10.32.2.1", "192.0.2.2", port)};
		struct probe answers[] = {
		    udp(&c, &a, "10.32.2.1", "192.0.2.1", 999),
		    udp(&a, &c, "192.0.2.2", "10.32.2.1", 999)};

		for (int j = 0; j < 2; j++) {
			asks[j].source_port = 999;
			answers[j].source_port = port;
			ATF_CHECK(probe_passes(&asks[j], j == 0 ? &c : &a));
		}
		isolate(true, true);
		ATF_CHECK_EQ(to_other_address(port == PORT),
		    probe_passes(&answers[0], &a));
		ATF_CHECK_EQ(port == PORT, probe_passes(&answers[1], &c));
		/* The next round begins in the open, on these kernels. */
		if (old_kernel_lacks_bridges())
			isolate(false, false);
	}
}

/* No source address frees a pod from its rules, not even that of its node. */
TEST(forged_source_does_not_bypass_rules)
{
	start(false, true);
	isolate(false, true);
	CHECK_PASSING(1u, &a, &c, &c, "10.32.1.2", "10.32.2.1");
	CHECK_PASSING(1u, &a, &c, &c, "10.32.1.254", "10.32.2.1");
	CHECK_PASSING(1u, &a, &c, &c, "fd00:32::a20:1fe", "fd00:32::a20:201");
	/* Nor does it help to name the node as the destination. */
	CHECK_PASSING(0u, &a, &c, &c, "10.32.9.1", "10.32.1.254");
}

/* With cluster policies, the rules let a pod reach its node, but only that. */
TEST(tiered_table_admits_only_own_node)
{
	struct policy_begin begin = {.whole = 1, .tiered = 1};

	start(false, false);
	begin.serial = ++it.one->serial;
	node_send(it.one, POLICY_BEGIN, &begin, sizeof(begin));
	node_chain(it.one, 1, false, NULL, 0);
	node_chain(it.one, 2, true, NULL, 0);
	node_isolate(it.one, it.a->addr, 1, 2);
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	CHECK_PASSING(0u, &a, &c, &c, "10.32.1.1", "10.32.1.254");
	CHECK_PASSING(0u, &b, &a, &a, "10.32.1.2", "10.32.1.254");
	net_run(it.a->ns, "ping -qc1 -W20 10.32.1.254 >/dev/null");
}

/* The guard lets requests of DHCP pass, which have no source address. */
TEST(dhcp_requests_pass_the_guard)
{
	const struct tap all = {.mac = {255, 255, 255, 255, 255, 255}};

	start(true, false);
	for (int isolated = 0; isolated < 2; isolated++) {
		struct probe probes[] = {
		    udp(&a, &c, "0.0.0.0", "10.32.2.1", 67),
		    udp(&a, &all, "0.0.0.0", "255.255.255.255", 67)};

		if (isolated)
			isolate(false, true);
		for (int i = 0; i < 2; i++) {
			probes[i].source_port = 68;
			ATF_CHECK_EQ(!isolated, probe_passes(&probes[i], &c));
		}
	}
}

/* Also if pods get no IPv6 addresses. Other pods keep the use of theirs. */
TEST(link_local_is_closed_only_for_isolated_pods)
{
	start(false, false);
	isolate(true, true);
	CHECK_PASSING(1u, &a, &c, &c, "fe80::a", "fe80::c");
	CHECK_PASSING(to_other_address(1), &c, &a, &a, "fe80::c", "fe80::a");
	CHECK_PASSING(7u, &b, &c, &c, "fe80::b", "fe80::c");
}

/* Frames that are neither IP nor ARP have no verdict. */
TEST(frames_without_ip_are_dropped)
{
	start(false, false);
	for (int i = 0; i < 4; i++) {
		if (i > 0)
			isolate(i == 1, i == 2);
		for (int tagged = 0; tagged < 2; tagged++) {
			struct probe in =
			    udp(&c, &a, "10.32.2.1", "10.32.1.1", PORT);
			struct probe out =
			    udp(&a, &c, "10.32.1.1", "10.32.2.1", PORT);

			in.ether_type = out.ether_type = tagged ? 0 : 0x88b5;
			in.tag = out.tag = tagged ? "\x81\0\0\7" : NULL;
			ATF_CHECK_EQ(i != 1, probe_passes(&in, &a));
			ATF_CHECK_EQ(i != 2, probe_passes(&out, &c));
		}
	}
}

/*
 * A pod takes VLAN 0 for no VLAN. Such frames are dropped at the ports of all
 * pods, because the pod at the other end may be isolated on another node.
 */
TEST(vlan_zero_is_dropped)
{
	static const char *const tags[] = {
	    "\x81\0\0\0", "\x81\0\xa0\0", "\x88\xa8\0\0", "\x81\0\0\1"};
	struct tap guest;

	start(false, false);
	/* Like the port of the overlay, this one is no veth. */
	net_run(it.one->self.ns,
	    "ip link add back up type veth peer name front && ip link set front up && "
	    "ip link add tap link back up master weave type macvlan mode passthru");
	guest = tap_open(it.net, it.one->self.ns, "front");
	for (size_t i = 0; i < 4; i++) {
		struct probe in =
		    udp(&guest, &b, "10.32.9.9", "10.32.1.2", PORT);
		struct probe out =
		    udp(&b, &guest, "10.32.1.2", "10.32.9.9", PORT);

		NET_WAIT(probe_passes(&in, &b) && probe_passes(&out, &guest));
		in.tag = out.tag = tags[i];
		ATF_CHECK_EQ_MSG(i == 3, probe_passes(&in, &b), "%zu", i);
		ATF_CHECK_EQ_MSG(i == 3, probe_passes(&out, &guest), "%zu", i);
	}
}

/* A waiting address is blocked with its twin, even before it has a port. */
TEST(waiting_address_is_blocked_in_both_families)
{
	start(false, true);
	node_cease(it.one);
	net_run(it.one->self.ns,
	    "t=$(nft list tables inet | grep -o weaved.*) && "
	    "nft add element inet $t waiting { 10.32.9.1 }");
	node_enforce(it.one);
	for (unsigned known = 0; known < 2; known++) {
		node_begin(it.one, !known);
		if (known)
			node_known(it.one, 0x0a200901);
		ATF_REQUIRE_EQ(0, node_commit(it.one));
		CHECK_PASSING(7 * known, &a, &c, &c, "fd00:32::a20:901",
		    "fd00:32::a20:201");
		CHECK_PASSING(7 * known, &c, &a, &a, "fd00:32::a20:201",
		    "fd00:32::a20:901");
	}
}

/* An isolated pod finds its neighbours by link-local addresses, too. */
TEST(isolated_pod_resolves_link_local_neighbours)
{
	start(false, true);
	node_cease(it.one);
	net_run(it.one->self.ns, "ip address add fe80::1/64 dev weave nodad");
	node_enforce(it.one);
	isolate(true, true);
	net_run(it.a->ns, "ip address add fe80::a/64 dev eth0 nodad");
	net_run(it.c->ns, "ip address add fe80::c/64 dev eth0 nodad");
	if (!old_kernel_lacks_bridges())
		net_run(it.a->ns,
		    "ping -qc1 -W20 -I fe80::a%%eth0 fe80::1%%eth0 >/dev/null");
	net_run(it.a->ns,
	    "! ping -qc1 -W0.1 -I fe80::a%%eth0 fe80::c%%eth0 >/dev/null");
	NET_WAIT(
	    net_try(it.a->ns, "ip neigh show fe80::c | grep -q lladdr") == 0);
}

/* A pod without a record cannot take the rules of an open address. */
TEST(unlabelled_pod_cannot_take_open_address)
{
	start(false, false);
	node_cease(it.one);
	net_run(it.a->ns, "ip address add 10.32.9.1/12 dev eth0");
	node_enforce(it.one);
	isolate(true, false);
	CHECK_PASSING(
	    to_other_address(1), &c, &a, &a, "10.32.2.1", "10.32.9.1");
	isolate(false, true);
	CHECK_PASSING(1u, &a, &c, &c, "10.32.9.1", "10.32.2.1");
}

static bool b_is_reported;

static void
record_port(struct node *from, const struct policy_port *port)
{
	b_is_reported |= port->key == POLICY_PORT_KEY(it.b->port);
}

/* While the IPAM plugin "dhcp" asks for a pod's address, no policy holds. */
TEST(pod_without_address_is_not_isolated)
{
	struct port_label record = {
	    .has_mac = true, .namespace = "x", .name = "new"};
	struct netlink *netlink;

	start(false, false);
	node_cease(it.one);
	ATF_REQUIRE((netlink = netlink_open(it.one->self.ns)) != NULL);
	for (; record.naddresses < 2; record.naddresses++) {
		record.addresses[0] = ipnet_from_ipv4(it.b->addr, 12);
		ATF_REQUIRE(port_write(netlink, it.b->port, &record, ~0u) == 0);
		it.one->on_port = record_port;
		node_enforce(it.one);
		node_request_denied(it.one);
		ATF_CHECK_EQ(record.naddresses == 1, b_is_reported);
		node_cease(it.one);
	}
	netlink_close(netlink);
}
