/*
 * The steps of a trace (trace.c). Each gives one line of doctor's output, or
 * none if it leaves the text empty. trace_walk() runs those rows of the table
 * "steps" that apply to the kind of target.
 *
 * The order matters: step_address() sets trace->host_name, and step_path() sets
 * trace->host, for later steps. trace->probe keeps the answers of the first
 * probe, so that later steps need not repeat it.
 */
#include <sys/socket.h>

#include <errno.h>
#include <linux/rtnetlink.h>
#include <string.h>
#include <unistd.h>

#include "common/ctl_policy.h"
#include "common/net/acd.h"
#include "common/net/netlink_lookup.h"
#include "common/net/route_lookup.h"
#include "common/output/paths.h"
#include "weavectl/doctor/trace_internal.h"

#define ARP_TRIES 10

enum pod_reply {
	POD_NOT_ASKED, /* this host can send neither IP nor ARP to it */
	POD_SILENT,
	POD_ANSWERS /* at least ARP */
};

/* How the pods of this host would send to the target. */
struct scan {
	const struct trace *trace;
	size_t pods;
	bool bypass; /* one of them has another interface for it */
};

typedef void step(struct trace *, struct doctor_check *);

static step step_address, step_duplicate, step_scan, step_bypass, step_link,
    step_path, step_pod_mtu, step_path_mtu, step_guard, step_firewall,
    step_answer, step_route, step_forwarding, step_outside, step_masquerade,
    step_listeners, step_budget;

#define LOCAL_POD 1u /* step applies to pods of this host */
#define REMOTE_POD 2u
#define OUTSIDE 4u /* step applies to addresses outside the pods' network */
#define BY_HOST 8u /* step probes from the host, not the client */
#define DESPITE_ANSWER 16u /* a problem even if the client gets an answer */
#define GROUP 32u /* step applies to multicast groups */
#define BY_BRIDGE 64u /* step concerns only packets that enter our bridge */

static const struct {
	const char *name;
	step *run;
	unsigned flags;
} steps[] = {
    {"address", step_address, LOCAL_POD | REMOTE_POD | OUTSIDE},
    {"address", step_duplicate, LOCAL_POD | REMOTE_POD | DESPITE_ANSWER},
    {"route", step_scan, OUTSIDE},
    {"route", step_bypass, LOCAL_POD | REMOTE_POD | OUTSIDE},
    {"link", step_link, LOCAL_POD},
    {"path", step_path, REMOTE_POD | BY_BRIDGE},
    {"mtu", step_pod_mtu, LOCAL_POD},
    {"mtu", step_path_mtu, REMOTE_POD | BY_BRIDGE},
    {"guard", step_guard, LOCAL_POD},
    {"route", step_route, OUTSIDE | BY_BRIDGE},
    {"forwarding", step_forwarding, OUTSIDE | BY_BRIDGE},
    {"encryption", trace_pod_encryption, OUTSIDE | BY_BRIDGE},
    {"encryption", trace_node_encryption, OUTSIDE},
    {"firewall", step_firewall, LOCAL_POD | REMOTE_POD | OUTSIDE | BY_BRIDGE},
    {"answer", step_answer, LOCAL_POD | REMOTE_POD | BY_HOST},
    {"answer", step_outside, OUTSIDE | BY_HOST},
    {"masquerade", step_masquerade, OUTSIDE | BY_HOST | BY_BRIDGE},
    {"listeners", step_listeners, GROUP},
    {"budget", step_budget, GROUP},
};

static bool
sysctl_is_on(const char *sysctl)
{
	char path[64];
	FILE *file;
	bool on;

	snprintf(path, sizeof(path), "/proc/sys/%s", sysctl);
	file = fopen(path, "re");
	on = file != NULL && fgetc(file) != '0';
	if (file != NULL)
		fclose(file);
	return on;
}

/*
 * Probes the pod by IP, then by ARP; an ARP reply sets "mac". Sends IP packets
 * only if the route to the pod leads through the bridge.
 */
