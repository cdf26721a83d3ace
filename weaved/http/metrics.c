#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/ctl_policy.h"
#include "common/output/findings.h"
#include "common/output/paths.h"
#include "common/output/text.h"
#include "weaved/http/metrics.h"
#include "weaved/http/views.h"

/* maximum number of counters to print; the engine has about 60 */
#define COUNTERS_MAX 512

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

enum path_type {
	TYPE_FASTDP,
	TYPE_SLEEVE,
	TYPE_UNKNOWN,
	PATH_TYPES
};

static const char *const path_types[PATH_TYPES] = {
    "fastdp", "sleeve", "unknown"};

/* How often a finding occurs, by severity. */
struct finding_count {
	uint32_t notes, warnings;
};

struct peers {
	/* one connection for each peer, sorted by name */
	struct ctl_connection *list;
	size_t count;
	size_t omitted; /* peers beyond METRICS_PEERS_MAX */
};

/*
 * A metric family with one series per peer, process or lane. Its values are
 * numbers from the rows of a report.
 */
struct number_family {
	const char *name;
	const char *type;
	const char *help;
	size_t offset; /* offset of the number in the row */
	size_t size;
	double unit; /* what the number is divided by before it is printed */
};

#define NUMBER_OF(row, field, unit) \
	offsetof(struct row, field), sizeof(((struct row *)0)->field), (unit)
#define PEER_NUMBER(field, unit) NUMBER_OF(ctl_connection, field, (unit))

/* A metric family for those counters of the engine that "prefix" selects. */
struct counter_family {
	/*
	 * If the family has only one counter, this is the counter's whole name.
	 * Otherwise, this is the text with which the names of all its counters
	 * begin; the rest of each name is the value of the label.
	 */
	const char *prefix;
	const char *name;
	const char *type;
	const char *label; /* NULL if the family has only one counter */
	const char *help;
};

static void print_family(FILE *, const char *, const char *, const char *);
static void print_label(FILE *, char, const char *, const char *);
static void print_peer_label(FILE *, char, const char *, uint64_t);
static void print_value(FILE *, double);
static void print_single(
    FILE *, const char *, const char *, const char *, double);
static int compare_peers(const void *, const void *);
static void peer_merge(struct ctl_connection *, const struct ctl_connection *);
static struct peers peers_collect(const struct report *);
static void print_weave_connections(const struct report *, FILE *);
static void print_weave_ipam(const struct report *, FILE *);
static void print_build(const struct report *, FILE *);
static void print_fast_path(const struct report *, FILE *);
static findings_take count_finding;
static void print_findings(const struct report *, FILE *);
static void print_node(const struct report *, FILE *);
static bool process_is_up(const struct ctl_process *, bool);
static void print_processes(const struct report *, FILE *);
static void print_lanes(const struct report *, FILE *);
static void print_ipam(const struct report *, FILE *);
static const struct counter_family *counter_family_of(const char *);
static void print_policies(const struct report *, FILE *);
static void print_guard(const struct report *, FILE *);
static void print_counters(const struct report *, FILE *);
static void print_peer_info(const struct peers *, FILE *);
static bool peer_is_listed(const struct peers *, uint64_t);
static void print_peer_drops(
    const struct report *, const struct peers *, FILE *);
static void print_paths(const struct report *, FILE *);
static void print_peers(const struct report *, FILE *);
static double number_of(const void *, const struct number_family *);
static enum path_type path_type_of(const struct ctl_connection *);
static void print_connection_count(
    FILE *, uint32_t, enum path_type, const char *, unsigned);
static void print_finding_count(FILE *, enum cause, const char *, uint32_t);
static bool family_has_counter(const struct counter_family *, const char *);
static bool is_better(
    const struct ctl_connection *, const struct ctl_connection *);
static bool same_peer_and_reason(
    const struct ctl_drop *, const struct ctl_drop *);

