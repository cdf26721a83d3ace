/*
 * Decodes Go's gob format, within limits. A stream first defines its types, and
 * then has values of these types. The define*() functions record the
 * definitions. The check*() functions compare a type with the schema that the
 * caller expects. The skip*() functions pass over values that the schema lacks.
 */
#include <string.h>

#include "weaved/engine/gob/gob.h"

/*
 * Field numbers of Go's wireType. Each stands for one kind of type definition
 * (protocol-weave.md 5.4).
 */
#define WIRE_ARRAY 1
#define WIRE_SLICE 2
#define WIRE_STRUCT 3
#define WIRE_MAP 4
/*
 * The last fields of wireType, from WIRE_ENCODER to WIRE_FIELDS, stand for
 * types that have their own encoder. We treat the values of such types as
 * opaque bytes.
 */
#define WIRE_ENCODER 5
#define WIRE_FIELDS 7

/* Field numbers in the structure that defines one kind of type. */
#define DEF_COMMON 1 /* CommonType, in all kinds */
#define DEF_ELEM 2 /* element type of an array or slice */
#define DEF_KEY 2 /* key type of a map */
#define DEF_MEMBERS 2 /* fields of a structure */
#define DEF_FIELDS 3 /* last: length of an array, or element type of a map */

/* Field numbers in CommonType and in fieldType: a name, then a type id. */
#define NAMED_NAME 1
#define NAMED_FIELDS 2

#define USER_ID_MIN 64 /* lower type ids are reserved for built-in types */

static bool define(struct gob_decoder *, int64_t);
static bool define_as(struct gob_decoder *, struct gob_type *, uint64_t);
static bool skip_common(struct gob_decoder *);
static bool define_part(struct gob_decoder *, struct gob_type *, uint64_t);
static bool define_members(struct gob_decoder *, struct gob_type *);
static bool define_member(struct gob_decoder *, struct gob_member *);
static bool check_struct(
    struct gob_decoder *, const struct gob_schema *, const struct gob_type *);
static int field_find(const struct gob_schema *, const struct gob_member *);
static bool skip(struct gob_decoder *, int64_t, unsigned);
static bool skip_bytes(struct gob_decoder *);
static bool skip_struct(
    struct gob_decoder *, const struct gob_type *, unsigned);
static bool skip_elems(struct gob_decoder *, const struct gob_type *, unsigned);
static bool skip_interface(struct gob_decoder *);

const struct gob_schema gob_bool = {.kind = GOB_BOOL};
const struct gob_schema gob_int = {.kind = GOB_INT};
const struct gob_schema gob_uint = {.kind = GOB_UINT};
const struct gob_schema gob_bytes = {.kind = GOB_BYTES};
const struct gob_schema gob_string = {.kind = GOB_STRING};

static const struct gob_type builtin[] = {{.id = 1, .kind = GOB_BOOL},
    {.id = 2, .kind = GOB_INT}, {.id = 3, .kind = GOB_UINT},
    {.id = 4, .kind = GOB_FLOAT}, {.id = 5, .kind = GOB_BYTES},
    {.id = 6, .kind = GOB_STRING}, {.id = 7, .kind = GOB_COMPLEX},
    {.id = 8, .kind = GOB_INTERFACE}};
#define BUILTINS (int64_t)(sizeof(builtin) / sizeof(builtin[0]))

bool
gob_decode_refuse(struct gob_decoder *dec, const char *error)
{
	if (dec->error == NULL)
		dec->error = error;
	dec->p = dec->limit = dec->end;
	return false;
}

/*
 * A number below 128 is one byte. Otherwise, the first byte is the negated
 * count of the bytes that follow.
 */
static bool
read_uint(struct gob_decoder *dec, uint64_t *value)
{
	unsigned n;

	*value = 0;
	if (dec->p == dec->limit)
		return gob_decode_refuse(dec, "truncated");
	if (*dec->p < 0x80) {
		*value = *dec->p++;
		return true;
	}
	n = 0x100u - *dec->p++;
	if (n > 8)
		return gob_decode_refuse(dec, "number too long");
	if ((size_t)(dec->limit - dec->p) < n)
		return gob_decode_refuse(dec, "truncated");
	for (; n > 0; n--)
		*value = *value << 8 | *dec->p++;
	return true;
}

