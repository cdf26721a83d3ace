/*
 * How a daemon deals with the state of its host: leftovers of a crash or of
 * Weave Net, conflicting routes, and pods that pretend to be IPv6 routers.
 */
#include "regress/lib/test.h"
#include "regress/net/pods/host_fixture.h"

static struct pair start(void);
static void start_pods(struct pair *);
static void name_bridge(struct host *);
static bool reaches_host(struct pod *);
static void advertise_for_sure(struct pod *);
static bool is_port(struct host *, const char *);
static int ended(struct host *);
static void describe(struct host *, const char *);

/*
 * Pings the host. When the answer arrives, everything that the pod sent before
 * has arrived as well.
 */
static bool
reaches_host(struct pod *pod)
{
	return net_try(pod->ns,
		   "ping -6 -c1 -W1 -I eth0 fe80::1 >/dev/null 2>&1") == 0;
}

/* Sends several router advertisements. Gives the host time to accept one. */
static void
advertise_for_sure(struct pod *pod)
{
	int i;

	NET_WAIT(advertise(pod));
	for (i = 0; i < 3; i++) {
		NET_WAIT(reaches_host(pod));
		NET_WAIT(advertise(pod));
	}
	NET_WAIT(reaches_host(pod));
}

/*
 * Makes two hosts that accept router advertisements. The tests then send false
 * ones from pods.
 */
static struct pair
start(void)
{
	struct pair pair = pair_new(NET_PLAIN);

	enable_ipv6(pair.a->ns);
	enable_ipv6(pair.b->ns);
	host_option(pair.a, "expose", "10.32.9.1/16");
	host_option(pair.b, "expose", "10.32.9.2/16");
	return pair;
}

static void
start_pods(struct pair *pair)
{
	pair->x = net_pod(pair->a, PAIR_MTU);
	pair->y = net_pod(pair->b, PAIR_MTU);
	enable_ipv6(pair->x->ns);
	enable_ipv6(pair->y->ns);
	pair_require(pair);
	name_bridge(pair->a);
	name_bridge(pair->b);
}

/* Gives the bridge the address that pods ping. */
static void
name_bridge(struct host *host)
{
	net_run(host->ns, "ip address add fe80::1/64 dev weave nodad");
}

TEST(hosts_ignore_router_advertisements_of_pods)
{
	struct pair pair = start();
	pid_t netcfg;

	host_start(pair.a);
	host_start(pair.b);
	start_pods(&pair);
	/*
	 * Two things keep the hosts from accepting the pods' router
	 * advertisements: accept_ra is 0, and a firewall rule drops them. Pod y
	 * is on host b, but its advertisements also reach host a, through the
	 * mesh.
	 */
	advertise_for_sure(pair.x);
	advertise_for_sure(pair.y);
	ATF_CHECK(!is_moved(pair.a->ns, "weave"));
	ATF_CHECK(!is_moved(pair.b->ns, "weave"));
	/*
	 * accept_ra is 0 on all ports, also for a pod that is attached again.
	 */
	pod_move(pair.x, pair.b);
	pod_move(pair.x, pair.a);
	NET_WAIT(
	    net_try(pair.a->ns,
		"for link in weave weave-tap p%d; do "
		"grep -qx 0 /proc/sys/net/ipv6/conf/$link/accept_ra || exit 1; "
		"done",
		pair.x->number) == 0);
	/*
	 * Test accept_ra without the firewall rule. netcfg is stopped so that
	 * it cannot restore the rule.
	 */
	ATF_REQUIRE((netcfg = host_process(pair.a, "netcfg")) > 0);
	ATF_REQUIRE(kill(netcfg, SIGSTOP) == 0);
	net_run(pair.a->ns, "nft delete table inet weaved-weave");
	advertise_for_sure(pair.x);
	ATF_CHECK(!is_moved(pair.a->ns, "weave"));
	ATF_REQUIRE(kill(netcfg, SIGCONT) == 0);
	/*
	 * Test the firewall rule alone: wait until netcfg has restored it, then
	 * set accept_ra to 1, so that only the rule keeps advertisements out.
	 */
	NET_WAIT(net_try(pair.a->ns,
		     "nft list table inet weaved-weave "
		     ">/dev/null 2>&1") == 0);
	net_run(pair.a->ns, "echo 1 >/proc/sys/net/ipv6/conf/weave/accept_ra");
	advertise_for_sure(pair.x);
	advertise_for_sure(pair.y);
	ATF_CHECK(!is_moved(pair.a->ns, "weave"));
}

