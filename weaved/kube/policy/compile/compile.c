/*
 * Compiles policies for netcfg; see compile.h, and weaved/ipc/policy.h for
 * keys, sets and tiered chains. A change handles only the keys (struct address)
 * in cluster->changed. For each key of a pod of our node:
 *
 *   chain_intern()  expands the pod's policies into "rows", one for each
 *                   combination of peers and ports, and interns the list
 *   chain_get()     finds the chain of that list, or sends it as a new one; so
 *                   pods with equal rows share a chain
 *   row_add_rules() turns a row of a new chain into netcfg's rules
 *   pod_send()      gives the key its chains for ingress and egress
 *
 * Three flags stop the adding of rules:
 *
 *   compiler->failed    There is no memory. compiler_run() fails.
 *   compiler->full      netcfg's limits are exceeded. compiler_run() retries.
 *   namespace->refused  The namespace exceeds its "share" of a table, or one of
 *                       its pods has too many rows. Its pods get chains that
 *                       admit nobody, and the change goes on.
 */
#include <sys/queue.h>

#include <stdlib.h>
#include <string.h>

#include "weaved/kube/policy/pod_ports.h"
#include "weaved/kube/policy/node_addresses.h"
#include "weaved/kube/policy/compile/compile_internal.h"
#include "weaved/kube/policy/networks.h"
#include "weaved/kube/policy/new_pods.h"
#include "weaved/kube/policy/rule_expand.h"
#include "weaved/kube/policy/tiers.h"
#include "weaved/kube/policy/verdict.h"
#include "weaved/ipc/policy.h"

/*
 * The most that all rules together may take up in each table of netcfg. netcfg
 * accepts twice as much, because a change adds rules before it removes others.
 */
static const uint32_t capacity[TABLES] = {
    [TABLE_SETS] = POLICY_SETS_MAX / 2,
    [TABLE_MEMBERS] = POLICY_TOTAL_MEMBERS_MAX / 2,
    [TABLE_CHAINS] = POLICY_CHAINS_MAX / 2,
    [TABLE_RULES] = POLICY_TOTAL_RULES_MAX / 2,
};
#define SHARE_ALL 65536 /* "share" that allows the whole capacity */

/* The parts of an INTERN_ROW; see struct chain. */
#define ROW_PEERS 0
#define ROW_PORTS 1
#define ROW_EXTRA 2 /* optional: a domain, or the set of exceptions */

/* Length of an INTERN_CHAIN's data: its direction, and a marker if tiered. */
#define CHAIN_LEN_PLAIN 1
#define CHAIN_LEN_TIERED 2

static void chain_free(struct compiler *, struct chain *);
static void pod_send(
    struct compiler *, struct address *, struct chain *const[DIRECTIONS]);
static void namespace_drop_rules(struct compiler *, struct namespace *);
static void remove_unused(struct compiler *);
static uint32_t attempt_change(struct compiler *);

struct compiler *
compiler_new(struct cluster *cluster, compiler_send *send, void *arg)
{
	struct compiler *compiler = calloc(1, sizeof(*compiler));

	if (compiler == NULL)
		return NULL;
	compiler->cluster = cluster;
	compiler->send = send;
	compiler->arg = arg;
	compiler->whole = true;
	TAILQ_INIT(&compiler->sets);
	TAILQ_INIT(&compiler->chains);
	return compiler;
}

void
compiler_free(struct compiler *compiler)
{
	if (compiler == NULL)
		return;
	compiler_restart(compiler);
	free(compiler);
}

