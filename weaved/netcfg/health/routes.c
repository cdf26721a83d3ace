/* Checks the host's routes to and from its pods' subnets; see routes.h. */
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

static void record_gateway(void *, const struct ipnet *);
static void record_pod(void *, const struct netlink_link *);
static bool find_unreachable_pod(const struct search *, struct reason *);
static void find_diverted_part(const struct search *, struct reason *);
static struct ipaddr choose_client(const struct search *);
static void find_closed_uplink(const struct search *, struct reason *);

static void
record_gateway(void *arg, const struct ipnet *address)
{
	struct search *search = arg;
	struct ipnet ipv4 = *address;

	ip6_unmap(&search->set->ip6map, &ipv4);
	if (ipv4.family == AF_INET && search->n < SUBNETS_MAX &&
	    subnet_contains(search->set->ipalloc_range, ipnet_ipv4(&ipv4)))
		search->subnets[search->n++].gateway = *address;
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
		reason_set_detail(why, CAUSE_POD_ROUTE, "%s\t%s",
		    ipnet_format_address(pod, address),
		    route[0] == '\0' ? "no route" : route);
		return true;
	}
	return false;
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
	for (size_t i = 0; i < search->n && found.cause == CAUSE_NONE; i++)
		if (route_find_diversion(links_netlink(),
			&search->subnets[i].gateway, search->bridge,
			&diversion))
			reason_set_detail(&found, CAUSE_RANGE_DIVERTED,
			    "%s\t%s", ipnet_format(&diversion.part, part),
			    diversion.route[0] == '\0' ? "no route"
						       : diversion.route);
	rounds_to_skip = diversion.entries_read / ROUTES_PER_ROUND;
	*why = found;
}

/*
 * Returns an IPv4 address that a pod could have, or an unset one. A gateway
 * also serves other hosts' pods, so it takes an address beside its own.
 */
static struct ipaddr
choose_client(const struct search *search)
{
	for (size_t i = 0; i < search->n; i++) {
		const struct ipnet *gateway = &search->subnets[i].gateway;
		struct ipaddr beside;

		if (gateway->family != AF_INET)
			continue;
		beside = ipaddr_from_ipv4(ipnet_ipv4(gateway) ^ 3);
		if (route_lookup(links_netlink(), (struct ipaddr){0}, beside, 0,
			NULL) == search->bridge)
			return beside;
	}
	return (struct ipaddr){0};
}

/*
 * IPv4 forwarding is a setting of the interface by which a packet arrives. If
 * it is off for the uplink alone, a pod's packets leave, but the answers are
 * dropped.
 */
static void
find_closed_uplink(const struct search *search, struct reason *why)
{
	const struct ipaddr outside = ipaddr_from_ipv4(OUTSIDE_ADDRESS);
	const struct ipaddr pod = choose_client(search);
	struct netlink *netlink = links_netlink();
	struct netlink_link link;
	int uplink;

	if (!ipaddr_is_set(pod))
		return;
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
health_check_routes(int bridge, const struct settings *set)
{
	struct search search = {bridge, set};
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
