/*
 * The keys, sequence numbers and replay windows of a connection's epochs; see
 * sleeve_cipher.h.
 *
 * Version 2 has only epoch 0. In version 3, keys change in these steps:
 *
 * 1. sleeve_cipher_expect() adds the epoch "newest"; we receive under both.
 * 2. sleeve_cipher_switch() makes it the epoch "sending", and clears "held".
 *    The peer's first packet of the new epoch causes this, too.
 * 3. sleeve_cipher_tick() wipes the old epoch when it expires.
 */
#include <sys/endian.h>

#include <endian.h>
#include <sodium.h>
#include <string.h>

#include "weaved/engine/sleeve/sleeve_cipher.h"

/*
 * The nonce of a packet in protocol version 3. If two packets have the same
 * direction, flag DF and epoch, their nonces differ only in the sequence field.
 * The numbers are offsets in bytes:
 *
 *	 0      1     2    3   4         8        16 (AEGIS-256: 24)
 *	+------+-----+----+---+---------+--------+----------------+
 *	| kind | dir | df | 0 | epoch   | zeros  | sequence field |
 *	+------+-----+----+---+---------+--------+----------------+
 */
#define NONCE_XSALSA20 0x55
#define NONCE_AEGIS 0x56
#define NONCE_EPOCH 4 /* offset */
#define SEQ_LEN 8
#define EPOCH_SHIFT 56
#define EPOCH_MASK 0x7f
#define COUNTER_MASK ((UINT64_C(1) << EPOCH_SHIFT) - 1)

static void epoch_received(
    struct sleeve_cipher *, struct sleeve_epoch *, uint64_t);
static const struct cipher_key *key_of(struct sleeve_cipher *,
    const struct sleeve_datagram *, struct sleeve_opening *, size_t);
static enum sleeve_opened accept_one(struct sleeve_cipher *,
    const struct sleeve_datagram *, const struct sleeve_opening *, uint64_t);

/*
 * Only two epochs exist at a time, so even and odd numbers have one slot each.
 */
static struct sleeve_epoch *
epoch_at(struct sleeve_cipher *cipher, uint32_t number)
{
	return &cipher->epochs[number & 1];
}

static void
epoch_wipe(struct sleeve_epoch *epoch)
{
	replay_clear(&epoch->replay[0]);
	replay_clear(&epoch->replay[1]);
	sodium_memzero(epoch, sizeof(*epoch));
}

/* "dialled" is true if the sender of the packets opened the connection. */
static void
make_key(struct cipher_key *key, const uint8_t raw[CIPHER_KEY_LEN], bool aegis,
    uint32_t number, bool dialled, bool df)
{
	uint8_t prefix[CIPHER_AEGIS_PREFIX_LEN] = {
	    aegis ? NONCE_AEGIS : NONCE_XSALSA20, dialled ? 0 : 1, df};

	be32enc(prefix + NONCE_EPOCH, number);
	if (aegis)
		cipher_key_aegis(key, raw, prefix);
	else
		cipher_key_derive(key, raw, prefix);
}

/*
 * keys[0] is for the packets of the end that dialled, keys[1] for the others.
 */
static void
epoch_set_keys(const struct sleeve_cipher *cipher, struct sleeve_epoch *epoch,
    const uint8_t keys[2][CIPHER_KEY_LEN])
{
	bool outbound = cipher->outbound, aegis = cipher->aegis;
	const uint8_t *send_key = outbound ? keys[0] : keys[1];
	const uint8_t *receive_key = outbound ? keys[1] : keys[0];

	for (int df = 0; df < 2; df++) {
		make_key(&epoch->send_keys[df], send_key, aegis, epoch->number,
		    outbound, df);
		make_key(&epoch->receive_keys[df], receive_key, aegis,
		    epoch->number, !outbound, df);
	}
	epoch->sends = epoch->receives = true;
	epoch->expires = UINT64_MAX;
}

void
sleeve_cipher_init2(struct sleeve_cipher *cipher, bool outbound,
    const uint8_t key[CIPHER_KEY_LEN])
{
	struct sleeve_epoch *epoch = &cipher->epochs[0];

	memset(cipher, 0, sizeof(*cipher));
	cipher->version = 2;
	epoch->sends = epoch->receives = epoch->has_rx = true;
	epoch->expires = UINT64_MAX;
	for (int df = 0; df < 2; df++) {
		cipher_key_init(&epoch->send_keys[df], key, outbound);
		cipher_key_init(&epoch->receive_keys[df], key, !outbound);
	}
}

