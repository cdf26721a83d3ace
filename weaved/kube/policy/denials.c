#include <sys/param.h>

#include <netinet/in.h>
#include <sodium.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "common/sort.h"
#include "weaved/kube/policy/denials_internal.h"

#define RECORDS_MAX 4096
/* If the table is full, a client with this many replaces one of its own. */
#define CLIENT_QUOTA 256
/* A record is listed this long after its last packet, like a flow. */
#define KEEP_MS (INT64_C(8) * 86400000)
/*
 * A connection that is idle for this long counts as a new one, because the
 * kernel's entry may have expired. Two seconds allow for rounded times.
 */
#define PAUSE_MS (INT64_C(1000) * (POLICY_DENIED_SECONDS - 2))
/* The rate limit of the log: lines in a period, and lines for one client. */
#define PERIOD_MS 10000
#define LINES_MAX 100
#define CLIENT_LINES_MAX 20

static struct denial records[RECORDS_MAX];
static size_t nrecords;
/* Each denial since then has a record, unless it has expired. */
static int64_t complete_since;
/* A hash of the nodes' names at that time, or 0 if they are unknown. */
static uint32_t nodes_hash;
static bool changed; /* since denials_clear_changed() */
static denials_listener *on_refusal; /* or NULL */

/* The current period of the log's rate limit. */
static struct {
	uint64_t since;
	size_t lines, omitted;
	uint64_t excess; /* packets that the kernel has only summed up */
} period;

static struct ctl_denial_count counters[CTL_DENIAL_COUNTS_MAX];
static uint64_t
    counter_updated[CTL_DENIAL_COUNTS_MAX]; /* 0 for an unused row */

void
denials_set_listener(denials_listener *listener)
{
	on_refusal = listener;
}

static bool
is_same_connection(const struct policy_denied *a, const struct policy_denied *b)
{
	return a->port == b->port && a->protocol == b->protocol &&
	    ipaddr_compare(a->server, b->server) == 0 &&
	    ipaddr_compare(a->client, b->client) == 0;
}

/* Returns the newest record of the connection, or NULL. */
static struct denial *
record_find(const struct policy_denied *denied)
{
	struct denial *newest = NULL;

	for (struct denial *record = records; record < records + nrecords;
	    record++)
		if (is_same_connection(&record->denied, denied) &&
		    (newest == NULL || record->last > newest->last))
			newest = record;
	return newest;
}

/* Empties a record for reuse, and returns it. */
static struct denial *
record_reset(struct denial *record)
{
	complete_since = MAX(complete_since, record->last);
	free(record->evaluation);
	*record = (struct denial){0};
	return record;
}

/*
 * Returns an empty record. Reuses an expired one if there is any; in a full
 * table, the oldest one. See CLIENT_QUOTA.
 */
static struct denial *
record_alloc(struct ipaddr client, int64_t now)
{
	struct denial *oldest = records, *client_oldest = records;
	size_t nclient = 0;

	for (struct denial *record = records; record < records + nrecords;
	    record++) {
		if (record->last < oldest->last)
			oldest = record;
		if (ipaddr_compare(record->denied.client, client) != 0)
			continue;
		if (nclient == 0 || record->last < client_oldest->last)
			client_oldest = record;
		nclient++;
	}
	if (nrecords > 0 && oldest->last + KEEP_MS < now)
		return record_reset(oldest);
	if (nrecords < RECORDS_MAX)
		return &records[nrecords++];
	/* Spare a recent record, because the kernel would report it again. */
	if (nclient >= CLIENT_QUOTA && client_oldest->last + PAUSE_MS < now)
		return record_reset(client_oldest);
	return record_reset(oldest);
}

/*
 * Adds packets to the counter of the pod's namespace. If all counters are in
 * use, a new namespace replaces the one whose last denial is the oldest.
 */
static void
count_namespace(const char *pod, bool ingress, uint64_t packets, uint64_t now)
{
	struct ctl_denial_count new_counter = {0};
	size_t at, oldest = 0;

	if (strchr(pod, '/') == NULL)
		return;
	snprintf(new_counter.namespace, sizeof(new_counter.namespace), "%.*s",
	    (int)strcspn(pod, "/"), pod);
	for (at = 0; at < CTL_DENIAL_COUNTS_MAX &&
	    strcmp(counters[at].namespace, new_counter.namespace) != 0;
	    at++)
		if (counter_updated[at] < counter_updated[oldest])
			oldest = at;
	if (at == CTL_DENIAL_COUNTS_MAX) {
		at = oldest;
		counters[at] = new_counter;
	}
	counters[at].packets[ingress] += packets;
	counter_updated[at] = now;
}

