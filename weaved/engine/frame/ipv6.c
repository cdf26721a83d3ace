/* Answers or fragments IPv6 packets that are too big; see ipv6.h. */
#include "weaved/engine/frame/ipv6.h"

#include <sys/param.h>

#include <netinet/icmp6.h>
#include <netinet/in.h>
#include <string.h>

#include "common/addr.h"
#include "common/ratelimit.h"
#include "weaved/engine/frame/checksum.h"
#include "weaved/engine/frame/inet.h"

/* Offsets in the fixed header. */
#define LENGTH 4
#define NEXT 6
#define SOURCE 8
#define DESTINATION 24

#define FRAGMENT_HEADER 8
#define FRAGMENT_OFFSET 0xfff8
#define FRAGMENT_MORE 1
#define ICMP_HEADER 8

/*
 * Result of parsing the extension headers. Offsets count from the fixed header.
 */
struct chain {
	size_t len; /* length of the whole packet */
	size_t repeated; /* length of the headers that each fragment has */
	/* offset of the field "next header" in the last of these headers */
	size_t link;
	bool fragment; /* a fragment header follows them */
	bool error; /* the packet is an ICMPv6 error or a redirect */
};

static const uint8_t *find_ip(const struct frame *);
static bool read_chain(const struct frame *, struct chain *);
static bool is_host(const uint8_t *);
static bool may_cut(const struct frame *, uint32_t, struct chain *);

/* Returns the fixed header, or NULL if the frame has no IPv6 or a VLAN tag. */
static const uint8_t *
find_ip(const struct frame *frame)
{
	struct inet inet;

	return inet_find_ip(frame->data, frame->len, &inet) && inet.ipv6 &&
		inet.ip == FRAME_ETHERNET
	    ? frame->data + FRAME_ETHERNET
	    : NULL;
}

/* Returns false if the frame has no complete IPv6 packet. */
static bool
read_chain(const struct frame *frame, struct chain *chain)
{
	const uint8_t *ip = find_ip(frame);
	size_t link = NEXT, at = INET_IPV6;

	if (ip == NULL)
		return false;
	*chain = (struct chain){at + be16dec(ip + LENGTH), at, link};
	if (chain->len > frame->len - FRAME_ETHERNET)
		return false;
	while (at + FRAGMENT_HEADER <= chain->len) {
		uint8_t type = ip[link];
		size_t len = 8 * ((size_t)ip[at + 1] + 1);

		if (type == IPPROTO_FRAGMENT && !chain->fragment) {
			*chain = (struct chain){chain->len, at, link, true};
			if ((be16dec(ip + at + 2) & FRAGMENT_OFFSET) != 0)
				break; /* no headers follow */
			len = FRAGMENT_HEADER;
		} else if (type == IPPROTO_HOPOPTS || type == IPPROTO_ROUTING) {
			if (!chain->fragment)
				*chain =
				    (struct chain){chain->len, at + len, at};
		} else if (type == IPPROTO_AH) {
			len = 4 * ((size_t)ip[at + 1] + 2);
		} else if (type != IPPROTO_DSTOPTS) {
			chain->error = type == IPPROTO_ICMPV6 &&
			    (ip[at] < ICMP6_INFOMSG_MASK ||
				ip[at] == ND_REDIRECT);
			break;
		}
		link = at;
		at += len;
	}
	return at <= chain->len;
}

/*
 * Returns true for a unicast address. Those below 1:: have special meanings,
 * such as "unspecified".
 */
static bool
is_host(const uint8_t *addr)
{
	return be16dec(addr) != 0 && addr[0] != 0xff;
}

bool
ipv6_is_multicast(const struct frame *frame)
{
	const uint8_t *ip = find_ip(frame);

	return ip != NULL && ip[DESTINATION] == 0xff;
}

