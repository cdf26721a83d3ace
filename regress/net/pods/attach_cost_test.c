/*
 * What netcfg and the plugin read from the kernel must not grow with the links
 * and connections of others, and what netcfg keeps in memory for that must stay
 * true. Cost is counted in bytes, which do not depend on the machine's load.
 */
#include <sys/socket.h>

#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/net/conntrack.h"
#include "regress/lib/hosts/guarded.h"
#include "regress/lib/received.h"
#include "regress/lib/test.h"
#include "weaved/netcfg/links/in_use.h"
#include "weaved/netcfg/links/link_cache.h"

/* Makes more reports about the link "noise" than netcfg's sockets can hold. */
#define NOISE                                                             \
	"seq 4000 | awk '{print \"link set noise mtu\", 1000 + $1 % 2}' " \
	"| ip -batch -"
#define TRACKED "grep -q 'src=%s ' /proc/net/nf_conntrack"

struct wanted {
	const char *name;
	struct netlink_link link;
	struct port_label record;
};

static void
match(void *arg, const struct netlink_link *link)
{
	struct wanted *wanted = arg;

	if (strcmp(link->name, wanted->name) == 0)
		wanted->link = *link;
	ATF_REQUIRE_EQ(0,
	    link_cache_label(link->index,
		link->index == wanted->link.index ? &wanted->record
						  : &(struct port_label){0}));
}

/* Asks for all records, as netcfg does. The index is 0 if the link is gone. */
static struct wanted
scan(const char *name)
{
	struct wanted wanted = {name};

	ATF_REQUIRE_EQ(0, link_cache_list(match, &wanted));
	return wanted;
}

TEST(link_cache_follows_changes)
{
	struct net *net = net_new(NET_PLAIN);
	int ns = net_namespace(net);
	size_t all;

	net_run(ns,
	    "ip link add br0 up type bridge && ip link add name one index 99 master "
	    "br0 type veth && for i in $(seq 40); do echo link add p$i up "
	    "master br0 type veth; done | ip -batch -");
	net_enter(ns);
	ATF_REQUIRE(link_cache_open(netlink_open(-1)));
	net_leave(net);
	received_take();
	ATF_CHECK_EQ(99, scan("one").link.index);
	all = received_take();

	/* The kernel does not report this, because the port is down. */
	net_run(ns, "ip link property add dev one altname weaved.99.name=one");
	ATF_CHECK_STREQ("one", scan("one").record.name);
	net_run(ns, "ip link set one up");
	scan("one");
	net_run(
	    ns, "ip link property add dev one altname weaved.99.exempt=yes");
	received_take();
	ATF_CHECK(scan("one").record.exempt);
	ATF_CHECK(received_take() < all / 10);

	/* No report shows this either, so it takes a full reading. */
	net_run(ns, "ip link set veth0 alias unreported");
	ATF_CHECK_STREQ("", scan("veth0").link.alias);
	link_cache_forget();
	ATF_CHECK_STREQ("unreported", scan("veth0").link.alias);

	net_run(
	    ns, "ip link del one && ip link add name two index 98 type veth");
	ATF_CHECK_EQ(0, scan("one").link.index);
	ATF_CHECK_EQ(98, scan("two").link.index);
}

static uint32_t found_address;

static void
note_address(const struct imsg_in_use *row)
{
	if (row->addr != 0)
		found_address = row->addr;
}

TEST(address_scan_dumps_no_links_and_follows_a_moved_veth)
{
	struct net *net = net_new(NET_PLAIN);
	int ns = net_namespace(net), pod = net_namespace(net);
	struct in_use in_use = {.bridge = 50,
	    .tap = "",
	    .range = {0x0a200000, 12},
	    .ip6map = &(struct ip6map){0},
	    .found = note_address};
	size_t all;

	net_run(ns,
	    "ip link add br0 index 50 up type bridge && ip link add vethwepl1 "
	    "up master br0 type veth peer name eth0 && for i in $(seq 40); do "
	    "echo link add other$i type veth; done | ip -batch -");
	net_enter(ns);
	ATF_REQUIRE(link_cache_open(in_use.netlink = netlink_open(-1)));
	net_leave(net);
	received_take();
	ATF_REQUIRE(in_use_list(&in_use));
	all = received_take();

	net_run(
	    ns, "ip link set eth0 netns /proc/%d/fd/%d", (int)getpid(), pod);
	net_run(pod, "ip address add 10.32.0.7/12 dev eth0");
	ATF_REQUIRE(in_use_list(&in_use));
	ATF_CHECK_EQ(0x0a200007, found_address);
	ATF_CHECK(received_take() < all / 10);
}

/* The kernel drops the report that a pod's port has left the bridge. */
TEST(port_is_reattached_after_netlink_overflow)
{
	struct host *host = guarded_host(net_new(NET_PLAIN), 1);
	const char *on_bridge = "ip link show master weave | grep -q vethwepl";
	pid_t netcfg;

	host_start(host);
	net_run(host->ns, "ip link add noise type veth");
	guarded_pod(host, "shop", "one", "");
	/* After a start, netcfg certainly knows the port. */
	host_stop(host);
	host_start(host);
	netcfg = host_process(host, "netcfg");
	ATF_CHECK_STREQ("guarded", guarded_text(host, "shop/one", "State"));
	ATF_REQUIRE(kill(netcfg, SIGSTOP) == 0);
	net_run(host->ns, "%s", NOISE);
	net_run(host->ns,
	    "awk '$9 ~ /^[1-9]/ {n++} END {exit n < 2}' /proc/net/netlink");
	net_run(host->ns,
	    "ip link set $(ip -o link | grep -o -m1 'vethwepl[a-z0-9]*') "
	    "nomaster && ! %s",
	    on_bridge);
	ATF_REQUIRE(kill(netcfg, SIGCONT) == 0);
	NET_WAIT(net_try(host->ns, "%s", on_bridge) == 0);
	ATF_CHECK_STREQ("guarded", guarded_text(host, "shop/one", "State"));
}

