/*
 * A lane's receive path, from its UDP socket to the TAP. A packet is one buffer
 * that was read from the socket. With UDP_GRO it holds several datagrams, and
 * each datagram holds frames. lane_udp_readable() takes them through these
 * steps:
 *
 * 1. read_packets() fills lane->in.
 * 2. split_packet() cuts each packet into datagrams. Consecutive datagrams of
 *    one peer collect in lane->batch.
 * 3. process_batch() decrypts them, and gives them to the peer's sleeve.
 *    forward.c then relays each frame, or has it passed to lane_inject().
 * 4. With several lanes, the frame waits in lane->incoming until the lane has
 *    released the lock.
 * 5. Under load (lane->queueing), the frame waits in the fair queue
 *    lane->remote until lane_deliver() takes it out.
 * 6. lane->coalesce joins frames into super-frames, and lane_write() writes
 *    them to the TAP.
 *
 * In steps 4 and 5, a frame stays in its packet's buffer.
 */
#include "weaved/engine/overlay/overlay_internal.h"

#include <sys/param.h>

#include "weaved/engine/overlay/udp.h"

/* Frames that wait for the TAP must leave this many buffers for other uses. */
#define PACKETS_REMOTE_LOW 64
#define REMOTE_BATCH 1024 /* frames taken from lane->remote per batch */
/*
 * Number of received frames that are handled at once, as far as possible. If
 * each datagram contains one frame, there are never more.
 */
#define FRAMES_IN (OVERLAY_PACKETS_IN * PACKET_DATAGRAMS)
#define ERRORS_IN 32 /* errors after which we stop receiving for now */
/*
 * After we have filled this many buffers in pods' sockets, yield() lets the
 * pods run, so that they can read. Otherwise a socket of the kernel's default
 * size would overflow after little more than 200 buffers.
 */
#define YIELD_BUFFERS 32

/*
 * Frames to the TAP.
 */

/*
 * Returns how many buffers a written frame or super-frame will fill in the
 * socket of the pod that receives it. The kernel puts a TCP super-frame into
 * one buffer. It cuts other super-frames into frames, each with its own buffer.
 */
static size_t
buffers_of(const struct virtio_net_hdr *header, size_t frames)
{
	bool tcp = header->gso_type == VIRTIO_NET_HDR_GSO_TCPV4 ||
	    header->gso_type == VIRTIO_NET_HDR_GSO_TCPV6;

	return tcp ? 1 : frames;
}

void
lane_write(void *arg, const struct iovec *iov, int count, size_t frames)
{
	struct lane *lane = arg;
	const struct tap *tap =
	    lane->tap_out.fd != -1 ? &lane->tap_out : &lane->tap;

	if (tap_write(tap, iov, count) != 0)
		lane->drop[DROP_TAP_ERROR] += frames;
	else
		lane->tap_frames_out += frames;
	lane->buffers_filled += buffers_of(iov[0].iov_base, frames);
	if (lane->buffers_filled >= YIELD_BUFFERS) {
		lane->buffers_filled = 0;
		lane->overlay->ops->yield(lane->overlay->mesh);
	}
}

void
lane_deliver(struct lane *lane)
{
	struct fq_frame frame;
	size_t bytes = 0;

	if (fq_empty(lane->remote))
		return;
	for (int i = 0; i < REMOTE_BATCH && bytes < LANE_BATCH_BYTES &&
	    fq_next(lane->remote, &frame);
	    i++) {
		bytes += frame.len;
		coalesce_put(
		    lane->coalesce, frame.data, frame.len, frame.partial);
	}
	coalesce_flush(lane->coalesce);
	fq_done(lane->remote);
}

/*
 * Puts the frame into lane->remote, making room if that is full, or passes it
 * straight to lane->coalesce.
 */
static void
queue_or_coalesce(struct lane *lane, const struct lane_incoming *frame)
{
	if (!lane->queueing || frame->packet == NULL) {
		coalesce_put(
		    lane->coalesce, frame->data, frame->len, frame->partial);
		return;
	}
	while (!fq_put_part(lane->remote, frame->packet,
	    (size_t)(frame->data - frame->packet->buf), frame->len,
	    frame->partial))
		lane_deliver(lane);
}

void
lane_inject_deferred(struct lane *lane)
{
	for (size_t i = 0; i < lane->nincoming; i++)
		queue_or_coalesce(lane, &lane->incoming[i]);
	lane->nincoming = 0;
}

/*
 * A frame outside the packet buffers, such as our own ICMP error, is written
 * immediately, because its memory is valid only during the call.
 */
void
lane_inject(struct lane *lane, const struct frame *frame)
{
	const struct lane_incoming incoming = {
	    packet_find(lane->pool, frame->data), frame->data,
	    (uint32_t)frame->len, frame->partial};

	if (!lane->deferring || incoming.packet == NULL) {
		queue_or_coalesce(lane, &incoming);
		return;
	}
	if (lane->nincoming == LANE_INCOMING)
		lane_inject_deferred(lane);
	lane->incoming[lane->nincoming++] = incoming;
}

/*
 * Packets from the socket.
 */

/*
 * Handles and empties lane->batch. The lock is released during the decryption,
 * so that other lanes can work.
 */
