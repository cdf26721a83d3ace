/*
 * Tests the mirror, which is netcfg's copy of the kernel's policy rules. The
 * mirror must refuse messages that do not fit these rules. For each message
 * that it accepts, script_change() must write an nft(8) script that makes the
 * same change in the kernel.
 */
#include <atf-c.h>
#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>

#include "weaved/netcfg/policy/denied.h"
#include "weaved/netcfg/policy/mirror.h"
#include "weaved/netcfg/policy/script.h"

#define POD 0x0a200001

static struct mirror *mirror;

/* Applies a message to the mirror and returns the nft(8) script for it. */
static const char *
script(uint32_t type, const void *data)
{
	static char *text;
	size_t len;
	FILE *out;

	free(text);
	text = NULL;
	ATF_REQUIRE((out = open_memstream(&text, &len)) != NULL);
	script_change(out, "t", "weave", mirror, type, data);
	ATF_REQUIRE(fclose(out) == 0);
	ATF_CHECK_EQ(0, mirror_apply(mirror, type, data));
	return text;
}

static int
apply(uint32_t type, uint32_t a, uint32_t b, uint32_t c)
{
	const uint32_t data[] = {a, b, c};

	return mirror_apply(mirror, type, data);
}

static int
member(uint32_t set, uint32_t first, uint32_t last, uint16_t port, bool gone)
{
	const struct policy_members message = {
	    .set = set, .n = 1, .gone = gone, .members = {{first, last, port}}};

	return mirror_apply(mirror, POLICY_MEMBERS, &message);
}

static int
chain(uint32_t number, bool egress, uint32_t peers, uint32_t servers)
{
	const struct policy_rules message = {.chain = number,
	    .n = 1,
	    .egress = egress,
	    .rules = {{peers, servers, servers == 0 ? 0 : IPPROTO_TCP}}};

	return mirror_apply(mirror, POLICY_RULES, &message);
}

/*
 * A message is refused if it refers to an unknown set or chain, or would remove
 * one that is unknown or still in use.
 */
ATF_TC_WITHOUT_HEAD(references);
ATF_TC_BODY(references, tc)
{
	mirror = mirror_new();
	ATF_CHECK_EQ(EINVAL, apply(POLICY_SET_GONE, 1, 0, 0));
	ATF_CHECK_EQ(EINVAL, apply(POLICY_CHAIN_GONE, 1, 0, 0));
	ATF_CHECK_EQ(EINVAL, apply(POLICY_POD, POD, 1, 0));
	ATF_CHECK_EQ(EINVAL, apply(POLICY_POD, POD, 0, 0));
	ATF_CHECK_EQ(EINVAL, member(1, POD, POD, 0, false));
	ATF_CHECK_EQ(0, apply(POLICY_SET, 1, POLICY_ADDRESSES, 0));
	ATF_CHECK_EQ(EINVAL, apply(POLICY_SET, 1, POLICY_ADDRESSES, 0));
	ATF_CHECK_EQ(0, apply(POLICY_SET, 2, POLICY_ADDRESS_PORTS, 0));
	ATF_CHECK_EQ(EINVAL, chain(1, false, 3, 0));
	ATF_CHECK_EQ(EINVAL, chain(1, false, 2, 0));
	ATF_CHECK_EQ(EINVAL, chain(1, false, 0, 1));
	ATF_CHECK_EQ(0, chain(1, false, 1, 2));
	ATF_CHECK_EQ(EINVAL, chain(1, true, 1, 2));
	ATF_CHECK_EQ(EINVAL, apply(POLICY_SET_GONE, 1, 0, 0));
	ATF_CHECK_EQ(EINVAL, apply(POLICY_SET_GONE, 2, 0, 0));
	ATF_CHECK_EQ(EINVAL, apply(POLICY_POD, POD, 0, 1));
	ATF_CHECK_EQ(0, apply(POLICY_POD, POD, 1, 0));
	ATF_CHECK_EQ(EINVAL, apply(POLICY_CHAIN_GONE, 1, 0, 0));
	ATF_CHECK_EQ(0, apply(POLICY_POD, POD, 0, 0));
	ATF_CHECK_EQ(0, apply(POLICY_CHAIN_GONE, 1, 0, 0));
	ATF_CHECK_EQ(0, apply(POLICY_SET_GONE, 2, 0, 0));
	ATF_CHECK_EQ(0, apply(POLICY_SET_GONE, 1, 0, 0));
	ATF_CHECK_EQ(0, mirror->rules);
	ATF_CHECK_EQ(0, mirror->nsets);
	mirror_free(mirror);
}

