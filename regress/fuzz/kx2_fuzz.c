/*
 * Peers without proof, or a compromised engine, drive the parent's key exchange
 * of version 2 in any order (steps.h). A session key may come out only for a
 * frame that was sealed with a password, and only once for each exchange.
 */
#include <sodium.h>

#include "regress/fuzz/steps.h"
#include "weaved/parent/exchange/kx2.h"
#include "weaved/weaved.h"

#define EXCHANGES 4
#define NONCE_OF_DIALLED 0x40 /* first byte of the peer's nonce */
#define NONCE_OF_DIALLER 0xc0

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

enum kind {
	START,
	FORGE,
	PROVE,
	CANCEL,
	WAIT,
	KINDS
};

/* The start of a step's data. The peer's frame, or its plaintext, follows. */
struct head {
	uint8_t exchange;
	uint8_t outbound, known, slot, newline; /* only the lowest bits count */
	uint8_t key[KX2_LEN]; /* public, or private for PROVE, or an address */
};

static const struct password passwords[PASSWORD_SLOTS] = {
    {5, "first"}, {6, "second"}};
static struct exchange {
	uint32_t handle;
	bool open;
	uint8_t key[KX2_LEN];
} exchanges[EXCHANGES];
static struct kx2 *kx2;
static uint64_t now;

static void
start(struct exchange *exchange, const struct head *head)
{
	struct kx_remote remote = {
	    .outbound = head->outbound & 1, .known = head->known & 1};

	memcpy(&remote.addr, head->key, sizeof(remote.addr));
	if (kx2_start(kx2, now, &remote, &exchange->handle, exchange->key) ==
	    CAUSE_NONE)
		exchange->open = true;
}

static void
forge(const struct exchange *exchange, const struct kx2_peer *peer)
{
	uint8_t session[KX2_LEN];
	uint32_t serial;

	require(kx2_finish(kx2, now, exchange->handle, peer, session,
		    &serial) != CAUSE_NONE);
	require(sodium_is_zero(session, sizeof(session)));
}

/* Seals the peer's frame as a host with the password does. */
static void
prove(const struct exchange *exchange, const struct head *head,
    struct kx2_peer peer)
{
	static uint8_t frame[UINT16_MAX + crypto_secretbox_MACBYTES];
	const uint8_t nonce[crypto_secretbox_NONCEBYTES] = {
	    peer.outbound ? NONCE_OF_DIALLED : NONCE_OF_DIALLER};
	uint8_t public_key[KX2_LEN], wanted[KX2_LEN], session[KX2_LEN];
	const uint32_t slot = head->slot & 1;
	enum cause cause;
	uint32_t serial;

	if (peer.frame == NULL ||
	    !kx2_derive_session(head->key, exchange->key, &passwords[slot],
		head->newline & 1, wanted)) {
		forge(exchange, &peer);
		return;
	}
	crypto_scalarmult_base(public_key, head->key);
	crypto_secretbox_easy(frame, peer.frame, peer.frame_len, nonce, wanted);
	peer.key = public_key;
	peer.frame = frame;
	peer.frame_len += crypto_secretbox_MACBYTES;
	cause = kx2_finish(kx2, now, exchange->handle, &peer, session, &serial);
	if (cause == CAUSE_NONE)
		require(exchange->open && serial == slot + 1 &&
		    memcmp(session, wanted, sizeof(session)) == 0);
	else
		require(cause != CAUSE_PASSWORD ||
		    peer.frame_len > KX2_FEATURES_MAX);
}

static void
take(const struct step *step)
{
	struct exchange *exchange;
	struct kx2_peer peer;
	struct head head;

	step_fill(step, &head, sizeof(head));
	exchange = &exchanges[head.exchange % EXCHANGES];
	peer = (struct kx2_peer){head.key, head.outbound & 1};
	if (step->len >= sizeof(head)) {
		peer.frame = (const uint8_t *)step->data + sizeof(head);
		peer.frame_len = step->len - sizeof(head);
	}
	switch (step->kind) {
	case START:
		start(exchange, &head);
		return;
	case WAIT:
		now += step->len * 1000;
		return;
	case FORGE:
		forge(exchange, &peer);
		break;
	case PROVE:
		prove(exchange, &head, peer);
		break;
	default:
		kx2_cancel(kx2, exchange->handle);
	}
	exchange->open = false;
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct password_slot slots[] = {
	    {&passwords[0], 1}, {&passwords[1], 2}};

	require(sodium_init() != -1);
	kx2 = kx2_new();
	require(kx2 != NULL && kx2_set_passwords(kx2, slots));
	kx2_require_frame(kx2, true);
	memset(exchanges, 0, sizeof(exchanges));
	now = 1000000;
	steps_run(data, size, KINDS, take);
	kx2_free(kx2);
	return 0;
}
