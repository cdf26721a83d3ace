/*
 * Tracks which pods claim an address, and which of them owns it. The rules are
 * at the top of pod_ports.c.
 *
 *   binding  the plugin's report that a pod of our node has got an address, or
 *            has lost it ("gone"). It is stored by the pod's name, because it
 *            can come before the API server lists the pod.
 *   bound    said of a pod whose address comes from a binding, or from another
 *            node that has "announced" the address (announced.h)
 *   claim    a pod's entry in the list of the address that it seems to have.
 *            Each pod has at most one; address_owner() picks the best.
 *   slot     an address's index in the bitmaps of compile_sets.c
 *   dirty    in the list cluster->changed, for the compiler to read. An unused
 *            address is freed only by cluster_clear_dirty(), so that the
 *            compiler can first remove it from its sets.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "weaved/kube/policy/pod_ports.h"
#include "weaved/kube/policy/ip_owner.h"
#include "weaved/kube/policy/new_pods.h"

static int address_compare(const struct address *, const struct address *);

#define LOCAL static __attribute__((unused))
RB_GENERATE_INTERNAL(address_tree, address, entry, address_compare, LOCAL)

static int
address_compare(const struct address *a, const struct address *b)
{
	return (a->addr > b->addr) - (a->addr < b->addr);
}

void
address_mark_dirty(struct cluster *cluster, struct address *address)
{
	if (address == NULL || address->changed)
		return;
	address->changed = true;
	address->next_changed = cluster->changed;
	cluster->changed = address;
}

void
cluster_clear_dirty(struct cluster *cluster)
{
	struct address *address;

	while ((address = cluster->changed) != NULL) {
		cluster->changed = address->next_changed;
		address->changed = false;
		if (address->claims != NULL || address->port != NULL)
			continue;
		RB_REMOVE(address_tree, &cluster->addresses, address);
		cluster->slots[address->slot] = NULL;
		if (address->slot < cluster->first_free)
			cluster->first_free = address->slot;
		free(address);
	}
}

/* Assigns the first free slot to the address. Fails without memory. */
static bool
slot_take(struct cluster *cluster, struct address *address)
{
	uint32_t slot = cluster->first_free;
	uint32_t capacity = cluster->nslots == 0 ? 256 : cluster->nslots * 2;
	struct address **slots;

	while (slot < cluster->nslots && cluster->slots[slot] != NULL)
		slot++;
	if (slot == cluster->nslots) {
		slots = recallocarray(
		    cluster->slots, cluster->nslots, capacity, sizeof(void *));
		if (slots == NULL)
			return false;
		cluster->slots = slots;
		cluster->nslots = capacity;
	}
	cluster->slots[slot] = address;
	cluster->first_free = slot + 1;
	address->slot = slot;
	return true;
}

struct address *
address_find_or_add(struct cluster *cluster, uint32_t addr)
{
	struct address key = {.addr = addr}, *address;

	address = RB_FIND(address_tree, &cluster->addresses, &key);
	if (address != NULL || (address = calloc(1, sizeof(*address))) == NULL)
		return address;
	address->addr = addr;
	if (!slot_take(cluster, address)) {
		free(address);
		return NULL;
	}
	RB_INSERT(address_tree, &cluster->addresses, address);
	return address;
}

static struct binding *
binding_find(struct cluster *cluster, const char *namespace, const char *name)
{
	size_t len = strlen(namespace);
	struct binding *binding;

	TAILQ_FOREACH(binding, &cluster->bindings, entry)
		if (strncmp(binding->pod, namespace, len) == 0 &&
		    binding->pod[len] == '/' &&
		    strcmp(binding->pod + len + 1, name) == 0)
			return binding;
	return NULL;
}

void
binding_forget(struct cluster *cluster, struct binding *binding)
{
	TAILQ_REMOVE(&cluster->bindings, binding, entry);
	cluster->nbindings--;
	free(binding);
}

/*
 * Replaces the pod's binding, and renews its claim if the pod is known. If
 * there are too many bindings, the oldest one is removed, because its pod has
 * most likely gone.
 */
bool
cluster_bind(struct cluster *cluster, const char *namespace, const char *name,
    uint32_t addr, bool gone)
{
	size_t size = strlen(namespace) + strlen(name) + 2;
	struct binding *binding = binding_find(cluster, namespace, name);
	struct pod *pod = cluster_pod(cluster, namespace, name);

	/* Ignore the loss of an address if the pod already has another one. */
	if (gone && binding != NULL && !binding->gone && binding->addr != addr)
		return true;
	/*
	 * This may be a new pod with the same name, which our list lacks.
	 * Without an API server, it is the old one in a new sandbox.
	 */
	if (!gone && binding != NULL && binding->gone && pod != NULL &&
	    pod->addr != 0 && !cluster->api_is_away)
		new_pods_add(cluster, pod);
	if (binding != NULL)
		binding_forget(cluster, binding);
	if (cluster->nbindings == BINDINGS_MAX)
		binding_forget(cluster, TAILQ_FIRST(&cluster->bindings));
	if ((binding = malloc(sizeof(*binding) + size)) == NULL)
		return false;
	binding->addr = addr;
	binding->gone = gone;
	binding->unlisted = false;
	snprintf(binding->pod, size, "%s/%s", namespace, name);
	TAILQ_INSERT_TAIL(&cluster->bindings, binding, entry);
	cluster->nbindings++;
	if (pod == NULL)
		return true;
	pod_reset_known(pod);
	pod_unclaim(cluster, pod);
	return pod_claim(cluster, pod);
}