/* Waits until the monitor has written down all earlier changes. */
static void
await_monitor(struct host *host, const char *marker)
{
	NET_WAIT(net_try(host->ns,
		     "nft 'add table ip %s; delete table ip %s' && "
		     "grep -q 'ip %s' %s/changes",
		     marker, marker, marker, host->directory) == 0);
}

/* A new pod adds its own element to the guard, and touches no other. */
TEST(new_pod_adds_only_its_guard_element)
{
	struct host *host = guarded_host(net_new(NET_PLAIN), 1);

	host_start(host);
	guarded_pod(host, "shop", "one", "");
	if (net_fork() == 0) {
		net_enter(host->ns);
		if (chdir(host->directory) == 0 &&
		    freopen("changes", "w", stdout) != NULL)
			execlp("nft", "nft", "monitor", NULL);
		_exit(1);
	}
	await_monitor(host, "before");
	guarded_pod(host, "shop", "two", "");
	await_monitor(host, "after");
	net_run(host->ns, "test $(grep -c 'element .* macs ' %s/changes) = 1",
	    host->directory);
}

/* Sends a datagram to each of so many ports. */
static void
track(const char *from, const char *to, int ports)
{
	struct sockaddr_in6 a = {AF_INET6}, b = {AF_INET6};
	int fd = socket(AF_INET6, SOCK_DGRAM, 0);
	struct ipaddr addr;

	ATF_REQUIRE(ipaddr_parse(from, &addr));
	memcpy(&a.sin6_addr, addr.bytes, sizeof(addr.bytes));
	ATF_REQUIRE(ipaddr_parse(to, &addr));
	memcpy(&b.sin6_addr, addr.bytes, sizeof(addr.bytes));
	ATF_REQUIRE(bind(fd, (struct sockaddr *)&a, sizeof(a)) == 0);
	for (int i = 1; i <= ports; i++) {
		b.sin6_port = htons((uint16_t)i);
		ATF_REQUIRE(sendto(fd, "", 0, 0, (struct sockaddr *)&b,
				sizeof(b)) == 0);
	}
	close(fd);
}

/*
 * The pod is client and server, among few and among many. With only IPv4 the
 * kernel may flush its entries; with both families they are dumped.
 */
TEST(reused_address_inherits_no_connection)
{
	static const char pod6[] = "fd00:0000:0000:0000:0000:0000:0000:0009";
	struct net *net = net_new(NET_PLAIN);
	int ns = net_namespace(net);
	struct ipnet pod[2];

	ATF_REQUIRE(ipnet_parse("127.0.0.9/32", &pod[1]));
	ATF_REQUIRE(ipnet_parse("fd00::9/128", &pod[0]));
	net_run(ns,
	    "sysctl -qw net.ipv6.conf.lo.disable_ipv6=0 && "
	    "ip addr add fd00::9 dev lo nodad && "
	    "ip addr add fd00::1 dev lo nodad && "
	    "echo 600 >/proc/sys/net/netfilter/nf_conntrack_udp_timeout; "
	    "nft 'table inet t { chain c { type filter hook output priority 0; "
	    "ct state new accept; }; }'");
	for (int round = 0; round < 4; round++) {
		const bool dual_stack = round % 2 != 0;

		net_enter(ns);
		track("127.0.0.1", "127.0.0.2", round < 2 ? 1 : 3000);
		track("fd00::1", "::1", 1);
		track("127.0.0.9", "127.0.0.1", 2);
		track("127.0.0.1", "127.0.0.9", 2);
		track("fd00::9", "fd00::1", 2);
		track("fd00::1", "fd00::9", 2);
		net_leave(net);
		net_run(ns, TRACKED " && " TRACKED, "127.0.0.9", pod6);
		net_enter(ns);
		received_take();
		conntrack_forget(pod + !dual_stack, 1 + dual_stack);
		ATF_CHECK(received_take() < 20000);
		net_leave(net);
		net_run(ns, "! " TRACKED " && %s " TRACKED, "127.0.0.9",
		    dual_stack ? "!" : "", pod6);
		net_run(ns, TRACKED " && grep -q ipv6 /proc/net/nf_conntrack",
		    "127.0.0.2");
	}
}

/* The warning follows a chain, although netcfg seldom lists all chains. */
TEST(warning_follows_foreign_chain)
{
	static const char *const mendings[] = {
	    "nft chain inet t c '{ policy accept; }'",
	    "nft delete chain inet t c"};
	struct host *host = net_host(net_new(NET_PLAIN));
	char status[8192];

	host_start(host);
	for (size_t i = 0; i < sizeof(mendings) / sizeof(mendings[0]); i++) {
		net_run(host->ns,
		    "nft 'table inet t { chain c { type filter hook forward "
		    "priority 0; policy drop; }; }; flush chain inet t c'");
		NET_WAIT(
		    host_ctl(host, status, sizeof(status), "status") == 0 &&
		    strstr(status, cause_words(CAUSE_CHAIN_DROPS)) != NULL);
		net_run(host->ns, "%s", mendings[i]);
		NET_WAIT(
		    host_ctl(host, status, sizeof(status), "status") == 0 &&
		    strstr(status, cause_words(CAUSE_CHAIN_DROPS)) == NULL);
	}
}
