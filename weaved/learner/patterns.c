/*
 * Keeps two tables, in which names and patterns are hashes (struct domain_id):
 *
 *   wanted   The patterns in force. netcfg sends the list in parts, and it is
 *            sorted after the last one.
 *   aliases  The targets of CNAMEs that matched a wanted pattern. A target
 *            matches that pattern, too, until the first CNAME on the way to it
 *            expires. This is a cache, with buckets by the target's hash. Spare
 *            slots have the CNAMEs' other patterns, which a policy may get.
 */
#include <sys/endian.h>
#include <sys/param.h>

#include <stdlib.h>
#include <string.h>

#include "common/sort.h"
#include "weaved/learner/patterns.h"

#define PATTERNS_MAX 32768 /* as many as netcfg can have sets */
#define BUCKET_SIZE 16
#define BUCKETS (DOMAIN_ALIASES / BUCKET_SIZE)

static struct domain_id wanted[PATTERNS_MAX];
static size_t nwanted;

static struct domain_alias aliases[DOMAIN_ALIASES];

static int
compare(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(struct domain_id));
}

bool
patterns_take(const struct domain_list *part)
{
	if (part->first)
		nwanted = 0;
	if (part->n > MIN(DOMAIN_LIST_MAX, PATTERNS_MAX - nwanted))
		return false;
	memcpy(wanted + nwanted, part->ids, part->n * sizeof(*wanted));
	nwanted += part->n;
	if (part->last)
		sort_array(wanted, nwanted, sizeof(*wanted), compare);
	return true;
}

static bool
is_wanted(const struct domain_id *id)
{
	return bsearch(id, wanted, nwanted, sizeof(*id), compare) != NULL;
}

/* Adds a pattern to one of the lists. A duplicate keeps the later expiry. */
static void
add_match(struct matches *matches, const struct domain_id *id, uint64_t until)
{
	const bool in_force = is_wanted(id);
	struct domain_id *ids = in_force ? matches->ids : matches->unused.ids;
	uint64_t *expiry = in_force ? matches->until : matches->unused_until;
	uint32_t *n = in_force ? &matches->n : &matches->unused.n;
	size_t i = 0;

	while (i < *n && compare(&ids[i], id) != 0)
		i++;
	if (i < *n)
		expiry[i] = MAX(expiry[i], until);
	else if (i < (in_force ? MATCHES_MAX : UNUSED_MAX)) {
		ids[i] = *id;
		expiry[(*n)++] = until;
	}
}

static struct domain_alias *
bucket_of(const struct domain_id *target)
{
	return aliases +
	    (size_t)(be16dec(target->bytes) % BUCKETS) * BUCKET_SIZE;
}

size_t
patterns_match(const char *name, uint64_t now, struct matches *matches)
{
	struct domain_id ids[DOMAIN_IDS_MAX];
	const size_t n = domain_patterns(name, ids);
	const struct domain_alias *bucket;

	if (n == 0)
		return 0;
	for (size_t i = 0; i < n; i++)
		add_match(matches, &ids[i], UINT64_MAX);
	/* ids[0] stands for the name itself, the others for wildcards. */
	bucket = bucket_of(&ids[0]);
	for (const struct domain_alias *it = bucket; it < bucket + BUCKET_SIZE;
	    it++)
		if (it->until > now && compare(&it->target, &ids[0]) == 0)
			add_match(matches, &it->pattern, it->until);
	return n;
}

/*
 * Stores an alias, or extends it if it is known. Takes a spare slot if there is
 * one: an expired one, or that of a pattern that is not in force. Otherwise
 * only a pattern in force is stored. It replaces an alias of the same client if
 * there is one, or else the alias that expires first. Returns the stored alias,
 * or NULL.
 */
static const struct domain_alias *
remember(const struct domain_alias *alias, uint64_t now)
{
	struct domain_alias *bucket = bucket_of(&alias->target);
	struct domain_alias *oldest = bucket, *own = NULL, *spare = NULL;

	for (struct domain_alias *it = bucket; it < bucket + BUCKET_SIZE;
	    it++) {
		if (compare(&it->target, &alias->target) == 0 &&
		    compare(&it->pattern, &alias->pattern) == 0) {
			it->until = MAX(it->until, alias->until);
			return it;
		}
		if ((spare == NULL || it->until < spare->until) &&
		    (it->until <= now || !is_wanted(&it->pattern)))
			spare = it;
		if (it->until < oldest->until)
			oldest = it;
		if (ipaddr_compare(it->client, alias->client) == 0 &&
		    (own == NULL || it->until < own->until))
			own = it;
	}
	if (spare == NULL && !is_wanted(&alias->pattern))
		return NULL;
	if (spare == NULL)
		spare = own != NULL ? own : oldest;
	*spare = *alias;
	spare->slot = (uint32_t)(spare - aliases);
	return spare;
}

/*
 * Limits each match so far to "until", and stores the target as an alias of its
 * pattern. A target that looks like a wildcard is not stored.
 */
void
patterns_follow(const char *target, uint64_t until, const struct reader *reader,
    struct matches *matches)
{
	struct domain_alias alias = {.client = reader->client};
	const bool valid = matches->n > 0 && target[0] != '*' &&
	    domain_parse(target, &alias.target);

	for (size_t i = 0; i < matches->n; i++) {
		alias.pattern = matches->ids[i];
		alias.until = matches->until[i] = MIN(matches->until[i], until);
		if (valid)
			reader->take_alias(remember(&alias, reader->now));
	}
	for (size_t i = 0; i < matches->unused.n; i++) {
		alias.pattern = matches->unused.ids[i];
		alias.until = matches->unused_until[i] =
		    MIN(matches->unused_until[i], until);
		if (valid)
			remember(&alias, reader->now);
	}
}

bool
patterns_restore(const struct domain_alias_list *list, uint64_t now)
{
	if (list->n > DOMAIN_ALIAS_LIST_MAX)
		return false;
	for (size_t i = 0; i < list->n; i++) {
		const struct domain_alias *alias = &list->aliases[i];

		if (alias->slot >= DOMAIN_ALIASES)
			return false;
		if (aliases[alias->slot].until <= now)
			aliases[alias->slot] = *alias;
	}
	return true;
}
