/*
 * The sockets for TCP and UDP (descriptors.h). With n lanes, the engine gets
 * these UDP sockets (ipc/lanes.h); DF is IP's "don't fragment" bit:
 *
 *    socket          how many        bound to             receives packets
 *    LANE_DF         n               the mesh's port      yes
 *    LANE_NODF       one for all     the mesh's port      no
 *    LANE_OWN_DF,    a pair for each that lane's own      no
 *    LANE_OWN_NODF   lane except 0   source port
 *
 * The sockets of the mesh's port form one SO_REUSEPORT group, in which the
 * kernel numbers them in the order of bind(2). So lane k's LANE_DF is bound as
 * number k and LANE_NODF last, and descriptors_steer() picks one of the first n
 * by the packet's source address and port.
 */
#include <sys/socket.h>

#include <arpa/inet.h>
#include <errno.h>
#include <linux/filter.h>
#include <netinet/in.h>
#include <netinet/ip.h>
#include <netinet/ip6.h>
#include <netinet/tcp.h>
#include <netinet/udp.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "common/files/membership.h"
#include "common/log.h"
#include "common/sockaddr.h"
#include "weaved/ipc/offload.h"
#include "weaved/parent/resources/descriptors_internal.h"
#include "weaved/weaved.h"

/* The headers of the C library may be too old for these. */
#ifndef UDP_SEGMENT
#define UDP_SEGMENT 103 /* Linux 4.18 */
#endif
#ifndef UDP_GRO
#define UDP_GRO 104 /* Linux 5.0 */
#endif

/*
 * Attempts to bind the listening address. A new IPv6 address cannot be bound
 * during duplicate address detection, which takes up to 2 s by default. At
 * boot, the address in the setting "listen" may also appear late.
 */
#define ADDRESS_TRIES 1000
/* pause between tries to open a busy socket or device, ns */
#define RETRY_PAUSE_NS 5000000
/*
 * Maximum size of a segment of a control connection, bytes. Every host must
 * accept IP packets of 576 bytes (RFC 791, 3.1), so segments of this size pass
 * where the network drops larger packets without an ICMP message.
 */
#define TCP_SEGMENT (576 - 40)
/*
 * Upper limit of TCP's retransmission timeout, ms. Without a limit it doubles
 * with each attempt, and a connection recovers late after an outage.
 */
#define TCP_RTO_LIMIT 2000
#ifndef TCP_RTO_MAX_MS
#define TCP_RTO_MAX_MS 44 /* since Linux 6.15 */
#endif
/*
 * TCP_USER_TIMEOUT, ms. Without it, the kernel would give up after a fixed
 * number of retransmissions, which TCP_RTO_LIMIT makes too soon. The value is
 * large enough that the engine closes a silent connection first.
 */
#define TCP_GIVE_UP 120000
/* TCP_NOTSENT_LOWAT: limit on a connection's unsent data, bytes */
#define TCP_UNSENT_MAX (128 * 1024)
/* size of a UDP socket's buffer for each direction, bytes */
#define UDP_BUFFER (8 * 1024 * 1024)
#define DISCARD_PORT 9 /* RFC 863 */
/* The first byte of an IPv6 header is at least this, that of IPv4 less. */
#define IPV6_FIRST_BYTE_MIN 0x60

int
descriptors_fail(char *error, const char *what, const char *name)
{
	snprintf(
	    error, CONF_ERROR_MAX, "%s %s: %s", what, name, strerror(errno));
	return -1;
}

static bool
descriptors_set_option(int fd, int level, int name, int value)
{
	return setsockopt(fd, level, name, &value, sizeof(value)) == 0;
}

