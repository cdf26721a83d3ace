/*
 * Breaks a host at random, without regard to the faults that weaved knows.
 * "weavectl test" or "doctor A B" must fail exactly if real traffic of pods
 * does. The status must notice most faults that hit all pods of a host, and
 * doctor must name most.
 * "make soak" makes 100 draws.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/hosts/guarded.h"
#include "regress/lib/hosts/pair.h"
#include "regress/lib/test.h"
#include "regress/net/status/draws_fixture.h"

#define PARALLEL 12 /* draws mostly wait */
#define DRAWS 4
#define NOTICE_MS 45000 /* time for the health check's three failed rounds */

struct outcome {
	bool evaluated, flows, passes, status_ok;
	bool healthy; /* an unusual set-up, which is no fault */
	bool hits_all, named;
};

static struct net *net;
static struct pod *pods[2][2], gateways[2];
static char fault[512], said[3][4096];
static char culprit[64]; /* what doctor must print */

static void
begin(void)
{
	/* the addresses that the gateways will get */
	static const char *const servers[] = {"10.32.0.2", "10.32.0.129"};

	net = net_new(random() % 3 == 0 ? NET_PLAIN : NET_ENCRYPTED);
	guarded_host(net, 2);
	host_peer(guarded_host(net, 2), net->hosts[0].address);
	for (int i = 0; i < 2; i++) {
		net_run(net->hosts[i].ns, "sysctl -qw net.ipv4.ip_forward=1");
		host_option(&net->hosts[i], "dns", "%s:53", servers[i]);
		host_option(&net->hosts[i], "dns-upstream", "192.0.2.1:53");
		host_start(&net->hosts[i]);
	}
	for (int i = 0; i < 2; i++) {
		pods[i][0] = guarded_pod(&net->hosts[i], "shop", "first", "");
		pods[i][1] = guarded_pod(&net->hosts[i], "shop", "second", "");
		gateways[i] = *pods[i][0];
		host_ctl(&net->hosts[i], said[0], sizeof(said[0]), "expose");
		ATF_REQUIRE(
		    sscanf(said[0], "%15[0-9.]", gateways[i].address) == 1);
		ATF_REQUIRE_STREQ(servers[i], gateways[i].address);
	}
	/* Doctor finds a container's namespace by its processes. */
	for (int i = 0; i < 2; i++)
		if (net_fork() == 0) {
			net_enter(pods[i][0]->ns);
			pause();
		}
}

static void
draw_rule(const char *match, bool may_reject)
{
	const char *family = PICK("inet", "inet", "ip", "bridge", "netdev");
	const char *hook = family[0] == 'n'
	    ? PICK("ingress device u0", "ingress device weave-tap")
	    : PICK("prerouting", "input", "forward", "forward", "output",
		  "postrouting");
	const char *action = may_reject && family[0] == 'i' && hook[0] != 'p'
	    ? PICK("drop", "reject")
	    : "drop";

	snprintf(fault, sizeof(fault),
	    "nft 'table %s t { chain d { %s %s; }; chain c { type filter hook %s priority 7; jump d; }; }'",
	    family, match, action, hook);
	snprintf(
	    culprit, sizeof(culprit), "' in chain d of table %s t", family);
}

static void
change_setting(struct host *host)
{
	char key[32], value[32];

	strlcpy(fault,
	    PICK("mtu=1200", "mtu=1410", "port=7000", "mesh=other",
		"protocol=weave", "protocol=mixed", "fast-path=no",
		"cipher=xsalsa20", "guard=no", "workers=2", "discovery=no",
		"trusted-subnets=10.77.0.0/24"),
	    sizeof(fault));
	sscanf(fault, "%31[^=]=%31s", key, value);
	strlcpy(culprit, key, sizeof(culprit));
	host_stop(host);
	host_option(host, key, "%s", value);
	host_start(host);
}

/* Each choice is "CULPRIT|COMMAND". $pod is the address of the first pod. */
static void
draw_command(const struct pod *pod, const char *choice)
{
	sscanf(choice, "%63[^|]", culprit);
	snprintf(fault, sizeof(fault), "pod=%s; %s", pod->address,
	    strchr(choice, '|') + 1);
}

