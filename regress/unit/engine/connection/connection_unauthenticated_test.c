/*
 * A stranger without the password dials nodes, and is dialled by them, many
 * times. With version 2, a node with protocol "mixed" sends the stranger
 * nothing encrypted, so the stranger cannot test guesses at the password. With
 * version 3, a handshake shows the stranger only whether its guess at the
 * password was right. It has one guess in a handshake if it dialled, and two if
 * the node dialled (protocol.md 4).
 *
 * Two more checks prove that these tests would notice a success: the stranger
 * recognises a right guess, and it finds the password of a node with protocol
 * "weave", which does send something encrypted.
 */
#include <sys/socket.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <sodium.h>

#include "common/log.h"
#include "regress/lib/fakes/meshes.h"
#include "regress/lib/test.h"
#include "weaved/engine/connection/wire.h"
#include "weaved/ipc/hello.h"
#include "weaved/ipc/hkdf.h"
#include "weaved/ipc/keylabel.h"
#include "weaved/parent/exchange/cpace.h"
#include "weaved/parent/exchange/kx3.h"

/*
 * How many times the stranger tries to get in if SOAK_OPERATIONS is not set.
 * HARDENED_TRIES is for protocol version 3, where each try takes longer.
 */
#define TRIES 2000
#define HARDENED_TRIES 250
/* the stranger's address in the first try; each try uses the next address */
#define UNKNOWN_SRC (MESHES_NET + 1000)
#define NAME UINT64_C(0x0b0000000001)
#define WORDS (sizeof(words) / sizeof(words[0]))
#define RIGHT 2 /* index of the real password in words[] */
#define FRAME(len) (WIRE_LENGTH_LEN + (len))
#define REJECT "\0\0\0\2\xff\1"
#define OLD_INTRO (WIRE_HEADER_LEN + 1 + 32) /* header, flag and key */

static const char *const words[] = {
    "letmein", "weave", "s3cr3t", "password", "hunter2"};
static struct meshes net;

/* What the stranger knows of one handshake of version 3. */
struct run {
	bool outbound; /* the stranger dialled */
	int fd;
	size_t guess[KX3_SLOTS_MAX];
	uint8_t header[2][WIRE_HEADER_LEN];
	uint8_t hello[2][HELLO_LEN];
	uint8_t sid[32];
	uint8_t channel[64];
	size_t channel_len;
	uint8_t scalar[KX3_SLOTS_MAX][CPACE_LEN];
	uint8_t share[CPACE_LEN]; /* share of the dialling end */
	uint8_t answer[KX3_ANSWER_MAX]; /* answer of the other end */
	uint8_t th[KX3_HASH_LEN];
};

static void
begin(const char *dialler, const char *listener)
{
	ATF_REQUIRE(sodium_init() != -1);
	log_set_level(LOGLEVEL_ERROR);
	meshes_init(&net);
	net.nodes[0].password = net.nodes[1].password = words[RIGHT];
	node_protocol(&net, 0, dialler);
	node_protocol(&net, 1, listener);
	node_start(&net, 0);
	node_start(&net, 1);
}

/* Returns how often to try: SOAK_OPERATIONS if it is set, else "otherwise". */
static int
tries_or(int otherwise)
{
	const char *text = getenv("SOAK_OPERATIONS");

	return text != NULL ? atoi(text) : otherwise;
}

/* Returns the index of the wrong password for this attempt. */
static size_t
wrong_word(int try)
{
	size_t word = (size_t)try % (WORDS - 1);

	return word + (word >= RIGHT);
}

/* Connects the stranger to node 1. Returns the stranger's socket. */
static int
dial(int try)
{
	return node_raw(&net, 1, UNKNOWN_SRC + (uint32_t)try);
}

/*
 * Makes node 0 dial the stranger. Returns the stranger's socket for this
 * connection.
 */
static int
listen_for(int try)
{
	struct mesh *mesh = net.nodes[0].mesh;
	struct imsg_target target = {1};

	net.raw_listen = UNKNOWN_SRC + (uint32_t)try;
	net.raw_accepted = -1;
	ipv4_format(net.raw_listen, target.text);
	mesh_handle_parent(mesh, IMSG_TARGET_ADD, &target, net.now);
	meshes_run(&net, 100);
	/* so that the node does not dial again */
	mesh_handle_parent(
	    mesh, IMSG_TARGET_REMOVE, &(struct imsg_target_id){1}, net.now);
	ATF_REQUIRE(net.raw_accepted != -1);
	return net.raw_accepted;
}