ATF_TC_WITHOUT_HEAD(members);
ATF_TC_BODY(members, tc)
{
	const struct policy_members two = {
	    .set = 1, .n = 2, .members = {{7, 7}, {5, 5}}};

	mirror = mirror_new();
	ATF_REQUIRE_EQ(0, apply(POLICY_SET, 1, POLICY_ADDRESSES, 0));
	ATF_REQUIRE_EQ(0, apply(POLICY_SET, 2, POLICY_NETWORKS, 0));
	ATF_REQUIRE_EQ(0, apply(POLICY_SET, 3, POLICY_ADDRESS_PORTS, 0));
	ATF_CHECK_EQ(0, member(1, 5, 5, 0, false));
	ATF_CHECK_EQ(EINVAL, member(1, 5, 5, 0, false));
	ATF_CHECK_EQ(EINVAL, member(1, 6, 7, 0, false));
	ATF_CHECK_EQ(EINVAL, member(1, 6, 6, 80, false));
	ATF_CHECK_EQ(EINVAL, member(1, 6, 6, 0, true));
	/* A refused message changes nothing. */
	ATF_CHECK_EQ(EINVAL, mirror_apply(mirror, POLICY_MEMBERS, &two));
	ATF_CHECK_EQ(1, mirror->members);
	ATF_CHECK_EQ(0, member(1, 5, 5, 0, true));
	ATF_CHECK_EQ(0, member(2, 10, 20, 0, false));
	ATF_CHECK_EQ(EINVAL, member(2, 20, 30, 0, false));
	ATF_CHECK_EQ(EINVAL, member(2, 0, 10, 0, false));
	ATF_CHECK_EQ(EINVAL, member(2, 12, 13, 0, false));
	ATF_CHECK_EQ(EINVAL, member(2, 0, UINT32_MAX, 0, false));
	ATF_CHECK_EQ(EINVAL, member(2, 10, 21, 0, true));
	ATF_CHECK_EQ(0, member(2, 21, UINT32_MAX, 0, false));
	ATF_CHECK_EQ(0, member(2, 0, 9, 0, false));
	ATF_CHECK_EQ(EINVAL, member(3, 5, 5, 0, false));
	ATF_CHECK_EQ(0, member(3, 5, 5, 80, false));
	ATF_CHECK_EQ(0, member(3, 5, 5, 81, false));
	ATF_CHECK_EQ(EINVAL, member(3, 5, 5, 81, false));
	ATF_CHECK_EQ(5, mirror->members);
	mirror_free(mirror);
}

/*
 * The mirror refuses what exceeds its limits. After a member was removed, there
 * is room for another one.
 */
ATF_TC_WITHOUT_HEAD(limits);
ATF_TC_BODY(limits, tc)
{
	struct policy_members full = {.set = 1, .n = POLICY_MEMBERS_MAX};

	mirror = mirror_new();
	for (uint32_t i = 1; i <= POLICY_SETS_MAX; i++)
		ATF_REQUIRE_EQ(0, apply(POLICY_SET, i, POLICY_ADDRESSES, 0));
	ATF_CHECK_EQ(ENOSPC, apply(POLICY_SET, UINT32_MAX, 0, 0));
	for (uint32_t i = 0; i < POLICY_TOTAL_MEMBERS_MAX;) {
		for (uint32_t j = 0; j < POLICY_MEMBERS_MAX; j++, i++)
			full.members[j].first = full.members[j].last = i + 1;
		ATF_REQUIRE_EQ(0, mirror_apply(mirror, POLICY_MEMBERS, &full));
	}
	ATF_CHECK_EQ(ENOSPC, member(2, 1, 1, 0, false));
	ATF_CHECK_EQ(0, member(1, 1, 1, 0, true));
	ATF_CHECK_EQ(0, member(2, 1, 1, 0, false));
	ATF_REQUIRE_EQ(0, chain(1, false, 0, 0));
	for (uint32_t i = 1; i <= POLICY_PODS_MAX; i++)
		ATF_REQUIRE_EQ(0, apply(POLICY_POD, i, 1, 0));
	ATF_CHECK_EQ(ENOSPC, apply(POLICY_POD, POD, 1, 0));
	for (uint32_t i = 2; i <= POLICY_CHAINS_MAX; i++)
		ATF_REQUIRE_EQ(0, chain(i, false, 0, 0));
	ATF_CHECK_EQ(ENOSPC, chain(UINT32_MAX, false, 0, 0));
	mirror_free(mirror);
}

