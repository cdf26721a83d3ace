/*
 * ports_scan() reads the bridge's veth ports into table.last. ports_write()
 * makes a struct entry of each, and writes the entries that differ to these
 * sets:
 *
 *   ports             all of these ports
 *   ingress, egress   those that are isolated in that direction
 *   own, own6         each port with its "own" addresses: those for which
 *                     ruleset.c has the same chains as for the port
 *   sender, receiver  maps from an isolated port to the priority that marks a
 *                     packet from it or to it; see RULESET_FROM
 *
 * A packet with an own address needs no mark. The hooks treat the others:
 *
 *   senders  prerouting  marks a packet by its input port
 *   frames   forward     marks a packet by its output port
 *   routed   output      drops a RULESET_ROUTED packet to a port in "ingress"
 *
 * Without nftables for bridges (nft/port_hooks.h), "frames" runs only after the
 * policies, and also for routed packets. So it drops what it would have to
 * mark.
 *
 * The head of ruleset.c follows a packet through both tables. A "sandbox" is a
 * pod's network namespace, which can have several ports.
 */
#include <net/if.h>
#include <netinet/in.h>

#include <linux/netfilter_bridge.h>
#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "common/log.h"
#include "common/net/netlink.h"
#include "common/net/pod.h"
#include "weaved/netcfg/links/link_cache.h"
#include "weaved/netcfg/nft/port_hooks.h"
#include "weaved/netcfg/nft/tables.h"
#include "weaved/netcfg/policy/ports.h"

/* before br_netfilter passes the frame to the rules of ruleset.c */
#define PRIORITY (-200)
#define NOT_IP "ether type != { ip, arp, ip6 }"
#define TAG_0 "ether type { vlan, 0x88a8 } @ll,112,16 & 0xfff == 0"

static const struct port_hook senders = {"senders", PORT_INGRESS, PRIORITY};
static const struct port_hook frames = {"frames", PORT_EGRESS, PRIORITY};

/* What the kernel's table has for a port. */
struct entry {
	int index;
	char name[IF_NAMESIZE];
	/* 1 if the port is isolated in that direction */
	uint16_t ingress, egress;
	uint32_t nown;
	/* the addresses that have the same chains as the port */
	uint32_t own[POLICY_ADDRESSES_MAX];
};

/* A port that is one end of a veth. */
struct veth_port {
	int index;
	int peer, nsid; /* the other end, see struct netlink_link */
	char name[IF_NAMESIZE];
	struct policy_port reported;
	/* the next port into the same namespace; they form a ring */
	size_t sibling;
};

struct scan {
	const struct ruleset_conf *conf;
	int bridge;
	struct veth_port *ports; /* by ascending index */
	size_t n;
	bool incomplete; /* memory ran out */
	struct policy_port *port; /* whose addresses are being read */
};

static struct {
	struct scan last;
	bool scanned; /* "last" is valid */
	struct entry *entries; /* by ascending index */
	size_t n;
	/*
	 * The kernel's table has these entries, so ports_write() may write only
	 * differences. ports_inherit() also sets this for the table of an
	 * earlier process, whose entries we do not know.
	 */
	bool in_sync;
} table;

static void
collect_port(void *arg, const struct netlink_link *link)
{
	struct scan *scan = arg;
	struct veth_port *port;

	if (link->master != scan->bridge || strcmp(link->kind, "veth") != 0)
		return;
	if ((port = ARRAY_APPEND(scan->ports, scan->n, SIZE_MAX)) == NULL) {
		scan->incomplete = true;
		return;
	}
	*port = (struct veth_port){link->index, link->peer, link->nsid};
	strlcpy(port->name, link->name, sizeof(port->name));
}

static const struct veth_port *
find_port(const struct scan *scan, int index)
{
	size_t i =
	    ARRAY_LOWER_BOUND_BY(scan->ports, scan->n, index, (uint32_t)index);

	return i < scan->n && scan->ports[i].index == index ? &scan->ports[i]
							    : NULL;
}

/* Stores an IPv4 address. An IPv6 address counts as the one that it embeds. */
static void
collect_address(void *arg, const struct ipnet *address)
{
	struct scan *scan = arg;
	struct policy_port *port = scan->port;
	struct ipnet net = *address;
	uint32_t addr;

	ip6_unmap(&scan->conf->ip6map, &net);
	addr = net.family == AF_INET ? ipnet_ipv4(&net) : 0;
	for (size_t i = 0; i < port->n; i++)
		if (port->addrs[i] == addr)
			return;
	if (addr != 0 && !POLICY_IS_PORT(addr) &&
	    port->n < POLICY_ADDRESSES_MAX)
		port->addrs[port->n++] = addr;
}

