/*
 * The "exposed" addresses, which are this host's own on the bridge, and their
 * routes; see links.h. Each has an IPv4 form, a mapped IPv6 form, or both.
 *
 * If their subnets cover only a part of the pods' range, a "range route" leads
 * the rest to the bridge, too. Packets for containers of other subnets would
 * otherwise be dropped (leaks.c). The parent decides which hosts
 * do without that route (ctl_expose.subnet_only).
 */
#include <sys/socket.h>

#include <errno.h>
#include <linux/rtnetlink.h>
#include <stdio.h>
#include <string.h>

#include "common/log.h"
#include "weaved/netcfg/links/bridge.h"
#include "weaved/netcfg/links/links_internal.h"

/* 169.254/16: automatic addresses, which no operator chose */
#define LINK_LOCAL_HIGH16 0xa9fe
#define RANGE_METRIC 6783 /* tells range routes from the operator's */
#define STALE_MAX 4

struct present {
	/*
	 * for each exposed address: how many of its IPv4 and IPv6 forms the
	 * bridge has
	 */
	size_t count[CTL_EXPOSE_MAX];
};

struct stale_routes {
	struct netlink_route list[STALE_MAX];
	size_t n;
};

/*
 * Sets or removes the MTU on the routes of the exposed addresses. While older
 * pods keep the bridge's MTU large, these routes must keep the host's packets
 * small enough for new pods.
 */
static void
set_route_mtu(void)
{
	bool needed =
	    !links.ports.has_weave_mtu && links.ports.mtu > links.conf.mtu;

	if (!needed && !links.routes_have_mtu)
		return;
	/* Go backwards, so that a subnet's first address stays the source. */
	for (size_t i = links.conf.nexposed; i > 0; i--)
		bridge_set_route_mtu(links.netlink, links.bridge,
		    &links.conf.exposed[i - 1], needed ? links.conf.mtu : 0);
	links.routes_have_mtu = needed;
}

/* Returns true if the subnet of an exposed address has the whole range. */
static bool
subnet_covers_range(void)
{
	const struct ipnet all =
	    ipnet_from_ipv4(links.conf.range.addr, links.conf.range.len);

	for (size_t i = 0; i < links.conf.nexposed; i++) {
		const struct ctl_expose *exposed = &links.conf.exposed[i];
		const struct ipnet own =
		    ipnet_from_ipv4(exposed->addr, exposed->len);

		if (own.len <= all.len && ipnet_contains(&own, &all))
			return true;
	}
	return false;
}

/* Returns how many range routes are needed, and their destinations. */
static size_t
list_range_routes(struct ipnet nets[2])
{
	const struct subnet range = links.conf.range;

	if (range.len == 0 || links.conf.nexposed == 0 || subnet_covers_range())
		return 0;
	for (size_t i = 0; i < links.conf.nexposed; i++)
		if (links.conf.exposed[i].subnet_only)
			return 0;
	return ip6map_expand(&links.conf.ip6map, range.addr, range.len, nets);
}

/* In a VRF, the bridge's routes are not in the main table. */
static bool
uses_main_table(void)
{
	struct netlink_link bridge;

	return netlink_get_link(links.netlink, links.conf.bridge, &bridge) ==
	    0 &&
	    bridge.master == 0;
}

static void
add_range_routes(void)
{
	struct ipnet nets[2];
	const size_t n = list_range_routes(nets);

	for (size_t i = 0; i < n && uses_main_table(); i++)
		netlink_add_route(links.netlink,
		    &(struct netlink_route){.dst = nets[i],
			.index = links.bridge,
			.scope = -1,
			.priority = RANGE_METRIC});
}

static void
collect_stale_route(void *arg, const struct netlink_route *route)
{
	struct stale_routes *stale = arg;
	struct ipnet nets[2];

	if (route->index != links.bridge || route->table != RT_TABLE_MAIN ||
	    route->priority != RANGE_METRIC || stale->n == STALE_MAX)
		return;
	for (size_t n = list_range_routes(nets); n-- > 0;)
		if (memcmp(&route->dst, &nets[n], sizeof(nets[n])) == 0)
			return;
	stale->list[stale->n++] = *route;
}

void
exposed_update_range_routes(void)
{
	struct stale_routes stale = {0};

	add_range_routes();
	netlink_list_routes(links.netlink, collect_stale_route, &stale);
	for (size_t i = 0; i < stale.n; i++)
		bridge_delete_route(links.netlink, &stale.list[i]);
}

