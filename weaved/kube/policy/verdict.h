/*
 * Decides from the cluster's state whether network policies allow a connection,
 * so that explain.c can report it. The compiler, which turns the policies into
 * rules for netcfg, uses only policy_isolates() and peers_have().
 */
#ifndef KUBE_POLICY_VERDICT_H
#define KUBE_POLICY_VERDICT_H

#include <stdbool.h>
#include <stdint.h>

#include "weaved/kube/policy/cluster.h"

/* One end of a connection. */
struct conn_end {
	const struct pod *pod; /* NULL if this end is not a pod */
	uint32_t addr; /* its IPv4 address, or 0 */
	struct ipaddr ipv6; /* its address if the connection uses IPv6 */
	struct ipaddr bridge; /* if it is a node: the address of its bridge */
	const char *name; /* the DNS name of an outside server, or NULL */
	bool unlearned; /* no answer for that name can reach the kernel */
	const struct node_addresses *node; /* NULL unless it is a node */
};

struct connection {
	struct conn_end client;
	struct conn_end server;
	/*
	 * number of the protocol, such as IPPROTO_TCP; if "port" is 0, this can
	 * also be 0, which means any protocol
	 */
	uint8_t protocol;
	uint16_t port; /* the server's port, or 0 for any */
};

enum verdict {
	/* What policies decide at one end of a connection, and why. */
	VERDICT_NO_POD, /* allowed: this end is not a running pod */
	VERDICT_HOST_NETWORK, /* allowed: the pod uses its node's network */
	VERDICT_NO_POLICY, /* allowed: no policy isolates the pod */
	VERDICT_ITSELF, /* allowed: the pod talks to itself */
	VERDICT_OWN_NODE, /* allowed: the other end is the pod's node */
	VERDICT_ADMITTED, /* allowed: a rule admits the connection */
	/* refused: no rule admits the connection */
	VERDICT_REFUSED,
	/*
	 * refused: the policies of the pod's namespace exceed netcfg's
	 * capacity; verdict_side() does not know that and never returns this
	 * value
	 */
	VERDICT_NO_ROOM,
	VERDICT_DENIED /* refused by a rule of a cluster policy */
};

/* A rule of a cluster policy (tiers.h). Both are NULL if there is none. */
struct decider {
	const struct tiered *policy;
	const struct intern *rule;
};

/* What the policies decide at one end of a connection, and why. */
struct side {
	enum verdict verdict;
	/* the policy that admits the connection, or NULL */
	const struct policy *policy;
	/*
	 * which of the policy's rules admits the connection: 1 for the first
	 * one; 0 if none does
	 */
	uint32_t rule;
	/* the rules that match in the tiers Admin [0] and Baseline [1] */
	struct decider tiers[2];
	/* the connection has no port, but these rules need one */
	bool needs_port;
	/* the first rule that may accept the server by its domainNames */
	struct decider named;
};

static inline bool
verdict_refuses(enum verdict verdict)
{
	return verdict == VERDICT_REFUSED || verdict == VERDICT_NO_ROOM ||
	    verdict == VERDICT_DENIED;
}

/* Returns true if the end is a pod to which policies can apply at all. */
static inline bool
verdict_policies_can_apply(enum verdict verdict)
{
	return verdict != VERDICT_NO_POD && verdict != VERDICT_HOST_NETWORK;
}

/* Returns the end whose policies for this direction apply to the connection. */
static inline const struct conn_end *
verdict_conn_end(const struct connection *connection, enum direction direction)
{
	return direction == INGRESS ? &connection->server : &connection->client;
}

/* Returns the address that this end has in the connection. */
struct ipaddr conn_end_address(const struct conn_end *conn_end);
/*
 * Returns what the policies decide at one end of the connection: at the client
 * if the direction is EGRESS, at the server if it is INGRESS.
 */
struct side verdict_side(
    const struct connection *connection, enum direction direction);
/* Returns true if the rule has the other end among its peers, at any port. */
bool verdict_rule_has_peer(const struct intern *rule,
    const struct connection *connection, enum direction direction);
/* Returns true if neither end refuses the connection. */
bool verdict_passes(const struct connection *connection);
/* Returns the rule of a cluster policy that has decided, or NULL. */
const struct decider *verdict_decider(const struct side *side);

/*
 * Returns true if the policy isolates the pod in this direction. The pod must
 * be in the policy's namespace.
 */
bool policy_isolates(const struct policy *policy, const struct pod *pod,
    enum direction direction);
/* Returns true if the pod is among "peers", an INTERN_PEERS. */
bool peers_have(const struct intern *peers, const struct pod *pod);
/* Returns true if these peers can include pods of this namespace. */
bool peers_select(
    const struct intern *peers, const struct namespace *namespace);

#endif
