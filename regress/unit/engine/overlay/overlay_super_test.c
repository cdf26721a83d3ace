/* Super-frames and partial checksums, between complete overlays. */
#include <string.h>

#include "regress/lib/test.h"
#include "regress/lib/traffic/inet_frames.h"
#include "regress/lib/fakes/overlays.h"
#include "weaved/engine/frame/segment.h"

/*
 * Gets all frames that the overlay of a node has written, with large ones cut
 * into segments.
 */
static size_t
tap_get_cut(int node, uint8_t *out, size_t lens[64], size_t *writes)
{
	static uint8_t data[sizeof(struct virtio_net_hdr) + INET_FRAME_MAX];
	uint8_t *frame = data + sizeof(struct virtio_net_hdr);
	struct virtio_net_hdr header;
	struct segments segments;
	size_t n, count = 0;

	*writes = 0;
	while ((n = tap_get(node, data, sizeof(data))) != 0) {
		memcpy(&header, data, sizeof(header));
		n -= sizeof(header);
		++*writes;
		if (!segment_wanted(&header)) {
			ATF_REQUIRE(segment_complete_csum(frame, n, &header));
			memcpy(out, frame, n);
			lens[count++] = n;
			out += n;
			continue;
		}
		ATF_REQUIRE(segment_init(&segments, frame, n, &header));
		for (size_t i = 0; i < segment_count(&segments); i++) {
			segment_write(&segments, i, out);
			lens[count] = segment_len(&segments, i);
			out += lens[count++];
		}
	}
	return count;
}

/*
 * Sends a large frame from node 1, and requires that node 2 delivers the
 * segments into which segment_write() cuts that frame.
 */
static void
super_check(const struct inet_frame *whole, uint16_t size, size_t writes)
{
	static uint8_t super[INET_FRAME_MAX], want[INET_FRAME_MAX],
	    got[2 * INET_FRAME_MAX];
	struct virtio_net_hdr header = inet_frame_header(whole, size);
	size_t len = inet_frame_make(super, whole), lens[64], count, n;
	struct segments segments;
	uint8_t *p = got;

	tap_send_super(1, &header, super, len);
	converge();
	count = tap_get_cut(2, got, lens, &n);
	ATF_CHECK_EQ_MSG(writes, n, "%zu writes, want %zu", n, writes);
	ATF_REQUIRE(segment_init(&segments, super, len, &header));
	ATF_REQUIRE_EQ(segment_count(&segments), count);
	for (size_t i = 0; i < count; p += lens[i++]) {
		segment_write(&segments, i, want);
		ATF_REQUIRE_EQ(segment_len(&segments, i), lens[i]);
		ATF_CHECK_EQ_MSG(0, memcmp(want, p, lens[i]), "frame %zu", i);
	}
	ATF_CHECK_EQ(0, tap_get(3, got, sizeof(got)));
}

OVERLAY_TEST(super_frames_are_cut_and_joined,
    "cut, sent in a run, received and joined as one")
{
	struct inet_frame tcp = {
	    .flags = 0x10, .fragment = 0x4000, .options = 3, .payload = 40000};
	struct inet_frame udp = {.udp = true, .payload = 20000};
	struct inet_frame vlan = {.flags = 0x10, .tags = 1, .payload = 5000};
	struct inet_frame small = {.flags = 0x10, .payload = 6000};
	uint64_t packets;

	for (int kind = 0; kind < 3; kind++) {
		world.partial = kind == 2;
		super_start(kind != 0, NULL);
		packets = describe(1, 2).packets_sent;
		super_check(&tcp, 1324, 1);
		ATF_CHECK_EQ(packets + 31, describe(1, 2).packets_sent);
		tcp.ipv6 = udp.ipv6 = false;
		super_check(&udp, 1000, 1);
		tcp.ipv6 = udp.ipv6 = true;
		super_check(&tcp, 1304, 1);
		super_check(&udp, 500, 1);
		tcp.ipv6 = udp.ipv6 = false;
		super_check(&vlan, 1000, 5);
		/* Several of these segments share a datagram. */
		super_check(&small, 100, 1);
		for (int i = 1; i <= NODES; i++)
			overlay_free(world.nodes[i].overlay);
		memset(&world, 0, sizeof(world));
	}
}

