/* "weavectl join": a new host, and a member that has missed a rotation. */
#include <signal.h>

#include "regress/unit/weavectl/setup/host_fixture.h"
#include "weavectl/setup/setup.h"

#define FIRST "192.0.2.1:6783"
#define SECOND "192.0.2.2:6783"
#define ELSEWHERE "198.51.100.1:6783"

static void
paste(const char *text)
{
	int fd;

	put_file("input", "w", text);
	ATF_REQUIRE((fd = open("input", O_RDONLY)) != -1);
	ATF_REQUIRE(dup2(fd, STDIN_FILENO) != -1 && close(fd) == 0);
}

/* Joins with a token for FIRST and SECOND, whose password is "new". */
static int
join(const char *address)
{
	struct token token = {
	    .values = {"6783", "10.48.0.0/12"}, .password = "new"};
	char text[TOKEN_MAX];

	ATF_REQUIRE(token_add_host(&token, FIRST));
	ATF_REQUIRE(token_add_host(&token, SECOND));
	token_format(&token, text);
	paste(text);
	return RUN("join", address);
}

static void
save_address_book(void)
{
	put_file("state/address-book", "w", "\njoined\nhost " FIRST "\n");
}

static void
member(const char *password)
{
	running_host(password);
	save_address_book();
}

static void
both_fail(enum cause cause)
{
	host.dials[0] = (struct dial){FIRST, CTL_FAILED, cause};
	host.dials[1] = (struct dial){SECOND, CTL_FAILED, cause};
}

static void
save_after_a_second(void)
{
	if (host.now == 1000)
		save_address_book();
}

TEST(new_host_joins_and_waits_for_its_address_book)
{
	new_host();
	host.dials[0] = (struct dial){FIRST};
	host.on_pause = save_after_a_second;
	ATF_CHECK_EQ(EXIT_DONE, join(NULL));
	CHECK_TEXT(
	    CONF_BEFORE "\nipalloc-range: 10.48.0.0/12\n", contents(CONF));
	CHECK_TEXT("new\n", contents(PASSWORD));
	ATF_CHECK(service_owns_password(PASSWORD));
	CHECK_HAS(host.orders, "invite anybody at " FIRST);
	CHECK_HAS(host.orders, ";enable;");
	ATF_CHECK_EQ(1000, host.now);
	CHECK_TEXT("", printed.out);

	/* The same command again changes nothing. */
	put_file("socket", "w", "");
	host.terminal = true;
	host.orders[0] = '\0';
	ATF_CHECK_EQ(EXIT_DONE, join(NULL));
	CHECK_LACKS(host.orders, "restart");
	CHECK_LACKS(host.orders, "invite");
	CHECK_TEXT("", printed.out);
	CHECK_HAS(printed.err, "nothing changed");
}

TEST(failed_step_undoes_the_join_until_the_host_is_connected)
{
	static const struct {
		const char *step;
		bool joins;
	} rows[] = {
	    {"check"}, {"restart"}, {"invite"}, {"show"}, {"enable", true}};

	for (size_t i = 0; i < NROWS(rows); i++) {
		int result;

		new_host();
		host.dials[0] = (struct dial){FIRST};
		host.refused = rows[i].step;
		result = join(NULL);
		if (rows[i].joins) {
			ATF_CHECK_EQ(EXIT_DONE, result);
			ATF_CHECK(
			    host.running && service_owns_password(PASSWORD));
		} else
			check_undone(result);
	}
}

