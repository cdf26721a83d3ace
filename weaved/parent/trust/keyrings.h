/* The passwords that are in use. Only passwords.c changes them. */
#ifndef PARENT_TRUST_KEYRINGS_H
#define PARENT_TRUST_KEYRINGS_H

#include <stdbool.h>

#include "weaved/parent/password/keyring.h"

enum password_kind {
	PASSWORD_COMMON,
	PASSWORD_HARDENED, /* optional password for protocol version 3 only */
	PASSWORD_KINDS
};

/* NULL if no password of that kind is needed. */
extern struct keyring *keyrings[PASSWORD_KINDS];

/* Returns the kind of password that protocol version 3 uses. */
enum password_kind keyrings_kind_of_v3(void);
/* Returns true if peers of version 3 may use the password with this serial. */
bool keyrings_accept(uint32_t serial);
struct keyring *keyrings_version3(void);

#endif
