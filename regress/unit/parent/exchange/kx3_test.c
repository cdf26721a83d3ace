/*
 * Tests the code with which the parent process exchanges keys in protocol
 * version 3: against itself, against a peer whose messages this test computes
 * from the specification alone, and at every limit of protocol.md 8.
 */
#include <sodium.h>
#include <string.h>

#include "common/addr.h"
#include "regress/lib/test.h"
#include "weaved/ipc/hello.h"
#include "weaved/parent/exchange/handles.h"
#include "weaved/parent/exchange/kx3.h"
#include "weaved/parent/exchange/penalty.h"

#define NAME_A UINT64_C(0x0a0000000001)
#define NAME_B UINT64_C(0x0a0000000002)
#define ADDR_A 0x0a000001u
#define ADDR_B 0x0a000002u

static const uint8_t prs[3][KX3_PRS_LEN] = {{1}, {2}, {3}};
static const uint8_t seeds[3][KX3_KEY_LEN] = {{1}, {2}, {3}};
/* X25519 of the first two keys, computed from RFC 8032 and RFC 7748 */
static const uint8_t ss[32] = {0x61, 0x0b, 0xd7, 0x35, 0x68, 0x0e, 0xd0, 0xc5,
    0x89, 0xb0, 0x30, 0x62, 0xd5, 0x6a, 0x08, 0xd5, 0x44, 0x74, 0x71, 0x15,
    0xfa, 0xe6, 0x01, 0x84, 0xba, 0x46, 0x09, 0x22, 0x97, 0xaa, 0x71, 0x3f};
static struct kx3 *a, *b;
static uint64_t now = 1000000;

static void
setup(const uint8_t *password_a, const uint8_t *first, const uint8_t *second)
{
	ATF_REQUIRE(sodium_init() != -1);
	a = kx3_new(NAME_A, "weave");
	b = kx3_new(NAME_B, "weave");
	ATF_REQUIRE(a != NULL && b != NULL);
	kx3_set_slots(a, password_a, NULL);
	kx3_set_slots(b, first, second);
}

static void
teardown(void)
{
	kx3_free(a);
	kx3_free(b);
	kx3_free(NULL);
}

static struct imsg_kx3_start
frames(bool outbound)
{
	struct imsg_kx3_start start = {.conn = 7, .outbound = outbound};
	uint8_t nonce[HELLO_NONCE_LEN] = {9};

	start.addr = ipaddr_from_ipv4(outbound ? ADDR_B : ADDR_A);
	memcpy(start.header[0], "weave\3\3", KX3_HEADER_LEN);
	memcpy(start.header[1], "weave\2\3", KX3_HEADER_LEN);
	hello_put(start.hello[0], HELLO_INITIATOR, NAME_A, nonce);
	hello_put(start.hello[1], HELLO_RESPONDER, NAME_B, nonce);
	memcpy(start.hello[1] + HELLO_LEN, "tail", 4);
	start.hello_len[0] = HELLO_LEN;
	start.hello_len[1] = HELLO_LEN + 4;
	return start;
}

/* Puts these keys into the two HELLOs; NULL offers none. */
static void
offer_keys(
    struct imsg_kx3_start *start, const uint8_t *of_a, const uint8_t *of_b)
{
	for (size_t i = 0; i < 2; i++) {
		const uint8_t *key = i == 0 ? of_a : of_b;

		if (key == NULL)
			continue;
		hello_offer(start->hello[i], HELLO_KEY);
		memcpy(start->hello[i] + HELLO_LEN, key, HELLO_KEY_LEN);
		start->hello_len[i] = HELLO_LEN + HELLO_KEY_LEN;
	}
}

/* One key exchange between a and b, with all messages. */
struct run {
	/* In each array, [0] belongs to a and [1] to b. */
	struct imsg_kx3_start start[2];
	struct imsg_kx3_started started[2];
	struct imsg_kx3_finish finish[2];
	struct imsg_kx3_finished finished[2];
};

static void
run_begin(struct run *run)
{
	memset(run, 0, sizeof(*run));
	run->start[0] = frames(true);
	run->start[1] = frames(false);
}

static void
run_shares(struct run *run)
{
	kx3_start(a, &run->start[0], true, now, &run->started[0]);
	ATF_REQUIRE_EQ(KX3_DONE, run->started[0].result);
	ATF_REQUIRE_EQ(KX3_SHARE_LEN, run->started[0].len);
	memcpy(run->start[1].share, run->started[0].frame, KX3_SHARE_LEN);
	kx3_start(b, &run->start[1], true, now, &run->started[1]);
}

