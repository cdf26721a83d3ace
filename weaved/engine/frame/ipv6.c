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

#define ADDR_LEN 16
#define VERSION_6 0x60 /* first byte of the fixed header */
#define HOP_LIMIT 64

/* Offsets in a fragment header. The flags share 16 bits with the position. */
#define FRAGMENT_FLAGS 2
#define FRAGMENT_ID 4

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

/* Returns the fixed header, or NULL if the frame has no IPv6 or a VLAN tag. */
static const uint8_t *
find_ip(const struct frame *frame)
{
	struct inet inet;

	if (!inet_find_ip(frame->data, frame->len, &inet) || !inet.ipv6 ||
	    inet.ip != FRAME_ETHERNET)
		return NULL;
	return frame->data + FRAME_ETHERNET;
}

/*
 * Walks the extension headers. "at" is the offset of the current header, and
 * "link" that of the field which gives its type. Returns false if the frame has
 * no complete IPv6 packet.
 *
 * Each fragment repeats the headers before the fragment header. If there is
 * none yet, it repeats those up to the last hop-by-hop or routing header (RFC
 * 8200, 4.5). Lengths count units of 8 bytes after the first 8; only AH counts
 * units of 4.
 */
static bool
read_chain(const struct frame *frame, struct chain *chain)
{
	const uint8_t *ip = find_ip(frame);
	size_t link = INET_IPV6_NEXT, at = INET_IPV6;

	if (ip == NULL)
		return false;
	*chain = (struct chain){.len = at + be16dec(ip + INET_IPV6_LENGTH),
	    .repeated = at,
	    .link = link};
	if (chain->len > frame->len - FRAME_ETHERNET)
		return false;
	while (at + FRAGMENT_HEADER <= chain->len) {
		uint8_t type = ip[link];
		size_t len = 8 * ((size_t)ip[at + 1] + 1);

		if (type == IPPROTO_FRAGMENT && !chain->fragment) {
			chain->repeated = at;
			chain->link = link;
			chain->fragment = true;
			if ((be16dec(ip + at + FRAGMENT_FLAGS) &
				FRAGMENT_OFFSET) != 0)
				break; /* no headers follow */
			len = FRAGMENT_HEADER;
		} else if (type == IPPROTO_HOPOPTS || type == IPPROTO_ROUTING) {
			if (!chain->fragment) {
				chain->repeated = at + len;
				chain->link = at;
			}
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

	return ip != NULL && ip[INET_IPV6_DEST] == 0xff;
}

/*
 * Returns true if an ICMPv6 error may answer the packet: it is no error itself,
 * comes from one host, and goes to a group or to one host with a unicast MAC.
 */
static bool
may_answer(const struct frame *frame, const struct chain *chain)
{
	const uint8_t *ip = frame->data + FRAME_ETHERNET;
	bool unicast_mac = (frame->data[0] & 1) == 0;

	if (chain->error || !is_host(ip + INET_IPV6_SOURCE))
		return false;
	return ipv6_is_multicast(frame) ||
	    (is_host(ip + INET_IPV6_DEST) && unicast_mac);
}

void
ipv6_put_link_local(uint8_t *out, const uint8_t *mac)
{
	const uint8_t addr[ADDR_LEN] = {0xfe, 0x80, [8] = mac[0] ^ 2, mac[1],
	    mac[2], 0xff, 0xfe, mac[3], mac[4], mac[5]};

	memcpy(out, addr, sizeof(addr));
}

/*
 * Writes the Ethernet and IPv6 headers of an ICMPv6 answer of len bytes. A
 * group cannot be a source, so the answer to a multicast comes from the MAC
 * "name".
 */
static void
put_answer_headers(
    const struct frame *frame, uint64_t peer_id, size_t len, uint8_t *out)
{
	const uint8_t *from = frame->data + FRAME_ETHERNET;
	uint8_t *ip = out + FRAME_ETHERNET, *mac = out + FRAME_MAC;

	memcpy(out, frame->data + FRAME_MAC, FRAME_MAC);
	memcpy(mac, frame->data, FRAME_MAC);
	memcpy(ip - ETHER_TYPE_LEN, from - ETHER_TYPE_LEN, ETHER_TYPE_LEN);

	memset(ip, 0, INET_IPV6);
	ip[0] = VERSION_6;
	be16enc(ip + INET_IPV6_LENGTH, len);
	ip[INET_IPV6_NEXT] = IPPROTO_ICMPV6;
	ip[INET_IPV6_HOPS] = HOP_LIMIT;
	memcpy(ip + INET_IPV6_SOURCE, from + INET_IPV6_DEST, ADDR_LEN);
	memcpy(ip + INET_IPV6_DEST, from + INET_IPV6_SOURCE, ADDR_LEN);
	if (ipv6_is_multicast(frame)) {
		peer_id_put(peer_id, mac);
		ipv6_put_link_local(ip + INET_IPV6_SOURCE, mac);
	}
}

size_t
ipv6_make_too_big(const struct frame *frame, uint32_t mtu, uint64_t peer_id,
    uint64_t *ratelimit, uint64_t now, uint8_t out[IPV6_TOO_BIG_MAX])
{
	const uint8_t *from = find_ip(frame);
	uint8_t *ip = out + FRAME_ETHERNET, *icmp = ip + INET_IPV6;
	struct chain chain;
	size_t len;

	if (mtu < IPV6_MTU_MIN || !read_chain(frame, &chain) ||
	    !may_answer(frame, &chain))
		return 0;
	if (!ratelimit_take(ratelimit, IPV6_ERROR_PAUSE,
		(uint64_t)(IPV6_ERROR_BURST - 1) * IPV6_ERROR_PAUSE, now))
		return 0;
	len = MIN(ICMP_HEADER + chain.len, IPV6_MTU_MIN - INET_IPV6);
	put_answer_headers(frame, peer_id, len, out);
	memset(icmp, 0, ICMP_HEADER);
	icmp[0] = ICMP6_PACKET_TOO_BIG;
	be32enc(icmp + offsetof(struct icmp6_hdr, icmp6_mtu), mtu);
	memcpy(icmp + ICMP_HEADER, from, len - ICMP_HEADER);
	checksum_put(icmp + offsetof(struct icmp6_hdr, icmp6_cksum),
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
	size_t begin, end;

	if (!read_chain(frame, chain) || chain->len <= mtu ||
	    chain->repeated > mtu / 2)
		return false;
	if (!chain->fragment)
		return true;
	/* The position of this fragment in the original packet, with flags. */
	begin = be16dec(ip + chain->repeated + FRAGMENT_FLAGS);
	end = begin + chain->len - chain->repeated - FRAGMENT_HEADER;
	return end <= UINT16_MAX;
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
	size_t start, left, part, flags, len;
	struct chain chain;

	if (!may_cut(frame, mtu, &chain))
		return 0;
	start = chain.repeated + (chain.fragment ? FRAGMENT_HEADER : 0);
	if (start + *offset >= chain.len)
		return 0;
	memcpy(out, frame->data, FRAME_ETHERNET + start);
	header = ip + chain.repeated;
	if (!chain.fragment) {
		memset(header, 0, FRAGMENT_HEADER);
		header[0] = ip[chain.link];
		be32enc(header + FRAGMENT_ID, id);
		ip[chain.link] = IPPROTO_FRAGMENT;
	}
	flags = be16dec(header + FRAGMENT_FLAGS) + *offset;
	part = (mtu - chain.repeated - FRAGMENT_HEADER) & ~(size_t)7;
	left = chain.len - start - *offset;
	if (part < left)
		flags |= FRAGMENT_MORE;
	else
		part = left;
	be16enc(header + FRAGMENT_FLAGS, flags);
	memcpy(header + FRAGMENT_HEADER, from + start + *offset, part);
	*offset += part;
	len = chain.repeated + FRAGMENT_HEADER + part;
	be16enc(ip + INET_IPV6_LENGTH, len - INET_IPV6);
	return FRAME_ETHERNET + len;
}
