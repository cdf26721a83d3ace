/*
 * Protocol version 3 over socket pairs. Either both ends establish the
 * connection or both report the cause, even if an attacker is between them
 * (protocol.md 2 and 4).
 */
#include <sys/socket.h>
#include <string.h>
#include <unistd.h>

#include <sodium.h>

#include "regress/lib/fakes/meshes.h"
#include "regress/lib/test.h"
#include "weaved/engine/connection/features.h"
#include "weaved/engine/mesh/mesh_internal.h"
#include "weaved/engine/topology/delta.h"
#include "weaved/engine/connection/wire.h"
#include "weaved/ipc/hello.h"
#include "weaved/parent/exchange/kx3.h"

#define UNKNOWN_SRC (MESHES_NET + 50)

static struct meshes net;

/* Prepares nodes 0 and 1 with these protocols. Node 0 will dial node 1. */
static void
start(const char *a, const char *b)
{
	meshes_init(&net);
	net.nodes[0].password = net.nodes[1].password = "s3cr3t";
	net.nodes[0].conf.aegis = net.nodes[1].conf.aegis = true;
	net.nodes[0].conf.partial = net.nodes[1].conf.partial = true;
	node_protocol(&net, 0, a);
	node_protocol(&net, 1, b);
}

static void
go(void)
{
	node_start(&net, 0);
	node_start(&net, 1);
	node_target(&net, 0, 1);
	meshes_run(&net, 999); /* less than the time to the first retry */
}

struct version_search {
	uint32_t version;
};

static void
version_row(void *arg, uint32_t type, const void *data, size_t len)
{
	const struct ctl_connection *row = data;
	struct version_search *search = arg;

	if (type == CTL_CONNECTION && row->state == CTL_ESTABLISHED)
		search->version = row->version;
}

static uint32_t
version(size_t index)
{
	struct version_search search = {0};

	mesh_show(net.nodes[index].mesh, CTL_SHOW_CONNECTIONS, version_row,
	    &search, net.now);
	return search.version;
}

static void
expect_version(uint32_t wanted)
{
	ATF_CHECK(node_neighbours(&net, 0, 1));
	ATF_CHECK(node_neighbours(&net, 1, 0));
	ATF_CHECK_EQ(wanted, version(0));
	ATF_CHECK_EQ(wanted, version(1));
	meshes_free(&net);
}

static void
expect_cause(size_t index, enum cause cause, const char *count)
{
	ATF_CHECK_MSG(
	    node_has_cause(&net, index, cause), "%zu: %d", index, cause);
	/* A wrong password counts only after this time. */
	net.now += MISMATCH_GRACE;
	ATF_CHECK_MSG(node_counter(&net, index, count) >= 1 &&
		node_counter(&net, index, count) != UINT64_MAX,
	    "%zu: %s", index, count);
	net.now -= MISMATCH_GRACE;
	ATF_CHECK_EQ(0, node_rows(&net, index, CTL_ESTABLISHED));
}

TEST(protocol_settings_choose_version)
{
	static const struct {
		const char *a, *b;
		uint32_t version;
	} cases[] = {
	    {"hardened", "hardened", 3},
	    {"hardened", "mixed", 3},
	    {"mixed", "hardened", 3},
	    {"mixed", "mixed", 3},
	    {"mixed", "weave", 2},
	    {"weave", "mixed", 2},
	    {"weave", "weave", 2},
	};

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		start(cases[i].a, cases[i].b);
		go();
		expect_version(cases[i].version);
	}
}

TEST(both_ends_name_incompatible_versions)
{
	for (int dials = 0; dials < 2; dials++) {
		start(
		    dials ? "hardened" : "weave", dials ? "weave" : "hardened");
		go();
		expect_cause(
		    0, CAUSE_VERSIONS, "mesh.handshake.failed.versions");
		expect_cause(
		    1, CAUSE_VERSIONS, "mesh.handshake.failed.versions");
		ATF_CHECK(
		    node_has_cause(&net, dials ? 0 : 1, CAUSE_VERSIONS_OURS));
		ATF_CHECK(
		    node_has_cause(&net, dials ? 1 : 0, CAUSE_VERSIONS_THEIRS));
		meshes_free(&net);
	}
}

