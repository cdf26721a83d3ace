/*
 * Writes the pods' chains, and each pod's entries in the maps of the policy
 * table. ruleset_sets.c writes the peers and ports that their rules match.
 * ruleset.c writes the fixed chains, and explains how a packet passes through.
 *
 * A "form" (ruleset_forms.h) is one way to write a pod's key: as an IPv4
 * address, as the IPv6 address that maps it, or as the priority of a packet to
 * or from a port. A set exists once for each form that applies to it. Loops up
 * to FAMILIES cover the two forms of addresses, and loops up to FORMS all four.
 *
 * Chain N is named "cN". A tiered chain has the rules of the tier Admin in
 * "cN", and the lower ones in "lN"; POLICY_PASS leads from the first to the
 * second. Any other chain is a list of rules that accept.
 */

#include <netinet/in.h>
#include <stdio.h>
#include <string.h>

#include "weaved/netcfg/policy/domain_rules.h"
#include "weaved/netcfg/policy/ruleset.h"
#include "weaved/netcfg/policy/ruleset_forms.h"
#include "weaved/netcfg/policy/ruleset_sets.h"

#define VERDICT_SIZE (NAME_SIZE + 8)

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
	char name[NAME_SIZE], verdict[VERDICT_SIZE], match[RULESET_MATCH_SIZE];

	ruleset_match(mirror, rule, chain->egress, form, match);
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
	return has_form(conf, form) &&
	    (peers == NULL || ruleset_set_can_match(peers, form));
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

void
ruleset_waiting(struct nft_batch *batch, const struct ruleset_conf *conf,
    uint32_t addr, bool closed)
{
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
}

void
ruleset_wait_rules(
    struct nft_batch *batch, const struct ruleset_conf *conf, bool wanted)
{
	char name[NAME_SIZE];

	nft_flush_chain(batch, "wait");
	if (!wanted)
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

/* Adds rules to a chain, and makes the chain if it is new. */
static void
add_rules(struct nft_batch *batch, const struct ruleset_conf *conf,
    const struct mirror *mirror, const struct policy_rules *rules)
{
	const struct mirror_chain chain = {rules->chain, rules->egress,
	    rules->n, (struct policy_rule *)(uintptr_t)rules->rules,
	    rules->tiered};

	ruleset_sets_prepare(batch, mirror, rules);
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
	const struct policy_number *number = data;
	const struct policy_pod *pod = data;

	switch (type) {
	case POLICY_SET:
	case POLICY_RANGES:
		break; /* see ruleset_sets_prepare() */
	case POLICY_SET_GONE:
		ruleset_set_delete(
		    batch, conf, mirror_set(mirror, number->number));
		break;
	case POLICY_MEMBERS:
		ruleset_set_change(
		    batch, conf, mirror_set(mirror, members->set), members);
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