__attribute__((format(printf, 2, 3))) static void
append(char line[LOG_LINE_MAX], const char *format, ...)
{
	const size_t len = strlen(line);
	va_list ap;

	va_start(ap, format);
	vsnprintf(line + len, LOG_LINE_MAX - len, format, ap);
	va_end(ap);
}

/* Appends the rule or policy that the row names as refusing, if any. */
static void
append_refuser(char by[LOG_LINE_MAX], const struct denial_row *row)
{
	const char *lead = by[0] == '\0' ? " by" : " and";
	const char *direction = row->position ? "ingress" : "egress";

	if (row->type == CTL_DECIDER && row->decider.action == CTL_DENY) {
		append(by, "%s %s rule %u", lead, direction, row->decider.rule);
		if (row->decider.name[0] != '\0')
			append(by, " (%s)", row->decider.name);
		append(by, " of the cluster policy %s", row->decider.policy);
	} else if (row->type == CTL_POLICY_NOTE &&
	    row->note.kind == CTL_NOTE_ISOLATED)
		append(
		    by, "%s the %s policy %s", lead, direction, row->note.text);
}

const char *
denials_protocol_name(unsigned protocol)
{
	if (protocol == IPPROTO_TCP)
		return "tcp";
	return protocol == IPPROTO_UDP ? "udp" : "sctp";
}

static void
log_record(const struct denial *record)
{
	const struct evaluation *evaluation = record->evaluation;
	const struct ctl_denial *denial = &evaluation->denial;
	const bool server_is_pod = strchr(denial->server, '/') != NULL;
	const char *server = denial->server, *cause = NULL;
	char by[LOG_LINE_MAX] = "", addr[IPADDR_STRLEN];

	for (const struct denial_row *row = evaluation->rows;
	    row < evaluation->rows + evaluation->n; row++) {
		append_refuser(by, row);
		if (row->type != CTL_POLICY_NOTE)
			continue;
		if (row->note.kind == CTL_NOTE_DNS)
			cause = row->note.text;
		else if (row->note.kind == CTL_NOTE_NAME && !server_is_pod)
			server = row->note.text;
	}
	if (cause != NULL)
		append(by, ": %s", cause);
	log_info("refused %s to %s (%s) port %u/%s%s", denial->client, server,
	    ipaddr_format(record->denied.server, addr), denial->port,
	    denials_protocol_name(denial->protocol), by);
}

static void
end_period(uint64_t now)
{
	if (now < period.since + PERIOD_MS)
		return;
	if (period.omitted > 0)
		log_info(
		    "refused %zu more connections; see weavectl policy denied",
		    period.omitted);
	if (period.excess > 0)
		log_info(
		    "refused %llu more packets, of too many different connections to list them",
		    (unsigned long long)period.excess);
	period.since = now;
	period.lines = period.omitted = period.excess = 0;
}

void
denials_tick(const struct cluster *cluster, uint64_t now)
{
	end_period(now);
	for (size_t i = 0; i < CTL_DENIAL_COUNTS_MAX; i++)
		if (namespace_find(cluster, counters[i].namespace) == NULL) {
			counters[i] = (struct ctl_denial_count){0};
			counter_updated[i] = 0;
		}
}

/* The order of the nodes does not matter. The result is never 0. */
static uint32_t
hash_nodes(const struct cluster *cluster)
{
	static const uint8_t key[crypto_shorthash_KEYBYTES];
	uint8_t hash[crypto_shorthash_BYTES];
	uint32_t sum = 0, part;

	for (size_t i = 0; i < cluster->nnode_addrs; i++) {
		const char *name = intern_string(cluster->node_addrs[i].node);

		crypto_shorthash(
		    hash, (const uint8_t *)name, strlen(name), key);
		memcpy(&part, hash, sizeof(part));
		sum += part;
	}
	return MAX(sum, 1);
}

/*
 * The hash is saved, so this also notices a node that was deleted while no
 * daemon ran. It cannot tell that from a new node, but the period of a new node
 * begins now anyway.
 */
void
denials_check_nodes(const struct cluster *cluster, uint64_t now)
{
	const uint32_t hash = hash_nodes(cluster);

	if (cluster->nodes == NULL || hash == nodes_hash)
		return;
	nodes_hash = hash;
	complete_since = MAX(complete_since, (int64_t)now);
	changed = true;
}

