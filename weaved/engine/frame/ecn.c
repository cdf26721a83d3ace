/* Reads a frame's ECN field, and merges the datagram's into it; see ecn.h. */
#include "weaved/engine/frame/ecn.h"

#include "weaved/engine/frame/inet.h"

#define IPV4_CHECKSUM 10 /* offset in the header */

/* In both versions of IP, the field is in the header's second byte. */
static unsigned
shift(const struct inet *inet)
{
	return inet->ipv6 ? 4 : 0;
}

uint8_t
ecn_get(const uint8_t *data, size_t len)
{
	struct inet inet;

	if (!inet_find_ip(data, len, &inet))
		return ECN_NONE;
	return data[inet.ip + 1] >> shift(&inet) & ECN_MASK;
}

bool
ecn_decapsulate(uint8_t *data, size_t len, uint8_t outer)
{
	struct inet inet;
	uint8_t inner, *ip;
	uint32_t sum;

	if (outer == ECN_NONE || outer == ECN_ECT0)
		return true;
	inner = ecn_get(data, len);
	if (inner == ECN_NONE || !inet_find_ip(data, len, &inet))
		return outer != ECN_CE;
	if (inner == ECN_CE || inner == outer)
		return true;
	ip = data + inet.ip;
	ip[1] ^= (uint8_t)((inner ^ outer) << shift(&inet));
	if (inet.ipv6)
		return true;
	/*
	 * Update the checksum incrementally (RFC 1624), so that a wrong
	 * checksum stays wrong.
	 */
	sum =
	    (uint16_t)~be16dec(ip + IPV4_CHECKSUM) + (0xffffu - inner) + outer;
	sum = (sum & 0xffff) + (sum >> 16);
	be16enc(ip + IPV4_CHECKSUM, ~(sum + (sum >> 16)) & 0xffff);
	return true;
}
