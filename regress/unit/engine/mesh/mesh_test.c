/*
 * Several mesh nodes in one process: how a mesh forms, relays, splits and
 * rejoins; double connections, restarts, name collisions, and channels that
 * some nodes do not know.
 */
#include <string.h>

#include "common/log.h"
#include "regress/lib/fakes/meshes.h"
#include "regress/lib/test.h"
#include "weaved/engine/connection/connection.h"

static struct meshes net;

TEST(three_nodes_form_full_mesh)
{
	size_t i;

	meshes_start(&net, 3, "s3cr3t");
	node_target(&net, 1, 0);
	node_target(&net, 2, 0);
	meshes_run(&net, 3000);
	ATF_CHECK(meshes_full(&net, 3));
	for (i = 0; i < 3; i++) {
		ATF_CHECK_EQ(2, node_rows(&net, i, CTL_ESTABLISHED));
		ATF_CHECK_EQ(2, net.nodes[i].now_up);
		ATF_CHECK(net.nodes[i].controls > 0);
	}
	meshes_free(&net);
}

TEST(connection_stays_up_for_an_hour)
{
	unsigned dials;

	meshes_start(&net, 2, "s3cr3t");
	node_target(&net, 0, 1);
	meshes_run(&net, 1000);
	dials = net.nodes[0].dials;
	meshes_run(&net, 3600000);
	ATF_CHECK(meshes_full(&net, 2));
	ATF_CHECK_EQ(dials, net.nodes[0].dials);
	meshes_free(&net);
}

/*
 * An idle node wakes only for its heartbeats. Other periodic work is done at
 * the same moments.
 */
TEST(idle_host_wakes_only_for_heartbeats)
{
	uint64_t end, next;
	unsigned wakes = 0;
	size_t i;

	meshes_start(&net, 4, "s3cr3t");
	for (i = 1; i < 4; i++) {
		node_target(&net, i, 0);
		meshes_run(&net, 300);
	}
	meshes_run(&net, 120000);
	ATF_REQUIRE(meshes_full(&net, 4));
	for (end = net.now + 300000; net.now < end; wakes++) {
		next = mesh_tick(net.nodes[0].mesh, net.now);
		meshes_run(&net, next - net.now);
	}
	ATF_CHECK_MSG(wakes <= 300000 / CONNECTION_HEARTBEAT * 2 + 1,
	    "%u times in five minutes", wakes);
	meshes_free(&net);
}

TEST(middle_node_relays)
{
	const uint64_t *hops;
	size_t i;

	meshes_start(&net, 3, NULL);
	meshes_cut(&net, 0, 2);
	node_target(&net, 0, 1);
	node_target(&net, 2, 1);
	meshes_run(&net, 5000);
	ATF_CHECK(node_neighbours(&net, 0, 1));
	ATF_CHECK(!node_neighbours(&net, 0, 2));
	ATF_CHECK(node_reaches(&net, 0, 2));
	ATF_CHECK(node_reaches(&net, 2, 0));
	i = mesh_broadcast_hops(
	    net.nodes[1].mesh, net.nodes[0].conf.peer_id, &hops);
	ATF_REQUIRE_EQ(1, i);
	ATF_CHECK_EQ(net.nodes[2].conf.peer_id, hops[0]);
	meshes_free(&net);
}

TEST(partition_heals)
{
	meshes_start(&net, 3, "s3cr3t");
	node_target(&net, 1, 0);
	node_target(&net, 2, 0);
	meshes_run(&net, 3000);
	ATF_REQUIRE(meshes_full(&net, 3));
	meshes_cut(&net, 0, 2);
	meshes_cut(&net, 1, 2);
	meshes_run(&net, 3000);
	ATF_CHECK(node_neighbours(&net, 0, 1));
	ATF_CHECK(!node_reaches(&net, 0, 2));
	ATF_CHECK(
	    !mesh_peer_known(net.nodes[0].mesh, net.nodes[2].conf.peer_id));
	ATF_CHECK(node_has_cause(&net, 2, CAUSE_DIAL));
	meshes_heal(&net, 0, 2);
	meshes_heal(&net, 1, 2);
	meshes_run(&net, 60000);
	ATF_CHECK(meshes_full(&net, 3));
	meshes_free(&net);
}

