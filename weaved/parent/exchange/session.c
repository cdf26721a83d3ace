/*
 * The table of sessions, and the sealed messages between two parents. A session
 * has up to three sets of keys, each numbered by the re-authentication that
 * made it:
 *
 *     next       only if we dialled: from session_propose() until the verdict
 *     keys       in use; session_renew() replaces them
 *     previous   the receiving key that session_renew() replaced, until the
 *                first message arrives under the new one
 *
 * Under each key, messages have a rising counter, which prevents replays.
 */
#include <sodium.h>
#include <string.h>

#include "weaved/parent/exchange/session.h"

#define INDEX_MASK (SESSIONS_MAX - 1)
#define COUNT_LEN 4
#define COUNTER_LEN 8
#define BOX_OFFSET (COUNT_LEN + COUNTER_LEN)
#define NONCE_MARK 0x50

_Static_assert((SESSIONS_MAX & INDEX_MASK) == 0, "a power of two");
_Static_assert(SESSION_KEY_LEN == crypto_secretbox_KEYBYTES, "keys");
_Static_assert(SESSION_MESSAGE_LEN ==
	BOX_OFFSET + crypto_secretbox_MACBYTES + SESSION_BODY_LEN,
    "the drawing in session.h");

/* The encrypted part of a message. Numbers are big-endian. */
struct wire_body {
	uint8_t kind;
	uint8_t rotation[SESSION_ROTATION_LEN];
	uint8_t generation[8];
	uint8_t step;
	uint8_t len[2];
	uint8_t payload[SESSION_PAYLOAD_MAX];
};

struct nonce {
	uint8_t mark; /* NONCE_MARK */
	uint8_t direction; /* 0 if the sender has dialled, else 1 */
	uint8_t count[COUNT_LEN]; /* as in the message */
	uint8_t zeros[10];
	uint8_t counter[COUNTER_LEN]; /* as in the message */
};

_Static_assert(sizeof(struct wire_body) == SESSION_BODY_LEN, "no padding");
_Static_assert(sizeof(struct nonce) == crypto_secretbox_NONCEBYTES, "nonces");

/* All sessions, in locked memory. */
struct sessions {
	struct session all[SESSIONS_MAX];
};

struct sessions *
sessions_new(void)
{
	struct sessions *sessions = sodium_malloc(sizeof(*sessions));

	if (sessions != NULL)
		sodium_memzero(sessions, sizeof(*sessions));
	return sessions;
}

void
sessions_free(struct sessions *sessions)
{
	sodium_free(sessions);
}

void
sessions_clear(struct sessions *sessions)
{
	sodium_memzero(sessions, sizeof(*sessions));
}

/*
 * The low bits of an id are the index of its entry. The others are random, and
 * not all 0, so that no id is 0.
 */
struct session *
sessions_add(struct sessions *sessions)
{
	for (uint32_t i = 0; i < SESSIONS_MAX; i++) {
		struct session *session = &sessions->all[i];

		if (session->id != 0)
			continue;
		do
			session->id = (randombytes_random() & ~INDEX_MASK) | i;
		while (session->id == i);
		return session;
	}
	return NULL;
}

struct session *
sessions_find(struct sessions *sessions, uint32_t id)
{
	struct session *session = &sessions->all[id & INDEX_MASK];

	return id != 0 && session->id == id ? session : NULL;
}

struct session *
sessions_next(struct sessions *sessions, const struct session *session)
{
	size_t i = session == NULL ? 0 : (size_t)(session - sessions->all) + 1;

	for (; i < SESSIONS_MAX; i++)
		if (sessions->all[i].id != 0 && sessions->all[i].up)
			return &sessions->all[i];
	return NULL;
}

struct session *
sessions_of_peer(struct sessions *sessions, uint64_t peer)
{
	struct session *session = NULL;

	while ((session = sessions_next(sessions, session)) != NULL)
		if (session->peer == peer)
			return session;
	return NULL;
}

void
session_end(struct session *session)
{
	sodium_memzero(session, sizeof(*session));
}

static const uint8_t *
send_key(const struct session *session)
{
	return session->keys.parent[session->outbound ? 0 : 1];
}

static const uint8_t *
receive_key(const struct session *session)
{
	return session->keys.parent[session->outbound ? 1 : 0];
}

void
session_renew(struct session *session, const struct session_keys *keys,
    uint32_t count, uint64_t now)
{
	session->has_previous = true;
	session->previous_count = session->count;
	session->previous_expected = session->expected;
	memcpy(session->previous, receive_key(session), SESSION_KEY_LEN);
	session->keys = *keys;
	session->count = count;
	session->sent = session->expected = 0;
	session->authenticated = now;
}

void
session_propose(
    struct session *session, const struct session_keys *keys, uint32_t count)
{
	session->next = *keys;
	session->next_count = count;
}

void
session_verdict(
    struct session *session, uint32_t count, bool good, uint64_t now)
{
	if (session->next_count == 0 || session->next_count != count)
		return;
	if (good)
		session_renew(session, &session->next, count, now);
	sodium_memzero(&session->next, sizeof(session->next));
	session->next_count = 0;
}

static void
put_number(uint8_t *out, size_t len, uint64_t number)
{
	while (len > 0) {
		out[--len] = (uint8_t)number;
		number >>= 8;
	}
}

