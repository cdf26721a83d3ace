/*
 * Finds out where a failed probe is lost. Sends it again, while a witness
 * (witness.h) watches each network namespace of this host on its path: that of
 * a client pod, the host's, and that of a server pod. Then explain() writes the
 * advice from the first of these that applies:
 *
 *   blame_rule()        a rule has dropped the probe (nftrace.c)
 *   blame_routes()      a route of either direction is missing or wrong
 *   report_evidence()   a drop counter has risen (drops.c), or NAT was applied
 *   report_progress()   how far the probe has come; also follows the evidence
 */
#include <sys/endian.h>
#include <sys/param.h>

#include <netinet/icmp6.h>
#include <netinet/ip6.h>
#include <netinet/ip_icmp.h>
#include <netinet/udp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <unistd.h>

#include "common/net/route_lookup.h"
#include "common/sockaddr.h"
#include "weavectl/doctor/doctor.h"
#include "weavectl/doctor/witness.h"

/* The probes go on for longer than the 1 s between two ARP requests. */
#define REPEATS 24
#define PAUSE_US 50000
/* The source port identifies the probe, so avoid Linux's ephemeral ports. */
#define FIRST_PORT 61000
#define PORTS 4000

enum {
	TCP,
	UDP,
	PING,
	SOCKETS
};

/* A network namespace on the path of the probe. */
struct place {
	const char *name;
	int ns; /* -1 for the sender's */
	struct netlink *netlink;
	struct witness witness;
	struct witness_result result;
};

struct diagnosis {
	const struct doctor_failure *failure;
	struct ipaddr from, to; /* addresses of the probe, before any NAT */
	/*
	 * In order: the client, if it is a pod; this host; the server, if it is
	 * a local pod. The first place is the sender.
	 */
	struct place places[3], *host;
	size_t n; /* number of places */
	int bridge; /* its index */
	char text[DOCTOR_TEXT_MAX]; /* the advice so far */
	bool entered_overlay;
	enum doctor_suspect suspect;
};

/* Extends the advice. Returns true, which callers pass on as "found". */
__attribute__((format(printf, 2, 3))) static bool
append_clause(struct diagnosis *diag, const char *fmt, ...)
{
	size_t len = diag->text[0] == '\0'
	    ? 0
	    : strlcat(diag->text, "; ", sizeof(diag->text));
	va_list ap;

	va_start(ap, fmt);
	if (len < sizeof(diag->text))
		vsnprintf(diag->text + len, sizeof(diag->text) - len, fmt, ap);
	va_end(ap);
	return true;
}

static bool
host_is_sender(const struct diagnosis *diag)
{
	return diag->host == &diag->places[0];
}

/* Returns the sanitized name, or "", in a static buffer. */
static const char *
link_name(const struct place *place, int index)
{
	static char clean[TEXT_CLEAN_MAX];
	struct netlink_link link = {0};

	if (index != 0)
		netlink_get_link_by_index(
		    place->netlink, NETLINK_NSID_NONE, index, &link);
	return text_clean(link.name, clean);
}

/* Returns a socket from our address and this port to the target, or -1. */
static int
open_probe_socket(
    const struct diagnosis *diag, int type, int protocol, uint16_t port)
{
	int fd = doctor_socket((struct ipaddr){0}, diag->to, type, protocol);
	union sockaddr_ip from, to;
	socklen_t len = sockaddr_put(diag->failure->to, &to);

	sockaddr_put((struct endpoint){diag->from, port}, &from);
	/* A transparent socket may bind to a foreign address. */
	if (ipaddr_is_set(diag->failure->spoofed))
		setsockopt(fd,
		    ipaddr_is_ipv4(diag->to) ? IPPROTO_IP : IPPROTO_IPV6,
		    ipaddr_is_ipv4(diag->to) ? IP_TRANSPARENT
					     : IPV6_TRANSPARENT,
		    &(int){1}, sizeof(int));
	/* Errors do not matter, because the trace shows their cause. */
	if (!ipaddr_is_set(diag->from) || bind(fd, &from.sa, len) == 0)
		(void)!connect(fd, &to.sa, len);
	return fd;
}

/*
 * Sends the probes from this port, which is also the identifier of the pings,
 * until a witness has seen a drop or the time is up. The TCP probe is the SYN
 * of connect(). A datagram is repeated only if it has the full size.
 */
