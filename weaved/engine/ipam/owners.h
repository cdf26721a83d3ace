/*
 * The addresses in use on this host and their owners. An owner has an id that
 * the client chose, such as a container's id. This table does not depend on
 * which ranges this host owns in the ring.
 */
#ifndef ENGINE_IPAM_OWNERS_H
#define ENGINE_IPAM_OWNERS_H

#include <sys/tree.h>

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* maximum size of an owner's id, bytes, including the NUL */
#define OWNER_ID_MAX 192
#define OWNERS_MAX 65536

/* Only an address outside the IP allocation range may have several owners. */
struct owner {
	RB_ENTRY(owner) entry;
	char id[OWNER_ID_MAX];
	uint32_t addr;
	uint8_t len; /* prefix length of the owner's subnet */
	bool kept; /* allocated by hand, so never reclaimed */
	/* another peer wants or owns the address; see reclaim_disputed() */
	bool disputed;
	uint64_t since; /* when the address was last given to the owner, ms */
};
RB_HEAD(owner_tree, owner);
int owner_compare(const struct owner *a, const struct owner *b);
RB_PROTOTYPE(owner_tree, owner, entry, owner_compare)

struct owners {
	struct owner_tree tree; /* sorted by id, then address */
	size_t n;
};

void owners_init(struct owners *owners);
void owners_free(struct owners *owners);
/* Returns true if id has 1 to 191 printable ASCII characters and no spaces. */
bool owners_valid_id(const char *id);
/*
 * Adds an entry, unless the same entry exists already. Returns false if the
 * table is full or memory is short.
 */
bool owners_add(
    struct owners *owners, const char *id, uint32_t addr, uint8_t len);
void owners_remove(struct owners *owners, struct owner *owner);
struct owner *owners_find(
    const struct owners *owners, const char *id, uint32_t addr);
/* Returns an owner of the address, or NULL. */
struct owner *owners_find_addr(const struct owners *owners, uint32_t addr);
/* Returns the first entry with this id, or the first of all if id is NULL. */
struct owner *owners_first(const struct owners *owners, const char *id);
/*
 * Returns the next entry, or NULL after the last. id must be the same as for
 * owners_first().
 */
struct owner *owners_next(struct owner *owner, const char *id);

#endif
