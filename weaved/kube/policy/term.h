/*
 * Interned values: immutable, reference-counted, and each stored once. A value
 * is a text, or a list of other values with some data. Equal values have the
 * same address. So thousands of pods share the same labels, and comparing is
 * cheap.
 *
 * Functions that make a value return NULL if there is no memory, and also if
 * one of the parts is NULL. So only the last result needs a check.
 */
#ifndef KUBE_POLICY_TERM_H
#define KUBE_POLICY_TERM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Values of different kinds are never equal. */
enum term_kind {
	TERM_TEXT,
	/* labels.h */
	TERM_LABEL,
	TERM_LABELS,
	TERM_VALUES,
	TERM_REQUIREMENT,
	TERM_SELECTOR,
	TERM_UNKNOWN,
	/* spec.h */
	TERM_ANY_PORT,
	TERM_PORTS,
	TERM_NAMED_PORT,
	TERM_PORT_LIST,
	TERM_EVERYBODY,
	TERM_PEER,
	TERM_PEERS,
	TERM_NETWORKS,
	TERM_NETWORKS6,
	TERM_STRANGERS,
	TERM_DOMAIN,
	TERM_DOMAINS,
	TERM_PEER_LIST,
	TERM_RULE,
	TERM_RULES,
	/* cluster.h */
	TERM_POD_PORT,
	TERM_POD_PORTS,
	/* tier_spec.c */
	TERM_NODE,
	TERM_NODES,
	/* compile.c */
	TERM_BRIDGES,
	TERM_ROW,
	TERM_CHAIN
};

struct term {
	struct term *next; /* next value in the same hash bucket */
	void *made; /* what compile.c has made of this value, or NULL */
	uint32_t hash;
	uint32_t refs;
	uint32_t kind; /* enum term_kind */
	uint32_t nparts;
	size_t len;
	struct term *parts[]; /* after the parts come len bytes of data */
};

struct terms;

/* Returns NULL if there is no memory. */
struct terms *terms_new(void);
/* All references must have been released before. */
void terms_free(struct terms *terms);

/* Returns a reference, which the caller passes on or releases. */
struct term *term_text(struct terms *terms, const char *text);
/* Adds a reference to the value, which may be NULL, and returns it. */
struct term *term_keep(struct term *term);
/* Releases a reference. The value may be NULL. */
void term_drop(struct terms *terms, struct term *term);
const void *term_data(const struct term *term);
/* Returns the text of a TERM_TEXT. */
const char *term_string(const struct term *term);

/*
 * A builder: collects the parts and the data of a new value. Before use,
 * "terms" must be set, and the other members must be zero.
 */
struct draft {
	struct terms *terms;
	struct term **parts;
	size_t nparts;
	size_t parts_room;
	uint8_t *data;
	size_t len;
	size_t data_room;
	bool failed;
};

/*
 * Adds a part to the new value, and takes over the caller's reference to it. If
 * "part" is NULL, draft_finish() will return NULL.
 */
void draft_add(struct draft *draft, struct term *part);
void draft_add_data(struct draft *draft, const void *data, size_t len);
/*
 * Sorts the parts and removes duplicates. Call this for a list whose order has
 * no meaning, so that lists with the same parts become the same value.
 */
void draft_sort(struct draft *draft);
/* Empties the builder without making a value. */
void draft_discard(struct draft *draft);
/* Interns the value and empties the builder. */
struct term *draft_finish(struct draft *draft, enum term_kind kind);

#endif
