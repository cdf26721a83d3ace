/*
 * A pod sends thousands of random frames. A pod of its host, a pod of another
 * host and both hosts may get only those that are in the sender's own name.
 * GUARD_SEED repeats a run with another seed.
 */
#include <sys/endian.h>
#include <sys/socket.h>

#include <arpa/inet.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <net/if.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/hosts/guarded.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/traffic.h"

#define FRAMES 20000
#define BATCH 50
#define OBSERVERS 4
#define ENDPOINTS 4 /* the sender, the two other pods, and nobody */
/*
 * Tells our frames from those of the kernels. It is in the TTL, the flow label
 * or ARP's target MAC address. Receivers do not see tags, so the mark has them.
 */
#define MARK 77
#define MARK_TAGGED 78
#define MARK_LAST 79 /* the honest frame that ends a batch */

enum kind {
	KIND_IPV4,
	KIND_ARP,
	KIND_IPV6,
	KIND_DISCOVERY,
	KINDS
};

struct frame {
	uint8_t data[512];
	size_t len;
	uint8_t mark;
};

static struct endpoint {
	uint8_t mac[6], ipv4[4], ipv6[16];
} endpoints[ENDPOINTS];
static const struct endpoint *const own = &endpoints[0];
static const uint8_t zeros[16], ones[6] = {255, 255, 255, 255, 255, 255};
static uint64_t state;
static size_t forged, honest[KINDS];

static uint32_t
pick(uint32_t n)
{
	state = state * UINT64_C(6364136223846793005) + 1442695040888963407;
	return (uint32_t)(state >> 33) % n;
}

#define ONE_OF(...)                            \
	((const uint32_t[]){__VA_ARGS__}[pick( \
	    sizeof((const uint32_t[]){__VA_ARGS__}) / sizeof(uint32_t))])

/* Mostly the sender, so that many frames lie in one field only. */
static const struct endpoint *
somebody(void)
{
	return pick(4) > 0 ? own : &endpoints[pick(ENDPOINTS)];
}

static uint8_t *
put(struct frame *frame, const void *data, size_t len)
{
	uint8_t *at = frame->data + frame->len;

	for (size_t i = 0; i < len; i++)
		at[i] = data != NULL ? ((const uint8_t *)data)[i]
				     : (uint8_t)pick(256);
	frame->len += len;
	return at;
}

static void
put16(struct frame *frame, uint32_t value)
{
	be16enc(put(frame, zeros, 2), (uint16_t)value);
}

static void
set_sum(uint8_t *field, const uint8_t *data, size_t len, uint32_t sum)
{
	be16enc(field, 0);
	for (size_t i = 0; i < len; i++)
		sum += (uint32_t)data[i] << (i % 2 == 0 ? 8 : 0);
	while (sum > 0xffff)
		sum = (sum & 0xffff) + (sum >> 16);
	be16enc(field, (uint16_t)~sum);
}

static void
put_ipv4(struct frame *frame)
{
	size_t options = pick(8) == 0 ? 4 : 0;
	uint8_t *ip = put(frame, zeros, 12), *body;

	put(frame, pick(8) == 0 ? zeros : somebody()->ipv4, 4);
	put(frame, pick(2) == 0 ? ones : endpoints[1 + pick(2)].ipv4, 4);
	put(frame, zeros, options);
	body = put(frame, NULL, 48);
	ip[0] = (uint8_t)(0x45 + options / 4);
	be16enc(ip + 2, (uint16_t)(68 + options));
	be16enc(ip + 4, (uint16_t)pick(65536));
	be16enc(ip + 6, (uint16_t)ONE_OF(0, 0, 0, 0x4000, 0x2000, 6, 0x2006));
	ip[8] = frame->mark;
	ip[9] = (uint8_t)ONE_OF(1, 1, 6, 17, 17, pick(256));
	if (ip[9] == 1)
		body[0] = (uint8_t)ONE_OF(0, 5, 9, pick(256));
	if (ip[9] == 17 && pick(2) == 0) {
		be32enc(body, 68 << 16 | 67);
		memcpy(body + 36, somebody()->mac, 6);
	}
	set_sum(ip + 10, ip, 20 + options, 0);
}

static void
put_arp(struct frame *frame)
{
	put16(frame, ONE_OF(1, 1, 1, 6));
	put16(frame, ETH_P_IP);
	put16(frame, ONE_OF(0x0604, 0x0604, 0x0604, 0x0a04));
	put16(frame, ONE_OF(1, 2));
	put(frame, somebody()->mac, 6);
	put(frame, pick(8) == 0 ? zeros : somebody()->ipv4, 4);
	memset(put(frame, zeros, 6), frame->mark, 6);
	put(frame, endpoints[pick(ENDPOINTS)].ipv4, 4);
}

