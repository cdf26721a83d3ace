/*
 * Draws a network (sites.h), then faults and repairs, while all pods talk to
 * each other. From what it drew, the test knows which pairs have a path, and
 * which is the best. It requires that
 *
 *  - while a path exists, no pod is silent for more than SILENCE,
 *  - the best kind of path is in use BEST after each change,
 *  - after STABLE no direct path is much slower than the fastest, each has
 *    the right MTU, and hosts are back on the uplinks that they used at first,
 *  - where the direct path is clean, no other host gets the pods' packets,
 *  - a clean path that never failed is left only for a much faster one, and
 *  - status and doctor tell the truth.
 *
 * Hosts 1 and 2 are public, and the others know their addresses. The links of
 * the others may be slow or lossy, and two of them may join another VPN. The
 * test runs for SOAK_SECONDS with the seed SOAK_SEED. Without these it makes
 * two changes with a fixed seed, and requires only recovery, because a busy
 * machine distorts all times.
 */
#include <sys/param.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/hosts/pair.h"
#include "regress/lib/hosts/sites.h"
#include "regress/lib/test.h"

#define HOSTS 5
#define SEEDS 2 /* the public hosts */
#define SILENCE 5000 /* ms, but see most_silence() */
#define BEST 30000 /* ms */
#define STABLE 60000 /* ms */
#define NOISE 40 /* ms that this machine may add to the delay of a path */
#define RECENT 4000 /* ms; less than DWELL */
#define NEVER 100000 /* the delay of a path that does not exist, ms */
/* A change lasts at least this many ms, so that its effects can show. */
#define DWELL 5500
#define FAULTS_MAX 3 /* at a time */
#define NARROW 1340 /* MTU of a narrow link */
#define VPN_MTU 1280
/* stands for the VPN in place of an uplink's number */
#define VPN SITES_UPLINKS
#define BUSY 3 /* by this factor, the short test allows more time */

struct fault {
	struct uplink *uplink;
	unsigned faults[2];
	unsigned cut;
};

/* The links that a direct path uses at both ends, and its family. */
struct path {
	int links[2]; /* 0 unless the path is direct */
	size_t six;
};

/* What has become of the path between two hosts. */
struct history {
	struct path first; /* the way before any fault, if there was one */
	struct path last;
	unsigned links; /* bit N: the path has ever used uplink N */
	bool connected; /* it began as a connection, not as a shortcut */
	bool failed;
	uint64_t fast; /* when its delay was last right */
};

static const struct wire_shape shapes[] = {
    {0}, {0}, {3}, {100}, {3, 5}, {10, 1, 2000, 100}, {50, 0, 256, 4000}};

static const char *const access_names[ACCESSES] = {"none", "public", "firewall",
    "NAT", "open NAT", "nested NATs", "random NAT"};

static struct sites *sites;
static struct host *hosts;
static struct fault faults[FAULTS_MAX];
static size_t nfaults;
static unsigned short state[3];
static uint64_t timeout, started;
static bool reaches[HOSTS][HOSTS], narrow[HOSTS];
static unsigned narrow_links, nchanges; /* bit N: uplink N is narrow */
static struct history histories[HOSTS][HOSTS];
static struct site_path paths[HOSTS][HOSTS];
static struct {
	size_t ends[2];
	struct wire_shape *shape; /* NULL if there is no VPN */
	bool up;
} vpn;
static bool timed;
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
	size_t shape = seed ? 0 : draw(sizeof(shapes) / sizeof(shapes[0]));
	struct uplink *uplink;

	if (!seed) {
		four = (enum access)draw(ACCESSES);
		six =
		    (enum access)(four == ACCESS_NONE ? 1 + draw(2) : draw(3));
	}
	sites->wired = shape != 0;
	uplink = sites_uplink(host, four, six);
	if (shape != 0)
		*uplink->shape = shapes[shape];
	narrow[host->number - 1] |= small;
	narrow_links |= (unsigned)small << uplink->number;
	if (small)
		sites_narrow(uplink, NARROW);
	printf(
	    "host%d uplink %d: IPv4 %s, IPv6 %s%s, %u ms, %u %% loss, %u kbit/s\n",
	    host->number, uplink->number, access_names[four], access_names[six],
	    small ? ", narrow" : "", shapes[shape].delay, shapes[shape].loss,
	    shapes[shape].rate);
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
	if (draw(3) == 0)
		return;
	vpn.ends[0] = SEEDS + draw(HOSTS - SEEDS - 1);
	vpn.ends[1] = HOSTS - 1;
	vpn.shape =
	    sites_vpn(&hosts[vpn.ends[0]], &hosts[vpn.ends[1]], VPN_MTU);
	vpn.shape->delay = draw(2) * 150;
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