static void
run_answer(struct run *run)
{
	run->finish[0].conn = run->finish[1].conn = 7;
	run->finish[0].handle = run->started[0].handle;
	run->finish[0].len = run->started[1].len;
	memcpy(run->finish[0].frame, run->started[1].frame, KX3_ANSWER_MAX);
	kx3_finish(a, &run->finish[0], now, &run->finished[0]);
}

static void
run_confirm(struct run *run)
{
	run->finish[1].handle = run->started[1].handle;
	run->finish[1].len = run->finished[0].len;
	memcpy(run->finish[1].frame, run->finished[0].frame, KX3_CONFIRM_LEN);
	kx3_finish(b, &run->finish[1], now, &run->finished[1]);
}

static void
run_all(struct run *run)
{
	run_begin(run);
	run_shares(run);
	ATF_REQUIRE_EQ(KX3_DONE, run->started[1].result);
	run_answer(run);
	run_confirm(run);
}

static bool
no_keys(const struct imsg_kx3_finished *finished)
{
	return sodium_is_zero(
	    (const uint8_t *)&finished->keys, sizeof(finished->keys));
}

TEST(both_sides_derive_fresh_equal_keys)
{
	struct run run, again;

	setup(prs[0], prs[0], NULL);
	run_all(&run);
	ATF_CHECK_EQ(KX3_DONE, run.finished[0].result);
	ATF_CHECK_EQ(KX3_DONE, run.finished[1].result);
	ATF_CHECK_EQ(7, run.finished[1].conn);
	ATF_CHECK(memcmp(&run.finished[0].keys, &run.finished[1].keys,
		      sizeof(struct kx3_keys)) == 0);
	ATF_CHECK(memcmp(run.finished[0].keys.tcp[0],
		      run.finished[0].keys.tcp[1], KX3_KEY_LEN) != 0);
	ATF_CHECK_EQ(0, kx3_handle_count(a));
	ATF_CHECK_EQ(0, kx3_handle_count(b));
	run_all(&again);
	ATF_CHECK(memcmp(run.finished[0].keys.tcp, again.finished[0].keys.tcp,
		      sizeof(again.finished[0].keys.tcp)) != 0);
	/* One fixed scalar would let any member decrypt a recording. */
	ATF_CHECK(memcmp(run.started[0].frame, again.started[0].frame,
		      KX3_SHARE_LEN) != 0);
	ATF_CHECK(memcmp(run.started[1].frame + 1, again.started[1].frame + 1,
		      KX3_SHARE_LEN) != 0);
	/* A handle can be used only once. */
	kx3_finish(b, &run.finish[1], now, &run.finished[1]);
	ATF_CHECK_EQ(KX3_EXPIRED, run.finished[1].result);
	ATF_CHECK(no_keys(&run.finished[1]));
	teardown();
}

TEST(either_password_slot_matches)
{
	struct run run;

	for (int right = 0; right < 3; right++) {
		setup(prs[0], right == 0 ? prs[0] : prs[1],
		    right == 1 ? prs[0] : prs[2]);
		run_begin(&run);
		run_shares(&run);
		ATF_CHECK_EQ(KX3_ANSWER_MAX, run.started[1].len);
		run_answer(&run);
		if (right == 2) {
			ATF_CHECK_EQ(KX3_PASSWORD, run.finished[0].result);
			ATF_CHECK(no_keys(&run.finished[0]));
			ATF_CHECK_EQ(0, run.finished[0].len);
		} else {
			run_confirm(&run);
			ATF_CHECK_EQ(KX3_DONE, run.finished[1].result);
			ATF_CHECK_EQ((uint32_t)right, run.finished[0].slot);
			ATF_CHECK_EQ((uint32_t)right, run.finished[1].slot);
		}
		teardown();
	}
	/* The dialling end uses its second password. */
	setup(prs[1], prs[0], NULL);
	kx3_set_slots(a, prs[1], prs[0]);
	run_begin(&run);
	run.start[0].secondary = 1;
	run_shares(&run);
	run_answer(&run);
	ATF_CHECK_EQ(KX3_DONE, run.finished[0].result);
	teardown();
}

/*
 * The exchange fails if the two ends disagree on any byte of the messages
 * between them.
 */
