#include <arpa/inet.h>
#include <stdarg.h>
#include <string.h>

#include "common/log.h"
#include "weaved/netcfg/nft/host_sets.h"
#include "weaved/netcfg/policy/domain_rules.h"
#include "weaved/netcfg/policy/ruleset_sets.h"

/*
 * The most ranges of networks that a rule has in place of a set. More would
 * cost a packet more time than a lookup.
 */
#define INLINE_RANGES_MAX 8
/*
 * Begins a key with a set's number. The language of nft(8) has no shorter way.
 */
#define NUMBERED "meta mark & 0 | %u . "

static bool
is_networks(const struct mirror_set *set)
{
	return set->kind == POLICY_NETWORKS || set->kind == POLICY_NETWORKS6;
}

static enum form
networks_form(const struct mirror_set *set)
{
	return set->kind == POLICY_NETWORKS ? FORM_IPV4 : FORM_IP6;
}

static bool
has_own_set(const struct mirror_set *set)
{
	return is_networks(set) && set->n > INLINE_RANGES_MAX;
}

static const char *
own_name(const struct mirror_set *set, char buf[NAME_SIZE])
{
	snprintf(buf, NAME_SIZE, "s%u", set->number);
	return buf;
}

static struct policy_range
network_at(const struct mirror_set *set, size_t i)
{
	struct policy_member member;

	if (set->kind == POLICY_NETWORKS6)
		return set->ranges[i];
	member = mirror_member(set, i);
	return (struct policy_range){
	    ipaddr_from_ipv4(member.first), ipaddr_from_ipv4(member.last)};
}

static struct nft_key
address_key(struct ipaddr addr, enum form form)
{
	struct nft_key key = {0};

	if (form == FORM_IPV4)
		return nft_ipv4(ipaddr_ipv4(addr));
	nft_key_add(&key, addr.bytes, sizeof(addr.bytes));
	return key;
}

void
ruleset_sets_begin(struct nft_batch *batch, enum form form)
{
	char name[NAME_SIZE], type[64];

	snprintf(type, sizeof(type), "mark . %s", forms[form].type);
	nft_add_set(batch, form_name("peers", form, name), type, 0, 0);
	strlcat(type, " . inet_service", sizeof(type));
	nft_add_set(batch, form_name("servers", form, name), type, 0, 0);
}

/* Adds a member to the shared set of one family, or deletes it. */
static void
write_member(struct nft_batch *batch, const struct ruleset_conf *conf,
    const struct mirror_set *set, enum form form, struct policy_member member,
    bool add)
{
	const bool has_port = set->kind == POLICY_ADDRESS_PORTS;
	const uint16_t port = htons(member.port);
	struct nft_element element = {0};
	struct nft_key addr;
	char name[NAME_SIZE];

	if (!encode_key(conf, form, member.first, &addr))
		return;
	nft_key_add(&element.key, &set->number, sizeof(set->number));
	nft_key_add(&element.key, addr.data, addr.len);
	if (has_port)
		nft_key_add(&element.key, &port, sizeof(port));
	form_name(has_port ? "servers" : "peers", form, name);
	if (add)
		nft_add_element(batch, name, &element);
	else
		nft_delete_element(batch, name, &element.key);
}

static void
write_members(struct nft_batch *batch, const struct ruleset_conf *conf,
    const struct mirror_set *set, size_t from, size_t end, bool add)
{
	for (enum form form = 0; form < FAMILIES; form++)
		for (size_t i = from; i < end; i++)
			write_member(
			    batch, conf, set, form, mirror_member(set, i), add);
}

/* Does no harm if the table has the set and these ranges already. */
static void
write_own_set(struct nft_batch *batch, const struct mirror_set *set,
    size_t from, size_t end)
{
	const enum form form = networks_form(set);
	char name[NAME_SIZE];

	own_name(set, name);
	if (from == 0)
		nft_add_set(batch, name, forms[form].type, NFT_SET_INTERVAL, 0);
	for (size_t i = from; i < end; i++) {
		const struct policy_range range = network_at(set, i);
		const struct nft_key first = address_key(range.first, form);
		const struct nft_key last = address_key(range.last, form);

		nft_add_range(batch, name, &first, &last);
	}
}

void
ruleset_set_write(struct nft_batch *batch, const struct ruleset_conf *conf,
    const struct mirror_set *set, size_t from, size_t end)
{
	if (set->kind == POLICY_DOMAIN)
		domain_change_sets(batch, conf, &set->domain.id, true);
	else if (has_own_set(set))
		write_own_set(batch, set, from, end);
	else if (!is_networks(set))
		write_members(batch, conf, set, from, end, true);
}

void
ruleset_set_change(struct nft_batch *batch, const struct ruleset_conf *conf,
    const struct mirror_set *set, const struct policy_members *members)
{
	if (set == NULL || is_networks(set))
		return;
	for (enum form form = 0; form < FAMILIES; form++)
		for (size_t i = 0; i < members->n; i++)
			write_member(batch, conf, set, form,
			    members->members[i], !members->gone);
}

