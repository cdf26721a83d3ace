#include <sys/socket.h>

#include <stdio.h>

#include "weaved/kube/flows/span.h"

#define IPV4_SKIPPED (SPAN_BITS - 32)

static struct span span_around(struct ipaddr, int);
static struct span span_of(struct ipnet);

static struct span
span_around(struct ipaddr addr, int length)
{
	struct span span = {addr, addr};

	for (int i = length; i < SPAN_BITS; i++) {
		span.low.bytes[i / 8] &= (uint8_t)~(0x80 >> i % 8);
		span.high.bytes[i / 8] |= (uint8_t)(0x80 >> i % 8);
	}
	return span;
}

static struct span
span_of(struct ipnet net)
{
	struct ipaddr addr;

	if (net.len == 0)
		return (struct span){0};
	if (net.family == AF_INET)
		return span_around(
		    ipaddr_from_ipv4(ipnet_ipv4(&net)), IPV4_SKIPPED + net.len);
	memcpy(addr.bytes, net.bytes, sizeof(addr.bytes));
	return span_around(addr, net.len);
}

void
zones_init(struct zones *zones, struct subnet range, const struct twins *twins)
{
	static const char *const private[ZONE_NETWORKS - 2] = {"10.0.0.0/8",
	    "100.64.0.0/10", "127.0.0.0/8", "169.254.0.0/16", "172.16.0.0/12",
	    "192.168.0.0/16", "224.0.0.0/3", "fc00::/7", "fe80::/10",
	    "ff00::/8"};
	struct ipnet net;

	zones->networks[0] = span_of(ipnet_from_ipv4(range.addr, range.len));
	zones->networks[1] = span_of(twins_subnet(twins));
	for (size_t i = 2; i < ZONE_NETWORKS; i++)
		if (ipnet_parse(private[i - 2], &net))
			zones->networks[i] = span_of(net);
}

uint8_t
zone_of(const struct zones *zones, struct ipaddr addr)
{
	for (uint8_t i = 0; i < ZONE_NETWORKS; i++)
		if (ipaddr_is_set(zones->networks[i].high) &&
		    span_covers(zones->networks[i], (struct span){addr, addr}))
			return i < 2 ? ZONE_PODS : ZONE_PODS + i;
	return ZONE_PUBLIC;
}

int
span_length(struct span span)
{
	for (int i = 0; i < SPAN_BITS / 8; i++) {
		const unsigned bits = span.low.bytes[i] ^ span.high.bytes[i];

		if (bits != 0)
			return 8 * i + __builtin_clz(bits << 24);
	}
	return SPAN_BITS;
}

struct span
span_prefix(struct span span)
{
	return span_around(span.low, span_length(span));
}

const char *
span_format(struct span span, char buf[IPNET_STRLEN])
{
	const struct ipaddr first = span_prefix(span).low;
	char text[IPADDR_STRLEN];

	snprintf(buf, IPNET_STRLEN, "%s/%d", ipaddr_format(first, text),
	    span_length(span) - (ipaddr_is_ipv4(first) ? IPV4_SKIPPED : 0));
	return buf;
}

struct span
span_join(struct span a, struct span b)
{
	return (struct span){ipaddr_compare(a.low, b.low) < 0 ? a.low : b.low,
	    ipaddr_compare(a.high, b.high) > 0 ? a.high : b.high};
}

bool
span_covers(struct span outer, struct span inner)
{
	return ipaddr_compare(outer.low, inner.low) <= 0 &&
	    ipaddr_compare(outer.high, inner.high) >= 0;
}

struct ipaddr
span_next(struct ipaddr addr)
{
	for (size_t i = sizeof(addr.bytes); i-- > 0;)
		if (++addr.bytes[i] != 0)
			break;
	return addr;
}
