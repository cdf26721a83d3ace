#include "weavectl/pods/reach.h"

#include <net/if.h>

#include "common/net/netlink.h"
#include "weavectl/client/call.h"

struct search {
	struct ipnet range;
	int bridge;
	bool found;
};

/* Returns the pods' range, in its IPv6 form if they have no IPv4. */
static struct ipnet
range_of(const struct ctlip_status *status)
{
	struct ipnet nets[2];

	ip6map_expand(&status->ip6map, status->ipam.range_addr,
	    status->ipam.range_len, nets);
	return nets[0];
}

static void
match_route(void *arg, const struct netlink_route *route)
{
	struct search *search = arg;

	if (route->index == search->bridge &&
	    route->dst.len <= search->range.len &&
	    ipnet_contains(&route->dst, &search->range))
		search->found = true;
}

bool
reach_has_range_route(const struct ctlip_status *status)
{
	struct search search = {
	    range_of(status), (int)if_nametoindex(status->status.bridge)};
	struct netlink *netlink = netlink_open(-1);

	if (netlink != NULL)
		netlink_list_routes(netlink, match_route, &search);
	netlink_close(netlink);
	return search.found;
}

void
reach_explain_range(const struct ctlip_status *status, uint8_t len)
{
	const struct ipnet range = range_of(status);
	char text[IPNET_STRLEN];

	/* The daemon may run in another network namespace. */
	if (!status->has_ipam || len <= status->ipam.range_len ||
	    if_nametoindex(status->status.bridge) == 0)
		return;
	ipnet_format(&range, text);
	if (reach_has_range_route(status))
		print_error(
		    "this host now routes all of %s into the mesh: it "
		    "reaches no machine of your network in that range, and "
		    "can forward between the pods' subnets",
		    text);
	else
		print_error(
		    "this host routes only its own subnets into the mesh; "
		    "it reaches no pod in the rest of %s",
		    text);
}

void
reach_warn_one_way(const struct ctlip_status *status, struct ipnet address)
{
	const struct ctl_ipam *ipam = &status->ipam;
	const struct ipnet subnet =
	    ipnet_from_ipv4(ipam->subnet_addr, ipam->subnet_len);
	char given[IPNET_STRLEN], theirs[IPNET_STRLEN], wider[IPNET_STRLEN];

	if (!status->has_ipam || ipam->subnet_len <= ipam->range_len ||
	    address.len >= subnet.len || !ipnet_contains(&address, &subnet) ||
	    ipnet_contains(&subnet, &address))
		return;
	ipnet_format_address(&address, given);
	ipnet_clear_host_bits(&address);
	print_error(
	    "warning: pods with automatic addresses do not reach %s, "
	    "because it is outside their subnet %s. Choose an address in that "
	    "subnet, or attach them with net:%s",
	    given, ipnet_format(&subnet, theirs),
	    ipnet_format(&address, wider));
}
