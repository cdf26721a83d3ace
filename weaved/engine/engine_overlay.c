/* Callbacks from the overlay. */
#include <sched.h>

#include "common/clock.h"
#include "weaved/engine/engine_internal.h"
#include "weaved/engine/overlay/workers.h"

static void overlay_op_yield(struct mesh *);

const struct overlay_ops engine_overlay_ops = {
    .control = mesh_overlay_send,
    .established = mesh_overlay_established,
    .suspect = mesh_overlay_set_suspicion,
    .silent = mesh_overlay_probe,
    .paused = mesh_overlay_paused,
    .failed = mesh_overlay_failed,
    .peer_known = mesh_peer_is_member,
    .next_hop = mesh_next_hop,
    .broadcast_hops = mesh_broadcast_hops,
    .address_owner = engine_ipam_owner,
    .arp = engine_ipam_arp,
    .snoop = engine_multicast_snoop,
    .moved_here = engine_multicast_guest_arrived,
    .wanted = engine_multicast_wanted,
    .want = paths_want,
    .relay = paths_next_relay,
    .may_answer = punch_may_answer,
    .refused = punch_refused,
    .checked = punch_checked,
    .own_packet = mesh_own_packet,
    .clock = clock_us,
    .trusts = mesh_trusts,
    .short_id = mesh_short_id,
    .short_id_owner = mesh_short_id_owner,
    .routes_version = mesh_routes_version,
    .send_parent = engine_send_parent,
    .reauth = mesh_reauth,
    .watch_write = workers_watch_write,
    .yield = overlay_op_yield,
    .urgent = mesh_urgent,
    .wake = workers_wake,
};

static void
overlay_op_yield(struct mesh *mesh)
{
	sched_yield();
}
