/*
 * Results of the plugins, in the format of each version of the CNI
 * specification.
 */
#ifndef WEAVE_NET_RESULT_H
#define WEAVE_NET_RESULT_H

#include "weave-net/netconf.h"

#define RESULT_INTERFACES_MAX 16

struct result_interface {
	char name[IF_NAMESIZE];
	char mac[PEER_ID_STRLEN]; /* empty if unknown */
	uint32_t mtu; /* 0 if unknown */
	const char *sandbox; /* network namespace, or NULL for the host's */
};

struct result_ip {
	struct ipnet address;
	struct ipnet gateway; /* gateway; its family is 0 if there is none */
	int interface; /* index of the interface, or -1 if there is none */
};

struct result {
	struct result_interface interfaces[RESULT_INTERFACES_MAX];
	size_t ninterfaces;
	struct result_ip ips[POD_ADDRESSES_MAX];
	size_t nips;
	struct netlink_route routes[POD_ROUTES_MAX];
	size_t nroutes;
	json_t *dns; /* DNS settings, which belong to the caller, or NULL */
};

/* Returns a new reference, or NULL if there is no memory. */
json_t *result_build(const struct result *result, enum netconf_version version);
/*
 * Adds prevResult, the result of the plugins that ran before this one, to root.
 * In the merged lists its entries come first.
 */
void result_add_prev(json_t *root, json_t *prev);
/*
 * Parses "root", which is the result of another plugin or the prevResult, into
 * *result. Afterwards *result contains pointers into "root".
 */
int result_parse(struct result *result, json_t *root, struct cni_error *error);

#endif
