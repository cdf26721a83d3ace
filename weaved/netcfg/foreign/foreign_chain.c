/* Lists other programs' chains, and looks for known rules in one of them. */
#include <string.h>

#include "weaved/netcfg/foreign/foreign_chain.h"
#include "weaved/netcfg/foreign/foreign_rules.h"
#include "weaved/netcfg/nft/nft.h"

bool
foreign_chain_is_shell_safe(const char *name)
{
	static const char letters[] = "abcdefghijklmnopqrstuvwxyz"
				      "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-";

	return name[0] != '-' && name[strspn(name, letters)] == '\0';
}

bool
foreign_chain_is_weave(const char *name)
{
	return strncmp(name, "WEAVE", 5) == 0 &&
	    (name[5] == '\0' || name[5] == '-') &&
	    foreign_chain_is_shell_safe(name);
}

static bool
starts_with(const char *text, const char *prefix)
{
	return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* Returns true for a forward or input chain of a family that pods use. */
static bool
sees_pods(const struct foreign_chain *chain, const struct foreign_needs *needs)
{
	if (chain->hook != NF_INET_FORWARD && chain->hook != NF_INET_LOCAL_IN)
		return false;
	if (chain->family == NFPROTO_IPV6)
		return needs->ipv6;
	return chain->family == NFPROTO_IPV4 || chain->family == NFPROTO_INET;
}

void
foreign_chain_collect(const struct nlmsghdr *hdr, void *arg)
{
	struct foreign_hooks *hooks = arg;
	struct foreign_chain chain;

	if (foreign_chain_parse(hdr, &chain) &&
	    !starts_with(chain.table, "weaved-") &&
	    sees_pods(&chain, hooks->needs) && hooks->n < HOOKS_MAX)
		hooks->chains[hooks->n++] = chain;
}

/*
 * Returns true if the rule sends the bridge's packets to a firewalld zone. The
 * chain of a zone is called filter_FWD_ZONE, or filter_FWDI_ZONE before version
 * 1.0 of firewalld. The rule for the default zone is the last.
 */
static bool
selects_zone(const struct foreign_rule *rule)
{
	if (!starts_with(rule->target, "filter_FWD") ||
	    starts_with(rule->target, "filter_FWD_policy_"))
		return false;
	return rule->in == LINK_BRIDGE || (rule->in == LINK_ANY && !rule->more);
}

/* Adds what one rule does to the struct foreign_scan. */
static void
scan_rule(const struct nlmsghdr *hdr, void *arg)
{
	struct foreign_scan *scan = arg;
	struct foreign_rule rule;

	if (!foreign_rule_parse(hdr, scan->bridge, &rule))
		return;
	scan->to_weave |= foreign_chain_is_weave(rule.target);
	if (rule.verdict == VERDICT_ACCEPT && !rule.more) {
		if (rule.in == LINK_BRIDGE && rule.out == LINK_ANY)
			scan->from |= !rule.state;
		if (rule.in == LINK_ANY && rule.out == LINK_BRIDGE) {
			scan->to |= !rule.state;
			scan->replies |= !rule.state || rule.replies;
			scan->published |= !rule.state || rule.redirected;
		}
	}
	scan->source_zone |= rule.origin;
	if (scan->zone[0] == '\0' && selects_zone(&rule)) {
		memcpy(scan->zone, rule.target, sizeof(scan->zone));
		scan->own_zone = rule.in == LINK_BRIDGE;
	}
}

bool
foreign_chain_scan(struct foreign_scan *result, const char *bridge,
    uint8_t family, const char *table, const char *chain)
{
	*result = (struct foreign_scan){bridge};
	return nft_dump(
	    NFT_MSG_GETRULE, family, table, chain, scan_rule, result);
}
