/*
 * Reads the passwords that the configuration names, and refuses those that
 * anybody can guess. passwords.h puts them into use.
 */
#ifndef PARENT_KEYS_PASSWORDS_READ_H
#define PARENT_KEYS_PASSWORDS_READ_H

#include "weaved/parent/conf/conf.h"
#include "weaved/parent/password/previous.h"
#include "weaved/parent/state/state.h"
#include "weaved/parent/trust/keyrings.h"

/*
 * The passwords as read from their sources. Those that are not needed are NULL.
 */
struct passwords_read {
	struct password *password[PASSWORD_KINDS];
	struct password_source source[PASSWORD_KINDS];
};

/*
 * Reads the passwords that the configuration demands. On failure, for example
 * if there is no password, returns false with the reason in error, and leaves
 * nothing to free.
 */
bool passwords_read(const struct conf *conf, struct passwords_read *read,
    char error[CONF_ERROR_MAX]);
/*
 * Returns false, with the reason in "error", if a password that was read is a
 * well-known placeholder, or too short. With a "state", it passes if the
 * previous daemon has saved a secret one, which passwords_start() then takes.
 */
bool passwords_are_secret(const struct conf *conf, const struct state *state,
    const struct passwords_read *read, char error[CONF_ERROR_MAX]);
/* Returns true if the daemon would not start with this password. */
bool passwords_is_guessable(const struct password *password);
/* Returns true, with a warning, if the password just read is guessable. */
bool passwords_refuse_guessable(
    const struct passwords_read *read, size_t kind, struct reason *warning);
/* Sets *warning if a password has stray text, such as an editor's spaces. */
void passwords_check_read(
    const struct passwords_read *read, struct reason *warning);
void passwords_free_read(struct passwords_read *read);

/* Returns true if the daemon saves its passwords for its next start. */
bool passwords_are_kept(const struct conf *conf);
/* Returns the saved password that was last in use; see save_for_restart(). */
const struct password *passwords_last_in_use(
    const struct prev_password_entry entries[PREV_PASSWORDS_MAX]);

#endif
