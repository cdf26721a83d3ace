/*
 * Generates the nftables ruleset for network policies. If pod 10.32.0.7 admits
 * only TCP port 80 from the pods in set 1, the core of the table is:
 *
 *    map ingress   { 10.32.0.7 : jump c1 }
 *    chain enforce { hook postrouting priority 95
 *                    ct state invalid,related,untracked jump stateless
 *                    jump wait
 *                    ct original ip saddr vmap @egress
 *                    ct reply ip saddr vmap @ingress
 *                    meta priority != 0 jump ports }
 *    chain c1      { meta l4proto 6 ct original ip saddr @s1
 *                        ct reply proto-src 80 return
 *                    goto refuse }
 *
 * A pod's chain allows a packet by "return", so that both the client's and the
 * server's chain see it. Every packet is checked, not only the first of a
 * connection. A bridged packet takes these steps:
 *
 *  1. Bridge prerouting, "senders" (ports.c). If an isolated port sends from
 *     an address that is not its own, the priority becomes the port's key.
 *  2. br_netfilter runs conntrack and DNAT. Our chain "senders" then checks
 *     a packet that has such a priority against that port's chains.
 *  3. Bridge forward, "frames" (ports.c). As in step 1, for the output port
 *     and the destination address.
 *  4. Postrouting, "enforce", before SNAT. "stateless" accepts related and
 *     local packets, and drops others of isolated pods. "wait" refuses new
 *     pods. Then come the client's egress chain, the server's ingress chain,
 *     and in "ports" the chains of the port that step 3 marked.
 *  5. If no rule of a pod's chain matches, "refuse" still allows packets from
 *     this host, and a pod's connections to itself.
 *  6. "deny" is the end of every refusal, by whichever tier. It still allows
 *     neighbour discovery, IGMP and MLD, and records and drops the rest. But
 *     if a DNS answer could make a domainNames rule match, it first queues a
 *     connection's first packet once, until the learner has read all earlier
 *     answers (domain_rules.h). It does not record a packet that step 3 marked:
 *     that is addressed to a group or to another pod, and the bridge has
 *     flooded it to this port.
 *
 * A packet that is routed to the bridge skips step 3; see write_routed(). One
 * for this host is checked only under cluster policies, in the chain "node".
 */

#include <sys/utsname.h>

#include <netinet/in.h>
#include <stdio.h>
#include <string.h>

#include "weaved/netcfg/policy/denied.h"
#include "weaved/netcfg/policy/domain_rules.h"
#include "weaved/netcfg/policy/ruleset.h"

#define WITH_PORTS "{ tcp, udp, sctp }"
#define IS_TO "meta priority & 0xf8000000 == 0xe0000000" /* see RULESET_FROM */
#define PRIORITY 95 /* of our hooks: just before source addresses change */
#define NAME_SIZE 24 /* size of a set's or chain's name, bytes */
/* sizes of the parts of a rule's text, bytes */
#define PORTS_SIZE (32 + POLICY_PORTS_MAX * sizeof("65535-65535, "))
#define MATCH_SIZE 512
#define VERDICT_SIZE (NAME_SIZE + 8)

/* The forms in which a set can have a pod's key. */
enum form {
	FORM_IPV4,
	FORM_IP6,
	FORM_TO, /* the priority of a packet to a port */
	FORM_FROM, /* the priority of a packet from a port */
	FORMS
};

#define FAMILIES FORM_TO /* the forms before this one are addresses */

/* Each set exists once for each form, with a suffix to its name. */
static const struct {
	const char *suffix, *type, *ip;
} forms[FORMS] = {
    {"", "ipv4_addr", "ip"},
    {"_6", "ipv6_addr", "ip6"},
    {"_to", "classid"},
    {"_from", "classid"},
};

static bool is_port_form(enum form);
static bool has_form(const struct ruleset_conf *, enum form);
static bool encode_key(
    const struct ruleset_conf *, enum form, uint32_t, struct nft_key *);
static bool encode_pod_key(
    const struct ruleset_conf *, enum form, uint32_t, struct nft_key *);
static const char *form_name(const char *, enum form, char[NAME_SIZE]);
static const char *set_name(uint32_t, enum form, char[NAME_SIZE]);
static const char *chain_name(uint32_t, char[NAME_SIZE]);
static const char *lower_name(uint32_t, char[NAME_SIZE]);
static void write_sets(struct nft_batch *, enum form);
static void write_refuse(struct nft_batch *, enum form);
static void write_neighbours(struct nft_batch *, const char *, const char *);
static void begin_stateless(struct nft_batch *);
static void write_stateless(struct nft_batch *, enum form);
static void write_port_chains(struct nft_batch *);
static void write_routed(struct nft_batch *, const struct ruleset_conf *);
static bool set_has_form(const struct ruleset_conf *, uint32_t, enum form);
static void write_set_member(struct nft_batch *, const struct ruleset_conf *,
    const struct mirror_set *, enum form, struct policy_member, bool);
