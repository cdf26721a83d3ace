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

static bool
can_enter(const struct trace *trace)
{
	const int ns = trace_open_ns(trace);

	if (ns != -1)
		close(ns);
	return ns != -1;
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

static void
find_neighbour(void *arg, uint32_t addr, const uint8_t mac[6])
{
	struct neighbour *wanted = arg;

	if (addr == wanted->addr)
		wanted->mac = peer_id_get(mac);
}

/* Replaces the advice if the client has a wrong MAC address for the target. */
static void
blame_neighbour(const struct trace *trace, struct doctor_check *check)
{
	struct neighbour entry = {ipnet_ipv4(&trace->net)};
	char wrong[PEER_ID_STRLEN], right[PEER_ID_STRLEN];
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
	    peer_id_get(mac) != entry.mac)
		doctor_advise(check,
		    "in the client, ip neigh has %s for %s, but ARP is answered by %s; delete that entry",
		    peer_id_format(entry.mac, wrong), trace->address,
		    peer_id_format(peer_id_get(mac), right));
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
	trace_probe_from_pod(trace_name_pod(client, name),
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
	int host_ns, client_ns = trace_open_ns(&client);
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
