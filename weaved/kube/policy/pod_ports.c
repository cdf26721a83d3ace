/*
 * Decides which pod owns an address (ip_owner.c) and a bridge port (this file).
 * A "key" is an address, or the number that stands for a port in netcfg's rules
 * (ipc/policy.h). The API server lags behind the node: it lists a new pod's
 * address late, and an ended pod's for too long. So the node's own knowledge
 * has priority.
 *
 * Which address does a pod claim? See choose_claim().
 *
 *  1. None if the pod has finished or uses the host's network.
 *  2. The one that the plugin bound to it by cluster_bind(). But the API
 *     server's address wins if a port label of that pod has it, too.
 *     For a pod of another node, the one that its node has announced.
 *  3. Otherwise the API server's, unless the plugin has reported its loss.
 *
 * If several pods claim an address, claim_is_better() prefers the one that the
 * plugin bound or its node announced, then one that is not being deleted, then
 * the newer one, then the first by namespace and name.
 *
 * Which pod owns a port? pod_ports_bind() takes the first rule that applies. In
 * rules 4 and 5, a label that names a pod admits only a pod of that name.
 *
 *  4. The pod of our node that owns one of the port's addresses.
 *  5. The pod that rule 4 found for another port into the same sandbox.
 *  6. The port's previous pod. If the label names no pod, only if that pod
 *     has finished or is deleted, and claims no address.
 *  7. The pod of our node that the label names. If it has finished or is
 *     being deleted, only if the sandbox's ports have its address: otherwise
 *     the port may belong to a new pod of the same name.
 *
 * Whose policies apply to a key? See pod_ports_subject().
 *
 *  8. A port's key, and the addresses in its label, follow the port's pod.
 *     Of two ports with one address, the higher interface index wins.
 *  9. If the label names a pod but none was found, its keys admit nobody.
 *  10. Any other address follows the pod that owns it, if that is on our node.
 */

#include <stdlib.h>
#include <string.h>

#include "weaved/kube/policy/pod_ports.h"
#include "weaved/kube/policy/ip_owner.h"

static bool
label_has_name(const struct attached_port *port)
{
	return port->reported.namespace[0] != '\0';
}

static bool
label_matches_pod(const struct attached_port *port, const struct pod *pod)
{
	return strcmp(port->reported.namespace,
		   intern_string(pod->namespace->name)) == 0 &&
	    strncmp(port->reported.name, pod->name,
		sizeof(port->reported.name) - 1) == 0;
}

/* A label without a name admits any pod. */
static bool
label_admits_pod(const struct attached_port *port, const struct pod *pod)
{
	return !label_has_name(port) || label_matches_pod(port, pod);
}

static bool
label_has_address(const struct attached_port *port, uint32_t addr)
{
	for (size_t i = 0; i < port->reported.n; i++)
		if (port->reported.addrs[i] == addr)
			return true;
	return false;
}

/*
 * Returns true if the label of any port into the same sandbox has the address.
 */
static bool
sandbox_has_address(const struct cluster *cluster,
    const struct attached_port *port, uint32_t addr)
{
	const struct attached_port *other;

	if (port->reported.sandbox == 0)
		return label_has_address(port, addr);
	TAILQ_FOREACH(other, &cluster->ports, entry)
		if (other->reported.sandbox == port->reported.sandbox &&
		    other->reported.labelled && label_has_address(other, addr))
			return true;
	return false;
}

/* Returns the port's key for i = 0, then the addresses of its label, then 0. */
static uint32_t
key_at(const struct attached_port *port, size_t i)
{
	if (i == 0)
		return port->reported.key;
	return port->reported.labelled && i <= port->reported.n
	    ? port->reported.addrs[i - 1]
	    : 0;
}

/*
 * Marks the port's keys as changed. If "resend_known" is true, POLICY_KNOWN
 * will be sent again for them.
 */
static void
mark_dirty(struct cluster *cluster, const struct attached_port *port,
    bool resend_known)
{
	for (size_t i = 0; key_at(port, i) != 0; i++) {
		struct address *key = address_find(cluster, key_at(port, i));

		if (key == NULL || key->port != port)
			continue;
		address_mark_dirty(cluster, key);
		if (resend_known)
			key->known = NULL;
	}
}

/*
 * Makes "pod", which may be NULL, the port's pod, and holds a reference to it.
 */
static void
port_set_pod(
    struct cluster *cluster, struct attached_port *port, struct pod *pod)
{
	if (pod == port->pod)
		return;
	mark_dirty(cluster, port, true);
	if (pod != NULL) {
		pod->held++;
		pod->namespace->held++;
	}
	if (port->pod != NULL)
		pod_release(cluster, port->pod);
	port->pod = pod;
}

/* Unbinds all keys from the port. pod_ports_bind() assigns them again. */
static void
port_release_keys(struct cluster *cluster, const struct attached_port *port)
{
	mark_dirty(cluster, port, true);
	for (size_t i = 0; key_at(port, i) != 0; i++) {
		struct address *key = address_find(cluster, key_at(port, i));

		if (key != NULL && key->port == port)
			key->port = NULL;
	}
}

static void
port_free(struct cluster *cluster, struct attached_port *port)
{
	port_release_keys(cluster, port);
	port_set_pod(cluster, port, NULL);
	TAILQ_REMOVE(&cluster->ports, port, entry);
	cluster->nports--;
	free(port);
}

bool
pod_ports_put(struct cluster *cluster, const struct policy_port *reported)
{
	struct attached_port *port;

	TAILQ_FOREACH(port, &cluster->ports, entry)
		if (port->reported.key == reported->key)
			break;
	if (reported->gone) {
		if (port != NULL)
			port_free(cluster, port);
		return true;
	}
	if (port != NULL)
		port_release_keys(cluster, port);
	else if (cluster->nports == BINDINGS_MAX ||
	    (port = calloc(1, sizeof(*port))) == NULL)
		return false;
	else {
		TAILQ_INSERT_HEAD(&cluster->ports, port, entry);
		cluster->nports++;
	}
	port->reported = *reported;
	port->stale = false;
	return true;
}

