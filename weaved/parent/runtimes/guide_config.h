/*
 * The choice of the fast path in the key weave-net-config of the ConfigMap
 * weave-net, as guides for Weave Net describe it. Kubernetes puts the text into
 * the file that the variable WEAVE_NET_CONFIG names.
 */
#ifndef PARENT_GUIDE_CONFIG_H
#define PARENT_GUIDE_CONFIG_H

#include "weaved/parent/conf/conf.h"

/* Returns CONF_FAST_AUTO if there is no such file, or it makes no choice. */
enum conf_fast_path guide_config_fast_path(void);

#endif
