#include <atf-c.h>
#include <stdlib.h>
#include <string.h>

#include "regress/lib/kube/fake_netcfg.h"
#include "weaved/ipc/policy.h"

#define NUMBERS_MAX 65536 /* each set or chain has a number below this */
#define PODS_MAX 4096

struct set {
	bool exists;
	/* an earlier change created the set and sent its members */
	bool filled;
	uint32_t kind;
	struct policy_member *members;
	size_t n;
	size_t capacity;
};

struct chain {
	bool exists;
	bool done; /* an earlier change sent the chain with all its rules */
	bool egress;
	struct policy_rule *rules;
	size_t n;
};

struct fake_netcfg {
	bool begun;
	uint32_t serial;
	uint32_t done;
	struct set sets[NUMBERS_MAX];
	struct chain chains[NUMBERS_MAX];
	struct policy_pod pods[PODS_MAX];
	size_t npods;
	uint32_t last_set;
	uint32_t last_chain;
	uint32_t known[NUMBERS_MAX]; /* addresses from POLICY_KNOWN messages */
	size_t nknown;
};

static void forget(struct fake_netcfg *);
static struct set *set_at(struct fake_netcfg *, uint32_t);
static bool member_equal(
    const struct policy_member *, const struct policy_member *);
static void take_members(struct fake_netcfg *, const struct policy_members *);
static void take_rules(struct fake_netcfg *, const struct policy_rules *);
static void take_pod(struct fake_netcfg *, const struct policy_pod *);
static void chain_gone(struct fake_netcfg *, uint32_t);
static void set_gone(struct fake_netcfg *, uint32_t);
static void commit(struct fake_netcfg *);
static bool set_has(const struct set *, uint32_t, uint16_t);
static bool rule_admits(const struct fake_netcfg *, const struct policy_rule *,
    uint32_t, uint32_t, uint8_t, uint16_t);

struct fake_netcfg *
fake_netcfg_new(void)
{
	struct fake_netcfg *applied = calloc(1, sizeof(*applied));

	ATF_REQUIRE(applied != NULL);
	return applied;
}

static void
forget(struct fake_netcfg *applied)
{
	for (size_t i = 0; i < NUMBERS_MAX; i++) {
		free(applied->sets[i].members);
		free(applied->chains[i].rules);
	}
	memset(applied, 0, sizeof(*applied));
}

void
fake_netcfg_free(struct fake_netcfg *applied)
{
	forget(applied);
	free(applied);
}

static struct set *
set_at(struct fake_netcfg *applied, uint32_t number)
{
	ATF_REQUIRE(number > 0 && number < NUMBERS_MAX);
	ATF_REQUIRE_MSG(applied->sets[number].exists, "no set %u", number);
	return &applied->sets[number];
}

static bool
member_equal(const struct policy_member *a, const struct policy_member *b)
{
	return a->first == b->first && a->last == b->last && a->port == b->port;
}

static void
take_members(struct fake_netcfg *applied, const struct policy_members *message)
{
	struct set *set = set_at(applied, message->set);
	size_t at;

	ATF_REQUIRE(
	    set->kind != POLICY_NETWORKS || (!set->filled && !message->gone));
	for (size_t i = 0; i < message->n; i++) {
		const struct policy_member *member = &message->members[i];

		ATF_REQUIRE(member->first <= member->last);
		ATF_REQUIRE(
		    (set->kind == POLICY_ADDRESS_PORTS) == (member->port != 0));
		ATF_REQUIRE(set->kind == POLICY_NETWORKS ||
		    member->first == member->last);
		for (at = 0; at < set->n; at++)
			if (member_equal(&set->members[at], member))
				break;
		if (message->gone) {
			ATF_REQUIRE_MSG(at < set->n, "it is not in the set");
			set->members[at] = set->members[--set->n];
			continue;
		}
		ATF_REQUIRE_MSG(at == set->n, "it is in the set already");
		ATF_REQUIRE(set->kind != POLICY_NETWORKS || set->n == 0 ||
		    set->members[set->n - 1].last + 1 < member->first);
		if (set->n == set->capacity) {
			set->capacity =
			    set->capacity == 0 ? 16 : 2 * set->capacity;
			set->members = reallocarray(
			    set->members, set->capacity, sizeof(*member));
			ATF_REQUIRE(set->members != NULL);
		}
		set->members[set->n++] = *member;
	}
}

