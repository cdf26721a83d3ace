/*
 * Node 1 loses the address of its connection to node 0, and dials that peer.
 * Only the failover does: node 0 has dialled, and node 1 has no target. Its
 * address book is emptied.
 */
#include <sys/socket.h>
#include <sys/syscall.h>

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <unistd.h>

#include "regress/lib/fakes/meshes.h"
#include "regress/lib/test.h"
#include "weaved/engine/mesh/mesh_internal.h"

static struct meshes net;
static bool retransmits; /* what the kernel says of each connection */

/* Replaces the function of libc. */
int
getsockopt(int s, int level, int name, void *value, socklen_t *len)
{
	if (level != IPPROTO_TCP || name != TCP_INFO || !retransmits)
		return (int)syscall(SYS_getsockopt, s, level, name, value, len);
	*(struct tcp_info *)value = (struct tcp_info){.tcpi_retransmits = 1};
	return 0;
}

static void
begin(void)
{
	meshes_start(&net, 3, "password");
	node_target(&net, 0, 1);
	meshes_run(&net, 1000);
	ATF_REQUIRE(node_neighbours(&net, 1, 0));
	addrbook_drop_peer(
	    mesh_addrbook(net.nodes[1].mesh), net.nodes[0].conf.peer_id);
	NODE_RECV(&net, 1, IMSG_HOST_ADDRESS,
	    (struct imsg_host_address){ipaddr_from_ipv4(net.nodes[1].addr), 1});
	node_stop(&net, 0);
	meshes_run(&net, 1000);
}

static unsigned
dials_in(uint64_t ms)
{
	net.nodes[1].dials = 0;
	meshes_run(&net, ms);
	return net.nodes[1].dials;
}

/* A host without any connection keeps trying, and accepts the peer again. */
TEST(isolated_host_keeps_trying)
{
	unsigned dials;

	begin();
	meshes_run(&net, 3600000);
	dials = dials_in(60000);
	ATF_CHECK_MSG(dials > 15 && dials < 30, "%u", dials);
	node_start(&net, 0);
	meshes_run(&net, 3000);
	ATF_CHECK(node_neighbours(&net, 1, 0));
	ATF_CHECK_EQ(0, dials_in(60000));
	meshes_free(&net);
}

TEST(dead_address_is_given_up)
{
	begin();
	node_target(&net, 2, 1);
	meshes_run(&net, 500000);
	ATF_CHECK(dials_in(100000) > 0);
	ATF_CHECK_EQ(0, dials_in(600000));
	meshes_free(&net);
}

TEST(removed_target_is_not_dialled)
{
	begin();
	NODE_RECV(&net, 1, IMSG_TARGET_REMOVE, (struct imsg_target_id){7});
	ATF_CHECK_EQ(0, dials_in(60000));
	meshes_free(&net);
}

TEST(removed_peer_is_not_dialled)
{
	begin();
	failover_cancel(&net.nodes[1].mesh->paths, net.nodes[0].conf.peer_id);
	ATF_CHECK_EQ(0, dials_in(60000));
	meshes_free(&net);
}

/* The address now belongs to another mesh, which counts our wrong passwords. */
TEST(foreign_mesh_is_dialled_rarely)
{
	begin();
	net.nodes[0].password = "another";
	node_start(&net, 0);
	ATF_CHECK(dials_in(300000) < 15);
	meshes_free(&net);
}

/* Answers a dial as peer 1 of node_join_raw(), with a UID that always loses. */
static void
answer_and_lose(int fd)
{
	uint8_t intro[12 + FEATURES_MAX] = "weave\2\2\0";
	char cause[CTL_CAUSE_MAX];
	struct features features;
	size_t len;

	raw_write(fd, intro, 8);
	ATF_REQUIRE(raw_read(&net, fd, intro, 12));
	len = wire_length_get(intro + 8);
	ATF_REQUIRE(len <= FEATURES_MAX && raw_read(&net, fd, intro + 12, len));
	ATF_REQUIRE(
	    features_decode(intro + 12, len, &features, cause, sizeof(cause)));
	features = (struct features){.peer_id = UINT64_C(0x0b0000000001),
	    .uid = net.raw_uid,
	    .conn_id = ~features.conn_id};
	len = features_encode(&features, intro + 12, FEATURES_MAX);
	wire_length_put(len, intro + 8);
	raw_write(fd, intro + 8, 4 + len);
	ATF_CHECK(raw_closed(&net, fd));
	close(fd);
}

/* A Weave Net router keeps the connection with the lower UID, even if dead. */
TEST(router_that_keeps_stalled_connection_is_dialled_again)
{
	int old;

	meshes_start(&net, 1, NULL);
	old = node_join_raw(&net, 0, 1);
	net.raw_listen = MESHES_NET + 91;
	retransmits = true;
	failover_alarm(&net.nodes[0].mesh->paths, net.now);
	for (int i = 0; i < 100; i++) {
		net.raw_accepted = -1;
		meshes_run(&net, 100);
		if (net.raw_accepted != -1)
			answer_and_lose(net.raw_accepted);
	}
	ATF_CHECK_MSG(net.nodes[0].dials > 6, "%u", net.nodes[0].dials);
	close(old);
	meshes_free(&net);
}

