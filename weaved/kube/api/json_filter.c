/*
 * The filter recognizes only strings, brackets, commas and colons, and leaves
 * the rest of the syntax to the JSON library. It copies what it keeps to
 * "text". A member that is dropped becomes DROPPED, so the commas around it can
 * stay. An item of a list is parsed as soon as it ends, and leaves a 0 in the
 * text. The page
 *
 *   {"kind":"PodList","items":[{"metadata":{"name":"a","uid":"1"}}]}
 *
 * yields the item {"metadata":{"name":"a","":0}} and then the "envelope", which
 * is all that surrounds the objects: {"":0,"items":[0]}.
 *
 * At each colon, the path of keys that leads there decides about the member:
 *
 *   MATCH_PREFIX  keep the key, and decide again about each member inside
 *   MATCH_FIELD   keep the whole member
 *   MATCH_NONE    drop the whole member
 *
 * In the last two cases, "member_depth" is set until the member ends, and keys
 * inside it are not examined.
 *
 * json_filter_read() drops white space outside strings, and gives each other
 * byte to one of three functions:
 *
 *    json_filter_skip()    while "drop" is set, until the member ends
 *    json_filter_quoted()  while "quoted" is set, until the string ends
 *    json_filter_byte()    otherwise
 */
#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "weaved/kube/api/json_filter.h"

#define DROPPED "\"\":0"
/* Beyond JSON_FILTER_KEPT_MAX, only small fields and punctuation are kept. */
#define TEXT_MAX (JSON_FILTER_KEPT_MAX + (1u << 20))
/* A field up to this size is always kept: it may be a pod's node or address. */
#define SMALL_FIELD_MAX 4096
#define ESCAPE_DIGITS 4 /* hex digits of an escape with "u" */
#define ASCII_MAX 127
#define ITEM_DEPTH 3 /* {"items":[{ */
#define OBJECT_DEPTH 2 /* {"object":{ */

enum match {
	MATCH_NONE,
	MATCH_PREFIX, /* the path leads to a field that is kept */
	MATCH_FIELD
};

static const char *const envelope[] = {
    "type", "metadata.resourceVersion", "metadata.continue", NULL};
/* "code" is the HTTP status in an event of the type ERROR. */
static const char *const identity[] = {"metadata.name", "metadata.namespace",
    "metadata.resourceVersion", "code", NULL};

void
json_filter_begin(
    struct json_filter *filter, const char *const *fields, bool list)
{
	json_filter_free(filter);
	*filter = (struct json_filter){.fields = fields, .list = list};
}

void
json_filter_free(struct json_filter *filter)
{
	free(filter->text);
}

bool
json_filter_is_inside(const struct json_filter *filter)
{
	return filter->depth > 0;
}

/*
 * Compares a path with a list of fields. The path is not empty, and ends with a
 * dot.
 */
static enum match
match(const char *const *fields, const char *path)
{
	size_t len = strlen(path) - 1;

	for (; *fields != NULL; fields++) {
		if (strncmp(*fields, path, len) != 0)
			continue;
		if ((*fields)[len] == '\0')
			return MATCH_FIELD;
		if ((*fields)[len] == '.')
			return MATCH_PREFIX;
	}
	return MATCH_NONE;
}

/*
 * Decides whether the current member is kept: by the envelope's fields outside
 * an object, and by its identity and the caller's fields inside.
 */
static enum match
json_filter_match(const struct json_filter *filter)
{
	const char *root = filter->list ? "items." : "object.";
	const char *path = filter->path;
	enum match found;

	if (strncmp(path, root, strlen(root)) != 0)
		return match(envelope, path);
	path += strlen(root);
	if (*path == '\0')
		return MATCH_PREFIX;
	found = match(identity, path);
	return found != MATCH_NONE ? found : match(filter->fields, path);
}

/* Returns the depth of members such as metadata.labels or spec.ingress. */
static size_t
field_depth(const struct json_filter *filter)
{
	return (filter->list ? ITEM_DEPTH : OBJECT_DEPTH) + 1;
}

/*
 * Drops the member that begins at offset "start", including its bytes that have
 * not arrived yet. Returns false if there is no room for DROPPED.
 */
