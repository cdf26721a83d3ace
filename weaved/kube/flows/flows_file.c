/*
 * The saved record of flows, as lines of JSON:
 *
 *	{"Version": 1, "Since": TIME, "Ends": N, "Id": N, "Losses": {...}}
 *	[SHOWN, POD]		for each end; see struct end
 *	[CLIENT, SERVER, CLIENT-FURTHER, SERVER-FURTHER, PROTOCOL, PORT, PASSED,
 *	    FIRST, LAST, CLIENT-ADDRESS, SERVER-ADDRESS,
 *	    END-PORT, LAST-PORT, OWN-NODE, LOW, HIGH]	for each flow
 *	{}
 *
 * CLIENT and SERVER count the ends from 0. LOW and HIGH are empty unless the
 * flow has a range of addresses in one zone. Format 4 lacks the fields from
 * "Id" on, and from END-PORT on. It has an end for each address, and Lost and
 * LostAt in place of Losses.
 *
 * A node's text is such a record, followed by further ones with only the flows
 * and losses that have changed since. So the text grows only at its end.
 *
 * The file begins with our first record. Pieces follow, each a line
 * [NODE, ID, HEARD, SIZE, OFFSET] and SIZE bytes, which replace that node's
 * text from OFFSET on. HEARD is when that node last sent a part of its text.
 * Our own NODE is empty. Formats 5 to 7 have no OFFSET.
 *
 * The reader has two modes. flows_load() reads our own file: the first record,
 * and then the records in our own pieces. flows_adopt() merges another node's
 * text into our record, and keeps our "id". load_record() reads one record: the
 * header, the ends and the flows. Losses are applied last, because a later
 * record replaces an earlier one's entry. Each load_ function returns false if
 * its input is damaged.
 */
#include <sys/param.h>

#include <stdlib.h>
#include <string.h>

#include "weaved/kube/flows/flows.h"

#define ENDS_MAX (2 * FLOWS_MAX + FLOWS_ENDED_MAX)
#define TIME_MAX ((json_int_t)1 << 40)
#define CULPRIT_LEN_MAX 1024 /* longest "By" of a loss, bytes */
#define NAMESPACE_LEN_MAX 63 /* longest name that Kubernetes allows, bytes */
#define FLOW_FIELDS_FORMAT_4 11 /* fields in a flow's line */
#define PIECE_FIELDS_FORMAT_7 4 /* fields in a piece's line */

struct loaded_end {
	struct end *end;
	bool single_address; /* format 4 has an end for each address */
	bool our_node; /* replaces OWN-NODE in format 4 */
};

struct reader {
	struct flows *flows;
	const char *text;
	size_t len;
	/* the current time if we adopt another node's record; 0 for our own */
	int64_t now;
	struct loaded_end *ends;
	size_t nends;
	unsigned records; /* number of records read so far */
	json_t *losses; /* for each key, the loss in the latest record */
};

static json_t *next_line(struct reader *);

static void
save_flow(const struct flow *flow, FILE *file)
{
	const bool has_bounds =
	    flow_outside(flow) != DIRECTIONS && flow->is.zone != ZONE_ANY;
	char texts[4][IPADDR_STRLEN];

	fprintf(file,
	    "[%zu,%zu,%d,%d,%d,%d,%d,%lld,%lld,\"%s\",\"%s\",%d,%d,%d,\"%s\",\"%s\"]\n",
	    (size_t)flow->ends[EGRESS]->scratch - 1,
	    (size_t)flow->ends[INGRESS]->scratch - 1, flow->is.further[EGRESS],
	    flow->is.further[INGRESS], flow->is.protocol, flow->port,
	    flow->is.passed, (long long)flow->first, (long long)flow->last,
	    ipaddr_format(flow->last_addrs[EGRESS], texts[0]),
	    ipaddr_format(flow->last_addrs[INGRESS], texts[1]), flow->end_port,
	    flow->last_port, flow->is.own_node,
	    has_bounds ? ipaddr_format(flow->addr_range.low, texts[2]) : "",
	    has_bounds ? ipaddr_format(flow->addr_range.high, texts[3]) : "");
}

/*
 * Returns true if the flow must be written. Ends are written only with their
 * flows, so a changed end counts, too.
 */
static bool
has_delta(const struct flow *flow, enum flow_delta least)
{
	return flow->delta >= least || flow->ends[EGRESS]->changed ||
	    flow->ends[INGRESS]->changed;
}

