/* Derives keys of protocol version 3 from labels (protocol.md 3). */
#ifndef IPC_KEYLABEL_H
#define IPC_KEYLABEL_H

#include <stdbool.h>
#include <stdint.h>

#define KEYLABEL "weaved/3 " /* prefix of the labels for deriving keys */
#define KEYLABEL_KEY_LEN 32 /* length of a key, bytes */
#define KEYLABEL_HASH_LEN 64
#define KEYLABEL_MAX 15 /* maximum length of a label, bytes */

/*
 * Computes HKDF-Expand(prk, "weaved/3 " ‖ label ‖ 0x00 ‖ th, 32). "prk" is the
 * handshake's pseudorandom key, and "th" its transcript hash.
 */
void keylabel_derive(uint8_t key[KEYLABEL_KEY_LEN],
    const uint8_t prk[KEYLABEL_KEY_LEN], const char *label,
    const uint8_t th[KEYLABEL_HASH_LEN]);
/*
 * Derives the keys for UDP packets. keys[0] encrypts what the side that dialled
 * sends, keys[1] what the other side sends. "aegis" is true if the keys are for
 * AEGIS-256, and false if they are for XSalsa20.
 */
void keylabel_derive_udp(uint8_t keys[2][KEYLABEL_KEY_LEN],
    const uint8_t prk[KEYLABEL_KEY_LEN], const uint8_t th[KEYLABEL_HASH_LEN],
    bool aegis);

#endif
