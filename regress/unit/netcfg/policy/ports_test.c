/* Which changes of the bridge's ports are reported, and what is written. */
#include "regress/unit/netcfg/bridge_fixture.h"
#include "regress/unit/netcfg/policy/batch_fixture.h"
#include "weaved/netcfg/policy/ports.h"

static const struct ruleset_conf conf = {.bridge = "weave"};
static struct port_label labels[PORTS_MAX];
static uint32_t other_chain; /* this address has another chain than its port */
static uint32_t unknown; /* the chains of this address are not known */

FAKE(int, link_cache_label, int index, struct port_label *label)
{
	*label = labels[index];
	return 0;
}

static void
record_change(const struct policy_port *port, bool fresh)
{
	call("%u %s", port->key - POLICY_PORT_KEY(0),
	    port->gone  ? "gone"
		: fresh ? "fresh"
			: "changed");
}

static bool
scan(void)
{
	return ports_scan(NULL, &conf, record_change);
}

static struct netlink_link *
add_pod(int index, uint32_t addr)
{
	labels[index] = (struct port_label){
	    .addresses = {ipnet_from_ipv4(addr, 32)}, .naddresses = 1};
	return add_port(index);
}

TEST(each_change_of_a_port_is_reported_once)
{
	add_pod(1, POD(1));
	ATF_CHECK(scan() && scan());
	CHECK_CALLS("1 changed");
	add_pod(2, POD(2));
	add_pod(1, POD(3));
	ATF_CHECK(scan());
	CHECK_CALLS("1 changed; 2 fresh");
	kernel.listing_fails = true;
	ATF_CHECK(!scan());
	kernel.listing_fails = false;
	kernel.ports[1].index = 0;
	ATF_CHECK(scan());
	CHECK_CALLS("1 gone");
}

static struct policy_pod
chains_of(uint32_t key)
{
	return (struct policy_pod){
	    key == unknown ? 0 : key, key == other_chain ? 2 : 1};
}

/* Returns how many addresses the new table ties to ports. */
static unsigned
count_own(void)
{
	unsigned n = 0;

	ATF_REQUIRE(scan());
	forget_calls();
	ports_write(&conf, chains_of, true);
	for (const char *at = calls.made; (at = strstr(at, "; own +")) != NULL;
	    at++)
		n++;
	return n;
}

TEST(port_owns_the_addresses_of_its_sandbox_that_have_its_chains)
{
	struct netlink_link *first = add_pod(1, POD(1));
	struct netlink_link *second = add_pod(2, POD(2));

	ATF_CHECK_EQ(2, count_own());
	first->nsid = second->nsid = NETLINK_NSID_NONE;
	ATF_CHECK_EQ(2, count_own());
	first->nsid = second->nsid = 5;
	ATF_CHECK_EQ(4, count_own());
	other_chain = POD(2);
	ATF_CHECK_EQ(2, count_own());
	unknown = POD(1);
	ATF_CHECK_EQ(0, count_own());
	unknown = 0;
	labels[2] = labels[1];
	ATF_CHECK_EQ(2, count_own());
}

/* Returns true if the rules were written, and not only elements. */
static bool
rewrites(bool whole, unsigned transactions)
{
	forget_calls();
	kernel.commits = 0;
	ports_write(&conf, chains_of, whole);
	ATF_CHECK_EQ(transactions, kernel.commits);
	return strstr(calls.made, "append") != NULL;
}

TEST(table_is_made_again_on_request_or_after_a_refusal)
{
	ATF_CHECK(
	    rewrites(false, 1) && !rewrites(false, 1) && rewrites(true, 1));
	ATF_CHECK_EQ(CAUSE_NONE, ports_problem()->cause);
	kernel.refusals = 2;
	ATF_CHECK(rewrites(false, 2));
	ATF_CHECK_EQ(CAUSE_POLICIES_PARTLY, ports_problem()->cause);
}
