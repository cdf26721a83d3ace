#include <netinet/in.h>
#include <stdio.h>
#include <string.h>

#include "weaved/netcfg/policy/denied.h"
#include "weaved/netcfg/policy/script.h"

#define WITH_PORTS "{ tcp, udp, sctp }"
#define PRIORITY 95 /* of our hooks: just before source addresses change */
#define DENIED_MAX 2048 /* number of refused connections that are remembered */
#define NAME_SIZE 16 /* of a numbered set or chain, bytes */

static const char *set_name(uint32_t, char[NAME_SIZE]);
static const char *chain_name(uint32_t, char[NAME_SIZE]);
static void write_element(
    struct nft_batch *, const char *, struct nft_key, bool);
static void write_member(struct nft_batch *, const struct mirror_set *,
    const struct policy_member *, bool);
static void write_rule(
    struct nft_batch *, uint32_t, const struct policy_rule *, bool);
static void write_entry(
    struct nft_batch *, const char *, uint32_t, uint32_t, uint32_t);

const char *
script_table_name(const char *bridge, unsigned slot, char buf[SCRIPT_TABLE_MAX])
{
	snprintf(buf, SCRIPT_TABLE_MAX, "weaved-%s-network-policy-%u", bridge,
	    slot + 1);
	return buf;
}

static const char *
set_name(uint32_t number, char buf[NAME_SIZE])
{
	snprintf(buf, NAME_SIZE, "s%u", number);
	return buf;
}

static const char *
chain_name(uint32_t number, char buf[NAME_SIZE])
{
	snprintf(buf, NAME_SIZE, "c%u", number);
	return buf;
}

/*
 * The chains of pods, "c1" and so on, end by going to the chain "refuse". Every
 * pod may talk to its own host, and to itself by way of a service. The chain
 * "refuse" lets these packets pass and drops all others.
 */
void
script_table(struct nft_batch *batch)
{
	nft_replace_table(batch);
	nft_add_set(batch, "egress", "ipv4_addr : verdict", 0, 0);
	nft_add_set(batch, "ingress", "ipv4_addr : verdict", 0, 0);
	nft_add_set(batch, "isolated", "ipv4_addr", 0, 0);
	nft_add_set(batch, "waiting", "ipv4_addr", 0, 0);
	nft_add_set(batch, "itself", "ipv4_addr . ipv4_addr", 0, 0);
	nft_add_set(batch, "denied",
	    "ipv4_addr . ipv4_addr . inet_proto . inet_service",
	    NFT_SET_EVAL | NFT_SET_TIMEOUT, DENIED_MAX);
	nft_add_set(batch, "blocked", "ether_type", NFT_SET_EVAL, 2);

	nft_add_chain(batch, "refuse");
	nft_add_rule(batch, "refuse", "fib saddr type local return");
	nft_add_rule(batch, "refuse",
	    "ct original ip saddr . ct reply ip saddr @itself return");
	nft_add_rule(batch, "refuse",
	    "ct direction original meta l4proto " WITH_PORTS " update @denied "
	    "{ ip saddr . ip daddr . meta l4proto . th dport timeout %dm "
	    "counter }",
	    DENIED_SECONDS / 60);
	nft_add_rule(batch, "refuse",
	    "ct state new update @blocked { meta protocol counter }");
	nft_add_rule(batch, "refuse", "drop");

	nft_add_chain(batch, "stateless");
	nft_add_rule(batch, "stateless", "fib saddr type local return");
	nft_add_rule(batch, "stateless", "ip saddr @isolated drop");
	nft_add_rule(batch, "stateless", "ip daddr @isolated drop");
	nft_add_rule(batch, "stateless", "ip saddr @waiting drop");
	nft_add_rule(batch, "stateless", "ip daddr @waiting drop");

	nft_add_chain(batch, "ipv6");
	nft_add_chain(batch, "wait");
}

/*
 * "ct original ip saddr" is the client's address before SNAT, and "ct reply ip
 * saddr" is the server's address after DNAT. The rules use these two addresses
 * to check every packet of a connection, in both directions. So a change of the
 * rules applies at once to existing connections, too.
 */
void
script_enforce(struct nft_batch *batch)
{
	nft_add_hook(
	    batch, "enforce", "filter", NF_INET_POST_ROUTING, PRIORITY);
	nft_add_rule(batch, "enforce", "ct state related accept");
	nft_add_rule(
	    batch, "enforce", "ct state invalid,untracked jump stateless");
	nft_add_rule(batch, "enforce", "jump wait");
	nft_add_rule(batch, "enforce", "ct original ip saddr vmap @egress");
	nft_add_rule(batch, "enforce", "ct reply ip saddr vmap @ingress");
	nft_add_rule(batch, "enforce", "meta nfproto ipv6 jump ipv6");
}

