/* Appends rules for the pods' packets to iptables' chain FORWARD. */
#include "common/log.h"
#include "weaved/netcfg/foreign/foreign_chain.h"
#include "weaved/netcfg/foreign/foreign_rules.h"
#include "weaved/netcfg/nft/nft.h"

/*
 * Appends the missing accept rules to a chain FORWARD that drops by default.
 *
 * The rules are at the end of the chain, so that they accept only packets that
 * its other rules have not dropped. iptables-nft must be able to read them;
 * otherwise it would refuse to work on the whole table. An operator who
 * redirects a port to a pod wants the pod to be reached, so such connections
 * are accepted, as Docker does for its own containers.
 */
static void
add_accept_rules(const struct foreign_needs *needs, uint8_t family)
{
	struct foreign_hooks hooks = {needs};
	char text[CAUSE_TEXT_MAX];
	struct nft_batch batch;
	struct foreign_scan has;
	struct reason why;
	bool add_to, add_replies, add_published;

	nft_get_chain(
	    family, "filter", "FORWARD", foreign_chain_collect, &hooks);
	if (hooks.n == 0 || !hooks.chains[0].drops ||
	    !foreign_chain_scan(
		&has, needs->bridge, family, "filter", "FORWARD"))
		return;
	add_to = needs->inbound && !has.to;
	add_replies = !needs->inbound && needs->exposed && !has.replies;
	add_published = !needs->inbound && needs->exposed && !has.published;
	if (has.from && !add_to && !add_replies && !add_published)
		return;
	nft_begin(&batch, family, "filter");
	if (!has.from)
		nft_add_rule(&batch, "FORWARD", "iifname \"%s\" counter accept",
		    needs->bridge);
	if (add_to || add_replies)
		nft_add_rule(&batch, "FORWARD",
		    "oifname \"%s\" %s counter accept", needs->bridge,
		    add_to ? "" : "xt ct state established,related");
	if (add_published)
		nft_add_rule(&batch, "FORWARD",
		    "oifname \"%s\" xt ct status dnat counter accept",
		    needs->bridge);
	if (nft_commit(&batch, &why))
		log_info("iptables drops forwarded packets; added rules to its "
			 "chain FORWARD that accept those of pods");
	else
		log_rarely(LOGLEVEL_WARNING, "%s", reason_text(&why, text));
}

void
foreign_rules_accept(const struct foreign_needs *needs)
{
	add_accept_rules(needs, NFPROTO_IPV4);
	if (needs->ipv6)
		add_accept_rules(needs, NFPROTO_IPV6);
}
