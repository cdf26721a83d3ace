/* Joins the pieces of super-frames, whichever arrive, and in whatever order. */
#include <sys/param.h>

#include <string.h>

#include "regress/lib/fakes/seeded.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/inet_frames.h"
#include "weaved/engine/frame/csum_partial.h"
#include "weaved/engine/frame/ecn.h"
#include "weaved/engine/frame/pieces.h"

#define POOL (PIECES_RUNS + 1)
#define SENDER 1
#define OTHER 2
#define SEGMENT 1324
#define PIECE 1428
#define PIECES_MAX 46
#define SEQ 0xfffff000u /* wraps within the frame */
#define HEAD_MAX 128

static struct {
	struct packet_pool *pool;
	struct overlay_counters counters;
	struct reassembly *reassembly;
	/* the frame that SENDER sends */
	uint32_t number;
	uint8_t data[INET_FRAME_MAX];
	struct segments segments;
	size_t payload;
	/* what was delivered of it */
	bool delivered[UINT16_MAX];
	size_t writes;
	size_t marked; /* bytes with ECN_CE */
} it;

/* Requires that the run is a correct part of the frame. */
static void
on_deliver(void *arg, uint32_t sender, struct frame *frame, uint64_t now)
{
	static uint8_t copy[INET_FRAME_MAX];
	const struct inet *inet = &it.segments.inet;
	const uint8_t *tcp = frame->data + inet->transport;
	const size_t len = frame->len - inet->payload;
	size_t offset;

	if (sender != SENDER)
		return;
	offset = be32dec(tcp + INET_TCP_SEQ) - SEQ;
	ATF_REQUIRE(offset + len <= it.payload);
	ATF_REQUIRE_EQ(SEGMENT, frame->segments->size);
	ATF_REQUIRE(memcmp(frame->data + inet->payload,
			it.data + inet->payload + offset, len) == 0);
	ATF_REQUIRE_EQ(offset + len == it.payload
		? INET_ACK | INET_PSH | INET_FIN
		: INET_ACK,
	    tcp[INET_TCP_FLAGS]);
	memcpy(copy, frame->data, frame->len);
	csum_partial_complete(copy, frame->len);
	ATF_REQUIRE(inet_frame_valid(copy, frame->len));
	memset(it.delivered + offset, true, len);
	it.writes++;
	if (ecn_get(frame->data, frame->len) == ECN_CE)
		it.marked += len;
}

static void
start(void)
{
	it.pool = packet_pool_new(POOL);
	it.reassembly = reassembly_new(
	    &(struct reassembly_conf){it.pool, &it.counters, on_deliver});
	ATF_REQUIRE(it.pool != NULL && it.reassembly != NULL);
}

static void
next_frame(bool ipv6, size_t payload)
{
	const struct inet_frame frame = {.ipv6 = ipv6,
	    .options = 3,
	    .flags = INET_ACK | INET_PSH | INET_FIN,
	    .seq = SEQ,
	    .payload = payload,
	    .seed = (uint8_t)++it.number};

	ATF_REQUIRE(segment_init_tcp(
	    &it.segments, it.data, inet_frame_make(it.data, &frame), SEGMENT));
	ATF_REQUIRE(pieces_possible(&it.segments));
	it.payload = payload;
	it.writes = it.marked = 0;
	memset(it.delivered, false, sizeof(it.delivered));
}

static void
put_head(uint32_t sender, uint32_t number)
{
	uint8_t head[HEAD_MAX];

	pieces_write_head(&it.segments, head);
	reassembly_put(it.reassembly, sender,
	    &(struct piece){number, PIECE_HEAD, ECN_NONE, head,
		pieces_head_len(&it.segments)},
	    0);
}

static size_t
piece_count(void)
{
	return howmany(it.payload, PIECE);
}

/* Receives datagram i of the frame. The first and the last one have a head. */
static void
put_datagram(size_t i, uint8_t ecn)
{
	const size_t offset = i * PIECE;

	if (i == 0)
		put_head(SENDER, it.number);
	reassembly_put(it.reassembly, SENDER,
	    &(struct piece){it.number, (uint16_t)offset, ecn,
		it.data + it.segments.inet.payload + offset,
		MIN(PIECE, it.payload - offset)},
	    0);
	if (i == piece_count() - 1)
		put_head(SENDER, it.number);
}

static size_t
delivered_bytes(void)
{
	size_t count = 0;

	for (size_t i = 0; i < it.payload; i++)
		count += it.delivered[i];
	return count;
}

TEST(complete_frame_is_delivered_whole_without_a_flush)
{
	start();
	for (int ipv6 = 0; ipv6 < 2; ipv6++) {
		next_frame(ipv6, 65000);
		for (size_t i = 0; i < piece_count(); i++)
			put_datagram(i, ECN_NONE);
		ATF_CHECK_EQ(1, it.writes);
		ATF_CHECK_EQ(65000, delivered_bytes());
		ATF_CHECK_EQ(POOL, packet_pool_left(it.pool));
	}
}

TEST(any_one_lost_datagram_costs_only_its_own_bytes)
{
	start();
	for (size_t lost = 0; lost < 10; lost++) {
		next_frame(false, (size_t)10 * PIECE);
		for (size_t i = 0; i < 10; i++)
			if (i != lost)
				put_datagram(i, ECN_NONE);
		reassembly_flush(it.reassembly, 0);
		ATF_CHECK_EQ((size_t)9 * PIECE, delivered_bytes());
		ATF_CHECK(!it.delivered[lost * PIECE]);
		ATF_CHECK_EQ(lost == 0 || lost == 9 ? 1 : 2, it.writes);
	}
}

