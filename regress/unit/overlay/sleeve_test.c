/*
 * Complete overlay layers that communicate over loopback UDP sockets, in a
 * network namespace whose lo has an MTU of 1500, under a fake clock:
 *
 *   tap 1 - overlay 1 - 127.0.0.1 ... 127.0.0.2 - overlay 2 - tap 2
 *                 \- proxy 127.0.0.9 -/
 *
 * Datagrams go directly or through the proxy. The proxy changes their source
 * address like a NAT, can drop them, and records some, which a test can replay
 * as an attacker would.
 *
 * Control messages go through a queue of the test instead of the mesh.
 */
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/uio.h>

#include <arpa/inet.h>
#include <atf-c.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <netinet/in.h>
#include <netinet/udp.h>
#include <poll.h>
#include <sched.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/log.h"
#include "weaved/shared/offload.h"
#include "regress/lib/inet_frames.h"
#include "weaved/engine/frame/checksum.h"
#include "weaved/engine/overlay/overlay.h"
#include "weaved/engine/sleeve/pmtu.h"
#include "weaved/engine/frame/segment.h"
#include "weaved/engine/sleeve/sleeve.h"

#define NODES 3
#define PORT 6783
#define UID UINT64_C(0x1122334455667788)
#define NAME(node) (UINT64_C(0x0a0000000000) + (uint64_t)(node))
#define LOOPBACK 0x7f000000u
#define PROXY (LOOPBACK + 9)
#define STRANGER (LOOPBACK + 66)
#define RECORD_MAX 4096
#define HEARTBEAT (30 + 14 + 22) /* bytes in the packet of a heartbeat */
#define OFFLOADS                                            \
	(OFFLOAD_TAP | OFFLOAD_TAP_UDP | OFFLOAD_UDP_SEND | \
	    OFFLOAD_UDP_RECEIVE | OFFLOAD_COALESCE)
#ifndef UDP_GRO
#define UDP_GRO 104
#endif

struct node {
	/* 1 to NODES; also the id of all connections to this node */
	int number;
	struct overlay *overlay;
	int df;
	int tap; /* the overlay's end of the simulated TAP */
	int tap_far; /* the test's end of the TAP device */
	uint64_t due;
	/* descriptor to watch for writing, or -1 if there is none */
	int watched;
	unsigned gave_way;
	bool established[NODES + 1];
	enum cause suspect;
	enum cause failed;
};

struct message {
	int to;
	uint32_t conn;
	uint8_t tag;
	uint8_t body[66];
	size_t len;
};

static struct {
	struct node nodes[NODES + 1];
	uint64_t now;
	/* true: nodes are linked 1 - 2 - 3; false: each with all others */
	bool line;
	/*
	 * unencrypted connections accept packets only from trusted addresses;
	 * all addresses are trusted except STRANGER
	 */
	bool trusted;
	/* TCP frames may have partial checksums on encrypted connections */
	bool partial;
	uint32_t offloads;
	struct message queue[256];
	size_t head, tail;
	/*
	 * The proxy between nodes 1 and 2, if used. It drops datagrams of more
	 * than "hole" bytes.
	 */
	int proxy[2]; /* sockets towards node 1 and towards node 2 */
	size_t hole;
	bool mute;
	bool no_heartbeats; /* the proxy drops encrypted heartbeats */
	bool tcp_stuck; /* control messages wait in the queue */
	bool no_buffers; /* every send fails with ENOBUFS */
	unsigned refused; /* sends that failed because no_buffers was true */
	/* how many of the next sends fail with an earlier packet's error */
	unsigned stale;
	unsigned stale_in; /* the same for receiving */
	unsigned sends;
	struct sockaddr_in seen; /* address of node 1 as the proxy sees it */
	struct {
		uint8_t *data;
		size_t len;
	} record[RECORD_MAX]; /* datagrams from node 1 to node 2 */
	size_t nrecord;
} world;

static void on_control(
    struct mesh *, uint32_t, uint8_t, const uint8_t *, size_t, uint64_t);
static void on_established(struct mesh *, uint32_t, uint64_t);
static void on_suspect(struct mesh *, uint32_t, enum cause, uint64_t);
static bool on_silent(struct mesh *, uint32_t, uint64_t *, uint64_t);
static void on_failed(struct mesh *, uint32_t, enum cause, uint64_t);
static bool on_peer_known(const struct mesh *, uint64_t);
static uint64_t on_next_hop(const struct mesh *, uint64_t);
static size_t on_broadcast_hops(
    const struct mesh *, uint64_t, const uint64_t **);
static bool on_trusts(const struct mesh *, uint32_t);
static void on_watch_write(struct mesh *, int, bool);
static void on_give_way(struct mesh *);

static const struct overlay_ops ops = {
    .control = on_control,
    .established = on_established,
    .suspect = on_suspect,
    .silent = on_silent,
    .failed = on_failed,
    .peer_known = on_peer_known,
    .next_hop = on_next_hop,
    .broadcast_hops = on_broadcast_hops,
    .trusts = on_trusts,
    .watch_write = on_watch_write,
    .give_way = on_give_way,
};

static int udp_socket(uint32_t, uint16_t, int);
static struct sockaddr_in address(uint32_t, uint16_t);
static void namespace_enter(void);
static void node_start(int);
static void world_start(void);
static void world_connect(int, int, bool, const struct endpoint *);
static bool settle_node(struct node *);
static bool settle_proxy(int);
static bool settle_control(void);
static void settle(void);
static uint64_t serve_node(struct node *);
static void run_for(uint64_t);
static bool run_until(bool (*)(void), uint64_t);
static struct ctl_connection describe(int, int);
static uint64_t counter(int, const char *);
static void proxy_start(void);
static size_t make_ipv4(uint8_t *, int, int, size_t, bool);
static void tap_send(int, const uint8_t *, size_t);
static size_t tap_get(int, uint8_t *, size_t);
static void tap_drain(void);
static void super_start(bool, const struct endpoint *);
static void line_start(bool, const struct endpoint *, bool);
static bool both_established(void);
static bool mtu_found(void);

/* Replaces the C library's function. */
ssize_t
sendmsg(int fd, const struct msghdr *msg, int flags)
{
	world.sends++;
	if (world.stale > 0) {
		world.stale--;
		errno = ECONNREFUSED;
		return -1;
	}
	if (!world.no_buffers)
		return syscall(SYS_sendmsg, fd, msg, flags);
	world.refused++;
	errno = ENOBUFS;
	return -1;
}

/* Replaces the C library's function. */
ssize_t
recvmsg(int fd, struct msghdr *msg, int flags)
{
	if (world.stale_in == 0 || (flags & MSG_ERRQUEUE) != 0)
		return syscall(SYS_recvmsg, fd, msg, flags);
	world.stale_in--;
	errno = ECONNREFUSED;
	return -1;
}

/* These functions stand in for the mesh. */

static void
on_control(struct mesh *mesh, uint32_t conn, uint8_t tag, const uint8_t *body,
    size_t len, uint64_t now)
{
	struct node *node = (void *)mesh;
	struct message *m = &world.queue[world.tail++ % 256];

	ATF_REQUIRE(world.tail - world.head < 256 && len <= sizeof(m->body));
	m->to = (int)conn;
	m->conn = (uint32_t)node->number;
	m->tag = tag;
	m->len = len;
	memcpy(m->body, body, len);
}

static void
on_established(struct mesh *mesh, uint32_t conn, uint64_t now)
{
	struct node *node = (void *)mesh;

	ATF_CHECK(!node->established[conn]);
	node->established[conn] = true;
}

static void
on_suspect(struct mesh *mesh, uint32_t conn, enum cause cause, uint64_t now)
{
	struct node *node = (void *)mesh;

	ATF_CHECK(cause != node->suspect);
	node->suspect = cause;
}

static bool
on_silent(struct mesh *mesh, uint32_t conn, uint64_t *reached, uint64_t now)
{
	const struct node *node = (const void *)mesh;

	*reached =
	    overlay_heard(world.nodes[conn].overlay, (uint32_t)node->number);
	return world.tcp_stuck;
}

static void
on_failed(struct mesh *mesh, uint32_t conn, enum cause cause, uint64_t now)
{
	struct node *node = (void *)mesh;

	node->failed = cause;
}

static bool
on_peer_known(const struct mesh *mesh, uint64_t peer)
{
	return peer >= NAME(1) && peer <= NAME(NODES);
}

static uint64_t
on_next_hop(const struct mesh *mesh, uint64_t peer)
{
	const struct node *node = (const void *)mesh;

	if (peer == NAME(node->number))
		return PEERNAME_UNKNOWN;
	return world.line && node->number != 2 ? NAME(2) : peer;
}

static size_t
on_broadcast_hops(
    const struct mesh *mesh, uint64_t source, const uint64_t **hops)
{
	static uint64_t list[NODES];
	const struct node *node = (const void *)mesh;
	size_t count = 0;
	bool ours = source == NAME(node->number);

	for (int i = 1; i <= NODES; i++) {
		bool neighbours = abs(i - node->number) == 1 || !world.line;

		if (i != node->number && neighbours && NAME(i) != source &&
		    (ours || (world.line && node->number == 2)))
			list[count++] = NAME(i);
	}
	*hops = list;
	return count;
}

static bool
on_trusts(const struct mesh *mesh, uint32_t addr)
{
	return addr != STRANGER;
}

static void
on_watch_write(struct mesh *mesh, int fd, bool on)
{
	struct node *node = (void *)mesh;

	ATF_CHECK_EQ(on ? -1 : fd, node->watched);
	node->watched = on ? fd : -1;
}

static void
on_give_way(struct mesh *mesh)
{
	struct node *node = (void *)mesh;

	node->gave_way++;
}

/* Functions that set up and run the simulated network. */

static struct sockaddr_in
address(uint32_t addr, uint16_t port)
{
	struct sockaddr_in sin = {.sin_family = AF_INET,
	    .sin_addr.s_addr = htonl(addr),
	    .sin_port = htons(port)};

	return sin;
}

static int
udp_socket(uint32_t addr, uint16_t port, int discover)
{
	struct sockaddr_in sin = address(addr, port);
	int fd = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK, 0), on = 1;
	int size = 4 << 20;

	ATF_REQUIRE(fd != -1);
	setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &size, sizeof(size));
	ATF_REQUIRE_EQ(0,
	    setsockopt(
		fd, IPPROTO_IP, IP_MTU_DISCOVER, &discover, sizeof(discover)));
	if (discover == IP_PMTUDISC_DO)
		ATF_REQUIRE_EQ(
		    0, setsockopt(fd, IPPROTO_IP, IP_RECVERR, &on, sizeof(on)));
	ATF_REQUIRE_EQ(0, bind(fd, (struct sockaddr *)&sin, sizeof(sin)));
	return fd;
}