static void
take_rules(struct fake_netcfg *applied, const struct policy_rules *message)
{
	struct chain *chain;

	ATF_REQUIRE(message->chain > 0 && message->chain < NUMBERS_MAX);
	chain = &applied->chains[message->chain];
	if (!chain->exists) {
		ATF_REQUIRE(message->chain > applied->last_chain);
		applied->last_chain = message->chain;
		chain->exists = true;
		chain->egress = message->egress;
	}
	ATF_REQUIRE(!chain->done && chain->egress == message->egress);
	for (size_t i = 0; i < message->n; i++) {
		const struct policy_rule *rule = &message->rules[i];

		if (rule->peers != 0)
			ATF_REQUIRE(set_at(applied, rule->peers)->kind !=
			    POLICY_ADDRESS_PORTS);
		if (rule->servers != 0)
			ATF_REQUIRE(set_at(applied, rule->servers)->kind ==
			    POLICY_ADDRESS_PORTS);
	}
	chain->rules = reallocarray(
	    chain->rules, chain->n + message->n + 1, sizeof(*chain->rules));
	ATF_REQUIRE(chain->rules != NULL);
	memcpy(chain->rules + chain->n, message->rules,
	    message->n * sizeof(*chain->rules));
	chain->n += message->n;
}

static void
take_pod(struct fake_netcfg *applied, const struct policy_pod *message)
{
	const uint32_t chains[] = {message->ingress, message->egress};
	size_t at = 0;

	for (size_t i = 0; i < 2; i++)
		ATF_REQUIRE(chains[i] == 0 ||
		    (chains[i] < NUMBERS_MAX &&
			applied->chains[chains[i]].exists &&
			applied->chains[chains[i]].egress == i));
	while (at < applied->npods && applied->pods[at].key != message->key)
		at++;
	ATF_REQUIRE(at < PODS_MAX);
	if (message->ingress == 0 && message->egress == 0) {
		ATF_REQUIRE_MSG(at < applied->npods, "the pod is not isolated");
		applied->pods[at] = applied->pods[--applied->npods];
		return;
	}
	applied->pods[at] = *message;
	applied->npods += at == applied->npods;
}

static void
chain_gone(struct fake_netcfg *applied, uint32_t number)
{
	ATF_REQUIRE(number < NUMBERS_MAX && applied->chains[number].exists);
	for (size_t i = 0; i < applied->npods; i++)
		ATF_REQUIRE(applied->pods[i].ingress != number &&
		    applied->pods[i].egress != number);
	free(applied->chains[number].rules);
	memset(&applied->chains[number], 0, sizeof(applied->chains[number]));
}

static void
set_gone(struct fake_netcfg *applied, uint32_t number)
{
	struct set *set = set_at(applied, number);

	for (size_t i = 0; i <= applied->last_chain; i++)
		for (size_t j = 0; j < applied->chains[i].n; j++)
			ATF_REQUIRE(
			    applied->chains[i].rules[j].peers != number &&
			    applied->chains[i].rules[j].servers != number);
	free(set->members);
	memset(set, 0, sizeof(*set));
}

static void
commit(struct fake_netcfg *applied)
{
	for (size_t i = 0; i < NUMBERS_MAX; i++) {
		applied->sets[i].filled = applied->sets[i].exists;
		applied->chains[i].done = applied->chains[i].exists;
	}
	applied->begun = false;
	applied->done = applied->serial;
}

void
fake_netcfg_take(
    struct fake_netcfg *applied, uint32_t type, const void *data, size_t len)
{
	const struct policy_number *number = data;
	const struct policy_serial *serial = data;
	const struct policy_begin *begin = data;
	const struct policy_set *set = data;

