/*
 * Test vectors: the JSON files in regress/vectors of the source tree. The
 * environment variable WEAVED_SRCDIR names the source tree (default "."). If
 * something is missing or malformed, the test program ends with a message.
 */
#ifndef LIB_VECTORS_VECTORS_H
#define LIB_VECTORS_VECTORS_H

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

/* Returns the path of a file in the source tree; valid until the next call. */
const char *vectors_path(const char *file);
/* Loads a file from regress/vectors. */
json_t *vectors_load(const char *file);
/*
 * Loads a file of another project from the folder PUBLIC_DATA, outside the
 * source tree. Skips the test case if that folder does not exist.
 */
json_t *vectors_load_public(const char *file);
/* The same for the published vectors of a standard. */
json_t *vectors_load_standard(const char *file);
/* Returns a member of an object. The member must exist. */
json_t *vectors_get(const json_t *object, const char *key);
const char *vectors_text(const json_t *object, const char *key);
/* Like vectors_get(), for an integer or a string of decimal digits. */
uint64_t vectors_u64(const json_t *object, const char *key);
/*
 * Decode an even number of hex digits. The caller frees the result; len may be
 * NULL.
 */
uint8_t *vectors_hex(const char *hex, size_t *len);
uint8_t *vectors_bytes(const json_t *object, const char *key, size_t *len);

#endif
