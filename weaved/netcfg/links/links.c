/*
 * Sets up and repairs the bridge. links_setup() and links_repair() take the
 * same three steps, each of which changes only what differs:
 *
 *  1. ensure_bridge(): the bridge, its MAC address and MTU, and the pods' ports
 *     that have lost it.
 *  2. attach_tap(): the TAP, through which the engine gets frames.
 *  3. exposed_restore(): this host's own addresses on the bridge (exposed.c).
 *
 * Running pods keep their MTU when the setting changes, so there are several:
 *
 *   new pods  conf.mtu; see choose_mtu()
 *   TAP       the largest of conf.mtu and the ports' MTUs (up to MTU_MAX)
 *   bridge    the same, but POD_MTU_WEAVE while a pod of Weave Net has that
 *   routes    conf.mtu while a port has more, except with POD_MTU_WEAVE
 */
#include <sys/param.h>
#include <sys/socket.h>

#include <errno.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <netlink/netlink.h>
#include <netlink/socket.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "common/addr.h"
#include "common/log.h"
#include "common/net/netlink.h"
#include "common/net/pod.h"
#include "common/net/shaper.h"
#include "weaved/netcfg/links/bridge.h"
#include "weaved/netcfg/links/link_cache.h"
#include "weaved/netcfg/links/links_internal.h"
#include "weaved/netcfg/links/underlay.h"
#include "weaved/privsep/child.h"
#include "weaved/ipc/health.h"

#define WEAVE_NET_LINKS_MAX 4

struct weave_net_links {
	struct netlink_link links[WEAVE_NET_LINKS_MAX];
	size_t n;
};

struct links links;

static bool mac_is_peer_id(const struct netlink_link *);
static bool set_mac(const struct netlink_link *, char *);
static bool set_mtu_and_up(const struct netlink_link *, uint32_t, char *);
static bool ports_append(struct ports *, const struct netlink_link *);
static void scan_ports(void);
static bool ports_have(const struct ports *, int);
static const struct bridge_port *find_port(const struct ports *, int);

/* Writes a message to "error", and returns false. */
__attribute__((format(printf, 2, 3))) static bool
fail(char *error, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(error, CTL_CAUSE_MAX, fmt, ap);
	va_end(ap);
	return false;
}

bool
links_open(void)
{
	links.netlink = netlink_open(-1);
	links.monitor = nl_socket_alloc();
	if (links.netlink == NULL || links.monitor == NULL ||
	    !link_cache_open(links.netlink))
		return false;
	nl_join_groups(links.monitor,
	    RTMGRP_LINK | RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR);
	return nl_connect(links.monitor, NETLINK_ROUTE) == 0 &&
	    nl_socket_set_nonblocking(links.monitor) == 0;
}

struct netlink *
links_netlink(void)
{
	return links.netlink;
}

bool
links_made_bridge(void)
{
	return links.made_bridge;
}

int
links_fd(void)
{
	return nl_socket_get_fd(links.monitor);
}

/* Ignores IPv6 link-local addresses, because each new port gets one. */
static bool
is_address_change(const struct nlmsghdr *hdr, const struct ifaddrmsg *head)
{
	if (hdr->nlmsg_type != RTM_NEWADDR && hdr->nlmsg_type != RTM_DELADDR)
		return false;
	return head->ifa_family != AF_INET6 || head->ifa_scope != RT_SCOPE_LINK;
}

/*
 * Reads only the head of each notification, because the kernel drops some under
 * load; the caller reads the current state instead. A lost or short
 * notification counts as a change of addresses.
 */
bool
links_drain(void)
{
	struct {
		struct nlmsghdr hdr;
		struct ifaddrmsg head;
	} report;
	bool addresses_changed = false;

	for (;;) {
		const ssize_t len =
		    recv(links_fd(), &report, sizeof(report), MSG_DONTWAIT);

		if (len == -1 && errno != ENOBUFS)
			return addresses_changed;
		if (len != (ssize_t)sizeof(report) ||
		    is_address_change(&report.hdr, &report.head))
			addresses_changed = true;
	}
}

/*
 * If there is no link with this name, sets link->index to 0 and returns true.
 * Returns false only on other errors.
 */
