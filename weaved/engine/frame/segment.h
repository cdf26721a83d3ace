/*
 * Cuts up the super-frames of the TAP. For segmentation offload of TCP and UDP,
 * the kernel hands over one set of headers, followed by the payload of many
 * frames. It also leaves checksums for the device to complete.
 *
 * The frames written are those that the kernel would have made itself: IPv4
 * identification and TCP sequence number count up, only the last frame has FIN
 * and PSH, only the first has CWR, and each frame has its own lengths and
 * checksums.
 */
#ifndef ENGINE_FRAME_SEGMENT_H
#define ENGINE_FRAME_SEGMENT_H

#include <linux/virtio_net.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "weaved/engine/frame/inet.h"

struct segments {
	const uint8_t *data; /* the super-frame, owned by the caller */
	size_t len;
	size_t size; /* payload bytes of each frame except the last */
	struct inet inet;
	/* The parts of the checksums that all frames have in common. */
	uint64_t ipv4_sum; /* header without length and identification */
	uint64_t pseudo_sum; /* pseudo header without length */
};

/* Returns true if the frame is a super-frame, which must be cut. */
bool segment_wanted(const struct virtio_net_hdr *header);
/*
 * Prepares to cut a super-frame. Returns false if "header" has values that the
 * kernel never writes, if it contradicts the super-frame, or if the cut would
 * result in thousands of frames or in frames longer than 65535 bytes.
 */
bool segment_init(struct segments *segments, const uint8_t *data, size_t len,
    const struct virtio_net_hdr *header);
/* Returns the number of frames, at least 1. */
size_t segment_count(const struct segments *segments);
/* Returns the length of frame i in bytes; i starts at 0. */
size_t segment_len(const struct segments *segments, size_t i);
/* Returns the length of all frames together. */
size_t segment_total(const struct segments *segments);
/* Writes frame i, which has segment_len() bytes. */
void segment_write(const struct segments *segments, size_t i, uint8_t *out);
/*
 * Writes only the headers of frame i, with a partial checksum (csum_partial.h).
 * Returns its payload, which is part of segments->data.
 */
const uint8_t *segment_write_headers(
    const struct segments *segments, size_t i, uint8_t *out);

/*
 * Completes the checksum if the header says that it is missing. Returns false,
 * and changes nothing, if the checksum field is outside the frame.
 */
bool segment_complete_csum(
    uint8_t *data, size_t len, const struct virtio_net_hdr *header);

#endif
