/*
 * Creates, finds and ends the overlay's connections to neighbours. Each has a
 * sleeve, and passes these stages:
 *
 *   overlay_prepare()  makes it; overlay_conn_find() finds it by its id
 *   overlay_confirm()  starts it; overlay_conn_of_peer() finds it, too
 *   overlay_stop()     frees it
 *
 * The other overlay_*() functions pass the mesh's requests to the sleeve, and
 * ignore unknown ids. The on_*() functions are the sleeve's callbacks.
 */
#include "weaved/engine/overlay/overlay_internal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void on_control(void *, uint8_t, const uint8_t *, size_t, uint64_t);
static void on_established(void *, uint64_t);
static void on_suspect(void *, enum cause, uint64_t);
static bool on_probe(void *, uint64_t *, uint64_t);
static void on_failed(void *, enum cause, uint64_t);
static void on_frame(void *, struct frame *, uint64_t);
static uint64_t on_clock(void *, uint64_t);
static bool on_trusts(void *, struct ipaddr);
static bool on_may_answer(void *, struct endpoint);
static void on_checked(
    void *, struct ipaddr, struct endpoint, uint8_t, uint64_t);
static void on_answer(void *, struct frame *, uint64_t);

const struct sleeve_ops overlay_sleeve_ops = {
    .send = overlay_socket_send,
    .defer = overlay_socket_defer,
    .send_fallback = fallback_send,
    .control = on_control,
    .established = on_established,
    .suspect = on_suspect,
    .silent = on_probe,
    .failed = on_failed,
    .frame = on_frame,
    .clock = on_clock,
    .trusts = on_trusts,
    .may_answer = on_may_answer,
    .checked = on_checked,
    .answer = on_answer,
};

static struct conn_list *
id_bucket(struct overlay *overlay, uint32_t id)
{
	return &overlay->by_id[id % OVERLAY_BUCKETS];
}

static struct conn_list *
peer_bucket(struct overlay *overlay, uint64_t peer)
{
	return &overlay->by_peer[(peer ^ peer >> 8 ^ peer >> 16) %
	    OVERLAY_BUCKETS];
}

struct overlay_conn *
overlay_conn_find(struct overlay *overlay, uint32_t id)
{
	struct overlay_conn *conn;

	LIST_FOREACH(conn, id_bucket(overlay, id), by_id) {
		if (conn->id == id)
			return conn;
	}
	return NULL;
}

struct overlay_conn *
overlay_conn_of_peer(struct overlay *overlay, uint64_t peer)
{
	struct overlay_conn *conn;

	LIST_FOREACH(conn, peer_bucket(overlay, peer), by_peer) {
		if (conn->peer == peer)
			return conn;
	}
	return NULL;
}

void
overlay_conn_mark_dirty(struct overlay_conn *conn)
{
	if (conn->is_dirty)
		return;
	conn->is_dirty = true;
	TAILQ_INSERT_TAIL(&conn->overlay->dirty, conn, dirty);
}

void
overlay_conn_free(struct overlay_conn *conn)
{
	LIST_REMOVE(conn, by_id);
	if (conn->confirmed)
		LIST_REMOVE(conn, by_peer);
	if (conn->is_dirty)
		TAILQ_REMOVE(&conn->overlay->dirty, conn, dirty);
	overlay_fast_stop(conn);
	if (conn->esp && conn->confirmed)
		conn->overlay->ops->send_parent(conn->overlay->mesh,
		    TO_PARENT(IMSG_ESP_END, (struct imsg_esp_conn){conn->id}));
	sleeve_free(conn->sleeve);
	freezero(conn, sizeof(*conn));
}

void
overlay_conn_control(struct overlay_conn *conn,
    const struct overlay_message *message, uint64_t now)
{
	uint8_t payload[SWITCH_BODY_MAX + 2], outer;
	struct overlay *overlay = conn->overlay;
	size_t len;

	if (switch_encode(&conn->sw, message, &outer, payload, &len))
		overlay->ops->control(
		    overlay->mesh, conn->id, outer, payload, len, now);
}