static void
process_batch(struct lane *lane, uint64_t now)
{
	struct overlay *overlay = lane->overlay;
	struct overlay_conn *conn;
	size_t count = lane->nbatch;
	uint32_t id;

	lane->nbatch = 0;
	if (count == 0)
		return;
	now = lane_lock(lane, now);
	conn = overlay_conn_of_peer(overlay, lane->batch_name);
	if (conn != NULL && conn->has_key) {
		id = conn->id;
		sleeve_choose_keys(
		    conn->sleeve, lane->batch, count, &lane->opening);
		lane_unlock(lane, now);
		sleeve_cipher_open(&lane->opening, lane->batch, count);
		now = lane_lock(lane, now);
		/* The connection may have ended meanwhile. */
		conn = overlay_conn_find(overlay, id);
	}
	if (conn == NULL) {
		overlay->counters.drop[DROP_UNKNOWN_NAME] += count;
	} else {
		overlay->forward.copies = 0;
		sleeve_receive(
		    conn->sleeve, lane->batch, count, &lane->opening, now);
		lane->frames_in += overlay->forward.copies;
		overlay_conn_mark_dirty(conn);
	}
	lane_unlock(lane, now);
}

/*
 * Moves the first len bytes of the packet into the batch, as a datagram.
 * Processes the batch first if it is full or from another peer. A datagram
 * begins with its sender's peer ID.
 */
static void
add_to_batch(struct lane *lane, struct packet *packet, size_t len,
    const struct endpoint *from, uint64_t now)
{
	uint8_t *data = packet_pull(packet, len);
	struct sleeve_datagram *datagram;
	uint64_t peer_id;

	if (len < PEER_ID_LEN) {
		lane->drop[DROP_TRUNCATED]++;
		return;
	}
	peer_id = peer_id_get(data);
	if (lane->nbatch == PACKET_DATAGRAMS || peer_id != lane->batch_name)
		process_batch(lane, now);
	lane->batch_name = peer_id;
	datagram = &lane->batch[lane->nbatch++];
	*datagram = (struct sleeve_datagram){.data = data + PEER_ID_LEN,
	    .len = len - PEER_ID_LEN,
	    .from = *from,
	    .to = packet->local,
	    .ecn = packet->ecn,
	    .size = len};
}

static void
split_packet(struct lane *lane, struct packet *packet,
    const struct endpoint *from, uint64_t now)
{
	size_t segment = packet->segment != 0 ? packet->segment : packet->len;

	/* A packet that fills its buffer may have been cut off. */
	if (packet->len >= PACKET_DATA_MAX) {
		lane->drop[DROP_TRUNCATED]++;
		return;
	}
	do
		add_to_batch(
		    lane, packet, MIN(segment, packet->len), from, now);
	while (packet->len != 0);
}

/*
 * Receives packets until none is waiting, at most lane->rx_budget. Sets *count
 * to their number and *bytes to their total length. Returns true if there were
 * errors. An error does not concern the packets that wait, so this function
 * goes on receiving. Otherwise, somebody who forges many ICMP errors could hold
 * up all packets.
 */
static bool
read_packets(struct lane *lane, size_t *count, size_t *bytes)
{
	size_t errors = 0;
	int result;

	*bytes = *count = 0;
	while (*count < lane->rx_budget && errors < ERRORS_IN) {
		result = udp_receive(lane->sockets[LANE_DF].fd,
		    lane->in[*count], &lane->from[*count]);
		if (result == 0)
			break;
		if (result == -1) {
			errors++;
			continue;
		}
		*bytes += lane->in[*count]->len;
		++*count;
		if (lane->idle)
			break;
	}
	return errors != 0;
}

/*
 * Sets lane->rx_budget after "count" packets were handled. A packet can
 * contain thousands of tiny frames, and each frame can go to many neighbours.
 * So if the last packets were much work, receives fewer next time.
 */
static void
adapt_rx_budget(struct lane *lane, size_t count)
{
	if (lane->frames_in > FRAMES_IN)
		lane->rx_budget = 1 + count * FRAMES_IN / lane->frames_in;
	else if (lane->rx_budget < OVERLAY_PACKETS_IN)
		lane->rx_budget++;
}

/*
 * Makes *packet ready to receive again. If frames in the packet's buffer still
 * wait for the TAP, leaves the buffer to them and sets *packet to a free
 * packet.
 */
static void
renew_buffer(struct lane *lane, struct packet **packet)
{
	while ((*packet)->holders > 1 &&
	    packet_pool_left(lane->pool) < PACKETS_REMOTE_LOW)
		lane_deliver(lane);
	if ((*packet)->holders == 1)
		return;
	packet_put(lane->pool, *packet);
	*packet = packet_get(lane->pool);
}

void
lane_end_receive(struct lane *lane, size_t count)
{
	if (lane->queueing)
		lane_deliver(lane);
	else
		coalesce_flush(lane->coalesce);
	lane->queueing = false;
	for (size_t i = 0; i < count; i++)
		renew_buffer(lane, &lane->in[i]);
}

/*
 * Reads the packets that have arrived. If there are too many to handle at once,
 * their frames wait in lane->remote, so that no flow delays the others.
 */
size_t
lane_udp_readable(struct lane *lane, uint64_t now)
{
	size_t count, bytes;
	bool had_errors = read_packets(lane, &count, &bytes);

	lane->queueing = bytes > LANE_BATCH_BYTES || !fq_empty(lane->remote);
	lane->frames_in = 0;
	for (size_t i = 0; i < count; i++)
		split_packet(lane, lane->in[i], &lane->from[i], now);
	process_batch(lane, now);
	adapt_rx_budget(lane, count);
	lane_end_receive(lane, count);
	now = lane_lock(lane, now);
	/*
	 * Read the error queue: its entries make receiving fail, or wake us
	 * when there is no packet.
	 */
	if (had_errors || count == 0)
		overlay_read_errors(lane->overlay, lane->sockets[LANE_DF].fd,
		    (struct ipaddr){0}, now);
	overlay_end_batch(lane->overlay, now);
	lane_unlock(lane, now);
	return bytes;
}