/*
 * Numbers the ends of the flows that must be written, and returns their count.
 * Sets each end's "scratch" to its number plus 1, or to NULL if it has none.
 */
static size_t
number_ends(struct flows *flows, enum flow_delta least)
{
	struct flow *flow;
	struct end *end;
	uintptr_t n = 0;

	RB_FOREACH(end, end_tree, &flows->ends)
		end->scratch = NULL;
	RB_FOREACH(flow, flow_tree, &flows->all)
		if (has_delta(flow, least))
			flow->ends[EGRESS]->scratch =
			    flow->ends[INGRESS]->scratch = flow;
	RB_FOREACH(end, end_tree, &flows->ends)
		if (end->scratch != NULL)
			end->scratch = (void *)++n;
	return n;
}

static void
save_record(
    struct flows *flows, enum flow_delta least, json_t *losses, FILE *file)
{
	const size_t nends = number_ends(flows, least);
	struct flow *flow;
	struct end *end;

	fprintf(file,
	    "{\"Version\":1,\"Since\":%lld,\"Ends\":%zu,\"Id\":%u,\"Losses\":",
	    (long long)flows->since, nends, flows->id);
	json_dumpf(losses, file, JSON_COMPACT);
	fputs("}\n", file);
	RB_FOREACH(end, end_tree, &flows->ends)
		if (end->scratch != NULL)
			fprintf(file, "[%s,%s]\n", end->shown, end->pod);
	RB_FOREACH(flow, flow_tree, &flows->all)
		if (has_delta(flow, least))
			save_flow(flow, file);
	fputs("{}\n", file);
}

void
flows_save(struct flows *flows, enum flow_delta least, FILE *file)
{
	struct flow *flow;
	struct end *end;

	save_record(flows, least,
	    least == FLOW_SAVED ? flows->losses : flows->new_losses, file);
	RB_FOREACH(flow, flow_tree, &flows->all)
		if (has_delta(flow, least))
			flow->delta = FLOW_SAVED;
	RB_FOREACH(end, end_tree, &flows->ends)
		end->changed = false;
	json_object_clear(flows->new_losses);
}

void
flows_write_piece(const struct flows_piece *piece, FILE *file)
{
	fprintf(file, "[\"%s\",%u,%lld,%zu,%zu]\n", piece->node, piece->id,
	    (long long)piece->last_rx, piece->size, piece->offset);
	fwrite(piece->bytes, 1, piece->size, file);
}

bool
flows_read_piece(const char **text, size_t *len, struct flows_piece *piece)
{
	struct reader reader = {.text = *text, .len = *len};
	json_t *line = next_line(&reader);
	json_int_t id, last_rx, size, offset = 0;
	const char *node;
	const bool no_offset = json_array_size(line) == PIECE_FIELDS_FORMAT_7;
	bool good = json_unpack(line, no_offset ? "[sIII]" : "[sIIII]", &node,
			&id, &last_rx, &size, &offset) == 0;

	good = good && (node[0] == '\0' || node_name_valid(node));
	good = good && last_rx > 0 && last_rx < TIME_MAX;
	good = good && offset >= 0 && size >= 0 && (size_t)size <= reader.len;
	if (good) {
		*piece = (struct flows_piece){"", (uint32_t)id, last_rx,
		    (size_t)offset, (size_t)size, reader.text};
		strlcpy(piece->node, node, sizeof(piece->node));
		*text = reader.text + size;
		*len = reader.len - (size_t)size;
	}
	json_decref(line);
	return good;
}

/* Returns NULL at the end of the text, or if the line is no JSON. */
static json_t *
next_line(struct reader *reader)
{
	const char *line = reader->text;
	const char *end =
	    reader->len == 0 ? NULL : memchr(line, '\n', reader->len);

	if (end == NULL)
		return NULL;
	reader->text = end + 1;
	reader->len -= (size_t)(reader->text - line);
	return json_loadb(line, (size_t)(end - line), 0, NULL);
}

/* Returns true for another node's record, and false for our own file. */
static bool
is_adopting(const struct reader *reader)
{
	return reader->now != 0;
}

/*
 * Returns false if the timestamp is out of range. First clamps one from another
 * node to the current time: that node's clock may be ahead, but its flows must
 * still expire.
 */
static bool
clamp_and_check_time(const struct reader *reader, json_int_t *time)
{
	if (is_adopting(reader))
		*time = MIN(*time, reader->now);
	return *time > 0 && *time < TIME_MAX;
}

