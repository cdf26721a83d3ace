/* Which requests "peer remove", "ip reclaim" and "leave" make, and when not. */
#include "regress/lib/test.h"
#include "regress/unit/weavectl/daemon_fixture.h"

#define ABSENT "--unreachable-for"
#define HOST3_REMOVED "unpin " ID(3) ";remove " ID(3) ";"
/* an IPv4 address as the 16 bytes of a row */
#define MAPPED(last) {[10] = 0xff, 0xff, 192, 0, 2, (last)}

TEST(host_with_key_addresses_or_book_entry_is_removed)
{
	begin();
	ADD(CTL_IPAM_PEER, ctl_ipam_peer, SAMPLE_NAME(4), "host4", 16);
	ADD(CTL_REMEMBERED, ctl_remembered, SAMPLE_NAME(5));
	/* Nothing is left of this one. */
	ADD(CTL_IPAM_PEER, ctl_ipam_peer, SAMPLE_NAME(6), "host6", 0);
	ATF_CHECK_EQ(EXIT_DONE, RUN("peer", "remove", ABSENT, "1h", "--yes"));
	ATF_CHECK_STREQ(HOST3_REMOVED
	    "reclaim " ID(4) ";remove " ID(4) ";remove " ID(5) ";",
	    played.changes);
	CHECK_LACKS(played.out, "host6");
}

TEST(reclaim_ignores_the_address_book)
{
	begin();
	ADD(CTL_REMEMBERED, ctl_remembered, SAMPLE_NAME(5));
	ATF_CHECK_EQ(EXIT_DONE, RUN("ip", "reclaim", ABSENT, "1h", "--yes"));
	ATF_CHECK_STREQ("unpin " ID(3) ";", played.changes);
	CHECK_LACKS(played.out, ID(5));
}

TEST(recently_lost_host_is_listed_but_kept)
{
	begin();
	ADD(CTL_IPAM_PEER, ctl_ipam_peer, SAMPLE_NAME(4), "host4", 16);
	ADD(CTL_ABSENCE, ctl_absence, SAMPLE_NAME(4), 3599);
	ATF_CHECK_EQ(EXIT_DONE, RUN("peer", "remove", ABSENT, "1h", "--yes"));
	ATF_CHECK_STREQ(HOST3_REMOVED, played.changes);
	CHECK_HAS(played.out, "keep   " ID(4));
	CHECK_HAS(played.out, "remove " ID(3));
	CHECK_LACKS(played.out, "host2");
}

TEST(nothing_is_asked_if_no_host_is_absent_long_enough)
{
	begin();
	ATF_CHECK_EQ(EXIT_DONE, RUN("peer", "remove", ABSENT, "2h"));
	CHECK_HAS(played.out, "No host is known to be unreachable");
	ATF_CHECK_STREQ("", played.err);
}

static void
host3_returns(void)
{
	if (played.connects == 2)
		ADD(CTL_PEER, ctl_peer, SAMPLE_NAME(3), "host3");
}

TEST(host_that_returns_during_the_prompt_is_kept)
{
	begin();
	played.typed = "y";
	played.on_connect = host3_returns;
	ATF_CHECK_EQ(EXIT_FAILED, RUN("peer", "remove", ABSENT, "1h"));
	ATF_CHECK_STREQ("", played.changes);
	CHECK_HAS(played.err, ID(3) " is skipped");
}

static void
daemon_stops(void)
{
	played.down = played.connects == 2;
}

TEST(daemon_that_stops_during_the_prompt_fails_the_command)
{
	begin();
	played.typed = "y";
	played.on_connect = daemon_stops;
	ATF_CHECK_EQ(EXIT_FAILED, RUN("peer", "remove", ABSENT, "1h"));
	CHECK_LACKS(played.err, "is skipped");
	ATF_CHECK_EQ(EXIT_FAILED, RUN("leave"));
	ATF_CHECK_EQ(0, played.requests[CTL_ERASE]);
}

TEST(refused_takeover_fails_the_removal)
{
	begin();
	ADD(CTL_IPAM_PEER, ctl_ipam_peer, SAMPLE_NAME(3), "host3", 16);
	played.refuses = CTL_RMPEER;
	ATF_CHECK_EQ(EXIT_FAILED, RUN("peer", "remove", "host3"));
	ATF_CHECK_STREQ("", played.changes);
	ATF_CHECK_EQ(EXIT_FAILED, RUN("peer", "remove", ABSENT, "1h", "--yes"));
	ATF_CHECK_STREQ("", played.changes);
}

