/* How netcfg sets up, repairs and erases the bridge, in a fake kernel. */
#include <sys/socket.h>

#include <linux/rtnetlink.h>

#include "common/net/pod.h"
#include "regress/lib/causes.h"
#include "regress/lib/fakes/fake_links.h"
#include "weaved/netcfg/link_cache.h"
#include "weaved/netcfg/links.h"

#define MTU 1376

static struct links_conf conf;
static char error[CTL_CAUSE_MAX];
static struct reason why;
static struct netlink_link *tap, *bridge;
static unsigned links_found;
static struct notification {
	ssize_t len; /* -1 for ENOBUFS; 0 if it has been read */
	uint16_t type;
	uint8_t family, scope;
} waiting;

FAKE(int, link_cache_list, void (*found)(void *, const struct netlink_link *),
    void *arg)
{
	return netlink_list_links(NULL, found, arg);
}

FAKE(int, link_cache_label, int index, struct port_label *label)
{
	return -1;
}

FAKE(int, netlink_make_bridge, struct netlink *netlink, const char *name,
    const uint8_t mac[6])
{
	if (call("make %s", name) == -1)
		return -1;
	bridge = add_link(&host_ns, name, "bridge");
	memcpy(bridge->mac, mac, 6);
	return 0;
}

FAKE(int, netlink_announce, struct netlink *netlink,
    const struct netlink_link *link)
{
	return query("announce");
}

FAKE(int, bridge_stop_snooping, struct netlink *netlink, int index)
{
	return call("no snooping");
}

FAKE(int, bridge_set_route_mtu, struct netlink *netlink, int index,
    const struct ctl_expose *address, uint32_t mtu)
{
	return call("route mtu %u", mtu);
}

FAKE(int, bridge_add_route, struct netlink *netlink, int index,
    const struct ipnet *address)
{
	return call("route %s", text_of(address));
}

FAKE(bool, health_is_port, const struct netlink_link *link)
{
	return strcmp(link->name, "health") == 0;
}

/* regress/setup/cases.py tests the range routes. */
FAKE(int, netlink_list_routes, struct netlink *netlink,
    void (*found)(void *, const struct netlink_route *), void *arg)
{
	return 0;
}

FAKE(bool, in_use_list, const struct in_use *in_use)
{
	return call("list in use") == 0;
}

FAKE(void, shaper_sweep, struct netlink *netlink)
{
}

FAKE(int, nl_socket_get_fd, const void *monitor)
{
	return -1;
}

FAKE(ssize_t, recv, int fd, void *buf, size_t size, int flags)
{
	const struct {
		struct nlmsghdr hdr;
		struct ifaddrmsg head;
	} report = {{.nlmsg_type = waiting.type},
	    {waiting.family, .ifa_scope = waiting.scope}};
	const ssize_t len = waiting.len;

	memcpy(buf, &report, sizeof(report));
	waiting.len = 0;
	errno = len == -1 ? ENOBUFS : EAGAIN;
	return len == 0 ? -1 : len;
}

static void
count_link(int index)
{
	links_found++;
}

static void
record_adopted(const struct ctl_expose *address)
{
	const struct ipnet net = ipnet_from_ipv4(address->addr, address->len);

	call("adopted %s", text_of(&net));
}

/* A host that has only the TAP. The bridge is to have one address. */
static void
begin(void)
{
	clear_namespaces();
	tap = add_link(&host_ns, "tap", "tun");
	conf = (struct links_conf){0x020000000007, MTU, .bridge = "weave",
	    .tap = "tap", .exposed = {{POD(1), 12}}, .nexposed = 1,
	    .found = count_link, .adopted = record_adopted};
}

static bool
set_up(void)
{
	error[0] = '\0';
	links_configure(&conf);
	return links_setup(error);
}

static void
begin_set_up(void)
{
	begin();
	ATF_REQUIRE_MSG(set_up(), "%s", error);
	forget_calls();
}

static struct netlink_link *
add_port(const char *name, uint32_t mtu)
{
	struct netlink_link *port = add_link(&host_ns, name, "veth");

	port->master = bridge->index;
	port->mtu = mtu;
	return port;
}

static struct netlink_link *
add_pod(const char *name, uint32_t mtu)
{
	struct netlink_link *port = add_port(name, mtu);

	strlcpy(port->alias, POD_ALIAS_PREFIX "id", sizeof(port->alias));
	return port;
}

