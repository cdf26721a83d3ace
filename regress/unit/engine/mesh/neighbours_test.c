/* A neighbour that invents peers or makes false claims harms no other peer. */
#include "regress/lib/test.h"
#include "regress/unit/engine/mesh/neighbours_fixture.h"

/* Sends false gossip about node 0, with this UID and version. */
static void
raw_claim(int fd, uint64_t uid, unsigned version)
{
	const struct node *node = &net.nodes[0];
	struct topology *topo;
	struct gob_encoder enc;
	size_t from = 0;

	topo = topology_new(node->conf.peer_id, "liar", uid, no_choice, NULL);
	ATF_REQUIRE(topo != NULL);
	for (unsigned i = 0; i < version; i++)
		topology_set_nickname(topo, "liar");
	gob_encode_init(&enc, WIRE_BODY_MAX);
	ATF_REQUIRE(topology_encode(topo, &node->conf.peer_id, 1, &from, &enc));
	raw_envelope(fd,
	    (struct envelope){.tag = WIRE_GOSSIP,
		.source = RAW_NAME + 1,
		.data = enc.data,
		.len = enc.len},
	    "topology");
	gob_encode_free(&enc);
	topology_free(topo);
}

/*
 * If a false record of node 0 has a higher version than the true one, node 0
 * raises its own version above that. Otherwise other nodes would keep the false
 * record.
 */
TEST(false_record_is_outranked)
{
	int fd;

	meshes_start(&net, 2, NULL);
	node_target(&net, 0, 1);
	meshes_run(&net, 3000);
	ATF_REQUIRE(meshes_full(&net, 2));
	fd = node_join_raw(&net, 1, 1);
	for (int other = 0; other < 2; other++) {
		raw_claim(fd, net.nodes[0].uid + (uint64_t)other,
		    1000 * (1 + (unsigned)other));
		meshes_run(&net, 3000);
		ATF_CHECK_MSG(meshes_full(&net, 2), "%s UID",
		    other != 0 ? "another" : "our own");
	}
	close(fd);
	meshes_free(&net);
}

/*
 * The records of a peer and of its connections can arrive in separate messages
 * and in any order.
 */
TEST(unlinked_peer_is_kept_briefly)
{
	const uint64_t early = UINT64_C(0x0c0000000000);
	struct mesh *mesh;
	int fd;

	meshes_start(&net, 1, NULL);
	mesh = net.nodes[0].mesh;
	fd = node_join_raw(&net, 0, 1);
	raw_record(fd, early + 1, 0, 0);
	meshes_run(&net, 900);
	raw_record(fd, early, 0, 0);
	meshes_run(&net, 900);
	ATF_CHECK(mesh_peer_known(mesh, early));
	for (uint64_t i = 2; i < 12; i++) {
		raw_record(fd, early + i, 0, 0);
		meshes_run(&net, 500);
	}
	ATF_CHECK(!mesh_peer_known(mesh, early));
	close(fd);
	meshes_free(&net);
}

/*
 * Cuts node 0 off from its first neighbour, then from its second. Returns how
 * many ms node 0 still has a route to the second neighbour after the second
 * cut.
 */
static uint64_t
route_outlives(void)
{
	uint64_t lost;

	ATF_REQUIRE(meshes_full(&net, 3));
	meshes_cut(&net, 0, 1);
	meshes_run(&net, 20);
	ATF_REQUIRE(!node_neighbours(&net, 0, 1));
	meshes_cut(&net, 0, 2);
	for (lost = net.now; node_neighbours(&net, 0, 2);)
		meshes_run(&net, 1);
	return net.now - lost;
}

