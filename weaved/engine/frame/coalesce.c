/*
 * Joins frames for the TAP; see coalesce.h. Each new frame is a candidate. It
 * joins the flow that holds the frames before it, or else that flow is written
 * out and the candidate begins a new one.
 */
#include "weaved/engine/frame/coalesce.h"

#include <linux/virtio_net.h>
#include <stdlib.h>
#include <string.h>

#include "weaved/engine/frame/checksum.h"
#include "weaved/engine/frame/inet.h"
#include "weaved/engine/frame/csum_partial.h"

#ifndef VIRTIO_NET_HDR_GSO_UDP_L4
#define VIRTIO_NET_HDR_GSO_UDP_L4 5 /* since Linux 6.2 */
#endif

#define FLOWS 32
/*
 * length of an Ethernet header without VLAN tags, bytes; frames with such tags
 * are not joined
 */
#define ETHERNET 14
/* bytes of both MAC addresses */
#define MACS_LEN 12
#define IPV6_FRAGMENT 44 /* type of IPv6's extension header for fragments */
#define IPV4_DF 0x4000
#define TCP_HEADER_MAX 60
#define HEADER_MAX (ETHERNET + INET_IPV6 + TCP_HEADER_MAX)
#define IOV_HEADERS 2 /* entries of flow.iov before the payloads */
#define PACKET_MAX 65535

struct flow {
	const uint8_t *first; /* first frame, in the caller's buffer */
	struct inet inet;
	uint64_t key;
	size_t size; /* payload bytes of the first frame */
	size_t payload; /* payload bytes of all frames together */
	size_t frames;
	uint16_t id; /* IPv4 identification of the last frame */
	uint8_t psh; /* PSH flag of the last frame */
	bool partial; /* the first frame has a partial checksum */
	struct virtio_net_hdr header;
	uint8_t headers[HEADER_MAX];
	/*
	 * parts of the super-frame: virtio header, protocol headers, payloads
	 */
	struct iovec iov[IOV_HEADERS + COALESCE_FRAMES];
};

struct coalesce {
	struct coalesce_conf conf;
	size_t used; /* number of flows that hold frames */
	/*
	 * if no flow is free, the frames of active[victim % FLOWS] are written
	 * out, so that this flow becomes free
	 */
	size_t victim;
	/* flows that hold frames, then those that are free */
	struct flow *active[FLOWS];
	struct flow flows[FLOWS];
};

/* A frame that may join a flow. */
struct candidate {
	const uint8_t *data;
	size_t len;
	struct inet inet;
	uint64_t key;
	bool partial; /* the checksum is partial */
};

static void flow_add(struct flow *, const struct candidate *);

struct coalesce *
coalesce_new(const struct coalesce_conf *conf)
{
	struct coalesce *coalesce = calloc(1, sizeof(*coalesce));

	if (coalesce == NULL)
		return NULL;
	coalesce->conf = *conf;
	for (size_t i = 0; i < FLOWS; i++)
		coalesce->active[i] = &coalesce->flows[i];
	return coalesce;
}

void
coalesce_free(struct coalesce *coalesce)
{
	free(coalesce);
}

static uint64_t
mix(uint64_t key, const uint8_t *data, size_t len)
{
	uint32_t word;

	for (size_t i = 0; i + sizeof(word) <= len; i += sizeof(word)) {
		memcpy(&word, data + i, sizeof(word));
		key = (key ^ word) * UINT64_C(0x9e3779b97f4a7c15);
	}
	return key;
}

/*
 * Hashes the frame's addresses and ports. To save time, flow_same() compares
 * the addresses and ports themselves only if the hashes are equal.
 */
static uint64_t
flow_key(const struct candidate *c)
{
	const uint8_t *ip = c->data + c->inet.ip;
	uint64_t key = c->inet.protocol;

	if (c->inet.ipv6)
		key = mix(key, ip + INET_IPV6_SOURCE, INET_IPV6_ADDRS);
	else
		key = mix(key, ip + INET_IPV4_SOURCE, INET_IPV4_ADDRS);
	return mix(key, c->data + c->inet.transport, INET_PORTS);
}

static size_t
candidate_payload(const struct candidate *c)
{
	return c->len - c->inet.payload;
}

