/* The elements and the exceptions from SNAT in the table of the scope. */
#include "regress/unit/netcfg/policy/batch_fixture.h"
#include "weaved/netcfg/scope/scope_internal.h"

TEST(node_is_deleted_from_the_sets_to_which_it_was_added)
{
	struct policy_node node = {IPADDR4(0xc0000202), POD(2)};

	settings.exempt_ports =
	    (struct ctl_ports){.n = 3, .list = {22, 80, 443}};
	scope_table_add(NULL, &settings, &node);
	scope_table_delete(NULL, &settings, &node);
	CHECK_CALLS("nodes +4; nodes -4");
	node.all = 1;
	node.disputed = 1 << 1;
	scope_table_add(NULL, &settings, &node);
	ATF_CHECK_EQ(80, last_added.key.data[5]);
	scope_table_delete(NULL, &settings, &node);
	CHECK_CALLS("nodes +4; hosts +4; disputed +8; "
		    "nodes -4; hosts -4; disputed -8");
}

TEST(network_without_masquerading_gets_a_rule_only_in_its_family)
{
	const struct scope_list list = {{IPADDR4(0xc0000201)}};
	struct nft_batch batch;

	settings.no_masq[settings.nno_masq++] = net_of("198.51.100.0/24");
	settings.no_masq[settings.nno_masq++] = net_of("2001:db8::/32");
	nft_begin(&batch, NFPROTO_INET, "table");
	scope_table_write(&batch, &settings, &list);
	nft_cancel(&batch);
	ATF_CHECK(strstr(calls.made, "2001:db8::") == NULL);
	CHECK_CALLED(
	    "source: ip saddr 10.32.0.0/12 ip daddr 198.51.100.0/24 return");
}

/* SNAT takes the longest run of ports that no rule treats specially. */
TEST(source_ports_avoid_exempt_ports_and_those_of_the_mesh)
{
	const struct scope_list list = {{IPADDR4(0xc0000201)}};
	struct nft_batch batch;

	settings.port = 20000;
	settings.exempt_ports = (struct ctl_ports){.n = 1, .list = {60000}};
	nft_begin(&batch, NFPROTO_INET, "table");
	scope_table_write(&batch, &settings, &list);
	nft_cancel(&batch);
	CHECK_CALLED("20002-59999");
}
