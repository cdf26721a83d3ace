/*
 * Parses other programs' nftables rules. This uses libmnl alone, because
 * libnftnl refuses a rule with an expression that it does not know, and ends
 * the process if an attribute has changed.
 *
 * A rule is a list of expressions, each with a "kind" and data. A native test
 * takes two: "meta" or "payload" loads a field, and the next, "cmp" or
 * "lookup", compares it. So some functions here look ahead into "rest". A
 * module of iptables is a single "match" or "target".
 *
 * read_expressions() evaluates the tests of interface names. Any other
 * condition sets rule->more, except a test for IPv4 and those of iptables'
 * modules conntrack and state. note_tests() records in addition what such a
 * condition is about.
 */
#include <netinet/in.h>
#include <netinet/ip.h>
#include <netinet/ip6.h>

#include <endian.h>
#include <libmnl/libmnl.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nf_tables_compat.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/xt_conntrack.h>
#include <linux/netfilter/xt_tcpudp.h>
#include <stddef.h>
#include <string.h>

#include "weaved/netcfg/foreign/foreign_parse.h"

#define DEST_PORT_OFFSET 2 /* in the headers of TCP, UDP and SCTP */

/* A sequence of attributes, or the value of one. Empty if it is missing. */
struct bytes {
	const char *at;
	size_t len;
};

static struct bytes
attributes(const struct nlmsghdr *hdr)
{
	const size_t head = MNL_NLMSG_HDRLEN + sizeof(struct nfgenmsg);

	if (hdr->nlmsg_len < head)
		return (struct bytes){0};
	return (struct bytes){(const char *)hdr + head, hdr->nlmsg_len - head};
}

/*
 * Removes the first attribute from the list. Returns false at the list's end.
 */
static bool
next_attribute(struct bytes *list, uint16_t *type, struct bytes *value)
{
	const struct nlattr *attr = (const void *)list->at;
	size_t len;

	if (list->len == 0 || !mnl_attr_ok(attr, (int)list->len))
		return false;
	*type = mnl_attr_get_type(attr);
	*value = (struct bytes){
	    mnl_attr_get_payload(attr), mnl_attr_get_payload_len(attr)};
	len = MNL_ALIGN(attr->nla_len);
	len = len < list->len ? len : list->len;
	*list = (struct bytes){list->at + len, list->len - len};
	return true;
}

/* Returns the value of the first attribute of this type, or an empty one. */
static struct bytes
get_attribute(struct bytes list, uint16_t wanted)
{
	struct bytes value;
	uint16_t type;

	while (next_attribute(&list, &type, &value))
		if (type == wanted)
			return value;
	return (struct bytes){0};
}

/* Returns UINT32_MAX if the value is not a 32-bit number. */
static uint32_t
as_number(struct bytes value)
{
	uint32_t n = UINT32_MAX;

	if (value.len == sizeof(n))
		memcpy(&n, value.at, sizeof(n));
	return be32toh(n);
}

/* Returns "" if the value is not a string. */
static const char *
as_text(struct bytes value)
{
	return value.len > 0 && memchr(value.at, '\0', value.len) != NULL
	    ? value.at
	    : "";
}

bool
foreign_chain_parse(const struct nlmsghdr *hdr, struct foreign_chain *chain)
{
	const struct nfgenmsg *head = mnl_nlmsg_get_payload(hdr);
	const struct bytes list = attributes(hdr);

	memset(chain, 0, sizeof(*chain));
	if (list.len == 0)
		return false;
	chain->family = head->nfgen_family;
	strlcpy(chain->table, as_text(get_attribute(list, NFTA_CHAIN_TABLE)),
	    sizeof(chain->table));
	strlcpy(chain->name, as_text(get_attribute(list, NFTA_CHAIN_NAME)),
	    sizeof(chain->name));
	chain->hook = as_number(get_attribute(
	    get_attribute(list, NFTA_CHAIN_HOOK), NFTA_HOOK_HOOKNUM));
	chain->drops =
	    as_number(get_attribute(list, NFTA_CHAIN_POLICY)) == NF_DROP;
	return chain->table[0] != '\0' && chain->name[0] != '\0';
}

