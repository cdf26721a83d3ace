#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "regress/lib/test.h"
#include "regress/lib/vectors/vectors.h"
#include "weaved/parent/exchange/kx2.h"
#include "weaved/parent/exchange/penalty.h"
#include "weaved/weaved.h"

static struct password *
password_from(const char *text)
{
	struct password *password;

	ATF_REQUIRE(sodium_init() >= 0);
	ATF_REQUIRE((password = password_new()) != NULL);
	password->len = strlen(text);
	memcpy(password->bytes, text, password->len);
	return password;
}

/* serial of the password that was used: FIRST or SECOND */
static uint32_t used;

#define FIRST 17
#define SECOND 18

static void
keys_set_both(struct kx2 *keys, const char *first, const char *second)
{
	struct password *a = password_from(first);
	struct password *b = second == NULL ? NULL : password_from(second);
	const struct password_slot slots[PASSWORD_SLOTS] = {
	    {a, FIRST}, {b, b == NULL ? 0 : SECOND}};

	ATF_REQUIRE(kx2_set_passwords(keys, slots));
	password_free(a);
	password_free(b);
}

/* Starts a key exchange with a peer that we dialled. */
static enum cause
dial(struct kx2 *keys, uint64_t now, uint32_t *handle, uint8_t key[KX2_LEN])
{
	const struct kx_remote remote = {
	    .addr = IPADDR4(0x0a000001), .outbound = true, .known = true};

	return kx2_start(keys, now, &remote, handle, key);
}

/* Starts a key exchange with a peer that dialled us. */
static enum cause
admit(struct kx2 *keys, uint64_t now, uint32_t addr, uint32_t *handle,
    uint8_t key[KX2_LEN])
{
	const struct kx_remote remote = {.addr = IPADDR4(addr)};

	return kx2_start(keys, now, &remote, handle, key);
}

static struct kx2 *
keys_of(const char *text)
{
	struct kx2 *keys;

	ATF_REQUIRE(sodium_init() >= 0);
	ATF_REQUIRE((keys = kx2_new()) != NULL);
	keys_set_both(keys, text, NULL);
	return keys;
}

/* The peer's key pair, and the session key that both ends compute. */
struct other {
	uint8_t secret[KX2_LEN];
	uint8_t public_key[KX2_LEN];
	uint8_t session[KX2_LEN];
};

static struct other
other_new(const uint8_t *our_key, const char *text)
{
	struct password *password = password_from(text);
	struct other other;

	randombytes_buf(other.secret, sizeof(other.secret));
	crypto_scalarmult_base(other.public_key, other.secret);
	ATF_REQUIRE(kx2_derive_session(
	    other.secret, our_key, password, password->newline, other.session));
	password_free(password);
	return other;
}

TEST(session_keys_match_vectors)
{
	json_t *root = vectors_load("handshake.json");
	json_t *keys = vectors_get(root, "keys");
	json_t *sessions = vectors_get(keys, "session_keys"), *entry;
	uint8_t *private_a = vectors_bytes(keys, "private_a", NULL);
	uint8_t *public_b = vectors_bytes(keys, "public_b", NULL);
	size_t i;

	json_array_foreach(sessions, i, entry) {
		uint8_t *expected, *text, got[KX2_LEN];
		struct password *password = password_from("");

		text = vectors_bytes(entry, "password_hex", &password->len);
		memcpy(password->bytes, text, password->len);
		expected = vectors_bytes(entry, "session_key", NULL);
		ATF_CHECK(kx2_derive_session(
		    private_a, public_b, password, password->newline, got));
		ATF_CHECK_MSG(
		    memcmp(got, expected, sizeof(got)) == 0, "password %zu", i);
		password_free(password);
		free(expected);
		free(text);
	}
	ATF_CHECK(i > 0);
	free(private_a);
	free(public_b);
	json_decref(root);
}

