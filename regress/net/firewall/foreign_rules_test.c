/* What netcfg finds in the rules of other programs, and what it removes. */
#include <stdio.h>
#include <string.h>

#include "regress/lib/hosts/net.h"
#include "regress/lib/test.h"
#include "weaved/netcfg/foreign/foreign_rules.h"
#include "weaved/netcfg/foreign/weave_rules.h"
#include "weaved/netcfg/nft/nft.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define DROPS_INPUT "type filter hook input priority 0; policy drop; "
#define DROPS "type filter hook forward priority 0; policy drop; "

static int ns;

static void
start(void)
{
	struct net *net = net_new(NET_PLAIN);

	ns = net_namespace(net);
	net_enter(ns);
	ATF_REQUIRE(nft_open());
	net_leave(net);
}

/* Returns the warning about forwarded packets that these rules cause. */
static enum cause
warning(const struct foreign_needs *needs, const char *rules)
{
	struct reason found[FOREIGN_KINDS];

	net_run(ns, "nft 'flush ruleset; %s'", rules);
	foreign_rules_scan(needs, found);
	return found[FOREIGN_DROP].cause;
}

TEST(only_forward_chains_that_drop_are_reported)
{
	struct foreign_needs needs = {"weave"};

	start();
	ATF_CHECK_EQ(CAUSE_NONE,
	    warning(&needs,
		"table ip a { chain c { type filter hook forward priority 0; }; "
		"chain d { type filter hook input priority 0; policy drop; }; }; "
		"table ip6 b { chain c { " DROPS "}; }; "
		"table inet firewalld_policy_drop { chain c { " DROPS "}; }; "
		"table bridge c { chain c { " DROPS "}; }"));
	needs.ipv6 = true;
	ATF_CHECK_EQ(CAUSE_CHAIN_DROPS,
	    warning(&needs, "table ip6 b { chain c { " DROPS "}; }"));
	ATF_CHECK_EQ(CAUSE_CHAIN_DROPS,
	    warning(
		&needs, "table inet fire_wall-2 { chain c { " DROPS "}; }"));
	ATF_CHECK_EQ(CAUSE_IPTABLES_DROPS,
	    warning(&needs, "table ip mangle { chain FORWARD { " DROPS "}; }"));
}

/* A chain that drops is no problem if it accepts what the pods need. */
TEST(chain_that_accepts_pods_is_not_reported)
{
	static const struct {
		const char *rules;
		bool bridged, routed;
	} cases[] = {
	    {"iifname weave counter accept", true, true},
	    {"iifname weave ip daddr != 192.0.2.1 accept", true, true},
	    {"iifname weave oifname weave accept", true, false},
	    {"oifname weave accept", true, false},
	    /* as Weave Net has it */
	    {"iifname weave oifname weave accept; "
	     "iifname weave oifname != weave accept",
		true, true},
	    {"iifname weave oifname != weave accept"},
	    {"oifname weave ct state established accept"},
	    {"iifname weave2 accept; iifname != weave accept"},
	    {"iifname weave drop"},
	    /* These may accept pods, so a warning would be a guess. */
	    {"iifname { lo, weave } accept", true, true},
	    {"iifname vmap { lo : drop, weave : accept }", true, true},
	    {"iifname \"wea*\" accept", true, true},
	    {"iifname != eth0 accept", true, true},
	    {"iif 7 accept", true, true},
	    {"ip saddr 10.32.0.0/12 accept", true, true},
	    {"ip6 saddr fd00::/64 accept", true, true},
	    {"oifname { lo, weave } accept", true, true},
	    {"ip daddr 10.32.0.0/12 accept", true, false},
	    {"ip6 daddr fd00::/64 accept", true, false},
	    {"iif lo accept; iifname \"eth*\" accept; ip ttl 1 accept"},
	    {"iifname eth0 ip saddr 10.32.0.0/12 accept; tcp dport { 22, 80 } accept"},
	};
	char text[256];

	start();
	for (size_t i = 0; i < 2 * COUNT(cases); i++) {
		const struct foreign_needs needs = {"weave", i % 2 == 1};

		snprintf(text, sizeof(text),
		    "table inet t { chain c { " DROPS "%s; }; }",
		    cases[i / 2].rules);
		ATF_CHECK_EQ_MSG(
		    needs.exposed ? cases[i / 2].routed : cases[i / 2].bridged,
		    warning(&needs, text) == CAUSE_NONE, "%zu: %s", i, text);
	}
}

TEST(source_address_does_not_count_if_health_check_fails)
{
	const struct foreign_needs needs = {
	    "weave", .blocked = 1u << NF_INET_FORWARD};

	start();
	ATF_CHECK_EQ(CAUSE_CHAIN_DROPS,
	    warning(&needs,
		"table ip t { chain c { " DROPS
		"ip saddr 10.32.0.0/12 accept; }; }"));
}

