/*
 * Tracks which pods claim an address, and which of them owns it. The rules are
 * at the top of attached.c.
 */

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "weaved/kube/policy/attached.h"
#include "weaved/kube/policy/claims.h"

static int address_compare(const struct address *, const struct address *);
static bool slot_take(struct cluster *, struct address *);
static struct place *place_find(struct cluster *, const char *, const char *);
static uint32_t addr_to_claim(struct cluster *, struct pod *);
static bool claim_is_better(const struct pod *, const struct pod *);

#define LOCAL static __attribute__((unused))
RB_GENERATE_INTERNAL(address_tree, address, entry, address_compare, LOCAL)

static int
address_compare(const struct address *a, const struct address *b)
{
	return (a->addr > b->addr) - (a->addr < b->addr);
}

void
address_touch(struct cluster *cluster, struct address *address)
{
	if (address == NULL || address->changed)
		return;
	address->changed = true;
	address->next_changed = cluster->changed;
	cluster->changed = address;
}

void
cluster_settle(struct cluster *cluster)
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

/* Assigns the first free slot to the address. */
static bool
slot_take(struct cluster *cluster, struct address *address)
{
	uint32_t slot = cluster->first_free;
	uint32_t room = cluster->nslots == 0 ? 256 : cluster->nslots * 2;
	struct address **slots;

	while (slot < cluster->nslots && cluster->slots[slot] != NULL)
		slot++;
	if (slot == cluster->nslots) {
		slots = recallocarray(
		    cluster->slots, cluster->nslots, room, sizeof(void *));
		if (slots == NULL)
			return false;
		cluster->slots = slots;
		cluster->nslots = room;
	}
	cluster->slots[slot] = address;
	cluster->first_free = slot + 1;
	address->slot = slot;
	return true;
}

struct address *
address_get(struct cluster *cluster, uint32_t addr)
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

static struct place *
place_find(struct cluster *cluster, const char *namespace, const char *name)
{
	size_t len = strlen(namespace);
	struct place *place;

	TAILQ_FOREACH(place, &cluster->places, entry)
		if (strncmp(place->pod, namespace, len) == 0 &&
		    place->pod[len] == '/' &&
		    strcmp(place->pod + len + 1, name) == 0)
			return place;
	return NULL;
}

void
place_forget(struct cluster *cluster, struct place *place)
{
	TAILQ_REMOVE(&cluster->places, place, entry);
	cluster->nplaces--;
	free(place);
}

/*
 * If there are too many entries in cluster->places, the oldest one is removed,
 * because its pod has most likely gone.
 */
bool
cluster_place(struct cluster *cluster, const char *namespace, const char *name,
    uint32_t addr, bool gone)
{
	size_t size = strlen(namespace) + strlen(name) + 2;
	struct place *place = place_find(cluster, namespace, name);
	struct pod *pod = cluster_pod(cluster, namespace, name);

	/* Ignore the loss of an address if the pod already has another one. */
	if (gone && place != NULL && !place->gone && place->addr != addr)
		return true;
	if (place != NULL)
		place_forget(cluster, place);
	if (cluster->nplaces == PLACES_MAX)
		place_forget(cluster, TAILQ_FIRST(&cluster->places));
	if ((place = malloc(sizeof(*place) + size)) == NULL)
		return false;
	place->addr = addr;
	place->gone = gone;
	place->unlisted = false;
	snprintf(place->pod, size, "%s/%s", namespace, name);
	TAILQ_INSERT_TAIL(&cluster->places, place, entry);
	cluster->nplaces++;
	if (pod == NULL)
		return true;
	pod_renew(pod);
	pod_unclaim(cluster, pod);
	return pod_claim(cluster, pod);
}

const char *
cluster_miss(struct cluster *cluster, const char *namespace, const char *name)
{
	struct place *place = place_find(cluster, namespace, name);

	if (place == NULL || place->gone ||
	    cluster_pod(cluster, namespace, name) != NULL)
		return NULL;
	place->unlisted = true;
	return place->pod;
}

const char *
cluster_missed(const struct cluster *cluster)
{
	static char name[sizeof(struct policy_port)];
	const struct place *place;
	const struct attached_port *port;

	TAILQ_FOREACH(place, &cluster->places, entry)
		if (place->unlisted &&
		    cluster_pod_at(cluster, place->addr) == NULL)
			return place->pod;
	/*
	 * Also report pods that were attached before we connected; no request
	 * waits for these.
	 */
	TAILQ_FOREACH(port, &cluster->ports, entry)
		if (port->pod == NULL && port->told.namespace[0] != '\0' &&
		    port->old) {
			snprintf(name, sizeof(name), "%s/%s",
			    port->told.namespace, port->told.name);
			return name;
		}
	return NULL;
}

/*
 * Returns the pod's address, or 0 if it has none. What cluster_place() has
 * recorded overrides the API server, which learns only later that a pod has got
 * or lost an address. But if the pod has several addresses, the one that the
 * API server lists counts, as it does on other nodes.
 */
static uint32_t
addr_to_claim(struct cluster *cluster, struct pod *pod)
{
	struct place *place = NULL;

	if (pod_is_ours(cluster, pod) && cluster->nplaces > 0)
		place = place_find(
		    cluster, term_string(pod->namespace->name), pod->name);
	if (place != NULL)
		place->unlisted = false;
	pod->placed = place != NULL && !place->gone;
	if (pod->placed)
		return attached_has(cluster, pod, pod->addr) ? pod->addr
							     : place->addr;
	return place != NULL && place->addr == pod->addr ? 0 : pod->addr;
}

bool
pod_claim(struct cluster *cluster, struct pod *pod)
{
	uint32_t addr = addr_to_claim(cluster, pod);

	if (addr == 0 || POLICY_IS_PORT(addr) || pod->host_network || pod->done)
		return true;
	if ((pod->address = address_get(cluster, addr)) == NULL)
		return false;
	pod->next_claim = pod->address->claims;
	pod->address->claims = pod;
	address_touch(cluster, pod->address);
	return true;
}

void
pod_unclaim(struct cluster *cluster, struct pod *pod)
{
	struct pod **link;

	if (pod->address == NULL)
		return;
	if (cluster->unclaims != NULL)
		cluster->unclaims(pod);
	link = &pod->address->claims;
	while (*link != pod)
		link = &(*link)->next_claim;
	*link = pod->next_claim;
	address_touch(cluster, pod->address);
	pod->address = NULL;
}

void
pod_unplace(struct cluster *cluster, const struct pod *pod)
{
	struct place *place = !pod->placed
	    ? NULL
	    : place_find(cluster, term_string(pod->namespace->name), pod->name);

	if (place != NULL && pod->addr != 0 && pod_addr(pod) == pod->addr)
		place_forget(cluster, place);
}

void
pod_renew(struct pod *pod)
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

	if (a->placed != b->placed)
		return a->placed;
	if (a->leaving != b->leaving)
		return b->leaving;
	if (a->created != b->created)
		return a->created > b->created;
	order = strcmp(
	    term_string(a->namespace->name), term_string(b->namespace->name));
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
