/*
 * Draws a network (sites.h), then faults and repairs, while all pods talk to
 * each other. From what it drew, the test knows which pairs have a path, and
 * which is the best. It requires that
 *
 *  - while a path exists, no pod is silent for more than SILENCE,
 *  - the best path is in use BEST after each change, and
 *  - status and doctor tell the truth about it.
 *
 * Hosts 1 and 2 are public, and the others know their addresses. The test runs
 * for SOAK_SECONDS with the seed SOAK_SEED. Without these it makes two changes
 * with a fixed seed, and allows for a busy machine.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/hosts/sites.h"
#include "regress/lib/traffic/traffic.h"

#define HOSTS 5
#define SEEDS 2 /* the public hosts */
#define SILENCE 5000 /* ms */
#define BEST 30000 /* ms */
/* A change lasts at least this many ms, so that its effects can show. */
#define DWELL 5500
#define FAULTS_MAX 3 /* at a time */
#define NARROW 1340 /* MTU of a narrow link */
#define BUSY 3 /* by this factor, the short test allows more time */

struct fault {
	struct uplink *uplink;
	unsigned faults[2];
	unsigned cut;
};

static const char *const access_names[ACCESSES] = {"none", "public", "firewall",
    "NAT", "open NAT", "nested NATs", "random NAT"};

static struct sites *sites;
static struct host *hosts;
static struct fault faults[FAULTS_MAX];
static size_t nfaults;
static unsigned short state[3];
static uint64_t patience, started;
static bool reaches[HOSTS][HOSTS], narrow[HOSTS];
static char out[1 << 14];

static unsigned
draw(unsigned bound)
{
	return (unsigned)nrand48(state) % bound;
}

static double
seconds(void)
{
	return (double)(net_now() - started) / 1000;
}

static void
draw_uplink(struct host *host, bool seed)
{
	enum access four = ACCESS_PUBLIC, six = ACCESS_PUBLIC;
	bool small = draw(5) == 0;
	struct uplink *uplink;

	if (!seed) {
		four = (enum access)draw(ACCESSES);
		six =
		    (enum access)(four == ACCESS_NONE ? 1 + draw(2) : draw(3));
	}
	uplink = sites_uplink(host, four, six);
	narrow[host->number - 1] |= small;
	if (small)
		sites_narrow(uplink, NARROW);
	printf("host%d uplink %d: IPv4 %s, IPv6 %s%s\n", host->number,
	    uplink->number, access_names[four], access_names[six],
	    small ? ", narrow" : "");
}

static void
draw_network(void)
{
	sites = sites_new(NET_ENCRYPTED);
	hosts = sites->net->hosts;
	for (size_t i = 0; i < HOSTS; i++) {
		net_host(sites->net);
		host_option(&hosts[i], "log", "info");
		draw_uplink(&hosts[i], i < SEEDS);
		if (i >= SEEDS && draw(3) == 0)
			draw_uplink(&hosts[i], false);
		for (size_t seed = 0; seed < SEEDS && seed < i; seed++)
			for (size_t six = 0; six < 2; six++)
				host_peer(&hosts[i],
				    sites->uplinks[seed].address[six]);
	}
}

/*
 * What the network allows.
 */

static bool
passes(const struct uplink *a, const struct uplink *b, size_t six, bool udp)
{
	unsigned harmful = FAULT_DEAD | (udp ? FAULT_UDP : 0);

	return a->access[six] != ACCESS_NONE && b->access[six] != ACCESS_NONE &&
	    ((a->faults[six] | b->faults[six]) & harmful) == 0 &&
	    (a->cut & 1u << b->number) == 0 && (b->cut & 1u << a->number) == 0;
}

static bool
can_punch(enum access a, enum access b)
{
	return a == ACCESS_PUBLIC || b == ACCESS_PUBLIC ||
	    (a != ACCESS_RANDOM && b != ACCESS_RANDOM);
}

/* Returns true if UDP, or else TCP, can pass between two hosts. */
static bool
is_possible(size_t a, size_t b, bool udp)
{
	const struct uplink *end = sites->uplinks + sites->count;

	for (const struct uplink *x = sites->uplinks; x < end; x++)
		for (const struct uplink *y = sites->uplinks; y < end; y++)
			for (size_t six = 0; six < 2; six++)
				if (x->host == &hosts[a] &&
				    y->host == &hosts[b] &&
				    passes(x, y, six, udp) &&
				    can_punch(x->access[six], y->access[six]))
					return true;
	return false;
}

