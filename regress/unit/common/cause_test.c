/*
 * Tests common/cause_table.h, which lists the causes of failures, and the
 * sentences by which clients and daemons of control protocol 1 recognise these
 * causes.
 */
#include <atf-c.h>
#include <string.h>

#include "common/cause.h"

/*
 * weavectl 0.1.0 chooses its advice by words that it finds in the daemon's
 * messages, so control protocol 1 must keep these words.
 */
ATF_TC_WITHOUT_HEAD(old_client);
ATF_TC_BODY(old_client, tc)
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
	    {CAUSE_FAILURES_PEER, "too many failed handshakes"},
	    {CAUSE_OURSELF, "ourself"}};
	char text[CAUSE_TEXT_MAX];
	struct reason reason;

	for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++) {
		reason_set_detail(&reason, known[i].cause, "detail");
		ATF_CHECK_MSG(
		    strstr(reason_text1(&reason, text), known[i].words) != NULL,
		    "%s", text);
	}
}

/*
 * An old daemon does not send the cause, only its sentence, by which the client
 * looks up the cause. Some causes share a sentence, so the client may find
 * another cause than the daemon meant, but only one with the same sentence.
 */
ATF_TC_WITHOUT_HEAD(old_daemon);
ATF_TC_BODY(old_daemon, tc)
{
	char text[CAUSE_TEXT_MAX], again[CAUSE_TEXT_MAX];
	struct reason reason;

	for (unsigned i = 1; i < CAUSE_MAX; i++) {
		reason_set_detail(&reason, (enum cause)i, "detail");
		reason_text1(&reason, text);
		reason_set_detail(&reason, cause_find1(text), "detail");
		ATF_CHECK_STREQ(text, reason_text1(&reason, again));
	}
	ATF_CHECK_EQ(CAUSE_LIMIT, cause_find1("connection limit reached (3)"));
	ATF_CHECK_EQ(CAUSE_IPAM_SUBNET,
	    cause_find1("10.33.0.0/24 is no subnet of the range 10.32.0.0/24, "
			"or longer than /30"));
	ATF_CHECK_EQ(CAUSE_OTHER, cause_find1("connect: no route to host"));
	ATF_CHECK_EQ(CAUSE_NONE, cause_find1(""));
}

/* Tabs separate details. The last detail may contain tabs itself. */
ATF_TC_WITHOUT_HEAD(details);
ATF_TC_BODY(details, tc)
{
	char text[CAUSE_TEXT_MAX];
	struct reason reason;

	reason_set_detail(&reason, CAUSE_IPAM_CONSENSUS, "2\t1");
	ATF_CHECK_STREQ("no ring yet: awaiting consensus (quorum: 2, known: 1)",
	    reason_text1(&reason, text));
	reason_set_detail(&reason, CAUSE_IPAM_CONSENSUS, "2\t1\tx");
	ATF_CHECK_STREQ(
	    "no ring yet: awaiting consensus (quorum: 2, known: 1\tx)",
	    reason_text1(&reason, text));
	reason_set_detail(&reason, CAUSE_IPAM_CONSENSUS, "2");
	ATF_CHECK_STREQ("no ring yet: awaiting consensus (quorum: 2, known: )",
	    reason_text1(&reason, text));
	memset(reason.detail, 'x', sizeof(reason.detail));
	ATF_CHECK(!reason_valid(&reason));
	reason.detail[sizeof(reason.detail) - 1] = '\0';
	ATF_CHECK(reason_valid(&reason));
	ATF_CHECK_EQ(CAUSE_TEXT_MAX - 1, strlen(reason_text1(&reason, text)));
}

ATF_TC_WITHOUT_HEAD(rows);
ATF_TC_BODY(rows, tc)
{
	char text[CAUSE_TEXT_MAX];
	struct reason reason;

	reason_set(&reason, CAUSE_NONE);
	ATF_CHECK_STREQ("", reason_text(&reason, text));
	for (unsigned i = 1; i < CAUSE_MAX; i++) {
		reason_set_detail(&reason, (enum cause)i, "100%%s");
		ATF_CHECK_MSG(reason_text(&reason, text)[0] != '\0', "%u", i);
		ATF_CHECK_MSG(cause_word((enum cause)i)[0] != '\0', "%u", i);
		if (i < CAUSE_KINDS_END)
			ATF_CHECK_EQ(i, (unsigned)cause_kind((enum cause)i));
	}
	/* A newer daemon may send a cause that we do not know. */
	reason_set(&reason, CAUSE_MAX);
	ATF_CHECK_EQ(CAUSE_OTHER, reason.cause);
	ATF_CHECK_EQ(TOPIC_NONE, cause_topic(CAUSE_MAX));
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, old_client);
	ATF_TP_ADD_TC(tp, old_daemon);
	ATF_TP_ADD_TC(tp, details);
	ATF_TP_ADD_TC(tp, rows);
	return atf_no_error();
}