TEST(simultaneous_dials_leave_one_connection)
{
	meshes_start(&net, 2, "s3cr3t");
	node_target(&net, 0, 1);
	node_target(&net, 1, 0);
	meshes_run(&net, 5000);
	ATF_CHECK(meshes_full(&net, 2));
	ATF_CHECK_EQ(1, node_rows(&net, 0, CTL_ESTABLISHED));
	ATF_CHECK_EQ(1, node_rows(&net, 1, CTL_ESTABLISHED));
	ATF_CHECK_EQ(net.nodes[0].prepared, net.nodes[0].stopped + 1);
	ATF_CHECK_EQ(net.nodes[1].prepared, net.nodes[1].stopped + 1);
	meshes_free(&net);
}

/*
 * Both nodes are configured with the other's address and port. They keep one
 * connection and do not dial again.
 */
TEST(mutual_targets_stop_dialling)
{
	unsigned stopped, dials;

	meshes_start(&net, 2, "s3cr3t");
	NODE_RECV(
	    &net, 0, IMSG_TARGET_ADD, (struct imsg_target){1, "10.0.0.2:6783"});
	NODE_RECV(
	    &net, 1, IMSG_TARGET_ADD, (struct imsg_target){1, "10.0.0.1:6783"});
	meshes_run(&net, 5000);
	ATF_CHECK(meshes_full(&net, 2));
	stopped = net.nodes[0].stopped + net.nodes[1].stopped;
	dials = net.nodes[0].dials + net.nodes[1].dials;
	meshes_run(&net, 3600000);
	ATF_CHECK(meshes_full(&net, 2));
	ATF_CHECK_EQ(stopped, net.nodes[0].stopped + net.nodes[1].stopped);
	ATF_CHECK_EQ(dials, net.nodes[0].dials + net.nodes[1].dials);
	meshes_cut(&net, 0, 1);
	meshes_run(&net, 10000);
	meshes_heal(&net, 0, 1);
	meshes_run(&net, 60000);
	ATF_CHECK(meshes_full(&net, 2));
	meshes_free(&net);
}

/* Pairs of protocols for node 0 and node 1. */
static const char *const protocols[][2] = {{NULL, NULL}, {"weave", "weave"},
    {"mixed", "mixed"}, {"hardened", "hardened"}, {"mixed", "weave"},
    {"weave", "mixed"}};

/*
 * Starts nodes 0 and 1 with these protocols. If both protocols are NULL, the
 * nodes do not encrypt. Node 0 dials node 1.
 */
static void
start_protocols(const char *const protocol[2])
{
	meshes_init(&net);
	for (size_t i = 0; i < 3; i++) {
		if (protocol[0] == NULL)
			continue;
		net.nodes[i].password = "s3cr3t";
		node_protocol(&net, i, protocol[i > 0]);
	}
	node_start(&net, 0);
	node_start(&net, 1);
	node_target(&net, 0, 1);
	meshes_run(&net, 3000);
	ATF_REQUIRE(meshes_full(&net, 2));
}

/*
 * Node 1 has two addresses: node 0 is configured to dial the first, but node 1
 * has connected from the second. Node 0 still dials the first address from time
 * to time, which does not disturb the connection.
 */
TEST(target_of_connected_peer_is_probed_rarely)
{
	unsigned dials, prepared;

	for (size_t i = 0; i < 6; i++) {
		start_protocols(protocols[i]);
		meshes_cut(&net, 0, 1);
		meshes_run(&net, 3000);
		net.nodes[1].addr = MESHES_NET + 77;
		net.cut[1][0] = false;
		node_target(&net, 1, 0);
		meshes_run(&net, 60000);
		ATF_REQUIRE(meshes_full(&net, 2));
		net.cut[0][1] = false;
		dials = net.nodes[0].dials;
		prepared = net.nodes[0].prepared + net.nodes[1].prepared;
		meshes_run(&net, 36000000);
		ATF_CHECK(meshes_full(&net, 2));
		ATF_CHECK(net.nodes[0].dials >= dials + 10);
		ATF_CHECK(net.nodes[0].dials <= dials + 15);
		ATF_CHECK_EQ(
		    prepared, net.nodes[0].prepared + net.nodes[1].prepared);
		ATF_CHECK(!node_has_cause(&net, 0, CAUSE_TIMEOUT));
		ATF_CHECK(!node_has_cause(&net, 1, CAUSE_TIMEOUT));
		meshes_free(&net);
	}
}

