/*
 * Tests, under a fake clock, how a node notices that packets no longer pass:
 * its test packets get no answer. An answer itself cannot get lost, because it
 * comes over TCP. But it can be late.
 */

#include "regress/lib/test.h"
#include "weaved/engine/sleeve/liveness.h"

static struct {
	struct liveness liveness;
	uint64_t now;
	uint64_t beat; /* time of our next heartbeat */
	uint64_t received;
	size_t most; /* packets that arrive: 0 none, 1 only small ones, 2 all */
	bool silent; /* the peer's packets get lost */
	/* the peer sends a packet whenever it gets a small test packet */
	bool answers;
	bool talks; /* the peer sends many packets */
	bool busy;
	/* since when the peer has answered nothing over TCP, or 0 */
	uint64_t mute;
	uint64_t reached; /* how many packets have reached the peer */
	bool failed; /* UDP counted as broken in at least one direction */
	unsigned tests;
	unsigned holes;
} path;

static void path_start(void);
static void path_run(uint64_t);
static bool path_until(enum cause, uint64_t);

static void
path_start(void)
{
	path.now = 1000;
	path.beat = path.now + 10000;
	path.most = 2;
	liveness_start(&path.liveness, path.now);
}

/*
 * Simulates this many ms, in steps of 20 ms. A test packet is answered one step
 * after it is sent.
 */
static void
path_run(uint64_t time)
{
	struct liveness_work work;
	uint64_t end = path.now + time;

	for (; path.now < end; path.now += 20) {
		if (path.now >= path.beat) {
			path.beat += 10000;
			path.received += !path.silent;
			liveness_heartbeat(
			    &path.liveness, path.received, path.now);
		}
		path.received += path.talks && !path.silent;
		work = liveness_tick(
		    &path.liveness, path.busy, true, path.received, path.now);
		path.holes += work.hole;
		path.tests += work.large + work.small;
		path.failed = path.failed ||
		    path.liveness.cause == CAUSE_UDP_SENT ||
		    path.liveness.cause == CAUSE_UDP_RECEIVED;
		if (work.small)
			liveness_small_sent(&path.liveness,
			    path.mute != 0 && path.now - path.mute >= 1000,
			    path.reached);
		if (work.large && path.most >= 2 && path.mute == 0)
			liveness_answered(&path.liveness, true, path.now + 20);
		if (work.small && path.most >= 1 && path.mute == 0)
			liveness_answered(&path.liveness, false, path.now + 20);
		path.received += work.small && path.most >= 1 && path.answers &&
		    !path.silent;
	}
}

static bool
path_until(enum cause cause, uint64_t limit)
{
	for (uint64_t end = path.now + limit; path.now < end;) {
		path_run(20);
		if (path.liveness.cause == cause)
			return true;
	}
	return false;
}

TEST(healthy_path_raises_no_alarm)
{
	path_start();
	path_run(100000);
	ATF_CHECK_EQ(2, path.tests); /* once a minute */
	path.busy = true;
	path_run(100000);
	ATF_CHECK(path.tests > 90 && path.tests < 120);
	ATF_CHECK_EQ(CAUSE_NONE, path.liveness.cause);
	ATF_CHECK_EQ(0, path.holes);
}

TEST(outbound_loss_is_detected)
{
	path_start();
	path_run(15000);
	path.busy = true;
	path.most = 0;
	ATF_CHECK(path_until(CAUSE_UDP_SENT, 4500));
	path_run(30000);
	ATF_CHECK_EQ(CAUSE_UDP_SENT, path.liveness.cause);
	/* A single answer does not prove that packets arrive again. */
	path.most = 2;
	path_run(600);
	path.most = 0;
	path_run(10000);
	ATF_CHECK_EQ(CAUSE_UDP_SENT, path.liveness.cause);
	path.most = 2;
	ATF_CHECK(path_until(CAUSE_NONE, 2500));
	path.busy = false;
	path.most = 0;
	ATF_CHECK(path_until(CAUSE_UDP_SENT, 14000));
	ATF_CHECK_EQ(0, path.holes);
}

TEST(inbound_loss_is_detected)
{
	path_start();
	path_run(15000);
	path.silent = true;
	ATF_CHECK(path_until(CAUSE_UDP_RECEIVED, 31000));
	path_run(30000);
	ATF_CHECK_EQ(CAUSE_UDP_RECEIVED, path.liveness.cause);
	path.silent = false;
	ATF_CHECK(path_until(CAUSE_NONE, 11000));
}

/*
 * A peer that stops sending frames owes us no packet before its next heartbeat.
 * Weave Net's routers send none, however much we send to them.
 */
TEST(idle_peer_is_not_suspected)
{
	path_start();
	path.busy = true;
	for (uint64_t talk = 100; talk < 12000; talk += 700) {
		path.talks = true;
		path_run(talk);
		path.talks = false;
		path_run(30000);
	}
	ATF_CHECK(!path.failed);
}