static enum pod_reply
ask_pod(struct trace *trace, uint8_t mac[6])
{
	const struct ctl_status *status = &trace->report->status;
	struct netlink_route route;
	int arp = -1; /* result of acd_probe() */

	if (!trace->probe.tried_ports &&
	    netlink_lookup(trace->netlink, trace->at.addr, &route) == 0 &&
	    route.index == trace->bridge.index)
		trace_probe(trace, (struct ipaddr){0}, &trace->probe);
	if (doctor_answered(&trace->probe))
		return POD_ANSWERS;
	if (trace->net.family == AF_INET)
		arp =
		    acd_probe(status, ipnet_ipv4(&trace->net), ARP_TRIES, mac);
	if (arp == 1)
		return POD_ANSWERS;
	return arp == 0 || trace->probe.tried_ports ? POD_SILENT
						    : POD_NOT_ASKED;
}

/*
 * Says which pod and host have the address. If it belongs to this host but to
 * no pod, another device may have it, so probes it before reporting a problem.
 */
static void
step_address(struct trace *trace, struct doctor_check *check)
{
	const struct ctl_ipam_peer *owner = trace->owner;
	char clean[TEXT_CLEAN_MAX];
	uint8_t mac[6];

	strlcpy(trace->host_name, "its host", sizeof(trace->host_name));
	if (!trace->inside)
		doctor_set_result(check, DOCTOR_OK,
		    "%s is outside the mesh (to examine it as a peer, add the "
		    "port %u)",
		    trace->address, trace->report->status.port);
	else if (trace->pod.port.index != 0)
		doctor_set_result(check, DOCTOR_OK,
		    "%s is the pod %.64s on this host", trace->address,
		    trace_name_pod(trace, clean));
	else if (owner == NULL)
		doctor_set_result(check, DOCTOR_UNKNOWN,
		    "IPAM does not know which host has %s", trace->address);
	else if (owner->self && ask_pod(trace, mac) != POD_ANSWERS) {
		doctor_set_result(check, DOCTOR_PROBLEM,
		    "%s belongs to this host, but no pod has it",
		    trace->address);
		doctor_advise(check, "weavectl pod list lists the pods");
	} else {
		text_peer_short(owner->peer,
		    report_nickname(trace->report, owner->peer),
		    trace->host_name);
		trace_name_pod(trace, clean);
		doctor_set_result(check, DOCTOR_OK, "%.64s%s%s belongs to %s",
		    clean, clean[0] == '\0' ? "" : " at ", trace->address,
		    owner->self ? "this host" : trace->host_name);
	}
}

/* The warning that two pods have the address of a trace. */
struct duplicate {
	const char *address;
	struct doctor_check *check;
};

static void
take_duplicate(void *arg, const struct finding *finding)
{
	const struct duplicate *duplicate = arg;
	char line[TEXT_CLEAN_MAX];

	if ((finding->number == CAUSE_ADDRESS_TWICE ||
		finding->number == CAUSE_ADDRESS_TWICE_HERE) &&
	    strcmp(finding->about, duplicate->address) == 0)
		doctor_set_result(duplicate->check, DOCTOR_PROBLEM, "%s",
		    findings_line(finding, line));
}

/* Adds a line only if the daemon warns that two pods have this address. */
static void
step_duplicate(struct trace *trace, struct doctor_check *check)
{
	findings_list(trace->report, take_duplicate,
	    &(struct duplicate){trace->address, check});
}

static void
advise_naming_a_pod(struct doctor_check *check)
{
	doctor_advise(check, "%s: weavectl doctor POD TARGET",
	    geteuid() == 0 ? "name a pod of this host first" : "run as root");
}

static void
scan_pod(void *arg, const struct pod_row *pod)
{
	struct scan *scan = arg;
	struct netlink *netlink;
	int ns;

	scan->pods++;
	if (scan->bypass ||
	    (ns = doctor_open_ns(scan->trace->netlink, pod->port.nsid, "")) ==
		-1)
		return;
	if ((netlink = netlink_open(ns)) != NULL)
		scan->bypass = trace_find_bypass(scan->trace, netlink).taken;
	netlink_close(netlink);
	close(ns);
}

