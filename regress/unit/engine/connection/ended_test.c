/*
 * Whatever ends an established connection, the status shows the cause while the
 * peer is away, and a counter counts it. The test password_slots is about
 * another part of the status: whether the password of a connection is now the
 * primary, the secondary or a former one.
 */
#include <sys/socket.h>

#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/fakes/meshes.h"
#include "regress/lib/test.h"
#include "weaved/engine/connection/reauth.h"
#include "weaved/engine/connection/rekey.h"
#include "weaved/engine/connection/wire.h"

#define RAW 7 /* number of the peer that the test plays */

static struct meshes net;

struct sum {
	const char *name; /* name of a counter, or the prefix of several */
	uint64_t value;
};

static void
add_counter(void *arg, uint32_t type, const void *data, size_t len)
{
	const struct ctl_counter *row = data;
	struct sum *sum = arg;

	if (type != CTL_COUNTER)
		return;
	ATF_REQUIRE_EQ(sizeof(*row), len);
	if (strncmp(row->name, sum->name, strlen(sum->name)) == 0)
		sum->value += row->value;
}

static uint64_t
counters(size_t node, const char *name)
{
	struct sum sum = {.name = name};

	mesh_show(net.nodes[node].mesh, CTL_SHOW_COUNTERS, add_counter, &sum,
	    net.now);
	return sum.value;
}

/*
 * Requires that this many connections of the node have ended, all for this
 * cause.
 */
static void
expect_ended(size_t node, const char *cause, uint64_t count)
{
	char name[64];

	snprintf(name, sizeof(name), "mesh.ended.%s", cause);
	ATF_CHECK_EQ_MSG(count, counters(node, name), "%s", cause);
	ATF_CHECK_EQ(count, counters(node, "mesh.ended."));
	ATF_CHECK_EQ(count, counters(node, "mesh.terminations"));
}

/*
 * Requires that the node's status shows a connection with this cause, and
 * counts its failed connections correctly.
 */
static void
expect_row(size_t node, enum cause cause)
{
	struct ctl_status status = {0};

	ATF_CHECK_MSG(node_has_cause(&net, node, cause), "%d", cause);
	mesh_show_status(net.nodes[node].mesh, &status, net.now);
	ATF_CHECK_EQ(
	    node_rows(&net, node, CTL_FAILED), status.connections[CTL_FAILED]);
}

static void
connect_two(const char *password)
{
	meshes_init(&net);
	for (size_t i = 0; i < 2; i++) {
		net.nodes[i].password = password;
		if (password != NULL)
			node_protocol(&net, i, "hardened");
		node_start(&net, i);
	}
	node_target(&net, 0, 1);
	meshes_run(&net, 3000);
	ATF_REQUIRE(meshes_full(&net, 2));
}

static int
connect_raw(void)
{
	meshes_init(&net);
	node_start(&net, 0);
	return node_join_raw(&net, 0, RAW);
}

TEST(close_is_counted_on_both_sides)
{
	connect_two("s3cr3t");
	meshes_cut(&net, 0, 1);
	meshes_run(&net, 10);
	expect_ended(0, "closed", 1);
	expect_ended(1, "closed", 1);
	/* The node that accepted the connection shows the cause as well. */
	expect_row(1, CAUSE_CLOSED);
	meshes_heal(&net, 0, 1);
	meshes_run(&net, 60000);
	ATF_REQUIRE(meshes_full(&net, 2));
	ATF_CHECK(!node_has_cause(&net, 1, CAUSE_CLOSED));
	meshes_free(&net);
}

/*
 * A peer that closes its socket without reading all data resets the connection.
 * The node counts such a connection as lost, not as closed.
 */
TEST(reset_is_counted_as_lost)
{
	int fd = connect_raw();

	close(fd);
	meshes_run(&net, 10);
	expect_ended(0, "lost", 1);
	expect_row(0, CAUSE_LOST);
	meshes_free(&net);
}

TEST(silence_is_counted_as_timeout)
{
	int fd = connect_raw();

	meshes_run(&net, 61000);
	expect_ended(0, "timeout", 1);
	expect_row(0, CAUSE_TIMEOUT);
	close(fd);
	meshes_free(&net);
}

TEST(overlay_failure_is_counted)
{
	connect_two("s3cr3t");
	mesh_overlay_failed(net.nodes[1].mesh, 1, CAUSE_OVERLAY, net.now);
	meshes_run(&net, 1);
	expect_ended(1, "overlay", 1);
	expect_ended(0, "closed", 1);
	expect_row(1, CAUSE_OVERLAY);
	meshes_free(&net);
}

