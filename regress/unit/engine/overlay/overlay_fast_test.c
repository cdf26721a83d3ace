/*
 * Checks for which connections the engine asks the parent process to protect
 * the fast path, how the engine passes messages between its own parent process
 * and that of the peer, and what it does if no protected packet arrives.
 */
#include <sys/mman.h>
#include <sys/socket.h>

#include <arpa/inet.h>
#include <errno.h>
#include <sodium.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/test.h"
#include "weaved/ipc/fast.h"
#include "regress/lib/fakes/fake_mesh.h"
#include "weaved/engine/frame/frame.h"
#include "weaved/engine/overlay/overlay.h"
#include "weaved/engine/overlay/switch.h"
#include "weaved/engine/overlay/vxlan.h"

#define FASTDP_ESP_LEN 64 /* length of the body of FASTDP_ESP, bytes */

#define CONN 3
#define OURS UINT64_C(1) /* names of both hosts, which are also short ids */
#define PEER UINT64_C(2)
#define UID 5
#define MTU 1376
#define FAILS 61000 /* ms until a path that never worked counts as failed */

static struct {
	unsigned started, ended, messages, reauths;
	uint8_t received[FASTDP_ESP_LEN]; /* last message of the peer */
	uint8_t sent[SWITCH_BODY_MAX + 2]; /* last message to the peer */
	size_t sent_len;
} last_reported;

static int device; /* what is written here, the kernel leaves to the engine */
static int refusal; /* errno with which the kernel refuses packets, or 0 */

/* Replaces the C library's function. */
ssize_t
sendmsg(int fd, const struct msghdr *msg, int flags)
{
	errno = refusal;
	return refusal == 0 ? (ssize_t)msg->msg_iov->iov_len : -1;
}

static void
on_control(struct mesh *mesh, uint32_t conn, uint8_t tag, const uint8_t *body,
    size_t len, uint64_t now)
{
	memcpy(last_reported.sent, body, len);
	last_reported.sent_len = len;
}

static void
on_send(void *mesh, uint32_t type, const void *data, size_t len)
{
	const union parent_request *is = data;

	if (type == IMSG_ESP_START) {
		ATF_CHECK_EQ(CONN, is->IMSG_ESP_START.conn);
		last_reported.started++;
	} else if (type == IMSG_ESP_MESSAGE) {
		memcpy(last_reported.received, is->IMSG_ESP_MESSAGE.body,
		    FASTDP_ESP_LEN);
		last_reported.messages++;
	} else if (type == IMSG_ESP_END)
		last_reported.ended++;
}

/* Gives the overlay a message of the parent; "body" may be NULL. */
static void
receive(struct overlay *overlay, uint32_t type, const uint8_t *body)
{
	struct imsg_esp_message message = {CONN};

	if (body != NULL)
		memcpy(message.body, body, sizeof(message.body));
	overlay_handle_parent(overlay, type, &message, 0);
}

static uint64_t
on_short_id_owner(const struct mesh *mesh, uint16_t short_id)
{
	return short_id <= PEER ? short_id : PEER_ID_UNKNOWN;
}

static void
on_reauth(struct mesh *mesh, uint32_t conn, uint64_t now)
{
	ATF_CHECK_EQ(CONN, conn);
	last_reported.reauths++;
}

static const struct overlay_ops ops = {
    .control = on_control,
    /* the overlay "sleeve" fails, because it has no sockets */
    .failed = fake_mesh_failed,
    .next_hop = fake_mesh_next_hop,
    .short_id = fake_mesh_short_id,
    .short_id_owner = on_short_id_owner,
    .routes_version = fake_mesh_routes_version,
    .send_parent = on_send,
    .reauth = on_reauth,
};

static struct overlay *
overlay_with_fast(bool always)
{
	const struct overlay_conf conf = {
	    .peer_id = OURS, .port = 6783, .mtu = MTU, .fast_always = always};
	int table = memfd_create("fast", 0), pair[2];
	struct overlay *overlay;

	ATF_REQUIRE(sodium_init() != -1);
	ATF_REQUIRE(ftruncate(table, sizeof(struct fast)) == 0);
	ATF_REQUIRE((overlay = overlay_new(&conf, &ops, NULL, 0)) != NULL);
	ATF_REQUIRE(
	    socketpair(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK, 0, pair) == 0);
	ATF_REQUIRE(overlay_set_fast(overlay, table, pair[0]));
	device = pair[1];
	return overlay;
}

