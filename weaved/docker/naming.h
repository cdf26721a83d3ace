/* Registers the names that Docker's description of a container has. */
#ifndef DOCKER_NAMING_H
#define DOCKER_NAMING_H

#include <jansson.h>

#include "weaved/docker/queue.h"

/*
 * Registers name, aliases, and a host name within the domain, for each address
 * that the driver has given the container. "description" is NULL if the
 * container is gone. If "stale" is true, first removes its former names. Calls
 * done() with NULL or an error; only then may it be called again.
 */
void naming_register(const char *id, const json_t *description, bool stale,
    void (*done)(const char *error));

#endif
