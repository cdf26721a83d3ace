/*
 * The fast path of encrypted connections, which needs ESP in the kernel:
 * between weaved and the original Weave router, and between two hosts with
 * weaved. Also without a password, to the original router, which needs Open
 * vSwitch in the kernel in any case.
 */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/net/xfrm.h"
#include "regress/lib/hosts/pair.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/cleartext.h"
#include "regress/lib/hosts/weaver.h"

#define TCP_BYTES 1000000
#define SYSCTL "sysctl -w net.ipv4.conf.u0."

/* Skips the test if the kernel lacks ESP. */
static void
require_esp(struct pair *pair)
{
	struct reason why;
	bool found;

	net_enter(pair->a->ns);
	found = xfrm_open() && xfrm_test(&why);
	net_leave(pair->net);
	if (!found)
		atf_tc_skip("this kernel has no ESP");
}

/* Counts the packets that host a sends to host b, by protocol. */
static void
count_packets(struct pair *pair)
{
	net_run(pair->net->underlay,
	    "nft 'table bridge seen { counter open { }; counter sealed { }; "
	    "chain c { type filter hook forward priority 0; ip saddr != %s "
	    "accept; udp dport 6784 counter name open; "
	    "meta l4proto esp counter name sealed; }; }'",
	    pair->a->address);
}

/* Returns true if the counter is above 0. */
static bool
has_seen(struct net *net, const char *counter)
{
	return net_try(net->underlay,
		   "nft list counter bridge seen %s | grep -q 'packets 0 '",
		   counter) != 0;
}

/* Returns true if the host says that frames to the other one take this path. */
static bool
uses(struct host *host, const char *overlay)
{
	char text[4096], word[32];

	if (host->kind != HOST_WEAVER)
		return host_uses(host, overlay);
	/* "-> 10.77.0.1:6783 established encrypted   fastdp 5a:00:..." */
	snprintf(word, sizeof(word), " %s ", overlay);
	return weaver_http(
		   host, "GET", "/status/connections", text, sizeof(text)) &&
	    strstr(text, " established ") != NULL && strstr(text, word) != NULL;
}

/* Requires that both hosts use the fast path, and that packets pass. */
static void
require_fast(struct pair *pair)
{
	NET_WAIT(uses(pair->a, "fastdp") && uses(pair->b, "fastdp"));
	NET_WAIT(pod_pings(pair->x, pair->y, 56));
	NET_WAIT(pod_pings(pair->y, pair->x, 56));
	NET_WAIT(pod_exchanges_tcp(pair->x, pair->y, TCP_BYTES));
	ATF_CHECK(uses(pair->a, "fastdp") && uses(pair->b, "fastdp"));
}

/*
 * Restarts each host, first after a normal end, then after a crash. Packets
 * that pods send meanwhile must not pass in clear.
 */
static void
restart_all(struct pair *pair)
{
	struct host *hosts[2] = {pair->a, pair->b};

	for (int i = 0; i < 4; i++) {
		struct host *host = hosts[i % 2];

		printf("restart %d\n", i);
		if (i < 2)
			host_stop(host);
		else
			host_kill(host, SIGKILL);
		pod_pings(pair->x, pair->y, 56);
		pod_pings(pair->y, pair->x, 56);
		host_start(host);
		require_fast(pair);
	}
}

static void
check_packets(struct pair *pair)
{
	bool encrypted = pair->net->cipher == NET_ENCRYPTED;

	ATF_CHECK_EQ(encrypted, has_seen(pair->net, "sealed"));
	ATF_CHECK_EQ(!encrypted, has_seen(pair->net, "open"));
	net_check(pair->net);
}

/*
 * Kills the original router of host b, and starts weaved in its place. The
 * router leaves a VXLAN device, which has the port.
 */
static void
take_over(struct pair *pair)
{
	struct host *host = pair->b;

	net_run(host->ns, "ip link show vxlan-6784");
	host_kill(host, SIGKILL);
	host->kind = HOST_WEAVED;
	host->noptions = 0;
	host_defaults(host);
	host_start(host);
	require_fast(pair);
}

