/* Finds the pods of this host, and their addresses, by the bridge's ports. */
#include <sys/socket.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "common/docker.h"
#include "common/net/pod_internal.h"

/* Links to be examined after all have been listed. */
struct ports {
	int bridge; /* index of a bridge whose ports are all listed, or 0 */
	struct netlink_link *links;
	size_t n;
	bool no_memory;
};

struct addresses {
	struct ipnet *list;
	size_t n;
};

static bool
is_printable_word(const char *text)
{
	while (*text > ' ' && *text <= '~')
		text++;
	return *text == '\0';
}

static bool
has_our_alias(const struct netlink_link *port)
{
	return strncmp(port->alias, POD_ALIAS_PREFIX,
		   sizeof(POD_ALIAS_PREFIX) - 1) == 0;
}

bool
pod_is_port(const struct netlink_link *link)
{
	return strcmp(link->kind, "veth") == 0 &&
	    (has_our_alias(link) ||
		strncmp(link->name, DOCKER_PORT_PREFIX,
		    sizeof(DOCKER_PORT_PREFIX) - 1) == 0 ||
		strncmp(link->name, POD_PORT_PREFIX,
		    sizeof(POD_PORT_PREFIX) - 1) == 0);
}

void
pod_port_id(const struct netlink_link *port, char id[CTL_IP_ID_MAX])
{
	const char *alias = port->alias + sizeof(POD_ALIAS_PREFIX) - 1;

	if (has_our_alias(port) && *alias != '\0')
		strlcpy(id, alias, CTL_IP_ID_MAX);
	else
		snprintf(id, CTL_IP_ID_MAX, CTL_PORT_ID "%s", port->name);
	/*
	 * Clients cannot search for an id with unprintable characters, so use
	 * the number of the port's interface instead.
	 */
	if (!is_printable_word(id))
		snprintf(id, CTL_IP_ID_MAX, "weave:port-%d", port->index);
}

/*
 * Collects the ports that pod_attach() has made and, if a bridge is given, its
 * other veths that lead into another namespace.
 */
static void
keep_port(void *arg, const struct netlink_link *link)
{
	struct ports *ports = arg;
	bool on_bridge = ports->bridge != 0 && link->master == ports->bridge;
	bool leads_to_namespace = link->nsid != NETLINK_NSID_NONE;
	struct netlink_link *kept;

	if (strcmp(link->kind, "veth") != 0)
		return;
	if (!has_our_alias(link) && !(on_bridge && leads_to_namespace))
		return;
	if ((kept = ARRAY_APPEND(ports->links, ports->n, SIZE_MAX)) == NULL)
		ports->no_memory = true;
	else
		*kept = *link;
}

static void
keep_address(void *arg, const struct ipnet *address)
{
	struct addresses *addresses = arg;

	/* Skip IPv6 link-local addresses (fe80::/10), which every link has. */
	if (addresses->n < POD_ADDRESSES_MAX &&
	    (address->family == AF_INET || address->bytes[0] != 0xfe))
		addresses->list[addresses->n++] = *address;
}

void
pod_read(struct netlink *netlink, const struct netlink_link *port,
    struct pod_row *row)
{
	struct addresses addresses = {.list = row->addresses};

	*row = (struct pod_row){.port = *port};
	pod_port_id(port, row->id);
	if (netlink_get_link_by_index(
		netlink, port->nsid, port->peer, &row->inside) == 0)
		netlink_list_addresses(
		    netlink, port->nsid, port->peer, keep_address, &addresses);
	row->naddresses = addresses.n;
}

int
pod_list(const char *bridge, void (*found)(void *, const struct pod_row *),
    void *arg, char error[POD_ERROR_MAX])
{
	struct netlink *netlink = netlink_open(-1);
	struct netlink_link link;
	struct ports ports = {0};
	struct pod_row row;
	int result = 0;

	if (netlink == NULL)
		return pod_fail(
		    error, "cannot open a netlink socket: %s", strerror(errno));
	if (bridge != NULL && netlink_get_link(netlink, bridge, &link) == 0)
		ports.bridge = link.index;
	if (netlink_list_links(netlink, keep_port, &ports) == -1)
		result = pod_fail(error,
		    "cannot list the network interfaces: %s", strerror(errno));
	else if (ports.no_memory)
		result = pod_fail(error, "no memory");
	for (size_t i = 0; result == 0 && i < ports.n; i++) {
		pod_read(netlink, &ports.links[i], &row);
		found(arg, &row);
	}
	free(ports.links);
	netlink_close(netlink);
	return result;
}

int
pod_bridge_addresses(const char *bridge, struct ipnet list[POD_ADDRESSES_MAX],
    char error[POD_ERROR_MAX])
{
	struct netlink *netlink = netlink_open(-1);
	struct addresses addresses = {.list = list};
	struct netlink_link link;
	int result;

	if (netlink == NULL)
		return pod_fail(
		    error, "cannot open a netlink socket: %s", strerror(errno));
	if (netlink_get_link(netlink, bridge, &link) == -1)
		result = pod_fail(error, "cannot find the bridge %s: %s",
		    bridge, strerror(errno));
	else if (netlink_list_addresses(netlink, NETLINK_NSID_NONE, link.index,
		     keep_address, &addresses) == -1)
		result = pod_fail(error, "cannot list the addresses of %s: %s",
		    bridge, strerror(errno));
	else
		result = (int)addresses.n;
	netlink_close(netlink);
	return result;
}