/* Without a client, the pods show whether this host must be their gateway. */
static void
step_scan(struct trace *trace, struct doctor_check *check)
{
	char ignored[POD_ERROR_MAX];
	struct scan scan = {trace};

	if (trace->client_netlink != NULL || ipaddr_is_set(trace->gateway))
		return;
	pod_list(trace->report->status.bridge, scan_pod, &scan, ignored);
	trace->needs_no_gateway = scan.pods == 0 || scan.bypass;
	if (scan.pods == 0) {
		doctor_set_result(check, DOCTOR_UNKNOWN,
		    "this host has no pod to try it from, and is no gateway");
		doctor_advise(check,
		    "Docker's containers need none; for other pods, run weavectl ip expose");
	} else if (scan.bypass) {
		doctor_set_result(check, DOCTOR_UNKNOWN,
		    "pods of this host send to %s by another interface, and none has tried",
		    trace->address);
		advise_naming_a_pod(check);
	}
}

/*
 * Adds a line only if the client's packets bypass our bridge, as those of
 * Docker's containers do on their way out.
 */
static void
step_bypass(struct trace *trace, struct doctor_check *check)
{
	char route[ROUTE_TEXT_MAX], clean[TEXT_CLEAN_MAX];

	if (!trace->bypass.taken)
		return;
	route_lookup(trace->client_netlink, (struct ipaddr){0}, trace->at.addr,
	    0, route);
	doctor_set_result(check, trace->inside ? DOCTOR_PROBLEM : DOCTOR_OK,
	    "the client takes %s, outside the mesh", text_clean(route, clean));
	if (trace->inside)
		doctor_advise(
		    check, "attach both to one subnet, or give both a route");
}

static void
step_link(struct trace *trace, struct doctor_check *check)
{
	const struct netlink_link *port = &trace->pod.port;
	char name[TEXT_CLEAN_MAX];

	text_clean(port->name, name);
	if (port->forwards && (port->flags & IFF_RUNNING) != 0) {
		doctor_set_result(check, DOCTOR_OK, "the port %s is up", name);
		return;
	}
	doctor_set_result(check, DOCTOR_PROBLEM, "%s %s",
	    (port->flags & IFF_UP) == 0
		? "somebody has set down the port"
		: "the pod's interface is down at the port",
	    name);
	doctor_advise(check, "undo that, or replace the pod");
}

static bool
is_reachable(const struct doctor *host)
{
	if (host->path == NULL)
		return false;
	return doctor_established(host) ||
	    host->path->kind == CTL_PATH_READABLE ||
	    findings_path_suffices(host->report, host->path, CAUSE_NONE);
}

/* Returns the check with this name if it shows a problem, or else NULL. */
static const struct doctor_check *
find_problem(const struct doctor_checks *checks, const char *name)
{
	for (size_t i = 0; i < checks->count; i++)
		if (checks->list[i].verdict == DOCTOR_PROBLEM &&
		    strcmp(checks->list[i].name, name) == 0)
			return &checks->list[i];
	return NULL;
}

/*
 * Examines the pod's host as "weavectl doctor PEER" does, and names the most
 * basic fault.
 */
static void
explain_missing_path(struct trace *trace, struct doctor_check *check)
{
	/* A later check is more basic, and so replaces an earlier one. */
	static const char *const names[] = {"path", "connection", "peer", "udp",
	    "password", "versions", "tcp", "address"};
	struct doctor *host = &trace->host;
	const bool blocked =
	    host->path != NULL && host->path->kind == CTL_PATH_BLOCKED;
	struct doctor_checks host_checks;

	doctor_try(host);
	doctor_examine(host, &host_checks);
	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		const struct doctor_check *problem =
		    find_problem(&host_checks, names[i]);

		/* Only the check "path" says that sealed-only blocks a path. */
		if (problem == NULL ||
		    (blocked && strcmp(names[i], "path") != 0))
			continue;
		doctor_set_result(check, DOCTOR_PROBLEM, "none to %s: %s",
		    trace->host_name, problem->text);
		/* A rule or route of this host is the final explanation. */
		if (trace_diagnose_underlay(
			trace, DOCTOR_TCP | DOCTOR_UDP, check))
			return;
		doctor_advise(check, "%s", problem->advice);
	}
}