static struct wire_shape
shape_of(int link)
{
	const struct wire_shape *shape =
	    link == VPN ? vpn.shape : sites->uplinks[link - 1].shape;

	return shape == NULL ? shapes[0] : *shape;
}

static unsigned
delay_of(struct path path)
{
	return shape_of(path.links[0]).delay +
	    (path.links[0] == VPN ? 0 : shape_of(path.links[1]).delay);
}

static bool
has_vpn(size_t a, size_t b)
{
	return vpn.up && MIN(a, b) == vpn.ends[0] && MAX(a, b) == vpn.ends[1];
}

/* Returns the delay of the fastest direct way for UDP, or else TCP, in ms. */
static unsigned
least_delay(size_t a, size_t b, bool udp)
{
	const struct uplink *end = sites->uplinks + sites->count;
	unsigned least = has_vpn(a, b) ? vpn.shape->delay : NEVER;

	for (const struct uplink *x = sites->uplinks; x < end; x++)
		for (const struct uplink *y = sites->uplinks; y < end; y++)
			for (size_t six = 0; six < 2; six++)
				if (x->host == &hosts[a] &&
				    y->host == &hosts[b] &&
				    passes(x, y, six, udp) &&
				    can_punch(x->access[six], y->access[six]))
					least = MIN(least,
					    delay_of((struct path){
						{x->number, y->number}}));
	return least;
}

static bool
is_possible(size_t a, size_t b, bool udp)
{
	return least_delay(a, b, udp) != NEVER;
}

/* Returns the delay through the slowest relay, or NEVER. */
static unsigned
relay_delay(size_t a, size_t b)
{
	unsigned found = NEVER, delay;

	for (size_t via = 0; via < HOSTS; via++) {
		delay = least_delay(a, via, true) + least_delay(via, b, true);
		if (via != a && via != b && delay < NEVER &&
		    (found == NEVER || delay > found))
			found = delay;
	}
	return found;
}

/*
 * Returns how long the host may be silent after a fault, ms. Waits follow the
 * round trip, and the packets of examine() may just have filled a queue.
 */
static unsigned
most_silence(size_t host)
{
	unsigned most = SILENCE;
	struct wire_shape shape;

	for (size_t i = 0; i < sites->count; i++) {
		shape = shape_of(sites->uplinks[i].number);
		if (sites->uplinks[i].host == &hosts[host] &&
		    (shape.loss > 0 || shape.rate > 0 || shape.delay > 50))
			most = MAX(most, 2 * SILENCE + shape.queue);
	}
	return most;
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
			if (!before[a][b] || !reaches[a][b]) {
				sites_forgive(&hosts[a], &hosts[b]);
				histories[a][b].failed |= before[a][b];
			}
}

/* Returns true if there is a direct path, and neither uplink is lossy. */
static bool
is_clean(size_t a, size_t b)
{
	for (size_t i = 0; i < sites->count; i++)
		if ((sites->uplinks[i].host == &hosts[a] ||
			sites->uplinks[i].host == &hosts[b]) &&
		    shape_of(sites->uplinks[i].number).loss > 0)
			return false;
	return is_possible(a, b, true);
}