TEST(keys_are_bound_to_transcript)
{
	for (int what = 0; what < 8; what++) {
		struct run run;

		setup(prs[0], prs[0], NULL);
		run_begin(&run);
		if (what == 0)
			run.start[1].header[0][5] ^= 1;
		if (what == 1)
			run.start[1].header[1][6] ^= 1;
		if (what == 2)
			run.start[1].hello[0][10] ^= 1; /* nonce */
		if (what == 3)
			run.start[1].hello[0][40] ^= 1; /* name */
		if (what == 4)
			run.start[1].hello[0][42] ^= 1; /* flags */
		if (what == 5)
			/* a byte after the known part of HELLO */
			run.start[1].hello[1][HELLO_LEN] ^= 1;
		if (what == 6)
			run.start[1].hello_len[1]--;
		run_shares(&run);
		ATF_REQUIRE_EQ(KX3_DONE, run.started[1].result);
		if (what == 7) /* tag */
			run.started[1].frame[40] ^= 1;
		run_answer(&run);
		ATF_CHECK_EQ_MSG(
		    KX3_PASSWORD, run.finished[0].result, "%d", what);
		ATF_CHECK(no_keys(&run.finished[0]));
		teardown();
	}
}

TEST(other_mesh_name_fails_like_wrong_password)
{
	struct run run;

	setup(prs[0], prs[0], NULL);
	kx3_free(b);
	b = kx3_new(NAME_B, "other");
	kx3_set_slots(b, prs[0], NULL);
	run_begin(&run);
	run_shares(&run);
	run_answer(&run);
	ATF_CHECK_EQ(KX3_PASSWORD, run.finished[0].result);
	teardown();
}

TEST(malformed_hello_is_refused)
{
	struct run run;

	setup(prs[0], prs[0], NULL);
	run_begin(&run);
	run.start[0].hello[0][0] = 'X';
	kx3_start(a, &run.start[0], true, now, &run.started[0]);
	ATF_CHECK_EQ(KX3_MALFORMED, run.started[0].result);
	run_begin(&run);
	run.start[0].hello_len[1] = HELLO_MAX + 1;
	kx3_start(a, &run.start[0], true, now, &run.started[0]);
	ATF_CHECK_EQ(KX3_MALFORMED, run.started[0].result);
	run_begin(&run);
	run.start[0].hello[1][2] = HELLO_INITIATOR;
	kx3_start(a, &run.start[0], true, now, &run.started[0]);
	ATF_CHECK_EQ(KX3_MALFORMED, run.started[0].result);
	run_begin(&run);
	run.start[0].outbound = 2;
	kx3_start(a, &run.start[0], true, now, &run.started[0]);
	ATF_CHECK_EQ(KX3_MALFORMED, run.started[0].result);
	/*
	 * In the first case our own HELLO does not contain our name. In the
	 * second case the peer has our name.
	 */
	run_begin(&run);
	kx3_start(b, &run.start[0], true, now, &run.started[0]);
	ATF_CHECK_EQ(KX3_NAME, run.started[0].result);
	memcpy(run.start[0].hello[1] + 35, run.start[0].hello[0] + 35, 6);
	kx3_start(a, &run.start[0], true, now, &run.started[0]);
	ATF_CHECK_EQ(KX3_NAME, run.started[0].result);
	ATF_CHECK_EQ(0, kx3_handle_count(a) + kx3_handle_count(b));
	teardown();
}

TEST(bad_answers_give_no_keys)
{
	struct run run;

	for (int what = 0; what < 7; what++) {
		uint32_t want = KX3_MALFORMED;

		setup(prs[0], prs[0], prs[1]);
		run_begin(&run);
		run_shares(&run);
		if (what == 0)
			run.started[1].len = 0;
		if (what == 1)
			run.started[1].len--;
		if (what == 2)
			run.started[1].frame[0] = 0;
		if (what == 3)
			run.started[1].frame[0] = 3;
		if (what == 4)
			run.started[1].frame[0] = 1;
		if (what >= 5) {
			/*
			 * The answer has one share for each password. A share
			 * of zeros (the group's identity element) is refused
			 * even if it is for the password that is not used.
			 */
			memset(run.started[1].frame + (what == 5 ? 1 : 65), 0,
			    KX3_SHARE_LEN);
			want = KX3_SHARE;
		}
		run_answer(&run);
		ATF_CHECK_EQ_MSG(want, run.finished[0].result, "%d", what);
		ATF_CHECK(no_keys(&run.finished[0]));
		teardown();
	}
}

