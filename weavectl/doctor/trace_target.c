/*
 * Finds out what an argument of doctor names: a pod, an address or a peer. A
 * name, with or without ":PORT" and "/udp" or "/tcp", is looked up in this
 * order:
 *
 *   match_pod()     name, NAMESPACE/NAME or container id of a pod of this host
 *   match_name()    name or container id in the mesh's DNS
 *   doctor_find()   a peer's nickname, or a host name
 *
 * In the first two, the first match wins, except that a later one replaces an
 * address that is outside the client's subnets; see is_conclusive().
 */
#include <sys/socket.h>

#include <stdlib.h>
#include <string.h>

#include "common/names.h"
#include "common/net/netlink_lookup.h"
#include "weavectl/doctor/trace_internal.h"

#define ID_SHORT 4 /* shortest prefix of a container's id that is accepted */

static bool probe_for_peer(struct trace *);

static void
set_address(struct trace *trace, const struct ipnet *net)
{
	trace->net = *net;
	trace->at.addr = ipnet_address(net);
	ipaddr_format(trace->at.addr, trace->address);
}

/*
 * Returns true if the search can stop at the present address. With a client,
 * that address must have a route there other than the default route.
 */
static bool
is_conclusive(const struct trace *trace)
{
	struct netlink_route route;

	return trace->net.family != 0 &&
	    (trace->client_netlink == NULL ||
		(netlink_lookup(
		     trace->client_netlink, trace->at.addr, &route) == 0 &&
		    route.dst.len > 0));
}

/*
 * Returns true if the argument is this name, this container id or a prefix of
 * the id, and the search has no conclusive address yet.
 */
static bool
is_better_match(const struct trace *trace, const char *id, const char *name)
{
	const size_t len = strlen(trace->name);
	const bool may_be_prefix = len >= ID_SHORT;

	if (strrchr(id, '/') != NULL) /* see podid_make() */
		id = strrchr(id, '/') + 1;
	return len > 0 &&
	    (strcasecmp(name, trace->name) == 0 ||
		strcmp(id, trace->name) == 0 ||
		(may_be_prefix && strncmp(id, trace->name, len) == 0)) &&
	    !is_conclusive(trace);
}

/*
 * Takes the pod's address if the argument names the pod. Then, if the pod has
 * the trace's address, however that was found, stores the pod in the trace. If
 * we cannot enter the pod's namespace, takes its addresses from the port label.
 */
static void
match_pod(void *arg, const struct pod_row *pod)
{
	char qualified[PORT_NAMESPACE_MAX + PORT_NAME_MAX];
	struct trace *trace = arg;
	struct port_label port_label = {0};
	const struct ipnet *nets = pod->addresses;
	size_t n = pod->naddresses;

	port_read(trace->netlink, pod->port.index, &port_label);
	if (pod->inside.index == 0) {
		nets = port_label.addresses;
		n = port_label.naddresses;
	}
	snprintf(qualified, sizeof(qualified), "%s/%s", port_label.namespace,
	    port_label.name);
	for (size_t i = 0; i < n; i++)
		if (is_better_match(trace, pod->id, port_label.name) ||
		    is_better_match(trace, "", qualified))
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
	char qualified[NAMES_SIZE] = "";
	const struct ctl_name *row;
	struct ipnet net;

	names_complete(trace->name, qualified);
	REPORT_FOREACH(row, trace->report, CTL_NAME) {
		const bool named = strcasecmp(row->name, qualified) == 0;
		const bool better = is_better_match(trace, row->id, "") ||
		    (named && !is_conclusive(trace));

		trace->in_mesh_dns |= named;
		if (!better)
			continue;
		net = ip6map_display_addr(
		    report_ip6map(trace->report), row->addr, 32);
		set_address(trace, &net);
	}
}

/*
 * Returns true if the address is in IPAM's range. Sets *owner if IPAM knows the
 * host that has the address.
 */
bool
trace_find_in_ring(const struct report *report, struct ipnet net,
    const struct ctl_ipam_peer **owner)
{
	const struct ctl_ipam *ipam = report->rows[CTL_IPAM].data;
	const struct ctl_ring_entry *entry;
	const struct ctl_ipam_peer *peer;

	ip6_unmap(report_ip6map(report), &net);
	if (ipam == NULL || net.family != AF_INET ||
	    ipnet_ipv4(&net) - ipam->range_addr >= ipam->total)
		return false;
	REPORT_FOREACH(entry, report, CTL_RING_ENTRY) {
		/* An entry of the ring may wrap around the end of the range. */
		const uint32_t offset =
		    (ipnet_ipv4(&net) - entry->token) % ipam->total;

		if (offset >= entry->size)
			continue;
		REPORT_FOREACH(peer, report, CTL_IPAM_PEER)
			if (peer->peer == entry->peer)
				*owner = peer;
	}
	return true;
}

/*
 * Finds the pod and the host that have the address, and this host's own address
 * in the pods' network.
 */
static void
find_owner(struct trace *trace)
{
	const struct report *report = trace->report;
	struct ipnet net = trace->net, bridge_addrs[POD_ADDRESSES_MAX];
	char ignored[POD_ERROR_MAX];
	int n =
	    pod_bridge_addresses(report->status.bridge, bridge_addrs, ignored);

	pod_list(report->status.bridge, match_pod, trace, ignored);
	while (n-- > 0) {
		trace->in_bridge_subnet |=
		    ipnet_contains(&bridge_addrs[n], &net);
		trace->inside |= trace->in_bridge_subnet;
		if (bridge_addrs[n].family == net.family)
			trace->gateway = ipnet_address(&bridge_addrs[n]);
	}
	trace->inside |= trace_find_in_ring(report, net, &trace->owner);
}

