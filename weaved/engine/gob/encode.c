/* Encodes values in Go's gob format. */
#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "weaved/engine/gob/gob.h"

/* first id for types of ours; lower ids belong to Go's own types */
#define FIRST_ID 65
#define UINT_LEN_MAX 9

/* Fields of Go's wireType, counted from 0. */
enum {
	FIELD_ARRAY,
	FIELD_SLICE,
	FIELD_STRUCT,
	FIELD_MAP
};

/* Fields of a {Name, Id} structure. */
enum {
	FIELD_NAME,
	FIELD_ID
};

void
gob_encode_init(struct gob_encoder *enc, size_t max)
{
	memset(enc, 0, sizeof(*enc));
	enc->max = max;
}

void
gob_encode_free(struct gob_encoder *enc)
{
	free(enc->data);
	memset(enc, 0, sizeof(*enc));
}

static bool
reserve(struct gob_encoder *enc, size_t len)
{
	enc->failed = enc->failed || len > enc->max - enc->len ||
	    !ARRAY_RESERVE(enc->data, enc->size, enc->len + len, enc->max);
	return !enc->failed;
}

void
gob_encode_raw(struct gob_encoder *enc, const void *data, size_t len)
{
	if (len == 0 || !reserve(enc, len))
		return;
	memcpy(enc->data + enc->len, data, len);
	enc->len += len;
}

/*
 * Writes gob's form of an unsigned integer and returns its length. A value
 * below 128 is one byte. Others are the negated byte count, then the value in
 * big-endian order.
 */
static size_t
uint_put(uint64_t value, uint8_t bytes[UINT_LEN_MAX])
{
	size_t n = 0;

	if (value < 0x80) {
		bytes[0] = (uint8_t)value;
		return 1;
	}
	while (n < 8 && value >> 8 * n != 0)
		n++;
	bytes[0] = (uint8_t)-n;
	for (size_t i = n; i > 0; i--) {
		bytes[i] = (uint8_t)value;
		value >>= 8;
	}
	return n + 1;
}

void
gob_encode_uint(struct gob_encoder *enc, uint64_t value)
{
	uint8_t bytes[UINT_LEN_MAX];

	gob_encode_raw(enc, bytes, uint_put(value, bytes));
}

/* The lowest bit is the sign. A negative value is sent as its complement. */
void
gob_encode_int(struct gob_encoder *enc, int64_t value)
{
	uint64_t u = (uint64_t)value;

	gob_encode_uint(enc, value < 0 ? ~u << 1 | 1 : u << 1);
}

void
gob_encode_bool(struct gob_encoder *enc, bool value)
{
	gob_encode_uint(enc, value ? 1 : 0);
}

void
gob_encode_bytes(struct gob_encoder *enc, const void *data, size_t len)
{
	gob_encode_uint(enc, len);
	gob_encode_raw(enc, data, len);
}

void
gob_encode_text(struct gob_encoder *enc, const char *text)
{
	gob_encode_bytes(enc, text, strlen(text));
}

void
gob_encode_count(struct gob_encoder *enc, uint64_t count)
{
	gob_encode_uint(enc, count);
}

void
gob_encode_field(
    struct gob_encoder *enc, struct gob_fields *fields, unsigned number)
{
	gob_encode_uint(enc, number + 1 - fields->next);
	fields->next = number + 1;
}

void
gob_encode_struct_end(struct gob_encoder *enc)
{
	gob_encode_uint(enc, 0);
}

/* Starts a message. gob_encode_end() inserts its length. */
static void
message_begin(struct gob_encoder *enc)
{
	enc->message = enc->len;
}

void
gob_encode_end(struct gob_encoder *enc)
{
	uint8_t bytes[UINT_LEN_MAX];
	size_t n, len = enc->len - enc->message;

	n = uint_put(len, bytes);
	if (!reserve(enc, n))
		return;
	memmove(enc->data + enc->message + n, enc->data + enc->message, len);
	memcpy(enc->data + enc->message, bytes, n);
	enc->len += n;
}

/*
 * Returns the type id, or 0 if a composite type has none yet. The ids of the
 * basic types are fixed by Go.
 */