static const struct number_family peer_families[] = {
    {"weaved_peer_up", "gauge",
	"Whether a connection to the peer is established.",
	PEER_NUMBER(state, 1)},
    {"weaved_peer_state_seconds", "gauge",
	"Seconds since the connection to the peer entered its present state.",
	PEER_NUMBER(age, 1)},
    {"weaved_peer_encrypted", "gauge",
	"Whether frames to the peer are encrypted.", PEER_NUMBER(encrypted, 1)},
    {"weaved_peer_mtu_bytes", "gauge",
	"Largest packet of a pod that the path to the peer allows, 0 if "
	"unknown.",
	PEER_NUMBER(mtu, 1)},
    {"weaved_peer_rtt_seconds", "gauge",
	"Lowest round-trip time of the TCP connection in the last minutes, 0 "
	"if unknown.",
	PEER_NUMBER(rtt, 1e6)},
    {"weaved_peer_key_age_seconds", "gauge",
	"Age of the encryption keys, 0 without a password.",
	PEER_NUMBER(key_age, 1)},
    {"weaved_peer_authentication_age_seconds", "gauge",
	"Time since the peer last proved that it knows the password.",
	PEER_NUMBER(auth_age, 1)},
    {"weaved_peer_rekeys_total", "counter",
	"How often the keys of this connection were renewed.",
	PEER_NUMBER(epoch, 1)},
    {"weaved_peer_sent_bytes_total", "counter",
	"Bytes of UDP payload sent to the peer.", PEER_NUMBER(bytes_sent, 1)},
    {"weaved_peer_received_bytes_total", "counter",
	"Bytes of UDP payload received from the peer.",
	PEER_NUMBER(bytes_received, 1)},
    {"weaved_peer_sent_packets_total", "counter", "Packets sent to the peer.",
	PEER_NUMBER(packets_sent, 1)},
    {"weaved_peer_received_packets_total", "counter",
	"Packets received from the peer.", PEER_NUMBER(packets_received, 1)},
    {"weaved_peer_drops_total", "counter",
	"Dropped packets and frames from and to the peer.",
	PEER_NUMBER(drops, 1)},
    {"weaved_peer_authentication_failures_total", "counter",
	"Packets from the peer that could not be decrypted or parsed.",
	PEER_NUMBER(bad_packets, 1)},
    {"weaved_peer_replays_total", "counter",
	"Replayed packets from the peer, which were dropped.",
	PEER_NUMBER(replays, 1)},
};

static const struct number_family process_families[] = {
    {"weaved_process_up", "gauge",
	"Whether the process runs in its sandbox, answers, and does not keep dying.",
	NUMBER_OF(ctl_process, sandbox, 1)},
    {"weaved_process_restarts_total", "counter",
	"How often the process was restarted.",
	NUMBER_OF(ctl_process, restarts, 1)},
    {"weaved_process_pid", "gauge", "ID of the process.",
	NUMBER_OF(ctl_process, pid, 1)},
    {"weaved_process_resident_memory_bytes", "gauge",
	"Resident memory of the process, 0 if unknown.",
	NUMBER_OF(ctl_process, resident, 1 / 1024.0)},
};

static const struct number_family lane_families[] = {
    {"weaved_lane_busy_seconds_total", "counter",
	"Time that the lane had work, including waits for a CPU. At a "
	"rate near 1, the lane is at its limit.",
	NUMBER_OF(ctl_lane, busy, 1e6)},
    {"weaved_lane_frames_in_total", "counter",
	"Frames that the lane received from local pods.",
	NUMBER_OF(ctl_lane, frames_in, 1)},
    {"weaved_lane_frames_out_total", "counter",
	"Frames that the lane delivered to local pods.",
	NUMBER_OF(ctl_lane, frames_out, 1)},
    {"weaved_lane_shared_peers", "gauge",
	"Peers to which the lane sends from the mesh's port, because its own "
	"port does not reach them.",
	NUMBER_OF(ctl_lane, shared, 1)},
};

/*
 * A counter belongs to the first entry that matches its name. The last entry
 * matches all names, so that no counter is lost.
 */
