/*
 * Handles the parent's messages about ESP on the fast path: installs and
 * removes keys and policies (common/net/xfrm.h).
 */
#ifndef NETCFG_ESP_H
#define NETCFG_ESP_H

#include "weaved/privsep/dispatch.h"

dispatch_handler esp_handle_key, esp_handle_cleartext, esp_handle_remove;

#endif
