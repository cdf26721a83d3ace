/* Matches the command line against the tables of commands and aliases. */
#ifndef WEAVECTL_PARSE_H
#define WEAVECTL_PARSE_H

#include <stdbool.h>

#include "weavectl/command.h"

#define PARSE_ERROR_MAX 512

/*
 * Completes the call from args, which have at least one word and end with
 * NULL. Words may be shortened as long as they are unambiguous, unless the
 * command removes something. Checks the number of arguments. Returns false on
 * failure, with the reason in error; call->command is then NULL unless the
 * words name one command.
 */
bool parse_command(
    char *const *args, struct call *call, char error[PARSE_ERROR_MAX]);
/* Returns true if the command's words are this noun and a verb. */
bool parse_has_noun(const struct command *command, const char *noun);
/* Returns the command for which the alias stands, or NULL if there is none. */
const struct command *parse_resolve_alias(const struct alias *alias);

#endif
