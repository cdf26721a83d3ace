/*
 * The ciphers of sleeve packets, for many packets at a time:
 *
 * - XSalsa20 and Poly1305 as in crypto_secretbox() of libsodium
 *   (protocol-weave.md 1.3 and 7.1)
 * - AEGIS-256 (aegis.h), between peers whose processors have AES instructions
 *   (protocol.md 5)
 *
 * The time taken depends only on the number and lengths of the packets, and on
 * which of them were authentic.
 */
#ifndef ENGINE_CIPHER_CIPHER_H
#define ENGINE_CIPHER_CIPHER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define CIPHER_KEY_LEN 32
#define CIPHER_TAG_LEN 16
/* Bytes of a nonce before the sequence number, for XSalsa20 and AEGIS-256. */
#define CIPHER_PREFIX_LEN 16
#define CIPHER_AEGIS_PREFIX_LEN 24

/*
 * The key for one direction of a connection. All nonces used with it begin with
 * the same bytes. For XSalsa20, these bytes are not stored here, because
 * HSalsa20 has already mixed them into the key.
 */
struct cipher_key {
	uint8_t key[CIPHER_KEY_LEN];
	bool aegis; /* the cipher is AEGIS-256 */
	/* AEGIS-256: first bytes of every nonce */
	uint8_t nonce[CIPHER_AEGIS_PREFIX_LEN];
};

/* The buffers "tag" and "text" belong to the caller and need no alignment. */
struct cipher_packet {
	/*
	 * Sequence number in host byte order, with the DF flag in bit 63. Use
	 * each value once per key.
	 */
	uint64_t seqdf;
	/*
	 * CIPHER_TAG_LEN bytes, which cipher_seal_batch() writes and
	 * cipher_open_batch() reads
	 */
	uint8_t *tag;
	/*
	 * Text that is encrypted or decrypted in place. The texts of a batch
	 * must not overlap.
	 */
	uint8_t *text;
	size_t len; /* length of the text, bytes, 0 to 2^32 */
	/*
	 * If not NULL, cipher_seal_batch() reads only the first "head" bytes of
	 * the text from "text", and the others from here. All encrypted bytes
	 * go to "text". cipher_open_batch() ignores both fields.
	 */
	const uint8_t *rest;
	size_t head;
	bool ok; /* cipher_open_batch() verified and decrypted the packet */
};

/*
 * "outbound" is true if the side that encrypts with this key opened the TCP
 * connection.
 */
void cipher_key_init(struct cipher_key *key,
    const uint8_t session[CIPHER_KEY_LEN], bool outbound);
/* Like cipher_key_init(), but for nonces that begin with the given prefix. */
void cipher_key_derive(struct cipher_key *key,
    const uint8_t session[CIPHER_KEY_LEN],
    const uint8_t prefix[CIPHER_PREFIX_LEN]);
/*
 * Makes a key for AEGIS-256 from "raw", for nonces that begin with the given
 * prefix. Call aegis_use() before packets are encrypted with this key.
 */
void cipher_key_aegis(struct cipher_key *key, const uint8_t raw[CIPHER_KEY_LEN],
    const uint8_t prefix[CIPHER_AEGIS_PREFIX_LEN]);
void cipher_key_wipe(struct cipher_key *key);

/* Copies packet->rest, so that the whole text is in packet->text. */
void cipher_gather(struct cipher_packet *packet);

/*
 * Encrypts n packets and writes their tags. n may be 0. Large batches are
 * faster, up to about 64 packets.
 */
void cipher_seal_batch(
    const struct cipher_key *key, struct cipher_packet *packets, size_t n);
/*
 * Decrypts the packets that are authentic. The text of any other packet is
 * useless afterwards: still encrypted (XSalsa20) or zero (AEGIS-256).
 */
void cipher_open_batch(
    const struct cipher_key *key, struct cipher_packet *packets, size_t n);

/*
 * These functions are about XSalsa20; for AEGIS-256 see aegis.h.
 *
 * Selects the fastest implementation that this CPU supports, or libsodium if
 * library_only is true, and returns its name. The choice is for the whole
 * process, so make it before there are threads. Before this choice, libsodium
 * ("library") is used.
 */
const char *cipher_select(bool library_only);
/*
 * Compares the selected implementation with libsodium. If they differ, selects
 * libsodium and returns false; the caller must report it.
 */
bool cipher_self_test(void);

/*
 * For tests and measurements: returns the name of the i-th implementation that
 * this CPU supports, or NULL after the last.
 */
const char *cipher_name(size_t i);
/*
 * Selects an implementation. Returns false if cipher_name() does not list it.
 */
bool cipher_use(const char *name);

#endif