/* Counts a line of the log. Returns false if a rate limit forbids it. */
static bool
charge_log_line(struct ipaddr client, uint64_t now)
{
	size_t client_lines = 0;

	end_period(now);
	for (size_t i = 0; i < nrecords && period.lines < LINES_MAX; i++)
		if (records[i].logged >= period.since &&
		    ipaddr_compare(records[i].denied.client, client) == 0)
			client_lines++;
	if (period.lines == LINES_MAX || client_lines >= CLIENT_LINES_MAX) {
		period.omitted++;
		return false;
	}
	period.lines++;
	return true;
}

/*
 * Returns false for the kernel's summary entries and for allowed connections.
 */
static bool
is_listed(const struct denial *record)
{
	return record->denied.protocol != 0 &&
	    record->evaluation->denial.refused_by != 0;
}

/*
 * Returns the packets since the last report. The kernel's counter restarts when
 * netcfg replaces the table.
 */
static uint64_t
new_packets(const struct denial *record, const struct policy_denied *denied)
{
	if (denied->table != record->denied.table ||
	    denied->packets < record->denied.packets)
		return denied->packets;
	return denied->packets - record->denied.packets;
}

static bool
has_same_ends(const struct denial *record, const struct ctl_denial *denial)
{
	return strcmp(record->evaluation->denial.client, denial->client) == 0 &&
	    strcmp(record->evaluation->denial.server, denial->server) == 0;
}

/* Returns NULL if there is no memory. */
static struct evaluation *
copy_evaluation(const struct evaluation *evaluation)
{
	const size_t size = offsetof(struct evaluation, rows) +
	    evaluation->n * sizeof(struct denial_row);
	struct evaluation *copy = malloc(size);

	return copy != NULL ? memcpy(copy, evaluation, size) : NULL;
}

/*
 * Replaces the record's evaluation by "copy", but keeps its count of packets.
 */
static void
set_evaluation(struct denial *record, struct evaluation *copy)
{
	copy->denial.packets =
	    record->evaluation != NULL ? record->evaluation->denial.packets : 0;
	free(record->evaluation);
	record->evaluation = copy;
}

/*
 * Counts refused packets, for the namespace of the side that refused them, and
 * logs a new connection.
 */
static void
add_packets(struct denial *record, uint64_t packets, bool is_new, uint64_t now)
{
	struct ctl_denial *denial = &record->evaluation->denial;

	denial->packets += packets;
	if (denial->refused_by & CTL_DENIED_BY_EGRESS)
		count_namespace(denial->client, false, packets, now);
	else
		count_namespace(denial->server, true, packets, now);
	if (record->denied.protocol == 0) {
		period.excess += packets;
		complete_since = MAX(complete_since, record->last);
	} else if (is_new && charge_log_line(record->denied.client, now)) {
		record->logged = now;
		log_record(record);
	}
}

/*
 * Updates the connection's record, or makes one. A report "continues" the
 * record if it follows within PAUSE_MS; only its additional packets then count.
 *
 * The connection is evaluated again each time. But if it continues a refused
 * one and the policies now allow it, the earlier evaluation stands. Nor does an
 * allowed connection replace the record of an older denial. If other
 * pods now have its addresses, it gets a second record. It is logged when it is
 * first refused, after a pause, and for other pods.
 */
uint64_t
denials_take(const struct cluster *cluster, const struct policy_denied *denied,
    uint64_t now)
{
	const int64_t at = (int64_t)now - INT64_C(1000) * denied->ago;
	struct denial *const known = record_find(denied), *record = known;
	const bool continues = known != NULL && at < known->last + PAUSE_MS;
	const bool was_refused =
	    continues && known->evaluation->denial.refused_by != 0;
	const uint64_t packets =
	    continues ? new_packets(known, denied) : denied->packets;
	struct evaluation evaluation, *copy;
	bool other_pods = false;

	if (packets == 0)
		return 0;
	evaluation.n = 0;
	explain_denial(cluster, denied, now, evaluation_add, &evaluation);
	if (evaluation.denial.refused_by == 0 && !continues && known != NULL &&
	    is_listed(known))
		return 0;
	if (!was_refused || evaluation.denial.refused_by != 0) {
		if ((copy = copy_evaluation(&evaluation)) == NULL)
			return 0;
		other_pods =
		    known != NULL && !has_same_ends(known, &evaluation.denial);
		/* record_find() must prefer the new record from now on. */
		if (other_pods)
			known->last = MIN(known->last, at - 1);
		if (known == NULL || other_pods) {
			record = record_alloc(denied->client, (int64_t)now);
			record->last = at;
		}
		set_evaluation(record, copy);
	}
	record->denied = *denied;
	record->last = MAX(record->last, at);
	record->changed_at = now;
	if (record->evaluation->denial.refused_by == 0)
		return 0;
	changed = true;
	add_packets(record, packets, !was_refused || other_pods, now);
	if (on_refusal != NULL && denied->protocol != 0 &&
	    evaluation.denial.refused_by != 0) {
		struct policy_denied added = *denied;

		added.packets = packets;
		on_refusal(cluster, &added, &evaluation, at);
	}
	return denied->protocol == 0 || !was_refused || other_pods ? packets
								   : 0;
}

