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
 * TCP. Then TCP is probably late because it has to repeat data, and our packets
 * do reach the peer.
 */
#define LOST_MUTE 12
/* After this many answered tests, our packets no longer count as lost. */
#define BACK 3
/*
 * If we send this many heartbeats and get no packet from the peer meanwhile, we
 * assume that the peer's packets get lost.
 */
#define SILENT 2
/*
 * A peer "talks", that is, sends frames, if at least this many packets arrive
 * from it between two tests. Heartbeats alone would be fewer.
 */
#define TALK 3
/*
 * If a peer had been sending frames, and then no packet arrives from it during
 * this many tests, we assume that its packets get lost.
 */
#define QUIET 3

static void arrival_speaks(struct arrival *);
static void arrival_judge(struct arrival *, uint64_t, bool);
static void arrival_listen(struct arrival *, uint64_t, bool);

void
arrival_start(struct arrival *arrival, uint64_t now)
{
	memset(arrival, 0, sizeof(*arrival));
	arrival->tested = now;
	arrival->due = UINT64_MAX;
}

void
arrival_heartbeat(struct arrival *arrival, uint64_t received, uint64_t now)
{
	arrival->silent =
	    received == arrival->received ? arrival->silent + 1 : 0;
	arrival->received = received;
	if (arrival->due == UINT64_MAX &&
	    (arrival->silent > 0 ||
		arrival->heartbeats++ % IDLE_HEARTBEATS == 0))
		arrival->due = now;
}

/*
 * Call this when the peer answers over TCP. If it has not done so for a while,
 * starts counting again, because tests and packets that were missing meanwhile
 * say nothing about UDP.
 */
static void
arrival_speaks(struct arrival *arrival)
{
	if (arrival->mute)
		arrival->small = arrival->quiet = arrival->silent = 0;
	arrival->mute = false;
}

void
arrival_heard(struct arrival *arrival, bool mute, uint64_t reached)
{
	if (mute) {
		arrival->mute = true;
		return;
	}
	arrival_speaks(arrival);
	if (arrival->small <= 1) {
		arrival->reached = 0;
		return;
	}
	/*
	 * Packets reach the peer, so the tests only wait in its socket. Count
	 * only the test that was just sent.
	 */
	if (arrival->reached != 0 && reached != arrival->reached)
		arrival->small = 1;
	arrival->reached = reached;
}

void
arrival_answered(struct arrival *arrival, bool large, uint64_t now)
{
	arrival_speaks(arrival);
	arrival->small = 0;
	if (large) {
		arrival->large = 0;
		arrival->asked = false;
	}
	arrival->answers++;
	if (arrival->large == 0 && !arrival->lost)
		arrival->due = UINT64_MAX;
}

void
arrival_ask(struct arrival *arrival, uint64_t received, uint64_t now)
{
	arrival->asked = true;
	arrival->heard = received;
	/* Any local user may request tests at any time, so limit their rate. */
	arrival->due = now < arrival->tested + ANSWER_WAIT
	    ? arrival->tested + ANSWER_WAIT
	    : now;
}

bool
arrival_told(const struct arrival *arrival, uint64_t received)
{
	return arrival->cause != CAUSE_NONE ||
	    (!arrival->asked && received != arrival->heard);
}

/*
 * Decides which direction of the UDP path, if any, counts as broken. "over"
 * is true if the peer's time to answer the last test has passed.
 */
static void
arrival_judge(struct arrival *arrival, uint64_t received, bool over)
{
	bool silent =
	    arrival->silent >= SILENT && received == arrival->received;
	bool quiet = arrival->quiet >= QUIET && received == arrival->seen;
	bool late = arrival->mute && received != arrival->seen;

	if (over && arrival->small >= (late ? LOST_MUTE : LOST)) {
		arrival->lost = true;
		arrival->answers = 0;
		arrival->cause = arrival->mute ? CAUSE_SILENT : CAUSE_UDP_SENT;
	} else if (!arrival->lost || arrival->answers >= BACK) {
		arrival->lost = false;
		arrival->cause = CAUSE_NONE;
		if (silent || quiet)
			arrival->cause =
			    arrival->mute ? CAUSE_SILENT : CAUSE_UDP_RECEIVED;
	}
}

/*
 * Must be called before each test. If a peer that had been sending frames falls
 * silent, counts in arrival->quiet how many times no packet arrived between two
 * tests. If the first packet after the silence is only a heartbeat, the path is
 * good, and the peer just has no frames to send. From then on, its silence is
 * not counted until it sends frames again.
 */
static void
arrival_listen(struct arrival *arrival, uint64_t received, bool busy)
{
	uint64_t packets = received - arrival->seen;

	arrival->seen = received;
	if (packets == 0) {
		arrival->quiet += busy && arrival->talks;
		return;
	}
	arrival->talks = (busy && packets >= TALK) ||
	    (arrival->talks && arrival->quiet == 0);
	arrival->quiet = 0;
}

struct arrival_work
arrival_tick(struct arrival *arrival, bool busy, bool large, uint64_t received,
    uint64_t now)
{
	struct arrival_work work = {0};

	if (busy && arrival->due > arrival->tested + BUSY_INTERVAL)
		arrival->due = arrival->tested + BUSY_INTERVAL;
	if (!large)
		arrival->large = 0;
	arrival_judge(arrival, received, now >= arrival->due);
	if (now < arrival->due)
		return work;
	arrival_listen(arrival, received, busy);
	work.hole = arrival->large >= HOLE && arrival->small == 0;
	if (work.hole)
		arrival->large = 0;
	work.large = large && !work.hole;
	/*
	 * If the last large test got no answer, also send a small one, to see
	 * whether only large packets get lost. If the peer's packets may be
	 * getting lost, send a small test, too, because a peer that runs weaved
	 * then tests the path to us.
	 */
	work.small = !work.large || arrival->large > 0 || arrival->asked ||
	    arrival->quiet > 0;
	arrival->small += work.small;
	arrival->large += work.large;
	arrival->tested = now;
	arrival->due = now + ANSWER_WAIT;
	return work;
}