void
sleeve_cipher_init3(struct sleeve_cipher *cipher, bool outbound, bool aegis,
    const uint8_t keys[2][CIPHER_KEY_LEN])
{
	memset(cipher, 0, sizeof(*cipher));
	cipher->version = 3;
	cipher->outbound = outbound;
	cipher->aegis = aegis;
	epoch_set_keys(cipher, &cipher->epochs[0], keys);
	cipher->epochs[0].has_rx = true;
}

void
sleeve_cipher_wipe(struct sleeve_cipher *cipher)
{
	epoch_wipe(&cipher->epochs[0]);
	epoch_wipe(&cipher->epochs[1]);
}

bool
sleeve_cipher_reserve(struct sleeve_cipher *cipher, unsigned count, bool df,
    struct sleeve_sealing *sealing)
{
	struct sleeve_epoch *epoch = epoch_at(cipher, cipher->sending);
	uint64_t field = df ? SLEEVE_DF : 0;

	if (cipher->version == 3) {
		if (cipher->held ||
		    sleeve_cipher_sealed(cipher) >= SLEEVE_COUNTER_MAX)
			return false;
		field |= (uint64_t)(epoch->number & EPOCH_MASK) << EPOCH_SHIFT;
	}
	sealing->key = epoch->send_keys[df];
	sealing->seqdf = field | epoch->sequence[df];
	epoch->sequence[df] += count;
	return true;
}

void
sleeve_cipher_seal(
    struct sleeve_sealing *sealing, struct packet *packet, uint64_t peer_id)
{
	sleeve_packet_seal(packet, peer_id, &sealing->key, sealing->seqdf);
	cipher_key_wipe(&sealing->key);
}

uint64_t
sleeve_cipher_sealed(const struct sleeve_cipher *cipher)
{
	const struct sleeve_epoch *epoch = &cipher->epochs[cipher->sending & 1];

	return epoch->sequence[0] + epoch->sequence[1];
}

void
sleeve_cipher_choose(struct sleeve_cipher *cipher,
    const struct sleeve_datagram *datagrams, size_t count,
    struct sleeve_opening *opening)
{
	for (size_t i = 0; i < 2; i++) {
		opening->numbers[i] = cipher->epochs[i].number;
		memcpy(opening->keys[i], cipher->epochs[i].receive_keys,
		    sizeof(opening->keys[i]));
	}
	for (size_t i = 0; i < count; i++)
		opening->key[i] = key_of(cipher, &datagrams[i], opening, i);
}

/* If consecutive datagrams have the same key, decrypts them together. */
void
sleeve_cipher_open(struct sleeve_opening *opening,
    struct sleeve_datagram *datagrams, size_t count)
{
	const struct cipher_key *key;
	size_t end;

	for (size_t i = 0; i < count; i = end) {
		key = opening->key[i];
		end = i + 1;
		while (end < count && opening->key[end] == key)
			end++;
		if (key != NULL)
			sleeve_datagrams_open(key, &datagrams[i], end - i);
	}
	sodium_memzero(opening->keys, sizeof(opening->keys));
}

void
sleeve_cipher_accept(struct sleeve_cipher *cipher,
    const struct sleeve_datagram *datagrams, size_t count,
    struct sleeve_opening *opening, uint64_t now)
{
	for (size_t i = 0; i < count; i++)
		if (opening->key[i] != NULL)
			opening->opened[i] =
			    accept_one(cipher, &datagrams[i], opening, now);
}

/*
 * Returns the epoch that the seven epoch bits in "field" stand for, or NULL if
 * we accept no packets of that epoch. Keys of other epochs are not tried.
 */
static struct sleeve_epoch *
epoch_of(struct sleeve_cipher *cipher, uint64_t field)
{
	uint32_t bits = (uint32_t)(field >> EPOCH_SHIFT) & EPOCH_MASK;
	struct sleeve_epoch *epoch = epoch_at(cipher, bits);

	if (!epoch->receives || (epoch->number & EPOCH_MASK) != bits)
		return NULL;
	return epoch;
}

static bool
peek_field(const struct sleeve_datagram *datagram, uint64_t *field)
{
	if (datagram->len < SEQ_LEN)
		return false;
	memcpy(field, datagram->data, SEQ_LEN);
	*field = be64toh(*field);
	return true;
}

/*
 * Returns the key for datagram i, or NULL if decrypting it would be pointless;
 * then opening->opened[i] says why.
 */
static const struct cipher_key *
key_of(struct sleeve_cipher *cipher, const struct sleeve_datagram *datagram,
    struct sleeve_opening *opening, size_t i)
{
	struct sleeve_epoch *epoch;
	uint64_t field;
	bool df;

