/* Cuts the TAP's super-frames into frames; see segment.h. */
#include "weaved/engine/frame/segment.h"

#include <arpa/inet.h>
#include <string.h>

#include "weaved/engine/frame/checksum.h"

#ifndef VIRTIO_NET_HDR_GSO_UDP_L4
#define VIRTIO_NET_HDR_GSO_UDP_L4 5 /* since Linux 6.2 */
#endif

#define FRAME_MAX 65535
/*
 * Maximum number of frames that one super-frame is cut into. A pod that can
 * write raw frames could ask for 60,000 segments of one byte, which would delay
 * everybody else. TCP needs fewer than 2000.
 */
#define SEGMENTS_MAX 2048
/* Longest IP header with its extensions, bytes; longer ones are refused. */
#define IP_HEADER_MAX 256

bool
segment_wanted(const struct virtio_net_hdr *header)
{
	return header->gso_type != VIRTIO_NET_HDR_GSO_NONE;
}

/*
 * Sets inet->protocol from the segmentation type. Returns false if the type
 * does not fit the IP header that was found.
 */
static bool
segment_set_protocol(struct inet *inet, uint8_t type)
{
	switch (type & ~VIRTIO_NET_HDR_GSO_ECN) {
	case VIRTIO_NET_HDR_GSO_TCPV4:
		inet->protocol = INET_TCP;
		return !inet->ipv6;
	case VIRTIO_NET_HDR_GSO_TCPV6:
		inet->protocol = INET_TCP;
		return inet->ipv6;
	case VIRTIO_NET_HDR_GSO_UDP_L4:
		inet->protocol = INET_UDP;
		return true;
	default:
		return false;
	}
}

/* Sums the fields of the IPv4 header that are the same in all frames. */
static uint64_t
common_ipv4_sum(const struct segments *segments)
{
	const struct inet *inet = &segments->inet;
	const uint8_t *ip = segments->data + inet->ip;
	struct ip header;

	memcpy(&header, ip, sizeof(header));
	header.ip_len = header.ip_id = header.ip_sum = 0;
	return checksum_add(checksum_words((uint8_t *)&header, INET_IPV4),
	    ip + INET_IPV4, (size_t)(inet->transport - inet->ip) - INET_IPV4);
}

/*
 * Sums the pseudo header without its length. If the IP header has options or
 * extension headers, its destination may be only the next hop. In that case the
 * sum comes from the checksum field, where the kernel put it, because only the
 * kernel knows the final destination.
 */
static uint64_t
common_pseudo_sum(const struct segments *segments)
{
	const struct inet *inet = &segments->inet;
	const uint8_t *transport = segments->data + inet->transport;
	size_t len = segments->len - inet->transport;
	uint16_t sum;

	if (inet->transport == inet->ip + (inet->ipv6 ? INET_IPV6 : INET_IPV4))
		return checksum_pseudo(
		    segments->data + inet->ip, inet->ipv6, inet->protocol, 0);
	memcpy(&sum, transport + inet_checksum_offset(inet), sizeof(sum));
	return (uint64_t)sum + (uint16_t)~htons((uint16_t)len);
}

/* Returns true if the IP header, with its extensions, may end at "at". */
static bool
may_start_transport(const uint8_t *data, const struct inet *inet, size_t at)
{
	size_t ip = inet->ip;
	size_t shortest = inet->ipv6 ? INET_IPV6 : INET_IPV4;

	if (at < ip + shortest || at > ip + IP_HEADER_MAX)
		return false;
	return inet->ipv6 || at == ip + (size_t)(data[ip] & 0x0f) * 4;
}

bool
segment_init(struct segments *segments, const uint8_t *data, size_t len,
    const struct virtio_net_hdr *header)
{
	struct inet *inet = &segments->inet;

	segments->data = data;
	segments->len = len;
	segments->size = header->gso_size;
	if (!inet_find_ip(data, len, inet) ||
	    !segment_set_protocol(inet, header->gso_type) ||
	    segments->size == 0 ||
	    (header->flags & VIRTIO_NET_HDR_F_NEEDS_CSUM) == 0)
		return false;
	if (!may_start_transport(data, inet, header->csum_start))
		return false;
	inet->transport = header->csum_start;
	if (!inet_find_payload(data, len, inet) ||
	    inet->payload + segments->size > FRAME_MAX ||
	    segment_count(segments) > SEGMENTS_MAX)
		return false;
	segments->ipv4_sum = inet->ipv6 ? 0 : common_ipv4_sum(segments);
	segments->pseudo_sum = common_pseudo_sum(segments);
	return true;
}

