/*
 * Keys change every second while two pods constantly send each other numbered
 * packets. No packet may arrive twice, and none may get lost, except those that
 * the kernel counts as dropped from a queue. In one test case, one in twenty
 * packets of the control connection gets lost, too. In another, the keys do not
 * change, to show how many packets are dropped even then. If SOAK_SECONDS is
 * set, each test case takes that long and sends 50,000 packets a second.
 *
 * The queues are made long, so that few packets are dropped. The packets are so
 * large that no two fit into one datagram. So each dropped datagram is exactly
 * one lost packet.
 */
#include <sys/socket.h>
#include <sys/syscall.h>

#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/hosts/process.h"
#include "regress/lib/hosts/pair.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/traffic.h"
#include "regress/lib/traffic/cleartext.h"

#define SECONDS 10
#define RATE 2000 /* packets a second, both directions together */
#define SOAK_RATE 50000
#define BATCH 64
/* length of a packet, bytes; two do not fit into one datagram */
#define PACKET 800
/*
 * size of each socket buffer, bytes; the kernel's memory for UDP must hold all
 * of them
 */
#define BUFFER (24 << 20)
/* length of the TAP device's queue, frames; Linux 7.3 refuses more */
#define TAP_QUEUE 32767
#define SEGMENTS 64 /* the kernel may count this many lost datagrams as one */

enum losses {
	LOSES_NOTHING,
	LOSES_CONTROL
};

/* How many packets were dropped so far. No packet is counted in two places. */
struct drops {
	uint64_t devices; /* packets dropped by TAP devices and other links */
	uint64_t pods; /* packets dropped by the sockets of the pods */
	/*
	 * datagrams dropped by the sockets of the engines, as counted by the
	 * kernel, which may count several as one
	 */
	uint64_t engines;
	uint64_t sent; /* datagrams sent by the engines */
	uint64_t received;
	/* packets dropped by the engines themselves, for any reason */
	uint64_t own[2];
};

struct flow {
	int from;
	int to;
	struct sockaddr_in sin;
	uint64_t sent;
	/* packets that the sender's own kernel refused to send */
	uint64_t refused;
	uint64_t got;
	uint64_t twice;
	uint8_t *seen;
	uint64_t max;
};

static struct flow there, back;

static void
flow_open(struct flow *flow, struct pod *from, struct pod *to, uint64_t max)
{
	int size = BUFFER;

	flow->from = traffic_udp(from, 0);
	flow->to = traffic_udp(to, TRAFFIC_PORT);
	setsockopt(flow->to, SOL_SOCKET, SO_RCVBUFFORCE, &size, sizeof(size));
	setsockopt(flow->from, SOL_SOCKET, SO_SNDBUFFORCE, &size, sizeof(size));
	flow->sin.sin_family = AF_INET;
	flow->sin.sin_port = htons(TRAFFIC_PORT);
	ATF_REQUIRE_EQ(1, inet_pton(AF_INET, to->address, &flow->sin.sin_addr));
	flow->max = max;
	ATF_REQUIRE((flow->seen = calloc(max, 1)) != NULL);
}

static void
flow_send(struct flow *flow, uint64_t until)
{
	static uint8_t packets[BATCH][PACKET];
	struct iovec iov[BATCH];
	struct mmsghdr messages[BATCH] = {0};
	unsigned count = 0;
	int n;

	if (until > flow->max)
		until = flow->max;
	while (count < BATCH && flow->sent + count < until) {
		uint64_t number = flow->sent + count;

		if (packets[count][0] == 0)
			watch_fill(packets[count], PACKET);
		memcpy(packets[count] + PACKET - sizeof(number), &number,
		    sizeof(number));
		iov[count] = (struct iovec){packets[count], PACKET};
		messages[count].msg_hdr.msg_iov = &iov[count];
		messages[count].msg_hdr.msg_iovlen = 1;
		messages[count].msg_hdr.msg_name = &flow->sin;
		messages[count].msg_hdr.msg_namelen = sizeof(flow->sin);
		count++;
	}
	n = sendmmsg(flow->from, messages, count, MSG_DONTWAIT);
	if (n > 0)
		flow->sent += (uint64_t)n;
	else
		flow->refused += count > 0;
}

