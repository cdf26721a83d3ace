/*
 * The parent's sessions: messages between parents, and reauthentication, which
 * replaces the session's keys. The tests play both ends.
 */
#include <sodium.h>
#include <string.h>

#include "regress/lib/test.h"
#include "weaved/ipc/hello.h"
#include "weaved/parent/exchange/handles.h"
#include "weaved/parent/exchange/kx3.h"
#include "weaved/parent/exchange/session.h"

#define NAME_A UINT64_C(0x0a0000000001)
#define NAME_B UINT64_C(0x0a0000000002)
#define ADDR_A 0x0a000001u
#define ADDR_B 0x0a000002u

static const uint8_t prs[3][KX3_PRS_LEN] = {{1}, {2}, {3}};
static struct kx3 *a, *b;
static struct session *at_a, *at_b;
static uint64_t now = 1000000;

/* The messages of both ends in one re-authentication. */
struct reauth {
	struct imsg_reauth_started started[2];
	struct imsg_reauth_finished finished[2];
};

static void handshake(void);
static void setup(void);
static void teardown(void);
static void reauth_shares(struct reauth *);
static void reauth_tags(struct reauth *);
static void verdict(const struct reauth *);
static struct session_body a_body(uint8_t);
static bool delivers(struct session *, struct session *, uint8_t);

static void
handshake(void)
{
	struct imsg_kx3_start start[2] = {
	    {.addr = IPADDR4(ADDR_B), .outbound = 1},
	    {.addr = IPADDR4(ADDR_A)}};
	struct imsg_kx3_started started[2];
	struct imsg_kx3_finished finished[2];
	struct imsg_kx3_finish finish[2] = {0};
	uint8_t nonce[HELLO_NONCE_LEN] = {9};

	for (size_t i = 0; i < 2; i++) {
		memcpy(start[i].header[0], "weave\3\3", KX3_HEADER_LEN);
		memcpy(start[i].header[1], "weave\3\3", KX3_HEADER_LEN);
		hello_put(start[i].hello[0], HELLO_INITIATOR, NAME_A, nonce);
		hello_put(start[i].hello[1], HELLO_RESPONDER, NAME_B, nonce);
		start[i].hello_len[0] = start[i].hello_len[1] = HELLO_LEN;
	}
	kx3_start(a, &start[0], true, now, &started[0]);
	ATF_REQUIRE_EQ(KX3_DONE, started[0].result);
	memcpy(start[1].share, started[0].frame, KX3_SHARE_LEN);
	kx3_start(b, &start[1], true, now, &started[1]);
	ATF_REQUIRE_EQ(KX3_DONE, started[1].result);
	finish[0].handle = started[0].handle;
	finish[0].len = started[1].len;
	memcpy(finish[0].frame, started[1].frame, started[1].len);
	kx3_finish(a, &finish[0], now, &finished[0]);
	ATF_REQUIRE_EQ(KX3_DONE, finished[0].result);
	finish[1].handle = started[1].handle;
	finish[1].len = finished[0].len;
	memcpy(finish[1].frame, finished[0].frame, finished[0].len);
	kx3_finish(b, &finish[1], now, &finished[1]);
	ATF_REQUIRE_EQ(KX3_DONE, finished[1].result);
	at_a = sessions_find(kx3_sessions(a), finished[0].session);
	at_b = sessions_find(kx3_sessions(b), finished[1].session);
	ATF_REQUIRE(at_a != NULL && at_b != NULL);
}

static void
setup(void)
{
	ATF_REQUIRE(sodium_init() != -1);
	a = kx3_new(NAME_A, "weave");
	b = kx3_new(NAME_B, "weave");
	ATF_REQUIRE(a != NULL && b != NULL);
	kx3_set_slots(a, prs[0], NULL);
	kx3_set_slots(b, prs[0], prs[1]);
	handshake();
}

static void
teardown(void)
{
	kx3_free(a);
	kx3_free(b);
}

static void
reauth_shares(struct reauth *run)
{
	struct imsg_reauth_start start = {.conn = 7, .session = at_a->id};

	memset(run, 0, sizeof(*run));
	kx3_reauth_start(a, &start, now, &run->started[0]);
	ATF_REQUIRE_EQ(KX3_DONE, run->started[0].result);
	ATF_REQUIRE_EQ(KX3_SHARE_LEN, run->started[0].len);
	start.session = at_b->id;
	start.count = run->started[0].count;
	memcpy(start.share, run->started[0].frame, KX3_SHARE_LEN);
	kx3_reauth_start(b, &start, now, &run->started[1]);
}

