/*
 * Keeps the sorted arrays of struct mirror (mirror.h). mirror_apply() calls one
 * function for each type of message. Each returns 0, or an errno after it has
 * changed nothing. For that, add_members() and remove_members() call each other
 * to undo the first part of a message whose later part fails.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "weaved/netcfg/policy/mirror.h"

static int remove_members(
    struct mirror *, struct mirror_set *, const struct policy_members *);

struct mirror *
mirror_new(void)
{
	return calloc(1, sizeof(struct mirror));
}

void
mirror_free(struct mirror *mirror)
{
	if (mirror == NULL)
		return;
	for (size_t i = 0; i < mirror->nsets; i++) {
		free(mirror->sets[i].members);
		free(mirror->sets[i].ranges);
	}
	for (size_t i = 0; i < mirror->nchains; i++)
		free(mirror->chains[i].rules);
	free(mirror->sets);
	free(mirror->chains);
	free(mirror->pods);
	free(mirror->answers);
	free(mirror);
}

void
mirror_forget_answers(struct mirror *mirror)
{
	free(mirror->answers);
	mirror->answers = NULL;
	mirror->nanswers = 0;
}

/*
 * Searches a list for the element whose first field is this number. The list
 * must be sorted by that field. Returns true and the element's index, or false
 * and the index at which to insert such an element.
 */
static bool
find_by_number(
    const void *list, size_t n, size_t size, uint32_t number, size_t *pos)
{
	*pos = array_lower_bound(list, n, size, 0, sizeof(number), number);
	return *pos < n &&
	    memcmp((const uint8_t *)list + *pos * size, &number,
		sizeof(number)) == 0;
}

/*
 * Returns the list with capacity for "more" additional elements, or NULL if
 * there is no memory. Lists grow by only an eighth, so that little memory is
 * left unused.
 */
static void *
reserve(void *list, size_t *capacity, size_t n, size_t more, size_t size)
{
	size_t want = n + more;
	void *grown;

	if (want <= *capacity)
		return list;
	if (want < *capacity + *capacity / 8)
		want = *capacity + *capacity / 8;
	if (want < 4)
		want = 4;
	if ((grown = reallocarray(list, want, size)) != NULL)
		*capacity = want;
	return grown;
}

/* Returns the member as mirror_set.members stores it. */
static uint64_t
member_key(uint32_t kind, const struct policy_member *member)
{
	return (uint64_t)member->first << 32 |
	    (kind == POLICY_NETWORKS ? member->last : member->port);
}

struct policy_member
mirror_member(const struct mirror_set *set, size_t i)
{
	struct policy_member member = {
	    .first = (uint32_t)(set->members[i] >> 32)};

	member.last = member.first;
	if (set->kind == POLICY_NETWORKS)
		member.last = (uint32_t)set->members[i];
	else
		member.port = (uint16_t)set->members[i];
	return member;
}

/* Returns the first address in the member_key() of a network. */
static uint32_t
range_first(uint64_t key)
{
	return (uint32_t)(key >> 32);
}

static uint32_t
range_last(uint64_t key)
{
	return (uint32_t)key;
}

/* Returns the index of the first member that is not below this key. */
static size_t
key_position(const struct mirror_set *set, uint64_t wanted)
{
	/* Most members are added in ascending order. */
	if (set->n == 0 || set->members[set->n - 1] < wanted)
		return set->n;
	return ARRAY_LOWER_BOUND(set->members, set->n, wanted);
}

/*
 * Returns true if the member is not in the set and overlaps no range there. A
 * range must end before the next one begins, and begin after the previous one
 * ends.
 */
static bool
may_insert(const struct mirror_set *set, uint64_t wanted)
{
	size_t i = key_position(set, wanted);

	if (set->kind != POLICY_NETWORKS)
		return i == set->n || set->members[i] != wanted;
	if (i < set->n && range_last(wanted) >= range_first(set->members[i]))
		return false;
	return i == 0 || range_last(set->members[i - 1]) < range_first(wanted);
}

const struct mirror_set *
mirror_set(const struct mirror *mirror, uint32_t set)
{
	size_t i;

	return find_by_number(
		   mirror->sets, mirror->nsets, sizeof(*mirror->sets), set, &i)
	    ? &mirror->sets[i]
	    : NULL;
}

const struct mirror_chain *
mirror_chain(const struct mirror *mirror, uint32_t chain)
{
	size_t i;

	return find_by_number(mirror->chains, mirror->nchains,
		   sizeof(*mirror->chains), chain, &i)
	    ? &mirror->chains[i]
	    : NULL;
}

