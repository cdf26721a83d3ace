/*
 * Shortcuts between nodes 1 and 2, which are connected only to node 0: their
 * life, their limits, and what a hostile member can make them do.
 */
#include <sys/endian.h>
#include <sys/socket.h>

#include <string.h>

#include "regress/lib/fakes/meshes.h"
#include "regress/lib/test.h"
#include "weaved/engine/mesh/mesh_internal.h"

#define BAD 4 /* number of forbidden addresses */
#define UNKNOWN_PEERS UINT64_C(0x0c0000000000)

static struct meshes net;

static void
begin(void)
{
	meshes_init(&net);
	for (size_t i = 0; i < 3; i++) {
		net.nodes[i].password = "password";
		node_protocol(&net, i, "hardened");
		node_start(&net, i);
	}
	meshes_cut(&net, 1, 2);
	node_target(&net, 1, 0);
	node_target(&net, 2, 0);
	meshes_run(&net, 5000);
	ATF_REQUIRE(node_reaches(&net, 1, 2) && !node_neighbours(&net, 1, 2));
}

static struct shortcut *
shortcut(size_t from)
{
	return shortcut_find(
	    &net.nodes[from].mesh->paths, net.nodes[3 - from].conf.peer_id);
}

static struct path *
end_of(size_t from)
{
	return path_of(shortcut(from)->conn);
}

static void
want(size_t from)
{
	paths_want(&net.nodes[from].mesh->paths,
	    net.nodes[3 - from].conf.peer_id, net.now);
}

static bool
is_up(size_t from)
{
	return shortcut(from) != NULL && shortcut(from)->conn != NULL &&
	    shortcut(from)->conn->state == CONNECTION_UP;
}

/* Gives node 1 a piece of a stream, as if from this peer. */
static void
inject(uint64_t peer, uint8_t kind, uint64_t stream, uint32_t offset)
{
	uint8_t piece[14] = {kind, [13] = 'w'};

	be64enc(piece + 1, stream);
	be32enc(piece + 9, offset);
	shortcut_receive(
	    &net.nodes[1].mesh->paths, peer, piece, sizeof(piece), net.now);
}

/* Distant hosts meet soon, and then every six hours, even without frames. */
TEST(distant_hosts_authenticate_periodically)
{
	begin();
	meshes_run(&net, 20000);
	ATF_CHECK(is_up(1) && is_up(2));
	meshes_run(&net, 20000);
	ATF_CHECK(!is_up(1) && !is_up(2));
	meshes_run(&net, 6 * 3600000 - 10000);
	ATF_CHECK(is_up(1) && is_up(2));
	meshes_free(&net);
}

/* A shortcut without frames ends, so a mesh at rest pays little. */
TEST(idle_shortcut_ends)
{
	begin();
	meshes_run(&net, 600000);
	ATF_CHECK(!is_up(1) && !is_up(2));
	want(1);
	want(2);
	meshes_run(&net, 100);
	ATF_REQUIRE(is_up(1) && is_up(2));
	ATF_CHECK(shortcut(1)->conn->outbound && !shortcut(2)->conn->outbound);
	ATF_CHECK_EQ(1, net.nodes[1].mesh->nneighbours);
	meshes_run(&net, SHORTCUT_IDLE - 1000);
	ATF_CHECK(is_up(1) && is_up(2));
	meshes_run(&net, 2000);
	ATF_CHECK(!is_up(1) && !is_up(2));
	ATF_CHECK_EQ(0, net.nodes[1].mesh->paths.shortcuts.open);
	meshes_free(&net);
}