static void
namespace_enter(void)
{
	struct ifreq ifr = {.ifr_name = "lo"};
	int fd;

	ATF_REQUIRE_EQ_MSG(0, unshare(CLONE_NEWNET), "%s", strerror(errno));
	fd = socket(AF_INET, SOCK_DGRAM, 0);
	ATF_REQUIRE(fd != -1);
	ifr.ifr_mtu = 1500;
	ATF_REQUIRE_EQ(0, ioctl(fd, SIOCSIFMTU, &ifr));
	ifr.ifr_flags = IFF_UP;
	ATF_REQUIRE_EQ(0, ioctl(fd, SIOCSIFFLAGS, &ifr));
	close(fd);
}

static void
node_start(int number)
{
	struct node *node = &world.nodes[number];
	struct overlay_conf conf = {NAME(number), PORT, 1500, world.offloads};
	uint32_t addr = LOOPBACK + (uint32_t)number;
	int pair[2], on = 1;

	node->number = number;
	node->watched = -1;
	node->overlay = overlay_new(&conf, &ops, (void *)node, world.now);
	ATF_REQUIRE(node->overlay != NULL);
	node->df = udp_socket(addr, PORT, IP_PMTUDISC_DO);
	if ((world.offloads & OFFLOAD_UDP_RECEIVE) != 0)
		ATF_REQUIRE_EQ(0,
		    setsockopt(
			node->df, IPPROTO_UDP, UDP_GRO, &on, sizeof(on)));
	overlay_set_udp(node->overlay, node->df,
	    udp_socket(addr, PORT + 1, IP_PMTUDISC_DONT));
	ATF_REQUIRE_EQ(
	    0, socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK, 0, pair));
	node->tap = pair[0];
	node->tap_far = pair[1];
	overlay_set_tap(node->overlay, node->tap);
}

static void
world_start(void)
{
	ATF_REQUIRE(sodium_init() != -1);
	log_set_level(LOGLEVEL_ERROR);
	namespace_enter();
	world.now = 1000;
	world.hole = SIZE_MAX;
	world.proxy[0] = world.proxy[1] = -1;
	for (int i = 1; i <= NODES; i++)
		node_start(i);
}

/*
 * Connects node a to node b. If "through" is not NULL, node a sends to that
 * address instead of node b's own.
 */
static void
world_connect(int a, int b, bool encrypted, const struct endpoint *through)
{
	struct mesh_link link = {.uid = UID,
	    .has_key = encrypted,
	    .trusted = !encrypted && world.trusted,
	    .partial = world.partial,
	    .has_overlays = true,
	    .overlays = "fastdp sleeve",
	    .offered = "sleeve"};

	memset(link.keys, 0x42, sizeof(link.keys));
	link.peer = NAME(b);
	link.outbound = true;
	link.local = (struct endpoint){LOOPBACK + (uint32_t)a, 40000};
	link.remote = (struct endpoint){LOOPBACK + (uint32_t)b, PORT};
	if (through != NULL)
		link.remote = *through;
	ATF_REQUIRE(overlay_prepare(world.nodes[a].overlay, (uint32_t)b,
			&link) == CAUSE_NONE);
	link.peer = NAME(a);
	link.outbound = false;
	link.local = (struct endpoint){LOOPBACK + (uint32_t)b, PORT};
	link.remote = (struct endpoint){LOOPBACK + (uint32_t)a, 40000};
	ATF_REQUIRE(overlay_prepare(world.nodes[b].overlay, (uint32_t)a,
			&link) == CAUSE_NONE);
	/* Node a's first heartbeat arrives before node b is ready. */
	overlay_confirm(world.nodes[a].overlay, (uint32_t)b, world.now);
	settle();
	overlay_confirm(world.nodes[b].overlay, (uint32_t)a, world.now);
}

static bool
settle_node(struct node *node)
{
	struct pollfd fds[2] = {{.fd = node->df, .events = POLLIN},
	    {.fd = node->tap, .events = POLLIN}};

	if (poll(fds, 2, 0) <= 0)
		return false;
	if (fds[0].revents != 0)
		overlay_udp_readable(node->overlay, world.now);
	if (fds[1].revents != 0)
		overlay_tap_readable(node->overlay, world.now);
	return true;
}

static bool
settle_proxy(int side)
{
	static uint8_t buf[65536];
	struct sockaddr_in from = {0}, to;
	socklen_t len = sizeof(from);
	ssize_t n;

	n = recvfrom(world.proxy[side], buf, sizeof(buf), 0,
	    (struct sockaddr *)&from, &len);
	if (n == -1)
		return false;
	if (side == 0 && from.sin_port == htons(PORT))
		world.seen = from;
	if (side == 0 && world.nrecord < RECORD_MAX) {
		world.record[world.nrecord].data = malloc((size_t)n);
		memcpy(world.record[world.nrecord].data, buf, (size_t)n);
		world.record[world.nrecord++].len = (size_t)n;
	}
	if ((size_t)n > world.hole || world.mute ||
	    (world.no_heartbeats && n == HEARTBEAT))
		return true;
	to = side == 0 ? address(LOOPBACK + 2, PORT) : world.seen;
	sendto(world.proxy[1 - side], buf, (size_t)n, 0, (struct sockaddr *)&to,
	    sizeof(to));
	return true;
}

static bool
settle_control(void)
{
	struct message m;

	if (world.head == world.tail || world.tcp_stuck)
		return false;
	m = world.queue[world.head++ % 256];
	overlay_control(
	    world.nodes[m.to].overlay, m.conn, m.tag, m.body, m.len, world.now);
	return true;
}

/* Runs until nothing more happens at the current time. */
static void
settle(void)
{
	bool more;

	do {
		more = settle_control();
		for (int i = 1; i <= NODES; i++)
			more |= settle_node(&world.nodes[i]);
		for (int i = 0; i < 2; i++)
			more |= world.proxy[i] != -1 && settle_proxy(i);
	} while (more);
}

/*
 * Does what the event loop does when frames wait and no descriptor is readable.
 */
static uint64_t
serve_node(struct node *node)
{
	overlay_deliver(node->overlay);
	overlay_tap_readable(node->overlay, world.now);
	return overlay_tick(node->overlay, world.now);
}

static void
run_for(uint64_t ms)
{
	uint64_t end = world.now + ms, next, due;

	while (world.now < end) {
		next = end;
		for (int i = 1; i <= NODES; i++) {
			due = overlay_tick(world.nodes[i].overlay, world.now);
			while (due <= world.now)
				due = serve_node(&world.nodes[i]);
			if (due < next)
				next = due;
		}
		settle();
		world.now = next > world.now ? next : world.now + 1;
	}
	for (int i = 1; i <= NODES; i++)
		overlay_tick(world.nodes[i].overlay, world.now);
	settle();
}

static bool
run_until(bool (*condition)(void), uint64_t ms)
{
	uint64_t end = world.now + ms;

	while (!condition() && world.now < end)
		run_for(5);
	return condition();
}

static struct ctl_connection
describe(int node, int peer)
{
	struct ctl_connection row = {0};

	overlay_describe(world.nodes[node].overlay, (uint32_t)peer, &row);
	return row;
}

struct counter_arg {
	const char *name;
	uint64_t value;
};

static void
counter_row(void *arg, uint32_t type, const void *data, size_t len)
{
	struct counter_arg *want = arg;
	struct ctl_counter row;

	if (type != CTL_COUNTER || len != sizeof(row))
		return;
	memcpy(&row, data, sizeof(row));
	if (strcmp(row.name, want->name) == 0)
		want->value = row.value;
}

static uint64_t
counter(int node, const char *name)
{
	struct counter_arg want = {name, UINT64_MAX};

	overlay_show(world.nodes[node].overlay, CTL_SHOW_COUNTERS, counter_row,
	    &want, world.now);
	ATF_REQUIRE_MSG(want.value != UINT64_MAX, "%s", name);
	return want.value;
}

struct drop_arg {
	uint64_t peer;
	const char *reason;
	uint64_t count;
	uint64_t sum; /* drops for all reasons together */
};

static void
drop_row(void *arg, uint32_t type, const void *data, size_t len)
{
	struct drop_arg *want = arg;
	struct ctl_drop row;

	if (type != CTL_DROP || len != sizeof(row))
		return;
	memcpy(&row, data, sizeof(row));
	if (row.peer != want->peer)
		return;
	ATF_CHECK(row.count > 0);
	want->sum += row.count;
	if (strcmp(row.reason, want->reason) == 0)
		want->count += row.count;
}

static struct drop_arg
drops(int node, uint64_t peer, const char *reason)
{
	struct drop_arg want = {peer, reason, 0, 0};

	overlay_show(world.nodes[node].overlay, CTL_SHOW_CONNECTIONS, drop_row,
	    &want, world.now);
	return want;
}

static void
proxy_start(void)
{
	world.proxy[0] = udp_socket(PROXY, PORT, IP_PMTUDISC_DONT);
	world.proxy[1] = udp_socket(PROXY, 7001, IP_PMTUDISC_DONT);
}

static const struct endpoint proxy_endpoint = {PROXY, PORT};

/*
 * Builds an IP packet of len bytes from pod a to pod b. If b is 0, the packet
 * is a broadcast.
 */
static size_t
make_ipv4(uint8_t *out, int a, int b, size_t len, bool df)
{
	uint8_t *ip = out + FRAME_ETHERNET;

	for (size_t i = 0; i < len; i++)
		ip[i] = (uint8_t)(i * 7);
	memset(out, b == 0 ? 0xff : 0, FRAME_MAC);
	if (b != 0) {
		out[0] = 2;
		out[5] = (uint8_t)b;
	}
	memcpy(out + FRAME_MAC, "\2\0\0\0\0", 5);
	out[11] = (uint8_t)a;
	memcpy(out + 12, "\x08\0\x45\0", 4);
	ip[2] = (uint8_t)(len >> 8);
	ip[3] = (uint8_t)len;
	memset(ip + 4, 0, 16);
	ip[6] = df ? 0x40 : 0;
	ip[8] = 64;
	ip[9] = 17;
	ip[12] = ip[16] = 10;
	ip[15] = (uint8_t)a;
	ip[19] = (uint8_t)b;
	return FRAME_ETHERNET + len;
}

static void
tap_send_super(int node, const struct virtio_net_hdr *header,
    const uint8_t *frame, size_t len)
{
	/* writev() does not change the data, but takes no const pointer. */
	struct iovec iov[2] = {{(void *)(uintptr_t)header, sizeof(*header)},
	    {(void *)(uintptr_t)frame, len}};

	ATF_REQUIRE_EQ((ssize_t)(sizeof(*header) + len),
	    writev(world.nodes[node].tap_far, iov, 2));
}

static void
tap_send(int node, const uint8_t *frame, size_t len)
{
	static const struct virtio_net_hdr header;

	if ((world.offloads & OFFLOAD_TAP) != 0)
		tap_send_super(node, &header, frame, len);
	else
		ATF_REQUIRE_EQ((ssize_t)len,
		    send(world.nodes[node].tap_far, frame, len, 0));
}

/* Returns the length of the next frame from the overlay, 0 if there is none. */
static size_t
tap_get(int node, uint8_t *frame, size_t size)
{
	ssize_t n = recv(world.nodes[node].tap_far, frame, size, 0);

	return n > 0 ? (size_t)n : 0;
}

