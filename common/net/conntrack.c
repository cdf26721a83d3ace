/*
 * Deletes conntrack entries by address, over ctnetlink. There are three
 * methods, from the fastest to the slowest: the kernel deletes by filter (Linux
 * 6.12), it dumps by filter (Linux 5.8), or it dumps the whole table. After a
 * dump, the matching entries are deleted one by one.
 */
#include <sys/socket.h>

#include <arpa/inet.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <string.h>

#include "common/net/conntrack.h"
#include "common/net/netlink_message.h"

#define TYPE(message) (NFNL_SUBSYS_CTNETLINK << 8 | (message))
#define FILTER_SOURCE 1 /* the kernel's CTA_FILTER_F_CTA_IP_SRC */
/*
 * Up to this many entries, one full dump costs less than several filtered ones.
 */
#define FULL_DUMP_MAX 1000

struct search {
	const struct ipnet *addresses;
	size_t n;
	bool others; /* the dump had an entry of another address */
};

static struct {
	bool kept; /* conntrack_open() was called */
	struct netlink *lister;
	struct netlink *deleter; /* needed because "lister" is in a dump */
} sockets;

static bool is_from(const struct search *, const struct nlattr *);
static void delete_if_matching(struct nlmsghdr *, void *);
static void count_cb(struct nlmsghdr *, void *);
static struct nl_msg *build_request(
    int, int, uint8_t, const struct ipnet *, bool);
static void dump_and_delete(
    struct search *, uint8_t, const struct ipnet *, bool);
static bool flush(const struct search *);
static void delete_by_dump(struct search *);

/* Returns true if one of the addresses is the source in this tuple. */
static bool
is_from(const struct search *search, const struct nlattr *tuple)
{
	const struct nlattr *ip = tuple == NULL
	    ? NULL
	    : nla_find(nla_data(tuple), nla_len(tuple), CTA_TUPLE_IP);

	for (size_t i = 0; ip != NULL && i < search->n; i++) {
		const struct ipnet *address = &search->addresses[i];
		const bool ipv4 = address->family == AF_INET;
		const struct nlattr *source = nla_find(nla_data(ip),
		    nla_len(ip), ipv4 ? CTA_IP_V4_SRC : CTA_IP_V6_SRC);

		if (source != NULL &&
		    nla_memcmp(source, address->bytes, ipv4 ? 4 : 16) == 0)
			return true;
	}
	return false;
}

/*
 * Deletes the entry if it involves one of the addresses. Regardless of NAT, the
 * client is the source of the original tuple and the server is the source of
 * the reply tuple, so comparing sources is enough.
 */
static void
delete_if_matching(struct nlmsghdr *hdr, void *arg)
{
	struct search *search = arg;
	const int head = sizeof(struct nfgenmsg);

	if (!is_from(search, nlmsg_find_attr(hdr, head, CTA_TUPLE_ORIG)) &&
	    !is_from(search, nlmsg_find_attr(hdr, head, CTA_TUPLE_REPLY))) {
		search->others = true;
		return;
	}
	/* The dumped attributes identify the entry, so send them back. */
	netlink_request(sockets.deleter,
	    netlink_message(TYPE(IPCTNL_MSG_CT_DELETE), 0, nlmsg_data(hdr),
		(size_t)nlmsg_datalen(hdr)));
}

static void
count_cb(struct nlmsghdr *hdr, void *arg)
{
	struct nlattr *count = nlmsg_find_attr(
	    hdr, sizeof(struct nfgenmsg), CTA_STATS_GLOBAL_ENTRIES);

	if (count != NULL)
		*(uint32_t *)arg = ntohl(nla_get_u32(count));
}

/*
 * Returns a request about the entries of an address family. If "source" is an
 * IPv4 address, it is only about the entries that have it as the source of
 * their original tuple, or of their reply tuple. IPv6 gets no such filter,
 * because many kernels invert its result.
 */
