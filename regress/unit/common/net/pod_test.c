/* How pods are attached, changed, listed and detached, in a fake kernel. */
#include <sys/socket.h>

#include <time.h>

#include "common/net/pod_internal.h"
#include "regress/lib/fakes/fake_links.h"

#define NS 9 /* descriptor of the pod's namespace */
#define NSID 4

static struct pod pod;
static struct pod_links links;
static char error[POD_ERROR_MAX];
static struct port_label labels[LINKS_MAX];
static size_t announced, forgotten; /* addresses */
static unsigned pauses;

static struct netlink_link *
add_veth(const char *name, const char *peer)
{
	struct netlink_link *port = add_link(&host_ns, name, "veth");
	struct netlink_link *inside = add_link(&pod_ns, peer, "veth");

	port->peer = inside->index;
	port->nsid = NSID;
	inside->peer = port->index;
	return port;
}

FAKE(int, netlink_make_veth, struct netlink *netlink,
    const struct netlink_veth *veth)
{
	if (call("make veth") == -1)
		return -1;
	memcpy(pod_ns.links[add_veth(veth->name, veth->peer)->peer].mac,
	    veth->mac, 6);
	return 0;
}

FAKE(int, netlink_get_nsid, struct netlink *netlink, int ns, int *nsid)
{
	*nsid = NSID;
	return query("nsid");
}

FAKE(int, netlink_add_route, struct netlink *netlink,
    const struct netlink_route *route)
{
	return call("route");
}

/* Keeps the product away from the sysctls of a namespace. */
FAKE(int, netlink_enter, int ns)
{
	return -1;
}

int __real_open(const char *, int, ...);

/* Keeps the product away from the sysctls of the host. */
FAKE(int, open, const char *path, int flags, int mode)
{
	errno = EROFS;
	return strncmp(path, "/proc/", 6) == 0 ? -1
					       : __real_open(path, flags, mode);
}

FAKE(int, nanosleep, const struct timespec *pause, struct timespec *left)
{
	pauses++;
	return 0;
}

FAKE(int, port_read, struct netlink *netlink, int index,
    struct port_label *label)
{
	*label = labels[index];
	return query("read label");
}

FAKE(int, port_write, struct netlink *netlink, int index,
    const struct port_label *label, unsigned parts)
{
	if (call("label") == -1)
		return -1;
	labels[index] = *label;
	return 0;
}

FAKE(void, announce_addresses, struct netlink *netlink, int ns,
    const struct netlink_link *link, const struct ipnet *addresses, size_t n)
{
	announced += n;
}

FAKE(void, conntrack_forget, const struct ipnet *addresses, size_t n)
{
	forgotten += n;
}

FAKE(void, shaper_remove, struct netlink *netlink, int port)
{
}

FAKE(void, shaper_sweep, struct netlink *netlink)
{
}

static int
guard(void *daemon, int port, char *text, size_t size)
{
	if (call("guard") == 0)
		return 1;
	strlcpy(text, "the guard refuses", size);
	return -1;
}

static void
begin(void)
{
	ATF_CHECK_EQ(0, open_sockets);
	clear_namespaces();
	add_link(&host_ns, "weave", "bridge");
	pod = (struct pod){"id", "weave", "eth0", NS,
	    .addresses = {net_of("10.32.0.7/12")}, .naddresses = 1,
	    .nroutes = 1, .guard = guard};
	announced = forgotten = 0;
}

static struct port_label *
attach(void)
{
	ATF_REQUIRE_MSG(pod_attach(&pod, &links, error) == 0, "%s", error);
	forget_calls();
	announced = forgotten = 0;
	return &labels[links.port.index];
}

static void
check_failure(int result, const char *part)
{
	ATF_CHECK_MSG(result == -1, "no failure with \"%s\"", part);
	CHECK_HAS(error, part);
	error[0] = '\0';
}

TEST(failed_attach_is_explained_and_leaves_nothing)
{
	static const struct {
		const char *call;
		int error;
		const char *message;
	} cases[] = {
	    {"open host", EMFILE, "cannot open a netlink socket"},
	    {"open pod", EMFILE, "cannot open a netlink socket"},
	    {"get weave", ENODEV, "cannot find the bridge weave"},
	    {"get veth", EIO, "cannot list the network interfaces"},
	    {"make veth", EPERM, "cannot make veth"},
	    {"by index", ENODEV, "removed by another program"},
	    {"label", EINVAL, "needs Linux 5.5"},
	    {"attach", EXFULL, "bridge weave has 1023 ports"},
	    {"attach", EPERM, "a port of weave"},
	    {"hairpin", EPERM, "cannot set the hairpin mode"},
	    {"guard", EIO, "the guard refuses"},
	    {"up veth", EPERM, "cannot set vethwepl"},
	    {"up eth0", EPERM, "cannot set eth0 of the pod up"},
	    {"add", EPERM, "the address 10.32.0.7/12"},
	    {"route", EPERM, "cannot add the route"},
	};

	for (size_t i = 0; i < LENGTH(cases); i++) {
		begin();
		fail_one_call(cases[i].call, cases[i].error, 0);
		check_failure(
		    pod_attach(&pod, &links, error), cases[i].message);
		ATF_CHECK(!pod_attached("id", -1, NULL) && announced == 0);
	}
	begin();
	pod.guard = NULL;
	fail_calls("label", EINVAL);
	attach();
}