const struct policy_pod *
mirror_pod(const struct mirror *mirror, uint32_t addr)
{
	size_t i;

	return find_by_number(
		   mirror->pods, mirror->npods, sizeof(*mirror->pods), addr, &i)
	    ? &mirror->pods[i]
	    : NULL;
}

static int
add_set(struct mirror *mirror, const struct policy_set *message)
{
	struct mirror_set *sets;
	size_t i;

	if (find_by_number(
		mirror->sets, mirror->nsets, sizeof(*sets), message->set, &i))
		return EINVAL;
	if (mirror->nsets == POLICY_SETS_MAX)
		return ENOSPC;
	sets = reserve(mirror->sets, &mirror->sets_capacity, mirror->nsets, 1,
	    sizeof(*sets));
	if (sets == NULL)
		return ENOMEM;
	mirror->sets = sets;
	memmove(&sets[i + 1], &sets[i], (mirror->nsets++ - i) * sizeof(*sets));
	sets[i] = (struct mirror_set){.number = message->set,
	    .kind = message->kind,
	    .domain = message->domain};
	if (message->kind == POLICY_DOMAIN)
		mirror->ndomains++;
	return 0;
}

/*
 * Fails if a rule still refers to the set. The kube process must first remove
 * the chains with such rules.
 */
static int
remove_set(struct mirror *mirror, uint32_t number)
{
	struct mirror_set *sets = mirror->sets;
	size_t i;

	if (!find_by_number(sets, mirror->nsets, sizeof(*sets), number, &i))
		return EINVAL;
	if (sets[i].refs > 0)
		return EINVAL;
	mirror->nmembers -= sets[i].n;
	if (sets[i].kind == POLICY_DOMAIN)
		mirror->ndomains--;
	free(sets[i].members);
	free(sets[i].ranges);
	memmove(&sets[i], &sets[i + 1], (--mirror->nsets - i) * sizeof(*sets));
	return 0;
}

/*
 * Adds all members in the message to the set, or none if a limit is reached or
 * may_insert() refuses one of them.
 */
static int
add_members(struct mirror *mirror, struct mirror_set *set,
    const struct policy_members *message)
{
	uint64_t *members, wanted;
	struct policy_members undo;
	size_t i;

	if (mirror->nmembers + message->n > POLICY_TOTAL_MEMBERS_MAX)
		return ENOSPC;
	members = reserve(
	    set->members, &set->capacity, set->n, message->n, sizeof(*members));
	if (members == NULL)
		return ENOMEM;
	set->members = members;
	for (size_t j = 0; j < message->n; j++) {
		wanted = member_key(set->kind, &message->members[j]);
		if (!may_insert(set, wanted)) {
			memcpy(&undo, message, policy_members_len(j));
			undo.n = (uint16_t)j;
			remove_members(mirror, set, &undo);
			return EINVAL;
		}
		i = key_position(set, wanted);
		memmove(&members[i + 1], &members[i],
		    (set->n++ - i) * sizeof(*members));
		members[i] = wanted;
		mirror->nmembers++;
	}
	return 0;
}

/* Removes all members in the message, or none if one of them is missing. */
static int
remove_members(struct mirror *mirror, struct mirror_set *set,
    const struct policy_members *message)
{
	struct policy_members undo;
	uint64_t wanted;
	size_t i;

	for (size_t j = 0; j < message->n; j++) {
		wanted = member_key(set->kind, &message->members[j]);
		i = key_position(set, wanted);
		if (i == set->n || set->members[i] != wanted) {
			memcpy(&undo, message, policy_members_len(j));
			undo.n = (uint16_t)j;
			add_members(mirror, set, &undo);
			return EINVAL;
		}
		memmove(&set->members[i], &set->members[i + 1],
		    (--set->n - i) * sizeof(*set->members));
		mirror->nmembers--;
	}
	return 0;
}

/* Only networks have ranges, and only POLICY_ADDRESS_PORTS has ports. */
static bool
member_fits(uint32_t kind, const struct policy_member *member)
{
	if (kind != POLICY_NETWORKS && member->first != member->last)
		return false;
	return kind == POLICY_ADDRESS_PORTS ? member->port != 0
					    : member->port == 0;
}

