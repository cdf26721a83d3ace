/*
 * "weavectl doctor" for pods and outside addresses. It traces the path of their
 * packets, and stops at the first step that fails:
 *
 *    a pod of this host:     address, link, mtu, guard, firewall, answer
 *    a pod of another host:  address, path, mtu, firewall, answer
 *    an outside address:     address, route, forwarding, answer, masquerade
 *
 * If the client is a pod of this host, probes from its namespace decide the
 * result, and the steps only explain a failure.
 */
#include <sys/socket.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/ctl_policy.h"
#include "common/names.h"
#include "common/net/duplicate.h"
#include "common/net/netlink_lookup.h"
#include "common/net/pod.h"
#include "common/output/paths.h"
#include "weavectl/doctor/doctor.h"

#define ID_SHORT 4 /* shortest prefix of a container's id that is accepted */
#define ARP_TRIES 10

struct way {
	const struct report *report;
	struct netlink *netlink;
	struct netlink *client; /* in the client's namespace, or NULL */
	struct netlink_link bridge;
	char name[CTL_TEXT_MAX]; /* the argument without its port */
	struct endpoint at; /* the port is 0 unless the user gave one */
	struct ipnet net; /* the same address */
	char address[IPADDR_STRLEN];
	bool inside; /* the address is in the pods' network */
	/* this host's address in that network, or unset */
	struct ipaddr gateway;
	struct pod_row pod; /* port.index is 0 unless the pod is on this host */
	struct port_note note;
	/* owner of the address in IPAM, or NULL */
	const struct ctl_ipam_peer *owner;
	struct doctor host; /* the pod's host, if that is another one */
	char label[TEXT_PEER_MAX]; /* name of the pod's host, for messages */
	char peer[PEERNAME_STRLEN];
	struct doctor_probe probe;
};

typedef void step(struct way *, struct doctor_check *);

static bool is_on(const char *);
static void set_address(struct way *, const struct ipnet *);
static bool is_settled(const struct way *);
static bool is_named(const struct way *, const char *, const char *);
static void match_pod(void *, const struct pod_row *);
static void match_name(struct way *);
static void find_owner(struct way *);
static bool locate(struct way *, const char *, bool);
static void probe(struct way *, struct ipaddr, struct doctor_probe *);
static int ask_pod(struct way *, uint8_t[6]);
static const char *name_pod(const struct way *, char[TEXT_CLEAN_MAX]);
static bool open_way(struct way *, const char *, bool);
static void walk(
    struct way *, const struct doctor_check *, struct doctor_checks *);
static void try_from(const struct way *, struct way *, struct doctor_check *);
static void say_port(const struct way *, struct doctor_check *);
static bool is_meant_as_peer(struct way *);
static step step_address, step_twice, step_link, step_path, step_mtu,
    step_guard, step_firewall, step_answer, step_route, step_forwarding,
    step_outside, step_masquerade;

#define HERE 1u /* step applies to pods of this host */
#define THERE 2u
#define OUTSIDE 4u
#define BY_HOST 8u /* step probes from the host, not the client */
#define EXPLAINS 16u /* only a note if the client's probes succeed */

