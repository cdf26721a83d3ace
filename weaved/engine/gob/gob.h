/*
 * The subset of Go's encoding/gob that the mesh uses (protocol-weave.md
 * 5).
 *
 * Both directions use a schema, which describes a type as this side knows it.
 * The decoder compares it with the type that the stream defines, by field names
 * and kinds (5.5), and skips fields that the schema does not have. It copies
 * and allocates nothing: strings and bytes point into the input.
 */
#ifndef ENGINE_GOB_GOB_H
#define ENGINE_GOB_GOB_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum gob_kind {
	GOB_BOOL,
	GOB_INT,
	GOB_UINT,
	GOB_BYTES,
	GOB_STRING,
	GOB_SLICE,
	GOB_MAP,
	GOB_STRUCT,
	/*
	 * The kinds below occur only in streams, where the decoder skips them.
	 */
	GOB_FLOAT,
	GOB_COMPLEX,
	GOB_INTERFACE,
	GOB_ARRAY,
	GOB_OPAQUE
};

struct gob_field;

/*
 * A schema must be constant and not recursive. Its structures have at most 64
 * fields.
 */
struct gob_schema {
	enum gob_kind kind;
	const char *name; /* name of the Go type, or NULL */
	const struct gob_schema *key; /* GOB_MAP: schema of the keys */
	/* GOB_MAP and GOB_SLICE: schema of the elements */
	const struct gob_schema *elem;
	/* GOB_STRUCT: names and schemas of the fields */
	const struct gob_field *fields;
	unsigned nfields;
};

struct gob_decoder;
struct gob_encoder;
struct gob_ref;

typedef bool gob_read(
    struct gob_decoder *dec, const struct gob_ref *ref, void *object);
typedef void gob_write(struct gob_encoder *enc, const void *object);

struct gob_field {
	const char *name;
	const struct gob_schema *schema;
	/*
	 * For gob_decode_object() and gob_encode_object(): offset and size of
	 * the value in our own structure, as GOB_AT() gives them. In our
	 * structure, the value is a bool (GOB_BOOL), an int64_t (GOB_INT), an
	 * unsigned integer (GOB_UINT), a peer's ID as uint64_t (GOB_BYTES), a
	 * char array (GOB_STRING) or another structure (GOB_STRUCT).
	 */
	size_t offset;
	size_t size;
	/* GOB_UINT: largest allowed number, or 0 if there is no limit */
	uint64_t max;
	/* error text for a number larger than "max" */
	const char *refusal;
	/*
	 * Custom functions to read and write the value, or NULL. Their
	 * parameter "object" points to the whole structure. A value whose bytes
	 * in the structure are all 0 is not written.
	 */
	gob_read *read;
	gob_write *write;
};

#define GOB_AT(structure, field)           \
	offsetof(struct structure, field), \
	    sizeof(((struct structure *)0)->field)

extern const struct gob_schema gob_bool, gob_int, gob_uint, gob_bytes,
    gob_string;

/*
 * The decoder refuses a stream that exceeds these limits. Real streams stay
 * below a tenth of them.
 */
#define GOB_TYPES_MAX 64 /* maximum number of types defined in one stream */
/* maximum number of fields in all structure types of one stream */
#define GOB_FIELDS_MAX 512
#define GOB_DEPTH_MAX 32 /* maximum nesting of a value that is skipped */

struct gob_member {
	const uint8_t *name;
	size_t len;
	int64_t id;
};

struct gob_type {
	int64_t id;
	enum gob_kind kind;
	int64_t key, elem;
	/* "first" is an index into gob_decoder.fields */
	unsigned first, nfields;
};

/*
 * Reads one stream. After the first error, every later call fails too and reads
 * zero values, so that a caller can check once at the end of a value.
 */
struct gob_decoder {
	const uint8_t *p; /* next byte to read */
	const uint8_t *limit; /* end of the current message */
	const uint8_t *end; /* end of the stream */
	const char *error; /* error text, or NULL if there was no error */
	unsigned ntypes, nfields;
	struct gob_type types[GOB_TYPES_MAX];
	/* the schema that each type is known to fit, or NULL */
	const struct gob_schema *fits[GOB_TYPES_MAX];
	struct gob_member fields[GOB_FIELDS_MAX];
};

/*
 * A value that can be read next: its type in the stream, and our schema for it.
 */
struct gob_ref {
	int64_t id;
	const struct gob_schema *schema;
};

/* A structure that is being read. */
struct gob_struct {
	const struct gob_type *type;
	const struct gob_schema *schema;
	uint64_t number; /* number of the current field, counting from 1 */
};

/* The bytes at "data" must stay valid while the decoder is in use. */
void gob_decode_init(struct gob_decoder *dec, const uint8_t *data, size_t len);
/*
 * Finds the next value in the stream. Skips what was not read of the previous
 * value, and reads type definitions on the way. Returns 1 if there is a value,
 * described by *ref, and 0 at the regular end of the stream. On error, for
 * example if the value's type does not fit "schema", returns -1 with the reason
 * in dec->error.
 */
