/* "weavectl migrate claim": registers the addresses of running pods. */
#include <sys/socket.h>

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "common/addr.h"
#include "common/client/ctlip.h"
#include "common/array.h"
#include "common/net/pod.h"
#include "common/output/output.h"
#include "common/podid.h"
#include "weavectl/command.h"
#include "weavectl/cni_cache.h"

struct claim {
	struct ctlclient *link;
	struct subnet range;
	const struct ip6map *ip6map;
	json_t *list; /* array for JSON output, or NULL for text output */
	bool any; /* a pod has an address in "range" */
	bool failed; /* IPAM has refused a claim; "error" says why */
	char *error;
	struct netlink *netlink;
	struct pod_row *pods; /* the bridge's ports */
	size_t npods;
};

static void
keep_pod(void *arg, const struct pod_row *row)
{
	struct claim *claim = arg;
	struct pod_row *kept =
	    ARRAY_APPEND(claim->pods, claim->npods, SIZE_MAX);

	if (kept != NULL)
		*kept = *row;
}

/*
 * Prefers the id that the pod's port has, because behind Multus the runtime
 * knows the network by another name. Returns -1 if the id is too long.
 */
static int
find_id(const struct claim *claim, const struct cni_cache_address *row,
    char id[CTL_IP_ID_MAX])
{
	for (size_t i = 0; i < claim->npods; i++)
		if (podid_is_interface(
			claim->pods[i].id, row->ifname, row->container)) {
			strlcpy(id, claim->pods[i].id, CTL_IP_ID_MAX);
			return 0;
		}
	return podid_make(row->network, row->ifname, row->container, id);
}

/*
 * Writes the pod's name into its port label, for the guard, if the label
 * lacks it, as after Weave Net. Weave Net's ports are named after the
 * beginning of the container's id.
 */
static void
name_pod(const struct claim *claim, const struct cni_cache_address *row,
    const char *id)
{
	struct port_label label = {0};
	char weave_port[IF_NAMESIZE] = POD_PORT_PREFIX;

	if (row->pod_namespace == NULL || row->pod_name == NULL)
		return;
	strlcat(weave_port, row->container, sizeof(weave_port));
	strlcpy(label.namespace, row->pod_namespace, sizeof(label.namespace));
	strlcpy(label.name, row->pod_name, sizeof(label.name));
	for (size_t i = 0; i < claim->npods; i++) {
		const struct pod_row *pod = &claim->pods[i];

		if (strcmp(pod->id, id) == 0 ||
		    (pod->port.alias[0] == '\0' &&
			strcmp(pod->port.name, weave_port) == 0))
			port_write(claim->netlink, pod->port.index, &label,
			    PORT_NAMES);
	}
}

/*
 * Handles one address from the cache: labels its pod's port and, if the address
 * is in IPAM's range, claims and prints it.
 */
static void
claim_address(void *arg, const struct cni_cache_address *row)
{
	char id[CTL_IP_ID_MAX], text[IPNET_STRLEN];
	struct ipnet ipv4 = row->address, *address = &ipv4;
	struct claim *claim = arg;

	if (claim->ip6map->only)
		ip6_unmap(claim->ip6map, address);
	if (find_id(claim, row, id) == -1)
		return;
	name_pod(claim, row, id);
	if (address->family != AF_INET ||
	    !subnet_contains(claim->range, ipnet_ipv4(address)))
		return;
	claim->any = true;
	if (ctlip_claim(claim->link, id, CTL_IP_PORT_UNKNOWN, address, true,
		claim->error) == -1)
		claim->failed = true;
	else if (claim->list != NULL)
		json_array_append_new(claim->list,
		    json_pack("{s:s, s:s}", "ID", id, "Address",
			ipnet_format(&row->address, text)));
	else
		printf(
		    "%s %s\n", id, ipnet_format_address(&row->address, text));
}

/*
 * Reads the pods' addresses from the results of network plugins (cni_cache.h),
 * claims those that are in IPAM's range, and prints them. The optional
 * argument names the directory with the results. If several claims were
 * refused, the last reason is in "error".
 */
int
claim_running(const struct call *call, char error[CTLCLIENT_ERROR_MAX])
{
	struct claim claim = {.link = call->link, .error = error};
	const char *directory = call->arguments[0];
	struct ctlip_status status;
	struct ipnet net;
	int ndirectories;

	if (directory != NULL &&
	    (ipnet_parse(directory, &net) ||
		ipnet_parse_address(directory, &net)))
		return ctlclient_fail(error,
		    "%s is no directory; to reserve it, run: weavectl ip claim ID ADDRESS/LENGTH",
		    directory);
	if (ctlip_status(call->link, &status, error) == -1)
		return -1;
	if (!status.has_ipam)
		return ctlclient_fail_reason(error, REASON(IPAM_OFF));
	claim.ip6map = &status.ip6map;
	claim.range.addr = status.ipam.range_addr;
	claim.range.len = status.ipam.range_len;
	claim.list = call->json ? json_array() : NULL;
	if ((claim.netlink = netlink_open(-1)) != NULL)
		pod_list(status.status.bridge, keep_pod, &claim, error);
	ndirectories = cni_cache_read(directory, claim_address, &claim, error);
	netlink_close(claim.netlink);
	free(claim.pods);
	if (call->json)
		output_json_print(claim.list, stdout);
	if (ndirectories == -1 || claim.failed)
		return -1;
	if (ndirectories == 0 && directory != NULL) {
		ctlclient_fail(
		    error, "there is no directory %.256s", directory);
		return 1;
	}
	if (!claim.any && !call->json)
		print_error("found no running pod with an address to claim");
	return 0;
}

int
claim_run(struct call *call)
{
	if (call->options[OPTION_WEAVE_NET] != NULL)
		return claim_weave(call);
	return call_local(call);
}
