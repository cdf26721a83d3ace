/*
 * The parent's part of the HTTP server. Keeps the listening sockets while the
 * http process restarts.
 */
#ifndef PARENT_RESOURCES_HTTP_SOCKETS_H
#define PARENT_RESOURCES_HTTP_SOCKETS_H

#include "weaved/parent/conf/conf.h"
#include "weaved/parent/resources/spawn.h"

/*
 * Opens the sockets of a new configuration that are not open yet. Returns false
 * with the reason in error; in that case, nothing has changed. If the daemon is
 * starting, a missing address is no error, because pods do not depend on it.
 */
bool http_sockets_prepare(
    const struct conf *conf, bool starting, char error[CONF_ERROR_MAX]);
/*
 * Closes the sockets that http_sockets_prepare() opened, but not those that
 * were open before.
 */
void http_sockets_abandon(void);
/*
 * Begins to use the sockets that http_sockets_prepare() opened, and closes
 * those that the new configuration does not need. Returns true if an address
 * has changed.
 */
bool http_sockets_commit(void);
/* Sets or clears the warning that the host lacks the address of a socket. */
void http_sockets_warn(void);
/*
 * Returns true if the http process is needed, because it has a socket to serve.
 */
bool http_sockets_wanted(void);
/*
 * Sends the http process the configured sockets, and makes it close all others.
 */
void http_sockets_send(struct spawn *spawn);

#endif