/*
 * Finds the TCP or UDP flow of a frame. Returns false if frames of that kind
 * are never joined. If it returns true, candidate_is_joinable() must still
 * check whether this frame can be joined.
 */
static bool
candidate_parse(const struct coalesce *coalesce, struct candidate *c)
{
	if (!inet_find_whole(c->data, c->len, &c->inet))
		return false;
	if (!(c->inet.protocol == INET_TCP && coalesce->conf.tcp) &&
	    !(c->inet.protocol == INET_UDP && coalesce->conf.udp))
		return false;
	if (!inet_find_payload(c->data, c->len, &c->inet))
		return false;
	c->key = flow_key(c);
	return true;
}

/*
 * Returns true if the frame may be part of a super-frame. Its checksums must be
 * right, because the kernel does not verify those of a super-frame.
 */
static bool
candidate_is_joinable(const struct candidate *c)
{
	const struct inet *inet = &c->inet;
	const uint8_t *ip = c->data + inet->ip;
	const uint8_t *transport = c->data + inet->transport;
	size_t len = c->len - inet->transport;
	uint64_t sum;

	if (candidate_payload(c) == 0)
		return false;
	if (inet->protocol == INET_TCP) {
		if ((transport[INET_TCP_FLAGS] & ~INET_PSH) != INET_ACK)
			return false;
	} else if (be16dec(transport + INET_UDP_LEN) != len ||
	    be16dec(transport + INET_UDP_CHECKSUM) == 0) {
		return false;
	}
	if (!inet->ipv6 &&
	    checksum_fold(checksum_words(ip, INET_IPV4)) != 0xffff)
		return false;
	if (c->partial)
		return true;
	sum = checksum_pseudo(ip, inet->ipv6, inet->protocol, len);
	return checksum_fold(checksum_add(sum, transport, len)) == 0xffff;
}

/* Returns true if no frame may follow this one in its super-frame. */
static bool
candidate_ends(const struct candidate *c, const struct flow *flow)
{
	if (candidate_payload(c) < flow->size ||
	    flow->frames == COALESCE_FRAMES)
		return true;
	return c->inet.protocol == INET_TCP &&
	    (c->data[c->inet.transport + INET_TCP_FLAGS] & INET_PSH) != 0;
}

/*
 * Flows.
 */

/* Returns true if two headers agree in len bytes from the offset "at". */
static inline bool
same_field(const uint8_t *a, const uint8_t *b, size_t at, size_t len)
{
	return memcmp(a + at, b + at, len) == 0;
}

static bool
flow_same_hosts(
    const struct flow *flow, const uint8_t *data, const struct inet *inet)
{
	const uint8_t *ip = data + ETHERNET, *first = flow->first + ETHERNET;

	if (flow->inet.ipv6 != inet->ipv6)
		return false;
	if (inet->ipv6)
		return same_field(first, ip, INET_IPV6_SOURCE, INET_IPV6_ADDRS);
	return same_field(first, ip, INET_IPV4_SOURCE, INET_IPV4_ADDRS);
}

static bool
flow_same(const struct flow *flow, const struct candidate *c)
{
	return flow->key == c->key && flow->inet.protocol == c->inet.protocol &&
	    flow_same_hosts(flow, c->data, &c->inet) &&
	    same_field(flow->first, c->data, c->inet.transport, INET_PORTS);
}

/*
 * Compares TOS, TTL and the fragment field. Without DF, the identification must
 * also follow that of the flow's last frame.
 */
static bool
flow_continues_ipv4(const struct flow *flow, const uint8_t *ip)
{
	const uint8_t *first = flow->first + ETHERNET;
	uint16_t next_id = (uint16_t)(flow->id + 1);
	bool df = (be16dec(ip + INET_IPV4_FLAGS) & IPV4_DF) != 0;

	return ip[INET_IPV4_TOS] == first[INET_IPV4_TOS] &&
	    ip[INET_IPV4_TTL] == first[INET_IPV4_TTL] &&
	    same_field(ip, first, INET_IPV4_FLAGS, sizeof(uint16_t)) &&
	    (df || be16dec(ip + INET_IPV4_ID) == next_id);
}

/* Compares traffic class, flow label and hop limit. */
static bool
flow_continues_ipv6(const struct flow *flow, const uint8_t *ip)
{
	const uint8_t *first = flow->first + ETHERNET;

	return same_field(ip, first, 0, sizeof(uint32_t)) &&
	    ip[INET_IPV6_HOPS] == first[INET_IPV6_HOPS];
}