void
descriptors_setup_stream(int fd)
{
	int on = 1, segment = TCP_SEGMENT, unsent = TCP_UNSENT_MAX;
	int retry = TCP_RTO_LIMIT, give_up = TCP_GIVE_UP;

	/* Send small gossip messages at once. */
	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
	/* Keep frames of the TCP fallback from queueing up in the kernel. */
	setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent, sizeof(unsent));
	/* This limits the size of the segments that both ends send. */
	setsockopt(fd, IPPROTO_TCP, TCP_MAXSEG, &segment, sizeof(segment));
	setsockopt(fd, IPPROTO_TCP, TCP_RTO_MAX_MS, &retry, sizeof(retry));
	setsockopt(
	    fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &give_up, sizeof(give_up));
}

/* Counts a failed try. Pauses and returns true, unless "most" have failed. */
bool
descriptors_wait_retry(int *tries, int most)
{
	const struct timespec pause = {.tv_nsec = RETRY_PAUSE_NS};

	if (++*tries >= most)
		return false;
	nanosleep(&pause, NULL);
	return true;
}

/* Makes a socket for this address. One for :: serves both families. */
static int
descriptors_socket(struct endpoint at, int type)
{
	int family = ipaddr_is_ipv4(at.addr) ? AF_INET : AF_INET6, off = 0;
	int fd = socket(family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	if (fd != -1 && family == AF_INET6)
		setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off));
	return fd;
}

/* The setting listen, if the host lacked that address at the start. */
static struct ipaddr missing_listen;

static void
descriptors_allow_missing(int fd, struct endpoint at)
{
	if (ipaddr_is_set(missing_listen) &&
	    ipaddr_equal(at.addr, missing_listen))
		descriptors_set_option(fd, IPPROTO_IP, IP_FREEBIND, 1);
}

/*
 * Binds fd. Retries for a while if the port is busy, or if an IPv6 address is
 * not usable yet.
 */
static int
descriptors_bind(int fd, struct endpoint at)
{
	union sockaddr_ip name;
	socklen_t len = sockaddr_put(at, &name);
	int tries = 0;

	while (bind(fd, &name.sa, len) == -1) {
		int most = 0;

		if (errno == EADDRINUSE)
			most = BUSY_TRIES;
		else if (errno == EADDRNOTAVAIL && ipaddr_is_ipv6(at.addr))
			most = ADDRESS_TRIES;
		if (!descriptors_wait_retry(&tries, most))
			return -1;
	}
	return 0;
}

/* Returns the mesh's listening socket, or -1. */
static int
descriptors_open_tcp(struct endpoint at, char *error)
{
	int fd, on = 1;

	fd = descriptors_socket(at, SOCK_STREAM);
	if (fd == -1)
		return descriptors_fail(error, "TCP", "socket");
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
	descriptors_setup_stream(fd);
	descriptors_allow_missing(fd, at);
	if (descriptors_bind(fd, at) == -1 ||
	    listen(fd, LISTEN_BACKLOG) == -1) {
		char address[IPADDR_STRLEN];

		if (errno == EADDRINUSE)
			snprintf(error, CONF_ERROR_MAX,
			    "port %u in use: stop the program that has it, or "
			    "set another port",
			    at.port);
		else
			descriptors_fail(
			    error, "listen", ipaddr_format(at.addr, address));
		close(fd);
		return -1;
	}
	return fd;
}

int
descriptors_open_http(struct endpoint endpoint, int shared, bool freebind,
    const char *key, char error[CONF_ERROR_MAX])
{
	char address[ENDPOINT_STRLEN];
	int fd, on = 1, off = 0;

	fd = descriptors_socket(endpoint, SOCK_STREAM);
	if (fd == -1)
		return descriptors_fail(error, key, "socket");
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
	setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &shared, sizeof(shared));
	descriptors_set_option(fd, IPPROTO_IP, IP_FREEBIND, freebind);
	if (descriptors_bind(fd, endpoint) == -1 ||
	    listen(fd, LISTEN_BACKLOG) == -1) {
		descriptors_fail(
		    error, key, endpoint_format(endpoint, address));
		close(fd);
		return -1;
	}
	/* Sharing was needed only to bind beside our old socket. */
	setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &off, sizeof(off));
	return fd;
}

