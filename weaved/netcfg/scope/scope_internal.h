/* Only for the files of this folder. */
#ifndef NETCFG_SCOPE_SCOPE_INTERNAL_H
#define NETCFG_SCOPE_SCOPE_INTERNAL_H

#include "common/net/netlink.h"
#include "weaved/netcfg/nft/nft.h"
#include "weaved/netcfg/scope/scope.h"

/*
 * The bit in the marks of packets and connections that take the overlay.
 * kube-proxy and portmap use the next three bits.
 */
#define SCOPE_MARK 0x1000

/* What kube has sent; see struct policy_nodes. */
struct scope_list {
	struct ipaddr own[2];
	struct policy_node *nodes;
	size_t n;
};

/* table.c: these only add to the transaction. */
void scope_table_write(struct nft_batch *batch, const struct settings *set,
    const struct scope_list *list);
void scope_table_add(struct nft_batch *batch, const struct policy_node *node);
void scope_table_delete(
    struct nft_batch *batch, const struct policy_node *node);

/* routes.c: these return 0, or -1 with errno; EEXIST if nothing was missing. */
int scope_rule_add(struct netlink *netlink, bool ipv6);
int scope_rule_delete(struct netlink *netlink, bool ipv6);
int scope_route_add(struct netlink *netlink, int bridge,
    const struct ip6map *ip6map, const struct policy_node *node, bool replace);
void scope_route_delete(struct netlink *netlink, struct ipaddr addr);
/* Deletes the routes to all addresses that are not in the list. */
void scope_routes_sweep(struct netlink *netlink, const struct scope_list *list);

/* ingress.c */
int scope_ingress_setup(struct netlink *netlink,
    const struct netlink_link *bridge, const struct netlink_link *tap);
void scope_ingress_remove(struct netlink *netlink, int tap);
/* Must be called more often than the bridge forgets MAC addresses. */
void scope_ingress_refresh(struct netlink *netlink, int bridge);

#endif
