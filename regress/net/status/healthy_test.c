/*
 * Draws unusual but healthy hosts at random. If real pods pass all their
 * traffic, the status must have no lasting warning.
 * "make soak" makes 200 draws.
 */
#include <sys/param.h>

#include <arpa/inet.h>
#include <stdlib.h>

#include "regress/net/status/diagnose_fixture.h"
#include "regress/net/status/draws_fixture.h"

#define PARALLEL 20 /* draws mostly wait */
#define DRAWS 8
#define NOTICE_MS 30000 /* time for the health check's three failed rounds */

struct outcome {
	bool finished, checked, alarm;
};

static struct {
	const char *range; /* of IPv4 */
	bool ipv6, host_ranges, dns, exposed, routed, target;
	char sources[64]; /* where pods have their addresses, as a set of nft */
} site;

static struct pod *pods[2][2];
static FILE *story; /* describes the draw */

static bool
chance(long one_in)
{
	return random() % one_in == 0;
}

static void
draw_site(void)
{
	site.host_ranges = chance(4);
	site.range = site.host_ranges
	    ? "10.32.0.0/12"
	    : PICK("10.32.0.0/12", "10.32.0.0/16", "10.32.0.0/24",
		  "10.32.0.0/27", "10.32.0.0/28", "10.32.0.0/29");
	site.ipv6 = chance(2);
	site.exposed = !chance(5);
	site.dns = chance(2);
	site.routed = site.exposed && chance(3);
	site.target = chance(2);
	strlcpy(site.sources,
	    site.host_ranges ? "{ 10.32.1.0/24, 10.32.2.0/24 }" : site.range,
	    sizeof(site.sources));
}

static void
rule(const struct host *host, const char *chain, const char *text)
{
	fprintf(story, "; %s: %s", chain, text);
	net_run(host->ns, "p='%s'; nft \"add rule inet t %s %s\"", site.sources,
	    chain, text);
}

static void
deny_input(const struct host *host)
{
	rule(host, "in", "ct state established,related accept");
	rule(host, "in", "iif lo accept");
	rule(host, "in", "iifname u0 th dport { 6783, 6784 } accept");
	rule(host, "in", "icmpv6 type { 135, 136 } accept");
	if (site.dns || chance(2))
		rule(host, "in",
		    PICK("iifname weave accept", "ip saddr $p accept",
			"iifname weave udp dport 53 accept",
			"ip saddr $p udp dport 53 accept",
			"udp dport 53 accept", "udp dport { 53, 67 } accept"));
	rule(host, "in", PICK("drop", "reject"));
}

static void
deny_forward(const struct host *host)
{
	rule(host, "through", "ct state established,related accept");
	if (chance(2))
		rule(host, "through", "ct state invalid drop");
	if (chance(2))
		rule(host, "through",
		    PICK("iifname weave accept",
			"iifname { lo, weave } accept"));
	else {
		rule(host, "through",
		    site.exposed || chance(2) ? "ip saddr $p accept"
					      : "ip daddr $p accept");
		rule(host, "through", "ip6 saddr fd00:32::/64 accept");
		rule(host, "through", "icmpv6 type { 135, 136 } accept");
	}
	rule(host, "through", PICK("drop", "reject"));
}

/* A host without an address on the bridge has no route back to pods. */
static void
filter_reverse_path(const struct host *host)
{
	const char *sysctl = PICK("rp_filter=1", "rp_filter=2", "arp_ignore=2");

	if (!site.exposed || chance(2)) {
		fprintf(story, "; %s", sysctl);
		net_run(host->ns, "sysctl -qw net.ipv4.conf.all.%s", sysctl);
		return;
	}
	rule(host, "early", "icmpv6 type { 134, 135 } accept");
	rule(host, "early",
	    PICK("meta nfproto ipv6 fib saddr . mark . iif oif missing drop",
		"fib saddr . iif oif missing drop",
		"fib saddr oif missing drop"));
}