/*
 * In a container /proc/sys can be read-only, so accept_ra cannot be set to 0.
 * The firewall rule alone must then keep out router advertisements.
 */
TEST(rule_alone_blocks_router_advertisements)
{
	struct pair pair = start();
	int host_ns = open("/proc/self/ns/mnt", O_RDONLY | O_CLOEXEC);

	ATF_REQUIRE(host_ns != -1 && unshare(CLONE_NEWNS) == 0);
	ATF_REQUIRE(mount("", "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0);
	ATF_REQUIRE(mount("/proc/sys", "/proc/sys", NULL, MS_BIND, NULL) == 0);
	ATF_REQUIRE(mount(NULL, "/proc/sys", NULL,
			MS_BIND | MS_REMOUNT | MS_RDONLY, NULL) == 0);
	host_start(pair.a);
	host_start(pair.b);
	ATF_REQUIRE(setns(host_ns, CLONE_NEWNS) == 0);
	start_pods(&pair);
	net_run(
	    pair.a->ns, "grep -qx 1 /proc/sys/net/ipv6/conf/weave/accept_ra");
	ATF_CHECK(host_log_has(pair.a, "accept_ra: Read-only file system"));
	advertise_for_sure(pair.x);
	advertise_for_sure(pair.y);
	ATF_CHECK(!is_moved(pair.a->ns, "weave"));
}

static bool
is_port(struct host *host, const char *link)
{
	return net_try(host->ns,
		   "ip -o link show %s 2>/dev/null | grep -q 'master weave'",
		   link) == 0;
}

/* When weaved replaces a Weave router on a node, the pods keep working. */
TEST(pods_survive_replacement_of_router)
{
	struct pair pair = pair_new(NET_PLAIN);
	char name[64];

	net_run(pair.a->ns,
	    "ip link add weave mtu 65535 address %s type bridge && "
	    "ip link add vethwe-bridge type veth peer name vethwe-datapath && "
	    "ip link set vethwe-bridge master weave up && "
	    "ip link add vethwedu type veth peer name other && "
	    "ip link set vethwedu master weave && "
	    "ip link set weave up",
	    "da:bb:cc:dd:ee:0f");
	host_option(pair.a, "name", "%s", "da:bb:cc:dd:ee:0f");
	snprintf(pair.a->name, sizeof(pair.a->name), "da:bb:cc:dd:ee:0f");
	pair.x = net_pod(pair.a, PAIR_MTU);
	host_start(pair.a);
	host_start(pair.b);
	pair.y = net_pod(pair.b, PAIR_MTU);
	pair_require(&pair);
	ATF_CHECK(
	    net_try(pair.a->ns, "ip -o link | grep -E 'vethwe|vethwedu'") != 0);
	snprintf(name, sizeof(name), "p%d", pair.x->number);
	ATF_CHECK(is_port(pair.a, name));
	ATF_CHECK(is_port(pair.a, "weave-tap"));
	net_run(pair.a->ns, "ip -o link show weave | grep -q 'mtu 1376'");
	ATF_CHECK(host_log_has(pair.a, "removed the interface vethwe-bridge"));
}

/*
 * The daemon takes over existing devices: here a bridge that is down and has a
 * wrong MAC address and MTU, and a port that somebody added.
 */
TEST(existing_devices_are_adopted)
{
	struct pair pair = pair_new(NET_PLAIN);
	pid_t netcfg;

	net_run(pair.a->ns,
	    "ip link add weave mtu 9000 address 02:00:00:00:00:99 type bridge "
	    "&& ip link add keep mtu 65535 type veth peer name kept && ip link set keep master weave "
	    "&& ip tuntap add weave-tap mode tap vnet_hdr");
	pair_start(&pair, PAIR_MTU);
	ATF_CHECK(is_port(pair.a, "keep"));
	net_run(pair.a->ns, "ip -o link show weave | grep -q %s", pair.a->name);
	net_run(
	    pair.a->ns, "bridge link set dev p%d hairpin on", pair.x->number);
	/*
	 * Simulate a crash of the daemon and netcfg in the middle of a change,
	 * then start again.
	 */
	host_kill(pair.a, SIGKILL);
	net_run(pair.a->ns,
	    "ip link set weave down && "
	    "ip link set weave mtu 1000 && "
	    "nft add chain inet weaved-weave junk");
	host_start(pair.a);
	pair_require(&pair);
	ATF_CHECK(
	    net_try(pair.a->ns,
		"nft list chain inet weaved-weave junk >/dev/null 2>&1") != 0);
	/* Somebody deletes the bridge while pods are attached. */
	net_run(pair.a->ns, "ip link del weave");
	NET_WAIT(is_port(pair.a, "weave-tap"));
	pair_require(&pair);
	net_run(pair.a->ns,
	    "ip -d -o link show p%d | grep -q 'hairpin on' && "
	    "ip -d -o link show keep | grep 'master weave' | "
	    "grep -q 'hairpin off'",
	    pair.x->number);
	net_run(pair.a->ns, "ip link set weave-tap nomaster");
	NET_WAIT(is_port(pair.a, "weave-tap"));
	pair_require(&pair);
	net_run(pair.a->ns, "ip link set weave-tap down");
	pair_require(&pair);
	net_run(pair.a->ns, "ip link set weave down");
	pair_require(&pair);
	/*
	 * A network manager takes a pod's port out of the bridge, or changes
	 * the bridge's MAC address. The daemon corrects both.
	 */
	net_run(pair.a->ns, "ip link set p%d alias 'weave-net x' nomaster",
	    pair.x->number);
	NET_WAIT(net_try(pair.a->ns,
		     "ip -d -o link show p%d | grep 'master weave' | "
		     "grep -q 'hairpin on'",
		     pair.x->number) == 0);
	pair_require(&pair);
	net_run(pair.a->ns, "ip link set weave address 02:00:00:00:00:77");
	NET_WAIT(net_try(pair.a->ns, "ip -o link show weave | grep -q %s",
		     pair.a->name) == 0);
	/* The port is taken out of the bridge while the daemon does not run. */
	host_stop(pair.a);
	net_run(pair.a->ns, "ip link set p%d nomaster", pair.x->number);
	host_start(pair.a);
	pair_require(&pair);
	/* Somebody replaces the bridge before the daemon can react. */
	ATF_REQUIRE((netcfg = host_process(pair.a, "netcfg")) > 0);
	ATF_REQUIRE(kill(netcfg, SIGSTOP) == 0);
	net_run(
	    pair.a->ns, "ip link del weave && ip link add weave type bridge");
	ATF_REQUIRE(kill(netcfg, SIGCONT) == 0);
	pair_require(&pair);
	net_run(pair.a->ns, "ip -o link show weave | grep -q %s", pair.a->name);
}

static int
ended(struct host *host)
{
	int status;

	host_launch(host);
	NET_WAIT((status = host_ended(host)) != -1);
	return status;
}

TEST(foreign_device_is_left_alone)
{
	struct net *net = net_new(NET_PLAIN);
	struct host *host = net_host(net);

	net_run(host->ns, "ip link add weave type veth peer name other");
	ATF_CHECK_EQ(1, ended(host));
	ATF_CHECK(host_log_has(host,
	    "bridge weave: the device of this name is not a bridge but of kind "
	    "veth; remove it"));
	/*
	 * The host uses the device "weave" for its own purposes, and perhaps
	 * gets an address through it from a router. So the daemon must not have
	 * added its rules, which drop router advertisements on that device.
	 */
	net_run(host->ns, "! nft list tables | grep weaved");
	net_run(host->ns, "ip link show weave >/dev/null");
}

/* Returns 0 if "weaved -n" accepts this range on the host. */
static int
check_range(struct host *host, const char *range)
{
	return net_try(host->ns,
	    "%s -n -f /dev/null -o encryption=none -o ipalloc-range=%s >%s/check 2>&1",
	    net_program("weaved"), range, host->directory);
}

TEST(route_of_another_pod_network_is_named)
{
	struct host *host = net_host(net_new(NET_PLAIN));

	net_run(host->ns,
	    "ip link add flannel.1 up type vxlan id 1 dstport 8472 && "
	    "ip route add 10.244.1.0/24 dev flannel.1");
	ATF_CHECK(check_range(host, "10.244.0.0/16") != 0);
	net_run(host->ns,
	    "grep -q 'flannel.1.*reboot.*migrate-flannel' %s/check",
	    host->directory);
	ATF_CHECK_EQ(0, check_range(host, "10.244.128.0/17"));
}

TEST(range_overlapping_a_route_is_refused)
{
	static const char message[] = "Network 10.32.0.0/12 overlaps with "
				      "existing route 10.40.0.0/16 on host";
	struct net *net = net_new(NET_PLAIN);
	struct host *host = net_host(net);
	char command[256], output[1024];
	pid_t old;

	snprintf(command, sizeof(command), "%s ip check 10.32.0.0/12",
	    net_program("weavectl"));
	host_option(host, "ipalloc-range", "10.32.0.0/12");
	net_run(host->ns, "ip route add default via 10.77.0.254");
	net_run(host->ns, "%s", command);
	net_run(host->ns, "ip route add 10.40.0.0/16 via 10.77.0.254");
	ATF_CHECK(
	    net_try(host->ns, "%s 2>%s/out", command, host->directory) != 0);
	net_run(host->ns, "grep -qF '%s' %s/out", message, host->directory);
	ATF_CHECK(check_range(host, "10.32.0.0/12") != 0);
	net_run(host->ns, "grep -qF 'ipalloc-range: %s' %s/check", message,
	    host->directory);
	ATF_CHECK_EQ(1, ended(host));
	ATF_CHECK(host_log_has(host, message));
	/*
	 * The daemon does not run, so doctor runs "weaved -n" to find out why.
	 */
	net_run(host->ns,
	    "export IPALLOC_RANGE=10.32.0.0/12 WEAVE_PASSWORD='%s' "
	    "PATH=$(dirname %s):$PATH; weavectl -s %s/ctl doctor 2>&1 | "
	    "grep -F '%s'",
	    NET_PASSWORD, net_program("weavectl"), host->directory, message);
	ATF_CHECK(net_try(host->ns, "ip link show weave 2>/dev/null") != 0);
	/*
	 * A range that contains the route, or lies inside it, is refused as
	 * well.
	 */
	host_option(host, "ipalloc-range", "10.40.7.0/24");
	ATF_CHECK_EQ(1, ended(host));
	net_run(host->ns, "ip route del 10.40.0.0/16");
	host_start(host);
	/*
	 * The daemon accepts a range that overlaps with the route of its own
	 * bridge, or with a route that was added after the daemon started.
	 */
	host_ctl(host, output, sizeof(output), "expose 10.40.7.1/24");
	ATF_CHECK_EQ(0, check_range(host, "10.40.7.0/24"));
	host_stop(host);
	host_start(host);
	net_run(host->ns, "ip route add 10.40.7.0/25 via 10.77.0.254");
	old = host_process(host, "netcfg");
	ATF_REQUIRE(old > 0 && kill(old, SIGKILL) == 0);
	/* The new netcfg may still be starting. */
	NET_WAIT(host_process(host, "netcfg") != old &&
	    host_ctl(host, output, sizeof(output), "expose 10.40.7.1/24") == 0);
	ATF_CHECK_STREQ("10.40.7.1/24\n", output);
}

/*
 * Writes the host's devices, addresses, routes, rules and files to a file, for
 * comparison.
 */
static void
describe(struct host *host, const char *file)
{
	net_run(host->ns,
	    "{ ip -o link; ip -o address; ip route show table all; "
	    "nft list ruleset; find %s -not -name log -not -name before "
	    "-not -name after -not -name password; } | sed 's/valid_lft.*//' "
	    ">%s/%s",
	    host->directory, host->directory, file);
}

TEST(reset_leaves_host_as_it_was)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	struct host *host = pair.a;
	char output[1024];
	int status;

	net_run(host->ns, "nft add table inet other");
	describe(host, "before");
	host_option(host, "ipalloc-range", "10.32.0.0/16");
	pair_start(&pair, PAIR_MTU);
	ATF_REQUIRE_EQ_MSG(0,
	    host_ctl(host, output, sizeof(output), "expose 10.32.9.1/16"), "%s",
	    output);
	ATF_REQUIRE_EQ(
	    0, host_ctl(host, output, sizeof(output), "connect 10.77.0.99"));
	/*
	 * Add a link that is named like those of Weave Net, so "weavectl reset"
	 * must remove it. The link of the test's pod must stay, because it has
	 * another name: "p" and a number.
	 */
	net_run(host->ns,
	    "ip link add vethwepl1 type veth peer name ethwe netns %s && "
	    "ip link set vethwepl1 master weave",
	    net_path(net_namespace(pair.net)));
	/*
	 * Keep the state directory from being removed, as systemd does. The
	 * daemon must still save only its mark "left" in it after the reset.
	 */
	net_run(host->ns, "touch %s/state/other", host->directory);
	/* weavectl counts the pods of its own namespace. */
	net_enter(host->ns);
	ATF_CHECK_EQ_MSG(
	    0, host_ctl(host, output, sizeof(output), "reset"), "%s", output);
	net_leave(pair.net);
	ATF_CHECK_MSG(strstr(output,
			  "removed the bridge weave, the interfaces of 1 "
			  "pods, ") != NULL,
	    "%s", output);
	NET_WAIT((status = host_ended(host)) != -1);
	ATF_CHECK_EQ(0, status);
	ATF_CHECK(!host_log_has(host, "cannot save"));
	net_run(host->ns, "cd %s && rm state/other state/left && rmdir state",
	    host->directory);
	net_run(host->ns, "ip link del p%d", pair.x->number);
	/* Only the rules against leaks stay. */
	net_run(host->ns,
	    "nft list chain inet weaved-weave leaks && "
	    "! nft list chain inet weaved-weave forward && "
	    "nft delete table inet weaved-weave");
	describe(host, "after");
	net_run(host->ns, "diff %s/before %s/after", host->directory,
	    host->directory);
	/* The daemon can start again after a reset. */
	host_start(host);
	ATF_CHECK(host_log_has(host, "Our name is"));
	net_check(pair.net);
}

/*
 * On a kernel without nftables, "weavectl reset" has no rules to remove, and
 * succeeds.
 */
TEST(reset_works_without_nftables)
{
	struct net *net = net_new(NET_PLAIN);
	struct host *host = net_host(net);
	scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ALLOW);
	char output[1024];
	int status;

	ATF_REQUIRE(seccomp_rule_add(filter, SCMP_ACT_ERRNO(EPROTONOSUPPORT),
			SCMP_SYS(socket), 2, SCMP_A0(SCMP_CMP_EQ, AF_NETLINK),
			SCMP_A2(SCMP_CMP_EQ, NETLINK_NETFILTER)) == 0);
	ATF_REQUIRE(seccomp_load(filter) == 0);
	host_start(host);
	ATF_CHECK_EQ_MSG(
	    0, host_ctl(host, output, sizeof(output), "reset"), "%s", output);
	NET_WAIT((status = host_ended(host)) != -1);
	ATF_CHECK_EQ(0, status);
	net_run(host->ns, "! ip link show weave 2>/dev/null");
}
