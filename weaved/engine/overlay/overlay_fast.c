/*
 * The fast path (weaved/ipc/fast.h): keeps the kernel's table in sync with
 * the engine's MAC addresses, peers and routes, exchanges heartbeats, and
 * handles the frames that the kernel does not forward.
 *
 * The kernel forwards only frames between this host and its neighbours. The
 * engine sends all others by sleeve: broadcasts, frames that another peer must
 * relay, and frames to unknown addresses.
 *
 * The kernel knows each peer by its short id, a 12-bit number from the
 * topology. The VNI of a VXLAN packet has the short ids of the frame's first
 * and last peer. FAST_IDS stands for no id. A "miss" is a received frame that
 * the kernel leaves to us. A connection passes these stages, named after its
 * fields:
 *
 *   fast_ready  the parent has set up ESP, or none is needed; heartbeats begin
 *   fast_works  heartbeats pass in both directions
 *   fast_id     the kernel forwards frames to the peer; see update_hop()
 *
 * When heartbeats stop, two more flags apply:
 *
 *   fast_kept   only the peer's daemon is silent, so the kernel forwards on
 *   fast_warned the failure is logged; cleared when heartbeats pass again
 */
#include <arpa/inet.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/log.h"
#include "weaved/engine/overlay/overlay_internal.h"
#include "weaved/engine/overlay/vxlan.h"

#define UDP_DATA_MAX 65507 /* bytes in the largest UDP packet */
/* bytes around the IP packet of a pod: IP, UDP, VXLAN and Ethernet headers */
#define VXLAN_OVERHEAD 50

struct overlay_fast {
	struct fast *table;
	int miss; /* TAP with the frames that the kernel leaves to us */
	bool on; /* see overlay_use_fast() */
	/*
	 * mesh_routes_version() when the table was last brought up to date; 0
	 * forces an update
	 */
	uint64_t version;
	/*
	 * the owner of each short id when the table was last brought up to date
	 */
	uint64_t owners[FAST_IDS];
};

static bool mirror_put(void *, const uint8_t *, uint64_t);
static void mirror_remove(void *, const uint8_t *);
static uint64_t mirror_last_used(void *, const uint8_t *);
static void update_hop(struct overlay_conn *, uint64_t);

static const struct mactable_mirror mirror = {
    .put = mirror_put,
    .remove = mirror_remove,
    .used = mirror_last_used,
};

bool
overlay_set_fast(struct overlay *overlay, int table, int miss)
{
	struct overlay_fast *fast = calloc(1, sizeof(*fast));

	if (fast == NULL || (fast->table = fasttable_open(table)) == NULL) {
		free(fast);
		close(miss);
		return false;
	}
	fast->miss = miss;
	overlay->fast = fast;
	mactable_set_mirror(overlay->macs, &mirror, overlay);
	return true;
}

void
overlay_fast_free(struct overlay *overlay)
{
	if (overlay->fast == NULL)
		return;
	fasttable_close(overlay->fast->table);
	close(overlay->fast->miss);
	free(overlay->fast);
	overlay->fast = NULL;
}

void
overlay_use_fast(struct overlay *overlay, bool on)
{
	if (overlay->fast == NULL)
		return;
	overlay->fast->on = on;
	overlay_fast_changed(overlay);
}

void
overlay_fast_changed(struct overlay *overlay)
{
	if (overlay->fast != NULL)
		overlay->fast->version = 0;
}

/*
 * The kernel's copy of our table of MAC addresses.
 */

/*
 * Enters the MAC address under its peer's short id. Returns false if it does
 * not fit, or if update_table() has not seen the peer own that id.
 */
static bool
mirror_put(void *arg, const uint8_t *mac, uint64_t peer)
{
	struct overlay *overlay = arg;
	uint32_t id = overlay->ops->short_id(overlay->mesh, peer);

	if (id < FAST_IDS && overlay->fast->owners[id] == peer)
		return fasttable_put(overlay->fast->table, mac, id);
	fasttable_remove(overlay->fast->table, mac);
	return false;
}

static void
mirror_remove(void *arg, const uint8_t *mac)
{
	struct overlay *overlay = arg;

	fasttable_remove(overlay->fast->table, mac);
}

static uint64_t
mirror_last_used(void *arg, const uint8_t *mac)
{
	const struct overlay *overlay = arg;

	return fasttable_last_used(overlay->fast->table, mac);
}

/*
 * Updates the kernel's table after a change of routes or short ids. The table
 * maps each MAC address to the short id of a peer. So if a short id has a new
 * owner, all MAC addresses are entered again, because those of the previous
 * owner would otherwise lead to the new one.
 */
