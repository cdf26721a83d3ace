/*
 * Warns of other programs' nftables chains that drop the pods' packets.
 *
 * * Rules are read in two ways. A "scan" (foreign_chain.h) looks for known
 * rules in one chain. A "walk" (foreign_walk.h) follows pods' packets from a
 * "hook", which here means a base chain at the forward or input hook, through
 * its jumps.
 *
 * A walk cannot evaluate tests of addresses. It assumes that pods pass them,
 * unless listing.blocked is set; see walk_rule().
 */
#include <string.h>

#include "weaved/netcfg/foreign/foreign_advice.h"
#include "weaved/netcfg/foreign/foreign_chain.h"
#include "weaved/netcfg/foreign/foreign_rules.h"
#include "weaved/netcfg/nft/nft.h"

/* The DNS queries of containers that are only in the mesh arrive here. */
#define DOCKER_BRIDGE "docker_gwbridge"

/* Where foreign_walk() gets its rules from. */
struct listing {
	const struct foreign_chain *hook;
	const char *bridge;
	/*
	 * The health check has lost probes at this hook, so assume that pods
	 * fail any test of their source or destination address.
	 */
	bool blocked;
	struct foreign_walk *walk;
};

static foreign_lister list_chain;

/* Returns true if the health check has lost probes at this hook. */
static bool
lost_probes(const struct foreign_needs *needs, uint32_t hook)
{
	return (needs->blocked & 1u << hook) != 0;
}

/* Returns true if a command for the operator's shell may name the chain. */
static bool
has_safe_names(const struct foreign_chain *chain)
{
	return foreign_chain_is_shell_safe(chain->table) &&
	    foreign_chain_is_shell_safe(chain->name);
}

/* Returns true if the chain drops what its rules have not accepted. */
static bool
drops_others(const struct foreign_chain *chain, unsigned passes)
{
	return chain->drops || (passes & PASSES_DROPS_OTHERS) != 0;
}

/*
 * Returns the program with which the operator should change the chain: ufw, a
 * variant of iptables(8) for its forward chains, or NULL for nft(8).
 */
static const char *
program_for(const struct foreign_chain *chain)
{
	const bool forward = chain->hook == NF_INET_FORWARD;
	const bool ipv4 = chain->family == NFPROTO_IPV4;
	struct foreign_hooks none = {&(struct foreign_needs){0}};

	if (chain->family == NFPROTO_INET ||
	    strcmp(chain->name, forward ? "FORWARD" : "INPUT") != 0)
		return NULL;
	/* Only the existence of this chain matters: it shows that ufw runs. */
	if (nft_get_chain(chain->family, chain->table,
		ipv4 ? FOREIGN_UFW_CHAIN : "ufw6-user-input",
		foreign_chain_collect, &none))
		return FOREIGN_UFW;
	if (!forward ||
	    (strcmp(chain->table, "filter") != 0 &&
		strcmp(chain->table, "mangle") != 0 &&
		strcmp(chain->table, "security") != 0))
		return NULL;
	return ipv4 ? "iptables-nft" : "ip6tables-nft";
}

/*
 * Returns true if an input chain with these PASSES_ bits lacks something that
 * pods need. Outside Kubernetes they need only their host's name server, and
 * the health check knows whether that answers.
 */
static bool
needs_input(const struct foreign_needs *needs,
    const struct foreign_chain *chain, unsigned passes)
{
	return needs->inbound ||
	    (lost_probes(needs, NF_INET_LOCAL_IN) &&
		chain->family != NFPROTO_IPV6 && (passes & PASSES_DNS) == 0);
}

/*
 * Sets found[FOREIGN_DROP] for a forward chain, or found[FOREIGN_INPUT] for an
 * input chain, if the chain drops by default or by a rule and does not accept
 * all that is needed. An earlier warning of that kind stays.
 *
 * No rule in our own table can help: a packet that one table drops is lost,
 * even if another accepts it. Operators paste the command into a shell, so
 * there is no warning about a chain whose names a shell would interpret.
 */
void
foreign_rules_warn(const struct foreign_needs *needs,
    const struct foreign_chain *chain, unsigned passes, const char *program,
    struct reason found[FOREIGN_KINDS])
{
	const bool forward = chain->hook == NF_INET_FORWARD;
	const unsigned needed = (forward ? PASSES_BRIDGED : 0) |
	    (needs->exposed ? PASSES_OUTWARD : 0);
	struct reason *warning = &found[forward ? FOREIGN_DROP : FOREIGN_INPUT];

