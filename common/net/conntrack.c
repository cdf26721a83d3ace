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

/* Which of an entry's two tuples a filter applies to. */
enum direction {
	ORIGINAL,
	REPLY
};

struct search {
	const struct ipnet *addresses;
	size_t n;
	bool subnets; /* each address stands for its whole subnet */
	/*
	 * A dump had an entry of another address. The kernel has then ignored
	 * the filter, and that dump has covered all addresses.
	 */
	bool saw_other_address;
};

static struct {
	bool open; /* conntrack_open() was called, and not undone */
	struct netlink *lister;
	struct netlink *deleter; /* needed because "lister" is in a dump */
} sockets;

/* Returns true if one of the addresses is the source in this tuple. */
static bool
is_from(const struct search *search, const struct nlattr *tuple)
{
	const struct nlattr *ip = tuple == NULL
	    ? NULL
	    : nla_find(nla_data(tuple), nla_len(tuple), CTA_TUPLE_IP);

	for (size_t i = 0; ip != NULL && i < search->n; i++) {
		struct ipnet wanted = search->addresses[i],
			     found = {wanted.family};
		const size_t size = ipnet_size(&wanted);
		const struct nlattr *source = nla_find(nla_data(ip),
		    nla_len(ip),
		    wanted.family == AF_INET ? CTA_IP_V4_SRC : CTA_IP_V6_SRC);

		if (source == NULL || nla_len(source) != (int)size)
			continue;
		memcpy(found.bytes, nla_data(source), size);
		if (search->subnets ? ipnet_contains(&wanted, &found)
				    : ipnet_equal_address(&wanted, &found))
			return true;
	}
	return false;
}

static void
delete_entry(struct nlmsghdr *hdr)
{
	/* The dumped attributes identify the entry, so send them back. */
	netlink_request(sockets.deleter,
	    netlink_message(TYPE(IPCTNL_MSG_CT_DELETE), 0, nlmsg_data(hdr),
		(size_t)nlmsg_datalen(hdr)));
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
		search->saw_other_address = true;
		return;
	}
	delete_entry(hdr);
}

static void
delete_if_client(struct nlmsghdr *hdr, void *arg)
{
	if (is_from(arg,
		nlmsg_find_attr(hdr, sizeof(struct nfgenmsg), CTA_TUPLE_ORIG)))
		delete_entry(hdr);
}

static void
parse_count(struct nlmsghdr *hdr, void *arg)
{
	struct nlattr *count = nlmsg_find_attr(
	    hdr, sizeof(struct nfgenmsg), CTA_STATS_GLOBAL_ENTRIES);

	if (count != NULL)
		*(uint32_t *)arg = ntohl(nla_get_u32(count));
}

/*
 * Returns a request about the entries whose tuple of this direction has the
 * IPv4 address "source" as its source. IPv6 gets no such filter, because many
 * kernels invert its result.
 */
static struct nl_msg *
filtered_request(
    int type, int flags, const struct ipnet *source, enum direction direction)
{
	const struct nfgenmsg head = {AF_INET, NFNETLINK_V0};
	const bool reply = direction == REPLY;
	struct nl_msg *msg = NETLINK_MESSAGE(TYPE(type), flags, head);
	struct nlattr *tuple, *ip, *filter;

	tuple = netlink_nest(
	    msg, (reply ? CTA_TUPLE_REPLY : CTA_TUPLE_ORIG) | NLA_F_NESTED);
	ip = netlink_nest(msg, CTA_TUPLE_IP | NLA_F_NESTED);
	netlink_put(msg, CTA_IP_V4_SRC, source->bytes, 4);
	netlink_end(msg, ip);
	netlink_end(msg, tuple);
	filter = netlink_nest(msg, CTA_FILTER | NLA_F_NESTED);
	NETLINK_PUT(msg, reply ? CTA_FILTER_REPLY_FLAGS : CTA_FILTER_ORIG_FLAGS,
	    uint32_t, FILTER_SOURCE);
	netlink_end(msg, filter);
	return msg;
}