static const struct counter_family counter_families[] = {
    {"mesh.connections.clear", "weaved_clear_connections", "gauge", NULL,
	"Established connections that are not encrypted although a password is "
	"set, because both hosts trust the network."},
    {"mesh.channels.relayed", "weaved_relayed_channels", "gauge", NULL,
	"Gossip channels that this host does not use, but relays for other "
	"peers."},
    {"mesh.handshake.failed.", "weaved_handshake_failures_total", "counter",
	"cause", "Handshakes that failed, by cause."},
    {"mesh.ended.", "weaved_connections_ended_total", "counter", "cause",
	"Established connections that ended, by cause."},
    {"mesh.rekeys", "weaved_rekeys_total", "counter", NULL,
	"Key renewals of established connections."},
    {"mesh.reauths", "weaved_reauthentications_total", "counter", NULL,
	"Successful re-authentications of established connections."},
    {"mesh.reauths.failed", "weaved_reauthentication_failures_total", "counter",
	NULL, "Failed re-authentications of established connections."},
    {"mesh.accept.refused", "weaved_accepts_refused_total", "counter", NULL,
	"Incoming connections that were closed immediately, because there were too "
	"many."},
    {"overlay.drop.", "weaved_drops_total", "counter", "reason",
	"Packets and frames dropped, by reason."},
    {"overlay.tap.frames_", "weaved_tap_frames_total", "counter", "direction",
	"Frames of local pods, received from them (in) and delivered to them "
	"(out)."},
    {"overlay.relayed", "weaved_relayed_frames_total", "counter", NULL,
	"Frames that this host passed on between other hosts."},
    {"overlay.flows", "weave_flows", "gauge", NULL,
	"MAC addresses at other peers that this host forwards frames to, on either data path."},
    {"overlay.mac.moves", "weaved_mac_moves_total", "counter", NULL,
	"MAC addresses that moved from one peer to another."},
    {"overlay.address_changes", "weaved_peer_address_changes_total", "counter",
	NULL, "UDP addresses of peers that changed."},
    {"overlay.mtu_searches", "weaved_mtu_searches_total", "counter", NULL,
	"Searches for the largest packet that a path allows."},
    {"multicast.groups", "weaved_multicast_groups", "gauge", NULL,
	"Multicast groups that have a listener on this host, 0 without "
	"multicast-snooping."},
    {"multicast.flooded", "weaved_multicast_flooded_hosts", "gauge", NULL,
	"Hosts, including this one, that get all multicast, whether or not they "
	"have a listener."},
    {"multicast.pruned", "weaved_multicast_pruned_frames_total", "counter",
	NULL,
	"Copies of multicast frames that were not sent, because they would "
	"reach no listener."},
    {"names.own", "weave_dns_entries", "gauge", NULL, "Number of DNS entries."},
    {"ipam.", "weaved_ipam_events_total", "counter", "event",
	"Events of IP allocation."},
    /* printed as weave_connection_terminations_total instead */
    {"mesh.terminations", NULL, NULL, NULL, NULL},
    /* not printed, because it is the sum of the counters by cause */
    {"mesh.handshake.failed", NULL, NULL, NULL, NULL},
    {"", "weaved_events_total", "counter", "event",
	"All other events that weaved counts."},
};