/* Only connections to the public hosts count, because only they are certain. */
static bool
is_connected(size_t a, size_t b)
{
	return (a < SEEDS || b < SEEDS) && is_possible(a, b, false);
}

static void
find_paths(void)
{
	bool before[HOSTS][HOSTS];

	memcpy(before, reaches, sizeof(before));
	for (size_t a = 0; a < HOSTS; a++)
		for (size_t b = 0; b < HOSTS; b++)
			reaches[a][b] = a != b && is_connected(a, b);
	for (size_t via = 0; via < HOSTS; via++)
		for (size_t a = 0; a < HOSTS; a++)
			for (size_t b = 0; b < HOSTS; b++)
				reaches[a][b] |= a != b && reaches[a][via] &&
				    reaches[via][b];
	for (size_t a = 0; a < HOSTS; a++)
		for (size_t b = 0; b < HOSTS; b++)
			if (!before[a][b])
				sites_forgive(&hosts[a], &hosts[b]);
}

static bool
is_best(size_t a, size_t b, const char *kind)
{
	bool relay = false;

	if (is_possible(a, b, true))
		return strcmp(kind, "direct") == 0;
	for (size_t seed = 0; seed < SEEDS; seed++)
		relay |= seed != a && seed != b && is_possible(a, seed, true) &&
		    is_possible(seed, b, true);
	return strcmp(kind, "sealed") == 0 ||
	    (!relay && strcmp(kind, "tcp") == 0);
}

static bool
has_random_nat(size_t host)
{
	for (size_t i = 0; i < sites->count; i++)
		if (sites->uplinks[i].host == &hosts[host] &&
		    sites->uplinks[i].access[0] == ACCESS_RANDOM)
			return true;
	return false;
}

static bool
is_true(size_t a, size_t b, enum cause cause)
{
	if (cause == CAUSE_PATH_NAT_HERE || cause == CAUSE_PATH_NAT_THERE)
		return has_random_nat(cause == CAUSE_PATH_NAT_HERE ? a : b);
	if (is_possible(a, b, true))
		return cause == CAUSE_NONE;
	return cause == CAUSE_PATH_BLOCKED || cause == CAUSE_PATH_BROKEN ||
	    cause == CAUSE_PATH_UDP;
}

/*
 * What the daemons make of it.
 */

static void
check_silence(uint64_t *longest)
{
	uint64_t silence;

	for (size_t a = 0; a < HOSTS; a++)
		for (size_t b = 0; b < HOSTS; b++) {
			silence = sites_silence(&hosts[a], &hosts[b]);
			if (!reaches[a][b])
				continue;
			if (silence > *longest)
				*longest = silence;
			if (silence > SILENCE * patience)
				atf_tc_fail(
				    "%.1f s: host%zu has not heard host%zu for %u ms",
				    seconds(), b + 1, a + 1, (unsigned)silence);
		}
}

/* Returns false, with the first wrong path in "out", unless all are best. */
static bool
all_best(void)
{
	struct site_path paths[HOSTS];

	for (size_t a = 0; a < HOSTS; a++) {
		sites_paths(&hosts[a], paths);
		for (size_t b = 0; b < HOSTS; b++) {
			if (!reaches[a][b] ||
			    (is_best(a, b, paths[b].kind) &&
				is_true(a, b, paths[b].cause)))
				continue;
			snprintf(out, sizeof(out),
			    "from host%zu to host%zu it is \"%s\", cause %d",
			    a + 1, b + 1, paths[b].kind, paths[b].cause);
			return false;
		}
	}
	return true;
}

/* Returns true if doctor's report in "out" has this verdict for a check. */
static bool
finds(const char *verdict, const char *check)
{
	char line[32];

	snprintf(line, sizeof(line), "\n%-8s %s ", verdict, check);
	return strstr(out, line) != NULL;
}

static bool
doctor_is_right(size_t a, size_t b)
{
	char command[32];

	snprintf(command, sizeof(command), "doctor host%zu", b + 1);
	host_ctl(&hosts[a], out, sizeof(out), command);
	if (!is_possible(a, b, true))
		return !finds("ok", "udp        packets") &&
		    !finds("ok", "path       direct, overlay");
	return !finds("problem", "udp") && !finds("problem", "path") &&
	    (narrow[a] || narrow[b] || !finds("problem", "mtu"));
}