/*
 * Returns a bound socket for the DNS server, or -1 with errno. Only TCP gets
 * SO_REUSEADDR, because for UDP it would let another program bind the port.
 */
static int
descriptors_open_dns_socket(struct endpoint at, int type)
{
	const bool tcp = type == SOCK_STREAM;
	int fd = descriptors_socket(at, type), error;

	if (fd == -1)
		return -1;
	if (descriptors_set_option(fd, SOL_SOCKET, SO_REUSEADDR, tcp) &&
	    descriptors_set_option(fd, IPPROTO_IP, IP_FREEBIND, 1) &&
	    descriptors_set_option(fd, IPPROTO_IP, IP_PKTINFO, 1) &&
	    descriptors_bind(fd, at) == 0 &&
	    (!tcp || listen(fd, LISTEN_BACKLOG) == 0))
		return fd;
	error = errno;
	close(fd);
	errno = error;
	return -1;
}

void
descriptors_open_dns(struct descriptors *fds, struct endpoint at)
{
	fds->dns_udp = fds->dns_tcp = -1;
	if (at.port == 0)
		return;
	fds->dns_udp = descriptors_open_dns_socket(at, SOCK_DGRAM);
	if (fds->dns_udp != -1)
		fds->dns_tcp = descriptors_open_dns_socket(at, SOCK_STREAM);
	if (fds->dns_tcp != -1)
		return;
	fds->dns_error = errno;
	if (fds->dns_udp != -1)
		close(fds->dns_udp);
	fds->dns_udp = -1;
}

int
descriptors_open_loopback(void)
{
	const struct sockaddr_in to = {
	    AF_INET, htons(DISCARD_PORT), {htonl(INADDR_LOOPBACK)}};
	int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

	if (fd == -1 ||
	    connect(fd, (const struct sockaddr *)&to, sizeof(to)) == 0)
		return fd;
	close(fd);
	return -1;
}

bool
descriptors_address_is_missing(struct ipaddr addr)
{
	const struct endpoint at = {addr, 0};
	int fd = descriptors_socket(at, SOCK_DGRAM);
	union sockaddr_ip name;
	const socklen_t len = sockaddr_put(at, &name);
	bool missing;

	if (fd == -1)
		return false;
	missing = bind(fd, &name.sa, len) == -1 && errno == EADDRNOTAVAIL;
	close(fd);
	return missing;
}

bool
descriptors_await_address(struct ipaddr addr)
{
	int tries = 0;

	while (descriptors_address_is_missing(addr))
		if (!descriptors_wait_retry(&tries, ADDRESS_TRIES))
			return false;
	return true;
}

/*
 * Makes the kernel choose among the first sockets of a SO_REUSEPORT group. A
 * peer's lane k sends from a port that equals port + k modulo CTL_LANES_MAX.
 * Its packets go to our lane k, plus the last byte of its address, so that
 * peers with one lane do not all go to our lane 0.
 */