bool
cluster_awaits_pod(
    struct cluster *cluster, const char *namespace, const char *name)
{
	const struct binding *binding = binding_find(cluster, namespace, name);

	return binding != NULL && !binding->gone &&
	    cluster_pod(cluster, namespace, name) == NULL;
}

const char *
cluster_mark_unlisted(
    struct cluster *cluster, const char *namespace, const char *name)
{
	struct binding *binding = binding_find(cluster, namespace, name);

	if (binding == NULL || !cluster_awaits_pod(cluster, namespace, name))
		return NULL;
	binding->unlisted = true;
	return binding->pod;
}

const char *
cluster_unlisted_pod(const struct cluster *cluster)
{
	static char name[sizeof(struct policy_port)];
	const struct binding *binding;
	const struct attached_port *port;

	TAILQ_FOREACH(binding, &cluster->bindings, entry)
		if (binding->unlisted &&
		    cluster_pod_at(cluster, binding->addr) == NULL)
			return binding->pod;
	/*
	 * Also report pods that were attached before we connected; no request
	 * waits for these.
	 */
	TAILQ_FOREACH(port, &cluster->ports, entry)
		if (port->pod == NULL && port->reported.namespace[0] != '\0' &&
		    port->preexisting) {
			snprintf(name, sizeof(name), "%s/%s",
			    port->reported.namespace, port->reported.name);
			return name;
		}
	return NULL;
}

/*
 * Returns the pod's address, or 0 if it has none, and sets pod->bound. The
 * first of these applies:
 *
 *  1. The address that the pod's node has announced.
 *  2. That of its binding, because the API server learns it only later. But if
 *     the pod has several addresses, the one that the API server lists counts,
 *     as it does on other nodes.
 *  3. That of the API server, unless the binding says that the pod has lost it.
 */
static uint32_t
choose_claim(struct cluster *cluster, struct pod *pod)
{
	struct binding *binding = NULL;

	if (pod->announced != 0) {
		pod->bound = true;
		return pod->announced;
	}
	if (pod_is_ours(cluster, pod) && cluster->nbindings > 0)
		binding = binding_find(
		    cluster, intern_string(pod->namespace->name), pod->name);
	if (binding != NULL)
		binding->unlisted = false;
	pod->bound = binding != NULL && !binding->gone;
	if (pod->bound)
		return pod_ports_has(cluster, pod, pod->addr) ? pod->addr
							      : binding->addr;
	return binding != NULL && binding->addr == pod->addr ? 0 : pod->addr;
}

bool
pod_claim(struct cluster *cluster, struct pod *pod)
{
	uint32_t addr = choose_claim(cluster, pod);

	if (addr == 0 || POLICY_IS_PORT(addr) || pod->host_network || pod->done)
		return true;
	if ((pod->address = address_find_or_add(cluster, addr)) == NULL)
		return false;
	pod->next_claim = pod->address->claims;
	pod->address->claims = pod;
	address_mark_dirty(cluster, pod->address);
	return true;
}

void
pod_unclaim(struct cluster *cluster, struct pod *pod)
{
	struct pod **link;

	if (pod->address == NULL)
		return;
	if (cluster->on_unclaim != NULL)
		cluster->on_unclaim(pod);
	link = &pod->address->claims;
	while (*link != pod)
		link = &(*link)->next_claim;
	*link = pod->next_claim;
	address_mark_dirty(cluster, pod->address);
	pod->address = NULL;
}

void
pod_forget_binding(struct cluster *cluster, const struct pod *pod)
{
	struct binding *binding;

	if (!pod->bound || pod->announced != 0)
		return;
	binding = binding_find(
	    cluster, intern_string(pod->namespace->name), pod->name);
	/*
	 * Keep the binding unless the API server has confirmed the address,
	 * because it may be for the next pod with this name.
	 */
	if (binding != NULL && pod->addr != 0 && pod_addr(pod) == pod->addr)
		binding_forget(cluster, binding);
}

void
pod_reset_known(struct pod *pod)
{
	if (pod->address != NULL && pod->address->known == pod)
		pod->address->known = NULL;
}

/*
 * Decides which of two pods has the address that both claim. Returns true if it
 * is pod a. The pod to which the host gave the address comes first, then a pod
 * that is not being deleted, then the newer pod.
 */
static bool
claim_is_better(const struct pod *a, const struct pod *b)
{
	int order;

	if (a->bound != b->bound)
		return a->bound;
	if (a->terminating != b->terminating)
		return b->terminating;
	if (a->created != b->created)
		return a->created > b->created;
	order = strcmp(intern_string(a->namespace->name),
	    intern_string(b->namespace->name));
	return order != 0 ? order < 0 : strcmp(a->name, b->name) < 0;
}

struct pod *
address_owner(const struct address *address)
{
	struct pod *best = address->claims;

	for (struct pod *pod = best; pod != NULL; pod = pod->next_claim)
		if (pod != best && claim_is_better(pod, best))
			best = pod;
	return best;
}

struct address *
address_find(const struct cluster *cluster, uint32_t addr)
{
	struct address *address = RB_ROOT(&cluster->addresses);

	while (address != NULL && address->addr != addr)
		address = addr < address->addr ? RB_LEFT(address, entry)
					       : RB_RIGHT(address, entry);
	return address;
}

struct pod *
cluster_pod_at(const struct cluster *cluster, uint32_t addr)
{
	const struct address *address = address_find(cluster, addr);

	return address == NULL ? NULL : address_owner(address);
}
