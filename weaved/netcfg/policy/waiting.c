#include <string.h>

#include "common/net/pod.h"
#include "weaved/netcfg/policy/waiting.h"

#define ADDRESSES_MAX 2048 /* ports have room of their own beyond that */

static uint32_t keys[ADDRESSES_MAX + POD_PORTS_MAX];
static size_t nkeys;
/* Whether the table in force has the rules of ruleset_wait_rules(). */
static enum {
	RULES_UNKNOWN,
	RULES_ABSENT,
	RULES_PRESENT
} rules;

/* Returns the index of the key, or nkeys if it is not listed. */
static size_t
find(uint32_t key)
{
	size_t i = 0;

	while (i < nkeys && keys[i] != key)
		i++;
	return i;
}

bool
waiting_has(uint32_t key)
{
	return find(key) < nkeys;
}

size_t
waiting_count(void)
{
	return nkeys;
}

uint32_t
waiting_key(size_t i)
{
	return keys[i];
}

void
waiting_clear(void)
{
	nkeys = 0;
	rules = RULES_UNKNOWN;
}

/* Commits ruleset_waiting() to the table, if there is one. */
static bool
change_table(const char *table, const struct ruleset_conf *conf, uint32_t key,
    bool closed, struct reason *why)
{
	struct nft_batch batch;

	if (table == NULL)
		return true;
	nft_begin(&batch, NFPROTO_INET, table);
	ruleset_waiting(&batch, conf, key, closed);
	if (closed && rules != RULES_PRESENT)
		ruleset_wait_rules(&batch, conf, true);
	if (!nft_commit(&batch, why))
		return false;
	if (closed)
		rules = RULES_PRESENT;
	return true;
}

bool
waiting_add(const char *table, const struct ruleset_conf *conf, uint32_t key,
    struct reason *why)
{
	if (waiting_has(key))
		return true;
	if (nkeys >=
	    ADDRESSES_MAX + (POLICY_IS_PORT(key) ? POD_PORTS_MAX : 0)) {
		reason_set(why, CAUSE_NO_MEMORY);
		return false;
	}
	if (!change_table(table, conf, key, true, why))
		return false;
	keys[nkeys++] = key;
	return true;
}

bool
waiting_remove(const char *table, const struct ruleset_conf *conf, uint32_t key,
    struct reason *why)
{
	const size_t i = find(key);

	if (i == nkeys)
		return true;
	if (!change_table(table, conf, key, false, why))
		return false;
	keys[i] = keys[--nkeys];
	return true;
}

void
waiting_remove_with(
    struct nft_batch *batch, const struct ruleset_conf *conf, uint32_t key)
{
	const size_t i = find(key);

	if (i == nkeys)
		return;
	keys[i] = keys[--nkeys];
	if (batch != NULL)
		ruleset_waiting(batch, conf, key, false);
}

void
waiting_rest(const char *table, const struct ruleset_conf *conf)
{
	struct nft_batch batch;
	struct reason why;

	if (table == NULL || nkeys > 0 || rules == RULES_ABSENT)
		return;
	nft_begin(&batch, NFPROTO_INET, table);
	ruleset_wait_rules(&batch, conf, false);
	if (nft_commit(&batch, &why))
		rules = RULES_ABSENT;
}

/* "arg" points to true for an address, which is in network byte order. */
static void
inherit_key(const struct nft_element *element, void *arg)
{
	uint32_t key;

	memcpy(&key, element->key.data, sizeof(key));
	if (nkeys < ADDRESSES_MAX)
		keys[nkeys++] = *(const bool *)arg ? ntohl(key) : key;
}

void
waiting_inherit(const char *table)
{
	nft_each_element(
	    NFPROTO_INET, table, "waiting", inherit_key, &(bool){true});
	nft_each_element(
	    NFPROTO_INET, table, "waiting_to", inherit_key, &(bool){false});
}

void
waiting_write(struct nft_batch *batch, const struct ruleset_conf *conf)
{
	for (size_t i = 0; i < nkeys; i++)
		ruleset_waiting(batch, conf, keys[i], true);
	ruleset_wait_rules(batch, conf, nkeys > 0);
	/* The kernel may refuse the new table, and keep the old one. */
	rules = RULES_UNKNOWN;
}
