/*
 * Two hosts with a pod each. One host switches off its offloads one by one, and
 * all together. Traffic is not affected, and the status shows which offloads
 * are on.
 */
#include <stdlib.h>
#include <string.h>

#include "regress/lib/hosts/pair.h"
#include "regress/lib/test.h"

#define TCP_BYTES 8000000
#define ETHERTYPE 0x88b5

static const char *const keys[] = {
    "offload-tap", "offload-udp-send", "offload-udp-receive", "coalesce"};
#define KEYS (sizeof(keys) / sizeof(keys[0]))

static void carries(struct pod *, struct pod *);
static void without(enum net_cipher, unsigned, const char *);

static void
carries(struct pod *from, struct pod *to)
{
	struct traffic_frame frame = {
	    .to = to->mac, .type = ETHERTYPE, .vlan = 42, .size = 1000};
	size_t size;

	for (size = 1; size <= PAIR_MTU - 28; size += 91)
		NET_WAIT(pod_sends_udp(from, to, size));
	NET_WAIT(pod_sends_frame(from, to, &frame));
	NET_WAIT(pod_exchanges_tcp(from, to, TCP_BYTES));
}

/*
 * Starts two hosts and checks which offloads the status of the first one shows.
 * Each bit that is 1 in "off" sets one of that host's configuration keys to
 * "no".
 */
static void
without(enum net_cipher cipher, unsigned off, const char *shown)
{
	const char *offloads;
	struct pair pair;
	json_t *status;

	if (getenv("NET_OPTIONS") != NULL)
		atf_tc_skip("chooses the offloads itself");
	pair = pair_new(cipher);
	for (size_t i = 0; i < KEYS; i++) {
		if ((off & 1u << i) != 0)
			host_option(pair.a, keys[i], "no");
	}
	pair_start(&pair, PAIR_MTU);
	carries(pair.x, pair.y);
	carries(pair.y, pair.x);
	net_run(pair.a->ns, "ip link show weave-tap | grep -q 'qlen 1000'");
	status = host_show(pair.a, "status");
	offloads = json_string_value(
	    json_object_get(json_object_get(status, "Router"), "Offloads"));
	ATF_CHECK_STREQ(shown, offloads == NULL ? "" : offloads);
	json_decref(status);
	net_check(pair.net);
}

#define OFFLOAD_TEST(name, off, shown)              \
	TEST(name)                                  \
	{                                           \
		without(NET_ENCRYPTED, off, shown); \
	}

OFFLOAD_TEST(traffic_passes_with_all_offloads, 0,
    "tap, tap-udp, udp-send, udp-receive, coalesce")
OFFLOAD_TEST(traffic_passes_without_tap_offload, 1, "udp-send, udp-receive")
OFFLOAD_TEST(
    traffic_passes_without_udp_send, 2, "tap, tap-udp, udp-receive, coalesce")
OFFLOAD_TEST(
    traffic_passes_without_udp_receive, 4, "tap, tap-udp, udp-send, coalesce")
OFFLOAD_TEST(
    traffic_passes_without_coalescing, 8, "tap, tap-udp, udp-send, udp-receive")
OFFLOAD_TEST(traffic_passes_without_any_offload, 15, "none")

TEST(unencrypted_traffic_passes_without_offloads)
{
	without(NET_PLAIN, 0, "tap, tap-udp, udp-send, udp-receive, coalesce");
}
