#include <atf-c.h>
#include <stdlib.h>
#include <string.h>

#include "regress/lib/kube/fake_netcfg.h"
#include "weaved/shared/policy.h"

#define NUMBERS_MAX 65536 /* each set or chain has a number below this */
#define PODS_MAX 4096

struct set {
	bool exists;
	/* an earlier change created the set and sent its members */
	bool filled;
	uint32_t kind;
	struct policy_member *members;
	size_t n;
	size_t room;
};

struct chain {
	bool exists;
	bool done; /* an earlier change sent the chain with all its rules */
	bool egress;
	struct policy_rule *rules;
	size_t n;
};

struct told {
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

static void forget(struct told *);
static struct set *set_at(struct told *, uint32_t);
static bool member_equal(
    const struct policy_member *, const struct policy_member *);
static void take_members(struct told *, const struct policy_members *);
static void take_rules(struct told *, const struct policy_rules *);
static void take_pod(struct told *, const struct policy_pod *);
static void chain_gone(struct told *, uint32_t);
static void set_gone(struct told *, uint32_t);
static void commit(struct told *);
static bool set_has(const struct set *, uint32_t, uint16_t);
static bool rule_admits(const struct told *, const struct policy_rule *,
    uint32_t, uint32_t, uint8_t, uint16_t);

struct told *
told_new(void)
{
	struct told *told = calloc(1, sizeof(*told));

	ATF_REQUIRE(told != NULL);
	return told;
}

static void
forget(struct told *told)
{
	for (size_t i = 0; i < NUMBERS_MAX; i++) {
		free(told->sets[i].members);
		free(told->chains[i].rules);
	}
	memset(told, 0, sizeof(*told));
}

void
told_free(struct told *told)
{
	forget(told);
	free(told);
}

static struct set *
set_at(struct told *told, uint32_t number)
{
	ATF_REQUIRE(number > 0 && number < NUMBERS_MAX);
	ATF_REQUIRE_MSG(told->sets[number].exists, "no set %u", number);
	return &told->sets[number];
}

static bool
member_equal(const struct policy_member *a, const struct policy_member *b)
{
	return a->first == b->first && a->last == b->last && a->port == b->port;
}

static void
take_members(struct told *told, const struct policy_members *message)
{
	struct set *set = set_at(told, message->set);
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
		if (set->n == set->room) {
			set->room = set->room == 0 ? 16 : 2 * set->room;
			set->members = reallocarray(
			    set->members, set->room, sizeof(*member));
			ATF_REQUIRE(set->members != NULL);
		}
		set->members[set->n++] = *member;
	}
}

