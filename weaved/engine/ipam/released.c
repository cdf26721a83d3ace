#include "weaved/engine/ipam/released.h"

#include <endian.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

uint64_t
released_hash(const char *id)
{
	static const uint8_t key[crypto_shorthash_KEYBYTES];
	const char *name = docker_owner_name(id);
	uint64_t hash;

	if (name == NULL || docker_owner_is_alone(id))
		name = id;
	crypto_shorthash(
	    (uint8_t *)&hash, (const uint8_t *)name, strlen(name), key);
	return le64toh(hash);
}

/* Returns released->n if the address has no entry. */
static size_t
find_index(const struct released *released, uint32_t addr)
{
	size_t i = 0;

	while (i < released->n && released->list[i].addr != addr)
		i++;
	return i;
}

const struct released_address *
released_find(const struct released *released, uint32_t addr)
{
	const size_t i = find_index(released, addr);

	return i < released->n ? &released->list[i] : NULL;
}

static void
remove_entry(struct released *released, size_t at)
{
	if (at == released->n)
		return;
	released->n--;
	memmove(&released->list[at], &released->list[at + 1],
	    (released->n - at) * sizeof(released->list[0]));
}

/* Spares the entries of running containers, however many others come and go. */
static void
make_room(struct released *released, bool by_docker)
{
	size_t of_kind = 0, oldest = released->n;

	for (size_t i = 0; i < released->n; i++) {
		if (released->list[i].by_docker != by_docker)
			continue;
		if (of_kind++ == 0 ||
		    (released->list[oldest].held && !released->list[i].held))
			oldest = i;
	}
	if (of_kind == (by_docker ? RELEASED_DOCKER_MAX : RELEASED_PODS_MAX))
		remove_entry(released, oldest);
}

void
released_add(struct released *released, struct released_address entry)
{
	remove_entry(released, find_index(released, entry.addr));
	make_room(released, entry.by_docker);
	released->list[released->n++] = entry;
}

bool
released_is_for(const struct released_address *entry, const char *id)
{
	return docker_owner_is_alone(id) ? entry->alone
					 : entry->owner == released_hash(id);
}

/*
 * The other containers of the subnet stop being alone in the same write to the
 * disk, because the power may fail before the driver has seen the new one.
 */
void
released_taken(struct released *released, uint32_t addr, const char *id,
    uint32_t start, uint32_t end)
{
	const bool by_docker = docker_is_owner(id);

	for (size_t i = 0; i < released->n; i++) {
		struct released_address *entry = &released->list[i];

		if (entry->addr == addr) {
			entry->held = by_docker && released_is_for(entry, id);
			entry->alone &= entry->held;
		} else if (by_docker && entry->addr >= start &&
		    entry->addr < end)
			entry->alone = false;
	}
}

void
released_freed(struct released *released, uint32_t addr, const char *id)
{
	const struct released_address *old = released_find(released, addr);
	struct released_address entry;

	if (old != NULL && old->held && (id == NULL || docker_is_owner(id)))
		entry = *old;
	else if (id != NULL)
		entry = (struct released_address){
		    released_hash(id), addr, docker_is_owner(id)};
	else
		return;
	entry.held = false;
	released_add(released, entry);
}

bool
released_set_holder(struct released *released, const struct ctl_holder *holder)
{
	const struct released_address *old =
	    released_find(released, holder->addr);
	char id[CTL_IP_ID_MAX];

	snprintf(id, sizeof(id), DOCKER_OWNER_PREFIX DOCKER_NAME_FORMAT,
	    holder->name);
	if (old != NULL && old->held && released_is_for(old, id))
		return false;
	released_add(released,
	    (struct released_address){released_hash(id), holder->addr,
		.by_docker = true, .held = true});
	return true;
}

bool
released_set_alone(struct released *released, const struct ctl_alone *alone)
{
	bool changed = false;

	for (size_t i = 0; i < released->n; i++) {
		struct released_address *entry = &released->list[i];
		bool is_listed = false;

		for (size_t j = 0; j < DOCKER_ALONE_MAX; j++)
			is_listed |= alone->addrs[j] == entry->addr;
		is_listed &= entry->by_docker;
		changed |= entry->alone != is_listed;
		entry->alone = is_listed;
	}
	return changed;
}
