#include <sodium.h>
#include <stdlib.h>

#include "weaved/parent/exchange/kx2.h"
#include "weaved/weaved.h"

/* The first byte of the nonce of a peer's frame, which gives its direction. */
#define NONCE_OUTBOUND 0x40 /* we have dialled the peer */
#define NONCE_INBOUND 0xc0

/* An unfinished key exchange. */
struct exchange {
	struct handle handle;
	uint8_t secret[KX2_LEN];
};

struct kx2 {
	struct handles handles;
	bool frame_required;
	struct password *password[PASSWORD_SLOTS];
	uint32_t serial[PASSWORD_SLOTS];
};

struct kx2 *
kx2_new(void)
{
	struct kx2 *keys = calloc(1, sizeof(*keys));

	if (keys != NULL &&
	    !handles_init(&keys->handles, sizeof(struct exchange))) {
		free(keys);
		return NULL;
	}
	return keys;
}

void
kx2_free(struct kx2 *keys)
{
	if (keys == NULL)
		return;
	handles_free(&keys->handles);
	for (size_t i = 0; i < PASSWORD_SLOTS; i++)
		password_free(keys->password[i]);
	free(keys);
}

bool
kx2_set_passwords(
    struct kx2 *keys, const struct password_slot slots[PASSWORD_SLOTS])
{
	bool done = true;

	for (size_t i = 0; i < PASSWORD_SLOTS; i++) {
		password_free(keys->password[i]);
		keys->password[i] = NULL;
		keys->serial[i] = slots[i].serial;
		if (slots[i].password == NULL)
			continue;
		keys->password[i] = password_copy(slots[i].password);
		if (keys->password[i] == NULL)
			done = false;
	}
	penalty_reset(&keys->handles.penalty, slots[1].password != NULL);
	return done;
}

void
kx2_forget_failures(struct kx2 *keys)
{
	penalty_reset(
	    &keys->handles.penalty, keys->handles.penalty.two_passwords);
}

void
kx2_require_frame(struct kx2 *keys, bool required)
{
	keys->frame_required = required;
}

size_t
kx2_handle_count(const struct kx2 *keys)
{
	return handles_used(&keys->handles);
}

uint64_t
kx2_throttled(const struct kx2 *keys)
{
	return keys->handles.penalty.throttled;
}

static enum cause
refusal_cause(enum penalty_verdict verdict)
{
	return verdict == PENALTY_SOURCE ? CAUSE_FAILURES : CAUSE_BUSY;
}

/*
 * If a peer dials us and must prove with an encrypted frame that it knows the
 * password, the exchange counts as failed from its start until it succeeds.
 * Otherwise an exchange that the peer never finishes would not count as failed.
 * If no frame is required, the peer has nothing to prove and cannot fail.
 *
 * If we dialled, the exchange does not count as failed before kx2_finish()
 * examines the peer's frame.
 */
enum cause
kx2_start(struct kx2 *keys, uint64_t now, const struct kx_remote *remote,
    uint32_t *handle, uint8_t public_key[KX2_LEN])
{
	enum penalty_verdict refused;
	struct exchange *exchange;

	if (keys->password[0] == NULL)
		return CAUSE_PASSWORD_NONE;
	exchange = handles_start(&keys->handles, remote,
	    !remote->outbound && keys->frame_required, now, &refused);
	if (exchange == NULL)
		return refusal_cause(refused);
	randombytes_buf(exchange->secret, sizeof(exchange->secret));
	crypto_scalarmult_base(public_key, exchange->secret);
	*handle = exchange->handle.id;
	return CAUSE_NONE;
}

bool
kx2_derive_session(const uint8_t private_key[KX2_LEN],
    const uint8_t peer_key[KX2_LEN], const struct password *password,
    bool newline, uint8_t session[KX2_LEN])
{
	uint8_t shared[crypto_box_BEFORENMBYTES];
	crypto_hash_sha256_state state;

	if (crypto_box_beforenm(shared, peer_key, private_key) != 0)
		return false;
	crypto_hash_sha256_init(&state);
	crypto_hash_sha256_update(&state, shared, sizeof(shared));
	crypto_hash_sha256_update(
	    &state, (const unsigned char *)password->bytes, password->len);
	if (newline)
		crypto_hash_sha256_update(
		    &state, (const unsigned char *)"\n", 1);
	crypto_hash_sha256_final(&state, session);
	sodium_memzero(shared, sizeof(shared));
	sodium_memzero(&state, sizeof(state));
	return true;
}

