/*
 * Keeps two tables, in which names and patterns are hashes (struct domain_id):
 *
 *   wanted   The patterns in force. netcfg sends the list in parts, and it is
 *            sorted after the last one.
 *   aliases  The targets of CNAMEs that matched a wanted pattern. A target
 *            matches that pattern, too, until the first CNAME on the way to it
 *            expires. This is a cache, with buckets by the target's hash.
 */
#include <sys/endian.h>
#include <sys/param.h>

#include <stdlib.h>
#include <string.h>

#include "common/sort.h"
#include "weaved/learner/patterns.h"

#define PATTERNS_MAX 32768 /* as many as netcfg can have sets */
#define BUCKETS 1024
#define BUCKET_SIZE 16

static struct domain_id wanted[PATTERNS_MAX];
static size_t nwanted;

/* The targets of CNAMEs, each with a pattern that has led to it. */
static struct alias {
	struct domain_id target, pattern;
	struct ipaddr client;
	uint64_t until; /* ms */
} aliases[BUCKETS][BUCKET_SIZE];

static int compare(const void *, const void *);
static void add_unused(struct unused_patterns *, const struct domain_id *);
static void add_match(struct matches *, const struct domain_id *, uint64_t);
static void remember(const struct alias *, uint64_t);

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

static void
add_unused(struct unused_patterns *unused, const struct domain_id *id)
{
	if (unused->n < UNUSED_MAX &&
	    !domain_is_listed(id, unused->ids, unused->n))
		unused->ids[unused->n++] = *id;
}

/* A duplicate of a pattern in force keeps the later expiry. */
static void
add_match(struct matches *matches, const struct domain_id *id, uint64_t until)
{
	size_t i = 0;

	if (bsearch(id, wanted, nwanted, sizeof(*id), compare) == NULL) {
		add_unused(&matches->unused, id);
		return;
	}
	while (i < matches->n && compare(&matches->ids[i], id) != 0)
		i++;
	if (i < matches->n)
		matches->until[i] = MAX(matches->until[i], until);
	else if (i < MATCHES_MAX) {
		matches->ids[i] = *id;
		matches->until[matches->n++] = until;
	}
}

size_t
patterns_match(const char *name, uint64_t now, struct matches *matches)
{
	struct domain_id ids[DOMAIN_IDS_MAX];
	const size_t n = domain_patterns(name, ids);
	const struct alias *bucket;

	if (n == 0)
		return 0;
	for (size_t i = 0; i < n; i++)
		add_match(matches, &ids[i], UINT64_MAX);
	/* ids[0] stands for the name itself, the others for wildcards. */
	bucket = aliases[be16dec(ids[0].bytes) % BUCKETS];
	for (const struct alias *it = bucket; it < bucket + BUCKET_SIZE; it++)
		if (it->until > now && compare(&it->target, &ids[0]) == 0)
			add_match(matches, &it->pattern, it->until);
	return n;
}

/*
 * Stores an alias, or extends it if it is known. Takes an expired slot if there
 * is one. In a full bucket, a client replaces an alias of its own if it has
 * one, and otherwise the alias that expires first.
 */
static void
remember(const struct alias *alias, uint64_t now)
{
	struct alias *bucket = aliases[be16dec(alias->target.bytes) % BUCKETS];
	struct alias *oldest = bucket, *own = NULL;

	for (struct alias *it = bucket; it < bucket + BUCKET_SIZE; it++) {
		if (compare(&it->target, &alias->target) == 0 &&
		    compare(&it->pattern, &alias->pattern) == 0) {
			it->until = MAX(it->until, alias->until);
			return;
		}
		if (it->until < oldest->until)
			oldest = it;
		if (ipaddr_compare(it->client, alias->client) == 0 &&
		    (own == NULL || it->until < own->until))
			own = it;
	}
	if (oldest->until > now && own != NULL)
		*own = *alias;
	else
		*oldest = *alias;
}

/*
 * Limits each match so far to "until", and stores the target as an alias of its
 * pattern. A target that looks like a wildcard is not stored.
 */
void
patterns_follow(const char *target, struct ipaddr client, uint64_t now,
    uint64_t until, struct matches *matches)
{
	struct alias alias = {.client = client};
	const bool valid = matches->n > 0 && target[0] != '*' &&
	    domain_parse(target, &alias.target);

	for (size_t i = 0; i < matches->n; i++) {
		alias.pattern = matches->ids[i];
		alias.until = matches->until[i] = MIN(matches->until[i], until);
		if (valid)
			remember(&alias, now);
	}
}
