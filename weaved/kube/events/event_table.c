/*
 * Three limits keep a scan from flooding the API server, and from hiding the
 * refusals of other pods:
 *
 *  1. Each Event is charged to a "payer": the client pod, or the server if the
 *     client is no pod. An Event's "rank" is the number of Events that its
 *     payer already had for that side. From the rank SINGLE_MAX on, all of a
 *     payer's connections share one Event on a pod. No Event has the rank
 *     PAYER_MAX.
 *  2. The node has a budget of writes. Its last RESERVE writes are only for new
 *     Events of a low rank.
 *  3. In a full table, a new Event replaces the one of the highest rank.
 */
#include <sys/param.h>

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "common/output/text.h"
#include "common/ratelimit.h"
#include "weaved/kube/events/event_table.h"

#define ENTRIES_MAX 512
/* These two are as in the aggregator of Kubernetes' client library. */
#define SINGLE_MAX 10
#define IDLE_MS 600000 /* after this time without packets, an Event ends */
#define PAYER_MAX 16
#define URGENT_RANKS 4
#define BURST 100 /* writes */
#define RESERVE 50
#define WRITE_MS UINT64_C(5000) /* the budget gains one write in this time */
#define UPDATE_MS 60000 /* between two writes of one Event */
#define KEY_MAX (4 * CTL_OBJECT_MAX)

static struct entry {
	char *key; /* NULL in a free entry */
	char *payer;
	enum direction side;
	unsigned rank;
	uint64_t id;
	json_t *object;
	uint64_t packets;
	int64_t first, last; /* times of packets */
	bool changed; /* since the last write began */
	bool written;
	uint64_t write_at; /* earliest time of the next write */
} entries[ENTRIES_MAX];

static struct entry *writing; /* or NULL */
static uint64_t budget; /* see ratelimit.h */

static void
entry_clear(struct entry *entry)
{
	free(entry->key);
	free(entry->payer);
	json_decref(entry->object);
	*entry = (struct entry){0};
}

static void
expire(uint64_t now)
{
	for (struct entry *entry = entries; entry < entries + ENTRIES_MAX;
	    entry++)
		if (entry->key != NULL && entry != writing &&
		    entry->last + IDLE_MS < (int64_t)now)
			entry_clear(entry);
}

static struct entry *
entry_find(const char *key)
{
	for (struct entry *entry = entries; entry < entries + ENTRIES_MAX;
	    entry++)
		if (entry->key != NULL && strcmp(entry->key, key) == 0)
			return entry;
	return NULL;
}

static unsigned
count_entries(const char *payer, enum direction side)
{
	unsigned n = 0;

	for (struct entry *entry = entries; entry < entries + ENTRIES_MAX;
	    entry++)
		n += entry->key != NULL && entry->side == side &&
		    strcmp(entry->payer, payer) == 0;
	return n;
}

/* Returns the entry that a new Event may take, or NULL. */
static struct entry *
find_room(unsigned rank)
{
	struct entry *worst = NULL;

	for (struct entry *entry = entries; entry < entries + ENTRIES_MAX;
	    entry++) {
		if (entry->key == NULL)
			return entry;
		if (entry == writing || entry->rank < rank)
			continue;
		if (worst == NULL || entry->rank > worst->rank ||
		    (entry->rank == worst->rank && entry->last < worst->last))
			worst = entry;
	}
	return worst;
}

/* Returns NULL if there is no room or no memory. */
static struct entry *
entry_new(const char *key, const char *payer, enum direction side,
    unsigned rank, int64_t at)
{
	struct entry *entry = rank < PAYER_MAX ? find_room(rank) : NULL;

	if (entry == NULL)
		return NULL;
	entry_clear(entry);
	*entry = (struct entry){
	    strdup(key), strdup(payer), side, rank, .first = at, .last = at};
	randombytes_buf(&entry->id, sizeof(entry->id));
	if (entry->key != NULL && entry->payer != NULL)
		return entry;
	entry_clear(entry);
	return NULL;
}

