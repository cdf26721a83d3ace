/*
 * "weavectl doctor" for pods and outside addresses. It traces the path of their
 * packets, and stops at the first step that fails:
 *
 *    a pod of this host:     address, link, mtu, guard, firewall, answer
 *    a pod of another host:  address, path, mtu, firewall, answer
 *    an outside address:     address, route, forwarding, encryption, answer,
 *                            masquerade (tried from a temporary pod)
 *    a multicast group:      listeners, budget
 *
 * If the client is a pod of this host, probes from its namespace decide the
 * result, and the steps only explain a failure. diagnose.c finds out where a
 * failed probe is lost.
 */
#include <sys/socket.h>

#include <errno.h>
#include <linux/rtnetlink.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/ctl_policy.h"
#include "common/names.h"
#include "common/net/acd.h"
#include "common/net/netlink_lookup.h"
#include "common/net/pod.h"
#include "common/output/paths.h"
#include "weavectl/doctor/selftest.h"

#define ID_SHORT 4 /* shortest prefix of a container's id that is accepted */
#define ARP_TRIES 10

struct trace {
	const struct report *report;
	struct netlink *netlink;
	struct netlink *client; /* in the client's namespace, or NULL */
	struct call *call; /* for making a temporary pod, or NULL */
	struct netlink_link bridge;
	char name[CTL_TEXT_MAX]; /* the argument without its port */
	struct endpoint at; /* the port is 0 unless the user gave one */
	bool udp; /* the user wrote "/udp" after the port */
	struct ipnet net; /* the same address */
	char address[IPADDR_STRLEN];
	const char *sender; /* the client's address, or "" for this host */
	bool inside; /* the address is in the pods' network */
	bool covered; /* it is a node's, and encryption-scope has a route */
	/* this host's address in that network, or unset */
	struct ipaddr gateway;
	bool behind_gateway; /* the bridge has an address in the same subnet */
	struct pod_row pod; /* port.index is 0 unless the pod is on this host */
	struct port_label port_label;
	/* owner of the address in IPAM, or NULL */
	const struct ctl_ipam_peer *owner;
	struct doctor host; /* the pod's host, if that is another one */
	char label[TEXT_PEER_MAX]; /* name of the pod's host, for messages */
	char peer[PEERNAME_STRLEN];
	struct doctor_probe probe;
};

typedef void step(struct trace *, struct doctor_check *);

static bool is_on(const char *);
static void set_address(struct trace *, const struct ipnet *);
static bool is_conclusive(const struct trace *);
static bool is_named(const struct trace *, const char *, const char *);
static void match_pod(void *, const struct pod_row *);
static void match_name(struct trace *);
static void find_owner(struct trace *);
static bool locate(struct trace *, const char *, bool);
static void probe(struct trace *, struct ipaddr, struct doctor_probe *);
static bool diagnose(
    const struct trace *, int, struct ipaddr, unsigned, struct doctor_check *);
static bool diagnose_underlay(
    const struct trace *, unsigned, struct doctor_check *);
static void try_udp(
    const struct trace *, int, struct ipaddr, struct doctor_check *);
static selftest_visitor try_from_new_pod;
static int ask_pod(struct trace *, uint8_t[6]);
static const char *name_pod(const struct trace *, char[TEXT_CLEAN_MAX]);
static bool open_trace(struct trace *, const char *, bool);
static void walk(
    struct trace *, const struct doctor_check *, struct doctor_checks *);
static void try_from(
    const char *, struct ipaddr, int, struct trace *, struct doctor_check *);
static unsigned any_port(const struct trace *);
static void say_port(const struct trace *, int, struct doctor_check *);
static bool is_meant_as_peer(struct trace *);
static step step_address, step_duplicate, step_link, step_path, step_mtu,
    step_guard, step_firewall, step_answer, step_route, step_forwarding,
    step_outside, step_masquerade, step_listeners, step_budget, step_encryption;
static void find_covered(void *, const struct netlink_route *);

#define LOCAL_POD 1u /* step applies to pods of this host */
#define REMOTE_POD 2u
#define OUTSIDE 4u
#define BY_HOST 8u /* step probes from the host, not the client */
#define EXPLAINS 16u /* only a note if the client's probes succeed */
#define GROUP 32u

static const struct {
	const char *name;
	step *run;
	unsigned flags;
} steps[] = {
    {"address", step_address, LOCAL_POD | REMOTE_POD | OUTSIDE | EXPLAINS},
    {"address", step_duplicate, LOCAL_POD | REMOTE_POD},
    {"link", step_link, LOCAL_POD},
    {"path", step_path, REMOTE_POD | EXPLAINS},
    {"mtu", step_mtu, LOCAL_POD},
    {"mtu", step_mtu, REMOTE_POD | EXPLAINS},
    {"guard", step_guard, LOCAL_POD},
    {"route", step_route, OUTSIDE | EXPLAINS},
    {"forwarding", step_forwarding, OUTSIDE | EXPLAINS},
    {"encryption", step_encryption, OUTSIDE},
    {"firewall", step_firewall, LOCAL_POD | REMOTE_POD | OUTSIDE | EXPLAINS},
    {"answer", step_answer, LOCAL_POD | REMOTE_POD | BY_HOST},
    {"answer", step_outside, OUTSIDE | BY_HOST},
    {"masquerade", step_masquerade, OUTSIDE | BY_HOST},
    {"listeners", step_listeners, GROUP},
    {"budget", step_budget, GROUP},
};

