/*
 * "weavectl doctor" reports no problem for a healthy peer, and names the
 * problem of each unhealthy one.
 */
#include <stdio.h>
#include <string.h>

#include "regress/lib/hosts/pair.h"
#include "regress/lib/test.h"
#include "weavectl/doctor/doctor.h"

#define REPORT_MAX 8192

static bool doctor_says(struct host *, const char *, int, const char *);
static void doctor_pair(struct pair *, const char *, const char *);

/*
 * Returns true if "weavectl doctor PEER", run on the host, exits with this
 * status and its output has all these lines, which are separated by "|".
 */
static bool
doctor_says(struct host *host, const char *peer, int status, const char *lines)
{
	char buf[REPORT_MAX], command[128], all[512], *line, *rest = all;
	int result;

	snprintf(command, sizeof(command), "doctor %s", peer);
	net_enter(host->ns);
	result = host_ctl(host, buf, sizeof(buf), command);
	net_leave(host->net);
	snprintf(all, sizeof(all), "%s", lines);
	while ((line = strsep(&rest, "|")) != NULL)
		if (strstr(buf, line) == NULL || result != status) {
			fprintf(
			    stderr, "%d, no \"%s\" in:\n%s", result, line, buf);
			return false;
		}
	return true;
}

/*
 * Waits until "weavectl doctor" on host b reports these problems with the peer.
 * Host b is the one that dials.
 */
static void
doctor_pair(struct pair *pair, const char *peer, const char *lines)
{
	NET_WAIT(doctor_says(pair->b, peer, 1, lines));
}

TEST(healthy_peer_passes_all_checks)
{
	static const char all_ok[] =
	    "ok       peer       5a:00:00:00:00:01|ok       connection "
	    "established|ok       address    10.77.0.1 answers a ping|ok       "
	    "tcp|ok       udp        packets arrive|ok       versions   "
	    "version 3 (this host supports 3-3)|ok       password   "
	    "accepted|ok       mtu        the path allows 1414, pods use "
	    "1376|ok       path       direct|ok       clock|ok       keys";
	struct pair pair = pair_new(NET_ENCRYPTED);
	json_t *root;

	pair_start(&pair, PAIR_MTU);
	NET_WAIT(doctor_says(pair.b, "host1", 0, all_ok));
	ATF_CHECK(doctor_says(pair.b, pair.a->name, 0, all_ok));
	ATF_CHECK(doctor_says(pair.b, "10.77.0.1", 0, all_ok));
	ATF_CHECK(doctor_says(pair.b, "10.77.0.1:6783", 0, all_ok));
	ATF_CHECK(doctor_says(
	    pair.a, "host2", 0, "tcp        connected: the peer dialled"));
	/*
	 * Run doctor as in the DaemonSet's container, where root lacks
	 * CAP_NET_RAW.
	 */
	net_run(pair.b->ns,
	    "setpriv --bounding-set=-net_raw %s -s %s/ctl doctor host1 | "
	    "grep -q 'clock .*this needs CAP_NET_RAW'",
	    net_program("weavectl"), pair.b->directory);
	root = host_show(pair.b, "doctor host1");
	ATF_CHECK_STREQ(
	    "ok", json_string_value(json_object_get(root, "Result")));
	ATF_CHECK_EQ(12, json_array_size(json_object_get(root, "Checks")));
	json_decref(root);
	ATF_CHECK(
	    doctor_says(pair.b, "host2", 2, cause_words(CAUSE_THIS_HOST)));
	ATF_CHECK(doctor_says(
	    pair.b, "", 0, "ok       host       no problem found; 1 peer is"));
	root = host_show(pair.b, "doctor");
	ATF_CHECK_STREQ(
	    "ok", json_string_value(json_object_get(root, "Result")));
	ATF_CHECK_EQ(0, json_array_size(json_object_get(root, "Checks")));
	json_decref(root);
	ATF_CHECK(doctor_says(pair.b, "nobody", 1,
	    "problem  peer       nobody is neither a known peer"));
}

TEST(doctor_names_wrong_password)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	char lines[256];

	snprintf(pair.b->password, sizeof(pair.b->password), "another one");
	host_start(pair.a);
	host_start(pair.b);
	/* The advice names the file that the password comes from. */
	snprintf(lines, sizeof(lines),
	    "ok       address|ok       tcp|ok       versions|problem  "
	    "password|%s/password",
	    pair.b->directory);
	doctor_pair(&pair, "10.77.0.1", lines);
	/*
	 * No connection has succeeded, so host a does not know the name of b,
	 * and shows the problem under b's address.
	 */
	NET_WAIT(doctor_says(pair.a, "10.77.0.2", 1, "problem  password"));
}

TEST(doctor_names_closed_udp_port)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	host_start(pair.a);
	net_run(pair.a->ns,
	    "nft 'add table ip shut; add chain ip shut in { type filter hook "
	    "input priority 0; }; add rule ip shut in udp dport %d drop'",
	    NET_PORT);
	host_start(pair.b);
	doctor_pair(&pair, "host1",
	    "problem  connection pending|ok       tcp|problem  udp|allow UDP "
	    "port 6783|ok       password");
}

