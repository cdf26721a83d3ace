/*
 * Shortcuts between nodes 1 and 2, which are connected only to node 0: their
 * life, their limits, and what a hostile member can make them do.
 */
#include <string.h>

#include <atf-c.h>

#include "regress/lib/meshes.h"
#include "weaved/engine/mesh/mesh_internal.h"

#define STRANGERS UINT64_C(0x0c0000000000)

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
	    net.nodes[from].mesh, net.nodes[3 - from].conf.name);
}

static void
want(size_t from)
{
	mesh_overlay_want(
	    net.nodes[from].mesh, net.nodes[3 - from].conf.name, net.now);
}

static bool
is_up(size_t from)
{
	return shortcut(from) != NULL && shortcut(from)->conn != NULL &&
	    shortcut(from)->conn->state == CONNECTION_UP;
}

/* Gives node 1 a piece of a stream, as if from this peer. */
static void
inject(uint64_t peer, uint8_t kind, uint64_t stream, uint8_t offset)
{
	uint8_t piece[14] = {kind, [12] = offset, 'w'};

	for (size_t i = 0; i < 8; i++)
		piece[1 + i] = (uint8_t)(stream >> (56 - 8 * i));
	shortcut_receive(
	    net.nodes[1].mesh, peer, piece, sizeof(piece), net.now);
}

/* Without frames there is no shortcut, so a mesh at rest pays nothing. */
ATF_TC_WITHOUT_HEAD(on_demand);
ATF_TC_BODY(on_demand, tc)
{
	begin();
	meshes_run(&net, 600000);
	ATF_CHECK(shortcut(1) == NULL && shortcut(2) == NULL);
	want(1);
	want(2);
	meshes_run(&net, 100);
	ATF_REQUIRE(is_up(1) && is_up(2));
	ATF_CHECK(shortcut(1)->conn->outbound && !shortcut(2)->conn->outbound);
	ATF_CHECK_EQ(1, mesh_held(net.nodes[1].mesh));
	meshes_run(&net, SHORTCUT_IDLE - 1000);
	ATF_CHECK(is_up(1) && is_up(2));
	meshes_run(&net, 2000);
	ATF_CHECK(!is_up(1) && !is_up(2));
	ATF_CHECK_EQ(0, net.nodes[1].mesh->shortcuts.open);
	meshes_free(&net);
}

