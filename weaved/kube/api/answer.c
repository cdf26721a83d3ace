#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "weaved/kube/api/answer.h"

/*
 * Discards an answer that is too long, so that its beginning is not mistaken
 * for the whole answer.
 */
bool
answer_add(struct answer *answer, const void *data, size_t len, size_t max)
{
	char *grown;

	if (answer->cut)
		return false;
	if (len > max - answer->len ||
	    (grown = realloc(answer->data, answer->len + len + 1)) == NULL) {
		answer_clear(answer);
		answer->cut = true;
		return false;
	}
	answer->data = grown;
	memcpy(answer->data + answer->len, data, len);
	answer->len += len;
	return true;
}

const char *
answer_text(const struct answer *answer)
{
	return answer->data == NULL ? "" : answer->data;
}

void
answer_clear(struct answer *answer)
{
	free(answer->data);
	memset(answer, 0, sizeof(*answer));
}

void
answer_describe_error(
    const struct answer *answer, unsigned status, char *text, size_t size)
{
	json_t *root = json_loadb(answer_text(answer), answer->len, 0, NULL);
	const char *message =
	    json_string_value(json_object_get(root, "message"));

	snprintf(text, size, "the API server answered %u%s%s", status,
	    message == NULL ? "" : ": ", message == NULL ? "" : message);
	json_decref(root);
}
