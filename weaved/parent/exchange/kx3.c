/*
 * A handshake has three frames. The names are those of protocol.md 3:
 * "prs" is the stretched password, "sid" the session identifier, "th" the
 * transcript hash, "isk" CPace's result, and "prk" the key from which all
 * others are derived.
 *
 *   initiator                              responder
 *   start_outbound()    ---- share ---->
 *                       <--- answer ----   start_inbound()
 *   finish_outbound()   - confirmation ->  finish_inbound()
 *
 * The answer is a count, followed by a share and a tag for each of the
 * responder's passwords. The confirmation is the index of the matching slot,
 * followed by the initiator's tag.
 *
 * A "share" is one side's public value in CPace. A "tag" is a MAC of th, and
 * proves that its sender has derived the same prk. A "slot" is the place of a
 * password: in this host, 0 is the primary and 1 the secondary one; in an
 * answer, it is one pair of share and tag.
 *
 * Handshakes and re-authentications (kx3_reauth.c) take the same two steps,
 * with the structures of kx3_internal.h:
 *
 *    kx3_run_begin()   struct run (the inputs)  -> struct opening (our frame),
 *                                                  struct exchange (kept)
 *    kx3_run_end()     exchange, peer's frame   -> struct outcome (prk, th)
 */
#include <sodium.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/addr.h"
#include "weaved/ipc/hello.h"
#include "weaved/ipc/keylabel.h"
#include "weaved/parent/exchange/kx3_internal.h"

#define LABEL KEYLABEL

_Static_assert(CPACE_LEN == KX3_SHARE_LEN, "shares");
_Static_assert(CPACE_ISK_LEN == KX3_HASH_LEN, "hashes");
_Static_assert(HKDF_KEY_LEN == KX3_KEY_LEN, "keys");
_Static_assert(crypto_auth_hmacsha256_BYTES == KX3_TAG_LEN, "tags");

/* The responder's frame. Only the first "count" slots are sent. */
struct answer {
	uint8_t count;
	struct slot {
		uint8_t share[KX3_SHARE_LEN];
		uint8_t tag[KX3_TAG_LEN];
	} slots[KX3_SLOTS_MAX];
};

/* The initiator's second frame. */
struct confirmation {
	uint8_t slot; /* index of the answer's slot that has matched */
	uint8_t tag[KX3_TAG_LEN];
};

_Static_assert(sizeof(struct answer) == KX3_ANSWER_MAX, "no padding");
_Static_assert(sizeof(struct confirmation) == KX3_CONFIRM_LEN, "no padding");

enum tag_sender {
	FROM_INITIATOR,
	FROM_RESPONDER
};

static void make_sid(struct run *, const struct imsg_kx3_start *);
static void hash_frames(
    crypto_hash_sha512_state *, const char *, const struct imsg_kx3_start *);
static enum kx3_result start_outbound(
    struct kx3 *, const struct run *, struct exchange *, struct opening *);
static enum kx3_result start_inbound(
    struct kx3 *, const struct run *, struct exchange *, struct opening *);
static bool make_prk(const struct exchange *, const uint8_t *, const uint8_t *,
    const struct answer *, uint8_t, uint8_t[HKDF_KEY_LEN]);
static void make_tag(uint8_t[KX3_TAG_LEN], const uint8_t[HKDF_KEY_LEN],
    const uint8_t[KX3_HASH_LEN], enum tag_sender, uint8_t);
static enum kx3_result finish_outbound(struct exchange *,
    const struct imsg_kx3_finish *, struct outcome *, uint8_t[KX3_CONFIRM_LEN]);
static enum kx3_result finish_inbound(
    struct exchange *, const struct imsg_kx3_finish *, struct outcome *);

struct kx3 *
kx3_new(uint64_t peer_id, const char *mesh)
{
	struct kx3 *kx3 = calloc(1, sizeof(*kx3));

	if (kx3 == NULL)
		return NULL;
	kx3->secrets = sodium_malloc(sizeof(*kx3->secrets));
	kx3->sessions = sessions_new();
	if (kx3->secrets == NULL || kx3->sessions == NULL ||
	    !handles_init(&kx3->handles, sizeof(struct exchange))) {
		kx3_free(kx3);
		return NULL;
	}
	sodium_memzero(kx3->secrets, sizeof(*kx3->secrets));
	kx3->peer_id = peer_id;
	strlcpy(kx3->mesh, mesh, sizeof(kx3->mesh));
	return kx3;
}

