/*
 * Encodes test frames, and simulates two daemons that measure the path between
 * them.
 */
#include <stdlib.h>
#include <string.h>

#include "regress/lib/test.h"
#include "weaved/engine/overlay/bench.h"

#define PEER_A 0xa
#define PEER_B 0xb
#define SESSION 77
#define FRAME 1390
#define PATH_MAX_FRAMES 4096

struct flying {
	uint64_t arrives; /* us */
	uint64_t from;
	size_t len;
	uint8_t data[BENCH_FRAME_MIN];
};

/*
 * A simulated path that carries capacity_max frames each millisecond and loses
 * the others.
 */
struct path {
	uint64_t us;
	unsigned capacity; /* how many more frames fit into this millisecond */
	unsigned capacity_max;
	bool busy;
	uint64_t sent; /* bytes sent to PEER_B */
	size_t first;
	size_t count;
	struct flying flying[PATH_MAX_FRAMES];
	struct bench *a;
	struct bench *b;
};

static void path_put(struct path *, uint64_t, const uint8_t *, size_t);
static void path_send(void *, uint64_t, const uint8_t *, size_t, uint64_t);
static bool path_busy(void *);
static uint64_t path_clock(void *);
static struct path *path_new(unsigned);
static void path_free(struct path *);
static void path_step(struct path *);
static struct ctl_bench_result path_measure(struct path *, uint32_t, uint32_t);

static const struct bench_ops ops = {path_send, path_busy, path_clock};

static void
path_put(struct path *path, uint64_t from, const uint8_t *data, size_t len)
{
	struct flying *slot =
	    &path->flying[(path->first + path->count) % PATH_MAX_FRAMES];

	if (path->capacity == 0 || path->count == PATH_MAX_FRAMES)
		return;
	path->capacity--;
	path->count++;
	slot->arrives = path->us + 400;
	slot->from = from;
	slot->len = len;
	memcpy(slot->data, data, sizeof(slot->data));
}

static void
path_send(void *arg, uint64_t to, const uint8_t *data, size_t len, uint64_t now)
{
	struct path *path = arg;

	if (to == PEER_B)
		path->sent += len;
	path_put(path, to == PEER_B ? PEER_A : PEER_B, data, len);
}

static bool
path_busy(void *arg)
{
	return ((struct path *)arg)->busy;
}

static uint64_t
path_clock(void *arg)
{
	return ((struct path *)arg)->us;
}

static struct path *
path_new(unsigned capacity)
{
	struct path *path = calloc(1, sizeof(*path));

	ATF_REQUIRE(path != NULL);
	path->us = 5000000;
	path->capacity_max = capacity;
	path->a = bench_new(&ops, path);
	path->b = bench_new(&ops, path);
	ATF_REQUIRE(path->a != NULL && path->b != NULL);
	return path;
}

static void
path_free(struct path *path)
{
	bench_free(path->a);
	bench_free(path->b);
	free(path);
}

/* Advances the time by 0.1 ms. */
static void
path_step(struct path *path)
{
	struct flying *frame;
	uint64_t now = path->us / 1000;

	if (path->us % 1000 == 0)
		path->capacity = path->capacity_max;
	while (path->count > 0 &&
	    (frame = &path->flying[path->first])->arrives <= path->us) {
		struct flying copy = *frame;

		path->first = (path->first + 1) % PATH_MAX_FRAMES;
		path->count--;
		bench_receive(copy.from == PEER_A ? path->b : path->a,
		    copy.from, copy.data, copy.len, now);
	}
	bench_tick(path->a, now);
	path->us += 100;
}

static struct ctl_bench_result
path_measure(struct path *path, uint32_t seconds, uint32_t mbits)
{
	struct ctl_bench_result row;
	uint64_t end = path->us + (seconds + 1) * UINT64_C(1000000);

	ATF_REQUIRE(bench_start(
	    path->a, PEER_B, SESSION, FRAME, seconds, mbits, path->us / 1000));
	ATF_CHECK(!bench_start(
	    path->a, PEER_B, SESSION, FRAME, seconds, mbits, path->us / 1000));
	while (!bench_result(path->a, &row)) {
		ATF_REQUIRE(path->us < end);
		path_step(path);
	}
	ATF_CHECK(!bench_result(path->a, &row));
	ATF_CHECK_EQ(UINT64_MAX, bench_tick(path->a, path->us / 1000));
	return row;
}