TEST(bad_confirmations_give_no_keys)
{
	struct run run;

	for (int what = 0; what < 4; what++) {
		setup(prs[0], prs[0], NULL);
		run_begin(&run);
		run_shares(&run);
		run_answer(&run);
		if (what == 0)
			run.finished[0].frame[0] = 1;
		if (what == 1)
			run.finished[0].frame[32] ^= 0x80;
		if (what == 2)
			run.finished[0].len--;
		if (what == 3)
			now += HANDLE_MS + 1;
		run_confirm(&run);
		ATF_CHECK_EQ(what == 1 ? KX3_PASSWORD
			: what == 3    ? KX3_EXPIRED
				       : KX3_MALFORMED,
		    (int)run.finished[1].result);
		ATF_CHECK(no_keys(&run.finished[1]));
		ATF_CHECK_EQ(0, kx3_handle_count(b));
		teardown();
	}
}

/*
 * An address may guess wrong three times in a row. Then it must wait 5 s before
 * the next guess, and after each further one twice as long, up to 10 min.
 */
TEST(wrong_guesses_back_off)
{
	struct imsg_kx3_start start = frames(false);
	struct imsg_kx3_started started;
	uint64_t wait = 5000;

	setup(prs[0], prs[0], NULL);
	crypto_core_ristretto255_random(start.share);
	for (int i = 0; i < 12; i++) {
		kx3_start(b, &start, true, now, &started);
		ATF_CHECK_EQ_MSG(KX3_DONE, started.result, "%d", i);
		kx3_cancel(b, started.handle);
		if (i < 2)
			continue;
		now += wait - 1;
		kx3_start(b, &start, true, now, &started);
		ATF_CHECK_EQ_MSG(KX3_FAILURES, started.result, "%d", i);
		ATF_CHECK_EQ(0, started.handle + started.len);
		now++;
		wait = wait * 2 > 600000 ? 600000 : wait * 2;
	}
	/*
	 * Other addresses need not wait, and a new password clears the penalty.
	 */
	start.addr = ipaddr_from_ipv4(ADDR_A + 1);
	kx3_start(b, &start, true, now, &started);
	ATF_CHECK_EQ(KX3_DONE, started.result);
	start.addr = ipaddr_from_ipv4(ADDR_A);
	kx3_set_slots(b, prs[1], NULL);
	kx3_start(b, &start, true, now, &started);
	ATF_CHECK_EQ(KX3_DONE, started.result);
	teardown();
}

TEST(right_password_is_never_throttled)
{
	struct run run;

	setup(prs[0], prs[0], NULL);
	for (int i = 0; i < 100; i++) {
		run_all(&run);
		ATF_REQUIRE_EQ(KX3_DONE, run.finished[1].result);
		now += 10;
	}
	teardown();
}

/*
 * While two passwords are accepted, a peer may know one and be guessing the
 * other. So its successes must not clear its earlier failures, or it could
 * guess without a limit.
 */
TEST(success_does_not_clear_guesses_at_other_password)
{
	struct imsg_kx3_start start = frames(false);
	struct imsg_kx3_started started;
	struct run run;

	setup(prs[0], prs[1], prs[0]);
	crypto_core_ristretto255_random(start.share);
	for (int i = 0; i < PENALTY_FREE; i++) {
		run_all(&run);
		ATF_REQUIRE_EQ(KX3_DONE, run.finished[1].result);
		kx3_start(b, &start, false, now, &started);
		ATF_REQUIRE_EQ(KX3_DONE, started.result);
		kx3_cancel(b, started.handle);
		now += 1000;
	}
	kx3_start(b, &start, false, now, &started);
	ATF_CHECK_EQ(KX3_FAILURES, started.result);
	teardown();
}

/*
 * Each address may have two unfinished key exchanges. The number for all
 * addresses together is limited, too.
 */
