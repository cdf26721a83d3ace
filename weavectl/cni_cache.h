/*
 * Reads the cache of CNI results that the container runtime keeps for each
 * running pod. It shows which container has which address.
 */
#ifndef WEAVECTL_CNI_CACHE_H
#define WEAVECTL_CNI_CACHE_H

#include "common/client/ctlclient.h"
#include "common/ipnet.h"

struct cni_cache_address {
	const char *network;
	const char *ifname;
	const char *container;
	/* namespace and name of the pod in Kubernetes, or NULL */
	const char *pod_namespace;
	const char *pod_name;
	struct ipnet address;
};

/*
 * Calls found() for each address in the files of a directory, or of all default
 * directories if "directory" is NULL. Skips files that are not results of
 * network plugins. Returns the number of directories read, which is 0 if none
 * exists. If it has possibly missed some addresses, returns -1 with the reason
 * in "error".
 */
int cni_cache_read(const char *directory,
    void (*found)(void *arg, const struct cni_cache_address *address),
    void *arg, char error[CTLCLIENT_ERROR_MAX]);

#endif
