/*
 * The host's own address in the overlay ("weavectl expose"): who can reach whom
 * through it. Neither a restart of the daemon nor another firewall program may
 * remove this address.
 */
#include <sys/wait.h>

#include <arpa/inet.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/ctl.h"
#include "regress/lib/clients/cni.h"
#include "regress/lib/hosts/pair.h"
#include "regress/lib/hosts/process.h"
#include "regress/lib/hosts/weavectl.h"
#include "regress/lib/test.h"

#define ADDRESS "10.32.9.1"
#define TABLE "inet weaved-weave"

static struct pair start(void);
static bool warns(struct host *, enum cause, const char *);
static bool pings(int, const char *);
static bool has(struct host *, const char *);
static bool has_table(struct host *, const char *);
static bool is_exposed(struct host *);
static void give(struct pod *, const char *, char[16]);
static bool sees(struct pod *, struct host *, const char *, const char *);

static char conf_file[256]; /* path of host a's configuration */

/* Starts the pair. The pod on host a uses the host as its default router. */
static struct pair
start(void)
{
	struct pair pair = pair_new(NET_PLAIN);

	host_option(pair.a, "ipalloc-range", "10.32.0.0/16");
	host_option(pair.b, "ipalloc-range", "10.32.0.0/16");
	snprintf(
	    conf_file, sizeof(conf_file), "%s/weaved.conf", pair.a->directory);
	net_write_file(conf_file, "# nothing yet\n");
	pair.a->file = conf_file;
	pair_start(&pair, PAIR_MTU);
	net_run(pair.a->ns, "echo 1 >/proc/sys/net/ipv4/ip_forward");
	net_run(pair.x->ns, "ip route add default via " ADDRESS);
	return pair;
}

static bool
pings(int ns, const char *address)
{
	return net_try(ns, "ping -c1 -W1 %s >/dev/null 2>&1", address) == 0;
}

static bool
has(struct host *host, const char *text)
{
	return net_try(host->ns,
		   "ip -o -4 address show dev weave | grep -qF '%s'",
		   text) == 0;
}

static bool
has_table(struct host *host, const char *text)
{
	return net_try(host->ns,
		   "nft list table " TABLE " 2>/dev/null | grep -qF '%s'",
		   text) == 0;
}

static bool
is_exposed(struct host *host)
{
	return has(host, ADDRESS "/16") && has_table(host, "masquerade");
}

/* Gives the pod an additional address, from this subnet. */
static void
give(struct pod *pod, const char *subnet, char address[16])
{
	char command[64];

	snprintf(command, sizeof(command), "ip allocate %.16s %.24s", subnet,
	    subnet);
	command[strcspn(command, "/")] = '-';
	weavectl_line(pod->host, "%s", command);
	ATF_REQUIRE_EQ_MSG(0, weavectl_status, "%s", printed);
	printed[strcspn(printed, "/")] = '\0';
	strlcpy(address, printed, 16);
	net_run(pod->ns, "ip address add %s/32 dev eth0", address);
}

/*
 * Sends a datagram from the host to this address of the pod. Returns true if it
 * arrives with the expected source address.
 */
static bool
sees(struct pod *pod, struct host *from, const char *to, const char *source)
{
	struct sockaddr_in sin = {
	    .sin_family = AF_INET, .sin_port = htons(TRAFFIC_PORT)};
	socklen_t len = sizeof(sin);
	struct pollfd pfd = {.events = POLLIN};
	bool seen = false;
	char text[16];
	int s;

	inet_pton(AF_INET, to, &sin.sin_addr);
	pfd.fd = traffic_udp(pod, TRAFFIC_PORT);
	s = traffic_socket(pod->net, from->ns, AF_INET, SOCK_DGRAM, 0);
	sendto(s, "", 1, 0, (struct sockaddr *)&sin, sizeof(sin));
	if (poll(&pfd, 1, 1000) == 1 &&
	    recvfrom(pfd.fd, text, sizeof(text), 0, (struct sockaddr *)&sin,
		&len) == 1)
		seen = strcmp(source,
			   inet_ntop(AF_INET, &sin.sin_addr, text,
			       sizeof(text))) == 0;
	close(s);
	close(pfd.fd);
	return seen;
}