static bool
is_on(const char *sysctl)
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

static void
set_address(struct trace *trace, const struct ipnet *net)
{
	trace->net = *net;
	trace->at.addr = doctor_address(net);
	ipaddr_format(trace->at.addr, trace->address);
}

/*
 * Returns true if no better address can be found for the name. An address in
 * one of the client's subnets is preferred.
 */
static bool
is_conclusive(const struct trace *trace)
{
	struct netlink_route route;

	return trace->net.family != 0 &&
	    (trace->client == NULL ||
		(netlink_lookup(trace->client, trace->at.addr, &route) == 0 &&
		    route.dst.len > 0));
}

static bool
is_named(const struct trace *trace, const char *id, const char *name)
{
	size_t len = strlen(trace->name);

	if (strrchr(id, '/') != NULL) /* see podid_make() */
		id = strrchr(id, '/') + 1;
	return len > 0 &&
	    (strcasecmp(name, trace->name) == 0 ||
		strncmp(id, trace->name, len + (len < ID_SHORT)) == 0) &&
	    !is_conclusive(trace);
}

/*
 * Matches a pod by name or address. If we cannot enter the pod's namespace,
 * takes its addresses from the port label.
 */
static void
match_pod(void *arg, const struct pod_row *pod)
{
	char whole[PORT_NAMESPACE_MAX + PORT_NAME_MAX];
	struct trace *trace = arg;
	struct port_label port_label = {0};
	const struct ipnet *nets = pod->addresses;
	size_t n = pod->naddresses;

	port_read(trace->netlink, pod->port.index, &port_label);
	if (pod->inside.index == 0) {
		nets = port_label.addresses;
		n = port_label.naddresses;
	}
	snprintf(whole, sizeof(whole), "%s/%s", port_label.namespace,
	    port_label.name);
	for (size_t i = 0; i < n; i++)
		if (is_named(trace, pod->id, port_label.name) ||
		    is_named(trace, "", whole))
			set_address(trace, &nets[i]);
	for (size_t i = 0; i < n && trace->net.family != 0; i++) {
		trace->inside |= ipnet_contains(&nets[i], &trace->net);
		if (!ipnet_equal_address(&nets[i], &trace->net))
			continue;
		trace->pod = *pod;
		trace->port_label = port_label;
	}
}

static void
match_name(struct trace *trace)
{
	char whole[NAMES_SIZE] = "";
	const struct ctl_name *row;
	struct ipnet net;

	names_complete(trace->name, whole);
	REPORT_FOREACH(row, trace->report, CTL_NAME) {
		if (!is_named(trace, row->id, "") &&
		    (strcasecmp(row->name, whole) != 0 || is_conclusive(trace)))
			continue;
		net = ip6map_display_addr(
		    report_ip6map(trace->report), row->addr, 32);
		set_address(trace, &net);
	}
}

/*
 * Finds the pod and the host that have the address, and this host's own address
 * in the pods' network.
 */
static void
find_owner(struct trace *trace)
{
	const struct report *report = trace->report;
	const struct ctl_ipam *ipam = report->rows[CTL_IPAM].data;
	struct ipnet net = trace->net, own[POD_ADDRESSES_MAX];
	char ignored[POD_ERROR_MAX];
	const struct ctl_ring_entry *entry;
	const struct ctl_ipam_peer *peer;
	int n = pod_bridge_addresses(report->status.bridge, own, ignored);

	pod_list(report->status.bridge, match_pod, trace, ignored);
	while (n-- > 0) {
		trace->behind_gateway |= ipnet_contains(&own[n], &net);
		trace->inside |= trace->behind_gateway;
		if (own[n].family == net.family)
			trace->gateway = doctor_address(&own[n]);
	}
	ip6_unmap(report_ip6map(report), &net);
	if (ipam == NULL || net.family != AF_INET ||
	    ipnet_ipv4(&net) - ipam->range_addr >= ipam->total)
		return;
	trace->inside = true;
	REPORT_FOREACH(entry, report, CTL_RING_ENTRY)
		if ((ipnet_ipv4(&net) - entry->token) % ipam->total <
		    entry->size)
			REPORT_FOREACH(peer, report, CTL_IPAM_PEER)
				if (peer->peer == entry->peer)
					trace->owner = peer;
}

