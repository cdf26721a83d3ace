/*
 * Fair queueing of frames, one queue per flow, as in RFC 8290 but without
 * CoDel. Flows are served round-robin, and a flow that sends less than its
 * share goes first, so that its frames need not wait for the whole window of
 * another flow. The order within a flow is kept. If there are too many frames,
 * the flow with the longest queue loses some.
 *
 * The overlay has one instance for frames from the TAP and one for frames to
 * the TAP.
 */
#ifndef ENGINE_FRAME_FQ_H
#define ENGINE_FRAME_FQ_H

#include <linux/virtio_net.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "weaved/engine/frame/packet.h"

/*
 * longest frame that is copied into a queue, bytes; a longer frame waits in the
 * packet buffer in which it arrived
 */
#define FQ_COPY_MAX 2048

struct fq;

struct fq_frame {
	struct virtio_net_hdr header;
	uint8_t *data;
	size_t len;
	/* The frame is short, and its flow has sent little of late. */
	bool overtakes;
	bool partial; /* as passed to fq_put_part(), otherwise false */
};

/*
 * A frame waits either as a copy or in the packet buffer in which it arrived.
 * At most "copies" frames wait as copies, and at most "parts" frames in packet
 * buffers. The pool must exist longer than the queues. "seed" decides which
 * flows share a queue.
 */
struct fq *fq_new(
    struct packet_pool *pool, size_t copies, size_t parts, uint64_t seed);
/* Does nothing if "fq" is NULL. */
void fq_free(struct fq *fq);

/*
 * Queues the frame that *packet contains. Returns a packet for the next frame:
 * the same one if the frame was copied, else a new one, or NULL if the pool has
 * none. If frames had to be dropped, adds their number to *dropped. Do not call
 * this between fq_next() and fq_done().
 */
struct packet *fq_put(struct fq *fq, struct packet *packet,
    const struct virtio_net_hdr *header, uint64_t *dropped);
/*
 * Queues the frame of len bytes that starts at packet->buf + at, and holds a
 * reference to packet. "partial" is true if the frame may have a partial
 * checksum (csum_partial.h). Returns false if the queues are full.
 */
bool fq_put_part(
    struct fq *fq, struct packet *packet, size_t at, size_t len, bool partial);
/*
 * Gets the next scheduled frame, valid until fq_done(). Returns false if no
 * frame waits.
 */
bool fq_next(struct fq *fq, struct fq_frame *frame);
/*
 * Call this before fq_done() if the frame that fq_next() returned has
 * caused additional work. The frame's flow is then treated as if it had sent
 * this many more bytes.
 */
void fq_charge(struct fq *fq, size_t bytes);
void fq_done(struct fq *fq);
bool fq_empty(const struct fq *fq);

#endif
