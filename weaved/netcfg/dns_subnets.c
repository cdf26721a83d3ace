#include <sys/socket.h>

#include <netinet/in.h>
#include <string.h>

#include "common/array.h"
#include "common/clock.h"
#include "common/log.h"
#include "common/net/pod.h"
#include "common/ratelimit.h"
#include "weaved/netcfg/dns_subnets.h"
#include "weaved/netcfg/health/health.h"
#include "weaved/netcfg/links/link_cache.h"
#include "weaved/netcfg/links/links.h"
#include "weaved/privsep/child.h"

/*
 * A query from outside the mesh makes us search all namespaces without result.
 * So searches may take at most 1/SEARCH_SHARE of our time, apart from bursts
 * (ratelimit.h).
 */
#define SEARCH_SHARE 4
#define SEARCH_CREDIT_US 2000000

/* The IPv4 addresses of one namespace, without those of loopback. */
struct addresses {
	struct ipnet list[DNS_NETWORKS_MAX];
	size_t n;
};

struct search {
	int bridge;
	int nsids[POD_PORTS_MAX];
	size_t n;
};

static struct {
	struct pipe *pipe;
	/* where the last search found each address; checked before each use */
	struct {
		uint32_t addr;
		int nsid;
	} *seen;
	size_t nseen, size;
	uint64_t ratelimit;
} clients;

static dispatch_handler handle_client, handle_silent;

static const struct dispatch_entry table[] = {
    DISPATCH(IMSG_DNS_CLIENT, struct imsg_dns_client, handle_client),
    DISPATCH_EMPTY(IMSG_DNS_SILENT, handle_silent),
};

static void
keep_address(void *arg, const struct ipnet *address)
{
	struct addresses *addresses = arg;

	if (address->family == AF_INET && address->bytes[0] != IN_LOOPBACKNET &&
	    addresses->n < DNS_NETWORKS_MAX)
		addresses->list[addresses->n++] = *address;
}

/* A namespace that has gone has no addresses. */
static void
read_namespace(int nsid, struct addresses *addresses)
{
	addresses->n = 0;
	netlink_list_addresses(
	    links_netlink(), nsid, 0, keep_address, addresses);
}

static void
keep_port(void *arg, const struct netlink_link *link)
{
	struct search *found = arg;

	if (link->master == found->bridge && link->nsid != NETLINK_NSID_NONE &&
	    found->n < POD_PORTS_MAX)
		found->nsids[found->n++] = link->nsid;
}

/* Rebuilds clients.seen. Returns false if rate-limited, or on failure. */
static bool
scan_namespaces(void)
{
	uint64_t started = clock_us(CLOCK_MONOTONIC);
	struct netlink_link bridge;
	struct addresses addresses;
	struct search found = {0};

	if (ratelimit_wait(clients.ratelimit, SEARCH_CREDIT_US, started) > 0 ||
	    netlink_get_link(
		links_netlink(), child_settings()->bridge, &bridge) == -1)
		return false;
	found.bridge = bridge.index;
	netlink_list_links(links_netlink(), keep_port, &found);
	clients.nseen = 0;
	for (size_t i = 0; i < found.n; i++) {
		read_namespace(found.nsids[i], &addresses);
		if (!ARRAY_RESERVE(clients.seen, clients.size,
			clients.nseen + addresses.n, SIZE_MAX))
			break;
		for (size_t j = 0; j < addresses.n; j++) {
			clients.seen[clients.nseen].addr =
			    ipnet_ipv4(&addresses.list[j]);
			clients.seen[clients.nseen++].nsid = found.nsids[i];
		}
	}
	ratelimit_spend(&clients.ratelimit,
	    SEARCH_SHARE * (clock_us(CLOCK_MONOTONIC) - started), started);
	return true;
}

static bool
has_namespace(const struct search *search, int nsid)
{
	for (size_t i = 0; i < search->n; i++)
		if (search->nsids[i] == nsid)
			return true;
	return false;
}

/*
 * Writes the networks of the namespace that has this address. Returns false
 * unless the address is still where the last search found it, and among the
 * namespaces of "behind", if that names a bridge.
 */
static bool
find_networks(uint32_t addr, const struct search *behind,
    struct imsg_dns_networks *answer)
{
	struct addresses addresses = {0};
	bool still_there = false;

	for (size_t i = 0; i < clients.nseen && addresses.n == 0; i++)
		if (clients.seen[i].addr == addr &&
		    (behind->bridge == 0 ||
			has_namespace(behind, clients.seen[i].nsid)))
			read_namespace(clients.seen[i].nsid, &addresses);
	for (size_t i = 0; i < addresses.n; i++)
		still_there |= ipnet_ipv4(&addresses.list[i]) == addr;
	if (!still_there)
		return false;
	for (size_t i = 0; i < addresses.n; i++) {
		ipnet_clear_host_bits(&addresses.list[i]);
		answer->list[i].addr = ipnet_ipv4(&addresses.list[i]);
		answer->list[i].len = addresses.list[i].len;
		answer->n++;
	}
	return true;
}

static void
handle_client(void *arg, struct imsg *imsg)
{
	const struct imsg_dns_client *client = imsg->data;
	struct search behind = {client->link};
	struct imsg_dns_networks answer;

	memset(&answer, 0, sizeof(answer));
	if (client->link != 0)
		link_cache_list(keep_port, &behind);
	/* A query by an uplink causes no search. */
	if ((client->link == 0 || behind.n > 0) &&
	    !find_networks(client->addr, &behind, &answer) && scan_namespaces())
		find_networks(client->addr, &behind, &answer);
	pipe_send(clients.pipe, IMSG_DNS_NETWORKS, imsg->hdr.id, -1, &answer,
	    sizeof(answer));
}

static void
handle_silent(void *arg, struct imsg *imsg)
{
	health_record_dns_outage();
}

static void
ended(void *arg, enum pipe_end end)
{
	if (end == PIPE_BROKEN)
		child_protocol_error(PROC_DNS);
	pipe_free(clients.pipe);
	clients.pipe = NULL;
}

void
dns_subnets_connect(int fd)
{
	pipe_free(clients.pipe);
	clients.pipe = pipe_new(child_base(), fd, table,
	    sizeof(table) / sizeof(table[0]), ended, NULL);
	if (clients.pipe == NULL)
		fatal("cannot use the pipe to the dns process");
}
