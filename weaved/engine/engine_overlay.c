/*
 * Callbacks from the overlay: access to the mesh, and the parent's help with
 * ESP.
 */
#include <sched.h>

#include <string.h>

#include "weaved/child.h"
#include "weaved/engine/engine_internal.h"
#include "weaved/engine/overlay/workers.h"

static void overlay_op_give_way(struct mesh *);
static void overlay_op_esp_start(
    struct mesh *, uint32_t, const struct mesh_link *);
static void overlay_op_esp_message(
    struct mesh *, uint32_t, const uint8_t[FASTDP_ESP_LEN]);
static void overlay_op_esp_end(struct mesh *, uint32_t);

const struct overlay_ops engine_overlay_ops = {
    .control = mesh_overlay_send,
    .established = mesh_overlay_established,
    .suspect = mesh_overlay_suspect,
    .silent = mesh_overlay_silent,
    .failed = mesh_overlay_failed,
    .peer_known = mesh_peer_known,
    .next_hop = mesh_next_hop,
    .broadcast_hops = mesh_broadcast_hops,
    .address_owner = engine_ipam_owner,
    .want = mesh_overlay_want,
    .may_answer = mesh_overlay_may_answer,
    .own_packet = mesh_own_packet,
    .trusts = mesh_trusts,
    .short_id = mesh_short_id,
    .short_id_owner = mesh_short_id_owner,
    .routes_version = mesh_routes_version,
    .esp_start = overlay_op_esp_start,
    .esp_message = overlay_op_esp_message,
    .esp_end = overlay_op_esp_end,
    .reauth = mesh_reauth,
    .watch_write = workers_watch_write,
    .give_way = overlay_op_give_way,
    .urgent = mesh_urgent,
    .wake = workers_wake,
};

static void
overlay_op_give_way(struct mesh *mesh)
{
	sched_yield();
}

/*
 * Asks the parent to set up ESP for this connection. Gives it the session key
 * only with protocol version 2: with version 3, the parent has its own key.
 */
static void
overlay_op_esp_start(
    struct mesh *mesh, uint32_t conn, const struct mesh_link *link)
{
	struct imsg_esp_start message = {.peer = link->peer,
	    .conn = conn,
	    .session = link->session,
	    .local = ipaddr_ipv4(link->local.addr),
	    .remote = ipaddr_ipv4(link->remote.addr),
	    .trusted = link->trusted};

	if (link->session == 0)
		memcpy(message.key, link->keys[0], sizeof(message.key));
	child_send(IMSG_ESP_START, 0, &message, sizeof(message));
	explicit_bzero(&message, sizeof(message));
}

static void
overlay_op_esp_message(
    struct mesh *mesh, uint32_t conn, const uint8_t body[FASTDP_ESP_LEN])
{
	struct imsg_esp_message message = {.conn = conn};

	/* a peer may send any number of these messages */
	if (child_is_ahead())
		return;
	memcpy(message.body, body, sizeof(message.body));
	child_send(IMSG_ESP_MESSAGE, 0, &message, sizeof(message));
}

static void
overlay_op_esp_end(struct mesh *mesh, uint32_t conn)
{
	const struct imsg_esp_conn message = {conn};

	child_send(IMSG_ESP_END, 0, &message, sizeof(message));
}

void
engine_handle_esp_message(void *arg, struct imsg *imsg)
{
	const struct imsg_esp_message *message = imsg->data;

	overlay_fast_message(
	    engine.overlay, message->conn, message->body, proc_now());
	engine_tick();
}

void
engine_handle_esp_ready(void *arg, struct imsg *imsg)
{
	const struct imsg_esp_conn *message = imsg->data;

	overlay_fast_ready(engine.overlay, message->conn, proc_now());
	engine_tick();
}