	if (!drops_others(chain, passes) || (passes & needed) == needed)
		return;
	if (!forward && !needs_input(needs, chain, passes))
		return;
	if (warning->cause != CAUSE_NONE || !has_safe_names(chain))
		return;
	if (forward)
		foreign_advise_forward(needs, chain, passes, program, warning);
	else
		foreign_advise_input(needs, chain, program, warning);
}

/*
 * Warns if firewalld rejects packets from the bridge. Returns true if it has
 * found a zone dispatch chain of firewalld 0, 1 or 2, with or without a
 * warning.
 *
 * firewalld rejects them if the bridge was not added to a zone, and the default
 * zone is not "trusted". A zone for some sources may be that of the pods, so
 * the health check decides then; without the check, there is only a note.
 */
static bool
detect_firewalld(
    const struct foreign_needs *needs, struct reason found[FOREIGN_KINDS])
{
	static const char *const chains[] = {"filter_FORWARD_ZONES",
	    "filter_FORWARD_IN_ZONES", "filter_FORWARD_POLICIES"};
	const bool blocked = lost_probes(needs, NF_INET_FORWARD);
	const char *bridge = needs->bridge;
	struct foreign_scan has;

	for (size_t i = 0; i < sizeof(chains) / sizeof(chains[0]); i++) {
		foreign_chain_scan(
		    &has, bridge, NFPROTO_INET, "firewalld", chains[i]);
		if (has.zone[0] == '\0')
			continue;
		if (has.own_zone ||
		    strcmp(strrchr(has.zone, '_'), "_trusted") == 0)
			return true;
		if (!has.source_zone || blocked)
			reason_set(&found[FOREIGN_DROP], CAUSE_FIREWALLD,
			    bridge, bridge);
		else if (!needs->checked)
			reason_set(&found[FOREIGN_MAY_DROP],
			    CAUSE_CHAIN_MAY_DROP, chains[i], "firewalld");
		return true;
	}
	return false;
}

/*
 * Warns of rules that still jump to Weave Net's chains. The commands delete
 * what must_remove() would: these jumps, and Weave Net's final log and drop.
 */
static void
detect_weave(const char *bridge, struct reason found[FOREIGN_KINDS])
{
	struct foreign_scan forward, input, nat;

	foreign_chain_scan(&forward, bridge, NFPROTO_IPV4, "filter", "FORWARD");
	foreign_chain_scan(&input, bridge, NFPROTO_IPV4, "filter", "INPUT");
	foreign_chain_scan(&nat, bridge, NFPROTO_IPV4, "nat", "POSTROUTING");
	if (forward.to_weave || input.to_weave)
		reason_set(&found[FOREIGN_WEAVE_FILTER], CAUSE_WEAVE_FILTER,
		    "iptables -S | sed -nE '/-j WEAVE(-|$)|^-A FORWARD -o weave "
		    "(-j DROP|.*-j NFLOG)/{s/\\\\//g;s/^-A/-D/p}' | xargs -rL1 iptables");
	if (nat.to_weave)
		reason_set(&found[FOREIGN_WEAVE_NAT], CAUSE_WEAVE_NAT,
		    "iptables -t nat -S | sed -nE '/-j WEAVE(-|$)/s/^-A/-D/p' | "
		    "xargs -rL1 iptables -t nat");
}

/*
 * Lists the hooks that foreign_chain_collect() keeps. kube-proxy has tens of
 * thousands of chains, but few with a hook. So all are listed only if such a
 * chain is new or has changed. Otherwise it is enough to check that the known
 * ones still exist.
 */
static void
find_hooks(struct foreign_hooks *hooks)
{
	static struct foreign_hooks known;
	static bool complete;
	const bool unchanged = nft_hooks_unchanged();

	if (unchanged && complete)
		for (size_t i = 0; i < known.n; i++)
			nft_get_chain(known.chains[i].family,
			    known.chains[i].table, known.chains[i].name,
			    foreign_chain_collect, hooks);
	else {
		complete = nft_dump(NFT_MSG_GETCHAIN, NFPROTO_UNSPEC, NULL,
		    NULL, foreign_chain_collect, hooks);
		known = *hooks;
	}
}

/*
 * Pods may pass a test of the origin, unless probes were lost. Even then they
 * may reach this host at ports that the probes did not try.
 */
static bool
may_pass_origin(const struct listing *listing, const struct foreign_rule *rule)
{
	return !listing->blocked ||
	    (rule->ports && listing->hook->hook == NF_INET_LOCAL_IN);
}

