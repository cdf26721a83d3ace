/* The name server's choice of upstream servers, and its messages. */
#include <sodium.h>
#include <string.h>

#include "regress/lib/test.h"
#include "weaved/dns/message.h"
#include "weaved/dns/servers.h"

#define QUESTION "\3www\4test\0\0\1\0\1"
#define ONE "\0\1\0\0\0\0\0\0" /* the counts of a header */
#define NONE "\0\0\0\0\0\0\0\0"
#define BYTES(text) (const uint8_t *)(text), sizeof(text) - 1

static struct servers servers;

static void
parse(const char *text)
{
	char copy[512];

	strlcpy(copy, text, sizeof(copy));
	servers_parse(
	    &servers, copy, (struct endpoint){IPADDR4(0x7f000001), 53});
}

/*
 * Returns the last digits of the servers' addresses, in the order of a query.
 */
static const char *
order(uint64_t now)
{
	static char text[SERVERS_MAX + 1];
	const struct server *server;
	unsigned tried = 0;
	size_t n = 0;

	while ((server = servers_next(&servers, &tried, now)) != NULL)
		text[n++] = (char)('0' + server->at.addr.bytes[15]);
	text[n] = '\0';
	return text;
}

TEST(bad_resolv_conf_lines_are_skipped)
{
	parse("#nameserver 10.0.0.9\n\nnameserver\nnameserver 127.0.0.1\n"
	      "options unknown\nnameserver 10.0.0.9%eth0\n"
	      "nameserver fe80::9%much-too-long-a-name\n"
	      "nameserver fe80::2%eth0\r\nnameserver\t10.0.0.3#x\n"
	      "nameserver 10.0.0.4 ; x\nnameserver 10.0.0.5");
	ATF_CHECK_STREQ("234", order(1));
	ATF_CHECK_STREQ("eth0", servers.list[0].zone);
}

TEST(silent_server_is_asked_last)
{
	const char *both = "nameserver 10.0.0.1\nnameserver 10.0.0.2\n";
	struct server *first = &servers.list[0];

	parse(both);
	server_answered(first, 20);
	server_failed(first, 10, 2010); /* only one name is slow */
	ATF_CHECK_STREQ("12", order(2010));
	server_failed(first, 3000, 5000);
	parse(both);
	ATF_CHECK_STREQ("21", order(5000));
	/* Only one query waits for a server that may still be silent. */
	ATF_CHECK_STREQ("12", order(5000 + SERVERS_RETRY));
	ATF_CHECK_STREQ("21", order(5000 + SERVERS_RETRY));
	server_answered(first, 40000);
	ATF_CHECK_STREQ("12", order(40000));
	server_failed(first, 50000, 52000);
	parse("nameserver 10.0.0.3\nnameserver 10.0.0.2\n");
	ATF_CHECK_STREQ("32", order(52000));
}

TEST(upstream_answers_are_classified)
{
	static const struct {
		const uint8_t *answer;
		size_t len;
		enum dns_verdict verdict;
	} cases[] = {
	    {BYTES("id\x81\x80" ONE QUESTION), DNS_FINAL},
	    {BYTES("id\x81\x83" ONE "\3WWW\4tEst\0\0\1\0\1"), DNS_FINAL},
	    {BYTES("id\x81\x81" NONE), DNS_FINAL},
	    {BYTES("id\x81\x82" ONE QUESTION), DNS_TRY_NEXT},
	    {BYTES("id\x81\x84" ONE QUESTION), DNS_TRY_NEXT},
	    {BYTES("id\x81\x85" NONE), DNS_TRY_NEXT},
	    {BYTES("iD\x81\x80" ONE QUESTION), DNS_UNRELATED},
	    {BYTES("id\x01\x80" ONE QUESTION), DNS_UNRELATED},
	    {BYTES("id\x81\x83" NONE), DNS_UNRELATED},
	    {BYTES("id\x81\x80" NONE QUESTION), DNS_UNRELATED},
	    {BYTES("id\x81\x80" ONE "\3wwx\4test\0\0\1\0\1"), DNS_UNRELATED},
	    {BYTES("id\x81\x80" ONE "\3www\4test\0\0\2\0\1"), DNS_UNRELATED},
	    {BYTES("id\x81\x80" ONE QUESTION) - 1, DNS_UNRELATED},
	    {BYTES("id\x81\x85" NONE) - 1, DNS_UNRELATED},
	};

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
		ATF_CHECK_EQ_MSG(cases[i].verdict,
		    dns_classify(BYTES("id\1\0" ONE QUESTION), cases[i].answer,
			cases[i].len),
		    "case %zu", i);
}