TEST(rest_of_a_frame_precedes_the_next_frame)
{
	start();
	next_frame(false, (size_t)10 * PIECE);
	put_datagram(0, ECN_NONE);
	put_head(OTHER, it.number + 1);
	ATF_CHECK_EQ(0, it.writes);
	put_head(SENDER, it.number + 1);
	ATF_CHECK_EQ(PIECE, delivered_bytes());
}

/* Swaps some neighbours, and repeats and leaves out some. Returns the count. */
static size_t
draw_arrivals(size_t order[2 * PIECES_MAX])
{
	size_t count = 0;

	for (size_t i = 0; i < piece_count(); i++) {
		const uint64_t fate = seeded_next() % 40;

		if (fate < 2)
			continue;
		order[count++] = i;
		if (fate == 2)
			order[count++] = i;
		if (fate == 3 && count > 1) {
			order[count - 1] = order[count - 2];
			order[count - 2] = i;
		}
	}
	return count;
}

/* Where the first head is lost, only so many runs can wait for the second. */
TEST(what_arrives_is_delivered_despite_loss_repeats_and_reordering)
{
	size_t order[2 * PIECES_MAX];

	seeded_init(1);
	start();
	for (int round = 0; round < 1000; round++) {
		bool arrived[PIECES_MAX] = {false};
		size_t count, runs = 0, headless = 0;

		next_frame(round % 2 != 0, 2000 + seeded_next() % 63000);
		count = draw_arrivals(order);
		for (size_t i = 0; i < count; i++) {
			runs += i == 0 || order[i] != order[i - 1] + 1;
			if (!arrived[0] && !arrived[piece_count() - 1])
				headless = runs;
			arrived[order[i]] = true;
			put_datagram(order[i], ECN_NONE);
			if (seeded_next() % 16 == 0)
				reassembly_flush(it.reassembly, 0);
		}
		reassembly_flush(it.reassembly, 0);
		if (headless > PIECES_RUNS_PER_SENDER ||
		    (!arrived[0] && !arrived[piece_count() - 1]))
			continue;
		for (size_t i = 0; i < it.payload; i++)
			ATF_REQUIRE_EQ_MSG(arrived[i / PIECE], it.delivered[i],
			    "round %d, byte %zu", round, i);
	}
	ATF_CHECK_EQ(0, it.counters.drop[DROP_BAD_PACKET]);
}

TEST(congestion_mark_applies_to_its_own_piece)
{
	start();
	next_frame(true, (size_t)10 * PIECE);
	it.data[FRAME_ETHERNET + 1] |= ECN_ECT0 << 4;
	for (size_t i = 0; i < 10; i++)
		put_datagram(i, i == 4 ? ECN_CE : ECN_ECT0);
	ATF_CHECK_EQ(it.payload, delivered_bytes());
	ATF_CHECK_EQ(PIECE, it.marked);

	next_frame(true, (size_t)10 * PIECE);
	for (size_t i = 0; i < 10; i++)
		put_datagram(i, i == 4 ? ECN_CE : ECN_NONE);
	ATF_CHECK_EQ(it.payload - PIECE, delivered_bytes());
	ATF_CHECK_EQ(1, it.counters.drop[DROP_CONGESTED]);
}

TEST(flood_of_one_sender_takes_only_its_share)
{
	start();
	next_frame(false, (size_t)10 * PIECE);
	for (size_t i = 1; i < 9; i++)
		put_datagram(i, ECN_NONE);
	for (uint32_t number = 0; number < 1000; number++)
		reassembly_put(it.reassembly, OTHER,
		    &(struct piece){number, 0, ECN_NONE, it.data, PIECE}, 0);
	ATF_CHECK_EQ(
	    POOL - 1 - PIECES_RUNS_PER_SENDER, packet_pool_left(it.pool));
	put_datagram(9, ECN_NONE);
	ATF_CHECK_EQ((size_t)9 * PIECE, delivered_bytes());
	reassembly_free(it.reassembly);
	ATF_CHECK_EQ(POOL, packet_pool_left(it.pool));
}

TEST(piece_beyond_the_end_of_its_frame_is_dropped)
{
	start();
	next_frame(false, (size_t)2 * PIECE);
	put_head(SENDER, it.number);
	reassembly_put(it.reassembly, SENDER,
	    &(struct piece){it.number, PIECE + 1, ECN_NONE, it.data, PIECE}, 0);
	reassembly_put(it.reassembly, SENDER,
	    &(struct piece){it.number, 65000, ECN_NONE, it.data, PIECE}, 0);
	ATF_CHECK_EQ(0, it.writes);
	ATF_CHECK_EQ(2, it.counters.drop[DROP_BAD_PACKET]);
}

TEST(only_plain_tcp_data_goes_in_pieces)
{
	static const struct inet_frame frames[] = {
	    {.udp = true, .payload = 9000},
	    {.flags = INET_ACK, .tags = 1, .payload = 9000},
	    {.flags = INET_ACK | INET_CWR, .payload = 9000},
	    {.flags = INET_ACK, .payload = SEGMENT}};

	for (size_t i = 0; i < sizeof(frames) / sizeof(frames[0]); i++) {
		const struct virtio_net_hdr header =
		    inet_frame_header(&frames[i], SEGMENT);

		ATF_REQUIRE(segment_init(&it.segments, it.data,
		    inet_frame_make(it.data, &frames[i]), &header));
		ATF_CHECK_MSG(!pieces_possible(&it.segments), "frame %zu", i);
	}
}
