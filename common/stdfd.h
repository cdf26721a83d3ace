/* Standard input, output and error of a program. */
#ifndef COMMON_STDFD_H
#define COMMON_STDFD_H

#include <stdbool.h>

/*
 * Opens /dev/null for each standard stream that is closed. Otherwise the next
 * file that is opened would get the stream's number, and the program would
 * write its output or log into that file. Must be called before anything else.
 * Returns -1 with errno on failure.
 */
int streams_open(void);
/* Returns false and prints an error if the output could not be written. */
bool streams_flush(const char *program);

#endif