static void
flow_receive(struct flow *flow)
{
	static uint8_t packets[BATCH][PACKET + 1];
	struct iovec iov[BATCH];
	struct mmsghdr messages[BATCH] = {0};
	uint64_t number;
	int n;

	for (int i = 0; i < BATCH; i++) {
		iov[i] = (struct iovec){packets[i], PACKET + 1};
		messages[i].msg_hdr.msg_iov = &iov[i];
		messages[i].msg_hdr.msg_iovlen = 1;
	}
	while (
	    (n = recvmmsg(flow->to, messages, BATCH, MSG_DONTWAIT, NULL)) > 0)
		for (int i = 0; i < n; i++) {
			ATF_REQUIRE_EQ(PACKET, messages[i].msg_len);
			memcpy(&number, packets[i] + PACKET - sizeof(number),
			    sizeof(number));
			ATF_REQUIRE(number < flow->sent);
			flow->got += flow->seen[number] == 0;
			flow->twice += flow->seen[number] != 0;
			flow->seen[number] = 1;
		}
}

/*
 * Sums the drops of all devices. /proc/net/dev has 16 numbers for each device;
 * the 4th and the 12th count the packets dropped on receiving and on sending.
 */
static uint64_t
drops_of_devices(struct net *net, int ns)
{
	uint64_t sum = 0, value;
	char line[1024], *p;
	FILE *file;

	net_enter(ns);
	file = fopen("/proc/thread-self/net/dev", "r");
	ATF_REQUIRE(file != NULL);
	while (fgets(line, sizeof(line), file) != NULL) {
		if ((p = strchr(line, ':')) == NULL)
			continue;
		p++;
		for (int i = 1; i <= 16; i++) {
			value = strtoull(p, &p, 10);
			sum += i == 4 || i == 12 ? value : 0;
		}
	}
	fclose(file);
	net_leave(net);
	return sum;
}

/*
 * Sums the drops of all UDP sockets. In /proc/net/snmp, their columns are:
 * InDatagrams NoPorts InErrors OutDatagrams RcvbufErrors SndbufErrors
 * InCsumErrors IgnoredMulti MemErrors
 */
static uint64_t
drops_of_sockets(struct net *net, int ns)
{
	unsigned long receive = 0, send = 0, memory = 0;
	char line[1024];
	FILE *file;
	int n = 0;

	net_enter(ns);
	file = fopen("/proc/thread-self/net/snmp", "r");
	ATF_REQUIRE(file != NULL);
	while (n != 3 && fgets(line, sizeof(line), file) != NULL)
		n = sscanf(line, "Udp: %*u %*u %*u %*u %lu %lu %*u %*u %lu",
		    &receive, &send, &memory);
	ATF_REQUIRE_EQ(3, n);
	fclose(file);
	net_leave(net);
	return receive + send + memory;
}

/* The caller must release the result with json_decref(). */
static json_t *
counters(struct host *host)
{
	json_t *report = host_show(host, "report"), *all;

	all = json_incref(json_object_get(report, "Counters"));
	json_decref(report);
	ATF_REQUIRE(json_is_object(all));
	return all;
}

/*
 * Returns how many packets the engine dropped, but leaves out those that were
 * too large (the counter "emsgsize"): every five minutes the engine sends an
 * oversized packet on purpose to learn the path MTU. If a pod's packet is
 * dropped for its size, the test notices anyway, because the packet does not
 * arrive.
 */
static uint64_t
drops_of_engine(struct host *host)
{
	static const char prefix[] = "overlay.drop.";
	json_t *all = counters(host), *each;
	uint64_t sum = 0, value;
	const char *name;

	json_object_foreach(all, name, each) {
		value = (uint64_t)json_integer_value(each);
		if (strncmp(name, prefix, sizeof(prefix) - 1) != 0 ||
		    strcmp(name, "overlay.drop.emsgsize") == 0 || value == 0)
			continue;
		printf("%s: %s %lu\n", host->name, name, value);
		sum += value;
	}
	json_decref(all);
	return sum;
}