/*
 * Reads a comparison with the name of an interface. A name without NUL is a
 * prefix match.
 */
static enum foreign_link
read_link(struct bytes cmp, const char *bridge)
{
	const struct bytes name =
	    get_attribute(get_attribute(cmp, NFTA_CMP_DATA), NFTA_DATA_VALUE);
	const uint32_t op = as_number(get_attribute(cmp, NFTA_CMP_OP));

	if (strcmp(as_text(name), bridge) != 0) {
		const bool is_prefix =
		    name.len > 0 && strncmp(name.at, bridge, name.len) == 0;

		/* The bridge passes "== PREFIX" and "!= OTHER". */
		if (op == NFT_CMP_EQ)
			return is_prefix ? LINK_UNKNOWN : LINK_OTHER;
		return is_prefix ? LINK_OTHER : LINK_UNKNOWN;
	}
	if (op == NFT_CMP_EQ)
		return LINK_BRIDGE;
	return op == NFT_CMP_NEQ ? LINK_NOT_BRIDGE : LINK_OTHER;
}

/*
 * Returns true if the expression selects packets by their origin in a way that
 * we cannot evaluate: by source address, or by the index of a link other than
 * loopback. "rest" has the expressions that follow.
 */
static bool
tests_origin(const char *kind, struct bytes data, struct bytes rest)
{
	const uint32_t offset =
			   as_number(get_attribute(data, NFTA_PAYLOAD_OFFSET)),
		       loopback = 1;
	struct bytes value = {0};

	if (strcmp(kind, "payload") == 0)
		return as_number(get_attribute(data, NFTA_PAYLOAD_BASE)) ==
		    NFT_PAYLOAD_NETWORK_HEADER &&
		    (offset == offsetof(struct iphdr, saddr) ||
			/* At that offset, a single byte is IPv4's TTL. */
			(offset == offsetof(struct ip6_hdr, ip6_src) &&
			    as_number(get_attribute(data, NFTA_PAYLOAD_LEN)) >
				1));
	/* The next expression has the index to compare with. */
	next_attribute(&rest, &(uint16_t){0}, &value);
	value = get_attribute(
	    get_attribute(get_attribute(value, NFTA_EXPR_DATA), NFTA_CMP_DATA),
	    NFTA_DATA_VALUE);
	return strcmp(kind, "meta") == 0 &&
	    as_number(get_attribute(data, NFTA_META_KEY)) == NFT_META_IIF &&
	    (value.len != 4 || memcmp(value.at, &loopback, 4) != 0);
}

static bool
compares_with_ipv4(struct bytes cmp)
{
	const struct bytes family =
	    get_attribute(get_attribute(cmp, NFTA_CMP_DATA), NFTA_DATA_VALUE);

	return as_number(get_attribute(cmp, NFTA_CMP_OP)) == NFT_CMP_EQ &&
	    family.len == 1 && family.at[0] == NFPROTO_IPV4;
}

static void
read_verdict(struct bytes immediate, struct foreign_rule *rule)
{
	const struct bytes verdict = get_attribute(
	    get_attribute(immediate, NFTA_IMMEDIATE_DATA), NFTA_DATA_VERDICT);
	const uint32_t code =
	    as_number(get_attribute(verdict, NFTA_VERDICT_CODE));

	strlcpy(rule->target,
	    as_text(get_attribute(verdict, NFTA_VERDICT_CHAIN)),
	    sizeof(rule->target));
	if (rule->target[0] != '\0')
		rule->verdict = VERDICT_JUMP;
	else if (code == NF_ACCEPT)
		rule->verdict = VERDICT_ACCEPT;
	else if (code == NF_DROP)
		rule->verdict = VERDICT_DROP;
	else if (code == (uint32_t)NFT_RETURN)
		rule->verdict = VERDICT_RETURN;
	else
		rule->more = true;
}