/* Lets this much time pass and reads everything that has arrived. */
static size_t
receive(int fd, uint8_t *buf, size_t size, uint64_t ms)
{
	ssize_t n;
	size_t len = 0;

	meshes_run(&net, ms);
	while (len < size &&
	    (n = recv(fd, buf + len, size - len, MSG_DONTWAIT)) > 0)
		len += (size_t)n;
	return len;
}

static void
take(int fd, uint8_t *body, size_t len)
{
	uint8_t length[WIRE_LENGTH_LEN];

	ATF_REQUIRE(raw_read(&net, fd, length, sizeof(length)));
	ATF_REQUIRE_EQ(len, wire_length_get(length));
	ATF_REQUIRE(raw_read(&net, fd, body, len));
}

static void
give(int fd, const uint8_t *body, size_t len)
{
	uint8_t length[WIRE_LENGTH_LEN];

	wire_length_put(len, length);
	raw_write(fd, length, sizeof(length));
	raw_write(fd, body, len);
}

/* The functions from here to dials() do the handshake of version 3 by hand. */

static void
generator_of(const struct run *run, size_t word, uint8_t g[CPACE_LEN])
{
	uint8_t prs[KX3_PRS_LEN];

	crypto_hash_sha256(
	    prs, (const uint8_t *)words[word], strlen(words[word]));
	cpace_generator(g, (struct cpace_bytes){prs, sizeof(prs)},
	    (struct cpace_bytes){run->channel, run->channel_len},
	    (struct cpace_bytes){run->sid, sizeof(run->sid)});
}

static void
hash_frames(
    const struct run *run, const char *label, crypto_hash_sha512_state *state)
{
	crypto_hash_sha512_init(state);
	crypto_hash_sha512_update(state, (const uint8_t *)label, strlen(label));
	for (int i = 0; i < 2; i++)
		crypto_hash_sha512_update(
		    state, run->header[i], WIRE_HEADER_LEN);
	for (int i = 0; i < 2; i++)
		cpace_hash(state, run->hello[i], HELLO_LEN);
}

static void
run_hellos(struct run *run)
{
	uint8_t nonce[HELLO_NONCE_LEN], peer_id[6], hash[64];
	int ours = run->outbound ? 0 : 1;
	struct hello hello;
	crypto_hash_sha512_state state;

	randombytes_buf(nonce, sizeof(nonce));
	ATF_REQUIRE(
	    raw_read(&net, run->fd, run->header[!ours], WIRE_HEADER_LEN));
	wire_header_put(run->header[ours], 3, 3);
	raw_write(run->fd, run->header[ours], WIRE_HEADER_LEN);
	hello_put(run->hello[ours], (enum hello_role)ours, NAME, nonce);
	give(run->fd, run->hello[ours], HELLO_LEN);
	take(run->fd, run->hello[!ours], HELLO_LEN);
	hash_frames(run, "weaved/3 sid", &state);
	crypto_hash_sha512_final(&state, hash);
	memcpy(run->sid, hash, sizeof(run->sid));
	run->channel_len =
	    cpace_put(run->channel, sizeof(run->channel), "weaved/3", 8);
	for (int i = 0; i < 2; i++) {
		ATF_REQUIRE(hello_get(run->hello[i], HELLO_LEN, &hello));
		peer_id_put(hello.peer_id, peer_id);
		run->channel_len += cpace_put(run->channel + run->channel_len,
		    sizeof(run->channel) - run->channel_len, peer_id, 6);
	}
	run->channel_len += cpace_put(run->channel + run->channel_len,
	    sizeof(run->channel) - run->channel_len, "weave", 5);
}

static uint8_t *
slot_share(struct run *run, size_t slot)
{
	return run->answer + 1 + slot * (KX3_SHARE_LEN + KX3_TAG_LEN);
}

static void
run_transcript(struct run *run)
{
	uint8_t shares[1 + KX3_SLOTS_MAX * CPACE_LEN];
	crypto_hash_sha512_state state;

	hash_frames(run, "weaved/3 th", &state);
	cpace_hash(&state, run->share, CPACE_LEN);
	shares[0] = run->answer[0];
	for (size_t i = 0; i < run->answer[0]; i++)
		memcpy(
		    shares + 1 + i * CPACE_LEN, slot_share(run, i), CPACE_LEN);
	cpace_hash(&state, shares, 1 + run->answer[0] * (size_t)CPACE_LEN);
	crypto_hash_sha512_final(&state, run->th);
}

/*
 * Computes the confirmation tag that one side sends if both have computed this
 * shared point. "side" is "i" for the initiator, or "r" for the responder.
 */
