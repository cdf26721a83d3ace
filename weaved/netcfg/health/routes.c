/* Checks the host's routes to and from its pods' subnet; see routes.h. */
#include "weaved/netcfg/health/routes.h"

#include <sys/socket.h>

#include "common/net/pod.h"
#include "common/net/route_lookup.h"
#include "weaved/netcfg/link_cache.h"
#include "weaved/netcfg/links.h"

/*
 * The search for diverted parts reads all routes. It skips a round for every so
 * many of them, so that a router's full table costs no more than a small one.
 */
#define ROUTES_PER_ROUND 10000
/* stands for any host beyond the default route: 203.0.113.1 (RFC 5737) */
#define OUTSIDE_ADDRESS 0xcb007101

enum family {
	IPV4,
	IPV6,
	FAMILIES
};

/* Addresses to look up. Those that are missing have the family 0. */
struct search {
	int bridge;
	struct subnet subnet;
	const struct ip6map *ip6map;
	struct ipnet gateways[FAMILIES]; /* the bridge's, in the pods' subnet */
	struct ipnet pods[FAMILIES]; /* those of one pod of this host */
};

static enum family family_of(const struct ipnet *);
static void record_gateway(void *, const struct ipnet *);
static void record_pod(void *, const struct netlink_link *);
static bool find_unreachable_pod(const struct search *, struct reason *);
static void find_diverted_part(const struct search *, struct reason *);
static void find_closed_uplink(const struct search *, struct reason *);

static enum family
family_of(const struct ipnet *address)
{
	return address->family == AF_INET ? IPV4 : IPV6;
}

static void
record_gateway(void *arg, const struct ipnet *address)
{
	struct search *search = arg;
	struct ipnet ipv4 = *address;

	ip6_unmap(search->ip6map, &ipv4);
	if (ipv4.family == AF_INET && ipv4.len == search->subnet.len &&
	    subnet_contains(search->subnet, ipnet_ipv4(&ipv4)))
		search->gateways[family_of(address)] = *address;
}

/* Keeps the addresses of the first pod that has one in a gateway's subnet. */
static void
record_pod(void *arg, const struct netlink_link *link)
{
	struct search *search = arg;
	struct port_label label;

	if (search->pods[IPV4].family != 0 || search->pods[IPV6].family != 0 ||
	    link->master != search->bridge || !pod_is_port(link) ||
	    link_cache_label(link->index, &label) != 0)
		return;
	for (size_t i = 0; i < label.naddresses; i++) {
		const struct ipnet *address = &label.addresses[i];
		const enum family family = family_of(address);

		if (ipnet_contains(&search->gateways[family], address))
			search->pods[family] = *address;
	}
}

/* Returns true, and says why, if the route to the pod misses the bridge. */
static bool
find_unreachable_pod(const struct search *search, struct reason *why)
{
	char route[ROUTE_TEXT_MAX], address[IPNET_STRLEN];

	for (size_t i = 0; i < FAMILIES; i++) {
		const struct ipnet *pod = &search->pods[i];

		if (pod->family == 0 ||
		    route_lookup(links_netlink(), (struct ipaddr){0},
			ipnet_address(pod), 0, route) == search->bridge)
			continue;
		reason_set_detail(why, CAUSE_POD_ROUTE, "%s\t%s",
		    ipnet_format_address(pod, address),
		    route[0] == '\0' ? "no route" : route);
		return true;
	}
	return false;
}

/*
 * Looks for a more specific route that leads a part of the subnet away from the
 * bridge. Pods of other hosts may have these addresses.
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
	} else {
		reason_set(&found, CAUSE_NONE);
		for (size_t i = 0; i < FAMILIES; i++)
			if (search->gateways[i].family != 0 &&
			    route_find_diversion(links_netlink(),
				&search->gateways[i], search->bridge,
				&diversion))
				reason_set_detail(&found, CAUSE_RANGE_DIVERTED,
				    "%s\t%s",
				    ipnet_format(&diversion.part, part),
				    diversion.route);
		rounds_to_skip = diversion.entries_read / ROUTES_PER_ROUND;
	}
	*why = found;
}

/*
 * IPv4 forwarding is a setting of the interface by which a packet arrives. If
 * it is off for the uplink alone, the pod's packets leave, but the answers are
 * dropped.
 */
static void
find_closed_uplink(const struct search *search, struct reason *why)
{
	const struct ipaddr outside = ipaddr_from_ipv4(OUTSIDE_ADDRESS);
	struct netlink *netlink = links_netlink();
	struct netlink_link link;
	struct ipaddr pod;
	int uplink;

	if (search->pods[IPV4].family == 0)
		return;
	pod = ipnet_address(&search->pods[IPV4]);
	uplink = route_lookup(netlink, pod, outside, search->bridge, NULL);
	if (uplink == ROUTE_NONE || uplink == ROUTE_LOCAL)
		return;
	if (route_lookup(netlink, outside, pod, uplink, NULL) == ROUTE_NONE &&
	    netlink_get_link_by_index(
		netlink, NETLINK_NSID_NONE, uplink, &link) == 0)
		reason_set_detail(why, CAUSE_UPLINK_NO_FORWARDING, "%s\t%s",
		    link.name, link.name);
}

struct route_faults
health_check_routes(
    int bridge, struct subnet subnet, const struct ip6map *ip6map)
{
	struct search search = {bridge, subnet, ip6map};
	struct route_faults faults = {0};

	netlink_list_addresses(links_netlink(), NETLINK_NSID_NONE, bridge,
	    record_gateway, &search);
	link_cache_list(record_pod, &search);
	if (!find_unreachable_pod(&search, &faults.pod)) {
		find_closed_uplink(&search, &faults.pod);
		find_diverted_part(&search, &faults.part);
	}
	return faults;
}
