/*
 * Rotation of passwords over the whole mesh, in the parent (docs/protocol.md
 * 7). Runs the protocol of rotation_protocol.h separately for each password:
 * exchanges its messages with the peers, changes the password, and answers the
 * control process.
 */
#ifndef KEYS_ROTATION_DRIVER_H
#define KEYS_ROTATION_DRIVER_H

#include "common/imsg.h"
#include "weaved/parent/keys/passwords.h"

/*
 * Must be called after passwords_start(), and after the event base parent.base
 * has been created.
 */
void rotation_driver_start(void);
void rotation_driver_free(void);
/*
 * Applies the configured value of "mesh-rotation", at start and at each reload.
 */
void rotation_driver_configure(void);
/*
 * Called when the engine or the control process has been restarted. The first
 * function forgets which peers the former engine had, the second one forgets
 * the request of the former control process.
 */
void rotation_driver_start_engine(void);
void rotation_driver_start_control(void);
/*
 * Tells the neighbours that this host leaves the mesh for good, so that later
 * rotations do not wait for it. Call this before the engine is stopped.
 */
void rotation_driver_leave(void);
/* Calls rotation_protocol_finishing() for the rotation of this password. */
void rotation_driver_finishing(enum password_kind ring, bool finishing);
/*
 * Begins the rotation that the message asks for; message->mesh must be 1. The
 * request is answered when the rotation has ended.
 */
void rotation_driver_handle(uint32_t request, const struct ctl_rotate *message);

/* Handle messages from the engine. */
dispatch_handler rotation_driver_handle_peers, rotation_driver_handle_peers_end;

#endif