/*
 * Fills in port->reported. A pod with NET_ADMIN can choose the addresses of its
 * end, so they are read only if the port label has none, and only once.
 *
 * Returns false to leave a new port out of this scan: if its label is
 * unreadable, or if it is that of a Kubernetes pod without an address yet. Such
 * a pod must be able to ask for one by DHCP, and no container runs in it yet.
 */
static bool
read_port(struct netlink *netlink, struct scan *scan, struct veth_port *port)
{
	const struct veth_port *known = find_port(&table.last, port->index);
	struct policy_port *reported = &port->reported;
	struct port_label label;

	scan->port = reported; /* for collect_address() */
	if (link_cache_label(port->index, &label) == -1) {
		if (known != NULL)
			*reported = known->reported;
		return known != NULL;
	}
	reported->key = POLICY_PORT_KEY(port->index);
	/* NETLINK_NSID_NONE is -1, so this is nsid + 1, or 0 for none. */
	reported->sandbox = (uint32_t)(port->nsid - NETLINK_NSID_NONE);
	reported->labelled = label.naddresses > 0;
	strlcpy(
	    reported->namespace, label.namespace, sizeof(reported->namespace));
	strlcpy(reported->name, label.name, sizeof(reported->name));
	for (size_t i = 0; i < label.naddresses; i++)
		collect_address(scan, &label.addresses[i]);
	if (reported->labelled)
		return true;
	if (known == NULL && label.has_mac && label.namespace[0] != '\0')
		return false;
	if (known != NULL && !known->reported.labelled &&
	    known->reported.n > 0) {
		reported->n = known->reported.n;
		memcpy(reported->addrs, known->reported.addrs,
		    sizeof(reported->addrs));
	} else
		netlink_list_addresses(
		    netlink, port->nsid, port->peer, collect_address, scan);
	return true;
}

/* Returns the sandbox's last port among the first n, or NULL. */
static struct veth_port *
last_of_sandbox(struct scan *scan, size_t n, uint32_t sandbox)
{
	if (sandbox == 0)
		return NULL;
	for (size_t i = n; i-- > 0;)
		if (scan->ports[i].reported.sandbox == sandbox)
			return &scan->ports[i];
	return NULL;
}

/*
 * Links the ports that lead into the same sandbox to a ring: each port is
 * inserted after the previous port of its sandbox. The hash table "ends" only
 * shortens the search for that previous port.
 */
static void
link_siblings(struct scan *scan)
{
	/*
	 * For each hash of a sandbox, the position after its last port so far,
	 * or 0. Sandboxes can share a hash, so search backwards from there.
	 */
	uint16_t ends[POD_PORTS_MAX + 1] = {0};

	for (size_t i = 0; i < scan->n; i++) {
		struct veth_port *port = &scan->ports[i];
		const uint32_t sandbox = port->reported.sandbox;
		uint16_t *end = &ends[sandbox % (POD_PORTS_MAX + 1)];
		struct veth_port *previous =
		    last_of_sandbox(scan, *end, sandbox);

		port->sibling = i;
		if (previous != NULL) {
			port->sibling = previous->sibling;
			previous->sibling = i;
		}
		*end = (uint16_t)(i + 1);
	}
}

/* Reports the ports that have gone, and then the new and changed ones. */
static void
report_changes(
    struct scan *before, const struct scan *scan, ports_listener *changed)
{
	const struct veth_port *known;

	for (size_t i = 0; i < before->n; i++)
		if (find_port(scan, before->ports[i].index) == NULL) {
			before->ports[i].reported.gone = 1;
			changed(&before->ports[i].reported, false);
		}
	for (size_t i = 0; i < scan->n; i++) {
		const struct policy_port *reported = &scan->ports[i].reported;

		known = find_port(before, scan->ports[i].index);
		if (known == NULL ||
		    memcmp(&known->reported, reported, sizeof(*reported)) != 0)
			changed(reported, known == NULL && table.scanned);
	}
}

bool
ports_scan(struct netlink *netlink, const struct ruleset_conf *conf,
    ports_listener *changed)
{
	struct scan scan = {conf}, before = table.last;
	struct netlink_link bridge;
	size_t n = 0;

	if (netlink_get_link(netlink, conf->bridge, &bridge) == -1)
		return false;
	scan.bridge = bridge.index;
	if (link_cache_list(collect_port, &scan) == -1 || scan.incomplete) {
		free(scan.ports);
		return false;
	}
	for (size_t i = 0; i < scan.n; i++)
		if (read_port(netlink, &scan, &scan.ports[i]))
			scan.ports[n++] = scan.ports[i];
	scan.n = n;
	link_siblings(&scan);
	table.last = scan;
	report_changes(&before, &scan, changed);
	free(before.ports);
	table.scanned = true;
	return true;
}