/*
 * Without an argument, "weavectl expose" takes an address from IPAM. A repeated
 * call returns the same address, and "weavectl hide" releases it.
 */
TEST(expose_allocates_and_hide_releases)
{
	struct pair pair = start();
	char first[64];

	ATF_CHECK(!has(pair.a, "10.32."));
	snprintf(first, sizeof(first), "%s", weavectl_line(pair.a, "expose"));
	ATF_REQUIRE_MSG(weavectl_status == 0 && strstr(first, "/16") != NULL,
	    "%s", printed);
	ATF_CHECK(has(pair.a, first));
	ATF_CHECK_STREQ(first, weavectl_line(pair.a, "expose"));
	weavectl_line(pair.a, "ip list weave:expose");
	ATF_CHECK_MSG(strstr(printed, first) != NULL, "%s", printed);
	weavectl_line(pair.a, "hide");
	ATF_CHECK_EQ_MSG(0, weavectl_status, "%s", printed);
	ATF_CHECK(!has(pair.a, "10.32."));
	ATF_CHECK(strstr(weavectl_line(pair.a, "ip list weave:expose"),
		      "no address") != NULL);
	weavectl_line(pair.a, "hide");
	ATF_CHECK_EQ_MSG(0, weavectl_status, "%s", printed);
}

/*
 * If the configuration is reloaded while "weavectl hide" removes an address
 * from the bridge, the reload must not restore that address.
 */
TEST(reload_does_not_undo_hide)
{
	struct pair pair = start();
	pid_t netcfg = host_process(pair.a, "netcfg"), client;
	char first[64];
	int result = -1;

	snprintf(first, sizeof(first), "%s", weavectl_line(pair.a, "expose"));
	ATF_REQUIRE_MSG(has(pair.a, first), "%s", printed);
	kill(netcfg, SIGSTOP);
	if ((client = net_fork()) == 0) {
		weavectl_line(pair.a, "hide");
		_exit(weavectl_status);
	}
	for (int i = 0; i < 20; i++) {
		weavectl_line(pair.a, "config reload");
		ATF_CHECK_EQ_MSG(0, weavectl_status, "%s", printed);
		net_pause();
	}
	kill(netcfg, SIGCONT);
	NET_WAIT(waitpid(client, &result, WNOHANG) == client);
	ATF_CHECK_EQ(0, result);
	/* This command is answered only after all earlier commands are done. */
	weavectl_line(pair.a, "expose " ADDRESS "/16");
	ATF_CHECK_EQ_MSG(0, weavectl_status, "%s", printed);
	ATF_CHECK(!has(pair.a, first));
}

/*
 * Runs "weavectl hide" and another command at the same time. Both must succeed,
 * and IPAM must know each address that the bridge has afterwards, because a pod
 * could otherwise get the same address.
 */
static void
hide_beside(const char *command)
{
	struct net *net = net_new(NET_PLAIN);
	struct host *host = net_host(net);
	pid_t other;
	int result;

	host_option(host, "ipalloc-range", "10.32.0.0/16");
	host_option(host, "ipalloc-init", "consensus=1");
	host_start(host);
	for (int i = 0; i < 30; i++) {
		weavectl_line(host, "expose");
		ATF_REQUIRE_EQ_MSG(0, weavectl_status, "%s", printed);
		if ((other = net_fork()) == 0) {
			weavectl_line(host, "hide");
			_exit(weavectl_status);
		}
		weavectl_line(host, "%s", command);
		ATF_CHECK_EQ_MSG(0, weavectl_status, "%s", printed);
		ATF_REQUIRE(waitpid(other, &result, 0) == other);
		ATF_CHECK_EQ(0, result);
		weavectl_line(host, "ip list weave:expose");
		ATF_REQUIRE(
		    !has(host, "10.32.") || strstr(printed, "10.32.") != NULL);
	}
}