static void
reauth_tags(struct reauth *run)
{
	struct imsg_kx3_finish finish = {
	    .handle = run->started[0].handle, .len = run->started[1].len};

	memcpy(finish.frame, run->started[1].frame, sizeof(finish.frame));
	kx3_reauth_finish(a, &finish, now, &run->finished[0]);
	if (run->finished[0].result != KX3_DONE)
		return;
	memset(finish.frame, 0, sizeof(finish.frame));
	finish.handle = run->started[1].handle;
	finish.len = run->finished[0].len;
	memcpy(finish.frame, run->finished[0].frame, KX3_CONFIRM_LEN);
	kx3_reauth_finish(b, &finish, now, &run->finished[1]);
}

static void
verdict(const struct reauth *run)
{
	struct imsg_reauth_verdict message = {
	    at_a->id, run->started[0].count, run->finished[1].result};

	kx3_reauth_verdict(a, &message, now);
}

static struct session_body
a_body(uint8_t kind)
{
	struct session_body body = {.kind = kind,
	    .generation = UINT64_C(0x0102030405060708),
	    .step = 3,
	    .len = 5};

	memset(body.rotation, 0x77, sizeof(body.rotation));
	memcpy(body.payload, "s3cr3", 5);
	return body;
}

static bool
delivers(struct session *from, struct session *to, uint8_t kind)
{
	uint8_t message[SESSION_MESSAGE_LEN];
	struct session_body sent = a_body(kind), got;

	ATF_REQUIRE(session_seal(from, &sent, message));
	if (!session_open(to, message, sizeof(message), &got)) {
		ATF_CHECK(sodium_is_zero((const uint8_t *)&got, sizeof(got)));
		return false;
	}
	ATF_CHECK_EQ(kind, got.kind);
	ATF_CHECK(memcmp(&sent, &got, sizeof(sent)) == 0);
	return true;
}

TEST(handshake_creates_matching_sessions)
{
	setup();
	ATF_CHECK_EQ(NAME_B, at_a->peer);
	ATF_CHECK_EQ(NAME_A, at_b->peer);
	ATF_CHECK_EQ(ADDR_B, ipaddr_ipv4(at_a->addr));
	ATF_CHECK(at_a->outbound && !at_b->outbound);
	ATF_CHECK_EQ(now, at_a->authenticated);
	ATF_CHECK(memcmp(&at_a->keys, &at_b->keys, sizeof(at_a->keys)) == 0);
	ATF_CHECK(memcmp(at_a->keys.esp, at_a->keys.parent[0], 32) != 0);
	/*
	 * A peer belongs to the mesh only when the engine reports that the
	 * session is up.
	 */
	ATF_CHECK(sessions_of_peer(kx3_sessions(a), NAME_B) == NULL);
	at_a->up = true;
	ATF_CHECK(sessions_of_peer(kx3_sessions(a), NAME_B) == at_a);
	ATF_CHECK(sessions_next(kx3_sessions(a), NULL) == at_a);
	ATF_CHECK(sessions_next(kx3_sessions(a), at_a) == NULL);
	session_end(at_a);
	ATF_CHECK(sodium_is_zero((const uint8_t *)at_a, sizeof(*at_a)));
	ATF_CHECK(sessions_next(kx3_sessions(a), NULL) == NULL);
	teardown();
}

TEST(table_is_bounded)
{
	struct sessions *sessions;
	struct session *session;
	uint32_t first = 0, last = 0;

	ATF_REQUIRE(sodium_init() != -1);
	ATF_REQUIRE((sessions = sessions_new()) != NULL);
	ATF_CHECK(sessions_find(sessions, 0) == NULL);
	for (int i = 0; i < SESSIONS_MAX; i++) {
		ATF_REQUIRE((session = sessions_add(sessions)) != NULL);
		ATF_REQUIRE(sessions_find(sessions, session->id) == session);
		first = i == 0 ? session->id : first;
		last = session->id;
	}
	ATF_CHECK(sessions_add(sessions) == NULL);
	session_end(sessions_find(sessions, last));
	ATF_CHECK(sessions_find(sessions, last) == NULL);
	ATF_CHECK(sessions_add(sessions) != NULL);
	sessions_clear(sessions);
	ATF_CHECK(sessions_find(sessions, first) == NULL);
	sessions_free(sessions);
	sessions_free(NULL);
}

