/*
 * "weavectl doctor" without a peer: the warnings of this host, and the problems
 * of each connection. If a peer is not connected, lines that only repeat this
 * are left out.
 */
#include <jansson.h>
#include <string.h>

#include "common/net/pod.h"
#include "common/output/text.h"
#include "common/output/verdict.h"
#include "weavectl/doctor/doctor.h"

/*
 * Maximum number of unconnected peers to examine from this host, because each
 * one takes up to DOCTOR_PROBE_MS.
 */
#define PROBES_MAX 5

/* number of addresses that no pod gets: the first and the last of the range */
#define NEVER_USED 2

/* A lane that is this busy is at its limit, per cent. */
#define LOAD_LIMIT 85

struct host {
	const struct report *report;
	json_t *json; /* array of the problems, or NULL for text output */
	struct doctor_checks *checks; /* gets the problems unless it is NULL */
	size_t problems;
	size_t probes;
};

static void tell(
    struct host *, const char *, const char *, const char *, const char *);
static void add(struct doctor_checks *, const char *, enum doctor_verdict,
    const char *, const char *);
static void tell_warnings(struct host *);
static void note(struct host *, const char *, const char *);
static void tell_mtu(struct host *);
static void tell_notes(struct host *);
static void tell_load(struct host *);
static void tell_shared_port(struct host *);
static bool range_is_full(const struct report *);
static void tell_ipam(struct host *);
static void tell_routes(struct host *);
static bool is_deleted_node(const struct doctor *);
static bool is_harmless(const struct doctor *);
static void subject(const struct doctor *, char *, size_t);
static void tell_connection(struct host *, const struct ctl_connection *);
static void finish(const struct host *);

static void
add(struct doctor_checks *checks, const char *name, enum doctor_verdict verdict,
    const char *text, const char *advice)
{
	struct doctor_check *check;

	if (checks->count == DOCTOR_CHECKS_MAX)
		return;
	check = &checks->list[checks->count++];
	check->name = name;
	check->verdict = verdict;
	strlcpy(check->text, text, sizeof(check->text));
	strlcpy(check->advice, advice, sizeof(check->advice));
}

/*
 * Prints a problem with the peer that "peer" names, or with this host if "peer"
 * is empty.
 */
static void
tell(struct host *host, const char *peer, const char *name, const char *text,
    const char *advice)
{
	host->problems++;
	if (host->checks != NULL)
		add(host->checks, name, DOCTOR_PROBLEM, text, advice);
	else if (host->json != NULL)
		json_array_append_new(host->json,
		    json_pack("{s:s, s:s, s:s, s:s, s:s}", "Peer", peer,
			"Check", name, "Result", "problem", "Text", text,
			"Advice", advice));
	else
		printf("%-8s %-10s %s%s%s%s%s\n", "problem", name, peer,
		    peer[0] == '\0' ? "" : ": ", text,
		    advice[0] == '\0' ? "" : "; ", advice);
}

static void
tell_warnings(struct host *host)
{
	const struct ctl_cause *row;
	char clean[TEXT_CLEAN_MAX];

	REPORT_FOREACH(row, host->report, CTL_CAUSE)
		tell(host, "", "host", text_clean(row->text, clean), "");
}

/* Prints something that is worth knowing, but no problem. */
static void
note(struct host *host, const char *name, const char *text)
{
	if (host->json != NULL)
		json_array_append_new(host->json,
		    json_pack("{s:s, s:s, s:s, s:s, s:s}", "Peer", "", "Check",
			name, "Result", "note", "Text", text, "Advice", ""));
	else
		printf("%-8s %-10s %s\n", "note", name, text);
}

/* Says if neighbours have another MTU, or if all paths allow a quarter more. */
static void
tell_mtu(struct host *host)
{
	uint32_t pods = host->report->status.mtu, least = pods,
		 fits = UINT16_MAX;
	const struct ctl_peer_mtu *told, *other = NULL;
	char text[DOCTOR_TEXT_MAX], name[PEERNAME_STRLEN];
	const struct ctl_connection *row;
	size_t differ = 0;

	REPORT_FOREACH(told, host->report, CTL_PEER_MTU) {
		if (told->mtu != pods && differ++ == 0)
			other = told;
		if (told->mtu < least)
			least = (uint32_t)told->mtu;
	}
	if (other != NULL && pods != POD_MTU_WEAVE) {
		snprintf(text, sizeof(text),
		    "pods use %u here, but %u on %s%s, so larger packets are "
		    "fragmented or refused; set mtu: %u on all hosts",
		    pods, (unsigned)other->mtu,
		    peername_format(other->peer, name),
		    differ > 1 ? ", and more hosts differ" : "", least);
		note(host, "mtu", text);
	}
	REPORT_FOREACH(row, host->report, CTL_CONNECTION)
		if (row->state == CTL_ESTABLISHED && row->mtu < fits)
			fits = row->mtu;
	if (fits == UINT16_MAX || fits < pods + pods / 4)
		return;
	snprintf(text, sizeof(text),
	    "the paths to all peers allow %u, but pods use only %u; for more "
	    "throughput, set mtu: %u on all hosts",
	    fits, pods, fits);
	note(host, "mtu", text);
}

