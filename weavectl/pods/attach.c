/*
 * "weavectl pod attach" and "pod detach" connect a network namespace to the
 * bridge, and disconnect it. weavectl creates the veth pair itself, as root,
 * and asks the daemon only for addresses. The namespace's id in IPAM is made of
 * its inode number and the boot id.
 *
 * Attaching has these steps. If one of the last two fails, the new addresses
 * are released again.
 *
 *   begin_attachment()      releases the addresses of dead namespaces
 *   release_inherited()     releases those of an earlier namespace with this id
 *   adopt()                 takes over an interface that Weave Net has made
 *   choose_addresses()      gets the new addresses
 *   configure_interface()   puts them on the interface
 *
 * Lists of addresses hold the IPv4 form, as IPAM does, even if the interface
 * has the mapped IPv6 address. expand() converts a list for the interface.
 */
#include <sys/file.h>
#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/array.h"
#include "common/client/ctlip.h"
#include "common/net/acd.h"
#include "common/podid.h"
#include "weavectl/client/docker_networks.h"
#include "weavectl/pods/names.h"
#include "weavectl/pods/pods.h"
#include "weavectl/pods/reach.h"

#define BOOT_LEN 8 /* how many characters of the kernel's boot id are used */
#define LOCK_PAUSE 50000 /* time between two tries to lock a namespace, us */
/* number of tries to lock a pod's namespace; together they take 30 s */
#define LOCK_TRIES 600
/*
 * number of tries if weavectl can continue without the lock; together they take
 * 5 s
 */
#define LOCK_TRIES_OPTIONAL 100

/* The route that sends IPv4 multicast through the pod's interface. */
#define MULTICAST_NET UINT32_C(0xe0000000) /* 224.0.0.0 */
#define MULTICAST_LEN 4
#define SUBNET_PREFIX "net:"
#define ADDRESS_PREFIX "ip:"

/* A request to attach or detach a network namespace. */
struct request {
	struct ctlclient *client;
	struct ctlip_status status;
	char id[CTL_IP_ID_MAX];
	struct pod pod;
	struct pods_change *change;
};

/* The addresses that one argument asks for. */
struct wanted {
	bool any_in_subnet; /* "address" is a subnet, not the address itself */
	struct ipnet address; /* a "len" of 0 means the default subnet */
};

/*
 * The addresses of one id: those that IPAM has assigned (collect_assigned()),
 * or those on the pod's interface (collect_configured()).
 */
struct owned {
	const char *id;
	const struct ip6map *ip6map;
	struct ipnet list[POD_ADDRESSES_MAX];
	size_t n;
};

/*
 * Ids of network namespaces that have addresses. If a namespace still has an
 * interface on the bridge, its id is replaced by "", so that only the ids of
 * namespaces that are gone remain.
 */
struct gone {
	char (*ids)[CTL_IP_ID_MAX];
	size_t n;
};

static bool is_in(const struct ipnet *, size_t, const struct ipnet *);
static void collect_configured(void *, const struct pod_row *);

/* Writes "@" and the beginning of the kernel's boot id. */
static void
boot_suffix(char suffix[BOOT_LEN + 2])
{
	int fd = open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC);

	memset(suffix, 0, BOOT_LEN + 2);
	suffix[0] = '@';
	if (fd == -1 || read(fd, suffix + 1, BOOT_LEN) != BOOT_LEN)
		suffix[1] = '\0';
	if (fd != -1)
		close(fd);
}

/*
 * As in the script of Weave Net, a pod can reach itself through a service
 * unless HAIRPIN_MODE turns this off.
 */
static bool
wants_hairpin(void)
{
	const char *mode = getenv("HAIRPIN_MODE");

	return mode == NULL ||
	    (strcmp(mode, "false") != 0 && strcmp(mode, "0") != 0 &&
		strcmp(mode, "no") != 0);
}

/*
 * Like pod_open_ns(), but a name that ip(8) does not know may also be that of a
 * container.
 */
static int
open_namespace(const char *text, char *error)
{
	const bool is_pid = strspn(text, "0123456789") == strlen(text);
	const int ns = pod_open_ns(text, error);
	char number[24];
	long pid;

	if (ns != -1 || is_pid)
		return ns;
	if ((pid = docker_container_pid(text)) <= 0)
		return -1;
	snprintf(number, sizeof(number), "%ld", pid);
	return pod_open_ns(number, error);
}

