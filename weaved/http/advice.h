/* Finds the commands in a finding's advice, so that the page can mark them. */
#ifndef HTTP_ADVICE_H
#define HTTP_ADVICE_H

#include <stddef.h>

/* Returns the first command and its length, or NULL if there is none. */
const char *advice_find_command(const char *advice, size_t *len);

#endif
