#include <sys/param.h>

#include <string.h>

#include "weaved/kube/policy/answers.h"

/* The table is a set-associative cache, hashed by client and address. */
#define BUCKETS 512
#define WAYS 16 /* entries in a bucket */
/*
 * If a bucket is full, a client with this many entries in it replaces one of
 * its own.
 */
#define CLIENT_QUOTA 4

static struct dns_answer answers[BUCKETS * WAYS];

static struct dns_answer *bucket_of(struct ipaddr, struct ipaddr);
static struct dns_answer *slot_for(const struct learned *, struct ipaddr);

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
slot_for(const struct learned *learned, struct ipaddr addr)
{
	struct dns_answer *bucket = bucket_of(learned->client, addr);
	struct dns_answer *oldest = bucket, *own = bucket;
	size_t n = 0;

	for (struct dns_answer *entry = bucket; entry < bucket + WAYS;
	    entry++) {
		if (entry->at < oldest->at)
			oldest = entry;
		if (ipaddr_compare(entry->client, learned->client) != 0)
			continue;
		if (ipaddr_compare(entry->addr, addr) == 0 &&
		    strcmp(entry->name, learned->name) == 0)
			return entry;
		if (n++ == 0 || entry->at < own->at)
			own = entry;
	}
	return oldest->at != 0 && n >= CLIENT_QUOTA ? own : oldest;
}

void
answers_add(const struct learned *learned, uint32_t grace, uint64_t now)
{
	const uint64_t seconds = MIN(learned->ttl, DOMAIN_TTL_MAX) + grace;

	for (size_t i = 0; i < learned->naddrs; i++) {
		struct dns_answer *entry = slot_for(learned, learned->addrs[i]);

		*entry = (struct dns_answer){learned->client, learned->addrs[i],
		    now, now + 1000 * seconds, learned->nids > 0};
		strlcpy(entry->name, learned->name, sizeof(entry->name));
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
	    i < sizeof(answers) / sizeof(*previous); i++)
		if (answers[i].at != 0)
			return &answers[i];
	return NULL;
}
