/*
 * Which rules netcfg removes from a table of iptables-legacy, and when it warns
 * of that table. The test plays the kernel's table "filter".
 */
#include <sys/socket.h>

#include <netinet/in.h>

#include <fcntl.h>
#include <linux/netfilter_ipv4/ip_tables.h>
#include <errno.h>
#include <string.h>

#include "regress/lib/test.h"
#include "weaved/netcfg/foreign/legacy.h"

#define DROP (-NF_DROP - 1)
#define ACCEPT (-NF_ACCEPT - 1)
#define ENTRIES_MAX 16
/* Offsets of the first rules of the two chains that follow the hooks. */
#define TO_FIRST (6 * (int)sizeof(struct entry))
#define TO_SECOND (9 * (int)sizeof(struct entry))
/* The entries that hold the test's rules. */
#define IN_INPUT 0
#define IN_FORWARD 2
#define IN_SECOND 9

/* All entries have one size, so that a number gives the offset. */
struct entry {
	_Alignas(struct ipt_entry) uint8_t bytes[sizeof(struct ipt_entry) +
	    sizeof(struct xt_entry_match) + sizeof(struct xt_error_target)];
};

struct rule {
	const char *in, *out;
	int verdict; /* 0 for none */
	const char *target, *match;
	uint32_t source_mask;
};

static struct entry table[ENTRIES_MAX];
static struct ipt_getinfo info;
static int read_error, write_error; /* errno of the next such request, or 0 */
static unsigned entries_left;
static int forward_verdict; /* of FORWARD's first entry in the new table */

static struct ipt_entry *
head_of(size_t i)
{
	return (void *)table[i].bytes;
}

static int
fail_once(int *error)
{
	errno = *error;
	*error = 0;
	return errno == 0 ? 0 : -1;
}

FAKE(int, getsockopt, int fd, int level, int name, void *data, socklen_t *len)
{
	if (name == IPT_SO_GET_INFO) {
		memcpy(data, &info, sizeof(info));
		return 0;
	}
	memcpy(((struct ipt_get_entries *)data)->entrytable, table, info.size);
	return fail_once(&read_error);
}

FAKE(int, setsockopt, int fd, int level, int name, const void *data,
    socklen_t len)
{
	const struct ipt_replace *new = data;

	if (name != IPT_SO_SET_REPLACE)
		return 0;
	ATF_CHECK_EQ(new->num_entries * sizeof(struct entry), new->size);
	entries_left = new->num_entries;
	memcpy(&forward_verdict,
	    (const char *)(new + 1) + new->hook_entry[NF_INET_FORWARD] +
		sizeof(struct ipt_entry) + sizeof(struct xt_entry_target),
	    sizeof(forward_verdict));
	return fail_once(&write_error);
}

static void *
put_rule(size_t i, struct rule rule)
{
	struct ipt_entry *head = head_of(i);
	struct xt_entry_match *match = (void *)head->elems;
	struct xt_standard_target *target;

	memset(&table[i], 0, sizeof(table[i]));
	head->next_offset = sizeof(table[i]);
	head->target_offset = sizeof(*head);
	head->ip.smsk.s_addr = rule.source_mask;
	strlcpy(head->ip.iniface, rule.in != NULL ? rule.in : "", IFNAMSIZ);
	strlcpy(head->ip.outiface, rule.out != NULL ? rule.out : "", IFNAMSIZ);
	if (rule.match != NULL) {
		head->target_offset += sizeof(*match);
		match->u.match_size = sizeof(*match);
		strlcpy(
		    match->u.user.name, rule.match, XT_EXTENSION_MAXNAMELEN);
	}
	target = (void *)(table[i].bytes + head->target_offset);
	if (rule.target != NULL)
		strlcpy(target->target.u.user.name, rule.target,
		    XT_EXTENSION_MAXNAMELEN);
	target->verdict =
	    rule.verdict != 0 ? rule.verdict : (int)((i + 1) * sizeof(*table));
	return target;
}

static void
put_chain(size_t i, const char *name)
{
	struct xt_error_target *target =
	    put_rule(i, (struct rule){.target = XT_ERROR_TARGET});

	strlcpy(target->errorname, name, sizeof(target->errorname));
}

/*
 * Makes a table of twelve entries: INPUT has one rule, FORWARD two, the chain
 * "first" one, and the chain OTHER one. These rules do nothing yet.
 */
static void
begin(const char *first, int policy)
{
	info = (struct ipt_getinfo){
	    .valid_hooks = 1 << NF_INET_LOCAL_IN | 1 << NF_INET_FORWARD,
	    .hook_entry[NF_INET_FORWARD] = IN_FORWARD * sizeof(*table),
	    .underflow = {[NF_INET_LOCAL_IN] = sizeof(*table),
		[NF_INET_FORWARD] = 4 * sizeof(*table)},
	    .num_entries = 12,
	    .size = 12 * sizeof(*table)};
	for (size_t i = 0; i < info.num_entries; i++)
		put_rule(i, (struct rule){0});
	put_rule(1, (struct rule){.verdict = ACCEPT});
	put_rule(4, (struct rule){.verdict = policy});
	put_chain(5, first);
	put_rule(7, (struct rule){.verdict = XT_RETURN});
	put_chain(8, "OTHER");
	put_rule(10, (struct rule){.verdict = XT_RETURN});
	put_chain(11, XT_ERROR_TARGET);
	/* The fakes ignore the descriptor. */
	legacy_appeared(open(".", O_RDONLY));
	entries_left = info.num_entries;
}

