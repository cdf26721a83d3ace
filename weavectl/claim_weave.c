/*
 * "weavectl migrate claim --weave-net": after a host has moved back from weaved
 * to Weave Net, registers the pods' addresses with Weave Net's router. The
 * router starts from its old database, and would otherwise give these addresses
 * to other pods.
 */
#include <sys/socket.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/net/netlink.h"
#include "common/output/output.h"
#include "common/net/pod.h"
#include "common/output/text.h"
#include "weavectl/command.h"
#include "weavectl/cni_cache.h"
#include "weavectl/weave_api.h"

#define CONTAINER_ID_SIZE 129 /* size of a container's id with NUL, bytes */
/*
 * size of "-n NAMESPACE NAME", bytes; a namespace has at most 63 characters, a
 * pod's name at most 253
 */
#define KUBECTL_NAME_SIZE 322

struct pod_address {
	char container[CONTAINER_ID_SIZE];
	/*
	 * arguments that name the pod to kubectl, "-n NAMESPACE NAME", or the
	 * container's id if the pod's name is unknown
	 */
	char name[KUBECTL_NAME_SIZE];
	struct ipnet address;
};

struct claim {
	struct weave_api api;
	struct pod_address *list;
	size_t n;
	const char *problem; /* why "list" is incomplete, or NULL */
	json_t *owned; /* the addresses that Weave Net has assigned */
	json_t *json_rows; /* array for JSON output, or NULL for text output */
	struct netlink *netlink;
};

/*
 * Adds an address of Weave Net's range to the list, unless the container's id
 * has characters that cannot be part of a request to Weave Net.
 */
static void
add_pod_address(void *arg, const struct cni_cache_address *row)
{
	static const char letters[] = "abcdefghijklmnopqrstuvwxyz"
				      "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-";
	struct pod_address *pod;
	struct claim *claim = arg;

	if (row->address.family != AF_INET ||
	    !subnet_contains(claim->api.range, ipnet_ipv4(&row->address)))
		return;
	pod = reallocarray(claim->list, claim->n + 1, sizeof(*pod));
	if (pod == NULL) {
		claim->problem = "no memory";
		return;
	}
	claim->list = pod;
	pod += claim->n;
	pod->address = row->address;
	if (row->pod_namespace != NULL && row->pod_name != NULL)
		snprintf(pod->name, sizeof(pod->name), "-n %s %s",
		    row->pod_namespace, row->pod_name);
	else
		strlcpy(pod->name, row->container, sizeof(pod->name));
	if (strlcpy(pod->container, row->container, CONTAINER_ID_SIZE) >=
		CONTAINER_ID_SIZE ||
	    row->container[strspn(row->container, letters)] != '\0')
		claim->problem = "the id of a container is too long or has "
				 "characters that Weave Net does not use";
	else
		claim->n++;
}

/* Returns the container id that has this address in Weave Net, or NULL. */
static const char *
find_owner(const struct claim *claim, const struct ipnet *address)
{
	const json_t *owner, *text;
	struct ipnet net;
	size_t i, j;

	json_array_foreach(claim->owned, i, owner)
		json_array_foreach(json_object_get(owner, "addrs"), j, text)
			if (json_is_string(text) &&
			    ipnet_parse(json_string_value(text), &net) &&
			    ipnet_equal_address(&net, address))
				return json_string_value(
				    json_object_get(owner, "containerid"));
	return NULL;
}

/*
 * Returns the name of the pod with this container id, or NULL if there is none.
 * Pods' names come from the CNI results that the container runtime saves. A pod
 * that is just being made may have a port on the bridge but no saved result
 * yet. In that case, returns the id.
 */
static const char *
find_pod_name(const struct claim *claim, const char *container)
{
	struct netlink_link link;
	char port[IF_NAMESIZE];

	for (size_t i = 0; i < claim->n; i++)
		if (strcmp(claim->list[i].container, container) == 0)
			return claim->list[i].name;
	/* The port's name ends with the first characters of the id. */
	snprintf(port, sizeof(port), POD_PORT_PREFIX "%s", container);
	return netlink_get_link(claim->netlink, port, &link) == 0 ? container
								  : NULL;
}

