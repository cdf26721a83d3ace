#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/uio.h>

#include <arpa/inet.h>
#include <atf-c.h>
#include <errno.h>
#include <net/if.h>
#include <netinet/udp.h>
#include <poll.h>
#include <sched.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/log.h"
#include "regress/lib/traffic/inet_frames.h"
#include "regress/lib/fakes/overlays.h"
#include "weaved/engine/sleeve/pmtu.h"

#ifndef UDP_GRO
#define UDP_GRO 104
#endif

struct world world;
const struct endpoint proxy_endpoint = {IPADDR4(PROXY), PORT};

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
static bool on_trusts(const struct mesh *, struct ipaddr);
static void on_watch_write(struct mesh *, int, bool);
static void on_yield(struct mesh *);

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
    .yield = on_yield,
};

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
	    overlay_rx_count(world.nodes[conn].overlay, (uint32_t)node->number);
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
		return PEER_ID_UNKNOWN;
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
on_trusts(const struct mesh *mesh, struct ipaddr addr)
{
	return ipaddr_ipv4(addr) != UNKNOWN_SRC;
}

static void
on_watch_write(struct mesh *mesh, int fd, bool on)
{
	struct node *node = (void *)mesh;

	ATF_CHECK_EQ(on ? -1 : fd, node->watched);
	node->watched = on ? fd : -1;
}

static void
on_yield(struct mesh *mesh)
{
	struct node *node = (void *)mesh;

	node->yielded++;
}

/* Functions that set up and run the simulated network. */

struct sockaddr_in
address(uint32_t addr, uint16_t port)
{
	struct sockaddr_in sin = {.sin_family = AF_INET,
	    .sin_addr.s_addr = htonl(addr),
	    .sin_port = htons(port)};

	return sin;
}

int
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
	conf.ranged = world.ranged[number];
	conf.sealed_only = world.sealed_only[number] || conf.ranged;
	conf.sealed_strictly = conf.sealed_only && world.sealed_strictly;
	conf.host_key[0] = (uint8_t)number;
	if (conf.ranged) {
		conf.ip6map = (struct ip6map){0x0a200000, 12};
		ipnet_parse("fd00:32::/64", &conf.ip6map.prefix);
	}
	node->overlay = overlay_new(&conf, &ops, (void *)node, world.now);
	ATF_REQUIRE(node->overlay != NULL);
	node->lane = overlay_lane(node->overlay, 0);
	node->df = udp_socket(addr, PORT, IP_PMTUDISC_DO);
	if ((world.offloads & OFFLOAD_UDP_RECEIVE) != 0)
		ATF_REQUIRE_EQ(0,
		    setsockopt(
			node->df, IPPROTO_UDP, UDP_GRO, &on, sizeof(on)));
	overlay_set_fd(node->overlay, 0, LANE_DF, node->df);
	overlay_set_fd(node->overlay, 0, LANE_NODF,
	    udp_socket(addr, PORT + 1, IP_PMTUDISC_DONT));
	ATF_REQUIRE_EQ(
	    0, socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK, 0, pair));
	node->tap = pair[0];
	node->tap_far = pair[1];
	overlay_set_fd(node->overlay, 0, LANE_TAP, node->tap);
}

void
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

void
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
	link.sealed_only = world.sealed_only[b];
	link.host_key[0] = (uint8_t)b;
	link.outbound = true;
	link.local = (struct endpoint){IPADDR4(LOOPBACK + (uint32_t)a), 40000};
	link.remote = (struct endpoint){IPADDR4(LOOPBACK + (uint32_t)b), PORT};
	if (through != NULL)
		link.remote = *through;
	ATF_REQUIRE(overlay_prepare(world.nodes[a].overlay, (uint32_t)b,
			&link) == CAUSE_NONE);
	link.peer = NAME(a);
	link.sealed_only = world.sealed_only[a];
	link.host_key[0] = (uint8_t)a;
	link.outbound = false;
	link.local = (struct endpoint){IPADDR4(LOOPBACK + (uint32_t)b), PORT};
	link.remote = (struct endpoint){IPADDR4(LOOPBACK + (uint32_t)a), 40000};
	ATF_REQUIRE(overlay_prepare(world.nodes[b].overlay, (uint32_t)a,
			&link) == CAUSE_NONE);
	/* Node a's first heartbeat arrives before node b is ready. */
	overlay_confirm(world.nodes[a].overlay, (uint32_t)b, world.now);
	converge();
	overlay_confirm(world.nodes[b].overlay, (uint32_t)a, world.now);
}

static bool
converge_node(struct node *node)
{
	struct pollfd fds[2] = {{.fd = node->df, .events = POLLIN},
	    {.fd = node->tap, .events = POLLIN}};

	if (poll(fds, 2, 0) <= 0)
		return false;
	if (fds[0].revents != 0)
		lane_udp_readable(node->lane, world.now);
	if (fds[1].revents != 0)
		lane_tap_readable(node->lane, world.now);
	return true;
}

