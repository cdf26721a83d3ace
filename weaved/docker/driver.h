/*
 * Answers Docker's calls to a network and IPAM driver. Nothing is saved: the
 * ids of pools and the names of ports, which are Weave Net's, say all.
 */
#ifndef DOCKER_DRIVER_H
#define DOCKER_DRIVER_H

#include <event2/http.h>

/* Answers the call, now or later. */
void driver_call(struct evhttp_request *http, void *unused);

#endif
