/*
 * Many hosts, each of which knows only the first at the start. The engine must
 * not sort so many peers and connections with qsort(3): for large arrays, that
 * function makes a system call, for which the sandbox would kill the engine.
 *
 * The memory of the first host's processes is limited: RESIDENT_MAX for 200
 * peers, proportionally less for fewer. If SOAK_HOSTS is set, it is the number
 * of hosts, and CPU time is limited as well: what the first host's engine uses
 * while it is idle, and what each host's engine has used since its start.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/hosts/net.h"
#include "regress/lib/hosts/process.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/traffic.h"

#define HOSTS 20
#define HOSTS_FULL 200 /* RESIDENT_MAX is the limit with this many hosts */
#define ROUTER "10.77.255.254"
#define RESIDENT_MAX (64 * 1024) /* memory of all processes together, KiB */
#define FLUSH 60 /* seconds we give all hosts to learn of the newest one */
#define IDLE 60
/*
 * An idle engine with 100 peers may use this fraction of a core:
 * 1 / IDLE_SHARE. Most of that is the kernel's work for heartbeats.
 */
#define IDLE_SHARE 500
/*
 * CPU time that an engine may use for each host of the mesh, ns. It counts from
 * the engine's start until the mesh has formed and been idle for IDLE seconds.
 */
#define ENGINE_MAX 50000000

static size_t large_hosts(void);
static struct net *large_net(void);
static struct host *large_host(struct net *, bool);
static void large_detach(struct host *);
static uint64_t large_start(struct net *, size_t, bool);
static uint64_t large_resident(struct host *);
static uint64_t large_time(struct host *);
static void large_idle(struct host *, size_t);
static void large_engines(struct net *);
static void large_check(bool);

static size_t
large_hosts(void)
{
	const char *text = getenv("SOAK_HOSTS");
	size_t hosts = text != NULL ? (size_t)atoi(text) : HOSTS;

	ATF_REQUIRE(hosts >= 2 && hosts <= NET_HOSTS_MAX);
	return hosts;
}

/* Returns the resident memory of all the daemon's processes, KiB. */
static uint64_t
large_resident(struct host *host)
{
	pid_t children[PROCESS_CHILDREN_MAX];
	size_t n = process_children(host->pid, children);
	uint64_t sum = process_rss(host->pid);

	for (size_t i = 0; i < n; i++)
		sum += process_rss(children[i]);
	printf("engine %" PRIu64 " KiB, all %" PRIu64 " KiB\n",
	    process_rss(host_process(host, "engine")), sum);
	return sum;
}

/* Returns the CPU time of the engine, ns. */
static uint64_t
large_time(struct host *host)
{
	char buf[128];
	long n = process_file(
	    host_process(host, "engine"), "schedstat", buf, sizeof(buf) - 1);

	ATF_REQUIRE(n > 0);
	buf[n] = '\0';
	return strtoull(buf, NULL, 10);
}

static void
large_idle(struct host *host, size_t peers)
{
	uint64_t start, before, used, took;

	sleep(FLUSH);
	start = net_now();
	before = large_time(host);
	sleep(IDLE);
	used = large_time(host) - before;
	took = net_now() - start;
	printf("%zu peers: %.4f %% of a core\n", peers,
	    (double)used / (double)took / 1e4);
	ATF_CHECK(used * IDLE_SHARE <= took * 1000000 * peers / 100);
}

static void
large_engines(struct net *net)
{
	uint64_t used, most = 0;

	for (size_t i = 0; i < net->nhosts; i++) {
		used = large_time(&net->hosts[i]);
		if (used > most)
			most = used;
	}
	printf("busiest engine: %.2f s\n", (double)most / 1e9);
	ATF_CHECK(most < ENGINE_MAX * net->nhosts);
}

/*
 * Makes the namespace "underlay" a router between the hosts, so that each host
 * needs only one neighbour entry, that of the router. All namespaces share the
 * kernel's limit on these entries.
 */
