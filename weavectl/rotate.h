/* Requests to rotate the password. */
#ifndef WEAVECTL_ROTATE_H
#define WEAVECTL_ROTATE_H

#include "common/ctl.h"
#include "weavectl/client/call.h"

#define ROTATE_ERROR_MAX CTLCLIENT_ERROR_MAX
/*
 * Time limit with --mesh, in seconds. It is long, because each wait for another
 * node can take a minute.
 */
#define ROTATE_MESH_SECONDS 600

/*
 * Fills in "message" from the command and its options, and reads the new
 * password from the place that the options name. Returns EXIT_DONE, or
 * another exit status with the reason in "error". The caller must wipe
 * "message".
 */
int rotate_parse(const struct call *call, struct ctl_rotate *message,
    char error[ROTATE_ERROR_MAX]);
int rotate_run(struct call *call);

#endif
