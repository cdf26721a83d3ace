/*
 * The daemons' test frames are accepted from neighbours, but never from pods.
 * MAC addresses move at once, but not by a loop behind the bridge. Floods are
 * avoided or limited where that is possible.
 */
#include <sys/param.h>

#include <string.h>

#include "regress/lib/test.h"
#include "weaved/engine/frame/inet.h"
#include "weaved/engine/overlay/forward.h"
#include "weaved/engine/overlay/bench.h"

#define OURS 1
#define OTHER 2
#define THIRD 3

struct last_seen {
	unsigned sent;
	uint64_t last; /* neighbour that got the latest frame */
	unsigned unrouted;
	unsigned injected;
	unsigned test_frames;
	unsigned postponed;
	uint8_t frame[LOCATE_LEN_MAX]; /* start of the latest frame sent */
};

static bool seen_peer_known(void *, uint64_t);
static uint64_t seen_next_hop(void *, uint64_t);
static size_t seen_broadcast_hops(void *, uint64_t, const uint64_t **);
static uint64_t seen_address_owner(void *, uint32_t);
static void seen_send(void *, uint64_t, const struct frame *, uint64_t);
static void seen_send_unrouted(void *, struct frame *, uint64_t);
static void seen_inject(void *, const struct frame *, uint64_t);
static void seen_bench(void *, const struct frame *, uint64_t);
static struct frame bench_frame(uint8_t[BENCH_FRAME_MIN]);

static bool
seen_floods(void *arg, uint64_t peer)
{
	return true;
}

static bool
seen_postpone(void *arg, const struct frame *frame, bool extend, uint64_t now)
{
	((struct last_seen *)arg)->postponed++;
	return true;
}

static const struct forward_ops ops = {.peer_known = seen_peer_known,
    .next_hop = seen_next_hop,
    .broadcast_hops = seen_broadcast_hops,
    .address_owner = seen_address_owner,
    .send = seen_send,
    .send_unrouted = seen_send_unrouted,
    .inject = seen_inject,
    .bench = seen_bench,
    .floods = seen_floods,
    .postpone = seen_postpone};

static bool
seen_peer_known(void *arg, uint64_t peer)
{
	return peer <= THIRD;
}

static uint64_t
seen_next_hop(void *arg, uint64_t peer)
{
	return peer <= THIRD ? peer : PEER_ID_UNKNOWN;
}

/* Peer N owns 10.0.N.0/24. */
static uint64_t
seen_address_owner(void *arg, uint32_t addr)
{
	return addr >> 8 & 0xff;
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
	((struct last_seen *)arg)->sent++;
	((struct last_seen *)arg)->last = neighbour;
	memcpy(((struct last_seen *)arg)->frame, frame->data,
	    MIN(frame->len, LOCATE_LEN_MAX));
}

static void
seen_send_unrouted(void *arg, struct frame *frame, uint64_t now)
{
	ATF_CHECK_EQ(OURS, frame->first);
	((struct last_seen *)arg)->unrouted++;
}

static void
seen_inject(void *arg, const struct frame *frame, uint64_t now)
{
	((struct last_seen *)arg)->injected++;
}

