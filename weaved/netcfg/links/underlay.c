#include "weaved/netcfg/links/underlay.h"

#include <sys/param.h>
#include <sys/socket.h>

#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "common/net/netlink_lookup.h"
#include "common/sort.h"
#include "weaved/netcfg/links/link_cache.h"
#include "weaved/weaved.h"

/* Encapsulation overhead, bytes (protocol-weave.md 7.1). */
#define OVERHEAD_PLAIN 62
#define OVERHEAD_ENCRYPTED 86
#define OVERHEAD_IPV6 20 /* additional overhead with IPv6 */
#define ADDRESSES_MAX 65536

struct addresses {
	struct ipaddr *list;
	size_t n;
	bool incomplete;
};

struct search {
	struct netlink *netlink;
	int bridge;
	bool ipv6; /* the daemon listens on an address of IPv6 */
	/* smallest result of link_payload_mtu() so far, or 0 */
	uint32_t payload_mtu;
};

static struct addresses known; /* sorted */

static void
add_address(void *arg, const struct ipnet *net)
{
	struct addresses *addresses = arg;
	struct ipaddr addr = ipnet_address(net), *added;

	if (!ipaddr_is_dialable(addr))
		return;
	added = ARRAY_APPEND(addresses->list, addresses->n, ADDRESSES_MAX);
	if (added == NULL)
		addresses->incomplete = true;
	else
		*added = addr;
}

/*
 * Returns the link's MTU, less the IPv6 overhead if peers must use IPv6.
 * Returns 0 if the mesh cannot run over the link.
 */
static uint32_t
link_payload_mtu(const struct search *search, const struct netlink_link *link)
{
	struct addresses addresses = {0};
	uint32_t payload_mtu = link->mtu - OVERHEAD_IPV6;

	if ((link->flags & (IFF_UP | IFF_LOOPBACK)) != IFF_UP ||
	    link->master == search->bridge || link->index == search->bridge)
		return 0;
	netlink_list_addresses(search->netlink, NETLINK_NSID_NONE, link->index,
	    add_address, &addresses);
	for (size_t i = 0; i < addresses.n; i++)
		if (ipaddr_is_ipv4(addresses.list[i]) && !search->ipv6)
			payload_mtu = link->mtu;
	free(addresses.list);
	return addresses.n == 0 ? 0 : payload_mtu;
}

static void
lower_to_link_mtu(void *arg, const struct netlink_link *link)
{
	struct search *search = arg;
	uint32_t payload_mtu = link_payload_mtu(search, link);

	if (payload_mtu != 0 &&
	    (search->payload_mtu == 0 || payload_mtu < search->payload_mtu))
		search->payload_mtu = payload_mtu;
}

uint32_t
underlay_mtu(
    struct netlink *netlink, int bridge, struct ipaddr listen, bool encrypted)
{
	/*
	 * The documentation addresses 203.0.113.1 and 2001:db8::1 find the
	 * default routes.
	 */
	const struct ipaddr destinations[] = {
	    listen, IPADDR4(0xcb007101), {{0x20, 0x01, 0x0d, 0xb8, [15] = 1}}};
	const size_t ndestinations =
	    sizeof(destinations) / sizeof(destinations[0]);
	uint32_t overhead = encrypted ? OVERHEAD_ENCRYPTED : OVERHEAD_PLAIN;
	struct search search = {netlink, bridge,
	    ipaddr_is_set(listen) && !ipaddr_is_ipv4(listen), 0};
	struct netlink_route route;
	struct netlink_link link;

	for (size_t i = 0; i < ndestinations && search.payload_mtu == 0; i++)
		if (ipaddr_is_dialable(destinations[i]) &&
		    netlink_lookup(netlink, destinations[i], &route) == 0 &&
		    netlink_get_link_by_index(
			netlink, NETLINK_NSID_NONE, route.index, &link) == 0)
			lower_to_link_mtu(&search, &link);
	if (search.payload_mtu == 0)
		link_cache_list(lower_to_link_mtu, &search);
	if (search.payload_mtu == 0)
		return 0;
	return MIN(
	    MAX(search.payload_mtu, MTU_MIN + overhead) - overhead, MTU_MAX);
}

static int
compare(const void *a, const void *b)
{
	return ipaddr_compare(
	    *(const struct ipaddr *)a, *(const struct ipaddr *)b);
}

static bool
has(const struct addresses *addresses, const struct ipaddr *addr)
{
	return addresses->n > 0 &&
	    bsearch(addr, addresses->list, addresses->n, sizeof(*addr),
		compare) != NULL;
}

bool
underlay_report_changes(
    struct netlink *netlink, void (*changed)(struct ipaddr, bool))
{
	struct addresses current = {0};

	if (netlink_list_sources(netlink, add_address, &current) == -1 ||
	    current.incomplete) {
		free(current.list);
		return false;
	}
	sort_array(current.list, current.n, sizeof(*current.list), compare);
	for (size_t i = 0; i < known.n; i++)
		if (!has(&current, &known.list[i]))
			changed(known.list[i], true);
	for (size_t i = 0; i < current.n; i++)
		if (!has(&known, &current.list[i]))
			changed(current.list[i], false);
	free(known.list);
	known = current;
	return true;
}