static int64_t
schema_id(const struct gob_encoder *enc, const struct gob_schema *schema)
{
	switch (schema->kind) {
	case GOB_BOOL:
		return 1;
	case GOB_INT:
		return 2;
	case GOB_UINT:
		return 3;
	case GOB_BYTES:
		return 5;
	case GOB_STRING:
		return 6;
	default:
		break;
	}
	for (unsigned i = 0; i < enc->nschemas; i++)
		if (enc->schemas[i] == schema)
			return FIRST_ID + i;
	return 0;
}

/*
 * Gives an id to a composite type, and then to the composite types inside it.
 */
static void
schema_collect(struct gob_encoder *enc, const struct gob_schema *schema)
{
	if (schema_id(enc, schema) != 0)
		return;
	if (enc->nschemas == GOB_SCHEMAS_MAX) {
		enc->failed = true;
		return;
	}
	enc->schemas[enc->nschemas++] = schema;
	if (schema->key != NULL)
		schema_collect(enc, schema->key);
	if (schema->elem != NULL)
		schema_collect(enc, schema->elem);
	for (unsigned i = 0; i < schema->nfields; i++)
		schema_collect(enc, schema->fields[i].schema);
}

/* Writes a {Name, Id} structure: a CommonType, or one field of a structure. */
static void
name_and_id_encode(struct gob_encoder *enc, const char *name, int64_t id)
{
	struct gob_fields fields = {0};

	if (name != NULL) {
		gob_encode_field(enc, &fields, FIELD_NAME);
		gob_encode_text(enc, name);
	}
	gob_encode_field(enc, &fields, FIELD_ID);
	gob_encode_int(enc, id);
	gob_encode_struct_end(enc);
}

/*
 * Writes one type definition (protocol-weave.md 5.4). It is a wireType
 * with one field set. That field is a structure with a CommonType and then,
 * depending on the kind, the list of fields, the key type and the element type.
 */
static void
schema_define(struct gob_encoder *enc, const struct gob_schema *schema)
{
	struct gob_fields wire_type = {0}, type = {0};

	message_begin(enc);
	gob_encode_int(enc, -schema_id(enc, schema));
	if (schema->kind == GOB_SLICE)
		gob_encode_field(enc, &wire_type, FIELD_SLICE);
	else if (schema->kind == GOB_STRUCT)
		gob_encode_field(enc, &wire_type, FIELD_STRUCT);
	else
		gob_encode_field(enc, &wire_type, FIELD_MAP);

	gob_encode_field(enc, &type, type.next);
	name_and_id_encode(enc, schema->name, schema_id(enc, schema));
	if (schema->kind == GOB_STRUCT) {
		gob_encode_field(enc, &type, type.next);
		gob_encode_count(enc, schema->nfields);
		for (unsigned i = 0; i < schema->nfields; i++)
			name_and_id_encode(enc, schema->fields[i].name,
			    schema_id(enc, schema->fields[i].schema));
	}
	if (schema->key != NULL) {
		gob_encode_field(enc, &type, type.next);
		gob_encode_int(enc, schema_id(enc, schema->key));
	}
	if (schema->elem != NULL) {
		gob_encode_field(enc, &type, type.next);
		gob_encode_int(enc, schema_id(enc, schema->elem));
	}
	gob_encode_struct_end(enc); /* of "type" */
	gob_encode_struct_end(enc); /* of "wire_type" */
	gob_encode_end(enc);
}

void
gob_encode_begin(struct gob_encoder *enc, const struct gob_schema *schema)
{
	unsigned known = enc->nschemas;

	schema_collect(enc, schema);
	for (; known < enc->nschemas; known++)
		schema_define(enc, enc->schemas[known]);
	message_begin(enc);
	gob_encode_int(enc, schema_id(enc, schema));
	if (schema->kind != GOB_STRUCT)
		gob_encode_uint(enc, 0);
}

void
gob_encode_value_uint(struct gob_encoder *enc, uint64_t value)
{
	gob_encode_begin(enc, &gob_uint);
	gob_encode_uint(enc, value);
	gob_encode_end(enc);
}

void
gob_encode_value_bytes(struct gob_encoder *enc, const void *data, size_t len)
{
	gob_encode_begin(enc, &gob_bytes);
	gob_encode_bytes(enc, data, len);
	gob_encode_end(enc);
}

void
gob_encode_value_text(struct gob_encoder *enc, const char *text)
{
	gob_encode_begin(enc, &gob_string);
	gob_encode_text(enc, text);
	gob_encode_end(enc);
}