TEST(longer_address_names_no_peer)
{
	begin();
	ADD(CTL_CONNECTION, ctl_connection, CTL_FAILED,
	    .address = "192.0.2.3:6783", .peer = SAMPLE_NAME(3));
	ATF_CHECK_EQ(EXIT_FAILED, RUN("ip", "reclaim", "192.0.2.33"));
	ATF_CHECK_STREQ("", played.changes);
}

TEST(removal_at_a_terminal_needs_consent)
{
	begin();
	played.typed = "n";
	ATF_CHECK_EQ(EXIT_FAILED, RUN("peer", "remove", "host3"));
	ATF_CHECK_STREQ("", played.changes);
	ATF_CHECK_EQ(EXIT_DONE, RUN("peer", "remove", "--yes", "host3"));
	ATF_CHECK_STREQ(HOST3_REMOVED, played.changes);
}

TEST(removal_needs_either_peers_or_a_time)
{
	begin();
	ATF_CHECK_EQ(EXIT_USAGE, RUN("peer", "remove", "--yes"));
	ATF_CHECK_EQ(EXIT_USAGE, RUN("peer", "remove", "--force", "host3"));
	ATF_CHECK_EQ(0, played.connects);
	ATF_CHECK_EQ(EXIT_FAILED, RUN("ip", "reclaim", long_word()));
	ATF_CHECK_STREQ("", played.changes);
}

TEST(removal_with_host_ranges_names_the_remaining_step)
{
	begin();
	ADD(CTL_RANGES, ctl_ranges, 1);
	ATF_CHECK_EQ(EXIT_DONE, RUN("peer", "remove", "host3"));
	CHECK_HAS(played.err, "delete the lines of host3 from host-ranges");
}

/* The address book is a better source than an inbound connection. */
TEST(removal_carries_the_best_address)
{
	begin();
	ADD(CTL_CONNECTION, ctl_connection, CTL_FAILED,
	    .address = "192.0.2.9:40000", .peer = SAMPLE_NAME(3));
	ATF_CHECK_EQ(EXIT_DONE, RUN("peer", "remove", "host3"));
	ATF_CHECK(played.removal.addr[15] == 9 && played.removal.port == 6783);
	ADD(CTL_REMEMBERED, ctl_remembered, SAMPLE_NAME(3), MAPPED(3));
	ADD(CTL_CONNECTION, ctl_connection, CTL_FAILED, .outbound = 1,
	    .address = "host3.example", .peer = SAMPLE_NAME(3));
	ATF_CHECK_EQ(EXIT_DONE, RUN("peer", "remove", "host3"));
	ATF_CHECK(played.removal.addr[15] == 3 && played.removal.port == 6783);
}

TEST(port_must_match_if_it_is_given)
{
	begin();
	ADD(CTL_REMEMBERED, ctl_remembered, SAMPLE_NAME(3), MAPPED(3));
	ADD(CTL_CONNECTION, ctl_connection, CTL_FAILED,
	    .address = "192.0.2.9:7000", .peer = SAMPLE_NAME(3));
	ATF_CHECK_EQ(EXIT_DONE, RUN("peer", "remove", "192.0.2.3"));
	ATF_CHECK_EQ(EXIT_FAILED, RUN("peer", "remove", "192.0.2.3:7000"));
	ATF_CHECK_EQ(EXIT_DONE, RUN("peer", "remove", "192.0.2.9"));
	ATF_CHECK_EQ(EXIT_DONE, RUN("peer", "remove", "192.0.2.9:7000"));
	ATF_CHECK_EQ(EXIT_FAILED, RUN("peer", "remove", "192.0.2.9:7001"));
}

TEST(leave_repeats_the_erasure_only_while_netcfg_is_unavailable)
{
	static const struct {
		enum cause refusal;
		unsigned tries;
	} cases[] = {{CAUSE_NETCFG_BUSY, 30}, {CAUSE_NETCFG_ENDED, 30},
	    {CAUSE_DENIED, 1}};

	begin();
	played.refuses = CTL_ERASE;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		played.refusal = cases[i].refusal;
		ATF_CHECK_EQ(EXIT_FAILED, RUN("leave"));
		ATF_CHECK_EQ(cases[i].tries, played.requests[CTL_ERASE]);
		ATF_CHECK_STREQ("weavectl: refused\n", played.err);
	}
	ADD(CTL_IPAM, ctl_ipam, CTL_IPAM_READY);
	ATF_CHECK_EQ(EXIT_FAILED, RUN("leave"));
	CHECK_HAS(played.err, "run weavectl leave again");
}

TEST(leave_erases_nothing_without_the_status)
{
	begin();
	played.refuses = CTL_SHOW;
	ATF_CHECK_EQ(EXIT_FAILED, RUN("leave"));
	ATF_CHECK_EQ(0, played.requests[CTL_ERASE]);
	played.down = true;
	ATF_CHECK_EQ(EXIT_FAILED, RUN("leave"));
	ATF_CHECK_STREQ(NOT_RUNNING, played.err);
}

