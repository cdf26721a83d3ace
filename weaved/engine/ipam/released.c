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

static bool
is_nameless_container(const char *id)
{
	return docker_is_owner(id) && docker_owner_name(id) == NULL;
}

void
released_container_stopped(struct released *released, const char *id)
{
	const uint64_t owner = released_hash(id);

	for (size_t i = 0; i < released->n; i++)
		if (released->list[i].owner == owner)
			released->list[i].guessable = is_nameless_container(id);
}

static void
end_guessing(struct released *released)
{
	for (size_t i = 0; i < released->n; i++)
		released->list[i].guessable = false;
}

void
released_docker_started(struct released *released)
{
	end_guessing(released);
	released->docker_is_starting = true;
}

static bool
several_have_stopped(const struct released *released)
{
	const struct released_address *last = NULL;

	for (size_t i = 0; i < released->n; i++) {
		const struct released_address *entry = &released->list[i];

		if (!entry->guessable)
			continue;
		if (last != NULL && last->owner != entry->owner)
			return true;
		last = entry;
	}
	return false;
}

/*
 * After a crash, Docker releases old addresses only at its next start, before
 * it asks for any. With live-restore, the same calls are an ordinary restart,
 * which keeps its address if it is that of a single container.
 */
bool
released_begin_guess(struct released *released, const char *id)
{
	if (!is_nameless_container(id))
		return false;
	if (released->docker_is_starting && several_have_stopped(released))
		end_guessing(released);
	released->docker_is_starting = false;
	return true;
}
