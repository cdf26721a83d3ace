/* DNS names of containers, and the control protocol's message for them. */
#ifndef COMMON_NAMES_H
#define COMMON_NAMES_H

#include "common/ctl.h"

#define NAMES_DOMAIN "weave.local."
#define NAMES_SIZE 256 /* buffer size for a name with its last dot */
/* the id of names that belong to no container, as in Weave Net */
#define NAMES_EXTERN_ID "weave:extern"

/*
 * A name with one of its addresses. In requests, a name without dots is in
 * NAMES_DOMAIN, and the last dot is optional. Rows have whole names.
 *
 * CTL_NAME_ADD needs id, name and addr; adding twice is no error. The name is
 * saved, and stays until it is removed or CTL_IP_RELEASE names its id.
 * CTL_NAME_REMOVE removes the names of this host that match all of id, name and
 * addr that are set; at least one must be. CTL_NAME_LOOKUP finds the names of
 * all hosts by name or, without one, by addr. CTL_NAME_LIST lists all names, or
 * those of this host if "local" is 1.
 *
 * Without the setting "dns", all four fail with CAUSE_NAMES_OFF. A name that
 * names_complete() refuses gives CAUSE_NAME_SYNTAX.
 */
struct ctl_name {
	char id[CTL_IP_ID_MAX]; /* id of the container */
	char name[NAMES_SIZE];
	uint64_t peer; /* in rows: the host that announces the name */
	uint32_t addr;
	/*
	 * for CTL_NAME_LOOKUP: the address of the pod that asks, or 0. The
	 * request fails with CAUSE_NAME_ASKER if another host owns it.
	 */
	uint32_t asker;
	/*
	 * 1 for a pod's name, which is removed when no port has its address.
	 * Its requests do not wait for the disk.
	 */
	uint8_t pod;
	uint8_t local;
	/*
	 * for CTL_NAME_LOOKUP: 1 asks for one more row if a longer name ends in
	 * "name"
	 */
	uint8_t below;
	/* 1 for the container's own name, which a reverse lookup returns */
	uint8_t primary;
	uint8_t pad[4];
};

/*
 * Writes the whole name, with its last dot. Returns false unless it is in
 * NAMES_DOMAIN and has only letters, digits, hyphens and underscores in labels
 * of 1 to 63 bytes.
 */
bool names_complete(const char *name, char whole[NAMES_SIZE]);
/* The same for the name of a container, which may have dots of its own. */
bool names_complete_container(const char *label, char whole[NAMES_SIZE]);
/* Returns true if the fully qualified name is the zone or is in it. */
bool names_in_zone(const char *whole, const char *zone);

#endif
