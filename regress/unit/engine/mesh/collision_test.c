/*
 * A new connection competes with an old one if both peers have the same name,
 * or if connection-limit is reached. The old connection stays if its peer
 * answers within 2 s.
 */
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "regress/lib/fakes/meshes.h"
#include "regress/lib/test.h"
#include "weaved/engine/mesh/mesh_internal.h"

static struct meshes net;
/* how often getsockopt() still reports that a peer acknowledges nothing */
static unsigned unacknowledged;

static void begin(bool);
static void vanish(size_t, size_t);
static unsigned until_replaced(void);

/*
 * Connects node 1 to node 0, whose connection limit is 1. The test can later
 * connect nodes 2 and 3, which compete with node 1; node 2 has the name of node
 * 1, but another UID. If "refused" is true, node 0 will refuse nodes 2 and 3,
 * so their overlays never become established.
 */
static void
begin(bool refused)
{
	meshes_init(&net);
	for (size_t i = 0; i < MESHES_MAX; i++)
		net.nodes[i].conf.discovery = false;
	net.nodes[2].conf.peer_id = net.nodes[1].conf.peer_id;
	net.nodes[2].rx_silent_overlay = net.nodes[3].rx_silent_overlay =
	    refused;
	net.nodes[0].conf.limit = 1;
	for (size_t i = 0; i < MESHES_MAX; i++)
		node_start(&net, i);
	node_target(&net, 1, 0);
	meshes_run(&net, 100);
	ATF_REQUIRE_EQ(1, node_rows(&net, 0, CTL_ESTABLISHED));
}

/*
 * Drops everything that the two nodes send each other, but leaves their
 * connection open.
 */
static void
vanish(size_t a, size_t b)
{
	net.silent[a][b] = net.silent[b][a] = true;
}

/*
 * Lets the nodes run until node 0 has a new connection in place of the old one.
 * Returns how long that took, at most 10000 ms.
 */
static unsigned
until_replaced(void)
{
	unsigned ms = 0;

	while (ms < 10000 &&
	    (node_counter(&net, 0, "mesh.terminations") == 0 ||
		node_rows(&net, 0, CTL_ESTABLISHED) == 0)) {
		meshes_run(&net, 10);
		ms += 10;
	}
	return ms;
}

/*
 * Node 2, which has the name of node 1, tries to connect to node 0. All three
 * must report that the name is used twice, and the connection between nodes 0
 * and 1 must never end.
 */
TEST(second_host_with_same_name_is_refused)
{
	begin(true);
	node_target(&net, 2, 0);
	meshes_run(&net, 100);
	for (size_t i = 0; i < 3; i++)
		ATF_CHECK(node_has_cause(&net, i, CAUSE_NAME_TWICE));
	meshes_run(&net, 600000);
	ATF_CHECK_EQ(0, node_counter(&net, 1, "mesh.terminations"));
	ATF_CHECK_EQ(0, node_counter(&net, 0, "mesh.terminations"));
	ATF_CHECK_EQ(1, node_rows(&net, 0, CTL_ESTABLISHED));
	meshes_free(&net);
}

/*
 * After a restart, a host may connect to a clone of another host before it
 * connects to the original. The clone must still give way, because more other
 * peers are connected to the original than to the clone.
 */
TEST(clone_yields_to_better_connected_original)
{
	begin(false);
	node_target(&net, 1, 3);
	meshes_run(&net, 100);
	node_stop(&net, 0);
	net.nodes[0].conf.limit = 0;
	node_start(&net, 0);
	meshes_cut(&net, 0, 1);
	node_target(&net, 2, 0);
	node_target(&net, 3, 0);
	meshes_run(&net, 100);
	ATF_REQUIRE_EQ(2, node_rows(&net, 0, CTL_ESTABLISHED));
	ATF_REQUIRE_EQ(1, node_rows(&net, 2, CTL_ESTABLISHED));
	meshes_heal(&net, 0, 1);
	meshes_run(&net, 60000);
	ATF_CHECK_EQ(2, node_rows(&net, 1, CTL_ESTABLISHED));
	ATF_CHECK_EQ(0, node_rows(&net, 2, CTL_ESTABLISHED));
	for (size_t i = 0; i < 3; i++)
		ATF_CHECK(node_has_cause(&net, i, CAUSE_NAME_TWICE));
	meshes_free(&net);
}

/*
 * Nodes 0 and 3 refuse node 2 for a long time, because node 1 has its name.
 * Node 2 must dial at most once a second, however many peers refuse it, and
 * must be in the mesh 2 s after node 1 has stopped.
 */