/* Returns false if the argument names a peer, or has no address. */
static bool
locate(struct trace *trace, const char *text, bool peers)
{
	char *colon, *slash, whole[CTL_TEXT_MAX], ignored[POD_ERROR_MAX];
	const struct ctl_peer *peer;
	struct doctor host = {0};
	struct ipnet net;
	uint64_t name;

	REPORT_FOREACH(peer, trace->report, CTL_PEER)
		if (peers && strcmp(peer->nickname, text) == 0)
			return false;
	strlcpy(trace->name, text, sizeof(trace->name));
	if ((colon = strrchr(trace->name, ':')) != NULL &&
	    (slash = strchr(colon, '/')) != NULL &&
	    ((trace->udp = strcasecmp(slash, "/udp") == 0) ||
		strcasecmp(slash, "/tcp") == 0))
		*slash = '\0';
	strlcpy(whole, trace->name, sizeof(whole));
	text = whole;
	if (peername_parse(text, &name))
		return false;
	if (!endpoint_parse(text, &trace->at)) {
		if ((colon = strrchr(trace->name, ':')) != NULL &&
		    (trace->at.port = (uint16_t)strtonum(
			 colon + 1, 1, UINT16_MAX, NULL)) != 0)
			*colon = '\0';
		pod_list(
		    trace->report->status.bridge, match_pod, trace, ignored);
		match_name(trace);
	}
	if (trace->net.family == 0) {
		doctor_find(trace->report, text, &host);
		if (!ipaddr_is_set(host.at.addr))
			return false;
		ipnet_parse_address(ipaddr_format(host.at.addr, ignored), &net);
		set_address(trace, &net);
	}
	if (ipaddr_is_group(trace->at.addr))
		return true;
	find_owner(trace);
	return !peers ||
	    (!host.target && host.gone == NULL &&
		(trace->inside ||
		    (host.peer == NULL && host.connection == NULL &&
			!is_meant_as_peer(trace))));
}

static void
probe(struct trace *trace, struct ipaddr from, struct doctor_probe *found)
{
	struct endpoint at = trace->at;

	if (at.port == 0)
		at.port =
		    trace->inside ? DOCTOR_DISCARD : trace->report->status.port;
	found->from = from;
	found->any_service = trace->inside || trace->client != NULL;
	doctor_probe(at, true, found);
}

/*
 * Finds out where probes of these kinds are lost. "host_ns" is -1 unless we are
 * in a pod. Returns true if a rule or route of this host is the cause.
 */
static bool
diagnose(const struct trace *trace, int host_ns, struct ipaddr from,
    unsigned kinds, struct doctor_check *check)
{
	struct doctor_failure failure = {&trace->report->status, host_ns, -1,
	    trace->at, kinds, trace->inside, from};
	char elsewhere[DOCTOR_TEXT_MAX],
	    target[ENDPOINT_STRLEN + 2 * IPADDR_STRLEN];
	char host[TEXT_PEER_MAX];
	bool certain;

	if (trace->pod.port.index != 0)
		failure.server_ns = doctor_open_ns(trace->netlink,
		    trace->pod.port.nsid, trace->port_label.name);
	else if (trace->owner != NULL && !trace->owner->self) {
		/* Only a ping passes the same rules in both directions. */
		if (trace->at.port == 0 || (kinds & DOCTOR_PING))
			snprintf(target, sizeof(target), "%s%s%s",
			    trace->address, trace->sender[0] == '\0' ? "" : " ",
			    trace->sender);
		else
			snprintf(target, sizeof(target), "%s%s",
			    endpoint_format(trace->at, host),
			    trace->udp ? "/udp" : "");
		snprintf(elsewhere, sizeof(elsewhere),
		    "run weavectl doctor %s on %s", target,
		    text_label(trace->owner->peer,
			report_nickname(trace->report, trace->owner->peer),
			host));
		failure.elsewhere = elsewhere;
	}
	if (failure.to.port == 0)
		failure.to.port = DOCTOR_DISCARD;
	certain = doctor_diagnose(&failure, check);
	if (failure.server_ns != -1)
		close(failure.server_ns);
	return certain;
}

/* Does the same for the mesh's own packets to the pod's host. */
static bool
diagnose_underlay(
    const struct trace *trace, unsigned kinds, struct doctor_check *check)
{
	return ipaddr_is_set(trace->host.at.addr) &&
	    doctor_diagnose(
		&(struct doctor_failure){&trace->report->status, -1, -1,
		    trace->host.at, kinds, .only_certain = true},
		check);
}

/* Many servers ignore a datagram, so silence alone proves nothing. */
static void
try_udp(const struct trace *trace, int host_ns, struct ipaddr from,
    struct doctor_check *check)
{
	const int error = doctor_probe_udp(from, trace->at);

	*check = (struct doctor_check){check->name};
	doctor_set_result(check, error == 0 ? DOCTOR_OK : DOCTOR_PROBLEM,
	    "%s %s UDP port %u", trace->address,
	    error == 0                  ? "answers at"
		: error == ECONNREFUSED ? "refuses"
					: "does not answer at",
	    trace->at.port);
	if (error != 0 && !diagnose(trace, host_ns, from, DOCTOR_UDP, check) &&
	    error == ETIMEDOUT)
		check->verdict = DOCTOR_UNKNOWN;
}

/*
 * Returns 1 if the pod answers at least ARP, 0 if not, and -1 if this host
 * cannot ask. Sends IP packets only if the route to the pod leads through the
 * bridge.
 */
static int
ask_pod(struct trace *trace, uint8_t mac[6])
{
	const struct ctl_status *status = &trace->report->status;
	struct netlink_route route;
	int found = -1;

	if (!trace->probe.tried_ports &&
	    netlink_lookup(trace->netlink, trace->at.addr, &route) == 0 &&
	    route.index == trace->bridge.index)
		probe(trace, (struct ipaddr){0}, &trace->probe);
	if (doctor_answered(&trace->probe))
		return 1;
	if (trace->net.family == AF_INET)
		found =
		    acd_probe(status, ipnet_ipv4(&trace->net), ARP_TRIES, mac);
	return found == -1 && trace->probe.tried_ports ? 0 : found;
}

