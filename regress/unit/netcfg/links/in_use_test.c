/* Which addresses netcfg finds behind the bridge, with a fake kernel. */
#include <errno.h>
#include <string.h>

#include "common/log.h"
#include "common/net/pod.h"
#include "regress/unit/child_fixture.h"
#include "weaved/netcfg/links/in_use.h"
#include "weaved/netcfg/links/link_cache.h"

#define BRIDGE 9

static struct {
	struct netlink_link ports[3]; /* by index; 0 is unused */
	bool listing_fails, bridge_fails;
} kernel;

static char logged[1024];
static uint32_t on_bridge; /* how many addresses the bridge has */
static size_t rows, hidden;
static uint32_t neighbours; /* with the MAC address that port 1 has learned */
static bool quiet = true;

FAKE(int, netlink_list_links, struct netlink *netlink,
    void (*found)(void *, const struct netlink_link *), void *arg)
{
	for (size_t i = 0; i < NROWS(kernel.ports); i++)
		if (kernel.ports[i].index != 0)
			found(arg, &kernel.ports[i]);
	errno = EIO;
	return kernel.listing_fails ? -1 : 0;
}

/* The kernel sends no notifications. */
FAKE(ssize_t, recv, int fd, void *data, size_t size, int flags)
{
	errno = EAGAIN;
	return -1;
}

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
	return index == BRIDGE && !kernel.bridge_fails ? 0 : -1;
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

static struct netlink_link *
add_port(int index)
{
	kernel.ports[index] = (struct netlink_link){index, .master = BRIDGE,
	    .name = POD_PORT_PREFIX "1", .kind = "veth", .nsid = index};
	link_cache_forget();
	return &kernel.ports[index];
}

static void
keep_line(void *arg, enum log_level level, const char *line)
{
	strlcat(logged, line, sizeof(logged));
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
	log_init(keep_line, NULL);
	link_cache_forget();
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
	CHECK_HAS(logged, "");
	quiet = false;
	list();
	ATF_CHECK_MSG(log_lines() == 1, "%s", logged);
	CHECK_HAS(logged, "addresses are in use behind interface");
	kernel.bridge_fails = true;
	list();
	CHECK_HAS(logged, "cannot list the addresses of the bridge");
}

TEST(only_a_foreign_port_is_a_change)
{
	const struct in_use host = {NULL, BRIDGE, "tap"};

	strlcpy(add_port(1)->name, "tap", IF_NAMESIZE);
	ATF_CHECK(!in_use_foreign_changed(&host));
	strlcpy(add_port(2)->name, "vm0", IF_NAMESIZE);
	ATF_CHECK(in_use_foreign_changed(&host));
}
