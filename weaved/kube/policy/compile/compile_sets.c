/*
 * Keeps the address sets in netcfg equal to what the policies select.
 * compiler_set_get() sends a set when a chain first uses it. There are three
 * kinds:
 *
 *   networks  The members are sent once. Other networks make another set.
 *   domain    Only the pattern is sent; netcfg fills the set from DNS answers.
 *             compile_replay.c sends earlier ones.
 *   pods      The members follow the pods, by compiler_set_update().
 *
 * For a set of pods we record a "value" for each address: 0 if it is not a
 * member, otherwise its port for an INTERN_NAMED_PORT, or 1 for an
 * INTERN_PEERS. Changes collect in compiler->added and ->removed until these
 * are flushed.
 */
#include <stdlib.h>
#include <string.h>

#include "weaved/kube/policy/compile/compile_internal.h"
#include "weaved/kube/policy/networks.h"
#include "weaved/kube/policy/node_addresses.h"
#include "weaved/kube/policy/pod_ports.h"
#include "weaved/kube/policy/rule_expand.h"
#include "weaved/kube/policy/verdict.h"

#define INDEX_COST 8 /* time to index a pod, in tries of a selector */

void
compiler_members_flush(
    struct compiler *compiler, struct policy_members *members)
{
	if (members->n > 0)
		compiler_emit(compiler, POLICY_MEMBERS, members,
		    policy_members_len(members->n));
	members->n = 0;
}

static void
members_add(struct compiler *compiler, struct policy_members *members,
    uint32_t first, uint32_t last, uint16_t port)
{
	members->members[members->n++] =
	    (struct policy_member){.first = first, .last = last, .port = port};
	if (members->n == POLICY_MEMBERS_MAX)
		compiler_members_flush(compiler, members);
}

/* Grows the set to this many slots. */
bool
compiler_set_grow(struct set *set, uint32_t slots)
{
	void *grown;

	if (slots <= set->capacity)
		return true;
	if (set->intern->kind == INTERN_NAMED_PORT) {
		grown = recallocarray(
		    set->ports, set->capacity, slots, sizeof(*set->ports));
		if (grown != NULL)
			set->ports = grown;
	} else {
		grown = recallocarray(
		    set->bits, (set->capacity + 7) / 8, (slots + 7) / 8, 1);
		if (grown != NULL)
			set->bits = grown;
	}
	if (grown != NULL)
		set->capacity = slots;
	return grown != NULL;
}

/*
 * For a set of named ports, returns the port that the set should have for this
 * address, or 0 for none. For other sets, returns 1 if the set should contain
 * the address, otherwise 0.
 */
static uint16_t
wanted_value(const struct set *set, const struct address *address)
{
	const struct pod *pod = address_owner(address);

	if (pod == NULL)
		return 0;
	return set->intern->kind == INTERN_NAMED_PORT
	    ? pod_port(pod, set->intern)
	    : peers_have(set->intern, pod);
}

static uint16_t
recorded_value(const struct set *set, uint32_t slot)
{
	return set->intern->kind == INTERN_NAMED_PORT
	    ? set->ports[slot]
	    : set->bits[slot / 8] >> slot % 8 & 1;
}

static void
record_value(struct set *set, uint32_t slot, uint16_t value)
{
	uint8_t bit = (uint8_t)(1u << slot % 8);

	if (set->intern->kind == INTERN_NAMED_PORT)
		set->ports[slot] = value;
	else if (value != 0)
		set->bits[slot / 8] |= bit;
	else
		set->bits[slot / 8] &= (uint8_t)~bit;
}

/* Adds the address to the set or removes it, as its pod now requires. */
void
compiler_set_update(
    struct compiler *compiler, struct set *set, const struct address *address)
{
	bool named = set->intern->kind == INTERN_NAMED_PORT;
	uint16_t want = wanted_value(set, address);
	uint16_t has = recorded_value(set, address->slot);

	if (want == has)
		return;
	if (has != 0) {
		members_add(compiler, &compiler->removed, address->addr,
		    address->addr, named ? has : 0);
		compiler->used[TABLE_MEMBERS]--;
		set->n--;
	}
	if (want != 0) {
		members_add(compiler, &compiler->added, address->addr,
		    address->addr, named ? want : 0);
		compiler_use(compiler, TABLE_MEMBERS, 1);
		set->n++;
	}
	record_value(set, address->slot, want);
}

/* Sends the ranges in as many messages as they need. */
static void
send_ipv6_ranges(struct compiler *compiler, const struct set *set,
    const struct policy_range *ranges, size_t n)
{
	struct policy_ranges *part = &compiler->ranges;

	for (size_t i = 0; i < n; i += part->n) {
		part->set = set->number;
		part->n = n - i < POLICY_RANGES_MAX ? (uint32_t)(n - i)
						    : POLICY_RANGES_MAX;
		memcpy(part->ranges, &ranges[i], part->n * sizeof(*ranges));
		compiler_emit(
		    compiler, POLICY_RANGES, part, policy_ranges_len(part->n));
	}
}