static void
draw_firewall(const struct host *host)
{
	fprintf(story, "\n  host%d", host->number);
	net_run(host->ns,
	    "sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1 "
	    "net.ipv6.conf.default.disable_ipv6=%d && nft 'table inet t { "
	    "chain early { type filter hook prerouting priority -150; }; "
	    "chain in { type filter hook input priority 0; }; "
	    "chain through { type filter hook forward priority 0; }; }'",
	    !site.ipv6);
	if (chance(3))
		rule(host, "early",
		    PICK("ip protocol icmp drop", "icmp type echo-request drop",
			"icmpv6 type echo-request drop"));
	if (chance(3))
		rule(host, "early",
		    PICK("fib daddr type { broadcast, anycast } drop",
			"fib saddr type { broadcast, anycast } drop",
			"ip daddr & 0.0.0.255 == 0.0.0.255 drop",
			"meta pkttype broadcast drop"));
	if (chance(2))
		filter_reverse_path(host);
	if (chance(2))
		deny_input(host);
	if (chance(2))
		deny_forward(host);
}

/* "ip range" prints a host's line, which needs a running daemon. */
static void
grant_ranges(void)
{
	for (struct host *host = a; host <= b; host++) {
		host_start(host);
		net_run(host->ns,
		    "%s -s %s/ctl ip range 10.32.%d.0/24 >>%s/ranges",
		    net_program("weavectl"), host->directory, host->number,
		    net->directory);
		host_stop(host);
		host_option(host, "host-ranges", "%s/ranges", net->directory);
	}
}

static void
configure(struct host *host)
{
	host_option(host, "ipalloc-range", "%s%s", site.range,
	    site.ipv6 ? ",fd00:32::/64" : "");
	if (site.dns) {
		host_option(host, "dns", "%s:53", host->address);
		host_option(host, "dns-upstream", OUTSIDE ":53");
	}
	if (site.routed)
		host_option(host, "no-masq-subnets", OUTSIDE "/32");
	if (site.target)
		host_option(host, "health-target", OUTSIDE ":80");
	draw_firewall(host);
}

/* The outside routes each host's share back, and nothing else. */
static void
route_back(struct host *host)
{
	json_t *root = host_show(host, "report");
	const json_t *entry;
	size_t i;

	json_array_foreach(cni_get(root, "IPAM.Entries"), i, entry) {
		const uint32_t first =
		    ntohl(inet_addr(cni_text(entry, "Token")));
		const json_int_t size =
		    json_integer_value(cni_get(entry, "Size"));

		if (strcmp(cni_text(entry, "Peer"), host->name) != 0)
			continue;
		/* A share need not be a subnet, so route addresses. */
		net_run(outside->ns,
		    "seq %u %u | while read -r n; do echo route replace "
		    "10.$((n >> 16 & 255)).$((n >> 8 & 255)).$((n & 255)) via %s; "
		    "done | ip -b -",
		    first, first + (uint32_t)MIN(size, 64) - 1, host->address);
	}
	json_decref(root);
}

static void
listen_by_ipv6(const struct pod *pod)
{
	const struct sockaddr_in6 any = {AF_INET6, htons(80)};
	int fd = traffic_socket(net, pod->ns, AF_INET6, SOCK_STREAM, 0);

	ATF_REQUIRE(bind(fd, (const struct sockaddr *)&any, sizeof(any)) == 0 &&
	    listen(fd, 1024) == 0);
}

static void
build(void)
{
	net =
	    net_new(site.host_ranges || chance(2) ? NET_ENCRYPTED : NET_PLAIN);
	a = guarded_host(net, 2);
	b = guarded_host(net, 2);
	outside = net_host(net);
	listen_at(outside->ns, 80);
	configure(a);
	configure(b);
	if (site.host_ranges)
		grant_ranges();
	host_start(a);
	host_start(b);
	for (int i = 0; i < 2; i++) {
		NET_WAIT(exits_saying(&a[i], "ip expose", 0, ""));
		pods[i][0] = guarded_pod(&a[i], "shop", "first", "");
		/* A range without any free address is a true warning. */
		pods[i][1] = i == 1 && strstr(site.range, "/29") != NULL
		    ? pods[i][0]
		    : guarded_pod(&a[i], "shop", "second", "");
		if (site.ipv6)
			listen_by_ipv6(pods[i][1]);
		ATF_REQUIRE(
		    site.exposed || exits_saying(&a[i], "ip hide", 0, ""));
	}
	for (int i = 0; i < 2 && site.routed; i++)
		route_back(&a[i]);
}

