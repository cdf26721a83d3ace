/*
 * Five hosts suffer random faults, while every pod sends to every other one.
 * The test runs for SOAK_SECONDS. Packets may get lost while a fault lasts. At
 * any other time, no pod waits more than 5 s for a packet from another pod. At
 * the end no links, addresses or open descriptors are left over, and no host
 * has a problem to report. SOAK_SEED repeats a run, as far as the kernel
 * allows. "make check" does not run this test, because each fault has a test of
 * its own.
 */
#include <sys/mman.h>

#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/clients/cni.h"
#include "regress/lib/hosts/process.h"
#include "regress/lib/hosts/weavectl.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/traffic.h"
#include "regress/lib/traffic/cleartext.h"

#define HOSTS 5
#define SILENCE 5000 /* longest silence that is allowed, ms */
/*
 * Each host's pod sends packets to all "sites". Sites 0 to HOSTS - 1 are these
 * pods. Site MOVING is an address that moves from host to host, and site
 * MACHINE a virtual machine that migrates with its MAC address.
 */
#define MOVING HOSTS
#define MACHINE (HOSTS + 1)
#define SITES (HOSTS + 2)
#define SOCKETS (2 * HOSTS + 1) /* of the pods, the hosts and the machine */
#define ROAMING (1u << MOVING | 1u << MACHINE)
#define ALL ((1u << SITES) - 1)
#define MOVING_ADDRESS "10.32.200.1"

/*
 * maximum number of open descriptors of an engine; an engine with HOSTS
 * neighbours needs fewer
 */
#define DESCRIPTORS 70 /* enough for an engine with four workers */

#define PORT 7780
#define TICK 100 /* ms between two packets from a pod to the same address */
/*
 * If the sending process gets no CPU for more than this many ms, the test
 * records when that was.
 */
#define LATE 400
#define LARGE 1300 /* length of every fourth packet, bytes */
#define RECORDED 700 /* shortest silence that is recorded, ms */
#define GAPS_MAX 8192
#define WINDOWS_MAX 8192
#define KINDS_MAX 24 /* must exceed the number of kinds of faults */

struct packet {
	uint32_t from;
	uint32_t to;
	uint32_t large;
};

/*
 * A time without packets on one path. "packet" is the first packet that came
 * afterwards.
 */
struct gap {
	struct packet packet;
	uint64_t begin;
	uint64_t end;
};

/* Memory that the test shares with the process that sends the packets. */
static struct shared {
	in_addr_t addresses[SITES]; /* 0 if nobody has the address */
	/* when the last packet arrived: last[sender][receiver][packet.large] */
	uint64_t last[SITES][SITES][2];
	struct gap gaps[GAPS_MAX];
	size_t ngaps;
	/* the times when the sending process did not get the CPU */
	struct gap late[GAPS_MAX];
	size_t nlate;
} *shared;

/*
 * A fault and its duration. The fault affects packets between the sites in "a"
 * and those in "b", which are bit sets.
 */
static struct window {
	const char *name;
	uint64_t begin;
	uint64_t end;
	unsigned a, b;
} windows[WINDOWS_MAX];
static size_t nwindows;

static struct net *net;
static struct host *copy; /* runs with the copied state of another host */
static size_t moving_at; /* index of the host that has MOVING_ADDRESS */
static struct pod machine = {.number = 99,
    .address = "10.32.201.1",
    .mac = {0x52, 0x54, 0, 0, 0, 1},
    .mtu = 1376};
static char files[HOSTS][160]; /* configuration files with the setting mtu */
static int mtus[HOSTS]; /* the value in each of these files */
static char containers[HOSTS][32];
static uint64_t started;

/*
 * A fault that lasts for a while. In that time the ROAMING sites may move to
 * the host with the fault, so the test treats them as affected, too.
 */
static struct stable {
	struct window *window;
	uint64_t end;
	void (*stop)(void);
} hole, cut, copied;
static struct host *hole_host;