/* The lowest bit says whether the other bits must be complemented. */
static bool
read_int(struct gob_decoder *dec, int64_t *value)
{
	uint64_t u;
	bool ok = read_uint(dec, &u);

	*value = (int64_t)(u >> 1);
	if (u & 1)
		*value = ~*value;
	return ok;
}

/*
 * Advances *number to the number of the next field that is present, or sets it
 * to 0 at the end of the structure. The first field has the number 1.
 */
static bool
read_delta(struct gob_decoder *dec, uint64_t *number, uint64_t max)
{
	uint64_t delta;

	if (!read_uint(dec, &delta))
		return false;
	if (delta == 0) {
		*number = 0;
		return true;
	}
	if (delta > max - *number)
		return gob_decode_refuse(dec, "field out of range");
	*number += delta;
	return true;
}

static const struct gob_type *
type_find(const struct gob_decoder *dec, int64_t id)
{
	if (id >= 1 && id <= BUILTINS)
		return &builtin[id - 1];
	for (unsigned i = 0; i < dec->ntypes; i++)
		if (dec->types[i].id == id)
			return &dec->types[i];
	return NULL;
}

/*
 * Reads a message that defines the type "id". The message contains one value of
 * gob's structure wireType.
 */
static bool
define(struct gob_decoder *dec, int64_t id)
{
	struct gob_type *type;
	uint64_t number = 0;

	if (id < USER_ID_MIN)
		return gob_decode_refuse(dec, "definition of a built-in type");
	if (type_find(dec, id) != NULL)
		return gob_decode_refuse(dec, "type defined twice");
	if (dec->ntypes == GOB_TYPES_MAX)
		return gob_decode_refuse(dec, "too many types");
	type = &dec->types[dec->ntypes];
	memset(type, 0, sizeof(*type));
	type->id = id;
	dec->fits[dec->ntypes] = NULL;
	if (!read_delta(dec, &number, WIRE_FIELDS))
		return false;
	if (number == 0)
		return gob_decode_refuse(dec, "empty definition");
	if (!define_as(dec, type, number))
		return false;
	if (!read_delta(dec, &number, WIRE_FIELDS))
		return false;
	if (number != 0)
		return gob_decode_refuse(dec, "ambiguous definition");
	dec->ntypes++;
	return true;
}

/* Reads the structure that defines one kind of type. */
static bool
define_as(struct gob_decoder *dec, struct gob_type *type, uint64_t kind)
{
	static const enum gob_kind kinds[] = {[WIRE_ARRAY] = GOB_ARRAY,
	    [WIRE_SLICE] = GOB_SLICE,
	    [WIRE_STRUCT] = GOB_STRUCT,
	    [WIRE_MAP] = GOB_MAP,
	    [WIRE_ENCODER] = GOB_OPAQUE,
	    [WIRE_ENCODER + 1] = GOB_OPAQUE,
	    [WIRE_ENCODER + 2] = GOB_OPAQUE};
	uint64_t number = 0;
	bool ok;

	type->kind = kinds[kind];
	for (;;) {
		if (!read_delta(dec, &number, DEF_FIELDS))
			return false;
		if (number == 0)
			return true;
		if (number == DEF_COMMON)
			ok = skip_common(dec);
		else
			ok = define_part(dec, type, number);
		if (!ok)
			return false;
	}
}

/*
 * Skips CommonType, which has the same layout as a member: a name that is not
 * needed, and the id, which is known.
 */
static bool
skip_common(struct gob_decoder *dec)
{
	struct gob_member ignored;

	return define_member(dec, &ignored);
}

/*
 * Reads one of the fields after CommonType in a type definition. The meaning of
 * the field's number depends on the kind of type.
 */
