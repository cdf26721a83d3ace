/*
 * The stretched key of NET_PASSWORD, shared by all tests. Stretching the
 * password takes a second of processor time, and the suite starts hundreds of
 * daemons. The first test keeps the key file of a daemon, with the secret that
 * opens it, below the build directory; later tests start their daemons with
 * copies.
 */
#ifndef LIB_HOSTS_STRETCHED_H
#define LIB_HOSTS_STRETCHED_H

#include "regress/lib/hosts/net.h"

/*
 * Call this before the first start of the host's daemon. Gives the daemon a
 * copy of the key file that an earlier test has kept, if there is one.
 */
void stretched_lend(struct host *host);
/* Call this when the daemon has ended. Keeps its key file for later tests. */
void stretched_keep(struct host *host);

#endif