/* Returns the best name that the pod has, or an empty string. */
static const char *
name_pod(const struct trace *trace, char buf[TEXT_CLEAN_MAX])
{
	const char *given = trace->port_label.name;
	const struct ctl_name *row, *best = NULL;
	struct ipnet net = trace->net;
	char *domain;

	ip6_unmap(report_ip6map(trace->report), &net);
	REPORT_FOREACH(row, trace->report, CTL_NAME)
		if (net.family == AF_INET && row->addr == ipnet_ipv4(&net) &&
		    (best == NULL || row->primary))
			best = row;
	/*
	 * Prefer the DNS name if the label has only a pid or a path ("_run_x").
	 */
	if (best == NULL ||
	    (given[0] != '_' && given[strspn(given, "0123456789")] != '\0'))
		return text_clean(
		    given[0] != '\0' ? given : trace->pod.id, buf);
	text_clean(best->name, buf);
	if ((domain = strstr(buf, "." NAMES_DOMAIN)) != NULL)
		*domain = '\0';
	return buf;
}

/*
 * A device other than a pod may have the address, so probe it before reporting
 * a problem.
 */
static void
step_address(struct trace *trace, struct doctor_check *check)
{
	const struct ctl_ipam_peer *owner = trace->owner;
	char clean[TEXT_CLEAN_MAX];
	uint8_t mac[6];

	strlcpy(trace->label, "its host", sizeof(trace->label));
	if (!trace->inside)
		doctor_set_result(check, DOCTOR_OK,
		    "%s is outside the mesh (to examine it as a peer, add the "
		    "port %u)",
		    trace->address, trace->report->status.port);
	else if (trace->pod.port.index != 0)
		doctor_set_result(check, DOCTOR_OK,
		    "%s is the pod %.64s on this host", trace->address,
		    name_pod(trace, clean));
	else if (owner == NULL)
		doctor_set_result(check, DOCTOR_UNKNOWN,
		    "IPAM does not know which host has %s", trace->address);
	else if (owner->self && ask_pod(trace, mac) != 1) {
		doctor_set_result(check, DOCTOR_PROBLEM,
		    "%s belongs to this host, but no pod has it",
		    trace->address);
		doctor_advise(check, "weavectl pod list lists the pods");
	} else {
		text_label(owner->peer,
		    report_nickname(trace->report, owner->peer), trace->label);
		name_pod(trace, clean);
		doctor_set_result(check, DOCTOR_OK, "%.64s%s%s belongs to %s",
		    clean, clean[0] == '\0' ? "" : " at ", trace->address,
		    owner->self ? "this host" : trace->label);
	}
}