TEST(shortcut_ends_on_gap_or_direct_connection)
{
	begin();
	want(1);
	meshes_run(&net, 100);
	ATF_REQUIRE(is_up(1) && is_up(2));
	/* We cannot fill the peer's gap. The next frame opens a new stream. */
	inject(net.nodes[2].conf.peer_id, 3, shortcut(1)->stream, 1 << 20);
	meshes_run(&net, 100);
	ATF_CHECK(!is_up(1) && !is_up(2));
	want(2);
	meshes_run(&net, 100);
	ATF_REQUIRE(is_up(1) && is_up(2));

	node_password_gone(&net, 1, node_serial("password"));
	meshes_run(&net, 10);
	ATF_CHECK(!is_up(1));
	meshes_run(&net, 70000);
	want(1);
	meshes_run(&net, 100);
	ATF_REQUIRE(is_up(1) && is_up(2));

	meshes_heal(&net, 1, 2);
	node_target(&net, 1, 2);
	meshes_run(&net, 200000);
	ATF_CHECK(node_neighbours(&net, 1, 2) && !is_up(1) && !is_up(2));
	meshes_free(&net);
}

/* After failed handshakes we ask seldom, however many frames go. */
TEST(failed_handshakes_back_off)
{
	begin();
	net.nodes[2].password = "another";
	node_set_passwords(&net.nodes[2]);
	for (int i = 0; i < 1000; i++) {
		want(1);
		meshes_run(&net, 100);
	}
	ATF_CHECK(!is_up(1));
	ATF_CHECK_EQ(5, shortcut(1)->failures);
	meshes_free(&net);
}

static void
talk(unsigned seconds)
{
	while (seconds-- > 0) {
		want(1);
		meshes_run(&net, 1000);
	}
}

static enum ctl_path_kind
path_kind(void)
{
	struct ctl_path row;

	path_describe(
	    &net.nodes[1].mesh->paths, net.nodes[2].conf.peer_id, &row);
	return (enum ctl_path_kind)row.kind;
}

/* Without keys no frame passes, so the backoff must not prolong an outage. */
TEST(blocked_path_returns_within_seconds)
{
	begin();
	net.nodes[1].conf.sealed_only = true;
	mesh_reconfigure(net.nodes[1].mesh, &net.nodes[1].conf, net.now);
	ATF_CHECK_EQ(CTL_PATH_SEALED, path_kind());
	net.nodes[2].kx_slow = true;
	talk(300);
	ATF_CHECK_EQ(CTL_PATH_BLOCKED, path_kind());
	net.nodes[2].kx_slow = false;
	talk(15);
	ATF_CHECK(is_up(1));
	meshes_free(&net);
}

/* Bytes that a relay has lost come again, even if no later ones follow. */
TEST(lost_bytes_are_resent)
{
	struct connection *conn, *relay;
	uint64_t stream;

	begin();
	talk(5);
	conn = shortcut(1)->conn;
	stream = shortcut(1)->stream;
	for (size_t to = 1; to <= 2; to++) {
		connection_probe(conn, net.now);
		mesh_connection_changed(net.nodes[1].mesh, conn);
		relay = mesh_connection_to(
		    net.nodes[0].mesh, net.nodes[to].conf.peer_id);
		/* For a moment, the relay has no connection to send on. */
		RB_REMOVE(
		    neighbour_tree, &net.nodes[0].mesh->neighbours, relay);
		meshes_run(&net, 1);
		RB_INSERT(
		    neighbour_tree, &net.nodes[0].mesh->neighbours, relay);
		ATF_REQUIRE(conn->probe_deadline != 0);
		meshes_run(&net, 1000);
		ATF_REQUIRE(is_up(1) && shortcut(1)->stream == stream);
		ATF_CHECK_EQ(0, conn->probe_deadline);
	}
	/* Nobody can ask for more than was kept. */
	inject(net.nodes[2].conf.peer_id, 3, stream, shortcut(1)->sent + 1);
	ATF_CHECK(!is_up(1));
	meshes_free(&net);
}

