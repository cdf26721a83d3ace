/*
 * A VXLAN packet arrives, and the kernel leaves it to the engine. The input is
 * what the engine reads from the TAP device: struct fast_miss, then the frame.
 * The short ids 1 and 2 belong to us and to a neighbour, 3 to another peer.
 */
#include <sys/mman.h>
#include <sys/socket.h>

#include <fcntl.h>
#include <netinet/in.h>
#include <sodium.h>
#include <stdint.h>
#include <stdlib.h>
#include <unistd.h>

#include "common/log.h"
#include "regress/lib/fakes/fake_mesh.h"
#include "weaved/engine/overlay/overlay.h"
#include "weaved/ipc/fast.h"

#define OURS 1
#define NEIGHBOUR 2
#define PEERS 3

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

/*
 * A packet may cause only one kind of control message: the report that a
 * heartbeat has arrived.
 */
static void
on_control(struct mesh *mesh, uint32_t conn, uint8_t tag, const uint8_t *body,
    size_t len, uint64_t now)
{
	if (tag != 7 || len != 2 || body[0] != 0 || body[1] != 0)
		abort();
}

static bool
on_peer_known(const struct mesh *mesh, uint64_t peer)
{
	return peer <= PEERS;
}

static uint64_t
on_next_hop(const struct mesh *mesh, uint64_t peer)
{
	return NEIGHBOUR;
}

static size_t
on_broadcast_hops(
    const struct mesh *mesh, uint64_t source, const uint64_t **hops)
{
	static const uint64_t hop = NEIGHBOUR;

	*hops = &hop;
	return 1;
}

static uint64_t
on_short_id_owner(const struct mesh *mesh, uint16_t short_id)
{
	return short_id <= PEERS ? short_id : PEER_ID_UNKNOWN;
}

static const struct overlay_ops ops = {
    .control = on_control,
    /* the overlay "sleeve" fails after a minute, because it gets no packets */
    .failed = fake_mesh_failed,
    .peer_known = on_peer_known,
    .next_hop = on_next_hop,
    .broadcast_hops = on_broadcast_hops,
    .short_id = fake_mesh_short_id,
    .short_id_owner = on_short_id_owner,
    .routes_version = fake_mesh_routes_version,
    .watch_write = fake_mesh_watch_write,
    .yield = fake_mesh_yield,
};

/*
 * Makes an overlay that reads one end of a socket pair instead of the fast
 * path's TAP device. Returns the other end, to which the fuzzer writes.
 */
static int
make_overlay(struct overlay **overlay)
{
	const struct overlay_conf conf = {
	    .peer_id = OURS, .port = 6783, .mtu = 1376};
	const struct mesh_link link = {.peer = NEIGHBOUR,
	    .uid = 5,
	    .has_overlays = true,
	    .overlays = "fastdp sleeve",
	    .offered = "fastdp sleeve",
	    .remote = {IPADDR4(INADDR_LOOPBACK), 6783}};
	int table = memfd_create("fast", 0), pair[2];

	if (sodium_init() == -1 ||
	    (*overlay = overlay_new(&conf, &ops, NULL, 0)) == NULL ||
	    ftruncate(table, sizeof(struct fast)) == -1 ||
	    socketpair(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK, 0, pair) == -1 ||
	    !overlay_set_fast(*overlay, table, pair[0]))
		abort();
	overlay_use_fast(*overlay, true);
	overlay_set_fd(
	    *overlay, 0, LANE_TAP, open("/dev/null", O_WRONLY | O_CLOEXEC));
	if (overlay_prepare(*overlay, 1, &link) != CAUSE_NONE)
		abort();
	overlay_confirm(*overlay, 1, 0);
	overlay_tick(*overlay, 0);
	return pair[1];
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	static struct overlay *overlay;
	static uint64_t now;
	static int tap;

	if (overlay == NULL) {
		log_set_level(LOGLEVEL_ERROR);
		tap = make_overlay(&overlay);
	}
	if (len == 0 || write(tap, data, len) == -1)
		return 0;
	now += 1000;
	lane_miss_readable(overlay_lane(overlay, 0), now);
	overlay_tick(overlay, now);
	return 0;
}
