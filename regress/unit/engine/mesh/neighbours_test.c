/*
 * Tests how a mesh node treats a single neighbour, whose part the test plays.
 * The node sends gossip to the neighbour and passes on the neighbour's gossip.
 * If the neighbour invents peers, floods the node or makes false claims, no
 * other peer is harmed.
 */
#include <sys/socket.h>

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <atf-c.h>

#include "regress/lib/fakes/meshes.h"
#include "weaved/engine/mesh/gossip/envelope.h"
#include "weaved/engine/mesh/gossip/gossip.h"
#include "weaved/engine/mesh/mesh_internal.h"
#include "weaved/engine/topology/topology.h"
#include "weaved/engine/connection/wire.h"

/* node_join_raw() simulates a peer with the name RAW_NAME + "number" */
#define RAW_NAME UINT64_C(0x0b0000000000)

static struct meshes net;

static uint32_t
no_choice(void *arg, uint32_t bound)
{
	return 0;
}

/* Writes all data. Whenever the socket is full, the node runs and reads. */
static void
raw_write_long(int fd, const uint8_t *data, size_t len)
{
	size_t sent = 0;
	ssize_t n;

	while (sent < len) {
		n = send(fd, data + sent, len - sent, MSG_NOSIGNAL);
		ATF_REQUIRE(n != -1 || errno == EAGAIN);
		if (n == -1)
			meshes_run(&net, 0);
		else
			sent += (size_t)n;
	}
}

static void
raw_envelope(int fd, struct envelope env, const char *channel)
{
	struct gob_encoder enc;
	uint8_t length[4];

	strlcpy(env.channel, channel, sizeof(env.channel));
	ATF_REQUIRE(envelope_encode(&enc, &env));
	wire_length_put(enc.len, length);
	raw_write(fd, length, sizeof(length));
	raw_write_long(fd, enc.data, enc.len);
	gob_encode_free(&enc);
	meshes_run(&net, 0);
}

/*
 * Sends the record of the peer to which topo belongs. The message says that it
 * comes from the peer named RAW_NAME + "number". Frees topo.
 */
static void
raw_tell(int fd, uint8_t number, struct topology *topo)
{
	uint64_t name;
	struct gob_encoder enc;
	size_t from = 0;

	ATF_REQUIRE(topo != NULL);
	name = topology_self(topo)->name;
	gob_encode_init(&enc, WIRE_BODY_MAX);
	ATF_REQUIRE(topology_encode(topo, &name, 1, &from, &enc));
	raw_envelope(fd,
	    (struct envelope){.tag = WIRE_GOSSIP,
		.source = RAW_NAME + number,
		.data = enc.data,
		.len = enc.len},
	    "topology");
	gob_encode_free(&enc);
	topology_free(topo);
}

/*
 * Sends the record of a peer with this name. The record lists connections to
 * "count" peers, whose names are "first", "first" + 1 and so on.
 */
static void
raw_record(int fd, uint64_t name, uint64_t first, size_t count)
{
	struct topology *topo;

	topo = topology_new(name, "invented", 5, no_choice, NULL);
	ATF_REQUIRE(topo != NULL);
	for (size_t i = 0; i < count; i++)
		ATF_REQUIRE(topology_connect(topo, first + i, "", true));
	raw_tell(fd, 1, topo);
}

/*
 * Connects a peer whose messages the test writes, and sends node 0 the peer's
 * record. From then on, node 0 forwards that peer's broadcasts.
 */
static int
join_leading(void)
{
	int fd = node_join_raw(&net, 0, 1);

	raw_record(fd, RAW_NAME + 1, net.nodes[0].conf.name, 1);
	meshes_run(&net, 2000);
	return fd;
}

static void
raw_gossip(int fd, uint8_t tag, const char *channel, const char *text)
{
	raw_envelope(fd,
	    (struct envelope){.tag = tag,
		.source = RAW_NAME + 1,
		.data = (const uint8_t *)text,
		.len = strlen(text)},
	    channel);
}

