/*
 * Reads and writes whole structures in the gob format, described by tables of
 * their fields.
 *
 * A field's offset and size locate its C member. GOB_BYTES always stands for a
 * peer's ID, held in a uint64_t, and GOB_STRING for an array of char. A field
 * with its own read() or write() function bypasses these rules.
 */
#include <string.h>

#include "common/addr.h"
#include "weaved/engine/gob/gob.h"

static bool
read_number(struct gob_decoder *dec, const struct gob_field *field, void *at)
{
	uint64_t number;

	if (!gob_decode_uint(dec, &number))
		return false;
	if (field->max != 0 && number > field->max)
		return gob_decode_refuse(dec, field->refusal);
	if (field->size == sizeof(uint16_t))
		*(uint16_t *)at = (uint16_t)number;
	else if (field->size == sizeof(uint32_t))
		*(uint32_t *)at = (uint32_t)number;
	else
		*(uint64_t *)at = number;
	return true;
}

/*
 * A peer's ID should have six bytes. Weave Net accepts a name of any length
 * and converts it to a number. So do we, but we keep only the lowest 48 bits.
 */
static bool
read_name_or_text(
    struct gob_decoder *dec, const struct gob_field *field, void *at)
{
	const uint8_t *bytes;
	uint64_t peer_id = 0;
	size_t len;

	if (!gob_decode_bytes(dec, &bytes, &len))
		return false;
	if (field->schema->kind == GOB_BYTES) {
		for (size_t i = 0; i < len; i++)
			peer_id = peer_id << 8 | bytes[i];
		*(uint64_t *)at = peer_id & PEER_ID_MAX;
		return true;
	}
	if (len >= field->size)
		len = field->size - 1;
	memcpy(at, bytes, len);
	((char *)at)[len] = '\0';
	return true;
}

static bool
read_field(struct gob_decoder *dec, const struct gob_ref *ref,
    const struct gob_field *field, void *object)
{
	void *at = (char *)object + field->offset;

	if (field->read != NULL)
		return field->read(dec, ref, object);
	switch (field->schema->kind) {
	case GOB_BOOL:
		return gob_decode_bool(dec, at);
	case GOB_INT:
		return gob_decode_int(dec, at);
	case GOB_UINT:
		return read_number(dec, field, at);
	case GOB_STRUCT:
		return gob_decode_object(dec, ref, at);
	default:
		return read_name_or_text(dec, field, at);
	}
}

bool
gob_decode_object(
    struct gob_decoder *dec, const struct gob_ref *at, void *object)
{
	struct gob_struct st;
	struct gob_ref ref;
	int i;

	gob_decode_struct(dec, at, &st);
	while ((i = gob_decode_field(dec, &st, &ref)) != -1)
		if (!read_field(dec, &ref, &at->schema->fields[i], object))
			return false;
	return dec->error == NULL;
}

static uint64_t
number_at(const struct gob_field *field, const void *at)
{
	if (field->size == sizeof(uint16_t))
		return *(const uint16_t *)at;
	if (field->size == sizeof(uint32_t))
		return *(const uint32_t *)at;
	return *(const uint64_t *)at;
}

/*
 * Returns true if the field must be omitted, because Go omits fields that are
 * 0, false or an empty string.
 */
static bool
left_out(const struct gob_field *field, const char *at)
{
	enum gob_kind kind = field->schema->kind;

	if (field->write == NULL && (kind == GOB_STRUCT || kind == GOB_BYTES))
		return false;
	for (size_t i = 0; i < (kind == GOB_STRING ? 1 : field->size); i++)
		if (at[i] != 0)
			return false;
	return true;
}

static void
write_field(
    struct gob_encoder *enc, const struct gob_field *field, const void *at)
{
	uint8_t peer_id[PEER_ID_LEN];

	switch (field->schema->kind) {
	case GOB_BOOL:
		gob_encode_bool(enc, true);
		break;
	case GOB_INT:
		gob_encode_int(enc, *(const int64_t *)at);
		break;
	case GOB_UINT:
		gob_encode_uint(enc, number_at(field, at));
		break;
	case GOB_BYTES:
		peer_id_put(*(const uint64_t *)at, peer_id);
		gob_encode_bytes(enc, peer_id, sizeof(peer_id));
		break;
	case GOB_STRING:
		gob_encode_text(enc, at);
		break;
	default:
		gob_encode_object(enc, field->schema, at);
		break;
	}
}

void
gob_encode_object(struct gob_encoder *enc, const struct gob_schema *schema,
    const void *object)
{
	struct gob_fields fields = {0};

	for (unsigned i = 0; i < schema->nfields; i++) {
		const struct gob_field *field = &schema->fields[i];
		const char *at = (const char *)object + field->offset;

		if (left_out(field, at))
			continue;
		gob_encode_field(enc, &fields, i);
		if (field->write != NULL)
			field->write(enc, object);
		else
			write_field(enc, field, at);
	}
	gob_encode_struct_end(enc);
}
