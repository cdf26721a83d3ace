/*
 * The keys of one sleeve connection, which encrypt our packets and decrypt the
 * peer's. Version 2 has one key for everything (protocol-weave.md 7.1).
 * Version 3 has one per direction and epoch, and can receive two epochs at a
 * time (protocol.md 5 and 6). The layout of packets is the same, but
 * version 3 divides the sequence field:
 *
 *	DF (1 bit), epoch mod 128 (7 bits), counter (56 bits)
 *
 * Times are milliseconds of CLOCK_MONOTONIC.
 */
#ifndef ENGINE_SLEEVE_SLEEVE_CIPHER_H
#define ENGINE_SLEEVE_SLEEVE_CIPHER_H

#include <stdbool.h>
#include <stdint.h>

#include "weaved/engine/sleeve/replay.h"
#include "weaved/engine/sleeve/sleeve_packet.h"

/*
 * Old keys expire SLEEVE_EPOCH_GRACE ms after the first packet under new keys,
 * and at the latest SLEEVE_EPOCH_GRACE_MAX ms after the new keys were set.
 */
#define SLEEVE_EPOCH_GRACE 10000
#define SLEEVE_EPOCH_GRACE_MAX 60000
/* maximum number of packets under one key */
#define SLEEVE_COUNTER_MAX (UINT64_C(1) << 40)

struct sleeve_epoch {
	bool sends; /* the keys for sending are set */
	bool receives; /* the keys for receiving are set */
	bool has_rx; /* a packet of this epoch was decrypted */
	uint32_t number;
	/* [0] for packets without DF, [1] with DF */
	struct cipher_key send_keys[2];
	struct cipher_key receive_keys[2];
	/* next sequence number: [0] for packets without DF, [1] with DF */
	uint64_t sequence[2];
	struct replay replay[2];
	/*
	 * Time until which packets with these keys are accepted, ms, or
	 * UINT64_MAX while that is not known yet.
	 */
	uint64_t expires;
};

struct sleeve_cipher {
	uint8_t version; /* protocol version */
	bool outbound; /* this side dialled */
	bool aegis; /* version 3: encrypt with AEGIS-256, not with XSalsa20 */
	bool held; /* send nothing until the keys change */
	/* Numbers of the newest epoch and of the one used for sending. */
	uint32_t newest;
	uint32_t sending;
	/* The two newest epochs, indexed by the last bit of their numbers. */
	struct sleeve_epoch epochs[2];
};

enum sleeve_opened {
	SLEEVE_OPENED,
	SLEEVE_BAD,
	SLEEVE_REPLAYED
};

/*
 * The following two have copies of keys, so that a lane can encrypt and decrypt
 * without the lock, while the connection changes its keys or ends.
 */
struct sleeve_sealing {
	struct cipher_key key;
	uint64_t seqdf; /* sequence field of the first datagram */
};

struct sleeve_opening {
	/* "number" and "receive_keys" of both epochs */
	uint32_t numbers[2];
	struct cipher_key keys[2][2];
	/* key for each datagram, or NULL if it is refused already */
	const struct cipher_key *key[PACKET_DATAGRAMS];
	enum sleeve_opened opened[PACKET_DATAGRAMS];
};

void sleeve_cipher_init2(struct sleeve_cipher *cipher, bool outbound,
    const uint8_t key[CIPHER_KEY_LEN]);
/*
 * Sets the keys of epoch 0. The side that dialled encrypts with keys[0], the
 * other side with keys[1].
 */
void sleeve_cipher_init3(struct sleeve_cipher *cipher, bool outbound,
    bool aegis, const uint8_t keys[2][CIPHER_KEY_LEN]);
void sleeve_cipher_wipe(struct sleeve_cipher *cipher);

/*
 * Reserves the sequence numbers for "count" datagrams, which no other call will
 * get. Returns false if sending is on hold or the key is used up.
 */
bool sleeve_cipher_reserve(struct sleeve_cipher *cipher, unsigned count,
    bool df, struct sleeve_sealing *sealing);
/* Encrypts as sleeve_packet_seal() does, and wipes *sealing. */
void sleeve_cipher_seal(
    struct sleeve_sealing *sealing, struct packet *packet, uint64_t peer_id);

/*
 * The three steps to decrypt at most PACKET_DATAGRAMS datagrams. The first
 * chooses the keys, and refuses known replays. The second decrypts as
 * sleeve_datagrams_open() does, and wipes the keys. The third marks the
 * sequence numbers as seen; only then opening->opened has the results.
 */
void sleeve_cipher_choose(struct sleeve_cipher *cipher,
    const struct sleeve_datagram *datagrams, size_t count,
    struct sleeve_opening *opening);
void sleeve_cipher_open(struct sleeve_opening *opening,
    struct sleeve_datagram *datagrams, size_t count);
void sleeve_cipher_accept(struct sleeve_cipher *cipher,
    const struct sleeve_datagram *datagrams, size_t count,
    struct sleeve_opening *opening, uint64_t now);

/*
 * Starts a new epoch. From now on, we accept packets of the new epoch and of
 * the one before it, but of no older one. We go on sending under the previous
 * epoch's key until sleeve_cipher_switch() is called, or until the peer's first
 * packet of the new epoch arrives.
 */
void sleeve_cipher_expect(struct sleeve_cipher *cipher,
    const uint8_t keys[2][CIPHER_KEY_LEN], uint64_t now);
void sleeve_cipher_switch(struct sleeve_cipher *cipher);
/*
 * Returns true once a packet of the newest epoch was decrypted. The peer then
 * sends no more packets of older epochs.
 */
bool sleeve_cipher_confirmed(const struct sleeve_cipher *cipher);
/* Wipes expired keys. Returns when to call again, or UINT64_MAX for never. */
uint64_t sleeve_cipher_tick(struct sleeve_cipher *cipher, uint64_t now);
/*
 * Returns how many packets were encrypted with the current key. Packets with
 * and without the flag DF are counted together.
 */
uint64_t sleeve_cipher_sealed(const struct sleeve_cipher *cipher);

#endif