static bool
get_link(const char *name, struct netlink_link *link, char *error)
{
	if (netlink_get_link(links.netlink, name, link) == 0)
		return true;
	memset(link, 0, sizeof(*link));
	return errno == ENODEV ||
	    fail(error, "cannot find out whether %s exists: %s", name,
		strerror(errno));
}

/* Fails with a message if the link is another kind of device. */
static bool
require_bridge(const struct netlink_link *link, char *error)
{
	return strcmp(link->kind, "bridge") == 0 ||
	    fail(error,
		"bridge %s: the device of this name is not a "
		"bridge%s%s; remove it, or set another bridge",
		link->name, link->kind[0] != '\0' ? " but of kind " : "",
		link->kind);
}

static void
warn_if_down(const struct netlink_link *link)
{
	if (links.setup_done && (link->flags & IFF_UP) == 0)
		log_warn("%s was down; setting it up", link->name);
}

/* Returns true if links_setup() has run and the link is up. */
static bool
is_still_up(const struct netlink_link *link)
{
	return links.setup_done && (link->flags & IFF_UP) != 0;
}

/* Returns true if this is a pod's link that belongs to no bridge. */
static bool
is_orphan(const struct netlink_link *link)
{
	return link->master == 0 && strcmp(link->kind, "veth") == 0 &&
	    strncmp(link->alias, POD_ALIAS_PREFIX, strlen(POD_ALIAS_PREFIX)) ==
	    0;
}

/*
 * If this is a pod's link that lost its bridge while this process did not run,
 * adds it to the list of ports that attach_ports() will attach to the bridge.
 * Hairpin mode is assumed, because it is the default.
 */
static void
collect_orphan(void *arg, const struct netlink_link *link)
{
	struct netlink_link orphan = *link;

	orphan.hairpin = true;
	if (is_orphan(link) && !ports_have(arg, link->index))
		ports_append(arg, &orphan);
}

/*
 * Lists a pod's link that was a port at the last scan, and that somebody, such
 * as a network manager, took out of the bridge. The caller adds it again. Ports
 * that an operator added are not listed: if they are taken out, they stay out.
 */
static void
collect_detached(void *detached, const struct netlink_link *listed)
{
	const struct bridge_port *port;
	struct netlink_link link;

	if (!is_orphan(listed) ||
	    (port = find_port(&links.ports, listed->index)) == NULL)
		return;
	log_warn("%s was removed from bridge %s; adding it again", listed->name,
	    links.conf.bridge);
	link = *listed;
	link.hairpin = port->hairpin;
	ports_append(detached, &link);
}

/*
 * Attaches to our bridge those links in "ports" that are in no bridge, for
 * instance because somebody deleted the bridge in which they were.
 */
static void
attach_ports(const struct ports *ports)
{
	struct netlink_link link;

	for (size_t i = 0; i < ports->n; i++) {
		const struct bridge_port *port = &ports->list[i];

		if (netlink_get_link_by_index(links.netlink, NETLINK_NSID_NONE,
			port->index, &link) == -1 ||
		    link.master != 0)
			continue;
		if (netlink_set_port(
			links.netlink, port->index, links.bridge, NULL) == -1 ||
		    netlink_set_hairpin(
			links.netlink, port->index, port->hairpin) == -1)
			log_warn_errno("cannot add %s to bridge %s", link.name,
			    links.conf.bridge);
	}
}

/*
 * The bridge needs the MTU of its largest port, also if new pods get less: with
 * br_netfilter, the kernel drops fragments that are larger than the MTU of the
 * bridge, even if they fit the port.
 */
static uint32_t
bridge_mtu(void)
{
	return links.ports.has_weave_mtu ? POD_MTU_WEAVE
					 : MAX(links.ports.mtu, links.conf.mtu);
}

/* Gives the bridge a fixed MTU, and sets it up. */
static bool
set_bridge_mtu(struct netlink_link *bridge, char *error)
{
	const uint32_t mtu = bridge_mtu();
	const uint32_t other_mtu = mtu % 2 == 0 ? mtu + 1 : mtu - 1;

	if (bridge->mtu > mtu)
		links.routes_have_mtu = true;
	/*
	 * Until somebody changes the bridge's MTU, the kernel keeps it equal to
	 * the smallest MTU of the bridge's ports. Setting the value that the
	 * bridge already has is no change, so set another one first. The other
	 * MTU never falls below 1280, where the bridge would lose its IPv6
	 * addresses.
	 */
	if (bridge->mtu == mtu &&
	    netlink_set_mtu(links.netlink, bridge->index, other_mtu) == 0)
		bridge->mtu = other_mtu;
	return set_mtu_and_up(bridge, mtu, error);
}

