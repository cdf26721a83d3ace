#include "weaved/engine/multicast/igmp.h"

#include <net/ethernet.h>
#include <netinet/in.h>
#include <string.h>

#include "weaved/engine/frame/checksum.h"
#include "weaved/engine/frame/inet.h"

#define HEADER 8 /* bytes before the records, or before an MLDv1 address */

/* The types of messages that matter here. They do not overlap. */
enum {
	IGMP_QUERY = 0x11,
	IGMP1_REPORT,
	DVMRP,
	IGMP2_REPORT = 0x16,
	IGMP2_LEAVE,
	IGMP3_REPORT = 0x22,
	IGMP_ADVERTISEMENT = 0x30, /* RFC 4286 */
	MLD_QUERY = 130,
	MLD1_REPORT,
	MLD1_DONE,
	MLD2_REPORT = 143,
	MLD_ADVERTISEMENT = 151
};

/* Types of group records. */
enum {
	IS_INCLUDE = 1,
	TO_INCLUDE = 3,
	BLOCK_SOURCES = 6
};

/* An IP packet that is sent to a multicast MAC address. */
struct packet_view {
	size_t width; /* of an address: 4 or 16 bytes */
	struct ipaddr to;
	uint8_t protocol;
	const uint8_t *payload;
	size_t len;
};

static struct ipaddr address_at(const uint8_t *, size_t);
static bool view(const struct frame *, struct packet_view *);
static void note(
    const uint8_t *, size_t, enum igmp_change, igmp_record *, void *);
static void read_records(const struct packet_view *, igmp_record *, void *);
static enum igmp_kind read_message(
    const struct packet_view *, igmp_record *, void *);

static struct ipaddr
address_at(const uint8_t *bytes, size_t width)
{
	struct ipaddr addr = ipaddr_from_ipv4(0);

	memcpy(addr.bytes + sizeof(addr.bytes) - width, bytes, width);
	return addr;
}

static bool
view(const struct frame *frame, struct packet_view *packet)
{
	const uint8_t *ip;
	size_t header = INET_IPV6, len;

	if (frame->len < FRAME_ETHERNET || (frame->data[0] & 1) == 0)
		return false;
	ip = frame->data + FRAME_ETHERNET;
	len = frame->len - FRAME_ETHERNET;
	if (frame->class == FRAME_IPV4) {
		*packet =
		    (struct packet_view){4, address_at(ip + 16, 4), ip[9]};
		header = frame->ip_header;
	} else if (len >= INET_IPV6 && inet_get16(ip - 2) == ETHERTYPE_IPV6) {
		*packet =
		    (struct packet_view){16, address_at(ip + 24, 16), ip[6]};
		if (ip[6] == IPPROTO_HOPOPTS && len >= INET_IPV6 + 2) {
			packet->protocol = ip[INET_IPV6];
			header += (size_t)(ip[INET_IPV6 + 1] + 1) * 8;
		}
	} else
		return false;
	if (header > len)
		return false;
	packet->payload = ip + header;
	packet->len = len - header;
	return true;
}

static void
note(const uint8_t *bytes, size_t width, enum igmp_change change,
    igmp_record *record, void *arg)
{
	struct ipaddr group = address_at(bytes, width);

	if (record != NULL && ipaddr_is_wide_group(group))
		record(arg, group, change);
}

/* Each record has type, words of extra data, sources, group, and then these. */
static void
read_records(const struct packet_view *packet, igmp_record *record, void *arg)
{
	size_t at = HEADER, sources;

	for (size_t n = inet_get16(packet->payload + 6);
	    n > 0 && at + 4 + packet->width <= packet->len; n--) {
		const uint8_t *head = packet->payload + at;
		bool includes = head[0] == IS_INCLUDE || head[0] == TO_INCLUDE;

		sources = inet_get16(head + 2);
		note(head + 4, packet->width,
		    head[0] == BLOCK_SOURCES || (includes && sources == 0)
			? IGMP_LEFT
			: IGMP_JOINED,
		    record, arg);
		at += 4 + (1 + sources) * packet->width + (size_t)head[1] * 4;
	}
}

