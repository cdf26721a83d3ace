/*
 * A message of the channel "weaved-removal" (docs/protocol.md 20). Only a
 * notice of 30 bytes has an effect, and only on the absent peer that it names.
 * Peers with an odd ID are in the mesh.
 */
#include <stdlib.h>

#include "weaved/engine/engine_internal.h"

#define SOURCE 0x77
#define LEN 30
#define PEER_AT 6

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);
uint64_t __wrap_proc_now(void);
bool __wrap_mesh_peer_known(const struct mesh *, uint64_t);
void __wrap_mesh_targets_of(
    const struct mesh *, uint64_t, struct endpoint, uint32_t *, size_t);
void __wrap_mesh_removal_send(struct mesh *, uint64_t, const uint8_t *, size_t);
void __wrap_engine_gone_on_removal(uint64_t);
void __wrap_child_send(uint32_t, uint32_t, const void *, size_t);

static uint64_t now, named;
static unsigned dropped, removed, refused;

uint64_t
__wrap_proc_now(void)
{
	return now;
}

bool
__wrap_mesh_peer_known(const struct mesh *mesh, uint64_t peer)
{
	return peer % 2 == 1;
}

void
__wrap_mesh_targets_of(const struct mesh *mesh, uint64_t peer,
    struct endpoint at, uint32_t *ids, size_t max)
{
	memset(ids, 1, max * sizeof(*ids));
}

void
__wrap_mesh_removal_send(
    struct mesh *mesh, uint64_t peer, const uint8_t *data, size_t len)
{
	if (peer != SOURCE || len != LEN || data[0] != 1 ||
	    data[1] != CTL_REMOVAL_ALIVE)
		abort();
	refused++;
}

void
__wrap_engine_gone_on_removal(uint64_t peer)
{
	dropped += peer == named;
}

void
__wrap_child_send(uint32_t type, uint32_t id, const void *data, size_t len)
{
	const struct imsg_removal *message = data;

	if (type != IMSG_PEER_REMOVED || len != sizeof(*message) ||
	    message->peer != named || message->origin != SOURCE)
		abort();
	removed++;
}

/* Sends a flood of the message, of which a burst of 100 may pass. */
int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	const unsigned burst = len == LEN && data[0] == 0 ? 100 : 0;

	named = burst > 0 ? peername_get(data + PEER_AT) : 0;
	dropped = removed = refused = 0;
	now += 60000;
	for (int i = 0; i < 110; i++)
		engine_removal_receive(SOURCE, data, len);
	if (dropped != removed || (named % 2 == 1 ? removed : refused) != 0 ||
	    removed + refused < burst ||
	    removed + refused > burst + burst / 100)
		abort();
	return 0;
}
