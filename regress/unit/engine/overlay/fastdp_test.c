/*
 * The engine's side of the fast path: the table that the engine writes for the
 * kernel, and the decision whether to use the fast path to a neighbour.
 */
#include <sys/mman.h>
#include <sys/socket.h>

#include <fcntl.h>
#include <sodium.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/test.h"
#include "weaved/engine/overlay/fastdp.h"
#include "weaved/engine/overlay/fasttable.h"
#include "weaved/engine/overlay/mactable.h"
#include "weaved/engine/overlay/overlay.h"

#define OURS UINT64_C(1)
#define THEIRS UINT64_C(2)
#define MINUTE 60000 /* ms */

static struct fast *
table_new(void)
{
	int fd = memfd_create("fast", 0);
	struct fast *fast;

	ATF_REQUIRE(fd != -1 && ftruncate(fd, sizeof(*fast)) == 0);
	ATF_REQUIRE((fast = fasttable_open(fd)) != NULL);
	return fast;
}

/* Returns the short id that the kernel finds for the address, or -1. */
static int
lookup(const struct fast *fast, const uint8_t mac[6])
{
	uint64_t number = 0;

	for (int i = 0; i < 6; i++)
		number = number << 8 | mac[i];
	for (uint32_t i = 0; i < FAST_WAYS; i++) {
		uint64_t entry =
		    fast->macs[(fast_slot(number) + i) % FAST_SLOTS].entry;

		if (entry >> 16 == number)
			return (int)(entry & (FAST_IDS - 1));
	}
	return -1;
}

TEST(entries_are_added_and_removed)
{
	struct fast *fast = table_new();
	uint8_t mac[6] = {2, 0, 0, 0, 0, 1};

	ATF_CHECK_EQ(-1, lookup(fast, mac));
	ATF_CHECK(fasttable_put(fast, mac, 7));
	ATF_CHECK_EQ(7, lookup(fast, mac));
	ATF_CHECK(fasttable_put(fast, mac, 4095));
	ATF_CHECK_EQ(4095, lookup(fast, mac));
	ATF_CHECK_EQ(0, fasttable_last_used(fast, mac));
	fasttable_remove(fast, mac);
	ATF_CHECK_EQ(-1, lookup(fast, mac));
	fasttable_close(fast);
}

/*
 * If the table has no free slot for a MAC address, the address is not entered,
 * and the engine handles its frames.
 */
TEST(full_table_leaves_frames_to_engine)
{
	struct fast *fast = table_new();
	unsigned left_out = 0;

	for (unsigned i = 0; i < FAST_SLOTS; i++) {
		uint8_t mac[6] = {2, 0, 0, 0, (uint8_t)(i >> 8), (uint8_t)i};
		bool put = fasttable_put(fast, mac, i % FAST_IDS);

		left_out += !put;
		ATF_CHECK_EQ(put ? (int)(i % FAST_IDS) : -1, lookup(fast, mac));
	}
	ATF_CHECK_MSG(left_out < FAST_SLOTS / 4, "%u", left_out);
	fasttable_close(fast);
}

/* An overlay whose mesh consists of this host alone. */
static struct {
	struct overlay *overlay;
	struct fast *fast; /* the kernel's side of the table */
	int pods; /* what is written here comes from pods */
	uint32_t id; /* our short id */
	uint64_t version;
} host;

static uint32_t
on_short_id(const struct mesh *mesh, uint64_t peer)
{
	return peer == OURS ? host.id : FAST_IDS;
}

static uint64_t
on_short_id_owner(const struct mesh *mesh, uint16_t short_id)
{
	return short_id == host.id ? OURS : PEER_ID_UNKNOWN;
}

static uint64_t
on_routes_version(const struct mesh *mesh)
{
	return host.version;
}

static const struct overlay_ops ops = {
    .short_id = on_short_id,
    .short_id_owner = on_short_id_owner,
    .routes_version = on_routes_version,
};

static void
set_short_id(uint32_t id)
{
	host.id = id;
	host.version++;
}

static void
host_start(void)
{
	const struct overlay_conf conf = {
	    .peer_id = OURS, .port = 6783, .mtu = 1376};
	int table = memfd_create("fast", 0), pair[2];

	ATF_REQUIRE(sodium_init() != -1);
	ATF_REQUIRE(table != -1 && ftruncate(table, sizeof(struct fast)) == 0);
	ATF_REQUIRE((host.fast = fasttable_open(dup(table))) != NULL);
	ATF_REQUIRE(
	    socketpair(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK, 0, pair) == 0);
	host.overlay = overlay_new(&conf, &ops, NULL, 0);
	ATF_REQUIRE(host.overlay != NULL);
	overlay_set_fd(host.overlay, 0, LANE_TAP, pair[0]);
	host.pods = pair[1];
	ATF_REQUIRE(overlay_set_fast(
	    host.overlay, table, open("/dev/null", O_RDWR | O_CLOEXEC)));
	overlay_use_fast(host.overlay, true);
	set_short_id(7);
	overlay_tick(host.overlay, 0);
}

