/* Makes the kernel refuse a table of nftables to the daemon. */
#ifndef LIB_HOSTS_TABLE_OWNER_H
#define LIB_HOSTS_TABLE_OWNER_H

#include <stdio.h>

#include "regress/lib/hosts/net.h"

/*
 * Starts a program that replaces the table "FAMILY NAME" by an empty one, and
 * owns it. pclose() ends that program, which removes the table.
 */
FILE *table_own(struct net *net, int ns, const char *table);

#endif
