/*
 * Temporary tables set "meta nftrace" on the probe and on its answers. The
 * kernel then reports each rule that these packets match. The tables belong to
 * our socket (Linux 5.13), so they vanish however we end.
 *
 * Our chains mark the packets, and also show what has become of them:
 *
 *   hook                   priority     shows the packet
 *   ingress of each link   FIRST        as it arrives
 *   prerouting, output     FIRST        before other programs' rules
 *   prerouting, output     AFTER_DNAT   with its new destination
 *   input                  FIRST        when it is for this namespace
 *   postrouting            LAST         with its new source, and its link
 *
 * No event says that a rule has done NAT. But such a rule accepts the packet,
 * so if addresses or port have changed between two of our chains, the last rule
 * that accepted the packet between them is blamed.
 */
#include <sys/socket.h>

#include <endian.h>
#include <inttypes.h>
#include <libmnl/libmnl.h>
#include <libnftnl/common.h>
#include <libnftnl/expr.h>
#include <libnftnl/rule.h>
#include <netinet/if_ether.h>
#include <netinet/in.h>
#include <netinet/ip.h>
#include <netinet/ip6.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>

#include "weavectl/doctor/confine.h"
#include "weavectl/doctor/nftrace.h"

#define TABLE_OWNER 2 /* NFT_TABLE_F_OWNER, which older headers lack */
#define FIRST (-100000) /* priorities of our chains */
#define AFTER_DNAT (-99) /* DNAT has -100 */
#define LAST 100000
#define RECEIVE_BUFFER (4 << 20) /* bytes, for a burst of trace events */
#define LINKS_MAX 32 /* links whose ingress hook is traced */

union ip_header {
	struct iphdr v4;
	struct ip6_hdr v6;
};

/* The beginning of a TCP or UDP header, or of a ping. */
struct ports {
	uint16_t source, destination;
	uint16_t ping_id;
};

/* The attributes of a trace event. */
struct trace_event {
	struct nftrace_rule rule;
	uint32_t id; /* identifies the packet */
	uint32_t verdict; /* UINT32_MAX if there is none */
	int out; /* link by which the packet leaves, or 0 */
	/* headers in network byte order; zero if the event has none */
	union ip_header ip;
	struct ports ports;
};

/* The netlink messages that create our table in one family. */
struct batch {
	struct nftrace *trace;
	uint8_t family;
	unsigned chains; /* how many have been added */
	size_t len; /* bytes used in "data" */
	uint64_t data[(LINKS_MAX + 1) * 512];
};

static struct nlmsghdr *
begin_message(struct batch *batch, uint16_t type)
{
	return nftnl_nlmsg_build_hdr((char *)batch->data + batch->len, type,
	    batch->family, NLM_F_CREATE, 0);
}

/* Appends an expression that reads or writes register 1. */
static struct nftnl_expr *
add_expression(
    struct nftnl_rule *rule, const char *kind, uint16_t register_attribute)
{
	struct nftnl_expr *expr = nftnl_expr_alloc(kind);

	if (expr == NULL)
		abort();
	nftnl_expr_set_u32(expr, register_attribute, NFT_REG_1);
	nftnl_rule_add_expr(rule, expr);
	return expr;
}

static void
match_bytes(struct nftnl_rule *rule, uint32_t base, uint32_t at,
    const void *value, uint32_t len)
{
	struct nftnl_expr *expr =
	    add_expression(rule, "payload", NFTNL_EXPR_PAYLOAD_DREG);

	nftnl_expr_set_u32(expr, NFTNL_EXPR_PAYLOAD_BASE, base);
	nftnl_expr_set_u32(expr, NFTNL_EXPR_PAYLOAD_OFFSET, at);
	nftnl_expr_set_u32(expr, NFTNL_EXPR_PAYLOAD_LEN, len);
	expr = add_expression(rule, "cmp", NFTNL_EXPR_CMP_SREG);
	nftnl_expr_set_u32(expr, NFTNL_EXPR_CMP_OP, NFT_CMP_EQ);
	nftnl_expr_set(expr, NFTNL_EXPR_CMP_DATA, value, len);
}

