/*
 * What the state directory says about the mesh of this host, for the daemon and
 * for "weavectl init" and "join". The only file that outlives "weavectl leave"
 * there is the empty file "left".
 */
#ifndef COMMON_FILES_MEMBERSHIP_H
#define COMMON_FILES_MEMBERSHIP_H

#include <stdbool.h>

/* Returns true if a daemon has saved its peer ID in the directory. */
bool membership_has_id(const char *directory);
/* Returns true if the saved address book has a host. */
bool membership_remembers(const char *directory);
/*
 * Returns true if the host has left a mesh and has joined none since. If "file"
 * is not NULL, that file must also exist, and be older than the departure.
 */
bool membership_has_left(const char *directory, const char *file);
/* Returns -1 with errno on failure. */
int membership_mark_left(const char *directory);
void membership_unmark_left(const char *directory);

#endif
