/*
 * Two jobs on the tables of iptables-legacy. Both begin with read_table(),
 * which copies a table from the kernel, and list_rules(), which indexes its
 * entries.
 *
 * legacy_scan() only reads: describe_rule() converts the rules of FORWARD and
 * of its jumps for foreign_walk().
 *
 * legacy_remove_weave() edits the copy. mark_rules() chooses the rules to
 * remove, compact_rules() closes the gaps and corrects all offsets, and
 * write_table() replaces the kernel's table and restores its counters.
 */
#include <sys/socket.h>

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/netfilter_ipv4/ip_tables.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/array.h"
#include "common/log.h"
#include "weaved/netcfg/foreign/legacy.h"

/*
 * Lists the tables that exist in this namespace. We ask the kernel only about
 * these, because it would create any other table that we ask about.
 */
#define TABLES_FILE "/proc/self/net/ip_tables_names"
#define TRIES 5 /* attempts if other programs change the same table */
/* verdicts as a table stores them */
#define STORED_DROP (-NF_DROP - 1)
#define STORED_ACCEPT (-NF_ACCEPT - 1)

/*
 * A table is a sequence of entries (struct ipt_entry). The chain of a hook
 * begins at the offset info.hook_entry[hook] and ends with its policy, at the
 * offset info.underflow[hook]. Each other chain begins with an entry whose
 * target is ERROR and has the chain's name. A rule that jumps to the chain
 * contains the offset of the entry after the ERROR one. A negative value there
 * is a verdict, such as STORED_DROP.
 */
struct rule {
	unsigned offset;
	unsigned new_offset; /* the rule's offset in the new table */
	bool in_weave_chain; /* the rule is in a chain of Weave Net */
	bool to_remove;
};

struct table {
	struct ipt_getinfo info;
	struct ipt_get_entries *entries;
	struct rule *rules;
	size_t nrules;
	const char *bridge;
	bool all; /* true to remove all rules about the bridge */
};

enum removal {
	REMOVAL_FAILED,
	REMOVAL_NEEDLESS, /* the table has no rule to remove */
	REMOVAL_DONE
};

#define FILTER 0 /* index of "filter" in "tables" */
static const char *const tables[] = {[FILTER] = "filter", "nat", "mangle"};

static struct {
	int socket;
	/* for each of "tables": the kernel has it */
	bool has[sizeof(tables) / sizeof(tables[0])];
} legacy = {.socket = -1};

static foreign_lister list_chain;

void
legacy_open(void)
{
	int file = open(TABLES_FILE, O_RDONLY | O_CLOEXEC);
	char names[256] = "", *name, *rest = names;
	ssize_t n;

	if (file == -1)
		return;
	if ((n = read(file, names, sizeof(names) - 1)) > 0)
		names[n] = '\0';
	close(file);
	while ((name = strsep(&rest, "\n")) != NULL)
		for (size_t i = 0; i < sizeof(tables) / sizeof(tables[0]); i++)
			legacy.has[i] |= strcmp(name, tables[i]) == 0;
	if (names[0] != '\0')
		legacy.socket = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
}

void
legacy_appeared(int fd)
{
	if (legacy.socket != -1)
		close(legacy.socket);
	legacy.socket = fd;
	legacy.has[FILTER] = true;
}

static struct ipt_entry *
entry_at(const struct table *table, unsigned offset)
{
	return (struct ipt_entry *)(void *)((char *)table->entries->entrytable +
	    offset);
}

static struct xt_entry_target *
target_of(struct ipt_entry *entry)
{
	return (struct xt_entry_target *)(void *)((char *)entry +
	    entry->target_offset);
}

/*
 * Returns the field that says which verdict an entry has or where it jumps.
 * Returns NULL if the entry has neither, but a target such as MASQUERADE.
 */
static int *
verdict_of(struct ipt_entry *entry)
{
	struct xt_entry_target *target = target_of(entry);

	return target->u.user.name[0] != '\0'
	    ? NULL
	    : &((struct xt_standard_target *)(void *)target)->verdict;
}

/* Returns the name of the chain that begins with this entry, or NULL. */
static const char *
chain_begun_by(struct ipt_entry *entry)
{
	struct xt_entry_target *target = target_of(entry);

	return strcmp(target->u.user.name, XT_ERROR_TARGET) != 0
	    ? NULL
	    : ((struct xt_error_target *)(void *)target)->errorname;
}