/* Shows the path to the pod's host, or why there is none. */
static void
step_path(struct trace *trace, struct doctor_check *check)
{
	struct doctor *host = &trace->host;
	const struct ctl_path *path;
	char text[OUTPUT_PATH_MAX];

	if (trace->owner == NULL || trace->owner->self)
		return;
	doctor_find(trace->report,
	    peer_id_format(trace->owner->peer, trace->peer), host);
	path = host->path;
	if (!is_reachable(host)) {
		explain_missing_path(trace, check);
		return;
	}
	doctor_set_result(check, DOCTOR_OK, "to %s: %s", trace->host_name,
	    path == NULL ? "it is in the mesh"
			 : output_path_summary(path, text));
	doctor_add_rtt(trace->report, path, check);
}

/* Checks the MTU of the path to a remote pod's host. */
static void
step_path_mtu(struct trace *trace, struct doctor_check *check)
{
	struct doctor_checks host_checks;

	if (trace->host.peer == NULL)
		return;
	doctor_examine(&trace->host, &host_checks);
	for (size_t i = 0; i < host_checks.count; i++)
		if (strcmp(host_checks.list[i].name, "mtu") == 0)
			*check = host_checks.list[i];
	if (check->verdict == DOCTOR_UNKNOWN && trace->host.path != NULL &&
	    trace->host.path->mtu != 0)
		doctor_set_result(check, DOCTOR_OK, "the path allows %u",
		    trace->host.path->mtu);
}

/* Compares the MTUs of a local pod's interface and its port. */
static void
step_pod_mtu(struct trace *trace, struct doctor_check *check)
{
	const struct pod_row *pod = &trace->pod;

	if (pod->inside.index != 0 && pod->inside.mtu != pod->port.mtu) {
		doctor_set_result(check, DOCTOR_PROBLEM,
		    "the pod uses %u, but its port %u, so large packets are lost",
		    pod->inside.mtu, pod->port.mtu);
		doctor_advise(check, "undo that change, or replace the pod");
	} else {
		doctor_set_result(
		    check, DOCTOR_OK, "the pod uses %u", pod->port.mtu);
		if (pod->port.mtu < trace->bridge.mtu)
			doctor_apply_warning(
			    trace->report, CAUSE_MTU_MIXED, check);
	}
}

/* Checks that the pod has the IP and MAC addresses of its port label. */
static void
step_guard(struct trace *trace, struct doctor_check *check)
{
	const struct ctl_guard *guard =
	    trace->report->rows[CTL_GUARD_STATE].data;
	const struct port_label *port_label = &trace->port_label;
	const bool applies = guard != NULL && guard->in_force &&
	    port_label->has_mac && !port_label->exempt &&
	    !port_label->annotated;
	const bool mac_changed = trace->pod.inside.index != 0 &&
	    memcmp(trace->pod.inside.mac, port_label->mac,
		sizeof(port_label->mac)) != 0;
	bool granted = false;

	for (size_t i = 0; i < port_label->naddresses; i++)
		granted |=
		    ipnet_equal_address(&port_label->addresses[i], &trace->net);
	if (!applies)
		doctor_set_result(
		    check, DOCTOR_OK, "it does not apply to this pod");
	else if (granted && !mac_changed)
		doctor_set_result(
		    check, DOCTOR_OK, "the pod uses its own addresses");
	else {
		doctor_set_result(check, DOCTOR_PROBLEM,
		    "it drops the pod's frames, because the pod was not given %s",
		    granted ? "its present MAC address" : trace->address);
		doctor_advise(check,
		    "undo that change, or exempt the pod; see weavectl pod guard");
	}
}

/* br_netfilter must be loaded, and turned on for all bridges or for ours. */
static bool
firewall_sees_frames(const struct trace *trace)
{
	return sysctl_is_on("net/bridge/bridge-nf-call-iptables") ||
	    (!trace->bridge.skips_firewall &&
		access("/proc/sys/net/bridge", F_OK) == 0);
}

/* Adds a line only if the daemon warns of a firewall. */
static void
step_firewall(struct trace *trace, struct doctor_check *check)
{
	static const enum cause causes[] = {CAUSE_FIREWALLD, CAUSE_CHAIN_DROPS,
	    CAUSE_IPTABLES_DROPS, CAUSE_WEAVE_FILTER};

	if (trace->inside && !firewall_sees_frames(trace))
		return;
	for (size_t i = 0; i < sizeof(causes) / sizeof(causes[0]); i++)
		doctor_apply_warning(trace->report, causes[i], check);
}