/*
 * Opens the namespace, which the caller closes, and fills in the request with
 * the daemon's status, the id and the pod's settings. A namespace has no name,
 * only a number that is unique while it exists. The id also names the boot,
 * because the numbers repeat after a reboot.
 */
static int
open_request(struct request *request, char *const *arguments, char *error)
{
	char boot[BOOT_LEN + 2];
	const char *name;
	struct pod *pod = &request->pod;
	struct stat st;

	/* NETNS is the last argument. */
	while (arguments[1] != NULL)
		arguments++;
	if (pods_check_root(error) == -1 ||
	    ctlip_status(request->client, &request->status, error) == -1)
		return -1;
	if ((pod->ns = open_namespace(arguments[0], error)) == -1)
		return -1;
	if (pod_is_own_ns(pod->ns) || fstat(pod->ns, &st) == -1) {
		close(pod->ns);
		return ctlclient_fail(
		    error, "%.256s is the namespace of the host", arguments[0]);
	}
	boot_suffix(boot);
	snprintf(request->id, sizeof(request->id), "%s%llu%s", PODID_NETNS,
	    (unsigned long long)st.st_ino, boot);
	pod->id = request->id;
	pod->bridge = request->status.status.bridge;
	pod->ifname = PODS_IFNAME;
	pod->mtu = pod_choose_mtu(pod->bridge, request->status.status.mtu);
	pod->hairpin = wants_hairpin();
	pod->has_ip6map = request->status.ip6map.prefix.family != 0;
	name = arguments[0];
	if (strncmp(name, PODS_NETNS_DIR, strlen(PODS_NETNS_DIR)) == 0)
		name += strlen(PODS_NETNS_DIR);
	strlcpy(pod->name, name, sizeof(pod->name));
	pod->guard = request->status.guard ? ctlip_guard : NULL;
	pod->daemon = request->client;
	return 0;
}

/* Parses "ADDRESS/LENGTH". Converts a mapped IPv6 address to its IPv4 form. */
static bool
parse_as_ipv4(
    const struct request *request, const char *text, struct ipnet *net)
{
	if (!ipnet_parse(text, net))
		return false;
	if (net->family != AF_INET && !ip6_unmap(&request->status.ip6map, net))
		return false;
	return net->len != 0;
}

/* Parses "[ip:]ADDRESS/LENGTH", "net:SUBNET" or "net:default". */
static int
parse_wanted(const struct request *request, const char *text,
    struct wanted *wanted, char *error)
{
	const char *rest = text;

	memset(wanted, 0, sizeof(*wanted));
	if (strcmp(text, "net:default") == 0) {
		wanted->any_in_subnet = true;
		return 0;
	}
	if (strncmp(text, SUBNET_PREFIX, strlen(SUBNET_PREFIX)) == 0) {
		wanted->any_in_subnet = true;
		rest += strlen(SUBNET_PREFIX);
	} else if (strncmp(text, ADDRESS_PREFIX, strlen(ADDRESS_PREFIX)) == 0)
		rest += strlen(ADDRESS_PREFIX);
	if (ipnet_parse_address(rest, &wanted->address) &&
	    wanted->address.family == AF_INET)
		return ctlclient_fail(error,
		    "%.64s needs a prefix length, as in %.64s/12", text, text);
	if (!parse_as_ipv4(request, rest, &wanted->address) ||
	    (wanted->any_in_subnet && ipnet_has_host_bits(&wanted->address)))
		return ctlclient_fail(error,
		    "%.64s is not an address; use 10.32.0.1/12, "
		    "net:10.32.0.0/12 or net:default",
		    text);
	return 0;
}

static void
collect_assigned(void *arg, const struct ctl_address *row)
{
	struct owned *owned = arg;

	if (strcmp(row->id, owned->id) == 0 && owned->n < POD_ADDRESSES_MAX)
		owned->list[owned->n++] = ipnet_from_ipv4(row->addr, row->len);
}

/*
 * Stores the id of each network namespace once. Rows with the same id follow
 * each other, so it is enough to compare with the id stored last.
 */
