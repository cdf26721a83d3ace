/*
 * Compares the whole text of the rules that weaved makes for nft(8) with the
 * expected text. Also tests how weaved parses the rules of other programs.
 */
#include <atf-c.h>
#include <stdlib.h>
#include <string.h>

#include "weaved/owned_ranges.h"
#include "weaved/netcfg/foreign_rules.h"
#include "weaved/netcfg/rules.h"

#define BEGIN                                                          \
	"add table inet weaved-weave\n"                                \
	"delete table inet weaved-weave\n"                             \
	"table inet weaved-weave {\n"                                  \
	"\tchain input {\n"                                            \
	"\t\ttype filter hook input priority filter; policy accept;\n" \
	"\t\tiifname \"weave\" icmpv6 type nd-router-advert drop\n"    \
	"\t}\n"
#define NAT                       \
	"\tchain postrouting {\n" \
	"\t\ttype nat hook postrouting priority srcnat; policy accept;\n"
#define MASQUERADE(net)                                                      \
	"\t\tip saddr " net " ip daddr 224.0.0.0/3 return\n"                 \
	"\t\tip saddr != " net " ip daddr " net " masquerade fully-random\n" \
	"\t\tip saddr " net " ip daddr != " net " masquerade fully-random\n"

static const struct ctl_expose exposed[] = {
    {.addr = 0x0a200901, .len = 12},
    {.addr = 0x0a300101, .len = 24, .no_masquerade = 1},
    {.addr = 0x0a310101, .len = 32},
};

static const struct imsg_owned_ranges masqueraded;

static void
check(const struct rules *rules, const char *want)
{
	char *text = rules_format(rules);

	ATF_REQUIRE(text != NULL);
	ATF_CHECK_STREQ(want, text);
	free(text);
}

ATF_TC_WITHOUT_HEAD(nothing_exposed);
ATF_TC_BODY(nothing_exposed, tc)
{
	static const struct imsg_owned_ranges local = {.on = 1};
	struct rules rules = {.bridge = "weave", .local = &local};

	check(&rules, BEGIN "}\n");
	/* An address without masquerading needs no rules. */
	rules.exposed = &exposed[1];
	rules.nexposed = 1;
	check(&rules, BEGIN "}\n");
}

ATF_TC_WITHOUT_HEAD(masquerade);
ATF_TC_BODY(masquerade, tc)
{
	const struct rules rules = {.bridge = "weave",
	    .exposed = exposed,
	    .nexposed = 3,
	    .local = &masqueraded};

	check(&rules,
	    BEGIN NAT MASQUERADE("10.32.0.0/12")
		MASQUERADE("10.49.1.1/32") "\t}\n}\n");
}

ATF_TC_WITHOUT_HEAD(no_masq_local);
ATF_TC_BODY(no_masq_local, tc)
{
	struct imsg_owned_ranges local = {.on = 1};
	struct rules rules = {.bridge = "weave",
	    .exposed = exposed,
	    .nexposed = 1,
	    .local = &local};

	check(&rules,
	    BEGIN "\tset local {\n\t\ttype ipv4_addr\n\t\tflags interval\n"
		  "\t}\n" NAT "\t\tip daddr @local return\n" MASQUERADE(
		      "10.32.0.0/12") "\t}\n}\n");
	local.n = 2;
	local.ranges[0].start = 0x0a200001;
	local.ranges[0].end = 0x0a280000;
	local.ranges[1].start = 0x0a280003;
	local.ranges[1].end = 0x0a280004;
	check(&rules,
	    BEGIN "\tset local {\n\t\ttype ipv4_addr\n\t\tflags interval\n"
		  "\t\telements = { 10.32.0.1-10.39.255.255, 10.40.0.3 }\n"
		  "\t}\n" NAT "\t\tip daddr @local return\n" MASQUERADE(
		      "10.32.0.0/12") "\t}\n}\n");
}

#define CHAIN(table, hook, policy)                                         \
	"table " table " {\n\tchain forward {\n\t\ttype filter hook " hook \
	" priority filter; policy " policy ";\n\t}\n}\n"

