/* Finds what the user meant by a mistyped word. */
#ifndef COMMON_OUTPUT_SPELLING_H
#define COMMON_OUTPUT_SPELLING_H

#include <stddef.h>

#define SPELLING_WORD_MAX 32
/* A suggestion's largest edit distance, and its least length for each edit. */
#define SPELLING_TYPOS_MAX 2
#define SPELLING_LETTERS_PER_TYPO 2

/*
 * Returns the number of insertions, deletions and replacements that turn a into
 * b, or SIZE_MAX if one of them has more than 32 characters.
 */
size_t edit_distance(const char *a, const char *b);

/* The search for the word that is nearest to "typed". Zero the other fields. */
struct spelling {
	const char *typed;
	char nearest[SPELLING_WORD_MAX + 1]; /* empty unless a word is close */
};

/* Offers the first "len" bytes of "word". */
void spelling_offer(struct spelling *spelling, const char *word, size_t len);

#endif
