/*
 * The veth pairs of Docker's containers. Both ends are made in the host's
 * namespace, because Docker itself moves one into the container.
 */
#ifndef NETCFG_ENDPOINTS_H
#define NETCFG_ENDPOINTS_H

#include "common/cause.h"
#include "common/docker.h"

/* Sets *why to CAUSE_NONE on success. A failure leaves no pair behind. */
void endpoints_change(const struct ctl_endpoint *endpoint, const char *bridge,
    struct reason *why);

#endif
