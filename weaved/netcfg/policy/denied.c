#include <string.h>

#include "weaved/netcfg/nft/nft.h"
#include "weaved/netcfg/policy/denied.h"

struct listener {
	void (*found)(const struct policy_denied *);
	uint32_t seconds; /* lifetime of an element */
};

static void report(const struct nft_element *, void *);
static void add_packets(const struct nft_element *, void *);

static void
report(const struct nft_element *element, void *arg)
{
	const struct listener *listener = arg;
	struct policy_denied denied = {.packets = element->packets};
	/* The key is client . server . protocol . port. */
	const size_t len = (element->key.len - 8) / 2;
	const uint8_t *key = element->key.data, *rest;

	if (len != 4 && len != 16)
		return;
	denied.client = denied.server = ipaddr_from_ipv4(0);
	memcpy(denied.client.bytes + 16 - len, key, len);
	memcpy(denied.server.bytes + 16 - len, key + len, len);
	rest = key + 2 * len;
	denied.protocol = rest[0];
	denied.port = (uint16_t)(rest[4] << 8 | rest[5]);
	if (element->expires / 1000 < listener->seconds)
		denied.ago =
		    listener->seconds - (uint32_t)(element->expires / 1000);
	listener->found(&denied);
}

bool
denied_read(const char *table, const char *set, uint32_t seconds,
    void (*found)(const struct policy_denied *denied))
{
	struct listener listener = {found, seconds};

	return nft_each_element(NFPROTO_INET, table, set, report, &listener);
}

void
denied_list(
    const char *table, void (*found)(const struct policy_denied *denied))
{
	denied_read(table, "denied", POLICY_DENIED_SECONDS, found);
	denied_read(table, "denied_6", POLICY_DENIED_SECONDS, found);
}

static void
add_packets(const struct nft_element *element, void *arg)
{
	uint64_t *sum = arg;

	*sum += element->packets;
}

uint64_t
denied_count(uint8_t family, const char *table, const char *set)
{
	uint64_t sum = 0;

	nft_each_element(family, table, set, add_packets, &sum);
	return sum;
}
