/*
 * Estimates RTT and loss from pings, and compares paths by them; see
 * rtt_estimate.h. Bit n of estimate.answered is set if the nth last ping was
 * answered. Loss is counted per thousand.
 */
#include "weaved/engine/sleeve/rtt_estimate.h"

#include <sys/param.h>

#define TIMEOUT_FIRST 1000 /* ms, while no RTT is known */
#define TIMEOUT_MAX 8000
/*
 * After this many ms without an answer, earlier answers say little about the
 * path.
 */
#define STALE 10000
/*
 * The loss is computed over the last PINGS_MANY pings, or over ESTIMATE_PINGS
 * if pings are rare. The divisor is never below ESTIMATE_PINGS, so that one
 * early loss does not count as 50 %.
 */
#define PINGS_MANY 64
/* An outage counts as this many lost pings, so that it is soon forgotten. */
#define OUTAGE 5
/*
 * Loss is persistent if there are GAPS gaps, one of them among the last LATELY
 * pings.
 */
#define GAPS 4
#define LATELY 20
#define LOSSY 300 /* loss at which we leave a path, per thousand */
/*
 * We also leave a path with the loss IMPAIRED, but only for a relay that is not
 * much slower, and has answered so many pings in a row that the direct path
 * would have lost CLEAN_RUN of them. A relay that shares the faulty link passes
 * that test once in 150 tries.
 */
#define IMPAIRED 80
#define CLEAN_RUN 5
#define LOSS_SLACK 130 /* extra loss that a preferred pair may have */
#define RECOVERED 24 /* answers in a row after which earlier loss is over */
/*
 * An interval of FRAMES_INTERVAL ms is lossy if the share FRAMES_LOSSY, per
 * thousand, and at least FRAMES_LOST datagrams are missing. Those of a burst
 * may still be in flight, so only FRAMES_LASTING such intervals in a row count.
 */
#define FRAMES_INTERVAL 5000
#define FRAMES_LOSSY 100
#define FRAMES_LOST 25
#define FRAMES_LASTING 3
#define FRAMES_STALE 30000 /* ms without a report until the loss is forgotten */

/*
 * An RTT that stays more than RISE us above the lowest one is either a queue or
 * a longer route. It counts as a route after QUEUE_MAX ms. A full queue drops
 * packets, so ROUTE_PINGS pings suffice if at most ROUTE_LOST were lost.
 */
#define RISE (ESTIMATE_NEAR / 4)
#define ROUTE_PINGS 150
#define ROUTE_LOST 1
#define QUEUE_MAX 900000

/* "age" is 0 for the last ping, 1 for the ping before it, and so on. */
static bool
is_answered(const struct estimate *estimate, unsigned age)
{
	return (estimate->answered >> age & 1) != 0;
}

/* Returns a mask with this many low bits set. */
static uint64_t
low_bits(unsigned count)
{
	return (UINT64_C(1) << count) - 1;
}

uint16_t
estimate_ping(struct estimate *estimate, uint64_t now)
{
	estimate->history_len = (uint8_t)MIN(estimate->history_len + 1,
	    now < estimate->sampled + STALE ? PINGS_MANY : ESTIMATE_PINGS);
	if (estimate->rise.pings++ > 0 && !is_answered(estimate, 0))
		estimate->rise.lost++;
	estimate->answered <<= 1;
	return estimate->pings++;
}

void
estimate_answer(
    struct estimate *estimate, uint16_t number, uint32_t rtt, uint64_t now)
{
	uint16_t age = (uint16_t)(estimate->pings - 1 - number);

	/* Ignore an answer that is too old, or a duplicate. */
	if (age >= estimate->history_len || is_answered(estimate, age))
		return;
	/*
	 * However long an outage was, it counts as OUTAGE lost pings. The
	 * mask selects the bits of this ping and the OUTAGE pings before it.
	 */
	if (now >= estimate->sampled + STALE &&
	    ((estimate->answered >> age) & low_bits(OUTAGE + 1)) == 0)
		estimate->history_len =
		    (uint8_t)MIN(estimate->history_len, age + 1 + OUTAGE);
	estimate->answered |= UINT64_C(1) << age;
	estimate_sample(estimate, rtt, now);
}

void
estimate_note_load(struct estimate *estimate)
{
	estimate->rise.loaded = true;
}

