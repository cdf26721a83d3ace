/*
 * Knows only strings, brackets, commas and colons, and leaves the rest of the
 * syntax to the JSON library. A member that is dropped becomes DROPPED, so the
 * commas around it can stay.
 */
#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "weaved/kube/sieve.h"

#define DROPPED "\"\":0"
/* Beyond SIEVE_KEPT_MAX, there is room for small fields and punctuation. */
#define TEXT_MAX (SIEVE_KEPT_MAX + (1u << 20))
/* A field up to this size stays, because it may be a pod's node or address. */
#define SMALL 4096
#define ITEM_DEPTH 3 /* {"items":[{ */
#define OBJECT_DEPTH 2 /* {"object":{ */

enum match {
	MATCH_NONE,
	MATCH_WAY, /* the path leads to a field that is kept */
	MATCH_FIELD
};

static const char *const envelope[] = {
    "type", "metadata.resourceVersion", "metadata.continue", NULL};
/* "code" is the HTTP status in an event of the type ERROR. */
static const char *const identity[] = {"metadata.name", "metadata.namespace",
    "metadata.resourceVersion", "code", NULL};

static enum match match(const char *const *, const char *);
static enum match sieve_match(const struct sieve *);
static size_t field_depth(const struct sieve *);
static bool sieve_drop(struct sieve *, size_t, size_t);
static bool sieve_put(struct sieve *, char);
static bool sieve_quoted(struct sieve *, char);
static bool sieve_member(struct sieve *);
static const char *sieve_skip(struct sieve *, const char *, const char *);
static enum sieve_result sieve_close(struct sieve *, json_t **);
static enum sieve_result sieve_byte(struct sieve *, char, json_t **);

void
sieve_begin(struct sieve *sieve, const char *const *fields, bool list)
{
	sieve_free(sieve);
	*sieve = (struct sieve){.fields = fields, .list = list};
}

void
sieve_free(struct sieve *sieve)
{
	free(sieve->text);
}

bool
sieve_is_inside(const struct sieve *sieve)
{
	return sieve->depth > 0;
}

/* The path is not empty, and ends with a dot. */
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
			return MATCH_WAY;
	}
	return MATCH_NONE;
}

static enum match
sieve_match(const struct sieve *sieve)
{
	const char *root = sieve->list ? "items." : "object.";
	const char *path = sieve->path;
	enum match found;

	if (strncmp(path, root, strlen(root)) != 0)
		return match(envelope, path);
	path += strlen(root);
	if (*path == '\0')
		return MATCH_WAY;
	found = match(identity, path);
	return found != MATCH_NONE ? found : match(sieve->fields, path);
}

/* Returns the depth of members such as metadata.labels or spec.ingress. */
static size_t
field_depth(const struct sieve *sieve)
{
	return (sieve->list ? ITEM_DEPTH : OBJECT_DEPTH) + 1;
}

/* Drops the member that begins here in the text, and all that follows of it. */
static bool
sieve_drop(struct sieve *sieve, size_t start, size_t depth)
{
	sieve->len = start + strlen(DROPPED);
	sieve->member = depth;
	sieve->drop = true;
	if (!ARRAY_RESERVE(sieve->text, sieve->room, sieve->len, TEXT_MAX))
		return false;
	memcpy(sieve->text + start, DROPPED, sieve->len - start);
	return true;
}

/*
 * If there is no room, drops the present field, so that the object's name and
 * version can still be read.
 */
static bool
sieve_put(struct sieve *sieve, char c)
{
	if (sieve->drop)
		return true;
	if (sieve->len >= SIEVE_KEPT_MAX && sieve->field != 0 &&
	    sieve->len - sieve->field > SMALL) {
		sieve->damaged = true;
		return sieve_drop(sieve, sieve->field, field_depth(sieve));
	}
	if (sieve->len == sieve->room &&
	    !ARRAY_RESERVE(sieve->text, sieve->room, sieve->len + 1, TEXT_MAX))
		return false;
	sieve->text[sieve->len++] = c;
	return true;
}

/* Takes a byte of a string, after the opening quote. */
static bool
sieve_quoted(struct sieve *sieve, char c)
{
	bool last = sieve->digits == 1;
	char *digits;

	if (sieve->digits > 0)
		sieve->digits--;
	else if (sieve->escaped && c == 'u')
		sieve->digits = 4;
	sieve->quoted = sieve->escaped || c != '"';
	sieve->escaped = !sieve->escaped && c == '\\';
	if (!sieve_put(sieve, (unsigned char)c > 127 ? '?' : c))
		return false;
	if (!last || sieve->drop)
		return true;
	digits = sieve->text + sieve->len - 4;
	if (memcmp(digits, "0000", 4) == 0 || memcmp(digits, "007g", 4) > 0)
		memcpy(digits, (const char[]){'0', '0', '3', 'f'}, 4);
	return true;
}

