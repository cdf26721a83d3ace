/*
 * Sends packets, queues them while a socket is full, and reads its errors. A
 * packet holds one or more datagrams for one peer. A run is the datagrams that
 * one UDP_SEGMENT call sends. socket_for() chooses among a lane's sockets
 * (weaved/ipc/lanes.h): with or without DF, and on the mesh's port or the
 * lane's own.
 *
 * A packet is sent in one of two modes:
 *
 *   now       overlay_socket_send() calls socket_submit(), with the lock
 *   deferred  overlay_socket_defer() keeps it in lane->outgoing, and
 *             overlay_socket_send_deferred() encrypts and sends it without the
 *             lock. overlay_socket_finish() gives what is left to
 *             socket_submit().
 *
 * socket_submit() calls socket_push(), which handles all errors. If the socket
 * is full, the packet waits in sock->waiting for lane_udp_writable(). An
 * "error" is 0 or an errno value.
 */
#include "weaved/engine/overlay/overlay_internal.h"

#include <errno.h>
#include <unistd.h>

#include "common/log.h"
#include "weaved/engine/overlay/udp.h"
#include "weaved/ipc/offload.h"

#define WAITING_MAX 96 /* maximum number of packets that wait for a socket */
#define WAITING_PER_CONN 12 /* how many of them one connection may have */
/*
 * extra slots beyond WAITING_MAX, only for packets that keep connections alive
 */
#define WAITING_URGENT 8
#define WAITING_BATCH 16 /* waiting packets sent per wake-up */
#define ERRORS_BATCH 64 /* errors read per call */

static bool socket_push(struct overlay *, const struct overlay_socket *,
    struct packet *, struct sleeve_result *, uint64_t);

void
overlay_socket_init(struct overlay_socket *sock, enum lane_fd kind)
{
	sock->fd = -1;
	sock->df = kind == LANE_DF || kind == LANE_OWN_DF;
	sock->own = kind == LANE_OWN_DF || kind == LANE_OWN_NODF;
	TAILQ_INIT(&sock->waiting);
}

void
overlay_socket_close(struct lane *lane, struct overlay_socket *sock)
{
	struct packet *packet;

	while ((packet = TAILQ_FIRST(&sock->waiting)) != NULL) {
		TAILQ_REMOVE(&sock->waiting, packet, entry);
		packet_put(lane->pool, packet);
	}
	if (sock->fd != -1)
		close(sock->fd);
	sock->fd = -1;
	sock->count = 0;
}

static struct overlay_socket *
socket_of(struct lane *lane, int fd)
{
	for (int i = 0; i < LANE_SOCKETS; i++)
		if (lane->sockets[i].fd == fd)
			return &lane->sockets[i];
	return NULL;
}

/*
 * Heartbeats and other urgent packets always leave from the mesh's port,
 * because the peer takes our address from them.
 */
static struct overlay_socket *
socket_for(
    const struct overlay_conn *conn, bool df, const struct packet *packet)
{
	struct lane *lane = conn->overlay->lane;

	if (!packet->urgent && sleeve_port_use(conn->sleeve, lane->number))
		return &lane->sockets[df ? LANE_OWN_DF : LANE_OWN_NODF];
	return &lane->sockets[df ? LANE_DF : LANE_NODF];
}

/*
 * Returns true if the packet may wait for the socket. The limit per connection
 * keeps one peer from filling the queue, which all peers share.
 */
static bool
socket_may_wait(struct overlay *overlay, const struct overlay_socket *sock,
    const struct packet *packet)
{
	const struct overlay_conn *conn =
	    overlay_conn_find(overlay, packet->owner);

	if (packet->urgent)
		return sock->count < WAITING_MAX + WAITING_URGENT;
	return sock->count < WAITING_MAX && conn != NULL &&
	    conn->waiting < WAITING_PER_CONN;
}

static void
socket_count_waiting(
    struct overlay *overlay, const struct packet *packet, int change)
{
	struct overlay_conn *conn = overlay_conn_find(overlay, packet->owner);

	if (conn != NULL)
		conn->waiting += (unsigned)change;
}

/*
 * Queues the packet until the socket is writable, or drops it if too many wait.
 */
