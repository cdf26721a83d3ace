/*
 * Finds out which container asks for an address, because Docker 28 and older do
 * not say it.
 */
#ifndef DOCKER_ASKER_H
#define DOCKER_ASKER_H

#include "common/addr.h"

/*
 * "name" is the last part of an owner's id (common/docker.h): the container's
 * name, or DOCKER_NAME_ALONE, or empty if we cannot tell.
 */
typedef void asker_done(void *arg, const char *name);

/* Call this only while Docker waits for an address in this subnet. */
void asker_find(struct subnet subnet, asker_done *done, void *arg);

#endif
