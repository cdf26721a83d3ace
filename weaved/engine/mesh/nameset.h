/*
 * A set of peer IDs, such as those of the peers whose records will be gossiped.
 * If memory is short, a peer ID is left out; gossip is repeated.
 */
#ifndef ENGINE_MESH_NAMESET_H
#define ENGINE_MESH_NAMESET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/array.h"

struct nameset {
	uint64_t *peer_ids; /* names, in ascending order */
	size_t count;
	size_t size;
};

void nameset_add(struct nameset *set, uint64_t peer_id);
void nameset_add_all(
    struct nameset *set, const uint64_t *peer_ids, size_t count);
void nameset_remove(struct nameset *set, uint64_t peer_id);
/* Removes this many names, the lowest first. */
void nameset_drop(struct nameset *set, size_t count);
void nameset_free(struct nameset *set);

/* Inline, because it is called for each frame, to find evicted peers. */
static inline bool
nameset_has(const struct nameset *set, uint64_t peer_id)
{
	size_t at = ARRAY_LOWER_BOUND(set->peer_ids, set->count, peer_id);

	return at < set->count && set->peer_ids[at] == peer_id;
}

#endif
