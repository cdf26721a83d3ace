/*
 * The parent's part of protocol version 3. Derives keys from the passwords, in
 * short slices between other events, and answers the engine's requests for key
 * exchanges.
 */
#ifndef KEYS_KX3_SERVER_H
#define KEYS_KX3_SERVER_H

#include <event2/event.h>
#include <stdbool.h>
#include <stdint.h>

#include "common/imsg.h"
#include "weaved/parent/conf/conf.h"
#include "weaved/parent/password/password.h"
#include "weaved/parent/exchange/session.h"
#include "weaved/parent/state.h"
#include "weaved/parent/targets.h"
#include "weaved/parent/spawn.h"

/* Keeps the pointer to targets. Returns false if there is no memory. */
bool kx3_server_init(
    uint64_t name, const struct conf *conf, const struct targets *targets);
/*
 * From now on, saves stretched keys in a file (keyfile.h), and uses the keys
 * that an earlier run of the daemon saved there. Call this before the first
 * passwords are set.
 */
void kx3_server_keep(const char *control_socket, const uint8_t *secret);
/* Deletes the key file (keyfile.h). No keys are saved from now on. */
void kx3_server_forget(void);
/*
 * Sets the passwords for new key exchanges. The former passwords stay in use
 * until the new ones have been stretched. Then done() is called, unless it is
 * NULL or this function was called again in the meantime. If base is NULL,
 * because there is no event loop yet, returns only when the new passwords are
 * in use.
 */
void kx3_server_set_passwords(struct event_base *base,
    const struct password_slot slots[PASSWORD_SLOTS], void (*done)(void));
void kx3_server_free(void);

/*
 * Receives a message that the parent process of a peer sent through the session
 * "from". "body" is wiped after the call.
 */
typedef void kx3_server_receive(
    void *arg, const struct session *from, const struct session_body *body);
struct sessions *kx3_server_sessions(void);
/*
 * Sets two functions: receive() gets the messages from the parent processes of
 * peers, and met() is called when a session has come up, was re-authenticated,
 * or is about to end.
 */
void kx3_server_on_message(kx3_server_receive *receive,
    void (*met)(const struct session *session), void *arg);
/* renewed() is called when a re-authentication has given a session new keys. */
void kx3_server_on_renewal(void (*renewed)(const struct session *session));
/*
 * Sends "body" to the parent process of the peer's daemon. Returns false if the
 * peer has no session that is up, or if we have already sent as many messages
 * as the session's keys allow.
 */
bool kx3_server_send(
    struct spawn *engine, uint64_t peer, const struct session_body *body);
/*
 * Makes the engine re-authenticate all sessions that this host dialled. Each
 * re-authentication uses the primary password and begins within 10 s.
 */
void kx3_server_reauthenticate(struct spawn *engine);

/*
 * These two functions are only for kx3_server_sessions.c. kx3_server_kx3()
 * returns the object that holds all key exchanges and sessions.
 * kx3_server_report() logs how many key exchanges were refused.
 */
struct kx3 *kx3_server_kx3(void);
void kx3_server_report(void);

/* Handle messages from the engine. arg is the engine's struct spawn. */
dispatch_handler kx3_server_handle_start, kx3_server_handle_finish,
    kx3_server_handle_cancel, kx3_server_handle_session_up,
    kx3_server_handle_session_end, kx3_server_handle_reauth_start,
    kx3_server_handle_reauth_finish, kx3_server_handle_reauth_verdict,
    kx3_server_handle_message;

#endif
