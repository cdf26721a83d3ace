#include <string.h>

#include "weaved/netcfg/nft.h"
#include "weaved/netcfg/policy/denied.h"

/* A key of the set "denied", in network byte order. */
struct key {
	uint32_t client, server;
	uint8_t protocol, pad[3];
	uint16_t port, pad2;
};

struct listener {
	void (*found)(const struct policy_denied *);
};

static void report(const struct nft_element *, void *);
static void add_packets(const struct nft_element *, void *);

static void
report(const struct nft_element *element, void *arg)
{
	const struct listener *listener = arg;
	struct policy_denied denied = {.packets = element->packets};
	struct key key;

	memcpy(&key, element->key.data, sizeof(key));
	denied.client = ntohl(key.client);
	denied.server = ntohl(key.server);
	denied.protocol = key.protocol;
	denied.port = ntohs(key.port);
	if (element->expires / 1000 < DENIED_SECONDS)
		denied.ago =
		    DENIED_SECONDS - (uint32_t)(element->expires / 1000);
	listener->found(&denied);
}

void
denied_list(
    const char *table, void (*found)(const struct policy_denied *denied))
{
	nft_each_element(
	    NFPROTO_INET, table, "denied", report, &(struct listener){found});
}

static void
add_packets(const struct nft_element *element, void *arg)
{
	uint64_t *sum = arg;

	*sum += element->packets;
}

uint64_t
denied_count(const char *table)
{
	uint64_t sum = 0;

	nft_each_element(NFPROTO_INET, table, "blocked", add_packets, &sum);
	return sum;
}
