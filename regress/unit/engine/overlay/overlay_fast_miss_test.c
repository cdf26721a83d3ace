/*
 * The heartbeats of the fast path, and the frames that the kernel leaves to the
 * engine. The test plays the kernel; the connections have no password.
 */
#include <sys/mman.h>
#include <sys/socket.h>

#include <arpa/inet.h>
#include <sodium.h>

#include "regress/lib/fakes/fake_mesh.h"
#include "regress/unit/spy_fixture.h"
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
static int device;
static uint64_t now, without_id, came_from;

SPY_AS(
    uint64_t, sleeve_tick, UINT64_MAX, 0, struct sleeve *sleeve, uint64_t at);
SPY(sleeve_confirm, struct sleeve *sleeve, uint64_t at);

FAKE(void, overlay_socket_send, void *arg, bool df, struct packet *packet,
    struct sleeve_result *result, uint64_t at)
{
	spy_record("heartbeat");
	packet_put(overlay->pool, packet);
}

FAKE(void, forward_remote, struct forward *forward, uint64_t from,
    struct frame *frame, uint64_t at)
{
	came_from = from;
}

static void
op_control(struct mesh *mesh, uint32_t conn, uint8_t tag, const uint8_t *body,
    size_t len, uint64_t at)
{
}

static uint32_t
op_short_id(const struct mesh *mesh, uint64_t peer)
{
	return peer == without_id ? FAST_IDS : (uint32_t)peer;
}

static uint64_t
op_short_id_owner(const struct mesh *mesh, uint16_t id)
{
	return id <= FAR ? id : PEERNAME_UNKNOWN;
}

static void
setup(void)
{
	static const struct overlay_ops ops = {.control = op_control,
	    .next_hop = fake_mesh_next_hop,
	    .short_id = op_short_id,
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

/* Returns the neighbour that the frame came from, or 0 if it is dropped. */
static uint64_t
miss(uint16_t first, uint32_t from, size_t len, bool heartbeat)
{
	const struct fast_miss head = {
	    .vni = htonl(vxlan_vni(SELF, first)), .from = htonl(from)};
	uint8_t data[sizeof(head) + FRAME_ETHERNET + MTU];

	memset(data, 2, sizeof(data));
	memcpy(data, &head, sizeof(head));
	if (heartbeat)
		vxlan_build_heartbeat(data + sizeof(head), len, first, MTU);
	ATF_REQUIRE(write(device, data, sizeof(head) + len) > 0);
	came_from = 0;
	lane_miss_readable(overlay_lane(overlay, 0), now);
	return came_from;
}

static uint64_t
frame_of(uint16_t first, uint32_t from)
{
	return miss(first, from, 60, false);
}

TEST(frame_counts_only_from_the_address_of_a_fast_neighbour)
{
	setup();
	ATF_CHECK_EQ(PEER, frame_of(PEER, ADDR(PEER)));
	ATF_CHECK_EQ(RELAY, frame_of(PEER, ADDR(RELAY)));
	ATF_CHECK_EQ(RELAY, frame_of(FAR, ADDR(RELAY)));
	ATF_CHECK_EQ(0, frame_of(PEER, ADDR(FAR)));
	ATF_CHECK_EQ(0, frame_of(SLOW, ADDR(SLOW)));
	ATF_CHECK_EQ(0, miss(PEER, ADDR(PEER), FRAME_ETHERNET - 1, false));
	overlay_free(overlay);
}

TEST(heartbeat_moves_a_fast_neighbour_to_its_new_address)
{
	setup();
	miss(PEER, ADDR(FAR), FRAME_ETHERNET + MTU, true);
	ATF_CHECK_EQ(PEER, frame_of(PEER, ADDR(FAR)));
	ATF_CHECK_EQ(0, frame_of(PEER, ADDR(PEER)));
	miss(SLOW, ADDR(SLOW), FRAME_ETHERNET + MTU, true);
	miss(FAR, ADDR(FAR), FRAME_ETHERNET + MTU, true);
	ATF_CHECK_EQ(2, overlay->counters.drop[DROP_BAD_SPECIAL]);
	overlay_free(overlay);
}

static unsigned
heartbeats_to_peer(void)
{
	calls("heartbeat");
	overlay_fast_tick(overlay_conn_find(overlay, PEER), now += 60000);
	return calls("heartbeat");
}

TEST(heartbeat_needs_short_ids_a_buffer_and_a_size_that_udp_allows)
{
	setup();
	ATF_CHECK_EQ(1, heartbeats_to_peer());
	for (without_id = PEER; without_id > 0; without_id--)
		ATF_CHECK_EQ(0, heartbeats_to_peer());
	overlay->conf.mtu = MTU_MAX;
	ATF_CHECK_EQ(0, heartbeats_to_peer());
	overlay->conf.mtu = MTU;
	while (packet_get(overlay->pool) != NULL)
		continue;
	ATF_CHECK_EQ(0, heartbeats_to_peer());
	overlay_free(overlay);
}
