/*
 * The addresses of this host: which ranges it owns, and which addresses in them
 * are free (protocol-weave.md 10.1, 10.6). Addresses are in host byte
 * order.
 */
#ifndef ENGINE_IPAM_SPACE_H
#define ENGINE_IPAM_SPACE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "weaved/engine/ipam/released.h"

/* Addresses from start up to, but not including, end. start < end. */
struct ip_range {
	uint32_t start;
	uint32_t end;
};

/*
 * Maximum number of ranges in a list. This is enough for a /15 with every other
 * address in use.
 */
#define SPACE_RANGES_MAX (1u << 16)

/* Sorted ranges that neither overlap nor touch. */
struct range_list {
	struct ip_range *items;
	size_t n, size;
};

/* Maximum number of fixed addresses that are remembered. */
#define SPACE_FIXED_MAX 4096

/*
 * The list "owned" includes the free addresses. Owned addresses that are not
 * free are in use.
 */
struct space {
	struct range_list owned;
	struct range_list free;
	/*
	 * Addresses that containers have asked for explicitly, in use or not. A
	 * stopped container will want its address back.
	 */
	struct range_list fixed;
	uint32_t changes; /* counts claims, and changes to the list "owned" */
	struct released released;
};

void space_init(struct space *space);
void space_free(struct space *space);

/*
 * Sets the owned ranges, which must be sorted and disjoint. Addresses in use
 * stay in use if they are still owned; all other owned addresses become free.
 * Returns false, and changes nothing, if the ranges are out of order or too
 * many, or memory is short.
 */
bool space_set_owned(
    struct space *space, const struct ip_range *ranges, size_t n);

/*
 * Marks the lowest free address in range as used. Returns false if there is
 * none. An address that another pod has released lately is chosen only if no
 * other is free, because packets for that pod may still be on their way. A
 * fixed address is never chosen.
 *
 * An address that a container of Docker has released is "reserved": only that
 * container gets it, and gets it first. See released.h.
 */
bool space_allocate(struct space *space, struct ip_range range,
    const char *owner, uint32_t *addr);
/* The same for the address that has been reserved for the longest time. */
bool space_allocate_reserved(struct space *space, struct ip_range range,
    const char *owner, uint32_t *addr);
/* These two look at the free addresses that are not fixed. 0 is none. */
uint32_t space_oldest_reserved(
    const struct space *space, struct ip_range range);
bool space_has_unreserved(const struct space *space, struct ip_range range);
/* The same for a fixed address, which is an ordinary one from then on. */
bool space_allocate_fixed(
    struct space *space, struct ip_range range, uint32_t *addr);
/* Returns true if "owner" has got addr unasked, from a container of Docker. */
bool space_is_inherited(
    const struct space *space, uint32_t addr, const char *owner);
/* Marks addr as fixed, unless there are too many such addresses. */
void space_mark_fixed(struct space *space, uint32_t addr);
/* Marks addr as used. Returns false if it is not ours or already in use. */
bool space_claim(struct space *space, uint32_t addr);
/*
 * Frees addr. "owner" is NULL if nobody has used it. Returns false if the
 * address is not ours or not in use.
 */
bool space_release(struct space *space, uint32_t addr, const char *owner);

/*
 * Finds two free addresses in "range", and leaves them free. It takes the last
 * two of the lowest SPACE_SPARE_AHEAD, which resemble those of real pods but
 * will not be allocated soon. Keeps the two in "addrs" while both are free.
 * Sets both to 0 if fewer than two are free.
 */
#define SPACE_SPARE_AHEAD 32
void space_find_spare(
    const struct space *space, struct ip_range range, uint32_t addrs[2]);

uint32_t space_count_free(const struct space *space, struct ip_range range);
/* Returns true if any of our addresses in this range is in use. */
bool space_in_use(const struct space *space, struct ip_range range);
/* Returns how many of our ranges have an address in use. */
size_t space_count_used_ranges(const struct space *space);
/*
 * Writes at most "max" of our ranges in ascending order, and returns their
 * number. If not all fit, the highest unused ones are left out first.
 */
size_t space_list_owned(
    const struct space *space, struct ip_range *ranges, size_t max);

/*
 * Chooses free addresses in "range" for a peer that asks for space
 * (protocol-weave.md 10.6), and removes them from our own addresses.
 * Chooses a reserved or fixed address only if no other is free. Returns false
 * if no address in "range" is free or memory is short.
 */
bool space_donate(
    struct space *space, struct ip_range range, struct ip_range *given);
/*
 * Returns the largest aligned block, whose size is a power of two, in a free
 * chunk of addresses. The chunk begins at start; its size must not be 0.
 */
struct ip_range space_block(uint32_t start, uint32_t size);

#endif
