#include <sys/socket.h>

#include "weave-net/twins.h"

_Static_assert(2 * NETCONF_IPS_MAX <= POD_ADDRESSES_MAX, "room for twins");

static struct ipnet twin_or_none(const struct twins *, const struct ipnet *);
static void add_addresses(const struct call *, struct result *);
static bool has_route(const struct result *, const struct ipnet *);

static struct ipnet
twin_or_none(const struct twins *twins, const struct ipnet *four)
{
	return four->family == AF_INET
	    ? twin_of(twins, ipnet_ipv4(four), four->len)
	    : (struct ipnet){0};
}

static void
add_addresses(const struct call *call, struct result *result)
{
	const struct twins *twins = &call->status.twins;

	for (size_t i = 0, n = result->nips; i < n; i++) {
		struct result_ip twin = result->ips[i];

		twin.address = twin_or_none(twins, &twin.address);
		twin.gateway = call->conf.gateway.family == AF_INET6
		    ? call->conf.gateway
		    : twin_or_none(twins, &twin.gateway);
		if (twin.address.family != 0)
			result->ips[twins->only ? i : result->nips++] = twin;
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
twins_add(
    const struct call *call, struct result *result, struct cni_error *error)
{
	const struct twins *twins = &call->status.twins;
	size_t given = result->nroutes, kept = 0;
	const struct ipnet *gateway = NULL;

	if (call->conf.ipam_type != NULL || twins->prefix.family == 0)
		return 0;
	add_addresses(call, result);
	for (size_t i = 0; i < result->nips && gateway == NULL; i++)
		if (result->ips[i].gateway.family == AF_INET6)
			gateway = &result->ips[i].gateway;
	for (size_t i = 0; i < given; i++) {
		struct netlink_route *route = &result->routes[i], twin = *route;

		if (route->dst.family == AF_INET6) {
			if (route->gw.family == 0 && route->scope == -1 &&
			    gateway != NULL)
				route->gw = *gateway;
			continue;
		}
		twin.dst = route->dst.len == 0
		    ? (struct ipnet){.family = AF_INET6}
		    : twin_or_none(twins, &route->dst);
		twin.gw = route->dst.len == 0 && route->gw.family != 0 &&
			gateway != NULL
		    ? *gateway
		    : twin_or_none(twins, &route->gw);
		if (twin.dst.family == 0 ||
		    (twin.gw.family == 0) != (route->gw.family == 0) ||
		    has_route(result, &twin.dst))
			continue;
		if (result->nroutes == POD_ROUTES_MAX)
			return cni_fail(error, CNI_CONFIG, NULL,
			    "the pod would get more than %d routes",
			    POD_ROUTES_MAX);
		result->routes[result->nroutes++] = twin;
	}
	for (size_t i = 0; i < result->nroutes; i++)
		if (!twins->only || result->routes[i].dst.family == AF_INET6)
			result->routes[kept++] = result->routes[i];
	result->nroutes = kept;
	return 0;
}
