/* How a connection reacts to each message in gossip_messages.json. */
#include <stdlib.h>
#include <unistd.h>

#include "regress/lib/fakes/meshes.h"
#include "regress/lib/test.h"
#include "regress/lib/vectors/vectors.h"
#include "weaved/engine/connection/wire.h"

static struct meshes net;

static void
raw_message(int fd, const uint8_t *body, size_t len)
{
	uint8_t length[WIRE_LENGTH_LEN];

	wire_length_put(len, length);
	raw_write(fd, length, sizeof(length));
	raw_write(fd, body, len);
	meshes_run(&net, 50);
}

TEST(messages_are_handled_as_by_weave_net)
{
	json_t *file = vectors_load("gossip_messages.json"), *one;
	uint8_t *body;
	size_t i, len;
	int fd;

	json_array_foreach(vectors_get(file, "receive"), i, one) {
		meshes_init(&net);
		node_start(&net, 1);
		fd = node_join_raw(&net, 1, 1);
		ATF_REQUIRE_EQ(1, node_rows(&net, 1, CTL_ESTABLISHED));
		body = vectors_bytes(one, "message", &len);
		raw_message(fd, body, len);
		/*
		 * A malformed unicast does not end the connection, because the
		 * neighbour may only have relayed it.
		 */
		ATF_CHECK_EQ_MSG(*body == WIRE_GOSSIP_UNICAST ||
			json_is_true(vectors_get(one, "connection_survives")),
		    node_rows(&net, 1, CTL_ESTABLISHED) == 1, "%s",
		    vectors_text(one, "label"));
		free(body);
		close(fd);
		meshes_free(&net);
	}
	json_decref(file);
}

TEST(empty_message_is_ignored)
{
	static const uint8_t control[] = {7, 0, 3, 5, 0x9e};
	unsigned before;
	int fd;

	meshes_init(&net);
	node_start(&net, 1);
	fd = node_join_raw(&net, 1, 1);
	before = net.nodes[1].controls;
	raw_message(fd, NULL, 0);
	raw_message(fd, control, sizeof(control));
	ATF_CHECK_EQ(before + 1, net.nodes[1].controls);
	ATF_CHECK_EQ(sizeof(control), net.nodes[1].control_len);
	ATF_CHECK_EQ(0x9e, net.nodes[1].control[4]);
	ATF_CHECK_EQ(1, node_rows(&net, 1, CTL_ESTABLISHED));
	close(fd);
	meshes_free(&net);
}

/*
 * A connection whose overlay never gets established stays pending as long as
 * its heartbeats arrive.
 */
TEST(heartbeats_keep_pending_connection)
{
	static const uint8_t beat[] = {0};
	uint8_t got[1];
	unsigned i;
	int fd;

	meshes_init(&net);
	net.nodes[1].rx_silent_overlay = true;
	node_start(&net, 1);
	fd = node_join_raw(&net, 1, 1);
	for (i = 0; i < 10; i++) {
		meshes_run(&net, 40000);
		raw_message(fd, beat, sizeof(beat));
		ATF_CHECK_EQ(1, node_rows(&net, 1, CTL_PENDING));
	}
	ATF_CHECK(raw_read(&net, fd, got, 1));
	close(fd);
	meshes_free(&net);
}

TEST(long_message_ends_connection)
{
	static const uint8_t length[] = {0, 0xa0, 0, 1};
	int fd;

	meshes_init(&net);
	node_start(&net, 1);
	fd = node_join_raw(&net, 1, 1);
	raw_write(fd, length, sizeof(length));
	meshes_run(&net, 10);
	ATF_CHECK_EQ(0, node_rows(&net, 1, CTL_ESTABLISHED));
	close(fd);
	meshes_free(&net);
}
