/*
 * The messages of the control protocol (ctl.h) about network policies and the
 * guard.
 */
#ifndef COMMON_CTL_POLICY_H
#define COMMON_CTL_POLICY_H

#include "common/ctl.h"

enum ctl_netpol_state {
	/*
	 * weaved need not enforce policies; clients never get this value,
	 * because weaved then sends no struct ctl_netpol
	 */
	CTL_NETPOL_OFF,
	CTL_NETPOL_READING, /* weaved reads the cluster's pods and policies */
	CTL_NETPOL_FORBIDDEN, /* weaved is not allowed to read the policies */
	CTL_NETPOL_ENFORCED,
	CTL_NETPOL_REFUSED, /* the kernel refused the rules for policies */
	CTL_NETPOL_BYPASSED, /* packets between pods bypass the rules */
	/* in force, but without some policies, pods or namespaces */
	CTL_NETPOL_INCOMPLETE,
	/* in force, except in the namespaces that the field "refused" names */
	CTL_NETPOL_NO_ROOM,
	/* the last change may not have reached the kernel */
	CTL_NETPOL_UNCONFIRMED,
	CTL_NETPOL_STATES
};

/* Network policies on this host. Sent only if weaved has to enforce them. */
struct ctl_netpol {
	uint32_t state; /* enum ctl_netpol_state */
	uint32_t closed; /* 1: pods are blocked until policies are known */
	uint32_t isolated; /* how many pods of this host a policy isolates */
	/* number of policies, pods and namespaces in the whole cluster */
	uint32_t policies;
	uint32_t pods;
	uint32_t namespaces;
	uint32_t errors; /* how many changes of policies the kernel refused */
	/* how often we restored the rules after another program changed them */
	uint32_t restored;
	/* when policies last changed in the kernel, seconds since 1970, or 0 */
	uint64_t changed;
	uint64_t blocked; /* refused packets since the daemon's start */
	/*
	 * since when weaved has not been able to read changes from the API
	 * server, seconds since 1970; 0 if it can
	 */
	uint64_t outdated_since;
	/*
	 * Namespaces whose policies exceed this host's limits, with ", "
	 * between their names. Their isolated pods can have no connections.
	 */
	char refused[CTL_TEXT_MAX];
};

/*
 * size of a buffer for the "NAMESPACE/NAME" of a pod or policy, or for an
 * address, with the terminating NUL, bytes
 */
#define CTL_OBJECT_MAX 320

/* Asks what network policies say about connections from client to server. */
struct ctl_explain {
	char client[CTL_OBJECT_MAX];
	char server[CTL_OBJECT_MAX];
	uint16_t port; /* the server's port, or 0 for any */
	/* IPPROTO_TCP, _UDP or _SCTP; or 0 for any, but only if port is 0 */
	uint8_t protocol;
	uint8_t pad;
};

enum ctl_verdict {
	/* What network policies decide at one end of a connection, and why. */
	CTL_VERDICT_NO_POD, /* allowed: this end is not a running pod */
	CTL_VERDICT_HOST_NETWORK, /* allowed: the pod uses its node's network */
	CTL_VERDICT_NO_POLICY, /* allowed: no policy isolates the pod */
	CTL_VERDICT_ITSELF, /* allowed: the pod talks to itself */
	CTL_VERDICT_OWN_NODE, /* allowed: the other end is the pod's node */
	CTL_VERDICT_ADMITTED, /* allowed: a rule admits the connection */
	/* refused: no rule admits the connection */
	CTL_VERDICT_REFUSED,
	/* refused: the policies of the pod's namespace exceed the limits */
	CTL_VERDICT_NO_ROOM,
	CTL_VERDICT_DENIED, /* refused by a rule of a cluster policy */
	CTL_VERDICT_MAX
};

struct ctl_end_verdict {
	uint32_t ingress; /* 0: the client's egress, 1: the server's ingress */
	uint32_t verdict; /* enum ctl_verdict */
	/*
	 * number of the policy's rule that admits or denies the connection,
	 * counted from 1, or 0 if no rule does
	 */
	uint32_t rule;
	uint32_t addr; /* address of this end, or 0 if the pod has none yet */
	/* the pod at this end, or the address of this end if it is not a pod */
	char object[CTL_OBJECT_MAX];
	/* the policy of that rule, or empty */
	char policy[CTL_OBJECT_MAX];
};

struct ctl_selecting {
	uint32_t ingress;
	char policy[CTL_OBJECT_MAX];
};

/* The answer to CTL_DENIED has each refusal of this time before it. */
struct ctl_denied_period {
	uint32_t seconds;
};

/* A connection that network policies have refused. */
struct ctl_denial {
	uint64_t packets;
	uint32_t client_addr;
	uint32_t server_addr;
	uint32_t ago; /* seconds since the last refused packet */
	uint16_t port; /* the server's port */
	uint8_t protocol;
	/* CTL_DENIED_BY_* bits: whose policies refused the connection */
	uint8_t refused_by;
	char client[CTL_OBJECT_MAX]; /* a pod, or an address */
	char server[CTL_OBJECT_MAX];
};
#define CTL_DENIED_BY_EGRESS 0x1u /* refused by the client's policies */
#define CTL_DENIED_BY_INGRESS 0x2u /* refused by the server's policies */

/*
 * The address of one end of an IPv6 connection, in place of that in its
 * CTL_END_VERDICT or CTL_DENIAL. "position" is twice the number of the
 * connection in the answer, counted from 0, plus 1 for its server.
 */
struct ctl_policy_address {
	uint32_t position;
	uint8_t addr[16];
};

