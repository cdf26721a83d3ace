/*
 * Rekeying of an established connection: messages, key chain, times and errors.
 */
#include <sodium.h>
#include <string.h>

#include "regress/lib/fakes/meshes.h"
#include "regress/lib/test.h"
#include "weaved/engine/connection/rekey.h"
#include "weaved/engine/connection/record.h"

static const uint8_t chain[REKEY_KEY_LEN] = {4}, th[REKEY_HASH_LEN] = {5};
static struct rekey a, b;

static void
setup(bool aegis)
{
	ATF_REQUIRE(sodium_init() != -1);
	rekey_init(&a, true, aegis, chain, th, REKEY_INTERVAL, 1000);
	rekey_init(&b, false, aegis, chain, th, REKEY_INTERVAL, 1000);
}

/*
 * Computes the new keys from the secret of side "a" with the formula of
 * protocol.md 6, and checks that side "a" has them.
 */
static void
expect_keys(const uint8_t *secret, const uint8_t *ask, const uint8_t *answer,
    const uint8_t *old)
{
	uint8_t input[32 * 3 + 4 + 64], rk[32], key[32], info[9 + 8 + 64 + 1];
	const char *label = a.aegis ? "weaved/3 aegis r" : "weaved/3 udp r";
	size_t len = strlen(label) + 1;
	crypto_auth_hmacsha256_state mac;

	ATF_REQUIRE_EQ(0, crypto_scalarmult(input, secret, answer + 4));
	memcpy(input + 32, ask + 4, 32);
	memcpy(input + 64, answer + 4, 32);
	memcpy(input + 96, ask, 4);
	memcpy(input + 100, th, 64);
	crypto_auth_hmacsha256_init(&mac, old, 32);
	crypto_auth_hmacsha256_update(&mac, input, sizeof(input));
	crypto_auth_hmacsha256_final(&mac, rk);
	memcpy(info, label, len);
	memcpy(info + len, th, 64);
	info[len + 64] = 1;
	crypto_auth_hmacsha256(key, info, len + 65, rk);
	ATF_CHECK(memcmp(key, a.next.udp[1], sizeof(key)) == 0);
	memcpy(info, "weaved/3 rekey", 15);
	memcpy(info + 15, th, 64);
	info[79] = 1;
	crypto_auth_hmacsha256(key, info, 80, rk);
	ATF_CHECK(memcmp(key, a.chain, sizeof(key)) == 0);
}

static void
rounds(bool aegis)
{
	uint8_t ask[REKEY_BODY_LEN], answer[REKEY_BODY_LEN];
	uint8_t done[REKEY_DONE_LEN], secret[32], old[32];

	setup(aegis);
	for (uint32_t epoch = 1; epoch < 300; epoch++) {
		memcpy(old, a.chain, sizeof(old));
		rekey_request(&a, ask);
		memcpy(secret, a.secret, sizeof(secret));
		ATF_CHECK_EQ(epoch, (uint32_t)(ask[2] << 8 | ask[3]));
		ATF_REQUIRE(rekey_recv(&b, ask, sizeof(ask)));
		ATF_REQUIRE(rekey_answer(&b, answer, 2000));
		ATF_REQUIRE(
		    rekey_complete(&a, answer, sizeof(answer), done, 2000));
		ATF_REQUIRE(rekey_done(&b, done, sizeof(done)));
		expect_keys(secret, ask, answer, old);
		ATF_CHECK(memcmp(&a.next, &b.next, sizeof(a.next)) == 0);
		ATF_CHECK(memcmp(a.chain, b.chain, sizeof(a.chain)) == 0);
		ATF_CHECK(sodium_is_zero(a.secret, sizeof(a.secret)));
		rekey_advance_epoch(&a);
		rekey_advance_epoch(&b);
		ATF_CHECK(
		    sodium_is_zero((const uint8_t *)&a.next, sizeof(a.next)));
		ATF_CHECK_EQ(epoch, a.epoch);
	}
}

TEST(both_sides_derive_same_keys)
{
	rounds(false);
	rounds(true);
}