ATF_TC_WITHOUT_HEAD(find_drop);
ATF_TC_BODY(find_drop, tc)
{
	static const char others[] =
	    CHAIN("ip a", "forward", "accept") CHAIN("ip b", "input", "drop")
		CHAIN("ip6 c", "forward", "drop") CHAIN("bridge d", "forward",
		    "drop") "table inet e {\n\tchain f {\n\t}\n}\n";
	struct foreign_rules_chain chain;
	char text[1024];

	ATF_CHECK(!foreign_rules_find_drop("", "forward", 0, &chain));
	ATF_CHECK(!foreign_rules_find_drop(others, "forward", 0, &chain));
	snprintf(text, sizeof(text), "%s%s", others,
	    CHAIN("ip filter", "forward", "drop"));
	ATF_REQUIRE(foreign_rules_find_drop(text, "forward", 0, &chain));
	ATF_CHECK_STREQ("forward", chain.name);
	ATF_CHECK_STREQ("filter", chain.table);
	ATF_CHECK_STREQ("ip", chain.family);
	ATF_CHECK(!foreign_rules_find_drop(text, "forward", 1, &chain));
	ATF_REQUIRE(foreign_rules_find_drop(
	    CHAIN("inet g", "forward", "drop"), "forward", 0, &chain));
	ATF_CHECK_STREQ("g", chain.table);
}

/*
 * A chain that drops packets is no problem if it accepts what comes from the
 * bridge.
 */
ATF_TC_WITHOUT_HEAD(accepts);
ATF_TC_BODY(accepts, tc)
{
	ATF_CHECK(foreign_rules_accept(
	    "\t\tiifname \"weave\" counter packets 0 bytes 0 accept", "weave"));
	ATF_CHECK(
	    !foreign_rules_accept("\t\tiifname \"weave2\" accept", "weave"));
	ATF_CHECK(
	    !foreign_rules_accept("\t\toifname \"weave\" accept", "weave"));
	ATF_CHECK(!foreign_rules_accept("\t\tiifname \"weave\" drop", "weave"));
	ATF_CHECK(!foreign_rules_accept(
	    "\t\tiifname \"weave\" oifname \"weave\" accept", "weave"));
}

#define ZONES(rules)                                    \
	"table inet firewalld {\n"                      \
	"\tchain filter_IN_ZONES {\n"                   \
	"\t\tiifname \"weave\" goto filter_IN_public\n" \
	"\t}\n"                                         \
	"\tchain filter_FORWARD_ZONES {\n" rules "\t}\n}\n"

/* Rules as firewalld 1.3 and 0.9 write them. */
ATF_TC_WITHOUT_HEAD(firewalld);
ATF_TC_BODY(firewalld, tc)
{
	ATF_CHECK(!foreign_rules_firewalld("", "weave"));
	ATF_CHECK(foreign_rules_firewalld(
	    ZONES("\t\tiifname \"weaver\" goto filter_FWD_trusted\n"
		  "\t\tgoto filter_FWD_public\n"),
	    "weave"));
	ATF_CHECK(!foreign_rules_firewalld(
	    ZONES("\t\tiifname \"weave\" goto filter_FWD_trusted\n"
		  "\t\tgoto filter_FWD_public\n"),
	    "weave"));
	ATF_CHECK(foreign_rules_firewalld(
	    ZONES("\t\tgoto filter_FWDI_public\n"), "weave"));
	ATF_CHECK(!foreign_rules_firewalld(
	    ZONES("\t\tgoto filter_FWD_trusted\n"), "weave"));
}

/*
 * weaved removes only the chains and rules of Weave Net. It leaves a chain
 * alone if nft(8) would not read the chain's name as one word.
 */
ATF_TC_WITHOUT_HEAD(removes_weave);
ATF_TC_BODY(removes_weave, tc)
{
	static const char listing[] =
	    "table ip filter { # handle 1\n"
	    "\tchain FORWARD { # handle 2\n"
	    "\t\ttype filter hook forward priority filter; policy accept;\n"
	    "\t\tiifname \"weave\" jump WEAVE-NPC-EGRESS # handle 3\n"
	    "\t\toifname \"weave\" counter packets 1 bytes 2 drop # handle 4\n"
	    "\t\toifname \"weaver\" drop # handle 5\n"
	    "\t\tjump WEAVELIKE # handle 6\n"
	    "\t}\n"
	    "\tchain WEAVE-NPC-EGRESS { # handle 7\n"
	    "\t\tjump WEAVE-NPC # handle 8\n"
	    "\t}\n"
	    "\tchain WEAVE-NPC { # handle 9\n"
	    "\t}\n"
	    "\tchain WEAVE;flush { # handle 10\n"
	    "\t}\n"
	    "\tchain WEAVELIKE { # handle 11\n"
	    "\t}\n}\n";
	static const char without[] =
	    "table ip filter { # handle 1\n"
	    "\tchain FORWARD { # handle 2\n"
	    "\t\toifname \"weave\" accept # handle 4\n"
	    "\t}\n}\n";
	char *text = NULL;
	size_t len;
	FILE *out = open_memstream(&text, &len);

	ATF_CHECK(foreign_rules_jump(listing));
	ATF_CHECK(foreign_rules_jump("\t\tjump WEAVE\n"));
	ATF_CHECK(!foreign_rules_jump(without));
	ATF_REQUIRE(out != NULL);
	ATF_CHECK(!foreign_rules_remove_weave(
	    without, "filter", "weave", false, out));
	rewind(out);
	ATF_CHECK(
	    foreign_rules_remove_weave(listing, "filter", "weave", false, out));
	fclose(out);
	ATF_CHECK_STREQ("delete rule ip filter FORWARD handle 3\n"
			"delete rule ip filter FORWARD handle 4\n"
			"flush chain ip filter WEAVE-NPC-EGRESS\n"
			"flush chain ip filter WEAVE-NPC\n"
			"delete chain ip filter WEAVE-NPC-EGRESS\n"
			"delete chain ip filter WEAVE-NPC\n",
	    text);
	free(text);
}

