/*
 * Attaches pods to the bridge and detaches them; see pod.h.
 * Functions get a netlink socket for either end of the veth pair: "host" in the
 * caller's namespace, "inside" in the pod's.
 *
 * attach() first removes old ports of the same id. make_port() then creates the
 * pair, and labels and guards the port before it sets the port up. Last,
 * configure_inside() gives the pod its addresses and routes.
 *
 * A port belongs to an id in one of three ways; find_ports() knows them all:
 *
 *   attached     its name follows from the id, and its alias has the id
 *   half made    it has that name, but no alias yet
 *   adopted      Weave Net named it, and pod_adopt() has set its alias
 *
 * Each change of a pod's addresses or MAC address is written to the port label
 * (write_label()), and then passed to the guard (ask_guard()).
 */
#include <sys/ioctl.h>
#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/nsfs.h>
#include <sched.h>
#include <sodium.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "common/net/garp.h"
#include "common/net/conntrack.h"
#include "common/net/pod_internal.h"
#include "common/net/shaper.h"

/* longest wait until the bridge forwards packets from a new port, ms */
#define FORWARDS_MS 1000
#define ALL_LABEL_PARTS (~0u)
#define NAME_TRIES 8 /* names to try for a veth, because some may be in use */
_Static_assert(sizeof(POD_ALIAS_PREFIX) + CTL_IP_ID_MAX <= NETLINK_ALIAS_MAX,
    "an alias has room for an id");

/*
 * The ports that belong to one id. They are collected first, because they
 * cannot be removed while they are being listed.
 */
struct matches {
	const char *id;
	int indices[NAME_TRIES];
	size_t n;
};

int
pod_fail(char *error, const char *fmt, ...)
{
	int saved_errno = errno;
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(error, POD_ERROR_MAX, fmt, ap);
	va_end(ap);
	errno = saved_errno;
	return -1;
}

int
pod_open_ns(const char *text, char error[POD_ERROR_MAX])
{
	char path[PATH_MAX];
	int fd, n;

	if (text[0] == '/')
		n = snprintf(path, sizeof(path), "%s", text);
	else if (strspn(text, "0123456789") == strlen(text))
		n = snprintf(path, sizeof(path), "/proc/%s/ns/net", text);
	else if (strchr(text, '/') == NULL && text[0] != '.')
		n = snprintf(path, sizeof(path), "/run/netns/%s", text);
	else
		n = -1;
	if (n < 0 || (size_t)n >= sizeof(path)) {
		errno = EINVAL;
		return pod_fail(
		    error, "%.64s does not name a network namespace", text);
	}
	if ((fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)) == -1)
		return pod_fail(error, "network namespace %.256s: %s", path,
		    strerror(errno));
	if (ioctl(fd, NS_GET_NSTYPE) == CLONE_NEWNET)
		return fd;
	close(fd);
	errno = ENOENT;
	return pod_fail(error, "%.256s is not a network namespace", path);
}

bool
pod_is_own_ns(int ns)
{
	struct stat own, other;

	return stat("/proc/thread-self/ns/net", &own) == 0 &&
	    fstat(ns, &other) == 0 && own.st_dev == other.st_dev &&
	    own.st_ino == other.st_ino;
}

static void
alias_of(const char *id, char alias[NETLINK_ALIAS_MAX])
{
	snprintf(alias, NETLINK_ALIAS_MAX, "%s%s", POD_ALIAS_PREFIX, id);
}

/*
 * Derives the port's name from the id and number only, so that a port can be
 * found before it has its alias.
 */
static void
port_name(const char *id, uint8_t number, char name[IF_NAMESIZE])
{
	static const char digits[] = "abcdefghijklmnopqrstuvwxyz234567";
	uint8_t hash[crypto_generichash_BYTES];
	size_t n = sizeof(POD_PORT_PREFIX) - 1;

	crypto_generichash(hash, sizeof(hash), (const uint8_t *)id, strlen(id),
	    &number, number == 0 ? 0 : sizeof(number));
	memcpy(name, POD_PORT_PREFIX, n);
	for (size_t i = 0; n < IF_NAMESIZE - 1; i++)
		name[n++] = digits[hash[i] % 32];
	name[n] = '\0';
}

