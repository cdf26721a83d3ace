/* Which addresses the dialer keeps, and which of them it must not dial. */
#include "regress/unit/engine/mesh/dialer/dialer_fixture.h"

#define AT(n) ((struct endpoint){IPADDR4(0x0a000000 + (n)), PORT})
#define LATER 600000 /* a wait that no test sees the end of, ms */

static const struct reason unanswered = {CAUSE_DIAL};
static struct dialer_found found[DIALER_FOUND_MAX + 1];

/* Makes the view list n addresses, none of which is due. */
static void
discover(uint32_t n)
{
	for (uint32_t i = 0; i < n; i++)
		found[i] = (struct dialer_found){AT(0x10000 + i), 0, LATER};
	view.found = found;
	view.nfound = n;
}

TEST(abandoned_address_is_not_revived)
{
	setup();
	add(1, "10.0.0.1");
	run();
	dialer_ended(dialer, seen.dial, &unanswered, true, now);
	dialer_redial(dialer, AT(1), 7, 0, now);
	ATF_CHECK_EQ(DIALER_NEVER, run());
	dialer_retry_all(dialer, now);
	ATF_CHECK_EQ(DIALER_NEVER, run());
	view.cut_off = true;
	ATF_CHECK_EQ(DIALER_NEVER, run());
	dialer_invite(dialer, AT(1), true, now);
	run();
	ATF_CHECK_EQ(1, seen.count);
	dialer_free(dialer);
}

TEST(only_first_invitation_ends_backoff)
{
	setup();
	add(1, "10.0.0.1");
	run();
	for (int i = 0; i < 2; i++) {
		dialer_ended(dialer, seen.dial, &ended, false, now);
		dialer_invite(dialer, AT(1), true, now);
		ATF_CHECK_EQ(i == 0, wait_for_dial() == 0);
	}
	dialer_free(dialer);
}

TEST(isolated_host_retries_invitation_often)
{
	setup();
	view.cut_off = true;
	for (uint64_t end = now + 30 * DIALER_CUT_OFF; now < end; now += 100) {
		dialer_invite(dialer, AT(1), true, now);
		run();
		if (dialer_address(dialer, seen.dial, &(struct endpoint){0}))
			dialer_ended(
			    dialer, seen.dial, &unanswered, false, now);
	}
	ATF_CHECK_MSG(seen.count >= 29 && seen.count < 100, "%u", seen.count);
	dialer_free(dialer);
}

TEST(only_recalled_address_is_being_recalled)
{
	setup();
	dialer_recall(dialer, AT(1), 7, now);
	ATF_CHECK(dialer_is_recalling(dialer, AT(1)));
	ATF_CHECK(!dialer_is_recalling(dialer, AT(2)));
	dialer_free(dialer);
}

TEST(undialled_targets_are_found_by_address_up_to_the_limit)
{
	uint32_t ids[2] = {0};

	setup();
	add(1, "10.0.0.1");
	add(2, "10.0.0.1:6783");
	dialer_targets_of(dialer, 7, AT(1), ids, 1);
	ATF_CHECK(ids[0] != 0 && ids[1] == 0);
	dialer_targets_of(dialer, 7, AT(1), ids, 2);
	ATF_CHECK_EQ(1 + 2, ids[0] + ids[1]);
	dialer_free(dialer);
}

TEST(connected_target_is_not_listed_for_removal)
{
	uint32_t id = 0;

	setup();
	add(1, "10.0.0.1");
	run();
	dialer_peer_answered(dialer, seen.dial, 7);
	dialer_connected(dialer, seen.dial);
	dialer_targets_of(dialer, 7, AT(1), &id, 1);
	ATF_CHECK_EQ(0, id);
	dialer_ended(dialer, seen.dial, &ended, false, now);
	dialer_targets_of(dialer, 7, AT(1), &id, 1);
	ATF_CHECK_EQ(1, id);
	dialer_free(dialer);
}

TEST(full_dialer_takes_no_further_address)
{
	setup();
	for (uint32_t i = 0; i < DIALER_ADDRS_MAX; i++)
		dialer_redial(dialer, AT(0x10000 + i), 7, LATER, now);
	dialer_redial(dialer, AT(1), 7, 0, now);
	dialer_invite(dialer, AT(2), true, now);
	add(1, "10.0.0.3");
	run();
	ATF_CHECK_EQ(0, seen.count);
	ATF_CHECK(!dialer_is_inviting(dialer));
	dialer_free(dialer);
}

TEST(discovered_address_displaces_only_a_less_reliable_one)
{
	setup();
	discover(DIALER_FOUND_MAX + 1);
	found[DIALER_FOUND_MAX].wait = 0;
	run();
	ATF_CHECK_EQ(0, seen.count);
	found[0] = found[DIALER_FOUND_MAX];
	view.nfound = DIALER_FOUND_MAX;
	run();
	ATF_CHECK_EQ(1, seen.count);
	ATF_CHECK(endpoint_equal(found[0].at, seen.to));
	dialer_free(dialer);
}

TEST(discovered_address_displaces_no_dial_redial_or_target)
{
	struct dialer_held inbound = {{AT(3).addr, 40000}, false, 7};
	struct endpoint at;
	uint32_t dial;

	setup();
	view.held = &inbound;
	view.nheld = 1;
	add(1, "10.0.0.3");
	dialer_redial(dialer, AT(2), 8, 1000, now);
	discover(DIALER_FOUND_MAX);
	found[0] = (struct dialer_found){AT(1)};
	run();
	ATF_REQUIRE_EQ(1, seen.count);
	dial = seen.dial;
	found[0].at = AT(4);
	run();
	ATF_REQUIRE(endpoint_equal(AT(4), seen.to));
	ATF_CHECK(dialer_address(dialer, dial, &at));
	ATF_CHECK(dialer_is_target(dialer, AT(3)));
	ATF_CHECK_EQ(1000, wait_for_dial());
	ATF_CHECK(endpoint_equal(AT(2), seen.to));
	dialer_free(dialer);
}

/*
 * Gossip names another peer at the address, but a neighbour answers there, as
 * in two sites with the same private addresses. Returns the dials in an hour.
 */
static unsigned
dials_of_a_neighbour(struct ipaddr connected_from)
{
	struct dialer_held held = {{connected_from, 40000}, false, 7};
	unsigned answered = 0;

	setup();
	discover(1);
	found[0].wait = 0;
	view.held = &held;
	view.nheld = 1;
	for (int second = 0; second < 3600; second++, now += 1000) {
		run();
		if (answered == seen.count)
			continue;
		answered = seen.count;
		dialer_peer_answered(dialer, seen.dial, 7);
		dialer_ended(dialer, seen.dial, &ended, false, now);
	}
	dialer_free(dialer);
	return answered;
}

TEST(discovered_address_of_a_neighbour_is_dialled_once)
{
	discover(1);
	ATF_CHECK_EQ(1, dials_of_a_neighbour(found[0].at.addr));
}

/* The neighbour may have moved, and left the address to the other peer. */
TEST(discovered_address_of_a_neighbour_elsewhere_is_dialled_with_backoff)
{
	const unsigned dials = dials_of_a_neighbour(AT(2).addr);

	ATF_CHECK_MSG(dials > 5 && dials < 15, "%u", dials);
}
