/* Arrays that grow by doubling. */
#ifndef COMMON_ARRAY_H
#define COMMON_ARRAY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/*
 * Makes room for at least "want" elements in the array "items", which has room
 * for "size" elements, and updates both variables. Returns false, and changes
 * nothing, if out of memory or if "want" is above "max".
 */
#define ARRAY_RESERVE(items, size, want, max) \
	array_reserve(&(items), &(size), (want), sizeof(*(items)), (max))

/*
 * Adds a zeroed element to the n elements of "items", updates both variables,
 * and returns that element. Returns NULL, and changes nothing, if out of memory
 * or if there are "max" elements already. The room follows from n, so nothing
 * else may allocate the array or raise n.
 */
#define ARRAY_APPEND(items, n, max)       \
	((__typeof__(items))array_append( \
	    &(items), &(n), sizeof(*(items)), (max)))

/* "items" is the address of the pointer; "elem" is an element's size, bytes. */
bool array_reserve(
    void *items, size_t *size, size_t want, size_t elem, size_t max);
void *array_append(void *items, size_t *n, size_t elem, size_t max);

#endif