/* Adds a line only if the daemon warns that two pods have this address. */
static void
step_duplicate(struct trace *trace, struct doctor_check *check)
{
	char word[IPADDR_STRLEN + 2], clean[TEXT_CLEAN_MAX];
	const struct ctl_cause *row;

	snprintf(word, sizeof(word), " %s ", trace->address);
	REPORT_FOREACH(row, trace->report, REPORT_WARNINGS)
		if ((row->cause == CAUSE_ADDRESS_TWICE ||
			row->cause == CAUSE_ADDRESS_TWICE_HERE) &&
		    strstr(row->text, word) != NULL)
			doctor_set_result(check, DOCTOR_PROBLEM, "%s",
			    text_clean(row->text, clean));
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

/* If there is no path, names the most basic fault that a probe finds. */
static void
step_path(struct trace *trace, struct doctor_check *check)
{
	static const char *const causes[] = {"path", "connection", "peer",
	    "udp", "password", "versions", "tcp", "address"};
	size_t n = sizeof(causes) / sizeof(causes[0]);
	struct doctor *host = &trace->host;
	const struct ctl_path *path;
	struct doctor_checks all;
	char text[OUTPUT_PATH_MAX];

	if (trace->owner == NULL || trace->owner->self)
		return;
	doctor_find(trace->report,
	    peername_format(trace->owner->peer, trace->peer), host);
	path = host->path;
	if (host->peer != NULL &&
	    (path == NULL || doctor_established(host) ||
		path->kind == CTL_PATH_READABLE ||
		findings_relayed(trace->report, path, CAUSE_NONE))) {
		doctor_set_result(check, DOCTOR_OK, "to %s: %s", trace->label,
		    path == NULL ? "it is in the mesh"
				 : output_path_summary(path, text));
		doctor_add_rtt(trace->report, path, check);
		return;
	}
	if (path != NULL && path->kind == CTL_PATH_BLOCKED)
		n = 1;
	doctor_try(host);
	doctor_examine(host, &all);
	for (size_t i = 0; i < n; i++)
		for (size_t j = 0; j < all.count; j++) {
			if (all.list[j].verdict != DOCTOR_PROBLEM ||
			    strcmp(all.list[j].name, causes[i]) != 0)
				continue;
			doctor_set_result(check, DOCTOR_PROBLEM,
			    "none to %s: %s", trace->label, all.list[j].text);
			if (diagnose_underlay(
				trace, DOCTOR_TCP | DOCTOR_UDP, check))
				return;
			doctor_advise(check, "%s", all.list[j].advice);
		}
}

static void
step_mtu(struct trace *trace, struct doctor_check *check)
{
	const struct pod_row *pod = &trace->pod;
	struct doctor_checks all;

	if (pod->port.index == 0) {
		if (trace->host.peer == NULL)
			return;
		doctor_examine(&trace->host, &all);
		for (size_t i = 0; i < all.count; i++)
			if (strcmp(all.list[i].name, "mtu") == 0)
				*check = all.list[i];
		if (check->verdict == DOCTOR_UNKNOWN &&
		    trace->host.path != NULL && trace->host.path->mtu != 0)
			doctor_set_result(check, DOCTOR_OK,
			    "the path allows %u", trace->host.path->mtu);
	} else if (pod->inside.index != 0 && pod->inside.mtu != pod->port.mtu) {
		doctor_set_result(check, DOCTOR_PROBLEM,
		    "the pod uses %u, but its port %u, so large packets are lost",
		    pod->inside.mtu, pod->port.mtu);
		doctor_advise(check, "undo that change, or replace the pod");
	} else {
		doctor_set_result(
		    check, DOCTOR_OK, "the pod uses %u", pod->port.mtu);
		if (pod->port.mtu < trace->bridge.mtu)
			doctor_report_finding(
			    trace->report, CAUSE_MTU_MIXED, check);
	}
}

static void
step_guard(struct trace *trace, struct doctor_check *check)
{
	const struct ctl_guard *guard =
	    trace->report->rows[CTL_GUARD_STATE].data;
	const struct port_label *port_label = &trace->port_label;
	bool granted = false;

	for (size_t i = 0; i < port_label->naddresses; i++)
		granted |=
		    ipnet_equal_address(&port_label->addresses[i], &trace->net);
	if (guard == NULL || !guard->in_force || !port_label->has_mac ||
	    port_label->exempt || port_label->annotated)
		doctor_set_result(
		    check, DOCTOR_OK, "it does not apply to this pod");
	else if (granted &&
	    (trace->pod.inside.index == 0 ||
		memcmp(trace->pod.inside.mac, port_label->mac,
		    sizeof(port_label->mac)) == 0))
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

/*
 * Adds a line only if the daemon warns of a firewall. Frames between pods pass
 * the firewall only with br_netfilter.
 */
static void
step_firewall(struct trace *trace, struct doctor_check *check)
{
	static const enum cause causes[] = {CAUSE_FIREWALLD, CAUSE_CHAIN_DROPS,
	    CAUSE_IPTABLES_DROPS, CAUSE_WEAVE_FILTER};

	if (trace->inside && !is_on("net/bridge/bridge-nf-call-iptables"))
		return;
	for (size_t i = 0; i < sizeof(causes) / sizeof(causes[0]); i++)
		doctor_report_finding(trace->report, causes[i], check);
}

/* Returns the probes to trace if the target has not answered at all. */
static unsigned
any_port(const struct trace *trace)
{
	return trace->udp         ? DOCTOR_UDP
	    : trace->at.port != 0 ? DOCTOR_TCP
				  : DOCTOR_TCP | DOCTOR_PING;
}

static void
say_port(const struct trace *trace, int host_ns, struct doctor_check *check)
{
	const struct doctor_probe *found = &trace->probe;

	if (trace->udp)
		try_udp(trace, host_ns, found->from, check);
	else if (trace->at.port == 0 || found->tcp_error == 0)
		doctor_set_result(check, DOCTOR_OK, "%s %s", trace->address,
		    trace->at.port != 0   ? "accepts the connection"
			: found->has_echo ? "answers a ping"
					  : "answers TCP");
	else if (found->tcp_error == ECONNREFUSED) {
		doctor_set_result(check, DOCTOR_PROBLEM,
		    "%s refuses TCP port %u", trace->address, trace->at.port);
		if (!diagnose(trace, host_ns, found->from, DOCTOR_TCP, check))
			doctor_advise(check,
			    "check that a program listens there, and not only on localhost, and that no firewall rejects it");
	} else {
		doctor_set_result(check, DOCTOR_PROBLEM,
		    "%s answers a ping, but not at TCP port %u", trace->address,
		    trace->at.port);
		diagnose(trace, host_ns, found->from, DOCTOR_TCP, check);
	}
}

/*
 * Policies always admit traffic from a pod's own node, but may refuse all other
 * nodes.
 */
static void
step_answer(struct trace *trace, struct doctor_check *check)
{
	bool here = trace->pod.port.index != 0;
	bool policies = !here && trace->report->rows[CTL_NETPOL].count > 0;
	char text[PEERNAME_STRLEN];
	const struct ipaddr none = {0};
	uint8_t mac[6];
	int found = ask_pod(trace, mac);

	if (doctor_answered(&trace->probe))
		say_port(trace, -1, check);
	else if (trace->behind_gateway && !trace->probe.tried_ports) {
		doctor_set_result(check, DOCTOR_PROBLEM,
		    "this host does not route %s to the bridge",
		    trace->address);
		diagnose(trace, -1, none, 0, check);
	} else if (found == 1 && !trace->probe.tried_ports) {
		doctor_set_result(check, DOCTOR_UNKNOWN,
		    "%s answers ARP, from %s", trace->address,
		    peername_format(peername_get(mac), text));
		doctor_advise(check,
		    "for more tests, name a pod of this host first: weavectl doctor POD TARGET");
	} else if (found == -1) {
		doctor_set_result(
		    check, DOCTOR_UNKNOWN, "this host cannot ask the pod");
		doctor_advise(check, "run as root: weavectl doctor POD TARGET");
	} else if (found == 1 && here && trace->pod.naddresses > 0 &&
	    ipaddr_is_set(trace->gateway) &&
	    !ipnet_any_contains(
		trace->pod.addresses, trace->pod.naddresses, trace->gateway)) {
		doctor_set_result(check, DOCTOR_UNKNOWN,
		    "%s answers ARP, but not this host, which is outside its subnet",
		    trace->address);
		doctor_advise(check,
		    "name a pod of that subnet first: weavectl doctor POD TARGET");
	} else if (found == 1 || here) {
		doctor_set_result(check, DOCTOR_PROBLEM, "%s %s",
		    trace->address,
		    found == 1 ? "answers ARP, but neither a ping nor TCP"
			       : "does not answer");
		diagnose(trace, -1, none, any_port(trace), check);
	} else {
		doctor_set_result(check, DOCTOR_PROBLEM, "%s does not answer",
		    trace->address);
		diagnose(trace, -1, none, any_port(trace), check);
	}
	if (policies && trace->probe.tcp_error == ETIMEDOUT &&
	    (found == 1 || trace->probe.no_cap_net_raw) &&
	    check->verdict == DOCTOR_PROBLEM) {
		check->verdict = DOCTOR_UNKNOWN;
		doctor_advise(check, "a network policy may refuse this host");
	}
}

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
		diagnose(trace, -1, (struct ipaddr){0}, 0, check);
	} else {
		doctor_set_result(check, DOCTOR_OK,
		    "this host has the route %s",
		    ipnet_format(&route.dst, text));
		doctor_advise(check, "pods need one via %s",
		    ipaddr_format(trace->gateway, text));
	}
}

