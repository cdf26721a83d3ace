#include <sys/param.h>

#include <sodium.h>
#include <stdio.h>

#include "weaved/netcfg/nft/nft_copy.h"
#include "weaved/netcfg/policy/domain_rules.h"
#include "weaved/privsep/child.h"

#define NAME_SIZE 32
#define ADDRESSES_MAX 65536 /* elements in each set */
#define PODS_MAX 4096
#define KEPT_MINUTES 7200 /* as long as conntrack keeps an idle connection */
#define DYNAMIC (NFT_SET_EVAL | NFT_SET_TIMEOUT)
/* Rate limit per pod, for copied answers and for queued packets. */
#define BUDGET "timeout 1m limit rate over 1000/second burst 5000 packets"
#define COUNT "{ meta protocol timeout 1m counter }"
#define FIRST "ct status & confirmed == 0"
/* Conntrack labels. */
#define MAY_MATCH "0x20"
#define WAS_HELD "0x40"

struct successor {
	struct nft_batch *batch;
	bool kept;
	char set[NAME_SIZE];
};

static const struct {
	const char *ip, *type, *suffix;
} families[2] = {{"ip", "ipv4_addr", ""}, {"ip6", "ipv6_addr", "_6"}};

static const char *set_name(
    const struct domain_id *, bool, bool, char[NAME_SIZE]);
static void write_limited(
    struct nft_batch *, const char *, const char *, const char *);
static void write_shared(struct nft_batch *, const char *);
static void inherit(const struct nft_element *, void *);

static const char *
set_name(const struct domain_id *id, bool kept, bool ipv6, char name[NAME_SIZE])
{
	char hex[2 * sizeof(*id) + 1];

	sodium_bin2hex(hex, sizeof(hex), id->bytes, sizeof(*id));
	snprintf(name, NAME_SIZE, "%s%s%s", kept ? NFT_KEPT : "name_", hex,
	    families[ipv6].suffix);
	return name;
}

/* Makes a chain that ends early for pods that exceed their budget. */
static void
write_limited(struct nft_batch *batch, const char *chain, const char *pod,
    const char *beyond)
{
	char set[NAME_SIZE];

	nft_add_chain(batch, chain);
	for (int i = 0; i < 2; i++) {
		snprintf(
		    set, sizeof(set), "%s_budget%s", chain, families[i].suffix);
		nft_add_set(batch, set, families[i].type, DYNAMIC, PODS_MAX);
		nft_add_rule(batch, chain, "update @%s { %s %s " BUDGET " } %s",
		    set, families[i].ip, pod, beyond);
	}
}

/*
 * The queue has no "bypass" flag, which would accept packets while no process
 * listens.
 */
static void
write_shared(struct nft_batch *batch, const char *queue)
{
	nft_add_set(batch, DOMAIN_FULL, "ether_type", DYNAMIC, 8);
	nft_add_set(batch, DOMAIN_FLOOD, "ether_type", DYNAMIC, 8);
	write_limited(batch, "copies", "daddr",
	    "update @" DOMAIN_FLOOD " " COUNT " return");
	for (int i = 0; i < 2; i++)
		nft_add_rule(batch, "copies", "log group %d", DOMAIN_GROUP + i);
	write_limited(batch, "hold", "saddr", "return");
	nft_add_rule(batch, "hold", "ct label set " WAS_HELD);
	nft_add_rule(batch, "hold", "%s num %d", queue, DOMAIN_GROUP);
}

const char *
domain_probe(struct reason *why)
{
	static const char *const queues[] = {"queue", "xt queue"};
	struct nft_batch batch;

	for (size_t i = 0; i < 2; i++) {
		nft_begin(&batch, NFPROTO_INET, "weaved-test-of-names");
		nft_replace_table(&batch);
		write_shared(&batch, queues[i]);
		nft_remove_table(&batch);
		if (nft_commit(&batch, why)) {
			reason_set(why, CAUSE_NONE);
			return queues[i];
		}
	}
	return NULL;
}

/* NodeLocal DNSCache answers from this host, without connection tracking. */
void
domain_frame(struct nft_batch *batch, const struct ruleset_conf *conf)
{
	const struct settings *set = child_settings();
	char net[IPNET_STRLEN];

	write_shared(batch, conf->queue);
	nft_insert_rule(batch, "deny",
	    "ct label & " MAY_MATCH " != 0 ct label & " WAS_HELD " == 0 " FIRST
	    " jump hold");
	nft_add_chain(batch, DOMAIN_CHAIN);
	nft_add_chain(batch, "cached");
	nft_insert_rule(batch, "stateless",
	    "th sport 53 ct state untracked iif 0 fib saddr type local jump cached");
	for (size_t i = 0; i < set->npolicy_dns; i++) {
		const bool ipv6 = set->policy_dns[i].family == AF_INET6;
		const char *ip = families[ipv6].ip;

		if (ipv6 && conf->ip6map.prefix.family == 0)
			continue;
		ipnet_format(&set->policy_dns[i], net);
		nft_add_rule(batch, DOMAIN_CHAIN,
		    "ct original %s daddr %s goto copies", ip, net);
		nft_add_rule(batch, "cached",
		    "%s saddr %s %s daddr @isolated%s goto copies", ip, net, ip,
		    families[ipv6].suffix);
	}
}

