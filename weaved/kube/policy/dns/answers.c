#include <sys/param.h>

#include <string.h>

#include "common/sort.h"
#include "weaved/kube/policy/dns/answers.h"

/* The table is a set-associative cache, hashed by client and address. */
#define BUCKETS 512
#define WAYS 16 /* entries in a bucket */
/*
 * If a bucket is full, a client with this many entries in it replaces one of
 * its own.
 */
#define CLIENT_QUOTA 4
#define ANSWERS (BUCKETS * WAYS)

_Static_assert(ANSWER_PATTERNS_MAX <= POLICY_ANSWERS_MAX / ANSWERS,
    "netcfg takes each answer for each of its patterns");

static struct dns_answer answers[ANSWERS];

static struct dns_answer *
bucket_of(struct ipaddr client, struct ipaddr addr)
{
	size_t hash = 0;

	for (size_t i = 0; i < sizeof(addr.bytes); i++)
		hash = (hash * 31 + client.bytes[i]) * 31 + addr.bytes[i];
	return answers + hash % BUCKETS * WAYS;
}

/*
 * Returns the entry to overwrite: one with the same client, address and name,
 * else a free one, else the client's own oldest if it has CLIENT_QUOTA entries
 * in the bucket, else the oldest of all. A free entry has "at" 0.
 */
static struct dns_answer *
slot_for(const struct dns_answer *answer)
{
	struct dns_answer *bucket = bucket_of(answer->client, answer->addr);
	struct dns_answer *oldest = bucket, *own = bucket;
	size_t n = 0;

	for (struct dns_answer *entry = bucket; entry < bucket + WAYS;
	    entry++) {
		if (entry->at < oldest->at)
			oldest = entry;
		if (ipaddr_compare(entry->client, answer->client) != 0)
			continue;
		if (ipaddr_compare(entry->addr, answer->addr) == 0 &&
		    strcmp(entry->name, answer->name) == 0)
			return entry;
		if (n++ == 0 || entry->at < own->at)
			own = entry;
	}
	return oldest->at != 0 && n >= CLIENT_QUOTA ? own : oldest;
}

static void
add_patterns(struct dns_answer *entry, const struct domain_id *ids, size_t n)
{
	for (size_t i = 0; i < n && entry->npatterns < ANSWER_PATTERNS_MAX; i++)
		entry->patterns[entry->npatterns++] = ids[i];
}

void
answers_put(const struct dns_answer *answer)
{
	struct dns_answer *slot = slot_for(answer);

	if (slot->at <= answer->at)
		*slot = *answer;
}

void
answers_add(const struct learned *learned, uint32_t grace, uint64_t now)
{
	const uint64_t seconds = MIN(learned->ttl, DOMAIN_TTL_MAX) + grace;
	struct dns_answer answer = {learned->client, .at = now,
	    .until = now + 1000 * seconds, .matched = learned->nids > 0};

	add_patterns(&answer, learned->unused.ids, learned->unused.n);
	add_patterns(&answer, learned->ids, learned->nids);
	strlcpy(answer.name, learned->name, sizeof(answer.name));
	for (size_t i = 0; i < learned->naddrs; i++) {
		answer.addr = learned->addrs[i];
		answers_put(&answer);
	}
}

const struct dns_answer *
answers_find(struct ipaddr client, struct ipaddr addr)
{
	const struct dns_answer *bucket = bucket_of(client, addr), *last = NULL;

	for (const struct dns_answer *entry = bucket; entry < bucket + WAYS;
	    entry++)
		if (entry->at > (last != NULL ? last->at : 0) &&
		    ipaddr_compare(entry->client, client) == 0 &&
		    ipaddr_compare(entry->addr, addr) == 0)
			last = entry;
	return last;
}

const struct dns_answer *
answers_next(const struct dns_answer *previous)
{
	for (size_t i = previous == NULL ? 0 : (size_t)(previous - answers) + 1;
	    i < ANSWERS; i++)
		if (answers[i].at != 0)
			return &answers[i];
	return NULL;
}

/* Of two entries with the same address, the one that lasts longer is first. */
static int
by_address_and_expiry(const void *first, const void *second)
{
	const struct policy_answer *a = first, *b = second;
	const int order = ipaddr_compare(a->addr, b->addr);

	if (order != 0)
		return order;
	return (a->until < b->until) - (a->until > b->until);
}

size_t
answers_replay(
    const struct domain_id *pattern, const struct policy_answer **list)
{
	static struct policy_answer found[ANSWERS];
	size_t n = 0, unique = 0;

	for (struct dns_answer *it = answers; it < answers + ANSWERS; it++) {
		if (!domain_is_listed(pattern, it->patterns, it->npatterns))
			continue;
		it->replayed = true;
		found[n++] = (struct policy_answer){
		    *pattern, .addr = it->addr, .until = it->until};
	}
	sort_array(found, n, sizeof(*found), by_address_and_expiry);
	for (size_t i = 0; i < n; i++)
		if (unique == 0 ||
		    ipaddr_compare(found[i].addr, found[unique - 1].addr) != 0)
			found[unique++] = found[i];
	*list = found;
	return unique;
}
