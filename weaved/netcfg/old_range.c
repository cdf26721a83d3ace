/*
 * Retires this host's gateway addresses after ipalloc-range has changed. Pods
 * that were attached before the change still route through the bridge's old
 * address, so it must stay until the last of them is gone.
 *
 *  1. At startup the parent (parent/exposed.c) loads the saved addresses. One
 *     that IPAM assigned gets the origin CTL_ORIGIN_PREVIOUS if it is outside
 *     the pods' subnet or has another prefix length. It stays on the bridge.
 *  2. IPAM assigns the host an address of the new range, which is added.
 *  3. netcfg calls old_range_retire() whenever it updates its findings, at
 *     least every LIMITS_POLL_MS. It warns (CAUSE_OLD_RANGE) while a pod
 *     has an address in an old subnet, with that subnet's prefix length. It
 *     also warns if the pods cannot be listed, so an error removes nothing.
 *  4. The parent removes the old IPv4 addresses, by IMSG_HIDE, once netcfg's
 *     findings no longer have that warning and the bridge has the new
 *     address. It waits for the latter because the two may be the same.
 *  5. netcfg itself removes an old IPv6 address, as soon as no pod is in its
 *     subnet. The parent cannot: its state has only IPv4 addresses, from
 *     which the IPv6 ones are derived with the current prefix. An old one is
 *     recognized on the bridge by its prefix length and host bits.
 *
 * Addresses that the operator has exposed are never removed here.
 *
 * in_use_list() searches only IPv4 ranges, and reports an IPv6 address as the
 * IPv4 address that it embeds. To search an old IPv6 subnet, ip6map_around()
 * makes a mapping from that subnet to 0.0.0.0/len. No pod has a real address
 * there, so every match is an address in the IPv6 subnet.
 */

#include <string.h>

#include "common/log.h"
#include "weaved/netcfg/links/links.h"
#include "weaved/netcfg/old_range.h"

struct old_ip6 {
	const struct ctl_expose *ipv4;
	struct ipnet present; /* current IPv6 address for "ipv4", if any */
	struct ipnet found; /* previous IPv6 address; family 0 if none */
};

static struct {
	uint8_t len; /* prefix length of the previous range */
	bool found;
} search;

/*
 * Looks for a pod of the previous range. That range may overlap the current
 * one, but then their prefix lengths differ.
 */
static void
match_old_pod(const struct imsg_in_use *address)
{
	search.found |= address->addr != 0 && address->len == search.len &&
	    strcmp(address->id, CTL_EXPOSE_ID) != 0;
}

/* Returns true if the range has pods, or if the pods cannot be listed. */
static bool
may_have_pods(struct in_use bridge, struct subnet range)
{
	bridge.range = range;
	bridge.quiet = true;
	bridge.found = match_old_pod;
	search.len = range.len;
	search.found = false;
	return !in_use_list(&bridge) || search.found;
}

/*
 * Maps the subnet of an IPv6 address to 0.0.0.0/len. No pod has such an IPv4
 * address, so a search in that range finds only the IPv6 addresses.
 */
static struct ip6map
ip6map_around(const struct ipnet *address, uint8_t len)
{
	struct ip6map ip6map = {
	    .range_len = len, .only = 1, .prefix = *address};

	ipnet_clear_host_bits(&ip6map.prefix);
	return ip6map;
}

static bool
same_host_bits(uint32_t a, uint32_t b, unsigned prefix_len)
{
	/* The shift discards the network bits. */
	return (uint32_t)((uint64_t)(a ^ b) << prefix_len) == 0;
}

/*
 * Finds a previous IPv6 address for "ipv4". Whatever the prefix, it has the
 * same prefix length and host bits.
 */
static void
match_old_ip6(void *arg, const struct ipnet *address)
{
	struct old_ip6 *old = arg;
	const struct ip6map ip6map = ip6map_around(address, old->ipv4->len);
	struct ipnet unmapped = *address;

	if (address->len != IP6MAP_PREFIX_BITS + old->ipv4->len ||
	    ipnet_equal_address(address, &old->present))
		return;
	if (ip6_unmap(&ip6map, &unmapped) &&
	    same_host_bits(
		ipnet_ipv4(&unmapped), old->ipv4->addr, old->ipv4->len))
		old->found = *address;
}

/*
 * Handles a previous IPv6 address for "ipv4". The saved state has only IPv4
 * addresses, so it must be searched for on the bridge. Returns true if pods
 * may still need that address.
 */
static bool
retire_ip6(
    struct in_use bridge, const struct ctl_expose *ipv4, struct reason *warning)
{
	struct old_ip6 old = {
	    ipv4, ip6_embed(bridge.ip6map, ipv4->addr, ipv4->len)};
	char text[IPNET_STRLEN];
	struct ip6map old_range;

	netlink_list_addresses(bridge.netlink, NETLINK_NSID_NONE, bridge.bridge,
	    match_old_ip6, &old);
	if (old.found.family == 0)
		return false;
	ipnet_format(&old.found, text);
	old_range = ip6map_around(&old.found, ipv4->len);
	bridge.ip6map = &old_range;
	if (may_have_pods(bridge, (struct subnet){0, ipv4->len})) {
		reason_set(warning, CAUSE_OLD_RANGE, text);
		return true;
	}
	if (netlink_delete_address(bridge.netlink, bridge.bridge, &old.found) ==
	    0)
		log_info("removed address %s of this host, because it is no "
			 "longer in ipalloc-range",
		    text);
	return false;
}

bool
old_range_retire(struct reason *warning)
{
	char text[IPNET_STRLEN];
	struct in_use bridge;
	const bool set_up = links_describe(&bridge);
	size_t n;
	const struct ctl_expose *list = links_exposed(&n);
	bool used = false;

	memset(warning, 0, sizeof(*warning));
	for (size_t i = 0; i < n; i++) {
		struct ipnet net = ipnet_from_ipv4(list[i].addr, list[i].len);

		if (set_up && list[i].origin != CTL_ORIGIN_OPERATOR)
			used |= retire_ip6(bridge, &list[i], warning);
		if (list[i].origin != CTL_ORIGIN_PREVIOUS)
			continue;
		ipnet_format(&net, text);
		ipnet_clear_host_bits(&net);
		if (!set_up ||
		    may_have_pods(
			bridge, (struct subnet){ipnet_ipv4(&net), net.len})) {
			reason_set(warning, CAUSE_OLD_RANGE, text);
			used = true;
		}
	}
	return used;
}
