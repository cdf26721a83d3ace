#include <stdlib.h>
#include <string.h>

#include "common/array.h"

#define INITIAL_CAPACITY 8 /* initial capacity, elements */

bool
array_reserve(void *items, size_t *size, size_t want, size_t elem, size_t max)
{
	size_t capacity = *size < INITIAL_CAPACITY ? INITIAL_CAPACITY : *size;
	void *array;

	if (want > max || want > SIZE_MAX / 2)
		return false;
	memcpy(&array, items, sizeof(array));
	if (want <= *size && array != NULL)
		return true;
	while (capacity < want)
		capacity *= 2;
	if ((array = reallocarray(array, capacity, elem)) == NULL)
		return false;
	memcpy(items, &array, sizeof(array));
	*size = capacity;
	return true;
}

/*
 * The capacity is not stored. Only this function grows the array, by doubling,
 * so the same doubling gives a capacity that the array has at least.
 */
void *
array_append(void *items, size_t *n, size_t elem, size_t max)
{
	size_t size = INITIAL_CAPACITY;
	char *array;

	while (size < *n)
		size *= 2;
	if (!array_reserve(items, &size, *n + 1, elem, max))
		return NULL;
	memcpy(&array, items, sizeof(array));
	return memset(array + (*n)++ * elem, 0, elem);
}
