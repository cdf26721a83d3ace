#include "weaved/netcfg/dns_bypass.h"

#include <netinet/in.h>
#include <string.h>

#include "common/docker.h"
#include "common/finding.h"
#include "common/net/pod.h"
#include "weaved/netcfg/links/link_cache.h"
#include "weaved/netcfg/links/links.h"
#include "weaved/privsep/child.h"

#define TICK_MAX 64 /* containers that one tick looks at */

struct container {
	uint32_t addr; /* in the mesh, or 0 */
	bool has_ipv4, has_ipv6; /* global addresses outside the mesh */
	bool on_lan;
};

struct search {
	int port; /* index of the port at which it begins, or has stopped */
	size_t seen;
	uint32_t found; /* the container's address, or 0 */
};

static void
note_link(void *arg, const struct netlink_link *link)
{
	struct container *container = arg;

	if (strcmp(link->kind, "macvlan") == 0 ||
	    strcmp(link->kind, "ipvlan") == 0)
		container->on_lan = true;
}

static void
note_address(void *arg, const struct ipnet *net)
{
	const struct ipaddr addr = ipnet_address(net);
	struct container *container = arg;

	if (ipaddr_is_loopback(addr) || ipaddr_needs_zone(addr))
		return;
	if (net->family == AF_INET6)
		container->has_ipv6 = true;
	else if (subnet_contains(
		     child_settings()->ipalloc_range, ipnet_ipv4(net)))
		container->addr = ipnet_ipv4(net);
	else
		container->has_ipv4 = true;
}

static void
check_port(void *arg, const struct netlink_link *link)
{
	struct container container = {0};
	struct search *search = arg;
	char id[CTL_IP_ID_MAX];

	if (link->index < search->port || link->nsid == NETLINK_NSID_NONE ||
	    search->found != 0 || search->seen == TICK_MAX)
		return;
	pod_port_id(link, id);
	if (!docker_is_owner(id))
		return;
	search->port = link->index;
	search->seen++;
	netlink_list_links_in(
	    links_netlink(), link->nsid, note_link, &container);
	netlink_list_addresses(
	    links_netlink(), link->nsid, 0, note_address, &container);
	if (container.on_lan || (container.has_ipv6 && !container.has_ipv4))
		search->found = container.addr;
}

void
dns_bypass_tick(void)
{
	static struct finding_slot slot;
	static int next_port;
	const struct settings *set = child_settings();
	const uint32_t server = ipaddr_ipv4(set->dns.addr);
	char container[IPV4_STRLEN], ours[IPV4_STRLEN];
	struct search search = {next_port};
	struct reason why = {0};

	if (!set->docker || set->dns.port == 0 ||
	    subnet_contains(set->ipalloc_range, server))
		return;
	link_cache_list(check_port, &search);
	next_port =
	    search.found != 0 || search.seen == TICK_MAX ? search.port : 0;
	if (search.found != 0)
		reason_set(&why, CAUSE_DNS_BYPASSED,
		    ipv4_format(search.found, container),
		    ipv4_format(server, ours));
	finding_set(&slot, &why);
}
