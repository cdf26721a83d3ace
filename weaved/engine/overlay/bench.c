/*
 * The test frames and phases of "weavectl bench"; see bench.h. A struct bench
 * has two independent roles. It answers the frames of other peers in
 * bench_data(). It also runs one measurement of its own, whose phases
 * bench_tick() selects by the time:
 *
 *   start_at  idle: small pings measure the RTT
 *   load_at   load: bench_load() sends at a rate that follows loss and RTT
 *   count_at  the load goes on, and counts for the throughput
 *   stop_at   drain: small pings fetch the peer's last counts
 *   end_at    "running" ends; "done" is set until bench_result() is called
 */
#include "weaved/engine/overlay/bench.h"

#include <endian.h>
#include <net/ethernet.h>
#include <stdlib.h>
#include <string.h>

#include "common/sort.h"

/* Offsets in a test frame, after the constant header; see bench.h. */
enum {
	AT_KIND = 18,
	AT_ASKS = 19,
	AT_SESSION = 30,
	AT_SEQUENCE = 38,
	AT_STAMP = 46,
	AT_FRAMES = 54,
	AT_BYTES = 62
};

#define BYTES_PER_MBIT UINT64_C(125000)
#define LOSS_RATIO 200 /* losing one frame in this many is tolerated */
#define DRAIN_MS 300 /* ms to wait for the last echoes */
#define PING_MS 10 /* ms between frames while there is no load */
#define ASK_US 2500 /* under load: microseconds between requests for an echo */
#define DECIDE_MS 50 /* ms between two changes of the rate */
#define RATE_FIRST 1250000 /* first rate under load, bytes per second */
#define RATE_LEAST 125000
/*
 * If the RTT under load exceeds twice the idle RTT plus this many microseconds,
 * frames are waiting in a queue.
 */
#define QUEUE_US 2000
#define SAMPLES_MAX 16384
#define SESSION_IDLE_MS 2000

struct bench_session {
	uint64_t peer;
	uint64_t session;
	/* when the last frame came, ms; 0 if this entry is free */
	uint64_t last_seen;
	uint64_t frames;
	uint64_t bytes;
};

struct bench_samples {
	size_t count;
	uint32_t us[SAMPLES_MAX];
};

/*
 * An echo from the peer. "frames" and "bytes" say how much the peer had
 * received when it sent the echo.
 */
struct bench_mark {
	uint64_t at; /* when the echo arrived, in microseconds */
	/* how many frames we sent up to and including the echoed one */
	uint64_t sent;
	uint64_t frames;
	uint64_t bytes;
};

struct bench {
	const struct bench_ops *ops;
	void *arg;
	struct bench_session sessions[BENCH_SESSIONS];
	/* start of the one-second period that "echoes" covers, s */
	uint64_t echo_second;
	uint32_t echoes;

	bool running;
	bool done;
	uint64_t peer;
	uint64_t session;
	size_t len;
	/*
	 * When the measurement starts, when the load starts, from when the load
	 * counts for throughput, when the load ends, and when the measurement
	 * ends, ms.
	 */
	uint64_t start_at;
	uint64_t load_at;
	uint64_t count_at;
	uint64_t stop_at;
	uint64_t end_at;
	uint64_t sequence;
	uint64_t rate; /* rate at which we send now, bytes per second */
	uint64_t rate_max;
	uint64_t tokens; /* credit for sending, in thousandths of a byte */
	uint64_t last_filled; /* ms */
	uint64_t next_ping; /* ms */
	uint64_t last_asked; /* us */
	uint64_t next_decision; /* ms */
	/* highest RTT since the rate was last decided, microseconds */
	uint64_t worst_rtt;
	uint32_t idle_rtt; /* median RTT without load, us */
	struct bench_mark last; /* the latest echo */
	struct bench_mark decided; /* "last" when the rate was last decided */
	/*
	 * The throughput is computed from two echoes: the last one before the
	 * time "count_at", and the last one before the time "stop_at".
	 */
	struct bench_mark count_mark;
	struct bench_mark stop_mark;
	struct bench_samples idle;
	struct bench_samples loaded;
	uint8_t out[BENCH_FRAME_MAX];
};

static const uint8_t header[] = {0x02, 'W', 'e', 'a', 'v', 'e', 0x02, 'W', 'e',
    'a', 'v', 'd', 0x88, 0xb5, 'w', 'b', 'c', 'h'};