static void write_range6(struct nft_batch *, const struct ruleset_conf *,
    uint32_t, const struct policy_range *);
static void format_ports(const struct policy_rule *, char[PORTS_SIZE]);
static void format_match(const struct mirror_chain *,
    const struct policy_rule *, enum form, char[MATCH_SIZE]);
static void format_verdict(const struct mirror_chain *,
    const struct policy_rule *, char[VERDICT_SIZE]);
static void write_rule(struct nft_batch *, const struct mirror *,
    const struct mirror_chain *, const struct policy_rule *, enum form);
static bool uses_set(const struct policy_rule *);
static bool rule_has_form(const struct ruleset_conf *, const struct mirror *,
    const struct policy_rule *, enum form);
static void write_element(
    struct nft_batch *, const char *, enum form, struct nft_key, bool);
static void write_map_entry(struct nft_batch *, const char *, enum form,
    struct nft_key, uint32_t, uint32_t);
static void append_rules(struct nft_batch *, const struct ruleset_conf *,
    const struct mirror *, const struct mirror_chain *, size_t, size_t);
static void insert_rules(struct nft_batch *, const struct ruleset_conf *,
    const struct mirror *, const struct mirror_chain *, size_t, size_t);
static void delete_set(
    struct nft_batch *, const struct ruleset_conf *, const struct mirror_set *);
static void change_members(struct nft_batch *, const struct ruleset_conf *,
    const struct mirror_set *, const struct policy_members *);
static void add_rules(struct nft_batch *, const struct ruleset_conf *,
    const struct mirror *, const struct policy_rules *);
static void delete_chain(struct nft_batch *, const struct ruleset_conf *,
    const struct mirror *, uint32_t);

const char *
ruleset_table_name(
    const char *bridge, unsigned slot, char buf[RULESET_TABLE_MAX])
{
	if (slot == RULESET_PORTS)
		snprintf(
		    buf, RULESET_TABLE_MAX, "weaved-%s-network-ports", bridge);
	else
		snprintf(buf, RULESET_TABLE_MAX, "weaved-%s-network-policy-%u",
		    bridge, slot + 1);
	return buf;
}

static bool
is_port_form(enum form form)
{
	return form == FORM_TO || form == FORM_FROM;
}

/* Returns true if the table has sets of this form. */
static bool
has_form(const struct ruleset_conf *conf, enum form form)
{
	if (is_port_form(form))
		return !conf->lacks_port_rules;
	return form == FORM_IPV4 || conf->ip6map.prefix.family != 0;
}

/*
 * Encodes an address or a port's key in this form. Returns false if the table
 * or the address lacks that form.
 */
static bool
encode_key(const struct ruleset_conf *conf, enum form form, uint32_t addr,
    struct nft_key *key)
{
	const uint32_t priority =
	    form == FORM_FROM ? addr | RULESET_FROM : addr;
	struct ipnet addr6;

	*key = (struct nft_key){0};
	if (form == FORM_IPV4)
		*key = nft_ipv4(addr);
	else if (is_port_form(form))
		nft_key_add(key, &priority, sizeof(priority));
	else {
		addr6 = ip6_embed(&conf->ip6map, addr, 32);
		if (addr6.family != 0)
			nft_key_add(key, addr6.bytes, sizeof(addr6.bytes));
	}
	return key->len > 0 && has_form(conf, form);
}

/*
 * Like encode_key(), but gives a port only the forms of ports, and an address
 * only those of addresses.
 */
static bool
encode_pod_key(const struct ruleset_conf *conf, enum form form, uint32_t addr,
    struct nft_key *key)
{
	return POLICY_IS_PORT(addr) == is_port_form(form) &&
	    encode_key(conf, form, addr, key);
}

static const char *
form_name(const char *set, enum form form, char buf[NAME_SIZE])
{
	snprintf(buf, NAME_SIZE, "%s%s", set, forms[form].suffix);
	return buf;
}

static const char *
set_name(uint32_t number, enum form form, char buf[NAME_SIZE])
{
	snprintf(buf, NAME_SIZE, "s%u%s", number, forms[form].suffix);
	return buf;
}

static const char *
chain_name(uint32_t number, char buf[NAME_SIZE])
{
	snprintf(buf, NAME_SIZE, "c%u", number);
	return buf;
}

/* Names the lower list of a tiered chain. */
static const char *
lower_name(uint32_t number, char buf[NAME_SIZE])
{
	snprintf(buf, NAME_SIZE, "l%u", number);
	return buf;
}

bool
ruleset_knows_iif(void)
{
	struct utsname kernel;

	return uname(&kernel) == 0 && strverscmp(kernel.release, "5.5") >= 0;
}