void
pod_ports_mark_stale(struct cluster *cluster)
{
	struct attached_port *port;

	TAILQ_FOREACH(port, &cluster->ports, entry)
		port->stale = true;
}

void
pod_ports_sweep(struct cluster *cluster)
{
	struct attached_port *port, *next;

	TAILQ_FOREACH_SAFE(port, &cluster->ports, entry, next)
		if (port->stale)
			port_free(cluster, port);
		else
			port->preexisting = true;
}

/*
 * Returns our pod that owns one of the port's addresses. The label's name must
 * match, because the API server may still list the address for its previous
 * pod.
 */
static struct pod *
pod_by_address(const struct cluster *cluster, const struct attached_port *port)
{
	for (size_t i = 0; i < port->reported.n; i++) {
		struct pod *pod =
		    cluster_pod_at(cluster, port->reported.addrs[i]);

		if (pod != NULL && pod_is_ours(cluster, pod) &&
		    label_admits_pod(port, pod))
			return pod;
	}
	return NULL;
}

/* Rule 5: returns the pod of another port into the same sandbox, or NULL. */
static struct pod *
pod_by_sandbox(const struct cluster *cluster, const struct attached_port *port)
{
	const struct attached_port *other;

	if (port->reported.sandbox == 0)
		return NULL;
	TAILQ_FOREACH(other, &cluster->ports, entry)
		if (other->by_address &&
		    other->reported.sandbox == port->reported.sandbox &&
		    label_admits_pod(port, other->pod))
			return other->pod;
	return NULL;
}

/* Rule 6: returns true if the port has a previous pod, and may keep it. */
static bool
port_keeps_pod(const struct attached_port *port)
{
	const struct pod *pod = port->pod;

	if (pod == NULL)
		return false;
	if (label_has_name(port))
		return true;
	/* A pod that runs with another address cannot own an unnamed port. */
	return pod->address == NULL && (pod->done || pod->deleted);
}

/* Rule 7: returns the pod of our node that the label names, or NULL. */
static struct pod *
pod_by_name(const struct cluster *cluster, const struct attached_port *port)
{
	struct pod *pod;

	if (!label_has_name(port))
		return NULL;
	pod =
	    cluster_pod(cluster, port->reported.namespace, port->reported.name);
	if (pod == NULL || !pod_is_ours(cluster, pod))
		return NULL;
	if ((pod->terminating || pod->done) &&
	    !sandbox_has_address(cluster, port, pod->addr))
		return NULL;
	return pod;
}

/*
 * Returns the pod of a port that does not have the address of a running pod, by
 * rules 5 to 7. A name alone is the weakest evidence, because a new pod can
 * have the name of one that is ending.
 */
static struct pod *
pod_by_fallback(const struct cluster *cluster, const struct attached_port *port)
{
	struct pod *pod = pod_by_sandbox(cluster, port);

	if (pod != NULL)
		return pod;
	return port_keeps_pod(port) ? port->pod : pod_by_name(cluster, port);
}

/*
 * Binds the port's keys to it. If two port labels have the same address, the
 * newer port owns it. Returns false if there is no memory.
 */
static bool
port_take_keys(struct cluster *cluster, struct attached_port *port)
{
	for (size_t i = 0; key_at(port, i) != 0; i++) {
		struct address *key =
		    address_find_or_add(cluster, key_at(port, i));

		if (key == NULL)
			return false;
		if (key->port != NULL &&
		    key->port->reported.key >= port->reported.key)
			continue;
		key->port = port;
		key->known = NULL;
		address_mark_dirty(cluster, key);
	}
	return true;
}

bool
pod_ports_bind(struct cluster *cluster)
{
	struct attached_port *port;
	struct pod *pod;

	TAILQ_FOREACH(port, &cluster->ports, entry) {
		pod = pod_by_address(cluster, port);
		port->by_address = pod != NULL;
		if (port->by_address)
			port_set_pod(cluster, port, pod);
	}
	TAILQ_FOREACH(port, &cluster->ports, entry) {
		if (!port->by_address)
			port_set_pod(
			    cluster, port, pod_by_fallback(cluster, port));
		if (!port_take_keys(cluster, port))
			return false;
	}
	return true;
}

void
pod_ports_mark_dirty(struct cluster *cluster, const struct namespace *namespace,
    const struct pod *pod)
{
	const struct attached_port *port;

	if (namespace != NULL && namespace->held == 0)
		return;
	TAILQ_FOREACH(port, &cluster->ports, entry)
		if (namespace == NULL ||
		    (port->pod != NULL && port->pod->namespace == namespace &&
			(pod == NULL || port->pod == pod)))
			mark_dirty(cluster, port, false);
}

bool
pod_ports_has(
    const struct cluster *cluster, const struct pod *pod, uint32_t addr)
{
	const struct attached_port *port;

	TAILQ_FOREACH(port, &cluster->ports, entry)
		if (port->reported.labelled && label_has_address(port, addr) &&
		    label_matches_pod(port, pod))
			return true;
	return false;
}

/* An address without a port belongs to the pod that claims it. */
bool
pod_ports_subject(const struct cluster *cluster, const struct address *key,
    const struct pod **pod)
{
	if (key->port != NULL &&
	    (key->port->pod != NULL || label_has_name(key->port))) {
		*pod = key->port->pod;
		return true;
	}
	*pod = address_owner(key);
	return *pod != NULL && pod_is_ours(cluster, *pod);
}
