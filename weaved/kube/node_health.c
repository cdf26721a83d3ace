#include <sys/socket.h>

#include <string.h>

#include "common/log.h"
#include "weaved/privsep/child.h"
#include "weaved/kube/pipes/netcfgpipe.h"
#include "weaved/kube/node_health.h"
#include "weaved/kube/api/watch_loop.h"

static struct {
	struct local_pods *local_pods;
	struct watcher *watcher;
	struct finding_slot family, cidr, elsewhere, unchecked;
	/* normal on a new node for some seconds */
	struct finding_slot no_plugin, no_address;
} node_health = {.no_plugin.expected = true, .no_address.expected = true};

struct local_pods *
node_health_start(const char *node, void (*reconcile)(void))
{
	if (!node_name_valid(node))
		return NULL;
	if ((node_health.local_pods = local_pods_new(node)) == NULL)
		fatalx("no memory for the pods of this node");
	node_health.watcher = watch_loop_new(
	    &local_pods_watch, node_health.local_pods, NULL, NULL, reconcile);
	/*
	 * With a node selector, the first list comes from the server's cache.
	 * Stale data can only cause a warning, which ends when the watch has
	 * caught up.
	 */
	watcher_select(node_health.watcher, node);
	return node_health.local_pods;
}

/* Finds an address family that the node has, but pods do not get. */
static void
check_families(const struct node_info *own, struct reason *why)
{
	const struct settings *set = child_settings();
	char range4[SUBNET_STRLEN], prefix6[IPNET_STRLEN];

	subnet_format(set->ipalloc_range, range4);
	if (own->ipv6 && set->ip6map.prefix.family == 0)
		reason_set(why, CAUSE_CLUSTER_FAMILY, "IPv6",
		    DETAIL("%s%sfd00:32::/64", own->ipv4 ? range4 : "",
			own->ipv4 ? "," : ""));
	else if (own->ipv4 && set->ip6map.only)
		reason_set(why, CAUSE_CLUSTER_FAMILY, "IPv4",
		    DETAIL("%s,%s", range4,
			ipnet_format(&set->ip6map.prefix, prefix6)));
}

/*
 * A podCIDR is a part of the cluster's range, which kube-proxy usually gets as
 * --cluster-cidr. If the podCIDR is outside our range, the cluster's range
 * probably is, too. An IPv6 range is often larger than our prefix, so /48
 * counts as near. So does the cluster's range, if it is known to contain ours.
 * Names both ranges in "why" if it returns true.
 */
static bool
is_cidr_outside(const struct node_info *own, struct reason *why)
{
	const struct settings *set = child_settings();
	const struct ipnet cluster =
	    ipnet_from_ipv4(set->cluster_cidr.addr, set->cluster_cidr.len);
	char theirs[IPNET_STRLEN], text[IPNET_STRLEN];
	struct ipnet ours[2];
	size_t n = ip6map_expand(&set->ip6map, set->ipalloc_range.addr,
	    set->ipalloc_range.len, ours);

	for (size_t i = 0; i < n; i++) {
		bool ipv6 = ours[i].family == AF_INET6;
		const struct ipnet *range =
		    ipv6 ? &set->ip6map.prefix : &ours[i];
		struct ipnet near = *range;

		if (ipv6 && near.len > 48)
			near.len = 48;
		if (cluster.len != 0 && cluster.len < near.len &&
		    ipnet_contains(&cluster, range))
			near = cluster;
		if (own->cidrs[ipv6].family != 0 &&
		    !ipnet_contains(&near, &own->cidrs[ipv6]) &&
		    !ipnet_contains(&own->cidrs[ipv6], range)) {
			reason_set(why, CAUSE_POD_CIDR,
			    ipnet_format(&own->cidrs[ipv6], theirs),
			    ipnet_format(range, text));
			return true;
		}
	}
	return false;
}

void
node_health_update(const struct node_info *own, bool up)
{
	struct reason family = {0}, cidr = {0}, pods = {0};

	if (own != NULL && child_settings()->ipalloc_range.len != 0) {
		const struct policy_pod_range range = {
		    is_cidr_outside(own, &cidr)};

		netcfgpipe_publish(POLICY_POD_RANGE, &range, sizeof(range));
		check_families(own, &family);
	}
	if (node_health.local_pods != NULL)
		local_pods_warn(node_health.local_pods, &pods);
	finding_set(&node_health.family, &family);
	finding_set(&node_health.cidr, &cidr);
	finding_set(&node_health.elsewhere, &pods);
	finding_set(&node_health.unchecked,
	    node_health.watcher != NULL &&
		    watcher_forbidden(node_health.watcher)
		? REASON(PODS_UNCHECKED)
		: REASON(NONE));
	finding_set(&node_health.no_address,
	    own != NULL && !ipaddr_is_set(own->addr) ? REASON(NODE_NO_ADDRESS)
						     : REASON(NONE));
	finding_set(&node_health.no_plugin,
	    up && own != NULL && own->no_plugin ? REASON(NO_PLUGIN)
						: REASON(NONE));
}