TEST(only_rules_of_weave_net_or_about_the_bridge_are_removed)
{
	static const struct {
		size_t at;
		struct rule rule;
		bool goes, goes_with_all;
	} cases[] = {
	    {IN_FORWARD, {.verdict = TO_FIRST}, true, true},
	    {IN_SECOND, {.verdict = TO_FIRST}, true, true},
	    {IN_FORWARD, {.verdict = TO_SECOND}},
	    {IN_FORWARD, {.verdict = TO_FIRST + 1}},
	    {IN_FORWARD, {NULL, "weave", .target = "NFLOG"}, true, true},
	    {IN_FORWARD, {NULL, "weave", .target = "LOG"}, false, true},
	    {IN_FORWARD, {NULL, "eth0", .target = "NFLOG"}},
	    {IN_INPUT, {NULL, "weave", .target = "NFLOG"}, false, true},
	    {IN_FORWARD, {NULL, "weave", DROP}, true, true},
	    {IN_FORWARD, {NULL, "weave", ACCEPT}, false, true},
	    {IN_FORWARD, {NULL, "weave", DROP, .match = "tcp"}, false, true},
	    {IN_FORWARD, {"eth0", "weave", DROP}, false, true},
	    {IN_INPUT, {"weave", NULL, ACCEPT}, false, true},
	    {IN_SECOND, {NULL, "weave", DROP}},
	};

	for (size_t i = 0; i < 2 * NROWS(cases); i++) {
		const bool all = i % 2;
		const bool goes =
		    all ? cases[i / 2].goes_with_all : cases[i / 2].goes;

		begin("WEAVE-NPC", ACCEPT);
		put_rule(cases[i / 2].at, cases[i / 2].rule);
		ATF_CHECK(legacy_remove_weave("weave", all));
		ATF_CHECK_EQ_MSG(
		    goes ? 8 : 9, entries_left, "case %zu, all %d", i / 2, all);
	}
}

TEST(final_drop_becomes_accept_where_the_policy_drops)
{
	begin("WEAVE", DROP);
	put_rule(IN_FORWARD, (struct rule){NULL, "weave", DROP});
	ATF_CHECK(legacy_remove_weave("weave", false));
	ATF_CHECK(entries_left == 9 && forward_verdict == ACCEPT);
}

TEST(table_without_weave_net_is_changed_only_if_all_is_wanted)
{
	begin("DOCKER", ACCEPT);
	ATF_CHECK(!legacy_remove_weave("weave", true));
	put_rule(IN_FORWARD, (struct rule){NULL, "weave", DROP});
	ATF_CHECK(!legacy_remove_weave("weave", false));
	ATF_CHECK_EQ(12, entries_left);
	ATF_CHECK(legacy_remove_weave("weave", true) && entries_left == 11);
}

TEST(removal_is_repeated_only_while_others_change_the_table)
{
	begin("WEAVE", ACCEPT);
	write_error = EAGAIN;
	ATF_CHECK(legacy_remove_weave("weave", false));
	write_error = EPERM;
	ATF_CHECK(!legacy_remove_weave("weave", false));
	read_error = EPERM;
	ATF_CHECK(!legacy_remove_weave("weave", false));
	head_of(11)->next_offset++;
	ATF_CHECK(!legacy_remove_weave("weave", false));
}

static bool
warns(void)
{
	const struct foreign_needs needs = {"weave", true};
	struct reason found[FOREIGN_KINDS] = {0};

	ATF_CHECK(legacy_scan(&needs, found));
	return found[FOREIGN_DROP].cause == CAUSE_IPTABLES_DROPS;
}

TEST(scan_warns_unless_a_rule_may_accept_the_pods)
{
	static const struct {
		struct rule rule;
		int policy;
		bool warns;
	} cases[] = {
	    {{0}, ACCEPT},
	    {{0}, DROP, true},
	    {{.verdict = DROP}, ACCEPT, true},
	    {{.target = "REJECT"}, ACCEPT, true},
	    {{.verdict = ACCEPT}, DROP},
	    {{"weave", NULL, ACCEPT}, DROP},
	    {{"wea+", NULL, ACCEPT}, DROP},
	    {{"eth+", NULL, ACCEPT}, DROP, true},
	    {{"weak", NULL, ACCEPT}, DROP, true},
	    {{.verdict = ACCEPT, .source_mask = 0xff}, DROP},
	    {{.verdict = ACCEPT, .source_mask = UINT32_MAX}, DROP, true},
	    {{"eth0", NULL, ACCEPT, .source_mask = 0xff}, DROP, true},
	    {{.verdict = ACCEPT, .match = "tcp"}, DROP, true},
	    {{.verdict = ACCEPT, .match = "comment"}, DROP},
	    {{.verdict = TO_SECOND}, DROP},
	    /* The first chain ends before the one that accepts. */
	    {{"weave", NULL, TO_FIRST}, DROP, true},
	};
	const struct foreign_needs needs = {"weave"};

	ATF_CHECK(!legacy_scan(&needs, NULL));
	for (size_t i = 0; i < NROWS(cases); i++) {
		begin("FIRST", cases[i].policy);
		put_rule(IN_FORWARD, cases[i].rule);
		put_rule(7, (struct rule){0});
		put_rule(IN_SECOND, (struct rule){.verdict = ACCEPT});
		ATF_CHECK_EQ_MSG(cases[i].warns, warns(), "case %zu", i);
	}
	legacy_appeared(-1);
	ATF_CHECK(!legacy_scan(&needs, NULL));
}
