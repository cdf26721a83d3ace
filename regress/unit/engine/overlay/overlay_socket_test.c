/* What the overlay does when its socket is full or reports errors. */
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>

#include <errno.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/fakes/overlays.h"
#include "regress/lib/test.h"
#include "weaved/engine/overlay/workers.h"
#include "weaved/engine/sleeve/sleeve_packet.h"
#include "weaved/parent/resources/descriptors.h"

static struct {
	bool no_buffers; /* every send fails with ENOBUFS */
	unsigned refused; /* sends that failed because no_buffers was true */
	/* how many of the next sends fail with an earlier packet's error */
	unsigned stale;
	unsigned stale_in; /* the same for receiving */
	unsigned sends;
} kernel;

/* Replaces the C library's function. */
ssize_t
sendmsg(int fd, const struct msghdr *msg, int flags)
{
	kernel.sends++;
	if (kernel.stale > 0) {
		kernel.stale--;
		errno = ECONNREFUSED;
		return -1;
	}
	if (!kernel.no_buffers)
		return syscall(SYS_sendmsg, fd, msg, flags);
	kernel.refused++;
	errno = ENOBUFS;
	return -1;
}

/* Replaces the C library's function. */
ssize_t
recvmsg(int fd, struct msghdr *msg, int flags)
{
	if (kernel.stale_in == 0 || (flags & MSG_ERRQUEUE) != 0)
		return syscall(SYS_recvmsg, fd, msg, flags);
	kernel.stale_in--;
	errno = ECONNREFUSED;
	return -1;
}

/* Makes a link to 10.0.0.2, which answers ARP only in slow_link_read(). */
static int
slow_link(void)
{
	struct ifreq ifr = {
	    .ifr_name = "slow", .ifr_flags = IFF_TAP | IFF_NO_PI};
	struct sockaddr_in sin = address(0x0a000001, 0);
	int tun = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
	int s = socket(AF_INET, SOCK_DGRAM, 0);

	ATF_REQUIRE(tun != -1 && ioctl(tun, TUNSETIFF, &ifr) == 0);
	memcpy(&ifr.ifr_addr, &sin, sizeof(sin));
	ATF_REQUIRE_EQ(0, ioctl(s, SIOCSIFADDR, &ifr));
	sin = address(0xffffff00, 0);
	memcpy(&ifr.ifr_netmask, &sin, sizeof(sin));
	ATF_REQUIRE_EQ(0, ioctl(s, SIOCSIFNETMASK, &ifr));
	ifr.ifr_flags = IFF_UP;
	ATF_REQUIRE_EQ(0, ioctl(s, SIOCSIFFLAGS, &ifr));
	close(s);
	return tun;
}

/* Answers ARP requests and returns how many datagrams arrived. */
static unsigned
slow_link_read(int tun)
{
	uint8_t buf[2000];
	unsigned datagrams = 0;
	ssize_t n;

	while ((n = read(tun, buf, sizeof(buf))) > 0) {
		if (buf[12] == 8 && buf[13] == 0 && buf[23] == IPPROTO_UDP)
			datagrams++;
		if (buf[12] != 8 || buf[13] != 6 || buf[41] != 2)
			continue;
		memcpy(buf, buf + 6, 6);
		memcpy(buf + 6, "\2\2\2\2\2\2", 6);
		buf[21] = 2;
		memcpy(buf + 32, buf + 22, 10);
		memcpy(buf + 22, "\2\2\2\2\2\2\12\0\0\2", 10);
		ATF_REQUIRE_EQ(n, write(tun, buf, (size_t)n));
	}
	return datagrams;
}

OVERLAY_TEST(bounded_queue_waits_for_full_socket,
    "packets wait for a full socket, in order, bounded")
{
	struct mesh_link link = {.peer = NAME(2),
	    .uid = UID,
	    .outbound = true,
	    .has_overlays = true,
	    .overlays = "sleeve",
	    .offered = "sleeve",
	    .local = {IPADDR4(0x0a000001), PORT},
	    .remote = {IPADDR4(0x0a000002), PORT}};
	struct node *node = &world.nodes[1];
	uint8_t frame[2000];
	unsigned last_seen = 0;
	uint64_t before = 0;
	int tun, size = 1;
	size_t len;

	world_start();
	tun = slow_link();
	node->df = udp_socket(0x0a000001, PORT, IP_PMTUDISC_DO);
	ATF_REQUIRE_EQ(0,
	    setsockopt(node->df, SOL_SOCKET, SO_SNDBUF, &size, sizeof(size)));
	overlay_set_fd(node->overlay, 0, LANE_DF, node->df);
	overlay_set_fd(node->overlay, 0, LANE_NODF,
	    udp_socket(0x0a000001, PORT + 1, IP_PMTUDISC_DONT));
	ATF_REQUIRE(overlay_prepare(node->overlay, 2, &link) == CAUSE_NONE);
	overlay_confirm(node->overlay, 2, world.now);

	/*
	 * In turn 0, the overlay learns that two frames do not fit into one
	 * datagram. From then on, each frame has its own datagram, so the test
	 * counts the datagrams from turn 1 on.
	 */
	len = make_ipv4(frame, 1, 0, 1200, true);
	for (int batch = 0; batch < 41; batch++) {
		for (int i = 0; i < 50; i++)
			tap_send(1, frame, len);
		lane_tap_readable(node->lane, world.now);
		if (batch == 0)
			before = describe(1, 2).packets_sent;
		else
			ATF_CHECK_EQ(node->df, node->watched);
	}
	/* Packets beyond the limit are dropped and counted. */
	ATF_CHECK(describe(1, 2).packets_sent < before + 700);
	ATF_CHECK_EQ(before + 2000,
	    describe(1, 2).packets_sent +
		counter(1, "overlay.drop.socket_full"));

	while (node->watched != -1) {
		struct pollfd fds[2] = {{.fd = tun, .events = POLLIN},
		    {.fd = node->df, .events = POLLOUT}};

		ATF_REQUIRE(poll(fds, 2, 10000) > 0);
		last_seen += slow_link_read(tun);
		if ((fds[1].revents & POLLOUT) != 0)
			lane_udp_writable(node->lane, node->df, world.now);
	}
	last_seen += slow_link_read(tun);
	ATF_CHECK_EQ(describe(1, 2).packets_sent, last_seen);
	close(tun);
}