static void
send_probes(struct diagnosis *diag, uint16_t port)
{
	const unsigned kinds = diag->failure->kinds;
	const bool ipv4 = ipaddr_is_ipv4(diag->to);
	uint8_t data[9000] = {0};
	const size_t mtu =
	    MIN(doctor_path_mtu(diag->failure->to), sizeof(data));
	const size_t ip_header =
	    ipv4 ? sizeof(struct iphdr) : sizeof(struct ip6_hdr);
	const size_t ip_payload =
	    kinds & DOCTOR_FULL ? MAX(mtu, 64) - ip_header : ICMP_MINLEN;
	const int icmp = ipv4 ? IPPROTO_ICMP : IPPROTO_ICMPV6;
	int fds[SOCKETS] = {-1, -1, -1};
	bool dropped = false;

	if (kinds & DOCTOR_TCP)
		fds[TCP] = open_probe_socket(diag, SOCK_STREAM, 0, port);
	if (kinds & DOCTOR_UDP)
		fds[UDP] = open_probe_socket(diag, SOCK_DGRAM, 0, port);
	if (kinds & DOCTOR_PING)
		fds[PING] = open_probe_socket(diag, SOCK_RAW, icmp, 0);
	doctor_put_icmp(data, ipv4 ? ICMP_ECHO : ICMP6_ECHO_REQUEST, port, 0);
	for (int i = 0; i < REPEATS && !dropped; i++) {
		if (i == 0 || (kinds & DOCTOR_FULL))
			(void)send(fds[UDP], data,
			    ip_payload - sizeof(struct udphdr), 0);
		(void)send(fds[PING], data, ip_payload, 0);
		usleep(PAUSE_US);
		for (struct place *place = diag->places;
		    place < diag->places + diag->n; place++)
			dropped |= witness_has_ended(&place->witness);
	}
	for (size_t i = 0; i < SOCKETS; i++)
		if (fds[i] != -1)
			close(fds[i]);
}

/*
 * Reports the first rule that has dropped the probe. Returns false if none has.
 */
static bool
blame_rule(struct diagnosis *diag)
{
	char rule[TEXT_CLEAN_MAX];

	for (struct place *place = diag->places; place < diag->places + diag->n;
	    place++)
		if (place->result.dropped[0] != '\0')
			return append_clause(diag, "%s, %s drops the %s",
			    place->name,
			    text_clean(place->result.dropped, rule),
			    place->result.dropped_answer ? "answer" : "packet");
	return false;
}

/*
 * Reports a missing or wrong route in one namespace, and returns true then.
 * "in" is the link by which the packet arrives, or 0 if it is sent locally.
 * "wanted" is the link to which the route must lead, or 0 for any.
 */
static bool
blame_route(struct diagnosis *diag, const struct place *place,
    struct ipaddr from, struct ipaddr to, int in, int wanted)
{
	char route[ROUTE_TEXT_MAX], address[IPADDR_STRLEN],
	    clean[TEXT_CLEAN_MAX];
	int out = route_lookup(place->netlink, from, to, in, route);

	ipaddr_format(to, address);
	if (out == ROUTE_LOCAL ||
	    (out != ROUTE_NONE && (wanted == 0 || out == wanted)))
		return false;
	if (route[0] != '\0')
		return append_clause(diag, "%s, packets for %s take %s%s",
		    place->name, address, text_clean(route, clean),
		    out == ROUTE_NONE ? ""
				      : ", which does not lead to the bridge");
	if (in == 0)
		return append_clause(
		    diag, "%s, there is no route to %s", place->name, address);
	return append_clause(diag,
	    "%s, the kernel does not route packets for %s that arrive by %s; see "
	    "its sysctls forwarding and rp_filter",
	    place->name, address, link_name(place, in));
}

/* Like blame_routes(), for this host as the router of a pod on "bridge". */
static bool
blame_forwarding(struct diagnosis *diag, int bridge)
{
	const struct place *host = diag->host;
	const struct ipaddr client = diag->from, target = diag->to, none = {0};
	int out_link;

	/* The host's own routes to both ends. */
	if (blame_route(diag, host, none, client, 0, bridge) ||
	    blame_route(diag, host, none, target, 0, 0))
		return true;
	/* Forwarding of the probe. */
	if (blame_route(diag, host, client, target, bridge, 0))
		return true;
	/* Forwarding of the answer, which arrives where the probe has left. */
	out_link = route_lookup(host->netlink, client, target, bridge, NULL);
	return out_link > 0 &&
	    blame_route(diag, host, target, client, out_link, bridge);
}