static bool
json_filter_drop(struct json_filter *filter, size_t start, size_t depth)
{
	filter->len = start + strlen(DROPPED);
	filter->member_depth = depth;
	filter->drop = true;
	if (!ARRAY_RESERVE(
		filter->text, filter->capacity, filter->len, TEXT_MAX))
		return false;
	memcpy(filter->text + start, DROPPED, filter->len - start);
	return true;
}

/*
 * Appends a byte, unless its member is being dropped. If the buffer is full,
 * drops the current field, so that the object's name and version can still be
 * read. Returns false if there is no room even so.
 */
static bool
json_filter_put(struct json_filter *filter, char c)
{
	if (filter->drop)
		return true;
	if (filter->len >= JSON_FILTER_KEPT_MAX && filter->field != 0 &&
	    filter->len - filter->field > SMALL_FIELD_MAX) {
		filter->damaged = true;
		return json_filter_drop(
		    filter, filter->field, field_depth(filter));
	}
	if (filter->len == filter->capacity &&
	    !ARRAY_RESERVE(
		filter->text, filter->capacity, filter->len + 1, TEXT_MAX))
		return false;
	filter->text[filter->len++] = c;
	return true;
}

/* Turns an escape of NUL or of a non-ASCII character into that of "?". */
static void
sanitize_escape(char *digits)
{
	const bool is_nul = memcmp(digits, "0000", ESCAPE_DIGITS) == 0;
	/* Any hex number above 007f sorts after "007g". */
	const bool above_ascii = memcmp(digits, "007g", ESCAPE_DIGITS) > 0;

	if (is_nul || above_ascii)
		memcpy(
		    digits, (const char[]){'0', '0', '3', 'f'}, ESCAPE_DIGITS);
}

/*
 * Handles a byte of a string, after the opening quote. Returns false if there
 * is no room for it.
 */
static bool
json_filter_quoted(struct json_filter *filter, char c)
{
	bool ends_escape = filter->digits == 1;

	if (filter->digits > 0)
		filter->digits--;
	else if (filter->escaped && c == 'u')
		filter->digits = ESCAPE_DIGITS;
	filter->quoted = filter->escaped || c != '"';
	filter->escaped = !filter->escaped && c == '\\';
	if (!json_filter_put(filter, (unsigned char)c > ASCII_MAX ? '?' : c))
		return false;
	if (ends_escape && !filter->drop)
		sanitize_escape(filter->text + filter->len - ESCAPE_DIGITS);
	return true;
}

/* Returns true if the member at offset "at" follows a DROPPED member. */
static bool
follows_dropped(const char *text, size_t at)
{
	const size_t len = strlen(DROPPED ",");

	return at > len && memcmp(text + at - len, DROPPED ",", len) == 0 &&
	    strchr("{,", text[at - len - 1]) != NULL;
}

/*
 * Keeps or drops the member whose key and colon are at the end of the text. A
 * member whose path is too long to store is dropped. Returns false if there is
 * no key, or no room.
 */
static bool
json_filter_member(struct json_filter *filter)
{
	size_t at = filter->ends[filter->depth], len;
	enum match found = MATCH_NONE;

	if (filter->len < filter->string + strlen("\"\":"))
		return false;
	len = filter->len - filter->string - strlen("\"\":");
	if (at + len + sizeof(".") <= sizeof(filter->path)) {
		memcpy(
		    filter->path + at, filter->text + filter->string + 1, len);
		memcpy(filter->path + at + len, ".", sizeof("."));
		found = json_filter_match(filter);
	}
	if (filter->depth == field_depth(filter))
		filter->field = filter->string;
	if (found == MATCH_FIELD)
		filter->member_depth = filter->depth;
	if (found != MATCH_NONE)
		return true;
	/* Merge consecutive DROPPED members, to leave less to parse. */
	if (follows_dropped(filter->text, filter->string))
		filter->string -= strlen(DROPPED ",");
	return json_filter_drop(filter, filter->string, filter->depth);
}

/*
 * Called after a closing bracket. If the bracket completes an item, a page or
 * an event, parses its text into *json.
 */