static void
socket_enqueue(struct overlay *overlay, struct overlay_socket *sock,
    struct packet *packet, struct sleeve_result *result)
{
	if (!socket_may_wait(overlay, sock, packet)) {
		result->failed += packet->count - packet->next;
		result->lost += packet->len;
		result->error = ENOBUFS;
		packet_put(overlay->pool, packet);
		return;
	}
	if (packet->urgent)
		TAILQ_INSERT_HEAD(&sock->waiting, packet, entry);
	else
		TAILQ_INSERT_TAIL(&sock->waiting, packet, entry);
	socket_count_waiting(overlay, packet, 1);
	if (sock->count++ == 0)
		overlay->ops->watch_write(overlay->mesh, sock->fd, true);
}

void
lane_udp_writable(struct lane *lane, int fd, uint64_t now)
{
	struct overlay *overlay = lane->overlay;
	struct overlay_socket *sock = socket_of(lane, fd);
	struct sleeve_result result = {0};
	struct packet *packet = NULL;

	if (sock == NULL)
		return;
	now = lane_lock(lane, now);
	for (int i = 0; i < WAITING_BATCH; i++) {
		packet = TAILQ_FIRST(&sock->waiting);
		if (packet == NULL ||
		    !socket_push(overlay, sock, packet, &result, now))
			break;
		TAILQ_REMOVE(&sock->waiting, packet, entry);
		sock->count--;
		socket_count_waiting(overlay, packet, -1);
		packet_put(overlay->pool, packet);
	}
	overlay->counters.drop[DROP_SEND_ERROR] += result.failed;
	if (sock->count == 0)
		overlay->ops->watch_write(overlay->mesh, fd, false);
	overlay_end_batch(overlay, now);
	lane_unlock(lane, now);
}

/* Passes a reported path MTU to all connections to that address. */
static void
socket_path_mtu(struct overlay *overlay, struct udp_error error, uint64_t now)
{
	struct overlay_conn *conn;

	OVERLAY_FOREACH(conn, overlay, by_id) {
		if (!ipaddr_equal(
			sleeve_remote(conn->sleeve).addr, error.to.addr))
			continue;
		sleeve_path_mtu(conn->sleeve, error.path_mtu, now);
		overlay_conn_mark_dirty(conn);
	}
}

uint32_t
overlay_read_errors(
    struct overlay *overlay, int fd, struct ipaddr addr, uint64_t now)
{
	struct udp_error error;
	uint32_t path_mtu = 0;

	for (int i = 0; i < ERRORS_BATCH && udp_receive_error(fd, &error);
	    i++) {
		if (error.refused && overlay->ops->refused != NULL)
			overlay->ops->refused(
			    overlay->conf.paths, error.to, now);
		if (error.path_mtu == 0 || !ipaddr_is_set(error.to.addr))
			continue;
		socket_path_mtu(overlay, error, now);
		if (ipaddr_equal(error.to.addr, addr))
			path_mtu = error.path_mtu;
	}
	return path_mtu;
}

void
lane_udp_errors(struct lane *lane, int fd, uint64_t now)
{
	now = lane_lock(lane, now);
	overlay_read_errors(lane->overlay, fd, (struct ipaddr){0}, now);
	overlay_end_batch(lane->overlay, now);
	lane_unlock(lane, now);
}

/*
 * Sends datagrams after the error queue was read. If errors are left in that
 * queue, the kernel reports the next one instead of sending. So this function
 * tries twice.
 */
static int
socket_try_twice(
    int fd, const struct packet *packet, unsigned count, size_t len)
{
	int error = udp_send(fd, packet, count, len);

	if (error == 0 || error == EAGAIN || error == ENOBUFS)
		return error;
	return udp_send(fd, packet, count, len);
}

/*
 * A send may be refused because of an error that an earlier packet, perhaps to
 * another peer, left on the socket. So this function sends the datagram once
 * more, unless the error queue confirms that it is too big. Returns the final
 * error, and sets *path_mtu to the path MTU in the error queue, or 0.
 */
