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
 * A struct trace describes one end, client or target. trace_target.c fills it
 * in from an argument, and trace_walk() in trace_steps.c runs its steps.
 * diagnose.c finds out where a failed probe is lost. The sender of the probes
 * depends on the client:
 *
 *    none was named:         this host; see doctor_trace()
 *    a pod of this host:     that pod. Its lookup and its probes decide the
 *                            result; the steps only explain a failure
 *    a pod of another host:  a "stand-in", a temporary pod that sends with the
 *                            client's address, and also this host
 *    if that is impossible:  this host
 */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "common/net/acd.h"
#include "common/net/netlink_lookup.h"
#include "weavectl/client/suggest.h"
#include "weavectl/doctor/trace_internal.h"

#define ARP_TRIES 3

struct neighbour {
	uint32_t addr;
	uint64_t mac;
};

static selftest_visitor send_as_stand_in;

/*
 * Probes the target from the address "from", which may be unset. Without a port
 * from the user, tries the discard port of a pod, or else the mesh's port.
 */
void
trace_probe(struct trace *trace, struct ipaddr from, struct doctor_probe *probe)
{
	struct endpoint at = trace->at;

	if (at.port == 0)
		at.port =
		    trace->inside ? DOCTOR_DISCARD : trace->report->status.port;
	probe->from = from;
	probe->any_service = trace->inside || trace->client_netlink != NULL;
	doctor_probe(at, true, probe);
}

/* Returns the namespace of a pod of this host, or -1. */
static int
open_ns(const struct trace *trace)
{
	return trace->pod.port.index == 0
	    ? -1
	    : doctor_open_ns(
		  trace->netlink, trace->pod.port.nsid, trace->port_label.name);
}

static bool
can_enter(const struct trace *trace)
{
	const int ns = open_ns(trace);

	if (ns != -1)
		close(ns);
	return ns != -1;
}

/*
 * Advises the command to run on the target pod's host. There it makes
 * try_stand_in() send the same packets.
 */
static void
advise_other_host(
    const struct trace *trace, unsigned kinds, char advice[DOCTOR_TEXT_MAX])
{
	char sender[IPADDR_STRLEN], target[ENDPOINT_STRLEN],
	    host[TEXT_PEER_MAX];
	const uint64_t peer = trace->owner->peer;
	const bool ping = trace->at.port == 0 || (kinds & DOCTOR_PING);

	strlcpy(sender, trace->sender, sizeof(sender));
	if (sender[0] == '\0' && ipaddr_is_set(trace->gateway))
		ipaddr_format(trace->gateway, sender);
	snprintf(advice, DOCTOR_TEXT_MAX, "run weavectl doctor %s%s%s%s on %s",
	    sender, sender[0] == '\0' ? "" : " ",
	    ping ? trace->address : endpoint_format(trace->at, target),
	    !ping && trace->udp ? "/udp" : "",
	    text_peer_short(peer, report_nickname(trace->report, peer), host));
}

/*
 * Finds out where probes of these kinds are lost. "host_ns" is -1 unless we are
 * in a pod. Returns true if a rule or route of this host is the cause.
 */
bool
trace_diagnose(const struct trace *trace, int host_ns, struct ipaddr from,
    unsigned kinds, struct doctor_check *check)
{
	struct doctor_failure failure = {.status = &trace->report->status,
	    .host_ns = host_ns,
	    .server_ns = open_ns(trace),
	    .to = trace->at,
	    .kinds = kinds,
	    .inside = trace->inside,
	    .from = from,
	    .spoofed = trace->spoofed,
	    .bypass = trace->bypass};
	char elsewhere[DOCTOR_TEXT_MAX];
	bool certain;

	if (trace->pod.port.index == 0 && trace->owner != NULL &&
	    !trace->owner->self && !trace->bypass.taken) {
		advise_other_host(trace, kinds, elsewhere);
		failure.elsewhere = elsewhere;
	}
	if (failure.to.port == 0)
		failure.to.port = DOCTOR_DISCARD;
	certain = doctor_diagnose(&failure, check);
	if (failure.server_ns != -1)
		close(failure.server_ns);
	return certain;
}

/* Like trace_diagnose(), for the mesh's own packets to the pod's host. */
bool
trace_diagnose_underlay(
    const struct trace *trace, unsigned kinds, struct doctor_check *check)
{
	return ipaddr_is_set(trace->host.at.addr) &&
	    doctor_diagnose(
		&(struct doctor_failure){.status = &trace->report->status,
		    .host_ns = -1,
		    .server_ns = -1,
		    .to = trace->host.at,
		    .kinds = kinds,
		    .only_certain = true},
		check);
}