void
compiler_restart(struct compiler *compiler)
{
	struct cluster *cluster = compiler->cluster;
	struct chain *chain;
	struct set *set;

	for (uint32_t i = 0; i < cluster->nslots; i++)
		if (cluster->slots[i] != NULL) {
			memset(cluster->slots[i]->chains, 0,
			    sizeof(cluster->slots[i]->chains));
			cluster->slots[i]->known = NULL;
			cluster->slots[i]->counted = false;
		}
	while ((chain = TAILQ_FIRST(&compiler->chains)) != NULL)
		chain_free(compiler, chain);
	while ((set = TAILQ_FIRST(&compiler->sets)) != NULL)
		compiler_set_free(compiler, set);
	compiler->last_set = compiler->last_chain = 0;
	compiler->isolated = 0;
	compiler->whole = true;
	compiler->begun = compiler->failed = compiler->full = false;
	compiler->added.n = compiler->removed.n = compiler->rules.n = 0;
}

size_t
compiler_isolated(const struct compiler *compiler)
{
	return compiler->isolated;
}

/* Sends POLICY_BEGIN, unless it has been sent for this change already. */
static void
begin_change(struct compiler *compiler)
{
	struct policy_begin message = {.whole = compiler->whole,
	    .tiered = compiler->whole && compiler->tiered};

	if (compiler->begun)
		return;
	compiler->begun = true;
	if (++compiler->serial == 0)
		compiler->serial = 1;
	message.serial = compiler->serial;
	compiler->send(compiler->arg, POLICY_BEGIN, &message, sizeof(message));
}

void
compiler_emit(
    struct compiler *compiler, uint32_t type, const void *data, size_t len)
{
	begin_change(compiler);
	compiler->send(compiler->arg, type, data, len);
}

static void
emit_number(struct compiler *compiler, uint32_t type, uint32_t number)
{
	struct policy_number message = {number};

	compiler_emit(compiler, type, &message, sizeof(message));
}

/*
 * Counts n new entries of a table. If the namespace that needs them exceeds its
 * share, refuses that namespace.
 */
void
compiler_use(struct compiler *compiler, enum table table, uint32_t n)
{
	struct namespace *charged = compiler->charged;

	compiler->used[table] += n;
	/* This is netcfg's hard limit; tables_fit() checks the capacity. */
	if (compiler->used[table] > 2 * capacity[table])
		compiler->full = true;
	if (charged == NULL)
		return;
	charged->used[table] += n;
	if (charged->used[table] >
	    (uint64_t)capacity[table] * compiler->share / SHARE_ALL)
		charged->refused = true;
}

/* Returns true if no more rules must be added for the current pod. */
static bool
must_stop(const struct compiler *compiler)
{
	return compiler->failed || compiler->full ||
	    (compiler->charged != NULL && compiler->charged->refused);
}

/* Returns true if netcfg gets this part of a row as a set. */
static bool
needs_set(const struct intern *intern)
{
	return intern->kind == INTERN_PEERS ||
	    intern->kind == INTERN_NAMED_PORT ||
	    intern->kind == INTERN_DOMAIN || intern_is_networks(intern);
}

/* Adds the rule's rows. If the pod has too many, refuses its namespace. */
static void
add_rule(struct compiler *compiler, const struct pod *pod,
    const struct intern *rule, enum direction direction, struct builder *rows)
{
	if (must_stop(compiler))
		return;
	if (rows_add(compiler->cluster, pod, rule, direction, rows))
		return;
	if (compiler->charged != NULL)
		compiler->charged->refused = true;
	else
		compiler->full = true;
}

/* Adds the row that ends one of the two lists of a tiered chain. */
static void
add_default_row(struct builder *rows, enum policy_action action, bool lower)
{
	struct builder row = {rows->interns}, empty = {rows->interns};

	builder_add(&row, builder_finish(&empty, INTERN_EVERYBODY));
	builder_add(&row, builder_finish(&empty, INTERN_ANY_PORT));
	builder_add_data(&row, &(struct row_action){action, lower},
	    sizeof(struct row_action));
	builder_add(rows, builder_finish(&row, INTERN_ROW));
}

/*
 * Adds the rows of one tier's rules for the pod. Returns true if any applies.
 */