/* Recognises a port by its alias or, if it has none yet, by its name. */
static bool
is_port_of(const struct netlink_link *link, const char *id)
{
	char alias[NETLINK_ALIAS_MAX], name[IF_NAMESIZE];

	if (strcmp(link->kind, "veth") != 0)
		return false;
	alias_of(id, alias);
	if (link->alias[0] != '\0')
		return strcmp(link->alias, alias) == 0;
	for (uint8_t i = 0; i < NAME_TRIES; i++) {
		port_name(id, i, name);
		if (strcmp(link->name, name) == 0)
			return true;
	}
	return false;
}

static void
match_port(void *arg, const struct netlink_link *link)
{
	struct matches *matches = arg;

	if (matches->n < NAME_TRIES && is_port_of(link, matches->id))
		matches->indices[matches->n++] = link->index;
}

/*
 * Asks for the ports by name, because listing all links takes long on a host
 * with many pods. Only a port that was adopted from Weave Net has a name that
 * does not follow from the id. So lists all links only if "maybe_adopted" is
 * true and no port was found by name.
 */
static int
find_ports(struct netlink *host, struct matches *matches, bool maybe_adopted)
{
	struct netlink_link link;
	char name[IF_NAMESIZE];

	for (uint8_t i = 0; i < NAME_TRIES; i++) {
		port_name(matches->id, i, name);
		if (netlink_get_link(host, name, &link) == 0)
			match_port(matches, &link);
		else if (errno != ENODEV)
			return -1;
	}
	if (matches->n > 0 || !maybe_adopted)
		return 0;
	return netlink_list_links(host, match_port, matches);
}

int
pod_find_port(struct netlink *host, const char *id, struct netlink_link *port)
{
	struct matches matches = {.id = id};

	if (find_ports(host, &matches, true) == -1 || matches.n != 1)
		return -1;
	return netlink_get_link_by_index(
	    host, NETLINK_NSID_NONE, matches.indices[0], port);
}

/*
 * Returns the number of ports removed, or -1. See find_ports() for
 * "maybe_adopted".
 */
static int
remove_ports(
    struct netlink *netlink, const char *id, bool maybe_adopted, char *error)
{
	struct matches matches = {.id = id};

	if (find_ports(netlink, &matches, maybe_adopted) == -1)
		return pod_fail(error, "cannot list the network interfaces: %s",
		    strerror(errno));
	for (size_t i = 0; i < matches.n; i++) {
		struct port_label label;

		if (port_read(netlink, matches.indices[i], &label) == -1)
			label.naddresses = 0;
		/* The link may have disappeared with the pod's namespace. */
		if (netlink_delete_link(netlink, matches.indices[i]) == -1 &&
		    errno != ENODEV)
			return pod_fail(error,
			    "cannot remove the veth of %s: %s", id,
			    strerror(errno));
		shaper_remove(netlink, matches.indices[i]);
		conntrack_forget(label.addresses, label.naddresses);
	}
	return (int)matches.n;
}

/*
 * Returns true if the link's other end is a port that Weave Net made. Such a
 * port has Weave Net's prefix in its name, and no alias. A link names its other
 * end only by an index, and anybody who can make links in a pod can choose
 * their indices. So it is not enough that the link and the port name each
 * other: the port's other end must also be in the pod's namespace.
 */
static bool
is_weave_net_link(struct netlink *host, int ns, const struct netlink_link *link,
    struct netlink_link *port)
{
	int nsid;

	if (strcmp(link->kind, "veth") != 0)
		return false;
	if (netlink_get_link_by_index(
		host, NETLINK_NSID_NONE, link->peer, port) != 0 ||
	    port->peer != link->index)
		return false;
	if (port->alias[0] != '\0' ||
	    strncmp(port->name, POD_PORT_PREFIX, strlen(POD_PORT_PREFIX)) != 0)
		return false;
	return netlink_get_nsid(host, ns, &nsid) == 0 &&
	    nsid != NETLINK_NSID_NONE && nsid == port->nsid;
}