static void
diagnose_refusal(const struct trace *trace, int host_ns, struct ipaddr from,
    unsigned kind, struct doctor_check *check)
{
	doctor_advise(check,
	    "check that a program listens there, and not only on localhost, and that no firewall rejects it");
	trace_diagnose(trace, host_ns, from, kind | DOCTOR_REFUSED, check);
}

/* Many servers ignore a datagram, so silence alone proves nothing. */
static void
try_udp(const struct trace *trace, int host_ns, struct ipaddr from,
    struct doctor_check *check)
{
	const int error = doctor_probe_udp(from, trace->at);
	bool found_cause;

	*check = (struct doctor_check){check->name};
	if (error == 0) {
		doctor_set_result(check, DOCTOR_OK, "%s answers at UDP port %u",
		    trace->address, trace->at.port);
		return;
	}
	doctor_set_result(check, DOCTOR_PROBLEM, "%s %s UDP port %u",
	    trace->address,
	    error == ECONNREFUSED ? "refuses" : "does not answer at",
	    trace->at.port);
	if (error == ECONNREFUSED) {
		diagnose_refusal(trace, host_ns, from, DOCTOR_UDP, check);
		return;
	}
	found_cause = trace_diagnose(trace, host_ns, from, DOCTOR_UDP, check);
	if (!found_cause && error == ETIMEDOUT)
		check->verdict = DOCTOR_UNKNOWN;
}

/* Returns the probes to trace if the target has not answered at all. */
unsigned
trace_probe_kinds(const struct trace *trace)
{
	if (trace->udp)
		return DOCTOR_UDP;
	return trace->at.port != 0 ? DOCTOR_TCP : DOCTOR_TCP | DOCTOR_PING;
}

/*
 * Writes the line for a target that has answered trace->probe, and diagnoses a
 * port that fails. A UDP port is only probed here.
 */
void
trace_report_answer(
    const struct trace *trace, int host_ns, struct doctor_check *check)
{
	const struct doctor_probe *probe = &trace->probe;

	if (trace->udp)
		try_udp(trace, host_ns, probe->from, check);
	else if (trace->at.port == 0)
		doctor_set_result(check, DOCTOR_OK, "%s answers %s",
		    trace->address, probe->has_echo ? "a ping" : "TCP");
	else if (probe->tcp_error == 0)
		doctor_set_result(check, DOCTOR_OK, "%s accepts the connection",
		    trace->address);
	else if (probe->tcp_error == ECONNREFUSED) {
		doctor_set_result(check, DOCTOR_PROBLEM,
		    "%s refuses TCP port %u", trace->address, trace->at.port);
		diagnose_refusal(
		    trace, host_ns, probe->from, DOCTOR_TCP, check);
	} else {
		doctor_set_result(check, DOCTOR_PROBLEM,
		    "%s answers a ping, but not at TCP port %u", trace->address,
		    trace->at.port);
		trace_diagnose(trace, host_ns, probe->from, DOCTOR_TCP, check);
	}
}

bool
doctor_trace(struct call *call, const struct report *report, const char *text,
    struct doctor_checks *checks, struct endpoint *at)
{
	struct trace trace = {
	    report, netlink_open(-1), .call = call, .sender = ""};
	bool found = trace_resolve(&trace, text, true);

	if (found)
		trace_walk(&trace, NULL, checks);
	*at = trace.at;
	netlink_close(trace.netlink);
	return found;
}

/* Reports the client's failed route lookup, whose error is in errno. */
static void
report_no_route(const char *client, struct ipaddr from, int host_ns,
    const struct trace *trace, struct doctor_check *check)
{
	const bool no_route = errno == ENETUNREACH;

	doctor_set_result(check, DOCTOR_PROBLEM, "%.64s has no route to %s",
	    client, trace->address);
	doctor_advise(check, "%s",
	    trace->inside ? "attach both to one subnet, or give both a route"
			  : "give it a default route");
	/* Other errors come from a route or an ip rule that drops. */
	if (!no_route)
		trace_diagnose(trace, host_ns, from, 0, check);
}

/*
 * Sends large pings to an outside target. Their loss is a problem only if this
 * host drops them.
 */
static void
try_large_pings(const struct trace *trace, int host_ns,
    struct doctor_pings *pings, struct doctor_check *check)
{
	doctor_ping(pings);
	if (!pings->only_small)
		return;
	doctor_evaluate_pings(pings, trace->address, check);
	if (!trace_diagnose(trace, host_ns, pings->from,
		doctor_ping_probe_kinds(pings), check))
		check->verdict = DOCTOR_UNKNOWN;
}