#define TC(link, direction)                                                   \
	link "|tc qdisc replace dev " link " clsact; tc filter add dev " link \
	     " " direction " bpf da bytecode '1,6 0 0 2,'"
#define NFT(type, rules) \
	"nft 'table ip t { chain c { type " type "; " rules "; }; }'"

static void
draw_sysctl(void)
{
	snprintf(fault, sizeof(fault), "sysctl -qw net.%s; ip neigh flush all",
	    PICK("ipv4.ip_forward=0", "ipv4.conf.all.rp_filter=1",
		"ipv4.conf.all.arp_ignore=8", "ipv4.conf.all.proxy_arp=1",
		"ipv4.icmp_echo_ignore_all=1", "ipv4.ip_no_pmtu_disc=1",
		"ipv4.ip_default_ttl=1", "bridge.bridge-nf-call-iptables=0"));
	sscanf(strrchr(fault, '.') + 1, "%63[^=]", culprit);
}

/* The command is for the pod's namespace. */
static void
draw_pod_fault(const struct pod *pod)
{
	draw_command(pod,
	    PICK("interface is down|ip link set eth0 down",
		"no route|ip route flush dev eth0",
		"address|ip address flush eth0",
		"route|ip route delete default",
		"prohibit|ip rule add to 10.32.0.0/12 prohibit",
		"'ip daddr 10.32.0.0/12 drop'|" NFT(
		    "filter hook output priority 0",
		    "ip daddr 10.32.0.0/12 drop"),
		"policy in chain c|" NFT(
		    "filter hook input priority 0", "policy drop"),
		TC("eth0", "egress")));
}

static void
draw_nat(const struct pod *pod)
{
	draw_command(pod,
	    PICK("dnat to 10.77.0.99|" NFT("nat hook prerouting priority -100",
		     "iifname weave ip protocol tcp dnat to 10.77.0.99"),
		"redirect|" NFT("nat hook prerouting priority -100",
		    "iifname weave ip protocol tcp redirect to 1"),
		"snat to 192.0.2.1|" NFT("nat hook postrouting priority 0",
		    "ip saddr 10.32.0.0/12 snat to 192.0.2.1")));
}

static void
draw_bad_route(const struct pod *pod)
{
	draw_command(pod,
	    PICK(
		"blackhole|ip route add blackhole 10.32.0.0/25; ip route add blackhole 10.32.0.128/25",
		"unreachable|ip route add unreachable $pod",
		"prohibit|ip rule add to 10.32.0.0/12 prohibit",
		"table 52|ip route add 10.32.0.0/11 dev u0 table 52; ip rule add lookup 52"));
}

/* Unusual rules, routes and settings that let all traffic of pods pass. */
static void
draw_harmless(const struct pod *pod)
{
	draw_command(pod,
	    PICK("-|" NFT("filter hook forward priority 0",
		     "policy drop; iifname { lo, weave } accept"),
		"-|" NFT("filter hook forward priority 0",
		    "policy drop; ip saddr 10.32.0.0/12 accept"),
		"-|" NFT("filter hook input priority 0",
		    "policy drop; iifname vmap { u0 : accept, weave : accept }"),
		"-|" NFT("filter hook forward priority 0",
		    "ct state invalid drop; tcp dport 25 reject"),
		"-|" NFT(
		    "nat hook postrouting priority 0", "oifname u0 masquerade"),
		"-|ip route add blackhole 10.0.0.0/8",
		"-|ip route add 100.64.0.0/10 dev u0 table 52; ip rule add lookup 52",
		"-|sysctl -qw net.ipv4.conf.all.rp_filter=1 net.ipv4.conf.all.arp_ignore=2"));
}

static void
draw_flush(const struct pod *pod)
{
	draw_command(pod,
	    PICK("route|ip route flush dev u0",
		"route|ip route flush dev weave", "route|ip address flush u0",
		"weave|ip address flush weave"));
}

