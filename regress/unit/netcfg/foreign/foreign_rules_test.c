/*
 * Which chains of other programs get a warning or accept rules. The fakes hand
 * over chains and rules that are parsed already.
 */
#include "regress/lib/causes.h"
#include "regress/lib/fakes/call_log.h"
#include "weaved/netcfg/foreign/foreign_rules.h"
#include "weaved/netcfg/nft/nft.h"

#define ACCEPTS .verdict = VERDICT_ACCEPT
#define CHAINS_MAX 70
#define RULES_MAX 4
#define NO_HOOK UINT32_MAX

static struct chain {
	struct foreign_chain head;
	struct foreign_rule rules[RULES_MAX]; /* unused ones do nothing */
} chains[CHAINS_MAX];
static size_t nchains;
static bool hooks_unchanged;
static struct foreign_needs needs;
static struct reason found[FOREIGN_KINDS];

FAKE(bool, foreign_chain_parse, const struct nlmsghdr *hdr,
    struct foreign_chain *chain)
{
	memcpy(chain, hdr, sizeof(*chain));
	return true;
}

FAKE(bool, foreign_rule_parse, const struct nlmsghdr *hdr, const char *bridge,
    struct foreign_rule *rule)
{
	memcpy(rule, hdr, sizeof(*rule));
	return query("parse") == 0;
}

static struct chain *
find_chain(uint8_t family, const char *table, const char *name)
{
	for (struct chain *chain = chains; chain < chains + nchains; chain++)
		if (chain->head.family == family &&
		    strcmp(chain->head.table, table) == 0 &&
		    strcmp(chain->head.name, name) == 0)
			return chain;
	return NULL;
}

FAKE(bool, nft_get_chain, uint8_t family, const char *table, const char *name,
    void (*take)(const struct nlmsghdr *, void *), void *arg)
{
	const struct chain *chain = find_chain(family, table, name);

	if (chain != NULL)
		take((const void *)&chain->head, arg);
	return chain != NULL;
}

FAKE(bool, nft_dump, uint16_t type, uint8_t family, const char *table,
    const char *name, void (*take)(const struct nlmsghdr *, void *), void *arg)
{
	const struct chain *chain;

	if (type == NFT_MSG_GETCHAIN) {
		if (call("list chains") == -1)
			return false;
		for (size_t i = 0; i < nchains; i++)
			take((const void *)&chains[i].head, arg);
		return true;
	}
	chain = find_chain(family, table, name);
	for (size_t i = 0; chain != NULL && i < RULES_MAX; i++)
		take((const void *)&chain->rules[i], arg);
	return query("list rules") == 0;
}

FAKE(bool, nft_hooks_unchanged, void)
{
	return hooks_unchanged;
}

FAKE(
    void, nft_begin, struct nft_batch *batch, uint8_t family, const char *table)
{
}

/* Records only what distinguishes the four accept rules. */
__attribute__((format(printf, 3, 4)))
FAKE(void, nft_add_rule, struct nft_batch *batch, const char *chain,
    const char *format, ...)
{
	char rule[200];
	va_list ap;

	va_start(ap, format);
	vsnprintf(rule, sizeof(rule), format, ap);
	va_end(ap);
	if (strstr(rule, "established") != NULL)
		call("replies");
	else if (strstr(rule, "dnat") != NULL)
		call("published");
	else
		call("%.7s", rule);
}

FAKE(bool, nft_commit, struct nft_batch *batch, struct reason *why)
{
	return call("commit") == 0;
}

static void
begin(void)
{
	nchains = 0;
	needs = (struct foreign_needs){"weave", true, .checked = true};
	fail_calls(NULL, 0);
	forget_calls();
}

/* A chain with a hook drops by default. */
static struct chain *
add_chain(uint8_t family, const char *table, const char *name, uint32_t hook)
{
	struct chain *chain = &chains[nchains++];

	*chain =
	    (struct chain){{family, .drops = hook != NO_HOOK, .hook = hook}};
	strlcpy(chain->head.table, table, sizeof(chain->head.table));
	strlcpy(chain->head.name, name, sizeof(chain->head.name));
	return chain;
}

static struct chain *
begin_with(uint32_t hook)
{
	begin();
	return add_chain(NFPROTO_INET, "t", "c", hook);
}

/* Scans, and returns what was found of one kind. */
static uint32_t
scan(enum foreign_kind kind)
{
	foreign_rules_scan(&needs, found);
	return found[kind].cause;
}