/*
 * If there are too many sessions, the key exchange fails and leaves no data
 * behind.
 */
TEST(full_table_fails_exchange_cleanly)
{
	struct imsg_kx3_finished finished;
	struct imsg_kx3_finish finish = {0};
	struct imsg_kx3_started started[2];
	struct imsg_kx3_start start[2] = {
	    {.addr = IPADDR4(ADDR_B), .outbound = 1},
	    {.addr = IPADDR4(ADDR_A)}};
	uint8_t nonce[HELLO_NONCE_LEN] = {9};

	setup();
	while (sessions_add(kx3_sessions(a)) != NULL)
		;
	for (size_t i = 0; i < 2; i++) {
		hello_put(start[i].hello[0], HELLO_INITIATOR, NAME_A, nonce);
		hello_put(start[i].hello[1], HELLO_RESPONDER, NAME_B, nonce);
		start[i].hello_len[0] = start[i].hello_len[1] = HELLO_LEN;
	}
	kx3_start(a, &start[0], true, now, &started[0]);
	memcpy(start[1].share, started[0].frame, KX3_SHARE_LEN);
	kx3_start(b, &start[1], true, now, &started[1]);
	finish.handle = started[0].handle;
	finish.len = started[1].len;
	memcpy(finish.frame, started[1].frame, sizeof(finish.frame));
	kx3_finish(a, &finish, now, &finished);
	ATF_CHECK_EQ(KX3_BUSY, finished.result);
	ATF_CHECK_EQ(0, finished.session);
	ATF_CHECK(sodium_is_zero(
	    (const uint8_t *)&finished.keys, sizeof(finished.keys)));
	ATF_CHECK(sodium_is_zero(finished.frame, sizeof(finished.frame)));
	teardown();
}

TEST(message_is_accepted_once_and_in_order)
{
	uint8_t first[SESSION_MESSAGE_LEN], second[SESSION_MESSAGE_LEN];
	struct session_body body = a_body(1), got;

	setup();
	ATF_CHECK(delivers(at_a, at_b, 1));
	ATF_CHECK(delivers(at_b, at_a, 2));
	ATF_CHECK(delivers(at_a, at_b, 3));
	/*
	 * Each message is accepted once and in order. Gaps are allowed. The
	 * sender does not accept its own message.
	 */
	ATF_REQUIRE(session_seal(at_a, &body, first));
	ATF_REQUIRE(session_seal(at_a, &body, second));
	ATF_CHECK(!session_open(at_a, first, sizeof(first), &got));
	ATF_CHECK(session_open(at_b, second, sizeof(second), &got));
	ATF_CHECK(!session_open(at_b, second, sizeof(second), &got));
	ATF_CHECK(!session_open(at_b, first, sizeof(first), &got));
	/* Messages with a changed byte or a wrong length are refused. */
	for (size_t i = 0; i < sizeof(first); i++) {
		ATF_REQUIRE(session_seal(at_a, &body, first));
		first[i] ^= 1;
		ATF_CHECK(!session_open(at_b, first, sizeof(first), &got));
		ATF_CHECK(sodium_is_zero((const uint8_t *)&got, sizeof(got)));
	}
	ATF_REQUIRE(session_seal(at_a, &body, first));
	ATF_CHECK(!session_open(at_b, first, sizeof(first) - 1, &got));
	ATF_CHECK(!session_open(at_b, first, 0, &got));
	/* A password that is too long is not sent. */
	body.len = SESSION_PAYLOAD_MAX + 1;
	ATF_CHECK(!session_seal(at_a, &body, first));
	body.len = SESSION_PAYLOAD_MAX;
	memset(body.payload, 0xff, sizeof(body.payload));
	ATF_CHECK(session_seal(at_a, &body, first));
	ATF_CHECK(session_open(at_b, first, sizeof(first), &got));
	ATF_CHECK(memcmp(&body, &got, sizeof(got)) == 0);
	teardown();
}

/*
 * Builds a message by hand from the specification, then two with a wrong length
 * field.
 */
