/*
 * The password history. FILE.history, beside the password file FILE, holds
 * short hashes of the recent passwords that "weavectl init", "join" and later
 * rotations have written to FILE. weavectl uses it to distinguish its own
 * passwords from one that the operator has put there, and an outdated join
 * token from a new one. It begins when the daemon has started with the
 * password, so it also shows that an empty state directory was not always so.
 */
#ifndef COMMON_FILES_HISTORY_H
#define COMMON_FILES_HISTORY_H

#include <stdbool.h>
#include <stddef.h>

/* In all functions, "file" is the path of the password file. */

/* Replaces the history by this password. Returns -1 with errno on failure. */
int history_begin(const char *file, const void *password, size_t len);
/* Adds the password if there is a history. Returns -1 with errno on failure. */
int history_add(const char *file, const void *password, size_t len);
bool history_has(const char *file, const void *password, size_t len);
void history_remove(const char *file);

#endif