static void
step_forwarding(struct trace *trace, struct doctor_check *check)
{
	const char *name = trace->net.family == AF_INET
	    ? "net/ipv4/ip_forward"
	    : "net/ipv6/conf/all/forwarding";

	doctor_set_result(check, DOCTOR_OK, "this host forwards packets");
	if (is_on(name))
		return;
	doctor_set_result(
	    check, DOCTOR_PROBLEM, "this host does not forward packets");
	doctor_advise(check,
	    "run: echo %s=1 | tee -a /etc/sysctl.d/weaved.conf | sysctl -p -",
	    name);
}

static void
find_covered(void *arg, const struct netlink_route *route)
{
	struct trace *trace = arg;

	trace->covered |= route->table == SCOPE_TABLE &&
	    ipnet_equal_address(&route->dst, &trace->net);
}

/* Only in Kubernetes can users take a node's address for that of a pod. */
static void
step_encryption(struct trace *trace, struct doctor_check *check)
{
	const struct ctl_scope *scope = trace->report->rows[CTL_SCOPE].data;
	struct netlink_route route;
	bool exempt = false;

	if (scope == NULL ||
	    (netlink_lookup(trace->netlink, trace->at.addr, &route) == 0 &&
		route.type == RTN_LOCAL))
		return;
	for (size_t i = 0; i < scope->exempt.n && i < CTL_EXEMPT_PORTS_MAX; i++)
		exempt |= scope->exempt.list[i] == trace->at.port;
	if (scope->in_force != SCOPE_POD_TO_POD)
		netlink_list_routes(trace->netlink, find_covered, trace);
	if (trace->covered && !exempt) {
		doctor_set_result(check, DOCTOR_OK,
		    "pods' packets to %s take the overlay, encrypted",
		    trace->address);
		return;
	}
	doctor_set_result(check, DOCTOR_NOTE,
	    "packets to %s are not encrypted by weaved", trace->address);
	doctor_advise(check, "%s",
	    trace->covered ? "the port is in encryption-exempt-ports"
			   : "if that is a node, see encryption-scope in "
			     "weaved.conf(5)");
}

static void
step_outside(struct trace *trace, struct doctor_check *check)
{
	if (!trace->probe.tried_ports)
		probe(trace, (struct ipaddr){0}, &trace->probe);
	if (doctor_answered(&trace->probe) || trace->udp) {
		say_port(trace, -1, check);
		return;
	}
	doctor_set_result(check, DOCTOR_PROBLEM,
	    "%s does not even answer this host", trace->address);
	diagnose(trace, -1, (struct ipaddr){0}, any_port(trace), check);
}

/*
 * Packets from the gateway's address are masqueraded like those of pods, but
 * are not forwarded. So this step only stands in for a temporary pod.
 */
