/*
 * The dialer, which connects to configured and discovered peers, under a fake
 * clock.
 */
#include "regress/unit/engine/mesh/dialer/dialer_fixture.h"

static void
keep_row(void *arg, const struct dialer_row *row)
{
	*(struct dialer_row *)arg = *row;
}

TEST(target_gets_default_port)
{
	setup();
	add(1, "10.0.0.1");
	run();
	ATF_CHECK_EQ(1, seen.count);
	ATF_CHECK_EQ(PORT, seen.to.port);
	ATF_CHECK(seen.direct);
	ATF_CHECK(dialer_may_introduce(dialer, seen.dial, 7));
	add(2, "10.0.0.2:77");
	run();
	ATF_CHECK_EQ(2, seen.count);
	ATF_CHECK_EQ(77, seen.to.port);
	dialer_free(dialer);
}

/* The line of a host without a neighbour may come up at any time. */
TEST(isolated_host_retries_often)
{
	const struct reason unanswered = {CAUSE_DIAL},
			    refused = {CAUSE_PASSWORD};
	uint64_t next, waited = 0;

	setup();
	view.cut_off = true;
	add(1, "peer.example");
	for (unsigned i = 1; i < 30; i++) {
		run();
		ATF_REQUIRE_EQ(i, seen.lookups);
		dialer_resolved(dialer, 1, NULL, 0, "no answer", now);
		ATF_REQUIRE((next = run()) <= now + DIALER_CUT_OFF);
		now = next;
	}
	dialer_target_remove(dialer, 1);
	add(2, "10.0.0.1");
	for (unsigned i = 0; i < 30; i++) {
		ATF_REQUIRE((waited = wait_for_dial()) <= DIALER_CUT_OFF);
		dialer_ended(dialer, seen.dial, &unanswered, false, now);
	}
	ATF_CHECK(waited >= DIALER_CUT_OFF / 2);

	/* A peer that refuses us is reached, so haste would not help. */
	wait_for_dial();
	dialer_ended(dialer, seen.dial, &refused, false, now);
	ATF_CHECK(wait_for_dial() > 60000);
	dialer_free(dialer);
}

TEST(backoff_grows_to_its_limit)
{
	uint64_t interval = DIALER_BACKOFF_FIRST, waited;
	unsigned i;

	setup();
	add(1, "10.0.0.1");
	run();
	for (i = 0; i < 30; i++) {
		dialer_ended(dialer, seen.dial, &ended, false, now);
		waited = wait_for_dial();
		ATF_CHECK(waited >= interval / 2);
		ATF_CHECK(waited < interval / 2 + interval);
		interval = interval * 3 / 2;
		if (interval > DIALER_BACKOFF_MAX)
			interval = DIALER_BACKOFF_MAX;
	}
	ATF_CHECK_EQ(31, seen.count);
	dialer_free(dialer);
}

TEST(refusal_tries_second_password_at_once)
{
	uint64_t interval = DIALER_BACKOFF_FIRST, waited;

	setup();
	add(1, "10.0.0.1");
	run();
	for (unsigned i = 0; i < 5; i++) {
		ATF_CHECK(!dialer_is_second(dialer, seen.dial));
		dialer_refused(dialer, seen.dial, &ended, now);
		ATF_CHECK_EQ(0, wait_for_dial());
		ATF_CHECK(dialer_is_second(dialer, seen.dial));
		dialer_refused(dialer, seen.dial, &ended, now);
		waited = wait_for_dial();
		ATF_CHECK(waited >= interval / 2);
		ATF_CHECK(waited < interval / 2 + interval);
		interval = interval * 3 / 2;
	}
	/*
	 * If the second password fails for a reason other than a refusal, the
	 * first one is tried again.
	 */
	dialer_refused(dialer, seen.dial, &ended, now);
	wait_for_dial();
	dialer_ended(dialer, seen.dial, &ended, false, now);
	wait_for_dial();
	ATF_CHECK(!dialer_is_second(dialer, seen.dial));
	/*
	 * The first password is also tried again when a connection that was
	 * made with the second one has ended.
	 */
	dialer_refused(dialer, seen.dial, &ended, now);
	wait_for_dial();
	dialer_connected(dialer, seen.dial);
	dialer_ended(dialer, seen.dial, &ended, false, now);
	wait_for_dial();
	ATF_CHECK(!dialer_is_second(dialer, seen.dial));
	dialer_free(dialer);
}

