/*
 * The addresses of the nodes' bridges. Programs on a node reach pods from that
 * address. So an ipBlock that has a node's own address must admit it, too.
 *
 * If the settings turn masquerading off, the operator expects pods to see any
 * address of the node. Its packets get the bridge's address all the same, or
 * the answers would leave unencrypted. So its other addresses ("aliases") count
 * then.
 */
#ifndef KUBE_POLICY_NODE_ADDRESSES_H
#define KUBE_POLICY_NODE_ADDRESSES_H

#include "weaved/kube/nodes/nodes.h"
#include "weaved/kube/policy/cluster.h"

struct settings;

void node_addresses_configure(
    struct cluster *cluster, const struct settings *set);
/*
 * Copies the nodes' current addresses, or forgets all nodes if "nodes" is NULL.
 * Returns false if there is no memory.
 */
bool node_addresses_set(struct cluster *cluster, const struct nodes *nodes);
/* Returns the node that has this address, or NULL. */
const struct node_addresses *node_addresses_find(
    const struct cluster *cluster, struct ipaddr addr);
/* Returns the node with this name in one family, or NULL. */
const struct node_addresses *node_addresses_find_node(
    const struct cluster *cluster, const struct intern *node, bool ipv6);
bool node_addresses_has_alias_in(
    const struct node_addresses *entry, const struct intern *networks);
/* Returns true if these networks have a node, but not its bridge. */
bool node_addresses_lack_bridge(
    const struct cluster *cluster, const struct intern *networks);
/*
 * Returns networks of the same kind that consist of these missing bridges, or
 * NULL if there is no memory.
 */
struct intern *node_addresses_missing_bridges(
    const struct cluster *cluster, const struct intern *networks);

#endif