static void
tap_drain(void)
{
	uint8_t frame[65536];

	for (int i = 1; i <= NODES; i++) {
		while (tap_get(i, frame, sizeof(frame)) != 0)
			;
	}
}

static bool
both_established(void)
{
	return world.nodes[1].established[2] && world.nodes[2].established[1];
}

static bool
mtu_found(void)
{
	return describe(1, 2).mtu != PMTU_UNLIMITED &&
	    describe(2, 1).mtu != PMTU_UNLIMITED;
}

/*
 * Makes the pods of nodes 1 and 2 exchange frames, so that both nodes know both
 * MACs.
 */
static void
pods_meet(void)
{
	uint8_t frame[2000];
	size_t len;

	len = make_ipv4(frame, 1, 0, 40, false);
	tap_send(1, frame, len);
	settle();
	len = make_ipv4(frame, 2, 1, 40, false);
	tap_send(2, frame, len);
	settle();
	tap_drain();
}

#define OVERLAY_TEST(name, text)                               \
	ATF_TC(name);                                          \
	ATF_TC_HEAD(name, tc)                                  \
	{                                                      \
		atf_tc_set_md_var(tc, "descr", text);          \
		atf_tc_set_md_var(tc, "require.user", "root"); \
	}                                                      \
	ATF_TC_BODY(name, tc)

OVERLAY_TEST(establish_encrypted, "heartbeats, establishment, MTU 1414")
{
	world_start();
	world_connect(1, 2, true, NULL);
	ATF_REQUIRE(run_until(both_established, 400));
	ATF_REQUIRE(run_until(mtu_found, 100));
	run_for(5000);
	ATF_CHECK_EQ(1414, describe(1, 2).mtu);
	ATF_CHECK_EQ(1414, describe(2, 1).mtu);
	ATF_CHECK_STREQ("sleeve", describe(1, 2).overlay);
	ATF_CHECK_EQ(1, describe(1, 2).encrypted);
	ATF_CHECK_EQ(0, describe(1, 2).bad_packets);
}

OVERLAY_TEST(establish_plain, "the same without a key, MTU 1438")
{
	world_start();
	world_connect(1, 2, false, NULL);
	ATF_REQUIRE(run_until(both_established, 400));
	run_for(5000);
	ATF_CHECK_EQ(1438, describe(1, 2).mtu);
	ATF_CHECK_EQ(1438, describe(2, 1).mtu);
	ATF_CHECK_EQ(0, describe(1, 2).encrypted);
}

OVERLAY_TEST(frames, "flooding, learning, unicast, sizes, no cleartext")
{
	uint8_t frame[2000], got[2000];
	size_t len;

	world_start();
	proxy_start();
	world_connect(1, 2, true, &proxy_endpoint);
	ATF_REQUIRE(run_until(both_established, 400));
	run_for(5000);
	for (size_t size = 28; size <= 1376; size += 61) {
		len = make_ipv4(frame, 1, 0, size, size % 2 == 0);
		tap_send(1, frame, len);
		settle();
		ATF_REQUIRE_EQ(len, tap_get(2, got, sizeof(got)));
		ATF_CHECK_EQ(0, memcmp(frame, got, len));
		for (size_t i = 0; i < world.nrecord && size > 60; i++)
			ATF_CHECK(
			    memmem(world.record[i].data, world.record[i].len,
				frame + 34, 20) == NULL);
	}
	/*
	 * Node 2 has learnt where the pod of node 1 is and answers by unicast.
	 */
	len = make_ipv4(frame, 2, 1, 100, true);
	tap_send(2, frame, len);
	settle();
	ATF_REQUIRE_EQ(len, tap_get(1, got, sizeof(got)));
	/*
	 * A frame between two pods of the same bridge is not sent to other
	 * nodes.
	 */
	len = make_ipv4(frame, 3, 1, 100, true);
	tap_send(1, frame, len);
	settle();
	ATF_CHECK_EQ(0, tap_get(2, got, sizeof(got)));
	ATF_CHECK_EQ(1, counter(1, "overlay.drop.local_local"));
	/*
	 * A pod cannot send a frame that looks like a special frame of the
	 * protocol.
	 */
	memset(frame, 0, 22);
	tap_send(1, frame, 22);
	settle();
	ATF_CHECK_EQ(1, counter(1, "overlay.drop.local_bad"));
	ATF_CHECK_EQ(0, counter(2, "overlay.drop.bad_special"));
}

OVERLAY_TEST(stack_fragments, "a trusted stack fragments what has no DF")
{
	uint8_t frame[2000], got[2000];
	size_t len;

	world_start();
	world_connect(1, 2, true, NULL);
	ATF_REQUIRE(run_until(both_established, 400));
	run_for(5000);
	len = make_ipv4(frame, 1, 0, 1480, false);
	tap_send(1, frame, len);
	settle();
	ATF_REQUIRE_EQ(len, tap_get(2, got, sizeof(got)));
	ATF_CHECK_EQ(0, memcmp(frame, got, len));
	/*
	 * A broadcast with the flag "don't fragment" arrives as well. It is
	 * fragmented, because no ICMP error may answer a broadcast.
	 */
	len = make_ipv4(frame, 1, 0, 1480, true);
	tap_send(1, frame, len);
	settle();
	ATF_REQUIRE_EQ(len, tap_get(2, got, sizeof(got)));
	ATF_CHECK_EQ(0, tap_get(1, got, sizeof(got)));
	/* Frames that are not IPv4 arrive as well. */
	frame[12] = 0x86;
	frame[13] = 0xdd;
	tap_send(1, frame, len);
	settle();
	ATF_CHECK_EQ(len, tap_get(2, got, sizeof(got)));
}

/*
 * A pod can send UDP datagrams with and without "don't fragment" (DF) to the
 * same port, because its kernel sets DF only on those that fit into one packet.
 * All of them must arrive in the order in which they were sent.
 */
OVERLAY_TEST(order, "frames with and without DF do not overtake each other")
{
	uint8_t frame[2000], got[2000];
	size_t len;

	world_start();
	world_connect(1, 2, true, NULL);
	ATF_REQUIRE(run_until(both_established, 400));
	run_for(5000);
	for (size_t i = 0; i < 12; i++) {
		len = make_ipv4(frame, 1, 0, 100 + i, i % 4 < 2);
		tap_send(1, frame, len);
	}
	settle();
	for (size_t i = 0; i < 12; i++)
		ATF_CHECK_EQ(
		    FRAME_ETHERNET + 100 + i, tap_get(2, got, sizeof(got)));
}

OVERLAY_TEST(aggregation, "frames of one turn share a datagram")
{
	uint8_t frame[2000], got[2000];
	uint64_t before;
	size_t len;

	world_start();
	world_connect(1, 2, true, NULL);
	ATF_REQUIRE(run_until(both_established, 400));
	run_for(5000);
	/* A test packet is sent together with the first frame after a pause. */
	len = make_ipv4(frame, 1, 0, 100, true);
	tap_send(1, frame, len);
	settle();
	tap_drain();
	before = describe(1, 2).packets_sent;
	for (int i = 0; i < 5; i++)
		tap_send(1, frame, len);
	overlay_tap_readable(world.nodes[1].overlay, world.now);
	ATF_CHECK_EQ(before + 1, describe(1, 2).packets_sent);
	settle();
	for (int i = 0; i < 5; i++)
		ATF_CHECK_EQ(len, tap_get(2, got, sizeof(got)));
	/* Three frames of 1000 bytes do not fit into one datagram. */
	before = describe(1, 2).packets_sent;
	len = make_ipv4(frame, 1, 0, 1000, true);
	for (int i = 0; i < 3; i++)
		tap_send(1, frame, len);
	settle();
	ATF_CHECK_EQ(before + 3, describe(1, 2).packets_sent);
	for (int i = 0; i < 3; i++)
		ATF_CHECK_EQ(len, tap_get(2, got, sizeof(got)));
}

static bool
hole_found(void)
{
	return describe(1, 2).mtu == 1238 && describe(2, 1).mtu == 1238;
}

OVERLAY_TEST(silent_hole, "search to 1238 behind a hole at 1300")
{
	uint8_t frame[2000], got[2000];
	size_t len, whole = 0;

	world_start();
	proxy_start();
	world.hole = 1300 - 28;
	world_connect(1, 2, false, &proxy_endpoint);
	ATF_REQUIRE(run_until(both_established, 400));
	ATF_REQUIRE(run_until(hole_found, 60000));
	run_for(10000);
	ATF_CHECK(hole_found());

	/*
	 * The overlay sends a large packet to test whether IP fragments arrive.
	 * The proxy drops that packet, because it is longer than world.hole. So
	 * the overlay fragments the pods' packets itself.
	 */
	pods_meet();
	len = make_ipv4(frame, 1, 2, 1376, false);
	tap_send(1, frame, len);
	settle();
	while ((len = tap_get(2, got, sizeof(got))) != 0) {
		ATF_CHECK(len <= 1238 + FRAME_ETHERNET);
		whole += len - FRAME_ETHERNET - 20;
	}
	ATF_CHECK_EQ(1376 - 20, whole);

	/*
	 * If a packet with "don't fragment" (DF) is too long, its sender is
	 * told the MTU. A broadcast with DF is fragmented instead, and gets a
	 * new IP identification, because pods set it to 0 in all packets with
	 * DF.
	 */
	len = make_ipv4(frame, 1, 2, 1376, true);
	tap_send(1, frame, len);
	settle();
	ATF_CHECK_EQ(0, tap_get(2, got, sizeof(got)));
	ATF_REQUIRE_EQ(
	    FRAME_ETHERNET + 20 + 8 + 28, tap_get(1, got, sizeof(got)));
	ATF_CHECK_EQ(0, memcmp(got + FRAME_ETHERNET + 20, "\3\4", 2));
	ATF_CHECK_EQ(
	    1238, got[FRAME_ETHERNET + 26] << 8 | got[FRAME_ETHERNET + 27]);
	len = make_ipv4(frame, 1, 0, 1376, true);
	for (uint8_t id = 0; id < 2; id++) {
		tap_send(1, frame, len);
		settle();
		ATF_CHECK_EQ(0, tap_get(1, got, sizeof(got)));
		ATF_CHECK_EQ(
		    FRAME_ETHERNET + 20 + 1216, tap_get(2, got, sizeof(got)));
		ATF_CHECK_EQ(id, got[FRAME_ETHERNET + 5]);
		ATF_CHECK_EQ(0x20, got[FRAME_ETHERNET + 6]);
		ATF_CHECK_EQ(
		    FRAME_ETHERNET + 20 + 140, tap_get(2, got, sizeof(got)));
		ATF_CHECK_EQ(id, got[FRAME_ETHERNET + 5]);
		ATF_CHECK_EQ(0, got[FRAME_ETHERNET + 6]);
	}
}

static bool
below_hole(void)
{
	return describe(1, 2).mtu == 1214;
}

static bool
above_hole(void)
{
	return describe(1, 2).mtu == 1414;
}

static bool
fits_hole(void)
{
	return describe(1, 2).mtu <= 1214;
}