/* Removes the pod's link "ifname" if Weave Net made it. */
static int
remove_weave_net_link(
    struct netlink *host, int ns, const char *ifname, char *error)
{
	struct netlink *inside = netlink_open(ns);
	struct netlink_link link, port;
	int result = 0;

	if (inside == NULL)
		return pod_fail(
		    error, "cannot open a netlink socket: %s", strerror(errno));
	if (netlink_get_link(inside, ifname, &link) == 0 &&
	    is_weave_net_link(host, ns, &link, &port) &&
	    netlink_delete_link(host, port.index) == -1 && errno != ENODEV)
		result = pod_fail(
		    error, "cannot remove %s: %s", port.name, strerror(errno));
	netlink_close(inside);
	return result;
}

int
pod_detach(
    const char *id, int ns, const char *ifname, char error[POD_ERROR_MAX])
{
	struct netlink *netlink = netlink_open(-1);
	int result;

	if (netlink == NULL)
		return pod_fail(
		    error, "cannot open a netlink socket: %s", strerror(errno));
	/*
	 * A port that vanished with its namespace leaves its ifb device behind.
	 */
	if ((result = remove_ports(netlink, id, true, error)) == 0)
		shaper_sweep(netlink);
	if (result != -1 && ns != -1)
		result = remove_weave_net_link(netlink, ns, ifname, error);
	netlink_close(netlink);
	return result == -1 ? -1 : 0;
}

uint32_t
pod_choose_mtu(const char *bridge, uint32_t mtu)
{
	struct netlink *netlink = netlink_open(-1);
	struct netlink_link link;

	if (netlink != NULL && netlink_get_link(netlink, bridge, &link) == 0 &&
	    link.mtu == POD_MTU_WEAVE)
		mtu = POD_MTU_WEAVE;
	netlink_close(netlink);
	return mtu;
}

/* A pod without this link has no adopted port, so callers skip that search. */
static bool
has_link(struct netlink *inside, const char *ifname)
{
	struct netlink_link link;

	return netlink_get_link(inside, ifname, &link) == 0;
}

bool
pod_attached(const char *id, int ns, const char *ifname)
{
	struct matches matches = {.id = id};
	struct netlink *netlink = netlink_open(-1);
	struct netlink *inside = ns == -1 ? NULL : netlink_open(ns);

	if (netlink != NULL)
		find_ports(netlink, &matches,
		    inside == NULL || has_link(inside, ifname));
	netlink_close(inside);
	netlink_close(netlink);
	return matches.n > 0;
}

/*
 * Makes the veth pair. If the port's name is taken, tries the next name. The
 * error EEXIST means that either the port's name or the name of the pod's
 * interface is taken. Looking up the port's name shows which of the two it is.
 */
static int
make_pair(struct netlink *host, const struct pod *pod, const uint8_t mac[6],
    char *error)
{
	struct netlink_link other;
	char name[IF_NAMESIZE];
	struct netlink_veth veth = {.name = name,
	    .peer = pod->ifname,
	    .ns = pod->ns,
	    .mtu = pod->mtu,
	    .mac = mac};

	for (uint8_t i = 0; i < NAME_TRIES; i++) {
		port_name(pod->id, i, name);
		if (netlink_get_link(host, name, &other) == 0)
			continue;
		if (netlink_make_veth(host, &veth) == 0)
			return 0;
		if (errno != EEXIST ||
		    netlink_get_link(host, name, &other) != 0)
			break;
	}
	return pod_fail(
	    error, "cannot make veth %s: %s", name, strerror(errno));
}

