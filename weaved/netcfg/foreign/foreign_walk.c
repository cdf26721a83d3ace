/*
 * Estimates what a chain does with packets from the bridge, in two steps:
 *
 *  1. foreign_walk_rule() gets each rule in order. It adds what is accepted
 *     to walk->passes, and notes jumps. A verdict without conditions ends the
 *     chain.
 *  2. follow() then walks the chains of these jumps, and adds their bits. If a
 *     jump that all packets take leads to a final drop, only the rules before
 *     that jump count. Drops behind other jumps are ignored.
 */
#include <string.h>

#include "weaved/netcfg/foreign/foreign_walk.h"

/* Further jumps are not followed. ufw makes about ten. */
#define JUMPS_MAX 32 /* jumps from one chain */
#define CHAINS_MAX 64 /* chains from one hook */

/*
 * One chain. Its jumps are followed afterwards, because the kernel lists only
 * one chain at a time.
 */
struct foreign_walk {
	bool from_bridge; /* the jump to this chain has tested for the bridge */
	bool ended; /* no packet gets to the next rule */
	bool returns; /* some packets may have left the chain */
	unsigned passes;
	struct jump {
		char chain[FOREIGN_NAME_MAX];
		bool from_bridge;
		bool always; /* all packets that were not accepted take it */
		unsigned before; /* what the earlier rules accept */
	} jumps[JUMPS_MAX];
	size_t njumps;
};

/*
 * Returns the PASSES_ bits that an accepting rule gives. A rule for packets
 * from the bridge counts even if it has further conditions, because its author
 * has then decided what pods may do. So does a rule that may match them,
 * because a warning must not rest on a guess; the health check notices if that
 * chain drops them after all.
 */
static unsigned
accepted(const struct foreign_rule *rule, bool from_bridge)
{
	static const unsigned by_output[] = {
	    [LINK_ANY] = PASSES_BRIDGED | PASSES_OUTWARD,
	    [LINK_BRIDGE] = PASSES_BRIDGED,
	    [LINK_NOT_BRIDGE] = PASSES_OUTWARD,
	    [LINK_OTHER] = PASSES_OUTWARD,
	    [LINK_UNKNOWN] = PASSES_BRIDGED | PASSES_OUTWARD};

	return from_bridge ||
		(rule->out != LINK_OTHER && !rule->state && !rule->more)
	    ? by_output[rule->out]
	    : 0;
}

/*
 * Many chains end in one such rule for each protocol. Drops do not count,
 * because most chains begin with one for invalid packets.
 */
static bool
rejects_broadly(const struct foreign_rule *rule)
{
	return rule->verdict == VERDICT_REJECT && rule->in == LINK_ANY &&
	    rule->out == LINK_ANY && !rule->origin && !rule->destination &&
	    !rule->ports;
}

void
foreign_walk_rule(struct foreign_walk *walk, const struct foreign_rule *rule)
{
	const bool from_bridge = walk->from_bridge || rule->in == LINK_BRIDGE ||
	    rule->in == LINK_UNKNOWN;
	const bool always = rule->in == LINK_ANY && rule->out == LINK_ANY &&
	    !rule->state && !rule->more;
	struct jump *jump;

	if (walk->ended || rule->in == LINK_NOT_BRIDGE ||
	    rule->in == LINK_OTHER)
		return;
	switch (rule->verdict) {
	case VERDICT_ACCEPT:
		walk->passes |=
		    accepted(rule, from_bridge) | (rule->dns ? PASSES_DNS : 0);
		break;
	case VERDICT_DROP:
	case VERDICT_REJECT:
		if (always && !walk->returns)
			walk->passes |= PASSES_DROPS_OTHERS;
		else if (!always && rejects_broadly(rule))
			walk->passes |= PASSES_REJECTS_BROADLY;
		break;
	case VERDICT_RETURN:
		walk->returns |= !rule->state;
		break;
	case VERDICT_JUMP:
		if (!(always || from_bridge) || walk->njumps == JUMPS_MAX)
			return;
		jump = &walk->jumps[walk->njumps++];
		*jump = (struct jump){.from_bridge = from_bridge,
		    .always = always && !walk->returns,
		    .before = walk->passes};
		strlcpy(jump->chain, rule->target, sizeof(jump->chain));
		return;
	case VERDICT_OTHER:
		if (rule->by_map && from_bridge)
			walk->passes |= accepted(rule, true);
		return;
	}
	walk->ended = always;
}

/* Returns the PASSES_ bits of a chain and of those that it jumps to. */
static unsigned
follow(foreign_lister *list, const void *table, const char *chain,
    bool from_bridge, size_t *chains)
{
	struct foreign_walk walk = {from_bridge};
	unsigned below = 0;

	if (++*chains > CHAINS_MAX)
		return 0;
	list(table, chain, &walk);
	for (size_t i = 0; i < walk.njumps; i++) {
		const struct jump *jump = &walk.jumps[i];

		below |=
		    follow(list, table, jump->chain, jump->from_bridge, chains);
		if (jump->always && (below & PASSES_DROPS_OTHERS))
			return jump->before | below;
		below &= ~(unsigned)PASSES_DROPS_OTHERS;
	}
	return walk.passes | below;
}

unsigned
foreign_walk(foreign_lister *list, const void *table, const char *chain)
{
	size_t chains = 0;

	return follow(list, table, chain, false, &chains);
}