void
ruleset_replace(struct nft_batch *batch, const struct ruleset_conf *conf)
{
	if (conf->owned)
		nft_replace_owned_table(batch);
	else
		nft_replace_table(batch);
}

static void
write_sets(struct nft_batch *batch, enum form form)
{
	const char *type = forms[form].type;
	char name[NAME_SIZE], text[64];

	nft_add_set(batch, form_name("waiting", form, name), type, 0, 0);
	snprintf(text, sizeof(text), "%s : verdict", type);
	nft_add_set(batch, form_name("ingress", form, name), text, 0, 0);
	nft_add_set(batch, form_name("egress", form, name), text, 0, 0);
	if (is_port_form(form))
		return;
	nft_add_set(batch, form_name("isolated", form, name), type, 0, 0);
	snprintf(text, sizeof(text), "%s . %s", type, type);
	nft_add_set(batch, form_name("itself", form, name), text, 0, 0);
}

/* Exempts a pod's connections to itself, and adds the rules that record. */
static void
write_refuse(struct nft_batch *batch, enum form form)
{
	const char *ip = forms[form].ip, *suffix = forms[form].suffix;

	nft_add_rule(batch, "refuse",
	    "ct original %s saddr . ct reply %s saddr @itself%s return", ip, ip,
	    suffix);
	denied_write(batch, ip, forms[form].type, suffix);
}

/*
 * Accepts what neighbours need: neighbour discovery, MLD and IGMP. These
 * packets stay on the link, because no routed packet has the hop limit 255, and
 * MLD and IGMP are sent to groups.
 */
static void
write_neighbours(
    struct nft_batch *batch, const char *chain, const char *verdict)
{
	nft_add_rule(
	    batch, chain, "icmpv6 type 133-137 ip6 hoplimit 255 %s", verdict);
	nft_add_rule(batch, chain,
	    "icmpv6 type { 130-132, 143 } ip6 daddr ff00::/8 %s", verdict);
	nft_add_rule(
	    batch, chain, "ip protocol igmp ip daddr 224.0.0.0/4 %s", verdict);
}

/* Makes the chain "stateless", with the rules for both families. */
static void
begin_stateless(struct nft_batch *batch)
{
	nft_add_chain(batch, "stateless");
	nft_add_rule(batch, "stateless", "ct state related accept");
	nft_add_rule(batch, "stateless", "fib saddr type local accept");
	/*
	 * The chain "link" lets UDP and TCP skip its four rules. A set lookup
	 * would cost as much as those rules.
	 */
	nft_add_chain(batch, "link");
	nft_add_rule(batch, "stateless",
	    "meta l4proto != 17 meta l4proto != 6 jump link");
	write_neighbours(batch, "link", "accept");
	/*
	 * Drop neighbour discovery that a host has routed, because anybody may
	 * have sent it.
	 */
	nft_add_rule(batch, "link", "icmpv6 type 133-137 drop");
}

/* Drops packets without a connection from and to isolated or new pods. */
static void
write_stateless(struct nft_batch *batch, enum form form)
{
	const char *ip = forms[form].ip, *suffix = forms[form].suffix;

	nft_add_rule(
	    batch, "stateless", "%s saddr @isolated%s drop", ip, suffix);
	nft_add_rule(
	    batch, "stateless", "%s daddr @isolated%s drop", ip, suffix);
	nft_add_rule(
	    batch, "stateless", "%s saddr @waiting%s drop", ip, suffix);
	nft_add_rule(
	    batch, "stateless", "%s daddr @waiting%s drop", ip, suffix);
}

/*
 * Evaluates a packet by the port whose key is in the packet's priority. The pod
 * at that port is the client if it sends in the original direction or receives
 * in the other one. If a program sets such a priority itself, it only causes
 * one more check.
 */
static void
write_port_chains(struct nft_batch *batch)
{
	nft_add_chain(batch, "replies");
	nft_add_rule(batch, "replies", "meta priority vmap @ingress_from");
	nft_add_rule(batch, "replies", "meta priority vmap @egress_to");
	nft_add_chain(batch, "ports");
	nft_add_rule(batch, "ports", "ct state related return");
	write_neighbours(batch, "ports", "return");
	nft_add_rule(batch, "ports", "meta priority @waiting_from jump refuse");
	nft_add_rule(batch, "ports", "meta priority @waiting_to jump refuse");
	nft_add_rule(batch, "ports", "ct direction != original goto replies");
	nft_add_rule(batch, "ports", "meta priority vmap @egress_from");
	nft_add_rule(batch, "ports", "meta priority vmap @ingress_to");
	nft_add_chain(batch, "sent");
	nft_add_rule(batch, "sent", "jump ports");
	nft_add_rule(batch, "sent", "meta priority set 0");
}

/*
 * The bridge chooses the port for a routed packet only after our last hook. If
 * the next hop is an isolated pod, that pod's chain decides. Other packets get
 * RULESET_ROUTED, and then reach an isolated pod only by an address that the
 * maps know as the pod's.
 */
