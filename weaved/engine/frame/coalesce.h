/*
 * Joins frames for the TAP: consecutive frames of a TCP or UDP flow become one
 * super-frame with a virtio header, so that the bridge and the pod handle one
 * frame instead of many. Frames are joined only if the kernel would cut the
 * super-frame into exactly the same frames again: same addresses, ports, TOS,
 * TTL, flags and TCP options, no gap in the sequence, and equal lengths, except
 * that the last frame may be shorter. Their checksums must be right or partial,
 * because the kernel does not verify them afterwards.
 *
 * The order within a flow is kept. Joined frames stay in the caller's buffers
 * until coalesce_flush().
 */
#ifndef ENGINE_FRAME_COALESCE_H
#define ENGINE_FRAME_COALESCE_H

#include <sys/uio.h>

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/*
 * Maximum number of frames in a super-frame. For UDP, some kernels accept no
 * more than this.
 */
#define COALESCE_FRAMES 64

struct coalesce;

struct coalesce_conf {
	bool tcp;
	bool udp;
	/*
	 * Writes a single frame, or a super-frame made of several. "frames" is
	 * the number of frames in the super-frame, or 1 for a single frame.
	 * iov[0] is a struct virtio_net_hdr.
	 */
	void (*write)(
	    void *arg, const struct iovec *iov, int count, size_t frames);
	void *arg;
};

/* Returns NULL if out of memory. */
struct coalesce *coalesce_new(const struct coalesce_conf *conf);
/* Drops all frames that were not flushed. coalesce may be NULL. */
void coalesce_free(struct coalesce *coalesce);

/*
 * Adds a frame. "partial" is true if the frame may have a partial checksum
 * (csum_partial.h); this needs conf.tcp. The caller must keep data unchanged
 * until coalesce_flush().
 */
void coalesce_put(
    struct coalesce *coalesce, const uint8_t *data, size_t len, bool partial);
/* Writes all frames that wait. */
void coalesce_flush(struct coalesce *coalesce);

#endif