/*
 * If the data of the test cannot be read, assumes that the test lets replies
 * pass.
 */
static void
read_states(const char *module, struct bytes match, struct foreign_rule *rule)
{
	const struct bytes data = get_attribute(match, NFTA_MATCH_INFO);
	struct xt_conntrack_mtinfo3 info;

	rule->state = rule->replies = true;
	if (strcmp(module, "conntrack") != 0 || data.len < sizeof(info))
		return;
	memcpy(&info, data.at, sizeof(info));
	if (info.invert_flags & XT_CONNTRACK_STATE)
		info.state_mask = (uint16_t)~info.state_mask;
	rule->replies =
	    (info.state_mask & XT_CONNTRACK_STATE_BIT(IP_CT_ESTABLISHED)) != 0;
	rule->redirected = (info.state_mask & XT_CONNTRACK_STATE_DNAT) != 0;
}

/* Reads an expression that is not about an interface. */
static void
read_expression(const char *kind, struct bytes data, struct foreign_rule *rule)
{
	const char *match = strcmp(kind, "match") == 0
	    ? as_text(get_attribute(data, NFTA_MATCH_NAME))
	    : "";
	const char *target = strcmp(kind, "target") == 0
	    ? as_text(get_attribute(data, NFTA_TARGET_NAME))
	    : "";

	if (strcmp(kind, "immediate") == 0)
		read_verdict(data, rule);
	else if (strcmp(kind, "reject") == 0 || strcmp(target, "REJECT") == 0)
		rule->verdict = VERDICT_REJECT;
	else if (strcmp(match, "conntrack") == 0 || strcmp(match, "state") == 0)
		read_states(match, data, rule);
	else if (strcmp(kind, "counter") != 0 && strcmp(kind, "log") != 0 &&
	    strcmp(match, "comment") != 0)
		rule->more = true;
	if ((strcmp(kind, "log") == 0 &&
		get_attribute(data, NFTA_LOG_GROUP).len > 0) ||
	    strcmp(target, "NFLOG") == 0)
		rule->nflog = true;
}

static bool
tests_destination(const char *kind, struct bytes data)
{
	const uint32_t offset =
	    as_number(get_attribute(data, NFTA_PAYLOAD_OFFSET));

	return strcmp(kind, "payload") == 0 &&
	    as_number(get_attribute(data, NFTA_PAYLOAD_BASE)) ==
	    NFT_PAYLOAD_NETWORK_HEADER &&
	    (offset == offsetof(struct iphdr, daddr) ||
		offset == offsetof(struct ip6_hdr, ip6_dst));
}

static bool
tests_ports(const char *kind, struct bytes data)
{
	const char *match = as_text(get_attribute(data, NFTA_MATCH_NAME));

	if (strcmp(kind, "payload") == 0)
		return as_number(get_attribute(data, NFTA_PAYLOAD_BASE)) ==
		    NFT_PAYLOAD_TRANSPORT_HEADER &&
		    as_number(get_attribute(data, NFTA_PAYLOAD_OFFSET)) ==
		    DEST_PORT_OFFSET;
	return strcmp(kind, "match") == 0 &&
	    (strcmp(match, "tcp") == 0 || strcmp(match, "udp") == 0 ||
		strcmp(match, "multiport") == 0);
}

/*
 * Returns true if the expression tests for the destination port 53: as a module
 * of iptables, or together with the first of the expressions in "rest".
 */
