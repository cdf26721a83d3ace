/* A sleeve that has not started, or lacks the peer's address or buffers. */
#include <string.h>

#include "regress/lib/test.h"
#include "regress/lib/traffic/inet_frames.h"
#include "weaved/engine/sleeve/sleeve_internal.h"

#define SELF 1
#define PEER 2
#define CONGESTED 3 /* the ECN mark CE */

static const struct endpoint remote = {IPADDR4(0xc0000202), 6783};
static struct overlay_counters counters;
static struct packet_pool *pool;
static struct sleeve *sleeve;
static unsigned packets_sent;
static bool frame_passed;
static uint8_t data[INET_FRAME_MAX];

static void
op_send(void *arg, bool df, struct packet *packet, struct sleeve_result *result,
    uint64_t now)
{
	packets_sent++;
	packet_put(pool, packet);
}

static void
op_frame(void *arg, struct frame *frame, uint64_t now)
{
	frame_passed = true;
}

static void
setup(void)
{
	static const struct sleeve_ops ops = {op_send, .frame = op_frame};
	static const uint32_t mtu = 1376;

	pool = packet_pool_new(4);
	sleeve = sleeve_new(&(struct sleeve_conf){SELF, PEER, .pod_mtu = &mtu,
				.remote = remote},
	    &ops, NULL, &pool, &counters);
	ATF_REQUIRE(pool != NULL && sleeve != NULL);
}

static void
teardown(void)
{
	sleeve_free(sleeve);
	packet_pool_free(pool);
}

static unsigned
send_frame(void)
{
	struct frame frame = {
	    data, inet_frame_make(data, &(struct inet_frame){0}), SELF, PEER};

	packets_sent = 0;
	frame_decode(&frame);
	sleeve_send(sleeve, &frame, 0);
	sleeve_flush(sleeve, 0);
	return packets_sent;
}

/* Returns true if a frame of the peer that knows no ECN is passed on. */
static bool
receive_frame(bool by_fallback, uint8_t ecn)
{
	struct packet *packet = packet_get(pool);
	const size_t len = inet_frame_make(data, &(struct inet_frame){0});
	struct sleeve_datagram datagram;
	struct sleeve_opening opening;
	uint64_t peer_id;

	frame_passed = false;
	data[FRAME_ETHERNET + 1] = 0;
	sleeve_packet_begin(packet, false);
	memcpy(sleeve_packet_add(packet, PEER, SELF, len), data, len);
	packet_end_datagram(packet);
	sleeve_packet_plain(packet, PEER);
	datagram = (struct sleeve_datagram){
	    packet->data, packet->len, remote, .ecn = ecn};
	ATF_REQUIRE(sleeve_datagram_pull_name(&datagram, &peer_id));
	if (by_fallback)
		sleeve_receive_fallback(sleeve, &datagram, 0);
	else
		sleeve_receive(sleeve, &datagram, 1, &opening, 0);
	packet_put(pool, packet);
	return frame_passed;
}

TEST(nothing_passes_before_the_connection_is_confirmed)
{
	const uint8_t mtu[] = {5, 0};

	setup();
	for (unsigned confirmed = 0; confirmed < 2; confirmed++) {
		ATF_CHECK_EQ(confirmed, send_frame());
		ATF_CHECK_EQ(confirmed, receive_frame(false, 0));
		ATF_CHECK_EQ(confirmed, receive_frame(true, 0));
		sleeve_control(sleeve, SLEEVE_POD_MTU, mtu, sizeof(mtu), 0);
		ATF_CHECK_EQ(confirmed ? 1280 : 0, sleeve_peer_mtu(sleeve));
		if (!confirmed)
			sleeve_confirm(sleeve, 0);
	}
	/* A sender that cannot read a congestion mark learns by the loss. */
	ATF_CHECK(!receive_frame(false, CONGESTED));
	ATF_CHECK_EQ(1, counters.drop[DROP_CONGESTED]);
	teardown();
}

/* Returns how many of the three kinds of special frames are sent. */
static unsigned
send_specials(void)
{
	packets_sent = 0;
	sleeve_send_heartbeat(sleeve, 0);
	sleeve_send_padded(sleeve, PATH_DF, false, data, 1, 100, 0);
	sleeve_send_special_from(sleeve, 1, 100, 0, 0);
	return packets_sent;
}

TEST(nothing_is_sent_without_a_buffer_or_an_address)
{
	struct packet_pool *const empty = packet_pool_new(1), *full;

	setup();
	sleeve_confirm(sleeve, 0);
	ATF_CHECK_EQ(3, send_specials());
	packet_get(empty);
	full = pool;
	pool = empty;
	ATF_CHECK_EQ(0, send_specials() + send_frame());
	ATF_CHECK_EQ(4, counters.drop[DROP_NO_BUFFER]);
	pool = full;
	sleeve_forget_path(sleeve, 0);
	ATF_CHECK_EQ(0, send_specials());
	packet_pool_free(empty);
	teardown();
}
