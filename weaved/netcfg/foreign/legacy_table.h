/* A copy of a table of iptables-legacy, which legacy.c reads. */
#ifndef NETCFG_FOREIGN_LEGACY_TABLE_H
#define NETCFG_FOREIGN_LEGACY_TABLE_H

#include <netinet/in.h>

#include <linux/netfilter_ipv4/ip_tables.h>
#include <stdbool.h>
#include <stddef.h>

/* verdicts as a table stores them */
#define STORED_DROP (-NF_DROP - 1)
#define STORED_ACCEPT (-NF_ACCEPT - 1)

#define LEGACY_TABLES 3
#define LEGACY_FILTER 0 /* index of "filter" in legacy_tables */

/*
 * A table is a sequence of entries (struct ipt_entry). The chain of a hook
 * begins at the offset info.hook_entry[hook] and ends with its policy, at the
 * offset info.underflow[hook]. Each other chain begins with an entry whose
 * target is ERROR and has the chain's name. A rule that jumps to the chain
 * contains the offset of the entry after the ERROR one. A negative value there
 * is a verdict, such as STORED_DROP.
 */
struct legacy_rule {
	unsigned offset;
	unsigned new_offset; /* the rule's offset in the new table */
	bool in_weave_chain; /* the rule is in a chain of Weave Net */
	bool to_remove;
};

struct legacy_table {
	struct ipt_getinfo info;
	struct ipt_get_entries *entries;
	struct legacy_rule *rules;
	size_t nrules;
	const char *bridge;
	bool all; /* true to remove all rules about the bridge */
};

struct legacy {
	int socket;
	bool has[LEGACY_TABLES]; /* the kernel has that table */
};

extern const char *const legacy_tables[LEGACY_TABLES];
extern struct legacy legacy;

struct ipt_entry *legacy_entry_at(
    const struct legacy_table *table, unsigned offset);
struct xt_entry_target *legacy_target_of(struct ipt_entry *entry);
/*
 * Returns the field that says which verdict an entry has or where it jumps.
 * Returns NULL if the entry has neither, but a target such as MASQUERADE.
 */
int *legacy_verdict_of(struct ipt_entry *entry);
/* Returns the name of the chain that begins with this entry, or NULL. */
const char *legacy_chain_begun_by(struct ipt_entry *entry);
struct legacy_rule *legacy_find_rule(
    const struct legacy_table *table, unsigned offset);
/*
 * Returns true if the rule jumps to a chain. A rule without a target also
 * contains a jump, but only to the next rule, so it does not count.
 */
bool legacy_is_jump(
    const struct legacy_table *table, struct ipt_entry *entry, unsigned offset);
bool legacy_drops_by_default(const struct legacy_table *table, unsigned hook);
/* Returns false with errno if the kernel refuses. */
bool legacy_read_table(struct legacy_table *table, const char *name);
/* Fills table->rules. Returns false with errno if the table is malformed. */
bool legacy_list_rules(struct legacy_table *table);

#endif