static double run_time(uint64_t);
static struct window *begin_fault(const char *, unsigned, unsigned);
static void end_fault(struct window *);
static unsigned sites_of(size_t);
static void last_for(struct stable *, struct window *, void (*)(void));
static bool stop_due(struct stable *, uint64_t);
static void add_pod(size_t);
static void delete_pod(size_t);
static void fault_reuse(size_t);
static void fault_move(size_t);
static void fault_hole(size_t);
static void fault_udp(size_t);
static void fault_copy(size_t);
static void fault_manager(size_t);
static void fault_restart(size_t);
static void fault_reboot(size_t);
static void fault_migrate(size_t);
static void set_address(size_t, int);
static void fault_address(size_t);
static void fault_mtu(size_t);
static void write_mtu(size_t, int);
static void stop_hole(void);
static void stop_cut(void);
static void stop_copy(void);
static void move_address(size_t);
static void send_all(int *, uint32_t);
static void receive(int, uint64_t);
static void traffic_run(int *) __attribute__((noreturn));
static void traffic_begin(void);
static uint64_t longest(const struct gap *, const struct window **);
static int compare_windows(const void *, const void *);
static void add_late(void);
static void print_gap(const struct gap *, uint64_t, const char *);
static size_t evaluate(void);
static void require_well(struct host *);
static bool all_received(uint64_t);
static void begin(void);
static void require_clean(size_t);

/* Returns the seconds since the faults began; traffic begins before that. */
static double
run_time(uint64_t at)
{
	return ((double)at - (double)started) / 1000;
}

static struct window *
begin_fault(const char *name, unsigned a, unsigned b)
{
	struct window *window = &windows[nwindows++];

	ATF_REQUIRE(nwindows < WINDOWS_MAX);
	*window = (struct window){name, net_now(), UINT64_MAX, a, b};
	printf("%7.1f %s %#x %#x\n", run_time(window->begin), name, a, b);
	fflush(stdout);
	return window;
}

static void
end_fault(struct window *window)
{
	window->end = net_now();
	printf("%7.1f end of %s\n", run_time(window->end), window->name);
	fflush(stdout);
}

/*
 * Returns a bit mask of the sites (destinations of the test's packets) on this
 * host: its pod and, if the host has them now, MOVING_ADDRESS and the machine.
 */
static unsigned
sites_of(size_t i)
{
	return 1u << i | (moving_at == i ? 1u << MOVING : 0) |
	    (machine.host == &net->hosts[i] ? 1u << MACHINE : 0);
}

static void
last_for(struct stable *fault, struct window *window, void (*stop)(void))
{
	fault->window = window;
	fault->end = net_now() + 5000 + (uint64_t)random() % 20000;
	fault->stop = stop;
}

/* Ends the fault if its time is over. Returns true if the fault continues. */
static bool
stop_due(struct stable *fault, uint64_t now)
{
	if (fault->stop == NULL || now < fault->end)
		return fault->stop != NULL;
	fault->stop();
	end_fault(fault->window);
	fault->stop = NULL;
	return false;
}

/* Attaches the pod of host number i to the network as a new container. */
static void
add_pod(size_t i)
{
	static unsigned serial;
	struct cni_call call = {.host = &net->hosts[i],
	    .command = "ADD",
	    .container = containers[i],
	    .ifname = "eth0",
	    .conf = CNI_CONF,
	    .netns = cni_netns(net->pods[i].ns)};
	const struct cni_answer *got;

	snprintf(
	    containers[i], sizeof(containers[i]), "container-%u", serial++);
	got = cni_run(&call);
	ATF_REQUIRE_MSG(got->status == 0, "ADD: %s", got->msg);
	ATF_REQUIRE(sscanf(cni_text(got->root, "ips.0.address"), "%15[^/]",
			net->pods[i].address) == 1);
	shared->addresses[i] = inet_addr(net->pods[i].address);
	net->pods[i].mtu = mtus[i];
}