static void
update_table(struct overlay *overlay, uint64_t now)
{
	struct overlay_fast *fast = overlay->fast;
	bool owner_changed = false;
	struct overlay_conn *conn;
	uint32_t self;

	for (uint32_t id = 0; id < FAST_IDS; id++) {
		uint64_t owner =
		    overlay->ops->short_id_owner(overlay->mesh, (uint16_t)id);

		owner_changed |= owner != fast->owners[id];
		fast->owners[id] = owner;
	}
	self = overlay->ops->short_id(overlay->mesh, overlay->conf.peer_id);
	if (owner_changed) {
		/* FAST_IDS means no id, which stops the kernel's forwarding. */
		fast->table->self = FAST_IDS;
		mactable_renew_mirror(overlay->macs);
	}
	OVERLAY_FOREACH(conn, overlay, by_peer)
		update_hop(conn, now);
	fast->table->port = overlay->conf.port;
	fast->table->mtu = overlay->conf.mtu;
	fast->table->least_mtu = overlay->least_mtu;
	fast->table->self = fast->on ? self : FAST_IDS;
}

void
overlay_fast_renew(struct overlay *overlay, uint64_t now)
{
	struct overlay_fast *fast = overlay->fast;
	uint64_t version;

	if (fast == NULL)
		return;
	version = overlay->ops->routes_version(overlay->mesh);
	if (version == fast->version)
		return;
	fast->version = version;
	update_table(overlay, now);
}

/*
 * Connections.
 */

/*
 * If a password is set, the kernel blocks all VXLAN packets to and from the
 * peer at first. This function prepares the request that the parent let them
 * pass: protected by ESP, or unprotected if both hosts trust each other.
 */
void
overlay_fast_prepare(struct overlay_conn *conn, const struct mesh_link *link)
{
	struct overlay *overlay = conn->overlay;

	/* Two weaved hosts encrypt by sleeve, unless fast_always is set. */
	if (overlay->fast == NULL || !switch_has(&conn->sw, OVERLAY_FASTDP) ||
	    (link->has_key && link->weaved && !overlay->conf.fast_always))
		return;
	conn->esp = link->has_key || link->trusted;
	conn->fast_ready = !conn->esp;
	conn->esp_start = (struct imsg_esp_start){.peer = link->peer,
	    .conn = conn->id,
	    .session = link->session,
	    .local = ipaddr_ipv4(link->local.addr),
	    .remote = ipaddr_ipv4(link->remote.addr),
	    .trusted = link->trusted};
	/* With protocol version 3, the parent has the key already. */
	if (link->session == 0)
		memcpy(conn->esp_start.key, link->keys[0],
		    sizeof(conn->esp_start.key));
}

/*
 * The kernel has one IPsec policy for a pair of addresses. So ESP starts only
 * when the connection is confirmed: a second connection to the peer, which may
 * yet lose the collision, must not replace that policy.
 */
void
overlay_fast_confirm(struct overlay_conn *conn, uint64_t now)
{
	struct overlay *overlay = conn->overlay;

	if (conn->esp)
		overlay->ops->send_parent(
		    overlay->mesh, TO_PARENT(IMSG_ESP_START, conn->esp_start));
	else if (conn->fast_ready)
		fastdp_start(&conn->fastdp, now);
	explicit_bzero(&conn->esp_start, sizeof(conn->esp_start));
}

void
overlay_handle_parent(
    struct overlay *overlay, uint32_t type, const void *data, uint64_t now)
{
	/* both messages begin with this structure */
	const struct imsg_esp_conn *about = data;
	const struct imsg_esp_message *esp = data;
	struct overlay_conn *conn = overlay_conn_find(overlay, about->conn);

	if (conn == NULL)
		return;
	if (type == IMSG_ESP_MESSAGE) {
		const struct overlay_message message = {
		    OVERLAY_FASTDP, FASTDP_ESP, esp->body, sizeof(esp->body)};

		overlay_conn_control(conn, &message, now);
		return;
	}
	conn->fast_ready = true;
	if (!conn->fastdp.on)
		fastdp_start(&conn->fastdp, now);
	overlay_conn_mark_dirty(conn);
	overlay_end_batch(overlay, now);
}

/*
 * If the fast path to the peer is usable, lets the kernel exchange frames with
 * the peer. Otherwise makes the kernel stop that. If only the peer's daemon
 * is silent, the path stays, because every other path needs that daemon.
 */
