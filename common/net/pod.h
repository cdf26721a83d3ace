/*
 * Pods on the bridge. Each has a veth pair: one end, in the caller's namespace,
 * is a port of the bridge; the other end is in the pod's network namespace. The
 * port's alias contains the pod's id in IPAM, so that an incomplete pair can be
 * found and removed.
 */
#ifndef COMMON_NET_POD_H
#define COMMON_NET_POD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/ctl.h"
#include "common/net/netlink.h"
#include "common/net/port_label.h"

#define POD_ADDRESSES_MAX PORT_LABEL_ADDRS_MAX
#define POD_ROUTES_MAX 64
#define POD_PORTS_MAX 1023 /* the kernel's limit for the ports of a bridge */
#define POD_ERROR_MAX 512
/* beginning of a port's name, as in Weave Net */
#define POD_PORT_PREFIX "vethwepl"
/* MTU of the bridge and the pods if Weave Net runs without its fast path */
#define POD_MTU_WEAVE 65535
/* beginning of a port's alias, before the id */
#define POD_ALIAS_PREFIX "weave-net "

struct pod {
	const char *id; /* the pod's id in IPAM, shorter than CTL_IP_ID_MAX */
	const char *bridge;
	const char *ifname; /* name of the link in the pod */
	int ns; /* descriptor of the pod's network namespace */
	uint32_t mtu;
	bool hairpin;
	bool has_ip6map; /* pods also get IPv6 addresses and routes */
	bool has_mac; /* if false, the MAC address is random or derived */
	bool derive_mac; /* from the first address; see pod_derived_mac() */
	uint8_t mac[6];
	struct ipnet addresses[POD_ADDRESSES_MAX];
	size_t naddresses;
	struct netlink_route routes[POD_ROUTES_MAX];
	size_t nroutes;
	/* for display and for Kubernetes annotations; either may be empty */
	char namespace[PORT_NAMESPACE_MAX], name[PORT_NAME_MAX];
	bool exempt; /* exempt this pod from the guard */
	/*
	 * NULL if the guard is off. Otherwise called with "daemon" after the
	 * port label has changed; see ctlip_guard().
	 */
	int (*guard)(void *daemon, int port, char *error, size_t size);
	void *daemon;
};

/* The links of a pod that has been attached or checked. */
struct pod_links {
	struct netlink_link bridge, port, inside;
};

/* A pod of this host, as pod_list() finds it. */
struct pod_row {
	char id[CTL_IP_ID_MAX];
	struct netlink_link port;
	struct netlink_link inside; /* link in the pod; index 0 if unknown */
	struct ipnet addresses[POD_ADDRESSES_MAX];
	size_t naddresses;
};

/*
 * Opens a network namespace, given by its absolute path, by the pid of a
 * process in it, or by its name in ip(8). Returns a descriptor, or -1 with the
 * reason in "error"; errno is ENOENT if there is no such namespace.
 */
int pod_open_ns(const char *text, char error[POD_ERROR_MAX]);
/*
 * Returns the MTU for a new pod: "mtu", the configured one, unless other pods
 * on the bridge have POD_MTU_WEAVE. Then the new pod gets POD_MTU_WEAVE as
 * well, because the others may send it packets of that size, and the bridge
 * silently drops packets that are larger than the MTU of the receiver's port.
 */
uint32_t pod_choose_mtu(const char *bridge, uint32_t mtu);
/*
 * Returns the MAC address derived from an IPv4 address. If a new pod reuses the
 * address of a deleted one, the neighbours' ARP entries then stay valid.
 */
static inline uint64_t
pod_derived_mac(const struct ipnet *address)
{
	return (uint64_t)CTL_MAC_PREFIX << 32 | ipnet_ipv4(address);
}
/* Returns true if ns is the caller's own namespace. */
bool pod_is_own_ns(int ns);

/*
 * Makes the veth pair with its addresses and routes, and announces the
 * addresses. The port forwards nothing before the guard knows it. First removes
 * any veth pair that an earlier call made for pod->id. If the pod then still
 * has a link called pod->ifname, fails with errno EEXIST.
 * On failure returns -1 with the reason in error and leaves nothing behind.
 */
int pod_attach(
    const struct pod *pod, struct pod_links *links, char error[POD_ERROR_MAX]);
/*
 * Adds the addresses and routes to a pod that was attached without any, and
 * announces the addresses. On failure returns -1 with the reason in error.
 */
int pod_configure(
    const struct pod *pod, struct pod_links *links, char error[POD_ERROR_MAX]);
/*
 * Removes every veth pair that was made for the pod "id", even an incomplete
 * one. Succeeds also if there is none. "ns" is the pod's network namespace, or
 * -1 if it is not known. If the namespace has a link "ifname" that Weave Net's
 * plugin made, removes that link, too.
 */
int pod_detach(
    const char *id, int ns, const char *ifname, char error[POD_ERROR_MAX]);
/*
 * Returns 0 if the pod is connected to its bridge, and has its addresses.
 * Otherwise returns -1 and writes what is missing to "error". If pod->bridge is
 * NULL, any bridge will do. The pod is free to change its routes.
 */
int pod_check(
    const struct pod *pod, struct pod_links *links, char error[POD_ERROR_MAX]);
/*
 * Updates the guard with the pod's MAC address, pod->mac, which another CNI
 * plugin may have changed. Sets *guarded if the pod may use no other one. On
 * failure returns -1 with the reason in error.
 */
int pod_update_label_mac(const struct pod *pod, const struct pod_links *links,
    bool *guarded, char error[POD_ERROR_MAX]);
/*
 * If Weave Net made the pod's link pod->ifname, gives the link's port the alias
 * that pod_attach() would give it. Returns 1 if it did so, 0 if Weave Net did
 * not make the link, or -1 with the reason in error.
 */
int pod_adopt(const struct pod *pod, char error[POD_ERROR_MAX]);
/*
 * Adds an address to an attached pod, or removes one. If pod->exempt is true,
 * also exempts the pod from the guard.
 */
int pod_change_address(const struct pod *pod, const struct ipnet *address,
    bool add, char error[POD_ERROR_MAX]);
/*
 * Returns true if a pod with this id is attached. The pod's namespace "ns" and
 * the name of its link make the answer faster; pass -1 as "ns" if it is
 * unknown.
 */
bool pod_attached(const char *id, int ns, const char *ifname);

/* Returns true if weaved or Weave Net made this link for a pod. */
bool pod_is_port(const struct netlink_link *link);
/* Reads the pod's interface and addresses at the other end of a port. */
void pod_read(struct netlink *netlink, const struct netlink_link *port,
    struct pod_row *row);
/*
 * Writes the pod's id to "id". It comes from the port's alias, or is
 * CTL_PORT_ID with the port's name if another program made the port.
 */
void pod_port_id(const struct netlink_link *port, char id[CTL_IP_ID_MAX]);
/*
 * Lists all pods that pod_attach() attached on this host. If "bridge" is not
 * NULL, also lists the pods that other programs, such as Weave Net, attached to
 * that bridge by a veth pair. On failure, returns -1 with the reason in error.
 */
int pod_list(const char *bridge,
    void (*found)(void *arg, const struct pod_row *row), void *arg,
    char error[POD_ERROR_MAX]);
/*
 * Writes the bridge's addresses to "addresses" and returns how many there are.
 * On failure, returns -1 with the reason in "error".
 */
int pod_bridge_addresses(const char *bridge,
    struct ipnet addresses[POD_ADDRESSES_MAX], char error[POD_ERROR_MAX]);

#endif
