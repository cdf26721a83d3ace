/* Classifies frames, and makes ICMP errors and IPv4 fragments; see frame.h. */
#include "weaved/engine/frame/frame.h"

#include <netinet/ip_icmp.h>
#include <string.h>

#include "weaved/engine/frame/inet.h"

#define ETHERTYPE_IPV4 0x0800
#define AT_ETHERTYPE 12 /* offset in the frame */
/* minimum length of a frame, bytes; shorter ones are padded */
#define ETHERNET_MIN 60
#define IP_MIN 20
#define IP_ADDR_LEN 4
#define IP_FLAG_DF 0x4000
#define IP_FLAG_MF 0x2000
#define IP_OFFSET 0x1fff
#define PROTOCOL_ICMP 1
#define ICMP_HEADER 8
#define AT_ICMP_CHECKSUM 2 /* offsets in the ICMP header */
#define AT_ICMP_MTU 6
/*
 * An ICMP error quotes the IP header of the rejected packet and this many bytes
 * after it.
 */
#define ICMP_QUOTED 8

static uint16_t
get16(const uint8_t *p)
{
	return (uint16_t)(p[0] << 8 | p[1]);
}

static void
put16(uint8_t *p, size_t value)
{
	p[0] = (uint8_t)(value >> 8);
	p[1] = (uint8_t)value;
}

/* Sets the Internet checksum of the len bytes at p. "at" is its offset. */
static void
put_checksum(uint8_t *p, size_t len, size_t at)
{
	uint32_t sum = 0;

	put16(p + at, 0);
	for (size_t i = 0; i + 1 < len; i += 2)
		sum += get16(p + i);
	if (len % 2 != 0)
		sum += (uint32_t)p[len - 1] << 8;
	sum = (sum & 0xffff) + (sum >> 16);
	sum = (sum & 0xffff) + (sum >> 16);
	put16(p + at, ~sum & 0xffff);
}

/*
 * Checks the lengths of the options. Type 0 ends the list; type 1 is padding.
 */
static bool
ip_options_valid(const uint8_t *p, size_t len)
{
	for (size_t i = 0; i < len && p[i] != 0;) {
		if (p[i] == 1) {
			i++;
			continue;
		}
		if (len - i < 2 || p[i + 1] < 2 || p[i + 1] > len - i)
			return false;
		i += p[i + 1];
	}
	return true;
}

static void
frame_decode_ipv4(struct frame *frame)
{
	const uint8_t *ip = frame->data + FRAME_ETHERNET;
	size_t len = frame->len - FRAME_ETHERNET;
	size_t header, total;

	if (len < IP_MIN)
		return;
	header = (size_t)(ip[0] & 0x0f) * 4;
	total = get16(ip + INET_IPV4_LENGTH);
	if (header < IP_MIN || header > len || header > total)
		return;
	if (!ip_options_valid(ip + IP_MIN, header - IP_MIN))
		return;
	frame->class = FRAME_IPV4;
	frame->ip_header = header;
	frame->ip_total = total;
	frame->df = (get16(ip + INET_IPV4_FLAGS) & IP_FLAG_DF) != 0;
}

void
frame_decode(struct frame *frame)
{
	static const uint8_t zeros[FRAME_ETHERNET];

	frame->df = false;
	frame->ip_header = frame->ip_total = 0;
	frame->class = FRAME_BAD;
	if (frame->len < FRAME_ETHERNET)
		return;
	frame->class = FRAME_OTHER;
	if (memcmp(frame->data, zeros, sizeof(zeros)) == 0)
		frame->class = FRAME_SPECIAL;
	else if (get16(frame->data + AT_ETHERTYPE) == ETHERTYPE_IPV4)
		frame_decode_ipv4(frame);
}

/* Returns true if the address at p is that of a single host. */
static bool
ip_is_host(const uint8_t *p)
{
	return p[0] != 0 && p[0] != 127 && p[0] < 224;
}

/* Returns true for the types of ICMP messages that report errors. */
static bool
icmp_is_error(uint8_t type)
{
	return type == ICMP_UNREACH || type == ICMP_SOURCEQUENCH ||
	    type == ICMP_REDIRECT || type == ICMP_TIMXCEED ||
	    type == ICMP_PARAMPROB;
}

bool
frame_answerable(const struct frame *frame)
{
	const uint8_t *ip = frame->data + FRAME_ETHERNET;
	size_t icmp = FRAME_ETHERNET + frame->ip_header;
	bool first_fragment = (get16(ip + INET_IPV4_FLAGS) & IP_OFFSET) == 0;

	if (!first_fragment || !ip_is_host(ip + INET_IPV4_SOURCE) ||
	    !ip_is_host(ip + INET_IPV4_DEST))
		return false;
	if (ip[INET_IPV4_PROTOCOL] == PROTOCOL_ICMP && icmp < frame->len)
		return !icmp_is_error(frame->data[icmp]);
	return true;
}