/*
 * Called if Weave Net has assigned the pod's address not to the pod, but to
 * "owner". If the owner is a container that no longer exists, frees the
 * address. If the owner is another pod or this host, tells the operator to
 * delete a pod, because both use the same address.
 */
static bool
release_stale(
    struct claim *claim, const struct pod_address *pod, const char *owner)
{
	char error[CTLCLIENT_ERROR_MAX], address[IPNET_STRLEN];
	char first[TEXT_CLEAN_MAX], second[TEXT_CLEAN_MAX];
	const char *other = find_pod_name(claim, owner);

	ipnet_format_address(&pod->address, address);
	if (strcmp(owner, CTL_EXPOSE_ID) == 0) {
		print_error(
		    "this host and a pod both have the address %s; delete "
		    "that pod: %s",
		    address, text_clean(pod->name, first));
		return false;
	}
	if (other != NULL) {
		print_error("two pods have the address %s; delete one of them: "
			    "%s, or %s",
		    address, text_clean(pod->name, first),
		    text_clean(other, second));
		return false;
	}
	if (weave_api_release(&claim->api, owner, address, error) == 0)
		return true;
	print_error("cannot assign %s in Weave Net: %s", address, error);
	return false;
}

/*
 * Returns true if Weave Net has now assigned the address to the pod. Otherwise
 * prints an error.
 */
static bool
claim_one(struct claim *claim, const struct pod_address *pod)
{
	char error[CTLCLIENT_ERROR_MAX], address[IPNET_STRLEN];
	const char *owner = find_owner(claim, &pod->address);

	if (owner != NULL && strcmp(owner, pod->container) == 0)
		return true;
	if (owner != NULL && !release_stale(claim, pod, owner))
		return false;
	ipnet_format(&pod->address, address);
	if (weave_api_claim(&claim->api, pod->container, address, error) == 0)
		return true;
	print_error("cannot assign %s in Weave Net: %s", address, error);
	return false;
}

static void
print(const struct claim *claim, const struct pod_address *pod)
{
	char text[IPNET_STRLEN];

	if (claim->json_rows == NULL)
		printf("%s %s\n", pod->container,
		    ipnet_format_address(&pod->address, text));
	else
		json_array_append_new(claim->json_rows,
		    json_pack("{s:s, s:s}", "ID", pod->container, "Address",
			ipnet_format(&pod->address, text)));
}

/* Reads the pods' addresses and Weave Net's. Prints an error on failure. */
static bool
read_addresses(const struct call *call, struct claim *claim)
{
	char error[CTLCLIENT_ERROR_MAX];
	int ndirectories;

	if (weave_api_open(&claim->api, call->seconds, error) == -1) {
		print_error("%s", error);
		return false;
	}
	ndirectories =
	    cni_cache_read(call->arguments[0], add_pod_address, claim, error);
	if (ndirectories == -1 ||
	    weave_api_list(&claim->api, &claim->owned, error) == -1) {
		print_error("%s", error);
		return false;
	}
	if (claim->problem != NULL) {
		print_error("%s", claim->problem);
		return false;
	}
	if (ndirectories == 0) {
		print_error(
		    "found no CNI results, in which the container runtime "
		    "saves the addresses of pods; name their directory as "
		    "an argument");
		return false;
	}
	return true;
}

/*
 * Records in Weave Net which address each running pod uses. Prints the pods and
 * addresses for which this worked.
 */
int
claim_weave(struct call *call)
{
	struct claim claim = {.netlink = netlink_open(-1)};
	int result = EXIT_FAILED;

	if (claim.netlink == NULL)
		print_error(
		    "cannot read the network interfaces: %s", strerror(errno));
	else if (read_addresses(call, &claim)) {
		result = EXIT_DONE;
		claim.json_rows = call->json ? json_array() : NULL;
		for (size_t i = 0; i < claim.n; i++)
			if (claim_one(&claim, &claim.list[i]))
				print(&claim, &claim.list[i]);
			else
				result = EXIT_FAILED;
		if (call->json)
			output_json_print(claim.json_rows, stdout);
	}
	json_decref(claim.owned);
	free(claim.list);
	netlink_close(claim.netlink);
	return result;
}
