/*
 * Peer names, addresses of hosts, and the IPv4 addresses and subnets of pods:
 * the kinds of address that all parts of the suite use.
 */
#ifndef COMMON_ADDR_H
#define COMMON_ADDR_H

#include <endian.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

/*
 * A peer ID is a 48 bit number, written like a MAC (protocol-weave.md
 * 2.1). On the wire it is six bytes, most significant first.
 */
#define PEER_ID_UNKNOWN UINT64_C(0)
#define PEER_ID_MAX UINT64_C(0xffffffffffff)
#define PEER_ID_LEN 6 /* length of a peer ID on the wire, bytes */
#define PEER_ID_STRLEN 18 /* "xx:xx:xx:xx:xx:xx" and NUL */
#define NICKNAME_MAX 256 /* bytes of a stored nickname, with NUL */

/* Returns false and does not change *name if text is not a peer ID. */
bool peer_id_parse(const char *text, uint64_t *peer_id);
/* Writes a peer ID as "xx:xx:xx:xx:xx:xx" to buf. Returns buf. */
const char *peer_id_format(uint64_t peer_id, char buf[PEER_ID_STRLEN]);
/*
 * Returns true if an interface can have this name as its MAC address. The
 * bridge uses our own name that way, so our name must pass this test. Names of
 * other peers need not pass it: they may be multicast addresses.
 */
bool peer_id_is_unicast(uint64_t peer_id);

/* These two are inline, because each datagram needs them several times. */
static inline uint64_t
peer_id_get(const uint8_t bytes[PEER_ID_LEN])
{
	uint16_t high;
	uint32_t low;

	memcpy(&high, bytes, sizeof(high));
	memcpy(&low, bytes + sizeof(high), sizeof(low));
	return (uint64_t)be16toh(high) << 32 | be32toh(low);
}

static inline void
peer_id_put(uint64_t peer_id, uint8_t bytes[PEER_ID_LEN])
{
	uint16_t high = htobe16((uint16_t)(peer_id >> 32));
	uint32_t low = htobe32((uint32_t)peer_id);

	memcpy(bytes, &high, sizeof(high));
	memcpy(bytes + sizeof(high), &low, sizeof(low));
}

#define IPV4_STRLEN 16

/* Accepts only a dotted quad without leading zeros. */
bool ipv4_parse(const char *text, uint32_t *addr);
const char *ipv4_format(uint32_t addr, char buf[IPV4_STRLEN]);

/*
 * The address of a host, in network byte order. An IPv4 address is held as
 * ::ffff:a.b.c.d. A zeroed structure holds no address.
 */
struct ipaddr {
	uint8_t bytes[16];
};

#define IPADDR_STRLEN 46
/* initialiser for an IPv4 address, given in host byte order */
/* clang-format off */
#define IPADDR4(a) {{[10] = 0xff, 0xff, (uint8_t)((uint32_t)(a) >> 24), \
	(uint8_t)((a) >> 16), (uint8_t)((a) >> 8), (uint8_t)(a)}}
/* clang-format on */

static inline struct ipaddr
ipaddr_from_ipv4(uint32_t addr)
{
	return (struct ipaddr)IPADDR4(addr);
}

static inline int
ipaddr_compare(struct ipaddr a, struct ipaddr b)
{
	return memcmp(a.bytes, b.bytes, sizeof(a.bytes));
}

static inline bool
ipaddr_equal(struct ipaddr a, struct ipaddr b)
{
	return ipaddr_compare(a, b) == 0;
}

bool ipaddr_is_ipv4(struct ipaddr addr);
/* Returns false for ::, too. */
bool ipaddr_is_ipv6(struct ipaddr addr);
/* Returns the IPv4 address in host byte order, or 0 if addr is not IPv4. */
uint32_t ipaddr_ipv4(struct ipaddr addr);
/* Returns false for :: and for 0.0.0.0. */
bool ipaddr_is_set(struct ipaddr addr);
bool ipaddr_is_loopback(struct ipaddr addr);
/* Returns true for fe80::/10, whose addresses mean nothing without a zone. */
bool ipaddr_needs_zone(struct ipaddr addr);
/* Returns false for multicast and reserved addresses, and if addr is unset. */
bool ipaddr_is_unicast(struct ipaddr addr);
bool ipaddr_is_group(struct ipaddr addr);
/* Returns true for a multicast address whose scope is wider than the link. */
bool ipaddr_is_wide_group(struct ipaddr addr);
/*
 * Returns true if we may connect to this address although the operator has not
 * named it. Returns false for loopback addresses, where this host's own
 * services listen. Also returns false for link-local addresses, for those of
 * cloud metadata services, and for addresses that no host can have.
 */
bool ipaddr_is_dialable(struct ipaddr addr);
/*
 * Returns the address under which rate limits count an unknown source: for IPv6
 * its /64, because one host can use all of these addresses.
 */
struct ipaddr ipaddr_limit_key(struct ipaddr addr);
/*
 * Keyed hash, so that nobody without the seed can choose colliding addresses.
 */
uint32_t ipaddr_hash(struct ipaddr addr, uint64_t seed);
/* Returns the next address if "by" is 1, or the previous one if it is -1. */
struct ipaddr ipaddr_step(struct ipaddr addr, int by);
bool ipaddr_parse(const char *text, struct ipaddr *addr);
const char *ipaddr_format(struct ipaddr addr, char buf[IPADDR_STRLEN]);

struct endpoint {
	struct ipaddr addr;
	uint16_t port; /* host byte order */
};

#define ENDPOINT_STRLEN (IPADDR_STRLEN + 8) /* with brackets and port */

/*
 * Parses "a.b.c.d", "a.b.c.d:port", "x::y", "[x::y]" or "[x::y]:port". A
 * missing port becomes 0.
 */
bool endpoint_parse(const char *text, struct endpoint *ep);
const char *endpoint_format(struct endpoint ep, char buf[ENDPOINT_STRLEN]);
bool endpoint_equal(struct endpoint a, struct endpoint b);

#define ENDPOINT_LEN 18 /* on the wire: address, then port, bytes */

void endpoint_put(struct endpoint ep, uint8_t bytes[ENDPOINT_LEN]);
struct endpoint endpoint_get(const uint8_t bytes[ENDPOINT_LEN]);

struct subnet {
	uint32_t addr; /* host byte order; bits beyond len are 0 */
	uint8_t len; /* 0 to 32 */
};

#define SUBNET_STRLEN 19 /* "255.255.255.255/32" and NUL */
#define SUBNETS_MAX 64 /* maximum number of subnets in one list */

/* Parses "a.b.c.d/len". Returns false if host bits are set. */
bool subnet_parse(const char *text, struct subnet *subnet);
const char *subnet_format(struct subnet subnet, char buf[SUBNET_STRLEN]);
bool subnet_contains(struct subnet subnet, uint32_t addr);
bool subnet_is_within(struct subnet inner, struct subnet outer);
bool subnet_overlaps(struct subnet a, struct subnet b);
/*
 * Returns true if a host in the subnet can have the address. The first and the
 * last address are reserved, unless the subnet has no others (RFC 3021).
 */
bool subnet_has_host(struct subnet subnet, uint32_t addr);

#endif
