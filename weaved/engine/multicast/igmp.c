/*
 * Reads IGMP and MLD messages, and writes queries; see igmp.h. view_packet()
 * first reduces a frame to a "view": the destination, protocol and payload of
 * its IPv4 or IPv6 packet. The two protocols differ mainly in the width of an
 * address, so read_message() then handles both.
 *
 * A group is "wide" if its scope is wider than the link. Only wide groups are
 * snooped; frames for link-local ones go to all hosts.
 */
#include "weaved/engine/multicast/igmp.h"

#include <net/ethernet.h>
#include <netinet/icmp6.h>
#include <netinet/in.h>
#include <netinet/ip.h>
#include <netinet/ip6.h>
#include <stddef.h>
#include <string.h>

#include "weaved/engine/frame/checksum.h"
#include "weaved/engine/frame/inet.h"

/* bytes before the records, or before an MLDv1 address */
#define MESSAGE_HEADER 8
#define ALL_HOSTS_MAC UINT64_C(0x01005e000001)
#define ALL_NODES_MAC UINT64_C(0x333300000001)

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

/* The group, the sources and the aux data follow (RFC 3376, 4.2.4). */
struct group_record {
	uint8_t type;
	uint8_t aux_words;
	uint16_t sources;
};

/* The end of a query, with the defaults of RFC 3376, 8. */
#define ROBUSTNESS 2
#define QUERY_INTERVAL 125 /* seconds */
struct query_tail {
	uint8_t robustness, interval;
	uint16_t sources;
};

struct igmp_query {
	struct iphdr ip;
	uint8_t router_alert[4];
	struct {
		uint8_t type;
		uint8_t delay; /* tenths of a second */
		uint16_t checksum;
		uint32_t group;
		struct query_tail tail;
	} igmp;
};

struct mld_query {
	struct ip6_hdr ip;
	struct ip6_hbh options;
	struct ip6_opt_router router_alert;
	struct ip6_opt padding;
	struct mld_hdr mld;
	struct query_tail tail;
};

/* An IP packet that is sent to a multicast MAC address. */
struct packet_view {
	size_t width; /* of an address: 4 or 16 bytes */
	struct ipaddr to;
	uint8_t protocol;
	const uint8_t *payload;
	size_t len;
};

/* Reads an IPv4 address if width is 4, or an IPv6 address if it is 16. */
static struct ipaddr
address_at(const uint8_t *bytes, size_t width)
{
	struct ipaddr addr = ipaddr_from_ipv4(0);

	memcpy(addr.bytes + sizeof(addr.bytes) - width, bytes, width);
	return addr;
}

static void
view_ipv4(const uint8_t *ip, struct packet_view *packet)
{
	struct iphdr header;

	memcpy(&header, ip, sizeof(header));
	*packet = (struct packet_view){sizeof(struct in_addr),
	    ipaddr_from_ipv4(ntohl(header.daddr)), header.protocol};
}

/* Returns the length of the headers, with the hop-by-hop options. */
static size_t
view_ipv6(const uint8_t *ip, size_t len, struct packet_view *packet)
{
	struct ip6_hdr header;
	struct ip6_hbh options;

	memcpy(&header, ip, sizeof(header));
	*packet = (struct packet_view){sizeof(struct in6_addr),
	    address_at(header.ip6_dst.s6_addr, sizeof(struct in6_addr)),
	    header.ip6_nxt};
	if (header.ip6_nxt != IPPROTO_HOPOPTS ||
	    len < sizeof(header) + sizeof(options))
		return sizeof(header);
	memcpy(&options, ip + sizeof(header), sizeof(options));
	packet->protocol = options.ip6h_nxt;
	return sizeof(header) + (size_t)(options.ip6h_len + 1) * 8;
}

/*
 * Fills *packet. Returns false unless the frame has an IP packet for a
 * multicast MAC address.
 */
