/*
 * Large frames are cut into segments, and checksums that were left to the
 * device are computed.
 */
#include <stdlib.h>
#include <string.h>

#include "regress/lib/test.h"
#include "regress/lib/traffic/inet_frames.h"
#include "weaved/engine/frame/checksum.h"
#include "weaved/engine/frame/csum_partial.h"
#include "weaved/engine/frame/segment.h"

#ifndef VIRTIO_NET_HDR_GSO_UDP_L4
#define VIRTIO_NET_HDR_GSO_UDP_L4 5
#endif

#define DF 0x4000
#define FIN 0x01
#define PSH 0x08
#define ACK 0x10
#define CWR 0x80

static uint8_t super[INET_FRAME_MAX], want[INET_FRAME_MAX], got[INET_FRAME_MAX];

static struct inet_frame part_of(
    const struct inet_frame *, size_t, size_t, size_t);
static void check_partial(const struct segments *, size_t);
static void check_cut(const struct inet_frame *, uint16_t);

/* Returns the expected segment i of the large frame. */
static struct inet_frame
part_of(const struct inet_frame *whole, size_t size, size_t i, size_t count)
{
	struct inet_frame part = *whole;

	part.id = (uint16_t)(whole->id + i);
	part.seq = whole->seq + (uint32_t)(i * size);
	part.payload = i + 1 == count ? whole->payload - i * size : size;
	if (i + 1 != count)
		part.flags &= (uint8_t)~(FIN | PSH);
	if (i != 0)
		part.flags &= (uint8_t)~CWR;
	return part;
}

/*
 * Writes frame i with a partial checksum, completes the checksum, and compares
 * the frame with that in "got".
 */
static void
check_partial(const struct segments *segments, size_t i)
{
	static uint8_t out[INET_FRAME_MAX];
	size_t len = segment_len(segments, i);
	size_t headers = segments->inet.payload;

	if (!csum_partial_possible(&segments->inet))
		return;
	memcpy(out + headers, segment_write_headers(segments, i, out),
	    len - headers);
	ATF_CHECK(csum_partial_is(out, len, &segments->inet));
	csum_partial_complete(out, len);
	ATF_CHECK_EQ_MSG(0, memcmp(got, out, len), "frame %zu", i);
	csum_partial_complete(out, len);
	ATF_CHECK_EQ_MSG(0, memcmp(got, out, len), "frame %zu again", i);
}

/*
 * Compares the headers of each segment with those of a frame that was built
 * separately, and the payload with that of the large frame.
 */
static void
check_cut(const struct inet_frame *whole, uint16_t size)
{
	struct virtio_net_hdr header = inet_frame_header(whole, size);
	size_t len = inet_frame_make(super, whole), headers;
	size_t count = (whole->payload + size - 1) / size;
	struct segments segments;

	headers = inet_frame_headers(whole);
	ATF_REQUIRE(segment_wanted(&header));
	ATF_REQUIRE(segment_init(&segments, super, len, &header));
	ATF_REQUIRE_EQ(count, segment_count(&segments));
	for (size_t i = 0; i < count; i++) {
		struct inet_frame part = part_of(whole, size, i, count);
		size_t part_len = inet_frame_make(want, &part);

		ATF_REQUIRE_EQ(part_len, segment_len(&segments, i));
		memset(got, 0xee, sizeof(got));
		segment_write(&segments, i, got);
		ATF_CHECK_EQ(0xee, got[part_len]);
		ATF_CHECK_MSG(inet_frame_valid(got, part_len), "frame %zu", i);
		check_partial(&segments, i);
		ATF_CHECK_EQ(0,
		    memcmp(got + headers, super + headers + i * size,
			part.payload));
		/*
		 * Compare the headers without the checksum, which depends on
		 * the payload.
		 */
		memset(got + headers - (whole->udp ? 2 : 4), 0, 2);
		memset(want + headers - (whole->udp ? 2 : 4), 0, 2);
		if (whole->options == 0)
			ATF_CHECK_EQ_MSG(
			    0, memcmp(got, want, headers), "frame %zu", i);
	}
}