TEST(refused_clone_joins_when_original_stops)
{
	begin(true);
	node_target(&net, 1, 3);
	net.nodes[3].rx_silent_overlay = false;
	meshes_run(&net, 100);
	node_target(&net, 2, 0);
	node_target(&net, 2, 3);
	meshes_run(&net, 200000);
	ATF_REQUIRE(node_has_cause(&net, 2, CAUSE_NAME_TWICE));
	ATF_CHECK(net.nodes[2].dials <= 2 + 200);
	ATF_CHECK_EQ(0, node_counter(&net, 1, "mesh.terminations"));
	net.nodes[2].rx_silent_overlay = false;
	node_stop(&net, 1);
	meshes_run(&net, 2100);
	ATF_CHECK(node_rows(&net, 2, CTL_ESTABLISHED) > 0);
	meshes_run(&net, 2000);
	ATF_CHECK_EQ(2, node_rows(&net, 2, CTL_ESTABLISHED));
	meshes_free(&net);
}

/*
 * Node 2 is refused as a copy of node 1, and gets the name while node 1
 * reboots. It must give the name back, and the two must not take turns.
 */
TEST(clone_gives_name_back_to_rebooted_original)
{
	uint64_t ended;

	begin(true);
	node_target(&net, 2, 0);
	meshes_run(&net, 3000);
	for (unsigned i = 0; i < 2; i++) {
		net.nodes[2].rx_silent_overlay = false;
		node_stop(&net, 1);
		meshes_run(&net, 20000);
		ATF_REQUIRE_EQ(1, node_rows(&net, 2, CTL_ESTABLISHED));
		net.nodes[2].rx_silent_overlay = true;
		net.nodes[1].uid += 100;
		node_start(&net, 1);
		node_target(&net, 1, 0);
		meshes_run(&net, 2200);
		ATF_REQUIRE_EQ(1, node_rows(&net, 1, CTL_ESTABLISHED));
		ATF_CHECK(node_has_cause(&net, 2, CAUSE_NAME_TWICE));
		ended = node_counter(&net, 1, "mesh.terminations");
		meshes_run(&net, 60000);
		ATF_CHECK_EQ(ended, node_counter(&net, 1, "mesh.terminations"));
	}
	meshes_free(&net);
}

/*
 * Node 1 is connected to node 0, and its copy to node 3. Each is refused by the
 * other's peer. That makes neither the copy, so no connection may end.
 */
TEST(mutual_refusal_of_clones_ends_no_connection)
{
	begin(false);
	node_target(&net, 2, 3);
	meshes_run(&net, 100);
	net.nodes[1].rx_silent_overlay = net.nodes[2].rx_silent_overlay = true;
	node_target(&net, 1, 3);
	node_target(&net, 2, 0);
	meshes_run(&net, 30000);
	ATF_CHECK(node_has_cause(&net, 1, CAUSE_NAME_TWICE));
	ATF_CHECK_EQ(0, node_counter(&net, 0, "mesh.terminations"));
	ATF_CHECK_EQ(0, node_counter(&net, 3, "mesh.terminations"));
	meshes_free(&net);
}

TEST(dead_peer_is_replaced)
{
	begin(false);
	vanish(0, 1);
	node_target(&net, 2, 0);
	ATF_CHECK(until_replaced() <= 2100);
	ATF_CHECK(!node_has_cause(&net, 0, CAUSE_NAME_TWICE));
	meshes_free(&net);
}

/*
 * After a peer has restarted, it can connect again without delay, because its
 * system closed the old connection.
 */
TEST(restarted_peer_is_not_delayed)
{
	begin(false);
	node_stop(&net, 1);
	net.nodes[1].uid++;
	node_start(&net, 1);
	node_target(&net, 1, 0);
	ATF_CHECK(until_replaced() <= 100);
	meshes_free(&net);
}

TEST(limit_keeps_live_peers)
{
	begin(true);
	node_target(&net, 3, 0);
	meshes_run(&net, 100);
	ATF_CHECK(node_has_cause(&net, 0, CAUSE_LIMIT));
	ATF_CHECK(node_has_cause(&net, 3, CAUSE_LIMIT));
	meshes_run(&net, 600000);
	ATF_CHECK_EQ(0, node_counter(&net, 0, "mesh.terminations"));
	meshes_free(&net);
}

TEST(dead_peer_makes_room)
{
	begin(false);
	vanish(0, 1);
	node_target(&net, 3, 0);
	ATF_CHECK(until_replaced() <= 2100);
	meshes_free(&net);
}

/* Replaces the function of libc. */
int
getsockopt(int s, int level, int name, void *value, socklen_t *len)
{
	if (level == IPPROTO_TCP && name == TCP_INFO && unacknowledged > 0) {
		unacknowledged--;
		memset(value, 0, *len);
		((struct tcp_info *)value)->tcpi_retransmits = 2;
		return 0;
	}
	return (int)syscall(SYS_getsockopt, s, level, name, value, len);
}

