/*
 * The choice among pairs of addresses that all work. Node 1 has two addresses,
 * and the test plays the overlay and the links of both.
 */
#include <string.h>

#include "regress/lib/fakes/meshes.h"
#include "regress/lib/test.h"
#include "weaved/engine/mesh/mesh_internal.h"

#define STEP 5 /* ms */
#define CHECKS_MAX 256
#define USUAL 0 /* the link of node 1 that has the default route */
#define BACKUP 1

static struct link {
	struct ipaddr addr;
	unsigned delay; /* ms, in each direction */
	unsigned loss; /* every so many-th check gets lost; 0 for none */
	unsigned checks;
} links[2] = {{IPADDR4(MESHES_NET + 2)}, {IPADDR4(MESHES_NET + 20)}};

static struct check {
	uint64_t due; /* 0 if the entry is free */
	size_t to;
	struct ipaddr local;
	struct endpoint from;
	uint8_t number;
} checks[CHECKS_MAX];

static struct meshes net;
static size_t used[2]; /* the link that each node uses */
static struct estimate estimate; /* of node 0's link */
static unsigned moves;
static bool loaded, flowing = true;

static size_t
node_of(const struct overlay *overlay)
{
	return (const void *)overlay == &net.nodes[1];
}

static size_t
link_of(size_t node, struct ipaddr local, struct endpoint remote)
{
	return ipaddr_equal(
	    node == 1 ? local : remote.addr, links[BACKUP].addr);
}

static struct connection *
conn_of(size_t node)
{
	return mesh_connection_to(
	    net.nodes[node].mesh, net.nodes[!node].conf.peer_id);
}

static void
op_punch(struct overlay *overlay, uint32_t conn, struct ipaddr local,
    struct endpoint to, uint8_t ttl, uint8_t number, uint64_t now)
{
	struct link *link = &links[link_of(node_of(overlay), local, to)];
	struct check *check = checks;

	if (number >= ADDRESSES_ASK ||
	    (++link->checks, link->loss != 0 && link->checks % link->loss == 0))
		return;
	while (check->due != 0)
		ATF_REQUIRE(++check < checks + CHECKS_MAX);
	*check = (struct check){now + link->delay, !node_of(overlay), to.addr,
	    {local, MESHES_PORT}, number};
}

static void
op_use_path(struct overlay *overlay, uint32_t conn, struct ipaddr local,
    struct endpoint remote, uint64_t now)
{
	size_t node = node_of(overlay);

	used[node] = link_of(node, local, remote);
	moves += node == 0;
	estimate = (struct estimate){0};
	mesh_overlay_established(net.nodes[node].mesh, conn, now);
}

static bool
op_measure(struct overlay *overlay, uint32_t conn, struct estimates *path,
    uint64_t now)
{
	size_t node = node_of(overlay);
	struct ipaddr ends[2] = {
	    IPADDR4(MESHES_NET + 1), links[used[node]].addr};

	*path =
	    (struct estimates){estimate, ends[node], {ends[!node], MESHES_PORT},
		.active = flowing ? now : 0, .loaded = loaded};
	return true;
}

static void
each_second(void)
{
	const struct link *link = &links[used[0]];
	uint16_t number = estimate_ping(&estimate, net.now);

	if (link->loss == 0 || number % link->loss >= 2)
		estimate_answer(&estimate, number, link->delay * 2000, net.now);
	for (size_t i = 0; i < 2 && conn_of(0) != NULL; i++)
		mesh_overlay_send(net.nodes[i].mesh, conn_of(i)->id,
		    WIRE_DATAGRAM, NULL, 0, net.now);
	if (flowing)
		paths_want(&net.nodes[0].mesh->paths, net.nodes[1].conf.peer_id,
		    net.now);
}

static void
step(void)
{
	static unsigned steps;

	if (steps++ % (1000 / STEP) == 0)
		each_second();
	for (size_t i = 0; i < CHECKS_MAX; i++) {
		struct check check = checks[i];

		if (check.due == 0 || check.due > net.now)
			continue;
		checks[i].due = 0;
		punch_checked(&net.nodes[check.to].mesh->paths,
		    conn_of(check.to)->id, check.local, check.from,
		    check.number, net.now);
	}
	meshes_run(&net, STEP);
}