TEST(lasting_connection_resets_backoff)
{
	unsigned i;

	setup();
	add(1, "10.0.0.1");
	run();
	for (i = 0; i < 10; i++) {
		dialer_ended(dialer, seen.dial, &ended, false, now);
		wait_for_dial();
	}
	dialer_connected(dialer, seen.dial);
	now += DIALER_RESET_AFTER + 1;
	dialer_ended(dialer, seen.dial, &ended, false, now);
	ATF_CHECK_EQ(0, wait_for_dial());
	dialer_free(dialer);
}

TEST(abandoned_target_is_dialled_only_if_added_again)
{
	setup();
	add(1, "10.0.0.1");
	run();
	dialer_ended(dialer, seen.dial, &ended, true, now);
	now += 86400000;
	ATF_CHECK_EQ(DIALER_NEVER, run());
	ATF_CHECK_EQ(1, seen.count);
	add(1, "10.0.0.1");
	run();
	ATF_CHECK_EQ(2, seen.count);
	dialer_free(dialer);
}

/*
 * A target that was given without a port is not dialled while we have a
 * connection that a peer opened from the target's IP address.
 */
TEST(inbound_connection_satisfies_target)
{
	struct dialer_held held = {{IPADDR4(0x0a000001), 40000}, false, 7};

	setup();
	view.held = &held;
	view.nheld = 1;
	add(1, "10.0.0.1");
	run();
	ATF_CHECK_EQ(0, seen.count);
	add(2, "10.0.0.1:6783");
	run();
	ATF_CHECK_EQ(1, seen.count);
	dialer_ended(dialer, seen.dial, &ended, false, now);
	dialer_target_remove(dialer, 2);
	view.nheld = 0;
	wait_for_dial();
	ATF_CHECK_EQ(2, seen.count);
	dialer_free(dialer);
}

/*
 * The peer is connected from another address. The configured address is still
 * tried from time to time, because another host may have it now.
 */
TEST(old_address_of_connected_peer_is_still_tried)
{
	struct dialer_held held = {{IPADDR4(0x0a000002), 40000}, false, 7};
	struct dialer_row row = {.state = CTL_STATE_MAX};
	uint64_t wait = DIALER_IDENTIFY_FIRST;

	setup();
	add(1, "10.0.0.1");
	run();
	ATF_CHECK(!dialer_is_identifying(dialer, seen.to));
	dialer_peer_answered(dialer, seen.dial, 7);
	dialer_connected(dialer, seen.dial);
	dialer_ended(dialer, seen.dial, &ended, false, now);
	view.held = &held;
	view.nheld = 1;
	for (unsigned i = 0; i < 10; i++) {
		ATF_CHECK_EQ(wait, wait_for_dial());
		ATF_CHECK(dialer_is_identifying(dialer, seen.to));
		ATF_CHECK(dialer_may_introduce(dialer, seen.dial, 7));
		run();
		dialer_peer_answered(dialer, seen.dial, 7);
		dialer_ended(dialer, seen.dial, &ended, false, now);
		wait = wait * 2 < DIALER_IDENTIFY_LARGEST
		    ? wait * 2
		    : DIALER_IDENTIFY_LARGEST;
		dialer_show(dialer, keep_row, &row, now);
		ATF_CHECK_EQ(CTL_STATE_MAX, row.state);
	}
	view.nheld = 0;
	ATF_CHECK_EQ(0, wait_for_dial());
	ATF_CHECK(!dialer_is_identifying(dialer, seen.to));
	dialer_free(dialer);
}

TEST(connected_address_is_not_dialled)
{
	struct dialer_held held = {{IPADDR4(0x0a000001), PORT}, true, 7};

	setup();
	view.held = &held;
	view.nheld = 1;
	add(1, "10.0.0.1:6783");
	run();
	ATF_CHECK_EQ(0, seen.count);
	dialer_free(dialer);
}

