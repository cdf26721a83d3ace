/*
 * Answers Docker's calls to a network and IPAM driver. The driver saves
 * nothing: what it needs later is in the ids of pools and the names of ports.
 * Both have the same form as in Weave Net.
 */
#ifndef DOCKER_DRIVER_H
#define DOCKER_DRIVER_H

#include <event2/http.h>

/* Answers the call, now or later. */
void driver_call(struct evhttp_request *http, void *unused);

#endif
