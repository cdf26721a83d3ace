/*
 * Tests common/cause_table.h, which lists the causes of failures, and the
 * phrases by which clients and daemons of control protocol 1 recognise these
 * causes.
 */
#include <string.h>

#include "common/cause.h"
#include "regress/lib/test.h"

/*
 * weavectl 0.1.0 chooses its advice by words that it finds in the daemon's
 * messages, so the sentences must keep these words.
 */
TEST(sentences_keep_words_of_old_client)
{
	static const struct {
		enum cause cause;
		const char *words;
	} known[] = {{CAUSE_LIMIT, "connection limit"},
	    {CAUSE_NAME, "names collision"},
	    {CAUSE_NAME_HELLO, "names collision"},
	    {CAUSE_NAME_PEER, "names collision"},
	    {CAUSE_OVERLAY, "UDP heartbeat"},
	    {CAUSE_DOWNGRADE, "possible downgrade"},
	    {CAUSE_VERSIONS, "incompatible versions"},
	    {CAUSE_VERSIONS_OURS, "incompatible versions"},
	    {CAUSE_VERSIONS_THEIRS, "incompatible versions"},
	    {CAUSE_PASSWORD, "password"}, {CAUSE_PASSWORD_MESH, "password"},
	    {CAUSE_PASSWORD_PEER, "password"},
	    {CAUSE_PASSWORD_CLOSED, "password"},
	    {CAUSE_PASSWORD_NONE, "password"}, {CAUSE_RETIRED, "password"},
	    {CAUSE_PASSWORD_THERE, "not set here"},
	    {CAUSE_PASSWORD_HERE, "not at the peer"},
	    {CAUSE_FAILURES, "too many failed handshakes"},
	    {CAUSE_REFUSED_A_WHILE, "too many failed handshakes"},
	    {CAUSE_FAILURES_PEER, "too many failed handshakes"}};
	char text[CAUSE_TEXT_MAX];
	struct reason reason;

	for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++) {
		reason_set_detail(&reason, known[i].cause, "detail");
		ATF_CHECK_MSG(
		    strstr(reason_text(&reason, text), known[i].words) != NULL,
		    "%s", text);
	}
}

/* A daemon of control protocol 1 sends these sentences, and no numbers. */
TEST(sentences_of_old_daemon_are_recognized)
{
	static const struct {
		enum cause cause;
		const char *text;
	} known[] = {{CAUSE_LIMIT, "connection limit reached (3)"},
	    {CAUSE_PASSWORD, "password mismatch (or another mesh name)"},
	    {CAUSE_PASSWORD_HERE, "password set here, but not at the peer"},
	    {CAUSE_PASSWORD_THERE, "password not set here, but at the peer"},
	    {CAUSE_OURSELF, "cannot connect to ourself"},
	    {CAUSE_IPAM_SUBNET,
		"10.33.0.0/24 is no subnet of the range 10.32.0.0/24, or "
		"longer than /30"},
	    {CAUSE_NOT_EXPOSED, "10.32.0.1/12 is not exposed"},
	    {CAUSE_NOT_SAVED, "done, but it can not be kept on disk"},
	    {CAUSE_NETCFG_ENDED, "netcfg ended, try again"},
	    {CAUSE_OTHER, "the state of IPAM can not be kept on disk: full"},
	    {CAUSE_OTHER, "connect: no route to host"}, {CAUSE_NONE, ""}};

	for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++)
		ATF_CHECK_EQ_MSG(known[i].cause,
		    cause_from_v1_text(known[i].text), "%s", known[i].text);
}

TEST(details_may_contain_any_separator)
{
	char wrong[CAUSE_TEXT_MAX], advice[CAUSE_TEXT_MAX];

	reason_parts(REASON(BY_TCP, "a\t; %s\n", "6783"), wrong, advice);
	ATF_CHECK(strstr(wrong, "frames to a\t; %s\n go by TCP") == wrong);
	ATF_CHECK_STREQ("open UDP port 6783 in both directions", advice);
}

TEST(long_details_are_cut)
{
	const char *longest = DETAIL("%600s", "x");
	char text[CAUSE_TEXT_MAX];
	struct reason reason;

	reason_set(&reason, CAUSE_IPAM_CONSENSUS, longest, longest);
	ATF_CHECK(reason_valid(&reason));
	memset(reason.detail, 'x', sizeof(reason.detail));
	ATF_CHECK(!reason_valid(&reason));
	reason.detail[sizeof(reason.detail) - 1] = '\0';
	ATF_CHECK(reason_valid(&reason));
	ATF_CHECK_EQ(CAUSE_TEXT_MAX - 1, strlen(reason_text(&reason, text)));
}

TEST(every_cause_has_text_and_word)
{
	char text[CAUSE_TEXT_MAX];
	struct reason reason;

	reason_set(&reason, CAUSE_NONE);
	ATF_CHECK_STREQ("", reason_text(&reason, text));
	for (unsigned i = 1; i < CAUSE_MAX; i++) {
		reason_set_detail(&reason, (enum cause)i, "100%s");
		ATF_CHECK_MSG(reason_text(&reason, text)[0] != '\0', "%u", i);
		ATF_CHECK_MSG(cause_word((enum cause)i)[0] != '\0', "%u", i);
		if (i < CAUSE_KINDS_END)
			ATF_CHECK_EQ(i, (unsigned)cause_kind((enum cause)i));
	}
	/* A newer daemon may send a cause that we do not know. */
	reason_set_cause(&reason, CAUSE_MAX);
	ATF_CHECK_EQ(CAUSE_OTHER, reason.cause);
	ATF_CHECK_EQ(TOPIC_NONE, cause_topic(CAUSE_MAX));
}
