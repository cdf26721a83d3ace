/*
 * Tests weavectl attach, detach and ps. Namespaces are given by path, by
 * process and by name in /run/netns. Addresses come from IPAM or, even if IPAM
 * is off, from the command line.
 */
#include <sys/stat.h>
#include <sys/wait.h>

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/clients/cni.h"
#include "regress/lib/hosts/pair.h"
#include "regress/lib/hosts/weavectl.h"
#include "regress/lib/test.h"

#define RANGE "10.32.0.0/24"

static void expect(struct host *, int, const char *, const char *, ...)
    __attribute__((format(printf, 4, 5)));
static unsigned long long number_of(int);

static void
expect(struct host *host, int status, const char *text, const char *fmt, ...)
{
	char command[512];
	va_list ap;
	int got;

	va_start(ap, fmt);
	vsnprintf(command, sizeof(command), fmt, ap);
	va_end(ap);
	got = weavectl(host, command);
	ATF_REQUIRE_EQ_MSG(status, got, "%s: %s", command, printed);
	ATF_REQUIRE_MSG(strstr(printed, text) != NULL, "%s: %s instead of %s",
	    command, printed, text);
}

static unsigned long long
number_of(int ns)
{
	struct stat st;

	ATF_REQUIRE(fstat(ns, &st) == 0);
	return st.st_ino;
}

static struct host *
start_alone(struct net *net)
{
	struct host *host = net_host(net);

	host_option(host, "ipalloc-range", RANGE);
	host_option(host, "ipalloc-init", "consensus=1");
	host_start(host);
	return host;
}

TEST(attach_is_idempotent_and_detach_undoes_it)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	struct pod *x = &pair.net->pods[0], *y = &pair.net->pods[1];
	char id[64];

	for (size_t i = 0; i < 2; i++) {
		host_option(&pair.net->hosts[i], "ipalloc-range", RANGE);
		host_option(&pair.net->hosts[i], "ipalloc-init", "consensus=2");
		host_start(&pair.net->hosts[i]);
		pair.net->pods[i].net = pair.net;
		pair.net->pods[i].ns = net_namespace(pair.net);
		pair.net->npods++;
	}
	NET_WAIT(host_connected(pair.a, pair.b));
	expect(pair.a, 0, "10.32.0.", "attach %s", cni_netns(x->ns));
	ATF_REQUIRE(sscanf(printed, "%15[^/]", x->address) == 1);
	expect(
	    pair.b, 0, "10.32.0.", "attach net:default %s", cni_netns(y->ns));
	ATF_REQUIRE(sscanf(printed, "%15[^/]", y->address) == 1);
	ATF_CHECK(strcmp(x->address, y->address) != 0);
	NET_WAIT(pod_pings(x, y, 56));
	net_run(x->ns,
	    "ip route | grep -q '^224.0.0.0/4 dev ethwe' && "
	    "ip -o link show ethwe | grep -q 'mtu 1376'");
	snprintf(id, sizeof(id), "netns:%llu@", number_of(x->ns));
	expect(pair.a, 0, id, "ps");
	expect(pair.a, 0, x->address, "ps %s", id);
	expect(pair.a, 0, "no pod nobody", "ps nobody");
	/* A repeated attach returns the same address. */
	expect(pair.a, 0, x->address, "attach %s", cni_netns(x->ns));
	NET_WAIT(pod_pings(x, y, 56));
	expect(pair.a, 0, x->address, "detach %s", cni_netns(x->ns));
	expect(pair.a, 0, "", "ps");
	ATF_CHECK_STREQ("", printed);
	expect(pair.a, 0, "", "ip list");
	ATF_CHECK_STREQ("", printed);
	net_run(x->ns, "! ip link show ethwe 2>/dev/null");
	expect(pair.a, 0, "", "detach %s", cni_netns(x->ns));
	net_check(pair.net);
}

/*
 * A new namespace can get the inode number of an old one. If the addresses of
 * the old namespace were never released, the new one must not inherit them.
 */
TEST(reused_inode_inherits_no_address)
{
	struct net *net = net_new(NET_PLAIN);
	struct host *host = start_alone(net);
	int ns = net_namespace(net);
	char id[80];

	expect(host, 0, "10.32.0.", "attach %s", cni_netns(ns));
	expect(host, 0, "netns:", "ip list");
	ATF_REQUIRE(sscanf(strstr(printed, "netns:"), "%79s", id) == 1);
	expect(host, 0, "10.32.0.", "detach %s", cni_netns(ns));
	expect(host, 0, "", "ip claim %s 10.32.0.66/24", id);
	expect(
	    host, 0, "10.32.0.7/24", "attach 10.32.0.7/24 %s", cni_netns(ns));
	net_run(ns, "test $(ip -o -4 addr show dev ethwe | wc -l) = 1");
	expect(host, 0, "", "ip list");
	ATF_CHECK(strstr(printed, "10.32.0.66") == NULL);
}

