/*
 * HELLO, the first frame of protocol version 3 (protocol.md 4). The engine
 * reads it to learn who the peer is. The parent reads it, too, because the
 * session keys depend on the HELLOs of both sides. Offsets are in bytes.
 *
 *	 0      2      3          35       41        45
 *	+------+------+----------+--------+---------+--------------+
 *	| "W3" | role | nonce    | name   | flags   | tail         |
 *	+------+------+----------+--------+---------+--------------+
 */
#ifndef IPC_HELLO_H
#define IPC_HELLO_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define HELLO_LEN 45 /* length of HELLO without its tail, bytes */
#define HELLO_MAX 512 /* maximum length of the whole HELLO, bytes */
#define HELLO_NONCE_LEN 32

/* Flags. All other bits are sent as 0, and ignored by the receiver. */
#define HELLO_AEGIS 0x01u /* this side can encrypt packets with AEGIS-256 */
/* this side understands topology deltas (protocol.md 10) */
#define HELLO_DELTA 0x02u
/* this side accepts frames with partial checksums (protocol.md 5) */
#define HELLO_PARTIAL 0x04u
#define HELLO_KEY 0x08u /* the tail begins with the public key of this host */
#define HELLO_KEY_LEN 32

enum hello_role {
	HELLO_INITIATOR, /* the dialling side, called A in protocol.md */
	HELLO_RESPONDER
};

struct hello {
	uint8_t role; /* enum hello_role */
	uint64_t peer_id;
};

/* Writes a HELLO with flags 0 and no tail. */
void hello_put(uint8_t out[HELLO_LEN], enum hello_role role, uint64_t peer_id,
    const uint8_t nonce[HELLO_NONCE_LEN]);
/* Sets a flag in our HELLO. */
void hello_offer(uint8_t hello[HELLO_LEN], uint32_t flag);
/*
 * Returns the flags that both sides have set. hello_get() must have accepted
 * both frames.
 */
uint32_t hello_agreed(const uint8_t *initiator, const uint8_t *responder);
/* Returns true if the frame begins like a HELLO. */
bool hello_looks_like(const uint8_t *body, size_t len);
/* Returns the nonce in a HELLO that hello_get() has accepted. */
const uint8_t *hello_nonce(const uint8_t *body);
/* Returns the host key in such a HELLO, or NULL if it has none. */
const uint8_t *hello_key(const uint8_t *body, size_t len);
/* Returns false if the frame is not a HELLO or has an unknown role. */
bool hello_get(const uint8_t *body, size_t len, struct hello *hello);

#endif