/* Where no hole can be punched, attempts go on only while frames do. */
TEST(punching_stops_without_traffic)
{
	static const uint8_t ttls[] = {2, 3, 4, 5, 64, 64, 64};
	const struct node *node = &net.nodes[1];

	begin();
	want(1);
	meshes_run(&net, 100000);
	ATF_REQUIRE_EQ(sizeof(ttls), node->punches);
	for (size_t i = 0; i < sizeof(ttls); i++) {
		ATF_CHECK_EQ(ttls[i], node->punched[i].ttl);
		ATF_CHECK_EQ(
		    net.nodes[2].addr, ipaddr_ipv4(node->punched[i].to.addr));
	}
	ATF_CHECK_EQ(CAUSE_PATH_BLOCKED, end_of(1)->punch.missed);
	talk(160);
	ATF_CHECK_EQ(11 * sizeof(ttls), node->punches);
	meshes_free(&net);
}

/* Returns after how many seconds of frames node 1 next punches this address. */
static unsigned
next_attempt(struct endpoint to)
{
	struct node *node = &net.nodes[1];
	unsigned seconds = 0;

	do {
		node->punches = 0;
		talk(1);
		ATF_REQUIRE(++seconds < 60);
	} while (node->punches < 2 || !endpoint_equal(node->punched[1].to, to));
	talk(1);
	return seconds;
}

/* Linux keeps an entry that a failed attempt has spoiled for 30 s. */
TEST(punching_pauses_until_nat_entry_expires)
{
	const struct endpoint outer = {IPADDR4(0xcb007107), MESHES_PORT};
	const struct endpoint own = {IPADDR4(MESHES_NET + 3), MESHES_PORT};
	struct mesh *mesh;
	unsigned spared = 0;

	begin();
	mesh = net.nodes[2].mesh;
	path_of(mesh_connection_to(mesh, net.nodes[0].conf.peer_id))
	    ->reflexive = outer;
	mesh->paths.offer.stale = mesh->urgent = true;
	ATF_CHECK_EQ(1, next_attempt(outer));
	punch_refused(&net.nodes[1].mesh->paths, own, net.now);
	ATF_CHECK(next_attempt(outer) < 18);
	punch_refused(&net.nodes[1].mesh->paths, outer, net.now);
	ATF_CHECK(next_attempt(outer) > 30);
	for (int i = 0; i < 15; i++)
		spared += next_attempt(outer) > 30;
	ATF_CHECK_EQ(1, spared);
	meshes_free(&net);
}

/* The end that dialled chooses a pair that the other end has numbered. */
TEST(dialler_chooses_address_pair)
{
	const struct ipaddr local = IPADDR4(0x0a000002);
	struct endpoint from = {IPADDR4(0xcb007107)};
	struct node *a = &net.nodes[1], *b = &net.nodes[2];
	uint8_t number;

	begin();
	talk(1);
	b->punches = 0;
	for (from.port = 1; from.port <= 100; from.port++)
		punch_checked(&b->mesh->paths, shortcut(2)->conn->id, local,
		    from, 0, net.now);
	ATF_REQUIRE_EQ(PUNCH_PAIRS, b->punches);
	ATF_CHECK_EQ(2, b->punched[1].number);

	/* A check of the peer shows only one direction. */
	punch_checked(
	    &a->mesh->paths, shortcut(1)->conn->id, local, from, 0, net.now);
	for (number = 0; number < 20; number += PUNCH_PAIRS + 1)
		connection_send(shortcut(1)->conn, WIRE_CHOICE, &number, 1);
	meshes_run(&net, 100);
	ATF_CHECK_EQ(0, a->uses + b->uses);

	punch_checked(
	    &a->mesh->paths, shortcut(1)->conn->id, local, from, 2, net.now);
	meshes_run(&net, 100);
	ATF_CHECK(a->uses == 1 && a->used.port == from.port);
	ATF_CHECK(b->uses == 1 && b->used.port == 2);

	/* Each change costs large test packets. */
	for (int i = 0; i < 100; i++)
		connection_send(
		    shortcut(1)->conn, WIRE_CHOICE, &(uint8_t){1}, 1);
	meshes_run(&net, 100);
	ATF_CHECK(b->uses < 10);
	meshes_free(&net);
}

