/*
 * The cluster's state as network policies need it: all pods, the labels of
 * namespaces, and the policies. Keeps only those parts of an object that matter
 * for policies, some 200 bytes for a pod.
 *
 * Objects come in any order. Several pods can claim one address for a while,
 * because the API server learns late that a pod has ended. The address then
 * belongs to the pod that is most likely alive.
 *
 * Marks the addresses that policies may now treat differently, so that
 * compile.c updates the rules for them.
 */
#ifndef KUBE_POLICY_CLUSTER_H
#define KUBE_POLICY_CLUSTER_H

#include <sys/queue.h>
#include <sys/tree.h>

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/ip6map.h"
#include "weaved/kube/nodes/nodes.h"
#include "weaved/kube/policy/spec.h"
#include "weaved/kube/api/watch.h"

/* the limits that Kubernetes supports for pods and namespaces */
#define PODS_MAX 150000
#define NAMESPACES_MAX 10000
#define POLICIES_MAX 50000
#define POLICIES_EACH_MAX 10000 /* policies in one namespace */
#define BINDINGS_MAX 4096 /* maximum number of pods on our node */

/* The tables of netcfg whose size is limited, see weaved/ipc/policy.h. */
enum table {
	TABLE_SETS,
	TABLE_MEMBERS,
	TABLE_CHAINS,
	TABLE_RULES,
	TABLES
};

struct chain;
struct nodes;
struct pod;
struct attached_port;

RB_HEAD(pod_tree, pod);
RB_HEAD(policy_tree, policy);

struct namespace
{
	RB_ENTRY(namespace) entry;
	const struct cluster *cluster;
	struct intern *name;
	/* NULL while the namespace is known only from its pods and policies */
	struct intern *labels;
	struct pod_tree pods;
	struct policy_tree policies;
	uint32_t npolicies;
	uint32_t held; /* number of ports (pod_ports.h) that its pods have */
	uint32_t round;
	/*
	 * Some policies of this namespace could not be stored. They may isolate
	 * any of its pods, so all its pods are isolated.
	 */
	bool incomplete;
	uint32_t incomplete_round; /* round in which that happened last */
	/*
	 * How much of netcfg's tables the policies of this namespace need, as
	 * compile.c counted it when it last sent all rules. If it is too much,
	 * "refused" is true: the isolated pods of the namespace on our node can
	 * have no connections.
	 */
	uint32_t used[TABLES];
	bool refused;
};

/*
 * The top of ip_owner.c explains claimed, bound and announced addresses, and
 * the slots of struct address.
 */
struct pod {
	RB_ENTRY(pod) entry;
	struct namespace *namespace;
	struct pod *next_claim; /* next pod that claims the same address */
	struct address *address; /* NULL if no selector can admit the pod */
	struct intern *labels;
	/*
	 * The pod's named ports: an interned list with one INTERN_POD_PORT for
	 * each port. An INTERN_POD_PORT has the port's name as its only part,
	 * and a struct pod_port as its data.
	 */
	struct intern *ports;
	struct intern *node; /* name of the pod's node, or empty */
	struct intern *owner; /* such as "Deployment/web", or NULL */
	uint32_t addr; /* address according to the API server, or 0 */
	uint32_t announced; /* a newer one, from its node (announced.h), or 0 */
	uint32_t created; /* time of creation; larger for newer pods */
	uint32_t round;
	uint32_t held; /* number of its ports (pod_ports.h) */
	uint32_t arrival; /* its number as a new pod (new_pods.h), or 0 */
	/* the API server has deleted the pod, but ports still hold it */
	bool deleted;
	bool partly; /* its labels, or some named ports, could not be read */
	bool host_network;
	bool done; /* the pod's phase is Succeeded or Failed */
	bool terminating; /* the pod is being deleted */
	bool bound; /* its address comes from its node, not the API server */
	uint8_t uid[16]; /* all 0 unless metadata.uid is a UUID */
	char *name; /* stored behind this structure */
};

struct pod_port {
	uint32_t port;
	uint32_t protocol;
};

/*
 * An address that a pod claims, or a key (weaved/ipc/policy.h) of a port.
 * When it is neither any more, the next cluster_clear_dirty() deletes it.
 */
struct address {
	RB_ENTRY(address) entry;
	struct address *next_changed;
	struct pod *claims;
	const struct attached_port
	    *port; /* the port that has this key, or NULL */
	uint32_t addr;
	uint32_t slot; /* small unique number, used as index in bitmaps */
	bool changed;
	bool counted; /* compiler_isolated() counts its pod by this address */
	/* chains that netcfg uses for this address, or NULL, see compile.c */
	struct chain *chains[DIRECTIONS];
	const struct pod *known; /* the pod for which POLICY_KNOWN was sent */
};

struct policy {
	RB_ENTRY(policy) entry;
	struct namespace *namespace;
	struct spec spec;
	uint32_t round;
	char *name; /* stored behind this structure */
};

/* A binding of an address to a pod, as reported to cluster_bind(). */
struct binding {
	TAILQ_ENTRY(binding) entry;
	uint32_t addr;
	bool gone;
	bool unlisted; /* see cluster_mark_unlisted() */
	char pod[]; /* the pod as "NAMESPACE/NAME" */
};

/* A node's addresses in one family; see node_addresses.h. */
struct node_addresses {
	struct ipaddr addr; /* the node's own address */
	struct ipaddr bridge; /* unset if the node has not published it */
	struct intern *node; /* the node's name */
	/* its other addresses that admit the bridge; the rest is unset */
	struct ipaddr aliases[NODE_ADDRS_MAX - 1];
};

