#include <sys/param.h>

#include <netinet/in.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "common/sort.h"
#include "weaved/kube/policy/refusals.h"

#define RECORDS_MAX 4096
/* If the table is full, a client with this many replaces one of its own. */
#define OWN_MAX 256
#define ROWS_MAX 16
#define KEPT_MS 600000
/* The kernel forgets a connection after this pause; its times are rounded. */
#define PAUSE_MS (UINT64_C(1000) * (POLICY_DENIED_SECONDS - 2))
/* The rate limit of the log: lines in a period, and lines for one client. */
#define PERIOD_MS 10000
#define LINES_MAX 100
#define OWN_LINES_MAX 20

/* A row that follows a CTL_DENIAL. Each kind begins with its position. */
struct row {
	uint32_t type, len;
	union {
		uint32_t position;
		struct ctl_policy_address address;
		struct ctl_decider decider;
		struct ctl_policy_note note;
	};
};

struct evaluation {
	struct ctl_denial denial;
	size_t n;
	struct row rows[ROWS_MAX]; /* allocated only up to "n" */
};

static struct record {
	struct policy_denied denied; /* as last reported */
	uint64_t last, logged; /* times of the last packet and line */
	struct evaluation *evaluated;
} records[RECORDS_MAX];
static size_t nrecords;

static struct {
	uint64_t since;
	size_t lines, omitted;
	uint64_t excess; /* packets that the kernel has only summed up */
} period;

static struct ctl_refused counted[CTL_REFUSED_MAX];
static uint64_t counted_at[CTL_REFUSED_MAX]; /* 0 for an unused row */

static explain_row keep_row;
static struct record *find(const struct policy_denied *);
static struct record *make_room(struct ipaddr, uint64_t);
static void count(const char *, bool, uint64_t, uint64_t);
static bool is_listed(const struct record *);
static void append(char[LOG_LINE_MAX], const char *, ...)
    __attribute__((format(printf, 2, 3)));
static void log_record(const struct record *);
static int newest_first(const void *, const void *);
static void end_period(uint64_t);
static bool may_log(struct ipaddr, uint64_t);
static uint64_t new_packets(
    const struct record *, const struct policy_denied *);
static bool has_same_pods(const struct record *, const struct ctl_denial *);
static struct evaluation *copy_evaluation(const struct evaluation *);
static void set_evaluation(struct record *, struct evaluation *);
static void add_packets(struct record *, uint64_t, bool, uint64_t);

static void
keep_row(void *arg, uint32_t type, const void *data, size_t len)
{
	struct evaluation *evaluated = arg;
	struct row *row = &evaluated->rows[evaluated->n];

	if (type == CTL_DENIAL)
		memcpy(&evaluated->denial, data, len);
	else if (evaluated->n < ROWS_MAX) {
		*row = (struct row){type, (uint32_t)len};
		memcpy((char *)row + offsetof(struct row, position), data, len);
		evaluated->n++;
	}
}

/* Returns the newest record of the connection, or NULL. */
static struct record *
find(const struct policy_denied *denied)
{
	struct record *newest = NULL;

	for (struct record *it = records; it < records + nrecords; it++)
		if (it->denied.port == denied->port &&
		    it->denied.protocol == denied->protocol &&
		    ipaddr_compare(it->denied.server, denied->server) == 0 &&
		    ipaddr_compare(it->denied.client, denied->client) == 0 &&
		    (newest == NULL || it->last > newest->last))
			newest = it;
	return newest;
}

/* Returns an empty record. */
static struct record *
make_room(struct ipaddr client, uint64_t now)
{
	struct record *oldest = records, *own = records;
	size_t n = 0;

	for (struct record *it = records; it < records + nrecords; it++) {
		if (it->last < oldest->last)
			oldest = it;
		if (ipaddr_compare(it->denied.client, client) == 0 &&
		    (n++ == 0 || it->last < own->last))
			own = it;
	}
	if (nrecords == 0 || oldest->last + KEPT_MS >= now) {
		if (nrecords < RECORDS_MAX)
			return &records[nrecords++];
		/* The kernel would report a recent connection again. */
		if (n >= OWN_MAX && own->last + PAUSE_MS < now)
			oldest = own;
	}
	free(oldest->evaluated);
	*oldest = (struct record){0};
	return oldest;
}

