/* What netcfg reads from the kernel's messages about other programs' rules. */
#include <netinet/in.h>

#include <libmnl/libmnl.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nf_tables_compat.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/xt_tcpudp.h>
#include <string.h>

#include "regress/lib/test.h"
#include "weaved/netcfg/foreign/foreign_parse.h"

static struct nlmsghdr *hdr;
static struct nlattr *list, *expr, *data;
static struct foreign_rule rule;

static void
begin_rule(size_t handle_len)
{
	static uint32_t buffer[256];

	memset(buffer, 0, sizeof(buffer));
	hdr = mnl_nlmsg_put_header(buffer);
	mnl_nlmsg_put_extra_header(hdr, sizeof(struct nfgenmsg));
	mnl_attr_put_strz(hdr, NFTA_RULE_CHAIN, "c");
	mnl_attr_put(hdr, NFTA_RULE_HANDLE, handle_len, "\0\0\0\0\0\0\0\7");
	list = mnl_attr_nest_start(hdr, NFTA_RULE_EXPRESSIONS);
}

static void
begin_expr(const char *kind)
{
	expr = mnl_attr_nest_start(hdr, NFTA_LIST_ELEM);
	mnl_attr_put_strz(hdr, NFTA_EXPR_NAME, kind);
	data = mnl_attr_nest_start(hdr, NFTA_EXPR_DATA);
}

static void
end_expr(void)
{
	mnl_attr_nest_end(hdr, data);
	mnl_attr_nest_end(hdr, expr);
}

static void
add_meta(uint32_t key)
{
	begin_expr("meta");
	mnl_attr_put_u32(hdr, NFTA_META_KEY, htonl(key));
	end_expr();
}

static void
add_cmp(uint32_t op, const void *value, size_t len)
{
	struct nlattr *nest;

	begin_expr("cmp");
	mnl_attr_put_u32(hdr, NFTA_CMP_OP, htonl(op));
	nest = mnl_attr_nest_start(hdr, NFTA_CMP_DATA);
	mnl_attr_put(hdr, NFTA_DATA_VALUE, len, value);
	mnl_attr_nest_end(hdr, nest);
	end_expr();
}

static bool
parse(void)
{
	mnl_attr_nest_end(hdr, list);
	return foreign_rule_parse(hdr, "weave", &rule);
}

/* Parses a rule that has only this module of iptables. */
static void
parse_match(const char *module, const struct xt_udp *info, size_t len)
{
	begin_rule(sizeof(rule.handle));
	begin_expr("match");
	mnl_attr_put_strz(hdr, NFTA_MATCH_NAME, module);
	mnl_attr_put(hdr, NFTA_MATCH_INFO, len, info);
	end_expr();
	ATF_REQUIRE(parse());
}

TEST(rule_needs_a_whole_handle)
{
	begin_rule(sizeof(rule.handle));
	ATF_CHECK(parse() && rule.handle == 7);
	begin_rule(sizeof(rule.handle) / 2);
	ATF_CHECK(!parse());
}

TEST(only_test_for_ipv4_is_no_further_condition)
{
	static const struct {
		uint32_t op;
		uint8_t family[2];
		size_t len;
		bool more;
	} cases[] = {
	    {NFT_CMP_EQ, {NFPROTO_IPV4}, 1, false},
	    {NFT_CMP_NEQ, {NFPROTO_IPV4}, 1, true},
	    {NFT_CMP_EQ, {NFPROTO_IPV6}, 1, true},
	    {NFT_CMP_EQ, {NFPROTO_IPV4, 1}, 2, true},
	};

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		begin_rule(sizeof(rule.handle));
		add_meta(NFT_META_NFPROTO);
		add_cmp(cases[i].op, cases[i].family, cases[i].len);
		ATF_REQUIRE(parse());
		ATF_CHECK_EQ_MSG(cases[i].more, rule.more, "case %zu", i);
	}
}

TEST(only_lookup_of_interface_name_is_no_further_condition)
{
	for (int lookup = 0; lookup < 2; lookup++) {
		begin_rule(sizeof(rule.handle));
		add_meta(NFT_META_IIFNAME);
		begin_expr(lookup ? "lookup" : "dynset");
		end_expr();
		ATF_REQUIRE(parse());
		ATF_CHECK_EQ(LINK_UNKNOWN, rule.in);
		ATF_CHECK_EQ(!lookup, rule.more);
	}
}

TEST(iptables_modules_for_ports_are_recognised)
{
	static const char *const modules[] = {"tcp", "udp", "multiport"};
	const struct xt_udp info = {0};

	for (size_t i = 0; i < sizeof(modules) / sizeof(modules[0]); i++) {
		parse_match(modules[i], &info, sizeof(info));
		ATF_CHECK_MSG(rule.ports && rule.more, "%s", modules[i]);
	}
	parse_match("mark", &info, sizeof(info));
	ATF_CHECK(!rule.ports && rule.more);
}