static void
collect_namespace(void *arg, const struct ctl_address *row)
{
	struct gone *gone = arg;

	if (strncmp(row->id, PODID_NETNS, strlen(PODID_NETNS)) != 0)
		return;
	if (gone->n > 0 && strcmp(gone->ids[gone->n - 1], row->id) == 0)
		return;
	if (ARRAY_APPEND(gone->ids, gone->n, SIZE_MAX) != NULL)
		strlcpy(gone->ids[gone->n - 1], row->id, sizeof(*gone->ids));
}

static void
strike_attached(void *arg, const struct pod_row *row)
{
	struct gone *gone = arg;

	for (size_t i = 0; i < gone->n; i++)
		if (strcmp(gone->ids[i], row->id) == 0)
			gone->ids[i][0] = '\0';
}

/*
 * Releases the addresses of containers that ended without being detached, for
 * example in a crash or a reboot. Such containers still have addresses, but no
 * interface on the bridge. If the release fails, the next attachment tries
 * again.
 */
static void
release_gone_namespaces(struct request *request)
{
	char ignored[CTLCLIENT_ERROR_MAX];
	struct gone gone = {0};

	if (ctlip_list(request->client, collect_namespace, &gone, ignored) ==
		0 &&
	    pod_list(NULL, strike_attached, &gone, ignored) == 0)
		for (size_t i = 0; i < gone.n; i++)
			if (gone.ids[i][0] != '\0')
				ctlip_release(
				    request->client, gone.ids[i], 0, ignored);
	free(gone.ids);
}

/*
 * Locks a namespace. Gives up after some tries, because other programs can lock
 * it too, and keep the lock.
 */
static int
lock_namespace(int ns, int how, int max_tries, char *error)
{
	for (int tries = 0; flock(ns, how | LOCK_NB) == -1; tries++) {
		if (errno != EWOULDBLOCK || tries == max_tries)
			return ctlclient_fail(error,
			    "another program has locked the namespace: %s",
			    strerror(errno));
		usleep(LOCK_PAUSE);
	}
	return 0;
}

/*
 * Releases the addresses of containers that are gone, but not while another
 * attachment is running: its container may have an address but no interface
 * yet, and so would look gone. Then takes a shared lock on the host's
 * namespace, which shows others that this attachment is running. Returns the
 * lock's descriptor. If another program keeps the namespace locked, continues
 * without the lock: any user can lock the namespace, and could otherwise
 * prevent attachments.
 */
static int
begin_attachment(struct request *request)
{
	int host_lock = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
	char ignored[CTLCLIENT_ERROR_MAX];

	if (host_lock == -1)
		return -1;
	if (flock(host_lock, LOCK_EX | LOCK_NB) == 0)
		release_gone_namespaces(request);
	lock_namespace(host_lock, LOCK_SH, LOCK_TRIES_OPTIONAL, ignored);
	return host_lock;
}

/*
 * A pod's ID in IPAM contains the inode number of its namespace. The kernel
 * reuses these numbers, so an earlier pod may have had the same ID. If the new
 * pod has no interface yet, all addresses under its ID are left from that
 * earlier pod. Releases these addresses.
 */
static int
release_inherited(struct request *request, char *error)
{
	struct owned owned = {.id = request->id};

	if (pod_attached(request->id, request->pod.ns, request->pod.ifname))
		return 0;
	if (ctlip_list(request->client, collect_assigned, &owned, error) == -1)
		return -1;
	return owned.n == 0
	    ? 0
	    : ctlip_release(request->client, request->id, 0, error);
}

/* Lists the addresses on the pod's interface, if it has one. */
static int
list_inside(struct request *request, struct owned *inside, char *error)
{
	*inside = (struct owned){
	    .id = request->id, .ip6map = &request->status.ip6map};
	return pod_list(NULL, collect_configured, inside, error);
}

/*
 * If Weave Net attached this namespace, makes the attachment one of ours, so
 * that it can be changed. IPAM has listed its addresses under the name of its
 * port on the bridge, and now lists them under its id.
 */
