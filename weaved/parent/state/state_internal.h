/* What state.c and state_formats.c share: the files, and access to them. */
#ifndef PARENT_STATE_STATE_INTERNAL_H
#define PARENT_STATE_STATE_INTERNAL_H

#include "weaved/parent/state/state.h"

#define STATE_NAME "name"
#define STATE_MACHINE "machine"
#define STATE_LIST "kubernetes-list"
#define STATE_TARGETS "targets"
#define STATE_NEIGHBOURS "neighbours"
#define STATE_EXPOSED "exposed"
/* Empty. It applies to all addresses in STATE_EXPOSED. */
#define STATE_SUBNETS_ONLY "subnets-only"
#define STATE_LOCK "lock"
#define STATE_ROTATION "rotation"
#define STATE_ROTATION_HARDENED "rotation-hardened"
#define STATE_MEMBERS "members"
#define STATE_IPAM "ipam"
#define STATE_IPAM_DAMAGED "ipam.damaged"
#define STATE_HAD_PEERS "had-peers"
#define STATE_NAMES "dns-names"
#define STATE_FLOWS "flows"
#define STATE_RANGES "ranges"
#define STATE_ADDRBOOK "address-book"
#define STATE_ANSWERS "dns-answers"
#define STATE_REFUSALS "refusals"
#define STATE_NODES "node-addresses"
#define STATE_PASSWORD_DATES "password-dates"
#define STATE_NEXT_BOOT "next-boot"
#define STATE_RESTORED "restored"
#define STATE_SECRET "secret"
#define STATE_HOST_KEY "host-key"
#define STATE_HOSTS "hosts"
#define STATE_EVICTIONS "evictions"
#define STATE_ORIGINAL "original" /* directory; see state_quarantine() */

struct state {
	int dir; /* descriptor of the directory */
	int lock; /* lock file, which stays locked while the process lives */
};

/* Replaces the file atomically. Returns 0, or -1 with errno. */
int state_replace(
    const struct state *state, const char *name, const void *data, size_t len);
/* Opens the file for reading. Returns NULL if that fails. */
FILE *state_fopen(const struct state *state, const char *name);
/* Returns true if the file exists. */
bool state_has(const struct state *state, const char *name);

#endif