size_t
frame_make_too_big(
    const struct frame *frame, uint32_t mtu, uint8_t out[FRAME_TOO_BIG_MAX])
{
	const uint8_t *from = frame->data + FRAME_ETHERNET;
	uint8_t *ip = out + FRAME_ETHERNET, *icmp = ip + IP_MIN;
	size_t quoted = frame->ip_header + ICMP_QUOTED;
	size_t icmp_len;

	if (quoted > frame->len - FRAME_ETHERNET)
		quoted = frame->len - FRAME_ETHERNET;
	icmp_len = ICMP_HEADER + quoted;

	memcpy(out, frame->data + FRAME_MAC, FRAME_MAC);
	memcpy(out + FRAME_MAC, frame->data, FRAME_MAC);
	memcpy(out + AT_ETHERTYPE, frame->data + AT_ETHERTYPE, ETHER_TYPE_LEN);

	memset(ip, 0, IP_MIN + ICMP_HEADER);
	ip[0] = 0x45; /* version 4, and a header of 5 words */
	ip[INET_IPV4_TOS] = from[INET_IPV4_TOS];
	put16(ip + INET_IPV4_LENGTH, IP_MIN + icmp_len);
	ip[INET_IPV4_TTL] = IPDEFTTL;
	ip[INET_IPV4_PROTOCOL] = PROTOCOL_ICMP;
	memcpy(ip + INET_IPV4_SOURCE, from + INET_IPV4_DEST, IP_ADDR_LEN);
	memcpy(ip + INET_IPV4_DEST, from + INET_IPV4_SOURCE, IP_ADDR_LEN);
	put_checksum(ip, IP_MIN, INET_IPV4_CHECKSUM);

	icmp[0] = ICMP_UNREACH;
	icmp[1] = ICMP_UNREACH_NEEDFRAG;
	put16(icmp + AT_ICMP_MTU, mtu);
	memcpy(icmp + ICMP_HEADER, from, quoted);
	put_checksum(icmp, icmp_len, AT_ICMP_CHECKSUM);
	return FRAME_ETHERNET + IP_MIN + icmp_len;
}

enum frame_sizing
frame_sizing(const struct frame *frame)
{
	struct inet inet;
	uint8_t protocol;

	if (!inet_find_ip(frame->data, frame->len, &inet))
		return SIZING_DATAGRAM;
	protocol = frame->data[inet.ip +
	    (inet.ipv6 ? INET_IPV6_NEXT : INET_IPV4_PROTOCOL)];
	if (protocol == INET_TCP)
		return SIZING_TCP;
	return protocol == (inet.ipv6 ? IPPROTO_ICMPV6 : IPPROTO_ICMP)
	    ? SIZING_PING
	    : SIZING_DATAGRAM;
}

void
frame_clear_df(uint8_t *data, uint16_t id)
{
	uint8_t *ip = data + FRAME_ETHERNET;

	if ((get16(ip + INET_IPV4_FLAGS) & INET_FRAGMENT) == 0)
		put16(ip + INET_IPV4_ID, id);
	put16(ip + INET_IPV4_FLAGS, get16(ip + INET_IPV4_FLAGS) & ~IP_FLAG_DF);
	put_checksum(ip, (size_t)(ip[0] & 0x0f) * 4, INET_IPV4_CHECKSUM);
}

size_t
frame_fragment(
    const struct frame *frame, uint32_t mtu, size_t *offset, uint8_t *out)
{
	const uint8_t *from = frame->data + FRAME_ETHERNET;
	uint8_t *ip = out + FRAME_ETHERNET;
	size_t total = frame->ip_total, payload, part, len;
	uint16_t flags = get16(from + INET_IPV4_FLAGS);

	if (total > frame->len - FRAME_ETHERNET)
		total = frame->len - FRAME_ETHERNET;
	payload = total - frame->ip_header;
	if (*offset >= payload)
		return 0;
	part = (mtu - frame->ip_header) & ~(size_t)7;
	if (part >= payload - *offset)
		part = payload - *offset;
	else
		flags |= IP_FLAG_MF;

	memcpy(out, frame->data, FRAME_ETHERNET + frame->ip_header);
	memcpy(ip + frame->ip_header, from + frame->ip_header + *offset, part);
	put16(ip + INET_IPV4_LENGTH, frame->ip_header + part);
	put16(ip + INET_IPV4_FLAGS,
	    (flags & ~IP_OFFSET) | ((flags + *offset / 8) & IP_OFFSET));
	put_checksum(ip, frame->ip_header, INET_IPV4_CHECKSUM);
	*offset += part;

	len = FRAME_ETHERNET + frame->ip_header + part;
	if (len < ETHERNET_MIN) {
		memset(out + len, 0, ETHERNET_MIN - len);
		len = ETHERNET_MIN;
	}
	return len;
}
