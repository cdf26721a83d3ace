/*
 * The addresses that were released lately, and by whom. Clients such as nginx
 * keep an address that they have looked up. So its owner should get it back,
 * and nobody else while there are other addresses.
 *
 * A container of Docker has a new id at each start. From Docker 29 on, that id
 * has the container's name. Without a name we can only guess, as Docker's own
 * bridge does, that a starting container is the one that has stopped. When
 * Docker itself starts, it starts the containers that have stopped with it in
 * any order. So it gets a guess only where a subnet had just one of them.
 */
#ifndef ENGINE_IPAM_RELEASED_H
#define ENGINE_IPAM_RELEASED_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define RELEASED_PODS_MAX 64
#define RELEASED_DOCKER_MAX 1024 /* a bridge has no more ports */

/* A shutdown stops all containers this close together; systemd allows 90 s. */
#define RELEASED_TOGETHER_MS 120000

/* Whether any container without a name may have an address. These are saved. */
enum guess {
	GUESS_NEVER,
	GUESS_UNTIL_START, /* yes, until Docker starts again */
	GUESS_LATEST, /* yes, and its container was among the last to stop */
	GUESS_IF_ALONE, /* it was GUESS_LATEST when Docker started */
	GUESSES
};

struct released_address {
	uint64_t owner; /* see released_hash() */
	uint32_t addr;
	bool by_docker; /* only such entries are saved */
	enum guess guess;
};

/* An entry stays while its address is in use again. */
struct released {
	/* the oldest first */
	struct released_address list[RELEASED_PODS_MAX + RELEASED_DOCKER_MAX];
	size_t n;
	uint64_t last_stop; /* of a nameless container, or else our start, ms */
	bool docker_is_starting; /* it has not asked for an address yet */
};

/* Is the same for all ids of a container with a name. The state file has it. */
uint64_t released_hash(const char *id);
/* Replaces the address's entry. At the limit, drops the oldest of that kind. */
void released_add(struct released *released, struct released_address entry);
/* Returns NULL if the address has no entry. */
const struct released_address *released_find(
    const struct released *released, uint32_t addr);

/* Call this after the release of a container without a name. */
void released_container_stopped(
    struct released *released, uint32_t addr, uint64_t now);
void released_docker_started(struct released *released);
/* Call this for each allocation. Returns true if the id may get a guess. */
bool released_begin_guess(struct released *released, const char *id);

#endif
