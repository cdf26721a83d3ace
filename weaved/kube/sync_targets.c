/*
 * Compares two sorted sets: "wanted", which comes from the nodes, and
 * "applied", which mirrors the daemon's targets. The caller repeats
 * sync_targets_next() and sync_targets_applied() until they are equal.
 *
 * The flags in "stuck" last for one listing of the connections:
 * sync_targets_row() sets them, and sync_targets_choose() uses and clears them.
 */
#include <string.h>

#include "weaved/kube/sync_targets.h"

#define STUCK_S 3 /* seconds of dialling until an address counts as stuck */

/*
 * Returns the index of addr in a sorted array, or the index where it belongs.
 */
static size_t
lower_bound(const struct ipaddr *list, size_t n, struct ipaddr addr)
{
	size_t low = 0;

	while (n > low) {
		size_t middle = low + (n - low) / 2;

		if (ipaddr_compare(list[middle], addr) < 0)
			low = middle + 1;
		else
			n = middle;
	}
	return low;
}

static bool
contains(const struct ipaddr *list, size_t n, struct ipaddr addr)
{
	const size_t at = lower_bound(list, n, addr);

	return at < n && ipaddr_equal(list[at], addr);
}

void
sync_targets_want(struct sync_targets *sync_targets, const struct nodes *nodes)
{
	sync_targets->nwanted =
	    nodes_addrs(nodes, sync_targets->wanted, SYNC_TARGETS_MAX);
}

/* Returns the target's "stuck" flag, or NULL if the address is not a target. */
static bool *
find_stuck(struct sync_targets *sync_targets, struct ipaddr addr)
{
	size_t at =
	    lower_bound(sync_targets->applied, sync_targets->napplied, addr);

	return at < sync_targets->napplied &&
		ipaddr_equal(sync_targets->applied[at], addr)
	    ? &sync_targets->stuck[at]
	    : NULL;
}

static bool
is_stuck(void *sync_targets, struct ipaddr addr)
{
	const bool *stuck = find_stuck(sync_targets, addr);

	return stuck != NULL && *stuck;
}

/*
 * An address that is already connected counts as stuck, too: nodes in two
 * private networks can have the same address, so the connection may lead to
 * another node.
 */
void
sync_targets_row(struct sync_targets *sync_targets, struct nodes *nodes,
    const struct ctl_connection *row)
{
	struct endpoint at;
	bool *stuck;

	if (!endpoint_parse(row->address, &at))
		return;
	if (row->has_peer)
		nodes_connected(nodes, row->nickname, at.addr);
	if (row->age >= STUCK_S &&
	    (stuck = find_stuck(sync_targets, at.addr)) != NULL)
		*stuck = true;
}

void
sync_targets_choose(struct sync_targets *sync_targets, struct nodes *nodes,
    struct nodes_view view)
{
	view.stuck = is_stuck;
	view.arg = sync_targets;
	nodes_choose(nodes, &view);
	memset(sync_targets->stuck, 0, sizeof(sync_targets->stuck));
	sync_targets_want(sync_targets, nodes);
}

void
sync_targets_found(struct sync_targets *sync_targets, struct ipaddr addr)
{
	if (sync_targets->napplied < 2 * SYNC_TARGETS_MAX)
		sync_targets_applied(sync_targets, addr, true);
}

void
sync_targets_forget(struct sync_targets *sync_targets)
{
	sync_targets->napplied = 0;
}

/*
 * Returns removals first, because old and new addresses together may exceed the
 * daemon's limit on targets.
 */
bool
sync_targets_next(
    const struct sync_targets *sync_targets, struct ipaddr *addr, bool *add)
{
	const struct ipaddr *applied = sync_targets->applied,
			    *wanted = sync_targets->wanted;

	for (size_t i = 0; i < sync_targets->napplied; i++) {
		if (contains(wanted, sync_targets->nwanted, applied[i]))
			continue;
		*addr = applied[i];
		*add = false;
		return true;
	}
	for (size_t i = 0; i < sync_targets->nwanted; i++) {
		if (contains(applied, sync_targets->napplied, wanted[i]))
			continue;
		*addr = wanted[i];
		*add = true;
		return true;
	}
	return false;
}

void
sync_targets_applied(
    struct sync_targets *sync_targets, struct ipaddr addr, bool add)
{
	size_t at =
	    lower_bound(sync_targets->applied, sync_targets->napplied, addr);
	bool present = at < sync_targets->napplied &&
	    ipaddr_equal(sync_targets->applied[at], addr);
	struct ipaddr *slot = sync_targets->applied + at;
	size_t tail_bytes = (sync_targets->napplied - at) * sizeof(*slot);

	if (add == present)
		return;
	if (add) {
		memmove(slot + 1, slot, tail_bytes);
		*slot = addr;
		sync_targets->napplied++;
	} else {
		memmove(slot, slot + 1, tail_bytes - sizeof(*slot));
		sync_targets->napplied--;
	}
}
