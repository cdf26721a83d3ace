/* Parses, formats and classifies peer names and IP addresses; see addr.h. */
#include <arpa/inet.h>
#include <endian.h>
#include <stdio.h>
#include <string.h>

#include "common/addr.h"

#define IPV4_OFFSET 12 /* offset of an IPv4 address in struct ipaddr */
#define PREFIX64_LEN 8 /* bytes of a /64 */

static int
hex_digit(char c)
{
	if (c >= '0' && c <= '9')
		return c - '0';
	if (c >= 'a' && c <= 'f')
		return c - 'a' + 10;
	if (c >= 'A' && c <= 'F')
		return c - 'A' + 10;
	return -1;
}

/* Parses up to two hex digits. Returns how many there were. */
static int
name_group(const char **text, uint8_t *value)
{
	int digit, n;

	*value = 0;
	for (n = 0; n < 2 && (digit = hex_digit(**text)) != -1; n++) {
		*value = (uint8_t)(*value << 4 | digit);
		(*text)++;
	}
	return n;
}

/*
 * Parses groups of hex digits with single colons between them, at most "max"
 * groups. Stops before "::" and before any other text. Returns the number of
 * groups, or -1 if no group follows a colon.
 */
static int
name_groups(const char **text, uint8_t *groups, int max)
{
	int n = 0;

	while (n < max) {
		if (name_group(text, &groups[n]) == 0)
			return n == 0 ? 0 : -1;
		n++;
		if (n == max || **text != ':' || (*text)[1] == ':')
			break;
		(*text)++;
	}
	return n;
}

/*
 * Accepts names of six groups of hex digits, or of one to four groups with one
 * "::" in place of the missing ones.
 */
bool
peer_id_parse(const char *text, uint64_t *peer_id)
{
	uint8_t bytes[PEER_ID_LEN] = {0}, tail[4];
	int head, after;

	if ((head = name_groups(&text, bytes, 6)) == -1)
		return false;
	if (head == 6) {
		if (*text != '\0')
			return false;
		*peer_id = peer_id_get(bytes);
		return true;
	}
	if (head > 4 || text[0] != ':' || text[1] != ':')
		return false;
	text += 2;
	after = name_groups(&text, tail, 4);
	if (after == -1 || head + after < 1 || head + after > 4 ||
	    *text != '\0')
		return false;
	memcpy(bytes + PEER_ID_LEN - after, tail, (size_t)after);
	*peer_id = peer_id_get(bytes);
	return true;
}

const char *
peer_id_format(uint64_t peer_id, char buf[PEER_ID_STRLEN])
{
	uint8_t b[PEER_ID_LEN];

	peer_id_put(peer_id, b);
	snprintf(buf, PEER_ID_STRLEN, "%02x:%02x:%02x:%02x:%02x:%02x", b[0],
	    b[1], b[2], b[3], b[4], b[5]);
	return buf;
}

bool
peer_id_is_unicast(uint64_t peer_id)
{
	/* Bit 40 is the multicast bit of a MAC address. */
	return peer_id != PEER_ID_UNKNOWN && (peer_id >> 40 & 1) == 0;
}

/*
 * Parses a number without leading zeros, at most max, and moves *text past it.
 */
static bool
decimal_parse(const char **text, uint32_t max, uint32_t *value)
{
	const char *p = *text;
	uint32_t v = 0;

	if (*p < '0' || *p > '9' || (*p == '0' && p[1] >= '0' && p[1] <= '9'))
		return false;
	for (; *p >= '0' && *p <= '9'; p++) {
		v = v * 10 + (uint32_t)(*p - '0');
		if (v > max)
			return false;
	}
	*text = p;
	*value = v;
	return true;
}

static bool
quad_parse(const char **text, uint32_t *addr)
{
	const char *p = *text;
	uint32_t value = 0, part;

	for (int i = 0; i < 4; i++) {
		if (i > 0 && *p++ != '.')
			return false;
		if (!decimal_parse(&p, 255, &part))
			return false;
		value = value << 8 | part;
	}
	*text = p;
	*addr = value;
	return true;
}

bool
ipv4_parse(const char *text, uint32_t *addr)
{
	uint32_t value;

	if (!quad_parse(&text, &value) || *text != '\0')
		return false;
	*addr = value;
	return true;
}

const char *
ipv4_format(uint32_t addr, char buf[IPV4_STRLEN])
{
	snprintf(buf, IPV4_STRLEN, "%u.%u.%u.%u", addr >> 24, addr >> 16 & 0xff,
	    addr >> 8 & 0xff, addr & 0xff);
	return buf;
}

bool
ipaddr_is_ipv4(struct ipaddr addr)
{
	static const struct ipaddr mapped = IPADDR4(0);

	return memcmp(addr.bytes, mapped.bytes, IPV4_OFFSET) == 0;
}

