/*
 * Sorting for lists that others supply. The C library's qsort(3) allocates
 * memory for large arrays, and without memory it may take quadratic time.
 */
#ifndef COMMON_SORT_H
#define COMMON_SORT_H

#include <stddef.h>

/*
 * Like qsort(3), but in place and with at most n log n steps for any input. Not
 * stable.
 */
void sort_array(void *base, size_t n, size_t size,
    int (*compare)(const void *, const void *));

#endif