static int
descriptors_steer(int fd, uint16_t port, uint32_t lanes)
{
	const uint32_t ip = (uint32_t)SKF_NET_OFF;
	/* offsets of the last byte of the source address */
	const uint32_t last4 = offsetof(struct ip, ip_dst) - 1;
	const uint32_t last6 = offsetof(struct ip6_hdr, ip6_dst) - 1;
	struct sock_filter code[] = {
	    BPF_STMT(BPF_LD | BPF_B | BPF_ABS, ip),
	    BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, IPV6_FIRST_BYTE_MIN, 3, 0),
	    /* IPv4: X = header length, A = last byte of the source address */
	    BPF_STMT(BPF_LDX | BPF_B | BPF_MSH, ip),
	    BPF_STMT(BPF_LD | BPF_B | BPF_ABS, ip + last4),
	    BPF_STMT(BPF_JMP | BPF_JA, 2),
	    /* IPv6: the same */
	    BPF_STMT(BPF_LDX | BPF_IMM, sizeof(struct ip6_hdr)),
	    BPF_STMT(BPF_LD | BPF_B | BPF_ABS, ip + last6),
	    /* Return ((source port - port) % CTL_LANES_MAX + A) % lanes. */
	    BPF_STMT(BPF_ST, 0),
	    BPF_STMT(BPF_LD | BPF_H | BPF_IND, ip), /* source port */
	    BPF_STMT(BPF_ALU | BPF_SUB | BPF_K, port),
	    BPF_STMT(BPF_ALU | BPF_MOD | BPF_K, CTL_LANES_MAX),
	    BPF_STMT(BPF_LDX | BPF_MEM, 0),
	    BPF_STMT(BPF_ALU | BPF_ADD | BPF_X, 0),
	    BPF_STMT(BPF_ALU | BPF_MOD | BPF_K, lanes),
	    BPF_STMT(BPF_RET | BPF_A, 0),
	};
	struct sock_filter first = BPF_STMT(BPF_RET | BPF_K, 0);
	struct sock_fprog program = {1, &first};

	if (lanes > 1)
		program =
		    (struct sock_fprog){sizeof(code) / sizeof(*code), code};
	return setsockopt(fd, SOL_SOCKET, SO_ATTACH_REUSEPORT_CBPF, &program,
	    sizeof(program));
}

/* Binds fd to the mesh's port. Returns fd, or closes it and returns -1. */
static int
descriptors_bind_udp(int fd, struct endpoint at, char *error)
{
	if (descriptors_bind(fd, at) == 0)
		return fd;
	if (errno == EADDRINUSE)
		snprintf(error, CONF_ERROR_MAX,
		    "UDP port %u in use: stop the program that has it, or "
		    "set another port",
		    at.port);
	else
		descriptors_fail(error, "UDP", "bind");
	close(fd);
	return -1;
}

/*
 * Waits for other processes to release the UDP port, but only for a short time.
 * The first sockets of the SO_REUSEPORT group get all packets, and must be our
 * sockets LANE_DF. If another process still had the first socket and closed it
 * later, the kernel would put the last one in its place: our socket LANE_NODF,
 * which must only send.
 */
static int
descriptors_await_udp(struct endpoint at, char *error)
{
	int fd = descriptors_socket(at, SOCK_DGRAM);

	if (fd == -1)
		return descriptors_fail(error, "UDP", "socket");
	descriptors_allow_missing(fd, at);
	if (descriptors_bind_udp(fd, at, error) == -1)
		return -1;
	close(fd);
	return 0;
}

static bool
descriptors_drop_input(int fd)
{
	struct sock_filter drop = BPF_STMT(BPF_RET | BPF_K, 0);
	struct sock_fprog program = {1, &drop};

	return setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &program,
		   sizeof(program)) == 0;
}

static bool
descriptors_setup_udp4(int fd, int discover, bool errors)
{
	return descriptors_set_option(
		   fd, IPPROTO_IP, IP_MTU_DISCOVER, discover) &&
	    descriptors_set_option(fd, IPPROTO_IP, IP_PKTINFO, 1) &&
	    descriptors_set_option(fd, IPPROTO_IP, IP_RECVTOS, 1) &&
	    descriptors_set_option(fd, IPPROTO_IP, IP_RECVERR, errors);
}

static bool
descriptors_setup_udp6(int fd, int discover, bool errors)
{
	return descriptors_set_option(
		   fd, IPPROTO_IPV6, IPV6_MTU_DISCOVER, discover) &&
	    descriptors_set_option(fd, IPPROTO_IPV6, IPV6_RECVPKTINFO, 1) &&
	    descriptors_set_option(fd, IPPROTO_IPV6, IPV6_RECVTCLASS, 1) &&
	    descriptors_set_option(fd, IPPROTO_IPV6, IPV6_RECVERR, errors);
}