/* All points of small order, including non-canonical encodings, are refused. */
TEST(low_order_keys_are_refused)
{
	static const char *const points[] = {
	    "0000000000000000000000000000000000000000000000000000000000000000",
	    "0100000000000000000000000000000000000000000000000000000000000000",
	    "e0eb7a7c3b41b8ae1656e3faf19fc46ada098deb9c32b1fd866205165f49b800",
	    "5f9c95bca3508c24b1d0b1559c83ef5b04445cc4581c8e86d8224eddd09f1157",
	    "ecffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f",
	    "edffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f",
	    "eeffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f",
	};

	for (size_t i = 0; i < sizeof(points) / sizeof(points[0]); i++) {
		struct kx2 *keys = keys_of("s3cr3t");
		uint8_t *point = vectors_hex(points[i], NULL);
		uint8_t ours[KX2_LEN], session[KX2_LEN];
		struct kx2_peer peer = {.key = point, .outbound = true};
		enum cause error;
		uint32_t handle;

		ATF_REQUIRE(dial(keys, 0, &handle, ours) == CAUSE_NONE);
		error = kx2_finish(keys, 0, handle, &peer, session, &used);
		ATF_REQUIRE_MSG(error != CAUSE_NONE, "point %zu accepted", i);
		ATF_CHECK_EQ(CAUSE_KEY, error);
		ATF_CHECK(sodium_is_zero(session, sizeof(session)));
		free(point);
		kx2_free(keys);
	}
}

TEST(both_sides_agree)
{
	struct kx2 *keys = keys_of("s3cr3t");
	uint8_t ours[KX2_LEN], session[KX2_LEN];
	struct kx2_peer peer = {0};
	struct other other;
	uint32_t handle;

	ATF_REQUIRE(dial(keys, 0, &handle, ours) == CAUSE_NONE);
	other = other_new(ours, "s3cr3t");
	peer.key = other.public_key;
	ATF_REQUIRE(
	    kx2_finish(keys, 0, handle, &peer, session, &used) == CAUSE_NONE);
	ATF_CHECK(memcmp(session, other.session, sizeof(session)) == 0);
	kx2_free(keys);
}

/*
 * For routers of Weave Net, a newline at the end of WEAVE_PASSWORD is part of
 * the password. If the router speaks first, we try our password both with and
 * without a newline, so it does not matter whether the router's password ends
 * with one.
 */
TEST(password_matches_with_or_without_newline)
{
	const char *const theirs[] = {"s3cr3t", "s3cr3t\n", "s3cr3t\n\n"};

	for (size_t i = 0; i < 6; i++) {
		struct password *password = password_from("s3cr3t");
		const struct password_slot slots[PASSWORD_SLOTS] = {
		    {password, FIRST}};
		uint8_t ours[KX2_LEN], session[KX2_LEN];
		uint8_t nonce[crypto_secretbox_NONCEBYTES] = {0xc0};
		uint8_t frame[crypto_secretbox_MACBYTES + 4];
		struct kx2_peer peer = {.frame = frame, .frame_len = 20};
		struct kx2 *keys = keys_of("other");
		struct other other;
		uint32_t handle;

		password->newline = i % 2 == 1;
		ATF_REQUIRE(kx2_set_passwords(keys, slots));
		ATF_REQUIRE(dial(keys, 0, &handle, ours) == CAUSE_NONE);
		other = other_new(ours, theirs[i / 2]);
		crypto_secretbox_easy(
		    frame, (const uint8_t *)"abcd", 4, nonce, other.session);
		peer.key = other.public_key;
		ATF_CHECK_EQ(i / 2 == 2 ? CAUSE_PASSWORD : CAUSE_NONE,
		    kx2_finish(keys, 0, handle, &peer, session, &used));
		/*
		 * If the peer sends no frame, kx2_finish() cannot find out
		 * whether the peer's password has a newline. It then assumes
		 * a newline only if our own WEAVE_PASSWORD has one.
		 */
		ATF_REQUIRE(dial(keys, 0, &handle, ours) == CAUSE_NONE);
		other = other_new(ours, theirs[i % 2]);
		peer = (struct kx2_peer){.key = other.public_key};
		ATF_REQUIRE(kx2_finish(keys, 0, handle, &peer, session,
				&used) == CAUSE_NONE);
		ATF_CHECK(memcmp(session, other.session, KX2_LEN) == 0);
		kx2_free(keys);
		password_free(password);
	}
}