OVERLAY_TEST(hole_comes_and_goes, "found in seconds, its end in half a minute")
{
	uint8_t frame[2000];
	size_t len = make_ipv4(frame, 1, 0, 1300, true);

	world_start();
	proxy_start();
	world_connect(1, 2, true, &proxy_endpoint);
	ATF_REQUIRE(run_until(both_established, 400));
	run_for(5000);
	ATF_REQUIRE(above_hole());
	world.hole = 1300 - 28;
	tap_send(1, frame, len);
	settle();
	ATF_CHECK(run_until(fits_hole, 4000));
	ATF_CHECK(run_until(below_hole, 30000));
	run_for(100000);
	ATF_CHECK(below_hole());
	ATF_CHECK_EQ(CAUSE_NONE, world.nodes[1].suspect);
	world.hole = SIZE_MAX;
	ATF_CHECK(run_until(above_hole, 35000));
}

OVERLAY_TEST(outage, "nor is an outage taken for a hole for long")
{
	world_start();
	proxy_start();
	world_connect(1, 2, true, &proxy_endpoint);
	ATF_REQUIRE(run_until(both_established, 400));
	run_for(290000);
	ATF_REQUIRE(above_hole());
	/*
	 * Every five minutes, node 1 tests whether large packets still pass.
	 * The next such test falls into this outage and gets no answer, so node
	 * 1 reduces its MTU. After the outage, the MTU must grow again.
	 */
	world.mute = true;
	run_for(30000);
	world.mute = false;
	ATF_CHECK(run_until(above_hole, 45000));
}

static bool
suspect(void)
{
	return world.nodes[1].suspect == CAUSE_UDP_SENT;
}

static bool
trusted_again(void)
{
	return world.nodes[1].suspect == CAUSE_NONE &&
	    world.nodes[2].suspect == CAUSE_NONE;
}

OVERLAY_TEST(udp_stops, "noticed in seconds where frames are sent")
{
	uint8_t frame[2000];
	size_t len = make_ipv4(frame, 1, 2, 100, true);

	world_start();
	proxy_start();
	world_connect(1, 2, true, &proxy_endpoint);
	ATF_REQUIRE(run_until(both_established, 400));
	pods_meet();
	run_for(60000);
	ATF_REQUIRE(trusted_again());
	world.mute = true;
	tap_send(1, frame, len);
	settle();
	ATF_CHECK(run_until(suspect, 4500));
	run_for(20000);
	ATF_CHECK(world.nodes[2].suspect != CAUSE_NONE);
	world.mute = false;
	ATF_CHECK(run_until(trusted_again, 3000));
	run_for(60000);
	ATF_CHECK(trusted_again());
	ATF_CHECK_EQ(CAUSE_NONE, world.nodes[1].failed);
}

static bool
doubted(void)
{
	return world.nodes[1].suspect != CAUSE_NONE;
}

/* The answers to our tests come late, because TCP is late, and UDP works. */
OVERLAY_TEST(tcp_late, "no reason to avoid a path on which packets arrive")
{
	uint8_t frame[2000];

	world_start();
	world_connect(1, 2, true, NULL);
	ATF_REQUIRE(run_until(both_established, 400));
	pods_meet();
	run_for(5000);
	world.tcp_stuck = true;
	for (int i = 0; i < 50; i++) {
		tap_send(1, frame, make_ipv4(frame, 1, 2, 100, true));
		tap_send(2, frame, make_ipv4(frame, 2, 1, 100, true));
		settle();
		ATF_CHECK(!run_until(doubted, 100));
	}
	world.tcp_stuck = false;
	ATF_CHECK(!run_until(doubted, 5000));
}

/* A peer that hangs answers neither UDP nor TCP. */
OVERLAY_TEST(peer_hangs, "not mistaken for a path that loses UDP packets")
{
	uint8_t frame[2000];

	world_start();
	proxy_start();
	world_connect(1, 2, true, &proxy_endpoint);
	ATF_REQUIRE(run_until(both_established, 400));
	pods_meet();
	run_for(5000);
	world.mute = world.tcp_stuck = true;
	tap_send(1, frame, make_ipv4(frame, 1, 2, 100, true));
	settle();
	ATF_CHECK(run_until(doubted, 4500));
	ATF_CHECK_EQ(CAUSE_SILENT, world.nodes[1].suspect);
	world.mute = world.tcp_stuck = false;
	ATF_CHECK(run_until(trusted_again, 3000));
}

/*
 * Sends an ICMP error "fragmentation needed" for a packet from node 1 to node
 * 2, as an attacker could.
 */
static void
send_too_big(uint16_t mtu)
{
	uint8_t icmp[8 + 20 + 8] = {3, 4, 0, 0, 0, 0, (uint8_t)(mtu >> 8),
	    (uint8_t)mtu, 0x45, 0, 0x05, 0xdc, 0, 0, 0x40, 0, 64, 17, 0, 0, 127,
	    0, 0, 1, 127, 0, 0, 2, PORT >> 8, PORT & 0xff, PORT >> 8,
	    PORT & 0xff, 0x05, 0xc8};
	struct sockaddr_in to = address(LOOPBACK + 1, 0);
	int fd = socket(AF_INET, SOCK_RAW, IPPROTO_ICMP);

	ATF_REQUIRE(fd != -1);
	checksum_put(icmp + 2, checksum_add(0, icmp, sizeof(icmp)), false);
	ATF_REQUIRE_EQ((ssize_t)sizeof(icmp),
	    sendto(
		fd, icmp, sizeof(icmp), 0, (struct sockaddr *)&to, sizeof(to)));
	close(fd);
}

OVERLAY_TEST(false_too_big, "no ICMP error makes the MTU tiny")
{
	world_start();
	world_connect(1, 2, true, NULL);
	ATF_REQUIRE(run_until(both_established, 400));
	run_for(5000);
	ATF_REQUIRE(above_hole());
	send_too_big(100);
	run_for(5000);
	/* The kernel accepts no path MTU below 552. */
	ATF_CHECK_EQ(552 - 86, describe(1, 2).mtu);
}

static bool
peer_moved(void)
{
	return counter(2, "overlay.address_changes") == 1;
}

OVERLAY_TEST(nat_change, "a heartbeat from elsewhere moves the address")
{
	uint8_t frame[2000], got[2000];
	size_t len;

	world_start();
	proxy_start();
	world_connect(1, 2, true, &proxy_endpoint);
	ATF_REQUIRE(run_until(both_established, 400));
	pods_meet();
	close(world.proxy[1]);
	world.proxy[1] = udp_socket(PROXY, 7002, IP_PMTUDISC_DONT);
	len = make_ipv4(frame, 2, 1, 100, true);
	tap_send(2, frame, len);
	settle();
	ATF_CHECK_EQ(0, tap_get(1, got, sizeof(got)));
	ATF_REQUIRE(run_until(peer_moved, 20000));
	tap_send(2, frame, len);
	settle();
	ATF_CHECK_EQ(len, tap_get(1, got, sizeof(got)));
}

OVERLAY_TEST(replay, "nothing sent twice is delivered or moves the address")
{
	struct sockaddr_in to = address(LOOPBACK + 2, PORT);
	uint8_t frame[2000], got[2000];
	struct ctl_connection row;
	struct drop_arg counted;
	size_t len, before;
	int attacker;

	world_start();
	proxy_start();
	world_connect(1, 2, true, &proxy_endpoint);
	ATF_REQUIRE(run_until(both_established, 400));
	run_for(30000);
	for (int i = 0; i < 50; i++) {
		len = make_ipv4(frame, 1, 0, 200, i % 2 == 0);
		tap_send(1, frame, len);
		settle();
	}
	tap_drain();
	before = world.nrecord;
	attacker = udp_socket(LOOPBACK + 66, 6666, IP_PMTUDISC_DONT);
	for (size_t i = 0; i < before; i++) {
		sendto(attacker, world.record[i].data, world.record[i].len, 0,
		    (struct sockaddr *)&to, sizeof(to));
		settle();
	}
	ATF_CHECK_EQ(0, tap_get(2, got, sizeof(got)));
	/*
	 * Up to two of the original datagrams were lost, because node 2 was not
	 * ready yet. The copies of these do not count as replays.
	 */
	row = describe(2, 1);
	ATF_CHECK(row.replays >= before - 2);
	ATF_CHECK(before > 50);
	counted = drops(2, NAME(1), "replay");
	ATF_CHECK_EQ(row.replays, counted.count);
	ATF_CHECK_EQ(row.drops, counted.sum);
	close(attacker);
}

/*
 * Sends a frame to node 2 in the name of node 1, unencrypted and from another
 * address.
 */
static void
send_clear(const uint8_t *frame, size_t len)
{
	struct packet *packet = calloc(1, sizeof(*packet));
	struct sockaddr_in to = address(LOOPBACK + 2, PORT);
	int attacker = udp_socket(STRANGER, 6666, IP_PMTUDISC_DONT);

	packet_reset(packet);
	ATF_REQUIRE(sleeve_packet_begin(packet, false));
	memcpy(sleeve_packet_add(packet, NAME(1), NAME(2), len), frame, len);
	ATF_REQUIRE(packet_end_datagram(packet));
	sleeve_packet_plain(packet, NAME(1));
	sendto(attacker, packet->data, packet->len, 0, (struct sockaddr *)&to,
	    sizeof(to));
	settle();
	close(attacker);
	free(packet);
}

OVERLAY_TEST(cleartext_refused, "an encrypted connection takes none")
{
	uint8_t frame[2000], got[2000];
	uint64_t bad;

	world_start();
	world_connect(1, 2, true, NULL);
	ATF_REQUIRE(run_until(both_established, 400));
	run_for(5000);
	bad = describe(2, 1).bad_packets;
	send_clear(frame, make_ipv4(frame, 1, 0, 200, true));
	ATF_CHECK_EQ(0, tap_get(2, got, sizeof(got)));
	ATF_CHECK_EQ(bad + 1, describe(2, 1).bad_packets);
	ATF_CHECK_EQ(0, counter(2, "overlay.address_changes"));
}

OVERLAY_TEST(cleartext_trusted, "where it is trusted, only from there")
{
	uint8_t frame[2000], heartbeat[22] = {0}, got[2000];
	size_t len;

	world.trusted = true;
	world_start();
	world_connect(1, 2, false, NULL);
	ATF_REQUIRE(run_until(both_established, 400));
	run_for(5000);
	len = make_ipv4(frame, 1, 0, 200, true);
	tap_send(1, frame, len);
	settle();
	ATF_CHECK_EQ(len, tap_get(2, got, sizeof(got)));
	send_clear(frame, len);
	ATF_CHECK_EQ(0, tap_get(2, got, sizeof(got)));
	ATF_CHECK_EQ(1, describe(2, 1).bad_packets);
	/*
	 * An unencrypted heartbeat from another address does not change the
	 * address that we use for the peer.
	 */
	for (int i = 0; i < 8; i++)
		heartbeat[14 + i] = (uint8_t)(UID >> (56 - 8 * i));
	send_clear(heartbeat, sizeof(heartbeat));
	ATF_CHECK_EQ(0, counter(2, "overlay.address_changes"));
}