static enum igmp_kind
read_message(const struct packet_view *packet, igmp_record *record, void *arg)
{
	const bool ipv4 = packet->width == 4;
	const size_t group = ipv4 ? 4 : HEADER;
	enum igmp_change change = ipv4 ? IGMP_JOINED_OLD : IGMP_JOINED;
	uint8_t type;

	if (packet->protocol == IPPROTO_PIM)
		return IGMP_ROUTER;
	if (packet->protocol != (ipv4 ? IPPROTO_IGMP : IPPROTO_ICMPV6) ||
	    packet->len < HEADER)
		return IGMP_OTHER;
	type = packet->payload[0];
	if (ipv4 != (type < MLD_QUERY))
		return IGMP_OTHER;
	switch (type) {
	case IGMP_QUERY:
	case DVMRP:
	case IGMP_ADVERTISEMENT:
	case MLD_QUERY:
	case MLD_ADVERTISEMENT:
		return IGMP_ROUTER;
	case IGMP1_REPORT:
	case IGMP2_REPORT:
	case IGMP2_LEAVE:
	case MLD1_REPORT:
	case MLD1_DONE:
		if (type == IGMP2_LEAVE || type == MLD1_DONE)
			change = IGMP_LEFT;
		if (packet->len >= group + packet->width)
			note(packet->payload + group, packet->width, change,
			    record, arg);
		return IGMP_REPORT;
	case IGMP3_REPORT:
	case MLD2_REPORT:
		read_records(packet, record, arg);
		return IGMP_REPORT;
	default:
		return IGMP_OTHER;
	}
}

enum igmp_kind
igmp_read(const struct frame *frame, igmp_record *record, void *arg)
{
	struct packet_view packet;

	return view(frame, &packet) ? read_message(&packet, record, arg)
				    : IGMP_OTHER;
}

bool
igmp_data_group(const struct frame *frame, struct ipaddr *group)
{
	struct packet_view packet;

	if (!view(frame, &packet) || packet.protocol == IPPROTO_IGMP ||
	    read_message(&packet, NULL, NULL) != IGMP_OTHER)
		return false;
	*group = packet.to;
	return ipaddr_is_wide_group(packet.to);
}

size_t
igmp_query_ipv4(
    uint8_t out[IGMP_QUERY_MAX], uint64_t mac, uint32_t source, uint32_t delay)
{
	/* clang-format off */
	static const uint8_t head[] = {1, 0, 0x5e, 0, 0, 1, [12] = 8, 0,
	    0x46, 0xc0, 0, 36, 0, 0, 0x40, 0, 1, IPPROTO_IGMP,
	    [30] = 224, 0, 0, 1, /* all hosts */
	    0x94, 4, 0, 0, /* router alert */
	    IGMP_QUERY, [46] = 2, 125, 0, 0}; /* default robustness, interval */
	/* clang-format on */
	uint8_t *ip = out + FRAME_ETHERNET, *query = ip + 24;

	memcpy(out, head, sizeof(head));
	peername_put(mac, out + FRAME_MAC);
	inet_put32(ip + 12, source);
	checksum_ipv4(ip, 24);
	query[1] = (uint8_t)(delay / 100);
	checksum_put(query + 2, checksum_add(0, query, 12), false);
	return sizeof(head);
}

/* The source must be link-local. This one loses every election. */
size_t
igmp_query_ipv6(uint8_t out[IGMP_QUERY_MAX], uint64_t mac, uint32_t delay)
{
	/* clang-format off */
	static const uint8_t head[IGMP_QUERY_MAX] = {0x33, 0x33, 0, 0, 0, 1,
	    [12] = 0x86, 0xdd, 0x60, 0, 0, 0, 0, 36, IPPROTO_HOPOPTS, 1,
	    0xfe, 0x80, [30] = 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff,
	    0xff, 2, [53] = 1, /* all nodes */
	    IPPROTO_ICMPV6, 0, 5, 2, 0, 0, 1, 0, /* router alert */
	    MLD_QUERY, [86] = 2, 125};
	/* clang-format on */
	uint8_t *ip = out + FRAME_ETHERNET, *query = ip + INET_IPV6 + 8;

	memcpy(out, head, sizeof(head));
	peername_put(mac, out + FRAME_MAC);
	inet_put16(query + 4, delay);
	checksum_put(query + 2,
	    checksum_add(
		checksum_pseudo(ip, true, IPPROTO_ICMPV6, 28), query, 28),
	    false);
	return sizeof(head);
}