TEST(attach_stops_waiting_for_a_port_that_is_gone)
{
	begin();
	fail_one_call("by index", ENODEV, 1);
	attach();
	ATF_CHECK_EQ(1, pauses);
}

TEST(mac_address_is_given_or_derived_from_ipv4_or_random)
{
	static const uint8_t given[6] = {2, 1, 2, 3, 4, 5};
	const uint64_t derived = (uint64_t)CTL_MAC_PREFIX << 32 | POD(7);

	begin();
	ATF_CHECK(peername_get(attach()->mac) != derived);
	pod.derive_mac = true;
	ATF_CHECK_EQ(derived, peername_get(attach()->mac));
	pod.naddresses = 0;
	ATF_CHECK(peername_get(attach()->mac) != derived);
	pod.has_mac = true;
	memcpy(pod.mac, given, 6);
	ATF_CHECK(memcmp(attach()->mac, given, 6) == 0);
	ATF_CHECK(memcmp(links.inside.mac, given, 6) == 0);

	pod.mac[5] = 9;
	fail_one_call("label", EINVAL, 0);
	check_failure(pod_update_label_mac(&pod, &links, error), "Linux 5.5");
	CHECK_CALLS("label");
	ATF_CHECK_EQ(0, pod_update_label_mac(&pod, &links, error));
	CHECK_CALLS("label; guard");
	ATF_CHECK_EQ(9, labels[links.port.index].mac[5]);
}

TEST(configure_gives_addresses_only_after_the_guard_knows_them)
{
	begin();
	attach();
	fail_calls("label", EINVAL);
	check_failure(pod_configure(&pod, &links, error), "Linux 5.5");
	CHECK_CALLS("label");
	fail_calls("guard", EIO);
	check_failure(pod_configure(&pod, &links, error), "guard refuses");
	CHECK_CALLS("label; guard");
	ATF_CHECK_EQ(0, announced);
	fail_calls(NULL, 0);
	ATF_CHECK_EQ(0, pod_configure(&pod, &links, error));
	CHECK_CALLS("label; guard; up eth0; add 10.32.0.7/12; route");
	ATF_CHECK_EQ(1, announced);
}

static struct netlink_link *
add_aliased(const char *name, const char *alias)
{
	struct netlink_link *port = add_veth(name, name);

	strlcpy(port->alias, alias, sizeof(port->alias));
	return port;
}

TEST(port_is_found_by_name_or_else_by_alias)
{
	struct netlink_link port;

	begin();
	attach();
	add_aliased("other", POD_ALIAS_PREFIX "other");
	fail_calls("list links", EIO);
	ATF_CHECK_EQ(0, pod_find_port(NULL, "id", &port));
	ATF_CHECK_EQ(-1, pod_find_port(NULL, "other", &port));
	/* The first name is found, but a later one may exist too. */
	fail_one_call("get veth", EIO, 1);
	ATF_CHECK_EQ(-1, pod_find_port(NULL, "id", &port));
	ATF_CHECK_EQ(0, pod_find_port(NULL, "other", &port));
	ATF_CHECK_STREQ("other", port.name);
	ATF_CHECK(pod_attached("other", NS, "other"));
	ATF_CHECK(!pod_attached("other", NS, "missing"));
	for (int i = 0; i < 9; i++)
		add_aliased("twin", POD_ALIAS_PREFIX "other");
	ATF_CHECK_EQ(-1, pod_find_port(NULL, "other", &port));
}

TEST(detach_reports_only_a_port_that_stays)
{
	begin();
	attach();
	fail_calls("get veth", EIO);
	check_failure(pod_detach("id", -1, NULL, error), "cannot list");
	fail_calls("delete", EPERM);
	check_failure(pod_detach("id", -1, NULL, error), "cannot remove");
	fail_calls("delete", ENODEV);
	ATF_CHECK(pod_detach("id", -1, NULL, error) == 0 && forgotten == 1);
	fail_calls("read label", EIO);
	ATF_CHECK(pod_detach("id", -1, NULL, error) == 0 && forgotten == 1);
	ATF_CHECK(!pod_attached("id", -1, NULL));
}