static bool
warns(void)
{
	return scan(FOREIGN_DROP) != CAUSE_NONE ||
	    found[FOREIGN_INPUT].cause != CAUSE_NONE;
}

TEST(only_chains_on_the_pods_path_with_safe_names_get_a_warning)
{
	static const struct {
		uint8_t family;
		const char *table, *name;
		uint32_t hook;
		bool ipv6;
		const char *advice; /* NULL for no warning */
	} cases[] = {
	    {NFPROTO_INET, "t", "c", NF_INET_FORWARD, false,
		"add rule inet t c oifname"},
	    {NFPROTO_IPV4, "t", "c", NF_INET_LOCAL_IN, false,
		"insert rule ip t c iifname"},
	    {NFPROTO_IPV6, "t", "c", NF_INET_FORWARD, true, "rule ip6 t c"},
	    {NFPROTO_IPV4, "filter", "FORWARD", NF_INET_FORWARD, false,
		"iptables-nft -t filter -A FORWARD -i weave"},
	    {NFPROTO_INET, "firewalld", "c", NF_INET_FORWARD, false, "inet"},
	    {NFPROTO_IPV6, "t", "c", NF_INET_FORWARD},
	    {NFPROTO_BRIDGE, "t", "c", NF_INET_FORWARD},
	    {NFPROTO_INET, "t", "c", NF_INET_LOCAL_OUT},
	    {NFPROTO_INET, "weaved-weave", "c", NF_INET_FORWARD},
	    {NFPROTO_INET, "t$", "c", NF_INET_FORWARD},
	    {NFPROTO_INET, "t", "c;", NF_INET_FORWARD},
	};

	for (size_t i = 0; i < LENGTH(cases); i++) {
		const enum foreign_kind kind = cases[i].hook == NF_INET_FORWARD
		    ? FOREIGN_DROP
		    : FOREIGN_INPUT;

		begin();
		add_chain(cases[i].family, cases[i].table, cases[i].name,
		    cases[i].hook);
		needs.inbound = true;
		needs.ipv6 = cases[i].ipv6;
		ATF_CHECK_EQ_MSG(
		    cases[i].advice != NULL, warns(), "case %zu", i);
		if (cases[i].advice != NULL)
			CHECK_HAS(details_of(&found[kind]), cases[i].advice);
	}
}

TEST(first_chain_that_drops_by_policy_or_rule_is_named)
{
	struct chain *chain = begin_with(NF_INET_FORWARD);

	chain->head.drops = false;
	ATF_CHECK(!warns());
	chain->rules[1].verdict = VERDICT_REJECT;
	ATF_CHECK(warns());
	while (nchains < CHAINS_MAX)
		add_chain(NFPROTO_INET, "later", "c", NF_INET_FORWARD);
	ATF_CHECK_EQ(CAUSE_CHAIN_DROPS, scan(FOREIGN_DROP));
	CHECK_HAS(details_of(&found[FOREIGN_DROP]), "c of table inet t\t");

	chain = begin_with(NF_INET_FORWARD);
	chain->rules[0] = (struct foreign_rule){.in = LINK_BRIDGE, ACCEPTS};
	ATF_CHECK(!warns());
	fail_calls("parse", EINVAL);
	ATF_CHECK(warns());
}

TEST(input_chain_matters_for_clusters_or_if_dns_probes_are_lost)
{
	struct chain *chain = begin_with(NF_INET_LOCAL_IN);

	needs.ipv6 = true;
	ATF_CHECK(!warns());
	needs.blocked = 1 << NF_INET_LOCAL_IN;
	ATF_CHECK_EQ(CAUSE_INPUT_DROPS, scan(FOREIGN_INPUT));
	chain->head.family = NFPROTO_IPV6;
	ATF_CHECK(!warns());
	chain->head.family = NFPROTO_IPV4;
	chain->rules[0] =
	    (struct foreign_rule){.more = true, .dns = true, ACCEPTS};
	ATF_CHECK(!warns());
	needs.inbound = true;
	ATF_CHECK(warns());
}