static void
run(unsigned seconds)
{
	for (unsigned ms = 0; ms < seconds * 1000; ms += STEP)
		step();
}

static void
begin(size_t dialler)
{
	meshes_init(&net);
	for (size_t i = 0; i < 2; i++) {
		net.nodes[i].password = "password";
		node_protocol(&net, i, "hardened");
		net.nodes[i].ops.overlay_punch = op_punch;
		net.nodes[i].ops.overlay_use_path = op_use_path;
		net.nodes[i].ops.overlay_measure = op_measure;
		node_start(&net, i);
	}
	NODE_RECV(&net, 1, IMSG_UPLINKS,
	    (struct imsg_uplinks){{links[USUAL].addr, links[BACKUP].addr}});
	node_target(&net, dialler, !dialler);
	meshes_run(&net, 1000);
	run(20);
}

static bool
both_use(size_t link)
{
	return used[0] == link && used[1] == link;
}

/* The link in use dies, and the overlay notices that. */
static void
fail(void)
{
	links[used[0]].loss = 1;
	for (size_t i = 0; i < 2; i++)
		mesh_overlay_set_suspicion(
		    net.nodes[i].mesh, conn_of(i)->id, CAUSE_UDP_SENT, net.now);
	run(1);
}

TEST(no_move_without_clear_gain)
{
	static const unsigned delays[] = {150, 20, 10};

	links[USUAL].delay = 20;
	links[BACKUP].delay = 150;
	begin(0);
	for (size_t i = 0; i < 3; i++) {
		links[BACKUP].delay = delays[i];
		links[BACKUP].checks = 0;
		run(80);
		ATF_CHECK(links[BACKUP].checks > 0);
	}
	/* It is much faster, but loses packets. */
	links[BACKUP] = (struct link){links[BACKUP].addr, 0, 3};
	run(120);
	ATF_CHECK_EQ(0, moves);
	meshes_free(&net);
}

/* A fast path is surveyed once, and one without frames never. */
TEST(near_or_idle_path_is_not_reevaluated)
{
	begin(0);
	ATF_CHECK(links[BACKUP].checks > 0);
	links[BACKUP].checks = 0;
	run(100);
	flowing = false;
	run(10);
	links[USUAL].delay = 100;
	run(100);
	ATF_CHECK_EQ(0, links[BACKUP].checks);
	meshes_free(&net);
}

TEST(slow_link_is_left_until_it_recovers)
{
	begin(1);
	links[USUAL].delay = 100;
	run(45);
	ATF_CHECK(both_use(BACKUP));
	run(120);
	ATF_CHECK_EQ(1, moves);
	links[USUAL].delay = 0;
	run(55);
	ATF_CHECK(both_use(USUAL));
	meshes_free(&net);
}

TEST(lossy_path_is_left)
{
	begin(0);
	links[USUAL].loss = 4;
	run(60);
	ATF_CHECK(both_use(BACKUP));
	run(120);
	ATF_CHECK_EQ(1, moves);
	meshes_free(&net);
}

/* Our own frames cause the delay and the loss. */
TEST(own_load_does_not_move_path)
{
	begin(0);
	loaded = true;
	links[USUAL].delay = 200;
	run(80);
	links[USUAL].loss = 4;
	run(120);
	ATF_CHECK_EQ(0, moves);
	meshes_free(&net);
}

/* The spare link is a little faster. Only node 1 knows that it is the spare. */
static void
returns(size_t dialler)
{
	links[USUAL].delay = 15;
	links[BACKUP].delay = 10;
	begin(dialler);
	for (unsigned i = 0; i < 4; i++) {
		fail();
		ATF_REQUIRE(both_use(BACKUP));
		run(30 + 5 * i);
		links[USUAL].loss = 0;
		run(50);
		ATF_REQUIRE(both_use(USUAL));
		run(10);
	}
	ATF_CHECK_EQ(8, moves);
	meshes_free(&net);
}

TEST(dialler_returns_from_spare_link)
{
	returns(1);
}

