/*
 * The daemon's sockets, under a fake kernel in which any call can fail: a
 * socket is complete, or it is closed and the failure reported.
 */
#include <sys/socket.h>

#include <errno.h>
#include <netinet/in.h>
#include <time.h>

#include "regress/unit/process_fixture.h"
#include "weaved/parent/resources/descriptors_internal.h"

#define FIRST_FD 1000
#define SOCKETS 64

static struct fake_socket {
	int family;
	bool open, bound, listens, connected;
	bool has[3][128]; /* options, by level and name; see option() */
} sockets[SOCKETS];
static unsigned nsockets;
static unsigned countdown; /* the call that brings it to 0 fails */
static int bind_error; /* errno of the next bind_failures calls of bind(2) */
static unsigned bind_failures;
static bool has_ipv6 = true;
static struct conf conf = {.set.port = 6783};
static struct descriptors fds;
static char error[CONF_ERROR_MAX];

REAL(close);

static struct fake_socket *
find(int fd)
{
	ATF_REQUIRE_MSG(
	    fd >= FIRST_FD && sockets[fd - FIRST_FD].open, "%d", fd);
	return &sockets[fd - FIRST_FD];
}

static bool *
option(int fd, int level, int name)
{
	const int index = level == SOL_SOCKET ? 0
	    : level == IPPROTO_IPV6           ? 1
					      : 2;

	return &find(fd)->has[index][name];
}

/* Sets the flag, unless this is the call that fails. */
static int
perform(bool *flag)
{
	errno = ENOBUFS;
	if (countdown > 0 && --countdown == 0)
		return -1;
	*flag = true;
	return 0;
}

FAKE(int, nanosleep, const struct timespec *pause, struct timespec *left)
{
	return 0;
}

FAKE(int, socket, int family, int type, int protocol)
{
	unsigned i = 0;

	while (sockets[i].open)
		i++;
	sockets[i] = (struct fake_socket){family};
	if ((family == AF_INET6 && !has_ipv6) ||
	    perform(&sockets[i].open) == -1)
		return -1;
	nsockets++;
	return FIRST_FD + (int)i;
}

FAKE(int, close, int fd)
{
	if (fd >= 0 && fd < FIRST_FD)
		return __real_close(fd);
	find(fd)->open = false;
	nsockets--;
	return 0;
}

FAKE(int, setsockopt, int fd, int level, int name, const void *value,
    socklen_t len)
{
	return perform(option(fd, level, name));
}

FAKE(int, bind, int fd, const struct sockaddr *name, socklen_t len)
{
	if (bind_failures == 0)
		return perform(&find(fd)->bound);
	bind_failures--;
	errno = bind_error;
	return -1;
}

FAKE(int, listen, int fd, int backlog)
{
	return perform(&find(fd)->listens);
}

FAKE(int, connect, int fd, const struct sockaddr *name, socklen_t len)
{
	return perform(&find(fd)->connected);
}

/* Closes all sockets, and lets the nth call fail, or none if that is 0. */
static void
reset(unsigned nth)
{
	memset(sockets, 0, sizeof(sockets));
	nsockets = 0;
	countdown = nth;
	error[0] = '\0';
	fds = (struct descriptors){.nlanes = 2};
}

static void
check_udp(int fd, bool ipv6, bool drops_input)
{
	static const int options[][2] = {{IP_MTU_DISCOVER, IPV6_MTU_DISCOVER},
	    {IP_PKTINFO, IPV6_RECVPKTINFO}, {IP_RECVTOS, IPV6_RECVTCLASS},
	    {IP_RECVERR, IPV6_RECVERR}};

	ATF_CHECK(find(fd)->bound);
	ATF_CHECK_EQ(drops_input, *option(fd, SOL_SOCKET, SO_ATTACH_FILTER));
	for (size_t i = 0; i < sizeof(options) / sizeof(*options); i++) {
		ATF_CHECK(*option(fd, IPPROTO_IP, options[i][0]));
		ATF_CHECK_EQ(ipv6, *option(fd, IPPROTO_IPV6, options[i][1]));
	}
}

static void
check_mesh_sockets(bool ipv6)
{
	ATF_CHECK(find(fds.tcp)->bound && find(fds.tcp)->listens);
	for (int lane = 0; lane < 2; lane++) {
		check_udp(fds.lanes[lane][LANE_DF], ipv6, false);
		check_udp(fds.lanes[lane][LANE_NODF], ipv6, false);
	}
	check_udp(fds.lanes[1][LANE_OWN_DF], ipv6, true);
	check_udp(fds.lanes[1][LANE_OWN_NODF], ipv6, true);
	ATF_CHECK(*option(
	    fds.lanes[0][LANE_DF], SOL_SOCKET, SO_ATTACH_REUSEPORT_CBPF));
	ATF_CHECK_EQ(6, nsockets);
}

