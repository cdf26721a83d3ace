/*
 * Queries of Docker's API: networks that use weaved's driver, and containers.
 */
#ifndef WEAVECTL_CLIENT_DOCKER_NETWORKS_H
#define WEAVECTL_CLIENT_DOCKER_NETWORKS_H

#include <stdbool.h>

struct json_t;

/* These two return Docker's answer, or NULL if Docker is not running. */
struct json_t *docker_get(const char *path);
struct json_t *docker_post(const char *path, const char *body);
/* Returns true if this network, or its "IPAM" member, names our driver. */
bool docker_names_our_driver(const struct json_t *object);

/*
 * Says on standard error which networks to remove, because without the driver
 * each start of Docker waits for it. Asks Docker at the socket in DOCKER_HOST,
 * or at its usual one.
 */
void docker_networks_warn(void);

struct ctlclient;
struct report;

/* Adds a row CTL_NAME for each address of Docker's containers in the mesh. */
void docker_add_names(struct report *report);
/* Adds a row CTL_PORT with the container's name for each id of the driver. */
void docker_add_pod_names(struct ctlclient *link, struct report *report);
/* Returns the process ID of a running container, or 0 if Docker has none. */
long docker_container_pid(const char *container);

#endif