/*
 * Many hosts limit pings, so their loss is only a note if the port accepts a
 * connection. A handshake says nothing about large packets, though.
 */
static void
report_lost_pings(struct trace *trace, int host_ns,
    const struct doctor_pings *pings, struct doctor_check *check)
{
	trace_diagnose(
	    trace, host_ns, pings->from, doctor_ping_probe_kinds(pings), check);
	if (pings->only_small || trace->at.port == 0 || trace->udp)
		return;
	trace_probe(trace, pings->from, &trace->probe);
	if (trace->probe.tcp_error == 0) {
		check->verdict = DOCTOR_NOTE;
		strlcat(check->text, ", but it accepts the connection",
		    sizeof(check->text));
	}
}

/*
 * Probes the target from the namespace of a pod, which the caller has entered,
 * and writes the result to "check". The steps are: the pod's route, pings of
 * both sizes, then TCP or UDP. An outside target gets its few large pings last.
 * "client" names the pod in messages.
 */
static void
probe_from_pod(const char *client, struct ipaddr from, int host_ns,
    struct trace *trace, struct doctor_check *check)
{
	struct doctor_pings pings = {trace->at.addr, from, !trace->inside};
	struct doctor_probe *probe = &trace->probe;
	struct netlink_route route;

	if (netlink_lookup(trace->client_netlink, trace->at.addr, &route) ==
	    -1) {
		report_no_route(client, from, host_ns, trace, check);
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
	/* Writes "does not answer" if no ping was sent or answered. */
	doctor_evaluate_pings(&pings, trace->address, check);
	if (pings.answered && check->verdict != DOCTOR_OK) {
		report_lost_pings(trace, host_ns, &pings, check);
		return;
	}
	*probe = (struct doctor_probe){.has_echo = pings.answered,
	    .rejected = pings.error == ECONNREFUSED};
	trace_probe(trace, from, probe);
	if (!doctor_answered(probe) && !trace->udp)
		trace_diagnose(
		    trace, host_ns, from, trace_probe_kinds(trace), check);
	else if (trace->at.port != 0 || !trace->inside)
		trace_report_answer(trace, host_ns, check);
	/* A pod, and no port was given: both ping and TCP should work. */
	else if (!pings.answered ||
	    (probe->tcp_error != 0 && probe->tcp_error != ECONNREFUSED)) {
		doctor_set_result(check, DOCTOR_UNKNOWN, "%s answers %s",
		    trace->address,
		    pings.answered ? "a ping, but not TCP"
				   : "TCP, but no ping");
		doctor_advise(check,
		    "a firewall filters its packets; add the port that you need");
		trace_diagnose(trace, host_ns, from,
		    pings.answered ? DOCTOR_TCP : DOCTOR_PING, check);
	}
	/* For an outside target that works, also try large packets. */
	if (!trace->inside && check->verdict == DOCTOR_OK && probe->has_echo)
		try_large_pings(trace, host_ns, &pings, check);
}

/* A selftest_visitor: probes the target from a temporary pod. */
void
trace_try_from_new_pod(void *arg, int host_ns, struct doctor_check *check)
{
	struct trace *trace = arg;

	if ((trace->client_netlink = netlink_open(-1)) != NULL)
		probe_from_pod(
		    "a new pod", (struct ipaddr){0}, host_ns, trace, check);
	strlcat(check->text, ", tried from a new pod", sizeof(check->text));
}

static void
find_neighbour(void *arg, uint32_t addr, const uint8_t mac[6])
{
	struct neighbour *wanted = arg;

	if (addr == wanted->addr)
		wanted->mac = peername_get(mac);
}

/* Replaces the advice if the client has a wrong MAC address for the target. */
static void
blame_neighbour(const struct trace *trace, struct doctor_check *check)
{
	struct neighbour entry = {ipnet_ipv4(&trace->net)};
	char wrong[PEERNAME_STRLEN], right[PEERNAME_STRLEN];
	struct netlink_route route;
	uint8_t mac[6];

	if (trace->net.family != AF_INET ||
	    netlink_lookup(trace->client_netlink, trace->at.addr, &route) == -1)
		return;
	netlink_list_neighbours(
	    trace->client_netlink, route.index, find_neighbour, &entry);
	if (entry.mac != 0 &&
	    acd_probe(&trace->report->status, entry.addr, ARP_TRIES, mac) ==
		1 &&
	    peername_get(mac) != entry.mac)
		doctor_advise(check,
		    "in the client, ip neigh has %s for %s, but ARP is answered by %s; delete that entry",
		    peername_format(entry.mac, wrong), trace->address,
		    peername_format(peername_get(mac), right));
}

/*
 * Sends the client's packets from a new pod. The answers go to the real client,
 * so only the trace shows what becomes of them.
 */
static void
send_as_stand_in(void *arg, int host_ns, struct doctor_check *check)
{
	const struct trace *trace = arg;

	/* Without a port, the client may have missed only large packets. */
	if (trace_diagnose(trace, host_ns, (struct ipaddr){0},
		trace_probe_kinds(trace) |
		    (trace->at.port == 0 ? DOCTOR_FULL : 0),
		check))
		doctor_set_result(check, DOCTOR_PROBLEM,
		    "packets from %s to %s do not get through", trace->sender,
		    trace->address);
	else
		doctor_set_result(check, DOCTOR_UNKNOWN,
		    "a new pod has sent in place of %s, which is no pod of this host",
		    trace->sender);
}

/*
 * Packets of another host's pod pass other rules than those of this host. So a
 * new pod stands in for such a client, if the target is a pod of this host in
 * the default subnet. Returns its line, or NULL if that is impossible.
 */
static const struct doctor_check *
try_stand_in(
    struct call *call, const struct trace *client, const struct trace *server)
{
	const struct ctl_ipam *ipam = server->report->rows[CTL_IPAM].data;
	const struct doctor_checks *tried;
	struct trace target = *server;
	struct ipnet server_ipv4 = server->net;
	const bool client_is_remote =
	    client->owner != NULL && !client->owner->self;
	const bool server_is_local = server->pod.port.index != 0;