void
ports_list(void (*found)(const struct policy_port *))
{
	for (size_t i = 0; i < table.last.n; i++)
		found(&table.last.ports[i].reported);
}

bool
ports_have(uint32_t key)
{
	for (size_t i = 0; i < table.last.n; i++)
		if (table.last.ports[i].reported.key == key)
			return true;
	return false;
}

/*
 * Accepts the packets with an own address of their port. "port_field" is "iif"
 * or "oif", and "addr_field" is "saddr" or "daddr".
 */
static void
write_own(struct nft_batch *batch, const char *chain, const char *port_field,
    const char *addr_field)
{
	nft_add_rule(batch, chain, "ether type ip %s . ip %s @own accept",
	    port_field, addr_field);
	nft_add_rule(batch, chain, "ether type ip6 %s . ip6 %s @own6 accept",
	    port_field, addr_field);
}

/* Ends the chain "frames", and makes "routed". */
static void
write_marking(struct nft_batch *batch)
{
	nft_add_rule(batch, "frames", "meta priority set oif map @receiver");

	nft_add_hook(batch, "routed", "filter", NF_BR_LOCAL_OUT, PRIORITY);
	nft_add_rule(
	    batch, "routed", "meta priority != " RULESET_ROUTED " accept");
	nft_add_rule(batch, "routed", "meta priority set 0");
	write_own(batch, "routed", "oif", "daddr");
	nft_add_rule(batch, "routed", "oif @ingress drop");
}

/* Takes the place of write_marking(). "frames" does not know the input port. */
static void
write_dropping(struct nft_batch *batch)
{
	nft_add_rule(batch, "senders", TAG_0 " drop");
	nft_add_rule(batch, "frames", "oif != @ingress accept");
	nft_add_rule(batch, "frames", "ether type arp accept");
	ruleset_neighbours(batch, "frames", "accept");
	nft_add_rule(batch, "frames", "counter drop");
}

/*
 * The rules must match on our ports, because they see the frames of all
 * bridges.
 */
static void
write_rules(struct nft_batch *batch, const struct ruleset_conf *conf)
{
	ruleset_replace(batch, conf);
	nft_add_set(batch, "ports", "iface_index", 0, 0);
	nft_add_set(batch, "ingress", "iface_index", 0, 0);
	nft_add_set(batch, "egress", "iface_index", 0, 0);
	nft_add_set(batch, "own", "iface_index . ipv4_addr", 0, 0);
	nft_add_set(batch, "own6", "iface_index . ipv6_addr", 0, 0);
	nft_add_set(batch, "sender", "iface_index : classid", 0, 0);
	nft_add_set(batch, "receiver", "iface_index : classid", 0, 0);

	port_hooks_add_chain(batch, &senders, NF_BR_PRE_ROUTING);
	write_own(batch, "senders", "iif", "saddr");
	/*
	 * Mark the frame of an isolated port. If it is not IP, remove the mark
	 * again. If it is not ARP either, drop it under egress isolation.
	 */
	nft_add_rule(batch, "senders",
	    "meta priority set iif map @sender ether type != { ip, ip6 } "
	    "meta priority set 0 " NOT_IP " iif @egress drop");

	/*
	 * br_netfilter does not pass on frames with a VLAN tag, but a pod
	 * treats a tag with the id 0 as no tag. So no pod may send or get such
	 * a frame, because the pod at the other end may be isolated on another
	 * host.
	 */
	nft_add_chain(batch, "tagged");
	nft_add_rule(batch, "tagged", "iif @ports drop");
	nft_add_rule(batch, "tagged", "oif @ports drop");
	nft_add_chain(batch, "not_ip");
	nft_add_rule(batch, "not_ip", "oif @ingress drop");
	nft_add_rule(batch, "not_ip", TAG_0 " jump tagged");

	port_hooks_add_chain(batch, &frames, NF_BR_FORWARD);
	write_own(batch, "frames", "oif", "daddr");
	nft_add_rule(batch, "frames", NOT_IP " goto not_ip");
	/*
	 * This frame's sender was not checked, because its IP destination is
	 * this host. It must not be bridged to a pod.
	 */
	nft_add_rule(batch, "frames", RULESET_IS_FROM " drop");
	if (port_hooks_needed())
		write_dropping(batch);
	else
		write_marking(batch);
}

static void
write_element(struct nft_batch *batch, const char *set,
    struct nft_element element, bool add)
{
	if (add)
		nft_add_element(batch, set, &element);
	else
		nft_delete_element(batch, set, &element.key);
}