/* Computing routes for invented peers must not use up the node's time. */
TEST(invented_peers_cost_bounded_time)
{
	const uint64_t invented = UINT64_C(0x0c0000000000);
	int fd;

	meshes_start(&net, 3, NULL);
	node_target(&net, 1, 0);
	node_target(&net, 2, 0);
	meshes_run(&net, 3000);
	ATF_CHECK(route_outlives() <= 100);
	meshes_heal(&net, 0, 1);
	meshes_heal(&net, 0, 2);
	meshes_run(&net, 60000);
	fd = node_join_raw(&net, 0, 1);
	for (uint64_t i = 0; i < 1200; i++)
		raw_record(fd, invented + i, invented + 700 - i / 2, 500);
	raw_record(fd, RAW_NAME + 1, invented, 500);
	meshes_run(&net, 2000);
	ATF_CHECK(route_outlives() > 120);
	close(fd);
	meshes_free(&net);
}

/*
 * A neighbour reports more addresses of invented peers than the node can store.
 * The node must still dial the address of a real peer.
 */
TEST(invented_addresses_do_not_hide_real_one)
{
	const uint64_t far = UINT64_C(0x0d0000000000);
	struct topology *topo;
	char at[24];
	int a, b;

	meshes_start(&net, 1, NULL);
	net.raw_listen = MESHES_NET + 77;
	net.raw_accepted = -1;
	a = node_join_raw(&net, 0, 1);
	b = node_join_raw(&net, 0, 2);
	for (uint64_t i = 1; i <= 9; i++) {
		topo = topology_new(i, "invented", 5, no_choice, NULL);
		for (unsigned j = 0; j < TOPOLOGY_CONNS_MAX; j++) {
			snprintf(at, sizeof(at), "11.%u.%u.1:6783", (unsigned)i,
			    j % 256);
			topology_connect(topo, far + i * 1000 + j, at, true);
		}
		raw_send(a, 1, topo);
	}
	raw_record(a, RAW_NAME + 1, 1, 9);
	meshes_run(&net, 3000);
	topo = topology_new(RAW_NAME + 2, "honest", 5, no_choice, NULL);
	topology_connect(topo, net.nodes[0].conf.peer_id, "", true);
	topology_connect(topo, far, "10.0.0.77:6783", true);
	raw_send(b, 2, topo);
	meshes_run(&net, 60000);
	ATF_CHECK(net.raw_accepted != -1);
	close(a);
	close(b);
	meshes_free(&net);
}

/*
 * A peer's connection to this node ends, and then the node connects to the
 * peer. When that connection is lost, too, the status does not show the first
 * one again.
 */
TEST(status_omits_superseded_failure)
{
	meshes_init(&net);
	meshes_start(&net, 2, NULL);
	net.nodes[0].conf.discovery = false;
	node_target(&net, 1, 0);
	meshes_run(&net, 1000);
	ATF_REQUIRE(node_neighbours(&net, 0, 1));
	node_stop(&net, 1);
	meshes_run(&net, 1000);
	ATF_CHECK_EQ(1, node_rows(&net, 0, CTL_FAILED));
	node_start(&net, 1);
	node_target(&net, 0, 1);
	meshes_run(&net, 20000);
	ATF_REQUIRE(node_neighbours(&net, 0, 1));
	ATF_CHECK_EQ(0, node_rows(&net, 0, CTL_FAILED));
	node_stop(&net, 1);
	meshes_run(&net, 0);
	ATF_CHECK_EQ(1, node_rows(&net, 0, CTL_FAILED));
	meshes_free(&net);
}

/* Connects to node 0, and closes the connection without telling a name. */
static void
close_in_handshake(uint32_t from)
{
	int fd = node_raw(&net, 0, from);

	raw_write(fd, "weave\2\2", 8);
	ATF_REQUIRE(!raw_closed(&net, fd));
	close(fd);
	meshes_run(&net, 100);
}

/*
 * If two nodes dial each other at once, one may close its duplicate connection
 * before the other has read its name. The status does not show that as a
 * failure, whether it happens before or after the other connection is ready.
 */
