/* What doctor's probes make of the answers, with played sockets. */
#include <netinet/ip_icmp.h>

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "common/clock.h"
#include "regress/lib/test.h"
#include "weavectl/doctor/doctor.h"

#define HOUR_MS 3600000u
#define FD(type) (100 + (type)) /* one socket of each type */
#define IP_HEADER 20

static struct played {
	uint64_t now; /* ms */
	const char *header; /* what the TCP server sends */
	struct {
		uint8_t bytes[64];
		ssize_t len;
	} replies[6]; /* of ICMP */
	size_t n, taken;
	int udp_error;
} net;
static const struct endpoint target = {IPADDR4(0xc0000201), 6783};

FAKE(uint64_t, clock_us, clockid_t clock)
{
	return net.now * 1000;
}

FAKE(uint64_t, clock_ms, clockid_t clock)
{
	return net.now;
}

FAKE(int, socket, int domain, int type, int protocol)
{
	return FD(type & 0xf);
}

FAKE(int, connect, int fd, const struct sockaddr *at, socklen_t len)
{
	return 0;
}

FAKE(int, getsockopt, int fd, int level, int name, int *value, socklen_t *len)
{
	*value = level == SOL_SOCKET ? 0 : 1400;
	return 0;
}

FAKE(ssize_t, send, int fd, const void *data, size_t len, int flags)
{
	return (ssize_t)len;
}

FAKE(int, poll, struct pollfd *fds, nfds_t n, int ms)
{
	int ready = 0;

	for (nfds_t i = 0; i < n; i++) {
		fds[i].revents = (short)(fds[i].fd == FD(SOCK_STREAM) ||
		    (fds[i].fd == FD(SOCK_RAW) && net.taken < net.n));
		ready += fds[i].revents;
	}
	net.now += ready == 0 ? (uint64_t)ms : 0;
	return ready;
}

/* TCP delivers one byte at a time. A short reply leaves a whole one behind. */
FAKE(ssize_t, recv, int fd, char *data, size_t size, int flags)
{
	if (fd == FD(SOCK_STREAM))
		return *net.header != '\0' && (*data = *net.header++) != '\0';
	errno = net.udp_error;
	if (fd == FD(SOCK_DGRAM))
		return errno != 0 ? -1 : 0;
	memcpy(data, net.replies[net.taken].bytes, sizeof(net.replies->bytes));
	errno = ECONNREFUSED;
	return net.replies[net.taken++].len;
}

static void
begin(void)
{
	net = (struct played){.header = ""};
}

/* Queues an ICMP message with "len" bytes after its IP header. */
static void
add_reply(uint8_t type, ssize_t len, uint32_t stamp)
{
	uint8_t *bytes = net.replies[net.n].bytes;

	bytes[0] = 0x45;
	doctor_put_icmp(bytes + IP_HEADER, type, 0x7765, 0);
	stamp = htonl(stamp);
	memcpy(
	    bytes + IP_HEADER + offsetof(struct icmp, icmp_ttime), &stamp, 4);
	net.replies[net.n++].len = IP_HEADER + len;
}

static struct doctor_probe
probe(bool ports)
{
	struct doctor_probe result = {0};

	doctor_probe(target, ports, &result);
	return result;
}

TEST(only_the_whole_header_shows_weaved)
{
	static const char *const headers[] = {
	    "weave\1\3", "weave\1", "SSH-2.0-x", ""};

	for (size_t i = 0; i < NROWS(headers); i++) {
		struct doctor_probe result;

		begin();
		net.header = headers[i];
		result = probe(true);
		ATF_CHECK_EQ(0, result.tcp_error);
		ATF_CHECK_EQ(i == 0, result.has_header);
		ATF_CHECK_EQ(i == 0 ? 3 : 0, result.version_max);
		ATF_CHECK_EQ(i == 1 || i == 2, result.other_service);
	}
}

TEST(clocks_are_compared_across_midnight)
{
	static const int hours[][3] = {
	    {10, 11, 1}, {11, 10, -1}, {23, 1, 2}, {1, 23, -2}};

	for (size_t i = 0; i < NROWS(hours); i++) {
		struct doctor_probe result;

		begin();
		net.now = (uint64_t)hours[i][0] * HOUR_MS;
		add_reply(ICMP_ECHOREPLY, 8, 0);
		add_reply(
		    ICMP_TSTAMPREPLY, 20, (uint32_t)hours[i][1] * HOUR_MS);
		result = probe(false);
		ATF_CHECK(result.has_echo && result.has_clock);
		ATF_CHECK_EQ(hours[i][2] * (int)HOUR_MS, result.clock_offset);
		ATF_CHECK_EQ(0, net.now % HOUR_MS);
	}
}

TEST(short_foreign_or_nonstandard_reply_is_no_answer)
{
	struct doctor_probe result;

	begin();
	add_reply(ICMP_ECHOREPLY, 7, 0);
	add_reply(ICMP_TSTAMPREPLY, 19, 0);
	add_reply(ICMP_TSTAMPREPLY, 20, 1u << 31);
	add_reply(ICMP_ECHOREPLY, -1 - IP_HEADER, 0);
	/* The failed call leaves what would be an answer without a header. */
	doctor_put_icmp(net.replies[3].bytes, ICMP_ECHOREPLY, 0x7765, 0);
	add_reply(ICMP_TSTAMP, 20, 0);
	add_reply(ICMP_ECHOREPLY, 8, 0);
	doctor_put_icmp(net.replies[5].bytes + IP_HEADER, ICMP_ECHOREPLY, 1, 0);
	result = probe(false);
	ATF_CHECK(!result.has_echo && !result.has_clock && result.rejected);
}

TEST(datagram_is_answered_refused_or_lost)
{
	const struct ipaddr any = {0};

	ATF_CHECK_EQ(0, doctor_probe_udp(any, target));
	net.udp_error = ECONNREFUSED;
	ATF_CHECK_EQ(ECONNREFUSED, doctor_probe_udp(any, target));
	net.udp_error = EAGAIN;
	ATF_CHECK_EQ(ETIMEDOUT, doctor_probe_udp(any, target));
}