static void
write_routed(struct nft_batch *batch, const struct ruleset_conf *conf)
{
	nft_add_chain(batch, "routed");
	nft_add_rule(batch, "routed", "ct direction != original return");
	nft_add_rule(batch, "routed", "meta priority set " RULESET_ROUTED);
	for (enum form form = 0; form < FAMILIES && has_form(conf, form);
	    form++) {
		const char *ip = forms[form].ip, *suffix = forms[form].suffix;

		nft_add_rule(batch, "routed",
		    "%s daddr != @isolated%s rt %s nexthop @isolated%s "
		    "meta priority set 0 rt %s nexthop vmap @ingress%s",
		    ip, suffix, ip, suffix, ip, suffix);
	}
}

/*
 * The chains of pods, "c1" and so on, end by going to the chain "refuse". Every
 * pod may talk to its own host, and to itself through a Service. The chain
 * "refuse" lets these packets pass, unless their source address is not the
 * sender's own, and leaves all others to "deny". The chain "stateless" is for
 * packets that are not part of a connection.
 */
void
ruleset_table(struct nft_batch *batch, const struct ruleset_conf *conf)
{
	ruleset_replace(batch, conf);
	for (enum form form = 0; form < FORMS; form++)
		if (has_form(conf, form))
			write_sets(batch, form);
	nft_add_set(batch, "blocked", "ether_type", NFT_SET_EVAL, 2);

	nft_add_chain(batch, "record");
	nft_add_chain(batch, "excess");
	nft_add_chain(batch, "deny");
	write_neighbours(batch, "deny", "return");
	nft_add_rule(batch, "deny", IS_TO " drop");
	nft_add_chain(batch, "refuse");
	nft_add_rule(batch, "refuse", RULESET_IS_FROM " goto deny");
	nft_add_rule(batch, "refuse", "fib saddr type local return");
	begin_stateless(batch);
	for (enum form form = 0; form < FAMILIES && has_form(conf, form);
	    form++) {
		write_refuse(batch, form);
		write_stateless(batch, form);
	}
	nft_add_rule(batch, "refuse", "goto deny");
	nft_add_rule(batch, "record", "goto excess");
	nft_add_rule(batch, "deny",
	    "ct direction original meta l4proto " WITH_PORTS " jump record");
	nft_add_rule(batch, "deny",
	    "ct state new update @blocked { meta protocol counter }");
	nft_add_rule(batch, "deny", "drop");

	write_port_chains(batch);
	write_routed(batch, conf);
	nft_add_chain(batch, "wait");
}

/*
 * "ct original ip saddr" is the client's address before SNAT, and "ct reply ip
 * saddr" is the server's address after DNAT. The rules use these two addresses
 * to check every packet of a connection, in both directions. So a change of the
 * rules applies at once to existing connections, too.
 */
void
ruleset_enforce(struct nft_batch *batch, const struct ruleset_conf *conf)
{
	const bool ipv6 = has_form(conf, FORM_IP6);

	if (ipv6) {
		nft_add_chain(batch, "twins");
		nft_add_rule(
		    batch, "twins", "ct original ip6 saddr vmap @egress_6");
		nft_add_rule(
		    batch, "twins", "ct reply ip6 saddr vmap @ingress_6");
	}
	nft_add_hook(
	    batch, "enforce", "filter", NF_INET_POST_ROUTING, PRIORITY);
	nft_add_rule(batch, "enforce",
	    "ct state invalid,related,untracked jump stateless");
	nft_add_rule(batch, "enforce", "jump wait");
	nft_add_rule(batch, "enforce", "ct original ip saddr vmap @egress");
	nft_add_rule(batch, "enforce", "ct reply ip saddr vmap @ingress");
	if (ipv6)
		nft_add_rule(batch, "enforce", "meta nfproto ipv6 jump twins");
	nft_add_rule(batch, "enforce", "meta priority != 0 jump ports");
	/*
	 * Only routed packets have an incoming interface here. If the kernel
	 * does not report the interface, bridged packets take the chain
	 * "routed", too. They do not pass the rule of ports.c that reads
	 * RULESET_ROUTED.
	 */
	nft_add_rule(batch, "enforce", "%s oifname \"%s\" jump routed",
	    ruleset_knows_iif() ? "iif != 0" : "fib saddr type != local",
	    conf->bridge);
	/*
	 * Routing overwrites the priority, so check the sender before routing.
	 * A packet to the host keeps its priority, because IPVS may pass it on.
	 */
	nft_add_hook(batch, "senders", "filter", NF_INET_PRE_ROUTING, PRIORITY);
	nft_add_rule(batch, "senders",
	    RULESET_IS_FROM " fib daddr type != local jump sent");
}

