/*
 * Ids of attachments. An attachment connects a container to a network. Its id
 * is stored by IPAM, together with the attachment's addresses, and also in the
 * alias of the bridge port.
 */
#ifndef COMMON_PODID_H
#define COMMON_PODID_H

#include <stdbool.h>

#include "common/ctl.h"

/*
 * Prefix of the ids that "weavectl pod attach" makes. The number of the network
 * namespace and an id of the boot follow.
 */
#define PODID_NETNS "netns:"

/*
 * Makes the id of an attachment. If the interface is "eth0", the network is
 * "weave" and the container's id has 64 hexadecimal digits, the result is the
 * container's id, as in Weave Net. In all other cases, the result is
 * NETWORK/INTERFACE/CONTAINER. Returns -1 if that is too long.
 */
int podid_make(const char *network, const char *ifname, const char *container,
    char id[CTL_IP_ID_MAX]);
/* Returns true if an attachment to the network can have this id. */
bool podid_is_of(const char *id, const char *network);
/* Returns true if the id is that of this interface, in whichever network. */
bool podid_is_interface(
    const char *id, const char *ifname, const char *container);
/*
 * Returns true if the id has the form of a container's id, as the CNI plugin or
 * "weavectl pod attach" makes it, or if it names a bridge port (CTL_PORT_ID).
 */
bool podid_is_pod(const char *id);

#endif