static bool
flow_continues_tcp(const struct flow *flow, const struct candidate *c)
{
	const uint8_t *tcp = c->data + c->inet.transport;
	const uint8_t *first = flow->first + c->inet.transport;
	size_t header_len = (size_t)(c->inet.payload - c->inet.transport);
	uint32_t seq = be32dec(first + INET_TCP_SEQ) + (uint32_t)flow->payload;

	/*
	 * Compare acknowledgement, header length, window, urgent pointer and
	 * options.
	 */
	return be32dec(tcp + INET_TCP_SEQ) == seq &&
	    same_field(
		tcp, first, INET_TCP_ACK, INET_TCP_FLAGS - INET_TCP_ACK) &&
	    same_field(tcp, first, INET_TCP_WINDOW, sizeof(uint16_t)) &&
	    same_field(
		tcp, first, INET_TCP_URGENT, header_len - INET_TCP_URGENT);
}

/*
 * Returns true if the frame may be added to the flow's super-frame: the kernel
 * must be able to cut the super-frame into the same frames again.
 */
static bool
flow_continues(const struct flow *flow, const struct candidate *c)
{
	const uint8_t *ip = c->data + ETHERNET;
	size_t payload = candidate_payload(c);
	size_t joined_len =
	    c->inet.payload - ETHERNET + flow->payload + payload;

	if (payload > flow->size || joined_len > PACKET_MAX)
		return false;
	if (flow->inet.payload != c->inet.payload ||
	    memcmp(flow->first, c->data, MACS_LEN) != 0)
		return false;
	if (c->inet.ipv6 && !flow_continues_ipv6(flow, ip))
		return false;
	if (!c->inet.ipv6 && !flow_continues_ipv4(flow, ip))
		return false;
	return c->inet.protocol != INET_TCP || flow_continues_tcp(flow, c);
}

static void
flow_start(struct flow *flow, const struct candidate *c)
{
	flow->first = c->data;
	flow->inet = c->inet;
	flow->key = c->key;
	flow->partial = c->partial;
	flow->size = candidate_payload(c);
	flow->payload = 0;
	flow->frames = 0;
	flow_add(flow, c);
}

static void
flow_add(struct flow *flow, const struct candidate *c)
{
	size_t payload = candidate_payload(c);

	/* The frame is never written to, but struct iovec has no const. */
	flow->iov[IOV_HEADERS + flow->frames] = (struct iovec){
	    (uint8_t *)(uintptr_t)c->data + c->inet.payload, payload};
	flow->frames++;
	flow->payload += payload;
	flow->id = be16dec(c->data + ETHERNET + INET_IPV4_ID);
	if (c->inet.protocol == INET_TCP)
		flow->psh =
		    c->data[c->inet.transport + INET_TCP_FLAGS] & INET_PSH;
}

/* Returns a virtio header that makes the kernel complete the checksum. */
static struct virtio_net_hdr
partial_csum_header(const struct inet *inet)
{
	return (struct virtio_net_hdr){.flags = VIRTIO_NET_HDR_F_NEEDS_CSUM,
	    .csum_start = inet->transport,
	    .csum_offset = (uint16_t)inet_checksum_offset(inet)};
}

/*
 * Writes the headers of the super-frame, and the virtio header that tells the
 * kernel how to cut it.
 */
static void
flow_build_headers(struct flow *flow)
{
	const struct inet *inet = &flow->inet;
	uint8_t *transport = flow->headers + inet->transport;
	size_t len = (size_t)(inet->payload - inet->transport) + flow->payload;
	bool tcp = inet->protocol == INET_TCP;

	memset(&flow->header, 0, sizeof(flow->header));
	memcpy(flow->headers, flow->first, inet->payload);
	if (flow->frames > 1 || flow->partial)
		flow->header = partial_csum_header(inet);
	if (flow->frames == 1)
		return;
	if (!tcp)
		flow->header.gso_type = VIRTIO_NET_HDR_GSO_UDP_L4;
	else if (inet->ipv6)
		flow->header.gso_type = VIRTIO_NET_HDR_GSO_TCPV6;
	else
		flow->header.gso_type = VIRTIO_NET_HDR_GSO_TCPV4;
	flow->header.hdr_len = inet->payload;
	flow->header.gso_size = (uint16_t)flow->size;
	inet_put_length(flow->headers, inet, len);
	if (tcp)
		transport[INET_TCP_FLAGS] |= flow->psh;
	else
		be16enc(transport + INET_UDP_LEN, len);
	csum_partial_put(flow->headers, inet->transport + len, inet);
}

