/*
 * Prints the views of a report as plain text, which is what a pipe or a file
 * gets.
 */
#include <stdarg.h>
#include <string.h>

#include "common/output/compliance.h"
#include "common/output/findings.h"
#include "common/output/guard.h"
#include "common/output/keys.h"
#include "common/output/mesh.h"
#include "common/output/multicast.h"
#include "common/output/output.h"
#include "common/output/policy.h"
#include "common/output/scope.h"
#include "common/output/paths.h"
#include "common/output/text.h"

typedef void text_view(const struct report *, FILE *);

static text_view text_guard, text_lanes, text_policies, text_status,
    text_status_router, text_status_processes, text_connections, text_peers,
    text_targets, text_status_ipam, text_ipam_peers, text_addresses, text_bench,
    text_rotation, text_rotation_nodes;
static findings_take text_finding;
static void text_status_connections(const struct ctl_status *, FILE *);
static void text_status_peers(const struct ctl_status *, FILE *);

static text_view *const views[OUTPUT_VIEWS] = {
    [OUTPUT_STATUS] = text_status,
    [OUTPUT_CONNECTIONS] = text_connections,
    [OUTPUT_PEERS] = text_peers,
    [OUTPUT_TARGETS] = text_targets,
    [OUTPUT_IPAM] = text_ipam_peers,
    [OUTPUT_ADDRESSES] = text_addresses,
    [OUTPUT_BENCH] = text_bench,
    [OUTPUT_KEYS] = output_keys_text,
    [OUTPUT_ROTATION] = text_rotation,
    [OUTPUT_MESH] = output_mesh_text,
    [OUTPUT_COMPLIANCE] = output_compliance_text,
    [OUTPUT_POLICIES] = text_policies,
    [OUTPUT_VERDICTS] = output_verdicts_text,
    [OUTPUT_GUARD] = output_guard_text,
    [OUTPUT_MULTICAST] = output_multicast_text,
    [OUTPUT_DENIALS] = output_denials_text,
    [OUTPUT_ANSWERS] = output_answers_text,
};

/* Right-aligns the labels, so that the colons are in one column. */
__attribute__((format(printf, 3, 4))) static void
text_line(FILE *out, const char *label, const char *fmt, ...)
{
	va_list ap;

	fprintf(out, "%15s: ", label);
	va_start(ap, fmt);
	vfprintf(out, fmt, ap);
	va_end(ap);
	fputc('\n', out);
}

static void
text_guard(const struct report *report, FILE *out)
{
	char sentence[OUTPUT_GUARD_MAX];

	if (report->rows[CTL_GUARD_STATE].count > 0)
		text_line(out, "Guard", "%s",
		    output_guard_sentence(report, sentence));
}

/*
 * Also shows the guard's state, because policies trust source addresses, which
 * only the guard checks.
 */
static void
text_policies(const struct report *report, FILE *out)
{
	output_policies_text(report, out);
	text_guard(report, out);
}

static void
text_lanes(const struct report *report, FILE *out)
{
	const struct ctl_lane *row;
	char label[16];

	REPORT_FOREACH(row, report, CTL_LANE) {
		snprintf(label, sizeof(label), "Lane %u", row->number);
		fprintf(out, "%15s: %u%% busy, sends from port %u", label,
		    row->load, row->port);
		if (row->shared > 0)
			fprintf(out, " (to %u of %u peers from port %u)",
			    row->shared, row->peers, report->status.port);
		fputc('\n', out);
	}
}

static void
text_status_router(const struct report *report, FILE *out)
{
	const struct ctl_status *status = &report->status;
	char clean[TEXT_CLEAN_MAX], peer[TEXT_PEER_MAX];

	fputc('\n', out);
	text_line(out, "Version", "%s", text_clean(status->version, clean));
	fputc('\n', out);
	text_line(out, "Service", "router");
	text_clean(status->protocol, clean);
	if (status->protocol_min == status->protocol_max)
		text_line(
		    out, "Protocol", "%s %u", clean, status->protocol_max);
	else
		text_line(out, "Protocol", "%s %u..%u", clean,
		    status->protocol_min, status->protocol_max);
	text_line(out, "Name", "%s",
	    text_peer(status->peer_id, status->nickname, peer));
	text_line(out, "Encryption", "%s",
	    status->encryption ? "enabled" : "disabled");
	output_scope_line(report, 15, out);
	text_line(out, "PeerDiscovery", "%s",
	    status->discovery ? "enabled" : "disabled");
	text_line(out, "Targets", "%u", status->targets);
	text_status_connections(status, out);
	text_status_peers(status, out);
	text_trusted_line(report, 15, out);
	text_guard(report, out);
	text_line(out, "Offloads", "%s", text_clean(status->offloads, clean));
	text_lanes(report, out);
}

