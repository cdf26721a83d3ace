/*
 * Lanes share one sequence of nonces and one window of those received. No nonce
 * is sent twice, and none is accepted twice.
 */
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/hosts/lanes.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/capture.h"
#include "weaved/engine/frame/inet.h"
#include "weaved/engine/sleeve/sleeve_packet.h"

#define SOURCE_PORT 34 /* offset in a recorded packet */
#define FIELD (RECORD_HEADERS + SLEEVE_PLAIN_HEADER) /* the sequence field */
#define FIELDS_MIN 10000
#define FIELDS_MAX 1000000
#define EPOCHS 5
#define ROUNDS 3
#define BURST 24 /* datagrams of each flow in a round: enough for a long race */
#define COPIES 4

/* The sequence fields that one host has sent. */
struct sent {
	struct record *record;
	uint64_t fields[FIELDS_MAX];
	size_t count;
	size_t from_port[4]; /* by the last two bits of the source port */
	unsigned epoch; /* the highest so far */
};

/* Returns true once enough packets of each lane and enough epochs are there. */
static bool
collect(struct sent *sent, unsigned epochs)
{
	struct record *record = sent->record;

	while (record_collect(record) > 0) {
		for (size_t i = 0; i < record->count; i++) {
			const uint8_t *bytes = record->packets[i].bytes;

			ATF_REQUIRE(record->packets[i].len >= FIELD + 8);
			ATF_REQUIRE(sent->count < FIELDS_MAX);
			memcpy(&sent->fields[sent->count++], bytes + FIELD, 8);
			sent->from_port[bytes[SOURCE_PORT + 1] & 3]++;
			if ((bytes[FIELD] & 0x7fu) > sent->epoch)
				sent->epoch = bytes[FIELD] & 0x7fu;
		}
		record_clear(record);
	}
	for (size_t i = 0; i < 4; i++)
		if (sent->from_port[i] < FIELDS_MIN / 10)
			return false;
	return sent->count >= FIELDS_MIN && sent->epoch + 1 >= epochs;
}

static int
compare(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(uint64_t));
}

/*
 * The field holds all that differs between the nonces of one sender on one
 * connection: the flag DF, the epoch and the counter.
 */
static void
require_unique(const char *protocol, unsigned epochs)
{
	static struct sent sent[2];
	struct pair pair = lanes_pair(NET_ENCRYPTED);
	struct load *load;

	for (size_t i = 0; i < 2; i++) {
		host_option(&pair.a[i], "protocol", "%s", protocol);
		host_option(&pair.a[i], "rekey-interval", "1");
		sent[i].record = record_new(&pair.a[!i]);
	}
	load = lanes_start(&pair);
	NET_WAIT(collect(&sent[0], epochs) + collect(&sent[1], epochs) == 2);
	for (size_t i = 0; i < 2; i++) {
		size_t twice = 0;

		ATF_REQUIRE_EQ(
		    0, host_counter(&pair.a[i], "mesh.terminations"));
		qsort(sent[i].fields, sent[i].count, sizeof(uint64_t), compare);
		for (size_t k = 1; k < sent[i].count; k++)
			twice += sent[i].fields[k] == sent[i].fields[k - 1];
		ATF_CHECK_MSG(twice == 0, "host%zu repeated %zu of %zu nonces",
		    i + 1, twice, sent[i].count);
	}
	load_require_in_order(load);
	lanes_finish(pair.net, load);
}

TEST(nonces_are_unique_across_lanes)
{
	require_unique("hardened", EPOCHS);
}

/* Version 2 has one key for the whole connection. */
TEST(version_2_repeats_no_nonce)
{
	require_unique("weave", 1);
}

/*
 * Sends each recorded packet with frames from four source ports, so that each
 * lane gets it. Returns the number of different packets.
 */
static uint64_t
send_copies(struct record *record)
{
	uint64_t count = 0;

	for (size_t i = 0; i < record->count; i++) {
		struct record_packet *packet = &record->packets[i];

		if (packet->len < RECORD_HEADERS + LOAD_DATAGRAM_MIN)
			continue;
		for (uint16_t k = 0; k < COPIES; k++) {
			be16enc(packet->bytes + SOURCE_PORT, 50000 + k);
			record_send(record, packet->bytes, packet->len);
		}
		count++;
	}
	return count;
}

/*
 * Host b's firewall withholds packets. Their copies then wait in the sockets of
 * all lanes of the stopped engine, so that the lanes open them at the same
 * time. Each arrives once. Later copies do not arrive.
 */
static void
replay_round(struct pair *pair, struct load *load)
{
	uint64_t replays = host_counter(pair->b, "overlay.drop.replay");
	pid_t engine = host_process(pair->b, "engine");
	struct record *record = record_new(pair->b);
	int in = traffic_udp(pair->y, TRAFFIC_PORT);
	size_t got = 0;

	net_run(pair->b->ns,
	    "nft 'table inet hold { chain c { type filter hook input "
	    "priority 0; " LANES_FRAMES " drop; }; }'");
	load_burst(pair->x, pair->y->address, 1300, BURST);
	NET_WAIT(record_collect(record) >= BURST * LOAD_FLOWS);
	ATF_REQUIRE(engine > 0 && kill(engine, SIGSTOP) == 0);
	net_run(pair->b->ns, "nft delete table inet hold");
	record_collect(record);
	replays += (COPIES - 1) * send_copies(record);
	kill(engine, SIGCONT);
	NET_WAIT((got += traffic_drain(in)) >= BURST * LOAD_FLOWS);
	load_require_complete(load);
	ATF_REQUIRE_EQ(BURST * LOAD_FLOWS, got + traffic_drain(in));
	replays += COPIES * send_copies(record);
	NET_WAIT(host_counter(pair->b, "overlay.drop.replay") >= replays);
	ATF_REQUIRE_EQ(0, traffic_drain(in));
	close(in);
	record_free(record);
}

LANES_CASES(replays_are_refused_across_lanes)
{
	struct pair pair = lanes_pair(NET_ENCRYPTED);
	struct load *load = lanes_start(&pair);

	for (int i = 0; i < ROUNDS; i++)
		replay_round(&pair, load);
	lanes_require_pair(&pair, load);
	lanes_finish(pair.net, load);
}