static void
update_hop(struct overlay_conn *conn, uint64_t now)
{
	struct overlay *overlay = conn->overlay;
	uint32_t id = FAST_IDS;
	bool usable, was_in_use = conn->fast_id != FAST_IDS;

	conn->fast_works = conn->fastdp.on && fastdp_works(&conn->fastdp, now);
	usable = conn->fast_works &&
	    overlay_route_next_hop(overlay, conn->peer) == conn->peer;
	conn->fast_kept = !usable && was_in_use && conn->pings &&
	    overlay->ops->paused(overlay->mesh, conn->id);
	if ((usable || conn->fast_kept) && overlay->fast->on &&
	    overlay_conn_of_peer(overlay, conn->peer) == conn)
		id = overlay->ops->short_id(overlay->mesh, conn->peer);
	if (conn->fast_id != id)
		overlay_fast_stop(conn);
	conn->fast_id = id;
	if (id != FAST_IDS)
		fasttable_set_hop(overlay->fast->table, id,
		    ipaddr_ipv4(conn->fast_remote.addr),
		    ipaddr_ipv4(conn->fast_local));
}

void
overlay_fast_stop(struct overlay_conn *conn)
{
	struct overlay_fast *fast = conn->overlay->fast;

	if (conn->fast_id == FAST_IDS)
		return;
	fasttable_set_hop(fast->table, conn->fast_id, 0, 0);
	fasttable_take_counts(fast->table, conn->fast_id, &conn->fast_counts);
	conn->fast_id = FAST_IDS;
	/*
	 * Make overlay_fast_renew() update the table: if there is another
	 * connection to the same peer, it now takes the place of this one.
	 */
	fast->version = 0;
}

const struct fasttable_counts *
overlay_fast_counts(struct overlay_conn *conn)
{
	if (conn->fast_id != FAST_IDS)
		fasttable_take_counts(conn->overlay->fast->table, conn->fast_id,
		    &conn->fast_counts);
	return &conn->fast_counts;
}

/*
 * Updates whether the path is idle, and returns the size of the next heartbeat.
 * A heartbeat is as large as the MTU, so that it also tests the MTU. It is
 * small on an idle path to a peer that answers pings.
 */
static uint32_t
choose_heartbeat_mtu(struct overlay_conn *conn, uint64_t now)
{
	uint64_t bytes_sent;
	bool idle;

	if (!conn->pings)
		return conn->overlay->conf.mtu;
	bytes_sent = overlay_fast_counts(conn)->bytes_sent;
	idle = fastdp_update_idle(&conn->fastdp, bytes_sent, now);
	return idle ? VXLAN_MTU_MIN : conn->overlay->conf.mtu;
}

/* Sends a heartbeat by VXLAN. */
static void
send_heartbeat(struct overlay_conn *conn, uint64_t now)
{
	struct overlay *overlay = conn->overlay;
	uint32_t to_id = overlay->ops->short_id(overlay->mesh, conn->peer);
	uint32_t from_id =
	    overlay->ops->short_id(overlay->mesh, overlay->conf.peer_id);
	struct sleeve_result result = {0};
	struct packet *packet;
	uint8_t *frame;
	uint32_t mtu = choose_heartbeat_mtu(conn, now);
	size_t len = FRAME_ETHERNET + (size_t)mtu;

	/*
	 * Two heartbeats are unconfirmed. Test the sleeve now, to learn in time
	 * whether the peer's daemon or the path has failed.
	 */
	if (conn->fastdp.unreported == 2)
		sleeve_quick_test(conn->sleeve, now);
	conn->fastdp.mtu_exceeded = VXLAN_HEADER_LEN + len > UDP_DATA_MAX;
	if (conn->fastdp.mtu_exceeded || to_id >= FAST_IDS ||
	    from_id >= FAST_IDS || !overlay->fast->on)
		return;
	packet = packet_get(overlay->pool);
	if (packet == NULL)
		return;
	vxlan_put_header(packet_append(packet, VXLAN_HEADER_LEN),
	    vxlan_vni((uint16_t)to_id, (uint16_t)from_id));
	frame = packet_append(packet, len);
	vxlan_build_heartbeat(frame, len, conn->uid, mtu);
	packet_end_datagram(packet);
	packet->urgent = true;
	packet->to = conn->fast_remote;
	packet->local = conn->fast_local;
	overlay_socket_send(conn, true, packet, &result, now);
	conn->fastdp.mtu_exceeded = result.error == EMSGSIZE;
	conn->fastdp.blocked = result.error == EPERM;
}

