/*
 * "weavectl peer remove" tells all hosts that a dead peer was removed
 * (protocol.md 20). Each host, this one included, drops the peer from its
 * address book, finds the targets at which it dials the peer, lets its parent
 * drop them and the peer's key, and answers with what it has kept. The parent
 * does so only if it has a notice of its own (weaved/parent/keys/removal.h).
 *
 * No timer is needed: the client repeats its request, which sends the notice
 * to the hosts that have not answered yet, and returns the answers so far.
 *
 *   engine_removal_handle_request()  origin: sends the notice to each host
 *   handle_notice()                  each host: asks its parent
 *   engine_removal_handle_done()     each host: sends the parent's answer
 *   engine_removal_receive()         origin: stores the answer in "answers"
 *
 * The origin calls these functions directly for its own notice and answer.
 */
#include <sys/endian.h>

#include <string.h>

#include "common/array.h"
#include "common/ratelimit.h"
#include "weaved/privsep/child.h"
#include "weaved/engine/engine_internal.h"

/* Rate limit for the notices of all peers, which go to the parent, ms. */
#define NOTICE_PAUSE 50
#define NOTICE_CREDIT 5000

enum {
	NOTICE,
	ANSWER
};

/* A notice or its answer, as sent between hosts. */
struct wire {
	uint8_t kind;
	uint8_t left; /* in an answer: what the host has kept, CTL_REMOVAL_* */
	uint8_t id[4]; /* chosen by the client */
	uint8_t peer[PEER_ID_LEN];
	uint8_t addr[16]; /* the removed peer's address, or zeros */
	uint8_t port[2];
};

/* The removal that a client of this host asked for last. */
static struct wire notice;
static struct ctl_removal_host *answers;
static size_t nanswers;

static struct ctl_removal_host *
find_answer(uint64_t host)
{
	for (size_t i = 0; i < nanswers; i++)
		if (answers[i].host == host)
			return &answers[i];
	return NULL;
}

static void
send_answer(uint64_t origin, uint32_t id, uint32_t left)
{
	struct wire wire = {ANSWER, (uint8_t)left};

	be32enc(wire.id, id);
	if (origin == engine.conf.peer_id)
		engine_removal_receive(origin, (uint8_t *)&wire, sizeof(wire));
	else
		mesh_removal_send(
		    engine.mesh, origin, (uint8_t *)&wire, sizeof(wire));
}

static void
handle_notice(uint64_t origin, const struct wire *wire)
{
	struct imsg_removal message = {
	    peer_id_get(wire->peer), origin, be32dec(wire->id)};
	struct endpoint at = {.port = be16dec(wire->port)};

	memcpy(at.addr.bytes, wire->addr, sizeof(wire->addr));
	if (mesh_peer_known(engine.mesh, message.peer)) {
		send_answer(origin, message.id, CTL_REMOVAL_ALIVE);
		return;
	}
	engine_gone_on_removal(message.peer);
	mesh_targets_of(engine.mesh, message.peer, at, message.targets,
	    REMOVAL_TARGETS_MAX);
	child_send(IMSG_PEER_REMOVED, 0, &message, sizeof(message));
}

void
engine_removal_receive(uint64_t source, const uint8_t *data, size_t len)
{
	static uint64_t ratelimit;
	struct ctl_removal_host *row;
	struct wire wire;

	if (len != sizeof(wire))
		return;
	memcpy(&wire, data, len);
	if (wire.kind == NOTICE &&
	    ratelimit_take(&ratelimit, NOTICE_PAUSE, NOTICE_CREDIT, proc_now()))
		handle_notice(source, &wire);
	else if (wire.kind == ANSWER &&
	    memcmp(wire.id, notice.id, sizeof(wire.id)) == 0 &&
	    (row = find_answer(source)) != NULL)
		row->left = wire.left;
}

void
engine_removal_handle_done(void *arg, struct imsg *imsg)
{
	const struct imsg_removal *message = imsg->data;

	send_answer(message->origin, message->id, message->left);
	engine_tick();
}

/* Notifies a host unless it has answered, and emits its row. */
static void
notify_host(void *arg, uint64_t host, const char *nickname, uint32_t version)
{
	struct ctl_removal_host *row = find_answer(host);

	if (row == NULL) {
		if ((row = ARRAY_APPEND(answers, nanswers, MESH_PEERS_MAX)) ==
		    NULL)
			return;
		*row = (struct ctl_removal_host){host, CTL_REMOVAL_SILENT};
	}
	if (row->left == CTL_REMOVAL_SILENT && host == engine.conf.peer_id)
		handle_notice(host, &notice);
	else if (row->left == CTL_REMOVAL_SILENT)
		mesh_removal_send(
		    engine.mesh, host, (uint8_t *)&notice, sizeof(notice));
	engine_emit(NULL, CTL_REMOVAL_HOST, row, sizeof(*row));
}

void
engine_removal_handle_request(void *arg, struct imsg *imsg)
{
	const struct ctl_removal *request = imsg->data;

	if (request->id != be32dec(notice.id))
		nanswers = 0;
	be32enc(notice.id, request->id);
	peer_id_put(request->peer, notice.peer);
	memcpy(notice.addr, request->addr, sizeof(notice.addr));
	be16enc(notice.port, (uint16_t)request->port);
	engine.reply_id = imsg->hdr.id;
	engine.rows_lost = false;
	notify_host(NULL, engine.conf.peer_id, "", 0);
	mesh_each_peer(engine.mesh, notify_host, NULL);
	engine_reply_end(imsg->hdr.id, NULL);
	engine_tick();
}
