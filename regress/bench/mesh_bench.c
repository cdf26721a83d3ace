/*
 * Simulates meshes of many hosts and prints what they cost. The hosts share one
 * process and a fake clock, so this needs no root and no network; see
 * regress/lib/fakes/simulator.h.
 *
 *	make build/regress/bench/mesh_bench
 *	build/regress/bench/mesh_bench [-rv] [-l LIMIT] [-p PHASE] [-s SEED]
 *	    [HOSTS...]
 *
 * Without HOSTS, it simulates meshes of 10, 50 and 100 hosts. Each goes through
 * these phases:
 *
 *	form	all hosts start within a second
 *	rest	2 minutes, after one minute in which the mesh comes to rest
 *	pods	1,000 pods start within a minute, so KB is the bytes for one
 *	restart	one host is down for a second; costs are those of the others
 *	join	ten hosts start at once; costs are those of the others
 *	heal	two halves of the mesh join again after 90 s without contact
 *
 *	-l	connection limit of each host; default: none
 *	-p	ends after this phase
 *	-r	tells each host the addresses of three random hosts. Otherwise,
 *		all are told the same three
 *	-s	seed of the random numbers; the same seed gives the same events
 *	-v	prints how far a phase is: in its first three seconds every 100
 *		ms, then every second
 *
 * Columns. Except "formed" and "busiest", each is an average over the hosts:
 *
 *	formed	seconds of the fake clock until all hosts are connected to all
 *		others or, with a connection limit, have routes to all others.
 *		If that does not happen within ten minutes, there is a "!".
 *	cpu	processor time, ms
 *	busiest	processor time of the busiest host, ms
 *	turns	calls of mesh_tick()
 *	messages, KB
 *		what the host has sent
 *	memory	MB, at the end of the phase
 *	links	connections of a host
 *	hops	connections that frames pass on their way to another host
 *
 * From the phase "pods" on, costs are counted until the mesh is formed, but
 * for at least two minutes. What a host needs while the mesh is at rest is
 * subtracted, except from "busiest".
 */
#include <err.h>
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/log.h"
#include "regress/lib/fakes/simulator.h"

#define TIMEOUT 600000 /* ms until we no longer expect a mesh to form */
#define STEP 100 /* ms between two looks at the mesh */
#define MINUTE 60000
/*
 * A mesh at rest does the same in any two minutes, but not in any one. So each
 * phase lasts at least this long.
 */
#define PERIOD (2 * MINUTE)
#define TARGETS 3 /* number of hosts that each host is told to dial */
#define JOINING 10 /* hosts that join at once */
#define CUT 90000 /* ms for which the mesh is divided */
#define STARTS 1000 /* pods that start */
#define PAIRS 1000 /* pairs of hosts whose distance is measured */

enum phase {
	FORM,
	IDLE,
	PODS,
	RESTART,
	JOIN,
	HEAL,
	PHASES
};

static const char *const names[PHASES] = {
    "form", "rest", "pods", "restart", "join", "heal"};

struct options {
	uint32_t limit;
	enum phase last;
	bool random_targets;
	bool verbose;
	uint64_t seed;
};

struct bench {
	const struct options *options;
	struct sim sim;
	size_t hosts; /* without those that join later */
	uint64_t began; /* when the current phase of the benchmark began, ms */
	size_t memory; /* used before the hosts were made, bytes */
	struct sim_cost idle; /* costs of a minute with the mesh at rest */
};

static size_t
memory_used(void)
{
	struct mallinfo2 info = mallinfo2();

	return info.uordblks + info.hblkhd;
}

static void
begin(struct bench *bench)
{
	bench->began = bench->sim.now;
	sim_reset(&bench->sim);
}

static void
step(struct bench *bench, uint64_t ms)
{
	struct sim *sim = &bench->sim;
	uint64_t past = sim->now + ms - bench->began;
	struct sim_cost cost;

	sim_run(sim, ms);
	if (!bench->options->verbose || (past > 3000 && past % 1000 >= STEP))
		return;
	cost = sim_cost(sim, sim->count);
	printf("%9.1f s: %.1f neighbours, %.1f ms, %.0f messages, %.0f KB\n",
	    (double)(sim->now - bench->began) / 1000, cost.neighbours, cost.cpu,
	    cost.messages, cost.bytes / 1000);
	fflush(stdout);
}

/* Returns how many connections there are on the way to a host, on average. */
static double
distance(const struct bench *bench)
{
	size_t n = bench->hosts, pairs = 0, sum = 0, hops;

	for (size_t i = 0; i < PAIRS; i++) {
		hops = sim_hops(&bench->sim, i % n, (i * 7 + i / n + 1) % n);
		sum += hops;
		pairs += hops > 0;
	}
	return pairs == 0 ? 0 : (double)sum / (double)pairs;
}

/*
 * Prints what the phase has cost the hosts with an index below "first".
 * "formed" is the time that the mesh needed to form, or 0 if the phase does not
 * measure that.
 */
static void
report(struct bench *bench, enum phase phase, uint64_t formed, size_t first)
{
	struct sim_cost cost = sim_cost(&bench->sim, first);
	double minutes = (double)(bench->sim.now - bench->began) / MINUTE;
	double used = (double)(memory_used() - bench->memory);

	if (phase > IDLE) {
		cost.cpu -= bench->idle.cpu * minutes;
		cost.ticks -= bench->idle.ticks * minutes;
		cost.messages -= bench->idle.messages * minutes;
		cost.bytes -= bench->idle.bytes * minutes;
	}
	printf("%5zu %-7s %7.1f%c %8.1f %8.1f %8.0f %8.0f %8.0f %7.1f %6.1f "
	       "%5.2f\n",
	    bench->hosts, names[phase], (double)formed / 1000,
	    formed > TIMEOUT ? '!' : ' ', cost.cpu, cost.most, cost.ticks,
	    cost.messages, cost.bytes / 1000,
	    used / 1e6 / (double)bench->sim.count, cost.neighbours,
	    distance(bench));
	fflush(stdout);
}

