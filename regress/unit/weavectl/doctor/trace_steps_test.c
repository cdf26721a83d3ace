/* What doctor concludes on the way to a pod or address. No packet is sent. */
#include <sys/socket.h>

#include <errno.h>
#include <string.h>

#include "common/ctl_policy.h"
#include "common/names.h"
#include "common/net/route_lookup.h"
#include "regress/lib/fakes/status_rows.h"
#include "regress/lib/test.h"
#include "weavectl/doctor/trace_internal.h"

#define BRIDGE 5
#define ADD(type, name, ...) \
	sample_add(          \
	    &report, (type), &(struct name){__VA_ARGS__}, sizeof(struct name))
#define EXPECT(name, verdict, part) \
	expect(__LINE__, (name), DOCTOR_##verdict, (part))

static struct report report;
static struct trace trace;
static struct doctor_checks checks;
static const struct doctor_check client_ok = {"client", DOCTOR_OK};
static const struct ctl_ipam_peer host1 = {SAMPLE_NAME(1), .self = 1};
static const struct ctl_ipam_peer host2 = {SAMPLE_NAME(2)};

static struct network {
	int link; /* by which all routes lead */
	int tcp_error, arp;
	bool no_cap_net_raw;
	bool has_rule; /* the diagnosis blames a rule */
	const char *sysctl_off; /* a part of their names, or NULL */
	unsigned probes;
} network;

void __wrap_doctor_probe(struct endpoint, bool, struct doctor_probe *);
int __wrap_doctor_probe_udp(struct ipaddr, struct endpoint);
void __wrap_doctor_try(struct doctor *);
bool __wrap_doctor_diagnose(
    const struct doctor_failure *, struct doctor_check *);
int __wrap_doctor_open_ns(struct netlink *, int, const char *);
int __wrap_acd_probe(const struct ctl_status *, uint32_t, int, uint8_t[6]);
int __wrap_netlink_lookup(
    struct netlink *, struct ipaddr, struct netlink_route *);
int __wrap_route_lookup_marked(
    struct netlink *, struct ipaddr, struct ipaddr, uint32_t, char *);
FILE *__wrap_fopen(const char *, const char *);
FILE *__real_fopen(const char *, const char *);

void
__wrap_doctor_probe(struct endpoint at, bool ports, struct doctor_probe *probe)
{
	network.probes++;
	probe->tried_ports = ports;
	probe->tcp_error = network.tcp_error;
	probe->no_cap_net_raw = network.no_cap_net_raw;
}

int
__wrap_doctor_probe_udp(struct ipaddr from, struct endpoint to)
{
	return 0;
}

void
__wrap_doctor_try(struct doctor *doctor)
{
	__wrap_doctor_probe(doctor->at, true, &doctor->probe);
}

bool
__wrap_doctor_diagnose(
    const struct doctor_failure *failure, struct doctor_check *check)
{
	if (network.has_rule)
		doctor_advise(check, "a rule drops it");
	return check->has_cause = network.has_rule;
}

int
__wrap_doctor_open_ns(struct netlink *netlink, int nsid, const char *hint)
{
	return -1;
}

int
__wrap_acd_probe(
    const struct ctl_status *status, uint32_t addr, int probes, uint8_t mac[6])
{
	memset(mac, 2, 6);
	return network.arp;
}

int
__wrap_netlink_lookup(
    struct netlink *netlink, struct ipaddr to, struct netlink_route *route)
{
	*route = (struct netlink_route){{AF_INET}, .index = network.link};
	return 0;
}

int
__wrap_route_lookup_marked(struct netlink *netlink, struct ipaddr from,
    struct ipaddr to, uint32_t mark, char *text)
{
	return network.link;
}

FILE *
__wrap_fopen(const char *path, const char *mode)
{
	static char on[] = "1", off[] = "0";
	const bool is_off = network.sysctl_off != NULL &&
	    strstr(path, network.sysctl_off) != NULL;

	if (strstr(path, "/proc/sys/") != path)
		return __real_fopen(path, mode);
	return fmemopen(is_off ? off : on, 1, mode);
}

/* Begins with a target outside the mesh, which answers. */
static void
begin(const char *address)
{
	report_free(&report);
	report = (struct report){0};
	ADD(CTL_STATUS, ctl_status, .name = SAMPLE_NAME(1), .port = 6783,
	    .encryption = 1, .mtu = 1376);
	ADD(CTL_PEER, ctl_peer, SAMPLE_NAME(1), "host1", .self = 1);
	network = (struct network){.link = BRIDGE};
	trace = (struct trace){&report, .sender = "",
	    .bridge = {BRIDGE, .mtu = 1376, .name = "weave"},
	    .gateway = ipaddr_from_ipv4(0x0a200001)};
	ATF_REQUIRE(ipnet_parse_address(address, &trace.net));
	trace.at.addr = ipnet_address(&trace.net);
	strlcpy(trace.address, address, sizeof(trace.address));
}

static void
begin_remote_pod(void)
{
	begin("10.32.0.7");
	ADD(CTL_PEER, ctl_peer, SAMPLE_NAME(2), "host2");
	trace.inside = true;
	trace.owner = &host2;
}

static void
begin_local_pod(void)
{
	begin("10.32.0.7");
	trace.inside = true;
	trace.owner = &host1;
	trace.pod.port = (struct netlink_link){9, .name = "port", .mtu = 1376,
	    .flags = IFF_UP | IFF_RUNNING, .forwards = true};
}

static void
walk(const struct doctor_check *client_result)
{
	checks.count = 0;
	network.probes = 0;
	trace.probe = (struct doctor_probe){0};
	trace_walk(&trace, client_result, &checks);
}

/* Returns the last line with this name, or NULL. */
static const struct doctor_check *
line(const char *name)
{
	for (size_t i = checks.count; i-- > 0;)
		if (strcmp(checks.list[i].name, name) == 0)
			return &checks.list[i];
	return NULL;
}

/* Expects "part" in the text or the advice of a line. */
static void
expect(int at, const char *name, enum doctor_verdict verdict, const char *part)
{
	const struct doctor_check *check = line(name);

	ATF_REQUIRE_MSG(check != NULL, "line %d: no %s", at, name);
	ATF_CHECK_MSG(check->verdict == verdict &&
		(strstr(check->text, part) != NULL ||
		    strstr(check->advice, part) != NULL),
	    "line %d: %d: %s; %s", at, check->verdict, check->text,
	    check->advice);
}

TEST(address_of_this_host_without_pod_is_probed_once)
{
	begin_local_pod();
	trace.pod.port.index = 0;
	walk(NULL);
	EXPECT("address", OK, "belongs to this host");
	ATF_CHECK(line("path") == NULL);
	ATF_CHECK_EQ(1, network.probes);
	network.tcp_error = ETIMEDOUT;
	walk(NULL);
	EXPECT("address", PROBLEM, "no pod has it");
}

TEST(only_a_duplicate_of_this_address_is_reported)
{
	static const struct {
		enum cause cause;
		const char *address;
		bool reported;
	} cases[] = {{CAUSE_ADDRESS_TWICE, "10.32.0.7", true},
	    {CAUSE_ADDRESS_TWICE_HERE, "10.32.0.7", true},
	    {CAUSE_ADDRESS_TWICE, "10.32.0.77", false},
	    {CAUSE_GUARD_BROADCASTS, "10.32.0.7", false}};

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct ctl_cause warning = {cases[i].cause, CTL_WARNING};

		begin_local_pod();
		snprintf(warning.text, sizeof(warning.text),
		    "two pods use %s now", cases[i].address);
		sample_add(&report, CTL_CAUSE, &warning, sizeof(warning));
		walk(NULL);
		if (cases[i].reported)
			EXPECT("address", PROBLEM, warning.text);
		else
			EXPECT("address", OK, "is the pod");
	}
}