/* Returns NULL if out of memory. */
static struct sleeve *
make_sleeve(struct overlay *overlay, struct overlay_conn *conn,
    const struct mesh_link *link)
{
	struct sleeve_conf conf = {.ours = overlay->conf.peer_id,
	    .peer = link->peer,
	    .uid = link->uid,
	    .outbound = link->outbound,
	    .has_key = link->has_key,
	    .trusted = link->trusted,
	    .shortcut = link->shortcut,
	    .extended = link->extended,
	    .pings = link->pings,
	    .ports = overlay->conf.threads,
	    .pod_mtu = &overlay->conf.mtu,
	    .local = link->local.addr};
	struct sleeve *sleeve;

	if (link->outbound && !link->shortcut)
		conf.remote = link->remote;
	if (link->has_key)
		memcpy(conf.key, link->keys[0], sizeof(conf.key));
	memcpy(conf.keys, link->keys, sizeof(conf.keys));
	conf.version = link->version;
	conf.aegis = link->aegis;
	conf.partial = link->has_key && link->partial;
	sleeve = sleeve_new(&conf, &overlay_sleeve_ops, conn, &overlay->pool,
	    &overlay->counters);
	explicit_bzero(&conf, sizeof(conf));
	return sleeve;
}

enum cause
overlay_prepare(
    struct overlay *overlay, uint32_t id, const struct mesh_link *link)
{
	struct overlay_conn *conn = calloc(1, sizeof(*conn));

	if (conn == NULL)
		return CAUSE_MEMORY;
	if (!switch_init(&conn->sw, link->offered,
		link->has_overlays ? link->overlays : NULL)) {
		free(conn);
		return CAUSE_NO_OVERLAY;
	}
	conn->sleeve = make_sleeve(overlay, conn, link);
	if (conn->sleeve == NULL) {
		free(conn);
		return CAUSE_MEMORY;
	}
	conn->overlay = overlay;
	conn->id = id;
	conn->peer = link->peer;
	conn->uid = link->uid;
	conn->fast_id = FAST_IDS;
	conn->fast_remote = (struct endpoint){
	    link->remote.addr, (uint16_t)(overlay->conf.port + 1)};
	conn->fast_local = link->local.addr;
	conn->has_key = link->has_key;
	conn->shortcut = link->shortcut;
	conn->pings = link->pings;
	conn->sealed_only = link->sealed_only;
	conn->offers = link->extended && link->version == WIRE_VERSION_NEW;
	conn->due = UINT64_MAX;
	conn->holder.peer_id = link->peer;
	/*
	 * Accept the host key only with encryption; otherwise anybody could
	 * send as its owner.
	 */
	if (link->has_key)
		memcpy(conn->holder.key, link->host_key, CTL_HOST_KEY_LEN);
	ranged_bind(overlay, &conn->holder);
	LIST_INSERT_HEAD(id_bucket(overlay, id), conn, by_id);
	overlay_fast_prepare(conn, link);
	return CAUSE_NONE;
}

void
overlay_confirm(struct overlay *overlay, uint32_t id, uint64_t now)
{
	struct overlay_conn *conn = overlay_conn_find(overlay, id);

	if (conn == NULL || conn->confirmed)
		return;
	conn->confirmed = true;
	LIST_INSERT_HEAD(peer_bucket(overlay, conn->peer), conn, by_peer);
	sleeve_confirm(conn->sleeve, now);
	if (conn->offers)
		overlay->ops->control(
		    overlay->mesh, id, WIRE_DATAGRAM, NULL, 0, now);
	overlay_fast_confirm(conn, now);
	overlay_conn_mark_dirty(conn);
	overlay_end_batch(overlay, now);
}

void
overlay_recv_message(struct overlay *overlay, uint32_t id, uint8_t tag,
    const uint8_t *body, size_t len, uint64_t now)
{
	struct overlay_conn *conn = overlay_conn_find(overlay, id);
	struct overlay_message message;

	if (conn == NULL)
		return;
	if (tag == WIRE_DATAGRAM)
		fallback_receive_message(conn, body, len, now);
	else if (!switch_decode(&conn->sw, tag, body, len, &message))
		overlay_drop(overlay, DROP_BAD_CONTROL);
	else if (message.kind == OVERLAY_FASTDP)
		overlay_fast_control(conn, &message, now);
	else
		sleeve_control(
		    conn->sleeve, message.tag, message.body, message.len, now);
	overlay_conn_mark_dirty(conn);
	overlay_end_batch(overlay, now);
}

