/* How netcfg sets up and repairs encryption-scope, with a fake kernel. */
#include <errno.h>
#include <string.h>

#include "common/log.h"
#include "common/net/route_lookup.h"
#include "regress/lib/fakes/call_log.h"
#include "weaved/netcfg/scope/scope_internal.h"

#define HOST(n) ipaddr_from_ipv4(0xc0000200u + (n))

static struct netlink_link bridge = {.index = 5}, tap = {.index = 6};
static struct policy_nodes part;
static event_callback_fn repair;
static bool ready, can_own, refuses_table, has_table = true, kubernetes = true;
static unsigned commits, filters, sweeps;
static int filter_error;
static unsigned unroutable; /* the last byte of that node's address */
static bool routed[256], diverted;

FAKE(struct event *, timer_new, struct event_base *base, event_callback_fn tick,
    void *arg)
{
	static struct event *timer;

	repair = tick;
	timer = evtimer_new(event_base_new(), tick, arg);
	return timer;
}

FAKE(int, netlink_list_addresses, struct netlink *netlink, int nsid, int index,
    void (*found)(void *, const struct ipnet *), void *arg)
{
	struct ipnet net;

	ATF_REQUIRE(ipnet_parse("192.0.2.1/24", &net));
	found(arg, &net);
	ATF_REQUIRE(ipnet_parse("2001:db8::1/64", &net));
	found(arg, &net);
	return 0;
}

FAKE(int, netlink_get_link, struct netlink *netlink, const char *name,
    struct netlink_link *link)
{
	*link = strcmp(name, "weave") == 0 ? bridge : tap;
	errno = ENODEV;
	return link->index != 0 ? 0 : -1;
}

FAKE(int, scope_ingress_setup, struct netlink *netlink,
    const struct netlink_link *to, const struct netlink_link *from)
{
	filters++;
	errno = filter_error;
	return filter_error == 0 ? 0 : -1;
}

FAKE(void, scope_ingress_refresh, struct netlink *netlink, int index)
{
}

FAKE(int, scope_rules_place, struct netlink *netlink, bool ipv6,
    const char *name)
{
	return 0;
}

FAKE(int, scope_route_add, struct netlink *netlink, int index,
    const struct ip6map *ip6map, const struct policy_node *node, bool replace)
{
	const uint8_t n = node->addr.bytes[15];

	errno = n == unroutable ? ENETUNREACH : EEXIST;
	if (n == unroutable || (routed[n] && !replace))
		return -1;
	routed[n] = true;
	return 0;
}

FAKE(void, scope_routes_sweep, struct netlink *netlink,
    const struct scope_list *list)
{
	sweeps++;
}

FAKE(int, route_lookup_marked, struct netlink *netlink, struct ipaddr from,
    struct ipaddr to, uint32_t mark, char text[ROUTE_TEXT_MAX])
{
	strlcpy(text, "vpn", ROUTE_TEXT_MAX);
	return diverted ? tap.index : bridge.index;
}

FAKE(void, scope_drops_check, const char *table, struct reason *why)
{
}

FAKE(bool, nft_can_own, void)
{
	return can_own;
}

FAKE(bool, nft_commit, struct nft_batch *batch, struct reason *why)
{
	nft_cancel(batch);
	commits++;
	reason_set(why, CAUSE_NO_MEMORY);
	return !refuses_table;
}

FAKE(void, scope_route_delete, struct netlink *netlink, struct ipaddr addr)
{
	routed[addr.bytes[15]] = false;
}

FAKE(void, scope_table_add, struct nft_batch *batch, const struct settings *set,
    const struct policy_node *node)
{
	call("+%d", node->addr.bytes[15]);
}

FAKE(void, scope_table_delete, struct nft_batch *batch,
    const struct settings *set, const struct policy_node *node)
{
	call("-%d", node->addr.bytes[15]);
}

FAKE(bool, nft_has_set, uint8_t family, const char *table, const char *set)
{
	return has_table;
}