/* Returns true if the local pod's subnets exclude the bridge's address. */
static bool
host_is_outside_subnet(const struct trace *trace)
{
	return trace->pod.naddresses > 0 && ipaddr_is_set(trace->gateway) &&
	    !ipnet_any_contains(
		trace->pod.addresses, trace->pod.naddresses, trace->gateway);
}

/*
 * Probes the pod from this host. trace->probe.tried_ports is false if the host
 * has no route to the pod by the bridge, so that only ARP could be tried. A pod
 * that answers only ARP is no problem if this host is outside its subnet.
 */
static void
step_answer(struct trace *trace, struct doctor_check *check)
{
	bool here = trace->pod.port.index != 0;
	bool policies_may_refuse =
	    !here && trace->report->rows[CTL_NETPOL].count > 0;
	char text[PEER_ID_STRLEN];
	const struct ipaddr none = {0};
	uint8_t mac[6];
	enum pod_reply reply = ask_pod(trace, mac);

	if (doctor_answered(&trace->probe))
		trace_report_answer(trace, -1, check);
	else if (trace->in_bridge_subnet && !trace->probe.tried_ports) {
		doctor_set_result(check, DOCTOR_PROBLEM,
		    "this host does not route %s to the bridge",
		    trace->address);
		trace_diagnose(trace, -1, none, 0, check);
	} else if (reply == POD_ANSWERS && !trace->probe.tried_ports) {
		doctor_set_result(check, DOCTOR_UNKNOWN,
		    "%s answers ARP, from %s", trace->address,
		    peer_id_format(peer_id_get(mac), text));
		doctor_advise(check,
		    "for more tests, name a pod of this host first: weavectl doctor POD TARGET");
	} else if (reply == POD_NOT_ASKED) {
		doctor_set_result(
		    check, DOCTOR_UNKNOWN, "this host cannot ask the pod");
		advise_naming_a_pod(check);
	} else if (reply == POD_ANSWERS && here &&
	    host_is_outside_subnet(trace)) {
		doctor_set_result(check, DOCTOR_UNKNOWN,
		    "%s answers ARP, but not this host, which is outside its subnet",
		    trace->address);
		doctor_advise(check,
		    "name a pod of that subnet first: weavectl doctor POD TARGET");
	} else {
		doctor_set_result(check, DOCTOR_PROBLEM, "%s %s",
		    trace->address,
		    reply == POD_ANSWERS
			? "answers ARP, but neither a ping nor TCP"
			: "does not answer");
		trace_diagnose(
		    trace, -1, none, trace_probe_kinds(trace), check);
	}
	/*
	 * Policies always admit a pod's own node, but may refuse all other
	 * nodes. So a timeout at a remote pod proves no fault.
	 */
	if (policies_may_refuse && trace->probe.tcp_error == ETIMEDOUT &&
	    (reply == POD_ANSWERS || trace->probe.no_cap_net_raw) &&
	    check->verdict == DOCTOR_PROBLEM && !check->has_cause) {
		check->verdict = DOCTOR_UNKNOWN;
		check->suspect = DOCTOR_SUSPECT_POLICY;
		doctor_advise(check, "a network policy may refuse this host");
	}
}

/* Checks that this host can be the pods' gateway to an outside address. */
static void
step_route(struct trace *trace, struct doctor_check *check)
{
	struct netlink_route route;
	char text[IPNET_STRLEN];

	if (!ipaddr_is_set(trace->gateway)) {
		doctor_set_result(check, DOCTOR_PROBLEM,
		    "this host has no such address in the pods' network, so it "
		    "cannot be their gateway");
		doctor_advise(check, "run weavectl ip expose%s",
		    trace->report->rows[CTL_IPAM].count > 0
			? ""
			: " ADDRESS/LENGTH");
	} else if (netlink_lookup(trace->netlink, trace->at.addr, &route) ==
	    -1) {
		doctor_set_result(check, DOCTOR_PROBLEM,
		    "this host has no route to %s", trace->address);
		trace_diagnose(trace, -1, (struct ipaddr){0}, 0, check);
	} else {
		doctor_set_result(check, DOCTOR_OK,
		    "this host has the route %s",
		    ipnet_format(&route.dst, text));
		doctor_advise(check, "pods need one via %s",
		    ipaddr_format(trace->gateway, text));
	}
}

