/*
 * The groups that peers have announced (protocol.md 19). Each announcement
 * is complete, and counts only for a while, and only for the process that sent
 * it. A peer without a valid one gets all multicast.
 */
#ifndef ENGINE_MULTICAST_LISTENERS_H
#define ENGINE_MULTICAST_LISTENERS_H

#include "weaved/engine/multicast/snoop.h"

#define LISTENERS_HEADER 18
#define LISTENERS_MESSAGE_MAX \
	(LISTENERS_HEADER + SNOOP_GROUPS_MAX * sizeof(struct ipaddr))
#define LISTENERS_INTERVAL 60000 /* between announcements, ms */
#define LISTENERS_LIFETIME 200000 /* of an announcement, ms */

struct listeners {
	size_t n, size;
	struct listener {
		uint64_t peer, uid, serial;
		uint64_t until; /* ms */
		enum ctl_snooping state;
		bool knows_router;
		size_t ngroups;
		struct ipaddr *groups; /* sorted */
	} *list; /* sorted by peer */
};

/* Writes this host's announcement, and returns its length. */
size_t listeners_encode(uint8_t out[LISTENERS_MESSAGE_MAX],
    const struct snoop *snoop, uint64_t uid, uint64_t serial, uint64_t now);
/*
 * Takes an announcement of the peer, whose process has this UID, or 0 if it is
 * unknown. Returns the peer's new entry, or NULL if nothing was stored.
 */
const struct listener *listeners_receive(struct listeners *listeners,
    uint64_t peer, uint64_t uid, const uint8_t *data, size_t len, uint64_t now);
/* Forgets what has expired, or is from another process than uid_of() says. */
void listeners_sweep(
    struct listeners *listeners, uint64_t (*uid_of)(uint64_t), uint64_t now);
/* Returns NULL if the peer has no valid announcement. */
const struct listener *listeners_find(
    const struct listeners *listeners, uint64_t peer);
/* Returns true if the peer listens to the group, or gets all multicast. */
bool listeners_want(
    const struct listeners *listeners, uint64_t peer, struct ipaddr group);

#endif