/* Adds the address to the bridge, in its IPv4 and mapped IPv6 forms. */
static bool
put_address(const struct ctl_expose *address, struct reason *why)
{
	struct ipnet nets[2];
	size_t n = ip6map_expand(
	    &links.conf.ip6map, address->addr, address->len, nets);
	struct netlink_link bridge;
	char text[IPNET_STRLEN];

	/*
	 * Add the IPv6 address first: if IPv6 is off, that fails before
	 * anything has changed.
	 */
	while (n-- > 0) {
		if (netlink_add_address(
			links.netlink, links.bridge, &nets[n]) == 0)
			continue;
		reason_set(why, CAUSE_ADDRESS_ADD, ipnet_format(&nets[n], text),
		    links.conf.bridge, strerror(errno));
		return false;
	}
	/*
	 * Send a gratuitous ARP: another host may have had the address until
	 * now.
	 */
	if (netlink_get_link(links.netlink, links.conf.bridge, &bridge) == -1 ||
	    netlink_announce(links.netlink, &bridge) == -1)
		log_warn_errno(
		    "other hosts may not find the address %s immediately, "
		    "because weaved cannot send a gratuitous ARP packet",
		    ipnet_format(nets, text));
	return true;
}

static bool
drop_address(const struct ctl_expose *address, struct reason *why)
{
	struct ipnet nets[2];
	size_t n = ip6map_expand(
	    &links.conf.ip6map, address->addr, address->len, nets);
	char text[IPNET_STRLEN];

	while (n-- > 0) {
		if (netlink_delete_address(
			links.netlink, links.bridge, &nets[n]) == 0 ||
		    errno == EADDRNOTAVAIL || errno == ENODEV)
			continue;
		reason_set(why, CAUSE_ADDRESS_REMOVE,
		    ipnet_format(&nets[n], text), links.conf.bridge,
		    strerror(errno));
		return false;
	}
	return true;
}

static struct ctl_expose *
find_exposed(const struct ctl_expose *address)
{
	for (size_t i = 0; i < links.conf.nexposed; i++)
		if (links.conf.exposed[i].addr == address->addr)
			return &links.conf.exposed[i];
	return NULL;
}

bool
links_find_exposed(const struct ctl_expose *address, struct ctl_expose *present)
{
	const struct ctl_expose *known = find_exposed(address);

	if (known != NULL)
		*present = *known;
	return known != NULL;
}

const struct ctl_expose *
links_exposed(size_t *n)
{
	*n = links.conf.nexposed;
	return links.conf.exposed;
}

/*
 * Gives the bridge this address. If the bridge has it already, but with another
 * prefix length, replaces the prefix length.
 */
bool
links_expose(const struct ctl_expose *address, struct reason *why)
{
	struct ctl_expose *known = find_exposed(address);

	if (known == NULL && links.conf.nexposed == CTL_EXPOSE_MAX) {
		reason_set(
		    why, CAUSE_EXPOSED_MAX, DETAIL("%d", CTL_EXPOSE_MAX));
		return false;
	}
	if (known != NULL && known->len != address->len &&
	    !drop_address(known, why))
		return false;
	if (!put_address(address, why))
		return false;
	if (known == NULL)
		known = &links.conf.exposed[links.conf.nexposed++];
	*known = *address;
	add_range_routes();
	return true;
}

static bool
hide_all(struct reason *why)
{
	while (links.conf.nexposed > 0) {
		if (!drop_address(
			&links.conf.exposed[links.conf.nexposed - 1], why))
			return false;
		links.conf.nexposed--;
	}
	exposed_update_range_routes();
	return true;
}

bool
links_hide(const struct ctl_expose *address, struct reason *why)
{
	struct ctl_expose *known;
	char text[IPV4_STRLEN];

	if (address->addr == 0)
		return hide_all(why);
	if ((known = find_exposed(address)) == NULL) {
		reason_set(
		    why, CAUSE_NOT_EXPOSED, ipv4_format(address->addr, text));
		return false;
	}
	if (!drop_address(known, why))
		return false;
	*known = links.conf.exposed[--links.conf.nexposed];
	exposed_update_range_routes();
	return true;
}

