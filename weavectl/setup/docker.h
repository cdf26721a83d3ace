/*
 * The option --docker of init and join: the driver, the name server at the
 * address of Docker's bridge, and the network "weave". Docker's configuration
 * stays as it is. Without the option, these steps do nothing. A step that fails
 * prints why.
 */
#ifndef WEAVECTL_SETUP_DOCKER_H
#define WEAVECTL_SETUP_DOCKER_H

#include "weavectl/setup/service.h"

struct docker_setup {
	bool wanted;
	uint32_t dns; /* the name server's address */
	bool had_network;
	struct subnet subnet; /* of that network; len is 0 if it is unknown */
};

/* Asks Docker, and changes nothing. */
bool docker_setup_check(
    struct docker_setup *docker, const struct service *service);
/* Adds the settings. The range must be set. */
bool docker_setup_configure(
    const struct docker_setup *docker, struct service *service);
/* Makes the network. The daemon must run. */
bool docker_setup_network(
    const struct docker_setup *docker, struct service *service);
/* Prints what containers cannot reach, and how to run a container. */
void docker_setup_print_next(
    const struct docker_setup *docker, struct call *call);

#endif
