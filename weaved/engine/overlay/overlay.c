#include "weaved/engine/overlay/overlay_internal.h"

#include <sodium.h>
#include <stdlib.h>
#include <unistd.h>

#include "weaved/shared/offload.h"
#include "weaved/engine/frame/segment.h"
#include "weaved/engine/overlay/udp.h"

#define MACS_MAX 16384
#define PACKETS 384
/*
 * How many frames can wait in the queues (fair.h). Short frames from the TAP
 * are copied (LOCAL_COPIES), long ones stay in the packet buffers into which
 * they were read (LOCAL_PARTS). Received frames, which wait for the TAP, also
 * stay in their packet buffers (REMOTE_PARTS), but PACKETS_REMOTE_LOW buffers
 * must remain free for other uses.
 */
#define LOCAL_COPIES 4096
#define LOCAL_PARTS 96
#define REMOTE_PARTS 4096
#define PACKETS_REMOTE_LOW 64
/*
 * Nothing is read from the TAP while fewer buffers than this are free. Without
 * a buffer, no frame could be sent, not even one that waits in another buffer.
 */
#define PACKETS_LOCAL_LOW 32
/*
 * Frames from the TAP are handled in turns. A turn ends after TAP_BATCH frames
 * (docs/protocol-weave.md 7.6) or TURN_BYTES bytes. It takes about a
 * millisecond, so that other flows do not wait long behind a fast one.
 */
#define TAP_BATCH 100
#define TURN_BYTES (1024 * 1024)
/*
 * Replaces TURN_BYTES while short frames of a slow flow overtake other frames,
 * and for BRISK_TIME ms afterwards, so that these short frames wait less.
 */
#define TURN_BYTES_BRISK (32 * 1024)
#define BRISK_TIME 100
#define TAP_READS 256
#define TAP_READ_BYTES (1024 * 1024)
#define REMOTE_BATCH 1024
/*
 * Number of received frames that are handled at once, as far as possible. If
 * each datagram contains one frame, there are never more.
 */
#define FRAMES_IN (OVERLAY_PACKETS_IN * PACKET_DATAGRAMS)
#define ERRORS_IN 32 /* errors after which we stop receiving for now */
#define SWEEP_INTERVAL 60000

static size_t overlay_local(struct overlay *, struct fair_frame *, uint64_t);
static void overlay_read_tap(struct overlay *);
static void overlay_serve_local(struct overlay *, uint64_t);
static void overlay_receive_batch(struct overlay *, uint64_t);
static void overlay_receive_one(
    struct overlay *, struct sleeve_datagram, uint64_t);
static void overlay_receive(
    struct overlay *, struct packet *, struct endpoint, uint64_t);
static bool overlay_receive_all(struct overlay *, size_t *, size_t *);
static void overlay_limit_packets(struct overlay *, size_t);
static void overlay_renew(struct overlay *, struct packet **);

/*
 * Creation and destruction.
 */

struct overlay *
overlay_new(const struct overlay_conf *conf, const struct overlay_ops *ops,
    struct mesh *mesh, uint64_t now)
{
	struct overlay *overlay = calloc(1, sizeof(*overlay));
	bool coalesce = (conf->offloads & OFFLOAD_COALESCE) != 0 &&
	    (conf->offloads & OFFLOAD_TAP) != 0;
	struct coalesce_conf joining = {.tcp = coalesce,
	    .udp = coalesce && (conf->offloads & OFFLOAD_TAP_UDP) != 0,
	    .write = overlay_write,
	    .arg = overlay};
	uint64_t seed;

	if (overlay == NULL)
		return NULL;
	overlay->conf = *conf;
	overlay->ops = ops;
	overlay->mesh = mesh;
	overlay->tap = (struct tap){-1, (conf->offloads & OFFLOAD_TAP) != 0};
	overlay->due = UINT64_MAX;
	overlay->sweep_due = now + SWEEP_INTERVAL;
	TAILQ_INIT(&overlay->touched);
	overlay_socket_init(&overlay->df);
	overlay_socket_init(&overlay->nodf);
	overlay->pool = packet_pool_new(PACKETS);
	overlay->macs = mactable_new(MACS_MAX);
	randombytes_buf(&seed, sizeof(seed));
	if (overlay->pool != NULL) {
		overlay->local =
		    fair_new(overlay->pool, LOCAL_COPIES, LOCAL_PARTS, seed);
		overlay->remote =
		    fair_new(overlay->pool, 0, REMOTE_PARTS, seed);
	}
	overlay->coalesce = coalesce_new(&joining);
	overlay->bench = bench_new(&overlay_bench_ops, overlay);
	if (overlay->pool == NULL || overlay->macs == NULL ||
	    overlay->local == NULL || overlay->remote == NULL ||
	    overlay->coalesce == NULL || overlay->bench == NULL) {
		overlay_free(overlay);
		return NULL;
	}
	for (int i = 0; i < OVERLAY_PACKETS_IN; i++)
		overlay->in[i] = packet_get(overlay->pool);
	overlay->most_in = OVERLAY_PACKETS_IN;
	overlay->reading = packet_get(overlay->pool);
	overlay->forward = (struct forward){.ours = conf->name,
	    .macs = overlay->macs,
	    .counters = &overlay->counters,
	    .ops = &overlay_forward_ops,
	    .arg = overlay};
	return overlay;
}