static void
text_finding(void *out, const struct finding *finding)
{
	char line[TEXT_CLEAN_MAX];

	fprintf(out, "%*s: %s\n", finding->warning ? 0 : 15,
	    finding->warning ? "Warning" : "Note",
	    findings_line(finding, line));
}

static void
text_status(const struct report *report, FILE *out)
{
	char ok[TEXT_TIME_MAX];

	if (findings_summary(report, true, text_finding, out) == 0)
		fprintf(out, "ok: %s\n", findings_ok_text(report, ok));
	output_details(report, true, out);
}

/* There is no status row if the engine has not answered. */
void
output_details(const struct report *report, bool notes, FILE *out)
{
	if (report->has_status)
		text_status_router(report, out);
	if (notes)
		findings_summary(report, false, text_finding, out);
	text_status_ipam(report, out);
	if (report->rows[CTL_NETPOL].count > 0) {
		fputc('\n', out);
		output_policies_text(report, out);
	}
	text_status_processes(report, out);
}

static void
text_status_ipam(const struct report *report, FILE *out)
{
	char state[TEXT_IPAM_MAX], subnet[IP6MAP_STRLEN];
	const struct ctl_ipam *row = report->rows[CTL_IPAM].data;
	const struct ip6map *ip6map = report_ip6map(report);
	struct ipnet net;

	if (row == NULL)
		return;
	fputc('\n', out);
	text_line(out, "Service", "ipam");
	text_line(out, "Status", "%s", text_ipam(row, state));
	net = ipnet_from_ipv4(row->range_addr, row->range_len);
	text_line(out, "Range", "%s",
	    ip6map->prefix.family == 0 ? ipnet_format(&net, subnet)
				       : ip6map_format(ip6map, subnet));
	net = ip6map_display_addr(ip6map, row->subnet_addr, row->subnet_len);
	text_line(out, "DefaultSubnet", "%s", ipnet_format(&net, subnet));
}

/* Prints the peers in Weave Net's format, and conflicts below them. */
static void
text_ipam_peers(const struct report *report, FILE *out)
{
	char peer[TEXT_PEER_MAX], info[64];
	const struct ctl_ipam *ipam = report->rows[CTL_IPAM].data;
	const struct ctl_ipam_peer *row;

	if (ipam == NULL)
		return;
	REPORT_FOREACH(row, report, CTL_IPAM_PEER) {
		if (row->self)
			snprintf(
			    info, sizeof(info), " (%u active)", ipam->active);
		else
			strlcpy(info, row->reachable ? "" : " - unreachable!",
			    sizeof(info));
		fprintf(out, "%-37s %8u IPs (%04.1f%% of total)%s\n",
		    text_peer(row->peer, row->nickname, peer), row->addresses,
		    row->addresses * 100.0 /
			(ipam->total == 0 ? 1 : ipam->total),
		    info);
	}
	output_conflicts(report, out);
}

void
output_conflicts(const struct report *report, FILE *out)
{
	const struct ctl_ipam_conflict *conflict;
	char clean[TEXT_CLEAN_MAX];

	REPORT_FOREACH(conflict, report, CTL_IPAM_CONFLICT)
		fprintf(out, "conflict: %s (%u times, last %us ago)\n",
		    text_clean(conflict->text, clean), conflict->count,
		    conflict->last);
}

static void
text_addresses(const struct report *report, FILE *out)
{
	char text[IPNET_STRLEN], clean[TEXT_CLEAN_MAX];
	const struct ctl_address *row;
	struct ipnet nets[2];

	REPORT_FOREACH(row, report, CTL_ADDRESS) {
		size_t n = ip6map_expand(
		    report_ip6map(report), row->addr, row->len, nets);

		for (size_t i = 0; i < n; i++)
			fprintf(out, "%-18s %s\n", ipnet_format(&nets[i], text),
			    text_clean(row->id, clean));
	}
}