/* A reload turns discovery off after the peer has told its addresses. */
TEST(discovery_off_drops_announced_addresses)
{
	struct node *node = &net.nodes[1];
	struct connection *conn;
	unsigned dials;

	meshes_start(&net, 2, "password");
	NODE_RECV(&net, 0, IMSG_UPLINKS,
	    (struct imsg_uplinks){{IPADDR4(0xcb007109)}});
	node_target(&net, 0, 1);
	meshes_run(&net, 1000);
	conn = mesh_connection_to(node->mesh, net.nodes[0].conf.peer_id);
	ATF_REQUIRE_EQ(2, path_of(conn)->addresses.count);
	mesh_address_lost(node->mesh, conn->local.addr, net.now);
	node_stop(&net, 0);
	meshes_run(&net, 100000);
	dials = dials_in(60000);
	node->conf.discovery = false;
	mesh_reconfigure(node->mesh, &node->conf, net.now);
	/* Of two addresses, that of the failed connection is left. */
	ATF_CHECK(dials_in(60000) < dials * 2 / 3 && node->dials > 0);
	meshes_free(&net);
}

/*
 * Returns how often a host dials in five minutes after a peer has gone off. The
 * peer had dialled it from the address "from", and has told the address "own".
 * If "outer" is not 0, the host is behind a NAT with that address.
 */
static unsigned
dials_for(
    uint32_t ours, uint32_t outer, uint32_t from, uint32_t own, bool reached)
{
	const struct addresses offered = {
	    1, {{ipaddr_from_ipv4(own), MESHES_PORT}}};
	uint8_t body[ENDPOINT_LEN];
	struct node *peer = &net.nodes[0];
	struct connection *conn;
	struct mesh *mesh;
	unsigned dials;

	meshes_init(&net);
	for (size_t i = 0; i < 2; i++) {
		net.nodes[i].password = "password";
		node_protocol(&net, i, "hardened");
		node_start(&net, i);
	}
	mesh = net.nodes[1].mesh;
	NODE_RECV(&net, 1, IMSG_UPLINKS,
	    (struct imsg_uplinks){{ipaddr_from_ipv4(ours)}});
	peer->addr = from;
	node_target(&net, 0, 1);
	meshes_run(&net, 1000);
	ATF_REQUIRE(
	    (conn = mesh_connection_to(mesh, peer->conf.peer_id)) != NULL);
	/* An empty datagram tells that the peer takes part in checks. */
	mesh_overlay_send(peer->mesh,
	    mesh_connection_to(peer->mesh, net.nodes[1].conf.peer_id)->id,
	    WIRE_DATAGRAM, NULL, 0, net.now);
	meshes_run(&net, 1000);
	offer_recv(&mesh->paths, conn, body, offer_write(&offered, body));
	if (reached)
		punch_checked(&mesh->paths, conn->id, conn->local.addr,
		    offered.at[0], ADDRESSES_ASK, net.now);
	if (outer != 0) {
		uint8_t answer[ENDPOINT_LEN + 1] = {0};

		endpoint_put(
		    (struct endpoint){ipaddr_from_ipv4(outer), MESHES_PORT},
		    answer);
		offer_recv_reflexive(
		    &mesh->paths, conn, answer, sizeof(answer));
		offer_tick(&mesh->paths, net.now);
	}
	addrbook_drop_peer(mesh_addrbook(mesh), peer->conf.peer_id);
	mesh_address_lost(mesh, conn->local.addr, net.now);
	node_stop(&net, 0);
	dials = dials_in(300000);
	meshes_free(&net);
	return dials;
}

/* Providers take many SYNs to private addresses for a scan. */
TEST(private_addresses_are_dialled_rarely)
{
	const uint32_t public = 0xcb007101, nat = 0xc6336401, lan = 0xc0a80102;
	const uint32_t ours = 0x0a090002;
	unsigned few = dials_for(public, 0, nat, lan, false), dials;

	/* These go to the NAT. */
	ATF_CHECK_MSG(few >= 3 && few <= 7, "%u", few);
	ATF_CHECK_EQ(few, dials_for(ours, 0, nat, lan, false));
	/* This host may be in the peer's LAN. */
	dials = dials_for(ours, public, nat, lan, false);
	ATF_CHECK_MSG(dials > few && dials <= 14, "%u", dials);
	ATF_CHECK(dials_for(public, 0, nat, lan, true) > 100);
	ATF_CHECK(dials_for(public, 0, nat, nat + 1, false) > 100);
	ATF_CHECK(dials_for(ours, 0, lan, lan, false) > 100);
}

