/*
 * Hosts on links with delay, loss and a rate choose their paths by measuring
 * them. sites.h draws the network.
 */
#include <stdio.h>
#include <string.h>

#include "regress/lib/hosts/sites.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/traffic.h"

#define MINUTE 60000

static struct sites *sites;

static struct uplink *
dialling(const struct uplink *to, enum access four)
{
	struct uplink *uplink = sites_host(four, ACCESS_NONE);

	host_peer(uplink->host, to->address[0]);
	return uplink;
}

static struct uplink *
first_host(void)
{
	sites = sites_new(NET_ENCRYPTED);
	return sites_host(ACCESS_PUBLIC, ACCESS_NONE);
}

static void
talk(struct host *a, struct host *b, const char *kind)
{
	sites_start();
	sites_talk(a, b);
	NET_WAIT(sites_path_is(a, b, kind));
}

static struct site_path
path(struct host *from, const struct host *to)
{
	struct site_path paths[NET_PODS_MAX];

	sites_paths(from, paths);
	return paths[to->number - 1];
}

/* Returns true if the first host sends to an address that begins like this. */
static bool
sends_to(struct host *from, const struct host *to, const char *address)
{
	return strncmp(path(from, to).address, address, strlen(address)) == 0;
}

/* Returns a figure of "peer list" about the other host, or -1. */
static long long
figure(struct host *from, const struct host *to, const char *key)
{
	json_t *root = host_show(from, "peer list"), *host, *value;
	long long result = -1;
	size_t i;

	json_array_foreach(json_object_get(root, "Hosts"), i, host)
		if (strcmp(json_string_value(json_object_get(host, "Name")),
			to->name) == 0 &&
		    json_is_number(value = json_object_get(host, key)))
			result = (long long)json_number_value(value);
	json_decref(root);
	return result;
}

static void
require_minute(uint64_t begun)
{
	printf("after %u ms\n", (unsigned)(net_now() - begun));
	ATF_CHECK(net_now() - begun < MINUTE * (uint64_t)net_slowness());
}

/* The hosts leave their path for another VPN only when that is much faster. */
TEST(other_vpn_is_used_only_if_much_faster)
{
	struct uplink *relay = first_host(), *a, *b;
	struct wire_shape *vpn;
	uint64_t begun;

	a = dialling(relay, ACCESS_NAT);
	sites->wired = true;
	b = dialling(relay, ACCESS_NAT);
	vpn = sites_vpn(a->host, b->host, 1280);
	talk(a->host, b->host, "direct");
	sites_vpn_up(a->host, true);
	sites_vpn_up(b->host, true);
	for (begun = net_now(); net_now() < begun + 35000;
	    net_pause_since(begun))
		ATF_REQUIRE(sends_to(a->host, b->host, "10.78.3.2:"));

	vpn->delay = 5;
	b->shape->delay = 150;
	begun = net_now();
	NET_WAIT_LONG(90, sends_to(a->host, b->host, "100.64.0.3:"));
	require_minute(begun);
	NET_WAIT(path(a->host, b->host).mtu == 1280 - 86);
}

/* The failed uplink is that of the end that dialled, or of the other one. */
static void
uplink_returns(enum access peer_access)
{
	struct uplink *relay = first_host(), *usual, *spare;
	struct host *a = relay->host, *b;
	uint64_t begun, bytes;

	usual = dialling(relay, ACCESS_NAT);
	b = usual->host;
	spare = sites_uplink(b, ACCESS_NAT, ACCESS_NONE);
	if (peer_access != ACCESS_PUBLIC)
		a = dialling(relay, peer_access)->host;
	talk(a, b, "direct");
	NET_WAIT(sends_to(a, b, "10.78.2.2:"));
	usual->faults[0] = FAULT_DEAD;
	sites_apply();
	NET_WAIT(sends_to(a, b, "10.78.3.2:"));
	usual->faults[0] = 0;
	sites_apply();
	begun = net_now();
	sites_forgive(b, a);
	NET_WAIT_LONG(90, sends_to(a, b, "10.78.2.2:"));
	require_minute(begun);
	ATF_CHECK(sites_silence(b, a) < 2000 * (uint64_t)net_slowness());
	bytes = sites_bytes(spare);
	NET_WAIT(pod_exchanges_tcp(sites_pod(a), sites_pod(b), 500000));
	ATF_CHECK(sites_bytes(spare) - bytes < 50000);
}

TEST(connection_returns_to_repaired_uplink)
{
	uplink_returns(ACCESS_PUBLIC);
}

TEST(shortcut_returns_to_repaired_uplink)
{
	uplink_returns(ACCESS_NAT_OPEN);
}

/* Returns true if the first host avoids a direct path for its loss. */
static bool
detours(struct host *from, const struct host *to)
{
	return path(from, to).cause == CAUSE_PATH_SLOW &&
	    sites_delay(from, to) < 50;
}

