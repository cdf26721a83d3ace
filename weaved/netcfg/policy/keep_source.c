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

#include "weaved/netcfg/nft/host_sets.h"
#include "weaved/netcfg/nft/tables.h"
#include "weaved/netcfg/policy/keep_source.h"
#include "weaved/privsep/child.h"

#define FROM_POD "0x8" /* conntrack label; the scope has the next bit */
#define WITHOUT_MASQUERADE "0xffffbfff" /* all but kube-proxy's default bit */
#define PRIORITY_BEFORE_DNAT (-110)
#define PRIORITY_BEFORE_SNAT 97
#define RECENT_CLIENTS_MAX 4096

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
	    "%s ct label set " FROM_POD,
	    bridge, ip, net, ip, net, host_match[ipv6].not_to);
	nft_add_rule(batch, "after",
	    "ct state new ct label & " FROM_POD " != 0 %s daddr %s "
	    "update @%s { %s saddr . %s saddr timeout 10s } "
	    "%s saddr . %s daddr != @%s meta mark set meta mark & " WITHOUT_MASQUERADE,
	    ip, net, set, ip, ip, ip, ip, set);
}

static void
write_table(void)
{
	const struct settings *set = child_settings();
	struct ipnet pods[2];
	const size_t n = ip6map_expand(&set->ip6map, set->ipalloc_range.addr,
	    set->ipalloc_range.len, pods);
	struct nft_batch batch;

	table_begin_new(&batch, TABLE_SERVICE_CLIENTS);
	host_sets_add(&batch);
	nft_add_hook(&batch, "before", "filter", NF_INET_PRE_ROUTING,
	    PRIORITY_BEFORE_DNAT);
	nft_add_hook(&batch, "after", "filter", NF_INET_POST_ROUTING,
	    PRIORITY_BEFORE_SNAT);
	for (size_t i = 0; i < n; i++)
		write_family(&batch, set->bridge, pods[i]);
	table_commit(&batch, TABLE_SERVICE_CLIENTS);
}

void
keep_source_set(bool wanted)
{
	if (!wanted || !settings_want_policies(child_settings())) {
		table_remove(TABLE_SERVICE_CLIENTS);
		return;
	}
	table_keep(TABLE_SERVICE_CLIENTS, write_table);
	write_table();
}

void
keep_source_inherit(void)
{
	if (table_exists(TABLE_SERVICE_CLIENTS))
		table_keep(TABLE_SERVICE_CLIENTS, write_table);
}