TEST(message_format_follows_specification)
{
	uint8_t text[SESSION_BODY_LEN] = {9}, nonce[24] = {0x50, 0};
	uint8_t message[SESSION_MESSAGE_LEN] = {0};
	struct session_body got;

	setup();
	memset(text + 1, 0x11, 16);
	text[24] = 4; /* generation */
	text[25] = 2; /* step */
	text[27] = 1; /* length */
	text[28] = 'x';
	nonce[23] = message[11] = 7;
	crypto_secretbox_easy(
	    message + 12, text, sizeof(text), nonce, at_b->keys.parent[0]);
	ATF_REQUIRE(session_open(at_b, message, sizeof(message), &got));
	ATF_CHECK_EQ(9, got.kind);
	ATF_CHECK_EQ(0x11, got.rotation[15]);
	ATF_CHECK_EQ(4, got.generation);
	ATF_CHECK_EQ(2, got.step);
	ATF_CHECK_EQ(1, got.len);
	ATF_CHECK_EQ('x', got.payload[0]);
	/*
	 * A message is refused if a byte follows the password, or if its length
	 * field is too large.
	 */
	for (int what = 0; what < 2; what++) {
		nonce[23] = message[11] = (uint8_t)(8 + what);
		if (what == 0)
			text[29] = 'y';
		else
			text[26] = 2;
		crypto_secretbox_easy(message + 12, text, sizeof(text), nonce,
		    at_b->keys.parent[0]);
		ATF_CHECK(!session_open(at_b, message, sizeof(message), &got));
	}
	teardown();
}

TEST(reauthentication_renews_keys)
{
	struct session_keys before;
	struct reauth run, again;

	setup();
	before = at_a->keys;
	now += 3600000;
	reauth_shares(&run);
	ATF_REQUIRE_EQ(KX3_DONE, run.started[1].result);
	ATF_CHECK_EQ(1, run.started[0].count);
	ATF_CHECK_EQ(7, run.started[1].conn);
	reauth_tags(&run);
	ATF_CHECK_EQ(KX3_DONE, run.finished[0].result);
	ATF_CHECK_EQ(KX3_DONE, run.finished[1].result);
	ATF_CHECK(memcmp(run.finished[0].key, run.finished[1].key, 32) == 0);
	ATF_CHECK(!sodium_is_zero(run.finished[0].key, 32));
	/*
	 * Node b already uses the new keys. Node a keeps the old ones until it
	 * hears that b has accepted the re-authentication.
	 */
	ATF_CHECK(memcmp(&before, &at_a->keys, sizeof(before)) == 0);
	ATF_CHECK(memcmp(&before, &at_b->keys, sizeof(before)) != 0);
	ATF_CHECK_EQ(1, at_b->count);
	ATF_CHECK_EQ(now, at_b->authenticated);
	ATF_CHECK(at_a->authenticated < now);
	verdict(&run);
	ATF_CHECK(memcmp(&at_a->keys, &at_b->keys, sizeof(before)) == 0);
	ATF_CHECK(sodium_is_zero((const uint8_t *)&at_a->next, sizeof(before)));
	ATF_CHECK_EQ(now, at_a->authenticated);
	/* A repeated verdict has no effect. */
	before = at_a->keys;
	verdict(&run);
	ATF_CHECK_EQ(0, at_a->next_count);
	ATF_CHECK(memcmp(&before, &at_a->keys, sizeof(before)) == 0);
	/* The next reauthentication gives different keys. */
	reauth_shares(&again);
	ATF_CHECK_EQ(2, again.started[0].count);
	reauth_tags(&again);
	verdict(&again);
	ATF_CHECK(memcmp(run.finished[0].key, again.finished[0].key, 32) != 0);
	ATF_CHECK(memcmp(&before, &at_a->keys, sizeof(before)) != 0);
	ATF_CHECK(memcmp(&at_a->keys, &at_b->keys, sizeof(before)) == 0);
	ATF_CHECK_EQ(0, kx3_handle_count(a) + kx3_handle_count(b));
	teardown();
}

