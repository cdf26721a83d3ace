/*
 * Pods with names come and go on two hosts whose clocks run fast, for
 * SOAK_SECONDS. In the second half, the memory of each process must be level.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/hosts/guarded.h"
#include "regress/lib/hosts/process.h"
#include "regress/lib/test.h"
#include "regress/shims/fast_clock/clock.h"

/*
 * Time until all tables have their final size, s of the daemons. The name of a
 * pod is remembered for half an hour after its end, which is the longest.
 */
#define FILLED 2400
#define POD_PAUSE 10000 /* between two pods, ms of the daemons */
/*
 * A burst of frames or a long answer can use a buffer for the first time at any
 * moment, but a leak never pauses. So the second half has several parts, and a
 * process may grow by more than SLACK KiB in less than half of them.
 */
#define PARTS 5
#define SLACK 4
#define PROCESSES (sizeof(names) / sizeof(names[0]))

static const char *const names[] = {
    "parent", "engine", "control", "netcfg", "dns", "http"};

struct sample {
	pid_t pid;
	unsigned long memory; /* anonymous and resident, KiB */
};

static void
sample(struct net *net, struct sample all[2 * PROCESSES])
{
	char text[64];

	for (size_t i = 0; i < 2 * PROCESSES; i++) {
		struct sample *one = &all[i];

		one->pid = host_process(
		    &net->hosts[i / PROCESSES], names[i % PROCESSES]);
		ATF_REQUIRE(
		    process_status(one->pid, "RssAnon", text, sizeof(text)));
		one->memory = strtoul(text, NULL, 10);
	}
}

/* Returns false if a step failed, as it may if a quick timer has run out. */
static bool
one_life(struct host *host, unsigned number)
{
	char command[128], out[4096];
	int ns = net_namespace(host->net);
	bool lived;

	net_enter(host->ns);
	snprintf(command, sizeof(command), "attach --name pod%u %s", number,
	    net_path(ns));
	lived = host_ctl(host, out, sizeof(out), command) == 0 &&
	    net_try(ns, "ping -q -c1 -W1 %s >/dev/null",
		host->net->pods[number % 2].address) == 0 &&
	    net_try(host->ns,
		"dig @127.0.0.1 pod%u.weave.local >/dev/null && "
		"curl -s --noproxy '*' -o /dev/null 127.0.0.1:6782/metrics",
		number) == 0;
	snprintf(command, sizeof(command), "detach %s", net_path(ns));
	lived &= host_ctl(host, out, sizeof(out), command) == 0;
	net_leave(host->net);
	close(ns);
	return lived;
}

static void
churn(struct net *net, uint64_t ms)
{
	static unsigned number;
	uint64_t begun = net_now();
	unsigned tried = 0, lived = 0;

	while (net_now() < begun + ms)
		if (net_now() < begun + (uint64_t)tried * POD_PAUSE / QUICK)
			net_pause();
		else {
			tried++;
			number++;
			lived += one_life(&net->hosts[number / 2 % 2], number);
		}
	printf("%u of %u pods have lived\n", lived, tried);
	ATF_REQUIRE(lived > tried / 2);
}

TEST(memory_stays_level)
{
	const char *seconds = getenv("SOAK_SECONDS");
	uint64_t half = seconds == NULL ? 0 : strtoull(seconds, NULL, 10) / 2;
	struct sample samples[PARTS + 1][2 * PROCESSES];
	struct net *net;

	if (half * QUICK < FILLED)
		atf_tc_skip("needs SOAK_SECONDS=%d or more; see make soak",
		    2 * FILLED / QUICK);
	net = net_new(NET_ENCRYPTED);
	net_set_build(strdup(net_program("quick")));
	for (int i = 0; i < 2; i++) {
		struct host *host = guarded_host(net, 2);

		host_option(host, "dns", "127.0.0.1:53");
		host_option(host, "dns-upstream", "127.0.0.3:53");
		host_option(host, "metrics", "127.0.0.1:6782");
		host_start(host);
	}
	NET_WAIT(net_full_mesh(net));
	cni_pod(&net->hosts[0], "first");
	cni_pod(&net->hosts[1], "second");
	for (size_t part = 0; part <= PARTS; part++) {
		churn(net, half * 1000 / (part == 0 ? 1 : PARTS));
		sample(net, samples[part]);
	}
	for (size_t i = 0; i < 2 * PROCESSES; i++) {
		unsigned grew = 0;

		printf("host%zu %-8s %6lu", i / PROCESSES + 1,
		    names[i % PROCESSES], samples[0][i].memory);
		for (size_t part = 1; part <= PARTS; part++) {
			printf(" %6lu", samples[part][i].memory);
			grew += !process_fits(samples[part][i].memory,
			    samples[part - 1][i].memory + SLACK + 1);
		}
		printf(" KiB\n");
		ATF_CHECK_EQ(samples[0][i].pid, samples[PARTS][i].pid);
		ATF_CHECK_MSG(
		    grew <= PARTS / 2, "%s grows", names[i % PROCESSES]);
	}
}
