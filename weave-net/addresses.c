/*
 * Gets, checks and releases the addresses of an attachment; see addresses.h.
 * The CNI commands have two modes. If conf.ipam_type names another IPAM plugin,
 * they are delegated to that plugin. Otherwise they ask weaved's IPAM.
 */
#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "weave-net/addresses.h"
#include "weave-net/delegate.h"
#include "weave-net/policy.h"

/* Addresses of attachments that no longer exist. */
struct garbage {
	const struct call *call;
	struct ctl_address *rows;
	size_t n;
	bool no_memory;
};

/* For CHECK: which addresses of prevResult IPAM has under another id. */
struct owned {
	const char *id;
	const struct ip6map *ip6map;
	const struct result *prev;
	bool taken[POD_ADDRESSES_MAX];
};

static int delegate(struct call *, enum cni_command, struct cni_error *);

static int
require_ipam(struct call *call, struct cni_error *error)
{
	char why[CAUSE_TEXT_MAX];

	if (call_open(call, error) == -1)
		return -1;
	if (call->status.has_ipam)
		return 0;
	return cni_fail(
	    error, CNI_IPAM, NULL, "%s", reason_text(REASON(IPAM_OFF), why));
}

/* Returns false for the subnet's own address and its broadcast address. */
static bool
is_host_address(struct ipnet address)
{
	uint32_t addr = ipnet_ipv4(&address);

	ipnet_clear_host_bits(&address);
	return subnet_has_host(
	    (struct subnet){ipnet_ipv4(&address), address.len}, addr);
}

static bool
has_address(const struct result *result, const struct ipnet *address)
{
	for (size_t i = 0; i < result->nips; i++)
		if (ipnet_equal_address(&result->ips[i].address, address))
			return true;
	return false;
}

/*
 * Claims all requested addresses. If a claim fails, returns -1, and the caller
 * must release the addresses that were claimed before.
 */
static int
claim(struct call *call, struct result *result, char *why)
{
	const struct netconf *conf = &call->conf;

	for (size_t i = 0; i < conf->nips; i++) {
		struct result_ip *ip = &result->ips[result->nips];
		char text[IPNET_STRLEN];

		ip->address = conf->ips[i];
		if (ip->address.family == AF_INET6 &&
		    !ip6_unmap(&call->status.ip6map, &ip->address))
			return ctlclient_fail(why,
			    "%s is not an address that ipalloc-range provides",
			    ipnet_format_address(&ip->address, text));
		/*
		 * The runtime may request both an IPv4 address and its IPv6
		 * mapping.
		 */
		if (has_address(result, &ip->address))
			continue;
		if (conf->ips[i].len == 0)
			ip->address.len = conf->subnet.len != 0
			    ? conf->subnet.len
			    : call->status.ipam.subnet_len;
		if (!is_host_address(ip->address))
			return ctlclient_fail(why,
			    "%s is the subnet's own or its broadcast address; choose another",
			    ipnet_format(&ip->address, text));
		if (ctlip_claim(call->daemon, call->id, call->port,
			&ip->address, false, why) == -1)
			return -1;
		result->nips++;
	}
	return 0;
}

static int
weaved_add(struct call *call, struct result *result, struct cni_error *error)
{
	const struct netconf *conf = &call->conf;
	char why[CTLCLIENT_ERROR_MAX];
	const bool has_requested_ips = conf->nips > 0;
	int status;

	if (has_requested_ips)
		status = claim(call, result, why);
	else
		status = ctlip_allocate(call->daemon, call->id, call->port,
		    conf->subnet, &result->ips[result->nips++].address, why);
	if (status == -1) {
		/* The runtime may try again, unless its request is wrong. */
		bool request_is_wrong = has_requested_ips ||
		    ctlclient_refusal(call->daemon) == CAUSE_IPAM_SUBNET;
		int code = request_is_wrong ? CNI_IPAM : CNI_AGAIN;

		return cni_fail(error, code, NULL,
		    "unable to allocate IP address: %s", why);
	}
	for (size_t i = 0; i < result->nips; i++) {
		result->ips[i].interface = -1;
		if (conf->gateway.family == result->ips[i].address.family)
			result->ips[i].gateway = conf->gateway;
	}
	memcpy(result->routes, conf->routes, sizeof(result->routes));
	result->nroutes = conf->nroutes;
	return 0;
}

