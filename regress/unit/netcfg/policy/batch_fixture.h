/* Records the changes of a transaction in words, instead of sending them. */
#ifndef UNIT_NETCFG_POLICY_BATCH_FIXTURE_H
#define UNIT_NETCFG_POLICY_BATCH_FIXTURE_H

#include "regress/lib/fakes/call_log.h"
#include "weaved/netcfg/nft/nft.h"

static struct nft_element last_added;

__attribute__((format(printf, 3, 0))) static inline void
record_rule(const char *how, const char *chain, const char *format, va_list ap)
{
	char rule[900];

	vsnprintf(rule, sizeof(rule), format, ap);
	call("%s %s: %s", how, chain, rule);
}

__attribute__((format(printf, 3, 4)))
FAKE(void, nft_add_rule, struct nft_batch *batch, const char *chain,
    const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	record_rule("append", chain, format, ap);
	va_end(ap);
}

__attribute__((format(printf, 3, 4)))
FAKE(void, nft_insert_rule, struct nft_batch *batch, const char *chain,
    const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	record_rule("insert", chain, format, ap);
	va_end(ap);
}

FAKE(void, nft_add_chain, struct nft_batch *batch, const char *chain)
{
	call("+%s", chain);
}

FAKE(void, nft_flush_chain, struct nft_batch *batch, const char *chain)
{
	call("flush %s", chain);
}

FAKE(void, nft_delete_chain, struct nft_batch *batch, const char *chain)
{
	call("-%s", chain);
}

FAKE(void, nft_delete_set, struct nft_batch *batch, const char *set)
{
	call("-%s", set);
}

/* Of an element, the record has the key's length and the chain. */
FAKE(void, nft_add_element, struct nft_batch *batch, const char *set,
    const struct nft_element *element)
{
	last_added = *element;
	call("%s +%u%s", set, element->key.len,
	    element->jump != NULL ? element->jump : "");
}

FAKE(void, nft_delete_element, struct nft_batch *batch, const char *set,
    const struct nft_key *key)
{
	call("%s -%u", set, key->len);
}

FAKE(void, nft_add_range, struct nft_batch *batch, const char *set,
    const struct nft_key *first, const struct nft_key *last)
{
	call("%s +range", set);
}

#endif
