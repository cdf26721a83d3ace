/*
 * Encodes and decodes IPAM's messages (messages.h) in Go's gob format. The
 * schemas below mirror Weave Net's Go types, whose names go on the wire. Plain
 * fields are mapped by their offsets; lists and maps have a read_*() and a
 * write_*() function.
 */
#include <stdlib.h>
#include <string.h>

#include "common/sort.h"
#include "common/array.h"
#include "weaved/engine/ipam/messages.h"

#define NFIELDS(fields) (sizeof(fields) / sizeof((fields)[0]))
#define SCHEMA_STRUCT(text, list) \
	{.kind = GOB_STRUCT,      \
	    .name = (text),       \
	    .fields = (list),     \
	    .nfields = NFIELDS(list)}

/*
 * Initialisers for a field that holds a number: where the field is, the highest
 * valid number, and the error for a higher one.
 */
#define U32(structure, field) \
	GOB_AT(structure, field), UINT32_MAX, "a number has more than 32 bits"
#define NAME(structure, field)                 \
	GOB_AT(structure, field), PEER_ID_MAX, \
	    "a peer name has more than 48 bits"

static gob_read read_value, read_seeds, read_entries, read_nicknames,
    read_paxos, read_ring;
static gob_write write_value, write_seeds, write_entries, write_nicknames,
    write_paxos, write_ring;

static const struct gob_field node_fields[] = {
    {"Name", &gob_uint, NAME(paxos_node, peer_id)},
    {"UID", &gob_uint, GOB_AT(paxos_node, uid)}};
static const struct gob_schema node_schema =
    SCHEMA_STRUCT("NodeID", node_fields);

static const struct gob_field proposal_fields[] = {
    {"Round", &gob_uint, GOB_AT(paxos_proposal, round)},
    {"Proposer", &node_schema, GOB_AT(paxos_proposal, proposer)}};
static const struct gob_schema proposal_schema =
    SCHEMA_STRUCT("ProposalID", proposal_fields);

static const struct gob_schema names_schema = {
    .kind = GOB_SLICE, .name = "Value", .elem = &gob_uint};
static const struct gob_field value_fields[] = {
    {"Value", &names_schema, GOB_AT(paxos_claims, nvalue), .read = read_value,
	.write = write_value},
    {"Origin", &proposal_schema, GOB_AT(paxos_claims, origin)}};
static const struct gob_schema value_schema =
    SCHEMA_STRUCT("AcceptedValue", value_fields);

static const struct gob_field claims_fields[] = {
    {"Promise", &proposal_schema, GOB_AT(paxos_claims, promise)},
    {"Accepted", &proposal_schema, GOB_AT(paxos_claims, accepted)},
    /*
     * no offset here, because the offsets in value_fields already count from
     * the start of struct paxos_claims
     */
    {"AcceptedVal", &value_schema}};
static const struct gob_schema claims_schema =
    SCHEMA_STRUCT("NodeClaims", claims_fields);

static const struct gob_schema paxos_schema = {.kind = GOB_MAP,
    .name = "GossipState",
    .key = &node_schema,
    .elem = &claims_schema};

static const struct gob_field entry_fields[] = {
    {"Token", &gob_uint, U32(ring_entry, token)},
    {"Peer", &gob_uint, NAME(ring_entry, peer)},
    {"Version", &gob_uint, U32(ring_entry, version)},
    {"Free", &gob_uint, U32(ring_entry, free)}};
static const struct gob_schema entry_schema =
    SCHEMA_STRUCT("entry", entry_fields);
static const struct gob_schema entries_schema = {
    .kind = GOB_SLICE, .name = "entries", .elem = &entry_schema};

static const struct gob_schema seeds_schema = {
    .kind = GOB_SLICE, .name = "[]mesh.PeerName", .elem = &gob_uint};
static const struct gob_field ring_fields[] = {
    {"Start", &gob_uint, U32(ring, start)}, {"End", &gob_uint, U32(ring, end)},
    {"Peer", &gob_uint, NAME(ring, peer)},
    {"Entries", &entries_schema, GOB_AT(ring, nentries), .read = read_entries,
	.write = write_entries},
    {"Seeds", &seeds_schema, GOB_AT(ring, nseeds), .read = read_seeds,
	.write = write_seeds}};
static const struct gob_schema ring_schema = SCHEMA_STRUCT("Ring", ring_fields);

static const struct gob_schema nicknames_schema = {.kind = GOB_MAP,
    .name = "map[mesh.PeerName]string",
    .key = &gob_uint,
    .elem = &gob_string};
static const struct gob_field state_fields[] = {
    {"Now", &gob_int, GOB_AT(ipam_state, now)},
    {"Nicknames", &nicknames_schema, GOB_AT(ipam_state, nnicknames),
	.read = read_nicknames, .write = write_nicknames},
    {"Paxos", &paxos_schema, GOB_AT(ipam_state, has_paxos), .read = read_paxos,
	.write = write_paxos},
    {"Ring", &ring_schema, GOB_AT(ipam_state, has_ring), .read = read_ring,
	.write = write_ring}};