TEST(unexpected_messages_are_refused)
{
	uint8_t ask[REKEY_BODY_LEN], answer[REKEY_BODY_LEN];
	uint8_t other[REKEY_BODY_LEN], done[REKEY_DONE_LEN];

	setup(false);
	/*
	 * Messages that answer no request are refused, and so is a request to
	 * node a: node a dialled, and only the dialling node may send requests.
	 */
	ATF_CHECK(!rekey_done(&b, (const uint8_t *)"\0\0\0\1", 4));
	ATF_CHECK(!rekey_complete(&a, answer, sizeof(answer), done, 1));
	rekey_request(&a, ask);
	ATF_CHECK(!rekey_recv(&a, ask, sizeof(ask)));
	/*
	 * A wrong length, a wrong epoch and a public key that gives a zero
	 * secret are refused.
	 */
	ATF_CHECK(!rekey_recv(&b, ask, sizeof(ask) - 1));
	memcpy(other, ask, sizeof(other));
	other[3] = 2;
	ATF_CHECK(!rekey_recv(&b, other, sizeof(other)));
	memset(other, 0, sizeof(other));
	other[3] = 1;
	ATF_CHECK(rekey_recv(&b, other, sizeof(other)));
	ATF_CHECK(!rekey_answer(&b, answer, 1));
	setup(false);
	rekey_request(&a, ask);
	ATF_REQUIRE(rekey_recv(&b, ask, sizeof(ask)));
	ATF_CHECK(!rekey_recv(&b, ask, sizeof(ask)));
	ATF_REQUIRE(rekey_answer(&b, answer, 1));
	/* While a request is in progress, a second one is refused. */
	ATF_CHECK(!rekey_recv(&b, ask, sizeof(ask)));
	memset(other, 0, sizeof(other));
	other[3] = 1;
	ATF_CHECK(!rekey_complete(&a, other, sizeof(other), done, 1));
	setup(false);
	rekey_request(&a, ask);
	ATF_REQUIRE(rekey_recv(&b, ask, sizeof(ask)));
	ATF_REQUIRE(rekey_answer(&b, answer, 1));
	ATF_REQUIRE(rekey_complete(&a, answer, sizeof(answer), done, 1));
	ATF_CHECK(!rekey_complete(&a, answer, sizeof(answer), done, 1));
	ATF_CHECK(!rekey_done(&b, done, sizeof(done) - 1));
	done[3]++;
	ATF_CHECK(!rekey_done(&b, done, sizeof(done)));
}

TEST(interval_has_jitter)
{
	uint64_t least = UINT64_MAX, most = 0;

	for (int i = 0; i < 1000; i++) {
		setup(false);
		least = a.due < least ? a.due : least;
		most = a.due > most ? a.due : most;
	}
	ATF_CHECK(least >= 121000 && least < 121500);
	ATF_CHECK(most > 123500 && most <= 124000);
}

/*
 * Encrypts messages in two epochs. The counter restarts with each epoch, and
 * old messages are not accepted.
 */
TEST(old_epoch_records_are_refused)
{
	static const uint8_t keys[2][32] = {{1}, {2}}, next[32] = {3};
	uint8_t box[4][WIRE_TAG_LEN + 5], text[5];
	struct record from, to;

	ATF_REQUIRE(sodium_init() != -1);
	record_key3(&from, true, keys);
	record_key3(&to, false, keys);
	for (int i = 0; i < 4; i++) {
		if (i == 2)
			record_next_epoch(&from.send, next);
		record_seal(&from, box[i], (const uint8_t *)"hello", 5);
	}
	for (int i = 0; i < 4; i++) {
		if (i == 2)
			record_next_epoch(&to.receive, next);
		ATF_REQUIRE(record_open(&to, text, box[i], sizeof(box[i])));
		ATF_CHECK(memcmp("hello", text, 5) == 0);
	}
	/*
	 * Each message is accepted only in order, once, and in its own
	 * direction.
	 */
	ATF_CHECK(!record_open(&to, text, box[3], sizeof(box[3])));
	record_key3(&to, false, keys);
	ATF_CHECK(!record_open(&to, text, box[1], sizeof(box[1])));
	record_key3(&to, true, keys);
	ATF_CHECK(!record_open(&to, text, box[0], sizeof(box[0])));
	ATF_CHECK(!record_open(&to, text, box[0], WIRE_TAG_LEN - 1));
	/* Check the nonce against the specification. */
	memset(text, 0, sizeof(text));
	{
		uint8_t nonce[24] = {0x54, 0, 0, 0, 0, 1};

		nonce[23] = 1;
		ATF_CHECK_EQ(0,
		    crypto_secretbox_open_easy(
			text, box[3], sizeof(box[3]), nonce, next));
	}
}