static void
delete_pod(size_t i)
{
	struct cni_call call = {.host = &net->hosts[i],
	    .command = "DEL",
	    .container = containers[i],
	    .ifname = "eth0",
	    .conf = CNI_CONF,
	    .netns = cni_netns(net->pods[i].ns)};
	const struct cni_answer *got = cni_run(&call);

	ATF_REQUIRE_MSG(got->status == 0, "DEL: %s", got->msg);
}

static void
fault_reuse(size_t i)
{
	struct window *window = begin_fault("reuse", 1u << i, ALL);

	delete_pod(i);
	add_pod(i);
	end_fault(window);
}

static void
move_address(size_t to)
{
	weavectl_require(&net->hosts[to], "expose " MOVING_ADDRESS "/16");
	shared->addresses[MOVING] = inet_addr(MOVING_ADDRESS);
	moving_at = to;
}

static void
fault_move(size_t i)
{
	struct window *window = begin_fault("move", 1u << MOVING, ALL);

	weavectl_require(&net->hosts[moving_at], "hide " MOVING_ADDRESS);
	move_address(i);
	end_fault(window);
}

static void
stop_hole(void)
{
	net_set_hole(hole_host, 0);
}

static void
fault_hole(size_t i)
{
	if (hole.stop != NULL)
		return;
	hole_host = &net->hosts[i];
	last_for(&hole, begin_fault("hole", 1u << i | ROAMING, ALL), stop_hole);
	net_set_hole(hole_host, 700 + (int)(random() % 700));
}

static void
stop_cut(void)
{
	net_heal(net);
}

/* Stops UDP between two hosts, in one direction or both. */
static void
fault_udp(size_t i)
{
	size_t j = (i + 1 + (size_t)random() % (HOSTS - 1)) % HOSTS;
	bool both = random() % 2 == 0;

	if (cut.stop != NULL)
		return;
	last_for(&cut,
	    begin_fault(both ? "no udp" : "one-way udp", 1u << i | ROAMING,
		1u << j | ROAMING),
	    stop_cut);
	net_cut_udp(&net->hosts[i], &net->hosts[j]);
	if (both)
		net_cut_udp(&net->hosts[j], &net->hosts[i]);
}

/*
 * Stops the copy of a host. If the copy runs under a new name, "weavectl reset"
 * makes it leave the mesh. If it has the original's name, it is killed, because
 * a reset would give away the original's address ranges.
 */
static void
stop_copy(void)
{
	char out[1024];

	if (strcmp(copy->machine, "") != 0) {
		net_enter(copy->ns);
		host_ctl(copy, out, sizeof(out), "reset");
		net_leave(net);
		NET_WAIT(host_ended(copy) != -1);
	} else
		host_kill(copy, SIGKILL);
	net_run(copy->ns, "ip link delete weave 2>/dev/null; rm -rf %s/state",
	    copy->directory);
}

/*
 * Starts a copy of a host. Unlike the other faults, this one is no excuse if
 * packets do not arrive, because the copy must not disturb the original.
 */
static void
fault_copy(size_t i)
{
	if (copied.stop != NULL)
		return;
	copy->machine =
	    random() % 2 == 0 ? "" : "4c4c4544-0043-3010-8052-b4c04f564231";
	last_for(&copied,
	    begin_fault(
		copy->machine[0] == '\0' ? "copy" : "copy, other uuid", 0, 0),
	    stop_copy);
	net_run(copy->ns, "cp -a %s/state %s/state", net->hosts[i].directory,
	    copy->directory);
	host_start(copy);
}

/*
 * Does what a network manager might: takes a port out of the bridge, or changes
 * the bridge's address.
 */
static void
fault_manager(size_t i)
{
	bool port = random() % 3 != 0;

	end_fault(begin_fault(
	    port ? "port taken" : "bridge changed", sites_of(i), ALL));
	net_run(net->hosts[i].ns,
	    port ? "ip link set $(ip -o link show master weave | "
		   "grep -v p99@ | shuf -n 1 | "
		   "sed 's/^[0-9]*: \\([^:@]*\\).*/\\1/') nomaster"
		 : "ip link set weave address 02:00:00:00:00:01");
}

