/*
 * Measures how long two overlays take to carry TCP frames from one pod to
 * another, unencrypted and with each cipher. Both overlays run in this process,
 * and the functions below stand in for the kernel's: they only copy memory.
 *
 * Prints ns per frame for the sending and for the receiving overlay. The best
 * of several rounds counts.
 */
#include <sys/socket.h>
#include <sys/uio.h>

#include <arpa/inet.h>
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/errqueue.h>
#include <linux/virtio_net.h>
#include <netinet/in.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "common/log.h"
#include "regress/lib/fakes/fake_mesh.h"
#include "weaved/engine/cipher/aegis.h"
#include "weaved/engine/frame/inet.h"
#include "weaved/engine/overlay/overlay.h"
#include "weaved/ipc/offload.h"

#ifndef UDP_GRO
#define UDP_GRO 104
#endif

#define NAME(i) (UINT64_C(0x0a0000000000) + (i))
#define ADDRESS(i) (0x0a000001u + (i))
#define PORT 6783
#define PATH_MTU 1500
#define POD_MTU 1376
#define OFFLOADS                                            \
	(OFFLOAD_TAP | OFFLOAD_TAP_UDP | OFFLOAD_UDP_SEND | \
	    OFFLOAD_UDP_RECEIVE | OFFLOAD_COALESCE)

/* The pod writes super-frames, which consist of headers and payload. */
#define HEADERS 54
#define PAYLOAD (POD_MTU - 40)
#define FRAMES 44
#define SUPER (HEADERS + FRAMES * PAYLOAD)
#define SUPERS 4 /* number of super-frames in a round */
#define ROUNDS 1000
#define WIRE_MAX 64
#define BROADCAST_LEN 60 /* length of a broadcast from the receiving pod */

/* What one system call has sent, kept until the other overlay receives it. */
struct sent {
	unsigned from;
	uint16_t segment;
	size_t len;
	uint8_t data[65536];
};

struct node {
	struct overlay *overlay;
	int df, nodf; /* UDP sockets; df also receives */
	int tap;
	bool established;
	bool too_big; /* the kernel has an error to report: packet too big */
};

static uint64_t clock_ns(void);
static struct node *other(const struct node *);
static struct node *node_of(const struct mesh *);
static int open_null(void);
static void start(bool, bool);
static void start_node(unsigned, bool, bool);
static void make_super(void);
static void arrive(uint64_t);
static void measure(const char *, bool, bool);

static struct node nodes[2];
static struct sent wire[WIRE_MAX];
static size_t wire_head, wire_tail;
static uint8_t super[SUPER], pod[SUPER];
static size_t supers; /* super-frames that wait in the sender's TAP */
static bool greets; /* a broadcast waits in the receiver's TAP */
static size_t delivered; /* bytes that the receiver wrote to its TAP */

