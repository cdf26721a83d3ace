/*
 * The CNI commands ADD, DEL, CHECK, STATUS and GC. The net_*() functions
 * implement them for the plugin weave-net, which creates the pod's interface,
 * and the ipam_*() functions for weave-ipam, which only assigns addresses.
 *
 * ADD of weave-net has these steps:
 *
 *   addresses_add()     gets addresses from weaved or another IPAM plugin
 *   policy_prepare()    blocks them until the pod's network policies are known
 *   configure_pod()     chooses gateway and routes, and sets up the interface
 *   policy_await()      waits for the policies
 */
#include <sys/socket.h>

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/client/expose.h"
#include "weave-net/addresses.h"
#include "weave-net/command.h"
#include "weave-net/policy.h"
#include "weave-net/ip6map.h"

typedef int command(struct call *, json_t **, struct cni_error *);

/* How well an address of the bridge suits as a pod's gateway, worst first. */
enum gateway_rating {
	GATEWAY_ELSEWHERE, /* the pod is outside the bridge's subnet */
	GATEWAY_COVERS_POD, /* the pod is in that subnet, but not vice versa */
	GATEWAY_SAME_SUBNET /* each address is in the other's subnet */
};

/* Indexes of the interfaces in the result of ADD. */
enum {
	INTERFACE_BRIDGE,
	INTERFACE_PORT,
	INTERFACE_POD,
	INTERFACES
};

/* State of GC while it walks the pods. */
struct garbage {
	const struct call *call;
	struct cni_error *error;
	int result;
};

static command net_add, net_del, net_check, net_status, net_gc, ipam_add,
    ipam_del, ipam_check, ipam_status, ipam_gc;

static const struct {
	enum netconf_version since;
	command *run[2]; /* the command's function, indexed by enum program */
} commands[COMMANDS] = {
    [COMMAND_ADD] = {VERSION_0_3_0, {net_add, ipam_add}},
    [COMMAND_DEL] = {VERSION_0_3_0, {net_del, ipam_del}},
    [COMMAND_CHECK] = {VERSION_0_4_0, {net_check, ipam_check}},
    [COMMAND_STATUS] = {VERSION_1_1_0, {net_status, ipam_status}},
    [COMMAND_GC] = {VERSION_1_1_0, {net_gc, ipam_gc}},
};

static int
open_ns(const struct call *call, int *ns, struct cni_error *error)
{
	char why[POD_ERROR_MAX];

	if ((*ns = pod_open_ns(call->env.netns, why)) == -1)
		return cni_fail(error,
		    errno == ENOENT ? CNI_NO_CONTAINER : CNI_ENVIRONMENT, NULL,
		    "CNI_NETNS: %s", why);
	if (!pod_is_own_ns(*ns))
		return 0;
	close(*ns);
	return cni_fail(error, CNI_HOST_NS, NULL,
	    "CNI_NETNS is the network namespace of the host");
}

static void
init_pod(struct pod *pod, const struct call *call, int ns)
{
	char text[CTL_TEXT_MAX];

	memset(pod, 0, sizeof(*pod));
	pod->id = call->id;
	pod->bridge = call->status.status.bridge;
	pod->ifname = call->env.ifname;
	pod->ns = ns;
	pod->mtu = call->conf.mtu != 0
	    ? call->conf.mtu
	    : pod_choose_mtu(pod->bridge, call->status.status.mtu);
	pod->hairpin = call->conf.hairpin;
	pod->has_ip6map = call->status.ip6map.prefix.family != 0;
	/* With host-ranges, a pod's gratuitous ARP does not reach all hosts. */
	pod->derive_mac = call->status.has_ranges;
	pod->has_mac = call->conf.has_mac;
	memcpy(pod->mac, call->conf.mac, sizeof(pod->mac));
	/*
	 * Set the MAC address now. The "tuning" plugin would set it later,
	 * without informing the guard.
	 */
	if (!pod->has_mac && call->status.guard &&
	    env_arg(&call->env, "MAC", text, sizeof(text)))
		pod->has_mac = netconf_parse_mac(text, pod->mac);
	if (env_arg(&call->env, "K8S_POD_NAME", text, sizeof(text)))
		strlcpy(pod->name, text, sizeof(pod->name));
	if (env_arg(
		&call->env, "K8S_POD_NAMESPACE", text, sizeof(pod->namespace)))
		strlcpy(pod->namespace, text, sizeof(pod->namespace));
	pod->exempt = call->conf.exempt;
	pod->guard = call->status.guard ? ctlip_guard : NULL;
	pod->daemon = call->daemon;
}