TEST(tcp_segments_match_reference)
{
	struct inet_frame whole = {.id = 0xfffe,
	    .fragment = DF,
	    .flags = ACK | PSH | FIN | CWR,
	    .seq = 0xfffff000,
	    .ack = 77,
	    .payload = 10000};

	for (int ipv6 = 0; ipv6 < 2; ipv6++) {
		for (unsigned tags = 0; tags < 3; tags++) {
			whole.ipv6 = ipv6 != 0;
			whole.tags = tags;
			check_cut(&whole, 1324);
			check_cut(&whole, 8);
			check_cut(&whole, 9999);
			check_cut(&whole, 10000);
			check_cut(&whole, 10001);
		}
	}
	whole = (struct inet_frame){
	    .flags = ACK, .options = 10, .payload = 65535 - 20 - 60};
	check_cut(&whole, 1348);
}

/*
 * csum_partial_complete() changes nothing but a partial TCP checksum: not the
 * fields of other frames that look like one, nor bytes after a truncated
 * header.
 */
TEST(only_partial_tcp_checksum_is_completed)
{
	struct inet_frame frame = {.flags = 0x10, .payload = 40};

	for (int kind = 0; kind < 6; kind++) {
		struct inet inet;
		size_t len, cut = 0;

		frame.ipv6 = kind == 5;
		frame.fragment = kind == 1 ? 0x2000 : 0;
		len = inet_frame_make(super, &frame);
		ATF_REQUIRE(inet_find_ip(super, len, &inet));
		inet.protocol = INET_TCP;
		inet.transport =
		    (uint16_t)(inet.ip + (frame.ipv6 ? INET_IPV6 : INET_IPV4));
		if (kind == 2)
			super[len++] = 0; /* padding */
		if (kind == 3 || kind == 5)
			cut = 50; /* ends in the TCP header */
		inet_put_length(super, &inet, len - cut - inet.transport);
		csum_partial_put(super, len - cut, &inet);
		if (kind == 2)
			inet_put_length(super, &inet, len - 1 - inet.transport);
		if (kind == 4)
			super[23] = 50; /* ESP */
		memcpy(want, super, len);
		csum_partial_complete(super, len - cut);
		ATF_CHECK_EQ_MSG(
		    kind == 0, memcmp(want, super, len) != 0, "kind %d", kind);
	}
}

/*
 * With a source route, the IP header contains the address of the first hop, but
 * the TCP checksum covers the address of the final destination. The frames that
 * a super-frame is cut into must still have the right checksum.
 */
TEST(checksum_uses_end_of_source_route)
{
	const struct inet_frame whole = {.flags = ACK, .payload = 10000};
	const size_t ip = 14, tcp = ip + 24, field = tcp + 16;
	struct virtio_net_hdr header = inet_frame_header(&whole, 1300);
	size_t len = inet_frame_make(super, &whole) + 4, part;
	uint8_t last[4] = {10, 99, 98, 97}, hop[4];
	struct segments segments;
	uint16_t sum;

	memmove(super + tcp, super + tcp - 4, len - tcp);
	memset(super + tcp - 4, 1, 4);
	super[ip] = 0x46;
	memcpy(hop, super + ip + 16, sizeof(hop));
	memcpy(super + ip + 16, last, sizeof(last));
	sum = checksum_fold(
	    checksum_pseudo(super + ip, false, INET_TCP, len - tcp));
	memcpy(super + field, &sum, sizeof(sum));
	memcpy(super + ip + 16, hop, sizeof(hop));
	header.csum_start += 4;
	header.hdr_len += 4;
	ATF_REQUIRE(segment_init(&segments, super, len, &header));
	for (size_t i = 0; i < segment_count(&segments); i++) {
		segment_write(&segments, i, got);
		part = segment_len(&segments, i) - tcp;
		memcpy(got + ip + 16, last, sizeof(last));
		ATF_CHECK_EQ(0xffff,
		    checksum_fold(checksum_add(
			checksum_pseudo(got + ip, false, INET_TCP, part),
			got + tcp, part)));
	}
}

