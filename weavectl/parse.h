/* Matches the command line against the table of commands. */
#ifndef WEAVECTL_PARSE_H
#define WEAVECTL_PARSE_H

#include <stdbool.h>

#include "weavectl/command.h"

#define PARSE_ERROR_MAX 512

/*
 * Finds the command that args begin with; args must end with NULL. Words may be
 * shortened as long as they are unambiguous, unless the command removes
 * something. "connections" is short for "status connections". *rest is set to
 * the arguments, whose number has been checked. Returns NULL on failure, with
 * the reason in error.
 */
const struct command *parse_command(
    char *const *args, char *const **rest, char error[PARSE_ERROR_MAX]);
/*
 * Finds the command that args begin with, but does not check the arguments.
 * Returns NULL if no command or several match.
 */
const struct command *parse_find(char *const *args);
/*
 * Finds the first command that has two words and begins with the given text.
 * Sets *len to the length of the command's first word. Returns NULL if there is
 * no such command.
 */
const struct command *parse_group(const char *text, size_t *len);

#endif