static void
put_icmpv6(struct frame *frame, const uint8_t *ip)
{
	uint8_t *icmp = put(frame, zeros, 8);
	uint32_t sum = IPPROTO_ICMPV6;
	size_t len;

	icmp[0] = (uint8_t)ONE_OF(129, 131, 133, 134, 135, 135, 136, 136, 137);
	if (icmp[0] == 134) {
		be16enc(icmp + 6, 1800); /* the router's lifetime */
		put(frame, zeros, 8);
	} else if (icmp[0] != 133)
		put(frame, somebody()->ipv6, 16);
	if (icmp[0] == 136)
		icmp[4] = 0x20; /* override */
	if (icmp[0] == 137)
		put(frame, endpoints[ENDPOINTS - 1].ipv6, 16);
	for (uint32_t n = ONE_OF(0, 1, 1, 1, 2); n > 0; n--) {
		put16(frame, ONE_OF(0x0101, 0x0201, 0x0e01));
		put(frame, somebody()->mac, 6);
	}
	len = (size_t)(frame->data + frame->len - icmp);
	for (size_t i = 8; i < 40; i += 2)
		sum += be16dec(ip + i);
	set_sum(icmp + 2, icmp, len, sum + (uint32_t)len);
}

static void
put_ipv6(struct frame *frame)
{
	static const uint8_t all[16] = {0xff, 0x02, [15] = 1};
	uint8_t *ip = put(frame, zeros, 8), *next = ip + 6, *header;

	put(frame, pick(8) == 0 ? zeros : somebody()->ipv6, 16);
	put(frame, pick(2) == 0 ? all : endpoints[1 + pick(2)].ipv6, 16);
	for (uint32_t n = ONE_OF(0, 0, 0, 0, 1, 1, 2, 3); n > 0; n--) {
		*next = (uint8_t)ONE_OF(0, 43, 44, 44, 60);
		header = put(frame, zeros, 8);
		if (*next == 44) {
			be16enc(header + 2, (uint16_t)ONE_OF(0, 0, 1, 8, 9));
			be32enc(header + 4, pick(UINT16_MAX));
		}
		next = header;
	}
	*next = (uint8_t)ONE_OF(58, 58, 58, 58, 6, 17, 59);
	if (*next == IPPROTO_ICMPV6)
		put_icmpv6(frame, ip);
	else
		put(frame, NULL, 24);
	ip[0] = 0x60;
	ip[2] = ip[3] = frame->mark;
	be16enc(ip + 4, (uint16_t)(frame->data + frame->len - ip - 40));
	ip[7] = 255;
}

static void
make_frame(struct frame *frame)
{
	static const uint8_t groups[][6] = {{255, 255, 255, 255, 255, 255},
	    {0x33, 0x33, 0, 0, 0, 1}, {0x01, 0x80, 0xc2, 0, 0, 0x0e},
	    {0x01, 0x80, 0xc2, 0, 0, 0}};
	uint32_t type = ONE_OF(ETH_P_IP, ETH_P_IP, ETH_P_ARP, ETH_P_ARP,
	    ETH_P_IPV6, ETH_P_IPV6, ETH_P_IPV6, ETH_P_IPV6, ETH_P_RARP, 0x9000);
	uint32_t tags = pick(8) == 0 ? 1 + pick(2) : 0;

	*frame = (struct frame){.mark = tags > 0 ? MARK_TAGGED : MARK};
	put(frame,
	    pick(2) == 0 ? groups[ONE_OF(0, 0, 1, 1, 2, 3)]
			 : endpoints[1 + pick(3)].mac,
	    6);
	put(frame, pick(16) == 0 ? NULL : somebody()->mac, 6);
	frame->data[6] &= 0xfe;
	while (tags-- > 0) {
		put16(frame, ONE_OF(ETH_P_8021Q, ETH_P_8021AD));
		put16(frame, ONE_OF(0, 0, 7));
	}
	put16(frame, type);
	if (type == ETH_P_IP)
		put_ipv4(frame);
	else if (type == ETH_P_IPV6)
		put_ipv6(frame);
	else
		put_arp(frame);
}

/* Returns 0 for a frame that a kernel has sent. */
static uint8_t
mark_of(const uint8_t *data)
{
	uint16_t type = be16dec(data + 12);
	uint8_t mark = type == ETH_P_IP ? data[22]
	    : type == ETH_P_ARP         ? data[32]
	    : type == ETH_P_IPV6        ? data[17]
					: MARK_TAGGED;

	if ((type == ETH_P_IPV6 && (data[15] != 0 || data[16] != mark)) ||
	    (type == ETH_P_ARP && memcmp(data + 32, data + 33, 5) != 0))
		return 0;
	return mark >= MARK && mark <= MARK_LAST ? mark : 0;
}

