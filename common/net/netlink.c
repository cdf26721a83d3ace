#include <sys/socket.h>

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/if_addr.h>
#include <linux/if_bridge.h>
#include <linux/ip.h>
#include <linux/if_link.h>
#include <linux/net_namespace.h>
#include <linux/rtnetlink.h>
#include <linux/veth.h>
#include <netlink/attr.h>
#include <netlink/msg.h>
#include <netlink/netlink.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/array.h"
#include "common/net/netlink_message.h"

/* Definitions that older C library headers lack. */
#ifndef NETLINK_GET_STRICT_CHK
#define NETLINK_GET_STRICT_CHK 12 /* since Linux 4.20 */
#endif
#ifndef SOL_NETLINK
#define SOL_NETLINK 270
#endif

#define DUMP_TRIES 64 /* attempts to dump a list that keeps changing */
#define DUMP_MAX ((size_t)64 << 20) /* maximum length of a dump, bytes */
#define INCOMPLETE NLMSG_OVERRUN /* type of a request that lacks an attribute */

struct netlink {
	struct nl_sock *sock;
	struct nl_cb *cb;
	/* errno of the current request, or -1 if there is no answer yet */
	int error;
	uint32_t seq; /* sequence number of the current request */
	bool interrupted; /* entries changed during the dump */
	netlink_parse parse;
	void *arg;
};

/* Keeps a dump until it is known to be consistent. */
struct held {
	uint8_t *bytes; /* netlink messages, one after the other */
	size_t len, room;
	bool full;
};

/* Which entries of a dump are wanted, and the function to call for each. */
struct list {
	/*
	 * index of the link whose addresses are wanted; the kernel may list
	 * those of other links, too
	 */
	int index;
	union {
		void (*link)(void *, const struct netlink_link *);
		void (*address)(void *, const struct ipnet *);
		void (*route)(void *, const struct netlink_route *);
	} found;
	void *arg;
	bool sources; /* leave out addresses that are still tentative */
};

static int connect_in(struct netlink *, int, int);
static int handle_any(struct nl_msg *, void *);
static int handle_interrupted(struct nl_msg *, void *);
static int handle_valid(struct nl_msg *, void *);
static int handle_done(struct nl_msg *, void *);
static int handle_error(struct sockaddr_nl *, struct nlmsgerr *, void *);
static void hold(struct nlmsghdr *, void *);
static int request_whole(
    struct netlink *, struct nl_msg *, netlink_parse, void *, struct held *);
static void copy_string(char *, size_t, const struct nlattr *);
static void parse_linkinfo(struct nlattr *, struct netlink_link *);
static void parse_link(struct nlmsghdr *, void *);
static void parse_listed_link(struct nlmsghdr *, void *);
static int request_link(
    struct netlink *, struct nl_msg *, struct netlink_link *);
static void parse_address(struct nlmsghdr *, void *);
static void parse_route(struct nlmsghdr *, void *);
static void parse_nsid(struct nlmsghdr *, void *);
static int change_address(
    struct netlink *, int, int, int, const struct ipnet *);

int
netlink_enter(int ns)
{
	int home;

	home = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
	if (home == -1)
		return -1;
	if (setns(ns, CLONE_NEWNET) == -1) {
		int error = errno;

		close(home);
		errno = error;
		return -1;
	}
	return home;
}

void
netlink_leave(int home)
{
	int error = errno;

	/*
	 * End the process if this thread cannot return to its own network
	 * namespace. Otherwise it would change links in the wrong one.
	 */
	if (setns(home, CLONE_NEWNET) == -1)
		abort();
	close(home);
	errno = error;
}

/*
 * Enters the namespace to make the socket, because the kernel binds each socket
 * to the namespace in which it was made.
 */
int
netlink_socket(int ns, int domain, int type, int protocol)
{
	int home, fd;

	if (ns == -1)
		return socket(domain, type | SOCK_CLOEXEC, protocol);
	if ((home = netlink_enter(ns)) == -1)
		return -1;
	fd = socket(domain, type | SOCK_CLOEXEC, protocol);
	netlink_leave(home);
	return fd;
}