/* The peer is done with an attempt, so that its further rounds never come. */
TEST(abandoned_attempt_times_out)
{
	begin();
	shortcuts_reach_all(&net.nodes[1].mesh->paths, net.now);
	meshes_run(&net, 100);
	/* Node 2 does not join the attempt, and then forgets it. */
	end_of(2)->punch.ratelimit = UINT64_MAX / 2;
	talk(1);
	end_of(2)->punch = (struct punch){0};
	talk(10);
	ATF_REQUIRE_EQ(0, net.nodes[1].punches);
	talk(60);
	ATF_CHECK(net.nodes[1].punches > 0);
	meshes_free(&net);
}

/* A peer that says again and again that it has moved gets few attempts. */
TEST(restless_peer_gets_few_attempts)
{
	static const uint8_t failed[] = {255, 0};

	begin();
	talk(1);
	for (int i = 0; i < 100; i++) {
		connection_send(shortcut(2)->conn, WIRE_PUNCH, failed, 2);
		offer_send(&net.nodes[2].mesh->paths, shortcut(2)->conn);
		end_of(2)->punch = (struct punch){0};
		meshes_run(&net, 100);
	}
	ATF_CHECK(net.nodes[1].punches > 7 && net.nodes[1].punches <= 7 * 6);
	meshes_free(&net);
}

/* Nodes 0 and 3 can relay between 1 and 2. */
TEST(nearest_relay_is_chosen)
{
	static const struct {
		uint32_t rtt[2];
		size_t relay;
	} cases[] = {{{3000, 200}, 0}, {{90000, 12000}, 3}, {{9000, 90000}, 0}};

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		meshes_start(&net, 4, NULL);
		net.nodes[0].rtt = cases[i].rtt[0];
		net.nodes[3].rtt = cases[i].rtt[1];
		meshes_cut(&net, 1, 2);
		for (size_t node = 1; node < 4; node++)
			node_target(&net, node, 0);
		meshes_run(&net, 10000);
		ATF_CHECK_EQ(net.nodes[cases[i].relay].conf.peer_id,
		    mesh_next_hop(
			net.nodes[1].mesh, net.nodes[2].conf.peer_id));
		meshes_free(&net);
	}
}

static struct connection *
link_to(size_t node)
{
	return mesh_connection_to(
	    net.nodes[0].mesh, net.nodes[node].conf.peer_id);
}

static void
suspect(size_t node, enum cause cause)
{
	mesh_overlay_set_suspicion(
	    net.nodes[0].mesh, link_to(node)->id, cause, net.now);
	meshes_run(&net, 1000);
}

/* Returns how many of 1000 unicasts for node 3 node 0 sends to this node. */
static unsigned
passed_to(size_t node, const struct connection *from)
{
	unsigned count = 0;

	for (int i = 0; i < 1000; i++)
		count += path_next_hop_conn(&net.nodes[0].mesh->paths,
			     net.nodes[3].conf.peer_id, from) == link_to(node);
	return count;
}

/*
 * Node 0 sends unicasts for node 3 on the detour 0 - 1 - 2 - 3. If node 2 were
 * old, its shortest route could lead back to node 0, and close a circle.
 */
