/* "weavectl help": the list of commands, and how to use one. */
#include <string.h>

#include "weavectl/parse.h"

#define COLUMN 36 /* column of the help where descriptions start */

static void print_line(const struct command *, FILE *);

static void
print_line(const struct command *command, FILE *out)
{
	int width = fprintf(out, "  %s%s%s", command->words,
	    command->argument != NULL ? " " : "",
	    command->argument != NULL ? command->argument : "");

	if (width > COLUMN - 2) {
		fputc('\n', out);
		width = 0;
	}
	fprintf(out, "%*s%s\n", COLUMN - width, "", command->phrase);
}

void
help_usage(FILE *out)
{
	const struct command *command;

	fprintf(
	    out, "usage: weavectl [-hjvV] [-s socket] [-w seconds] command\n");
	for (size_t i = 0; (command = command_at(i)) != NULL; i++) {
		if (command->heading != NULL)
			fprintf(out, "\n%s:\n", command->heading);
		print_line(command, out);
	}
}

int
help_show(char *const *args)
{
	const struct command *command, *other;
	char *const *rest;
	char error[PARSE_ERROR_MAX];
	size_t len;

	if (args[0] == NULL) {
		help_usage(stdout);
		return EXIT_DONE;
	}
	if ((command = parse_find(args)) != NULL) {
		len = strlen(command->words);
		printf("usage: weavectl %s%s%s\n%s\n", command->words,
		    command->argument != NULL ? " " : "",
		    command->argument != NULL ? command->argument : "",
		    command->phrase);
		printf("example: weavectl %s%s%s\n", command->words,
		    command->example[0] != '\0' ? " " : "", command->example);
	} else if ((command = parse_group(args[0], &len)) == NULL) {
		parse_command(args, &rest, error);
		print_error("%s", error);
		return EXIT_USAGE;
	}
	for (size_t i = 0; (other = command_at(i)) != NULL; i++)
		if (strncmp(other->words, command->words, len) == 0 &&
		    other->words[len] == ' ')
			print_line(other, stdout);
	return EXIT_DONE;
}

int
help_run(struct call *call)
{
	return help_show(call->arguments);
}