TEST(handle_is_single_use)
{
	struct kx2 *keys = keys_of("s3cr3t");
	uint8_t ours[KX2_LEN], session[KX2_LEN];
	struct kx2_peer peer = {0};
	struct other other;
	uint32_t handle;

	ATF_REQUIRE(dial(keys, 0, &handle, ours) == CAUSE_NONE);
	other = other_new(ours, "s3cr3t");
	peer.key = other.public_key;
	ATF_REQUIRE(
	    kx2_finish(keys, 0, handle, &peer, session, &used) == CAUSE_NONE);
	ATF_CHECK(
	    kx2_finish(keys, 0, handle, &peer, session, &used) != CAUSE_NONE);
	ATF_CHECK(sodium_is_zero(session, sizeof(session)));
	ATF_CHECK(kx2_finish(keys, 0, 0, &peer, session, &used) != CAUSE_NONE);
	ATF_REQUIRE(dial(keys, 0, &handle, ours) == CAUSE_NONE);
	kx2_cancel(keys, handle);
	ATF_CHECK(
	    kx2_finish(keys, 0, handle, &peer, session, &used) != CAUSE_NONE);
	ATF_CHECK_EQ(kx2_handle_count(keys), 0);
	kx2_free(keys);
}

TEST(handle_expires)
{
	struct kx2 *keys = keys_of("s3cr3t");
	uint8_t ours[KX2_LEN], session[KX2_LEN];
	struct kx2_peer peer = {0};
	struct other other;
	uint32_t handle;

	ATF_REQUIRE(dial(keys, 1000, &handle, ours) == CAUSE_NONE);
	other = other_new(ours, "s3cr3t");
	peer.key = other.public_key;
	ATF_CHECK(kx2_finish(keys, 1000 + HANDLE_MS + 1, handle, &peer, session,
		      &used) != CAUSE_NONE);
	ATF_CHECK(sodium_is_zero(session, sizeof(session)));
	kx2_free(keys);
}

TEST(starts_are_limited)
{
	struct kx2 *keys = keys_of("s3cr3t");
	uint8_t ours[KX2_LEN];
	uint64_t now = 0;
	uint32_t handle;
	size_t n = 0;

	while (dial(keys, now, &handle, ours) == CAUSE_NONE)
		ATF_REQUIRE(++n <= PENALTY_STARTS);
	ATF_CHECK_EQ(n, PENALTY_STARTS);
	ATF_CHECK(dial(keys, 1000, &handle, ours) == CAUSE_NONE);
	for (now = 2000; now < 9000; now += 1000)
		for (n = 0; n < PENALTY_STARTS; n++) {
			dial(keys, now, &handle, ours);
			ATF_REQUIRE(kx2_handle_count(keys) <= HANDLES_MAX);
		}
	kx2_free(keys);
}

/* A flood of incoming connections does not prevent us from dialling. */
TEST(unknown_sources_leave_capacity)
{
	struct kx2 *keys = keys_of("s3cr3t");
	uint8_t ours[KX2_LEN], session[KX2_LEN];
	struct kx2_peer peer = {0};
	struct other other;
	uint32_t handle, strange;
	uint64_t now;
	uint32_t addr = 1;

	while (admit(keys, 0, addr, &strange, ours) == CAUSE_NONE)
		ATF_REQUIRE(++addr <= 1 + PENALTY_STARTS / 2);
	ATF_CHECK_EQ(1 + PENALTY_STARTS / 2, addr);
	ATF_REQUIRE(dial(keys, 0, &handle, ours) == CAUSE_NONE);
	other = other_new(ours, "s3cr3t");
	peer.key = other.public_key;
	for (now = 600; now < 5000; now += 600)
		while (admit(keys, now, ++addr, &strange, ours) == CAUSE_NONE)
			ATF_REQUIRE(kx2_handle_count(keys) <= HANDLES_MAX);
	ATF_CHECK(kx2_finish(keys, 4999, handle, &peer, session, &used) ==
	    CAUSE_NONE);
	kx2_free(keys);
}

/*
 * However many strangers come, an address that had a success in the last day
 * does not become a stranger.
 */