/* A test of the destination may be meant for packets between pods. */
static bool
may_match_between_pods(
    const struct listing *listing, const struct foreign_rule *rule)
{
	if (listing->blocked || listing->hook->hook != NF_INET_FORWARD)
		return false;
	return rule->destination && rule->in == LINK_ANY &&
	    rule->out == LINK_ANY;
}

/*
 * Passes a rule to the walk. If pods may pass its test of an address, first
 * sets its input to LINK_UNKNOWN, which the walk treats as the bridge.
 */
static void
walk_rule(const struct nlmsghdr *hdr, void *arg)
{
	const struct listing *listing = arg;
	struct foreign_rule rule;

	if (!foreign_rule_parse(hdr, listing->bridge, &rule))
		return;
	if (rule.origin && rule.in == LINK_ANY &&
	    may_pass_origin(listing, &rule))
		rule.in = LINK_UNKNOWN;
	else if (may_match_between_pods(listing, &rule)) {
		rule.in = LINK_UNKNOWN;
		rule.out = LINK_BRIDGE;
	}
	foreign_walk_rule(listing->walk, &rule);
}

/* Implements foreign_lister; "table" is a struct listing. */
static void
list_chain(const void *table, const char *chain, struct foreign_walk *walk)
{
	struct listing listing = *(const struct listing *)table;

	listing.walk = walk;
	nft_dump(NFT_MSG_GETRULE, listing.hook->family, listing.hook->table,
	    chain, walk_rule, &listing);
}

static bool
drops_dns_from(const struct foreign_chain *chain, const char *bridge)
{
	const struct listing listing = {chain, bridge, true};
	const unsigned passes = foreign_walk(list_chain, &listing, chain->name);

	return drops_others(chain, passes) &&
	    (passes & (PASSES_OUTWARD | PASSES_DNS)) == 0;
}

/* Warns if this input chain drops the queries of Docker's containers. */
static void
check_docker_dns(const struct foreign_needs *needs,
    const struct foreign_chain *chain, struct reason *warning)
{
	if (!has_safe_names(chain))
		return;
	if (drops_dns_from(chain, DOCKER_BRIDGE) ||
	    (needs->docker_network[0] != '\0' &&
		drops_dns_from(chain, needs->docker_network)))
		foreign_advise_docker_dns(
		    needs, chain, program_for(chain), warning);
}

/*
 * Sets *note if the chain deserves a warning when pods fail its tests of
 * addresses. Only the health check could show whether pods fail these tests.
 */
static void
note_if_uncertain(const struct foreign_needs *needs,
    const struct foreign_chain *chain, struct reason *note)
{
	const struct listing listing = {chain, needs->bridge, true};
	struct reason found_if_blocked[FOREIGN_KINDS] = {0};

	foreign_rules_warn(needs, chain,
	    foreign_walk(list_chain, &listing, chain->name), NULL,
	    found_if_blocked);
	if (found_if_blocked[FOREIGN_DROP].cause != CAUSE_NONE ||
	    found_if_blocked[FOREIGN_INPUT].cause != CAUSE_NONE)
		reason_set(note, CAUSE_CHAIN_MAY_DROP,
		    DETAIL("%.64s", chain->name),
		    DETAIL("%.64s", chain->table));
}

void
foreign_rules_scan(
    const struct foreign_needs *needs, struct reason found[FOREIGN_KINDS])
{
	struct foreign_hooks hooks = {needs};
	bool has_zones;

	memset(found, 0, FOREIGN_KINDS * sizeof(found[0]));
	has_zones = detect_firewalld(needs, found);
	find_hooks(&hooks);
	for (size_t i = 0; i < hooks.n; i++) {
		const struct foreign_chain *chain = &hooks.chains[i];
		const struct listing listing = {
		    chain, needs->bridge, lost_probes(needs, chain->hook)};

		/* firewalld has the second table only while it reloads. */
		if ((has_zones && strcmp(chain->table, "firewalld") == 0) ||
		    strcmp(chain->table, "firewalld_policy_drop") == 0)
			continue;
		foreign_rules_warn(needs, chain,
		    foreign_walk(list_chain, &listing, chain->name),
		    program_for(chain), found);
		if (!needs->checked &&
		    found[FOREIGN_DROP].cause == CAUSE_NONE &&
		    found[FOREIGN_INPUT].cause == CAUSE_NONE)
			note_if_uncertain(
			    needs, chain, &found[FOREIGN_MAY_DROP]);
		if (needs->docker_dns && chain->hook == NF_INET_LOCAL_IN &&
		    chain->family != NFPROTO_IPV6)
			check_docker_dns(needs, chain, &found[FOREIGN_DNS]);
	}
	detect_weave(needs->bridge, found);
}