/* A new namespace replaces the one whose last refusal is the oldest. */
static void
count(const char *pod, bool ingress, uint64_t packets, uint64_t now)
{
	struct ctl_refused fresh = {0};
	size_t at, oldest = 0;

	if (strchr(pod, '/') == NULL)
		return;
	snprintf(fresh.namespace, sizeof(fresh.namespace), "%.*s",
	    (int)strcspn(pod, "/"), pod);
	for (at = 0; at < CTL_REFUSED_MAX &&
	    strcmp(counted[at].namespace, fresh.namespace) != 0;
	    at++)
		if (counted_at[at] < counted_at[oldest])
			oldest = at;
	if (at == CTL_REFUSED_MAX)
		counted[at = oldest] = fresh;
	counted[at].packets[ingress] += packets;
	counted_at[at] = now;
}

static void
append(char line[LOG_LINE_MAX], const char *format, ...)
{
	const size_t len = strlen(line);
	va_list ap;

	va_start(ap, format);
	vsnprintf(line + len, LOG_LINE_MAX - len, format, ap);
	va_end(ap);
}

static void
log_record(const struct record *record)
{
	const struct evaluation *evaluated = record->evaluated;
	const struct ctl_denial *denial = &evaluated->denial;
	const char *server = denial->server, *cause = NULL;
	char by[LOG_LINE_MAX] = "", addr[IPADDR_STRLEN];

	for (const struct row *row = evaluated->rows;
	    row < evaluated->rows + evaluated->n; row++) {
		const char *lead = by[0] == '\0' ? " by" : " and";
		const char *way = row->position ? "ingress" : "egress";

		if (row->type == CTL_DECIDER &&
		    row->decider.action == CTL_DENY) {
			append(
			    by, "%s %s rule %u", lead, way, row->decider.rule);
			if (row->decider.name[0] != '\0')
				append(by, " (%s)", row->decider.name);
			append(by, " of the cluster policy %s",
			    row->decider.policy);
		} else if (row->type != CTL_POLICY_NOTE)
			continue;
		else if (row->note.kind == CTL_NOTE_ISOLATED)
			append(by, "%s the %s policy %s", lead, way,
			    row->note.text);
		else if (row->note.kind == CTL_NOTE_DNS)
			cause = row->note.text;
		else if (strchr(denial->server, '/') == NULL)
			server = row->note.text;
	}
	if (cause != NULL)
		append(by, ": %s", cause);
	log_info("refused %s to %s (%s) port %u/%s%s", denial->client, server,
	    ipaddr_format(record->denied.server, addr), denial->port,
	    denial->protocol == IPPROTO_TCP       ? "tcp"
		: denial->protocol == IPPROTO_UDP ? "udp"
						  : "sctp",
	    by);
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
refusals_tick(const struct cluster *cluster, uint64_t now)
{
	end_period(now);
	for (size_t i = 0; i < CTL_REFUSED_MAX; i++)
		if (namespace_find(cluster, counted[i].namespace) == NULL) {
			counted[i] = (struct ctl_refused){0};
			counted_at[i] = 0;
		}
}

static bool
may_log(struct ipaddr client, uint64_t now)
{
	size_t own = 0;

	end_period(now);
	for (size_t i = 0; i < nrecords && period.lines < LINES_MAX; i++)
		own += records[i].logged >= period.since &&
		    ipaddr_compare(records[i].denied.client, client) == 0;
	if (period.lines == LINES_MAX || own >= OWN_LINES_MAX) {
		period.omitted++;
		return false;
	}
	period.lines++;
	return true;
}

static bool
is_listed(const struct record *record)
{
	return record->denied.protocol != 0 &&
	    record->evaluated->denial.refused_by != 0;
}

/* The kernel's counter begins anew with a new table. */
static uint64_t
new_packets(const struct record *record, const struct policy_denied *denied)
{
	if (denied->table != record->denied.table ||
	    denied->packets < record->denied.packets)
		return denied->packets;
	return denied->packets - record->denied.packets;
}

static bool
has_same_pods(const struct record *record, const struct ctl_denial *denial)
{
	return strcmp(record->evaluated->denial.client, denial->client) == 0 &&
	    strcmp(record->evaluated->denial.server, denial->server) == 0;
}

/* Returns NULL if there is no memory. */
static struct evaluation *
copy_evaluation(const struct evaluation *evaluated)
{
	const size_t size = offsetof(struct evaluation, rows) +
	    evaluated->n * sizeof(struct row);
	struct evaluation *copy = malloc(size);

	return copy != NULL ? memcpy(copy, evaluated, size) : NULL;
}

/* The record takes "copy", and keeps its count of packets. */
static void
set_evaluation(struct record *record, struct evaluation *copy)
{
	copy->denial.packets =
	    record->evaluated != NULL ? record->evaluated->denial.packets : 0;
	free(record->evaluated);
	record->evaluated = copy;
}

static void
add_packets(struct record *record, uint64_t packets, bool is_new, uint64_t now)
{
	struct ctl_denial *denial = &record->evaluated->denial;

	denial->packets += packets;
	if (denial->refused_by & CTL_REFUSED_BY_EGRESS)
		count(denial->client, false, packets, now);
	else
		count(denial->server, true, packets, now);
	if (record->denied.protocol == 0)
		period.excess += packets;
	else if (is_new && may_log(record->denied.client, now)) {
		record->logged = now;
		log_record(record);
	}
}

/*
 * If the policies do not refuse the connection any more, its earlier evaluation
 * stands. A connection gets another line after a pause, or with another pod.
 */
void
refusals_take(const struct cluster *cluster, const struct policy_denied *denied,
    uint64_t now)
{
	const uint64_t at = now - MIN(now, UINT64_C(1000) * denied->ago);
	struct record *const known = find(denied), *record = known;
	const bool goes_on = known != NULL && at < known->last + PAUSE_MS;
	const bool was_refused =
	    goes_on && known->evaluated->denial.refused_by != 0;
	const uint64_t packets =
	    goes_on ? new_packets(known, denied) : denied->packets;
	struct evaluation evaluated, *copy;
	bool other_pods = false;

	if (packets == 0)
		return;
	evaluated.n = 0;
	explain_denial(cluster, denied, now, keep_row, &evaluated);
	if (!was_refused || evaluated.denial.refused_by != 0) {
		if ((copy = copy_evaluation(&evaluated)) == NULL)
			return;
		other_pods =
		    known != NULL && !has_same_pods(known, &evaluated.denial);
		if (other_pods)
			known->last = MIN(known->last, at - 1);
		if (known == NULL || other_pods)
			record = make_room(denied->client, now);
		set_evaluation(record, copy);
	}
	record->denied = *denied;
	record->last = MAX(record->last, at);
	if (record->evaluated->denial.refused_by != 0)
		add_packets(record, packets, !was_refused || other_pods, now);
}

static int
newest_first(const void *a, const void *b)
{
	const struct record *x = a, *y = b;

	return (x->last < y->last) - (x->last > y->last);
}

void
refusals_list(uint64_t now, explain_row *send, void *arg)
{
	uint32_t position = 0;

	sort_array(records, nrecords, sizeof(*records), newest_first);
	for (const struct record *it = records; it < records + nrecords; it++) {
		struct evaluation *evaluated = it->evaluated;

		if (it->last + KEPT_MS < now || !is_listed(it))
			continue;
		evaluated->denial.ago = (uint32_t)((now - it->last) / 1000);
		send(arg, CTL_DENIAL, &evaluated->denial,
		    sizeof(evaluated->denial));
		for (size_t i = 0; i < evaluated->n; i++) {
			struct row row = evaluated->rows[i];

			row.position += position;
			send(arg, row.type, &row.position, row.len);
		}
		position += 2;
	}
}

void
refusals_count(struct ctl_refused counts[CTL_REFUSED_MAX])
{
	memcpy(counts, counted, sizeof(counted));
}
