#include <stdlib.h>

#include "common/array.h"
#include "weaved/kube/policy/compile/label_index.h"
#include "weaved/kube/policy/labels.h"

#define ENTRIES_MAX (1u << 20) /* they then take 32 MiB */

/* One label of one pod. The texts are interned, so their addresses tell. */
struct entry {
	uintptr_t key, value, namespace;
	struct pod *pod;
};

struct label_index {
	struct entry *entries; /* sorted by compare() */
	size_t n;
};

static int
compare(const void *left, const void *right)
{
	const struct entry *a = left, *b = right;

	if (a->key != b->key)
		return a->key < b->key ? -1 : 1;
	if (a->value != b->value)
		return a->value < b->value ? -1 : 1;
	return (a->namespace > b->namespace) - (a->namespace < b->namespace);
}

static bool
add_pod(struct label_index *index, struct pod *pod)
{
	for (uint32_t i = 0; i < pod->labels->nparts; i++) {
		const struct intern *label = pod->labels->parts[i];
		struct entry *entry =
		    ARRAY_APPEND(index->entries, index->n, ENTRIES_MAX);

		if (entry == NULL)
			return false;
		*entry = (struct entry){(uintptr_t)labels_key_of(label),
		    (uintptr_t)labels_value_of(label),
		    (uintptr_t)pod->namespace->name, pod};
	}
	return true;
}

struct label_index *
label_index_new(struct cluster *cluster)
{
	struct label_index *index = calloc(1, sizeof(*index));
	struct namespace *namespace;
	struct pod *pod;

	if (index == NULL)
		return NULL;
	RB_FOREACH(namespace, namespace_tree, &cluster->namespaces)
		RB_FOREACH(pod, pod_tree, &namespace->pods)
			if (pod->address != NULL && !add_pod(index, pod)) {
				label_index_free(index);
				return NULL;
			}
	if (index->n > 0)
		qsort(index->entries, index->n, sizeof(struct entry), compare);
	return index;
}

void
label_index_free(struct label_index *index)
{
	if (index != NULL)
		free(index->entries);
	free(index);
}

/* Returns the position of the first entry that is not below "wanted". */
static size_t
lower_bound(const struct label_index *index, const struct entry *wanted)
{
	size_t low = 0, high = index->n;

	while (low < high) {
		const size_t middle = low + (high - low) / 2;

		if (compare(&index->entries[middle], wanted) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

static bool
each_of_peer(const struct label_index *index, const struct intern *peer,
    void (*found)(struct pod *, void *), void *arg)
{
	const struct intern *namespaces = peer->parts[PEER_NAMESPACES], *key;
	const struct intern *values =
	    selector_demand(peer->parts[PEER_PODS], &key);
	const bool one_namespace = namespaces->kind == INTERN_TEXT;

	for (uint32_t i = 0; values != NULL && i < values->nparts; i++) {
		const struct entry first = {(uintptr_t)key,
		    (uintptr_t)values->parts[i],
		    one_namespace ? (uintptr_t)namespaces : 0};
		const struct entry end = {first.key, first.value,
		    one_namespace ? first.namespace + 1 : UINTPTR_MAX};
		const size_t last = lower_bound(index, &end);

		for (size_t j = lower_bound(index, &first); j < last; j++)
			found(index->entries[j].pod, arg);
	}
	return values != NULL;
}

bool
label_index_each(const struct label_index *index, const struct intern *peers,
    void (*found)(struct pod *, void *), void *arg)
{
	/* With data, the peers also select pods whose labels are unknown. */
	if (peers->len > 0)
		return false;
	for (uint32_t i = 0; i < peers->nparts; i++)
		if (!each_of_peer(index, peers->parts[i], found, arg))
			return false;
	return true;
}