/*
 * Finding and writing flows.
 */

/* Returns the index of the frame's flow, or coalesce->used if there is none. */
static size_t
coalesce_find(const struct coalesce *coalesce, const struct candidate *c)
{
	size_t i = 0;

	while (i < coalesce->used && !flow_same(coalesce->active[i], c))
		i++;
	return i;
}

static void
coalesce_write_one(struct coalesce *coalesce, const struct candidate *c)
{
	struct virtio_net_hdr header = {0};
	struct iovec iov[2] = {
	    {&header, sizeof(header)}, {(uint8_t *)(uintptr_t)c->data, c->len}};

	if (c->partial)
		header = partial_csum_header(&c->inet);
	coalesce->conf.write(coalesce->conf.arg, iov, 2, 1);
}

static void
coalesce_write_flow(struct coalesce *coalesce, size_t i)
{
	struct flow *flow = coalesce->active[i];

	flow_build_headers(flow);
	flow->iov[0] = (struct iovec){&flow->header, sizeof(flow->header)};
	flow->iov[1] = (struct iovec){flow->headers, flow->inet.payload};
	coalesce->conf.write(coalesce->conf.arg, flow->iov,
	    IOV_HEADERS + (int)flow->frames, flow->frames);
	coalesce->active[i] = coalesce->active[--coalesce->used];
	coalesce->active[coalesce->used] = flow;
}

/*
 * If the frame is a fragment or a packet with padding, candidate_parse() does
 * not find its flow, so the frame may belong to any flow between its two hosts.
 * Writes the frames that are held for all these flows. Call this before writing
 * the frame itself, so that the frames of its flow stay in order.
 */
static void
coalesce_write_hosts(struct coalesce *coalesce, const uint8_t *data, size_t len)
{
	struct inet inet;
	bool whole;

	if (!inet_find_ip(data, len, &inet) || inet.ip != ETHERNET)
		return;
	whole = inet_find_whole(data, len, &inet);
	if (whole && !(inet.ipv6 && inet.protocol == IPV6_FRAGMENT))
		return;
	for (size_t i = coalesce->used; i > 0; i--)
		if (flow_same_hosts(coalesce->active[i - 1], data, &inet))
			coalesce_write_flow(coalesce, i - 1);
}

static void
coalesce_begin(struct coalesce *coalesce, const struct candidate *c)
{
	if (coalesce->used == FLOWS)
		coalesce_write_flow(coalesce, coalesce->victim++ % FLOWS);
	flow_start(coalesce->active[coalesce->used++], c);
	if (candidate_ends(c, coalesce->active[coalesce->used - 1]))
		coalesce_write_flow(coalesce, coalesce->used - 1);
}

void
coalesce_put(
    struct coalesce *coalesce, const uint8_t *data, size_t len, bool partial)
{
	struct candidate c = {.data = data, .len = len};
	bool joins, known;
	size_t i;

	if (!candidate_parse(coalesce, &c)) {
		coalesce_write_hosts(coalesce, data, len);
		coalesce_write_one(coalesce, &c);
		return;
	}
	c.partial = partial && csum_partial_is(data, len, &c.inet);
	joins = candidate_is_joinable(&c);
	i = coalesce_find(coalesce, &c);
	known = i < coalesce->used;
	if (known && joins && flow_continues(coalesce->active[i], &c)) {
		flow_add(coalesce->active[i], &c);
		if (candidate_ends(&c, coalesce->active[i]))
			coalesce_write_flow(coalesce, i);
		return;
	}
	if (known)
		coalesce_write_flow(coalesce, i);
	if (joins)
		coalesce_begin(coalesce, &c);
	else
		coalesce_write_one(coalesce, &c);
}

void
coalesce_flush(struct coalesce *coalesce)
{
	while (coalesce->used != 0)
		coalesce_write_flow(coalesce, coalesce->used - 1);
}
