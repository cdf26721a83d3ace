/*
 * Tells IPAM which container has which address, and which addresses it may give
 * back while Docker starts (struct ctl_holder and struct ctl_alone).
 */
#ifndef DOCKER_HOLDERS_H
#define DOCKER_HOLDERS_H

#include <jansson.h>

void holders_init(void);
/* Takes Docker's answer to an inspection, or NULL if the container is gone. */
void holders_describe(const char *id, const json_t *description);
/* These two take the events "kill" and "die". */
void holders_signalled(const char *id);
void holders_stopped(const char *id);
/* Call this only if all containers have been described. */
void holders_report_alone(void);
/* Forgets the containers, because Docker has stopped. IPAM keeps its list. */
void holders_forget(void);

#endif
