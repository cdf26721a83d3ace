/* Reads the name of an object, and what network policies need of a Pod. */
#ifndef KUBE_POLICY_OBJECT_H
#define KUBE_POLICY_OBJECT_H

#include "weaved/kube/policy/cluster.h"

/*
 * Returns the object's own name if field is "name", or the name of its
 * namespace if field is "namespace". Returns NULL if that name is missing or
 * invalid.
 */
const char *object_name(const json_t *object, const char *field);

/* Returns the length of a Job's name without the time that CronJobs append. */
int job_stem_len(const char *job);

/* The fields that are read of each kind; see json_filter_begin(). */
extern const char *const pod_fields[], *const namespace_fields[],
					   *const policy_fields[];

/*
 * Fills all fields that come from the object, except the pod's name and
 * namespace. Returns false if there is no memory.
 */
bool pod_parse(struct cluster *cluster, const json_t *object, struct pod *pod);
/* Releases what pod_parse() has filled in, also after it failed. */
void pod_clear(struct interns *interns, struct pod *pod);
bool pod_equal(const struct pod *a, const struct pod *b);

#endif