static int
adopt(struct request *request, char *error)
{
	struct owned inside;
	char ignored[CTLCLIENT_ERROR_MAX];
	int result;

	if ((result = pod_adopt(&request->pod, error)) <= 0)
		return result;
	if (list_inside(request, &inside, error) == -1)
		return -1;
	for (size_t i = 0; i < inside.n && request->status.has_ipam; i++)
		if (inside.list[i].family == AF_INET)
			ctlip_claim(request->client, request->id,
			    CTL_IP_PORT_YES, &inside.list[i], true, ignored);
	return 0;
}

/*
 * Has IPAM allocate or claim the address. Without IPAM, accepts a fixed
 * address.
 */
static int
assign(struct request *request, const struct wanted *wanted,
    struct ipnet *address, char *error)
{
	struct subnet subnet = {0};

	if (wanted->any_in_subnet) {
		if (!request->status.has_ipam)
			return ctlclient_fail_reason(error, REASON(IPAM_OFF));
		subnet.len = wanted->address.len;
		if (subnet.len != 0)
			subnet.addr = ipnet_ipv4(&wanted->address);
		return ctlip_allocate(request->client, request->id,
		    CTL_IP_PORT_YES, subnet, address, error);
	}
	*address = wanted->address;
	if (!request->status.has_ipam)
		return 0;
	return ctlip_claim(request->client, request->id, CTL_IP_PORT_YES,
	    address, false, error);
}

/*
 * Fails if another device already uses the address. IPAM cannot detect that for
 * addresses outside its range, or for hosts that run without IPAM.
 */
static int
check_unused(struct request *request, const struct ipnet *address, char *error)
{
	struct owned inside;

	if (list_inside(request, &inside, error) == -1)
		return -1;
	if (address->family != AF_INET || is_in(inside.list, inside.n, address))
		return 0;
	if (acd_detect_conflict(&request->status.status, ipnet_ipv4(address),
		error, CTLCLIENT_ERROR_MAX))
		return -1;
	return 0;
}

/*
 * Gets an address, and makes the daemon unblock it: network policies for the
 * pod that had this address before may still block it.
 */
static int
obtain(struct request *request, const struct wanted *wanted,
    struct ipnet *address, char *error)
{
	if (assign(request, wanted, address, error) == -1)
		return -1;
	if (!wanted->any_in_subnet &&
	    check_unused(request, address, error) == -1)
		return -1;
	if (!request->status.has_ipam)
		return 0;
	return ctlip_set_open(
	    request->client, ipnet_ipv4(address), true, error);
}

static bool
is_in(const struct ipnet *list, size_t n, const struct ipnet *address)
{
	for (size_t i = 0; i < n; i++)
		if (ipnet_equal_address(&list[i], address))
			return true;
	return false;
}

/*
 * Gets all addresses for which the arguments ask, or one in the default subnet
 * if they ask for none. If this fails, "list" has the addresses that
 * release_new() must release. That includes one that was assigned but could not
 * be unblocked.
 */
static int
obtain_all(struct request *request, char *const *arguments, struct ipnet *list,
    size_t *n, char *error)
{
	char subnet[] = "net:default",
	     *default_args[] = {subnet, arguments[0], NULL};
	struct wanted wanted;
	int result = 0;

	*n = 0;
	/* The last argument is NETNS, and asks for no address. */
	if (arguments[1] == NULL)
		arguments = default_args;
	for (; result == 0 && arguments[1] != NULL; arguments++) {
		struct ipnet address = {0};

		if (*n == POD_ADDRESSES_MAX)
			return ctlclient_fail(error, "too many addresses");
		if (parse_wanted(request, arguments[0], &wanted, error) == -1)
			return -1;
		result = obtain(request, &wanted, &address, error);
		if (address.family != 0 && !is_in(list, *n, &address))
			list[(*n)++] = address;
	}
	return result;
}

/*
 * Writes the addresses of "list" as they are configured on the interface: as
 * IPv4, as mapped IPv6 addresses, or both. Returns their number.
 */
static size_t
expand(const struct request *request, const struct ipnet *list, size_t n,
    struct ipnet out[2 * POD_ADDRESSES_MAX])
{
	size_t count = 0;

	for (size_t i = 0; i < n; i++)
		if (list[i].family == AF_INET)
			count += ip6map_expand(&request->status.ip6map,
			    ipnet_ipv4(&list[i]), list[i].len, out + count);
		else
			out[count++] = list[i];
	return count;
}

