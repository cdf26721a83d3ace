/* Finds the kernel's drop counter that has risen most during a probe. */
#ifndef WEAVECTL_DOCTOR_DROPS_H
#define WEAVECTL_DOCTOR_DROPS_H

#include <stdio.h>

#include "common/net/netlink.h"

#define DROPS_NAME_MAX 240

struct drops {
	struct drop_counter {
		int index; /* of the link, or 0 */
		int64_t rise;
		char name[DROPS_NAME_MAX];
	} *list, most; /* "most" is a copy of the one with the largest rise */
	size_t n;
	bool has_baseline; /* the first values have been read */

	FILE *snmp, *netstat, *ipsec; /* each may be NULL */
	/* tables of iptables-legacy for IPv4 and IPv6, one in each line */
	char legacy[2][128];
};

/* Opens the files of the caller's namespace. Call this before the sandbox. */
void drops_open(struct drops *drops);
bool drops_has_legacy(const struct drops *drops);
/* The first call records the counters, and the second one sets drops->most. */
void drops_sample(struct drops *drops, struct netlink *netlink);

#endif