static int
error_of(const uint8_t *query, size_t len)
{
	struct dns_question question;

	return dns_parse(query, len, &question) ? (int)question.error : -1;
}

TEST(bad_queries_get_their_error_codes)
{
	uint8_t query[400] = {[5] = 1};

	/* Two servers must not answer each other's answers for ever. */
	ATF_CHECK_EQ(-1, error_of(BYTES("id\x81\0" ONE QUESTION)));
	ATF_CHECK_EQ(DNS_NOERROR, error_of(BYTES("id\1\0" ONE QUESTION)));
	ATF_CHECK_EQ(DNS_FORMERR, error_of(BYTES("id\1\0" ONE QUESTION) - 1));
	ATF_CHECK_EQ(DNS_FORMERR, error_of(BYTES("id\1\0" NONE QUESTION)));
	ATF_CHECK_EQ(
	    DNS_REFUSED, error_of(BYTES("id\1\0" ONE "\2db\0\0\1\0\3")));
	query[DNS_HEADER_LEN] = 64;
	ATF_CHECK_EQ(DNS_FORMERR, error_of(query, sizeof(query)));
	memset(query + DNS_HEADER_LEN, 1, 256);
	ATF_CHECK_EQ(DNS_FORMERR, error_of(query, sizeof(query)));
}

TEST(outside_names_of_another_class_are_relayed)
{
	static const struct {
		const uint8_t *query;
		size_t len;
		enum dns_kind kind; /* in the class IN */
	} cases[] = {
	    {BYTES("id\1\0" ONE "\1a\11localhost\0\0\1\0\1"), DNS_LOCALHOST},
	    {BYTES("id\1\0" ONE "\2db\0\0\x10\0\1"), DNS_SHORT},
	    {BYTES("id\1\0" ONE QUESTION), DNS_DOTTED},
	    {BYTES("id\1\0" ONE
		   "\0017\0010\00232\00210\7in-addr\4arpa\0\0\x0c\0\1"),
		DNS_REVERSE},
	};
	struct dns_question question;
	uint8_t query[64];

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		memcpy(query, cases[i].query, cases[i].len);
		ATF_REQUIRE(dns_parse(query, cases[i].len, &question));
		ATF_CHECK_EQ_MSG(cases[i].kind, question.kind, "case %zu", i);
		query[cases[i].len - 1] = 3; /* the class CHAOS */
		ATF_REQUIRE(dns_parse(query, cases[i].len, &question));
		ATF_CHECK_EQ_MSG(DNS_OUTSIDE, question.kind, "case %zu", i);
	}
}

/* A dot or NUL within a label must not make a name pass for another one. */
TEST(odd_label_cannot_pose_as_other_name)
{
	struct dns_question question;

	ATF_REQUIRE(dns_parse(
	    BYTES("id\1\0" ONE "\10db.weave\5local\0\0\1\0\1"), &question));
	ATF_CHECK_EQ(DNS_OUTSIDE, question.kind);
	ATF_REQUIRE(dns_parse(
	    BYTES("id\1\0" ONE "\2db\5weave\5local\1\0\0\0\1\0\1"), &question));
	ATF_CHECK_EQ(DNS_OUTSIDE, question.kind);
}