/* The only direct path is a slow VPN. Frames leave it only while lossy. */
static void
lossy_vpn(bool connected)
{
	struct uplink *relay = first_host();
	struct host *a = dialling(relay, ACCESS_RANDOM)->host;
	struct host *b = dialling(relay, ACCESS_RANDOM)->host;
	struct wire_shape *vpn = sites_vpn(a, b, 1500);

	vpn->delay = 50;
	sites_vpn_up(a, true);
	sites_vpn_up(b, true);
	if (connected)
		host_peer(a, "100.64.0.3");
	else
		net_run(a->ns,
		    "nft 'table ip t { chain c { type filter hook output priority 0; "
		    "oifname vpn meta l4proto tcp drop; }; }'");
	talk(a, b, "direct");
	vpn->loss = 30;
	NET_WAIT_LONG(90, detours(a, b) && detours(b, a));
	ATF_CHECK_EQ(connected, host_connected(a, b));
	NET_WAIT(pod_exchanges_tcp(sites_pod(a), sites_pod(b), 100000));
	if (connected) {
		relay->faults[0] = FAULT_DEAD;
		sites_apply();
		NET_WAIT(sites_delay(a, b) >= 50);
	} else
		vpn->loss = 0;
	NET_WAIT(sites_path_is(a, b, "direct"));
}

TEST(relay_beats_shortcut)
{
	lossy_vpn(false);
}

TEST(relay_beats_connection)
{
	lossy_vpn(true);
}

/*
 * Both relays are near the first host. Only the second has a clean link to
 * the other host, whose uplink is lossy.
 */
TEST(faster_second_relay_is_chosen)
{
	struct uplink *first = first_host(), *second, *a, *b;

	second = dialling(first, ACCESS_PUBLIC);
	a = dialling(first, ACCESS_PUBLIC);
	sites->wired = true;
	b = dialling(first, ACCESS_PUBLIC);
	b->shape->delay = 50;
	b->cut = 1u << second->number;
	sites_apply();
	sites_vpn(second->host, b->host, 1500);
	sites_vpn_up(second->host, true);
	sites_vpn_up(b->host, true);
	host_peer(b->host, "100.64.0.2");
	talk(a->host, b->host, "direct");
	NET_WAIT(net_full_mesh(sites->net));
	b->shape->loss = 30;
	NET_WAIT_LONG(
	    90, detours(a->host, b->host) && detours(b->host, a->host));
}

/* The round trip in the status follows a direct and a sealed path. */
TEST(status_shows_rtt_of_each_path)
{
	struct uplink *relay = first_host(), *a, *b;

	a = dialling(relay, ACCESS_RANDOM);
	sites->wired = true;
	b = dialling(relay, ACCESS_RANDOM);
	talk(a->host, b->host, "sealed");
	b->shape->delay = 100;
	NET_WAIT(figure(a->host, b->host, "RoundTripMicroseconds") > 100000 &&
	    figure(relay->host, b->host, "RoundTripMicroseconds") > 100000);
	b->shape->loss = 20;
	NET_WAIT(figure(a->host, b->host, "LossPerThousand") > 0 &&
	    figure(relay->host, b->host, "LossPerThousand") > 0);
}

/* Three hosts behind NAT go off, and the public host does not look for them. */
TEST(absent_hosts_behind_nat_are_not_scanned)
{
	struct uplink *public = first_host();

	for (int i = 0; i < 3; i++)
		dialling(public, ACCESS_NAT);
	net_run(public->host->ns,
	    "nft 'table ip s { counter lan {}; counter nat {}; chain o { "
	    "type filter hook output priority 0; "
	    "ip daddr 192.168.0.0/16 counter name lan; "
	    "ip daddr 10.78.4.2 tcp flags == syn counter name nat; }; }'");
	for (size_t i = 1; i <= 3; i++)
		talk(public->host, sites->uplinks[i].host, "direct");
	net_run(public->host->ns, "nft reset counters >/dev/null");
	for (size_t i = 1; i <= 3; i++)
		sites->uplinks[i].faults[0] = FAULT_DEAD;
	sites_apply();
	NET_WAIT(
	    net_try(public->host->ns,
		"nft list counter ip s nat | grep -q 'packets [5-9]'") == 0);
	net_run(
	    public->host->ns, "nft list counter ip s lan | grep 'packets 0 '");
}

/* Measures the bytes of all protocols, once the first minutes have passed. */
static void
idle(enum net_cipher cipher)
{
	struct uplink *public;
	uint64_t begun, bytes;

	sites = sites_new(cipher);
	public = sites_host(ACCESS_PUBLIC, ACCESS_NONE);
	dialling(public, ACCESS_PUBLIC);
	sites_start();
	NET_WAIT(net_full_mesh(sites->net));
	for (begun = net_now(); net_now() < begun + 150000;)
		net_pause_since(begun);
	bytes = sites_bytes(public);
	for (begun = net_now(); net_now() < begun + 240000;)
		net_pause_since(begun);
	bytes = (sites_bytes(public) - bytes) * 360;
	printf("%llu bytes a day\n", (unsigned long long)bytes);
	ATF_CHECK(bytes <= 10000000 && net_full_mesh(sites->net));
}

TEST(idle_connection_stays_within_budget)
{
	idle(NET_ENCRYPTED);
}

TEST(idle_plain_connection_stays_within_budget)
{
	idle(NET_PLAIN);
}
