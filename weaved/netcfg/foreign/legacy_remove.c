/*
 * Removes Weave Net's rules from a copy of a table of iptables-legacy.
 * mark_rules() chooses the rules, compact_rules() closes the gaps and corrects
 * all offsets, and write_table() replaces the kernel's table and restores its
 * counters.
 */
#include <sys/socket.h>

#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "weaved/netcfg/foreign/foreign_chain.h"
#include "weaved/netcfg/foreign/legacy.h"
#include "weaved/netcfg/foreign/legacy_table.h"

#define TRIES 5 /* attempts if other programs change the same table */

enum removal {
	REMOVAL_FAILED,
	REMOVAL_NEEDLESS, /* the table has no rule to remove */
	REMOVAL_DONE
};

/* Returns true if the rule is in the chain of this hook. */
static bool
is_in_hook(const struct legacy_table *table, const struct legacy_rule *rule,
    unsigned hook)
{
	return (table->info.valid_hooks & 1U << hook) != 0 &&
	    rule->offset >= table->info.hook_entry[hook] &&
	    rule->offset < table->info.underflow[hook];
}

static bool
names_bridge(const struct legacy_table *table, const struct ipt_entry *entry)
{
	return strncmp(entry->ip.iniface, table->bridge, IFNAMSIZ) == 0 ||
	    strncmp(entry->ip.outiface, table->bridge, IFNAMSIZ) == 0;
}

/*
 * Returns true if the rule applies to all IP packets that leave by the bridge.
 */
static bool
is_only_to_bridge(
    const struct legacy_table *table, const struct ipt_entry *entry)
{
	struct ipt_ip plain = {0};

	memcpy(plain.outiface, entry->ip.outiface, IFNAMSIZ);
	memcpy(plain.outiface_mask, entry->ip.outiface_mask, IFNAMSIZ);
	return memcmp(&plain, &entry->ip, sizeof(plain)) == 0 &&
	    strncmp(plain.outiface, table->bridge, IFNAMSIZ) == 0;
}

/*
 * Returns true for a rule that Weave Net added to a chain of somebody else: a
 * jump to one of its own chains, or a rule that logs the packets that its own
 * chains have not accepted. With table->all, any forward or input rule about
 * the bridge counts. is_final_drop() recognizes the remaining rule.
 */
static bool
must_remove(const struct legacy_table *table, const struct legacy_rule *rule)
{
	struct ipt_entry *entry = legacy_entry_at(table, rule->offset);
	bool forward = is_in_hook(table, rule, NF_INET_FORWARD);
	const struct legacy_rule *to;
	const int *verdict = legacy_verdict_of(entry);

	if (legacy_is_jump(table, entry, rule->offset)) {
		to = legacy_find_rule(table, (unsigned)*verdict);
		return to != NULL && to->in_weave_chain;
	}
	if (table->all &&
	    (forward || is_in_hook(table, rule, NF_INET_LOCAL_IN)))
		return names_bridge(table, entry);
	if (!forward || !is_only_to_bridge(table, entry))
		return false;
	return verdict == NULL &&
	    strcmp(legacy_target_of(entry)->u.user.name, "NFLOG") == 0;
}

/*
 * Returns true for the rule with which Weave Net drops the packets that its own
 * chains have not accepted. That DROP has no match but the output interface.
 */
static bool
is_final_drop(const struct legacy_table *table, const struct legacy_rule *rule)
{
	struct ipt_entry *entry = legacy_entry_at(table, rule->offset);
	const int *verdict = legacy_verdict_of(entry);
	const bool has_matches = entry->target_offset != sizeof(*entry);

	if (!is_in_hook(table, rule, NF_INET_FORWARD) ||
	    !is_only_to_bridge(table, entry))
		return false;
	return !has_matches && verdict != NULL && *verdict == STORED_DROP;
}

/*
 * Sets rule->to_remove if the rule must go. If the chain drops by default,
 * Weave Net's final DROP becomes ACCEPT instead; see legacy_remove_weave().
 */
static void
mark_rule(const struct legacy_table *table, struct legacy_rule *rule)
{
	rule->to_remove = rule->in_weave_chain || must_remove(table, rule);
	if (rule->to_remove || !is_final_drop(table, rule))
		return;
	if (legacy_drops_by_default(table, NF_INET_FORWARD))
		*legacy_verdict_of(legacy_entry_at(table, rule->offset)) =
		    STORED_ACCEPT;
	else
		rule->to_remove = true;
}

/*
 * Marks the rules that must be removed. Returns false if there are none. If the
 * table has no chain of Weave Net, marks rules only if table->all is set.
 */
static bool
mark_rules(struct legacy_table *table)
{
	bool weave = false, found = false, marked = false;
	const char *chain;

	for (size_t i = 0; i < table->nrules; i++) {
		chain = legacy_chain_begun_by(
		    legacy_entry_at(table, table->rules[i].offset));
		if (chain != NULL)
			weave = foreign_chain_is_weave(chain);
		table->rules[i].in_weave_chain = weave;
		found |= weave;
	}
	if (!found && !table->all)
		return false;
	for (size_t i = 0; i < table->nrules; i++) {
		mark_rule(table, &table->rules[i]);
		marked |= table->rules[i].to_remove;
	}
	return marked;
}

