#include <sys/socket.h>

#include <arpa/inet.h>
#include <net/ethernet.h>
#include <netinet/icmp6.h>
#include <netinet/if_ether.h>
#include <netinet/in.h>
#include <netpacket/packet.h>
#include <string.h>
#include <unistd.h>

#include "common/net/announce.h"
#include "common/net/netlink.h"

/* neighbour discovery ignores packets with any other hop limit */
#define HOP_LIMIT 255

struct advertisement {
	struct nd_neighbor_advert head;
	struct nd_opt_hdr option;
	uint8_t mac[ETH_ALEN];
};
_Static_assert(sizeof(struct advertisement) == 32, "no padding");

static void
send_arp(int ns, const struct netlink_link *link, const struct ipnet *address)
{
	struct ether_arp arp = {.ea_hdr = {.ar_hrd = htons(ARPHRD_ETHER),
				    .ar_pro = htons(ETHERTYPE_IP),
				    .ar_hln = ETH_ALEN,
				    .ar_pln = 4,
				    .ar_op = htons(ARPOP_REQUEST)}};
	struct sockaddr_ll to = {.sll_family = AF_PACKET,
	    .sll_protocol = htons(ETHERTYPE_ARP),
	    .sll_ifindex = link->index,
	    .sll_halen = ETH_ALEN};
	int fd = netlink_socket(ns, AF_PACKET, SOCK_DGRAM, 0);

	if (fd == -1)
		return;
	memcpy(arp.arp_sha, link->mac, ETH_ALEN);
	memcpy(arp.arp_spa, address->bytes, sizeof(arp.arp_spa));
	memcpy(arp.arp_tpa, address->bytes, sizeof(arp.arp_tpa));
	memset(to.sll_addr, 0xff, ETH_ALEN);
	sendto(
	    fd, &arp, sizeof(arp), 0, (const struct sockaddr *)&to, sizeof(to));
	close(fd);
}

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
	int fd = netlink_socket(ns, AF_INET6, SOCK_RAW, IPPROTO_ICMPV6);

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

void
announce_address(
    int ns, const struct netlink_link *link, const struct ipnet *address)
{
	if (address->family == AF_INET)
		send_arp(ns, link, address);
	else
		send_advertisement(ns, link, address);
}
