/*
 * The network configuration on standard input: JSON of limited size and depth,
 * with keys and strings of limited length. The value of each known key must
 * have the right type. Unknown keys are ignored, because they are for other
 * plugins, as the CNI specification says.
 */
#ifndef WEAVE_NET_NETCONF_H
#define WEAVE_NET_NETCONF_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

#include "common/addr.h"
#include "common/net/pod.h"
#include "common/net/shaper.h"
#include "weave-net/env.h"
#include "weave-net/error.h"

#define NETCONF_SIZE_MAX ((size_t)1 << 20)
#define NETCONF_DEPTH_MAX 16
#define NETCONF_STRING_MAX 4096 /* maximum length of a string or key, bytes */
#define NETCONF_NAME_MAX 128
#define NETCONF_IPS_MAX 8
#define NETCONF_VALID "cni.dev/valid-attachments"

enum netconf_version {
	VERSION_0_3_0,
	VERSION_0_3_1,
	VERSION_0_4_0,
	VERSION_1_0_0,
	VERSION_1_1_0,
	VERSIONS
};

struct netconf {
	json_t *root;
	enum netconf_version version;
	const char *name; /* name of the network */
	/* name of the bridge, or NULL for weaved's bridge */
	const char *bridge;
	const char *control; /* the daemon's socket, or NULL if not given */
	uint32_t mtu; /* MTU of the pod's interface, or 0 for weaved's MTU */
	bool hairpin;
	bool exempt; /* the key "guard" is false */
	/* name of another IPAM plugin, or NULL for weaved's IPAM */
	const char *ipam_type;
	struct subnet subnet; /* len is 0 for the default subnet */
	struct ipnet gateway; /* family is 0 if there is no gateway */
	struct netlink_route routes[POD_ROUTES_MAX];
	size_t nroutes;
	uint32_t route_priority; /* metric of our default route, or 0 */
	/*
	 * addresses from the capability "ips"; the field "len" of an address is
	 * 0 if the runtime gave no prefix length for it
	 */
	struct ipnet ips[NETCONF_IPS_MAX];
	size_t nips;
	bool has_mac; /* the runtime gave a MAC address (capability "mac") */
	uint8_t mac[6];
	/* from the capability "bandwidth": towards the pod, and from it */
	struct shaper_limit ingress, egress;
	json_t *dns; /* the key "dns" in root, or NULL */
	json_t *prev; /* the key "prevResult" in root, or NULL */
	/*
	 * the attachments that GC must keep: an array inside the JSON object
	 * "root", or NULL
	 */
	json_t *valid;
};

/* Returns the version's text, such as "1.0.0". */
const char *netconf_version_text(enum netconf_version version);
/* Returns false if the cniVersion in root is missing or not supported. */
bool netconf_find_version(const json_t *root, enum netconf_version *version);
/*
 * Parses a JSON object. If it is invalid, nested too deeply, or has a string
 * that is too long, returns NULL with the reason in "error".
 */
json_t *netconf_load(const char *data, size_t len, struct cni_error *error);
/* Takes ownership of "root", even if the function fails. */
int netconf_parse(struct netconf *conf, json_t *root, struct cni_error *error);
void netconf_free(struct netconf *conf);

/* Read a member and check its type. If it is missing, *value is not changed. */
int netconf_get(json_t *object, const char *key, json_type type, json_t **value,
    struct cni_error *error); /* for booleans, type is JSON_TRUE */
int netconf_string(json_t *object, const char *key, const char **value,
    struct cni_error *error);
int netconf_number(json_t *object, const char *key, json_int_t most,
    uint32_t *value, struct cni_error *error);
/* Reads the member "routes" of an object. */
int netconf_routes(json_t *object, struct netlink_route *routes, size_t *n,
    struct cni_error *error);
bool netconf_parse_mac(const char *text, uint8_t mac[6]);

#endif
