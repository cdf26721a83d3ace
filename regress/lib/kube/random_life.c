#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/net/port_label.h"
#include "regress/lib/hosts/old_kernel.h"
#include "regress/lib/kube/probe.h"
#include "regress/lib/kube/random_cluster.h"
#include "regress/lib/kube/random_life.h"
#include "regress/lib/kube/random_policies.h"
#include "weaved/netcfg/guard/table.h"
#include "weaved/netcfg/nft/port_hooks.h"
#include "weaved/netcfg/nft/tables.h"

#define PODS 6 /* pod i is on node i % RANDOM_NODES */
#define LINKS 2 /* the most interfaces of a pod */
#define STEPS 12
#define PROBES 150 /* after each step */

/* The addresses from and to which a pod is probed. */
enum kind {
	OWN, /* the one that the API server knows */
	SECOND, /* noted at its last port, if it has two addresses */
	BEHIND, /* the nodes route it by way of the pod */
	FLOATING, /* on the link, but not noted */
	LINK_LOCAL, /* for IPv4, a false address instead */
	KINDS
};

struct life {
	int ns;
	size_t nlinks;
	struct tap links[LINKS];
	int ports[LINKS];
	bool second; /* it has the address SECOND */
	enum random_stage stage;
	bool lost; /* kube does not know its labels */
};

static struct {
	struct net *net;
	struct ip6map ip6map;
	struct node *nodes[RANDOM_NODES];
	struct tap bridges[RANDOM_NODES];
	struct netlink *netlinks[RANDOM_NODES];
	/* what netcfg has reported, by the index of the port */
	struct policy_port reported[RANDOM_NODES][4096];
	struct life pods[PODS];
	bool guarded[RANDOM_NODES];
	unsigned probed[2]; /* how many probes were refused, and allowed */
} it;

static uint32_t ipv4_of(size_t, enum kind);
static struct ipaddr address_of(size_t, enum kind, bool);
static void take_port(struct node *, const struct policy_port *);
static void remember(struct port_label *, size_t, enum kind);
static void await_port(size_t, int, bool);
static void add_link(size_t, size_t);
static void attach(size_t);
static void write_guard(unsigned);
static void send_ports(unsigned);
static void restart_kube(unsigned);
static void age(size_t);
static void probe_once(uint32_t);
static void step(uint32_t);
static void make_net(void);

static uint32_t
ipv4_of(size_t i, enum kind kind)
{
	static const uint32_t first[KINDS] = {
	    0x0a200101, 0x0a200121, 0xc0000201, 0x0a200301, 0x0a200321};

	return first[kind] + (uint32_t)(i + (kind <= SECOND ? i % 2 * 256 : 0));
}

static struct ipaddr
address_of(size_t i, enum kind kind, bool ipv6)
{
	if (ipv6 && kind == LINK_LOCAL)
		return (struct ipaddr){{0xfe, 0x80, [15] = (uint8_t)(i + 1)}};
	return ipv6 ? station_ip6(ipv4_of(i, kind))
		    : ipaddr_from_ipv4(ipv4_of(i, kind));
}

static void
take_port(struct node *node, const struct policy_port *port)
{
	const uint32_t index = port->key - POLICY_PORT_KEY(0);

	ATF_REQUIRE(index < 4096);
	it.reported[node->number - 1][index] = *port;
	random_cluster_port((unsigned)node->number - 1, port);
}

static void
remember(struct port_label *record, size_t i, enum kind kind)
{
	record->addresses[record->naddresses++] =
	    ipnet_from_ipv4(ipv4_of(i, kind), 12);
	record->addresses[record->naddresses++] =
	    ip6_embed(&it.ip6map, ipv4_of(i, kind), 12);
}

static void
await_port(size_t i, int index, bool gone)
{
	struct node *node = it.nodes[i % 2];
	const struct policy_port *port = &it.reported[i % 2][index];

	kill(node->pid, SIGUSR1);
	NET_WAIT(
	    (node_request_denied(node), port->key != 0 && port->gone == gone));
}