	ip6_unmap(report_ip6map(server->report), &server_ipv4);
	if (!client_is_remote || !server_is_local ||
	    client->net.family != server->net.family)
		return NULL;
	if (server_ipv4.family != AF_INET ||
	    !subnet_contains(
		(struct subnet){ipam->subnet_addr, ipam->subnet_len},
		ipnet_ipv4(&server_ipv4)))
		return NULL;
	target.sender = client->address;
	target.spoofed = client->at.addr;
	tried = selftest_for_doctor(
	    call, server->report, send_as_stand_in, &target);
	return tried == NULL ? NULL : &tried->list[tried->count - 1];
}

static void
add_lookup(const struct doctor_check *dns, struct doctor_checks *checks)
{
	if (dns->text[0] != '\0')
		*doctor_add(checks, dns->name) = *dns;
}

/* Examines both ends if we cannot send from the client's namespace. */
static void
walk_from_host(struct call *call, struct trace *client, struct trace *server,
    const struct doctor_check *dns, struct doctor_checks *checks)
{
	const struct doctor_check *tried = try_stand_in(call, client, server);
	struct doctor_check line = {"client"};
	char name[TEXT_CLEAN_MAX];

	if (tried != NULL) {
		line = *tried;
		line.name = "client";
	} else {
		doctor_set_result(&line, DOCTOR_UNKNOWN,
		    "this host sends in place of %s, %s",
		    text_clean(client->name, name),
		    client->pod.port.index == 0
			? "which is no pod of this host"
			: "whose namespace it cannot enter");
		if (client->inside && client->pod.port.index == 0 &&
		    can_enter(server))
			doctor_advise(&line,
			    "to find a rule about that address, run: weavectl doctor %s %s",
			    server->address, client->address);
	}
	if (line.verdict != DOCTOR_PROBLEM)
		trace_walk(client, NULL, checks);
	if (!doctor_has_problem(checks) && !ipaddr_is_group(server->at.addr)) {
		*doctor_add(checks, line.name) = line;
		add_lookup(dns, checks);
	}
	server->sender = "";
	trace_walk(server, NULL, checks);
}

/* Finds how a pod sends to the target. "pod" is in the pod's namespace. */
struct doctor_bypass
trace_find_bypass(const struct trace *trace, struct netlink *pod)
{
	struct netlink_link link, port;
	struct netlink_route route;

	if (netlink_lookup(pod, trace->at.addr, &route) == -1 ||
	    netlink_get_link_by_index(
		pod, NETLINK_NSID_NONE, route.index, &link) == -1)
		return (struct doctor_bypass){false};
	if (netlink_get_link_by_index(
		trace->netlink, NETLINK_NSID_NONE, link.peer, &port) == -1 ||
	    port.peer != link.index)
		return (struct doctor_bypass){true};
	return (struct doctor_bypass){port.master != trace->bridge.index,
	    port.master != 0 ? port.master : port.index};
}

/* Returns true if the user gave an address that fits the client's route. */
static bool
sends_from_given_address(const struct trace *client, const struct trace *server)
{
	struct netlink_route route;

	return client->net.family == server->net.family &&
	    strcmp(client->name, client->address) == 0 &&
	    (netlink_lookup(server->client_netlink, server->at.addr, &route) ==
		    -1 ||
		route.index == client->pod.port.peer);
}

/*
 * Probes from the client's namespace, which the caller has entered, and returns
 * to "host_ns". Then adds lines in this order: the client's steps, the server's
 * steps, the lookup, and the result of the probes.
 */
static void
walk_from_client(struct trace *client, struct trace *server, int host_ns,
    const struct doctor_check *dns, struct doctor_checks *checks)
{
	const bool group = ipaddr_is_group(server->at.addr);
	const bool binds = sends_from_given_address(client, server);
	const struct doctor_check untried = {.verdict = DOCTOR_UNKNOWN};
	struct doctor_check result = {"answer"};
	char name[TEXT_CLEAN_MAX];
	size_t server_first, result_first;

	if (group)
		result.name = "route";
	server->bypass = trace_find_bypass(server, server->client_netlink);
	probe_from_pod(trace_name_pod(client, name),
	    binds ? client->at.addr : (struct ipaddr){0}, host_ns, server,
	    &result);
	netlink_leave(host_ns);
	if (group && server->bypass.taken) {
		doctor_set_result(&result, DOCTOR_PROBLEM,
		    "the pod sends to %s by another interface, outside the mesh",
		    server->address);
		doctor_advise(&result,
		    "add a route for the group, or let the program name its interface");
	}
	/* The steps make their own probes, from this host. */
	server->probe = (struct doctor_probe){0};
	/* Nothing was sent to a group, so its route proves nothing. */
	trace_walk(client, group ? &untried : &result, checks);
	checks->list[0].heading = "client:";
	server_first = checks->count;
	trace_walk(server, group ? NULL : &result, checks);
	if (server_first < checks->count)
		checks->list[server_first].heading = "server:";
	/*
	 * If the probe entered the overlay, a rule of this host may
	 * still drop the datagrams that carry it.
	 */
	if (result.verdict == DOCTOR_PROBLEM &&
	    doctor_established(&server->host) && result.entered_overlay)
		trace_diagnose_underlay(
		    server, DOCTOR_UDP | DOCTOR_FULL, &result);
	if (result.verdict == DOCTOR_PROBLEM && server->inside)
		blame_neighbour(server, &result);
	result_first = checks->count;
	add_lookup(dns, checks);
	*doctor_add(checks, result.name) = result;
	if (result_first < checks->count)
		checks->list[result_first].heading = "from client to server:";
}

static void
report_unknown(
    const struct trace *trace, const char *text, struct doctor_checks *checks)
{
	struct doctor_check *check = doctor_add(checks, "address");
	char name[TEXT_CLEAN_MAX];

	doctor_set_result(check, DOCTOR_PROBLEM,
	    "%s is neither an address nor a pod that this host knows now",
	    text_clean(text, name));
	doctor_advise(
	    check, "%s", suggest_name(trace->report, trace->name, "", name));
}

void
doctor_trace_from(struct call *call, const struct report *report,
    char *const texts[2], struct doctor_checks *checks, struct endpoint *at)
{
	struct trace client = {report, netlink_open(-1), .sender = ""},
		     server = client;
	bool client_known = trace_resolve(&client, texts[0], false);
	int host_ns, client_ns = open_ns(&client);
	struct doctor_check dns = {"dns"};

	server.client_netlink =
	    client_ns == -1 ? NULL : netlink_open(client_ns);
	if (client_known) {
		server.sender = client.address;
		trace_resolve(&server, texts[1], false);
		trace_look_up(call, &server, &client, client_ns, &dns);
	}
	if (!client_known)
		report_unknown(&client, texts[0], checks);
	else if (server.net.family == 0) {
		add_lookup(&dns, checks);
		report_unknown(&server, texts[1], checks);
	} else if (server.client_netlink != NULL &&
	    (host_ns = netlink_enter(client_ns)) != -1)
		walk_from_client(&client, &server, host_ns, &dns, checks);
	else
		walk_from_host(call, &client, &server, &dns, checks);
	*at = server.at;
	if (client_ns != -1)
		close(client_ns);
	netlink_close(server.client_netlink);
	netlink_close(client.netlink);
}