/*
 * Connects node 1 to node 2 and node 2 to node 3. "first" and "second" say
 * which of the two connections may have partial checksums.
 */
static void
line_start(bool first, const struct endpoint *through, bool second)
{
	uint8_t frame[2000];

	world.offloads = OFFLOADS;
	world_start();
	if (through != NULL)
		proxy_start();
	world.hole = 1500 - 28;
	world.line = true;
	world.partial = first;
	world_connect(1, 2, true, through);
	world.partial = second;
	world_connect(2, 3, true, NULL);
	ATF_REQUIRE(run_until(both_established, 400));
	run_for(5000);
	ATF_REQUIRE(world.nodes[3].established[2]);
	pods_exchange_arp();
	tap_send(3, frame, make_ipv4(frame, 3, 0, 40, false));
	converge();
	tap_drain();
}

/*
 * Relays TCP frames with partial checksums to a node that does not know them.
 * The middle node's own bridge gets the broadcast, too.
 */
OVERLAY_TEST(relay_completes_partial_checksums,
    "a middle node completes partial checksums")
{
	static uint8_t super[INET_FRAME_MAX], got[2 * INET_FRAME_MAX];
	struct inet_frame whole = {.flags = 0x10, .payload = 20000};
	struct virtio_net_hdr header = inet_frame_header(&whole, 1000);
	size_t len = inet_frame_make(super, &whole), lens[64], count, writes;

	line_start(true, NULL, false);
	for (int broadcast = 0; broadcast < 2; broadcast++) {
		memcpy(super, (uint8_t[]){2, 0, 0, 0, 0, 3}, 6);
		if (broadcast != 0)
			memset(super, 0xff, 6);
		tap_send_super(1, &header, super, len);
		converge();
		for (int node = 3; node >= 2; node--) {
			uint8_t *p = got;

			count = tap_get_cut(node, got, lens, &writes);
			ATF_CHECK_EQ(
			    node == 3 || broadcast != 0 ? 20 : 0, count);
			for (size_t i = 0; i < count; p += lens[i++])
				ATF_CHECK(inet_frame_valid(p, lens[i]));
		}
	}
}

/*
 * The relayed frames are too long for the second path, so they are cut into two
 * fragments each. The checksum is in the first fragment, but covers both.
 */
OVERLAY_TEST(relay_completes_checksum_before_fragmenting,
    "a middle node cuts frames with such checksums")
{
	static uint8_t super[INET_FRAME_MAX], want[INET_FRAME_MAX],
	    got[2 * INET_FRAME_MAX];
	struct inet_frame whole = {.flags = 0x10, .payload = 7000};
	struct virtio_net_hdr header = inet_frame_header(&whole, 1400);
	size_t len = inet_frame_make(super, &whole), lens[64], writes;
	size_t first, rest;
	struct segments segments;
	uint8_t *p = got;

	line_start(true, &proxy_endpoint, true);
	memcpy(super, (uint8_t[]){2, 0, 0, 0, 0, 1, 2, 0, 0, 0, 0, 3}, 12);
	tap_send_super(3, &header, super, len);
	converge();
	ATF_REQUIRE_EQ(10, tap_get_cut(1, got, lens, &writes));
	ATF_REQUIRE(segment_init(&segments, super, len, &header));
	for (size_t i = 0; i < 5; i++, p += first + rest) {
		segment_write(&segments, i, want);
		first = lens[2 * i];
		rest = lens[2 * i + 1];
		ATF_CHECK_EQ(0, memcmp(want + 34, p + 34, first - 34));
		ATF_CHECK_EQ(0,
		    memcmp(want + first, p + first + 34,
			segment_len(&segments, i) - first));
	}
}