static void
draw_link_fault(const struct pod *pod)
{
	draw_command(pod,
	    PICK("u0|ip link set u0 down", "weave|ip link set weave down",
		"weave-tap|ip link set weave-tap down",
		"weave-tap|ip link set weave-tap nomaster",
		"mtu|ip link set u0 mtu 1280",
		"weave-tap|bridge link set dev weave-tap state 0"));
}

/* Returns true if the draw is meant to be healthy. */
static bool
break_host(int which)
{
	const struct pod *pod = pods[which][0];
	bool healthy = false;
	int ns = net->hosts[which].ns;
	char match[64];

	switch (random() % 16) {
	case 0:
	case 1:
		draw_rule(
		    PICK("", "", "meta l4proto tcp", "meta l4proto udp",
			"ip saddr 10.32.0.0/12", "udp dport 6784",
			"tcp dport 22", "ip daddr 10.0.0.0/8",
			"ip saddr { 10.32.0.0/16, 192.0.2.1 } ip protocol tcp"),
		    true);
		break;
	case 2:
		snprintf(match, sizeof(match), "numgen random mod 100 < %ld",
		    20 + random() % 30);
		draw_rule(match, false);
		break;
	case 3:
		snprintf(match, sizeof(match), "meta length > %ld",
		    600 + random() % 700);
		draw_rule(match, false);
		break;
	case 4:
		draw_sysctl();
		break;
	case 5:
		draw_flush(pod);
		break;
	case 6:
		draw_link_fault(pod);
		break;
	case 7:
	case 8:
		ns = pod->ns;
		draw_pod_fault(pod);
		break;
	case 9:
		draw_nat(pod);
		break;
	case 10:
	case 11:
		draw_bad_route(pod);
		break;
	case 12:
		draw_command(pod,
		    PICK(TC("weave", "ingress"), TC("weave", "egress"),
			TC("weave-tap", "ingress"), TC("u0", "egress")));
		break;
	case 13:
	case 14:
		healthy = true;
		draw_harmless(pod);
		break;
	default:
		change_setting(&net->hosts[which]);
		return false;
	}
	net_run(ns, "%s", fault);
	return healthy;
}

/* The first large packet may only teach the path MTU. */
static bool
answers(struct pod *from, struct pod *to)
{
	int lost = 0;

	if (net_try(from->ns,
		"ip neigh flush all; ip route get %s >/dev/null 2>&1",
		to->address) != 0)
		return false;
	for (int i = 0; i < 100 && lost < 3; i++)
		lost += !pod_pings_df(from, to,
		    i % 2 == 0 ? 56 : (size_t)pod_path_mtu(from, to) - 28);
	return lost < 3;
}

static bool
talks(struct pod *from, struct pod *to)
{
	return answers(from, to) && pod_sends_udp(from, to, 100) &&
	    pod_exchanges_tcp(from, to, 500);
}

/* Pods need their host's name server, but no answer to pings. */
static bool
reaches_gateway(struct pod *pod, int host)
{
	return (strstr(fault, "icmp_echo_ignore_all") != NULL ||
		   answers(pod, &gateways[host])) &&
	    net_try(pod->ns,
		"dig +tries=2 +time=1 @%s localhost >/dev/null 2>&1",
		gateways[host].address) == 0;
}

static bool
flows(void)
{
	for (int i = 0; i < 2; i++)
		if (!talks(pods[i][0], pods[!i][0]) ||
		    !talks(pods[i][0], pods[i][1]) ||
		    !reaches_gateway(pods[i][0], i))
			return false;
	return true;
}

static bool
passes(void)
{
	char doctor[64];

	memset(said, 0, sizeof(said));
	for (int i = 0; i < 2; i++) {
		snprintf(doctor, sizeof(doctor), "doctor first %s",
		    gateways[i].address);
		if (host_ctl(
			&net->hosts[i], said[0], sizeof(said[0]), doctor) != 0)
			return false;
	}
	snprintf(
	    doctor, sizeof(doctor), "doctor first %s", pods[1][0]->address);
	return host_ctl(&net->hosts[0], said[0], sizeof(said[0]), doctor) ==
	    0 &&
	    host_ctl(&net->hosts[0], said[1], sizeof(said[1]), "test") == 0 &&
	    host_ctl(&net->hosts[1], said[2], sizeof(said[2]), "test") == 0;
}