OVERLAY_TEST(
    full_device_is_not_retried, "a full queue of the device is not tried again")
{
	super_start(true, NULL);
	kernel.no_buffers = true;
	tap_send_supers(1, 52000, false);
	lane_tap_readable(world.nodes[1].lane, world.now);
	ATF_CHECK_EQ(40, drops(1, NAME(2), "socket_full").count);
	/*
	 * The device refused first a call with many packets, and then one with
	 * a single packet. After that, the node did not try to send the rest.
	 */
	ATF_CHECK_EQ(2, kernel.refused);
}

OVERLAY_TEST(stale_error_does_not_split_batch,
    "an error of others does not break up a run")
{
	super_start(true, NULL);
	kernel.sends = 0;
	kernel.stale = 1;
	tap_send_supers(1, 52000, false);
	lane_tap_readable(world.nodes[1].lane, world.now);
	ATF_CHECK_MSG(kernel.sends <= 3, "%u sends", kernel.sends);
}

/*
 * Sends packets to a port that nobody uses, so that the kernel queues as many
 * ICMP errors for the socket of node 1 as somebody could forge in a moment.
 */
static void
queue_errors(void)
{
	struct sockaddr_in closed = address(LOOPBACK + 1, 9);

	/*
	 * Every second call reports the error of the call before. End with a
	 * call that leaves its own error on the socket.
	 */
	for (int i = 0; i < 601; i++)
		sendto(world.nodes[1].df, "", 1, 0, (struct sockaddr *)&closed,
		    sizeof(closed));
}

OVERLAY_TEST(
    error_flood_loses_no_packet, "a flood of errors makes no packet get lost")
{
	uint8_t frame[200];

	super_start(true, NULL);
	queue_errors();
	tap_send(1, frame, make_ipv4(frame, 1, 2, 100, true));
	lane_tap_readable(world.nodes[1].lane, world.now);
	ATF_CHECK_EQ(0, drops(1, NAME(2), "send_error").count);
	queue_errors();
	kernel.sends = 0;
	tap_send_supers(1, 52000, false);
	lane_tap_readable(world.nodes[1].lane, world.now);
	ATF_CHECK_MSG(kernel.sends <= 3, "%u sends", kernel.sends);
}

/*
 * Anybody can send forged ICMP errors, and the kernel reports each one instead
 * of a packet. If enough of them come, there is one in each call.
 */
OVERLAY_TEST(packets_behind_errors_are_received,
    "packets behind an error are received at once")
{
	uint8_t frame[200], got[200];
	size_t len = make_ipv4(frame, 1, 2, 100, true);

	super_start(true, NULL);
	tap_send(1, frame, len);
	lane_tap_readable(world.nodes[1].lane, world.now);
	kernel.stale_in = 3;
	lane_udp_readable(world.nodes[2].lane, world.now);
	ATF_CHECK_EQ(
	    sizeof(struct virtio_net_hdr) + len, tap_get(2, got, sizeof(got)));
}

/*
 * Reads from the link until a UDP packet comes. Returns the length of this
 * packet with its IP header, or 0 if there is none.
 */
static size_t
slow_link_next(int tun)
{
	uint8_t buf[2000];
	ssize_t n;

	while ((n = read(tun, buf, sizeof(buf))) > 0)
		if (buf[12] == 8 && buf[13] == 0 && buf[23] == IPPROTO_UDP)
			return (size_t)n - FRAME_ETHERNET;
	return 0;
}