void
kx3_free(struct kx3 *kx3)
{
	if (kx3 == NULL)
		return;
	sodium_free(kx3->secrets);
	handles_free(&kx3->handles);
	sessions_free(kx3->sessions);
	free(kx3);
}

void
kx3_set_slots(struct kx3 *kx3, const uint8_t *primary, const uint8_t *secondary)
{
	const uint8_t *prs[KX3_SLOTS_MAX] = {primary, secondary};

	for (size_t i = 0; i < KX3_SLOTS_MAX; i++) {
		kx3->secrets->has[i] = prs[i] != NULL;
		sodium_memzero(kx3->secrets->prs[i], KX3_PRS_LEN);
		if (prs[i] != NULL)
			memcpy(kx3->secrets->prs[i], prs[i], KX3_PRS_LEN);
	}
	penalty_reset(&kx3->handles.penalty, secondary != NULL);
}

void
kx3_forget_failures(struct kx3 *kx3)
{
	penalty_reset(
	    &kx3->handles.penalty, kx3->handles.penalty.two_passwords);
}

void
kx3_set_serials(struct kx3 *kx3, uint32_t primary, uint32_t secondary)
{
	kx3->serial[0] = primary;
	kx3->serial[1] = secondary;
}

void
kx3_set_host_key(struct kx3 *kx3, const uint8_t seed[KX3_KEY_LEN])
{
	crypto_sign_seed_keypair(kx3->key, kx3->secrets->ed25519, seed);
	crypto_sign_ed25519_sk_to_curve25519(
	    kx3->secrets->x25519, kx3->secrets->ed25519);
	sodium_stackzero(KX3_STACK);
}

const uint8_t *
kx3_host_key(const struct kx3 *kx3)
{
	return kx3->key;
}

void
kx3_sign(const struct kx3 *kx3, const uint8_t hash[KX3_KEY_LEN],
    uint8_t signature[KX3_SIGNATURE_LEN])
{
	crypto_sign_detached(
	    signature, NULL, hash, KX3_KEY_LEN, kx3->secrets->ed25519);
	sodium_stackzero(KX3_STACK);
}

bool
kx3_mark(const struct kx3 *kx3, size_t slot, uint8_t mark[KX3_MARK_LEN])
{
	static const uint8_t label[] = LABEL "stolen";

	if (!kx3->secrets->has[slot])
		return false;
	crypto_generichash(mark, KX3_MARK_LEN, label, sizeof(label) - 1,
	    kx3->secrets->prs[slot], KX3_PRS_LEN);
	sodium_stackzero(KX3_STACK);
	return true;
}

size_t
kx3_salt(const char *mesh, uint8_t *salt, size_t size)
{
	int len = snprintf((char *)salt, size, LABEL "prs%s", mesh);

	return len < 0 || (size_t)len >= size ? 0 : (size_t)len;
}

struct sessions *
kx3_sessions(struct kx3 *kx3)
{
	return kx3->sessions;
}

size_t
kx3_handle_count(const struct kx3 *kx3)
{
	return handles_used(&kx3->handles);
}

uint64_t
kx3_throttled(const struct kx3 *kx3)
{
	return kx3->handles.penalty.throttled;
}

/*
 * Finds an exchange, but only one of the expected kind: a re-authentication if
 * "session" is true, or else a handshake.
 */
struct exchange *
kx3_find_exchange(struct kx3 *kx3, uint32_t id, bool session, uint64_t now)
{
	struct exchange *exchange = handles_find(&kx3->handles, id, now);
	bool is_reauth;

	if (exchange == NULL)
		return NULL;
	is_reauth = exchange->session != 0;
	return is_reauth == session ? exchange : NULL;
}

static enum kx3_result
result_of(enum penalty_verdict verdict)
{
	if (verdict == PENALTY_NONE)
		return KX3_DONE;
	return verdict == PENALTY_SOURCE ? KX3_FAILURES : KX3_BUSY;
}