static struct net *
large_net(void)
{
	struct net *net = net_new(NET_ENCRYPTED);

	net_run(net->underlay,
	    "ip address add %s/16 dev under && "
	    "echo 1 >/proc/sys/net/ipv4/ip_forward && "
	    "echo 0 >/proc/sys/net/ipv4/conf/all/send_redirects && "
	    "echo 0 >/proc/sys/net/ipv4/conf/under/send_redirects",
	    ROUTER);
	return net;
}

static struct host *
large_host(struct net *net, bool full)
{
	struct host *host = net_host(net);

	net_run(host->ns,
	    "ip address flush dev u0 && ip address add %s/32 dev u0 && "
	    "ip route add %s dev u0 && ip route add 10.77.0.0/16 via %s",
	    host->address, ROUTER, ROUTER);
	host_option(host, "log", "warning");
	host_option(host, "connection-limit", "0");
	host_option(host, "discovery", "%s", full ? "yes" : "no");
	if (host->number > 1)
		host_peer(host, net->hosts[0].address);
	return host;
}

/*
 * Lets a thread of the kernel handle the packets that the first host sends, as
 * with a real network card. Otherwise the engine's system calls would carry
 * each packet all the way to the receiving socket, and this would count as CPU
 * time of the engine.
 */
static void
large_detach(struct host *host)
{
	net_run(host->net->underlay,
	    "ethtool -K %s gro on && unshare -m sh -c '"
	    "mount -t sysfs none /sys && echo 1 >/sys/class/net/%s/threaded'",
	    host->port, host->port);
}

static uint64_t
large_start(struct net *net, size_t hosts, bool full)
{
	struct host *first = large_host(net, full);
	uint64_t start = net_now(), alone;
	pid_t engine;

	large_detach(first);
	host_start(first);
	NET_WAIT((engine = host_process(first, "engine")) > 0);
	alone = large_resident(first);
	while (net->nhosts < hosts)
		host_start(large_host(net, full));
	for (size_t i = 0; i < (full ? hosts : 1); i++)
		NET_WAIT_LONG(900,
		    host_connections(&net->hosts[i], "established", NULL) ==
			hosts - 1);
	printf("formed after %" PRIu64 " ms\n", net_now() - start);
	ATF_CHECK_EQ(engine, host_process(first, "engine"));
	return alone;
}

static void
large_check(bool full)
{
	struct net *net = large_net();
	size_t hosts = large_hosts();
	uint64_t alone = large_start(net, hosts, full), max;
	struct host *first = &net->hosts[0];

	max = alone + (RESIDENT_MAX - alone) * (hosts - 1) / (HOSTS_FULL - 1);
	net_pod(first, 1376);
	net_pod(&net->hosts[hosts - 1], 1376);
	NET_WAIT(net_pings_all(net));
	ATF_CHECK(process_fits(large_resident(first), max));
	if (getenv("SOAK_HOSTS") != NULL) {
		large_idle(first, hosts - 1);
		large_engines(net);
	}
	ATF_CHECK(process_fits(large_resident(first), max));
	net_check(net);
}

TEST(large_star_passes_traffic)
{
	large_check(false);
}

TEST(large_full_mesh_passes_traffic)
{
	large_check(true);
}

/* Returns the bytes that the host has received. */
static uint64_t
large_received(struct host *host)
{
	char buf[4096] = "", *line;

	process_file(host->pid, "net/dev", buf, sizeof(buf) - 1);
	ATF_REQUIRE((line = strstr(buf, "u0:")) != NULL);
	return strtoull(line + 3, NULL, 10);
}