bool
ipaddr_is_ipv6(struct ipaddr addr)
{
	return !ipaddr_is_ipv4(addr) && ipaddr_is_set(addr);
}

uint32_t
ipaddr_ipv4(struct ipaddr addr)
{
	uint32_t low;

	memcpy(&low, addr.bytes + IPV4_OFFSET, sizeof(low));
	return ipaddr_is_ipv4(addr) ? be32toh(low) : 0;
}

bool
ipaddr_is_set(struct ipaddr addr)
{
	return !ipaddr_equal(addr, (struct ipaddr){0}) &&
	    !ipaddr_equal(addr, ipaddr_from_ipv4(0));
}

bool
ipaddr_is_loopback(struct ipaddr addr)
{
	return ipaddr_ipv4(addr) >> 24 == 127 ||
	    ipaddr_equal(addr, (struct ipaddr){{[15] = 1}});
}

bool
ipaddr_needs_zone(struct ipaddr addr)
{
	return addr.bytes[0] == 0xfe && (addr.bytes[1] & 0xc0) == 0x80;
}

/* If NAT64 translates this address to an IPv4 address, returns that one. */
static struct ipaddr
nat64_extract(struct ipaddr addr)
{
	/* the well-known prefix, 64:ff9b::/96 */
	static const uint8_t nat64[IPV4_OFFSET] = {0, 0x64, 0xff, 0x9b};
	struct ipaddr ipv4 = IPADDR4(0);

	memcpy(ipv4.bytes + IPV4_OFFSET, addr.bytes + IPV4_OFFSET,
	    sizeof(uint32_t));
	return memcmp(addr.bytes, nat64, IPV4_OFFSET) == 0 ? ipv4 : addr;
}

/* Multicast is 224.0.0.0/4 and ff00::/8. */
bool
ipaddr_is_group(struct ipaddr addr)
{
	return ipaddr_ipv4(addr) >> 28 == 0xe || addr.bytes[0] == 0xff;
}

/* Link-local multicast is 224.0.0.0/24, and IPv6 scopes up to 2. */
bool
ipaddr_is_wide_group(struct ipaddr addr)
{
	return ipaddr_is_group(addr) &&
	    (ipaddr_is_ipv4(addr) ? ipaddr_ipv4(addr) >> 8 != 0xe00000
				  : (addr.bytes[1] & 0xf) > 2);
}

/* Refuses 0.0.0.0/8 and 224.0.0.0/3; in IPv6, ::/8 except ::1, and ff00::/8. */
bool
ipaddr_is_unicast(struct ipaddr addr)
{
	addr = nat64_extract(addr);
	if (ipaddr_is_ipv4(addr))
		return addr.bytes[IPV4_OFFSET] != 0 &&
		    addr.bytes[IPV4_OFFSET] < 224;
	return ipaddr_is_loopback(addr) ||
	    (addr.bytes[0] != 0 && addr.bytes[0] != 0xff);
}

bool
ipaddr_is_dialable(struct ipaddr addr)
{
	/* The /64 networks in which clouds serve their metadata. */
	static const uint8_t clouds[][PREFIX64_LEN] = {
	    {0xfd, 0x00, 0x0e, 0xc2}, /* AWS */
	    {0xfd, 0x20, 0x00, 0xce}, /* Google */
	    {0xfd, 0x00, 0x00, 0xc1}, /* Oracle */
	    {0xfd, 0x00, 0xa9, 0xfe, 0xa9, 0xfe}, /* Linode */
	};
	/*
	 * Scaleway: block only this address, because operators often use its
	 * /64 themselves.
	 */
	static const struct ipaddr scaleway = {{0xfd, 0, 0, 0x42, [15] = 0x42}};

	addr = nat64_extract(addr);
	for (size_t i = 0; i < sizeof(clouds) / sizeof(clouds[0]); i++)
		if (memcmp(addr.bytes, clouds[i], PREFIX64_LEN) == 0)
			return false;
	/* 0xa9fe is 169.254.0.0/16, the link-local range of IPv4. */
	return ipaddr_is_unicast(addr) && !ipaddr_is_loopback(addr) &&
	    !ipaddr_needs_zone(addr) && ipaddr_ipv4(addr) >> 16 != 0xa9fe &&
	    !ipaddr_equal(addr, scaleway);
}

struct ipaddr
ipaddr_limit_key(struct ipaddr addr)
{
	if (!ipaddr_is_ipv4(nat64_extract(addr)))
		memset(addr.bytes + PREFIX64_LEN, 0,
		    sizeof(addr.bytes) - PREFIX64_LEN);
	return addr;
}

uint32_t
ipaddr_hash(struct ipaddr addr, uint64_t seed)
{
	uint64_t hash = seed;
	uint32_t word;

	for (size_t i = 0; i < sizeof(addr.bytes); i += sizeof(word)) {
		memcpy(&word, addr.bytes + i, sizeof(word));
		hash = (hash ^ hash >> 32 ^ be32toh(word)) * (seed | 1);
	}
	return (uint32_t)(hash >> 40);
}