static int
change_members(struct mirror *mirror, const struct policy_members *message)
{
	struct mirror_set *set;
	size_t i;

	if (!find_by_number(
		mirror->sets, mirror->nsets, sizeof(*set), message->set, &i))
		return EINVAL;
	set = &mirror->sets[i];
	if (set->kind == POLICY_NETWORKS6 || set->kind == POLICY_DOMAIN)
		return EINVAL;
	/* A rule may have the networks in its text, which cannot change. */
	if (set->kind == POLICY_NETWORKS && (set->refs > 0 || message->gone))
		return EINVAL;
	for (size_t j = 0; j < message->n; j++)
		if (!member_fits(set->kind, &message->members[j]))
			return EINVAL;
	return message->gone ? remove_members(mirror, set, message)
			     : add_members(mirror, set, message);
}

/* Appends IPv6 ranges, which must lie above those that the set has. */
static int
add_ranges(struct mirror *mirror, const struct policy_ranges *message)
{
	struct policy_range *ranges;
	struct mirror_set *set;
	size_t i;

	if (!find_by_number(
		mirror->sets, mirror->nsets, sizeof(*set), message->set, &i))
		return EINVAL;
	set = &mirror->sets[i];
	if (set->kind != POLICY_NETWORKS6 || set->refs > 0 ||
	    (set->n > 0 &&
		ipaddr_compare(set->ranges[set->n - 1].last,
		    message->ranges[0].first) >= 0))
		return EINVAL;
	if (mirror->nmembers + message->n > POLICY_TOTAL_MEMBERS_MAX)
		return ENOSPC;
	ranges = reserve(
	    set->ranges, &set->capacity, set->n, message->n, sizeof(*ranges));
	if (ranges == NULL)
		return ENOMEM;
	set->ranges = ranges;
	memcpy(&ranges[set->n], message->ranges, message->n * sizeof(*ranges));
	set->n += message->n;
	mirror->nmembers += message->n;
	return 0;
}

static int
add_answer(struct mirror *mirror, const struct policy_answer *message)
{
	struct policy_answer *answer =
	    ARRAY_APPEND(mirror->answers, mirror->nanswers, POLICY_ANSWERS_MAX);

	if (answer == NULL)
		return mirror->nanswers == POLICY_ANSWERS_MAX ? ENOSPC : ENOMEM;
	*answer = *message;
	return 0;
}

/*
 * Returns true if the sets that the rule uses exist, and are of the right
 * kinds.
 */
static bool
rule_has_valid_sets(const struct mirror *mirror, const struct policy_rule *rule)
{
	const struct mirror_set *peers = mirror_set(mirror, rule->peers);
	const struct mirror_set *servers = mirror_set(mirror, rule->servers);
	const struct mirror_set *except = mirror_set(mirror, rule->except);
	const struct mirror_set *domain = mirror_set(mirror, rule->domain);

	if (rule->domain != 0 &&
	    (domain == NULL || domain->kind != POLICY_DOMAIN || peers == NULL ||
		rule->action != POLICY_ACCEPT))
		return false;
	if (rule->except != 0 &&
	    (peers == NULL || except == NULL ||
		except->kind != POLICY_ADDRESSES))
		return false;
	if (rule->peers != 0 &&
	    (peers == NULL || peers->kind == POLICY_ADDRESS_PORTS ||
		peers->kind == POLICY_DOMAIN))
		return false;
	return rule->servers == 0 ||
	    (servers != NULL && servers->kind == POLICY_ADDRESS_PORTS);
}

/* Adds n, 1 or -1, to the number of references to the sets of this rule. */
static void
adjust_refs(struct mirror *mirror, const struct policy_rule *rule, int n)
{
	const uint32_t sets[] = {
	    rule->peers, rule->servers, rule->except, rule->domain};
	size_t at;

	for (size_t i = 0; i < sizeof(sets) / sizeof(sets[0]); i++)
		if (find_by_number(mirror->sets, mirror->nsets,
			sizeof(*mirror->sets), sets[i], &at))
			mirror->sets[at].refs += (size_t)n;
}

/* Returns true if the rules may be added. "chain" is NULL for a new chain. */
static bool
rules_are_valid(const struct mirror *mirror, const struct mirror_chain *chain,
    const struct policy_rules *message)
{
	for (size_t i = 0; i < message->n; i++)
		if (!rule_has_valid_sets(mirror, &message->rules[i]))
			return false;
	if (message->tiered && !mirror->tiered)
		return false;
	return chain == NULL ||
	    (chain->egress == message->egress &&
		chain->tiered == message->tiered);
}

