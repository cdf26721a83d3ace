/*
 * A neighbour sends a datagram by TCP (WIRE_DATAGRAM). It is not encrypted, so
 * the input chooses its frames, also carriers for our shortcut to peer 3.
 */
#include <sodium.h>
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
	/* Nothing that was carried may confirm the UDP path. */
	if (tag == WIRE_OVERLAY && len >= 2 && body[1] <= WIRE_PMTU)
		abort();
}

static size_t
on_broadcast_hops(
    const struct mesh *mesh, uint64_t source, const uint64_t **hops)
{
	*hops = NULL;
	return 0;
}

static bool
on_want(struct paths *paths, uint64_t peer, uint64_t now)
{
	return false;
}

static const struct overlay_ops ops = {
    .control = on_control,
    .peer_known = fake_mesh_peer_known,
    .next_hop = fake_mesh_next_hop,
    .broadcast_hops = on_broadcast_hops,
    .want = on_want,
    .watch_write = fake_mesh_watch_write,
    .yield = fake_mesh_yield,
};

static void
join(struct overlay *overlay, uint32_t peer, bool shortcut)
{
	const struct mesh_link link = {.peer = peer,
	    .uid = 5,
	    .shortcut = shortcut,
	    .has_key = shortcut,
	    .version = 3,
	    .extended = true,
	    .has_overlays = true,
	    .overlays = "sleeve",
	    .offered = "sleeve"};

	if (overlay_prepare(overlay, peer, &link) != CAUSE_NONE)
		abort();
	overlay_confirm(overlay, peer, 0);
	overlay_recv_message(overlay, peer, WIRE_DATAGRAM, NULL, 0, 0);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	static struct overlay *overlay;
	const struct overlay_conf conf = {
	    .peer_id = 2, .port = 6783, .mtu = 1376};
	uint8_t *copy = malloc(len + 1); /* datagrams are decrypted in place */

	log_set_level(LOGLEVEL_ERROR);
	if (copy == NULL || sodium_init() == -1 ||
	    (overlay == NULL &&
		(overlay = overlay_new(&conf, &ops, NULL, 0)) == NULL))
		abort();
	memcpy(copy, data, len);
	join(overlay, 1, false);
	join(overlay, 3, true);
	overlay_recv_message(overlay, 1, WIRE_DATAGRAM, copy, len, 10);
	if (overlay_rx_count(overlay, 1) != 0 ||
	    overlay_rx_count(overlay, 3) != 0)
		abort();
	overlay_stop(overlay, 1);
	overlay_stop(overlay, 3);
	free(copy);
	return 0;
}