static bool
add_tier(struct compiler *compiler, const struct pod *pod,
    enum direction direction, bool baseline, struct builder *rows)
{
	struct tier_walk walk = {compiler->cluster, pod, direction, baseline};
	const struct intern *rule;
	bool any = false;

	while ((rule = tiers_next(&walk)) != NULL) {
		any = true;
		if (!pod->namespace->refused)
			add_rule(compiler, pod, rule, direction, rows);
	}
	return any;
}

/* Interns the rows as an INTERN_CHAIN; struct chain describes its data. */
static struct intern *
chain_finish(struct compiler *compiler, struct builder *rows,
    enum direction direction, bool tiered)
{
	const uint8_t data[CHAIN_LEN_TIERED] = {direction == EGRESS};
	struct intern *intern;

	builder_add_data(
	    rows, data, tiered ? CHAIN_LEN_TIERED : CHAIN_LEN_PLAIN);
	intern = builder_finish(rows, INTERN_CHAIN);
	compiler->failed |= intern == NULL;
	return intern;
}

/*
 * Adds the rows of the pod's NetworkPolicies. Returns true if the pod is
 * isolated in this direction.
 */
static bool
add_policies(struct compiler *compiler, const struct pod *pod,
    enum direction direction, struct builder *rows)
{
	bool isolated = pod->namespace->incomplete;
	struct policy *policy;

	RB_FOREACH(policy, policy_tree, &pod->namespace->policies) {
		const struct intern *rules = policy->spec.rules[direction];

		if (!policy_isolates(policy, pod, direction))
			continue;
		isolated = true;
		if (pod->namespace->refused)
			break;
		for (uint32_t i = 0; i < rules->nparts; i++)
			add_rule(
			    compiler, pod, rules->parts[i], direction, rows);
	}
	/* These rows only accept, so sort them to let pods share chains. */
	builder_sort(rows);
	return isolated;
}

/*
 * Returns the pod's INTERN_CHAIN. Returns NULL if no policy restricts the pod
 * in this direction, or if there is no memory. Under a cluster policy the chain
 * is tiered, and its rows form two lists:
 *
 *   Admin list  the rules of the tier Admin, then a row that passes the rest on
 *   lower list  if NetworkPolicies isolate the pod, their rules, then a row
 *               that refuses the rest; otherwise the rules of the tier
 *               Baseline, then a row that accepts the rest
 *
 * If the namespace is refused for exceeding its share, a pod under a cluster
 * policy cannot even reach its own node, because it could otherwise escape a
 * Deny of that node.
 */
static struct intern *
chain_intern(
    struct compiler *compiler, const struct pod *pod, enum direction direction)
{
	struct builder rows = {compiler->cluster->interns};
	bool isolated, tiered;

	isolated = add_policies(compiler, pod, direction, &rows);
	tiered = add_tier(compiler, pod, direction, false, &rows);
	if (!isolated)
		tiered |= add_tier(compiler, pod, direction, true, &rows);
	if (!isolated && !tiered)
		return NULL;
	if (tiered && pod->namespace->refused)
		add_default_row(&rows,
		    direction == EGRESS ? POLICY_DENY : POLICY_REFUSE, false);
	else if (tiered) {
		add_default_row(&rows, POLICY_PASS, false);
		add_default_row(
		    &rows, isolated ? POLICY_REFUSE : POLICY_ACCEPT, true);
	}
	return chain_finish(compiler, &rows, direction, tiered);
}

static void
rules_flush(struct compiler *compiler)
{
	compiler_emit(compiler, POLICY_RULES, &compiler->rules,
	    policy_rules_len(compiler->rules.n));
	compiler->rules.n = 0;
}

static void
rules_add(struct compiler *compiler, const struct policy_rule *rule)
{
	if (compiler->rules.n == POLICY_RULES_MAX)
		rules_flush(compiler);
	compiler->rules.rules[compiler->rules.n++] = *rule;
	compiler_use(compiler, TABLE_RULES, 1);
}