static bool
rise_is_route(const struct estimate *estimate, uint64_t now)
{
	const struct rtt_rise *rise = &estimate->rise;

	if (now >= rise->since + QUEUE_MAX)
		return rise->pings >= ESTIMATE_PINGS + ESTIMATE_RECENT;
	/*
	 * TCP fills a deep queue almost without loss. That must not make an
	 * equal path seem much faster; see estimate_better().
	 */
	if (rise->loaded && rise->lowest > 2 * estimate->lowest + ESTIMATE_NEAR)
		return false;
	return rise->pings >= ROUTE_PINGS && rise->lost <= ROUTE_LOST;
}

/* Lowers the lowest RTT immediately, and raises it after a change of route. */
static void
follow_route(struct estimate *estimate, uint32_t rtt, uint64_t now)
{
	struct rtt_rise *rise = &estimate->rise;

	if (rtt <= estimate->lowest + RISE) {
		estimate->lowest = MIN(estimate->lowest, rtt);
		rise->lowest = 0;
		return;
	}
	if (rise->lowest == 0)
		*rise = (struct rtt_rise){.since = now};
	/* The first samples may date from before the change was complete. */
	if (rise->pings <= ESTIMATE_PINGS || rtt < rise->lowest)
		rise->lowest = rtt;
	if (rise_is_route(estimate, now)) {
		estimate->lowest = rise->lowest;
		rise->lowest = 0;
	}
}

void
estimate_sample(struct estimate *estimate, uint32_t rtt, uint64_t now)
{
	uint64_t error;

	/* The smoothing is that of TCP (RFC 6298). */
	rtt = MAX(rtt, 1);
	if (estimate->samples == 0) {
		estimate->smoothed = estimate->lowest = rtt;
		estimate->variation = rtt / 2;
	} else {
		error =
		    MAX(rtt, estimate->smoothed) - MIN(rtt, estimate->smoothed);
		estimate->variation =
		    (uint32_t)((estimate->variation * UINT64_C(3) + error) / 4);
		estimate->smoothed = now >= estimate->sampled + STALE
		    ? rtt
		    : (uint32_t)((estimate->smoothed * UINT64_C(7) + rtt) / 8);
	}
	estimate->recent[estimate->samples++ % ESTIMATE_RECENT] = rtt;
	estimate->sampled = now;
	follow_route(estimate, rtt, now);
}

uint32_t
estimate_timeout(const struct estimate *estimate)
{
	uint64_t timeout =
	    (estimate->smoothed + UINT64_C(4) * estimate->variation) / 1000;

	return estimate->samples == 0 ? TIMEOUT_FIRST
				      : (uint32_t)MIN(timeout, TIMEOUT_MAX);
}

uint32_t
estimate_floor(const struct estimate *estimate)
{
	uint32_t floor = estimate->recent[0];

	for (uint32_t i = 1; i < MIN(estimate->samples, ESTIMATE_RECENT); i++)
		floor = MIN(floor, estimate->recent[i]);
	return floor;
}

unsigned
estimate_missing(const struct estimate *estimate)
{
	unsigned count = 0;

	while (count < estimate->history_len && !is_answered(estimate, count))
		count++;
	return count;
}

/*
 * Pings after the last answered one are not counted, because they may still be
 * in flight.
 */
unsigned
estimate_loss(const struct estimate *estimate)
{
	unsigned missing = estimate_missing(estimate), lost = 0;

	for (unsigned i = missing; i < estimate->history_len; i++)
		if (!is_answered(estimate, i))
			lost++;
	return lost * 1000 /
	    MAX(estimate->history_len - missing, ESTIMATE_PINGS);
}

bool
estimate_queues(const struct estimate *estimate)
{
	return estimate->smoothed >
	    estimate->lowest + MAX(ESTIMATE_NEAR, estimate->lowest / 4);
}

bool
estimate_congested(const struct estimate *estimate, bool loaded)
{
	return loaded &&
	    estimate_floor(estimate) > estimate->lowest + ESTIMATE_NEAR / 2;
}

/*
 * Returns true if the loss reaches the limit, and is not over: one of the
 * RECOVERED pings before the last one has no answer.
 */
static bool
loses(const struct estimate *estimate, unsigned limit)
{
	uint64_t lost_lately = (~estimate->answered >> 1) & low_bits(RECOVERED);

	return estimate_loss(estimate) >= limit && lost_lately != 0;
}

bool
estimate_lossy(const struct estimate *estimate)
{
	return loses(estimate, LOSSY);
}

bool
estimate_impaired(const struct estimate *estimate)
{
	return loses(estimate, IMPAIRED / 2);
}

