/*
 * A lane forwards frames in one thread, with descriptors, buffers and queues of
 * its own. It takes the lock to learn where frames go, and with which keys.
 * With several lanes, the slow work is deferred until the lock is released:
 * encrypting, sending, and writing to the TAP. This file takes and releases the
 * lock, and handles frames from the TAP.
 *
 * lane_tap_readable() moves frames from the TAP into the fair queue lane->local
 * (read_tap()), and forwards one batch of them (serve_local()).
 */
#include "weaved/engine/overlay/overlay_internal.h"

#include <sodium.h>
#include <stdlib.h>
#include <unistd.h>

#include "common/clock.h"
#include "weaved/engine/frame/segment.h"
#include "weaved/ipc/offload.h"
#include "weaved/privsep/lock.h"

#define PACKETS 384
/*
 * How many frames can wait in the queues (fq.h). Short frames from the TAP
 * are copied (LOCAL_COPIES), long ones stay in the packet buffers into which
 * they were read (LOCAL_PARTS). Received frames, which wait for the TAP, also
 * stay in their packet buffers (REMOTE_PARTS).
 */
#define LOCAL_COPIES 4096
#define LOCAL_PARTS 96
#define REMOTE_PARTS 4096
/*
 * Nothing is read from the TAP while fewer buffers than this are free. Without
 * a buffer, no frame could be sent, not even one that waits in another buffer.
 */
#define PACKETS_LOCAL_LOW 32
#define TAP_BATCH 100 /* frames per batch (protocol-weave.md 7.6) */
/*
 * Low-latency batch size. Replaces LANE_BATCH_BYTES while short frames of a
 * slow flow overtake other frames, and for LOW_LATENCY_TIME ms afterwards, so
 * that these short frames wait less.
 */
#define BATCH_BYTES_LOW_LATENCY (32 * 1024)
#define LOW_LATENCY_TIME 100
#define TAP_READS 256
#define TAP_READ_BYTES (1024 * 1024)

/* Returns false if out of memory; lane_free() then frees what was made. */
static bool
make_queues(
    struct lane *lane, const struct coalesce_conf *joining, uint64_t seed)
{
	lane->pool = packet_pool_new(PACKETS);
	if (lane->pool == NULL)
		return false;
	lane->local = fq_new(lane->pool, LOCAL_COPIES, LOCAL_PARTS, seed);
	if (lane->local == NULL)
		return false;
	lane->remote = fq_new(lane->pool, 0, REMOTE_PARTS, seed);
	if (lane->remote == NULL)
		return false;
	lane->backlog = backlog_new();
	if (lane->backlog == NULL)
		return false;
	lane->coalesce = coalesce_new(joining);
	return lane->coalesce != NULL;
}

struct lane *
lane_new(struct overlay *overlay, unsigned number)
{
	struct lane *lane = calloc(1, sizeof(*lane));
	uint32_t offloads = overlay->conf.offloads;
	bool header = (offloads & OFFLOAD_TAP) != 0;
	bool coalesce = header && (offloads & OFFLOAD_COALESCE) != 0;
	struct coalesce_conf joining = {.tcp = coalesce,
	    .udp = coalesce && (offloads & OFFLOAD_TAP_UDP) != 0,
	    .write = lane_write,
	    .arg = lane};
	uint64_t seed;

	if (lane == NULL)
		return NULL;
	lane->overlay = overlay;
	lane->number = number;
	lane->port = overlay->conf.port;
	lane->tap = lane->tap_out = (struct tap){-1, header};
	for (int i = 0; i < LANE_SOCKETS; i++)
		overlay_socket_init(&lane->sockets[i], (enum lane_fd)i);
	randombytes_buf(&seed, sizeof(seed));
	if (!make_queues(lane, &joining, seed)) {
		lane_free(lane);
		return NULL;
	}
	for (int i = 0; i < OVERLAY_PACKETS_IN; i++)
		lane->in[i] = packet_get(lane->pool);
	lane->rx_budget = OVERLAY_PACKETS_IN;
	lane->reading = packet_get(lane->pool);
	return lane;
}

void
lane_free(struct lane *lane)
{
	if (lane == NULL)
		return;
	for (int i = 0; i < LANE_SOCKETS; i++)
		overlay_socket_close(lane, &lane->sockets[i]);
	if (lane->tap.fd != -1)
		close(lane->tap.fd);
	if (lane->tap_out.fd != -1)
		close(lane->tap_out.fd);
	coalesce_free(lane->coalesce);
	backlog_free(lane->backlog);
	fq_free(lane->local);
	fq_free(lane->remote);
	packet_pool_free(lane->pool);
	free(lane);
}

bool
lane_has_work(const struct lane *lane)
{
	return !fq_empty(lane->local) || !fq_empty(lane->remote) || lane->retry;
}

/*
 * The lock. A single lane needs none, and defers nothing.
 */

/* Takes the lock. Returns the present time, because the wait may be long. */
uint64_t
lane_lock(struct lane *lane, uint64_t now)
{
	struct overlay *overlay = lane->overlay;

	if (overlay->conf.threads == 0)
		return now;
	lock_take();
	overlay->lane = lane;
	overlay->pool = lane->pool;
	lane->deferring = true;
	return clock_ms(CLOCK_MONOTONIC);
}