static struct mesh_link
link_to(const char *overlays)
{
	struct mesh_link link = {.peer = PEER,
	    .uid = UID,
	    .has_key = true,
	    .version = 2,
	    .has_overlays = true,
	    .offered = "fastdp sleeve",
	    .remote = {IPADDR4(0x7f000001), 6783}};

	strlcpy(link.overlays, overlays, sizeof(link.overlays));
	return link;
}

/*
 * Returns true if the engine asks the parent to set up ESP for this connection.
 */
static bool
asks(struct overlay *overlay, const struct mesh_link *link)
{
	unsigned started = last_reported.started, ended = last_reported.ended;

	ATF_REQUIRE_EQ(CAUSE_NONE, overlay_prepare(overlay, CONN, link));
	overlay_confirm(overlay, CONN, 0);
	overlay_stop(overlay, CONN);
	ATF_CHECK_EQ(
	    last_reported.started - started, last_reported.ended - ended);
	return last_reported.started != started;
}

TEST(esp_is_requested_only_where_needed)
{
	struct overlay *overlay = overlay_with_fast(false);
	struct mesh_link link = link_to("fastdp sleeve");

	ATF_CHECK(asks(overlay, &link));
	link.weaved = true;
	ATF_CHECK(!asks(overlay, &link));
	link.has_key = false;
	ATF_CHECK_MSG(!asks(overlay, &link), "without a password");
	link.trusted = true;
	ATF_CHECK(asks(overlay, &link));
	link = link_to("sleeve");
	ATF_CHECK(!asks(overlay, &link));
	overlay_free(overlay);

	overlay = overlay_with_fast(true);
	link = link_to("fastdp sleeve");
	link.weaved = true;
	ATF_CHECK(asks(overlay, &link));
	overlay_free(overlay);
}

TEST(esp_messages_pass_between_parents)
{
	struct overlay *overlay = overlay_with_fast(false);
	struct mesh_link link = link_to("fastdp sleeve");
	uint8_t message[2 + FASTDP_ESP_LEN] = {0, FASTDP_ESP, 'x'};

	ATF_REQUIRE_EQ(CAUSE_NONE, overlay_prepare(overlay, CONN, &link));
	overlay_confirm(overlay, CONN, 0);
	receive(overlay, IMSG_ESP_MESSAGE, message + 2);
	ATF_CHECK_EQ(sizeof(message), last_reported.sent_len);
	ATF_CHECK(memcmp(message, last_reported.sent, sizeof(message)) == 0);

	overlay_recv_message(
	    overlay, CONN, SWITCH_TAG, message, sizeof(message) - 1, 0);
	ATF_CHECK_EQ_MSG(0, last_reported.messages, "too short");
	overlay_recv_message(
	    overlay, CONN, SWITCH_TAG, message, sizeof(message), 0);
	ATF_CHECK_EQ(1, last_reported.messages);
	ATF_CHECK(
	    memcmp(message + 2, last_reported.received, FASTDP_ESP_LEN) == 0);

	/*
	 * If the connection has ended before the parent answers, the answers
	 * have no effect.
	 */
	overlay_stop(overlay, CONN);
	receive(overlay, IMSG_ESP_MESSAGE, message + 2);
	receive(overlay, IMSG_ESP_READY, NULL);
	ATF_CHECK_EQ(1, last_reported.ended);
	overlay_free(overlay);
}

/* Returns why the fast path of this connection fails if no packet arrives. */
static enum cause
silence_of(const struct mesh_link *link)
{
	struct overlay *overlay = overlay_with_fast(false);
	struct reason why;

	overlay_use_fast(overlay, true);
	ATF_REQUIRE_EQ(CAUSE_NONE, overlay_prepare(overlay, CONN, link));
	overlay_confirm(overlay, CONN, 0);
	receive(overlay, IMSG_ESP_READY, NULL);
	overlay_fast_problem(overlay, &why, 0);
	ATF_CHECK_EQ(CAUSE_NONE, why.cause);
	overlay_tick(overlay, FAILS);
	overlay_fast_problem(overlay, &why, FAILS);
	overlay_free(overlay);
	return why.cause;
}

/* A firewall may block ESP, but not the UDP port, or the other way round. */
TEST(blocked_esp_falls_back_to_sleeve)
{
	struct mesh_link link = link_to("fastdp sleeve");

	ATF_CHECK_EQ(CAUSE_FAST_ESP_SILENT, silence_of(&link));
	link.has_key = false;
	link.trusted = true;
	ATF_CHECK_EQ(CAUSE_FAST_SILENT, silence_of(&link));
}