/*
 * Sends the netcfg process the rule for one INTERN_ROW (see struct chain), or
 * several rules if the row has more ranges of ports than one rule can have.
 */
static void
row_add_rules(struct compiler *compiler, const struct intern *row)
{
	const struct intern *peers = row->parts[ROW_PEERS];
	const struct intern *ports = row->parts[ROW_PORTS];
	const struct row_action *action = intern_data(row);
	/* Rows without a struct row_action accept. */
	struct policy_rule rule = {
	    .action = row->len > 0 ? action->action : POLICY_ACCEPT,
	    .lower = row->len > 0 ? action->lower : compiler->rules.tiered};
	const struct interval *ranges = NULL;
	const struct set *set;
	size_t n = 0;

	if (needs_set(peers)) {
		set = peers->made;
		rule.peers = set->number;
	}
	if (row->nparts > ROW_EXTRA) {
		set = row->parts[ROW_EXTRA]->made;
		if (set->intern->kind == INTERN_DOMAIN)
			rule.domain = set->number;
		else
			rule.except = set->number;
	}
	if (ports->kind != INTERN_ANY_PORT)
		rule.protocol = ports_protocol(ports);
	if (needs_set(ports)) {
		set = ports->made;
		rule.servers = set->number;
	}
	if (ports->kind == INTERN_PORTS)
		ranges = ports_ranges(ports, &n);
	for (size_t i = 0; i < n; i++) {
		if (rule.nports == POLICY_PORTS_MAX) {
			rules_add(compiler, &rule);
			memset(rule.ports, 0, sizeof(rule.ports));
			rule.nports = 0;
		}
		rule.ports[rule.nports].first = (uint16_t)ranges[i].first;
		rule.ports[rule.nports++].last = (uint16_t)ranges[i].last;
	}
	rules_add(compiler, &rule);
}

/* Returns the row's INTERN_DOMAIN, or NULL. */
static const struct intern *
row_domain(const struct intern *row)
{
	if (row->nparts > ROW_EXTRA &&
	    row->parts[ROW_EXTRA]->kind == INTERN_DOMAIN)
		return row->parts[ROW_EXTRA];
	return NULL;
}

static bool
has_domains(const struct intern *chain)
{
	for (uint32_t i = 0; i < chain->nparts; i++)
		if (row_domain(chain->parts[i]) != NULL)
			return true;
	return false;
}

/* Marks the sets of the chain's patterns for compiler_replay(). */
static void
request_replay(const struct intern *chain)
{
	for (uint32_t i = 0; i < chain->nparts; i++) {
		const struct intern *domain = row_domain(chain->parts[i]);
		struct set *set = domain != NULL ? domain->made : NULL;

		if (set != NULL)
			set->replay = true;
	}
}

/*
 * Takes a reference to each set that the chain's rows use, and sends the new
 * sets. Existing sets are counted even if the chain is given up, because
 * chain_free() drops a reference to each of them.
 */
static void
chain_ref_sets(struct compiler *compiler, const struct intern *chain)
{
	for (uint32_t i = 0; i < chain->nparts; i++)
		for (uint32_t j = 0; j < chain->parts[i]->nparts; j++) {
			struct intern *part = chain->parts[i]->parts[j];

			if (!needs_set(part))
				continue;
			if (part->made == NULL && must_stop(compiler))
				continue;
			if (compiler_set_get(compiler, part) == NULL)
				compiler->failed = true;
		}
}

/* Sends netcfg the rules of a new chain. */
static void
chain_send(
    struct compiler *compiler, struct chain *chain, enum direction direction)
{
	const struct intern *intern = chain->intern;
	const uint32_t rules_before = compiler->used[TABLE_RULES];