TEST(wrong_password_is_named_and_can_be_corrected)
{
	start("hardened", "mixed");
	net.nodes[1].password = "another";
	go();
	expect_cause(0, CAUSE_PASSWORD, "mesh.handshake.failed.password");
	expect_cause(1, CAUSE_PASSWORD_PEER, "mesh.handshake.failed.password");
	/*
	 * After many failed handshakes, the parent refuses further ones for a
	 * while. This must not keep the nodes from connecting once both have
	 * the right password.
	 */
	meshes_run(&net, 600000);
	ATF_CHECK(node_rows(&net, 0, CTL_ESTABLISHED) == 0);
	net.nodes[1].password = "s3cr3t";
	node_set_passwords(&net.nodes[0]);
	node_set_passwords(&net.nodes[1]);
	meshes_run(&net, 900000);
	expect_version(3);
}

TEST(either_password_slot_connects)
{
	start("hardened", "hardened");
	net.nodes[1].password = "older";
	net.nodes[1].second = "s3cr3t";
	go();
	expect_version(3);
	start("hardened", "hardened");
	net.nodes[1].second = "newer";
	go();
	expect_version(3);
	start("hardened", "hardened");
	net.nodes[1].password = "older";
	net.nodes[1].second = "newer";
	go();
	expect_cause(0, CAUSE_PASSWORD, "mesh.handshake.failed.password");
	meshes_free(&net);
}

TEST(first_try_of_a_rotation_is_no_failed_handshake)
{
	start("hardened", "hardened");
	net.nodes[0].password = "newer";
	net.nodes[0].second = "s3cr3t";
	go();
	meshes_run(&net, 2 * MISMATCH_GRACE);
	for (size_t i = 0; i < 2; i++)
		ATF_CHECK_EQ(
		    0, node_counter(&net, i, "mesh.handshake.failed.password"));
	expect_version(3);
}

/*
 * If its first password is refused, the dialling node immediately tries the
 * second one. If that is refused, too, the node waits before it dials again.
 */
TEST(second_password_is_dialled_at_once)
{
	start("hardened", "hardened");
	net.nodes[0].password = "newer";
	net.nodes[0].second = "s3cr3t";
	go();
	ATF_CHECK_EQ(2, net.nodes[0].dials);
	expect_version(3);
	start("hardened", "hardened");
	net.nodes[0].password = "newer";
	net.nodes[0].second = "newest";
	go();
	ATF_CHECK_EQ(2, net.nodes[0].dials);
	expect_cause(0, CAUSE_PASSWORD, "mesh.handshake.failed.password");
	meshes_free(&net);
	/* Without a second password there is no immediate retry. */
	start("hardened", "hardened");
	net.nodes[0].password = "newer";
	go();
	ATF_CHECK_EQ(1, net.nodes[0].dials);
	meshes_free(&net);
}

/*
 * A node in the middle of a password change fails repeatedly with the first
 * password, until its handshakes are delayed. It must still be able to try the
 * second password.
 */
TEST(delayed_node_still_tries_second_password)
{
	start("hardened", "hardened");
	net.nodes[0].second = "newer";
	net.nodes[1].conf.discovery = false; /* so that only node 0 dials */
	go();
	ATF_REQUIRE_EQ(1, node_rows(&net, 0, CTL_ESTABLISHED));
	net.nodes[0].password = "newer";
	net.nodes[0].second = "s3cr3t";
	node_set_passwords(&net.nodes[0]);
	for (int i = 0; i < 5; i++) {
		node_reauth_all(&net, 0);
		meshes_run(&net, 61000);
	}
	ATF_CHECK_EQ(1, node_rows(&net, 0, CTL_ESTABLISHED));
	meshes_cut(&net, 0, 1);
	meshes_run(&net, 60000);
	ATF_CHECK_EQ(0, node_rows(&net, 0, CTL_ESTABLISHED));
	meshes_heal(&net, 0, 1);
	meshes_run(&net, 600000);
	ATF_CHECK_EQ(1, node_rows(&net, 0, CTL_ESTABLISHED));
	meshes_free(&net);
}