static const struct gob_schema state_schema =
    SCHEMA_STRUCT("gossipState", state_fields);

/* Weave Net's type has only the first two fields, and skips the third. */
static const struct gob_field range_fields[] = {
    {"Start", &gob_uint, U32(ipam_unicast, range.start)},
    {"End", &gob_uint, U32(ipam_unicast, range.end)},
    {"CannotSave", &gob_bool, GOB_AT(ipam_unicast, cannot_save)}};
static const struct gob_schema range_schema =
    SCHEMA_STRUCT("Range", range_fields);
static const struct gob_schema weave_range_schema = {
    .kind = GOB_STRUCT, .name = "Range", .fields = range_fields, .nfields = 2};

static bool
read_name(struct gob_decoder *dec, uint64_t *peer_id)
{
	return gob_decode_uint(dec, peer_id) &&
	    (*peer_id <= PEER_ID_MAX ||
		gob_decode_refuse(dec, "a peer name has more than 48 bits"));
}

static bool
read_value(struct gob_decoder *dec, const struct gob_ref *ref, void *claims)
{
	uint64_t count, peer_id;

	if (!gob_decode_count(dec, &count))
		return false;
	for (; count > 0; count--) {
		if (!read_name(dec, &peer_id))
			return false;
		if (!paxos_claims_append(claims, peer_id))
			return gob_decode_refuse(
			    dec, "too many peers want to share the addresses");
	}
	return true;
}

static bool
read_seeds(struct gob_decoder *dec, const struct gob_ref *ref, void *ring)
{
	uint64_t count, peer_id;

	if (!gob_decode_count(dec, &count))
		return false;
	for (; count > 0; count--) {
		if (!read_name(dec, &peer_id))
			return false;
		if (!ring_append_seed(ring, peer_id))
			return gob_decode_refuse(
			    dec, "too many peers share the addresses");
	}
	return true;
}

static bool
read_entries(struct gob_decoder *dec, const struct gob_ref *ref, void *ring)
{
	struct gob_ref elem = gob_elem_ref(dec, ref);
	uint64_t count;

	if (!gob_decode_count(dec, &count))
		return false;
	for (; count > 0; count--) {
		struct ring_entry entry = {0};

		if (!gob_decode_object(dec, &elem, &entry))
			return false;
		if (!ring_append(ring, &entry))
			return gob_decode_refuse(dec,
			    "the addresses are split into too many ranges");
	}
	return true;
}

static bool
read_nickname(struct gob_decoder *dec, struct ipam_state *state)
{
	struct ipam_nickname *nickname;
	const uint8_t *text;
	size_t len;

	if (!ARRAY_RESERVE(state->nicknames, state->nicknames_size,
		state->nnicknames + 1, MESH_PEERS_MAX))
		return gob_decode_refuse(dec, "too many peers have nicknames");
	nickname = &state->nicknames[state->nnicknames++];
	memset(nickname, 0, sizeof(*nickname));
	if (!read_name(dec, &nickname->peer) ||
	    !gob_decode_bytes(dec, &text, &len))
		return false;
	if (len >= sizeof(nickname->text))
		len = sizeof(nickname->text) - 1;
	memcpy(nickname->text, text, len);
	return true;
}

static bool
read_nicknames(struct gob_decoder *dec, const struct gob_ref *ref, void *state)
{
	uint64_t count;

	if (!gob_decode_count(dec, &count))
		return false;
	for (; count > 0; count--)
		if (!read_nickname(dec, state))
			return false;
	return true;
}

static bool
read_paxos(struct gob_decoder *dec, const struct gob_ref *ref, void *record)
{
	struct gob_ref key = gob_key_ref(dec, ref);
	struct gob_ref elem = gob_elem_ref(dec, ref);
	struct ipam_state *state = record;
	struct paxos_claims *claims;
	uint64_t count;

	state->has_paxos = true;
	if (!gob_decode_count(dec, &count))
		return false;
	for (; count > 0; count--) {
		if ((claims = paxos_table_append(&state->paxos)) == NULL)
			return gob_decode_refuse(dec,
			    "too many peers vote on how to share the "
			    "addresses");
		if (!gob_decode_object(dec, &key, &claims->node) ||
		    !gob_decode_object(dec, &elem, claims))
			return false;
	}
	return true;
}

static bool
read_ring(struct gob_decoder *dec, const struct gob_ref *ref, void *record)
{
	struct ipam_state *state = record;

	state->has_ring = true;
	return gob_decode_object(dec, ref, &state->ring);
}

/*
 * Reads the message's single top-level value into record. Returns NULL, or an
 * error text.
 */
static const char *
read_top(const struct gob_schema *schema, void *record, const uint8_t *data,
    size_t len)
{
	struct gob_decoder dec;
	struct gob_ref ref;
	int got;

	gob_decode_init(&dec, data, len);
	got = gob_decode_next(&dec, schema, &ref);
	if (got == 0)
		return "the data is missing";
	if (got == 1)
		gob_decode_object(&dec, &ref, record);
	return dec.error;
}

