#include <sys/endian.h>
#include <sys/param.h>

#include <net/ethernet.h>
#include <netinet/in.h>

#include "common/addr.h"
#include "weaved/health/packets.h"

#define IP_LEN 20
#define IP6_LEN 40
#define TCP_LEN 20
#define SMALL_MAX (IP6_LEN + TCP_LEN) /* longest packet without padding */
#define SHORTEST 42 /* ARP, and IP with the header of ICMP or UDP */

/* for the address of "weave.local", which needs no upstream server */
static const char query[] = "\0\0\0\0\0\1\0\0\0\0\0\0\5weave\5local\0\0\1\0\1";

static uint16_t
checksum(uint32_t sum, const uint8_t *data, size_t len)
{
	for (size_t i = 0; i < len; i++)
		sum += (uint32_t)data[i] << (i % 2 == 0 ? 8 : 0);
	while (sum >> 16 != 0)
		sum = (sum & 0xffff) + (sum >> 16);
	return (uint16_t)~sum;
}

/*
 * These write the EtherType before "ip", and the header for a payload of "len"
 * bytes. They return the sum of both addresses, for the payload's checksum.
 */
static uint32_t
put_ipv4(const struct health_packet *packet, size_t len, uint8_t *ip)
{
	/* with "don't fragment" and a TTL of 64 */
	memcpy(ip - 2,
	    (uint8_t[]){8, 0, 0x45, [8] = 0x40, 0, 64, packet->protocol}, 12);
	be16enc(ip + 2, (uint16_t)(IP_LEN + len));
	be32enc(ip + 12, packet->from.addr);
	be32enc(ip + 16, packet->to.addr);
	be16enc(ip + 10, checksum(0, ip, IP_LEN));
	return checksum(0, ip + 12, 8) ^ 0xffffu;
}

static uint32_t
put_ipv6(const struct health_packet *packet, size_t len, uint8_t *ip)
{
	memcpy(ip - 2,
	    (uint8_t[]){0x86, 0xdd, 0x60, [8] = packet->protocol, 64}, 10);
	be16enc(ip + 4, (uint16_t)len);
	memcpy(ip + 8, packet->ipv6[0].bytes, 16);
	memcpy(ip + 24, packet->ipv6[1].bytes, 16);
	return checksum(0, ip + 8, 32) ^ 0xffffu;
}

size_t
health_encode(
    const struct health_packet *packet, uint8_t frame[HEALTH_FRAME_MAX])
{
	const bool six = packet->ipv6[0].family != 0;
	uint8_t *ip = frame + ETHER_HDR_LEN;
	uint8_t *head = ip + (six ? IP6_LEN : IP_LEN);
	size_t len = TCP_LEN, sum_at = 16;
	uint32_t pseudo;

	memset(frame, 0, ETHER_HDR_LEN + MAX(packet->size, SMALL_MAX));
	peername_put(packet->to.mac, frame);
	peername_put(packet->from.mac, frame + 6);
	if (packet->protocol == 0) {
		memcpy(ip - 2,
		    (uint8_t[]){8, 6, 0, 1, 8, 0, 6, 4, 0, packet->kind}, 10);
		peername_put(packet->from.mac, ip + 8);
		be32enc(ip + 14, packet->from.addr);
		peername_put(packet->to.mac, ip + 18);
		be32enc(ip + 24, packet->to.addr);
		return SHORTEST;
	}
	be16enc(head, packet->from.port);
	be16enc(head + 2, packet->to.port);
	if (packet->protocol == IPPROTO_UDP) {
		len =
		    MAX(packet->size, IP_LEN + 8 + sizeof(query) - 1) - IP_LEN;
		be16enc(head + 4, (uint16_t)len);
		memcpy(head + 8, query, sizeof(query) - 1);
		sum_at = 6;
	} else if (packet->protocol == IPPROTO_TCP) {
		be32enc(head + 4, packet->seq);
		memcpy(
		    head + 12, (uint8_t[]){0x50, packet->kind, 0xff, 0xff}, 4);
	} else {
		be32enc(head, (uint32_t)packet->kind << 24);
		be16enc(head + 4, packet->from.port);
		sum_at = 2;
	}
	pseudo = (six ? put_ipv6 : put_ipv4)(packet, len, ip) +
	    packet->protocol + (uint32_t)len;
	be16enc(head + sum_at,
	    checksum(packet->protocol == IPPROTO_ICMP ? 0 : pseudo, head, len));
	return (size_t)(head - frame) + len;
}

bool
health_decode(const uint8_t *frame, size_t len, struct health_packet *packet)
{
	const uint8_t *ip, *head;

	if (len < SHORTEST)
		return false;
	ip = frame + ETHER_HDR_LEN;
	head = ip + IP_LEN;
	*packet = (struct health_packet){.from.mac = peername_get(frame + 6)};
	if (be16dec(ip - 2) == ETHERTYPE_ARP) {
		packet->kind = ip[7];
		packet->from.addr = be32dec(ip + 14);
		packet->to.addr = be32dec(ip + 24);
		return true;
	}
	if (be16dec(ip - 2) == ETHERTYPE_IPV6) {
		if (len < ETHER_HDR_LEN + IP6_LEN + TCP_LEN)
			return false;
		packet->protocol = ip[6];
		packet->to.port = be16dec(ip + IP6_LEN + 2);
		packet->kind = ip[IP6_LEN + 13];
		return ip[6] == IPPROTO_TCP;
	}
	packet->protocol = ip[9];
	packet->from.addr = be32dec(ip + 12);
	packet->to.addr = be32dec(ip + 16);
	packet->from.port = be16dec(head);
	packet->to.port = be16dec(head + (ip[9] == IPPROTO_ICMP ? 4 : 2));
	if (ip[9] == IPPROTO_ICMP)
		packet->kind = head[0];
	if (ip[9] == IPPROTO_TCP && len >= ETHER_HDR_LEN + IP_LEN + TCP_LEN) {
		packet->kind = head[13];
		packet->seq = be32dec(head + 8);
	}
	return be16dec(ip - 2) == ETHERTYPE_IP && ip[0] == 0x45 && ip[9] != 0;
}
