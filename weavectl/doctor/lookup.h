/* Looks a name up as a program in a pod would. */
#ifndef WEAVECTL_DOCTOR_LOOKUP_H
#define WEAVECTL_DOCTOR_LOOKUP_H

#include "common/addr.h"

#define LOOKUP_ADDRESSES_MAX 8

struct lookup {
	int32_t error; /* of getaddrinfo(3) */
	uint32_t count; /* at least 1 unless there is an error */
	struct ipaddr addresses[LOOKUP_ADDRESSES_MAX]; /* the preferred first */
	struct ipaddr server; /* the pod's first name server, or unset */
};

/*
 * "ns" is the pod's network namespace. Returns false if the lookup cannot be
 * tried, as for a namespace without a resolv.conf of its own.
 */
bool lookup_in_pod(int ns, const char *name, struct lookup *result);

#endif
