/* What pod_check() notices. The kernel is played. */
#include <sys/socket.h>

#include <errno.h>
#include <string.h>

#include "common/net/pod.h"
#include "regress/lib/test.h"

#define EXPECT(part) expect(__LINE__, (part))

static struct pod pod;
static struct {
	struct pod_links links;
	struct ipnet address;
	struct netlink_route route;
	int closed_ns; /* no socket can be opened in this namespace */
} kernel;

struct netlink *__wrap_netlink_open(int);
void __wrap_netlink_close(struct netlink *);
int __wrap_netlink_get_link(
    struct netlink *, const char *, struct netlink_link *);
int __wrap_pod_find_port(struct netlink *, const char *, struct netlink_link *);
int __wrap_netlink_list_addresses(
    struct netlink *, int, int, void (*)(void *, const struct ipnet *), void *);
int __wrap_netlink_list_routes(
    struct netlink *, void (*)(void *, const struct netlink_route *), void *);

struct netlink *
__wrap_netlink_open(int ns)
{
	errno = EMFILE;
	return ns == kernel.closed_ns ? NULL : (struct netlink *)&kernel;
}

void
__wrap_netlink_close(struct netlink *netlink)
{
}

int
__wrap_netlink_get_link(
    struct netlink *netlink, const char *name, struct netlink_link *link)
{
	*link = strcmp(name, "weave") == 0 ? kernel.links.bridge
					   : kernel.links.inside;
	errno = ENODEV;
	return link->index == 0 ? -1 : 0;
}

int
__wrap_pod_find_port(
    struct netlink *host, const char *id, struct netlink_link *port)
{
	*port = kernel.links.port;
	return 0;
}

int
__wrap_netlink_list_addresses(struct netlink *netlink, int nsid, int index,
    void (*found)(void *, const struct ipnet *), void *arg)
{
	found(arg, &kernel.address);
	return 0;
}

int
__wrap_netlink_list_routes(struct netlink *netlink,
    void (*found)(void *, const struct netlink_route *), void *arg)
{
	found(arg, &kernel.route);
	return 0;
}

/* Makes the pod and the kernel agree. */
static void
begin(void)
{
	pod = (struct pod){
	    "id", "weave", "eth0", .ns = 9, .naddresses = 1, .nroutes = 1};
	ATF_REQUIRE(ipnet_parse("10.32.0.7/12", &pod.addresses[0]));
	ATF_REQUIRE(ipnet_parse("10.96.0.0/16", &pod.routes[0].dst));
	kernel.links = (struct pod_links){.bridge = {1},
	    .port = {2, .master = 1, .peer = 3, .flags = IFF_UP,
		.name = "port"},
	    .inside = {3, .peer = 2, .flags = IFF_UP, .mtu = 1376, .mac = {2}}};
	kernel.address = pod.addresses[0];
	kernel.route = pod.routes[0];
	kernel.route.table = 100;
	kernel.closed_ns = 0;
}

/* Expects an error with this part, or success if NULL. Then begins again. */
static void
expect(int line, const char *part)
{
	char error[POD_ERROR_MAX] = "";
	struct pod_links links;
	const int result = pod_check(&pod, &links, error);

	ATF_CHECK_MSG(part == NULL
		? result == 0
		: result == -1 && strstr(error, part) != NULL,
	    "line %d: %s", line, error);
	begin();
}

TEST(missing_or_foreign_link_is_named)
{
	begin();
	kernel.links.bridge.index = 0;
	EXPECT("cannot find the bridge weave");
	kernel.links.port.flags = 0;
	EXPECT("port is down");
	kernel.links.inside.index = 0;
	EXPECT("has no interface eth0");
	kernel.links.inside.peer = 7;
	EXPECT("not a veth to port");
	kernel.links.port.peer = 7;
	EXPECT("not a veth to port");
}

TEST(mtu_mac_and_table_count_only_if_configured)
{
	begin();
	EXPECT(NULL);
	pod.mtu = 1376;
	pod.routes[0].table = 100;
	EXPECT(NULL);
	pod.mtu = 1400;
	EXPECT("has the MTU 1376, not 1400");
	pod.has_mac = true;
	EXPECT("another MAC address");
	pod.routes[0].table = 101;
	EXPECT("no route to 10.96.0.0/16");
}

TEST(prefix_lengths_must_match)
{
	begin();
	kernel.address.len = 24;
	EXPECT("no address 10.32.0.7/12");
	kernel.route.dst.len = 24;
	EXPECT("no route to 10.96.0.0/16");
}

TEST(both_namespaces_must_be_readable)
{
	begin();
	kernel.closed_ns = -1;
	EXPECT("cannot open a netlink socket");
	kernel.closed_ns = pod.ns;
	EXPECT("cannot open a netlink socket");
}