/* Finds or makes the entry of this side's pod. Returns NULL at a limit. */
static struct entry *
entry_for(const struct refusal *refusal, enum direction side, int64_t at)
{
	const struct ctl_denial *denial = &refusal->evaluation->denial;
	const char *names[] = {
	    [EGRESS] = denial->client, [INGRESS] = denial->server};
	const char *payer =
	    names[refusal->ends[EGRESS].pod != NULL ? EGRESS : INGRESS];
	const enum direction other = side == EGRESS ? INGRESS : EGRESS;
	const struct pod *peer = refusal->ends[other].pod;
	const bool by_owner = peer != NULL && peer->owner != NULL;
	/* If a repair only moves the refusal to the server, that is news. */
	const bool at_egress = denial->refused_by & CTL_DENIED_BY_EGRESS;
	char key[KEY_MAX], uid[EVENT_UID_STRLEN];
	struct entry *entry;
	unsigned rank;

	event_pod_uid(refusal->ends[side].pod, uid);
	snprintf(key, sizeof(key), "%s %u/%u %s %d %d %s %s", uid, denial->port,
	    denial->protocol, names[side], side, at_egress,
	    by_owner ? intern_string(peer->namespace->name) : "",
	    by_owner ? intern_string(peer->owner) : names[other]);
	if ((entry = entry_find(key)) != NULL)
		return entry;
	if ((rank = count_entries(payer, side)) >= SINGLE_MAX) {
		snprintf(key, sizeof(key), "%s combined %s %d %s", uid,
		    names[side], side, payer);
		if ((entry = entry_find(key)) != NULL)
			return entry;
	}
	return entry_new(key, payer, side, rank, at);
}

void
event_table_add(
    const struct refusal *refusal, uint64_t packets, int64_t at, uint64_t now)
{
	struct entry *entry;
	json_t *object;

	expire(now);
	for (enum direction side = 0; side < DIRECTIONS; side++) {
		if (refusal->ends[side].pod == NULL ||
		    (entry = entry_for(refusal, side, at)) == NULL)
			continue;
		entry->packets += packets;
		entry->last = MAX(entry->last, at);
		/* Describe only one connection for each write. */
		if (entry->changed ||
		    (object = event_object(refusal, side, entry->id,
			 entry->rank >= SINGLE_MAX)) == NULL)
			continue;
		json_decref(entry->object);
		entry->object = object;
		entry->changed = true;
	}
}

/* Returns when the budget and the Event's own interval allow a write. */
static uint64_t
write_time(const struct entry *entry, uint64_t now)
{
	const bool urgent = !entry->written && entry->rank < URGENT_RANKS;
	const uint64_t credit =
	    WRITE_MS * (urgent ? BURST - 1 : BURST - RESERVE - 1);
	const uint64_t at = now + ratelimit_wait(budget, credit, now);

	return MAX(at, entry->write_at);
}

/* New Events come first, by rank; then the updates that have waited longest. */
static bool
comes_before(const struct entry *a, const struct entry *b)
{
	if (a->written != b->written)
		return b->written;
	if (a->written)
		return a->write_at < b->write_at;
	return a->rank != b->rank ? a->rank < b->rank : a->first < b->first;
}

static json_t *
timestamp(int64_t at, struct moment moment)
{
	const int64_t wall = moment.wall - ((int64_t)moment.now - at);
	char text[TEXT_TIME_MAX];

	return json_string(text_time_utc(wall / 1000, text));
}

const json_t *
event_table_next(struct moment moment, uint64_t *due)
{
	*due = UINT64_MAX;
	expire(moment.now);
	for (struct entry *entry = entries; entry < entries + ENTRIES_MAX;
	    entry++) {
		const uint64_t at = write_time(entry, moment.now);

		if (!entry->changed)
			continue;
		*due = MIN(*due, at);
		if (at <= moment.now &&
		    (writing == NULL || comes_before(entry, writing)))
			writing = entry;
	}
	if (writing == NULL)
		return NULL;
	ratelimit_spend(&budget, WRITE_MS, moment.now);
	writing->changed = false;
	json_object_set_new(writing->object, "count",
	    json_integer((json_int_t)MIN(writing->packets, INT32_MAX)));
	json_object_set_new(writing->object, "firstTimestamp",
	    timestamp(writing->first, moment));
	json_object_set_new(
	    writing->object, "lastTimestamp", timestamp(writing->last, moment));
	return writing->object;
}

void
event_table_done(bool retry, uint64_t now)
{
	writing->changed |= retry;
	writing->written |= !retry;
	writing->write_at = now + UPDATE_MS;
	writing = NULL;
}
