/* A set of peer IDs as a sorted array. */
#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "weaved/engine/mesh/nameset.h"

void
nameset_add(struct nameset *set, uint64_t peer_id)
{
	size_t at = ARRAY_LOWER_BOUND(set->peer_ids, set->count, peer_id);

	if ((at < set->count && set->peer_ids[at] == peer_id) ||
	    !ARRAY_RESERVE(set->peer_ids, set->size, set->count + 1, SIZE_MAX))
		return;
	memmove(set->peer_ids + at + 1, set->peer_ids + at,
	    (set->count - at) * sizeof(*set->peer_ids));
	set->peer_ids[at] = peer_id;
	set->count++;
}

void
nameset_add_all(struct nameset *set, const uint64_t *peer_ids, size_t count)
{
	for (size_t i = 0; i < count; i++)
		nameset_add(set, peer_ids[i]);
}

void
nameset_remove(struct nameset *set, uint64_t peer_id)
{
	size_t at = ARRAY_LOWER_BOUND(set->peer_ids, set->count, peer_id);

	if (nameset_has(set, peer_id))
		memmove(set->peer_ids + at, set->peer_ids + at + 1,
		    (--set->count - at) * sizeof(*set->peer_ids));
}

void
nameset_drop(struct nameset *set, size_t count)
{
	set->count -= count;
	memmove(set->peer_ids, set->peer_ids + count,
	    set->count * sizeof(*set->peer_ids));
}

void
nameset_free(struct nameset *set)
{
	free(set->peer_ids);
	memset(set, 0, sizeof(*set));
}
