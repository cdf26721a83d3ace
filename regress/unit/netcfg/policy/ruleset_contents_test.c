/* The changes of the policy table that each message from kube causes. */
#include "regress/unit/netcfg/policy/batch_fixture.h"
#include "weaved/netcfg/policy/ruleset.h"

/* The numbers of the mirror's sets. */
enum {
	ADDRESSES = 1,
	NETWORKS,
	SERVERS,
	NETWORKS6,
	DOMAIN,
	MISSING
};

#define PLAIN 1 /* the numbers of its chains */
#define TIERED 2
#define FROM_V4 "ct original ip saddr @s1 "
#define FROM_V6 "ct original ip6 saddr @s1_6 "

static struct policy_range range;
static struct mirror_set sets[] = {
    {ADDRESSES, POLICY_ADDRESSES},
    {NETWORKS, POLICY_NETWORKS},
    {SERVERS, POLICY_ADDRESS_PORTS},
    {NETWORKS6, POLICY_NETWORKS6, .ranges = &range},
    {DOMAIN, POLICY_DOMAIN},
};
static struct policy_rule learning[] = {
    {0}, {.action = POLICY_LEARN}, {.action = POLICY_DENY}};
static struct mirror_chain chains[] = {
    {PLAIN}, {TIERED, .n = 3, .rules = learning, .tiered = true}};
static const struct mirror mirror = {
    .sets = sets, .nsets = LENGTH(sets), .chains = chains, .nchains = 2};
static struct ruleset_conf conf;

FAKE(void, domain_change_sets, struct nft_batch *batch,
    const struct ruleset_conf *unused, const struct domain_id *id, bool add)
{
	call("%cdomain", add ? '+' : '-');
}

FAKE(void, domain_write_learn, struct nft_batch *batch, const char *chain)
{
	call("+learn");
}

FAKE(void, domain_delete_learn, struct nft_batch *batch, const char *chain)
{
	call("-learn");
}

FAKE(void, domain_write_accept, struct nft_batch *batch, const char *chain,
    const struct domain_id *id, bool ipv6, const char *match)
{
	call("accept names");
}

static void
enable_ipv6(void)
{
	set_ipv6_prefix("fd00::/64");
	conf.ip6map = settings.ip6map;
}

static void
change(uint32_t type, const void *data)
{
	ruleset_change(NULL, &conf, &mirror, type, data);
}

static void
add_member(uint32_t set, uint32_t addr)
{
	change(POLICY_MEMBERS,
	    &(struct policy_members){set, 1, .members = {{addr, addr}}});
}

static void
add_rule(uint32_t chain, struct policy_rule rule)
{
	change(POLICY_RULES,
	    &(struct policy_rules){
		chain, 1, .tiered = chain % 2 == 0, .rules = {rule}});
}

static void
remove_number(uint32_t type, uint32_t number)
{
	change(type, &(struct policy_number){number});
}

TEST(member_goes_into_each_form_that_it_and_its_set_have)
{
	ruleset_members(NULL, &conf, &sets[NETWORKS6 - 1], 0, 1);
	add_member(MISSING, POD(1));
	CHECK_CALLS("");
	enable_ipv6();
	add_member(ADDRESSES, POD(1));
	CHECK_CALLS("s1 +4; s1_6 +16");
	add_member(ADDRESSES, 0xc0000201);
	CHECK_CALLS("s1 +4");
	add_member(NETWORKS, POD(1));
	CHECK_CALLS("s2 +range");
	/* The port is padded to four bytes. */
	add_member(SERVERS, POD(1));
	CHECK_CALLS("s3 +8; s3_6 +20");
	ruleset_members(NULL, &conf, &sets[NETWORKS6 - 1], 0, 1);
	CHECK_CALLS("s4_6 +range");
}

TEST(removal_deletes_only_what_the_table_has)
{
	enable_ipv6();
	for (int has_queue = 0; has_queue < 2; has_queue++) {
		conf.queue = has_queue ? "queue" : NULL;
		for (uint32_t set = ADDRESSES; set <= MISSING; set++)
			remove_number(POLICY_SET_GONE, set);
		CHECK_CALLS(has_queue
			? "-s1; -s1_6; -s2; -s3; -s3_6; -s4_6; -domain"
			: "-s1; -s1_6; -s2; -s3; -s3_6; -s4_6");
		for (uint32_t chain = PLAIN; chain <= TIERED + 1; chain++)
			remove_number(POLICY_CHAIN_GONE, chain);
		CHECK_CALLS(has_queue ? "-c1; -c2; -l2; -learn; -c3"
				      : "-c1; -c2; -l2; -c3");
	}
}