static void
tag_of(struct run *run, size_t slot, const uint8_t point[CPACE_LEN],
    const char *side, uint8_t tag[KX3_TAG_LEN])
{
	static const char label[] = "CPaceRistretto255_ISK";
	const uint8_t data[2] = {run->answer[0], (uint8_t)slot};
	uint8_t isk[64], prk[32], key[32];
	uint8_t end[2] = {(uint8_t)(side[0] == 'i' ? 'A' : 'B'), (uint8_t)slot};
	crypto_hash_sha512_state hash;
	crypto_auth_hmacsha256_state mac;
	char name[16] = "confirm ";

	crypto_hash_sha512_init(&hash);
	cpace_hash(&hash, label, sizeof(label) - 1);
	cpace_hash(&hash, run->sid, sizeof(run->sid));
	cpace_hash(&hash, point, CPACE_LEN);
	cpace_hash(&hash, run->share, CPACE_LEN);
	cpace_hash(&hash, NULL, 0);
	cpace_hash(&hash, slot_share(run, slot), CPACE_LEN);
	cpace_hash(&hash, data, sizeof(data));
	crypto_hash_sha512_final(&hash, isk);
	hkdf_extract(prk, isk, sizeof(isk), run->sid, sizeof(run->sid));
	strlcat(name, side, sizeof(name));
	keylabel_derive(key, prk, name, run->th);
	crypto_auth_hmacsha256_init(&mac, key, sizeof(key));
	crypto_auth_hmacsha256_update(&mac, run->th, sizeof(run->th));
	crypto_auth_hmacsha256_update(&mac, end, sizeof(end));
	crypto_auth_hmacsha256_final(&mac, tag);
}

static bool
tag_fits(struct run *run, const uint8_t point[CPACE_LEN])
{
	uint8_t tag[KX3_TAG_LEN];

	tag_of(run, 0, point, "r", tag);
	return memcmp(tag, slot_share(run, 0) + KX3_SHARE_LEN, sizeof(tag)) ==
	    0;
}

/*
 * Returns true if the node's tag can be computed from the point, or from the
 * product of the point and the stranger's scalar.
 */
static bool
point_fits(struct run *run, const uint8_t point[CPACE_LEN])
{
	uint8_t product[CPACE_LEN];

	ATF_REQUIRE_EQ(
	    0, crypto_scalarmult_ristretto255(product, run->scalar[0], point));
	return tag_fits(run, product) || tag_fits(run, point);
}

/*
 * Returns true if the stranger can tell from the node's tag that it guessed the
 * right password. Tries to compute the tag from either of two points: the
 * node's share, as in the protocol, or the sum of both shares.
 */
static bool
guess_fits(struct run *run)
{
	const uint8_t *peer = slot_share(run, 0);
	uint8_t sum[CPACE_LEN];

	crypto_core_ristretto255_add(sum, run->share, peer);
	return point_fits(run, peer) || point_fits(run, sum);
}

/*
 * Returns true if the stranger can tell from the node's tag that "word" is the
 * password, although the stranger guessed another word in this handshake. That
 * must be impossible. Otherwise the stranger could test many words with one
 * handshake. CPace derives a point, called the generator, from each word. Tries
 * to compute the tag from either of two points:
 *
 *   1. the node's share, minus the generator of the guess, plus the generator
 *      of "word"
 *   2. the generator of "word"
 */
static bool
word_fits(struct run *run, size_t word)
{
	uint8_t g[2][CPACE_LEN], moved[CPACE_LEN];

	generator_of(run, run->guess[0], g[0]);
	generator_of(run, word, g[1]);
	crypto_core_ristretto255_sub(moved, slot_share(run, 0), g[0]);
	crypto_core_ristretto255_add(moved, moved, g[1]);
	return point_fits(run, moved) || point_fits(run, g[1]);
}

/*
 * Lets the stranger dial the node and run the handshake up to the node's
 * answer. The stranger's guess at the password is words[guess].
 */
static void
run_dial(struct run *run, int try, size_t guess)
{
	uint8_t g[CPACE_LEN];

	memset(run, 0, sizeof(*run));
	run->outbound = true;
	run->guess[0] = guess;
	run->fd = dial(try);
	run_hellos(run);
	generator_of(run, guess, g);
	crypto_core_ristretto255_scalar_random(run->scalar[0]);
	ATF_REQUIRE(cpace_share(run->share, run->scalar[0], g));
	give(run->fd, run->share, CPACE_LEN);
	take(run->fd, run->answer, 1 + KX3_SHARE_LEN + KX3_TAG_LEN);
	ATF_REQUIRE_EQ(1, run->answer[0]);
	run_transcript(run);
}