TEST(bad_input_changes_nothing)
{
	static char overlong[CTL_TEXT_MAX + 16] = "192.0.2.1:";

	new_host();
	paste("hello\n");
	check_undone(RUN("join"));
	CHECK_HAS(printed.err, "no join token");
	check_undone(join("nobody.test"));
	CHECK_HAS(printed.err, "nobody.test is no address");

	new_host();
	put_file(PASSWORD, "w", "\n");
	ATF_CHECK_EQ(EXIT_FAILED, join(NULL));
	CHECK_TEXT(
	    "weavectl: " PASSWORD ": has no usable password\n", printed.err);
	CHECK_TEXT("\n", contents(PASSWORD));

	/* An argument that is too long for a target is not cut. */
	new_host();
	host.dials[0] = (struct dial){FIRST};
	snprintf(
	    overlong, sizeof(overlong), "member.test:%0*d", CTL_TEXT_MAX, 6783);
	ATF_CHECK_EQ(EXIT_DONE, join(overlong));
	CHECK_HAS(printed.err, "too long");
	CHECK_LACKS(host.orders, "target");
}

TEST(only_a_name_becomes_a_target)
{
	static const struct {
		const char *argument, *target;
		struct dial dials[2];
	} rows[] = {
	    {NULL, NULL, {{FIRST}}},
	    {FIRST, NULL, {{FIRST}}},
	    {"member.test", "target member.test", {{FIRST}}},
	    {"member.test", "target member.test",
		{{"192.0.2.1:40000", .inbound = true}}},
	    {"member.test", NULL, {{"192.0.2.1:40000"}}},
	    {"member.test", NULL, {{SECOND}}},
	    {"member.test", NULL, {{FIRST, CTL_PENDING}, {ELSEWHERE}}},
	    {"member.test", NULL, {{FIRST, CTL_PENDING}, {"other"}}},
	};

	for (size_t i = 0; i < NROWS(rows); i++) {
		new_host();
		memcpy(host.dials, rows[i].dials, sizeof(rows[i].dials));
		ATF_CHECK_EQ_MSG(EXIT_DONE, join(rows[i].argument), "%zu", i);
		if (rows[i].target != NULL)
			CHECK_HAS(host.orders, rows[i].target);
		else
			CHECK_LACKS(host.orders, "target");
	}
}

TEST(failure_is_explained_and_only_a_refusal_ends_the_wait)
{
	static const struct {
		enum cause cause;
		bool final;
		const char *text;
	} rows[] = {
	    {CAUSE_NONE, false,
		"no member answers (" FIRST ": no answer; " SECOND ": no "},
	    {CAUSE_PASSWORD, true, "password (" FIRST ": the cause; " SECOND},
	    {CAUSE_FAILURES, false, "wrong passwords too often"},
	    {CAUSE_NAME, false, "this host's peer ID"},
	    {CAUSE_NAME_HELLO, false, "this host's peer ID"},
	    {CAUSE_NAME_PEER, false, "this host's peer ID"},
	    {CAUSE_NAME_TWICE, false, "this host's peer ID"},
	    {CAUSE_NAME_UNKNOWN, true, "knows no host of the token"},
	    {CAUSE_OURSELF, false, "no member answers"},
	};

	for (size_t i = 0; i < NROWS(rows); i++) {
		new_host();
		both_fail(rows[i].cause);
		ATF_CHECK_EQ(EXIT_FAILED, join(NULL));
		CHECK_HAS(printed.err, rows[i].text);
		ATF_CHECK_EQ_MSG(rows[i].final, host.now < 10000, "%zu", i);
		CHECK_HAS(host.orders, "erase;stop;");
	}
}

TEST(only_the_result_of_our_dial_to_that_address_counts)
{
	static const struct dial others[] = {
	    {FIRST, CTL_FAILED, CAUSE_PASSWORD, .inbound = true},
	    {FIRST, CTL_FAILED, CAUSE_PASSWORD, .immediate_retry = true},
	    {FIRST, CTL_RETRYING, CAUSE_PASSWORD},
	    {"192.0.2.1:6790", CTL_FAILED, CAUSE_PASSWORD},
	    {ELSEWHERE, CTL_FAILED, CAUSE_PASSWORD},
	};

	for (size_t i = 0; i < NROWS(others); i++) {
		new_host();
		host.dials[0] = others[i];
		ATF_CHECK_EQ(EXIT_FAILED, join(FIRST));
		CHECK_HAS(printed.err, FIRST ": no answer)");
		ATF_CHECK_EQ(others[i].inbound,
		    strstr(printed.err, "the cause") != NULL);
	}

	/* A refusal is final, and the other address is dialled later. */
	new_host();
	host.dials[0] = (struct dial){FIRST, CTL_FAILED, CAUSE_PASSWORD};
	host.dials[1] = (struct dial){FIRST, CTL_FAILED, .from = 500};
	ATF_CHECK_EQ(EXIT_FAILED, join(NULL));
	CHECK_HAS(printed.err, "refuses the token's password");
	ATF_CHECK_EQ(1, occurrences(host.orders, FIRST));
	CHECK_HAS(host.orders, SECOND);
}