TEST(forwarding_port_without_carrier_is_a_problem)
{
	begin_local_pod();
	trace.pod.port.flags = IFF_UP;
	walk(NULL);
	EXPECT("link", PROBLEM, "the pod's interface is down");
}

TEST(mixed_mtus_concern_only_a_pod_below_the_bridge)
{
	begin_local_pod();
	ADD(CTL_CAUSE, ctl_cause, CAUSE_MTU_MIXED, CTL_WARNING, "mixed MTUs");
	walk(NULL);
	EXPECT("mtu", OK, "the pod uses 1376");
	trace.pod.port.mtu = 1300;
	walk(NULL);
	EXPECT("mtu", PROBLEM, "mixed MTUs");
	walk(&client_ok);
	EXPECT("mtu", NOTE, "mixed MTUs");
}

TEST(without_paths_only_hosts_in_the_mesh_are_reachable)
{
	begin_remote_pod();
	walk(NULL);
	EXPECT("path", OK, "it is in the mesh");
	EXPECT("mtu", UNKNOWN, "only while the peer is connected");
	begin("10.32.0.7");
	trace.inside = true;
	trace.owner = &host2;
	walk(NULL);
	EXPECT("path", PROBLEM, "none to ");
}

TEST(readable_path_reaches_the_host_and_may_know_its_mtu)
{
	for (uint32_t mtu = 0; mtu <= 1400; mtu += 1400) {
		begin_remote_pod();
		ADD(CTL_PATH, ctl_path, SAMPLE_NAME(2), SAMPLE_NAME(3),
		    .kind = CTL_PATH_READABLE, .mtu = mtu);
		walk(NULL);
		EXPECT("path", OK, "to host2");
		if (mtu == 0)
			EXPECT("mtu", UNKNOWN, "only while");
		else
			EXPECT("mtu", OK, "the path allows 1400");
	}
}

