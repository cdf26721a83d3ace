/*
 * Passes the same control message of a peer twice through the overlay switch to
 * a sleeve connection. The input has the peer's list of overlays up to the
 * first NUL, then the message: one byte for its tag, and its body.
 */
#include <sodium.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "regress/lib/fakes/fake_mesh.h"
#include "weaved/engine/overlay/overlay.h"

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

static void
on_control(struct mesh *mesh, uint32_t conn, uint8_t tag, const uint8_t *body,
    size_t len, uint64_t now)
{
	/*
	 * The engine may only send messages with tag 7 and a valid overlay
	 * index, because other messages crash Weave Net's router
	 * (protocol-weave.md 13).
	 */
	if (tag != 7 || len < 2 || body[0] != 0)
		abort();
}

static size_t
on_broadcast_hops(
    const struct mesh *mesh, uint64_t source, const uint64_t **hops)
{
	*hops = NULL;
	return 0;
}

static const struct overlay_ops ops = {
    .control = on_control,
    .established = fake_mesh_established,
    .suspect = fake_mesh_failed,
    .silent = fake_mesh_silent,
    .failed = fake_mesh_failed,
    .peer_known = fake_mesh_peer_known,
    .next_hop = fake_mesh_next_hop,
    .broadcast_hops = on_broadcast_hops,
    .watch_write = fake_mesh_watch_write,
    .yield = fake_mesh_yield,
};

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	static struct overlay *overlay;
	struct overlay_conf conf = {2, 6783, 1376};
	struct mesh_link link = {.peer = 1,
	    .uid = 5,
	    .outbound = true,
	    .has_overlays = true,
	    .offered = "fastdp sleeve",
	    .remote = {IPADDR4(0x7f000001), 6783}};
	const uint8_t *end = memchr(data, 0, len);
	size_t n;

	if (end == NULL || (size_t)(end - data) >= sizeof(link.overlays))
		return 0;
	n = (size_t)(end - data);
	memcpy(link.overlays, data, n);
	data += n + 1;
	len -= n + 1;
	if (len == 0)
		return 0;
	if (overlay == NULL) {
		log_set_level(LOGLEVEL_ERROR);
		if (sodium_init() == -1 ||
		    (overlay = overlay_new(&conf, &ops, NULL, 0)) == NULL)
			abort();
	}
	if (overlay_prepare(overlay, 1, &link) != CAUSE_NONE)
		return 0;
	overlay_confirm(overlay, 1, 0);
	overlay_recv_message(overlay, 1, data[0], data + 1, len - 1, 10);
	overlay_tick(overlay, 1000);
	overlay_recv_message(overlay, 1, data[0], data + 1, len - 1, 2000);
	overlay_stop(overlay, 1);
	return 0;
}
