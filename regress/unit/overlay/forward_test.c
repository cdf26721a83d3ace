/*
 * The daemons' test frames are accepted from neighbours, but never from pods.
 * Another peer cannot take over the MAC of a local pod.
 */
#include <atf-c.h>
#include <string.h>

#include "weaved/engine/overlay/forward.h"
#include "weaved/engine/overlay/bench.h"

#define OURS 1
#define OTHER 2
#define THIRD 3

struct seen {
	unsigned sent;
	unsigned unrouted;
	unsigned injected;
	unsigned test_frames;
};

static bool seen_peer_known(void *, uint64_t);
static uint64_t seen_next_hop(void *, uint64_t);
static size_t seen_broadcast_hops(void *, uint64_t, const uint64_t **);
static void seen_send(void *, uint64_t, const struct frame *, uint64_t);
static void seen_send_unrouted(void *, struct frame *, uint64_t);
static void seen_inject(void *, const struct frame *);
static void seen_bench(void *, const struct frame *, uint64_t);
static struct frame bench_frame(uint8_t[BENCH_FRAME_MIN]);

static const struct forward_ops ops = {.peer_known = seen_peer_known,
    .next_hop = seen_next_hop,
    .broadcast_hops = seen_broadcast_hops,
    .send = seen_send,
    .send_unrouted = seen_send_unrouted,
    .inject = seen_inject,
    .bench = seen_bench};

static bool
seen_peer_known(void *arg, uint64_t peer)
{
	return peer <= THIRD;
}

static uint64_t
seen_next_hop(void *arg, uint64_t peer)
{
	return peer;
}

static size_t
seen_broadcast_hops(void *arg, uint64_t source, const uint64_t **hops)
{
	static const uint64_t all[] = {OTHER, THIRD};

	*hops = all;
	return 2;
}

static void
seen_send(
    void *arg, uint64_t neighbour, const struct frame *frame, uint64_t now)
{
	((struct seen *)arg)->sent++;
}

static void
seen_send_unrouted(void *arg, struct frame *frame, uint64_t now)
{
	ATF_CHECK_EQ(OURS, frame->first);
	((struct seen *)arg)->unrouted++;
}

static void
seen_inject(void *arg, const struct frame *frame)
{
	((struct seen *)arg)->injected++;
}

static void
seen_bench(void *arg, const struct frame *frame, uint64_t now)
{
	ATF_CHECK_EQ(OTHER, frame->first);
	((struct seen *)arg)->test_frames++;
}

static struct frame
bench_frame(uint8_t bytes[BENCH_FRAME_MIN])
{
	const struct bench_frame bench = {.kind = BENCH_DATA, .asks = true};
	struct frame frame = {.data = bytes, .len = BENCH_FRAME_MIN};

	bench_encode(&bench, bytes);
	frame_decode(&frame);
	return frame;
}

ATF_TC_WITHOUT_HEAD(test_frames);
ATF_TC_BODY(test_frames, tc)
{
	struct overlay_counters counters = {0};
	struct seen seen = {0};
	struct forward forward = {.ours = OURS,
	    .macs = mactable_new(16),
	    .counters = &counters,
	    .ops = &ops,
	    .arg = &seen};
	uint8_t bytes[BENCH_FRAME_MIN];
	struct frame frame = bench_frame(bytes);
	uint64_t owner;

	ATF_REQUIRE(forward.macs != NULL);
	forward_local(&forward, &frame, 1000);
	ATF_CHECK_EQ(1, counters.drop[DROP_LOCAL_BAD]);
	ATF_CHECK_EQ(0, seen.sent);

	frame.first = OTHER;
	frame.last = OURS;
	forward_remote(&forward, OTHER, &frame, 1000);
	ATF_CHECK_EQ(1, seen.test_frames);
	owner = mactable_lookup(forward.macs, bytes + FRAME_MAC, 1000);
	ATF_CHECK_EQ(PEERNAME_UNKNOWN, owner);

	/* A test frame for another peer is forwarded like any frame. */
	frame.last = THIRD;
	forward_remote(&forward, OTHER, &frame, 1000);
	ATF_CHECK_EQ(1, seen.sent);

	/* A frame that claims to come from this host is dropped. */
	frame.first = frame.last = OURS;
	forward_remote(&forward, OTHER, &frame, 1000);
	ATF_CHECK_EQ(1, counters.drop[DROP_OWN_FRAME]);
	ATF_CHECK_EQ(1, seen.test_frames);
	ATF_CHECK_EQ(0, seen.injected);
	mactable_free(forward.macs);
}

/*
 * If a peer sends from the MAC of a local pod that is active, the frame is
 * dropped.
 */
ATF_TC_WITHOUT_HEAD(claimed);
ATF_TC_BODY(claimed, tc)
{
	struct overlay_counters counters = {0};
	struct seen seen = {0};
	struct forward forward = {.ours = OURS,
	    .macs = mactable_new(16),
	    .counters = &counters,
	    .ops = &ops,
	    .arg = &seen};
	uint8_t bytes[60] = {2, 0, 0, 0, 0, 1, 2, 0, 0, 0, 0, 2, 8, 0};
	struct frame frame = {.data = bytes, .len = sizeof(bytes)};
	uint64_t owner;

	frame_decode(&frame);
	forward_local(&forward, &frame, 1000);
	ATF_CHECK_EQ(2, seen.sent);
	ATF_CHECK_EQ(1, seen.unrouted);
	frame.first = OTHER;
	frame.last = OURS;
	forward_remote(&forward, OTHER, &frame, 1500);
	ATF_CHECK_EQ(0, seen.injected);
	ATF_CHECK_EQ(2, seen.sent);
	ATF_CHECK_EQ(1, counters.drop[DROP_MAC_OURS]);
	owner = mactable_lookup(forward.macs, bytes + FRAME_MAC, 1500);
	ATF_CHECK_EQ(OURS, owner);
	/*
	 * Now the pod has been silent for a while, so it may have moved to the
	 * peer OTHER. The same frame from that peer is accepted.
	 */
	forward_remote(&forward, OTHER, &frame, 2000);
	ATF_CHECK_EQ(1, seen.injected);
	ATF_CHECK_EQ(1, counters.local_mac_moves);
	/*
	 * The MAC cannot move on to a third peer at once, so that it does not
	 * flap between peers.
	 */
	frame.first = THIRD;
	frame.last = OURS;
	forward_remote(&forward, THIRD, &frame, 2100);
	ATF_CHECK_EQ(1, counters.mac_held);
	ATF_CHECK_EQ(2, seen.injected);
	owner = mactable_lookup(forward.macs, bytes + FRAME_MAC, 2100);
	ATF_CHECK_EQ(OTHER, owner);
	mactable_free(forward.macs);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, test_frames);
	ATF_TP_ADD_TC(tp, claimed);
	return atf_no_error();
}
