/*
 * Lists the addresses at which peers may reach this host. If the daemon listens
 * on one address, that is the only one. Otherwise the list has the stable
 * addresses of the links with a default route, and then those of the other
 * links. Each family may fill half of the list.
 */
#include "weaved/netcfg/uplinks.h"

#include <string.h>

#include "common/net/netlink_lookup.h"
#include "weaved/netcfg/links/link_cache.h"
#include "weaved/privsep/child.h"

struct search {
	struct netlink *netlink;
	bool ipv6; /* the daemon listens by IPv6, too */
	bool routed; /* add_link() is called for a default route */
	size_t count[2]; /* addresses of each family so far */
	struct imsg_uplinks found;
};

static void
add_address(void *arg, struct ipaddr addr)
{
	struct search *search = arg;
	size_t n = search->count[0] + search->count[1];
	bool ipv6 = !ipaddr_is_ipv4(addr);

	for (size_t i = 0; i < n; i++)
		if (ipaddr_equal(search->found.addrs[i], addr))
			return;
	if (!ipaddr_is_dialable(addr) || (ipv6 && !search->ipv6) ||
	    search->count[ipv6] == UPLINKS_MAX / 2)
		return;
	search->count[ipv6]++;
	search->found.addrs[n] = addr;
}

/*
 * Skips bridges, their ports and dummy links unless they have a default route,
 * because they mostly serve containers and Services.
 */
static void
add_link(void *arg, const struct netlink_link *link)
{
	struct search *search = arg;

	if ((link->flags & (IFF_RUNNING | IFF_LOOPBACK)) != IFF_RUNNING ||
	    strcmp(link->name, child_settings()->bridge) == 0)
		return;
	if (search->routed ||
	    (link->master == 0 && strcmp(link->kind, "bridge") != 0 &&
		strcmp(link->kind, "dummy") != 0))
		netlink_list_stable(
		    search->netlink, link->index, add_address, search);
}

static void
add_links(struct search *search)
{
	/* Looking up documentation addresses finds the default routes. */
	const struct ipaddr documentation[] = {
	    IPADDR4(0xcb007101), {{0x20, 0x01, 0x0d, 0xb8, [15] = 1}}};
	struct netlink_route route;
	struct netlink_link link;

	search->routed = true;
	for (size_t i = 0; i < 2; i++)
		if (netlink_lookup(search->netlink, documentation[i], &route) ==
			0 &&
		    netlink_get_link_by_index(search->netlink,
			NETLINK_NSID_NONE, route.index, &link) == 0)
			add_link(search, &link);
	search->routed = false;
	link_cache_list(add_link, search);
}

void
uplinks_report(struct netlink *netlink)
{
	const struct settings *set = child_settings();
	struct search search = {netlink,
	    set->listen.automatic ? set->encryption != CONF_ENCRYPTION_NONE
				  : !ipaddr_is_ipv4(set->listen.addr)};

	if (ipaddr_is_set(set->listen.addr))
		search.found.addrs[0] = set->listen.addr;
	else
		add_links(&search);
	child_publish(IMSG_UPLINKS, &search.found, sizeof(search.found));
}