/*
 * When a password is revoked, only the connections authenticated with it end.
 */
static void
password_gone(const char *protocol, bool dialled)
{
	struct mesh *mesh;

	start(protocol, protocol);
	if (strcmp(protocol, "hardened") == 0)
		net.nodes[1].second = "newer";
	go();
	mesh = net.nodes[dialled].mesh;
	node_password_gone(&net, dialled, 0);
	node_password_gone(&net, dialled, node_serial("newer"));
	meshes_run(&net, 1000);
	ATF_CHECK(node_neighbours(&net, 0, 1));
	node_password_gone(&net, dialled, node_serial("s3cr3t"));
	mesh_tick(mesh, net.now);
	ATF_CHECK_EQ(0, node_rows(&net, dialled, CTL_ESTABLISHED));
	meshes_free(&net);
}

TEST(removed_password_ends_handshake)
{
	password_gone("hardened", false);
	password_gone("hardened", true);
	password_gone("weave", false);
	password_gone("weave", true);
}

TEST(peer_without_password_is_refused)
{
	start("mixed", "weave");
	net.nodes[1].password = NULL;
	go();
	ATF_CHECK(node_has_cause(&net, 0, CAUSE_PASSWORD_HERE));
	ATF_CHECK_EQ(0, node_rows(&net, 0, CTL_ESTABLISHED));
	meshes_free(&net);
}

/* An attacker between two nodes, who can read and change everything. */
struct man {
	int a; /* descriptor of the connection with node 0, which dialled */
	int b; /* descriptor of the connection with node 1 */
};

static struct man
man_between(const char *a, const char *b)
{
	struct man man;

	start(a, b);
	net.raw_listen = net.nodes[3].addr;
	node_start(&net, 0);
	node_start(&net, 1);
	node_target(&net, 0, 3);
	meshes_run(&net, 0);
	man.a = net.raw_accepted;
	man.b = node_raw(&net, 1, UNKNOWN_SRC);
	meshes_run(&net, 0);
	return man;
}

static void
man_done(struct man man)
{
	ATF_CHECK_EQ(0, node_rows(&net, 0, CTL_ESTABLISHED));
	ATF_CHECK_EQ(0, node_rows(&net, 1, CTL_ESTABLISHED));
	close(man.a);
	close(man.b);
	meshes_free(&net);
}

/*
 * Passes on the header that a node has sent, but replaces it by "header" if
 * that is not NULL.
 */
static void
pass_header(int from, int to, const char *header)
{
	uint8_t bytes[WIRE_HEADER_LEN];

	ATF_REQUIRE(raw_read(&net, from, bytes, sizeof(bytes)));
	raw_write(
	    to, header != NULL ? (const void *)header : bytes, sizeof(bytes));
}

/*
 * Reads one frame including its length. Returns 0 at the end of the connection.
 */
static size_t
take_frame(int from, uint8_t *frame, size_t size)
{
	size_t len;

	if (!raw_read(&net, from, frame, WIRE_LENGTH_LEN))
		return 0;
	len = wire_length_get(frame);
	ATF_REQUIRE(WIRE_LENGTH_LEN + len <= size);
	ATF_REQUIRE(raw_read(&net, from, frame + WIRE_LENGTH_LEN, len));
	return WIRE_LENGTH_LEN + len;
}

static void
pass_frame(int from, int to)
{
	uint8_t frame[8192];
	size_t len = take_frame(from, frame, sizeof(frame));

	ATF_REQUIRE(len > 0);
	raw_write(to, frame, len);
}