TEST(only_a_link_of_weave_net_is_adopted)
{
	for (int flaw = 0; flaw <= 7; flaw++) {
		struct netlink_link *port;

		begin();
		port =
		    add_veth(flaw == 1 ? "cali1" : POD_PORT_PREFIX "1", "eth0");
		if (flaw == 2)
			pod_ns.links[port->peer].kind[0] = '\0';
		port->peer += flaw == 3;
		port->nsid += flaw == 4;
		port->alias[0] = flaw == 5 ? 'x' : '\0';
		if (flaw >= 6)
			fail_calls(flaw == 6 ? "by index" : "nsid", EIO);
		ATF_CHECK_EQ_MSG(
		    flaw == 0, pod_adopt(&pod, error), "flaw %d", flaw);
		CHECK_CALLS(flaw == 0 ? "attach vethwepl1" : "");
	}
}

TEST(label_follows_changes_of_addresses)
{
	const struct ipnet net = net_of("10.32.0.8/12");
	struct port_label *label;

	begin();
	check_failure(
	    pod_change_address(&pod, &net, true, error), "no interface eth0");
	label = attach();
	fail_calls("by index", ENODEV);
	check_failure(pod_change_address(&pod, &net, true, error), "missing");
	fail_calls("guard", EIO);
	check_failure(pod_change_address(&pod, &net, true, error), "refuses");
	ATF_CHECK(errno == EAGAIN && label->naddresses == 1);
	fail_calls("add", EPERM);
	check_failure(
	    pod_change_address(&pod, &net, true, error), "cannot give eth0");
	fail_calls("remove", EPERM);
	ATF_CHECK_EQ(0, pod_change_address(&pod, &net, true, error));
	ATF_CHECK(label->naddresses == 2 && announced == 1);
	check_failure(
	    pod_change_address(&pod, &net, false, error), "cannot remove");
	fail_calls(NULL, 0);
	for (int i = 0; i < 2; i++) {
		errno = 0;
		ATF_CHECK_EQ(0, pod_change_address(&pod, &net, false, error));
		ATF_CHECK_EQ(1, label->naddresses);
	}
	/* An older release attached this pod. */
	*label = (struct port_label){0};
	ATF_CHECK_EQ(0, pod_change_address(&pod, &net, true, error));
	ATF_CHECK_EQ(0, label->naddresses);
}

TEST(full_label_refuses_an_address_only_for_a_guarded_pod)
{
	const struct ipnet net = net_of("10.32.0.8/12");

	begin();
	attach()->naddresses = PORT_LABEL_ADDRS_MAX;
	check_failure(
	    pod_change_address(&pod, &net, true, error), "only 16 addresses");
	pod.guard = NULL;
	ATF_CHECK_EQ(0, pod_change_address(&pod, &net, true, error));
	pod.guard = guard;
	pod.exempt = true;
	ATF_CHECK_EQ(0, pod_change_address(&pod, &net, true, error));
	ATF_CHECK_EQ(PORT_LABEL_ADDRS_MAX, labels[links.port.index].naddresses);
}

static void
record_row(void *arg, const struct pod_row *row)
{
	call("%s has %zu", row->id, row->naddresses);
}

TEST(list_has_our_pods_and_other_pods_of_the_bridge)
{
	struct netlink_link *port;

	begin();
	attach();
	add_address(&pod_ns, links.inside.index, net_of("fe80::1/64"));
	add_aliased("odd", POD_ALIAS_PREFIX "a b");
	add_veth("elsewhere", "eth1");
	add_veth("foreign", "eth2")->master = 1;
	add_link(&host_ns, "local", "veth")->master = 1;
	port = add_aliased("dummy", POD_ALIAS_PREFIX "dummy");
	port->kind[0] = '\0';
	ATF_CHECK_EQ(0, pod_list(NULL, record_row, NULL, error));
	CHECK_CALLS("id has 1; weave:port-4 has 0");
	ATF_CHECK_EQ(0, pod_list("weave", record_row, NULL, error));
	CHECK_CALLS(
	    "id has 1; weave:port-4 has 0; " CTL_PORT_ID "foreign has 0");
	fail_calls("list links", EIO);
	check_failure(pod_list(NULL, record_row, NULL, error), "cannot list");
	fail_calls("open", EMFILE);
	check_failure(pod_list(NULL, record_row, NULL, error), "cannot open");
	check_failure(
	    pod_bridge_addresses("weave", pod.addresses, error), "cannot open");
	fail_calls("list addresses", EIO);
	check_failure(
	    pod_bridge_addresses("weave", pod.addresses, error), "cannot list");
	check_failure(
	    pod_bridge_addresses("none", pod.addresses, error), "cannot find");
}
