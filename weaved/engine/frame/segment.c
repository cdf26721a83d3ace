#include "weaved/engine/frame/segment.h"

#include <arpa/inet.h>
#include <string.h>

#include "weaved/engine/frame/checksum.h"
#include "weaved/engine/frame/csum_partial.h"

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

static bool segment_type(struct inet *, uint8_t);
static void segment_tcp(const struct segments *, size_t, uint8_t *);
static uint64_t segment_pseudo(
    const struct segments *, const uint8_t *, size_t);
static void segment_headers(const struct segments *, size_t, uint8_t *);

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
segment_type(struct inet *inet, uint8_t type)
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

bool
segment_init(struct segments *segments, const uint8_t *data, size_t len,
    const struct virtio_net_hdr *header)
{
	struct inet *inet = &segments->inet;
	size_t shortest;

	segments->data = data;
	segments->len = len;
	segments->size = header->gso_size;
	if (!inet_find_ip(data, len, inet) ||
	    !segment_type(inet, header->gso_type) || segments->size == 0 ||
	    (header->flags & VIRTIO_NET_HDR_F_NEEDS_CSUM) == 0)
		return false;
	shortest = inet->ip + (inet->ipv6 ? INET_IPV6 : INET_IPV4);
	if (header->csum_start < shortest ||
	    header->csum_start > inet->ip + IP_HEADER_MAX ||
	    (!inet->ipv6 &&
		header->csum_start !=
		    inet->ip + (size_t)(data[inet->ip] & 0x0f) * 4))
		return false;
	inet->transport = header->csum_start;
	return inet_find_payload(data, len, inet) &&
	    inet->payload + segments->size <= FRAME_MAX &&
	    segment_count(segments) <= SEGMENTS_MAX;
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

static void
segment_tcp(const struct segments *segments, size_t i, uint8_t *tcp)
{
	uint32_t seq = be32dec(tcp + 4) + (uint32_t)(i * segments->size);

	be32enc(tcp + 4, seq);
	if (segments->inet.payload + (i + 1) * segments->size < segments->len)
		tcp[13] &= (uint8_t)~(INET_FIN | INET_PSH);
	if (i != 0)
		tcp[13] &= (uint8_t)~INET_CWR;
}

/*
 * Returns the sum of the pseudo header for a frame of len bytes. If the IP
 * header has options or extension headers, its destination may be only the next
 * hop. In that case the sum comes from the checksum field, where the kernel put
 * it, because only the kernel knows the final destination.
 */
static uint64_t
segment_pseudo(const struct segments *segments, const uint8_t *ip, size_t len)
{
	const struct inet *inet = &segments->inet;
	const uint8_t *transport = segments->data + inet->transport;
	size_t whole = segments->len - inet->transport;
	uint16_t sum;

	if (inet->transport == inet->ip + (inet->ipv6 ? INET_IPV6 : INET_IPV4))
		return checksum_pseudo(ip, inet->ipv6, inet->protocol, len);
	memcpy(&sum, transport + inet_checksum_offset(inet), sizeof(sum));
	return (uint64_t)sum + (uint16_t)~htons((uint16_t)whole) +
	    htons((uint16_t)len);
}

/* Writes all headers of frame i, but leaves the checksum of TCP or UDP as 0. */
static void
segment_headers(const struct segments *segments, size_t i, uint8_t *out)
{
	const struct inet *inet = &segments->inet;
	uint8_t *ip = out + inet->ip, *transport = out + inet->transport;
	size_t len = segment_len(segments, i) - inet->transport;

	memcpy(out, segments->data, inet->payload);
	if (!inet->ipv6)
		be16enc(ip + 4, be16dec(ip + 4) + i);
	inet_put_length(out, inet, len);
	if (inet->protocol == INET_TCP)
		segment_tcp(segments, i, transport);
	else
		be16enc(transport + 4, len);
	memset(transport + inet_checksum_offset(inet), 0, 2);
}

void
segment_write(const struct segments *segments, size_t i, uint8_t *out)
{
	const struct inet *inet = &segments->inet;
	uint8_t *ip = out + inet->ip, *transport = out + inet->transport;
	uint8_t *checksum = transport + inet_checksum_offset(inet);
	size_t len = segment_len(segments, i) - inet->transport;
	size_t header = (size_t)(inet->payload - inet->transport);
	uint64_t sum;

	segment_headers(segments, i, out);
	sum =
	    checksum_add(segment_pseudo(segments, ip, len), transport, header);
	sum = checksum_copy(sum, out + inet->payload,
	    segments->data + inet->payload + i * segments->size, len - header);
	checksum_put(checksum, sum, inet->protocol == INET_UDP);
}

const uint8_t *
segment_write_headers(const struct segments *segments, size_t i, uint8_t *out)
{
	segment_headers(segments, i, out);
	csum_partial_put(out, segment_len(segments, i), &segments->inet);
	return segments->data + segments->inet.payload + i * segments->size;
}

bool
segment_complete(uint8_t *data, size_t len, const struct virtio_net_hdr *header)
{
	size_t start = header->csum_start;
	size_t at = start + header->csum_offset;

	if ((header->flags & VIRTIO_NET_HDR_F_NEEDS_CSUM) == 0)
		return true;
	if (start > len || at + 2 > len)
		return false;
	/* The checksum field already contains the sum of the pseudo header. */
	checksum_put(data + at, checksum_add(0, data + start, len - start),
	    header->csum_offset == 6);
	return true;
}
