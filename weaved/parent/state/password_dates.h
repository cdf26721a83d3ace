/*
 * Remembers since when this host has used a password whose source has no date,
 * such as an environment variable or a credential of systemd.
 */
#ifndef STATE_PASSWORD_DATES_H
#define STATE_PASSWORD_DATES_H

#include "weaved/parent/state/state.h"

/*
 * Returns the date of this password. One that this host has not used before
 * gets the present time. Call this every few seconds, so that the file follows
 * the clock.
 */
struct state_password_date password_dates_get(
    struct state *state, bool hardened, const void *password, size_t len);

#endif
