/* The commands that bring a host into a mesh, and out of it again. */
#ifndef WEAVECTL_SETUP_SETUP_H
#define WEAVECTL_SETUP_SETUP_H

#include "weavectl/client/call.h"

command_run setup_init, setup_token, setup_join;
/*
 * Prints an error and returns true if an argument contains a join token. Call
 * this first, so that no error message repeats the token.
 */
bool setup_refuses_token(char *const *argv);
/*
 * After "leave", undoes init or join, and explains what will happen at the
 * daemon's next start. "settings" are those of the daemon that has left, or
 * NULL.
 */
void setup_leave(const struct call *call, const struct ctl_status *status,
    const struct json_t *settings);
/*
 * If the service has no socket, peer ID or bridge, does what an interrupted
 * "leave" has left undone, prints the result, and returns true.
 */
bool setup_leave_again(const struct call *call);

#endif
