/*
 * Adds IPv6 to a result, in three steps: addresses, routes, and in an IPv6-only
 * network the removal of the IPv4 routes. See ip6map.h.
 */
#include <sys/socket.h>

#include "weave-net/ip6map.h"

_Static_assert(2 * NETCONF_IPS_MAX <= POD_ADDRESSES_MAX, "room for IPv6");

/* Returns the IPv6 mapping of an IPv4 address, or family 0 if there is none. */
static struct ipnet
embed_or_none(const struct ip6map *ip6map, const struct ipnet *ipv4)
{
	return ipv4->family == AF_INET
	    ? ip6_embed(ip6map, ipnet_ipv4(ipv4), ipv4->len)
	    : (struct ipnet){0};
}

/*
 * Appends the mapping of each address. In an IPv6-only network, the mapping
 * replaces the address.
 */
static void
map_addresses(const struct call *call, struct result *result)
{
	const struct ip6map *ip6map = &call->status.ip6map;

	for (size_t i = 0, n = result->nips; i < n; i++) {
		struct result_ip ip6 = result->ips[i];

		ip6.address = embed_or_none(ip6map, &ip6.address);
		ip6.gateway = call->conf.gateway.family == AF_INET6
		    ? call->conf.gateway
		    : embed_or_none(ip6map, &ip6.gateway);
		if (ip6.address.family != 0)
			result->ips[ip6map->only ? i : result->nips++] = ip6;
	}
}

static bool
has_route(const struct result *result, const struct ipnet *dst)
{
	for (size_t i = 0; i < result->nroutes; i++)
		if (result->routes[i].dst.len == dst->len &&
		    ipnet_equal_address(&result->routes[i].dst, dst))
			return true;
	return false;
}

/* Returns the first IPv6 gateway of the result's addresses, or NULL. */
static const struct ipnet *
find_gateway6(const struct result *result)
{
	for (size_t i = 0; i < result->nips; i++)
		if (result->ips[i].gateway.family == AF_INET6)
			return &result->ips[i].gateway;
	return NULL;
}

/*
 * Sets *route6 to the mapping of an IPv4 route. Returns false if its
 * destination or gateway has no mapping. The default route maps to ::/0, via
 * "gateway6" unless that is NULL.
 */
static bool
map_route(const struct ip6map *ip6map, const struct netlink_route *route,
    const struct ipnet *gateway6, struct netlink_route *route6)
{
	const bool is_default = route->dst.len == 0;
	const bool has_gateway = route->gw.family != 0;

	*route6 = *route;
	if (is_default)
		route6->dst = (struct ipnet){.family = AF_INET6};
	else
		route6->dst = embed_or_none(ip6map, &route->dst);
	if (is_default && has_gateway && gateway6 != NULL)
		route6->gw = *gateway6;
	else
		route6->gw = embed_or_none(ip6map, &route->gw);
	if (has_gateway && route6->gw.family == 0)
		return false;
	return route6->dst.family != 0;
}

/*
 * Appends the mapping of each IPv4 route, unless the result has a route to that
 * destination. Gives the IPv6 gateway to each IPv6 route that names neither a
 * gateway nor a scope.
 */
static int
map_routes(
    const struct ip6map *ip6map, struct result *result, struct cni_error *error)
{
	const struct ipnet *gateway6 = find_gateway6(result);
	const size_t nconfigured = result->nroutes;

	for (size_t i = 0; i < nconfigured; i++) {
		struct netlink_route *route = &result->routes[i], route6;

		if (route->dst.family == AF_INET6) {
			if (route->gw.family == 0 && route->scope == -1 &&
			    gateway6 != NULL)
				route->gw = *gateway6;
			continue;
		}
		if (!map_route(ip6map, route, gateway6, &route6) ||
		    has_route(result, &route6.dst))
			continue;
		if (result->nroutes == POD_ROUTES_MAX)
			return cni_fail(error, CNI_CONFIG, NULL,
			    "the pod would get more than %d routes",
			    POD_ROUTES_MAX);
		result->routes[result->nroutes++] = route6;
	}
	return 0;
}

static void
drop_ipv4_routes(struct result *result)
{
	size_t kept = 0;

	for (size_t i = 0; i < result->nroutes; i++)
		if (result->routes[i].dst.family == AF_INET6)
			result->routes[kept++] = result->routes[i];
	result->nroutes = kept;
}

int
ip6map_apply(
    const struct call *call, struct result *result, struct cni_error *error)
{
	const struct ip6map *ip6map = &call->status.ip6map;

	if (call->conf.ipam_type != NULL || ip6map->prefix.family == 0)
		return 0;
	map_addresses(call, result);
	if (map_routes(ip6map, result, error) == -1)
		return -1;
	if (ip6map->only)
		drop_ipv4_routes(result);
	return 0;
}
