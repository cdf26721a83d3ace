/*
 * Parses and checks the CNI network configuration (netconf.h). Each parse_*()
 * function reads one group of keys. On an error it fills in "error" and returns
 * -1.
 */
#include <sys/socket.h>

#include <stdio.h>
#include <string.h>

#include "weave-net/netconf.h"

#define POD_MTU_MIN 552 /* Linux's lowest path MTU */
#define MAC_TEXT_LEN (sizeof("xx:xx:xx:xx:xx:xx") - 1)

static const char *const versions[VERSIONS] = {
    [VERSION_0_3_0] = "0.3.0",
    [VERSION_0_3_1] = "0.3.1",
    [VERSION_0_4_0] = "0.4.0",
    [VERSION_1_0_0] = "1.0.0",
    [VERSION_1_1_0] = "1.1.0",
};

const char *
netconf_version_text(enum netconf_version version)
{
	return versions[version];
}

static bool
within_limits(json_t *value, unsigned depth)
{
	const char *key;
	json_t *item;
	size_t i;

	if (depth > NETCONF_DEPTH_MAX ||
	    json_string_length(value) > NETCONF_STRING_MAX)
		return false;
	json_array_foreach(value, i, item)
		if (!within_limits(item, depth + 1))
			return false;
	json_object_foreach(value, key, item)
		if (strlen(key) > NETCONF_STRING_MAX ||
		    !within_limits(item, depth + 1))
			return false;
	return true;
}

json_t *
netconf_load(const char *data, size_t len, struct cni_error *error)
{
	json_error_t where;
	json_t *root = json_loadb(data, len, JSON_REJECT_DUPLICATES, &where);

	if (root == NULL)
		cni_fail(error, CNI_DECODE, where.text,
		    "the network configuration is not valid JSON in line %d",
		    where.line);
	else if (!json_is_object(root))
		cni_fail(error, CNI_DECODE, NULL,
		    "the network configuration is not a JSON object");
	else if (!within_limits(root, 1))
		cni_fail(error, CNI_DECODE, NULL,
		    "the network configuration is nested deeper than %d, or "
		    "has a string longer than %d bytes",
		    NETCONF_DEPTH_MAX, NETCONF_STRING_MAX);
	else
		return root;
	json_decref(root);
	return NULL;
}

static int
invalid_key(struct cni_error *error, const char *key, const char *what)
{
	return cni_fail(error, CNI_CONFIG, NULL,
	    "invalid network configuration: \"%s\" %s", key, what);
}

/* The type JSON_TRUE stands for both boolean values. */
static bool
has_type(const json_t *item, json_type type)
{
	return type == JSON_TRUE ? json_is_boolean(item)
				 : json_typeof(item) == type;
}

int
netconf_get(json_t *object, const char *key, json_type type, json_t **value,
    struct cni_error *error)
{
	static const char *const types[] = {
	    [JSON_OBJECT] = "must be an object",
	    [JSON_ARRAY] = "must be an array",
	    [JSON_STRING] = "must be a string",
	    [JSON_INTEGER] = "must be a whole number",
	    [JSON_TRUE] = "must be true or false",
	};
	json_t *item = json_object_get(object, key);

	if (item == NULL || json_is_null(item))
		return 0;
	if (!has_type(item, type))
		return invalid_key(error, key, types[type]);
	*value = item;
	return 0;
}

int
netconf_string(json_t *object, const char *key, const char **value,
    struct cni_error *error)
{
	json_t *item = NULL;

	if (netconf_get(object, key, JSON_STRING, &item, error) == -1)
		return -1;
	if (json_string_length(item) > 0)
		*value = json_string_value(item);
	return 0;
}

int
netconf_number(json_t *object, const char *key, json_int_t max, uint32_t *value,
    struct cni_error *error)
{
	json_t *item = NULL;
	char range[64];

	if (netconf_get(object, key, JSON_INTEGER, &item, error) == -1)
		return -1;
	if (json_integer_value(item) < 0 || json_integer_value(item) > max) {
		snprintf(range, sizeof(range),
		    "must be from 0 to %" JSON_INTEGER_FORMAT, max);
		return invalid_key(error, key, range);
	}
	if (item != NULL)
		*value = (uint32_t)json_integer_value(item);
	return 0;
}