FAKE(bool, scope_rules_delete, struct netlink *netlink, bool ipv6)
{
	call("rules");
	return false;
}

FAKE(void, scope_ingress_remove, struct netlink *netlink, int index)
{
	call("filter");
}

static void
ignore_change(void)
{
}

static void
take_report(bool is_ready)
{
	ready = is_ready;
}

/* Makes "part" a whole list of n nodes, from the number 2 on. */
static void
make_list(uint32_t n)
{
	part = (struct policy_nodes){1, 1, {HOST(1)}, n};
	for (uint32_t i = 0; i < n; i++)
		part.nodes[i] = (struct policy_node){HOST(2 + i), POD(2 + i)};
}

static void
configure(void)
{
	static struct imsg_conf conf = {.set = {.bridge = "weave",
					    .scope = SCOPE_NODE_TO_NODE,
					    .ipalloc_range = {POD(0), 12}},
	    .tap = "tap"};

	log_set_level(LOGLEVEL_ERROR);
	conf.set.kubernetes = kubernetes;
	scope_init(ignore_change, take_report);
	scope_configure(&conf);
}

static void
begin(uint32_t nodes)
{
	configure();
	make_list(nodes);
	ATF_REQUIRE(scope_take_nodes(&part));
}

static void
tick(void)
{
	repair(-1, EV_TIMEOUT, NULL);
}

static bool
failure_has(const char *text)
{
	return strstr(finding_detail(CAUSE_SCOPE_FAILED), text) != NULL;
}

TEST(missing_bridge_or_tap_is_reported_until_it_returns)
{
	struct netlink_link *const links[] = {&bridge, &tap};

	begin(1);
	for (size_t i = 0; i < 2; i++) {
		const int index = links[i]->index;

		links[i]->index = 0;
		scope_links_changed();
		ATF_CHECK(!ready && failure_has("find bridge and TAP"));
		links[i]->index = index;
		tick();
		ATF_CHECK(ready && !failure_has("\t"));
	}
}

TEST(filter_is_added_again_for_new_tap_or_mac_address)
{
	begin(1);
	filters = 0;
	scope_links_changed();
	ATF_CHECK_EQ(0, filters);
	tap.index++;
	scope_links_changed();
	ATF_CHECK_EQ(1, filters);
	bridge.mac[5]++;
	scope_links_changed();
	ATF_CHECK_EQ(2, filters);
}

TEST(refused_filter_is_tried_again)
{
	filter_error = EOPNOTSUPP;
	begin(1);
	ATF_CHECK(!ready && failure_has("tc filter"));
	filter_error = 0;
	tick();
	ATF_CHECK(ready);
}

TEST(failed_route_is_reported_until_that_route_is_added)
{
	unroutable = 2;
	begin(3);
	tick();
	ATF_CHECK(ready && failure_has("add a route to 192.0.2.2"));
	unroutable = 0;
	tick();
	ATF_CHECK(routed[2] && !failure_has("\t"));
}

/* The old table still needs its routes. */
TEST(routes_are_swept_only_once_the_table_is_accepted)
{
	refuses_table = true;
	begin(1);
	ATF_CHECK(!ready && sweeps == 0 && failure_has("firewall rules"));
	refuses_table = false;
	tick();
	ATF_CHECK(ready && sweeps == 1);
}

TEST(node_with_only_an_ipv6_address_gets_a_table)
{
	configure();
	part = (struct policy_nodes){1, 1};
	ATF_REQUIRE(ipaddr_parse("2001:db8::1", &part.own[1]));
	ATF_REQUIRE(scope_take_nodes(&part));
	ATF_CHECK(ready && commits == 1);
}

TEST(table_of_earlier_process_stays_until_a_list_comes)
{
	configure();
	scope_restore();
	ATF_CHECK_EQ(0, commits);
}

TEST(missing_table_is_written_before_a_list_but_is_not_ready)
{
	has_table = false;
	configure();
	ATF_CHECK(commits == 1 && !ready);
}