TEST(unfinished_exchanges_are_limited)
{
	struct imsg_kx3_start start = frames(false);
	struct imsg_kx3_started started;
	unsigned done[2] = {0, 0};

	setup(prs[0], prs[0], NULL);
	crypto_core_ristretto255_random(start.share);
	for (int i = 0; i < 3; i++) {
		kx3_start(b, &start, true, now, &started);
		ATF_CHECK_EQ(i < 2 ? KX3_DONE : KX3_BUSY, (int)started.result);
	}
	now += 60000;
	for (int unknown_src = 1; unknown_src >= 0; unknown_src--)
		for (int i = 0; i < 100; i++) {
			start.addr =
			    ipaddr_from_ipv4(ipaddr_ipv4(start.addr) + 1);
			kx3_start(b, &start, !unknown_src, now, &started);
			done[unknown_src] += started.result == KX3_DONE;
		}
	ATF_CHECK_EQ(10, done[1]);
	ATF_CHECK_EQ(10, done[0]);
	ATF_CHECK_EQ(180, kx3_throttled(b));
	teardown();
}

/*
 * However many peers we dial, their key exchanges fill at most a quarter of the
 * table of key exchanges. The rest is reserved for peers that dial us.
 */
TEST(dialling_uses_a_quarter_of_table)
{
	struct imsg_kx3_start start = frames(true);
	struct imsg_kx3_started started;
	unsigned done = 0;

	setup(prs[0], prs[0], NULL);
	for (int i = 0; i < 2000; i++) {
		now += 5; /* 200 a second */
		kx3_start(a, &start, true, now, &started);
		done += started.result == KX3_DONE;
		ATF_REQUIRE(kx3_handle_count(a) <= HANDLES_OUTBOUND_MAX);
	}
	ATF_CHECK(done < 2000 && done > HANDLES_OUTBOUND_MAX);
	now += HANDLE_MS + 1;
	done = 0;
	for (int i = 0; i < 1000; i++) {
		kx3_start(a, &start, true, now, &started);
		done += started.result == KX3_DONE;
	}
	ATF_CHECK_EQ(PENALTY_STARTS, done);
	teardown();
}

/* All bytes that go into a hash. */
struct flat {
	uint8_t data[4096];
	size_t len;
};

static void
put(struct flat *flat, const void *data, size_t len)
{
	memcpy(flat->data + flat->len, data, len);
	flat->len += len;
}

static void
put_lv(struct flat *flat, const void *data, size_t len)
{
	uint8_t bytes[2] = {(uint8_t)(len | 0x80), (uint8_t)(len >> 7)};

	if (len < 128)
		bytes[0] = (uint8_t)len;
	put(flat, bytes, len < 128 ? 1 : 2);
	put(flat, data, len);
}

static void
label_key(const uint8_t prk[32], const char *label, const uint8_t th[64],
    uint8_t key[32])
{
	struct flat flat = {.len = 0};
	const uint8_t one = 1;

	put(&flat, "weaved/3 ", 9);
	put(&flat, label, strlen(label) + 1);
	put(&flat, th, 64);
	put(&flat, &one, 1);
	crypto_auth_hmacsha256(key, flat.data, flat.len, prk);
}

static void
hash(const struct flat *flat, uint8_t out[64])
{
	crypto_hash_sha512(out, flat->data, flat->len);
}

/*
 * Plays the side that dials. Computes its messages and keys from the
 * specification, without the code under test.
 */