static struct meshes net;

static void
connect_pair(uint64_t interval)
{
	meshes_init(&net);
	for (size_t i = 0; i < 2; i++) {
		net.nodes[i].password = "s3cr3t";
		net.nodes[i].conf.rekey_interval = interval;
		node_protocol(&net, i, "hardened");
		node_start(&net, i);
	}
	node_target(&net, 0, 1);
	meshes_run(&net, 1000);
	ATF_REQUIRE(meshes_full(&net, 2));
}

static bool
same_keys(void)
{
	return memcmp(net.nodes[0].udp_keys, net.nodes[1].udp_keys,
		   sizeof(net.nodes[0].udp_keys)) == 0;
}

/*
 * An idle connection is rekeyed every two minutes, for an hour, and stays up.
 */
TEST(idle_connection_is_rekeyed)
{
	uint8_t first[2][WIRE_KEY_LEN];
	unsigned dials;

	connect_pair(REKEY_INTERVAL);
	memcpy(first, net.nodes[0].udp_keys, sizeof(first));
	dials = net.nodes[0].dials + net.nodes[1].dials;
	meshes_run(&net, 119000 - 1000);
	ATF_CHECK_EQ(0, net.nodes[0].rekeys);
	meshes_run(&net, 6000);
	ATF_CHECK_EQ(1, net.nodes[0].rekeys);
	ATF_CHECK_EQ(1, net.nodes[1].rekeys);
	ATF_CHECK_EQ(1, net.nodes[0].switches);
	ATF_CHECK_EQ(1, net.nodes[1].switches);
	ATF_CHECK(memcmp(first, net.nodes[0].udp_keys, sizeof(first)) != 0);
	ATF_CHECK(same_keys());
	meshes_run(&net, 3600000);
	ATF_CHECK(net.nodes[0].rekeys >= 29 && net.nodes[0].rekeys <= 31);
	ATF_CHECK(same_keys());
	ATF_CHECK_EQ(dials, net.nodes[0].dials + net.nodes[1].dials);
	ATF_CHECK_EQ(0, net.nodes[0].holds + net.nodes[1].holds);
	ATF_CHECK(meshes_full(&net, 2));
	meshes_free(&net);
}

TEST(rekeying_each_second_keeps_keys_equal)
{
	connect_pair(1000);
	meshes_run(&net, 600000);
	ATF_CHECK(net.nodes[0].rekeys > 500);
	ATF_CHECK_EQ(net.nodes[0].rekeys, net.nodes[1].rekeys);
	ATF_CHECK(same_keys());
	ATF_CHECK(meshes_full(&net, 2));
	meshes_free(&net);
}

TEST(dialler_rekeys_by_volume)
{
	connect_pair(REKEY_INTERVAL);
	/* Node 1 does not start the rekeying, because it has not dialled. */
	net.nodes[1].volume = REKEY_VOLUME;
	meshes_run(&net, 20000);
	ATF_CHECK_EQ(0, net.nodes[0].rekeys);
	net.nodes[0].volume = REKEY_VOLUME;
	meshes_run(&net, 20000);
	ATF_CHECK_EQ(1, net.nodes[0].rekeys);
	ATF_CHECK_EQ(1, net.nodes[1].rekeys);
	net.nodes[0].volume = 2 * REKEY_VOLUME;
	meshes_run(&net, 20000);
	ATF_CHECK_EQ(2, net.nodes[1].rekeys);
	meshes_free(&net);
}

/*
 * Rekeying is delayed while a node still receives packets with the previous
 * keys.
 */