/*
 * Before the overlay reports that packets get lost, it asks the peer over TCP
 * how many have arrived.
 */
TEST(peer_is_asked_before_loss_is_reported)
{
	struct mesh *mesh;
	uint64_t reached;

	connect_two("s3cr3t");
	mesh = net.nodes[0].mesh;
	net.nodes[1].received = UINT64_C(0x123456789a);
	ATF_CHECK(!mesh_overlay_probe(mesh, 1, &reached, net.now));
	meshes_run(&net, 500);
	ATF_CHECK(!mesh_overlay_probe(mesh, 1, &reached, net.now));
	ATF_CHECK_EQ(UINT64_C(0x123456789a), reached);
	meshes_run(&net, 500);
	net.silent[0][1] = net.silent[1][0] = true;
	ATF_CHECK(!mesh_overlay_probe(mesh, 1, &reached, net.now));
	meshes_run(&net, 900);
	ATF_CHECK(!mesh_overlay_probe(mesh, 1, &reached, net.now));
	meshes_run(&net, 100);
	ATF_CHECK(mesh_overlay_probe(mesh, 1, &reached, net.now));
	meshes_free(&net);
}

TEST(failed_reauthentication_is_counted)
{
	connect_two("s3cr3t");
	net.nodes[1].kx_slow = true;
	node_reauth_all(&net, 0);
	meshes_run(&net, REAUTH_JITTER + REAUTH_SILENCE + 1000);
	expect_ended(0, "reauthentication", 1);
	ATF_CHECK_EQ(1, counters(1, "mesh.ended."));
	meshes_free(&net);
}

TEST(old_keys_end_connection)
{
	meshes_init(&net);
	for (size_t i = 0; i < 2; i++) {
		net.nodes[i].password = "s3cr3t";
		net.nodes[i].conf.rekey_interval = UINT32_MAX;
		node_protocol(&net, i, "hardened");
		node_start(&net, i);
	}
	node_target(&net, 0, 1);
	meshes_run(&net, REKEY_CLOSE - 1000);
	ATF_CHECK_EQ(1, node_rows(&net, 0, CTL_ESTABLISHED));
	/*
	 * Stop as soon as the first connection has ended. Otherwise both nodes
	 * would dial again after 10 ms. One of the two new connections would
	 * soon end as well, and could be counted below.
	 */
	for (size_t i = 0; i < 1000 && counters(0, "mesh.ended.") == 0; i++)
		meshes_run(&net, 5);
	ATF_CHECK_EQ(1,
	    counters(0, "mesh.ended.rekey") + counters(0, "mesh.ended.closed"));
	ATF_CHECK_EQ(1,
	    counters(1, "mesh.ended.rekey") + counters(1, "mesh.ended.closed"));
	ATF_CHECK(
	    counters(0, "mesh.ended.rekey") + counters(1, "mesh.ended.rekey") >=
	    1);
	meshes_free(&net);
}

/*
 * Requires that a node ends the connection after a rekey message that has a
 * zero key or comes out of turn.
 */
static void
refuses(uint8_t tag, const uint8_t *body, size_t len, enum cause cause)
{
	connect_two("s3cr3t");
	mesh_overlay_send(net.nodes[0].mesh, 1, tag, body, len, net.now);
	/* Stop before both nodes dial again, which they do after 10 ms. */
	meshes_run(&net, 5);
	expect_ended(1, "refused_key", 1);
	expect_ended(0, "closed", 1);
	expect_row(1, cause);
	meshes_free(&net);
}

TEST(bad_rekey_or_reauth_ends_connection)
{
	static const uint8_t zero[REKEY_BODY_LEN] = {0, 0, 0, 1};
	static const uint8_t verdict[] = {5, 0, 0, 0, 9, 0};

	refuses(WIRE_REKEY, zero, sizeof(zero), CAUSE_BAD_REKEY);
	refuses(WIRE_REKEY, zero, 3, CAUSE_BAD_REKEY);
	refuses(WIRE_REAUTH, verdict, sizeof(verdict), CAUSE_BAD_REAUTH);
}