static void
fault_restart(size_t i)
{
	struct host *host = &net->hosts[i];
	struct window *window = begin_fault("restart", sites_of(i), ALL);

	switch (random() % 3) {
	case 0:
		host_stop(host);
		host_start(host);
		break;
	case 1:
		host_kill(host, SIGKILL);
		host_start(host);
		break;
	default:
		kill(host_process(host, "engine"), SIGKILL);
	}
	end_fault(window);
}

/*
 * Simulates a reboot: only files survive, and the container runtime makes new
 * containers.
 */
static void
fault_reboot(size_t i)
{
	struct host *host = &net->hosts[i];
	struct window *window = begin_fault("reboot", sites_of(i), ALL);

	host_kill(host, SIGKILL);
	net_run(host->ns,
	    "nft flush ruleset; ip link set u0 down; "
	    "for l in $(ip -o link | sed 's/^[0-9]*: \\([^:@]*\\).*/\\1/'); do "
	    "case $l in lo|u0) ;; *) ip link delete $l 2>/dev/null;; esac; "
	    "done; sleep %d; ip link set u0 up",
	    (int)(random() % 15));
	host_start(host);
	delete_pod(i);
	add_pod(i);
	if (machine.host == host) {
		machine.host = NULL;
		pod_move(&machine, host);
	}
	end_fault(window);
}

/*
 * The machine sends nothing but five announcements, as a hypervisor does. Like
 * a switch, a host that misses all of them keeps the old place, so the machine
 * stays while UDP is cut.
 */
static void
fault_migrate(size_t i)
{
	struct window *window;

	if (cut.stop != NULL)
		return;
	window = begin_fault("migration", 1u << MACHINE, ALL);
	pod_move(&machine, &net->hosts[i]);
	end_fault(window);
	net_run(machine.ns,
	    "for pause in .05 .05 .15 .25 .35; do sleep $pause; "
	    "ip link set eth0 address 52:54:00:00:00:01; done");
}

static void
set_address(size_t i, int offset)
{
	struct window *window = begin_fault("address", sites_of(i), ALL);

	net_run(net->hosts[i].ns,
	    "ip address flush dev u0 && ip address add 10.77.0.%d/24 dev u0",
	    net->hosts[i].number + offset);
	end_fault(window);
}

/* The first host keeps its address, so that each other one has a target. */
static void
fault_address(size_t i)
{
	set_address(i + (i == 0), 10 * (int)(random() % 20));
}

static void
write_mtu(size_t i, int mtu)
{
	char text[32];

	snprintf(files[i], sizeof(files[i]), "%s/weaved.conf",
	    net->hosts[i].directory);
	snprintf(text, sizeof(text), "mtu: %d\n", mtu);
	net_write_file(files[i], text);
	net->hosts[i].file = files[i];
	mtus[i] = mtu;
}

/*
 * Changes the setting mtu, and the MTU of the host's link. A pod with less than
 * the new setting is replaced, as weavectl advises.
 */
static void
fault_mtu(size_t i)
{
	end_fault(begin_fault("mtu", sites_of(i), ALL));
	net_run(net->hosts[i].ns, "ip link set u0 mtu %d",
	    random() % 2 == 0 ? 1500 : 9000);
	write_mtu(i, 1376 - 100 * (int)(random() % 4));
	weavectl_require(&net->hosts[i], "config reload");
	if (net->pods[i].mtu < mtus[i])
		fault_reuse(i);
}

static void (*const faults[])(size_t) = {fault_reuse, fault_move, fault_hole,
    fault_udp, fault_copy, fault_manager, fault_restart, fault_reboot,
    fault_migrate, fault_address, fault_mtu};

static void
send_all(int *sockets, uint32_t tick)
{
	uint8_t buf[LARGE];
	struct packet packet = {.large = tick % 4 == 0};
	struct sockaddr_in to = {
	    .sin_family = AF_INET, .sin_port = htons(PORT)};

	watch_fill(buf, sizeof(buf));
	for (packet.from = 0; packet.from < HOSTS; packet.from++)
		for (packet.to = 0; packet.to < SITES; packet.to++) {
			to.sin_addr.s_addr = shared->addresses[packet.to];
			if (packet.from == packet.to || to.sin_addr.s_addr == 0)
				continue;
			memcpy(buf, &packet, sizeof(packet));
			sendto(sockets[packet.from], buf,
			    packet.large ? sizeof(buf) : 100, MSG_DONTWAIT,
			    (struct sockaddr *)&to, sizeof(to));
		}
}