TEST(concurrent_hide_and_expose_stay_consistent)
{
	hide_beside("expose");
}

/* Only one of the two calls can release the address. */
TEST(two_concurrent_hides_succeed)
{
	hide_beside("hide");
}

/*
 * If the kernel refuses the firewall rules for a change of an address, the
 * bridge keeps the address as it was. Here another program owns the table.
 */
TEST(refused_rules_fail_expose)
{
	struct net *net = net_new(NET_PLAIN);
	struct host *host = net_host(net);
	pid_t netcfg;
	FILE *owner;

	host_start(host);
	weavectl_line(host, "expose " ADDRESS "/16");
	ATF_REQUIRE_EQ_MSG(0, weavectl_status, "%s", printed);
	netcfg = host_process(host, "netcfg");
	kill(netcfg, SIGSTOP);
	net_enter(host->ns);
	owner = popen("exec nft -i >/dev/null", "w");
	net_leave(net);
	ATF_REQUIRE(owner != NULL);
	fputs("delete table " TABLE "; add table " TABLE " { flags owner; }\n",
	    owner);
	fflush(owner);
	NET_WAIT(has_table(host, "flags owner"));
	kill(netcfg, SIGCONT);
	weavectl_line(host, "expose " ADDRESS "/12");
	ATF_CHECK_EQ_MSG(1, weavectl_status, "%s", printed);
	ATF_CHECK(has(host, ADDRESS "/16"));
	weavectl_line(host, "expose 10.32.9.2/16");
	ATF_CHECK_EQ_MSG(1, weavectl_status, "%s", printed);
	ATF_CHECK(!has(host, "10.32.9.2"));
	pclose(owner);
}

/* An address that the host could not get is not kept for it. */
TEST(refused_address_is_not_kept)
{
	struct net *net = net_new(NET_PLAIN);
	struct host *host = net_host(net);
	char command[64];

	host_option(host, "ipalloc-range", "10.32.0.0/16");
	host_option(host, "ipalloc-init", "consensus=1");
	host_start(host);
	for (int i = 1; i <= CTL_EXPOSE_MAX + 1; i++) {
		snprintf(command, sizeof(command), "expose 10.32.1.%d/16", i);
		weavectl_line(host, "%s", command);
		ATF_CHECK_EQ_MSG(
		    i > CTL_EXPOSE_MAX, weavectl_status, "%s", printed);
	}
	weavectl_line(host, "expose 10.32.1.1/16");
	ATF_CHECK_EQ_MSG(0, weavectl_status, "%s", printed);
	weavectl(host, "ip list weave:expose");
	ATF_CHECK(strstr(printed, "10.32.1.1/") != NULL);
	ATF_CHECK_MSG(strstr(printed, "10.32.1.17/") == NULL, "%s", printed);
}

/*
 * An address is refused if it is taken or unusable, and the bridge does not get
 * it.
 */
TEST(unusable_address_is_refused)
{
	struct pair pair = start();

	weavectl_line(pair.a, "ip claim pod " ADDRESS "/16");
	ATF_REQUIRE_EQ_MSG(0, weavectl_status, "%s", printed);
	weavectl_line(pair.a, "expose " ADDRESS "/16");
	ATF_CHECK(weavectl_status == 1);
	ATF_CHECK(!has(pair.a, ADDRESS));
	weavectl_line(pair.a, "expose 127.0.0.1/8");
	ATF_CHECK(weavectl_status == 1);
	weavectl_line(pair.a, "expose 10.32.9.1");
	ATF_CHECK_EQ(2, weavectl_status);
	weavectl_line(pair.a, "hide 10.32.9.9");
	ATF_CHECK_EQ(1, weavectl_status);
	ATF_CHECK_MSG(strstr(printed, cause_words(CAUSE_NOT_EXPOSED)) != NULL,
	    "%s", printed);
}