/*
 * The engine sends its address ranges to the parent, which sends them on to
 * netcfg. Both receivers check them.
 */
ATF_TC_WITHOUT_HEAD(ranges);
ATF_TC_BODY(ranges, tc)
{
	struct imsg_owned_ranges local = {.on = 1};

	ATF_CHECK(owned_ranges_ok(&local));
	local.on = 2;
	ATF_CHECK(!owned_ranges_ok(&local));
	local.on = 0;
	for (uint32_t i = 0; i < OWNED_RANGES_MAX; i++) {
		local.ranges[i].start = 2 * i;
		local.ranges[i].end = 2 * i + 1;
	}
	local.n = OWNED_RANGES_MAX + 1;
	ATF_CHECK(!owned_ranges_ok(&local));
	local.n = OWNED_RANGES_MAX;
	ATF_CHECK(owned_ranges_ok(&local));
	local.ranges[7].end = local.ranges[7].start;
	ATF_CHECK(!owned_ranges_ok(&local));
	local.ranges[7].end = local.ranges[8].start + 1;
	ATF_CHECK(!owned_ranges_ok(&local));
}

ATF_TC_WITHOUT_HEAD(names);
ATF_TC_BODY(names, tc)
{
	static const char *const bad[] = {"", "a b", "a\"b", "weave*", "a;b",
	    "a\\b", "a\nb", "a{", "a#b", "\xc3\xa4", "a/b", "a@b"};
	static const char *const good[] = {
	    "weave", "w", "0", "-", "br-1.2_x", "WEAVE"};

	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
		ATF_CHECK_MSG(!rules_name_ok(bad[i]), "%s", bad[i]);
	for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++)
		ATF_CHECK_MSG(rules_name_ok(good[i]), "%s", good[i]);
}

/*
 * Clients send addresses for the bridge to the daemon, which sends them on to
 * the netcfg process. The daemon and the netcfg process both check them.
 */
ATF_TC_WITHOUT_HEAD(addresses);
ATF_TC_BODY(addresses, tc)
{
	static const struct {
		struct ctl_expose address;
		bool ok;
	} cases[] = {
	    {{.addr = 0x0a200001, .len = 12}, true},
	    {{.addr = 0x0a200001, .len = 1}, true},
	    {{.addr = 0x0a200001, .len = 32, .no_masquerade = 1}, true},
	    {{.addr = 0x01000000, .len = 8}, true},
	    {{.addr = 0xdfffffff, .len = 8}, true},
	    {{.addr = 0x0a200001, .len = 0}, false},
	    {{.addr = 0x0a200001, .len = 33}, false},
	    {{.addr = 0x0a200001, .len = 12, .no_masquerade = 2}, false},
	    {{.addr = 0x00ffffff, .len = 8}, false},
	    {{.addr = 0x7f000001, .len = 8}, false},
	    {{.addr = 0xe0000001, .len = 8}, false},
	    {{.addr = 0xffffffff, .len = 8}, false},
	};

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
		ATF_CHECK_EQ_MSG(cases[i].ok, ctl_expose_ok(&cases[i].address),
		    "case %zu", i);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, nothing_exposed);
	ATF_TP_ADD_TC(tp, masquerade);
	ATF_TP_ADD_TC(tp, no_masq_local);
	ATF_TP_ADD_TC(tp, ranges);
	ATF_TP_ADD_TC(tp, find_drop);
	ATF_TP_ADD_TC(tp, accepts);
	ATF_TP_ADD_TC(tp, firewalld);
	ATF_TP_ADD_TC(tp, removes_weave);
	ATF_TP_ADD_TC(tp, names);
	ATF_TP_ADD_TC(tp, addresses);
	return atf_no_error();
}
