/*
 * Registers a container's names in weaved's DNS, from the answer to Docker's
 * "inspect" request.
 */
#ifndef DOCKER_DNS_REGISTER_H
#define DOCKER_DNS_REGISTER_H

#include <jansson.h>

#include "weaved/docker/queue.h"

/*
 * Registers the container's name, host name and aliases for each address that
 * the driver has given it. Removes all other names that were registered here
 * for these addresses. "description" is NULL if the container is gone. Calls
 * done() with NULL or an error; the next registration must wait for that.
 */
void dns_register_container(
    const char *id, const json_t *description, void (*done)(const char *error));

#endif
