/* Which packets the health process takes as the answers to its probes. */

#include <net/if_arp.h>
#include <netinet/ip_icmp.h>
#include <netinet/tcp.h>

#include "regress/unit/played_fixture.h"
#include "weaved/health/packets.h"
#include "weaved/ipc/health.h"

static struct played netcfg;
static struct health_packet arriving;
static uint8_t frame[HEALTH_FRAME_MAX];
static int tap;

static void
begin(void)
{
	start_child(health_main);
	connect_as(&netcfg, IMSG_PIPE, PROC_NETCFG);
	play(&parent, IMSG_HEALTH_TAP, 0,
	    socket_for_child(SOCK_SEQPACKET, &tap), NULL, 0);
}

/* Returns false if the process has sent no further packet. */
static bool
next_sent(struct health_packet *packet)
{
	const ssize_t len = read(tap, frame, sizeof(frame));

	return len > 0 && health_decode(frame, (size_t)len, packet);
}

static bool
has_sent_reset(void)
{
	struct health_packet sent;

	return next_sent(&sent) && sent.kind == TH_RST;
}

static void
ask_for(enum health_probe probe)
{
	PLAY(&netcfg, IMSG_HEALTH_ROUND, 0,
	    (struct imsg_health_round){1u << probe, {{POD(1), POD(2)}}});
}

/* Has one probe sent, and prepares an answer to its port. */
static void
begin_round(enum health_probe probe, uint8_t kind)
{
	struct health_packet sent;

	ask_for(probe);
	ATF_REQUIRE(next_sent(&sent));
	arriving =
	    (struct health_packet){sent.protocol, kind, sent.to, sent.from};
}

static void
receive_part(size_t max)
{
	const size_t len = health_encode(&arriving, frame);

	ATF_REQUIRE(write(tap, frame, MIN(len, max)) > 0);
	advance(0);
}

static void
receive(void)
{
	receive_part(sizeof(frame));
}

static struct imsg_health_result
end_round(void)
{
	advance(HEALTH_ROUND_MS);
	ATF_CHECK_EQ(1, take(&netcfg.got[IMSG_HEALTH_RESULT]));
	return *LAST_GOT(netcfg, IMSG_HEALTH_RESULT, imsg_health_result);
}

TEST(only_the_right_kind_of_packet_answers_a_probe)
{
	static const struct {
		enum health_probe probe;
		uint8_t kind;
		bool passes, resets;
	} cases[] = {
	    {PROBE_TCP, TH_SYN, true},
	    {PROBE_TARGET, TH_SYN | TH_ACK, true, true},
	    {PROBE_TARGET, TH_RST},
	    {PROBE_HOST_TCP, TH_RST, true},
	    {PROBE_HOST_PING, ICMP_ECHOREPLY, true},
	    {PROBE_HOST_PING, ICMP_ECHO},
	    {PROBE_ARP, ARPOP_REPLY, true},
	    {PROBE_ARP, ARPOP_REQUEST},
	    {PROBE_UDP, 0, true},
	};

	begin();
	for (size_t i = 0; i < NROWS(cases); i++) {
		begin_round(cases[i].probe, cases[i].kind);
		receive();
		receive();
		ATF_CHECK_EQ_MSG(
		    cases[i].passes, end_round().lost == 0, "case %zu", i);
		ATF_CHECK_EQ(cases[i].resets, has_sent_reset());
	}
}

TEST(rewritten_source_is_reported)
{
	struct imsg_health_result result;

	begin();
	for (uint32_t n = 1; n <= 2; n++) {
		begin_round(PROBE_SOURCE, 0);
		arriving.from.addr = POD(n);
		receive();
		result = end_round();
		ATF_CHECK_EQ(n == 1, result.lost == 0);
		ATF_CHECK_EQ(n == 1 ? 0 : POD(2), result.source);
	}
}

TEST(stray_damaged_or_late_packet_is_no_answer)
{
	begin();
	begin_round(PROBE_TARGET, TH_SYN | TH_ACK);
	receive_part(40);
	arriving.to.port += 32;
	receive();
	arriving.to.port -= 32;
	ATF_CHECK(end_round().lost != 0);
	receive();
	ATF_CHECK(!has_sent_reset());
}

TEST(removed_tap_loses_all_probes)
{
	begin();
	ask_for(PROBE_TCP);
	/* With the probe unread, this makes read(2) fail at the other end. */
	close(tap);
	ATF_CHECK(end_round().lost != 0);
	ask_for(PROBE_TCP);
	ATF_CHECK(end_round().lost != 0);
}