static void
waits(size_t who)
{
	connect_pair(REKEY_INTERVAL);
	net.nodes[who].unsettled = true;
	meshes_run(&net, 118000);
	ATF_CHECK_EQ(0, net.nodes[0].rekeys);
	meshes_run(&net, REKEY_CONFIRM - 1000);
	ATF_CHECK_EQ(0, net.nodes[0].rekeys);
	ATF_CHECK_EQ(0, net.nodes[1].rekeys);
	/*
	 * After REKEY_CONFIRM the nodes rekey, even if packets with the
	 * previous keys still arrive.
	 */
	meshes_run(&net, 7000);
	ATF_CHECK_EQ(1, net.nodes[0].rekeys);
	ATF_CHECK_EQ(1, net.nodes[1].rekeys);
	meshes_run(&net, 117000);
	net.nodes[who].unsettled = false;
	meshes_run(&net, 7000);
	ATF_CHECK_EQ(2, net.nodes[0].rekeys);
	ATF_CHECK_EQ(2, net.nodes[1].rekeys);
	ATF_CHECK(same_keys());
	ATF_CHECK_EQ(0, net.nodes[0].stopped + net.nodes[1].stopped);
	meshes_free(&net);
}

TEST(dialler_waits_for_old_keys_to_drain)
{
	waits(0);
}

TEST(listener_waits_for_old_keys_to_drain)
{
	waits(1);
}

/*
 * If the peer never rekeys, we send nothing after 180 s and end the connection
 * after 240 s.
 */
TEST(connection_ends_if_peer_never_rekeys)
{
	meshes_init(&net);
	for (size_t i = 0; i < 2; i++) {
		net.nodes[i].password = "s3cr3t";
		net.nodes[i].conf.rekey_interval = UINT32_MAX;
		node_protocol(&net, i, "hardened");
		node_start(&net, i);
	}
	node_target(&net, 0, 1);
	meshes_run(&net, 179000);
	ATF_CHECK_EQ(0, net.nodes[0].holds + net.nodes[1].holds);
	ATF_CHECK(meshes_full(&net, 2));
	meshes_run(&net, 2000);
	ATF_CHECK_EQ(1, net.nodes[0].holds);
	ATF_CHECK_EQ(1, net.nodes[1].holds);
	meshes_run(&net, 58000);
	ATF_CHECK_EQ(0, net.nodes[0].stopped);
	meshes_run(&net, 2000);
	ATF_CHECK(net.nodes[0].stopped + net.nodes[1].stopped >= 2);
	meshes_free(&net);
}

static void
keep_row(void *arg, uint32_t type, const void *row, size_t len)
{
	if (type == CTL_CONNECTION)
		memcpy(arg, row, len);
}

/* Keys age while the host sleeps. When the host wakes, it renews them. */
TEST(keys_are_renewed_after_suspend)
{
	struct ctl_connection row = {0};

	connect_pair(REKEY_INTERVAL);
	mesh_set_slept(net.nodes[0].mesh, 100000);
	/*
	 * The total time that the host has slept can seem to shrink a little,
	 * because it is the difference of two clocks. That has no effect.
	 */
	mesh_set_slept(net.nodes[0].mesh, 99999);
	meshes_run(&net, 1000);
	ATF_CHECK_EQ(0, net.nodes[0].rekeys);
	mesh_show(
	    net.nodes[0].mesh, CTL_SHOW_CONNECTIONS, keep_row, &row, net.now);
	ATF_CHECK(row.key_age >= 100 && row.key_age <= 103);
	ATF_CHECK(row.auth_age >= 100 && row.auth_age <= 103);
	ATF_CHECK(row.rekey_in >= 15 && row.rekey_in <= 23);
	mesh_set_slept(net.nodes[0].mesh, 130000);
	meshes_run(&net, 1000);
	ATF_CHECK_EQ(1, net.nodes[0].rekeys);
	mesh_show(
	    net.nodes[0].mesh, CTL_SHOW_CONNECTIONS, keep_row, &row, net.now);
	ATF_CHECK_EQ(1, row.epoch);
	ATF_CHECK(row.key_age <= 1);
	ATF_CHECK(row.auth_age >= 130 && row.auth_age <= 134);
	ATF_CHECK_EQ(0, net.nodes[0].holds);
	/*
	 * If the host has slept for a quarter of an hour, its keys are too old,
	 * and the connection ends.
	 */
	mesh_set_slept(net.nodes[1].mesh, 900000);
	meshes_run(&net, 1000);
	ATF_CHECK(net.nodes[1].stopped > 0);
	meshes_free(&net);
}