TEST(downgrade_attack_is_detected)
{
	struct man man = man_between("mixed", "mixed");
	uint8_t bytes[33];

	pass_header(man.a, man.b, "weave\2\2");
	pass_header(man.b, man.a, "weave\2\2");
	ATF_REQUIRE(raw_read(&net, man.a, bytes, sizeof(bytes)));
	raw_write(man.b, bytes, sizeof(bytes));
	ATF_REQUIRE(raw_read(&net, man.b, bytes, sizeof(bytes)));
	raw_write(man.a, bytes, sizeof(bytes));
	meshes_run(&net, 9000);
	ATF_CHECK(!raw_read(&net, man.a, bytes, 1));
	ATF_CHECK(!raw_read(&net, man.b, bytes, 1));
	meshes_run(&net, 2000);
	expect_cause(0, CAUSE_DOWNGRADE, "mesh.handshake.failed.downgrade");
	expect_cause(1, CAUSE_DOWNGRADE, "mesh.handshake.failed.downgrade");
	man_done(man);
}

/*
 * The attacker changes the versions that one node offers. Both nodes would
 * still use version 3, but they must notice the change.
 */
TEST(edited_versions_are_noticed)
{
	struct man man = man_between("mixed", "mixed");

	pass_header(man.a, man.b, "weave\3\3");
	pass_header(man.b, man.a, NULL);
	pass_frame(man.a, man.b);
	pass_frame(man.b, man.a);
	pass_frame(man.a, man.b);
	pass_frame(man.b, man.a);
	pass_frame(man.a, man.b);
	meshes_run(&net, 100);
	expect_cause(0, CAUSE_PASSWORD, "mesh.handshake.failed.password");
	expect_cause(1, CAUSE_PASSWORD, "mesh.handshake.failed.password");
	man_done(man);
}

/* If an attacker forwards everything unchanged, the connection works. */
TEST(handshake_forwarded_unchanged_succeeds)
{
	struct man man = man_between("hardened", "mixed");

	pass_header(man.a, man.b, NULL);
	pass_header(man.b, man.a, NULL);
	for (int i = 0; i < 3; i++) {
		pass_frame(man.a, man.b);
		if (i < 2)
			pass_frame(man.b, man.a);
	}
	pass_frame(man.a, man.b);
	pass_frame(man.b, man.a);
	meshes_run(&net, 100);
	ATF_CHECK_EQ(1, node_rows(&net, 0, CTL_ESTABLISHED));
	ATF_CHECK_EQ(1, node_rows(&net, 1, CTL_ESTABLISHED));
	close(man.a);
	close(man.b);
	meshes_free(&net);
}

/* Passes on all further bytes, so that only the nodes can stop a connection. */
static void
pass_rest(struct man man)
{
	const int ends[2] = {man.a, man.b};
	uint8_t bytes[8192];
	ssize_t len;

	for (int i = 0; i < 40; i++) {
		while ((len = recv(ends[i % 2], bytes, sizeof(bytes),
			    MSG_DONTWAIT)) > 0)
			send(ends[!(i % 2)], bytes, (size_t)len, MSG_NOSIGNAL);
		if (len == 0)
			shutdown(ends[!(i % 2)], SHUT_WR);
		meshes_run(&net, 5);
	}
}

/*
 * Drops a frame, changes its last byte, or sends it twice. The connection must
 * fail.
 */
static void
meddle(int which, int how)
{
	struct man man = man_between("hardened", "hardened");
	uint8_t frame[8192];
	size_t len;

	pass_header(man.a, man.b, NULL);
	pass_header(man.b, man.a, NULL);
	for (int i = 0; i <= which; i++) {
		int from = i % 2 == 0 ? man.a : man.b;
		int to = i % 2 == 0 ? man.b : man.a;

		/*
		 * Frames alternate: node a sends HELLO, share and confirmation;
		 * node b sends HELLO and answer.
		 */
		len = take_frame(from, frame, sizeof(frame));
		ATF_REQUIRE(len > 0);
		if (i == which && how == 1)
			frame[len - 1] ^= 1;
		if (i != which || how != 0)
			raw_write(to, frame, len);
		if (i == which && how == 2)
			raw_write(to, frame, len);
	}
	if (how == 0)
		meshes_run(&net, 6100);
	else
		pass_rest(man);
	ATF_CHECK_MSG(node_rows(&net, 0, CTL_ESTABLISHED) == 0 &&
		node_rows(&net, 1, CTL_ESTABLISHED) == 0,
	    "frame %d, way %d", which, how);
	if (how == 0)
		ATF_CHECK_MSG(
		    node_has_cause(&net, which % 2 == 0 ? 1 : 0, CAUSE_TIMEOUT),
		    "frame %d", which);
	close(man.a);
	close(man.b);
	meshes_free(&net);
}