static uint64_t
clock_ns(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

static struct node *
other(const struct node *node)
{
	return node == &nodes[0] ? &nodes[1] : &nodes[0];
}

/* These functions replace those of the C library. */

ssize_t
sendmsg(int fd, const struct msghdr *msg, int flags)
{
	const struct iovec *iov = msg->msg_iov;
	struct sent *sent = &wire[wire_tail % WIRE_MAX];
	unsigned from = fd == nodes[1].df || fd == nodes[1].nodf;

	/* UDP_SEGMENT is the last control message, if it is there. */
	sent->segment = 0;
	if (msg->msg_controllen >= 2 * CMSG_SPACE(sizeof(uint16_t)))
		memcpy(&sent->segment,
		    (uint8_t *)msg->msg_control + msg->msg_controllen -
			CMSG_SPACE(sizeof(uint16_t)) + CMSG_LEN(0),
		    sizeof(sent->segment));
	if ((sent->segment ? sent->segment : iov->iov_len) + 28 > PATH_MTU) {
		nodes[from].too_big = true;
		errno = EMSGSIZE;
		return -1;
	}
	if (wire_tail - wire_head == WIRE_MAX)
		errx(1, "too many packets");
	sent->from = from;
	sent->len = iov->iov_len;
	memcpy(sent->data, iov->iov_base, iov->iov_len);
	wire_tail++;
	return (ssize_t)iov->iov_len;
}

ssize_t
recvmsg(int fd, struct msghdr *msg, int flags)
{
	struct sock_extended_err error = {.ee_errno = EMSGSIZE,
	    .ee_origin = SO_EE_ORIGIN_LOCAL,
	    .ee_info = PATH_MTU};
	const struct sent *sent = &wire[wire_head % WIRE_MAX];
	unsigned to = fd == nodes[1].df;
	struct sockaddr_in sin = {.sin_family = AF_INET,
	    .sin_port = htons(PORT),
	    .sin_addr.s_addr = htonl(ADDRESS(1 - to))};
	struct cmsghdr *control = msg->msg_control;
	int segment = sent->segment;

	memcpy(msg->msg_name, &sin, sizeof(sin));
	if ((flags & MSG_ERRQUEUE) != 0 && nodes[to].too_big) {
		nodes[to].too_big = false;
		control->cmsg_len = CMSG_LEN(sizeof(error));
		control->cmsg_level = IPPROTO_IP;
		control->cmsg_type = IP_RECVERR;
		memcpy(CMSG_DATA(control), &error, sizeof(error));
		return 0;
	}
	if ((flags & MSG_ERRQUEUE) != 0 || wire_head == wire_tail ||
	    sent->from == to) {
		errno = EAGAIN;
		return -1;
	}
	control->cmsg_len = CMSG_LEN(sizeof(segment));
	control->cmsg_level = IPPROTO_UDP;
	control->cmsg_type = UDP_GRO;
	memcpy(CMSG_DATA(control), &segment, sizeof(segment));
	msg->msg_controllen = CMSG_SPACE(sizeof(segment));
	memcpy(msg->msg_iov->iov_base, sent->data, sent->len);
	wire_head++;
	return (ssize_t)sent->len;
}

ssize_t
readv(int fd, const struct iovec *iov, int count)
{
	struct virtio_net_hdr header = {.flags = VIRTIO_NET_HDR_F_NEEDS_CSUM,
	    .gso_type = VIRTIO_NET_HDR_GSO_TCPV4,
	    .hdr_len = HEADERS,
	    .gso_size = PAYLOAD,
	    .csum_start = 34,
	    .csum_offset = 16};

	if (fd == nodes[1].tap && greets) {
		greets = false;
		memset(iov[0].iov_base, 0, sizeof(header));
		memset(iov[1].iov_base, 0xff, BROADCAST_LEN);
		memcpy((uint8_t *)iov[1].iov_base + 6, super, 6);
		return (ssize_t)(sizeof(header) + BROADCAST_LEN);
	}
	if (fd != nodes[0].tap || supers == 0) {
		errno = EAGAIN;
		return -1;
	}
	supers--;
	memcpy(iov[0].iov_base, &header, sizeof(header));
	memcpy(iov[1].iov_base, super, SUPER);
	return (ssize_t)(sizeof(header) + SUPER);
}

ssize_t
writev(int fd, const struct iovec *iov, int count)
{
	size_t len = 0;

	for (int i = 1; i < count; i++) {
		memcpy(pod + len, iov[i].iov_base, iov[i].iov_len);
		len += iov[i].iov_len;
	}
	delivered += len;
	return (ssize_t)(iov[0].iov_len + len);
}

/* These functions stand in for the mesh. */

static struct node *
node_of(const struct mesh *mesh)
{
	return (const void *)mesh == &nodes[0] ? &nodes[0] : &nodes[1];
}

static void
on_control(struct mesh *mesh, uint32_t conn, uint8_t tag, const uint8_t *body,
    size_t len, uint64_t now)
{
	overlay_recv_message(
	    other(node_of(mesh))->overlay, 1, tag, body, len, now);
}

static void
on_established(struct mesh *mesh, uint32_t conn, uint64_t now)
{
	node_of(mesh)->established = true;
}

static size_t
on_broadcast_hops(
    const struct mesh *mesh, uint64_t source, const uint64_t **hops)
{
	static const uint64_t peer_ids[] = {NAME(0), NAME(1)};
	size_t ours = node_of(mesh) == &nodes[0] ? 0 : 1;

	*hops = &peer_ids[1 - ours];
	return source == peer_ids[ours] ? 1 : 0;
}

static bool
on_trusts(const struct mesh *mesh, struct ipaddr addr)
{
	return true;
}

static const struct overlay_ops ops = {
    .control = on_control,
    .established = on_established,
    .suspect = fake_mesh_failed,
    .silent = fake_mesh_silent,
    .failed = fake_mesh_failed,
    .peer_known = fake_mesh_peer_known,
    .next_hop = fake_mesh_next_hop,
    .broadcast_hops = on_broadcast_hops,
    .trusts = on_trusts,
    .watch_write = fake_mesh_watch_write,
    .yield = fake_mesh_yield,
};

static int
open_null(void)
{
	int fd = open("/dev/null", O_RDWR | O_CLOEXEC);

	if (fd == -1)
		err(1, "/dev/null");
	return fd;
}

static void
start_node(unsigned i, bool sealed, bool aegis)
{
	struct overlay_conf conf = {NAME(i), PORT, POD_MTU, OFFLOADS};
	struct mesh_link link = {.peer = NAME(1 - i),
	    .uid = 1,
	    .outbound = i == 0,
	    .has_key = sealed,
	    .version = 3,
	    .aegis = aegis,
	    .partial = sealed,
	    .pings = true,
	    .local = {IPADDR4(ADDRESS(i)), PORT},
	    .remote = {IPADDR4(ADDRESS(1 - i)), PORT},
	    .has_overlays = true,
	    .offered = "sleeve",
	    .overlays = "sleeve"};
	struct node *node = &nodes[i];

	*node = (struct node){
	    .df = open_null(), .nodf = open_null(), .tap = open_null()};
	node->overlay = overlay_new(&conf, &ops, (void *)node, 0);
	if (node->overlay == NULL)
		errx(1, "out of memory");
	overlay_set_fd(node->overlay, 0, LANE_DF, node->df);
	overlay_set_fd(node->overlay, 0, LANE_NODF, node->nodf);
	overlay_set_fd(node->overlay, 0, LANE_TAP, node->tap);
	if (overlay_prepare(node->overlay, 1, &link) != CAUSE_NONE)
		errx(1, "no connection");
}

/* Lets each overlay receive the packets that the other one has sent. */
static void
arrive(uint64_t now)
{
	while (wire_head != wire_tail)
		lane_udp_readable(
		    overlay_lane(
			nodes[1 - wire[wire_head % WIRE_MAX].from].overlay, 0),
		    now);
}

/* Connects two new overlays, which find the path MTU within 20 s. */
static void
start(bool sealed, bool aegis)
{
	start_node(0, sealed, aegis);
	start_node(1, sealed, aegis);
	overlay_confirm(nodes[0].overlay, 1, 0);
	overlay_confirm(nodes[1].overlay, 1, 0);
	for (uint64_t now = 0; now < 20000; now += 5) {
		overlay_tick(nodes[0].overlay, now);
		overlay_tick(nodes[1].overlay, now);
		arrive(now);
	}
	if (!nodes[0].established || !nodes[1].established)
		errx(1, "the overlays did not connect");
	/* A broadcast tells both overlays where the receiving pod is. */
	greets = true;
	lane_tap_readable(overlay_lane(nodes[1].overlay, 0), 20000);
	arrive(20000);
}

static void
make_super(void)
{
	static const uint8_t ethernet[] = {
	    2, 0, 0, 0, 0, 2, 2, 0, 0, 0, 0, 1, 8, 0};
	uint8_t *ip = super + sizeof(ethernet), *tcp = ip + INET_IPV4;

	memcpy(super, ethernet, sizeof(ethernet));
	ip[0] = 0x45;
	be16enc(ip + 2, SUPER - sizeof(ethernet));
	ip[6] = 0x40;
	ip[8] = 64;
	ip[9] = INET_TCP;
	be32enc(ip + 12, 0x0a200001);
	be32enc(ip + 16, 0x0a200002);
	tcp[12] = 0x50;
	tcp[13] = INET_ACK;
}

static void
measure(const char *name, bool sealed, bool aegis)
{
	uint64_t sending = UINT64_MAX, receiving = UINT64_MAX, now = 20000;
	uint64_t since, sent, received;

	start(sealed, aegis);
	for (int round = 0; round < ROUNDS; round++, now++) {
		supers = SUPERS;
		delivered = 0;
		since = clock_ns();
		lane_tap_readable(overlay_lane(nodes[0].overlay, 0), now);
		sent = clock_ns();
		arrive(now);
		received = clock_ns();
		if (delivered < (size_t)SUPERS * SUPER)
			errx(1, "%s: frames were lost", name);
		if (sent - since < sending)
			sending = sent - since;
		if (received - sent < receiving)
			receiving = received - sent;
	}
	printf("%-18s  %4.0f  %7.0f\n", name,
	    (double)sending / (SUPERS * FRAMES),
	    (double)receiving / (SUPERS * FRAMES));
	overlay_free(nodes[0].overlay);
	overlay_free(nodes[1].overlay);
}

int
main(void)
{
	if (sodium_init() == -1)
		errx(1, "libsodium does not start");
	log_set_level(LOGLEVEL_ERROR);
	make_super();
	printf("%-18s  %4s  %7s\n", "ns per frame", "send", "receive");
	measure("unencrypted", false, false);
	cipher_select(false);
	measure("XSalsa20-Poly1305", true, false);
	if (aegis_name(0) != NULL && aegis_use(aegis_name(0)))
		measure("AEGIS-256", true, true);
	return 0;
}
