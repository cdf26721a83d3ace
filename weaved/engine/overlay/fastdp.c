/*
 * Tracks by heartbeats whether the fast path to a peer works; see fastdp.h.
 * The peer's heartbeats prove the direction towards us, until "rx_valid_until".
 * Its reports of our heartbeats prove the other direction, and set our pace:
 *
 *   no report yet  Send every HEARTBEAT_FAST.
 *   one report     The peer may be Weave Net, which sends no more reports.
 *                  Send every HEARTBEAT_SLOW, and expect none.
 *   more reports   The peer reports each heartbeat. Send HEARTBEAT_SLOW after a
 *                  report; repeat after HEARTBEAT_AGAIN while one is missing.
 *                  After LOST_MAX tries, the path is down and we slow down.
 */
#include "weaved/engine/overlay/fastdp.h"

/*
 * ms between heartbeats: FAST until the peer reports that one has arrived, then
 * SLOW
 */
#define HEARTBEAT_FAST 500
#define HEARTBEAT_SLOW 10000
/*
 * If the next heartbeat is due only after HEARTBEAT_SLOW, it may be sent this
 * many ms early, so that several connections send theirs at the same time.
 */
#define SLACK 1000
/*
 * A peer that runs weaved reports every heartbeat that arrives. If it does not
 * report our last one, we send the next one after HEARTBEAT_AGAIN ms. After
 * LOST_MAX heartbeats without a report, we do not use the fast path until the
 * peer reports one again.
 */
#define HEARTBEAT_AGAIN 1500
#define LOST_MAX 4
/*
 * We stop using the fast path if no heartbeat of the peer arrives for this many
 * ms. By then, three heartbeats in a row are missing.
 */
#define SILENCE_MAX (3 * HEARTBEAT_SLOW + 5000)
/*
 * After we have reported a heartbeat to the peer, we report no other heartbeat
 * for this many ms. The peer's own heartbeats are further apart, so the limit
 * matters only if somebody else replays them.
 */
#define REPORT_PAUSE 400
#define TIMEOUT 60000 /* ms until a path that never worked counts as failed */
#define IDLE_HEARTBEATS 12 /* without large frames, until the path is idle */
#define IDLE_BYTES 512 /* a frame of this size fits every path, bytes */

void
fastdp_start(struct fastdp *fastdp, uint64_t now)
{
	*fastdp = (struct fastdp){
	    .on = true, .wait_until = now + TIMEOUT, .heartbeat_due = now};
}

bool
fastdp_recv_heartbeat(struct fastdp *fastdp, uint64_t now)
{
	fastdp->rx_valid_until = now + SILENCE_MAX;
	if (now < fastdp->report_due)
		return false;
	fastdp->report_due = now + REPORT_PAUSE;
	return true;
}

void
fastdp_reported(struct fastdp *fastdp, uint64_t now)
{
	if (fastdp->reports < 2)
		fastdp->reports++;
	fastdp->unreported = 0;
	/* Both directions have worked, so the time to start is over. */
	if (fastdp->rx_valid_until != 0)
		fastdp->wait_until = now;
	fastdp->heartbeat_due = now + HEARTBEAT_SLOW;
}

/* Returns the time until the next heartbeat, ms. */
static uint64_t
interval(const struct fastdp *fastdp)
{
	if (fastdp->reports == 0)
		return HEARTBEAT_FAST;
	return fastdp->reports == 1 || fastdp->unreported >= LOST_MAX
	    ? HEARTBEAT_SLOW
	    : HEARTBEAT_AGAIN;
}

bool
fastdp_tick(struct fastdp *fastdp, uint64_t now, uint64_t *due)
{
	bool slow = fastdp->reports > 0 && fastdp->unreported == 0;
	bool send = now + (slow ? SLACK : 0) >= fastdp->heartbeat_due;

	if (send) {
		if (fastdp->reports > 1 && fastdp->unreported < LOST_MAX)
			fastdp->unreported++;
		fastdp->heartbeat_due = now + interval(fastdp);
	}
	*due = fastdp->heartbeat_due;
	/* Also wake up when the peer's last heartbeat gets too old. */
	if (fastdp->rx_valid_until > now && fastdp->rx_valid_until < *due)
		*due = fastdp->rx_valid_until;
	return send;
}

bool
fastdp_update_idle(struct fastdp *fastdp, uint64_t bytes, uint64_t now)
{
	if (bytes - fastdp->bytes > IDLE_BYTES || fastdp->unreported > 1 ||
	    !fastdp_works(fastdp, now))
		fastdp->idle_heartbeats = 0;
	fastdp->bytes = bytes;
	return fastdp->idle_heartbeats++ >= IDLE_HEARTBEATS;
}

bool
fastdp_works(const struct fastdp *fastdp, uint64_t now)
{
	return fastdp->reports > 0 && !fastdp->mtu_exceeded &&
	    !fastdp->blocked && now < fastdp->rx_valid_until &&
	    fastdp->unreported < LOST_MAX;
}

bool
fastdp_fails(const struct fastdp *fastdp, uint64_t now)
{
	return fastdp->on && now >= fastdp->wait_until &&
	    !fastdp_works(fastdp, now);
}
