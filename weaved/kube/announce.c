#include <string.h>

#include "weaved/kube/announce.h"

#define STUCK_S 3 /* seconds of dialling until an address counts as stuck */

static size_t place(const struct ipaddr *, size_t, struct ipaddr);
static bool *find_stuck(struct announce *, struct ipaddr);
static bool is_stuck(void *, struct ipaddr);

/*
 * Returns the index of addr in a sorted array, or the index where it belongs.
 */
static size_t
place(const struct ipaddr *list, size_t n, struct ipaddr addr)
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

void
announce_want(struct announce *announce, const struct nodes *nodes)
{
	announce->nwanted = nodes_addrs(nodes, announce->wanted, ANNOUNCE_MAX);
}

/* Returns the target's "stuck" flag, or NULL if the address is not a target. */
static bool *
find_stuck(struct announce *announce, struct ipaddr addr)
{
	size_t at = place(announce->told, announce->ntold, addr);

	return at < announce->ntold && ipaddr_equal(announce->told[at], addr)
	    ? &announce->stuck[at]
	    : NULL;
}

static bool
is_stuck(void *announce, struct ipaddr addr)
{
	const bool *stuck = find_stuck(announce, addr);

	return stuck != NULL && *stuck;
}

/*
 * An address that is already connected counts as stuck, too: nodes in two
 * private networks can have the same address, so the connection may lead to
 * another node.
 */
void
announce_row(struct announce *announce, struct nodes *nodes,
    const struct ctl_connection *row)
{
	struct endpoint at;
	bool *stuck;

	if (!endpoint_parse(row->address, &at))
		return;
	if (row->has_peer)
		nodes_met(nodes, row->nickname, at.addr);
	if (row->age >= STUCK_S &&
	    (stuck = find_stuck(announce, at.addr)) != NULL)
		*stuck = true;
}

void
announce_choose(
    struct announce *announce, struct nodes *nodes, struct nodes_view view)
{
	view.stuck = is_stuck;
	view.arg = announce;
	nodes_choose(nodes, &view);
	memset(announce->stuck, 0, sizeof(announce->stuck));
	announce_want(announce, nodes);
}

void
announce_found(struct announce *announce, struct ipaddr addr)
{
	if (announce->ntold < 2 * ANNOUNCE_MAX)
		announce_told(announce, addr, true);
}

void
announce_forget(struct announce *announce)
{
	announce->ntold = 0;
}

/*
 * Returns removals first, because old and new addresses together may exceed the
 * daemon's limit on targets.
 */
bool
announce_next(const struct announce *announce, struct ipaddr *addr, bool *add)
{
	const struct ipaddr *told = announce->told, *wanted = announce->wanted;
	size_t at;

	for (size_t i = 0; i < announce->ntold; i++) {
		at = place(wanted, announce->nwanted, told[i]);
		if (at < announce->nwanted && ipaddr_equal(wanted[at], told[i]))
			continue;
		*addr = told[i];
		*add = false;
		return true;
	}
	for (size_t i = 0; i < announce->nwanted; i++) {
		at = place(told, announce->ntold, wanted[i]);
		if (at < announce->ntold && ipaddr_equal(told[at], wanted[i]))
			continue;
		*addr = wanted[i];
		*add = true;
		return true;
	}
	return false;
}

void
announce_told(struct announce *announce, struct ipaddr addr, bool add)
{
	size_t at = place(announce->told, announce->ntold, addr);
	bool there =
	    at < announce->ntold && ipaddr_equal(announce->told[at], addr);
	struct ipaddr *slot = announce->told + at;
	size_t behind = (announce->ntold - at) * sizeof(*slot);

	if (add == there)
		return;
	if (add) {
		memmove(slot + 1, slot, behind);
		*slot = addr;
		announce->ntold++;
	} else {
		memmove(slot, slot + 1, behind - sizeof(*slot));
		announce->ntold--;
	}
}
