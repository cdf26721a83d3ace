/*
 * Paxos by gossip (paxos.h). There are no separate prepare and accept messages:
 * each host publishes its "claims", the highest proposal that it has promised
 * and the one that it has accepted. paxos_update() merges the claims of others,
 * and paxos_think() advances our own.
 */
#include <stdlib.h>
#include <string.h>

#include "common/sort.h"
#include "common/array.h"
#include "weaved/engine/ipam/paxos.h"

static int promise_highest(struct paxos *);
static bool accept_own_proposal(struct paxos *, struct paxos_claims *);
static bool propose_members(const struct paxos *, struct paxos_claims *);
static const struct paxos_claims *promised_best(
    const struct paxos *, const struct paxos_proposal *, size_t *);
static const struct paxos_claims *accepted_as(
    const struct paxos *, const struct paxos_proposal *);
static size_t origin_count(const struct paxos *, const struct paxos_proposal *);

static int
node_compare(const struct paxos_node *a, const struct paxos_node *b)
{
	if (a->peer_id != b->peer_id)
		return a->peer_id < b->peer_id ? -1 : 1;
	return (a->uid > b->uid) - (a->uid < b->uid);
}

static int
proposal_compare(const struct paxos_proposal *a, const struct paxos_proposal *b)
{
	if (a->round != b->round)
		return a->round < b->round ? -1 : 1;
	return node_compare(&a->proposer, &b->proposer);
}

static bool
proposal_equal(const struct paxos_proposal *a, const struct paxos_proposal *b)
{
	return proposal_compare(a, b) == 0;
}

static int
claims_compare(const void *a, const void *b)
{
	const struct paxos_claims *x = a, *y = b;

	return node_compare(&x->node, &y->node);
}

/*
 * Returns the host's element of table->claims, or NULL if there is none.
 * Searches only the first n elements, which must be sorted.
 */
static struct paxos_claims *
table_find(
    const struct paxos_table *table, size_t n, const struct paxos_node *node)
{
	struct paxos_claims key = {.node = *node};

	if (n == 0)
		return NULL;
	return bsearch(&key, table->claims, n, sizeof(key), claims_compare);
}

void
paxos_table_free(struct paxos_table *table)
{
	for (size_t i = 0; i < table->n; i++)
		free(table->claims[i].value);
	free(table->claims);
	memset(table, 0, sizeof(*table));
}

struct paxos_claims *
paxos_table_append(struct paxos_table *table)
{
	if (!ARRAY_RESERVE(
		table->claims, table->size, table->n + 1, PAXOS_NODES_MAX))
		return NULL;
	return memset(&table->claims[table->n++], 0, sizeof(*table->claims));
}

bool
paxos_claims_append(struct paxos_claims *claims, uint64_t peer_id)
{
	if (!ARRAY_RESERVE(claims->value, claims->value_size,
		claims->nvalue + 1, PAXOS_NODES_MAX))
		return false;
	claims->value[claims->nvalue++] = peer_id;
	return true;
}

bool
paxos_table_sort(struct paxos_table *table)
{
	if (table->n > 1)
		sort_array(table->claims, table->n, sizeof(*table->claims),
		    claims_compare);
	for (size_t i = 1; i < table->n; i++)
		if (claims_compare(&table->claims[i - 1], &table->claims[i]) ==
		    0)
			return false;
	return true;
}

void
paxos_init(struct paxos *paxos, uint64_t peer_id, uint64_t uid)
{
	memset(paxos, 0, sizeof(*paxos));
	paxos->self = (struct paxos_node){peer_id, uid};
}

void
paxos_free(struct paxos *paxos)
{
	paxos_table_free(&paxos->known);
}

size_t
paxos_quorum(size_t members)
{
	return members / 2 + 1;
}

/*
 * Returns our own claims, which are added if missing, or NULL if the table is
 * full or memory is short.
 */
static struct paxos_claims *
own_claims(struct paxos *paxos)
{
	struct paxos_claims *own;

	own = table_find(&paxos->known, paxos->known.n, &paxos->self);
	if (own != NULL)
		return own;
	if ((own = paxos_table_append(&paxos->known)) == NULL)
		return NULL;
	own->node = paxos->self;
	paxos_table_sort(&paxos->known);
	return table_find(&paxos->known, paxos->known.n, &paxos->self);
}

