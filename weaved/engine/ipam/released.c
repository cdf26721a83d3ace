#include "weaved/engine/ipam/released.h"

#include <endian.h>
#include <sodium.h>
#include <string.h>

#include "common/docker.h"

uint64_t
released_hash(const char *id)
{
	static const uint8_t key[crypto_shorthash_KEYBYTES];
	const char *name = docker_owner_name(id);
	uint64_t hash;

	if (name == NULL)
		name = id;
	crypto_shorthash(
	    (uint8_t *)&hash, (const uint8_t *)name, strlen(name), key);
	return le64toh(hash);
}

const struct released_address *
released_find(const struct released *released, uint32_t addr)
{
	for (size_t i = 0; i < released->n; i++)
		if (released->list[i].addr == addr)
			return &released->list[i];
	return NULL;
}

static void
remove_entry(struct released *released, size_t at)
{
	released->n--;
	memmove(&released->list[at], &released->list[at + 1],
	    (released->n - at) * sizeof(released->list[0]));
}

void
released_add(struct released *released, struct released_address entry)
{
	const size_t max =
	    entry.by_docker ? RELEASED_DOCKER_MAX : RELEASED_PODS_MAX;
	const struct released_address *old =
	    released_find(released, entry.addr);
	size_t of_kind = 0;

	if (old != NULL)
		remove_entry(released, (size_t)(old - released->list));
	for (size_t i = released->n; i-- > 0;)
		if (released->list[i].by_docker == entry.by_docker &&
		    ++of_kind == max)
			remove_entry(released, i);
	released->list[released->n++] = entry;
}

static void
change_guesses(struct released *released, enum guess from, enum guess to)
{
	for (size_t i = 0; i < released->n; i++)
		if (released->list[i].guess == from)
			released->list[i].guess = to;
}

void
released_container_stopped(
    struct released *released, uint32_t addr, uint64_t now)
{
	if (now - released->last_stop > RELEASED_TOGETHER_MS)
		change_guesses(released, GUESS_LATEST, GUESS_UNTIL_START);
	released->last_stop = now;
	for (size_t i = 0; i < released->n; i++)
		if (released->list[i].addr == addr)
			released->list[i].guess = GUESS_LATEST;
}

void
released_docker_started(struct released *released)
{
	released->docker_is_starting = true;
}

/*
 * After a crash, Docker releases old addresses only at its next start, before
 * it asks for any. So its start takes effect at its first request.
 */
bool
released_begin_guess(struct released *released, const char *id)
{
	if (!docker_is_nameless_owner(id))
		return false;
	if (released->docker_is_starting) {
		change_guesses(released, GUESS_UNTIL_START, GUESS_NEVER);
		change_guesses(released, GUESS_LATEST, GUESS_IF_ALONE);
	}
	released->docker_is_starting = false;
	return true;
}
