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
 * The fast path recognises the same packets, and leaves them to the engine
 * (weaved/bpf/fast.c). It does not know the lanes' own ports, so it wraps
 * packets from these ports in VXLAN. They still cannot circle, because it
 * recognises these VXLAN packets.
 */
bool
overlay_catch_loop(
    struct overlay *overlay, const struct frame *frame, uint64_t now)
{
	uint16_t port = overlay->conf.port;
	struct endpoint from, to;
	const uint8_t *ip;
	struct inet inet;
	uint8_t protocol;
	size_t header;

	if (frame->len < FRAME_ETHERNET ||
	    peername_get(frame->data + FRAME_MAC) != overlay->conf.name ||
	    !inet_find_ip(frame->data, frame->len, &inet))
		return false;
	ip = frame->data + inet.ip;
	protocol = inet.ipv6 ? ip[6] : ip[9];
	header = inet.ipv6 ? INET_IPV6 : (size_t)(ip[0] & 0xf) * 4;
	if ((protocol != INET_TCP && protocol != INET_UDP) ||
	    inet.ip + header + 4 > frame->len)
		return false;
	from = endpoint_at(ip + (inet.ipv6 ? 8 : 12), inet.ipv6, ip + header);
	to =
	    endpoint_at(ip + (inet.ipv6 ? 24 : 16), inet.ipv6, ip + header + 2);
	return (from.port == port ||
		   (protocol == INET_UDP && is_lane_port(overlay, from.port)) ||
		   to.port == (protocol == INET_TCP ? port : port + 1)) &&
	    overlay->ops->own_packet != NULL &&
	    overlay->ops->own_packet(
		overlay->mesh, protocol == INET_TCP, from, to, now);
}

/*
 * Sends an ICMP error to the frame's sender. Returns true if the frame is to be
 * dropped; a multicast is delivered in any case. The error about a unicast
 * comes from the MAC address of the frame's receiver. So that receiver must be
 * on this host, or the sender's host would learn a wrong location for that
 * address.
 */
static bool
refuse(struct overlay *overlay, const struct frame *frame, uint64_t now)
{
	uint8_t out[IPV6_TOO_BIG_MAX];
	uint32_t mtu = overlay->conf.mtu;
	struct frame error = {
	    .data = out, .first = overlay->conf.name, .last = frame->first};
	bool group = ipv6_is_multicast(frame);

	if (!group &&
	    mactable_lookup(overlay->macs, frame->data, now) != error.first)
		return false;
	if (frame->df && frame_answerable(frame))
		error.len = frame_make_too_big(frame, mtu, out);
	else
		error.len = ipv6_make_too_big(frame, mtu, error.first,
		    &overlay->too_big_ratelimit, now, out);
	if (error.len == 0)
		return false;
	frame_decode(&error);
	overlay_route_send(
	    overlay, overlay_route_next_hop(overlay, error.last), &error, now);
	return !group;
}

static void
write_fragments(
    struct overlay *overlay, struct frame frame, uint8_t *copy, uint8_t *out)
{
	uint32_t id = (uint32_t)overlay->conf.name + overlay->next_ip_id++;
	uint32_t mtu = overlay->conf.mtu;
	size_t offset = 0, len;

	lane_inject_deferred(overlay->lane); /* to keep frames in order */
	frame.data = memcpy(copy, frame.data, frame.len);
	if (frame.partial)
		csum_partial_complete(copy, frame.len);
	if (frame.df)
		frame_clear_df(copy, (uint16_t)id);
	while ((len = frame.class == FRAME_IPV4
		       ? frame_fragment(&frame, mtu, &offset, out)
		       : ipv6_fragment(&frame, mtu, id, &offset, out)) != 0) {
		coalesce_put(overlay->lane->coalesce, out, len, false);
		coalesce_flush(overlay->lane->coalesce);
	}
}

bool
overlay_handle_oversize(
    struct overlay *overlay, const struct frame *frame, uint64_t now)
{
	struct packet *copy, *out;

	if (refuse(overlay, frame, now)) {
		overlay_drop(overlay, DROP_TOO_BIG_ANSWERED);
		return true;
	}
	if (frame->class != FRAME_IPV4 &&
	    !ipv6_can_fragment(frame, overlay->conf.mtu))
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