/*
 * Node 0 is configured to dial a peer's address. The peer moves to another
 * address and dials node 0 from there. A new host gets the old address and does
 * not dial. Node 0 must connect to the new host and stay connected to the peer.
 */
TEST(new_host_at_old_address_is_connected)
{
	for (size_t i = 0; i < 5; i++) {
		start_protocols(protocols[i]);
		node_stop(&net, 1);
		net.nodes[2].conf.peer_id = net.nodes[1].conf.peer_id;
		node_start(&net, 2);
		node_target(&net, 2, 0);
		meshes_run(&net, 60000);
		ATF_REQUIRE(node_neighbours(&net, 0, 2));
		net.nodes[1].conf.peer_id += 8;
		node_start(&net, 1);
		meshes_run(&net, 600000);
		ATF_CHECK(node_neighbours(&net, 0, 1));
		ATF_CHECK(node_neighbours(&net, 0, 2));
		meshes_free(&net);
	}
}

/*
 * After a connection is lost, both nodes try to reconnect without delay, no
 * matter which of them dialled before.
 */
TEST(lost_connection_is_redialled_immediately)
{
	meshes_start(&net, 2, "s3cr3t");
	node_target(&net, 0, 1);
	meshes_run(&net, 1000);
	ATF_REQUIRE(meshes_full(&net, 2));
	meshes_cut(&net, 0, 1);
	meshes_heal(&net, 0, 1);
	meshes_run(&net, 300);
	ATF_CHECK(node_neighbours(&net, 0, 1));
	ATF_CHECK_EQ(1, node_rows(&net, 0, CTL_ESTABLISHED));
	meshes_free(&net);
}

/*
 * If a neighbour is lost and returns before the routes are recomputed, the
 * routes through it still work.
 */
TEST(routes_survive_quick_reconnect)
{
	meshes_init(&net);
	for (size_t i = 0; i < 4; i++) {
		net.nodes[i].conf.discovery = false;
		node_start(&net, i);
	}
	node_target(&net, 0, 1);
	node_target(&net, 2, 1);
	node_target(&net, 3, 0);
	node_target(&net, 3, 1);
	meshes_run(&net, 3000);
	ATF_REQUIRE(node_reaches(&net, 0, 2));
	/* These changes delay the next computation of routes. */
	meshes_cut(&net, 3, 0);
	meshes_cut(&net, 3, 1);
	meshes_run(&net, 15);
	meshes_cut(&net, 0, 1);
	meshes_heal(&net, 0, 1);
	meshes_run(&net, 1000);
	ATF_CHECK(node_neighbours(&net, 0, 1));
	ATF_CHECK(node_reaches(&net, 0, 2));
	ATF_CHECK(node_reaches(&net, 2, 0));
	meshes_free(&net);
}

/*
 * A node restarts while the peers behind its neighbour still have its old
 * record. The new record must replace it.
 */
TEST(new_record_replaces_old_behind_relay)
{
	struct mesh_conf conf;

	meshes_init(&net);
	for (size_t i = 0; i < 4; i++) {
		net.nodes[i].conf.discovery = false;
		node_start(&net, i);
	}
	for (size_t i = 0; i < 3; i++)
		node_target(&net, i, i + 1);
	meshes_run(&net, 3000);
	ATF_REQUIRE(node_reaches(&net, 0, 3));
	meshes_cut(&net, 2, 3);
	conf = net.nodes[2].conf;
	for (int c = 'a'; c < 'k'; c++) {
		conf.nickname[0] = (char)c;
		mesh_reconfigure(net.nodes[2].mesh, &conf, net.now);
	}
	meshes_run(&net, 3000);
	ATF_REQUIRE(!node_reaches(&net, 0, 3));
	node_stop(&net, 2);
	meshes_heal(&net, 2, 3);
	net.nodes[2].uid = 77;
	node_start(&net, 2);
	node_target(&net, 2, 3);
	meshes_run(&net, 2000);
	ATF_CHECK(node_reaches(&net, 1, 3));
	ATF_CHECK(node_reaches(&net, 0, 3));
	ATF_CHECK(node_reaches(&net, 3, 0));
	meshes_free(&net);
}