/*
 * Sends a unicast message to another peer of the test, in the name of peer 1.
 */
static void
raw_unicast(
    int fd, uint8_t to, const char *channel, const char *data, size_t len)
{
	raw_envelope(fd,
	    (struct envelope){.tag = WIRE_GOSSIP_UNICAST,
		.source = RAW_NAME + 1,
		.destination = RAW_NAME + to,
		.data = (const uint8_t *)data,
		.len = len},
	    channel);
}

/* Returns how many messages with this tag the test has received on fd. */
static unsigned
raw_messages(int fd, uint8_t tag)
{
	static uint8_t body[65536];
	uint8_t length[4];
	unsigned count = 0;
	size_t len;

	while (raw_read(&net, fd, length, sizeof(length))) {
		len = wire_length_get(length);
		ATF_REQUIRE(len > 0 && len <= sizeof(body));
		ATF_REQUIRE(raw_read(&net, fd, body, len));
		count += body[0] == tag;
	}
	return count;
}

/*
 * Returns how many gossip messages with this text the test has received on fd.
 */
static unsigned
raw_count(int fd, uint8_t tag, const char *text)
{
	static uint8_t body[65536];
	struct envelope env;
	uint8_t length[4];
	unsigned count = 0;
	size_t len;

	while (raw_read(&net, fd, length, sizeof(length))) {
		len = wire_length_get(length);
		ATF_REQUIRE(len <= sizeof(body));
		ATF_REQUIRE(raw_read(&net, fd, body, len));
		if (envelope_parse(body, len, &env) && env.tag == tag &&
		    env.len == strlen(text) &&
		    memcmp(env.data, text, env.len) == 0)
			count++;
	}
	return count;
}

/*
 * Returns true if this message says that node 0 has an established connection
 * to the peer.
 */
static bool
says_established(const struct envelope *env, uint64_t peer)
{
	struct topology_record *records;
	bool found = false;
	size_t count;
	char cause[CTL_CAUSE_MAX];

	if (env->tag != WIRE_GOSSIP || strcmp(env->channel, "topology") != 0)
		return false;
	ATF_REQUIRE_MSG(topology_decode(env->data, env->len, &records, &count,
			    cause, sizeof(cause)),
	    "%s", cause);
	for (size_t i = 0; i < count; i++)
		for (size_t j = 0; j < records[i].nconns; j++)
			found |= records[i].name == net.nodes[0].conf.name &&
			    records[i].conns[j].peer == peer &&
			    records[i].conns[j].established;
	topology_records_free(records, count);
	return found;
}

/*
 * Reads what node 0 has sent to the peer with this number. Returns true if node
 * 0 has told the peer that their connection is established.
 */
static bool
raw_is_told(int fd, uint8_t number)
{
	static uint8_t body[65536];
	struct envelope env;
	uint8_t length[4];
	bool told = false;
	size_t len;

	while (!told && raw_read(&net, fd, length, sizeof(length))) {
		len = wire_length_get(length);
		ATF_REQUIRE(len <= sizeof(body));
		ATF_REQUIRE(raw_read(&net, fd, body, len));
		told = envelope_parse(body, len, &env) &&
		    says_established(&env, RAW_NAME + number);
	}
	return told;
}

/*
 * A new neighbour is always told that its connection is established, although
 * gossip normally goes to a random choice of neighbours.
 */
ATF_TC_WITHOUT_HEAD(new_peer_is_told);
ATF_TC_BODY(new_peer_is_told, tc)
{
	int fds[40];
	size_t n;

	meshes_start(&net, 1, NULL);
	for (n = 0; n < sizeof(fds) / sizeof(fds[0]); n++) {
		fds[n] = node_join_raw(&net, 0, (uint8_t)(n + 1));
		ATF_CHECK_MSG(raw_is_told(fds[n], (uint8_t)(n + 1)),
		    "peer %zu is not told", n + 1);
	}
	while (n-- > 0)
		close(fds[n]);
	meshes_free(&net);
}

