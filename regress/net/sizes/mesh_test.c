/* One daemon with as many peers as it can hold, played or remembered. */
#include <signal.h>
#include <time.h>
#include <unistd.h>

#include "regress/lib/clients/member.h"
#include "regress/lib/hosts/pair.h"
#include "regress/lib/traffic/groups.h"
#include "regress/net/sizes/sizes_fixture.h"

#define DIALLERS 16

static struct member members[512 + 1];
static size_t limit; /* of connections */

/* Returns false if the daemon turns the peer away, as when it is busy. */
static bool
join(struct host *hub, size_t i)
{
	struct member *member = &members[i];
	char source[16];
	uint8_t reason;

	snprintf(source, sizeof(source), "10.78.%zu.%zu", i / 250, 1 + i % 250);
	member->peer_id = UINT64_C(0x5a0000010000) + i;
	if (member_begin(member, hub + 1, hub, source) &&
	    member_end(member, &reason))
		return true;
	close(member->fd);
	member->fd = -1;
	return false;
}

/* Several processes dial, so that no peer times out before the last is in. */
static void
check_connections(struct host *hub)
{
	pid_t diallers[DIALLERS];

	for (size_t k = 0; k < DIALLERS; k++) {
		if ((diallers[k] = net_fork()) != 0)
			continue;
		for (size_t i = k; i < limit; i += DIALLERS)
			while (!join(hub, i))
				net_pause();
		pause();
	}
	NET_WAIT(
	    count_printed(hub, "peer connections", " pending ") == (long)limit);
	join(hub, limit);
	NET_WAIT(host_log_has(hub, "connection limit reached"));
	close(members[limit].fd);
	for (size_t k = 0; k < DIALLERS; k++)
		kill(diallers[k], SIGKILL);
}

/* The peers prove the password, but send no packets, and so stay pending. */
static void
fill_connections(size_t n, bool is_default)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *hub = net_host(net), *from = net_host(net);

	limit = n;
	if (!is_default)
		host_option(hub, "connection-limit", "%zu", n);
	member_stretch(members, NET_PASSWORD);
	for (size_t i = 1; i <= limit; i++)
		memcpy(members[i].prs, members[0].prs, MEMBER_KEY);
	net_run(from->ns, "ip route add local 10.78.0.0/16 dev lo");
	net_run(hub->ns, "ip route add 10.78.0.0/16 via %s", from->address);
	host_start(hub);
	check_twice(hub, check_connections);
}

TEST(host_takes_200_connections)
{
	fill_connections(200, true);
}

TEST(host_takes_512_connections_with_the_setting)
{
	fill_connections(512, false);
}

#define PEER_ID "5a:00:00:01:%02x:%02x"
#define PEER_ID_OF_I "i / 256, i % 256"

static struct pair pair;

static void
check_keys(struct host *host)
{
	pair_require(&pair);
	ATF_CHECK_EQ(4095, count_printed(host, "peer keys", "5a:00:00:01:"));
	ATF_CHECK_EQ(1, count_printed(host, "peer keys", pair.b->name));
}

TEST(new_host_replaces_one_of_4096_old_keys)
{
	pair = pair_new(NET_ENCRYPTED);
	write_lines(pair.a, "state/hosts", 4096,
	    "\"" PEER_ID " %064d 1700000000 old%d\\n\", " PEER_ID_OF_I
	    ", i + 1, i");
	host_option(pair.a, "strict-keys", "yes");
	host_start(pair.a);
	host_start(pair.b);
	NET_WAIT(host_has_cause(pair.a, CAUSE_HOST_KEY));
	ATF_CHECK_EQ(4096, count_printed(pair.a, "peer keys", "5a:00:00:01:"));
	host_stop(pair.b);
	host_stop(pair.a);
	host_option(pair.a, "strict-keys", "no");
	pair_start(&pair, PAIR_MTU);
	check_twice(pair.a, check_keys);
}

static void
check_absent_peers(struct host *host)
{
	pair_require(&pair);
	ATF_CHECK_EQ(1024, count_printed(host, "peer targets", "10\\.79\\."));
	NET_WAIT(net_try(host->ns,
		     "cd %s/state && grep -q %s address-book && "
		     "test $(grep -c :6783 address-book) = 1024",
		     host->directory, pair.b->name) == 0);
}

