/*
 * What a member can send about a shortcut. The input is a list of steps: one
 * byte for the kind, one for the length, and that many bytes. The kind is,
 * modulo 9:
 *
 * 	0	a piece of a stream, as a unicast has it
 * 	1	a message on a shortcut whose handshake is taken as done
 * 	2	frames go to the peer
 * 	3	so many seconds pass
 * 	4	a check comes on that shortcut: its source, and its number
 * 	5	the body of WIRE_REFLEXIVE
 * 	6	the body of WIRE_RELAYS
 * 	7	the peer answers pings, and the path works; or else it fails
 * 	8	so many times 10 ms pass
 */
#include <stdlib.h>
#include <string.h>

#include <sodium.h>

#include "weaved/engine/mesh/mesh_internal.h"

#define PEER UINT64_C(0x0b0000000001)
#define OURS IPADDR4(0x0a000002)
#define RANGE 0x0a200000

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

static void
op_send_parent(void *arg, uint32_t type, const void *data, size_t len)
{
}

static void
op_control(struct overlay *overlay, uint32_t conn, uint8_t tag,
    const uint8_t *body, size_t len, uint64_t now)
{
	if (tag != WIRE_OVERLAY && tag != WIRE_DATAGRAM)
		abort();
}

static uint64_t
op_rx_count(struct overlay *overlay, uint32_t conn)
{
	return 1;
}

static void
op_punch(struct overlay *overlay, uint32_t conn, struct ipaddr local,
    struct endpoint to, uint8_t ttl, uint8_t number, uint64_t now)
{
	if (!ipaddr_is_dialable(to.addr) || to.port == 0 ||
	    ipaddr_ipv4(to.addr) >> 20 == RANGE >> 20)
		abort();
}

static void
op_use_path(struct overlay *overlay, uint32_t conn, struct ipaddr local,
    struct endpoint remote, uint64_t now)
{
	op_punch(overlay, conn, local, remote, 0, 0, now);
}

static void
op_forget_path(struct overlay *overlay, uint32_t conn, uint64_t now)
{
}

/* The path is slow, so that surveys begin. */
static bool
op_measure(struct overlay *overlay, uint32_t conn, struct estimates *path,
    uint64_t now)
{
	*path = (struct estimates){
	    .local = OURS, .remote = {IPADDR4(0xcb007101), 6783}};
	estimate_sample(&path->direct, 100000, now);
	return true;
}

static void
op_peers_gone(struct overlay *overlay, const uint64_t *peers, size_t count)
{
}

static const struct mesh_ops ops = {
    .services.send_parent = op_send_parent,
    .overlay_recv_message = op_control,
    .overlay_rx_count = op_rx_count,
    .overlay_measure = op_measure,
    .overlay_punch = op_punch,
    .overlay_use_path = op_use_path,
    .overlay_forget_path = op_forget_path,
    .overlay_peers_gone = op_peers_gone,
};

/* Handles the message on a connection that only stands in for a shortcut. */
static void
message(struct mesh *mesh, struct connection *conn, const uint8_t *body,
    size_t len, uint64_t now)
{
	struct reason reason;

	if (len == 0)
		return;
	conn->version = WIRE_VERSION_NEW;
	conn->ops->message(mesh, conn, body, len, &reason, now);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct mesh_conf conf = {.peer_id = 0x0a0000000002,
	    .port = 6783,
	    .encrypted = true,
	    .version_min = 3,
	    .version_max = 3,
	    .discovery = true};
	struct shortcut done = {.peer = PEER};
	struct mesh *mesh;
	uint64_t now = 1000;

	log_set_level(LOGLEVEL_ERROR);
	if (sodium_init() == -1 ||
	    (mesh = mesh_new(&conf, "sleeve", 1, &ops, NULL, now)) == NULL ||
	    topology_add(mesh->topology, PEER, "", 5, false, 0) == NULL ||
	    (done.conn = mesh_connection_new(mesh, -1, (struct endpoint){0},
		 (struct endpoint){0}, true, now)) == NULL)
		abort();
	mesh_set_range(mesh, (struct subnet){RANGE, 12}, (struct ipnet){0});
	mesh_handle_parent(
	    mesh, IMSG_UPLINKS, &(struct imsg_uplinks){{OURS}}, now);
	done.conn->deadline = UINT64_MAX;
	done.conn->outbound = size % 2 == 0;
	path_of(done.conn)->shortcut = &done;
	for (; size >= 2 && size - 2 >= data[1];
	    size -= 2u + data[1], data += 2 + data[1]) {
		if (data[0] % 9 == 0)
			shortcut_receive(
			    &mesh->paths, PEER, data + 2, data[1], now);
		else if (data[0] % 9 == 1)
			message(mesh, done.conn, data + 2, data[1], now);
		else if (data[0] % 9 == 2)
			paths_want(&mesh->paths, PEER, now);
		else if (data[0] % 9 == 3)
			now += data[1] * UINT64_C(1000);
		else if (data[0] % 9 == 5)
			offer_recv_reflexive(
			    &mesh->paths, done.conn, data + 2, data[1]);
		else if (data[0] % 9 == 6)
			path_recv_relays(
			    &mesh->paths, done.conn, data + 2, data[1]);
		else if (data[0] % 9 == 7)
			done.conn->overlay_up = data[1] == 0;
		else if (data[0] % 9 == 8)
			now += data[1] * UINT64_C(10);
		else if (data[1] > ENDPOINT_LEN)
			punch_checked(&mesh->paths, done.conn->id,
			    ipaddr_from_ipv4(0x0a000002),
			    endpoint_get(data + 2), data[2 + ENDPOINT_LEN],
			    now);
		punch_tick(&mesh->paths, done.conn, now);
		mesh_tick(mesh, now);
		/* Its keys expire, and it was never counted as open. */
		if (done.conn == NULL)
			break;
		if (mesh->paths.shortcuts.open > 1)
			abort();
		/* What we offer to others must be allowed, too. */
		for (size_t i = 0; i < mesh->paths.offer.outer.count; i++)
			op_punch(NULL, 0, (struct ipaddr){0},
			    mesh->paths.offer.outer.at[i], 0, 0, now);
	}
	mesh_free(mesh);
	buffer_free(&done.kept);
	return 0;
}