/* Ignores failures, because IPv6 may be missing or /proc/sys read-only. */
static void
write_sysctl(const char *path, const char *value)
{
	int fd = open(path, O_WRONLY | O_CLOEXEC);

	if (fd == -1)
		return;
	if (write(fd, value, strlen(value)) == -1)
		errno = 0;
	close(fd);
}

/* Changes a setting of the pod's interface. "family" is "ipv4" or "ipv6". */
static void
set_pod_sysctl(const struct pod *pod, const char *family, const char *setting,
    const char *value)
{
	char path[128];
	int host_ns;

	snprintf(path, sizeof(path), "/proc/sys/net/%s/conf/%s/%s", family,
	    pod->ifname, setting);
	if ((host_ns = netlink_enter(pod->ns)) == -1)
		return;
	write_sysctl(path, value);
	netlink_leave(host_ns);
}

static void
choose_mac(const struct pod *pod, uint8_t mac[6])
{
	bool first_is_ipv4 =
	    pod->naddresses > 0 && pod->addresses[0].family == AF_INET;

	if (pod->derive_mac && first_is_ipv4) {
		peer_id_put(pod_derived_mac(&pod->addresses[0]), mac);
		return;
	}
	arc4random_buf(mac, 6);
	mac[0] = (mac[0] & 0xfc) | 0x02; /* unicast, local */
}

/*
 * Fills in the port label. If no MAC address is given, chooses one here instead
 * of reading it from the new interface, because a running pod could change it
 * before we read it.
 */
static void
fill_label(const struct pod *pod, struct port_label *label)
{
	*label = (struct port_label){.has_mac = true,
	    .naddresses = pod->naddresses,
	    .exempt = pod->exempt};
	memcpy(label->mac, pod->mac, sizeof(label->mac));
	if (!pod->has_mac)
		choose_mac(pod, label->mac);
	memcpy(label->addresses, pod->addresses, sizeof(label->addresses));
	memcpy(label->namespace, pod->namespace, sizeof(label->namespace));
	memcpy(label->name, pod->name, sizeof(label->name));
}

static int
write_label(struct netlink *host, int port, const struct port_label *label,
    unsigned parts, char *error)
{
	if (port_write(host, port, label, parts) == 0)
		return 0;
	return pod_fail(error,
	    "cannot note the pod's addresses at its port: %s", strerror(errno));
}

/*
 * Has the guard apply the port's label. On success, sets *guarded, unless that
 * pointer is NULL, to whether the port is guarded now.
 */
static int
ask_guard(const struct pod *pod, int port, bool *guarded, char *error)
{
	int answer = 0;

	if (pod->guard != NULL)
		answer = pod->guard(pod->daemon, port, error, POD_ERROR_MAX);
	if (answer == -1) {
		errno = EAGAIN;
		return -1;
	}
	if (guarded != NULL)
		*guarded = answer != 0;
	return 0;
}

/* Writes parts of the port label, and has the guard apply them. */
static int
update_label(struct netlink *host, const struct pod *pod, int port,
    const struct port_label *label, unsigned parts, char *error)
{
	if (write_label(host, port, label, parts, error) == -1)
		return -1;
	return ask_guard(pod, port, NULL, error);
}

/* A pod's router advertisements must not change the host's routes. */
static void
ignore_router_advertisements(const struct netlink_link *port)
{
	char path[128];

	snprintf(path, sizeof(path), "/proc/sys/net/ipv6/conf/%s/accept_ra",
	    port->name);
	write_sysctl(path, "0");
}

/* Connects the port to the bridge, and sets its alias and hairpin mode. */
static int
join_bridge(struct netlink *host, const struct pod *pod,
    const struct pod_links *links, char *error)
{
	const struct netlink_link *port = &links->port;
	char alias[NETLINK_ALIAS_MAX];

	alias_of(pod->id, alias);
	if (netlink_set_port(host, port->index, links->bridge.index, alias) ==
	    -1) {
		if (errno == EXFULL)
			return pod_fail(error,
			    "bridge %s has %d ports, and the kernel allows no more; remove pods from this host",
			    pod->bridge, POD_PORTS_MAX);
		return pod_fail(error, "cannot make %s a port of %s: %s",
		    port->name, pod->bridge, strerror(errno));
	}
	if (netlink_set_hairpin(host, port->index, pod->hairpin) == -1)
		return pod_fail(error, "cannot set the hairpin mode of %s: %s",
		    port->name, strerror(errno));
	return 0;
}