void
overlay_free(struct overlay *overlay)
{
	struct overlay_conn *conn;

	if (overlay == NULL)
		return;
	for (int i = 0; i < OVERLAY_BUCKETS; i++) {
		while ((conn = LIST_FIRST(&overlay->by_id[i])) != NULL)
			overlay_conn_free(conn);
	}
	overlay_socket_close(overlay, &overlay->df);
	overlay_socket_close(overlay, &overlay->nodf);
	if (overlay->tap.fd != -1)
		close(overlay->tap.fd);
	overlay_fast_free(overlay);
	coalesce_free(overlay->coalesce);
	bench_free(overlay->bench);
	mactable_free(overlay->macs);
	fair_free(overlay->local);
	fair_free(overlay->remote);
	packet_pool_free(overlay->pool);
	free(overlay);
}

void
overlay_set_udp(struct overlay *overlay, int df, int nodf)
{
	overlay_socket_close(overlay, &overlay->df);
	overlay_socket_close(overlay, &overlay->nodf);
	overlay->df.fd = df;
	overlay->nodf.fd = nodf;
}

void
overlay_set_tap(struct overlay *overlay, int tap)
{
	if (overlay->tap.fd != -1)
		close(overlay->tap.fd);
	overlay->tap.fd = tap;
}

void
overlay_set_mtu(struct overlay *overlay, uint32_t mtu)
{
	struct overlay_conn *conn;

	overlay->conf.mtu = mtu;
	overlay_fast_changed(overlay);
	/* The next tick tells the peers. */
	overlay->due = 0;
	for (int i = 0; i < OVERLAY_BUCKETS; i++)
		LIST_FOREACH(conn, &overlay->by_id[i], by_id)
			conn->due = 0;
}

uint32_t
overlay_offloads(const struct overlay *overlay)
{
	return overlay->conf.offloads;
}

void
overlay_drop(struct overlay *overlay, enum overlay_drop drop)
{
	overlay->counters.drop[drop]++;
}

/*
 * Packets that result from one event, such as a readable descriptor, are
 * collected, and overlay_end_turn() sends them together. If packet buffers run
 * short before that, overlay_flush() sends what has been collected so far.
 */

void
overlay_flush(struct overlay *overlay, uint64_t now)
{
	struct overlay_conn *conn;

	TAILQ_FOREACH(conn, &overlay->touched, touched)
		sleeve_flush(conn->sleeve, now);
}

void
overlay_end_turn(struct overlay *overlay, uint64_t now)
{
	struct overlay_conn *conn;
	uint64_t due;

	while ((conn = TAILQ_FIRST(&overlay->touched)) != NULL) {
		TAILQ_REMOVE(&overlay->touched, conn, touched);
		conn->is_touched = false;
		sleeve_flush(conn->sleeve, now);
		carry_tick(conn, now);
		conn->due = sleeve_tick(conn->sleeve, now);
		due = overlay_fast_tick(conn, now);
		if (due < conn->due)
			conn->due = due;
		if (conn->due < overlay->due)
			overlay->due = conn->due;
	}
}

/*
 * Handles a frame from the TAP. Returns how many bytes were made of it: a
 * super-frame is cut into frames that each have their own headers, and a
 * flooded frame is copied for several neighbours.
 */