ATF_TC_WITHOUT_HEAD(unknown_channel_relayed);
ATF_TC_BODY(unknown_channel_relayed, tc)
{
	int a, b;

	meshes_start(&net, 2, NULL);
	node_target(&net, 0, 1);
	meshes_run(&net, 1000);
	a = join_leading();
	b = node_join_raw(&net, 1, 2);
	raw_count(b, WIRE_GOSSIP, "");
	raw_gossip(a, WIRE_GOSSIP, "IPallocation", "hello");
	raw_gossip(a, WIRE_GOSSIP, "IPallocation", "hello");
	meshes_run(&net, 500);
	ATF_CHECK_EQ(1, raw_count(b, WIRE_GOSSIP, "hello"));
	raw_gossip(a, WIRE_GOSSIP_BROADCAST, "nameserver", "all");
	meshes_run(&net, 500);
	ATF_CHECK_EQ(1, raw_count(b, WIRE_GOSSIP_BROADCAST, "all"));
	close(a);
	close(b);
	meshes_free(&net);
}

/*
 * Lets this many gossip intervals pass while the test sends heartbeats on fd.
 * Returns how many gossip messages arrived there.
 */
static unsigned
raw_told(int fd, int intervals)
{
	static const uint8_t heartbeat[] = {0, 0, 0, 1, WIRE_HEARTBEAT};
	unsigned count = 0;

	while (intervals-- > 0) {
		raw_write(fd, heartbeat, sizeof(heartbeat));
		meshes_run(&net, GOSSIP_INTERVAL);
		count += raw_messages(fd, WIRE_GOSSIP);
	}
	return count;
}

/* A neighbour is not told again and again what it already knows. */
ATF_TC_WITHOUT_HEAD(quiet_at_rest);
ATF_TC_BODY(quiet_at_rest, tc)
{
	int a, b;

	meshes_start(&net, 1, NULL);
	a = node_join_raw(&net, 0, 1);
	raw_told(a, 2);
	ATF_CHECK_EQ(0, raw_told(a, 10));
	b = node_join_raw(&net, 0, 2);
	ATF_CHECK(raw_told(a, 1) > 0);
	close(b);
	ATF_CHECK(raw_told(a, 1) > 0);
	ATF_CHECK_EQ(1, raw_told(a, GOSSIP_REPEAT / GOSSIP_INTERVAL));
	close(a);
	meshes_free(&net);
}

/*
 * Unicasts that crash the original Weave router are not passed on
 * (docs/protocol-weave.md 13).
 */
ATF_TC_WITHOUT_HEAD(harmful_unicast_dropped);
ATF_TC_BODY(harmful_unicast_dropped, tc)
{
	int a, b;

	meshes_start(&net, 1, NULL);
	a = node_join_raw(&net, 0, 1);
	b = node_join_raw(&net, 0, 2);
	raw_messages(b, WIRE_GOSSIP_UNICAST);
	raw_unicast(a, 2, "IPallocation", "", 0);
	raw_unicast(a, 2, "IPallocation", "\3x", 2);
	ATF_CHECK_EQ(0, raw_messages(b, WIRE_GOSSIP_UNICAST));
	raw_unicast(a, 2, "IPallocation", "\2x", 2);
	raw_unicast(a, 2, "other", "", 0);
	ATF_CHECK_EQ(2, raw_messages(b, WIRE_GOSSIP_UNICAST));
	ATF_CHECK_EQ(2, node_rows(&net, 0, CTL_ESTABLISHED));
	close(a);
	close(b);
	meshes_free(&net);
}

/*
 * A node passes on the broadcasts of a limited number of unknown channels. It
 * drops the broadcasts of further unknown channels without an error. It always
 * passes on the broadcasts of the channels that Weave Net's router uses.
 */
