/*
 * Counts the packets of encryption-scope that are dropped, and reports them.
 * Each kind of drop has a set whose elements expire:
 *
 *   misrouted   the chain of this name drops packets to a node
 *   cleartext   the chain of this name drops packets from a node
 *   refused     another program's input rule drops or rejects a node's SYN
 *
 * A few drops are normal while two nodes switch, or a route is restored; so
 * only a count that keeps rising is reported.
 */
#include <sys/endian.h>

#include <stdio.h>
#include <string.h>

#include "weaved/netcfg/scope/scope_internal.h"

#define TIMEOUT "timeout 30s" /* a finding ends this long after the last drop */
#define ELEMENTS_MAX 1024
#define RISES_MIN 4 /* checks that must each find new drops */
/*
 * Our two input chains enclose those of firewalls, but not IPVS, which takes
 * the packets for its Services out of the hook.
 */
#define PRIORITY_FIRST (-1000)
#define PRIORITY_BEFORE_IPVS 97
/* Of the flags SYN and ACK, only the first is set. */
#define TCP_OPENS "meta l4proto tcp @th,104,8 & 0x12 == 0x02"

enum {
	MISROUTED,
	CLEARTEXT,
	REFUSED,
	KINDS
};

static struct kind {
	const char *sets[2]; /* for IPv4 and IPv6 */
	uint64_t packets; /* at the last check */
	/* checks with new drops since the sets were last empty */
	unsigned rises;
} kinds[KINDS] = {
    [MISROUTED] = {{"misrouted", "misrouted6"}},
    [CLEARTEXT] = {{"cleartext", "cleartext6"}},
    [REFUSED] = {{"refused", "refused6"}},
};

/* The words of nft(8) for IPv4 and IPv6. */
static const struct {
	const char *ip, *type;
	size_t len; /* of an address, bytes */
} families[2] = {{"ip", "ipv4_addr", 4}, {"ip6", "ipv6_addr", 16}};

struct sum {
	size_t family; /* that of the set which is being read */
	uint64_t packets;
	struct nft_element most; /* the element with the most drops */
	size_t most_family;
};

/* The chain has the name of the first set. "field" has the node's address. */
static void
write_dropping_chain(
    struct nft_batch *batch, const struct kind *kind, const char *field)
{
	const char *chain = kind->sets[0];

	nft_add_chain(batch, chain);
	for (size_t i = 0; i < 2; i++) {
		nft_add_set(batch, kind->sets[i], families[i].type,
		    NFT_SET_TIMEOUT | NFT_SET_EVAL, ELEMENTS_MAX);
		nft_add_rule(batch, chain,
		    "update @%s { %s %s " TIMEOUT " counter }", kind->sets[i],
		    families[i].ip, field);
	}
	nft_add_rule(batch, chain, "counter drop");
}

/*
 * A firewall that admits nodes by their uplink's name refuses what comes by the
 * bridge. To notice that in any kind of firewall, the first input chain records
 * each SYN from the overlay, and the last one deletes that record again. This
 * tells neither whose rule it was nor why, so the finding is only a note.
 */
static void
write_firewall_watch(struct nft_batch *batch, const char *bridge)
{
	char type[64], key[32], match[128];

	snprintf(match, sizeof(match),
	    "iifname \"%s\" " TCP_OPENS " " SCOPE_LABELLED, bridge);
	nft_add_hook(
	    batch, "offered", "filter", NF_INET_LOCAL_IN, PRIORITY_FIRST);
	nft_add_hook(batch, "admitted", "filter", NF_INET_LOCAL_IN,
	    PRIORITY_BEFORE_IPVS);
	for (size_t i = 0; i < 2; i++) {
		const char *set = kinds[REFUSED].sets[i];

		snprintf(
		    type, sizeof(type), "%s . inet_service", families[i].type);
		snprintf(
		    key, sizeof(key), "%s saddr . th dport", families[i].ip);
		nft_add_set(batch, set, type, NFT_SET_TIMEOUT | NFT_SET_EVAL,
		    ELEMENTS_MAX);
		nft_add_rule(batch, "offered",
		    "%s update @%s { %s " TIMEOUT " counter }", match, set,
		    key);
		nft_add_rule(
		    batch, "admitted", "%s delete @%s { %s }", match, set, key);
	}
}

void
scope_drops_write(struct nft_batch *batch, const char *bridge)
{
	write_dropping_chain(batch, &kinds[MISROUTED], "daddr");
	write_dropping_chain(batch, &kinds[CLEARTEXT], "saddr");
	write_firewall_watch(batch, bridge);
}

/*
 * Adds an element to the sum. Skips one with a single packet, because the
 * firewall may be about to admit that packet.
 */
static void
add_up(const struct nft_element *element, void *arg)
{
	struct sum *sum = arg;

	if (element->packets < 2)
		return;
	sum->packets += element->packets;
	if (element->packets > sum->most.packets) {
		sum->most = *element;
		sum->most_family = sum->family;
	}
}

/*
 * Sets *why from the element with the most drops. Its key is the node's address
 * and, for REFUSED, our port.
 */
static void
describe(const struct kind *kind, const struct sum *sum, struct reason *why)
{
	const uint8_t *key = sum->most.key.data;
	const size_t len = families[sum->most_family].len;
	struct ipaddr addr = ipaddr_from_ipv4(0);
	char text[IPADDR_STRLEN];

	memcpy(addr.bytes + sizeof(addr.bytes) - len, key, len);
	ipaddr_format(addr, text);
	if (kind == &kinds[REFUSED])
		reason_set(why, CAUSE_SCOPE_FIREWALL, text,
		    DETAIL("%u", be16dec(key + len)));
	else if (kind == &kinds[MISROUTED])
		reason_set(why, CAUSE_SCOPE_MISROUTED, text);
	else
		reason_set(why, CAUSE_SCOPE_CLEARTEXT, text);
}

void
scope_drops_check(const char *table, struct reason *why)
{
	reason_set(why, CAUSE_NONE);
	for (struct kind *kind = kinds; kind < kinds + KINDS; kind++) {
		struct sum sum = {0};

		for (sum.family = 0; sum.family < 2; sum.family++)
			nft_each_element(NFPROTO_INET, table,
			    kind->sets[sum.family], add_up, &sum);
		if (sum.packets == 0)
			kind->rises = 0;
		else if (sum.packets > kind->packets)
			kind->rises++;
		kind->packets = sum.packets;
		if (kind->rises >= RISES_MIN && why->cause == CAUSE_NONE)
			describe(kind, &sum, why);
	}
}
