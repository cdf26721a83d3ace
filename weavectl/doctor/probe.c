/*
 * Tests whether TCP, UDP and ICMP reach an address, for "weavectl doctor".
 * doctor_probe() runs the three tests concurrently, each with a socket in
 * attempt->waits. begin_*() sends, on_*() handles a ready socket, and
 * end_test() closes it:
 *
 *   ICMP   sends a ping and an IPv4 timestamp request; ends with the replies
 *   TCP    connects; then reads weaved's header, unless "any_service" is set
 *   UDP    sends an empty datagram; ends with an ICMP error
 *
 * TCP and UDP run only if "ports" is true.
 */
#include <sys/param.h>
#include <sys/socket.h>

#include <arpa/nameser.h>
#include <errno.h>
#include <netinet/icmp6.h>
#include <netinet/in.h>
#include <netinet/ip_icmp.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "common/clock.h"
#include "common/sockaddr.h"
#include "weavectl/doctor/doctor.h"

#define MAGIC "weave"
#define DNS_PORT 53
#define ECHO_LEN 8
/*
 * length of a timestamp message (RFC 792), bytes: a header, then three
 * timestamps, each in ms since midnight UTC
 */
#define STAMP_LEN 20
#define DAY_MS 86400000
#define IDENTIFIER 0x7765 /* of our ICMP requests */

enum {
	WAIT_TCP,
	WAIT_ICMP,
	WAIT_UDP,
	WAITS
};

/* The first bytes that a daemon sends on a connection. */
struct protocol_header {
	char magic[sizeof(MAGIC) - 1];
	uint8_t version_min, version_max;
};
_Static_assert(sizeof(struct protocol_header) == 7, "size on the wire");

struct attempt {
	union sockaddr_ip to;
	socklen_t to_len;
	struct pollfd waits[WAITS]; /* an fd is -1 once its test is over */
	bool ipv6;
	bool connected;
	struct protocol_header header;
	size_t got; /* bytes of "header" received so far */
	uint64_t sent; /* when the pings were sent, in microseconds */
	struct doctor_probe *probe;
};

static void send_icmp(int, uint8_t, size_t);
static void on_header_or_close(struct attempt *);
static void take_stamp(struct doctor_probe *, uint32_t);

static void
end_test(struct attempt *attempt, int wait)
{
	if (attempt->waits[wait].fd != -1)
		close(attempt->waits[wait].fd);
	attempt->waits[wait].fd = -1;
}

static int
open_socket(const struct attempt *attempt, int type, int protocol)
{
	return doctor_socket(attempt->probe->from,
	    sockaddr_get(&attempt->to).addr, type, protocol);
}

/*
 * A firewall's reject rule looks like a closed port, so a refused connection
 * counts as an answer only if the ping was not rejected too.
 */
bool
doctor_answered(const struct doctor_probe *probe)
{
	return probe->has_echo ||
	    (probe->tried_ports &&
		(probe->tcp_error == 0 ||
		    (probe->tcp_error == ECONNREFUSED && !probe->rejected)));
}

/*
 * A connection to a service ends with a reset, because the last ACK of an
 * orderly close would lack PROBE_TTL.
 */
static void
begin_tcp(struct attempt *attempt)
{
	const struct linger reset = {.l_onoff = attempt->probe->any_service};
	struct pollfd *wait = &attempt->waits[WAIT_TCP];

	attempt->probe->tcp_error = ETIMEDOUT;
	wait->fd = open_socket(attempt, SOCK_STREAM, 0);
	wait->events = POLLOUT;
	setsockopt(wait->fd, SOL_SOCKET, SO_LINGER, &reset, sizeof(reset));
	if (wait->fd == -1 ||
	    (connect(wait->fd, &attempt->to.sa, attempt->to_len) == -1 &&
		errno != EINPROGRESS)) {
		attempt->probe->tcp_error = errno;
		end_test(attempt, WAIT_TCP);
	}
}

/*
 * Sends an empty datagram. A daemon that listens on the port ignores it. If
 * none listens, the other end's kernel refuses the datagram with an ICMP
 * message.
 */
static void
begin_udp(struct attempt *attempt)
{
	struct pollfd *wait = &attempt->waits[WAIT_UDP];

	wait->fd = open_socket(attempt, SOCK_DGRAM, 0);
	wait->events = POLLIN;
	if (wait->fd == -1 ||
	    connect(wait->fd, &attempt->to.sa, attempt->to_len) == -1 ||
	    send(wait->fd, NULL, 0, 0) == -1) {
		attempt->probe->udp_error = errno;
		end_test(attempt, WAIT_UDP);
	}
}