/*
 * If "weavectl attach" runs twice at the same time for one namespace, the
 * namespace gets both addresses, and both are recorded.
 */
TEST(concurrent_attaches_record_both_addresses)
{
	struct net *net = net_new(NET_PLAIN);
	struct host *host = start_alone(net);
	int ns = net_namespace(net), result;
	pid_t other;

	for (int i = 0; i < 10; i++) {
		if ((other = net_fork()) == 0) {
			expect(host, 0, "10.32.0.7/24",
			    "attach 10.32.0.7/24 %s", cni_netns(ns));
			_exit(0);
		}
		expect(host, 0, "10.32.0.8/24", "attach 10.32.0.8/24 %s",
		    cni_netns(ns));
		ATF_REQUIRE(waitpid(other, &result, 0) == other);
		ATF_CHECK_EQ(0, result);
		net_run(ns, "test $(ip -o -4 addr show dev ethwe | wc -l) = 2");
		expect(host, 0, "10.32.0.7", "ip list");
		ATF_CHECK(strstr(printed, "10.32.0.8") != NULL);
		expect(host, 0, "10.32.0.7", "detach %s", cni_netns(ns));
	}
}

/*
 * If "weavectl detach" and "weavectl attach" run at the same time for one
 * namespace, the address that attach adds must stay recorded. Otherwise another
 * pod could get it, too.
 */
TEST(concurrent_detach_keeps_new_address_recorded)
{
	struct net *net = net_new(NET_PLAIN);
	struct host *host = start_alone(net);
	int ns = net_namespace(net), result;
	pid_t other;

	for (int i = 0; i < 20; i++) {
		expect(host, 0, "10.32.0.7/24", "attach 10.32.0.7/24 %s",
		    cni_netns(ns));
		if ((other = net_fork()) == 0) {
			expect(host, 0, "", "detach %s", cni_netns(ns));
			_exit(0);
		}
		expect(host, 0, "10.32.0.8/24", "attach 10.32.0.8/24 %s",
		    cni_netns(ns));
		ATF_REQUIRE(waitpid(other, &result, 0) == other);
		ATF_CHECK_EQ(0, result);
		if (net_try(ns, "ip addr show dev ethwe | grep -q 10.32.0.8")) {
			expect(host, 0, "", "ip list");
			ATF_REQUIRE_STREQ("", printed);
		} else
			expect(host, 0, "10.32.0.8", "ip list");
	}
}

/*
 * An address that was assigned, but could not be unblocked for its new owner,
 * must be released again.
 */
TEST(blocked_address_is_released_again)
{
	struct pair pair = pair_new(NET_PLAIN);
	int ns = net_namespace(pair.net), result;
	pid_t netcfg, other;

	host_option(pair.a, "ipalloc-range", RANGE);
	pair_option_all(&pair);
	host_start(pair.a);
	expect(pair.a, 0, "10.32.0.", "ip allocate ready");
	ATF_REQUIRE((netcfg = host_process(pair.a, "netcfg")) > 0);
	ATF_REQUIRE(kill(netcfg, SIGSTOP) == 0);
	if ((other = net_fork()) == 0) {
		expect(pair.a, 1, "", "attach 10.32.0.77/24 %s", cni_netns(ns));
		_exit(0);
	}
	NET_WAIT(weavectl(pair.a, "ip list") == 0 &&
	    strstr(printed, "10.32.0.77") != NULL);
	ATF_REQUIRE(kill(netcfg, SIGKILL) == 0);
	ATF_REQUIRE(waitpid(other, &result, 0) == other);
	ATF_CHECK_EQ(0, result);
	expect(pair.a, 0, "ready", "ip list");
	ATF_CHECK_MSG(strstr(printed, "10.32.0.77") == NULL, "%s", printed);
}

/*
 * If a second address is refused, the first one stays assigned, because the pod
 * still has it.
 */
