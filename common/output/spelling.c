#include <stdint.h>
#include <string.h>

#include "common/output/spelling.h"

/* Computes the Levenshtein distance, keeping only one row of the matrix. */
size_t
edit_distance(const char *a, const char *b)
{
	size_t row[SPELLING_WORD_MAX + 1], n = strlen(b);

	if (strlen(a) > SPELLING_WORD_MAX || n > SPELLING_WORD_MAX)
		return SIZE_MAX;
	for (size_t j = 0; j <= n; j++)
		row[j] = j;
	for (size_t i = 1; a[i - 1] != '\0'; i++) {
		size_t diagonal = row[0];

		row[0] = i;
		for (size_t j = 1; j <= n; j++) {
			size_t best = diagonal + (a[i - 1] != b[j - 1]);

			diagonal = row[j];
			if (row[j] + 1 < best)
				best = row[j] + 1;
			if (row[j - 1] + 1 < best)
				best = row[j - 1] + 1;
			row[j] = best;
		}
	}
	return row[n];
}

void
spelling_offer(struct spelling *spelling, const char *word, size_t len)
{
	char offer[SPELLING_WORD_MAX + 1] = "";
	size_t distance;

	if (len > SPELLING_WORD_MAX)
		return;
	memcpy(offer, word, len);
	distance = edit_distance(spelling->typed, offer);
	if (distance > SPELLING_TYPOS_MAX ||
	    distance > len / SPELLING_LETTERS_PER_TYPO)
		return;
	if (spelling->nearest[0] == '\0' ||
	    distance < edit_distance(spelling->typed, spelling->nearest))
		memcpy(spelling->nearest, offer, sizeof(offer));
}