static size_t
overlay_local(struct overlay *overlay, struct fair_frame *local, uint64_t now)
{
	const struct virtio_net_hdr *header = &local->header;
	struct frame frame = {.data = local->data, .len = local->len};
	size_t bytes = local->len;
	struct segments segments;
	bool good;

	overlay->counters.tap_frames_in++;
	if (segment_wanted(header)) {
		good = segment_init(&segments, local->data, local->len, header);
		if (good)
			bytes = segment_total(&segments);
		frame.segments = &segments;
	} else {
		good = segment_complete(local->data, local->len, header);
	}
	if (!good) {
		overlay_drop(overlay, DROP_LOCAL_BAD);
		return bytes;
	}
	if (overlay_is_own(overlay, &frame, now)) {
		overlay_drop(overlay, DROP_LOCAL_MESH);
		return bytes;
	}
	frame_decode(&frame);
	overlay->forward.copies = 0;
	forward_local(&overlay->forward, &frame, now);
	return bytes * (1 + overlay->forward.copies);
}

/*
 * Reads all frames that the TAP has, because flows can take turns only after
 * their frames are in overlay->local.
 */
static void
overlay_read_tap(struct overlay *overlay)
{
	struct virtio_net_hdr header;
	size_t bytes = 0;
	int more = 0;

	for (int i = 0; i < TAP_READS && bytes < TAP_READ_BYTES &&
	     packet_pool_left(overlay->pool) >= PACKETS_LOCAL_LOW;
	     i++) {
		if (overlay->reading == NULL)
			overlay->reading = packet_get(overlay->pool);
		if (overlay->reading == NULL)
			break;
		more = tap_read(&overlay->tap, overlay->reading, &header);
		if (more != 1)
			break;
		bytes += overlay->reading->len;
		overlay->reading = fair_put(overlay->local, overlay->reading,
		    &header, &overlay->counters.drop[DROP_LOCAL_FULL]);
	}
	if (more == -1)
		overlay_drop(overlay, DROP_TAP_ERROR);
}

static void
overlay_serve_local(struct overlay *overlay, uint64_t now)
{
	size_t bytes = 0, made,
	       most =
		   now < overlay->brisk_until ? TURN_BYTES_BRISK : TURN_BYTES;
	struct fair_frame frame;

	for (int i = 0;
	     i < TAP_BATCH && bytes < most && fair_next(overlay->local, &frame);
	     i++) {
		if (frame.overtakes)
			overlay->brisk_until = now + BRISK_TIME;
		made = overlay_local(overlay, &frame, now);
		fair_charge(overlay->local, made - frame.len);
		bytes += made;
	}
	/* Encryption may still read the frames, so release them afterwards. */
	overlay_end_turn(overlay, now);
	fair_done(overlay->local);
}

void
overlay_deliver(struct overlay *overlay)
{
	struct fair_frame frame;
	size_t bytes = 0;

	if (fair_empty(overlay->remote))
		return;
	for (int i = 0; i < REMOTE_BATCH && bytes < TURN_BYTES &&
	     fair_next(overlay->remote, &frame);
	     i++) {
		bytes += frame.len;
		coalesce_put(
		    overlay->coalesce, frame.data, frame.len, frame.partial);
	}
	coalesce_flush(overlay->coalesce);
	fair_done(overlay->remote);
}

void
overlay_tap_readable(struct overlay *overlay, uint64_t now)
{
	overlay_read_tap(overlay);
	overlay_serve_local(overlay, now);
}

static void
overlay_receive_batch(struct overlay *overlay, uint64_t now)
{
	struct overlay_conn *conn;
	size_t count = overlay->nbatch;

	overlay->nbatch = 0;
	if (count == 0)
		return;
	conn = overlay_conn_of_peer(overlay, overlay->batch_name);
	if (conn == NULL) {
		overlay->counters.drop[DROP_UNKNOWN_NAME] += count;
		return;
	}
	sleeve_receive(conn->sleeve, overlay->batch, count, now);
	overlay_conn_touch(conn);
}

static void
overlay_receive_one(
    struct overlay *overlay, struct sleeve_datagram datagram, uint64_t now)
{
	uint64_t name;

	if (!sleeve_datagram_name(&datagram, &name)) {
		overlay_drop(overlay, DROP_TRUNCATED);
		return;
	}
	if (overlay->nbatch == PACKET_DATAGRAMS || name != overlay->batch_name)
		overlay_receive_batch(overlay, now);
	overlay->batch_name = name;
	overlay->batch[overlay->nbatch++] = datagram;
}

static void
overlay_receive(struct overlay *overlay, struct packet *packet,
    struct endpoint from, uint64_t now)
{
	struct sleeve_datagram datagram = {.from = from, .ecn = packet->ecn};
	size_t segment = packet->segment;

	if (packet->len >= PACKET_DATA_MAX) {
		overlay_drop(overlay, DROP_TRUNCATED);
		return;
	}
	do {
		datagram.data = packet->data;
		datagram.len = packet->len;
		if (segment != 0 && segment < packet->len)
			datagram.len = segment;
		packet_pull(packet, datagram.len);
		overlay_receive_one(overlay, datagram, now);
	} while (packet->len != 0);
}

