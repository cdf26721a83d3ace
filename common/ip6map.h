/*
 * The IPv6 addresses of pods. Each is the mapping of an IPv4 address, which
 * IPAM has made unique: the IPv6 prefix of ipalloc-range, followed by as many
 * low bits of the IPv4 address as fit (compare RFC 6052). With
 * 10.32.0.0/12,fd00:32::/64:
 *
 *	10.40.0.7/12  ->  fd00:32::a28:7/108
 *
 * Only addresses in the IPv4 range have a mapping.
 */
#ifndef COMMON_IP6MAP_H
#define COMMON_IP6MAP_H

#include "common/addr.h"
#include "common/ipnet.h"

#define IP6MAP_PREFIX_BITS 96 /* bits before the embedded IPv4 address */
#define IP6_MTU_MIN 1280 /* below this MTU, a link has no IPv6 */
#define IP6MAP_STRLEN (SUBNET_STRLEN + IPNET_STRLEN)

/*
 * The mapping's parameters, also sent in messages. All zero if pods have no
 * IPv6.
 */
struct ip6map {
	uint32_t range_addr; /* the IPv4 range */
	uint8_t range_len;
	/* 1 for IPv6 only: IPv4 addresses are used only inside IPAM */
	uint8_t only;
	struct ipnet prefix; /* its family is 0 if pods have no IPv6 */
};
_Static_assert(sizeof(struct ip6map) == 24, "no padding");

/*
 * Returns true if the mapping is off, or gives each address of the range a
 * distinct IPv6 address.
 */
bool ip6map_valid(const struct ip6map *ip6map);
/* Writes the range as the setting ipalloc-range has it, and returns buf. */
const char *ip6map_format(const struct ip6map *ip6map, char buf[IP6MAP_STRLEN]);
/*
 * Returns the IPv6 mapping of an IPv4 address. Its prefix length is 96 + len,
 * but not shorter than the prefix. Its family is 0 if the address has no
 * mapping.
 */
struct ipnet ip6_embed(const struct ip6map *ip6map, uint32_t addr, uint8_t len);
/*
 * Returns the subnet of all mapped addresses. Its family is 0 if there are
 * none.
 */
struct ipnet ip6map_subnet(const struct ip6map *ip6map);
/*
 * Returns the IPv4 address that maps to addr, or 0. Fast enough for each frame.
 */
uint32_t ip6_extract(const struct ip6map *ip6map, const uint8_t addr[16]);
/*
 * If *net is a mapped address, replaces it by its IPv4 address and returns
 * true. Otherwise does not change it.
 */
bool ip6_unmap(const struct ip6map *ip6map, struct ipnet *net);
/*
 * Writes the addresses that an interface gets for an IPv4 address: the address,
 * its IPv6 mapping, or both in this order. Returns their number.
 */
size_t ip6map_expand(const struct ip6map *ip6map, uint32_t addr, uint8_t len,
    struct ipnet out[2]);
/* Returns addr for display: its IPv6 mapping in an IPv6-only network. */
struct ipnet ip6map_display_addr(
    const struct ip6map *ip6map, uint32_t addr, uint8_t len);

#endif
