/*
 * Frames that must not pass between bridge and overlay as they are: packets of
 * the mesh itself, and frames that are too large for this host's pods.
 */
#include <string.h>

#include "weaved/engine/frame/ipv6.h"
#include "weaved/engine/frame/csum_partial.h"
#include "weaved/engine/overlay/overlay_internal.h"

static struct endpoint
endpoint_at(const uint8_t *addr, bool ipv6, const uint8_t *port)
{
	struct endpoint at = {ipaddr_from_ipv4(be32dec(addr)), be16dec(port)};

	if (ipv6)
		memcpy(at.addr.bytes, addr, sizeof(at.addr.bytes));
	return at;
}

static bool
is_lane_port(const struct overlay *overlay, uint16_t port)
{
	for (unsigned i = 1; i <= overlay->conf.threads; i++)
		if (overlay->lanes[i]->port == port)
			return true;
	return false;
}

/*
 * Reads the protocol, source and destination of a frame. Returns false unless
 * the frame has TCP or UDP.
 */
static bool
read_endpoints(const struct frame *frame, uint8_t *protocol,
    struct endpoint *from, struct endpoint *to)
{
	const uint8_t *ip, *source, *dest;
	struct inet inet;
	size_t header;

	if (!inet_find_ip(frame->data, frame->len, &inet))
		return false;
	ip = frame->data + inet.ip;
	if (inet.ipv6) {
		*protocol = ip[INET_IPV6_NEXT];
		header = INET_IPV6;
		source = ip + INET_IPV6_SOURCE;
		dest = ip + INET_IPV6_DEST;
	} else {
		*protocol = ip[INET_IPV4_PROTOCOL];
		header = (size_t)(ip[0] & 0xf) * 4;
		source = ip + INET_IPV4_SOURCE;
		dest = ip + INET_IPV4_DEST;
	}
	if ((*protocol != INET_TCP && *protocol != INET_UDP) ||
	    inet.ip + header + INET_PORTS > frame->len)
		return false;
	*from = endpoint_at(source, inet.ipv6, ip + header);
	*to = endpoint_at(dest, inet.ipv6, ip + header + sizeof(uint16_t));
	return true;
}

/* Returns true if the mesh's own packets may have these ports. */
static bool
has_mesh_ports(
    const struct overlay *overlay, bool tcp, uint16_t from, uint16_t to)
{
	int port = overlay->conf.port, vxlan_port = port + 1;

	if (tcp)
		return from == port || to == port;
	return from == port || is_lane_port(overlay, from) || to == vxlan_port;
}

/*
 * The fast path recognises the same packets, and leaves them to the engine
 * (weaved/bpf/fast.c). It does not know the lanes' own ports, so it wraps
 * packets from these ports in VXLAN. They still cannot circle, because it
 * recognises these VXLAN packets.
 */
bool
overlay_catch_loop(
    struct overlay *overlay, const struct frame *frame, uint64_t now)
{
	struct endpoint from, to;
	uint8_t protocol;
	bool tcp;

	if (frame->len < FRAME_ETHERNET ||
	    peer_id_get(frame->data + FRAME_MAC) != overlay->conf.peer_id)
		return false;
	if (!read_endpoints(frame, &protocol, &from, &to))
		return false;
	tcp = protocol == INET_TCP;
	if (!has_mesh_ports(overlay, tcp, from.port, to.port) ||
	    overlay->ops->own_packet == NULL)
		return false;
	return overlay->ops->own_packet(overlay->mesh, tcp, from, to, now);
}

/*
 * Sends an ICMP error to the frame's sender. Returns true if the frame is to be
 * dropped; a multicast is delivered in any case. The error about a unicast
 * comes from the MAC address of the frame's receiver. So that receiver must be
 * on this host, or the sender's host would learn a wrong location for that
 * address.
 */
static bool
answer_too_big(struct overlay *overlay, const struct frame *frame, uint64_t now)
{
	uint8_t out[IPV6_TOO_BIG_MAX];
	uint32_t mtu = overlay->conf.mtu;
	struct frame error = {
	    .data = out, .first = overlay->conf.peer_id, .last = frame->first};
	bool group = ipv6_is_multicast(frame);

	if (!group &&
	    mactable_lookup(overlay->macs, frame->data, now) !=
		overlay->conf.peer_id)
		return false;
	if (frame->df && frame_answerable(frame))
		error.len = frame_make_too_big(frame, mtu, out);
	else
		error.len = ipv6_make_too_big(frame, mtu, overlay->conf.peer_id,
		    &overlay->too_big_ratelimit, now, out);
	if (error.len == 0)
		return false;
	frame_decode(&error);
	overlay_route_send(
	    overlay, overlay_route_next_hop(overlay, error.last), &error, now);
	return !group;
}

/*
 * Writes the frame to the TAP in fragments. "copy" is a scratch buffer for the
 * frame, and "out" one for each fragment.
 */
static void
write_fragments(
    struct overlay *overlay, struct frame frame, uint8_t *copy, uint8_t *out)
{
	uint32_t id = (uint32_t)overlay->conf.peer_id + overlay->next_ip_id++;
	uint32_t mtu = overlay->least_mtu;
	size_t offset = 0, len;

	lane_inject_deferred(overlay->lane); /* to keep frames in order */
	frame.data = memcpy(copy, frame.data, frame.len);
	if (frame.partial)
		csum_partial_complete(copy, frame.len);
	if (frame.df)
		frame_clear_df(copy, (uint16_t)id);
	for (;;) {
		if (frame.class == FRAME_IPV4)
			len = frame_fragment(&frame, mtu, &offset, out);
		else
			len = ipv6_fragment(&frame, mtu, id, &offset, out);
		if (len == 0)
			break;
		coalesce_put(overlay->lane->coalesce, out, len, false);
		coalesce_flush(overlay->lane->coalesce);
	}
}

/*
 * We do not know at which port the receiver is, so datagrams are cut for the
 * smallest. TCP needs no such help, because that pod asks for small segments.
 */
bool
overlay_handle_oversize(
    struct overlay *overlay, const struct frame *frame, uint64_t now)
{
	bool above_setting = frame->len > overlay->conf.mtu + FRAME_ETHERNET;
	enum frame_sizing sizing = frame_sizing(frame);
	struct packet *copy, *out;

	if (!above_setting && sizing == SIZING_TCP)
		return false;
	if (above_setting &&
	    (sizing != SIZING_DATAGRAM || ipv6_is_multicast(frame)) &&
	    answer_too_big(overlay, frame, now)) {
		overlay_drop(overlay, DROP_TOO_BIG_ANSWERED);
		return true;
	}
	if (frame->class != FRAME_IPV4 &&
	    !ipv6_can_fragment(frame, overlay->least_mtu))
		return false;
	copy = packet_get(overlay->pool);
	out = packet_get(overlay->pool);
	if (copy == NULL || out == NULL)
		overlay_drop(overlay, DROP_NO_BUFFER);
	else
		write_fragments(overlay, *frame, copy->data, out->data);
	packet_put(overlay->pool, copy);
	packet_put(overlay->pool, out);
	return true;
}