int gob_decode_next(struct gob_decoder *dec, const struct gob_schema *schema,
    struct gob_ref *ref);

/*
 * These functions read a value of the kind GOB_BOOL, GOB_INT or GOB_UINT. They
 * return false on error, with the reason in dec->error.
 */
bool gob_decode_bool(struct gob_decoder *dec, bool *value);
bool gob_decode_int(struct gob_decoder *dec, int64_t *value);
bool gob_decode_uint(struct gob_decoder *dec, uint64_t *value);
/*
 * For GOB_BYTES and GOB_STRING. The data has no terminating NUL and may contain
 * any byte.
 */
bool gob_decode_bytes(
    struct gob_decoder *dec, const uint8_t **data, size_t *len);

/*
 * To read a slice, read the count, then this number of elements. For a map,
 * read a key before each element. The count never exceeds the number of bytes
 * left.
 */
bool gob_decode_count(struct gob_decoder *dec, uint64_t *count);
struct gob_ref gob_key_ref(struct gob_decoder *dec, const struct gob_ref *ref);
struct gob_ref gob_elem_ref(struct gob_decoder *dec, const struct gob_ref *ref);

/*
 * To read a structure, call gob_decode_struct(), then gob_decode_field() for
 * each field. gob_decode_field() returns the field's index in the schema, and
 * sets *ref to the value to read next. At the end of the structure or after an
 * error, it returns -1. Fields that the schema does not have are skipped.
 */
void gob_decode_struct(
    struct gob_decoder *dec, const struct gob_ref *ref, struct gob_struct *st);
int gob_decode_field(
    struct gob_decoder *dec, struct gob_struct *st, struct gob_ref *ref);
/*
 * Reads a structure from the stream into our own structure "object". The schema
 * says at which offset each field is stored. Text that is too long is cut.
 * Returns false on error.
 */
bool gob_decode_object(
    struct gob_decoder *dec, const struct gob_ref *ref, void *object);
/* Sets the decoder's error, unless it is set already. Returns false. */
bool gob_decode_refuse(struct gob_decoder *dec, const char *error);

#define GOB_SCHEMAS_MAX 32 /* maximum number of composite types in one stream */

/*
 * Writes one stream into its own buffer. If there is no memory, or the stream
 * would exceed "max" bytes, "failed" becomes true and later calls do nothing.
 */
struct gob_encoder {
	uint8_t *data;
	size_t len;
	size_t size;
	size_t max;
	size_t message; /* offset in data at which the current message starts */
	bool failed;
	unsigned nschemas;
	const struct gob_schema *schemas[GOB_SCHEMAS_MAX];
};

/*
 * Numbers the fields of a structure that is being written. Must be zeroed
 * first.
 */
struct gob_fields {
	unsigned next;
};

void gob_encode_init(struct gob_encoder *enc, size_t max);
void gob_encode_free(struct gob_encoder *enc);
/* Appends bytes that are not part of a gob value, such as a tag or a body. */
void gob_encode_raw(struct gob_encoder *enc, const void *data, size_t len);

/*
 * Call gob_encode_begin() before and gob_encode_end() after each top-level
 * value. Type definitions that the stream does not have yet are written first.
 */
void gob_encode_begin(struct gob_encoder *enc, const struct gob_schema *schema);
void gob_encode_end(struct gob_encoder *enc);

void gob_encode_bool(struct gob_encoder *enc, bool value);
void gob_encode_int(struct gob_encoder *enc, int64_t value);
void gob_encode_uint(struct gob_encoder *enc, uint64_t value);
void gob_encode_bytes(struct gob_encoder *enc, const void *data, size_t len);
void gob_encode_text(struct gob_encoder *enc, const char *text);
/* Call this before the elements of a slice, or before the pairs of a map. */
void gob_encode_count(struct gob_encoder *enc, uint64_t count);
/*
 * Call this before the value of each field. The fields must come in ascending
 * order. The caller must omit the fields that Go would omit, such as those that
 * are 0, false or an empty string (protocol-weave.md 5.3). A map that is
 * present but empty gets a count of 0.
 */
void gob_encode_field(
    struct gob_encoder *enc, struct gob_fields *fields, unsigned number);
void gob_encode_struct_end(struct gob_encoder *enc);
/*
 * Writes a structure, as the schema's fields say. Like Go, omits fields that
 * are 0, false or an empty string.
 */
void gob_encode_object(struct gob_encoder *enc, const struct gob_schema *schema,
    const void *object);

/*
 * Each of these functions writes a message that consists of one scalar value.
 */
void gob_encode_value_uint(struct gob_encoder *enc, uint64_t value);
void gob_encode_value_bytes(
    struct gob_encoder *enc, const void *data, size_t len);
void gob_encode_value_text(struct gob_encoder *enc, const char *text);

#endif