static void
set_inside_sysctls(const struct pod *pod, bool guarded)
{
	/*
	 * All networks share one Ethernet segment, so by default each interface
	 * of a pod would answer ARP for the addresses of the others.
	 */
	set_pod_sysctl(pod, "ipv4", "arp_ignore", "1");
	/* An unguarded pod could advertise itself as a router. */
	if (guarded || pod->has_ip6map)
		set_pod_sysctl(pod, "ipv6", "accept_ra", "0");
	/*
	 * The guard allows only the EUI-64 link-local address. That one is
	 * unique, so skip duplicate address detection, which would be flooded
	 * through the mesh.
	 */
	if (guarded) {
		set_pod_sysctl(pod, "ipv6", "addr_gen_mode", "0");
		set_pod_sysctl(pod, "ipv6", "dad_transmits", "0");
	}
}

/* Makes the veth pair, and connects the host's end to the bridge. */
static int
make_port(struct netlink *host, const struct pod *pod, struct pod_links *links,
    char *error)
{
	const struct netlink_link *port = &links->port;
	struct port_label label;
	bool guarded;

	fill_label(pod, &label);
	if (make_pair(host, pod, label.mac, error) == -1)
		return -1;
	if (pod_find_port(host, pod->id, &links->port) == -1)
		return pod_fail(
		    error, "the new veth was removed by another program");
	ignore_router_advertisements(port);
	if (write_label(host, port->index, &label, ALL_LABEL_PARTS, error) ==
		-1 ||
	    join_bridge(host, pod, links, error) == -1 ||
	    ask_guard(pod, port->index, &guarded, error) == -1)
		return -1;
	set_inside_sysctls(pod, guarded);
	if (netlink_set_up(host, port->index) == -1)
		return pod_fail(
		    error, "cannot set %s up: %s", port->name, strerror(errno));
	return 0;
}

/* Sets the pod's end up, and gives it its addresses and routes. */
static int
configure_inside(struct netlink *inside, const struct pod *pod,
    struct pod_links *links, char *error)
{
	char text[IPNET_STRLEN];

	if (netlink_get_link(inside, pod->ifname, &links->inside) == -1 ||
	    netlink_set_up(inside, links->inside.index) == -1)
		return pod_fail(error, "cannot set %s of the pod up: %s",
		    pod->ifname, strerror(errno));
	for (size_t i = 0; i < pod->naddresses; i++) {
		/* Docker disables IPv6 in containers without a network. */
		if (pod->addresses[i].family == AF_INET6)
			set_pod_sysctl(pod, "ipv6", "disable_ipv6", "0");
		if (netlink_add_address(
			inside, links->inside.index, &pod->addresses[i]) == -1)
			return pod_fail(error,
			    "cannot give %s of the pod the address %s: %s",
			    pod->ifname, ipnet_format(&pod->addresses[i], text),
			    strerror(errno));
	}
	for (size_t i = 0; i < pod->nroutes; i++) {
		struct netlink_route route = pod->routes[i];

		route.index = links->inside.index;
		if (netlink_add_route(inside, &route) == -1)
			return pod_fail(error, "cannot add the route to %s: %s",
			    ipnet_format(&route.dst, text), strerror(errno));
	}
	return 0;
}

/*
 * Waits until the bridge forwards packets from the pod's port. That begins a
 * moment after both ends of the veth are up; until then, the kernel drops what
 * the pod sends.
 */
static void
wait_forwarding(struct netlink *host, struct netlink_link *port)
{
	const struct timespec pause = {.tv_nsec = 1000000};

	for (unsigned ms = 0; !port->forwards && ms < FORWARDS_MS; ms++) {
		nanosleep(&pause, NULL);
		if (netlink_get_link_by_index(
			host, NETLINK_NSID_NONE, port->index, port) == -1)
			return;
	}
}