TEST(rule_has_exactly_its_conditions)
{
	static const struct {
		struct policy_rule rule;
		const char *written;
	} cases[] = {
	    {{0}, "insert c1: return"},
	    {{.protocol = 6, .nports = 1, .ports = {{80, 81}}},
		"insert c1: meta l4proto 6 ct reply proto-src 80-81 return"},
	    {{.nports = 2, .ports = {{1, 2}, {4, 4}}},
		"insert c1: ct reply proto-src { 1-2, 4-4 } return"},
	    {{ADDRESSES}, "insert c1: " FROM_V4 "return"},
	    {{NETWORKS6}, ""},
	    {{.servers = SERVERS},
		"insert c1: ct reply ip saddr . ct reply proto-src @s3 return"},
	    {{NETWORKS, .except = ADDRESSES},
		"insert c1: ct original ip saddr @s2 ct original ip saddr != @s1 "
		"fib saddr type != local fib daddr type != local return"},
	};

	for (size_t i = 0; i < LENGTH(cases); i++) {
		add_rule(PLAIN, cases[i].rule);
		CHECK_CALLS(cases[i].written);
	}
	enable_ipv6();
	add_rule(PLAIN, (struct policy_rule){.servers = SERVERS});
	CHECK_CALLED("@s3_6");
}

TEST(tiered_chain_keeps_order_and_actions)
{
	static const struct {
		struct policy_rule rule;
		const char *written;
	} cases[] = {
	    {{.action = POLICY_PASS}, "append c2: goto l2"},
	    {{.action = POLICY_PASS, .lower = 1}, "append l2: return"},
	    {{.action = POLICY_DENY}, "append c2: goto deny"},
	    {{.action = POLICY_REFUSE}, "append c2: goto refuse"},
	    {{ADDRESSES},
		"append c2: " FROM_V4 "return; append c2: " FROM_V6 "return"},
	    /* The kernel cannot queue packets, so names are left out. */
	    {{.action = POLICY_LEARN}, ""},
	    {{.domain = DOMAIN}, ""},
	};

	enable_ipv6();
	for (size_t i = 0; i < LENGTH(cases); i++) {
		add_rule(TIERED, cases[i].rule);
		CHECK_CALLS(cases[i].written);
	}
	conf.queue = "queue";
	add_rule(TIERED, (struct policy_rule){.action = POLICY_LEARN});
	add_rule(TIERED, (struct policy_rule){.domain = DOMAIN});
	CHECK_CALLS("+learn; accept names");
}

TEST(new_chain_refuses_the_rest_or_denies_link_local_addresses)
{
	add_rule(PLAIN + 2, (struct policy_rule){0});
	CHECK_CALLS("+c3; append c3: goto refuse; insert c3: return");
	add_rule(TIERED + 2, (struct policy_rule){0});
	CHECK_CALLED("fe80::/10 goto deny; +l4; append c4: return");
}

TEST(only_changed_entries_of_a_pod_are_written)
{
	const uint32_t port = POLICY_PORT_KEY(5);
	const struct policy_pod isolated = {POD(1), 1};

	ruleset_pod(NULL, &conf, NULL, &isolated);
	CHECK_CALLS("ingress +4c1; isolated +4; itself +8");
	ruleset_pod(NULL, &conf, &isolated, &(struct policy_pod){POD(1), 1, 2});
	CHECK_CALLS("egress +4c2");
	ruleset_pod(NULL, &conf, &isolated, &(struct policy_pod){POD(1)});
	CHECK_CALLS("ingress -4; isolated -4; itself -8");
	ruleset_pod(NULL, &conf, NULL, &(struct policy_pod){port, 1});
	CHECK_CALLS("ingress_to +4c1; ingress_from +4c1");
	conf.lacks_port_rules = true;
	ruleset_pod(NULL, &conf, NULL, &(struct policy_pod){port, 1});
	CHECK_CALLS("");
}

TEST(chain_wait_has_rules_only_while_a_pod_waits)
{
	ruleset_waiting(NULL, &conf, POD(1), true, false);
	CHECK_CALLS("waiting +4; flush wait; "
		    "append wait: ct original ip saddr @waiting jump refuse; "
		    "append wait: ct reply ip saddr @waiting jump refuse");
	ruleset_waiting(NULL, &conf, POD(2), true, true);
	CHECK_CALLS("waiting +4");
	ruleset_waiting(NULL, &conf, POD(1), false, false);
	CHECK_CALLS("waiting +4; waiting -4; flush wait");
}