	compiler->rules.chain = chain->number;
	compiler->rules.egress = direction == EGRESS;
	compiler->rules.tiered = intern->len == CHAIN_LEN_TIERED;
	if (has_domains(intern))
		rules_add(
		    compiler, &(struct policy_rule){.action = POLICY_LEARN});
	for (uint32_t i = 0; i < intern->nparts && !must_stop(compiler); i++)
		row_add_rules(compiler, intern->parts[i]);
	chain->n = compiler->used[TABLE_RULES] - rules_before;
	rules_flush(compiler);
}

/*
 * Returns the chain that this pod needs, or NULL if the pod is not isolated. If
 * the chain is new, sends it to netcfg, after any new sets that its rules use.
 * "pod" is NULL for a pod that the API server does not list; its chain admits
 * nobody.
 */
static struct chain *
chain_get(
    struct compiler *compiler, const struct pod *pod, enum direction direction)
{
	struct interns *interns = compiler->cluster->interns;
	struct builder no_rows = {interns};
	struct intern *intern;
	struct chain *chain;

	if (pod != NULL)
		intern = chain_intern(compiler, pod, direction);
	else
		intern = chain_finish(compiler, &no_rows, direction, false);
	if (intern == NULL)
		return NULL;
	if (intern->made != NULL) {
		chain = intern->made;
		intern_unref(interns, intern);
		return chain;
	}
	if ((chain = calloc(1, sizeof(*chain))) == NULL) {
		intern_unref(interns, intern);
		compiler->failed = true;
		return NULL;
	}
	chain->intern = intern;
	chain->number = ++compiler->last_chain;
	intern->made = chain;
	TAILQ_INSERT_TAIL(&compiler->chains, chain, entry);
	compiler_use(compiler, TABLE_CHAINS, 1);
	chain_ref_sets(compiler, intern);
	if (!compiler->failed)
		chain_send(compiler, chain, direction);
	return chain;
}

/*
 * Does not free the sets that the chain used. remove_unused() does that if no
 * other chain uses them.
 */
static void
chain_free(struct compiler *compiler, struct chain *chain)
{
	const struct intern *intern = chain->intern;
	struct set *set;

	for (uint32_t i = 0; i < intern->nparts; i++)
		for (uint32_t j = 0; j < intern->parts[i]->nparts; j++)
			if (needs_set(intern->parts[i]->parts[j]) &&
			    (set = intern->parts[i]->parts[j]->made) != NULL)
				set->refs--;
	TAILQ_REMOVE(&compiler->chains, chain, entry);
	compiler->used[TABLE_CHAINS]--;
	compiler->used[TABLE_RULES] -= chain->n;
	chain->intern->made = NULL;
	intern_unref(compiler->cluster->interns, chain->intern);
	free(chain);
}

/* Updates compiler->isolated. A pod counts once, at its main address. */
static void
count_isolated(
    struct compiler *compiler, struct address *key, const struct pod *pod)
{
	if (key->counted)
		compiler->isolated--;
	key->counted = pod != NULL && pod->address == key &&
	    (key->chains[INGRESS] != NULL || key->chains[EGRESS] != NULL);
	if (key->counted)
		compiler->isolated++;
}

/*
 * Makes netcfg unblock the key, once for each pod. An address without a port
 * stays blocked if its pod is being deleted, because a new pod may already have
 * the address.
 */
static void
unblock_key(
    struct compiler *compiler, struct address *key, const struct pod *pod)
{
	if (key->known == pod || (pod->terminating && key->port == NULL))
		return;
	emit_number(compiler, POLICY_KNOWN, key->addr);
	key->known = pod;
}

/*
 * If this key belongs to a pod of our node, gives the key the pod's chains, and
 * then makes netcfg unblock the key.
 */
