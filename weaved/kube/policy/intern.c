#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "weaved/kube/policy/intern.h"

#define BUCKETS_MIN 256 /* least number of buckets; must be a power of two */

struct interns {
	struct intern **buckets;
	size_t nbuckets;
	size_t count;
	/* secret key, so that nobody can choose labels with equal hashes */
	uint8_t key[crypto_shorthash_KEYBYTES];
};

struct interns *
interns_new(void)
{
	struct interns *interns = calloc(1, sizeof(*interns));

	if (interns == NULL)
		return NULL;
	interns->nbuckets = BUCKETS_MIN;
	interns->buckets = calloc(interns->nbuckets, sizeof(void *));
	if (interns->buckets == NULL) {
		free(interns);
		return NULL;
	}
	randombytes_buf(interns->key, sizeof(interns->key));
	return interns;
}

void
interns_free(struct interns *interns)
{
	if (interns == NULL)
		return;
	free(interns->buckets);
	free(interns);
}

/* Returns how many bytes the array "parts" and the data after it take. */
static size_t
content_len(const struct intern *intern)
{
	return intern->nparts * sizeof(void *) + intern->len;
}

static uint32_t
content_hash(const struct interns *interns, const struct intern *intern)
{
	uint8_t hash[crypto_shorthash_BYTES];
	uint32_t number;

	crypto_shorthash(hash, (const uint8_t *)intern->parts,
	    content_len(intern), interns->key);
	memcpy(&number, hash, sizeof(number));
	return number ^ intern->kind;
}

/*
 * Doubles the number of buckets. If there is no memory, the table stays as it
 * is, which only makes it slower.
 */
static void
interns_grow(struct interns *interns)
{
	size_t n = interns->nbuckets * 2;
	struct intern **buckets = calloc(n, sizeof(void *));
	struct intern *intern;

	if (buckets == NULL)
		return;
	for (size_t i = 0; i < interns->nbuckets; i++)
		while ((intern = interns->buckets[i]) != NULL) {
			interns->buckets[i] = intern->next;
			intern->next = buckets[intern->hash & (n - 1)];
			buckets[intern->hash & (n - 1)] = intern;
		}
	free(interns->buckets);
	interns->buckets = buckets;
	interns->nbuckets = n;
}

static bool
is_equal(const struct intern *a, const struct intern *b)
{
	return a->hash == b->hash && a->kind == b->kind &&
	    a->nparts == b->nparts && a->len == b->len &&
	    memcmp(a->parts, b->parts, content_len(b)) == 0;
}

/*
 * If the table already has a value that is equal to the new one, frees the new
 * one and returns the other. Otherwise adds the new one and returns it.
 */
static struct intern *
interns_enter(struct interns *interns, struct intern *fresh)
{
	struct intern **bucket, *intern;

	fresh->hash = content_hash(interns, fresh);
	bucket = &interns->buckets[fresh->hash & (interns->nbuckets - 1)];
	for (intern = *bucket; intern != NULL; intern = intern->next)
		if (is_equal(intern, fresh))
			break;
	if (intern != NULL) {
		for (uint32_t i = 0; i < fresh->nparts; i++)
			intern_unref(interns, fresh->parts[i]);
		free(fresh);
		return intern_ref(intern);
	}
	fresh->refs = 1;
	fresh->next = *bucket;
	*bucket = fresh;
	if (++interns->count > interns->nbuckets)
		interns_grow(interns);
	return fresh;
}

struct intern *
intern_text(struct interns *interns, const char *text)
{
	struct builder builder = {interns};

	builder_add_data(&builder, text, strlen(text) + 1);
	return builder_finish(&builder, INTERN_TEXT);
}

struct intern *
intern_ref(struct intern *intern)
{
	if (intern != NULL)
		intern->refs++;
	return intern;
}

void
intern_unref(struct interns *interns, struct intern *intern)
{
	struct intern **link;

	if (intern == NULL || --intern->refs > 0)
		return;
	link = &interns->buckets[intern->hash & (interns->nbuckets - 1)];
	while (*link != intern)
		link = &(*link)->next;
	*link = intern->next;
	interns->count--;
	for (uint32_t i = 0; i < intern->nparts; i++)
		intern_unref(interns, intern->parts[i]);
	free(intern);
}

const void *
intern_data(const struct intern *intern)
{
	return intern->parts + intern->nparts;
}

const char *
intern_string(const struct intern *intern)
{
	return intern_data(intern);
}

void
builder_add(struct builder *builder, struct intern *part)
{
	if (part == NULL ||
	    !array_reserve(&builder->parts, &builder->parts_capacity,
		builder->nparts + 1, sizeof(void *), SIZE_MAX)) {
		intern_unref(builder->interns, part);
		builder->failed = true;
		return;
	}
	builder->parts[builder->nparts++] = part;
}

void
builder_add_data(struct builder *builder, const void *data, size_t len)
{
	if (!ARRAY_RESERVE(builder->data, builder->data_capacity,
		builder->len + len, SIZE_MAX)) {
		builder->failed = true;
		return;
	}
	memcpy(builder->data + builder->len, data, len);
	builder->len += len;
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
builder_sort(struct builder *builder)
{
	size_t kept = 0;

	if (builder->nparts < 2)
		return;
	qsort(builder->parts, builder->nparts, sizeof(void *), compare_parts);
	for (size_t i = 0; i < builder->nparts; i++)
		if (kept > 0 && builder->parts[kept - 1] == builder->parts[i])
			intern_unref(builder->interns, builder->parts[i]);
		else
			builder->parts[kept++] = builder->parts[i];
	builder->nparts = kept;
}

void
builder_discard(struct builder *builder)
{
	for (size_t i = 0; i < builder->nparts; i++)
		intern_unref(builder->interns, builder->parts[i]);
	free(builder->parts);
	free(builder->data);
	*builder = (struct builder){builder->interns};
}

struct intern *
builder_finish(struct builder *builder, enum intern_kind kind)
{
	size_t parts = builder->nparts * sizeof(void *);
	struct intern *intern = NULL;

	if (!builder->failed)
		intern = calloc(1, sizeof(*intern) + parts + builder->len);
	if (intern == NULL) {
		builder_discard(builder);
		return NULL;
	}
	intern->kind = kind;
	intern->nparts = (uint32_t)builder->nparts;
	intern->len = builder->len;
	if (parts > 0)
		memcpy(intern->parts, builder->parts, parts);
	if (builder->len > 0)
		memcpy(intern->parts + intern->nparts, builder->data,
		    builder->len);
	builder->nparts = 0; /* the parts now belong to the new value */
	builder_discard(builder);
	return interns_enter(builder->interns, intern);
}
