/*
 * A peer sends data to a mesh node. The first byte of the input, modulo 4,
 * selects what the peer sends, and the node's protocol version:
 *
 * 	0, 2	version 2: a valid unencrypted handshake, then the rest of the
 * 		input
 * 	1	version 2: only the rest of the input
 * 	3	version 3: only the rest of the input; the node's parent process
 * 		accepts every key exchange
 */
#include <sys/socket.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <sodium.h>

#include "common/log.h"
#include "weaved/engine/connection/features.h"
#include "weaved/engine/mesh/mesh.h"
#include "weaved/engine/connection/wire.h"
#include "weaved/weaved.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct fake {
	uint32_t conn;
	bool open;
	struct mesh *mesh;
	bool starts; /* the parent has not answered kx3_start yet */
	bool finishes;
};

static void
op_watch(void *arg, uint32_t conn, int fd, bool read, bool write)
{
	struct fake *fake = arg;

	fake->conn = conn;
	fake->open = read || write;
}

static void
op_send_parent(void *arg, uint32_t type, const void *data, size_t len)
{
	const union parent_request *is = data;
	struct fake *fake = arg;

	fake->starts |= type == IMSG_KX3_START;
	fake->finishes |= type == IMSG_KX3_FINISH;
	if ((type == IMSG_KX3_START && is->IMSG_KX3_START.conn != fake->conn) ||
	    (type == IMSG_KX3_CANCEL && is->IMSG_KX3_CANCEL.handle != 1) ||
	    (type == IMSG_KX3_FINISH &&
		(is->IMSG_KX3_FINISH.handle != 1 ||
		    is->IMSG_KX3_FINISH.len > KX3_ANSWER_MAX)))
		abort();
}

static enum cause
op_prepare(struct overlay *overlay, uint32_t conn, const struct mesh_link *link)
{
	return link->peer != PEER_ID_UNKNOWN ? CAUSE_NONE : CAUSE_NO_OVERLAY;
}

static void
op_confirm(struct overlay *overlay, uint32_t conn, uint64_t now)
{
	struct fake *fake = (void *)overlay;

	mesh_overlay_established(fake->mesh, conn, now);
}

static void
op_control(struct overlay *overlay, uint32_t conn, uint8_t tag,
    const uint8_t *body, size_t len, uint64_t now)
{
	static volatile uint8_t sum;

	while (len > 0)
		sum = (uint8_t)(sum + body[--len]);
}

static void
op_stop(struct overlay *overlay, uint32_t conn)
{
}

static uint64_t
op_rx_count(struct overlay *overlay, uint32_t conn)
{
	return 1;
}

static void
op_peers_gone(struct overlay *overlay, const uint64_t *peers, size_t count)
{
}

static void
op_describe(struct overlay *overlay, uint32_t conn, struct ctl_connection *row)
{
}

static const struct mesh_ops ops = {
    .watch = op_watch,
    .services.send_parent = op_send_parent,
    .overlay_prepare = op_prepare,
    .overlay_confirm = op_confirm,
    .overlay_recv_message = op_control,
    .overlay_stop = op_stop,
    .overlay_rx_count = op_rx_count,
    .overlay_describe = op_describe,
    .overlay_peers_gone = op_peers_gone,
};

static void
drop_line(void *arg, enum log_level level, const char *line)
{
}

static void
drop_row(void *arg, uint32_t type, const void *row, size_t len)
{
}

static size_t
handshake(uint8_t *out)
{
	struct features features = {.peer_id = 0x0b0000000001,
	    .uid = 5,
	    .conn_id = 9,
	    .has_overlays = true,
	    .overlays = "sleeve"};
	static const uint8_t start[8] = {'w', 'e', 'a', 'v', 'e', 2, 2, 0};
	size_t len;

	memcpy(out, start, sizeof(start));
	len = features_encode(&features, out + 12, FEATURES_MAX);
	wire_length_put(len, out + 8);
	return 12 + len;
}

static void
answer(struct fake *fake, uint64_t now)
{
	struct imsg_kx3_started started = {
	    .conn = fake->conn, .handle = 1, .len = 65, .frame = {1}};
	struct imsg_kx3_finished finished = {.conn = fake->conn};

	if (fake->starts)
		mesh_handle_parent(fake->mesh, IMSG_KX3_STARTED, &started, now);
	if (fake->finishes)
		mesh_handle_parent(
		    fake->mesh, IMSG_KX3_FINISHED, &finished, now);
	fake->starts = fake->finishes = false;
}

static void
drive(struct fake *fake, uint64_t now)
{
	uint64_t next = now;
	unsigned i;

	for (i = 0; i < 12; i++) {
		mesh_writable(fake->mesh, fake->conn, now);
		mesh_readable(fake->mesh, fake->conn, now);
		answer(fake, now);
		next = mesh_tick(fake->mesh, now);
		now = next > now && next < now + 2000 ? next : now + 500;
	}
	mesh_show(fake->mesh, CTL_SHOW_REPORT, drop_row, NULL, now);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct mesh_conf conf = {.peer_id = 0x0a0000000002,
	    .nickname = "us",
	    .port = 6783,
	    .version_min = 2,
	    .version_max = 2,
	    .discovery = true};
	struct endpoint local = {IPADDR4(0x0a000001), 6783},
			remote = {IPADDR4(0x0a000002), 99};
	struct fake fake = {0};
	uint8_t intro[12 + FEATURES_MAX];
	int fds[2], large = 1 << 20;

	if (size == 0 || size > 65536 || sodium_init() == -1)
		return 0;
	if (data[0] % 4 == 3) {
		conf.version_min = conf.version_max = 3;
		conf.encrypted = true;
	}
	log_init(drop_line, NULL);
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds) == -1)
		abort();
	setsockopt(fds[1], SOL_SOCKET, SO_SNDBUF, &large, sizeof(large));
	fake.mesh = mesh_new(&conf, "sleeve", 1, &ops, &fake, 1000);
	mesh_set_overlay(fake.mesh, (void *)&fake);
	if (fake.mesh == NULL)
		abort();
	mesh_accepted(fake.mesh, fds[0], local, remote, 1000);
	if (data[0] % 2 == 0)
		send(fds[1], intro, handshake(intro), MSG_NOSIGNAL);
	send(fds[1], data + 1, size - 1, MSG_NOSIGNAL);
	drive(&fake, 1000);
	mesh_free(fake.mesh);
	close(fds[1]);
	return 0;
}