TEST(detour_closes_no_circle)
{
	unsigned straight;

	meshes_start(&net, 4, "password");
	meshes_cut(&net, 1, 3);
	for (size_t node = 1; node < 4; node++)
		node_target(&net, node, 0);
	meshes_run(&net, 10000);
	suspect(3, CAUSE_SILENT);
	ATF_CHECK_EQ(1000, passed_to(2, link_to(1)));

	suspect(2, CAUSE_SILENT);
	ATF_CHECK_EQ(1000, passed_to(1, NULL));
	ATF_CHECK_EQ(1000, passed_to(1, link_to(3)));
	straight = passed_to(3, link_to(2));
	ATF_CHECK_MSG(straight > 0 && straight < 200, "%u", straight);

	/* The routes may still name a connection that has ended. */
	connection_end(link_to(3), CAUSE_SILENT, net.now);
	ATF_CHECK_EQ(1000, passed_to(1, link_to(2)));
	meshes_free(&net);
}

TEST(no_hole_is_punched_without_discovery)
{
	begin();
	net.nodes[2].conf.discovery = false;
	mesh_reconfigure(net.nodes[2].mesh, &net.nodes[2].conf, net.now);
	want(1);
	meshes_run(&net, 100000);
	ATF_REQUIRE(is_up(1) && is_up(2));
	ATF_CHECK_EQ(0, net.nodes[1].punches + net.nodes[2].punches);
	ATF_CHECK_EQ(CAUSE_PATH_OFF_THERE, end_of(1)->punch.missed);
	ATF_CHECK_EQ(CAUSE_PATH_OFF_HERE, end_of(2)->punch.missed);
	meshes_free(&net);
}

/* Node 2 names forbidden addresses. The fake overlay sends no packets. */
TEST(forbidden_addresses_are_not_probed)
{
	static const struct endpoint bad[BAD] = {{IPADDR4(0x7f000001), 53},
	    {IPADDR4(0xa9fe0001), 53}, {IPADDR4(0xe0000001), 53},
	    {IPADDR4(0x0a200001), 53}};
	const struct endpoint good = {IPADDR4(0x0a000009), 53};
	uint8_t body[2 + BAD * ENDPOINT_LEN] = {0, BAD};
	struct endpoint six;
	struct ipnet prefix;
	struct mesh *mesh;
	uint64_t peer;

	begin();
	mesh = net.nodes[1].mesh;
	peer = net.nodes[2].conf.peer_id;
	mesh_set_range(
	    mesh, (struct subnet){0x0a200000, 12}, (struct ipnet){0});
	ATF_CHECK(!shortcuts_reach_all(&mesh->paths, net.now));
	meshes_run(&net, 100);
	ATF_REQUIRE(shortcuts_reach_all(&mesh->paths, net.now) && is_up(2));
	ATF_CHECK(!punch_may_answer(&mesh->paths, peer, good));
	end_of(2)->punch.ratelimit = UINT64_MAX / 2;
	for (size_t i = 0; i < BAD; i++)
		endpoint_put(bad[i], body + 2 + i * ENDPOINT_LEN);
	for (; body[0] < 5; body[0]++)
		connection_send(
		    shortcut(2)->conn, WIRE_PUNCH, body, sizeof(body));
	meshes_run(&net, 1000);
	ATF_CHECK_EQ(PUNCH_REPEATING, end_of(1)->punch.state);
	for (size_t i = 0; i < BAD; i++)
		punch_checked(&mesh->paths, shortcut(1)->conn->id, good.addr,
		    bad[i], 0, net.now);
	ATF_CHECK_EQ(0, net.nodes[1].punches);
	ATF_CHECK(punch_may_answer(&mesh->paths, peer, good));
	for (size_t i = 0; i < BAD; i++)
		ATF_CHECK(!punch_may_answer(&mesh->paths, peer, bad[i]));
	ATF_CHECK(endpoint_parse("[fd00:32::a20:1]:53", &six));
	ATF_CHECK(punch_may_answer(&mesh->paths, peer, six));
	ATF_REQUIRE(ipnet_parse("fd00:32::/64", &prefix));
	mesh_set_range(mesh, (struct subnet){0x0a200000, 12}, prefix);
	ATF_CHECK(!punch_may_answer(&mesh->paths, peer, six));
	meshes_free(&net);
}

