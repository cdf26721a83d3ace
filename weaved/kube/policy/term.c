#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "weaved/kube/policy/term.h"

#define BUCKETS_MIN 256 /* least number of buckets; must be a power of two */

struct terms {
	struct term **buckets;
	size_t nbuckets;
	size_t count;
	/* secret key, so that nobody can choose labels with equal hashes */
	uint8_t key[crypto_shorthash_KEYBYTES];
};

static size_t content_len(const struct term *);
static uint32_t content_hash(const struct terms *, const struct term *);
static void terms_grow(struct terms *);
static struct term *terms_enter(struct terms *, struct term *);
static int compare_parts(const void *, const void *);

struct terms *
terms_new(void)
{
	struct terms *terms = calloc(1, sizeof(*terms));

	if (terms == NULL)
		return NULL;
	terms->nbuckets = BUCKETS_MIN;
	terms->buckets = calloc(terms->nbuckets, sizeof(void *));
	if (terms->buckets == NULL) {
		free(terms);
		return NULL;
	}
	randombytes_buf(terms->key, sizeof(terms->key));
	return terms;
}

void
terms_free(struct terms *terms)
{
	if (terms == NULL)
		return;
	free(terms->buckets);
	free(terms);
}

/* Returns how many bytes the array "parts" and the data after it take. */
static size_t
content_len(const struct term *term)
{
	return term->nparts * sizeof(void *) + term->len;
}

static uint32_t
content_hash(const struct terms *terms, const struct term *term)
{
	uint8_t hash[crypto_shorthash_BYTES];
	uint32_t number;

	crypto_shorthash(
	    hash, (const uint8_t *)term->parts, content_len(term), terms->key);
	memcpy(&number, hash, sizeof(number));
	return number ^ term->kind;
}

/*
 * Doubles the number of buckets. If there is no memory, the table stays as it
 * is, which only makes it slower.
 */
static void
terms_grow(struct terms *terms)
{
	size_t n = terms->nbuckets * 2;
	struct term **buckets = calloc(n, sizeof(void *));
	struct term *term;

	if (buckets == NULL)
		return;
	for (size_t i = 0; i < terms->nbuckets; i++)
		while ((term = terms->buckets[i]) != NULL) {
			terms->buckets[i] = term->next;
			term->next = buckets[term->hash & (n - 1)];
			buckets[term->hash & (n - 1)] = term;
		}
	free(terms->buckets);
	terms->buckets = buckets;
	terms->nbuckets = n;
}

/*
 * If the table already has a value that is equal to the new one, frees the new
 * one and returns the other. Otherwise adds the new one and returns it.
 */
static struct term *
terms_enter(struct terms *terms, struct term *new)
{
	struct term **bucket, *term;

	new->hash = content_hash(terms, new);
	bucket = &terms->buckets[new->hash &(terms->nbuckets - 1)];
	for (term = *bucket; term != NULL; term = term->next)
		if (term->hash == new->hash && term->kind == new->kind &&
		    term->nparts == new->nparts &&
		    term->len ==
			new->len &&memcmp(
			    term->parts, new->parts, content_len(new)) == 0)
			break;
	if (term != NULL) {
		for (uint32_t i = 0; i < new->nparts; i++)
			term_drop(terms, new->parts[i]);
		free(new);
		return term_keep(term);
	}
	new->refs = 1;
	new->next = *bucket;
	*bucket = new;
	if (++terms->count > terms->nbuckets)
		terms_grow(terms);
	return new;
}

struct term *
term_text(struct terms *terms, const char *text)
{
	struct draft draft = {terms};

	draft_add_data(&draft, text, strlen(text) + 1);
	return draft_finish(&draft, TERM_TEXT);
}

struct term *
term_keep(struct term *term)
{
	if (term != NULL)
		term->refs++;
	return term;
}

void
term_drop(struct terms *terms, struct term *term)
{
	struct term **link;

	if (term == NULL || --term->refs > 0)
		return;
	link = &terms->buckets[term->hash & (terms->nbuckets - 1)];
	while (*link != term)
		link = &(*link)->next;
	*link = term->next;
	terms->count--;
	for (uint32_t i = 0; i < term->nparts; i++)
		term_drop(terms, term->parts[i]);
	free(term);
}

const void *
term_data(const struct term *term)
{
	return term->parts + term->nparts;
}

const char *
term_string(const struct term *term)
{
	return term_data(term);
}

void
draft_add(struct draft *draft, struct term *part)
{
	if (part == NULL ||
	    !array_reserve(&draft->parts, &draft->parts_room, draft->nparts + 1,
		sizeof(void *), SIZE_MAX)) {
		term_drop(draft->terms, part);
		draft->failed = true;
		return;
	}
	draft->parts[draft->nparts++] = part;
}

void
draft_add_data(struct draft *draft, const void *data, size_t len)
{
	if (!ARRAY_RESERVE(
		draft->data, draft->data_room, draft->len + len, SIZE_MAX)) {
		draft->failed = true;
		return;
	}
	memcpy(draft->data + draft->len, data, len);
	draft->len += len;
}

static int
compare_parts(const void *a, const void *b)
{
	uintptr_t x, y;

	memcpy(&x, a, sizeof(x));
	memcpy(&y, b, sizeof(y));
	return (x > y) - (x < y);
}

void
draft_sort(struct draft *draft)
{
	size_t kept = 0;

	if (draft->nparts < 2)
		return;
	qsort(draft->parts, draft->nparts, sizeof(void *), compare_parts);
	for (size_t i = 0; i < draft->nparts; i++)
		if (kept > 0 && draft->parts[kept - 1] == draft->parts[i])
			term_drop(draft->terms, draft->parts[i]);
		else
			draft->parts[kept++] = draft->parts[i];
	draft->nparts = kept;
}

void
draft_discard(struct draft *draft)
{
	for (size_t i = 0; i < draft->nparts; i++)
		term_drop(draft->terms, draft->parts[i]);
	free(draft->parts);
	free(draft->data);
	*draft = (struct draft){draft->terms};
}

struct term *
draft_finish(struct draft *draft, enum term_kind kind)
{
	size_t parts = draft->nparts * sizeof(void *);
	struct term *term = NULL;

	if (!draft->failed)
		term = calloc(1, sizeof(*term) + parts + draft->len);
	if (term == NULL) {
		draft_discard(draft);
		return NULL;
	}
	term->kind = kind;
	term->nparts = (uint32_t)draft->nparts;
	term->len = draft->len;
	if (parts > 0)
		memcpy(term->parts, draft->parts, parts);
	if (draft->len > 0)
		memcpy(term->parts + term->nparts, draft->data, draft->len);
	draft->nparts = 0; /* the parts now belong to the new value */
	draft_discard(draft);
	return terms_enter(draft->terms, term);
}
