/*
 * The two chains in which the table of encryption-scope drops packets, and the
 * warnings about them. Each chain counts by the other node's address, in a set
 * whose elements expire. A few drops are normal while two nodes switch, or a
 * route is restored; so only a count that keeps rising is reported.
 */
#include <stdio.h>
#include <string.h>

#include "weaved/netcfg/scope/scope_internal.h"

#define TIMEOUT "timeout 30s" /* a warning ends this long after the last drop */
#define ADDRESSES_MAX 64
#define RISES_MIN 4 /* checks that must each find new drops */

static struct kind {
	const char *chain;
	const char *sets[2]; /* for IPv4 and IPv6 */
	const char *field; /* the other node's address */
	enum cause cause;
	uint64_t packets; /* at the last check */
	/* checks with new drops since the sets were last empty */
	unsigned rises;
} kinds[] = {
    {"misrouted", {"misrouted", "misrouted6"}, "daddr", CAUSE_SCOPE_MISROUTED},
    {"cleartext", {"cleartext", "cleartext6"}, "saddr", CAUSE_SCOPE_CLEARTEXT},
};

#define KINDS (sizeof(kinds) / sizeof(kinds[0]))

struct sum {
	uint64_t packets;
	struct nft_element most; /* the address with the most drops */
};

static void add_up(const struct nft_element *, void *);
static struct ipaddr address_of(const struct nft_key *);

void
scope_drops_write(struct nft_batch *batch)
{
	for (const struct kind *kind = kinds; kind < kinds + KINDS; kind++) {
		nft_add_chain(batch, kind->chain);
		for (size_t i = 0; i < 2; i++) {
			nft_add_set(batch, kind->sets[i],
			    i == 0 ? "ipv4_addr" : "ipv6_addr",
			    NFT_SET_TIMEOUT | NFT_SET_EVAL, ADDRESSES_MAX);
			nft_add_rule(batch, kind->chain,
			    "update @%s { %s %s " TIMEOUT " counter }",
			    kind->sets[i], i == 0 ? "ip" : "ip6", kind->field);
		}
		nft_add_rule(batch, kind->chain, "counter drop");
	}
}

static void
add_up(const struct nft_element *element, void *arg)
{
	struct sum *sum = arg;

	sum->packets += element->packets;
	if (element->packets > sum->most.packets)
		sum->most = *element;
}

static struct ipaddr
address_of(const struct nft_key *key)
{
	struct ipaddr addr;
	uint32_t ipv4;

	if (key->len == sizeof(ipv4)) {
		memcpy(&ipv4, key->data, sizeof(ipv4));
		return ipaddr_from_ipv4(ntohl(ipv4));
	}
	memcpy(addr.bytes, key->data, sizeof(addr.bytes));
	return addr;
}

void
scope_drops_check(const char *table, struct reason *why)
{
	char text[IPADDR_STRLEN];

	reason_set(why, CAUSE_NONE);
	for (struct kind *kind = kinds; kind < kinds + KINDS; kind++) {
		struct sum sum = {0};

		for (size_t i = 0; i < 2; i++)
			nft_each_element(
			    NFPROTO_INET, table, kind->sets[i], add_up, &sum);
		if (sum.packets == 0)
			kind->rises = 0;
		else if (sum.packets > kind->packets)
			kind->rises++;
		kind->packets = sum.packets;
		if (kind->rises >= RISES_MIN && why->cause == CAUSE_NONE)
			reason_set_detail(why, kind->cause, "%s",
			    ipaddr_format(address_of(&sum.most.key), text));
	}
}
