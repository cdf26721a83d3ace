/*
 * Reports a rotation of the password while it lasts: as a note, and as a
 * warning once it has made no progress for ROTATION_STALL_MS.
 */
#ifndef PASSWORD_ROTATION_WATCH_H
#define PASSWORD_ROTATION_WATCH_H

#include "weaved/parent/password/keyring.h"

#define ROTATION_STALL_MS 300000

/*
 * Call this after each step, and before the findings are listed. "peers" is how
 * many peers are known to have the password that this host dials with.
 */
void rotation_watch_update(
    bool hardened, const struct keyring *keyring, size_t peers, uint64_t now);

#endif
