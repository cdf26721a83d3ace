/*
 * The filter for the API server's JSON, on the input as a list and as an event.
 * If the JSON library can read the input, the filter must read it, too, and
 * must keep the same name of the object.
 */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "weaved/kube/policy/object.h"
#include "weaved/kube/api/json_filter.h"

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

static size_t
depth_of(json_t *json)
{
	size_t deepest = 0, depth, i;
	const char *key;
	json_t *value;

	json_object_foreach(json, key, value)
		if ((depth = depth_of(value)) > deepest)
			deepest = depth;
	json_array_foreach(json, i, value)
		if ((depth = depth_of(value)) > deepest)
			deepest = depth;
	return deepest + 1;
}

/* Returns the first complete event, or list without its items, or NULL. */
static json_t *
sift(const char *data, size_t size, bool list)
{
	const char *end = data + size;
	struct json_filter filter = {0};
	json_t *json;

	json_filter_begin(&filter, pod_fields, list);
	while (json_filter_read(&filter, &data, end, &json) == JSON_FILTER_ITEM)
		json_decref(json);
	json_filter_free(&filter);
	return json;
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const char *text = (const char *)data, *name, *kept;
	json_t *whole = json_loadb(text, size, JSON_REJECT_DUPLICATES, NULL);
	json_t *list = sift(text, size, true), *event = sift(text, size, false);

	if (json_is_object(whole) && depth_of(whole) < JSON_FILTER_DEPTH_MAX &&
	    size < JSON_FILTER_KEPT_MAX) {
		name = object_name(json_object_get(whole, "object"), "name");
		kept = object_name(json_object_get(event, "object"), "name");
		/*
		 * The API server writes the keys of its fields without escapes.
		 */
		if (list == NULL || event == NULL ||
		    (name != NULL && memchr(text, '\\', size) == NULL &&
			(kept == NULL || strcmp(name, kept) != 0)))
			abort();
	}
	json_decref(whole);
	json_decref(list);
	json_decref(event);
	return 0;
}
