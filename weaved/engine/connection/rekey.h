/*
 * Changes the keys of a version 3 connection while it runs (protocol.md
 * 6). Only the side that dialled starts this. Each line shows a message and the
 * states of both sides after it. "e" is the number of the current epoch, EA the
 * new public key of the side that dialled, and EB that of the other side:
 *
 * 	dialled                        accepted
 * 	ASKED  -- REKEY(e+1, EA) -->   RECEIVED
 * 	IDLE   <- REKEY_OK(e+1, EB) -- ANSWERED
 * 	IDLE   -- REKEY_DONE(e+1) -->  IDLE
 *
 * REKEY_OK is the last record that the accepting side sends in epoch e,
 * REKEY_DONE the last one of the dialling side.
 *
 * This code does no I/O: it reads and writes the bodies of these messages in
 * memory, without the tag in their first byte. Times are in ms of
 * CLOCK_BOOTTIME, because keys age while the host sleeps.
 */
#ifndef ENGINE_CONNECTION_REKEY_H
#define ENGINE_CONNECTION_REKEY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define REKEY_KEY_LEN 32
#define REKEY_HASH_LEN 64
/* length of an epoch's number and an X25519 key together, bytes */
#define REKEY_BODY_LEN (4 + REKEY_KEY_LEN)
#define REKEY_DONE_LEN 4
/* longest interval between rekeyings, ms; the shortest is 1000 ms */
#define REKEY_INTERVAL 120000
/* a rekeying is due after this many bytes in both directions together */
#define REKEY_VOLUME (UINT64_C(64) << 30)
/* age of the keys at which we stop sending data, ms */
#define REKEY_HOLD 180000
/* age of the keys at which the connection ends, ms */
#define REKEY_CLOSE 240000
/* longest wait for packets with the old keys during a rekeying, ms */
#define REKEY_CONFIRM 10000

enum rekey_state {
	REKEY_IDLE,
	REKEY_ASKED, /* we dialled and wait for REKEY_OK */
	/* the peer dialled; we have not answered its REKEY yet */
	REKEY_RECEIVED,
	REKEY_ANSWERED /* the peer dialled; we wait for its REKEY_DONE */
};

struct rekey_keys {
	/* The side that dialled encrypts with [0], the other side with [1]. */
	uint8_t tcp[2][REKEY_KEY_LEN];
	uint8_t udp[2][REKEY_KEY_LEN];
};

struct rekey {
	enum rekey_state state;
	bool outbound; /* we dialled the peer */
	bool aegis; /* the cipher for packets is AEGIS-256 */
	/* number of the current epoch, 0 before the first rekeying */
	uint32_t epoch;
	uint8_t chain[REKEY_KEY_LEN];
	uint8_t th[REKEY_HASH_LEN];
	/* key of a re-authentication, to be mixed into the next keys */
	uint8_t ra[REKEY_KEY_LEN];
	bool has_ra;
	/* in state ASKED: our ephemeral secret key */
	uint8_t secret[REKEY_KEY_LEN];
	/*
	 * in state ASKED: our ephemeral public key; in state RECEIVED: the
	 * peer's
	 */
	uint8_t public_key[REKEY_KEY_LEN];
	struct rekey_keys next; /* keys of the next epoch, once they are made */
	uint64_t interval;
	uint64_t since; /* time when the current keys were made */
	uint64_t due; /* if we dialled: time of the next rekeying */
	/*
	 * A rekeying waits until we have read all packets with old keys. This
	 * is the time when it began to wait, or 0 if no rekeying waits.
	 */
	uint64_t wait_since;
};

/*
 * "chain" is the key that the handshake derived with the label "rekey"
 * (protocol.md 3). th is the hash of the handshake's transcript. aegis is
 * true if the keys for packets are for AEGIS-256.
 */
void rekey_init(struct rekey *rekey, bool outbound, bool aegis,
    const uint8_t chain[REKEY_KEY_LEN], const uint8_t th[REKEY_HASH_LEN],
    uint64_t interval, uint64_t now);
void rekey_wipe(struct rekey *rekey);

/* The dialling side, in state IDLE, writes a REKEY message. */
void rekey_request(struct rekey *rekey, uint8_t body[REKEY_BODY_LEN]);
/*
 * The accepting side reads the REKEY message. Like the next three functions,
 * this returns false if the connection must be closed.
 */
bool rekey_recv(struct rekey *rekey, const uint8_t *body, size_t len);
/*
 * The accepting side, in state RECEIVED, writes a REKEY_OK message to "answer"
 * and the new keys to rekey->next.
 */
bool rekey_answer(
    struct rekey *rekey, uint8_t answer[REKEY_BODY_LEN], uint64_t now);
/*
 * The dialling side reads REKEY_OK, writes REKEY_DONE and fills in rekey->next.
 */
bool rekey_complete(struct rekey *rekey, const uint8_t *body, size_t len,
    uint8_t done[REKEY_DONE_LEN], uint64_t now);
/* Reads REKEY_DONE, which only the accepting side gets. */
bool rekey_done(struct rekey *rekey, const uint8_t *body, size_t len);
/*
 * Stores the key of a re-authentication. The next rekeying, which is now due at
 * once, mixes it into the new keys.
 */
void rekey_strengthen(
    struct rekey *rekey, const uint8_t ra[REKEY_KEY_LEN], uint64_t now);
/*
 * Call this when the new keys have been copied from rekey->next and this side
 * sends and receives with them. Wipes rekey->next and advances the epoch.
 */
void rekey_advance_epoch(struct rekey *rekey);

#endif