static struct nftnl_rule *
begin_rule(const struct batch *batch, const char *chain)
{
	struct nftnl_rule *rule = nftnl_rule_alloc();

	if (rule == NULL)
		abort();
	nftnl_rule_set_str(rule, NFTNL_RULE_TABLE, batch->trace->table);
	nftnl_rule_set_str(rule, NFTNL_RULE_CHAIN, chain);
	return rule;
}

/* Appends "meta nftrace set 1", and moves the rule into the batch. */
static void
end_rule(struct batch *batch, struct nftnl_rule *rule)
{
	struct nlmsghdr *hdr = begin_message(batch, NFT_MSG_NEWRULE);

	nftnl_expr_set_u8(
	    add_expression(rule, "immediate", NFTNL_EXPR_IMM_DREG),
	    NFTNL_EXPR_IMM_DATA, 1);
	nftnl_expr_set_u32(add_expression(rule, "meta", NFTNL_EXPR_META_SREG),
	    NFTNL_EXPR_META_KEY, NFT_META_NFTRACE);
	nftnl_rule_nlmsg_build_payload(hdr, rule);
	nftnl_rule_free(rule);
	batch->len += hdr->nlmsg_len;
}

static void
match_ipv4(struct nftnl_rule *rule, uint32_t at, struct ipaddr addr)
{
	const uint32_t value = htonl(ipaddr_ipv4(addr));

	match_bytes(
	    rule, NFT_PAYLOAD_NETWORK_HEADER, at, &value, sizeof(value));
}

static void
trace_arp(struct batch *batch, const char *chain, struct ipaddr from,
    struct ipaddr to)
{
	struct nftnl_rule *rule = begin_rule(batch, chain);

	match_ipv4(rule, offsetof(struct ether_arp, arp_tpa), to);
	match_ipv4(rule, offsetof(struct ether_arp, arp_spa), from);
	end_rule(batch, rule);
}

/*
 * Traces packets to the address "to" that have the probe's port at the offset
 * "port_at" of struct ports.
 */
static void
trace_port(
    struct batch *batch, const char *chain, struct ipaddr to, uint32_t port_at)
{
	struct nftnl_rule *rule = begin_rule(batch, chain);
	const uint16_t port = htons(batch->trace->port);

	if (ipaddr_is_ipv4(to))
		match_ipv4(rule, offsetof(struct iphdr, daddr), to);
	else
		match_bytes(rule, NFT_PAYLOAD_NETWORK_HEADER,
		    offsetof(struct ip6_hdr, ip6_dst), to.bytes,
		    sizeof(to.bytes));
	match_bytes(
	    rule, NFT_PAYLOAD_TRANSPORT_HEADER, port_at, &port, sizeof(port));
	end_rule(batch, rule);
}

/* Adds a chain that traces the probe, its answers and, for IPv4, their ARP. */
static void
add_chain(struct batch *batch, uint32_t hook, int priority, const char *device)
{
	struct nlmsghdr *hdr = begin_message(batch, NFT_MSG_NEWCHAIN);
	const struct nftrace *trace = batch->trace;
	struct nlattr *nest;
	char name[16];

	snprintf(name, sizeof(name), "c%u", batch->chains++);
	mnl_attr_put_strz(hdr, NFTA_CHAIN_TABLE, trace->table);
	mnl_attr_put_strz(hdr, NFTA_CHAIN_NAME, name);
	nest = mnl_attr_nest_start(hdr, NFTA_CHAIN_HOOK);
	mnl_attr_put_u32(hdr, NFTA_HOOK_HOOKNUM, htonl(hook));
	mnl_attr_put_u32(hdr, NFTA_HOOK_PRIORITY, htonl((uint32_t)priority));
	if (device != NULL)
		mnl_attr_put_strz(hdr, NFTA_HOOK_DEV, device);
	mnl_attr_nest_end(hdr, nest);
	batch->len += hdr->nlmsg_len;
	if (ipaddr_is_ipv4(trace->to)) {
		trace_arp(batch, name, trace->from, trace->to);
		trace_arp(batch, name, trace->to, trace->from);
	}
	trace_port(batch, name, trace->to, offsetof(struct ports, source));
	trace_port(
	    batch, name, trace->from, offsetof(struct ports, destination));
	trace_port(batch, name, trace->to, offsetof(struct ports, ping_id));
	trace_port(batch, name, trace->from, offsetof(struct ports, ping_id));
}

