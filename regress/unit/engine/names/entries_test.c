/*
 * We read and write the messages that Weave Net sends on channel "nameserver"
 * (protocol-weave.md 5.5). The payloads are in dns_gossip.json.
 */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "common/addr.h"
#include "regress/lib/test.h"
#include "regress/lib/vectors/vectors.h"
#include "weaved/engine/names/entries.h"

#define ENTRIES_MAX 8

struct gossip {
	int64_t timestamp;
	size_t n;
	struct name_entry entries[ENTRIES_MAX];
};

static void
keep(void *arg, const struct name_entry *entry)
{
	struct gossip *gossip = arg;

	ATF_REQUIRE(gossip->n < ENTRIES_MAX);
	gossip->entries[gossip->n++] = *entry;
}

static void
read_gossip(const uint8_t *payload, size_t len, struct gossip *gossip)
{
	gossip->n = 0;
	ATF_REQUIRE(
	    entries_decode(payload, len, &gossip->timestamp, keep, gossip));
}

static void
put_gossip(struct gob_encoder *enc, const struct gossip *gossip)
{
	const struct name_entry *list[ENTRIES_MAX];

	for (size_t i = 0; i < gossip->n; i++)
		list[i] = &gossip->entries[i];
	ATF_REQUIRE(entries_encode(enc, gossip->timestamp, list, gossip->n));
}

/*
 * Orders DNS entries as a receiver does: first by host name, ignoring case
 * (protocol-weave.md 11).
 */
static int
entry_compare(const void *a, const void *b)
{
	const struct name_entry *x = a, *y = b;
	int order = strcasecmp(x->name, y->name);

	if (order == 0)
		order = (x->origin > y->origin) - (x->origin < y->origin);
	if (order == 0)
		order = strcmp(x->id, y->id);
	if (order == 0)
		order = (x->addr > y->addr) - (x->addr < y->addr);
	return order;
}

static void
expect_gossip(const json_t *item, const struct gossip *got)
{
	json_t *list = vectors_get(item, "entries_in_decoded_order"), *one;
	struct gossip sorted = *got;
	const struct name_entry *entry;
	char name[PEER_ID_STRLEN], addr[IPV4_STRLEN];
	size_t i;

	qsort(sorted.entries, sorted.n, sizeof(*entry), entry_compare);
	ATF_CHECK_EQ((int64_t)vectors_u64(item, "timestamp"), got->timestamp);
	ATF_REQUIRE_EQ(json_array_size(list), got->n);
	json_array_foreach(list, i, one) {
		entry = &sorted.entries[i];
		peer_id_format(entry->origin, name);
		ipv4_format(entry->addr, addr);
		ATF_CHECK_STREQ(vectors_text(one, "container_id"), entry->id);
		ATF_CHECK_STREQ(vectors_text(one, "hostname"), entry->name);
		ATF_CHECK_STREQ(vectors_text(one, "origin"), name);
		ATF_CHECK_STREQ(vectors_text(one, "addr"), addr);
		ATF_CHECK_EQ(
		    (int64_t)vectors_u64(one, "version"), entry->version);
		ATF_CHECK_EQ(
		    (int64_t)vectors_u64(one, "tombstone"), entry->tombstone);
	}
}

TEST(messages_match_vectors)
{
	json_t *root = vectors_load("dns_gossip.json"), *item;
	struct gossip gossip, again;
	struct gob_encoder enc;
	uint8_t *payload;
	size_t i, len;

	json_array_foreach(vectors_get(root, "messages"), i, item) {
		printf("%s\n", vectors_text(item, "label"));
		payload = vectors_bytes(item, "payload", &len);
		read_gossip(payload, len, &gossip);
		expect_gossip(item, &gossip);
		put_gossip(&enc, &gossip);
		read_gossip(enc.data, enc.len, &again);
		expect_gossip(item, &again);
		gob_encode_free(&enc);
		free(payload);
	}
	ATF_CHECK_EQ(4, i);
	json_decref(root);
}
