/* Decides which of a token's settings "weavectl join" writes. */
#ifndef WEAVECTL_SETUP_TOKEN_SETTINGS_H
#define WEAVECTL_SETUP_TOKEN_SETTINGS_H

#include "weavectl/setup/service.h"

/* Gives a new host the token's settings. It keeps its own default subnet. */
bool token_settings_take(struct service *service, const struct token *token);
/*
 * Restores the settings that a member's file has lost. Range and subnet are
 * those of the daemon's last run, because pods depend on them. "token" may be
 * NULL. If the daemon runs, the call must be connected to it.
 */
bool token_settings_restore(
    struct service *service, const struct token *token, bool connected);

#endif