static bool
tests_port_53(const char *kind, struct bytes data, struct bytes rest)
{
	struct bytes value = get_attribute(data, NFTA_MATCH_INFO);
	struct xt_udp udp;
	uint16_t type;

	if (strcmp(kind, "match") == 0 &&
	    strcmp(as_text(get_attribute(data, NFTA_MATCH_NAME)), "udp") == 0 &&
	    value.len >= sizeof(udp)) {
		memcpy(&udp, value.at, sizeof(udp));
		return udp.dpts[0] == 53 && udp.invflags == 0;
	}
	if (strcmp(kind, "payload") != 0 ||
	    as_number(get_attribute(data, NFTA_PAYLOAD_BASE)) !=
		NFT_PAYLOAD_TRANSPORT_HEADER ||
	    as_number(get_attribute(data, NFTA_PAYLOAD_OFFSET)) !=
		DEST_PORT_OFFSET ||
	    !next_attribute(&rest, &type, &data))
		return false;
	data = get_attribute(data, NFTA_EXPR_DATA);
	value =
	    get_attribute(get_attribute(data, NFTA_CMP_DATA), NFTA_DATA_VALUE);
	return as_number(get_attribute(data, NFTA_CMP_OP)) == NFT_CMP_EQ &&
	    value.len == 2 && memcmp(value.at, "\0\x35", 2) == 0;
}

/* Records a test of the origin, the destination or ports, and a verdict map. */
static void
note_tests(const char *kind, struct bytes data, struct bytes rest,
    struct foreign_rule *rule)
{
	rule->destination |= tests_destination(kind, data);
	rule->ports |= tests_ports(kind, data);
	rule->dns |= tests_port_53(kind, data, rest);
	rule->origin |= tests_origin(kind, data, rest);
	rule->by_map |= strcmp(kind, "lookup") == 0 &&
	    as_number(get_attribute(data, NFTA_LOOKUP_DREG)) == NFT_REG_VERDICT;
}

static void
read_expressions(
    struct bytes exprs, const char *bridge, struct foreign_rule *rule)
{
	/* the link whose name the previous expression has loaded, or NULL */
	enum foreign_link *loaded = NULL;
	struct bytes expr;
	uint16_t type;

	while (next_attribute(&exprs, &type, &expr)) {
		const char *kind = as_text(get_attribute(expr, NFTA_EXPR_NAME));
		const struct bytes data = get_attribute(expr, NFTA_EXPR_DATA);
		const uint32_t key = strcmp(kind, "meta") == 0
		    ? as_number(get_attribute(data, NFTA_META_KEY))
		    : UINT32_MAX;

		if (key == NFT_META_IIFNAME || key == NFT_META_OIFNAME) {
			loaded =
			    key == NFT_META_IIFNAME ? &rule->in : &rule->out;
			*loaded = LINK_UNKNOWN;
			continue;
		}
		/* nft(8) puts this test before "reject with icmp". */
		if (key == NFT_META_NFPROTO &&
		    next_attribute(&exprs, &type, &expr)) {
			rule->more |= !compares_with_ipv4(
			    get_attribute(expr, NFTA_EXPR_DATA));
			continue;
		}
		note_tests(kind, data, exprs, rule);
		/* A name that is looked up in a set stays LINK_UNKNOWN. */
		if (loaded != NULL && strcmp(kind, "cmp") == 0)
			*loaded = read_link(data, bridge);
		else if (loaded == NULL || strcmp(kind, "lookup") != 0)
			read_expression(kind, data, rule);
		loaded = NULL;
	}
}

bool
foreign_rule_parse(
    const struct nlmsghdr *hdr, const char *bridge, struct foreign_rule *rule)
{
	const struct bytes list = attributes(hdr);
	const struct bytes handle = get_attribute(list, NFTA_RULE_HANDLE);

	memset(rule, 0, sizeof(*rule));
	strlcpy(rule->chain, as_text(get_attribute(list, NFTA_RULE_CHAIN)),
	    sizeof(rule->chain));
	if (rule->chain[0] == '\0' || handle.len != sizeof(rule->handle))
		return false;
	memcpy(&rule->handle, handle.at, sizeof(rule->handle));
	rule->handle = be64toh(rule->handle);
	read_expressions(
	    get_attribute(list, NFTA_RULE_EXPRESSIONS), bridge, rule);
	return true;
}
