/* Which packets the health process takes as the answers to its probes. */
#include <sys/uio.h>

#include <fcntl.h>
#include <net/if_arp.h>
#include <netinet/ip_icmp.h>
#include <netinet/tcp.h>
#include <setjmp.h>

#include "regress/lib/fakes/call_log.h"
#include "regress/unit/clock_fixture.h"
#include "regress/unit/netcfg/pipe_fixture.h"
#include "weaved/health/packets.h"
#include "weaved/shared/health.h"

static jmp_buf started;
static const struct dispatch_entry *table;
static size_t entries;
static struct event *tap;
static struct health_packet sent, arriving;

FAKE(void, child_init, enum proc_id proc, const struct dispatch_entry *list,
    size_t n, void *arg)
{
	table = list;
	entries = n;
}

FAKE(void, child_run, void)
{
	longjmp(started, 1);
}

FAKE(struct event *, watch_new, struct event_base *base, int fd, short what,
    event_callback_fn callback, void *arg)
{
	return tap = event_new(base, fd, what, callback, arg);
}

FAKE(size_t, health_encode, const struct health_packet *packet, uint8_t *frame)
{
	sent = *packet;
	return 0;
}

FAKE(bool, health_decode, const uint8_t *frame, size_t len,
    struct health_packet *packet)
{
	*packet = arriving;
	return query("decode") == 0;
}

FAKE(ssize_t, writev, int fd, const struct iovec *iov, int n)
{
	return call("%s",
	    sent.protocol == IPPROTO_TCP && sent.kind == TH_RST ? "reset"
								: "probe");
}

FAKE(ssize_t, read, int fd, void *buf, size_t size)
{
	errno = 0;
	return query("read") == -1 ? -1 : (ssize_t)size;
}

static void
from_parent(uint32_t type, int fd)
{
	for (size_t i = 0; i < entries; i++)
		if (table[i].type == type)
			table[i].handler(NULL, &(struct imsg){.fd = fd});
}

/* Returns the descriptor that stands for the TAP. */
static int
begin(void)
{
	if (setjmp(started) == 0)
		health_main();
	from_parent(IMSG_PIPE, -1);
	from_parent(IMSG_HEALTH_TAP, open(".", O_RDONLY));
	return event_get_fd(tap);
}

/* Sends one probe, and prepares an answer to its port. */
static void
begin_round(enum health_probe probe, uint8_t kind)
{
	struct imsg_health_round round = {1u << probe, {{POD(1), POD(2)}}};

	play(IMSG_HEALTH_ROUND, &round, sizeof(round));
	arriving =
	    (struct health_packet){sent.protocol, kind, sent.to, sent.from};
}

static void
receive(void)
{
	event_get_callback(tap)(-1, EV_READ, NULL);
}

static struct imsg_health_result
end_round(void)
{
	struct imsg_health_result result;

	advance(HEALTH_ROUND_MS);
	ATF_CHECK_EQ(IMSG_HEALTH_RESULT, played.type);
	memcpy(&result, played.data, sizeof(result));
	return result;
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
	    {PROBE_UDP, TH_SYN | TH_ACK, true},
	};

	begin();
	for (size_t i = 0; i < LENGTH(cases); i++) {
		begin_round(cases[i].probe, cases[i].kind);
		receive();
		receive();
		ATF_CHECK_EQ_MSG(
		    cases[i].passes, end_round().lost == 0, "case %zu", i);
		CHECK_CALLS(cases[i].resets ? "probe; reset" : "probe");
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
	fail_one_call("decode", 0, 0);
	receive();
	fail_one_call("read", EAGAIN, 0);
	receive();
	arriving.to.port += 32;
	receive();
	arriving.to.port -= 32;
	ATF_CHECK(end_round().lost != 0);
	receive();
	CHECK_CALLS("probe");
}

TEST(removed_tap_is_closed_and_loses_all_probes)
{
	const int fd = begin();

	fail_one_call("read", EAGAIN, 0);
	receive();
	ATF_CHECK(fcntl(fd, F_GETFD) != -1);
	fail_one_call("read", EBADFD, 0);
	receive();
	ATF_CHECK(fcntl(fd, F_GETFD) == -1);
	begin_round(PROBE_TCP, 0);
	ATF_CHECK(end_round().lost != 0);
	CHECK_CALLS("");
}