TEST(altered_handshake_fails)
{
	struct man man = man_between("hardened", "hardened");

	/* A man in the middle who changes nothing gets a connection. */
	pass_rest(man);
	ATF_CHECK_EQ(1, node_rows(&net, 0, CTL_ESTABLISHED));
	close(man.a);
	close(man.b);
	meshes_free(&net);
	man = man_between("hardened", "hardened");
	pass_header(man.a, man.b, "weave\2\3");
	pass_rest(man);
	man_done(man);
	for (int which = 0; which < 5; which++)
		for (int how = 0; how < 3; how++)
			meddle(which, how);
}

/*
 * The cipher for packets is AEGIS-256, and checksums are partial, only if both
 * nodes offer it.
 */
TEST(aegis_needs_both_sides)
{
	static const char *const protocols[] = {"hardened", "mixed", "weave"};

	for (int i = 0; i < 3 * 4; i++) {
		bool both = i / 4 < 2 && i % 4 == 3;

		start(i / 4 == 0 ? "hardened" : "mixed", protocols[i / 4]);
		net.nodes[0].conf.aegis = (i & 1) != 0;
		net.nodes[1].conf.aegis = (i & 2) != 0;
		net.nodes[0].conf.partial = (i & 1) != 0;
		net.nodes[1].conf.partial = (i & 2) != 0;
		go();
		ATF_CHECK_EQ(both, net.nodes[0].aegis);
		ATF_CHECK_EQ(both, net.nodes[1].aegis);
		ATF_CHECK_EQ(both, net.nodes[0].partial);
		ATF_CHECK_EQ(both, net.nodes[1].partial);
		ATF_CHECK(memcmp(net.nodes[0].udp_keys, net.nodes[1].udp_keys,
			      sizeof(net.nodes[0].udp_keys)) == 0);
		expect_version(i / 4 < 2 ? 3 : 2);
	}
}

/*
 * An attacker cannot choose the cipher, the kind of gossip or that of
 * checksums: if the attacker clears the flag by which a node offers one of
 * them, the handshake ends.
 */
TEST(cleared_feature_flag_fails_handshake)
{
	uint8_t frame[8192], *flag = frame + WIRE_LENGTH_LEN + HELLO_LEN - 1;

	for (int which = 0; which < 6; which++) {
		uint8_t offer = (uint8_t)(1 << which / 2);
		struct man man = man_between("hardened", "hardened");

		pass_header(man.a, man.b, NULL);
		pass_header(man.b, man.a, NULL);
		for (int i = 0; i < 4; i++) {
			int from = i % 2 == 0 ? man.a : man.b;
			int to = i % 2 == 0 ? man.b : man.a;
			size_t len = take_frame(from, frame, sizeof(frame));

			ATF_REQUIRE(len > 0);
			if (i == which % 2) {
				ATF_CHECK_EQ(
				    HELLO_AEGIS | HELLO_DELTA | HELLO_PARTIAL,
				    *flag);
				*flag &= (uint8_t)~offer;
			}
			raw_write(to, frame, len);
		}
		meshes_run(&net, 100);
		ATF_CHECK(node_has_cause(&net, 0, CAUSE_PASSWORD_MESH));
		man_done(man);
	}
}

/*
 * Connects to node 1 with version 2, as a member that claims the name of node
 * 0. Returns the socket, and writes the session key to "key".
 */