TEST(only_address_changes_and_lost_notifications_count)
{
	const ssize_t whole = NLMSG_LENGTH(sizeof(struct ifaddrmsg));
	const struct {
		struct notification notification;
		bool counts;
	} cases[] = {
	    {{0}, false},
	    {{whole, RTM_NEWLINK}, false},
	    {{whole, RTM_NEWADDR, AF_INET6, RT_SCOPE_LINK}, false},
	    {{whole, RTM_NEWADDR, AF_INET6, RT_SCOPE_UNIVERSE}, true},
	    {{whole, RTM_DELADDR, AF_INET, RT_SCOPE_LINK}, true},
	    {{whole - 1, RTM_NEWLINK}, true},
	    {{-1, RTM_NEWLINK}, true},
	};

	for (size_t i = 0; i < LENGTH(cases); i++) {
		waiting = cases[i].notification;
		ATF_CHECK_EQ_MSG(cases[i].counts, links_drain(), "case %zu", i);
	}
}

TEST(setup_is_silent_and_repair_changes_nothing_afterwards)
{
	begin();
	ATF_CHECK(set_up());
	CHECK_CALLS(
	    "make weave; no snooping; mtu weave 1376; up weave; "
	    "attach tap; mtu tap 1376; up tap; add 10.32.0.1/12; route mtu 0");
	ATF_CHECK_EQ(2, links_found);
	ATF_CHECK_EQ(1, links_count_ports());
	links_repair();
	CHECK_CALLS("");
	CHECK_LOGGED("");

	/* A later setup fixes the MTU again, by way of another value. */
	bridge->mac[5]++;
	bridge->flags = tap->flags = 0;
	ATF_CHECK(set_up());
	CHECK_CALLS("no snooping; mac weave; mtu weave 1377; mtu weave 1376; "
		    "up weave; up tap");
	CHECK_LOGGED("");
	ATF_CHECK(set_up());
	CHECK_CALLS("no snooping; mtu weave 1377; mtu weave 1376");
	fail_calls("mtu", EPERM);
	ATF_CHECK(set_up());
	CHECK_CALLS("no snooping; mtu weave 1377");
}

TEST(failed_step_of_setup_is_named)
{
	static const char *const cases[][2] = {
	    {"get weave", "cannot find out whether weave exists"},
	    {"make", "cannot create bridge weave"},
	    {"mtu weave", "cannot set the MTU of weave"},
	    {"up weave", "cannot set weave up"},
	    {"get tap", "cannot find out whether tap exists"},
	    {"attach tap", "cannot make tap a port of weave"},
	};

	for (size_t i = 0; i < LENGTH(cases); i++) {
		begin();
		fail_one_call(cases[i][0], EPERM, 0);
		ATF_CHECK(!set_up());
		CHECK_HAS(error, cases[i][1]);
		forget_calls();
		links_repair();
		ATF_CHECK(!links_list_in_use(conf.range, true, NULL));
		CHECK_CALLS("");
	}
	begin_set_up();
	bridge->mac[5]++;
	fail_calls("mac", EPERM);
	ATF_CHECK(!set_up());
	CHECK_HAS(error, "cannot set the MAC address of bridge weave");
	begin();
	delete_link(tap->index);
	ATF_CHECK(!set_up());
	CHECK_HAS(error, "there is no device tap");
}

TEST(setup_refuses_another_kind_of_device)
{
	begin();
	ATF_CHECK(set_up() && links_check(error));
	conf.range = settings.ipalloc_range;
	ATF_CHECK(set_up() && links_list_in_use(conf.range, true, NULL));
	fail_calls("list in use", EIO);
	ATF_CHECK(!links_list_in_use(conf.range, true, NULL));

	begin();
	ATF_CHECK(links_check(error));
	add_link(&host_ns, "weave", "dummy");
	ATF_CHECK(!links_check(error) && !set_up());
	CHECK_HAS(error, "not a bridge but of kind dummy");
	CHECK_CALLS("");
}

static void
check_repair(const char *changes, const char *line)
{
	links_repair();
	CHECK_CALLED(changes);
	CHECK_LOGGED(line);
}