static void
receive(int s, uint64_t now)
{
	uint8_t buf[LARGE];
	struct packet packet;
	uint64_t *last;

	while (recv(s, buf, sizeof(buf), MSG_DONTWAIT) >=
	    (ssize_t)sizeof(packet)) {
		memcpy(&packet, buf, sizeof(packet));
		if (packet.from >= HOSTS || packet.to >= SITES ||
		    packet.large > 1)
			continue;
		last = &shared->last[packet.from][packet.to][packet.large];
		if (now - *last > RECORDED && shared->ngaps < GAPS_MAX)
			shared->gaps[shared->ngaps++] =
			    (struct gap){packet, *last, now};
		*last = now;
	}
}

/* Sends and receives for the pods of all hosts until the test ends. */
static void
traffic_run(int *sockets)
{
	struct pollfd pfds[SOCKETS];
	uint64_t now = net_now(), next = now, before;
	uint32_t tick = 0;

	for (size_t i = 0; i < SOCKETS; i++)
		pfds[i] = (struct pollfd){.fd = sockets[i], .events = POLLIN};
	for (;;) {
		before = now;
		now = net_now();
		if (now - before > LATE && shared->nlate < GAPS_MAX)
			shared->late[shared->nlate++] =
			    (struct gap){{0}, before, now};
		for (size_t i = 0; i < SOCKETS; i++)
			receive(sockets[i], now);
		if (now >= next) {
			send_all(sockets, tick++);
			next = now + TICK;
		}
		poll(pfds, SOCKETS, (int)(next - now));
	}
}

static void
traffic_begin(void)
{
	struct sockaddr_in any = {
	    .sin_family = AF_INET, .sin_port = htons(PORT)};
	int sockets[SOCKETS], off = IP_PMTUDISC_DONT;
	uint64_t now = net_now();

	for (size_t i = 0; i < SOCKETS; i++) {
		sockets[i] = traffic_socket(net,
		    i < HOSTS              ? net->pods[i].ns
			: i == SOCKETS - 1 ? machine.ns
					   : net->hosts[i - HOSTS].ns,
		    AF_INET, SOCK_DGRAM, 0);
		setsockopt(
		    sockets[i], IPPROTO_IP, IP_MTU_DISCOVER, &off, sizeof(off));
		ATF_REQUIRE(bind(sockets[i], (struct sockaddr *)&any,
				sizeof(any)) == 0);
	}
	for (size_t i = 0; i < SITES; i++)
		for (size_t j = 0; j < SITES; j++)
			shared->last[i][j][0] = shared->last[i][j][1] = now;
	if (net_fork() == 0)
		traffic_run(sockets);
	for (size_t i = 0; i < SOCKETS; i++)
		close(sockets[i]);
}

/*
 * Finds the longest part of a silence (struct gap) that no fault explains.
 * Returns its length, ms, and the last fault before it.
 */
static uint64_t
longest(const struct gap *gap, const struct window **after)
{
	uint32_t from = gap->packet.from, to = gap->packet.to;
	uint64_t at = gap->begin, worst = 0;
	const struct window *last = NULL;

	for (size_t i = 0; i <= nwindows; i++) {
		const struct window *window = &windows[i];
		uint64_t begin = i == nwindows ? gap->end : window->begin;

		if (i < nwindows &&
		    !((window->a >> from & window->b >> to & 1) ||
			(window->a >> to & window->b >> from & 1)))
			continue;
		if (begin > gap->end)
			begin = gap->end;
		if (begin > at && begin - at > worst) {
			worst = begin - at;
			*after = last;
		}
		if (i < nwindows && window->end > at)
			at = window->end;
		last = window;
	}
	return worst;
}