/*
 * Fills in *run from the engine's message. Our HELLO must have our peer ID, and
 * the peer's HELLO another one. If our HELLO has a host key, that must be ours.
 */
static enum kx3_result
run_from_message(
    struct kx3 *kx3, const struct imsg_kx3_start *start, struct run *run)
{
	const uint8_t *ours, *theirs;
	struct hello hello[2];
	size_t own = start->outbound ? HELLO_INITIATOR : HELLO_RESPONDER;
	size_t peer = start->outbound ? HELLO_RESPONDER : HELLO_INITIATOR;

	memset(run, 0, sizeof(*run));
	if (start->outbound > 1 || start->secondary > 1)
		return KX3_MALFORMED;
	for (size_t i = 0; i < 2; i++)
		if (start->hello_len[i] > sizeof(start->hello[i]) ||
		    !hello_get(
			start->hello[i], start->hello_len[i], &hello[i]) ||
		    hello[i].role != i)
			return KX3_MALFORMED;
	if (hello[own].peer_id != kx3->peer_id ||
	    hello[peer].peer_id == kx3->peer_id)
		return KX3_NAME;
	ours = hello_key(start->hello[own], start->hello_len[own]);
	theirs = hello_key(start->hello[peer], start->hello_len[peer]);
	if (ours != NULL && theirs != NULL) {
		if (memcmp(ours, kx3->key, KX3_KEY_LEN) != 0 ||
		    sodium_is_zero(ours, KX3_KEY_LEN) ||
		    sodium_is_zero(theirs, KX3_KEY_LEN))
			return KX3_SHARE;
		memcpy(run->key, theirs, KX3_KEY_LEN);
	}
	run->remote.addr = start->addr;
	run->remote.outbound = start->outbound;
	run->peer = hello[peer].peer_id;
	run->slot = start->secondary;
	run->share = start->share;
	run->aegis =
	    (hello_agreed(start->hello[0], start->hello[1]) & HELLO_AEGIS) != 0;
	make_sid(run, start);
	kx3_run_channel(kx3, run);
	hash_frames(&run->transcript, LABEL "th", start);
	return KX3_DONE;
}

/* Begins a hash with the label, both headers and both HELLOs. */
static void
hash_frames(crypto_hash_sha512_state *state, const char *label,
    const struct imsg_kx3_start *start)
{
	crypto_hash_sha512_init(state);
	crypto_hash_sha512_update(state, (const uint8_t *)label, strlen(label));
	crypto_hash_sha512_update(state, start->header[0], KX3_HEADER_LEN);
	crypto_hash_sha512_update(state, start->header[1], KX3_HEADER_LEN);
	cpace_hash(state, start->hello[0], start->hello_len[0]);
	cpace_hash(state, start->hello[1], start->hello_len[1]);
}

static void
make_sid(struct run *run, const struct imsg_kx3_start *start)
{
	uint8_t hash[crypto_hash_sha512_BYTES];
	crypto_hash_sha512_state state;

	hash_frames(&state, LABEL "sid", start);
	crypto_hash_sha512_final(&state, hash);
	memcpy(run->sid, hash, sizeof(run->sid));
}

/* Writes CPace's channel identifier, with the initiator's peer ID first. */
void
kx3_run_channel(const struct kx3 *kx3, struct run *run)
{
	static const char version[] = "weaved/3";
	uint8_t names[2][PEER_ID_LEN], *out = run->channel;
	size_t size = sizeof(run->channel), n = 0;

	peer_id_put(kx3->peer_id, names[run->remote.outbound ? 0 : 1]);
	peer_id_put(run->peer, names[run->remote.outbound ? 1 : 0]);
	n += cpace_put(out + n, size - n, version, sizeof(version) - 1);
	n += cpace_put(out + n, size - n, names[0], PEER_ID_LEN);
	n += cpace_put(out + n, size - n, names[1], PEER_ID_LEN);
	n += cpace_put(out + n, size - n, kx3->mesh, strlen(kx3->mesh));
	run->channel_len = n;
}

