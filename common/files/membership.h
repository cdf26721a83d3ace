/*
 * Reads from the state directory whether this host is, or was, a member of a
 * mesh. Used by the daemon, and by "weavectl init" and "join". "weavectl leave"
 * erases that directory and leaves only an empty marker file, "left".
 */
#ifndef COMMON_FILES_MEMBERSHIP_H
#define COMMON_FILES_MEMBERSHIP_H

#include <stdbool.h>

/* Returns true if a daemon has saved its peer ID in the directory. */
bool membership_has_id(const char *directory);
/* Returns true if the saved address book has a host. */
bool membership_has_saved_hosts(const char *directory);
/*
 * Returns true if the host has left a mesh and has joined none since. If "file"
 * is not NULL, that file must also exist, and be older than the departure.
 */
bool membership_has_left(const char *directory, const char *file);
/* Returns -1 with errno on failure. */
int membership_mark_left(const char *directory);
/*
 * The same mark, for a host that has not left, but has lost its state. Its mesh
 * may still use the addresses of this host.
 */
bool membership_is_lost(const char *directory);
int membership_mark_lost(const char *directory);
void membership_unmark_left(const char *directory);

#endif
