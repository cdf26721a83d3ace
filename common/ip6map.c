/*
 * Maps pods' IPv4 addresses to IPv6 and back; see ip6map.h. The IPv4 address
 * goes into the low 32 bits. A prefix longer than 96 bits reaches into these
 * bits, and replaces the leading bits of the IPv4 address. Those are the same
 * in the whole range, so the mapping can be reversed.
 */
#include <sys/socket.h>

#include <endian.h>
#include <stdio.h>
#include <string.h>

#include "common/ip6map.h"

/* offset of the embedded IPv4 address, bytes */
#define EMBED_OFFSET (IP6MAP_PREFIX_BITS / 8)

static uint32_t
low_word(const struct ipnet *net)
{
	uint32_t low;

	memcpy(&low, net->bytes + EMBED_OFFSET, sizeof(low));
	return be32toh(low);
}

bool
ip6map_valid(const struct ip6map *ip6map)
{
	const struct ipnet *prefix = &ip6map->prefix;

	if (prefix->family == 0)
		return ip6map->only == 0;
	if (prefix->family != AF_INET6 || ip6map->only > 1)
		return false;
	/* The IPv4 range must be a subnet, without host bits. */
	if (ip6map->range_len == 0 || ip6map->range_len >= 32 ||
	    ip6map->range_addr << ip6map->range_len != 0)
		return false;
	/* The prefix must leave room for all host bits of the range. */
	return prefix->len > 0 &&
	    prefix->len <= IP6MAP_PREFIX_BITS + ip6map->range_len &&
	    !ipnet_has_host_bits(prefix);
}

const char *
ip6map_format(const struct ip6map *ip6map, char buf[IP6MAP_STRLEN])
{
	const struct subnet range = {ip6map->range_addr, ip6map->range_len};
	char range_text[SUBNET_STRLEN], prefix_text[IPNET_STRLEN];

	snprintf(buf, IP6MAP_STRLEN, "%s%s%s",
	    ip6map->only ? "" : subnet_format(range, range_text),
	    ip6map->only ? "" : ",",
	    ipnet_format(&ip6map->prefix, prefix_text));
	return buf;
}

struct ipnet
ip6_embed(const struct ip6map *ip6map, uint32_t addr, uint8_t len)
{
	const struct subnet range = {ip6map->range_addr, ip6map->range_len};
	struct ipnet addr6 = ip6map->prefix;
	uint32_t low;

	if (addr6.family == 0 || !subnet_contains(range, addr))
		return (struct ipnet){0};
	if (addr6.len > IP6MAP_PREFIX_BITS)
		addr &= UINT32_MAX >> (addr6.len - IP6MAP_PREFIX_BITS);
	low = htobe32(low_word(&addr6) | addr);
	memcpy(addr6.bytes + EMBED_OFFSET, &low, sizeof(low));
	if (addr6.len < IP6MAP_PREFIX_BITS + len)
		addr6.len = (uint8_t)(IP6MAP_PREFIX_BITS + len);
	return addr6;
}

struct ipnet
ip6map_subnet(const struct ip6map *ip6map)
{
	return ip6_embed(ip6map, ip6map->range_addr, ip6map->range_len);
}

uint32_t
ip6_extract(const struct ip6map *ip6map, const uint8_t addr[16])
{
	const struct ipnet *prefix = &ip6map->prefix;
	uint32_t first = ip6map->range_addr, low;

	if (prefix->family == 0 ||
	    memcmp(addr, prefix->bytes, EMBED_OFFSET) != 0)
		return 0;
	if (prefix->len > IP6MAP_PREFIX_BITS)
		first &= UINT32_MAX >> (prefix->len - IP6MAP_PREFIX_BITS);
	memcpy(&low, addr + EMBED_OFFSET, sizeof(low));
	/* For a mapped address, this leaves only the host bits of the range. */
	low = be32toh(low) ^ (low_word(prefix) | first);
	return low >> (32 - ip6map->range_len) == 0 ? ip6map->range_addr | low
						    : 0;
}

bool
ip6_unmap(const struct ip6map *ip6map, struct ipnet *net)
{
	uint32_t addr = ip6_extract(ip6map, net->bytes);

	if (net->family != AF_INET6 || addr == 0)
		return false;
	*net = ipnet_from_ipv4(addr,
	    net->len > IP6MAP_PREFIX_BITS
		? (uint8_t)(net->len - IP6MAP_PREFIX_BITS)
		: ip6map->range_len);
	return true;
}

size_t
ip6map_expand(const struct ip6map *ip6map, uint32_t addr, uint8_t len,
    struct ipnet out[2])
{
	out[0] = ip6map_display_addr(ip6map, addr, len);
	out[1] = ip6_embed(ip6map, addr, len);
	return out[0].family == AF_INET && out[1].family != 0 ? 2 : 1;
}

struct ipnet
ip6map_display_addr(const struct ip6map *ip6map, uint32_t addr, uint8_t len)
{
	const struct ipnet addr6 = ip6_embed(ip6map, addr, len);

	return ip6map->only && addr6.family != 0 ? addr6
						 : ipnet_from_ipv4(addr, len);
}
