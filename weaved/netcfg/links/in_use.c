/*
 * in_use_list() takes these steps:
 *
 *  1. collect_port() lists the ports.
 *  2. report_pod_addresses() reads the addresses at the other end of each veth.
 *     A port for which that is impossible is "hidden".
 *  3. report_learned_addresses() finds the addresses behind hidden ports.
 *  4. report_empty_ports() reports the ports that still have no address.
 *  5. report_bridge_addresses() adds the bridge's own addresses.
 *
 * Steps 2 to 5 set scan->port and scan->id to the owner of the addresses, which
 * add_row() then puts into each row.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "common/ctl.h"
#include "common/log.h"
#include "common/net/pod.h"
#include "weaved/netcfg/links/in_use.h"
#include "weaved/netcfg/links/link_cache.h"
#include "weaved/netcfg/links/links.h"

/*
 * Maximum number of addresses that we report for one port. It is limited,
 * because a pod can give itself any number of addresses.
 */
#define PORT_ADDRESSES_MAX POD_ADDRESSES_MAX
/*
 * Maximum number of addresses that we take from the host's ARP table for one
 * port of the bridge. We use that table if we cannot read the addresses of the
 * interface at the other end of the link.
 */
#define HIDDEN_ADDRESSES_MAX 256

struct port_addresses {
	struct netlink_link link;
	bool hidden; /* the addresses at the link's other end cannot be read */
	size_t naddresses;
};

/*
 * A MAC address that the bridge has learnt on a port. Used only for ports where
 * we cannot read the addresses of the interface at the other end of the link.
 */
struct learned {
	uint8_t mac[6];
	struct port_addresses *port;
};

struct scan {
	const struct in_use *in_use;
	struct port_addresses *ports;
	size_t nports;
	struct learned *learned;
	size_t nlearned;
	char id[CTL_IP_ID_MAX]; /* owner of the addresses that are being read */
	/* the port whose addresses are being read, or NULL for the bridge */
	struct port_addresses *port;
	size_t nrows; /* reported so far, for all ports */
	bool incomplete; /* too many addresses, or no memory */
};

struct digest {
	const struct in_use *in_use;
	uint64_t value;
};

static void add_row(struct scan *, uint32_t, uint8_t);

/* Returns true for the TAP and for the port of the health check. */
static bool
is_own_port(const struct in_use *in_use, const struct netlink_link *link)
{
	return strcmp(link->name, in_use->tap) == 0 ||
	    links_is_health_port(link);
}

/*
 * The link comes from the cache, because a dump of a thousand links would hold
 * up the next pod's start. The kernel does not report that the other end of a
 * veth has moved to another namespace while it was down. So only a running
 * pod's port is taken as it is.
 */
static void
collect_port(void *arg, const struct netlink_link *cached)
{
	struct scan *scan = arg;
	struct netlink_link link = *cached;
	struct port_addresses *port;
	const bool is_running_pod =
	    pod_is_port(cached) && (cached->flags & IFF_RUNNING) != 0;

	/* List a pod's port even if somebody has taken it out of the bridge. */
	if (link.master != scan->in_use->bridge &&
	    strncmp(link.alias, POD_ALIAS_PREFIX, strlen(POD_ALIAS_PREFIX)) !=
		0)
		return;
	if (is_own_port(scan->in_use, &link))
		return;
	if (!is_running_pod &&
	    netlink_get_link_by_index(scan->in_use->netlink, NETLINK_NSID_NONE,
		cached->index, &link) == -1)
		link = *cached;
	if ((port = ARRAY_APPEND(scan->ports, scan->nports, SIZE_MAX)) == NULL)
		scan->incomplete = true;
	else
		port->link = link;
}

/* Counts an address of the port. Returns false beyond the port's limit. */
static bool
charge_address(struct port_addresses *port, bool quiet)
{
	size_t most = port->hidden ? HIDDEN_ADDRESSES_MAX : PORT_ADDRESSES_MAX;

	port->naddresses++;
	if (port->naddresses == most + 1 && !quiet)
		log_warn("more than %zu addresses are in use behind interface "
			 "%s; IPAM may assign some of them a second time",
		    most, port->link.name);
	return port->naddresses <= most;
}

static void
report_if_allowed(struct scan *scan, uint32_t addr, uint8_t len)
{
	if (!subnet_contains(scan->in_use->range, addr))
		return;
	if (scan->port != NULL &&
	    !charge_address(scan->port, scan->in_use->quiet))
		return;
	add_row(scan, addr, len);
}

static void
add_row(struct scan *scan, uint32_t addr, uint8_t len)
{
	struct imsg_in_use message = {.addr = addr, .len = len};

	if (scan->nrows == IN_USE_MAX) {
		scan->incomplete = true;
		return;
	}
	if (scan->port != NULL) {
		message.foreign = !pod_is_port(&scan->port->link);
		message.hidden = scan->port->hidden;
	}
	scan->nrows++;
	strlcpy(message.id, scan->id, sizeof(message.id));
	scan->in_use->found(&message);
}

static void
report_address(void *arg, const struct ipnet *net)
{
	struct scan *scan = arg;
	struct ipnet ipv4 = *net;

	if (scan->in_use->ip6map->only)
		ip6_unmap(scan->in_use->ip6map, &ipv4);
	if (ipv4.family == AF_INET)
		report_if_allowed(scan, ipnet_ipv4(&ipv4), ipv4.len);
}

