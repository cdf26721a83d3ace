/*
 * The passwords that an eviction calls stolen. A "mark" is a hash that
 * identifies a password (kx3_mark()). eviction.c describes the states "stolen"
 * and "grace".
 */
#ifndef PARENT_TRUST_STOLEN_H
#define PARENT_TRUST_STOLEN_H

#include "weaved/parent/trust/hosts_table.h"

/* True for a while after we have given up a stolen or revoked password. */
extern bool stolen_in_grace;

/* Returns true if we accept one of these passwords. */
bool stolen_accepts_any(const struct marks *marks);
/*
 * Returns true if our password in this slot is marked as stolen, here or in
 * "marks".
 */
bool stolen_is_marked(size_t slot, const struct marks *marks);
/*
 * Marks these passwords as stolen. Returns true if that has newly marked one of
 * ours.
 */
bool stolen_mark(const struct marks *marks);
/*
 * Returns true while one of our passwords is marked as stolen, so that only
 * peers with their pinned key may connect.
 */
bool stolen_in_force(void);

#endif
