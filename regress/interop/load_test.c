/*
 * A pod behind an original Weave router and one behind weaved exchange data at
 * full speed in both directions for SOAK_SECONDS: TCP, and large and small UDP
 * packets. Neither router may receive a packet that it cannot decode. The
 * result of each load is printed on one line.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "regress/lib/hosts/net.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/traffic.h"
#include "regress/lib/hosts/weaver.h"

#define SECONDS 12 /* enough to run each of the loads once */
#define TCP_BYTES 20000000

static const char *const loads[] = {"", "-R", "-u -b 400M -l 1300",
    "-u -b 400M -l 1300 -R", "-u -b 20M -l 64", "-u -b 20M -l 64 -R"};
#define LOADS (sizeof(loads) / sizeof(loads[0]))

/* These drop reasons show that a packet was damaged or misunderstood. */
static const char *const errors[] = {"truncated", "unknown_name", "bad_packet",
    "replay", "short_frame", "bad_special", "bad_control"};
#define ERRORS (sizeof(errors) / sizeof(errors[0]))

static uint64_t load_errors(struct host *);
static bool load_once(struct pod *, struct pod *, unsigned, const char *);
static void load_run(struct pod *, struct pod *, unsigned);
static void load_both_directions(enum net_cipher);

static uint64_t
load_errors(struct host *host)
{
	json_t *report = host_show(host, "report"), *counters, *value;
	uint64_t sum = 0;
	char name[64];

	counters = json_object_get(report, "Counters");
	for (size_t i = 0; i < ERRORS; i++) {
		snprintf(name, sizeof(name), "overlay.drop.%s", errors[i]);
		value = json_object_get(counters, name);
		ATF_REQUIRE_MSG(json_is_integer(value), "%s", name);
		if (json_integer_value(value) != 0)
			printf("%s: %" JSON_INTEGER_FORMAT "\n", name,
			    json_integer_value(value));
		sum += (uint64_t)json_integer_value(value);
	}
	json_decref(report);
	return sum;
}

/* Runs iperf3 and prints how much arrived. Returns false if iperf3 failed. */
static bool
load_once(
    struct pod *server, struct pod *client, unsigned seconds, const char *load)
{
	bool reverse = strstr(load, "-R") != NULL;
	struct host *from = reverse ? server->host : client->host;
	double took, bytes;
	json_t *result, *sum;
	char path[192];
	int status;

	snprintf(path, sizeof(path), "%s/iperf3", client->host->directory);
	status = net_try(client->ns, "iperf3 -c %s -t %u %s -J >%s",
	    server->address, seconds, load, path);
	result = json_load_file(path, 0, NULL);
	sum = json_object_get(json_object_get(result, "end"), "sum_received");
	took = json_number_value(json_object_get(sum, "seconds"));
	bytes = json_number_value(json_object_get(sum, "bytes"));
	if (status != 0 || bytes == 0)
		printf("iperf3 %s: status %d, %s\n", load, status,
		    json_string_value(json_object_get(result, "error")));
	else
		printf("load: %s %s from %s, %s: %.1f s, %.0f bytes\n",
		    from->net->cipher == NET_ENCRYPTED ? "encrypted" : "plain",
		    strstr(load, "-u") != NULL ? "udp" : "tcp",
		    from->kind == HOST_WEAVER ? "router" : "ours",
		    load[0] != '\0' ? load : "-", took, bytes);
	json_decref(result);
	return status == 0 && bytes > 0;
}

static void
load_run(struct pod *server, struct pod *client, unsigned seconds)
{
	unsigned each = seconds / LOADS > 0 ? seconds / LOADS : 1;

	net_run(server->ns, "iperf3 -s -D -I %s/iperf3.pid",
	    server->host->directory);
	for (size_t i = 0; i < LOADS; i++)
		NET_WAIT(load_once(server, client, each, loads[i]));
	net_run(server->ns, "kill $(tr -d '\\0' <%s/iperf3.pid)",
	    server->host->directory);
}

static void
load_both_directions(enum net_cipher cipher)
{
	const char *text = getenv("SOAK_SECONDS");
	unsigned seconds = text != NULL ? (unsigned)atoi(text) : SECONDS;
	struct host *router, *ours;
	uint64_t bad;
	struct pod *x, *y;
	struct net *net;

	weaver_required();
	net = net_new(cipher);
	router = weaver_host(net);
	ours = net_host(net);
	if (cipher == NET_ENCRYPTED)
		host_option(ours, "protocol", "mixed");
	host_option(ours, "log", "info");
	host_peer(ours, router->address);
	host_start(router);
	host_start(ours);
	x = net_pod(router, 1376);
	y = net_pod(ours, 1376);
	NET_WAIT(net_full_mesh(net));
	NET_WAIT(net_pings_all(net));
	load_run(x, y, seconds / 2);
	load_run(y, x, seconds / 2);
	NET_WAIT(pod_exchanges_tcp(x, y, TCP_BYTES));
	bad = load_errors(ours);
	printf("load: %" PRIu64 " decoding errors\n", bad);
	ATF_CHECK_EQ(0, bad);
	ATF_CHECK(!host_log_has(router, "ecrypt"));
	ATF_CHECK(!host_log_has(router, "ecoding"));
	ATF_CHECK(net_full_mesh(net));
	net_check(net);
}

TEST(load_causes_no_decoding_error)
{
	load_both_directions(NET_ENCRYPTED);
}

TEST(plain_load_causes_no_decoding_error)
{
	load_both_directions(NET_PLAIN);
}