_Static_assert(sizeof(header) == AT_KIND, "the kind follows the header");

static uint32_t samples_percentile(struct bench_samples *, unsigned);

static void
put64(uint8_t *out, uint64_t value)
{
	value = htobe64(value);
	memcpy(out, &value, sizeof(value));
}

static uint64_t
get64(const uint8_t *in)
{
	uint64_t value;

	memcpy(&value, in, sizeof(value));
	return be64toh(value);
}

struct bench *
bench_new(const struct bench_ops *ops, void *arg)
{
	struct bench *bench = calloc(1, sizeof(*bench));

	if (bench == NULL)
		return NULL;
	bench->ops = ops;
	bench->arg = arg;
	return bench;
}

void
bench_free(struct bench *bench)
{
	free(bench);
}

bool
bench_is_frame(const uint8_t *data, size_t len)
{
	return len >= ETHER_HDR_LEN &&
	    memcmp(data, header, ETHER_ADDR_LEN) == 0;
}

void
bench_encode(const struct bench_frame *frame, uint8_t out[BENCH_FRAME_MIN])
{
	memset(out, 0, BENCH_FRAME_MIN);
	memcpy(out, header, sizeof(header));
	out[AT_KIND] = frame->kind;
	out[AT_ASKS] = frame->asks;
	put64(out + AT_SESSION, frame->session);
	put64(out + AT_SEQUENCE, frame->sequence);
	put64(out + AT_STAMP, frame->stamp);
	put64(out + AT_FRAMES, frame->frames);
	put64(out + AT_BYTES, frame->bytes);
}

bool
bench_decode(const uint8_t *data, size_t len, struct bench_frame *frame)
{
	if (len < BENCH_FRAME_MIN || memcmp(data, header, sizeof(header)) != 0)
		return false;
	if ((data[AT_KIND] != BENCH_DATA && data[AT_KIND] != BENCH_ECHO) ||
	    data[AT_ASKS] > 1)
		return false;
	*frame = (struct bench_frame){.kind = data[AT_KIND],
	    .asks = data[AT_ASKS],
	    .session = get64(data + AT_SESSION),
	    .sequence = get64(data + AT_SEQUENCE),
	    .stamp = get64(data + AT_STAMP),
	    .frames = get64(data + AT_FRAMES),
	    .bytes = get64(data + AT_BYTES)};
	return true;
}

/*
 * Measuring.
 */

bool
bench_start(struct bench *bench, uint64_t peer, uint64_t session, size_t len,
    uint32_t seconds, uint32_t mbits, uint64_t now)
{
	if (bench->running || len < BENCH_FRAME_MIN || len > BENCH_FRAME_MAX ||
	    seconds == 0 || seconds > CTL_BENCH_SECONDS_MAX || mbits == 0 ||
	    mbits > CTL_BENCH_MBITS_MAX)
		return false;
	bench->running = true;
	bench->done = false;
	bench->peer = peer;
	bench->session = session;
	bench->len = len;
	bench->start_at = now;
	/* A fifth of the time is idle; the second half of the load counts. */
	bench->load_at = now + seconds * 200;
	bench->count_at = now + seconds * 600;
	bench->stop_at = now + seconds * 1000;
	bench->end_at = bench->stop_at + DRAIN_MS;
	bench->sequence = 0;
	bench->rate_max = mbits * BYTES_PER_MBIT;
	bench->rate =
	    RATE_FIRST < bench->rate_max ? RATE_FIRST : bench->rate_max;
	bench->tokens = 0;
	bench->last_filled = bench->load_at;
	bench->next_ping = now;
	bench->last_asked = 0;
	bench->next_decision = bench->load_at + DECIDE_MS;
	bench->worst_rtt = 0;
	bench->idle_rtt = 0;
	bench->last = bench->decided = (struct bench_mark){0};
	bench->count_mark = bench->stop_mark = (struct bench_mark){0};
	bench->idle.count = bench->loaded.count = 0;
	return true;
}

void
bench_cancel(struct bench *bench)
{
	bench->running = bench->done = false;
}

bool
bench_running(const struct bench *bench)
{
	return bench->running;
}