static int
newest_first(const void *a, const void *b)
{
	const struct denial *x = a, *y = b;

	return (x->last < y->last) - (x->last > y->last);
}

/* "position" is that of the client; the server has the next one. */
static void
send_record(const struct denial *record, uint32_t position, int64_t now,
    explain_row *send, void *arg)
{
	struct evaluation *evaluation = record->evaluation;

	evaluation->denial.ago = (uint32_t)((now - record->last) / 1000);
	send(arg, CTL_DENIAL, &evaluation->denial, sizeof(evaluation->denial));
	for (size_t i = 0; i < evaluation->n; i++) {
		struct denial_row row = evaluation->rows[i];

		row.position += position;
		send(arg, row.type, &row.position, row.len);
	}
}

void
denials_list(uint64_t now, size_t rows, explain_row *send, void *arg)
{
	const int64_t oldest = (int64_t)now - KEEP_MS;
	int64_t since = MAX(complete_since, oldest);
	struct ctl_denied_period covered;
	uint32_t position = 0;

	sort_array(records, nrecords, sizeof(*records), newest_first);
	for (const struct denial *record = records;
	    record < records + nrecords && record->last >= oldest; record++) {
		if (!is_listed(record))
			continue;
		if (rows <= record->evaluation->n) {
			since = MAX(since, record->last);
			break;
		}
		rows -= 1 + record->evaluation->n;
		send_record(record, position, (int64_t)now, send, arg);
		position += 2;
	}
	covered.seconds = (uint32_t)(((int64_t)now - since) / 1000);
	send(arg, CTL_DENIED_PERIOD, &covered, sizeof(covered));
}

void
denials_print(uint64_t since, struct moment moment, FILE *out)
{
	denials_file_print_since(complete_since, nodes_hash, moment, out);
	for (const struct denial *record = records; record < records + nrecords;
	    record++)
		if (record->changed_at >= since && is_listed(record))
			denials_file_print(record, moment, out);
}

/* Stores a saved record, in the place of an earlier one with the same ends. */
static void
restore(const struct denial *saved, int64_t now)
{
	struct denial *record = record_find(&saved->denied);
	struct evaluation *copy = copy_evaluation(saved->evaluation);

	if (copy == NULL)
		return;
	/* The same pods can have an older record, with others in between. */
	if (record == NULL || !has_same_ends(record, &copy->denial) ||
	    record->last > saved->last + 1000)
		record = record_alloc(saved->denied.client, now);
	free(record->evaluation);
	*record = *saved;
	record->evaluation = copy;
}

void
denials_parse(const char *text, size_t len, struct moment moment)
{
	struct evaluation evaluation;
	struct denial saved = {.evaluation = &evaluation};
	bool has_since = false;
	const char *end;
	int64_t since;

	complete_since = INT64_MIN;
	while (len > 0 && (end = memchr(text, '\n', len)) != NULL) {
		json_t *line = json_loadb(text, (size_t)(end - text), 0, NULL);

		if (denials_file_parse_since(
			line, moment, &since, &nodes_hash)) {
			complete_since = MAX(complete_since, since);
			has_since = true;
		} else if (denials_file_parse(line, moment, &saved))
			restore(&saved, (int64_t)moment.now);
		else
			complete_since = (int64_t)moment.now;
		json_decref(line);
		len -= (size_t)(end + 1 - text);
		text = end + 1;
	}
	if (has_since)
		return;
	complete_since = (int64_t)moment.now;
	changed = true;
}

bool
denials_clear_changed(void)
{
	const bool had_changed = changed;

	changed = false;
	return had_changed;
}

void
denials_get_counters(struct ctl_denial_count counts[CTL_DENIAL_COUNTS_MAX])
{
	memcpy(counts, counters, sizeof(counters));
}
