/*
 * Labels of pods and namespaces, and the selectors that match them. Both are
 * interned (intern.h).
 */
#ifndef KUBE_POLICY_LABELS_H
#define KUBE_POLICY_LABELS_H

#include <stdbool.h>

#include <jansson.h>

#include "weaved/kube/policy/intern.h"

/*
 * Read an object of labels, or a LabelSelector; json may be NULL. If json is
 * invalid, or has more labels than this code keeps, return a value for which
 * labels_unknown() is true.
 */
struct intern *labels_parse(struct interns *interns, json_t *json);
struct intern *selector_parse(struct interns *interns, json_t *json);
/*
 * Returns true if the value stands for labels or a selector that labels_parse()
 * or selector_parse() could not read. Then it is unknown whether the labels
 * match the selector, so the caller must assume the answer that refuses more
 * connections.
 */
bool labels_unknown(const struct intern *intern);
/*
 * Returns true if the labels fulfil all conditions of the selector. Returns
 * false if labels_unknown() is true for the selector or for the labels.
 */
bool selector_matches(
    const struct intern *selector, const struct intern *labels);
/* Returns the key and the value of one of the parts of readable labels. */
const struct intern *labels_key_of(const struct intern *label);
const struct intern *labels_value_of(const struct intern *label);
/*
 * If the selector matches only labels in which some key has one of some values,
 * returns that INTERN_VALUES and sets *key. Otherwise returns NULL.
 */
const struct intern *selector_demand(
    const struct intern *selector, const struct intern **key);

#endif