void
overlay_stop(struct overlay *overlay, uint32_t id)
{
	struct overlay_conn *conn = overlay_conn_find(overlay, id);

	if (conn != NULL)
		overlay_conn_free(conn);
}

void
overlay_rekey(struct overlay *overlay, uint32_t id,
    const uint8_t keys[2][WIRE_KEY_LEN], uint64_t now)
{
	struct overlay_conn *conn = overlay_conn_find(overlay, id);

	if (conn == NULL)
		return;
	sleeve_rekey(conn->sleeve, keys, now);
	overlay_conn_mark_dirty(conn);
	overlay_end_batch(overlay, now);
}

void
overlay_switch_keys(struct overlay *overlay, uint32_t id, uint64_t now)
{
	struct overlay_conn *conn = overlay_conn_find(overlay, id);

	if (conn == NULL)
		return;
	sleeve_switch(conn->sleeve, now);
	overlay_conn_mark_dirty(conn);
	overlay_end_batch(overlay, now);
}

void
overlay_hold(struct overlay *overlay, uint32_t id)
{
	struct overlay_conn *conn = overlay_conn_find(overlay, id);

	if (conn != NULL)
		sleeve_hold(conn->sleeve);
}

void
overlay_test(struct overlay *overlay, uint64_t now)
{
	struct overlay_conn *conn;

	OVERLAY_FOREACH(conn, overlay, by_id) {
		sleeve_test(conn->sleeve, now);
		overlay_conn_mark_dirty(conn);
	}
	overlay_end_batch(overlay, now);
}

/*
 * Does not call overlay_end_batch(), because the overlay may be in the middle
 * of a batch.
 */
void
overlay_test_one(struct overlay *overlay, uint32_t id, uint64_t now)
{
	struct overlay_conn *conn = overlay_conn_find(overlay, id);

	if (conn == NULL)
		return;
	sleeve_quick_test(conn->sleeve, now);
	overlay_conn_mark_dirty(conn);
}

bool
overlay_tested(const struct overlay *overlay)
{
	const struct overlay_conn *conn;

	OVERLAY_FOREACH(conn, overlay, by_id)
		if (!sleeve_tested(conn->sleeve))
			return false;
	return true;
}

uint64_t
overlay_volume(struct overlay *overlay, uint32_t id)
{
	const struct overlay_conn *conn = overlay_conn_find(overlay, id);
	const struct sleeve_stats *stats;

	if (conn == NULL)
		return 0;
	stats = sleeve_stats(conn->sleeve);
	return stats->bytes_sent + stats->bytes_received;
}

bool
overlay_key_confirmed(struct overlay *overlay, uint32_t id)
{
	const struct overlay_conn *conn = overlay_conn_find(overlay, id);

	return conn == NULL || sleeve_rekey_settled(conn->sleeve);
}

uint64_t
overlay_rx_count(struct overlay *overlay, uint32_t id)
{
	const struct overlay_conn *conn = overlay_conn_find(overlay, id);

	return conn == NULL ? 0 : sleeve_received(conn->sleeve);
}

bool
overlay_measure(struct overlay *overlay, uint32_t id,
    struct estimates *estimates, uint64_t now)
{
	const struct overlay_conn *conn = overlay_conn_find(overlay, id);

	return conn != NULL && sleeve_estimates(conn->sleeve, estimates, now);
}

void
overlay_describe(
    struct overlay *overlay, uint32_t id, struct ctl_connection *row)
{
	struct overlay_conn *conn = overlay_conn_find(overlay, id);
	const struct fasttable_counts *fast;
	const struct sleeve_stats *stats;