OVERLAY_TEST(
    heartbeat_overtakes_queued_data, "data that waits delays no heartbeat")
{
	struct mesh_link link = {.peer = NAME(2),
	    .uid = UID,
	    .outbound = true,
	    .has_overlays = true,
	    .overlays = "sleeve",
	    .offered = "sleeve",
	    .local = {IPADDR4(0x0a000001), PORT},
	    .remote = {IPADDR4(0x0a000002), PORT}};
	struct node *node = &world.nodes[1];
	const size_t around = 28 + SLEEVE_PLAIN_HEADER + SLEEVE_FRAME_HEADER;
	const size_t heartbeat = around + FRAME_ETHERNET + 8;
	const size_t data = around + FRAME_ETHERNET + 1200;
	struct pollfd fds[2];
	uint8_t frame[2000];
	int tun, size = 1;
	size_t len, got;

	world_start();
	tun = slow_link();
	fds[0] = (struct pollfd){.fd = tun, .events = POLLIN};
	fds[1] = (struct pollfd){.fd = -1, .events = POLLOUT};
	node->df = udp_socket(0x0a000001, PORT, IP_PMTUDISC_DO);
	ATF_REQUIRE_EQ(0,
	    setsockopt(node->df, SOL_SOCKET, SO_SNDBUF, &size, sizeof(size)));
	overlay_set_fd(node->overlay, 0, LANE_DF, node->df);
	overlay_set_fd(node->overlay, 0, LANE_NODF,
	    udp_socket(0x0a000001, PORT + 1, IP_PMTUDISC_DONT));
	ATF_REQUIRE(overlay_prepare(node->overlay, 2, &link) == CAUSE_NONE);
	overlay_confirm(node->overlay, 2, world.now);
	len = make_ipv4(frame, 1, 0, 1200, true);
	while (node->watched == -1) {
		for (int i = 0; i < 50; i++)
			tap_send(1, frame, len);
		lane_tap_readable(node->lane, world.now);
	}
	world.now += 1000;
	overlay_tick(node->overlay, world.now);
	/*
	 * The kernel's own queue is sent first, then the packets that wait in
	 * the overlay.
	 */
	do {
		ATF_REQUIRE(poll(fds, 2, 10000) > 0);
		fds[1].fd = node->df;
		slow_link_read(tun);
	} while ((fds[1].revents & POLLOUT) == 0);
	slow_link_read(tun);
	lane_udp_writable(node->lane, node->df, world.now);
	/* Only a test of the path MTU may be sent before the heartbeat. */
	while ((got = slow_link_next(tun)) != heartbeat)
		ATF_REQUIRE(got != 0 && got != data);
	ATF_CHECK_EQ(data, slow_link_next(tun));
	close(tun);
}

static unsigned refusals;

static void
on_refused(struct paths *paths, struct endpoint to, uint64_t now)
{
	refusals++;
}

/*
 * The kernel gives an ICMP error to any socket of the port, by a hash of the
 * addresses. This case uses the parent's sockets and the engine's worker.
 */
OVERLAY_TEST(errors_of_every_socket_are_read,
    "errors are read, whichever socket gets them")
{
	static const struct overlay_ops ops = {.refused = on_refused};
	static struct conf conf = {.set.port = PORT + 2};
	const struct overlay_conf own = {NAME(1), PORT + 2, 1500};
	struct descriptors fds = {.nlanes = 1};
	struct pollfd ready = {.events = POLLIN};
	char error[CONF_ERROR_MAX];
	struct overlay *overlay;
	int tap[2];

	world_start();
	if (descriptors_open_sockets(&fds, &conf, error) == -1) {
		ATF_REQUIRE_MSG(
		    strstr(error, strerror(ENOPROTOOPT)) != NULL, "%s", error);
		atf_tc_skip("an emulator lacks a socket option: %s", error);
	}
	ATF_REQUIRE_EQ(0, pipe2(tap, O_NONBLOCK));
	overlay = overlay_new(&own, &ops, NULL, world.now);
	overlay_set_fd(overlay, 0, LANE_DF, fds.lanes[0][LANE_DF]);
	overlay_set_fd(overlay, 0, LANE_NODF, fds.lanes[0][LANE_NODF]);
	overlay_set_fd(overlay, 0, LANE_TAP, tap[0]);
	ready.fd = workers_start(1, false, NULL);
	ATF_REQUIRE(workers_attach_lane(overlay, 0));
	for (uint16_t port = 1; port <= 40; port++) {
		struct sockaddr_in closed = address(LOOPBACK + 1, port);

		ATF_REQUIRE_EQ(1,
		    sendto(fds.lanes[0][LANE_DF], "", 1, 0,
			(struct sockaddr *)&closed, sizeof(closed)));
		ATF_REQUIRE_EQ(1, poll(&ready, 1, 10000));
		workers_run_batch(-1);
		ATF_REQUIRE_EQ(port, refusals);
		/* The socket is watched even after it has been full. */
		if (port == 20) {
			workers_watch_write(
			    NULL, fds.lanes[0][LANE_NODF], true);
			workers_watch_write(
			    NULL, fds.lanes[0][LANE_NODF], false);
		}
	}
	overlay_free(overlay);
}