OVERLAY_TEST(oversized_segments_get_icmp_or_are_cut,
    "answered with DF, else cut or fragmented")
{
	static uint8_t super[INET_FRAME_MAX], got[2 * INET_FRAME_MAX];
	struct inet_frame whole = {
	    .flags = 0x10, .fragment = 0x4000, .payload = 14000};
	struct virtio_net_hdr header;
	size_t len, lens[64], count, writes, bytes = 0;
	uint8_t *p = got;

	super_start(true, &proxy_endpoint);
	header = inet_frame_header(&whole, 1400);
	len = inet_frame_make(super, &whole);
	tap_send_super(1, &header, super, len);
	converge();
	ATF_CHECK_EQ(0, tap_get(2, got, sizeof(got)));
	ATF_REQUIRE_EQ(1, tap_get_cut(1, got, lens, &writes));
	ATF_CHECK_EQ(1, got[23]); /* ICMP */
	ATF_CHECK_EQ(3, got[34]);
	ATF_CHECK_EQ(1414, got[40] << 8 | got[41]);
	ATF_CHECK_EQ(0, memcmp(got + 42, super + 14, 2));
	/*
	 * The ICMP error quotes the length of a single segment, not of the
	 * super-frame.
	 */
	ATF_CHECK_EQ(1440, got[44] << 8 | got[45]);

	whole.fragment = 0;
	len = inet_frame_make(super, &whole);
	tap_send_super(1, &header, super, len);
	converge();
	count = tap_get_cut(2, got, lens, &writes);
	ATF_CHECK_EQ(11, count);
	for (size_t i = 0; i < count; p += lens[i++]) {
		ATF_CHECK(lens[i] <= 1414 + 14);
		ATF_CHECK(inet_frame_valid(p, lens[i]));
		ATF_CHECK_EQ(
		    0, memcmp(p + 54, super + 54 + bytes, lens[i] - 54));
		bytes += lens[i] - 54;
	}
	ATF_CHECK_EQ(14000, bytes);

	whole.udp = true;
	header = inet_frame_header(&whole, 1400);
	len = inet_frame_make(super, &whole);
	tap_send_super(1, &header, super, len);
	converge();
	ATF_REQUIRE_EQ(20, tap_get_cut(2, got, lens, &writes));

	/* A broadcast is fragmented even with the flag "don't fragment". */
	whole.fragment = 0x4000;
	len = inet_frame_make(super, &whole);
	memset(super, 0xff, 6);
	tap_send_super(1, &header, super, len);
	converge();
	ATF_REQUIRE_EQ(20, tap_get_cut(2, got, lens, &writes));
	ATF_CHECK_EQ(0, tap_get(1, got, sizeof(got)));
}

OVERLAY_TEST(super_broadcast_reaches_all_nodes, "a super-frame to everybody")
{
	static uint8_t super[INET_FRAME_MAX], got[2 * INET_FRAME_MAX];
	struct inet_frame whole = {.udp = true, .payload = 9000};
	struct virtio_net_hdr header = inet_frame_header(&whole, 900);
	size_t len = inet_frame_make(super, &whole), lens[64], writes;

	super_start(true, NULL);
	memset(super, 0xff, 6);
	tap_send_super(1, &header, super, len);
	converge();
	for (int node = 2; node <= 3; node++) {
		ATF_REQUIRE_EQ(10, tap_get_cut(node, got, lens, &writes));
		ATF_CHECK_EQ(1, writes);
		ATF_CHECK(inet_frame_valid(got, lens[0]));
	}
}

OVERLAY_TEST(invalid_offload_header_is_dropped, "headers that no kernel writes")
{
	uint8_t frame[2000], got[2000];
	struct virtio_net_hdr header = {.flags = 0xff, .gso_type = 0xff};
	uint64_t before;

	super_start(true, NULL);
	before = counter(1, "overlay.drop.local_bad");
	make_ipv4(frame, 1, 2, 200, true);
	tap_send_super(1, &header, frame, 214);
	header = (struct virtio_net_hdr){
	    .flags = VIRTIO_NET_HDR_F_NEEDS_CSUM, .csum_start = 213};
	tap_send_super(1, &header, frame, 214);
	converge();
	ATF_CHECK_EQ(0, tap_get(2, got, sizeof(got)));
	ATF_CHECK_EQ(before + 2, counter(1, "overlay.drop.local_bad"));
}