static int
nickname_compare(const void *a, const void *b)
{
	const struct ipam_nickname *x = a, *y = b;

	return (x->peer > y->peer) - (x->peer < y->peer);
}

/*
 * Sorts a decoded state's tables. Returns an error if a peer is in one twice.
 */
static const char *
state_finish(struct ipam_state *state)
{
	const struct ipam_nickname *nicknames = state->nicknames;

	if (state->nnicknames > 1)
		sort_array(state->nicknames, state->nnicknames,
		    sizeof(*state->nicknames), nickname_compare);
	for (size_t i = 1; i < state->nnicknames; i++)
		if (nicknames[i].peer == nicknames[i - 1].peer)
			return "a peer has two nicknames";
	if (!paxos_table_sort(&state->paxos))
		return "a peer votes twice on how to share the addresses";
	return NULL;
}

const char *
ipam_state_decode(struct ipam_state *state, const uint8_t *data, size_t len)
{
	const char *error;

	memset(state, 0, sizeof(*state));
	error = read_top(&state_schema, state, data, len);
	if (error == NULL)
		error = state_finish(state);
	if (error != NULL)
		ipam_state_free(state);
	return error;
}

void
ipam_state_free(struct ipam_state *state)
{
	free(state->nicknames);
	paxos_table_free(&state->paxos);
	ring_free(&state->ring);
	memset(state, 0, sizeof(*state));
}

const char *
ipam_unicast_decode(
    struct ipam_unicast *unicast, const uint8_t *data, size_t len)
{
	const char *error;

	memset(unicast, 0, sizeof(*unicast));
	if (len == 0)
		return "the message is empty";
	switch (data[0]) {
	case IPAM_RING_UPDATE:
		unicast->kind = IPAM_RING_UPDATE;
		return ipam_state_decode(&unicast->state, data + 1, len - 1);
	case IPAM_SPACE_REQUEST:
	case IPAM_SPACE_DENIED:
		unicast->kind = (enum ipam_kind)data[0];
		break;
	default:
		return "the type of the message is unknown";
	}
	error = read_top(&range_schema, unicast, data + 1, len - 1);
	if (error == NULL && unicast->range.start >= unicast->range.end)
		error = "the range of addresses is empty";
	return error;
}

void
ipam_unicast_free(struct ipam_unicast *unicast)
{
	ipam_state_free(&unicast->state);
}

static void
write_names(struct gob_encoder *enc, const uint64_t *peer_ids, size_t n)
{
	gob_encode_count(enc, n);
	for (size_t i = 0; i < n; i++)
		gob_encode_uint(enc, peer_ids[i]);
}

static void
write_value(struct gob_encoder *enc, const void *record)
{
	const struct paxos_claims *claims = record;

	write_names(enc, claims->value, claims->nvalue);
}

static void
write_seeds(struct gob_encoder *enc, const void *record)
{
	const struct ring *ring = record;

	write_names(enc, ring->seeds, ring->nseeds);
}

static void
write_entries(struct gob_encoder *enc, const void *record)
{
	const struct ring *ring = record;

	gob_encode_count(enc, ring->nentries);
	for (size_t i = 0; i < ring->nentries; i++)
		gob_encode_object(enc, &entry_schema, &ring->entries[i]);
}

static void
write_nicknames(struct gob_encoder *enc, const void *record)
{
	const struct ipam_state *state = record;

	gob_encode_count(enc, state->nnicknames);
	for (size_t i = 0; i < state->nnicknames; i++) {
		gob_encode_uint(enc, state->nicknames[i].peer);
		gob_encode_text(enc, state->nicknames[i].text);
	}
}

static void
write_paxos(struct gob_encoder *enc, const void *record)
{
	const struct ipam_state *state = record;
	const struct paxos_table *table = &state->paxos;

	gob_encode_count(enc, table->n);
	for (size_t i = 0; i < table->n; i++) {
		gob_encode_object(enc, &node_schema, &table->claims[i].node);
		gob_encode_object(enc, &claims_schema, &table->claims[i]);
	}
}

static void
write_ring(struct gob_encoder *enc, const void *record)
{
	const struct ipam_state *state = record;

	gob_encode_object(enc, &ring_schema, &state->ring);
}

void
ipam_state_encode(struct gob_encoder *enc, const struct ipam_state *state)
{
	gob_encode_begin(enc, &state_schema);
	gob_encode_object(enc, &state_schema, state);
	gob_encode_end(enc);
}

void
ipam_unicast_encode(struct gob_encoder *enc, const struct ipam_unicast *unicast)
{
	const struct gob_schema *schema =
	    unicast->cannot_save ? &range_schema : &weave_range_schema;
	uint8_t kind = (uint8_t)unicast->kind;

	gob_encode_raw(enc, &kind, sizeof(kind));
	if (unicast->kind == IPAM_RING_UPDATE) {
		ipam_state_encode(enc, &unicast->state);
		return;
	}
	gob_encode_begin(enc, schema);
	gob_encode_object(enc, schema, unicast);
	gob_encode_end(enc);
}
