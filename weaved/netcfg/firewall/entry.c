#include <sys/socket.h>

#include "common/finding.h"
#include "weaved/netcfg/firewall/entry.h"
#include "weaved/netcfg/firewall/recent.h"
#include "weaved/netcfg/links/links.h"

/*
 * A host without an address is not in the mesh. But its bridge has a link-local
 * address, and Linux takes packets for any of the host's addresses from there.
 */
static void
write_hidden(struct nft_batch *batch, const struct rules *rules, int priority)
{
	char dns[IPADDR_STRLEN];

	nft_add_hook(batch, "hidden", "filter", NF_INET_LOCAL_IN, priority);
	nft_add_rule(
	    batch, "hidden", "iifname != \"%s\" accept", rules->bridge);
	if (rules->dns.port != 0)
		nft_add_rule(batch, "hidden",
		    "%s daddr %s meta l4proto { tcp, udp } th dport %u accept",
		    ipaddr_is_ipv6(rules->dns.addr) ? "ip6" : "ip",
		    ipaddr_format(rules->dns.addr, dns), rules->dns.port);
	nft_add_rule(batch, "hidden", "counter drop");
	nft_add_rule(batch, "forward",
	    "iifname \"%s\" oifname != \"%s\" counter drop", rules->bridge,
	    rules->bridge);
	nft_add_rule(batch, "forward",
	    "iifname != \"%s\" oifname \"%s\" counter drop", rules->bridge,
	    rules->bridge);
}

/* Forwards only answers and published ports, and what the settings route. */
static void
write_closed(struct nft_batch *batch, const struct rules *rules)
{
	char net[IPNET_STRLEN];

	recent_write_drop(batch, "refuse_entry", "saddr");
	nft_add_rule(batch, "forward", "iifname \"%s\" accept", rules->bridge);
	nft_add_rule(
	    batch, "forward", "oifname != \"%s\" accept", rules->bridge);
	nft_add_rule(batch, "forward", "ct state established,related accept");
	nft_add_rule(batch, "forward", "ct status dnat accept");
	for (size_t i = 0; i < rules->nno_masq; i++)
		nft_add_rule(batch, "forward", "%s saddr %s accept",
		    rules->no_masq[i].family == AF_INET6 ? "ip6" : "ip",
		    ipnet_format(&rules->no_masq[i], net));
	if (!rules->masquerade6)
		nft_add_rule(batch, "forward", "meta nfproto ipv6 accept");
	nft_add_rule(batch, "forward", "ct state new goto refuse_entry");
	nft_add_rule(batch, "forward", "counter drop");
}

static bool
is_gateway(const struct rules *rules)
{
	for (size_t i = 0; i < rules->nexposed; i++)
		if (rules->exposed[i].mode != CTL_EXPOSE_CLOSED)
			return true;
	return false;
}

/* A node of Kubernetes forwards to pods, and network policies restrict that. */
bool
entry_is_restricted(const struct rules *rules)
{
	return !rules->kubernetes && !is_gateway(rules);
}

void
entry_write(struct nft_batch *batch, const struct rules *rules, int priority)
{
	if (!entry_is_restricted(rules))
		return;
	if (rules->nexposed == 0)
		write_hidden(batch, rules, priority);
	else
		write_closed(batch, rules);
}

static const char *
format_exposed(const struct ctl_expose *address, char text[IPNET_STRLEN])
{
	const struct ipnet net = ipnet_from_ipv4(address->addr, address->len);

	return ipnet_format(&net, text);
}

void
entry_check(const struct settings *set)
{
	static struct finding_slot slot;
	char client[IPNET_STRLEN], own[IPNET_STRLEN];
	size_t nexposed;
	const struct ctl_expose *exposed = links_exposed(&nexposed);
	struct ctl_expose by_hand;

	if (nexposed > 0 && recent_find("refuse_entry", client))
		finding_add(&slot,
		    REASON(
			ENTRY_REFUSED, client, format_exposed(exposed, own)));
	if (nexposed == 0 && !set->kubernetes && links_find_unexposed(&by_hand))
		finding_add(&slot,
		    REASON(NOT_FROM_EXPOSE, format_exposed(&by_hand, own)));
	finding_commit(&slot);
}
