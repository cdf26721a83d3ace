/*
 * Synchronizes the daemon's targets with the nodes' addresses: yields one
 * address at a time to add or to remove. This code does no I/O.
 */
#ifndef KUBE_SYNC_TARGETS_H
#define KUBE_SYNC_TARGETS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/ctl.h"
#include "weaved/kube/nodes/nodes.h"

/*
 * maximum number of nodes whose addresses we add to the daemon's targets; the
 * daemon accepts 1024 targets
 */
#define SYNC_TARGETS_MAX 1000

struct sync_targets {
	struct ipaddr
	    wanted[SYNC_TARGETS_MAX]; /* the nodes' addresses, sorted */
	size_t nwanted;
	struct ipaddr
	    applied[2 * SYNC_TARGETS_MAX]; /* daemon's targets, sorted */
	size_t napplied;
	/*
	 * For each address in "applied": it has been dialled for STUCK_S, so it
	 * has failed or leads to a node that is already connected.
	 */
	bool stuck[2 * SYNC_TARGETS_MAX];
};

/* Sets the nodes whose addresses the daemon should have as targets. */
void sync_targets_want(
    struct sync_targets *sync_targets, const struct nodes *nodes);
/*
 * Give sync_targets_row() each row of the daemon's connections.
 * sync_targets_choose() then decides at which addresses to dial each node; see
 * nodes_choose(). The targets must not change between these calls. view.stuck
 * need not be set.
 */
void sync_targets_row(struct sync_targets *sync_targets, struct nodes *nodes,
    const struct ctl_connection *row);
void sync_targets_choose(struct sync_targets *sync_targets, struct nodes *nodes,
    struct nodes_view view);
/* Records a target that the daemon already has, from any source. */
void sync_targets_found(struct sync_targets *sync_targets, struct ipaddr addr);
/* Forgets which targets the daemon has. */
void sync_targets_forget(struct sync_targets *sync_targets);
/*
 * Finds the next address to add or to remove. Returns false if nothing is left
 * to do.
 */
bool sync_targets_next(
    const struct sync_targets *sync_targets, struct ipaddr *addr, bool *add);
/*
 * Records that the daemon has added this address to its targets or, if "add" is
 * false, removed it from them.
 */
void sync_targets_applied(
    struct sync_targets *sync_targets, struct ipaddr addr, bool add);

#endif