static int
report_peer_addresses(struct scan *scan, const struct netlink_link *veth)
{
	return netlink_list_addresses(scan->in_use->netlink, veth->nsid,
	    veth->peer, report_address, scan);
}

/*
 * If the port is one end of a veth, reports the addresses of the other end,
 * which is in the pod's namespace.
 */
static void
report_pod_addresses(struct scan *scan, struct port_addresses *port)
{
	const struct netlink_link *link = &port->link;
	struct netlink_link current;

	port->hidden = strcmp(link->kind, "veth") != 0 || link->peer == 0;
	if (port->hidden)
		return;
	scan->port = port;
	pod_port_id(link, scan->id);
	if (report_peer_addresses(scan, link) == 0)
		return;
	/* The kernel reports late, or never, that the other end has moved. */
	if (netlink_get_link_by_index(scan->in_use->netlink, NETLINK_NSID_NONE,
		link->index, &current) == 0 &&
	    report_peer_addresses(scan, &current) == 0)
		return;
	port->hidden = true;
	if (!scan->in_use->quiet)
		log_warn_errno(
		    "cannot list the addresses in use behind %s", link->name);
}

static void
keep_learned(void *arg, const uint8_t mac[6], int index)
{
	struct scan *scan = arg;
	struct learned *learned;

	for (size_t i = 0; i < scan->nports; i++) {
		if (scan->ports[i].link.index != index ||
		    !scan->ports[i].hidden)
			continue;
		learned = ARRAY_APPEND(scan->learned, scan->nlearned, SIZE_MAX);
		if (learned == NULL) {
			scan->incomplete = true;
			return;
		}
		learned->port = &scan->ports[i];
		memcpy(learned->mac, mac, 6);
	}
}

static void
match_neighbour(void *arg, uint32_t addr, const uint8_t mac[6])
{
	struct scan *scan = arg;

	for (size_t i = 0; i < scan->nlearned; i++)
		if (memcmp(scan->learned[i].mac, mac, 6) == 0) {
			scan->port = scan->learned[i].port;
			pod_port_id(&scan->port->link, scan->id);
			report_if_allowed(scan, addr, scan->in_use->range.len);
			return;
		}
}

/*
 * Finds the addresses behind hidden ports: the bridge's FDB gives their MAC
 * addresses, and the host's ARP table the IP addresses of those.
 */
static void
report_learned_addresses(struct scan *scan)
{
	const struct in_use *in_use = scan->in_use;

	if (netlink_list_fdb(
		in_use->netlink, in_use->bridge, keep_learned, scan) == -1 ||
	    (scan->nlearned > 0 &&
		netlink_list_neighbours(in_use->netlink, in_use->bridge,
		    match_neighbour, scan) == -1))
		log_warn_errno(
		    "cannot list the addresses in use behind the bridge");
}

/* Reports the address 0 for each port that has no address in the range. */
static void
report_empty_ports(struct scan *scan)
{
	for (size_t i = 0; i < scan->nports; i++)
		if (scan->ports[i].naddresses == 0) {
			scan->port = &scan->ports[i];
			pod_port_id(&scan->port->link, scan->id);
			add_row(scan, 0, 0);
		}
}

static void
report_bridge_addresses(struct scan *scan)
{
	scan->port = NULL;
	strlcpy(scan->id, CTL_EXPOSE_ID, sizeof(scan->id));
	if (netlink_list_addresses(scan->in_use->netlink, NETLINK_NSID_NONE,
		scan->in_use->bridge, report_address, scan) == -1)
		log_warn_errno("cannot list the addresses of the bridge");
}

bool
in_use_list(const struct in_use *in_use)
{
	struct scan scan = {.in_use = in_use};
	bool hidden = false, complete = true;

	if (link_cache_list(collect_port, &scan) == -1) {
		log_warn_errno("cannot list the ports of the bridge");
		complete = false;
	}
	for (size_t i = 0; i < scan.nports; i++) {
		report_pod_addresses(&scan, &scan.ports[i]);
		hidden |= scan.ports[i].hidden;
	}
	if (hidden)
		report_learned_addresses(&scan);
	report_empty_ports(&scan);
	report_bridge_addresses(&scan);
	if (scan.incomplete && !in_use->quiet)
		log_warn(
		    "too many addresses are in use behind the bridge; IPAM may "
		    "assign some of them a second time");
	free(scan.ports);
	free(scan.learned);
	return complete && !scan.incomplete;
}

/*
 * Hashes the indexes and flags of the foreign ports; the factor is FNV's prime.
 */
static void
digest_port(void *arg, const struct netlink_link *link)
{
	struct digest *digest = arg;

	if (link->master == digest->in_use->bridge && !pod_is_port(link) &&
	    !is_own_port(digest->in_use, link))
		digest->value = digest->value * UINT64_C(0x100000001b3) +
		    ((uint64_t)link->index << 32 | link->flags);
}

bool
in_use_foreign_changed(const struct in_use *in_use)
{
	static uint64_t last;
	struct digest digest = {in_use};

	if (link_cache_list(digest_port, &digest) == -1 || digest.value == last)
		return false;
	last = digest.value;
	return true;
}
