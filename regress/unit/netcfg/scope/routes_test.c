/* The routing rules and routes that encryption-scope asks the kernel for. */
#include <sys/socket.h>

#include <linux/fib_rules.h>
#include <linux/rtnetlink.h>

#include "regress/lib/fakes/fake_dump.h"
#include "weaved/netcfg/scope/scope_internal.h"

#define BOTH (SCOPE_MARK | SCOPE_MARK_ONWARD)
#define ADD_BOTH "add 82 iif; add 83"

FAKE(int, netlink_request, struct netlink *netlink, struct nl_msg *msg)
{
	struct nlmsghdr *hdr = nlmsg_hdr(msg);
	const int head = sizeof(struct fib_rule_hdr);
	int result;

	if (hdr->nlmsg_type == RTM_DELROUTE)
		result = call("delete route %u",
		    ntohl(nla_get_u32(
			nlmsg_find_attr(hdr, sizeof(struct rtmsg), RTA_DST))));
	else
		result = call("%s %u%s",
		    hdr->nlmsg_type == RTM_NEWRULE ? "add" : "delete",
		    nla_get_u32(nlmsg_find_attr(hdr, head, FRA_PRIORITY)),
		    nlmsg_find_attr(hdr, head, FRA_IIFNAME) ? " iif" : "");
	nlmsg_free(msg);
	return result;
}

/* Our table has routes to the addresses 1 and 2, the main table to 3. */
FAKE(int, netlink_list_routes, struct netlink *netlink,
    void (*found)(void *, const struct netlink_route *), void *arg)
{
	for (uint32_t i = 1; i <= 3; i++)
		found(arg,
		    &(struct netlink_route){ipnet_from_ipv4(i, 32),
			.table = i < 3 ? SCOPE_TABLE : RT_TABLE_MAIN});
	return 0;
}

static void
add_rule(uint32_t priority, uint32_t mark, uint32_t mask, uint32_t table)
{
	const struct fib_rule_hdr head = {AF_INET};
	struct nl_msg *msg = add_dumped(RTM_NEWRULE, &head, sizeof(head));

	NETLINK_PUT(msg, FRA_PRIORITY, uint32_t, priority);
	NETLINK_PUT(msg, FRA_FWMARK, uint32_t, mark);
	NETLINK_PUT(msg, FRA_FWMASK, uint32_t, mask);
	NETLINK_PUT(msg, FRA_TABLE, uint32_t, table);
}

static void
add_usual_rules(void)
{
	add_rule(82, BOTH, BOTH, RT_TABLE_MAIN);
	add_rule(83, SCOPE_MARK, SCOPE_MARK, SCOPE_TABLE);
}

static void
check_placing(const char *changes)
{
	ATF_CHECK_EQ(0, scope_rules_place(NULL, false, "weave"));
	CHECK_CALLS(changes);
}

TEST(rules_move_before_others_but_leave_the_first_priorities)
{
	add_dumped(RTM_NEWRULE, "", 1);
	check_placing(ADD_BOTH);
	add_usual_rules();
	add_rule(3, 0, 0, 100);
	check_placing("");
	add_usual_rules();
	add_rule(81, 0, 0, 100);
	check_placing("add 79 iif; add 80; delete 82; delete 83");
}

TEST(only_a_rule_that_exists_is_no_failure)
{
	fail_calls("add", EEXIST);
	check_placing(ADD_BOTH);
	fail_calls("add", EPERM);
	add_rule(90, SCOPE_MARK, SCOPE_MARK, SCOPE_TABLE);
	ATF_CHECK_EQ(-1, scope_rules_place(NULL, false, "weave"));
	CHECK_CALLS("add 82 iif");
}

TEST(similar_rules_of_others_are_not_deleted)
{
	add_rule(10, BOTH, BOTH, 100);
	add_rule(11, SCOPE_MARK, BOTH, RT_TABLE_MAIN);
	add_rule(12, BOTH, UINT32_MAX, RT_TABLE_MAIN);
	ATF_CHECK(!scope_rules_delete(NULL, false));
	CHECK_CALLS("");
	/* One pass takes eight rules. */
	for (uint32_t i = 1; i <= 10; i++)
		add_rule(i, 0, 0, SCOPE_TABLE);
	ATF_CHECK(scope_rules_delete(NULL, false));
	CHECK_CALLS("delete 1; delete 2; delete 3; delete 4; delete 5; "
		    "delete 6; delete 7; delete 8");
}

TEST(sweep_deletes_our_routes_to_unlisted_nodes)
{
	struct policy_node node = {.addr = ipaddr_from_ipv4(1)};

	scope_routes_sweep(NULL, &(struct scope_list){.nodes = &node, .n = 1});
	CHECK_CALLS("delete route 2");
	scope_routes_sweep(NULL, &(struct scope_list){0});
	CHECK_CALLS("delete route 1; delete route 2");
}