enum ctl_note {
	CTL_NOTE_DNS, /* a sentence on how DNS answers affect the verdict */
	CTL_NOTE_NAME, /* the name for which the client got this address */
	CTL_NOTE_ISOLATED, /* a NetworkPolicy that isolates this end */
	CTL_NOTE_GROUP, /* a sentence for a server that is a multicast group */
	CTL_NOTE_FAMILY /* a sentence if the other family's verdict differs */
};

/* More about one end in a CTL_END_VERDICT or CTL_DENIAL. */
struct ctl_policy_note {
	uint32_t position; /* as in struct ctl_policy_address */
	uint32_t kind; /* enum ctl_note */
	char text[CTL_OBJECT_MAX];
};

/* Asks which addresses pods have got from DNS. */
struct ctl_answers {
	char pattern[256]; /* as in domainNames; empty for all names */
};

struct ctl_answer {
	uint8_t addr[16]; /* a struct ipaddr */
	uint32_t left; /* remaining TTL and grace, s */
	uint32_t matched; /* 1 if a pattern on this host matched the answer */
	char name[256];
	char client[CTL_OBJECT_MAX]; /* a pod, or an address */
};

/* most CTL_DENIAL_COUNT rows; the kubelet's default limit of pods */
#define CTL_DENIAL_COUNTS_MAX 110

/* Packets that the policies of one namespace's pods have refused. */
struct ctl_denial_count {
	uint64_t packets[2]; /* by egress and by ingress policies */
	char namespace[64];
};

/*
 * Namespaces without default deny. In CTL_OPEN_PORTS, those that have default
 * deny but open ports to everybody, as "NAME=PORTS=PORTS": first the ports of
 * all pods, then those of some, such as "53/udp,80-89/tcp". Each type has at
 * least one row for each direction.
 */
struct ctl_open_namespaces {
	uint32_t ingress; /* 0 for egress */
	char names[4092]; /* each is followed by a blank */
};

/* Sent only if weaved has to enforce policies. */
struct ctl_trail {
	uint32_t on; /* the setting flow-trail */
};

/* How many ClusterNetworkPolicies there are. Sent only if that is known. */
struct ctl_tiers {
	uint32_t admin;
	uint32_t baseline;
};

enum ctl_action {
	CTL_ACCEPT,
	CTL_DENY,
	CTL_PASS
};

/* The rule that matches a connection in one tier of the cluster policies. */
struct ctl_decider {
	uint32_t position; /* as in struct ctl_policy_address */
	uint32_t rule; /* counted from 1 */
	uint8_t baseline; /* 1 for the tier Baseline, 0 for Admin */
	uint8_t action; /* enum ctl_action */
	/* 1 if the rule denies only because a fact is unknown */
	uint8_t uncertain;
	uint8_t pad;
	char policy[256];
	char name[104]; /* name of the rule, or empty */
};

/*
 * Notifies weaved which pod has got or lost an address on this host. weaved
 * answers when it has changed the rules for network policies accordingly.
 */
struct ctl_pod {
	uint32_t addr;
	uint32_t gone; /* 1: the pod has lost the address */
	char namespace[64];
	char name[256];
};

/*
 * Returns true for a namespace of "kubectl weave test". Its pods forge an
 * address on purpose, and their flows say nothing about the cluster.
 */
bool ctl_is_test_namespace(const char *namespace);

/* With the value "no" on a namespace, exempts its pods from the guard. */
#define CTL_GUARD_ANNOTATION "weaved/guard"

/* Why the guard refuses a frame. */
enum ctl_guard_drop {
	CTL_GUARD_DROP_MAC,
	CTL_GUARD_DROP_ADDRESS,
	CTL_GUARD_DROP_NEIGHBOUR,
	CTL_GUARD_DROP_ROUTER,
	CTL_GUARD_DROP_PROTOCOL,
	CTL_GUARD_DROP_BROADCAST,
	CTL_GUARD_DROPS
};

extern const struct ctl_guard_drop_name {
	const char *word; /* for JSON and metrics */
	const char *text; /* what such frames are */
} ctl_guard_drops[CTL_GUARD_DROPS];

struct ctl_guard {
	uint32_t on; /* the setting "guard" */
	uint32_t in_force;
	/* numbers of the bridge's ports; valid while the guard is on */
	uint32_t guarded;
	uint32_t unguarded;
	uint64_t refused[CTL_GUARD_DROPS]; /* frames since netcfg's start */
};

/* Asks the guard to apply the port labels (common/net/port_label.h) now. */
struct ctl_guard_ask {
	uint32_t port; /* index of the port to show, or 0 for all */
};

enum ctl_port_state {
	CTL_PORT_FOREIGN, /* neither weaved nor Weave Net made the port */
	CTL_PORT_OFF, /* would be guarded if the guard were on */
	CTL_PORT_GUARDED,
	CTL_PORT_EXEMPT, /* exempted when the pod was attached */
	CTL_PORT_ANNOTATED, /* exempt by CTL_GUARD_ANNOTATION */
	CTL_PORT_STATES
};

/* A port of the bridge. Texts that are not known are empty. */
struct ctl_port {
	uint64_t refused[CTL_GUARD_DROPS]; /* frames since netcfg's start */
	uint32_t ago[CTL_GUARD_DROPS]; /* seconds since the last such frame */
	uint32_t state; /* enum ctl_port_state */
	char port[16];
	char id[CTL_IP_ID_MAX];
	char name[164]; /* "NAMESPACE/NAME" in Kubernetes */
	char address[64]; /* the pod's first address */
	char claimed[64]; /* the last source address that it spoofed */
};

#endif