static bool
is_best(size_t a, size_t b)
{
	const char *kind = paths[a][b].kind;
	bool relay = false;

	if (paths[a][b].cause == CAUSE_PATH_SLOW)
		return !is_clean(a, b);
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
	if (cause == CAUSE_PATH_NAT_EITHER)
		return has_random_nat(a) || has_random_nat(b);
	if (cause == CAUSE_PATH_NAT_HERE || cause == CAUSE_PATH_NAT_THERE)
		return has_random_nat(cause == CAUSE_PATH_NAT_HERE ? a : b);
	if (is_possible(a, b, true))
		return cause == CAUSE_NONE || cause == CAUSE_PATH_SLOW;
	return cause == CAUSE_PATH_BLOCKED || cause == CAUSE_PATH_BROKEN ||
	    cause == CAUSE_PATH_UDP;
}

/*
 * What the daemons make of it.
 */

/* A relay notices at its own pace that it has lost the same host. */
static unsigned
allowed_silence(size_t a, size_t b)
{
	unsigned most = MAX(most_silence(a), most_silence(b));

	for (size_t via = 0; via < HOSTS && !is_possible(a, b, true); via++)
		if (!is_possible(a, via, true) || !is_possible(via, b, true))
			most = MAX(most, most_silence(via));
	return most;
}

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
			if (timed && silence > timeout * allowed_silence(a, b))
				atf_tc_fail(
				    "%.1f s: host%zu has not heard host%zu for %u ms",
				    seconds(), b + 1, a + 1, (unsigned)silence);
		}
}

/* Returns the link that has this address of a host, or 0. */
static int
link_at(const char *address)
{
	if (strncmp(address, "100.64.", 7) == 0)
		return VPN;
	if (address[0] == '[')
		return (int)strtol(strchr(address, ':') + 1, NULL, 10);
	return address[0] == '\0'
	    ? 0
	    : (int)strtol(strchr(strchr(address, '.') + 1, '.') + 1, NULL, 10);
}

static struct path
path_of(size_t a, size_t b)
{
	struct path path = {
	    {link_at(paths[b][a].address), link_at(paths[a][b].address)},
	    paths[a][b].address[0] == '['};

	/* The two ends may be in the middle of a move. */
	if (path.links[0] == 0 || path.links[1] == 0 ||
	    (path.links[0] == VPN) != (path.links[1] == VPN) ||
	    path.six != (paths[b][a].address[0] == '['))
		return (struct path){0};
	return path;
}

static bool
same_links(struct path x, struct path y)
{
	return x.links[0] == y.links[0] && x.links[1] == y.links[1];
}

static bool
is_faster(unsigned delay, unsigned than)
{
	return 2 * delay < than;
}

static int
mtu_of(struct path path)
{
	int mtu = path.links[0] == VPN ? VPN_MTU : 1500;

	if (path.links[0] != VPN &&
	    (narrow_links & (1u << path.links[0] | 1u << path.links[1])))
		mtu = NARROW;
	return mtu - (path.six ? 106 : 86);
}

/* Returns true if the first way works, and is not slower than the present. */
static bool
should_return(const struct history *history, struct path path)
{
	const int *links = history->first.links;

	return links[0] != 0 && links[0] != VPN &&
	    !same_links(path, history->first) &&
	    passes(&sites->uplinks[links[0] - 1], &sites->uplinks[links[1] - 1],
		history->first.six, true) &&
	    shape_of(links[0]).loss + shape_of(links[1]).loss == 0 &&
	    delay_of(history->first) <= delay_of(path);
}

/*
 * Returns what is wrong with a path after it has had time to settle, or NULL. A
 * shortcut tries only one relay, and each hop may be twice too slow.
 */
