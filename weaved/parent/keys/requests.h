/* Answers the children's requests for keys. */
#ifndef PARENT_KEYS_REQUESTS_H
#define PARENT_KEYS_REQUESTS_H

#include "weaved/parent/exchange/session.h"
#include "weaved/privsep/dispatch.h"

/* exchange_requests.c */
/* Returns false if there is no memory. */
bool parent_start_exchanges(void);
dispatch_handler parent_handle_kx2_start, parent_handle_kx2_finish,
    parent_handle_kx2_cancel, parent_handle_kx3_start, parent_handle_kx3_finish,
    parent_handle_kx3_cancel, parent_handle_session_up,
    parent_handle_session_end, parent_handle_reauth_start,
    parent_handle_reauth_finish, parent_handle_reauth_verdict,
    parent_handle_message;

/* esp_requests.c */
/* Returns false if there is no memory. */
bool parent_start_esp(void);
/*
 * Records whether the netcfg process can install ESP keys now. For that, it
 * must be running and must have set up the fast path.
 */
void parent_enable_esp(bool enabled);
/* Renews the keys of a session that was re-authenticated. */
void parent_renew_esp(const struct session *session);
/* Removes all keys of the fast path, because the engine has ended. */
void parent_end_esp(void);
dispatch_handler parent_handle_esp_start, parent_handle_esp_message,
    parent_handle_esp_end, parent_handle_esp_installed;

#endif
