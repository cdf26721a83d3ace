/*
 * Collects an answer of the API server in memory, up to a limit, and extracts
 * the reason from a refusal.
 */
#ifndef KUBE_API_ANSWER_H
#define KUBE_API_ANSWER_H

#include <stdbool.h>
#include <stddef.h>

struct answer {
	char *data; /* the answer so far, or NULL if nothing was received */
	size_t len;
	bool cut; /* the answer was too long, so data was discarded */
};

/*
 * Adds data to the answer. If the answer would become longer than max, or if
 * there is no memory, this call and all later ones return false.
 */
bool answer_add(
    struct answer *answer, const void *data, size_t len, size_t max);
/*
 * Never returns NULL. The text does not end with NUL; answer->len is its
 * length.
 */
const char *answer_text(const struct answer *answer);
void answer_clear(struct answer *answer);
/*
 * Writes one line about an answer that is not 2xx, with the message of the
 * Status object if the server sent one.
 */
void answer_describe_error(
    const struct answer *answer, unsigned status, char *text, size_t size);

#endif