static void
seen_bench(void *arg, const struct frame *frame, uint64_t now)
{
	ATF_CHECK_EQ(OTHER, frame->first);
	((struct last_seen *)arg)->test_frames++;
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

TEST(test_frames_are_not_injected)
{
	struct overlay_counters counters = {0};
	struct last_seen last_seen = {0};
	struct forward forward = {.ours = OURS,
	    .macs = mactable_new(16),
	    .counters = &counters,
	    .ops = &ops,
	    .arg = &last_seen};
	uint8_t bytes[BENCH_FRAME_MIN];
	struct frame frame = bench_frame(bytes);
	uint64_t owner;

	ATF_REQUIRE(forward.macs != NULL);
	forward_local(&forward, &frame, 1000);
	ATF_CHECK_EQ(1, counters.drop[DROP_LOCAL_BAD]);
	ATF_CHECK_EQ(0, last_seen.sent);

	frame.first = OTHER;
	frame.last = OURS;
	forward_remote(&forward, OTHER, &frame, 1000);
	ATF_CHECK_EQ(1, last_seen.test_frames);
	owner = mactable_lookup(forward.macs, bytes + FRAME_MAC, 1000);
	ATF_CHECK_EQ(PEER_ID_UNKNOWN, owner);

	/* A test frame for another peer is forwarded like any frame. */
	frame.last = THIRD;
	forward_remote(&forward, OTHER, &frame, 1000);
	ATF_CHECK_EQ(1, last_seen.sent);

	/* A frame that claims to come from this host is dropped. */
	frame.first = frame.last = OURS;
	forward_remote(&forward, OTHER, &frame, 1000);
	ATF_CHECK_EQ(1, counters.drop[DROP_OWN_FRAME]);
	ATF_CHECK_EQ(1, last_seen.test_frames);
	ATF_CHECK_EQ(0, last_seen.injected);
	mactable_free(forward.macs);
}

static struct overlay_counters counted;
static struct last_seen saw;
static struct forward host = {
    .ours = OURS, .counters = &counted, .ops = &ops, .arg = &saw};

/*
 * Hands the host a frame that entered the mesh at the peer "first". Returns
 * true if it went only to the bridge.
 */
static bool
give(uint64_t first, const uint8_t bytes[60], uint64_t now)
{
	struct frame frame = {
	    .data = bytes, .len = 60, .first = first, .last = OURS};

	if (host.macs == NULL)
		host.macs = mactable_new(16);
	frame_decode(&frame);
	if (first == OURS)
		forward_local(&host, &frame, now);
	else
		forward_remote(&host, first, &frame, now);
	return frame.for_bridge;
}

TEST(only_frame_to_local_mac_is_for_bridge_alone)
{
	const uint8_t to_pod[60] = {2, 0, 0, 0, 0, 1, 2, 0, 0, 0, 0, 2, 8, 0};
	const uint8_t from_pod[60] = {2, 0, 0, 0, 0, 2, 2, 0, 0, 0, 0, 1, 8, 0};

	ATF_CHECK(!give(OTHER, to_pod, 1000));
	give(OURS, from_pod, 1000);
	ATF_CHECK(give(OTHER, to_pod, 1000));
}

/* Routers with one virtual MAC address hear each other, however often. */
TEST(shared_virtual_mac_keeps_forwarding)
{
	uint8_t bytes[60] = {1, 0, 0x5e, 0, 0, 18, 0, 0, 0x5e, 0, 1, 7, 8, 0};

	for (uint8_t i = 0; i < 30; i++) {
		uint64_t at = OURS + i % 3u;

		bytes[29] = (uint8_t)at;
		give(at, bytes, 1000 + i);
		ATF_CHECK_EQ(at,
		    mactable_lookup(host.macs, bytes + FRAME_MAC, 1000 + i));
	}
	ATF_CHECK_EQ(20, saw.injected);
	ATF_CHECK_EQ(10, saw.unrouted);
	ATF_CHECK_EQ(29, counted.mac_moves);
	ATF_CHECK_EQ(10, counted.local_mac_moves);
}

TEST(looped_frame_is_no_mac_move)
{
	uint8_t bytes[60] = {1, 0, 0x5e, 0, 0, 18, 2, 0, 0, 0, 0, 2, 8, 0};

	for (bytes[19] = 0; bytes[19] < 20; bytes[19]++)
		give(OTHER, bytes, 1000);
	for (bytes[19] = 0; bytes[19] < 20; bytes[19]++)
		give(OURS, bytes, 1001);
	ATF_CHECK_EQ(20, counted.drop[DROP_LOCAL_CONFLICT]);
	ATF_CHECK_EQ(0, counted.mac_moves);
	/* Later, the same frame means that its sender has moved here. */
	bytes[19] = 0;
	give(OURS, bytes, 1000 + FORWARD_ECHO_TIME);
	ATF_CHECK_EQ(1, counted.mac_moves);
}

TEST(remote_frame_with_our_mac_is_dropped)
{
	const uint8_t bytes[60] = {2, 0, 0, 0, 0, 2, 0, 0, 0, 0, 0, OURS, 8, 0};

	give(OTHER, bytes, 1000);
	ATF_CHECK_EQ(1, counted.drop[DROP_MAC_OURS]);
	ATF_CHECK_EQ(0, saw.injected);
}

/* Returns how many copies of an ARP request are sent. */
static unsigned
ask(uint64_t first, uint32_t sender, uint32_t target, uint64_t now)
{
	uint8_t bytes[60] = {255, 255, 255, 255, 255, 255, 2, 0, 0, 0, 0,
	    (uint8_t)first, 8, 6, 0, 1, 8, 0, 6, 4, 0, 1};

	be32enc(bytes + 28, sender);
	be32enc(bytes + 38, target);
	saw.sent = 0;
	give(first, bytes, now);
	return saw.sent;
}

TEST(first_arp_request_goes_only_to_owner)
{
	ATF_CHECK_EQ(1, ask(OURS, 0x0a000101, 0x0a000201, 1000));
	ATF_CHECK_EQ(OTHER, saw.last);
	ATF_CHECK_EQ(1, ask(OURS, 0x0a000102, 0x0a000201, 1000));
	for (uint64_t now = 2000; now <= 10000; now += 1000)
		ATF_CHECK_EQ(2, ask(OURS, 0x0a000101, 0x0a000201, now));
	ATF_CHECK_EQ(1, ask(OURS, 0x0a000101, 0x0a000201, 10000 + ARP_REPEAT));
	/* An address of this host */
	ATF_CHECK_EQ(0, ask(OURS, 0x0a000101, 0x0a000109, 20000));
	ATF_CHECK_EQ(2, ask(OURS, 0x0a000101, 0x0a000109, 21000));
	/* No owner, no route to the owner, an announcement and a probe */
	ATF_CHECK_EQ(2, ask(OURS, 0x0a000101, 0x0a000001, 30000));
	ATF_CHECK_EQ(2, ask(OURS, 0x0a000101, 0x0a000901, 30000));
	ATF_CHECK_EQ(2, ask(OURS, 0x0a000201, 0x0a000201, 30000));
	ATF_CHECK_EQ(2, ask(OURS, 0, 0x0a000201, 30000));
	/* In a partial mesh, only the owner keeps a first request to itself. */
	ATF_CHECK_EQ(0, ask(OTHER, 0x0a000201, 0x0a000101, 40000));
	ATF_CHECK_EQ(1, saw.injected);
	ATF_CHECK_EQ(1, ask(OTHER, 0x0a000201, 0x0a000101, 41000));
	ATF_CHECK_EQ(1, ask(OTHER, 0x0a000201, 0x0a000202, 41000));
	ATF_CHECK_EQ(THIRD, saw.last);
	/* However many requests there are, a repeated one reaches all. */
	for (uint32_t i = 1; i < 100000; i++)
		ask(OURS, i, 0x0a000203, 50000);
	for (uint32_t i = 1; i < 100000; i++)
		ATF_REQUIRE_EQ(2, ask(OURS, i, 0x0a000203, 51000));
}

TEST(unknown_unicast_is_limited_per_pod)
{
	uint8_t bytes[60] = {2, 0, 0, 0, 0, 9, 2, 0, 0, 0, 0, 2, 8, 0};

	for (int i = 0; i < FORWARD_UNKNOWN_RATE + 7; i++)
		give(OURS, bytes, 1000);
	ATF_CHECK_EQ(7, counted.drop[DROP_LOCAL_FLOOD]);
	for (int i = 0; i < FORWARD_UNKNOWN_RATE / 10 + 1; i++)
		give(OURS, bytes, 1100);
	ATF_CHECK_EQ(8, counted.drop[DROP_LOCAL_FLOOD]);
	/* Another pod has a budget of its own. */
	bytes[11] = 3;
	give(OURS, bytes, 1100);
	ATF_CHECK_EQ(8, counted.drop[DROP_LOCAL_FLOOD]);
}

/* A stream of 5 s, with 1000 frames a second, to an address of THIRD. */
TEST(probes_ask_likely_owner_first_and_slow_down)
{
	const uint8_t bytes[60] = {
	    2, [6] = 4, [12] = 8, 0, 0x45, 0, 0, 46, [30] = 10, 0, THIRD, 1};
	uint64_t now = 1000;

	host.sealed_only = true;
	give(OURS, bytes, now);
	ATF_CHECK(saw.sent == 1 && saw.last == THIRD && saw.injected == 0);
	ATF_CHECK_EQ(ETHERTYPE_ARP, be16dec(saw.frame + 12));
	while (++now <= 1000 + LOCATE_PAUSE)
		give(OURS, bytes, now);
	ATF_CHECK(saw.sent == 3 && saw.injected == 1);
	for (; now < 6000; now++)
		give(OURS, bytes, now);
	ATF_CHECK_EQ(5000, saw.postponed);
	/* Three kinds, at 0.2, 0.4, 0.8, 1.6, 2.6, 3.6 and 4.6 s. */
	ATF_CHECK_EQ(1 + 3 * 7, saw.injected);
}

TEST(probe_has_vlan_tag_of_its_frame)
{
	const uint8_t bytes[60] = {2, [6] = 4, [12] = 0x81, 0, 0, 7, 8, 0, 0x45,
	    0, 0, 42, [34] = 10, 0, THIRD, 1};

	host.sealed_only = true;
	give(OURS, bytes, 1000);
	ATF_CHECK_EQ(0x81000007, be32dec(saw.frame + 12));
	ATF_CHECK_EQ(ETHERTYPE_ARP, be16dec(saw.frame + 16));
	ATF_CHECK_EQ(0x0a000301, be32dec(saw.frame + 18 + ARP_TARGET_IP));
}

TEST(probes_are_limited_per_pod)
{
	uint8_t bytes[60] = {2, [6] = 4, [12] = 0x88, 0xb6};
	unsigned before;

	host.sealed_only = true;
	for (uint32_t i = 1; i <= 10 * FORWARD_LOCATE_RATE; i++) {
		be32enc(bytes + 2, i);
		give(OURS, bytes, 1000);
	}
	before = saw.injected;
	ATF_CHECK(before > 0 && before <= FORWARD_LOCATE_RATE);
	bytes[2] = bytes[11] = 3;
	give(OURS, bytes, 1000);
	ATF_CHECK_EQ(before + 1, saw.injected);
}

static struct {
	uint32_t addr;
	uint64_t peer;
	bool answer;
} last_rx;

static void
recv_arp(uint32_t addr, uint64_t mac, uint64_t peer, bool answer)
{
	last_rx.addr = addr;
	last_rx.peer = peer;
	last_rx.answer = answer;
}

/*
 * Answers to our probes end here. Other ARP of peers is reported, and goes on.
 */
TEST(answers_to_probes_are_consumed)
{
	uint8_t bytes[60] = {0};

	host.recv_arp = recv_arp;
	arp_encode_probe(bytes, UINT64_C(0x020000000009), 0x0a000307);
	give(OURS, bytes, 1000);
	ATF_CHECK_EQ(0, last_rx.addr);
	bytes[11]++;
	give(OTHER, bytes, 1000);
	ATF_CHECK(last_rx.addr == 0x0a000307 && !last_rx.answer);
	ATF_CHECK_EQ(1, saw.injected);

	saw = (struct last_seen){0};
	forward_probe(&host, 0x0a000105, 1000);
	ATF_CHECK(saw.injected == 1 && saw.sent == 2);
	peer_id_put(UINT64_C(0xfeffff000000) | OURS, bytes);
	bytes[21] = 2;
	be32enc(bytes + 28, 0x0a000105);
	for (uint64_t peer = OURS; peer <= OTHER; peer++) {
		give(peer, bytes, 2000);
		ATF_CHECK(last_rx.addr == 0x0a000105 && last_rx.answer);
		ATF_CHECK_EQ(peer, last_rx.peer);
	}
	ATF_CHECK(saw.injected == 1 && saw.sent == 2);
}

TEST(frame_from_unknown_peer_is_dropped)
{
	const uint8_t bytes[60] = {2, 0, 0, 0, 0, 1, 2, 0, 0, 0, 0, 2, 8, 0};

	give(THIRD + 1, bytes, 1000);
	ATF_CHECK_EQ(1, counted.drop[DROP_UNKNOWN_PEER]);
	ATF_CHECK_EQ(0, saw.injected);
}

TEST(rare_moves_of_a_mac_do_not_add_up)
{
	const uint8_t bytes[60] = {2, 0, 0, 0, 0, 1, 2, 0, 0, 0, 0, 2, 8, 0};
	uint64_t now = 1000;

	give(OTHER, bytes, now);
	give(THIRD, bytes, now += FORWARD_FLAP_TIME - 1);
	give(OTHER, bytes, now += FORWARD_FLAP_TIME - 1);
	ATF_CHECK_EQ(2, host.flap.moves);
	give(THIRD, bytes, now + FORWARD_FLAP_TIME);
	ATF_CHECK_EQ(1, host.flap.moves);
}

/* Returns how many copies of a pod's frame of len bytes are sent. */
static unsigned
copies(const uint8_t *bytes, size_t len)
{
	struct frame frame = {.data = bytes, .len = len};

	if (host.macs == NULL)
		host.macs = mactable_new(16);
	saw = (struct last_seen){0};
	frame_decode(&frame);
	forward_local(&host, &frame, 1000);
	return saw.sent;
}

TEST(truncated_address_has_no_owner)
{
	const uint8_t arp[42] = {
	    2, [6] = 4, [12] = 8, 6, [38] = 10, 0, THIRD, 1};
	const uint8_t ipv6[54] = {2, [6] = 4, [12] = 0x86, 0xdd,
	    0x60, [38] = 0xfd, [50] = 10, 0, THIRD, 1};

	host.sealed_only = true;
	host.ip6map = (struct ip6map){0x0a000000, 16};
	ATF_REQUIRE(ipnet_parse("fd00::/64", &host.ip6map.prefix));
	for (size_t cut = 0; cut <= 1; cut++) {
		host.locate = (struct locate){0};
		ATF_CHECK_EQ(1 + cut, copies(arp, sizeof(arp) - cut));
		host.locate = (struct locate){0};
		ATF_CHECK_EQ(1 + cut, copies(ipv6, sizeof(ipv6) - cut));
	}
}

TEST(only_real_report_for_solicited_node_group_stays_on_host)
{
	uint8_t report[90] = {0x33, 0x33, 0, 0, 0, 0x16, 2, [12] = 0x86, 0xdd,
	    0x60, [54] = 58, [62] = 143, [69] = 1, 4, 0, 0, 0, 0xff,
	    2, [85] = 1, 0xff};

	ATF_CHECK_EQ(0, copies(report, sizeof(report)));
	report[20] = 17; /* UDP in place of hop-by-hop options */
	ATF_CHECK_EQ(2, copies(report, sizeof(report)));
	report[20] = 0;
	report[12] = 0x88; /* no IPv6 */
	ATF_CHECK_EQ(2, copies(report, sizeof(report)));
}