TEST(retired_password_ends_its_connections)
{
	connect_two("s3cr3t");
	node_password_gone(&net, 1, node_serial("another"));
	meshes_run(&net, 1);
	ATF_CHECK_EQ(0, counters(1, "mesh.terminations"));
	node_password_gone(&net, 1, node_serial("s3cr3t"));
	meshes_run(&net, 1);
	expect_ended(1, "password_retired", 1);
	expect_row(1, CAUSE_RETIRED);
	meshes_free(&net);
}

/*
 * Of several connections from one peer, only one stays. Each of the others is
 * counted once, and the status does not show it as failed.
 */
TEST(duplicates_are_counted_once)
{
	uint64_t ended, failed;
	int fds[16];

	fds[0] = connect_raw();
	for (size_t i = 1; i < 16; i++)
		fds[i] = node_join_raw(&net, 0, RAW);
	ended = counters(0, "mesh.ended.duplicate");
	failed = counters(0, "mesh.handshake.failed.duplicate");
	ATF_CHECK(failed >= 1);
	ATF_CHECK(ended + failed >= 15);
	ATF_CHECK_EQ(ended, counters(0, "mesh.terminations"));
	ATF_CHECK_EQ(failed, counters(0, "mesh.handshake.failed."));
	ATF_CHECK_EQ(0, node_rows(&net, 0, CTL_FAILED));
	for (size_t i = 0; i < 16; i++)
		close(fds[i]);
	meshes_free(&net);
}

/*
 * The peer lost its power and restarted, so nobody has closed its old
 * connection. The new connection replaces it.
 */
TEST(new_connection_replaces_half_open_one)
{
	int fd = connect_raw(), again;

	for (unsigned i = 1; i <= 20; i++) {
		net.raw_uid++;
		again = node_join_raw(&net, 0, RAW);
		expect_ended(0, "duplicate", i);
		ATF_CHECK_EQ(1, node_rows(&net, 0, CTL_ESTABLISHED));
		ATF_CHECK(raw_closed(&net, fd));
		close(fd);
		fd = again;
	}
	ATF_CHECK_EQ(0, counters(0, "mesh.handshake.failed."));
	close(fd);
	meshes_free(&net);
}

/*
 * Two running hosts have the same name, as after cloning a machine. They must
 * not replace each other's connection forever.
 */
TEST(clones_do_not_replace_each_other_for_ever)
{
	static const uint8_t heartbeat[] = {0, 0, 0, 1, WIRE_HEARTBEAT};
	int fds[64];

	fds[0] = connect_raw();
	for (unsigned i = 1; i < 64; i++) {
		/* Otherwise the connection that stays would time out. */
		for (unsigned j = 0; j < i; j++)
			send(fds[j], heartbeat, sizeof(heartbeat),
			    MSG_NOSIGNAL | MSG_DONTWAIT);
		net.raw_uid = 5 + i % 2;
		fds[i] = node_join_raw(&net, 0, RAW);
	}
	ATF_CHECK(counters(0, "mesh.ended.duplicate") < 32);
	ATF_CHECK_EQ(1, node_rows(&net, 0, CTL_ESTABLISHED));
	for (unsigned i = 0; i < 64; i++)
		close(fds[i]);
	meshes_free(&net);
}

TEST(withdrawn_trust_ends_connection)
{
	struct ipnet subnet = ipnet_from_ipv4(MESHES_NET, 24);

	meshes_init(&net);
	for (size_t i = 0; i < 2; i++) {
		net.nodes[i].password = "s3cr3t";
		net.nodes[i].conf.trusted[0] = subnet;
		net.nodes[i].conf.ntrusted = 1;
		node_start(&net, i);
	}
	node_target(&net, 0, 1);
	meshes_run(&net, 3000);
	net.nodes[1].conf.ntrusted = 0;
	mesh_reconfigure(net.nodes[1].mesh, &net.nodes[1].conf, net.now);
	meshes_run(&net, 1);
	expect_ended(1, "trust", 1);
	expect_row(1, CAUSE_TRUST);
	meshes_free(&net);
}

TEST(bad_message_is_counted_and_shown)
{
	static const uint8_t too_long[] = {0xff, 0xff, 0xff, 0xff};
	static const uint8_t gossip[] = {0, 0, 0, 2, WIRE_GOSSIP, 0xff};
	int fd = connect_raw();

	raw_write(fd, too_long, sizeof(too_long));
	meshes_run(&net, 10);
	expect_ended(0, "bad_message", 1);
	expect_row(0, CAUSE_TOO_LONG);
	close(fd);
	fd = node_join_raw(&net, 0, RAW);
	raw_write(fd, gossip, sizeof(gossip));
	meshes_run(&net, 10);
	expect_ended(0, "bad_message", 2);
	close(fd);
	meshes_free(&net);
}

