/*
 * Under the name "weave", this program is a network plugin of podman 5. It
 * translates netavark's commands into those of CNI, and registers names.
 */
#ifndef WEAVE_NET_NETAVARK_H
#define WEAVE_NET_NETAVARK_H

#include "weave-net/call.h"

#define NETAVARK_NAME "weave"

/*
 * Runs a command other than "info". "netns" is its argument, or NULL. Sets
 * *output to the JSON to print, or to NULL. Returns -1 and sets error on
 * failure.
 */
int netavark_run(const char *command, const char *netns, json_t *input,
    struct call *call, json_t **output, struct cni_error *error);

#endif
