/*
 * With the setting host-ranges, IP addresses decide where a frame goes and
 * whether it is accepted (security.md). A frame is accepted only if it is
 * encrypted with the session keys of its first sender, so relays forward only
 * the outer frames of sealed datagrams.
 *
 * read_ends() finds a frame's source and destination IP address, its "ends",
 * and the kind of its receiver. ranged_send() uses them for frames from the
 * TAP, and ranged_admit() for frames from peers. Both require that the
 * sending host owns the source address. A host (struct range_holder) owns a
 * range if the table gives the range to its peer ID and its host key.
 */
#include "weaved/engine/overlay/overlay_internal.h"

#include <sys/endian.h>
#include <sys/socket.h>

#include <net/ethernet.h>
#include <netinet/icmp6.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>

#include "weaved/engine/frame/inet.h"

/* length of a neighbour solicitation or advertisement */
#define DISCOVERY_LEN 24
#define DISCOVERY_HOPS 255 /* kernels ignore neighbour discovery with fewer */
#define REPORT_MS 55000 /* how long a dropped frame is reported, ms */

/* The kind of receiver that a frame has. */
enum dest {
	DEST_NONE, /* the frame must not pass */
	DEST_OWNER, /* the owner of the address "to" */
	DEST_ALL,
	/* the host of the MAC address, for a link-local destination */
	DEST_MAC
};

/*
 * Source and destination of a frame. An IPv6 address that embeds an IPv4
 * address is given as the latter; other IPv6 addresses as 0.
 */
struct ends {
	uint32_t from, to;
	/* this is a neighbour solicitation from a link-local address */
	bool link_local_ns;
};

static bool
is_link_local(const uint8_t *addr)
{
	return be16dec(addr) == 0xfe80;
}

/*
 * Like read_ends(), for IPv6. Of neighbour discovery, only solicitations and
 * advertisements pass, and their target address counts.
 */
static enum dest
read_ipv6(const struct overlay *overlay, const uint8_t *ip, size_t len,
    struct ends *ends)
{
	const uint8_t *source = ip + INET_IPV6_SOURCE;
	const uint8_t *destination = ip + INET_IPV6_DEST;
	const uint8_t *icmp = ip + INET_IPV6;
	enum dest dest = destination[0] == 0xff ? DEST_ALL : DEST_OWNER;
	uint8_t next = ip[INET_IPV6_NEXT];
	uint32_t target;

	ends->from = ip6_extract(&overlay->conf.ip6map, source);
	ends->to = ip6_extract(&overlay->conf.ip6map, destination);
	if (ip[INET_IPV6_HOPS] != DISCOVERY_HOPS || next == IPPROTO_TCP ||
	    next == IPPROTO_UDP)
		return dest;
	/* Other headers could hide neighbour discovery. */
	if (next != IPPROTO_ICMPV6 || len == INET_IPV6)
		return DEST_NONE;
	if (icmp[0] < ND_ROUTER_SOLICIT || icmp[0] > ND_REDIRECT)
		return dest;
	if (len < INET_IPV6 + DISCOVERY_LEN)
		return DEST_NONE;
	target = ip6_extract(&overlay->conf.ip6map,
	    icmp + offsetof(struct nd_neighbor_solicit, nd_ns_target));
	if (icmp[0] == ND_NEIGHBOR_SOLICIT) {
		ends->link_local_ns = is_link_local(source);
		ends->to = target;
		return DEST_OWNER;
	}
	/*
	 * An advertisement must come from its target or from a link-local
	 * address. The target then counts as its source.
	 */
	if (icmp[0] != ND_NEIGHBOR_ADVERT ||
	    (ends->from != target && !is_link_local(source)))
		return DEST_NONE;
	ends->from = target;
	return is_link_local(destination) ? DEST_MAC : dest;
}

/*
 * Fills *ends, and decides by IP address who gets a frame. A broadcast MAC
 * address is never enough to send it to all hosts; otherwise one false entry in
 * a pod's neighbour table would expose that pod's packets to all hosts.
 */