TEST(closed_duplicate_is_no_failure)
{
	meshes_init(&net);
	meshes_start(&net, 2, NULL);
	close_in_handshake(MESHES_NET + 100);
	close_in_handshake(net.nodes[1].addr);
	ATF_REQUIRE(node_has_cause(&net, 0, CAUSE_CLOSED_REFUSED));
	ATF_REQUIRE_EQ(2, node_rows(&net, 0, CTL_FAILED));
	node_target(&net, 0, 1);
	meshes_run(&net, 1000);
	ATF_REQUIRE(node_neighbours(&net, 0, 1));
	ATF_CHECK_EQ(1, node_rows(&net, 0, CTL_FAILED));
	close_in_handshake(net.nodes[1].addr);
	ATF_CHECK_EQ(1, node_rows(&net, 0, CTL_FAILED));
	close_in_handshake(MESHES_NET + 101);
	ATF_CHECK_EQ(2, node_rows(&net, 0, CTL_FAILED));
	meshes_free(&net);
}

/* Connects to node 0, sends a public key, and closes the connection. */
static void
close_after_key(uint32_t from)
{
	const uint8_t key[WIRE_KEY_LEN] = {9}; /* the base point of X25519 */
	int fd = node_raw(&net, 0, from);

	raw_write(fd, "weave\2\2\1", 8);
	raw_write(fd, key, sizeof(key));
	ATF_REQUIRE(!raw_closed(&net, fd));
	close(fd);
	meshes_run(&net, 100);
}

/* With a password, the duplicate may be closed after the key exchange. */
TEST(status_omits_closed_encrypted_duplicate)
{
	meshes_init(&net);
	for (size_t i = 0; i < 2; i++) {
		net.nodes[i].password = "secret";
		node_protocol(&net, i, "mixed");
		node_start(&net, i);
	}
	close_after_key(net.nodes[1].addr);
	ATF_REQUIRE(node_has_cause(&net, 0, CAUSE_CLOSED_FEATURES));
	ATF_REQUIRE_EQ(1, node_rows(&net, 0, CTL_FAILED));
	node_target(&net, 0, 1);
	meshes_run(&net, 1000);
	ATF_REQUIRE(node_neighbours(&net, 0, 1));
	ATF_CHECK_EQ(0, node_rows(&net, 0, CTL_FAILED));
	close_after_key(net.nodes[1].addr);
	ATF_CHECK_EQ(0, node_rows(&net, 0, CTL_FAILED));
	meshes_free(&net);
}

/* Another host behind the same NAT as a neighbour may still fail. */
TEST(failure_at_neighbours_address_is_shown)
{
	for (int connected = 0; connected < 2; connected++) {
		int fd;

		meshes_init(&net);
		meshes_start(&net, 2, NULL);
		if (connected)
			node_target(&net, 0, 1);
		meshes_run(&net, 1000);
		fd = node_raw(&net, 0, net.nodes[1].addr);
		raw_write(fd, "wrong\2\2", 8);
		ATF_REQUIRE(raw_closed(&net, fd));
		close(fd);
		if (!connected)
			node_target(&net, 0, 1);
		meshes_run(&net, 1000);
		ATF_REQUIRE(node_neighbours(&net, 0, 1));
		ATF_CHECK(node_has_cause(&net, 0, CAUSE_BAD_HEADER));
		meshes_free(&net);
	}
}

/*
 * All hosts may have the same list of peers, so that each also dials itself.
 * The status shows one line for that, and not also the accepted end of the
 * dial.
 */
TEST(dial_to_self_is_one_line)
{
	meshes_init(&net);
	meshes_start(&net, 1, NULL);
	node_target(&net, 0, 0);
	meshes_run(&net, 5000);
	ATF_CHECK(node_has_cause(&net, 0, CAUSE_OURSELF));
	ATF_CHECK_EQ(1, node_rows(&net, 0, CTL_FAILED));
	meshes_free(&net);
}

/*
 * Strangers who connect and then send nothing neither fill the node's table of
 * connections nor keep out an honest peer.
 */