/* Returns true if the relay passes the test that IMPAIRED describes. */
static bool
is_clean_beside(const struct estimate *relay, const struct estimate *direct)
{
	unsigned missing = estimate_missing(relay), end = missing;

	while (end < relay->history_len && is_answered(relay, end))
		end++;
	return loses(direct, IMPAIRED) && estimate_keeps_losing(direct) &&
	    (end - missing) * estimate_loss(direct) >= CLEAN_RUN * 1000;
}

/*
 * The other path needs ESTIMATE_PINGS pings, and must still answer. It wins if
 * the path in use is LOSSY, not by our own congestion, and the other has at
 * most a quarter of that loss. Otherwise "standing" decides:
 *
 *   OTHER_RELAY      the same with the loss IMPAIRED, if the relay's RTT is
 *                    similar and is_clean_beside() holds
 *   OTHER_PREFERRED  a similar RTT, and at most LOSS_SLACK more loss
 *   OTHER_PAIR       less than half the RTT, and no more loss
 *
 * OTHER_DETOUR has only one rule: the relay stays while it has at most half the
 * loss, and the direct path still loses half of what made us leave it. Such
 * hysteresis keeps a choice from being undone immediately. Likewise, a
 * "similar" RTT is a tenth below that at which OTHER_PAIR would move the frames
 * back.
 *
 * Pings show neither bandwidth nor slight loss, so a relay is never chosen for
 * its latency. Under load, queueing delay is ignored, because our frames would
 * fill the other path's queues, too.
 */
bool
estimate_better(const struct estimate *other, enum standing standing,
    const struct estimate *used, bool loaded)
{
	uint64_t latest = other->recent[(other->samples - 1) % ESTIMATE_RECENT];
	uint64_t used_rtt = loaded ? used->lowest : estimate_floor(used);
	unsigned loss = estimate_loss(other), used_loss = estimate_loss(used);
	bool similar_rtt =
	    estimate_floor(other) <= (2 * used_rtt + ESTIMATE_NEAR) * 9 / 10;
	bool much_faster =
	    2 * MAX(other->smoothed, latest) + ESTIMATE_NEAR < used_rtt;
	bool much_cleaner =
	    loss <= used_loss / 4 && !estimate_congested(used, loaded);

	if (other->history_len < ESTIMATE_PINGS || used->samples == 0 ||
	    estimate_missing(other) >= ESTIMATE_MISSING)
		return false;
	if (standing == OTHER_DETOUR)
		return loss <= used_loss / 2 &&
		    loses(used, (similar_rtt ? IMPAIRED : LOSSY) / 2);
	if (much_cleaner && estimate_lossy(used))
		return true;
	if (standing == OTHER_RELAY)
		return much_cleaner && similar_rtt &&
		    is_clean_beside(other, used);
	if (standing == OTHER_PREFERRED)
		return loss <= used_loss + LOSS_SLACK && similar_rtt;
	return standing == OTHER_PAIR && loss <= used_loss && much_faster;
}

bool
estimate_keeps_losing(const struct estimate *estimate)
{
	unsigned gaps = 0;

	/* A gap is a lost ping that an answered one follows. */
	for (unsigned i = 1; i < estimate->history_len; i++) {
		if (gaps == 0 && i >= LATELY)
			return false;
		if (!is_answered(estimate, i) && is_answered(estimate, i - 1))
			gaps++;
	}
	return gaps >= GAPS;
}

/*
 * Ends the interval if it is FRAMES_INTERVAL old, and otherwise ignores the
 * report. "count" is the peer's running total.
 */
void
frame_loss_report(struct frame_loss *frames, uint32_t count, uint64_t now)
{
	const uint64_t lost =
	    frames->sent - MIN(frames->sent, count - frames->reported);
	const unsigned loss = (unsigned)(lost * 1000 / MAX(frames->sent, 1));
	const bool lossy =
	    frames->began != 0 && lost >= FRAMES_LOST && loss >= FRAMES_LOSSY;

	if (now >= frames->began + FRAMES_INTERVAL)
		*frames = (struct frame_loss){.reported = count,
		    .began = now,
		    .intervals = lossy ? frames->intervals + 1 : 0,
		    .loss = loss};
}

unsigned
frame_loss_get(const struct frame_loss *frames, uint64_t now)
{
	if (frames->intervals < FRAMES_LASTING ||
	    now >= frames->began + FRAMES_STALE)
		return 0;
	return frames->loss;
}