TEST(refused_second_address_keeps_first)
{
	struct net *net = net_new(NET_PLAIN);
	struct host *host = net_host(net);
	int ns = net_namespace(net);

	host_option(host, "ipalloc-range", RANGE);
	host_option(host, "ipalloc-default-subnet", "10.32.0.0/30");
	host_option(host, "ipalloc-init", "consensus=1");
	host_start(host);
	expect(host, 0, "10.32.0.1/30", "ip allocate first");
	expect(host, 0, "10.32.0.2/30", "ip allocate second");
	expect(host, 0, "10.32.0.65/26", "attach net:10.32.0.64/26 %s",
	    cni_netns(ns));
	expect(host, 1, "", "attach %s", cni_netns(ns));
	net_run(ns, "ip addr show dev ethwe | grep -q 10.32.0.65");
	expect(host, 0, "10.32.0.65", "ip list");
}

TEST(attach_assigns_all_addresses_or_none)
{
	struct net *net = net_new(NET_PLAIN);
	struct host *host = start_alone(net);
	int ns = net_namespace(net), other = net_namespace(net);
	const char *path = cni_netns(ns);
	pid_t pid;

	expect(host, 0, "10.32.0.7/24 192.168.1.1/24 10.32.0.65/26",
	    "attach 10.32.0.7/24 ip:192.168.1.1/24 net:10.32.0.64/26 %s", path);
	/*
	 * The pod already has an address in the default subnet, so attach
	 * returns that address.
	 */
	expect(host, 0, "10.32.0.7/24", "attach net:default %s", path);
	net_run(ns, "test $(ip -o -4 addr show dev ethwe | wc -l) = 3");
	expect(host, 1, cause_words(CAUSE_ADDRESS_OWNED),
	    "attach 10.32.0.7/24 %s", cni_netns(other));
	net_run(other, "! ip link show ethwe 2>/dev/null");
	/* If one address is refused, none is assigned. */
	expect(host, 1, cause_words(CAUSE_ADDRESS_OWNED),
	    "attach 10.32.0.9/24 10.32.0.7/24 %s", cni_netns(other));
	expect(host, 0, "", "ip list");
	ATF_CHECK(strstr(printed, "10.32.0.9") == NULL);
	expect(host, 0, "10.32.0.65/26", "detach net:10.32.0.64/26 %s", path);
	expect(host, 0, "10.32.0.7/24", "-j detach ip:10.32.0.7/24 %s", path);
	ATF_CHECK(strstr(printed, "\"ID\": \"netns:") != NULL);
	expect(host, 1, cause_words(CAUSE_ADDRESS_NONE),
	    "detach 10.32.0.7/24 %s", path);
	net_run(ns, "test $(ip -o -4 addr show dev ethwe | wc -l) = 1");
	expect(host, 0, "192.168.1.1/24", "detach 192.168.1.1/24 %s", path);
	net_run(ns, "! ip link show ethwe 2>/dev/null");
	expect(host, 1, "10.32.0.7 needs a prefix length",
	    "attach 10.32.0.7 %s", path);
	expect(host, 1, "net:10.32.0.1/24 is not an address; ",
	    "attach net:10.32.0.1/24 %s", path);
	expect(host, 1, "/run/netns/nobody: No such file", "attach nobody");
	expect(
	    host, 1, "../x does not name a network namespace", "attach ../x");
	expect(host, 1, "is the namespace of the host",
	    "attach /proc/self/ns/net");
	/* The namespace can also be given as the pid of a process in it. */
	if ((pid = net_fork()) == 0) {
		net_enter(other);
		pause();
	}
	NET_WAIT(
	    net_try(net->host_ns, "test $(stat -Lc %%i /proc/%d/ns/net) = %llu",
		(int)pid, number_of(other)) == 0);
	expect(host, 0, "10.32.0.", "attach %d", (int)pid);
	net_run(other, "ip link show ethwe >/dev/null");
	/*
	 * When the process is gone, "weavectl ps" still lists the address until
	 * it is released.
	 */
	kill(pid, SIGKILL);
	NET_WAIT(net_try(net->host_ns,
		     "kill -0 %d 2>/dev/null; "
		     "test ! -e /proc/%d/ns/net",
		     (int)pid, (int)pid) == 0);
	net_run(other, "ip link del ethwe");
	expect(host, 0, " - 10.32.0.", "ps");
	expect(host, 0, "\"MAC\": \"\"", "-j ps");
	/*
	 * The next attach releases the addresses of namespaces that are gone,
	 * such as this one, whose id is from before a reboot.
	 */
	expect(host, 0, "10.32.0.", "ip allocate netns:1@00000000");
	expect(host, 0, "10.32.0.", "attach %s", path);
	expect(host, 0, "netns:", "ip list");
	ATF_CHECK(strstr(printed, "@00000000") == NULL);
}