/* Returns the longest time without an answer in the output of ping -D, ms. */
static double
large_gap(FILE *ping)
{
	double at, last = 0, gap = 0;
	char line[256];

	while (fgets(line, sizeof(line), ping) != NULL) {
		if (strstr(line, " ttl=") == NULL && line[0] != '@')
			continue;
		at = strtod(line + 1, NULL);
		if (last != 0 && at - last > gap)
			gap = at - last;
		last = at;
	}
	return gap * 1000;
}

/* Restarts the pod's daemon while "client" pings it, and prints the cost. */
static void
large_restart(struct pod *client, struct pod *pod, struct host *bystander)
{
	struct net *net = pod->net;
	uint64_t received = large_received(bystander);
	char path[160];
	FILE *ping;

	NET_WAIT(pod_pings(client, pod, 56));
	snprintf(path, sizeof(path), "%s/ping", pod->host->directory);
	net_run(client->ns,
	    "{ ping -D -i 0.02 -w 10 %s; date +@%%s.%%N; } >%s &", pod->address,
	    path);
	NET_WAIT(
	    net_try(client->ns, "[ $(grep -c ttl= %s) -ge 75 ]", path) == 0);
	host_stop(pod->host);
	host_start(pod->host);
	NET_WAIT(net_try(client->ns, "grep -q @ %s", path) == 0);
	ATF_REQUIRE((ping = fopen(path, "re")) != NULL);
	printf("%zu hosts: another host received %" PRIu64
	       " kB in 10 s; engine's CPU time %.2f s; longest gap %.0f ms\n",
	    net->nhosts, (large_received(bystander) - received) / 1000,
	    (double)large_time(pod->host) / 1e9, large_gap(ping));
	fclose(ping);
	NET_WAIT(host_connections(pod->host, "established", NULL) ==
	    net->nhosts - 1);
	NET_WAIT(pod_pings(client, pod, 56));
}

/* With SOAK_HOSTS, up to ten hosts restart in turn; otherwise one of six. */
TEST(restarts_leave_short_gaps)
{
	const bool soak = getenv("SOAK_HOSTS") != NULL;
	const size_t hosts = soak ? large_hosts() : 6;
	struct net *net = large_net();
	struct pod *client;

	large_start(net, hosts, true);
	client = net_pod(&net->hosts[hosts - 1], 1376);
	for (size_t i = 1; i <= (soak ? 10 : 1) && i < hosts - 1; i++)
		large_restart(
		    client, net_pod(&net->hosts[i], 1376), &net->hosts[0]);
	net_check(net);
}

/* Graceful restart must not delay the removal of a host. */
TEST(graceful_restart_does_not_delay_removal)
{
	struct net *net = large_net();
	struct host *first = &net->hosts[0];
	char out[4096];

	while (net->nhosts < 7) {
		struct host *host = large_host(net, true);

		host_option(host, "ipalloc-range", "10.32.0.0/12");
		host_start(host);
	}
	for (size_t i = 0; i < 7; i++)
		NET_WAIT(
		    host_connections(&net->hosts[i], "established", NULL) == 6);
	NET_WAIT(
	    host_ctl(&net->hosts[5], out, sizeof(out), "ip allocate a") == 0);
	NET_WAIT(host_ctl(first, out, sizeof(out), "ip allocate a") == 0);

	ATF_REQUIRE_EQ(0, host_ctl(&net->hosts[6], out, sizeof(out), "reset"));
	NET_WAIT(host_connections(first, "established", NULL) == 5);
	ATF_CHECK_EQ(0,
	    host_ctl(first, out, sizeof(out),
		"report | jq -e '.Router.Peers[] | select(.NickName == \"host1\") | "
		".Connections | length == 5'"));

	NET_WAIT(host_ctl(first, out, sizeof(out), "status peers") == 0 &&
	    strstr(out, "host7") == NULL);
	host_stop(&net->hosts[5]);
	NET_WAIT(host_connections(first, "established", NULL) == 4);
	ATF_CHECK_MSG(
	    host_ctl(first, out, sizeof(out), "rmpeer host6") == 0, "%s", out);
}