/*
 * Makes a UDP socket with the engine's options. "discover" is the value of
 * IP_MTU_DISCOVER, and is the same for IPv6. A dual-stack socket needs both the
 * IPv4 and the IPv6 options, because the latter do not affect its IPv4 packets.
 * The kernel may deliver an ICMP error to any socket of the port, so all
 * sockets of the mesh's port enable IP_RECVERR.
 */
static int
descriptors_unbound_udp(
    struct endpoint at, int discover, bool send_only, char *error)
{
	const bool errors = !send_only;
	int fd = descriptors_socket(at, SOCK_DGRAM);
	bool ok = true;

	if (fd == -1)
		return descriptors_fail(error, "UDP", "socket");
	descriptors_allow_missing(fd, at);
	if (send_only)
		ok = descriptors_drop_input(fd);
	if (ok)
		ok = descriptors_setup_udp4(fd, discover, errors);
	if (ok && !ipaddr_is_ipv4(at.addr))
		ok = descriptors_setup_udp6(fd, discover, errors);
	if (!ok) {
		close(fd);
		return descriptors_fail(
		    error, "UDP", "cannot set the socket's options");
	}
	descriptors_set_option(fd, SOL_SOCKET, SO_RCVBUFFORCE, UDP_BUFFER);
	descriptors_set_option(fd, SOL_SOCKET, SO_SNDBUFFORCE, UDP_BUFFER);
	return fd;
}

/* Opens a socket of the mesh's port. */
static int
descriptors_open_mesh_udp(struct endpoint at, int discover, char *error)
{
	int fd = descriptors_unbound_udp(at, discover, false, error), on = 1;

	if (fd == -1)
		return -1;
	setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &on, sizeof(on));
	return descriptors_bind_udp(fd, at, error);
}

/*
 * Opens the sockets of a lane's own source port: the first free port that
 * equals at.port modulo CTL_LANES_MAX. They drop all input. The first socket
 * gets SO_REUSEPORT only after bind(2), so that it cannot join another
 * program's reuseport group.
 */
static int
descriptors_open_source_port(
    int fds[LANE_FDS], struct endpoint at, int discover, char *error)
{
	const uint32_t first_port = LANE_PORT_FIRST +
	    (uint16_t)(at.port - LANE_PORT_FIRST) % CTL_LANES_MAX;
	int df = descriptors_unbound_udp(at, discover, true, error);
	int nodf = descriptors_unbound_udp(at, IP_PMTUDISC_DONT, true, error);
	union sockaddr_ip name;
	socklen_t len;
	int on = 1;

	fds[LANE_OWN_DF] = df;
	fds[LANE_OWN_NODF] = nodf;
	if (df == -1 || nodf == -1)
		return -1;
	for (uint32_t port = first_port; port <= UINT16_MAX;
	    port += CTL_LANES_MAX) {
		at.port = (uint16_t)port;
		len = sockaddr_put(at, &name);
		if (bind(df, &name.sa, len) == -1)
			continue;
		setsockopt(df, SOL_SOCKET, SO_REUSEPORT, &on, sizeof(on));
		setsockopt(nodf, SOL_SOCKET, SO_REUSEPORT, &on, sizeof(on));
		if (bind(nodf, &name.sa, len) == 0)
			return 0;
		break;
	}
	return descriptors_fail(error, "UDP", "cannot get a port for a worker");
}

/*
 * Opens the UDP sockets of all lanes. "scoped" means that, by the setting
 * encryption-scope, the overlay carries packets for the peers' own addresses.
 * The kernel may then store the overlay's MTU as the path MTU to a peer. Our
 * sockets must ignore that, or the two would lower each other.
 */
static int
descriptors_open_lanes(
    struct descriptors *fds, struct endpoint at, bool scoped, char *error)
{
	const int discover = scoped ? IP_PMTUDISC_PROBE : IP_PMTUDISC_DO;
	int nodf;

