/*
 * The veth pairs of Docker's containers. Both ends are made in the host's
 * namespace, because Docker itself moves one into the container.
 */
#ifndef NETCFG_ENDPOINTS_H
#define NETCFG_ENDPOINTS_H

#include "common/cause.h"
#include "common/docker.h"
#include "weaved/privsep/dispatch.h"

/*
 * Executes a valid IMSG_ENDPOINT, and sends any rows to the pipe. Sets *why to
 * CAUSE_NONE on success. A failure leaves no new pair behind.
 */
void endpoints_handle(struct pipe *pipe, const struct imsg *imsg,
    const char *bridge, struct reason *why);

#endif