static void
text_status_connections(const struct ctl_status *status, FILE *out)
{
	const char *separator = " (";
	uint64_t total = 0;

	for (uint32_t i = 0; i < CTL_STATE_MAX; i++)
		total += status->connections[i];
	fprintf(out, "%15s: %llu", "Connections", (unsigned long long)total);
	for (uint32_t i = 0; i < CTL_STATE_MAX; i++) {
		if (status->connections[i] == 0)
			continue;
		fprintf(out, "%s%u %s", separator, status->connections[i],
		    text_state(i));
		separator = ", ";
	}
	fprintf(out, "%s\n", total > 0 ? ")" : "");
}

static void
text_status_peers(const struct ctl_status *status, FILE *out)
{
	uint32_t established = status->peer_established;
	uint32_t pending = status->peer_pending;

	if (established > 0 && pending > 0)
		text_line(out, "Peers",
		    "%u (with %u established, %u pending "
		    "connections)",
		    status->peers, established, pending);
	else if (established > 0 || pending > 0)
		text_line(out, "Peers", "%u (with %u %s connections)",
		    status->peers, established + pending,
		    established > 0 ? "established" : "pending");
	else
		text_line(out, "Peers", "%u", status->peers);
}

static void
text_status_processes(const struct report *report, FILE *out)
{
	const struct ctl_process *row;
	char name[TEXT_CLEAN_MAX], sandbox[TEXT_CLEAN_MAX];

	if (report->rows[CTL_PROCESS].count == 0)
		return;
	fputc('\n', out);
	text_line(out, "Service", "processes");
	REPORT_FOREACH(row, report, CTL_PROCESS) {
		fprintf(
		    out, "%15s: pid %u", text_clean(row->name, name), row->pid);
		if (row->restarts > 0)
			fprintf(out, ", restarts %u", row->restarts);
		if (row->sandbox[0] != '\0')
			fprintf(out, ", %s", text_clean(row->sandbox, sandbox));
		fputc('\n', out);
	}
}

static void
text_connections(const struct report *report, FILE *out)
{
	const struct ctl_connection *row;
	char address[TEXT_CLEAN_MAX], info[TEXT_INFO_MAX], via[OUTPUT_PATH_MAX];
	char name[PEER_ID_STRLEN], cause[TEXT_CLEAN_MAX];
	const struct ctl_absent *absent;
	const struct ctl_path *path;

	REPORT_FOREACH(row, report, CTL_CONNECTION) {
		fprintf(out, "%s %-21s %-11s %s", row->outbound ? "->" : "<-",
		    text_clean(row->address, address), text_state(row->state),
		    text_info(row, report->status.encryption, true, report->now,
			info));
		path =
		    row->has_peer ? output_path_find(report, row->peer) : NULL;
		if (path != NULL && path->kind != CTL_PATH_NONE &&
		    path->kind != CTL_PATH_DIRECT)
			fprintf(out, ", %s", output_path_summary(path, via));
		fputc('\n', out);
	}
	output_paths_distant(report, out);
	REPORT_FOREACH(absent, report, CTL_ABSENT)
		fprintf(out, "-> %-21s %-11s %s%s%s\n",
		    text_clean(absent->address, address), "absent",
		    peer_id_format(absent->peer, name),
		    absent->cause[0] == '\0' ? "" : ", ",
		    text_clean(absent->cause, cause));
}

static void
text_peers(const struct report *report, FILE *out)
{
	char address[TEXT_CLEAN_MAX], peer[TEXT_PEER_MAX];
	const struct ctl_peer_connection *connections;
	const struct ctl_peer *peers = report->rows[CTL_PEER].data;
	size_t nconnections;

	for (size_t i = 0; i < report->rows[CTL_PEER].count; i++) {
		fprintf(out, "%s\n",
		    text_peer(peers[i].peer_id, peers[i].nickname, peer));
		connections = report_peer_connections(report, i, &nconnections);
		for (size_t j = 0; j < nconnections; j++)
			fprintf(out, "   %s %-21s %-37s %s\n",
			    connections[j].outbound ? "->" : "<-",
			    text_clean(connections[j].address, address),
			    text_peer(connections[j].peer,
				connections[j].nickname, peer),
			    connections[j].established ? "established"
						       : "pending");
	}
}