/*
 * Passes on the daemon's notes about the cluster, and why the fast path is not
 * used. The network works without the fast path, too, but slower.
 */
static void
tell_notes(struct host *host)
{
	const struct ctl_cause *row;
	char clean[TEXT_CLEAN_MAX];

	REPORT_FOREACH(row, host->report, CTL_WARNING) {
		text_clean(row->text, clean);
		if (cause_topic((enum cause)row->cause) == TOPIC_FAST)
			note(host, "fast-path", clean);
		else if (cause_topic((enum cause)row->cause) == TOPIC_CLUSTER)
			note(host, "cluster", clean);
	}
}

/* Says in one line if lanes are at their limit, and names the busiest. */
static void
tell_load(struct host *host)
{
	size_t lanes = host->report->rows[CTL_LANE].count, full = 0;
	char text[DOCTOR_TEXT_MAX], more[64] = "", advice[DOCTOR_TEXT_MAX];
	const struct ctl_lane *row, *busiest = NULL;

	REPORT_FOREACH(row, host->report, CTL_LANE) {
		if (row->load < LOAD_LIMIT)
			continue;
		full++;
		if (busiest == NULL || row->load > busiest->load)
			busiest = row;
	}
	if (busiest == NULL)
		return;
	if (lanes > 1)
		snprintf(more, sizeof(more),
		    " (lanes at their limit: %zu of %zu)", full, lanes);
	snprintf(text, sizeof(text),
	    "lane %u is %u%% busy, which limits throughput%s", busiest->number,
	    busiest->load, more);
	more[0] = '\0';
	if (lanes < CTL_LANES_MAX)
		snprintf(more, sizeof(more),
		    "; if cores are idle, set workers above %zu and restart",
		    lanes);
	snprintf(advice, sizeof(advice),
	    "if a CPU quota (cgroup) or other programs hold weaved back, give "
	    "it more cores%s; one flow uses only one lane",
	    more);
	tell(host, "", "lanes", text, advice);
}

/* This is only a note, because the packets arrive from either port. */
static void
tell_shared_port(struct host *host)
{
	const struct ctl_lane *row, *worst = NULL;
	char text[DOCTOR_TEXT_MAX];

	REPORT_FOREACH(row, host->report, CTL_LANE)
		if (row->shared > (worst == NULL ? 0 : worst->shared))
			worst = row;
	if (worst == NULL)
		return;
	snprintf(text, sizeof(text),
	    "lanes share port %u towards %u of %u peers, because tests from their own ports, such as %u, get no answer; "
	    "probably NAT or a firewall blocks them, or they take a link with a smaller MTU; for more "
	    "throughput, let the peers accept any source port",
	    host->report->status.port, worst->shared, worst->peers,
	    worst->port);
	note(host, "lanes", text);
}

/* Returns true if no host has a free address, as far as this host knows. */
static bool
range_is_full(const struct report *report)
{
	const struct ctl_ring_entry *entry;
	uint64_t free = 0, size = 0;

	REPORT_FOREACH(entry, report, CTL_RING_ENTRY) {
		free += entry->free;
		size += entry->size;
	}
	return size > 0 && free <= NEVER_USED;
}

/*
 * Says why pods get no address, and lists recent conflicts with other hosts
 * over addresses.
 */
static void
tell_ipam(struct host *host)
{
	char state[TEXT_IPAM_MAX], clean[TEXT_CLEAN_MAX], range[SUBNET_STRLEN];
	const struct ctl_ipam_conflict *conflict;
	const struct ctl_ipam *ipam;

	REPORT_FOREACH(ipam, host->report, CTL_IPAM) {
		if (ipam->save_error[0] != '\0')
			tell(host, "", "ipam",
			    "weaved cannot save which addresses are assigned",
			    text_clean(ipam->save_error, clean));
		else if (ipam->pending_allocates > 0)
			tell(host, "", "ipam", text_ipam(ipam, state),
			    "pods wait for addresses");
		else if (range_is_full(host->report)) {
			snprintf(state, sizeof(state),
			    "all addresses of %s are in use",
			    text_subnet(&(struct ctl_subnet){ipam->range_addr,
					    ipam->range_len},
				range));
			tell(host, "", "ipam", state,
			    "remove containers, or set a larger ipalloc-range "
			    "on all hosts");
		}
	}
	REPORT_FOREACH(conflict, host->report, CTL_IPAM_CONFLICT)
		if (conflict->last < VERDICT_CONFLICT_NEW)
			tell(host, "", "ipam",
			    text_clean(conflict->text, clean),
			    "weavectl(8) explains conflicts under status ipam");
}

