/*
 * Keeps netcfg informed about what network policies demand. Watches pods,
 * namespaces and policies, and sends changes to netcfg, one at a time. Sends
 * nothing before all three lists have been read, because rules made from only
 * some of them would allow or refuse the wrong connections.
 *
 * This code does no I/O: the caller runs the watchers and passes in the time
 * (milliseconds), and messages go through enforcer_ops.
 */
#ifndef KUBE_POLICY_COMPILE_ENFORCE_H
#define KUBE_POLICY_COMPILE_ENFORCE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/ctl.h"
#include "common/ctl_policy.h"
#include "weaved/ipc/pod_address.h"
#include "weaved/ipc/policy.h"
#include "weaved/kube/nodes/nodes.h"
#include "weaved/kube/policy/cluster.h"

/*
 * Delay before a change is sent, ms. Changes that follow within this time are
 * sent together with it.
 */
#define ENFORCE_GATHER_MS 20
#define ENFORCE_CONFIRM_MS 2000 /* a change counts as unconfirmed after this */
#define ENFORCE_BIND_MS 10000 /* longest wait for a new pod's policies */
/*
 * Interval for sending all rules again while a namespace is refused, because
 * its rules may fit now, ms.
 */
#define ENFORCE_AGAIN_MS 600000
/*
 * How long the API server may be silent before policies count as possibly
 * outdated, ms; longer than WATCH_QUIET_MS.
 */
#define ENFORCE_SILENT_MS 180000

/* The lists that are watched. */
enum enforcer_list {
	ENFORCER_PODS,
	ENFORCER_NAMESPACES,
	ENFORCER_POLICIES,
	ENFORCER_LISTS
};

struct enforcer_ops {
	/*
	 * Returns a watcher for this kind and store, whose listener is
	 * on_event(). The caller runs it, and calls enforcer_tick() after each
	 * of its events. enforcer_new() asks in the order of enum
	 * enforcer_list; the cluster policies follow when these lists have been
	 * read, and new_pods_lookup when it is first needed.
	 */
	struct watcher *(*watch)(void *arg, const struct watch_kind *kind,
	    void *store, watch_listener *on_event, void *event_arg);
	/*
	 * Sends a message of weaved/ipc/policy.h to netcfg. If too many
	 * messages are waiting, does nothing and returns false. In this case,
	 * call enforcer_drained() when the queue has emptied.
	 */
	bool (*send)(void *arg, uint32_t type, const void *data, size_t len);
	/*
	 * Answers enforcer_bind(). done is true if the pod's policies are in
	 * force, and false if that took too long.
	 */
	void (*bind_done)(void *arg, uint32_t id, bool done);
	/*
	 * Called if there is no memory for a change. Must end the process,
	 * because the netcfg process may have received only a part of the
	 * change, and would wait for the rest forever.
	 */
	void (*no_memory)(void *arg);
	/* Tells the other nodes the address of one of our pods. May be NULL. */
	void (*announce)(void *arg, const struct pod_address *pod);
};

struct enforcer;

/*
 * "node" is the name of our own node. Returns NULL if there is no memory.
 */
struct enforcer *enforcer_new(
    const char *node, const struct enforcer_ops *ops, void *arg);
/* Does not free the watchers. */
void enforcer_free(struct enforcer *enforcer);
/* Call this at the start, and whenever the nodes have changed. */
void enforcer_set_nodes(
    struct enforcer *enforcer, const struct nodes *nodes, uint64_t now);
/*
 * Call this when netcfg has connected and has reported all ports. netcfg then
 * gets all policies, not only those that have changed.
 */
void enforcer_connected(struct enforcer *enforcer, uint64_t now);
/* Call this before enforcer_connected() if the kernel has cluster policies. */
void enforcer_expect_tiers(struct enforcer *enforcer);
/* Returns true once pods, namespaces and NetworkPolicies are read. */
bool enforcer_has_lists(const struct enforcer *enforcer);
/*
 * While "hold" is true, the cluster policies are not read, and so no first
 * rules are made. While "defined" is true, no answer makes them count as none.
 */
void enforcer_hold_tiers(struct enforcer *enforcer, bool hold, bool defined);
/* Makes the next change a whole one, as after enforcer_connected(). */
void enforcer_resend(struct enforcer *enforcer, uint64_t now);
void enforcer_disconnected(struct enforcer *enforcer);
void enforcer_drained(struct enforcer *enforcer);
/* Call this when netcfg has sent a POLICY_PORT. */
void enforcer_port(
    struct enforcer *enforcer, const struct policy_port *port, uint64_t now);
/* Call this when netcfg has sent a POLICY_RESULT. */
void enforcer_result(struct enforcer *enforcer,
    const struct policy_result *result, uint64_t now);
/*
 * Records which pod has got or lost an address on this node. Reports the result
 * within ENFORCE_BIND_MS, by calling ops->bind_done() with the same id.
 */
void enforcer_bind(struct enforcer *enforcer, uint32_t id,
    const struct ctl_pod *pod, uint64_t now);
/* Handles another node's announcement of a pod's address; see announced.h. */
void enforcer_announced(
    struct enforcer *enforcer, const struct pod_address *pod, uint64_t now);
/* Call this after answers_add(). Returns true if a change has become due. */
bool enforcer_learned(
    struct enforcer *enforcer, const struct learned *learned, uint64_t now);
/*
 * Does what is due. Returns when to call this again, or UINT64_MAX if there is
 * nothing to do before the next event.
 */
uint64_t enforcer_tick(struct enforcer *enforcer, uint64_t now);

/*
 * Fills in the fields of *policies that the enforcer knows, and leaves the
 * others as they are. *netcfg is the state that netcfg last reported.
 */
void enforcer_describe(const struct enforcer *enforcer,
    const struct policy_state *netcfg, struct ctl_netpol *policies);
/* Like watcher_warn(), and warns of a pod that the server does not list. */
void enforcer_warn(const struct enforcer *enforcer, struct reason *stuck,
    struct reason *ignored, struct reason *unknown);
/*
 * Counts the cluster policies, and reports if one is unsupported.
 * Returns false if their number is not known.
 */
bool enforcer_describe_tiers(const struct enforcer *enforcer,
    struct ctl_tiers *tiers, struct reason *unsupported);
/* Returns true once all lists of objects have been read from the API server. */
bool enforcer_synced(const struct enforcer *enforcer);
struct cluster *enforcer_cluster(const struct enforcer *enforcer);

#endif