/* Does what the plugin does. A link always has the same MAC address. */
static void
add_link(size_t i, size_t link)
{
	struct life *pod = &it.pods[i];
	struct netlink *host = it.netlinks[i % 2],
		       *inside = netlink_open(pod->ns);
	struct port_label record = {
	    true, {2, 0, 0, 0, (uint8_t)i, (uint8_t)link}};
	char name[IF_NAMESIZE], peer[IF_NAMESIZE];
	struct netlink_link port, bridge, end;

	snprintf(name, sizeof(name), "p%zu-%zu", i, link);
	snprintf(peer, sizeof(peer), "eth%zu", link);
	snprintf(
	    record.namespace, sizeof(record.namespace), "%c", "xyz"[i % 3]);
	snprintf(record.name, sizeof(record.name), "%zu", i);
	if (link == 0)
		remember(&record, i, OWN);
	if (pod->second && link + 1 == pod->nlinks)
		remember(&record, i, SECOND);
	ATF_REQUIRE(netlink_make_veth(host,
			&(struct netlink_veth){.name = name,
			    .peer = peer,
			    .ns = pod->ns,
			    .mtu = 1500,
			    .mac = record.mac}) == 0);
	ATF_REQUIRE(netlink_get_link(host, name, &port) == 0 &&
	    netlink_get_link(host, "weave", &bridge) == 0 &&
	    netlink_get_link(inside, peer, &end) == 0 &&
	    port_write(host, port.index, &record, ~0u) == 0 &&
	    netlink_set_port(host, port.index, bridge.index, "") == 0 &&
	    netlink_set_up(host, port.index) == 0 &&
	    netlink_set_up(inside, end.index) == 0);
	for (size_t j = 0; j < record.naddresses; j++)
		ATF_REQUIRE(netlink_add_address(
				inside, end.index, &record.addresses[j]) == 0);
	NET_WAIT(netlink_get_link(host, name, &port) == 0 && port.forwards &&
	    netlink_get_link(inside, peer, &end) == 0 &&
	    (end.flags & IFF_RUNNING));
	netlink_close(inside);
	pod->ports[link] = port.index;
	pod->links[link] = tap_open(it.net, pod->ns, peer);
	await_port(i, port.index, false);
}

/* Runs DEL for the pod's present ports, and ADD for new ones. */
static void
attach(size_t i)
{
	struct life *pod = &it.pods[i];

	for (size_t j = 0; j < pod->nlinks; j++) {
		close(pod->links[j].s);
		ATF_REQUIRE(netlink_delete_link(
				it.netlinks[i % 2], pod->ports[j]) == 0);
		await_port(i, pod->ports[j], true);
	}
	pod->second = random_pick(3) > 0;
	pod->nlinks = pod->second ? 1 + random_pick(LINKS) : 1;
	pod->lost = false;
	for (size_t j = 0; j < pod->nlinks; j++)
		add_link(i, j);
	/* The nodes may know the second address at a link that has gone. */
	for (unsigned j = 0; j < RANDOM_NODES; j++)
		net_run(it.nodes[j]->self.ns, "ip neigh flush dev weave");
}

/* Does what netcfg/guard/guard.c does, but leaves the bridge as it is. */
static void
write_guard(unsigned node)
{
	struct netlink *host = netlink_open(it.nodes[node]->self.ns);
	struct netlink_link port;
	struct nft_batch batch;
	struct reason why;

	net_enter(it.nodes[node]->self.ns);
	ATF_REQUIRE(nft_open());
	net_leave(it.net);
	tables_name("weave");
	table_begin_new(&batch, port_hooks_guard_table());
	guard_table_make(&batch, &(struct settings){0});
	for (size_t i = node; it.guarded[node] && i < PODS; i += 2)
		for (size_t j = 0; j < it.pods[i].nlinks; j++) {
			struct port_label record = {true};

			memcpy(record.mac, it.pods[i].links[j].mac,
			    sizeof(record.mac));
			remember(&record, i, OWN);
			if (it.pods[i].second)
				remember(&record, i, SECOND);
			ATF_REQUIRE(
			    netlink_get_link_by_index(host, NETLINK_NSID_NONE,
				it.pods[i].ports[j], &port) == 0);
			guard_table_change(&batch, &port, &record, true);
		}
	ATF_REQUIRE(nft_commit(&batch, &why));
	netlink_close(host);
}