/* Each end announces once that UDP fails, and does not answer the other's. */
TEST(udp_failure_is_announced_once)
{
	uint64_t version;
	struct mesh *mesh;

	meshes_start(&net, 2, "password");
	node_target(&net, 0, 1);
	meshes_run(&net, 1000);
	version = topology_self(net.nodes[1].mesh->topology)->version;
	for (size_t i = 0; i < 2; i++) {
		mesh = net.nodes[i].mesh;
		mesh_overlay_set_suspicion(mesh,
		    mesh_connection_to(mesh, net.nodes[!i].conf.peer_id)->id,
		    CAUSE_UDP_SENT, net.now);
	}
	meshes_run(&net, 40000);
	ATF_CHECK_EQ(version + 1, topology_self(mesh->topology)->version);
	meshes_free(&net);
}

/* A peer connects from this address, which is also its name, and is lost. */
static void
connect_and_fail(uint32_t addr)
{
	const struct features features = {.peer_id = addr,
	    .uid = net.raw_uid,
	    .has_overlays = true,
	    .overlays = "sleeve"};
	uint8_t intro[12 + FEATURES_MAX] = "weave\2\2\0";
	const size_t len = features_encode(&features, intro + 12, FEATURES_MAX);
	const int fd = node_raw(&net, 0, addr);
	struct node *node = &net.nodes[0];

	wire_length_put(len, intro + 8);
	raw_write(fd, intro, 12 + len);
	meshes_run(&net, 10);
	ATF_REQUIRE(mesh_connection_to(node->mesh, addr) != NULL);
	addrbook_drop_peer(mesh_addrbook(node->mesh), addr);
	mesh_address_lost(node->mesh, ipaddr_from_ipv4(node->addr), net.now);
	close(fd);
}

static bool
is_dialled(uint32_t addr)
{
	net.raw_listen = addr;
	net.raw_accepted = -1;
	for (int i = 0; i < 300 && net.raw_accepted == -1; i++)
		meshes_run(&net, 100);
	net.raw_listen = 0;
	return net.raw_accepted != -1 && close(net.raw_accepted) == 0;
}

/* A member connects under ever new names. Only the oldest one is given up. */
TEST(stalled_failovers_are_bounded)
{
	const uint32_t first = MESHES_NET + 100;

	meshes_start(&net, 1, NULL);
	for (uint32_t i = 0; i <= FAILOVERS_MAX; i++)
		connect_and_fail(first + i);
	ATF_CHECK(!is_dialled(first));
	ATF_CHECK(is_dialled(first + 1));
	meshes_free(&net);
}

/*
 * Without encryption, hosts tell no further addresses, take none from a
 * peer, and dial from no other uplink.
 */
TEST(unencrypted_hosts_offer_no_addresses)
{
	const struct addresses advertised = {
	    .count = 1, .at = {{IPADDR4(MESHES_NET + 9), MESHES_PORT}}};
	struct node *node = &net.nodes[1];
	uint8_t body[ENDPOINT_LEN];
	struct connection *conn;

	meshes_start(&net, 2, NULL);
	for (uint32_t i = 0; i < 2; i++)
		NODE_RECV(&net, i, IMSG_UPLINKS,
		    (struct imsg_uplinks){{IPADDR4(MESHES_NET + 7 + i)}});
	node_target(&net, 0, 1);
	meshes_run(&net, 1000);
	conn = mesh_connection_to(node->mesh, net.nodes[0].conf.peer_id);
	ATF_CHECK_EQ(0, path_of(conn)->addresses.count);
	offer_recv(
	    &node->mesh->paths, conn, body, offer_write(&advertised, body));
	addrbook_drop_peer(
	    mesh_addrbook(node->mesh), net.nodes[0].conf.peer_id);
	mesh_address_lost(node->mesh, conn->local.addr, net.now);
	node_stop(&net, 0);
	meshes_run(&net, 3600000);
	/* One pair of addresses gets a dial every 2.6 s. */
	ATF_CHECK_MSG(dials_in(60000) < 30, "%u", node->dials);
	meshes_free(&net);
}

/* The UIDs are random, so the old connection's would win every other time. */
TEST(connection_at_target_address_wins)
{
	struct node *peer = &net.nodes[0];
	struct connection *conn;

	for (int i = 0; i < 20; i++) {
		meshes_start(&net, 2, NULL);
		peer->addr = 0xcb007109;
		node_target(&net, 0, 1);
		meshes_run(&net, 1000);
		ATF_REQUIRE(node_neighbours(&net, 1, 0));
		peer->addr = MESHES_NET + 1;
		node_target(&net, 1, 0);
		meshes_run(&net, 1000);
		conn =
		    mesh_connection_to(net.nodes[1].mesh, peer->conf.peer_id);
		ATF_CHECK(conn != NULL && conn->established &&
		    ipaddr_ipv4(conn->remote.addr) == peer->addr);
		meshes_free(&net);
	}
}