static struct rule *
find_rule(const struct table *table, unsigned offset)
{
	size_t i =
	    ARRAY_LOWER_BOUND_BY(table->rules, table->nrules, offset, offset);

	return i < table->nrules && table->rules[i].offset == offset
	    ? &table->rules[i]
	    : NULL;
}

/* Returns true if the rule is in the chain of this hook. */
static bool
is_in_hook(const struct table *table, const struct rule *rule, unsigned hook)
{
	return (table->info.valid_hooks & 1U << hook) != 0 &&
	    rule->offset >= table->info.hook_entry[hook] &&
	    rule->offset < table->info.underflow[hook];
}

/*
 * Returns true if the rule jumps to a chain. A rule without a target also
 * contains a jump, but only to the next rule, so it does not count.
 */
static bool
is_jump(const struct table *table, struct ipt_entry *entry, unsigned offset)
{
	const int *verdict = verdict_of(entry);

	return verdict != NULL && *verdict >= 0 &&
	    (unsigned)*verdict != offset + entry->next_offset;
}

static bool
drops_by_default(const struct table *table, unsigned hook)
{
	const int *verdict =
	    verdict_of(entry_at(table, table->info.underflow[hook]));

	return verdict != NULL && *verdict == STORED_DROP;
}

static bool
names_bridge(const struct table *table, const struct ipt_entry *entry)
{
	return strncmp(entry->ip.iniface, table->bridge, IFNAMSIZ) == 0 ||
	    strncmp(entry->ip.outiface, table->bridge, IFNAMSIZ) == 0;
}

/*
 * Returns true if the rule applies to all IP packets that leave by the bridge.
 */
static bool
is_only_to_bridge(const struct table *table, const struct ipt_entry *entry)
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
must_remove(const struct table *table, const struct rule *rule)
{
	struct ipt_entry *entry = entry_at(table, rule->offset);
	bool forward = is_in_hook(table, rule, NF_INET_FORWARD);
	const struct rule *to;
	const int *verdict = verdict_of(entry);

	if (is_jump(table, entry, rule->offset)) {
		to = find_rule(table, (unsigned)*verdict);
		return to != NULL && to->in_weave_chain;
	}
	if (table->all &&
	    (forward || is_in_hook(table, rule, NF_INET_LOCAL_IN)))
		return names_bridge(table, entry);
	if (!forward || !is_only_to_bridge(table, entry))
		return false;
	return verdict == NULL &&
	    strcmp(target_of(entry)->u.user.name, "NFLOG") == 0;
}

/*
 * Returns true for the rule with which Weave Net drops the packets that its own
 * chains have not accepted. That DROP has no match but the output interface.
 */