TEST(frames_encode_and_decode)
{
	const struct bench_frame frame = {
	    BENCH_ECHO, true, 1, 2, 3, 4, UINT64_C(0x0102030405060708)};
	struct bench_frame back;
	uint8_t bytes[BENCH_FRAME_MIN];
	const uint8_t tail[] = {1, 2, 3, 4, 5, 6, 7, 8};

	bench_encode(&frame, bytes);
	ATF_CHECK(bench_is_frame(bytes, sizeof(bytes)));
	/* The destination is a locally administered unicast address. */
	ATF_CHECK_EQ(2, bytes[0] & 3);
	ATF_CHECK_EQ(0, memcmp(bytes + 62, tail, sizeof(tail)));
	ATF_REQUIRE(bench_decode(bytes, sizeof(bytes), &back));
	ATF_CHECK_EQ(BENCH_ECHO, back.kind);
	ATF_CHECK(back.asks);
	ATF_CHECK_EQ(1, back.session);
	ATF_CHECK_EQ(2, back.sequence);
	ATF_CHECK_EQ(3, back.stamp);
	ATF_CHECK_EQ(4, back.frames);
	ATF_CHECK_EQ(frame.bytes, back.bytes);
	for (size_t len = 0; len < sizeof(bytes); len++)
		ATF_CHECK(!bench_decode(bytes, len, &back));
	for (size_t i = 0; i < 20; i++) {
		bytes[i] ^= 0x40;
		ATF_CHECK_MSG(
		    !bench_decode(bytes, sizeof(bytes), &back), "byte %zu", i);
		bytes[i] ^= 0x40;
	}
	ATF_CHECK(!bench_is_frame(bytes, 13));
	bytes[5]++;
	ATF_CHECK(!bench_is_frame(bytes, sizeof(bytes)));
}

TEST(invalid_parameters_are_refused)
{
	struct path *path = path_new(1000);

	ATF_CHECK(!bench_start(path->a, 1, 1, FRAME, 0, 1, 1));
	ATF_CHECK(!bench_start(path->a, 1, 1, FRAME, 31, 1, 1));
	ATF_CHECK(!bench_start(path->a, 1, 1, FRAME, 1, 0, 1));
	ATF_CHECK(!bench_start(path->a, 1, 1, FRAME, 1, 1001, 1));
	ATF_CHECK(!bench_start(path->a, 1, 1, BENCH_FRAME_MIN - 1, 1, 1, 1));
	ATF_CHECK(!bench_start(path->a, 1, 1, BENCH_FRAME_MAX + 1, 1, 1, 1));
	ATF_CHECK(!bench_running(path->a));
	path_free(path);
}

/*
 * If the path can carry more than the given limit, the rate stays at that
 * limit, nothing is lost, and the round-trip times are right.
 */
TEST(rate_stays_at_limit_on_fast_path)
{
	struct path *path = path_new(1000);
	struct ctl_bench_result row = path_measure(path, 2, 50);

	ATF_CHECK_EQ(row.sent, row.received);
	ATF_CHECK_MSG(row.throughput > 45000000 && row.throughput <= 51000000,
	    "%llu", (unsigned long long)row.throughput);
	ATF_CHECK_EQ(FRAME, row.frame);
	ATF_CHECK(row.idle_samples >= 30);
	ATF_CHECK(row.load_samples >= 100);
	ATF_CHECK(row.idle_median >= 800 && row.idle_99 <= 1100);
	ATF_CHECK(path->sent <= UINT64_C(50000000) / 8 * 2 + 100000);
	path_free(path);
}

/*
 * On a slow path, lost frames show the sender how much the path can carry, and
 * the path is not overloaded for long.
 */
TEST(loss_finds_capacity_of_slow_path)
{
	struct path *path = path_new(10); /* 111 Mbit/s */
	struct ctl_bench_result row = path_measure(path, 5, 1000);

	ATF_CHECK_MSG(row.throughput > 40000000 && row.throughput < 115000000,
	    "%llu", (unsigned long long)row.throughput);
	ATF_CHECK(row.received < row.sent);
	ATF_CHECK(row.received > row.sent / 2);
	path_free(path);
}

/*
 * If the peer does not answer, the measured throughput is 0, and the sender
 * slows down.
 */
TEST(silent_peer_measures_zero)
{
	struct path *path = path_new(0);
	struct ctl_bench_result row = path_measure(path, 1, 1000);

	ATF_CHECK_EQ(0, row.sent);
	ATF_CHECK_EQ(0, row.throughput);
	/* The sender lowers its rate as long as no answer comes. */
	ATF_CHECK(path->sent < 1250000);
	path_free(path);
}

/* A measurement puts no load on the path while other packets wait. */
TEST(bench_yields_to_other_traffic)
{
	struct path *path = path_new(1000);

	path->busy = true;
	path_measure(path, 1, 1000);
	ATF_CHECK(path->sent < 100 * BENCH_FRAME_MIN);
	path_free(path);
}

TEST(cancelled_bench_has_no_result)
{
	struct path *path = path_new(1000);
	struct ctl_bench_result row;

	ATF_REQUIRE(bench_start(path->a, PEER_B, SESSION, FRAME, 1, 1, 1));
	bench_cancel(path->a);
	ATF_CHECK(!bench_running(path->a));
	ATF_CHECK(!bench_result(path->a, &row));
	ATF_CHECK_EQ(UINT64_MAX, bench_tick(path->a, 2));
	path_free(path);
}