TEST(node_rejoins_with_new_uid)
{
	struct endpoint at = {.port = MESHES_PORT};

	meshes_start(&net, 3, "s3cr3t");
	node_target(&net, 1, 0);
	node_target(&net, 2, 0);
	meshes_run(&net, 3000);
	ATF_REQUIRE(meshes_full(&net, 3));
	node_stop(&net, 0);
	net.nodes[0].uid = 77777;
	node_start(&net, 0);
	at.addr = ipaddr_from_ipv4(net.nodes[1].addr);
	NODE_RECV(&net, 0, IMSG_REDIAL, (struct imsg_neighbour){at});
	meshes_run(&net, 3000);
	ATF_CHECK(meshes_full(&net, 3));
	meshes_free(&net);
}

TEST(name_collision_stops_dialling)
{
	unsigned dials;

	meshes_init(&net);
	net.nodes[1].conf.peer_id = net.nodes[0].conf.peer_id;
	node_start(&net, 0);
	node_start(&net, 1);
	node_target(&net, 0, 1);
	meshes_run(&net, 100);
	ATF_CHECK(node_has_cause(&net, 0, CAUSE_NAME));
	ATF_CHECK(node_has_cause(&net, 1, CAUSE_NAME));
	dials = net.nodes[0].dials;
	meshes_run(&net, 3600000);
	ATF_CHECK_EQ(dials, net.nodes[0].dials);
	node_target(&net, 0, 1);
	meshes_run(&net, 1000);
	ATF_CHECK_EQ(dials + 1, net.nodes[0].dials);
	meshes_free(&net);
}

TEST(own_address_is_dialled_once)
{
	static const char *const versions[] = {"weave", "hardened"};

	for (size_t i = 0; i < 2; i++) {
		meshes_init(&net);
		net.nodes[0].password = "s3cr3t";
		node_protocol(&net, 0, versions[i]);
		node_start(&net, 0);
		node_target(&net, 0, 0);
		meshes_run(&net, 600000);
		ATF_CHECK(node_has_cause(&net, 0, CAUSE_OURSELF));
		ATF_CHECK_EQ(1, net.nodes[0].dials);
		/* IPAM must not wait for a target that is this host itself. */
		ATF_CHECK_EQ(0, mesh_expected_peers(net.nodes[0].mesh));
		meshes_free(&net);
	}
}

TEST(both_sides_report_wrong_password)
{
	meshes_init(&net);
	net.nodes[0].password = "one";
	net.nodes[1].password = "two";
	node_start(&net, 0);
	node_start(&net, 1);
	node_target(&net, 0, 1);
	meshes_run(&net, 500);
	ATF_CHECK(node_has_cause(&net, 0, CAUSE_PASSWORD));
	ATF_CHECK(node_has_cause(&net, 1, CAUSE_PASSWORD));
	ATF_CHECK(!node_has_cause(&net, 0, CAUSE_CLOSED_REFUSED));
	ATF_CHECK(!node_has_cause(&net, 1, CAUSE_CLOSED_REFUSED));
	meshes_free(&net);
}

TEST(both_sides_report_missing_password)
{
	meshes_init(&net);
	net.nodes[0].password = "one";
	node_start(&net, 0);
	node_start(&net, 1);
	node_target(&net, 0, 1);
	meshes_run(&net, 500);
	ATF_CHECK(node_has_cause(&net, 0, CAUSE_PASSWORD_HERE));
	ATF_CHECK(node_has_cause(&net, 1, CAUSE_PASSWORD_THERE));
	meshes_free(&net);
}

TEST(peer_without_common_overlay_is_refused)
{
	meshes_init(&net);
	strlcpy(net.nodes[1].overlays, "awsvpc", sizeof(net.nodes[1].overlays));
	node_start(&net, 0);
	node_start(&net, 1);
	node_target(&net, 1, 0);
	meshes_run(&net, 500);
	ATF_CHECK(node_has_cause(&net, 0, CAUSE_NO_OVERLAY));
	meshes_free(&net);
}

TEST(connection_beyond_limit_is_refused)
{
	meshes_init(&net);
	net.nodes[0].conf.limit = 1;
	net.nodes[1].conf.discovery = net.nodes[2].conf.discovery = false;
	node_start(&net, 0);
	node_start(&net, 1);
	node_start(&net, 2);
	node_target(&net, 1, 0);
	meshes_run(&net, 100);
	node_target(&net, 2, 0);
	meshes_run(&net, 100);
	ATF_CHECK(node_has_cause(&net, 0, CAUSE_LIMIT));
	ATF_CHECK_EQ(1, node_rows(&net, 0, CTL_ESTABLISHED));
	meshes_free(&net);
}

