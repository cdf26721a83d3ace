/*
 * Encodes this host's announcement of multicast groups, and stores the latest
 * announcement of each peer; see listeners.h. A higher serial number replaces a
 * lower one. Groups are listed only in the state CTL_SNOOPING_ON; in any other
 * state, the peer gets all multicast.
 */
#include "weaved/engine/multicast/listeners.h"

#include <sys/endian.h>

#include <stdlib.h>
#include <string.h>

#include "common/array.h"

#define KNOWS_ROUTER 1 /* flag: the sender knows of a multicast router */

/* Begins an announcement. The groups follow, in ascending order. */
struct header {
	uint64_t uid, serial; /* big-endian */
	uint8_t state; /* enum ctl_snooping */
	uint8_t flags;
} __attribute__((packed));

_Static_assert(sizeof(struct header) == LISTENERS_HEADER, "size on the wire");

static int
compare_groups(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(struct ipaddr));
}

size_t
listeners_encode(uint8_t out[LISTENERS_MESSAGE_MAX], const struct snoop *snoop,
    uint64_t uid, uint64_t serial, uint64_t now)
{
	const struct header header = {htobe64(uid), htobe64(serial),
	    (uint8_t)snoop->state,
	    now < snoop->any_router_until ? KNOWS_ROUTER : 0};
	size_t len = sizeof(header);

	memcpy(out, &header, sizeof(header));
	for (size_t i = 0; snoop->state == CTL_SNOOPING_ON && i < snoop->n;
	    i++) {
		memcpy(
		    out + len, &snoop->groups[i].addr, sizeof(struct ipaddr));
		len += sizeof(struct ipaddr);
	}
	return len;
}

/*
 * If the groups are malformed, or memory is short, the peer gets all multicast.
 */
static void
read_groups(struct listener *entry, const uint8_t *data, size_t len)
{
	const size_t size = sizeof(struct ipaddr);
	bool good = len % size == 0 && len / size <= SNOOP_GROUPS_MAX;

	for (size_t at = size; good && at < len; at += size)
		good = compare_groups(data + at - size, data + at) < 0;
	if (len == 0)
		return;
	if (!good || (entry->groups = malloc(len)) == NULL) {
		entry->state = CTL_SNOOPING_OFF;
		return;
	}
	memcpy(entry->groups, data, len);
	entry->ngroups = len / size;
}

const struct listener *
listeners_receive(struct listeners *listeners, uint64_t peer, uint64_t uid,
    const uint8_t *data, size_t len, uint64_t now)
{
	size_t at =
	    ARRAY_LOWER_BOUND_BY(listeners->list, listeners->n, peer, peer);
	struct listener *entry;
	struct header header;

	if (len < sizeof(header))
		return NULL;
	memcpy(&header, data, sizeof(header));
	if (uid == 0 || be64toh(header.uid) != uid)
		return NULL;
	if (listeners_find(listeners, peer) != NULL) {
		entry = &listeners->list[at];
		if (entry->uid == uid &&
		    entry->serial >= be64toh(header.serial))
			return NULL;
		free(entry->groups);
	} else {
		if (!ARRAY_RESERVE(listeners->list, listeners->size,
			listeners->n + 1, SIZE_MAX))
			return NULL;
		entry = &listeners->list[at];
		memmove(
		    entry + 1, entry, (listeners->n++ - at) * sizeof(*entry));
	}
	*entry = (struct listener){peer, uid, be64toh(header.serial),
	    now + LISTENERS_LIFETIME,
	    header.state < CTL_SNOOPING_STATES ? header.state
					       : CTL_SNOOPING_OFF,
	    (header.flags & KNOWS_ROUTER) != 0};
	if (entry->state == CTL_SNOOPING_ON)
		read_groups(entry, data + sizeof(header), len - sizeof(header));
	return entry;
}

void
listeners_sweep(
    struct listeners *listeners, uint64_t (*uid_of)(uint64_t), uint64_t now)
{
	size_t kept = 0;

	for (size_t i = 0; i < listeners->n; i++) {
		const struct listener *entry = &listeners->list[i];

		if (now < entry->until && uid_of(entry->peer) == entry->uid)
			listeners->list[kept++] = *entry;
		else
			free(entry->groups);
	}
	listeners->n = kept;
}

const struct listener *
listeners_find(const struct listeners *listeners, uint64_t peer)
{
	size_t at =
	    ARRAY_LOWER_BOUND_BY(listeners->list, listeners->n, peer, peer);

	return at < listeners->n && listeners->list[at].peer == peer
	    ? &listeners->list[at]
	    : NULL;
}

bool
listeners_want(
    const struct listeners *listeners, uint64_t peer, struct ipaddr group)
{
	const struct listener *entry = listeners_find(listeners, peer);

	return entry == NULL || entry->state != CTL_SNOOPING_ON ||
	    (entry->ngroups > 0 &&
		bsearch(&group, entry->groups, entry->ngroups, sizeof(group),
		    compare_groups) != NULL);
}
