/* Gratuitous ARP and unsolicited neighbour advertisements; see garp.h. */
#include <sys/socket.h>

#include <arpa/inet.h>
#include <net/ethernet.h>
#include <netinet/icmp6.h>
#include <netinet/in.h>
#include <string.h>
#include <unistd.h>

#include "common/net/garp.h"
#include "common/net/netlink.h"

/* neighbour discovery ignores packets with any other hop limit */
#define HOP_LIMIT 255

struct advertisement {
	struct nd_neighbor_advert head;
	struct nd_opt_hdr option;
	uint8_t mac[ETH_ALEN];
};
_Static_assert(sizeof(struct advertisement) == 32, "no padding");

/* Announces an IPv6 address. The kernel fills in the ICMPv6 checksum. */
static void
send_advertisement(
    int ns, const struct netlink_link *link, const struct ipnet *address)
{
	struct advertisement message = {
	    .head = {.nd_na_type = ND_NEIGHBOR_ADVERT,
		.nd_na_flags_reserved = ND_NA_FLAG_OVERRIDE},
	    .option = {ND_OPT_TARGET_LINKADDR, 1}};
	struct sockaddr_in6 from = {.sin6_family = AF_INET6};
	struct sockaddr_in6 to = {
	    .sin6_family = AF_INET6, .sin6_scope_id = (uint32_t)link->index};
	const int hops = HOP_LIMIT;
	int fd = netlink_netns_socket(ns, AF_INET6, SOCK_RAW, IPPROTO_ICMPV6);

	if (fd == -1)
		return;
	memcpy(&from.sin6_addr, address->bytes, sizeof(from.sin6_addr));
	memcpy(&message.head.nd_na_target, address->bytes,
	    sizeof(message.head.nd_na_target));
	memcpy(message.mac, link->mac, ETH_ALEN);
	inet_pton(AF_INET6, "ff02::1", &to.sin6_addr);
	if (setsockopt(fd, IPPROTO_IPV6, IPV6_MULTICAST_HOPS, &hops,
		sizeof(hops)) == 0 &&
	    bind(fd, (const struct sockaddr *)&from, sizeof(from)) == 0)
		sendto(fd, &message, sizeof(message), 0,
		    (const struct sockaddr *)&to, sizeof(to));
	close(fd);
}

/*
 * Lets the kernel send the ARP packets, because closing a packet socket of our
 * own would take longer than all other steps of attaching a pod.
 */
void
announce_addresses(struct netlink *netlink, int ns,
    const struct netlink_link *link, const struct ipnet *addresses, size_t n)
{
	bool ipv4 = false;

	for (size_t i = 0; i < n; i++)
		if (addresses[i].family == AF_INET)
			ipv4 = true;
		else
			send_advertisement(ns, link, &addresses[i]);
	if (ipv4)
		netlink_announce(netlink, link);
}