/* Returns 0 or an errno. */
static int
connect_in(struct netlink *netlink, int ns, int protocol)
{
	const struct sockaddr_nl any = {.nl_family = AF_NETLINK};
	int fd;

	if ((fd = netlink_socket(ns, AF_NETLINK, SOCK_RAW, protocol)) == -1)
		return errno;
	if (bind(fd, (const struct sockaddr *)&any, sizeof(any)) == -1) {
		int error = errno;

		close(fd);
		return error;
	}
	/* nl_socket_set_fd() takes over the descriptor only on success. */
	if ((netlink->sock = nl_socket_alloc()) == NULL ||
	    nl_socket_set_fd(netlink->sock, protocol, fd) != 0) {
		close(fd);
		return ENOMEM;
	}
	netlink->cb = nl_cb_alloc(NL_CB_DEFAULT);
	return netlink->cb == NULL ? ENOMEM : 0;
}

struct netlink *
netlink_open(int ns)
{
	return netlink_open_protocol(ns, NETLINK_ROUTE);
}

struct netlink *
netlink_open_protocol(int ns, int protocol)
{
	struct netlink *netlink = calloc(1, sizeof(*netlink));
	int error, on = 1;

	if (netlink == NULL)
		return NULL;
	if ((error = connect_in(netlink, ns, protocol)) != 0) {
		netlink_close(netlink);
		errno = error;
		return NULL;
	}
	/*
	 * Without this option, the kernel ignores which namespace a dump
	 * request names, and silently lists what is in the socket's own
	 * namespace.
	 */
	setsockopt(nl_socket_get_fd(netlink->sock), SOL_NETLINK,
	    NETLINK_GET_STRICT_CHK, &on, sizeof(on));
	/* A refused request must not come back, because it may contain keys. */
	setsockopt(nl_socket_get_fd(netlink->sock), SOL_NETLINK,
	    NETLINK_CAP_ACK, &on, sizeof(on));
	nl_cb_set(
	    netlink->cb, NL_CB_SEQ_CHECK, NL_CB_CUSTOM, handle_any, netlink);
	nl_cb_set(netlink->cb, NL_CB_DUMP_INTR, NL_CB_CUSTOM,
	    handle_interrupted, netlink);
	nl_cb_set(
	    netlink->cb, NL_CB_VALID, NL_CB_CUSTOM, handle_valid, netlink);
	nl_cb_set(
	    netlink->cb, NL_CB_FINISH, NL_CB_CUSTOM, handle_done, netlink);
	nl_cb_set(netlink->cb, NL_CB_ACK, NL_CB_CUSTOM, handle_done, netlink);
	nl_cb_err(netlink->cb, NL_CB_CUSTOM, handle_error, netlink);
	return netlink;
}

void
netlink_close(struct netlink *netlink)
{
	if (netlink == NULL)
		return;
	if (netlink->cb != NULL)
		nl_cb_put(netlink->cb);
	nl_socket_free(netlink->sock);
	free(netlink);
}

/*
 * Accepts only the kernel's answers to the last request. If our socket is in a
 * pod's network namespace, and the pod may administer that namespace, the pod
 * can send messages to the socket, too.
 */
static int
handle_any(struct nl_msg *msg, void *arg)
{
	const struct netlink *netlink = arg;
	const struct sockaddr_nl *from = nlmsg_get_src(msg);

	return from->nl_pid == 0 && nlmsg_hdr(msg)->nlmsg_seq == netlink->seq
	    ? NL_OK
	    : NL_SKIP;
}

static int
handle_interrupted(struct nl_msg *msg, void *arg)
{
	struct netlink *netlink = arg;

	netlink->interrupted = true;
	return NL_OK;
}

static int
handle_valid(struct nl_msg *msg, void *arg)
{
	struct netlink *netlink = arg;

	if (netlink->parse != NULL)
		netlink->parse(nlmsg_hdr(msg), netlink->arg);
	return NL_OK;
}

/*
 * Handles NLMSG_DONE, the end of a dump. If the dump failed, this message has a
 * negative errno.
 */