	memset(fds->lanes, -1, sizeof(fds->lanes));
	for (uint32_t i = 0; i < fds->nlanes; i++) {
		/* Only own.port modulo CTL_LANES_MAX matters. */
		const struct endpoint own = {at.addr, (uint16_t)(at.port + i)};
		int *lane = fds->lanes[i];

		lane[LANE_DF] = descriptors_open_mesh_udp(at, discover, error);
		if (lane[LANE_DF] == -1)
			return -1;
		if (i > 0 &&
		    descriptors_open_source_port(lane, own, discover, error) ==
			-1)
			return -1;
	}
	if (descriptors_steer(fds->lanes[0][LANE_DF], at.port, fds->nlanes) ==
	    -1)
		return descriptors_fail(error, "UDP",
		    "cannot attach the BPF program that chooses the socket");
	nodf = descriptors_open_mesh_udp(at, IP_PMTUDISC_DONT, error);
	for (uint32_t i = 0; i < fds->nlanes; i++)
		fds->lanes[i][LANE_NODF] = nodf;
	return nodf == -1 ? -1 : 0;
}

/*
 * Enables the UDP offloads that are configured and supported. Sets UDP_GRO on
 * LANE_NODF, too, although it receives no packets: before the kernel coalesces
 * packets, it checks the option on one socket of the reuseport group, which may
 * be that one.
 */
static void
descriptors_offload_udp(struct descriptors *fds, const struct conf *conf)
{
	int nodf = fds->lanes[0][LANE_NODF], on = 1;
	socklen_t len = sizeof(on);

	if (conf->set.offload_udp_receive) {
		for (uint32_t i = 0; i < fds->nlanes; i++)
			setsockopt(fds->lanes[i][LANE_DF], IPPROTO_UDP, UDP_GRO,
			    &on, sizeof(on));
		if (setsockopt(nodf, IPPROTO_UDP, UDP_GRO, &on, sizeof(on)) ==
		    0)
			fds->offloads |= OFFLOAD_UDP_RECEIVE;
		else
			log_info(
			    "this kernel does not support offload-udp-receive");
	}
	if (conf->set.offload_udp_send) {
		if (getsockopt(nodf, IPPROTO_UDP, UDP_SEGMENT, &on, &len) == 0)
			fds->offloads |= OFFLOAD_UDP_SEND;
		else
			log_info(
			    "this kernel does not support offload-udp-send");
	}
}

/* Returns false if the kernel lacks the address family, such as IPv6. */
static bool
descriptors_family_exists(struct endpoint at)
{
	int fd = descriptors_socket(at, SOCK_STREAM);

	if (fd == -1)
		return false;
	close(fd);
	return true;
}

/*
 * Opens the TCP socket first and without SO_REUSEPORT, so that this fails if
 * another weaved is running. "listen: auto" includes IPv6 only with a password,
 * so that an upgrade cannot open an unprotected mesh at addresses that the
 * host's firewall does not cover.
 */
int
descriptors_open_sockets(struct descriptors *fds, const struct conf *conf,
    char error[CONF_ERROR_MAX])
{
	struct endpoint at = {conf->set.listen.addr, conf->set.port};

	if (conf->set.listen.automatic &&
	    (conf->set.encryption == CONF_ENCRYPTION_NONE ||
		!descriptors_family_exists(at)))
		at.addr = ipaddr_from_ipv4(0);
	fds->listen = at.addr;
	/* A host that has run before serves its pods, and warns. */
	if (!conf->set.listen.automatic &&
	    !descriptors_await_address(at.addr) &&
	    membership_has_id(conf->state_directory))
		missing_listen = at.addr;
	if ((fds->tcp = descriptors_open_tcp(at, error)) == -1 ||
	    descriptors_await_udp(at, error) == -1 ||
	    descriptors_open_lanes(
		fds, at, conf->set.scope != SCOPE_POD_TO_POD, error) == -1)
		return -1;
	descriptors_offload_udp(fds, conf);
	return 0;
}