static bool
converge_proxy(int side)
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
		world.last_seen = from;
	if (side == 0 && world.nrecord < RECORD_MAX) {
		world.record[world.nrecord].data = malloc((size_t)n);
		memcpy(world.record[world.nrecord].data, buf, (size_t)n);
		world.record[world.nrecord++].len = (size_t)n;
	}
	if ((size_t)n > world.hole || world.mute ||
	    (world.no_heartbeats && n == HEARTBEAT))
		return true;
	to = side == 0 ? address(LOOPBACK + 2, PORT) : world.last_seen;
	sendto(world.proxy[1 - side], buf, (size_t)n, 0, (struct sockaddr *)&to,
	    sizeof(to));
	return true;
}

static bool
converge_control(void)
{
	struct message m;

	if (world.head == world.tail || world.tcp_stuck)
		return false;
	m = world.queue[world.head++ % 256];
	overlay_recv_message(
	    world.nodes[m.to].overlay, m.conn, m.tag, m.body, m.len, world.now);
	return true;
}

void
converge(void)
{
	bool more;

	do {
		more = converge_control();
		for (int i = 1; i <= NODES; i++)
			more |= converge_node(&world.nodes[i]);
		for (int i = 0; i < 2; i++)
			more |= world.proxy[i] != -1 && converge_proxy(i);
	} while (more);
}

uint64_t
serve_node(struct node *node)
{
	lane_deliver(node->lane);
	lane_tap_readable(node->lane, world.now);
	return overlay_tick(node->overlay, world.now);
}

void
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
		converge();
		world.now = next > world.now ? next : world.now + 1;
	}
	for (int i = 1; i <= NODES; i++)
		overlay_tick(world.nodes[i].overlay, world.now);
	converge();
}

bool
run_until(bool (*condition)(void), uint64_t ms)
{
	uint64_t end = world.now + ms;

	while (!condition() && world.now < end)
		run_for(5);
	return condition();
}

struct ctl_connection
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

uint64_t
counter(int node, const char *name)
{
	struct counter_arg want = {name, UINT64_MAX};

	overlay_show(world.nodes[node].overlay, CTL_SHOW_COUNTERS, counter_row,
	    &want, world.now);
	ATF_REQUIRE_MSG(want.value != UINT64_MAX, "%s", name);
	return want.value;
}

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

struct drop_arg
drops(int node, uint64_t peer, const char *reason)
{
	struct drop_arg want = {peer, reason, 0, 0};

	overlay_show(world.nodes[node].overlay, CTL_SHOW_CONNECTIONS, drop_row,
	    &want, world.now);
	return want;
}

void
proxy_start(void)
{
	world.proxy[0] = udp_socket(PROXY, PORT, IP_PMTUDISC_DONT);
	world.proxy[1] = udp_socket(PROXY, 7001, IP_PMTUDISC_DONT);
}

size_t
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

void
tap_send_super(int node, const struct virtio_net_hdr *header,
    const uint8_t *frame, size_t len)
{
	/* writev() does not change the data, but takes no const pointer. */
	struct iovec iov[2] = {{(void *)(uintptr_t)header, sizeof(*header)},
	    {(void *)(uintptr_t)frame, len}};

	ATF_REQUIRE_EQ((ssize_t)(sizeof(*header) + len),
	    writev(world.nodes[node].tap_far, iov, 2));
}

void
tap_send(int node, const uint8_t *frame, size_t len)
{
	static const struct virtio_net_hdr header;

	if ((world.offloads & OFFLOAD_TAP) != 0)
		tap_send_super(node, &header, frame, len);
	else
		ATF_REQUIRE_EQ((ssize_t)len,
		    send(world.nodes[node].tap_far, frame, len, 0));
}

size_t
tap_get(int node, uint8_t *frame, size_t size)
{
	ssize_t n = recv(world.nodes[node].tap_far, frame, size, 0);

	return n > 0 ? (size_t)n : 0;
}

void
tap_drain(void)
{
	uint8_t frame[65536];

	for (int i = 1; i <= NODES; i++) {
		while (tap_get(i, frame, sizeof(frame)) != 0)
			;
	}
}

bool
both_established(void)
{
	return world.nodes[1].established[2] && world.nodes[2].established[1];
}

bool
mtu_found(void)
{
	return describe(1, 2).mtu != PMTU_UNLIMITED &&
	    describe(2, 1).mtu != PMTU_UNLIMITED;
}

void
pods_exchange_arp(void)
{
	uint8_t frame[2000];
	size_t len;

	len = make_ipv4(frame, 1, 0, 40, false);
	tap_send(1, frame, len);
	converge();
	len = make_ipv4(frame, 2, 1, 40, false);
	tap_send(2, frame, len);
	converge();
	tap_drain();
}

void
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
	pods_exchange_arp();
	tap_drain();
}

void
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
