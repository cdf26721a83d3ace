/* Shows the overlay as rows of the control protocol. */
#include "weaved/engine/overlay/overlay_internal.h"

#include <stdio.h>
#include <string.h>

struct show_arg {
	mesh_emit emit;
	void *arg;
	uint64_t now;
};

struct flows {
	uint64_t ours; /* this host's peer ID */
	uint64_t count;
};

static void
show_mac(void *arg, const uint8_t mac[6], uint64_t peer, uint64_t last_seen)
{
	const struct show_arg *show = arg;
	struct ctl_mac row = {
	    .peer = peer, .age = (uint32_t)((show->now - last_seen) / 1000)};

	memcpy(row.mac, mac, sizeof(row.mac));
	show->emit(show->arg, CTL_MAC, &row, sizeof(row));
}

/* Each MAC address of another peer counts as one flow. */
static void
count_flow(void *arg, const uint8_t mac[6], uint64_t peer, uint64_t last_seen)
{
	struct flows *flows = arg;

	if (peer != flows->ours)
		flows->count++;
}

static void
show_counter(const struct show_arg *show, const char *name, uint64_t value)
{
	struct ctl_counter row = {.value = value};

	snprintf(row.name, sizeof(row.name), "overlay.%s", name);
	show->emit(show->arg, CTL_COUNTER, &row, sizeof(row));
}

static void
show_counters(const struct overlay *overlay, const struct show_arg *show)
{
	struct overlay_counters sum = overlay->counters;
	uint64_t frames_in = 0, frames_out = 0;
	struct flows flows = {.ours = overlay->forward.ours};
	char name[48];

	for (unsigned i = 0; i <= overlay->conf.threads; i++) {
		frames_in += overlay->lanes[i]->tap_frames_in;
		frames_out += overlay->lanes[i]->tap_frames_out;
		for (int drop = 0; drop < OVERLAY_DROP_MAX; drop++)
			sum.drop[drop] += overlay->lanes[i]->drop[drop];
	}
	mactable_walk(overlay->macs, show->now, count_flow, &flows);
	show_counter(show, "flows", flows.count);
	show_counter(show, "tap.frames_in", frames_in);
	show_counter(show, "tap.frames_out", frames_out);
	show_counter(show, "relayed", sum.relayed);
	show_counter(show, "mac.moves", sum.mac_moves);
	show_counter(show, "mac.local_moves", sum.local_mac_moves);
	show_counter(show, "mac.held", sum.mac_held);
	show_counter(show, "address_changes", sum.address_changes);
	show_counter(show, "mtu_searches", sum.mtu_searches);
	for (int i = 0; i < OVERLAY_DROP_MAX; i++) {
		snprintf(name, sizeof(name), "drop.%s",
		    overlay_drop_name((enum overlay_drop)i));
		show_counter(show, name, sum.drop[i]);
	}
}

static void
show_drops(const struct overlay_conn *conn, const struct show_arg *show)
{
	const struct sleeve_stats *stats = sleeve_stats(conn->sleeve);
	struct ctl_drop row;

	for (int i = 0; i < OVERLAY_DROP_MAX; i++) {
		if (stats->drop[i] == 0)
			continue;
		memset(&row, 0, sizeof(row));
		row.peer = conn->peer;
		row.count = stats->drop[i];
		snprintf(row.reason, sizeof(row.reason), "%s",
		    overlay_drop_name((enum overlay_drop)i));
		show->emit(show->arg, CTL_DROP, &row, sizeof(row));
	}
}

static void
show_connections(const struct overlay *overlay, const struct show_arg *show)
{
	const struct overlay_conn *conn;

	OVERLAY_FOREACH(conn, overlay, by_id) {
		const struct ctl_peer_mtu row = {
		    conn->peer, sleeve_peer_mtu(conn->sleeve)};

		show_drops(conn, show);
		if (row.mtu != 0)
			show->emit(show->arg, CTL_PEER_MTU, &row, sizeof(row));
	}
}

void
overlay_update_loads(
    struct overlay *overlay, const struct imsg_lane_times *scheduler)
{
	for (unsigned i = 0; i <= overlay->conf.threads; i++) {
		struct lane *lane = overlay->lanes[i];
		const struct lane_times times = {.now = scheduler->now,
		    .worked = lane->worked,
		    .polled = lane->polled,
		    .ran = scheduler->lanes[i].ran,
		    .waited = scheduler->lanes[i].waited};

		lane_load_update(&lane->load, &times);
	}
}

static void
show_lane(const struct lane *lane, const struct show_arg *show)
{
	const struct overlay_conn *conn;
	struct ctl_lane row;

	memset(&row, 0, sizeof(row));
	row.number = lane->number;
	row.port = lane->port;
	row.busy = lane->worked + lane->load.unseen;
	row.frames_in = lane->tap_frames_in;
	row.frames_out = lane->tap_frames_out;
	row.load = lane->load.busy;
	row.waiting = lane->load.waiting;
	OVERLAY_FOREACH(conn, lane->overlay, by_peer) {
		if (!sleeve_established(conn->sleeve))
			continue;
		row.peers++;
		if (lane->number != 0 &&
		    !sleeve_port_works(conn->sleeve, lane->number))
			row.shared++;
	}
	show->emit(show->arg, CTL_LANE, &row, sizeof(row));
}

void
overlay_show(const struct overlay *overlay, uint32_t parts, mesh_emit emit,
    void *arg, uint64_t now)
{
	struct show_arg show = {emit, arg, now};

	if ((parts & CTL_SHOW_STATUS) != 0)
		for (unsigned i = 0; i <= overlay->conf.threads; i++)
			show_lane(overlay->lanes[i], &show);
	if ((parts & CTL_SHOW_MACS) != 0)
		mactable_walk(overlay->macs, now, show_mac, &show);
	if ((parts & CTL_SHOW_COUNTERS) != 0)
		show_counters(overlay, &show);
	if ((parts & CTL_SHOW_CONNECTIONS) != 0)
		show_connections(overlay, &show);
}

void
overlay_flap_problem(
    const struct overlay *overlay, struct reason *why, uint64_t now)
{
	const struct forward_flap *flap = &overlay->forward.flap;
	char mac[PEER_ID_STRLEN];

	reason_set(why, CAUSE_NONE);
	if (flap->moves >= FORWARD_FLAP_MOVES && now < flap->until)
		reason_set(
		    why, CAUSE_MAC_FLAPS, peer_id_format(flap->mac, mac));
}