/* Dumps all entries of an address family, and deletes the matching ones. */
static void
delete_in_family(struct search *search, uint8_t family)
{
	const struct nfgenmsg head = {family, NFNETLINK_V0};

	netlink_query(sockets.lister,
	    NETLINK_MESSAGE(TYPE(IPCTNL_MSG_CT_GET), NLM_F_DUMP, head),
	    delete_if_matching, search);
}

/*
 * Dumps and deletes the entries of one IPv4 source. Before Linux 5.8 the kernel
 * ignores the filter, so the first dump checks all entries, and later dumps are
 * skipped.
 */
static void
delete_source_by_dump(
    struct search *search, const struct ipnet *source, enum direction direction)
{
	if (search->saw_other_address)
		return;
	netlink_query(sockets.lister,
	    filtered_request(IPCTNL_MSG_CT_GET, NLM_F_DUMP, source, direction),
	    delete_if_matching, search);
}

static bool
delete_source_by_filter(const struct ipnet *address, enum direction direction)
{
	struct nl_msg *msg =
	    filtered_request(IPCTNL_MSG_CT_DELETE, 0, address, direction);

	return netlink_request(sockets.deleter, msg) != -1;
}

/*
 * Lets the kernel find and delete the entries. That is much faster than a dump,
 * which locks even the empty buckets of the table. Returns false for IPv6, and
 * before Linux 6.12, which refuses the incomplete tuple.
 */
static bool
delete_by_filter(const struct search *search)
{
	for (size_t i = 0; i < search->n; i++) {
		const struct ipnet *address = &search->addresses[i];

		if (address->family != AF_INET ||
		    !delete_source_by_filter(address, ORIGINAL) ||
		    !delete_source_by_filter(address, REPLY))
			return false;
	}
	return true;
}

/* Dumps the entries and deletes those of the addresses. */
static void
delete_by_dump(struct search *search)
{
	const struct nfgenmsg all = {AF_UNSPEC, NFNETLINK_V0};
	uint32_t count = 1; /* forces a full dump if the query fails */
	bool ipv6 = false;

	netlink_query(sockets.lister,
	    NETLINK_MESSAGE(TYPE(IPCTNL_MSG_CT_GET_STATS), 0, all), parse_count,
	    &count);
	if (count <= FULL_DUMP_MAX) {
		if (count > 0)
			delete_in_family(search, AF_UNSPEC);
		return;
	}
	for (size_t i = 0; i < search->n; i++) {
		const struct ipnet *address = &search->addresses[i];

		if (address->family == AF_INET6) {
			ipv6 = true;
			continue;
		}
		delete_source_by_dump(search, address, ORIGINAL);
		delete_source_by_dump(search, address, REPLY);
	}
	if (ipv6)
		delete_in_family(search, AF_INET6);
}

void
conntrack_open(void)
{
	sockets.open = true;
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
	const bool was_open = sockets.open;

	if (n == 0)
		return;
	if (!was_open)
		conntrack_open();
	if (sockets.lister != NULL && sockets.deleter != NULL &&
	    !delete_by_filter(&search))
		delete_by_dump(&search);
	if (!was_open) {
		netlink_close(sockets.lister);
		netlink_close(sockets.deleter);
		sockets.open = false;
	}
}

void
conntrack_forget_clients(const struct ipnet *subnets, size_t n)
{
	const struct nfgenmsg head = {AF_UNSPEC, NFNETLINK_V0};
	struct search search = {subnets, n, true};

	if (sockets.lister != NULL && sockets.deleter != NULL)
		netlink_query(sockets.lister,
		    NETLINK_MESSAGE(TYPE(IPCTNL_MSG_CT_GET), NLM_F_DUMP, head),
		    delete_if_client, &search);
}
