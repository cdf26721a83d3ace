/*
 * Interned values: immutable, reference-counted, and each stored once. A value
 * is a text, or a list of other values with some data. Equal values have the
 * same address. So thousands of pods share the same labels, and comparing is
 * cheap.
 *
 * Functions that make a value return NULL if there is no memory, and also if
 * one of the parts is NULL. So only the last result needs a check.
 */
#ifndef KUBE_POLICY_INTERN_H
#define KUBE_POLICY_INTERN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Values of different kinds are never equal. */
enum intern_kind {
	INTERN_TEXT,
	/* labels.h */
	INTERN_LABEL,
	INTERN_LABELS,
	INTERN_VALUES,
	INTERN_REQUIREMENT,
	INTERN_SELECTOR,
	INTERN_UNKNOWN,
	/* spec.h */
	INTERN_ANY_PORT,
	INTERN_PORTS,
	INTERN_NAMED_PORT,
	INTERN_PORT_LIST,
	INTERN_EVERYBODY,
	INTERN_PEER,
	INTERN_PEERS,
	INTERN_NETWORKS,
	INTERN_NETWORKS6,
	INTERN_UNKNOWN_PODS,
	INTERN_DOMAIN,
	INTERN_DOMAINS,
	INTERN_PEER_LIST,
	INTERN_RULE,
	INTERN_RULES,
	/* cluster.h */
	INTERN_POD_PORT,
	INTERN_POD_PORTS,
	/* tier_spec.c */
	INTERN_NODE,
	INTERN_NODES,
	/* compile.c */
	INTERN_BRIDGES,
	INTERN_ROW,
	INTERN_CHAIN
};

struct intern {
	struct intern *next; /* next value in the same hash bucket */
	void *made; /* what compile.c has made of this value, or NULL */
	uint32_t hash;
	uint32_t refs;
	uint32_t kind; /* enum intern_kind */
	uint32_t nparts;
	size_t len;
	struct intern *parts[]; /* after the parts come len bytes of data */
};

struct interns;

/* Returns NULL if there is no memory. */
struct interns *interns_new(void);
/* All references must have been released before. */
void interns_free(struct interns *interns);

/* Returns a reference, which the caller passes on or releases. */
struct intern *intern_text(struct interns *interns, const char *text);
/* Adds a reference to the value, which may be NULL, and returns it. */
struct intern *intern_ref(struct intern *intern);
/* Releases a reference. The value may be NULL. */
void intern_unref(struct interns *interns, struct intern *intern);
const void *intern_data(const struct intern *intern);
/* Returns the text of an INTERN_TEXT. */
const char *intern_string(const struct intern *intern);

/*
 * A builder: collects the parts and the data of a new value. Before use,
 * "interns" must be set, and the other members must be zero.
 */
struct builder {
	struct interns *interns;
	struct intern **parts;
	size_t nparts;
	size_t parts_capacity;
	uint8_t *data;
	size_t len;
	size_t data_capacity;
	bool failed;
};

/*
 * Adds a part to the new value, and takes over the caller's reference to it. If
 * "part" is NULL, builder_finish() will return NULL.
 */
void builder_add(struct builder *builder, struct intern *part);
void builder_add_data(struct builder *builder, const void *data, size_t len);
/*
 * Sorts the parts and removes duplicates. Call this for a list whose order has
 * no meaning, so that lists with the same parts become the same value.
 */
void builder_sort(struct builder *builder);
/* Empties the builder without making a value. */
void builder_discard(struct builder *builder);
/* Interns the value and empties the builder. */
struct intern *builder_finish(struct builder *builder, enum intern_kind kind);

#endif