int
pod_configure(
    const struct pod *pod, struct pod_links *links, char error[POD_ERROR_MAX])
{
	struct netlink *host = netlink_open(-1);
	struct netlink *inside = netlink_open(pod->ns);
	struct port_label label;
	int result = -1;

	fill_label(pod, &label);
	conntrack_forget(pod->addresses, pod->naddresses);
	if (host == NULL || inside == NULL)
		pod_fail(
		    error, "cannot open a netlink socket: %s", strerror(errno));
	else if (update_label(host, pod, links->port.index, &label,
		     PORT_ADDRESSES, error) == 0)
		result = configure_inside(inside, pod, links, error);
	if (result == 0)
		announce_addresses(inside, pod->ns, &links->inside,
		    pod->addresses, pod->naddresses);
	netlink_close(host);
	netlink_close(inside);
	return result;
}

static int
attach(struct netlink *host, struct netlink *inside, const struct pod *pod,
    struct pod_links *links, char *error)
{
	if (netlink_get_link(host, pod->bridge, &links->bridge) == -1)
		return pod_fail(error, "cannot find the bridge %s: %s",
		    pod->bridge, strerror(errno));
	if (remove_ports(host, pod->id, has_link(inside, pod->ifname), error) ==
	    -1)
		return -1;
	if (has_link(inside, pod->ifname)) {
		errno = EEXIST;
		return pod_fail(
		    error, "the pod already has an interface %s", pod->ifname);
	}
	/*
	 * A previous pod with these addresses may have vanished without DEL and
	 * left conntrack entries. Delete them before make_port(), because its
	 * nftables changes would delay this call.
	 */
	conntrack_forget(pod->addresses, pod->naddresses);
	if (make_port(host, pod, links, error) == -1 ||
	    configure_inside(inside, pod, links, error) == -1)
		return -1;
	wait_forwarding(host, &links->port);
	announce_addresses(
	    inside, pod->ns, &links->inside, pod->addresses, pod->naddresses);
	return 0;
}

int
pod_attach(
    const struct pod *pod, struct pod_links *links, char error[POD_ERROR_MAX])
{
	struct netlink *host = netlink_open(-1);
	struct netlink *inside = netlink_open(pod->ns);
	int result, code;
	char ignored[POD_ERROR_MAX];

	if (host == NULL || inside == NULL)
		result = pod_fail(
		    error, "cannot open a netlink socket: %s", strerror(errno));
	else
		result = attach(host, inside, pod, links, error);
	code = errno;
	if (result == -1 && host != NULL)
		remove_ports(host, pod->id, false, ignored);
	netlink_close(host);
	netlink_close(inside);
	errno = code;
	return result;
}

int
pod_update_label_mac(const struct pod *pod, const struct pod_links *links,
    bool *guarded, char error[POD_ERROR_MAX])
{
	struct netlink *host = netlink_open(-1);
	int port = links->port.index, result = 0;
	struct port_label label;

	if (host != NULL && port_read(host, port, &label) == 0 &&
	    label.has_mac && pod->has_mac) {
		memcpy(label.mac, pod->mac, sizeof(label.mac));
		result = write_label(host, port, &label, PORT_MAC, error);
	}
	netlink_close(host);
	if (result == -1)
		return -1;
	return ask_guard(pod, port, guarded, error);
}

int
pod_adopt(const struct pod *pod, char error[POD_ERROR_MAX])
{
	struct netlink *host = netlink_open(-1);
	struct netlink *inside = netlink_open(pod->ns);
	struct netlink_link link, port;
	char alias[NETLINK_ALIAS_MAX];
	int result = 0;

	if (host == NULL || inside == NULL)
		result = pod_fail(
		    error, "cannot open a netlink socket: %s", strerror(errno));
	else if (netlink_get_link(inside, pod->ifname, &link) == 0 &&
	    is_weave_net_link(host, pod->ns, &link, &port)) {
		alias_of(pod->id, alias);
		result = 1;
		if (netlink_set_port(host, port.index, port.master, alias) ==
		    -1)
			result =
			    pod_fail(error, "cannot set the alias of %s: %s",
				port.name, strerror(errno));
	}
	netlink_close(host);
	netlink_close(inside);
	return result;
}