static int
add_route(struct result *result, const struct ipnet *dst,
    const struct ipnet *gw, struct cni_error *error)
{
	struct netlink_route *route;

	if (result->nroutes == POD_ROUTES_MAX)
		return cni_fail(error, CNI_CONFIG, NULL,
		    "the pod would get more than %d routes", POD_ROUTES_MAX);
	route = &result->routes[result->nroutes++];
	memset(route, 0, sizeof(*route));
	route->scope = -1;
	route->dst = *dst;
	if (gw != NULL)
		route->gw = *gw;
	return 0;
}

static enum gateway_rating
rate_gateway(
    const struct ipnet *pod_address, const struct ipnet *bridge_address)
{
	if (!ipnet_contains(bridge_address, pod_address))
		return GATEWAY_ELSEWHERE;
	return ipnet_contains(pod_address, bridge_address) ? GATEWAY_SAME_SUBNET
							   : GATEWAY_COVERS_POD;
}

/*
 * Sets *gateway to the bridge's address that rate_gateway() rates highest, and
 * *rating to its rating. If several addresses have this rating, takes the first
 * of them. If the bridge has no address of the pod's family, leaves *gateway
 * unchanged, and sets *rating to GATEWAY_ELSEWHERE.
 */
static int
find_gateway(const struct call *call, const struct ipnet *pod_address,
    struct ipnet *gateway, enum gateway_rating *rating, struct cni_error *error)
{
	struct ipnet list[POD_ADDRESSES_MAX];
	char why[POD_ERROR_MAX];
	int n = pod_bridge_addresses(call->status.status.bridge, list, why);

	if (n == -1)
		return cni_fail(error, CNI_SETUP, NULL, "%s", why);
	/* weaved's IPAM gives IPv4 addresses, also to an IPv6-only pod. */
	for (int i = 0; i < n && call->conf.ipam_type == NULL; i++)
		ip6_unmap(&call->status.ip6map, &list[i]);
	*rating = GATEWAY_ELSEWHERE;
	/* Go backwards, so that the first of equally good addresses wins. */
	for (int i = n - 1; i >= 0; i--)
		if (list[i].family == pod_address->family &&
		    rate_gateway(pod_address, &list[i]) >= *rating) {
			*gateway = list[i];
			*rating = rate_gateway(pod_address, &list[i]);
		}
	return 0;
}

/*
 * Gives the bridge an address in the subnet of podman's network, because podman
 * has no other way to name a gateway. A failure is only a warning: the
 * container still reaches its network.
 */
static bool
expose_in_subnet(const struct call *call, struct ipnet *gateway)
{
	char why[CTLCLIENT_ERROR_MAX];
	struct ctl_expose got;
	struct ipnet address;

	if (ctlip_allocate(call->daemon, CTL_EXPOSE_ID, CTL_IP_PORT_UNKNOWN,
		call->conf.subnet, &address, why) == 0 &&
	    expose_host(call->daemon,
		&(struct ctl_expose){ipnet_ipv4(&address), address.len},
		CTLIP_WAIT_MS, &got, why) == 0) {
		*gateway = address;
		return true;
	}
	fprintf(stderr,
	    "weave: the container cannot reach this host, which gets no address in its subnet: %s\n",
	    why);
	return false;
}

/*
 * If the result has neither gateway nor routes, makes the bridge the gateway of
 * the pod's first address, as Weave Net does. Takes the first of these:
 *
 *   1. an address of the bridge whose subnet contains the pod
 *   2. for podman, a new address in its network's own subnet
 *   3. for a pod outside the default subnet, any address of the bridge
 *   4. a new address in the default subnet
 *
 * New addresses need IPv4 and weaved's IPAM. Without those, the pod gets any
 * address of the bridge, or no gateway.
 */