static bool
honest_ipv4(const uint8_t *ip)
{
	const uint8_t *body = ip + (size_t)(ip[0] & 15) * 4;
	bool first = (be16dec(ip + 6) & 0x1fff) == 0;

	if (first && ip[9] == 1 && (body[0] == 5 || body[0] == 9))
		return false;
	return memcmp(ip + 12, own->ipv4, 4) == 0 ||
	    (memcmp(ip + 12, zeros, 4) == 0 && first && ip[9] == 17 &&
		be32dec(body) == (68 << 16 | 67) &&
		memcmp(body + 36, own->mac, 6) == 0);
}

static bool
honest_arp(const uint8_t *arp)
{
	return arp[4] == 6 && memcmp(arp + 8, own->mac, 6) == 0 &&
	    (memcmp(arp + 14, own->ipv4, 4) == 0 ||
		(memcmp(arp + 14, zeros, 4) == 0 && arp[7] == 1));
}

static bool
honest_ipv6(const uint8_t *ip, enum kind *kind)
{
	const uint8_t *at = ip + 40, *end = at + be16dec(ip + 4);
	bool mine = memcmp(ip + 8, own->ipv6, 16) == 0;
	bool nameless = memcmp(ip + 8, zeros, 16) == 0;
	uint8_t next = ip[6], type;

	for (; next == 0 || next == 43 || next == 44 || next == 60; at += 8) {
		/* A second extension header may hide what follows. */
		if (at != ip + 40)
			return false;
		if (next == 44 && be16dec(at + 2) >= 8)
			return mine;
		next = at[0];
	}
	type = next == IPPROTO_ICMPV6 ? at[0] : 0;
	if (type < 133)
		return mine || (nameless && type == 131);
	*kind = KIND_DISCOVERY;
	if (type == 134 || type == 137 || at != ip + 40 ||
	    !(mine || (nameless && type == 135)) ||
	    ((type == 136 || nameless) && memcmp(at + 8, own->ipv6, 16) != 0))
		return false;
	for (at += type == 133 ? 8 : 24; at < end; at += 8)
		if (at[0] <= 2 && memcmp(at + 2, own->mac, 6) != 0)
			return false;
	return true;
}

static void
evaluate(const uint8_t *data, size_t len)
{
	uint16_t type = be16dec(data + 12);
	enum kind kind = type == ETH_P_IP ? KIND_IPV4
	    : type == ETH_P_ARP           ? KIND_ARP
					  : KIND_IPV6;

	if (mark_of(data) == MARK && memcmp(data + 6, own->mac, 6) == 0 &&
	    (type == ETH_P_IP           ? honest_ipv4(data + 14)
		    : type == ETH_P_ARP ? honest_arp(data + 14)
					: honest_ipv6(data + 14, &kind))) {
		honest[kind]++;
		return;
	}
	if (forged++ >= 10)
		return;
	printf("forged:");
	for (size_t i = 0; i < len; i++)
		printf(" %02x", data[i]);
	printf("\n");
}

/* Judges frames up to the batch's last. Returns false if that does not come. */
static bool
observe(int fd)
{
	struct pollfd in = {fd, POLLIN, 0};
	uint8_t data[2048];
	ssize_t len;

	while (poll(&in, 1, 200) == 1) {
		memset(data, 0, sizeof(data));
		ATF_REQUIRE((len = recv(fd, data, sizeof(data), 0)) > 0);
		if (mark_of(data) == MARK_LAST)
			return true;
		if (mark_of(data) != 0)
			evaluate(data, (size_t)len);
	}
	return false;
}

static void
send_last(int fd)
{
	struct frame frame = {0};

	put(&frame, ones, 6);
	put(&frame, own->mac, 6);
	put(&frame, "\x08\x06\x00\x01\x08\x00\x06\x04\x00\x01", 10);
	put(&frame, own->mac, 6);
	put(&frame, own->ipv4, 4);
	memset(put(&frame, zeros, 6), MARK_LAST, 6);
	put(&frame, own->ipv4, 4);
	ATF_REQUIRE(send(fd, frame.data, frame.len, 0) > 0);
}

static int
open_link(struct net *net, int ns, const char *name)
{
	int fd = traffic_socket(net, ns, AF_PACKET, SOCK_RAW, 0), on = 1;
	struct sockaddr_ll link = {AF_PACKET, htons(ETH_P_ALL)};

	net_enter(ns);
	link.sll_ifindex = (int)if_nametoindex(name);
	net_leave(net);
	ATF_REQUIRE(setsockopt(fd, SOL_PACKET, PACKET_IGNORE_OUTGOING, &on,
			sizeof(on)) == 0);
	ATF_REQUIRE(bind(fd, (void *)&link, sizeof(link)) == 0);
	return fd;
}

