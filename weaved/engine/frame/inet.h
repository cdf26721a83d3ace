/*
 * Finds the headers of frames with TCP or UDP over IPv4 or IPv6, for cutting
 * and joining frames (segment.h, coalesce.h). Offsets count from the start of
 * the frame.
 */
#ifndef ENGINE_FRAME_INET_H
#define ENGINE_FRAME_INET_H

#include <sys/endian.h>

#include <net/ethernet.h>
#include <netinet/ip.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#define INET_TCP 6
#define INET_UDP 17
#define INET_IPV4 20 /* length of an IPv4 header without options, bytes */
#define INET_IPV6 40
/* IPv4: bits for "more fragments" and the offset of a fragment */
#define INET_FRAGMENT 0x3fff
#define INET_TCP_MIN 20
#define INET_UDP_HEADER 8

/* Offsets of fields in the headers of IPv4 and IPv6. */
#define INET_IPV4_TOS 1
#define INET_IPV4_LENGTH 2
#define INET_IPV4_ID 4
#define INET_IPV4_FLAGS 6 /* shares 16 bits with the offset of a fragment */
#define INET_IPV4_TTL 8
#define INET_IPV4_PROTOCOL 9
#define INET_IPV4_CHECKSUM 10
#define INET_IPV4_SOURCE 12
#define INET_IPV4_DEST 16
#define INET_IPV6_LENGTH 4
#define INET_IPV6_NEXT 6
#define INET_IPV6_HOPS 7
#define INET_IPV6_SOURCE 8
#define INET_IPV6_DEST 24

/* Lengths of source and destination together, bytes. */
#define INET_IPV4_ADDRS 8
#define INET_IPV6_ADDRS 32
#define INET_PORTS 4

/* Offsets of fields in the headers of TCP and UDP. */
#define INET_TCP_SEQ 4
#define INET_TCP_ACK 8
#define INET_TCP_OFFSET 12
#define INET_TCP_FLAGS 13
#define INET_TCP_WINDOW 14
#define INET_TCP_URGENT 18
#define INET_UDP_LEN 4
#define INET_UDP_CHECKSUM 6

#define INET_FIN 0x01
#define INET_PSH 0x08
#define INET_ACK 0x10
#define INET_CWR 0x80

struct inet {
	bool ipv6;
	uint8_t protocol; /* INET_TCP or INET_UDP */
	uint16_t ip; /* offset of the IP header, after any VLAN tags */
	uint16_t transport;
	uint16_t payload;
};

/*
 * Finds the IP header, after up to two VLAN tags, and its version. Returns
 * false if the frame has another protocol or is too short for an IP header.
 */
bool inet_find_ip(const uint8_t *data, size_t len, struct inet *inet);
/*
 * Finds the transport header of a frame without VLAN tags that one IP packet
 * fills to its end. Returns false for other frames and for IPv4 packets that
 * have options or are fragments.
 */
bool inet_find_whole(const uint8_t *data, size_t len, struct inet *inet);
/*
 * Finds the payload; inet->transport and inet->protocol must be set. Returns
 * false if the TCP or UDP header is incomplete.
 */
bool inet_find_payload(const uint8_t *data, size_t len, struct inet *inet);
/*
 * Writes the length and, for IPv4, the checksum into the IP header. "len" is
 * the length of the transport header and the payload together.
 */
void inet_put_length(uint8_t *data, const struct inet *inet, size_t len);

/*
 * Returns true if two frames have the same Ethernet and IP headers, apart from
 * the identification and checksum of IPv4. inet_find_whole() must have accepted
 * "first", and "next" must be as long.
 */
static inline bool
inet_same_headers(const uint8_t *first, const uint8_t *next, bool ipv6)
{
	/* Offsets in the frame. */
	enum {
		IP = ETHER_HDR_LEN,
		ID = IP + offsetof(struct ip, ip_id),
		FLAGS = IP + offsetof(struct ip, ip_off),
		CHECKSUM = IP + offsetof(struct ip, ip_sum),
		SOURCE = IP + offsetof(struct ip, ip_src),
		END = IP + INET_IPV4
	};

	if (ipv6)
		return memcmp(first, next, IP + INET_IPV6) == 0;
	return memcmp(first, next, ID) == 0 &&
	    memcmp(first + FLAGS, next + FLAGS, CHECKSUM - FLAGS) == 0 &&
	    memcmp(first + SOURCE, next + SOURCE, END - SOURCE) == 0;
}

/* Returns the offset of the checksum in the transport header. */
static inline size_t
inet_checksum_offset(const struct inet *inet)
{
	return inet->protocol == INET_TCP ? 16 : 6;
}

#endif