static void
bench_send(struct bench *bench, size_t len, bool asks, uint64_t now)
{
	struct bench_frame frame = {.kind = BENCH_DATA,
	    .asks = asks,
	    .session = bench->session,
	    .sequence = bench->sequence++,
	    .stamp = bench->ops->clock(bench->arg)};

	bench_encode(&frame, bench->out);
	bench->ops->send(bench->arg, bench->peer, bench->out, len, now);
}

/*
 * Raises the rate by half if hardly any frames were lost and the RTTs show no
 * long queue on the path. Otherwise lowers the rate.
 */
static void
bench_decide(struct bench *bench, uint64_t now)
{
	uint64_t sent = bench->last.sent - bench->decided.sent;
	uint64_t frames = bench->last.frames - bench->decided.frames;
	bool lost = sent > frames && (sent - frames) * LOSS_RATIO > sent;
	bool queueing =
	    bench->worst_rtt > (uint64_t)bench->idle_rtt * 2 + QUEUE_US;

	if (now < bench->next_decision)
		return;
	bench->next_decision = now + DECIDE_MS;
	if (lost || sent == 0 || queueing)
		bench->rate = bench->rate * 7 / 10;
	else
		bench->rate = bench->rate * 3 / 2;
	if (bench->rate > bench->rate_max)
		bench->rate = bench->rate_max;
	if (bench->rate < RATE_LEAST)
		bench->rate = RATE_LEAST;
	bench->decided = bench->last;
	bench->worst_rtt = 0;
}

/*
 * Sends test frames at the current rate. After a delay, at most BENCH_BURST
 * frames are sent to catch up.
 */
static void
bench_load(struct bench *bench, uint64_t now)
{
	uint64_t cost = bench->len * 1000,
		 clock = bench->ops->clock(bench->arg);
	bool asks;

	if (bench->idle_rtt == 0)
		bench->idle_rtt = samples_percentile(&bench->idle, 50);
	bench_decide(bench, now);
	bench->tokens += (now - bench->last_filled) * bench->rate;
	bench->last_filled = now;
	if (bench->tokens > cost * BENCH_BURST)
		bench->tokens = cost * BENCH_BURST;
	if (bench->ops->busy(bench->arg))
		return;
	for (; bench->tokens >= cost; bench->tokens -= cost) {
		asks = clock - bench->last_asked >= ASK_US;
		if (asks)
			bench->last_asked = clock;
		bench_send(bench, bench->len, asks, now);
	}
}

uint64_t
bench_tick(struct bench *bench, uint64_t now)
{
	if (!bench->running)
		return UINT64_MAX;
	if (now >= bench->end_at) {
		bench->running = false;
		bench->done = true;
		return UINT64_MAX;
	}
	if (now >= bench->load_at && now < bench->stop_at) {
		bench_load(bench, now);
		return now + 1;
	}
	if (now >= bench->next_ping) {
		bench->next_ping = now + PING_MS;
		bench_send(bench, BENCH_FRAME_MIN, true, now);
	}
	return bench->next_ping;
}

/* Returns true if the echo's numbers agree with what we have sent. */
static bool
echo_is_possible(
    const struct bench *bench, const struct bench_frame *echo, uint64_t clock)
{
	uint64_t sent = bench->sequence;

	if (echo->stamp > clock || clock - echo->stamp > UINT32_MAX)
		return false;
	return echo->sequence < sent && echo->frames <= sent &&
	    echo->bytes <= sent * bench->len;
}

static bool
echo_is_overtaken(const struct bench_frame *echo, const struct bench_mark *last)
{
	return echo->sequence < last->sent || echo->frames < last->frames ||
	    echo->bytes < last->bytes;
}

/*
 * Updates the results from an echo of a test frame. Ignores echoes with
 * impossible numbers, and those that a later echo has overtaken, because their
 * counters are outdated.
 */
static void
bench_echoed(struct bench *bench, const struct bench_frame *frame, uint64_t now)
{
	uint64_t clock = bench->ops->clock(bench->arg);
	uint64_t us = clock - frame->stamp;
	struct bench_samples *samples =
	    now < bench->load_at ? &bench->idle : &bench->loaded;

	if (!bench->running || frame->session != bench->session)
		return;
	if (!echo_is_possible(bench, frame, clock) ||
	    echo_is_overtaken(frame, &bench->last))
		return;
	bench->last = (struct bench_mark){
	    clock, frame->sequence + 1, frame->frames, frame->bytes};
	if (now < bench->count_at)
		bench->count_mark = bench->last;
	if (us > bench->worst_rtt)
		bench->worst_rtt = us;
	if (now >= bench->stop_at)
		return;
	bench->stop_mark = bench->last;
	if (samples->count < SAMPLES_MAX)
		samples->us[samples->count++] = (uint32_t)us;
}