/*
 * Adjusts the MTU of new pods to the host's link, and to IPv6's minimum. The
 * default follows the link only while there are no pods, because pods of one
 * bridge lose large packets if their MTUs differ. A smaller pod that comes
 * later does not lower it. Nor does it fall below the MTU of virtual machines,
 * which is set in the guests, although they may start after the first pods.
 */
static void
choose_mtu(void)
{
	const uint32_t of_pods = links.ports.usual_mtu;
	uint32_t mtu = 0;

	if (links.ports.guest_mtu != 0)
		links.conf.guest_mtu = links.ports.guest_mtu;
	if (links.conf.mtu_default && of_pods != 0)
		mtu = MAX(of_pods, links.setup_done ? links.conf.mtu : MTU_MIN);
	else if (links.conf.mtu_default || links.conf.mtu_auto)
		mtu = underlay_mtu(links.netlink, links.bridge,
		    links.conf.listen, links.conf.encrypted);
	if (mtu != 0)
		links.conf.mtu = mtu;
	if (links.conf.mtu_default && of_pods == 0)
		links.conf.mtu = MAX(links.conf.mtu, links.conf.guest_mtu);
	if (links.conf.mtu_default)
		links.conf.mtu = MIN(links.conf.mtu, MTU_DEFAULT);
	if (links.conf.ip6map.prefix.family != 0 &&
	    links.conf.mtu < IP6_MTU_MIN)
		links.conf.mtu = IP6_MTU_MIN;
}

/* Names the port's pod as far as its label knows it. */
static const char *
name_port(const struct netlink_link *port, char buf[CAUSE_TEXT_MAX])
{
	char addr[IPNET_STRLEN];
	struct port_label label;

	if (link_cache_label(port->index, &label) == -1 ||
	    (label.name[0] == '\0' && label.naddresses == 0))
		return reason_format_detail(
		    buf, "the pod at port %s", port->name);
	return reason_format_detail(buf, "pod %s%s%s (port %s)",
	    label.namespace, label.namespace[0] == '\0' ? "" : "/",
	    label.name[0] != '\0'
		? label.name
		: ipnet_format_address(&label.addresses[0], addr),
	    port->name);
}

uint32_t
links_mtu(struct reason *warning)
{
	const struct netlink_link *smallest = &links.ports.smallest;
	/* If the smallest MTU is that of the setting, the largest is not. */
	const struct netlink_link *wrong =
	    smallest->mtu != links.conf.mtu ? smallest : &links.ports.largest;
	char name[CAUSE_TEXT_MAX];

	reason_set(warning, CAUSE_NONE);
	if (smallest->mtu != 0 && smallest->mtu < bridge_mtu())
		reason_set(warning, CAUSE_MTU_MIXED, name_port(wrong, name),
		    DETAIL("%u", wrong->mtu), DETAIL("%u", links.conf.mtu));
	return links.conf.mtu;
}

uint32_t
links_port_mtu(void)
{
	const uint32_t mtu = links.ports.smallest.mtu;

	return mtu == 0 || mtu >= links.conf.mtu ? 0 : MAX(mtu, MTU_MIN);
}

uint32_t
links_guest_mtu(void)
{
	return links.conf.guest_mtu;
}

static bool
get_or_make_bridge(struct netlink_link *bridge, char *error)
{
	const char *name = links.conf.bridge;
	uint8_t mac[PEER_ID_LEN];

	if (!get_link(name, bridge, error))
		return false;
	if (bridge->index != 0)
		return true;
	if (links.setup_done)
		log_warn("bridge %s was removed; creating it again", name);
	peer_id_put(links.conf.peer_id, mac);
	if (netlink_make_bridge(links.netlink, name, mac) == -1)
		return fail(error, "cannot create bridge %s: %s", name,
		    strerror(errno));
	links.made_bridge = true;
	return get_link(name, bridge, error);
}

/*
 * Returns all ports of the previous bridge if the bridge is new, or else the
 * pods' ports that were taken out of it. During links_setup(), also takes pods'
 * links that we have never seen as ports. The caller frees the list.
 */
