/* The one parser of weavectl's options; see options.h. */
#include <getopt.h>
#include <stdio.h>
#include <string.h>

#include "weavectl/options.h"

#define OPERAND 1 /* what getopt_long() returns for a word that is no option */
#define NO_LETTER 256 /* it returns this plus the ID of a long option */

const char *
options_spell(enum option_id id, char text[OPTION_USAGE_MAX])
{
	const struct command_option *option = option_at(id);

	if (option->name != NULL)
		snprintf(text, OPTION_USAGE_MAX, "--%s", option->name);
	else
		snprintf(text, OPTION_USAGE_MAX, "-%c", option->letter);
	return text;
}

enum option_id
options_named(const char *word)
{
	char text[OPTION_USAGE_MAX];
	enum option_id id;
	size_t len;

	word += strspn(word, "[");
	len = strcspn(word, " ]");
	for (id = 0; id < OPTION_MAX; id++)
		if (strlen(options_spell(id, text)) == len &&
		    strncmp(text, word, len) == 0)
			break;
	return id;
}

bool
options_in_usage(const char *usage, enum option_id id)
{
	for (; usage != NULL; usage = strchr(usage, ' ')) {
		usage += strspn(usage, " ");
		if (options_named(usage) == id)
			return true;
	}
	return false;
}

bool
options_accepted(const struct command *command, enum option_id id)
{
	return option_at(id)->global ||
	    options_in_usage(command->argument, id) ||
	    options_in_usage(command->weave_options, id);
}

/* Writes the table of options in the two forms that getopt_long() reads. */
static void
describe_options(char *letters, struct option *names)
{
	/* Keep the order of the words, and report a missing value as ':'. */
	letters = stpcpy(letters, "-:");
	for (enum option_id id = 0; id < OPTION_MAX; id++) {
		const struct command_option *option = option_at(id);
		const bool has_value = option->value != NULL;

		if (option->name != NULL)
			*names++ = (struct option){option->name,
			    has_value ? required_argument : no_argument, NULL,
			    NO_LETTER + (int)id};
		if (option->letter != '\0')
			*letters++ = option->letter;
		if (option->letter != '\0' && has_value)
			*letters++ = ':';
	}
}

/* Returns the option for a result of getopt_long(), or OPTION_MAX. */
static enum option_id
identify(int c)
{
	enum option_id id;

	for (id = 0; id < OPTION_MAX; id++)
		if (c == NO_LETTER + (int)id ||
		    (c != '\0' && c == option_at(id)->letter))
			break;
	return id;
}

/* Records the option at which getopt_long() has failed with the result "c". */
static void
record_wrong(int c, const char *word, struct options_rest *rest)
{
	if (rest->wrong[0] != '\0')
		return;
	if (optopt > 0 && optopt < NO_LETTER)
		snprintf(rest->wrong, sizeof(rest->wrong), "-%c", optopt);
	else
		strlcpy(rest->wrong, word, sizeof(rest->wrong));
	rest->lacks_value = c == ':' ? identify(optopt) : OPTION_MAX;
}

void
options_read(char **argv, struct call *call, struct options_rest *rest)
{
	char letters[2 * OPTION_MAX + sizeof("-:")] = "", **kept = argv + 1;
	struct option names[OPTION_MAX + 1] = {{0}};
	int argc = 0, c, last = 0;

	describe_options(letters, names);
	while (argv[argc] != NULL)
		argc++;
	memset(call->options, 0, sizeof(call->options));
	*rest = (struct options_rest){0};
	optind = 0;
	while ((c = getopt_long(argc, argv, letters, names, NULL)) != -1) {
		const enum option_id id = identify(c);

		if (c == OPERAND && last == 'h')
			rest->after_h = kept;
		if (c == OPERAND)
			*kept++ = optarg;
		else if (id == OPTION_MAX)
			record_wrong(c, argv[optind - 1], rest);
		else
			call->options[id] = optarg != NULL ? optarg : "";
		last = c;
	}
	/* These words follow "--". */
	while (optind < argc)
		*kept++ = argv[optind++];
	*kept = NULL;
}
