/*
 * The host's links and their port labels, kept in memory, so that attaching a
 * pod takes no longer on a host with a thousand pods. Only links whose change
 * the kernel has reported are read again.
 */
#ifndef NETCFG_LINKS_LINK_CACHE_H
#define NETCFG_LINKS_LINK_CACHE_H

#include <stdbool.h>

#include "common/net/netlink.h"
#include "common/net/port_label.h"

/* Opens a socket, so call this before the sandbox forbids it. */
bool link_cache_open(struct netlink *netlink);
/*
 * Brings the links up to date, and lists them by ascending index. found() must
 * not call link_cache_list(). Returns 0, or -1 with errno.
 */
int link_cache_list(
    void (*found)(void *arg, const struct netlink_link *link), void *arg);
/*
 * Like port_read(), but the label may be as old as the last link_cache_list().
 */
int link_cache_label(int index, struct port_label *label);
/* Makes the next link_cache_list() read all links and labels again. */
void link_cache_forget(void);

#endif