static int
handle_done(struct nl_msg *msg, void *arg)
{
	const struct nlmsghdr *hdr = nlmsg_hdr(msg);
	struct netlink *netlink = arg;
	int32_t error = 0;

	if (hdr->nlmsg_type == NLMSG_DONE &&
	    nlmsg_datalen(hdr) >= (int)sizeof(error))
		memcpy(&error, nlmsg_data(hdr), sizeof(error));
	netlink->error = error < 0 ? -error : 0;
	return NL_STOP;
}

static int
handle_error(struct sockaddr_nl *from, struct nlmsgerr *error, void *arg)
{
	struct netlink *netlink = arg;

	netlink->error = error->error == 0 ? EIO : -error->error;
	return NL_STOP;
}

struct nl_msg *
netlink_message(int type, int flags, const void *head, size_t len)
{
	struct nl_msg *msg = nlmsg_alloc_simple(type, NLM_F_REQUEST | flags);

	if (msg != NULL &&
	    nlmsg_append(msg, (void *)(uintptr_t)head, len, NLMSG_ALIGNTO) !=
		0) {
		nlmsg_free(msg);
		return NULL;
	}
	return msg;
}

void
netlink_put(struct nl_msg *msg, int type, const void *data, size_t len)
{
	if (msg != NULL && nla_put(msg, type, (int)len, data) != 0)
		nlmsg_hdr(msg)->nlmsg_type = INCOMPLETE;
}

void
netlink_put_string(struct nl_msg *msg, int type, const char *text)
{
	netlink_put(msg, type, text, strlen(text) + 1);
}

struct nlattr *
netlink_nest(struct nl_msg *msg, int type)
{
	struct nlattr *nest = NULL;

	if (msg != NULL && (nest = nla_nest_start(msg, type)) == NULL)
		nlmsg_hdr(msg)->nlmsg_type = INCOMPLETE;
	return nest;
}

void
netlink_end(struct nl_msg *msg, struct nlattr *nest)
{
	if (nest != NULL && nla_nest_end(msg, nest) != 0)
		nlmsg_hdr(msg)->nlmsg_type = INCOMPLETE;
}

int
netlink_ask(
    struct netlink *netlink, struct nl_msg *msg, netlink_parse parse, void *arg)
{
	int error = 0;

	if (msg == NULL || nlmsg_hdr(msg)->nlmsg_type == INCOMPLETE) {
		nlmsg_free(msg);
		errno = ENOMEM;
		return -1;
	}
	netlink->parse = parse;
	netlink->arg = arg;
	netlink->error = -1;
	netlink->interrupted = false;
	nlmsg_hdr(msg)->nlmsg_flags |= NLM_F_ACK;
	if (nl_send_auto(netlink->sock, msg) < 0)
		error = EIO;
	netlink->seq = nlmsg_hdr(msg)->nlmsg_seq;
	nlmsg_free(msg);
	while (error == 0 && netlink->error == -1)
		if (nl_recvmsgs(netlink->sock, netlink->cb) < 0 &&
		    netlink->error == -1)
			error = EIO;
	if (error == 0)
		error = netlink->error;
	errno = error;
	return error == 0 ? 0 : -1;
}

int
netlink_request(struct netlink *netlink, struct nl_msg *msg)
{
	return netlink_ask(netlink, msg, NULL, NULL);
}

static void
hold(struct nlmsghdr *hdr, void *arg)
{
	size_t len = (size_t)NLMSG_ALIGN(hdr->nlmsg_len);
	struct held *held = arg;

	if (!ARRAY_RESERVE(
		held->bytes, held->room, held->len + len, DUMP_MAX)) {
		held->full = true;
		return;
	}
	memset(held->bytes + held->len, 0, len);
	memcpy(held->bytes + held->len, hdr, hdr->nlmsg_len);
	held->len += len;
}

/*
 * Repeats a dump until nothing was added or removed while the kernel sent it,
 * because otherwise entries could be missing or doubled. The entries are
 * collected in "held", which is emptied before each attempt. Frees msg.
 */