static int
compare_windows(const void *a, const void *b)
{
	uint64_t left = ((const struct window *)a)->begin;
	uint64_t right = ((const struct window *)b)->begin;

	return (left > right) - (left < right);
}

/*
 * Adds to the list of faults the times when the sending process did not get the
 * CPU.
 */
static void
add_late(void)
{
	for (size_t i = 0; i < shared->nlate && nwindows < WINDOWS_MAX; i++)
		windows[nwindows++] = (struct window){"busy machine",
		    shared->late[i].begin, shared->late[i].end, ALL, ALL};
	qsort(windows, nwindows, sizeof(windows[0]), compare_windows);
}

static void
print_gap(const struct gap *gap, uint64_t ms, const char *after)
{
	printf("%u to %u%s: nothing arrived from %.1f to %.1f, of that %.1f s "
	       "after %s\n",
	    gap->packet.from, gap->packet.to,
	    gap->packet.large ? " (large)" : "", run_time(gap->begin),
	    run_time(gap->end), (double)ms / 1000, after);
}

/*
 * Prints the longest silence after each kind of fault. The time while a fault
 * lasts does not count as silence. Also prints every silence above the limit,
 * and returns how many there are.
 */
static size_t
evaluate(void)
{
	struct {
		const char *name;
		const struct gap *gap;
		uint64_t ms;
	} worst[KINDS_MAX] = {0};
	size_t bad = 0, n;

	add_late();
	for (size_t i = 0; i < shared->ngaps; i++) {
		const struct window *after = NULL;
		uint64_t ms = longest(&shared->gaps[i], &after);
		const char *name = after == NULL ? "nothing" : after->name;

		for (n = 0; worst[n].name != NULL; n++)
			if (strcmp(worst[n].name, name) == 0)
				break;
		ATF_REQUIRE(n < KINDS_MAX - 1);
		worst[n].name = name;
		if (ms > worst[n].ms) {
			worst[n].ms = ms;
			worst[n].gap = &shared->gaps[i];
		}
		if (ms > SILENCE) {
			bad++;
			print_gap(&shared->gaps[i], ms, name);
		}
	}
	printf("longest silences:\n");
	for (n = 0; worst[n].name != NULL; n++)
		if (worst[n].gap != NULL)
			print_gap(worst[n].gap, worst[n].ms, worst[n].name);
	fflush(stdout);
	return bad;
}

/*
 * Waits until doctor finds no problem, and fails after four minutes. The limit
 * must be this long: when a peer that dialled this host has gone, doctor still
 * shows the peer's problems for two minutes.
 */
static void
require_well(struct host *host)
{
	uint64_t end = net_now() + 240000;
	char report[16384];
	int status;

	do {
		sleep(1);
		net_enter(host->ns);
		status = host_ctl(host, report, sizeof(report), "doctor");
		net_leave(net);
	} while (status != 0 && net_now() < end);
	ATF_CHECK_MSG(status == 0, "host%d: %s", host->number, report);
}

static bool
all_received(uint64_t since)
{
	for (size_t i = 0; i < HOSTS; i++)
		for (size_t j = 0; j < SITES; j++)
			if (i != j &&
			    (shared->last[i][j][0] < since ||
				shared->last[i][j][1] < since))
				return false;
	return true;
}

