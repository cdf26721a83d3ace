/*
 * The nftables table of encryption-scope. The set "nodes" has the addresses
 * that pods reach through the overlay, and "hosts" those that everything does.
 *
 *    prerouting   "arrive"    before DNAT: mark what came by the overlay,
 *                             and drop what should have
 *                 "forward"   after DNAT: on to "select"
 *    output       "output"    the same for this host's packets
 *                 "select"    mark unless exempt; replies go on to "replies"
 *    postrouting  "source"    before the masquerading of kube-proxy and ours
 *                 "leave"     drop marked packets that bypass the bridge
 */
#include <sys/socket.h>

#include "weaved/netcfg/scope/scope_internal.h"

#define TEXT(number) #number
#define NUMBER(macro) TEXT(macro)
#define MARKED "mark & " NUMBER(SCOPE_MARK) " != 0"
#define MARK_PACKET "meta mark set meta mark | " NUMBER(SCOPE_MARK)
#define MARK_CONNECTION "ct mark set ct mark | " NUMBER(SCOPE_MARK)
#define WITH_PORTS "meta l4proto { tcp, udp }"

#define TEST_PORT 6785

#define PRIORITY_BEFORE_DNAT (-140)
#define PRIORITY_AFTER_DNAT (-80)
#define PRIORITY_BEFORE_SNAT 99
#define PRIORITY_LAST 1000 /* other programs' chains may route packets anew */

static const struct family {
	const char *ip, *type, *nodes, *all;
} families[2] = {
    {"ip", "ipv4_addr", "nodes", "hosts"},
    {"ip6", "ipv6_addr", "nodes6", "hosts6"},
};

static struct nft_key key_of(struct ipaddr);
static void add_element(struct nft_batch *, const struct policy_node *, bool);
static struct ipnet pods_of(const struct settings *, bool);
static void write_chains(struct nft_batch *, const struct settings *);
static void write_select(
    struct nft_batch *, const struct settings *, bool, const char *);
static void write_snat(
    struct nft_batch *, const struct settings *, bool, const char *);
static void write_edges(
    struct nft_batch *, const struct settings *, bool, const char *);

static struct nft_key
key_of(struct ipaddr addr)
{
	struct nft_key key = {0};

	if (ipaddr_is_ipv4(addr))
		return nft_ipv4(ipaddr_ipv4(addr));
	nft_key_add(&key, addr.bytes, sizeof(addr.bytes));
	return key;
}

static void
add_element(struct nft_batch *batch, const struct policy_node *node, bool all)
{
	const struct family *f = &families[!ipaddr_is_ipv4(node->addr)];

	if (!all || node->all)
		nft_add_element(batch, all ? f->all : f->nodes,
		    &(struct nft_element){key_of(node->addr)});
}

static struct ipnet
pods_of(const struct settings *set, bool ipv6)
{
	return ipv6
	    ? ip6map_subnet(&set->ip6map)
	    : ipnet_from_ipv4(set->ipalloc_range.addr, set->ipalloc_range.len);
}

