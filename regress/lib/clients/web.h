/* An HTTP client on a host. */
#ifndef LIB_CLIENTS_WEB_H
#define LIB_CLIENTS_WEB_H

#include <stdbool.h>
#include <stddef.h>

#include "regress/lib/hosts/net.h"

#define WEB_MAX (1024 * 1024) /* longest reply that is kept, bytes */

struct web {
	int status; /* HTTP status, or 0 without a connection or reply */
	char *header; /* starts with the status line */
	char *body;
	char buf[WEB_MAX];
};

/*
 * Connects from the host's namespace to an address such as "127.0.0.1:6782".
 * Returns -1 if the connection is refused, or is not made in ten seconds.
 */
int web_connect(struct host *host, const char *address);
/*
 * Sends a complete request and reads the reply until the server closes the
 * connection. The result is static.
 */
const struct web *web_request(
    struct host *host, const char *address, const char *request);
const struct web *web_get(
    struct host *host, const char *address, const char *path);
/*
 * Returns true if the server closes or resets the connection within this many
 * seconds.
 */
bool web_closed(int fd, int seconds);
/*
 * Returns the value of a metric, given by name and labels exactly as printed,
 * or -1 if it is missing.
 */
double web_metric(const struct web *web, const char *series);

#endif
