#include "weaved/ipc/address_rank.h"

#include <string.h>

/*
 * Without encryption, the operator may rely on frames staying in the network of
 * the configured addresses. That an address is private proves nothing, because
 * a provider's shared network has private addresses, too.
 */
enum address_rank
address_rank(enum address_source source, bool encrypted, bool other_network)
{
	if (source == ADDRESS_GIVEN)
		return RANK_PREFERRED;
	return encrypted || (source == ADDRESS_FOUND && !other_network)
	    ? RANK_BACKUP
	    : RANK_FORBIDDEN;
}

bool
address_is_private(struct ipaddr addr)
{
	/* 10/8, 100.64/10, 172.16/12 and 192.168/16 */
	static const struct subnet blocks[] = {{0x0a000000, 8},
	    {0x64400000, 10}, {0xac100000, 12}, {0xc0a80000, 16}};

	if (!ipaddr_is_ipv4(addr)) /* unique local addresses, fc00::/7 */
		return (addr.bytes[0] & 0xfe) == 0xfc;
	for (size_t i = 0; i < sizeof(blocks) / sizeof(blocks[0]); i++)
		if (subnet_contains(blocks[i], ipaddr_ipv4(addr)))
			return true;
	return false;
}

/* An IPv4 address is in the last 4 of the 16 bytes, so 15 bytes are its /24. */
bool
address_is_near(struct ipaddr a, struct ipaddr b)
{
	return !ipaddr_equal(a, b) &&
	    memcmp(a.bytes, b.bytes, ipaddr_is_ipv4(a) ? 15 : 8) == 0;
}
