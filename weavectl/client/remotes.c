#include "weavectl/client/remotes.h"

#include <net/ethernet.h>
#include <net/if.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "common/net/acd.h"
#include "common/net/netcheck.h"
#include "common/net/route_lookup.h"

#define ARP_PROBES 3
#define NAME_SERVERS_MAX 16
#define WORD_DIGITS 8

static int
link_towards(const struct remotes *remotes, struct ipaddr addr)
{
	return route_lookup(
	    remotes->netlink, (struct ipaddr){0}, addr, 0, NULL);
}

static bool
is_outside(const struct remotes *remotes, struct ipaddr addr)
{
	const int link = link_towards(remotes, addr);

	return link != ROUTE_NONE && link != ROUTE_LOCAL &&
	    link != remotes->bridge;
}

static void
add_if_outside(struct remotes *remotes, struct ipaddr addr)
{
	if (is_outside(remotes, addr) &&
	    ARRAY_APPEND(remotes->addrs, remotes->n, SIZE_MAX) != NULL)
		remotes->addrs[remotes->n - 1] = addr;
}

/*
 * After "ip hide", connections through the mesh linger, and their peers seem to
 * be outside. Their local address is gone, which tells them apart.
 */
static void
add_remote(struct remotes *remotes, struct ipaddr local, struct ipaddr addr)
{
	if (!ipaddr_needs_zone(addr) &&
	    link_towards(remotes, local) == ROUTE_LOCAL)
		add_if_outside(remotes, addr);
}

/* /proc prints an address as one or four words in the machine's byte order. */
static struct ipaddr
parse_words(const char *hex)
{
	const size_t n = strlen(hex) / WORD_DIGITS;
	char digits[WORD_DIGITS + 1];
	uint32_t words[4] = {0};
	struct ipaddr addr;

	for (size_t i = 0; i < n; i++) {
		strlcpy(digits, hex + i * WORD_DIGITS, sizeof(digits));
		words[i] = (uint32_t)strtoul(digits, NULL, 16);
	}
	memcpy(addr.bytes, words, sizeof(words));
	return n == 1 ? ipaddr_from_ipv4(ntohl(words[0])) : addr;
}

static void
add_connections(struct remotes *remotes, const char *path)
{
	char local[4 * WORD_DIGITS + 1], remote[sizeof(local)];
	char line[256], state[3];
	FILE *file = fopen(path, "re");

	if (file == NULL)
		return;
	while (fgets(line, sizeof(line), file) != NULL)
		if (sscanf(line, "%*s %32[0-9A-F]:%*s %32[0-9A-F]:%*s %2s",
			local, remote, state) == 3 &&
		    strtoul(state, NULL, 16) == TCP_ESTABLISHED)
			add_remote(
			    remotes, parse_words(local), parse_words(remote));
	fclose(file);
}

void
remotes_list(struct remotes *remotes, const char *bridge)
{
	const char *login = getenv("SSH_CONNECTION");
	struct ipaddr local, addr;
	char client[64], server[64];

	*remotes = (struct remotes){
	    .netlink = netlink_open(-1), .bridge = (int)if_nametoindex(bridge)};
	if (remotes->netlink == NULL)
		return;
	if (login != NULL &&
	    sscanf(login, "%63s %*s %63s", client, server) == 2 &&
	    ipaddr_parse(client, &addr) && ipaddr_parse(server, &local))
		add_remote(remotes, local, addr);
	add_connections(remotes, "/proc/net/tcp");
	add_connections(remotes, "/proc/net/tcp6");
}

void
remotes_add_name_servers(
    struct remotes *remotes, struct subnet subnet, uint32_t own)
{
	uint32_t servers[NAME_SERVERS_MAX];
	const size_t n =
	    netcheck_list_name_servers(subnet, servers, NAME_SERVERS_MAX);

	for (size_t i = 0; i < n && remotes->netlink != NULL; i++)
		if (servers[i] != own)
			add_if_outside(remotes, ipaddr_from_ipv4(servers[i]));
}

void
remotes_free(struct remotes *remotes)
{
	netlink_close(remotes->netlink);
	free(remotes->addrs);
}

const struct ipaddr *
remotes_find_in(const struct remotes *remotes, struct subnet subnet)
{
	for (size_t i = 0; i < remotes->n; i++)
		if (ipaddr_is_ipv4(remotes->addrs[i]) &&
		    subnet_contains(subnet, ipaddr_ipv4(remotes->addrs[i])))
			return &remotes->addrs[i];
	return NULL;
}

/* Pods seem to be outside while the host has no address in the mesh. */
static bool
is_pod(const struct ctlip_status *daemon, struct ipaddr addr)
{
	const uint32_t ipv4 = ipaddr_is_ipv4(addr)
	    ? ipaddr_ipv4(addr)
	    : ip6_extract(&daemon->ip6map, addr.bytes);
	uint8_t mac[ETH_ALEN];

	return ipv4 != 0 &&
	    acd_probe(&daemon->status, ipv4, ARP_PROBES, mac) == 1;
}

const struct ipaddr *
remotes_find_hidden(
    const struct remotes *remotes, const struct ctlip_status *daemon)
{
	for (size_t i = 0; i < remotes->n; i++)
		if (!is_outside(remotes, remotes->addrs[i]) &&
		    !is_pod(daemon, remotes->addrs[i]))
			return &remotes->addrs[i];
	return NULL;
}