	if (conn == NULL) {
		snprintf(row->overlay, sizeof(row->overlay), "none");
		return;
	}
	stats = sleeve_stats(conn->sleeve);
	fast = overlay_fast_counts(conn);
	snprintf(row->overlay, sizeof(row->overlay), "%s",
	    conn->fast_id != FAST_IDS ? "fastdp" : "sleeve");
	row->encrypted = conn->has_key;
	row->mtu = sleeve_mtu(conn->sleeve);
	if (conn->has_key) {
		snprintf(row->cipher, sizeof(row->cipher), "%s",
		    sleeve_cipher_name(conn->sleeve));
		row->key_packets = sleeve_sealed(conn->sleeve);
	}
	row->packets_sent = stats->packets_sent + fast->packets_sent;
	row->packets_received =
	    stats->packets_received + fast->packets_received;
	row->bytes_sent = stats->bytes_sent + fast->bytes_sent;
	row->bytes_received = stats->bytes_received + fast->bytes_received;
	row->drops = stats->drops;
	row->replays = stats->replays;
	row->bad_packets = stats->bad_packets;
}

void
overlay_peers_gone(struct overlay *overlay, const uint64_t *peers, size_t count)
{
	mactable_remove_peers(overlay->macs, peers, count);
}

/*
 * Callbacks from the sleeve.
 */

static void
on_control(
    void *arg, uint8_t tag, const uint8_t *body, size_t len, uint64_t now)
{
	const struct overlay_message message = {OVERLAY_SLEEVE, tag, body, len};

	overlay_conn_control(arg, &message, now);
}

static void
on_established(void *arg, uint64_t now)
{
	struct overlay_conn *conn = arg;

	/*
	 * A shortcut is reported by fallback_tick() instead, once both
	 * directions work.
	 */
	if (!conn->shortcut)
		conn->overlay->ops->established(
		    conn->overlay->mesh, conn->id, now);
}

static void
on_suspect(void *arg, enum cause cause, uint64_t now)
{
	struct overlay_conn *conn = arg;

	conn->overlay->ops->suspect(conn->overlay->mesh, conn->id, cause, now);
}

static bool
on_probe(void *arg, uint64_t *reached, uint64_t now)
{
	struct overlay_conn *conn = arg;

	return conn->overlay->ops->silent(
	    conn->overlay->mesh, conn->id, reached, now);
}

static void
on_failed(void *arg, enum cause cause, uint64_t now)
{
	struct overlay_conn *conn = arg;

	conn->overlay->ops->failed(conn->overlay->mesh, conn->id, cause, now);
}

static void
on_frame(void *arg, struct frame *frame, uint64_t now)
{
	struct overlay_conn *conn = arg;

	conn->overlay->lane->frames_in++;
	if (conn->overlay->conf.ranged && !ranged_admit(conn, frame, now))
		overlay_drop(conn->overlay, DROP_NOT_ITS_OWN);
	else if (fallback_admit(conn, frame, now))
		forward_remote(&conn->overlay->forward, conn->peer, frame, now);
	else
		overlay_drop(conn->overlay, DROP_UNKNOWN_PEER);
}

static uint64_t
on_clock(void *arg, uint64_t now)
{
	const struct overlay_conn *conn = arg;

	return conn->overlay->ops->clock == NULL
	    ? now * 1000
	    : conn->overlay->ops->clock(CLOCK_MONOTONIC);
}

static bool
on_trusts(void *arg, struct ipaddr addr)
{
	struct overlay_conn *conn = arg;

	return conn->overlay->ops->trusts(conn->overlay->mesh, addr);
}

static bool
on_may_answer(void *arg, struct endpoint from)
{
	struct overlay_conn *conn = arg;

	return conn->overlay->ops->may_answer(
	    conn->overlay->conf.paths, conn->peer, from);
}

static void
on_checked(void *arg, struct ipaddr to, struct endpoint from, uint8_t number,
    uint64_t now)
{
	struct overlay_conn *conn = arg;

	if (conn->overlay->ops->checked != NULL)
		conn->overlay->ops->checked(
		    conn->overlay->conf.paths, conn->id, to, from, number, now);
}

static void
on_answer(void *arg, struct frame *frame, uint64_t now)
{
	struct overlay_conn *conn = arg;

	forward_remote(&conn->overlay->forward, PEER_ID_UNKNOWN, frame, now);
}