	opening->opened[i] = SLEEVE_BAD;
	if (cipher->version == 2)
		return &opening->keys[0][0];
	if (!peek_field(datagram, &field) ||
	    (epoch = epoch_of(cipher, field)) == NULL)
		return NULL;
	df = (field & SLEEVE_DF) != 0;
	if (!replay_would_refuse(&epoch->replay[df], field & COUNTER_MASK))
		return &opening->keys[epoch->number & 1][df];
	opening->opened[i] = SLEEVE_REPLAYED;
	return NULL;
}

/* Checks a decrypted datagram against the replay window of its epoch. */
static enum sleeve_opened
accept_one(struct sleeve_cipher *cipher, const struct sleeve_datagram *datagram,
    const struct sleeve_opening *opening, uint64_t now)
{
	uint64_t field = datagram->seqdf, counter = field & ~SLEEVE_DF;
	struct sleeve_epoch *epoch = &cipher->epochs[0];
	bool df = (field & SLEEVE_DF) != 0;

	if (!datagram->ok)
		return SLEEVE_BAD;
	if (cipher->version == 3) {
		epoch = epoch_of(cipher, field);
		counter = field & COUNTER_MASK;
	}
	/* The epoch may have ended while the datagram was decrypted. */
	if (epoch == NULL ||
	    epoch->number != opening->numbers[epoch->number & 1])
		return SLEEVE_BAD;
	if (!replay_accept(&epoch->replay[df], counter))
		return SLEEVE_REPLAYED;
	epoch_received(cipher, epoch, now);
	return SLEEVE_OPENED;
}

/*
 * Handles the first packet of an epoch. If the epoch is the newest one, the
 * packet proves that the peer has the new keys, so we send with them, too. The
 * old keys expire a little later, because some packets may arrive late.
 */
static void
epoch_received(
    struct sleeve_cipher *cipher, struct sleeve_epoch *epoch, uint64_t now)
{
	struct sleeve_epoch *old = epoch_at(cipher, epoch->number + 1);

	if (epoch->has_rx)
		return;
	epoch->has_rx = true;
	if (epoch->number != cipher->newest)
		return;
	sleeve_cipher_switch(cipher);
	if (old->receives && old->expires > now + SLEEVE_EPOCH_GRACE)
		old->expires = now + SLEEVE_EPOCH_GRACE;
}

void
sleeve_cipher_expect(struct sleeve_cipher *cipher,
    const uint8_t keys[2][CIPHER_KEY_LEN], uint64_t now)
{
	struct sleeve_epoch *old = epoch_at(cipher, cipher->newest);
	struct sleeve_epoch *epoch = epoch_at(cipher, cipher->newest + 1);

	/*
	 * If we still send under older keys, switch now, because the older keys
	 * are wiped below.
	 */
	cipher->sending = cipher->newest;
	epoch_wipe(epoch);
	old->expires = now + SLEEVE_EPOCH_GRACE_MAX;
	cipher->newest++;
	epoch->number = cipher->newest;
	epoch_set_keys(cipher, epoch, keys);
}

/*
 * Sends with the newest keys from now on, and wipes those used for sending so
 * far. The old keys for receiving are kept, because packets may arrive late.
 */
void
sleeve_cipher_switch(struct sleeve_cipher *cipher)
{
	struct sleeve_epoch *old;

	if (cipher->sending == cipher->newest)
		return;
	old = epoch_at(cipher, cipher->sending);
	cipher->sending = cipher->newest;
	cipher->held = false;
	old->sends = false;
	sodium_memzero(old->send_keys, sizeof(old->send_keys));
}

bool
sleeve_cipher_confirmed(const struct sleeve_cipher *cipher)
{
	return cipher->epochs[cipher->newest & 1].has_rx;
}

/* Wipes an expired epoch, except for its sending keys if we still use them. */
static void
epoch_stop_receiving(struct sleeve_cipher *cipher, struct sleeve_epoch *epoch)
{
	if (epoch->number != cipher->sending) {
		epoch_wipe(epoch);
		return;
	}
	epoch->receives = false;
	epoch->expires = UINT64_MAX;
	sodium_memzero(epoch->receive_keys, sizeof(epoch->receive_keys));
	replay_clear(&epoch->replay[0]);
	replay_clear(&epoch->replay[1]);
}

uint64_t
sleeve_cipher_tick(struct sleeve_cipher *cipher, uint64_t now)
{
	uint64_t next = UINT64_MAX;

	for (size_t i = 0; i < 2; i++) {
		struct sleeve_epoch *epoch = &cipher->epochs[i];

		if (epoch->receives && epoch->expires <= now)
			epoch_stop_receiving(cipher, epoch);
		if (epoch->receives && epoch->expires < next)
			next = epoch->expires;
	}
	return next;
}