static bool
define_part(struct gob_decoder *dec, struct gob_type *type, uint64_t number)
{
	int64_t len;

	switch (type->kind) {
	case GOB_ARRAY:
		if (number == DEF_ELEM)
			return read_int(dec, &type->elem);
		return read_int(dec, &len);
	case GOB_SLICE:
		if (number == DEF_ELEM)
			return read_int(dec, &type->elem);
		break;
	case GOB_MAP:
		return read_int(
		    dec, number == DEF_KEY ? &type->key : &type->elem);
	case GOB_STRUCT:
		if (number == DEF_MEMBERS)
			return define_members(dec, type);
		break;
	default:
		break;
	}
	return gob_decode_refuse(dec, "field out of range");
}

static bool
define_members(struct gob_decoder *dec, struct gob_type *type)
{
	uint64_t count;

	if (!gob_decode_count(dec, &count))
		return false;
	if (count > GOB_FIELDS_MAX - dec->nfields)
		return gob_decode_refuse(dec, "too many fields");
	type->first = dec->nfields;
	type->nfields = (unsigned)count;
	for (; count > 0; count--)
		if (!define_member(dec, &dec->fields[dec->nfields++]))
			return false;
	return true;
}

/* Reads one field of a structure's definition: its name and its type id. */
static bool
define_member(struct gob_decoder *dec, struct gob_member *member)
{
	uint64_t number = 0;
	bool ok;

	memset(member, 0, sizeof(*member));
	for (;;) {
		if (!read_delta(dec, &number, NAMED_FIELDS))
			return false;
		if (number == 0)
			return true;
		if (number == NAMED_NAME)
			ok = gob_decode_bytes(dec, &member->name, &member->len);
		else
			ok = read_int(dec, &member->id);
		if (!ok)
			return false;
	}
}

/*
 * Returns true if a value of the stream's type can be read with the schema.
 * Like Go, compares only types. So a field with a wrong type makes it
 * return false even if the stream contains no value for this field.
 */
static bool
check(struct gob_decoder *dec, const struct gob_schema *schema, int64_t id)
{
	const struct gob_type *type;

	if ((type = type_find(dec, id)) == NULL)
		return gob_decode_refuse(dec, "undefined type");
	if (type->kind != schema->kind)
		return gob_decode_refuse(dec, "wrong type");
	switch (schema->kind) {
	case GOB_SLICE:
		return check(dec, schema->elem, type->elem);
	case GOB_MAP:
		return check(dec, schema->key, type->key) &&
		    check(dec, schema->elem, type->elem);
	case GOB_STRUCT:
		return check_struct(dec, schema, type);
	default:
		return true;
	}
}

/*
 * Refuses a structure that has one of our fields twice. Otherwise, if such
 * structures were nested, the time for the check would grow exponentially with
 * their depth.
 */
static bool
check_struct(struct gob_decoder *dec, const struct gob_schema *schema,
    const struct gob_type *type)
{
	uint64_t seen = 0;

	for (unsigned n = 0; n < type->nfields; n++) {
		const struct gob_member *member = &dec->fields[type->first + n];
		int i = field_find(schema, member);

		if (i == -1) {
			if (type_find(dec, member->id) == NULL)
				return gob_decode_refuse(dec, "undefined type");
			continue;
		}
		if (seen & UINT64_C(1) << i)
			return gob_decode_refuse(
			    dec, "two fields with the same name");
		seen |= UINT64_C(1) << i;
		if (!check(dec, schema->fields[i].schema, member->id))
			return false;
	}
	return true;
}

/* Returns true if the type has a field of the schema, or no field at all. */
static bool
is_empty_or_shares_field(const struct gob_decoder *dec,
    const struct gob_schema *schema, const struct gob_type *type)
{
	for (unsigned n = 0; n < type->nfields; n++)
		if (field_find(schema, &dec->fields[type->first + n]) != -1)
			return true;
	return type->nfields == 0;
}

/*
 * Like check(), but also refuses a structure if the schema contains none of its
 * fields, because then it is not the structure that we expect. Checks a type
 * only once, however many values of it the stream contains.
 */