/*
 * Exempts packets to this host. "iif != 0" excludes a frame that has the node's
 * address but is bridged to another pod: it has no input interface in
 * postrouting.
 */
void
ruleset_exempt_node(struct nft_batch *batch)
{
	nft_insert_rule(
	    batch, "refuse", "iif != 0 fib daddr type local return");
}

/* Packets to this host do not pass the hook of the chain "enforce". */
void
ruleset_enforce_node(struct nft_batch *batch, const struct ruleset_conf *conf)
{
	nft_add_hook(batch, RULESET_NODE, "filter", NF_INET_LOCAL_IN,
	    RULESET_PRIORITY_INPUT);
	nft_add_rule(
	    batch, RULESET_NODE, "iifname != \"%s\" accept", conf->bridge);
	nft_add_rule(batch, RULESET_NODE, "ct state related accept");
	nft_add_rule(batch, RULESET_NODE, "ct direction != original accept");
	write_neighbours(batch, RULESET_NODE, "accept");
	for (enum form form = 0; form < FAMILIES && has_form(conf, form);
	    form++) {
		const char *ip = forms[form].ip, *suffix = forms[form].suffix;

		nft_add_rule(batch, RULESET_NODE,
		    "ct original %s saddr @waiting%s goto deny", ip, suffix);
		nft_add_rule(batch, RULESET_NODE,
		    "ct original %s saddr vmap @egress%s", ip, suffix);
	}
	nft_add_rule(
	    batch, RULESET_NODE, "meta priority @waiting_from goto deny");
	nft_add_rule(batch, RULESET_NODE, "meta priority vmap @egress_from");
}

/*
 * This table never has an owner, so that an older weaved can remove it if the
 * operator goes back to one.
 */
void
ruleset_block_all(struct nft_batch *batch, const char *bridge)
{
	nft_replace_table(batch);
	nft_add_chain(batch, "closed");
	nft_add_rule(batch, "closed", "ct state established,related return");
	nft_add_rule(batch, "closed", "fib saddr type local return");
	write_neighbours(batch, "closed", "return");
	nft_add_rule(batch, "closed", "counter drop");
	nft_add_hook(
	    batch, "enforce", "filter", NF_INET_POST_ROUTING, PRIORITY);
	nft_add_rule(batch, "enforce", "oifname \"%s\" jump closed", bridge);
	nft_add_hook(batch, "outward", "filter", NF_INET_FORWARD, PRIORITY);
	nft_add_rule(batch, "outward", "iifname \"%s\" jump closed", bridge);
}

/*
 * Returns true if a set of this kind exists in this address family. A set of
 * networks has only its own family; domain_rules.c makes those of domains.
 */
static bool
set_has_form(const struct ruleset_conf *conf, uint32_t kind, enum form form)
{
	if (!has_form(conf, form) || kind == POLICY_DOMAIN)
		return false;
	if (kind == POLICY_NETWORKS)
		return form == FORM_IPV4;
	if (kind == POLICY_NETWORKS6)
		return form != FORM_IPV4;
	return true;
}

void
ruleset_set(struct nft_batch *batch, const struct ruleset_conf *conf,
    const struct policy_set *set)
{
	const bool ranges =
	    set->kind == POLICY_NETWORKS || set->kind == POLICY_NETWORKS6;
	char name[NAME_SIZE], type[32];

	if (set->kind == POLICY_DOMAIN && conf->queue != NULL)
		domain_sets(batch, conf, &set->domain.id, true);
	for (enum form form = 0; form < FAMILIES; form++) {
		snprintf(type, sizeof(type), "%s%s", forms[form].type,
		    set->kind == POLICY_ADDRESS_PORTS ? " . inet_service" : "");
		if (set_has_form(conf, set->kind, form))
			nft_add_set(batch, set_name(set->set, form, name), type,
			    ranges ? NFT_SET_INTERVAL : 0, 0);
	}
}

/*
 * Adds a member to one form of the set, or deletes it. "add" is ignored for a
 * set of networks, which never loses members.
 */
static void
write_set_member(struct nft_batch *batch, const struct ruleset_conf *conf,
    const struct mirror_set *set, enum form form, struct policy_member member,
    bool add)
{
	const struct nft_key last = nft_ipv4(member.last);
	const uint16_t port = htons(member.port);
	struct nft_element element = {0};
	char name[NAME_SIZE];

	if (!set_has_form(conf, set->kind, form) ||
	    !encode_key(conf, form, member.first, &element.key))
		return;
	set_name(set->number, form, name);
	if (set->kind == POLICY_ADDRESS_PORTS)
		nft_key_add(&element.key, &port, sizeof(port));
	if (set->kind == POLICY_NETWORKS)
		nft_add_range(batch, name, &element.key, &last);
	else if (add)
		nft_add_element(batch, name, &element);
	else
		nft_delete_element(batch, name, &element.key);
}

