/* Encodes and decodes the gob messages that carry DNS names; see entries.h. */
#include <string.h>

#include "weaved/engine/names/entries.h"

#define MESSAGE_MAX (4u << 20)

enum {
	FIELD_TIMESTAMP,
	FIELD_ENTRIES
};

static const struct gob_field entry_fields[] = {
    {"ContainerID", &gob_string, GOB_AT(name_entry, id)},
    {"Origin", &gob_uint, GOB_AT(name_entry, origin)},
    {"Addr", &gob_uint, GOB_AT(name_entry, addr), UINT32_MAX,
	"an address has more than 32 bits"},
    {"Hostname", &gob_string, GOB_AT(name_entry, name)},
    {"Version", &gob_int, GOB_AT(name_entry, version)},
    {"Tombstone", &gob_int, GOB_AT(name_entry, tombstone)}};
static const struct gob_schema entry_schema = {
    .kind = GOB_STRUCT, .name = "Entry", .fields = entry_fields, .nfields = 6};
static const struct gob_schema entries_schema = {
    .kind = GOB_SLICE, .name = "Entries", .elem = &entry_schema};
static const struct gob_field message_fields[] = {
    {"Timestamp", &gob_int}, {"Entries", &entries_schema}};
static const struct gob_schema message_schema = {.kind = GOB_STRUCT,
    .name = "GossipData",
    .fields = message_fields,
    .nfields = 2};

/*
 * Returns true for printable text without spaces. A text that fills its array
 * is refused, because it may have been truncated.
 */
static bool
is_word(const char *text, size_t size)
{
	size_t len = 0;

	while (text[len] > ' ' && text[len] <= '~')
		len++;
	return text[len] == '\0' && len > 0 && len < size - 1;
}

static void
read_entries(struct gob_decoder *dec, const struct gob_ref *at,
    entries_take *take, void *arg)
{
	struct gob_ref elem = gob_elem_ref(dec, at);
	uint64_t count = 0;

	gob_decode_count(dec, &count);
	while (count-- > 0) {
		struct name_entry entry = {0};

		if (!gob_decode_object(dec, &elem, &entry))
			return;
		if (take != NULL && is_word(entry.id, sizeof(entry.id)) &&
		    is_word(entry.name, sizeof(entry.name)) &&
		    entry.version >= 0 && entry.tombstone >= 0)
			take(arg, &entry);
	}
}

bool
entries_decode(const uint8_t *data, size_t len, int64_t *timestamp,
    entries_take *take, void *arg)
{
	struct gob_decoder dec;
	struct gob_struct st;
	struct gob_ref ref;
	int field;

	*timestamp = 0;
	gob_decode_init(&dec, data, len);
	if (gob_decode_next(&dec, &message_schema, &ref) != 1)
		return false;
	gob_decode_struct(&dec, &ref, &st);
	while ((field = gob_decode_field(&dec, &st, &ref)) != -1) {
		if (field == FIELD_TIMESTAMP)
			gob_decode_int(&dec, timestamp);
		else
			read_entries(&dec, &ref, take, arg);
	}
	return dec.error == NULL;
}

bool
entries_encode(struct gob_encoder *enc, int64_t timestamp,
    const struct name_entry *const *entries, size_t n)
{
	struct gob_fields fields = {0};

	gob_encode_init(enc, MESSAGE_MAX);
	gob_encode_begin(enc, &message_schema);
	gob_encode_field(enc, &fields, FIELD_TIMESTAMP);
	gob_encode_int(enc, timestamp);
	if (n > 0) {
		gob_encode_field(enc, &fields, FIELD_ENTRIES);
		gob_encode_count(enc, n);
	}
	for (size_t i = 0; i < n; i++)
		gob_encode_object(enc, &entry_schema, entries[i]);
	gob_encode_struct_end(enc);
	gob_encode_end(enc);
	return !enc->failed;
}