static bool
check_top(struct gob_decoder *dec, const struct gob_schema *schema, int64_t id)
{
	const struct gob_type *type = type_find(dec, id);

	if (type == NULL)
		return gob_decode_refuse(dec, "undefined type");
	if (id >= USER_ID_MIN && dec->fits[type - dec->types] == schema)
		return true;
	if (!check(dec, schema, id))
		return false;
	if (!is_empty_or_shares_field(dec, schema, type))
		return gob_decode_refuse(dec, "no field matches");
	if (id >= USER_ID_MIN)
		dec->fits[type - dec->types] = schema;
	return true;
}

static int
field_find(const struct gob_schema *schema, const struct gob_member *member)
{
	for (unsigned i = 0; i < schema->nfields; i++)
		if (strlen(schema->fields[i].name) == member->len &&
		    memcmp(schema->fields[i].name, member->name, member->len) ==
			0)
			return (int)i;
	return -1;
}

void
gob_decode_init(struct gob_decoder *dec, const uint8_t *data, size_t len)
{
	static const uint8_t nothing[1];

	dec->p = len == 0 ? nothing : data;
	dec->limit = dec->p;
	dec->end = dec->p + len;
	dec->error = NULL;
	dec->ntypes = dec->nfields = 0;
}

/* Checks the type of a top-level value, and sets *ref for reading the value. */
static bool
begin_value(struct gob_decoder *dec, const struct gob_schema *schema,
    int64_t id, struct gob_ref *ref)
{
	uint64_t zero = 0;

	if (!check_top(dec, schema, id))
		return false;
	/* A value that is not a structure begins with a 0. */
	if (schema->kind != GOB_STRUCT)
		read_uint(dec, &zero);
	if (zero != 0)
		gob_decode_refuse(dec, "corrupt value");
	*ref = (struct gob_ref){.id = id, .schema = schema};
	return dec->error == NULL;
}

/*
 * A message of length 0 ends the stream. So does the end of the data, except
 * directly after a definition, where it is an error.
 */
int
gob_decode_next(struct gob_decoder *dec, const struct gob_schema *schema,
    struct gob_ref *ref)
{
	bool after_definition = false;
	uint64_t len;
	int64_t id;

	while (dec->error == NULL) {
		dec->p = dec->limit;
		dec->limit = dec->end;
		if (dec->p == dec->end && !after_definition)
			return 0;
		if (!read_uint(dec, &len))
			break;
		if (len == 0) {
			dec->p = dec->limit = dec->end;
			return 0;
		}
		if (len > (size_t)(dec->end - dec->p)) {
			gob_decode_refuse(dec, "truncated");
			break;
		}
		dec->limit = dec->p + len;
		if (!read_int(dec, &id))
			break;
		/* A positive id begins a value, a negative one a definition. */
		if (id > 0)
			return begin_value(dec, schema, id, ref) ? 1 : -1;
		if (id == INT64_MIN || !define(dec, -id))
			gob_decode_refuse(dec, "bad type id");
		else if (dec->p != dec->limit)
			gob_decode_refuse(dec, "extra data in a definition");
		after_definition = true;
	}
	return -1;
}

bool
gob_decode_bool(struct gob_decoder *dec, bool *value)
{
	uint64_t u;
	bool ok = read_uint(dec, &u);

	*value = u != 0;
	return ok;
}

bool
gob_decode_int(struct gob_decoder *dec, int64_t *value)
{
	return read_int(dec, value);
}

bool
gob_decode_uint(struct gob_decoder *dec, uint64_t *value)
{
	return read_uint(dec, value);
}

bool
gob_decode_bytes(struct gob_decoder *dec, const uint8_t **data, size_t *len)
{
	uint64_t n;

	*data = dec->p;
	*len = 0;
	if (!read_uint(dec, &n))
		return false;
	if (n > (size_t)(dec->limit - dec->p))
		return gob_decode_refuse(dec, "truncated");
	*data = dec->p;
	*len = (size_t)n;
	dec->p += n;
	return true;
}

/*
 * Reads the number of elements that follow. Refuses more elements than there
 * are bytes left, because each element takes at least one byte.
 */