/*
 * The number of answers in a second is limited, and so is the number of
 * sessions.
 */
TEST(answers_and_sessions_are_limited)
{
	struct path *path = path_new(PATH_MAX_FRAMES);
	struct bench_frame frame = {.kind = BENCH_DATA, .asks = true};
	uint8_t bytes[BENCH_FRAME_MIN];

	path->capacity = PATH_MAX_FRAMES;
	for (int i = 0; i < 3 * BENCH_ECHOES; i++) {
		bench_encode(&frame, bytes);
		bench_receive(path->b, PEER_A, bytes, sizeof(bytes), 5000);
	}
	ATF_CHECK_EQ(BENCH_ECHOES, path->count);
	path->count = 0;
	for (int i = 0; i < 2 * BENCH_SESSIONS; i++) {
		frame.session++;
		bench_encode(&frame, bytes);
		bench_receive(path->b, PEER_A, bytes, sizeof(bytes), 6000);
	}
	ATF_CHECK_EQ(BENCH_SESSIONS - 1, path->count);
	frame.kind = BENCH_ECHO;
	bench_encode(&frame, bytes);
	bench_receive(path->b, PEER_A, bytes, sizeof(bytes), 7000);
	ATF_CHECK_EQ(BENCH_SESSIONS - 1, path->count);
	path_free(path);
}

/*
 * Forged echoes change nothing. Some of them are answers to frames that were
 * never sent, others contain impossible values.
 */
TEST(forged_echoes_change_nothing)
{
	const struct bench_frame forged[] = {
	    {BENCH_ECHO, false, SESSION + 1, 0, 5000000, 1, 70},
	    {BENCH_ECHO, false, SESSION, 1, 5000000, 1, 70},
	    {BENCH_ECHO, false, SESSION, 0, UINT64_MAX, 1, 70},
	    {BENCH_ECHO, false, SESSION, 0, 0, 2, 70},
	    {BENCH_ECHO, false, SESSION, 0, 5000000, 1, UINT64_MAX},
	};
	struct path *path = path_new(0);
	struct ctl_bench_result row;
	uint8_t bytes[BENCH_FRAME_MIN];
	uint64_t now = 5000;

	ATF_REQUIRE(bench_start(path->a, PEER_B, SESSION, FRAME, 1, 1, now));
	bench_tick(path->a, now);
	for (size_t i = 0; i < sizeof(forged) / sizeof(forged[0]); i++) {
		bench_encode(&forged[i], bytes);
		bench_receive(path->a, PEER_B, bytes, sizeof(bytes), now);
		bench_encode(&forged[0], bytes);
		bench_receive(path->a, PEER_A, bytes, sizeof(bytes), now);
	}
	bench_tick(path->a, now + 2000);
	ATF_REQUIRE(bench_result(path->a, &row));
	ATF_CHECK_EQ(0, row.sent);
	ATF_CHECK_EQ(0, row.idle_samples);
	path_free(path);
}

/*
 * Lets three probes go out and the second be echoed, and then delivers this
 * echo, "age" us after its stamp. Returns true if it counts, too.
 */
static bool
echo_counts(uint64_t sequence, uint64_t frames, uint64_t bytes, uint64_t age)
{
	struct path *path = path_new(0);
	struct bench_frame echoes[] = {
	    {BENCH_ECHO, false, SESSION, 1, 0, 2, 140},
	    {BENCH_ECHO, false, SESSION, sequence, 0, frames, bytes}};
	struct ctl_bench_result row;
	uint8_t data[BENCH_FRAME_MIN];

	path->us = UINT64_C(5000000000);
	ATF_REQUIRE(bench_start(
	    path->a, PEER_B, SESSION, FRAME, 1, 1, path->us / 1000));
	while (path->sent < 3 * BENCH_FRAME_MIN)
		path_step(path);
	for (size_t i = 0; i < 2; i++) {
		echoes[i].stamp = path->us - i * age;
		bench_encode(&echoes[i], data);
		bench_receive(
		    path->a, PEER_B, data, sizeof(data), path->us / 1000);
	}
	bench_tick(path->a, path->us / 1000 + 2000);
	ATF_REQUIRE(bench_result(path->a, &row));
	path_free(path);
	ATF_REQUIRE(row.idle_samples > 0);
	return row.idle_samples == 2;
}

TEST(overtaken_or_ancient_echo_is_ignored)
{
	ATF_CHECK(echo_counts(2, 3, 210, 800));
	ATF_CHECK(!echo_counts(0, 3, 210, 800));
	ATF_CHECK(!echo_counts(2, 1, 210, 800));
	ATF_CHECK(!echo_counts(2, 3, 70, 800));
	ATF_CHECK(!echo_counts(2, 3, 210, UINT64_C(1) << 32));
}
