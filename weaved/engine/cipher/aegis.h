/*
 * AEGIS-256 (RFC 10032) with the AES instructions of the processor, for many
 * packets at a time. cipher.c calls it; protocol.md 5 describes the keys
 * and nonces. There is no implementation without AES instructions, because one
 * with tables would be slow and its time would depend on the key.
 *
 * The time taken depends only on the number and lengths of the packets, and on
 * which of them were authentic.
 */
#ifndef ENGINE_CIPHER_AEGIS_H
#define ENGINE_CIPHER_AEGIS_H

#include "weaved/engine/cipher/cipher.h"

/*
 * Returns the name of the i-th implementation that this CPU supports, the
 * fastest first, or NULL after the last.
 */
const char *aegis_name(size_t i);
/*
 * Selects an implementation for the whole process, so call it before there are
 * threads. Returns false if aegis_name() does not list it.
 */
bool aegis_use(const char *name);
/*
 * Encrypts and decrypts test packets with the selected implementation. Returns
 * true if the results are right.
 */
bool aegis_self_test(void);

/* Like cipher_seal_batch() and cipher_open_batch(), but with AEGIS-256. */
void aegis_seal_batch(
    const struct cipher_key *key, struct cipher_packet *packets, size_t n);
void aegis_open_batch(
    const struct cipher_key *key, struct cipher_packet *packets, size_t n);

#endif