/* Runs until the mesh is formed, and returns the time since "from". */
static uint64_t
wait_formed(struct bench *bench, uint64_t from)
{
	while (!sim_is_formed(&bench->sim) && bench->sim.now - from <= TIMEOUT)
		step(bench, STEP);
	return bench->sim.now - from;
}

static void
finish_period(struct bench *bench)
{
	if (bench->sim.now < bench->began + PERIOD)
		step(bench, bench->began + PERIOD - bench->sim.now);
}

static void
form(struct bench *bench)
{
	struct sim *sim = &bench->sim;
	size_t n = bench->hosts;

	for (size_t i = 0; i < n; i++) {
		sim_start(sim, i);
		sim_run(sim, 1000 * (i + 1) / n - 1000 * i / n);
	}
	report(bench, FORM, wait_formed(bench, bench->began), n);
}

static void
idle(struct bench *bench)
{
	step(bench, MINUTE);
	begin(bench);
	step(bench, PERIOD);
	bench->idle = sim_cost(&bench->sim, bench->hosts);
	bench->idle.cpu /= 2;
	bench->idle.ticks /= 2;
	bench->idle.messages /= 2;
	bench->idle.bytes /= 2;
	report(bench, IDLE, 0, bench->hosts);
}

static void
pods(struct bench *bench)
{
	struct pod_address pod = {
	    .namespace = "production", .name = "checkout-7d9f8b6c5d-x2x4q"};

	for (pod.addr = 1; pod.addr <= STARTS; pod.addr++) {
		mesh_pod_send(
		    bench->sim.hosts[pod.addr % bench->hosts].mesh, &pod);
		step(bench, MINUTE / STARTS);
	}
	finish_period(bench);
	report(bench, PODS, 0, bench->hosts);
}

static void
restart(struct bench *bench)
{
	uint64_t formed;

	sim_stop(&bench->sim, bench->hosts - 1);
	step(bench, 1000);
	sim_start(&bench->sim, bench->hosts - 1);
	formed = wait_formed(bench, bench->sim.now);
	finish_period(bench);
	report(bench, RESTART, formed, bench->hosts - 1);
}

static void
join(struct bench *bench)
{
	uint64_t formed;

	for (size_t i = 0; i < JOINING; i++)
		sim_start(&bench->sim, bench->hosts + i);
	formed = wait_formed(bench, bench->began);
	finish_period(bench);
	report(bench, JOIN, formed, bench->hosts);
}

static void
heal(struct bench *bench)
{
	uint64_t formed;

	sim_divide(&bench->sim, bench->hosts / 2);
	step(bench, CUT);
	sim_divide(&bench->sim, 0);
	begin(bench);
	formed = wait_formed(bench, bench->began);
	finish_period(bench);
	report(bench, HEAL, formed, bench->hosts);
}

static void
run(size_t hosts, const struct options *options)
{
	static void (*const phases[PHASES])(struct bench *) = {
	    form, idle, pods, restart, join, heal};
	struct bench bench = {
	    .options = options, .hosts = hosts, .memory = memory_used()};
	size_t all = hosts + JOINING;

	sim_init(&bench.sim, all, options->seed);
	for (size_t i = 0; i < all; i++) {
		bench.sim.hosts[i].conf.limit = options->limit;
		for (size_t j = 0; j < TARGETS; j++)
			sim_target(&bench.sim, i,
			    options->random_targets
				? sim_random(&bench.sim, hosts)
				: j);
	}
	for (enum phase phase = FORM; phase <= options->last; phase++) {
		begin(&bench);
		phases[phase](&bench);
	}
	sim_free(&bench.sim);
}

static enum phase
parse_phase(const char *text)
{
	for (enum phase phase = FORM; phase < PHASES; phase++)
		if (strcmp(text, names[phase]) == 0)
			return phase;
	errx(2,
	    "%s: no phase; use one of form, rest, pods, restart, join, heal",
	    text);
}

int
main(int argc, char *argv[])
{
	static const size_t usual[] = {10, 50, 100};
	struct options options = {.last = HEAL, .seed = 1};
	int opt;

	while ((opt = getopt(argc, argv, "l:p:rs:v")) != -1) {
		switch (opt) {
		case 'l':
			options.limit = (uint32_t)strtoul(optarg, NULL, 10);
			break;
		case 'p':
			options.last = parse_phase(optarg);
			break;
		case 'r':
			options.random_targets = true;
			break;
		case 's':
			options.seed = strtoull(optarg, NULL, 10);
			break;
		case 'v':
			options.verbose = true;
			break;
		default:
			errx(2,
			    "usage: mesh_bench [-rv] [-l LIMIT] [-p PHASE] "
			    "[-s SEED] [HOSTS...]");
		}
	}
	log_set_level(LOGLEVEL_ERROR);
	printf("%5s %-7s %8s %8s %8s %8s %8s %8s %7s %6s %5s\n", "hosts",
	    "phase", "formed", "cpu", "busiest", "turns", "messages", "KB",
	    "memory", "links", "hops");
	if (optind == argc)
		for (size_t i = 0; i < sizeof(usual) / sizeof(*usual); i++)
			run(usual[i], &options);
	for (int i = optind; i < argc; i++)
		run(strtoul(argv[i], NULL, 10), &options);
	return 0;
}