OVERLAY_TEST(line, "a middle node relays unicast and floods")
{
	uint8_t frame[2000], got[2000];
	size_t len;

	world_start();
	world.line = true;
	world_connect(1, 2, true, NULL);
	world_connect(2, 3, false, NULL);
	ATF_REQUIRE(run_until(both_established, 400));
	run_for(5000);
	ATF_REQUIRE(world.nodes[3].established[2]);

	len = make_ipv4(frame, 1, 0, 300, false);
	tap_send(1, frame, len);
	settle();
	ATF_CHECK_EQ(len, tap_get(2, got, sizeof(got)));
	ATF_CHECK_EQ(len, tap_get(3, got, sizeof(got)));
	ATF_CHECK_EQ(0, tap_get(1, got, sizeof(got)));
	ATF_CHECK_EQ(0, tap_get(3, got, sizeof(got)));

	len = make_ipv4(frame, 3, 1, 300, true);
	tap_send(3, frame, len);
	settle();
	ATF_CHECK_EQ(len, tap_get(1, got, sizeof(got)));
	ATF_CHECK_EQ(0, memcmp(frame, got, len));
	ATF_CHECK_EQ(0, tap_get(2, got, sizeof(got)));
	ATF_CHECK_EQ(1, counter(2, "overlay.relayed"));

	/*
	 * Node 2 writes the broadcast of node 3's pod to node 2's bridge. If
	 * the same frame then comes from that bridge, a loop may have sent it
	 * back, so node 2 drops it.
	 */
	len = make_ipv4(frame, 3, 0, 60, false);
	tap_send(3, frame, len);
	settle();
	tap_drain();
	tap_send(2, frame, len);
	settle();
	ATF_CHECK_EQ(1, counter(2, "overlay.drop.local_conflict"));
	/*
	 * A second after node 3 last sent a frame of this pod, node 2 no longer
	 * drops the pod's frames that come from node 2's bridge. Then all nodes
	 * accept that the pod has moved from node 3 to node 2.
	 */
	run_for(1000);
	tap_send(2, frame, len);
	settle();
	ATF_CHECK_EQ(1, counter(2, "overlay.drop.local_conflict"));
	for (int i = 1; i <= NODES; i++)
		ATF_CHECK_EQ(1, counter(i, "overlay.mac.moves"));
	ATF_CHECK_EQ(0, counter(2, "overlay.mac.local_moves"));
	ATF_CHECK_EQ(1, counter(3, "overlay.mac.local_moves"));
	ATF_CHECK_EQ(0, counter(2, "overlay.drop.loop"));
}

/*
 * If more packets arrive than a host can handle, heartbeats get lost like all
 * others. The connection must not end while some packets of the peer arrive.
 */
OVERLAY_TEST(lost_heartbeats, "other packets show that the peer is alive")
{
	uint8_t frame[200];

	world_start();
	proxy_start();
	world_connect(1, 2, true, &proxy_endpoint);
	ATF_REQUIRE(run_until(both_established, 400));
	run_for(5000);
	pods_meet();
	world.no_heartbeats = true;
	for (int i = 0; i < 20; i++) {
		tap_send(1, frame, make_ipv4(frame, 1, 2, 100, true));
		tap_send(2, frame, make_ipv4(frame, 2, 1, 100, true));
		run_for(5000);
	}
	ATF_CHECK_EQ(CAUSE_NONE, world.nodes[1].failed);
	ATF_CHECK_EQ(CAUSE_NONE, world.nodes[2].failed);
}

OVERLAY_TEST(silence, "60 s without a heartbeat end the connection")
{
	uint64_t due = 0;

	world_start();
	proxy_start();
	world_connect(1, 2, true, &proxy_endpoint);
	ATF_REQUIRE(run_until(both_established, 400));
	run_for(100000);
	ATF_CHECK_EQ(CAUSE_NONE, world.nodes[1].failed);
	world.mute = true;
	run_for(48000);
	ATF_CHECK_EQ(CAUSE_NONE, world.nodes[2].failed);
	ATF_CHECK_EQ(CAUSE_NONE, world.nodes[1].failed);
	while (world.nodes[1].failed == CAUSE_NONE)
		due = overlay_tick(world.nodes[1].overlay, ++world.now);
	ATF_CHECK_EQ(world.now, due);
	run_for(3000);
	ATF_CHECK_EQ(CAUSE_OVERLAY, world.nodes[1].failed);
	ATF_CHECK_EQ(CAUSE_OVERLAY, world.nodes[2].failed);
	overlay_stop(world.nodes[1].overlay, 2);
	ATF_CHECK_STREQ("none", describe(1, 2).overlay);
}