static inline enum dest
read_ends(
    const struct overlay *overlay, const struct frame *frame, struct ends *ends)
{
	/* Ethernet type, and kinds and lengths of the addresses */
	static const uint8_t arp[] = {8, 6, 0, 1, 8, 0, 6, 4};
	const uint8_t *packet = frame->data + FRAME_ETHERNET;
	const uint8_t *type = packet - ETHER_TYPE_LEN;
	size_t len = frame->len - FRAME_ETHERNET;

	if (frame->class == FRAME_IPV4) {
		ends->from = be32dec(packet + INET_IPV4_SOURCE);
		ends->to = be32dec(packet + INET_IPV4_DEST);
		/* From 224.0.0.0 on, addresses are multicast or broadcast. */
		return ends->to >= INADDR_UNSPEC_GROUP ? DEST_ALL : DEST_OWNER;
	}
	if (len >= INET_IPV6 && be16dec(type) == ETHERTYPE_IPV6)
		return read_ipv6(overlay, packet, len, ends);
	if (frame->len < ARP_LEN || memcmp(type, arp, sizeof(arp)) != 0)
		return DEST_NONE;
	ends->from = be32dec(packet + ARP_SENDER_IP);
	ends->to = be32dec(packet + ARP_TARGET_IP);
	/* Gratuitous ARP concerns all hosts. */
	return ends->from == ends->to ? DEST_ALL : DEST_OWNER;
}

/* Returns true if the address is in a range of "host". Caches that range. */
static inline bool
owns(const struct overlay *overlay, struct range_holder *host, uint32_t addr)
{
	const struct host_range *range = host->range;

	if (range != NULL && addr >= range->first && addr <= range->last)
		return true;
	range = ranges_find(&overlay->ranged.table, addr);
	if (!range_is_of(range, host->peer_id, host->key))
		return false;
	host->range = range;
	return true;
}

void
ranged_bind(const struct overlay *overlay, struct range_holder *host)
{
	const struct ranges *table = &overlay->ranged.table;

	host->range = NULL;
	host->listed = false;
	for (size_t i = 0; i < table->n && host->range == NULL; i++) {
		host->listed |= table->list[i].peer == host->peer_id;
		if (range_is_of(&table->list[i], host->peer_id, host->key))
			host->range = &table->list[i];
	}
}

void
overlay_set_ranges(struct overlay *overlay, const struct ranges *table)
{
	struct overlay_conn *conn;

	free(overlay->ranged.table.list);
	overlay->ranged.table = *table;
	overlay->ranged.own.peer_id = overlay->conf.peer_id;
	memcpy(
	    overlay->ranged.own.key, overlay->conf.host_key, CTL_HOST_KEY_LEN);
	ranged_bind(overlay, &overlay->ranged.own);
	OVERLAY_FOREACH(conn, overlay, by_id)
		ranged_bind(overlay, &conn->holder);
}

/*
 * Outer frames pass, because their contents are checked when they are unsealed.
 * Any other frame must go from this peer to this host. Unless it is a test
 * frame, the peer must own its source, and we must own a DEST_OWNER
 * destination. For a link_local_ns frame, it is enough that the peer has any
 * range.
 */
bool
ranged_admit(struct overlay_conn *conn, const struct frame *frame, uint64_t now)
{
	struct overlay *overlay = conn->overlay;
	struct ends ends = {0};
	enum dest dest;
	bool source_valid;

	/*
	 * A frame with our peer ID as its source is forged; if we relayed it,
	 * peers would take it for ours.
	 */
	if (frame->first == overlay->conf.peer_id)
		return false;
	if (forward_is_outer_frame(frame))
		return true;
	if (frame->first != conn->peer || frame->last != overlay->conf.peer_id)
		return false;
	dest = read_ends(overlay, frame, &ends);
	if (dest == DEST_NONE)
		return bench_is_frame(frame->data, frame->len);
	if (ends.link_local_ns)
		source_valid = conn->holder.range != NULL;
	else
		source_valid = owns(overlay, &conn->holder, ends.from);
	if (source_valid)
		return dest != DEST_OWNER ||
		    owns(overlay, &overlay->ranged.own, ends.to);
	if (ends.from != 0)
		conn->holder.dropped =
		    (struct range_drop){ends.from, now + REPORT_MS};
	return false;
}

static void
send_to(struct overlay_conn *conn, struct frame *frame, uint64_t now)
{
	uint64_t hop = overlay_route_next_hop(conn->overlay, conn->peer);

	frame->last = conn->peer;
	if (hop == PEER_ID_UNKNOWN)
		overlay_drop(conn->overlay, DROP_NO_ROUTE);
	else
		overlay_route_send(conn->overlay, hop, frame, now);
}

/*
 * Sends each host its own copy of a broadcast, because a relayed copy would not
 * be authenticated.
 */
