/* Arrays that grow by doubling, and the search in sorted arrays. */
#ifndef COMMON_ARRAY_H
#define COMMON_ARRAY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

/*
 * Grows the array "items", whose capacity is "size" elements, to hold at least
 * "want", and updates both variables. Returns false, and changes nothing, if
 * out of memory or if "want" is above "max".
 */
#define ARRAY_RESERVE(items, size, want, max) \
	array_reserve(&(items), &(size), (want), sizeof(*(items)), (max))

/*
 * Adds a zeroed element to the n elements of "items", updates both variables,
 * and returns that element. Returns NULL, and changes nothing, if out of memory
 * or if there are "max" elements already. The capacity is derived from n, so
 * nothing else may allocate the array or raise n.
 */
#define ARRAY_APPEND(items, n, max)       \
	((__typeof__(items))array_append( \
	    &(items), &(n), sizeof(*(items)), (max)))

/*
 * Returns the index of the first of the n sorted numbers that is at least
 * "key", or n if there is none. The numbers are uint32_t or uint64_t.
 */
#define ARRAY_LOWER_BOUND(items, n, key) \
	array_lower_bound(               \
	    (items), (n), sizeof(*(items)), 0, sizeof(*(items)), (key))
/* The same for structures that are sorted by such a member. */
#define ARRAY_LOWER_BOUND_BY(items, n, member, key)                          \
	array_lower_bound((items), (n), sizeof(*(items)),                    \
	    offsetof(__typeof__(*(items)), member), sizeof((items)->member), \
	    (key))

/* "items" is the address of the pointer; "elem" is an element's size, bytes. */
bool array_reserve(
    void *items, size_t *size, size_t want, size_t elem, size_t max);
void *array_append(void *items, size_t *n, size_t elem, size_t max);

/* Each element has its number in "width" bytes at "offset". */
static inline size_t
array_lower_bound(const void *items, size_t n, size_t elem, size_t offset,
    size_t width, uint64_t key)
{
	size_t low = 0, high = n;

	while (low < high) {
		size_t middle = low + (high - low) / 2;
		union {
			uint32_t narrow;
			uint64_t wide;
		} number;

		memcpy(&number, (const char *)items + middle * elem + offset,
		    width);
		if ((width == sizeof(uint32_t) ? number.narrow : number.wide) <
		    key)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

#endif