/*
 * Reports the first missing or wrong route, and returns true then. Checks the
 * sender's route and the server's route back. If the host routes for a pod,
 * also checks the host's routes.
 */
static bool
blame_routes(struct diagnosis *diag)
{
	const struct place *sender = &diag->places[0], *host = diag->host;
	const struct place *last = &diag->places[diag->n - 1];
	const struct doctor_bypass bypass = diag->failure->bypass;
	const bool inside = diag->failure->inside;
	const int sender_link =
	    host_is_sender(diag) && inside ? diag->bridge : 0;
	const struct ipaddr none = {0};
	const int out_link =
	    route_lookup(host->netlink, none, diag->to, 0, NULL);
	const bool only_bridged = inside && out_link != ROUTE_LOCAL;

	if (blame_route(
		diag, sender, diag->failure->from, diag->to, 0, sender_link))
		return true;
	if (last != host && blame_route(diag, last, none, diag->from, 0, 0))
		return true;
	if (host_is_sender(diag) || only_bridged)
		return false;
	if (!bypass.taken)
		return blame_forwarding(diag, diag->bridge);
	return bypass.link != 0 && blame_forwarding(diag, bypass.link);
}

/*
 * Reports risen counters and NAT, which prove no fault. Returns true if they
 * can explain the failure.
 */
static bool
report_evidence(struct diagnosis *diag)
{
	const struct doctor_failure *failure = diag->failure;
	char text[TEXT_CLEAN_MAX], from[IPADDR_STRLEN], to[ENDPOINT_STRLEN];
	bool explains = false;

	for (struct place *place = diag->places; place < diag->places + diag->n;
	    place++) {
		const struct witness_result *result = &place->result;
		const struct endpoint new_to = result->destination;

		/* Only a REJECT rule can explain a refusal. */
		if (result->counter[0] != '\0' &&
		    (!(failure->kinds & DOCTOR_REFUSED) ||
			strstr(result->counter, " -j REJECT") != NULL))
			explains = append_clause(diag,
			    "%s, the counter '%s'%s%s has risen meanwhile",
			    place->name, text_clean(result->counter, text),
			    result->counter_link == 0 ? "" : " at ",
			    link_name(place, result->counter_link));
		if (result->translated[0] == '\0')
			continue;
		append_clause(diag, "%s, %s translates the packet to %s > %s",
		    place->name, text_clean(result->translated, text),
		    ipaddr_format(result->source, from),
		    new_to.port == failure->to.port
			? ipaddr_format(new_to.addr, to)
			: endpoint_format(new_to, to));
		/* Masquerading is normal on the way out. */
		explains |=
		    failure->inside || !endpoint_equal(new_to, failure->to);
	}
	return explains;
}

static void
refer_to_other_host(struct diagnosis *diag)
{
	if (diag->failure->elsewhere == NULL)
		return;
	append_clause(diag, "%s", diag->failure->elsewhere);
	diag->suspect = DOCTOR_SUSPECT_ELSEWHERE;
}

/*
 * Reports how far the probe has come. With "may_guess", also what may be wrong.
 */
static void
report_progress(struct diagnosis *diag, bool may_guess)
{
	const struct doctor_failure *failure = diag->failure;
	const struct witness_result *on_host = &diag->host->result;
	char text[TEXT_CLEAN_MAX], from[IPADDR_STRLEN];
	const bool entered_overlay = !on_host->answered &&
	    strcmp(link_name(diag->host, on_host->out), failure->status->tap) ==
		0;

	diag->entered_overlay = entered_overlay;
	if (entered_overlay)
		diag->suspect = DOCTOR_SUSPECT_ELSEWHERE;
	if (!on_host->traced)
		append_clause(diag,
		    "to trace the packet, doctor needs root and Linux 5.13");
	else if (entered_overlay)
		append_clause(diag, "the packet has left this host");
	else if (!on_host->answered && on_host->out != 0)
		append_clause(diag,
		    "the packet leaves by %s with the source %s, and no answer comes",
		    link_name(diag->host, on_host->out),
		    ipaddr_format(on_host->source, from));
	else if (may_guess && on_host->answered)
		append_clause(diag,
		    "answers reach this host, and no rule of nftables drops them");
	else if (may_guess && on_host->seen)
		append_clause(diag,
		    "the packet gets to no link of this host, and no rule of nftables drops it; see ip neigh and bridge link");
	else if (may_guess) {
		route_lookup(
		    diag->places->netlink, failure->from, diag->to, 0, text);
		append_clause(diag,
		    "the packet takes %s, and does not enter the bridge; ARP may have failed, see ip neigh",
		    text_clean(text, (char[TEXT_CLEAN_MAX]){0}));
	}
	/* A pod's packet has left for the outside without masquerading. */
	if (may_guess && !failure->inside && !failure->bypass.taken &&
	    !host_is_sender(diag) && on_host->out != 0 && !on_host->answered &&
	    ipaddr_equal(on_host->source, diag->from))
		append_clause(diag, "%s",
		    entered_overlay
			? "if the client's gateway is another host, run weavectl doctor with this target there"
			: "look for a notrack rule, or " DOCTOR_MASQUERADE);
	/* An ARP request may have left, if no packet was seen. */
	if (entered_overlay || !on_host->seen)
		refer_to_other_host(diag);
}