/*
 * Answering the test frames of other peers.
 */

static bool
bench_take_echo_credit(struct bench *bench, uint64_t now)
{
	if (now / 1000 != bench->echo_second) {
		bench->echo_second = now / 1000;
		bench->echoes = 0;
	}
	return bench->echoes++ < BENCH_ECHOES;
}

/*
 * Returns the counters of this peer's measurement with the id "session", or
 * NULL if too many peers are measuring.
 */
static struct bench_session *
bench_session(
    struct bench *bench, uint64_t peer, uint64_t session, uint64_t now)
{
	struct bench_session *found = NULL;

	for (size_t i = 0; i < BENCH_SESSIONS; i++) {
		struct bench_session *s = &bench->sessions[i];

		if (s->last_seen != 0 && s->peer == peer &&
		    s->session == session)
			return s;
		if (s->last_seen == 0 || now - s->last_seen > SESSION_IDLE_MS)
			found = s;
	}
	if (found != NULL)
		*found =
		    (struct bench_session){.peer = peer, .session = session};
	return found;
}

static void
bench_data(struct bench *bench, uint64_t peer, const struct bench_frame *frame,
    size_t len, uint64_t now)
{
	struct bench_session *session =
	    bench_session(bench, peer, frame->session, now);
	uint8_t out[BENCH_FRAME_MIN];
	struct bench_frame echo = *frame;

	if (session == NULL)
		return;
	session->last_seen = now;
	session->frames++;
	session->bytes += len;
	if (!frame->asks || !bench_take_echo_credit(bench, now))
		return;
	echo.kind = BENCH_ECHO;
	echo.asks = false;
	echo.frames = session->frames;
	echo.bytes = session->bytes;
	bench_encode(&echo, out);
	bench->ops->send(bench->arg, peer, out, sizeof(out), now);
}

void
bench_receive(struct bench *bench, uint64_t peer, const uint8_t *data,
    size_t len, uint64_t now)
{
	struct bench_frame frame;

	if (!bench_decode(data, len, &frame))
		return;
	if (frame.kind == BENCH_DATA)
		bench_data(bench, peer, &frame, len, now);
	else if (peer == bench->peer)
		bench_echoed(bench, &frame, now);
}

/*
 * Results.
 */

static int
samples_compare(const void *a, const void *b)
{
	const uint32_t *x = a, *y = b;

	return (*x > *y) - (*x < *y);
}

/* Returns this percentile of the samples. */
static uint32_t
samples_percentile(struct bench_samples *samples, unsigned percent)
{
	if (samples->count == 0)
		return 0;
	sort_array(
	    samples->us, samples->count, sizeof(*samples->us), samples_compare);
	return samples->us[(samples->count - 1) * percent / 100];
}

bool
bench_result(struct bench *bench, struct ctl_bench_result *row)
{
	const struct bench_mark *from = &bench->count_mark;
	const struct bench_mark *to = &bench->stop_mark, *all = &bench->last;

	if (!bench->done)
		return false;
	bench->done = false;
	memset(row, 0, sizeof(*row));
	row->peer = bench->peer;
	row->frame = (uint32_t)bench->len;
	row->seconds = (uint32_t)((bench->stop_at - bench->start_at) / 1000);
	row->mbits = (uint32_t)(bench->rate_max / BYTES_PER_MBIT);
	row->sent = all->sent;
	row->received = all->frames < all->sent ? all->frames : all->sent;
	if (to->at > from->at)
		row->throughput = (to->bytes - from->bytes) * 8 * 1000000 /
		    (to->at - from->at);
	row->idle_samples = (uint32_t)bench->idle.count;
	row->load_samples = (uint32_t)bench->loaded.count;
	row->idle_median = samples_percentile(&bench->idle, 50);
	row->idle_99 = samples_percentile(&bench->idle, 99);
	row->load_median = samples_percentile(&bench->loaded, 50);
	row->load_99 = samples_percentile(&bench->loaded, 99);
	return true;
}
