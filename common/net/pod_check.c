/*
 * Checks that a pod still has its network, and changes nothing; see pod.h.
 * "host" is a netlink socket in the caller's namespace, and "inside" is one in
 * the pod's.
 */
#include <errno.h>
#include <string.h>

#include "common/net/pod_internal.h"

/* An address that pod_check() looks for. */
struct wanted {
	const struct ipnet *address;
	bool found;
};

static void
match_address(void *arg, const struct ipnet *address)
{
	struct wanted *wanted = arg;

	if (ipnet_equal_address(address, wanted->address) &&
	    address->len == wanted->address->len)
		wanted->found = true;
}

static int
check_port(struct netlink *host, const struct pod *pod, struct pod_links *links,
    char *error)
{
	const struct netlink_link *port = &links->port;

	if (pod->bridge != NULL &&
	    netlink_get_link(host, pod->bridge, &links->bridge) == -1)
		return pod_fail(error, "cannot find the bridge %s: %s",
		    pod->bridge, strerror(errno));
	if (pod_find_port(host, pod->id, &links->port) == -1)
		return pod_fail(error, "the host's end of the veth is missing");
	if (port->master == 0)
		return pod_fail(error, "%s is in no bridge", port->name);
	if (pod->bridge != NULL && port->master != links->bridge.index)
		return pod_fail(
		    error, "%s is not a port of %s", port->name, pod->bridge);
	if ((port->flags & IFF_UP) == 0)
		return pod_fail(error, "%s is down", port->name);
	return 0;
}

static int
check_inside(struct netlink *inside, const struct pod *pod,
    struct pod_links *links, char *error)
{
	struct netlink_link *link = &links->inside;
	struct wanted wanted;
	char text[IPNET_STRLEN];

	if (netlink_get_link(inside, pod->ifname, link) == -1)
		return pod_fail(
		    error, "the pod has no interface %s", pod->ifname);
	if (link->peer != links->port.index || links->port.peer != link->index)
		return pod_fail(error, "%s of the pod is not a veth to %s",
		    pod->ifname, links->port.name);
	if ((link->flags & IFF_UP) == 0)
		return pod_fail(error, "%s of the pod is down", pod->ifname);
	for (size_t i = 0; i < pod->naddresses; i++) {
		wanted = (struct wanted){.address = &pod->addresses[i]};
		if (netlink_list_addresses(inside, NETLINK_NSID_NONE,
			link->index, match_address, &wanted) == -1 ||
		    !wanted.found)
			return pod_fail(error,
			    "%s of the pod has no address %s", pod->ifname,
			    ipnet_format(wanted.address, text));
	}
	return 0;
}

int
pod_check(
    const struct pod *pod, struct pod_links *links, char error[POD_ERROR_MAX])
{
	struct netlink *host = netlink_open(-1);
	struct netlink *inside = netlink_open(pod->ns);
	int result;

	if (host == NULL || inside == NULL)
		result = pod_fail(
		    error, "cannot open a netlink socket: %s", strerror(errno));
	else if ((result = check_port(host, pod, links, error)) == 0)
		result = check_inside(inside, pod, links, error);
	netlink_close(host);
	netlink_close(inside);
	return result;
}