static void
begin(void)
{
	struct host *host;

	net = net_new(NET_ENCRYPTED);
	for (size_t i = 0; i <= HOSTS; i++) {
		host = net_host(net);
		host_option(host, "log", "info");
		host_option(host, "name", "%s", "");
		host_option(host, "ipalloc-range", "10.32.0.0/16");
		host_option(host, "ipalloc-init", "consensus=%d", HOSTS);
		for (size_t j = 0; j < i && j < HOSTS; j++)
			host_peer(host, net->hosts[j].address);
		host->machine = "4c4c4544-0043-3010-8052-b4c04f564230";
		net_run(host->ns, "sysctl -qw net.ipv4.ip_forward=1");
		if (i == HOSTS)
			break;
		write_mtu(i, 1376);
		host_start(host);
	}
	copy = &net->hosts[HOSTS];
	for (size_t i = 0; i < HOSTS; i++)
		NET_WAIT(host_connections(
			     &net->hosts[i], "established", NULL) == HOSTS - 1);
	for (size_t i = 0; i < HOSTS; i++) {
		struct pod *pod = &net->pods[net->npods++];

		*pod = (struct pod){.net = net,
		    .host = &net->hosts[i],
		    .ns = net_namespace(net),
		    .number = (int)i + 1,
		    .mtu = 1376};
		add_pod(i);
	}
	move_address(0);
	machine.net = net;
	machine.ns = net_namespace(net);
	net_run(machine.ns, "sysctl -qw net.ipv4.conf.default.arp_notify=1");
	pod_move(&machine, &net->hosts[0]);
	shared->addresses[MACHINE] = inet_addr(machine.address);
	traffic_begin();
	NET_WAIT(all_received(net_now() - SILENCE / 2));
}

/*
 * Removes the host's pod, and MOVING_ADDRESS if this host has it. Then requires
 * that the faults have left nothing else behind, such as addresses or links.
 */
static void
require_clean(size_t i)
{
	struct host *host = &net->hosts[i];
	json_t *list, *row;
	size_t n;

	ATF_CHECK(process_descriptors(host_process(host, "engine"), NULL) <
	    DESCRIPTORS);
	delete_pod(i);
	if (moving_at == i)
		weavectl_require(host, "hide " MOVING_ADDRESS);
	/* Only the bridge still has an address, as the gateway of the pods. */
	list = host_show(host, "ip list");
	json_array_foreach(list, n, row)
		ATF_CHECK_STREQ("weave:expose", cni_text(row, "ID"));
	json_decref(list);
	ATF_CHECK_MSG(
	    net_try(host->ns,
		"ip -o link | sed 's/^[0-9]*: \\([^:@]*\\).*/\\1/' | "
		"grep -vx 'lo\\|u0\\|weave\\|weave-tap\\|weave-hc'") != 0,
	    "host%d has these links", host->number);
}

TEST_WITH(no_fault_goes_unnoticed, "timeout", "3600")
{
	const char *text = getenv("SOAK_SECONDS"), *seed = getenv("SOAK_SEED");
	unsigned seconds = text != NULL ? (unsigned)atoi(text) : 0;
	unsigned number =
	    seed != NULL ? (unsigned)atoi(seed) : (unsigned)getpid();
	uint64_t now;

	if (seconds == 0)
		atf_tc_skip(
		    "needs SOAK_SECONDS, as in: make soak SOAKS=faults");
	printf("SOAK_SEED=%u\n", number);
	srandom(number);
	shared = mmap(NULL, sizeof(*shared), PROT_READ | PROT_WRITE,
	    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	ATF_REQUIRE(shared != MAP_FAILED);
	begin();
	started = net_now();
	while ((now = net_now()) < started + seconds * UINT64_C(1000)) {
		stop_due(&hole, now);
		stop_due(&cut, now);
		stop_due(&copied, now);
		faults[(size_t)random() % (sizeof(faults) / sizeof(faults[0]))](
		    (size_t)random() % HOSTS);
		usleep((useconds_t)random() % 4000000);
	}
	while (stop_due(&hole, UINT64_MAX) || stop_due(&cut, UINT64_MAX) ||
	    stop_due(&copied, UINT64_MAX))
		;
	/* Doctor rightly reports a configured peer address that nobody has. */
	for (size_t i = 1; i < HOSTS; i++) {
		set_address(i, 0);
		now = net_now();
		NET_WAIT(all_received(now));
	}
	ATF_CHECK_EQ(0, evaluate());
	net_run(machine.ns, "ip link delete eth0");
	for (size_t i = 0; i < HOSTS; i++)
		require_well(&net->hosts[i]);
	net_check(net);
	for (size_t i = 0; i < HOSTS; i++)
		require_clean(i);
}