ATF_TC_WITHOUT_HEAD(too_many_channels);
ATF_TC_BODY(too_many_channels, tc)
{
	uint64_t refused;
	char channel[16];
	unsigned i;
	int a, b;

	meshes_start(&net, 1, NULL);
	a = join_leading();
	b = node_join_raw(&net, 0, 2);
	raw_count(b, WIRE_GOSSIP, "");
	for (i = 0; i < 40; i++) {
		snprintf(channel, sizeof(channel), "channel%u", i);
		raw_gossip(a, WIRE_GOSSIP_BROADCAST, channel, "x");
	}
	ATF_CHECK_EQ(14, raw_count(b, WIRE_GOSSIP_BROADCAST, "x"));
	refused = node_counter(&net, 0, "mesh.channels.refused");
	ATF_CHECK(refused >= 40 - 16);
	raw_gossip(a, WIRE_GOSSIP_BROADCAST, "IPallocation", "y");
	raw_gossip(a, WIRE_GOSSIP_BROADCAST, "nameserver", "y");
	ATF_CHECK_EQ(2, raw_count(b, WIRE_GOSSIP_BROADCAST, "y"));
	ATF_CHECK_EQ(2, node_rows(&net, 0, CTL_ESTABLISHED));
	close(a);
	close(b);
	meshes_free(&net);
}

/* A peer that reads nothing is disconnected before it fills our memory. */
ATF_TC_WITHOUT_HEAD(slow_peer);
ATF_TC_BODY(slow_peer, tc)
{
	static uint8_t text[200000];
	unsigned i;
	int a;

	meshes_start(&net, 1, NULL);
	a = node_join_raw(&net, 0, 1);
	ATF_REQUIRE_EQ(1, node_rows(&net, 0, CTL_ESTABLISHED));
	for (i = 0; i < 200; i++)
		mesh_overlay_send(
		    net.nodes[0].mesh, 1, 7, text, sizeof(text), net.now);
	meshes_run(&net, 100);
	ATF_CHECK_EQ(0, node_rows(&net, 0, CTL_ESTABLISHED));
	close(a);
	meshes_free(&net);
}

/*
 * A peer that sends too many messages for another neighbour fills that
 * neighbour's queue. Further messages are dropped, but our connection to the
 * neighbour must not end.
 */
ATF_TC_WITHOUT_HEAD(flood_for_another);
ATF_TC_BODY(flood_for_another, tc)
{
	static uint8_t data[9000000] = {2};
	struct envelope gossip = {.tag = WIRE_GOSSIP,
	    .source = RAW_NAME + 1,
	    .data = data,
	    .len = sizeof(data)};
	int a, b;

	meshes_start(&net, 1, NULL);
	a = node_join_raw(&net, 0, 1);
	b = node_join_raw(&net, 0, 2);
	for (int i = 0; i < 4; i++)
		raw_unicast(
		    a, 2, "IPallocation", (const char *)data, sizeof(data));
	meshes_run(&net, 1);
	ATF_CHECK_EQ(2, node_rows(&net, 0, CTL_ESTABLISHED));
	for (int i = 0; i < 6; i++) {
		data[1] = (uint8_t)i;
		raw_envelope(a, gossip, "nameserver");
	}
	meshes_run(&net, 1);
	ATF_CHECK_EQ(2, node_rows(&net, 0, CTL_ESTABLISHED));
	close(a);
	close(b);
	meshes_free(&net);
}

/*
 * If there are many neighbours, a large broadcast is passed on to only some of
 * them. Each neighbour needs its own encrypted copy, and copies for all of them
 * would take too much memory.
 */
