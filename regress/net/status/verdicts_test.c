/*
 * Breaks a host at random, without regard to the faults that weaved knows.
 * "weavectl test" or "doctor A B" must fail exactly if real traffic of pods
 * does. SOAK_SEED is the first draw; "make soak" makes 100 draws.
 */
#include <sys/mman.h>
#include <sys/wait.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/hosts/guarded.h"
#include "regress/lib/hosts/pair.h"
#include "regress/lib/test.h"

#define PICK(...) pick((const char *const[]){__VA_ARGS__, NULL})
#define PARALLEL 4 /* draws mostly wait */

struct outcome {
	bool evaluated, flows, passes, status_ok;
};

static struct net *net;
static struct pod *pods[2][2], gateways[2];
static char fault[512], said[3][4096];

static const char *
pick(const char *const *words)
{
	long n = 1;

	while (words[n] != NULL)
		n++;
	return words[random() % n];
}

static void
begin(void)
{
	net = net_new(random() % 3 == 0 ? NET_PLAIN : NET_ENCRYPTED);
	guarded_host(net, 2);
	host_peer(guarded_host(net, 2), net->hosts[0].address);
	for (int i = 0; i < 2; i++) {
		net_run(net->hosts[i].ns, "sysctl -qw net.ipv4.ip_forward=1");
		host_start(&net->hosts[i]);
	}
	for (int i = 0; i < 2; i++) {
		pods[i][0] = guarded_pod(&net->hosts[i], "shop", "first", "");
		pods[i][1] = guarded_pod(&net->hosts[i], "shop", "second", "");
		gateways[i] = *pods[i][0];
		host_ctl(&net->hosts[i], said[0], sizeof(said[0]), "expose");
		ATF_REQUIRE(
		    sscanf(said[0], "%15[0-9.]", gateways[i].address) == 1);
	}
	/* Doctor finds a container's namespace by its processes. */
	if (net_fork() == 0) {
		net_enter(pods[0][0]->ns);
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
	host_stop(host);
	host_option(host, key, "%s", value);
	host_start(host);
}

static void
break_host(int which)
{
	const char *command = NULL;
	int ns = net->hosts[which].ns;
	char match[64];

	switch (random() % 9) {
	case 0:
	case 1:
		draw_rule(PICK("", "", "meta l4proto tcp", "meta l4proto udp",
			      "ip saddr 10.32.0.0/12", "udp dport 6784",
			      "tcp dport 22"),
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
		snprintf(fault, sizeof(fault),
		    "sysctl -qw net.%s; ip neigh flush all",
		    PICK("ipv4.ip_forward=0", "ipv4.conf.all.rp_filter=1",
			"ipv4.conf.all.arp_ignore=8",
			"ipv4.conf.all.proxy_arp=1",
			"ipv4.icmp_echo_ignore_all=1", "ipv4.ip_no_pmtu_disc=1",
			"ipv4.ip_default_ttl=1",
			"bridge.bridge-nf-call-iptables=0"));
		break;
	case 5:
		command =
		    PICK("ip route flush dev u0", "ip route flush dev weave",
			"ip address flush u0", "ip address flush weave");
		break;
	case 6:
		command = PICK("ip link set u0 down", "ip link set weave down",
		    "ip link set weave-tap down",
		    "ip link set weave-tap nomaster", "ip link set u0 mtu 1280",
		    "bridge link set dev weave-tap state 0");
		break;
	case 7:
		ns = pods[which][0]->ns;
		command =
		    PICK("ip link set eth0 down", "ip route flush dev eth0",
			"ip address flush eth0", "ip route delete default");
		break;
	default:
		change_setting(&net->hosts[which]);
		return;
	}
	if (command != NULL)
		strlcpy(fault, command, sizeof(fault));
	net_run(ns, "%s", fault);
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

static bool
flows(void)
{
	for (int i = 0; i < 2; i++)
		if (!talks(pods[i][0], pods[!i][0]) ||
		    !talks(pods[i][0], pods[i][1]) ||
		    !answers(pods[i][0], &gateways[i]))
			return false;
	return true;
}

static bool
passes(void)
{
	char doctor[64];

	memset(said, 0, sizeof(said));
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

/* weaved repairs much, so a verdict counts only if the traffic is steady. */
static void
draw(unsigned seed, struct outcome *outcome)
{
	bool before;
	int which;

	srandom(seed);
	begin();
	NET_WAIT(flows());
	srandom(~seed);
	break_host(which = (int)(random() % 2));
	outcome->flows = flows();
	do {
		before = outcome->flows;
		outcome->passes = passes();
		outcome->flows = flows();
	} while (outcome->flows != before);
	outcome->status_ok = says_ok(&net->hosts[0]) && says_ok(&net->hosts[1]);
	outcome->evaluated = true;
	printf("draw %u: traffic %d, verdict %d, status %d; %s, host%d: %s\n",
	    seed, outcome->flows, outcome->passes, outcome->status_ok,
	    net->cipher == NET_PLAIN ? "plain" : "encrypted", which + 1, fault);
	if (outcome->flows != outcome->passes)
		printf("%s%s%s", said[0], said[1], said[2]);
}

TEST(verdicts_match_real_traffic)
{
	const char *seed = getenv("SOAK_SEED"), *count = getenv("SOAK_DRAWS");
	unsigned first = seed == NULL ? 1 : (unsigned)strtoul(seed, NULL, 10);
	unsigned n = count != NULL ? (unsigned)strtoul(count, NULL, 10)
	    : getenv("SOAK_SECONDS") != NULL ? 100
					     : PARALLEL;
	struct outcome *all = mmap(NULL, n * sizeof(*all),
	    PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	unsigned broken = 0, right = 0, status_right = 0;
	int status, failures = 0;

	ATF_REQUIRE(all != MAP_FAILED);
	for (unsigned i = 0; i < n + PARALLEL; i++) {
		if (i >= PARALLEL && wait(&status) != -1)
			failures += status != 0;
		if (i < n && net_fork() == 0) {
			draw(first + i, &all[i]);
			exit(0);
		}
	}
	for (unsigned i = 0; i < n; i++) {
		if (!all[i].evaluated)
			continue;
		broken += !all[i].flows;
		right += all[i].passes == all[i].flows;
		status_right += all[i].status_ok == all[i].flows;
	}
	printf(
	    "%u draws, %u broke traffic; test and doctor were right in %u, the status in %u\n",
	    n, broken, right, status_right);
	ATF_CHECK_EQ(n, right);
	ATF_CHECK_EQ(0, failures);
}
