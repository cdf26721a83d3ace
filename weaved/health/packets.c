/*
 * Encodes and decodes the frames of the health check: ARP, and ICMP, TCP or UDP
 * over IPv4, and TCP over IPv6. Each get_ function reads one header into the
 * packet, and returns false if that header is cut or is not supported.
 */
#include <sys/endian.h>

#include <net/ethernet.h>
#include <netinet/if_ether.h>
#include <netinet/in.h>
#include <netinet/ip.h>
#include <netinet/ip6.h>
#include <netinet/ip_icmp.h>
#include <netinet/tcp.h>
#include <netinet/udp.h>
#include <string.h>

#include "common/addr.h"
#include "common/net/in_cksum.h"
#include "weaved/health/packets.h"

#define HOP_LIMIT 64
#define MSS 1220 /* fits the smallest MTU of IPv6 */

/* A DNS query for "weave.local", which needs no upstream server. */
static const char query[] = "\0\0\0\0\0\1\0\0\0\0\0\0\5weave\5local\0\0\1\0\1";

static uint32_t
pseudo_sum(const struct health_packet *packet, size_t len)
{
	const uint32_t ipv4[] = {
	    htonl(packet->from.addr), htonl(packet->to.addr)};
	uint32_t sum = packet->protocol + (uint32_t)len;

	if (packet->ipv6[0].family == 0)
		return in_cksum_add(sum, ipv4, sizeof(ipv4));
	sum = in_cksum_add(sum, packet->ipv6[0].bytes, sizeof(struct in6_addr));
	return in_cksum_add(
	    sum, packet->ipv6[1].bytes, sizeof(struct in6_addr));
}

/* Each put_ function writes a header and its payload, and returns the size. */
static size_t
put_udp(const struct health_packet *packet, uint8_t *out)
{
	struct udphdr udp = {
	    .source = htons(packet->from.port), .dest = htons(packet->to.port)};
	size_t len = sizeof(udp) + sizeof(query) - 1;

	if (packet->size > sizeof(struct iphdr) + len)
		len = packet->size - sizeof(struct iphdr);
	udp.len = htons((uint16_t)len);
	memset(out, 0, len);
	memcpy(out, &udp, sizeof(udp));
	memcpy(out + sizeof(udp), query, sizeof(query) - 1);
	udp.check = in_cksum(pseudo_sum(packet, len), out, len);
	memcpy(out, &udp, sizeof(udp));
	return len;
}

/* A SYN has the option MSS, because some firewalls drop those without. */
static size_t
put_tcp(const struct health_packet *packet, uint8_t *out)
{
	struct {
		struct tcphdr tcp;
		uint8_t option, option_len;
		uint16_t mss;
	} header = {.option = TCPOPT_MAXSEG,
	    .option_len = TCPOLEN_MAXSEG,
	    .mss = htons(MSS)};
	const size_t len =
	    packet->kind & TH_SYN ? sizeof(header) : sizeof(header.tcp);

	header.tcp = (struct tcphdr){.th_sport = htons(packet->from.port),
	    .th_dport = htons(packet->to.port),
	    .th_seq = htonl(packet->seq),
	    .th_off = len / 4,
	    .th_flags = packet->kind,
	    .th_win = UINT16_MAX};
	header.tcp.th_sum = in_cksum(pseudo_sum(packet, len), &header, len);
	memcpy(out, &header, len);
	return len;
}

static size_t
put_icmp(const struct health_packet *packet, uint8_t *out)
{
	struct icmp icmp = {.icmp_type = packet->kind};

	icmp.icmp_id = htons(packet->from.port);
	icmp.icmp_cksum = in_cksum(0, &icmp, ICMP_MINLEN);
	memcpy(out, &icmp, ICMP_MINLEN);
	return ICMP_MINLEN;
}

static size_t
put_ipv4(const struct health_packet *packet, uint8_t *out)
{
	struct iphdr ip = {.version = 4,
	    .ihl = sizeof(ip) / 4,
	    .frag_off = htons(IP_DF),
	    .ttl = HOP_LIMIT,
	    .protocol = packet->protocol,
	    .saddr = htonl(packet->from.addr),
	    .daddr = htonl(packet->to.addr)};
	size_t len = sizeof(ip);

	if (packet->protocol == IPPROTO_UDP)
		len += put_udp(packet, out + sizeof(ip));
	else if (packet->protocol == IPPROTO_TCP)
		len += put_tcp(packet, out + sizeof(ip));
	else
		len += put_icmp(packet, out + sizeof(ip));
	ip.tot_len = htons((uint16_t)len);
	ip.check = in_cksum(0, &ip, sizeof(ip));
	memcpy(out, &ip, sizeof(ip));
	return len;
}

static size_t
put_ipv6(const struct health_packet *packet, uint8_t *out)
{
	struct ip6_hdr ip = {0};
	const size_t len = put_tcp(packet, out + sizeof(ip));

	ip.ip6_flow = htonl(6u << 28); /* the version */
	ip.ip6_plen = htons((uint16_t)len);
	ip.ip6_nxt = IPPROTO_TCP;
	ip.ip6_hlim = HOP_LIMIT;
	memcpy(&ip.ip6_src, packet->ipv6[0].bytes, sizeof(ip.ip6_src));
	memcpy(&ip.ip6_dst, packet->ipv6[1].bytes, sizeof(ip.ip6_dst));
	memcpy(out, &ip, sizeof(ip));
	return sizeof(ip) + len;
}

