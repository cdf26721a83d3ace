/* Reads and writes the ConfigMap with the list of peers, for membership.c. */
#ifndef KUBE_CONFIG_MAP_H
#define KUBE_CONFIG_MAP_H

#include "weaved/kube/api/api.h"
#include "weaved/kube/membership.h"

/* reconcile() is called after each answer. */
void config_map_init(
    struct api *api, struct membership *membership, void (*reconcile)(void));
bool config_map_is_busy(void);
/* Implements request() of struct membership_ops. */
void config_map_request(
    void *arg, const char *method, const char *path, const char *body);

#endif
