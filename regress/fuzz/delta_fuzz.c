/*
 * Merges topology news into a topology that has some records already. Then
 * pretends that the same bytes are a neighbour's list of its records, and
 * answers that list.
 */
#include <stdlib.h>

#include "weaved/engine/topology/delta.h"

#define NAME UINT64_C(0x0a0000000001)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static uint32_t
zero(void *arg, uint32_t bound)
{
	return 0;
}

static void
merge(struct topology *topo, const uint8_t *data, size_t len)
{
	struct topology_update update;
	struct delta_wants wants = {0};
	char cause[128];

	if (delta_merge(topo, NAME + 1, data, len, &update, &wants, cause,
		sizeof(cause)))
		topology_update_free(&update);
	delta_wants_prune(topo, &wants);
	delta_wants_free(&wants);
	topology_resolve_short_id(topo);
}

/* Tells topo of a peer with some connections. */
static void
introduce(struct topology *topo, uint64_t peer_id)
{
	struct topology *peer = topology_new(peer_id, "peer", 5, zero, NULL);
	struct gob_encoder enc;
	size_t from = 0;

	if (peer == NULL)
		return;
	for (uint64_t i = 0; i < 9; i++)
		topology_connect(peer, NAME + i, "1.2.3.4:5", true);
	gob_encode_init(&enc, 2 * TOPOLOGY_UPDATE_MAX);
	if (delta_encode(peer, &peer_id, 1, &from, true, &enc))
		merge(topo, enc.data, enc.len);
	gob_encode_free(&enc);
	topology_free(peer);
}

static void
notify(struct topology *topo)
{
	struct gob_encoder enc;
	uint64_t *peer_ids;
	size_t count, from = 0;

	peer_ids = topology_peer_ids(topo, &count);
	gob_encode_init(&enc, 2 * TOPOLOGY_UPDATE_MAX);
	if (peer_ids != NULL)
		delta_encode(topo, peer_ids, count, &from, false, &enc);
	gob_encode_free(&enc);
	free(peer_ids);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	struct topology *topo = topology_new(NAME, "self", 1, zero, NULL);
	struct gob_encoder enc;
	uint64_t after = 0;

	if (topo == NULL)
		return 0;
	introduce(topo, NAME + 1);
	introduce(topo, NAME + 2);
	merge(topo, data, len);
	topology_tick(topo, 60000);
	merge(topo, data, len);
	notify(topo);
	gob_encode_init(&enc, 2 * TOPOLOGY_UPDATE_MAX);
	delta_answer(topo, data, len, &after, &enc);
	gob_encode_free(&enc);
	topology_free(topo);
	return 0;
}