/*
 * A supervisor restarts a container again and again and attaches it each time,
 * but nobody detaches the containers that are gone. Their addresses must be
 * released, or else the range runs out.
 */
TEST(addresses_of_dead_containers_are_reclaimed)
{
	struct net *net = net_new(NET_PLAIN);
	struct host *host = net_host(net);
	const char *gone;
	int ns;

	host_option(host, "ipalloc-range", "10.32.0.0/29");
	host_option(host, "ipalloc-init", "consensus=1");
	host_start(host);
	expect(host, 0, "10.32.0.1/29", "ip allocate mine");
	for (int i = 0; i < 8; i++) {
		ns = net_namespace(net);
		expect(host, 0, "10.32.0.", "attach %s", cni_netns(ns));
		/* Simulate that the kernel removes the namespace. */
		net_run(ns, "ip link del ethwe");
	}
	expect(host, 0, "mine", "ip list");
	gone = strstr(printed, "netns:");
	ATF_REQUIRE(gone != NULL);
	ATF_CHECK_MSG(strstr(gone + 1, "netns:") == NULL, "%s", printed);
}

TEST(attach_needs_an_address_without_ipam)
{
	struct net *net = net_new(NET_PLAIN);
	struct host *host = net_host(net);
	int ns = net_namespace(net);
	const char *path = cni_netns(ns);

	expect(host, 1, "weaved is not running", "attach %s", path);
	host_start(host);
	expect(host, 1, cause_words(CAUSE_IPAM_OFF), "attach %s", path);
	expect(host, 0, "10.9.0.1/16", "attach 10.9.0.1/16 %s", path);
	expect(host, 0, "10.9.0.1/16", "ps");
	net_run(host->ns, "ip address add 10.9.0.254/16 dev weave");
	expect(host, 0,
	    "weave:expose 5a:00:00:00:00:01 10.9.0.254/16\nnetns:", "ps");
	expect(host, 0, "10.9.0.1/16", "detach %s", path);
	net_run(ns, "! ip link show ethwe 2>/dev/null");
}

/*
 * Containers that Weave Net attached before weaved replaced it on this host.
 * All three commands treat them like those that weavectl attached.
 */
static void
of_weave_net(bool ipam)
{
	struct net *net = net_new(NET_PLAIN);
	struct host *host = net_host(net);
	int ns = net_namespace(net);
	const char *path = cni_netns(ns);
	char id[64];

	net_run(host->ns,
	    "ip link add weave address %s type bridge && "
	    "ip link set weave up && "
	    "ip link add vethwepl1234 type veth peer name ethwe netns %s && "
	    "ip link set vethwepl1234 master weave up",
	    host->name, net_path(ns));
	net_run(ns,
	    "ip link set ethwe address 02:00:00:00:00:07 up && "
	    "ip address add 10.32.0.7/24 dev ethwe");
	if (ipam) {
		host_option(host, "ipalloc-range", RANGE);
		host_option(host, "ipalloc-init", "consensus=1");
	}
	host_start(host);
	expect(host, 0, "port:vethwepl1234 02:00:00:00:00:07 10.32.0.7/24\n",
	    "ps");
	if (ipam)
		expect(host, 0, "10.32.0.7/24", "attach %s", path);
	expect(host, 0, "10.32.0.8/24", "attach 10.32.0.8/24 %s", path);
	net_run(ns,
	    "ip -o address show dev ethwe | grep -q 10.32.0.7/24 && "
	    "ip -o address show dev ethwe | grep -q 10.32.0.8/24");
	snprintf(id, sizeof(id), "netns:%llu@", number_of(ns));
	expect(host, 0, "02:00:00:00:00:07 10.32.0.7/24 10.32.0.8/24", "ps");
	ATF_CHECK_MSG(strncmp(printed, id, strlen(id)) == 0, "%s", printed);
	ATF_CHECK_MSG(strstr(printed, "port:") == NULL, "%s", printed);
	expect(host, 0, "", "ip list");
	ATF_CHECK_MSG(strstr(printed, "port:") == NULL, "%s", printed);
	expect(host, 0, "10.32.0.8/24", "detach 10.32.0.8/24 %s", path);
	expect(host, 0, "10.32.0.7/24", "detach %s", path);
	net_run(ns, "! ip link show ethwe 2>/dev/null");
	expect(host, 0, "", "ps");
	ATF_CHECK_STREQ("", printed);
}

TEST(containers_of_weave_net_are_managed)
{
	of_weave_net(true);
}

TEST(containers_of_weave_net_are_adopted_without_ipam)
{
	of_weave_net(false);
}