/* Host a runs weaved, host b the original router. */
static struct pair
with_router(enum net_cipher cipher)
{
	struct pair pair = {0};

	weaver_required();
	pair.net = net_new(cipher);
	pair.a = net_host(pair.net);
	pair.b = weaver_host(pair.net);
	if (cipher == NET_ENCRYPTED) {
		require_esp(&pair);
		/*
		 * When the original router ends, its kernel goes on for some
		 * seconds to send frames, but no longer encrypts them.
		 */
		watch_ignore_vxlan(pair.net->watch, pair.b->address);
	}
	if (net_try(pair.b->ns, "genl ctrl get name ovs_datapath") != 0)
		atf_tc_skip("this kernel has no Open vSwitch");
	count_packets(&pair);
	host_option(pair.a, "protocol", "mixed");
	host_option(pair.b, "no-fastdp", "false");
	host_option(pair.b, "datapath", "datapath");
	host_option(pair.b, "weave-bridge", "weave");
	host_peer(pair.b, pair.a->address);
	host_start(pair.a);
	host_start(pair.b);
	pair.x = net_pod(pair.a, PAIR_MTU);
	pair.y = net_pod(pair.b, PAIR_MTU);
	require_fast(&pair);
	restart_all(&pair);
	return pair;
}

TEST(esp_with_weave_net_router_leaks_no_cleartext)
{
	struct pair pair = with_router(NET_ENCRYPTED);

	check_packets(&pair);
}

TEST(unencrypted_router_is_replaced)
{
	struct pair pair = with_router(NET_PLAIN);

	take_over(&pair);
	check_packets(&pair);
}

/* Returns a checksum of the SPIs of all keys that the host has. */
static unsigned long
keys_of(struct host *host)
{
	char path[160], text[32] = "";
	FILE *f;

	snprintf(path, sizeof(path), "%s/spis", host->directory);
	net_run(host->ns,
	    "ip xfrm state | sed -n 's/.* spi \\(0x[0-9a-f]*\\) .*/\\1/p' | "
	    "sort | cksum >%s",
	    path);
	ATF_REQUIRE((f = fopen(path, "re")) != NULL);
	ATF_REQUIRE(fgets(text, sizeof(text), f) != NULL);
	fclose(f);
	return strtoul(text, NULL, 10);
}

/* Each re-authentication gives two hosts with weaved new keys. */
TEST(reauthentication_renews_esp_keys)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	struct host *hosts[2] = {pair.a, pair.b};

	require_esp(&pair);
	count_packets(&pair);
	for (int i = 0; i < 2; i++) {
		host_option(hosts[i], "fast-path", "yes");
		host_option(hosts[i], "reauth-interval", "10");
	}
	pair_start(&pair, PAIR_MTU);
	require_fast(&pair);
	for (int i = 0; i < 4; i++) {
		unsigned long before = keys_of(pair.a);

		NET_WAIT(keys_of(pair.a) != before);
		ATF_CHECK(uses(pair.a, "fastdp") && uses(pair.b, "fastdp"));
		ATF_CHECK(pod_pings(pair.x, pair.y, 56));
		ATF_CHECK(pod_pings(pair.y, pair.x, 56));
	}
	restart_all(&pair);
	check_packets(&pair);
	/* After a normal end, other programs can use the port. */
	for (int i = 0; i < 2; i++) {
		host_stop(hosts[i]);
		net_run(hosts[i]->ns,
		    "test -z \"$(ip xfrm state)$(ip xfrm policy)\" && "
		    "! nft list ruleset | grep vxlan_");
	}
}

/* Two hosts with weaved that want ESP. They do not run yet. */
static struct pair
esp_pair(void)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	require_esp(&pair);
	count_packets(&pair);
	host_option(pair.a, "fast-path", "yes");
	host_option(pair.b, "fast-path", "yes");
	return pair;
}

/*
 * When an IPsec daemon starts on one of two hosts with weaved, it removes their
 * keys and policies. The fast path comes back, although the next regular
 * re-authentication is an hour away.
 */
TEST(fast_path_returns_after_ipsec_flush)
{
	struct pair pair = esp_pair();
	struct host *hosts[2] = {pair.a, pair.b};

	pair_start(&pair, PAIR_MTU);
	require_fast(&pair);
	for (int i = 0; i < 2; i++) {
		unsigned long before = keys_of(hosts[i]);

		net_run(hosts[i]->ns,
		    "ip xfrm policy flush && ip xfrm state flush");
		NET_WAIT(!uses(hosts[i], "fastdp"));
		require_fast(&pair);
		ATF_CHECK(keys_of(hosts[i]) != before);
	}
	net_check(pair.net);
}