static int
socket_retry_datagram(struct overlay *overlay, int fd,
    const struct packet *packet, int error, uint32_t *path_mtu, uint64_t now)
{
	*path_mtu = overlay_read_errors(overlay, fd, packet->to.addr, now);
	if (error == EMSGSIZE && *path_mtu != 0)
		return error;
	error = socket_try_twice(fd, packet, 1, packet->lens[packet->next]);
	if (error == EMSGSIZE)
		*path_mtu =
		    overlay_read_errors(overlay, fd, packet->to.addr, now);
	return error;
}

/*
 * After the kernel refused a run (the datagrams of one UDP_SEGMENT call), sends
 * the run once more, because the error may come from an earlier packet to
 * another peer. EIO, EINVAL and ENOBUFS always concern the run itself, so they
 * are returned at once.
 */
static int
socket_retry_run(struct overlay *overlay, int fd, const struct packet *packet,
    unsigned count, size_t len, int error, uint64_t now)
{
	if (error == EIO || error == EINVAL || error == ENOBUFS)
		return error;
	overlay_read_errors(overlay, fd, packet->to.addr, now);
	return socket_try_twice(fd, packet, count, len);
}

/*
 * Stops using UDP_SEGMENT if the kernel or the device refuses it (EIO),
 * although it was reported as supported.
 */
static void
socket_run_refused(struct overlay *overlay, int error)
{
	if (error != EIO)
		return;
	overlay->conf.offloads &= ~OFFLOAD_UDP_SEND;
	log_warn("switched offload-udp-send off, because a network device does "
		 "not support it");
}

/* Returns how many datagrams one call may send. */
static unsigned
socket_run_max(const struct overlay *overlay)
{
	return (overlay->conf.offloads & OFFLOAD_UDP_SEND) != 0
	    ? PACKET_DATAGRAMS
	    : 1;
}

/* Returns true for any error except a full socket. */
static bool
is_send_error(int error)
{
	return error != 0 && error != EAGAIN;
}

/*
 * Moves past the datagrams of one send call, and counts them if the call has
 * failed. After ENOBUFS, the rest of the packet is lost with them.
 */
static void
socket_advance(struct packet *packet, unsigned count, size_t len, int error,
    struct sleeve_result *result)
{
	if (error == ENOBUFS) {
		count = packet->count - packet->next;
		len = packet->len;
	}
	if (error != 0) {
		result->failed += count;
		result->lost += len;
		result->error = error;
	}
	packet_sent(packet, count);
}

/*
 * Sends the remaining datagrams of a packet, as many at once as packet_run()
 * allows. If the kernel refuses such a run, its datagrams are sent one by one.
 * If the queue of the device is full (ENOBUFS), all remaining datagrams are
 * lost. A lane's own port has no error queue, so after an error there, the
 * mesh's port takes over. Returns false if the socket is full.
 */
static bool
socket_push(struct overlay *overlay, const struct overlay_socket *sock,
    struct packet *packet, struct sleeve_result *result, uint64_t now)
{
	const struct overlay_socket *sockets = overlay->lane->sockets;
	bool own = sock->own;
	unsigned singly = 0; /* datagrams left of a refused run */
	unsigned count;
	int error, fd = sock->fd;
	size_t len;

	while (packet->next < packet->count) {
		count = packet_run(
		    packet, singly == 0 ? socket_run_max(overlay) : 1, &len);
		error = udp_send(fd, packet, count, len);
		if (is_send_error(error) && own) {
			fd = sockets[sock->df ? LANE_DF : LANE_NODF].fd;
			own = false;
			continue;
		}
		if (is_send_error(error) && count > 1)
			error = socket_retry_run(
			    overlay, fd, packet, count, len, error, now);
		/* The retry has failed too, so send the run singly. */
		if (is_send_error(error) && count > 1) {
			socket_run_refused(overlay, error);
			singly = count;
			continue;
		}
		if (is_send_error(error) && error != ENOBUFS)
			error = socket_retry_datagram(
			    overlay, fd, packet, error, &result->path_mtu, now);
		/* A packet can wait only in the queue of its own socket. */
		if (error == EAGAIN && fd != sock->fd)
			error = ENOBUFS;
		if (error == EAGAIN)
			return false;
		if (singly != 0)
			singly--;
		socket_advance(packet, count, len, error, result);
	}
	return true;
}