static void
add_ingress(void *batch, const struct netlink_link *link)
{
	if (((struct batch *)batch)->chains < LINKS_MAX)
		add_chain(batch, NF_NETDEV_INGRESS, FIRST, link->name);
}

/*
 * Creates our table in one family. Returns false if the kernel refuses. The
 * kernel answers only errors, so any answer is a refusal.
 */
static bool
add_table(struct nftrace *trace, uint8_t family, struct netlink *netlink)
{
	static struct batch batch;
	char *data = (char *)batch.data;
	struct nlmsghdr *hdr;
	bool accepted;

	batch = (struct batch){trace, family};
	batch.len = nftnl_batch_begin(data, 0)->nlmsg_len;
	hdr = begin_message(&batch, NFT_MSG_NEWTABLE);
	mnl_attr_put_strz(hdr, NFTA_TABLE_NAME, trace->table);
	mnl_attr_put_u32(hdr, NFTA_TABLE_FLAGS, htonl(TABLE_OWNER));
	batch.len += hdr->nlmsg_len;
	if (family == NFPROTO_NETDEV)
		netlink_list_links(netlink, add_ingress, &batch);
	else {
		/* The hooks of the bridge family have the same numbers. */
		add_chain(&batch, NF_INET_PRE_ROUTING, FIRST, NULL);
		add_chain(&batch, NF_INET_PRE_ROUTING, AFTER_DNAT, NULL);
		/* The host gets a copy of a broadcast, with another id. */
		add_chain(&batch, NF_INET_LOCAL_IN, FIRST, NULL);
		add_chain(&batch, NF_INET_LOCAL_OUT, FIRST, NULL);
		add_chain(&batch, NF_INET_LOCAL_OUT, AFTER_DNAT, NULL);
		add_chain(&batch, NF_INET_POST_ROUTING, LAST, NULL);
	}
	batch.len += nftnl_batch_end(data + batch.len, 0)->nlmsg_len;
	accepted = send(trace->fd, data, batch.len, 0) != -1;
	while (recv(trace->fd, data, sizeof(batch.data), 0) != -1)
		accepted = false;
	return accepted;
}

/* Only the table of the inet family is required. */
void
nftrace_begin(struct nftrace *trace, struct netlink *netlink)
{
	snprintf(trace->table, sizeof(trace->table), "weaved-trace-%08x",
	    arc4random());
	trace->fd = netlink_netns_socket(
	    -1, AF_NETLINK, SOCK_RAW | SOCK_NONBLOCK, NETLINK_NETFILTER);
	if (trace->fd != -1 && !add_table(trace, NFPROTO_INET, netlink)) {
		close(trace->fd);
		trace->fd = -1;
	}
	if (trace->fd == -1)
		return;
	add_table(trace, NFPROTO_BRIDGE, netlink);
	add_table(trace, NFPROTO_NETDEV, netlink);
	setsockopt(trace->fd, SOL_SOCKET, SO_RCVBUFFORCE,
	    &(int){RECEIVE_BUFFER}, sizeof(int));
	setsockopt(trace->fd, SOL_NETLINK, NETLINK_ADD_MEMBERSHIP,
	    &(int){NFNLGRP_NFTRACE}, sizeof(int));
}

/* Copies up to "size" bytes of an attribute, and returns their number. */
static size_t
get_attribute(const struct nlmsghdr *event, int type, void *value, size_t size)
{
	const struct nlattr *attr =
	    netlink_attribute(event, sizeof(struct nfgenmsg), type);

	if (attr == NULL)
		return 0;
	if (size > mnl_attr_get_payload_len(attr))
		size = mnl_attr_get_payload_len(attr);
	memcpy(value, mnl_attr_get_payload(attr), size);
	return size;
}

/* Returns true if the request has the addresses and the port as it was sent. */
static bool
is_as_sent(const struct nftrace *trace, struct ipaddr source,
    struct ipaddr destination, uint16_t port)
{
	return ipaddr_equal(source, trace->from) &&
	    ipaddr_equal(destination, trace->to) && port == trace->to_port;
}