/* Writes the chains, with the rules that are the same for both families. */
static void
write_chains(struct nft_batch *batch, const struct settings *set)
{
	nft_add_set(batch, "exempt", "inet_service", 0, 0);
	for (size_t i = 0; i <= set->exempt_ports.n; i++) {
		const uint16_t port =
		    htons(i < set->exempt_ports.n ? set->exempt_ports.list[i]
						  : set->port);
		struct nft_element element = {0};

		nft_key_add(&element.key, &port, sizeof(port));
		nft_add_element(batch, "exempt", &element);
	}
	nft_add_chain(batch, "cover");
	nft_add_rule(batch, "cover", MARK_PACKET);
	nft_add_rule(batch, "cover", MARK_CONNECTION);

	nft_add_chain(batch, "replies");
	nft_add_rule(batch, "replies", "ct " MARKED " goto cover");
	nft_add_rule(batch, "replies", "ct original proto-dst @exempt return");

	/* The fast path, ESP and neighbour discovery are below the overlay. */
	nft_add_chain(batch, "select");
	nft_add_rule(batch, "select", "udp dport %u return", set->port + 1);
	nft_add_rule(batch, "select",
	    "iif 0 meta l4proto udp th sport %u return", set->port);
	nft_add_rule(batch, "select", "meta l4proto %d return", IPPROTO_ESP);
	nft_add_rule(batch, "select", "icmpv6 type 133-136 return");
	nft_add_rule(batch, "select", "ct direction reply goto replies");
	nft_add_rule(batch, "select", WITH_PORTS " th dport @exempt return");
	nft_add_rule(batch, "select",
	    "ct state invalid,untracked " WITH_PORTS
	    " th sport @exempt return");
	/*
	 * If conntrack has missed the start of a connection, as after a flush,
	 * it may take the server for the client.
	 */
	nft_add_rule(
	    batch, "select", "iif 0 meta l4proto tcp th sport @exempt return");
	nft_add_rule(
	    batch, "replies", "iif 0 meta l4proto tcp th dport @exempt return");
	nft_add_rule(batch, "select", "ct " MARKED " goto cover");

	nft_add_hook(batch, "arrive", "filter", NF_INET_PRE_ROUTING,
	    PRIORITY_BEFORE_DNAT);
	nft_add_hook(batch, "forward", "filter", NF_INET_PRE_ROUTING,
	    PRIORITY_AFTER_DNAT);
	nft_add_hook(
	    batch, "output", "route", NF_INET_LOCAL_OUT, PRIORITY_AFTER_DNAT);
	/*
	 * This host now routes from the bridge to the bridge. A redirect would
	 * make the sender bypass these rules, and quotes its packet.
	 */
	nft_add_rule(batch, "output", "icmp type 5 drop");
	nft_add_rule(batch, "output", "icmpv6 type 137 drop");
	nft_add_hook(
	    batch, "source", "nat", NF_INET_POST_ROUTING, PRIORITY_BEFORE_SNAT);
	nft_add_rule(batch, "source", "oifname != \"%s\" return", set->bridge);
	nft_add_hook(
	    batch, "leave", "filter", NF_INET_POST_ROUTING, PRIORITY_LAST);
}

/*
 * A connection that came in clear to another address of this host is answered
 * in clear, because the other node expects only our listed one from its bridge.
 */
static void
write_select(struct nft_batch *batch, const struct settings *set, bool ipv6,
    const char *own)
{
	const struct family *f = &families[ipv6];
	const struct ipnet pods = pods_of(set, ipv6);
	char text[IPNET_STRLEN];

	nft_add_rule(
	    batch, "forward", "%s daddr @%s goto select", f->ip, f->nodes);
	nft_add_rule(
	    batch, "output", "%s daddr @%s goto select", f->ip, f->nodes);
	nft_add_rule(batch, "select", "%s saddr %s goto cover", f->ip,
	    ipnet_format(&pods, text));
	nft_add_rule(batch, "select", "%s daddr @%s goto cover", f->ip, f->all);
	nft_add_rule(batch, "replies",
	    "%s daddr @%s ct original %s daddr %s goto cover", f->ip, f->all,
	    f->ip, own);
}