static void
count_clear(void *arg, uint32_t type, const void *row, size_t len)
{
	struct ctl_connection conn;
	struct ctl_counter counter;
	size_t *counts = arg;

	if (type == CTL_CONNECTION && len == sizeof(conn)) {
		memcpy(&conn, row, len);
		counts[0] += conn.state == CTL_ESTABLISHED && !conn.encrypted;
	} else if (type == CTL_COUNTER && len == sizeof(counter)) {
		memcpy(&counter, row, len);
		if (strcmp(counter.name, "mesh.connections.clear") == 0)
			counts[1] = (size_t)counter.value;
	}
}

static size_t
node_clear(size_t index)
{
	size_t counts[2] = {0, SIZE_MAX};

	mesh_show(net.nodes[index].mesh,
	    CTL_SHOW_CONNECTIONS | CTL_SHOW_COUNTERS, count_clear, counts,
	    net.now);
	ATF_CHECK_EQ(counts[0], counts[1]);
	return counts[0];
}

/*
 * If a subnet is no longer trusted, its unencrypted connections are replaced by
 * encrypted ones.
 */
TEST(withdrawn_trust_encrypts_connections)
{
	struct ipnet subnet = ipnet_from_ipv4(MESHES_NET, 24);
	size_t i;

	meshes_init(&net);
	for (i = 0; i < 2; i++) {
		net.nodes[i].password = "s3cr3t";
		net.nodes[i].conf.trusted[0] = subnet;
		net.nodes[i].conf.ntrusted = 1;
		node_start(&net, i);
	}
	node_target(&net, 0, 1);
	meshes_run(&net, 3000);
	ATF_REQUIRE(meshes_full(&net, 2));
	ATF_REQUIRE_EQ(1, node_clear(0));
	net.nodes[0].conf.ntrusted = 0;
	mesh_reconfigure(net.nodes[0].mesh, &net.nodes[0].conf, net.now);
	meshes_run(&net, 1);
	ATF_CHECK_EQ(0, node_clear(0));
	meshes_run(&net, 10000);
	ATF_CHECK(meshes_full(&net, 2));
	ATF_CHECK_EQ(0, node_clear(0));
	ATF_CHECK_EQ(0, node_clear(1));
	meshes_free(&net);
}

/* Frames go in clear only if each end trusts the address of the other one. */
TEST(cleartext_needs_trust_of_both_ends)
{
	for (uint32_t trusting = 0; trusting < 4; trusting++) {
		meshes_init(&net);
		for (uint32_t i = 0; i < 2; i++) {
			net.nodes[i].password = "s3cr3t";
			net.nodes[i].conf.trusted[0] = ipnet_from_ipv4(
			    net.nodes[i ^ (trusting >> i & 1)].addr, 32);
			net.nodes[i].conf.ntrusted = 1;
			node_start(&net, i);
		}
		node_target(&net, 0, 1);
		meshes_run(&net, 3000);
		ATF_REQUIRE(meshes_full(&net, 2));
		for (size_t i = 0; i < 2; i++)
			ATF_CHECK_EQ(trusting == 3, net.nodes[i].clear > 0);
		meshes_free(&net);
	}
}

/* One node's end of the test channel, with counts of what it has received. */
struct local {
	struct node *node;
	unsigned gossip, broadcasts, unicasts, gone;
	uint64_t source;
	char last[8];
};

static struct local locals[MESHES_MAX];

static const uint8_t *
local_gossip(void *arg, size_t *len)
{
	struct local *local = arg;

	*len = 1;
	return (const uint8_t *)"abcd" + (local->node - net.nodes);
}

static void
local_receive(
    void *arg, uint64_t source, const uint8_t *data, size_t len, uint64_t now)
{
	struct local *local = arg;

	ATF_REQUIRE_EQ(1, len);
	local->last[0] = (char)data[0];
	if (source == 0)
		local->gossip++;
	else {
		local->source = source;
		local->broadcasts++;
		mesh_broadcast(local->node->mesh, source);
	}
}

static void
local_unicast(
    void *arg, uint64_t source, const uint8_t *data, size_t len, uint64_t now)
{
	struct local *local = arg;

	ATF_REQUIRE(len < sizeof(local->last));
	memcpy(local->last, data, len);
	local->source = source;
	local->unicasts++;
}

static void
local_gone(void *arg, uint64_t peer)
{
	((struct local *)arg)->gone++;
}

static const struct mesh_channel local_channel = {
    "IPallocation", local_gossip, local_receive, local_unicast, local_gone};