static struct ports
take_ports_to_attach(bool bridge_is_new)
{
	struct ports to_attach = {0};

	if (bridge_is_new) {
		to_attach = links.ports;
		links.ports = (struct ports){0};
	} else
		link_cache_list(collect_detached, &to_attach);
	if (!links.setup_done)
		link_cache_list(collect_orphan, &to_attach);
	return to_attach;
}

/*
 * On a node, Services and network policies need the firewall between pods.
 * Elsewhere the operator's sysctls decide.
 */
static bool
call_firewall(const struct netlink_link *bridge, char *error)
{
	if (!child_settings()->kubernetes || !bridge->skips_firewall)
		return true;
	return bridge_call_firewall(links.netlink, bridge->index) == 0 ||
	    fail(error, "cannot turn on br_netfilter for bridge %s: %s",
		bridge->name, strerror(errno));
}

/* Corrects the bridge's options, MAC address and MTU, and sets it up. */
static bool
configure_bridge(struct netlink_link *bridge, bool is_new, char *error)
{
	if (!call_firewall(bridge, error))
		return false;
	if (!is_new) {
		warn_if_down(bridge);
		if (is_still_up(bridge) && mac_is_peer_id(bridge) &&
		    bridge->mtu == bridge_mtu())
			return true;
	}
	return set_mac(bridge, error) && set_bridge_mtu(bridge, error);
}

/*
 * Makes or adopts the bridge, corrects its MAC address and MTU, sets it up, and
 * attaches the ports that have lost it. A new bridge is configured completely
 * before anything is attached to it. Returns false with a message in "error".
 */
static bool
ensure_bridge(char *error)
{
	struct netlink_link bridge;
	struct ports to_attach;
	bool is_new, done;

	if (!get_or_make_bridge(&bridge, error) ||
	    !require_bridge(&bridge, error))
		return false;
	is_new = bridge.index != links.bridge;
	links.bridge = bridge.index;
	to_attach = take_ports_to_attach(is_new);
	if ((is_new || !links.setup_done) &&
	    bridge_stop_snooping(links.netlink, bridge.index) == -1)
		log_warn_errno("cannot switch off multicast snooping on %s",
		    links.conf.bridge);
	scan_ports();
	choose_mtu();
	done = configure_bridge(&bridge, is_new, error);
	if (done)
		attach_ports(&to_attach);
	free(to_attach.list);
	return done;
}

/* Returns true if the bridge's MAC address equals this host's peer name. */
static bool
mac_is_peer_id(const struct netlink_link *bridge)
{
	return peer_id_get(bridge->mac) == links.conf.peer_id;
}

static bool
set_mac(const struct netlink_link *bridge, char *error)
{
	uint8_t mac[PEER_ID_LEN];

	if (mac_is_peer_id(bridge))
		return true;
	if (links.setup_done)
		log_warn(
		    "another program changed the MAC address of %s; restoring "
		    "it",
		    bridge->name);
	peer_id_put(links.conf.peer_id, mac);
	return netlink_set_mac(links.netlink, bridge->index, mac) == 0 ||
	    fail(error, "cannot set the MAC address of bridge %s: %s",
		bridge->name, strerror(errno));
}

static bool
set_mtu_and_up(const struct netlink_link *link, uint32_t mtu, char *error)
{
	if (link->mtu != mtu &&
	    netlink_set_mtu(links.netlink, link->index, mtu) == -1)
		return fail(error, "cannot set the MTU of %s: %s", link->name,
		    strerror(errno));
	if ((link->flags & IFF_UP) == 0 &&
	    netlink_set_up(links.netlink, link->index) == -1)
		return fail(
		    error, "cannot set %s up: %s", link->name, strerror(errno));
	return true;
}

/*
 * Attaches the TAP to the bridge. If somebody deleted the TAP, the parent makes
 * a new one. The TAP's MTU must be at least as large as that of any other port,
 * which may be larger than the configured MTU. Otherwise the bridge would
 * silently drop large frames from pods.
 */