/*
 * Adds an IPv4 address and the IPv6 address that embeds it to the pod's
 * interface, or removes both.
 */
static int
change_address(struct request *request, const struct ipnet *address, bool adds,
    char *error)
{
	struct ipnet all[2 * POD_ADDRESSES_MAX];
	size_t n = expand(request, address, 1, all);

	for (size_t i = 0; i < n; i++)
		if (pod_change_address(&request->pod, &all[i], adds, error) ==
		    -1)
			return -1;
	return 0;
}

/*
 * Do not derive the MAC address if another pod already has it: a pod keeps its
 * MAC address after it releases the IPv4 address from which that was derived.
 */
static void
avoid_duplicate_mac(void *arg, const struct pod_row *row)
{
	struct pod *pod = arg;

	if (peer_id_get(row->inside.mac) == pod_derived_mac(pod->addresses) &&
	    strcmp(row->id, pod->id) != 0)
		pod->derive_mac = false;
}

static int
add_addresses(
    struct request *request, const struct ipnet *list, size_t n, char *error)
{
	for (size_t i = 0; i < n; i++)
		if (change_address(request, &list[i], true, error) == -1)
			return -1;
	return 0;
}

/* Sets the pod's addresses to those that IPAM has for it, plus "list". */
static int
set_pod_addresses(
    struct request *request, const struct ipnet *list, size_t n, char *error)
{
	struct pod *pod = &request->pod;
	struct owned owned = {.id = request->id};
	struct ipnet all[2 * POD_ADDRESSES_MAX] = {{0}};

	if (request->status.has_ipam &&
	    ctlip_list(request->client, collect_assigned, &owned, error) == -1)
		return -1;
	for (size_t i = 0; i < n; i++)
		if (owned.n < POD_ADDRESSES_MAX &&
		    !is_in(owned.list, owned.n, &list[i]))
			owned.list[owned.n++] = list[i];
	pod->naddresses = expand(request, owned.list, owned.n, all);
	if (pod->naddresses > POD_ADDRESSES_MAX)
		return ctlclient_fail(error, "too many addresses");
	memcpy(pod->addresses, all, sizeof(pod->addresses));
	return 0;
}

static int
create_interface(struct request *request, char *error)
{
	struct pod *pod = &request->pod;
	struct pod_links links;
	int result;

	pod->routes[0] = (struct netlink_route){
	    .dst = ipnet_from_ipv4(MULTICAST_NET, MULTICAST_LEN), .scope = -1};
	/* An IPv6-only pod does not get this IPv4 route. */
	pod->nroutes = request->status.ip6map.only ? 0 : 1;
	pod->derive_mac = request->status.has_ranges;
	if (pod->derive_mac)
		pod_list(NULL, avoid_duplicate_mac, pod, error);
	result = pod_attach(pod, &links, error);
	/*
	 * Report the outcome, unless the name was taken or the guard refused.
	 */
	if (result == 0 || (errno != EEXIST && errno != EAGAIN))
		ctlip_report_attach(request->client, &request->status,
		    result == 0 ? NULL : error);
	return result;
}

/*
 * Adds the addresses to the pod's interface. If the pod has no interface yet,
 * or if an address cannot be added, creates a new interface, which also gets
 * all other addresses that IPAM has assigned to this network namespace.
 */
static int
configure_interface(
    struct request *request, const struct ipnet *list, size_t n, char *error)
{
	if (pod_attached(request->id, request->pod.ns, request->pod.ifname)) {
		if (add_addresses(request, list, n, error) == 0)
			return 0;
		/* If the guard refused, a new interface would fail too. */
		if (errno == E2BIG || errno == EAGAIN)
			return -1;
	}
	if (set_pod_addresses(request, list, n, error) == -1)
		return -1;
	return create_interface(request, error);
}

/* Releases the addresses in "list" that the namespace did not have before. */
static void
release_new(struct request *request, const struct owned *before,
    const struct ipnet *list, size_t n)
{
	char ignored[CTLCLIENT_ERROR_MAX];

	for (size_t i = 0; i < n && request->status.has_ipam; i++)
		if (!is_in(before->list, before->n, &list[i]))
			ctlip_release(request->client, request->id,
			    ipnet_ipv4(&list[i]), ignored);
}