/*
 * Although this table blocks new connections of pods, it lets their ICMPv6
 * packets pass, because IPv6 has no other way to find neighbours.
 */
void
script_closed(struct nft_batch *batch, const char *bridge)
{
	nft_replace_table(batch);
	nft_add_chain(batch, "closed");
	nft_add_rule(batch, "closed", "ct state established,related return");
	nft_add_rule(batch, "closed", "fib saddr type local return");
	nft_add_rule(batch, "closed", "meta l4proto icmpv6 return");
	nft_add_rule(batch, "closed", "counter drop");
	nft_add_hook(
	    batch, "enforce", "filter", NF_INET_POST_ROUTING, PRIORITY);
	nft_add_rule(batch, "enforce", "oifname \"%s\" jump closed", bridge);
	nft_add_hook(batch, "outward", "filter", NF_INET_FORWARD, PRIORITY);
	nft_add_rule(batch, "outward", "iifname \"%s\" jump closed", bridge);
}

void
script_set(struct nft_batch *batch, const struct policy_set *set)
{
	char name[NAME_SIZE];

	nft_add_set(batch, set_name(set->set, name),
	    set->kind == POLICY_ADDRESS_PORTS ? "ipv4_addr . inet_service"
					      : "ipv4_addr",
	    set->kind == POLICY_NETWORKS ? NFT_SET_INTERVAL : 0, 0);
}

static void
write_element(
    struct nft_batch *batch, const char *set, struct nft_key key, bool add)
{
	if (add)
		nft_add_element(batch, set, &(struct nft_element){key});
	else
		nft_delete_element(batch, set, &key);
}

/* A set of networks never loses members. */
static void
write_member(struct nft_batch *batch, const struct mirror_set *set,
    const struct policy_member *member, bool add)
{
	struct nft_key key = nft_ipv4(member->first);
	const struct nft_key last = nft_ipv4(member->last);
	const uint16_t port = htons(member->port);
	char name[NAME_SIZE];

	set_name(set->number, name);
	if (set->kind == POLICY_ADDRESS_PORTS)
		nft_key_add(&key, &port, sizeof(port));
	if (set->kind == POLICY_NETWORKS)
		nft_add_range(batch, name, &key, &last);
	else
		write_element(batch, name, key, add);
}

void
script_members(struct nft_batch *batch, const struct mirror_set *set,
    size_t from, size_t end)
{
	for (size_t i = from; i < end; i++) {
		const struct policy_member member = mirror_member(set, i);

		write_member(batch, set, &member, true);
	}
}

static void
write_rule(struct nft_batch *batch, uint32_t chain,
    const struct policy_rule *rule, bool egress)
{
	char protocol[24] = "", peers[48] = "", servers[64] = "";
	char ports[32 + POLICY_PORTS_MAX * sizeof("65535-65535, ")] = "";
	char name[NAME_SIZE];
	bool list = rule->nports > 1;

	if (rule->protocol != 0)
		snprintf(protocol, sizeof(protocol), "meta l4proto %u ",
		    rule->protocol);
	if (rule->peers != 0)
		snprintf(peers, sizeof(peers), "ct %s ip saddr @s%u ",
		    egress ? "reply" : "original", rule->peers);
	if (rule->servers != 0)
		snprintf(servers, sizeof(servers),
		    "ct reply ip saddr . ct reply proto-src @s%u ",
		    rule->servers);
	if (rule->nports > 0)
		snprintf(ports, sizeof(ports), "ct reply proto-src %s",
		    list ? "{ " : "");
	for (size_t i = 0, len = strlen(ports); i < rule->nports; i++)
		len += (size_t)snprintf(ports + len, sizeof(ports) - len,
		    "%u-%u%s", rule->ports[i].first, rule->ports[i].last,
		    i + 1 < rule->nports ? ", " : " ");
	nft_insert_rule(batch, chain_name(chain, name), "%s%s%s%s%sreturn",
	    protocol, peers, servers, ports, list ? "} " : "");
}

/*
 * Inserts each rule at the start of the chain, because the last rule of the
 * chain refuses all other packets. Rules without a set take the least time.
 * They are inserted last, so that they stand before the others and packets meet
 * them first.
 */
void
script_rules(struct nft_batch *batch, const struct mirror_chain *chain,
    size_t from, size_t end)
{
	const struct policy_rule *rules = chain->rules;

	for (int plain = 0; plain < 2; plain++)
		for (size_t i = from; i < end; i++) {
			if ((rules[i].peers == 0 && rules[i].servers == 0) ==
			    (plain == 1))
				write_rule(batch, chain->number, &rules[i],
				    chain->egress != 0);
		}
}

