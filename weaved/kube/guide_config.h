/*
 * The key weave-net-config of the ConfigMap weave-net. Guides for Weave Net
 * tell people to put JSON with settings there. Only "fastdp" has an effect,
 * which the parent reads from a file when it starts.
 */
#ifndef KUBE_GUIDE_CONFIG_H
#define KUBE_GUIDE_CONFIG_H

#include <jansson.h>

/*
 * Logs which settings in the ConfigMap "map" have no effect, unless the last
 * call has logged the same.
 */
void guide_config_tell(const json_t *map);

#endif