TEST(discovered_peer_is_dialled_while_listed)
{
	struct dialer_found found[] = {{{IPADDR4(0x0a000001), PORT}},
	    {{IPADDR4(0x7f000001), PORT}}, {{IPADDR4(0xe0000001), PORT}},
	    {{IPADDR4(0), PORT}}, {{IPADDR4(0xffffffff), PORT}},
	    {{IPADDR4(0xa9fe0001), PORT}}, {{IPADDR4(0x0a000002), 0}}};

	setup();
	view.found = found;
	view.nfound = sizeof(found) / sizeof(found[0]);
	run();
	ATF_CHECK_EQ(1, seen.count);
	ATF_CHECK_EQ(0x0a000001, ipaddr_ipv4(seen.to.addr));
	ATF_CHECK(!seen.direct);
	ATF_CHECK(!dialer_may_introduce(dialer, seen.dial, 7));
	dialer_ended(dialer, seen.dial, &ended, false, now);
	view.nfound = 0;
	ATF_CHECK_EQ(DIALER_NEVER, run());
	dialer_free(dialer);
}

/*
 * The dialer waits for the time in the field "wait" before it first dials a
 * discovered address. Meanwhile the status does not show the address.
 */
TEST(discovered_address_waits_before_dial)
{
	struct dialer_found found = {{IPADDR4(0x0a000001), PORT}, 7, 1000};
	struct dialer_row row = {.state = CTL_STATE_MAX};
	uint64_t waited;

	setup();
	view.found = &found;
	view.nfound = 1;
	run();
	dialer_show(dialer, keep_row, &row, now);
	ATF_CHECK_EQ(CTL_STATE_MAX, row.state);
	waited = wait_for_dial();
	ATF_CHECK(waited >= 1000 && waited <= 1000 + DIALER_GROUP);
	dialer_free(dialer);
}

/*
 * In a mesh larger than the connection limit, the dialer dials at most
 * view.seek discovered addresses at a time. A direct peer counts towards this
 * number only if its address has also been discovered.
 */
TEST(discovered_dials_are_limited)
{
	static struct dialer_found found[20];

	setup();
	for (uint32_t i = 0; i < 20; i++)
		found[i].at = (struct endpoint){IPADDR4(0x0a000100 + i), PORT};
	view.found = found;
	view.nfound = 20;
	view.seek = 3;
	add(1, "10.0.0.1");
	add(2, "10.0.1.0");
	run();
	ATF_CHECK_EQ(1 + 3, seen.count);
	dialer_ended(dialer, seen.dial, &ended, false, now);
	run();
	ATF_CHECK_EQ(1 + 4, seen.count);
	dialer_connected(dialer, seen.dial);
	view.seek = 2;
	run();
	ATF_CHECK_EQ(1 + 4, seen.count);
	dialer_free(dialer);
}

/*
 * If we have enough connections, we do not dial a peer that is known to be in
 * the mesh, not even one that the operator told us to dial.
 */
TEST(known_peer_is_not_dialled_at_limit)
{
	struct dialer_found found = {
	    {IPADDR4(0x0a000001), PORT}, 7, DIALER_IDLE};

	setup();
	view.found = &found;
	view.nfound = 1;
	view.seek = 0;
	add(1, "10.0.0.1");
	ATF_CHECK_EQ(DIALER_NEVER, run());
	ATF_CHECK_EQ(0, seen.count);
	view.nfound = 0;
	run();
	ATF_CHECK_EQ(1, seen.count);
	dialer_free(dialer);
}

/*
 * While a host connects to us, we do not dial its address. If its connection
 * never comes up, we dial after all.
 */
TEST(inbound_attempt_defers_dial)
{
	struct dialer_held held = {{IPADDR4(0x0a000001), 40000}, false, 0};

	setup();
	view.held = &held;
	view.nheld = 1;
	add(1, "10.0.0.1");
	ATF_CHECK_EQ(DIALER_YIELD * DIALER_YIELDS_MAX, wait_for_dial());
	dialer_free(dialer);
}

TEST(concurrent_attempts_are_limited)
{
	static struct dialer_found found[200];
	size_t i;

	setup();
	for (i = 0; i < 200; i++) {
		found[i].at.addr = ipaddr_from_ipv4(0x0a000100 + (uint32_t)i);
		found[i].at.port = PORT;
	}
	view.found = found;
	view.nfound = 200;
	run();
	ATF_CHECK_EQ(DIALER_DIALS_MAX, seen.count);
	dialer_ended(dialer, seen.dial, &ended, false, now);
	run();
	ATF_CHECK_EQ(DIALER_DIALS_MAX + 1, seen.count);
	dialer_free(dialer);

	setup();
	view.full = true;
	view.limit = 5;
	add(1, "10.0.0.1");
	run();
	ATF_CHECK_EQ(0, seen.count);
	dialer_free(dialer);

	/*
	 * When the connection limit is reached, a direct peer is still dialled
	 * if another connection can be given up for it.
	 */
	setup();
	view.full = view.may_shed = true;
	add(1, "10.0.0.1");
	run();
	ATF_CHECK_EQ(1, seen.count);
	dialer_free(dialer);
}