TEST(unknown_sources_displace_no_known_one)
{
	static struct penalty penalty;
	uint64_t now = 1000000;
	uint32_t charged = 0;

	penalty_init(&penalty, 12345);
	penalty_refund(
	    &penalty, ipaddr_from_ipv4(1), ipaddr_from_ipv4(1), false, now);
	for (uint32_t addr = 2; charged < 10 * PENALTY_SETS * PENALTY_WAYS;
	    addr++) {
		now += 1000 / PENALTY_RATE;
		charged +=
		    penalty_charge(&penalty, ipaddr_from_ipv4(addr), false,
			penalty_is_unknown_src(&penalty, ipaddr_from_ipv4(addr),
			    false, false, now),
			now) == PENALTY_NONE;
	}
	ATF_CHECK(!penalty_is_unknown_src(
	    &penalty, ipaddr_from_ipv4(1), false, false, now));
	now += PENALTY_KNOWN_SRC_MS;
	ATF_CHECK(penalty_is_unknown_src(
	    &penalty, ipaddr_from_ipv4(1), false, false, now));
}

/*
 * If we let the peer send the first encrypted frame (protocol.md 2,
 * "Listen first"), kx2_finish() returns the session key only if one of our
 * passwords decrypts that frame.
 */
TEST(key_needs_proof_by_first_frame)
{
	static const uint8_t text[] = "the features map";
	uint8_t nonce[crypto_secretbox_NONCEBYTES] = {0};
	uint8_t frame[sizeof(text) + crypto_secretbox_MACBYTES];
	static const struct {
		const char *password; /* password of the peer */
		bool outbound; /* we dialled */
		uint8_t polarity; /* first byte of the peer's nonce */
		bool opens;
	} cases[] = {
	    {"s3cr3t", true, 0x40, true},
	    {"s3cr3t", false, 0xc0, true},
	    {"s3cr3t", true, 0xc0, false}, /* our own frame sent back */
	    {"s3cr3t", false, 0x40, false},
	    {"other", true, 0x40, false},
	    {"other", false, 0xc0, false},
	    {"second", true, 0x40, true}, /* the second accepted password */
	    {"second", false, 0xc0, true},
	};

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct kx2 *keys = keys_of("s3cr3t");
		uint8_t ours[KX2_LEN], session[KX2_LEN];
		struct kx2_peer peer = {0};
		struct other other;
		enum cause error;
		uint32_t handle;

		keys_set_both(keys, "s3cr3t", "second");
		ATF_REQUIRE(dial(keys, 0, &handle, ours) == CAUSE_NONE);
		other = other_new(ours, cases[i].password);
		nonce[0] = cases[i].polarity;
		crypto_secretbox_easy(
		    frame, text, sizeof(text), nonce, other.session);
		peer.key = other.public_key;
		peer.outbound = cases[i].outbound;
		peer.frame = frame;
		peer.frame_len = sizeof(frame);
		error = kx2_finish(keys, 0, handle, &peer, session, &used);
		ATF_CHECK_EQ_MSG(
		    error == CAUSE_NONE, cases[i].opens, "case %zu", i);
		if (!cases[i].opens) {
			ATF_CHECK_EQ(CAUSE_PASSWORD, error);
			ATF_CHECK(sodium_is_zero(session, sizeof(session)));
		} else
			ATF_CHECK_EQ(
			    cases[i].password[1] == 'e' ? SECOND : FIRST, used);
		kx2_free(keys);
	}
}

TEST(first_frame_of_bad_length_is_refused)
{
	static uint8_t frame[KX2_FEATURES_MAX + 1];
	static const size_t lengths[] = {0, 1, 15, KX2_FEATURES_MAX + 1};

	for (size_t i = 0; i < sizeof(lengths) / sizeof(lengths[0]); i++) {
		struct kx2 *keys = keys_of("s3cr3t");
		uint8_t ours[KX2_LEN], session[KX2_LEN];
		struct kx2_peer peer = {0};
		struct other other;
		uint32_t handle;

		ATF_REQUIRE(dial(keys, 0, &handle, ours) == CAUSE_NONE);
		other = other_new(ours, "s3cr3t");
		peer.key = other.public_key;
		peer.frame = frame;
		peer.frame_len = lengths[i];
		ATF_CHECK(kx2_finish(keys, 0, handle, &peer, session, &used) !=
		    CAUSE_NONE);
		ATF_CHECK(sodium_is_zero(session, sizeof(session)));
		kx2_free(keys);
	}
}