/* Tells the caller which addresses were added or removed. */
static void
report_change(const struct request *request, const struct ipnet *list, size_t n)
{
	struct pods_change *change = request->change;

	strlcpy(change->id, request->id, sizeof(change->id));
	change->naddresses = expand(request, list, n, change->addresses);
}

/* Registers the pod's name in the DNS, for each of its IPv4 addresses. */
static int
add_name(struct request *request, struct ctl_name *name,
    const struct ipnet *list, size_t n, char *error)
{
	strlcpy(name->id, request->id, sizeof(name->id));
	name->primary = 1;
	for (size_t i = 0; i < n; i++) {
		if (list[i].family != AF_INET)
			continue;
		name->addr = ipnet_ipv4(&list[i]);
		if (names_query(
			request->client, CTL_NAME_ADD, name, NULL, error) == -1)
			return -1;
	}
	return 0;
}

/*
 * IPAM answers with the length of the default subnet. Another length than the
 * pod's own would cost the pod its interface, with all routes.
 */
static void
keep_length(const struct owned *inside, struct ipnet *address)
{
	for (size_t i = 0; i < inside->n; i++)
		if (ipnet_equal_address(&inside->list[i], address))
			*address = inside->list[i];
}

/* Like obtain_all(), but keeps what an attached pod has. */
static int
choose_addresses(struct request *request, char *const *arguments,
    struct ipnet *list, size_t *n, char *error)
{
	struct owned inside;

	if (arguments[1] != NULL ||
	    !pod_attached(request->id, request->pod.ns, request->pod.ifname))
		return obtain_all(request, arguments, list, n, error);
	if (list_inside(request, &inside, error) == -1)
		return -1;
	/* The pod only wants its exemption. */
	if (request->pod.exempt && inside.n > 0) {
		list[(*n)++] = inside.list[0];
		return 0;
	}
	if (obtain_all(request, arguments, list, n, error) == -1)
		return -1;
	keep_length(&inside, list);
	return 0;
}

/* Does the steps at the top of this file that follow begin_attachment(). */
static int
attach_addresses(struct request *request, char *const *arguments,
    struct ipnet *list, size_t *n, char *error)
{
	const bool has_ipam = request->status.has_ipam;
	struct owned before = {.id = request->id};

	if (has_ipam && release_inherited(request, error) == -1)
		return -1;
	if (adopt(request, error) == -1)
		return -1;
	if (has_ipam &&
	    ctlip_list(request->client, collect_assigned, &before, error) == -1)
		return -1;
	if (choose_addresses(request, arguments, list, n, error) == -1 ||
	    configure_interface(request, list, *n, error) == -1) {
		release_new(request, &before, list, *n);
		return -1;
	}
	for (size_t i = 0; i < *n; i++)
		reach_warn_one_way(&request->status, list[i]);
	return 0;
}

int
pods_attach(struct ctlclient *client, char *const *arguments,
    struct pods_change *change, char error[CTLCLIENT_ERROR_MAX])
{
	struct request request = {.client = client, .change = change};
	struct ipnet list[POD_ADDRESSES_MAX] = {{0}};
	struct ctl_name name = {.pod = 1};
	int result, host_lock = -1;
	size_t n = 0;

	request.pod.exempt = change->exempt;
	if (change->name != NULL &&
	    names_prepare(client, change->name, &name, error) == -1)
		return -1;
	if (open_request(&request, arguments, error) == -1)
		return -1;
	/*
	 * Another weavectl may be attaching the same namespace right now.
	 * Without this lock, it could mistake our new addresses for those of an
	 * earlier namespace with the same number, and release them.
	 */
	if (lock_namespace(request.pod.ns, LOCK_EX, LOCK_TRIES, error) == -1) {
		close(request.pod.ns);
		return -1;
	}
	if (request.status.has_ipam)
		host_lock = begin_attachment(&request);
	result = attach_addresses(&request, arguments, list, &n, error);
	if (result == 0 && change->name != NULL)
		result = add_name(&request, &name, list, n, error);
	if (host_lock != -1)
		close(host_lock);
	close(request.pod.ns);
	if (result == 0)
		report_change(&request, list, n);
	return result;
}

