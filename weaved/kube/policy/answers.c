#include <sys/param.h>

#include <string.h>

#include "weaved/kube/policy/answers.h"

#define BUCKETS 512
#define WAYS 16
#define OWN_MAX 4 /* in a full bucket, a client with more replaces its own */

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

static struct dns_answer *
slot_for(const struct learned *learned, struct ipaddr addr)
{
	struct dns_answer *bucket = bucket_of(learned->client, addr);
	struct dns_answer *oldest = bucket, *own = bucket;
	size_t n = 0;

	for (struct dns_answer *it = bucket; it < bucket + WAYS; it++) {
		if (it->at < oldest->at)
			oldest = it;
		if (ipaddr_compare(it->client, learned->client) != 0)
			continue;
		if (ipaddr_compare(it->addr, addr) == 0 &&
		    strcmp(it->name, learned->name) == 0)
			return it;
		if (n++ == 0 || it->at < own->at)
			own = it;
	}
	return oldest->at != 0 && n >= OWN_MAX ? own : oldest;
}

void
answers_add(const struct learned *learned, uint32_t grace, uint64_t now)
{
	const uint64_t seconds = MIN(learned->ttl, DOMAIN_TTL_MAX) + grace;

	for (size_t i = 0; i < learned->naddrs; i++) {
		struct dns_answer *it = slot_for(learned, learned->addrs[i]);

		*it = (struct dns_answer){learned->client, learned->addrs[i],
		    now, now + 1000 * seconds, learned->nids > 0};
		strlcpy(it->name, learned->name, sizeof(it->name));
	}
}

const struct dns_answer *
answers_find(struct ipaddr client, struct ipaddr addr)
{
	const struct dns_answer *bucket = bucket_of(client, addr), *last = NULL;

	for (const struct dns_answer *it = bucket; it < bucket + WAYS; it++)
		if (it->at > (last != NULL ? last->at : 0) &&
		    ipaddr_compare(it->client, client) == 0 &&
		    ipaddr_compare(it->addr, addr) == 0)
			last = it;
	return last;
}

const struct dns_answer *
answers_next(const struct dns_answer *it)
{
	for (size_t i = it == NULL ? 0 : (size_t)(it - answers) + 1;
	    i < sizeof(answers) / sizeof(*it); i++)
		if (answers[i].at != 0)
			return &answers[i];
	return NULL;
}