static size_t
put_arp(const struct health_packet *packet, uint8_t *out)
{
	struct ether_arp arp = {
	    .ea_hdr = {htons(ARPHRD_ETHER), htons(ETHERTYPE_IP), ETHER_ADDR_LEN,
		sizeof(struct in_addr), htons(packet->kind)}};

	peer_id_put(packet->from.mac, arp.arp_sha);
	be32enc(arp.arp_spa, packet->from.addr);
	peer_id_put(packet->to.mac, arp.arp_tha);
	be32enc(arp.arp_tpa, packet->to.addr);
	memcpy(out, &arp, sizeof(arp));
	return sizeof(arp);
}

size_t
health_encode(
    const struct health_packet *packet, uint8_t frame[HEALTH_FRAME_MAX])
{
	struct ether_header ether;
	size_t len;

	peer_id_put(packet->to.mac, ether.ether_dhost);
	peer_id_put(packet->from.mac, ether.ether_shost);
	if (packet->protocol == 0) {
		ether.ether_type = htons(ETHERTYPE_ARP);
		len = put_arp(packet, frame + sizeof(ether));
	} else if (packet->ipv6[0].family != 0) {
		ether.ether_type = htons(ETHERTYPE_IPV6);
		len = put_ipv6(packet, frame + sizeof(ether));
	} else {
		ether.ether_type = htons(ETHERTYPE_IP);
		len = put_ipv4(packet, frame + sizeof(ether));
	}
	memcpy(frame, &ether, sizeof(ether));
	return sizeof(ether) + len;
}

static bool
get_transport(const uint8_t *data, size_t len, struct health_packet *packet)
{
	struct icmp icmp;
	struct tcphdr tcp;
	struct udphdr udp;

	if (packet->protocol == IPPROTO_ICMP && len >= ICMP_MINLEN) {
		memcpy(&icmp, data, ICMP_MINLEN);
		packet->kind = icmp.icmp_type;
		packet->to.port = ntohs(icmp.icmp_id);
	} else if (packet->protocol == IPPROTO_TCP && len >= sizeof(tcp)) {
		memcpy(&tcp, data, sizeof(tcp));
		packet->kind = tcp.th_flags;
		packet->from.port = ntohs(tcp.th_sport);
		packet->to.port = ntohs(tcp.th_dport);
		packet->seq = ntohl(tcp.th_ack);
	} else if (packet->protocol == IPPROTO_UDP && len >= sizeof(udp)) {
		memcpy(&udp, data, sizeof(udp));
		packet->from.port = ntohs(udp.source);
		packet->to.port = ntohs(udp.dest);
	} else
		return false;
	return true;
}

/* Refuses IP options, because no answer to a probe has them. */
static bool
get_ipv4(const uint8_t *data, size_t len, struct health_packet *packet)
{
	struct iphdr ip;

	if (len < sizeof(ip))
		return false;
	memcpy(&ip, data, sizeof(ip));
	packet->protocol = ip.protocol;
	packet->from.addr = ntohl(ip.saddr);
	packet->to.addr = ntohl(ip.daddr);
	return ip.version == 4 && ip.ihl == sizeof(ip) / 4 &&
	    get_transport(data + sizeof(ip), len - sizeof(ip), packet);
}

static bool
get_ipv6(const uint8_t *data, size_t len, struct health_packet *packet)
{
	struct ip6_hdr ip;

	if (len < sizeof(ip))
		return false;
	memcpy(&ip, data, sizeof(ip));
	packet->protocol = ip.ip6_nxt;
	return ip.ip6_nxt == IPPROTO_TCP &&
	    get_transport(data + sizeof(ip), len - sizeof(ip), packet);
}

static bool
get_arp(const uint8_t *data, size_t len, struct health_packet *packet)
{
	struct ether_arp arp;

	if (len < sizeof(arp))
		return false;
	memcpy(&arp, data, sizeof(arp));
	packet->kind = (uint8_t)ntohs(arp.arp_op);
	packet->from.addr = be32dec(arp.arp_spa);
	packet->to.addr = be32dec(arp.arp_tpa);
	return true;
}

bool
health_decode(const uint8_t *frame, size_t len, struct health_packet *packet)
{
	struct ether_header ether;

	if (len < sizeof(ether))
		return false;
	memcpy(&ether, frame, sizeof(ether));
	frame += sizeof(ether);
	len -= sizeof(ether);
	*packet =
	    (struct health_packet){.from.mac = peer_id_get(ether.ether_shost)};
	switch (ntohs(ether.ether_type)) {
	case ETHERTYPE_ARP:
		return get_arp(frame, len, packet);
	case ETHERTYPE_IP:
		return get_ipv4(frame, len, packet);
	case ETHERTYPE_IPV6:
		return get_ipv6(frame, len, packet);
	default:
		return false;
	}
}