/*
 * Adds an address to the port label, or removes it, and restores the label if
 * that or the guard fails. The label of a pod that Weave Net attached
 * has no MAC address ("has_mac") and no addresses. It stays empty until the
 * guard records all of the pod's addresses.
 */
static int
change_label(struct netlink *host, const struct pod *pod,
    const struct ipnet *address, bool add, char *error)
{
	const unsigned parts = PORT_ADDRESSES | PORT_EXEMPT;
	struct port_label old, new;
	struct netlink_link port;

	if (pod_find_port(host, pod->id, &port) == -1 ||
	    port_read(host, port.index, &old) == -1)
		return pod_fail(error, "the host's end of the veth is missing");
	new = old;
	new.exempt |= pod->exempt;
	new.naddresses = 0;
	for (size_t i = 0; i < old.naddresses; i++)
		if (!ipnet_equal_address(&old.addresses[i], address))
			new.addresses[new.naddresses++] = old.addresses[i];
	if (add && old.has_mac) {
		if (new.naddresses < PORT_LABEL_ADDRS_MAX)
			new.addresses[new.naddresses++] = *address;
		else if (pod->guard != NULL && !new.exempt) {
			errno = E2BIG;
			return pod_fail(error,
			    "a guarded pod can have only %d addresses",
			    PORT_LABEL_ADDRS_MAX);
		}
	}
	if (update_label(host, pod, port.index, &new, parts, error) == 0)
		return 0;
	port_write(host, port.index, &old, parts);
	errno = EAGAIN;
	return -1;
}

static int
add_address(struct netlink *inside, const struct pod *pod,
    const struct netlink_link *link, const struct ipnet *address, char *error)
{
	char text[IPNET_STRLEN];

	if (netlink_add_address(inside, link->index, address) == -1)
		return pod_fail(error, "cannot give %s the address %s: %s",
		    pod->ifname, ipnet_format(address, text), strerror(errno));
	announce_addresses(inside, pod->ns, link, address, 1);
	return 0;
}

static int
remove_address(struct netlink *inside, const struct pod *pod,
    const struct netlink_link *link, const struct ipnet *address, char *error)
{
	char text[IPNET_STRLEN];

	if (netlink_delete_address(inside, link->index, address) == -1 &&
	    errno != EADDRNOTAVAIL)
		return pod_fail(error, "cannot remove %s from %s: %s",
		    ipnet_format(address, text), pod->ifname, strerror(errno));
	conntrack_forget(address, 1);
	return 0;
}

int
pod_change_address(const struct pod *pod, const struct ipnet *address, bool add,
    char error[POD_ERROR_MAX])
{
	struct netlink *host = netlink_open(-1);
	struct netlink *inside = netlink_open(pod->ns);
	struct netlink_link link;
	int result;

	/*
	 * Otherwise, removing the first address of a subnet would remove all
	 * later ones, too.
	 */
	if (!add)
		set_pod_sysctl(pod, "ipv4", "promote_secondaries", "1");
	if (host == NULL || inside == NULL)
		result = pod_fail(
		    error, "cannot open a netlink socket: %s", strerror(errno));
	else if (netlink_get_link(inside, pod->ifname, &link) == -1)
		result =
		    pod_fail(error, "the pod has no interface %s", pod->ifname);
	else if (change_label(host, pod, address, add, error) == -1)
		result = -1;
	else if (add)
		result = add_address(inside, pod, &link, address, error);
	else
		result = remove_address(inside, pod, &link, address, error);
	netlink_close(host);
	netlink_close(inside);
	return result;
}