/*
 * Traffic between pods and outside hosts is masqueraded in both directions,
 * because outside hosts have no route to the overlay and pods have none to the
 * outside.
 */
TEST(outside_traffic_is_masqueraded)
{
	struct pair pair = start();
	struct host *outside = net_host(pair.net);

	net_run(
	    outside->ns, "ip route add 10.32.0.0/16 via %s", pair.a->address);
	ATF_REQUIRE_STREQ(ADDRESS "/16",
	    weavectl_line(pair.a, "expose --gateway " ADDRESS "/16"));
	NET_WAIT(pings(pair.x->ns, ADDRESS));
	NET_WAIT(pings(pair.y->ns, ADDRESS));
	NET_WAIT(pings(pair.a->ns, pair.y->address));
	/*
	 * Pod y has no route to the outside host, so it can answer only if host
	 * a replaces the source address of the pings with its own.
	 */
	NET_WAIT(pings(outside->ns, pair.y->address));
	net_run(outside->ns, "ip route del 10.32.0.0/16");
	NET_WAIT(pings(pair.x->ns, outside->address));

	weavectl_line(pair.a, "expose --without-masquerade " ADDRESS "/16");
	ATF_REQUIRE_EQ_MSG(0, weavectl_status, "%s", printed);
	ATF_CHECK(!has_table(pair.a, "masquerade"));
	ATF_CHECK(!pings(pair.x->ns, outside->address));
	NET_WAIT(pings(pair.y->ns, ADDRESS));
}

/*
 * A client outside the mesh connects to pods through host a. With
 * no-masq-local, a pod on host a sees the client's real address, even if host a
 * has just got the pod's address from host b. A pod on host b still sees the
 * address of host a instead of the client's. Otherwise the pod's answers would
 * not return through host a.
 */
TEST(no_masq_local_shows_client_to_local_pods)
{
	struct pair pair = start();
	struct host *outside = net_host(pair.net);
	char x[16], other[16], y[16];

	net_run(
	    outside->ns, "ip route add 10.32.0.0/16 via %s", pair.a->address);
	ATF_REQUIRE_STREQ(ADDRESS "/16",
	    weavectl_line(pair.a, "expose --gateway " ADDRESS "/16"));
	give(pair.x, "10.32.20.0/24", x);
	give(pair.y, "10.32.30.0/24", y);
	NET_WAIT(sees(pair.x, outside, x, ADDRESS));
	NET_WAIT(sees(pair.y, outside, y, ADDRESS));

	net_write_file(conf_file, "no-masq-local: yes\n");
	weavectl_line(pair.a, "config reload");
	ATF_REQUIRE_EQ_MSG(0, weavectl_status, "%s", printed);
	NET_WAIT(sees(pair.x, outside, x, outside->address));
	/*
	 * Each host owns half of the range. This subnet is in b's half, so host
	 * a first has to get the pod's address from host b.
	 */
	give(pair.x, "10.32.220.0/24", other);
	NET_WAIT(sees(pair.x, outside, other, outside->address));
	ATF_CHECK(sees(pair.y, outside, y, ADDRESS));
	host_stop(pair.a);
	net_run(pair.a->ns, "nft flush ruleset");
	host_start(pair.a);
	NET_WAIT(sees(pair.x, outside, other, outside->address));

	net_write_file(conf_file, "no-masq-local: no\n");
	weavectl_line(pair.a, "config reload");
	ATF_REQUIRE_EQ_MSG(0, weavectl_status, "%s", printed);
	NET_WAIT(sees(pair.x, outside, other, ADDRESS));
}

/*
 * Returns true if the status has a warning with this cause and this detail. If
 * cause is CAUSE_NONE, any cause fits.
 */
