/* Runs weavectl on a host of the test, and searches what it prints. */
#ifndef LIB_HOSTS_WEAVECTL_H
#define LIB_HOSTS_WEAVECTL_H

#include "regress/lib/hosts/net.h"

/* what the last of these functions has printed, with standard error */
extern char printed[1 << 18];
extern int weavectl_status; /* its exit status */

/* Runs weavectl in the host's namespace, and returns its exit status. */
int weavectl(struct host *host, const char *command);
/* The same for a command with the formats of printf(3). */
int weavectl_format(struct host *host, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));
/* Like weavectl_format(), but cuts "printed" to one line, and returns it. */
const char *weavectl_line(struct host *host, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));
/* Repeats the command until it succeeds. */
void weavectl_await(struct host *host, const char *command);
/* Ends the test unless weavectl succeeds. */
void weavectl_require(struct host *host, const char *command);
/* Returns true if weavectl prints the text, whatever its exit status. */
bool says(struct host *host, const char *command, const char *text);
/* The same, but weavectl must also exit with this status. */
bool exits_saying(
    struct host *host, const char *command, int status, const char *text);

#endif
