#include <sys/mman.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include <arpa/inet.h>
#include <signal.h>
#include <stdatomic.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/test.h"
#include "regress/lib/traffic/load.h"
#include "regress/lib/traffic/traffic.h"
#include "regress/lib/traffic/cleartext.h"

#define STREAMS 4
#define FIRST_PORT 8000
#define TICK_US 4000
#define FLOWS_A_TICK 8
#define BURST 3 /* datagrams that a flow sends at once */
#define TIMEOUT 300 /* ms until a flow takes its datagrams for lost */
#define PASS_MAX 10000 /* ms for all flows to pass, on a busy machine */
#define NUMBERS (1 << 16) /* datagrams in a flow: enough for ten minutes */
#define STREAM_WINDOW 32768 /* bytes */

/* One direction of a UDP flow. The other has the neighbouring index. */
struct flow {
	int s; /* the sender's socket, which receives the other direction */
	uint64_t sent_at;
	_Atomic uint32_t sent;
	_Atomic uint32_t next; /* one more than the highest number received */
	_Atomic uint32_t forgiven; /* earlier numbers may be late or lost */
	bool seen[NUMBERS];
};

/* Shared between the test and the load's process. */
struct load {
	pid_t pid;
	struct net *net;
	struct flow flows[2 * LOAD_FLOWS];
	struct traffic_stream streams[2 * STREAMS];
	_Atomic size_t received[2 * STREAMS];
	_Atomic int lost;
	_Atomic int late;
	_Atomic int twice;
	_Atomic int damaged;
};

static int
udp_between(struct pod *from, struct pod *to, uint16_t port)
{
	const struct sockaddr_in sin = {.sin_family = AF_INET,
	    .sin_port = htons(port),
	    .sin_addr.s_addr = inet_addr(to->address)};
	int s = traffic_udp(from, port);

	ATF_REQUIRE(
	    connect(s, (const struct sockaddr *)&sin, sizeof(sin)) == 0);
	return s;
}

/* Returns the length, which differs from flow to flow. */
static size_t
make_datagram(uint8_t *buf, size_t flow, uint32_t number)
{
	size_t len = LOAD_DATAGRAM_MIN + 4 * flow;

	watch_fill(buf, len);
	memcpy(buf, &number, sizeof(number));
	memcpy(buf + len - sizeof(number), &number, sizeof(number));
	return len;
}

static void
flow_send(struct load *load, size_t i, uint64_t now)
{
	struct flow *flow = &load->flows[i];
	int count =
	    flow->next == flow->sent ? BURST : now > flow->sent_at + TIMEOUT;
	uint8_t buf[1024];

	for (; count > 0 && flow->sent < NUMBERS; count--) {
		size_t len = make_datagram(buf, i, flow->sent);

		flow->sent += send(flow->s, buf, len, MSG_DONTWAIT) != -1;
		flow->sent_at = now;
	}
}

static void
flow_receive(struct load *load, size_t i)
{
	struct flow *flow = &load->flows[i];
	uint8_t buf[1024], want[1024];
	uint32_t number;
	ssize_t n;

	while ((n = recv(load->flows[i ^ 1].s, buf, sizeof(buf),
		    MSG_DONTWAIT)) != -1) {
		memcpy(&number, buf, sizeof(number));
		if (number >= flow->sent ||
		    (size_t)n != make_datagram(want, i, number) ||
		    memcmp(buf, want, (size_t)n) != 0) {
			load->damaged++;
			continue;
		}
		if (flow->seen[number])
			load->twice++;
		else if (number < flow->next) {
			load->late += number >= flow->forgiven;
			load->lost -= number >= flow->forgiven;
		} else {
			uint32_t first = MAX(flow->next, flow->forgiven);

			load->lost += (int)(number - MIN(number, first));
			flow->next = number + 1;
		}
		flow->seen[number] = true;
	}
}

static void
stream_pass(struct load *load, size_t i)
{
	struct traffic_stream *out = &load->streams[i];
	struct traffic_stream *in = &load->streams[i ^ 1];

	load->damaged += !traffic_read(in);
	load->received[i] = in->received;
	if (out->sent - in->received < STREAM_WINDOW)
		load->damaged += !traffic_write(out);
}

static void
load_run(struct load *load)
{
	for (size_t tick = 0;; tick++) {
		for (size_t k = 0; k < 2 * FLOWS_A_TICK; k++) {
			size_t i =
			    (tick * 2 * FLOWS_A_TICK + k) % (2 * LOAD_FLOWS);

			flow_receive(load, i);
			flow_send(load, i, net_now());
		}
		stream_pass(load, tick % (2 * STREAMS));
		usleep(TICK_US);
	}
}

