/*
 * An announcement that counts is stored in pod->announced. If its pod is not
 * listed yet, it waits in cluster->early until announced_catch_up() finds it.
 * The two rules are those of announced.h: is_about() checks the first, and the
 * comparison of "listed" with pod->addr is the second.
 */
#include <stdlib.h>
#include <string.h>

#include "weaved/kube/policy/announced.h"
#include "weaved/kube/policy/ip_owner.h"

/* An announcement that arrived before the API server listed the pod. */
struct early_address {
	TAILQ_ENTRY(early_address) entry;
	struct pod_address announcement;
};

/* A pod with several addresses keeps the one that our own rules use. */
bool
announced_describe(const struct cluster *cluster, const struct ctl_pod *bound,
    struct pod_address *out)
{
	const struct pod *pod =
	    cluster_pod(cluster, bound->namespace, bound->name);

	if (pod == NULL || !pod_is_ours(cluster, pod))
		return false;
	*out = (struct pod_address){.addr = pod_addr(pod),
	    .listed = pod->addr,
	    .created = pod->created};
	if (bound->gone || out->addr == 0) {
		out->addr = bound->addr;
		out->gone = 1;
	}
	strlcpy(out->namespace, bound->namespace, sizeof(out->namespace));
	strlcpy(out->name, bound->name, sizeof(out->name));
	return true;
}

static bool
is_about(const struct pod_address *announcement, const struct pod *pod)
{
	return announcement->created == pod->created &&
	    strcmp(announcement->name, pod->name) == 0 &&
	    strcmp(announcement->namespace,
		intern_string(pod->namespace->name)) == 0 &&
	    strcmp(announcement->node, intern_string(pod->node)) == 0;
}

static void
early_forget(struct cluster *cluster, struct early_address *early)
{
	TAILQ_REMOVE(&cluster->early, early, entry);
	cluster->early_count--;
	free(early);
}

static bool
early_add(struct cluster *cluster, const struct pod_address *announcement)
{
	struct early_address *early = malloc(sizeof(*early));

	if (early == NULL)
		return false;
	if (cluster->early_count == ANNOUNCED_EARLY_MAX)
		early_forget(cluster, TAILQ_FIRST(&cluster->early));
	early->announcement = *announcement;
	TAILQ_INSERT_TAIL(&cluster->early, early, entry);
	cluster->early_count++;
	return true;
}

/*
 * Sets the pod's announced address, or removes it with 0. Returns false if
 * there is no memory.
 */
static bool
assign(struct cluster *cluster, struct pod *pod, uint32_t addr)
{
	pod_unclaim(cluster, pod);
	pod->announced = addr;
	return pod_claim(cluster, pod);
}

/*
 * Withdraws the earlier announcement of this address; there is at most one.
 * Returns false if there is no memory.
 */
static bool
withdraw(struct cluster *cluster, uint32_t addr)
{
	const struct address *address = address_find(cluster, addr);
	struct early_address *early;

	TAILQ_FOREACH(early, &cluster->early, entry)
		if (early->announcement.addr == addr) {
			early_forget(cluster, early);
			return true;
		}
	for (struct pod *pod = address == NULL ? NULL : address->claims;
	    pod != NULL; pod = pod->next_claim)
		if (pod->announced == addr)
			return assign(cluster, pod, 0);
	return true;
}

bool
announced_take(struct cluster *cluster, const struct pod_address *announcement)
{
	struct pod *pod =
	    cluster_pod(cluster, announcement->namespace, announcement->name);

	if (strcmp(announcement->node, intern_string(cluster->node)) == 0)
		return true;
	if (!withdraw(cluster, announcement->addr))
		return false;
	if (announcement->gone)
		return true;
	if (pod == NULL || !is_about(announcement, pod))
		return early_add(cluster, announcement);
	if (announcement->listed != pod->addr)
		return true; /* outdated; see rule 2 */
	return assign(cluster, pod, announcement->addr);
}

void
announced_catch_up(struct cluster *cluster, struct pod *pod)
{
	struct early_address *early, *next;

	TAILQ_FOREACH_SAFE(early, &cluster->early, entry, next) {
		if (!is_about(&early->announcement, pod))
			continue;
		if (early->announcement.listed == pod->addr)
			pod->announced = early->announcement.addr;
		early_forget(cluster, early);
	}
}

void
announced_free(struct cluster *cluster)
{
	while (!TAILQ_EMPTY(&cluster->early))
		early_forget(cluster, TAILQ_FIRST(&cluster->early));
}