ATF_TC_WITHOUT_HEAD(scripts);
ATF_TC_BODY(scripts, tc)
{
	const struct policy_members members = {
	    .set = 2, .n = 2, .members = {{1, 1, 80}, {POD, POD, 443}}};
	const struct policy_rules rules = {.chain = 7,
	    .n = 2,
	    .egress = 1,
	    .rules = {{1, 0, 6, 2, {0}, {{80, 80}, {90, 99}}}, {0, 2, 17}}};
	const struct policy_pod pod = {POD, 0, 7}, open = {.addr = POD};

	mirror = mirror_new();
	ATF_CHECK_STREQ(
	    "add set inet t s1 { type ipv4_addr; flags interval; }\n",
	    script(POLICY_SET, &(struct policy_set){1, POLICY_NETWORKS}));
	script(POLICY_SET, &(struct policy_set){2, POLICY_ADDRESS_PORTS});
	ATF_CHECK_STREQ("add element inet t s2 { 0.0.0.1 . 80, "
			"10.32.0.1 . 443 }\n",
	    script(POLICY_MEMBERS, &members));
	ATF_CHECK_STREQ(
	    "add chain inet t c7\n"
	    "add rule inet t c7 goto refuse\n"
	    "insert rule inet t c7 meta l4proto 6 ct reply ip saddr @s1 ct reply "
	    "proto-src { 80, 90-99 } return\n"
	    "insert rule inet t c7 meta l4proto 17 ct reply ip saddr . ct reply "
	    "proto-src @s2 return\n",
	    script(POLICY_RULES, &rules));
	ATF_CHECK_STREQ(
	    "add element inet t egress { 10.32.0.1 : jump c7 }\n"
	    "add element inet t isolated { 10.32.0.1 }\n"
	    "add element inet t itself { 10.32.0.1 . 10.32.0.1 }\n"
	    "add rule inet t ipv6 oifname \"weave\" meta l4proto { 6, 17, 132 } "
	    "fib saddr type != local counter drop\n",
	    script(POLICY_POD, &pod));
	ATF_CHECK_STREQ(
	    "delete element inet t egress { 10.32.0.1 }\n"
	    "delete element inet t isolated { 10.32.0.1 }\n"
	    "delete element inet t itself { 10.32.0.1 . 10.32.0.1 }\n"
	    "flush chain inet t ipv6\n",
	    script(POLICY_POD, &open));
	ATF_CHECK_STREQ("delete chain inet t c7\n",
	    script(POLICY_CHAIN_GONE, &(struct policy_number){7}));
	ATF_CHECK_STREQ("delete set inet t s2\n",
	    script(POLICY_SET_GONE, &(struct policy_number){2}));
	mirror_free(mirror);
}

static struct policy_denied seen[4];
static size_t nseen;

static void
found(const struct policy_denied *denied)
{
	ATF_REQUIRE(nseen < 4);
	seen[nseen++] = *denied;
}

ATF_TC_WITHOUT_HEAD(denied);
ATF_TC_BODY(denied, tc)
{
	denied_parse(
	    "table inet t {\n\tset denied {\n\t\tsize 2048\n"
	    "\t\telements = { 10.32.1.1 . 10.32.1.2 . 6 . 80 counter "
	    "packets 3 bytes 180 timeout 10m expires 9m58s900ms,\n"
	    "\t\t\t     garbage, 10.32.1.1 . 10.32.1.3 . 17 . 53 expires "
	    "500ms counter packets 12345678901 bytes 1 }\n\t}\n}\n",
	    found);
	ATF_REQUIRE_EQ(2, nseen);
	ATF_CHECK_EQ(0x0a200101, seen[0].client);
	ATF_CHECK_EQ(0x0a200102, seen[0].server);
	ATF_CHECK_EQ(6, seen[0].protocol);
	ATF_CHECK_EQ(80, seen[0].port);
	ATF_CHECK_EQ(3, seen[0].packets);
	ATF_CHECK_EQ(2, seen[0].ago);
	ATF_CHECK_EQ(DENIED_SECONDS, seen[1].ago);
	ATF_CHECK(seen[1].packets == 12345678901);
	denied_parse("table inet t {\n}\n", found);
	ATF_CHECK_EQ(2, nseen);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, references);
	ATF_TP_ADD_TC(tp, members);
	ATF_TP_ADD_TC(tp, limits);
	ATF_TP_ADD_TC(tp, scripts);
	ATF_TP_ADD_TC(tp, denied);
	return atf_no_error();
}