bool
gob_decode_count(struct gob_decoder *dec, uint64_t *count)
{
	if (!read_uint(dec, count))
		return false;
	if (*count > (size_t)(dec->limit - dec->p)) {
		*count = 0;
		return gob_decode_refuse(dec, "more elements than data");
	}
	return true;
}

struct gob_ref
gob_key_ref(struct gob_decoder *dec, const struct gob_ref *ref)
{
	const struct gob_type *type = type_find(dec, ref->id);

	return (struct gob_ref){.id = type->key, .schema = ref->schema->key};
}

struct gob_ref
gob_elem_ref(struct gob_decoder *dec, const struct gob_ref *ref)
{
	const struct gob_type *type = type_find(dec, ref->id);

	return (struct gob_ref){.id = type->elem, .schema = ref->schema->elem};
}

void
gob_decode_struct(
    struct gob_decoder *dec, const struct gob_ref *ref, struct gob_struct *st)
{
	st->type = type_find(dec, ref->id);
	st->schema = ref->schema;
	st->number = 0;
}

int
gob_decode_field(
    struct gob_decoder *dec, struct gob_struct *st, struct gob_ref *ref)
{
	const struct gob_member *member;
	int i;

	for (;;) {
		if (dec->error != NULL ||
		    !read_delta(dec, &st->number, st->type->nfields) ||
		    st->number == 0)
			return -1;
		member = &dec->fields[st->type->first + st->number - 1];
		if ((i = field_find(st->schema, member)) != -1) {
			ref->id = member->id;
			ref->schema = st->schema->fields[i].schema;
			return i;
		}
		if (!skip(dec, member->id, 0))
			return -1;
	}
}

static bool
skip(struct gob_decoder *dec, int64_t id, unsigned depth)
{
	const struct gob_type *type;
	uint64_t u;

	if (depth == GOB_DEPTH_MAX)
		return gob_decode_refuse(dec, "nested too deeply");
	if ((type = type_find(dec, id)) == NULL)
		return gob_decode_refuse(dec, "undefined type");
	switch (type->kind) {
	case GOB_BYTES:
	case GOB_STRING:
	case GOB_OPAQUE:
		return skip_bytes(dec);
	case GOB_COMPLEX:
		return read_uint(dec, &u) && read_uint(dec, &u);
	case GOB_INTERFACE:
		return skip_interface(dec);
	case GOB_SLICE:
	case GOB_ARRAY:
	case GOB_MAP:
		return skip_elems(dec, type, depth);
	case GOB_STRUCT:
		return skip_struct(dec, type, depth);
	default:
		return read_uint(dec, &u);
	}
}

static bool
skip_bytes(struct gob_decoder *dec)
{
	const uint8_t *data;
	size_t len;

	return gob_decode_bytes(dec, &data, &len);
}

static bool
skip_elems(struct gob_decoder *dec, const struct gob_type *type, unsigned depth)
{
	uint64_t count;

	if (!gob_decode_count(dec, &count))
		return false;
	for (; count > 0; count--) {
		if (type->kind == GOB_MAP && !skip(dec, type->key, depth + 1))
			return false;
		if (!skip(dec, type->elem, depth + 1))
			return false;
	}
	return true;
}

static bool
skip_struct(
    struct gob_decoder *dec, const struct gob_type *type, unsigned depth)
{
	uint64_t number = 0;

	for (;;) {
		if (!read_delta(dec, &number, type->nfields))
			return false;
		if (number == 0)
			return true;
		if (!skip(dec, dec->fields[type->first + number - 1].id,
			depth + 1))
			return false;
	}
}

/*
 * An interface value consists of the name of its concrete type (empty for nil),
 * the id of that type, and a value with its length.
 */
static bool
skip_interface(struct gob_decoder *dec)
{
	const uint8_t *name;
	size_t len;
	int64_t id;

	if (!gob_decode_bytes(dec, &name, &len))
		return false;
	return len == 0 || (read_int(dec, &id) && skip_bytes(dec));
}