/*
 * If the peer's first frame is required but missing, no key is returned,
 * because the key could be used to test guesses of the password.
 */
TEST(missing_frame_gives_no_key)
{
	struct kx2 *keys = keys_of("s3cr3t");
	uint8_t ours[KX2_LEN], session[KX2_LEN];
	struct kx2_peer peer = {0};
	struct other other;
	uint32_t handle;

	kx2_require_frame(keys, true);
	ATF_REQUIRE(dial(keys, 0, &handle, ours) == CAUSE_NONE);
	other = other_new(ours, "s3cr3t");
	peer.key = other.public_key;
	ATF_CHECK(
	    kx2_finish(keys, 0, handle, &peer, session, &used) != CAUSE_NONE);
	ATF_CHECK(sodium_is_zero(session, sizeof(session)));
	ATF_CHECK_EQ(kx2_handle_count(keys), 0);
	kx2_free(keys);
}

/*
 * Finishes the exchange with the peer's first frame, encrypted with this
 * password.
 */
static enum cause
prove(struct kx2 *keys, uint64_t now, uint32_t handle, bool outbound,
    const uint8_t *our_key, const char *password)
{
	uint8_t nonce[crypto_secretbox_NONCEBYTES] = {outbound ? 0x40 : 0xc0};
	uint8_t frame[16 + crypto_secretbox_MACBYTES], session[KX2_LEN];
	struct other other = other_new(our_key, password);
	const struct kx2_peer peer = {.key = other.public_key,
	    .outbound = outbound,
	    .frame = frame,
	    .frame_len = sizeof(frame)};

	crypto_secretbox_easy(frame, frame, 16, nonce, other.session);
	return kx2_finish(keys, now, handle, &peer, session, &used);
}

/*
 * Three wrong guesses from an address have no consequence. Then the address
 * must wait 5 s, 10 s and so on before each further guess.
 */
TEST(guesses_are_limited)
{
	struct kx2 *keys = keys_of("s3cr3t");
	uint64_t now = 1000000, wait = PENALTY_FIRST;
	uint8_t ours[KX2_LEN];
	uint32_t handle;

	kx2_require_frame(keys, true);
	for (int i = 0; i < 6; i++) {
		ATF_REQUIRE(admit(keys, now, 1, &handle, ours) == CAUSE_NONE);
		ATF_CHECK_EQ(CAUSE_PASSWORD,
		    prove(keys, now, handle, false, ours, "other"));
		if (i < 2)
			continue;
		now += wait - 1;
		ATF_CHECK_EQ(
		    CAUSE_FAILURES, admit(keys, now, 1, &handle, ours));
		now++;
		wait *= 2;
	}
	ATF_CHECK(admit(keys, now - 1, 2, &handle, ours) == CAUSE_NONE);
	keys_set_both(keys, "other", NULL);
	ATF_REQUIRE(admit(keys, now - 1, 1, &handle, ours) == CAUSE_NONE);
	ATF_CHECK(prove(keys, now, handle, false, ours, "other") == CAUSE_NONE);
	kx2_free(keys);
}

/* The limit on wrong guesses also applies to peers that we dial. */
TEST(guesses_of_dialled_peers_are_limited)
{
	struct kx2 *keys = keys_of("s3cr3t");
	const uint64_t now = 1000000;
	uint8_t ours[KX2_LEN];
	uint32_t handle;

	kx2_require_frame(keys, true);
	/* A peer that sends nothing does not count as a wrong guess. */
	for (int i = 0; i < 10; i++) {
		ATF_REQUIRE(dial(keys, now, &handle, ours) == CAUSE_NONE);
		kx2_cancel(keys, handle);
	}
	for (int i = 0; i < 4; i++) {
		ATF_REQUIRE(dial(keys, now, &handle, ours) == CAUSE_NONE);
		ATF_CHECK_EQ(i < 3 ? CAUSE_PASSWORD : CAUSE_FAILURES,
		    prove(keys, now, handle, true, ours,
			i < 3 ? "other" : "s3cr3t"));
	}
	kx2_free(keys);
}