/*
 * Notes the state in which a packet has reached a chain of ours. "port" is its
 * destination port, and "out" the link by which it leaves, or 0.
 */
static void
take_packet(
    struct nftrace *trace, const union ip_header *ip, uint16_t port, int out)
{
	struct ipaddr source, destination;
	uint8_t protocol;
	bool just_changed;

	if (ipaddr_is_ipv4(trace->to)) {
		protocol = ip->v4.protocol;
		source = ipaddr_from_ipv4(ntohl(ip->v4.saddr));
		destination = ipaddr_from_ipv4(ntohl(ip->v4.daddr));
	} else {
		protocol = ip->v6.ip6_nxt;
		memcpy(&source, &ip->v6.ip6_src, sizeof(source));
		memcpy(&destination, &ip->v6.ip6_dst, sizeof(destination));
	}
	if (protocol != IPPROTO_TCP && protocol != IPPROTO_UDP)
		port = trace->to_port;
	trace->answering = ipaddr_equal(destination, trace->from);
	if (trace->answering) {
		trace->answered = true;
		return;
	}
	/*
	 * At the first change, the last accepting rule has done the NAT.
	 * weaved's own rules do not count.
	 */
	just_changed = !is_as_sent(trace, source, destination, port) &&
	    is_as_sent(trace, trace->source, trace->destination,
		trace->destination_port);
	if (just_changed && trace->translated.family == 0 &&
	    strncmp(trace->accepted.table, "weaved-", strlen("weaved-")) != 0)
		trace->translated = trace->accepted;
	trace->seen = true;
	trace->source = source;
	trace->destination = destination;
	trace->destination_port = port;
	if (out != 0 && out != trace->bridge)
		trace->out = out;
}

static struct trace_event
parse_event(const struct nlmsghdr *hdr)
{
	const struct nfgenmsg *head = mnl_nlmsg_get_payload(hdr);
	struct trace_event event = {
	    .rule = {head->nfgen_family}, .ip = {.v6 = {{{0}}}}};
	struct nftrace_rule *rule = &event.rule;
	/* NFTA_TRACE_VERDICT nests the code. */
	struct {
		struct nlattr nested;
		uint32_t code;
	} verdict = {.code = UINT32_MAX};
	uint32_t out = 0;

	get_attribute(
	    hdr, NFTA_TRACE_TABLE, rule->table, sizeof(rule->table) - 1);
	get_attribute(
	    hdr, NFTA_TRACE_CHAIN, rule->chain, sizeof(rule->chain) - 1);
	get_attribute(
	    hdr, NFTA_TRACE_RULE_HANDLE, &rule->handle, sizeof(rule->handle));
	get_attribute(hdr, NFTA_TRACE_ID, &event.id, sizeof(event.id));
	get_attribute(hdr, NFTA_TRACE_OIF, &out, sizeof(out));
	get_attribute(hdr, NFTA_TRACE_TRANSPORT_HEADER, &event.ports,
	    sizeof(event.ports));
	get_attribute(
	    hdr, NFTA_TRACE_NETWORK_HEADER, &event.ip, sizeof(event.ip));
	get_attribute(hdr, NFTA_TRACE_VERDICT, &verdict, sizeof(verdict));
	get_attribute(
	    hdr, NFTA_TRACE_POLICY, &verdict.code, sizeof(verdict.code));
	rule->handle = be64toh(rule->handle);
	event.verdict = ntohl(verdict.code);
	event.out = (int)ntohl(out);
	return event;
}

static bool
has_port(const struct ports *ports, uint16_t port)
{
	return ntohs(ports->source) == port ||
	    ntohs(ports->destination) == port || ntohs(ports->ping_id) == port;
}

/* The bridge floods copies of the probe's ARP request, each with its own id. */
static bool
is_flooded_request(const struct nftrace *trace, const struct trace_event *event)
{
	const uint32_t from = htonl(ipaddr_ipv4(trace->from));
	const uint32_t to = htonl(ipaddr_ipv4(trace->to));
	const struct ether_arp *arp = (const void *)&event->ip;

	return event->rule.family == NFPROTO_BRIDGE &&
	    memcmp(arp->arp_spa, &from, sizeof(from)) == 0 &&
	    memcmp(arp->arp_tpa, &to, sizeof(to)) == 0;
}