struct load *
load_start(struct pod *x, struct pod *y)
{
	struct load *load = mmap(NULL, sizeof(*load), PROT_READ | PROT_WRITE,
	    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	static uint16_t port = FIRST_PORT;
	pid_t pid;

	test_require_real_root();
	ATF_REQUIRE(load != MAP_FAILED);
	for (size_t i = 0; i < 2 * LOAD_FLOWS; i += 2, port++) {
		load->flows[i].s = udp_between(x, y, port);
		load->flows[i + 1].s = udp_between(y, x, port);
	}
	for (size_t i = 0; i < 2 * STREAMS; i += 2)
		NET_WAIT(traffic_connect(x, y, SIZE_MAX, &load->streams[i]));
	if ((pid = net_fork()) == 0)
		load_run(load);
	load->pid = pid;
	load->net = x->net;
	return load;
}

bool
load_passes(struct load *load)
{
	uint64_t end = net_now() + PASS_MAX * (uint64_t)net_slowness();
	size_t sent[2 * LOAD_FLOWS], received[2 * STREAMS], i = 0, k = 0;

	for (size_t n = 0; n < 2 * LOAD_FLOWS; n++)
		sent[n] = load->flows[n].sent;
	for (size_t n = 0; n < 2 * STREAMS; n++)
		received[n] = load->received[n];
	while (net_now() < end) {
		net_pause();
		while (i < 2 * LOAD_FLOWS && load->flows[i].next > sent[i])
			i++;
		while (k < 2 * STREAMS && load->received[k] > received[k])
			k++;
		if (i == 2 * LOAD_FLOWS && k == 2 * STREAMS)
			return true;
	}
	return false;
}

void
load_forgive(struct load *load)
{
	NET_WAIT(load_passes(load));
	NET_WAIT(load_passes(load));
	/* A lane that gets no processor can still hold overtaken datagrams. */
	for (size_t i = 0; i < 2 * LOAD_FLOWS; i++)
		load->flows[i].forgiven = load->flows[i].sent;
	load->lost = load->late = 0;
}

/*
 * Weave Net's router keeps the default receive buffer, which our bursts
 * overflow while it waits for a CPU.
 */
static bool
router_overflowed(const struct net *net)
{
	for (size_t i = 0; i < net->nhosts; i++)
		if (net->hosts[i].kind == HOST_WEAVER &&
		    net_try(net->hosts[i].ns,
			"nstat -as UdpRcvbufErrors | grep Udp") == 0)
			return true;
	return false;
}

/* Shows where datagrams were lost. */
static void
print_drops(const struct net *net)
{
	for (size_t i = 0; i < net->nhosts; i++)
		net_try(net->hosts[i].ns,
		    "echo host%zu; %s -s %s/ctl report | "
		    "grep -E '\"overlay.drop.[a-z_]*\": [1-9]'; "
		    "nstat -as UdpRcvbufErrors UdpSndbufErrors; "
		    "ip -s link show weave-tap | tail -n 4",
		    i + 1, net_program("weavectl"), net->hosts[i].directory);
}

void
load_require_complete(struct load *load)
{
	NET_WAIT(load_passes(load));
	NET_WAIT(load_passes(load));
	if (load->lost > 0)
		print_drops(load->net);
	ATF_REQUIRE_MSG(load->lost <= 0 || router_overflowed(load->net),
	    "%d datagrams were lost", load->lost);
}

void
load_require_in_order(struct load *load)
{
	load_require_complete(load);
	ATF_REQUIRE_MSG(load->late == 0, "%d datagrams came late", load->late);
}

void
load_stop(struct load *load)
{
	kill(load->pid, SIGKILL);
	waitpid(load->pid, NULL, 0);
	ATF_CHECK_MSG(load->twice == 0, "%d datagrams came twice", load->twice);
	ATF_CHECK_MSG(load->damaged == 0, "data was damaged");
}

void
load_burst(struct pod *from, const char *address, size_t size, int times)
{
	const struct sockaddr_in to = {.sin_family = AF_INET,
	    .sin_port = htons(TRAFFIC_PORT),
	    .sin_addr.s_addr = inet_addr(address)};
	uint8_t data[1500];

	watch_fill(data, size);
	for (int i = 0; i < LOAD_FLOWS; i++) {
		int s = traffic_udp(from, 0);

		for (int k = 0; k < times; k++)
			sendto(s, data, size, 0, (const struct sockaddr *)&to,
			    sizeof(to));
		close(s);
	}
}