static bool
warns(struct host *host, enum cause cause, const char *detail)
{
	json_t *root = host_show(host, "status"), *finding;
	bool found = false;
	size_t i;

	json_array_foreach(json_object_get(root, "Findings"), i, finding)
		found |=
		    strcmp(cni_text(finding, "Severity"), "warning") == 0 &&
		    (cause == CAUSE_NONE ||
			json_integer_value(
			    json_object_get(finding, "Number")) == cause) &&
		    (strstr(cni_text(finding, "Text"), detail) != NULL ||
			strstr(cni_text(finding, "Advice"), detail) != NULL);
	json_decref(root);
	return found;
}

/* Runs the command that the status recommends. */
static void
mend_rule(struct host *host)
{
	net_run(host->ns,
	    "nft \"$(%s -s %s/ctl status | grep -oE '(add|insert) rule .* accept')\"",
	    net_program("weavectl"), host->directory);
}

/*
 * If the host blocks forwarding for pods, the log says what blocks it, both
 * when an address is exposed and when the daemon starts.
 */
TEST(blocked_forwarding_is_logged)
{
	struct pair pair = start();

	weavectl_line(pair.a, "expose " ADDRESS "/16");
	ATF_REQUIRE_EQ_MSG(0, weavectl_status, "%s", printed);
	ATF_CHECK(!host_log_has(pair.a, cause_words(CAUSE_NO_FORWARDING)));
	ATF_CHECK(!host_log_has(pair.a, cause_words(CAUSE_CHAIN_DROPS)));
	net_run(pair.a->ns, "echo 0 >/proc/sys/net/ipv4/ip_forward");
	weavectl_line(pair.a, "expose " ADDRESS "/16");
	ATF_REQUIRE_EQ_MSG(0, weavectl_status, "%s", printed);
	ATF_CHECK(host_log_has(pair.a, cause_words(CAUSE_NO_FORWARDING)));
	net_run(pair.a->ns,
	    "nft 'table ip first { chain forward { type filter hook forward "
	    "priority filter; policy drop; }; }; table inet other { chain "
	    "forward { type filter hook forward priority filter; policy drop; "
	    "}; }'");
	host_stop(pair.a);
	host_start(pair.a);
	NET_WAIT(host_log_has(pair.a, cause_words(CAUSE_CHAIN_DROPS)));
	/* The status shows a command that solves the problem. Run it. */
	NET_WAIT(warns(pair.a, CAUSE_NO_FORWARDING, ""));
	NET_WAIT(warns(pair.a, CAUSE_CHAIN_DROPS, "add rule ip first forward"));
	mend_rule(pair.a);
	/*
	 * The table "inet other" drops packets too, so the daemon now warns
	 * about that table.
	 */
	NET_WAIT(
	    warns(pair.a, CAUSE_CHAIN_DROPS, "add rule inet other forward"));
	net_run(pair.a->ns, "nft delete table inet other");
	NET_WAIT(!warns(pair.a, CAUSE_CHAIN_DROPS, ""));
	NET_WAIT(warns(pair.a, CAUSE_NO_FORWARDING, ""));
	net_run(pair.a->ns,
	    "nft 'table inet firewalld { chain filter_FWD_public { reject; }; "
	    "chain filter_FORWARD_ZONES { goto filter_FWD_public; }; }'");
	NET_WAIT(warns(pair.a, CAUSE_FIREWALLD, "weave"));
	net_run(pair.a->ns, "nft delete table inet firewalld");
	NET_WAIT(!warns(pair.a, CAUSE_FIREWALLD, ""));
	/* A restarted engine reports the problem as well. */
	kill(host_process(pair.a, "engine"), SIGKILL);
	NET_WAIT(warns(pair.a, CAUSE_NO_FORWARDING, ""));
	net_run(pair.a->ns, "echo 1 >/proc/sys/net/ipv4/ip_forward");
	NET_WAIT(!warns(pair.a, CAUSE_NONE, ""));
}

