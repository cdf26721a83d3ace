/* Checks the host's routes to and from its pods' subnets; see routes.h. */
#include "weaved/netcfg/health/routes.h"

#include <sys/socket.h>

#include <linux/netconf.h>
#include <linux/rtnetlink.h>

#include "common/net/netcheck.h"
#include "common/net/netlink_message.h"
#include "common/net/pod.h"
#include "common/net/route_lookup.h"
#include "weaved/netcfg/links/link_cache.h"
#include "weaved/netcfg/links/links.h"

/* stands for any host beyond the default route: 203.0.113.1 (RFC 5737) */
#define OUTSIDE_ADDRESS 0xcb007101
#define SERVERS_MAX 64
#define SHARED_LEN_MAX 30 /* longest prefix with two addresses for hosts */

/* A subnet of the pods' range in which the bridge has an address. */
struct pod_subnet {
	struct ipnet gateway; /* that address */
	struct ipnet pod; /* one of a pod of this host; family 0 if none */
};

struct search {
	int bridge;
	const struct settings *set;
	struct pod_subnet subnets[SUBNETS_MAX];
	size_t n;
};

/* Addresses outside the mesh, from which answers must reach the pods. */
struct servers {
	struct ipaddr list[SERVERS_MAX];
	size_t n;
};

/*
 * Takes the addresses that the bridge should have. It may lack some, as when
 * IPv6 has been switched off.
 */
static void
record_gateways(struct search *search)
{
	size_t nexposed;
	const struct ctl_expose *exposed = links_exposed(&nexposed);

	for (size_t i = 0; i < nexposed; i++) {
		struct ipnet forms[2];
		const size_t n = ip6map_expand(&search->set->ip6map,
		    exposed[i].addr, exposed[i].len, forms);

		if (!subnet_contains(
			search->set->ipalloc_range, exposed[i].addr))
			continue;
		for (size_t j = 0; j < n && search->n < SUBNETS_MAX; j++)
			search->subnets[search->n++].gateway = forms[j];
	}
}

/* Gives each subnet the first pod that has an address in it. */
static void
record_pod(void *arg, const struct netlink_link *link)
{
	struct search *search = arg;
	struct port_label label;

	if (search->n == 0 || link->master != search->bridge ||
	    !pod_is_port(link) || link_cache_label(link->index, &label) != 0)
		return;
	for (size_t i = 0; i < search->n; i++) {
		struct pod_subnet *subnet = &search->subnets[i];

		for (size_t j = 0; j < label.naddresses; j++)
			if (subnet->pod.family == 0 &&
			    ipnet_contains(
				&subnet->gateway, &label.addresses[j]))
				subnet->pod = label.addresses[j];
	}
}

/* Returns true, and says why, if the route to such a pod misses the bridge. */
static bool
find_unreachable_pod(const struct search *search, struct reason *why)
{
	char route[ROUTE_TEXT_MAX], address[IPNET_STRLEN];

	for (size_t i = 0; i < search->n; i++) {
		const struct ipnet *pod = &search->subnets[i].pod;

		if (pod->family == 0 ||
		    route_lookup(links_netlink(), (struct ipaddr){0},
			ipnet_address(pod), 0, route) == search->bridge)
			continue;
		reason_set(why, CAUSE_POD_ROUTE,
		    ipnet_format_address(pod, address),
		    route[0] == '\0' ? "no route" : route);
		return true;
	}
	return false;
}

/*
 * Returns where pods are likely in the gateway's subnet. If that is wider than
 * the default subnet, real machines may have the rest; see leaks.c.
 */
static struct ipnet
narrow_to_pods(const struct settings *set, const struct ipnet *gateway)
{
	const struct subnet subnet = settings_default_subnet(set);
	struct ipnet forms[2];
	const size_t n =
	    ip6map_expand(&set->ip6map, subnet.addr, subnet.len, forms);

	for (size_t i = 0; i < n; i++)
		if (gateway->len < forms[i].len &&
		    ipnet_contains(gateway, &forms[i]))
			return forms[i];
	return *gateway;
}

/*
 * Looks for a route that leads a subnet, or a part of it, away from the bridge.
 * Pods of other hosts may have these addresses.
 */
static void
find_diverted_part(const struct search *search, struct reason *why)
{
	static struct reason found;
	static size_t rounds_to_skip;
	struct route_diversion diversion = {0};
	char part[IPNET_STRLEN];

	if (rounds_to_skip > 0) {
		rounds_to_skip--;
		*why = found;
		return;
	}
	reason_set(&found, CAUSE_NONE);
	for (size_t i = 0; i < search->n && found.cause == CAUSE_NONE; i++) {
		const struct ipnet pods =
		    narrow_to_pods(search->set, &search->subnets[i].gateway);

		if (route_find_diversion(
			links_netlink(), &pods, search->bridge, &diversion))
			reason_set(&found, CAUSE_RANGE_DIVERTED,
			    ipnet_format(&diversion.part, part),
			    diversion.route[0] == '\0' ? "no route"
						       : diversion.route);
	}
	rounds_to_skip = diversion.entries_read / LINKS_ROUTES_PER_ROUND;
	*why = found;
}