static void
send_ports(unsigned node)
{
	for (size_t i = 0; i < 4096; i++)
		if (it.reported[node][i].key != 0)
			random_cluster_port(node, &it.reported[node][i]);
}

static void
restart_kube(unsigned node)
{
	random_cluster_restart(node);
	send_ports(node);
	for (size_t i = node; i < PODS; i += 2)
		it.pods[i].lost |= it.pods[i].stage >= RANDOM_DELETED;
}

/* Takes the pod to a later stage of its life, or begins the next life. */
static void
age(size_t i)
{
	struct life *pod = &it.pods[i];

	if (pod->stage == RANDOM_PENDING)
		pod->stage = RANDOM_RUNNING;
	else if (pod->stage == RANDOM_RUNNING)
		pod->stage = RANDOM_FINISHED + random_pick(3);
	else if (pod->stage == RANDOM_FINISHED && random_pick(2) == 0)
		pod->stage = RANDOM_DELETED;
	else {
		attach(i);
		write_guard(i % 2);
		/* Sometimes the API server never lists the new pod. */
		pod->lost = pod->stage == RANDOM_DELETED && random_pick(3) == 0;
		if (pod->lost)
			return;
		pod->stage = RANDOM_PENDING;
	}
	random_cluster_stage(i, pod->stage);
}

static void
probe_once(uint32_t seed)
{
	const size_t i = random_pick(PODS),
		     j = (i + 1 + random_pick(PODS - 1)) % PODS;
	const struct life *client = &it.pods[i], *server = &it.pods[j];
	const bool ipv6 = random_pick(2) == 0;
	enum kind from = random_pick(KINDS), to = random_pick(KINDS);
	const struct tap *at =
	    &server->links[random_pick((unsigned)server->nlinks)];
	/* Without ports, one direction would look like replies to the other. */
	const uint8_t protocols[] = {
	    IPPROTO_TCP, IPPROTO_UDP, (uint8_t)(200 + i)};
	struct probe probe = {
	    &client->links[random_pick((unsigned)client->nlinks)], at->mac};
	bool routed, allowed, arrived;

	from = from == SECOND && !client->second ? OWN : from;
	to = to == SECOND && !server->second ? OWN : to;
	routed = random_pick(2) == 0 && to != LINK_LOCAL &&
	    !(ipv6 && from == LINK_LOCAL);
	probe.source = address_of(i, from, ipv6);
	probe.destination = address_of(j, to, ipv6);
	probe.protocol = protocols[random_pick(3)];
	probe.port = probe.protocol < 200 ? (uint16_t)(80 + random_pick(3)) : 0;
	allowed = !client->lost && !server->lost &&
	    (from <= SECOND || !it.guarded[i % 2]) &&
	    random_cluster_admits(
		i, true, probe.destination, probe.protocol, probe.port) &&
	    random_cluster_admits(
		j, false, probe.source, probe.protocol, probe.port);
	if (to > SECOND && old_kernel_lacks_bridges())
		allowed &= !random_cluster_isolates(j);
	if (routed) {
		probe.to_mac = it.bridges[i % 2].mac;
		allowed &= to != FLOATING || i % 2 != j % 2 ||
		    !random_cluster_isolates(j);
	}
	/* The node chooses the interface, and may change its mind. */
	arrived = routed ? probe_reaches(&probe, server->links, server->nlinks)
			 : probe_passes(&probe, at);
	it.probed[allowed]++;
	ATF_REQUIRE_MSG(arrived == allowed,
	    "seed %u: pod %zu (stage %d, kind %d) to %zu (stage %d, kind %d), "
	    "IPv%d, protocol %u, port %u, %s, should be %s",
	    seed, i, client->stage, from, j, server->stage, to, ipv6 ? 6 : 4,
	    probe.protocol, probe.port, routed ? "routed" : "bridged",
	    allowed ? "allowed" : "refused");
}

