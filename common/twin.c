#include <sys/socket.h>

#include <endian.h>
#include <stdio.h>
#include <string.h>

#include "common/twin.h"

#define LOW_AT (TWIN_HIGH_BITS / 8)

static uint32_t low_word(const struct ipnet *);

static uint32_t
low_word(const struct ipnet *net)
{
	uint32_t low;

	memcpy(&low, net->bytes + LOW_AT, sizeof(low));
	return be32toh(low);
}

bool
twins_valid(const struct twins *twins)
{
	const struct ipnet *prefix = &twins->prefix;

	if (prefix->family == 0)
		return twins->only == 0;
	return prefix->family == AF_INET6 && twins->only <= 1 &&
	    twins->range_len > 0 && twins->range_len < 32 &&
	    twins->range_addr << twins->range_len == 0 && prefix->len > 0 &&
	    prefix->len <= TWIN_HIGH_BITS + twins->range_len &&
	    !ipnet_has_host_bits(prefix);
}

const char *
twins_format(const struct twins *twins, char buf[TWINS_STRLEN])
{
	const struct subnet range = {twins->range_addr, twins->range_len};
	char four[SUBNET_STRLEN], six[IPNET_STRLEN];

	snprintf(buf, TWINS_STRLEN, "%s%s%s",
	    twins->only ? "" : subnet_format(range, four),
	    twins->only ? "" : ",", ipnet_format(&twins->prefix, six));
	return buf;
}

struct ipnet
twin_of(const struct twins *twins, uint32_t addr, uint8_t len)
{
	const struct subnet range = {twins->range_addr, twins->range_len};
	struct ipnet twin = twins->prefix;
	uint32_t low;

	if (twin.family == 0 || !subnet_contains(range, addr))
		return (struct ipnet){0};
	if (twin.len > TWIN_HIGH_BITS)
		addr &= UINT32_MAX >> (twin.len - TWIN_HIGH_BITS);
	low = htobe32(low_word(&twin) | addr);
	memcpy(twin.bytes + LOW_AT, &low, sizeof(low));
	if (twin.len < TWIN_HIGH_BITS + len)
		twin.len = (uint8_t)(TWIN_HIGH_BITS + len);
	return twin;
}

struct ipnet
twins_subnet(const struct twins *twins)
{
	return twin_of(twins, twins->range_addr, twins->range_len);
}

uint32_t
twin_ipv4(const struct twins *twins, const uint8_t addr[16])
{
	const struct ipnet *prefix = &twins->prefix;
	uint32_t first = twins->range_addr, low;

	if (prefix->family == 0 || memcmp(addr, prefix->bytes, LOW_AT) != 0)
		return 0;
	if (prefix->len > TWIN_HIGH_BITS)
		first &= UINT32_MAX >> (prefix->len - TWIN_HIGH_BITS);
	memcpy(&low, addr + LOW_AT, sizeof(low));
	low = be32toh(low) ^ (low_word(prefix) | first);
	return low >> (32 - twins->range_len) == 0 ? twins->range_addr | low
						   : 0;
}

bool
twin_undo(const struct twins *twins, struct ipnet *net)
{
	uint32_t addr = twin_ipv4(twins, net->bytes);

	if (net->family != AF_INET6 || addr == 0)
		return false;
	*net = ipnet_from_ipv4(addr,
	    net->len > TWIN_HIGH_BITS ? (uint8_t)(net->len - TWIN_HIGH_BITS)
				      : twins->range_len);
	return true;
}

size_t
twin_expand(
    const struct twins *twins, uint32_t addr, uint8_t len, struct ipnet out[2])
{
	out[0] = twin_shown(twins, addr, len);
	out[1] = twin_of(twins, addr, len);
	return out[0].family == AF_INET && out[1].family != 0 ? 2 : 1;
}

struct ipnet
twin_shown(const struct twins *twins, uint32_t addr, uint8_t len)
{
	const struct ipnet twin = twin_of(twins, addr, len);

	return twins->only && twin.family != 0 ? twin
					       : ipnet_from_ipv4(addr, len);
}
