/* Runs weavectl on a host of the test, and searches what it prints. */
#ifndef LIB_HOSTS_WEAVECTL_H
#define LIB_HOSTS_WEAVECTL_H

#include "regress/lib/hosts/net.h"

/* what the last of these functions has printed, with standard error */
extern char printed[1 << 18];

/* Runs weavectl in the host's namespace, and returns its exit status. */
int weavectl(struct host *host, const char *command);
/* Ends the test unless weavectl succeeds. */
void weavectl_require(struct host *host, const char *command);
/* Returns true if weavectl prints the text, whatever its exit status. */
bool says(struct host *host, const char *command, const char *text);
/* The same, but weavectl must also exit with this status. */
bool exits_saying(
    struct host *host, const char *command, int status, const char *text);

#endif