/* Adds or deletes all elements of one port. */
static void
write_entry(struct nft_batch *batch, const struct ruleset_conf *conf,
    const struct entry *entry, bool add)
{
	const uint32_t to = POLICY_PORT_KEY(entry->index);
	const uint32_t from = to | RULESET_FROM;
	const char *name = add ? entry->name : NULL;
	struct nft_element port = {0}, own;

	port_hooks_set(batch, &senders, entry->index, name);
	port_hooks_set(batch, &frames, entry->index, name);
	nft_key_add(&port.key, &entry->index, sizeof(entry->index));
	write_element(batch, "ports", port, add);
	for (size_t i = 0; i < entry->nown; i++) {
		const struct ipnet addr6 =
		    ip6_embed(&conf->ip6map, entry->own[i], 32);
		const uint32_t addr = htonl(entry->own[i]);

		own = port;
		nft_key_add(&own.key, &addr, sizeof(addr));
		write_element(batch, "own", own, add);
		own = port;
		nft_key_add(&own.key, addr6.bytes, sizeof(addr6.bytes));
		if (addr6.family != 0)
			write_element(batch, "own6", own, add);
	}
	if (entry->ingress)
		write_element(batch, "ingress", port, add);
	if (entry->egress)
		write_element(batch, "egress", port, add);
	if (!entry->ingress && !entry->egress)
		return;
	port.value = &from;
	write_element(batch, "sender", port, add);
	port.value = &to;
	write_element(batch, "receiver", port, add);
}

/* Adds or deletes those of the n entries that are not among the m others. */
static void
write_differing(struct nft_batch *batch, const struct ruleset_conf *conf,
    const struct entry *entries, size_t n, const struct entry *others, size_t m,
    bool add)
{
	for (size_t i = 0, j = 0; i < n; i++) {
		while (j < m && others[j].index < entries[i].index)
			j++;
		if (j == m ||
		    memcmp(&others[j], &entries[i], sizeof(*others)) != 0)
			write_entry(batch, conf, &entries[i], add);
	}
}

/*
 * Adds an own address to the entry. "port" and "address" are what ports_chains
 * returns for the two keys; their chains must be known and equal.
 */
static void
add_port_address(
    struct entry *entry, struct policy_pod port, struct policy_pod address)
{
	for (size_t i = 0; i < entry->nown; i++)
		if (entry->own[i] == address.key)
			return;
	if (address.key != 0 && address.ingress == port.ingress &&
	    address.egress == port.egress && entry->nown < POLICY_ADDRESSES_MAX)
		entry->own[entry->nown++] = address.key;
}

/*
 * The entry must be zeroed. It includes the addresses of the pod's other ports,
 * because a pod sends from each of its addresses through any of its ports, and
 * answers ARP for them there.
 */
static void
fill_entry(
    struct entry *entry, const struct veth_port *port, ports_chains *chains)
{
	const struct policy_pod pod = chains(port->reported.key);
	const struct veth_port *from = port;

	entry->index = port->index;
	strlcpy(entry->name, port->name, sizeof(entry->name));
	entry->ingress = pod.ingress != 0;
	entry->egress = pod.egress != 0;
	do {
		for (size_t i = 0; i < from->reported.n; i++)
			add_port_address(
			    entry, pod, chains(from->reported.addrs[i]));
	} while ((from = &table.last.ports[from->sibling]) != port);
}

void
ports_write(const struct ruleset_conf *conf, ports_chains *chains, bool whole)
{
	const enum table_id id = port_hooks_policy_table();
	const size_t n = table.last.n;
	struct entry *entries = calloc(n + 1, sizeof(*entries));
	struct nft_batch batch;
	struct reason why;

	if (entries == NULL)
		fatal("no memory for the ports of the bridge");
	for (size_t i = 0; i < n; i++)
		fill_entry(&entries[i], &table.last.ports[i], chains);
	if (table.in_sync && !whole) {
		table_begin_change(&batch, id);
		write_differing(
		    &batch, conf, table.entries, table.n, entries, n, false);
		write_differing(
		    &batch, conf, entries, n, table.entries, table.n, true);
		table.in_sync = nft_commit(&batch, &why);
	}
	if (!table.in_sync || whole) {
		table_begin_change(&batch, id);
		write_rules(&batch, conf);
		write_differing(&batch, conf, entries, n, NULL, 0, true);
		table.in_sync = table_commit(&batch, id);
	}
	free(table.entries);
	table.entries = entries;
	table.n = n;
}

static bool
has_table(void)
{
	const enum table_id id = port_hooks_policy_table();

	return nft_has_chain(table_list[id].family, table_name(id), "frames");
}

void
ports_inherit(void)
{
	table.in_sync = has_table();
}

bool
ports_adopt(void)
{
	const enum table_id id = port_hooks_policy_table();

	return !has_table() || nft_adopt(table_list[id].family, table_name(id));
}

void
ports_remove(void)
{
	free(table.last.ports);
	free(table.entries);
	memset(&table, 0, sizeof(table));
	table_remove(port_hooks_policy_table());
}