static bool
attach_tap(char *error)
{
	const uint32_t mtu = MAX(links.ports.mtu, links.conf.mtu);
	struct netlink_link tap;

	if (!get_link(links.conf.tap, &tap, error))
		return false;
	if (tap.index == 0)
		return links.setup_done ||
		    fail(error, "there is no device %s", links.conf.tap);
	if (tap.master == links.bridge && tap.mtu == mtu) {
		warn_if_down(&tap);
		if (is_still_up(&tap))
			return true;
	}
	if (tap.master != links.bridge &&
	    netlink_set_port(links.netlink, tap.index, links.bridge, NULL) ==
		-1)
		return fail(error, "cannot make %s a port of %s: %s", tap.name,
		    links.conf.bridge, strerror(errno));
	return set_mtu_and_up(&tap, mtu, error);
}

/* Unlike find_port(), this also works on a list that is not sorted. */
static bool
ports_have(const struct ports *ports, int index)
{
	for (size_t i = 0; i < ports->n; i++)
		if (ports->list[i].index == index)
			return true;
	return false;
}

/* Needs a list that is sorted by index, as links.ports is. */
static const struct bridge_port *
find_port(const struct ports *ports, int index)
{
	size_t at =
	    ARRAY_LOWER_BOUND_BY(ports->list, ports->n, index, (uint32_t)index);

	return at < ports->n && ports->list[at].index == index
	    ? &ports->list[at]
	    : NULL;
}

/* Appends the link to the list, not to the bridge. Fails without memory. */
static bool
ports_append(struct ports *ports, const struct netlink_link *link)
{
	struct bridge_port *port =
	    ARRAY_APPEND(ports->list, ports->n, SIZE_MAX);

	if (port != NULL)
		*port = (struct bridge_port){link->index, link->hairpin};
	return port != NULL;
}

/*
 * Adds the link to the list if it is the bridge or one of its ports. The MTUs
 * of our own ports, the TAP and that of the health check, do not count.
 */
static void
scan_port(void *arg, const struct netlink_link *link)
{
	struct ports *current = arg;
	const bool is_port = link->master == current->master;

	if (!is_port && link->index != current->master)
		return;
	if (!ports_append(current, link))
		return;
	if (is_port && !links_is_health_port(link) &&
	    strcmp(link->name, links.conf.tap) != 0) {
		current->has_pods = true;
		current->mtu = MAX(current->mtu, MIN(link->mtu, MTU_MAX));
		if (link->mtu <= MTU_DEFAULT)
			current->usual_mtu = MAX(current->usual_mtu, link->mtu);
		if (link->mtu <= MTU_DEFAULT && !pod_is_port(link))
			current->guest_mtu = MAX(current->guest_mtu, link->mtu);
		if (current->smallest.mtu == 0 ||
		    link->mtu < current->smallest.mtu)
			current->smallest = *link;
		if (link->mtu > current->largest.mtu)
			current->largest = *link;
	}
	if (link->mtu == POD_MTU_WEAVE && pod_is_port(link))
		current->has_weave_mtu = true;
	if (find_port(&links.ports, link->index) == NULL)
		links.conf.found(link->index);
}

/*
 * Rebuilds links.ports, and calls conf.found() for each link that is new there.
 */
static void
scan_ports(void)
{
	struct ports current = {.master = links.bridge};

	if (link_cache_list(scan_port, &current) == -1)
		log_warn_errno("cannot list the network interfaces");
	/*
	 * If the bridge itself is missing from the new list, it is being
	 * deleted. In this case keep the old list, because it says which ports
	 * must be moved to the new bridge.
	 */
	if (!ports_have(&current, current.master)) {
		free(current.list);
		return;
	}
	free(links.ports.list);
	links.ports = current;
}

/*
 * Adds the link to the list if Weave Net left it behind. Such links are the
 * dummy device by which Weave Net set the bridge's MTU, and one end of the veth
 * pair that connected the bridge to Weave Net's datapath. When this end is
 * deleted, the kernel deletes the other, too.
 */
static void
collect_weave_net_link(void *arg, const struct netlink_link *link)
{
	struct weave_net_links *found = arg;

	if ((link->master == links.bridge || link->master == 0) &&
	    found->n < WEAVE_NET_LINKS_MAX &&
	    (strcmp(link->name, "vethwe-bridge") == 0 ||
		strcmp(link->name, "vethwedu") == 0))
		found->links[found->n++] = *link;
}

