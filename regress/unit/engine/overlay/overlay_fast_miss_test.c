/*
 * The heartbeats of the fast path, and the frames that the kernel leaves to the
 * engine. The test plays the kernel; the connections have no password.
 */
#include <sys/mman.h>
#include <sys/socket.h>

#include <arpa/inet.h>
#include <sodium.h>

#include "regress/lib/fakes/fake_mesh.h"
#include "regress/unit/process_fixture.h"
#include "weaved/engine/overlay/overlay_internal.h"
#include "weaved/engine/overlay/vxlan.h"

/* The names of the hosts, which are also their short ids. */
enum {
	SELF = 1,
	PEER,
	RELAY,
	SLOW, /* has no fast path */
	FAR /* is no neighbour */
};

#define ADDR(peer) (0xc0000200u + (peer))
#define MTU 1376

static struct overlay *overlay;
static int device, tap;

FAKE(ssize_t, sendmsg, int fd, const struct msghdr *msg, int flags)
{
	return 1;
}

static void
op_control(struct mesh *mesh, uint32_t conn, uint8_t tag, const uint8_t *body,
    size_t len, uint64_t at)
{
}

static size_t
op_broadcast_hops(
    const struct mesh *mesh, uint64_t source, const uint64_t **hops)
{
	return 0;
}

static uint64_t
op_short_id_owner(const struct mesh *mesh, uint16_t id)
{
	return id <= FAR ? id : PEER_ID_UNKNOWN;
}

static void
setup(void)
{
	static const struct overlay_ops ops = {.control = op_control,
	    .next_hop = fake_mesh_next_hop,
	    .short_id = fake_mesh_short_id,
	    .broadcast_hops = op_broadcast_hops,
	    .failed = fake_mesh_failed,
	    .yield = fake_mesh_yield,
	    .peer_known = fake_mesh_peer_known,
	    .short_id_owner = op_short_id_owner,
	    .routes_version = fake_mesh_routes_version};
	const int table = memfd_create("fast", 0);
	int pair[2];

	log_init(log_keep, NULL);
	ATF_REQUIRE(
	    sodium_init() != -1 && ftruncate(table, sizeof(struct fast)) == 0);
	ATF_REQUIRE_EQ(
	    0, socketpair(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK, 0, pair));
	overlay =
	    overlay_new(&(struct overlay_conf){SELF, .port = 6783, .mtu = MTU},
		&ops, NULL, 0);
	ATF_REQUIRE(
	    overlay != NULL && overlay_set_fast(overlay, table, pair[0]));
	device = pair[1];
	ATF_REQUIRE_EQ(
	    0, socketpair(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK, 0, pair));
	overlay_set_fd(overlay, 0, LANE_TAP, pair[0]);
	tap = pair[1];
	overlay_use_fast(overlay, true);
	for (uint32_t peer = PEER; peer <= SLOW; peer++) {
		struct mesh_link link = {peer, peer, .version = 2,
		    .remote = {IPADDR4(ADDR(peer)), 6783}, .has_overlays = true,
		    .offered = "fastdp sleeve"};

		strlcpy(link.overlays, peer == SLOW ? "sleeve" : link.offered,
		    sizeof(link.overlays));
		ATF_REQUIRE_EQ(
		    CAUSE_NONE, overlay_prepare(overlay, peer, &link));
		overlay_confirm(overlay, peer, 0);
	}
	overlay_tick(overlay, 0);
}

/* Returns true if the frame reaches the pods. */
static bool
miss(uint16_t first, uint32_t from, size_t len, bool heartbeat)
{
	const struct fast_miss head = {
	    .vni = htonl(vxlan_vni(SELF, first)), .from = htonl(from)};
	uint8_t data[sizeof(head) + FRAME_ETHERNET + MTU];

	memset(data, 2, sizeof(data));
	memcpy(data, &head, sizeof(head));
	data[sizeof(head) + FRAME_MAC + 1] = (uint8_t)(16 + first);
	if (heartbeat)
		vxlan_build_heartbeat(data + sizeof(head), len, first, MTU);
	ATF_REQUIRE(write(device, data, sizeof(head) + len) > 0);
	lane_miss_readable(overlay_lane(overlay, 0), 0);
	return read(tap, data, sizeof(data)) > 0;
}

static bool
frame_of(uint16_t first, uint32_t from)
{
	return miss(first, from, 60, false);
}

TEST(frame_counts_only_from_the_address_of_a_fast_neighbour)
{
	setup();
	ATF_CHECK(frame_of(PEER, ADDR(PEER)));
	ATF_CHECK(frame_of(PEER, ADDR(RELAY)));
	ATF_CHECK(frame_of(FAR, ADDR(RELAY)));
	ATF_CHECK(!frame_of(PEER, ADDR(FAR)));
	ATF_CHECK(!frame_of(SLOW, ADDR(SLOW)));
	ATF_CHECK(!miss(PEER, ADDR(PEER), FRAME_ETHERNET - 1, false));
	overlay_free(overlay);
}

TEST(heartbeat_moves_a_fast_neighbour_to_its_new_address)
{
	setup();
	miss(PEER, ADDR(FAR), FRAME_ETHERNET + MTU, true);
	ATF_CHECK(frame_of(PEER, ADDR(FAR)));
	ATF_CHECK(!frame_of(PEER, ADDR(PEER)));
	miss(SLOW, ADDR(SLOW), FRAME_ETHERNET + MTU, true);
	miss(FAR, ADDR(FAR), FRAME_ETHERNET + MTU, true);
	ATF_CHECK_EQ(2, overlay->counters.drop[DROP_BAD_SPECIAL]);
	overlay_free(overlay);
}