/* weaved's own forward chains drop only copies that no pod needs. */
static bool
drops_needless_copies(const struct nftrace_rule *rule)
{
	return strncmp(rule->table, "weaved-", strlen("weaved-")) == 0 &&
	    strcmp(rule->chain, "forward") == 0;
}

/*
 * Handles a trace event, and notes which rule has dropped or accepted the
 * probe. The kernel sends a packet's headers only with its first event in a
 * chain, so later events are recognised by their trace id.
 */
static void
take_event(struct nftrace *trace, const struct nlmsghdr *hdr)
{
	const struct trace_event event = parse_event(hdr);
	const bool in_our_table = strcmp(event.rule.table, trace->table) == 0;
	const bool rule_matched = event.rule.handle != 0;

	if (is_flooded_request(trace, &event))
		trace->id = drops_needless_copies(&event.rule) ? 0 : event.id;
	else if ((in_our_table && rule_matched) ||
	    has_port(&event.ports, trace->port))
		trace->id = event.id;
	if (event.id != trace->id)
		return; /* somebody else traces, too */
	if (in_our_table) {
		if (event.ip.v4.version != 0)
			take_packet(trace, &event.ip,
			    ntohs(event.ports.destination), event.out);
		trace->accepted = (struct nftrace_rule){0};
	} else if ((event.verdict & NF_VERDICT_MASK) == NF_DROP) {
		trace->dropped = event.rule;
		/* "reject" sends its answer before this event. */
		trace->dropped_answer = trace->answering &&
		    ntohs(event.ports.source) != trace->port;
	} else if (event.verdict == NF_ACCEPT && rule_matched)
		trace->accepted = event.rule;
}

void
nftrace_read(struct nftrace *trace)
{
	uint64_t data[1024];
	int len;

	while ((len = (int)recv(trace->fd, data, sizeof(data), 0)) > 0)
		if (mnl_nlmsg_ok((struct nlmsghdr *)data, len))
			take_event(trace, (struct nlmsghdr *)data);
}

/* Returns a stream with the output of "nft -a list chain", or NULL. */
static FILE *
list_chain(const struct nftrace_rule *rule, const char *family)
{
	static const char safe[] = "abcdefghijklmnopqrstuvwxyz"
				   "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.";

	/* nft(8) would interpret other names, which a pod can choose. */
	if (rule->table[strspn(rule->table, safe)] != '\0' ||
	    rule->chain[strspn(rule->chain, safe)] != '\0')
		return NULL;
	return confine_run((const char *[]){"nft", "-as", "--", "list", "chain",
	    family, rule->table, rule->chain, NULL});
}

void
nftrace_describe(const struct nftrace_rule *rule, char text[NFTRACE_TEXT_MAX])
{
	static const char *const families[NFPROTO_NUMPROTO] = {
	    [NFPROTO_INET] = "inet",
	    [NFPROTO_IPV4] = "ip",
	    [NFPROTO_IPV6] = "ip6",
	    [NFPROTO_BRIDGE] = "bridge",
	    [NFPROTO_NETDEV] = "netdev",
	    [NFPROTO_ARP] = "arp"};
	const char *family = families[rule->family % NFPROTO_NUMPROTO];
	char line[1024], suffix[48], what[256] = "the policy", *found;
	FILE *list = NULL;

	if (rule->handle != 0) {
		snprintf(what, sizeof(what), "the rule with handle %" PRIu64,
		    rule->handle);
		list = list_chain(rule, family);
	}
	snprintf(
	    suffix, sizeof(suffix), " # handle %" PRIu64 "\n", rule->handle);
	while (list != NULL && fgets(line, sizeof(line), list) != NULL)
		if ((found = strstr(line, suffix)) != NULL) {
			*found = '\0';
			snprintf(what, sizeof(what), "the rule '%.200s'",
			    line + strspn(line, "\t"));
		}
	confine_end(list);
	snprintf(text, NFTRACE_TEXT_MAX, "%s in chain %.64s of table %s %.64s",
	    what, rule->chain, family, rule->table);
}