static uint64_t
get_number(const uint8_t *in, size_t len)
{
	uint64_t number = 0;

	for (size_t i = 0; i < len; i++)
		number = number << 8 | in[i];
	return number;
}

/* Makes the nonce from the two numbers at the start of the message. */
static void
make_nonce(uint8_t out[crypto_secretbox_NONCEBYTES], bool sender_dialled,
    const uint8_t *message)
{
	struct nonce nonce = {
	    .mark = NONCE_MARK, .direction = sender_dialled ? 0 : 1};

	memcpy(nonce.count, message, COUNT_LEN);
	memcpy(nonce.counter, message + COUNT_LEN, COUNTER_LEN);
	memcpy(out, &nonce, sizeof(nonce));
}

static void
encode(const struct session_body *body, uint8_t out[SESSION_BODY_LEN])
{
	struct wire_body *wire = (struct wire_body *)out;

	memset(wire, 0, sizeof(*wire));
	wire->kind = body->kind;
	memcpy(wire->rotation, body->rotation, sizeof(wire->rotation));
	put_number(
	    wire->generation, sizeof(wire->generation), body->generation);
	wire->step = body->step;
	put_number(wire->len, sizeof(wire->len), body->len);
	memcpy(wire->payload, body->payload, body->len);
}

/*
 * Bytes after the payload must be zero, so that each body has only one
 * encoding.
 */
static bool
decode(const uint8_t in[SESSION_BODY_LEN], struct session_body *body)
{
	const struct wire_body *wire = (const struct wire_body *)in;

	body->kind = wire->kind;
	memcpy(body->rotation, wire->rotation, sizeof(wire->rotation));
	body->generation =
	    get_number(wire->generation, sizeof(wire->generation));
	body->step = wire->step;
	body->len = (uint16_t)get_number(wire->len, sizeof(wire->len));
	if (body->len > SESSION_PAYLOAD_MAX)
		return false;
	memcpy(body->payload, wire->payload, SESSION_PAYLOAD_MAX);
	return sodium_is_zero(
	    wire->payload + body->len, SESSION_PAYLOAD_MAX - body->len);
}

bool
session_seal(struct session *session, const struct session_body *body,
    uint8_t message[SESSION_MESSAGE_LEN])
{
	uint8_t nonce[crypto_secretbox_NONCEBYTES], text[SESSION_BODY_LEN];

	if (session->sent == UINT64_MAX || body->len > SESSION_PAYLOAD_MAX)
		return false;
	put_number(message, COUNT_LEN, session->count);
	put_number(message + COUNT_LEN, COUNTER_LEN, session->sent++);
	make_nonce(nonce, session->outbound, message);
	encode(body, text);
	crypto_secretbox_easy(
	    message + BOX_OFFSET, text, sizeof(text), nonce, send_key(session));
	sodium_memzero(text, sizeof(text));
	return true;
}

static void
advance_rate_window(struct session *session, uint64_t now)
{
	if (now - session->window_start < 1000)
		return;
	session->window_start = now;
	session->rx_count = session->reauths = 0;
}

bool
session_take_rx_token(struct session *session, uint64_t now)
{
	advance_rate_window(session, now);
	if (session->rx_count == SESSION_RATE)
		return false;
	session->rx_count++;
	return true;
}

bool
session_take_reauth_token(struct session *session, uint64_t now)
{
	advance_rate_window(session, now);
	if (session->reauths == SESSION_REAUTHS)
		return false;
	session->reauths++;
	return true;
}

/*
 * Returns the key of the re-authentication whose number is "count", or NULL if
 * we do not have that key. Points *expected to the lowest counter that we
 * accept with the key.
 */
static const uint8_t *
key_for(struct session *session, uint32_t count, uint64_t **expected)
{
	if (count == session->count) {
		*expected = &session->expected;
		return receive_key(session);
	}
	*expected = &session->previous_expected;
	return session->has_previous && count == session->previous_count
	    ? session->previous
	    : NULL;
}

bool
session_open(struct session *session, const uint8_t *message, size_t len,
    struct session_body *body)
{
	uint8_t nonce[crypto_secretbox_NONCEBYTES], text[SESSION_BODY_LEN];
	uint64_t counter, *expected;
	const uint8_t *key;
	bool ok;

	memset(body, 0, sizeof(*body));
	if (len != SESSION_MESSAGE_LEN)
		return false;
	key = key_for(
	    session, (uint32_t)get_number(message, COUNT_LEN), &expected);
	counter = get_number(message + COUNT_LEN, COUNTER_LEN);
	if (key == NULL || counter < *expected || counter == UINT64_MAX)
		return false;
	make_nonce(nonce, !session->outbound, message);
	ok = crypto_secretbox_open_easy(text, message + BOX_OFFSET,
		 sizeof(text) + crypto_secretbox_MACBYTES, nonce, key) == 0;
	if (ok) {
		*expected = counter + 1;
		/*
		 * The previous key is no longer needed: messages arrive in
		 * order, and this one used a newer key.
		 */
		if (key != session->previous) {
			session->has_previous = false;
			sodium_memzero(
			    session->previous, sizeof(session->previous));
		}
		ok = decode(text, body);
	}
	sodium_memzero(text, sizeof(text));
	if (!ok)
		sodium_memzero(body, sizeof(*body));
	return ok;
}
