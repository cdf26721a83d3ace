/*
 * Frames that must not pass between bridge and overlay as they are: packets of
 * the mesh itself, and frames that are too large for this host's pods.
 */
#include <string.h>

#include "weaved/engine/frame/partial.h"
#include "weaved/engine/overlay/overlay_internal.h"

static struct endpoint
endpoint_at(const uint8_t *addr, bool ipv6, const uint8_t *port)
{
	struct endpoint at = {
	    ipaddr_from_ipv4(inet_get32(addr)), inet_get16(port)};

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
 * The fast path leaves the same packets to us (weaved/bpf/fast.c), except those
 * from lanes' own ports. They cannot circle, because it leaves us the VXLAN
 * packets around them.
 */
bool
overlay_is_own(struct overlay *overlay, const struct frame *frame, uint64_t now)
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
 * Sends the ICMP error in the name of the frame's receiver. So that receiver
 * must be ours, or the other host would learn its MAC address at a wrong place.
 */
static bool
answer(struct overlay *overlay, const struct frame *frame, uint64_t now)
{
	uint8_t out[FRAME_TOO_BIG6_MAX];
	uint32_t mtu = overlay->conf.mtu;
	struct frame error = {
	    .data = out, .first = overlay->conf.name, .last = frame->first};

	if (mactable_lookup(overlay->macs, frame->data, now) != error.first)
		return false;
	if (frame->df && frame_answerable(frame))
		error.len = frame_too_big(frame, mtu, out);
	else if (mtu >= FRAME_IPV6_MIN && frame_answerable6(frame))
		error.len = frame_too_big6(frame, mtu, out);
	else
		return false;
	frame_decode(&error);
	overlay_drop(overlay, DROP_TOO_BIG_ANSWERED);
	overlay_route_send(
	    overlay, overlay_route_next_hop(overlay, error.last), &error, now);
	return true;
}

static void
write_fragments(
    struct overlay *overlay, struct frame frame, uint8_t *copy, uint8_t *out)
{
	size_t offset = 0, len;

	lane_inject_deferred(overlay->lane); /* to keep the order */
	frame.data = memcpy(copy, frame.data, frame.len);
	if (frame.partial)
		partial_complete(copy, frame.len);
	if (frame.df)
		frame_clear_df(copy, overlay->next_ip_id++);
	while ((len = frame_fragment(
		    &frame, overlay->conf.mtu, &offset, out)) != 0) {
		coalesce_put(overlay->lane->coalesce, out, len, false);
		coalesce_flush(overlay->lane->coalesce);
	}
}

bool
overlay_too_large(
    struct overlay *overlay, const struct frame *frame, uint64_t now)
{
	struct packet *copy, *out;

	if (answer(overlay, frame, now))
		return true;
	if (frame->class != FRAME_IPV4)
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