void
domain_sets(struct nft_batch *batch, const struct domain_id *id, bool add)
{
	char name[NAME_SIZE];

	for (int i = 0; i < 4; i++) {
		set_name(id, i / 2, i % 2, name);
		if (add)
			nft_add_set(batch, name, families[i % 2].type,
			    i / 2 ? DYNAMIC : NFT_SET_TIMEOUT, ADDRESSES_MAX);
		else
			nft_delete_set(batch, name);
	}
}

/*
 * Copies an element. A timeout of less than a jiffy would mean "never expires",
 * so use at least 20 ms.
 */
static void
inherit(const struct nft_element *element, void *arg)
{
	const struct successor *successor = arg;
	struct nft_element copy = {
	    element->key, .expires = MAX(element->expires, 20)};

	copy.timeout =
	    MAX(copy.expires, successor->kept * UINT64_C(60000) * KEPT_MINUTES);
	nft_add_element(successor->batch, successor->set, &copy);
}

void
domain_inherit(
    struct nft_batch *batch, const char *table, const struct domain_id *id)
{
	for (int i = 0; i < 4; i++) {
		struct successor successor = {batch, i / 2};

		nft_each_element(NFPROTO_INET, table,
		    set_name(id, successor.kept, i % 2, successor.set), inherit,
		    &successor);
	}
}

void
domain_learn(struct nft_batch *batch, const char *chain)
{
	nft_add_rule(batch, chain,
	    "ct direction != original meta l4proto { tcp, udp } ct original proto-dst 53 jump " DOMAIN_CHAIN);
}

/* If the kept set is full, a connection is refused rather than cut later. */
void
domain_accept(struct nft_batch *batch, const char *chain,
    const struct domain_id *id, bool ipv6, const char *match)
{
	char fresh[NAME_SIZE], kept[NAME_SIZE], keep[128];
	const char *server = ipv6 ? "ct reply ip6 saddr" : "ct reply ip saddr";

	set_name(id, false, ipv6, fresh);
	snprintf(keep, sizeof(keep), "update @%s { %s timeout %dm } return",
	    set_name(id, true, ipv6, kept), server, KEPT_MINUTES);
	nft_add_rule(batch, chain, "ct status confirmed %s @%s %s%s", server,
	    kept, match, keep);
	nft_add_rule(batch, chain, "%s @%s %sfib daddr type != local %s",
	    server, fresh, match, keep);
	nft_add_rule(batch, chain,
	    FIRST " %sfib daddr type != local ct label set " MAY_MATCH
		  " %s @%s update @" DOMAIN_FULL " " COUNT,
	    match, server, fresh);
}

/*
 * An element gets an eighth more time, so that most DNS answers need no
 * transaction. Renewals have a transaction of their own, which succeeds even if
 * a set is full.
 */
bool
domain_admit(const char *table, const struct domain_id *id,
    const struct learned *learned, uint64_t ms)
{
	struct nft_batch added, renewed;
	char set[NAME_SIZE];
	struct reason why;
	bool done;

	if (!nft_has_set(NFPROTO_INET, table, set_name(id, false, false, set)))
		return true;
	nft_begin(&added, NFPROTO_INET, table);
	nft_begin(&renewed, NFPROTO_INET, table);
	for (size_t i = 0; i < learned->naddrs; i++) {
		const struct ipaddr *addr = &learned->addrs[i];
		const size_t len = ipaddr_is_ipv4(*addr) ? 4 : 16;
		struct nft_element element = {
		    .expires = ms + ms / 8, .timeout = ms + ms / 8};
		uint64_t left;

		if (!ipaddr_is_dialable(*addr))
			continue;
		nft_key_add(&element.key, addr->bytes + 16 - len, len);
		left = nft_time_left(NFPROTO_INET, table,
		    set_name(id, false, len == 16, set), &element.key);
		if (left == 0)
			nft_add_element(&added, set, &element);
		else if (left < ms) {
			/*
			 * Add, delete, add: the element may expire at any
			 * moment, and old kernels do not update the timeout of
			 * an existing one.
			 */
			nft_add_element(&renewed, set, &element);
			nft_delete_element(&renewed, set, &element.key);
			nft_add_element(&renewed, set, &element);
		}
	}
	done = nft_commit(&renewed, &why);
	return nft_commit(&added, &why) && done;
}