static void
write_range6(struct nft_batch *batch, const struct ruleset_conf *conf,
    uint32_t set, const struct policy_range *range)
{
	struct nft_key first = {0}, last = {0};
	char name[NAME_SIZE];

	nft_key_add(&first, &range->first, sizeof(range->first));
	nft_key_add(&last, &range->last, sizeof(range->last));
	if (has_form(conf, FORM_IP6))
		nft_add_range(
		    batch, set_name(set, FORM_IP6, name), &first, &last);
}

void
ruleset_members(struct nft_batch *batch, const struct ruleset_conf *conf,
    const struct mirror_set *set, size_t from, size_t end)
{
	if (set->kind == POLICY_NETWORKS6) {
		for (size_t i = from; i < end; i++)
			write_range6(batch, conf, set->number, &set->ranges[i]);
		return;
	}
	for (enum form form = 0; form < FAMILIES; form++)
		for (size_t i = from; i < end; i++)
			write_set_member(batch, conf, set, form,
			    mirror_member(set, i), true);
}

/* Formats the match of the server's port, or "" if the rule has no ports. */
static void
format_ports(const struct policy_rule *rule, char text[PORTS_SIZE])
{
	const bool is_list = rule->nports > 1;
	size_t len;

	text[0] = '\0';
	if (rule->nports == 0)
		return;
	len = (size_t)snprintf(
	    text, PORTS_SIZE, "ct reply proto-src %s", is_list ? "{ " : "");
	for (size_t i = 0; i < rule->nports; i++)
		len += (size_t)snprintf(text + len, PORTS_SIZE - len, "%u-%u%s",
		    rule->ports[i].first, rule->ports[i].last,
		    i + 1 < rule->nports ? ", " : " ");
	if (is_list)
		strlcat(text, "} ", PORTS_SIZE);
}

/* Formats the rule's matches. A match that the rule lacks stays empty. */
static void
format_match(const struct mirror_chain *chain, const struct policy_rule *rule,
    enum form form, char match[MATCH_SIZE])
{
	const char *peer_direction = chain->egress ? "reply" : "original";
	const char *ip = forms[form].ip;
	char protocol[24] = "", peers[48] = "", servers[64] = "";
	char except[128] = "", ports[PORTS_SIZE], name[NAME_SIZE];

	if (rule->protocol != 0)
		snprintf(protocol, sizeof(protocol), "meta l4proto %u ",
		    rule->protocol);
	if (rule->peers != 0)
		snprintf(peers, sizeof(peers), "ct %s %s saddr @%s ",
		    peer_direction, ip, set_name(rule->peers, form, name));
	if (rule->except != 0)
		snprintf(except, sizeof(except),
		    "ct %s %s saddr != @%s fib saddr type != local "
		    "fib daddr type != local ",
		    peer_direction, ip, set_name(rule->except, form, name));
	if (rule->servers != 0)
		snprintf(servers, sizeof(servers),
		    "ct reply %s saddr . ct reply proto-src @%s ", ip,
		    set_name(rule->servers, form, name));
	format_ports(rule, ports);
	snprintf(match, MATCH_SIZE, "%s%s%s%s%s", protocol, peers, except,
	    servers, ports);
}

static void
format_verdict(const struct mirror_chain *chain, const struct policy_rule *rule,
    char verdict[VERDICT_SIZE])
{
	char name[NAME_SIZE];

	if (rule->action == POLICY_PASS && !rule->lower)
		snprintf(verdict, VERDICT_SIZE, "goto %s",
		    lower_name(chain->number, name));
	else if (rule->action == POLICY_DENY)
		strlcpy(verdict, "goto deny", VERDICT_SIZE);
	else if (rule->action == POLICY_REFUSE)
		strlcpy(verdict, "goto refuse", VERDICT_SIZE);
	else
		strlcpy(verdict, "return", VERDICT_SIZE);
}

/* Writes one rule of a pod's chain for one address family. */
static void
write_rule(struct nft_batch *batch, const struct mirror *mirror,
    const struct mirror_chain *chain, const struct policy_rule *rule,
    enum form form)
{
	const struct mirror_set *domain = mirror_set(mirror, rule->domain);
	char name[NAME_SIZE], verdict[VERDICT_SIZE], match[MATCH_SIZE];

	format_match(chain, rule, form, match);
	format_verdict(chain, rule, verdict);
	if (rule->lower)
		lower_name(chain->number, name);
	else
		chain_name(chain->number, name);
	if (rule->action == POLICY_LEARN)
		domain_write_learn(batch, name);
	else if (domain != NULL)
		domain_write_accept(
		    batch, name, &domain->domain.id, form == FORM_IP6, match);
	else if (chain->tiered)
		nft_add_rule(batch, name, "%s%s", match, verdict);
	else
		nft_insert_rule(batch, name, "%s%s", match, verdict);
}

