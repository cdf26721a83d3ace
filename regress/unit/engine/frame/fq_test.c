/*
 * The queue of frames, which is shared fairly between flows: which flow is
 * next, and which one loses frames if the queue is full.
 */
#include <string.h>

#include "regress/lib/test.h"
#include "regress/lib/traffic/inet_frames.h"
#include "weaved/engine/frame/fq.h"

#define DF 0x4000
#define MF 0x2000
#define ACK 0x10
#define SEED UINT64_C(0x1234567890abcdef)
#define COPIES 1024
#define PARTS 128
#define SUPER 60000 /* payload of a large frame, bytes */

static struct {
	struct packet_pool *pool;
	struct fq *fq;
	struct packet *packet;
	size_t packets; /* size of the pool, packets */
	uint64_t dropped;
} world;

static void start(void);
static void stop(void);
static void put(const struct inet_frame *);
static bool next(struct inet_frame *);
static size_t burst(struct inet_frame, size_t);

static const struct inet_frame tcp = {
    .port = 1, .flags = ACK, .fragment = DF, .payload = SUPER};
static const struct inet_frame udp = {.udp = true, .port = 1, .payload = 40};

static void
start(void)
{
	memset(&world, 0, sizeof(world));
	world.packets = PARTS + 1;
	world.pool = packet_pool_new(world.packets);
	ATF_REQUIRE(world.pool != NULL);
	world.fq = fq_new(world.pool, COPIES, PARTS, SEED);
	ATF_REQUIRE(world.fq != NULL);
	world.packet = packet_get(world.pool);
	ATF_REQUIRE(fq_empty(world.fq));
}

static void
stop(void)
{
	fq_free(world.fq);
	packet_put(world.pool, world.packet);
	ATF_CHECK_EQ(world.packets, packet_pool_left(world.pool));
	packet_pool_free(world.pool);
}

/*
 * Queues a frame. The frame's seq is stored in the virtio header, so that
 * next() can return it.
 */
static void
put(const struct inet_frame *frame)
{
	static uint8_t data[INET_FRAME_MAX];
	struct virtio_net_hdr header = {.gso_size = (uint16_t)frame->seq};

	packet_reset(world.packet);
	world.packet->len = inet_frame_make(data, frame);
	memcpy(world.packet->data, data, world.packet->len);
	world.packet = fq_put(world.fq, world.packet, &header, &world.dropped);
	ATF_REQUIRE(world.packet != NULL);
}

/*
 * Takes the next frame from the queue, checks that it is undamaged, and
 * describes it in *frame. Returns false if the queue is empty.
 */
static bool
next(struct inet_frame *frame)
{
	struct fq_frame got;
	const uint8_t *transport;

	if (!fq_next(world.fq, &got))
		return false;
	memset(frame, 0, sizeof(*frame));
	transport = got.data + 14 + 20;
	frame->seq = got.header.gso_size;
	frame->udp = got.data[14 + 9] == 17;
	frame->port = (uint16_t)(transport[0] << 8 | transport[1]);
	frame->payload = got.len;
	if ((got.data[14 + 6] & 0x3f) == 0)
		ATF_CHECK(inet_frame_valid(got.data, got.len));
	fq_done(world.fq);
	return true;
}

static size_t
burst(struct inet_frame frame, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		frame.seq = (uint32_t)i;
		frame.seed = (uint8_t)i;
		put(&frame);
	}
	return count;
}

TEST(udp_flow_keeps_its_order)
{
	struct inet_frame frame, got;
	uint32_t expected = 0;

	/*
	 * Frames of a UDP flow stay in order even if it mixes short, long and
	 * fragmented datagrams.
	 */
	start();
	for (uint32_t i = 0; i < 60; i++) {
		frame = udp;
		frame.seq = i;
		frame.payload = i % 3 == 0 ? 3000 : 30;
		frame.fragment = i % 5 == 0 ? MF : i % 5 == 1 ? 100 : 0;
		put(&frame);
	}
	while (next(&got))
		ATF_CHECK_EQ(expected++, got.seq);
	ATF_CHECK_EQ(60, expected);
	ATF_CHECK(fq_empty(world.fq));
	stop();
}

