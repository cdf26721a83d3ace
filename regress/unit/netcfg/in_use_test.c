/* Which addresses netcfg finds behind the bridge, with a fake kernel. */
#include <string.h>

#include "regress/lib/fakes/call_log.h"
#include "regress/unit/netcfg/bridge_fixture.h"
#include "weaved/netcfg/in_use.h"

static uint32_t on_bridge; /* how many addresses the bridge has */
static size_t rows, hidden;
static uint32_t neighbours; /* with the MAC address that port 1 has learned */
static bool quiet = true;

FAKE(int, netlink_get_link_by_index, struct netlink *netlink, int nsid,
    int index, struct netlink_link *link)
{
	*link = kernel.ports[index];
	return 0;
}

/* No pod's addresses can be read. */
FAKE(int, netlink_list_addresses, struct netlink *netlink, int nsid, int index,
    void (*found)(void *, const struct ipnet *), void *arg)
{
	struct ipnet net;

	ATF_REQUIRE(ipnet_parse("10.32.0.1/12", &net));
	for (uint32_t i = 0; index == BRIDGE && i < on_bridge; i++)
		found(arg, &net);
	return index == BRIDGE ? query("bridge") : -1;
}

FAKE(int, netlink_list_fdb, struct netlink *netlink, int bridge,
    void (*found)(void *, const uint8_t[6], int), void *arg)
{
	found(arg, (const uint8_t[6]){2}, 1);
	return 0;
}

/* The first neighbour has a MAC address that no port has learned. */
FAKE(int, netlink_list_neighbours, struct netlink *netlink, int index,
    void (*found)(void *, uint32_t, const uint8_t[6]), void *arg)
{
	for (uint32_t i = 0; i <= neighbours; i++)
		found(arg, POD(1 + i), (const uint8_t[6]){i == 0 ? 4 : 2});
	return 0;
}

static void
count_row(const struct imsg_in_use *row)
{
	rows++;
	hidden += row->hidden;
}

static bool
list(void)
{
	rows = hidden = 0;
	return in_use_list(&(struct in_use){NULL, BRIDGE, "tap",
	    settings.ipalloc_range, &settings.ip6map, quiet, count_row});
}

TEST(port_outside_bridge_is_listed_only_with_pod_alias)
{
	struct netlink_link *port = add_port(1);

	port->master = 0;
	ATF_CHECK(list() && rows == 0);
	strlcpy(port->alias, POD_ALIAS_PREFIX "id", sizeof(port->alias));
	ATF_CHECK(list() && rows == 1);
}

TEST(pod_with_unreadable_addresses_is_listed_as_hidden)
{
	add_port(1)->peer = 2;
	ATF_CHECK(list());
	ATF_CHECK_EQ(1, hidden);
}

TEST(list_is_incomplete_if_ports_cannot_be_listed)
{
	kernel.listing_fails = true;
	ATF_CHECK(!list());
}

TEST(list_is_cut_and_incomplete_beyond_limit)
{
	on_bridge = IN_USE_MAX;
	ATF_CHECK(list());
	on_bridge++;
	ATF_CHECK(!list());
	ATF_CHECK_EQ(IN_USE_MAX, rows);
}

TEST(hidden_port_gets_its_neighbours_up_to_a_limit)
{
	add_port(1);
	neighbours = 2;
	ATF_CHECK(list() && rows == 2);
	neighbours = IN_USE_MAX + 1;
	ATF_CHECK(list() && rows < IN_USE_MAX);
	CHECK_LOGGED("");
	quiet = false;
	list();
	ATF_CHECK_MSG(log_lines() == 1, "%s", calls.logged);
	CHECK_LOGGED("addresses are in use behind interface");
	fail_calls("bridge", EIO);
	list();
	CHECK_LOGGED("cannot list the addresses of the bridge");
}

TEST(only_a_foreign_port_is_a_change)
{
	const struct in_use host = {NULL, BRIDGE, "tap"};

	strlcpy(add_port(1)->name, "tap", IF_NAMESIZE);
	ATF_CHECK(!in_use_foreign_changed(&host));
	strlcpy(add_port(2)->name, "vm0", IF_NAMESIZE);
	ATF_CHECK(in_use_foreign_changed(&host));
}
