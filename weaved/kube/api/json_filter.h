/*
 * Reduces the API server's JSON, as it arrives, to the fields that we read.
 *
 * Users can put anything into the other fields: NUL characters, broken UTF-16,
 * megabytes of text, thousands of nested brackets. The JSON library would
 * refuse the whole page or event for that, so it never sees them. In the fields
 * that we read, "?" replaces NUL and all characters that are not ASCII.
 */
#ifndef KUBE_API_JSON_FILTER_H
#define KUBE_API_JSON_FILTER_H

#include <stdbool.h>
#include <stddef.h>

#include <jansson.h>

#define JSON_FILTER_KEPT_MAX (4u << 20) /* bytes of the fields that we read */
/*
 * Size limit of a whole object, bytes. The API server accepts 3 MiB, and a JSON
 * escape turns one byte into six.
 */
#define JSON_FILTER_OBJECT_MAX (64u << 20)
#define JSON_FILTER_DEPTH_MAX 16 /* nesting depth of a field that we read */

enum json_filter_result {
	JSON_FILTER_MORE, /* all data has been used */
	JSON_FILTER_ITEM, /* one of a list's "items" is complete */
	/* an event, or a list without its items, is complete */
	JSON_FILTER_WHOLE,
	JSON_FILTER_MALFORMED,
	JSON_FILTER_ENDLESS /* there is no end within JSON_FILTER_OBJECT_MAX */
};

/* Begins as all zeros. Only "damaged" is for the caller to read. */
struct json_filter {
	/* a field of the last item or event was too large, and is missing */
	bool damaged;
	const char *const *fields;
	bool list; /* reading a page of a list, not a stream of events */
	char *text; /* the JSON that is kept */
	size_t len;
	size_t capacity;
	size_t seen; /* bytes since the last item or event */
	size_t depth;
	/* depth of the member that is dropped or kept as a whole, or 0 */
	size_t member_depth;
	bool drop; /* that member is being dropped */
	bool quoted; /* inside a string */
	bool escaped; /* the previous byte was a backslash in a string */
	unsigned digits; /* digits of \uXXXX that are still to come */
	size_t string; /* where the last string begins in "text" */
	size_t item; /* where the present item begins */
	size_t field; /* where a field such as spec.ingress begins, or 0 */
	char path[128]; /* the keys that lead here, each followed by a dot */
	/* length of the path at each depth */
	size_t ends[JSON_FILTER_DEPTH_MAX];
};

/*
 * Begins a page of a list, or a stream of events. "fields" ends with NULL and
 * has paths such as "spec.containers.ports.name", in which arrays do not show.
 * An object's name, namespace and resource version are always kept.
 */
void json_filter_begin(
    struct json_filter *filter, const char *const *fields, bool list);
/*
 * Reads from *data, and advances it, until "end" or until an item, a page or an
 * event is complete. Sets *json to that object, which the caller releases, or
 * to NULL if the object is invalid. After a failure, call json_filter_begin()
 * first.
 */
enum json_filter_result json_filter_read(struct json_filter *filter,
    const char **data, const char *end, json_t **json);
/* Returns true if a list or an event has begun, but has not ended. */
bool json_filter_is_inside(const struct json_filter *filter);
void json_filter_free(struct json_filter *filter);

#endif