/*
 * However many addresses come from gossip, they must not crowd out the
 * operator's peers.
 */
TEST(discovered_addresses_leave_room_for_targets)
{
	static struct dialer_found found[DIALER_ADDRS_MAX];
	size_t i;

	setup();
	for (i = 0; i < DIALER_ADDRS_MAX; i++) {
		found[i].at.addr = ipaddr_from_ipv4(0x0a010000 + (uint32_t)i);
		found[i].at.port = PORT;
	}
	view.found = found;
	view.nfound = DIALER_ADDRS_MAX;
	run();
	dialer_ended(dialer, seen.dial, &ended, false, now);
	add(1, "10.0.0.1");
	run();
	ATF_CHECK(seen.direct);
	ATF_CHECK_EQ(0x0a000001, ipaddr_ipv4(seen.to.addr));
	dialer_free(dialer);
}

/*
 * A target's name can have several addresses. The target counts as this node
 * only if all of them are this node's.
 */
TEST(target_is_self_only_with_all_addresses)
{
	struct ipaddr addrs[] = {IPADDR4(0x0a000001), IPADDR4(0x0a000002)};

	setup();
	add(9, "all.example");
	run();
	dialer_resolved(dialer, 9, addrs, 2, NULL, now);
	run();
	ATF_REQUIRE_EQ(2, seen.count);
	dialer_ended(dialer, seen.dial, &ended, true, now);
	ATF_CHECK_EQ(0, dialer_count_self_targets(dialer));
	dialer_ended(dialer, seen.dial - 1, &ended, true, now);
	ATF_CHECK_EQ(1, dialer_count_self_targets(dialer));
	dialer_free(dialer);

	/*
	 * /etc/hosts may have a loopback address for the host's own name, so a
	 * loopback address is ignored.
	 */
	setup();
	add(9, "own.example");
	run();
	addrs[0] = ipaddr_from_ipv4(0x7f000101);
	dialer_resolved(dialer, 9, addrs, 2, NULL, now);
	run();
	ATF_CHECK_EQ(0, dialer_count_self_targets(dialer));
	dialer_ended(dialer, seen.dial - !ipaddr_equal(seen.to.addr, addrs[1]),
	    &ended, true, now);
	ATF_CHECK_EQ(1, dialer_count_self_targets(dialer));
	dialer_free(dialer);
}

TEST(name_is_resolved_before_each_dial)
{
	struct ipaddr addrs[] = {IPADDR4(0x0a000001), IPADDR4(0x0a000002)};

	setup();
	add(9, "node.example:77");
	run();
	ATF_CHECK_EQ(0, seen.count);
	ATF_CHECK_EQ(1, seen.lookups);
	ATF_CHECK_EQ(9, seen.target);
	ATF_CHECK_STREQ("node.example", seen.host);
	dialer_resolved(dialer, 9, addrs, 1, NULL, now);
	run();
	ATF_CHECK_EQ(1, seen.count);
	ATF_CHECK_EQ(77, seen.to.port);

	/* The next dial looks up the name again and uses the new address. */
	dialer_ended(dialer, seen.dial, &ended, false, now);
	now += 10000;
	run();
	ATF_CHECK_EQ(2, seen.lookups);
	ATF_CHECK_EQ(1, seen.count);
	dialer_resolved(dialer, 9, addrs + 1, 1, NULL, now);
	run();
	ATF_CHECK_EQ(2, seen.count);
	ATF_CHECK_EQ(0x0a000002, ipaddr_ipv4(seen.to.addr));

	/* If the lookup fails, the previous address is used. */
	dialer_ended(dialer, seen.dial, &ended, false, now);
	now += 10000;
	run();
	ATF_CHECK_EQ(3, seen.lookups);
	dialer_resolved(dialer, 9, NULL, 0, "timeout", now);
	run();
	ATF_CHECK_EQ(3, seen.count);
	dialer_free(dialer);
}