/* Pods cannot reach their host if its firewall drops packets to the host. */
TEST(blocked_input_is_reported)
{
	struct pair pair = start();

	/* Outside Kubernetes, pods need only its name server. */
	host_stop(pair.a);
	host_option(pair.a, "dns", "%s:53", pair.a->address);
	host_start(pair.a);
	net_run(pair.a->ns,
	    "nft 'table ip filter { chain INPUT { type filter hook input "
	    "priority filter; policy drop; tcp dport 22 accept; "
	    "iifname u0 accept; iifname lo accept; }; }'");
	weavectl_line(pair.a, "expose " ADDRESS "/16");
	ATF_REQUIRE_EQ_MSG(0, weavectl_status, "%s", printed);
	NET_WAIT(warns(pair.a, CAUSE_INPUT_DROPS, "weave"));
	ATF_CHECK_EQ(1, weavectl(pair.a, "doctor"));
	ATF_CHECK(strstr(printed, cause_words(CAUSE_INPUT_DROPS)) != NULL);
	/* The command in the warning solves the problem. */
	mend_rule(pair.a);
	NET_WAIT(!warns(pair.a, CAUSE_INPUT_DROPS, ""));
	/*
	 * If the host has no exposed address, pods cannot send it packets, so
	 * the daemon does not warn that the firewall drops them.
	 */
	net_run(pair.a->ns, "nft flush chain ip filter INPUT");
	net_run(pair.a->ns, "nft add rule ip filter INPUT iifname u0 accept");
	NET_WAIT(warns(pair.a, CAUSE_INPUT_DROPS, ""));
	weavectl_line(pair.a, "hide " ADDRESS "/16");
	NET_WAIT(!warns(pair.a, CAUSE_INPUT_DROPS, ""));
}

/*
 * br_netfilter can pass broadcasts between pods through the firewall. The rules
 * there must not masquerade them, although 255.255.255.255 is not an address of
 * the pods' subnet.
 */
TEST(broadcasts_are_not_masqueraded)
{
	struct pair pair = start();
	struct sockaddr_in sin = {.sin_family = AF_INET,
	    .sin_port = htons(TRAFFIC_PORT),
	    .sin_addr.s_addr = htonl(INADDR_BROADCAST)};
	socklen_t len = sizeof(sin);
	struct pollfd pfd = {.events = POLLIN};
	char text[16];
	int s, on = 1;

	weavectl_line(pair.a, "expose " ADDRESS "/16");
	ATF_REQUIRE_EQ_MSG(0, weavectl_status, "%s", printed);
	pfd.fd = traffic_udp(pair.y, TRAFFIC_PORT);
	s = traffic_udp(pair.x, 0);
	ATF_REQUIRE(
	    setsockopt(s, SOL_SOCKET, SO_BROADCAST, &on, sizeof(on)) == 0);
	NET_WAIT(
	    sendto(s, "", 1, 0, (struct sockaddr *)&sin, sizeof(sin)) == 1 &&
	    poll(&pfd, 1, 1000) == 1);
	ATF_REQUIRE(recvfrom(pfd.fd, text, sizeof(text), 0,
			(struct sockaddr *)&sin, &len) == 1);
	ATF_CHECK_STREQ(pair.x->address,
	    inet_ntop(AF_INET, &sin.sin_addr, text, sizeof(text)));
}

/*
 * With br_netfilter, the firewall can also block frames that the bridge
 * forwards. If it does, the status must show a warning.
 */