static int
request_whole(struct netlink *netlink, struct nl_msg *msg, netlink_parse parse,
    void *arg, struct held *held)
{
	int result = -1;

	for (int i = 0; i < DUMP_TRIES; i++) {
		if (held != NULL)
			held->len = 0;
		if (msg != NULL)
			nlmsg_get(msg);
		result = netlink_ask(netlink, msg, parse, arg);
		if (result == -1 || !netlink->interrupted)
			break;
		errno = EAGAIN;
		result = -1;
	}
	nlmsg_free(msg);
	return result;
}

int
netlink_dump(
    struct netlink *netlink, struct nl_msg *msg, netlink_parse parse, void *arg)
{
	struct held held = {0};
	int result = request_whole(netlink, msg, hold, &held, &held);

	if (result == 0 && held.full) {
		errno = ENOMEM;
		result = -1;
	}
	for (size_t at = 0; result == 0 && at < held.len;) {
		struct nlmsghdr *hdr = (void *)(held.bytes + at);

		parse(hdr, arg);
		at += (size_t)NLMSG_ALIGN(hdr->nlmsg_len);
	}
	free(held.bytes);
	return result;
}

static void
copy_string(char *to, size_t size, const struct nlattr *from)
{
	if (from != NULL)
		nla_strlcpy(to, from, size);
}

static void
parse_linkinfo(struct nlattr *info, struct netlink_link *link)
{
	struct nlattr *in[IFLA_INFO_MAX + 1], *port[IFLA_BRPORT_MAX + 1];

	if (nla_parse_nested(in, IFLA_INFO_MAX, info, NULL) != 0)
		return;
	copy_string(link->kind, sizeof(link->kind), in[IFLA_INFO_KIND]);
	if (in[IFLA_INFO_SLAVE_DATA] == NULL ||
	    in[IFLA_INFO_SLAVE_KIND] == NULL ||
	    strcmp(nla_get_string(in[IFLA_INFO_SLAVE_KIND]), "bridge") != 0 ||
	    nla_parse_nested(
		port, IFLA_BRPORT_MAX, in[IFLA_INFO_SLAVE_DATA], NULL) != 0 ||
	    port[IFLA_BRPORT_MODE] == NULL)
		return;
	link->hairpin = nla_get_u8(port[IFLA_BRPORT_MODE]) != 0;
	link->forwards = port[IFLA_BRPORT_STATE] != NULL &&
	    nla_get_u8(port[IFLA_BRPORT_STATE]) == BR_STATE_FORWARDING;
}

static void
parse_link(struct nlmsghdr *hdr, void *arg)
{
	struct netlink_link *link = arg;
	const struct ifinfomsg *head = nlmsg_data(hdr);
	struct nlattr *in[IFLA_MAX + 1];

	memset(link, 0, sizeof(*link));
	link->nsid = NETLINK_NSID_NONE;
	if (hdr->nlmsg_type != RTM_NEWLINK ||
	    nlmsg_parse(hdr, sizeof(*head), in, IFLA_MAX, NULL) != 0)
		return;
	link->index = head->ifi_index;
	link->flags = head->ifi_flags;
	copy_string(link->name, sizeof(link->name), in[IFLA_IFNAME]);
	copy_string(link->alias, sizeof(link->alias), in[IFLA_IFALIAS]);
	if (in[IFLA_MTU] != NULL)
		link->mtu = nla_get_u32(in[IFLA_MTU]);
	if (in[IFLA_MASTER] != NULL)
		link->master = (int)nla_get_u32(in[IFLA_MASTER]);
	if (in[IFLA_CARRIER_UP_COUNT] != NULL)
		link->had_carrier = nla_get_u32(in[IFLA_CARRIER_UP_COUNT]) > 0;
	if (in[IFLA_LINK] != NULL)
		link->peer = (int)nla_get_u32(in[IFLA_LINK]);
	if (in[IFLA_LINK_NETNSID] != NULL)
		link->nsid = nla_get_s32(in[IFLA_LINK_NETNSID]);
	if (in[IFLA_ADDRESS] != NULL &&
	    nla_len(in[IFLA_ADDRESS]) == sizeof(link->mac))
		memcpy(
		    link->mac, nla_data(in[IFLA_ADDRESS]), sizeof(link->mac));
	if (in[IFLA_LINKINFO] != NULL)
		parse_linkinfo(in[IFLA_LINKINFO], link);
}