TEST(own_token_is_accepted_only_by_a_host_that_is_still_alone)
{
	running_host("new");
	both_fail(CAUSE_OURSELF);
	ATF_CHECK_EQ(EXIT_DONE, join(NULL));
	ATF_CHECK(host.now < 1000);
	host.dials[1].cause = CAUSE_PASSWORD;
	ATF_CHECK_EQ(EXIT_FAILED, join(NULL));

	running_host("new");
	both_fail(CAUSE_OURSELF);
	ATF_REQUIRE_EQ(0, membership_mark_left("state"));
	ATF_CHECK_EQ(EXIT_FAILED, join(NULL));

	member("new");
	both_fail(CAUSE_OURSELF);
	ATF_CHECK_EQ(EXIT_FAILED, join(NULL));
}

TEST(member_keeps_its_files_and_waits_for_its_address_book)
{
	member("newer");
	ATF_REQUIRE_EQ(0, history_add(PASSWORD, "new", 3));
	both_fail(CAUSE_NAME_UNKNOWN);
	host.dials[2] = (struct dial){ELSEWHERE, .from = 3000};
	ATF_CHECK_EQ(EXIT_DONE, join(NULL));
	CHECK_HAS(printed.err, "an earlier password");
	CHECK_HAS(host.orders, "invite anybody");
	CHECK_LACKS(host.orders, "restart");
	CHECK_TEXT("newer", contents(PASSWORD));
	CHECK_TEXT(CONF_BEFORE, contents(CONF));
}

TEST(other_password_is_kept_unless_a_rotation_was_missed)
{
	running_host("old");
	ATF_CHECK_EQ(EXIT_FAILED, join(NULL));
	CHECK_HAS(printed.err, "first run: weavectl leave");
	CHECK_LACKS(host.orders, "stage");

	member("old");
	host.dials[0] = (struct dial){SECOND, .slot = CTL_SLOT_PRIMARY};
	ATF_CHECK_EQ(EXIT_FAILED, join(NULL));
	CHECK_HAS(printed.err, "first run: weavectl leave");
	CHECK_LACKS(host.orders, "stage");

	/* The operator has replaced the password that the token has. */
	for (int is_member = 0; is_member < 2; is_member++) {
		(is_member ? member : running_host)("new");
		put_file(PASSWORD, "w", "typed");
		ATF_CHECK_EQ(EXIT_FAILED, join(NULL));
		CHECK_HAS(printed.err, "weavectl has not written");
		CHECK_HAS_IF(is_member, printed.err, "missed a rotation");
		CHECK_TEXT("typed", contents(PASSWORD));
	}
}

/* A member with the password "old", whose mesh accepts "new" after 1 s. */
static void
member_behind(void)
{
	member("old");
	host.dials[0] =
	    (struct dial){FIRST, .slot = CTL_SLOT_SECONDARY, .from = 1000};
}

