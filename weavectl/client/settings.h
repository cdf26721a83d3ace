/* The settings that the daemon has in force. */
#ifndef WEAVECTL_CLIENT_SETTINGS_H
#define WEAVECTL_CLIENT_SETTINGS_H

#include "weavectl/client/call.h"

command_run settings_show;
/* Returns NULL if the request fails, as for a user who is not root. */
struct json_t *settings_json(struct call *call);
/* Converts the daemon's YAML. Each value is a string, or an array of them. */
struct json_t *settings_parse(const char *text);

#endif