TEST(listener_returns_from_spare_link)
{
	returns(0);
}

TEST(flapping_path_is_held_down)
{
	begin(0);
	fail();
	for (unsigned i = 0; i < 12; i++) {
		links[USUAL].loss = 0;
		run(15);
		links[USUAL].loss = 1;
		run(4 + i);
	}
	ATF_CHECK_EQ(1, moves);
	meshes_free(&net);
}

TEST(path_follows_default_route)
{
	begin(0);
	NODE_RECV(&net, 1, IMSG_UPLINKS,
	    (struct imsg_uplinks){{links[BACKUP].addr, links[USUAL].addr}});
	run(40);
	ATF_CHECK(both_use(BACKUP));
	meshes_free(&net);
}

/* A survey delays no repair, at whichever point the path dies. */
TEST(path_may_die_during_evaluation)
{
	links[USUAL].delay = links[BACKUP].delay = 10;
	begin(0);
	for (unsigned wait = 0; wait < 6; wait++) {
		size_t before = used[0];

		while (path_of(conn_of(0))->punch.path_eval == NULL)
			run(1);
		run(wait);
		fail();
		ATF_REQUIRE(both_use(!before));
		links[before].loss = 0;
	}
	meshes_free(&net);
}

/* The better link dies so late in a survey that its loss is still low. */
TEST(link_that_dies_while_measured_is_not_chosen)
{
	const struct punch *punch;

	begin(0);
	punch = &path_of(conn_of(0))->punch;
	links[USUAL].delay = 100;
	for (int i = 0; punch->state != PUNCH_MEASURING; i++) {
		ATF_REQUIRE(i < 20000);
		step();
	}
	/* Fifteen of the sixteen checks get an answer. */
	for (links[BACKUP].checks = 0; links[BACKUP].checks < 29;)
		step();
	links[BACKUP].loss = 1;
	run(5);
	ATF_CHECK_EQ(0, moves);
	meshes_free(&net);
}

/* A survey in which the peer takes no part ends, and does not harm the path. */
TEST(evaluation_ignored_by_peer_ends_harmlessly)
{
	const struct punch *punch;

	begin(0);
	punch = &path_of(conn_of(0))->punch;
	path_of(conn_of(1))->punch.path_evals_ratelimit = net.now + 600000;
	links[USUAL].delay = 100;
	for (int i = 0; punch->path_eval == NULL; i++) {
		ATF_REQUIRE(i < 100);
		run(1);
	}
	run(21);
	ATF_CHECK(punch->path_eval == NULL);
	ATF_CHECK_EQ(CAUSE_NONE, punch->missed);
	meshes_free(&net);
}

/* After a fault both hosts dial, and either connection may stay. */
TEST(replaced_connection_returns_to_preferred_uplink)
{
	struct reason reason;

	begin(1);
	NODE_RECV(&net, 1, IMSG_UPLINKS,
	    (struct imsg_uplinks){{links[BACKUP].addr, links[USUAL].addr}});
	run(40);
	ATF_REQUIRE(both_use(BACKUP));
	reason_set(&reason, CAUSE_DUPLICATE, "");
	connection_end_reason(conn_of(1), &reason, net.now);
	used[0] = used[1] = USUAL;
	meshes_run(&net, 10000);
	run(60);
	ATF_CHECK(both_use(BACKUP));
	meshes_free(&net);
}

/* The peer has chosen by a late answer of the attempt before this one. */
TEST(stale_choice_of_peer_is_corrected)
{
	const uint8_t round[2 + ENDPOINT_LEN] = {0, 1}, number = PUNCH_PAIRS;
	struct punch *punch;

	begin(0);
	punch = &path_of(conn_of(0))->punch;
	punch->ratelimit = net.now + 600000;
	connection_send(conn_of(0), WIRE_PUNCH, round, sizeof(round));
	run(1);
	connection_send(conn_of(0), WIRE_CHOICE, &number, 1);
	punch->ratelimit = punch->reports = 0;
	run(1);
	fail();
	ATF_CHECK(both_use(BACKUP));
	meshes_free(&net);
}
