/* When hole punching begins, which addresses it tries, and how it ends. */
#include "regress/unit/engine/mesh/paths/paths_fixture.h"

#define ROUNDS 5
#define RETRY_PAUSE 14000
#define IMPROVE_PAUSE 300000

/* The special rounds of WIRE_PUNCH; see docs/protocol.md 14. */
enum {
	EVAL_DONE = 253,
	EVAL,
	FAILED
};

static uint8_t offered; /* addresses in our last round 0 */

FAKE(void, connection_send, struct connection *to, uint8_t tag,
    const uint8_t *body, size_t len)
{
	if (tag == WIRE_PUNCH && body[0] == 0) {
		spy_record("attempt");
		offered = body[1];
	}
}

/* The peer reports a round, with an address unless that is 0. */
static void
receive(uint8_t round, uint32_t addr)
{
	uint8_t body[3 + ENDPOINT_LEN] = {WIRE_PUNCH, round, addr != 0};

	endpoint_put(AT(addr), body + 3);
	punch_message(&paths, conn, body, addr != 0 ? sizeof(body) : 3, now);
}

static uint64_t
tick(uint64_t after)
{
	nchecks = 0;
	return punch_tick(&paths, conn, now += after);
}

static void
behind_nats(void)
{
	paths.offer.outer = (struct addresses){1, {AT(OUR_NAT)}};
	conn->remote = AT(THEIR_NAT);
}

/* Lets an attempt begin and fail. Returns true if it has offered our NAT. */
static bool
attempt_offers_nat(void)
{
	punch->wanted = now + RETRY_PAUSE;
	tick(RETRY_PAUSE);
	ATF_CHECK_EQ(1, calls("attempt"));
	receive(FAILED, 0);
	return offered == 2;
}

TEST(second_attempt_between_nats_lets_their_entries_expire)
{
	for (int nats = 0; nats < 2; nats++) {
		setup();
		behind_nats();
		conn->overlay_up = false;
		if (!nats)
			conn->remote = AT(THEIRS);
		ATF_CHECK(attempt_offers_nat());
		ATF_CHECK_EQ(!nats, attempt_offers_nat());
		ATF_CHECK(attempt_offers_nat());
		/* Tests of the old path would keep these entries alive. */
		ATF_CHECK_EQ(nats ? 3 : 0, calls("forget_path"));
	}
}

TEST(failure_of_the_peer_breaks_a_direct_path_but_keeps_working_udp)
{
	setup();
	behind_nats();
	punch->state = PUNCH_DIRECT;
	receive(FAILED, 0);
	ATF_CHECK(
	    punch->state == PUNCH_QUIET && punch->missed == CAUSE_PATH_BROKEN);
	ATF_CHECK_EQ(0, calls("forget_path"));
}

TEST(nat_that_changes_the_port_is_blamed)
{
	setup();
	behind_nats();
	paths.offer.outer.at[0].port++;
	conn->overlay_up = false;
	attempt_offers_nat();
	ATF_CHECK_EQ(CAUSE_PATH_NAT_HERE, punch->missed);
}

TEST(peer_that_declines_is_blamed_only_if_we_would_punch)
{
	struct mesh_conf conf;

	setup();
	receive(0, 0);
	ATF_CHECK_EQ(CAUSE_PATH_OFF_THERE, punch->missed);
	conf = *paths.conf;
	conf.discovery = false;
	paths.conf = &conf;
	punch->missed = CAUSE_NONE;
	receive(0, 0);
	ATF_CHECK_EQ(CAUSE_NONE, punch->missed);
	paths.conf = NULL;
}

TEST(end_of_an_evaluation_does_not_cancel_an_attempt_of_the_peer)
{
	setup();
	receive(0, THEIRS);
	receive(EVAL_DONE, 0);
	tick(0);
	ATF_CHECK_EQ(1, calls("attempt"));
	setup();
	receive(EVAL, THEIRS);
	receive(EVAL_DONE, 0);
	tick(0);
	ATF_CHECK_EQ(PUNCH_QUIET, punch->state);
}

TEST(rounds_beyond_the_last_are_not_counted)
{
	setup();
	receive(0, THEIRS);
	for (uint8_t round = 1; round < 2 * ROUNDS; round++)
		receive(round, 0);
	ATF_CHECK_EQ(ROUNDS, punch->reports);
}

/* Returns true if an answer from this address makes us use that pair. */
static bool
moves_to(uint32_t addr)
{
	punch_checked(&paths, conn->id, conn->local.addr, AT(addr), 1, now);
	tick(0);
	return calls("use_path") > 0;
}

TEST(older_peer_behind_a_nat_is_tried_at_its_own_address)
{
	setup();
	ATF_CHECK_EQ(UINT64_MAX, tick(0));
	ATF_CHECK(!moves_to(THEIRS));
	behind_nats();
	ATF_CHECK_EQ(now + IMPROVE_PAUSE, tick(0));
	ATF_CHECK(
	    nchecks == 1 && endpoint_equal(AT(THEIRS), checks[0].pair.remote));
	tick(IMPROVE_PAUSE - 1);
	ATF_CHECK_EQ(0, nchecks);
	tick(1);
	ATF_CHECK_EQ(1, nchecks);
	ATF_CHECK(!moves_to(THEIR_NAT));
	ATF_CHECK(moves_to(THEIRS));
}

TEST(shortcut_to_an_older_peer_breaks_when_its_heartbeats_stop)
{
	setup();
	conn->shortcut = true;
	path.sends_addresses = false;
	punch->state = PUNCH_DIRECT;
	tick(0);
	ATF_CHECK_EQ(PUNCH_DIRECT, punch->state);
	conn->suspicion = CAUSE_UDP_SENT;
	tick(0);
	ATF_CHECK(
	    punch->state == PUNCH_QUIET && punch->missed == CAUSE_PATH_BROKEN);
	/* Such a peer cannot shorten the pause after a failure. */
	receive(0, THEIRS);
	tick(RETRY_PAUSE);
	ATF_CHECK_EQ(0, calls("attempt"));
}

TEST(idle_shortcut_is_punched_only_within_a_lan)
{
	for (int near = 0; near < 2; near++) {
		setup();
		behind_nats();
		conn->shortcut = true;
		conn->overlay_up = false;
		path.addresses.at[0] = AT(near ? OURS + 1 : THEIRS);
		tick(0);
		ATF_CHECK_EQ(near, calls("attempt"));
	}
}