static void
parse_listed_link(struct nlmsghdr *hdr, void *arg)
{
	const struct list *list = arg;
	struct netlink_link link;

	parse_link(hdr, &link);
	if (link.index != 0)
		list->found.link(list->arg, &link);
}

static int
request_link(
    struct netlink *netlink, struct nl_msg *msg, struct netlink_link *link)
{
	link->index = 0;
	if (netlink_ask(netlink, msg, parse_link, link) == -1)
		return -1;
	if (link->index != 0)
		return 0;
	errno = ENODEV;
	return -1;
}

int
netlink_get_link(
    struct netlink *netlink, const char *name, struct netlink_link *link)
{
	struct nl_msg *msg = netlink_link_message(RTM_GETLINK, AF_UNSPEC, 0);

	netlink_put_string(msg, IFLA_IFNAME, name);
	return request_link(netlink, msg, link);
}

int
netlink_get_link_of(
    struct netlink *netlink, int nsid, int index, struct netlink_link *link)
{
	struct nl_msg *msg =
	    netlink_link_message(RTM_GETLINK, AF_UNSPEC, index);

	if (nsid != NETLINK_NSID_NONE)
		NETLINK_PUT(msg, IFLA_TARGET_NETNSID, int32_t, nsid);
	return request_link(netlink, msg, link);
}

static void
parse_nsid(struct nlmsghdr *hdr, void *arg)
{
	struct nlattr *in[NETNSA_MAX + 1];
	int *nsid = arg;

	if (hdr->nlmsg_type == RTM_NEWNSID &&
	    nlmsg_parse(hdr, sizeof(struct rtgenmsg), in, NETNSA_MAX, NULL) ==
		0 &&
	    in[NETNSA_NSID] != NULL)
		*nsid = nla_get_s32(in[NETNSA_NSID]);
}

int
netlink_get_nsid(struct netlink *netlink, int ns, int *nsid)
{
	const struct rtgenmsg head = {.rtgen_family = AF_UNSPEC};
	struct nl_msg *msg = NETLINK_MESSAGE(RTM_GETNSID, 0, head);

	*nsid = NETLINK_NSID_NONE;
	NETLINK_PUT(msg, NETNSA_FD, uint32_t, ns);
	return netlink_ask(netlink, msg, parse_nsid, nsid);
}

int
netlink_list_links(struct netlink *netlink,
    void (*found)(void *, const struct netlink_link *), void *arg)
{
	const struct ifinfomsg head = {.ifi_family = AF_UNSPEC};
	struct list list = {.found.link = found, .arg = arg};

	return netlink_dump(netlink,
	    NETLINK_MESSAGE(RTM_GETLINK, NLM_F_DUMP, head), parse_listed_link,
	    &list);
}

struct nl_msg *
netlink_new_link(const char *name, unsigned flags)
{
	const struct ifinfomsg head = {.ifi_flags = flags, .ifi_change = flags};
	struct nl_msg *msg =
	    NETLINK_MESSAGE(RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL, head);

	netlink_put_string(msg, IFLA_IFNAME, name);
	return msg;
}

int
netlink_make_bridge(
    struct netlink *netlink, const char *name, const uint8_t mac[6])
{
	struct nl_msg *msg = netlink_new_link(name, 0);
	struct nlattr *info;

	netlink_put(msg, IFLA_ADDRESS, mac, 6);
	info = netlink_nest(msg, IFLA_LINKINFO);
	netlink_put_string(msg, IFLA_INFO_KIND, "bridge");
	netlink_end(msg, info);
	return netlink_request(netlink, msg);
}