/*
 * Sends the stranger's confirmation and returns how many bytes arrive
 * afterwards.
 */
static size_t
run_confirm(struct run *run, uint8_t *buf, size_t size)
{
	uint8_t point[CPACE_LEN], confirm[KX3_CONFIRM_LEN] = {0};
	size_t len;

	ATF_REQUIRE_EQ(0,
	    crypto_scalarmult_ristretto255(
		point, run->scalar[0], slot_share(run, 0)));
	tag_of(run, 0, point, "i", confirm + 1);
	give(run->fd, confirm, sizeof(confirm));
	len = receive(run->fd, buf, size, 200);
	close(run->fd);
	return len;
}

static void
dials(const char *protocol, int tries)
{
	uint8_t buf[8192];
	struct run run;

	begin("hardened", protocol);
	for (int try = 0; try < tries; try++) {
		run_dial(&run, try, wrong_word(try));
		ATF_REQUIRE(!guess_fits(&run));
		for (size_t word = 0; word < WORDS; word++)
			ATF_REQUIRE(!word_fits(&run, word));
		ATF_REQUIRE_EQ(6, run_confirm(&run, buf, sizeof(buf)));
		ATF_REQUIRE(memcmp(buf, REJECT, 6) == 0);
	}
	/*
	 * With the right guess the test finds the password, which proves that
	 * the test works.
	 */
	run_dial(&run, tries, RIGHT);
	ATF_CHECK(guess_fits(&run));
	run_confirm(&run, buf, sizeof(buf));
	ATF_CHECK_EQ(0, node_rows(&net, 1, CTL_ESTABLISHED));
	meshes_free(&net);
}

TEST(caller_cannot_test_guesses_offline)
{
	dials("hardened", tries_or(HARDENED_TRIES));
}

/*
 * Answers a node that has dialled the stranger. The answer tests two guesses at
 * the password, words[first] and words[second]. Returns how many bytes the node
 * sends afterwards.
 */
static size_t
run_listen(struct run *run, int try, size_t first, size_t second, uint8_t *buf,
    size_t size)
{
	uint8_t g[CPACE_LEN], point[CPACE_LEN];

	memset(run, 0, sizeof(*run));
	run->guess[0] = first;
	run->guess[1] = second;
	run->fd = listen_for(try);
	run_hellos(run);
	take(run->fd, run->share, CPACE_LEN);
	run->answer[0] = KX3_SLOTS_MAX;
	for (size_t i = 0; i < KX3_SLOTS_MAX; i++) {
		generator_of(run, run->guess[i], g);
		crypto_core_ristretto255_scalar_random(run->scalar[i]);
		ATF_REQUIRE(cpace_share(slot_share(run, i), run->scalar[i], g));
	}
	run_transcript(run);
	for (size_t i = 0; i < KX3_SLOTS_MAX; i++) {
		ATF_REQUIRE_EQ(0,
		    crypto_scalarmult_ristretto255(
			point, run->scalar[i], run->share));
		tag_of(run, i, point, "r", slot_share(run, i) + KX3_SHARE_LEN);
	}
	give(run->fd, run->answer, sizeof(run->answer));
	size = receive(run->fd, buf, size, 200);
	close(run->fd);
	return size;
}

/*
 * When a node dials the stranger, the node reveals only a key share, which says
 * nothing about the password. If the stranger answers with wrong guesses at the
 * password, it always gets the same refusal of six bytes.
 */
TEST(listener_gets_only_key_share)
{
	int tries = tries_or(HARDENED_TRIES);
	uint8_t buf[8192];
	struct run run;

	begin("hardened", "hardened");
	for (int try = 0; try < tries; try++) {
		ATF_REQUIRE_EQ(6,
		    run_listen(&run, try, wrong_word(try), wrong_word(try + 1),
			buf, sizeof(buf)));
		ATF_REQUIRE(memcmp(buf, REJECT, 6) == 0);
	}
	/*
	 * The stranger gets the confirmation and the features if one of its two
	 * guesses is right.
	 */
	ATF_CHECK(run_listen(&run, tries, wrong_word(0), RIGHT, buf,
		      sizeof(buf)) > FRAME(KX3_CONFIRM_LEN));
	meshes_free(&net);
}

/*
 * Starts a handshake of version 2. "kind" decides whether the public key is
 * valid, and whether a first frame follows.
 */
