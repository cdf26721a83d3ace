/* Sends the probes of a trace, and judges the answers; see trace.c. */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "common/net/netlink_lookup.h"
#include "weavectl/doctor/trace_internal.h"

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
int
trace_open_ns(const struct trace *trace)
{
	return trace->pod.port.index == 0
	    ? -1
	    : doctor_open_ns(
		  trace->netlink, trace->pod.port.nsid, trace->port_label.name);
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
	    .server_ns = trace_open_ns(trace),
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
void
trace_probe_from_pod(const char *client, struct ipaddr from, int host_ns,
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
		trace_probe_from_pod(
		    "a new pod", (struct ipaddr){0}, host_ns, trace, check);
	strlcat(check->text, ", tried from a new pod", sizeof(check->text));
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