void
ruleset_set_delete(struct nft_batch *batch, const struct ruleset_conf *conf,
    const struct mirror_set *set)
{
	char name[NAME_SIZE];

	if (set == NULL)
		return;
	if (set->kind == POLICY_DOMAIN)
		domain_change_sets(batch, conf, &set->domain.id, false);
	else if (has_own_set(set)) {
		/* The table lacks the set if no rule has ever used it. */
		write_own_set(batch, set, 0, 0);
		nft_delete_set(batch, own_name(set, name));
	} else if (!is_networks(set))
		write_members(batch, conf, set, 0, set->n, false);
}

void
ruleset_sets_prepare(struct nft_batch *batch, const struct mirror *mirror,
    const struct policy_rules *rules)
{
	for (size_t i = 0; i < rules->n; i++) {
		const struct mirror_set *set =
		    mirror_set(mirror, rules->rules[i].peers);
		size_t first = 0;

		if (set == NULL || set->refs > 0 || !has_own_set(set))
			continue;
		while (rules->rules[first].peers != set->number)
			first++;
		if (first == i)
			write_own_set(batch, set, 0, set->n);
	}
}

bool
ruleset_set_can_match(const struct mirror_set *set, enum form form)
{
	return !is_networks(set) || (set->n > 0 && form == networks_form(set));
}

/* A rule that lost a condition would admit too much, so that is fatal. */
__attribute__((format(printf, 2, 3))) static void
append(char match[RULESET_MATCH_SIZE], const char *format, ...)
{
	const size_t len = strlen(match), left = RULESET_MATCH_SIZE - len;
	va_list ap;
	int n;

	va_start(ap, format);
	n = vsnprintf(match + len, left, format, ap);
	va_end(ap);
	if (n < 0 || (size_t)n >= left)
		fatalx("a rule of a network policy is too long");
}

/* "op" is "" for the addresses in the range, or "!= " for all others. */
static void
append_range(char match[RULESET_MATCH_SIZE], const char *field, const char *op,
    struct policy_range range, enum form form)
{
	const int family = form == FORM_IPV4 ? AF_INET : AF_INET6;
	char first[INET6_ADDRSTRLEN], last[INET6_ADDRSTRLEN];

	inet_ntop(
	    family, address_key(range.first, form).data, first, sizeof(first));
	inet_ntop(
	    family, address_key(range.last, form).data, last, sizeof(last));
	append(match, "%s %s%s-%s ", field, op, first, last);
}

static void
append_networks(char match[RULESET_MATCH_SIZE], const char *field,
    const struct mirror_set *set)
{
	const enum form form = networks_form(set);
	const struct policy_range all = {
	    network_at(set, 0).first, network_at(set, set->n - 1).last};

	append_range(match, field, "", all, form);
	for (size_t i = 1; i < set->n; i++) {
		const struct policy_range gap = {
		    ipaddr_step(network_at(set, i - 1).last, 1),
		    ipaddr_step(network_at(set, i).first, -1)};

		if (ipaddr_compare(gap.first, gap.last) <= 0)
			append_range(match, field, "!= ", gap, form);
	}
}

static void
append_ports(char match[RULESET_MATCH_SIZE], const struct policy_rule *rule)
{
	append(match, "ct reply proto-src %d-%d ", rule->ports[0].first,
	    rule->ports[rule->nports - 1].last);
	for (size_t i = 1; i < rule->nports; i++) {
		const int first = rule->ports[i - 1].last + 1;
		const int last = rule->ports[i].first - 1;

		if (first <= last)
			append(
			    match, "ct reply proto-src != %d-%d ", first, last);
	}
}

/* If the rule's peers are not in the mirror, the change is cancelled anyway. */
void
ruleset_match(const struct mirror *mirror, const struct policy_rule *rule,
    bool egress, enum form form, char match[RULESET_MATCH_SIZE])
{
	const struct mirror_set *peers = mirror_set(mirror, rule->peers);
	const char *ip = forms[form].ip, *suffix = forms[form].suffix;
	const struct host_match *host = &host_match[form == FORM_IP6];
	char peer[32], name[NAME_SIZE];

	match[0] = '\0';
	snprintf(peer, sizeof(peer), "ct %s %s saddr",
	    egress ? "reply" : "original", ip);
	if (rule->protocol != 0)
		append(match, "meta l4proto %u ", rule->protocol);
	if (peers != NULL && has_own_set(peers))
		append(match, "%s @%s ", peer, own_name(peers, name));
	else if (peers != NULL && is_networks(peers))
		append_networks(match, peer, peers);
	else if (rule->peers != 0)
		append(
		    match, NUMBERED "%s @peers%s ", rule->peers, peer, suffix);
	if (rule->except != 0)
		append(match, NUMBERED "%s != @peers%s %s %s ", rule->except,
		    peer, suffix, host->not_from, host->not_to);
	if (rule->servers != 0)
		append(match,
		    NUMBERED
		    "ct reply %s saddr . ct reply proto-src @servers%s ",
		    rule->servers, ip, suffix);
	if (rule->nports != 0)
		append_ports(match, rule);
}