/*
 * Returns true if the session key opens the peer's features frame, whose nonce
 * has the peer's direction and counter 0 (protocol-weave.md 1.3).
 */
static bool
opens_frame(const struct kx2_peer *peer, const uint8_t *session)
{
	uint8_t nonce[crypto_secretbox_NONCEBYTES] = {0};
	uint8_t plain[KX2_FEATURES_MAX];
	bool opened;

	if (peer->frame_len < crypto_secretbox_MACBYTES ||
	    peer->frame_len > KX2_FEATURES_MAX)
		return false;
	nonce[0] = peer->outbound ? NONCE_OUTBOUND : NONCE_INBOUND;
	opened = crypto_secretbox_open_easy(
		     plain, peer->frame, peer->frame_len, nonce, session) == 0;
	sodium_memzero(plain, sizeof(plain));
	return opened;
}

/* Derives the session key from one password, and tests it on the frame. */
static enum cause
try_password(const struct exchange *exchange, const struct kx2_peer *peer,
    const struct password *password, bool newline, uint8_t *session)
{
	if (!kx2_derive_session(
		exchange->secret, peer->key, password, newline, session))
		return CAUSE_KEY;
	if (peer->frame == NULL || opens_frame(peer, session))
		return CAUSE_NONE;
	sodium_memzero(session, KX2_LEN);
	return CAUSE_PASSWORD;
}

/*
 * Finds the password whose session key opens the peer's frame. Tries each
 * password with and without a newline at its end, because the peer may be a
 * router of Weave Net. If the router's environment variable WEAVE_PASSWORD ends
 * with a newline, the router treats this newline as part of the password.
 */
static enum cause
find_password(const struct kx2 *keys, const struct exchange *exchange,
    const struct kx2_peer *peer, uint8_t *session, uint32_t *serial)
{
	for (size_t i = 0; i < PASSWORD_SLOTS; i++) {
		const struct password *password = keys->password[i];
		enum cause cause;

		if (password == NULL)
			continue;
		*serial = keys->serial[i];
		cause = try_password(
		    exchange, peer, password, password->newline, session);
		if (cause == CAUSE_PASSWORD)
			cause = try_password(exchange, peer, password,
			    !password->newline, session);
		if (cause != CAUSE_PASSWORD)
			return cause;
	}
	return CAUSE_PASSWORD;
}

/* Returns why the exchange fails, or CAUSE_NONE. */
static enum cause
authenticate(struct kx2 *keys, uint64_t now, struct exchange *exchange,
    const struct kx2_peer *peer, uint8_t *session, uint32_t *serial)
{
	enum penalty_verdict verdict;

	if (keys->password[0] == NULL)
		return CAUSE_PASSWORD_NONE;
	if (keys->frame_required && peer->frame == NULL)
		return CAUSE_SPEAKS_FIRST;
	if (exchange->handle.outbound && peer->frame != NULL) {
		verdict =
		    handles_charge(&keys->handles, &exchange->handle, now);
		if (verdict != PENALTY_NONE)
			return refusal_cause(verdict);
	}
	return find_password(keys, exchange, peer, session, serial);
}

enum cause
kx2_finish(struct kx2 *keys, uint64_t now, uint32_t id,
    const struct kx2_peer *peer, uint8_t session[KX2_LEN], uint32_t *serial)
{
	struct exchange *exchange = handles_find(&keys->handles, id, now);
	enum cause refusal;

	sodium_memzero(session, KX2_LEN);
	*serial = 0;
	if (exchange == NULL)
		return CAUSE_HANDSHAKE_SLOW;
	refusal = authenticate(keys, now, exchange, peer, session, serial);
	handles_end(
	    &keys->handles, &exchange->handle, refusal == CAUSE_NONE, now);
	return refusal;
}

void
kx2_cancel(struct kx2 *keys, uint32_t id)
{
	handles_cancel(&keys->handles, id);
}