TEST(input_chain_must_pass_only_what_pods_need)
{
	static const struct {
		bool inbound, blocked;
		const char *rules;
		bool warns;
	} cases[] = {
	    {false, false, ""},
	    {false, true, "", true},
	    {false, true, "udp dport 53 accept"},
	    {true, false, "udp dport 53 accept", true},
	    {true, true, "ip saddr 10.9.0.0/16 accept", true},
	    {true, true, "ip saddr 10.32.0.0/12 tcp dport 6443 accept"},
	};

	start();
	for (size_t i = 0; i < COUNT(cases); i++) {
		const struct foreign_needs needs = {"weave", .exposed = true,
		    .inbound = cases[i].inbound, .ipv6 = !cases[i].inbound,
		    .checked = true,
		    .blocked = (unsigned)cases[i].blocked << NF_INET_LOCAL_IN};
		struct reason found[FOREIGN_KINDS];

		net_run(ns,
		    "nft 'flush ruleset; table ip t { chain c { " DROPS_INPUT
		    "%s; }; }; "
		    "table ip6 t { chain c { " DROPS_INPUT "}; }'",
		    cases[i].rules);
		foreign_rules_scan(&needs, found);
		ATF_CHECK_EQ_MSG(cases[i].warns,
		    found[FOREIGN_INPUT].cause != CAUSE_NONE, "case %zu", i);
	}
}

/* The policy accepts. Chain "c" has the hook, and may jump to chain "d". */
TEST(dropping_last_rule_is_found)
{
	static const struct {
		const char *c, *d;
		bool blocks;
	} cases[] = {
	    {"reject", "", true},
	    {"counter log prefix x drop", "", true},
	    {"reject with icmp type host-prohibited", "", true},
	    {"ct state established accept; drop; iifname weave accept", "",
		true},
	    {"jump d; iifname weave accept", "reject", true},
	    {"goto d", "iifname eth0 return; drop", true},
	    {"iifname eth0 jump d; drop", "accept", true},
	    {"jump d; drop", "return; accept", true},
	    {"iifname weave accept; reject", ""},
	    {"accept; drop", ""},
	    {"tcp dport 25 reject; ct state invalid drop; iifname eth0 drop",
		""},
	    {"meta nfproto ipv6 drop", ""},
	    {"jump d; reject", "iifname weave accept"},
	    {"iifname weave jump d; reject", "tcp dport 80 accept; drop"},
	    {"iifname weave accept; jump d", "reject"},
	    {"jump d", "ip saddr 10.0.0.0/8 return; drop"},
	    {"tcp dport 25 jump d; iifname weave udp dport 9 jump d", "drop"},
	};
	const struct foreign_needs needs = {"weave", true};
	char text[256];

	start();
	for (size_t i = 0; i < COUNT(cases); i++) {
		snprintf(text, sizeof(text),
		    "table inet t { chain d { %s; }; chain c { "
		    "type filter hook forward priority 0; %s; }; }",
		    cases[i].d, cases[i].c);
		ATF_CHECK_EQ_MSG(
		    cases[i].blocks ? CAUSE_CHAIN_DROPS : CAUSE_NONE,
		    warning(&needs, text), "%s", text);
	}
}

/*
 * Operators paste the command in a warning into a shell. So there is no warning
 * about a chain whose names a shell would interpret.
 */
TEST(names_with_shell_syntax_are_not_printed)
{
	static const char *const names[] = {
	    "a';id;'", "$(id)", "`id`", "-f", "a\033[2J", "a;b"};
	const struct foreign_needs needs = {"weave"};

	for (size_t i = 0; i < 2 * COUNT(names); i++) {
		struct foreign_chain chain = {
		    NFPROTO_IPV4, "t", "c", true, NF_INET_FORWARD};
		struct reason found[FOREIGN_KINDS] = {0};

		strlcpy(i % 2 ? chain.name : chain.table, names[i / 2],
		    FOREIGN_NAME_MAX);
		foreign_rules_warn(&needs, &chain, 0, NULL, found);
		ATF_CHECK_EQ_MSG(
		    CAUSE_NONE, found[FOREIGN_DROP].cause, "%zu", i);
	}
}

#define ZONES(chain, rules)                                            \
	"table inet firewalld { chain filter_FWD_public { }; "         \
	"chain filter_FWD_trusted { }; chain filter_FWDI_public { }; " \
	"chain filter_FWD_policy_docker { }; "                         \
	"chain " chain " { " rules "; }; }"

/* Rules as firewalld 2.3, 1.3 and 0.9 write them. */
TEST(firewalld_zone_for_sources_is_left_to_health_check)
{
	struct foreign_needs needs = {"weave"};
	struct reason found[FOREIGN_KINDS];

	start();
	ATF_CHECK_EQ(CAUSE_NONE,
	    warning(&needs,
		"table inet firewalld { chain filter_FWD_trusted { }; chain filter_FWD_public { }; "
		"chain filter_FORWARD_ZONES { ip saddr 10.32.0.0/12 goto filter_FWD_trusted; goto filter_FWD_public; }; }"));
	for (int checked = 0; checked < 2; checked++) {
		needs.checked = checked;
		foreign_rules_scan(&needs, found);
		ATF_CHECK_EQ(checked ? CAUSE_NONE : CAUSE_CHAIN_MAY_DROP,
		    found[FOREIGN_MAY_DROP].cause);
	}
}