/* Reads an IPAM plugin's output, which is NULL if the plugin gave no JSON. */
static int
parse_delegated(struct result *result, json_t *output, struct cni_error *error)
{
	if (output != NULL && result_parse(result, output, error) == -1)
		return -1;
	if (output == NULL || result->nips == 0)
		return cni_fail(error, CNI_IPAM, NULL,
		    "IPAM plugin failed to allocate IP address");
	result->ninterfaces = 0;
	return 0;
}

/*
 * Gets addresses from the IPAM plugin that the configuration names. If the
 * plugin's ADD fails, or its result cannot be used, runs the plugin again with
 * DEL, as the CNI specification demands.
 */
static int
delegated_add(struct call *call, struct result *result, json_t **held,
    struct cni_error *error)
{
	struct cni_error ignored;

	if (delegate_run(&call->env, &call->conf, COMMAND_ADD, held, error) ==
		0 &&
	    parse_delegated(result, *held, error) == 0)
		return 0;
	delegate(call, COMMAND_DEL, &ignored);
	return -1;
}

int
addresses_add(struct call *call, struct result *result, json_t **held,
    struct cni_error *error)
{
	int status;

	*held = NULL;
	memset(result, 0, sizeof(*result));
	if (call->conf.ipam_type != NULL)
		status = delegated_add(call, result, held, error);
	else if ((status = require_ipam(call, error)) == 0)
		status = weaved_add(call, result, error);
	if (call->conf.dns != NULL)
		result->dns = call->conf.dns;
	return status;
}

void
addresses_abandon(struct call *call)
{
	char ignored[CTLCLIENT_ERROR_MAX];

	if (call->conf.ipam_type == NULL && call->daemon != NULL &&
	    call->status.has_ipam)
		ctlip_release(call->daemon, call->id, 0, ignored);
}

static int
delegate(struct call *call, enum cni_command command, struct cni_error *error)
{
	json_t *output;

	if (delegate_run(&call->env, &call->conf, command, &output, error) ==
	    -1)
		return -1;
	json_decref(output);
	return 0;
}

int
addresses_del(struct call *call, struct cni_error *error)
{
	char why[CTLCLIENT_ERROR_MAX];

	if (call->conf.ipam_type != NULL)
		return delegate(call, COMMAND_DEL, error);
	if (call_open(call, error) == -1)
		return -1;
	policy_forget(call);
	/*
	 * If a pod is older than the daemon, IPAM may have recorded the pod's
	 * addresses under the name of its port on the bridge instead of
	 * call->id. So also release the addresses of all ports that no longer
	 * exist.
	 */
	if (!call->status.has_ipam ||
	    (ctlip_release(call->daemon, call->id, 0, why) == 0 &&
		ctlip_release_gone(call->daemon, why) == 0))
		return 0;
	return cni_fail(
	    error, CNI_AGAIN, NULL, "unable to release IP address: %s", why);
}

static void
match_owned(void *arg, const struct ctl_address *row)
{
	struct owned *owned = arg;

	/* IPAM names the port as the owner while it does not know the pod. */
	if (strcmp(row->id, owned->id) == 0 ||
	    strncmp(row->id, CTL_PORT_ID, strlen(CTL_PORT_ID)) == 0)
		return;
	for (size_t i = 0; i < owned->prev->nips; i++) {
		struct ipnet ipv4 = owned->prev->ips[i].address;

		ip6_unmap(owned->ip6map, &ipv4);
		if (ipv4.family == AF_INET && ipnet_ipv4(&ipv4) == row->addr)
			owned->taken[i] = true;
	}
}

int
addresses_check(
    struct call *call, const struct result *prev, struct cni_error *error)
{
	struct owned owned = {
	    .id = call->id, .ip6map = &call->status.ip6map, .prev = prev};
	char why[CTLCLIENT_ERROR_MAX], text[IPNET_STRLEN];

	if (call->conf.ipam_type != NULL)
		return delegate(call, COMMAND_CHECK, error);
	if (call->daemon == NULL || !call->status.has_ipam ||
	    ctlip_list(call->daemon, match_owned, &owned, why) == -1)
		return 0;
	for (size_t i = 0; i < prev->nips; i++)
		if (owned.taken[i])
			return cni_fail(error, CNI_CHECK, NULL,
			    "the address %s is not allocated to this "
			    "container",
			    ipnet_format(&prev->ips[i].address, text));
	return 0;
}

