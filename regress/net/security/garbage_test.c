/*
 * Malformed packets and messages are sent to each socket of a daemon, which
 * must keep working. Some are random, others are valid ones with a few bytes
 * changed. The TCP and control sockets get a million messages each. The UDP
 * socket gets 100,000 packets, or ten million if SOAK_SECONDS is set.
 */
#include <sys/socket.h>
#include <sys/un.h>

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/ctl.h"
#include "common/imsg.h"
#include "regress/lib/hosts/pair.h"
#include "regress/lib/hosts/process.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/capture.h"

#define PACKETS 100000
#define SOAK_PACKETS 10000000
#define CHECK_EVERY 10000
#define CONNECTIONS 2000
#define MESSAGES 500 /* messages on one connection */
#define CLIENTS 2000

/* The state of the daemon before the test. It must be the same afterwards. */
struct before {
	pid_t parent, engine, control;
	uint64_t rss;
	size_t descriptors;
};

static struct before garbage_begin(struct pair *);
static void garbage_end(struct pair *, const struct before *);
static void garbage_change(uint8_t *, size_t);
static size_t garbage_header(uint8_t *);
static void garbage_connection(struct pair *, unsigned);
static void garbage_client(struct pair *, unsigned);

static struct before
garbage_begin(struct pair *pair)
{
	struct before before;

	srandom(1);
	before.parent = pair->a->pid;
	before.engine = host_process(pair->a, "engine");
	before.control = host_process(pair->a, "control");
	before.rss = process_rss(before.engine);
	before.descriptors = process_descriptors(before.engine, NULL);
	ATF_REQUIRE(before.engine > 0 && before.control > 0);
	return before;
}

static void
garbage_end(struct pair *pair, const struct before *before)
{
	pair_require(pair);
	ATF_CHECK_EQ(before->parent, pair->a->pid);
	ATF_CHECK_EQ(before->engine, host_process(pair->a, "engine"));
	ATF_CHECK_EQ(before->control, host_process(pair->a, "control"));
	NET_WAIT_LONG(90,
	    process_descriptors(before->engine, NULL) <=
		before->descriptors + 2);
	ATF_CHECK_MSG(
	    process_fits(process_rss(before->engine), before->rss + 32768),
	    "memory grew from %llu to %llu KiB",
	    (unsigned long long)before->rss,
	    (unsigned long long)process_rss(before->engine));
	NET_WAIT(pod_exchanges_tcp(pair->x, pair->y, 500000));
	net_check(pair->net);
}

/* Changes one to four random bytes. */
static void
garbage_change(uint8_t *bytes, size_t len)
{
	long n = random() % 4 + 1;

	while (n-- > 0)
		bytes[(size_t)random() % len] = (uint8_t)random();
}

TEST(mutated_udp_packets_are_harmless)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	static uint8_t buf[65536];
	struct record_packet *packet;
	struct record *record;
	struct before before;
	size_t packets, i, j;

	packets = getenv("SOAK_SECONDS") != NULL ? SOAK_PACKETS : PACKETS;
	pair_start(&pair, PAIR_MTU);
	record = record_new(pair.a);
	for (i = 0; i < 200; i++)
		NET_WAIT(pod_sends_udp(pair.y, pair.x, 16 + i * 5));
	NET_WAIT(record_collect(record) >= 200);
	before = garbage_begin(&pair);
	for (i = 0; i < packets; i++) {
		packet = &record->packets[(size_t)random() % record->count];
		memcpy(buf, packet->bytes, packet->len);
		if (i % 2 == 0)
			garbage_change(
			    buf + RECORD_HEADERS, packet->len - RECORD_HEADERS);
		else
			for (j = RECORD_HEADERS + 6; j < packet->len; j++)
				buf[j] = (uint8_t)random();
		record_send(record, buf, packet->len);
		if (i % CHECK_EVERY == 0)
			NET_WAIT(pod_pings(pair.x, pair.y, 56));
	}
	garbage_end(&pair, &before);
	record_free(record);
}

/*
 * Writes what a peer sends first on a connection, with random keys: a handshake
 * of either protocol version 2 (protocol-weave.md 1.1) or version 3
 * (protocol.md 4). Returns the length.
 */