TEST(blocked_bridging_is_reported)
{
	static const char file[] =
	    "/proc/sys/net/bridge/bridge-nf-call-iptables";
	struct pair pair = pair_new(NET_PLAIN);

	net_run(pair.a->ns, "test ! -e %s || echo 1 >%s", file, file);
	if (net_try(pair.a->ns, "test -e %s", file) != 0)
		atf_tc_skip("no br_netfilter");
	pair_start(&pair, PAIR_MTU);
	net_run(pair.a->ns,
	    "nft 'table ip first { chain forward { type filter hook forward "
	    "priority filter; policy drop; }; }'");
	ATF_CHECK(!pings(pair.x->ns, pair.y->address));
	NET_WAIT(warns(pair.a, CAUSE_CHAIN_DROPS, "add rule ip first forward"));
	mend_rule(pair.a);
	NET_WAIT(!warns(pair.a, CAUSE_NONE, ""));
	pair_require(&pair);
}

/*
 * An address set by the option "expose" is claimed from IPAM, so that no pod
 * gets it.
 */
TEST(configured_address_is_claimed)
{
	struct net *net = net_new(NET_PLAIN);
	struct host *host = net_host(net);

	host_option(host, "ipalloc-range", "10.32.0.0/24");
	host_option(host, "ipalloc-init", "consensus=1");
	host_option(host, "expose", "10.32.0.1/24");
	host_start(host);
	ATF_CHECK(has(host, "10.32.0.1"));
	weavectl_line(host, "ip allocate x");
	ATF_CHECK_STREQ("10.32.0.2/24", printed);
	weavectl_line(host, "ip list");
	ATF_CHECK_MSG(strstr(printed, "weave:expose") != NULL, "%s", printed);
}

TEST(exposed_address_is_restored)
{
	struct pair pair = start();
	pid_t old;

	weavectl_line(pair.a, "expose " ADDRESS "/16");
	ATF_REQUIRE_EQ_MSG(0, weavectl_status, "%s", printed);
	/* If netcfg dies, the address and the rules stay. */
	ATF_REQUIRE((old = host_process(pair.a, "netcfg")) > 0);
	kill(old, SIGSTOP);
	ATF_CHECK(is_exposed(pair.a));
	kill(old, SIGKILL);
	NET_WAIT(host_process(pair.a, "netcfg") != old &&
	    host_process(pair.a, "netcfg") > 0);
	NET_WAIT(pings(pair.y->ns, ADDRESS));
	ATF_CHECK(is_exposed(pair.a));
	/*
	 * The daemon restores the address if somebody deletes it, or deletes
	 * the bridge that has it.
	 */
	net_run(pair.a->ns, "ip address del " ADDRESS "/16 dev weave");
	NET_WAIT(is_exposed(pair.a));
	net_run(pair.a->ns, "ip link del weave");
	NET_WAIT(is_exposed(pair.a));
	/* It also restores the route that the kernel made for the address. */
	net_run(pair.a->ns, "ip route flush dev weave");
	NET_WAIT(pings(pair.y->ns, ADDRESS));
	/*
	 * The address stays when the daemon stops, and returns after a reboot.
	 * Deleting the bridge and all rules simulates the reboot.
	 */
	host_stop(pair.a);
	ATF_CHECK(is_exposed(pair.a));
	net_run(pair.a->ns, "ip link del weave; nft flush ruleset");
	host_start(pair.a);
	ATF_CHECK(is_exposed(pair.a));
	NET_WAIT(pings(pair.y->ns, ADDRESS));
	weavectl_line(pair.a, "hide " ADDRESS);
	ATF_CHECK_EQ_MSG(0, weavectl_status, "%s", printed);
	host_stop(pair.a);
	host_start(pair.a);
	ATF_CHECK(!has(pair.a, ADDRESS));
}