static void
tell_routes(struct host *host)
{
	char error[DOCTOR_TEXT_MAX];

	if (!doctor_range_is_free(host->report, error, sizeof(error)))
		tell(host, "", "route", error,
		    "or remove that route, because weaved does not start with it");
	/* While a connection has a row, tell_connection() checks its route. */
	if (host->report->rows[CTL_CONNECTION].count == 0 &&
	    host->report->status.terminations > 0 &&
	    doctor_lacks_default_route(host->report))
		tell(host, "", "route",
		    "this host has lost all its connections, perhaps because it has no default route",
		    "check ip route");
}

/*
 * In Kubernetes every node is a target. So a former peer that is no target has
 * been deleted from the cluster.
 */
static bool
is_deleted_node(const struct doctor *doctor)
{
	const struct ctl_connection *row = doctor->connection;
	const struct ctl_process *process;

	if (row->state != CTL_FAILED || row->outbound ||
	    row->peer == PEERNAME_UNKNOWN || doctor->peer != NULL ||
	    doctor->target)
		return false;
	REPORT_FOREACH(process, doctor->report, CTL_PROCESS)
		if (strcmp(process->name, "kube") == 0)
			return true;
	return false;
}

/* Returns true if nothing is wrong although this address is not connected. */
static bool
is_harmless(const struct doctor *doctor)
{
	switch (report_cause(doctor->report, doctor->connection)) {
	case CAUSE_OURSELF:
	case CAUSE_DUPLICATE:
	case CAUSE_NEIGHBOUR:
		return doctor->connection->state == CTL_FAILED;
	default:
		return is_deleted_node(doctor);
	}
}

static void
subject(const struct doctor *doctor, char *out, size_t size)
{
	char address[TEXT_CLEAN_MAX], peer[TEXT_PEER_MAX];

	text_clean(doctor->connection->address, address);
	if (doctor->peer == NULL)
		strlcpy(out, address, size);
	else
		snprintf(out, size, "%s at %s",
		    text_peer(doctor->peer->name, doctor->peer->nickname, peer),
		    address);
}

static void
tell_connection(struct host *host, const struct ctl_connection *row)
{
	char name[PEERNAME_STRLEN], peer[TEXT_PEER_MAX + TEXT_CLEAN_MAX + 4];
	enum cause_topic topic = cause_topic(report_cause(host->report, row));
	struct doctor_checks checks;
	struct doctor doctor;
	bool up;

	if (doctor_find(host->report,
		row->has_peer ? peername_format(row->peer, name) : row->address,
		&doctor) != CAUSE_NONE ||
	    doctor.connection != row || is_harmless(&doctor))
		return;
	up = doctor_established(&doctor);
	doctor.probe.path_mtu = doctor_path_mtu(doctor.at);
	/*
	 * Test the address from here only if this host dials it and the network
	 * may be at fault. In other cases, such as a wrong password, the result
	 * would only confuse.
	 */
	if (!up && row->outbound != 0 && !doctor_distant(&doctor) &&
	    ipaddr_is_set(doctor.at.addr) &&
	    (topic == TOPIC_NONE || topic == TOPIC_UDP) &&
	    host->probes++ < PROBES_MAX)
		doctor_probe(
		    doctor.at, !doctor_pending(&doctor), &doctor.probe);
	doctor_find_route(&doctor);
	doctor_examine(&doctor, &checks);
	subject(&doctor, peer, sizeof(peer));
	for (size_t i = 0; i < checks.count; i++) {
		const struct doctor_check *check = &checks.list[i];

		if (check->verdict == DOCTOR_PROBLEM &&
		    strcmp(check->name, "peer") != 0 &&
		    (up || check->advice[0] != '\0' ||
			strcmp(check->name, "connection") == 0))
			tell(host, peer, check->name, check->text,
			    check->advice);
	}
}

static void
finish(const struct host *host)
{
	const uint32_t *connections = host->report->status.connections;
	json_t *root;

	if (host->json == NULL) {
		if (host->problems == 0)
			printf("%-8s %-10s no problem found; %u peers are "
			       "connected\n",
			    "ok", "host", connections[CTL_ESTABLISHED]);
		return;
	}
	root = json_pack("{s:n, s:s, s:O}", "Peer", "Result",
	    host->problems > 0 ? "problem" : "ok", "Checks", host->json);
	json_dumpf(root, stdout, JSON_INDENT(4));
	putchar('\n');
	json_decref(root);
	json_decref(host->json);
}

void
doctor_examine_host(const struct report *report, struct doctor_checks *checks)
{
	struct host host = {.report = report, .checks = checks};

	tell_warnings(&host);
	tell_ipam(&host);
	tell_routes(&host);
	tell_load(&host);
	if (host.problems == 0)
		add(checks, "host", DOCTOR_OK, "no problem on this host", "");
}

int
doctor_host(const struct report *report, bool json)
{
	struct host host = {
	    .report = report, .json = json ? json_array() : NULL};
	const struct ctl_connection *row;

	tell_warnings(&host);
	tell_ipam(&host);
	tell_routes(&host);
	tell_load(&host);
	REPORT_FOREACH(row, report, CTL_CONNECTION)
		tell_connection(&host, row);
	tell_mtu(&host);
	tell_notes(&host);
	tell_shared_port(&host);
	finish(&host);
	return host.problems > 0;
}