int
netlink_make_veth(struct netlink *netlink, const struct netlink_veth *veth)
{
	struct ifinfomsg head = {.ifi_family = AF_UNSPEC};
	struct nl_msg *msg = netlink_new_link(veth->name, 0);
	struct nlattr *info, *data, *peer;

	NETLINK_PUT(msg, IFLA_MTU, uint32_t, veth->mtu);
	info = netlink_nest(msg, IFLA_LINKINFO);
	netlink_put_string(msg, IFLA_INFO_KIND, "veth");
	data = netlink_nest(msg, IFLA_INFO_DATA);
	peer = netlink_nest(msg, VETH_INFO_PEER);
	if (msg != NULL &&
	    nlmsg_append(msg, &head, sizeof(head), NLMSG_ALIGNTO) != 0)
		nlmsg_hdr(msg)->nlmsg_type = INCOMPLETE;
	netlink_put_string(msg, IFLA_IFNAME, veth->peer);
	NETLINK_PUT(msg, IFLA_MTU, uint32_t, veth->mtu);
	if (veth->mac != NULL)
		netlink_put(msg, IFLA_ADDRESS, veth->mac, 6);
	if (veth->ns != -1)
		NETLINK_PUT(msg, IFLA_NET_NS_FD, uint32_t, veth->ns);
	netlink_end(msg, peer);
	netlink_end(msg, data);
	netlink_end(msg, info);
	return netlink_request(netlink, msg);
}

struct nl_msg *
netlink_link_message(int type, uint8_t family, int index)
{
	const struct ifinfomsg head = {
	    .ifi_family = family, .ifi_index = index};

	return NETLINK_MESSAGE(type, 0, head);
}

int
netlink_set_port(
    struct netlink *netlink, int index, int master, const char *alias)
{
	struct nl_msg *msg =
	    netlink_link_message(RTM_NEWLINK, AF_UNSPEC, index);

	if (alias != NULL)
		netlink_put_string(msg, IFLA_IFALIAS, alias);
	NETLINK_PUT(msg, IFLA_MASTER, uint32_t, master);
	return netlink_request(netlink, msg);
}

int
netlink_set_hairpin(struct netlink *netlink, int index, bool on)
{
	struct nl_msg *msg =
	    netlink_link_message(RTM_SETLINK, AF_BRIDGE, index);
	struct nlattr *port = netlink_nest(msg, IFLA_PROTINFO | NLA_F_NESTED);

	NETLINK_PUT(msg, IFLA_BRPORT_MODE, uint8_t, on);
	netlink_end(msg, port);
	return netlink_request(netlink, msg);
}

int
netlink_set_up(struct netlink *netlink, int index)
{
	const struct ifinfomsg head = {.ifi_family = AF_UNSPEC,
	    .ifi_index = index,
	    .ifi_flags = IFF_UP,
	    .ifi_change = IFF_UP};

	return netlink_ask(
	    netlink, NETLINK_MESSAGE(RTM_NEWLINK, 0, head), NULL, NULL);
}

int
netlink_set_mtu(struct netlink *netlink, int index, uint32_t mtu)
{
	struct nl_msg *msg =
	    netlink_link_message(RTM_NEWLINK, AF_UNSPEC, index);

	NETLINK_PUT(msg, IFLA_MTU, uint32_t, mtu);
	return netlink_request(netlink, msg);
}

int
netlink_set_mac(struct netlink *netlink, int index, const uint8_t mac[6])
{
	struct nl_msg *msg =
	    netlink_link_message(RTM_NEWLINK, AF_UNSPEC, index);

	netlink_put(msg, IFLA_ADDRESS, mac, 6);
	return netlink_request(netlink, msg);
}

int
netlink_announce(struct netlink *netlink, const struct netlink_link *link)
{
	struct nl_msg *msg =
	    netlink_link_message(RTM_NEWLINK, AF_UNSPEC, link->index);
	struct nlattr *families = netlink_nest(msg, IFLA_AF_SPEC);
	struct nlattr *family = netlink_nest(msg, AF_INET);
	struct nlattr *conf = netlink_nest(msg, IFLA_INET_CONF);

	NETLINK_PUT(msg, IPV4_DEVCONF_ARP_NOTIFY, uint32_t, 1);
	netlink_end(msg, conf);
	netlink_end(msg, family);
	netlink_end(msg, families);
	if (netlink_request(netlink, msg) == -1)
		return -1;
	return netlink_set_mac(netlink, link->index, link->mac);
}