/*
 * Releases the lock. No connection may keep a half-filled packet, because the
 * packet belongs to this lane's pool.
 */
static void
end_batch_and_release(struct lane *lane, uint64_t now)
{
	struct overlay *overlay = lane->overlay;

	overlay_end_batch(overlay, now);
	/*
	 * Wake the engine's thread if we have left it work, or an earlier
	 * timer.
	 */
	if (lane->number != 0 &&
	    (overlay->due < overlay->promised || lock_calls_pending() ||
		overlay->ops->urgent(overlay->mesh)))
		overlay->ops->wake(overlay->mesh, 0);
	lane->deferring = false;
	overlay->lane = overlay->lanes[0];
	overlay->pool = overlay->lane->pool;
	lock_release();
}

/*
 * Releases the lock, and does the deferred work: first the frames for the TAP,
 * then the packets for peers. Takes the lock once more to count these packets,
 * and to retry or queue those that were not sent.
 */
void
lane_unlock(struct lane *lane, uint64_t now)
{
	if (lane->overlay->conf.threads == 0)
		return;
	end_batch_and_release(lane, now);
	lane_inject_deferred(lane);
	if (lane->noutgoing == 0)
		return;
	overlay_socket_send_deferred(lane);
	now = lane_lock(lane, now);
	lane->deferring = false;
	overlay_socket_finish(lane, now);
	end_batch_and_release(lane, now);
}

/*
 * Frames from the TAP.
 */

/*
 * Handles a frame from the TAP. Returns how many bytes were made of it: a
 * super-frame is cut into frames that each have their own headers, and a
 * flooded frame is copied for several neighbours.
 */
static size_t
handle_local(struct overlay *overlay, struct fq_frame *local, uint64_t now)
{
	const struct virtio_net_hdr *header = &local->header;
	struct frame frame = {.data = local->data, .len = local->len};
	size_t bytes = local->len;
	struct segments segments;
	bool good;

	if (segment_wanted(header)) {
		good = segment_init(&segments, local->data, local->len, header);
		if (good)
			bytes = segment_total(&segments);
		frame.segments = &segments;
	} else {
		good = segment_complete_csum(local->data, local->len, header);
	}
	if (!good) {
		overlay_drop(overlay, DROP_LOCAL_BAD);
		return bytes;
	}
	if (overlay_catch_loop(overlay, &frame, now)) {
		overlay_drop(overlay, DROP_LOCAL_MESH);
		return bytes;
	}
	frame_decode(&frame);
	overlay->forward.copies = 0;
	forward_local(&overlay->forward, &frame, now);
	return bytes * (1 + overlay->forward.copies);
}

/*
 * Drains the TAP, because fair queueing works only on frames that are in
 * lane->local. An idle lane reads only one frame. Returns the number of bytes
 * read.
 */
static size_t
read_tap(struct lane *lane)
{
	struct virtio_net_hdr header;
	uint64_t dropped = 0;
	size_t bytes = 0;
	int result = 0;

	for (int i = 0; i < TAP_READS && bytes < TAP_READ_BYTES &&
	    packet_pool_left(lane->pool) >= PACKETS_LOCAL_LOW;
	    i++) {
		if (lane->reading == NULL)
			lane->reading = packet_get(lane->pool);
		if (lane->reading == NULL)
			break;
		result = tap_read(&lane->tap, lane->reading, &header);
		if (result != 1)
			break;
		bytes += lane->reading->len;
		lane->reading =
		    fq_put(lane->local, lane->reading, &header, &dropped);
		if (lane->idle)
			break;
	}
	if (dropped != 0)
		lane->drop[DROP_LOCAL_FULL] += dropped;
	if (result == -1)
		lane->drop[DROP_TAP_ERROR]++;
	return bytes;
}

/* Forwards the backlog if that is due, and then one batch of lane->local. */
static void
serve_local(struct lane *lane, uint64_t now)
{
	bool low_latency = now < lane->low_latency_until;
	size_t most = low_latency ? BATCH_BYTES_LOW_LATENCY : LANE_BATCH_BYTES;
	size_t bytes = 0, made;
	struct fq_frame frame;

	now = lane_lock(lane, now);
	if (lane->retry)
		overlay_backlog_retry(lane, now);
	for (int i = 0;
	    i < TAP_BATCH && bytes < most && fq_next(lane->local, &frame);
	    i++) {
		if (frame.overtakes)
			lane->low_latency_until = now + LOW_LATENCY_TIME;
		lane->tap_frames_in++;
		made = handle_local(lane->overlay, &frame, now);
		fq_charge(lane->local, made - frame.len);
		bytes += made;
	}
	overlay_end_batch(lane->overlay, now);
	lane_unlock(lane, now);
	/* Encryption reads the frames, so release them afterwards. */
	fq_done(lane->local);
}

size_t
lane_tap_readable(struct lane *lane, uint64_t now)
{
	size_t bytes = read_tap(lane);

	if (!fq_empty(lane->local) || lane->retry)
		serve_local(lane, now);
	return bytes;
}