/* Returns true if the address is the wanted one, or in the wanted subnet. */
static bool
is_wanted(const struct request *request, const struct wanted *wanted,
    const struct ipnet *address)
{
	struct ipnet subnet = wanted->address;

	if (!wanted->any_in_subnet)
		return ipnet_equal_address(&wanted->address, address);
	if (subnet.len == 0)
		subnet = ipnet_from_ipv4(request->status.ipam.subnet_addr,
		    request->status.ipam.subnet_len);
	return ipnet_contains(&subnet, address);
}

/* Collects the addresses that are configured on the pod's interface. */
static void
collect_configured(void *arg, const struct pod_row *row)
{
	struct owned *owned = arg;

	if (strcmp(row->id, owned->id) != 0)
		return;
	for (size_t i = 0; i < row->naddresses; i++) {
		struct ipnet address = row->addresses[i];

		ip6_unmap(owned->ip6map, &address);
		if (!is_in(owned->list, owned->n, &address) &&
		    owned->n < POD_ADDRESSES_MAX)
			owned->list[owned->n++] = address;
	}
}

/* Removes the given addresses, and the interface too if none is left. */
static int
detach_some(struct request *request, char *const *arguments, char *error)
{
	struct owned inside;
	struct ipnet removed[POD_ADDRESSES_MAX] = {{0}};
	struct wanted wanted;
	size_t n = 0;

	if (list_inside(request, &inside, error) == -1)
		return -1;
	for (; arguments[1] != NULL; arguments++) {
		if (parse_wanted(request, arguments[0], &wanted, error) == -1)
			return -1;
		for (size_t i = 0; i < inside.n; i++)
			if (is_wanted(request, &wanted, &inside.list[i]) &&
			    !is_in(removed, n, &inside.list[i]))
				removed[n++] = inside.list[i];
	}
	if (n == 0)
		return ctlclient_fail_reason(error, REASON(ADDRESS_NONE));
	if (n < inside.n) {
		for (size_t i = 0; i < n; i++)
			if (change_address(
				request, &removed[i], false, error) == -1)
				return -1;
	} else if (pod_detach(request->id, -1, NULL, error) == -1)
		return -1;
	for (size_t i = 0; i < n && request->status.has_ipam; i++)
		if (removed[i].family == AF_INET &&
		    ctlip_release(request->client, request->id,
			ipnet_ipv4(&removed[i]), error) == -1)
			return -1;
	report_change(request, removed, n);
	return 0;
}

/*
 * Removes the interface and releases all addresses. Returns 0, or -1 on
 * failure, or 1 with a message in "error" if the pod had no address.
 */
static int
detach_all(struct request *request, char *error)
{
	struct owned owned = {
	    .id = request->id, .ip6map = &request->status.ip6map};

	if (request->status.has_ipam &&
	    ctlip_list(request->client, collect_assigned, &owned, error) == -1)
		return -1;
	if (pod_list(NULL, collect_configured, &owned, error) == -1 ||
	    pod_detach(request->id, -1, NULL, error) == -1)
		return -1;
	if (request->status.has_ipam &&
	    ctlip_release(request->client, request->id, 0, error) == -1)
		return -1;
	report_change(request, owned.list, owned.n);
	if (owned.n > 0)
		return 0;
	ctlclient_fail(
	    error, "%s had no address in the mesh", request->pod.name);
	return 1;
}

int
pods_detach(struct ctlclient *client, char *const *arguments,
    struct pods_change *change, char error[CTLCLIENT_ERROR_MAX])
{
	struct request request = {.client = client, .change = change};
	char ignored[CTLCLIENT_ERROR_MAX];
	int result;

	if (open_request(&request, arguments, error) == -1)
		return -1;
	/*
	 * Another weavectl may be attaching this namespace right now. Wait for
	 * it, because its new addresses would otherwise be released here, too.
	 * Do not wait for long: a process in the namespace can also have locked
	 * it, and must not prevent the removal.
	 */
	lock_namespace(request.pod.ns, LOCK_EX, LOCK_TRIES_OPTIONAL, ignored);
	if (adopt(&request, error) == -1)
		result = -1;
	else if (arguments[1] != NULL)
		result = detach_some(&request, arguments, error);
	else
		result = detach_all(&request, error);
	close(request.pod.ns);
	return result;
}
