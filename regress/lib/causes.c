#include <stdio.h>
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
	/* With newlines as details, strsep() cuts the sentence at each. */
	static const char *const details[] = {"\n", "\n", "\n", "\n", NULL};
	static char text[2 * CAUSE_TEXT_MAX + 2];
	char wrong[CAUSE_TEXT_MAX], advice[CAUSE_TEXT_MAX], *rest, *part;
	const char *words = "";
	struct reason reason;

	reason_parts(reason_fill(&reason, cause, details), wrong, advice);
	snprintf(text, sizeof(text), "%s%s%s", wrong,
	    advice[0] == '\0' || cause_finder(cause) == BY_CLIENT ? "\n" : "; ",
	    advice);
	for (rest = text; (part = strsep(&rest, "\n")) != NULL;)
		if (strlen(part) > strlen(words))
			words = part;
	return words;
}

const char *
details_of(const struct reason *reason)
{
	static char text[CAUSE_TEXT_MAX];
	size_t len = sizeof(text) - 1;

	memcpy(text, reason->detail, len);
	while (len > 0 && text[len - 1] == '\0')
		len--;
	for (size_t i = 0; i < len; i++)
		if (text[i] == '\0')
			text[i] = '\t';
	return text;
}