OVERLAY_TEST(hostile, "garbage on the socket and in control messages")
{
	struct sockaddr_in to = address(LOOPBACK + 2, PORT);
	uint8_t junk[2000], got[2000];
	size_t len;
	int attacker;

	world_start();
	world_connect(1, 2, true, NULL);
	ATF_REQUIRE(run_until(both_established, 400));
	run_for(5000);
	attacker = udp_socket(LOOPBACK + 66, 6666, IP_PMTUDISC_DONT);
	for (unsigned i = 0; i < 20000; i++) {
		randombytes_buf(junk, sizeof(junk));
		if (i % 2 == 0)
			peername_put(NAME(1), junk);
		len = randombytes_uniform(i % 3 == 0 ? 40 : sizeof(junk));
		sendto(
		    attacker, junk, len, 0, (struct sockaddr *)&to, sizeof(to));
		settle();
		overlay_control(world.nodes[2].overlay, i % 4, junk[0],
		    junk + 1, len % 8, world.now);
	}
	ATF_CHECK_EQ(0, tap_get(2, got, sizeof(got)));
	ATF_CHECK(describe(2, 1).bad_packets > 9000);
	len = make_ipv4(junk, 1, 0, 100, false);
	tap_send(1, junk, len);
	settle();
	ATF_CHECK_EQ(len, tap_get(2, got, sizeof(got)));
	close(attacker);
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

OVERLAY_TEST(full_socket, "packets wait for a full socket, in order, bounded")
{
	struct mesh_link link = {.peer = NAME(2),
	    .uid = UID,
	    .outbound = true,
	    .has_overlays = true,
	    .overlays = "sleeve",
	    .offered = "sleeve",
	    .local = {0x0a000001, PORT},
	    .remote = {0x0a000002, PORT}};
	struct node *node = &world.nodes[1];
	uint8_t frame[2000];
	unsigned seen = 0;
	uint64_t before = 0;
	int tun, size = 1;
	size_t len;

	world_start();
	tun = slow_link();
	node->df = udp_socket(0x0a000001, PORT, IP_PMTUDISC_DO);
	ATF_REQUIRE_EQ(0,
	    setsockopt(node->df, SOL_SOCKET, SO_SNDBUF, &size, sizeof(size)));
	overlay_set_udp(node->overlay, node->df,
	    udp_socket(0x0a000001, PORT + 1, IP_PMTUDISC_DONT));
	ATF_REQUIRE(overlay_prepare(node->overlay, 2, &link) == CAUSE_NONE);
	overlay_confirm(node->overlay, 2, world.now);

	/*
	 * In turn 0, the overlay learns that two frames do not fit into one
	 * datagram. From then on, each frame has its own datagram, so the test
	 * counts the datagrams from turn 1 on.
	 */
	len = make_ipv4(frame, 1, 0, 1200, true);
	for (int turn = 0; turn < 41; turn++) {
		for (int i = 0; i < 50; i++)
			tap_send(1, frame, len);
		overlay_tap_readable(node->overlay, world.now);
		if (turn == 0)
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
		seen += slow_link_read(tun);
		if ((fds[1].revents & POLLOUT) != 0)
			overlay_udp_writable(
			    node->overlay, node->df, world.now);
	}
	seen += slow_link_read(tun);
	ATF_CHECK_EQ(describe(1, 2).packets_sent, seen);
	close(tun);
}

/*
 * Sends "count" large frames, each with "payload" bytes of payload, to the TAP
 * of node 1. Node 1 must cut each frame into segments that have at most 1300
 * bytes of payload.
 */
static void
tap_send_supers(size_t count, size_t payload, bool broadcast)
{
	static uint8_t super[INET_FRAME_MAX];
	struct inet_frame whole = {
	    .flags = 0x10, .fragment = 0x4000, .payload = payload};
	struct virtio_net_hdr header = inet_frame_header(&whole, 1300);
	size_t len = inet_frame_make(super, &whole);

	if (broadcast)
		memset(super, 0xff, 6);
	while (count-- > 0)
		tap_send_super(1, &header, super, len);
}

OVERLAY_TEST(full_device, "a full queue of the device is not tried in vain")
{
	super_start(true, NULL);
	world.no_buffers = true;
	tap_send_supers(1, 52000, false);
	overlay_tap_readable(world.nodes[1].overlay, world.now);
	ATF_CHECK_EQ(40, drops(1, NAME(2), "socket_full").count);
	/*
	 * The device refused first a call with many packets, and then one with
	 * a single packet. After that, the node did not try to send the rest.
	 */
	ATF_CHECK_EQ(2, world.refused);
}

OVERLAY_TEST(stale_error, "an error of others does not break up a run")
{
	super_start(true, NULL);
	world.sends = 0;
	world.stale = 1;
	tap_send_supers(1, 52000, false);
	overlay_tap_readable(world.nodes[1].overlay, world.now);
	ATF_CHECK_MSG(world.sends <= 3, "%u sends", world.sends);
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

OVERLAY_TEST(many_errors, "a flood of errors makes no packet get lost")
{
	uint8_t frame[200];

	super_start(true, NULL);
	queue_errors();
	tap_send(1, frame, make_ipv4(frame, 1, 2, 100, true));
	overlay_tap_readable(world.nodes[1].overlay, world.now);
	ATF_CHECK_EQ(0, drops(1, NAME(2), "send_error").count);
	queue_errors();
	world.sends = 0;
	tap_send_supers(1, 52000, false);
	overlay_tap_readable(world.nodes[1].overlay, world.now);
	ATF_CHECK_MSG(world.sends <= 3, "%u sends", world.sends);
}

/*
 * Anybody can send forged ICMP errors, and the kernel reports each one instead
 * of a packet. If enough of them come, there is one in each call.
 */
OVERLAY_TEST(stale_receive, "packets behind an error are received at once")
{
	uint8_t frame[200], got[200];
	size_t len = make_ipv4(frame, 1, 2, 100, true);

	super_start(true, NULL);
	tap_send(1, frame, len);
	overlay_tap_readable(world.nodes[1].overlay, world.now);
	world.stale_in = 3;
	overlay_udp_readable(world.nodes[2].overlay, world.now);
	ATF_CHECK_EQ(
	    sizeof(struct virtio_net_hdr) + len, tap_get(2, got, sizeof(got)));
}

OVERLAY_TEST(costly_broadcasts, "a frame for two takes as long as two")
{
	uint64_t before, taken[2];

	super_start(true, NULL);
	for (int group = 0; group < 2; group++) {
		before = counter(1, "overlay.tap.frames_in");
		tap_send_supers(7, 26000, group == 1);
		overlay_tap_readable(world.nodes[1].overlay, world.now);
		taken[group] = counter(1, "overlay.tap.frames_in") - before;
		while (counter(1, "overlay.tap.frames_in") < before + 7)
			overlay_tap_readable(world.nodes[1].overlay, world.now);
	}
	ATF_CHECK_MSG(taken[0] == 7 && taken[1] <= 6,
	    "%lu frames for one, %lu for both", taken[0], taken[1]);
}

/*
 * A pod that can write raw frames may ask for segments of a single byte. Each
 * of them costs headers and work, so other pods must not wait for many at once.
 */
OVERLAY_TEST(costly_segments, "a turn ends after a few thousand tiny segments")
{
	static uint8_t super[INET_FRAME_MAX];
	struct inet_frame whole = {
	    .flags = 0x10, .fragment = 0x4000, .payload = 2000};
	struct virtio_net_hdr header = inet_frame_header(&whole, 1);
	size_t len = inet_frame_make(super, &whole);
	uint64_t taken;

	super_start(true, NULL);
	taken = counter(1, "overlay.tap.frames_in");
	for (int i = 0; i < 20; i++)
		tap_send_super(1, &header, super, len);
	overlay_tap_readable(world.nodes[1].overlay, world.now);
	taken = counter(1, "overlay.tap.frames_in") - taken;
	ATF_CHECK_MSG(taken <= 3, "%lu frames, each with 2000 segments", taken);
}

/*
 * Receives once at node 2. Returns how many frames it has written to its TAP.
 */
static uint64_t
receive_once(void)
{
	uint64_t before = counter(2, "overlay.tap.frames_out");

	overlay_udp_readable(world.nodes[2].overlay, world.now);
	return counter(2, "overlay.tap.frames_out") - before;
}

/*
 * A datagram can contain dozens of tiny frames. With VLAN tags, they cannot be
 * joined, so each one is written alone.
 */
OVERLAY_TEST(tiny_frames_in, "many tiny frames are received in small steps")
{
	static uint8_t super[INET_FRAME_MAX];
	struct inet_frame whole = {.flags = 0x10, .tags = 1, .payload = 2000};
	struct virtio_net_hdr header = inet_frame_header(&whole, 1);
	size_t len = inet_frame_make(super, &whole);
	uint64_t before, frames;
	int size = 256 << 20;

	super_start(true, NULL);
	ATF_REQUIRE_EQ(0,
	    setsockopt(world.nodes[2].tap, SOL_SOCKET, SO_SNDBUFFORCE, &size,
		sizeof(size)));
	before = counter(2, "overlay.tap.frames_out");
	for (int i = 0; i < 30; i++) {
		tap_send_super(1, &header, super, len);
		overlay_tap_readable(world.nodes[1].overlay, world.now);
	}
	/* The node learns from the first step how small the frames are. */
	receive_once();
	for (int i = 0; i < 3; i++) {
		frames = receive_once();
		ATF_CHECK_MSG(frames < 5000, "%lu frames", frames);
	}
	run_for(10);
	ATF_CHECK_EQ(before + 30 * 2000, counter(2, "overlay.tap.frames_out"));
}

/*
 * Makes received frames wait for the TAP of node 1. They hold all packet
 * buffers except those that the node keeps free.
 */
static void
fill_remote(void)
{
	static uint8_t super[INET_FRAME_MAX];
	struct inet_frame whole = {
	    .flags = 0x10, .fragment = 0x4000, .payload = 12 * 1300};
	struct virtio_net_hdr header = inet_frame_header(&whole, 1300);
	size_t len = inet_frame_make(super, &whole);

	memcpy(super, (uint8_t[]){2, 0, 0, 0, 0, 1, 2, 0, 0, 0, 0, 2}, 12);
	for (int turn = 0; turn < 40; turn++) {
		for (int i = 0; i < 32; i++) {
			tap_send_super(2, &header, super, len);
			overlay_tap_readable(world.nodes[2].overlay, world.now);
		}
		overlay_udp_readable(world.nodes[1].overlay, world.now);
		tap_drain();
	}
}

OVERLAY_TEST(no_buffers_left, "frames are sent even if many others wait")
{
	static uint8_t super[INET_FRAME_MAX];
	struct inet_frame whole = {
	    .flags = 0x10, .fragment = 0x4000, .payload = 2600};
	struct virtio_net_hdr header = inet_frame_header(&whole, 1300);
	size_t len = inet_frame_make(super, &whole);
	uint64_t before;
	int size = 4 << 20;

	super_start(true, NULL);
	ATF_REQUIRE_EQ(0,
	    setsockopt(world.nodes[1].tap_far, SOL_SOCKET, SO_SNDBUFFORCE,
		&size, sizeof(size)));
	fill_remote();
	before = counter(1, "overlay.tap.frames_in");
	for (int i = 0; i < 90; i++)
		tap_send_super(1, &header, super, len);
	overlay_tap_readable(world.nodes[1].overlay, world.now);
	run_for(10);
	ATF_CHECK_EQ(before + 90, counter(1, "overlay.tap.frames_in"));
	ATF_CHECK_EQ(0, counter(1, "overlay.drop.no_buffer"));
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

OVERLAY_TEST(heartbeat_overtakes, "data that waits delays no heartbeat")
{
	struct mesh_link link = {.peer = NAME(2),
	    .uid = UID,
	    .outbound = true,
	    .has_overlays = true,
	    .overlays = "sleeve",
	    .offered = "sleeve",
	    .local = {0x0a000001, PORT},
	    .remote = {0x0a000002, PORT}};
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
	overlay_set_udp(node->overlay, node->df,
	    udp_socket(0x0a000001, PORT + 1, IP_PMTUDISC_DONT));
	ATF_REQUIRE(overlay_prepare(node->overlay, 2, &link) == CAUSE_NONE);
	overlay_confirm(node->overlay, 2, world.now);
	len = make_ipv4(frame, 1, 0, 1200, true);
	while (node->watched == -1) {
		for (int i = 0; i < 50; i++)
			tap_send(1, frame, len);
		overlay_tap_readable(node->overlay, world.now);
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
	overlay_udp_writable(node->overlay, node->df, world.now);
	/* Only a test of the path MTU may be sent before the heartbeat. */
	while ((got = slow_link_next(tun)) != heartbeat)
		ATF_REQUIRE(got != 0 && got != data);
	ATF_CHECK_EQ(data, slow_link_next(tun));
	close(tun);
}

OVERLAY_TEST(bounded_turn, "no turn is longer than 100 frames of the TAP")
{
	uint8_t frame[2000];
	size_t len;

	world_start();
	world_connect(1, 2, true, NULL);
	ATF_REQUIRE(run_until(both_established, 400));
	run_for(5000);
	pods_meet();
	len = make_ipv4(frame, 1, 2, 60, true);
	for (int i = 0; i < 150; i++)
		tap_send(1, frame, len);
	overlay_tap_readable(world.nodes[1].overlay, world.now);
	ATF_CHECK_EQ(0, world.nodes[1].gave_way);
	ATF_CHECK_EQ(100 + 1, counter(1, "overlay.tap.frames_in"));
	overlay_tap_readable(world.nodes[1].overlay, world.now);
	ATF_CHECK_EQ(150 + 1, counter(1, "overlay.tap.frames_in"));
}

OVERLAY_TEST(brisk_turn, "turns are short while a sparse flow passes others")
{
	int large = 8 << 20;
	uint8_t bulk[2000], sparse[2000];
	size_t len, short_len, before;

	world_start();
	world_connect(1, 2, true, NULL);
	ATF_REQUIRE(run_until(both_established, 400));
	run_for(5000);
	pods_meet();
	len = make_ipv4(bulk, 1, 2, 1300, true);
	ATF_REQUIRE_EQ(0,
	    setsockopt(world.nodes[1].tap_far, SOL_SOCKET, SO_SNDBUFFORCE,
		&large, sizeof(large)));
	short_len = make_ipv4(sparse, 3, 2, 60, true);
	for (int i = 0; i < 180; i++)
		tap_send(1, bulk, len);
	tap_send(1, sparse, short_len);
	overlay_tap_readable(world.nodes[1].overlay, world.now);
	before = counter(1, "overlay.tap.frames_in");
	overlay_tap_readable(world.nodes[1].overlay, world.now);
	ATF_CHECK_EQ(
	    before + 32 * 1024 / len + 1, counter(1, "overlay.tap.frames_in"));
	before = counter(1, "overlay.tap.frames_in");
	world.now += 200;
	overlay_tap_readable(world.nodes[1].overlay, world.now);
	ATF_CHECK(
	    counter(1, "overlay.tap.frames_in") > before + 32 * 1024 / len + 1);
}

OVERLAY_TEST(gives_way, "receivers of many frames get a turn among them")
{
	struct node *node = &world.nodes[2];
	uint8_t frame[2000];
	size_t len;

	world_start();
	world_connect(1, 2, true, NULL);
	ATF_REQUIRE(run_until(both_established, 400));
	run_for(5000);
	pods_meet();
	len = make_ipv4(frame, 1, 2, 60, true);
	for (int i = 0; i < 150; i++)
		tap_send(1, frame, len);
	overlay_tap_readable(world.nodes[1].overlay, world.now);
	overlay_tap_readable(world.nodes[1].overlay, world.now);
	node->gave_way = 0;
	settle();
	ATF_CHECK_EQ(150 + 1, counter(2, "overlay.tap.frames_out"));
	ATF_CHECK(node->gave_way >= 2 && node->gave_way <= 5);
}

/* Returns true if one of the next "few" frames belongs to the sparse flow. */
static bool
sparse_early(int node, size_t few)
{
	uint8_t frame[65536];
	size_t len;

	for (size_t i = 0; i < few; i++) {
		len = tap_get(node, frame, sizeof(frame));
		ATF_REQUIRE(len != 0);
		if (frame[11] == 3)
			return true;
	}
	return false;
}

OVERLAY_TEST(sparse_local, "a flow does not wait for another one's window")
{
	uint8_t frame[2000];
	size_t len;

	world_start();
	world_connect(1, 2, true, NULL);
	ATF_REQUIRE(run_until(both_established, 400));
	run_for(5000);
	pods_meet();
	len = make_ipv4(frame, 1, 2, 60, true);
	for (int i = 0; i < 180; i++)
		tap_send(1, frame, len);
	len = make_ipv4(frame, 3, 2, 60, true);
	tap_send(1, frame, len);
	overlay_tap_readable(world.nodes[1].overlay, world.now);
	overlay_udp_readable(world.nodes[2].overlay, world.now);
	ATF_CHECK(sparse_early(2, 40));
	/* The remaining frames are handled without another event. */
	tap_drain();
	run_for(1);
	ATF_CHECK_EQ(181 + 1, counter(1, "overlay.tap.frames_in"));
	ATF_CHECK_EQ(181 + 1, counter(2, "overlay.tap.frames_out"));
}

OVERLAY_TEST(sparse_remote, "nor where the frames arrive")
{
	int large = 8 << 20;
	uint8_t frame[2000];
	size_t len;

	world.offloads = OFFLOAD_UDP_SEND | OFFLOAD_UDP_RECEIVE;
	world_start();
	ATF_REQUIRE_EQ(0,
	    setsockopt(world.nodes[2].df, SOL_SOCKET, SO_RCVBUFFORCE, &large,
		sizeof(large)));
	ATF_REQUIRE_EQ(0,
	    setsockopt(world.nodes[2].tap, SOL_SOCKET, SO_SNDBUFFORCE, &large,
		sizeof(large)));
	world_connect(1, 2, true, NULL);
	ATF_REQUIRE(run_until(both_established, 400));
	run_for(5000);
	pods_meet();
	for (int i = 0; i < 600; i++) {
		len = make_ipv4(frame, i == 599 ? 3 : 1, 2, 1300, true);
		tap_send(1, frame, len);
		if (i % 50 == 0 || i == 599)
			overlay_tap_readable(world.nodes[1].overlay, world.now);
	}
	overlay_udp_readable(world.nodes[2].overlay, world.now);
	ATF_CHECK(counter(2, "overlay.tap.frames_out") < 300);
	ATF_CHECK(sparse_early(2, 50));
	tap_drain();
	run_for(1);
	ATF_CHECK_EQ(600 + 1, counter(2, "overlay.tap.frames_out"));
}

/*
 * Gets all frames that the overlay of a node has written, with large ones cut
 * into segments.
 */
static size_t
tap_get_cut(int node, uint8_t *out, size_t lens[64], size_t *writes)
{
	static uint8_t data[sizeof(struct virtio_net_hdr) + INET_FRAME_MAX];
	uint8_t *frame = data + sizeof(struct virtio_net_hdr);
	struct virtio_net_hdr header;
	struct segments segments;
	size_t n, count = 0;

	*writes = 0;
	while ((n = tap_get(node, data, sizeof(data))) != 0) {
		memcpy(&header, data, sizeof(header));
		n -= sizeof(header);
		++*writes;
		if (!segment_wanted(&header)) {
			ATF_REQUIRE(segment_complete(frame, n, &header));
			memcpy(out, frame, n);
			lens[count++] = n;
			out += n;
			continue;
		}
		ATF_REQUIRE(segment_init(&segments, frame, n, &header));
		for (size_t i = 0; i < segment_count(&segments); i++) {
			segment_write(&segments, i, out);
			lens[count] = segment_len(&segments, i);
			out += lens[count++];
		}
	}
	return count;
}

static void
super_start(bool encrypted, const struct endpoint *through)
{
	world.offloads = OFFLOADS;
	world_start();
	if (through != NULL)
		proxy_start();
	world.hole = 1500 - 28;
	world_connect(1, 2, encrypted, through);
	world_connect(1, 3, encrypted, NULL);
	ATF_REQUIRE(run_until(both_established, 400));
	ATF_REQUIRE(run_until(mtu_found, 5000));
	run_for(1000);
	pods_meet();
	tap_drain();
}

/*
 * Sends a large frame from node 1, and requires that node 2 delivers the
 * segments into which segment_write() cuts that frame.
 */
static void
super_check(const struct inet_frame *whole, uint16_t size, size_t writes)
{
	static uint8_t super[INET_FRAME_MAX], want[INET_FRAME_MAX],
	    got[2 * INET_FRAME_MAX];
	struct virtio_net_hdr header = inet_frame_header(whole, size);
	size_t len = inet_frame_make(super, whole), lens[64], count, n;
	struct segments segments;
	uint8_t *p = got;

	tap_send_super(1, &header, super, len);
	settle();
	count = tap_get_cut(2, got, lens, &n);
	ATF_CHECK_EQ_MSG(writes, n, "%zu writes, want %zu", n, writes);
	ATF_REQUIRE(segment_init(&segments, super, len, &header));
	ATF_REQUIRE_EQ(segment_count(&segments), count);
	for (size_t i = 0; i < count; p += lens[i++]) {
		segment_write(&segments, i, want);
		ATF_REQUIRE_EQ(segment_len(&segments, i), lens[i]);
		ATF_CHECK_EQ_MSG(0, memcmp(want, p, lens[i]), "frame %zu", i);
	}
	ATF_CHECK_EQ(0, tap_get(3, got, sizeof(got)));
}

OVERLAY_TEST(super_frames, "cut, sent in a run, received and joined as one")
{
	struct inet_frame tcp = {
	    .flags = 0x10, .fragment = 0x4000, .options = 3, .payload = 40000};
	struct inet_frame udp = {.udp = true, .payload = 20000};
	struct inet_frame vlan = {.flags = 0x10, .tags = 1, .payload = 5000};
	struct inet_frame small = {.flags = 0x10, .payload = 6000};
	uint64_t packets;

	for (int kind = 0; kind < 3; kind++) {
		world.partial = kind == 2;
		super_start(kind != 0, NULL);
		packets = describe(1, 2).packets_sent;
		super_check(&tcp, 1324, 1);
		ATF_CHECK_EQ(packets + 31, describe(1, 2).packets_sent);
		tcp.ipv6 = udp.ipv6 = false;
		super_check(&udp, 1000, 1);
		tcp.ipv6 = udp.ipv6 = true;
		super_check(&tcp, 1304, 1);
		super_check(&udp, 500, 1);
		tcp.ipv6 = udp.ipv6 = false;
		super_check(&vlan, 1000, 5);
		/* Several of these segments share a datagram. */
		super_check(&small, 100, 1);
		for (int i = 1; i <= NODES; i++)
			overlay_free(world.nodes[i].overlay);
		memset(&world, 0, sizeof(world));
	}
}

/*
 * Connects node 1 to node 2 and node 2 to node 3. "first" and "second" say
 * which of the two connections may have partial checksums.
 */
static void
line_start(bool first, const struct endpoint *through, bool second)
{
	uint8_t frame[2000];

	world.offloads = OFFLOADS;
	world_start();
	if (through != NULL)
		proxy_start();
	world.hole = 1500 - 28;
	world.line = true;
	world.partial = first;
	world_connect(1, 2, true, through);
	world.partial = second;
	world_connect(2, 3, true, NULL);
	ATF_REQUIRE(run_until(both_established, 400));
	run_for(5000);
	ATF_REQUIRE(world.nodes[3].established[2]);
	pods_meet();
	tap_send(3, frame, make_ipv4(frame, 3, 0, 40, false));
	settle();
	tap_drain();
}

/*
 * Relays TCP frames with partial checksums to a node that does not know them.
 * The middle node's own bridge gets the broadcast, too.
 */
OVERLAY_TEST(partial_relayed, "a middle node completes partial checksums")
{
	static uint8_t super[INET_FRAME_MAX], got[2 * INET_FRAME_MAX];
	struct inet_frame whole = {.flags = 0x10, .payload = 20000};
	struct virtio_net_hdr header = inet_frame_header(&whole, 1000);
	size_t len = inet_frame_make(super, &whole), lens[64], count, writes;

	line_start(true, NULL, false);
	for (int broadcast = 0; broadcast < 2; broadcast++) {
		memcpy(super, (uint8_t[]){2, 0, 0, 0, 0, 3}, 6);
		if (broadcast != 0)
			memset(super, 0xff, 6);
		tap_send_super(1, &header, super, len);
		settle();
		for (int node = 3; node >= 2; node--) {
			uint8_t *p = got;

			count = tap_get_cut(node, got, lens, &writes);
			ATF_CHECK_EQ(
			    node == 3 || broadcast != 0 ? 20 : 0, count);
			for (size_t i = 0; i < count; p += lens[i++])
				ATF_CHECK(inet_frame_valid(p, lens[i]));
		}
	}
}

/*
 * The relayed frames are too long for the second path, so they are cut into two
 * fragments each. The checksum is in the first fragment, but covers both.
 */
OVERLAY_TEST(
    partial_fragmented, "a middle node cuts frames with such checksums")
{
	static uint8_t super[INET_FRAME_MAX], want[INET_FRAME_MAX],
	    got[2 * INET_FRAME_MAX];
	struct inet_frame whole = {.flags = 0x10, .payload = 7000};
	struct virtio_net_hdr header = inet_frame_header(&whole, 1400);
	size_t len = inet_frame_make(super, &whole), lens[64], writes;
	size_t first, rest;
	struct segments segments;
	uint8_t *p = got;

	line_start(true, &proxy_endpoint, true);
	memcpy(super, (uint8_t[]){2, 0, 0, 0, 0, 1, 2, 0, 0, 0, 0, 3}, 12);
	tap_send_super(3, &header, super, len);
	settle();
	ATF_REQUIRE_EQ(10, tap_get_cut(1, got, lens, &writes));
	ATF_REQUIRE(segment_init(&segments, super, len, &header));
	for (size_t i = 0; i < 5; i++, p += first + rest) {
		segment_write(&segments, i, want);
		first = lens[2 * i];
		rest = lens[2 * i + 1];
		ATF_CHECK_EQ(0, memcmp(want + 34, p + 34, first - 34));
		ATF_CHECK_EQ(0,
		    memcmp(want + first, p + first + 34,
			segment_len(&segments, i) - first));
	}
}

OVERLAY_TEST(super_too_big, "answered with DF, else cut or fragmented")
{
	static uint8_t super[INET_FRAME_MAX], got[2 * INET_FRAME_MAX];
	struct inet_frame whole = {
	    .flags = 0x10, .fragment = 0x4000, .payload = 14000};
	struct virtio_net_hdr header;
	size_t len, lens[64], count, writes, bytes = 0;
	uint8_t *p = got;

	super_start(true, &proxy_endpoint);
	header = inet_frame_header(&whole, 1400);
	len = inet_frame_make(super, &whole);
	tap_send_super(1, &header, super, len);
	settle();
	ATF_CHECK_EQ(0, tap_get(2, got, sizeof(got)));
	ATF_REQUIRE_EQ(1, tap_get_cut(1, got, lens, &writes));
	ATF_CHECK_EQ(1, got[23]); /* ICMP */
	ATF_CHECK_EQ(3, got[34]);
	ATF_CHECK_EQ(1414, got[40] << 8 | got[41]);
	ATF_CHECK_EQ(0, memcmp(got + 42, super + 14, 2));
	/*
	 * The ICMP error quotes the length of a single segment, not of the
	 * super-frame.
	 */
	ATF_CHECK_EQ(1440, got[44] << 8 | got[45]);

	whole.fragment = 0;
	len = inet_frame_make(super, &whole);
	tap_send_super(1, &header, super, len);
	settle();
	count = tap_get_cut(2, got, lens, &writes);
	ATF_CHECK_EQ(11, count);
	for (size_t i = 0; i < count; p += lens[i++]) {
		ATF_CHECK(lens[i] <= 1414 + 14);
		ATF_CHECK(inet_frame_valid(p, lens[i]));
		ATF_CHECK_EQ(
		    0, memcmp(p + 54, super + 54 + bytes, lens[i] - 54));
		bytes += lens[i] - 54;
	}
	ATF_CHECK_EQ(14000, bytes);

	whole.udp = true;
	header = inet_frame_header(&whole, 1400);
	len = inet_frame_make(super, &whole);
	tap_send_super(1, &header, super, len);
	settle();
	ATF_REQUIRE_EQ(20, tap_get_cut(2, got, lens, &writes));

	/* A broadcast is fragmented even with the flag "don't fragment". */
	whole.fragment = 0x4000;
	len = inet_frame_make(super, &whole);
	memset(super, 0xff, 6);
	tap_send_super(1, &header, super, len);
	settle();
	ATF_REQUIRE_EQ(20, tap_get_cut(2, got, lens, &writes));
	ATF_CHECK_EQ(0, tap_get(1, got, sizeof(got)));
}

OVERLAY_TEST(super_flood, "a super-frame to everybody")
{
	static uint8_t super[INET_FRAME_MAX], got[2 * INET_FRAME_MAX];
	struct inet_frame whole = {.udp = true, .payload = 9000};
	struct virtio_net_hdr header = inet_frame_header(&whole, 900);
	size_t len = inet_frame_make(super, &whole), lens[64], writes;

	super_start(true, NULL);
	memset(super, 0xff, 6);
	tap_send_super(1, &header, super, len);
	settle();
	for (int node = 2; node <= 3; node++) {
		ATF_REQUIRE_EQ(10, tap_get_cut(node, got, lens, &writes));
		ATF_CHECK_EQ(1, writes);
		ATF_CHECK(inet_frame_valid(got, lens[0]));
	}
}

OVERLAY_TEST(super_refused, "headers that no kernel writes")
{
	uint8_t frame[2000], got[2000];
	struct virtio_net_hdr header = {.flags = 0xff, .gso_type = 0xff};
	uint64_t before;

	super_start(true, NULL);
	before = counter(1, "overlay.drop.local_bad");
	make_ipv4(frame, 1, 2, 200, true);
	tap_send_super(1, &header, frame, 214);
	header = (struct virtio_net_hdr){
	    .flags = VIRTIO_NET_HDR_F_NEEDS_CSUM, .csum_start = 213};
	tap_send_super(1, &header, frame, 214);
	settle();
	ATF_CHECK_EQ(0, tap_get(2, got, sizeof(got)));
	ATF_CHECK_EQ(before + 2, counter(1, "overlay.drop.local_bad"));
}

OVERLAY_TEST(no_overlay_in_common, "refused with a cause")
{
	struct mesh_link link = {
	    .peer = NAME(2), .has_overlays = true, .overlays = "awsvpc"};

	world_start();
	ATF_CHECK_EQ(CAUSE_NO_OVERLAY,
	    overlay_prepare(world.nodes[1].overlay, 2, &link));
	link.has_overlays = false;
	ATF_CHECK(
	    overlay_prepare(world.nodes[1].overlay, 2, &link) == CAUSE_NONE);
}

static void
discard(void *arg, bool df, struct packet *packet, struct sleeve_result *result,
    uint64_t now)
{
	packet_put(arg, packet);
}

/*
 * Anybody can forge ICMP errors with path MTUs that fall one by one. Each of
 * them makes us find another MTU.
 */
ATF_TC_WITHOUT_HEAD(falling_mtu);
ATF_TC_BODY(falling_mtu, tc)
{
	static const uint32_t pod_mtu = 1376;
	const struct sleeve_ops none = {.send = discard};
	const struct sleeve_conf conf = {
	    .ours = 1, .peer = 2, .pod_mtu = &pod_mtu, .remote = {1, 1}};
	struct overlay_counters counters = {0};
	struct packet_pool *pool = packet_pool_new(8);
	struct sleeve *sleeve = sleeve_new(&conf, &none, pool, pool, &counters);
	uint64_t before = log_lines(), now = 5000;
	uint8_t mtu[2];

	sleeve_confirm(sleeve, now);
	for (uint32_t path = 1500; path > 1000; path--, now++) {
		sleeve_path_mtu(sleeve, path, now);
		sleeve_tick(sleeve, now);
		mtu[0] = (uint8_t)((path - 62) >> 8);
		mtu[1] = (uint8_t)(path - 62);
		sleeve_control(sleeve, SLEEVE_MTU_VERIFIED, mtu, 2, now);
		ATF_REQUIRE_EQ(path - 62, sleeve_mtu(sleeve));
	}
	ATF_CHECK_MSG(
	    log_lines() - before <= 1, "%lu lines", log_lines() - before);
	sleeve_free(sleeve);
	packet_pool_free(pool);
}

/*
 * The search for the MTU tries the same sizes as the original router was
 * observed to try (docs/protocol-weave.md 7.5).
 */
ATF_TC_WITHOUT_HEAD(search_candidates);
ATF_TC_BODY(search_candidates, tc)
{
	static const uint32_t want[] = {
	    1438, 995, 1216, 1327, 1271, 1243, 1229, 1236, 1239, 1237, 1238};
	struct pmtu pmtu;
	uint64_t now = 0;
	uint32_t mtu;
	bool ended;

	pmtu_init(&pmtu, 62);
	ATF_CHECK_EQ(65507, pmtu_payload(&pmtu));
	ATF_REQUIRE(pmtu_path(&pmtu, 1500, now));
	ATF_CHECK_EQ(1472, pmtu_payload(&pmtu));
	for (size_t i = 0; i < sizeof(want) / sizeof(want[0]); i++) {
		for (int try = 0; try < 8; try++) {
			mtu = pmtu_tick(&pmtu, now, &ended);
			ATF_REQUIRE_EQ(want[i], mtu);
			ATF_CHECK_EQ(0, pmtu_tick(&pmtu, pmtu.due - 1, &ended));
			/* An acknowledgement for another size is ignored. */
			ATF_CHECK(!pmtu_acknowledged(&pmtu, mtu + 1, now));
			if (mtu <= 1238) {
				pmtu_acknowledged(&pmtu, mtu, now);
				break;
			}
			ATF_CHECK_EQ(now + (10u << try), pmtu.due);
			now = pmtu.due;
		}
	}
	ATF_CHECK_EQ(PMTU_IDLE, pmtu.state);
	ATF_CHECK_EQ(1238, pmtu.mtu);
	/*
	 * A path MTU above the current one changes nothing; a lower one
	 * restarts the search.
	 */
	ATF_CHECK(!pmtu_path(&pmtu, 1400, now));
	ATF_CHECK(pmtu_path(&pmtu, 1280, now));
	ATF_CHECK_EQ(1218, pmtu.mtu);
}

/*
 * The search works even if the path MTU is smaller than the packet size that
 * the search assumes to be safe.
 */
ATF_TC_WITHOUT_HEAD(search_small_path);
ATF_TC_BODY(search_small_path, tc)
{
	struct pmtu pmtu;
	bool ended;

	pmtu_init(&pmtu, 86);
	ATF_REQUIRE(pmtu_path(&pmtu, 576, 0));
	ATF_CHECK_EQ(490, pmtu_tick(&pmtu, 0, &ended));
	ATF_CHECK(pmtu_acknowledged(&pmtu, 490, 0));
	ATF_CHECK_EQ(490, pmtu.mtu);
	ATF_CHECK(!pmtu_hole(&pmtu, 0));
	ATF_REQUIRE(pmtu_path(&pmtu, 1, 0));
	ATF_CHECK(pmtu.mtu >= FRAME_FRAGMENT_MIN);
}

/*
 * If packets get lost although they are smaller than the size that the search
 * assumes to be safe, a second search is needed.
 */
ATF_TC_WITHOUT_HEAD(search_small_hole);
ATF_TC_BODY(search_small_hole, tc)
{
	struct pmtu pmtu;
	uint64_t now = 0;
	uint32_t mtu;
	bool ended;

	pmtu_init(&pmtu, 86);
	ATF_REQUIRE(pmtu_path(&pmtu, 1500, now));
	for (int searches = 0; searches < 2; searches++) {
		while (!pmtu_settled(&pmtu)) {
			now = pmtu.due;
			mtu = pmtu_tick(&pmtu, now, &ended);
			if (mtu != 0 && mtu <= 600 - 86)
				pmtu_acknowledged(&pmtu, mtu, now);
		}
		ATF_CHECK_EQ(searches == 0 ? 552 : 600 - 86, pmtu.mtu);
		ATF_CHECK(pmtu_hole(&pmtu, now));
	}
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, establish_encrypted);
	ATF_TP_ADD_TC(tp, establish_plain);
	ATF_TP_ADD_TC(tp, frames);
	ATF_TP_ADD_TC(tp, stack_fragments);
	ATF_TP_ADD_TC(tp, order);
	ATF_TP_ADD_TC(tp, aggregation);
	ATF_TP_ADD_TC(tp, silent_hole);
	ATF_TP_ADD_TC(tp, hole_comes_and_goes);
	ATF_TP_ADD_TC(tp, outage);
	ATF_TP_ADD_TC(tp, udp_stops);
	ATF_TP_ADD_TC(tp, tcp_late);
	ATF_TP_ADD_TC(tp, peer_hangs);
	ATF_TP_ADD_TC(tp, false_too_big);
	ATF_TP_ADD_TC(tp, nat_change);
	ATF_TP_ADD_TC(tp, replay);
	ATF_TP_ADD_TC(tp, cleartext_refused);
	ATF_TP_ADD_TC(tp, cleartext_trusted);
	ATF_TP_ADD_TC(tp, line);
	ATF_TP_ADD_TC(tp, lost_heartbeats);
	ATF_TP_ADD_TC(tp, silence);
	ATF_TP_ADD_TC(tp, hostile);
	ATF_TP_ADD_TC(tp, full_socket);
	ATF_TP_ADD_TC(tp, full_device);
	ATF_TP_ADD_TC(tp, stale_error);
	ATF_TP_ADD_TC(tp, many_errors);
	ATF_TP_ADD_TC(tp, stale_receive);
	ATF_TP_ADD_TC(tp, costly_broadcasts);
	ATF_TP_ADD_TC(tp, costly_segments);
	ATF_TP_ADD_TC(tp, tiny_frames_in);
	ATF_TP_ADD_TC(tp, no_buffers_left);
	ATF_TP_ADD_TC(tp, heartbeat_overtakes);
	ATF_TP_ADD_TC(tp, bounded_turn);
	ATF_TP_ADD_TC(tp, brisk_turn);
	ATF_TP_ADD_TC(tp, gives_way);
	ATF_TP_ADD_TC(tp, sparse_local);
	ATF_TP_ADD_TC(tp, sparse_remote);
	ATF_TP_ADD_TC(tp, super_frames);
	ATF_TP_ADD_TC(tp, partial_relayed);
	ATF_TP_ADD_TC(tp, partial_fragmented);
	ATF_TP_ADD_TC(tp, super_too_big);
	ATF_TP_ADD_TC(tp, super_flood);
	ATF_TP_ADD_TC(tp, super_refused);
	ATF_TP_ADD_TC(tp, no_overlay_in_common);
	ATF_TP_ADD_TC(tp, falling_mtu);
	ATF_TP_ADD_TC(tp, search_candidates);
	ATF_TP_ADD_TC(tp, search_small_path);
	ATF_TP_ADD_TC(tp, search_small_hole);
	return atf_no_error();
}