/*
 * A name server ignores other data, so port 53 gets a query for the root's NS.
 */
int
doctor_probe_udp(struct ipaddr from, struct endpoint to)
{
	static const struct __attribute__((packed)) {
		uint16_t id, flags;
		uint8_t questions[2], other_counts[6];
		uint8_t root_name, type[2], class[2];
	} query = {
	    .questions = {0, 1}, .type = {0, ns_t_ns}, .class = {0, ns_c_in}};
	struct pollfd wait = {
	    doctor_socket(from, to.addr, SOCK_DGRAM, 0), POLLIN};
	union sockaddr_ip name;
	socklen_t len = sockaddr_put(to, &name);
	int error = 0;

	if (connect(wait.fd, &name.sa, len) == -1 ||
	    send(wait.fd, &query, to.port == DNS_PORT ? sizeof(query) : 1, 0) ==
		-1 ||
	    poll(&wait, 1, DOCTOR_PROBE_MS) == -1 ||
	    recv(wait.fd, NULL, 0, 0) == -1)
		error = errno == EAGAIN ? ETIMEDOUT : errno;
	close(wait.fd);
	return error;
}

/*
 * Needs a raw socket, because unprivileged ICMP sockets cannot send timestamp
 * requests. IPv6 has no such requests, and the kernel computes its checksum.
 */
static void
begin_icmp(struct attempt *attempt)
{
	struct pollfd *wait = &attempt->waits[WAIT_ICMP];

	wait->fd = open_socket(
	    attempt, SOCK_RAW, attempt->ipv6 ? IPPROTO_ICMPV6 : IPPROTO_ICMP);
	wait->events = POLLIN;
	attempt->probe->tried_icmp = wait->fd != -1;
	attempt->probe->no_cap_net_raw = wait->fd == -1 && geteuid() == 0;
	if (wait->fd == -1 ||
	    connect(wait->fd, &attempt->to.sa, attempt->to_len) == -1) {
		end_test(attempt, WAIT_ICMP);
		return;
	}
	attempt->sent = clock_us(CLOCK_MONOTONIC);
	send_icmp(
	    wait->fd, attempt->ipv6 ? ICMP6_ECHO_REQUEST : ICMP_ECHO, ECHO_LEN);
	if (!attempt->ipv6)
		send_icmp(wait->fd, ICMP_TSTAMP, STAMP_LEN);
}

static void
send_icmp(int fd, uint8_t type, size_t len)
{
	uint8_t packet[STAMP_LEN] = {0};

	doctor_put_icmp(packet, type, IDENTIFIER, 0);
	/* Ignore errors: if nothing is sent, the probe just gets no answer. */
	(void)send(fd, packet, len, 0);
}

/*
 * Handles the result of connect(), and then reads the peer's protocol header.
 */
static void
on_tcp(struct attempt *attempt)
{
	struct pollfd *wait = &attempt->waits[WAIT_TCP];
	socklen_t len = sizeof(int);
	int error = 0;
	ssize_t n;

	if (!attempt->connected) {
		getsockopt(wait->fd, SOL_SOCKET, SO_ERROR, &error, &len);
		attempt->probe->tcp_error = error;
		attempt->connected = error == 0;
		wait->events = POLLIN;
		if (!attempt->connected || attempt->probe->any_service)
			end_test(attempt, WAIT_TCP);
		return;
	}
	n = recv(wait->fd, (char *)&attempt->header + attempt->got,
	    sizeof(attempt->header) - attempt->got, 0);
	if (n > 0)
		attempt->got += (size_t)n;
	if (n <= 0 || attempt->got == sizeof(attempt->header))
		on_header_or_close(attempt);
}

/*
 * Called when the peer has sent its whole protocol header or has closed the
 * connection.
 */
static void
on_header_or_close(struct attempt *attempt)
{
	struct doctor_probe *probe = attempt->probe;

	probe->other_service = attempt->got > 0;
	if (attempt->got == sizeof(attempt->header) &&
	    memcmp(attempt->header.magic, MAGIC, strlen(MAGIC)) == 0) {
		probe->other_service = false;
		probe->has_header = true;
		probe->version_min = attempt->header.version_min;
		probe->version_max = attempt->header.version_max;
	}
	end_test(attempt, WAIT_TCP);
}