static const char *
unsettled(size_t a, size_t b)
{
	unsigned direct = least_delay(a, b, true);
	unsigned best = direct != NEVER && paths[a][b].cause != CAUSE_PATH_SLOW
	    ? direct
	    : 2 * relay_delay(a, b);
	struct path path = path_of(a, b);

	/* A busy machine delays some pair at most times, but none for long. */
	if (sites_delay(&hosts[a], &hosts[b]) <= 2 * best + NOISE * timeout)
		histories[a][b].fast = net_now();
	if (timed && net_now() > histories[a][b].fast + RECENT)
		return "is much slower than the best";
	if (path.links[0] != 0 && paths[a][b].mtu != mtu_of(path))
		return "has the wrong MTU";
	if (path.links[0] != 0 && should_return(&histories[a][b], path))
		return "has not returned";
	return NULL;
}

/*
 * Returns true if one of the host's targets may not answer. The host cannot
 * tell that it is connected to the same peer at another address.
 */
static bool
may_miss_target(size_t a)
{
	for (size_t i = 0; i < sites->count; i++)
		for (size_t seed = 0; seed < SEEDS && seed < a; seed++)
			for (size_t six = 0; six < 2; six++)
				if (sites->uplinks[i].host == &hosts[a] &&
				    !passes(&sites->uplinks[i],
					&sites->uplinks[seed], six, false))
					return true;
	return false;
}

/*
 * Marks the warnings that the host must show, and those that it may. A lost
 * peer that has dialled this host is shown only for a while.
 */
static void
expect_warnings(size_t a, bool must[CAUSE_MAX], bool may[CAUSE_MAX])
{
	may[CAUSE_NOT_ESTABLISHED] = may_miss_target(a);
	for (size_t b = 0; b < HOSTS; b++) {
		const struct site_path *path = &paths[a][b];

		if (b != a && !reaches[a][b]) {
			must[CAUSE_NOT_ESTABLISHED] |=
			    b < SEEDS && b < a && path->kind[0] == '\0';
			may[CAUSE_NOT_ESTABLISHED] = may[CAUSE_NO_PATH] = true;
		}
		must[CAUSE_BY_TCP] |= strcmp(path->kind, "tcp") == 0;
		may[CAUSE_PATH_NARROW] |= strcmp(path->kind, "direct") != 0 &&
		    (narrow[a] || narrow[b] || has_vpn(a, b));
		must[CAUSE_PATH_NARROW] |= strcmp(path->kind, "direct") == 0 &&
		    path->mtu < PAIR_MTU &&
		    host_connected(&hosts[a], &hosts[b]);
	}
}

/* Returns true if the host warns of all that is wrong, and of nothing else. */
static bool
warns_rightly(size_t a)
{
	bool must[CAUSE_MAX] = {0}, may[CAUSE_MAX] = {0}, seen[CAUSE_MAX] = {0};
	json_t *root = host_show(&hosts[a], "status"), *row;
	const char *severity, *text, *peer;
	int number;
	size_t i;

	out[0] = '\0';
	expect_warnings(a, must, may);
	json_array_foreach(json_object_get(root, "Findings"), i, row) {
		ATF_REQUIRE(json_unpack(row, "{s:i, s:s, s:s, s:s}", "Number",
				&number, "Severity", &severity, "Text", &text,
				"Peer", &peer) == 0);
		if (strcmp(severity, "warning") != 0)
			continue;
		seen[number] = true;
		if (!must[number] && !may[number])
			snprintf(out, sizeof(out), "host%zu warns: %s %s",
			    a + 1, peer, text);
	}
	json_decref(root);
	for (i = 0; i < CAUSE_MAX; i++)
		if (must[i] && !seen[i])
			snprintf(out, sizeof(out), "host%zu lacks warning %zu",
			    a + 1, i);
	return out[0] == '\0';
}