static size_t
garbage_header(uint8_t *buf)
{
	static const char old[] = "weave\2\2\1";
	static const char hardened[] = "weave\3\3\0\0\0\55W3\0";
	bool is_old = random() % 2 == 0;
	size_t len = is_old ? sizeof(old) - 1 : sizeof(hardened) - 1;
	size_t rest = is_old ? 32 : 42;

	memcpy(buf, is_old ? old : hardened, len);
	while (rest-- > 0)
		buf[len++] = (uint8_t)random();
	return len;
}

static void
garbage_connection(struct pair *pair, unsigned kind)
{
	struct sockaddr_in sin = {
	    .sin_family = AF_INET, .sin_port = htons(NET_PORT)};
	struct timeval limit = {.tv_sec = 2};
	uint8_t buf[512];
	size_t i, j, len;
	int s;

	inet_pton(AF_INET, pair->a->address, &sin.sin_addr);
	s = traffic_socket(pair->net, pair->b->ns, AF_INET, SOCK_STREAM, 0);
	setsockopt(s, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit));
	if (connect(s, (struct sockaddr *)&sin, sizeof(sin)) == -1) {
		close(s);
		return;
	}
	len = kind % 4 == 0 ? 0 : garbage_header(buf);
	if (kind % 4 == 2)
		garbage_change(buf, len);
	if (len > 0 && send(s, buf, len, MSG_NOSIGNAL) == -1)
		len = 0;
	for (i = 0; i < MESSAGES; i++) {
		len = (size_t)random() % sizeof(buf) + 1;
		for (j = 0; j < len; j++)
			buf[j] = (uint8_t)random();
		if (len >= 4 && kind % 4 == 3) {
			buf[0] = buf[1] = 0;
			buf[2] = (uint8_t)((len - 4) >> 8);
			buf[3] = (uint8_t)(len - 4);
		}
		if (send(s, buf, len, MSG_NOSIGNAL | MSG_DONTWAIT) == -1)
			break;
	}
	close(s);
}

TEST(garbage_connections_are_harmless)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	struct before before;
	unsigned i;

	host_option(pair.a, "protocol", "mixed");
	pair_start(&pair, PAIR_MTU);
	before = garbage_begin(&pair);
	for (i = 0; i < CONNECTIONS; i++) {
		garbage_connection(&pair, i);
		if (i % 100 == 0)
			NET_WAIT(pod_pings(pair.x, pair.y, 56));
	}
	garbage_end(&pair, &before);
}

static void
garbage_client(struct pair *pair, unsigned kind)
{
	struct sockaddr_un sun = {.sun_family = AF_UNIX};
	struct timeval limit = {.tv_sec = 2};
	struct imsg_hdr hdr = {.type = CTL_HELLO};
	uint8_t buf[512];
	size_t i, j;
	int s;

	snprintf(sun.sun_path, sizeof(sun.sun_path), "%.90s/ctl",
	    pair->a->directory);
	ATF_REQUIRE((s = socket(AF_UNIX, SOCK_STREAM, 0)) != -1);
	setsockopt(s, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit));
	if (connect(s, (struct sockaddr *)&sun, sizeof(sun)) == -1) {
		close(s);
		return;
	}
	for (i = 0; i < MESSAGES; i++) {
		for (j = 0; j < sizeof(buf); j++)
			buf[j] = (uint8_t)random();
		hdr.type = (uint32_t)random() % (CTL_TYPE_MAX + 2);
		hdr.len = kind % 2 == 0 ? sizeof(buf)
					: (uint32_t)random() % sizeof(buf);
		if (kind % 4 != 0)
			memcpy(buf, &hdr, sizeof(hdr));
		if (send(s, buf, sizeof(buf), MSG_NOSIGNAL | MSG_DONTWAIT) ==
		    -1)
			break;
	}
	close(s);
}

TEST(garbage_control_clients_are_harmless)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	struct before before;
	unsigned i;

	pair_start(&pair, PAIR_MTU);
	before = garbage_begin(&pair);
	for (i = 0; i < CLIENTS; i++)
		garbage_client(&pair, i);
	garbage_end(&pair, &before);
}
