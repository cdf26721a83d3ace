/*
 * A token bucket for each client, stored as the time at which it will be full
 * again. Time is counted in units of work, BUDGET_RATE to a millisecond, so a
 * charge simply moves that time forward. The budget is spent if the time is
 * more than BUDGET_BURST_MS ahead.
 *
 * The accounts are in a hash table of fixed size. Any lookup, also that of
 * budget_is_spent(), opens an account for a new client.
 */
#include <sys/endian.h>
#include <sys/param.h>

#include "weaved/learner/budget.h"

#define BUCKETS 512
#define BUCKET_SIZE 8

static struct account {
	struct ipaddr client;
	uint64_t full_at; /* when the budget is refilled, ms * BUDGET_RATE */
} accounts[BUCKETS][BUCKET_SIZE];

/* A new client replaces the one that has spent the least. */
static struct account *
account_get(struct ipaddr client)
{
	const uint16_t last_bits =
	    be16dec(client.bytes + sizeof(client.bytes) - 2);
	struct account *bucket = accounts[last_bits % BUCKETS];
	struct account *least = bucket;

	for (struct account *it = bucket; it < bucket + BUCKET_SIZE; it++) {
		if (ipaddr_compare(it->client, client) == 0)
			return it;
		if (it->full_at < least->full_at)
			least = it;
	}
	*least = (struct account){client};
	return least;
}

bool
budget_is_spent(struct ipaddr client, uint64_t now)
{
	return account_get(client)->full_at >
	    (now + BUDGET_BURST_MS) * BUDGET_RATE;
}

void
budget_charge(struct ipaddr client, uint64_t now, size_t work)
{
	struct account *account = account_get(client);

	account->full_at =
	    MAX(account->full_at, now * BUDGET_RATE) + MAX(work, BUDGET_ANSWER);
}