static int
parse_route(json_t *item, struct netlink_route *route, struct cni_error *error)
{
	const char *dst = NULL, *gw = NULL;
	uint32_t scope = UINT32_MAX; /* stays so if the key is missing */

	memset(route, 0, sizeof(*route));
	route->scope = -1;
	if (!json_is_object(item))
		return invalid_key(
		    error, "routes", "must be an array of objects");
	if (netconf_string(item, "dst", &dst, error) == -1 ||
	    netconf_string(item, "gw", &gw, error) == -1 ||
	    netconf_number(item, "mtu", UINT16_MAX, &route->mtu, error) == -1 ||
	    netconf_number(item, "advmss", UINT16_MAX, &route->advmss, error) ==
		-1 ||
	    netconf_number(
		item, "priority", UINT32_MAX, &route->priority, error) == -1 ||
	    netconf_number(item, "table", UINT32_MAX, &route->table, error) ==
		-1 ||
	    netconf_number(item, "scope", UINT8_MAX, &scope, error) == -1)
		return -1;
	if (scope != UINT32_MAX)
		route->scope = (int)scope;
	if (dst == NULL || !ipnet_parse(dst, &route->dst) ||
	    ipnet_has_host_bits(&route->dst))
		return invalid_key(error, "dst", "of a route must be a subnet");
	if (gw != NULL &&
	    (!ipnet_parse_address(gw, &route->gw) ||
		route->gw.family != route->dst.family))
		return invalid_key(
		    error, "gw", "of a route must be an address");
	return 0;
}

int
netconf_routes(json_t *object, struct netlink_route *routes, size_t *n,
    struct cni_error *error)
{
	json_t *list = NULL, *item;
	size_t i;

	*n = 0;
	if (netconf_get(object, "routes", JSON_ARRAY, &list, error) == -1)
		return -1;
	if (json_array_size(list) > POD_ROUTES_MAX)
		return invalid_key(error, "routes", "has too many items");
	json_array_foreach(list, i, item)
		if (parse_route(item, &routes[(*n)++], error) == -1)
			return -1;
	return 0;
}

bool
netconf_parse_mac(const char *text, uint8_t mac[6])
{
	unsigned bytes[6];
	int end = 0;

	if (strlen(text) != MAC_TEXT_LEN ||
	    strspn(text, "0123456789abcdefABCDEF:") != MAC_TEXT_LEN ||
	    sscanf(text, "%2x:%2x:%2x:%2x:%2x:%2x%n", &bytes[0], &bytes[1],
		&bytes[2], &bytes[3], &bytes[4], &bytes[5], &end) != 6 ||
	    (size_t)end != MAC_TEXT_LEN)
		return false;
	for (int i = 0; i < 6; i++)
		mac[i] = (uint8_t)bytes[i];
	return true;
}

bool
netconf_find_version(const json_t *root, enum netconf_version *version)
{
	const char *text =
	    json_string_value(json_object_get(root, "cniVersion"));

	for (int i = 0; i < VERSIONS && text != NULL; i++)
		if (strcmp(text, versions[i]) == 0) {
			*version = (enum netconf_version)i;
			return true;
		}
	return false;
}

static int
parse_version(struct netconf *conf, struct cni_error *error)
{
	/* The version that the specification assumes if this key is missing. */
	const char *text = "0.1.0";
	char details[256];

	if (netconf_string(conf->root, "cniVersion", &text, error) == -1)
		return -1;
	if (netconf_find_version(conf->root, &conf->version))
		return 0;
	snprintf(details, sizeof(details),
	    "config is \"%.32s\", plugin supports [\"0.3.0\" \"0.3.1\" "
	    "\"0.4.0\" \"1.0.0\" \"1.1.0\"]",
	    text);
	return cni_fail(
	    error, CNI_VERSION, details, "incompatible CNI versions");
}

/* Refuses the same options as Weave Net, with the same messages. */
static int
refuse_unsupported(json_t *root, struct cni_error *error)
{
	json_t *gateway = NULL, *masquerade = NULL;

	if (netconf_get(root, "isGateway", JSON_TRUE, &gateway, error) == -1 ||
	    netconf_get(root, "ipMasq", JSON_TRUE, &masquerade, error) == -1)
		return -1;
	if (json_is_true(gateway))
		return cni_fail(error, CNI_UNSUPPORTED, NULL,
		    "Gateway functionality not supported; run weavectl "
		    "ip expose instead of setting isGateway");
	if (json_is_true(masquerade))
		return cni_fail(error, CNI_UNSUPPORTED, NULL,
		    "IP Masquerading functionality not supported; run "
		    "weavectl ip expose instead of setting ipMasq");
	return 0;
}

