/*
 * The machines that talk to this host outside the mesh. The operator is at one
 * of them, and a route to the bridge must not hide it. No connection shows that
 * it is the operator's: sudo drops SSH_CONNECTION, and agents dial out. So all
 * established TCP connections count, and that variable, too, for mosh.
 */
#ifndef WEAVECTL_CLIENT_REMOTES_H
#define WEAVECTL_CLIENT_REMOTES_H

#include "common/addr.h"
#include "common/client/ctlip.h"

struct remotes {
	struct ipaddr *addrs;
	size_t n;
	struct netlink *netlink;
	int bridge; /* its interface index, or 0 */
};

/* The list is empty if the kernel does not tell. */
void remotes_list(struct remotes *remotes, const char *bridge);
/*
 * Adds this host's name servers in the subnet, except at the address "own",
 * which the host is about to take.
 */
void remotes_add_name_servers(
    struct remotes *remotes, struct subnet subnet, uint32_t own);
void remotes_free(struct remotes *remotes);
/* Returns a machine in this subnet, or NULL. */
const struct ipaddr *remotes_find_in(
    const struct remotes *remotes, struct subnet subnet);
/* Returns a machine that a newer address of the bridge hides, or NULL. */
const struct ipaddr *remotes_find_hidden(
    const struct remotes *remotes, const struct ctlip_status *daemon);

#endif