int
netlink_delete_link(struct netlink *netlink, int index)
{
	return netlink_ask(netlink,
	    netlink_link_message(RTM_DELLINK, AF_UNSPEC, index), NULL, NULL);
}

static int
change_address(struct netlink *netlink, int type, int flags, int index,
    const struct ipnet *address)
{
	const struct ifaddrmsg head = {.ifa_family = address->family,
	    .ifa_prefixlen = address->len,
	    .ifa_index = (unsigned)index,
	    .ifa_flags = address->family == AF_INET6 ? IFA_F_NODAD : 0};
	struct nl_msg *msg = NETLINK_MESSAGE(type, flags, head);

	netlink_put(msg, IFA_LOCAL, address->bytes, ipnet_size(address));
	netlink_put(msg, IFA_ADDRESS, address->bytes, ipnet_size(address));
	if (type == RTM_NEWADDR && address->family == AF_INET &&
	    address->len < 31)
		NETLINK_PUT(msg, IFA_BROADCAST, uint32_t,
		    htonl(ipnet_ipv4(address) | UINT32_MAX >> address->len));
	return netlink_request(netlink, msg);
}

int
netlink_add_address(
    struct netlink *netlink, int index, const struct ipnet *address)
{
	return change_address(
	    netlink, RTM_NEWADDR, NLM_F_CREATE | NLM_F_REPLACE, index, address);
}

int
netlink_delete_address(
    struct netlink *netlink, int index, const struct ipnet *address)
{
	return change_address(netlink, RTM_DELADDR, 0, index, address);
}

static void
parse_address(struct nlmsghdr *hdr, void *arg)
{
	const struct list *list = arg;
	const struct ifaddrmsg *head = nlmsg_data(hdr);
	struct nlattr *in[IFA_MAX + 1], *address;
	struct ipnet net = {0};

	if (hdr->nlmsg_type != RTM_NEWADDR ||
	    nlmsg_parse(hdr, sizeof(*head), in, IFA_MAX, NULL) != 0 ||
	    (head->ifa_family != AF_INET && head->ifa_family != AF_INET6) ||
	    (list->index != 0 && (int)head->ifa_index != list->index))
		return;
	if (list->sources &&
	    (head->ifa_flags & (IFA_F_TENTATIVE | IFA_F_OPTIMISTIC)) ==
		IFA_F_TENTATIVE)
		return;
	address = in[IFA_LOCAL] != NULL ? in[IFA_LOCAL] : in[IFA_ADDRESS];
	net.family = head->ifa_family;
	net.len = head->ifa_prefixlen;
	if (address == NULL || nla_len(address) != (int)ipnet_size(&net))
		return;
	memcpy(net.bytes, nla_data(address), ipnet_size(&net));
	list->found.address(list->arg, &net);
}

int
netlink_list_addresses(struct netlink *netlink, int nsid, int index,
    void (*found)(void *, const struct ipnet *), void *arg)
{
	const struct ifaddrmsg head = {
	    .ifa_family = AF_UNSPEC, .ifa_index = (unsigned)index};
	struct list list = {index, {.address = found}, arg, false};
	struct nl_msg *msg = NETLINK_MESSAGE(RTM_GETADDR, NLM_F_DUMP, head);

	if (nsid != NETLINK_NSID_NONE)
		NETLINK_PUT(msg, IFA_TARGET_NETNSID, int32_t, nsid);
	return netlink_dump(netlink, msg, parse_address, &list);
}

int
netlink_list_sources(struct netlink *netlink,
    void (*found)(void *, const struct ipnet *), void *arg)
{
	const struct ifaddrmsg head = {.ifa_family = AF_UNSPEC};
	struct list list = {0, {.address = found}, arg, true};

	return netlink_dump(netlink,
	    NETLINK_MESSAGE(RTM_GETADDR, NLM_F_DUMP, head), parse_address,
	    &list);
}

