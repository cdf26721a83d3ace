#include <sys/socket.h>

#include <string.h>

#include "common/array.h"
#include "common/clock.h"
#include "common/log.h"
#include "common/net/pod.h"
#include "common/ratelimit.h"
#include "weaved/privsep/child.h"
#include "weaved/netcfg/dns_subnets.h"
#include "weaved/netcfg/health/health.h"
#include "weaved/netcfg/links.h"

/*
 * A query from outside the mesh makes us search all namespaces without result.
 * So searches may take at most 1/SEARCH_SHARE of our time, apart from bursts
 * (ratelimit.h).
 */
#define SEARCH_SHARE 4
#define SEARCH_CREDIT_US 2000000

/* The IPv4 addresses of one namespace, without those of loopback. */
struct reading {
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
} askers;

static void keep_address(void *, const struct ipnet *);
static void read_namespace(int, struct reading *);
static void keep_port(void *, const struct netlink_link *);
static bool search(void);
static bool find(uint32_t, struct imsg_dns_networks *);
static dispatch_handler handle_asker, handle_silent;
static void ended(void *, enum pipe_end);

static const struct dispatch_entry table[] = {
    DISPATCH(IMSG_DNS_CLIENT, uint32_t, handle_asker),
    DISPATCH_EMPTY(IMSG_DNS_SILENT, handle_silent),
};

static void
keep_address(void *arg, const struct ipnet *address)
{
	struct reading *reading = arg;

	if (address->family == AF_INET && address->bytes[0] != 127 &&
	    reading->n < DNS_NETWORKS_MAX)
		reading->list[reading->n++] = *address;
}

/* A namespace that has gone has no addresses. */
static void
read_namespace(int nsid, struct reading *reading)
{
	reading->n = 0;
	netlink_list_addresses(links_netlink(), nsid, 0, keep_address, reading);
}

static void
keep_port(void *arg, const struct netlink_link *link)
{
	struct search *found = arg;

	if (link->master == found->bridge && link->nsid != NETLINK_NSID_NONE &&
	    found->n < POD_PORTS_MAX)
		found->nsids[found->n++] = link->nsid;
}

/* Rebuilds askers.seen. Returns false if rate-limited, or on failure. */
static bool
search(void)
{
	uint64_t begun = clock_us(CLOCK_MONOTONIC);
	struct netlink_link bridge;
	struct reading reading;
	struct search found = {0};

	if (ratelimit_wait(askers.ratelimit, SEARCH_CREDIT_US, begun) > 0 ||
	    netlink_get_link(
		links_netlink(), child_settings()->bridge, &bridge) == -1)
		return false;
	found.bridge = bridge.index;
	netlink_list_links(links_netlink(), keep_port, &found);
	askers.nseen = 0;
	for (size_t i = 0; i < found.n; i++) {
		read_namespace(found.nsids[i], &reading);
		if (!ARRAY_RESERVE(askers.seen, askers.size,
			askers.nseen + reading.n, SIZE_MAX))
			break;
		for (size_t j = 0; j < reading.n; j++) {
			askers.seen[askers.nseen].addr =
			    ipnet_ipv4(&reading.list[j]);
			askers.seen[askers.nseen++].nsid = found.nsids[i];
		}
	}
	ratelimit_spend(&askers.ratelimit,
	    SEARCH_SHARE * (clock_us(CLOCK_MONOTONIC) - begun), begun);
	return true;
}

/*
 * Writes the networks of the namespace that has this address. Returns false
 * unless the address is still where the last search found it.
 */
static bool
find(uint32_t addr, struct imsg_dns_networks *answer)
{
	struct reading reading = {0};
	bool there = false;

	for (size_t i = 0; i < askers.nseen && reading.n == 0; i++)
		if (askers.seen[i].addr == addr)
			read_namespace(askers.seen[i].nsid, &reading);
	for (size_t i = 0; i < reading.n; i++)
		there |= ipnet_ipv4(&reading.list[i]) == addr;
	for (size_t i = 0; there && i < reading.n; i++) {
		ipnet_clear_host_bits(&reading.list[i]);
		answer->list[i].addr = ipnet_ipv4(&reading.list[i]);
		answer->list[i].len = reading.list[i].len;
		answer->n++;
	}
	return there;
}

static void
handle_asker(void *arg, struct imsg *imsg)
{
	const uint32_t *addr = imsg->data;
	struct imsg_dns_networks answer;

	memset(&answer, 0, sizeof(answer));
	if (!find(*addr, &answer) && search())
		find(*addr, &answer);
	pipe_send(askers.pipe, IMSG_DNS_NETWORKS, imsg->hdr.id, -1, &answer,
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
	pipe_free(askers.pipe);
	askers.pipe = NULL;
}

void
dns_subnets_connect(int fd)
{
	pipe_free(askers.pipe);
	askers.pipe = pipe_new(child_base(), fd, table,
	    sizeof(table) / sizeof(table[0]), ended, NULL);
	if (askers.pipe == NULL)
		fatal("cannot use the pipe to the dns process");
}