/* Converts an address of the bridge. Returns false if it is none to expose. */
static bool
read_unexposed(const struct ipnet *net, struct ctl_expose *address)
{
	struct ipnet ipv4 = *net;

	ip6_unmap(&links.conf.ip6map, &ipv4);
	if (ipv4.family != AF_INET)
		return false;
	*address = (struct ctl_expose){ipnet_ipv4(&ipv4), ipv4.len};
	return ctl_expose_ok(address) &&
	    address->addr >> 16 != LINK_LOCAL_HIGH16 &&
	    find_exposed(address) == NULL;
}

static void
keep_unexposed(void *arg, const struct ipnet *net)
{
	struct ctl_expose address, *found = arg;

	if (read_unexposed(net, &address))
		*found = address;
}

bool
links_find_unexposed(struct ctl_expose *address)
{
	*address = (struct ctl_expose){0};
	netlink_list_addresses(links.netlink, NETLINK_NSID_NONE, links.bridge,
	    keep_unexposed, address);
	return address->addr != 0;
}

/*
 * Takes over an address that Weave Net, or a daemon whose state is lost, left
 * on the bridge.
 */
static void
adopt_address(void *arg, const struct ipnet *net)
{
	struct ctl_expose address;

	if (!read_unexposed(net, &address) ||
	    links.conf.nexposed == CTL_EXPOSE_MAX)
		return;
	links.conf.exposed[links.conf.nexposed++] = address;
	links.conf.adopted(&address);
}

void
exposed_adopt(void)
{
	netlink_list_addresses(links.netlink, NETLINK_NSID_NONE, links.bridge,
	    adopt_address, NULL);
}

static void
count_present(void *arg, const struct ipnet *net)
{
	struct present *present = arg;
	struct ipnet nets[2];

	for (size_t i = 0; i < links.conf.nexposed; i++) {
		const struct ctl_expose *exposed = &links.conf.exposed[i];
		size_t n = ip6map_expand(
		    &links.conf.ip6map, exposed->addr, exposed->len, nets);

		while (n-- > 0)
			if (memcmp(net, &nets[n], sizeof(*net)) == 0)
				present->count[i]++;
	}
}

/* "present" counts the forms of the address that the bridge has. */
static void
restore_address(const struct ctl_expose *address, size_t present)
{
	char text[CAUSE_TEXT_MAX];
	struct ipnet nets[2];
	struct reason why;

	if (present ==
	    ip6map_expand(
		&links.conf.ip6map, address->addr, address->len, nets))
		return;
	if (put_address(address, &why)) {
		if (links.setup_done)
			log_warn("%s had lost an address; added it again",
			    links.conf.bridge);
		return;
	}
	log_rarely(LOGLEVEL_ERROR, "%s", reason_text(&why, text));
	/* IPv4 can work although IPv6 has been switched off. */
	if (present == 0 && nets[0].family == AF_INET)
		netlink_add_address(links.netlink, links.bridge, &nets[0]);
}

void
exposed_restore(void)
{
	struct present present = {0};

	if (netlink_list_addresses(links.netlink, NETLINK_NSID_NONE,
		links.bridge, count_present, &present) == -1) {
		log_warn_errno(
		    "cannot list the addresses of %s", links.conf.bridge);
		return;
	}
	for (size_t i = 0; i < links.conf.nexposed; i++)
		restore_address(&links.conf.exposed[i], present.count[i]);
	set_route_mtu();
	add_range_routes();
}

/* Returns true if the route for this address of the bridge was missing. */
static bool
restore_route(const struct ipnet *address)
{
	char text[IPNET_STRLEN];

	if (bridge_add_route(links.netlink, links.bridge, address) == -1)
		return false;
	log_warn("%s had lost the route for %s; added it again",
	    links.conf.bridge, ipnet_format(address, text));
	return true;
}

void
links_restore_routes(void)
{
	struct ipnet nets[2];
	bool restored = false;

	if (!uses_main_table())
		return;
	add_range_routes();
	for (size_t i = 0; i < links.conf.nexposed; i++) {
		const struct ctl_expose *exposed = &links.conf.exposed[i];
		size_t n = ip6map_expand(
		    &links.conf.ip6map, exposed->addr, exposed->len, nets);

		/* The kernel makes no route for a single address. */
		while (exposed->len < 32 && n-- > 0)
			restored |= restore_route(&nets[n]);
	}
	if (restored)
		set_route_mtu();
}
