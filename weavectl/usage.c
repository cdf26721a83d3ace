/*
 * Holds a command line against a usage text such as "[--yes] ID [SUBNET]".
 * Words in brackets are optional, and "..." allows any number of arguments. A
 * "|" outside of brackets begins a second form, which applies if its first
 * option is given.
 */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "common/output/spelling.h"
#include "weavectl/usage.h"

/* What a usage text makes of the words that were typed. */
struct fit {
	size_t required, allowed; /* numbers of arguments */
	const char
	    *missing; /* the first required word that is absent, or NULL */
};

/* Writes "COMMAND: PROBLEM; usage: ...", and returns false. */
static bool __attribute__((format(printf, 3, 4)))
refuse(const struct command *command, char *error, const char *fmt, ...)
{
	char problem[PARSE_ERROR_MAX / 2];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(problem, sizeof(problem), fmt, ap);
	va_end(ap);
	if (command == NULL)
		snprintf(
		    error, PARSE_ERROR_MAX, "%s; see weavectl help", problem);
	else
		snprintf(error, PARSE_ERROR_MAX,
		    "%s: %s; usage: weavectl %s%s%s", command->words, problem,
		    command->words, command->argument != NULL ? " " : "",
		    command->argument != NULL ? command->argument : "");
	return false;
}

void
usage_refuse_option(const struct command *command,
    const struct options_rest *rest, char error[PARSE_ERROR_MAX])
{
	char typed[sizeof(rest->wrong)], text[OPTION_USAGE_MAX];
	struct spelling spelling = {typed};

	if (rest->lacks_value != OPTION_MAX) {
		refuse(command, error, "%s is missing after %s",
		    option_at(rest->lacks_value)->value, rest->wrong);
		return;
	}
	snprintf(typed, sizeof(typed), "%.*s", (int)strcspn(rest->wrong, "="),
	    rest->wrong);
	for (enum option_id id = 0; id < OPTION_MAX; id++)
		if (option_at(id)->name != NULL &&
		    (command == NULL || options_accepted(command, id)))
			spelling_offer(
			    &spelling, text, strlen(options_spell(id, text)));
	if (strcmp(spelling.nearest, typed) == 0)
		refuse(command, error, "%s takes no value", typed);
	else if (spelling.nearest[0] != '\0')
		snprintf(error, PARSE_ERROR_MAX,
		    "unknown option: %s; did you mean %s?", typed,
		    spelling.nearest);
	else
		refuse(command, error, "unknown option: %s", typed);
}

/* Returns the word after this one, and counts the brackets that stay open. */
static const char *
next_word(const char *word, int *depth)
{
	for (; *word != '\0' && *word != ' '; word++)
		*depth += (*word == '[') - (*word == ']');
	return word + strspn(word, " ");
}

/* Returns the form of the usage text that applies to the call. */
static const char *
choose_form(const struct call *call)
{
	const char *usage = call->command->argument;
	int depth = 0;

	if (usage == NULL)
		return "";
	for (const char *word = usage; *word != '\0';
	    word = next_word(word, &depth))
		if (depth == 0 && *word == '|' &&
		    call->options[options_named(word + strlen("| "))] != NULL)
			return word + strlen("| ");
	return usage;
}

static struct fit
fit_form(const struct call *call, size_t narguments)
{
	const char *word = choose_form(call);
	struct fit fit = {0};
	int depth = 0;

	for (; *word != '\0' && (depth > 0 || *word != '|');
	    word = next_word(word, &depth)) {
		const bool is_required = depth == 0 && *word != '[';
		const enum option_id id = options_named(word);

		if (id != OPTION_MAX) {
			if (is_required && call->options[id] == NULL)
				fit.missing = word;
			if (option_at(id)->value != NULL)
				word = next_word(word, &depth);
		} else if (*word != '|') {
			if (is_required && fit.required++ == narguments)
				fit.missing = word;
			if (memchr(word, '.', strcspn(word, " ")) != NULL)
				fit.allowed = SIZE_MAX;
			else if (fit.allowed < SIZE_MAX)
				fit.allowed++;
		}
	}
	return fit;
}

bool
usage_check(const struct call *call, char error[PARSE_ERROR_MAX])
{
	const struct command *command = call->command;
	char text[OPTION_USAGE_MAX];
	struct fit fit;
	bool is_named;
	size_t n = 0;

	for (enum option_id id = 0; id < OPTION_MAX; id++)
		if (call->options[id] != NULL && !options_accepted(command, id))
			return refuse(command, error, "unknown option: %s",
			    options_spell(id, text));
	while (call->arguments[n] != NULL)
		n++;
	/* Weave Net gives the argument NAME as an option. */
	is_named = call->options[OPTION_NAME] != NULL &&
	    options_in_usage(command->weave_options, OPTION_NAME);
	fit = fit_form(call, n + is_named);
	if (fit.missing != NULL)
		return refuse(command, error, "%.*s is missing",
		    (int)strcspn(fit.missing, " ."), fit.missing);
	if (n > fit.allowed)
		return refuse(command, error, "unexpected argument: %.100s",
		    call->arguments[fit.allowed]);
	return true;
}
