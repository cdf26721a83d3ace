/*
 * A set of names of peers whose records will be gossiped. If there is no memory
 * for a name, it is left out. This does no harm, because gossip is repeated.
 */
#ifndef ENGINE_MESH_GOSSIP_NAMESET_H
#define ENGINE_MESH_GOSSIP_NAMESET_H

#include <stddef.h>
#include <stdint.h>

struct nameset {
	uint64_t *names; /* names, in ascending order */
	size_t count;
	size_t size;
};

void nameset_add(struct nameset *set, uint64_t name);
void nameset_add_all(struct nameset *set, const uint64_t *names, size_t count);
/* Removes this many names, the lowest first. */
void nameset_drop(struct nameset *set, size_t count);
void nameset_free(struct nameset *set);

#endif