/* A pod with this MAC address sends a frame, which does not leave the host. */
static void
pod_sends(const uint8_t mac[6])
{
	uint8_t frame[60] = {0x01, 0x80, 0xc2};

	memcpy(frame + 6, mac, 6);
	ATF_REQUIRE_EQ(sizeof(frame), write(host.pods, frame, sizeof(frame)));
	lane_tap_readable(overlay_lane(host.overlay, 0), 0);
}

/*
 * An address that found no free slot in the kernel's table is entered when a
 * slot has become free.
 */
TEST(mac_is_entered_when_slot_becomes_free)
{
	const uint8_t mac[6] = {2, 0, 0, 0, 0, 1};
	uint32_t slot = fast_slot(UINT64_C(0x020000000001));

	host_start();
	for (uint32_t i = 0; i < FAST_WAYS; i++)
		host.fast->macs[(slot + i) % FAST_SLOTS].entry = (i + 1) << 16;
	pod_sends(mac);
	ATF_CHECK_EQ(-1, lookup(host.fast, mac));
	overlay_tick(host.overlay, MINUTE);
	ATF_CHECK_EQ(-1, lookup(host.fast, mac));
	host.fast->macs[slot].entry = 0;
	overlay_tick(host.overlay, 2 * MINUTE);
	ATF_CHECK_EQ(7, lookup(host.fast, mac));
}

/*
 * While the table still has an earlier short id of this host, it cannot take
 * the address of a new pod. The address must not be forgotten if the host then
 * gets that short id back.
 */
TEST(mac_is_entered_when_short_id_returns)
{
	const uint8_t mac[6] = {2, 0, 0, 0, 0, 1};

	host_start();
	set_short_id(8);
	pod_sends(mac);
	ATF_CHECK_EQ(-1, lookup(host.fast, mac));
	set_short_id(7);
	overlay_tick(host.overlay, MINUTE);
	ATF_CHECK_EQ(7, lookup(host.fast, mac));
}

TEST(next_hops_and_counters_are_kept)
{
	struct fasttable_counts counts = {.packets_sent = 1};
	struct fast *fast = table_new();

	fasttable_set_hop(fast, 5, 0x0a000001, 0x0a000002);
	ATF_CHECK_EQ(UINT64_C(0x0a0000010a000002), fast->peers[5].hop);
	fasttable_set_hop(fast, 5, 0, 0x0a000002);
	ATF_CHECK_EQ(0, fast->peers[5].hop);
	fast->peers[5].packets_out = 3;
	fast->peers[5].bytes_in = 4;
	fasttable_take_counts(fast, 5, &counts);
	fasttable_take_counts(fast, 5, &counts);
	ATF_CHECK_EQ(4, counts.packets_sent);
	ATF_CHECK_EQ(4, counts.bytes_received);
	fasttable_close(fast);
}

/*
 * Stands in for the kernel's copy of the MAC table, but holds only one MAC
 * address. The test sets "used" to the time when the kernel last passed a frame
 * from that address.
 */
struct copy {
	uint64_t peer;
	uint64_t used;
	unsigned puts;
};

static bool
copy_put(void *arg, const uint8_t *mac, uint64_t peer)
{
	struct copy *copy = arg;

	copy->peer = peer;
	copy->puts++;
	return true;
}

static void
copy_remove(void *arg, const uint8_t *mac)
{
	((struct copy *)arg)->peer = PEER_ID_UNKNOWN;
}

static uint64_t
copy_used(void *arg, const uint8_t *mac)
{
	return ((struct copy *)arg)->used;
}

/*
 * A MAC address stays in use even if only the kernel sees its frames: it does
 * not expire.
 */