/*
 * An address may have two unfinished key exchanges at a time. A cancelled one
 * counts as failed.
 */
TEST(address_gets_two_unfinished_exchanges)
{
	struct kx2 *keys = keys_of("s3cr3t");
	uint64_t now = 1000000;
	uint8_t ours[KX2_LEN];
	uint32_t handle, other;
	unsigned done = 0;

	kx2_require_frame(keys, true);
	ATF_CHECK(admit(keys, now, 1, &handle, ours) == CAUSE_NONE);
	ATF_CHECK(admit(keys, now, 1, &other, ours) == CAUSE_NONE);
	ATF_CHECK(admit(keys, now, 1, &other, ours) == CAUSE_BUSY);
	kx2_cancel(keys, handle);
	ATF_CHECK(admit(keys, now, 1, &handle, ours) == CAUSE_NONE);
	kx2_cancel(keys, handle);
	ATF_CHECK_EQ(CAUSE_FAILURES, admit(keys, now, 1, &handle, ours));
	/*
	 * An unfinished key exchange counts as failed. All strangers together
	 * may cause only half of the failures that are allowed in a second.
	 */
	now += 60000;
	for (uint32_t addr = 100; addr < 200; addr++)
		done += admit(keys, now, addr, &handle, ours) == CAUSE_NONE;
	ATF_CHECK_EQ(PENALTY_RATE / 2, done);
	ATF_CHECK_EQ(100 - PENALTY_RATE / 2, kx2_throttled(keys));
	kx2_free(keys);
}

/* A peer that has the right password may connect any number of times. */
TEST(right_password_is_never_throttled)
{
	struct kx2 *keys = keys_of("s3cr3t");
	uint64_t now = 1000000;
	uint8_t ours[KX2_LEN];
	uint32_t handle;

	kx2_require_frame(keys, true);
	for (int i = 0; i < 100; i++, now += 10) {
		ATF_REQUIRE(admit(keys, now, 1, &handle, ours) == CAUSE_NONE);
		ATF_REQUIRE(prove(keys, now, handle, false, ours, "s3cr3t") ==
		    CAUSE_NONE);
		ATF_REQUIRE(dial(keys, now, &handle, ours) == CAUSE_NONE);
		ATF_REQUIRE(prove(keys, now, handle, true, ours, "s3cr3t") ==
		    CAUSE_NONE);
	}
	ATF_CHECK_EQ(0, kx2_throttled(keys));
	kx2_free(keys);
}

/*
 * Key exchanges that a bad link interrupts must not lock out a peer that has
 * the password. A success clears earlier failures, and from then on the peer
 * never waits longer than a minute.
 */
TEST(interrupted_exchanges_lock_nobody_out)
{
	struct kx2 *keys = keys_of("s3cr3t");
	uint64_t now = 1000000;
	uint8_t ours[KX2_LEN];
	uint32_t handle;

	kx2_require_frame(keys, true);
	for (int i = 0; i < 12; i++, now += PENALTY_MOST) {
		ATF_REQUIRE(admit(keys, now, 1, &handle, ours) == CAUSE_NONE);
		kx2_cancel(keys, handle);
	}
	for (int i = 0; i < 3; i++) {
		ATF_REQUIRE(admit(keys, now, 1, &handle, ours) == CAUSE_NONE);
		ATF_REQUIRE(prove(keys, now, handle, false, ours, "s3cr3t") ==
		    CAUSE_NONE);
	}
	for (int i = 0; i < 12; i++, now += PENALTY_KNOWN_SRC_MOST) {
		ATF_REQUIRE(admit(keys, now, 1, &handle, ours) == CAUSE_NONE);
		kx2_cancel(keys, handle);
	}
	/*
	 * For a day after a success, a peer never has to wait longer than a
	 * minute. When that day is over, failures can make it wait longer.
	 */
	now += PENALTY_KNOWN_SRC_MS;
	for (int i = 0; i < 12; i++, now += PENALTY_KNOWN_SRC_MOST)
		if (admit(keys, now, 1, &handle, ours) != CAUSE_NONE)
			break;
	ATF_CHECK_EQ(CAUSE_FAILURES, admit(keys, now, 1, &handle, ours));
	kx2_free(keys);
}

