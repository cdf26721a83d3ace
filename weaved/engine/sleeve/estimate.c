#include "weaved/engine/sleeve/estimate.h"

#include <sys/param.h>

#define TIMEOUT_FIRST 1000 /* ms, while no round trip is known */
#define TIMEOUT_MAX 8000
/*
 * After this many ms without an answer, earlier answers say little about the
 * path.
 */
#define STALE 10000
/*
 * The loss is computed over the last PINGS_MANY pings, or over PINGS_FEW if
 * pings are rare. The divisor is never below PINGS_FEW, so that one early loss
 * does not count as 50 %.
 */
#define PINGS_MANY 64
#define PINGS_FEW 16
/* An outage counts as this many lost pings, so that it is soon forgotten. */
#define OUTAGE 5
#define SAMPLES_MIN 3 /* a path with fewer samples beats no other */

static uint64_t trip_in_use(const struct estimate *, bool);

uint16_t
estimate_ping(struct estimate *estimate, uint64_t now)
{
	estimate->known = (uint8_t)MIN(estimate->known + 1,
	    now < estimate->sampled + STALE ? PINGS_MANY : PINGS_FEW);
	estimate->answered <<= 1;
	return estimate->pings++;
}

void
estimate_answer(
    struct estimate *estimate, uint16_t number, uint32_t trip, uint64_t now)
{
	uint16_t age = (uint16_t)(estimate->pings - 1 - number);

	if (age >= estimate->known || (estimate->answered >> age & 1) != 0)
		return;
	if (now >= estimate->sampled + STALE &&
	    (estimate->answered >> age) % (2u << OUTAGE) == 0)
		estimate->known =
		    (uint8_t)MIN(estimate->known, age + 1 + OUTAGE);
	estimate->answered |= UINT64_C(1) << age;
	estimate_sample(estimate, trip, now);
}

void
estimate_sample(struct estimate *estimate, uint32_t trip, uint64_t now)
{
	uint64_t error;

	trip = MAX(trip, 1);
	if (estimate->samples == 0) {
		estimate->smoothed = estimate->lowest = trip;
		estimate->variation = trip / 2;
	} else {
		error = MAX(trip, estimate->smoothed) -
		    MIN(trip, estimate->smoothed);
		estimate->variation =
		    (uint32_t)((estimate->variation * UINT64_C(3) + error) / 4);
		estimate->smoothed = now >= estimate->sampled + STALE
		    ? trip
		    : (uint32_t)((estimate->smoothed * UINT64_C(7) + trip) / 8);
		estimate->lowest = MIN(estimate->lowest, trip);
	}
	estimate->recent[estimate->samples++ % ESTIMATE_RECENT] = trip;
	estimate->sampled = now;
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

	while (
	    count < estimate->known && (estimate->answered >> count & 1) == 0)
		count++;
	return count;
}

/* Pings after the last answered one may still be on their way. */
unsigned
estimate_loss(const struct estimate *estimate)
{
	unsigned first = estimate_missing(estimate), lost = 0;

	for (unsigned i = first; i < estimate->known; i++)
		lost += (estimate->answered >> i & 1) == 0;
	return lost * 1000 / MAX(estimate->known - first, PINGS_FEW);
}

static uint64_t
trip_in_use(const struct estimate *used, bool loaded)
{
	return loaded ? used->lowest : estimate_floor(used);
}

/*
 * Both the smoothed and the latest round trip of the other path must beat the
 * best recent round trip of the path in use. So a queue that both paths share
 * does not decide.
 */
bool
estimate_beats(
    const struct estimate *other, const struct estimate *used, bool loaded)
{
	uint64_t latest = other->recent[(other->samples - 1) % ESTIMATE_RECENT];

	return other->samples >= SAMPLES_MIN && used->samples >= SAMPLES_MIN &&
	    2 * MAX(other->smoothed, latest) + ESTIMATE_NEAR <
	    trip_in_use(used, loaded);
}

/*
 * The limit is a tenth lower than in estimate_beats(), so that no choice is
 * undone at once.
 */
bool
estimate_rivals(
    const struct estimate *other, const struct estimate *used, bool loaded)
{
	return other->samples > 0 &&
	    estimate_floor(other) <=
	    (2 * trip_in_use(used, loaded) + ESTIMATE_NEAR) * 9 / 10;
}