/*
 * Only the kernel knows whether a Weave Net router still acknowledges what we
 * send. An acknowledgement can arrive at any time, even while the mesh looks
 * for a peer that is silent.
 */
TEST(silent_router_is_replaced_despite_late_ack)
{
	int router;

	meshes_init(&net);
	net.nodes[0].conf.limit = 1;
	node_start(&net, 0);
	node_start(&net, 3);
	router = node_join_raw(&net, 0, 1);
	node_target(&net, 3, 0);
	meshes_run(&net, 500);
	unacknowledged = 1;
	ATF_CHECK(until_replaced() <= 10000);
	ATF_CHECK_EQ(0, unacknowledged);
	close(router);
	meshes_free(&net);
}

/*
 * A node at its connection-limit can still dial a new peer, whose connection
 * replaces that of a dead peer.
 */
TEST(dead_peer_makes_room_to_dial)
{
	begin(false);
	vanish(0, 1);
	node_target(&net, 0, 3);
	ATF_CHECK(until_replaced() <= 8000);
	meshes_free(&net);
}

/*
 * Starts nodes that may have two connections each. All have two, except for the
 * last node, which has none yet.
 */
static void
begin_full(void)
{
	meshes_init(&net);
	for (size_t i = 0; i < MESHES_MAX; i++)
		net.nodes[i].conf.limit = 2;
	for (size_t i = 0; i < MESHES_MAX - 1; i++) {
		node_start(&net, i);
		if (i > 0)
			node_target(&net, i, 0);
	}
	meshes_run(&net, 1000);
	ATF_REQUIRE(meshes_full(&net, MESHES_MAX - 1));
	node_start(&net, MESHES_MAX - 1);
}

/*
 * The only host that a newcomer dials has no room for another connection. That
 * host ends one of its connections to make room for the newcomer. Afterwards,
 * no host dials or ends a connection any more.
 */
TEST(host_at_limit_makes_room_for_newcomer)
{
	uint64_t ended;
	unsigned dials = 0;

	begin_full();
	ATF_CHECK(!node_has_cause(&net, 0, CAUSE_RELAYED));
	node_target(&net, MESHES_MAX - 1, 0);
	meshes_run(&net, 10000);
	for (size_t i = 0; i < MESHES_MAX; i++) {
		ATF_CHECK_EQ(2, node_rows(&net, i, CTL_ESTABLISHED));
		ATF_CHECK(node_has_cause(&net, i, CAUSE_RELAYED));
		for (size_t j = 0; j < MESHES_MAX; j++)
			ATF_CHECK(i == j || node_reaches(&net, i, j));
		dials += net.nodes[i].dials;
	}
	ended = node_counter(&net, 0, "mesh.terminations");
	ATF_CHECK_EQ(1, ended);
	meshes_run(&net, 3600000);
	ATF_CHECK_EQ(ended, node_counter(&net, 0, "mesh.terminations"));
	for (size_t i = 0; i < MESHES_MAX; i++)
		dials -= net.nodes[i].dials;
	ATF_CHECK_EQ(0, dials);
	meshes_free(&net);
}

/*
 * A host that has reached its connection limit still dials a peer that the
 * operator has just added, if this peer is not in the mesh yet.
 */
TEST(host_at_limit_dials_target_outside_mesh)
{
	begin_full();
	node_target(&net, 0, MESHES_MAX - 1);
	meshes_run(&net, 10000);
	for (size_t i = 0; i < MESHES_MAX - 1; i++)
		ATF_CHECK(node_reaches(&net, MESHES_MAX - 1, i));
	meshes_free(&net);
}

static void
set_limit(uint32_t limit)
{
	net.nodes[0].conf.limit = limit;
	mesh_reconfigure(net.nodes[0].mesh, &net.nodes[0].conf, net.now);
}

TEST(silent_neighbour_makes_no_room_above_the_limit)
{
	struct mesh *mesh;

	begin(false);
	mesh = net.nodes[0].mesh;
	set_limit(2);
	node_target(&net, 3, 0);
	meshes_run(&net, 100);
	ATF_REQUIRE_EQ(2, mesh->nneighbours);
	vanish(0, 1);
	connection_probe(
	    mesh_connection_to(mesh, net.nodes[1].conf.peer_id), net.now);
	ATF_CHECK(!collision_at_limit(mesh, net.now + CONNECTION_PROBE));
	set_limit(1);
	ATF_CHECK(collision_at_limit(mesh, net.now + CONNECTION_PROBE));
	meshes_free(&net);
}
