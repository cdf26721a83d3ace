/*
 * The keys (addresses and ports) of new pods whose policies are not known yet.
 * The table in force blocks them, and so does every new one.
 *
 * "table" is the name of the table in force, or NULL if that has no policies.
 */
#ifndef POLICY_WAITING_H
#define POLICY_WAITING_H

#include "weaved/netcfg/policy/ruleset.h"

/* On failure, these change nothing and return false with the reason. */
bool waiting_add(const char *table, const struct ruleset_conf *conf,
    uint32_t key, struct reason *why);
bool waiting_remove(const char *table, const struct ruleset_conf *conf,
    uint32_t key, struct reason *why);
/* Removes a key as part of another transaction, which may be NULL. */
void waiting_remove_with(
    struct nft_batch *batch, const struct ruleset_conf *conf, uint32_t key);
/*
 * Removes the rules for blocking if no key is listed. They stay until this call
 * because the kernel checks the whole table when a rule is added, and a pod
 * would need that twice. The table must not have keys that are no longer
 * listed.
 */
void waiting_rest(const char *table, const struct ruleset_conf *conf);

/* Lists the keys that the table of an earlier process blocks. */
void waiting_inherit(const char *table);
/* Blocks all keys in a new table. */
void waiting_write(struct nft_batch *batch, const struct ruleset_conf *conf);
void waiting_clear(void);

bool waiting_has(uint32_t key);
size_t waiting_count(void);
/* A removal changes only the indexes from that of its key on. */
uint32_t waiting_key(size_t i);

#endif