/* Appends rules to a chain, and makes the chain if it is new. */
static int
append_rules(struct mirror *mirror, const struct policy_rules *message)
{
	struct mirror_chain *chains;
	struct policy_rule *rules;
	bool known;
	size_t i;

	known = find_by_number(mirror->chains, mirror->nchains, sizeof(*chains),
	    message->chain, &i);
	if (!rules_are_valid(
		mirror, known ? &mirror->chains[i] : NULL, message))
		return EINVAL;
	if (mirror->nrules + message->n > POLICY_TOTAL_RULES_MAX ||
	    (!known && mirror->nchains == POLICY_CHAINS_MAX))
		return ENOSPC;
	chains = reserve(mirror->chains, &mirror->chains_capacity,
	    mirror->nchains, 1, sizeof(*chains));
	if (chains == NULL)
		return ENOMEM;
	mirror->chains = chains;
	rules = reallocarray(known ? chains[i].rules : NULL,
	    (known ? chains[i].n : 0) + message->n + 1, sizeof(*rules));
	if (rules == NULL)
		return ENOMEM;
	if (!known) {
		memmove(&chains[i + 1], &chains[i],
		    (mirror->nchains++ - i) * sizeof(*chains));
		chains[i] = (struct mirror_chain){.number = message->chain,
		    .egress = message->egress,
		    .tiered = message->tiered};
	}
	chains[i].rules = rules;
	memcpy(
	    &rules[chains[i].n], message->rules, message->n * sizeof(*rules));
	chains[i].n += message->n;
	for (size_t j = 0; j < message->n; j++)
		adjust_refs(mirror, &message->rules[j], 1);
	mirror->nrules += message->n;
	return 0;
}

/*
 * Removes a chain, but fails if a pod still uses it. The kube process must
 * first send another chain, or none, for that pod.
 */
static int
remove_chain(struct mirror *mirror, uint32_t number)
{
	struct mirror_chain *chains = mirror->chains;
	size_t i;

	if (!find_by_number(
		chains, mirror->nchains, sizeof(*chains), number, &i))
		return EINVAL;
	for (size_t j = 0; j < mirror->npods; j++)
		if (mirror->pods[j].ingress == number ||
		    mirror->pods[j].egress == number)
			return EINVAL;
	for (size_t j = 0; j < chains[i].n; j++)
		adjust_refs(mirror, &chains[i].rules[j], -1);
	mirror->nrules -= chains[i].n;
	free(chains[i].rules);
	memmove(&chains[i], &chains[i + 1],
	    (--mirror->nchains - i) * sizeof(*chains));
	return 0;
}

/* Returns true if "number" is 0 or the number of a chain for this direction. */
static bool
is_none_or_chain_for(
    const struct mirror *mirror, uint32_t number, uint32_t egress)
{
	const struct mirror_chain *chain = mirror_chain(mirror, number);

	return number == 0 || (chain != NULL && chain->egress == egress);
}

/* Sets a pod's chains. A pod without any is not isolated, and is removed. */
static int
change_pod(struct mirror *mirror, const struct policy_pod *message)
{
	struct policy_pod *pods = mirror->pods;
	bool known, isolated = message->ingress != 0 || message->egress != 0;
	size_t i;

	known = find_by_number(
	    pods, mirror->npods, sizeof(*pods), message->key, &i);
	if (!is_none_or_chain_for(mirror, message->ingress, 0) ||
	    !is_none_or_chain_for(mirror, message->egress, 1) ||
	    (!known && !isolated))
		return EINVAL;
	if (!isolated) {
		memmove(&pods[i], &pods[i + 1],
		    (--mirror->npods - i) * sizeof(*pods));
		return 0;
	}
	if (!known) {
		if (mirror->npods == POLICY_KEYS_MAX)
			return ENOSPC;
		pods = reserve(pods, &mirror->pods_capacity, mirror->npods, 1,
		    sizeof(*pods));
		if (pods == NULL)
			return ENOMEM;
		mirror->pods = pods;
		memmove(&pods[i + 1], &pods[i],
		    (mirror->npods++ - i) * sizeof(*pods));
	}
	pods[i] = *message;
	return 0;
}

int
mirror_apply(struct mirror *mirror, uint32_t type, const void *data)
{
	const struct policy_number *number = data;

	switch (type) {
	case POLICY_SET:
		return add_set(mirror, data);
	case POLICY_SET_GONE:
		return remove_set(mirror, number->number);
	case POLICY_MEMBERS:
		return change_members(mirror, data);
	case POLICY_RANGES:
		return add_ranges(mirror, data);
	case POLICY_ANSWER:
		return add_answer(mirror, data);
	case POLICY_RULES:
		return append_rules(mirror, data);
	case POLICY_CHAIN_GONE:
		return remove_chain(mirror, number->number);
	case POLICY_POD:
		return change_pod(mirror, data);
	default:
		return EINVAL;
	}
}