static struct nl_msg *
build_request(
    int type, int flags, uint8_t family, const struct ipnet *source, bool reply)
{
	const struct nfgenmsg head = {family, NFNETLINK_V0};
	struct nl_msg *msg = NETLINK_MESSAGE(TYPE(type), flags, head);
	struct nlattr *tuple, *ip, *filter;

	if (source != NULL) {
		tuple = netlink_nest(msg,
		    (reply ? CTA_TUPLE_REPLY : CTA_TUPLE_ORIG) | NLA_F_NESTED);
		ip = netlink_nest(msg, CTA_TUPLE_IP | NLA_F_NESTED);
		netlink_put(msg, CTA_IP_V4_SRC, source->bytes, 4);
		netlink_end(msg, ip);
		netlink_end(msg, tuple);
		filter = netlink_nest(msg, CTA_FILTER | NLA_F_NESTED);
		NETLINK_PUT(msg,
		    reply ? CTA_FILTER_REPLY_FLAGS : CTA_FILTER_ORIG_FLAGS,
		    uint32_t, FILTER_SOURCE);
		netlink_end(msg, filter);
	}
	return msg;
}

static void
dump_and_delete(struct search *search, uint8_t family,
    const struct ipnet *source, bool reply)
{
	netlink_query(sockets.lister,
	    build_request(IPCTNL_MSG_CT_GET, NLM_F_DUMP, family, source, reply),
	    delete_if_matching, search);
}

static bool
flush_source(const struct ipnet *address, bool reply)
{
	return netlink_request(sockets.deleter,
		   build_request(
		       IPCTNL_MSG_CT_DELETE, 0, AF_INET, address, reply)) != -1;
}

/*
 * Lets the kernel find and delete the entries. That is much faster than a dump,
 * which locks even the empty buckets of the table. Returns false for IPv6, and
 * before Linux 6.12, which refuses the incomplete tuple.
 */
static bool
flush(const struct search *search)
{
	for (size_t i = 0; i < search->n; i++) {
		const struct ipnet *address = &search->addresses[i];

		if (address->family != AF_INET ||
		    !flush_source(address, false) ||
		    !flush_source(address, true))
			return false;
	}
	return true;
}

/*
 * Dumps the entries and deletes those of the addresses. Before Linux 5.8 the
 * kernel ignores the filter, so the first dump checks all entries.
 */
static void
delete_by_dump(struct search *search)
{
	const struct nfgenmsg all = {AF_UNSPEC, NFNETLINK_V0};
	uint32_t count = 1;
	bool ipv6 = false;

	netlink_query(sockets.lister,
	    NETLINK_MESSAGE(TYPE(IPCTNL_MSG_CT_GET_STATS), 0, all), count_cb,
	    &count);
	if (count <= FULL_DUMP_MAX) {
		if (count > 0)
			dump_and_delete(search, AF_UNSPEC, NULL, false);
		return;
	}
	for (size_t i = 0; i < search->n; i++) {
		const struct ipnet *address = &search->addresses[i];

		if (address->family == AF_INET6) {
			ipv6 = true;
			continue;
		}
		if (!search->others)
			dump_and_delete(search, AF_INET, address, false);
		if (!search->others)
			dump_and_delete(search, AF_INET, address, true);
	}
	if (ipv6)
		dump_and_delete(search, AF_INET6, NULL, false);
}

void
conntrack_open(void)
{
	sockets.kept = true;
	sockets.lister = netlink_open_protocol(-1, NETLINK_NETFILTER);
	sockets.deleter = netlink_open_protocol(-1, NETLINK_NETFILTER);
}

/*
 * After two changes of nftables in quick succession, closing a netfilter socket
 * blocks for some 15 ms, until the kernel has finished both. Attaching a pod
 * ends with such changes, so the plugin must close its sockets before them.
 */
void
conntrack_forget(const struct ipnet *addresses, size_t n)
{
	struct search search = {addresses, n};
	const bool kept = sockets.kept;

	if (n == 0)
		return;
	if (!kept)
		conntrack_open();
	if (sockets.lister != NULL && sockets.deleter != NULL &&
	    !flush(&search))
		delete_by_dump(&search);
	if (!kept) {
		netlink_close(sockets.lister);
		netlink_close(sockets.deleter);
		sockets.kept = false;
	}
}