static void
explain_failure(const struct overlay_conn *conn, struct reason *why)
{
	const struct overlay *overlay = conn->overlay;
	char peer[PEER_ID_STRLEN];

	peer_id_format(conn->peer, peer);
	if (overlay->ops->short_id(overlay->mesh, conn->peer) >= FAST_IDS)
		reason_set(why, CAUSE_FAST_ID, peer);
	else if (conn->fastdp.mtu_exceeded)
		reason_set(why, CAUSE_FAST_NARROW,
		    DETAIL("%u", overlay->conf.mtu + VXLAN_OVERHEAD), peer);
	else if (conn->has_key && conn->fastdp.blocked)
		reason_set(why, CAUSE_FAST_ESP_BLOCKED, peer);
	else if (conn->has_key)
		reason_set(why, CAUSE_FAST_ESP_SILENT,
		    DETAIL("%u", conn->fast_remote.port), peer);
	else
		reason_set(why, CAUSE_FAST_SILENT,
		    DETAIL("%u", conn->fast_remote.port), peer);
}

void
overlay_fast_problem(
    const struct overlay *overlay, struct reason *why, uint64_t now)
{
	const struct overlay_conn *conn;

	reason_set(why, CAUSE_NONE);
	if (overlay->fast == NULL || !overlay->fast->on)
		return;
	OVERLAY_FOREACH(conn, overlay, by_peer)
		if (fastdp_fails(&conn->fastdp, now)) {
			explain_failure(conn, why);
			return;
		}
}

/*
 * Updates conn->fast_warned. Logs the reason once when the fast path to a
 * neighbour begins to fail, and logs a message when it works again.
 */
static void
track_failure(struct overlay_conn *conn, uint64_t now)
{
	char text[CAUSE_TEXT_MAX], peer[PEER_ID_STRLEN];
	struct reason why;

	if (conn->fast_works && conn->fast_warned)
		log_info("the fast path to %s works again",
		    peer_id_format(conn->peer, peer));
	if (conn->fast_works)
		conn->fast_warned = false;
	if (conn->fast_warned || !conn->overlay->fast->on ||
	    !fastdp_fails(&conn->fastdp, now))
		return;
	conn->fast_warned = true;
	explain_failure(conn, &why);
	log_info("%s", reason_text(&why, text));
}

/*
 * If the fast path fails while other packets of the peer still arrive, another
 * program may have removed the keys for ESP on one of the two hosts. So this
 * function asks for new keys. It asks only once until the path works again,
 * because a firewall may be the reason instead. Weave Net's routers cannot
 * renew keys.
 */
static void
request_keys_on_failure(struct overlay_conn *conn, uint64_t now)
{
	uint64_t received = sleeve_stats(conn->sleeve)->packets_received;

	if (!conn->fast_warned) {
		conn->sleeve_rx_at_failure = received;
	} else if (conn->has_key && received > conn->sleeve_rx_at_failure) {
		/* No count exceeds this, so we ask only once. */
		conn->sleeve_rx_at_failure = UINT64_MAX;
		conn->overlay->ops->reauth(conn->overlay->mesh, conn->id, now);
	}
}

uint64_t
overlay_fast_tick(struct overlay_conn *conn, uint64_t now)
{
	uint64_t due;

	if (!conn->fastdp.on)
		return UINT64_MAX;
	if (fastdp_tick(&conn->fastdp, now, &due))
		send_heartbeat(conn, now);
	if (fastdp_works(&conn->fastdp, now) != conn->fast_works ||
	    conn->fast_kept)
		update_hop(conn, now);
	track_failure(conn, now);
	request_keys_on_failure(conn, now);
	return due;
}

void
overlay_fast_control(struct overlay_conn *conn,
    const struct overlay_message *message, uint64_t now)
{
	struct imsg_esp_message esp = {.conn = conn->id};

	if (conn->fastdp.on && message->tag == FASTDP_RECEIVED)
		fastdp_reported(&conn->fastdp, now);
	else if (conn->esp && message->tag == FASTDP_ESP &&
	    message->len == sizeof(esp.body)) {
		memcpy(esp.body, message->body, sizeof(esp.body));
		conn->overlay->ops->send_parent(
		    conn->overlay->mesh, TO_PARENT(IMSG_ESP_MESSAGE, esp));
	} else
		overlay_drop(conn->overlay, DROP_BAD_CONTROL);
}

/*
 * Frames that the kernel did not pass on itself, but left to the engine.
 */

static bool
has_fast_address(const struct overlay_conn *conn, uint32_t addr)
{
	return conn->fastdp.on && ipaddr_ipv4(conn->fast_remote.addr) == addr;
}

/*
 * Finds the neighbour that sent us a packet from this address. Mostly this is
 * "first", the peer where the packet's frame entered the mesh. Otherwise it is
 * a neighbour that relays the frame.
 */
