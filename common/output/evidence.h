/*
 * The judgements of "weavectl config compliance". "kubectl weave compliance"
 * only joins those of all nodes. All texts are safe for a terminal.
 */
#ifndef COMMON_OUTPUT_EVIDENCE_H
#define COMMON_OUTPUT_EVIDENCE_H

#include <jansson.h>

#include "common/output/findings.h"

/* The parts of a report that these functions need. */
#define EVIDENCE_PARTS (FINDINGS_PARTS | CTL_SHOW_SECURITY)

/* Returns all traffic of this host that weaved does not encrypt: Kind, Text. */
json_t *evidence_unencrypted(const struct report *report);
/* Returns what protects less than it should: Number, Text. */
json_t *evidence_problems(const struct report *report);
/* Returns the names for Ingress and for Egress, or NULL if they are unknown. */
json_t *evidence_open_namespaces(const struct report *report);
/*
 * Returns the ports that namespaces with default deny open to everybody:
 * Namespace, Direction, AllPods, SomePods. Returns NULL if they are unknown.
 */
json_t *evidence_open_ports(const struct report *report);
/* Returns the finding about a weak password, or NULL. */
const struct ctl_cause *evidence_weak_password(const struct report *report);
/* Returns why packets to this peer are not encrypted, or NULL if they are. */
const char *evidence_why_unencrypted(const struct ctl_connection *row);

#endif