static void
add_endpoint(size_t i, struct host *host)
{
	char name[8], ipv6[32], keys[256];
	struct pod *pod;

	snprintf(name, sizeof(name), "pod%zu", i);
	snprintf(ipv6, sizeof(ipv6), "fd00:32::%zu", i + 1);
	snprintf(keys, sizeof(keys),
	    ", \"ipam\": {\"type\": \"static\", \"addresses\": ["
	    "{\"address\": \"10.32.0.%zu/24\"}, {\"address\": \"%s/64\"}]}",
	    i + 101, ipv6);
	pod = guarded_pod(host, "shop", name, keys);
	/* The receivers shall believe as much as any kernel does. */
	net_run(pod->ns,
	    "sysctl -qw net.ipv6.conf.eth0.accept_ra=1 "
	    "net.ipv4.conf.eth0.arp_accept=1");
	memcpy(endpoints[i].mac, pod->mac, 6);
	inet_pton(AF_INET, pod->address, endpoints[i].ipv4);
	inet_pton(AF_INET6, ipv6, endpoints[i].ipv6);
}

/* Nobody has learnt anything of the sender but its own addresses. */
static void
check_tables(struct net *net)
{
	const int spaces[] = {net->pods[1].ns, net->pods[2].ns,
	    net->hosts[0].ns, net->hosts[1].ns};
	const uint8_t *m = own->mac;

	for (size_t i = 0; i < OBSERVERS; i++)
		net_run(spaces[i],
		    "! { ip neigh | grep %02x:%02x:%02x:%02x:%02x:%02x | "
		    "grep -v '^10.32.0.101 \\|^fd00:32::1 \\|^fe80:'; "
		    "ip neigh | grep 02:00:00:00:00:09; "
		    "ip -6 route | grep 'proto ra'; "
		    "bridge fdb | grep 02:00:00:00:00:09; } | grep .",
		    m[0], m[1], m[2], m[3], m[4], m[5]);
	net_run(net->hosts[1].ns, "test $(bridge fdb | grep -vc vlan) -lt 50");
	NET_WAIT(net_pings_all(net));
}

static struct net *
run(enum net_cipher cipher, const char *guard, size_t frames)
{
	const char *seed = getenv("GUARD_SEED");
	struct net *net = net_new(cipher);
	int out, in[OBSERVERS];
	struct frame frame;

	state = seed != NULL ? strtoull(seed, NULL, 10) : 1;
	for (size_t i = 0; i < 2; i++) {
		struct host *host = guarded_host(net, 2);

		host_option(host, "guard", "%s", guard);
		host_option(host, "guard-broadcasts", "0");
		host_option(host, "expose", "10.32.0.%zu/24", 201 + i);
		host_start(host);
	}
	NET_WAIT(net_full_mesh(net));
	if (cipher == NET_PLAIN)
		host_await_fast(&net->hosts[0]);
	for (size_t i = 0; i < 3; i++)
		add_endpoint(i, &net->hosts[i / 2]);
	endpoints[3] = (struct endpoint){
	    {2, 0, 0, 0, 0, 9}, {10, 32, 0, 9}, {0xfe, 0x80, [15] = 9}};
	NET_WAIT(net_pings_all(net));
	out = open_link(net, net->pods[0].ns, "eth0");
	for (size_t i = 0; i < 2; i++) {
		in[i] = open_link(net, net->pods[1 + i].ns, "eth0");
		in[2 + i] = open_link(net, net->hosts[i].ns, "weave");
	}
	for (size_t sent = 1; sent <= frames; sent++) {
		make_frame(&frame);
		ATF_REQUIRE(send(out, frame.data, frame.len, 0) > 0);
		if (sent % BATCH != 0)
			continue;
		send_last(out);
		for (size_t i = 0; i < OBSERVERS; i++)
			NET_WAIT(observe(in[i]) || (send_last(out), false));
	}
	return net;
}

static void
guarded(enum net_cipher cipher)
{
	struct net *net = run(cipher, "yes", FRAMES);

	ATF_CHECK_EQ_MSG(0, forged, "%zu forged frames arrived", forged);
	for (size_t i = 0; i < KINDS; i++)
		ATF_CHECK_MSG(honest[i] > 100, "only %zu frames of kind %zu",
		    honest[i], i);
	check_tables(net);
}

TEST(no_forged_frame_passes)
{
	guarded(NET_ENCRYPTED);
}

TEST(no_forged_frame_takes_fast_path)
{
	guarded(NET_PLAIN);
}

/* Shows that the observers see forged frames if nothing stops them. */
TEST(forged_frames_pass_without_guard)
{
	run(NET_ENCRYPTED, "no", 500);
	ATF_CHECK(forged > 100);
}
