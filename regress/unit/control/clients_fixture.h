/* The control process with its clients, over real socket pairs. */
#ifndef UNIT_CONTROL_CLIENTS_FIXTURE_H
#define UNIT_CONTROL_CLIENTS_FIXTURE_H

#include <sys/socket.h>

#include <atf-c.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/causes.h"
#include "common/cause.h"
#include "common/ctl.h"
#include "common/docker.h"
#include "common/imsg.h"
#include "common/log.h"
#include "version.h"
#include "weaved/control/clients.h"
#include "weaved/control/status.h"
#include "weaved/weaved.h"

#define ASKED_MAX 64

/*
 * Requests that were passed on to the engine and the parent, and the
 * descriptors that are watched.
 */
struct world {
	struct clients *clients;
	uint64_t now;
	bool reachable;
	size_t nasked;
	struct {
		enum clients_server server;
		uint32_t type;
		uint32_t id;
	} asked[ASKED_MAX];
	struct {
		bool read;
		bool write;
	} slots[CLIENTS_SLOTS];
	/* how often one of our own processes was reported as untrustworthy */
	unsigned protocol_error;
};

struct peer {
	struct imsgbuf *buf;
	struct imsg imsg;
};

static void world_open(struct world *);
static void world_watch(void *, unsigned, int, bool, bool);
static bool world_request(
    void *, enum clients_server, uint32_t, uint32_t, const void *, size_t);
static void world_run(struct world *);
static void world_protocol_error(void *, enum clients_who);
static struct peer peer_new(struct world *, uid_t);
static struct peer peer_hello(struct world *, struct peer);
static struct peer peer_hello_version(struct world *, struct peer, uint32_t);
static struct peer process_ready(struct world *, enum clients_who);
static struct peer peer_ready(struct world *, uid_t);
static void peer_send(struct peer *, uint32_t, uint32_t, const void *, size_t);
static bool peer_get(struct peer *);
static bool peer_closed(struct peer *);
static void peer_expect_end(
    struct world *, struct peer *, uint32_t, enum cause);

static const struct clients_ops ops = {.watch = world_watch,
    .protocol_error = world_protocol_error,
    .ask = world_request};
static const struct ctl_show show = {.parts = CTL_SHOW_TARGETS};

static void
world_open(struct world *world)
{
	memset(world, 0, sizeof(*world));
	world->now = 1000;
	world->reachable = true;
	world->clients = clients_new(&ops, world);
	ATF_REQUIRE(world->clients != NULL);
}

static void
world_watch(void *arg, unsigned slot, int fd, bool read, bool write)
{
	struct world *world = arg;

	ATF_REQUIRE(slot < CLIENTS_SLOTS && fcntl(fd, F_GETFD) != -1);
	world->slots[slot].read = read;
	world->slots[slot].write = write;
}

static void
world_protocol_error(void *arg, enum clients_who who)
{
	struct world *world = arg;

	world->protocol_error++;
}

static bool
world_request(void *arg, enum clients_server server, uint32_t type, uint32_t id,
    const void *data, size_t len)
{
	struct world *world = arg;

	if (!world->reachable && server == CLIENTS_ENGINE)
		return false;
	ATF_REQUIRE(world->nasked < ASKED_MAX);
	world->asked[world->nasked].server = server;
	world->asked[world->nasked].type = type;
	world->asked[world->nasked++].id = id;
	return true;
}

/* Runs the event loop once, as if every watched descriptor were ready. */
static void
world_run(struct world *world)
{
	for (unsigned i = 0; i < CLIENTS_SLOTS; i++) {
		if (world->slots[i].read)
			clients_readable(world->clients, i, world->now);
		if (world->slots[i].write)
			clients_writable(world->clients, i, world->now);
	}
}