/* A new engine gets all these lists at once. No route leads to those hosts. */
TEST(full_lists_of_targets_addresses_and_evictions_do_no_harm)
{
	pair = pair_new(NET_ENCRYPTED);
	write_lines(pair.a, "state/hosts", 4000,
	    "\"" PEER_ID " evicted 1700000000 old%d\\n\", " PEER_ID_OF_I ", i");
	write_lines(pair.a, "state/targets", 1024,
	    "\"10.79.%d.%d\\n\", i / 250, 1 + i % 250");
	write_lines(pair.a, "state/address-book", 1, "\"\\n\"");
	write_lines(pair.a, "state/address-book", 1024,
	    "\"5a:00:00:02:%02x:%02x 10.80.%d.%d:6783\\n\", " PEER_ID_OF_I
	    ", i / 250, 1 + i % 250");
	write_lines(pair.a, "state/address-book", 1, "\"joined\\n\"");
	pair_start(&pair, PAIR_MTU);
	check_twice(pair.a, check_absent_peers);
}

/* Returns for how many hosts the leader would wait. It names only some. */
static long
count_awaited(struct host *leader)
{
	return filter_printed(leader, "password status --mesh 2>&1",
	    "sed -n 's/.*take part: //p' | "
	    "awk '{ n = gsub(/5a:00:00:01:/, \"\"); sub(/.* and /, \"\"); print n + $1 }'");
}

static void
check_64_awaited(struct host *reporter)
{
	pair_require(&pair);
	ATF_CHECK_EQ(64, count_awaited(pair.a));
}

/* Host b lost 100 neighbours 23 hours ago, and 10 others 25 hours ago. */
TEST(leader_learns_of_64_absent_neighbours)
{
	const long long now = time(NULL);
	char line[128];
	uint8_t reason;

	pair = pair_new(NET_ENCRYPTED);
	snprintf(line, sizeof(line),
	    "\"%s %%s\\n\", 0, i, i < 10 ? \"%lld\" : \"%lld\"", PEER_ID,
	    now - 25 * 3600LL, now - 23 * 3600LL);
	write_lines(pair.b, "state/members", 110, line);
	pair_start(&pair, PAIR_MTU);
	check_twice(pair.b, check_64_awaited);
	ATF_CHECK(!says(pair.a, "peer keys", "5a:00:00:01:00:09"));
	CHECK_HAS(printed, "5a:00:00:01:00:0a");

	/* The first of them returns, and makes room for the 65th. */
	member_stretch(members, NET_PASSWORD);
	members->peer_id = UINT64_C(0x5a000001000a);
	ATF_REQUIRE(member_begin(members, net_host(pair.net), pair.b, "") &&
	    member_end(members, &reason));
	NET_WAIT(count_awaited(pair.a) == 65);
	require_intact(pair.a);
	require_intact(pair.b);
}

static void
check_groups(struct host *host)
{
	NET_WAIT(host_counter(host, "multicast.groups") == 1024 &&
	    host_counter(pair.b, "multicast.flooded") == 0 &&
	    count_printed(pair.b, "multicast list", "239\\.2\\.") == 1024);
}

TEST(host_gets_all_multicast_beyond_1024_groups)
{
	int sockets[1024 / GROUPS_PER_SOCKET + 1];

	pair = pair_new(NET_ENCRYPTED);
	host_option(pair.a, "multicast-snooping", "yes");
	host_option(pair.b, "multicast-snooping", "yes");
	pair_start(&pair, PAIR_MTU);
	net_run(pair.x->ns, "ip route add 224.0.0.0/4 dev eth0");
	group_join_many(pair.x, "239.2.0.1", 1024, sockets);
	check_twice(pair.a, check_groups);
	group_join(pair.x, "239.3.0.1");
	NET_WAIT(host_counter(pair.b, "multicast.flooded") == 1);
	require_intact(pair.a);
}

/* Host 1 has 66 neighbours that own addresses, and removes the last. */
TEST(peer_remove_works_with_more_hosts_than_it_asks)
{
	struct net *net = net_new(NET_PLAIN);
	struct host *hub = net->hosts, *dead = hub + 66;

	for (struct host *host = hub; host <= dead; host++) {
		host_option(net_host(net), "ipalloc-range", "10.32.0.0/16");
		host_option(host, "ipalloc-init",
		    host == hub ? "consensus=1" : "observer");
		host_option(host, "discovery", "no");
		host_option(host, "fast-path", "no");
		host_option(host, "health-check", "no");
		if (host != hub)
			host_peer(host, hub->address);
		host_start(host);
		NET_WAIT(weavectl_format(host, "ip claim pod 10.32.%d.1/16",
			     host->number) == 0);
	}
	host_kill(dead, SIGKILL);
	NET_WAIT(weavectl_format(hub, "peer remove --yes %s", dead->name) == 0);
	NET_WAIT(says(dead - 1, "ip owners", hub->name) &&
	    strstr(printed, dead->name) == NULL);
	require_intact(hub);
}