/* A single peer cannot use up the limit that all peers share. */
TEST(one_peer_cannot_use_shared_limit)
{
	struct imsg_reauth_start start = {0};
	struct imsg_reauth_started started;
	unsigned begun = 0;
	struct reauth run;

	setup();
	start.session = at_b->id;
	for (uint32_t i = 1; i <= 1000; i++) {
		start.count = i;
		kx3_reauth_start(b, &start, now, &started);
		begun += started.result != KX3_BUSY;
	}
	ATF_CHECK_MSG(begun > 0 && begun < 10, "%u begun", begun);
	now += 3600000;
	reauth_shares(&run);
	ATF_CHECK_EQ(KX3_DONE, run.started[0].result);
	teardown();
}

/*
 * While a reauthentication replaces the keys, messages that were encrypted with
 * the old keys are still accepted.
 */
TEST(old_keys_work_until_reauthentication_ends)
{
	uint8_t late[SESSION_MESSAGE_LEN], old[SESSION_MESSAGE_LEN];
	struct session_body body = a_body(8), got;
	struct reauth run;

	setup();
	ATF_CHECK(delivers(at_a, at_b, 1));
	reauth_shares(&run);
	ATF_CHECK(delivers(at_a, at_b, 2));
	ATF_CHECK(delivers(at_b, at_a, 3));
	ATF_REQUIRE(session_seal(at_b, &body, late));
	reauth_tags(&run);
	ATF_CHECK(session_open(at_a, late, sizeof(late), &got));
	ATF_REQUIRE(session_seal(at_a, &body, old));
	ATF_CHECK(delivers(at_a, at_b, 4));
	/*
	 * Node b already uses the new keys, but node a changes to them only in
	 * verdict(). Until then, it cannot decrypt the messages of node b.
	 */
	ATF_CHECK(!delivers(at_b, at_a, 5));
	verdict(&run);
	ATF_CHECK(delivers(at_b, at_a, 6));
	ATF_CHECK(delivers(at_a, at_b, 7));
	/*
	 * After the verdict on the reauthentication, nothing encrypted with the
	 * old keys is accepted.
	 */
	ATF_CHECK(!session_open(at_b, old, sizeof(old), &got));
	ATF_CHECK(sodium_is_zero(at_b->previous, sizeof(at_b->previous)));
	teardown();
}

/*
 * First, node a uses a new password that node b has as its second one, so the
 * reauthentication succeeds. Then node a uses a password that node b does not
 * know: the reauthentication fails, and the old keys stay.
 */
TEST(reauthentication_needs_common_password)
{
	struct session_keys before;
	struct reauth run;

	setup();
	kx3_set_slots(a, prs[1], prs[0]);
	reauth_shares(&run);
	reauth_tags(&run);
	verdict(&run);
	ATF_CHECK_EQ(KX3_DONE, run.finished[1].result);
	ATF_CHECK_EQ(1, run.finished[1].slot);
	ATF_CHECK_EQ(1, run.finished[0].slot);
	before = at_a->keys;
	kx3_set_slots(a, prs[2], NULL);
	reauth_shares(&run);
	reauth_tags(&run);
	ATF_CHECK_EQ(KX3_PASSWORD, run.finished[0].result);
	ATF_CHECK(sodium_is_zero(run.finished[0].key, 32));
	ATF_CHECK_EQ(0, run.finished[0].len);
	ATF_CHECK(memcmp(&before, &at_a->keys, sizeof(before)) == 0);
	ATF_CHECK(memcmp(&before, &at_b->keys, sizeof(before)) == 0);
	ATF_CHECK(delivers(at_a, at_b, 1));
	teardown();
}

/* A negative verdict, or one for another reauthentication, changes nothing. */
TEST(bad_verdicts_change_nothing)
{
	struct imsg_reauth_verdict message;
	struct session_keys before;
	struct reauth run;

	setup();
	before = at_a->keys;
	reauth_shares(&run);
	reauth_tags(&run);
	message.session = at_a->id;
	message.count = 2;
	message.result = KX3_DONE;
	kx3_reauth_verdict(a, &message, now);
	message.session++;
	message.count = 1;
	kx3_reauth_verdict(a, &message, now);
	ATF_CHECK(memcmp(&before, &at_a->keys, sizeof(before)) == 0);
	message.session--;
	message.result = KX3_PASSWORD;
	kx3_reauth_verdict(a, &message, now);
	message.result = KX3_DONE;
	kx3_reauth_verdict(a, &message, now);
	ATF_CHECK(memcmp(&before, &at_a->keys, sizeof(before)) == 0);
	ATF_CHECK(sodium_is_zero((const uint8_t *)&at_a->next, sizeof(before)));
	teardown();
}

