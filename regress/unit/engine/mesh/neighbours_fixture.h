/* A mesh node with a single neighbour, whose part the test plays. */
#ifndef UNIT_ENGINE_MESH_NEIGHBOURS_FIXTURE_H
#define UNIT_ENGINE_MESH_NEIGHBOURS_FIXTURE_H

#include <sys/socket.h>

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <atf-c.h>

#include "regress/lib/fakes/meshes.h"
#include "weaved/engine/connection/wire.h"
#include "weaved/engine/mesh/envelope.h"
#include "weaved/engine/mesh/gossip.h"
#include "weaved/engine/mesh/mesh_internal.h"
#include "weaved/engine/topology/topology.h"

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
raw_send(int fd, uint8_t number, struct topology *topo)
{
	uint64_t peer_id;
	struct gob_encoder enc;
	size_t from = 0;

	ATF_REQUIRE(topo != NULL);
	peer_id = topology_self(topo)->peer_id;
	gob_encode_init(&enc, WIRE_BODY_MAX);
	ATF_REQUIRE(topology_encode(topo, &peer_id, 1, &from, &enc));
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
raw_record(int fd, uint64_t peer_id, uint64_t first, size_t count)
{
	struct topology *topo;

	topo = topology_new(peer_id, "invented", 5, no_choice, NULL);
	ATF_REQUIRE(topo != NULL);
	for (size_t i = 0; i < count; i++)
		ATF_REQUIRE(topology_connect(topo, first + i, "", true));
	raw_send(fd, 1, topo);
}

#endif