static bool
uses_set(const struct policy_rule *rule)
{
	return rule->peers != 0 || rule->servers != 0;
}

/*
 * Returns true if the rule must be written for this family. A rule without a
 * set applies to both families, and is written only once, as FORM_IPV4.
 */
static bool
rule_has_form(const struct ruleset_conf *conf, const struct mirror *mirror,
    const struct policy_rule *rule, enum form form)
{
	const struct mirror_set *peers = mirror_set(mirror, rule->peers);

	if (conf->queue == NULL &&
	    (rule->domain != 0 || rule->action == POLICY_LEARN))
		return false;
	if (!uses_set(rule))
		return form == FORM_IPV4;
	return set_has_form(
	    conf, peers != NULL ? peers->kind : POLICY_ADDRESSES, form);
}

/* Writes rules of a tiered chain, which keep their order. */
static void
append_rules(struct nft_batch *batch, const struct ruleset_conf *conf,
    const struct mirror *mirror, const struct mirror_chain *chain, size_t from,
    size_t end)
{
	const struct policy_rule *rules = chain->rules;

	for (size_t i = from; i < end; i++)
		for (enum form form = 0; form < FAMILIES; form++)
			if (rule_has_form(conf, mirror, &rules[i], form))
				write_rule(
				    batch, mirror, chain, &rules[i], form);
}

/*
 * Inserts rules at the start of a chain without tiers, because its last rule
 * refuses all other packets. Rules without a set take the least time. They are
 * inserted last, so that they are evaluated first.
 */
static void
insert_rules(struct nft_batch *batch, const struct ruleset_conf *conf,
    const struct mirror *mirror, const struct mirror_chain *chain, size_t from,
    size_t end)
{
	const struct policy_rule *rules = chain->rules;

	for (enum form form = FAMILIES; form-- > 0;)
		for (size_t i = from; i < end; i++)
			if (uses_set(&rules[i]) &&
			    rule_has_form(conf, mirror, &rules[i], form))
				write_rule(
				    batch, mirror, chain, &rules[i], form);
	for (size_t i = from; i < end; i++)
		if (!uses_set(&rules[i]))
			write_rule(batch, mirror, chain, &rules[i], FORM_IPV4);
}

void
ruleset_rules(struct nft_batch *batch, const struct ruleset_conf *conf,
    const struct mirror *mirror, const struct mirror_chain *chain, size_t from,
    size_t end)
{
	if (chain->tiered)
		append_rules(batch, conf, mirror, chain, from, end);
	else
		insert_rules(batch, conf, mirror, chain, from, end);
}

/*
 * A tiered chain denies link-local addresses first: no set contains them, so
 * they would bypass every Deny.
 */
void
ruleset_chain(struct nft_batch *batch, uint32_t chain, bool tiered)
{
	char name[NAME_SIZE];

	nft_add_chain(batch, chain_name(chain, name));
	if (!tiered) {
		nft_add_rule(batch, name, "goto refuse");
		return;
	}
	nft_add_rule(batch, name, "ct original ip6 saddr fe80::/10 goto deny");
	nft_add_rule(batch, name, "ct reply ip6 saddr fe80::/10 goto deny");
	nft_add_chain(batch, lower_name(chain, name));
}

static void
write_element(struct nft_batch *batch, const char *set, enum form form,
    struct nft_key key, bool add)
{
	char name[NAME_SIZE];

	form_name(set, form, name);
	if (add)
		nft_add_element(batch, name, &(struct nft_element){key});
	else
		nft_delete_element(batch, name, &key);
}

/*
 * Changes the chain that a map has for this key from "before" to "after". Chain
 * 0 means that the map has no entry for the key.
 */
static void
write_map_entry(struct nft_batch *batch, const char *map, enum form form,
    struct nft_key key, uint32_t before, uint32_t after)
{
	char name[NAME_SIZE], chain[NAME_SIZE];

	if (before == after)
		return;
	form_name(map, form, name);
	if (before != 0)
		nft_delete_element(batch, name, &key);
	if (after != 0)
		nft_add_element(batch, name,
		    &(struct nft_element){key, chain_name(after, chain)});
}

void
ruleset_pod(struct nft_batch *batch, const struct ruleset_conf *conf,
    const struct policy_pod *before, const struct policy_pod *after)
{
	static const struct policy_pod none;
	bool was_isolated = before != NULL;
	bool is_isolated = after->ingress != 0 || after->egress != 0;
	struct nft_key key, self_pair;

	if (before == NULL)
		before = &none;
	for (enum form form = 0; form < FORMS; form++) {
		if (!encode_pod_key(conf, form, after->addr, &key))
			continue;
		write_map_entry(batch, "ingress", form, key, before->ingress,
		    after->ingress);
		write_map_entry(
		    batch, "egress", form, key, before->egress, after->egress);
		if (was_isolated == is_isolated || is_port_form(form))
			continue;
		self_pair = key;
		nft_key_add(&self_pair, key.data, key.len);
		write_element(batch, "isolated", form, key, is_isolated);
		write_element(batch, "itself", form, self_pair, is_isolated);
	}
}