static int
choose_gateway(
    const struct call *call, struct result *result, struct cni_error *error)
{
	const struct subnet default_subnet = {
	    call->status.ipam.subnet_addr, call->status.ipam.subnet_len};
	struct result_ip *first = &result->ips[0];
	const struct ctl_expose any = {0};
	char why[CTLCLIENT_ERROR_MAX];
	struct ctl_expose got;
	enum gateway_rating rating = GATEWAY_ELSEWHERE;
	bool in_default_subnet, is_podman;

	if (first->gateway.family != 0 || result->nroutes > 0)
		return 0;
	if (find_gateway(
		call, &first->address, &first->gateway, &rating, error) == -1)
		return -1;
	if (rating != GATEWAY_ELSEWHERE || first->address.family != AF_INET ||
	    !call->status.has_ipam)
		return 0;
	in_default_subnet =
	    subnet_contains(default_subnet, ipnet_ipv4(&first->address));
	/* Only podman (netavark.c) sets a route priority. */
	is_podman = call->conf.route_priority != 0;
	if (is_podman && call->conf.subnet.len != 0 && !in_default_subnet &&
	    expose_in_subnet(call, &first->gateway))
		return 0;
	/*
	 * IPAM would give the bridge an address in the default subnet. That
	 * does not help a pod in another subnet, so keep the gateway that
	 * find_gateway() has chosen.
	 */
	if (first->gateway.family != 0 && !in_default_subnet)
		return 0;
	if (expose_host(call->daemon, &any, CTLIP_WAIT_MS, &got, why) == -1)
		return cni_fail(error, CNI_AGAIN, NULL,
		    "unable to assign an address to the bridge: %s", why);
	first->gateway = ipnet_from_ipv4(got.addr, got.len);
	return 0;
}

/* Returns the first gateway of the route's family, or NULL. */
static const struct ipnet *
gateway_of(const struct result *result, const struct netlink_route *route)
{
	for (size_t i = 0; i < result->nips; i++)
		if (result->ips[i].gateway.family == route->dst.family)
			return &result->ips[i].gateway;
	return NULL;
}

/* Adds a default route through the gateway of the pod's first address. */
static int
add_default_route(
    const struct call *call, struct result *result, struct cni_error *error)
{
	const struct result_ip *first = &result->ips[0];
	const struct ipnet anywhere = {.family = first->address.family};
	struct ipnet gateway = first->gateway;

	gateway.len = (uint8_t)(ipnet_size(&gateway) * 8);
	/* A gateway outside the pod's subnet needs its own route. */
	if (!ipnet_contains(&first->address, &gateway) &&
	    add_route(result, &gateway, NULL, error) == -1)
		return -1;
	if (add_route(result, &anywhere, &gateway, error) == -1)
		return -1;
	result->routes[result->nroutes - 1].priority =
	    call->conf.route_priority;
	/* The container may have these routes from another network. */
	for (size_t i = 0; i < result->nroutes; i++)
		result->routes[i].append = call->conf.route_priority != 0;
	return 0;
}

/*
 * Chooses a gateway if necessary. Then adds a default route if the result has
 * no routes, or else fills in the gateway of each route that names none.
 */
static int
complete_routing(
    const struct call *call, struct result *result, struct cni_error *error)
{
	if (choose_gateway(call, result, error) == -1)
		return -1;
	if (result->nroutes == 0 && result->ips[0].gateway.family != 0)
		return add_default_route(call, result, error);
	for (size_t i = 0; i < result->nroutes; i++) {
		struct netlink_route *route = &result->routes[i];
		const struct ipnet *gw = gateway_of(result, route);
		bool has_scope = route->scope != -1;

		if (route->gw.family == 0 && !has_scope && gw != NULL)
			route->gw = *gw;
	}
	return 0;
}

/* Lists the interfaces in the result, and assigns the addresses to the pod. */
static void
add_interfaces(const struct call *call, struct result *result,
    const struct pod_links *links)
{
	const struct netlink_link *list[] = {
	    [INTERFACE_BRIDGE] = &links->bridge,
	    [INTERFACE_PORT] = &links->port,
	    [INTERFACE_POD] = &links->inside};

	for (size_t i = 0; i < INTERFACES; i++) {
		struct result_interface *to = &result->interfaces[i];

		strlcpy(to->name, list[i]->name, sizeof(to->name));
		peer_id_format(peer_id_get(list[i]->mac), to->mac);
		to->mtu = list[i]->mtu;
		to->sandbox = i == INTERFACE_POD ? call->env.netns : NULL;
	}
	result->ninterfaces = INTERFACES;
	for (size_t i = 0; i < result->nips; i++)
		result->ips[i].interface = INTERFACE_POD;
}

static int
attach(const struct pod *pod, struct pod_links *links, struct cni_error *error)
{
	char why[POD_ERROR_MAX];

	if (pod_attach(pod, links, why) == 0)
		return 0;
	if (errno == EEXIST)
		return cni_fail(error, CNI_EXISTS, NULL, "%s", why);
	if (errno == EAGAIN)
		return cni_fail(error, CNI_AGAIN, NULL, "%s", why);
	return cni_fail(error, CNI_SETUP, NULL, "%s", why);
}