/* Returns where the rule at "offset" will be in the new table. */
static unsigned
new_offset_of(const struct legacy_table *table, unsigned offset)
{
	const struct legacy_rule *rule = legacy_find_rule(table, offset);

	return rule == NULL ? 0 : rule->new_offset;
}

/*
 * Removes from our copy of the table all rules whose flag "to_remove" is set.
 * Returns how many rules remain in it.
 */
static unsigned
compact_rules(struct legacy_table *table)
{
	struct ipt_getinfo *info = &table->info;
	unsigned to = 0, n = 0;

	for (size_t i = 0; i < table->nrules; i++) {
		struct legacy_rule *rule = &table->rules[i];

		rule->new_offset = to;
		if (!rule->to_remove)
			to += legacy_entry_at(table, rule->offset)->next_offset;
	}
	for (unsigned i = 0; i < NF_INET_NUMHOOKS; i++) {
		if ((info->valid_hooks & 1U << i) == 0)
			continue;
		info->hook_entry[i] = new_offset_of(table, info->hook_entry[i]);
		info->underflow[i] = new_offset_of(table, info->underflow[i]);
	}
	for (size_t i = 0; i < table->nrules; i++) {
		const struct legacy_rule *rule = &table->rules[i];
		struct ipt_entry *entry = legacy_entry_at(table, rule->offset);
		int *verdict = legacy_verdict_of(entry);

		if (rule->to_remove)
			continue;
		if (verdict != NULL && *verdict >= 0)
			*verdict =
			    (int)new_offset_of(table, (unsigned)*verdict);
		memmove(legacy_entry_at(table, rule->new_offset), entry,
		    entry->next_offset);
		n++;
	}
	info->size = to;
	return n;
}

/*
 * Gives the rules their old counters again, because the kernel sets the
 * counters of a new table to 0.
 */
static void
restore_counters(
    const struct legacy_table *table, struct xt_counters_info *counters)
{
	unsigned offset = 0;

	memcpy(counters->name, table->info.name, sizeof(counters->name));
	for (unsigned i = 0; i < counters->num_counters; i++) {
		const struct ipt_entry *entry = legacy_entry_at(table, offset);

		counters->counters[i] = entry->counters;
		offset += entry->next_offset;
	}
	setsockopt(legacy.socket, IPPROTO_IP, IPT_SO_SET_ADD_COUNTERS, counters,
	    (socklen_t)(sizeof(*counters) +
		counters->num_counters * sizeof(struct xt_counters)));
}

/*
 * Replaces the kernel's table with our changed copy. The kernel refuses this
 * with EAGAIN if the number of its rules has changed since we made the copy.
 */
static bool
write_table(struct legacy_table *table)
{
	const struct ipt_getinfo *info = &table->info;
	unsigned remaining = compact_rules(table);
	struct ipt_replace *new = calloc(1, sizeof(*new) + info->size);
	struct xt_counters_info *counters = calloc(1,
	    sizeof(*counters) + info->num_entries * sizeof(struct xt_counters));
	bool done = false;

	if (counters != NULL && new != NULL) {
		memcpy(new->name, info->name, sizeof(new->name));
		new->valid_hooks = info->valid_hooks;
		new->num_entries = remaining;
		new->size = info->size;
		memcpy(
		    new->hook_entry, info->hook_entry, sizeof(new->hook_entry));
		memcpy(new->underflow, info->underflow, sizeof(new->underflow));
		new->num_counters = info->num_entries;
		new->counters = counters->counters;
		memcpy(new->entries, table->entries->entrytable, new->size);
		done = setsockopt(legacy.socket, IPPROTO_IP, IPT_SO_SET_REPLACE,
			   new, (socklen_t)(sizeof(*new) + new->size)) == 0;
		counters->num_counters = remaining;
		if (done)
			restore_counters(table, counters);
	}
	free(counters);
	free(new);
	return done;
}

/* Makes one attempt. Sets errno if the result is REMOVAL_FAILED. */
static enum removal
remove_from(const char *name, const char *bridge, bool all)
{
	struct legacy_table table = {.bridge = bridge, .all = all};
	enum removal result = REMOVAL_FAILED;

	if (legacy_read_table(&table, name) && legacy_list_rules(&table)) {
		if (!mark_rules(&table))
			result = REMOVAL_NEEDLESS;
		else if (write_table(&table))
			result = REMOVAL_DONE;
	}
	free(table.rules);
	free(table.entries);
	return result;
}

bool
legacy_remove_weave(const char *bridge, bool all)
{
	bool removed = false;
	enum removal result;

	for (size_t i = 0; i < LEGACY_TABLES; i++) {
		if (!legacy.has[i] || legacy.socket == -1)
			continue;
		for (int n = 0; n < TRIES; n++) {
			result = remove_from(legacy_tables[i], bridge, all);
			if (result != REMOVAL_FAILED || errno != EAGAIN)
				break;
		}
		if (result == REMOVAL_DONE)
			log_info("removed the rules of Weave Net from table %s "
				 "of iptables-legacy",
			    legacy_tables[i]);
		else if (result == REMOVAL_FAILED)
			log_warn_errno("cannot remove the rules of Weave Net "
				       "from table %s of iptables-legacy",
			    legacy_tables[i]);
		removed |= result == REMOVAL_DONE;
	}
	return removed;
}