size_t
segment_count(const struct segments *segments)
{
	size_t payload = segments->len - segments->inet.payload;

	return payload == 0 ? 1
			    : (payload + segments->size - 1) / segments->size;
}

size_t
segment_len(const struct segments *segments, size_t i)
{
	size_t start = segments->inet.payload + i * segments->size;
	size_t left = segments->len - start;

	return segments->inet.payload +
	    (left < segments->size ? left : segments->size);
}

size_t
segment_total(const struct segments *segments)
{
	return segments->len +
	    (segment_count(segments) - 1) * segments->inet.payload;
}

/*
 * The next functions read the super-frame, and not their copy of its headers.
 * Reading bytes that were just written in other pieces stalls the CPU.
 */

/* Sets the fields that differ in frame i, whose IP packet has len bytes. */
static void
segment_ipv4(const struct segments *segments, size_t i, size_t len, uint8_t *ip)
{
	const uint8_t *first = segments->data + segments->inet.ip;
	uint16_t id =
	    (uint16_t)(be16dec(first + offsetof(struct ip, ip_id)) + i);

	be16enc(ip + offsetof(struct ip, ip_len), len);
	be16enc(ip + offsetof(struct ip, ip_id), id);
	checksum_put(ip + offsetof(struct ip, ip_sum),
	    segments->ipv4_sum + htons((uint16_t)len) + htons(id), false);
}

/*
 * Sets the sequence number of frame i. Only the last frame keeps FIN and PSH,
 * and only the first one CWR.
 */
static void
segment_tcp(const struct segments *segments, size_t i, uint8_t *tcp)
{
	const uint8_t *first = segments->data + segments->inet.transport;
	uint8_t flags = first[INET_TCP_FLAGS];

	if (segments->inet.payload + (i + 1) * segments->size < segments->len)
		flags &= (uint8_t)~(INET_FIN | INET_PSH);
	if (i != 0)
		flags &= (uint8_t)~INET_CWR;
	tcp[INET_TCP_FLAGS] = flags;
	be32enc(tcp + INET_TCP_SEQ,
	    be32dec(first + INET_TCP_SEQ) + (uint32_t)(i * segments->size));
}

const uint8_t *
segment_write_headers(const struct segments *segments, size_t i, uint8_t *out)
{
	const struct inet *inet = &segments->inet;
	size_t len = segment_len(segments, i);
	uint8_t *transport = out + inet->transport;
	uint16_t transport_len = (uint16_t)(len - inet->transport);
	uint16_t sum =
	    checksum_fold(segments->pseudo_sum + htons(transport_len));

	memcpy(out, segments->data, inet->payload);
	if (inet->ipv6)
		inet_put_length(out, inet, transport_len);
	else
		segment_ipv4(segments, i, len - inet->ip, out + inet->ip);
	if (inet->protocol == INET_TCP)
		segment_tcp(segments, i, transport);
	else
		be16enc(transport + INET_UDP_LEN, transport_len);
	memcpy(transport + inet_checksum_offset(inet), &sum, sizeof(sum));
	return segments->data + inet->payload + i * segments->size;
}

void
segment_write(const struct segments *segments, size_t i, uint8_t *out)
{
	const struct inet *inet = &segments->inet;
	uint8_t *transport = out + inet->transport;
	const uint8_t *payload = segment_write_headers(segments, i, out);
	uint64_t sum = checksum_copy(0, out + inet->payload, payload,
	    segment_len(segments, i) - inet->payload);

	sum = checksum_add(
	    sum, transport, (size_t)(inet->payload - inet->transport));
	checksum_put(transport + inet_checksum_offset(inet), sum,
	    inet->protocol == INET_UDP);
}

bool
segment_complete_csum(
    uint8_t *data, size_t len, const struct virtio_net_hdr *header)
{
	size_t start = header->csum_start;
	size_t at = start + header->csum_offset;

	if ((header->flags & VIRTIO_NET_HDR_F_NEEDS_CSUM) == 0)
		return true;
	if (start > len || at + 2 > len)
		return false;
	/* The checksum field already contains the sum of the pseudo header. */
	checksum_put(data + at, checksum_add(0, data + start, len - start),
	    header->csum_offset == INET_UDP_CHECKSUM);
	return true;
}