/*
 * The chain "wait" has rules only while a new pod is blocked. Otherwise it is
 * empty, so that packets pass it quickly.
 */
void
ruleset_waiting(struct nft_batch *batch, const struct ruleset_conf *conf,
    uint32_t addr, bool closed, bool others)
{
	char name[NAME_SIZE];
	struct nft_key key;

	for (enum form form = 0; form < FORMS; form++) {
		if (!encode_pod_key(conf, form, addr, &key))
			continue;
		/*
		 * The kernel refuses to delete a missing element, so add it
		 * first.
		 */
		write_element(batch, "waiting", form, key, true);
		if (!closed)
			write_element(batch, "waiting", form, key, false);
	}
	if (others)
		return;
	nft_flush_chain(batch, "wait");
	if (!closed)
		return;
	for (enum form form = 0; form < FAMILIES && has_form(conf, form);
	    form++) {
		form_name("waiting", form, name);
		nft_add_rule(batch, "wait",
		    "ct original %s saddr @%s jump refuse", forms[form].ip,
		    name);
		nft_add_rule(batch, "wait", "ct reply %s saddr @%s jump refuse",
		    forms[form].ip, name);
	}
}

static void
delete_set(struct nft_batch *batch, const struct ruleset_conf *conf,
    const struct mirror_set *set)
{
	char name[NAME_SIZE];

	if (set == NULL)
		return;
	if (set->kind == POLICY_DOMAIN && conf->queue != NULL)
		domain_sets(batch, conf, &set->domain.id, false);
	for (enum form form = 0; form < FAMILIES; form++)
		if (set_has_form(conf, set->kind, form))
			nft_delete_set(
			    batch, set_name(set->number, form, name));
}

static void
change_members(struct nft_batch *batch, const struct ruleset_conf *conf,
    const struct mirror_set *set, const struct policy_members *members)
{
	if (set == NULL)
		return;
	for (enum form form = 0; form < FAMILIES; form++)
		for (size_t i = 0; i < members->n; i++)
			write_set_member(batch, conf, set, form,
			    members->members[i], !members->gone);
}

/* Adds rules to a chain, and makes the chain if it is new. */
static void
add_rules(struct nft_batch *batch, const struct ruleset_conf *conf,
    const struct mirror *mirror, const struct policy_rules *rules)
{
	const struct mirror_chain chain = {rules->chain, rules->egress,
	    rules->n, (struct policy_rule *)(uintptr_t)rules->rules,
	    rules->tiered};

	if (mirror_chain(mirror, rules->chain) == NULL)
		ruleset_chain(batch, rules->chain, rules->tiered);
	ruleset_rules(batch, conf, mirror, &chain, 0, rules->n);
}

/* Deletes a pod's chain, and the chains and sets that belong to it. */
static void
delete_chain(struct nft_batch *batch, const struct ruleset_conf *conf,
    const struct mirror *mirror, uint32_t number)
{
	const struct mirror_chain *chain = mirror_chain(mirror, number);
	char name[NAME_SIZE];

	nft_delete_chain(batch, chain_name(number, name));
	if (chain == NULL)
		return;
	if (chain->tiered)
		nft_delete_chain(batch, lower_name(number, name));
	if (conf->queue == NULL)
		return;
	for (size_t i = 0; i < chain->n; i++)
		if (chain->rules[i].action == POLICY_LEARN)
			domain_delete_learn(batch, chain_name(number, name));
}

void
ruleset_change(struct nft_batch *batch, const struct ruleset_conf *conf,
    const struct mirror *mirror, uint32_t type, const void *data)
{
	const struct policy_members *members = data;
	const struct policy_ranges *ranges = data;
	const struct policy_number *number = data;
	const struct policy_pod *pod = data;

	switch (type) {
	case POLICY_SET:
		ruleset_set(batch, conf, data);
		break;
	case POLICY_SET_GONE:
		delete_set(batch, conf, mirror_set(mirror, number->number));
		break;
	case POLICY_MEMBERS:
		change_members(
		    batch, conf, mirror_set(mirror, members->set), members);
		break;
	case POLICY_RANGES:
		for (size_t i = 0; i < ranges->n; i++)
			write_range6(
			    batch, conf, ranges->set, &ranges->ranges[i]);
		break;
	case POLICY_RULES:
		add_rules(batch, conf, mirror, data);
		break;
	case POLICY_CHAIN_GONE:
		delete_chain(batch, conf, mirror, number->number);
		break;
	default: /* the message is a struct policy_pod */
		ruleset_pod(batch, conf, mirror_pod(mirror, pod->addr), pod);
		break;
	}
}