static int
old_member(uint8_t key[32])
{
	struct features features = {.peer_id = net.nodes[0].conf.peer_id,
	    .uid = 5,
	    .has_overlays = true,
	    .overlays = "sleeve"};
	uint8_t intro[40] = "weave\2\2\1", got[40], text[FEATURES_MAX];
	uint8_t secret[32], box[WIRE_LENGTH_LEN + WIRE_TAG_LEN + FEATURES_MAX];
	crypto_hash_sha256_state hash;
	int fd = node_raw(&net, 1, UNKNOWN_SRC);
	size_t len;

	randombytes_buf(secret, sizeof(secret));
	crypto_scalarmult_base(intro + 8, secret);
	raw_write(fd, intro, sizeof(intro));
	ATF_REQUIRE(raw_read(&net, fd, got, sizeof(got)));
	ATF_REQUIRE_EQ(0, crypto_box_beforenm(key, got + 8, secret));
	crypto_hash_sha256_init(&hash);
	crypto_hash_sha256_update(&hash, key, 32);
	crypto_hash_sha256_update(&hash, (const uint8_t *)"s3cr3t", 6);
	crypto_hash_sha256_final(&hash, key);
	len = features_encode(&features, text, sizeof(text));
	wire_length_put(len + WIRE_TAG_LEN, box);
	wire_seal(key, true, 0, box + WIRE_LENGTH_LEN, text, len);
	raw_write(fd, box, WIRE_LENGTH_LEN + WIRE_TAG_LEN + len);
	meshes_run(&net, 100);
	return fd;
}

/*
 * If a node has two connections to one peer, one with version 2 and one with
 * version 3, the one with version 2 ends. The UIDs of the connections decide
 * only if both have the same version.
 */
TEST(version_2_connection_yields_to_version_3)
{
	uint8_t key[32];

	for (int i = 0; i < 8; i++) {
		int fd;

		start("hardened", "mixed");
		go();
		ATF_REQUIRE_EQ(3, version(1));
		fd = old_member(key);
		ATF_CHECK(node_has_cause(&net, 1, CAUSE_NAME_TWICE));
		ATF_CHECK_EQ(1, node_rows(&net, 1, CTL_ESTABLISHED));
		ATF_CHECK_EQ(0, net.nodes[1].stopped - 1);
		close(fd);
		expect_version(3);
	}
}

/*
 * An attacker sends each message of a node back to that node. The node must end
 * the handshake.
 */
TEST(reflected_handshake_ends)
{
	struct man man = man_between("hardened", "hardened");

	pass_header(man.a, man.a, NULL);
	pass_frame(man.a, man.a);
	meshes_run(&net, 100);
	expect_cause(0, CAUSE_BAD_HANDSHAKE, "mesh.handshake.failed.other");
	man_done(man);
}

static int
unknown_src_hello(uint64_t peer_id, uint8_t *answer, size_t *len)
{
	uint8_t frame[WIRE_LENGTH_LEN + HELLO_LEN],
	    nonce[HELLO_NONCE_LEN] = {0};
	uint8_t header[WIRE_HEADER_LEN];
	int fd = node_raw(&net, 1, UNKNOWN_SRC);

	ATF_REQUIRE(raw_read(&net, fd, header, sizeof(header)));
	wire_header_put(header, 3, 3);
	raw_write(fd, header, sizeof(header));
	wire_length_put(HELLO_LEN, frame);
	hello_put(frame + WIRE_LENGTH_LEN, HELLO_INITIATOR, peer_id, nonce);
	raw_write(fd, frame, sizeof(frame));
	*len = take_frame(fd, answer, 1024);
	ATF_CHECK_EQ(WIRE_LENGTH_LEN + HELLO_LEN, *len);
	return fd;
}

TEST(hello_with_our_name_is_refused)
{
	uint8_t answer[1024];
	size_t len;
	int fd;

	start("hardened", "hardened");
	node_start(&net, 1);
	fd = unknown_src_hello(net.nodes[1].conf.peer_id, answer, &len);
	ATF_REQUIRE_EQ(6, take_frame(fd, answer, sizeof(answer)));
	ATF_CHECK(memcmp(answer, "\0\0\0\2\xff\4", 6) == 0);
	ATF_CHECK(raw_closed(&net, fd));
	expect_cause(1, CAUSE_NAME_HELLO, "mesh.handshake.failed.name");
	close(fd);
	meshes_free(&net);
}

