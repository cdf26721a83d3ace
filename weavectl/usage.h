/* Holds a command line against the usage text of its command. */
#ifndef WEAVECTL_USAGE_H
#define WEAVECTL_USAGE_H

#include "weavectl/options.h"
#include "weavectl/parse.h"

/* Returns false, with the reason, if options or arguments do not fit. */
bool usage_check(const struct call *call, char error[PARSE_ERROR_MAX]);
/* Says what is wrong with rest->wrong. "command" may be NULL. */
void usage_refuse_option(const struct command *command,
    const struct options_rest *rest, char error[PARSE_ERROR_MAX]);

#endif
