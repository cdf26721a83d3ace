/*
 * A new pod announces its addresses. Otherwise neighbours would go on sending
 * to the MAC address of the pod that had these addresses before.
 */
#include <fcntl.h>
#include <sched.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "common/net/pod.h"
#include "regress/lib/received.h"
#include "regress/lib/test.h"

#define IPV4 "10.40.0.9"
#define IPV6 "fd00::9"
#define PINGS \
	"ping -qc1 -W1 " IPV4 " >/dev/null && ping -qc1 -W1 " IPV6 " >/dev/null"

/* Makes a network namespace, which ends with the test. */
static int
new_namespace(void)
{
	int host_ns = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC), ns;

	ATF_REQUIRE(host_ns != -1 && unshare(CLONE_NEWNET) == 0);
	ns = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
	ATF_REQUIRE(ns != -1 && setns(host_ns, CLONE_NEWNET) == 0);
	close(host_ns);
	return ns;
}

/* Runs a shell command in this namespace. Returns true if it succeeds. */
static bool
try(int ns, const char *command)
{
	int host_ns = netlink_enter(ns), status;

	ATF_REQUIRE(host_ns != -1);
	status = system(command);
	netlink_leave(host_ns);
	return status == 0;
}

/*
 * Waits for a command to succeed. The time limit is long, because a busy
 * machine is slow.
 */
static void
wait_for(int ns, const char *command)
{
	const struct timespec pause = {.tv_nsec = 50000000};

	for (int i = 0; i < 400; i++) {
		if (try(ns, command))
			return;
		nanosleep(&pause, NULL);
	}
	atf_tc_fail("never: %s", command);
}

static void
attach(int host, int ns, const char *id, const char *ipv4, const char *ipv6,
    struct pod_links *links)
{
	struct pod pod = {.id = id,
	    .bridge = "br0",
	    .ifname = "eth0",
	    .ns = ns,
	    .mtu = 1376,
	    .naddresses = 2};
	char error[POD_ERROR_MAX];
	int host_ns = netlink_enter(host);

	ATF_REQUIRE(host_ns != -1 && ipnet_parse(ipv4, &pod.addresses[0]) &&
	    ipnet_parse(ipv6, &pod.addresses[1]));
	ATF_REQUIRE_MSG(pod_attach(&pod, links, error) == 0, "%s", error);
	netlink_leave(host_ns);
}

/*
 * Several pods get the same address, one after the other. Another pod, the
 * neighbour, has an ARP entry for this address. It sends nothing until the
 * entry is right, so only the announcement of each new pod can correct the
 * entry.
 */
TEST(neighbour_learns_reused_address)
{
	int host = new_namespace(), neighbour = new_namespace(), owner;
	struct pod_links links;
	char command[256], mac[18];

	ATF_REQUIRE(try(host,
	    "ip link add br0 type bridge && "
	    "ip link set br0 up"));
	attach(
	    host, neighbour, "neighbour", "10.40.0.1/24", "fd00::1/64", &links);
	for (int i = 0; i < 5; i++) {
		owner = new_namespace();
		attach(host, owner, "owner", IPV4 "/24", IPV6 "/64", &links);
		snprintf(mac, sizeof(mac), "%02x:%02x:%02x:%02x:%02x:%02x",
		    links.inside.mac[0], links.inside.mac[1],
		    links.inside.mac[2], links.inside.mac[3],
		    links.inside.mac[4], links.inside.mac[5]);
		snprintf(command, sizeof(command),
		    "ip neigh show " IPV4 " | grep -q %s && "
		    "ip neigh show " IPV6 " | grep -q %s",
		    mac, mac);
		if (i == 0)
			wait_for(neighbour, PINGS);
		wait_for(neighbour, command);
		ATF_REQUIRE(try(neighbour, PINGS));
		close(owner);
	}
}

/* Returns how many bytes the kernel sends while a pod comes and goes. */
static size_t
attach_cost(int host)
{
	int ns = new_namespace(), host_ns = netlink_enter(host);
	char error[POD_ERROR_MAX];
	struct pod_links links;

	received_take();
	ATF_REQUIRE(!pod_attached("one", ns, "eth0"));
	attach(host, ns, "one", IPV4 "/24", IPV6 "/64", &links);
	ATF_REQUIRE(pod_attached("one", ns, "eth0"));
	ATF_REQUIRE_EQ(0, pod_detach("one", ns, "eth0", error));
	netlink_leave(host_ns);
	return received_take();
}

/* To list the 400 other links once would take some 500 KB. */
TEST(announcement_lists_no_other_links)
{
	int host = new_namespace();
	size_t cost;

	ATF_REQUIRE(try(host,
	    "ip link add br0 up type bridge && for i in $(seq 200); do "
	    "echo link add p$i type veth; done | ip -batch -"));
	/* The wait for the port to forward may ask many times. */
	for (int i = 0; i < 5 && (cost = attach_cost(host)) > 200000; i++)
		continue;
	ATF_CHECK_MSG(cost <= 200000, "%zu bytes", cost);
}