static bool
prints(struct host *host, const char *command, const char *words)
{
	char text[8192];

	host_ctl(host, text, sizeof(text), command);
	return strstr(text, words) != NULL;
}

/* The pods keep sending until host a has left the fast path and says why. */
static void
require_fallback(struct pair *pair)
{
	NET_WAIT(pod_pings(pair->x, pair->y, 56) && uses(pair->a, "sleeve") &&
	    prints(pair->a, "status", cause_words(CAUSE_FAST_ESP_BLOCKED)));
	ATF_CHECK(!has_seen(pair->net, "open"));
}

TEST(uplinks_without_ipsec_leak_nothing)
{
	struct pair pair = esp_pair();

	net_run(
	    pair.a->ns, SYSCTL "disable_xfrm=1 && " SYSCTL "disable_policy=1");
	net_run(
	    pair.b->ns, SYSCTL "disable_xfrm=1 && " SYSCTL "disable_policy=1");
	pair_start(&pair, PAIR_MTU);
	require_fallback(&pair);
	net_check(pair.net);
}

TEST(bypassed_policies_leak_nothing)
{
	static const struct {
		const char *bypass, *repair;
	} rows[] = {
	    {SYSCTL "disable_xfrm=1", SYSCTL "disable_xfrm=0"},
	    {"ip xfrm policy add proto udp dir out priority 1",
		"ip xfrm policy delete proto udp dir out"},
	    /* Another program's ESP, which does not encrypt. */
	    {"ip xfrm state add src 10.77.0.1 dst 10.77.0.2 proto esp spi 999 "
	     "reqid 9 enc cipher_null '' && "
	     "ip xfrm policy add dst 10.77.0.2 proto udp dport 6784 dir out "
	     "priority 1 tmpl proto esp reqid 9",
		"ip xfrm policy delete dst 10.77.0.2 proto udp dport 6784 dir out"},
	};
	struct pair pair = esp_pair();

	pair_start(&pair, PAIR_MTU);
	require_fast(&pair);
	for (size_t i = 0; i < NROWS(rows); i++) {
		net_run(pair.a->ns, "%s", rows[i].bypass);
		require_fallback(&pair);
		net_run(pair.a->ns, "%s", rows[i].repair);
		require_fast(&pair);
	}
	net_check(pair.net);
}

/* Host b would take the packet for a frame from host a's bridge. */
TEST(local_user_cannot_send_to_vxlan_port_of_peer)
{
	struct pair pair = esp_pair();

	pair_start(&pair, PAIR_MTU);
	require_fast(&pair);
	for (int port = 6784; port <= 6785; port++)
		ATF_CHECK_EQ(port != 6784,
		    net_try(pair.a->ns,
			"setpriv --reuid 65534 bash -c 'echo >/dev/udp/%s/%d'",
			pair.b->address, port) == 0);
}

TEST(trusted_peers_keep_fast_path_after_netcfg_has_died)
{
	struct pair pair = esp_pair();
	pid_t netcfg;

	host_option(pair.a, "trusted-subnets", "10.77.0.0/24");
	host_option(pair.b, "trusted-subnets", "10.77.0.0/24");
	pair_start(&pair, PAIR_MTU);
	require_fast(&pair);
	netcfg = host_process(pair.a, "netcfg");
	ATF_REQUIRE(netcfg > 0 && kill(netcfg, SIGKILL) == 0);
	net_run(pair.a->ns, "nft flush ruleset");
	NET_WAIT(
	    net_try(pair.a->ns, "nft list ruleset | grep -q vxlan_out") == 0);
	require_fast(&pair);
	ATF_CHECK(has_seen(pair.net, "open") && !has_seen(pair.net, "sealed"));
}

TEST(reports_name_the_cipher_of_esp)
{
	struct pair pair = esp_pair();

	pair_start(&pair, PAIR_MTU);
	require_fast(&pair);
	ATF_CHECK(prints(pair.a, "config compliance", "bits  aes-256-gcm"));
	ATF_CHECK(prints(pair.a, "config compliance", "aes-256-gcm by ESP"));
	ATF_CHECK(prints(pair.a, "peer sessions", " esp=aes-256-gcm"));
}