static void
step(uint32_t seed)
{
	const unsigned node = random_pick(RANDOM_NODES), what = random_pick(8);

	if (what == 0)
		restart_kube(node);
	else if (what == 1) {
		node_cease(it.nodes[node]);
		node_enforce(it.nodes[node]);
		node_request_denied(it.nodes[node]);
		/* The old rules hold until kube sends all again. */
		for (int i = 0; i < PROBES; i++)
			probe_once(seed);
		random_cluster_resend(node);
	} else if (what == 2) {
		it.guarded[node] = !it.guarded[node];
		write_guard(node);
	} else if (what == 3)
		random_cluster_change();
	else
		age(random_pick(PODS));
}

static void
make_net(void)
{
	char one[IPADDR_STRLEN], two[IPADDR_STRLEN], three[IPADDR_STRLEN];

	it.net = net_new(NET_PLAIN);
	it.ip6map = *nodes_use_ipv6();
	for (unsigned i = 0; i < RANDOM_NODES; i++) {
		struct node *node = it.nodes[i] = node_new(it.net);

		/* Otherwise the bridge takes the address of a port. */
		net_run(node->self.ns,
		    "ip link set weave address 02:00:00:00:ff:0%u", i);
		it.bridges[i] = tap_open(it.net, node->self.ns, "weave");
		ATF_REQUIRE(
		    (it.netlinks[i] = netlink_open(node->self.ns)) != NULL);
		station_listen(it.net, &node->self, 80);
		for (size_t j = 0; j < 2 * PODS; j++)
			net_run(node->self.ns,
			    "ip route add %s via %s && "
			    "ip neigh add %s lladdr 02:00:00:00:0%zu:00 dev weave",
			    ipaddr_format(
				address_of(j / 2, BEHIND, j % 2), one),
			    ipaddr_format(address_of(j / 2, OWN, j % 2), two),
			    ipaddr_format(
				address_of(j / 2, FLOATING, j % 2), three),
			    j / 2);
	}
	stations_await(it.net, 80);
	for (size_t i = 0; i < PODS; i++) {
		it.pods[i].ns = net_namespace(it.net);
		net_run(it.pods[i].ns,
		    "sysctl -qw net.ipv6.conf.default.disable_ipv6=0 "
		    "net.ipv6.conf.default.accept_dad=0");
	}
	for (unsigned i = 0; i < RANDOM_NODES; i++) {
		it.nodes[i]->on_port = take_port;
		node_enforce(it.nodes[i]);
	}
}

void
random_life_run(uint32_t first, unsigned seeds)
{
	make_net();
	for (uint32_t seed = first; seed < first + seeds; seed++) {
		random_cluster_make(seed, &it.ip6map);
		for (unsigned i = 0; i < RANDOM_NODES; i++) {
			send_ports(i);
			node_request_denied(it.nodes[i]);
		}
		for (size_t i = 0; i < PODS; i++) {
			random_cluster_add(ipv4_of(i, OWN), i % 2, false);
			it.pods[i].stage = RANDOM_RUNNING;
			it.pods[i].lost = false;
			if (it.pods[i].nlinks == 0)
				attach(i);
		}
		for (int i = 0; i <= STEPS; i++) {
			if (i > 0)
				step(seed);
			for (unsigned j = 0; j < RANDOM_NODES; j++)
				if (random_cluster_send(
					j, node_relay, it.nodes[j]))
					ATF_REQUIRE_EQ(
					    0, node_commit(it.nodes[j]));
			for (int j = 0; j < PROBES; j++)
				probe_once(seed);
		}
		random_cluster_free();
	}
	printf("%u probes allowed, %u refused\n", it.probed[1], it.probed[0]);
	ATF_CHECK(it.probed[0] > 0 && it.probed[1] > 0);
}