static void
begin_failed_dial(enum ctl_path_kind kind, uint64_t relay)
{
	begin_remote_pod();
	ADD(CTL_CONNECTION, ctl_connection, CTL_FAILED, .outbound = 1,
	    .has_peer = 1, .peer = SAMPLE_NAME(2), .address = "192.0.2.2:6783");
	ADD(CTL_PATH, ctl_path, SAMPLE_NAME(2), relay, .kind = kind);
	network.tcp_error = ETIMEDOUT;
}

TEST(missing_path_is_explained_by_the_most_basic_fault)
{
	begin_failed_dial(CTL_PATH_NONE, 0);
	walk(NULL);
	EXPECT("path", PROBLEM, "no answer");
	network.has_rule = true;
	walk(NULL);
	EXPECT("path", PROBLEM, "a rule drops it");
}

TEST(blocked_path_is_not_blamed_on_the_connection)
{
	begin_failed_dial(CTL_PATH_BLOCKED, SAMPLE_NAME(3));
	walk(NULL);
	EXPECT("path", PROBLEM, "relayed by");
}

TEST(pod_without_route_by_the_bridge_gets_only_arp)
{
	begin_remote_pod();
	network.link = BRIDGE + 1;
	network.arp = 1;
	walk(NULL);
	ATF_CHECK_EQ(0, network.probes);
	EXPECT("answer", UNKNOWN, "answers ARP, from 02:02:02:02:02:02");
	network.arp = 0;
	walk(NULL);
	EXPECT("answer", PROBLEM, "does not answer");
	network.arp = -1;
	walk(NULL);
	EXPECT("answer", UNKNOWN, "cannot ask the pod");
	trace.in_bridge_subnet = true;
	walk(NULL);
	EXPECT("answer", PROBLEM, "does not route 10.32.0.7 to the bridge");
}

TEST(local_pod_may_ignore_a_host_outside_its_subnet)
{
	begin_local_pod();
	trace.in_bridge_subnet = true;
	network.tcp_error = ETIMEDOUT;
	network.arp = 1;
	walk(NULL);
	EXPECT("answer", PROBLEM, "neither a ping nor TCP");
	trace.pod.naddresses = 1;
	ATF_REQUIRE(ipnet_parse("10.32.0.7/24", &trace.pod.addresses[0]));
	walk(NULL);
	EXPECT("answer", PROBLEM, "neither a ping nor TCP");
	trace.gateway = ipaddr_from_ipv4(0x0a200101);
	walk(NULL);
	EXPECT("answer", UNKNOWN, "outside its subnet");
	network.arp = 0;
	walk(NULL);
	EXPECT("answer", PROBLEM, "does not answer");
	network.arp = 1;
	trace.gateway = (struct ipaddr){0};
	walk(NULL);
	EXPECT("answer", PROBLEM, "neither a ping nor TCP");
}

TEST(policy_may_explain_the_timeout_of_a_living_remote_pod)
{
	begin_remote_pod();
	ADD(CTL_NETPOL, ctl_netpol, 0);
	network.tcp_error = ETIMEDOUT;
	walk(NULL);
	EXPECT("answer", PROBLEM, "does not answer");
	network.no_cap_net_raw = true;
	walk(NULL);
	EXPECT("answer", UNKNOWN, "a network policy may refuse");
	network.no_cap_net_raw = false;
	network.arp = 1;
	walk(NULL);
	EXPECT("answer", UNKNOWN, "a network policy may refuse");
	network.has_rule = true;
	walk(NULL);
	EXPECT("answer", PROBLEM, "a rule drops it");
}

