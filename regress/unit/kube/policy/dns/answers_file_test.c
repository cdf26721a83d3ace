/* The format of saved DNS answers. */
#include <string.h>

#include "regress/lib/test.h"
#include "weaved/kube/policy/dns/aliases.h"
#include "weaved/kube/policy/dns/answers.h"
#include "weaved/kube/policy/dns/answers_file.h"

#define CLIENT 0x0a200002
#define SERVER 0xc0000201
#define ENDS "[\"10.32.0.2\",\"192.0.2.1\","
#define LINE(name, rest) ENDS "\"" name "\"," rest "]\n"
#define ID "0102030405060708090a0b0c"
#define ALIAS(rest) "[\"10.32.0.2\"," rest "]\n"
#define IDS "\"" ID "\",\"" ID "\""
#define X64 "xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx"

/* The host has booted at the time 5000, a second ago. */
static const struct dns_answer *
parse(const char *text)
{
	answers_parse(text, strlen(text), (struct moment){1000, 6000});
	return answers_find(ipaddr_from_ipv4(CLIENT), ipaddr_from_ipv4(SERVER));
}

TEST(lines_are_printed_as_they_were_parsed)
{
	static const char line[] = LINE("a.org", "5800,700,true,\"" ID ID "\"")
	    ALIAS("7,5800,1300," IDS);
	const struct dns_answer *answer = parse(line);
	char text[256] = "";
	FILE *out = fmemopen(text, sizeof(text), "w");

	ATF_REQUIRE(answer != NULL && out != NULL);
	ATF_CHECK(answer->at == 800 && answer->until == 1500);
	ATF_CHECK(
	    answer->npatterns == 2 && answer->patterns[1].bytes[11] == 12);
	answers_print(801, (struct moment){2000, 7000}, out);
	answers_print(800, (struct moment){2000, 7000}, out);
	fclose(out);
	ATF_CHECK_STREQ(line, text);
}

TEST(times_before_the_boot_or_in_the_future_are_clamped)
{
	const struct dns_answer *answer =
	    parse(LINE("a.org", "9,60,false,\"\""));

	ATF_CHECK(answer->at == 1 && answer->until == 1 && !answer->matched);
	answer = parse(LINE("a.org", "4000,3000,false,\"\""));
	ATF_CHECK(answer->at == 1 && answer->until == 2000);
	answer = parse(LINE("a.org", "9000,60,false,\"\",\"later field\""));
	ATF_CHECK(answer->at == 1000 && answer->until == 1000);
	/* An earlier answer replaces no later one. */
	ATF_CHECK_EQ(1000, parse(LINE("a.org", "5500,60,false,\"\""))->at);
}

TEST(damaged_line_harms_only_itself)
{
	static const char *const lines[] = {
	    "\n",
	    ENDS "\n",
	    "[\"pod\",\"192.0.2.1\",\"a.org\",1,1,true,\"\"]\n",
	    "[\"10.32.0.2\",\"server\",\"a.org\",1,1,true,\"\"]\n",
	    LINE("a\\\"b", "1,1,true,\"\""),
	    LINE(X64 X64 X64 X64, "1,1,true,\"\""),
	    LINE("a.org", "-1,1,true,\"\""),
	    LINE("a.org", "1,-1,true,\"\""),
	    LINE("a.org", "1,9223372036854775807,true,\"\""),
	    LINE("a.org", "1,1,true,\"xy\""),
	    ALIAS("16384,5800,900," IDS),
	    ALIAS("-1,5800,900," IDS),
	    ALIAS("7,5800,9223372036854775807," IDS),
	    ALIAS("7,5800,900,\"\",\"" ID "\""),
	    ALIAS("7,5800,900,\"" ID "\",\"\""),
	    "[\"pod\",7,5800,900," IDS "]\n",
	    /* A crash has cut this one short. */
	    ENDS "\"a.org\",1,1,true,\"\"]",
	};

	for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++) {
		parse(lines[i]);
		ATF_REQUIRE_MSG(
		    answers_next(NULL) == NULL && aliases_next(NULL, 0) == NULL,
		    "%s", lines[i]);
	}
	ATF_CHECK(parse("[\n" LINE("a.org", "1,1,true,\"\"")) != NULL);
}