/* Reads the top-level keys: the network's name, and how the pod is attached. */
static int
parse_top_level(struct netconf *conf, struct cni_error *error)
{
	json_t *hairpin = NULL, *guard = NULL;

	if (netconf_string(conf->root, "name", &conf->name, error) == -1 ||
	    netconf_string(conf->root, "bridge", &conf->bridge, error) == -1 ||
	    netconf_string(
		conf->root, "controlSocket", &conf->control, error) == -1 ||
	    netconf_number(conf->root, "mtu", UINT16_MAX, &conf->mtu, error) ==
		-1 ||
	    netconf_get(conf->root, "guard", JSON_TRUE, &guard, error) == -1 ||
	    netconf_get(
		conf->root, "hairpinMode", JSON_TRUE, &hairpin, error) == -1)
		return -1;
	conf->hairpin = !json_is_false(hairpin);
	conf->exempt = json_is_false(guard);
	if (conf->name == NULL)
		return cni_fail(
		    error, CNI_CONFIG, NULL, "missing network name");
	if (!env_valid_name(conf->name, NETCONF_NAME_MAX))
		return cni_fail(error, CNI_CONFIG, NULL,
		    "invalid characters in network name, or longer than %d",
		    NETCONF_NAME_MAX);
	if (conf->bridge != NULL && !env_valid_ifname(conf->bridge))
		return invalid_key(error, "bridge", "is not an interface name");
	if (conf->control != NULL && conf->control[0] != '/')
		return invalid_key(
		    error, "controlSocket", "is not an absolute path");
	if (conf->mtu != 0 && conf->mtu < POD_MTU_MIN)
		return invalid_key(error, "mtu", "must be from 552 to 65535");
	return 0;
}

static int
parse_weave_ipam(struct netconf *conf, json_t *ipam, struct cni_error *error)
{
	const char *subnet = NULL, *gateway = NULL;

	if (netconf_string(ipam, "subnet", &subnet, error) == -1 ||
	    netconf_string(ipam, "gateway", &gateway, error) == -1 ||
	    netconf_routes(ipam, conf->routes, &conf->nroutes, error) == -1)
		return -1;
	if (subnet != NULL &&
	    (!subnet_parse(subnet, &conf->subnet) || conf->subnet.len == 0))
		return invalid_key(error, "subnet",
		    "is not an IPv4 subnet (example: 10.32.0.0/12)");
	if (gateway != NULL && !ipnet_parse_address(gateway, &conf->gateway))
		return invalid_key(error, "gateway", "is not an IP address");
	return 0;
}

/*
 * Parses the "ipam" object. If the object is for another IPAM plugin, that
 * plugin checks the contents.
 */
static int
parse_ipam(struct netconf *conf, struct cni_error *error)
{
	json_t *ipam = NULL;

	if (netconf_get(conf->root, "ipam", JSON_OBJECT, &ipam, error) == -1 ||
	    netconf_string(ipam, "type", &conf->ipam_type, error) == -1)
		return -1;
	if (conf->ipam_type == NULL ||
	    strcmp(conf->ipam_type, "weave-ipam") == 0) {
		conf->ipam_type = NULL;
		return parse_weave_ipam(conf, ipam, error);
	}
	/* Refuse "weave-net", because the plugin would call itself. */
	if (strcmp(conf->ipam_type, "weave-net") == 0 ||
	    !env_valid_name(conf->ipam_type, NETCONF_NAME_MAX))
		return invalid_key(
		    error, "type", "of \"ipam\" is not the name of a plugin");
	return 0;
}

/* Reads the requested addresses. A "len" of 0 means that none was given. */
static int
parse_ips(struct netconf *conf, json_t *list, struct cni_error *error)
{
	json_t *item;
	size_t i;

	json_array_foreach(list, i, item) {
		struct ipnet *ip;
		const char *text = json_string_value(item);

		if (conf->nips == NETCONF_IPS_MAX)
			return invalid_key(error, "ips", "has too many items");
		ip = &conf->ips[conf->nips++];
		if (text == NULL)
			return invalid_key(error, "ips", "must be strings");
		if (ipnet_parse(text, ip) && ip->len > 0)
			continue;
		if (!ipnet_parse_address(text, ip))
			return invalid_key(
			    error, "ips", "must be IP addresses");
		ip->len = 0;
	}
	return 0;
}

/*
 * Reads the bandwidth limits. Ignores the case of the keys as Go programs do,
 * because containerd writes "IngressRate". Runtimes send a burst of 2^31 - 1
 * bits or more if the pod asks for none. Such a burst counts as not given,
 * because it would let the pod exceed its limit for minutes.
 */
