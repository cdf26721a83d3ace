/*
 * The addresses that were released lately, and by whom. Clients such as nginx
 * keep an address that they have looked up. So its owner should get it back,
 * and nobody else while there are other addresses.
 *
 * A container of Docker has a new id at each start, and is recognised by its
 * name. The id has that name if the driver knew who was asking. In any case the
 * driver reports the name once the container runs (CTL_HOLDER), which makes the
 * entry before the release.
 */
#ifndef ENGINE_IPAM_RELEASED_H
#define ENGINE_IPAM_RELEASED_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/docker.h"

#define RELEASED_PODS_MAX 64
#define RELEASED_DOCKER_MAX 1024 /* a bridge has no more ports */

struct released_address {
	uint64_t owner; /* see released_hash() */
	uint32_t addr;
	bool by_docker; /* only such entries are saved */
	bool held; /* "owner" has the address now */
	bool alone; /* see struct ctl_alone */
};

/* An entry stays while its address is in use again. */
struct released {
	/* the oldest first */
	struct released_address list[RELEASED_PODS_MAX + RELEASED_DOCKER_MAX];
	size_t n;
};

/* Is the same for all ids of a container with a name. The state file has it. */
uint64_t released_hash(const char *id);
/* Replaces the address's entry. At the limit, drops the oldest of that kind. */
void released_add(struct released *released, struct released_address entry);
/* Returns NULL if the address has no entry. */
const struct released_address *released_find(
    const struct released *released, uint32_t addr);
/* Returns true if this id is known to be the entry's owner. */
bool released_is_for(const struct released_address *entry, const char *id);

/* Records that "id" has got addr from the addresses "start" to "end" - 1. */
void released_taken(struct released *released, uint32_t addr, const char *id,
    uint32_t start, uint32_t end);
/* Records that addr is free. "id" is NULL if nobody has used it. */
void released_freed(struct released *released, uint32_t addr, const char *id);
/* These two return true if an entry has changed. */
bool released_set_holder(
    struct released *released, const struct ctl_holder *holder);
bool released_set_alone(
    struct released *released, const struct ctl_alone *alone);

#endif