TEST(flushed_rules_are_restored)
{
	struct pair pair = start();
	struct host *outside = net_host(pair.net);
	static const char *const directions[] = {"flush ruleset",
	    "delete table " TABLE, "flush table " TABLE,
	    "flush chain " TABLE " postrouting"};
	size_t i;

	weavectl_line(pair.a, "expose " ADDRESS "/16");
	ATF_REQUIRE_EQ_MSG(0, weavectl_status, "%s", printed);
	/*
	 * The daemon must not take its own changes for those of another
	 * program.
	 */
	NET_WAIT(pings(pair.x->ns, outside->address));
	ATF_CHECK(!host_log_has(pair.a, "another program changed"));
	for (i = 0; i < sizeof(directions) / sizeof(directions[0]); i++) {
		net_run(pair.a->ns, "nft %s", directions[i]);
		NET_WAIT(has_table(pair.a, "masquerade"));
		NET_WAIT(has_table(pair.a, "nd-router-advert"));
		NET_WAIT(pings(pair.x->ns, outside->address));
	}
	ATF_CHECK(
	    host_log_has(pair.a, "another program changed table weaved-weave"));
	/* Tables of other programs are left alone. */
	net_run(pair.a->ns, "nft add table inet other");
	net_run(pair.a->ns, "nft delete table " TABLE);
	NET_WAIT(has_table(pair.a, "masquerade"));
	net_run(pair.a->ns, "nft list table inet other");
}

/*
 * When weaved first runs on a host, it takes over the address that Weave Net
 * gave to the bridge.
 */
TEST(bridge_address_of_weave_net_is_adopted)
{
	struct pair pair = pair_new(NET_PLAIN);

	net_run(pair.a->ns,
	    "ip link add weave type bridge && "
	    "ip address add " ADDRESS "/16 dev weave && "
	    "ip address add 169.254.1.1/16 dev weave");
	pair_start(&pair, PAIR_MTU);
	ATF_CHECK(is_exposed(pair.a));
	ATF_CHECK(host_log_has(
	    pair.a, "address " ADDRESS ", which bridge weave already had"));
	ATF_CHECK(!host_log_has(pair.a, "169.254.1.1"));
	NET_WAIT(pings(pair.y->ns, ADDRESS));
	/*
	 * weaved takes over the bridge's addresses only when it first runs. An
	 * address that is added later belongs to the operator, even after a
	 * restart of weaved.
	 */
	net_run(pair.a->ns, "ip address add 10.33.0.1/16 dev weave");
	host_stop(pair.a);
	host_start(pair.a);
	ATF_CHECK(is_exposed(pair.a));
	ATF_CHECK(!has_table(pair.a, "10.33.0.0/16"));
}

/* The first request for an address makes the hosts divide the range. */
TEST(first_request_divides_range)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	char out[256];

	for (struct host *host = pair.a; host <= pair.b; host++) {
		host_option(host, "ipalloc-range", "10.32.0.0/24");
		host_option(host, "ipalloc-init", "consensus=2");
		host_option(host, "expose", "10.32.0.%d/24", host->number);
		host_start(host);
		NET_WAIT(host_log_has(host, "that were in use"));
	}
	NET_WAIT(net_full_mesh(pair.net));
	ATF_REQUIRE_EQ(0, host_ctl(pair.a, out, sizeof(out), "ip allocate x"));
	ATF_CHECK_MSG(strstr(out, "10.32.0.3/24") != NULL, "%s", out);
}

/* The outside host accepts each address only from the expected source. */
TEST(no_masq_subnets_see_address_of_pod)
{
	struct pair pair = start();
	struct host *outside = net_host(pair.net);

	host_stop(pair.a);
	host_option(pair.a, "no-masq-subnets",
	    "10.77.0.200/32,10.32.0.0/12,fd00:7::/64");
	host_start(pair.a);
	weavectl_line(pair.a, "expose " ADDRESS "/16");
	net_run(outside->ns,
	    "ip route add 10.32.0.0/16 via %s && "
	    "ip address add 10.77.0.200/24 dev u0 && "
	    "nft 'table ip t { chain c { type filter hook input priority 0; "
	    "ip saddr . ip daddr != { %s . 10.77.0.200, %s . %s } drop; }; }'",
	    pair.a->address, pair.x->address, pair.a->address,
	    outside->address);
	NET_WAIT(pings(pair.x->ns, "10.77.0.200"));
	NET_WAIT(pings(pair.x->ns, outside->address));
}
