/* Builds and paces the probes for an unknown MAC address; see locate.h. */
#include "weaved/engine/frame/locate.h"

#include <sys/param.h>

#include <netinet/icmp6.h>
#include <netinet/ip_icmp.h>
#include <string.h>

#include "common/addr.h"
#include "weaved/engine/frame/checksum.h"
#include "weaved/engine/frame/inet.h"
#include "weaved/engine/frame/ipv6.h"
#include "weaved/engine/frame/arp.h"

#define MACS_LEN ((size_t)2 * FRAME_MAC) /* destination and source */
#define GOLDEN_RATIO UINT64_C(0x9e3779b97f4a7c15) /* for Fibonacci hashing */
#define DISCOVERY_HOPS 255 /* kernels ignore neighbour discovery with fewer */

/* Ethernet type and body of LOCATE_QUERY, and of its answer. */
static const uint8_t query[] = {0x88, 0xb5, 'w', 'h', 'o', '?'};
static const uint8_t answer[] = {0x88, 0xb5, 'h', 'e', 'r', 'e'};

/*
 * The pause grows with the search's age. If two addresses share a slot, each
 * search goes on from the age of its frame.
 */
bool
locate_due(struct locate *locate, const struct frame *frame, uint64_t *age,
    uint64_t now)
{
	uint64_t mac = peer_id_get(frame->data);
	struct search *search =
	    &locate->searches[(mac * GOLDEN_RATIO) >> (64 - LOCATE_BITS)];

	if (search->mac != mac || now >= search->due + LOCATE_PAUSE_MAX)
		*search = (struct search){mac, now - frame->waited, now};
	if (now < search->due)
		return false;
	*age = now - search->since;
	search->due = now + MIN(MAX(*age, LOCATE_PAUSE), LOCATE_PAUSE_MAX);
	return true;
}

/* Writes an ARP probe after the Ethernet type, which it overwrites. */
static size_t
put_arp(uint8_t *packet, uint64_t from, const uint8_t *target)
{
	uint8_t probe[ARP_LEN];

	arp_encode_probe(probe, from, be32dec(target));
	memcpy(packet - ETHER_TYPE_LEN, probe + MACS_LEN, ARP_LEN - MACS_LEN);
	return ARP_LEN - FRAME_ETHERNET;
}

/* Writes an echo request between the addresses of the IPv4 header "like". */
static size_t
put_ping4(uint8_t *ip, const uint8_t *like)
{
	uint8_t *icmp = ip + INET_IPV4;

	ip[0] = 0x45; /* version 4, and a header of 5 words */
	be16enc(ip + INET_IPV4_LENGTH, INET_IPV4 + ICMP_MINLEN);
	ip[INET_IPV4_TTL] = 1;
	ip[INET_IPV4_PROTOCOL] = IPPROTO_ICMP;
	memcpy(ip + INET_IPV4_SOURCE, like + INET_IPV4_SOURCE, INET_IPV4_ADDRS);
	checksum_ipv4(ip, INET_IPV4);
	icmp[0] = ICMP_ECHO;
	checksum_put(icmp + offsetof(struct icmp, icmp_cksum),
	    checksum_add(0, icmp, ICMP_MINLEN), false);
	return INET_IPV4 + ICMP_MINLEN;
}

/*
 * Writes an echo request or a neighbour solicitation to the destination of the
 * IPv6 header "like". The solicitation comes from the daemon, because it would
 * otherwise give the pod's address our MAC address.
 */
static size_t
put_icmp6(uint8_t *ip, const uint8_t *like, bool ping, const uint8_t *from)
{
	uint8_t *icmp = ip + INET_IPV6;
	uint8_t *option = icmp + sizeof(struct nd_neighbor_solicit);
	size_t len = sizeof(struct icmp6_hdr);

	ip[0] = 0x60; /* version 6 */
	ip[INET_IPV6_NEXT] = IPPROTO_ICMPV6;
	ip[INET_IPV6_HOPS] = ping ? 1 : DISCOVERY_HOPS;
	memcpy(ip + INET_IPV6_SOURCE, like + INET_IPV6_SOURCE, INET_IPV6_ADDRS);
	icmp[0] = ping ? ICMP6_ECHO_REQUEST : ND_NEIGHBOR_SOLICIT;
	if (!ping) {
		ipv6_put_link_local(ip + INET_IPV6_SOURCE, from);
		memcpy(
		    icmp + len, like + INET_IPV6_DEST, sizeof(struct in6_addr));
		option[0] = ND_OPT_SOURCE_LINKADDR;
		option[1] = 1; /* in units of 8 bytes */
		memcpy(option + 2, from, FRAME_MAC);
		len = sizeof(struct nd_neighbor_solicit) + 2 + FRAME_MAC;
	}
	be16enc(ip + INET_IPV6_LENGTH, len);
	checksum_put(icmp + offsetof(struct icmp6_hdr, icmp6_cksum),
	    checksum_add(
		checksum_pseudo(ip, true, IPPROTO_ICMPV6, len), icmp, len),
	    false);
	return INET_IPV6 + len;
}

size_t
locate_encode(enum locate_probe kind, const struct frame *frame, uint64_t from,
    uint8_t out[LOCATE_LEN_MAX])
{
	const bool ping = kind == LOCATE_PING;
	const uint8_t *like;
	struct inet inet;
	uint8_t *ip;

	memset(out, 0, LOCATE_LEN_MAX);
	memcpy(out, frame->data, FRAME_MAC);
	peer_id_put(from, out + FRAME_MAC);
	if (kind == LOCATE_QUERY) {
		memcpy(out + MACS_LEN, query, sizeof(query));
		return MACS_LEN + sizeof(query);
	}
	if (!ping && arp_claimed(frame) != 0)
		return FRAME_ETHERNET +
		    put_arp(out + FRAME_ETHERNET, from,
			frame->data + FRAME_ETHERNET + ARP_TARGET_IP);
	if (!inet_find_ip(frame->data, frame->len, &inet))
		return 0;
	/* The probe gets the frame's VLAN tags. */
	memcpy(out + MACS_LEN, frame->data + MACS_LEN, inet.ip - MACS_LEN);
	like = frame->data + inet.ip;
	ip = out + inet.ip;
	if (inet.ipv6)
		return inet.ip + put_icmp6(ip, like, ping, out + FRAME_MAC);
	if (ping)
		return inet.ip + put_ping4(ip, like);
	return inet.ip + put_arp(ip, from, like + INET_IPV4_DEST);
}

size_t
locate_answer(const struct frame *frame, uint8_t out[LOCATE_LEN_MAX])
{
	if (frame->len < MACS_LEN + sizeof(query) ||
	    memcmp(frame->data + MACS_LEN, query, sizeof(query)) != 0)
		return 0;
	memcpy(out, frame->data + FRAME_MAC, FRAME_MAC);
	memcpy(out + FRAME_MAC, frame->data, FRAME_MAC);
	memcpy(out + MACS_LEN, answer, sizeof(answer));
	return MACS_LEN + sizeof(answer);
}
