/*
 * A hundred thousand recorded packets are sent again, and none of them is
 * delivered.
 */
#include <unistd.h>

#include "regress/lib/hosts/pair.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/capture.h"
#include "regress/lib/clients/web.h"

#define METRICS "127.0.0.1:6782"
#define DATAGRAMS 300
#define REPLAYS 100000
#define BATCH 200 /* packets that fit into a socket buffer */

static void replay_record(struct pair *, struct record *);
static void replay_batch(struct record *, size_t);
static uint64_t replay_epoch(struct host *);

/* Sends datagrams from x to y and records each of them. */
static void
replay_record(struct pair *pair, struct record *record)
{
	size_t i;

	for (i = 0; i < DATAGRAMS; i++)
		NET_WAIT(pod_sends_udp(pair->x, pair->y, 100 + i));
	NET_WAIT(record_collect(record) >= DATAGRAMS);
}

static void
replay_batch(struct record *record, size_t from)
{
	size_t i;

	for (i = from; i < from + BATCH; i++)
		record_send(record, record->packets[i % record->count].bytes,
		    record->packets[i % record->count].len);
}

TEST(replay_on_same_connection_is_dropped)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	struct record *record;
	uint64_t before;
	char series[128];
	size_t i;
	int in;

	host_option(pair.b, "metrics", METRICS);
	pair_start(&pair, PAIR_MTU);
	record = record_new(pair.b);
	replay_record(&pair, record);
	in = traffic_udp(pair.y, TRAFFIC_PORT);
	before = host_sum(pair.b, "Replays");
	for (i = 0; i < REPLAYS; i += BATCH) {
		replay_batch(record, i);
		NET_WAIT(host_sum(pair.b, "Replays") >= before + i + BATCH);
	}
	ATF_CHECK_EQ(0, traffic_drain(in));
	close(in);
	/* The metrics count every repeated packet as a replay from host a. */
	snprintf(series, sizeof(series),
	    "weaved_peer_drops_by_reason_total{peer=\"%s\",reason=\"replay\"}",
	    pair.a->name);
	NET_WAIT(web_metric(web_get(pair.b, METRICS, "/metrics"), series) >=
	    REPLAYS);
	pair_require(&pair);
	net_check(pair.net);
	/* When the peer is gone, its metrics disappear. */
	host_stop(pair.a);
	NET_WAIT_LONG(90,
	    web_get(pair.b, METRICS, "/metrics")->status == 200 &&
		strstr(web_get(pair.b, METRICS, "/metrics")->body,
		    "weaved_peer_drops_by_reason_total{") == NULL);
	record_free(record);
}

/* Packets of an earlier connection are not accepted on the next one. */
TEST(replay_on_next_connection_is_dropped)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	struct record *record;
	size_t i;
	int in;

	pair_start(&pair, PAIR_MTU);
	record = record_new(pair.b);
	replay_record(&pair, record);
	host_stop(pair.b);
	host_start(pair.b);
	pair_require(&pair);

	in = traffic_udp(pair.y, TRAFFIC_PORT);
	for (i = 0; i < 10000; i += BATCH)
		replay_batch(record, i);
	pair_require(&pair);
	ATF_CHECK_EQ(0, traffic_drain(in));
	close(in);
	net_check(pair.net);
	record_free(record);
}

static uint64_t
replay_epoch(struct host *host)
{
	json_t *rows = host_show(host, "peer sessions");
	uint64_t epoch = (uint64_t)json_integer_value(
	    json_object_get(json_array_get(rows, 0), "Epoch"));

	json_decref(rows);
	return epoch;
}

/*
 * Packets of earlier epochs are not accepted, whether the daemon still has the
 * old keys or not.
 */
TEST(replay_of_earlier_epoch_is_dropped)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	struct record *record;
	uint64_t first;
	size_t i;
	int in;

	host_option(pair.a, "rekey-interval", "2");
	host_option(pair.b, "rekey-interval", "2");
	pair_start(&pair, PAIR_MTU);
	record = record_new(pair.b);
	replay_record(&pair, record);
	first = replay_epoch(pair.b);
	in = traffic_udp(pair.y, TRAFFIC_PORT);
	for (i = 0; replay_epoch(pair.b) < first + 4; i += BATCH)
		replay_batch(record, i);
	for (; i < 10000; i += BATCH)
		replay_batch(record, i);
	pair_require(&pair);
	ATF_CHECK_EQ(0, traffic_drain(in));
	ATF_CHECK_EQ(1, host_connections(pair.b, "established", NULL));
	close(in);
	net_check(pair.net);
	record_free(record);
}
