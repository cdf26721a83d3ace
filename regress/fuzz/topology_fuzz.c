/*
 * Merges two gossip updates, computes routes, encodes everything and removes
 * unreachable peers.
 */
#include <stdlib.h>

#include "weaved/engine/topology/routes.h"

#define NEIGHBOUR UINT64_C(0x0a0000000002)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static uint32_t
count_up(void *arg, uint32_t bound)
{
	uint32_t *next = arg;

	return (*next)++ % bound;
}

static void
merge(struct topology *topo, const uint8_t *data, size_t len)
{
	struct topology_update update;
	char cause[128];

	if (!topology_merge(
		topo, NEIGHBOUR, data, len, &update, cause, sizeof(cause)))
		return;
	topology_update_free(&update);
	topology_resolve_short_id(topo);
}

static void
use_routes(const struct topology *topo)
{
	struct routes *routes = routes_new();
	const uint64_t *hops;

	if (routes != NULL && routes_compute(routes, topo))
		for (int g = 0; g < ROUTES_GRAPHS; g++)
			routes_broadcast(routes, g, 2, &hops);
	routes_free(routes);
}

static void
encode(const struct topology *topo)
{
	struct gob_encoder enc;
	uint64_t *peer_ids;
	size_t count, from = 0;

	peer_ids = topology_peer_ids(topo, &count);
	gob_encode_init(&enc, 2 * TOPOLOGY_UPDATE_MAX);
	if (peer_ids != NULL)
		topology_encode(topo, peer_ids, count, &from, &enc);
	gob_encode_free(&enc);
	free(peer_ids);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	uint32_t next = 0;
	uint64_t *removed;
	struct topology *topo;

	topo = topology_new(0x0a0000000001, "self", 1, count_up, &next);
	if (topo == NULL)
		return 0;
	merge(topo, data, len / 2);
	merge(topo, data, len);
	topology_connect(topo, NEIGHBOUR, "", true);
	use_routes(topo);
	encode(topo);
	topology_collect(topo, &removed);
	free(removed);
	topology_free(topo);
	return 0;
}
