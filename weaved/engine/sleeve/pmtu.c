/*
 * Finds the path MTU by a search with test packets; see pmtu.h. Sizes are
 * overlay MTUs, except pmtu->path. A search narrows the gap between "good", the
 * largest size known or assumed to pass, and "bad", the smallest size that
 * fails.
 *
 *   state   tests      if the test passes           if it fails
 *   SEARCH  candidate  raises "good"                lowers "bad"
 *   CHECK   mtu        GROW if pmtu->path allows    SEARCH below mtu
 *   GROW    mtu + 1    SEARCH above mtu             IDLE
 *
 * A search begins, too, when the kernel reports a smaller path MTU, and ends in
 * IDLE when the gap is closed. While the kernel allows more, IDLE goes to GROW
 * every GROW_INTERVAL.
 *
 * A test of one size consists of tries, each one packet. It passes with the
 * first acknowledgement. When it fails depends on the caller:
 *
 *   pmtu_tick()  after TICK_TRIES unanswered tries
 *   pmtu_try()   after STRIKES strikes, or in GROW after GROW_TRIES tries. A
 *                strike is a lost try whose control probes, the small packets
 *                behind it, have all arrived.
 */
#include "weaved/engine/sleeve/pmtu.h"

#include <sys/param.h>

#include <string.h>

#define UDP_PAYLOAD_MAX 65507
#define PATH_USUAL 1500 /* the MTU of most paths, whatever a host's link has */
/*
 * Smallest UDP payload that we believe of a path: IPv4's minimum MTU, and 58
 * bytes for the largest headers that sleeve puts around a packet.
 */
#define UDP_PAYLOAD_MIN (68 + 58)
#define ASSUMED_GOOD 552 /* MTU that a search accepts without a test */
#define TICK_TRIES 8 /* unanswered tries until pmtu_tick() gives a size up */
/*
 * ms to wait for an answer to the first try; after each further try, we wait
 * twice as long as before
 */
#define FIRST_WAIT 10
/*
 * If our tests found that only packets smaller than the kernel's path MTU get
 * through, we test a larger packet again at this interval, ms. The path may
 * have recovered, or earlier test packets may have been lost by chance.
 */
#define GROW_INTERVAL 30000
/*
 * Failed tries after which a size counts as too large. Whatever the random loss
 * is, fewer than one in 7 of the tries that have a result fail by chance.
 */
#define STRIKES 7
#define STRIKE_PAUSE 10 /* ms from a failed try to the next one */
/*
 * tries of a larger size; they need no control probes, because failing does no
 * harm
 */
#define GROW_TRIES 2
#define TIMEOUT_MIN 50 /* ms */
/* longest wait after a try without a result, in timeouts */
#define BACK_OFF_MAX 8
#define CONTROL_PROBE_MAX 480 /* fits PATH_SURE */

static uint32_t pmtu_next(const struct pmtu *);

void
pmtu_init(struct pmtu *pmtu, uint32_t outer, uint32_t inner)
{
	memset(pmtu, 0, sizeof(*pmtu));
	pmtu->outer = outer;
	pmtu->overhead = outer + inner;
	pmtu->mtu = PMTU_UNLIMITED;
	pmtu->due = UINT64_MAX;
}

static uint32_t
pmtu_payload_at(const struct pmtu *pmtu, uint32_t mtu)
{
	uint32_t payload = mtu + pmtu->overhead - pmtu->outer;

	return payload < UDP_PAYLOAD_MAX ? payload : UDP_PAYLOAD_MAX;
}

uint32_t
pmtu_payload(const struct pmtu *pmtu)
{
	return pmtu_payload_at(pmtu, pmtu->mtu);
}

uint32_t
pmtu_sure_payload(const struct pmtu *pmtu)
{
	return pmtu_payload_at(
	    pmtu, pmtu->state == PMTU_SEARCH ? pmtu->good : pmtu->mtu);
}

static void
pmtu_begin_test(
    struct pmtu *pmtu, enum pmtu_state state, uint32_t candidate, uint64_t now)
{
	pmtu->state = state;
	pmtu->candidate = candidate;
	pmtu->tries = pmtu->strikes = pmtu->undecided = 0;
	pmtu->number++;
	pmtu->due = now;
}

static void
pmtu_begin_grow(struct pmtu *pmtu, uint64_t now)
{
	pmtu_begin_test(pmtu, PMTU_GROW, pmtu->mtu + 1, now);
}