/* A member invents peers, and opens streams in their names. */
TEST(invented_peers_are_bounded)
{
	struct mesh *mesh;

	begin();
	mesh = net.nodes[1].mesh;
	inject(UNKNOWN_PEERS, 0, 1, 0);
	inject(net.nodes[0].conf.peer_id, 0, 1, 0);
	inject(net.nodes[1].conf.peer_id, 0, 1, 0);
	ATF_CHECK_EQ(0, mesh->paths.shortcuts.open);
	for (uint64_t i = 0; i < 1500; i++) {
		ATF_REQUIRE(topology_add(mesh->topology, UNKNOWN_PEERS + i, "",
				1, false, 0) != NULL);
		inject(UNKNOWN_PEERS + i, 0, 1, 0);
		inject(UNKNOWN_PEERS + i, 0, 2, 0);
	}
	ATF_CHECK_EQ(
	    SHORTCUTS_MAX, mesh->nneighbours + mesh->paths.shortcuts.open);
	meshes_run(&net, 20000);
	/* Only the shortcut by which nodes 1 and 2 meet may be left. */
	ATF_CHECK_EQ(is_up(1), mesh->paths.shortcuts.open);
	want(1);
	meshes_run(&net, 100);
	ATF_CHECK(is_up(1));
	meshes_free(&net);
}

/* Gives node 1 a shortcut to each of so many peers, which then are in use. */
static void
fill(size_t count)
{
	for (uint64_t i = 0; i < count; i++) {
		ATF_REQUIRE(topology_add(net.nodes[1].mesh->topology,
				UNKNOWN_PEERS + i, "", 1, false, 0) != NULL);
		inject(UNKNOWN_PEERS + i, 0, 1, 0);
	}
}

TEST(idlest_shortcut_gives_way_to_new_peer)
{
	struct paths *paths;

	begin();
	paths = &net.nodes[1].mesh->paths;
	fill(SHORTCUTS_MAX - 1);
	net.now++;
	for (uint64_t i = 0; i < SHORTCUTS_MAX - 1; i++)
		if (i != 7)
			paths_want(paths, UNKNOWN_PEERS + i, net.now);
	want(1);
	shortcuts_tick(paths, net.now);
	ATF_CHECK_EQ(SHORTCUTS_MAX - 1, paths->shortcuts.open);
	ATF_CHECK(shortcut_find(paths, UNKNOWN_PEERS + 7)->conn == NULL);
	meshes_run(&net, 100);
	ATF_CHECK(is_up(1) && is_up(2));
	meshes_free(&net);
}

/* Node 2 has the lowest ID, but comes last. Its frames may wait that long. */
TEST(shortcuts_open_in_order_of_need)
{
	struct paths *paths;
	uint64_t peer;

	begin();
	paths = &net.nodes[1].mesh->paths;
	peer = net.nodes[2].conf.peer_id;
	for (uint64_t i = 0; i < 50; i++) {
		ATF_REQUIRE(topology_add(paths->topology, UNKNOWN_PEERS + i, "",
				1, false, 0) != NULL);
		paths_want(paths, UNKNOWN_PEERS + i, net.now);
	}
	want(1);
	meshes_run(&net, 500);
	ATF_CHECK(paths_want(paths, peer, net.now) && !is_up(1));
	meshes_run(&net, 1000);
	ATF_CHECK(!paths_want(paths, peer, net.now) && is_up(1));
	meshes_free(&net);
}

/* Relays would read its frames. The subnet has a shortcut's own address. */
TEST(shortcut_is_never_unencrypted)
{
	begin();
	for (size_t i = 1; i <= 2; i++) {
		struct node *node = &net.nodes[i];

		node->conf.trusted[0] = (struct ipnet){.family = AF_INET6};
		node->conf.ntrusted = 1;
		mesh_offer(node->mesh, "fastdp sleeve");
		mesh_reconfigure(node->mesh, &node->conf, net.now);
	}
	want(1);
	meshes_run(&net, 100);
	ATF_REQUIRE(is_up(1) && is_up(2));
	ATF_CHECK_EQ(0, net.nodes[1].clear + net.nodes[2].clear);
	ATF_CHECK_STREQ("sleeve", shortcut(1)->conn->offered);
	meshes_free(&net);
}

