/*
 * The interface of an implementation of AEGIS-256, which handles as many
 * packets at once as its vectors have slots. aegis.c calls it.
 */
#ifndef ENGINE_CIPHER_AEGIS_CODE_H
#define ENGINE_CIPHER_AEGIS_CODE_H

#include "weaved/engine/cipher/aegis.h"

#define AEGIS_BLOCK 16 /* length of an AES block, bytes */

/*
 * Encrypts or decrypts n packets, sorted with the longest first, and writes
 * their tags to "tags". n is at least 1 and at most aegis_code.width. Either
 * packet->rest is NULL in all packets, or they all have the same length and the
 * same head, which is a multiple of AEGIS_BLOCK and at least AEGIS_BLOCK
 * shorter than the text.
 */
typedef void aegis_function(const struct cipher_key *key,
    struct cipher_packet *const *packets, size_t n,
    uint8_t (*tags)[CIPHER_TAG_LEN]);

struct aegis_code {
	const char *name;
	bool (*supported)(void);
	size_t width; /* number of packets handled at a time */
	size_t stack; /* maximum stack that seal() or open() uses, bytes */
	aegis_function *seal;
	aegis_function *open; /* decrypts; the caller must compare the tags */
};

/*
 * For tests: selects an implementation, even if aegis_name() does not list it.
 */
void aegis_use_code(const struct aegis_code *code);

#ifdef __x86_64__
/*
 * Returns true if this CPU has AES instructions for vectors of 256 bits. Asks
 * the CPU itself, because not all compilers know "vaes" in
 * __builtin_cpu_supports().
 */
bool aegis_has_vaes(void);

extern const struct aegis_code aegis_aesni;
extern const struct aegis_code aegis_vaes256;
extern const struct aegis_code aegis_vaes512;
#endif
#ifdef __aarch64__
extern const struct aegis_code aegis_armv8;
#endif

#endif
