/*
 * The host's links and the records at their ports, kept in memory, so that
 * attaching one pod costs the same beside a thousand others. Only links whose
 * change the kernel has reported are read again.
 */
#ifndef NETCFG_KEPT_H
#define NETCFG_KEPT_H

#include <stdbool.h>

#include "common/net/netlink.h"
#include "common/net/port.h"

/* Opens a socket, so call this before the sandbox forbids it. */
bool kept_open(struct netlink *netlink);
/*
 * Brings the links up to date, and lists them by ascending index. found() must
 * not call kept_list(). Returns 0, or -1 with errno.
 */
int kept_list(
    void (*found)(void *arg, const struct netlink_link *link), void *arg);
/* Like port_read(), but the record may be as old as the last kept_list(). */
int kept_record(int index, struct port_record *record);
/* Makes the next kept_list() read all links and records again. */
void kept_forget(void);

#endif