TEST(mesh_has_complete_sockets_or_an_error)
{
	for (int ipv6 = 0; ipv6 < 2; ipv6++) {
		int result = -1;

		ipaddr_parse(
		    ipv6 ? "2001:db8::1" : "192.0.2.1", &conf.set.listen.addr);
		countdown = 0;
		for (unsigned nth = 1; countdown == 0; nth++) {
			reset(nth);
			if ((result = descriptors_open_sockets(
				 &fds, &conf, error)) == 0)
				check_mesh_sockets(ipv6);
			else
				ATF_CHECK_MATCH(strerror(ENOBUFS), error);
		}
		ATF_CHECK_EQ(0, result);
	}
}

TEST(automatic_address_includes_ipv6_if_the_kernel_has_it)
{
	conf.set.listen.automatic = true;
	for (int ipv6 = 0; ipv6 < 2; ipv6++) {
		reset(0);
		has_ipv6 = ipv6;
		ATF_REQUIRE_EQ(0, descriptors_open_sockets(&fds, &conf, error));
		ATF_CHECK_EQ(ipv6 ? AF_INET6 : AF_INET, find(fds.tcp)->family);
	}
}

TEST(dns_has_both_sockets_or_none)
{
	struct endpoint at = {IPADDR4(0xc0000201)};

	descriptors_open_dns(&fds, at);
	ATF_CHECK_EQ(0, nsockets);
	at.port = 53;
	for (unsigned nth = 1; countdown == 0; nth++) {
		reset(nth);
		descriptors_open_dns(&fds, at);
		if (countdown > 0)
			break;
		ATF_CHECK(fds.dns_udp == -1 && fds.dns_tcp == -1);
		ATF_CHECK_EQ(ENOBUFS, fds.dns_error);
		ATF_CHECK_EQ(0, nsockets);
	}
	ATF_CHECK(find(fds.dns_udp)->bound && !find(fds.dns_udp)->listens);
	ATF_CHECK(find(fds.dns_tcp)->bound && find(fds.dns_tcp)->listens);
	ATF_CHECK(*option(fds.dns_udp, IPPROTO_IP, IP_FREEBIND));
	ATF_CHECK(*option(fds.dns_udp, IPPROTO_IP, IP_PKTINFO));
	ATF_CHECK(*option(fds.dns_tcp, SOL_SOCKET, SO_REUSEADDR));
}

TEST(loopback_socket_is_connected_or_closed)
{
	for (unsigned nth = 1; nth <= 2; nth++) {
		reset(nth);
		ATF_CHECK_EQ(-1, descriptors_open_loopback());
		ATF_CHECK_EQ(0, nsockets);
	}
	ATF_CHECK(find(descriptors_open_loopback())->connected);
}

TEST(bind_waits_for_a_busy_port_and_a_new_ipv6_address)
{
	static const struct {
		const char *at;
		int error;
		unsigned failures;
		bool opens;
	} cases[] = {{"192.0.2.1:80", EADDRINUSE, 5, true},
	    {"192.0.2.1:80", EADDRINUSE, BUSY_TRIES, false},
	    {"192.0.2.1:80", EADDRNOTAVAIL, 1, false},
	    {"[2001:db8::1]:80", EADDRNOTAVAIL, 5, true},
	    {"[2001:db8::1]:80", EACCES, 1, false}};
	struct endpoint at;

	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		reset(0);
		endpoint_parse(cases[i].at, &at);
		bind_error = cases[i].error;
		bind_failures = cases[i].failures;
		ATF_CHECK_EQ_MSG(cases[i].opens,
		    descriptors_open_http(at, 0, false, "key", error) != -1,
		    "case %zu", i);
		ATF_CHECK_EQ(cases[i].opens, nsockets);
	}
}

TEST(listening_address_may_appear_late_but_not_never)
{
	const struct ipaddr addr = IPADDR4(0xc0000201);

	conf.set.listen.addr = addr;
	bind_error = EADDRNOTAVAIL;
	bind_failures = 5;
	reset(0);
	ATF_CHECK_EQ(0, descriptors_open_sockets(&fds, &conf, error));
	bind_failures = 100000;
	ATF_CHECK(!descriptors_await_address(addr));
	/* Without a socket there is no evidence. */
	reset(1);
	ATF_CHECK(!descriptors_address_is_missing(addr));
}
