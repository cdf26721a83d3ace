#include <string.h>

#include "weaved/ipc/hkdf.h"
#include "weaved/ipc/keylabel.h"

_Static_assert(KEYLABEL_KEY_LEN == HKDF_KEY_LEN, "keys");

void
keylabel_derive(uint8_t key[KEYLABEL_KEY_LEN],
    const uint8_t prk[KEYLABEL_KEY_LEN], const char *label,
    const uint8_t th[KEYLABEL_HASH_LEN])
{
	uint8_t info[sizeof(KEYLABEL) + KEYLABEL_MAX + KEYLABEL_HASH_LEN];
	char *text = (char *)info;
	size_t len; /* length of the text with its NUL */

	len = strlcpy(text, KEYLABEL, sizeof(KEYLABEL) + KEYLABEL_MAX);
	len += strlcpy(text + len, label, KEYLABEL_MAX + 1) + 1;
	memcpy(info + len, th, KEYLABEL_HASH_LEN);
	hkdf_expand(key, KEYLABEL_KEY_LEN, prk, info, len + KEYLABEL_HASH_LEN);
}

void
keylabel_derive_udp(uint8_t keys[2][KEYLABEL_KEY_LEN],
    const uint8_t prk[KEYLABEL_KEY_LEN], const uint8_t th[KEYLABEL_HASH_LEN],
    bool aegis)
{
	keylabel_derive(keys[0], prk, aegis ? "aegis i" : "udp i", th);
	keylabel_derive(keys[1], prk, aegis ? "aegis r" : "udp r", th);
}
