#include <sys/socket.h>

#include <stdio.h>

#include "weaved/kube/flows/addr_range.h"

#define IPV4_MAPPED_BITS (ADDR_RANGE_BITS - 32)

/* Returns the prefix of this length that contains the address. */
static struct addr_range
addr_range_around(struct ipaddr addr, int length)
{
	struct addr_range addr_range = {addr, addr};

	for (int i = length; i < ADDR_RANGE_BITS; i++) {
		addr_range.low.bytes[i / 8] &= (uint8_t)~(0x80 >> i % 8);
		addr_range.high.bytes[i / 8] |= (uint8_t)(0x80 >> i % 8);
	}
	return addr_range;
}

/* Returns all addresses of the network, or an unset range for length 0. */
static struct addr_range
addr_range_of(struct ipnet net)
{
	struct ipaddr addr;

	if (net.len == 0)
		return (struct addr_range){0};
	if (net.family == AF_INET)
		return addr_range_around(ipaddr_from_ipv4(ipnet_ipv4(&net)),
		    IPV4_MAPPED_BITS + net.len);
	memcpy(addr.bytes, net.bytes, sizeof(addr.bytes));
	return addr_range_around(addr, net.len);
}

void
zones_init(
    struct zones *zones, struct subnet range, const struct ip6map *ip6map)
{
	static const char *const non_public[ZONE_NETWORKS - POD_NETWORKS] = {
	    "10.0.0.0/8", "100.64.0.0/10", "127.0.0.0/8", "169.254.0.0/16",
	    "172.16.0.0/12", "192.168.0.0/16", "224.0.0.0/3", "fc00::/7",
	    "fe80::/10", "ff00::/8"};
	struct ipnet net;

	zones->networks[0] =
	    addr_range_of(ipnet_from_ipv4(range.addr, range.len));
	zones->networks[1] = addr_range_of(ip6map_subnet(ip6map));
	for (size_t i = POD_NETWORKS; i < ZONE_NETWORKS; i++)
		if (ipnet_parse(non_public[i - POD_NETWORKS], &net))
			zones->networks[i] = addr_range_of(net);
}

/*
 * Returns ZONE_PODS for a pod's address, ZONE_PODS plus the index in
 * zones->networks for another listed network, and otherwise ZONE_PUBLIC.
 */
uint8_t
zone_of(const struct zones *zones, struct ipaddr addr)
{
	for (uint8_t i = 0; i < ZONE_NETWORKS; i++)
		if (ipaddr_is_set(zones->networks[i].high) &&
		    addr_range_covers(
			zones->networks[i], (struct addr_range){addr, addr}))
			return i < POD_NETWORKS ? ZONE_PODS : ZONE_PODS + i;
	return ZONE_PUBLIC;
}

bool
zones_is_group(const struct zones *zones, struct ipaddr addr)
{
	return ipaddr_is_group(addr) || ipaddr_ipv4(addr) == UINT32_MAX ||
	    ipaddr_equal(addr, zones->networks[0].high);
}

int
addr_range_prefix_len(struct addr_range addr_range)
{
	for (int i = 0; i < ADDR_RANGE_BITS / 8; i++) {
		const unsigned bits =
		    addr_range.low.bytes[i] ^ addr_range.high.bytes[i];

		if (bits != 0)
			return 8 * i + __builtin_clz(bits << 24);
	}
	return ADDR_RANGE_BITS;
}

struct addr_range
addr_range_prefix(struct addr_range addr_range)
{
	return addr_range_around(
	    addr_range.low, addr_range_prefix_len(addr_range));
}

const char *
addr_range_format(struct addr_range addr_range, char buf[IPNET_STRLEN])
{
	const struct ipaddr first = addr_range_prefix(addr_range).low;
	char text[IPADDR_STRLEN];

	snprintf(buf, IPNET_STRLEN, "%s/%d", ipaddr_format(first, text),
	    addr_range_prefix_len(addr_range) -
		(ipaddr_is_ipv4(first) ? IPV4_MAPPED_BITS : 0));
	return buf;
}

struct addr_range
addr_range_join(struct addr_range a, struct addr_range b)
{
	return (struct addr_range){
	    ipaddr_compare(a.low, b.low) < 0 ? a.low : b.low,
	    ipaddr_compare(a.high, b.high) > 0 ? a.high : b.high};
}

bool
addr_range_covers(struct addr_range outer, struct addr_range inner)
{
	return ipaddr_compare(outer.low, inner.low) <= 0 &&
	    ipaddr_compare(outer.high, inner.high) >= 0;
}

struct ipaddr
addr_after(struct ipaddr addr)
{
	for (size_t i = sizeof(addr.bytes); i-- > 0;)
		if (++addr.bytes[i] != 0)
			break;
	return addr;
}
