/* Frames that go by TCP, because UDP does not pass. */

#include "regress/lib/fakes/meshes.h"
#include "regress/lib/test.h"
#include "weaved/engine/mesh/mesh_internal.h"

#define QUEUE_MAX (256u << 10) /* protocol.md 14 */

static const uint8_t datagram[1400];
static struct meshes net;

static struct connection *
begin(void)
{
	struct connection *conn;

	meshes_init(&net);
	for (size_t i = 0; i < 2; i++) {
		net.nodes[i].password = "password";
		node_protocol(&net, i, "hardened");
		node_start(&net, i);
	}
	node_target(&net, 0, 1);
	meshes_run(&net, 1000);
	conn = mesh_connection_to(net.nodes[0].mesh, net.nodes[1].conf.peer_id);
	ATF_REQUIRE(conn != NULL);
	return conn;
}

/* Nothing else would show soon that the connection has died. */
TEST(tcp_fallback_probes_connection)
{
	struct connection *conn = begin();
	struct mesh *mesh = net.nodes[0].mesh;

	for (int i = 0; i < 5; i++) {
		paths_want(&mesh->paths, conn->features.peer_id, net.now);
		mesh_overlay_send(mesh, conn->id, WIRE_DATAGRAM, datagram,
		    sizeof(datagram), net.now);
		ATF_CHECK(conn->probe_deadline != 0);
		meshes_run(&net, 1000);
	}
	/* While frames go by UDP, a rare probe is enough. */
	paths_want(&mesh->paths, conn->features.peer_id, net.now);
	ATF_CHECK_EQ(0, conn->probe_deadline);
	meshes_run(&net, 6000);
	/* A single frame causes none. */
	paths_want(&mesh->paths, conn->features.peer_id, net.now);
	ATF_CHECK_EQ(0, conn->probe_deadline);
	meshes_run(&net, 1000);
	paths_want(&mesh->paths, conn->features.peer_id, net.now);
	ATF_CHECK(conn->probe_deadline != 0);
	meshes_free(&net);
}

/* Pods that send faster than TCP lose frames, and the connection stays. */
TEST(full_tcp_queue_drops_frames)
{
	struct connection *conn = begin();

	for (int i = 0; i < 1000; i++)
		mesh_overlay_send(net.nodes[0].mesh, conn->id, WIRE_DATAGRAM,
		    datagram, sizeof(datagram), net.now);
	ATF_CHECK(connection_pending(conn) > QUEUE_MAX);
	ATF_CHECK(connection_pending(conn) < QUEUE_MAX + 2 * sizeof(datagram));
	ATF_CHECK(node_counter(&net, 0, "mesh.datagrams.dropped") > 0);
	meshes_run(&net, 1000);
	ATF_CHECK(node_neighbours(&net, 0, 1));
	ATF_CHECK_EQ(0, node_counter(&net, 0, "mesh.terminations"));
	meshes_free(&net);
}

TEST(peer_is_paused_only_while_a_probe_waits)
{
	struct connection *conn = begin();
	struct mesh *mesh = net.nodes[0].mesh;

	meshes_run(&net, 6000);
	ATF_CHECK(!mesh_overlay_paused(mesh, conn->id));
	connection_probe(conn, net.now);
	ATF_CHECK(mesh_overlay_paused(mesh, conn->id));
	ATF_CHECK(!mesh_overlay_paused(mesh, conn->id + 100));
	meshes_free(&net);
}

static bool
is_node(void *node, uint64_t peer)
{
	return peer == ((struct node *)node)->conf.peer_id;
}

/* Returns true if node 1 thinks that "from" reaches "to" only by a relay. */
static bool
relayed(size_t from, size_t to)
{
	return mesh_any_relayed(net.nodes[1].mesh, net.nodes[from].conf.peer_id,
	    is_node, &net.nodes[to]);
}

TEST(peer_without_own_connection_to_the_source_is_relayed)
{
	meshes_start(&net, 3, NULL);
	meshes_cut(&net, 0, 2);
	node_target(&net, 0, 1);
	node_target(&net, 2, 1);
	meshes_run(&net, 5000);
	ATF_CHECK(!relayed(0, 0));
	ATF_CHECK(!relayed(0, 1));
	ATF_CHECK(relayed(0, 2));
	meshes_free(&net);
}

TEST(connection_that_one_end_has_not_established_needs_a_relay)
{
	meshes_start(&net, 2, NULL);
	net.nodes[0].rx_silent_overlay = true;
	node_target(&net, 0, 1);
	meshes_run(&net, 2000);
	ATF_CHECK(relayed(0, 1));
	ATF_CHECK(relayed(1, 0));
	meshes_free(&net);
}
