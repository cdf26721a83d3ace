/* Reads and changes the addresses of links (netlink.h). */
#include <sys/socket.h>

#include <linux/if_addr.h>
#include <linux/rtnetlink.h>
#include <string.h>

#include "common/net/netlink_message.h"

/* The function to call for each address of a dump. */
struct list {
	void (*found)(void *, const struct ipnet *);
	void *arg;
	/* the only link that is wanted, or 0; the kernel may list others */
	int index;
	bool skip_tentative; /* leave out addresses that are still tentative */
};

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
	/* A /31 or /32 has no broadcast address. */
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
	if (list->skip_tentative &&
	    (head->ifa_flags & (IFA_F_TENTATIVE | IFA_F_OPTIMISTIC)) ==
		IFA_F_TENTATIVE)
		return;
	address = in[IFA_LOCAL] != NULL ? in[IFA_LOCAL] : in[IFA_ADDRESS];
	net.family = head->ifa_family;
	net.len = head->ifa_prefixlen;
	if (address == NULL || nla_len(address) != (int)ipnet_size(&net))
		return;
	memcpy(net.bytes, nla_data(address), ipnet_size(&net));
	list->found(list->arg, &net);
}

int
netlink_list_addresses(struct netlink *netlink, int nsid, int index,
    void (*found)(void *, const struct ipnet *), void *arg)
{
	const struct ifaddrmsg head = {
	    .ifa_family = AF_UNSPEC, .ifa_index = (unsigned)index};
	struct list list = {found, arg, index, false};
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
	struct list list = {found, arg, 0, true};

	return netlink_dump(netlink,
	    NETLINK_MESSAGE(RTM_GETADDR, NLM_F_DUMP, head), parse_address,
	    &list);
}