static void
on_udp(struct attempt *attempt)
{
	socklen_t len = sizeof(int);

	getsockopt(attempt->waits[WAIT_UDP].fd, SOL_SOCKET, SO_ERROR,
	    &attempt->probe->udp_error, &len);
	end_test(attempt, WAIT_UDP);
}

/* Reads one ICMP message, and records an echo or timestamp reply to us. */
static void
on_icmp(struct attempt *attempt)
{
	struct doctor_probe *probe = attempt->probe;
	struct icmp icmp = {0};
	uint8_t packet[256];
	size_t header;
	ssize_t n;

	n = recv(attempt->waits[WAIT_ICMP].fd, packet, sizeof(packet), 0);
	probe->rejected |= n == -1 && errno == ECONNREFUSED;
	/* A raw socket of IPv6 does not return the IP header. */
	header = n < ECHO_LEN || attempt->ipv6 ? 0 : (packet[0] & 0xfu) * 4u;
	if (n == -1 || (size_t)n < header + ECHO_LEN)
		return;
	memcpy(&icmp, packet + header, MIN((size_t)n - header, sizeof(icmp)));
	if (ntohs(icmp.icmp_id) != IDENTIFIER)
		return;
	if (icmp.icmp_type ==
		(attempt->ipv6 ? ICMP6_ECHO_REPLY : ICMP_ECHOREPLY) &&
	    !probe->has_echo) {
		probe->has_echo = true;
		probe->echo_us =
		    (uint32_t)(clock_us(CLOCK_MONOTONIC) - attempt->sent);
	} else if (icmp.icmp_type == ICMP_TSTAMPREPLY &&
	    (size_t)n >= header + STAMP_LEN)
		take_stamp(probe, ntohl(icmp.icmp_ttime));
	if (probe->has_echo &&
	    (probe->has_clock || attempt->ipv6 || probe->any_service))
		end_test(attempt, WAIT_ICMP);
}

/*
 * Computes by how much the peer's clock differs from ours. Both count from
 * midnight UTC. If only one of them has passed midnight, the difference is a
 * day too large, and is corrected.
 */
static void
take_stamp(struct doctor_probe *probe, uint32_t theirs)
{
	/*
	 * A peer that cannot give the ms since midnight UTC sets the highest
	 * bit, so that the value is larger than any time of day.
	 */
	if (theirs >= DAY_MS)
		return;
	probe->has_clock = true;
	probe->clock_offset =
	    (int32_t)theirs - (int32_t)(clock_ms(CLOCK_REALTIME) % DAY_MS);
	if (probe->clock_offset > DAY_MS / 2)
		probe->clock_offset -= DAY_MS;
	else if (probe->clock_offset < -DAY_MS / 2)
		probe->clock_offset += DAY_MS;
}

/*
 * Returns true if only the UDP test is unfinished. That test waits for an ICMP
 * error, which a working UDP port does not cause. So do not wait longer for it
 * than for the other tests.
 */
static bool
is_done(const struct attempt *attempt)
{
	return attempt->waits[WAIT_TCP].fd == -1 &&
	    attempt->waits[WAIT_ICMP].fd == -1;
}

void
doctor_probe(struct endpoint at, bool ports, struct doctor_probe *probe)
{
	static void (*const ready[WAITS])(struct attempt *) = {
	    on_tcp, on_icmp, on_udp};
	const uint64_t end =
	    clock_us(CLOCK_MONOTONIC) + DOCTOR_PROBE_MS * UINT64_C(1000);
	uint64_t now;
	struct attempt attempt = {
	    .ipv6 = !ipaddr_is_ipv4(at.addr), .probe = probe};

	attempt.to_len = sockaddr_put(at, &attempt.to);
	for (int i = 0; i < WAITS; i++)
		attempt.waits[i].fd = -1;
	probe->tried_ports = ports;
	probe->path_mtu = doctor_path_mtu(at);
	begin_icmp(&attempt);
	if (ports) {
		begin_tcp(&attempt);
		begin_udp(&attempt);
	}
	while (!is_done(&attempt) && (now = clock_us(CLOCK_MONOTONIC)) < end &&
	    poll(attempt.waits, WAITS, (int)((end - now) / 1000) + 1) >= 0)
		for (int i = 0; i < WAITS; i++)
			if (attempt.waits[i].fd != -1 &&
			    attempt.waits[i].revents != 0)
				ready[i](&attempt);
	for (int i = 0; i < WAITS; i++)
		end_test(&attempt, i);
}