RB_HEAD(namespace_tree, namespace);
RB_HEAD(address_tree, address);
RB_PROTOTYPE(pod_tree, pod, entry, pod_compare)
RB_PROTOTYPE(policy_tree, policy, entry, policy_compare)
RB_PROTOTYPE(namespace_tree, namespace, entry, namespace_compare)

struct cluster {
	/* why domainNames allow nothing on this host, or empty */
	char names_problem[128];
	struct interns *interns;
	struct intern *node; /* name of our own node */
	struct ip6map ip6map; /* must be set before the first pod comes */
	struct subnet range; /* ipalloc-range; its len is 0 if there is none */
	/*
	 * The range without the nodes' addresses, as INTERN_NETWORKS and
	 * INTERN_NETWORKS6. Each is NULL if pods have no address of that
	 * family.
	 */
	struct intern *for_pods[2];
	struct node_addresses *node_addrs; /* sorted by the node's address */
	size_t nnode_addrs;
	bool has_aliases[2]; /* for IPv4 and IPv6; see node_addresses.h */
	uint32_t node_addresses_version; /* counts their changes */
	struct namespace_tree namespaces;
	struct address_tree addresses;
	struct address **slots; /* address in each slot; NULL in free slots */
	uint32_t nslots;
	uint32_t first_free; /* all slots before this one are in use */
	TAILQ_HEAD(, attached_port) ports; /* see pod_ports.h */
	size_t nports;
	struct address *changed; /* head of the list linked by next_changed */
	TAILQ_HEAD(, binding)
	bindings; /* in the order in which they were added */
	TAILQ_HEAD(, early_address) early; /* see announced.c */
	size_t early_count;
	TAILQ_HEAD(, tiered) tiers; /* see tiers.h */
	/* number of policies in the tiers Admin and Baseline */
	size_t ntiered[2];
	uint32_t tiers_round;
	/* the tiers have changed since compile.c last read them */
	bool tiers_changed;
	const struct nodes *nodes; /* NULL until they have been read */
	struct intern *node_peers; /* made of "nodes" when needed, or NULL */
	/* one of them whose labels could not be read, or empty */
	char unread_node[NODE_NAME_MAX];
	size_t nbindings;
	size_t npods;
	bool only_ours; /* other nodes' pods are missing; see pod_watch.h */
	bool wants_all; /* read those pods even without a policy */
	bool delays_new_pods; /* see new_pods.h */
	uint32_t arrived, released; /* numbers of the last such pods */
	bool api_is_away; /* all watches have failed */
	/* called when a pod loses its address, unless NULL */
	void (*on_unclaim)(const struct pod *);
	/* if not NULL, is called for each address of a node that has gone */
	void (*on_node_gone)(const struct node_addresses *);
	size_t nnamespaces;
	size_t npolicies;
	/*
	 * Mark and sweep: each new list of a kind starts a round. An object
	 * whose "round" is older at the end of the list has been deleted.
	 */
	uint32_t pods_round;
	uint32_t namespaces_round;
	uint32_t policies_round;
};

/* Pass one of these to watcher_new(), with a struct cluster as "store". */
extern const struct watch_kind pods_watch, namespaces_watch, policies_watch;

/* Returns NULL if the namespace is not known. */
struct namespace *namespace_find(
    const struct cluster *cluster, const char *name);

/* "node" is the name of our own node. Returns NULL if there is no memory. */
struct cluster *cluster_new(const char *node);
void cluster_free(struct cluster *cluster);
/* Returns true if a further pod, or its namespace, may find no room. */
bool cluster_is_full(const struct cluster *cluster);

struct pod *cluster_pod(
    const struct cluster *cluster, const char *namespace, const char *name);
/* Returns the pod that has the address, or NULL. */
struct pod *cluster_pod_at(const struct cluster *cluster, uint32_t addr);
/*
 * Records that a pod of our node has got this address, or has lost it, before
 * the API server knows that. Works even if the API server has not listed the
 * pod yet. Returns false if there is no memory.
 */
bool cluster_bind(struct cluster *cluster, const char *namespace,
    const char *name, uint32_t addr, bool gone);
/* Returns true if the pod has an address on our node, but is not listed. */
bool cluster_awaits_pod(
    struct cluster *cluster, const char *namespace, const char *name);
/*
 * Call this when the wait for a bound pod has timed out. If the API server has
 * not listed the pod, records that and returns its "NAMESPACE/NAME", otherwise
 * NULL.
 */
const char *cluster_mark_unlisted(
    struct cluster *cluster, const char *namespace, const char *name);
/* Returns the name of a pod that is still attached but not listed, or NULL. */
const char *cluster_unlisted_pod(const struct cluster *cluster);
struct pod *address_owner(const struct address *address);
/* Returns the number of the port with this name and protocol, or 0. */
uint16_t pod_port(const struct pod *pod, const struct intern *named_port);
/* Returns the address that the pod has, or 0. */
uint32_t pod_addr(const struct pod *pod);
bool pod_is_ours(const struct cluster *cluster, const struct pod *pod);
/* Call this when a port no longer holds the pod. This may free the pod. */
void pod_release(struct cluster *cluster, struct pod *pod);

/* Marks the addresses of our own node's pods as changed. */
void cluster_mark_ours_dirty(struct cluster *cluster);
/*
 * Marks all addresses as unchanged, and removes those that no pod has any more.
 */
void cluster_clear_dirty(struct cluster *cluster);

#endif
