/*
 * Which workload a pod belongs to. That is the pod's owner, such as a
 * Deployment. Pods without an owner, and the pods of single Jobs, are one
 * workload if they have the same labels, apart from some that are known to
 * change.
 *
 * A workload is described in JSON: Name ("NAMESPACE/NAME"), Namespace, Labels,
 * and Kind, which is the owner's kind, "Job" or "None". A record of format 4
 * has no Kind, and groups all pods by labels.
 */
#ifndef KUBE_FLOWS_WORKLOAD_H
#define KUBE_FLOWS_WORKLOAD_H

#include <jansson.h>
#include <stdbool.h>

struct pod;

/* Labels that change between pods or releases of one workload, then NULL. */
extern const char *const workload_volatile_labels[];
/* Labels that name a workload without an owner, the best first, then NULL. */
extern const char *const workload_name_labels[];

json_t *workload_describe(const struct pod *pod);
/* Returns what policies need of the pod, in the form of a Pod. */
json_t *workload_sample(const struct pod *pod);
/*
 * Returns the kind of the workload's owner, or NULL if the workload is defined
 * by labels.
 */
const char *workload_owner_kind(const json_t *workload);
/*
 * Removes the labels that an older version has stored as part of the workload's
 * identity, and renames the workload if its name came from them.
 */
void workload_drop_volatile(json_t *workload);
/* The pod must be in the workload's namespace. */
bool workload_has(const json_t *workload, const struct pod *pod);
/* Removes the workload's labels that the other description does not have. */
void workload_keep_shared(json_t *workload, const json_t *other);

#endif
