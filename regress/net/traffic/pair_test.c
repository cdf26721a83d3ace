/* Two hosts with a pod each: every kind of Ethernet frame arrives unchanged. */
#include "regress/lib/hosts/pair.h"
#include "regress/lib/test.h"

#define TCP_BYTES 4000000
#define ETHERTYPE 0x88b5 /* reserved for local experiments */

static void pair_sizes(struct pod *, struct pod *);
static void pair_frames(struct pod *, struct pod *);
static void pair_carries(enum net_cipher);

/*
 * Sends UDP datagrams of every size up to the MTU. A single datagram may be
 * lost, but every size must get through.
 */
static void
pair_sizes(struct pod *from, struct pod *to)
{
	size_t size;

	for (size = 1; size <= PAIR_MTU - 28; size++)
		NET_WAIT(pod_sends_udp(from, to, size));
}

static void
pair_frames(struct pod *from, struct pod *to)
{
	static const uint8_t broadcast[] = {255, 255, 255, 255, 255, 255};
	static const uint8_t multicast[] = {1, 0, 0x5e, 0, 0, 0xfb};
	const uint8_t *destinations[] = {to->mac, broadcast, multicast};
	static const size_t sizes[] = {46, 500, 1000, PAIR_MTU};
	struct traffic_frame frame;
	size_t i, j;

	for (i = 0; i < 3; i++)
		for (j = 0; j < 4; j++) {
			frame.to = destinations[i];
			frame.size = sizes[j];
			frame.type = ETHERTYPE;
			frame.vlan = 0;
			NET_WAIT(pod_sends_frame(from, to, &frame));
			frame.vlan = 42;
			NET_WAIT(pod_sends_frame(from, to, &frame));
			/* IEEE 802.3: the type field contains the length */
			frame.type = (uint16_t)sizes[j];
			frame.vlan = 0;
			NET_WAIT(pod_sends_frame(from, to, &frame));
		}
}

static void
pair_carries(enum net_cipher cipher)
{
	struct pair pair = pair_new(cipher);

	pair_start(&pair, PAIR_MTU);
	pair_sizes(pair.x, pair.y);
	pair_frames(pair.x, pair.y);
	pair_frames(pair.y, pair.x);
	NET_WAIT(pod_exchanges_tcp(pair.x, pair.y, TCP_BYTES));
	NET_WAIT(pod_exchanges_tcp(pair.y, pair.x, TCP_BYTES));
	ATF_CHECK_EQ(20, pod_broadcasts(pair.x, pair.y, 20));
	NET_WAIT(pod_pings(pair.x, pair.y, 8000));
	net_check(pair.net);
}

TEST(pods_talk_encrypted)
{
	pair_carries(NET_ENCRYPTED);
}

TEST(pods_talk_unencrypted)
{
	pair_carries(NET_PLAIN);
}
