/*
 * kube-proxy masquerades every client of a Service that is outside its
 * --cluster-cidr. If our pods are, policies at the server would see a node, and
 * refuse allowed clients. So this table removes kube-proxy's mark from a pod's
 * connection to another pod. That does not help in its mode IPVS, which sets
 * the mark later.
 *
 * The table outlives the daemon, as the policies do.
 */
#include <sys/socket.h>

#include <stdio.h>

#include "common/log.h"
#include "weaved/netcfg/nft/nft.h"
#include "weaved/netcfg/policy/keep_source.h"
#include "weaved/privsep/child.h"

#define FROM_POD "0x8" /* conntrack label; the scope has the next bit */
#define WITHOUT_MASQUERADE "0xffffbfff" /* all but kube-proxy's default bit */
#define PRIORITY_BEFORE_DNAT (-110)
#define PRIORITY_BEFORE_SNAT 97
#define RECENT_CLIENTS_MAX 4096

static bool is_on;

/*
 * A pod of another node can reach a NodePort here, and its replies must come
 * back this way. So must those of a pod that reaches itself; the set compares
 * the two addresses.
 */
static void
write_family(struct nft_batch *batch, const char *bridge, struct ipnet pods)
{
	const bool ipv6 = pods.family == AF_INET6;
	const char *ip = ipv6 ? "ip6" : "ip", *set = ipv6 ? "self6" : "self";
	char net[IPNET_STRLEN];

	ipnet_clear_host_bits(&pods);
	ipnet_format(&pods, net);
	nft_add_set(batch, set,
	    ipv6 ? "ipv6_addr . ipv6_addr" : "ipv4_addr . ipv4_addr",
	    NFT_SET_TIMEOUT | NFT_SET_EVAL, RECENT_CLIENTS_MAX);
	nft_add_rule(batch, "before",
	    "ct state new iifname \"%s\" %s saddr %s %s daddr != %s "
	    "fib daddr type != local ct label set " FROM_POD,
	    bridge, ip, net, ip, net);
	nft_add_rule(batch, "after",
	    "ct state new ct label & " FROM_POD " != 0 %s daddr %s "
	    "update @%s { %s saddr . %s saddr timeout 10s } "
	    "%s saddr . %s daddr != @%s meta mark set meta mark & " WITHOUT_MASQUERADE,
	    ip, net, set, ip, ip, ip, ip, set);
}

static void
write_table(struct nft_batch *batch, const struct settings *set)
{
	struct ipnet pods[2];
	const size_t n = ip6map_expand(&set->ip6map, set->ipalloc_range.addr,
	    set->ipalloc_range.len, pods);

	nft_replace_table(batch);
	nft_add_hook(batch, "before", "filter", NF_INET_PRE_ROUTING,
	    PRIORITY_BEFORE_DNAT);
	nft_add_hook(batch, "after", "filter", NF_INET_POST_ROUTING,
	    PRIORITY_BEFORE_SNAT);
	for (size_t i = 0; i < n; i++)
		write_family(batch, set->bridge, pods[i]);
}

void
keep_source_set(bool wanted)
{
	const struct settings *set = child_settings();
	char table[NFT_TABLE_MAXNAMELEN], text[CAUSE_TEXT_MAX];
	struct nft_batch batch;
	struct reason why;

	is_on = wanted && settings_want_policies(set);
	snprintf(
	    table, sizeof(table), "weaved-%s-service-clients", set->bridge);
	if (!is_on && !nft_has_chain(NFPROTO_INET, table, "before"))
		return;
	nft_begin(&batch, NFPROTO_INET, table);
	if (is_on)
		write_table(&batch, set);
	else
		nft_remove_table(&batch);
	if (!nft_commit(&batch, &why))
		log_warn(
		    "network policies may refuse allowed clients of Services: %s",
		    reason_text(&why, text));
}

void
keep_source_restore(void)
{
	if (is_on)
		keep_source_set(true);
}
