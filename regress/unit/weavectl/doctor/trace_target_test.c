/*
 * Which pod or host doctor takes an argument for. The kernel is played:
 * WRAP_trace_target in tests.mk lists the functions that are replaced here.
 */
#include <sys/socket.h>

#include <errno.h>
#include <string.h>

#include "regress/lib/fakes/status_rows.h"
#include "regress/lib/test.h"
#include "weavectl/doctor/trace_internal.h"

#define ADD(type, name, ...) \
	sample_add(          \
	    &report, (type), &(struct name){__VA_ARGS__}, sizeof(struct name))

static struct report report;
static struct trace trace;
static struct pod_row pod;
static struct port_label label;
static struct netlink *client;
static bool has_bridge = true;
static unsigned probes;

bool __wrap_doctor_find_bridge(
    struct netlink *, const struct ctl_status *, struct netlink_link *);
void __wrap_doctor_probe(struct endpoint, bool, struct doctor_probe *);
int __wrap_pod_bridge_addresses(const char *, struct ipnet *, char *);
int __wrap_pod_list(
    const char *, void (*)(void *, const struct pod_row *), void *, char *);
int __wrap_port_read(struct netlink *, int, struct port_label *);
int __wrap_netlink_lookup(
    struct netlink *, struct ipaddr, struct netlink_route *);

bool
__wrap_doctor_find_bridge(struct netlink *netlink,
    const struct ctl_status *status, struct netlink_link *bridge)
{
	return has_bridge;
}

/* No weaved answers. */
void
__wrap_doctor_probe(struct endpoint at, bool ports, struct doctor_probe *probe)
{
	probes++;
}

int
__wrap_pod_bridge_addresses(const char *bridge, struct ipnet *nets, char *error)
{
	return 0;
}

int
__wrap_pod_list(const char *bridge,
    void (*found)(void *, const struct pod_row *), void *arg, char *error)
{
	found(arg, &pod);
	return 0;
}

int
__wrap_port_read(struct netlink *netlink, int index, struct port_label *read)
{
	*read = label;
	return 0;
}

/* The client has a route to its subnet for IPv6, else the default route. */
int
__wrap_netlink_lookup(
    struct netlink *netlink, struct ipaddr to, struct netlink_route *route)
{
	*route = (struct netlink_route){.dst.len = ipaddr_is_ipv6(to) ? 64 : 0};
	return 0;
}

/* This host has one pod, with a short id and without a name. */
static void
begin(void)
{
	ADD(CTL_STATUS, ctl_status, .name = SAMPLE_NAME(1), .port = 6783);
	ADD(CTL_IPAM, ctl_ipam, .range_addr = 0x0a200000, .range_len = 12,
	    .total = 1 << 20);
	pod = (struct pod_row){"a1", {9}, {2}, .naddresses = 1};
	ATF_REQUIRE(ipnet_parse("10.32.0.7/12", &pod.addresses[0]));
}

/* Returns the address to trace, or "" if the text is no such target. */
static const char *
resolve(const char *text)
{
	trace = (struct trace){&report, .client_netlink = client};
	probes = 0;
	return trace_resolve(&trace, text, true) ? trace.address : "";
}

TEST(short_id_must_be_given_whole)
{
	begin();
	ATF_CHECK_STREQ("10.32.0.7", resolve("a1"));
	ATF_CHECK_STREQ("", resolve("a"));
	ATF_CHECK_STREQ("", resolve(""));
}

TEST(nothing_is_traced_outside_the_daemons_namespace)
{
	begin();
	has_bridge = false;
	ATF_CHECK_STREQ("", resolve("a1"));
}

TEST(pod_that_cannot_be_entered_has_the_addresses_of_its_label)
{
	begin();
	label.naddresses = 1;
	ATF_REQUIRE(ipnet_parse_address("10.32.0.8", &label.addresses[0]));
	ATF_CHECK_STREQ("10.32.0.7", resolve("a1"));
	pod.inside.index = 0;
	ATF_CHECK_STREQ("10.32.0.8", resolve("a1"));
}

TEST(client_prefers_an_address_without_the_default_route)
{
	begin();
	ATF_REQUIRE(
	    ipnet_parse("fd00::7/64", &pod.addresses[pod.naddresses++]));
	ATF_CHECK_STREQ("10.32.0.7", resolve("a1"));
	client = (struct netlink *)&pod;
	ATF_CHECK_STREQ("fd00::7", resolve("a1"));
}

TEST(ipv6_address_is_not_in_the_ipv4_range)
{
	begin();
	/* This address begins with the four bytes of 10.32.0.9. */
	ATF_CHECK_STREQ("a20:9::", resolve("a20:9::"));
	ATF_CHECK(!trace.inside);
}

TEST(port_of_a_connection_means_the_peer)
{
	begin();
	ADD(CTL_CONNECTION, ctl_connection, CTL_ESTABLISHED, .outbound = 1,
	    .has_peer = 1, .peer = SAMPLE_NAME(2), .address = "192.0.2.2:7000");
	ATF_CHECK_STREQ("", resolve("192.0.2.2:7000"));
	ATF_CHECK_EQ(0, probes);
	ATF_CHECK_STREQ("192.0.2.2", resolve("192.0.2.2:80"));
}
