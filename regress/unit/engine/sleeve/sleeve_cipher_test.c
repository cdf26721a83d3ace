/*
 * Encryption of packets in version 3: nonces, epochs, replays, and when keys
 * expire.
 */
#include <sodium.h>
#include <string.h>

#include "common/addr.h"
#include "regress/lib/test.h"
#include "regress/lib/vectors/plain_aegis.h"
#include "weaved/engine/cipher/aegis.h"
#include "weaved/engine/sleeve/sleeve_cipher.h"

#define NAME UINT64_C(0x0a0000000001)
#define LEN 64

/*
 * Defines two test cases: NAME with XSalsa20, and NAME_aegis with AEGIS-256.
 */
#define CIPHERS_TC(name)                                                 \
	static void name(void);                                          \
	TEST(name)                                                       \
	{                                                                \
		name();                                                  \
	}                                                                \
	TEST(name##_aegis)                                               \
	{                                                                \
		if (aegis_name(0) == NULL)                               \
			atf_tc_skip("this CPU has no AES instructions"); \
		aegis = aegis_use(aegis_name(0));                        \
		name();                                                  \
	}                                                                \
	static void name(void)

static bool aegis; /* this test case uses AEGIS-256, not XSalsa20 */
static struct sleeve_cipher a, b;
static struct packet_pool *pool;
static uint8_t keys[2][CIPHER_KEY_LEN];

/* A datagram as sent on the wire. */
struct datagram {
	uint8_t data[256];
	size_t len;
};

static void
setup(void)
{
	ATF_REQUIRE(sodium_init() != -1);
	ATF_REQUIRE((pool = packet_pool_new(2)) != NULL);
	memset(keys[0], 1, sizeof(keys[0]));
	memset(keys[1], 2, sizeof(keys[1]));
	sleeve_cipher_init3(&a, true, aegis, keys);
	sleeve_cipher_init3(&b, false, aegis, keys);
}

static void
teardown(void)
{
	sleeve_cipher_wipe(&a);
	sleeve_cipher_wipe(&b);
	packet_pool_free(pool);
}

static struct datagram
seal(struct sleeve_cipher *from, bool df)
{
	struct packet *packet = packet_get(pool);
	struct datagram out = {.len = 0};
	struct sleeve_sealing sealing;

	ATF_REQUIRE(packet != NULL && sleeve_packet_begin(packet, true));
	memset(packet_append(packet, LEN), 0x5a, LEN);
	ATF_REQUIRE(packet_end_datagram(packet));
	if (sleeve_cipher_reserve(from, 1, df, &sealing)) {
		sleeve_cipher_seal(&sealing, packet, NAME);
		ATF_CHECK(sodium_is_zero(sealing.key.key, CIPHER_KEY_LEN));
		out.len = packet->len;
		memcpy(out.data, packet->data, packet->len);
	}
	packet_put(pool, packet);
	return out;
}

static enum sleeve_opened
open_at(struct sleeve_cipher *to, const struct datagram *in, uint64_t now)
{
	struct datagram copy = *in;
	struct sleeve_datagram datagram = {.data = copy.data, .len = copy.len};
	struct sleeve_opening opening;
	uint64_t peer_id;

	ATF_REQUIRE(sleeve_datagram_pull_name(&datagram, &peer_id));
	sleeve_cipher_choose(to, &datagram, 1, &opening);
	sleeve_cipher_open(&opening, &datagram, 1);
	sleeve_cipher_accept(to, &datagram, 1, &opening, now);
	if (opening.opened[0] == SLEEVE_OPENED) {
		ATF_CHECK_EQ(LEN, datagram.len);
		ATF_CHECK_EQ(0x5a, datagram.data[LEN - 1]);
	}
	return opening.opened[0];
}

static void
next_keys(void)
{
	keys[0][0]++;
	keys[1][0]++;
}

CIPHERS_TC(packet_layout_is_as_documented)
{
	uint8_t nonce[32] = {aegis ? 0x56 : 0x55, 1, 1, 0, 0, 0, 0, 1};
	uint8_t text[LEN], tag[CIPHER_TAG_LEN];
	struct datagram in;

	setup();
	next_keys();
	sleeve_cipher_expect(&b, keys, 0);
	sleeve_cipher_switch(&b);
	seal(&b, true);
	in = seal(&b, true);
	ATF_CHECK_EQ(SLEEVE_SEALED_HEADER + LEN, in.len);
	ATF_CHECK_EQ(NAME, peer_id_get(in.data));
	ATF_CHECK(memcmp(in.data + 6, "\x81\0\0\0\0\0\0\1", 8) == 0);
	memcpy(nonce + (aegis ? 24 : 16), in.data + 6, 8);
	memcpy(text, in.data + 30, LEN);
	if (aegis) {
		plain_aegis_decrypt(keys[1], nonce,
		    (struct plain_aegis_bytes){0}, text, LEN, tag);
		ATF_CHECK(memcmp(tag, in.data + 14, sizeof(tag)) == 0);
	} else
		ATF_CHECK_EQ(0,
		    crypto_secretbox_open_detached(
			text, in.data + 30, in.data + 14, LEN, nonce, keys[1]));
	ATF_CHECK(text[0] == 0x5a && text[LEN - 1] == 0x5a);
	teardown();
}

CIPHERS_TC(datagram_opens_only_once)
{
	struct datagram df, plain, back;

	setup();
	df = seal(&a, true);
	plain = seal(&a, false);
	back = seal(&b, true);
	/* Our own datagram sent back to us is not accepted. */
	ATF_CHECK_EQ(SLEEVE_BAD, open_at(&b, &back, 0));
	ATF_CHECK_EQ(SLEEVE_OPENED, open_at(&b, &df, 0));
	ATF_CHECK_EQ(SLEEVE_REPLAYED, open_at(&b, &df, 0));
	ATF_CHECK_EQ(SLEEVE_OPENED, open_at(&b, &plain, 0));
	ATF_CHECK_EQ(SLEEVE_REPLAYED, open_at(&b, &plain, 0));
	ATF_CHECK_EQ(SLEEVE_OPENED, open_at(&a, &back, 0));
	teardown();
}

/*
 * If any bit after the sender's name is changed, the packet is refused. The
 * unchanged packet is still accepted afterwards.
 */
CIPHERS_TC(any_flipped_bit_is_refused)
{
	struct datagram in, changed;

	setup();
	in = seal(&a, true);
	for (size_t i = 6; i < in.len; i++) {
		changed = in;
		changed.data[i] ^= 0x10;
		ATF_CHECK_EQ(SLEEVE_BAD, open_at(&b, &changed, 0));
	}
	changed = in;
	changed.len = SLEEVE_SEALED_HEADER - 1;
	ATF_CHECK_EQ(SLEEVE_BAD, open_at(&b, &changed, 0));
	ATF_CHECK_EQ(SLEEVE_OPENED, open_at(&b, &in, 0));
	teardown();
}

/*
 * Changes the keys of both ends step by step, as the protocol does. No packet
 * is lost.
 */
CIPHERS_TC(key_change_loses_no_packet)
{
	struct datagram old_a, old_b, late, new_a, new_b;

	setup();
	old_a = seal(&a, true);
	old_b = seal(&b, true);
	late = seal(&a, true);
	next_keys();
	/*
	 * b accepts packets with the new keys before it answers a's request to
	 * change them, because a uses them as soon as it has the answer
	 */
	sleeve_cipher_expect(&b, keys, 1000);
	ATF_CHECK_EQ(SLEEVE_OPENED, open_at(&b, &old_a, 1000));
	sleeve_cipher_expect(&a, keys, 1100);
	sleeve_cipher_switch(&a);
	new_a = seal(&a, true);
	ATF_CHECK_EQ(1, a.sending);
	ATF_CHECK_EQ(0, b.sending);
	ATF_CHECK_EQ(SLEEVE_OPENED, open_at(&a, &old_b, 1200));
	/*
	 * The first packet of the new epoch makes b switch to the new keys as
	 * well.
	 */
	ATF_CHECK_EQ(SLEEVE_OPENED, open_at(&b, &new_a, 2000));
	ATF_CHECK_EQ(1, b.sending);
	new_b = seal(&b, true);
	ATF_CHECK_EQ(SLEEVE_OPENED, open_at(&a, &new_b, 2000));
	/* Packets encrypted with the old keys are accepted for another 10 s. */
	ATF_CHECK_EQ(12000, sleeve_cipher_tick(&b, 11999));
	ATF_CHECK_EQ(SLEEVE_OPENED, open_at(&b, &late, 11999));
	ATF_CHECK_EQ(UINT64_MAX, sleeve_cipher_tick(&b, 12000));
	ATF_CHECK_EQ(SLEEVE_BAD, open_at(&b, &late, 12000));
	ATF_CHECK(sodium_is_zero((const uint8_t *)b.epochs[0].receive_keys,
	    sizeof(b.epochs[0].receive_keys)));
	ATF_CHECK(sodium_is_zero((const uint8_t *)b.epochs[0].send_keys,
	    sizeof(b.epochs[0].send_keys)));
	ATF_CHECK(b.epochs[0].replay[1].current == NULL);
	teardown();
}

/*
 * Each packet of a batch is judged by itself, although the batch mixes packets
 * with and without "don't fragment", two epochs, and garbage.
 */
CIPHERS_TC(mixed_batch_is_checked_per_packet)
{
	static const enum sleeve_opened wanted[] = {SLEEVE_OPENED,
	    SLEEVE_OPENED, SLEEVE_OPENED, SLEEVE_BAD, SLEEVE_OPENED,
	    SLEEVE_OPENED, SLEEVE_REPLAYED, SLEEVE_BAD};
	struct sleeve_datagram batch[8] = {{0}};
	struct sleeve_opening opening;
	struct datagram in[8];
	uint64_t peer_id;

	setup();
	for (int i = 0; i < 3; i++)
		in[i] = seal(&a, i < 2);
	in[3] = in[0];
	in[3].data[40] ^= 1;
	in[3].data[13] = 9;
	next_keys();
	sleeve_cipher_expect(&a, keys, 0);
	sleeve_cipher_expect(&b, keys, 0);
	sleeve_cipher_switch(&a);
	in[4] = seal(&a, true);
	in[5] = seal(&a, true);
	in[6] = in[5];
	in[7].len = 7;
	for (int i = 0; i < 8; i++) {
		batch[i].data = in[i].data;
		batch[i].len = in[i].len;
		ATF_REQUIRE(sleeve_datagram_pull_name(&batch[i], &peer_id));
	}
	sleeve_cipher_choose(&b, batch, 8, &opening);
	sleeve_cipher_open(&opening, batch, 8);
	sleeve_cipher_accept(&b, batch, 8, &opening, 0);
	for (int i = 0; i < 8; i++)
		ATF_CHECK_EQ_MSG(wanted[i], opening.opened[i], "%d", i);
	teardown();
}

/*
 * While a lane decrypts, another one accepts the same packet, or the keys
 * change twice, or so often that the epoch's seven bits are the same again.
 */
CIPHERS_TC(concurrent_changes_cause_no_replay)
{
	static const int changes[] = {0, 2, 128};
	struct sleeve_opening opening;
	uint64_t peer_id;

	for (size_t i = 0; i < 3; i++) {
		struct datagram in, copy;
		struct sleeve_datagram datagram = {.data = copy.data};

		setup();
		in = copy = seal(&a, true);
		datagram.len = copy.len;
		ATF_REQUIRE(sleeve_datagram_pull_name(&datagram, &peer_id));
		sleeve_cipher_choose(&b, &datagram, 1, &opening);
		ATF_CHECK_EQ(SLEEVE_OPENED, open_at(&b, &in, 0));
		for (int n = 0; n < changes[i]; n++) {
			next_keys();
			sleeve_cipher_expect(&b, keys, 0);
		}
		sleeve_cipher_open(&opening, &datagram, 1);
		ATF_CHECK(datagram.ok);
		ATF_CHECK(sodium_is_zero(
		    (const uint8_t *)opening.keys, sizeof(opening.keys)));
		sleeve_cipher_accept(&b, &datagram, 1, &opening, 0);
		ATF_CHECK_EQ(
		    i == 0 ? SLEEVE_REPLAYED : SLEEVE_BAD, opening.opened[0]);
		teardown();
	}
}

/* Even without any traffic, the old keys are deleted after 60 s. */
CIPHERS_TC(old_keys_expire_without_traffic)
{
	struct datagram late;

	setup();
	late = seal(&a, true);
	next_keys();
	sleeve_cipher_expect(&b, keys, 1000);
	ATF_CHECK_EQ(61000, sleeve_cipher_tick(&b, 60999));
	ATF_CHECK_EQ(UINT64_MAX, sleeve_cipher_tick(&b, 61000));
	ATF_CHECK_EQ(SLEEVE_BAD, open_at(&b, &late, 61000));
	/*
	 * Node b has deleted only the old keys for receiving. It still sends
	 * with the old keys, until it switches to the new ones.
	 */
	late = seal(&b, true);
	ATF_CHECK_EQ(SLEEVE_OPENED, open_at(&a, &late, 61000));
	sleeve_cipher_switch(&b);
	ATF_CHECK(sodium_is_zero((const uint8_t *)b.epochs[0].send_keys,
	    sizeof(b.epochs[0].send_keys)));
	teardown();
}

/*
 * After new keys are installed, sleeve_cipher_confirmed() returns false until a
 * packet encrypted with them has arrived.
 */
CIPHERS_TC(key_is_confirmed_by_first_packet)
{
	struct datagram old, fresh;

	setup();
	ATF_CHECK(sleeve_cipher_confirmed(&b));
	old = seal(&a, true);
	next_keys();
	sleeve_cipher_expect(&b, keys, 0);
	sleeve_cipher_expect(&a, keys, 0);
	sleeve_cipher_switch(&a);
	fresh = seal(&a, true);
	ATF_CHECK_EQ(SLEEVE_OPENED, open_at(&b, &old, 0));
	ATF_CHECK(!sleeve_cipher_confirmed(&b));
	ATF_CHECK_EQ(SLEEVE_OPENED, open_at(&b, &fresh, 0));
	ATF_CHECK(sleeve_cipher_confirmed(&b));
	teardown();
}

/*
 * When the first packet of an epoch arrives, the keys of the previous epoch get
 * a short time to live. Here, the first packet of epoch 1 arrives so late that
 * the keys of epoch 2 have already taken the place of epoch 0's keys in memory.
 * The keys of epoch 2 must not get the short time instead.
 */
CIPHERS_TC(late_first_packet_does_not_expire_next_keys)
{
	struct datagram late, fresh;

	setup();
	next_keys();
	sleeve_cipher_expect(&b, keys, 0);
	sleeve_cipher_expect(&a, keys, 0);
	sleeve_cipher_switch(&a);
	late = seal(&a, true);
	next_keys();
	sleeve_cipher_expect(&b, keys, 10000);
	ATF_CHECK_EQ(SLEEVE_OPENED, open_at(&b, &late, 10001));
	/*
	 * Side b still sends with epoch 1, because side a has not yet shown
	 * that it can receive epoch 2.
	 */
	ATF_CHECK_EQ(1, b.sending);
	sleeve_cipher_tick(&b, 30000);
	sleeve_cipher_expect(&a, keys, 30000);
	sleeve_cipher_switch(&a);
	fresh = seal(&a, true);
	ATF_CHECK_EQ(SLEEVE_OPENED, open_at(&b, &fresh, 30000));
	ATF_CHECK_EQ(2, b.sending);
	teardown();
}

/*
 * The receiver keeps the keys of at most two epochs, and never again accepts
 * packets of older epochs.
 */
CIPHERS_TC(only_two_epochs_are_accepted)
{
	struct datagram packets[300];

	setup();
	for (uint64_t epoch = 0; epoch < 300; epoch++) {
		if (epoch > 0) {
			next_keys();
			sleeve_cipher_expect(&b, keys, epoch);
			sleeve_cipher_expect(&a, keys, epoch);
			sleeve_cipher_switch(&a);
		}
		packets[epoch] = seal(&a, true);
		ATF_REQUIRE_EQ(
		    SLEEVE_OPENED, open_at(&b, &packets[epoch], epoch));
		ATF_CHECK_EQ(epoch, b.sending);
		ATF_CHECK_EQ(
		    SLEEVE_REPLAYED, open_at(&b, &packets[epoch], epoch));
		if (epoch > 0)
			ATF_CHECK_EQ(SLEEVE_REPLAYED,
			    open_at(&b, &packets[epoch - 1], epoch));
		for (uint64_t old = 0; old + 1 < epoch; old++)
			ATF_CHECK(
			    SLEEVE_OPENED != open_at(&b, &packets[old], epoch));
	}
	teardown();
}

CIPHERS_TC(exhausted_or_held_key_seals_nothing)
{
	setup();
	a.epochs[0].sequence[1] = SLEEVE_COUNTER_MAX - 1;
	ATF_CHECK(seal(&a, true).len > 0);
	ATF_CHECK_EQ(0, seal(&a, true).len);
	ATF_CHECK_EQ(0, seal(&a, false).len);
	next_keys();
	sleeve_cipher_expect(&a, keys, 0);
	sleeve_cipher_switch(&a);
	ATF_CHECK(seal(&a, false).len > 0);
	ATF_CHECK_EQ(1, sleeve_cipher_sealed(&a));
	a.held = true;
	ATF_CHECK_EQ(0, seal(&a, false).len);
	next_keys();
	sleeve_cipher_expect(&a, keys, 0);
	ATF_CHECK_EQ(0, seal(&a, false).len);
	sleeve_cipher_switch(&a);
	ATF_CHECK(seal(&a, false).len > 0);
	teardown();
}

/*
 * A packet whose number is up to 8192 below the newest one is accepted; a much
 * older packet is refused.
 */
CIPHERS_TC(replay_window_is_8192_packets)
{
	struct datagram first, second, newest;

	setup();
	first = seal(&a, true);
	second = seal(&a, true);
	a.epochs[0].sequence[1] = 8193;
	newest = seal(&a, true);
	ATF_CHECK_EQ(SLEEVE_OPENED, open_at(&b, &newest, 0));
	ATF_CHECK_EQ(SLEEVE_OPENED, open_at(&b, &second, 0));
	a.epochs[0].sequence[1] = UINT64_C(5) << REPLAY_HALF_BITS;
	newest = seal(&a, true);
	ATF_CHECK_EQ(SLEEVE_OPENED, open_at(&b, &newest, 0));
	ATF_CHECK_EQ(SLEEVE_REPLAYED, open_at(&b, &first, 0));
	teardown();
}