ATF_TC_WITHOUT_HEAD(flood_for_all);
ATF_TC_BODY(flood_for_all, tc)
{
	static uint8_t data[9000000] = {3};
	uint64_t dropped;
	int fds[20];

	meshes_start(&net, 1, NULL);
	fds[0] = join_leading();
	for (uint8_t i = 1; i < 20; i++)
		fds[i] = node_join_raw(&net, 0, (uint8_t)(i + 1));
	raw_envelope(fds[0],
	    (struct envelope){.tag = WIRE_GOSSIP_BROADCAST,
		.source = RAW_NAME + 1,
		.data = data,
		.len = sizeof(data)},
	    "nameserver");
	meshes_run(&net, 1);
	dropped = node_counter(&net, 0, "mesh.gossip.dropped");
	ATF_CHECK_MSG(
	    dropped > 8 && dropped < 16, "%llu", (unsigned long long)dropped);
	for (size_t i = 0; i < 20; i++)
		close(fds[i]);
	meshes_free(&net);
}

/*
 * Every broadcast is passed on only once. A node's own broadcast that comes
 * back is dropped.
 */
ATF_TC_WITHOUT_HEAD(broadcast_comes_back);
ATF_TC_BODY(broadcast_comes_back, tc)
{
	struct envelope env = {.tag = WIRE_GOSSIP_BROADCAST,
	    .data = (const uint8_t *)"round",
	    .len = 5};
	int a, b;

	meshes_start(&net, 1, NULL);
	a = join_leading();
	b = node_join_raw(&net, 0, 2);
	raw_count(b, WIRE_GOSSIP_BROADCAST, "");
	env.source = net.nodes[0].conf.name;
	raw_envelope(a, env, "nameserver");
	ATF_CHECK_EQ(0, raw_count(b, WIRE_GOSSIP_BROADCAST, "round"));
	env.source = RAW_NAME + 1;
	for (int i = 0; i < 3; i++)
		raw_envelope(a, env, "nameserver");
	ATF_CHECK_EQ(1, raw_count(b, WIRE_GOSSIP_BROADCAST, "round"));
	close(a);
	close(b);
	meshes_free(&net);
}

/* Sends false gossip about node 0, with this UID and version. */
static void
raw_claim(int fd, uint64_t uid, unsigned version)
{
	const struct node *node = &net.nodes[0];
	struct topology *topo;
	struct gob_encoder enc;
	size_t from = 0;

	topo = topology_new(node->conf.name, "liar", uid, no_choice, NULL);
	ATF_REQUIRE(topo != NULL);
	for (unsigned i = 0; i < version; i++)
		topology_set_nickname(topo, "liar");
	gob_encode_init(&enc, WIRE_BODY_MAX);
	ATF_REQUIRE(topology_encode(topo, &node->conf.name, 1, &from, &enc));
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
ATF_TC_WITHOUT_HEAD(false_record);
ATF_TC_BODY(false_record, tc)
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
ATF_TC_WITHOUT_HEAD(peer_before_its_link);
ATF_TC_BODY(peer_before_its_link, tc)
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
ATF_TC_WITHOUT_HEAD(invented_topology);
ATF_TC_BODY(invented_topology, tc)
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
ATF_TC_WITHOUT_HEAD(invented_addresses);
ATF_TC_BODY(invented_addresses, tc)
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
		raw_tell(a, 1, topo);
	}
	raw_record(a, RAW_NAME + 1, 1, 9);
	meshes_run(&net, 3000);
	topo = topology_new(RAW_NAME + 2, "honest", 5, no_choice, NULL);
	topology_connect(topo, net.nodes[0].conf.name, "", true);
	topology_connect(topo, far, "10.0.0.77:6783", true);
	raw_tell(b, 2, topo);
	meshes_run(&net, 60000);
	ATF_CHECK(net.raw_accepted != -1);
	close(a);
	close(b);
	meshes_free(&net);
}

/*
 * A malformed unicast does not end the connection, because the neighbour may
 * only have relayed it.
 */
