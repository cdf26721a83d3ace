#include <string.h>

#include "common/log.h"
#include "common/sort.h"
#include "weaved/netcfg/firewall/range_routes.h"
#include "weaved/netcfg/links/links.h"
#include "weaved/netcfg/nft/subnets.h"

struct search {
	const struct ip6map *ip6map;
	struct ipnet range[2]; /* in each family of the pods */
	size_t nranges;
	int bridge; /* its index, or 0 */
	size_t nexceptions;
	struct range_routes found;
};

static bool
is_exposed_subnet(const struct search *search, const struct ipnet *subnet)
{
	size_t nexposed;
	const struct ctl_expose *exposed = links_exposed(&nexposed);
	struct ipnet nets[2];

	for (size_t i = 0; i < nexposed; i++) {
		const size_t n = ip6map_expand(
		    search->ip6map, exposed[i].addr, exposed[i].len, nets);

		for (size_t j = 0; j < n; j++)
			if (nets[j].len == subnet->len &&
			    ipnet_contains(&nets[j], subnet))
				return true;
	}
	return false;
}

static void
keep(struct search *search, const struct ipnet *dst, int index)
{
	struct range_routes *found = &search->found;

	if (found->n < RANGE_ROUTES_MAX)
		found->list[found->n++] = (struct range_route){*dst, index};
}

static void
keep_exception(struct search *search, const struct netlink_route *route)
{
	if (search->nexceptions++ < RANGE_EXCEPTIONS_MAX)
		keep(search, &route->dst, route->index);
	else
		log_rarely(LOGLEVEL_WARNING,
		    "more than %d routes lead into ipalloc-range, so packets for some are dropped; join them to larger ones",
		    RANGE_EXCEPTIONS_MAX);
}

/* The route may be in any table, because a host can route by source. */
static void
collect_route(void *arg, const struct netlink_route *route)
{
	struct search *search = arg;
	bool is_part = false, is_wider = false;

	search->found.nread++;
	for (size_t i = 0; i < search->nranges; i++) {
		is_part |= subnets_nested(&route->dst, &search->range[i]);
		is_wider |= subnets_nested(&search->range[i], &route->dst);
	}
	if (!is_part && !is_wider)
		return;
	if (search->bridge != 0 && route->index == search->bridge) {
		if (!is_exposed_subnet(search, &route->dst))
			keep(search, &route->dst, RANGE_ROUTE_BRIDGE);
	} else if (is_part)
		keep_exception(search, route);
	else
		keep(search, &route->dst, route->index);
}

static int
compare_routes(const void *left, const void *right)
{
	const struct range_route *a = left, *b = right;
	const int order = memcmp(&a->dst, &b->dst, sizeof(a->dst));

	if (a->dst.len != b->dst.len)
		return b->dst.len - a->dst.len;
	return order != 0 ? order
			  : (a->index > b->index) - (a->index < b->index);
}

void
range_routes_sort(struct range_route *list, size_t n)
{
	sort_array(list, n, sizeof(*list), compare_routes);
}

static bool
is_same(const struct range_routes *a, const struct range_routes *b)
{
	if (a->n != b->n || a->vrf != b->vrf)
		return false;
	for (size_t i = 0; i < a->n; i++)
		if (compare_routes(&a->list[i], &b->list[i]) != 0)
			return false;
	return true;
}

bool
range_routes_read(struct range_routes *routes, struct netlink *netlink,
    const struct settings *set)
{
	static struct search search;
	const struct subnet range = set->ipalloc_range;
	struct netlink_link bridge;
	bool changed;

	if (range.len == 0)
		return false;
	if (netlink_get_link(netlink, set->bridge, &bridge) == -1)
		bridge = (struct netlink_link){0};
	search.ip6map = &set->ip6map;
	search.nranges =
	    ip6map_expand(&set->ip6map, range.addr, range.len, search.range);
	search.bridge = bridge.index;
	search.nexceptions = search.found.n = search.found.nread = 0;
	search.found.vrf = bridge.master;
	if (netlink_list_routes(netlink, collect_route, &search) == -1)
		return false;
	range_routes_sort(search.found.list, search.found.n);
	changed = !is_same(routes, &search.found);
	memcpy(routes->list, search.found.list,
	    search.found.n * sizeof(routes->list[0]));
	routes->n = search.found.n;
	routes->vrf = search.found.vrf;
	routes->nread = search.found.nread;
	return changed;
}