TEST(pods_pass_tests_of_addresses_unless_probes_are_lost)
{
	static const struct {
		uint32_t hook;
		struct foreign_rule rule;
		bool blocked, warns;
	} cases[] = {
	    {NF_INET_FORWARD, {.origin = true}},
	    {NF_INET_FORWARD, {.origin = true}, true, true},
	    {NF_INET_FORWARD, {.origin = true, .ports = true}, true, true},
	    {NF_INET_FORWARD, {.in = LINK_OTHER, .origin = true}, false, true},
	    {NF_INET_FORWARD, {.ports = true}, false, true},
	    {NF_INET_FORWARD, {.destination = true}},
	    {NF_INET_FORWARD, {.destination = true}, true, true},
	    {NF_INET_FORWARD, {.in = LINK_OTHER, .destination = true}, false,
		true},
	    {NF_INET_FORWARD, {.out = LINK_OTHER, .destination = true}, false,
		true},
	    {NF_INET_LOCAL_IN, {.origin = true}, true, true},
	    {NF_INET_LOCAL_IN, {.origin = true, .ports = true}, true},
	};
	struct chain *chain;

	for (size_t i = 0; i < LENGTH(cases); i++) {
		chain = begin_with(cases[i].hook);
		chain->rules[0] = cases[i].rule;
		chain->rules[0].more = true;
		chain->rules[0].verdict = VERDICT_ACCEPT;
		needs.inbound = true;
		needs.exposed = cases[i].hook == NF_INET_LOCAL_IN;
		needs.blocked = (unsigned)cases[i].blocked << cases[i].hook;
		ATF_CHECK_EQ_MSG(cases[i].warns, warns(), "case %zu", i);
	}
	/* At the input hook, a destination is never that of another pod. */
	chain = begin_with(NF_INET_LOCAL_IN);
	needs.inbound = true;
	chain->rules[0] = (struct foreign_rule){.more = true,
	    .destination = true,
	    .verdict = VERDICT_JUMP,
	    .target = "open"};
	add_chain(NFPROTO_INET, "t", "open", NO_HOOK)->rules[0].verdict =
	    VERDICT_ACCEPT;
	ATF_CHECK(warns());
}

TEST(unchecked_test_of_addresses_gets_a_note_unless_there_is_a_warning)
{
	static const uint32_t hooks[] = {NF_INET_FORWARD, NF_INET_LOCAL_IN};

	for (size_t i = 0; i < LENGTH(hooks); i++) {
		struct foreign_rule *rule = begin_with(hooks[i])->rules;

		needs.inbound = true;
		*rule = (struct foreign_rule){
		    .more = true, .origin = true, ACCEPTS};
		ATF_CHECK_EQ(CAUSE_NONE, scan(FOREIGN_MAY_DROP));
		needs.checked = false;
		ATF_CHECK_EQ(CAUSE_CHAIN_MAY_DROP, scan(FOREIGN_MAY_DROP));
		rule->in = LINK_BRIDGE;
		ATF_CHECK_EQ(CAUSE_NONE, scan(FOREIGN_MAY_DROP));
		rule->in = LINK_OTHER;
		ATF_CHECK(warns() && scan(FOREIGN_MAY_DROP) == CAUSE_NONE);
	}
}

TEST(firewalld_is_evaluated_by_the_zone_of_the_bridge)
{
	static const struct {
		struct foreign_rule first; /* before the default zone's rule */
		bool blocked, unchecked;
		uint32_t warning, note;
	} cases[] = {
	    {{.target = ""}, .warning = CAUSE_FIREWALLD},
	    {{.target = "filter_FWD_trusted"}},
	    {{.in = LINK_BRIDGE, .target = "filter_FWDI_pods"}},
	    {{.in = LINK_OTHER, .target = "filter_FWD_trusted"},
		.warning = CAUSE_FIREWALLD},
	    {{.target = "filter_FWD_policy_trusted"},
		.warning = CAUSE_FIREWALLD},
	    {{.target = "other_trusted"}, .warning = CAUSE_FIREWALLD},
	    {{.more = true, .origin = true, .target = "filter_FWD_trusted"},
		.blocked = true, .warning = CAUSE_FIREWALLD},
	    {{.origin = true}},
	    {{.origin = true}, .unchecked = true, .note = CAUSE_CHAIN_MAY_DROP},
	};

	for (size_t i = 0; i < LENGTH(cases); i++) {
		struct chain *zones;

		begin();
		add_chain(NFPROTO_INET, "firewalld", "c", NF_INET_FORWARD);
		zones = add_chain(
		    NFPROTO_INET, "firewalld", "filter_FORWARD_ZONES", NO_HOOK);
		zones->rules[0] = cases[i].first;
		zones->rules[1] =
		    (struct foreign_rule){.target = "filter_FWD_public"};
		needs.blocked = (unsigned)cases[i].blocked << NF_INET_FORWARD;
		needs.checked = !cases[i].unchecked;
		ATF_CHECK_MSG(scan(FOREIGN_DROP) == cases[i].warning &&
			found[FOREIGN_MAY_DROP].cause == cases[i].note,
		    "case %zu", i);
	}
	add_chain(NFPROTO_INET, "t", "c", NF_INET_FORWARD);
	ATF_CHECK_EQ(CAUSE_CHAIN_DROPS, scan(FOREIGN_DROP));
}