TEST(mtu_black_hole_is_detected)
{
	path_start();
	path_run(15000);
	path.busy = true;
	path.most = 1;
	path_run(4000);
	ATF_CHECK_EQ(1, path.holes);
	ATF_CHECK_EQ(CAUSE_NONE, path.liveness.cause);
}

/*
 * If packets arrive from the peer, but nothing over TCP, then TCP is late. Only
 * if that lasts, something is wrong.
 */
TEST(late_tcp_is_not_silence)
{
	path_start();
	path.busy = path.talks = true;
	path_run(15000);
	path.mute = path.now;
	ATF_CHECK(!path_until(CAUSE_SILENT, 5000));
	path.mute = 0;
	ATF_CHECK(!path_until(CAUSE_SILENT, 5000));
	path.mute = path.now;
	ATF_CHECK(path_until(CAUSE_SILENT, 8000));
	path.mute = 0;
	ATF_CHECK(path_until(CAUSE_NONE, 2500));
	ATF_CHECK(!path.failed);
}

/* A hanging peer is reported as quickly as an outage, but UDP is not blamed. */
TEST(hung_peer_is_not_blamed_on_udp)
{
	path_start();
	path.busy = path.talks = true;
	path_run(15000);
	path.mute = path.now;
	path.silent = true;
	ATF_CHECK(path_until(CAUSE_SILENT, 4500));
	path_run(3000);
	/* The peer continues, and reads TCP before UDP. */
	path.mute = 0;
	path.most = 0;
	path_run(400);
	path.silent = false;
	path.most = 2;
	ATF_CHECK(path_until(CAUSE_NONE, 2500));
	ATF_CHECK(!path.failed);
	/* After an outage of everything, only TCP works again. */
	path.mute = path.now;
	path.silent = true;
	path.most = 0;
	ATF_CHECK(path_until(CAUSE_SILENT, 4500));
	path.mute = 0;
	ATF_CHECK(path_until(CAUSE_UDP_SENT, 4500));
}

/*
 * The peer is so busy that our tests wait in its socket for a long time, behind
 * other packets.
 */
TEST(delayed_probes_are_not_loss)
{
	path_start();
	path.busy = true;
	path_run(15000);
	path.most = 0;
	for (int i = 0; i < 100; i++) {
		path.reached += 10;
		path_run(100);
		ATF_REQUIRE_EQ(CAUSE_NONE, path.liveness.cause);
	}
	ATF_CHECK_EQ(0, path.holes);
	ATF_CHECK(path_until(CAUSE_UDP_SENT, 4500));
}

static bool
path_sent(uint64_t limit)
{
	liveness_probe_now(&path.liveness, path.received, path.now);
	for (uint64_t end = path.now + limit; path.now < end;) {
		path_run(20);
		if (liveness_has_result(&path.liveness, path.received))
			return true;
	}
	return false;
}

TEST(requested_probe_gives_result)
{
	path_start();
	path_run(15000);
	path.received++;
	ATF_CHECK(!path_sent(3000));
	path.answers = true;
	ATF_CHECK(path_sent(600));
	ATF_CHECK_EQ(CAUSE_NONE, path.liveness.cause);
	path.tests = 0;
	for (int i = 0; i < 100; i++)
		path_sent(20);
	ATF_CHECK(path.tests <= 2 * 5);
	path.most = 0;
	ATF_CHECK(path_sent(3000));
	ATF_CHECK_EQ(CAUSE_UDP_SENT, path.liveness.cause);
}

/* UDP stays dead, but the peer is soon reached by another TCP connection. */
TEST(peer_on_new_connection_is_alive)
{
	path_start();
	path.busy = true;
	path_run(5000);
	path.most = 0;
	path.mute = path.now + 500;
	while (path.liveness.small < 3)
		path_run(20);
	ATF_REQUIRE(path.liveness.mute);
	path.mute = 0;
	ATF_CHECK(path_until(CAUSE_UDP_SENT, 1600));
}

/* The peer's count stands still, but not every test brings news of it. */
TEST(missing_feedback_is_no_loss)
{
	path_start();
	path.busy = true;
	path.most = 0;
	for (int i = 0; i < 8; i++) {
		path.reached = i % 2 == 0 ? 7 : 0;
		path_run(500);
	}
	ATF_CHECK_EQ(CAUSE_UDP_SENT, path.liveness.cause);
}

/* The peer's frames take another way, and its tests no longer arrive. */
TEST(fallback_frames_reveal_inbound_loss)
{
	path_start();
	for (int i = 0; i < 16; i++) {
		ATF_REQUIRE(!path.failed);
		path.received += i < 12 && i % 2 == 0;
		liveness_fallback(&path.liveness, path.received, path.now);
		path_run(500);
	}
	ATF_CHECK_EQ(CAUSE_UDP_RECEIVED, path.liveness.cause);
}
