/* Reads the join token from a terminal, without echo, or from a pipe. */
#ifndef WEAVECTL_SETUP_PROMPT_H
#define WEAVECTL_SETUP_PROMPT_H

#include "weavectl/setup/token.h"

/*
 * Prints an error and returns false if there is no token. A caught signal ends
 * the input.
 */
bool prompt_token(struct token *token);
/*
 * Returns true if a file or pipe has a token within a few seconds. Consumes
 * nothing, because the input may be the script that runs this command.
 */
bool prompt_has_token(void);

#endif