static const struct {
	const char *name;
	step *run;
	unsigned flags;
} steps[] = {
    {"address", step_address, HERE | THERE | OUTSIDE | EXPLAINS},
    {"address", step_twice, HERE | THERE},
    {"link", step_link, HERE},
    {"path", step_path, THERE | EXPLAINS},
    {"mtu", step_mtu, HERE},
    {"mtu", step_mtu, THERE | EXPLAINS},
    {"guard", step_guard, HERE},
    {"route", step_route, OUTSIDE | EXPLAINS},
    {"forwarding", step_forwarding, OUTSIDE | EXPLAINS},
    {"firewall", step_firewall, HERE | THERE | OUTSIDE | EXPLAINS},
    {"answer", step_answer, HERE | THERE | BY_HOST},
    {"answer", step_outside, OUTSIDE | BY_HOST},
    {"masquerade", step_masquerade, OUTSIDE | BY_HOST},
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
set_address(struct way *way, const struct ipnet *net)
{
	way->net = *net;
	way->at.addr = doctor_address(net);
	ipaddr_format(way->at.addr, way->address);
}

/*
 * Returns true if no better address can be found for the name. An address in
 * one of the client's subnets is preferred.
 */
static bool
is_settled(const struct way *way)
{
	struct netlink_route route;

	return way->net.family != 0 &&
	    (way->client == NULL ||
		(netlink_lookup(way->client, way->at.addr, &route) == 0 &&
		    route.dst.len > 0));
}

static bool
is_named(const struct way *way, const char *id, const char *name)
{
	size_t len = strlen(way->name);

	if (strrchr(id, '/') != NULL) /* see podid_make() */
		id = strrchr(id, '/') + 1;
	return len > 0 &&
	    (strcasecmp(name, way->name) == 0 ||
		strncmp(id, way->name, len + (len < ID_SHORT)) == 0) &&
	    !is_settled(way);
}

/*
 * Matches a pod by name or address. If we cannot enter the pod's namespace,
 * takes its addresses from the port label.
 */
static void
match_pod(void *arg, const struct pod_row *pod)
{
	char whole[PORT_NAMESPACE_MAX + PORT_NAME_MAX];
	struct way *way = arg;
	struct port_note note = {0};
	const struct ipnet *nets = pod->addresses;
	size_t n = pod->naddresses;

	port_read(way->netlink, pod->port.index, &note);
	if (pod->inside.index == 0) {
		nets = note.addresses;
		n = note.naddresses;
	}
	snprintf(whole, sizeof(whole), "%s/%s", note.namespace, note.name);
	for (size_t i = 0; i < n; i++)
		if (is_named(way, pod->id, note.name) ||
		    is_named(way, "", whole))
			set_address(way, &nets[i]);
	for (size_t i = 0; i < n && way->net.family != 0; i++) {
		way->inside |= ipnet_contains(&nets[i], &way->net);
		if (!ipnet_equal_address(&nets[i], &way->net))
			continue;
		way->pod = *pod;
		way->note = note;
	}
}

static void
match_name(struct way *way)
{
	char whole[NAMES_SIZE] = "";
	const struct ctl_name *row;
	struct ipnet net;

	names_complete(way->name, whole);
	REPORT_FOREACH(row, way->report, CTL_NAME) {
		if (!is_named(way, row->id, "") &&
		    (strcasecmp(row->name, whole) != 0 || is_settled(way)))
			continue;
		net = twin_shown(report_twins(way->report), row->addr, 32);
		set_address(way, &net);
	}
}

/*
 * Finds the pod and the host that have the address, and this host's own address
 * in the pods' network.
 */
static void
find_owner(struct way *way)
{
	const struct report *report = way->report;
	const struct ctl_ipam *ipam = report->rows[CTL_IPAM].data;
	struct ipnet net = way->net, own[POD_ADDRESSES_MAX];
	char ignored[POD_ERROR_MAX];
	const struct ctl_ring_entry *entry;
	const struct ctl_ipam_peer *peer;
	int n = pod_bridge_addresses(report->status.bridge, own, ignored);

	pod_list(report->status.bridge, match_pod, way, ignored);
	while (n-- > 0) {
		way->inside |= ipnet_contains(&own[n], &net);
		if (own[n].family == net.family)
			way->gateway = doctor_address(&own[n]);
	}
	twin_undo(report_twins(report), &net);
	if (ipam == NULL || net.family != AF_INET ||
	    ipnet_ipv4(&net) - ipam->range_addr >= ipam->total)
		return;
	way->inside = true;
	REPORT_FOREACH(entry, report, CTL_RING_ENTRY)
		if ((ipnet_ipv4(&net) - entry->token) % ipam->total <
		    entry->size)
			REPORT_FOREACH(peer, report, CTL_IPAM_PEER)
				if (peer->peer == entry->peer)
					way->owner = peer;
}

/* Returns false if the argument names a peer, or has no address. */
static bool
locate(struct way *way, const char *text, bool peers)
{
	char *colon, ignored[POD_ERROR_MAX];
	const struct ctl_peer *peer;
	struct doctor host = {0};
	struct ipnet net;
	uint64_t name;

	REPORT_FOREACH(peer, way->report, CTL_PEER)
		if (peers && strcmp(peer->nickname, text) == 0)
			return false;
	strlcpy(way->name, text, sizeof(way->name));
	if (peername_parse(text, &name))
		return false;
	if (!endpoint_parse(text, &way->at)) {
		if ((colon = strrchr(way->name, ':')) != NULL &&
		    (way->at.port = (uint16_t)strtonum(
			 colon + 1, 1, UINT16_MAX, NULL)) != 0)
			*colon = '\0';
		pod_list(way->report->status.bridge, match_pod, way, ignored);
		match_name(way);
	}
	if (way->net.family == 0) {
		doctor_find(way->report, text, &host);
		if (!ipaddr_is_set(host.at.addr))
			return false;
		ipnet_parse_address(ipaddr_format(host.at.addr, ignored), &net);
		set_address(way, &net);
	}
	find_owner(way);
	return !peers ||
	    (!host.target && host.gone == NULL &&
		(way->inside ||
		    (host.peer == NULL && host.connection == NULL &&
			!is_meant_as_peer(way))));
}

static void
probe(struct way *way, struct ipaddr from, struct doctor_probe *found)
{
	struct endpoint at = way->at;

	if (at.port == 0)
		at.port =
		    way->inside ? DOCTOR_DISCARD : way->report->status.port;
	found->from = from;
	found->any_service = way->inside || way->client != NULL;
	doctor_probe(at, true, found);
}

/*
 * Returns 1 if the pod answers at least ARP, 0 if not, and -1 if this host
 * cannot ask. Sends IP packets only if the route to the pod leads through the
 * bridge.
 */
static int
ask_pod(struct way *way, uint8_t mac[6])
{
	const struct ctl_status *status = &way->report->status;
	struct netlink_route route;
	int found = -1;

	if (!way->probe.tried_ports &&
	    netlink_lookup(way->netlink, way->at.addr, &route) == 0 &&
	    route.index == way->bridge.index)
		probe(way, (struct ipaddr){0}, &way->probe);
	if (doctor_answered(&way->probe))
		return 1;
	if (way->net.family == AF_INET)
		found = duplicate_ask(
		    status, ipnet_ipv4(&way->net), ARP_TRIES, mac);
	return found == -1 && way->probe.tried_ports ? 0 : found;
}

/* Returns the best name that the pod has, or an empty string. */
static const char *
name_pod(const struct way *way, char buf[TEXT_CLEAN_MAX])
{
	const char *given = way->note.name;
	const struct ctl_name *row, *best = NULL;
	struct ipnet net = way->net;
	char *domain;

	twin_undo(report_twins(way->report), &net);
	REPORT_FOREACH(row, way->report, CTL_NAME)
		if (net.family == AF_INET && row->addr == ipnet_ipv4(&net) &&
		    (best == NULL || row->primary))
			best = row;
	/*
	 * Prefer the DNS name if the label has only a pid or a path ("_run_x").
	 */
	if (best == NULL ||
	    (given[0] != '_' && given[strspn(given, "0123456789")] != '\0'))
		return text_clean(given[0] != '\0' ? given : way->pod.id, buf);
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
step_address(struct way *way, struct doctor_check *check)
{
	const struct ctl_ipam_peer *owner = way->owner;
	char clean[TEXT_CLEAN_MAX];
	uint8_t mac[6];

	strlcpy(way->label, "its host", sizeof(way->label));
	if (!way->inside)
		doctor_say(check, DOCTOR_OK,
		    "%s is outside the mesh (to examine it as a peer, add the "
		    "port %u)",
		    way->address, way->report->status.port);
	else if (way->pod.port.index != 0)
		doctor_say(check, DOCTOR_OK, "%s is the pod %.64s on this host",
		    way->address, name_pod(way, clean));
	else if (owner == NULL)
		doctor_say(check, DOCTOR_UNKNOWN,
		    "IPAM does not know which host has %s", way->address);
	else if (owner->self && ask_pod(way, mac) != 1) {
		doctor_say(check, DOCTOR_PROBLEM,
		    "%s belongs to this host, but no pod has it", way->address);
		doctor_advise(check, "weavectl ps lists the pods");
	} else {
		text_label(owner->peer,
		    report_nickname(way->report, owner->peer), way->label);
		name_pod(way, clean);
		doctor_say(check, DOCTOR_OK, "%.64s%s%s belongs to %s", clean,
		    clean[0] == '\0' ? "" : " at ", way->address,
		    owner->self ? "this host" : way->label);
	}
}

/* Adds a line only if the daemon warns that two pods have this address. */
static void
step_twice(struct way *way, struct doctor_check *check)
{
	char word[IPADDR_STRLEN + 2], clean[TEXT_CLEAN_MAX];
	const struct ctl_cause *row;

	snprintf(word, sizeof(word), " %s ", way->address);
	REPORT_FOREACH(row, way->report, REPORT_WARNINGS)
		if ((row->cause == CAUSE_ADDRESS_TWICE ||
			row->cause == CAUSE_ADDRESS_TWICE_HERE) &&
		    strstr(row->text, word) != NULL)
			doctor_say(check, DOCTOR_PROBLEM, "%s",
			    text_clean(row->text, clean));
}

static void
step_link(struct way *way, struct doctor_check *check)
{
	const struct netlink_link *port = &way->pod.port;
	char name[TEXT_CLEAN_MAX];

	text_clean(port->name, name);
	if (port->forwards && (port->flags & IFF_RUNNING) != 0) {
		doctor_say(check, DOCTOR_OK, "the port %s is up", name);
		return;
	}
	doctor_say(check, DOCTOR_PROBLEM, "%s %s",
	    (port->flags & IFF_UP) == 0
		? "somebody has set down the port"
		: "the pod's interface is down at the port",
	    name);
	doctor_advise(check, "undo that, or replace the pod");
}

/* If there is no path, names the most basic fault that a probe finds. */
static void
step_path(struct way *way, struct doctor_check *check)
{
	static const char *const causes[] = {"path", "connection", "peer",
	    "udp", "password", "versions", "tcp", "address"};
	size_t n = sizeof(causes) / sizeof(causes[0]);
	struct doctor *host = &way->host;
	const struct ctl_path *path;
	struct doctor_checks all;
	char text[OUTPUT_PATH_MAX];

	if (way->owner == NULL || way->owner->self)
		return;
	doctor_find(
	    way->report, peername_format(way->owner->peer, way->peer), host);
	path = host->path;
	if (host->peer != NULL &&
	    (path == NULL || doctor_established(host) ||
		path->kind == CTL_PATH_READABLE ||
		findings_relayed(way->report, path, CAUSE_NONE))) {
		doctor_say(check, DOCTOR_OK, "to %s: %s", way->label,
		    path == NULL ? "it is in the mesh"
				 : output_path_way(path, text));
		doctor_add_trip(way->report, path, check);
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
			doctor_say(check, DOCTOR_PROBLEM, "none to %s: %s",
			    way->label, all.list[j].text);
			doctor_advise(check, "%s", all.list[j].advice);
		}
}

static void
step_mtu(struct way *way, struct doctor_check *check)
{
	const struct pod_row *pod = &way->pod;
	struct doctor_checks all;

	if (pod->port.index == 0) {
		if (way->host.peer == NULL)
			return;
		doctor_examine(&way->host, &all);
		for (size_t i = 0; i < all.count; i++)
			if (strcmp(all.list[i].name, "mtu") == 0)
				*check = all.list[i];
		if (check->verdict == DOCTOR_UNKNOWN &&
		    way->host.path != NULL && way->host.path->mtu != 0)
			doctor_say(check, DOCTOR_OK, "the path allows %u",
			    way->host.path->mtu);
	} else if (pod->inside.index != 0 && pod->inside.mtu != pod->port.mtu) {
		doctor_say(check, DOCTOR_PROBLEM,
		    "the pod uses %u, but its port %u, so large packets are lost",
		    pod->inside.mtu, pod->port.mtu);
		doctor_advise(check, "undo that change, or replace the pod");
	} else {
		doctor_say(check, DOCTOR_OK, "the pod uses %u", pod->port.mtu);
		if (pod->port.mtu < way->bridge.mtu)
			doctor_blame(way->report, CAUSE_MTU_MIXED, check);
	}
}

static void
step_guard(struct way *way, struct doctor_check *check)
{
	const struct ctl_guard *guard = way->report->rows[CTL_GUARD_STATE].data;
	const struct port_note *note = &way->note;
	bool granted = false;

	for (size_t i = 0; i < note->naddresses; i++)
		granted |= ipnet_equal_address(&note->addresses[i], &way->net);
	if (guard == NULL || !guard->in_force || !note->has_mac ||
	    note->exempt || note->annotated)
		doctor_say(check, DOCTOR_OK, "it does not apply to this pod");
	else if (granted &&
	    (way->pod.inside.index == 0 ||
		memcmp(way->pod.inside.mac, note->mac, sizeof(note->mac)) == 0))
		doctor_say(check, DOCTOR_OK, "the pod uses its own addresses");
	else {
		doctor_say(check, DOCTOR_PROBLEM,
		    "it drops the pod's frames, because the pod was not given %s",
		    granted ? "its present MAC address" : way->address);
		doctor_advise(check,
		    "undo that change, or exempt the pod; see weavectl guard");
	}
}

/* Frames between pods pass the firewall only with br_netfilter. */
static void
step_firewall(struct way *way, struct doctor_check *check)
{
	static const enum cause causes[] = {CAUSE_FIREWALLD, CAUSE_CHAIN_DROPS,
	    CAUSE_IPTABLES_DROPS, CAUSE_WEAVE_FILTER};

	doctor_say(check, DOCTOR_OK, "weaved knows of no rule here that drops");
	if (way->inside && !is_on("net/bridge/bridge-nf-call-iptables"))
		return;
	for (size_t i = 0; i < sizeof(causes) / sizeof(causes[0]); i++)
		doctor_blame(way->report, causes[i], check);
}

static void
say_port(const struct way *way, struct doctor_check *check)
{
	const struct doctor_probe *found = &way->probe;

	if (way->at.port == 0 || found->tcp_error == 0)
		doctor_say(check, DOCTOR_OK, "%s %s", way->address,
		    way->at.port != 0     ? "accepts the connection"
			: found->has_echo ? "answers a ping"
					  : "answers TCP");
	else if (found->tcp_error == ECONNREFUSED) {
		doctor_say(check, DOCTOR_PROBLEM, "%s refuses TCP port %u",
		    way->address, way->at.port);
		doctor_advise(check,
		    "check that a program listens there, and not only on localhost, and that no firewall rejects it");
	} else {
		doctor_say(check, DOCTOR_PROBLEM,
		    "%s answers a ping, but not at TCP port %u", way->address,
		    way->at.port);
		doctor_advise(check,
		    "open that port in its firewall, or in that of a host");
	}
}

/*
 * Policies always admit traffic from a pod's own node, but may refuse all other
 * nodes.
 */
static void
step_answer(struct way *way, struct doctor_check *check)
{
	bool here = way->pod.port.index != 0;
	bool policies = !here && way->report->rows[CTL_NETPOL].count > 0;
	char text[PEERNAME_STRLEN];
	uint8_t mac[6];
	int found = ask_pod(way, mac);

	if (doctor_answered(&way->probe))
		say_port(way, check);
	else if (found == 1 && !way->probe.tried_ports) {
		doctor_say(check,
		    way->at.port == 0 ? DOCTOR_OK : DOCTOR_UNKNOWN,
		    "%s answers ARP, from %s", way->address,
		    peername_format(peername_get(mac), text));
		doctor_advise(check,
		    "for more tests, name a pod of this host first: weavectl doctor POD TARGET");
	} else if (found == -1) {
		doctor_say(
		    check, DOCTOR_UNKNOWN, "this host cannot ask the pod");
		doctor_advise(check, "run as root: weavectl doctor POD TARGET");
	} else if (found == 1 && here && way->pod.naddresses > 0 &&
	    ipaddr_is_set(way->gateway) &&
	    !ipnet_any_contains(
		way->pod.addresses, way->pod.naddresses, way->gateway)) {
		doctor_say(check, DOCTOR_UNKNOWN,
		    "%s answers ARP, but not this host, which is outside its subnet",
		    way->address);
		doctor_advise(check,
		    "name a pod of that subnet first: weavectl doctor POD TARGET");
	} else if (found == 1 || here) {
		doctor_say(check, DOCTOR_PROBLEM, "%s %s", way->address,
		    found == 1 ? "answers ARP, but neither a ping nor TCP"
			       : "does not answer");
		doctor_advise(check,
		    "either the pod has no route back to this host, or a firewall drops the packets");
	} else {
		doctor_say(
		    check, DOCTOR_PROBLEM, "%s does not answer", way->address);
		doctor_advise(check, "run weavectl doctor %s on %s",
		    way->address, way->label);
	}
	if (policies && way->probe.tcp_error == ETIMEDOUT &&
	    (found == 1 || way->probe.lacks_raw) &&
	    check->verdict == DOCTOR_PROBLEM) {
		check->verdict = DOCTOR_UNKNOWN;
		doctor_advise(check, "a network policy may refuse this host");
	}
}

static void
step_route(struct way *way, struct doctor_check *check)
{
	struct netlink_route route;
	char text[IPNET_STRLEN];

	if (!ipaddr_is_set(way->gateway)) {
		doctor_say(check, DOCTOR_PROBLEM,
		    "this host has no such address in the pods' network, so it "
		    "cannot be their gateway");
		doctor_advise(check, "run weavectl expose%s",
		    way->report->rows[CTL_IPAM].count > 0 ? ""
							  : " ADDRESS/LENGTH");
	} else if (netlink_lookup(way->netlink, way->at.addr, &route) == -1) {
		doctor_say(check, DOCTOR_PROBLEM,
		    "this host has no route to %s", way->address);
		doctor_advise(check, "check ip route");
	} else {
		doctor_say(check, DOCTOR_OK, "this host has the route %s",
		    ipnet_format(&route.dst, text));
		doctor_advise(check, "pods need one via %s",
		    ipaddr_format(way->gateway, text));
	}
}

static void
step_forwarding(struct way *way, struct doctor_check *check)
{
	const char *name = way->net.family == AF_INET
	    ? "net/ipv4/ip_forward"
	    : "net/ipv6/conf/all/forwarding";

	doctor_say(check, DOCTOR_OK, "this host forwards packets");
	if (is_on(name))
		return;
	doctor_say(check, DOCTOR_PROBLEM, "this host does not forward packets");
	doctor_advise(check, "run: sysctl -w %s=1", name);
}

static void
step_outside(struct way *way, struct doctor_check *check)
{
	if (!way->probe.tried_ports)
		probe(way, (struct ipaddr){0}, &way->probe);
	if (doctor_answered(&way->probe)) {
		say_port(way, check);
		return;
	}
	doctor_say(check, DOCTOR_PROBLEM, "%s does not even answer this host",
	    way->address);
	doctor_advise(check, "check the address, and the network on the way");
}

/* Packets from the gateway's address are masqueraded like those of pods. */
static void
step_masquerade(struct way *way, struct doctor_check *check)
{
	struct doctor_probe found = {0};

	probe(way, way->gateway, &found);
	if (doctor_answered(&found)) {
		doctor_say(check, DOCTOR_OK,
		    "%s answers an address of the pods' network, too",
		    way->address);
		return;
	}
	doctor_say(check, DOCTOR_PROBLEM,
	    "%s answers this host, but no address of the pods' network",
	    way->address);
	doctor_advise(check,
	    "let weaved masquerade (weavectl expose; for IPv6 also the setting "
	    "masquerade-ipv6), or route the pods' range back to this host");
}

/*
 * Returns true if an unknown address should be examined as a peer: if the port
 * is that of the mesh, if weaved answers there, or if this host has no pod
 * network.
 */
static bool
is_meant_as_peer(struct way *way)
{
	if (way->at.port == way->report->status.port ||
	    (way->report->rows[CTL_IPAM].count == 0 &&
		!ipaddr_is_set(way->gateway)))
		return true;
	probe(way, (struct ipaddr){0}, &way->probe);
	return way->probe.has_header;
}

/*
 * Resolves the target. Fails without the bridge, because this is then not the
 * daemon's network namespace.
 */
static bool
open_way(struct way *way, const char *text, bool peers)
{
	return way->netlink != NULL &&
	    netlink_get_link(
		way->netlink, way->report->status.bridge, &way->bridge) == 0 &&
	    locate(way, text, peers);
}

/* Runs the steps. "result" is the outcome of the client's probes, or NULL. */
static void
walk(struct way *way, const struct doctor_check *result,
    struct doctor_checks *checks)
{
	unsigned target = !way->inside ? OUTSIDE
	    : way->pod.port.index != 0 ? HERE
				       : THERE;

	for (size_t i = 0;
	    i < sizeof(steps) / sizeof(steps[0]) && !doctor_ill(checks); i++) {
		struct doctor_check check = {steps[i].name};
		unsigned flags = steps[i].flags;
		bool failed = result == NULL || result->verdict != DOCTOR_OK;

		/*
		 * If the client cannot reach an outside address, probes from
		 * this host show why.
		 */
		if ((flags & target) == 0 ||
		    ((flags & BY_HOST) && result != NULL &&
			(way->inside || !failed)))
			continue;
		steps[i].run(way, &check);
		if (!failed &&
		    ((flags & EXPLAINS) || check.number != CAUSE_NONE) &&
		    check.verdict == DOCTOR_PROBLEM)
			check.verdict = DOCTOR_NOTE;
		if (check.text[0] != '\0')
			*doctor_add(checks, check.name) = check;
	}
}

bool
doctor_follow(const struct report *report, const char *text,
    struct doctor_checks *checks, struct endpoint *at)
{
	struct way way = {report, netlink_open(-1)};
	bool found = open_way(&way, text, true);

	if (found)
		walk(&way, NULL, checks);
	*at = way.at;
	netlink_close(way.netlink);
	return found;
}

/*
 * Probes the target from the client's namespace. Sends the series of pings only
 * to addresses in the pod network.
 */
static void
try_from(const struct way *client, struct way *way, struct doctor_check *check)
{
	struct doctor_pings pings = {way->at.addr};
	struct doctor_probe *found = &way->probe;
	struct netlink_route route;
	char name[TEXT_CLEAN_MAX];

	if (netlink_lookup(way->client, way->at.addr, &route) == -1) {
		doctor_say(check, DOCTOR_PROBLEM, "%.64s has no route to %s",
		    name_pod(client, name), way->address);
		doctor_advise(check, "%s",
		    way->inside
			? "attach both to one subnet, or give both a route"
			: "give it a default route");
		return;
	}
	if (client->net.family == way->net.family &&
	    strcmp(client->name, client->address) == 0)
		pings.from = client->at.addr;
	if (way->inside)
		doctor_ping(&pings);
	doctor_judge_pings(&pings, way->address, check);
	if (pings.answers && check->verdict != DOCTOR_OK)
		return;
	found->has_echo = pings.answers;
	found->rejected = pings.error == ECONNREFUSED;
	probe(way, pings.from, found);
	if (!doctor_answered(found)) {
		doctor_advise(check,
		    "either it is down, or it has no route back, or a firewall of a pod or host blocks the packets%s",
		    way->inside ? "; weavectl test checks a host" : "");
	} else if (way->at.port != 0 || !way->inside) {
		check->advice[0] = '\0';
		say_port(way, check);
	} else if (!pings.answers ||
	    (found->tcp_error != 0 && found->tcp_error != ECONNREFUSED)) {
		doctor_say(check, DOCTOR_UNKNOWN, "%s answers %s", way->address,
		    pings.answers ? "a ping, but not TCP" : "TCP, but no ping");
		doctor_advise(check,
		    "a firewall filters its packets; add the port that you need");
	}
}

void
doctor_follow_both(const struct report *report, char *const texts[2],
    struct doctor_checks *checks, struct endpoint *at)
{
	struct way from = {report, netlink_open(-1)}, to = from;
	bool known = open_way(&from, texts[0], false);
	int home, ns = -1;
	struct doctor_check result = {"answer"};
	char name[TEXT_CLEAN_MAX];

	if (from.pod.port.index != 0)
		ns = doctor_open_ns(
		    from.netlink, from.pod.port.nsid, from.note.name);
	to.client = ns == -1 ? NULL : netlink_open(ns);
	if (!known || !open_way(&to, texts[1], false))
		doctor_say(doctor_add(checks, "address"), DOCTOR_PROBLEM,
		    "%s is neither a known pod nor an address",
		    text_clean(texts[known], name));
	else if (to.client != NULL && (home = netlink_enter(ns)) != -1) {
		try_from(&from, &to, &result);
		netlink_leave(home);
		to.probe = (struct doctor_probe){0};
		walk(&from, &result, checks);
		walk(&to, &result, checks);
		*doctor_add(checks, result.name) = result;
	} else {
		walk(&from, NULL, checks);
		if (!doctor_ill(checks))
			doctor_say(doctor_add(checks, "client"), DOCTOR_UNKNOWN,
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