static enum json_filter_result
json_filter_after_bracket(struct json_filter *filter, json_t **json)
{
	const bool ends_whole = filter->depth == 0;
	const bool ends_item =
	    filter->depth == ITEM_DEPTH - 1 && filter->item != 0;
	const size_t start = ends_whole ? 0 : filter->item;

	if (!ends_whole && !ends_item)
		return JSON_FILTER_MORE;
	*json = json_loadb(filter->text + start, filter->len - start, 0, NULL);
	filter->len = filter->string = start;
	filter->item = filter->seen = 0;
	if (ends_whole)
		return JSON_FILTER_WHOLE;
	filter->text[filter->len++] = '0'; /* placeholder for the item */
	return JSON_FILTER_ITEM;
}

/*
 * Handles a byte outside a string, other than white space: copies it, tracks
 * the depth and the path, and decides about a member at its colon. Returns what
 * json_filter_read() does.
 */
static enum json_filter_result
json_filter_byte(struct json_filter *filter, char c, json_t **json)
{
	bool opens = c == '{' || c == '[', closes = c == '}' || c == ']';

	if (filter->depth == 0 && c != '{')
		return JSON_FILTER_MALFORMED;
	/* These bytes end the current member of this depth. */
	if (closes || c == ',') {
		if (filter->depth == filter->member_depth) {
			filter->member_depth = 0;
			filter->drop = false;
		}
		if (filter->depth == field_depth(filter))
			filter->field = 0;
	}
	filter->digits = 0;
	filter->quoted = c == '"';
	if (filter->quoted && !filter->drop)
		filter->string = filter->len;
	if (!json_filter_put(filter, c))
		return JSON_FILTER_MALFORMED;
	if (opens)
		filter->depth++;
	else if (closes)
		filter->depth--;
	/* Inside a member that is kept or dropped whole, no path is needed. */
	if (filter->member_depth != 0)
		return JSON_FILTER_MORE;
	if (filter->depth == JSON_FILTER_DEPTH_MAX)
		return JSON_FILTER_MALFORMED;
	if (c == ':' && !json_filter_member(filter))
		return JSON_FILTER_MALFORMED;
	if (opens) {
		filter->ends[filter->depth] = strlen(filter->path);
		if (filter->list && filter->depth == ITEM_DEPTH)
			filter->item = filter->len - 1;
	} else if (closes || c == ',')
		filter->path[filter->ends[filter->depth]] = '\0';
	return closes ? json_filter_after_bracket(filter, json)
		      : JSON_FILTER_MORE;
}

/*
 * Most bytes belong to dropped members, so this loop is tight. Returns where
 * the member ends, or where the data does.
 */
static const char *
json_filter_skip(struct json_filter *filter, const char *at, const char *end)
{
	bool quoted = filter->quoted, escaped = filter->escaped;
	size_t depth = filter->depth;

	for (; at < end; at++)
		if (escaped)
			escaped = false;
		else if (quoted) {
			while (at < end - 1 && *at != '"' && *at != '\\')
				at++;
			quoted = *at != '"';
			escaped = *at == '\\';
		} else if (*at == '"')
			quoted = true;
		else if (*at == '{' || *at == '[')
			depth++;
		else if (*at == '}' || *at == ']' || *at == ',') {
			if (depth == filter->member_depth)
				break;
			if (*at != ',')
				depth--;
		}
	filter->quoted = quoted;
	filter->escaped = escaped;
	filter->depth = depth;
	return at;
}

enum json_filter_result
json_filter_read(struct json_filter *filter, const char **data, const char *end,
    json_t **json)
{
	enum json_filter_result result = JSON_FILTER_MORE;

	*json = NULL;
	while (result == JSON_FILTER_MORE && *data < end) {
		const char *from = *data;
		char c;

		/*
		 * Leave the last byte to the code below, which checks the size.
		 */
		if (filter->drop) {
			*data = json_filter_skip(filter, from, end - 1);
			filter->seen += (size_t)(*data - from);
		}
		c = *(*data)++;
		if (filter->seen++ == 0)
			filter->damaged = false;
		if (filter->seen > JSON_FILTER_OBJECT_MAX)
			result = JSON_FILTER_ENDLESS;
		else if (filter->quoted)
			result = json_filter_quoted(filter, c)
			    ? JSON_FILTER_MORE
			    : JSON_FILTER_MALFORMED;
		else if (c != ' ' && c != '\n' && c != '\t' && c != '\r')
			result = json_filter_byte(filter, c, json);
	}
	return result;
}