static struct drops
drops(struct pair *pair)
{
	struct net *net = pair->net;
	struct host *hosts[2] = {pair->a, pair->b};
	int pods[2] = {pair->x->ns, pair->y->ns};
	struct drops all = {0};

	all.devices = drops_of_devices(net, net->underlay);
	for (int i = 0; i < 2; i++) {
		all.devices += drops_of_devices(net, hosts[i]->ns) +
		    drops_of_devices(net, pods[i]);
		all.pods += drops_of_sockets(net, pods[i]);
		all.engines += drops_of_sockets(net, hosts[i]->ns);
		all.sent += host_sum(hosts[i], "PacketsSent");
		all.received += host_sum(hosts[i], "PacketsReceived");
		all.own[i] = drops_of_engine(hosts[i]);
	}
	return all;
}

/* Returns how many packets may have been dropped between two measurements. */
static uint64_t
drops_between(const struct drops *before, const struct drops *after)
{
	uint64_t devices = after->devices - before->devices;
	uint64_t pods = after->pods - before->pods;
	uint64_t runs = after->engines - before->engines;
	uint64_t datagrams = 0;

	if (runs > 0)
		datagrams = after->sent - before->sent -
		    (after->received - before->received);
	printf("dropped by devices %lu, by sockets of pods %lu, by sockets of "
	       "engines %lu datagrams in %lu runs\n",
	    devices, pods, datagrams, runs);
	ATF_CHECK(datagrams <= runs * SEGMENTS);
	return devices + pods + datagrams;
}

/*
 * Sets a permanent ARP entry, because packets that wait for a late ARP reply
 * can be dropped without being counted.
 */
static void
know(struct pod *pod, const struct pod *other)
{
	const uint8_t *mac = other->mac;

	net_run(pod->ns,
	    "ip neigh replace %s dev eth0 nud permanent "
	    "lladdr %02x:%02x:%02x:%02x:%02x:%02x",
	    other->address, mac[0], mac[1], mac[2], mac[3], mac[4], mac[5]);
}

/*
 * Makes the queues of the host's TAP device and UDP sockets so long that no
 * packet is lost while other processes have the CPU.
 */
static void
lengthen_queues(struct host *host)
{
	pid_t engine = host_process(host, "engine");
	int type, size = BUFFER, next = 0, fd, sockets = 0;
	socklen_t len = sizeof(type);

	test_require_real_root();
	net_run(host->ns, "ip link set weave-tap txqueuelen %d", TAP_QUEUE);
	while ((fd = process_next_fd(engine, &next)) != -1) {
		if (getsockopt(fd, SOL_SOCKET, SO_TYPE, &type, &len) == 0 &&
		    type == SOCK_DGRAM &&
		    setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &size,
			sizeof(size)) == 0)
			sockets++;
		close(fd);
	}
	ATF_REQUIRE(sockets >= 2);
}

static uint64_t
counter(struct host *host, const char *name)
{
	json_t *all = counters(host);
	uint64_t value;

	value = (uint64_t)json_integer_value(json_object_get(all, name));
	json_decref(all);
	return value;
}

static void
lose_control(struct host *host)
{
	net_run(host->ns,
	    "nft 'add table inet loss; "
	    "add chain inet loss in { type filter hook input priority 0; }; "
	    "add rule inet loss in meta l4proto tcp th dport %d "
	    "numgen random mod 100 < 5 counter drop; "
	    "add rule inet loss in meta l4proto tcp th sport %d "
	    "numgen random mod 100 < 5 counter drop'",
	    NET_PORT, NET_PORT);
}

/*
 * Reads the packets still in the queues, until no packet has arrived for five
 * seconds.
 */
static void
wait_for_idle(void)
{
	uint64_t got = 0, last = net_now();

	while ((there.got < there.sent || back.got < back.sent) &&
	    net_now() < last + 5000) {
		net_pause();
		flow_receive(&there);
		flow_receive(&back);
		if (there.got + back.got != got)
			last = net_now();
		got = there.got + back.got;
	}
}