/*
 * Writes the advice. Returns true if a rule or a route is the cause. Without
 * evidence, the check's "prior_advice" takes the place of report_progress(),
 * unless it is empty.
 */
static bool
explain(struct diagnosis *diag, const char *prior_advice)
{
	bool evidence;

	if (blame_rule(diag) || blame_routes(diag))
		return true;
	evidence = report_evidence(diag);
	if (evidence || prior_advice[0] == '\0')
		report_progress(diag, !evidence);
	else {
		append_clause(diag, "%s", prior_advice);
		/* A rule of the other host may have caused that, too. */
		refer_to_other_host(diag);
	}
	/* NAT between pods is always a fault. */
	return diag->failure->inside &&
	    diag->host->result.translated[0] != '\0';
}

/* Sets diag->from to the source address that the probe will have. */
static void
find_source(struct diagnosis *diag)
{
	int fd = open_probe_socket(diag, SOCK_DGRAM, 0, 0);
	union sockaddr_ip own = {0};

	if (getsockname(fd, &own.sa, &(socklen_t){sizeof(own)}) == 0)
		diag->from = sockaddr_get(&own).addr;
	close(fd);
	if (ipaddr_is_set(diag->failure->spoofed))
		diag->from = diag->failure->spoofed;
}

/* Lists the places. Returns false if one of them has no netlink socket. */
static bool
open_places(struct diagnosis *diag)
{
	const struct doctor_failure *failure = diag->failure;
	bool opened = true;

	if (failure->host_ns != -1)
		diag->places[diag->n++] = (struct place){"in the client", -1};
	diag->host = &diag->places[diag->n++];
	*diag->host = (struct place){"on this host", failure->host_ns};
	if (failure->server_ns != -1)
		diag->places[diag->n++] =
		    (struct place){"in the server", failure->server_ns};
	for (size_t i = 0; i < diag->n; i++) {
		diag->places[i].netlink = netlink_open(diag->places[i].ns);
		if (diag->places[i].netlink == NULL)
			opened = false;
	}
	return opened;
}

/* Sends the probes while a witness watches each place. */
static void
watch_probes(struct diagnosis *diag, uint16_t port)
{
	struct place *place, *end = diag->places + diag->n;

	for (place = diag->places; place < end; place++)
		witness_start(&place->witness, place->ns,
		    &(struct nftrace){diag->from, diag->to, port,
			diag->failure->to.port,
			place == diag->host ? diag->bridge : 0});
	send_probes(diag, port);
	for (place = diag->places; place < end; place++)
		witness_finish(&place->witness, &place->result);
}

bool
doctor_diagnose(
    const struct doctor_failure *failure, struct doctor_check *check)
{
	struct diagnosis diag = {failure, failure->from, failure->to.addr};
	const uint16_t port =
	    (uint16_t)(FIRST_PORT + arc4random_uniform(PORTS));
	struct netlink_link bridge;
	bool certain = false;

	find_source(&diag);
	if (open_places(&diag) &&
	    doctor_find_bridge(diag.host->netlink, failure->status, &bridge)) {
		diag.bridge = bridge.index;
		watch_probes(&diag, port);
		certain = explain(&diag, check->advice);
		if (certain || !failure->only_certain) {
			doctor_advise(check, "%s", diag.text);
			check->suspect = diag.suspect;
			check->entered_overlay = diag.entered_overlay;
		}
		check->has_cause = certain;
	}
	for (size_t i = 0; i < diag.n; i++)
		netlink_close(diag.places[i].netlink);
	return certain;
}