/* Finishes the transcript hash with the shares of all slots in the answer. */
static void
transcript_end(crypto_hash_sha512_state state, const struct answer *answer,
    uint8_t th[KX3_HASH_LEN])
{
	struct {
		uint8_t count;
		uint8_t shares[KX3_SLOTS_MAX][CPACE_LEN];
	} hashed;

	hashed.count = answer->count;
	for (size_t i = 0; i < answer->count; i++)
		memcpy(hashed.shares[i], answer->slots[i].share, CPACE_LEN);
	cpace_hash(&state, (const uint8_t *)&hashed,
	    sizeof(hashed.count) + hashed.count * sizeof(hashed.shares[0]));
	crypto_hash_sha512_final(&state, th);
}

static void
make_generator(const struct kx3 *kx3, const struct run *run, size_t slot,
    uint8_t generator[CPACE_LEN])
{
	const struct cpace_bytes prs = {kx3->secrets->prs[slot], KX3_PRS_LEN};
	const struct cpace_bytes channel = {run->channel, run->channel_len};
	const struct cpace_bytes sid = {run->sid, KX3_SID_LEN};

	cpace_generator(generator, prs, channel, sid);
}

static uint32_t
answer_len(const struct answer *answer)
{
	return (uint32_t)(offsetof(struct answer, slots) +
	    answer->count * sizeof(struct slot));
}

/*
 * Sets exchange->ss to the X25519 secret of our host key and the peer's, for
 * make_prk(). Returns false if the peer's key is invalid.
 */
static bool
make_host_secret(const struct kx3 *kx3, struct exchange *exchange)
{
	uint8_t point[KX3_KEY_LEN];

	if (crypto_sign_ed25519_pk_to_curve25519(point, exchange->key) != 0)
		return false;
	return crypto_scalarmult(exchange->ss, kx3->secrets->x25519, point) ==
	    0;
}

static bool
has_host_keys(const struct exchange *exchange)
{
	return !sodium_is_zero(exchange->key, KX3_KEY_LEN);
}

enum kx3_result
kx3_run_begin(struct kx3 *kx3, const struct run *run, uint64_t now,
    struct opening *opening)
{
	enum penalty_verdict refused;
	struct exchange *exchange;
	enum kx3_result result;

	memset(opening, 0, sizeof(*opening));
	exchange = handles_start(
	    &kx3->handles, &run->remote, !run->remote.outbound, now, &refused);
	if (exchange == NULL)
		return result_of(refused);
	exchange->peer = run->peer;
	exchange->session = run->session;
	exchange->count = run->count;
	exchange->aegis = run->aegis;
	memcpy(exchange->sid, run->sid, sizeof(exchange->sid));
	memcpy(exchange->key, run->key, sizeof(exchange->key));
	if (has_host_keys(exchange) && !make_host_secret(kx3, exchange))
		result = KX3_SHARE;
	else if (run->remote.outbound)
		result = start_outbound(kx3, run, exchange, opening);
	else
		result = start_inbound(kx3, run, exchange, opening);
	opening->handle = exchange->handle.id;
	if (result != KX3_DONE) {
		handles_cancel(&kx3->handles, exchange->handle.id);
		sodium_memzero(opening, sizeof(*opening));
	}
	sodium_stackzero(KX3_STACK);
	return result;
}

void
kx3_start(struct kx3 *kx3, const struct imsg_kx3_start *start, bool known,
    uint64_t now, struct imsg_kx3_started *started)
{
	struct opening opening = {0};
	enum kx3_result result;
	struct run run;

	memset(started, 0, sizeof(*started));
	started->conn = start->conn;
	result = run_from_message(kx3, start, &run);
	run.remote.known = known;
	if (result == KX3_DONE)
		result = kx3_run_begin(kx3, &run, now, &opening);
	started->result = result;
	started->handle = opening.handle;
	started->len = opening.len;
	memcpy(started->frame, opening.frame, sizeof(started->frame));
}

/* Makes our share, with the password in run->slot, and keeps its scalar. */
static enum kx3_result
start_outbound(struct kx3 *kx3, const struct run *run,
    struct exchange *exchange, struct opening *opening)
{
	uint8_t generator[CPACE_LEN];
	bool ok;

