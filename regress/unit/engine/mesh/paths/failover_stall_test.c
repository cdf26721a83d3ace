/* When a connection is stalled, when it must end, and how often we dial. */
#include "regress/unit/engine/mesh/paths/paths_fixture.h"

#define STALL 600
#define STALL_LONG 10000
#define STALL_LOSSY 30000
#define RELAY 3

SPY_OK(connection_retransmits, const struct connection *stalled);
SPY_AS(bool, connection_silent, at >= stalled->probe_deadline, false,
    const struct connection *stalled, uint64_t at);
SPY(connection_close_later, struct connection *stalled, enum cause cause);
SPY(dialer_retry_unanswered, struct dialer *dialer, uint64_t at);
SPY_AS(struct endpoint, path_dial_address, to->remote, to->remote,
    const struct paths *all, const struct connection *to);

/* Returns anything but NULL while the peer's record lists us. */
FAKE(const void *, topology_conn_find, const struct topology_peer *peer,
    uint64_t name)
{
	return spy_record("topology_conn_find") ? &path : NULL;
}

static void
probe(void)
{
	setup();
	conn->probe_deadline = now + CONNECTION_PROBE;
}

static bool
stalled_after(uint64_t ms)
{
	failover_watch(&paths, conn, now += ms);
	return path.stalled != 0;
}

TEST(udp_between_the_same_addresses_shows_loss_for_a_while)
{
	for (int i = 0; i < 5; i++) {
		probe();
		measured.lively = i != 1;
		failing = i == 2 ? "measure" : "";
		if (i == 3)
			measured.local = AT(OURS + 1).addr;
		if (i == 4)
			measured.remote = AT(THEIRS + 1);
		ATF_CHECK(!stalled_after(STALL - 1));
		ATF_CHECK_EQ_MSG(i != 0, stalled_after(1), "case %d", i);
		ATF_CHECK(stalled_after(STALL_LOSSY));
		ATF_CHECK_EQ(1, calls("stalled"));
		failover_cancel(&paths, PEER);
	}
}

TEST(answer_ends_the_stall_and_wakes_the_mesh)
{
	probe();
	stalled_after(STALL);
	calls("wake");
	ATF_CHECK(stalled_after(1) && calls("wake") == 0);
	conn->probe_deadline = 0;
	ATF_CHECK(!stalled_after(1) && calls("wake") == 1);
}

static bool
ends_after(uint64_t ms)
{
	ATF_CHECK(stalled_after(ms));
	return calls("connection_close_later") > 0;
}

TEST(stalled_connection_ends_only_if_that_helps_the_frames)
{
	probe();
	stalled_after(STALL);
	conn->by_tcp = true;
	ATF_CHECK(!ends_after(1));
	ATF_CHECK(ends_after(CONNECTION_PROBE));
	conn->by_tcp = false;
	next_hop = RELAY;
	ATF_CHECK(!ends_after(1));
	ATF_CHECK(ends_after(STALL_LONG));
	path.sends_addresses = false;
	ATF_CHECK(!ends_after(1));
	path.sends_addresses = true;
	next_hop = PEER;
	ATF_CHECK(!ends_after(1));
	failing = "topology_conn_find";
	ATF_CHECK(ends_after(1));
	path.has_fallback = false;
	ATF_CHECK(!ends_after(1));
}

static unsigned
dials_within(uint64_t ms)
{
	for (const uint64_t end = now + ms; now < end; now += 100)
		failovers_tick(&paths, now);
	return calls("dial");
}

TEST(relayed_peer_is_dialled_rarely_after_the_first_seconds)
{
	setup();
	next_hop = RELAY;
	failover_begin(&paths, conn, now);
	ATF_CHECK(!failover_avoids(&paths, PEER, conn->remote.addr));
	ATF_CHECK(dials_within(STALL_LONG) >= 10);
	ATF_CHECK(dials_within(STALL_LONG) <= 2);
}

TEST(round_dials_from_each_of_several_addresses)
{
	setup();
	offer_add(&paths.offer.own, ADDRESSES_MAX, AT(OURS + 1));
	failover_begin(&paths, conn, now);
	/* The first dial leaves the source to the kernel. */
	ATF_CHECK_EQ(3, dials_within(800));
}
