/* Which addresses netcfg finds behind the bridge, with a fake kernel. */
#include <string.h>

#include "regress/unit/netcfg/bridge_fixture.h"
#include "weaved/netcfg/in_use.h"

static uint32_t on_bridge; /* how many addresses the bridge has */
static size_t rows, hidden;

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
	return index == BRIDGE ? 0 : -1;
}

FAKE(int, netlink_list_fdb, struct netlink *netlink, int bridge,
    void (*found)(void *, const uint8_t[6], int), void *arg)
{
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
	    settings.ipalloc_range, &settings.ip6map, true, count_row});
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