/*
 * If peers need not prove the password with an encrypted frame, the parent
 * cannot tell a wrong password from a right one, so no exchange counts as
 * failed.
 */
TEST(unproved_exchange_is_no_failure)
{
	struct kx2 *keys = keys_of("s3cr3t");
	uint8_t ours[KX2_LEN], session[KX2_LEN];
	struct kx2_peer peer = {0};
	struct other other;
	uint32_t handle;

	for (int i = 0; i < 50; i++) {
		ATF_REQUIRE(
		    admit(keys, 1000000, 1, &handle, ours) == CAUSE_NONE);
		other = other_new(ours, "other");
		peer.key = other.public_key;
		ATF_REQUIRE(kx2_finish(keys, 1000000, handle, &peer, session,
				&used) == CAUSE_NONE);
	}
	kx2_free(keys);
}

/* Returns true if a host that dialled us may try a password. */
static bool
tries(struct handles *handles, const char *from, bool right, uint64_t now)
{
	struct kx_remote remote = {0};
	enum penalty_verdict refused;
	struct handle *handle;

	ATF_REQUIRE(ipaddr_parse(from, &remote.addr));
	handle = handles_start(handles, &remote, true, now, &refused);
	if (handle != NULL)
		handles_end(handles, handle, right, now);
	return handle != NULL;
}

/*
 * Strangers of one /64 share their guesses. A known host there is not locked
 * out, and its successes give the others no new guesses.
 */
TEST(unknown_hosts_of_a_64_share_guesses)
{
	static struct handles handles;

	ATF_REQUIRE(sodium_init() >= 0);
	ATF_REQUIRE(handles_init(&handles, sizeof(struct handle)));
	ATF_CHECK(tries(&handles, "2001:db8::a", true, 1000));
	ATF_CHECK(tries(&handles, "2001:db8::1", false, 1500));
	ATF_CHECK(tries(&handles, "2001:db8::2", false, 2000));
	ATF_CHECK(tries(&handles, "2001:db8::b", true, 2500));
	ATF_CHECK(tries(&handles, "2001:db8::3", false, 3000));
	ATF_CHECK(tries(&handles, "2001:db8::a", true, 3500));
	ATF_CHECK(!tries(&handles, "2001:db8::ffff:0:0:4", false, 4000));
	ATF_CHECK(tries(&handles, "2001:db8:0:1::1", false, 4500));
	for (uint64_t i = 0; i < PENALTY_FREE; i++)
		ATF_CHECK(tries(&handles, "10.0.0.1", false, 5000 + 500 * i));
	ATF_CHECK(tries(&handles, "10.0.0.2", false, 7000));
	handles_free(&handles);
}

/* A newcomer's success neither prolongs nor shortens the wait of its /64. */
TEST(success_does_not_change_wait_of_a_64)
{
	static struct handles handles;
	uint64_t now = 1000;

	ATF_REQUIRE(sodium_init() >= 0);
	ATF_REQUIRE(handles_init(&handles, sizeof(struct handle)));
	for (int i = 0; i < PENALTY_FREE; i++)
		ATF_CHECK(tries(&handles, "2001:db8::1", false, now += 500));
	now += PENALTY_FIRST;
	ATF_CHECK(!tries(&handles, "2001:db8::a", true, now - 1));
	ATF_CHECK(tries(&handles, "2001:db8::a", true, now));
	ATF_CHECK(tries(&handles, "2001:db8::b", true, now + 1));
	ATF_CHECK(tries(&handles, "2001:db8::1", false, now += 500));
	now += 2 * (uint64_t)PENALTY_FIRST;
	ATF_CHECK(tries(&handles, "2001:db8::a", true, now - 500));
	ATF_CHECK(!tries(&handles, "2001:db8::1", false, now - 1));
	ATF_CHECK(tries(&handles, "2001:db8::1", false, now));
	handles_free(&handles);
}