/*
 * Receives packets until none is waiting, at most overlay->most_in. Sets *count
 * to their number and *bytes to their total length. Returns true if there were
 * errors. An error does not concern the packets that wait, so this function
 * goes on receiving. Otherwise, somebody who forges many ICMP errors could hold
 * up all packets.
 */
static bool
overlay_receive_all(struct overlay *overlay, size_t *count, size_t *bytes)
{
	size_t errors = 0;
	int more;

	*bytes = *count = 0;
	while (*count < overlay->most_in && errors < ERRORS_IN) {
		more = udp_receive(overlay->df.fd, overlay->in[*count],
		    &overlay->from[*count]);
		if (more == 0)
			break;
		if (more == -1) {
			errors++;
			continue;
		}
		*bytes += overlay->in[*count]->len;
		++*count;
	}
	return errors != 0;
}

/*
 * Sets overlay->most_in after "count" packets were handled. A packet can
 * contain thousands of tiny frames, and each frame can go to many neighbours.
 * So if the last packets were much work, receives fewer next time.
 */
static void
overlay_limit_packets(struct overlay *overlay, size_t count)
{
	size_t frames = overlay->frames_in + overlay->forward.copies;

	if (frames > FRAMES_IN)
		overlay->most_in = 1 + count * FRAMES_IN / frames;
	else if (overlay->most_in < OVERLAY_PACKETS_IN)
		overlay->most_in++;
}

/*
 * Makes *packet ready to receive again. If frames in the packet's buffer still
 * wait for the TAP, leaves the buffer to them and sets *packet to a free
 * packet.
 */
static void
overlay_renew(struct overlay *overlay, struct packet **packet)
{
	while ((*packet)->holders > 1 &&
	    packet_pool_left(overlay->pool) < PACKETS_REMOTE_LOW)
		overlay_deliver(overlay);
	if ((*packet)->holders == 1)
		return;
	packet_put(overlay->pool, *packet);
	*packet = packet_get(overlay->pool);
}

void
overlay_received(struct overlay *overlay, size_t count)
{
	if (overlay->queueing)
		overlay_deliver(overlay);
	else
		coalesce_flush(overlay->coalesce);
	overlay->queueing = false;
	for (size_t i = 0; i < count; i++)
		overlay_renew(overlay, &overlay->in[i]);
}

/*
 * Reads the packets that have arrived. If they are too many to handle at once,
 * their frames wait in overlay->remote, so that no flow delays the others.
 */
void
overlay_udp_readable(struct overlay *overlay, uint64_t now)
{
	size_t count, bytes;
	bool failed = overlay_receive_all(overlay, &count, &bytes);

	overlay->queueing = bytes > TURN_BYTES || !fair_empty(overlay->remote);
	overlay->frames_in = overlay->forward.copies = 0;
	for (size_t i = 0; i < count; i++)
		overlay_receive(overlay, overlay->in[i], overlay->from[i], now);
	overlay_receive_batch(overlay, now);
	overlay_limit_packets(overlay, count);
	overlay_received(overlay, count);
	/* Errors make receiving fail, or wake us when there is no packet. */
	if (failed || count == 0)
		overlay_read_errors(
		    overlay, overlay->df.fd, (struct ipaddr){0}, now);
	overlay_end_turn(overlay, now);
}

uint64_t
overlay_tick(struct overlay *overlay, uint64_t now)
{
	struct overlay_conn *conn;
	uint64_t next;

	if (now >= overlay->sweep_due) {
		mactable_sweep(overlay->macs, now);
		overlay->sweep_due = now + SWEEP_INTERVAL;
	}
	overlay_fast_renew(overlay, now);
	if (now >= overlay->due) {
		overlay->due = UINT64_MAX;
		for (int i = 0; i < OVERLAY_BUCKETS; i++) {
			LIST_FOREACH(conn, &overlay->by_id[i], by_id) {
				if (conn->due <= now + SLEEVE_SLACK)
					overlay_conn_touch(conn);
				else if (conn->due < overlay->due)
					overlay->due = conn->due;
			}
		}
		overlay_end_turn(overlay, now);
	}
	next = bench_tick(overlay->bench, now);
	overlay_end_turn(overlay, now);
	if (!fair_empty(overlay->local) || !fair_empty(overlay->remote))
		return now;
	if (overlay->due < next)
		next = overlay->due;
	return next < overlay->sweep_due ? next : overlay->sweep_due;
}
