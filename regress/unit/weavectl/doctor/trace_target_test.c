/* Which pod or host doctor takes an argument for. The kernel is played. */
#include <sys/socket.h>

#include <errno.h>
#include <netdb.h>
#include <string.h>

#include "common/names.h"
#include "regress/lib/fakes/status_rows.h"
#include "regress/lib/fakes/faked_steps.h"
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
static bool weaved_answers, has_gateway;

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

void
__wrap_doctor_probe(struct endpoint at, bool ports, struct doctor_probe *probe)
{
	probes++;
	probe->has_header = weaved_answers;
}

int
__wrap_pod_bridge_addresses(const char *bridge, struct ipnet *nets, char *error)
{
	nets[0] = ipnet_from_ipv4(0x0a630001, 24);
	return has_gateway;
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

/* No name has an address. */
FAKE(int, getaddrinfo, const char *name, const char *service,
    const struct addrinfo *hints, struct addrinfo **found)
{
	return EAI_NONAME;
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

TEST(pod_is_found_by_its_names_and_keeps_port_and_protocol)
{
	static const char *const texts[] = {"WEB", "shop/web", "0123456789",
	    "0123", "web:53/UDP", "web:53/tcp", "web:53"};

	begin();
	label = (struct port_label){.namespace = "shop", .name = "web"};
	strlcpy(pod.id, "net/eth0/0123456789", sizeof(pod.id));
	for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
		ATF_CHECK_STREQ("10.32.0.7", resolve(texts[i]));
		ATF_CHECK_EQ(i < 4 ? 0 : 53, trace.at.port);
		ATF_CHECK_EQ(i == 4, trace.udp);
		ATF_CHECK_EQ(9, trace.pod.port.index);
	}
	ATF_CHECK_STREQ("", resolve("0124:x"));
	ATF_CHECK_STREQ("", resolve("web:53/x"));
	ATF_CHECK_STREQ("10.32.0.8", resolve("10.32.0.8"));
	ATF_CHECK_EQ(0, trace.pod.port.index);
}

TEST(name_in_the_dns_leads_to_the_pod_and_to_its_host)
{
	char name[TEXT_CLEAN_MAX];

	begin();
	ADD(CTL_NAME, ctl_name, "x", "alias." NAMES_DOMAIN, .addr = 0x0a200109);
	ADD(CTL_NAME, ctl_name, "fedcba", "db." NAMES_DOMAIN,
	    .addr = 0x0a200109, .primary = 1);
	ADD(CTL_NAME, ctl_name, "y", "web." NAMES_DOMAIN, .addr = 0x0a200007);
	for (uint32_t i = 0; i < 3; i++) {
		ADD(CTL_RING_ENTRY, ctl_ring_entry, SAMPLE_NAME(1 + i),
		    0x0a200000 + 256 * i, 256);
		ADD(CTL_IPAM_PEER, ctl_ipam_peer, SAMPLE_NAME(1 + i));
	}
	ATF_CHECK_STREQ("10.32.1.9", resolve("fedc"));
	ATF_CHECK_STREQ("10.32.1.9", resolve("alias"));
	ATF_CHECK(trace.owner != NULL && trace.owner->peer == SAMPLE_NAME(2));
	ATF_CHECK_STREQ("db", trace_name_pod(&trace, name));

	/* A name in the label is better, unless it is only a path. */
	strlcpy(label.name, "_run_x", sizeof(label.name));
	ATF_CHECK_STREQ("10.32.0.7", resolve("web"));
	ATF_CHECK_STREQ("web", trace_name_pod(&trace, name));
	strlcpy(label.name, "blue", sizeof(label.name));
	ATF_CHECK_STREQ("10.32.0.7", resolve("web"));
	ATF_CHECK_STREQ("blue", trace_name_pod(&trace, name));
}

TEST(host_is_left_to_the_examination_of_peers)
{
	begin();
	ADD(CTL_PEER, ctl_peer, SAMPLE_NAME(2), "a1");
	ADD(CTL_PEER_CONNECTION, ctl_peer_connection, SAMPLE_NAME(2),
	    .address = "192.0.2.2:6783");
	ADD(CTL_TARGET, ctl_target, "192.0.2.3");
	ADD(CTL_TARGET, ctl_target, "10.32.0.3");
	ADD(CTL_IPAM_PEER, ctl_ipam_peer, SAMPLE_NAME(4), "gone");
	ADD(CTL_CONNECTION, ctl_connection, CTL_FAILED, .peer = SAMPLE_NAME(4),
	    .address = "10.32.0.4:6783");
	ATF_CHECK_STREQ("", resolve("a1"));
	ATF_CHECK_STREQ("", resolve("8a:3e:00:00:00:02"));
	ATF_CHECK_STREQ("", resolve("192.0.2.2"));
	ATF_CHECK_STREQ("", resolve("192.0.2.3"));
	ATF_CHECK_STREQ("", resolve("192.0.2.3:6783"));
	ATF_CHECK_STREQ("", resolve("10.32.0.3:80"));
	ATF_CHECK_STREQ("", resolve("gone"));
	ATF_CHECK_STREQ("", resolve("192.0.2.9:6783"));
	ATF_CHECK_STREQ("10.32.0.4", resolve("10.32.0.4"));
	ATF_CHECK_EQ(0, probes);
	ATF_CHECK_STREQ("192.0.2.9", resolve("192.0.2.9"));
	weaved_answers = true;
	ATF_CHECK_STREQ("", resolve("192.0.2.9"));
	ATF_CHECK_STREQ("239.1.1.1", resolve("239.1.1.1"));

	/* As a client or its target, the same words name pods or addresses. */
	trace = (struct trace){&report};
	ATF_CHECK(trace_resolve(&trace, "a1", false));
	trace = (struct trace){&report};
	ATF_CHECK(trace_resolve(&trace, "192.0.2.3", false));
}

TEST(without_a_pod_network_any_address_is_a_peer)
{
	report.status.port = 6783;
	ATF_CHECK_STREQ("", resolve("192.0.2.9"));
	has_gateway = true;
	ATF_CHECK_STREQ("192.0.2.9", resolve("192.0.2.9"));
	ATF_CHECK_STREQ("", resolve("2001:db8::9"));
}
