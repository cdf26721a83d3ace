/* How doctor quotes a rule. nft(8) is played. */
#include <linux/netfilter.h>
#include <stdio.h>
#include <string.h>

#include "regress/lib/test.h"
#include "weavectl/doctor/nftrace.h"

FAKE(FILE *, confine_run, const char *const argv[])
{
	static char listing[] = "\t\tip ttl 1 drop # handle 7\n";

	return fmemopen(listing, strlen(listing), "r");
}

FAKE(bool, confine_end, FILE *output)
{
	return output != NULL && fclose(output) == 0;
}

TEST(only_plain_names_are_passed_to_nft)
{
	static const struct {
		struct nftrace_rule rule;
		const char *start;
	} cases[] = {{{NFPROTO_INET, "my-table", "in_1.2", 7},
			 "the rule 'ip ttl 1 drop'"},
	    {{NFPROTO_INET, "a;b", "input", 7}, "the rule with handle 7"},
	    {{NFPROTO_INET, "filter", "a b", 7}, "the rule with handle 7"}};
	char text[NFTRACE_TEXT_MAX];

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		nftrace_describe(&cases[i].rule, text);
		ATF_CHECK_MSG(strstr(text, cases[i].start) == text, "%s", text);
	}
}
