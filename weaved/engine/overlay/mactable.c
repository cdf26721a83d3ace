/*
 * The table of MAC addresses: a hash table for look-up, and a list by age for
 * expiry; see mactable.h.
 */
#include "weaved/engine/overlay/mactable.h"

#include <sys/queue.h>

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#define RECENT 16

struct mac_entry {
	LIST_ENTRY(mac_entry) chain;
	/*
	 * Link in mactable.used, which begins with the oldest entry, or in
	 * mactable.free.
	 */
	TAILQ_ENTRY(mac_entry) age;
	uint8_t mac[6];
	uint64_t peer;
	uint64_t last_seen;
	uint64_t credit_full_at; /* us; see mactable_spend_flood_credit() */
	bool left_out; /* the mirror could not take the MAC */
};

LIST_HEAD(mac_chain, mac_entry);
TAILQ_HEAD(mac_list, mac_entry);

struct mactable {
	struct mac_list used;
	struct mac_list free;
	struct mac_chain *chains;
	size_t mask; /* number of chains (a power of two) - 1 */
	/*
	 * Pods choose their MAC addresses. They must not know this key, or they
	 * could put all their entries into one chain.
	 */
	uint8_t hash_key[crypto_shorthash_KEYBYTES];
	/*
	 * Cache of the entries found last, indexed by the last byte of the MAC.
	 * Each frame causes three lookups of two addresses, mostly the same two
	 * as the frame before.
	 */
	struct mac_entry *recent[RECENT];
	const struct mactable_mirror *mirror; /* may be NULL */
	void *mirror_arg;
	struct mac_entry entries[];
};

static struct mac_chain *mac_chain(const struct mactable *, const uint8_t *);
static uint64_t mac_last_used(
    const struct mactable *, const struct mac_entry *);
static void mac_mirror(const struct mactable *, struct mac_entry *);
static void mac_refresh(struct mactable *, struct mac_entry *, uint64_t);

struct mactable *
mactable_new(size_t max)
{
	struct mactable *table;
	size_t chains = 1;

	table = calloc(1, sizeof(*table) + max * sizeof(table->entries[0]));
	if (table == NULL)
		return NULL;
	while (chains < max)
		chains *= 2;
	table->mask = chains - 1;
	table->chains = calloc(chains, sizeof(table->chains[0]));
	if (table->chains == NULL) {
		free(table);
		return NULL;
	}
	randombytes_buf(table->hash_key, sizeof(table->hash_key));
	TAILQ_INIT(&table->used);
	TAILQ_INIT(&table->free);
	for (size_t i = 0; i < max; i++)
		TAILQ_INSERT_TAIL(&table->free, &table->entries[i], age);
	return table;
}

void
mactable_free(struct mactable *table)
{
	if (table == NULL)
		return;
	free(table->chains);
	free(table);
}

void
mactable_set_mirror(
    struct mactable *table, const struct mactable_mirror *mirror, void *arg)
{
	table->mirror = mirror;
	table->mirror_arg = arg;
}

/*
 * Puts all addresses into the mirror again. The mirror knows when it last
 * forwarded a frame from each address. mirror->put() may reset that time, so
 * this function reads it first.
 */
void
mactable_renew_mirror(struct mactable *table)
{
	struct mac_entry *entry;

	TAILQ_FOREACH(entry, &table->used, age) {
		entry->last_seen = mac_last_used(table, entry);
		mac_mirror(table, entry);
	}
}

static struct mac_chain *
mac_chain(const struct mactable *table, const uint8_t *mac)
{
	uint8_t hash[crypto_shorthash_BYTES];
	uint64_t value;

	crypto_shorthash(hash, mac, 6, table->hash_key);
	memcpy(&value, hash, sizeof(value));
	return &table->chains[value & table->mask];
}

static struct mac_entry **
mac_recent(struct mactable *table, const uint8_t *mac)
{
	return &table->recent[mac[5] % RECENT];
}

static struct mac_entry *
mac_find(struct mactable *table, const uint8_t *mac)
{
	struct mac_entry **recent = mac_recent(table, mac), *entry;

	if (*recent != NULL && memcmp((*recent)->mac, mac, 6) == 0)
		return *recent;
	LIST_FOREACH(entry, mac_chain(table, mac), chain) {
		if (memcmp(entry->mac, mac, 6) == 0) {
			*recent = entry;
			return entry;
		}
	}
	return NULL;
}

/*
 * Returns when the address last sent a frame. If the kernel forwarded the frame
 * without showing it to us, the mirror (struct mactable_mirror) knows the time.
 */
static uint64_t
mac_last_used(const struct mactable *table, const struct mac_entry *entry)
{
	uint64_t used = 0;

	if (table->mirror != NULL)
		used = table->mirror->used(table->mirror_arg, entry->mac);
	return used > entry->last_seen ? used : entry->last_seen;
}

/*
 * Asks the mirror only if our own time is too old. mac_last_used() may return a
 * time after "now", so do not subtract it from "now": the unsigned difference
 * would be huge.
 */
static bool
mac_expired(
    const struct mactable *table, const struct mac_entry *entry, uint64_t now)
{
	return entry->last_seen + MACTABLE_AGE <= now &&
	    mac_last_used(table, entry) + MACTABLE_AGE <= now;
}

