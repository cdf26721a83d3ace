/* Sends ARP probes on the daemon's bridge; see acd.h. */
#include <sys/socket.h>

#include <arpa/inet.h>
#include <net/ethernet.h>
#include <netinet/if_ether.h>
#include <netpacket/packet.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/addr.h"
#include "common/clock.h"
#include "common/net/acd.h"
#include "common/net/netlink.h"

#define PROBES 2
#define PROBE_MS 150

/* Finds the daemon's bridge. Its MAC address must be this host's peer ID. */
static bool
find_bridge(const struct ctl_status *status, struct netlink_link *bridge)
{
	struct netlink *netlink = netlink_open(-1);
	bool found = netlink != NULL &&
	    netlink_get_link(netlink, status->bridge, bridge) == 0;

	netlink_close(netlink);
	return found && peer_id_get(bridge->mac) == status->peer_id;
}

/*
 * Sends one probe. Returns true, with the sender in "mac", if it is answered.
 */
static bool
probe(int fd, const struct netlink_link *bridge, uint32_t addr, uint8_t *mac)
{
	struct ether_arp arp = {
	    .ea_hdr = {htons(ARPHRD_ETHER), htons(ETHERTYPE_IP), ETH_ALEN,
		sizeof(addr), htons(ARPOP_REQUEST)}};
	struct sockaddr_ll broadcast = {.sll_family = AF_PACKET,
	    .sll_protocol = htons(ETHERTYPE_ARP),
	    .sll_ifindex = bridge->index,
	    .sll_halen = ETH_ALEN};
	uint64_t now = clock_ms(CLOCK_MONOTONIC), until = now + PROBE_MS;
	struct pollfd pfd = {fd, POLLIN};

	addr = htonl(addr);
	memcpy(arp.arp_sha, bridge->mac, ETH_ALEN);
	memcpy(arp.arp_tpa, &addr, sizeof(addr));
	memset(broadcast.sll_addr, 0xff, ETH_ALEN);
	if (bind(fd, (const struct sockaddr *)&broadcast, sizeof(broadcast)) ==
		-1 ||
	    sendto(fd, &arp, sizeof(arp), 0,
		(const struct sockaddr *)&broadcast, sizeof(broadcast)) == -1)
		return false;
	for (; now < until && poll(&pfd, 1, (int)(until - now)) == 1;
	    now = clock_ms(CLOCK_MONOTONIC))
		if (recv(fd, &arp, sizeof(arp), MSG_DONTWAIT) == sizeof(arp) &&
		    memcmp(arp.arp_spa, &addr, sizeof(addr)) == 0) {
			memcpy(mac, arp.arp_sha, ETH_ALEN);
			return true;
		}
	return false;
}

int
acd_probe(
    const struct ctl_status *status, uint32_t addr, int probes, uint8_t mac[6])
{
	struct netlink_link bridge;
	bool found = false;
	int fd;

	if (!find_bridge(status, &bridge) ||
	    (fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, 0)) == -1)
		return -1;
	for (int i = 0; i < probes && !found; i++)
		found = probe(fd, &bridge, addr, mac);
	close(fd);
	return found;
}

bool
acd_detect_conflict(
    const struct ctl_status *status, uint32_t addr, char *error, size_t size)
{
	char address[IPV4_STRLEN], owner[PEER_ID_STRLEN];
	uint8_t mac[ETH_ALEN];

	if (status->peers <= 1 || acd_probe(status, addr, PROBES, mac) != 1)
		return false;
	snprintf(error, size,
	    "%s is in use in the mesh, by the MAC address %s; remove it "
	    "there first, or choose another address",
	    ipv4_format(addr, address),
	    peer_id_format(peer_id_get(mac), owner));
	return true;
}
