/* Finds what the user meant by a mistyped word. */
#ifndef COMMON_OUTPUT_SPELLING_H
#define COMMON_OUTPUT_SPELLING_H

#include <stddef.h>

/*
 * Returns the number of insertions, deletions and replacements that turn a into
 * b, or SIZE_MAX if one of them has more than 32 characters.
 */
size_t edit_distance(const char *a, const char *b);

#endif
