/* Connects the measurements of bench.h to the overlay's connections. */
#include "common/clock.h"
#include "weaved/engine/overlay/overlay_internal.h"

static void bench_op_send(void *, uint64_t, const uint8_t *, size_t, uint64_t);
static bool bench_op_busy(void *);
static uint64_t bench_op_clock(void *);

const struct bench_ops overlay_bench_ops = {
    .send = bench_op_send,
    .busy = bench_op_busy,
    .clock = bench_op_clock,
};

static void
bench_op_send(
    void *arg, uint64_t peer, const uint8_t *data, size_t len, uint64_t now)
{
	struct overlay *overlay = arg;
	struct frame frame = {.data = data,
	    .len = len,
	    .first = overlay->conf.peer_id,
	    .last = peer};
	uint64_t hop = overlay_route_next_hop(overlay, peer);

	frame_decode(&frame);
	if (hop == PEER_ID_UNKNOWN)
		overlay_drop(overlay, DROP_NO_ROUTE);
	else
		overlay_route_send(overlay, hop, &frame, now);
}

static bool
bench_op_busy(void *arg)
{
	const struct overlay *overlay = arg;
	const struct overlay_socket *sockets = overlay->lanes[0]->sockets;

	return sockets[LANE_DF].count != 0 || sockets[LANE_NODF].count != 0;
}

static uint64_t
bench_op_clock(void *arg)
{
	return clock_us(CLOCK_MONOTONIC);
}

enum cause
overlay_bench_start(struct overlay *overlay, uint64_t peer, uint64_t session,
    const struct ctl_bench *bench, uint64_t now)
{
	struct overlay_conn *conn = overlay_conn_of_peer(overlay, peer);
	uint32_t mtu = overlay->conf.mtu;

	if (bench_running(overlay->bench))
		return CAUSE_BENCH_RUNNING;
	if (conn == NULL || sleeve_mtu(conn->sleeve) == 0)
		return CAUSE_BENCH_OVERLAY;
	if (sleeve_mtu(conn->sleeve) < mtu)
		mtu = sleeve_mtu(conn->sleeve);
	if (mtu > BENCH_FRAME_MAX - FRAME_ETHERNET)
		mtu = BENCH_FRAME_MAX - FRAME_ETHERNET;
	return bench_start(overlay->bench, peer, session, mtu + FRAME_ETHERNET,
		   bench->seconds, bench->mbits, now)
	    ? CAUSE_NONE
	    : CAUSE_NO_BENCH;
}

void
overlay_bench_cancel(struct overlay *overlay)
{
	bench_cancel(overlay->bench);
}

bool
overlay_bench_result(struct overlay *overlay, struct ctl_bench_result *row)
{
	return bench_result(overlay->bench, row);
}