/* The identity element and bytes that are not a point are refused. */
TEST(invalid_shares_are_refused)
{
	uint8_t share[4 + 32], answer[1024];
	size_t len;

	for (int i = 0; i < 2; i++) {
		int fd;

		start("hardened", "hardened");
		node_start(&net, 1);
		fd = unknown_src_hello(0x0b0000000001, answer, &len);
		memset(share, i == 0 ? 0 : 0xff, sizeof(share));
		wire_length_put(32, share);
		raw_write(fd, share, sizeof(share));
		ATF_CHECK_EQ(0, take_frame(fd, answer, sizeof(answer)));
		ATF_CHECK(raw_closed(&net, fd));
		expect_cause(1, CAUSE_KEY, "mesh.handshake.failed.refused_key");
		close(fd);
		meshes_free(&net);
	}
}

TEST(long_hello_is_refused)
{
	uint8_t header[WIRE_HEADER_LEN], length[WIRE_LENGTH_LEN];
	int fd;

	start("hardened", "hardened");
	node_start(&net, 1);
	fd = node_raw(&net, 1, UNKNOWN_SRC);
	ATF_REQUIRE(raw_read(&net, fd, header, sizeof(header)));
	raw_write(fd, header, sizeof(header));
	wire_length_put(HELLO_MAX + 1, length);
	raw_write(fd, length, sizeof(length));
	meshes_run(&net, 10);
	ATF_CHECK(node_has_cause(&net, 1, CAUSE_TOO_LONG));
	close(fd);
	meshes_free(&net);
}

/*
 * A stranger can test only one password in each handshake, and is refused after
 * three wrong ones.
 */
TEST(three_wrong_passwords_are_penalized)
{
	uint8_t frame[1024], confirm[4 + 33] = {0}, g[64], share[4 + 32];
	unsigned answers = 0, refused = 0;
	size_t len;

	start("hardened", "hardened");
	node_start(&net, 1);
	for (int i = 0; i < 6; i++) {
		int fd = unknown_src_hello(0x0b0000000001, frame, &len);

		randombytes_buf(g, sizeof(g));
		wire_length_put(32, share);
		crypto_core_ristretto255_from_hash(share + 4, g);
		raw_write(fd, share, sizeof(share));
		len = take_frame(fd, frame, sizeof(frame));
		if (len == 4 + 65) {
			answers++;
			wire_length_put(33, confirm);
			raw_write(fd, confirm, sizeof(confirm));
			len = take_frame(fd, frame, sizeof(frame));
			ATF_CHECK_EQ(6, len);
			ATF_CHECK(memcmp(frame, "\0\0\0\2\xff\1", 6) == 0);
		} else {
			ATF_CHECK_EQ(6, len);
			ATF_CHECK(memcmp(frame, "\0\0\0\2\xff\2", 6) == 0);
			refused++;
		}
		close(fd);
		meshes_run(&net, 1500);
	}
	ATF_CHECK_EQ(3, answers);
	ATF_CHECK_EQ(3, refused);
	ATF_CHECK(node_has_cause(&net, 1, CAUSE_FAILURES));
	meshes_free(&net);
}

/*
 * Opens connections of strangers that stall after 0 to 3 steps. The steps are
 * the header, HELLO and the share.
 */
static void
stall(int *fds, size_t count, int steps)
{
	uint8_t frame[WIRE_LENGTH_LEN + HELLO_LEN], share[36], g[64];
	uint8_t nonce[HELLO_NONCE_LEN], header[WIRE_HEADER_LEN];

	for (size_t i = 0; i < count; i++) {
		fds[i] = node_raw(
		    &net, 1, UNKNOWN_SRC + 1 + (uint32_t)(i % (count / 10)));
		wire_header_put(header, 3, 3);
		if (steps > 0)
			raw_write(fds[i], header, sizeof(header));
		wire_length_put(HELLO_LEN, frame);
		randombytes_buf(nonce, sizeof(nonce));
		hello_put(frame + WIRE_LENGTH_LEN, HELLO_INITIATOR,
		    0x0b0000000001 + i, nonce);
		if (steps > 1)
			raw_write(fds[i], frame, sizeof(frame));
		randombytes_buf(g, sizeof(g));
		wire_length_put(32, share);
		crypto_core_ristretto255_from_hash(share + 4, g);
		if (steps > 2)
			raw_write(fds[i], share, sizeof(share));
		if (i % 10 == 9)
			meshes_run(&net, 100);
	}
}