TEST(sparse_flow_goes_first)
{
	struct inet_frame got, sparse = udp;

	start();
	burst(tcp, 50);
	ATF_REQUIRE(next(&got));
	/*
	 * A frame of a flow with little traffic overtakes all waiting frames.
	 */
	for (uint32_t i = 100; i < 140; i++) {
		sparse.seq = i;
		put(&sparse);
		ATF_REQUIRE(next(&got));
		if (!got.udp)
			ATF_REQUIRE(next(&got));
		ATF_CHECK_EQ(i, got.seq);
		ATF_REQUIRE(next(&got));
	}
	stop();
}

/* Sends one frame of a second flow beside a stream, and empties the queue. */
static bool
overtakes(size_t payload)
{
	struct inet_frame frame = tcp;
	struct fq_frame got;
	bool found = false;

	burst(tcp, 3);
	frame.port = 2;
	frame.payload = payload;
	put(&frame);
	while (fq_next(world.fq, &got))
		found = found || got.overtakes;
	fq_done(world.fq);
	return found;
}

TEST(header_between_downloads_asks_for_no_low_latency)
{
	start();
	ATF_CHECK(overtakes(200));
	for (int i = 0; i < 10; i++) {
		ATF_CHECK(!overtakes(SUPER));
		ATF_CHECK(!overtakes(0));
		ATF_CHECK(!overtakes(200));
	}
	/* The connection now carries only small answers. */
	for (int i = 0; i < 3; i++)
		overtakes(4000);
	ATF_CHECK(overtakes(200));
	stop();
}

TEST(flows_get_fair_shares)
{
	struct inet_frame other = tcp, small = udp, got;
	size_t bytes[3] = {0};

	start();
	other.port = 2;
	other.payload = 1300;
	burst(tcp, 30);
	burst(other, 400);
	burst(small, 400);
	while (bytes[0] < 20 * SUPER) {
		ATF_REQUIRE(next(&got));
		bytes[got.udp ? 2 : got.port - 1] += got.payload;
	}
	/*
	 * Each frame counts for its length plus a fixed number of bytes, so a
	 * flow of small frames gets fewer bytes than a flow of large ones.
	 */
	ATF_CHECK(bytes[1] > 8 * SUPER && bytes[1] < 12 * SUPER + 2 * SUPER);
	ATF_CHECK(bytes[2] > 0 && bytes[2] < 2 * SUPER);
	stop();
}

/*
 * fq_charge() adds the cost of work that a frame causes elsewhere. A flow
 * whose frames cost ten times as much gets a tenth of the turns.
 */
TEST(costly_flow_gets_fewer_turns)
{
	struct inet_frame other = tcp, got;
	unsigned mine = 0, others = 0;

	start();
	other.port = 2;
	other.payload = 1300;
	burst(other, 300);
	other.port = 3;
	burst(other, 300);
	while (others < 250) {
		ATF_REQUIRE(next(&got));
		if (got.port == 2) {
			fq_charge(world.fq, 9 * 2400);
			mine++;
		} else
			others++;
	}
	ATF_CHECK_MSG(mine >= 20 && mine <= 50, "%u", mine);
	stop();
}

TEST(longest_queue_loses_oldest_frames)
{
	struct inet_frame sparse = tcp, got;
	uint32_t last = 0;
	size_t mine = 0, others = 0;

	start();
	sparse.port = 2;
	burst(sparse, 3);
	burst(tcp, 2 * PARTS);
	ATF_CHECK(world.dropped >= PARTS);
	burst(udp, 3 * COPIES);
	while (next(&got)) {
		if (got.udp)
			continue;
		if (got.port == 2) {
			ATF_CHECK_EQ(mine++, got.seq);
			continue;
		}
		/*
		 * The oldest frames were dropped; the remaining ones are in
		 * order.
		 */
		ATF_CHECK(others++ == 0 || got.seq == last + 1);
		last = got.seq;
	}
	ATF_CHECK_EQ(3, mine);
	ATF_CHECK_EQ(2 * PARTS - 1, last);
	stop();
}

