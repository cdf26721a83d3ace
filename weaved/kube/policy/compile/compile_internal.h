/* What compile.c, which makes the chains, shares with the files beside it. */
#ifndef KUBE_POLICY_COMPILE_COMPILE_INTERNAL_H
#define KUBE_POLICY_COMPILE_COMPILE_INTERNAL_H

#include <sys/queue.h>

#include "weaved/ipc/policy.h"
#include "weaved/kube/policy/compile/compile.h"
#include "weaved/kube/policy/compile/label_index.h"

/*
 * Our record of a set that the netcfg process has. The set is made from one
 * interned value: an INTERN_PEERS, INTERN_NAMED_PORT, INTERN_DOMAIN,
 * INTERN_NETWORKS, INTERN_NETWORKS6 or INTERN_BRIDGES. The last stands for the
 * bridges that are missing (node_addresses.h) in the networks that are its only
 * part. Its data is the cluster's node_addresses_version, so that a change of
 * the nodes leads to a new set.
 */
struct set {
	TAILQ_ENTRY(set) entry;
	struct intern *intern;
	uint32_t number;
	uint32_t refs; /* how many INTERN_ROWs in chains use the set */
	uint32_t n; /* number of members */
	/* Only for an INTERN_DOMAIN. */
	RB_ENTRY(set) by_pattern;
	struct domain_id pattern;
	bool replay; /* see compile_replay.c */
	/*
	 * The addresses that netcfg has in this set. If "intern" is a
	 * INTERN_NAMED_PORT, "ports" has the port of each address, or 0 if the
	 * address is not in the set. Otherwise, "bits" has a bit for each
	 * address, which is 1 if the address is in the set. The index of an
	 * address in "ports" or "bits" is the field "slot" of struct address.
	 */
	uint8_t *bits;
	uint16_t *ports;
	uint32_t capacity; /* how many slots fit into "bits" or "ports" */
};

/*
 * Our record of a chain that the netcfg process has. The chain is made from one
 * interned value, an INTERN_CHAIN, whose parts are INTERN_ROWs. Each INTERN_ROW
 * allows connections with some peers on some ports. It has two parts: the
 * peers, an INTERN_BRIDGES or of a kind that an INTERN_PEER_LIST can contain,
 * and the ports, of a kind that an INTERN_PORT_LIST can contain. A row for
 * unknown pods has networks as its peers, and as a third part the pods to
 * except. A row for domainNames has an INTERN_DOMAIN there.
 *
 * The chain's data is its direction, and one more byte if it is tiered. In a
 * tiered chain the order of rows counts, and a row's data is its row_action.
 */
struct chain {
	TAILQ_ENTRY(chain) entry;
	struct intern *intern;
	uint32_t number;
	uint32_t refs; /* number of pods that use the chain */
	uint32_t n; /* number of rules */
};

RB_HEAD(pattern_tree, set);
RB_PROTOTYPE(pattern_tree, set, by_pattern, pattern_compare)

struct compiler {
	struct cluster *cluster;
	compiler_send *send;
	void *arg;
	TAILQ_HEAD(set_list, set) sets;
	struct pattern_tree patterns; /* the sets of INTERN_DOMAINs */
	TAILQ_HEAD(, chain) chains;
	uint32_t last_set; /* numbers last given to a set and to a chain */
	uint32_t last_chain;
	uint32_t serial;
	size_t isolated;
	bool whole; /* this change sends all rules, not only differences */
	bool tiered; /* see struct policy_begin */
	bool begun; /* POLICY_BEGIN has been sent for this change */
	bool failed; /* there was no memory for this change */
	bool full; /* this change exceeds even the limits of netcfg */
	uint32_t used[TABLES]; /* what the rules take up in netcfg's tables */
	/* part of capacity[] that one namespace may take up, in 1/SHARE_ALL */
	uint32_t share;
	/*
	 * the namespace for whose pod rules are being added, or NULL if its use
	 * is not counted, because only what has changed is sent
	 */
	struct namespace *charged;
	/* Only during one attempt at a change; see set_add_pods(). */
	struct label_index *index;
	size_t pods_tried;
	/* Messages to netcfg that are being filled. */
	struct policy_members added;
	struct policy_members removed;
	struct policy_ranges ranges;
	struct policy_rules rules;
};

void compiler_emit(
    struct compiler *compiler, uint32_t type, const void *data, size_t len);
void compiler_use(struct compiler *compiler, enum table table, uint32_t n);
void compiler_members_flush(
    struct compiler *compiler, struct policy_members *members);
bool compiler_set_grow(struct set *set, uint32_t slots);
void compiler_set_update(
    struct compiler *compiler, struct set *set, const struct address *address);
struct set *compiler_set_get(struct compiler *compiler, struct intern *intern);
void compiler_set_free(struct compiler *compiler, struct set *set);
void compiler_replay(struct compiler *compiler);

#endif