/* Pods that are not masqueraded outside the overlay keep their address. */
static void
write_snat(struct nft_batch *batch, const struct settings *set, bool ipv6,
    const char *own)
{
	const struct family *f = &families[ipv6];
	const struct ipnet pods = pods_of(set, ipv6);
	char from[IPNET_STRLEN], to[IPNET_STRLEN];

	ipnet_format(&pods, from);
	for (size_t i = 0; i < set->nno_masq; i++)
		if (set->no_masq[i].family == pods.family)
			nft_add_rule(batch, "source",
			    "%s saddr %s %s daddr %s return", f->ip, from,
			    f->ip, ipnet_format(&set->no_masq[i], to));
	if (ipv6 && !set->masquerade_ipv6)
		nft_add_rule(batch, "source", "ip6 saddr %s return", from);
	nft_add_rule(batch, "source",
	    "%s daddr @%s %s saddr != %s snat %s to %s fully-random", f->ip,
	    f->nodes, f->ip, own, f->ip, own);
	/* This keeps kube-proxy from masquerading with the bridge's address. */
	nft_add_rule(batch, "source", "%s daddr @%s snat %s to %s", f->ip,
	    f->nodes, f->ip, own);
}

static void
write_edges(struct nft_batch *batch, const struct settings *set, bool ipv6,
    const char *own)
{
	const struct family *f = &families[ipv6];

	/* The mark also lets rp_filter find the route back; see ingress.c. */
	nft_add_rule(batch, "arrive",
	    "%s daddr %s iifname \"%s\" %s saddr @%s " MARK_PACKET
	    " " MARK_CONNECTION,
	    f->ip, own, set->bridge, f->ip, f->nodes);
	/*
	 * A node that boots sends in clear until it has this table. Complete no
	 * connection with it, so that it has no data to send.
	 */
	nft_add_rule(batch, "arrive",
	    "%s saddr @%s iifname != \"%s\" ct " MARKED " counter drop", f->ip,
	    f->nodes, set->bridge);
	nft_add_rule(batch, "arrive",
	    "meta l4proto tcp %s saddr @%s %s daddr %s iifname != \"%s\" "
	    "th dport != @exempt th sport != @exempt counter drop",
	    f->ip, f->all, f->ip, own, set->bridge);
	/* Only the overlay carries this port, for "kubectl weave test". */
	nft_add_rule(batch, "arrive",
	    "meta l4proto tcp %s saddr @%s ct original proto-dst %u "
	    "iifname != \"%s\" drop",
	    f->ip, f->nodes, TEST_PORT, set->bridge);
	nft_add_rule(batch, "leave",
	    "meta " MARKED " %s daddr @%s oifname != \"%s\" counter drop",
	    f->ip, f->nodes, set->bridge);
	/* A socket chooses its MSS by the route of unmarked packets. */
	nft_add_rule(batch, "leave",
	    "meta " MARKED " %s daddr @%s meta l4proto tcp @th,104,8 & 2 != 0 "
	    "tcp option maxseg size set rt mtu",
	    f->ip, f->nodes);
}

void
scope_table_write(struct nft_batch *batch, const struct settings *set,
    const struct scope_list *list)
{
	char own[IPADDR_STRLEN];

	write_chains(batch, set);
	for (int i = 0; i < 2; i++) {
		if (!ipaddr_is_set(list->own[i]))
			continue;
		ipaddr_format(list->own[i], own);
		nft_add_set(batch, families[i].nodes, families[i].type, 0, 0);
		nft_add_set(batch, families[i].all, families[i].type, 0, 0);
		write_select(batch, set, i == 1, own);
		write_snat(batch, set, i == 1, own);
		write_edges(batch, set, i == 1, own);
	}
	/* Set by set, so that many elements share a message. */
	for (int all = 0; all < 2; all++)
		for (size_t i = 0; i < list->n; i++)
			add_element(batch, &list->nodes[i], all == 1);
}

void
scope_table_add(struct nft_batch *batch, const struct policy_node *node)
{
	add_element(batch, node, false);
	add_element(batch, node, true);
}

void
scope_table_delete(struct nft_batch *batch, const struct policy_node *node)
{
	const struct family *f = &families[!ipaddr_is_ipv4(node->addr)];
	const struct nft_key key = key_of(node->addr);

	nft_delete_element(batch, f->nodes, &key);
	if (node->all)
		nft_delete_element(batch, f->all, &key);
}