static void
send_networks(
    struct compiler *compiler, struct set *set, const struct intern *networks)
{
	const bool ipv4 = networks->kind == INTERN_NETWORKS;
	const struct policy_set message = {
	    set->number, ipv4 ? POLICY_NETWORKS : POLICY_NETWORKS6};
	size_t n;
	const struct policy_range *ranges = networks_ranges(networks, &n);

	compiler_emit(compiler, POLICY_SET, &message, sizeof(message));
	if (ipv4)
		for (size_t i = 0; i < n; i++)
			members_add(compiler, &compiler->added,
			    ipaddr_ipv4(ranges[i].first),
			    ipaddr_ipv4(ranges[i].last), 0);
	else
		send_ipv6_ranges(compiler, set, ranges, n);
	set->n = (uint32_t)n;
	compiler_use(compiler, TABLE_MEMBERS, set->n);
}

struct filling {
	struct compiler *compiler;
	struct set *set;
};

static void
try_pod(struct pod *pod, void *arg)
{
	const struct filling *filling = arg;

	compiler_set_update(filling->compiler, filling->set, pod->address);
}

/* Most policies name few namespaces, so the pods of the others are skipped. */
static void
try_all_pods(struct compiler *compiler, struct set *set)
{
	struct namespace *namespace;
	struct pod *pod;

	RB_FOREACH(namespace, namespace_tree, &compiler->cluster->namespaces) {
		compiler->pods_tried++;
		if (set->intern->kind == INTERN_PEERS &&
		    !peers_select(set->intern, namespace))
			continue;
		RB_FOREACH(pod, pod_tree, &namespace->pods) {
			compiler->pods_tried++;
			if (pod->address != NULL)
				compiler_set_update(
				    compiler, set, pod->address);
		}
	}
}

/*
 * Adds the matching pods to a set. Makes an index, at most once in a change,
 * when trying the pods has taken about as long as that does.
 */
static void
set_add_pods(struct compiler *compiler, struct set *set)
{
	const size_t enough = INDEX_COST * compiler->cluster->npods;
	const size_t before = compiler->pods_tried;

	if (compiler->index != NULL && set->intern->kind == INTERN_PEERS &&
	    label_index_each(compiler->index, set->intern, try_pod,
		&(struct filling){compiler, set}))
		return;
	try_all_pods(compiler, set);
	if (before <= enough && compiler->pods_tried > enough)
		compiler->index = label_index_new(compiler->cluster);
}

/* Sends a new set and its members to the netcfg process. */
static void
set_fill(struct compiler *compiler, struct set *set)
{
	const struct cluster *cluster = compiler->cluster;
	struct policy_set message = {set->number, POLICY_ADDRESSES};
	struct intern *networks;

	compiler->added.set = set->number;
	if (intern_is_networks(set->intern)) {
		networks = set->intern->kind == INTERN_BRIDGES
		    ? node_addresses_missing_bridges(
			  cluster, set->intern->parts[0])
		    : intern_ref(set->intern);
		if (networks != NULL)
			send_networks(compiler, set, networks);
		compiler->failed |= networks == NULL;
		intern_unref(cluster->interns, networks);
	} else if (set->intern->kind == INTERN_DOMAIN) {
		message.kind = POLICY_DOMAIN;
		memcpy(&message.domain, intern_data(set->intern),
		    sizeof(message.domain));
		set->pattern = message.domain.id;
		RB_INSERT(pattern_tree, &compiler->patterns, set);
		compiler_emit(compiler, POLICY_SET, &message, sizeof(message));
	} else {
		if (set->intern->kind == INTERN_NAMED_PORT)
			message.kind = POLICY_ADDRESS_PORTS;
		compiler_emit(compiler, POLICY_SET, &message, sizeof(message));
		set_add_pods(compiler, set);
	}
	compiler_members_flush(compiler, &compiler->added);
}

/*
 * Returns a new reference to the set for this interned value, or NULL if there
 * is no memory.
 */
struct set *
compiler_set_get(struct compiler *compiler, struct intern *intern)
{
	struct set *set = intern->made;

	if (set == NULL) {
		if ((set = calloc(1, sizeof(*set))) == NULL)
			return NULL;
		set->intern = intern_ref(intern);
		if (!intern_is_networks(intern) &&
		    !compiler_set_grow(set, compiler->cluster->nslots)) {
			intern_unref(compiler->cluster->interns, intern);
			free(set);
			return NULL;
		}
		intern->made = set;
		set->number = ++compiler->last_set;
		TAILQ_INSERT_TAIL(&compiler->sets, set, entry);
		compiler_use(compiler, TABLE_SETS, 1);
		set_fill(compiler, set);
	}
	set->refs++;
	return set;
}

void
compiler_set_free(struct compiler *compiler, struct set *set)
{
	TAILQ_REMOVE(&compiler->sets, set, entry);
	if (set->intern->kind == INTERN_DOMAIN)
		RB_REMOVE(pattern_tree, &compiler->patterns, set);
	compiler->used[TABLE_SETS]--;
	compiler->used[TABLE_MEMBERS] -= set->n;
	set->intern->made = NULL;
	intern_unref(compiler->cluster->interns, set->intern);
	free(set->bits);
	free(set->ports);
	free(set);
}