/* Fails if a path that never failed has moved without a good reason. */
static void
check_history(size_t a, size_t b)
{
	struct history *history = &histories[a][b];
	struct path path = path_of(a, b), last = history->last;

	/* A new connection takes the place of a shortcut. */
	if (!history->failed && last.links[0] != 0 && !history->connected &&
	    (!same_links(path, last) || path.six != last.six))
		history->failed =
		    host_connections(&hosts[a], "established", &hosts[b]) +
			host_connections(&hosts[a], "pending", &hosts[b]) >
		    0;
	if (!history->failed && last.links[0] != 0 &&
	    shape_of(last.links[0]).loss + shape_of(last.links[1]).loss == 0 &&
	    (path.links[0] == 0
		    ? strcmp(paths[a][b].kind, "direct") != 0
		    : (!same_links(path, last) || path.six != last.six) &&
			!is_faster(delay_of(path), delay_of(last))))
		atf_tc_fail("%.1f s: host%zu has left its path to host%zu for "
			    "\"%s\" %s",
		    seconds(), a + 1, b + 1, paths[a][b].kind,
		    paths[a][b].address);
	if (path.links[0] == 0)
		return;
	history->last = path;
	history->links |= 1u << path.links[0] | 1u << path.links[1];
	if (nchanges == 0) {
		history->first = path;
		history->connected = host_connected(&hosts[a], &hosts[b]);
	}
}

/*
 * Returns the time within which all paths must be right, with a wrong one in
 * "out", or 0 if they are.
 */
static uint64_t
evaluate_paths(bool settling)
{
	uint64_t limit = 0;
	const char *wrong;

	for (size_t a = 0; a < HOSTS; a++)
		sites_paths(&hosts[a], paths[a]);
	for (size_t a = 0; a < HOSTS; a++)
		for (size_t b = 0; b < HOSTS && limit != BEST; b++) {
			if (!reaches[a][b])
				continue;
			if (timed && !settling)
				check_history(a, b);
			if (!is_best(a, b) ||
			    !is_true(a, b, paths[a][b].cause)) {
				wrong = "is not of the best kind";
				limit = BEST;
			} else if ((wrong = unsettled(a, b)) != NULL)
				limit = STABLE;
			else
				continue;
			snprintf(out, sizeof(out),
			    "the path from host%zu to host%zu %s: \"%s\" %s, "
			    "cause %d, MTU %d, %u ms",
			    a + 1, b + 1, wrong, paths[a][b].kind,
			    paths[a][b].address, paths[a][b].cause,
			    paths[a][b].mtu,
			    (unsigned)sites_delay(&hosts[a], &hosts[b]));
		}
	for (size_t a = 0; a < HOSTS && limit == 0; a++)
		if (!warns_rightly(a))
			limit = STABLE;
	return limit;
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
	    (narrow[a] || narrow[b] || has_vpn(a, b) ||
		paths[a][b].cause == CAUSE_PATH_SLOW ||
		!finds("problem", "mtu"));
}

/* Returns true if a ping of an unusual size passes, unseen by other hosts. */
static bool
pings_directly(size_t a, size_t b)
{
	bool direct;

	for (size_t via = 0; via < HOSTS; via++)
		if (via != a && via != b)
			net_run(hosts[via].ns,
			    "nft 'table inet seen; delete table inet seen; "
			    "table inet seen { chain c { type filter hook input priority 0; "
			    "udp length 780-880 counter; }; }'");
	direct = pod_pings(sites_pod(&hosts[a]), sites_pod(&hosts[b]), 700);
	for (size_t via = 0; via < HOSTS; via++)
		if (via != a && via != b)
			direct &=
			    net_try(hosts[via].ns,
				"nft list table inet seen | grep -q 'packets 0 '") ==
			    0;
	return direct;
}

/* Sends large packets between one pair, and asks doctor about it. */
static void
examine(size_t a, size_t b)
{
	if (!reaches[a][b])
		return;
	NET_WAIT(pod_exchanges_tcp(
	    sites_pod(&hosts[a]), sites_pod(&hosts[b]), 20000));
	if (!timed)
		NET_WAIT(doctor_is_right(a, b));
	else
		ATF_REQUIRE_MSG(
		    doctor_is_right(a, b), "doctor on host%zu: %s", a + 1, out);
}