static bool
view_packet(const struct frame *frame, struct packet_view *packet)
{
	struct ether_header ether;
	const uint8_t *ip;
	size_t headers, len;

	if (frame->len < sizeof(ether))
		return false;
	memcpy(&ether, frame->data, sizeof(ether));
	if ((ether.ether_dhost[0] & 1) == 0)
		return false;
	ip = frame->data + sizeof(ether);
	len = frame->len - sizeof(ether);
	if (frame->class == FRAME_IPV4) {
		view_ipv4(ip, packet);
		headers = frame->ip_header;
	} else if (ntohs(ether.ether_type) == ETHERTYPE_IPV6 &&
	    len >= sizeof(struct ip6_hdr))
		headers = view_ipv6(ip, len, packet);
	else
		return false;
	if (headers > len)
		return false;
	packet->payload = ip + headers;
	packet->len = len - headers;
	return true;
}

/* Calls on_group() for the address at "bytes", if that is a wide group. */
static void
notify_group(const uint8_t *bytes, size_t width, enum igmp_change change,
    igmp_record *on_group, void *arg)
{
	struct ipaddr group = address_at(bytes, width);

	if (on_group != NULL && ipaddr_is_wide_group(group))
		on_group(arg, group, change);
}

/*
 * Calls on_group() for the group records of an IGMPv3 or MLDv2 report. The last
 * two bytes of the report's header give their number. Including no sources
 * means leaving the group, and blocking sources may mean it.
 */
static void
read_records(const struct packet_view *packet, igmp_record *on_group, void *arg)
{
	struct group_record record;
	size_t at = MESSAGE_HEADER;

	for (size_t n = be16dec(packet->payload + MESSAGE_HEADER - 2);
	    n > 0 && at + sizeof(record) + packet->width <= packet->len; n--) {
		enum igmp_change change = IGMP_JOINED;
		size_t sources;

		memcpy(&record, packet->payload + at, sizeof(record));
		at += sizeof(record);
		sources = ntohs(record.sources);
		if (record.type == BLOCK_SOURCES ||
		    (sources == 0 &&
			(record.type == IS_INCLUDE ||
			    record.type == TO_INCLUDE)))
			change = IGMP_LEFT;
		notify_group(
		    packet->payload + at, packet->width, change, on_group, arg);
		/* Skip the group, the sources and the aux data. */
		at += (1 + sources) * packet->width +
		    (size_t)record.aux_words * 4;
	}
}

/*
 * Classifies the packet. For a report, calls on_group(), unless that is NULL.
 */
static enum igmp_kind
read_message(const struct packet_view *packet, igmp_record *on_group, void *arg)
{
	const bool ipv4 = packet->width == 4;
	/* offset of the only group in a report before IGMPv3 and MLDv2 */
	const size_t group_at = ipv4 ? 4 : MESSAGE_HEADER;
	enum igmp_change change = ipv4 ? IGMP_JOINED_OLD : IGMP_JOINED;
	uint8_t type;

	if (packet->protocol == IPPROTO_PIM)
		return IGMP_ROUTER;
	if (packet->protocol != (ipv4 ? IPPROTO_IGMP : IPPROTO_ICMPV6) ||
	    packet->len < MESSAGE_HEADER)
		return IGMP_OTHER;
	type = packet->payload[0];
	/* A type of IGMP has another meaning in ICMPv6, and the reverse. */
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
		if (packet->len >= group_at + packet->width)
			notify_group(packet->payload + group_at, packet->width,
			    change, on_group, arg);
		return IGMP_REPORT;
	case IGMP3_REPORT:
	case MLD2_REPORT:
		read_records(packet, on_group, arg);
		return IGMP_REPORT;
	default:
		return IGMP_OTHER;
	}
}

enum igmp_kind
igmp_read(const struct frame *frame, igmp_record *on_group, void *arg)
{
	struct packet_view packet;

	return view_packet(frame, &packet)
	    ? read_message(&packet, on_group, arg)
	    : IGMP_OTHER;
}