static void
text_targets(const struct report *report, FILE *out)
{
	const struct ctl_target *row;
	char address[TEXT_CLEAN_MAX];

	REPORT_FOREACH(row, report, CTL_TARGET)
		fprintf(out, "%s\n", text_clean(row->address, address));
}

static void
text_rtt(FILE *out, const char *label, uint32_t samples, uint32_t median,
    uint32_t p99)
{
	if (samples == 0)
		text_line(out, label, "no answers");
	else
		text_line(out, label,
		    "median %u us, 99%% below %u us (%u samples)", median, p99,
		    samples);
}

static void
text_bench(const struct report *report, FILE *out)
{
	const struct ctl_bench_result *row =
	    report->rows[CTL_BENCH_RESULT].data;
	char peer[TEXT_PEER_MAX];
	uint64_t lost;

	if (row == NULL)
		return;
	lost = row->sent > row->received ? row->sent - row->received : 0;
	text_line(out, "Peer", "%s", text_peer(row->peer, row->nickname, peer));
	text_line(out, "Measured",
	    "%u s, frames of %u bytes, at most %u Mbit/s", row->seconds,
	    row->frame, row->mbits);
	text_line(
	    out, "Throughput", "%.1f Mbit/s", (double)row->throughput / 1e6);
	text_line(out, "Lost", "%llu of %llu (%.3f%%)",
	    (unsigned long long)lost, (unsigned long long)row->sent,
	    row->sent == 0 ? 0 : (double)lost * 100 / (double)row->sent);
	text_rtt(out, "RestRoundTrip", row->idle_samples, row->idle_median,
	    row->idle_99);
	text_rtt(out, "LoadRoundTrip", row->load_samples, row->load_median,
	    row->load_99);
}

static void
text_rotation_nodes(const struct report *report, FILE *out)
{
	const struct ctl_rotation_node *row;
	char peer[TEXT_PEER_MAX];

	if (report->rows[CTL_ROTATION_NODE].count > 0)
		fputc('\n', out);
	REPORT_FOREACH(row, report, CTL_ROTATION_NODE)
		fprintf(out, "%s %s\n",
		    text_peer(
			row->peer, report_nickname(report, row->peer), peer),
		    text_node_step(row->step));
}

static void
text_rotation(const struct report *report, FILE *out)
{
	static const char *const steps[CTL_ROTATION_FINISHED] = {
	    "no rotation under way",
	    "staged: the old password is used, the new one accepted, too",
	    "committed: the new password is used, the old one still accepted"};
	static const char *const labels[CTL_ROTATION_FINISHED] = {
	    "", "New", "Old"};
	char clean[TEXT_CLEAN_MAX], age[TEXT_AGE_MAX];
	const struct ctl_rotation *row;

	REPORT_FOREACH(row, report, CTL_ROTATION) {
		uint32_t step =
		    row->step < CTL_ROTATION_FINISHED ? row->step : 0;

		if (row != report->rows[CTL_ROTATION].data)
			fputc('\n', out);
		text_line(out, row->hardened ? "Hardened" : "Password", "%s",
		    text_clean(row->source, clean));
		text_line(out, "Rotation", "%s", steps[step]);
		if (row->other[0] != '\0')
			text_line(out, labels[step], "%s",
			    text_clean(row->other, clean));
		else if (row->held && step != CTL_ROTATION_BEFORE)
			text_line(out, "Warning",
			    "weaved cannot write the password file, so it "
			    "forgets the new password when it ends");
		if (row->expires > 0)
			text_line(out, "FormerSessions", "end in %s",
			    text_age(row->expires, age));
	}
	text_rotation_nodes(report, out);
}

void
output_text(const struct report *report, enum output_view view, FILE *out)
{
	if (view == OUTPUT_REPORT) /* this view exists only as JSON */
		output_json(report, view, out);
	else
		views[view](report, out);
}