static bool
load_losses(struct reader *reader, json_t *losses)
{
	const char *key, *by, *texts[2];
	json_t *loss, *namespaces;
	json_int_t lost, at;

	json_object_foreach(losses, key, loss) {
		if (json_unpack(loss, "{s:I, s:I, s:s, s:o}", "Lost", &lost,
			"At", &at, "By", &by, "Namespaces",
			&namespaces) == -1 ||
		    lost < 0 || !clamp_and_check_time(reader, &at) ||
		    strlen(by) > CULPRIT_LEN_MAX)
			return false;
		for (size_t i = 0; i < 2; i++) {
			texts[i] =
			    json_string_value(json_array_get(namespaces, i));
			if (texts[i] == NULL ||
			    strlen(texts[i]) > NAMESPACE_LEN_MAX)
				texts[i] = "";
		}
		flows_lose(
		    reader->flows, (uint64_t)lost, texts[0], texts[1], by, at);
	}
	return true;
}

static bool
load_header(struct reader *reader, json_t *line, json_int_t *nends)
{
	struct flows *flows = reader->flows;
	json_int_t version, since, lost = 0, lost_at = 0, id = 0;
	json_t *losses = NULL;

	if (json_unpack(line, "{s:I, s:I, s?I, s?I, s:I, s?I, s?o}", "Version",
		&version, "Since", &since, "Lost", &lost, "LostAt", &lost_at,
		"Ends", nends, "Id", &id, "Losses", &losses) == -1)
		return false;
	if (version != 1 || lost < 0 || *nends < 0 || *nends > ENDS_MAX)
		return false;
	if (!clamp_and_check_time(reader, &since) ||
	    (lost > 0 && !clamp_and_check_time(reader, &lost_at)))
		return false;
	if (is_adopting(reader)) {
		flows->since = MIN(flows->since, since);
	} else {
		/* Expire what the writer had expired, to make room. */
		if (reader->records > 0 && since > flows->since)
			flows_expire(flows, since + FLOWS_KEEP_SECONDS);
		flows->since = since;
		flows->id = (uint32_t)id;
	}
	if (losses == NULL)
		flows_lose(flows, (uint64_t)lost, "", "", "", lost_at);
	else
		json_object_update(reader->losses, losses);
	return true;
}

static bool
load_end(struct reader *reader, json_t *line)
{
	json_t *shown = json_array_get(line, 0), *pod = json_array_get(line, 1);
	const char *node = json_string_value(json_object_get(shown, "Node"));
	struct loaded_end *loaded = &reader->ends[reader->nends];

	if (!json_is_string(json_object_get(shown, "Name")) ||
	    !json_is_object(pod))
		return false;
	loaded->our_node = node != NULL &&
	    strcmp(node, intern_string(reader->flows->cluster->node)) == 0;
	loaded->single_address =
	    node == NULL && json_object_get(shown, "Address") != NULL;
	loaded->end = flows_ref_end(reader->flows,
	    loaded->single_address
		? json_pack("{s:s}", "Name", "other addresses")
		: json_incref(shown),
	    json_incref(pod));
	if (loaded->end == NULL)
		return false;
	reader->nends++;
	return true;
}

/*
 * Sets the address range and zone of a flow that has END_ADDRESSES. Without
 * bounds, the range is only the last address if the end was a "single" one, and
 * otherwise all addresses of the family.
 */
static bool
load_addr_range(const struct reader *reader, struct flow *flow, bool single,
    const char *const *bounds)
{
	const struct ipaddr last = flow->last_addrs[flow_outside(flow)];
	struct addr_range *addr_range = &flow->addr_range;

	*addr_range = (struct addr_range){last, last};
	flow->is.zone = zone_of(&reader->flows->zones, last);
	if (bounds[0][0] != '\0')
		return ipaddr_parse(bounds[0], &addr_range->low) &&
		    ipaddr_parse(bounds[1], &addr_range->high) &&
		    addr_range_covers(
			*addr_range, (struct addr_range){last, last});
	if (single)
		return true;
	flow->is.zone = ZONE_ANY;
	*addr_range = (struct addr_range){IPADDR4(1), IPADDR4(UINT32_MAX)};
	if (flow->is.ipv6) {
		addr_range->low = (struct ipaddr){{1}};
		memset(&addr_range->high, UINT8_MAX, sizeof(addr_range->high));
	}
	return true;
}