/* For IPv4 the bridge's own setting decides. For IPv6 either one is enough. */
static void
step_forwarding(struct trace *trace, struct doctor_check *check)
{
	const bool ipv4 = trace->net.family == AF_INET;
	const char *global =
	    ipv4 ? "net/ipv4/ip_forward" : "net/ipv6/conf/all/forwarding";
	char bridge[64];

	snprintf(bridge, sizeof(bridge), "net/%s/conf/%s/%s",
	    ipv4 ? "ipv4" : "ipv6", trace->bridge.name,
	    ipv4 ? "forwarding" : "force_forwarding");
	doctor_set_result(check, DOCTOR_OK, "this host forwards packets");
	if (sysctl_is_on(bridge) || (!ipv4 && sysctl_is_on(global)))
		return;
	doctor_set_result(
	    check, DOCTOR_PROBLEM, "this host does not forward packets");
	doctor_advise(check,
	    "run: echo %s=1 | tee -a /etc/sysctl.d/weaved.conf | sysctl -p -",
	    sysctl_is_on(global) ? bridge : global);
}

/* Probes an outside address from this host itself. */
static void
step_outside(struct trace *trace, struct doctor_check *check)
{
	if (!trace->probe.tried_ports)
		trace_probe(trace, (struct ipaddr){0}, &trace->probe);
	if (doctor_answered(&trace->probe) || trace->udp) {
		trace_report_answer(trace, -1, check);
		return;
	}
	doctor_set_result(check, DOCTOR_PROBLEM,
	    "%s does not even answer this host", trace->address);
	trace_diagnose(
	    trace, -1, (struct ipaddr){0}, trace_probe_kinds(trace), check);
}

/*
 * Checks that the outside address also answers pods, if possible from a
 * temporary pod. Otherwise, unless a client has tried or the port is UDP, sends
 * from the gateway's address. Such packets are masqueraded like those of pods,
 * but are not forwarded, so an answer does not prove success.
 */
static void
step_masquerade(struct trace *trace, struct doctor_check *check)
{
	const struct doctor_checks *pod_checks = trace->call == NULL
	    ? NULL
	    : selftest_for_doctor(
		  trace->call, trace->report, trace_try_from_new_pod, trace);
	struct doctor_probe probe = {0};

	if (pod_checks != NULL) {
		*check = pod_checks->list[pod_checks->count - 1];
		check->name = "masquerade";
		return;
	}
	if (trace->client_netlink != NULL || trace->udp)
		return;
	trace_probe(trace, trace->gateway, &probe);
	if (doctor_answered(&probe)) {
		doctor_set_result(check, DOCTOR_UNKNOWN,
		    "%s answers the gateway's address, but no pod has tried",
		    trace->address);
		advise_naming_a_pod(check);
		return;
	}
	doctor_set_result(check, DOCTOR_PROBLEM,
	    "%s answers this host, but no address of the pods' network",
	    trace->address);
	doctor_advise(check, DOCTOR_MASQUERADE);
}