static struct overlay_conn *
conn_at(struct overlay *overlay, uint32_t addr, uint64_t first)
{
	struct overlay_conn *conn = overlay_conn_of_peer(overlay, first);

	if (conn != NULL && has_fast_address(conn, addr))
		return conn;
	OVERLAY_FOREACH(conn, overlay, by_peer)
		if (has_fast_address(conn, addr))
			return conn;
	return NULL;
}

/*
 * Handles a heartbeat of the peer. From now on, we send to the address that it
 * came from, because the peer's address may have changed since the connection
 * was made.
 */
static void
recv_heartbeat(struct overlay_conn *conn, const struct packet *packet,
    uint32_t from_addr, uint64_t now)
{
	const struct overlay_message report = {OVERLAY_FASTDP, FASTDP_RECEIVED};

	if (!vxlan_check_heartbeat(packet->data, packet->len, conn->uid)) {
		overlay_drop(conn->overlay, DROP_BAD_SPECIAL);
		return;
	}
	if (ipaddr_ipv4(conn->fast_remote.addr) != from_addr) {
		conn->fast_remote.addr = ipaddr_from_ipv4(from_addr);
		/* This makes overlay_fast_tick() call update_hop(). */
		conn->fast_works = false;
	}
	if (fastdp_recv_heartbeat(&conn->fastdp, now))
		overlay_conn_control(conn, &report, now);
	overlay_conn_mark_dirty(conn);
}

/* Forwards a pod's frame that came by VXLAN from this address. */
static void
recv_frame(struct overlay *overlay, struct frame *frame, uint32_t from_addr,
    uint64_t now)
{
	struct overlay_conn *conn = conn_at(overlay, from_addr, frame->first);

	frame_decode(frame);
	if (conn == NULL) {
		overlay_drop(overlay, DROP_UNKNOWN_NAME);
	} else if (frame->class == FRAME_BAD) {
		overlay_drop(overlay, DROP_SHORT_FRAME);
	} else {
		conn->fast_counts.packets_received++;
		conn->fast_counts.bytes_received += frame->len;
		forward_remote(&overlay->forward, conn->peer, frame, now);
	}
}

/*
 * Handles a heartbeat or a frame that came by VXLAN, and that the kernel left
 * to us.
 */
static void
recv_miss(struct overlay *overlay, struct packet *packet, uint64_t now)
{
	struct overlay_fast *fast = overlay->fast;
	struct overlay_conn *conn;
	struct fast_miss miss;
	struct frame frame = {0};
	uint16_t last_id, first_id;
	uint32_t from_addr;

	/*
	 * A struct fast_miss precedes each frame that the kernel did not pass.
	 * The struct begins with a VNI of 24 bits in a field of 32 bits, so its
	 * first byte is 0. Data that begin with another byte are frames that
	 * this host itself sends on the device. We ignore them.
	 */
	if (packet->len < sizeof(miss) || packet->data[0] != 0)
		return;
	memcpy(&miss, packet->data, sizeof(miss));
	packet_pull(packet, sizeof(miss));
	vxlan_vni_split(ntohl(miss.vni), &last_id, &first_id);
	from_addr = ntohl(miss.from);
	frame.data = packet->data;
	frame.len = packet->len;
	frame.first = fast->owners[first_id];
	frame.last = fast->owners[last_id];
	if (frame.first == PEER_ID_UNKNOWN || frame.last == PEER_ID_UNKNOWN) {
		overlay_drop(overlay, DROP_UNKNOWN_PEER);
		return;
	}
	if (!vxlan_is_special(packet->data, packet->len)) {
		recv_frame(overlay, &frame, from_addr, now);
		return;
	}
	conn = overlay_conn_of_peer(overlay, frame.first);
	if (conn != NULL && conn->fastdp.on)
		recv_heartbeat(conn, packet, from_addr, now);
	else
		overlay_drop(overlay, DROP_BAD_SPECIAL);
}

void
lane_miss_readable(struct lane *lane, uint64_t now)
{
	struct overlay *overlay = lane->overlay;
	const struct tap tap = {overlay->fast->miss, false};
	struct virtio_net_hdr header;
	size_t count = 0;

	lane->queueing = !fq_empty(lane->remote);
	while (count < OVERLAY_PACKETS_IN &&
	    tap_read(&tap, lane->in[count], &header) == 1)
		count++;
	now = lane_lock(lane, now);
	for (size_t i = 0; i < count; i++)
		recv_miss(overlay, lane->in[i], now);
	overlay_end_batch(overlay, now);
	lane_unlock(lane, now);
	lane_end_receive(lane, count);
}