/* Watches the effects of a change. */
static void
watch(uint64_t dwell)
{
	uint64_t changed = net_now(), longest = 0, best = 0, limit;

	find_paths();
	do {
		usleep(500000);
		check_silence(&longest);
		limit = evaluate_paths(nchanges == 0);
		/* At first the status may still show the earlier paths. */
		if (limit == 0 && net_now() - changed >= dwell)
			best = net_now();
		if (limit != 0 &&
		    net_now() - changed > (timed ? limit : STABLE) * timeout)
			atf_tc_fail("%.1f s: %s", seconds(), out);
	} while (best == 0);
	printf("\tlongest silence %u ms, best paths within %u ms\n",
	    (unsigned)longest, (unsigned)(best - changed));
	for (size_t a = 0; a < HOSTS; a++)
		for (size_t b = 0; b < a; b++)
			if (reaches[a][b] && is_clean(a, b))
				NET_WAIT(pings_directly(a, b));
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
record_fault(unsigned links)
{
	for (size_t a = 0; a < HOSTS; a++)
		for (size_t b = 0; b < HOSTS; b++)
			histories[a][b].failed |=
			    (histories[a][b].links & links) != 0;
}

static void
change_vpn(void)
{
	vpn.up = !vpn.up;
	printf("%.1f s: VPN of host%zu and host%zu, %u ms: %s\n", seconds(),
	    vpn.ends[0] + 1, vpn.ends[1] + 1, vpn.shape->delay,
	    vpn.up ? "up" : "down");
	record_fault(1u << VPN);
	for (size_t i = 0; i < 2; i++)
		sites_vpn_up(&hosts[vpn.ends[i]], vpn.up);
}

static void
change_uplink(void)
{
	bool repair = draw(FAULTS_MAX) < nfaults;
	size_t i = repair ? draw((unsigned)nfaults) : nfaults;
	struct fault fault = repair ? faults[i] : draw_fault();

	faults[i] = repair ? faults[--nfaults] : fault;
	nfaults += !repair;
	record_fault(1u << fault.uplink->number);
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
all_received(void)
{
	for (size_t a = 0; a < HOSTS; a++)
		for (size_t b = 0; b < HOSTS; b++)
			if (a != b && sites_received(&hosts[a], &hosts[b]) == 0)
				return false;
	return true;
}

TEST(random_networks_get_best_paths)
{
	const char *text = getenv("SOAK_SECONDS"), *given = getenv("SOAK_SEED");
	unsigned length = text != NULL ? (unsigned)atoi(text) : 0;
	unsigned seed = given != NULL ? (unsigned)atoi(given)
	    : length > 0              ? (unsigned)getpid()
				      : 1;

	setvbuf(stdout, NULL, _IOLBF, 0);
	printf("SOAK_SEED=%u\n", seed);
	memcpy(state + 1, &seed, sizeof(seed));
	timed = length > 0;
	timeout = (length > 0 ? 1 : BUSY) * (uint64_t)net_slowness();
	draw_network();
	sites_start();
	started = net_now();
	for (size_t a = 0; a < HOSTS; a++)
		for (size_t b = 0; b < HOSTS; b++)
			if (a < b)
				sites_talk(&hosts[a], &hosts[b]);
	NET_WAIT(all_received());
	for (size_t seed_host = 0; seed_host < SEEDS; seed_host++)
		NET_WAIT(host_connections(&hosts[seed_host], "established",
			     NULL) == HOSTS - 1);
	watch(length > 0 ? 3 * DWELL : 0);
	evaluate_paths(false);
	while (length > 0 ? seconds() < length : nchanges < 2) {
		nchanges++;
		if (vpn.shape != NULL && draw(5) == 0)
			change_vpn();
		else
			change_uplink();
		watch(DWELL);
	}
}