TEST(advice_names_the_sysctl_that_stops_forwarding)
{
	begin("192.0.2.9");
	network.sysctl_off = "forward";
	walk(NULL);
	EXPECT("forwarding", PROBLEM, "net/ipv4/ip_forward=1");
	network.sysctl_off = "conf/weave";
	walk(NULL);
	EXPECT("forwarding", PROBLEM, "net/ipv4/conf/weave/forwarding=1");
	begin("2001:db8::9");
	network.sysctl_off = "conf/weave";
	walk(NULL);
	EXPECT("forwarding", OK, "forwards packets");
}

TEST(udp_port_outside_needs_no_answer_by_tcp)
{
	begin("192.0.2.9");
	trace.udp = true;
	trace.at.port = 53;
	network.tcp_error = ETIMEDOUT;
	walk(NULL);
	EXPECT("answer", OK, "answers at UDP port 53");
	ATF_CHECK(line("masquerade") == NULL);
}

TEST(scope_encrypts_only_what_is_in_force)
{
	begin("192.0.2.9");
	ADD(CTL_SCOPE, ctl_scope, SCOPE_NODE_TO_NODE, SCOPE_POD_TO_NODE);
	walk(NULL);
	EXPECT("encryption", NOTE, "this node's packets to 192.0.2.9 are not");
	begin("192.0.2.9");
	ADD(CTL_SCOPE, ctl_scope, SCOPE_NODE_TO_NODE, SCOPE_NODE_TO_NODE);
	walk(NULL);
	EXPECT("encryption", OK, "this node's packets to 192.0.2.9 take");
}

static void
add_listener(uint64_t peer)
{
	struct ctl_multicast row = {peer, .state = CTL_SNOOPING_ON};

	memcpy(row.group, &trace.at.addr, sizeof(row.group));
	sample_add(&report, CTL_MULTICAST, &row, sizeof(row));
}

TEST(listeners_are_listed_as_far_as_they_fit)
{
	begin("239.1.1.1");
	ADD(CTL_PEER, ctl_peer, SAMPLE_NAME(2), "host2");
	add_listener(SAMPLE_NAME(1));
	add_listener(SAMPLE_NAME(2));
	walk(NULL);
	EXPECT("listeners", OK, "has listeners on host1, host2");
	ATF_CHECK(strstr(line("listeners")->text, "...") == NULL);
	for (unsigned i = 3; i < 20; i++)
		add_listener(SAMPLE_NAME(i));
	walk(NULL);
	EXPECT("listeners", OK, "...");
}

TEST(link_local_group_needs_no_listener)
{
	begin("224.0.0.251");
	walk(NULL);
	EXPECT("listeners", OK, "link-local group");
}

TEST(link_local_ipv6_does_not_cross_host_ranges)
{
	const struct ctl_ranges ranges = {0};

	begin("ff02::fb");
	walk(NULL);
	EXPECT("listeners", OK, "link-local group");
	report_add(&report, CTL_RANGES, &ranges, sizeof(ranges));
	walk(NULL);
	EXPECT("listeners", PROBLEM, "stays on its host");
}

TEST(pod_is_named_by_its_primary_name)
{
	char name[TEXT_CLEAN_MAX];

	begin_remote_pod();
	ADD(CTL_NAME, ctl_name, .name = "alias." NAMES_DOMAIN,
	    .addr = 0x0a200007);
	ADD(CTL_NAME, ctl_name, .name = "db." NAMES_DOMAIN, .addr = 0x0a200007,
	    .primary = 1);
	ADD(CTL_NAME, ctl_name, .name = "last." NAMES_DOMAIN,
	    .addr = 0x0a200007);
	ATF_CHECK_STREQ("db", trace_name_pod(&trace, name));
	/* This address begins with the same four bytes. */
	ATF_REQUIRE(ipnet_parse_address("a20:7::", &trace.net));
	ATF_CHECK_STREQ("", trace_name_pod(&trace, name));
}