/* Peers choose the names, and how many addresses a name has. */
TEST(bad_names_of_peers_are_bounded)
{
	static const char query[] =
	    "id\1\0" ONE "\0017\0010\00232\00210\7in-addr\4arpa\0\0\x0c\0\1";
	static const char *const names[] = {"a..b.", "nodot",
	    "0123456789012345678901234567890123456789012345678901234567890123."};
	static uint8_t answer[DNS_ANSWER_MAX];
	static struct dns_found found;
	struct dns_question question;

	ATF_REQUIRE(sodium_init() >= 0);
	for (uint32_t addr = 1; addr <= DNS_ADDRS_MAX + 1; addr++)
		dns_found_add(&found, &(struct ctl_name){.addr = addr});
	ATF_REQUIRE_EQ(DNS_ADDRS_MAX, found.naddrs);
	ATF_REQUIRE(dns_parse(BYTES(query), &question));
	ATF_REQUIRE_EQ(DNS_REVERSE, question.kind);
	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		strlcpy(found.name, names[i], sizeof(found.name));
		dns_answer((const uint8_t *)query, &question, DNS_NOERROR,
		    &found, false, answer);
		ATF_CHECK_EQ(DNS_SERVFAIL, answer[3] & 0xf);
	}
}

#define OPT "\0\0\x29\4\0\0\0\0\0\0\0"

/* An error has the record OPT if the query has one, wherever that stands. */
TEST(error_has_opt_if_query_has)
{
	static const struct {
		const uint8_t *query;
		size_t len;
		enum dns_code error;
		bool edns;
	} cases[] = {
	    {BYTES("id\x10\0\0\1\0\0\0\0\0\1" QUESTION OPT), DNS_NOTIMP, true},
	    {BYTES("id\1\0\0\0\0\0\0\0\0\1" OPT), DNS_FORMERR, true},
	    {BYTES("id\1\0\0\2\0\0\0\0\0\1" QUESTION "\xc0\x0c\0\1\0\1" OPT),
		DNS_FORMERR, true},
	    {BYTES("id\1\0\0\1\0\0\0\0\0\2" QUESTION OPT OPT), DNS_FORMERR,
		true},
	    {BYTES("id\1\0\0\1\0\0\0\0\0\1" QUESTION "\1a" OPT), DNS_FORMERR,
		true},
	    {BYTES("id\1\0\0\1\0\0\0\0\0\2" QUESTION
		   "\xc0\x0c\0\x10\0\1\0\0\0\0\0\2\1x" OPT),
		DNS_NOERROR, true},
	    {BYTES("id\1\0\0\1\0\0\0\1\0\0" QUESTION OPT), DNS_NOERROR, false},
	    {BYTES("id\1\0\0\1\0\0\0\0\0\1" QUESTION OPT) - 1, DNS_NOERROR,
		false},
	};
	static uint8_t answer[DNS_ANSWER_MAX];
	struct dns_question question;

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		ATF_REQUIRE(dns_parse(cases[i].query, cases[i].len, &question));
		ATF_CHECK_EQ_MSG(cases[i].error, question.error, "case %zu", i);
		dns_answer(cases[i].query, &question, question.error, NULL,
		    false, answer);
		ATF_CHECK_EQ_MSG(cases[i].edns, answer[11], "case %zu", i);
	}
}

/*
 * An older host may seem to mark any name as primary, also the container's id.
 */
TEST(reverse_lookup_picks_best_name)
{
	static const struct ctl_name rows[] = {
	    {"0123456789abcdef", "0123456789ab.weave.local.", .primary = 1},
	    {"0123456789abcdef", "alias.weave.local."},
	    {"0123456789abcdef", "web.weave.local.", .primary = 1},
	    {"0123456789abcdef", "www.weave.local."}};
	static struct dns_found found;

	ATF_REQUIRE(sodium_init() >= 0);
	for (size_t i = 0; i < 4; i++) {
		dns_found_add(&found, &rows[i]);
		ATF_CHECK_STREQ(rows[i < 2 ? i : 2].name, found.name);
	}
}
