/* Checks an address range against this host's routes and name servers. */
#include <errno.h>
#include <linux/rtnetlink.h>
#include <stdio.h>
#include <string.h>

#include "common/net/netcheck.h"

/*
 * Routes with a shorter prefix are parts of a default route, as 0.0.0.0/1 and
 * 128.0.0.0/1 of a VPN. No real network is that large.
 */
#define ROUTE_PREFIX_MIN 8

struct search {
	struct ipnet range;
	uint8_t shortest; /* routes with a shorter prefix do not count */
	int bridge; /* bridge's interface index, or 0 without a bridge */
	bool found;
	struct ipnet route;
};

static void route_cb(void *, const struct netlink_route *);
static bool is_free(
    struct netlink *, struct ipnet, uint8_t, const char *, char *, size_t);

static void
route_cb(void *arg, const struct netlink_route *route)
{
	struct search *search = arg;

	if (search->found || route->table != RT_TABLE_MAIN ||
	    route->dst.len < search->shortest ||
	    (search->bridge != 0 && route->index == search->bridge))
		return;
	if (!ipnet_contains(&search->range, &route->dst) &&
	    !ipnet_contains(&route->dst, &search->range))
		return;
	search->found = true;
	search->route = route->dst;
}

static bool
is_free(struct netlink *netlink, struct ipnet range, uint8_t shortest,
    const char *bridge, char *error, size_t size)
{
	struct search search = {.range = range, .shortest = shortest};
	char text[IPNET_STRLEN], ours[IPNET_STRLEN];
	struct netlink_link link;

	if (netlink_get_link(netlink, bridge, &link) == 0)
		search.bridge = link.index;
	if (netlink_list_routes(netlink, route_cb, &search) == -1) {
		snprintf(error, size, "cannot read the routes of this host: %s",
		    strerror(errno));
		return false;
	}
	if (search.found)
		snprintf(error, size,
		    "Network %s overlaps with existing route %s on host",
		    ipnet_format(&search.range, ours),
		    ipnet_format(&search.route, text));
	return !search.found;
}

bool
netcheck(struct netlink *netlink, struct subnet range, const char *bridge,
    char *error, size_t size)
{
	return is_free(netlink, ipnet_from_ipv4(range.addr, range.len),
	    ROUTE_PREFIX_MIN, bridge, error, size);
}

bool
netcheck_configured(struct netlink *netlink, struct subnet range,
    const struct ip6map *ip6map, const char *bridge, char *error, size_t size)
{
	char why[256];
	bool ok = true;

	if (!ip6map->only)
		ok = netcheck(netlink, range, bridge, why, sizeof(why));
	/*
	 * For IPv6, ignore shorter prefixes: a route to the whole site often
	 * covers ours.
	 */
	if (ok && ip6map->prefix.family != 0)
		ok = is_free(netlink, ip6map_subnet(ip6map), ip6map->prefix.len,
		    bridge, why, sizeof(why));
	if (ok)
		return true;
	snprintf(error, size,
	    "ipalloc-range: %s; use another range, the same on all hosts", why);
	return false;
}

/*
 * With systemd-resolved, /etc/resolv.conf names only the local stub resolver.
 */
uint32_t
netcheck_find_name_server(struct subnet subnet)
{
	static const char *const paths[] = {
	    "/etc/resolv.conf", "/run/systemd/resolve/resolv.conf"};
	char line[256], text[IPV4_STRLEN];
	uint32_t found = 0, addr;

	for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
		FILE *file = fopen(paths[i], "re");

		if (file == NULL)
			continue;
		while (found == 0 && fgets(line, sizeof(line), file) != NULL)
			if (sscanf(line, "nameserver %15[0-9.]", text) == 1 &&
			    ipv4_parse(text, &addr) &&
			    subnet_contains(subnet, addr))
				found = addr;
		fclose(file);
	}
	return found;
}

bool
netcheck_name_servers(struct subnet range, char *error, size_t size)
{
	char ours[SUBNET_STRLEN], text[IPV4_STRLEN];
	uint32_t server = netcheck_find_name_server(range);

	if (server != 0)
		snprintf(error, size,
		    "the range %s covers this host's name server %s; use "
		    "another ipalloc-range, the same on all hosts",
		    subnet_format(range, ours), ipv4_format(server, text));
	return server == 0;
}