/* Returns true if the kernel's path MTU allows more than the MTU in use. */
static bool
pmtu_may_grow(const struct pmtu *pmtu)
{
	return pmtu->path > pmtu->mtu + pmtu->overhead;
}

/*
 * Stops testing. If the kernel's path MTU allows more, plans to try that later.
 */
static void
pmtu_idle(struct pmtu *pmtu, uint64_t now)
{
	pmtu->state = PMTU_IDLE;
	pmtu->due = pmtu_may_grow(pmtu) ? now + GROW_INTERVAL : UINT64_MAX;
}

bool
pmtu_path(struct pmtu *pmtu, uint32_t path, uint64_t now)
{
	const uint32_t old_path = pmtu->path;
	uint32_t allowed;

	if (path == 0 || path > PMTU_UNLIMITED)
		path = PATH_USUAL;
	if (path < pmtu->outer + UDP_PAYLOAD_MIN)
		path = pmtu->outer + UDP_PAYLOAD_MIN;
	pmtu->path = path;
	allowed = path - pmtu->overhead;
	if (path > old_path && pmtu->mtu < allowed && pmtu_is_done(pmtu))
		pmtu_begin_grow(pmtu, now);
	if (pmtu->mtu <= allowed)
		return false;
	/* The MTU in use is too large. Use the allowed one while we search. */
	pmtu->good = allowed < ASSUMED_GOOD ? allowed : ASSUMED_GOOD;
	pmtu->bad = allowed + 1;
	pmtu->verified = false;
	pmtu->mtu = allowed;
	pmtu_begin_test(pmtu, PMTU_SEARCH, pmtu_next(pmtu), now);
	return true;
}

/*
 * Returns the next size that a search tests. A lost test takes seconds, so the
 * likely results come before the bisection: PATH_USUAL, the kernel's path MTU,
 * and one byte more than PATH_USUAL, whose loss ends the search.
 */
static uint32_t
pmtu_next(const struct pmtu *pmtu)
{
	uint32_t usual = PATH_USUAL - pmtu->overhead;
	uint32_t allowed = pmtu->path - pmtu->overhead;

	if (pmtu->good < usual && usual < pmtu->bad && usual < allowed)
		return usual;
	if (pmtu->good <= allowed && allowed < pmtu->bad)
		return allowed;
	if (pmtu->good == usual)
		return usual + 1;
	return (pmtu->good + pmtu->bad) / 2;
}

/* Returns true if the search has ended. Otherwise starts its next step. */
static bool
pmtu_continue_search(struct pmtu *pmtu, uint64_t now)
{
	if (pmtu->good + 1 >= pmtu->bad ||
	    pmtu->good + pmtu->overhead >= pmtu->path) {
		pmtu->mtu = pmtu->good;
		pmtu_idle(pmtu, now);
		return true;
	}
	pmtu_begin_test(pmtu, PMTU_SEARCH, pmtu_next(pmtu), now);
	/*
	 * Keep the MTU in use while it lies between good and bad, because pods
	 * remember a smaller one for minutes. Otherwise use the verified size,
	 * or the candidate if none is verified.
	 */
	if (pmtu->mtu <= pmtu->good || pmtu->mtu >= pmtu->bad)
		pmtu->mtu = pmtu->verified ? pmtu->good : pmtu->candidate;
	return false;
}

static void
pmtu_check_passed(struct pmtu *pmtu, uint64_t now)
{
	pmtu_idle(pmtu, now);
	if (pmtu_may_grow(pmtu))
		pmtu_begin_grow(pmtu, now);
}

/*
 * Starts a search for an MTU below the one in use. Returns false if the one in
 * use is already too small for such a search.
 */
static bool
pmtu_check_failed(struct pmtu *pmtu, uint64_t now)
{
	uint32_t good = pmtu->mtu > ASSUMED_GOOD ? ASSUMED_GOOD
						 : PATH_SURE - pmtu->overhead;

	pmtu_idle(pmtu, now);
	if (pmtu->mtu <= good)
		return false;
	pmtu->good = good;
	pmtu->bad = pmtu->mtu;
	pmtu->verified = false;
	pmtu_continue_search(pmtu, now);
	return true;
}

/*
 * Handles the result of a test. "passed" says that a packet of the tested size
 * got through. Returns true if this result has ended the search for an MTU.
 */
