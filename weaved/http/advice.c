/*
 * A command that begins with the name of one of our programs ends with its
 * clause, or where the sentence goes on. Any other one stands in quotes after
 * "run", or is all that follows "run:".
 */
#include <stdbool.h>
#include <string.h>

#include "weaved/http/advice.h"

static const char *const programs[] = {
    "weavectl ", "weaved -", "kubectl ", NULL};
static const char *const endings[] = {",", ";", ". ", "\"", ")", " and ",
    " finds ", " for ", " if ", " on ", " or ", " prints", " shows ", " there",
    " with ", NULL};

static bool
begins_with_any(const char *text, const char *const *list)
{
	for (; *list != NULL; list++)
		if (strncmp(text, *list, strlen(*list)) == 0)
			return true;
	return false;
}

static bool
follows(const char *advice, const char *at, const char *words)
{
	const size_t len = strlen(words);

	return (size_t)(at - advice) >= len &&
	    memcmp(at - len, words, len) == 0;
}

const char *
advice_find_command(const char *advice, size_t *len)
{
	for (const char *at = advice; *at != '\0'; at++) {
		if (begins_with_any(at, programs)) {
			*len = 0;
			while (at[*len] != '\0' &&
			    !begins_with_any(at + *len, endings))
				(*len)++;
			return at;
		}
		if (follows(advice, at, "run \"")) {
			*len = strcspn(at, "\"");
			return at;
		}
		if (follows(advice, at, "run: ")) {
			*len = strlen(at);
			return at;
		}
	}
	return NULL;
}