int
netlink_add_route(struct netlink *netlink, const struct netlink_route *route)
{
	uint32_t table = route->table == 0 ? RT_TABLE_MAIN : route->table;
	const struct rtmsg head = {.rtm_family = route->dst.family,
	    .rtm_dst_len = route->dst.len,
	    .rtm_table = (uint8_t)(table < 256 ? table : RT_TABLE_UNSPEC),
	    .rtm_protocol = RTPROT_BOOT,
	    .rtm_scope = (uint8_t)(route->scope != -1 ? route->scope
		    : route->gw.family != 0           ? RT_SCOPE_UNIVERSE
						      : RT_SCOPE_LINK),
	    .rtm_type = RTN_UNICAST};
	struct nl_msg *msg = NETLINK_MESSAGE(RTM_NEWROUTE,
	    NLM_F_CREATE |
		(route->append && route->dst.family == AF_INET ? NLM_F_APPEND
							       : NLM_F_EXCL),
	    head);
	struct nlattr *metrics;

	if (route->dst.len != 0)
		netlink_put(
		    msg, RTA_DST, route->dst.bytes, ipnet_size(&route->dst));
	if (route->gw.family != 0)
		netlink_put(
		    msg, RTA_GATEWAY, route->gw.bytes, ipnet_size(&route->gw));
	NETLINK_PUT(msg, RTA_TABLE, uint32_t, table);
	NETLINK_PUT(msg, RTA_OIF, uint32_t, route->index);
	if (route->priority != 0)
		NETLINK_PUT(msg, RTA_PRIORITY, uint32_t, route->priority);
	if (route->mtu != 0 || route->advmss != 0) {
		metrics = netlink_nest(msg, RTA_METRICS);
		if (route->mtu != 0)
			NETLINK_PUT(msg, RTAX_MTU, uint32_t, route->mtu);
		if (route->advmss != 0)
			NETLINK_PUT(msg, RTAX_ADVMSS, uint32_t, route->advmss);
		netlink_end(msg, metrics);
	}
	return netlink_request(netlink, msg) == 0 || errno == EEXIST ? 0 : -1;
}

static void
parse_route(struct nlmsghdr *hdr, void *arg)
{
	const struct list *list = arg;
	const struct rtmsg *head = nlmsg_data(hdr);
	struct netlink_route route = {.scope = -1};
	struct nlattr *in[RTA_MAX + 1];

	if (hdr->nlmsg_type != RTM_NEWROUTE ||
	    nlmsg_parse(hdr, sizeof(*head), in, RTA_MAX, NULL) != 0 ||
	    (head->rtm_family != AF_INET && head->rtm_family != AF_INET6) ||
	    head->rtm_type != RTN_UNICAST)
		return;
	route.dst.family = head->rtm_family;
	route.dst.len = head->rtm_dst_len;
	if (in[RTA_DST] != NULL &&
	    nla_len(in[RTA_DST]) == (int)ipnet_size(&route.dst))
		memcpy(route.dst.bytes, nla_data(in[RTA_DST]),
		    ipnet_size(&route.dst));
	if (in[RTA_GATEWAY] != NULL &&
	    nla_len(in[RTA_GATEWAY]) == (int)ipnet_size(&route.dst)) {
		route.gw.family = head->rtm_family;
		memcpy(route.gw.bytes, nla_data(in[RTA_GATEWAY]),
		    ipnet_size(&route.dst));
	}
	if (in[RTA_OIF] != NULL)
		route.index = (int)nla_get_u32(in[RTA_OIF]);
	route.table = in[RTA_TABLE] != NULL ? nla_get_u32(in[RTA_TABLE])
					    : head->rtm_table;
	list->found.route(list->arg, &route);
}

int
netlink_list_routes(struct netlink *netlink,
    void (*found)(void *, const struct netlink_route *), void *arg)
{
	const struct rtmsg head = {.rtm_family = AF_UNSPEC};
	struct list list = {.found.route = found, .arg = arg};

	return request_whole(netlink,
	    NETLINK_MESSAGE(RTM_GETROUTE, NLM_F_DUMP, head), parse_route, &list,
	    NULL);
}

const struct nlattr *
netlink_attribute(const struct nlmsghdr *message, int header, int type)
{
	return nlmsg_find_attr(
	    (struct nlmsghdr *)(uintptr_t)message, header, type);
}