	if (!kx3->secrets->has[run->slot])
		return KX3_PASSWORD;
	exchange->serial[0] = kx3->serial[run->slot];
	make_generator(kx3, run, run->slot, generator);
	crypto_core_ristretto255_scalar_random(exchange->scalar);
	ok = cpace_share(exchange->share, exchange->scalar, generator);
	sodium_memzero(generator, sizeof(generator));
	if (!ok)
		return KX3_SHARE;
	exchange->transcript = run->transcript;
	cpace_hash(&exchange->transcript, exchange->share, CPACE_LEN);
	memcpy(opening->frame, exchange->share, CPACE_LEN);
	opening->len = CPACE_LEN;
	return KX3_DONE;
}

/*
 * Makes a share for each of our passwords. Writes the shares to "answer" and
 * their scalars to "scalars". Returns the number of shares.
 */
static size_t
make_shares(const struct kx3 *kx3, const struct run *run,
    struct exchange *exchange, uint8_t scalars[KX3_SLOTS_MAX][CPACE_LEN],
    struct answer *answer)
{
	uint8_t generator[CPACE_LEN];
	size_t n = 0;

	for (size_t i = 0; i < KX3_SLOTS_MAX; i++) {
		if (!kx3->secrets->has[i])
			continue;
		make_generator(kx3, run, i, generator);
		crypto_core_ristretto255_scalar_random(scalars[n]);
		if (!cpace_share(answer->slots[n].share, scalars[n], generator))
			break;
		exchange->serial[n++] = kx3->serial[i];
	}
	sodium_memzero(generator, sizeof(generator));
	answer->count = (uint8_t)n;
	return n;
}

/*
 * Writes the answer. Keeps a prk for each slot, because only the confirmation
 * says which password the peer has.
 */
static enum kx3_result
start_inbound(struct kx3 *kx3, const struct run *run, struct exchange *exchange,
    struct opening *opening)
{
	uint8_t scalars[KX3_SLOTS_MAX][CPACE_LEN];
	struct answer *answer = (struct answer *)opening->frame;
	crypto_hash_sha512_state state = run->transcript;
	bool ok = true;

	memcpy(exchange->share, run->share, CPACE_LEN);
	exchange->slots =
	    (uint8_t)make_shares(kx3, run, exchange, scalars, answer);
	cpace_hash(&state, run->share, CPACE_LEN);
	transcript_end(state, answer, exchange->th);
	for (uint8_t i = 0; i < exchange->slots; i++) {
		if (!make_prk(exchange, scalars[i], run->share, answer, i,
			exchange->prk[i]))
			ok = false;
		make_tag(answer->slots[i].tag, exchange->prk[i], exchange->th,
		    FROM_RESPONDER, i);
	}
	sodium_memzero(scalars, sizeof(scalars));
	if (exchange->slots == 0)
		return KX3_PASSWORD;
	opening->len = answer_len(answer);
	return ok ? KX3_DONE : KX3_SHARE;
}

/*
 * Derives prk from CPace's result and, if both hosts have host keys, from their
 * shared secret. Returns false if the peer's share is invalid.
 */
static bool
make_prk(const struct exchange *exchange, const uint8_t *scalar,
    const uint8_t *peer_share, const struct answer *answer, uint8_t index,
    uint8_t prk[HKDF_KEY_LEN])
{
	const uint8_t associated[] = {answer->count, index};
	const struct cpace_transcript transcript = {
	    {exchange->sid, KX3_SID_LEN}, exchange->share, {NULL, 0},
	    answer->slots[index].share, {associated, sizeof(associated)}};
	uint8_t isk[CPACE_ISK_LEN + KX3_KEY_LEN];
	bool ok = cpace_session(isk, scalar, peer_share, &transcript);

	memcpy(isk + CPACE_ISK_LEN, exchange->ss, KX3_KEY_LEN);
	hkdf_extract(prk, isk,
	    has_host_keys(exchange) ? sizeof(isk) : CPACE_ISK_LEN,
	    exchange->sid, KX3_SID_LEN);
	sodium_memzero(isk, sizeof(isk));
	return ok;
}