static int
parse_bandwidth(struct netconf *conf, json_t *runtime, struct cni_error *error)
{
	const struct {
		const char *key;
		uint64_t *value;
	} keys[] = {{"ingressRate", &conf->ingress.rate},
	    {"ingressBurst", &conf->ingress.burst},
	    {"egressRate", &conf->egress.rate},
	    {"egressBurst", &conf->egress.burst}};
	json_t *limits = NULL, *value;
	const char *key;

	if (netconf_get(runtime, "bandwidth", JSON_OBJECT, &limits, error) ==
	    -1)
		return -1;
	json_object_foreach(limits, key, value)
		for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
			if (strcasecmp(key, keys[i].key) != 0)
				continue;
			if (!json_is_integer(value) ||
			    json_integer_value(value) < 0)
				return invalid_key(error, keys[i].key,
				    "must be a number of bits, 0 or more");
			*keys[i].value = (uint64_t)json_integer_value(value);
		}
	if (conf->ingress.burst >= INT32_MAX)
		conf->ingress.burst = 0;
	if (conf->egress.burst >= INT32_MAX)
		conf->egress.burst = 0;
	return 0;
}

static bool
is_nonzero_unicast(const uint8_t mac[6])
{
	static const uint8_t zero[6];
	const bool is_multicast = (mac[0] & 1) != 0;

	return !is_multicast && memcmp(mac, zero, sizeof(zero)) != 0;
}

/* Reads what the runtime requests for the pod by capabilities. */
static int
parse_runtime(struct netconf *conf, struct cni_error *error)
{
	json_t *runtime = NULL, *ips = NULL;
	const char *mac = NULL;

	if (netconf_get(conf->root, "runtimeConfig", JSON_OBJECT, &runtime,
		error) == -1 ||
	    netconf_get(runtime, "ips", JSON_ARRAY, &ips, error) == -1 ||
	    parse_ips(conf, ips, error) == -1 ||
	    parse_bandwidth(conf, runtime, error) == -1 ||
	    netconf_string(runtime, "mac", &mac, error) == -1)
		return -1;
	if (mac == NULL)
		return 0;
	conf->has_mac = true;
	if (!netconf_parse_mac(mac, conf->mac) ||
	    !is_nonzero_unicast(conf->mac))
		return invalid_key(error, "mac",
		    "must be a unicast MAC address (example: "
		    "0a:58:0a:20:00:01)");
	return 0;
}

static int
parse_dns(struct netconf *conf, struct cni_error *error)
{
	static const char *const lists[] = {"nameservers", "search", "options"};
	const char *domain = NULL;

	if (netconf_get(conf->root, "dns", JSON_OBJECT, &conf->dns, error) ==
		-1 ||
	    netconf_string(conf->dns, "domain", &domain, error) == -1)
		return -1;
	for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++) {
		json_t *list = NULL, *item;
		size_t j;

		if (netconf_get(
			conf->dns, lists[i], JSON_ARRAY, &list, error) == -1)
			return -1;
		json_array_foreach(list, j, item)
			if (!json_is_string(item))
				return invalid_key(
				    error, lists[i], "must be strings");
	}
	return 0;
}

/*
 * Reads the list of attachments that GC must keep. The CNI specification and
 * libcni use different keys for this list.
 */
static int
parse_attachments(struct netconf *conf, struct cni_error *error)
{
	static const char *const keys[] = {
	    "cni.dev/attachments", NETCONF_VALID};

	for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
		if (netconf_get(conf->root, keys[i], JSON_ARRAY, &conf->valid,
			error) == -1)
			return -1;
		/* Go programs write an empty list as null. */
		if (!json_is_null(json_object_get(conf->root, keys[i])))
			continue;
		conf->valid = json_array();
		json_object_set_new(conf->root, keys[i], conf->valid);
	}
	return 0;
}

int
netconf_parse(struct netconf *conf, json_t *root, struct cni_error *error)
{
	memset(conf, 0, sizeof(*conf));
	conf->root = root;
	if (parse_version(conf, error) == -1 ||
	    refuse_unsupported(root, error) == -1 ||
	    parse_top_level(conf, error) == -1 ||
	    parse_ipam(conf, error) == -1 || parse_runtime(conf, error) == -1 ||
	    parse_dns(conf, error) == -1)
		return -1;
	if (netconf_get(root, "prevResult", JSON_OBJECT, &conf->prev, error) ==
	    -1)
		return -1;
	return parse_attachments(conf, error);
}

void
netconf_free(struct netconf *conf)
{
	json_decref(conf->root);
	conf->root = NULL;
}