static void
stream(struct pair *pair, uint64_t seconds, uint64_t rate)
{
	struct drops before = drops(pair), after;
	uint64_t begin, now, lost;

	flow_open(&there, pair->x, pair->y, seconds * rate / 2);
	flow_open(&back, pair->y, pair->x, seconds * rate / 2);
	begin = net_now();
	while ((now = net_now()) < begin + seconds * 1000) {
		uint64_t due = (now - begin) * rate / 2000;

		flow_send(&there, due);
		flow_send(&back, due);
		flow_receive(&there);
		flow_receive(&back);
		if (there.sent >= due && back.sent >= due)
			usleep(300);
	}
	wait_for_idle();
	after = drops(pair);
	lost = there.sent - there.got + back.sent - back.got;
	printf("in %lu s sent %lu and %lu, refused at once %lu and %lu times, "
	       "lost %lu and %lu, twice %lu and %lu\n",
	    seconds, there.sent, back.sent, there.refused, back.refused,
	    there.sent - there.got, back.sent - back.got, there.twice,
	    back.twice);
	ATF_CHECK_EQ(0, there.twice + back.twice);
	ATF_CHECK(lost <= drops_between(&before, &after));
	ATF_CHECK_EQ(before.own[0], after.own[0]);
	ATF_CHECK_EQ(before.own[1], after.own[1]);
	close(there.from);
	close(there.to);
	close(back.from);
	close(back.to);
	free(there.seen);
	free(back.seen);
}

static void
check_rekeys(struct pair *pair, uint64_t least)
{
	uint64_t rekeys[2] = {
	    counter(pair->a, "mesh.rekeys"), counter(pair->b, "mesh.rekeys")};
	uint64_t reauths = counter(pair->b, "mesh.reauths");

	printf("rekeyed %lu and %lu times, re-authenticated %lu times\n",
	    rekeys[0], rekeys[1], reauths);
	ATF_CHECK(rekeys[0] >= least);
	ATF_CHECK(rekeys[1] >= least);
	ATF_CHECK(least == 0 || reauths >= 1);
}

/* "interval" is the time between two changes of the keys, seconds. */
static void
soak(const char *interval, enum losses losses)
{
	const char *text = getenv("SOAK_SECONDS");
	uint64_t seconds = text == NULL ? SECONDS : strtoull(text, NULL, 10);
	uint64_t rate = text == NULL ? RATE : SOAK_RATE;
	struct pair pair = pair_new(NET_ENCRYPTED);
	bool often = strcmp(interval, "1") == 0;

	host_option(pair.a, "rekey-interval", "%s", interval);
	host_option(pair.b, "rekey-interval", "%s", interval);
	/* Let connections authenticate again from time to time as well. */
	if (often)
		host_option(pair.b, "reauth-interval", "3");
	if (text != NULL) {
		/*
		 * Stop the process that searches the underlay for clear text.
		 * It would have to read 100,000 packets a second, and so take
		 * CPU time from the daemons, which run on the same machine.
		 */
		watch_stop(pair.net->watch);
		pair.net->watch = NULL;
	}
	pair_start(&pair, PAIR_MTU);
	lengthen_queues(pair.a);
	lengthen_queues(pair.b);
	know(pair.x, pair.y);
	know(pair.y, pair.x);
	if (losses == LOSES_CONTROL) {
		lose_control(pair.a);
		lose_control(pair.b);
	}
	stream(&pair, seconds, rate);
	/*
	 * Require fewer rekeys if their packets get lost: each loss delays a
	 * rekey, because TCP sends the packet again only after 200 ms or more.
	 */
	check_rekeys(&pair,
	    !often                        ? 0
		: losses == LOSES_CONTROL ? seconds / 3
					  : seconds / 2);
	ATF_CHECK_EQ(0, counter(pair.a, "mesh.terminations"));
	ATF_CHECK_EQ(0, counter(pair.b, "mesh.terminations"));
	if (pair.net->watch != NULL)
		net_check(pair.net);
}

TEST_WITH(rekeying_loses_no_packet, "require.progs", "nft")
{
	soak("1", LOSES_NOTHING);
}

TEST_WITH(rekeying_survives_lost_control_messages, "require.progs", "nft")
{
	soak("1", LOSES_CONTROL);
}

TEST(long_lived_key_loses_no_packet)
{
	soak("120", LOSES_NOTHING);
}
