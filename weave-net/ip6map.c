#include <sys/socket.h>

#include "weave-net/ip6map.h"

_Static_assert(2 * NETCONF_IPS_MAX <= POD_ADDRESSES_MAX, "room for IPv6");

static struct ipnet embed_or_none(const struct ip6map *, const struct ipnet *);
static void add_addresses(const struct call *, struct result *);
static bool has_route(const struct result *, const struct ipnet *);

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
add_addresses(const struct call *call, struct result *result)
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

int
ip6map_add(
    const struct call *call, struct result *result, struct cni_error *error)
{
	const struct ip6map *ip6map = &call->status.ip6map;
	size_t nconfigured = result->nroutes, kept = 0;
	const struct ipnet *gateway = NULL;

	if (call->conf.ipam_type != NULL || ip6map->prefix.family == 0)
		return 0;
	add_addresses(call, result);
	for (size_t i = 0; i < result->nips && gateway == NULL; i++)
		if (result->ips[i].gateway.family == AF_INET6)
			gateway = &result->ips[i].gateway;
	for (size_t i = 0; i < nconfigured; i++) {
		struct netlink_route *route = &result->routes[i],
				     route6 = *route;

		/* An IPv6 route needs no mapping, but may need the gateway. */
		if (route->dst.family == AF_INET6) {
			if (route->gw.family == 0 && route->scope == -1 &&
			    gateway != NULL)
				route->gw = *gateway;
			continue;
		}
		/* The default route maps to ::/0, via the IPv6 gateway. */
		route6.dst = route->dst.len == 0
		    ? (struct ipnet){.family = AF_INET6}
		    : embed_or_none(ip6map, &route->dst);
		route6.gw = route->dst.len == 0 && route->gw.family != 0 &&
			gateway != NULL
		    ? *gateway
		    : embed_or_none(ip6map, &route->gw);
		/* Skip duplicates, and routes that cannot be mapped in full. */
		if (route6.dst.family == 0 ||
		    (route6.gw.family == 0) != (route->gw.family == 0) ||
		    has_route(result, &route6.dst))
			continue;
		if (result->nroutes == POD_ROUTES_MAX)
			return cni_fail(error, CNI_CONFIG, NULL,
			    "the pod would get more than %d routes",
			    POD_ROUTES_MAX);
		result->routes[result->nroutes++] = route6;
	}
	/* In an IPv6-only network, drop the IPv4 routes. */
	for (size_t i = 0; i < result->nroutes; i++)
		if (!ip6map->only || result->routes[i].dst.family == AF_INET6)
			result->routes[kept++] = result->routes[i];
	result->nroutes = kept;
	return 0;
}