static void
remove_weave_net_links(void)
{
	struct weave_net_links found = {0};

	link_cache_list(collect_weave_net_link, &found);
	for (size_t i = 0; i < found.n; i++)
		if (netlink_delete_link(links.netlink, found.links[i].index) ==
		    0)
			log_info(
			    "removed the interface %s, which Weave Net had "
			    "left behind",
			    found.links[i].name);
		else
			log_warn_errno(
			    "cannot remove the interface %s, which Weave Net "
			    "left behind",
			    found.links[i].name);
}

void
links_configure(const struct links_conf *conf)
{
	links.conf = *conf;
	links.setup_done = false;
	link_cache_forget();
}

bool
links_check(char error[CTL_CAUSE_MAX])
{
	struct netlink_link link;

	return get_link(links.conf.bridge, &link, error) &&
	    (link.index == 0 || require_bridge(&link, error));
}

bool
links_setup(char error[CTL_CAUSE_MAX])
{
	if (!ensure_bridge(error))
		return false;
	remove_weave_net_links();
	/* Scan again, because ports have been attached and removed. */
	scan_ports();
	if (!attach_tap(error))
		return false;
	if (links.conf.adopt)
		exposed_adopt();
	exposed_restore();
	exposed_update_range_routes();
	/* The TAP is a port now, too. */
	scan_ports();
	links.setup_done = true;
	return true;
}

bool
links_describe(struct in_use *in_use)
{
	*in_use = (struct in_use){.netlink = links.netlink,
	    .bridge = links.bridge,
	    .tap = links.conf.tap,
	    .ip6map = &links.conf.ip6map};
	return links.setup_done;
}

bool
links_list_in_use(
    struct subnet range, bool quiet, void (*found)(const struct imsg_in_use *))
{
	const struct in_use in_use = {links.netlink, links.bridge,
	    links.conf.tap, range, &links.conf.ip6map, quiet, found};

	return links.setup_done && in_use_list(&in_use);
}

bool
links_foreign_changed(void)
{
	struct in_use in_use;

	return links_describe(&in_use) && in_use_foreign_changed(&in_use);
}

/*
 * Adds the link to a list if it belongs to a pod, or is one of Weave Net's own,
 * whose names begin with "vethwe".
 */
static void
collect_own_veth(void *arg, const struct netlink_link *link)
{
	if (link->master == links.bridge && strcmp(link->kind, "veth") == 0 &&
	    (pod_is_port(link) ||
		strncmp(link->name, "vethwe", strlen("vethwe")) == 0))
		ports_append(arg, link);
}

/* Subtracts the bridge itself, which is in the list, too. */
uint32_t
links_count_ports(void)
{
	return links.ports.n == 0 ? 0 : (uint32_t)links.ports.n - 1;
}

bool
links_has_pods(void)
{
	return links.ports.has_pods;
}

bool
links_erase(struct reason *why)
{
	struct ports pods = {0};

	links.setup_done = false;
	reason_set(why, CAUSE_NONE);
	if (link_cache_list(collect_own_veth, &pods) == -1) {
		reason_set(why, CAUSE_NO_LINKS, strerror(errno));
		return false;
	}
	for (size_t i = 0; i < pods.n; i++)
		if (netlink_delete_link(links.netlink, pods.list[i].index) ==
			-1 &&
		    errno != ENODEV)
			reason_set(why, CAUSE_PORT_REMOVE, strerror(errno));
	free(pods.list);
	shaper_sweep(links.netlink);
	if (netlink_delete_link(links.netlink, links.bridge) == -1 &&
	    errno != ENODEV)
		reason_set(why, CAUSE_BRIDGE_REMOVE, links.conf.bridge,
		    strerror(errno));
	links.conf.nexposed = 0;
	return why->cause == CAUSE_NONE;
}

void
links_repair(void)
{
	char error[CTL_CAUSE_MAX];

	if (!links.setup_done)
		return;
	if (ensure_bridge(error) && attach_tap(error))
		exposed_restore();
	else
		log_rarely(LOGLEVEL_ERROR, "%s", error);
}

const char *
links_health_port(char name[IF_NAMESIZE])
{
	snprintf(name, IF_NAMESIZE, HEALTH_PORT_NAME, child_settings()->bridge);
	return name;
}

bool
links_is_health_port(const struct netlink_link *link)
{
	char name[IF_NAMESIZE];

	return strcmp(link->name, links_health_port(name)) == 0;
}
