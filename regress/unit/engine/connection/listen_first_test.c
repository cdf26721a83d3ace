/*
 * A node that listens first (protocol.md 2) sends a stranger nothing with
 * which the stranger could test guesses of the password.
 */
#include <string.h>
#include <unistd.h>

#include <sodium.h>

#include "regress/lib/fakes/meshes.h"
#include "regress/lib/test.h"
#include "weaved/engine/connection/features.h"
#include "weaved/engine/connection/wire.h"

#define INTRO (7 + 1 + 32) /* header, flag, key */

static struct meshes net;

static void
setup(void)
{
	meshes_init(&net);
	net.nodes[0].password = "s3cr3t";
	net.nodes[0].conf.listen_first = true;
	node_start(&net, 0);
}

/* Exchanges keys and derives the session key for this password. */
static int
introduce(const char *password, uint8_t key[32])
{
	uint8_t secret[32], intro[INTRO] = "weave\2\2\1", got[INTRO];
	crypto_hash_sha256_state hash;
	int fd;

	randombytes_buf(secret, sizeof(secret));
	crypto_scalarmult_base(intro + 8, secret);
	fd = node_raw(&net, 0, MESHES_NET + 50);
	raw_write(fd, intro, sizeof(intro));
	ATF_REQUIRE(raw_read(&net, fd, got, sizeof(got)));
	ATF_REQUIRE_EQ(0, crypto_box_beforenm(key, got + 8, secret));
	crypto_hash_sha256_init(&hash);
	crypto_hash_sha256_update(&hash, key, 32);
	crypto_hash_sha256_update(
	    &hash, (const uint8_t *)password, strlen(password));
	crypto_hash_sha256_final(&hash, key);
	return fd;
}

static void
send_sealed(int fd, const uint8_t key[32], const uint8_t *text, size_t len)
{
	static uint8_t box[4096];

	wire_length_put(len + WIRE_TAG_LEN, box);
	wire_seal(key, true, 0, box + 4, text, len);
	raw_write(fd, box, 4 + WIRE_TAG_LEN + len);
}

static void
send_features(int fd, const uint8_t key[32])
{
	struct features features = {.peer_id = 0x0b0000000001,
	    .uid = 5,
	    .conn_id = 9,
	    .has_overlays = true,
	    .overlays = "sleeve"};
	uint8_t text[FEATURES_MAX];
	size_t len;

	len = features_encode(&features, text, sizeof(text));
	send_sealed(fd, key, text, len);
}

/*
 * Requires that the node sends nothing more and closes the connection only at
 * its deadline.
 */
static void
check_mute(int fd, enum cause cause)
{
	uint8_t byte;

	meshes_run(&net, 9000);
	ATF_CHECK(!raw_read(&net, fd, &byte, 1));
	ATF_CHECK(!raw_closed(&net, fd));
	if (cause != CAUSE_NONE)
		ATF_CHECK(node_has_cause(&net, 0, cause));
	meshes_run(&net, 1500);
	ATF_CHECK(!raw_read(&net, fd, &byte, 1));
	ATF_CHECK(raw_closed(&net, fd));
	ATF_CHECK_EQ(0, node_rows(&net, 0, CTL_ESTABLISHED));
	close(fd);
	meshes_free(&net);
}

TEST(node_is_silent_before_peer_speaks)
{
	uint8_t key[32];
	int fd;

	setup();
	fd = introduce("s3cr3t", key);
	check_mute(fd, CAUSE_NONE);
}

TEST(node_answers_features_of_peer)
{
	uint8_t key[32], length[4], box[2048], nonce[24] = {0x40};
	int fd;

	setup();
	fd = introduce("s3cr3t", key);
	send_features(fd, key);
	ATF_REQUIRE(raw_read(&net, fd, length, sizeof(length)));
	ATF_REQUIRE(wire_length_get(length) <= sizeof(box));
	ATF_REQUIRE(raw_read(&net, fd, box, wire_length_get(length)));
	ATF_CHECK_EQ(0,
	    crypto_secretbox_open_easy(
		box, box, wire_length_get(length), nonce, key));
	ATF_CHECK_EQ(1, node_rows(&net, 0, CTL_ESTABLISHED));
	close(fd);
	meshes_free(&net);
}