struct ipaddr
ipaddr_step(struct ipaddr addr, int by)
{
	for (size_t i = sizeof(addr.bytes); i-- > 0;) {
		addr.bytes[i] = (uint8_t)(addr.bytes[i] + by);
		if (addr.bytes[i] != (by > 0 ? 0 : UINT8_MAX))
			break;
	}
	return addr;
}

bool
ipaddr_parse(const char *text, struct ipaddr *addr)
{
	uint32_t ipv4;

	if (!ipv4_parse(text, &ipv4))
		return inet_pton(AF_INET6, text, addr->bytes) == 1;
	*addr = ipaddr_from_ipv4(ipv4);
	return true;
}

const char *
ipaddr_format(struct ipaddr addr, char buf[IPADDR_STRLEN])
{
	if (ipaddr_is_ipv4(addr))
		return ipv4_format(ipaddr_ipv4(addr), buf);
	inet_ntop(AF_INET6, addr.bytes, buf, IPADDR_STRLEN);
	return buf;
}

bool
endpoint_parse(const char *text, struct endpoint *ep)
{
	bool brackets = text[0] == '[';
	char host[IPADDR_STRLEN];
	struct ipaddr addr;
	uint32_t port = 0;
	size_t len;

	if (ipaddr_parse(text, &addr)) {
		*ep = (struct endpoint){addr, 0};
		return true;
	}
	if (brackets)
		text++;
	len = strcspn(text, brackets ? "]" : ":");
	if (len >= sizeof(host) || text[len] == '\0')
		return false;
	memcpy(host, text, len);
	host[len] = '\0';
	text += len;
	if (brackets)
		text++;
	if (!ipaddr_parse(host, &addr) ||
	    (brackets && strchr(host, ':') == NULL))
		return false;
	if (*text == ':') {
		text++;
		if (!decimal_parse(&text, UINT16_MAX, &port))
			return false;
	}
	if (*text != '\0')
		return false;
	*ep = (struct endpoint){addr, (uint16_t)port};
	return true;
}

const char *
endpoint_format(struct endpoint ep, char buf[ENDPOINT_STRLEN])
{
	char addr[IPADDR_STRLEN];

	snprintf(buf, ENDPOINT_STRLEN,
	    ipaddr_is_ipv4(ep.addr) ? "%s:%u" : "[%s]:%u",
	    ipaddr_format(ep.addr, addr), ep.port);
	return buf;
}

void
endpoint_put(struct endpoint ep, uint8_t bytes[ENDPOINT_LEN])
{
	memcpy(bytes, ep.addr.bytes, sizeof(ep.addr.bytes));
	bytes[16] = (uint8_t)(ep.port >> 8);
	bytes[17] = (uint8_t)ep.port;
}

struct endpoint
endpoint_get(const uint8_t bytes[ENDPOINT_LEN])
{
	struct endpoint ep = {.port = (uint16_t)(bytes[16] << 8 | bytes[17])};

	memcpy(ep.addr.bytes, bytes, sizeof(ep.addr.bytes));
	return ep;
}

bool
endpoint_equal(struct endpoint a, struct endpoint b)
{
	return ipaddr_equal(a.addr, b.addr) && a.port == b.port;
}

static uint32_t
subnet_mask(uint8_t len)
{
	return len == 0 ? 0 : UINT32_MAX << (32 - len);
}

bool
subnet_parse(const char *text, struct subnet *subnet)
{
	uint32_t addr, len;

	if (!quad_parse(&text, &addr) || *text++ != '/' ||
	    !decimal_parse(&text, 32, &len) || *text != '\0' ||
	    (addr & ~subnet_mask((uint8_t)len)) != 0)
		return false;
	subnet->addr = addr;
	subnet->len = (uint8_t)len;
	return true;
}

const char *
subnet_format(struct subnet subnet, char buf[SUBNET_STRLEN])
{
	char addr[IPV4_STRLEN];

	snprintf(buf, SUBNET_STRLEN, "%s/%u", ipv4_format(subnet.addr, addr),
	    subnet.len & 0x3fu);
	return buf;
}

bool
subnet_contains(struct subnet subnet, uint32_t addr)
{
	return (addr & subnet_mask(subnet.len)) == subnet.addr;
}

bool
subnet_is_within(struct subnet inner, struct subnet outer)
{
	return inner.len >= outer.len && subnet_contains(outer, inner.addr);
}

bool
subnet_overlaps(struct subnet a, struct subnet b)
{
	return subnet_is_within(a, b) || subnet_is_within(b, a);
}

bool
subnet_has_host(struct subnet subnet, uint32_t addr)
{
	return subnet_contains(subnet, addr) &&
	    (subnet.len > 30 ||
		(addr != subnet.addr &&
		    addr != (subnet.addr | ~subnet_mask(subnet.len))));
}