/* Makes the tag that one side sends for the slot "index" of the answer. */
static void
make_tag(uint8_t tag[KX3_TAG_LEN], const uint8_t prk[HKDF_KEY_LEN],
    const uint8_t th[KX3_HASH_LEN], enum tag_sender sender, uint8_t index)
{
	const bool initiator = sender == FROM_INITIATOR;
	const uint8_t end[2] = {initiator ? 'A' : 'B', index};
	crypto_auth_hmacsha256_state state;
	uint8_t key[KX3_KEY_LEN];

	keylabel_derive(key, prk, initiator ? "confirm i" : "confirm r", th);
	crypto_auth_hmacsha256_init(&state, key, sizeof(key));
	crypto_auth_hmacsha256_update(&state, th, KX3_HASH_LEN);
	crypto_auth_hmacsha256_update(&state, end, sizeof(end));
	crypto_auth_hmacsha256_final(&state, tag);
	sodium_memzero(key, sizeof(key));
	sodium_memzero(&state, sizeof(state));
}

/* Derives the keys that the engine gets. */
static void
make_keys(struct kx3_keys *keys, const struct outcome *outcome)
{
	const uint8_t *prk = outcome->prk, *th = outcome->th;

	keylabel_derive(keys->tcp[0], prk, "tcp i", th);
	keylabel_derive(keys->tcp[1], prk, "tcp r", th);
	keylabel_derive_udp(keys->udp, prk, th, outcome->aegis);
	keylabel_derive(keys->rekey, prk, "rekey", th);
	memcpy(keys->th, th, KX3_HASH_LEN);
}

/* Derives the keys that stay in the parent. */
void
kx3_session_keys(struct session_keys *keys, const struct outcome *outcome)
{
	const uint8_t *prk = outcome->prk, *th = outcome->th;

	keys->serial = outcome->serial;
	keylabel_derive(keys->esp, prk, "esp", th);
	keys->esp_used = false;
	keylabel_derive(keys->parent[0], prk, "parent i", th);
	keylabel_derive(keys->parent[1], prk, "parent r", th);
}

/* Returns the id of the new session, or 0 if there are too many sessions. */
static uint32_t
begin_session(struct kx3 *kx3, const struct outcome *outcome, uint64_t now)
{
	struct session *session = sessions_add(kx3->sessions);

	if (session == NULL)
		return 0;
	session->addr = outcome->addr;
	session->peer = outcome->peer;
	memcpy(session->key, outcome->key, sizeof(session->key));
	session->outbound = outcome->outbound;
	session->authenticated = now;
	memcpy(session->th, outcome->th, sizeof(session->th));
	kx3_session_keys(&session->keys, outcome);
	return session->id;
}

enum kx3_result
kx3_run_end(struct kx3 *kx3, struct exchange *exchange,
    const struct imsg_kx3_finish *finish, uint64_t now, struct outcome *outcome,
    uint8_t out[KX3_CONFIRM_LEN])
{
	enum kx3_result result = KX3_DONE;

	memset(outcome, 0, sizeof(*outcome));
	outcome->addr = exchange->handle.addr;
	outcome->peer = exchange->peer;
	outcome->outbound = exchange->handle.outbound;
	outcome->aegis = exchange->aegis;
	memcpy(outcome->key, exchange->key, sizeof(outcome->key));
	/* An inbound exchange was charged when it began. */
	if (outcome->outbound)
		result = result_of(
		    handles_charge(&kx3->handles, &exchange->handle, now));
	if (result == KX3_DONE)
		result = outcome->outbound
		    ? finish_outbound(exchange, finish, outcome, out)
		    : finish_inbound(exchange, finish, outcome);
	handles_end(&kx3->handles, &exchange->handle, result == KX3_DONE, now);
	sodium_stackzero(KX3_STACK);
	return result;
}

void
kx3_finish(struct kx3 *kx3, const struct imsg_kx3_finish *finish, uint64_t now,
    struct imsg_kx3_finished *finished)
{
	struct exchange *exchange =
	    kx3_find_exchange(kx3, finish->handle, false, now);
	struct outcome outcome;