static void
step_masquerade(struct trace *trace, struct doctor_check *check)
{
	const struct doctor_checks *tried = trace->call == NULL
	    ? NULL
	    : selftest_for_doctor(
		  trace->call, trace->report, try_from_new_pod, trace);
	struct doctor_probe found = {0};

	if (tried != NULL) {
		*check = tried->list[tried->count - 1];
		check->name = "masquerade";
		return;
	}
	if (trace->client != NULL || trace->udp)
		return;
	probe(trace, trace->gateway, &found);
	if (doctor_answered(&found)) {
		doctor_set_result(check, DOCTOR_UNKNOWN,
		    "%s answers the gateway's address, but no pod has tried",
		    trace->address);
		doctor_advise(check, "run as root: weavectl doctor POD TARGET");
		return;
	}
	doctor_set_result(check, DOCTOR_PROBLEM,
	    "%s answers this host, but no address of the pods' network",
	    trace->address);
	doctor_advise(check, DOCTOR_MASQUERADE);
}

static void
step_listeners(struct trace *trace, struct doctor_check *check)
{
	const struct ctl_multicast *row;
	size_t hosts = 0, flooded = 0;
	char names[128] = "";

	REPORT_FOREACH(row, trace->report, CTL_MULTICAST) {
		flooded += row->state != CTL_SNOOPING_ON;
		if (memcmp(row->group, &trace->at.addr, sizeof(row->group)) !=
		    0)
			continue;
		if (hosts++ > 0)
			strlcat(names, ", ", sizeof(names));
		if (strlcat(names,
			text_label(row->peer,
			    report_nickname(trace->report, row->peer),
			    trace->label),
			sizeof(names)) >= sizeof(names))
			strlcpy(names + sizeof(names) - 4, "...", 4);
	}
	if (!ipaddr_is_wide_group(trace->at.addr))
		doctor_set_result(check, DOCTOR_OK,
		    "%s is a link-local group, which all hosts get",
		    trace->address);
	else if (hosts > 0)
		doctor_set_result(check, DOCTOR_OK, "%s has listeners on %s",
		    trace->address, names);
	else if (flooded > 0) {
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

static void
step_budget(struct trace *trace, struct doctor_check *check)
{
	doctor_set_result(
	    check, DOCTOR_OK, "no pod of this host is over its budget");
	doctor_report_finding(trace->report, CAUSE_GUARD_BROADCASTS, check);
	doctor_report_finding(trace->report, CAUSE_GUARD_MULTICAST, check);
}

/*
 * Returns true if an unknown address should be examined as a peer: if the port
 * is that of the mesh, if weaved answers there, or if this host has no pod
 * network.
 */
static bool
is_meant_as_peer(struct trace *trace)
{
	if (trace->at.port == trace->report->status.port ||
	    (trace->report->rows[CTL_IPAM].count == 0 &&
		!ipaddr_is_set(trace->gateway)))
		return true;
	probe(trace, (struct ipaddr){0}, &trace->probe);
	return trace->probe.has_header;
}

/*
 * Resolves the target. Fails without the bridge, because this is then not the
 * daemon's network namespace.
 */
static bool
open_trace(struct trace *trace, const char *text, bool peers)
{
	return trace->netlink != NULL &&
	    netlink_get_link(trace->netlink, trace->report->status.bridge,
		&trace->bridge) == 0 &&
	    locate(trace, text, peers);
}

/* Runs the steps. "result" is the outcome of the client's probes, or NULL. */
static void
walk(struct trace *trace, const struct doctor_check *result,
    struct doctor_checks *checks)
{
	unsigned target = ipaddr_is_group(trace->at.addr) ? GROUP
	    : !trace->inside                              ? OUTSIDE
	    : trace->pod.port.index != 0                  ? LOCAL_POD
							  : REMOTE_POD;

	for (size_t i = 0;
	    i < sizeof(steps) / sizeof(steps[0]) && !doctor_has_problem(checks);
	    i++) {
		struct doctor_check check = {steps[i].name};
		unsigned flags = steps[i].flags;
		bool failed = result == NULL || result->verdict != DOCTOR_OK;

		/*
		 * If the client cannot reach an outside address, probes from
		 * this host show why.
		 */
		if ((flags & target) == 0 ||
		    ((flags & BY_HOST) && result != NULL &&
			(trace->inside || !failed)))
			continue;
		steps[i].run(trace, &check);
		if (!failed &&
		    ((flags & EXPLAINS) || check.number != CAUSE_NONE) &&
		    check.verdict == DOCTOR_PROBLEM)
			check.verdict = DOCTOR_NOTE;
		if (check.text[0] != '\0')
			*doctor_add(checks, check.name) = check;
	}
}

bool
doctor_trace(struct call *call, const struct report *report, const char *text,
    struct doctor_checks *checks, struct endpoint *at)
{
	struct trace trace = {
	    report, netlink_open(-1), .call = call, .sender = ""};
	bool found = open_trace(&trace, text, true);

	if (found)
		walk(&trace, NULL, checks);
	*at = trace.at;
	netlink_close(trace.netlink);
	return found;
}

/*
 * Probes the target from the namespace of a client, which the caller has
 * entered. An outside target gets only a few pings, which decide nothing unless
 * this host drops them.
 */
static void
try_from(const char *client, struct ipaddr from, int host_ns,
    struct trace *trace, struct doctor_check *check)
{
	struct doctor_pings pings = {trace->at.addr, from, !trace->inside};
	struct doctor_probe *found = &trace->probe;
	struct netlink_route route;

	if (netlink_lookup(trace->client, trace->at.addr, &route) == -1) {
		const bool missing = errno == ENETUNREACH;

		doctor_set_result(check, DOCTOR_PROBLEM,
		    "%.64s has no route to %s", client, trace->address);
		doctor_advise(check, "%s",
		    trace->inside
			? "attach both to one subnet, or give both a route"
			: "give it a default route");
		if (!missing)
			diagnose(trace, host_ns, from, 0, check);
		return;
	}
	/* No probes, because listeners would take them for data. */
	if (ipaddr_is_group(trace->at.addr)) {
		doctor_set_result(check, DOCTOR_OK, "%.64s has a route to %s",
		    client, trace->address);
		return;
	}
	if (trace->inside)
		doctor_ping(&pings);
	doctor_evaluate_pings(&pings, trace->address, check);
	if (pings.answers && check->verdict != DOCTOR_OK) {
		diagnose(
		    trace, host_ns, from, doctor_failed_pings(&pings), check);
		return;
	}
	*found = (struct doctor_probe){
	    .has_echo = pings.answers, .rejected = pings.error == ECONNREFUSED};
	probe(trace, from, found);
	if (!doctor_answered(found) && !trace->udp)
		diagnose(trace, host_ns, from, any_port(trace), check);
	else if (trace->at.port != 0 || !trace->inside)
		say_port(trace, host_ns, check);
	else if (!pings.answers ||
	    (found->tcp_error != 0 && found->tcp_error != ECONNREFUSED)) {
		doctor_set_result(check, DOCTOR_UNKNOWN, "%s answers %s",
		    trace->address,
		    pings.answers ? "a ping, but not TCP" : "TCP, but no ping");
		if (!diagnose(trace, host_ns, from,
			pings.answers ? DOCTOR_TCP : DOCTOR_PING, check))
			doctor_advise(check,
			    "a firewall filters its packets; add the port that you need");
	}
	if (trace->inside || check->verdict != DOCTOR_OK || !found->has_echo)
		return;
	doctor_ping(&pings);
	if (pings.only_small) {
		doctor_evaluate_pings(&pings, trace->address, check);
		if (!diagnose(trace, host_ns, from, doctor_failed_pings(&pings),
			check))
			check->verdict = DOCTOR_UNKNOWN;
	}
}

static void
try_from_new_pod(void *arg, int host_ns, struct doctor_check *check)
{
	struct trace *trace = arg;

	if ((trace->client = netlink_open(-1)) != NULL)
		try_from(
		    "a new pod", (struct ipaddr){0}, host_ns, trace, check);
	strlcat(check->text, ", tried from a new pod", sizeof(check->text));
}

void
doctor_trace_from(const struct report *report, char *const texts[2],
    struct doctor_checks *checks, struct endpoint *at)
{
	struct trace from = {report, netlink_open(-1), .sender = ""}, to = from;
	bool known = open_trace(&from, texts[0], false);
	int host_ns, ns = -1;
	size_t n;
	struct doctor_check result = {"answer"};
	char name[TEXT_CLEAN_MAX];

	if (from.pod.port.index != 0)
		ns = doctor_open_ns(
		    from.netlink, from.pod.port.nsid, from.port_label.name);
	to.client = ns == -1 ? NULL : netlink_open(ns);
	if (!known || !open_trace(&to, texts[1], false))
		doctor_set_result(doctor_add(checks, "address"), DOCTOR_PROBLEM,
		    "%s is neither an address nor a pod that this host knows now",
		    text_clean(texts[known], name));
	else if (to.client != NULL && (host_ns = netlink_enter(ns)) != -1) {
		const bool group = ipaddr_is_group(to.at.addr);

		if (group)
			result.name = "route";
		to.sender = from.address;
		try_from(name_pod(&from, name),
		    from.net.family == to.net.family &&
			    strcmp(from.name, from.address) == 0
			? from.at.addr
			: (struct ipaddr){0},
		    host_ns, &to, &result);
		netlink_leave(host_ns);
		to.probe = (struct doctor_probe){0};
		walk(&from, &result, checks);
		checks->list[0].heading = "client:";
		n = checks->count;
		walk(&to, group ? NULL : &result, checks);
		if (n < checks->count)
			checks->list[n].heading = "server:";
		if (result.verdict == DOCTOR_PROBLEM &&
		    doctor_established(&to.host) &&
		    strstr(result.advice, DOCTOR_LEFT) != NULL)
			diagnose_underlay(
			    &to, DOCTOR_UDP | DOCTOR_FULL, &result);
		result.heading = "from client to server:";
		*doctor_add(checks, result.name) = result;
	} else {
		walk(&from, NULL, checks);
		if (!doctor_has_problem(checks) && !ipaddr_is_group(to.at.addr))
			doctor_set_result(doctor_add(checks, "client"),
			    DOCTOR_UNKNOWN,
			    "this host sends in place of %s, %s",
			    text_clean(texts[0], name),
			    from.pod.port.index == 0
				? "which is no pod of this host"
				: "whose namespace it cannot enter");
		walk(&to, NULL, checks);
	}
	*at = to.at;
	if (ns != -1)
		close(ns);
	netlink_close(to.client);
	netlink_close(from.netlink);
}