TEST(iptables_test_for_udp_port_53_is_recognised)
{
	struct xt_udp info = {.dpts = {53, 53}};

	parse_match("udp", &info, sizeof(info));
	ATF_CHECK(rule.dns);
	parse_match("udp", &info, sizeof(info) - 2);
	ATF_CHECK(!rule.dns);
	parse_match("mark", &info, sizeof(info));
	ATF_CHECK(!rule.dns);
	info.invflags = XT_UDP_INV_DSTPT;
	parse_match("udp", &info, sizeof(info));
	ATF_CHECK(!rule.dns);
	info = (struct xt_udp){.dpts = {54, 54}};
	parse_match("udp", &info, sizeof(info));
	ATF_CHECK(!rule.dns);
}

static void
add_payload(uint32_t base, uint32_t offset, uint32_t len)
{
	begin_expr("payload");
	mnl_attr_put_u32(hdr, NFTA_PAYLOAD_BASE, htonl(base));
	mnl_attr_put_u32(hdr, NFTA_PAYLOAD_OFFSET, htonl(offset));
	mnl_attr_put_u32(hdr, NFTA_PAYLOAD_LEN, htonl(len));
	end_expr();
}

TEST(fields_of_addresses_and_ports_are_recognised)
{
	enum {
		IP = NFT_PAYLOAD_NETWORK_HEADER,
		TH = NFT_PAYLOAD_TRANSPORT_HEADER
	};
	static const struct {
		uint32_t base, offset, len;
		bool origin, destination, ports;
	} cases[] = {
	    {IP, 12, 4, .origin = true},
	    {IP, 8, 16, .origin = true},
	    {IP, 16, 4, .destination = true},
	    {IP, 24, 16, .destination = true},
	    {TH, 2, 2, .ports = true},
	    {IP, 8, 1},
	    {IP, 2, 2},
	    {TH, 0, 2},
	    {TH, 12, 4},
	    {TH, 16, 4},
	};

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		begin_rule(sizeof(rule.handle));
		add_payload(cases[i].base, cases[i].offset, cases[i].len);
		add_cmp(NFT_CMP_EQ, "\0\x35", 2);
		ATF_REQUIRE(parse());
		ATF_CHECK_MSG(rule.origin == cases[i].origin &&
			rule.destination == cases[i].destination &&
			rule.ports == cases[i].ports &&
			rule.dns == cases[i].ports,
		    "case %zu", i);
	}
}

TEST(only_equality_with_port_53_is_a_test_for_dns)
{
	static const struct {
		uint32_t op;
		const char *value;
		size_t len;
	} cases[] = {
	    {NFT_CMP_NEQ, "\0\x35", 2},
	    {NFT_CMP_EQ, "\0\x36", 2},
	    {NFT_CMP_EQ, "\0\x35\0\1", 4},
	};

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		begin_rule(sizeof(rule.handle));
		add_payload(NFT_PAYLOAD_TRANSPORT_HEADER, 2, 2);
		add_cmp(cases[i].op, cases[i].value, cases[i].len);
		ATF_CHECK_MSG(parse() && !rule.dns, "case %zu", i);
	}
}

TEST(index_of_input_link_is_an_origin_unless_it_is_loopback)
{
	static const struct {
		uint32_t key, value[2];
		size_t len;
		bool origin;
	} cases[] = {
	    {NFT_META_IIF, {2}, 4, true},
	    {NFT_META_IIF, {1}, 8, true},
	    {NFT_META_IIF, {1}, 4},
	    {NFT_META_MARK, {2}, 4},
	};

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		begin_rule(sizeof(rule.handle));
		add_meta(cases[i].key);
		add_cmp(NFT_CMP_EQ, cases[i].value, cases[i].len);
		ATF_CHECK_MSG(
		    parse() && rule.origin == cases[i].origin, "case %zu", i);
	}
}

TEST(name_of_interface_is_compared_with_the_bridge)
{
	static const struct {
		uint32_t op;
		const char *name;
		size_t len; /* without the NUL for a prefix */
		enum foreign_link link;
	} cases[] = {
	    {NFT_CMP_EQ, "weave", 6, LINK_BRIDGE},
	    {NFT_CMP_NEQ, "weave", 6, LINK_NOT_BRIDGE},
	    {NFT_CMP_EQ, "eth0", 5, LINK_OTHER},
	    {NFT_CMP_NEQ, "eth0", 5, LINK_UNKNOWN},
	    {NFT_CMP_EQ, "we", 2, LINK_UNKNOWN},
	    {NFT_CMP_NEQ, "we", 2, LINK_OTHER},
	};

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		begin_rule(sizeof(rule.handle));
		add_meta(NFT_META_OIFNAME);
		add_cmp(cases[i].op, cases[i].name, cases[i].len);
		ATF_CHECK_MSG(
		    parse() && rule.out == cases[i].link, "case %zu", i);
	}
}

TEST(only_log_with_a_group_goes_to_a_program)
{
	for (int group = 0; group < 2; group++) {
		begin_rule(sizeof(rule.handle));
		begin_expr("log");
		if (group)
			mnl_attr_put_u16(hdr, NFTA_LOG_GROUP, htons(86));
		end_expr();
		ATF_CHECK(parse() && rule.nflog == group);
	}
}
