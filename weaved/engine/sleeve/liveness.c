/*
 * Detects a failed UDP path by tests that the peer answers over TCP; see
 * liveness.h.
 *
 * liveness_tick() asks for tests, and counts them in "large" and "small" until
 * liveness_answered() resets these counts; "large" only for a large answer. An
 * unanswered large test is repeated together with a small one. The results:
 *
 *   only large tests fail        work.hole: search for a smaller MTU
 *   small tests fail, too        "lost" and CAUSE_UDP_SENT, until RECOVER_TESTS
 *                                answers have come
 *   no packet of the peer comes  CAUSE_UDP_RECEIVED
 *
 * While the peer is silent on TCP as well ("mute"), the cause is CAUSE_SILENT.
 * "due" is UINT64_MAX while no test is open or planned.
 */
#include "weaved/engine/sleeve/liveness.h"

#include <string.h>

#define BUSY_INTERVAL 1000 /* ms between two tests while frames are sent */
/* While no frames are sent, one test accompanies this many heartbeats. */
#define IDLE_HEARTBEATS 6
#define ANSWER_WAIT 500 /* ms to wait for an answer before the next test */
/*
 * If LOST small tests in a row get no answer, all our packets count as lost. If
 * HOLE large tests in a row get no answer, but small tests do, only large
 * packets count as lost. One test is not enough, because a path may lose some
 * packets at random, and because an answer comes late if TCP has to repeat it.
 */
#define LOST 4
#define HOLE 3
/*
 * Replaces LOST while the peer's packets arrive by UDP, but nothing comes over
 * TCP. Then TCP is probably late because it is retransmitting, and our packets
 * do reach the peer.
 */
#define LOST_MUTE 12
/* After this many answered tests, our packets no longer count as lost. */
#define RECOVER_TESTS 3
/*
 * If we send this many heartbeats and get no packet from the peer meanwhile, we
 * assume that the peer's packets get lost.
 */
#define SILENT 2
/* The same after this many ms in which frames have come only by a fallback. */
#define FALLBACK_MS 2500

void
liveness_start(struct liveness *liveness, uint64_t now)
{
	memset(liveness, 0, sizeof(*liveness));
	liveness->tested = now;
	liveness->due = UINT64_MAX;
}

/* Plans a test if the peer is silent, or after IDLE_HEARTBEATS heartbeats. */
void
liveness_heartbeat(struct liveness *liveness, uint64_t received, uint64_t now)
{
	liveness->silent_heartbeats = received == liveness->received
	    ? liveness->silent_heartbeats + 1
	    : 0;
	liveness->received = received;
	if (liveness->due == UINT64_MAX &&
	    (liveness->silent_heartbeats > 0 ||
		liveness->idle_heartbeats++ % IDLE_HEARTBEATS == 0))
		liveness->due = now;
}

/*
 * Call this when the peer answers over TCP. If it has not done so for a while,
 * tests and packets that were missing meanwhile say little about UDP. So two
 * more tests must fail.
 */
static void
liveness_tcp_answered(struct liveness *liveness)
{
	if (liveness->mute)
		liveness->silent_heartbeats = 0;
	if (liveness->mute && liveness->small >= LOST)
		liveness->small = LOST - 1;
	liveness->mute = false;
}

void
liveness_small_sent(struct liveness *liveness, bool mute, uint64_t reached)
{
	if (mute) {
		liveness->mute = true;
		return;
	}
	liveness_tcp_answered(liveness);
	if (liveness->small <= 1) {
		liveness->reached = 0;
		return;
	}
	if (reached == 0)
		return;
	/*
	 * Packets reach the peer, so the tests only wait in its socket. Count
	 * only the test that was just sent.
	 */
	if (liveness->reached != 0 && reached != liveness->reached)
		liveness->small = 1;
	liveness->reached = reached;
}

/*
 * A peer that sends frames also sends tests, and those always go by UDP. So
 * fallback frames without any UDP packet show that UDP is broken.
 */
void
liveness_fallback(struct liveness *liveness, uint64_t received, uint64_t now)
{
	if (liveness->fallback_since == 0 ||
	    received != liveness->before_fallback) {
		liveness->before_fallback = received;
		liveness->fallback_since = now;
	} else if (now >= liveness->fallback_since + FALLBACK_MS) {
		liveness->silent_heartbeats = SILENT;
		liveness->received = received;
	}
}

void
liveness_answered(struct liveness *liveness, bool large, uint64_t now)
{
	liveness_tcp_answered(liveness);
	liveness->small = 0;
	if (large) {
		liveness->large = 0;
		liveness->asked = false;
	}
	liveness->answers++;
	if (liveness->large == 0 && !liveness->lost)
		liveness->due = UINT64_MAX;
}

void
liveness_probe_now(struct liveness *liveness, uint64_t received, uint64_t now)
{
	liveness->asked = true;
	liveness->rx_at_probe = received;
	/* Any local user may request tests at any time, so limit their rate. */
	liveness->due = now < liveness->tested + ANSWER_WAIT
	    ? liveness->tested + ANSWER_WAIT
	    : now;
}

bool
liveness_has_result(const struct liveness *liveness, uint64_t received)
{
	return liveness->cause != CAUSE_NONE ||
	    (!liveness->asked && received != liveness->rx_at_probe);
}

/*
 * Decides which direction of the UDP path, if any, counts as broken.
 * "timed_out" is true if the peer's time to answer the last test has passed.
 */
static void
liveness_evaluate(struct liveness *liveness, uint64_t received, bool timed_out)
{
	bool silent = liveness->silent_heartbeats >= SILENT &&
	    received == liveness->received;
	bool late = liveness->mute && received != liveness->rx_at_test;

	if (timed_out && liveness->small >= (late ? LOST_MUTE : LOST)) {
		liveness->lost = true;
		liveness->answers = 0;
		liveness->cause =
		    liveness->mute ? CAUSE_SILENT : CAUSE_UDP_SENT;
	} else if (!liveness->lost || liveness->answers >= RECOVER_TESTS) {
		liveness->lost = false;
		liveness->cause = CAUSE_NONE;
		if (silent)
			liveness->cause =
			    liveness->mute ? CAUSE_SILENT : CAUSE_UDP_RECEIVED;
	}
}

struct liveness_work
liveness_tick(struct liveness *liveness, bool busy, bool mtu_known,
    uint64_t received, uint64_t now)
{
	struct liveness_work work = {0};

	if (busy && liveness->due > liveness->tested + BUSY_INTERVAL)
		liveness->due = liveness->tested + BUSY_INTERVAL;
	if (!mtu_known)
		liveness->large = 0;
	liveness_evaluate(liveness, received, now >= liveness->due);
	if (now < liveness->due)
		return work;
	liveness->rx_at_test = received;
	work.hole = liveness->large >= HOLE && liveness->small == 0;
	if (work.hole)
		liveness->large = 0;
	work.large = mtu_known && !work.hole;
	/*
	 * If the last large test got no answer, also send a small one, to see
	 * whether only large packets get lost.
	 */
	work.small = !work.large || liveness->large > 0 || liveness->asked;
	if (work.small)
		liveness->small++;
	if (work.large)
		liveness->large++;
	liveness->tested = now;
	liveness->due = now + ANSWER_WAIT;
	return work;
}
