/* Finds the headers of IP, TCP and UDP in a frame; see inet.h. */
#include "weaved/engine/frame/inet.h"

#include "weaved/engine/frame/checksum.h"
#include "weaved/engine/frame/frame.h"

#define ETHERTYPE_OFFSET 12
#define ETHERTYPE_QINQ 0x88a8
#define VLAN_TAG 4
#define VLAN_TAGS 2
#define IPV4_NO_OPTIONS 0x45 /* first byte: version 4, header of 5 words */

static inline bool
find_ip(const uint8_t *data, size_t len, int most_tags, struct inet *inet)
{
	size_t at = ETHERTYPE_OFFSET, header;
	uint16_t type = 0;

	for (int tags = 0; at + 2 <= len; tags++, at += VLAN_TAG) {
		type = be16dec(data + at);
		if ((type != ETHERTYPE_VLAN && type != ETHERTYPE_QINQ) ||
		    tags == most_tags)
			break;
	}
	if (at + 2 > len || (type != ETHERTYPE_IP && type != ETHERTYPE_IPV6))
		return false;
	inet->ipv6 = type == ETHERTYPE_IPV6;
	inet->ip = (uint16_t)(at + 2);
	header = inet->ipv6 ? INET_IPV6 : INET_IPV4;
	return len - inet->ip >= header &&
	    data[inet->ip] >> 4 == (inet->ipv6 ? 6 : 4);
}

bool
inet_find_ip(const uint8_t *data, size_t len, struct inet *inet)
{
	return find_ip(data, len, VLAN_TAGS, inet);
}

bool
inet_find_whole(const uint8_t *data, size_t len, struct inet *inet)
{
	const uint8_t *ip = data + FRAME_ETHERNET;
	bool whole;

	if (!find_ip(data, len, 0, inet))
		return false;
	len -= FRAME_ETHERNET;
	if (inet->ipv6)
		whole =
		    be16dec(ip + INET_IPV6_LENGTH) + (size_t)INET_IPV6 == len;
	else
		whole = ip[0] == IPV4_NO_OPTIONS &&
		    be16dec(ip + INET_IPV4_LENGTH) == len &&
		    (be16dec(ip + INET_IPV4_FLAGS) & INET_FRAGMENT) == 0;
	inet->protocol =
	    inet->ipv6 ? ip[INET_IPV6_NEXT] : ip[INET_IPV4_PROTOCOL];
	inet->transport =
	    (uint16_t)(FRAME_ETHERNET + (inet->ipv6 ? INET_IPV6 : INET_IPV4));
	return whole;
}

bool
inet_find_payload(const uint8_t *data, size_t len, struct inet *inet)
{
	size_t least = INET_UDP_HEADER, header = INET_UDP_HEADER;

	if (inet->protocol == INET_TCP)
		least = INET_TCP_MIN;
	if (inet->transport > len || len - inet->transport < least)
		return false;
	if (inet->protocol == INET_TCP)
		header =
		    (size_t)(data[inet->transport + INET_TCP_OFFSET] >> 4) * 4;
	if (header < least || header > len - inet->transport)
		return false;
	inet->payload = (uint16_t)(inet->transport + header);
	return true;
}

void
inet_put_length(uint8_t *data, const struct inet *inet, size_t len)
{
	uint8_t *ip = data + inet->ip;
	size_t header = (size_t)(inet->transport - inet->ip);

	if (inet->ipv6) {
		be16enc(ip + INET_IPV6_LENGTH, header - INET_IPV6 + len);
	} else {
		be16enc(ip + INET_IPV4_LENGTH, header + len);
		checksum_ipv4(ip, header);
	}
}