static bool
says_ok(struct host *host)
{
	char text[8192];

	return host_ctl(host, text, sizeof(text), "status") == 0 &&
	    strstr(text, "Warning:") == NULL;
}

/* Waits for a warning as long as the health check may need. */
static bool
stays_ok(uint64_t since)
{
	while (says_ok(&net->hosts[0]) && says_ok(&net->hosts[1])) {
		if (net_now() - since > NOTICE_MS * (uint64_t)net_slowness())
			return true;
		sleep(2);
	}
	return false;
}

/* Asks doctor on the broken host, about each way that flows() tries. */
static bool
is_named(int which)
{
	const struct pod *targets[] = {
	    pods[!which][0], &gateways[which], pods[which][1]};
	char command[64], text[4096];

	for (size_t i = 0; i < 3; i++) {
		snprintf(command, sizeof(command), "doctor first %s",
		    targets[i]->address);
		host_ctl(&net->hosts[which], text, sizeof(text), command);
		for (char *rest = text, *line;
		    (line = strsep(&rest, "\n")) != NULL;)
			if (strncmp(line, "ok", 2) != 0 &&
			    strstr(line, culprit) != NULL)
				return true;
	}
	printf("not named: %s\n%s", fault, text);
	return false;
}

/* weaved repairs much, so a verdict counts only if the traffic is steady. */
static void
draw(unsigned seed, void *arg)
{
	struct outcome *outcome = arg;
	uint64_t since;
	bool before;
	int which;

	srandom(seed);
	begin();
	NET_WAIT(flows());
	srandom(~seed);
	outcome->healthy = break_host(which = (int)(random() % 2));
	since = net_now();
	outcome->flows = flows();
	do {
		before = outcome->flows;
		outcome->passes = passes();
		outcome->flows = flows();
	} while (outcome->flows != before);
	outcome->hits_all = !outcome->flows &&
	    !(talks(pods[which][1], pods[!which][1]) &&
		reaches_gateway(pods[which][1], which));
	outcome->status_ok =
	    stays_ok(outcome->hits_all || outcome->healthy ? since : 0);
	outcome->named = !outcome->flows && is_named(which);
	outcome->evaluated = true;
	printf("draw %u: traffic %d, verdict %d, status %d; %s, host%d: %s\n",
	    seed, outcome->flows, outcome->passes, outcome->status_ok,
	    net->cipher == NET_PLAIN ? "plain" : "encrypted", which + 1, fault);
	if (outcome->flows != outcome->passes)
		printf("%s%s%s", said[0], said[1], said[2]);
}

TEST(verdicts_match_real_traffic)
{
	const unsigned n = draws_count(DRAWS, 100);
	const struct outcome *all = draws_run(n, PARALLEL, sizeof(*all), draw);
	unsigned broken = 0, right = 0, named = 0, wide = 0, noticed = 0;
	unsigned healthy = 0, alarms = 0;

	for (unsigned i = 0; i < n; i++) {
		if (!all[i].evaluated)
			continue;
		broken += !all[i].flows;
		right += all[i].passes == all[i].flows;
		named += all[i].named;
		wide += all[i].hits_all;
		noticed += all[i].hits_all && !all[i].status_ok;
		healthy += all[i].healthy;
		alarms += all[i].healthy && !all[i].status_ok;
	}
	printf(
	    "%u draws, %u broke traffic; test and doctor were right in %u, and named %u; "
	    "the status noticed %u of %u that hit all pods, and warned in %u of %u healthy draws\n",
	    n, broken, right, named, noticed, wide, alarms, healthy);
	ATF_CHECK_EQ(0, alarms);
	ATF_CHECK(n < 100 || 10 * noticed >= 9 * wide);
	ATF_CHECK(n < 100 || 10 * named >= 8 * broken);
	ATF_CHECK_EQ(n, right);
}