TEST(udp_segments_match_reference)
{
	struct inet_frame whole = {.udp = true, .id = 5, .payload = 6000};

	for (int ipv6 = 0; ipv6 < 2; ipv6++) {
		whole.ipv6 = ipv6 != 0;
		for (int seed = 0; seed < 256; seed++) {
			whole.seed = (uint8_t)seed;
			check_cut(&whole, 100);
		}
		check_cut(&whole, 1333);
	}
}

/* In UDP, checksum 0 means "no checksum", so 0xffff is sent instead. */
TEST(udp_checksum_is_never_zero)
{
	struct inet_frame whole = {.udp = true, .payload = 4};
	struct virtio_net_hdr header = inet_frame_header(&whole, 2);
	size_t len = inet_frame_make(super, &whole), zeros = 0;
	struct segments segments;

	for (unsigned word = 0; word < 0x10000; word++) {
		super[len - 4] = (uint8_t)(word >> 8);
		super[len - 3] = (uint8_t)word;
		ATF_REQUIRE(segment_init(&segments, super, len, &header));
		segment_write(&segments, 0, got);
		ATF_REQUIRE(got[40] != 0 || got[41] != 0);
		zeros += got[40] == 0xff && got[41] == 0xff;
		ATF_REQUIRE(inet_frame_valid(got, 44));
	}
	ATF_CHECK(zeros >= 1);
}

/* Headers that the kernel never writes are refused. */
TEST(impossible_headers_are_refused)
{
	struct inet_frame whole = {.flags = ACK, .payload = 3000};
	struct virtio_net_hdr good = inet_frame_header(&whole, 1000), bad;
	size_t len = inet_frame_make(super, &whole);
	struct segments segments;

#define REFUSED(change)                                                \
	do {                                                           \
		bad = good;                                            \
		bad.change;                                            \
		ATF_CHECK(!segment_init(&segments, super, len, &bad)); \
	} while (0)
	ATF_CHECK(segment_init(&segments, super, len, &good));
	REFUSED(gso_size = 0);
	REFUSED(flags = 0);
	REFUSED(csum_start = 33);
	REFUSED(csum_start = 35);
	REFUSED(csum_start = 0);
	REFUSED(csum_start = 65535);
	REFUSED(gso_type = VIRTIO_NET_HDR_GSO_TCPV6);
	REFUSED(gso_type = VIRTIO_NET_HDR_GSO_UDP);
	REFUSED(gso_type = 77);
	REFUSED(gso_size = 65535);
	REFUSED(gso_size = 1); /* would give 3000 segments */
	for (size_t cut = 0; cut < 54; cut++)
		ATF_CHECK(!segment_init(&segments, super, cut, &good));
	ATF_CHECK(segment_init(&segments, super, 54, &good));
	ATF_CHECK_EQ(1, segment_count(&segments));
	ATF_CHECK_EQ(54, segment_len(&segments, 0));
	super[46] = 0x40; /* TCP header of 16 bytes: too short */
	ATF_CHECK(!segment_init(&segments, super, len, &good));
	super[46] = 0xf0;
	ATF_CHECK(!segment_init(&segments, super, 80, &good));
	super[13] = 6; /* ARP */
	ATF_CHECK(!segment_init(&segments, super, len, &good));
}

/*
 * The longest frame can be divided even if TCP uses timestamps and its smallest
 * segment size.
 */
TEST(longest_frame_fits_smallest_segments)
{
	struct inet_frame whole = {
	    .flags = ACK, .options = 3, .payload = 65535 - 20 - 32};
	struct virtio_net_hdr header = inet_frame_header(&whole, 48 - 12);
	size_t len = inet_frame_make(super, &whole);
	struct segments segments;

	ATF_CHECK(segment_init(&segments, super, len, &header));
	ATF_CHECK_EQ(1819, segment_count(&segments));
}