TEST(invalid_reauthentication_is_refused)
{
	struct imsg_reauth_start start = {.session = 1};
	struct imsg_reauth_finished finished;
	struct imsg_reauth_started started;
	struct imsg_kx3_finish finish = {0};
	struct imsg_kx3_finished other;
	struct reauth run;

	setup();
	/*
	 * A re-authentication is refused if its session is unknown, or if its
	 * own number is not higher than that of the last re-authentication.
	 */
	kx3_reauth_start(b, &start, now, &started);
	ATF_CHECK_EQ(KX3_MALFORMED, started.result);
	reauth_shares(&run);
	reauth_tags(&run);
	verdict(&run);
	start.session = at_b->id;
	for (start.count = 0; start.count < 2; start.count++) {
		kx3_reauth_start(b, &start, now, &started);
		ATF_CHECK_EQ(KX3_MALFORMED, started.result);
		ATF_CHECK_EQ(0, started.handle);
	}
	/* A handle has one purpose, works only once, and expires after 5 s. */
	reauth_shares(&run);
	finish.handle = run.started[0].handle;
	finish.len = run.started[1].len;
	memcpy(finish.frame, run.started[1].frame, sizeof(finish.frame));
	kx3_finish(a, &finish, now, &other);
	ATF_CHECK_EQ(KX3_EXPIRED, other.result);
	kx3_reauth_finish(a, &finish, now, &finished);
	ATF_CHECK_EQ(KX3_DONE, finished.result);
	kx3_reauth_finish(a, &finish, now, &finished);
	ATF_CHECK_EQ(KX3_EXPIRED, finished.result);
	kx3_cancel(b, run.started[1].handle);
	reauth_shares(&run);
	now += HANDLE_MS + 1;
	reauth_tags(&run);
	ATF_CHECK_EQ(KX3_EXPIRED, run.finished[0].result);
	/* The session ends before its reauthentication is complete. */
	reauth_shares(&run);
	session_end(at_a);
	reauth_tags(&run);
	ATF_CHECK_EQ(KX3_EXPIRED, run.finished[0].result);
	ATF_CHECK(sodium_is_zero(run.finished[0].key, 32));
	/*
	 * An invalid share is refused. Setting the passwords again clears the
	 * earlier failures, which could also cause a refusal.
	 */
	kx3_set_slots(b, prs[0], NULL);
	start.count = 99;
	kx3_reauth_start(b, &start, now, &started);
	ATF_CHECK_EQ(KX3_SHARE, started.result);
	ATF_CHECK_EQ(0, started.len);
	teardown();
}

/*
 * A reauthentication fails if the sessions of the two sides come from different
 * handshakes, or if one side's session names a wrong peer.
 */
TEST(reauthentication_is_bound_to_session)
{
	struct reauth run;

	for (int what = 0; what < 3; what++) {
		setup();
		if (what == 0)
			at_b->th[63] ^= 1;
		if (what == 1)
			at_b->peer++;
		if (what == 2)
			at_a->last_attempt = 4;
		reauth_shares(&run);
		ATF_REQUIRE_EQ(KX3_DONE, run.started[1].result);
		if (what == 2) /* reauthentication numbers may have gaps */
			ATF_CHECK_EQ(5, run.started[1].count);
		reauth_tags(&run);
		ATF_CHECK_EQ(what == 2 ? KX3_DONE : KX3_PASSWORD,
		    (int)run.finished[0].result);
		teardown();
	}
}

/*
 * Wrong guesses of the password are limited during a session, too, not only in
 * a handshake.
 */
TEST(wrong_guesses_in_session_are_limited)
{
	struct imsg_reauth_start start = {.count = 1};
	struct imsg_reauth_started started;
	uint32_t last = KX3_DONE;

	setup();
	start.session = at_b->id;
	crypto_core_ristretto255_random(start.share);
	for (int i = 0; i < 5; i++, start.count++, now += 1000) {
		kx3_reauth_start(b, &start, now, &started);
		kx3_cancel(b, started.handle);
		last = started.result;
	}
	ATF_CHECK_EQ(KX3_FAILURES, last);
	teardown();
}
