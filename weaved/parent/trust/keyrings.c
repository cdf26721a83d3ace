/* The passwords that are in use; see keyrings.h. */
#include "weaved/parent/trust/keyrings.h"

struct keyring *keyrings[PASSWORD_KINDS];

enum password_kind
keyrings_kind_of_v3(void)
{
	return keyrings[PASSWORD_HARDENED] != NULL ? PASSWORD_HARDENED
						   : PASSWORD_COMMON;
}

struct keyring *
keyrings_version3(void)
{
	return keyrings[keyrings_kind_of_v3()];
}

bool
keyrings_accept(uint32_t serial)
{
	return serial != 0 &&
	    (serial == keyring_slot(keyrings_version3(), 0).serial ||
		serial == keyring_slot(keyrings_version3(), 1).serial);
}