bool
igmp_data_group(const struct frame *frame, struct ipaddr *group)
{
	struct packet_view packet;

	if (!view_packet(frame, &packet) || packet.protocol == IPPROTO_IGMP ||
	    read_message(&packet, NULL, NULL) != IGMP_OTHER)
		return false;
	*group = packet.to;
	return ipaddr_is_wide_group(packet.to);
}

/* Returns where the IP packet begins. */
static uint8_t *
put_ethernet(uint8_t *out, uint64_t to, uint64_t from, uint16_t type)
{
	struct ether_header ether = {.ether_type = htons(type)};

	peer_id_put(to, ether.ether_dhost);
	peer_id_put(from, ether.ether_shost);
	return mempcpy(out, &ether, sizeof(ether));
}

size_t
igmp_query_ipv4(
    uint8_t out[IGMP_QUERY_MAX], uint64_t mac, uint32_t source, uint32_t delay)
{
	const size_t header = offsetof(struct igmp_query, igmp);
	struct igmp_query query = {
	    .ip = {.version = 4,
		.ihl = header / 4,
		.tos = IPTOS_PREC_INTERNETCONTROL,
		.tot_len = htons(sizeof(query)),
		.frag_off = htons(IP_DF),
		.ttl = 1,
		.protocol = IPPROTO_IGMP,
		.saddr = htonl(source),
		.daddr = htonl(INADDR_ALLHOSTS_GROUP)},
	    .router_alert = {IPOPT_RA, sizeof(query.router_alert)},
	    .igmp = {.type = IGMP_QUERY,
		.delay = (uint8_t)(delay / 100),
		.tail = {ROBUSTNESS, QUERY_INTERVAL}},
	};

	checksum_ipv4((uint8_t *)&query, header);
	checksum_put((uint8_t *)&query.igmp.checksum,
	    checksum_add(0, (uint8_t *)&query.igmp, sizeof(query.igmp)), false);
	memcpy(put_ethernet(out, ALL_HOSTS_MAC, mac, ETHERTYPE_IP), &query,
	    sizeof(query));
	return ETHER_HDR_LEN + sizeof(query);
}

size_t
igmp_query_ipv6(uint8_t out[IGMP_QUERY_MAX], uint64_t mac, uint32_t delay)
{
	/* The source must be link-local. This one loses every election. */
	const struct in6_addr source = {
	    .s6_addr32 = {htonl(0xfe800000), 0, UINT32_MAX, UINT32_MAX}};
	const struct in6_addr all_nodes = {
	    .s6_addr32 = {htonl(0xff020000), 0, 0, htonl(1)}};
	const size_t len = sizeof(struct mld_hdr) + sizeof(struct query_tail);
	struct mld_query query = {
	    .ip = {.ip6_src = source, .ip6_dst = all_nodes},
	    .options = {IPPROTO_ICMPV6},
	    .router_alert = {IP6OPT_ROUTER_ALERT, 2},
	    .padding = {IP6OPT_PADN},
	    .tail = {ROBUSTNESS, QUERY_INTERVAL},
	};
	const uint8_t *bytes = (const uint8_t *)&query;

	query.ip.ip6_flow = htonl(6u << 28); /* the version */
	query.ip.ip6_plen = htons(sizeof(query) - sizeof(query.ip));
	query.ip.ip6_nxt = IPPROTO_HOPOPTS;
	query.ip.ip6_hlim = 1;
	query.mld.mld_type = MLD_QUERY;
	query.mld.mld_maxdelay = htons((uint16_t)delay);
	checksum_put((uint8_t *)&query.mld.mld_cksum,
	    checksum_add(checksum_pseudo(bytes, true, IPPROTO_ICMPV6, len),
		bytes + offsetof(struct mld_query, mld), len),
	    false);
	memcpy(put_ethernet(out, ALL_NODES_MAC, mac, ETHERTYPE_IPV6), &query,
	    sizeof(query));
	return ETHER_HDR_LEN + sizeof(query);
}