TEST(encryption_is_promised_only_if_the_scope_covers_the_target)
{
	struct ctl_scope *scope;

	begin("192.0.2.1");
	ADD(CTL_SCOPE, ctl_scope, .exempt = {2, {22, 443}});
	scope = report.rows[CTL_SCOPE].data;
	trace.client_netlink = (struct netlink *)&network;
	walk(&client_ok);
	EXPECT("encryption", NOTE, "set encryptionScope=pod-to-node");
	scope->setting = scope->in_force = SCOPE_POD_TO_NODE;
	ADD(CTL_CAUSE, ctl_cause, CAUSE_SCOPE_NODES, CTL_WARNING, "some nodes");
	walk(&client_ok);
	EXPECT("encryption", OK, "take the overlay");
	trace.at.port = 443;
	walk(&client_ok);
	EXPECT("encryption", NOTE, "encryption-exempt-ports");
	network.link = BRIDGE + 1;
	walk(&client_ok);
	EXPECT("encryption", NOTE, "only the first InternalIP");
	network.link = ROUTE_LOCAL;
	walk(&client_ok);
	ATF_CHECK(line("encryption") == NULL);
}

TEST(group_needs_a_listener_or_a_host_that_gets_all)
{
	begin("239.1.1.1");
	ADD(CTL_MULTICAST, ctl_multicast, SAMPLE_NAME(2),
	    {[10] = 0xff, 0xff, 239, 1, 1, 2});
	walk(NULL);
	EXPECT("listeners", PROBLEM, "no pod of any host");
	ADD(CTL_MULTICAST, ctl_multicast, SAMPLE_NAME(3),
	    .state = CTL_SNOOPING_ROUTER);
	walk(NULL);
	EXPECT("listeners", UNKNOWN, "get all multicast");
}

TEST(local_pod_needs_a_forwarding_port_with_its_mtu_and_its_label)
{
	begin_local_pod();
	trace.pod.inside = (struct netlink_link){2, .mtu = 1376};
	trace.port_label.has_mac = true;
	ADD(CTL_GUARD_STATE, ctl_guard, 1, 1);
	walk(NULL);
	EXPECT("guard", PROBLEM, "was not given 10.32.0.7");
	trace.port_label.addresses[trace.port_label.naddresses++] = trace.net;
	walk(NULL);
	EXPECT("guard", OK, "its own addresses");
	EXPECT("answer", OK, "answers");
	trace.pod.inside.mac[0] = 2;
	walk(NULL);
	EXPECT("guard", PROBLEM, "its present MAC address");
	trace.pod.inside.mtu = 1500;
	walk(NULL);
	EXPECT("mtu", PROBLEM, "uses 1500, but its port 1376");
	trace.pod.port.forwards = false;
	walk(&client_ok);
	EXPECT("link", PROBLEM, "is down");
}

TEST(outside_address_needs_this_host_as_a_gateway)
{
	begin("192.0.2.1");
	walk(NULL);
	EXPECT("address", OK, "outside the mesh");
	EXPECT("answer", OK, "answers TCP");
	EXPECT("masquerade", UNKNOWN, "no pod has tried");
	trace.client_netlink = (struct netlink *)&network;
	walk(&(struct doctor_check){"client", DOCTOR_PROBLEM});
	ATF_CHECK(line("masquerade") == NULL);
	trace.gateway = (struct ipaddr){0};
	walk(NULL);
	EXPECT("route", PROBLEM, "weavectl ip expose");
	walk(&client_ok);
	EXPECT("route", NOTE, "weavectl ip expose");
	EXPECT("forwarding", OK, "forwards");

	begin("192.0.2.1");
	network.sysctl_off = "forward";
	walk(NULL);
	EXPECT("forwarding", PROBLEM, "net/ipv4/ip_forward=1");
	begin("2001:db8::1");
	network.sysctl_off = "forward";
	walk(NULL);
	EXPECT("forwarding", PROBLEM, "conf/all/forwarding=1");
}

TEST(firewall_concerns_pods_only_with_br_netfilter)
{
	begin_local_pod();
	ADD(CTL_CAUSE, ctl_cause, CAUSE_CHAIN_DROPS, CTL_WARNING, "it drops");
	walk(NULL);
	EXPECT("firewall", PROBLEM, "it drops");
	network.sysctl_off = "bridge-nf";
	walk(NULL);
	ATF_CHECK(line("firewall") == NULL);
	trace.inside = false;
	walk(NULL);
	EXPECT("firewall", PROBLEM, "it drops");

	begin("10.32.0.7");
	trace.inside = true;
	walk(NULL);
	EXPECT("address", UNKNOWN, "IPAM does not know");
	ATF_CHECK(line("path") == NULL);
}
