/*
 * Writes the parts of the policy table that change with the policies: the sets
 * of peers, the pods' chains, and each pod's entries in the maps. ruleset.c
 * writes the fixed chains, and explains how a packet passes through the table.
 *
 * A "form" (ruleset_forms.h) is one way to write a pod's key: as an IPv4
 * address, as the IPv6 address that maps it, or as the priority of a packet to
 * or from a port. A set exists once for each form that applies to it. Loops up
 * to FAMILIES cover the two forms of addresses, and loops up to FORMS all four.
 *
 * Set N is named "sN", and chain N "cN". A tiered chain has the rules of the
 * tier Admin in "cN", and the lower ones in "lN"; POLICY_PASS leads from the
 * first to the second. Any other chain is a list of rules that accept.
 */

#include <netinet/in.h>
#include <stdio.h>
#include <string.h>

#include "weaved/netcfg/policy/domain_rules.h"
#include "weaved/netcfg/policy/ruleset.h"
#include "weaved/netcfg/policy/ruleset_forms.h"

/* sizes of the parts of a rule's text, bytes */
#define PORTS_SIZE (32 + POLICY_PORTS_MAX * sizeof("65535-65535, "))
#define MATCH_SIZE 512
#define VERDICT_SIZE (NAME_SIZE + 8)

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
		domain_change_sets(batch, conf, &set->domain.id, true);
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
		if (!encode_pod_key(conf, form, after->key, &key))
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
		domain_change_sets(batch, conf, &set->domain.id, false);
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
		ruleset_pod(batch, conf, mirror_pod(mirror, pod->key), pod);
		break;
	}
}
