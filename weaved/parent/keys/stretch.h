/*
 * Stretches passwords into the keys of protocol version 3, in short slices
 * between other events.
 */
#ifndef PARENT_KEYS_STRETCH_H
#define PARENT_KEYS_STRETCH_H

#include "weaved/parent/password/password.h"

/*
 * From now on, saves the keys in a file (keyfile.h), and uses those that an
 * earlier daemon saved there. stretch_forget() deletes the file and stops
 * saving.
 */
void stretch_keep(const char *control_socket, const uint8_t *secret);
void stretch_forget(void);
/*
 * Sets the passwords for new key exchanges. The previous ones stay in use until
 * the new ones have been stretched. Then done() is called, unless this function
 * was called again in the meantime. Before there is an event loop, returns only
 * when the new passwords are in use.
 */
void stretch_passwords(
    const struct password_slot slots[PASSWORD_SLOTS], void (*done)(void));
/*
 * Stretches a password while another daemon still runs, so that the first call
 * of stretch_passwords() need not do it.
 */
void stretch_ahead(const struct password *password, const struct settings *set);
void stretch_free(void);

#endif