/* Prints the help text and the type of a metric family. */
static void
print_family(FILE *out, const char *name, const char *type, const char *help)
{
	fprintf(out, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
}

/*
 * Prints one label after the character '{' or ','. The label's text may come
 * from other hosts. text_clean() leaves only ASCII without control characters,
 * so only quotes and backslashes need escaping.
 */
static void
print_label(FILE *out, char separator, const char *key, const char *text)
{
	char clean[TEXT_CLEAN_MAX];

	text_clean(text, clean);
	clean[METRICS_LABEL_MAX] = '\0';
	fprintf(out, "%c%s=\"", separator, key);
	for (const char *c = clean; *c != '\0'; c++) {
		if (*c == '"' || *c == '\\')
			fputc('\\', out);
		fputc(*c, out);
	}
	fputc('"', out);
}

static void
print_peer_label(FILE *out, char separator, const char *key, uint64_t name)
{
	char text[PEERNAME_STRLEN];

	print_label(out, separator, key, peername_format(name, text));
}

/*
 * Prints integers without an exponent, which makes them easier to read.
 * Counters above 2^53 are rounded, because "number" is a double.
 */
static void
print_value(FILE *out, double number)
{
	if (number == (double)(int64_t)number)
		fprintf(out, " %" PRId64 "\n", (int64_t)number);
	else
		fprintf(out, " %.9g\n", number);
}

/* Prints a metric family that has one value and no labels. */
static void
print_single(FILE *out, const char *name, const char *type, const char *help,
    double number)
{
	print_family(out, name, type, help);
	fputs(name, out);
	print_value(out, number);
}

/* The type is unknown if there is no overlay yet, as in Weave. */
static enum path_type
path_type_of(const struct ctl_connection *row)
{
	if (strcmp(row->overlay, "sleeve") == 0)
		return TYPE_SLEEVE;
	if (strcmp(row->overlay, "fastdp") == 0)
		return TYPE_FASTDP;
	return TYPE_UNKNOWN;
}

static void
print_connection_count(FILE *out, uint32_t state, enum path_type type,
    const char *encryption, unsigned count)
{
	fputs("weave_connections", out);
	print_label(out, '{', "state", text_state(state));
	print_label(out, ',', "type", path_types[type]);
	print_label(out, ',', "encryption", encryption);
	fputc('}', out);
	print_value(out, count);
}

/*
 * Prints all combinations of labels, so that one without connections is 0
 * instead of missing.
 */
static void
print_weave_connections(const struct report *report, FILE *out)
{
	unsigned clear[CTL_STATE_MAX][PATH_TYPES] = {0};
	unsigned encrypted[CTL_STATE_MAX][PATH_TYPES] = {0};
	const struct ctl_connection *row;

	REPORT_FOREACH(row, report, CTL_CONNECTION) {
		if (view_is_ourself(report, row) || row->state >= CTL_STATE_MAX)
			continue;
		if (row->encrypted)
			encrypted[row->state][path_type_of(row)]++;
		else
			clear[row->state][path_type_of(row)]++;
	}
	print_family(out, "weave_connections", "gauge",
	    "Number of peer-to-peer connections.");
	for (uint32_t s = 0; s < CTL_STATE_MAX; s++)
		for (enum path_type t = 0; t < PATH_TYPES; t++) {
			print_connection_count(out, s, t, "", clear[s][t]);
			print_connection_count(
			    out, s, t, "yes", encrypted[s][t]);
		}
}

/*
 * In Weave, weave_ipam_unreachable_count is a gauge. Here it is untyped,
 * because promtool(1) treats a name that ends in _count as part of a histogram.
 */
static void
print_weave_ipam(const struct report *report, FILE *out)
{
	const struct ctl_ipam none = {0}, *ipam = report->rows[CTL_IPAM].data;
	const struct ctl_ipam_peer *peer;
	size_t unreachable = 0;
	double unreachable_ips = 0;

	if (ipam == NULL)
		ipam = &none;
	REPORT_FOREACH(peer, report, CTL_IPAM_PEER)
		if (!peer->reachable && !peer->self) {
			unreachable++;
			unreachable_ips += peer->addresses;
		}
	print_family(out, "weave_ips", "gauge", "Number of IP addresses.");
	fputs("weave_ips{state=\"local-used\"}", out);
	print_value(out, ipam->active);
	print_single(out, "weave_max_ips", "gauge",
	    "Size of IP address space used by allocator.", ipam->total);
	print_single(out, "weave_ipam_unreachable_count", "untyped",
	    "Number of unreachable peers.", (double)unreachable);
	print_single(out, "weave_ipam_unreachable_percentage", "gauge",
	    "Percentage of IP addresses owned  by unreachable peers.",
	    ipam->total == 0 ? 0 : unreachable_ips * 100 / ipam->total);
	print_single(out, "weave_ipam_pending_allocates", "gauge",
	    "Number of pending allocates.", ipam->pending_allocates);
	print_single(out, "weave_ipam_pending_claims", "gauge",
	    "Number of pending claims.", ipam->pending_claims);
}

static void
print_build(const struct report *report, FILE *out)
{
	const struct ctl_status *status = &report->status;

	print_family(out, "weaved_build_info", "gauge",
	    "Version of the running daemon.");
	fputs("weaved_build_info", out);
	print_label(out, '{', "version", status->version);
	fputs("} 1\n", out);
	print_family(out, "weaved_node_info", "gauge",
	    "Name and nickname of this peer.");
	fputs("weaved_node_info", out);
	print_peer_label(out, '{', "peer", status->name);
	print_label(out, ',', "nickname", status->nickname);
	print_label(out, ',', "protocol", status->protocol);
	print_label(out, ',', "encryption", status->encryption ? "yes" : "");
	fputs("} 1\n", out);
}

static void
print_fast_path(const struct report *report, FILE *out)
{
	const struct ctl_cause *row;
	bool found = false;

	print_family(out, "weaved_fast_path_unusable", "gauge",
	    "Whether something keeps the fast path from being used, and what.");
	REPORT_FOREACH(row, report, REPORT_NOTES) {
		if (cause_topic((enum cause)row->cause) != TOPIC_FAST)
			continue;
		found = true;
		fputs("weaved_fast_path_unusable", out);
		print_label(out, '{', "reason", row->text);
		fputs("} 1\n", out);
	}
	if (!found)
		fputs("weaved_fast_path_unusable 0\n", out);
}

/* "arg" is an array of counts, indexed by the finding's number. */
static void
count_finding(void *arg, const struct finding *finding)
{
	struct finding_count *counts = arg;
	size_t number =
	    finding->number < CAUSE_MAX ? finding->number : CAUSE_OTHER;

	if (finding->warning)
		counts[number].warnings++;
	else
		counts[number].notes++;
}

static void
print_finding_count(
    FILE *out, enum cause number, const char *severity, uint32_t count)
{
	if (count > 0)
		fprintf(out,
		    "weaved_findings{number=\"%u\",severity=\"%s\","
		    "subject=\"%s\"} %u\n",
		    number, severity, cause_subject(number), count);
}

static void
print_findings(const struct report *report, FILE *out)
{
	struct finding_count counts[CAUSE_MAX] = {0};

	print_single(out, "weaved_warning", "gauge",
	    "Whether the status has a warning.",
	    findings_list(report, count_finding, counts) > 0);
	print_family(out, "weaved_findings", "gauge",
	    "Warnings and notes of the status, by their number.");
	for (enum cause i = 0; i < CAUSE_MAX; i++) {
		print_finding_count(out, i, "note", counts[i].notes);
		print_finding_count(out, i, "warning", counts[i].warnings);
	}
}

static void
print_node(const struct report *report, FILE *out)
{
	const struct ctl_status *status = &report->status;
	char why[READY_WHY_MAX];

	print_single(out, "weaved_ready", "gauge",
	    "Whether this host is ready. If not, the page /readyz says why.",
	    view_ready(report, why));
	print_single(out, "weaved_uptime_seconds", "gauge",
	    "Time since weaved's engine process started.",
	    (double)status->uptime);
	print_findings(report, out);
	print_fast_path(report, out);
	print_single(out, "weaved_mtu_bytes", "gauge",
	    "MTU of bridge and pods.", status->mtu);
	print_single(out, "weaved_targets", "gauge",
	    "Peers that the operator named.", status->targets);
	print_single(out, "weaved_known_peers", "gauge",
	    "Known peers of the mesh, including this one.", status->peers);
	print_family(out, "weaved_mesh_links", "gauge",
	    "Connections in the mesh. A connection that both peers report "
	    "counts twice.");
	fprintf(out,
	    "weaved_mesh_links{state=\"established\"} %u\n"
	    "weaved_mesh_links{state=\"pending\"} %u\n",
	    status->peer_established, status->peer_pending);
	print_single(out, "weaved_connection_limit", "gauge",
	    "Maximum number of connections, 0 for no limit.",
	    status->connection_limit);
}

/*
 * The metrics "weavenpc_..." have the same names as those of Weave's policy
 * controller. The others are our own.
 */
static void
print_policies(const struct report *report, FILE *out)
{
	static const char refused[] = "weaved_policies_refused_packets_total";
	static const char *const directions[] = {"egress", "ingress"};
	const struct ctl_netpol *row = report->rows[CTL_NETPOL].data;
	const struct ctl_refused *counts;

	if (row == NULL)
		return;
	print_single(out, "weavenpc_blocked_connections_total", "counter",
	    "Packets of new connections that network policies refused.",
	    (double)row->blocked);
	print_single(out, "weavenpc_policy_enforcement_errors", "untyped",
	    "Changes of network policies that the kernel refused.",
	    row->errors);
	print_single(out, "weaved_policies_enforced", "gauge",
	    "Whether all network policies are in force.",
	    row->state == CTL_NETPOL_ENFORCED);
	print_single(out, "weaved_policies_isolated_pods", "gauge",
	    "Pods of this host that a network policy isolates.", row->isolated);
	print_single(out, "weaved_policies", "gauge",
	    "Network policies in the cluster.", row->policies);
	print_single(out, "weaved_policies_restored_total", "counter",
	    "How often weaved restored the rules for network policies, because "
	    "another program had changed them.",
	    row->restored);
	print_single(out, "weaved_policies_change_timestamp_seconds", "gauge",
	    "When the last change of network policies came into force, 0 if none "
	    "has.",
	    (double)row->changed);
	print_single(out, "weaved_policies_outdated_timestamp_seconds", "gauge",
	    "Since when weaved has not been able to read changes from the API "
	    "server, so that policies may be outdated, 0 if it can read them.",
	    (double)row->outdated_since);
	print_family(out, refused, "counter",
	    "Packets that the policies of a namespace's pods refused, by "
	    "direction.");
	REPORT_FOREACH(counts, report, CTL_REFUSED)
		for (size_t i = 0; i < COUNT(directions); i++) {
			fputs(refused, out);
			print_label(
			    out, '{', "pod_namespace", counts->namespace);
			print_label(out, ',', "direction", directions[i]);
			fputc('}', out);
			print_value(out, (double)counts->packets[i]);
		}
}

static void
print_guard(const struct report *report, FILE *out)
{
	static const char refused[] = "weaved_guard_refused_frames_total";
	const struct ctl_guard *row = report->rows[CTL_GUARD_STATE].data;

	if (row == NULL)
		return;
	print_single(out, "weaved_guard_enabled", "gauge",
	    "Whether the setting guard is on.", row->on);
	if (!row->on)
		return;
	print_single(out, "weaved_guard_in_force", "gauge",
	    "Whether the kernel has the guard's rules.", row->in_force);
	print_single(out, "weaved_guard_unguarded_ports", "gauge",
	    "Ports of the bridge that are exempt from the guard or not pods.",
	    row->unguarded);
	print_family(out, refused, "counter",
	    "Frames of this host's pods that the guard refused.");
	for (size_t i = 0; i < CTL_REFUSALS; i++) {
		fputs(refused, out);
		print_label(out, '{', "reason", ctl_refusals[i].word);
		fputc('}', out);
		print_value(out, (double)row->refused[i]);
	}
}

/*
 * Returns the family's value in a row: a 64-bit or 32-bit field divided by its
 * unit, or else whether the field's first byte is set.
 */
static double
number_of(const void *row, const struct number_family *family)
{
	const char *at = (const char *)row + family->offset;
	uint64_t number;
	uint32_t word;

	if (family->size == sizeof(number)) {
		memcpy(&number, at, sizeof(number));
		return (double)number / family->unit;
	}
	if (family->size == sizeof(word)) {
		memcpy(&word, at, sizeof(word));
		return word / family->unit;
	}
	return *at != 0;
}

static bool
process_is_up(const struct ctl_process *row, bool failing)
{
	return row->pid != 0 && !failing &&
	    strcmp(row->sandbox, CTL_STARTING) != 0;
}

/*
 * weaved_process_up is computed, not read from the row. report->failing has one
 * bit for each process, in the order of the rows.
 */
static void
print_processes(const struct report *report, FILE *out)
{
	const struct ctl_process *row;

	for (size_t f = 0; f < COUNT(process_families); f++) {
		const struct number_family *metric = &process_families[f];
		const bool is_up_metric =
		    metric->offset == offsetof(struct ctl_process, sandbox);
		uint32_t failing = report->failing;

		print_family(out, metric->name, metric->type, metric->help);
		REPORT_FOREACH(row, report, CTL_PROCESS) {
			fputs(metric->name, out);
			print_label(out, '{', "process", row->name);
			fputc('}', out);
			print_value(out,
			    is_up_metric ? process_is_up(row, failing & 1)
					 : number_of(row, metric));
			failing >>= 1;
		}
	}
}

static void
print_lanes(const struct report *report, FILE *out)
{
	const struct ctl_lane *row;

	for (size_t f = 0; f < COUNT(lane_families); f++) {
		const struct number_family *metric = &lane_families[f];

		print_family(out, metric->name, metric->type, metric->help);
		REPORT_FOREACH(row, report, CTL_LANE) {
			fprintf(
			    out, "%s{lane=\"%u\"}", metric->name, row->number);
			print_value(out, number_of(row, metric));
		}
	}
}

static void
print_ipam(const struct report *report, FILE *out)
{
	static const char *const states[CTL_IPAM_STATE_MAX] = {
	    [CTL_IPAM_IDLE] = "idle",
	    [CTL_IPAM_ELECTING] = "electing",
	    [CTL_IPAM_PRIMING] = "priming",
	    [CTL_IPAM_READY] = "ready",
	    [CTL_IPAM_WAITING] = "waiting",
	    [CTL_IPAM_UNREACHABLE] = "unreachable",
	    [CTL_IPAM_LEFT] = "left",
	};
	const struct ctl_ipam *ipam = report->rows[CTL_IPAM].data;

	print_family(out, "weaved_ipam_state", "gauge",
	    "1 for the present state of IP allocation, 0 for the other states. "
	    "If IP allocation is off, all states are 0.");
	for (uint32_t i = 0; i < CTL_IPAM_STATE_MAX; i++)
		fprintf(out, "weaved_ipam_state{state=\"%s\"} %d\n", states[i],
		    ipam != NULL && ipam->state == i);
	print_single(out, "weaved_ipam_owned_ips", "gauge",
	    "IP addresses that this peer owns.",
	    ipam != NULL ? ipam->owned : 0);
	print_single(out, "weaved_ipam_unsaved", "gauge",
	    "1 if the state of IP allocation cannot be saved.",
	    ipam != NULL && ipam->save_error[0] != '\0');
	print_single(out, "weaved_ipam_conflicts", "gauge",
	    "Recent conflicts in IP allocation.",
	    (double)report->rows[CTL_IPAM_CONFLICT].count);
}

static bool
family_has_counter(const struct counter_family *family, const char *name)
{
	if (family->label == NULL)
		return strcmp(name, family->prefix) == 0;
	return strncmp(name, family->prefix, strlen(family->prefix)) == 0;
}

/* Always finds a family, because the last one matches every name. */
static const struct counter_family *
counter_family_of(const char *name)
{
	const struct counter_family *found = counter_families;

	while (!family_has_counter(found, name))
		found++;
	return found;
}

static void
print_counters(const struct report *report, FILE *out)
{
	const struct ctl_counter *rows = report->rows[CTL_COUNTER].data;
	size_t n = report->rows[CTL_COUNTER].count;

	if (n > COUNTERS_MAX)
		n = COUNTERS_MAX;
	for (size_t f = 0; f < COUNT(counter_families); f++) {
		const struct counter_family *metric = &counter_families[f];

		if (metric->name == NULL)
			continue;
		print_family(out, metric->name, metric->type, metric->help);
		for (size_t i = 0; i < n; i++) {
			if (counter_family_of(rows[i].name) != metric)
				continue;
			fputs(metric->name, out);
			if (metric->label != NULL) {
				print_label(out, '{', metric->label,
				    rows[i].name + strlen(metric->prefix));
				fputc('}', out);
			}
			print_value(out, (double)rows[i].value);
		}
	}
}

/*
 * Prefers the state that enum ctl_connection_state lists first, which begins
 * with CTL_ESTABLISHED. In the same state, prefers the older connection.
 */
static bool
is_better(const struct ctl_connection *a, const struct ctl_connection *b)
{
	if (a->state != b->state)
		return a->state < b->state;
	return a->age > b->age;
}

/*
 * Merges two connections to the same peer into *peer: adds up the counters, and
 * takes all other fields from the better connection.
 */
static void
peer_merge(struct ctl_connection *peer, const struct ctl_connection *row)
{
	struct ctl_connection sum = is_better(row, peer) ? *row : *peer;

	sum.packets_sent = peer->packets_sent + row->packets_sent;
	sum.packets_received = peer->packets_received + row->packets_received;
	sum.bytes_sent = peer->bytes_sent + row->bytes_sent;
	sum.bytes_received = peer->bytes_received + row->bytes_received;
	sum.drops = peer->drops + row->drops;
	sum.replays = peer->replays + row->replays;
	sum.bad_packets = peer->bad_packets + row->bad_packets;
	*peer = sum;
}

static int
compare_peers(const void *left, const void *right)
{
	const struct ctl_connection *a = left, *b = right;

	return a->peer < b->peer ? -1 : a->peer > b->peer;
}

/*
 * Adds up all connections to the same peer, because each metric may have only
 * one value for each peer.
 */
static struct peers
peers_collect(const struct report *report)
{
	const struct ctl_connection *row;
	struct peers peers = {0};
	size_t n = report->rows[CTL_CONNECTION].count, kept = 0;

	if (n == 0 || (peers.list = calloc(n, sizeof(peers.list[0]))) == NULL)
		return peers;
	REPORT_FOREACH(row, report, CTL_CONNECTION)
		if (row->has_peer)
			peers.list[peers.count++] = *row;
	qsort(peers.list, peers.count, sizeof(peers.list[0]), compare_peers);
	for (size_t i = 0; i < peers.count; i++) {
		if (kept > 0 && peers.list[kept - 1].peer == peers.list[i].peer)
			peer_merge(&peers.list[kept - 1], &peers.list[i]);
		else
			peers.list[kept++] = peers.list[i];
	}
	peers.count = kept < METRICS_PEERS_MAX ? kept : METRICS_PEERS_MAX;
	peers.omitted = kept - peers.count;
	return peers;
}

/*
 * Only the metric weaved_peer_info has the peers' nicknames, addresses and
 * versions as labels. Queries can join it to the other metrics by the label
 * "peer", which has the peer's name.
 */
static void
print_peer_info(const struct peers *peers, FILE *out)
{
	char version[16];

	print_family(out, "weaved_peer_info", "gauge",
	    "Names, address and versions of the peer.");
	for (size_t i = 0; i < peers->count; i++) {
		const struct ctl_connection *row = &peers->list[i];

		snprintf(version, sizeof(version), "%u", row->version);
		fputs("weaved_peer_info", out);
		print_peer_label(out, '{', "peer", row->peer);
		print_label(out, ',', "nickname", row->nickname);
		print_label(out, ',', "address", row->address);
		print_label(
		    out, ',', "direction", row->outbound ? "out" : "in");
		print_label(out, ',', "path", path_types[path_type_of(row)]);
		print_label(out, ',', "protocol", version);
		print_label(
		    out, ',', "software", row->weaved ? "weaved" : "weave");
		fputs("} 1\n", out);
	}
}

static bool
peer_is_listed(const struct peers *peers, uint64_t name)
{
	const struct ctl_connection key = {.peer = name};

	return peers->count > 0 &&
	    bsearch(&key, peers->list, peers->count, sizeof(key),
		compare_peers) != NULL;
}

static bool
same_peer_and_reason(const struct ctl_drop *a, const struct ctl_drop *b)
{
	return a->peer == b->peer && strcmp(a->reason, b->reason) == 0;
}

/*
 * Prints only the drop reasons that have occurred. Rows from several
 * connections to one peer are added up.
 */
static void
print_peer_drops(
    const struct report *report, const struct peers *peers, FILE *out)
{
	const struct ctl_drop *rows = report->rows[CTL_DROP].data;
	size_t n = report->rows[CTL_DROP].count, next;

	print_family(out, "weaved_peer_drops_by_reason_total", "counter",
	    "Packets and frames from and to the peer that were dropped, by "
	    "reason.");
	for (size_t i = 0; i < n; i = next) {
		uint64_t count = 0;

		for (next = i;
		    next < n && same_peer_and_reason(&rows[next], &rows[i]);
		    next++)
			count += rows[next].count;
		if (!peer_is_listed(peers, rows[i].peer))
			continue;
		fputs("weaved_peer_drops_by_reason_total", out);
		print_peer_label(out, '{', "peer", rows[i].peer);
		print_label(out, ',', "reason", rows[i].reason);
		fputc('}', out);
		print_value(out, (double)count);
	}
}

/*
 * A peer that is not a neighbour gets a series only while we send frames to it,
 * so that the series of all hosts together do not grow with the square of the
 * mesh size.
 */
static void
print_paths(const struct report *report, FILE *out)
{
	const struct ctl_path *path;
	size_t n = 0;

	print_family(out, "weaved_paths", "gauge",
	    "Peers by the path that this host's frames take to them.");
	for (enum ctl_path_kind kind = 0; kind < CTL_PATH_KINDS; kind++)
		fprintf(out, "weaved_paths{path=\"%s\"} %zu\n",
		    output_path_word(kind), output_path_count(report, kind));
	print_family(out, "weaved_peer_path", "gauge",
	    "The path that this host's frames take to the peer.");
	REPORT_FOREACH(path, report, CTL_PATH) {
		if (path->cause == CAUSE_PATH_UNUSED ||
		    path->cause == CAUSE_PATH_PROTOCOL)
			continue;
		if (n++ >= METRICS_PEERS_MAX)
			break;
		fputs("weaved_peer_path", out);
		print_peer_label(out, '{', "peer", path->peer);
		print_label(out, ',', "nickname", path->nickname);
		print_label(out, ',', "path", output_path_word(path->kind));
		fputs("} 1\n", out);
	}
}

static void
print_peers(const struct report *report, FILE *out)
{
	struct peers peers = peers_collect(report);

	print_peer_info(&peers, out);
	for (size_t f = 0; f < COUNT(peer_families); f++) {
		const struct number_family *metric = &peer_families[f];
		/* weaved_peer_up is computed from the state. */
		const bool is_up_metric =
		    metric->offset == offsetof(struct ctl_connection, state);

		print_family(out, metric->name, metric->type, metric->help);
		for (size_t i = 0; i < peers.count; i++) {
			fputs(metric->name, out);
			print_peer_label(out, '{', "peer", peers.list[i].peer);
			fputc('}', out);
			print_value(out,
			    is_up_metric
				? peers.list[i].state == CTL_ESTABLISHED
				: number_of(&peers.list[i], metric));
		}
	}
	print_peer_drops(report, &peers, out);
	print_paths(report, out);
	print_single(out, "weaved_omitted_peers", "gauge",
	    "Peers without metrics of their own, because there are too many "
	    "peers.",
	    (double)peers.omitted);
	free(peers.list);
}

void
metrics_print(const struct report *report, FILE *out)
{
	print_weave_connections(report, out);
	print_single(out, "weave_connection_terminations_total", "counter",
	    "Number of peer-to-peer connections terminated.",
	    (double)report->status.terminations);
	print_weave_ipam(report, out);
	print_build(report, out);
	print_node(report, out);
	print_policies(report, out);
	print_guard(report, out);
	print_processes(report, out);
	print_lanes(report, out);
	print_ipam(report, out);
	print_counters(report, out);
	print_peers(report, out);
}