/* Removes "/udp" or "/tcp" after the port in trace->name; sets trace->udp. */
static void
cut_protocol(struct trace *trace)
{
	char *colon = strrchr(trace->name, ':');
	char *slash = colon == NULL ? NULL : strchr(colon, '/');

	if (slash == NULL)
		return;
	trace->udp = strcasecmp(slash, "/udp") == 0;
	if (trace->udp || strcasecmp(slash, "/tcp") == 0)
		*slash = '\0';
}

/* Moves a valid ":PORT" from the end of trace->name to trace->at. */
static void
cut_port(struct trace *trace)
{
	char *colon = strrchr(trace->name, ':');

	if (colon == NULL)
		return;
	trace->at.port = (uint16_t)strtonum(colon + 1, 1, UINT16_MAX, NULL);
	if (trace->at.port != 0)
		*colon = '\0';
}

/* Returns true if the user gave a port that the mesh does not use there. */
static bool
has_other_port(const struct trace *trace, const struct doctor *host)
{
	struct endpoint connected = {0};

	if (host->connection != NULL)
		endpoint_parse(host->connection->address, &connected);
	else if (host->absent != NULL)
		connected = host->at;
	return trace->at.port != 0 &&
	    trace->at.port != trace->report->status.port &&
	    trace->at.port != connected.port;
}

/*
 * Returns true if the argument is to be examined as a peer; may probe the
 * address to find out. A host that weaved was told to dial, or that has
 * departed, is a peer, unless the user means another service there. Any other
 * address can be a peer only outside the pods' network.
 */
static bool
detect_peer(struct trace *trace, const struct doctor *host)
{
	if (!trace->inside && has_other_port(trace, host))
		return probe_for_peer(trace);
	if (host->target || host->gone != NULL)
		return true;
	if (trace->inside)
		return false;
	return host->peer != NULL || host->connection != NULL ||
	    probe_for_peer(trace);
}

/*
 * Fills in the trace from the argument. Returns false if that has no address,
 * or is a peer ID. With "refuse_peers", also returns false if it names a host
 * in another way, so that the caller examines it as a peer.
 */
static bool
locate(struct trace *trace, const char *text, bool refuse_peers)
{
	char with_port[CTL_TEXT_MAX], ignored[POD_ERROR_MAX];
	const struct ctl_peer *peer;
	struct doctor host = {0};
	char address[IPADDR_STRLEN];
	struct ipnet net;
	uint64_t peer_id;

	REPORT_FOREACH(peer, trace->report, CTL_PEER)
		if (refuse_peers && strcmp(peer->nickname, text) == 0)
			return false;
	strlcpy(trace->name, text, sizeof(trace->name));
	cut_protocol(trace);
	strlcpy(with_port, trace->name, sizeof(with_port));
	if (peer_id_parse(with_port, &peer_id))
		return false;
	if (!endpoint_parse(with_port, &trace->at)) {
		cut_port(trace);
		pod_list(
		    trace->report->status.bridge, match_pod, trace, ignored);
		match_name(trace);
	}
	/* An address, or a name that is no pod's. */
	if (trace->net.family == 0) {
		doctor_find(trace->report, with_port, &host);
		if (!ipaddr_is_set(host.at.addr))
			return false;
		trace->is_nickname = host.peer != NULL &&
		    strcmp(host.peer->nickname, trace->name) == 0;
		ipnet_parse_address(ipaddr_format(host.at.addr, address), &net);
		set_address(trace, &net);
	}
	if (ipaddr_is_group(trace->at.addr))
		return true;
	find_owner(trace);
	return !refuse_peers || !detect_peer(trace, &host);
}

/* Replaces what trace_resolve() has found, but keeps name and port. */
void
trace_retarget(struct trace *trace, struct ipaddr addr)
{
	struct trace new = {trace->report, trace->netlink,
	    trace->client_netlink, .bridge = trace->bridge,
	    .at.port = trace->at.port, .udp = trace->udp,
	    .sender = trace->sender};
	struct ipnet net;

	ipnet_parse_address(ipaddr_format(addr, new.address), &net);
	set_address(&new, &net);
	find_owner(&new);
	/* Only now, because find_owner() would take a pod of that name. */
	strlcpy(new.name, trace->name, sizeof(new.name));
	*trace = new;
}

/* Returns true if a port label's name is empty, a pid or a path ("_run_x"). */
static bool
is_placeholder(const char *name)
{
	return name[0] == '_' || name[strspn(name, "0123456789")] == '\0';
}

/* Returns the best name that the pod has, or an empty string. */
const char *
trace_name_pod(const struct trace *trace, char buf[TEXT_CLEAN_MAX])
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
	if (best == NULL || !is_placeholder(given))
		return text_clean(
		    given[0] != '\0' ? given : trace->pod.id, buf);
	text_clean(best->name, buf);
	if ((domain = strstr(buf, "." NAMES_DOMAIN)) != NULL)
		*domain = '\0';
	return buf;
}

/*
 * Returns true if an unknown address should be examined as a peer: if the port
 * is that of the mesh, if weaved answers there, or if this host has no pod
 * network.
 */
static bool
probe_for_peer(struct trace *trace)
{
	if (trace->at.port == trace->report->status.port ||
	    (trace->report->rows[CTL_IPAM].count == 0 &&
		!ipaddr_is_set(trace->gateway)))
		return true;
	trace_probe(trace, (struct ipaddr){0}, &trace->probe);
	return trace->probe.has_header;
}

/* Resolves the target. Fails outside the daemon's network namespace. */
bool
trace_resolve(struct trace *trace, const char *text, bool refuse_peers)
{
	return doctor_find_bridge(
		   trace->netlink, &trace->report->status, &trace->bridge) &&
	    locate(trace, text, refuse_peers);
}