/* Sends large packets between one pair, and asks doctor about it. */
static void
examine(size_t a, size_t b)
{
	if (!reaches[a][b])
		return;
	NET_WAIT(30,
	    pod_exchanges_tcp(
		sites_pod(&hosts[a]), sites_pod(&hosts[b]), 20000));
	ATF_REQUIRE_MSG(
	    doctor_is_right(a, b), "doctor on host%zu: %s", a + 1, out);
}

/* Watches the effects of a change. */
static void
watch(uint64_t dwell)
{
	uint64_t changed = net_now(), longest = 0, best = 0;

	find_paths();
	do {
		usleep(500000);
		check_silence(&longest);
		/* At first the status may still show the earlier paths. */
		if (net_now() - changed >= dwell && all_best())
			best = net_now();
		if (net_now() - changed > BEST * patience)
			atf_tc_fail(
			    "%.1f s: no best path in time: %s", seconds(), out);
	} while (best == 0);
	printf("\tlongest silence %u ms, best paths within %u ms\n",
	    (unsigned)longest, (unsigned)(best - changed));
	examine(draw(HOSTS), draw(HOSTS));
	check_silence(&longest);
}

static struct fault
draw_fault(void)
{
	static const unsigned kinds[] = {
	    FAULT_DEAD, FAULT_DEAD, FAULT_UDP, FAULT_UDP_IN, FAULT_UDP_OUT};
	struct fault fault = {&sites->uplinks[draw((unsigned)sites->count)]};
	unsigned kind = draw(6), families = 1 + draw(4);

	if (kind == 5)
		fault.cut = 2u << (((unsigned)fault.uplink->number +
				       draw((unsigned)sites->count - 1)) %
				sites->count);
	if (families <= 2 && fault.uplink->access[families - 1] == ACCESS_NONE)
		families = 3;
	for (size_t six = 0; six < 2 && kind < 5; six++)
		fault.faults[six] =
		    families > 2 || families == 1 + six ? kinds[kind] : 0;
	return fault;
}

static void
change(void)
{
	bool repair = draw(FAULTS_MAX) < nfaults;
	size_t i = repair ? draw((unsigned)nfaults) : nfaults;
	struct fault fault = repair ? faults[i] : draw_fault();

	faults[i] = repair ? faults[--nfaults] : fault;
	nfaults += !repair;
	printf("%.1f s: %s of uplink %d (host%d): IPv4 %u, IPv6 %u, cut %#x\n",
	    seconds(), repair ? "repair" : "fault", fault.uplink->number,
	    fault.uplink->host->number, fault.faults[0], fault.faults[1],
	    fault.cut);
	fault.uplink->faults[0] = fault.uplink->faults[1] = fault.uplink->cut =
	    0;
	for (i = 0; i < nfaults; i++) {
		faults[i].uplink->faults[0] |= faults[i].faults[0];
		faults[i].uplink->faults[1] |= faults[i].faults[1];
		faults[i].uplink->cut |= faults[i].cut;
	}
	sites_apply();
}

static bool
all_heard(void)
{
	for (size_t a = 0; a < HOSTS; a++)
		for (size_t b = 0; b < HOSTS; b++)
			if (a != b && sites_heard(&hosts[a], &hosts[b]) == 0)
				return false;
	return true;
}

ATF_TC_WITHOUT_HEAD(random);
ATF_TC_BODY(random, tc)
{
	const char *text = getenv("SOAK_SECONDS"), *given = getenv("SOAK_SEED");
	unsigned length = text != NULL ? (unsigned)atoi(text) : 0;
	unsigned seed = given != NULL ? (unsigned)atoi(given)
	    : length > 0              ? (unsigned)getpid()
				      : 1;

	setvbuf(stdout, NULL, _IOLBF, 0);
	printf("SOAK_SEED=%u\n", seed);
	memcpy(state + 1, &seed, sizeof(seed));
	patience = (length > 0 ? 1 : BUSY) * (uint64_t)net_slowness();
	draw_network();
	sites_start();
	started = net_now();
	for (size_t a = 0; a < HOSTS; a++)
		for (size_t b = 0; b < HOSTS; b++)
			if (a < b)
				sites_talk(&hosts[a], &hosts[b]);
	NET_WAIT(30, all_heard());
	for (size_t seed_host = 0; seed_host < SEEDS; seed_host++)
		NET_WAIT(30,
		    host_connections(&hosts[seed_host], "established", NULL) ==
			HOSTS - 1);
	watch(0);
	for (int i = 0; length > 0 ? seconds() < length : i < 2; i++) {
		change();
		watch(DWELL);
	}
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, random);
	return atf_no_error();
}
