/*
 * Finds rules of other programs in the output of nft(8), whatever the names of
 * their tables and chains.
 */
#include <stdlib.h>
#include <string.h>

#include <atf-c.h>

#include "weaved/netcfg/foreign_rules.h"

#define HOOK "\t\ttype filter hook forward priority filter; policy drop;\n"

ATF_TC_WITHOUT_HEAD(drop);
ATF_TC_BODY(drop, tc)
{
	struct foreign_rules_chain found;

	ATF_REQUIRE(foreign_rules_find_drop(
	    "table ip6 filter {\n\tchain FORWARD {\n" HOOK "\t}\n}\n"
	    "table inet fire_wall-2 {\n\tchain pass {\n" HOOK "\t}\n}\n",
	    "forward", 0, &found));
	ATF_CHECK_STREQ("inet", found.family);
	ATF_CHECK_STREQ("fire_wall-2", found.table);
	ATF_CHECK_STREQ("pass", found.name);
	ATF_CHECK(
	    !foreign_rules_find_drop("table ip filter {\n\tchain FORWARD {\n"
				     "\t\ttype filter hook forward priority "
				     "filter; policy accept;\n\t}\n}\n",
		"forward", 0, &found));
	ATF_CHECK(!foreign_rules_find_drop("", "forward", 0, &found));
	ATF_REQUIRE(foreign_rules_find_drop(
	    "table ip filter {\n\tchain FORWARD {\n" HOOK "\t}\n\tchain INPUT "
	    "{\n\t\ttype filter hook input priority filter; policy "
	    "drop;\n\t}\n}\n",
	    "input", 0, &found));
	ATF_CHECK_STREQ("INPUT", found.name);
}

/*
 * The warning about a chain that drops packets contains a command with the
 * names of the chain and its table. The operator can paste it into a shell. So
 * there is no warning about a chain if a shell would interpret these names.
 */
ATF_TC_WITHOUT_HEAD(names);
ATF_TC_BODY(names, tc)
{
	static const char *const names[] = {
	    "a';reboot;'", "$(reboot)", "`reboot`", "-f", "a\033[2J", "a;b"};
	struct foreign_rules_chain found;
	char text[512];

	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		snprintf(text, sizeof(text),
		    "table ip filter {\n\tchain %s {\n" HOOK "\t}\n}\n",
		    names[i]);
		ATF_CHECK_MSG(
		    !foreign_rules_find_drop(text, "forward", 0, &found), "%s",
		    text);
		snprintf(text, sizeof(text),
		    "table ip %s {\n\tchain FORWARD {\n" HOOK "\t}\n}\n",
		    names[i]);
		ATF_CHECK_MSG(
		    !foreign_rules_find_drop(text, "forward", 0, &found), "%s",
		    text);
	}
}

/*
 * Returns the nft(8) commands that foreign_rules_remove_weave() writes for this
 * listing. The caller frees the text.
 */
static char *
remove_weave(const char *listing, bool all)
{
	char *text = NULL;
	size_t len;
	FILE *out = open_memstream(&text, &len);

	ATF_REQUIRE(out != NULL);
	ATF_CHECK(
	    foreign_rules_remove_weave(listing, "filter", "weave", all, out));
	fclose(out);
	return text;
}

/*
 * Weave Net's rules are removed. Other programs' rules about the bridge are
 * removed only if "all" is true. All other rules remain.
 */
ATF_TC_WITHOUT_HEAD(weave);
ATF_TC_BODY(weave, tc)
{
	static const char listing[] =
	    "table ip filter { # handle 1\n"
	    "\tchain WEAVE-NPC { # handle 2\n\t\tdrop # handle 3\n\t}\n\n"
	    "\tchain WEAVE-$(x) { # handle 4\n\t}\n\n"
	    "\tchain FORWARD { # handle 5\n"
	    "\t\toifname \"weave\" jump WEAVE-NPC # handle 6\n"
	    "\t\toifname \"weaver\" counter packets 0 bytes 0 drop # handle 7\n"
	    "\t\toifname \"weave\" counter packets 7 bytes 9 drop # handle 8\n"
	    "\t\toifname \"weave\" ct state new counter packets 0 bytes 0 log "
	    "group 86 # handle 9\n"
	    "\t\toifname \"weave\" xt match \"state\" counter packets 0 bytes "
	    "0 xt target \"NFLOG\" # handle 10\n"
	    "\t\toifname \"weave\" ip saddr 192.0.2.1 counter packets 0 bytes "
	    "0 drop # handle 11\n\t}\n}\n";
	char *text;

	ATF_CHECK(foreign_rules_jump(listing));
	text = remove_weave(listing, false);
	ATF_CHECK_STREQ("flush chain ip filter WEAVE-NPC\n"
			"delete rule ip filter FORWARD handle 6\n"
			"delete rule ip filter FORWARD handle 8\n"
			"delete rule ip filter FORWARD handle 9\n"
			"delete rule ip filter FORWARD handle 10\n"
			"delete chain ip filter WEAVE-NPC\n",
	    text);
	free(text);
	text = remove_weave(listing, true);
	ATF_CHECK(strstr(text, "handle 11\n") != NULL);
	ATF_CHECK(strstr(text, "handle 7\n") == NULL);
	free(text);
}

/*
 * Removes the rules that accept all packets of the bridge, but keeps rules with
 * further conditions.
 */
ATF_TC_WITHOUT_HEAD(remove_accept);
ATF_TC_BODY(remove_accept, tc)
{
	static const char listing[] =
	    "table ip filter { # handle 1\n"
	    "\tchain FORWARD { # handle 2\n" HOOK
	    "\t\tiifname \"weave\" ip daddr 192.0.2.1 counter packets 0 "
	    "bytes 0 accept # handle 3\n"
	    "\t\tiifname \"weave\" counter packets 4 bytes 336 accept # "
	    "handle 4\n"
	    "\t\tiifname \"weave2\" counter packets 0 bytes 0 accept # handle "
	    "5\n"
	    "\t\toifname \"weave\" counter packets 0 bytes 0 drop # handle 6\n"
	    "\t\toifname \"weave\" counter packets 0 bytes 0 accept # handle "
	    "7\n\t}\n}\n";
	const struct foreign_rules_chain chain = {"ip", "filter", "FORWARD"};
	char *text = NULL;
	size_t len;
	FILE *out = open_memstream(&text, &len);

	ATF_REQUIRE(out != NULL);
	ATF_CHECK(foreign_rules_accept(listing, "weave"));
	foreign_rules_remove_accept(listing, &chain, "weave", out);
	fclose(out);
	ATF_CHECK_STREQ("delete rule ip filter FORWARD handle 4\n"
			"delete rule ip filter FORWARD handle 7\n",
	    text);
	free(text);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, drop);
	ATF_TP_ADD_TC(tp, names);
	ATF_TP_ADD_TC(tp, weave);
	ATF_TP_ADD_TC(tp, remove_accept);
	return atf_no_error();
}