TEST(peer_that_never_reads_is_dropped)
{
	static uint8_t body[1 << 20];
	int fd = connect_raw();

	for (int i = 0; i < 32; i++)
		mesh_overlay_send(
		    net.nodes[0].mesh, 1, 7, body, sizeof(body), net.now);
	meshes_run(&net, 1);
	expect_ended(0, "slow", 1);
	expect_row(0, CAUSE_SLOW);
	close(fd);
	meshes_free(&net);
}

TEST(refusal_at_limit_is_no_ended_connection)
{
	int fd, another;

	meshes_init(&net);
	net.nodes[0].conf.limit = 1;
	node_start(&net, 0);
	fd = node_join_raw(&net, 0, RAW);
	another = node_join_raw(&net, 0, RAW + 1);
	ATF_CHECK_EQ(1, counters(0, "mesh.handshake.failed.limit"));
	ATF_CHECK_EQ(0, counters(0, "mesh.ended."));
	expect_row(0, CAUSE_LIMIT);
	close(fd);
	close(another);
	meshes_free(&net);
}

/*
 * A short connection from a port scan, or from "weavectl doctor", must not hide
 * the cause of a real failure.
 */
TEST(port_scan_does_not_hide_real_failure)
{
	int fd;

	meshes_init(&net);
	net.nodes[0].password = "one";
	net.nodes[1].password = "another";
	for (size_t i = 0; i < 2; i++) {
		node_protocol(&net, i, "hardened");
		node_start(&net, i);
	}
	node_target(&net, 0, 1);
	meshes_run(&net, 1000);
	expect_row(1, CAUSE_PASSWORD);
	node_stop(&net, 0);
	fd = node_raw(&net, 1, net.nodes[0].addr);
	meshes_run(&net, 10);
	close(fd);
	meshes_run(&net, 10);
	expect_row(1, CAUSE_PASSWORD);
	meshes_free(&net);
}

static void
keep_slot(void *arg, uint32_t type, const void *data, size_t len)
{
	const struct ctl_connection *row = data;
	unsigned *slot = arg;

	if (type == CTL_CONNECTION && row->has_peer)
		*slot = row->slot;
}

static void
expect_slot(size_t node, enum ctl_slot wanted)
{
	unsigned slot = CTL_SLOT_MAX;

	mesh_show(net.nodes[node].mesh, CTL_SHOW_CONNECTIONS, keep_slot, &slot,
	    net.now);
	ATF_CHECK_EQ_MSG((unsigned)wanted, slot, "node %zu: %u", node, slot);
}

static void
set_passwords(size_t node, const char *first, const char *second)
{
	net.nodes[node].password = first;
	net.nodes[node].second = second;
	node_set_passwords(&net.nodes[node]);
}

TEST(status_shows_slot_of_password)
{
	meshes_init(&net);
	/*
	 * The dialling node already uses the new password, which the other node
	 * does not know yet.
	 */
	net.nodes[0].password = "new";
	net.nodes[0].second = "old";
	net.nodes[1].password = "old";
	for (size_t i = 0; i < 2; i++) {
		node_protocol(&net, i, "hardened");
		node_start(&net, i);
	}
	node_target(&net, 0, 1);
	meshes_run(&net, 60000);
	ATF_REQUIRE(meshes_full(&net, 2));
	expect_slot(0, CTL_SLOT_SECONDARY);
	expect_slot(1, CTL_SLOT_PRIMARY);
	/*
	 * A change of node 1's passwords does not end the connection. The
	 * status shows in which slot the connection's password is now.
	 */
	set_passwords(1, "old", "new");
	expect_slot(1, CTL_SLOT_PRIMARY);
	set_passwords(1, "new", "old");
	expect_slot(1, CTL_SLOT_SECONDARY);
	/* After a failure, node 0 tries its two passwords in turn. */
	meshes_run(&net, 2 * REAUTH_RETRY + 1000);
	expect_slot(0, CTL_SLOT_PRIMARY);
	expect_slot(1, CTL_SLOT_PRIMARY);
	set_passwords(0, "newer", NULL);
	expect_slot(0, CTL_SLOT_PREVIOUS);
	expect_slot(1, CTL_SLOT_PRIMARY);
	meshes_free(&net);
}