/* Names the hosts that have joined the multicast group. */
static void
step_listeners(struct trace *trace, struct doctor_check *check)
{
	const struct ctl_multicast *row;
	size_t hosts = 0;
	bool some_get_all = false;
	char names[128] = "";

	REPORT_FOREACH(row, trace->report, CTL_MULTICAST) {
		if (row->state != CTL_SNOOPING_ON)
			some_get_all = true;
		if (memcmp(row->group, &trace->at.addr, sizeof(row->group)) !=
		    0)
			continue;
		text_peer_short(row->peer,
		    report_nickname(trace->report, row->peer),
		    trace->host_name);
		if (hosts > 0)
			strlcat(names, ", ", sizeof(names));
		if (strlcat(names, trace->host_name, sizeof(names)) >=
		    sizeof(names))
			memcpy(names + sizeof(names) - sizeof("..."), "...",
			    sizeof("..."));
		hosts++;
	}
	if (!ipaddr_is_wide_group(trace->at.addr) &&
	    ipaddr_is_ipv6(trace->at.addr) &&
	    trace->report->rows[CTL_RANGES].count > 0) {
		doctor_set_result(check, DOCTOR_PROBLEM,
		    "with host ranges, link-local IPv6 stays on its host");
		doctor_advise(check, "use IPv4, or a group such as ff05::1:3");
	} else if (!ipaddr_is_wide_group(trace->at.addr))
		doctor_set_result(check, DOCTOR_OK,
		    "%s is a link-local group, which all hosts get",
		    trace->address);
	else if (hosts > 0)
		doctor_set_result(check, DOCTOR_OK, "%s has listeners on %s",
		    trace->address, names);
	else if (some_get_all) {
		doctor_set_result(check, DOCTOR_UNKNOWN,
		    "%s has no known listener, and goes only to the hosts that "
		    "get all multicast",
		    trace->address);
		doctor_advise(check, "weavectl multicast list shows them");
	} else {
		doctor_set_result(check, DOCTOR_PROBLEM,
		    "no pod of any host has joined %s", trace->address);
		doctor_advise(check,
		    "check \"ip maddr\" in the receiver; if it listens without "
		    "joining, set multicast-snooping: no on its host");
	}
}

/* Shows whether the guard drops broadcasts or multicast for their rate. */
static void
step_budget(struct trace *trace, struct doctor_check *check)
{
	doctor_set_result(
	    check, DOCTOR_OK, "no pod of this host is over its budget");
	doctor_apply_warning(trace->report, CAUSE_GUARD_BROADCASTS, check);
	doctor_apply_warning(trace->report, CAUSE_GUARD_MULTICAST, check);
}

/* Returns the flag of the steps that apply to this target. */
static unsigned
kind_of_target(const struct trace *trace)
{
	if (ipaddr_is_group(trace->at.addr))
		return GROUP;
	if (!trace->inside)
		return OUTSIDE;
	return trace->pod.port.index != 0 ? LOCAL_POD : REMOTE_POD;
}

static bool
has_succeeded(const struct doctor_check *client_result)
{
	return client_result != NULL &&
	    (client_result->verdict == DOCTOR_OK ||
		client_result->verdict == DOCTOR_NOTE);
}

static bool
step_applies(unsigned flags, const struct trace *trace,
    const struct doctor_check *client_result)
{
	const bool client_ok = has_succeeded(client_result);
	const bool has_other_gateway =
	    client_ok && !trace->inside && !ipaddr_is_set(trace->gateway);

	if ((flags & BY_BRIDGE) &&
	    (trace->bypass.taken || trace->needs_no_gateway ||
		has_other_gateway))
		return false;
	/* Beside a client, this host only explains a failed way out. */
	if ((flags & BY_HOST) && client_result != NULL &&
	    (trace->inside || client_ok))
		return false;
	return (flags & kind_of_target(trace)) != 0;
}

/*
 * Returns true if a step's problem has not stopped the client. A warning of the
 * daemon is not about this path, so it counts only after a failure.
 */
static bool
is_only_note(unsigned flags, const struct doctor_check *check,
    const struct doctor_check *client_result)
{
	if (client_result == NULL || client_result->verdict == DOCTOR_PROBLEM ||
	    (flags & DESPITE_ANSWER))
		return false;
	return has_succeeded(client_result) || check->number != CAUSE_NONE;
}

/*
 * Appends a line for each step that applies, until "checks" has a problem.
 * "client_result" is the outcome of the client's probes, or NULL.
 */
void
trace_walk(struct trace *trace, const struct doctor_check *client_result,
    struct doctor_checks *checks)
{
	for (size_t i = 0;
	    i < sizeof(steps) / sizeof(steps[0]) && !doctor_has_problem(checks);
	    i++) {
		struct doctor_check check = {steps[i].name};

		if (!step_applies(steps[i].flags, trace, client_result))
			continue;
		steps[i].run(trace, &check);
		if (check.verdict == DOCTOR_PROBLEM &&
		    is_only_note(steps[i].flags, &check, client_result))
			check.verdict = DOCTOR_NOTE;
		if (check.text[0] != '\0')
			*doctor_add(checks, check.name) = check;
	}
}