/*
 * Short frames have their own space in the queue, so that too many long frames
 * do not push them out.
 */
TEST(long_frames_do_not_push_out_short_ones)
{
	struct inet_frame bulk = tcp, got;
	size_t left[2] = {0};

	start();
	burst(udp, 500);
	for (bulk.port = 1; bulk.port <= PARTS + 1; bulk.port++)
		put(&bulk);
	while (next(&got))
		left[got.udp]++;
	ATF_CHECK_EQ_MSG(500, left[1], "%zu of 500", left[1]);
	ATF_CHECK(left[0] >= PARTS - 5);
	ATF_CHECK_EQ(500 + PARTS + 1, left[0] + left[1] + world.dropped);
	stop();
}

/*
 * A packet is returned to the pool only after fq_done() was called for the
 * last frame inside it.
 */
TEST(packet_is_freed_after_last_frame)
{
	struct fq_frame got;
	struct packet *packet;
	size_t left;

	start();
	packet = packet_get(world.pool);
	left = packet_pool_left(world.pool);
	ATF_CHECK(packet_find(world.pool, packet->buf) == packet);
	ATF_CHECK(packet_find(world.pool, packet->buf + 65000) == packet);
	ATF_CHECK(packet_find(world.pool, (uint8_t *)&got) == NULL);
	memset(packet->buf, 0x5a, sizeof(packet->buf));
	for (size_t i = 0; i < PARTS; i++) {
		packet->buf[100 * i + 50] = (uint8_t)i;
		ATF_REQUIRE(
		    fq_put_part(world.fq, packet, 100 * i, 60, i % 2 != 0));
	}
	ATF_CHECK(!fq_put_part(world.fq, packet, 0, 60, false));
	packet_put(world.pool, packet);
	for (size_t i = 0; i < PARTS; i++) {
		ATF_CHECK_EQ(left, packet_pool_left(world.pool));
		ATF_REQUIRE(fq_next(world.fq, &got));
		ATF_CHECK_EQ(60, got.len);
		ATF_CHECK_EQ(i, got.data[50]);
		ATF_CHECK_EQ(i % 2 != 0, got.partial);
		ATF_CHECK_EQ(0, got.header.gso_type);
	}
	ATF_CHECK_EQ(left, packet_pool_left(world.pool));
	fq_done(world.fq);
	ATF_CHECK_EQ(left + 1, packet_pool_left(world.pool));
	stop();
}

TEST(free_returns_all_packets)
{
	start();
	burst(tcp, 20);
	burst(udp, 20);
	stop();
}

TEST(frames_without_ip_header_are_queued)
{
	struct virtio_net_hdr header = {0};
	struct fq_frame got;

	start();
	for (size_t len = 0; len < 60; len++) {
		packet_reset(world.packet);
		memset(world.packet->data, 0x45, 60);
		world.packet->data[12] = 8;
		world.packet->data[13] = 0;
		world.packet->len = len;
		world.packet =
		    fq_put(world.fq, world.packet, &header, &world.dropped);
	}
	for (size_t n = 0; n < 60; n++)
		ATF_REQUIRE(fq_next(world.fq, &got));
	ATF_CHECK(!fq_next(world.fq, &got));
	fq_done(world.fq);
	stop();
}

TEST(longest_queue_also_loses_if_all_flows_have_had_a_turn)
{
	for (uint16_t port = 1; port <= 2; port++) {
		struct inet_frame brief = tcp, heavy = tcp, got;
		size_t delivered = 0;

		brief.port = port;
		heavy.port = 3 - port;
		start();
		burst(port == 1 ? brief : heavy, 10);
		burst(port == 1 ? heavy : brief, 10);
		for (int i = 0; i < 8; i++) {
			ATF_REQUIRE(next(&got));
			delivered += got.port == port;
		}
		burst(heavy, 2 * PARTS);
		while (next(&got))
			delivered += got.port == port;
		ATF_CHECK(world.dropped > 0);
		ATF_CHECK_EQ(10, delivered);
		stop();
	}
}