static bool
load_flow(struct reader *reader, json_t *line)
{
	int end_index[DIRECTIONS], further[DIRECTIONS], protocol, passed,
	    own_node;
	int port, end_port, last_port;
	const char *addrs[DIRECTIONS], *bounds[2] = {"", ""};
	const bool format_4 = json_array_size(line) == FLOW_FIELDS_FORMAT_4;
	/* The flows of our own first record are folded already. */
	const bool fold = is_adopting(reader) || reader->records > 0;
	json_int_t first, last;
	struct flow flow = {0};
	enum direction outside;

	if (json_unpack(line, format_4 ? "[iiiiiiiIIss]" : "[iiiiiiiIIssiiiss]",
		&end_index[EGRESS], &end_index[INGRESS], &further[EGRESS],
		&further[INGRESS], &protocol, &port, &passed, &first, &last,
		&addrs[EGRESS], &addrs[INGRESS], &end_port, &last_port,
		&own_node, &bounds[0], &bounds[1]) == -1 ||
	    !clamp_and_check_time(reader, &first) ||
	    !clamp_and_check_time(reader, &last))
		return false;
	for (enum direction i = 0; i < DIRECTIONS; i++) {
		if ((size_t)end_index[i] >= reader->nends ||
		    !ipaddr_parse(addrs[i], &flow.last_addrs[i]))
			return false;
		flow.ends[i] = reader->ends[end_index[i]].end;
		flow.is.further[i] = further[i] != 0;
	}
	flow.is.protocol = (uint8_t)protocol;
	flow.is.ipv6 = ipaddr_is_ipv6(flow.last_addrs[INGRESS]);
	flow.is.passed = passed != 0;
	if (format_4) {
		own_node = reader->ends[end_index[INGRESS]].our_node;
		end_port = last_port = port;
	}
	flow.is.own_node = own_node != 0;
	flow.port = (uint16_t)port;
	flow.end_port = (uint16_t)end_port;
	flow.last_port = (uint16_t)last_port;
	flow.first = first;
	flow.last = last;
	if (flow.end_port < flow.port)
		return false;
	outside = flow_outside(&flow);
	if (outside != DIRECTIONS &&
	    !load_addr_range(reader, &flow,
		reader->ends[end_index[outside]].single_address, bounds))
		return false;
	if (last >= reader->now - FLOWS_KEEP_SECONDS)
		flows_put(reader->flows, &flow, fold);
	return true;
}

static bool
load_record(struct reader *reader)
{
	json_t *line = next_line(reader);
	json_int_t nends;
	bool good = load_header(reader, line, &nends) &&
	    (reader->ends = calloc((size_t)nends + 1, sizeof(*reader->ends))) !=
		NULL;

	json_decref(line);
	while (good && reader->nends < (size_t)nends) {
		line = next_line(reader);
		good = load_end(reader, line);
		json_decref(line);
	}
	for (bool ended = false; good && !ended;) {
		line = next_line(reader);
		ended = json_is_object(line); /* "{}" ends the record */
		good = ended || load_flow(reader, line);
		json_decref(line);
	}
	while (reader->nends > 0)
		flows_unref_end(
		    reader->flows, reader->ends[--reader->nends].end);
	free(reader->ends);
	reader->ends = NULL;
	reader->records++;
	return good;
}

/*
 * Loads the records that follow each other. A record begins with "{", a piece
 * with "[".
 */
static bool
load_records(struct reader *reader)
{
	bool good = load_record(reader);

	while (good && reader->len > 0 && reader->text[0] == '{')
		good = load_record(reader);
	return good;
}

/*
 * Loads the records at the start of the text and, from our own file, those in
 * our later pieces. Damage in a piece is no error, because a crash can cut or
 * garble the last one.
 */
static bool
load(struct reader *reader)
{
	struct flows_piece piece;
	const char *rest;
	size_t len;
	bool good;

	reader->losses = json_object();
	good = load_records(reader);
	rest = reader->text;
	len = reader->len;
	while (good && !is_adopting(reader) &&
	    flows_read_piece(&rest, &len, &piece)) {
		reader->text = piece.bytes;
		reader->len = piece.size;
		if (piece.node[0] == '\0' && !load_records(reader))
			break;
	}
	good = good && load_losses(reader, reader->losses);
	json_decref(reader->losses);
	return good;
}

bool
flows_load(struct flows *flows, const char *text, size_t len)
{
	return load(&(struct reader){flows, text, len});
}

void
flows_adopt(struct flows *flows, const char *text, size_t len, int64_t now)
{
	/* Count a damaged replica as a loss, so that dry runs warn of it. */
	if (!load(&(struct reader){flows, text, len, now}))
		flows_lose(flows, 1, "", "", "", now);
	flows->changes++;
}
