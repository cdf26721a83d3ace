/* Prints the metrics of connections, of peers, and of the paths to them. */
#include <stdlib.h>
#include <string.h>

#include "common/output/paths.h"
#include "common/output/text.h"
#include "weaved/http/metrics_internal.h"
#include "weaved/http/views.h"

enum path_type {
	TYPE_FASTDP,
	TYPE_SLEEVE,
	TYPE_UNKNOWN,
	PATH_TYPES
};

static const char *const path_types[PATH_TYPES] = {
    "fastdp", "sleeve", "unknown"};

struct peers {
	/* one connection for each peer, sorted by name */
	struct ctl_connection *list;
	size_t count;
	size_t omitted; /* peers beyond METRICS_PEERS_MAX */
};

#define PEER_NUMBER(field, unit) NUMBER_OF(ctl_connection, field, (unit))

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
	prom_label(out, '{', "state", text_state(state));
	prom_label(out, ',', "type", path_types[type]);
	prom_label(out, ',', "encryption", encryption);
	fputc('}', out);
	prom_value(out, count);
}

/*
 * Prints all combinations of labels, so that one without connections is 0
 * instead of missing.
 */
void
metrics_print_connections(const struct report *report, FILE *out)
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
	prom_family(out, "weave_connections", "gauge",
	    "Number of peer-to-peer connections.");
	for (uint32_t s = 0; s < CTL_STATE_MAX; s++)
		for (enum path_type t = 0; t < PATH_TYPES; t++) {
			print_connection_count(out, s, t, "", clear[s][t]);
			print_connection_count(
			    out, s, t, "yes", encrypted[s][t]);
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
 * "peer", which has the peer's ID.
 */
static void
print_peer_info(const struct peers *peers, FILE *out)
{
	char version[16];

	prom_family(out, "weaved_peer_info", "gauge",
	    "Names, address and versions of the peer.");
	for (size_t i = 0; i < peers->count; i++) {
		const struct ctl_connection *row = &peers->list[i];

		snprintf(version, sizeof(version), "%u", row->version);
		fputs("weaved_peer_info", out);
		prom_peer_label(out, '{', "peer", row->peer);
		prom_label(out, ',', "nickname", row->nickname);
		prom_label(out, ',', "address", row->address);
		prom_label(out, ',', "direction", row->outbound ? "out" : "in");
		prom_label(out, ',', "path", path_types[path_type_of(row)]);
		prom_label(out, ',', "protocol", version);
		prom_label(
		    out, ',', "software", row->weaved ? "weaved" : "weave");
		fputs("} 1\n", out);
	}
}

static bool
peer_is_listed(const struct peers *peers, uint64_t peer_id)
{
	const struct ctl_connection key = {.peer = peer_id};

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

	prom_family(out, "weaved_peer_drops_by_reason_total", "counter",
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
		prom_peer_label(out, '{', "peer", rows[i].peer);
		prom_label(out, ',', "reason", rows[i].reason);
		fputc('}', out);
		prom_value(out, (double)count);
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

	prom_family(out, "weaved_paths", "gauge",
	    "Peers by the path that this host's frames take to them.");
	for (enum ctl_path_kind kind = 0; kind < CTL_PATH_KINDS; kind++)
		fprintf(out, "weaved_paths{path=\"%s\"} %zu\n",
		    output_path_word(kind), output_path_count(report, kind));
	prom_family(out, "weaved_peer_path", "gauge",
	    "The path that this host's frames take to the peer.");
	REPORT_FOREACH(path, report, CTL_PATH) {
		if (path->cause == CAUSE_PATH_UNUSED ||
		    path->cause == CAUSE_PATH_PROTOCOL)
			continue;
		if (n++ >= METRICS_PEERS_MAX)
			break;
		fputs("weaved_peer_path", out);
		prom_peer_label(out, '{', "peer", path->peer);
		prom_label(out, ',', "nickname", path->nickname);
		prom_label(out, ',', "path", output_path_word(path->kind));
		fputs("} 1\n", out);
	}
}

void
metrics_print_peers(const struct report *report, FILE *out)
{
	struct peers peers = peers_collect(report);

	print_peer_info(&peers, out);
	for (size_t f = 0; f < COUNT(peer_families); f++) {
		const struct number_family *metric = &peer_families[f];
		/* weaved_peer_up is computed from the state. */
		const bool is_up_metric =
		    metric->offset == offsetof(struct ctl_connection, state);

		prom_family(out, metric->name, metric->type, metric->help);
		for (size_t i = 0; i < peers.count; i++) {
			fputs(metric->name, out);
			prom_peer_label(out, '{', "peer", peers.list[i].peer);
			fputc('}', out);
			prom_value(out,
			    is_up_metric
				? peers.list[i].state == CTL_ESTABLISHED
				: prom_number_of(&peers.list[i], metric));
		}
	}
	print_peer_drops(report, &peers, out);
	print_paths(report, out);
	prom_single(out, "weaved_omitted_peers", "gauge",
	    "Peers without metrics of their own, because there are too many "
	    "peers.",
	    (double)peers.omitted);
	free(peers.list);
}