TEST(firewalld_zones_are_recognized)
{
	const struct foreign_needs needs = {
	    "weave", .blocked = 1u << NF_INET_FORWARD};

	start();
	ATF_CHECK_EQ(CAUSE_FIREWALLD,
	    warning(&needs,
		ZONES("filter_FORWARD_ZONES",
		    "iifname weaver goto filter_FWD_trusted; "
		    "ip saddr 192.0.2.1 goto filter_FWD_trusted; "
		    "goto filter_FWD_public")));
	ATF_CHECK_EQ(CAUSE_FIREWALLD,
	    warning(&needs,
		ZONES("filter_FORWARD_IN_ZONES", "goto filter_FWDI_public")));
	ATF_CHECK_EQ(CAUSE_NONE,
	    warning(&needs,
		ZONES("filter_FORWARD_ZONES",
		    "iifname weave goto filter_FWD_trusted; "
		    "goto filter_FWD_public")));
	ATF_CHECK_EQ(CAUSE_NONE,
	    warning(&needs,
		ZONES("filter_FORWARD_ZONES", "goto filter_FWD_trusted")));
	ATF_CHECK_EQ(CAUSE_FIREWALLD,
	    warning(&needs,
		ZONES("filter_FORWARD_POLICIES",
		    "jump filter_FWD_public; reject")));
	ATF_CHECK_EQ(CAUSE_NONE,
	    warning(&needs,
		ZONES("filter_FORWARD_POLICIES",
		    "jump filter_FWD_policy_docker; jump filter_FWD_trusted")));
}

static void
require_left(const char *rules)
{
	net_run(ns,
	    "s=$(nft list table ip filter | tr -d '\\t\"' | tr -s '\\n' ' '); "
	    "echo \"$s\" >&2; test \"$s\" = 'table ip filter { chain WEAVELIKE { } "
	    "chain FORWARD { %s } } '",
	    rules);
}

/*
 * Weave Net's rules are removed. Other programs' rules about the bridge are
 * removed only if "all" is true. All other rules remain.
 */
TEST(only_weave_net_rules_are_removed)
{
	start();
	net_run(ns,
	    "nft 'table ip filter { chain WEAVELIKE { }; chain WEAVE-NPC { }; "
	    "chain WEAVE-NPC-EGRESS { jump WEAVE-NPC; }; chain FORWARD { "
	    "iifname weave jump WEAVE-NPC-EGRESS; oifname weaver drop; "
	    "oifname weave ct state new log group 86; "
	    "oifname weave counter drop; jump WEAVELIKE; "
	    "oifname weave ip saddr 192.0.2.1 drop; }; }'");
	ATF_CHECK(weave_rules_remove("weave", false));
	/* Without chains of Weave Net, this rule belongs to somebody else. */
	net_run(ns, "nft add rule ip filter FORWARD oifname weave drop");
	ATF_CHECK(!weave_rules_remove("weave", false));
	require_left(
	    "oifname weaver drop jump WEAVELIKE "
	    "oifname weave ip saddr 192.0.2.1 drop oifname weave drop");
	ATF_CHECK(weave_rules_remove("weave", true));
	require_left("oifname weaver drop jump WEAVELIKE");
}

TEST(only_missing_accept_rules_are_added)
{
	const struct foreign_needs needs = {"weave", true, .inbound = true};

	start();
	net_run(ns,
	    "nft 'table ip filter { chain FORWARD { " DROPS
	    "iifname weave accept; }; }'");
	foreign_rules_accept(&needs);
	foreign_rules_accept(&needs);
	net_run(ns,
	    "test \"$(nft list ruleset | grep -o .ifname | xargs)\" = 'iifname oifname'");
}

TEST(advice_about_dns_has_only_plain_names)
{
	const struct foreign_needs needs = {
	    "weave", true, .docker_dns = true, .dns = {IPADDR4(0), 53}};
	struct reason found[FOREIGN_KINDS];

	start();
	for (int plain = 0; plain < 2; plain++) {
		atf_utils_create_file("rules",
		    "{\"nftables\": [{\"chain\": {\"family\": \"ip\", \"table\": \"t\", \"name\": \"%s\", "
		    "\"type\": \"filter\", \"hook\": \"input\", \"prio\": 0, \"policy\": \"drop\"}}]}",
		    plain ? "c" : "$c");
		net_run(
		    ns, "nft 'flush ruleset; add table ip t' && nft -jf rules");
		foreign_rules_scan(&needs, found);
		ATF_CHECK_EQ(plain ? CAUSE_DNS_DROPS : CAUSE_NONE,
		    found[FOREIGN_DNS].cause);
	}
}