	memset(finished, 0, sizeof(*finished));
	finished->conn = finish->conn;
	finished->result = KX3_EXPIRED;
	if (exchange == NULL)
		return;
	finished->result =
	    kx3_run_end(kx3, exchange, finish, now, &outcome, finished->frame);
	if (finished->result == KX3_DONE) {
		finished->session = begin_session(kx3, &outcome, now);
		if (finished->session == 0)
			finished->result = KX3_BUSY;
	}
	if (finished->result == KX3_DONE) {
		finished->slot = outcome.slot;
		finished->serial = outcome.serial;
		finished->len = outcome.outbound ? KX3_CONFIRM_LEN : 0;
		make_keys(&finished->keys, &outcome);
	} else
		sodium_memzero(finished->frame, sizeof(finished->frame));
	sodium_memzero(&outcome, sizeof(outcome));
	sodium_stackzero(KX3_STACK);
}

/*
 * Looks for the slot of the peer's answer that has our password. If there is
 * one, completes *outcome, writes our confirmation to "out" and returns
 * KX3_DONE. Computes the tags of all slots even after one has matched, so that
 * timing does not reveal which slot matched.
 */
static enum kx3_result
finish_outbound(struct exchange *exchange, const struct imsg_kx3_finish *finish,
    struct outcome *outcome, uint8_t out[KX3_CONFIRM_LEN])
{
	uint8_t prk[HKDF_KEY_LEN], tag[KX3_TAG_LEN], *th = outcome->th;
	const struct answer *answer = (const struct answer *)finish->frame;
	struct confirmation *confirmation = (struct confirmation *)out;
	bool shares_valid = true, matched = false;
	uint8_t match = 0;

	if (answer->count < 1 || answer->count > KX3_SLOTS_MAX ||
	    finish->len != answer_len(answer))
		return KX3_MALFORMED;
	transcript_end(exchange->transcript, answer, th);
	for (uint8_t i = 0; i < answer->count; i++) {
		const struct slot *slot = &answer->slots[i];

		if (!make_prk(exchange, exchange->scalar, slot->share, answer,
			i, prk))
			shares_valid = false;
		make_tag(tag, prk, th, FROM_RESPONDER, i);
		if (sodium_memcmp(tag, slot->tag, sizeof(tag)) == 0 &&
		    !matched) {
			matched = true;
			match = i;
			memcpy(outcome->prk, prk, sizeof(prk));
		}
	}
	if (shares_valid && matched) {
		outcome->slot = match;
		outcome->serial = exchange->serial[0];
		confirmation->slot = match;
		make_tag(
		    confirmation->tag, outcome->prk, th, FROM_INITIATOR, match);
	}
	sodium_memzero(prk, sizeof(prk));
	sodium_memzero(tag, sizeof(tag));
	if (!shares_valid)
		return KX3_SHARE;
	return matched ? KX3_DONE : KX3_PASSWORD;
}

/* Checks the peer's confirmation and, if it is right, completes *outcome. */
static enum kx3_result
finish_inbound(struct exchange *exchange, const struct imsg_kx3_finish *finish,
    struct outcome *outcome)
{
	const struct confirmation *confirmation =
	    (const struct confirmation *)finish->frame;
	uint8_t tag[KX3_TAG_LEN], index = confirmation->slot;
	bool matches;

	if (finish->len != KX3_CONFIRM_LEN || index >= exchange->slots)
		return KX3_MALFORMED;
	make_tag(
	    tag, exchange->prk[index], exchange->th, FROM_INITIATOR, index);
	matches = sodium_memcmp(tag, confirmation->tag, sizeof(tag)) == 0;
	sodium_memzero(tag, sizeof(tag));
	if (!matches)
		return KX3_PASSWORD;
	outcome->slot = index;
	outcome->serial = exchange->serial[index];
	memcpy(outcome->prk, exchange->prk[index], sizeof(outcome->prk));
	memcpy(outcome->th, exchange->th, sizeof(outcome->th));
	return KX3_DONE;
}

void
kx3_cancel(struct kx3 *kx3, uint32_t id)
{
	handles_cancel(&kx3->handles, id);
}