/*
 * If the parent is too busy for a key exchange, the node asks it again, and the
 * dialling peer waits.
 */
TEST(handshake_waits_for_busy_parent)
{
	uint8_t intro[INTRO] = "weave\2\2\1", got[INTRO];
	int fd;

	setup();
	net.nodes[0].kx_busy = 5;
	fd = node_raw(&net, 0, MESHES_NET + 50);
	raw_write(fd, intro, sizeof(intro));
	meshes_run(&net, 2000);
	ATF_CHECK(raw_read(&net, fd, got, sizeof(got)));
	ATF_CHECK_EQ(6, net.nodes[0].kx_started);
	close(fd);
	meshes_free(&net);
}

/* If the parent stays busy, the peer gets only our header. */
TEST(peer_gets_only_header_if_parent_stays_busy)
{
	uint8_t intro[INTRO] = "weave\2\2\1", got[INTRO];
	int fd;

	setup();
	net.nodes[0].kx_busy = UINT32_MAX;
	fd = node_raw(&net, 0, MESHES_NET + 50);
	raw_write(fd, intro, sizeof(intro));
	meshes_run(&net, 11000);
	ATF_CHECK(node_has_cause(&net, 0, CAUSE_FAILURES));
	ATF_CHECK(raw_read(&net, fd, got, WIRE_HEADER_LEN));
	ATF_CHECK(!raw_read(&net, fd, got, 1));
	ATF_CHECK(raw_closed(&net, fd));
	close(fd);
	meshes_free(&net);
}

TEST(listener_stays_silent_on_wrong_password)
{
	uint8_t key[32];
	int fd;

	setup();
	fd = introduce("other", key);
	send_features(fd, key);
	check_mute(fd, CAUSE_PASSWORD);
}

TEST(listener_stays_silent_on_rubbish)
{
	uint8_t key[32];
	int fd;

	setup();
	fd = introduce("s3cr3t", key);
	send_sealed(fd, key, (const uint8_t *)"rubbish", 7);
	check_mute(fd, CAUSE_BAD_FEATURES);
}

TEST(listener_stays_silent_on_long_frame)
{
	static const uint8_t text[WIRE_FIRST_FRAME_MAX];
	uint8_t key[32];
	int fd;

	setup();
	fd = introduce("s3cr3t", key);
	send_sealed(fd, key, text, sizeof(text));
	check_mute(fd, CAUSE_TOO_LONG);
}

/*
 * After an error a connection stays open and silent, to tell a stranger
 * nothing. It can be closed at any time to make room for others.
 */
TEST(silenced_connections_make_room_for_new_ones)
{
	uint8_t intro[INTRO + WIRE_LENGTH_LEN] = "weave\2\2\1";
	size_t closed = 0;
	int fds[150];

	setup();
	/* the last four bytes announce a frame that is too long */
	memset(intro + 8, 0xff, sizeof(intro) - 8);
	for (size_t i = 0; i < 150; i++) {
		fds[i] = node_raw(&net, 0, MESHES_NET + 50 + (uint32_t)i);
		raw_write(fds[i], intro, sizeof(intro));
		meshes_run(&net, 0);
	}
	for (size_t i = 0; i < 150; i++) {
		closed += raw_closed(&net, fds[i]);
		close(fds[i]);
	}
	ATF_CHECK_EQ(22, closed);
	meshes_free(&net);
}

TEST(node_connects_to_peer_that_speaks_first)
{
	size_t dialler;

	for (dialler = 0; dialler < 2; dialler++) {
		setup();
		net.nodes[1].password = "s3cr3t";
		node_start(&net, 1);
		node_target(&net, dialler, 1 - dialler);
		meshes_run(&net, 1000);
		ATF_CHECK(meshes_full(&net, 2));
		meshes_free(&net);
	}
}

TEST(two_nodes_that_listen_first_time_out)
{
	setup();
	net.nodes[1].password = "s3cr3t";
	net.nodes[1].conf.listen_first = true;
	node_start(&net, 1);
	node_target(&net, 0, 1);
	meshes_run(&net, 11000);
	ATF_CHECK(node_has_cause(&net, 0, CAUSE_TIMEOUT));
	ATF_CHECK(node_has_cause(&net, 1, CAUSE_TIMEOUT));
	meshes_free(&net);
}