int
addresses_status(struct call *call, struct cni_error *error)
{
	const struct ctl_ipam *ipam = &call->status.ipam;

	if (call->conf.ipam_type != NULL)
		return delegate(call, COMMAND_STATUS, error);
	if (require_ipam(call, error) == -1) {
		if (error->code != CNI_CONFIG)
			error->code = CNI_UNAVAILABLE;
		return -1;
	}
	switch (ipam->state) {
	case CTL_IPAM_ELECTING:
		return cni_fail(error, CNI_UNAVAILABLE, NULL,
		    "IPAM: awaiting consensus (quorum: %u, known: %u)",
		    ipam->quorum, ipam->known);
	case CTL_IPAM_PRIMING:
		return cni_fail(error, CNI_UNAVAILABLE, NULL,
		    "IPAM: this peer is an observer and waits for "
		    "addresses from another peer");
	case CTL_IPAM_UNREACHABLE:
		return cni_fail(error, CNI_UNAVAILABLE, NULL,
		    "IPAM: all IP ranges owned by unreachable peers");
	case CTL_IPAM_LEFT:
		return cni_fail(error, CNI_UNAVAILABLE, NULL,
		    "IPAM: this host gave its addresses to other peers when "
		    "weavectl leave ran; restart weaved to get new ones");
	default:
		return 0;
	}
}

int
addresses_check_attachments(const struct netconf *conf, struct cni_error *error)
{
	char id[CTL_IP_ID_MAX];
	json_t *item;
	size_t i;

	if (conf->valid == NULL)
		return cni_fail(error, CNI_CONFIG, NULL,
		    "the container runtime did not send the list of containers "
		    "still in use (cni.dev/valid-attachments)");
	json_array_foreach(conf->valid, i, item) {
		const char *container = NULL, *ifname = NULL;

		if (netconf_string(item, "containerID", &container, error) ==
			-1 ||
		    netconf_string(item, "ifname", &ifname, error) == -1)
			return -1;
		if (container == NULL || ifname == NULL ||
		    !env_valid_name(container, ENV_CONTAINER_MAX) ||
		    !env_valid_ifname(ifname) ||
		    podid_make(conf->name, ifname, container, id) == -1)
			return cni_fail(error, CNI_CONFIG, NULL,
			    "cni.dev/valid-attachments: item %zu is not an "
			    "attachment with containerID and ifname",
			    i);
	}
	return 0;
}

bool
addresses_must_keep(const struct call *call, const char *id)
{
	const struct netconf *conf = &call->conf;
	char valid[CTL_IP_ID_MAX];
	json_t *item;
	size_t i;

	if (!podid_is_of(id, conf->name))
		return true;
	json_array_foreach(conf->valid, i, item) {
		podid_make(conf->name,
		    json_string_value(json_object_get(item, "ifname")),
		    json_string_value(json_object_get(item, "containerID")),
		    valid);
		if (strcmp(valid, id) == 0)
			return true;
	}
	return false;
}

static void
collect_garbage(void *arg, const struct ctl_address *row)
{
	struct garbage *garbage = arg;
	struct ctl_address *copy;

	if (row->kept || addresses_must_keep(garbage->call, row->id))
		return;
	if ((copy = ARRAY_APPEND(garbage->rows, garbage->n, SIZE_MAX)) == NULL)
		garbage->no_memory = true;
	else
		*copy = *row;
}

int
addresses_gc(struct call *call, struct cni_error *error)
{
	struct garbage garbage = {.call = call};
	char why[CTLCLIENT_ERROR_MAX];
	int result = 0;

	if (call->conf.ipam_type != NULL)
		return delegate(call, COMMAND_GC, error);
	if (call_open(call, error) == -1)
		return -1;
	if (!call->status.has_ipam)
		return 0;
	if (ctlip_list(call->daemon, collect_garbage, &garbage, why) == -1)
		result = cni_fail(error, CNI_AGAIN, NULL, "%s", why);
	else if (garbage.no_memory)
		result = cni_fail(error, CNI_IO, NULL, "no memory");
	for (size_t i = 0; i < garbage.n; i++)
		if (ctlip_release(call->daemon, garbage.rows[i].id,
			garbage.rows[i].addr, why) == -1)
			result = cni_fail(error, CNI_AGAIN, NULL,
			    "unable to release IP address: %s", why);
	free(garbage.rows);
	return result;
}
