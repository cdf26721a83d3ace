/* The messages and key derivation of a rekeying; see rekey.h. */
#include <sys/endian.h>

#include <string.h>

#include <sodium.h>

#include "weaved/engine/connection/rekey.h"
#include "weaved/ipc/hkdf.h"
#include "weaved/ipc/keylabel.h"

#define EPOCH_LEN 4
#define JITTER_PART 40 /* the jitter is a 40th of the interval: 3 s of 120 s */

_Static_assert(REKEY_KEY_LEN == KEYLABEL_KEY_LEN, "keys");
_Static_assert(REKEY_KEY_LEN == crypto_scalarmult_BYTES, "X25519");

static void renew_times(struct rekey *, uint64_t);

void
rekey_init(struct rekey *rekey, bool outbound, bool aegis,
    const uint8_t chain[REKEY_KEY_LEN], const uint8_t th[REKEY_HASH_LEN],
    uint64_t interval, uint64_t now)
{
	memset(rekey, 0, sizeof(*rekey));
	rekey->outbound = outbound;
	rekey->aegis = aegis;
	rekey->interval = interval;
	memcpy(rekey->chain, chain, REKEY_KEY_LEN);
	memcpy(rekey->th, th, REKEY_HASH_LEN);
	renew_times(rekey, now);
}

void
rekey_wipe(struct rekey *rekey)
{
	sodium_memzero(rekey, sizeof(*rekey));
}

static void
renew_times(struct rekey *rekey, uint64_t now)
{
	uint32_t jitter = (uint32_t)(rekey->interval / JITTER_PART);

	rekey->since = now;
	rekey->due = now + rekey->interval + randombytes_uniform(jitter + 1);
}

/* Returns true if the message is about the epoch after the current one. */
static bool
is_next(const struct rekey *rekey, const uint8_t *body)
{
	return be32dec(body) == rekey->epoch + 1;
}

static void
make_pair(uint8_t secret[REKEY_KEY_LEN], uint8_t public_key[REKEY_KEY_LEN])
{
	randombytes_buf(secret, REKEY_KEY_LEN);
	crypto_scalarmult_base(public_key, secret);
}

/*
 * Derives the next keys from rekey->chain and the shared X25519 secret, and
 * replaces rekey->chain for the next call. Returns false if the shared secret
 * is zero.
 */
static bool
make_next(struct rekey *rekey, const uint8_t *secret, const uint8_t *peer,
    const uint8_t *public_a, const uint8_t *public_b)
{
	/*
	 * Input for the next keys: the shared X25519 secret, the public keys of
	 * both sides, the epoch, and what protocol.md 6 calls "th" and
	 * "ra".
	 */
	uint8_t input[4 * REKEY_KEY_LEN + EPOCH_LEN + REKEY_HASH_LEN];
	size_t len = sizeof(input) - (rekey->has_ra ? 0 : REKEY_KEY_LEN);
	uint8_t rk[REKEY_KEY_LEN], *p = input;
	bool ok = crypto_scalarmult(p, secret, peer) == 0;

	p += REKEY_KEY_LEN;
	memcpy(p, public_a, REKEY_KEY_LEN);
	p += REKEY_KEY_LEN;
	memcpy(p, public_b, REKEY_KEY_LEN);
	p += REKEY_KEY_LEN;
	be32enc(p, rekey->epoch + 1);
	memcpy(p + EPOCH_LEN, rekey->th, REKEY_HASH_LEN);
	memcpy(p + EPOCH_LEN + REKEY_HASH_LEN, rekey->ra, REKEY_KEY_LEN);
	if (ok) {
		hkdf_extract(
		    rk, input, len, rekey->chain, sizeof(rekey->chain));
		keylabel_derive(rekey->next.tcp[0], rk, "tcp i", rekey->th);
		keylabel_derive(rekey->next.tcp[1], rk, "tcp r", rekey->th);
		keylabel_derive_udp(
		    rekey->next.udp, rk, rekey->th, rekey->aegis);
		keylabel_derive(rekey->chain, rk, "rekey", rekey->th);
		sodium_memzero(rk, sizeof(rk));
		sodium_memzero(rekey->ra, sizeof(rekey->ra));
		rekey->has_ra = false;
	}
	sodium_memzero(input, sizeof(input));
	return ok;
}

void
rekey_request(struct rekey *rekey, uint8_t body[REKEY_BODY_LEN])
{
	make_pair(rekey->secret, rekey->public_key);
	be32enc(body, rekey->epoch + 1);
	memcpy(body + EPOCH_LEN, rekey->public_key, REKEY_KEY_LEN);
	rekey->state = REKEY_ASKED;
}

bool
rekey_recv(struct rekey *rekey, const uint8_t *body, size_t len)
{
	if (rekey->outbound || rekey->state != REKEY_IDLE ||
	    len != REKEY_BODY_LEN || !is_next(rekey, body))
		return false;
	memcpy(rekey->public_key, body + EPOCH_LEN, REKEY_KEY_LEN);
	rekey->state = REKEY_RECEIVED;
	return true;
}

bool
rekey_answer(struct rekey *rekey, uint8_t answer[REKEY_BODY_LEN], uint64_t now)
{
	const uint8_t *peer = rekey->public_key;
	uint8_t secret[REKEY_KEY_LEN];
	uint8_t *ours = answer + EPOCH_LEN;
	bool ok;

	make_pair(secret, ours);
	be32enc(answer, rekey->epoch + 1);
	ok = make_next(rekey, secret, peer, peer, ours);
	sodium_memzero(secret, sizeof(secret));
	rekey->state = REKEY_ANSWERED;
	renew_times(rekey, now);
	return ok;
}

bool
rekey_complete(struct rekey *rekey, const uint8_t *body, size_t len,
    uint8_t done[REKEY_DONE_LEN], uint64_t now)
{
	const uint8_t *peer = body + EPOCH_LEN;
	bool ok;

	if (rekey->state != REKEY_ASKED || len != REKEY_BODY_LEN ||
	    !is_next(rekey, body))
		return false;
	ok = make_next(rekey, rekey->secret, peer, rekey->public_key, peer);
	sodium_memzero(rekey->secret, sizeof(rekey->secret));
	be32enc(done, rekey->epoch + 1);
	rekey->state = REKEY_IDLE;
	renew_times(rekey, now);
	return ok;
}

bool
rekey_done(struct rekey *rekey, const uint8_t *body, size_t len)
{
	if (rekey->state != REKEY_ANSWERED || len != REKEY_DONE_LEN ||
	    !is_next(rekey, body))
		return false;
	rekey->state = REKEY_IDLE;
	return true;
}

void
rekey_strengthen(
    struct rekey *rekey, const uint8_t ra[REKEY_KEY_LEN], uint64_t now)
{
	memcpy(rekey->ra, ra, REKEY_KEY_LEN);
	rekey->has_ra = true;
	rekey->due = now;
}

void
rekey_advance_epoch(struct rekey *rekey)
{
	sodium_memzero(&rekey->next, sizeof(rekey->next));
	rekey->epoch++;
}