TEST(repair_undoes_and_logs_each_damage)
{
	begin_set_up();
	bridge->flags = 0;
	check_repair("up weave", "weave was down");
	bridge->mac[5]++;
	check_repair("mac weave", "changed the MAC address of weave");
	bridge->mtu = 1300;
	check_repair("mtu weave 1376", "");
	tap->flags = 0;
	check_repair("up tap", "tap was down");
	tap->mtu = 1300;
	check_repair("mtu tap 1376", "");
	tap->master = 0;
	check_repair("attach tap", "");
	host_ns.addresses[0].net = net_of("10.32.0.2/12");
	check_repair("add 10.32.0.1/12", "weave had lost an address");
	fail_calls("get weave", EIO);
	check_repair("", "cannot find out whether weave exists");
	fail_calls("get tap", EIO);
	check_repair("", "cannot find out whether tap exists");
	fail_calls("list addresses", EIO);
	check_repair("", "cannot list the addresses of weave");
	fail_calls("list links", EIO);
	check_repair("", "cannot list the network interfaces");
	ATF_CHECK_EQ(1, links_count_ports());
	/* The parent makes a new TAP. */
	fail_calls(NULL, 0);
	delete_link(tap->index);
	check_repair("", "");
}

TEST(ports_return_to_the_bridge_with_their_hairpin_mode)
{
	struct netlink_link *pod, *other, *unseen;

	begin_set_up();
	pod = add_pod("pod", MTU);
	pod->hairpin = true;
	other = add_port("other", MTU);
	unseen = add_pod("unseen", MTU);
	unseen->master = 0;
	check_repair("", "");

	delete_link(bridge->index);
	links_repair();
	CHECK_CALLED("make weave; no snooping");
	CHECK_HAS(calls.logged, "bridge weave was removed");
	ATF_CHECK(strstr(calls.logged, "was down") == NULL);
	CHECK_LOGGED("again");
	ATF_CHECK(pod->master == bridge->index && pod->hairpin);
	ATF_CHECK(other->master == bridge->index && !other->hairpin);

	links_repair();
	pod->master = other->master = 0;
	fail_calls("by index", EIO);
	check_repair("", "pod was removed from bridge weave");
	ATF_CHECK(other->master == 0 && unseen->master == 0);
	fail_calls(NULL, 0);
	ATF_CHECK(set_up());
	ATF_CHECK(unseen->master == bridge->index && unseen->hairpin);
}

TEST(mtus_follow_the_pods_ports_only)
{
	struct netlink_link *old;

	begin_set_up();
	add_port("health", 9000);
	add_link(&host_ns, "eth0", "")->mtu = 9000;
	check_repair("", "");
	ATF_CHECK_EQ(2, links_count_ports());

	old = add_pod("old", 1500);
	links_repair();
	CHECK_CALLS("mtu weave 1500; mtu tap 1500; route mtu 1376");
	ATF_CHECK(links_mtu(&why) == MTU && why.cause == CAUSE_NONE);
	add_pod("small", 1300);
	add_pod("new", MTU);
	links_repair();
	links_mtu(&why);
	ATF_CHECK_STREQ("the pod at port small\t1300\t1376", details_of(&why));
	forget_calls();
	delete_link(old->index);
	links_repair();
	CHECK_CALLS("mtu weave 1376; mtu tap 1376; route mtu 0");
	check_repair("", "");

	/* An earlier process may have left the routes' MTU. */
	bridge->mtu = 1500;
	links_repair();
	CHECK_CALLS("mtu weave 1376; route mtu 0");

	add_port("other", POD_MTU_WEAVE);
	links_repair();
	ATF_CHECK_EQ(MTU_MAX, bridge->mtu);
	add_pod("weaves", POD_MTU_WEAVE);
	links_repair();
	ATF_CHECK(bridge->mtu == POD_MTU_WEAVE && tap->mtu == MTU_MAX);
}

TEST(setup_removes_links_of_weave_net_and_adopts_addresses)
{
	static const char *const addresses[] = {
	    "10.32.0.9/12", "169.254.1.1/16", "127.0.0.2/8", "2001:db8::1/32"};

	begin_set_up();
	add_port("vethwe-bridge", MTU);
	add_port("vethwedu", MTU);
	fail_calls("delete vethwedu", EPERM);
	for (size_t i = 0; i < LENGTH(addresses); i++)
		add_address(&host_ns, bridge->index, net_of(addresses[i]));
	conf.adopt = true;
	ATF_CHECK(set_up());
	CHECK_CALLS("no snooping; mtu weave 1377; mtu weave 1376; delete "
		    "vethwe-bridge; delete vethwedu; adopted 10.32.0.9/12");
	CHECK_HAS(calls.logged, "removed the interface vethwe-bridge");
	CHECK_LOGGED("cannot remove the interface vethwedu");
}