void
script_chain(struct nft_batch *batch, uint32_t chain)
{
	char name[NAME_SIZE];

	nft_add_chain(batch, chain_name(chain, name));
	nft_add_rule(batch, name, "goto refuse");
}

/*
 * Changes the chain that a map has for this address from "before" to "after".
 * Chain 0 means that the map has no entry for the address.
 */
static void
write_entry(struct nft_batch *batch, const char *map, uint32_t addr,
    uint32_t before, uint32_t after)
{
	char name[NAME_SIZE];
	const struct nft_element entry = {
	    nft_ipv4(addr), chain_name(after, name)};

	if (before == after)
		return;
	if (before != 0)
		nft_delete_element(batch, map, &entry.key);
	if (after != 0)
		nft_add_element(batch, map, &entry);
}

/*
 * Policies apply only to the IPv4 addresses of pods. To keep pods from getting
 * around the policies by IPv6, blocks TCP, UDP and SCTP over IPv6 to all pods
 * on this host while any of them is isolated. Only packets from the host itself
 * still pass.
 */
void
script_pod(struct nft_batch *batch, const char *bridge,
    const struct policy_pod *before, const struct policy_pod *after,
    size_t others)
{
	static const struct policy_pod none;
	bool was = before != NULL;
	bool is = after->ingress != 0 || after->egress != 0;
	const struct nft_key key = nft_ipv4(after->addr);
	struct nft_key twice = key;

	if (before == NULL)
		before = &none;
	write_entry(
	    batch, "egress", after->addr, before->egress, after->egress);
	write_entry(
	    batch, "ingress", after->addr, before->ingress, after->ingress);
	if (was == is)
		return;
	nft_key_add(&twice, key.data, key.len);
	write_element(batch, "isolated", key, is);
	write_element(batch, "itself", twice, is);
	if (others > 0)
		return;
	if (is)
		nft_add_rule(batch, "ipv6",
		    "oifname \"%s\" meta l4proto " WITH_PORTS
		    " fib saddr type != local counter drop",
		    bridge);
	else
		nft_flush_chain(batch, "ipv6");
}

/*
 * The chain "wait" has rules only while a new pod is blocked. Otherwise it is
 * empty, so that packets pass it quickly.
 */
void
script_waiting(struct nft_batch *batch, uint32_t addr, bool closed, bool old,
    size_t others)
{
	const struct nft_element element = {
	    nft_ipv4(addr), .comment = old ? SCRIPT_OLD : NULL};

	nft_add_element(batch, "waiting", &element);
	/* The kernel only deletes what is there, hence the addition above. */
	if (!closed)
		nft_delete_element(batch, "waiting", &element.key);
	if (others > 0)
		return;
	if (closed) {
		nft_add_rule(
		    batch, "wait", "ct original ip saddr @waiting jump refuse");
		nft_add_rule(
		    batch, "wait", "ct reply ip saddr @waiting jump refuse");
	} else
		nft_flush_chain(batch, "wait");
}

void
script_change(struct nft_batch *batch, const char *bridge,
    const struct mirror *mirror, uint32_t type, const void *data)
{
	const struct policy_members *members = data;
	const struct policy_number *number = data;
	const struct policy_rules *rules = data;
	const struct policy_pod *pod = data, *before;
	const struct mirror_set *set;
	struct mirror_chain chain;
	char name[NAME_SIZE];

	switch (type) {
	case POLICY_SET:
		script_set(batch, data);
		break;
	case POLICY_SET_GONE:
		nft_delete_set(batch, set_name(number->number, name));
		break;
	case POLICY_MEMBERS:
		set = mirror_set(mirror, members->set);
		for (size_t i = 0; set != NULL && i < members->n; i++)
			write_member(
			    batch, set, &members->members[i], !members->gone);
		break;
	case POLICY_RULES:
		if (mirror_chain(mirror, rules->chain) == NULL)
			script_chain(batch, rules->chain);
		chain = (struct mirror_chain){rules->chain, rules->egress,
		    rules->n, (struct policy_rule *)(uintptr_t)rules->rules};
		script_rules(batch, &chain, 0, rules->n);
		break;
	case POLICY_CHAIN_GONE:
		nft_delete_chain(batch, chain_name(number->number, name));
		break;
	default:
		before = mirror_pod(mirror, pod->addr);
		script_pod(batch, bridge, before, pod,
		    mirror->npods - (before != NULL));
		break;
	}
}