	ATF_REQUIRE(policy_valid(type, data, len));
	ATF_REQUIRE(applied->begun || type == POLICY_BEGIN);
	switch (type) {
	case POLICY_BEGIN:
		if (begin->whole)
			forget(applied);
		else
			ATF_REQUIRE(applied->done != 0 && !applied->begun);
		applied->begun = true;
		applied->serial = begin->serial;
		break;
	case POLICY_SET:
		ATF_REQUIRE(
		    set->set > applied->last_set && set->set < NUMBERS_MAX);
		applied->last_set = set->set;
		applied->sets[set->set].exists = true;
		applied->sets[set->set].kind = set->kind;
		break;
	case POLICY_SET_GONE:
		set_gone(applied, number->number);
		break;
	case POLICY_MEMBERS:
		take_members(applied, data);
		break;
	case POLICY_RULES:
		take_rules(applied, data);
		break;
	case POLICY_CHAIN_GONE:
		chain_gone(applied, number->number);
		break;
	case POLICY_POD:
		take_pod(applied, data);
		break;
	case POLICY_KNOWN:
		ATF_REQUIRE(applied->nknown < NUMBERS_MAX);
		applied->known[applied->nknown++] = number->number;
		break;
	case POLICY_COMMIT:
		ATF_REQUIRE_EQ(applied->serial, serial->serial);
		commit(applied);
		break;
	default:
		atf_tc_fail("unexpected message %u", type);
	}
}

/* For a set without ports, port is 0. */
static bool
set_has(const struct set *set, uint32_t addr, uint16_t port)
{
	for (size_t i = 0; i < set->n; i++)
		if (set->members[i].first <= addr &&
		    set->members[i].last >= addr &&
		    set->members[i].port == port)
			return true;
	return false;
}

static bool
rule_admits(const struct fake_netcfg *applied, const struct policy_rule *rule,
    uint32_t peer, uint32_t server, uint8_t protocol, uint16_t port)
{
	if (rule->protocol != 0 && rule->protocol != protocol)
		return false;
	if (rule->peers != 0 && !set_has(&applied->sets[rule->peers], peer, 0))
		return false;
	if (rule->servers != 0 &&
	    !set_has(&applied->sets[rule->servers], server, port))
		return false;
	for (size_t i = 0; i < rule->nports; i++)
		if (rule->ports[i].first <= port && rule->ports[i].last >= port)
			return true;
	return rule->nports == 0;
}

bool
fake_netcfg_admits(const struct fake_netcfg *applied, bool egress,
    uint32_t client, uint32_t server, uint8_t protocol, uint16_t port)
{
	const struct chain *chain = &applied->chains[0];

	for (size_t i = 0; i < applied->npods; i++)
		if (applied->pods[i].key == (egress ? client : server))
			chain =
			    &applied->chains[egress ? applied->pods[i].egress
						    : applied->pods[i].ingress];
	if (!chain->exists)
		return true;
	for (size_t i = 0; i < chain->n; i++)
		if (rule_admits(applied, &chain->rules[i],
			egress ? server : client, server, protocol, port))
			return true;
	return false;
}

size_t
fake_netcfg_known(const struct fake_netcfg *applied, uint32_t addr)
{
	size_t n = 0;

	for (size_t i = 0; i < applied->nknown; i++)
		n += applied->known[i] == addr;
	return n;
}

uint32_t
fake_netcfg_serial(const struct fake_netcfg *applied)
{
	return applied->done;
}

size_t
fake_netcfg_members(const struct fake_netcfg *applied)
{
	size_t n = 0;

	for (size_t i = 0; i < NUMBERS_MAX; i++)
		n += applied->sets[i].n;
	return n;
}

size_t
fake_netcfg_sets(const struct fake_netcfg *applied)
{
	size_t n = 0;

	for (size_t i = 0; i < NUMBERS_MAX; i++)
		n += applied->sets[i].exists;
	return n;
}

size_t
fake_netcfg_chains(const struct fake_netcfg *applied)
{
	size_t n = 0;

	for (size_t i = 0; i < NUMBERS_MAX; i++)
		n += applied->chains[i].exists;
	return n;
}

size_t
fake_netcfg_pods(const struct fake_netcfg *applied)
{
	return applied->npods;
}