/* Decides about the member whose key and colon are at the end of the text. */
static bool
sieve_member(struct sieve *sieve)
{
	size_t at = sieve->ends[sieve->depth], len;
	enum match found = MATCH_NONE;

	if (sieve->len < sieve->string + strlen("\"\":"))
		return false;
	len = sieve->len - sieve->string - strlen("\"\":");
	if (at + len + 2 <= sizeof(sieve->path)) {
		memcpy(sieve->path + at, sieve->text + sieve->string + 1, len);
		memcpy(sieve->path + at + len, ".", 2);
		found = sieve_match(sieve);
	}
	if (sieve->depth == field_depth(sieve))
		sieve->field = sieve->string;
	if (found == MATCH_FIELD)
		sieve->member = sieve->depth;
	if (found != MATCH_NONE)
		return true;
	/* One DROPPED can stand for several members, which is less to parse. */
	at = sieve->string;
	if (at > sizeof(DROPPED) &&
	    memcmp(sieve->text + at - sizeof(DROPPED), DROPPED ",",
		sizeof(DROPPED)) == 0 &&
	    strchr("{,", sieve->text[at - sizeof(DROPPED) - 1]) != NULL)
		sieve->string -= sizeof(DROPPED);
	return sieve_drop(sieve, sieve->string, sieve->depth);
}

/* Called after a closing bracket. */
static enum sieve_result
sieve_close(struct sieve *sieve, json_t **json)
{
	size_t start = sieve->depth == 0 ? 0 : sieve->item;

	if (sieve->depth > 0 && (sieve->depth != ITEM_DEPTH - 1 || start == 0))
		return SIEVE_MORE;
	*json = json_loadb(sieve->text + start, sieve->len - start, 0, NULL);
	sieve->len = sieve->string = start;
	sieve->item = sieve->seen = 0;
	if (sieve->depth == 0)
		return SIEVE_WHOLE;
	sieve->text[sieve->len++] = '0'; /* takes the place of the item */
	return SIEVE_ITEM;
}

/* Takes a byte that is neither white space nor a part of a string. */
static enum sieve_result
sieve_byte(struct sieve *sieve, char c, json_t **json)
{
	bool opens = c == '{' || c == '[', closes = c == '}' || c == ']';

	if (sieve->depth == 0 && c != '{')
		return SIEVE_MALFORMED;
	if (closes || c == ',') {
		if (sieve->depth == sieve->member) {
			sieve->member = 0;
			sieve->drop = false;
		}
		if (sieve->depth == field_depth(sieve))
			sieve->field = 0;
	}
	sieve->digits = 0;
	if ((sieve->quoted = c == '"') && !sieve->drop)
		sieve->string = sieve->len;
	if (!sieve_put(sieve, c))
		return SIEVE_MALFORMED;
	sieve->depth = sieve->depth + opens - closes;
	if (sieve->member != 0)
		return SIEVE_MORE;
	if (sieve->depth == SIEVE_DEPTH_MAX ||
	    (c == ':' && !sieve_member(sieve)))
		return SIEVE_MALFORMED;
	if (opens) {
		sieve->ends[sieve->depth] = strlen(sieve->path);
		if (sieve->list && sieve->depth == ITEM_DEPTH)
			sieve->item = sieve->len - 1;
	} else if (closes || c == ',')
		sieve->path[sieve->ends[sieve->depth]] = '\0';
	return closes ? sieve_close(sieve, json) : SIEVE_MORE;
}

/*
 * Most bytes belong to dropped members, so this loop is tight. Returns where
 * the member ends, or where the data does.
 */
static const char *
sieve_skip(struct sieve *sieve, const char *at, const char *end)
{
	bool quoted = sieve->quoted, escaped = sieve->escaped;
	size_t depth = sieve->depth;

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
			if (depth == sieve->member)
				break;
			depth -= *at != ',';
		}
	sieve->quoted = quoted;
	sieve->escaped = escaped;
	sieve->depth = depth;
	return at;
}

enum sieve_result
sieve_read(
    struct sieve *sieve, const char **data, const char *end, json_t **json)
{
	enum sieve_result result = SIEVE_MORE;

	*json = NULL;
	while (result == SIEVE_MORE && *data < end) {
		const char *from = *data;
		char c;

		/* The last byte takes the usual way, which checks the size. */
		if (sieve->drop) {
			*data = sieve_skip(sieve, from, end - 1);
			sieve->seen += (size_t)(*data - from);
		}
		c = *(*data)++;
		if (sieve->seen++ == 0)
			sieve->damaged = false;
		if (sieve->seen > SIEVE_OBJECT_MAX)
			result = SIEVE_ENDLESS;
		else if (sieve->quoted)
			result = sieve_quoted(sieve, c) ? SIEVE_MORE
							: SIEVE_MALFORMED;
		else if (c != ' ' && c != '\n' && c != '\t' && c != '\r')
			result = sieve_byte(sieve, c, json);
	}
	return result;
}