TEST(kernel_traffic_keeps_mac_alive)
{
	static const struct mactable_mirror mirror = {
	    copy_put, copy_remove, copy_used};
	const uint8_t mac[6] = {2, 0, 0, 0, 0, 1};
	struct mactable *table = mactable_new(4);
	uint64_t now = 1000000;
	struct copy copy = {0};

	mactable_set_mirror(table, &mirror, &copy);
	mactable_learn(table, mac, OURS, now);
	mactable_learn(table, mac, OURS, now + 1);
	ATF_CHECK_EQ(OURS, copy.peer);
	ATF_CHECK_EQ(1, copy.puts);

	/*
	 * The kernel may report that the MAC was last used slightly after
	 * "now".
	 */
	now += MACTABLE_AGE + 5000;
	copy.used = now + 1;
	ATF_CHECK_EQ(OURS, mactable_learn(table, mac, THEIRS, now));
	ATF_CHECK_EQ(THEIRS, copy.peer);

	/*
	 * Only the copy of the MAC table knows when an address was last used.
	 * So the table must take that time from the copy before it writes the
	 * copy again.
	 */
	now += MACTABLE_AGE;
	copy.used = now - 10;
	mactable_renew_mirror(table);
	ATF_CHECK_EQ(3, copy.puts);
	copy.used = 0;
	mactable_sweep(table, now);
	ATF_CHECK_EQ(THEIRS, mactable_lookup(table, mac, now));
	now += MACTABLE_AGE;
	mactable_sweep(table, now);
	ATF_CHECK_EQ(PEER_ID_UNKNOWN, copy.peer);
	mactable_free(table);
}

/*
 * The fast path works only while the peer's heartbeats arrive, and only after
 * the peer has reported that ours arrive.
 */
TEST(path_needs_heartbeats_both_ways)
{
	uint64_t now = 1000, due;
	struct fastdp fastdp;

	fastdp_start(&fastdp, now);
	ATF_CHECK(fastdp_tick(&fastdp, now, &due));
	ATF_CHECK_EQ(now + 500, due);
	ATF_CHECK(!fastdp_tick(&fastdp, now + 499, &due));
	fastdp_reported(&fastdp, now);
	ATF_CHECK(!fastdp_works(&fastdp, now));
	ATF_CHECK(fastdp_recv_heartbeat(&fastdp, now));
	ATF_CHECK(!fastdp_recv_heartbeat(&fastdp, now + 1));
	ATF_CHECK(fastdp_works(&fastdp, now));
	ATF_CHECK(!fastdp_tick(&fastdp, now + 8999, &due));
	ATF_CHECK_EQ(now + 10000, due);
	ATF_CHECK(fastdp_tick(&fastdp, due, &due));

	/*
	 * Weave Net's routers report that our first heartbeat has arrived, but
	 * report no later ones. The fast path works without further reports.
	 */
	for (int i = 0; i < 10; i++, now += 10000) {
		fastdp_recv_heartbeat(&fastdp, now);
		fastdp_tick(&fastdp, now, &due);
	}
	ATF_CHECK(fastdp_works(&fastdp, now));
	now += 40000;
	ATF_CHECK(!fastdp_works(&fastdp, now));
	fastdp_recv_heartbeat(&fastdp, now);
	ATF_CHECK(fastdp_works(&fastdp, now));

	/*
	 * If a peer has reported each of our heartbeats and then stops
	 * reporting, we send it a few more heartbeats at short intervals before
	 * we give up the fast path.
	 */
	fastdp_reported(&fastdp, now);
	now += 10000;
	for (int i = 0; i < 4; i++) {
		ATF_CHECK(fastdp_works(&fastdp, now));
		ATF_CHECK(fastdp_tick(&fastdp, now, &due));
		now = due;
	}
	ATF_CHECK(!fastdp_works(&fastdp, now - 10000));
	fastdp_recv_heartbeat(&fastdp, now);
	fastdp_reported(&fastdp, now);
	ATF_CHECK(fastdp_works(&fastdp, now));
	fastdp.mtu_exceeded = true;
	ATF_CHECK(!fastdp_works(&fastdp, now));
}

/* Heartbeats of full size would cost an idle connection 25 MB a day. */
TEST(idle_path_sends_small_heartbeats)
{
	uint64_t now = 1000, due, bytes = 0;
	struct fastdp path;
	unsigned large = 0;

	fastdp_start(&path, now);
	for (unsigned i = 0; i < 300; i++, now += 10000) {
		ATF_REQUIRE(fastdp_tick(&path, now, &due));
		bytes += i == 100 ? 1400 : 100;
		large += !fastdp_update_idle(&path, bytes, now);
		fastdp_recv_heartbeat(&path, now);
		if (i != 200)
			fastdp_reported(&path, now);
	}
	/* at the start, after the large frame, and after the lost heartbeat */
	ATF_CHECK_MSG(large >= 3 * 12 && large <= 3 * 13, "%u", large);
}