/* The kernel hands a heartbeat of the peer to the engine. */
static void
recv_heartbeat(struct overlay *overlay, uint64_t now)
{
	const struct fast_miss head = {.vni = htonl(vxlan_vni(OURS, PEER)),
	    .from = htonl(INADDR_LOOPBACK)};
	uint8_t miss[sizeof(head) + FRAME_ETHERNET + MTU];

	memcpy(miss, &head, sizeof(head));
	vxlan_build_heartbeat(
	    miss + sizeof(head), sizeof(miss) - sizeof(head), UID, MTU);
	ATF_REQUIRE_EQ(sizeof(miss), write(device, miss, sizeof(miss)));
	lane_miss_readable(overlay_lane(overlay, 0), now);
}

static bool
is_fast(struct overlay *overlay)
{
	struct ctl_connection row = {0};

	overlay_describe(overlay, CONN, &row);
	return strcmp(row.overlay, "fastdp") == 0;
}

/* Returns an overlay whose only connection uses the fast path. */
static struct overlay *
overlay_on_fast_path(void)
{
	const uint8_t report[] = {0, FASTDP_RECEIVED};
	const struct mesh_link link = link_to("fastdp sleeve");
	struct overlay *overlay = overlay_with_fast(false);

	overlay_use_fast(overlay, true);
	ATF_REQUIRE_EQ(CAUSE_NONE, overlay_prepare(overlay, CONN, &link));
	overlay_confirm(overlay, CONN, 0);
	receive(overlay, IMSG_ESP_READY, NULL);
	overlay_tick(overlay, 0);
	recv_heartbeat(overlay, 0);
	overlay_recv_message(
	    overlay, CONN, SWITCH_TAG, report, sizeof(report), 0);
	ATF_REQUIRE(is_fast(overlay));
	return overlay;
}

/*
 * If the kernel refuses to send a heartbeat, it also drops the frames of pods
 * on the fast path. They must leave this path at once, although the peer's
 * heartbeats still arrive.
 */
TEST(send_error_leaves_fast_path_immediately)
{
	struct overlay *overlay = overlay_on_fast_path();

	refusal = EPERM;
	recv_heartbeat(overlay, 10000);
	ATF_CHECK(!is_fast(overlay));
	refusal = 0;
	recv_heartbeat(overlay, 20000);
	ATF_CHECK(is_fast(overlay));
	overlay_free(overlay);
}

/*
 * If only the fast path fails, the kernel may have lost its keys. So the engine
 * asks for new ones, once for each failure. If no packet arrives at all, new
 * keys would not help.
 */
TEST(failed_fast_path_asks_for_new_keys)
{
	struct overlay *overlay = overlay_on_fast_path();
	uint8_t packet[100] = {0};
	uint64_t now = 0;
	int pair[2];

	ATF_REQUIRE(
	    socketpair(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK, 0, pair) == 0);
	overlay_set_fd(overlay, 0, LANE_DF, pair[0]);
	peer_id_put(PEER, packet);
	for (unsigned i = 0; i < 2; i++) {
		refusal = EPERM;
		now += 10000;
		overlay_tick(overlay, now);
		ATF_CHECK(!is_fast(overlay));
		ATF_CHECK_EQ(i, last_reported.reauths);
		for (int n = 0; n < 2; n++) {
			ATF_REQUIRE_EQ(sizeof(packet),
			    write(pair[1], packet, sizeof(packet)));
			lane_udp_readable(overlay_lane(overlay, 0), now);
			ATF_CHECK_EQ(i + 1, last_reported.reauths);
		}
		refusal = 0;
		now += 10000;
		recv_heartbeat(overlay, now);
		ATF_CHECK(is_fast(overlay));
	}
	overlay_free(overlay);
}

/*
 * Both hosts dial at once. The connection that loses is never confirmed, and
 * must leave the IPsec policy of the other one alone.
 */
TEST(losing_connection_keeps_winners_policy)
{
	const struct mesh_link link = link_to("fastdp sleeve");
	struct overlay *overlay = overlay_on_fast_path();

	ATF_REQUIRE_EQ(CAUSE_NONE, overlay_prepare(overlay, CONN + 1, &link));
	overlay_stop(overlay, CONN + 1);
	ATF_CHECK(last_reported.started == 1 && last_reported.ended == 0 &&
	    is_fast(overlay));
	overlay_free(overlay);
}
