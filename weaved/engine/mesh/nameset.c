/* A set of peer IDs as a sorted array. */
#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "weaved/engine/mesh/nameset.h"

void
nameset_add(struct nameset *set, uint64_t name)
{
	size_t at = ARRAY_LOWER_BOUND(set->names, set->count, name);

	if ((at < set->count && set->names[at] == name) ||
	    !ARRAY_RESERVE(set->names, set->size, set->count + 1, SIZE_MAX))
		return;
	memmove(set->names + at + 1, set->names + at,
	    (set->count - at) * sizeof(*set->names));
	set->names[at] = name;
	set->count++;
}

void
nameset_add_all(struct nameset *set, const uint64_t *names, size_t count)
{
	for (size_t i = 0; i < count; i++)
		nameset_add(set, names[i]);
}

void
nameset_remove(struct nameset *set, uint64_t name)
{
	size_t at = ARRAY_LOWER_BOUND(set->names, set->count, name);

	if (nameset_has(set, name))
		memmove(set->names + at, set->names + at + 1,
		    (--set->count - at) * sizeof(*set->names));
}

void
nameset_drop(struct nameset *set, size_t count)
{
	set->count -= count;
	memmove(
	    set->names, set->names + count, set->count * sizeof(*set->names));
}

void
nameset_free(struct nameset *set)
{
	free(set->names);
	memset(set, 0, sizeof(*set));
}