static void
take_rules(struct told *told, const struct policy_rules *message)
{
	struct chain *chain;

	ATF_REQUIRE(message->chain > 0 && message->chain < NUMBERS_MAX);
	chain = &told->chains[message->chain];
	if (!chain->exists) {
		ATF_REQUIRE(message->chain > told->last_chain);
		told->last_chain = message->chain;
		chain->exists = true;
		chain->egress = message->egress;
	}
	ATF_REQUIRE(!chain->done && chain->egress == message->egress);
	for (size_t i = 0; i < message->n; i++) {
		const struct policy_rule *rule = &message->rules[i];

		if (rule->peers != 0)
			ATF_REQUIRE(set_at(told, rule->peers)->kind !=
			    POLICY_ADDRESS_PORTS);
		if (rule->servers != 0)
			ATF_REQUIRE(set_at(told, rule->servers)->kind ==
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
take_pod(struct told *told, const struct policy_pod *message)
{
	const uint32_t chains[] = {message->ingress, message->egress};
	size_t at = 0;

	for (size_t i = 0; i < 2; i++)
		ATF_REQUIRE(chains[i] == 0 ||
		    (chains[i] < NUMBERS_MAX &&
			told->chains[chains[i]].exists &&
			told->chains[chains[i]].egress == i));
	while (at < told->npods && told->pods[at].addr != message->addr)
		at++;
	ATF_REQUIRE(at < PODS_MAX);
	if (message->ingress == 0 && message->egress == 0) {
		ATF_REQUIRE_MSG(at < told->npods, "the pod is not isolated");
		told->pods[at] = told->pods[--told->npods];
		return;
	}
	told->pods[at] = *message;
	told->npods += at == told->npods;
}

static void
chain_gone(struct told *told, uint32_t number)
{
	ATF_REQUIRE(number < NUMBERS_MAX && told->chains[number].exists);
	for (size_t i = 0; i < told->npods; i++)
		ATF_REQUIRE(told->pods[i].ingress != number &&
		    told->pods[i].egress != number);
	free(told->chains[number].rules);
	memset(&told->chains[number], 0, sizeof(told->chains[number]));
}

static void
set_gone(struct told *told, uint32_t number)
{
	struct set *set = set_at(told, number);

	for (size_t i = 0; i <= told->last_chain; i++)
		for (size_t j = 0; j < told->chains[i].n; j++)
			ATF_REQUIRE(told->chains[i].rules[j].peers != number &&
			    told->chains[i].rules[j].servers != number);
	free(set->members);
	memset(set, 0, sizeof(*set));
}

static void
commit(struct told *told)
{
	for (size_t i = 0; i < NUMBERS_MAX; i++) {
		told->sets[i].filled = told->sets[i].exists;
		told->chains[i].done = told->chains[i].exists;
	}
	told->begun = false;
	told->done = told->serial;
}

void
told_take(struct told *told, uint32_t type, const void *data, size_t len)
{
	const struct policy_number *number = data;
	const struct policy_serial *serial = data;
	const struct policy_begin *begin = data;
	const struct policy_set *set = data;

	ATF_REQUIRE(policy_valid(type, data, len));
	ATF_REQUIRE(told->begun || type == POLICY_BEGIN);
	switch (type) {
	case POLICY_BEGIN:
		if (begin->whole)
			forget(told);
		else
			ATF_REQUIRE(told->done != 0 && !told->begun);
		told->begun = true;
		told->serial = begin->serial;
		break;
	case POLICY_SET:
		ATF_REQUIRE(
		    set->set > told->last_set && set->set < NUMBERS_MAX);
		told->last_set = set->set;
		told->sets[set->set].exists = true;
		told->sets[set->set].kind = set->kind;
		break;
	case POLICY_SET_GONE:
		set_gone(told, number->number);
		break;
	case POLICY_MEMBERS:
		take_members(told, data);
		break;
	case POLICY_RULES:
		take_rules(told, data);
		break;
	case POLICY_CHAIN_GONE:
		chain_gone(told, number->number);
		break;
	case POLICY_POD:
		take_pod(told, data);
		break;
	case POLICY_KNOWN:
		ATF_REQUIRE(told->nknown < NUMBERS_MAX);
		told->known[told->nknown++] = number->number;
		break;
	case POLICY_COMMIT:
		ATF_REQUIRE_EQ(told->serial, serial->serial);
		commit(told);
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
rule_admits(const struct told *told, const struct policy_rule *rule,
    uint32_t peer, uint32_t server, uint8_t protocol, uint16_t port)
{
	if (rule->protocol != 0 && rule->protocol != protocol)
		return false;
	if (rule->peers != 0 && !set_has(&told->sets[rule->peers], peer, 0))
		return false;
	if (rule->servers != 0 &&
	    !set_has(&told->sets[rule->servers], server, port))
		return false;
	for (size_t i = 0; i < rule->nports; i++)
		if (rule->ports[i].first <= port && rule->ports[i].last >= port)
			return true;
	return rule->nports == 0;
}

bool
told_admits(const struct told *told, bool egress, uint32_t client,
    uint32_t server, uint8_t protocol, uint16_t port)
{
	const struct chain *chain = &told->chains[0];

	for (size_t i = 0; i < told->npods; i++)
		if (told->pods[i].addr == (egress ? client : server))
			chain = &told->chains[egress ? told->pods[i].egress
						     : told->pods[i].ingress];
	if (!chain->exists)
		return true;
	for (size_t i = 0; i < chain->n; i++)
		if (rule_admits(told, &chain->rules[i],
			egress ? server : client, server, protocol, port))
			return true;
	return false;
}

size_t
told_known(const struct told *told, uint32_t addr)
{
	size_t n = 0;

	for (size_t i = 0; i < told->nknown; i++)
		n += told->known[i] == addr;
	return n;
}

uint32_t
told_serial(const struct told *told)
{
	return told->done;
}

size_t
told_members(const struct told *told)
{
	size_t n = 0;

	for (size_t i = 0; i < NUMBERS_MAX; i++)
		n += told->sets[i].n;
	return n;
}

size_t
told_sets(const struct told *told)
{
	size_t n = 0;

	for (size_t i = 0; i < NUMBERS_MAX; i++)
		n += told->sets[i].exists;
	return n;
}

size_t
told_chains(const struct told *told)
{
	size_t n = 0;

	for (size_t i = 0; i < NUMBERS_MAX; i++)
		n += told->chains[i].exists;
	return n;
}

size_t
told_pods(const struct told *told)
{
	return told->npods;
}