TEST(input_chain_that_drops_queries_of_docker_is_named)
{
	struct chain *chain = begin_with(NF_INET_LOCAL_IN);
	const struct chain dropping = *chain;

	needs.ipv6 = true;
	ATF_CHECK_EQ(CAUSE_NONE, scan(FOREIGN_DNS));
	needs.docker_dns = true;
	needs.dns = (struct endpoint){ipaddr_from_ipv4(0), 53};
	ATF_CHECK_EQ(CAUSE_DNS_DROPS, scan(FOREIGN_DNS));
	CHECK_HAS(details_of(&found[FOREIGN_DNS]), "t c udp dport 53 accept");
	chain->rules[0] =
	    (struct foreign_rule){.in = LINK_BRIDGE, .dns = true, ACCEPTS};
	ATF_CHECK_EQ(CAUSE_NONE, scan(FOREIGN_DNS));

	for (int change = 0; change < 5; change++) {
		*chain = dropping;
		chain->head.drops = change != 0;
		if (change == 1)
			chain->head.hook = NF_INET_FORWARD;
		if (change == 2)
			chain->head.family = NFPROTO_IPV6;
		if (change == 3)
			chain->head.name[0] = '$';
		if (change == 4)
			chain->rules[0] = (struct foreign_rule){
			    .more = true, .dns = true, ACCEPTS};
		ATF_CHECK_EQ_MSG(
		    CAUSE_NONE, scan(FOREIGN_DNS), "change %d", change);
	}
}

TEST(all_chains_are_listed_only_after_a_change_or_failure)
{
	begin_with(NF_INET_FORWARD);
	hooks_unchanged = true;
	fail_one_call("list chains", EINTR, 0);
	ATF_CHECK(!warns() && warns() && warns());
	CHECK_CALLS("list chains; list chains");
	hooks_unchanged = false;
	ATF_CHECK(warns());
	CHECK_CALLS("list chains");
}

TEST(only_missing_accept_rules_are_added)
{
	static const struct {
		bool inbound;
		struct foreign_rule has[3];
		const char *added;
	} cases[] = {
	    {false, .added = "iifname; replies; published; commit"},
	    {true, {{.in = LINK_BRIDGE, ACCEPTS}}, "oifname; commit"},
	    {true, {{.out = LINK_BRIDGE, ACCEPTS}}, "iifname; commit"},
	    {true,
		{{.in = LINK_BRIDGE, ACCEPTS}, {.out = LINK_BRIDGE, ACCEPTS}},
		""},
	    {false,
		{{.in = LINK_BRIDGE, ACCEPTS},
		    {.out = LINK_BRIDGE, true, .replies = true, ACCEPTS}},
		"published; commit"},
	    {false,
		{{.in = LINK_BRIDGE, ACCEPTS},
		    {.out = LINK_BRIDGE, true, .redirected = true, ACCEPTS}},
		"replies; commit"},
	};

	for (size_t i = 0; i < LENGTH(cases); i++) {
		begin();
		memcpy(add_chain(
			   NFPROTO_IPV4, "filter", "FORWARD", NF_INET_FORWARD)
			   ->rules,
		    cases[i].has, sizeof(cases[i].has));
		needs.inbound = cases[i].inbound;
		foreign_rules_accept(&needs);
		CHECK_CALLS(cases[i].added);
	}
	fail_calls("list rules", EINTR);
	foreign_rules_accept(&needs);
	CHECK_CALLS("");
}

TEST(rules_that_pods_never_reach_accept_nothing)
{
	struct foreign_rule *rules = begin_with(NF_INET_FORWARD)->rules;

	rules[0] = (struct foreign_rule){.in = LINK_NOT_BRIDGE, ACCEPTS};
	ATF_CHECK(warns());
	rules[0] = (struct foreign_rule){.verdict = VERDICT_DROP};
	rules[1] = (struct foreign_rule){.in = LINK_BRIDGE, ACCEPTS};
	ATF_CHECK(warns());
}

TEST(map_of_verdicts_counts_only_for_packets_from_the_bridge)
{
	struct foreign_rule *rule = begin_with(NF_INET_FORWARD)->rules;

	rule->by_map = true;
	ATF_CHECK(warns());
	rule->in = LINK_BRIDGE;
	ATF_CHECK(!warns());
}
