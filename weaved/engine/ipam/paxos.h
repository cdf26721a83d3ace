/*
 * How the peers agree, by the Paxos algorithm, which of them share IPAM's range
 * at first (protocol-weave.md 10.4). Each peer stores what all peers have
 * promised and accepted, and gossips it.
 */
#ifndef ENGINE_IPAM_PAXOS_H
#define ENGINE_IPAM_PAXOS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/*
 * Maximum number of electors. For each elector, a message can contain a list of
 * all electors, so with more electors it could be too long for the mesh.
 */
#define PAXOS_NODES_MAX 1024

struct paxos_node {
	uint64_t peer_id;
	uint64_t uid;
};

/*
 * Proposals are ordered by round, then by the proposer's name and UID. Round 0
 * means that there is no proposal.
 */
struct paxos_proposal {
	uint64_t round;
	struct paxos_node proposer;
};

struct paxos_claims {
	struct paxos_node node; /* the host that the fields below describe */
	struct paxos_proposal promise;
	struct paxos_proposal accepted;
	/* The proposal that first had the accepted value. */
	struct paxos_proposal origin;
	uint64_t *value; /* the accepted value: names of peers */
	size_t nvalue, value_size;
};

/* Sorted by host, except while it is being filled. */
struct paxos_table {
	struct paxos_claims *claims;
	size_t n, size;
};

struct paxos {
	struct paxos_node self;
	/* number of hosts that must agree, or 0 if not set yet */
	size_t quorum;
	struct paxos_table known;
};

void paxos_table_free(struct paxos_table *table);
/*
 * Appends an element with all fields zero and returns it. Returns NULL if the
 * table is full or memory is short.
 */
struct paxos_claims *paxos_table_append(struct paxos_table *table);
bool paxos_claims_append(struct paxos_claims *claims, uint64_t peer_id);
/*
 * Sorts the table. Call this once all claims are in it. Returns false if the
 * table has two claims of one host.
 */
bool paxos_table_sort(struct paxos_table *table);

void paxos_init(struct paxos *paxos, uint64_t peer_id, uint64_t uid);
void paxos_free(struct paxos *paxos);
/* Returns the smallest number that is more than half of members. */
size_t paxos_quorum(size_t members);

/*
 * Return 1 if something changed that should be gossiped, 0 if not, and -1 if
 * there is no memory, the table of hosts is full, or the round already has the
 * highest possible number. paxos_propose() and paxos_think() change only our
 * own claims.
 */
int paxos_propose(struct paxos *paxos);
int paxos_update(struct paxos *paxos, const struct paxos_table *theirs);
int paxos_think(struct paxos *paxos);

/*
 * If a quorum agrees on a value, returns claims that contain this value. They
 * are valid until the next call for the same paxos. Returns NULL if there is no
 * such value, or if paxos->quorum is still 0.
 */
const struct paxos_claims *paxos_consensus(const struct paxos *paxos);

#endif