/*
 * The nodes are linked a - b - c - d, and b does not have the channel. b must
 * still pass on the channel's gossip, broadcasts and unicasts. c has the
 * channel, so it does not pass on a's broadcast, but broadcasts its own state
 * to d.
 */
TEST(unknown_channel_is_passed_on)
{
	unsigned before;

	meshes_start(&net, 4, NULL);
	memset(locals, 0, sizeof(locals));
	for (size_t i = 0; i < 4; i++) {
		locals[i].node = &net.nodes[i];
		if (i != 1)
			mesh_channel_open(
			    net.nodes[i].mesh, &local_channel, &locals[i]);
	}
	meshes_cut(&net, 0, 2);
	meshes_cut(&net, 0, 3);
	meshes_cut(&net, 1, 3);
	for (size_t i = 0; i < 3; i++)
		node_target(&net, i, i + 1);
	ATF_CHECK(!mesh_unicast(net.nodes[0].mesh, net.nodes[3].conf.peer_id,
	    (const uint8_t *)"x", 1));
	meshes_run(&net, 5000);
	ATF_REQUIRE(node_reaches(&net, 0, 3));
	/* Gossip is sent on the new connection between nodes 2 and 3. */
	ATF_CHECK(locals[2].gossip > 0 && locals[3].gossip > 0);
	before = locals[0].gossip;
	meshes_run(&net, 40000);
	ATF_CHECK(locals[0].gossip > before);
	ATF_CHECK(mesh_unicast(net.nodes[0].mesh, net.nodes[3].conf.peer_id,
	    (const uint8_t *)"\1ar", 4));
	meshes_run(&net, 1000);
	ATF_CHECK_EQ(1, locals[3].unicasts);
	ATF_CHECK_STREQ("\1ar", locals[3].last);
	ATF_CHECK_EQ(net.nodes[0].conf.peer_id, locals[3].source);
	mesh_broadcast(net.nodes[0].mesh, net.nodes[0].conf.peer_id);
	meshes_run(&net, 1000);
	ATF_CHECK_EQ(1, locals[2].broadcasts);
	ATF_CHECK_EQ('a', locals[2].last[0]);
	ATF_CHECK_EQ(1, locals[3].broadcasts);
	ATF_CHECK_EQ('c', locals[3].last[0]);
	ATF_CHECK_EQ(net.nodes[0].conf.peer_id, locals[3].source);
	ATF_CHECK_EQ(0, locals[0].broadcasts);
	node_stop(&net, 3);
	meshes_run(&net, 60000);
	ATF_CHECK_EQ(1, locals[2].gone);
	meshes_free(&net);
}

static unsigned attempts, failures;

static void
count_dial_lines(void *arg, enum log_level level, const char *line)
{
	attempts += strstr(line, "attempting connection") != NULL;
	failures += strstr(line, "error during") != NULL;
}

static void
count_lines_for(uint64_t ms)
{
	attempts = failures = 0;
	log_init(count_dial_lines, NULL);
	log_set_level(LOGLEVEL_INFO);
	meshes_run(&net, ms);
}

TEST(dead_peer_is_logged_each_time_it_dies_and_then_rarely)
{
	meshes_start(&net, 2, "s3cr3t");
	node_target(&net, 0, 1);
	for (unsigned i = 0; i < 2; i++) {
		meshes_run(&net, 10000);
		ATF_REQUIRE(meshes_full(&net, 2));
		node_stop(&net, 1);
		count_lines_for(60000);
		ATF_CHECK(attempts == 1 && failures == 1);
		count_lines_for(3600000);
		ATF_CHECK_MSG(attempts == 0 && failures == 6, "%u", failures);
		node_start(&net, 1);
	}
	meshes_free(&net);
}

TEST(wrong_password_is_logged_once_on_each_side)
{
	meshes_init(&net);
	net.nodes[0].password = "one";
	net.nodes[1].password = "two";
	node_start(&net, 0);
	node_start(&net, 1);
	node_target(&net, 0, 1);
	count_lines_for(500000);
	ATF_CHECK_MSG(failures == 2, "%u", failures);
	ATF_CHECK(mesh_password_verdicts(net.nodes[0].mesh, net.now)
		.refused_outbound);
	ATF_CHECK(!mesh_password_verdicts(net.nodes[1].mesh, net.now)
		.refused_outbound);
	meshes_free(&net);
}