static bool
connects(const struct pod *from, const char *address, int port)
{
	return net_try(from->ns, "timeout 3 bash -c ': </dev/tcp/%s/%d' 2>&-",
		   address, port) == 0;
}

static bool
talks(struct pod *from, struct pod *to)
{
	const uint32_t addr = ntohl(inet_addr(to->address));
	char addr6[64];

	snprintf(
	    addr6, sizeof(addr6), "fd00:32::%x:%x", addr >> 16, addr & 0xffff);
	if (from == to)
		return true;
	return pod_sends_udp(from, to, PAIR_MTU - 28) &&
	    pod_exchanges_tcp(from, to, 5000) &&
	    (!site.ipv6 || connects(from, addr6, 80));
}

static bool
flows(void)
{
	for (int i = 0; i < 2; i++) {
		struct pod *pod = pods[i][0];

		if (!talks(pod, pods[i][1]) || !talks(pod, pods[!i][1]) ||
		    (site.exposed && !connects(pod, OUTSIDE, 80)) ||
		    (site.exposed && site.dns &&
			net_try(pod->ns,
			    "dig +tries=1 +time=2 @%s localhost >/dev/null",
			    a[i].address) != 0))
			return false;
	}
	return true;
}

static bool
warns(void)
{
	return exits_saying(a, "status", 0, "Warning:") ||
	    exits_saying(b, "status", 0, "Warning:");
}

/* A warning is lasting if it outlives another three rounds. */
static bool
keeps_warning(uint64_t since)
{
	const uint64_t notice = NOTICE_MS * (uint64_t)net_slowness();

	while (net_now() - since < notice)
		sleep(1);
	while (warns()) {
		if (net_now() - since > 2 * notice)
			return true;
		sleep(2);
	}
	return false;
}

static void
draw(unsigned seed, void *arg)
{
	struct outcome *outcome = arg;
	char text[2048] = "";

	ATF_REQUIRE((story = fmemopen(text, sizeof(text), "w")) != NULL);
	srandom(seed);
	draw_site();
	fprintf(story,
	    "%s, IPv6 %d, host ranges %d, dns %d, gateway %d, no-masq %d, target %d",
	    site.range, site.ipv6, site.host_ranges, site.dns, site.exposed,
	    site.routed, site.target);
	build();
	fclose(story);
	printf("draw %u: %s\n", seed, text);
	NET_WAIT(flows());
	outcome->alarm = keeps_warning(net_now());
	outcome->checked =
	    net_try(a->ns, "bridge fdb show dev weave-hc | grep -q ^0a:68") ==
	    0;
	outcome->finished = true;
	if (outcome->alarm)
		printf("draw %u warns:\n%s", seed, printed);
}

TEST(healthy_hosts_raise_no_alarm)
{
	const unsigned n = draws_count(DRAWS, 200);
	const struct outcome *all = draws_run(n, PARALLEL, sizeof(*all), draw);
	unsigned finished = 0, checked = 0, alarms = 0;

	for (unsigned i = 0; i < n; i++) {
		finished += all[i].finished;
		checked += all[i].checked;
		alarms += all[i].alarm;
	}
	printf(
	    "%u of %u draws passed all traffic; the check ran in %u, and the status warned in %u\n",
	    finished, n, checked, alarms);
	ATF_CHECK_EQ(n, finished);
	ATF_CHECK(2 * checked > n);
	ATF_CHECK_EQ(0, alarms);
}
