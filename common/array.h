/* Arrays that grow by doubling, for the lists of this layer. */
#ifndef COMMON_ARRAY_H
#define COMMON_ARRAY_H

#include <stddef.h>

/*
 * Makes room for at least "want" elements in the array "items", which has room
 * for *size elements of "elem" bytes each. Returns the array, perhaps moved,
 * and updates *size. Returns NULL, and changes nothing, if out of memory or if
 * "want" is above "max".
 */
void *array_reserve(
    void *items, size_t *size, size_t want, size_t elem, size_t max);

#endif
