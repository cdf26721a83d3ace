#include <string.h>

#include "weaved/kube/policy/labels.h"

#define LABELS_MAX 512 /* labels of an object, or conditions of a selector */
#define TEXT_MAX 320 /* size of a label's key or value with NUL, bytes */

/*
 * The operators in the requirements of a label selector, such as "In". A
 * TERM_REQUIREMENT stores its operator as one byte of data, and has two parts:
 * the label's key and a TERM_VALUES.
 */
enum relation {
	IN,
	NOT_IN,
	EXISTS,
	DOES_NOT_EXIST,
	RELATIONS
};

static const char *const relations[RELATIONS] = {
    "In", "NotIn", "Exists", "DoesNotExist"};

static bool is_or_absent(const json_t *, json_type);
static struct term *text_new(struct terms *, const char *);
static struct term *unknown_new(struct draft *);
static struct term *requirement_new(
    struct terms *, const char *, uint8_t, struct term *);
static struct term *expression_parse(struct terms *, const json_t *, bool *);
static bool requirement_holds(const struct term *, const struct term *);

/*
 * Returns true if the value has this type or is missing. In the objects of
 * Kubernetes, null means the same as a missing value.
 */
static bool
is_or_absent(const json_t *json, json_type type)
{
	return json == NULL || json_is_null(json) || json_typeof(json) == type;
}

/* Returns NULL if the text is missing or too long, or if there is no memory. */
static struct term *
text_new(struct terms *terms, const char *text)
{
	return text == NULL || strlen(text) >= TEXT_MAX
	    ? NULL
	    : term_text(terms, text);
}

/* Discards the builder's contents and returns a TERM_UNKNOWN instead. */
static struct term *
unknown_new(struct draft *draft)
{
	draft_discard(draft);
	return draft_finish(draft, TERM_UNKNOWN);
}

bool
labels_unknown(const struct term *term)
{
	return term->kind == TERM_UNKNOWN;
}

struct term *
labels_parse(struct terms *terms, json_t *json)
{
	struct draft all = {terms};
	const char *key;
	json_t *value;

	json_object_foreach(json, key, value) {
		struct draft label = {terms};

		draft_add(&label, text_new(terms, key));
		draft_add(&label, text_new(terms, json_string_value(value)));
		draft_add(&all, draft_finish(&label, TERM_LABEL));
	}
	if (all.failed || all.nparts > LABELS_MAX ||
	    !is_or_absent(json, JSON_OBJECT))
		return unknown_new(&all);
	draft_sort(&all);
	return draft_finish(&all, TERM_LABELS);
}

/* Takes over the caller's reference to "values". */
static struct term *
requirement_new(
    struct terms *terms, const char *key, uint8_t relation, struct term *values)
{
	struct draft draft = {terms};

	draft_add(&draft, text_new(terms, key));
	draft_add(&draft, values);
	draft_add_data(&draft, &relation, sizeof(relation));
	return draft_finish(&draft, TERM_REQUIREMENT);
}

/* Sets *known to false if this code does not understand the expression. */
static struct term *
expression_parse(struct terms *terms, const json_t *json, bool *known)
{
	const char *name = json_string_value(json_object_get(json, "operator"));
	const json_t *list = json_object_get(json, "values");
	struct draft values = {terms};
	uint8_t relation = 0;

	while (relation < RELATIONS &&
	    (name == NULL || strcmp(name, relations[relation]) != 0))
		relation++;
	if (relation == IN || relation == NOT_IN)
		for (size_t i = 0; i < json_array_size(list); i++)
			draft_add(&values,
			    text_new(terms,
				json_string_value(json_array_get(list, i))));
	/*
	 * The API server refuses the operators "In" and "NotIn" without values.
	 * If they come nevertheless, we do not know what they mean.
	 */
	if (relation == RELATIONS || (relation <= NOT_IN && values.nparts == 0))
		*known = false;
	draft_sort(&values);
	return requirement_new(terms,
	    json_string_value(json_object_get(json, "key")), relation,
	    draft_finish(&values, TERM_VALUES));
}

struct term *
selector_parse(struct terms *terms, json_t *json)
{
	json_t *labels = json_object_get(json, "matchLabels"), *value;
	const json_t *list = json_object_get(json, "matchExpressions");
	struct draft all = {terms};
	const char *key;
	bool known = is_or_absent(json, JSON_OBJECT) &&
	    is_or_absent(labels, JSON_OBJECT) && is_or_absent(list, JSON_ARRAY);

	json_object_foreach(labels, key, value) {
		struct draft values = {terms};

		draft_add(&values, text_new(terms, json_string_value(value)));
		draft_add(&all,
		    requirement_new(
			terms, key, IN, draft_finish(&values, TERM_VALUES)));
	}
	for (size_t i = 0; i < json_array_size(list); i++)
		draft_add(&all,
		    expression_parse(terms, json_array_get(list, i), &known));
	if (!known || all.failed || all.nparts > LABELS_MAX)
		return unknown_new(&all);
	draft_sort(&all);
	return draft_finish(&all, TERM_SELECTOR);
}

static bool
requirement_holds(const struct term *requirement, const struct term *labels)
{
	const struct term *key = requirement->parts[0];
	const struct term *values = requirement->parts[1], *value = NULL;
	uint8_t relation = *(const uint8_t *)term_data(requirement);
	bool listed = false;

	for (uint32_t i = 0; i < labels->nparts && value == NULL; i++)
		if (labels->parts[i]->parts[0] == key)
			value = labels->parts[i]->parts[1];
	for (uint32_t i = 0; i < values->nparts && value != NULL; i++)
		listed |= values->parts[i] == value;
	switch (relation) {
	case IN:
		return listed;
	case NOT_IN:
		return !listed;
	case EXISTS:
		return value != NULL;
	default:
		return value == NULL;
	}
}

bool
selector_matches(const struct term *selector, const struct term *labels)
{
	if (labels_unknown(selector) || labels_unknown(labels))
		return false;
	for (uint32_t i = 0; i < selector->nparts; i++)
		if (!requirement_holds(selector->parts[i], labels))
			return false;
	return true;
}