static void
pod_update(struct compiler *compiler, struct address *key)
{
	const struct pod *pod;
	struct chain *chains[DIRECTIONS] = {0};
	struct namespace *charged = NULL;
	bool ours = pod_ports_subject(compiler->cluster, key, &pod);

	/* Usage is counted per namespace only while all rules are sent. */
	if (ours && pod != NULL && compiler->whole && !pod->namespace->refused)
		charged = pod->namespace;
	compiler->charged = charged;
	for (enum direction i = 0; i < DIRECTIONS && ours; i++)
		chains[i] = chain_get(compiler, pod, i);
	compiler->charged = NULL;
	if (compiler->failed || compiler->full)
		return;
	if (charged != NULL && charged->refused) {
		namespace_drop_rules(compiler, charged);
		return;
	}
	if (memcmp(chains, key->chains, sizeof(chains)) != 0)
		pod_send(compiler, key, chains);
	count_isolated(compiler, key, pod);
	if (ours && pod != NULL && !new_pods_has(compiler->cluster, pod))
		unblock_key(compiler, key, pod);
}

/* Gives the key these chains, here and in netcfg. */
static void
pod_send(struct compiler *compiler, struct address *key,
    struct chain *const chains[DIRECTIONS])
{
	struct policy_pod message = {.key = key->addr};
	const struct chain *before = key->chains[EGRESS];

	for (enum direction i = 0; i < DIRECTIONS; i++) {
		if (key->chains[i] != NULL)
			key->chains[i]->refs--;
		if (chains[i] != NULL)
			chains[i]->refs++;
		key->chains[i] = chains[i];
	}
	if (chains[INGRESS] != NULL)
		message.ingress = chains[INGRESS]->number;
	if (chains[EGRESS] != NULL)
		message.egress = chains[EGRESS]->number;
	compiler_emit(compiler, POLICY_POD, &message, sizeof(message));
	/* A new pod has no connections, but in a whole change all seem new. */
	if (chains[EGRESS] != NULL && chains[EGRESS] != before &&
	    (key->known != NULL || compiler->whole))
		request_replay(chains[EGRESS]->intern);
}

/*
 * Removes the rules of a namespace that has just been refused. Its pods stay
 * isolated, but get chains without rules.
 */
static void
namespace_drop_rules(struct compiler *compiler, struct namespace *namespace)
{
	const struct cluster *cluster = compiler->cluster;
	const struct pod *pod;

	for (struct address *key = cluster->changed; key != NULL;
	    key = key->next_changed)
		if (pod_ports_subject(cluster, key, &pod) && pod != NULL &&
		    pod->namespace == namespace)
			pod_update(compiler, key);
	remove_unused(compiler);
}

/* Removes the chains that no pod uses, then the sets that no chain uses. */
static void
remove_unused(struct compiler *compiler)
{
	struct chain *chain, *next_chain;
	struct set *set, *next_set;

	TAILQ_FOREACH_SAFE(chain, &compiler->chains, entry, next_chain)
		if (chain->refs == 0) {
			emit_number(compiler, POLICY_CHAIN_GONE, chain->number);
			chain_free(compiler, chain);
		}
	/* Go backwards: netcfg removes its newest sets fastest. */
	TAILQ_FOREACH_REVERSE_SAFE(
	    set, &compiler->sets, set_list, entry, next_set)
		if (set->refs == 0) {
			emit_number(compiler, POLICY_SET_GONE, set->number);
			compiler_set_free(compiler, set);
		}
}

const char *
compiler_refused(const struct compiler *compiler, char *names, size_t size)
{
	struct namespace *namespace;

	names[0] = '\0';
	RB_FOREACH(namespace, namespace_tree, &compiler->cluster->namespaces) {
		if (!namespace->refused)
			continue;
		if (names[0] != '\0')
			strlcat(names, ", ", size);
		strlcat(names, intern_string(namespace->name), size);
	}
	return names;
}

/* Gives refused namespaces another chance, and counts again what each needs. */
static void
reset_usage(struct compiler *compiler)
{
	struct namespace *namespace;

	RB_FOREACH(namespace, namespace_tree, &compiler->cluster->namespaces) {
		memset(namespace->used, 0, sizeof(namespace->used));
		namespace->refused = false;
	}
}

