/*
 * Snooping costs no listener its stream. Two nodes snoop, and two twins of them
 * do not. The twins have the same pods, and suffer the same disturbances, so
 * they show what each listener is owed. MULTICAST_SEED and MULTICAST_STEPS
 * choose other runs.
 */
#include <sys/param.h>

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/kube/tenants.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/groups.h"

#define NODES 2
#define PODS 4
#define GROUPS 6
#define MANY 1040 /* more than a host tracks */
#define ROUND_MS 50
/* A listener is owed its stream 2 s after a disturbance, and may lag by 1 s. */
#define GRACE_ROUNDS (2000 / ROUND_MS)
#define LAG_ROUNDS (1000 / ROUND_MS)

enum {
	SNOOPING,
	FLOODING,
	WORLDS
};

static const char *const groups[GROUPS] = {
    "239.1.0.1", "239.1.0.2", "239.1.0.3", "239.1.0.4", "ff05::1", "ff05::2"};

static struct world {
	struct host *nodes[NODES];
	struct member {
		struct pod *pod;
		char name[16];
		int sockets[GROUPS]; /* 0 unless it has joined */
		uint32_t last_rx[GROUPS]; /* the last round */
		int many[MANY / GROUPS_PER_SOCKET];
	} members[PODS];
} worlds[WORLDS];

/* What a step has drawn. */
struct draw {
	size_t pod;
	unsigned choice;
	unsigned toggles[PODS]; /* a bit for each group to join or leave */
};

typedef void disturbance(struct world *, const struct draw *);

static struct kubeapi *api;
static int senders[GROUPS];
static uint32_t rounds, owed_from;
static size_t owed;

/* Returns once the pods' kernels have sent their reports. */
static void
toggle(struct world *world, const struct draw *draw)
{
	for (size_t p = 0; p < PODS; p++)
		for (size_t g = 0; g < GROUPS; g++) {
			int *s = &world->members[p].sockets[g];

			if ((draw->toggles[p] & 1u << g) == 0)
				continue;
			if (*s != 0)
				close(*s);
			*s = *s != 0
			    ? 0
			    : group_join(world->members[p].pod, groups[g]);
		}
	net_run(world->members[0].pod->ns, "ping -qc2 -i0.2 %s >/dev/null",
	    world->members[0].pod->address);
}

static void
change_policy(struct world *world, const struct draw *draw)
{
	const char *name = world->members[draw->pod].name;

	objects_delete(kubeapi_objects(api), "networkpolicies", "tv", name);
	tenants_deny(api, name, draw->choice % 2 ? "Admin" : "Baseline");
	if (draw->choice % 3 > 0)
		tenants_policy(api, "tv", name,
		    draw->choice % 3 == 1 ? "'policyTypes':['Egress']"
					  : "'policyTypes':['Ingress']");
	NET_WAIT(!pod_pings(world->members[draw->pod].pod,
	    world->members[(draw->pod + 1) % PODS].pod, 56));
	toggle(world, draw);
}

static void
set_firewall(struct world *world, const struct draw *draw, const char *rule)
{
	net_run(world->members[draw->pod].pod->host->ns,
	    "nft 'table inet firewall; delete table inet firewall; "
	    "table inet firewall { chain c { type filter hook forward "
	    "priority 0; %s; }; }'",
	    rule);
}

static void
change_firewall(struct world *world, const struct draw *draw)
{
	static const char *const rules[] = {"ip saddr != 10.32.0.0/16 drop",
	    "meta l4proto != { tcp, udp, icmp } drop", "ip6 nexthdr 0 drop"};

	set_firewall(world, draw, rules[draw->choice % 3]);
	toggle(world, draw);
}

static void
close_firewall_briefly(struct world *world, const struct draw *draw)
{
	set_firewall(world, draw, "drop");
	toggle(world, draw);
	set_firewall(world, draw, "accept");
}

static void
overload(struct world *world, const struct draw *draw)
{
	struct pod *pod = world->members[draw->pod].pod;
	const pid_t engine = host_process(pod->host, "engine");

	kill(engine, SIGSTOP);
	for (size_t p = 0; p < PODS; p++)
		if (world->members[p].pod->host == pod->host)
			group_flood(world->members[p].pod, 1500, 10);
	toggle(world, draw);
	kill(engine, SIGCONT);
}

static void
move_port(struct world *world, const struct draw *draw)
{
	struct member *member = &world->members[draw->pod];

	toggle(world, draw);
	group_move_port(
	    member->pod, world->nodes[member->pod->host == world->nodes[0]]);
	tenants_pod(api, member->pod, "tv", member->name);
}

/* The range has most of the groups that get a stream. */
static void
join_or_leave_many(struct world *world, const struct draw *draw)
{
	struct member *member = &world->members[draw->pod];

	if (member->many[0] == 0)
		group_join_many(member->pod, groups[1],
		    draw->choice % 4 == 0 ? MANY : 1000, member->many);
	else
		for (size_t i = 0; i < MANY / GROUPS_PER_SOCKET; i++) {
			if (member->many[i] != 0)
				close(member->many[i]);
			member->many[i] = 0;
		}
	toggle(world, draw);
}

static void
restart(struct world *world, const struct draw *draw)
{
	struct host *node = world->members[draw->pod].pod->host;

	host_kill(node, draw->choice % 2 ? SIGTERM : SIGKILL);
	toggle(world, draw);
	host_start(node);
	NET_WAIT(host_connected(node, &node->net->hosts[1]));
}