size_t
ipv6_make_too_big(const struct frame *frame, uint32_t mtu, uint64_t name,
    uint64_t *ratelimit, uint64_t now, uint8_t out[IPV6_TOO_BIG_MAX])
{
	const uint8_t *from = find_ip(frame);
	uint8_t *ip = out + FRAME_ETHERNET, *icmp = ip + INET_IPV6;
	uint8_t *mac = out + FRAME_MAC;
	bool group = ipv6_is_multicast(frame);
	struct chain chain;
	size_t len;

	if (mtu < IPV6_MTU_MIN || !read_chain(frame, &chain) || chain.error ||
	    !is_host(from + SOURCE) ||
	    !(group ||
		(is_host(from + DESTINATION) && (frame->data[0] & 1) == 0)) ||
	    !ratelimit_take(ratelimit, IPV6_ERROR_PAUSE,
		(uint64_t)(IPV6_ERROR_BURST - 1) * IPV6_ERROR_PAUSE, now))
		return 0;
	len = MIN(ICMP_HEADER + chain.len, IPV6_MTU_MIN - INET_IPV6);
	memcpy(out, frame->data + FRAME_MAC, FRAME_MAC);
	memcpy(mac, frame->data, FRAME_MAC);
	memcpy(out + 12, frame->data + 12, 2);

	memset(ip, 0, INET_IPV6 + ICMP_HEADER);
	ip[0] = 0x60;
	be16enc(ip + LENGTH, len);
	ip[NEXT] = IPPROTO_ICMPV6;
	ip[7] = 64;
	memcpy(ip + SOURCE, from + DESTINATION, 16);
	memcpy(ip + DESTINATION, from + SOURCE, 16);
	if (group) { /* the link-local address of RFC 4291, appendix A */
		peername_put(name, mac);
		memcpy(ip + SOURCE,
		    (const uint8_t[16]){0xfe, 0x80, [8] = mac[0] ^ 2, mac[1],
			mac[2], 0xff, 0xfe, mac[3], mac[4], mac[5]},
		    16);
	}

	icmp[0] = ICMP6_PACKET_TOO_BIG;
	be32enc(icmp + 4, mtu);
	memcpy(icmp + ICMP_HEADER, from, len - ICMP_HEADER);
	checksum_put(icmp + 2,
	    checksum_add(
		checksum_pseudo(ip, true, IPPROTO_ICMPV6, len), icmp, len),
	    false);
	return FRAME_ETHERNET + INET_IPV6 + len;
}

/*
 * Refuses a packet whose long headers would turn it into thousands of
 * fragments, and one with a fragment that would begin beyond the largest
 * offset.
 */
static bool
may_cut(const struct frame *frame, uint32_t mtu, struct chain *chain)
{
	const uint8_t *ip = find_ip(frame);

	return read_chain(frame, chain) && chain->len > mtu &&
	    chain->repeated <= mtu / 2 &&
	    (!chain->fragment ||
		be16dec(ip + chain->repeated + 2) + chain->len -
			chain->repeated - FRAGMENT_HEADER <=
		    UINT16_MAX);
}

bool
ipv6_can_fragment(const struct frame *frame, uint32_t mtu)
{
	return may_cut(frame, mtu, &(struct chain){0});
}

size_t
ipv6_fragment(const struct frame *frame, uint32_t mtu, uint32_t id,
    size_t *offset, uint8_t *out)
{
	const uint8_t *from = find_ip(frame);
	uint8_t *ip = out + FRAME_ETHERNET, *header;
	size_t start, part, flags;
	struct chain chain;

	if (!may_cut(frame, mtu, &chain))
		return 0;
	start = chain.repeated + (chain.fragment ? FRAGMENT_HEADER : 0);
	if (start + *offset >= chain.len)
		return 0;
	memcpy(out, frame->data, FRAME_ETHERNET + start);
	header = ip + chain.repeated;
	if (!chain.fragment) {
		be32enc(header, (uint32_t)ip[chain.link] << 24);
		be32enc(header + 4, id);
		ip[chain.link] = IPPROTO_FRAGMENT;
	}
	flags = be16dec(header + 2) + *offset;
	part = (mtu - chain.repeated - FRAGMENT_HEADER) & ~(size_t)7;
	if (part < chain.len - start - *offset)
		flags |= FRAGMENT_MORE;
	else
		part = chain.len - start - *offset;
	be16enc(header + 2, flags);
	memcpy(header + FRAGMENT_HEADER, from + start + *offset, part);
	*offset += part;
	part += chain.repeated + FRAGMENT_HEADER;
	be16enc(ip + LENGTH, part - INET_IPV6);
	return FRAME_ETHERNET + part;
}
