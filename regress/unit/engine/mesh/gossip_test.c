/* A host passes gossip on, also if a neighbour is slow or floods it. */
#include "regress/lib/test.h"
#include "regress/unit/engine/mesh/neighbours_fixture.h"

/*
 * Connects a peer whose messages the test writes, and sends node 0 the peer's
 * record. From then on, node 0 forwards that peer's broadcasts.
 */
static int
join_leading(void)
{
	int fd = node_join_raw(&net, 0, 1);

	raw_record(fd, RAW_NAME + 1, net.nodes[0].conf.peer_id, 1);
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
			found |=
			    records[i].peer_id == net.nodes[0].conf.peer_id &&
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
raw_is_encoded(int fd, uint8_t number)
{
	static uint8_t body[65536];
	struct envelope env;
	uint8_t length[4];
	bool encoded = false;
	size_t len;

	while (!encoded && raw_read(&net, fd, length, sizeof(length))) {
		len = wire_length_get(length);
		ATF_REQUIRE(len <= sizeof(body));
		ATF_REQUIRE(raw_read(&net, fd, body, len));
		encoded = envelope_parse(body, len, &env) &&
		    says_established(&env, RAW_NAME + number);
	}
	return encoded;
}

/*
 * A new neighbour is always told that its connection is established, although
 * gossip normally goes to a random choice of neighbours.
 */
TEST(new_peer_gets_topology)
{
	int fds[40];
	size_t n;

	meshes_start(&net, 1, NULL);
	for (n = 0; n < sizeof(fds) / sizeof(fds[0]); n++) {
		fds[n] = node_join_raw(&net, 0, (uint8_t)(n + 1));
		ATF_CHECK_MSG(raw_is_encoded(fds[n], (uint8_t)(n + 1)),
		    "peer %zu is not told", n + 1);
	}
	while (n-- > 0)
		close(fds[n]);
	meshes_free(&net);
}

TEST(unknown_channel_is_relayed)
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
count_gossip(int fd, int intervals)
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
TEST(idle_mesh_rarely_repeats_gossip)
{
	int a, b;

	meshes_start(&net, 1, NULL);
	a = node_join_raw(&net, 0, 1);
	count_gossip(a, 2);
	ATF_CHECK_EQ(0, count_gossip(a, 10));
	b = node_join_raw(&net, 0, 2);
	ATF_CHECK(count_gossip(a, 1) > 0);
	close(b);
	ATF_CHECK(count_gossip(a, 1) > 0);
	ATF_CHECK_EQ(1, count_gossip(a, GOSSIP_REPEAT / GOSSIP_INTERVAL));
	close(a);
	meshes_free(&net);
}

/*
 * Unicasts that crash the original Weave router are not passed on
 * (protocol-weave.md 13).
 */
TEST(unicast_that_crashes_weave_net_is_dropped)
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
TEST(unknown_channels_are_limited)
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
TEST(peer_that_reads_nothing_is_closed)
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
TEST(flood_for_neighbour_ends_no_connection)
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
TEST(large_broadcast_goes_to_only_some_neighbours)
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
TEST(broadcast_is_relayed_only_once)
{
	struct envelope env = {.tag = WIRE_GOSSIP_BROADCAST,
	    .data = (const uint8_t *)"round",
	    .len = 5};
	int a, b;

	meshes_start(&net, 1, NULL);
	a = join_leading();
	b = node_join_raw(&net, 0, 2);
	raw_count(b, WIRE_GOSSIP_BROADCAST, "");
	env.source = net.nodes[0].conf.peer_id;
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

/*
 * A malformed unicast does not end the connection, because the neighbour may
 * only have relayed it.
 */
TEST(malformed_unicast_keeps_connection)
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
	env.destination = net.nodes[1].conf.peer_id;
	raw_envelope(fd, env, "topology");
	env.source = PEER_ID_MAX + 1;
	raw_envelope(fd, env, "IPallocation");
	meshes_run(&net, 1);
	ATF_CHECK_EQ(2, node_rows(&net, 0, CTL_ESTABLISHED));
	ATF_CHECK_EQ(1, node_rows(&net, 1, CTL_ESTABLISHED));
	close(fd);
	meshes_free(&net);
}

TEST(flood_of_broadcasts_is_passed_on_only_in_part)
{
	const unsigned burst = GOSSIP_PASS_CREDIT / GOSSIP_PASS_PAUSE;
	unsigned passed;
	char text[16];
	int a, b;

	meshes_start(&net, 1, NULL);
	a = join_leading();
	b = node_join_raw(&net, 0, 2);
	raw_messages(b, WIRE_GOSSIP_BROADCAST);
	for (unsigned i = 0; i < burst + 100; i++) {
		snprintf(text, sizeof(text), "%u", i);
		raw_gossip(a, WIRE_GOSSIP_BROADCAST, "other", text);
	}
	passed = raw_messages(b, WIRE_GOSSIP_BROADCAST);
	ATF_CHECK_MSG(passed >= burst && passed < burst + 10, "%u", passed);
	ATF_CHECK_EQ(
	    burst + 100 - passed, node_counter(&net, 0, "mesh.gossip.dropped"));
	close(a);
	close(b);
	meshes_free(&net);
}

/* How many messages node 0 has handed to each of its receivers. */
static struct {
	unsigned multicast, pods, flows, removal;
} delivered;

static void
count_multicast(uint64_t peer, const uint8_t *data, size_t len, uint64_t now)
{
	delivered.multicast++;
}

static void
count_pod(uint64_t peer, bool direct, const struct pod_address *pod)
{
	delivered.pods++;
}

static void
count_flows(const struct imsg_flows_copy *message)
{
	delivered.flows++;
}

static void
count_removal(uint64_t source, const uint8_t *data, size_t len)
{
	delivered.removal++;
}

static void
start_with_receivers(void)
{
	struct mesh_ops *ops = &net.nodes[0].ops;

	meshes_init(&net);
	ops->multicast = count_multicast;
	ops->pod_address = count_pod;
	ops->flows_copy = count_flows;
	ops->removal = count_removal;
	node_start(&net, 0);
}

TEST(only_broadcasts_announce_groups)
{
	int fd;

	start_with_receivers();
	fd = join_leading();
	raw_gossip(fd, WIRE_GOSSIP, "weaved-multicast", "b");
	ATF_CHECK_EQ(0, delivered.multicast);
	raw_gossip(fd, WIRE_GOSSIP_BROADCAST, "weaved-multicast", "c");
	ATF_CHECK_EQ(1, delivered.multicast);
	close(fd);
	meshes_free(&net);
}

/* Announces a pod in the name of a peer, without the last "cut" bytes. */
static void
raw_pod(int fd, uint8_t tag, uint8_t number, size_t cut)
{
	const struct pod_address pod = {
	    .addr = 7, .namespace = "default", .name = "web"};
	uint8_t data[POD_ADDRESS_WIRE_MAX];

	raw_envelope(fd,
	    (struct envelope){.tag = tag,
		.source = RAW_NAME + number,
		.data = data,
		.len = pod_address_encode(&pod, data) - cut},
	    "weaved-pods");
}

TEST(only_whole_broadcasts_of_known_peers_announce_pods)
{
	int fd;

	start_with_receivers();
	fd = join_leading();
	raw_pod(fd, WIRE_GOSSIP, 1, 0);
	raw_pod(fd, WIRE_GOSSIP_BROADCAST, 9, 0);
	raw_pod(fd, WIRE_GOSSIP_BROADCAST, 1, 1);
	ATF_CHECK_EQ(0, delivered.pods);
	raw_pod(fd, WIRE_GOSSIP_BROADCAST, 1, 0);
	ATF_CHECK_EQ(1, delivered.pods);
	close(fd);
	meshes_free(&net);
}

TEST(unicast_reaches_only_the_receiver_of_its_channel)
{
	struct envelope env = {.tag = WIRE_GOSSIP_UNICAST,
	    .source = RAW_NAME + 1,
	    .data = (const uint8_t *)"x",
	    .len = 1};
	int fd;

	start_with_receivers();
	fd = join_leading();
	env.destination = net.nodes[0].conf.peer_id;
	raw_envelope(fd, env, "other");
	raw_envelope(fd, env, FLOWS_CHANNEL);
	ATF_CHECK(delivered.flows == 1 && delivered.removal == 0);
	raw_envelope(fd, env, REMOVAL_CHANNEL);
	ATF_CHECK(delivered.flows == 1 && delivered.removal == 1);
	close(fd);
	meshes_free(&net);
}

TEST(message_without_receiver_keeps_connection)
{
	int fd;

	meshes_start(&net, 1, NULL);
	fd = join_leading();
	raw_gossip(fd, WIRE_GOSSIP_BROADCAST, "weaved-multicast", "a");
	raw_pod(fd, WIRE_GOSSIP_BROADCAST, 1, 0);
	raw_envelope(fd,
	    (struct envelope){.tag = WIRE_GOSSIP_UNICAST,
		.source = RAW_NAME + 1,
		.destination = net.nodes[0].conf.peer_id,
		.data = (const uint8_t *)"x",
		.len = 1},
	    REMOVAL_CHANNEL);
	ATF_CHECK(!raw_closed(&net, fd));
	close(fd);
	meshes_free(&net);
}