static struct peer
peer_new(struct world *world, uid_t uid)
{
	struct peer peer = {0};
	int fds[2];

	ATF_REQUIRE(
	    socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) == 0);
	clients_accepted(world->clients, fds[0], uid, world->now);
	peer.buf = imsgbuf_new(fds[1]);
	ATF_REQUIRE(peer.buf != NULL);
	return peer;
}

static struct peer
peer_hello(struct world *world, struct peer peer)
{
	return peer_hello_version(world, peer, CTL_VERSION);
}

static struct peer
peer_hello_version(struct world *world, struct peer peer, uint32_t version)
{
	struct ctl_hello hello = {.version = version};

	peer_send(&peer, CTL_HELLO, 7, &hello, sizeof(hello));
	world_run(world);
	ATF_REQUIRE(peer_get(&peer));
	ATF_REQUIRE_EQ(CTL_HELLO, peer.imsg.hdr.type);
	ATF_REQUIRE_EQ(7, peer.imsg.hdr.id);
	memcpy(&hello, peer.imsg.data, sizeof(hello));
	ATF_CHECK_EQ(version, hello.version);
	return peer;
}

static struct peer
peer_ready(struct world *world, uid_t uid)
{
	return peer_hello(world, peer_new(world, uid));
}

/* Connects like one of the daemon's own processes, through a pipe. */
static struct peer
process_ready(struct world *world, enum clients_who who)
{
	struct peer peer = {0};
	int fds[2];

	ATF_REQUIRE(
	    socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) == 0);
	clients_set_process(world->clients, fds[0], who, world->now);
	peer.buf = imsgbuf_new(fds[1]);
	ATF_REQUIRE(peer.buf != NULL);
	return peer_hello(world, peer);
}

static void
peer_send(
    struct peer *peer, uint32_t type, uint32_t id, const void *data, size_t len)
{
	ATF_REQUIRE(imsg_compose(peer->buf, type, id, -1, data, len) == 0);
	ATF_REQUIRE(imsgbuf_write(peer->buf) == 0);
	ATF_REQUIRE_EQ(0, imsgbuf_pending(peer->buf));
}

static bool
peer_get(struct peer *peer)
{
	if (imsg_get(peer->buf, &peer->imsg) == 1)
		return true;
	return imsgbuf_read(peer->buf) == 1 &&
	    imsg_get(peer->buf, &peer->imsg) == 1;
}

/*
 * Returns true if the control process has closed the connection. A reset means
 * the same; it occurs if the control process had not read all that we sent.
 */
static bool
peer_closed(struct peer *peer)
{
	int got = imsgbuf_read(peer->buf);

	return got == 0 || (got == -1 && errno == ECONNRESET);
}

/*
 * Expects CTL_END, the last message of an answer. If the request was refused,
 * the message CTL_CAUSE with the number of the cause must come before it.
 */
static void
peer_expect_end(
    struct world *world, struct peer *peer, uint32_t id, enum cause wanted)
{
	struct ctl_cause cause = {0};
	struct ctl_end end;

	world_run(world);
	ATF_REQUIRE(peer_get(peer));
	if (wanted != CAUSE_NONE) {
		ATF_REQUIRE_EQ(CTL_CAUSE, peer->imsg.hdr.type);
		ATF_CHECK_EQ(id, peer->imsg.hdr.id);
		memcpy(&cause, peer->imsg.data, sizeof(cause));
		ATF_CHECK_EQ(CTL_END, cause.of);
		ATF_REQUIRE(peer_get(peer));
	}
	ATF_CHECK_EQ(wanted, cause.cause);
	ATF_REQUIRE_EQ(CTL_END, peer->imsg.hdr.type);
	ATF_CHECK_EQ(id, peer->imsg.hdr.id);
	ATF_REQUIRE_EQ(sizeof(end), peer->imsg.len);
	memcpy(&end, peer->imsg.data, sizeof(end));
	ATF_CHECK_EQ(wanted == CAUSE_NONE, end.status == 0);
	ATF_CHECK_STREQ(cause.text, end.text);
}

#endif
