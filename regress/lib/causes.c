#include <string.h>

#include "regress/lib/causes.h"

bool
cause_fits(enum cause cause, enum cause wanted)
{
	return cause != CAUSE_NONE &&
	    (cause == wanted || cause_kind(cause) == wanted);
}

const char *
cause_words(enum cause cause)
{
	/*
	 * Put newlines where details belong, so that strsep() cuts the sentence
	 * there.
	 */
	const struct reason reason = {cause, "\n\t\n\t\n\t\n"};
	static char text[CAUSE_TEXT_MAX];
	const char *words = "";
	char *rest, *part;

	reason_join(
	    &reason, cause_finder(cause) == BY_CLIENT ? "\n" : "; ", text);
	for (rest = text; (part = strsep(&rest, "\n\t")) != NULL;)
		if (strlen(part) > strlen(words))
			words = part;
	return words;
}