/* Returns the lowest address of an IPv4 subnet that is not the given one. */
static struct ipaddr
neighbour_of(const struct ipnet *address)
{
	struct ipnet subnet = *address;
	uint32_t first;

	ipnet_clear_host_bits(&subnet);
	first = ipnet_ipv4(&subnet) + 1;
	return ipaddr_from_ipv4(
	    first == ipnet_ipv4(address) ? first + 1 : first);
}

/*
 * Returns an IPv4 address that a pod could have, or an unset one. A gateway
 * also serves other hosts' pods, so this need not be a local pod.
 */
static struct ipaddr
choose_client(const struct search *search)
{
	for (size_t i = 0; i < search->n; i++) {
		const struct ipnet *gateway = &search->subnets[i].gateway;

		if (gateway->family == AF_INET &&
		    route_lookup(links_netlink(), (struct ipaddr){0},
			neighbour_of(gateway), 0, NULL) == search->bridge)
			return neighbour_of(gateway);
	}
	return (struct ipaddr){0};
}

static void
read_forwarding(struct nlmsghdr *hdr, void *arg)
{
	nla_memcpy(arg,
	    nlmsg_find_attr(
		hdr, sizeof(struct netconfmsg), NETCONFA_FORWARDING),
	    sizeof(int32_t));
}

bool
health_host_forwards(void)
{
	const struct netconfmsg head = {AF_INET};
	struct nl_msg *msg = NETLINK_MESSAGE(RTM_GETNETCONF, 0, head);
	int32_t forwarding = 0;

	NETLINK_PUT(msg, NETCONFA_IFINDEX, int32_t, NETCONFA_IFINDEX_ALL);
	netlink_query(links_netlink(), msg, read_forwarding, &forwarding);
	return forwarding != 0;
}

/* Adds a neighbour of one of the host's addresses. */
static void
record_server(void *arg, const struct ipnet *address)
{
	struct servers *servers = arg;

	if (address->family == AF_INET && address->len <= SHARED_LEN_MAX &&
	    servers->n < SERVERS_MAX)
		servers->list[servers->n++] = neighbour_of(address);
}

/*
 * Sets "why" if a pod's packets to the server leave, but the answers do not get
 * to the bridge. Both IPv4 forwarding and ip rules can depend on the interface
 * by which a packet arrives.
 */
static void
check_answer(
    int bridge, struct ipaddr pod, struct ipaddr server, struct reason *why)
{
	struct netlink *netlink = links_netlink();
	const int out = route_lookup(netlink, pod, server, bridge, NULL);
	char route[ROUTE_TEXT_MAX];
	struct netlink_link link;
	int back;

	if (out == ROUTE_NONE || out == ROUTE_LOCAL || out == bridge)
		return;
	back = route_lookup(netlink, server, pod, out, NULL);
	if (back == bridge ||
	    netlink_get_link_by_index(netlink, NETLINK_NSID_NONE, out, &link) ==
		-1)
		return;
	if (back == ROUTE_NONE) {
		reason_set(
		    why, CAUSE_UPLINK_NO_FORWARDING, link.name, link.name);
		return;
	}
	route_lookup(netlink, server, pod, out, route);
	reason_set(why, CAUSE_ANSWERS_DIVERTED, link.name, route);
}

/*
 * Checks the default route, and each network that the host is in. Without
 * ip_forward, the operator has chosen the interfaces that forward, so the other
 * networks are left out.
 */
static void
find_lost_answers(const struct search *search, struct reason *why)
{
	const struct ipaddr pod = choose_client(search);
	struct servers servers = {{ipaddr_from_ipv4(OUTSIDE_ADDRESS)}, 1};

	if (!ipaddr_is_set(pod))
		return;
	if (health_host_forwards())
		netlink_list_addresses(links_netlink(), NETLINK_NSID_NONE, 0,
		    record_server, &servers);
	for (size_t i = 0; i < servers.n && why->cause == CAUSE_NONE; i++)
		check_answer(search->bridge, pod, servers.list[i], why);
}

struct route_faults
health_check_routes(int bridge, const struct settings *set)
{
	struct search search = {bridge, set};
	struct route_faults faults = {0};

	record_gateways(&search);
	link_cache_list(record_pod, &search);
	if (!find_unreachable_pod(&search, &faults.pod)) {
		find_lost_answers(&search, &faults.pod);
		find_diverted_part(&search, &faults.part);
	}
	return faults;
}

const struct reason *
health_check_overlap(const struct settings *set)
{
	static struct reason found;
	static size_t rounds_to_skip;
	char range[IPNET_STRLEN], route[IPNET_STRLEN];
	struct netcheck_overlap overlap;

	if (rounds_to_skip > 0) {
		rounds_to_skip--;
		return &found;
	}
	if (set->ipalloc_range.len == 0 ||
	    netcheck_find_overlap(links_netlink(), settings_default_subnet(set),
		&set->ip6map, set->bridge, &overlap) == -1)
		return &found;
	reason_set(&found, CAUSE_NONE);
	if (overlap.route.family != 0)
		reason_set(&found, CAUSE_RANGE_OVERLAPS,
		    ipnet_format(&overlap.range, range),
		    ipnet_format(&overlap.route, route));
	rounds_to_skip = overlap.routes_read / LINKS_ROUTES_PER_ROUND;
	return &found;
}
