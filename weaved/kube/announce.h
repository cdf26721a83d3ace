/*
 * Synchronizes the daemon's targets with the nodes' addresses: yields one
 * address at a time to add or to remove. This code does no I/O.
 */
#ifndef KUBE_ANNOUNCE_H
#define KUBE_ANNOUNCE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/ctl.h"
#include "weaved/kube/nodes.h"

/*
 * maximum number of nodes whose addresses we add to the daemon's targets; the
 * daemon accepts 1024 targets
 */
#define ANNOUNCE_MAX 1000

struct announce {
	struct ipaddr wanted[ANNOUNCE_MAX]; /* the nodes' addresses, sorted */
	size_t nwanted;
	struct ipaddr told[2 * ANNOUNCE_MAX]; /* daemon's targets, sorted */
	size_t ntold;
	/* for each address in "told": dialling it will find no further node */
	bool stuck[2 * ANNOUNCE_MAX];
};

/* Sets the nodes whose addresses the daemon should have as targets. */
void announce_want(struct announce *announce, const struct nodes *nodes);
/*
 * Give announce_row() each row of the daemon's connections. announce_choose()
 * then decides at which addresses to dial each node; see nodes_choose(). The
 * targets must not change between these calls. view.stuck need not be set.
 */
void announce_row(struct announce *announce, struct nodes *nodes,
    const struct ctl_connection *row);
void announce_choose(
    struct announce *announce, struct nodes *nodes, struct nodes_view view);
/* Records a target that the daemon already has, from any source. */
void announce_found(struct announce *announce, struct ipaddr addr);
/* Forgets which targets the daemon has. */
void announce_forget(struct announce *announce);
/*
 * Finds the next address to add or to remove. Returns false if nothing is left
 * to do.
 */
bool announce_next(
    const struct announce *announce, struct ipaddr *addr, bool *add);
/*
 * Records that the daemon has added this address to its targets or, if "add" is
 * false, removed it from them.
 */
void announce_told(struct announce *announce, struct ipaddr addr, bool add);

#endif
