/*
 * The cluster's policies as they would be if the file of a dry run were
 * applied. This borrows from the real cluster, which must not change meanwhile.
 */
#ifndef KUBE_FLOWS_DRY_RUN_H
#define KUBE_FLOWS_DRY_RUN_H

#include "weaved/kube/policy/cluster.h"

#define DRY_RUN_NAMESPACES_MAX 100

struct dry_run {
	struct cluster *real;
	struct cluster cluster; /* a shallow copy, with tiers of its own */
	json_t *policies; /* those of the file, by "NAMESPACE/NAME" or "NAME" */
	/* the pod templates of the cluster's CronJobs, by "NAMESPACE/NAME" */
	json_t *cron_jobs; /* or NULL */
	size_t left_out; /* number of objects that are not policies */
	bool has_tiers; /* the file has a ClusterNetworkPolicy */
	/* the namespaces of the file's NetworkPolicies */
	struct namespace namespaces[DRY_RUN_NAMESPACES_MAX];
	size_t nnamespaces;
	char error[128]; /* for a message that has a detail */
};

/*
 * Reads an object or a List, in JSON. A policy with the member "$patch":
 * "delete" counts as deleted, and a List may have the member "cronJobs".
 * "dry_run" must be zeroed. Returns NULL, or an error message; in both cases
 * call dry_run_clear() afterwards.
 */
const char *dry_run_read(struct dry_run *dry_run, struct cluster *real,
    const char *file, size_t len);
void dry_run_clear(struct dry_run *dry_run);
/* Returns true if the policy is marked with "$patch": "delete". */
bool dry_run_deletes(const json_t *policy);
/* Returns NULL if the file has no NetworkPolicy of this namespace. */
struct namespace *dry_run_namespace(struct dry_run *dry_run, const char *name);
/*
 * Returns a shallow copy of the real cluster's namespace, or an empty namespace
 * if the cluster has none of this name.
 */
struct namespace dry_run_real_namespace(
    struct cluster *real, struct intern *name);

#endif