TEST(leave_prints_no_text_with_json)
{
	begin();
	played.json = true;
	ATF_CHECK_EQ(EXIT_DONE, RUN("leave"));
	ATF_CHECK_EQ(1, played.requests[CTL_ERASE]);
	ATF_CHECK_STREQ("", played.out);
}

static bool
send_answers(uint32_t type, const void *data, ctlclient_row row, void *arg)
{
	static const struct ctl_removal_host answers[] = {{SAMPLE_NAME(1)},
	    {SAMPLE_NAME(2), CTL_REMOVAL_KEY | CTL_REMOVAL_NODE},
	    {SAMPLE_NAME(4), CTL_REMOVAL_KEY}};

	for (size_t i = 0; type == CTL_REMOVAL && i < NROWS(answers); i++)
		row(arg, CTL_REMOVAL_HOST, &answers[i], sizeof(*answers));
	return true;
}

TEST(removal_says_what_is_left_to_do_on_which_host)
{
	begin();
	played.on_request = send_answers;
	ADD(CTL_CONNECTION, ctl_connection, CTL_FAILED, .outbound = 1,
	    .peer = SAMPLE_NAME(4), .address = "192.0.2.4:6783");
	ATF_CHECK_EQ(EXIT_DONE, RUN("peer", "remove", "--yes", "host3"));
	ATF_CHECK_EQ(0, played.removal.port);
	CHECK_HAS(played.out, "forgotten on 1 of 3");
	CHECK_HAS(played.out, "left to do on host2: the cluster still");
	CHECK_HAS(played.out, "left to do on host2, " ID(4) ": its key");
	ATF_CHECK_EQ(3, occurrences(played.out, "\n"));
}

TEST(address_names_only_the_host_that_was_there)
{
	begin();
	ADD(CTL_REMEMBERED, ctl_remembered, SAMPLE_NAME(3), MAPPED(3));
	ADD(CTL_REMEMBERED, ctl_remembered, SAMPLE_NAME(2), MAPPED(2));
	ADD(CTL_CONNECTION, ctl_connection, CTL_FAILED, .outbound = 1,
	    .peer = SAMPLE_NAME(3), .address = "192.0.2.33:7000");
	ATF_CHECK_EQ(EXIT_DONE, RUN("peer", "trust", "192.0.2.33"));
	ATF_CHECK_STREQ("unpin " ID(3) ";", played.changes);
	ATF_CHECK_EQ(EXIT_DONE, RUN("peer", "remove", "--yes", "192.0.2.3"));
	ATF_CHECK_STREQ(HOST3_REMOVED, played.changes);
	/* The address that we have dialled is better than that of the book. */
	ATF_CHECK_EQ(7000, played.removal.port);

	ATF_CHECK_EQ(EXIT_DONE, RUN("ip", "reclaim", "192.0.2.33"));
	CHECK_HAS(played.changes, "reclaim " ID(3) ";");
	played.refuses = CTL_SHOW;
	ATF_CHECK_EQ(EXIT_FAILED, RUN("ip", "reclaim", "192.0.2.33"));
	ATF_CHECK_STREQ("weavectl: refused\n", played.err);
}

TEST(of_two_namesakes_only_a_single_dead_one_is_removed)
{
	begin();
	ADD(CTL_HOST, ctl_host, SAMPLE_NAME(4), 3, .state = CTL_HOST_SAME,
	    .nickname = "host2");
	ATF_CHECK_EQ(EXIT_DONE, RUN("peer", "remove", "--yes", "host2"));
	CHECK_HAS(played.changes, "remove " ID(4));
	ADD(CTL_HOST, ctl_host, SAMPLE_NAME(5), 4, .state = CTL_HOST_SAME,
	    .nickname = "host2");
	ATF_CHECK_EQ(EXIT_FAILED, RUN("peer", "remove", "--yes", "host2"));
	ATF_CHECK_STREQ("", played.changes);
}

TEST(leave_asks_only_if_question_and_answer_are_on_a_terminal)
{
	static const int redirected[] = {STDIN_FILENO, STDERR_FILENO, -1};

	begin();
	played.typed = "n";
	played.refuses = CTL_ERASE;
	for (size_t i = 0; i < NROWS(redirected); i++) {
		played.redirected = redirected[i];
		RUN("leave");
		ATF_CHECK_EQ(redirected[i] != -1, played.requests[CTL_ERASE]);
	}
	RUN("leave", "--yes");
	ATF_CHECK_EQ(1, played.requests[CTL_ERASE]);
}
