/* How the table of policies is inherited and rebuilt, with a fake kernel. */
#include <string.h>

#include "regress/unit/netcfg/bridge_fixture.h"
#include "weaved/netcfg/policy/ports.h"
#include "weaved/netcfg/policy/ruleset_sync.h"

#define WAITING_MAX 2048
#define CURRENT "enforce senders twins" /* chains of an inherited table */

static struct ruleset_conf conf = {.bridge = "weave"};
static const char *chains = ""; /* of slot 0, and of the table of ports */
static uint32_t inherited; /* how many addresses that table blocks */
static const char *comment; /* of these addresses */
static const char *queue = "queue"; /* NULL: no support for domainNames */
static unsigned blocks, copies, port_writes, domain_bases, domain_inherits;
static bool copy_fails;
static ports_listener *port_changed;
static ports_chains *chains_of;
static struct reason why;

FAKE(bool, nft_has_chain, uint8_t family, const char *table, const char *chain)
{
	char second[RULESET_NAME_SIZE];

	return strcmp(table, ruleset_table_name("weave", 1, second)) != 0 &&
	    strstr(chains, chain) != NULL;
}

FAKE(bool, nft_each_element, uint8_t family, const char *table, const char *set,
    void (*found)(const struct nft_element *, void *), void *arg)
{
	for (uint32_t i = 1; strcmp(set, "waiting") == 0 && i <= inherited; i++)
		found(
		    &(struct nft_element){nft_ipv4(POD(i)), .comment = comment},
		    arg);
	return true;
}

FAKE(bool, nft_copy, uint8_t family, const char *table, bool owned,
    struct reason *failure)
{
	copies++;
	reason_set_cause(failure, copy_fails ? CAUSE_NO_MEMORY : CAUSE_NONE);
	return !copy_fails;
}

FAKE(void, ruleset_waiting, struct nft_batch *batch,
    const struct ruleset_conf *table, uint32_t key, bool closed, bool others)
{
	blocks += closed;
}

FAKE(bool, ports_scan, struct netlink *netlink,
    const struct ruleset_conf *table, ports_listener *listener)
{
	port_changed = listener;
	return false;
}

FAKE(void, ports_write, const struct ruleset_conf *table, ports_chains *of,
    bool whole)
{
	chains_of = of;
	port_writes++;
}

FAKE(const char *, domain_probe, struct reason *failure)
{
	reason_set(failure, CAUSE_NO_MEMORY);
	return queue;
}

FAKE(void, domain_write_base, struct nft_batch *batch,
    const struct ruleset_conf *table)
{
	domain_bases++;
}

FAKE(void, domains_inherit, struct nft_batch *batch, const struct mirror *from,
    const struct domain_id *id)
{
	domain_inherits++;
}

FAKE(uint64_t, denied_sum_counters, uint8_t family, const char *table,
    const char *set)
{
	return 0;
}

/* The tests ignore the calls of these functions. */
FAKE(void, ruleset_table, struct nft_batch *batch,
    const struct ruleset_conf *table)
{
}

FAKE(void, ruleset_enforce, struct nft_batch *batch,
    const struct ruleset_conf *table)
{
}

FAKE(void, ports_inherit, const char *bridge)
{
}

FAKE(void, domains_want, bool wanted)
{
}

FAKE(void, domains_changed, const struct mirror *mirror)
{
}

static void
idle(uint32_t error)
{
}

static void
ignore(void)
{
}

static void
ignore_port(const struct policy_port *port)
{
}

static void
start(const char *old_chains)
{
	static const struct ruleset_sync_ops ops = {
	    idle, ignore, ignore_port, ignore};

	finding_mute();
	chains = old_chains;
	if (fake_clock.base == NULL)
		ruleset_sync_init(child_base(), &ops);
	ruleset_sync_start(&conf, NULL);
}

static void
enforce(void)
{
	ruleset_sync_replace(mirror_new());
	advance(0);
	ATF_REQUIRE(!ruleset_sync_busy() && ruleset_sync_table() != NULL);
}

static void
add_domain(uint32_t number)
{
	struct nft_batch batch;

	nft_begin(&batch, NFPROTO_INET, "table");
	ruleset_sync_add_domain(
	    &batch, &(struct policy_set){number, POLICY_DOMAIN});
	nft_cancel(&batch);
}