static bool
is_final_drop(const struct table *table, const struct rule *rule)
{
	struct ipt_entry *entry = entry_at(table, rule->offset);
	const int *verdict = verdict_of(entry);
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
mark_rule(const struct table *table, struct rule *rule)
{
	rule->to_remove = rule->in_weave_chain || must_remove(table, rule);
	if (rule->to_remove || !is_final_drop(table, rule))
		return;
	if (drops_by_default(table, NF_INET_FORWARD))
		*verdict_of(entry_at(table, rule->offset)) = STORED_ACCEPT;
	else
		rule->to_remove = true;
}

/* Returns false with errno if the kernel refuses. */
static bool
read_table(struct table *table, const char *name)
{
	socklen_t len = sizeof(table->info);
	struct ipt_get_entries *entries;

	memset(&table->info, 0, sizeof(table->info));
	strlcpy(table->info.name, name, sizeof(table->info.name));
	if (getsockopt(legacy.socket, IPPROTO_IP, IPT_SO_GET_INFO, &table->info,
		&len) == -1)
		return false;
	len = (socklen_t)(sizeof(*entries) + table->info.size);
	if ((entries = calloc(1, len)) == NULL)
		return false;
	table->entries = entries;
	strlcpy(entries->name, name, sizeof(entries->name));
	entries->size = table->info.size;
	return getsockopt(legacy.socket, IPPROTO_IP, IPT_SO_GET_ENTRIES,
		   entries, &len) == 0;
}

/* Fills table->rules. Returns false with errno if the table is malformed. */
static bool
list_rules(struct table *table)
{
	const unsigned size = table->info.size;
	unsigned offset = 0;

	table->rules = calloc(table->info.num_entries, sizeof(struct rule));
	while (table->rules != NULL && offset < size &&
	    table->nrules < table->info.num_entries) {
		const struct ipt_entry *entry = entry_at(table, offset);

		if (size - offset < sizeof(*entry) ||
		    entry->next_offset < entry->target_offset +
			    sizeof(struct xt_standard_target) ||
		    entry->next_offset > size - offset)
			break;
		table->rules[table->nrules++].offset = offset;
		offset += entry->next_offset;
	}
	errno = table->rules == NULL ? ENOMEM : EINVAL;
	return table->nrules == table->info.num_entries && offset == size;
}

/*
 * Marks the rules that must be removed. Returns false if there are none. If the
 * table has no chain of Weave Net, marks rules only if table->all is set.
 */
static bool
mark_rules(struct table *table)
{
	bool weave = false, found = false, marked = false;
	const char *chain;

	for (size_t i = 0; i < table->nrules; i++) {
		chain = chain_begun_by(entry_at(table, table->rules[i].offset));
		if (chain != NULL)
			weave = foreign_rules_is_weave(chain);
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
new_offset_of(const struct table *table, unsigned offset)
{
	const struct rule *rule = find_rule(table, offset);

	return rule == NULL ? 0 : rule->new_offset;
}

/*
 * Removes from our copy of the table all rules whose flag "to_remove" is set.
 * Returns how many rules remain in it.
 */
static unsigned
compact_rules(struct table *table)
{
	struct ipt_getinfo *info = &table->info;
	unsigned to = 0, n = 0;

	for (size_t i = 0; i < table->nrules; i++) {
		struct rule *rule = &table->rules[i];

		rule->new_offset = to;
		if (!rule->to_remove)
			to += entry_at(table, rule->offset)->next_offset;
	}
	for (unsigned i = 0; i < NF_INET_NUMHOOKS; i++) {
		if ((info->valid_hooks & 1U << i) == 0)
			continue;
		info->hook_entry[i] = new_offset_of(table, info->hook_entry[i]);
		info->underflow[i] = new_offset_of(table, info->underflow[i]);
	}
	for (size_t i = 0; i < table->nrules; i++) {
		const struct rule *rule = &table->rules[i];
		struct ipt_entry *entry = entry_at(table, rule->offset);
		int *verdict = verdict_of(entry);

		if (rule->to_remove)
			continue;
		if (verdict != NULL && *verdict >= 0)
			*verdict =
			    (int)new_offset_of(table, (unsigned)*verdict);
		memmove(entry_at(table, rule->new_offset), entry,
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
restore_counters(const struct table *table, struct xt_counters_info *counters)
{
	unsigned offset = 0;

	memcpy(counters->name, table->info.name, sizeof(counters->name));
	for (unsigned i = 0; i < counters->num_counters; i++) {
		const struct ipt_entry *entry = entry_at(table, offset);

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
write_table(struct table *table)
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
	struct table table = {.bridge = bridge, .all = all};
	enum removal result = REMOVAL_FAILED;

	if (read_table(&table, name) && list_rules(&table)) {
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

	for (size_t i = 0; i < sizeof(tables) / sizeof(tables[0]); i++) {
		if (!legacy.has[i] || legacy.socket == -1)
			continue;
		for (int n = 0; n < TRIES; n++) {
			result = remove_from(tables[i], bridge, all);
			if (result != REMOVAL_FAILED || errno != EAGAIN)
				break;
		}
		if (result == REMOVAL_DONE)
			log_info("removed the rules of Weave Net from table %s "
				 "of iptables-legacy",
			    tables[i]);
		else if (result == REMOVAL_FAILED)
			log_warn_errno("cannot remove the rules of Weave Net "
				       "from table %s of iptables-legacy",
			    tables[i]);
		removed |= result == REMOVAL_DONE;
	}
	return removed;
}

/* Classifies an interface match. A final "+" is the wildcard of iptables. */
static enum foreign_link
link_of(const char *name, bool negated, const char *bridge)
{
	const size_t len = strnlen(name, IFNAMSIZ);

	if (len == 0)
		return LINK_ANY;
	if (name[len - 1] == '+' && strncmp(name, bridge, len - 1) == 0)
		return negated ? LINK_NOT_BRIDGE : LINK_UNKNOWN;
	if (strncmp(name, bridge, IFNAMSIZ) != 0)
		return negated ? LINK_UNKNOWN : LINK_OTHER;
	return negated ? LINK_NOT_BRIDGE : LINK_BRIDGE;
}

/*
 * Converts an entry to a struct foreign_rule. The target of a jump is named by
 * its offset.
 */
static void
describe_rule(
    const struct table *table, unsigned offset, struct foreign_rule *rule)
{
	struct ipt_entry *entry = entry_at(table, offset);
	const struct xt_entry_match *match = (const void *)entry->elems;
	const size_t matches = entry->target_offset - sizeof(*entry);
	const struct ipt_ip *ip = &entry->ip;
	const int *verdict = verdict_of(entry);

	*rule = (struct foreign_rule){
	    .in = link_of(
		ip->iniface, ip->invflags & IPT_INV_VIA_IN, table->bridge),
	    .out = link_of(
		ip->outiface, ip->invflags & IPT_INV_VIA_OUT, table->bridge),
	    .more = ip->smsk.s_addr != 0 || ip->dmsk.s_addr != 0 ||
		ip->proto != 0 || (ip->flags & IPT_F_FRAG)};
	/* A source subnet may be that of the pods. */
	if (rule->in == LINK_ANY && ip->smsk.s_addr != 0 &&
	    ip->smsk.s_addr != UINT32_MAX)
		rule->in = LINK_UNKNOWN;
	/* Matches restrict the rule, unless the only one is a comment. */
	if (matches > 0 &&
	    (match->u.match_size != matches ||
		strcmp(match->u.user.name, "comment") != 0))
		rule->more = true;
	if (verdict == NULL) {
		if (strcmp(target_of(entry)->u.user.name, "REJECT") == 0)
			rule->verdict = VERDICT_REJECT;
	} else if (*verdict == STORED_ACCEPT)
		rule->verdict = VERDICT_ACCEPT;
	else if (*verdict == STORED_DROP)
		rule->verdict = VERDICT_DROP;
	else if (*verdict == XT_RETURN)
		rule->verdict = VERDICT_RETURN;
	else if (is_jump(table, entry, offset)) {
		rule->verdict = VERDICT_JUMP;
		snprintf(rule->target, sizeof(rule->target), "%d", *verdict);
	}
}

/* A chain ends at its policy, or where the next one begins. */
static void
list_chain(const void *arg, const char *chain, struct foreign_walk *walk)
{
	const struct table *table = arg;
	const struct rule *at = find_rule(table,
	    strcmp(chain, "FORWARD") == 0
		? table->info.hook_entry[NF_INET_FORWARD]
		: (unsigned)strtoul(chain, NULL, 10));
	struct foreign_rule rule;

	for (; at != NULL && at < table->rules + table->nrules; at++) {
		if (at->offset == table->info.underflow[NF_INET_FORWARD] ||
		    chain_begun_by(entry_at(table, at->offset)) != NULL)
			break;
		describe_rule(table, at->offset, &rule);
		foreign_walk_rule(walk, &rule);
	}
}

static bool
has_chain(const struct table *table, const char *wanted)
{
	for (size_t i = 0; i < table->nrules; i++) {
		const char *name =
		    chain_begun_by(entry_at(table, table->rules[i].offset));

		if (name != NULL && strcmp(name, wanted) == 0)
			return true;
	}
	return false;
}

bool
legacy_scan(
    const struct foreign_needs *needs, struct reason found[FOREIGN_KINDS])
{
	struct foreign_chain chain = {
	    NFPROTO_IPV4, "filter", "FORWARD", .hook = NF_INET_FORWARD};
	struct table table = {.bridge = needs->bridge};

	if (!legacy.has[FILTER] || legacy.socket == -1)
		return false;
	if (read_table(&table, chain.table) && list_rules(&table)) {
		chain.drops = drops_by_default(&table, NF_INET_FORWARD);
		foreign_rules_warn(needs, &chain,
		    foreign_walk(list_chain, &table, chain.name),
		    has_chain(&table, FOREIGN_UFW_CHAIN) ? FOREIGN_UFW
							 : "iptables-legacy",
		    found);
	}
	free(table.rules);
	free(table.entries);
	return true;
}