int
paxos_propose(struct paxos *paxos)
{
	struct paxos_claims *own;
	uint64_t round = 0;

	for (size_t i = 0; i < paxos->known.n; i++) {
		const struct paxos_claims *claims = &paxos->known.claims[i];

		if (claims->promise.round > round)
			round = claims->promise.round;
		if (claims->accepted.round > round)
			round = claims->accepted.round;
	}
	if (round == UINT64_MAX || (own = own_claims(paxos)) == NULL)
		return -1;
	own->promise.round = round + 1;
	own->promise.proposer = paxos->self;
	if (paxos->quorum == 1 && paxos_think(paxos) == -1)
		return -1;
	return 1;
}

/*
 * Copies the accepted value and its origin from "other" to "own". Returns false
 * if out of memory.
 */
static bool
accept_value(struct paxos_claims *own, const struct paxos_claims *other)
{
	if (other->nvalue > 0) {
		if (!ARRAY_RESERVE(own->value, own->value_size, other->nvalue,
			PAXOS_NODES_MAX))
			return false;
		memmove(own->value, other->value,
		    other->nvalue * sizeof(*own->value));
	}
	own->nvalue = other->nvalue;
	own->origin = other->origin;
	return true;
}

/*
 * Takes over what is newer in "theirs". Returns 1 if anything was, 0 if not,
 * and -1 if memory is short.
 */
static int
claims_update(struct paxos_claims *ours, const struct paxos_claims *theirs)
{
	int learnt = 0;

	if (proposal_compare(&theirs->promise, &ours->promise) > 0) {
		ours->promise = theirs->promise;
		learnt = 1;
	}
	if (proposal_compare(&theirs->accepted, &ours->accepted) > 0) {
		if (!accept_value(ours, theirs))
			return -1;
		ours->accepted = theirs->accepted;
		learnt = 1;
	}
	return learnt;
}

static bool
claims_copy(struct paxos_table *table, const struct paxos_claims *theirs)
{
	struct paxos_claims *ours = paxos_table_append(table);

	if (ours == NULL)
		return false;
	ours->node = theirs->node;
	ours->promise = theirs->promise;
	if (!accept_value(ours, theirs))
		return false;
	ours->accepted = theirs->accepted;
	return true;
}

/*
 * If memory runs out or the table fills up, keeps the claims merged so far.
 * They remain true, because hosts never withdraw claims.
 */
int
paxos_update(struct paxos *paxos, const struct paxos_table *theirs)
{
	struct paxos_claims *ours;
	size_t sorted = paxos->known.n;
	int result = 0, learnt = 0;

	for (size_t i = 0; i < theirs->n && learnt != -1; i++) {
		const struct paxos_claims *claims = &theirs->claims[i];

		/*
		 * Only we know what we promised, so claims in our name from
		 * another peer are an echo or forged.
		 */
		if (node_compare(&claims->node, &paxos->self) == 0)
			continue;
		ours = table_find(&paxos->known, sorted, &claims->node);
		if (ours != NULL)
			learnt = claims_update(ours, claims);
		else
			learnt = claims_copy(&paxos->known, claims) ? 1 : -1;
		if (learnt != 0)
			result = learnt;
	}
	paxos_table_sort(&paxos->known);
	return result;
}

/*
 * Promises the highest known proposal. Accepts it if it is ours and a quorum
 * has promised it, or if another host has accepted it.
 */
int
paxos_think(struct paxos *paxos)
{
	const struct paxos_claims *other;
	struct paxos_claims *own;
	struct paxos_proposal before;
	int changed;

	if ((changed = promise_highest(paxos)) == -1)
		return -1;
	own = table_find(&paxos->known, paxos->known.n, &paxos->self);
	if (own == NULL || own->promise.round == 0)
		return 0;
	before = own->accepted;
	if (proposal_equal(&own->accepted, &own->promise))
		return changed;
	if (!accept_own_proposal(paxos, own))
		return -1;
	other = accepted_as(paxos, &own->promise);
	if (other != NULL && other != own) {
		if (!accept_value(own, other))
			return -1;
		own->accepted = own->promise;
	}
	return proposal_equal(&own->accepted, &before) ? changed : 1;
}