static void
by_hand(bool aegis, bool keys)
{
	static const uint8_t zeros[76],
	    names[2][6] = {{0x0a, 0, 0, 0, 0, 1}, {0x0a, 0, 0, 0, 0, 2}};
	struct imsg_kx3_start start = frames(false);
	struct imsg_kx3_started started;
	struct imsg_kx3_finish finish = {0};
	struct imsg_kx3_finished finished;
	uint8_t h[64], sid[32], g[32], y[32], k[32], isk[64], th[64];
	uint8_t prk[32], key[32], tag[32];
	struct flat ci = {.len = 0}, flat = {.len = 0}, message;
	crypto_auth_hmacsha256_state mac;

	setup(prs[0], prs[2], prs[0]);
	/* The dialling side always offers AEGIS-256. */
	start.hello[0][HELLO_LEN - 1] = 1;
	start.hello[1][HELLO_LEN - 1] = aegis;
	if (keys) {
		kx3_set_host_key(a, seeds[0]);
		kx3_set_host_key(b, seeds[1]);
		offer_keys(&start, kx3_host_key(a), kx3_host_key(b));
	}
	put(&flat, "weaved/3 sid", 12);
	put(&flat, start.header, 14);
	put_lv(&flat, start.hello[0], start.hello_len[0]);
	put_lv(&flat, start.hello[1], start.hello_len[1]);
	hash(&flat, h);
	memcpy(sid, h, 32);
	put_lv(&ci, "weaved/3", 8);
	put_lv(&ci, names[0], 6);
	put_lv(&ci, names[1], 6);
	put_lv(&ci, "weave", 5);
	flat.len = 0;
	put_lv(&flat, "CPaceRistretto255", 17);
	put_lv(&flat, prs[0], 32);
	put_lv(&flat, zeros, 76);
	put_lv(&flat, ci.data, ci.len);
	put_lv(&flat, sid, 32);
	hash(&flat, h);
	crypto_core_ristretto255_from_hash(g, h);
	crypto_core_ristretto255_scalar_random(y);
	ATF_REQUIRE_EQ(0, crypto_scalarmult_ristretto255(start.share, y, g));
	kx3_start(b, &start, false, now, &started);
	ATF_REQUIRE_EQ(KX3_DONE, started.result);
	ATF_REQUIRE_EQ(129, started.len);
	ATF_REQUIRE_EQ(
	    0, crypto_scalarmult_ristretto255(k, y, started.frame + 65));
	flat.len = 0;
	put_lv(&flat, "CPaceRistretto255_ISK", 21);
	put_lv(&flat, sid, 32);
	put_lv(&flat, k, 32);
	put_lv(&flat, start.share, 32);
	put_lv(&flat, "", 0);
	put_lv(&flat, started.frame + 65, 32);
	put_lv(&flat, "\2\1", 2);
	hash(&flat, isk);
	crypto_auth_hmacsha256_init(&mac, sid, 32);
	crypto_auth_hmacsha256_update(&mac, isk, 64);
	crypto_auth_hmacsha256_update(&mac, ss, keys ? sizeof(ss) : 0);
	crypto_auth_hmacsha256_final(&mac, prk);
	flat.len = 0;
	put(&flat, "weaved/3 th", 11);
	put(&flat, start.header, 14);
	put_lv(&flat, start.hello[0], start.hello_len[0]);
	put_lv(&flat, start.hello[1], start.hello_len[1]);
	put_lv(&flat, start.share, 32);
	message.len = 0;
	put(&message, "\2", 1);
	put(&message, started.frame + 1, 32);
	put(&message, started.frame + 65, 32);
	put_lv(&flat, message.data, message.len);
	hash(&flat, th);
	message.len = 0;
	put(&message, th, 64);
	put(&message, "B\1", 2);
	label_key(prk, "confirm r", th, key);
	crypto_auth_hmacsha256(tag, message.data, message.len, key);
	ATF_CHECK(memcmp(tag, started.frame + 97, 32) == 0);
	message.data[64] = 'A';
	label_key(prk, "confirm i", th, key);
	finish.handle = started.handle;
	finish.len = 33;
	finish.frame[0] = 1;
	crypto_auth_hmacsha256(
	    finish.frame + 1, message.data, message.len, key);
	kx3_finish(b, &finish, now, &finished);
	ATF_REQUIRE_EQ(KX3_DONE, finished.result);
	ATF_CHECK(memcmp(th, finished.keys.th, 64) == 0);
	label_key(prk, "tcp i", th, key);
	ATF_CHECK(memcmp(key, finished.keys.tcp[0], 32) == 0);
	label_key(prk, "tcp r", th, key);
	ATF_CHECK(memcmp(key, finished.keys.tcp[1], 32) == 0);
	label_key(prk, aegis ? "aegis i" : "udp i", th, key);
	ATF_CHECK(memcmp(key, finished.keys.udp[0], 32) == 0);
	label_key(prk, aegis ? "aegis r" : "udp r", th, key);
	ATF_CHECK(memcmp(key, finished.keys.udp[1], 32) == 0);
	label_key(prk, "rekey", th, key);
	ATF_CHECK(memcmp(key, finished.keys.rekey, 32) == 0);
	teardown();
}

TEST(keys_follow_specification)
{
	by_hand(false, false);
	by_hand(true, false);
	by_hand(true, true);
}

TEST(salt_has_label_and_mesh_name)
{
	uint8_t out[32];

	ATF_CHECK_EQ(17, kx3_salt("weave", out, sizeof(out)));
	ATF_CHECK(memcmp("weaved/3 prsweave", out, 17) == 0);
	ATF_CHECK_EQ(0, kx3_salt("weave", out, 16));
}

