/* What doctor needs to know of this host's routes. */
#include <errno.h>

#include "common/net/netcheck.h"
#include "common/net/netlink_lookup.h"
#include "weavectl/doctor/doctor.h"

/*
 * For a peer without an established connection, notes if there is no route to
 * it, or if the route leads into our own bridge.
 */
void
doctor_find_route(struct doctor *doctor)
{
	struct netlink_route route;
	struct netlink *netlink;
	struct netlink_link link;

	if (doctor_established(doctor) || !ipaddr_is_set(doctor->at.addr) ||
	    (netlink = netlink_open(-1)) == NULL)
		return;
	if (doctor_find_bridge(netlink, &doctor->report->status, &link)) {
		if (netlink_lookup(netlink, doctor->at.addr, &route) == -1)
			doctor->probe.no_route = errno == ENETUNREACH;
		else if (route.index == link.index)
			doctor->probe.overlay_route = route.dst;
	}
	netlink_close(netlink);
}

static void
note_default_route(void *found, const struct netlink_route *route)
{
	*(bool *)found |= route->dst.len == 0;
}

bool
doctor_no_default_route(const struct report *report)
{
	struct netlink *netlink = netlink_open(-1);
	struct netlink_link link;
	bool found = false;
	bool known = doctor_find_bridge(netlink, &report->status, &link) &&
	    netlink_list_routes(netlink, note_default_route, &found) == 0;

	netlink_close(netlink);
	return known && !found;
}

bool
doctor_range_is_free(const struct report *report, struct reason *why)
{
	const struct ctl_ipam *ipam = report->rows[CTL_IPAM].data;
	struct netlink *netlink;
	struct netlink_link link;
	struct netcheck_overlap overlap = {0};
	char range[IPNET_STRLEN], route[IPNET_STRLEN];

	if (report->rows[CTL_IPAM].count == 0 ||
	    (netlink = netlink_open(-1)) == NULL)
		return true;
	if (doctor_find_bridge(netlink, &report->status, &link))
		netcheck_find_overlap(netlink,
		    (struct subnet){ipam->subnet_addr, ipam->subnet_len},
		    report_ip6map(report), report->status.bridge, &overlap);
	netlink_close(netlink);
	if (overlap.route.family == 0)
		return true;
	reason_set(why, CAUSE_RANGE_OVERLAPS,
	    ipnet_format(&overlap.range, range),
	    ipnet_format(&overlap.route, route));
	return false;
}
