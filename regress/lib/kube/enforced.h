/*
 * Nodes on which the code of netcfg enforces network policies, without any
 * daemon, so that tests can try thousands of connections between pods:
 *
 *	  pod    pod            pod    pod
 *	+--+------+---+       +--+------+---+
 *	| bridge weave +-------+ bridge weave |
 *	| node 1       |       | node 2       |
 *	+--------------+       +--------------+
 *
 * Pods have the addresses 10.32.NODE.1 and so on, nodes 10.32.NODE.254.
 * After nodes_use_ipv6() they also have the twins of these, in fd00:32::/64.
 */
#ifndef LIB_KUBE_ENFORCED_H
#define LIB_KUBE_ENFORCED_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/imsg.h"
#include "common/ip6map.h"
#include "regress/lib/hosts/net.h"
#include "weaved/ipc/policy.h"

#define ENFORCED_NODES_MAX 4

/* A pod or a node that connects to others and listens. */
struct station {
	int ns;
	uint32_t addr;
	int port; /* index of a pod's port */
};

struct node {
	struct net *net;
	struct station self;
	int number;
	pid_t pid; /* process that plays netcfg */
	/*
	 * the process that plays netcfg does not notice when other programs
	 * change its rules
	 */
	bool ignores_changes;
	bool owns; /* that process owns its tables, as on Linux 6.9 and later */
	/*
	 * pipe to the process that plays netcfg; the test plays the kube
	 * process at this end
	 */
	struct imsgbuf *pipe;
	uint32_t serial;
	struct policy_state state; /* last report of netcfg */
	struct policy_denied denied[64]; /* refused connections */
	size_t ndenied;
	uint32_t new_port; /* key of the port that netcfg reported last */
	/* gets the ports that netcfg reports, unless it is NULL */
	void (*on_port)(struct node *node, const struct policy_port *port);
};

/* A connection to try. */
struct attempt {
	const struct station *from;
	uint32_t addr;
	uint16_t port;
	bool udp;
	bool ipv6; /* connect to the twin of "addr" */
	bool allowed; /* the caller expects that the connection is allowed */
	bool done; /* the server has answered */
	int s;
};

/* Call this before the first node_new(). Returns the nodes' setting. */
const struct ip6map *nodes_use_ipv6(void);
/* Returns the twin of any address, also of one outside the range. */
struct ipaddr station_ip6(uint32_t addr);
/* Makes a node, connected to the first one. */
struct node *node_new(struct net *net);
struct station *node_pod(struct node *node);
/* Puts the guard in force for all pods that there are. */
void nodes_guard(void);
/*
 * Starts and ends the process that enforces policies. SIGUSR1 makes it look at
 * the ports.
 */
void node_enforce(struct node *node);
void node_cease(struct node *node);

void node_send(struct node *node, uint32_t type, const void *data, size_t len);
/*
 * A compiler_send for the node "arg". It holds back POLICY_COMMIT, so call
 * node_commit() afterwards.
 */
void node_relay(void *arg, uint32_t type, const void *data, size_t len);
void node_begin(struct node *node, bool whole);
/*
 * Ends the change that node_begin() began, so that netcfg applies it. Returns
 * the errno that netcfg answers, or 0 if it succeeded.
 */
uint32_t node_commit(struct node *node);
/* Reads the messages that have arrived from netcfg. */
void node_read(struct node *node);
void node_request_denied(struct node *node);

/* These call node_send() with a message made from their arguments. */
void node_set(struct node *node, uint32_t set, enum policy_kind kind);
void node_member(struct node *node, uint32_t set, uint32_t first, uint32_t last,
    uint16_t port, bool gone);
void node_chain(struct node *node, uint32_t chain, bool egress,
    const struct policy_rule *rules, size_t n);
/* Gives the chains to the address and, if node_pod() made it, to its port. */
void node_isolate(
    struct node *node, uint32_t addr, uint32_t ingress, uint32_t egress);
void node_known(struct node *node, uint32_t key);

/* Answers TCP and UDP on this port from now on. */
void station_listen(
    struct net *net, const struct station *conn_end, uint16_t port);
/*
 * Waits until all nodes and pods, which must listen on this port, can reach
 * each other. Otherwise a new link that is not up yet would look like a
 * refusal. Call this before node_enforce(), while nothing is refused yet.
 */
void stations_await(struct net *net, uint16_t port);
/*
 * Waits until the kernel has handled all packets that this process has caused.
 * A packet that has not arrived by then was refused, and not only delayed.
 */
void let_packets_pass(void);
/*
 * Tries all connections at once. Waits until all that should be allowed have
 * got an answer, but at most a minute. Returns how many attempts did not end as
 * expected.
 */
size_t attempts_run(struct net *net, struct attempt *attempts, size_t n);

#endif
