/*
 * Gives gob data, as a peer could send it, to the generic decoder, to the
 * decoder of features and to that of gossip envelopes. What the last two accept
 * must survive being encoded and decoded again.
 */
#include <stdlib.h>
#include <string.h>

#include "weaved/engine/connection/features.h"
#include "weaved/engine/mesh/envelope.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static const struct gob_field fields[] = {
    {"Now", &gob_int}, {"UID", &gob_uint}, {"NameByte", &gob_bytes}};
static const struct gob_schema schemas[] = {
    {.kind = GOB_STRUCT, .fields = fields, .nfields = 3},
    {.kind = GOB_MAP, .key = &gob_string, .elem = &gob_string},
    {.kind = GOB_SLICE, .elem = &schemas[0]}};

static void
read_value(struct gob_decoder *dec, const struct gob_ref *ref)
{
	struct gob_struct st;
	struct gob_ref part;
	const uint8_t *bytes;
	uint64_t n;
	size_t len;

	switch (ref->schema->kind) {
	case GOB_STRUCT:
		gob_decode_struct(dec, ref, &st);
		while (gob_decode_field(dec, &st, &part) != -1)
			read_value(dec, &part);
		break;
	case GOB_MAP:
	case GOB_SLICE:
		if (!gob_decode_count(dec, &n))
			break;
		part = gob_elem_ref(dec, ref);
		while (n-- > 0 && dec->error == NULL) {
			if (ref->schema->kind == GOB_MAP)
				gob_decode_bytes(dec, &bytes, &len);
			read_value(dec, &part);
		}
		break;
	case GOB_BYTES:
	case GOB_STRING:
		gob_decode_bytes(dec, &bytes, &len);
		break;
	default:
		gob_decode_uint(dec, &n);
	}
}

static void
read_features(const uint8_t *data, size_t len)
{
	struct features features, again;
	uint8_t buf[4 * FEATURES_MAX];
	char cause[128];
	size_t n;

	if (!features_decode(data, len, &features, cause, sizeof(cause)))
		return;
	n = features_encode(&features, buf, sizeof(buf));
	if (n == 0 || !features_decode(buf, n, &again, cause, sizeof(cause)) ||
	    again.peer_id != features.peer_id || again.uid != features.uid)
		abort();
}

static void
read_envelope(const uint8_t *data, size_t len)
{
	struct envelope env, again;
	struct gob_encoder enc;

	if (!envelope_parse(data, len, &env) ||
	    !envelope_parse_data(data, len, &env))
		return;
	if (!envelope_encode(&enc, &env) ||
	    !envelope_parse_data(enc.data, enc.len, &again) ||
	    again.source != env.source || again.len != env.len ||
	    strcmp(again.channel, env.channel) != 0)
		abort();
	gob_encode_free(&enc);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	static struct gob_decoder dec;
	struct gob_ref ref;

	for (int i = 0; i < 3; i++) {
		gob_decode_init(&dec, data, len);
		while (gob_decode_next(&dec, &schemas[i], &ref) == 1)
			read_value(&dec, &ref);
	}
	read_features(data, len);
	read_envelope(data, len);
	return 0;
}