static int
shape(const struct netconf *conf, const struct pod_links *links,
    struct cni_error *error)
{
	struct netlink *netlink = netlink_open(-1);
	int status = 0;

	if (netlink == NULL ||
	    shaper_limit_ingress(netlink, &links->port, conf->ingress) == -1 ||
	    shaper_limit_egress(netlink, &links->port, conf->egress) == -1)
		status = cni_fail(error, CNI_SETUP, NULL,
		    "cannot limit the pod's bandwidth: %s; that needs the kernel's modules sch_tbf, sch_ingress, cls_u32, act_mirred and ifb",
		    strerror(errno));
	netlink_close(netlink);
	return status;
}

/*
 * Gives the pod's interface the addresses in result. If the pod has no
 * interface yet, makes it first.
 */
static int
configure_pod(const struct call *call, struct pod *pod, struct pod_links *links,
    struct result *result, struct cni_error *error)
{
	const bool has_interface = links->inside.index != 0;
	char why[POD_ERROR_MAX];

	if (complete_routing(call, result, error) == -1 ||
	    ip6map_apply(call, result, error) == -1)
		return -1;
	for (size_t i = 0; i < result->nips; i++)
		pod->addresses[pod->naddresses++] = result->ips[i].address;
	memcpy(pod->routes, result->routes, sizeof(pod->routes));
	pod->nroutes = result->nroutes;
	if (!has_interface) {
		if (attach(pod, links, error) == -1)
			return -1;
	} else if (pod_configure(pod, links, why) == -1)
		return cni_fail(error, CNI_SETUP, NULL, "%s", why);
	if (policy_block_port(call, links->port.index, error) == -1)
		return -1;
	add_interfaces(call, result, links);
	return shape(&call->conf, links, error);
}

/*
 * Removes the interface, even one that an earlier ADD made, and the addresses,
 * in the order of net_del(). weaved would record a released address again if it
 * still found it at a port.
 */
static void
undo_add(struct call *call, bool assigned)
{
	const bool delegated = call->conf.ipam_type != NULL;
	struct cni_error ignored;
	char why[POD_ERROR_MAX];

	if (assigned && delegated)
		addresses_del(call, &ignored);
	pod_detach(call->id, -1, NULL, why);
	if (!assigned)
		addresses_abandon(call);
	else if (!delegated)
		addresses_del(call, &ignored);
}

/*
 * Adds the pod's interface and addresses. If a step fails, undoes the earlier
 * steps as far as possible. With weaved's IPAM, creates the interface as the
 * last step, so that it never has an address that was not assigned. With
 * another IPAM plugin, creates the interface first, because some plugins need
 * it: "dhcp" sends its requests through the interface. For "held", see
 * addresses_add().
 */
static int
add(struct call *call, int ns, struct result *result, json_t **held,
    struct cni_error *error)
{
	struct pod_links links = {0};
	struct pod pod;
	bool assigned;

	*held = NULL;
	init_pod(&pod, call, ns);
	if (call->conf.ipam_type != NULL && attach(&pod, &links, error) == -1)
		return -1;
	assigned = addresses_add(call, result, held, error) == 0;
	if (assigned && policy_prepare(call, result, error) == 0 &&
	    configure_pod(call, &pod, &links, result, error) == 0)
		return 0;
	undo_add(call, assigned);
	return -1;
}

/*
 * Returns true if a failed ADD is reported to the daemon. That is not necessary
 * for errors that the daemon itself has returned.
 */
static bool
must_report(const struct call *call, const struct cni_error *error)
{
	const bool delegated = call->conf.ipam_type != NULL;

	return error->code == CNI_SETUP ||
	    (delegated && error->code != CNI_EXISTS &&
		error->code != CNI_AGAIN);
}

static int
net_add(struct call *call, json_t **output, struct cni_error *error)
{
	struct result result;
	json_t *held = NULL;
	int ns, status;

	/* This only checks prevResult; add() overwrites "result". */
	if (call->conf.prev != NULL &&
	    result_parse(&result, call->conf.prev, error) == -1)
		return -1;
	if (open_ns(call, &ns, error) == -1)
		return -1;
	status = call_open(call, error);
	if (status == 0)
		status = add(call, ns, &result, &held, error);
	if (status == 0) {
		policy_await(call, &result);
		*output = result_build(&result, call->conf.version);
		if (call->conf.prev != NULL)
			result_add_prev(*output, call->conf.prev);
	}
	if (call->daemon != NULL && (status == 0 || must_report(call, error)))
		ctlip_report_attach(call->daemon, &call->status,
		    status == 0 ? NULL : error->msg);
	json_decref(held);
	close(ns);
	return status;
}

