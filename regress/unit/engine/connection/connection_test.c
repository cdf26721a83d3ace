/*
 * Replays recorded handshakes of original Weave routers to a mesh node, which
 * dials in some tests and is dialled in others. Other tests have a peer that
 * sends nothing, sends too much, or disconnects.
 */
#include <sys/socket.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <sodium.h>

#include "regress/lib/fakes/meshes.h"
#include "regress/lib/test.h"
#include "regress/lib/vectors/vectors.h"

static struct meshes net;
static json_t *file;
static uint8_t *own_secret;

static void
setup(size_t index, const char *password, const char *secret)
{
	file = vectors_load("handshake.json");
	meshes_init(&net);
	net.nodes[index].password = password;
	net.nodes[index].secret = own_secret = secret == NULL
	    ? NULL
	    : vectors_bytes(vectors_get(file, "keys"), secret, NULL);
	node_start(&net, index);
}

static void
teardown(int fd)
{
	if (fd != -1)
		close(fd);
	meshes_free(&net);
	free(own_secret);
	json_decref(file);
}

static bool
up(size_t index)
{
	return node_rows(&net, index, CTL_ESTABLISHED) == 1;
}

/* Sends node 1 the recorded data of the dialling peer. */
static int
play_inbound(const char *transcript, const char *password)
{
	uint8_t *bytes;
	size_t len;
	int fd;

	setup(1, password, "private_b");
	bytes = vectors_bytes(
	    vectors_get(file, transcript), "a_outbound_wrote", &len);
	fd = node_raw(&net, 1, MESHES_NET + 50);
	raw_write(fd, bytes, len);
	free(bytes);
	meshes_run(&net, 100);
	return fd;
}

/* Makes node 0 dial, and sends it the recorded data of the accepting peer. */
static int
play_outbound(const char *transcript, const char *password)
{
	uint8_t *bytes;
	size_t len;

	setup(0, password, "private_a");
	net.raw_listen = MESHES_NET + 50;
	net.raw_accepted = -1;
	NODE_RECV(
	    &net, 0, IMSG_TARGET_ADD, (struct imsg_target){1, "10.0.0.50"});
	meshes_run(&net, 0);
	ATF_REQUIRE(net.raw_accepted != -1);
	bytes = vectors_bytes(
	    vectors_get(file, transcript), "b_inbound_wrote", &len);
	raw_write(net.raw_accepted, bytes, len);
	free(bytes);
	meshes_run(&net, 100);
	return net.raw_accepted;
}

TEST(good_transcripts_connect)
{
	static const struct {
		const char *name, *password;
	} cases[] = {{"plain", NULL}, {"encrypted", "s3cr3t"},
	    {"a_offers_up_to_9", NULL}};
	size_t i;
	int fd;

	for (i = 0; i < 3; i++) {
		fd = play_inbound(cases[i].name, cases[i].password);
		ATF_CHECK_MSG(up(1), "inbound: %s", cases[i].name);
		teardown(fd);
		fd = play_outbound(cases[i].name, cases[i].password);
		ATF_CHECK_MSG(up(0), "outbound: %s", cases[i].name);
		teardown(fd);
	}
}

TEST(bad_transcripts_give_their_causes)
{
	static const struct {
		const char *name, *password;
		enum cause cause;
		bool outbound;
	} cases[] = {
	    {"wrong_password", "other", CAUSE_PASSWORD, false},
	    {"wrong_password", "s3cr3t", CAUSE_PASSWORD, true},
	    {"only_a_has_password", NULL, CAUSE_PASSWORD_THERE, false},
	    {"only_a_has_password", "s3cr3t", CAUSE_PASSWORD_HERE, true},
	    {"only_b_has_password", "s3cr3t", CAUSE_PASSWORD_HERE, false},
	    {"only_b_has_password", NULL, CAUSE_PASSWORD_THERE, true},
	    {"no_common_version", NULL, CAUSE_VERSIONS, true},
	    {"version_1_plain", NULL, CAUSE_VERSIONS, false},
	    {"version_1_encrypted", "s3cr3t", CAUSE_VERSIONS, false},
	};
	size_t i, node;
	int fd;

	for (i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		node = cases[i].outbound ? 0 : 1;
		fd = cases[i].outbound
		    ? play_outbound(cases[i].name, cases[i].password)
		    : play_inbound(cases[i].name, cases[i].password);
		ATF_CHECK_MSG(!up(node), "%s", cases[i].name);
		ATF_CHECK_MSG(node_has_cause(&net, node, cases[i].cause),
		    "%s: %d", cases[i].name, cases[i].cause);
		ATF_CHECK(raw_closed(&net, fd));
		teardown(fd);
	}
}

TEST(raw_handshakes_end_as_vectors_say)
{
	json_t *vectors = vectors_load("handshake.json"), *all, *one;
	uint8_t *bytes;
	size_t i, len;
	bool password;
	int fd;

	all = vectors_get(vectors, "inbound_side_reaction_to_raw_bytes");
	json_array_foreach(all, i, one) {
		password = json_is_true(vectors_get(one, "local_has_password"));
		setup(1, password ? "s3cr3t" : NULL, NULL);
		bytes = vectors_bytes(one, "peer_sends", &len);
		fd = node_raw(&net, 1, MESHES_NET + 50);
		raw_write(fd, bytes, len);
		free(bytes);
		if (json_is_true(vectors_get(one, "peer_then_closes")))
			shutdown(fd, SHUT_WR);
		meshes_run(&net, 100);
		ATF_CHECK_EQ_MSG(json_is_true(vectors_get(one, "accepted")),
		    up(1), "%s", vectors_text(one, "label"));
		teardown(fd);
	}
	json_decref(vectors);
}

