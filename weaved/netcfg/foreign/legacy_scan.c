/* Converts the rules of iptables-legacy's FORWARD for foreign_walk(). */
#include <sys/socket.h>

#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "weaved/netcfg/foreign/legacy.h"
#include "weaved/netcfg/foreign/legacy_table.h"

static foreign_lister list_chain;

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
describe_rule(const struct legacy_table *table, unsigned offset,
    struct foreign_rule *rule)
{
	struct ipt_entry *entry = legacy_entry_at(table, offset);
	const struct xt_entry_match *match = (const void *)entry->elems;
	const size_t matches = entry->target_offset - sizeof(*entry);
	const struct ipt_ip *ip = &entry->ip;
	const int *verdict = legacy_verdict_of(entry);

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
		if (strcmp(legacy_target_of(entry)->u.user.name, "REJECT") == 0)
			rule->verdict = VERDICT_REJECT;
	} else if (*verdict == STORED_ACCEPT)
		rule->verdict = VERDICT_ACCEPT;
	else if (*verdict == STORED_DROP)
		rule->verdict = VERDICT_DROP;
	else if (*verdict == XT_RETURN)
		rule->verdict = VERDICT_RETURN;
	else if (legacy_is_jump(table, entry, offset)) {
		rule->verdict = VERDICT_JUMP;
		snprintf(rule->target, sizeof(rule->target), "%d", *verdict);
	}
}

/* A chain ends at its policy, or where the next one begins. */
static void
list_chain(const void *arg, const char *chain, struct foreign_walk *walk)
{
	const struct legacy_table *table = arg;
	const struct legacy_rule *at = legacy_find_rule(table,
	    strcmp(chain, "FORWARD") == 0
		? table->info.hook_entry[NF_INET_FORWARD]
		: (unsigned)strtoul(chain, NULL, 10));
	struct foreign_rule rule;

	for (; at != NULL && at < table->rules + table->nrules; at++) {
		if (at->offset == table->info.underflow[NF_INET_FORWARD] ||
		    legacy_chain_begun_by(legacy_entry_at(table, at->offset)) !=
			NULL)
			break;
		describe_rule(table, at->offset, &rule);
		foreign_walk_rule(walk, &rule);
	}
}

static bool
has_chain(const struct legacy_table *table, const char *wanted)
{
	for (size_t i = 0; i < table->nrules; i++) {
		const char *name = legacy_chain_begun_by(
		    legacy_entry_at(table, table->rules[i].offset));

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
	struct legacy_table table = {.bridge = needs->bridge};

	if (!legacy.has[LEGACY_FILTER] || legacy.socket == -1)
		return false;
	if (legacy_read_table(&table, chain.table) &&
	    legacy_list_rules(&table)) {
		chain.drops = legacy_drops_by_default(&table, NF_INET_FORWARD);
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