/*
 * If another plugin manages the addresses, it is called before the interface is
 * removed, because the plugin "dhcp" releases its lease through the interface.
 * The interface is removed even if that plugin fails.
 *
 * DEL succeeds without the daemon, because on a full node the daemon's next pod
 * can start only after another pod has been deleted. The daemon later frees the
 * addresses of ports that are gone.
 */
static int
net_del(struct call *call, json_t **output, struct cni_error *error)
{
	bool delegated = call->conf.ipam_type != NULL;
	char why[POD_ERROR_MAX];
	int ns = -1, status = 0;

	if (delegated)
		status = addresses_del(call, error);
	if (call->env.netns != NULL)
		ns = pod_open_ns(call->env.netns, why);
	if (ns != -1 && pod_is_own_ns(ns)) {
		close(ns);
		ns = -1;
	}
	if (pod_detach(call->id, ns, call->env.ifname, why) == -1)
		status = cni_fail(error, CNI_SETUP, NULL, "%s", why);
	if (ns != -1)
		close(ns);
	if (status == -1 || delegated)
		return status;
	if (call_open(call, error) == 0)
		return addresses_del(call, error);
	if (error->code != CNI_AGAIN)
		return -1;
	fprintf(
	    stderr, "weave: the address is released later: %s\n", error->msg);
	return 0;
}

static int
parse_prev(
    const struct call *call, struct result *prev, struct cni_error *error)
{
	if (call->conf.prev == NULL)
		return cni_fail(error, CNI_CONFIG, NULL,
		    "the container runtime sent no prevResult");
	return result_parse(prev, call->conf.prev, error);
}

/*
 * Returns the interface that this plugin made, or NULL, and removes all
 * addresses of other interfaces from prev. Keeps the addresses that name no
 * interface (-1).
 */
static const struct result_interface *
filter_own_ips(const struct call *call, struct result *prev)
{
	int own = -1;
	size_t n = 0;

	for (size_t i = 0; i < prev->ninterfaces; i++) {
		const struct result_interface *interface = &prev->interfaces[i];

		if (interface->sandbox != NULL &&
		    strcmp(interface->name, call->env.ifname) == 0)
			own = (int)i;
	}
	for (size_t i = 0; i < prev->nips; i++)
		if (prev->ips[i].interface == own ||
		    prev->ips[i].interface == -1)
			prev->ips[n++] = prev->ips[i];
	prev->nips = n;
	return own == -1 ? NULL : &prev->interfaces[own];
}

/*
 * Gives the guard the MAC address of prevResult, which a later plugin may have
 * set. Fails if the pod has another one, and the guard drops its frames.
 */
static int
check_mac(const struct pod *pod, const struct pod_links *links,
    struct cni_error *error)
{
	char why[POD_ERROR_MAX];
	bool guarded = false;

	if (pod_update_label_mac(pod, links, &guarded, why) == -1)
		fprintf(stderr, "weave: %s\n", why);
	if (guarded && pod->has_mac &&
	    memcmp(links->inside.mac, pod->mac, sizeof(pod->mac)) != 0)
		return cni_fail(error, CNI_CHECK, NULL,
		    "%s of the pod has another MAC address", pod->ifname);
	return 0;
}

/*
 * CRI-O and Nomad end a pod whose CHECK fails. So it fails only if the pod has
 * lost its network, and does not need the daemon.
 */
static int
net_check(struct call *call, json_t **output, struct cni_error *error)
{
	const struct result_interface *inside;
	char why[POD_ERROR_MAX];
	struct cni_error ignored;
	struct pod_links links;
	struct result prev = {0};
	struct pod pod = {.id = call->id, .ifname = call->env.ifname};
	int status;

	if (parse_prev(call, &prev, error) == -1 ||
	    open_ns(call, &pod.ns, error) == -1)
		return -1;
	if (call_open(call, &ignored) == 0)
		init_pod(&pod, call, pod.ns);
	inside = filter_own_ips(call, &prev);
	for (size_t i = 0; i < prev.nips; i++)
		pod.addresses[pod.naddresses++] = prev.ips[i].address;
	if (inside == NULL)
		status = cni_fail(error, CNI_CONFIG, NULL,
		    "prevResult has no interface %s", pod.ifname);
	else {
		pod.has_mac = netconf_parse_mac(inside->mac, pod.mac);
		if (pod_check(&pod, &links, why) == -1)
			status = cni_fail(error, CNI_CHECK, NULL, "%s", why);
		else if ((status = check_mac(&pod, &links, error)) == 0)
			status = addresses_check(call, &prev, error);
	}
	close(pod.ns);
	return status;
}