TEST(failed_lookup_is_retried_after_backoff)
{
	uint64_t next;

	setup();
	add(9, "node.example");
	run();
	dialer_resolved(dialer, 9, NULL, 0, "no such name", now);
	next = run();
	ATF_CHECK_EQ(1, seen.lookups);
	ATF_CHECK(next >= now + DIALER_BACKOFF_FIRST / 2 && next < now + 3000);
	now = next;
	run();
	ATF_CHECK_EQ(2, seen.lookups);
	dialer_free(dialer);
}

TEST(redial_is_skipped_if_peer_connects)
{
	struct endpoint at = {IPADDR4(0x0a000005), PORT};
	struct dialer_held held = {{IPADDR4(0x0a000005), 40000}, false, 7};

	setup();
	dialer_redial(dialer, at, 7, 20, now);
	ATF_CHECK_EQ(now + 20, run());
	ATF_CHECK_EQ(0, seen.count);
	now += 20;
	run();
	ATF_CHECK_EQ(1, seen.count);
	ATF_CHECK(dialer_may_introduce(dialer, seen.dial, 7));
	ATF_CHECK(!dialer_may_introduce(dialer, seen.dial, 8));
	dialer_ended(dialer, seen.dial, &ended, false, now);
	ATF_CHECK_EQ(DIALER_NEVER, run());

	/* There is no redial if the peer has connected in the meantime. */
	now += 60000;
	dialer_redial(dialer, at, 7, 20, now);
	view.held = &held;
	view.nheld = 1;
	now += 20;
	run();
	ATF_CHECK_EQ(1, seen.count);
	dialer_free(dialer);
}

/* After a change of the network, a direct peer is dialled without a pause. */
TEST(network_change_resets_backoff)
{
	const struct reason failures[] = {{CAUSE_PASSWORD}, {CAUSE_DIAL}};

	for (unsigned i = 0; i < 2; i++) {
		setup();
		ATF_REQUIRE_EQ(
		    0, dialer_target_add(dialer, 1, "10.0.0.5", now));
		run();
		dialer_ended(dialer, seen.dial, &failures[i], false, now);
		dialer_retry_unanswered(dialer, now);
		run();
		ATF_CHECK_EQ(1 + i, seen.count);
		dialer_free(dialer);
	}
}

/*
 * A peer that was connected is dialled again and again while it restarts. These
 * attempts end after a failure that a restart does not explain.
 */
TEST(restarting_peer_is_redialled)
{
	const struct reason refused = {CAUSE_DIAL, "connection refused"};
	struct endpoint at = {IPADDR4(0x0a000005), PORT};
	uint64_t lost;
	unsigned i;

	setup();
	add(1, "10.0.0.5");
	run();
	dialer_connected(dialer, seen.dial);
	now += 100000;
	lost = now;
	dialer_ended(dialer, seen.dial, &ended, false, now);
	dialer_redial(dialer, at, 7, 20, now);
	ATF_CHECK_EQ(20, wait_for_dial());
	for (i = 0; now < lost + 1000; i++) {
		dialer_ended(dialer, seen.dial, &refused, false, now);
		wait_for_dial();
	}
	ATF_CHECK_MSG(i >= 3 && i <= 8, "%u dials in a second", i);
	dialer_ended(dialer, seen.dial, &ended, false, now);
	ATF_CHECK(wait_for_dial() >= DIALER_BACKOFF_FIRST / 2);
	dialer_free(dialer);
}

/*
 * For a target without a connection, the status shows the time since the last
 * connection was lost or, if there was none, since the target was added.
 */
TEST(status_shows_time_since_last_connection)
{
	struct dialer_row row = {.state = CTL_STATE_MAX};

	setup();
	add(1, "10.0.0.1");
	run();
	dialer_ended(dialer, seen.dial, &ended, false, now);
	now += 5000;
	dialer_show(dialer, keep_row, &row, now);
	ATF_CHECK_EQ(CTL_FAILED, row.state);
	ATF_CHECK_EQ(5, row.age);
	wait_for_dial();
	dialer_connected(dialer, seen.dial);
	now += 100000;
	dialer_ended(dialer, seen.dial, &ended, false, now);
	now += 3000;
	dialer_show(dialer, keep_row, &row, now);
	ATF_CHECK_EQ(3, row.age);
	dialer_free(dialer);
}

/*
 * A target's dial fails, then the target connects to this host. If that
 * connection is lost later, the status shows neither the time nor the cause of
 * the failed dial.
 */
