/*
 * Duplicate detection for relayed gossip; see surrogate.h. The entries are in a
 * hash table for look-up, and in a list by age for expiry.
 */
#include <sys/queue.h>
#include <stdlib.h>
#include <string.h>

#include <sodium.h>

#include "weaved/engine/mesh/surrogate.h"

#define BUCKETS 4096 /* number of hash chains, a power of two */

struct seen {
	TAILQ_ENTRY(seen) age;
	LIST_ENTRY(seen) chain;
	uint64_t expires;
	uint8_t hash[crypto_generichash_BYTES_MIN];
};
TAILQ_HEAD(seen_list, seen);
LIST_HEAD(seen_chain, seen);

struct surrogate {
	struct seen_list list; /* all entries, the oldest first */
	struct seen_chain chains[BUCKETS];
	size_t count;
	/*
	 * random key of the hash, so that nobody can fill one chain on purpose
	 */
	uint8_t key[crypto_generichash_KEYBYTES];
};

static void hash(const struct surrogate *, const char *, uint64_t,
    const uint8_t *, size_t, uint8_t[crypto_generichash_BYTES_MIN]);
static void forget(struct surrogate *, struct seen *);

struct surrogate *
surrogate_new(void)
{
	struct surrogate *sur = calloc(1, sizeof(*sur));

	if (sur == NULL)
		return NULL;
	TAILQ_INIT(&sur->list);
	crypto_generichash_keygen(sur->key);
	return sur;
}

void
surrogate_free(struct surrogate *sur)
{
	struct seen *seen;

	if (sur == NULL)
		return;
	while ((seen = TAILQ_FIRST(&sur->list)) != NULL)
		forget(sur, seen);
	free(sur);
}

static void
hash(const struct surrogate *sur, const char *channel, uint64_t source,
    const uint8_t *data, size_t len, uint8_t out[crypto_generichash_BYTES_MIN])
{
	crypto_generichash_state state;

	crypto_generichash_init(
	    &state, sur->key, sizeof(sur->key), crypto_generichash_BYTES_MIN);
	crypto_generichash_update(
	    &state, (const uint8_t *)&source, sizeof(source));
	crypto_generichash_update(
	    &state, (const uint8_t *)channel, strlen(channel) + 1);
	crypto_generichash_update(&state, data, len);
	crypto_generichash_final(&state, out, crypto_generichash_BYTES_MIN);
}

static struct seen_chain *
chain_of(
    struct surrogate *sur, const uint8_t digest[crypto_generichash_BYTES_MIN])
{
	return &sur->chains[(digest[0] | (size_t)digest[1] << 8) &
	    (BUCKETS - 1)];
}

static void
forget(struct surrogate *sur, struct seen *seen)
{
	TAILQ_REMOVE(&sur->list, seen, age);
	LIST_REMOVE(seen, chain);
	sur->count--;
	free(seen);
}

bool
surrogate_test_and_add(struct surrogate *sur, const char *channel,
    uint64_t source, const uint8_t *data, size_t len, uint64_t now)
{
	uint8_t digest[crypto_generichash_BYTES_MIN];
	struct seen *seen;

	while ((seen = TAILQ_FIRST(&sur->list)) != NULL && seen->expires <= now)
		forget(sur, seen);
	hash(sur, channel, source, data, len, digest);
	LIST_FOREACH(seen, chain_of(sur, digest), chain)
		if (memcmp(seen->hash, digest, sizeof(digest)) == 0)
			return true;
	if (sur->count == SURROGATE_ENTRIES_MAX)
		forget(sur, TAILQ_FIRST(&sur->list));
	if ((seen = malloc(sizeof(*seen))) == NULL)
		return true;
	seen->expires = now + SURROGATE_LIFE;
	memcpy(seen->hash, digest, sizeof(digest));
	TAILQ_INSERT_TAIL(&sur->list, seen, age);
	LIST_INSERT_HEAD(chain_of(sur, digest), seen, chain);
	sur->count++;
	return false;
}