static void
old_intro(int fd, int kind, uint8_t secret[32])
{
	uint8_t intro[OLD_INTRO] = "weave\2\2\1", frame[512];
	size_t len = 64 + (size_t)kind % 256;

	randombytes_buf(secret, 32);
	crypto_scalarmult_base(intro + 8, secret);
	if (kind % 4 == 3) { /* public keys of low order: 0 and 1 */
		memset(intro + 8, 0, 32);
		intro[8] = (kind & 4) != 0;
	}
	raw_write(fd, intro, sizeof(intro));
	randombytes_buf(frame, sizeof(frame));
	if (kind % 4 != 0)
		give(fd, frame, len);
}

/*
 * Tries each password in the array "words" on the first encrypted frame.
 * Returns the index of the right one, or WORDS if none is right. outbound says
 * whether the frame's sender dialled.
 */
static size_t
old_crack(
    const uint8_t *last_rx, size_t len, bool outbound, const uint8_t secret[32])
{
	const uint8_t *box = last_rx + OLD_INTRO + WIRE_LENGTH_LEN;
	uint8_t shared[32], key[32], nonce[24] = {0}, text[4096];
	crypto_hash_sha256_state hash;

	ATF_REQUIRE_EQ(0, crypto_box_beforenm(shared, last_rx + 8, secret));
	nonce[0] = outbound ? 0xc0 : 0x40;
	for (size_t i = 0; i < WORDS; i++) {
		crypto_hash_sha256_init(&hash);
		crypto_hash_sha256_update(&hash, shared, sizeof(shared));
		crypto_hash_sha256_update(
		    &hash, (const uint8_t *)words[i], strlen(words[i]));
		crypto_hash_sha256_final(&hash, key);
		if (crypto_secretbox_open_easy(text, box,
			len - OLD_INTRO - WIRE_LENGTH_LEN, nonce, key) == 0)
			return i;
	}
	return WORDS;
}

#define BATCH 100 /* simultaneous tries, because each lasts until a timeout */

TEST(mixed_caller_gets_only_intro)
{
	uint8_t buf[8192], secret[32];
	int tries = tries_or(TRIES), fds[BATCH];

	begin("weave", "mixed");
	for (int try = 0; try < tries; try += BATCH) {
		for (int i = 0; i < BATCH; i++) {
			fds[i] = dial(try + i);
			old_intro(fds[i], try + i, secret);
			meshes_run(&net, 10);
		}
		meshes_run(&net, 12000);
		for (int i = 0; i < BATCH; i++) {
			ATF_REQUIRE_EQ(
			    OLD_INTRO, receive(fds[i], buf, sizeof(buf), 0));
			ATF_REQUIRE_EQ(0, recv(fds[i], buf, 1, MSG_DONTWAIT));
			close(fds[i]);
		}
	}
	meshes_free(&net);
}

TEST(listener_gets_only_intro)
{
	uint8_t buf[8192], secret[32];
	int tries = tries_or(TRIES), fd;

	begin("mixed", "hardened");
	for (int try = 0; try < tries; try++) {
		fd = listen_for(try);
		old_intro(fd, try, secret);
		ATF_REQUIRE_EQ(OLD_INTRO, receive(fd, buf, sizeof(buf), 12000));
		ATF_REQUIRE_EQ(0, recv(fd, buf, 1, MSG_DONTWAIT));
		close(fd);
	}
	meshes_free(&net);
}

/*
 * A node with protocol "weave" is as weak as Weave Net's router: any stranger
 * can find its password.
 */
TEST(weave_protocol_allows_offline_guesses)
{
	uint8_t buf[8192], secret[32];
	size_t len;
	int fd;

	begin("weave", "weave");
	fd = dial(0);
	old_intro(fd, 0, secret);
	len = receive(fd, buf, sizeof(buf), 100);
	ATF_REQUIRE(len > OLD_INTRO + WIRE_LENGTH_LEN);
	ATF_CHECK_EQ(RIGHT, old_crack(buf, len, false, secret));
	close(fd);
	fd = listen_for(0);
	old_intro(fd, 0, secret);
	len = receive(fd, buf, sizeof(buf), 100);
	ATF_REQUIRE(len > OLD_INTRO + WIRE_LENGTH_LEN);
	ATF_CHECK_EQ(RIGHT, old_crack(buf, len, true, secret));
	close(fd);
	meshes_free(&net);
}

/*
 * With version 3, a node in mixed mode reveals as little as one in hardened
 * mode.
 */
TEST(mixed_mode_reveals_no_more_with_version_3)
{
	dials("mixed", HARDENED_TRIES);
}
