/* Asks name servers of the test's own hosts, with dig(1). */
#ifndef LIB_CLIENTS_DIG_H
#define LIB_CLIENTS_DIG_H

#include "regress/lib/hosts/net.h"

/*
 * Returns what dig prints in this namespace, in a static buffer. "arguments"
 * must name the server.
 */
const char *dig(struct net *net, int ns, const char *arguments);
/* Returns true if the host's server at 127.0.0.1 gives exactly this answer. */
bool dig_finds(struct host *host, const char *question, const char *answer);

#endif