/* A later release may add kinds. */
TEST(piece_of_unknown_kind_is_ignored)
{
	begin();
	want(1);
	meshes_run(&net, 100);
	ATF_REQUIRE(is_up(1));
	inject(net.nodes[2].conf.peer_id, 4, shortcut(1)->stream, 0);
	ATF_CHECK(is_up(1));
	meshes_free(&net);
}

/* Returns true if node 1 would let node 0 relay frames to node 2. */
static bool
has_relay(void)
{
	return paths_next_relay(&net.nodes[1].mesh->paths,
		   net.nodes[2].conf.peer_id,
		   PEER_ID_UNKNOWN) == net.nodes[0].conf.peer_id;
}

TEST(neighbour_that_loses_udp_on_either_side_is_no_relay)
{
	for (size_t side = 1; side <= 2; side++) {
		struct mesh *relay;

		begin();
		ATF_REQUIRE(has_relay());
		relay = net.nodes[0].mesh;
		mesh_overlay_set_suspicion(relay,
		    mesh_connection_to(relay, net.nodes[side].conf.peer_id)->id,
		    CAUSE_UDP_SENT, net.now);
		meshes_run(&net, 1000);
		ATF_CHECK_MSG(!has_relay(), "side %zu", side);
		meshes_free(&net);
	}
}

/* Node 2 reports a round of protocol.md 14, without addresses. */
static void
report_round(uint8_t round)
{
	const uint8_t body[] = {round, 0};

	connection_send(shortcut(2)->conn, WIRE_PUNCH, body, sizeof(body));
	meshes_run(&net, 100);
}

static void
begin_idle(void)
{
	begin();
	shortcuts_reach_all(&net.nodes[1].mesh->paths, net.now);
	meshes_run(&net, 30000);
	ATF_REQUIRE(is_up(1) && is_up(2));
}

TEST(peer_that_declines_to_punch_is_blamed)
{
	begin_idle();
	report_round(0);
	ATF_CHECK_EQ(CAUSE_PATH_OFF_THERE, end_of(1)->punch.missed);
	meshes_free(&net);
}

TEST(evaluation_that_the_peer_has_ended_is_not_joined)
{
	uint8_t evaluate[2 + ENDPOINT_LEN] = {254, 1};

	begin_idle();
	net.nodes[1].punches = 0;
	endpoint_put((struct endpoint){IPADDR4(MESHES_NET + 3), MESHES_PORT},
	    evaluate + 2);
	connection_send(
	    shortcut(2)->conn, WIRE_PUNCH, evaluate, sizeof(evaluate));
	report_round(253);
	meshes_run(&net, 20000);
	ATF_CHECK_EQ(0, net.nodes[1].punches);
	meshes_free(&net);
}

TEST(failure_of_the_peer_breaks_a_direct_path)
{
	const struct endpoint from = {IPADDR4(0xcb007107), MESHES_PORT};

	begin();
	talk(1);
	/* Node 2 gets a check, and node 1 its answer. */
	for (uint8_t i = 2; i > 0; i--)
		punch_checked(&net.nodes[i].mesh->paths, shortcut(i)->conn->id,
		    ipaddr_from_ipv4(net.nodes[i].addr), from, i == 1, net.now);
	meshes_run(&net, 100);
	ATF_REQUIRE_EQ(1, net.nodes[1].uses);
	report_round(255);
	ATF_CHECK_EQ(CAUSE_PATH_BROKEN, end_of(1)->punch.missed);
	meshes_free(&net);
}
