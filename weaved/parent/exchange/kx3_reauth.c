/*
 * Re-authenticates a live session of version 3, which gives it new keys. The
 * frames are those of a handshake (kx3.c), and each side keeps its role:
 *
 *     step                   we dialled                the peer dialled
 *     kx3_reauth_start()     chooses the number,       checks the number,
 *                            makes our share           makes our answer
 *     kx3_reauth_finish()    checks the answer, and    checks the confirmation,
 *                            stores the new keys       and uses the new keys
 *     kx3_reauth_verdict()   uses them if the peer     not needed
 *                            reports success
 */
#include <string.h>

#include "weaved/ipc/keylabel.h"
#include "weaved/parent/exchange/kx3_internal.h"

#define COUNT_LEN 4

static void
count_put(uint32_t count, uint8_t out[COUNT_LEN])
{
	for (size_t i = COUNT_LEN; i > 0; i--, count >>= 8)
		out[i - 1] = (uint8_t)count;
}

/*
 * Begins a hash with the label, the session's transcript hash (th) and "count",
 * the number of the re-authentication.
 */
static void
hash_begin(crypto_hash_sha512_state *state, const char *label,
    const struct session *session, uint32_t count)
{
	uint8_t number[COUNT_LEN];

	count_put(count, number);
	crypto_hash_sha512_init(state);
	crypto_hash_sha512_update(state, (const uint8_t *)label, strlen(label));
	crypto_hash_sha512_update(state, session->th, sizeof(session->th));
	crypto_hash_sha512_update(state, number, sizeof(number));
}

/* Fills in *run for a re-authentication with the primary password. */
static void
reauth_fill_run(struct kx3 *kx3, const struct session *session, uint32_t count,
    const uint8_t *share, struct run *run)
{
	uint8_t hash[crypto_hash_sha512_BYTES];
	crypto_hash_sha512_state state;

	memset(run, 0, sizeof(*run));
	run->remote.addr = session->addr;
	run->remote.outbound = session->outbound;
	run->remote.known = true;
	run->peer = session->peer;
	memcpy(run->key, session->key, sizeof(run->key));
	run->session = session->id;
	run->count = count;
	run->share = share;
	hash_begin(&state, KEYLABEL "reauth", session, count);
	crypto_hash_sha512_final(&state, hash);
	memcpy(run->sid, hash, sizeof(run->sid));
	kx3_run_channel(kx3, run);
	hash_begin(&run->transcript, KEYLABEL "th'", session, count);
}

/*
 * The re-authentications of a session are numbered. Each number is used only
 * once, even if the exchange fails, because CPace's session identifier is made
 * from it and must be unique.
 */
void
kx3_reauth_start(struct kx3 *kx3, const struct imsg_reauth_start *start,
    uint64_t now, struct imsg_reauth_started *started)
{
	struct session *session = sessions_find(kx3->sessions, start->session);
	struct opening opening = {0};
	uint32_t count = start->count;
	struct run run;

	memset(started, 0, sizeof(*started));
	started->conn = start->conn;
	started->result = KX3_MALFORMED;
	if (session == NULL || session->last_attempt == UINT32_MAX)
		return;
	if (session->outbound)
		count = session->last_attempt + 1;
	else if (count <= session->last_attempt)
		return;
	if (!session_take_reauth_token(session, now)) {
		started->result = KX3_BUSY;
		return;
	}
	session->last_attempt = started->count = count;
	reauth_fill_run(kx3, session, count, start->share, &run);
	/* Use the secondary password only if we still have one. */
	run.slot = start->secondary != 0 && kx3->secrets->has[1] ? 1 : 0;
	started->result = kx3_run_begin(kx3, &run, now, &opening);
	started->handle = opening.handle;
	started->len = opening.len;
	memcpy(started->frame, opening.frame, sizeof(started->frame));
}

const struct session *
kx3_reauth_finish(struct kx3 *kx3, const struct imsg_kx3_finish *finish,
    uint64_t now, struct imsg_reauth_finished *finished)
{
	struct exchange *exchange =
	    kx3_find_exchange(kx3, finish->handle, true, now);
	struct session *session;
	struct session_keys keys;
	struct outcome outcome;
	uint32_t count;

	memset(finished, 0, sizeof(*finished));
	finished->conn = finish->conn;
	finished->result = KX3_EXPIRED;
	if (exchange == NULL)
		return NULL;
	count = exchange->count;
	session = sessions_find(kx3->sessions, exchange->session);
	finished->result =
	    kx3_run_end(kx3, exchange, finish, now, &outcome, finished->frame);
	if (session == NULL && finished->result == KX3_DONE)
		finished->result = KX3_EXPIRED;
	if (finished->result != KX3_DONE) {
		sodium_memzero(finished->frame, sizeof(finished->frame));
		sodium_memzero(&outcome, sizeof(outcome));
		sodium_stackzero(KX3_STACK);
		return NULL;
	}
	finished->slot = outcome.slot;
	finished->serial = outcome.serial;
	finished->len = outcome.outbound ? KX3_CONFIRM_LEN : 0;
	keylabel_derive(finished->key, outcome.prk, "reauth", outcome.th);
	kx3_session_keys(&keys, &outcome);
	if (outcome.outbound)
		session_propose(session, &keys, count);
	else
		session_renew(session, &keys, count, now);
	sodium_memzero(&keys, sizeof(keys));
	sodium_memzero(&outcome, sizeof(outcome));
	sodium_stackzero(KX3_STACK);
	return session->outbound ? NULL : session;
}

const struct session *
kx3_reauth_verdict(
    struct kx3 *kx3, const struct imsg_reauth_verdict *verdict, uint64_t now)
{
	struct session *session =
	    sessions_find(kx3->sessions, verdict->session);

	if (session == NULL)
		return NULL;
	session_verdict(
	    session, verdict->count, verdict->result == KX3_DONE, now);
	return verdict->count == session->count ? session : NULL;
}