TEST(failed_expose_or_hide_keeps_the_list)
{
	const struct ctl_expose narrow = {POD(1), 24}, second = {POD(2), 12};
	const struct ctl_expose all = {0};
	size_t n;

	begin_set_up();
	ATF_CHECK(links_expose(&conf.exposed[0], &why));
	CHECK_CALLS("add 10.32.0.1/12");
	fail_calls("remove", EPERM);
	ATF_CHECK(!links_expose(&narrow, &why) && !links_hide(&all, &why));
	ATF_CHECK_EQ(CAUSE_ADDRESS_REMOVE, why.cause);
	ATF_CHECK(!links_hide(&conf.exposed[0], &why));
	fail_calls("add", EPERM);
	ATF_CHECK(!links_expose(&second, &why));
	ATF_CHECK_EQ(CAUSE_ADDRESS_ADD, why.cause);
	ATF_CHECK(links_exposed(&n)->len == 12 && n == 1);

	fail_calls(NULL, 0);
	forget_calls();
	ATF_CHECK(links_expose(&narrow, &why) && links_expose(&second, &why));
	CHECK_CALLS("remove 10.32.0.1/12; add 10.32.0.1/24; add 10.32.0.2/12");
	ATF_CHECK(links_hide(&second, &why));
	CHECK_CALLS("remove 10.32.0.2/12");
	ATF_CHECK(links_hide(&all, &why));
	CHECK_CALLS("remove 10.32.0.1/24");
}

TEST(address_that_is_gone_already_can_be_hidden)
{
	static const int errors[] = {EADDRNOTAVAIL, ENODEV};

	for (size_t i = 0; i < LENGTH(errors); i++) {
		begin_set_up();
		fail_calls("remove", errors[i]);
		ATF_CHECK(links_hide(&conf.exposed[0], &why));
	}
}

TEST(failed_gratuitous_arp_is_only_a_warning)
{
	begin_set_up();
	fail_calls("announce", EPERM);
	ATF_CHECK(links_expose(&(struct ctl_expose){POD(2), 12}, &why));
	CHECK_LOGGED("cannot send a gratuitous ARP");
}

TEST(no_address_is_adopted_beyond_the_limit)
{
	size_t n;

	begin_set_up();
	add_address(&host_ns, bridge->index, net_of("10.32.9.9/12"));
	for (conf.nexposed = 0; conf.nexposed < CTL_EXPOSE_MAX; conf.nexposed++)
		conf.exposed[conf.nexposed] = conf.exposed[0];
	conf.adopt = true;
	ATF_CHECK(set_up());
	links_exposed(&n);
	ATF_CHECK_EQ(CTL_EXPOSE_MAX, n);
}

TEST(restored_route_gets_its_mtu_again)
{
	begin_set_up();
	add_pod("old", 1500);
	links_repair();
	forget_calls();
	links_restore_routes();
	CHECK_CALLS("route 10.32.0.1/12; route mtu 1376");
	fail_calls("route 10", EEXIST);
	links_restore_routes();
	CHECK_CALLS("route 10.32.0.1/12");
}

TEST(erase_keeps_the_bridge_if_its_pods_are_unknown)
{
	begin_set_up();
	add_pod("pod", MTU);
	add_port("other", MTU);
	fail_one_call("list links", EIO, 0);
	ATF_CHECK(!links_erase(&why) && why.cause == CAUSE_NO_LINKS);
	CHECK_CALLS("");
	ATF_CHECK(links_erase(&why));
	CHECK_CALLS("delete pod; delete weave");
}

TEST(missing_route_is_restored_except_in_a_vrf_or_for_a_single_address)
{
	begin();
	conf.exposed[conf.nexposed++] = (struct ctl_expose){POD(2), 32};
	ATF_REQUIRE(set_up());
	forget_calls();
	links_restore_routes();
	CHECK_CALLS("route 10.32.0.1/12");
	CHECK_LOGGED("had lost the route for 10.32.0.1/12");
	fail_calls("route", EEXIST);
	links_restore_routes();
	CHECK_CALLS("route 10.32.0.1/12");
	CHECK_LOGGED("");
	bridge->master = tap->index;
	links_restore_routes();
	CHECK_CALLS("");
	clear_namespaces();
	links_restore_routes();
	CHECK_CALLS("");
}
