/*
 * Reads from the state directory whether this host is, or was, a member of a
 * mesh. Used by the daemon, and by "weavectl init" and "join". "weavectl leave"
 * erases that directory and leaves only an empty marker file, "left".
 */
#ifndef COMMON_FILES_MEMBERSHIP_H
#define COMMON_FILES_MEMBERSHIP_H

#include <stdbool.h>

#include "common/addr.h"
#include "common/ip6map.h"

/* The file with struct membership_range: "RANGE SUBNET" in one line. */
#define MEMBERSHIP_RANGE "ipalloc"
#define MEMBERSHIP_LEFT "left"

/*
 * The settings ipalloc-range and ipalloc-default-subnet with which a daemon has
 * last run. A start without a range leaves them as they are.
 */
struct membership_range {
	char range[IP6MAP_STRLEN];
	char subnet[SUBNET_STRLEN]; /* may be empty */
};

/* Returns false, with empty strings, if no range was saved. */
bool membership_load_range(
    const char *directory, struct membership_range *saved);
/* Returns true if IPAM has saved its state in the directory. */
bool membership_has_ipam(const char *directory);
/* Returns true if a daemon has saved its peer ID in the directory. */
bool membership_has_id(const char *directory);
/* Returns true if the saved address book has a host. */
bool membership_has_saved_hosts(const char *directory);
/* Returns true if the saved address book has this as a joined address. */
bool membership_has_joined(const char *directory, struct endpoint at);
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