static bool
tables_fit(const struct compiler *compiler)
{
	for (enum table i = 0; i < TABLES; i++)
		if (compiler->used[i] > capacity[i])
			return false;
	return !compiler->full;
}

/*
 * Handles changed cluster policies. They may select any pod, and a refused
 * namespace may fit now. Adding the first or removing the last one changes the
 * fixed chains of netcfg's table, so all rules are sent again.
 */
static void
apply_tier_changes(struct compiler *compiler)
{
	struct cluster *cluster = compiler->cluster;
	const bool tiered = !TAILQ_EMPTY(&cluster->tiers);
	struct namespace *namespace;

	if (!cluster->tiers_changed)
		return;
	cluster->tiers_changed = false;
	if (compiler->tiered != tiered)
		compiler_restart(compiler);
	compiler->tiered = tiered;
	RB_FOREACH(namespace, namespace_tree, &cluster->namespaces)
	namespace->refused = false;
	cluster_mark_ours_dirty(cluster);
}

/*
 * If the change does not fit, sends all rules instead, because only then is the
 * use of each namespace counted. If all rules together do not fit, reduces the
 * share of a single namespace step by step. So the namespaces that need most
 * are refused, until the others fit.
 */
uint32_t
compiler_run(struct compiler *compiler, bool *failed)
{
	uint32_t serial;

	apply_tier_changes(compiler);
	compiler->share = SHARE_ALL;
	for (;;) {
		serial = attempt_change(compiler);
		label_index_free(compiler->index);
		compiler->index = NULL;
		compiler->pods_tried = 0;
		if (serial != 0 || compiler->failed || tables_fit(compiler))
			break;
		if (compiler->whole)
			compiler->share = compiler->share / 4 * 3;
		compiler_restart(compiler);
	}
	*failed = compiler->failed;
	return serial;
}

/* Updates the membership of each changed address in the sets of pods. */
static void
update_members(struct compiler *compiler)
{
	const struct cluster *cluster = compiler->cluster;
	struct set *set;

	compiler->removed.gone = 1;
	if (cluster->changed == NULL)
		return;
	TAILQ_FOREACH(set, &compiler->sets, entry) {
		if (intern_is_networks(set->intern) ||
		    set->intern->kind == INTERN_DOMAIN)
			continue;
		if (!compiler_set_grow(set, cluster->nslots)) {
			compiler->failed = true;
			return;
		}
		compiler->added.set = compiler->removed.set = set->number;
		for (struct address *address = cluster->changed;
		    address != NULL; address = address->next_changed)
			compiler_set_update(compiler, set, address);
		compiler_members_flush(compiler, &compiler->removed);
		compiler_members_flush(compiler, &compiler->added);
	}
}

/*
 * Makes one attempt: updates the sets' members, then the pods' chains, then
 * removes what is unused, and replays DNS answers. Returns the serial of the
 * change, or 0 if nothing has changed or the change cannot be completed.
 */
static uint32_t
attempt_change(struct compiler *compiler)
{
	struct cluster *cluster = compiler->cluster;
	struct policy_serial message;
	struct address *address;

	compiler->failed = !pod_ports_bind(cluster);
	if (compiler->failed)
		return 0;
	if (compiler->whole) {
		begin_change(compiler);
		reset_usage(compiler);
		cluster_mark_ours_dirty(cluster);
	}
	update_members(compiler);
	for (address = cluster->changed;
	    address != NULL && !compiler->failed && !compiler->full;
	    address = address->next_changed)
		pod_update(compiler, address);
	if (compiler->failed || compiler->full)
		return 0;
	remove_unused(compiler);
	if (!tables_fit(compiler))
		return 0;
	compiler_replay(compiler);
	cluster_clear_dirty(cluster);
	if (!compiler->begun)
		return 0;
	message.serial = compiler->serial;
	compiler_emit(compiler, POLICY_COMMIT, &message, sizeof(message));
	compiler->whole = compiler->begun = false;
	return message.serial;
}
