#include <sys/socket.h>

#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <string.h>

#include "common/net/conntrack.h"
#include "common/net/netlink_message.h"

#define TYPE(message) (NFNL_SUBSYS_CTNETLINK << 8 | (message))

struct search {
	const struct ipnet *addresses;
	size_t n;
};

static struct {
	bool tried;
	struct netlink *lister;
	struct netlink *deleter; /* the first socket is busy with the list */
} sockets;

static bool is_from(const struct search *, const struct nlattr *);
static void check_entry(struct nlmsghdr *, void *);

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
 * Whatever NAT does, the client is the source of the original tuple, and the
 * server is that of the reply.
 */
static void
check_entry(struct nlmsghdr *hdr, void *arg)
{
	const struct search *search = arg;
	const int head = sizeof(struct nfgenmsg);

	if (!is_from(search, nlmsg_find_attr(hdr, head, CTA_TUPLE_ORIG)) &&
	    !is_from(search, nlmsg_find_attr(hdr, head, CTA_TUPLE_REPLY)))
		return;
	/* The kernel's description of an entry also names it for deletion. */
	netlink_request(sockets.deleter,
	    netlink_message(TYPE(IPCTNL_MSG_CT_DELETE), 0, nlmsg_data(hdr),
		(size_t)nlmsg_datalen(hdr)));
}

void
conntrack_open(void)
{
	if (sockets.tried)
		return;
	sockets.tried = true;
	sockets.lister = netlink_open_protocol(-1, NETLINK_NETFILTER);
	sockets.deleter = netlink_open_protocol(-1, NETLINK_NETFILTER);
}

void
conntrack_forget(const struct ipnet *addresses, size_t n)
{
	const struct nfgenmsg all = {AF_UNSPEC, NFNETLINK_V0};
	struct search search = {addresses, n};

	if (n == 0)
		return;
	conntrack_open();
	if (sockets.lister != NULL && sockets.deleter != NULL)
		netlink_ask(sockets.lister,
		    NETLINK_MESSAGE(TYPE(IPCTNL_MSG_CT_GET), NLM_F_DUMP, all),
		    check_entry, &search);
}
