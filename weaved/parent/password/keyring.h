/*
 * Replaces one password of the mesh on this host while the mesh runs
 * (protocol.md 7):
 *
 *	before --stage--> staged --commit--> committed --finish--> before
 *	before <--abort-- staged <--abort--- committed
 *
 *	          dials with   accepts     files
 *	before    old          old         FILE = old
 *	staged    old          old, new    FILE = old, FILE.next = new
 *	committed new          new, old    FILE = new, FILE.prev = old
 *
 * FILE is the password file. If the password's source cannot be written (a
 * credential, a mounted Secret), the new password is held only in memory. Files
 * are changed before memory, so that a step that was reported as done survives
 * a crash. Each step may be repeated, and may have been taken already by
 * another daemon with the same file. Times are milliseconds of CLOCK_MONOTONIC.
 */
#ifndef PARENT_PASSWORD_KEYRING_H
#define PARENT_PASSWORD_KEYRING_H

#include <stdbool.h>
#include <stdint.h>

#include "common/cause.h"
#include "common/ctl.h"
#include "weaved/parent/password/password.h"

/* After a password is revoked, its sessions are kept for this long, ms. */
#define KEYRING_GRACE 600000
#define KEYRING_NEVER UINT64_MAX

/*
 * NULL stands for a password that is not needed. keyring_free(),
 * keyring_step(), keyring_slot() and keyring_accepts_inherited() accept it.
 */
struct keyring;

/*
 * Makes the structure, which then owns the password. *source says where the
 * password was read. If an earlier daemon left the files of an unfinished
 * rotation, tidies them up and continues that rotation. Returns NULL if there
 * is no memory.
 */
struct keyring *keyring_new(
    const struct password_source *source, struct password *password);
/* Wipes the passwords. */
void keyring_free(struct keyring *keyring);
/*
 * Begins a rotation in the step "committed", because the daemon was started
 * with another password than before. The old password is accepted, too, until
 * keyring_finish(). This rotation cannot be aborted. Returns false if an
 * earlier rotation continues, or if there is no memory.
 */
bool keyring_accept_old(struct keyring *keyring, const struct password *old);
/* Returns true if keyring_accept_old() began the current rotation. */
bool keyring_accepts_inherited(const struct keyring *keyring);
/*
 * Returns the old password if the rotation is in the step "committed" and keeps
 * that password only in memory, otherwise NULL.
 */
const struct password *keyring_old_held(const struct keyring *keyring);

enum ctl_rotation_step keyring_step(const struct keyring *keyring);
const char *keyring_step_text(enum ctl_rotation_step step);
/*
 * Returns the password to dial with (index 0), or the other one that is
 * accepted (index 1).
 */
struct password_slot keyring_slot(const struct keyring *keyring, size_t index);
const struct password_source *keyring_source(const struct keyring *keyring);

/* Returns true if the next step may write files, and so wait for the disk. */
bool keyring_uses_files(const struct keyring *keyring);
/*
 * The steps of a rotation. A step that fails returns false with the reason in
 * *why, and has changed nothing in this process. "generated" is true if weaved
 * has made up the password; keyring_may_generate() says when that is allowed.
 */
bool keyring_stage(struct keyring *keyring, const struct password *password,
    bool generated, struct reason *why);
bool keyring_commit(struct keyring *keyring, struct reason *why);
/*
 * keyring_finish() revokes the old password. keyring_abort() goes back by one
 * step; from the step "staged", that revokes the new password.
 */
bool keyring_finish(struct keyring *keyring, uint64_t now, struct reason *why);
bool keyring_abort(struct keyring *keyring, uint64_t now, struct reason *why);
/*
 * Call this in the step "committed". Returns false if keyring_finish() would
 * fail because the password's source does not hold the new password.
 */
bool keyring_may_finish(const struct keyring *keyring);
/*
 * Returns true if weaved may generate a random password. That needs a writable
 * password file, because people can learn this password only from there.
 * Otherwise returns false with the reason in "why".
 */
bool keyring_may_generate(const struct keyring *keyring, struct reason *why);
/*
 * Call this when the configuration has been read again. "password" is the
 * password that was read, and *source says where. The caller still owns both.
 * If the password files show another step of the current rotation, continues
 * from that step.
 *
 * If this host does not accept "password" yet, or if "password" is the old one
 * that was given to keyring_accept_old(), the host dials with "password" from
 * now on. If "automatic" is true, the host still accepts the password that it
 * dialled with before, until keyring_finish(). Otherwise, that password is
 * revoked now.
 */
bool keyring_reload(struct keyring *keyring,
    const struct password_source *source, const struct password *password,
    bool automatic, uint64_t now, struct reason *why);
/* Returns true if keyring_reload() with these arguments may write files. */
bool keyring_reload_writes(const struct keyring *keyring,
    const struct password_source *source, const struct password *password,
    bool automatic);
/*
 * To keep the rotation unchanged if keyring_reload() fails, make a copy of it
 * and reload the copy. After success, call keyring_take_over(), which replaces
 * the original with the copy. keyring_take_over() returns true if the copy
 * accepts other passwords than the original, or dials with another one.
 */
struct keyring *keyring_copy(const struct keyring *keyring, struct reason *why);
bool keyring_take_over(struct keyring **keyring, struct keyring *next);
/* Exchanges the contents, such as with a copy that has taken a step. */
void keyring_swap(struct keyring *a, struct keyring *b);
/*
 * Returns true if another daemon, which uses the same password file, has
 * finished the rotation. "next" must be a copy of "keyring" for which
 * keyring_reload() has succeeded.
 */
bool keyring_found_finished(
    const struct keyring *keyring, const struct keyring *next);

/*
 * Returns the serial of a revoked password whose sessions must end now, or 0 if
 * there is none. Each serial is returned once.
 */
uint32_t keyring_expire(struct keyring *keyring, uint64_t now);
/*
 * Returns the time when keyring_expire() must be called again, or
 * KEYRING_NEVER.
 */
uint64_t keyring_next_expiry(const struct keyring *keyring);

/* Fills in *row, but leaves the field "hardened" to the caller. */
void keyring_describe(
    const struct keyring *keyring, uint64_t now, struct ctl_rotation *row);

#endif