TEST(doctor_names_small_path_mtu)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	net_set_mtu(pair.net, 1280);
	pair_start(&pair, PAIR_MTU);
	doctor_pair(&pair, "host1",
	    "ok       connection|problem  mtu        the path allows only "
	    "1194, but pods use 1376|set mtu: 1194 on all");
	doctor_pair(&pair, "",
	    "problem  mtu        5a:00:00:00:00:01(host1) at 10.77.0.1:6783: "
	    "the path allows only 1194");
}

TEST(doctor_names_incompatible_versions)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	host_option(pair.a, "protocol", "weave");
	host_start(pair.a);
	host_start(pair.b);
	doctor_pair(&pair, "10.77.0.1",
	    "ok       tcp|problem  versions   incompatible: the peer supports "
	    "2-2|protocol: mixed");
}

/*
 * If the peer's host runs no daemon, or there is no such host, the report says
 * so.
 */
TEST(doctor_names_missing_daemon_or_host)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	host_start(pair.b);
	doctor_pair(&pair, "10.77.0.1",
	    "ok       address|problem  tcp        port 6783: Connection "
	    "refused|check that weaved runs there|problem  path");
	doctor_pair(&pair, "10.77.0.99",
	    "problem  peer       this host knows no peer at 10.77.0.99:6783|"
	    "weavectl peer add 10.77.0.99|problem  address    10.77.0.99");
}

/*
 * Hosts a and c cannot reach each other, as behind NAT. That is no problem, but
 * while their pods talk, doctor notes why the path is not direct.
 */
TEST(relayed_peer_is_only_a_note)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *a = net_host(net), *b = net_host(net), *c = net_host(net);
	struct pod *x, *y;

	net_cut(a, c);
	host_peer(b, a->address);
	host_peer(c, b->address);
	host_start(a);
	host_start(b);
	host_start(c);
	NET_WAIT(host_connected(a, b) && host_connected(b, c));
	NET_WAIT(doctor_says(a, "host3", 0,
	    "ok       connection none is needed|may be behind NAT|unknown  path       relayed by"));
	ATF_CHECK(doctor_says(a, "", 0, "no problem found"));
	x = net_pod(a, PAIR_MTU);
	y = net_pod(c, PAIR_MTU);
	NET_WAIT(pod_pings(x, y, 56) &&
	    doctor_says(a, "host3", 0,
		"ok       peer       5a:00:00:00:00:03(host3) at "
		"10.77.0.3:6783|note     path       relayed by "
		"5a:00:00:00:00:02(host2)"));
	/*
	 * Host a's list of connections shows this peer's address, but not its
	 * name. So doctor must also accept the address as its argument.
	 */
	NET_WAIT(doctor_says(a, "10.77.0.3", 0,
	    "ok       peer       5a:00:00:00:00:03(host3) at "
	    "10.77.0.3:6783|note     path       relayed by "
	    "5a:00:00:00:00:02(host2)"));
}

/* Sealed datagrams arrive, but they say nothing about the peer's UDP. */
TEST(sealed_path_says_nothing_about_udp)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *a = net_host(net), *b = net_host(net), *c = net_host(net);
	struct pod *x, *y;

	net_cut_udp(a, c);
	net_cut_udp(c, a);
	host_peer(b, a->address);
	host_peer(c, a->address);
	host_start(a);
	host_start(b);
	host_start(c);
	x = net_pod(a, PAIR_MTU);
	y = net_pod(c, PAIR_MTU);
	NET_WAIT(host_connected(b, c) && pod_pings(x, y, 56));
	NET_WAIT(doctor_says(a, "host3", 0,
	    "note     udp        UDP packets do not pass in one direction or in both"));
}

/* The peer is silent, but the fault is on this host. */
TEST(doctor_names_missing_local_route)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	pair_start(&pair, PAIR_MTU);
	net_run(pair.a->ns, "ip route flush dev u0");
	NET_WAIT(doctor_says(pair.a, "", 1, "there is no route to 10.77.0.2"));
}

/* The daemon forgets the connections that others dialled. */
TEST(missing_default_route_is_named_after_disconnect)
{
	struct net *net = net_new(NET_PLAIN);
	struct report report = {
	    .has_status = true, .status = {.bridge = "u0", .tap = "tap"}};
	struct doctor_checks checks = {0};
	int ns = net_host(net)->ns;

	net_enter(ns);
	doctor_examine_host(&report, &checks);
	report.status.terminations = 1;
	doctor_examine_host(&report, &checks);
	net_leave(net);
	net_run(ns, "ip route add default via 10.77.0.99");
	net_enter(ns);
	doctor_examine_host(&report, &checks);
	ATF_CHECK_EQ(DOCTOR_OK, checks.list[0].verdict);
	ATF_CHECK(strstr(checks.list[1].text, "no default route") != NULL);
	ATF_CHECK_EQ(DOCTOR_OK, checks.list[2].verdict);
}