TEST(table_that_others_can_change_is_restored)
{
	begin(1);
	scope_restore();
	ATF_CHECK_EQ(2, commits);
}

TEST(owned_table_is_restored_only_if_it_was_refused)
{
	can_own = refuses_table = true;
	begin(1);
	refuses_table = false;
	scope_restore();
	ATF_CHECK(ready && commits == 2);
	scope_restore();
	ATF_CHECK_EQ(2, commits);
}

TEST(part_with_other_own_addresses_is_refused)
{
	make_list(1);
	part.last = 0;
	ATF_REQUIRE(scope_take_nodes(&part));
	part.first = 0;
	part.nodes[0].addr = HOST(3);
	ATF_CHECK(scope_take_nodes(&part));
	part.nodes[0].addr = HOST(4);
	part.own[0] = HOST(9);
	ATF_CHECK(!scope_take_nodes(&part));
}

TEST(list_of_nodes_is_bounded)
{
	make_list(1);
	part.last = 0;
	for (uint32_t i = 0; i <= POLICY_TOTAL_NODES_MAX; i++, part.first = 0) {
		part.nodes[0].addr = HOST(2 + i);
		ATF_REQUIRE_EQ(
		    i < POLICY_TOTAL_NODES_MAX, scope_take_nodes(&part));
	}
}

TEST(new_list_changes_only_the_nodes_that_differ)
{
	begin(3);
	ATF_REQUIRE(scope_take_nodes(&part));
	ATF_CHECK_EQ(1, commits);
	part.nodes[0] = part.nodes[1];
	part.nodes[1] = part.nodes[2];
	part.nodes[1].all = 1;
	part.nodes[2].addr = HOST(5);
	ATF_REQUIRE(scope_take_nodes(&part));
	CHECK_CALLS("-2; -4; +4; +5");
	ATF_CHECK(commits == 2 && !routed[2] && routed[5]);
	part.n = 1;
	ATF_REQUIRE(scope_take_nodes(&part));
	CHECK_CALLS("-4; -5");

	/* The rules contain our own address, so the table is made again. */
	sweeps = 0;
	part.own[0] = HOST(9);
	ATF_REQUIRE(scope_take_nodes(&part));
	ATF_CHECK_EQ(1, sweeps);
}

TEST(routes_and_filter_go_only_after_the_table)
{
	configure();
	has_table = false;
	scope_erase();
	CHECK_CALLS("rules; rules");
	ATF_CHECK(commits == 0 && sweeps == 0);
	has_table = refuses_table = true;
	scope_erase();
	CHECK_CALLS("");
	refuses_table = false;
	scope_erase();
	CHECK_CALLS("rules; rules; filter");
	ATF_CHECK_EQ(1, sweeps);
	tap.index = 0;
	scope_erase();
	CHECK_CALLS("rules; rules");
}

/* They may belong to another daemon on this host. */
TEST(nothing_is_removed_outside_kubernetes)
{
	kubernetes = false;
	configure();
	scope_erase();
	CHECK_CALLS("");
}

TEST(packets_that_another_rule_diverts_get_a_warning)
{
	begin(1);
	diverted = true;
	tick();
	ATF_CHECK_STREQ("192.0.2.2\tvpn", finding_detail(CAUSE_SCOPE_DIVERTED));
	make_list(0);
	ATF_REQUIRE(scope_take_nodes(&part));
	tick();
	ATF_CHECK_STREQ("", finding_detail(CAUSE_SCOPE_DIVERTED));
}

TEST(nothing_is_written_before_a_list_or_after_erasure)
{
	configure();
	tick();
	ATF_CHECK_EQ(0, commits);
	make_list(1);
	ATF_REQUIRE(scope_take_nodes(&part));
	scope_erase();
	commits = filters = 0;
	scope_links_changed();
	scope_restore();
	ATF_CHECK(commits == 0 && filters == 0);
}
