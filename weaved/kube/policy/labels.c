/*
 * Parses and matches labels and selectors, as these interned values:
 *
 *   INTERN_LABELS    any number of INTERN_LABEL, each with a key and a value
 *   INTERN_SELECTOR  any number of INTERN_REQUIREMENT, all of which must hold;
 *                    an entry of "matchLabels" becomes "In" with one value
 *   INTERN_UNKNOWN   stands for either of them if it could not be read
 */
#include <string.h>

#include "weaved/kube/policy/labels.h"

#define LABELS_MAX 512 /* labels of an object, or conditions of a selector */
#define TEXT_MAX 320 /* size of a label's key or value with NUL, bytes */

/* The parts of an INTERN_LABEL, and of an INTERN_REQUIREMENT. */
#define LABEL_KEY 0
#define LABEL_VALUE 1
#define REQUIREMENT_KEY 0
#define REQUIREMENT_VALUES 1

/*
 * The operators in the requirements of a label selector, such as "In". A
 * INTERN_REQUIREMENT stores its operator as one byte of data, and has two
 * parts: the label's key and an INTERN_VALUES.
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
static struct intern *
text_new(struct interns *interns, const char *text)
{
	return text == NULL || strlen(text) >= TEXT_MAX
	    ? NULL
	    : intern_text(interns, text);
}

/* Discards the builder's contents and returns an INTERN_UNKNOWN instead. */
static struct intern *
unknown_new(struct builder *builder)
{
	builder_discard(builder);
	return builder_finish(builder, INTERN_UNKNOWN);
}

bool
labels_unknown(const struct intern *intern)
{
	return intern->kind == INTERN_UNKNOWN;
}

struct intern *
labels_parse(struct interns *interns, json_t *json)
{
	struct builder all = {interns};
	const char *key;
	json_t *value;

	json_object_foreach(json, key, value) {
		struct builder label = {interns};

		builder_add(&label, text_new(interns, key));
		builder_add(
		    &label, text_new(interns, json_string_value(value)));
		builder_add(&all, builder_finish(&label, INTERN_LABEL));
	}
	if (all.failed || all.nparts > LABELS_MAX ||
	    !is_or_absent(json, JSON_OBJECT))
		return unknown_new(&all);
	builder_sort(&all);
	return builder_finish(&all, INTERN_LABELS);
}

/* Takes over the caller's reference to "values". */
static struct intern *
requirement_new(struct interns *interns, const char *key, uint8_t relation,
    struct intern *values)
{
	struct builder builder = {interns};

	builder_add(&builder, text_new(interns, key));
	builder_add(&builder, values);
	builder_add_data(&builder, &relation, sizeof(relation));
	return builder_finish(&builder, INTERN_REQUIREMENT);
}

/* Sets *known to false if this code does not understand the expression. */
static struct intern *
expression_parse(struct interns *interns, const json_t *json, bool *known)
{
	const char *name = json_string_value(json_object_get(json, "operator"));
	const json_t *list = json_object_get(json, "values");
	struct builder values = {interns};
	uint8_t relation = 0;
	bool needs_values;

	while (relation < RELATIONS &&
	    (name == NULL || strcmp(name, relations[relation]) != 0))
		relation++;
	needs_values = relation == IN || relation == NOT_IN;
	if (needs_values)
		for (size_t i = 0; i < json_array_size(list); i++)
			builder_add(&values,
			    text_new(interns,
				json_string_value(json_array_get(list, i))));
	/*
	 * The API server refuses the operators "In" and "NotIn" without values.
	 * If they come nevertheless, we do not know what they mean.
	 */
	if (relation == RELATIONS || (needs_values && values.nparts == 0))
		*known = false;
	builder_sort(&values);
	return requirement_new(interns,
	    json_string_value(json_object_get(json, "key")), relation,
	    builder_finish(&values, INTERN_VALUES));
}

struct intern *
selector_parse(struct interns *interns, json_t *json)
{
	json_t *labels = json_object_get(json, "matchLabels"), *value;
	const json_t *list = json_object_get(json, "matchExpressions");
	struct builder all = {interns};
	const char *key;
	bool known = is_or_absent(json, JSON_OBJECT) &&
	    is_or_absent(labels, JSON_OBJECT) && is_or_absent(list, JSON_ARRAY);

	json_object_foreach(labels, key, value) {
		struct builder values = {interns};

		builder_add(
		    &values, text_new(interns, json_string_value(value)));
		builder_add(&all,
		    requirement_new(interns, key, IN,
			builder_finish(&values, INTERN_VALUES)));
	}
	for (size_t i = 0; i < json_array_size(list); i++)
		builder_add(&all,
		    expression_parse(interns, json_array_get(list, i), &known));
	if (!known || all.failed || all.nparts > LABELS_MAX)
		return unknown_new(&all);
	builder_sort(&all);
	return builder_finish(&all, INTERN_SELECTOR);
}

static bool
requirement_holds(const struct intern *requirement, const struct intern *labels)
{
	const struct intern *key = requirement->parts[REQUIREMENT_KEY];
	const struct intern *values = requirement->parts[REQUIREMENT_VALUES],
			    *value = NULL;
	uint8_t relation = *(const uint8_t *)intern_data(requirement);
	bool listed = false;

	for (uint32_t i = 0; i < labels->nparts && value == NULL; i++)
		if (labels->parts[i]->parts[LABEL_KEY] == key)
			value = labels->parts[i]->parts[LABEL_VALUE];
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
selector_matches(const struct intern *selector, const struct intern *labels)
{
	if (labels_unknown(selector) || labels_unknown(labels))
		return false;
	for (uint32_t i = 0; i < selector->nparts; i++)
		if (!requirement_holds(selector->parts[i], labels))
			return false;
	return true;
}

const struct intern *
labels_key_of(const struct intern *label)
{
	return label->parts[LABEL_KEY];
}

const struct intern *
labels_value_of(const struct intern *label)
{
	return label->parts[LABEL_VALUE];
}

const struct intern *
selector_demand(const struct intern *selector, const struct intern **key)
{
	for (uint32_t i = 0; i < selector->nparts; i++) {
		const struct intern *requirement = selector->parts[i];

		if (*(const uint8_t *)intern_data(requirement) == IN) {
			*key = requirement->parts[REQUIREMENT_KEY];
			return requirement->parts[REQUIREMENT_VALUES];
		}
	}
	return NULL;
}
