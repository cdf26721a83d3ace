/*
 * With host-ranges, a frame comes from peer 3, and the same from the TAP. We
 * have 10.32.1.0/24, and the peer has 10.32.3.0/24.
 */
#include <sys/endian.h>

#include <sodium.h>
#include <stdlib.h>

#include "regress/lib/fakes/fake_mesh.h"
#include "weaved/engine/overlay/overlay_internal.h"

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

static struct overlay *
begin(void)
{
	static const struct overlay_ops ops = {.next_hop = fake_mesh_next_hop};
	struct overlay_conf conf = {.peer_id = 1,
	    .mtu = 1376,
	    .ip6map = {0x0a200000, 12},
	    .ranged = true,
	    .host_key = {1}};
	const struct mesh_link link = {.peer = 3,
	    .has_key = true,
	    .host_key = {3},
	    .has_overlays = true,
	    .overlays = "sleeve",
	    .offered = "sleeve"};
	struct ranges table = {calloc(2, sizeof(struct host_range)), 2};
	struct overlay *overlay;

	ipnet_parse("fd00:32::/64", &conf.ip6map.prefix);
	if (table.list == NULL || sodium_init() == -1 ||
	    (overlay = overlay_new(&conf, &ops, NULL, 0)) == NULL ||
	    overlay_prepare(overlay, 3, &link) != CAUSE_NONE)
		abort();
	table.list[0] = (struct host_range){0x0a200100, 0x0a2001ff, 1, {1}};
	table.list[1] = (struct host_range){0x0a200300, 0x0a2003ff, 3, {3}};
	overlay_set_ranges(overlay, &table);
	return overlay;
}

/* Returns the offset of the IPv4 address that the frame has as its source. */
static size_t
source_at(const uint8_t *data)
{
	switch (be16dec(data + 12)) {
	case 0x0800:
		return 26;
	case 0x0806:
		return 28;
	case 0x86dd:
		return 34;
	}
	abort();
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	static struct overlay *overlay;
	struct frame frame = {data, len, 3, 1};

	if (overlay == NULL)
		overlay = begin();
	frame_decode(&frame);
	if (frame.class < FRAME_IPV4)
		return 0;
	if (ranged_admit(overlay_conn_find(overlay, 3), &frame, 0) &&
	    !forward_is_outer_frame(&frame) && !bench_is_frame(data, len) &&
	    be32dec(data + source_at(data)) >> 8 != 0x0a2003 &&
	    /* neighbour discovery from a link-local address */
	    (source_at(data) != 34 || be16dec(data + 22) != 0xfe80 ||
		data[20] != 58 || data[54] < 135 || data[54] > 136))
		abort();
	frame.first = 1;
	ranged_send(overlay, &frame, 0);
	return 0;
}
