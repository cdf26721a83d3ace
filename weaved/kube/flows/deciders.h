/* Names the policies and rules that decide about a connection. */
#ifndef KUBE_FLOWS_DECIDERS_H
#define KUBE_FLOWS_DECIDERS_H

#include "weaved/kube/policy/verdict.h"

/*
 * Adds the deciding rules of cluster policies: of the sides that refuse if the
 * connection is refused, otherwise of the sides that allow it.
 */
void deciders_add_rules(
    const struct connection *connection, bool refused, json_t *deciders);
/*
 * Adds the sides that refuse, each with the denying rule or with the policies
 * that isolate its pod.
 */
void deciders_add_refusers(
    const struct connection *connection, json_t *reasons);
/* Names the rule whose domainNames may allow a connection. */
json_t *deciders_name_domains(const struct decider *rule);
/*
 * Returns one string for what allows the connection at this side or, unless it
 * has "passed", for what refuses it. Returns NULL if no policy does that.
 */
json_t *deciders_name(
    const struct connection *connection, enum direction direction, bool passed);

#endif