TEST(stalled_handshakes_do_not_block_known_peer)
{
	int fds[300];

	for (int steps = 0; steps < 4; steps++) {
		start("hardened", "hardened");
		node_start(&net, 0);
		node_start(&net, 1);
		/* A known peer can connect although these strangers stall. */
		net.nodes[1].known = net.nodes[0].addr;
		stall(fds, 300, steps);
		node_target(&net, 0, 1);
		meshes_run(&net, 1000);
		ATF_CHECK_MSG(meshes_full(&net, 2), "after %d steps", steps);
		meshes_run(&net, 12000);
		ATF_CHECK(meshes_full(&net, 2));
		ATF_CHECK_EQ(0, kx3_handle_count(net.nodes[1].kx3));
		for (size_t i = 0; i < 300; i++)
			close(fds[i]);
		meshes_free(&net);
	}
}

/*
 * If the parent answers after the handshake has timed out, the node tells the
 * parent to release the handle of the key exchange.
 */
TEST(late_parent_answer_releases_handle)
{
	start("hardened", "hardened");
	net.nodes[0].kx_slow = true;
	go();
	meshes_run(&net, 8000);
	ATF_CHECK(node_has_cause(&net, 0, CAUSE_TIMEOUT));
	net.nodes[0].kx_slow = false;
	meshes_run(&net, 60000);
	expect_version(3);
}

/*
 * A neighbour sends news that are said to go on after the name "after". "len"
 * is the length of the records. Returns true if the node asks for more.
 */
static bool
asks_on(struct mesh *mesh, struct connection *conn, uint64_t after, size_t len)
{
	uint8_t record[PEER_ID_LEN + 8 + 8 + TOPOLOGY_CHECK_LEN + 4] = {0};
	uint8_t head[1 + PEER_ID_LEN] = {DELTA_REPLY};
	struct gob_encoder enc;
	struct reason reason;
	size_t pending = connection_pending(conn);

	peer_id_put(after, head + 1);
	gob_encode_init(&enc, WIRE_BODY_MAX);
	gob_encode_raw(&enc, head, sizeof(head));
	for (uint64_t i = 1; enc.len < len; i++) {
		peer_id_put(i, record);
		gob_encode_raw(&enc, record, sizeof(record));
	}
	ATF_REQUIRE(
	    gossip_delta(mesh, conn, enc.data, enc.len, &reason, net.now));
	gob_encode_free(&enc);
	return connection_pending(conn) > pending;
}

/*
 * If an answer was too long for one message, a node sends its whole list again
 * to get the rest. A neighbour must not cause this with a few bytes.
 */
TEST(short_delta_answer_causes_no_new_request)
{
	const uint8_t digest[1 + DELTA_DIGEST_LEN] = {DELTA_DIGEST};
	struct connection *conn, *back;
	struct mesh *mesh;

	start("hardened", "hardened");
	go();
	mesh = net.nodes[0].mesh;
	conn = mesh_connection_to(mesh, net.nodes[1].conf.peer_id);
	ATF_REQUIRE(conn != NULL && conn->has_delta);
	/* An unknown digest makes node 0 ask, but node 1 reads no more. */
	back = mesh_connection_to(net.nodes[1].mesh, net.nodes[0].conf.peer_id);
	connection_send(back, WIRE_DELTA, digest, sizeof(digest));
	connection_writable(back, net.now);
	net.silent[1][0] = true;
	meshes_run(&net, 1000);
	ATF_CHECK(!asks_on(mesh, conn, 77, 0));
	ATF_CHECK(asks_on(mesh, conn, 77, TOPOLOGY_UPDATE_MAX - 20000));
	meshes_free(&net);
}