static void
mac_mirror(const struct mactable *table, struct mac_entry *entry)
{
	entry->left_out = table->mirror != NULL &&
	    !table->mirror->put(table->mirror_arg, entry->mac, entry->peer);
}

static void
mac_remove(struct mactable *table, struct mac_entry *entry)
{
	struct mac_entry **recent = mac_recent(table, entry->mac);

	if (table->mirror != NULL)
		table->mirror->remove(table->mirror_arg, entry->mac);
	if (*recent == entry)
		*recent = NULL;
	LIST_REMOVE(entry, chain);
	TAILQ_REMOVE(&table->used, entry, age);
	TAILQ_INSERT_TAIL(&table->free, entry, age);
}

/*
 * If the table is full, removes the address that has been silent for longest.
 * The kernel may forward frames from an address without showing them to us. So
 * we also ask the mirror (struct mactable_mirror) when the address was last
 * used.
 */
static void
mac_make_room(struct mactable *table)
{
	struct mac_entry *entry;
	uint64_t used;

	if (!TAILQ_EMPTY(&table->free))
		return;
	while ((entry = TAILQ_FIRST(&table->used)) != NULL &&
	    (used = mac_last_used(table, entry)) > entry->last_seen)
		mac_refresh(table, entry, used);
	if (entry != NULL)
		mac_remove(table, entry);
}

static void
mac_insert(
    struct mactable *table, const uint8_t *mac, uint64_t peer, uint64_t now)
{
	struct mac_entry *entry;

	mac_make_room(table);
	entry = TAILQ_FIRST(&table->free);
	if (entry == NULL)
		return;
	TAILQ_REMOVE(&table->free, entry, age);
	memcpy(entry->mac, mac, 6);
	entry->peer = peer;
	entry->last_seen = now;
	entry->credit_full_at = 0;
	LIST_INSERT_HEAD(mac_chain(table, mac), entry, chain);
	TAILQ_INSERT_TAIL(&table->used, entry, age);
	mac_mirror(table, entry);
}

static void
mac_refresh(struct mactable *table, struct mac_entry *entry, uint64_t now)
{
	entry->last_seen = now;
	TAILQ_REMOVE(&table->used, entry, age);
	TAILQ_INSERT_TAIL(&table->used, entry, age);
}

uint64_t
mactable_learn(
    struct mactable *table, const uint8_t mac[6], uint64_t peer, uint64_t now)
{
	struct mac_entry *entry = mac_find(table, mac);
	uint64_t before;

	if (entry == NULL) {
		mac_insert(table, mac, peer, now);
		return PEER_ID_UNKNOWN;
	}
	before = mac_expired(table, entry, now) ? PEER_ID_UNKNOWN : entry->peer;
	mac_refresh(table, entry, now);
	if (entry->peer != peer) {
		entry->peer = peer;
		mac_mirror(table, entry);
	}
	return before;
}

bool
mactable_spend_flood_credit(
    struct mactable *table, const uint8_t mac[6], uint64_t us, uint64_t now)
{
	struct mac_entry *entry = mac_find(table, mac);

	if (entry == NULL)
		return false;
	if (entry->credit_full_at < now * 1000)
		entry->credit_full_at = now * 1000;
	/* The credit is one second. */
	if (entry->credit_full_at + us > (now + 1000) * 1000)
		return false;
	entry->credit_full_at += us;
	return true;
}

uint64_t
mactable_lookup(struct mactable *table, const uint8_t mac[6], uint64_t now)
{
	const struct mac_entry *entry = mac_find(table, mac);

	if (entry == NULL || mac_expired(table, entry, now))
		return PEER_ID_UNKNOWN;
	return entry->peer;
}

static int
peer_compare(const void *a, const void *b)
{
	const uint64_t *x = a, *y = b;

	return (*x > *y) - (*x < *y);
}

void
mactable_remove_peers(
    struct mactable *table, const uint64_t *peers, size_t count)
{
	struct mac_entry *entry, *next;

	TAILQ_FOREACH_SAFE(entry, &table->used, age, next) {
		if (bsearch(&entry->peer, peers, count, sizeof(*peers),
			peer_compare) != NULL)
			mac_remove(table, entry);
	}
}

void
mactable_sweep(struct mactable *table, uint64_t now)
{
	struct mac_entry *entry;

	while ((entry = TAILQ_FIRST(&table->used)) != NULL &&
	    entry->last_seen + MACTABLE_AGE <= now) {
		if (mac_expired(table, entry, now))
			mac_remove(table, entry);
		else
			mac_refresh(table, entry, mac_last_used(table, entry));
	}
	TAILQ_FOREACH(entry, &table->used, age)
		if (entry->left_out)
			mac_mirror(table, entry);
}

void
mactable_walk(const struct mactable *table, uint64_t now,
    void (*visit)(
	void *arg, const uint8_t mac[6], uint64_t peer, uint64_t last_seen),
    void *arg)
{
	const struct mac_entry *entry;

	TAILQ_FOREACH(entry, &table->used, age) {
		uint64_t used = mac_last_used(table, entry);

		if (used + MACTABLE_AGE > now)
			visit(arg, entry->mac, entry->peer,
			    used < now ? used : now);
	}
}
