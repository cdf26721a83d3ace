/* The backlog keeps frames in order, for a bounded time and in bounded room. */
#include <sys/endian.h>

#include <string.h>

#include "regress/lib/test.h"
#include "regress/lib/traffic/inet_frames.h"
#include "weaved/engine/frame/segment.h"
#include "weaved/engine/frame/backlog.h"

#define LEN 1000
#define AT_NUMBER FRAME_ETHERNET

static struct backlog *backlog;
/* What forward() does, and has seen. */
static struct {
	uint8_t blocked; /* frames for this destination are put back */
	bool extend;
	uint32_t numbers[8];
	size_t sent, bytes, expired;
} out;

static bool
put(uint8_t from, uint8_t to, uint32_t number)
{
	uint8_t data[LEN] = {2, [5] = to, 2, [11] = from};

	if (backlog == NULL)
		ATF_REQUIRE((backlog = backlog_new()) != NULL);
	be32enc(data + AT_NUMBER, number);
	return backlog_put(backlog, &(struct frame){data, LEN}, false, 0);
}

static void
forward(void *arg, struct frame *frame, uint64_t now)
{
	ATF_REQUIRE_EQ(now, frame->waited);
	if (frame->data[5] == out.blocked) {
		out.expired += !backlog_put(backlog, frame, out.extend, now);
		return;
	}
	if (out.sent < 8)
		out.numbers[out.sent] = be32dec(frame->data + AT_NUMBER);
	out.sent++;
	out.bytes += frame->len;
}

static void
retry(uint8_t blocked, uint64_t now)
{
	out.blocked = blocked;
	backlog_retry(backlog, forward, NULL, now);
}

TEST(blocked_destination_delays_no_other_and_keeps_its_order)
{
	static const uint32_t order[] = {1, 3, 0, 2, 4, 5};

	for (uint32_t i = 0; i < 5; i++)
		ATF_REQUIRE(put(1, 2 + i % 2, i));
	retry(2, 10);
	ATF_CHECK(backlog_may_have(backlog, (uint8_t[]){2, 0, 0, 0, 0, 2}));
	ATF_CHECK(!backlog_may_have(backlog, (uint8_t[]){2, 0, 0, 0, 0, 3}));
	ATF_REQUIRE(put(1, 2, 5));
	retry(0, 20);
	ATF_CHECK(memcmp(order, out.numbers, sizeof(order)) == 0);
	ATF_CHECK(out.sent == 6 && backlog_empty(backlog));
}

TEST(frame_expires_even_if_its_time_is_extended)
{
	put(1, 2, 0);
	retry(2, BACKLOG_WAIT - 1);
	ATF_CHECK_EQ(0, out.expired);
	retry(2, BACKLOG_WAIT);
	ATF_CHECK(out.expired == 1 && backlog_empty(backlog));

	put(1, 2, 1);
	out.extend = true;
	for (uint64_t now = 0; now < BACKLOG_WAIT_MAX; now += 1000)
		retry(2, now);
	ATF_CHECK_EQ(1, out.expired);
	retry(2, BACKLOG_WAIT_MAX);
	ATF_CHECK(out.expired == 2 && backlog_empty(backlog));
}

TEST(no_flow_or_pod_takes_the_room_of_others)
{
	size_t count = 0;

	while (put(1, 2, 0))
		count++;
	ATF_CHECK(count * LEN > BACKLOG_BYTES / 4);
	ATF_CHECK(count * LEN <= BACKLOG_BYTES / 3);
	ATF_CHECK(put(1, 3, 0));
	for (count++; put(1, 4 + count % 100, 0); count++)
		continue;
	ATF_CHECK(count * LEN <= BACKLOG_BYTES / 2);
	ATF_CHECK(put(9, 200, 0));
	retry(0, 0);
	ATF_CHECK_EQ(count + 1, out.sent);
	ATF_CHECK(put(1, 2, 0));
}

TEST(all_sources_together_fit_the_buffer)
{
	size_t count = 0;

	for (unsigned i = 0; i < 20000; i++)
		count += put((uint8_t)i, (uint8_t)(1 + i % 255), 0);
	ATF_CHECK(count * LEN > BACKLOG_BYTES / 2);
	ATF_CHECK(count * LEN <= BACKLOG_BYTES);
	retry(0, 0);
	ATF_CHECK_EQ(count, out.sent);
}

TEST(super_frame_comes_out_as_its_segments)
{
	static uint8_t super[INET_FRAME_MAX];
	struct inet_frame whole = {.flags = INET_ACK, .payload = 3000};
	struct virtio_net_hdr header = inet_frame_header(&whole, 1300);
	struct frame frame = {super, inet_frame_make(super, &whole)};
	struct segments segments;

	ATF_REQUIRE((backlog = backlog_new()) != NULL);
	ATF_REQUIRE(segment_init(&segments, super, frame.len, &header));
	frame.segments = &segments;
	ATF_REQUIRE(backlog_put(backlog, &frame, false, 0));
	retry(0xff, 0);
	ATF_CHECK_EQ(3, out.sent);
	ATF_CHECK_EQ(segment_total(&segments), out.bytes);
}
