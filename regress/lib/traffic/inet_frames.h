/* Builds TCP and UDP frames for the tests of segmentation and coalescing. */
#ifndef LIB_TRAFFIC_INET_FRAMES_H
#define LIB_TRAFFIC_INET_FRAMES_H

#include <linux/virtio_net.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define INET_FRAME_MAX 65600

struct inet_frame {
	bool ipv6;
	bool udp;
	unsigned tags; /* number of VLAN tags */
	unsigned options; /* length of the TCP options, words of 4 bytes */
	uint16_t port; /* source port; tells flows apart */
	uint16_t id; /* IPv4 identification */
	uint16_t fragment; /* IPv4 flags and fragment offset */
	uint8_t flags; /* TCP flags */
	uint32_t seq;
	uint32_t ack;
	size_t payload; /* payload length, bytes */
	uint8_t seed;
};

/* Writes the frame with all checksums and returns its length. */
size_t inet_frame_make(
    uint8_t out[INET_FRAME_MAX], const struct inet_frame *frame);
/* Returns the length of all headers before the payload. */
size_t inet_frame_headers(const struct inet_frame *frame);
/*
 * Returns the virtio header that a kernel passes with this frame when the frame
 * is to be cut into segments of this size.
 */
struct virtio_net_hdr inet_frame_header(
    const struct inet_frame *frame, uint16_t size);
/*
 * Returns true if all lengths and checksums in the frame are right. The
 * checksums are computed in the simplest way, independently of the code under
 * test.
 */
bool inet_frame_valid(const uint8_t *data, size_t len);

#endif