TEST(inbound_connection_clears_dial_failure)
{
	struct dialer_held held = {{IPADDR4(0x0a000001), 50000}, false, 7};
	struct dialer_row row = {.state = CTL_STATE_MAX};

	setup();
	add(1, "10.0.0.1");
	run();
	dialer_ended(dialer, seen.dial, &ended, false, now);
	view.held = &held;
	view.nheld = 1;
	now += 1000;
	run();
	dialer_show(dialer, keep_row, &row, now);
	ATF_CHECK_EQ(CTL_STATE_MAX, row.state);
	now += 100000;
	view.nheld = 0;
	run();
	now += 2000;
	dialer_show(dialer, keep_row, &row, now);
	ATF_CHECK_EQ(2, row.age);
	ATF_CHECK_EQ(CAUSE_NONE, row.reason->cause);
	dialer_free(dialer);
}

TEST(malformed_targets_are_refused)
{
	setup();
	ATF_CHECK_EQ(-1, dialer_target_add(dialer, 1, "", now));
	ATF_CHECK_EQ(-1, dialer_target_add(dialer, 1, "host:0", now));
	ATF_CHECK_EQ(-1, dialer_target_add(dialer, 1, "host:70000", now));
	ATF_CHECK_EQ(-1, dialer_target_add(dialer, 1, ":5", now));
	ATF_CHECK_EQ(0, dialer_target_count(dialer));
	dialer_free(dialer);
}

/*
 * The IPv6 address of a name waits for its IPv4 address, and rests while that
 * one is connected.
 */
TEST(ipv6_address_waits_for_ipv4)
{
	struct ipaddr addrs[] = {{{0xfd, [15] = 1}}, IPADDR4(0x0a000001)};
	struct dialer_held held = {
	    .remote = {addrs[1], PORT}, .outbound = true, .peer = 7};

	setup();
	add(9, "both");
	run();
	dialer_resolved(dialer, 9, addrs, 2, NULL, now);
	ATF_CHECK_EQ(now + DIALER_IPV6_WAIT, run());
	ATF_CHECK(seen.count == 1 && ipaddr_is_ipv4(seen.to.addr));
	view.held = &held;
	view.nheld = 1;
	now += DIALER_IPV6_WAIT;
	run();
	ATF_CHECK_EQ(1, seen.count);
	view.nheld = 0;
	run();
	ATF_CHECK(seen.count == 2 && ipaddr_is_ipv6(seen.to.addr));
	dialer_free(dialer);
}

TEST(invitation_ends_by_itself)
{
	const struct endpoint at = {IPADDR4(0x0a000005), PORT};
	struct dialer_row row = {0};

	setup();
	for (int anybody = 0; anybody < 2; anybody++) {
		dialer_invite(dialer, at, anybody, now);
		ATF_CHECK_EQ(now + CTL_INVITE_MS, run());
		ATF_CHECK(dialer_is_inviting(dialer));
		ATF_CHECK_EQ(
		    anybody, dialer_may_introduce(dialer, seen.dial, 7));
		now += CTL_INVITE_MS;
		run();
		dialer_show(dialer, keep_row, &row, now);
		ATF_CHECK_STREQ("", row.address);
		dialer_ended(dialer, seen.dial, &ended, false, now);
		ATF_CHECK_EQ(DIALER_NEVER, run());
	}
	ATF_CHECK_EQ(2, seen.count);
	dialer_free(dialer);
}

TEST(invitation_ends_with_the_connection)
{
	const struct endpoint at = {IPADDR4(0x0a000005), PORT};

	setup();
	dialer_invite(dialer, at, true, now);
	run();
	dialer_connected(dialer, seen.dial);
	dialer_invite(dialer, at, true, now);
	dialer_ended(dialer, seen.dial, &ended, false, now);
	ATF_CHECK_EQ(DIALER_NEVER, run());
	dialer_free(dialer);
}

TEST(target_belongs_to_the_peer_that_the_book_had_there)
{
	const struct endpoint at = {IPADDR4(0x0a000005), PORT};
	uint32_t id = 0;

	setup();
	add(1, "10.0.0.5");
	run();
	dialer_remember(dialer, at, 7);
	dialer_targets_of(dialer, 8, at, &id, 1);
	ATF_CHECK_EQ(0, id);
	dialer_targets_of(dialer, 7, (struct endpoint){0}, &id, 1);
	ATF_CHECK_EQ(1, id);
	dialer_free(dialer);
}