static bool
pmtu_verdict(struct pmtu *pmtu, bool passed, uint64_t now)
{
	switch (pmtu->state) {
	case PMTU_IDLE:
		return false;
	case PMTU_CHECK:
		if (passed)
			pmtu_check_passed(pmtu, now);
		else
			pmtu_check_failed(pmtu, now);
		return false;
	case PMTU_GROW:
		if (!passed) {
			pmtu_idle(pmtu, now);
			return false;
		}
		pmtu->bad = pmtu->path - pmtu->overhead + 1;
		break;
	case PMTU_SEARCH:
		break;
	}
	if (passed) {
		pmtu->good = pmtu->candidate;
		pmtu->verified = true;
	} else {
		pmtu->bad = pmtu->candidate;
	}
	return pmtu_continue_search(pmtu, now);
}

bool
pmtu_acknowledged(struct pmtu *pmtu, uint32_t mtu, uint64_t now)
{
	if (pmtu->state == PMTU_IDLE || mtu != pmtu->candidate ||
	    pmtu->tries == 0)
		return false;
	return pmtu_verdict(pmtu, true, now);
}

bool
pmtu_is_done(const struct pmtu *pmtu)
{
	return pmtu->state == PMTU_IDLE && pmtu->mtu != PMTU_UNLIMITED;
}

void
pmtu_start_check(struct pmtu *pmtu, uint64_t now)
{
	if (pmtu_is_done(pmtu))
		pmtu_begin_test(pmtu, PMTU_CHECK, pmtu->mtu, now);
}

bool
pmtu_hole(struct pmtu *pmtu, uint64_t now)
{
	return pmtu_is_done(pmtu) && pmtu_check_failed(pmtu, now);
}

uint32_t
pmtu_tick(struct pmtu *pmtu, uint64_t now, bool *ended)
{
	*ended = false;
	if (now < pmtu->due)
		return 0;
	if (pmtu->state == PMTU_IDLE)
		pmtu_begin_grow(pmtu, now);
	if (pmtu->tries == TICK_TRIES) {
		*ended = pmtu_verdict(pmtu, false, now);
		if (pmtu->state == PMTU_IDLE)
			return 0;
	}
	pmtu->due = now + ((uint64_t)FIRST_WAIT << pmtu->tries);
	pmtu->tries++;
	return pmtu->candidate;
}

struct pmtu_try
pmtu_try(struct pmtu *pmtu, uint32_t timeout, uint64_t now)
{
	struct pmtu_try try = {0};

	if (now < pmtu->due)
		return try;
	if (pmtu->state == PMTU_IDLE)
		pmtu_begin_grow(pmtu, now);
	if (pmtu->strikes == STRIKES ||
	    (pmtu->state == PMTU_GROW && pmtu->tries == GROW_TRIES))
		try.ended = pmtu_verdict(pmtu, false, now);
	/*
	 * No test of this search has passed, so verify the size that we assumed
	 * to be good.
	 */
	if (try.ended && !pmtu->verified)
		pmtu_start_check(pmtu, now);
	if (pmtu->state == PMTU_IDLE)
		return try;
	try.mtu = pmtu->candidate;
	/* Only repeated tries have control probes. */
	if (pmtu->tries > 0 && pmtu->state != PMTU_GROW)
		try.control_probe =
		    MIN(try.mtu / PMTU_CONTROL_PROBES + 1, CONTROL_PROBE_MAX);
	pmtu->tries++;
	try.number = ++pmtu->number;
	pmtu->control_probes = 0;
	/* Wait one timeout longer for each try since the last strike. */
	pmtu->undecided = MIN(pmtu->undecided + 1, BACK_OFF_MAX);
	pmtu->due = now + (uint64_t)MAX(timeout, TIMEOUT_MIN) * pmtu->undecided;
	return try;
}

/*
 * If all control probes of a try arrive but the try does not, its size was the
 * problem, which is a strike. The last strike keeps its whole timeout, in case
 * the control probes overtook the try.
 */
void
pmtu_control_probe_arrived(struct pmtu *pmtu, uint16_t number, uint64_t now)
{
	if (pmtu->state == PMTU_IDLE || number != pmtu->number)
		return;
	pmtu->control_probes++;
	if (pmtu->control_probes != PMTU_CONTROL_PROBES)
		return;
	pmtu->undecided = 0;
	pmtu->strikes++;
	if (pmtu->strikes < STRIKES)
		pmtu->due = now + STRIKE_PAUSE;
}
