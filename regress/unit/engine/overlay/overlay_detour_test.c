/*
 * When frames leave lossy UDP for a relay, and which pings that takes. The test
 * plays the sleeves, and sets what they have measured.
 */
#include "regress/unit/spy_fixture.h"
#include "weaved/engine/overlay/overlay_internal.h"

#define SELF 1
#define PEER 2
#define RELAY 3

static struct sleeve {
	bool works;
	uint32_t fallback_mtu;
} direct = {true}, relayed = {true};
static struct overlay overlay;
static struct overlay_conn conn = {.overlay = &overlay,
    .peer = PEER,
    .has_key = true,
    .accepts_fallback = true,
    .sleeve = &direct,
    .fast_id = FAST_IDS};
static struct overlay_conn relay = {
    .overlay = &overlay, .peer = RELAY, .sleeve = &relayed};
static struct estimates measured;
static uint64_t now = 1000, next_hop = PEER;

SPY_AS(uint64_t, overlay_route_next_hop, next_hop, 0, void *arg, uint64_t peer);
SPY_AS(struct overlay_conn *, overlay_conn_of_peer,
    peer == PEER        ? &conn
	: peer == RELAY ? &relay
			: NULL,
    NULL, struct overlay *given, uint64_t peer);
SPY_AS(bool, sleeve_works, sleeve->works, false, const struct sleeve *sleeve);
SPY_OK(sleeve_established, const struct sleeve *sleeve);
SPY_AS(enum cause, sleeve_suspicion, CAUSE_NONE, CAUSE_NONE,
    const struct sleeve *sleeve);
SPY_AS(uint32_t, sleeve_mtu, 1400, 0, const struct sleeve *sleeve);
SPY(sleeve_ping_fallback, struct sleeve *sleeve, uint64_t at);
SPY(sleeve_forget_fallback, struct sleeve *sleeve);

FAKE(struct endpoint, sleeve_remote, const struct sleeve *sleeve)
{
	return (struct endpoint){.port = 6783};
}

FAKE(bool, sleeve_estimates, const struct sleeve *sleeve,
    struct estimates *estimates, uint64_t at)
{
	*estimates = measured;
	return spy_record("sleeve_estimates");
}

FAKE(
    void, sleeve_set_fallback, struct sleeve *sleeve, uint32_t mtu, uint64_t at)
{
	sleeve->fallback_mtu = mtu;
}

static void
op_want(struct paths *paths, uint64_t peer, uint64_t at)
{
}

static uint64_t
op_relay(struct paths *paths, uint64_t peer, uint64_t after)
{
	return spy_record("next_relay") ? RELAY : PEERNAME_UNKNOWN;
}

/* Makes n pings, and loses each "loss"-th of them, or none if that is 0. */
static struct estimate
pings(unsigned n, unsigned loss)
{
	struct estimate estimate = {0};

	for (unsigned i = n; i > 0; i--) {
		const uint16_t number = estimate_ping(&estimate, now);

		if (loss == 0 || (i - 2) % loss != 0 || i == 1)
			estimate_answer(&estimate, number, 1000, now);
	}
	return estimate;
}

/* Sends a frame after a second. Returns the pings by the fallback. */
static unsigned
send_frame(uint64_t after)
{
	static const struct overlay_ops ops = {
	    .want = op_want, .relay = op_relay};
	static const uint8_t data[FRAME_ETHERNET];

	overlay.ops = &ops;
	overlay.conf.name = SELF;
	fallback_choose(&conn, &(struct frame){data, sizeof(data), SELF, PEER},
	    now += after);
	return calls("sleeve_ping_fallback");
}

TEST(clean_or_unmeasured_udp_causes_no_search)
{
	measured.direct = pings(64, 0);
	conn.relay = RELAY;
	ATF_CHECK_EQ(0, send_frame(1000));
	ATF_CHECK_EQ(1, calls("sleeve_forget_fallback"));
	measured.direct = pings(64, 3);
	failing = "sleeve_estimates";
	ATF_CHECK_EQ(0, send_frame(1000));
	ATF_CHECK_EQ(0, calls("next_relay"));
}

TEST(lossy_udp_is_left_for_a_relay_that_has_proved_clean)
{
	measured.direct = pings(64, 3);
	measured.fallback = pings(ESTIMATE_PINGS, 0);
	failing = "next_relay";
	ATF_CHECK(send_frame(1000) == 0 && !conn.detour);
	failing = "";
	measured.fallback = pings(1, 0);
	ATF_CHECK_EQ(1, send_frame(1000));
	ATF_CHECK_EQ(1, send_frame(1000));
	ATF_CHECK(direct.fallback_mtu == 0 && calls("next_relay") == 2);
	measured.fallback = pings(ESTIMATE_PINGS, 0);
	ATF_CHECK_EQ(1, send_frame(1000));
	ATF_CHECK(direct.fallback_mtu != 0);
	/* If the relay fails, the very next frame takes UDP again. */
	relayed.works = false;
	send_frame(1);
	ATF_CHECK_EQ(0, direct.fallback_mtu);
}

TEST(silent_or_lossy_relay_is_replaced)
{
	conn.relay = RELAY;
	measured.direct = pings(64, 3);
	measured.fallback = pings(ESTIMATE_PINGS, 3);
	send_frame(1000);
	ATF_CHECK_EQ(1, calls("next_relay"));
	measured.fallback = pings(1, 0);
	for (int i = 1; i <= ESTIMATE_MISSING; i++) {
		estimate_ping(&measured.fallback, now);
		send_frame(1000);
		ATF_CHECK_EQ(i == ESTIMATE_MISSING, calls("next_relay"));
	}
}

TEST(slight_loss_doubles_the_pings_until_frames_take_the_relay)
{
	conn.relay = RELAY;
	measured.direct = pings(64, 14);
	ATF_REQUIRE(estimate_impaired(&measured.direct) &&
	    !estimate_lossy(&measured.direct));
	ATF_CHECK_EQ(2, send_frame(1000));
	measured.fallback = pings(64, 0);
	conn.detour = true;
	ATF_CHECK_EQ(1, send_frame(1000));
}

TEST(without_udp_the_fallback_is_measured_if_there_is_a_route)
{
	direct.works = false;
	conn.relay = RELAY;
	ATF_CHECK_EQ(1, send_frame(1000));
	next_hop = PEERNAME_UNKNOWN;
	ATF_CHECK_EQ(0, send_frame(1000));
}
