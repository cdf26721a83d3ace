/*
 * Changes passwords on request, on this host or on the whole mesh
 * (protocol.md 7). Runs the protocol of rotation.h for each kind of
 * password, and gives up the old password that the previous daemon left.
 */
#ifndef PARENT_KEYS_ROTATION_DRIVER_H
#define PARENT_KEYS_ROTATION_DRIVER_H

#include "weaved/privsep/dispatch.h"
#include "weaved/parent/exchange/session.h"
#include "weaved/parent/keys/passwords.h"

/* bit in the "kind" of messages that rotate PASSWORD_HARDENED */
#define ROTATE_HARDENED_BIT 0x40

/* Needs passwords_start() and parent.base. */
void rotation_driver_start(void);
void rotation_driver_free(void);
/* Applies the setting "mesh-rotation" after a reload. */
void rotation_driver_configure(void);
void rotation_driver_engine_gone(void);
void rotation_driver_control_gone(void);
/* Called when a session has come up, was re-authenticated, or is to end. */
void rotation_driver_peer_changed(const struct session *session);
/* Handles a peer's message of a rotation, or its list of absent hosts. */
void rotation_driver_receive(
    struct session *from, const struct session_body *body, bool hardened);
/*
 * For evictions. rotation_driver_yield() stops leading in favour of a peer's
 * eviction. rotation_driver_take_over() does so for our own eviction, whose
 * result answers this control request. rotation_driver_lead_eviction() runs the
 * rotation of its current phase, once our passwords are settled.
 */
void rotation_driver_yield(uint64_t peer, const struct reason *why);
void rotation_driver_take_over(uint32_t request);
void rotation_driver_lead_eviction(void);
/* Takes a step of version 3's password on this host alone. */
void rotation_driver_step(
    enum ctl_rotate_action action, passwords_result *done);
/*
 * Records that another daemon with the same password file has finished the
 * rotation.
 */
void rotation_driver_finishing(enum password_kind kind);
/* A client that has changed a password waits until the change is applied. */
bool rotation_driver_waits(void);
void rotation_driver_applied(void);
/* Updates the findings about a rotation that is under way. */
void rotation_driver_warn(void);

/* For IMSG_ROTATE from control, and IMSG_PEERS_END from the engine. */
dispatch_handler rotation_driver_handle, rotation_driver_handle_peers_end;

#endif
