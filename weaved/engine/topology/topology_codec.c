/* Topology records in the format of Weave Net's gossip. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "common/sort.h"
#include "weaved/engine/topology/topology.h"

static const struct gob_field peer_fields[] = {
    {"NameByte", &gob_bytes, GOB_AT(topology_record, peer_id)},
    {"NickName", &gob_string, GOB_AT(topology_record, nickname)},
    {"UID", &gob_uint, GOB_AT(topology_record, uid)},
    {"Version", &gob_uint, GOB_AT(topology_record, version)},
    {"ShortID", &gob_uint, GOB_AT(topology_record, short_id), UINT16_MAX,
	"short id out of range"},
    {"HasShortID", &gob_bool, GOB_AT(topology_record, has_short_id)}};
static const struct gob_field conn_fields[] = {
    {"NameByte", &gob_bytes, GOB_AT(topology_conn, peer)},
    {"RemoteTCPAddr", &gob_string, GOB_AT(topology_conn, addr)},
    {"Outbound", &gob_bool, GOB_AT(topology_conn, outbound)},
    {"Established", &gob_bool, GOB_AT(topology_conn, established)}};

#define NFIELDS(f) (sizeof(f) / sizeof((f)[0]))

static const struct gob_schema peer_schema = {.kind = GOB_STRUCT,
    .name = "peerSummary",
    .fields = peer_fields,
    .nfields = NFIELDS(peer_fields)};
static const struct gob_schema conn_schema = {.kind = GOB_STRUCT,
    .name = "connectionSummary",
    .fields = conn_fields,
    .nfields = NFIELDS(conn_fields)};
static const struct gob_schema conns_schema = {
    .kind = GOB_SLICE, .elem = &conn_schema};

/* The records of a payload that is being read. */
struct reading {
	struct gob_decoder dec;
	struct topology_record *records;
	size_t count;
	size_t nconns; /* number of connections in all records */
};

static void conns_sort_unique(struct topology_record *);

/*
 * Leaves out all connections of the peer if there are more than we can keep. We
 * do not treat this as an error, because an error would end the connection to
 * the neighbour that sent us the record. Perhaps that neighbour only passed on
 * what the peer says of itself.
 */
static void
decode_conns(struct reading *reading, const struct gob_ref *ref,
    struct topology_record *record)
{
	struct gob_decoder *dec = &reading->dec;
	struct gob_ref elem = gob_elem_ref(dec, ref);
	uint64_t count;

	if (!gob_decode_count(dec, &count) || count == 0)
		return;
	if (count > TOPOLOGY_CONNS_MAX ||
	    reading->nconns + count > TOPOLOGY_EDGES_MAX) {
		record->left_out = true;
		return;
	}
	reading->nconns += count;
	record->conns = calloc(count, sizeof(*record->conns));
	if (record->conns == NULL) {
		gob_decode_refuse(dec, "out of memory");
		return;
	}
	for (; count > 0; count--)
		if (!gob_decode_object(
			dec, &elem, &record->conns[record->nconns++]))
			return;
	conns_sort_unique(record);
}

static int
conn_compare(const void *a, const void *b)
{
	const struct topology_conn *x = a, *y = b;

	return x->peer < y->peer ? -1 : x->peer > y->peer;
}

/*
 * Sorts the connections by peer and keeps one for each peer. Connections
 * without a peer's ID are dropped and their memory is freed, because a
 * message can hold very many of them, at one byte each.
 */
static void
conns_sort_unique(struct topology_record *record)
{
	struct topology_conn *conns = record->conns;
	size_t n = 0;

	sort_array(conns, record->nconns, sizeof(*conns), conn_compare);
	for (size_t i = 0; i < record->nconns; i++)
		if (conns[i].peer != PEER_ID_UNKNOWN &&
		    (n == 0 || conns[n - 1].peer != conns[i].peer))
			conns[n++] = conns[i];
	if (n < record->nconns && n > 0 &&
	    (conns = reallocarray(conns, n, sizeof(*conns))) != NULL)
		record->conns = conns;
	if (n == 0) {
		free(record->conns);
		record->conns = NULL;
	}
	record->nconns = n;
}

static struct topology_record *
record_new(struct reading *reading)
{
	struct topology_record *record = ARRAY_APPEND(
	    reading->records, reading->count, TOPOLOGY_RECORDS_MAX);

	if (record == NULL && reading->count < TOPOLOGY_RECORDS_MAX)
		gob_decode_refuse(&reading->dec, "out of memory");
	return record;
}

/*
 * Decodes all peers. Drops the last one if its list of connections is missing
 * (protocol-weave.md 5.5).
 */
static void
decode_all(struct reading *reading)
{
	struct gob_decoder *dec = &reading->dec;
	struct topology_record *record;
	struct gob_ref ref;

	while (gob_decode_next(dec, &peer_schema, &ref) == 1) {
		if ((record = record_new(reading)) == NULL)
			return;
		if (!gob_decode_object(dec, &ref, record))
			return;
		if (gob_decode_next(dec, &conns_schema, &ref) != 1) {
			reading->count--;
			return;
		}
		decode_conns(reading, &ref, record);
		if (dec->error != NULL)
			return;
	}
}

bool
topology_decode(const uint8_t *data, size_t len,
    struct topology_record **records, size_t *count, char *cause, size_t size)
{
	struct reading reading;

	*records = NULL;
	*count = 0;
	if (len > TOPOLOGY_RECEIVE_MAX) {
		snprintf(
		    cause, size, "topology update too long (%zu bytes)", len);
		return false;
	}
	reading.records = NULL;
	reading.count = reading.nconns = 0;
	gob_decode_init(&reading.dec, data, len);
	decode_all(&reading);
	if (reading.dec.error != NULL) {
		snprintf(
		    cause, size, "bad topology gossip: %s", reading.dec.error);
		topology_records_free(reading.records, reading.count);
		return false;
	}
	*records = reading.records;
	*count = reading.count;
	return true;
}

void
topology_records_free(struct topology_record *records, size_t count)
{
	for (size_t i = 0; i < count; i++)
		free(records[i].conns);
	free(records);
}

static void
encode_peer(struct gob_encoder *enc, const struct topology_peer *peer)
{
	struct topology_record record = {.peer_id = peer->peer_id,
	    .uid = peer->uid,
	    .version = peer->version,
	    .short_id = peer->short_id,
	    .has_short_id = peer->has_short_id};

	memcpy(record.nickname, peer->nickname, sizeof(record.nickname));
	gob_encode_begin(enc, &peer_schema);
	gob_encode_object(enc, &peer_schema, &record);
	gob_encode_end(enc);

	gob_encode_begin(enc, &conns_schema);
	gob_encode_count(enc, peer->nconns);
	for (size_t i = 0; i < peer->nconns; i++)
		gob_encode_object(enc, &conn_schema, &peer->conns[i]);
	gob_encode_end(enc);
}

bool
topology_encode(const struct topology *topo, const uint64_t *peer_ids,
    size_t count, size_t *from, struct gob_encoder *enc)
{
	const struct topology_peer *peer;
	size_t start = enc->len, before;

	for (; *from < count; (*from)++) {
		if ((peer = topology_find(topo, peer_ids[*from])) == NULL)
			continue;
		before = enc->len;
		encode_peer(enc, peer);
		if (enc->failed)
			return false;
		if (enc->len - start > TOPOLOGY_UPDATE_MAX) {
			enc->len = before;
			break;
		}
	}
	return true;
}