TEST(member_commits_only_after_the_new_password_has_worked)
{
	static const struct {
		struct dial dial;
		enum cause warning;
	} rows[] = {{{NULL}}, {{ELSEWHERE, .slot = CTL_SLOT_PRIMARY}},
	    {{SECOND, .slot = CTL_SLOT_PREVIOUS}},
	    {{SECOND, .slot = CTL_SLOT_PRIMARY}, CAUSE_REAUTH_REFUSED}};

	for (size_t i = 0; i < NROWS(rows); i++) {
		member_behind();
		host.dials[1] = rows[i].dial;
		host.warning = rows[i].warning;
		ATF_CHECK_EQ_MSG(EXIT_DONE, join(NULL), "%s", printed.err);
		CHECK_HAS(host.orders, "stage new;invite members at " FIRST);
		CHECK_HAS(host.orders, "commit;finish;");
		CHECK_TEXT("new", contents(PASSWORD));
		ATF_CHECK_EQ(1000, host.now);
	}
}

TEST(failed_catching_up_keeps_the_old_password)
{
	static const char *const rows[][3] = {{"check", "", "check fails"},
	    {"stage", "stage new;", "weavectl: stage new\n"},
	    {"invite", "abort;", "weavectl: invite"},
	    {"commit", "finish;", "weavectl: commit\n"}};

	for (size_t i = 0; i < NROWS(rows); i++) {
		member_behind();
		host.refused = rows[i][0];
		ATF_CHECK_EQ(EXIT_FAILED, join(NULL));
		CHECK_HAS(host.orders, rows[i][1]);
		CHECK_HAS(printed.err, rows[i][2]);
		CHECK_LACKS(printed.err, "password abort");
		CHECK_TEXT("old", contents(PASSWORD));
	}

	member("old");
	host.refused = "abort";
	ATF_CHECK_EQ(EXIT_FAILED, join(NULL));
	CHECK_HAS(printed.err, "run: weavectl password abort");
	CHECK_LACKS(host.orders, "commit");
}

static void
rotate_by_itself(void)
{
	put_file(PASSWORD, "w", "new");
}

static void
interrupt(void)
{
	raise(SIGTERM);
}

TEST(daemon_may_complete_the_rotation_itself)
{
	member("old");
	host.on_pause = rotate_by_itself;
	host.refused = "commit";
	ATF_CHECK_EQ(EXIT_DONE, join(NULL));
	ATF_CHECK(host.now < 1000);
}

TEST(signal_undoes_the_join_unless_it_is_ignored)
{
	new_host();
	host.dials[0] = (struct dial){FIRST, .from = 1000};
	host.on_pause = interrupt;
	signal(SIGTERM, SIG_IGN);
	ATF_CHECK_EQ(EXIT_DONE, join(NULL));

	new_host();
	host.on_pause = interrupt;
	signal(SIGTERM, SIG_DFL);
	ATF_CHECK_EQ(EXIT_FAILED, join(NULL));
	ATF_CHECK(host.now < 1000);
	ATF_CHECK(access(PASSWORD, F_OK) == -1);
}

static bool
refuses(const char *first, const char *second)
{
	const char *argv[] = {"weavectl", first, second, NULL};

	capture_begin();
	return capture_end(setup_refuses_token((char **)(uintptr_t)argv));
}

TEST(piece_of_a_token_is_refused_only_after_join)
{
	ATF_CHECK(refuses("join", TOKEN_PREFIX "abc"));
	CHECK_LACKS(printed.err, "abc");
	ATF_CHECK(!refuses("join", "member.test"));
	ATF_CHECK(!refuses("attach", TOKEN_PREFIX "abc"));
}

TEST(token_without_a_default_subnet_leaves_that_of_the_host_and_warns)
{
	new_host();
	put_file(CONF, "a", "ipalloc-default-subnet: 10.48.1.0/24\n");
	host.dials[0] = (struct dial){FIRST};
	ATF_CHECK_EQ(EXIT_DONE, join(NULL));
	CHECK_HAS(printed.err, "sets ipalloc-default-subnet");

	new_host();
	host.dials[0] = (struct dial){FIRST};
	ATF_CHECK_EQ(EXIT_DONE, join(NULL));
	CHECK_LACKS(printed.err, "ipalloc-default-subnet");
}