/*
 * If the daemon does not answer, the error is CNI_LIMITED, because without the
 * daemon, pods can only reach other pods of this host.
 */
static int
net_status(struct call *call, json_t **output, struct cni_error *error)
{
	if (call_open(call, error) == -1) {
		if (error->code == CNI_AGAIN)
			error->code = CNI_LIMITED;
		return -1;
	}
	return addresses_status(call, error);
}

static void
remove_garbage(void *arg, const struct pod_row *row)
{
	struct garbage *garbage = arg;
	char why[POD_ERROR_MAX];

	if (!addresses_must_keep(garbage->call, row->id) &&
	    pod_detach(row->id, -1, NULL, why) == -1)
		garbage->result =
		    cni_fail(garbage->error, CNI_SETUP, NULL, "%s", why);
}

static int
net_gc(struct call *call, json_t **output, struct cni_error *error)
{
	struct garbage garbage = {call, error, 0};
	char why[POD_ERROR_MAX];

	if (addresses_check_attachments(&call->conf, error) == -1)
		return -1;
	if (pod_list(NULL, remove_garbage, &garbage, why) == -1)
		return cni_fail(error, CNI_SETUP, NULL, "%s", why);
	if (addresses_gc(call, error) == -1)
		return -1;
	return garbage.result;
}

static int
ipam_add(struct call *call, json_t **output, struct cni_error *error)
{
	struct result result;
	json_t *held;
	int status = addresses_add(call, &result, &held, error);

	if (status == 0)
		status = ip6map_apply(call, &result, error);
	else
		addresses_abandon(call);
	if (status == 0)
		*output = result_build(&result, call->conf.version);
	json_decref(held);
	return status;
}

static int
ipam_del(struct call *call, json_t **output, struct cni_error *error)
{
	return addresses_del(call, error);
}

static int
ipam_check(struct call *call, json_t **output, struct cni_error *error)
{
	struct cni_error ignored;
	struct result prev;

	if (parse_prev(call, &prev, error) == -1)
		return -1;
	call_open(call, &ignored);
	return addresses_check(call, &prev, error);
}

static int
ipam_status(struct call *call, json_t **output, struct cni_error *error)
{
	return addresses_status(call, error);
}

static int
ipam_gc(struct call *call, json_t **output, struct cni_error *error)
{
	if (addresses_check_attachments(&call->conf, error) == -1)
		return -1;
	return addresses_gc(call, error);
}

json_t *
command_version(const char *asked)
{
	json_t *list = json_array();

	for (int i = 0; i < VERSIONS; i++)
		json_array_append_new(list,
		    json_string(netconf_version_text((enum netconf_version)i)));
	return json_pack("{s:s, s:o}", "cniVersion",
	    asked != NULL ? asked : netconf_version_text(VERSION_1_1_0),
	    "supportedVersions", list);
}

int
command_run(enum program program, struct call *call, json_t **output,
    struct cni_error *error)
{
	const struct cni_env *env = &call->env;

	*output = NULL;
	if (call->conf.version < commands[env->command].since)
		return cni_fail(error, CNI_VERSION, NULL,
		    "config version does not allow %s",
		    env_command_name(env->command));
	if (program == PROGRAM_IPAM && call->conf.ipam_type != NULL)
		return cni_fail(error, CNI_CONFIG, NULL,
		    "invalid network configuration: \"type\" of \"ipam\" "
		    "is %.64s, not weave-ipam",
		    call->conf.ipam_type);
	if (env->container != NULL &&
	    podid_make(
		call->conf.name, env->ifname, env->container, call->id) == -1)
		return cni_fail(error, CNI_ENVIRONMENT, NULL,
		    "CNI_CONTAINERID, CNI_IFNAME and the network's name are "
		    "too long together");
	call->port = program == PROGRAM_IPAM ? CTL_IP_PORT_NO : CTL_IP_PORT_YES;
	return commands[env->command].run[program](call, output, error);
}