/* The handshake works if each byte arrives separately. */
TEST(handshake_works_byte_by_byte)
{
	uint8_t *bytes;
	size_t i, len;
	int fd;

	setup(1, "s3cr3t", "private_b");
	bytes = vectors_bytes(
	    vectors_get(file, "encrypted"), "a_outbound_wrote", &len);
	fd = node_raw(&net, 1, MESHES_NET + 50);
	for (i = 0; i < len; i++) {
		ATF_CHECK(!up(1));
		raw_write(fd, bytes + i, 1);
		meshes_run(&net, 1);
	}
	ATF_CHECK(up(1));
	free(bytes);
	teardown(fd);
}

TEST(header_is_that_of_weave_net)
{
	uint8_t got[8];
	int fd;

	setup(1, NULL, NULL);
	fd = node_raw(&net, 1, MESHES_NET + 50);
	ATF_REQUIRE(raw_read(&net, fd, got, 7));
	ATF_CHECK_EQ(0, memcmp(got, "weave\2\2", 7));
	raw_write(fd, "weave\2\2", 7);
	ATF_REQUIRE(raw_read(&net, fd, got, 1));
	ATF_CHECK_EQ(0, got[0]);
	teardown(fd);
}

TEST(handshake_times_out_after_10_s)
{
	int fd;

	setup(1, "s3cr3t", NULL);
	fd = node_raw(&net, 1, MESHES_NET + 50);
	raw_write(fd, "weave\2\2", 7);
	meshes_run(&net, 9900);
	ATF_CHECK(!raw_closed(&net, fd));
	meshes_run(&net, 200);
	ATF_CHECK(raw_closed(&net, fd));
	ATF_CHECK(node_has_cause(&net, 1, CAUSE_TIMEOUT));
	teardown(fd);
}

TEST(low_order_key_is_refused)
{
	uint8_t intro[7 + 1 + 32] = "weave\2\2\1";
	int fd;

	setup(1, "s3cr3t", NULL);
	fd = node_raw(&net, 1, MESHES_NET + 50);
	raw_write(fd, intro, sizeof(intro));
	meshes_run(&net, 100);
	ATF_CHECK(node_has_cause(&net, 1, CAUSE_KEY));
	ATF_CHECK(raw_closed(&net, fd));
	teardown(fd);
}

/*
 * If the passwords differ, Weave Net's router resets the connection right after
 * it has sent its features. The node must still process these features, so that
 * it reports the right cause.
 */
TEST(reset_after_features_is_blamed_on_password)
{
	int fd;

	fd = play_inbound("wrong_password", "other");
	teardown(fd);

	setup(1, "other", "private_b");
	net.nodes[1].kx_slow = true;
	fd = node_raw(&net, 1, MESHES_NET + 50);
	{
		uint8_t *bytes;
		size_t len;

		bytes = vectors_bytes(vectors_get(file, "wrong_password"),
		    "a_outbound_wrote", &len);
		raw_write(fd, bytes, len);
		free(bytes);
	}
	meshes_run(&net, 10);
	close(fd);
	net.nodes[1].kx_slow = false;
	meshes_run(&net, 100);
	ATF_CHECK(node_has_cause(&net, 1, CAUSE_PASSWORD));
	ATF_CHECK(!node_has_cause(&net, 1, CAUSE_CLOSED_REFUSED));
	teardown(-1);
}

TEST(close_before_features_suggests_password)
{
	uint8_t *bytes;
	size_t len;
	int fd;

	setup(1, "s3cr3t", "private_b");
	bytes = vectors_bytes(
	    vectors_get(file, "encrypted"), "a_outbound_wrote", &len);
	fd = node_raw(&net, 1, MESHES_NET + 50);
	raw_write(fd, bytes, 40);
	free(bytes);
	meshes_run(&net, 10);
	close(fd);
	meshes_run(&net, 10);
	ATF_CHECK(node_has_cause(&net, 1, CAUSE_PASSWORD_CLOSED));
	teardown(-1);
}

/*
 * If the handshake times out before the parent answers, the key exchange is
 * cancelled.
 */
TEST(timeout_cancels_key_exchange)
{
	int fd;

	setup(1, "s3cr3t", NULL);
	net.nodes[1].kx_slow = true;
	fd = node_raw(&net, 1, MESHES_NET + 50);
	raw_write(fd, "weave\2\2", 7);
	meshes_run(&net, 20000);
	ATF_CHECK(raw_closed(&net, fd));
	net.nodes[1].kx_slow = false;
	meshes_run(&net, 100);
	ATF_CHECK_EQ(1, net.nodes[1].kx_cancelled);
	teardown(fd);
}

TEST(silent_connection_ends_after_a_minute)
{
	int fd;

	fd = play_inbound("plain", NULL);
	ATF_CHECK(up(1));
	meshes_run(&net, 59000);
	ATF_CHECK(up(1));
	meshes_run(&net, 2000);
	ATF_CHECK(!up(1));
	ATF_CHECK_EQ(0, net.nodes[1].now_up);
	ATF_CHECK_EQ(net.nodes[1].prepared, net.nodes[1].stopped);
	teardown(fd);
}
