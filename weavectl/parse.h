/* Matches the command line against the tables of commands and aliases. */
#ifndef WEAVECTL_PARSE_H
#define WEAVECTL_PARSE_H

#include <stdbool.h>

#include "weavectl/command.h"

#define PARSE_ERROR_MAX 512

/*
 * Fills in the command, its options and its arguments from argv, which it
 * rearranges. Words may be shortened as long as they are unambiguous, unless
 * the command removes something. With -h or without any word, the command is
 * "help". Returns false, with the reason in error, unless options and the
 * number of arguments fit the command's usage text.
 */
bool parse_command(char **argv, struct call *call, char error[PARSE_ERROR_MAX]);
/* Returns the command that "words" begin with, or NULL with the reason. */
const struct command *parse_find_command(
    char *const *words, char error[PARSE_ERROR_MAX]);
/* Returns true if the command's words are this noun and a verb. */
bool parse_has_noun(const struct command *command, const char *noun);
/* Returns the command for which the alias stands, or NULL if there is none. */
const struct command *parse_resolve_alias(const struct alias *alias);

#endif
