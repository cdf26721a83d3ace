/*
 * The passwords of the mesh, in the parent: the one from password-file or
 * another source, and the one of password-hardened, each with its rotation.
 * This code passes the accepted passwords to the key exchanges of version 2
 * (kx2.h) and version 3 (kx3_server.h). The engine knows only their serials.
 */
#ifndef KEYS_PASSWORDS_H
#define KEYS_PASSWORDS_H

#include <stdbool.h>

#include "common/cause.h"
#include "common/imsg.h"
#include "weaved/parent/conf/conf.h"
#include "weaved/parent/password/password.h"
#include "weaved/parent/state.h"

/*
 * Each kind has one password of the mesh or, while that password is being
 * changed, both the old and the new one.
 */
enum password_kind {
	PASSWORD_COMMON,
	PASSWORD_HARDENED, /* optional password for protocol version 3 only */
	PASSWORD_KINDS
};

/*
 * The passwords as read from their sources. Those that are not needed are NULL.
 */
struct passwords_read {
	struct password *password[PASSWORD_KINDS];
	struct password_place place[PASSWORD_KINDS];
};

/*
 * Reads the passwords that the configuration demands. On failure, for example
 * if there is no password, returns false with the reason in error, and leaves
 * nothing to free.
 */
bool passwords_read(const struct conf *conf, struct passwords_read *read,
    char error[CONF_ERROR_MAX]);
/*
 * Sets *warning if a password begins or ends with something that looks like a
 * mistake. passwords_read_stray() looks at those that were just read,
 * passwords_stray() at those in use.
 */
void passwords_read_stray(
    const struct passwords_read *read, struct reason *warning);
void passwords_stray(struct reason *warning);
void passwords_unread(struct passwords_read *read);

/*
 * If the configuration says so, passwords_keep() makes the daemon save its
 * passwords for its next start (former.h). Call it before passwords_start(),
 * which reads what the previous daemon saved. passwords_forget() deletes the
 * saved passwords, and the daemon then saves no more.
 */
void passwords_keep(const struct conf *conf, const struct state *state);
void passwords_forget(void);
/*
 * Takes over the passwords in *read. Called once, at start. If the previous
 * daemon has saved another password, peers can still use that one for some
 * time.
 */
void passwords_start(struct passwords_read *read);
/*
 * Called at each reload of the configuration. Replaces the passwords in use
 * with those in *read. On failure, keeps the passwords in use and returns false
 * with the reason in "why".
 */
bool passwords_reload(
    struct passwords_read *read, const struct conf *conf, struct reason *why);
void passwords_free(void);

/*
 * Returns the password to dial with, or NULL if none is needed, as in a mesh
 * without encryption.
 */
const struct password *passwords_primary(enum password_kind kind);
/*
 * Returns the source of the password in PASSWORD_COMMON or, if that kind has
 * none, of the one in PASSWORD_HARDENED. Returns an empty string if no
 * password is used.
 */
const char *passwords_source(void);
/*
 * Describes the password of this kind in *row. If the kind has none, leaves
 * row->source empty.
 */
void passwords_describe(enum password_kind kind, struct ctl_password *row);

/* Call this when a peer has proved to have the password with this serial. */
void passwords_accepted(uint32_t serial);
/*
 * Returns true if the daemon was started with a new password and still accepts
 * the old one. passwords_old_left() returns for how long the old password may
 * still be accepted, ms.
 */
bool passwords_has_old(enum password_kind kind);
uint64_t passwords_old_left(enum password_kind kind);

/*
 * The functions up to passwords_answer_row() are for rotations that change the
 * password on all hosts of the mesh. passwords_changing() returns true while a
 * changed password is not in use yet.
 */
bool passwords_has(enum password_kind kind);
bool passwords_changing(void);
enum ctl_rotation_step passwords_step(enum password_kind kind);
/*
 * These two functions call keyring_may_finish() and keyring_may_generate()
 * (keyring.h) for the rotation of this kind's password. The kind must have a
 * password.
 */
bool passwords_may_finish(enum password_kind kind);
bool passwords_may_generate(enum password_kind kind, struct reason *why);
/*
 * Returns the password to dial with (index 0), or the other one that is
 * accepted (index 1). Returns NULL if there is none.
 */
const struct password *passwords_slot(enum password_kind kind, size_t index);
/* Returns true if this is the serial of the password to dial with. */
bool passwords_is_primary(enum password_kind kind, uint32_t serial);
/*
 * Returns true if peers of protocol version 3 may now use the password with
 * this serial.
 */
bool passwords_accepts(uint32_t serial);
/*
 * Takes the step of a rotation that the control process requests. On failure,
 * returns false and sets *why to the reason.
 */
bool passwords_rotate(const struct ctl_rotate *message, struct reason *why);
void passwords_answer_row(uint32_t request, enum password_kind kind);

/*
 * Called when the engine or the control process has been restarted. The new
 * engine gets the passwords' serials. A request from the former control process
 * is dropped.
 */
void passwords_start_engine(void);
void passwords_start_control(void);
/* Handles a request from the control process to take a step of a rotation. */
dispatch_handler passwords_handle_rotate;

#endif
