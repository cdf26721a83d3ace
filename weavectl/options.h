/* The one parser of weavectl's options. The table is in commands.c. */
#ifndef WEAVECTL_OPTIONS_H
#define WEAVECTL_OPTIONS_H

#include <stdbool.h>

#include "weavectl/command.h"

#define OPTION_USAGE_MAX 48

/* What options_read() leaves to the caller, because the command decides it. */
struct options_rest {
	/* the first option that is unknown or lacks its value, or empty */
	char wrong[64];
	enum option_id lacks_value; /* that option, or OPTION_MAX if unknown */
	char **after_h; /* the word that followed -h, or NULL */
};

/*
 * Stores the options of argv in call->options. Moves the other words to the
 * front, behind argv[0], and ends them with NULL.
 */
void options_read(char **argv, struct call *call, struct options_rest *rest);
/* Returns the option that a word of a usage text names, or OPTION_MAX. */
enum option_id options_named(const char *word);
/* Returns true if the usage text, which may be NULL, has this option. */
bool options_in_usage(const char *usage, enum option_id id);
/* Returns true if the command accepts this option. */
bool options_accepted(const struct command *command, enum option_id id);
/* Returns "--name" or, if the option has only a letter, "-n". */
const char *options_spell(enum option_id id, char text[OPTION_USAGE_MAX]);

#endif
