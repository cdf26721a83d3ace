/*
 * The passwords of the mesh, in the parent: the one from password-file or
 * another source, and the one of password-hardened, each with its rotation.
 * This code passes the accepted passwords to the key exchanges of version 2
 * (kx2.h) and version 3 (stretch.h). The engine knows only their serials.
 */
#ifndef KEYS_PASSWORDS_H
#define KEYS_PASSWORDS_H

#include <stdbool.h>

#include "common/cause.h"
#include "weaved/parent/conf/conf.h"
#include "weaved/parent/keys/passwords_read.h"
#include "weaved/parent/password/keyring.h"
#include "weaved/parent/state/state.h"
#include "weaved/parent/trust/keyrings.h"

/*
 * Gets the result of a reload or step, when its files are written. If it needs
 * none, that is before the call that began it returns. A change that has failed
 * leaves the passwords in use as they were.
 */
typedef void passwords_result(const struct reason *why);

/* Like passwords_check_read(), for the passwords in use. */
void passwords_check(struct reason *warning);

/*
 * If the configuration says so, passwords_keep() makes the daemon save its
 * passwords for its next start (previous.h). Call it before passwords_start(),
 * which reads what the previous daemon saved. passwords_forget() deletes the
 * saved passwords, and the daemon then saves no more.
 */
void passwords_keep(const struct conf *conf, const struct state *state);
void passwords_forget(void);
/* Applies the setting "password-reload" after a reload. */
void passwords_configure(void);
/*
 * Takes over the passwords in *read. Called once, at start. If the previous
 * daemon has saved another password, peers can still use that one for some
 * time. changed() is called after each later change of the passwords.
 */
void passwords_start(struct passwords_read *read, void (*changed)(void));
/*
 * Called at each reload of the configuration, unless passwords_await_disk().
 * Replaces the passwords in use with those in *read, which it takes over.
 */
void passwords_reload(struct passwords_read *read, const struct conf *conf,
    passwords_result *done);
void passwords_free(void);

/* Returns NULL if no password of this kind is needed. */
struct keyring *passwords_keyring(enum password_kind kind);
/* Lists the files that a rotation would replace, and then NULL. */
void passwords_files(const char *paths[PASSWORD_KINDS + 1]);
/* Returns the source of the first password in use, or an empty string. */
const char *passwords_source(void);
/* Leaves row->source empty if there is no password of this kind. */
void passwords_describe(enum password_kind kind, struct ctl_password *row);
/* Keeps that date right if the clock is set. Needs the event loop. */
void passwords_follow_clock(void);
/* Sends the engine the passwords' serials, if it has started. */
void passwords_announce(void);

/* Call this when a peer has proved to have the password with this serial. */
void passwords_mark_accepted(uint32_t serial);
/*
 * Returns for how long the old password of the previous daemon may still be
 * accepted, ms.
 */
uint64_t passwords_old_left(enum password_kind kind);

/*
 * Takes a step of a rotation (keyring.h); only CTL_ROTATE_STAGE has a password.
 * passwords_changing() is then true until the step has failed or is in use.
 * Meanwhile only done() may take another step.
 */
void passwords_change(enum password_kind kind, enum ctl_rotate_action action,
    const struct password *password, bool generated, passwords_result *done);
bool passwords_changing(void);
/* Returns true while a reload or step has no result yet. */
bool passwords_await_disk(void);
/* Sends the control process the state of a password's rotation. */
void passwords_answer_row(uint32_t request, enum password_kind kind);

#endif