static void
send_to_all(struct overlay *overlay, struct frame *frame, uint64_t now)
{
	struct overlay_conn *conn;
	size_t sent = 0;

	frame->broadcast = true;
	OVERLAY_FOREACH(conn, overlay, by_peer) {
		frame->last = conn->peer;
		if (conn->holder.range == NULL ||
		    conn != overlay_conn_of_peer(overlay, conn->peer) ||
		    !forward_is_wanted(&overlay->forward, frame, false))
			continue;
		if (sent++ > 0)
			overlay->forward.copies++;
		send_to(conn, frame, now);
	}
}

static void
drop_ownerless(struct overlay *overlay, uint32_t addr, uint64_t now)
{
	overlay_drop(overlay, DROP_NO_OWNER);
	if (addr != 0)
		overlay->ranged.ownerless =
		    (struct range_drop){addr, now + REPORT_MS};
}

/*
 * Sends a unicast frame to a peer. If "range" has selected the peer, the
 * connection must have the host key of that range.
 */
static void
send_to_peer(struct overlay *overlay, uint64_t peer,
    const struct host_range *range, struct frame *frame, uint64_t now)
{
	struct overlay_conn *conn = overlay_conn_of_peer(overlay, peer);

	if (conn == NULL) {
		frame->last = peer;
		fallback_await_keys(overlay, frame, now);
	} else if (range == NULL ||
	    range_is_of(range, peer, conn->holder.key)) {
		send_to(conn, frame, now);
	} else {
		overlay_drop(overlay, DROP_NO_OWNER);
	}
}

void
ranged_send(void *arg, struct frame *frame, uint64_t now)
{
	struct overlay *overlay = arg;
	struct range_holder *own = &overlay->ranged.own;
	const struct host_range *range = NULL;
	uint64_t peer = PEER_ID_UNKNOWN;
	struct ends ends = {0};
	enum dest dest = read_ends(overlay, frame, &ends);

	/*
	 * Drop a frame with a source that we do not own. Other hosts would drop
	 * it, and report us as misconfigured.
	 */
	if (dest == DEST_NONE ||
	    !(ends.link_local_ns || owns(overlay, own, ends.from))) {
		overlay_drop(overlay, DROP_LOCAL_SOURCE);
		/*
		 * Gratuitous ARP holds no traffic back. A load balancer sends
		 * it on every interface.
		 */
		if (ends.from != 0 && ends.from != ends.to && dest != DEST_NONE)
			own->dropped =
			    (struct range_drop){ends.from, now + REPORT_MS};
		return;
	}
	if (dest == DEST_ALL) {
		send_to_all(overlay, frame, now);
		return;
	}
	if (dest == DEST_MAC)
		peer = mactable_lookup(overlay->macs, frame->data, now);
	else
		range = ranges_find(&overlay->ranged.table, ends.to);
	if (range != NULL)
		peer = range->peer;
	if (peer == PEER_ID_UNKNOWN)
		drop_ownerless(overlay, ends.to, now);
	else if (peer == overlay->conf.peer_id)
		overlay_drop(overlay, DROP_LOCAL_LOCAL);
	else
		send_to_peer(overlay, peer, range, frame, now);
}

void
overlay_ranges_problems(
    struct overlay *overlay, overlay_ranges_cb *report, uint64_t now)
{
	struct range_holder *host = &overlay->ranged.own;
	const struct range_drop *drop = &overlay->ranged.ownerless;
	struct overlay_conn *conn;

	if (now < drop->until &&
	    ranges_find(&overlay->ranged.table, drop->addr) == NULL)
		report(CAUSE_RANGES_NO_OWNER, host->peer_id, drop->addr);
	if (host->range == NULL)
		report(
		    host->listed ? CAUSE_RANGES_OTHER_KEY : CAUSE_RANGES_NONE,
		    host->peer_id, 0);
	else if (now < host->dropped.until &&
	    !owns(overlay, host, host->dropped.addr))
		report(CAUSE_RANGES_LOCAL_SOURCE, host->peer_id,
		    host->dropped.addr);
	OVERLAY_FOREACH(conn, overlay, by_peer) {
		host = &conn->holder;
		if (host->range == NULL && host->listed)
			report(CAUSE_RANGES_OTHER_KEY, host->peer_id, 0);
		else if (now < host->dropped.until &&
		    !owns(overlay, host, host->dropped.addr))
			report(CAUSE_RANGES_SOURCE, host->peer_id,
			    host->dropped.addr);
		else if (host->range == NULL)
			report(CAUSE_RANGES_UNLISTED, host->peer_id, 0);
	}
}