/*
 * Sends the packet, or queues it. Only an urgent packet may overtake those that
 * wait.
 */
static void
socket_submit(struct overlay *overlay, struct overlay_socket *sock,
    struct packet *packet, struct sleeve_result *result, uint64_t now)
{
	if ((sock->count == 0 || packet->urgent) &&
	    socket_push(overlay, sock, packet, result, now))
		packet_put(overlay->pool, packet);
	else
		socket_enqueue(overlay, sock, packet, result);
}

void
overlay_socket_send(void *arg, bool df, struct packet *packet,
    struct sleeve_result *result, uint64_t now)
{
	struct overlay_conn *conn = arg;
	struct overlay *overlay = conn->overlay;

	packet->owner = conn->id;
	if (packet->lane == 0) {
		socket_submit(
		    overlay, socket_for(conn, df, packet), packet, result, now);
		return;
	}
	/*
	 * The packet tests the own port of the lane packet->lane. Ignore
	 * errors, because the missing answer fails the test.
	 */
	udp_send(overlay->lanes[packet->lane]->sockets[LANE_OWN_DF].fd, packet,
	    1, packet->len);
	packet_put(overlay->pool, packet);
}

/*
 * Packets that a lane sends after it has released the lock.
 */

bool
overlay_socket_defer(void *arg, bool df, struct packet *packet,
    const struct sleeve_sealing *sealing, uint64_t now)
{
	struct overlay_conn *conn = arg;
	struct lane *lane = conn->overlay->lane;
	struct lane_outgoing *out;

	if (!lane->deferring)
		return false;
	packet->owner = conn->id;
	out = &lane->outgoing[lane->noutgoing++];
	out->packet = packet;
	out->len = packet->len;
	out->sock = socket_for(conn, df, packet);
	out->run = socket_run_max(conn->overlay);
	out->has_key = sealing != NULL;
	if (out->has_key)
		out->sealing = *sealing;
	if (lane->noutgoing == LANE_OUTGOING ||
	    packet_pool_left(lane->pool) < 2 * LANE_PACKETS_LOW) {
		overlay_socket_send_deferred(lane);
		overlay_socket_finish(lane, now);
	}
	return true;
}

/* Returns false if some of the packet's datagrams are left. */
static bool
socket_send_outgoing(const struct lane_outgoing *out)
{
	struct packet *packet = out->packet;
	unsigned count;
	size_t len;

	while (out->sock->count == 0 && packet->next < packet->count) {
		count = packet_run(packet, out->run, &len);
		if (udp_send(out->sock->fd, packet, count, len) != 0)
			break;
		packet_sent(packet, count);
	}
	return packet->next == packet->count;
}

void
overlay_socket_send_deferred(struct lane *lane)
{
	bool all_sent = true;

	for (size_t i = 0; i < lane->noutgoing; i++) {
		struct lane_outgoing *out = &lane->outgoing[i];

		if (out->has_key)
			sleeve_cipher_seal(&out->sealing, out->packet,
			    lane->overlay->conf.peer_id);
		/* After a failure, later packets wait, to keep the order. */
		if (all_sent)
			all_sent = socket_send_outgoing(out);
	}
}

void
overlay_socket_finish(struct lane *lane, uint64_t now)
{
	struct overlay *overlay = lane->overlay;

	for (size_t i = 0; i < lane->noutgoing; i++) {
		const struct lane_outgoing *out = &lane->outgoing[i];
		struct overlay_conn *conn =
		    overlay_conn_find(overlay, out->packet->owner);
		struct sleeve_result result = {0};
		unsigned count = out->packet->count;

		if (conn == NULL || out->packet->next == count)
			packet_put(lane->pool, out->packet);
		else {
			socket_submit(
			    overlay, out->sock, out->packet, &result, now);
			overlay_conn_mark_dirty(conn);
		}
		if (conn != NULL)
			sleeve_sent(conn->sleeve, out->sock->df, count,
			    out->len, &result, now);
	}
	lane->noutgoing = 0;
}