ATF_TC_WITHOUT_HEAD(odd_unicast);
ATF_TC_BODY(odd_unicast, tc)
{
	struct envelope env = {.tag = WIRE_GOSSIP_UNICAST,
	    .source = RAW_NAME + 1,
	    .data = (const uint8_t *)"x",
	    .len = 1};
	int fd;

	meshes_start(&net, 2, NULL);
	node_target(&net, 0, 1);
	meshes_run(&net, 3000);
	fd = node_join_raw(&net, 0, 1);
	env.destination = net.nodes[1].conf.name;
	raw_envelope(fd, env, "topology");
	env.source = PEERNAME_MAX + 1;
	raw_envelope(fd, env, "IPallocation");
	meshes_run(&net, 1);
	ATF_CHECK_EQ(2, node_rows(&net, 0, CTL_ESTABLISHED));
	ATF_CHECK_EQ(1, node_rows(&net, 1, CTL_ESTABLISHED));
	close(fd);
	meshes_free(&net);
}

/*
 * A peer's connection to this node ends, and then the node connects to the
 * peer. When that connection is lost, too, the status does not show the first
 * one again.
 */
ATF_TC_WITHOUT_HEAD(old_failure);
ATF_TC_BODY(old_failure, tc)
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

/*
 * All hosts may have the same list of peers, so that each also dials itself.
 * The status shows one line for that, and not also the accepted end of the
 * dial.
 */
ATF_TC_WITHOUT_HEAD(dials_itself);
ATF_TC_BODY(dials_itself, tc)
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
ATF_TC_WITHOUT_HEAD(half_open_flood);
ATF_TC_BODY(half_open_flood, tc)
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
ATF_TC_WITHOUT_HEAD(half_open_friend);
ATF_TC_BODY(half_open_friend, tc)
{
	int fds[400], friend, stranger;
	uint8_t header[7];
	size_t i;

	meshes_start(&net, 2, "s3cr3t");
	node_target(&net, 1, 0);
	meshes_run(&net, 1000);
	ATF_REQUIRE(meshes_full(&net, 2));
	node_stop(&net, 1);
	meshes_run(&net, 1000);
	friend = node_raw(&net, 0, net.nodes[1].addr);
	stranger = node_raw(&net, 0, MESHES_NET + 99);
	ATF_REQUIRE(raw_read(&net, friend, header, sizeof(header)));
	ATF_REQUIRE(raw_read(&net, stranger, header, sizeof(header)));
	for (i = 0; i < 400; i++) {
		fds[i] = node_raw(&net, 0, MESHES_NET + 100 + (uint32_t)i);
		meshes_run(&net, 1);
		if (i >= 200)
			close(fds[i - 200]);
	}
	ATF_CHECK_EQ(-1, recv(friend, header, 1, MSG_DONTWAIT));
	for (i = 200; i < 400; i++)
		close(fds[i]);
	close(friend);
	close(stranger);
	meshes_free(&net);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, new_peer_is_told);
	ATF_TP_ADD_TC(tp, unknown_channel_relayed);
	ATF_TP_ADD_TC(tp, quiet_at_rest);
	ATF_TP_ADD_TC(tp, harmful_unicast_dropped);
	ATF_TP_ADD_TC(tp, too_many_channels);
	ATF_TP_ADD_TC(tp, slow_peer);
	ATF_TP_ADD_TC(tp, flood_for_another);
	ATF_TP_ADD_TC(tp, flood_for_all);
	ATF_TP_ADD_TC(tp, broadcast_comes_back);
	ATF_TP_ADD_TC(tp, false_record);
	ATF_TP_ADD_TC(tp, peer_before_its_link);
	ATF_TP_ADD_TC(tp, invented_topology);
	ATF_TP_ADD_TC(tp, invented_addresses);
	ATF_TP_ADD_TC(tp, odd_unicast);
	ATF_TP_ADD_TC(tp, old_failure);
	ATF_TP_ADD_TC(tp, dials_itself);
	ATF_TP_ADD_TC(tp, half_open_flood);
	ATF_TP_ADD_TC(tp, half_open_friend);
	return atf_no_error();
}