static void
stream_round(void)
{
	const uint32_t lag = LAG_ROUNDS * (uint32_t)net_slowness();

	rounds++;
	for (size_t g = 0; g < GROUPS; g++)
		send(senders[g], &rounds, sizeof(rounds), 0);
	usleep(ROUND_MS * 1000);
	for (size_t i = 0; i < (size_t)PODS * GROUPS; i++) {
		const size_t p = i / GROUPS, g = i % GROUPS;
		uint32_t *last_rx[WORLDS];

		for (size_t w = 0; w < WORLDS; w++) {
			struct member *member = &worlds[w].members[p];

			last_rx[w] = &member->last_rx[g];
			while (member->sockets[g] != 0 &&
			    recv(member->sockets[g], last_rx[w], sizeof(rounds),
				MSG_DONTWAIT) > 0)
				owed += w == FLOODING;
		}
		ATF_REQUIRE_MSG(*last_rx[FLOODING] <=
			MAX(*last_rx[SNOOPING], owed_from) + lag,
		    "pod %zu has not heard %s since round %u, but its twin in round %u",
		    p, groups[g], *last_rx[SNOOPING], *last_rx[FLOODING]);
	}
}

static bool
is_learning(void)
{
	static char out[1 << 18];

	host_ctl(worlds[SNOOPING].nodes[0], out, sizeof(out), "multicast list");
	return strstr(out, "is learning") != NULL;
}

/* A firewall can make a probe last, so do not wait for more than one. */
static void
stream_until_pruned(void)
{
	owed_from = rounds + GRACE_ROUNDS;
	for (int second = 0; second < 4 || (second < 13 && is_learning());
	    second++)
		for (int i = 0; i < 1000 / ROUND_MS; i++)
			stream_round();
	for (int i = 0; i < 2 * LAG_ROUNDS; i++)
		stream_round();
}

static struct host *
start_node(struct net *net, bool snooping)
{
	struct host *node = tenants_node(api, net);

	host_option(node, "multicast-snooping", snooping ? "yes" : "no");
	host_start(node);
	return node;
}

/* Each version of IGMP and MLD is used by some pod. */
static void
begin(unsigned versions)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct pod *source;

	api = kubeapi_new(net_host(net));
	objects_define_tiers(kubeapi_objects(api), true);
	group_prepare(source = net_pod(start_node(net, true), 1376));
	for (size_t w = 0; w < WORLDS; w++) {
		for (size_t n = 0; n < NODES; n++)
			worlds[w].nodes[n] = start_node(net, w == SNOOPING);
		for (size_t p = 0; p < PODS; p++) {
			struct member *member = &worlds[w].members[p];

			member->pod = net_pod(worlds[w].nodes[p % NODES], 1376);
			snprintf(member->name, sizeof(member->name), "pod%d",
			    member->pod->number);
			tenants_pod(api, member->pod, "tv", member->name);
			group_prepare(member->pod);
			net_run(member->pod->ns,
			    "sysctl -qw net.ipv4.conf.eth0.force_igmp_version=%zu "
			    "net.ipv6.conf.eth0.force_mld_version=%zu",
			    1 + (versions + p) % 3, 1 + (versions + p / 2) % 2);
			NET_WAIT(pod_pings(source, member->pod, 56));
		}
	}
	for (size_t g = 0; g < GROUPS; g++)
		senders[g] = group_sender(source, groups[g]);
	NET_WAIT(!is_learning());
}

static unsigned
variable(const char *name, unsigned otherwise)
{
	return getenv(name) != NULL ? (unsigned)strtoul(getenv(name), NULL, 10)
				    : otherwise;
}

TEST_WITH(listeners_get_what_they_get_without_snooping, "timeout", "3600")
{
	static struct {
		const char *name;
		disturbance *run;
	} deck[] = {{"joins and leaves", toggle}, {"policy", change_policy},
	    {"firewall", change_firewall}, {"outage", close_firewall_briefly},
	    {"overload", overload}, {"move", move_port},
	    {"many groups", join_or_leave_many}, {"restart", restart}};
	const unsigned kinds = sizeof(deck) / sizeof(deck[0]);
	const unsigned steps = variable("MULTICAST_STEPS", kinds);
	unsigned seed = variable("MULTICAST_SEED", 1), drawn = 0;

	begin((unsigned)rand_r(&seed) % 6);
	for (unsigned step = 0; step < steps; step++) {
		struct draw draw = {
		    (size_t)rand_r(&seed) % PODS, (unsigned)rand_r(&seed)};
		unsigned kind;

		/* Each kind comes once before any comes again. */
		if (step % kinds == 0)
			drawn = 0;
		while (drawn & 1u << (kind = (unsigned)rand_r(&seed) % kinds))
			continue;
		drawn |= 1u << kind;
		for (size_t p = 0; p < PODS; p++)
			draw.toggles[p] = (unsigned)rand_r(&seed);
		printf("round %u: %s, pod %zu, choice %u\n", rounds,
		    deck[kind].name, draw.pod, draw.choice % 12);
		deck[kind].run(&worlds[FLOODING], &draw);
		deck[kind].run(&worlds[SNOOPING], &draw);
		stream_until_pruned();
		for (size_t w = 0; w < WORLDS; w++)
			set_firewall(&worlds[w], &draw, "accept");
	}
	printf("%zu datagrams were owed\n", owed);
	ATF_CHECK(owed > rounds);
	ATF_CHECK(host_counter(&worlds[0].nodes[0]->net->hosts[1],
		      "multicast.pruned") > 0);
}