/*
 * Raises our promise to the highest known one. Returns 1 if it has changed, 0
 * if not, and -1 if the table is full or memory is short.
 */
static int
promise_highest(struct paxos *paxos)
{
	struct paxos_claims *own;
	struct paxos_proposal highest = {0};

	for (size_t i = 0; i < paxos->known.n; i++) {
		const struct paxos_claims *claims = &paxos->known.claims[i];

		if (proposal_compare(&claims->promise, &highest) > 0)
			highest = claims->promise;
	}
	if (highest.round == 0)
		return 0;
	if ((own = own_claims(paxos)) == NULL)
		return -1;
	if (proposal_equal(&highest, &own->promise))
		return 0;
	own->promise = highest;
	return 1;
}

/*
 * If a quorum has promised to follow our proposal, chooses the proposal's value
 * and accepts the proposal on this host. Returns false if memory is short.
 */
static bool
accept_own_proposal(struct paxos *paxos, struct paxos_claims *own)
{
	const struct paxos_claims *best;
	size_t promised;
	bool ok;

	if (paxos->quorum == 0 ||
	    node_compare(&own->promise.proposer, &paxos->self) != 0)
		return true;
	best = promised_best(paxos, &own->promise, &promised);
	if (promised < paxos->quorum)
		return true;
	if (best != NULL)
		ok = accept_value(own, best);
	else
		ok = propose_members(paxos, own);
	if (!ok)
		return false;
	own->accepted = own->promise;
	return true;
}

/*
 * Proposes all known peers as the value, because nothing was accepted before.
 */
static bool
propose_members(const struct paxos *paxos, struct paxos_claims *own)
{
	own->nvalue = 0;
	for (size_t i = 0; i < paxos->known.n; i++) {
		uint64_t peer_id = paxos->known.claims[i].node.peer_id;

		if (own->nvalue > 0 && own->value[own->nvalue - 1] == peer_id)
			continue;
		if (!paxos_claims_append(own, peer_id))
			return false;
	}
	own->origin = own->promise;
	return true;
}

/*
 * Sets *promised to the number of hosts that have made this promise. Returns
 * the claims of the one among them that has accepted the highest proposal, or
 * NULL if none of them has accepted a proposal.
 */
static const struct paxos_claims *
promised_best(const struct paxos *paxos, const struct paxos_proposal *promise,
    size_t *promised)
{
	const struct paxos_claims *claims, *best = NULL;

	*promised = 0;
	for (size_t i = 0; i < paxos->known.n; i++) {
		claims = &paxos->known.claims[i];
		if (!proposal_equal(&claims->promise, promise))
			continue;
		(*promised)++;
		if (claims->accepted.round == 0)
			continue;
		if (best == NULL ||
		    proposal_compare(&claims->accepted, &best->accepted) > 0)
			best = claims;
	}
	return best;
}

/* Returns the claims of a host that has accepted this proposal, or NULL. */
static const struct paxos_claims *
accepted_as(const struct paxos *paxos, const struct paxos_proposal *proposal)
{
	for (size_t i = 0; i < paxos->known.n; i++)
		if (proposal_equal(&paxos->known.claims[i].accepted, proposal))
			return &paxos->known.claims[i];
	return NULL;
}

const struct paxos_claims *
paxos_consensus(const struct paxos *paxos)
{
	if (paxos->quorum == 0)
		return NULL;
	for (size_t i = 0; i < paxos->known.n; i++) {
		const struct paxos_claims *claims = &paxos->known.claims[i];

		if (claims->accepted.round != 0 &&
		    origin_count(paxos, &claims->origin) >= paxos->quorum)
			return claims;
	}
	return NULL;
}

/*
 * Returns how many hosts have accepted the value that "origin" first proposed.
 */
static size_t
origin_count(const struct paxos *paxos, const struct paxos_proposal *origin)
{
	size_t count = 0;

	for (size_t i = 0; i < paxos->known.n; i++) {
		const struct paxos_claims *claims = &paxos->known.claims[i];

		if (claims->accepted.round != 0 &&
		    proposal_equal(&claims->origin, origin))
			count++;
	}
	return count;
}