TEST(inherited_addresses_are_capped)
{
	inherited = WAITING_MAX + 1;
	start(CURRENT);
	enforce();
	ATF_CHECK_EQ(WAITING_MAX, blocks);
}

TEST(address_with_comment_is_not_inherited)
{
	inherited = 1;
	comment = "gone";
	start(CURRENT);
	enforce();
	ATF_CHECK_EQ(0, blocks);
}

TEST(full_list_refuses_only_new_addresses)
{
	inherited = WAITING_MAX;
	start(CURRENT);
	ATF_CHECK(ruleset_sync_block_pod(POD(1), &why));
	ATF_CHECK(!ruleset_sync_block_pod(POD(WAITING_MAX + 1), &why));
	ATF_CHECK_EQ(0, blocks);
}

TEST(pod_is_blocked_without_table_only_during_build)
{
	start("");
	ruleset_sync_fail_open();
	ATF_CHECK(ruleset_sync_block_pod(POD(1), &why));
	ruleset_sync_replace(mirror_new());
	ATF_CHECK(ruleset_sync_block_pod(POD(2), &why));
	advance(0);
	ATF_CHECK_EQ(1, blocks);
}

TEST(refused_first_table_fails_pods_unless_policies_are_forbidden)
{
	kernel.refusals = 1;
	start("");
	ATF_CHECK(!ruleset_sync_block_pod(POD(1), &why));
	ruleset_sync_fail_open();
	ATF_CHECK(ruleset_sync_block_pod(POD(1), &why));
}

TEST(pod_stays_blocked_if_kernel_refuses_unblocking)
{
	inherited = 1;
	start(CURRENT);
	kernel.refusals = 1;
	ATF_CHECK(!ruleset_sync_unblock_pod(POD(1), &why));
	enforce();
	ATF_CHECK_EQ(1, blocks);
}

TEST(key_of_port_is_not_blocked_as_address)
{
	start(CURRENT);
	ATF_CHECK(ruleset_sync_block_pod(POLICY_PORT_KEY(5), &why));
	ATF_CHECK_EQ(0, blocks);
}

TEST(table_of_first_release_is_not_copied)
{
	conf.owned = true;
	start("enforce");
	ATF_CHECK_EQ(0, copies);
}

TEST(old_table_is_copied_without_missing_table_of_ports)
{
	conf.owned = true;
	start("enforce strays");
	ATF_CHECK_EQ(1, copies);
}

TEST(failed_copy_ends_after_three_tries)
{
	conf.owned = copy_fails = true;
	start(CURRENT " frames");
	ATF_CHECK_EQ(3, copies);
	ruleset_sync_external_change(false);
	ATF_CHECK(ruleset_sync_busy());
}

TEST(ports_of_older_table_stay_until_it_is_replaced)
{
	start("enforce strays");
	ruleset_sync_external_change(true);
	advance(1000);
	ATF_CHECK_EQ(0, port_writes);
	enforce();
	ATF_CHECK_EQ(1, port_writes);
}

TEST(block_that_cannot_be_removed_is_still_reported)
{
	struct policy_state state = {0};

	start("");
	kernel.refusals = 1;
	ruleset_sync_fail_open();
	ruleset_sync_state(&state);
	ATF_CHECK(state.closed);
}

TEST(external_change_does_not_block_open_pods)
{
	start("");
	ruleset_sync_fail_open();
	kernel.commits = 0;
	ruleset_sync_external_change(true);
	advance(1000);
	ATF_CHECK_EQ(0, kernel.commits);
}

TEST(change_without_transaction_builds_table)
{
	start("");
	enforce();
	ruleset_sync_change(NULL);
	ATF_CHECK(ruleset_sync_busy());
}

TEST(change_after_refusal_builds_table_instead)
{
	struct nft_batch batch;

	start("");
	enforce();
	kernel.refusals = 1;
	enforce();
	kernel.commits = 0;
	nft_begin(&batch, NFPROTO_INET, "table");
	ruleset_sync_change(&batch);
	ATF_CHECK_EQ(0, kernel.commits);
	ATF_CHECK(ruleset_sync_busy());
}

