/*
 * Network policies in the kube process: connects policy/enforce.h with the API
 * server, the pipe to netcfg and the event loop.
 */
#ifndef KUBE_POLICIES_H
#define KUBE_POLICIES_H

#include "common/cause.h"
#include "weaved/kube/api.h"

/*
 * Call this before child_run(), which receives the pipe to the netcfg process.
 * refused() will be called whenever the API server does not accept our token.
 * warn() adds to the KUBE_WARNINGS warnings of the status.
 */
void policies_init(struct api *api, void (*refused)(void),
    void (*warn)(struct reason *warnings));
/*
 * Starts to enforce network policies as soon as netcfg is connected. "node" is
 * the name of our own node, and is copied.
 */
void policies_start(const char *node);
/* Takes over fd, a pipe on which the control process asks about policies. */
void policies_serve(int fd);
/*
 * Does the work that is due, and sets a timer for the rest. Does nothing until
 * the service account's files have been read, so call it after reading them.
 */
void policies_settle(void);

#endif