ATF_TC_WITHOUT_HEAD(ends);
ATF_TC_BODY(ends, tc)
{
	begin();
	want(1);
	meshes_run(&net, 100);
	ATF_REQUIRE(is_up(1) && is_up(2));
	/* A gap ends the stream at both ends; the next frame opens one. */
	inject(net.nodes[2].conf.name, 1, shortcut(1)->stream, 1);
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
ATF_TC_WITHOUT_HEAD(refused);
ATF_TC_BODY(refused, tc)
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

/* Where no hole can be punched, attempts come after 35, 70 and 140 s. */
ATF_TC_WITHOUT_HEAD(ladder);
ATF_TC_BODY(ladder, tc)
{
	static const uint8_t ttls[] = {2, 3, 4, 5, 64, 64, 64};
	const struct node *node = &net.nodes[1];

	begin();
	want(1);
	meshes_run(&net, 30000);
	ATF_REQUIRE_EQ(sizeof(ttls), node->punches);
	for (size_t i = 0; i < sizeof(ttls); i++) {
		ATF_CHECK_EQ(ttls[i], node->punched[i].ttl);
		ATF_CHECK_EQ(
		    net.nodes[2].addr, ipaddr_ipv4(node->punched[i].to.addr));
	}
	ATF_CHECK_EQ(CAUSE_PATH_BLOCKED, shortcut(1)->missed);
	meshes_run(&net, 210000);
	ATF_CHECK_EQ(3 * sizeof(ttls), node->punches);
	meshes_free(&net);
}

ATF_TC_WITHOUT_HEAD(no_discovery);
ATF_TC_BODY(no_discovery, tc)
{
	begin();
	net.nodes[2].conf.discovery = false;
	mesh_reconfigure(net.nodes[2].mesh, &net.nodes[2].conf, net.now);
	want(1);
	meshes_run(&net, 100000);
	ATF_REQUIRE(is_up(1) && is_up(2));
	ATF_CHECK_EQ(0, net.nodes[1].punches + net.nodes[2].punches);
	ATF_CHECK_EQ(CAUSE_PATH_OFF_THERE, shortcut(1)->missed);
	ATF_CHECK_EQ(CAUSE_PATH_OFF_HERE, shortcut(2)->missed);
	meshes_free(&net);
}

/* Node 2 names forbidden addresses. The fake overlay sends no packets. */
ATF_TC_WITHOUT_HEAD(forbidden);
ATF_TC_BODY(forbidden, tc)
{
	static const struct endpoint bad[PUNCH_CANDIDATES] = {
	    {IPADDR4(0x7f000001), 53}, {IPADDR4(0xa9fe0001), 53},
	    {IPADDR4(0xe0000001), 53}, {IPADDR4(0x0a200001), 53}};
	const struct endpoint good = {IPADDR4(0x0a000009), 53};
	uint8_t body[2 + PUNCH_CANDIDATES * ENDPOINT_LEN] = {
	    0, PUNCH_CANDIDATES};
	struct endpoint six;
	struct ipnet prefix;
	struct mesh *mesh;
	uint64_t peer;

	begin();
	mesh = net.nodes[1].mesh;
	peer = net.nodes[2].conf.name;
	mesh_set_range(
	    mesh, (struct subnet){0x0a200000, 12}, (struct ipnet){0});
	ATF_CHECK(!mesh_reach_all(mesh, net.now));
	meshes_run(&net, 100);
	ATF_REQUIRE(mesh_reach_all(mesh, net.now) && is_up(2));
	ATF_CHECK(!mesh_overlay_may_answer(mesh, peer, good));
	shortcut(2)->quiet = UINT64_MAX;
	for (size_t i = 0; i < PUNCH_CANDIDATES; i++)
		endpoint_put(bad[i], body + 2 + i * ENDPOINT_LEN);
	for (; body[0] < 5; body[0]++)
		connection_send(
		    shortcut(2)->conn, WIRE_PUNCH, body, sizeof(body));
	meshes_run(&net, 1000);
	ATF_CHECK_EQ(PUNCH_REPEATING, shortcut(1)->punch.state);
	ATF_CHECK_EQ(0, net.nodes[1].punches);
	ATF_CHECK(mesh_overlay_may_answer(mesh, peer, good));
	for (size_t i = 0; i < PUNCH_CANDIDATES; i++)
		ATF_CHECK(!mesh_overlay_may_answer(mesh, peer, bad[i]));
	ATF_CHECK(endpoint_parse("[fd00:32::a20:1]:53", &six));
	ATF_CHECK(mesh_overlay_may_answer(mesh, peer, six));
	ATF_REQUIRE(ipnet_parse("fd00:32::/64", &prefix));
	mesh_set_range(mesh, (struct subnet){0x0a200000, 12}, prefix);
	ATF_CHECK(!mesh_overlay_may_answer(mesh, peer, six));
	meshes_free(&net);
}

/* A member invents peers, and opens streams in their names. */
ATF_TC_WITHOUT_HEAD(limit);
ATF_TC_BODY(limit, tc)
{
	struct mesh *mesh;

	begin();
	mesh = net.nodes[1].mesh;
	inject(STRANGERS, 0, 1, 0);
	inject(net.nodes[0].conf.name, 0, 1, 0);
	inject(net.nodes[1].conf.name, 0, 1, 0);
	ATF_CHECK_EQ(0, mesh->shortcuts.open);
	for (uint64_t i = 0; i < 1000; i++) {
		ATF_REQUIRE(topology_add(mesh->topology, STRANGERS + i, "", 1,
				false, 0) != NULL);
		inject(STRANGERS + i, 0, 1, 0);
		inject(STRANGERS + i, 0, 2, 0);
	}
	ATF_CHECK_EQ(SHORTCUTS_MAX, mesh->shortcuts.open);
	want(1);
	ATF_CHECK_EQ(CAUSE_PATH_LIMIT, shortcut(1)->ended);
	meshes_run(&net, 20000);
	ATF_CHECK_EQ(0, mesh->shortcuts.open);
	want(1);
	meshes_run(&net, 100);
	ATF_CHECK(is_up(1));
	meshes_free(&net);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, on_demand);
	ATF_TP_ADD_TC(tp, ends);
	ATF_TP_ADD_TC(tp, refused);
	ATF_TP_ADD_TC(tp, ladder);
	ATF_TP_ADD_TC(tp, no_discovery);
	ATF_TP_ADD_TC(tp, forbidden);
	ATF_TP_ADD_TC(tp, limit);
	return atf_no_error();
}