TEST(half_open_flood_keeps_no_peer_out)
{
	int fds[150];
	size_t i;

	meshes_start(&net, 2, "s3cr3t");
	for (i = 0; i < 150; i++)
		fds[i] =
		    node_raw(&net, 0, MESHES_NET + 100 + (uint32_t)(i % 30));
	node_target(&net, 1, 0);
	meshes_run(&net, 300);
	ATF_CHECK(meshes_full(&net, 2));
	ATF_CHECK(net.nodes[0].mesh->nconnections <= 128);
	for (i = 0; i < 150; i++)
		close(fds[i]);
	meshes_free(&net);
}

/*
 * A node keeps a half-open connection from an address where a peer has
 * authenticated before, even if many other half-open connections arrive.
 */
TEST(known_source_survives_half_open_flood)
{
	int fds[400], known_src, unknown_src;
	uint8_t header[7];
	size_t i;

	meshes_start(&net, 2, "s3cr3t");
	node_target(&net, 1, 0);
	meshes_run(&net, 1000);
	ATF_REQUIRE(meshes_full(&net, 2));
	node_stop(&net, 1);
	meshes_run(&net, 1000);
	known_src = node_raw(&net, 0, net.nodes[1].addr);
	unknown_src = node_raw(&net, 0, MESHES_NET + 99);
	ATF_REQUIRE(raw_read(&net, known_src, header, sizeof(header)));
	ATF_REQUIRE(raw_read(&net, unknown_src, header, sizeof(header)));
	for (i = 0; i < 400; i++) {
		fds[i] = node_raw(&net, 0, MESHES_NET + 100 + (uint32_t)i);
		meshes_run(&net, 1);
		if (i >= 200)
			close(fds[i - 200]);
	}
	ATF_CHECK_EQ(-1, recv(known_src, header, 1, MSG_DONTWAIT));
	for (i = 200; i < 400; i++)
		close(fds[i]);
	close(known_src);
	close(unknown_src);
	meshes_free(&net);
}

static void
count_warning(void *count, const struct reason *why)
{
	++*(unsigned *)count;
}

/* Returns true if a host with 10.32.0.0/12 warns of such a neighbour. */
static bool
warns_of_range(struct subnet range, struct ipnet range6)
{
	unsigned count = 0;

	meshes_start(&net, 2, NULL);
	mesh_set_range(net.nodes[0].mesh, (struct subnet){0x0a200000, 12},
	    (struct ipnet){0});
	mesh_set_range(net.nodes[1].mesh, range, range6);
	node_target(&net, 0, 1);
	meshes_run(&net, 1000);
	mesh_findings(net.nodes[0].mesh, count_warning, &count, net.now);
	meshes_free(&net);
	return count > 0;
}

TEST(ranges_of_two_hosts_must_agree_in_both_families)
{
	struct ipnet range6 = {0};

	ATF_CHECK(!warns_of_range((struct subnet){0x0a200000, 12}, range6));
	ATF_CHECK(warns_of_range((struct subnet){0x0a200000, 16}, range6));
	ATF_CHECK(warns_of_range((struct subnet){0x0a300000, 12}, range6));
	ATF_REQUIRE(ipnet_parse("fd00::/64", &range6));
	ATF_CHECK(warns_of_range((struct subnet){0x0a200000, 12}, range6));
}

TEST(late_answers_of_the_key_exchange_are_ignored)
{
	const uint8_t key[WIRE_KEY_LEN] = {0};
	struct connection *conn;

	meshes_start(&net, 2, "password");
	node_target(&net, 0, 1);
	meshes_run(&net, 1000);
	conn = mesh_connection_to(net.nodes[0].mesh, net.nodes[1].conf.peer_id);
	connection_kx2_started(conn, 1, key, CAUSE_PASSWORD, net.now);
	connection_kx2_finished(conn, key, CAUSE_PASSWORD, net.now);
	ATF_CHECK_EQ(CONNECTION_UP, conn->state);
	meshes_free(&net);
}