static void
begin_with_keys(struct run *run, const uint8_t *of_a, const uint8_t *of_b)
{
	now += 3600000; /* earlier failures are forgotten */
	run_begin(run);
	offer_keys(&run->start[0], of_a, of_b);
	offer_keys(&run->start[1], of_a, of_b);
}

static struct session *
session_in(struct kx3 *kx3, const struct imsg_kx3_finished *finished)
{
	ATF_REQUIRE_EQ(KX3_DONE, finished->result);
	return sessions_find(kx3_sessions(kx3), finished->session);
}

/* Returns what a thinks of b's answer in a re-authentication. */
static uint32_t
reauthenticate(struct run *run)
{
	struct imsg_reauth_start start = {.session = run->finished[0].session};
	struct imsg_reauth_started started[2];
	struct imsg_reauth_finished finished;
	struct imsg_kx3_finish finish = {0};

	kx3_reauth_start(a, &start, now, &started[0]);
	start.session = run->finished[1].session;
	start.count = started[0].count;
	memcpy(start.share, started[0].frame, KX3_SHARE_LEN);
	kx3_reauth_start(b, &start, now, &started[1]);
	finish.handle = started[0].handle;
	finish.len = started[1].len;
	memcpy(finish.frame, started[1].frame, KX3_ANSWER_MAX);
	kx3_reauth_finish(a, &finish, now, &finished);
	return finished.result;
}

/* Handshake and re-authentication prove the keys, if both hosts have one. */
TEST(exchanges_prove_host_keys)
{
	struct run run;

	setup(prs[0], prs[0], NULL);
	kx3_set_host_key(a, seeds[0]);
	kx3_set_host_key(b, seeds[1]);
	begin_with_keys(&run, kx3_host_key(a), NULL);
	run_shares(&run);
	run_answer(&run);
	run_confirm(&run);
	ATF_CHECK(
	    sodium_is_zero(session_in(b, &run.finished[1])->key, KX3_KEY_LEN));

	begin_with_keys(&run, kx3_host_key(a), kx3_host_key(b));
	run_shares(&run);
	run_answer(&run);
	run_confirm(&run);
	ATF_CHECK(memcmp(session_in(a, &run.finished[0])->key, kx3_host_key(b),
		      KX3_KEY_LEN) == 0);
	ATF_CHECK(memcmp(session_in(b, &run.finished[1])->key, kx3_host_key(a),
		      KX3_KEY_LEN) == 0);
	ATF_CHECK_EQ(KX3_DONE, reauthenticate(&run));
	kx3_set_host_key(b, seeds[2]);
	ATF_CHECK_EQ(KX3_PASSWORD, reauthenticate(&run));
	teardown();
}

TEST(bad_host_keys_are_refused)
{
	/* zeros, the neutral point, and no point at all */
	static const uint8_t invalid[][KX3_KEY_LEN] = {{0}, {1}, {2}};
	uint8_t borrowed[KX3_KEY_LEN];
	struct run run;

	setup(prs[0], prs[0], NULL);
	kx3_set_host_key(b, seeds[1]);
	/* Without a private key, the engine must not get to offer one. */
	for (size_t i = 0; i < 2; i++) {
		begin_with_keys(
		    &run, i ? kx3_host_key(b) : invalid[0], kx3_host_key(b));
		kx3_start(a, &run.start[0], true, now, &run.started[0]);
		ATF_CHECK_EQ(KX3_SHARE, run.started[0].result);
	}
	kx3_set_host_key(a, seeds[0]);
	for (size_t i = 0; i < 3; i++) {
		begin_with_keys(&run, kx3_host_key(a), invalid[i]);
		kx3_start(a, &run.start[0], true, now, &run.started[0]);
		ATF_CHECK_EQ(KX3_SHARE, run.started[0].result);
	}
	/* b has the password, and claims a key whose private part it lacks. */
	memcpy(borrowed, kx3_host_key(b), sizeof(borrowed));
	kx3_set_host_key(b, seeds[2]);
	memcpy(
	    (uint8_t *)(uintptr_t)kx3_host_key(b), borrowed, sizeof(borrowed));
	begin_with_keys(&run, kx3_host_key(a), borrowed);
	run_shares(&run);
	run_answer(&run);
	ATF_CHECK_EQ(KX3_PASSWORD, run.finished[0].result);
	ATF_CHECK(no_keys(&run.finished[0]));
	teardown();
}