TEST(first_domain_adds_shared_rules_once)
{
	start("");
	enforce();
	add_domain(1);
	add_domain(2);
	ATF_CHECK_EQ(1, domain_bases);
	ATF_CHECK_EQ(2, domain_inherits);
}

TEST(kernel_without_queue_gets_no_rules_for_domains)
{
	queue = NULL;
	start("");
	enforce();
	add_domain(1);
	ATF_CHECK_EQ(0, domain_bases);
	ATF_CHECK_EQ(0, domain_inherits);
	ATF_CHECK(finding_detail(CAUSE_DOMAINS_KERNEL)[0] != '\0');
}

TEST(new_name_servers_rebuild_only_table_with_domains)
{
	start("");
	enforce();
	ruleset_sync_servers_changed();
	ATF_CHECK(!ruleset_sync_busy());
	add_domain(1);
	ruleset_sync_servers_changed();
	ATF_CHECK(ruleset_sync_busy());
}

static bool
is_blocked(uint32_t key)
{
	return chains_of(key).ingress != 0;
}

TEST(new_port_of_kubernetes_is_blocked_and_its_addresses_go_with_it)
{
	struct policy_port port = {
	    POLICY_PORT_KEY(1), .n = 1, .addrs = {POD(1)}};

	start(CURRENT);
	enforce();
	ATF_REQUIRE(ruleset_sync_block_pod(POD(1), &why));
	port_changed(&port, true);
	ATF_CHECK(!is_blocked(port.key) && chains_of(port.key).key == port.key);
	port.labelled = 1;
	port.namespace[0] = 'x';
	port_changed(&port, false);
	ATF_CHECK(!is_blocked(port.key) && is_blocked(POD(1)));
	port_changed(&port, true);
	ATF_CHECK(is_blocked(port.key) && !ruleset_sync_busy());

	/* A pod without a label may claim the address of another. */
	port.gone = 1;
	port.labelled = 0;
	port_changed(&port, false);
	ATF_CHECK(is_blocked(POD(1)));
	port.labelled = 1;
	port_changed(&port, false);
	ATF_CHECK(!is_blocked(POD(1)));
}

TEST(port_from_before_the_start_is_new_if_its_labelled_address_waits)
{
	struct policy_port port = {
	    POLICY_PORT_KEY(1), .n = 1, .addrs = {POD(1)}, .namespace = "x"};

	inherited = 1;
	start(CURRENT);
	port_changed(&port, false);
	ATF_CHECK_EQ(0, blocks);
	port.labelled = 1;
	port_changed(&port, false);
	ATF_CHECK_EQ(1, blocks);
}

/* Returns the number of tables that are copied when netcfg ends. */
static unsigned
copies_at_end(const char *old_chains, bool owned)
{
	ruleset_sync_stop(conf.bridge);
	conf.owned = owned;
	start(old_chains);
	copies = 0;
	ruleset_sync_end();
	return copies;
}

TEST(only_an_owned_table_of_policies_is_copied_at_the_end)
{
	start("");
	ATF_CHECK_EQ(0, copies_at_end(CURRENT, false));
	ATF_CHECK_EQ(0, copies_at_end(CURRENT " closed", true));
	ATF_CHECK_EQ(1, copies_at_end(CURRENT, true));
}

TEST(key_of_a_port_cannot_be_blocked_as_an_address)
{
	start(CURRENT);
	ATF_CHECK(ruleset_sync_block_pod(POLICY_PORT_KEY(1), &why));
	ATF_CHECK_EQ(0, blocks);
}

TEST(new_table_inherits_the_addresses_of_each_pattern)
{
	struct mirror *mirror = mirror_new();

	start("");
	for (uint32_t set = 1; set <= 3; set++)
		ATF_REQUIRE_EQ(0,
		    mirror_apply(mirror, POLICY_SET,
			&(struct policy_set){set,
			    set == 1 ? POLICY_ADDRESSES : POLICY_DOMAIN,
			    {{{(uint8_t)set}}}}));
	ruleset_sync_replace(mirror);
	for (int i = 0; i < 10 && ruleset_sync_busy(); i++)
		advance(0);
	ATF_CHECK(domain_bases == 1 && domain_inherits == 2);
}
