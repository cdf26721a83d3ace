/* Deletes the rules that Weave Net has left in nftables. */
#include <string.h>

#include "common/log.h"
#include "weaved/netcfg/foreign/foreign_chain.h"
#include "weaved/netcfg/foreign/weave_rules.h"
#include "weaved/netcfg/nft/nft.h"

/* The removal of Weave Net's rules from one table. */
struct removal {
	struct nft_batch batch;
	const char *table, *bridge;
	bool all; /* see weave_rules_remove() */
	bool found; /* the batch removes something */
	/* what visit_weave_chain() does: flush or delete */
	void (*each_chain)(struct nft_batch *, const char *);
};

/*
 * Returns true if the rule must be deleted by itself. Rules inside Weave Net's
 * chains go with their chain.
 */
static bool
must_remove(const struct foreign_rule *rule, bool all)
{
	bool forward = strcmp(rule->chain, "FORWARD") == 0;

	if (foreign_chain_is_weave(rule->chain))
		return false;
	if (foreign_chain_is_weave(rule->target))
		return true;
	if (all)
		return (forward || strcmp(rule->chain, "INPUT") == 0) &&
		    (rule->in == LINK_BRIDGE || rule->out == LINK_BRIDGE);
	/* Weave Net logs and drops what its chains did not accept. */
	return forward && rule->in == LINK_ANY && rule->out == LINK_BRIDGE &&
	    (rule->nflog ||
		(rule->verdict == VERDICT_DROP && !rule->state && !rule->more));
}

static void
remove_rule(const struct nlmsghdr *hdr, void *arg)
{
	struct removal *removal = arg;
	struct foreign_rule rule;

	if (foreign_rule_parse(hdr, removal->bridge, &rule) &&
	    must_remove(&rule, removal->all)) {
		nft_delete_rule(&removal->batch, rule.chain, rule.handle);
		removal->found = true;
	}
}

static void
visit_weave_chain(const struct nlmsghdr *hdr, void *arg)
{
	struct removal *removal = arg;
	struct foreign_chain chain;

	if (foreign_chain_parse(hdr, &chain) &&
	    strcmp(chain.table, removal->table) == 0 &&
	    foreign_chain_is_weave(chain.name)) {
		removal->each_chain(&removal->batch, chain.name);
		removal->found = true;
	}
}

/*
 * Empties Weave Net's chains, deletes the rules that jump to them, and only
 * then the chains, as the kernel demands. Returns true if it removed any.
 */
static bool
remove_from_table(
    uint8_t family, const char *table, const char *bridge, bool all)
{
	struct removal removal = {.table = table, .bridge = bridge, .all = all};
	char text[CAUSE_TEXT_MAX];
	struct reason why;

	nft_begin(&removal.batch, family, table);
	removal.each_chain = nft_flush_chain;
	nft_dump(
	    NFT_MSG_GETCHAIN, family, NULL, NULL, visit_weave_chain, &removal);
	if (removal.found || all) {
		nft_dump(NFT_MSG_GETRULE, family, table, NULL, remove_rule,
		    &removal);
		removal.each_chain = nft_delete_chain;
		nft_dump(NFT_MSG_GETCHAIN, family, NULL, NULL,
		    visit_weave_chain, &removal);
	}
	if (!nft_commit(&removal.batch, &why)) {
		log_warn(
		    "cannot remove the rules of Weave Net from table %s: %s",
		    table, reason_text(&why, text));
		return false;
	}
	if (removal.found)
		log_info("removed the rules of Weave Net from table %s %s",
		    family == NFPROTO_IPV4 ? "ip" : "ip6", table);
	return removal.found;
}

bool
weave_rules_remove(const char *bridge, bool all)
{
	static const char *const tables[] = {"filter", "nat", "mangle"};
	bool removed = false;

	for (size_t i = 0; i < sizeof(tables) / sizeof(tables[0]); i++)
		removed |=
		    remove_from_table(NFPROTO_IPV4, tables[i], bridge, all);
	if (all)
		removed |=
		    remove_from_table(NFPROTO_IPV6, "filter", bridge, all);
	return removed;
}