TEST(partial_checksums_are_completed)
{
	struct virtio_net_hdr header = {0};
	uint64_t sum;
	uint16_t folded;

	for (int kind = 0; kind < 4; kind++) {
		struct inet_frame frame = {.ipv6 = (kind & 1) != 0,
		    .udp = (kind & 2) != 0,
		    .flags = ACK,
		    .payload = 333};
		size_t len = inet_frame_make(want, &frame);
		size_t ip = frame.ipv6 ? 40 : 20;

		memcpy(got, want, len);
		header = inet_frame_header(&frame, 0);
		header.gso_type = VIRTIO_NET_HDR_GSO_NONE;
		ATF_CHECK(!segment_wanted(&header));
		sum = checksum_pseudo(
		    got + 14, frame.ipv6, frame.udp ? 17 : 6, len - 14 - ip);
		folded = checksum_fold(sum);
		memcpy(
		    got + header.csum_start + header.csum_offset, &folded, 2);
		ATF_CHECK(memcmp(got, want, len) != 0);
		ATF_REQUIRE(segment_complete_csum(got, len, &header));
		ATF_CHECK_EQ(0, memcmp(got, want, len));

		header.csum_start = (uint16_t)(len - header.csum_offset - 1);
		ATF_CHECK(!segment_complete_csum(got, len, &header));
		header.csum_start = (uint16_t)(len + 1);
		ATF_CHECK(!segment_complete_csum(got, len, &header));
		header.flags = 0;
		ATF_CHECK(segment_complete_csum(got, len, &header));
		ATF_CHECK_EQ(0, memcmp(got, want, len));
	}
}

/*
 * Compares the results of checksum_add() and checksum_copy(), which use
 * vectors, with a plain sum, for all alignments and for lengths up to several
 * vectors.
 */
/* A folded sum is the remainder by 0xffff, but is 0 only for 0. */
TEST(folded_sum_is_zero_only_for_zero)
{
	static const uint16_t edges[] = {0, 1, 0xfffe, 0xffff};

	for (unsigned i = 0; i < 256; i++) {
		uint64_t sum = 0;

		for (unsigned j = 0; j < 8; j += 2)
			sum = sum << 16 | edges[i >> j & 3];
		ATF_REQUIRE_EQ(
		    sum == 0 ? 0 : 1 + (sum - 1) % 0xffff, checksum_fold(sum));
	}
}

TEST(checksum_is_right_at_any_alignment)
{
	static uint8_t data[300 + 64], copy[300 + 64];
	uint16_t word;

	for (size_t i = 0; i < sizeof(data); i++)
		data[i] = (uint8_t)(i * 37 ^ i >> 3);
	memset(data, 0xff, 64);
	for (size_t start = 0; start < 32; start++) {
		for (size_t len = 0; len < 300; len++) {
			uint32_t sum = 0;

			for (size_t i = 0; i < len; i += 2) {
				word = 0;
				memcpy(&word, data + start + i,
				    len - i < 2 ? 1 : 2);
				sum += word;
			}
			while (sum > 0xffff)
				sum = (sum & 0xffff) + (sum >> 16);
			ATF_REQUIRE_EQ(sum,
			    checksum_fold(checksum_add(0, data + start, len)));
			memset(copy, 0xee, sizeof(copy));
			ATF_REQUIRE_EQ(sum,
			    checksum_fold(checksum_copy(
				0, copy + len % 16, data + start, len)));
			ATF_REQUIRE(
			    memcmp(copy + len % 16, data + start, len) == 0);
			ATF_REQUIRE_EQ(0xee, copy[len % 16 + len]);
		}
	}
}

/*
 * checksum_add() does not overflow with the longest frame, nor with the most
 * that it accepts.
 */
TEST(long_sum_does_not_overflow)
{
	static uint8_t data[1 << 19];

	memset(data, 0xff, sizeof(data));
	for (size_t len = 65536; len < 65600; len += 2)
		ATF_REQUIRE_EQ(
		    UINT64_C(0xffff) * (len / 2), checksum_add(0, data, len));
	ATF_REQUIRE_EQ(UINT64_C(0xffff) * (sizeof(data) / 2),
	    checksum_add(0, data, sizeof(data)));
}
