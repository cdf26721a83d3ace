/*
 * Exchanges topology deltas with the neighbours that understand them
 * (protocol.md 10). gossip.c decides what is sent to whom. We catch up
 * with a neighbour like this:
 *
 * 1. The neighbour sends DELTA_DIGEST, the hash of its list of records. Or its
 *    DELTA_RECORDS refers to records that we lack, our "wants". Either puts the
 *    neighbour into the queue mesh->ahead.
 * 2. gossip_delta_tick() takes the first queued neighbour that still knows
 *    more than we do, and sends it DELTA_REQUEST with our list of records.
 * 3. The neighbour answers with DELTA_REPLY, which has its newer records.
 *
 * We ask only one neighbour at a time: after a restart all neighbours know the
 * same, and one answer is enough.
 *
 * Request and reply begin with a peer ID, "after", for answers that need
 * several messages. A request asks only about higher IDs. A reply gives the
 * last ID that it covers, or PEER_ID_UNKNOWN (0) if it is complete.
 */
#include <sys/param.h>

#include <string.h>

#include <sodium.h>

#include "common/ratelimit.h"
#include "weaved/engine/mesh/mesh_internal.h"

/* ms after which we ask another neighbour if one does not answer */
#define ASK_WAIT 500
/*
 * ms between two requests. We do not ask all neighbours at once, because they
 * usually have the same updates, and the first answer contains most of them. A
 * request contains our whole list of records. So the pause is 1 ms for every
 * five peers if that is longer than ASK_PAUSE.
 */
#define ASK_PAUSE 50
/*
 * An incomplete answer is longer than this, bytes. If an answer is shorter, we
 * do not ask for the rest, so that a neighbour cannot make us send our list
 * again and again in return for a few bytes.
 */
#define ANSWER_PART (TOPOLOGY_UPDATE_MAX / 2)
/* Rate limit (ratelimit.h) for our answers to one neighbour, ms. */
#define ANSWER_PAUSE 10
#define ANSWER_CREDIT 2000

/*
 * Recomputes the hash of our records if the topology has changed. Returns false
 * if there is no memory.
 */
static bool
update_digest(struct mesh *mesh)
{
	struct gossip *gossip = &mesh->gossip;
	uint64_t changes = topology_changes(mesh->topology);
	struct gob_encoder enc;
	bool ok;

	if (gossip->digest_changes == changes)
		return true;
	gob_encode_init(&enc, WIRE_BODY_MAX);
	ok = delta_list(mesh->topology, &enc);
	if (ok) {
		crypto_generichash(gossip->digest, sizeof(gossip->digest),
		    enc.data, enc.len, NULL, 0);
		gossip->digest_changes = changes;
	}
	gob_encode_free(&enc);
	return ok;
}

void
gossip_delta_digest(struct mesh *mesh, struct connection *conn)
{
	uint8_t body[1 + DELTA_DIGEST_LEN] = {DELTA_DIGEST};

	if (!update_digest(mesh))
		return;
	memcpy(body + 1, mesh->gossip.digest, DELTA_DIGEST_LEN);
	connection_send(conn, WIRE_DELTA, body, sizeof(body));
}

void
gossip_delta_self(struct mesh *mesh, struct connection *conn)
{
	uint8_t kind = DELTA_RECORDS;
	struct gob_encoder enc;
	size_t from = 0;

	gob_encode_init(&enc, WIRE_BODY_MAX);
	gob_encode_raw(&enc, &kind, sizeof(kind));
	if (delta_encode(
		mesh->topology, &mesh->conf.peer_id, 1, &from, true, &enc))
		connection_send(conn, WIRE_DELTA, enc.data, enc.len);
	gob_encode_free(&enc);
}

/* Requests deltas for the peers whose names are above "after". */
static void
send_request(
    struct mesh *mesh, struct connection *conn, uint64_t after, uint64_t now)
{
	uint8_t head[1 + PEER_ID_LEN] = {DELTA_REQUEST};
	struct gob_encoder enc;

	peer_id_put(after, head + 1);
	gob_encode_init(&enc, WIRE_BODY_MAX);
	gob_encode_raw(&enc, head, sizeof(head));
	if (delta_list(mesh->topology, &enc))
		connection_send(conn, WIRE_DELTA, enc.data, enc.len);
	gob_encode_free(&enc);
	mesh->gossip.asked = conn->id;
	mesh->gossip.asked_at = now;
	mesh->gossip.asked_after = after;
	mesh->gossip.ask_again = now + ASK_WAIT;
}

/* Marks the neighbour as possibly having newer records than we do. */
static void
set_ahead(struct mesh *mesh, struct connection *conn)
{
	if (!conn->is_ahead)
		TAILQ_INSERT_TAIL(&mesh->ahead, conn, ahead);
	conn->is_ahead = true;
}

/*
 * Returns true during a graceful restart of the neighbour or of this host. The
 * two digests then always differ by the record that is held back.
 */
static bool
restart_changes_digest(struct mesh *mesh, struct connection *conn)
{
	if (restart_keeps(mesh, conn->features.peer_id))
		return true;
	return mesh->restarts.quiet && neighbour_of(conn)->kept_us &&
	    conn->peer_record->nconns > 0;
}

/*
 * Forgets the neighbour's digest if it equals ours, and its wanted records if
 * we have them all. Returns true if the neighbour still seems to know more than
 * we do.
 */
static bool
recheck_ahead(struct mesh *mesh, struct connection *conn)
{
	struct neighbour *neighbour = neighbour_of(conn);

	if (conn->state != CONNECTION_UP || conn->close_cause != CAUSE_NONE)
		return false;
	if (restart_changes_digest(mesh, conn))
		neighbour->has_digest = false;
	if (neighbour->has_digest && update_digest(mesh) &&
	    memcmp(neighbour->digest, mesh->gossip.digest, DELTA_DIGEST_LEN) ==
		0)
		neighbour->has_digest = false;
	if (neighbour->has_digest ||
	    delta_wants_prune(mesh->topology, &neighbour->wants))
		return true;
	delta_wants_free(&neighbour->wants);
	return false;
}

uint64_t
gossip_delta_tick(struct mesh *mesh, uint64_t now)
{
	struct gossip *gossip = &mesh->gossip;
	struct connection *conn;

	if (TAILQ_EMPTY(&mesh->ahead))
		return UINT64_MAX;
	/* Wait after a request, unless its connection is gone. */
	if (now < gossip->ask_again &&
	    connection_find(&mesh->connections, gossip->asked) != NULL)
		return gossip->ask_again;
	while ((conn = TAILQ_FIRST(&mesh->ahead)) != NULL) {
		TAILQ_REMOVE(&mesh->ahead, conn, ahead);
		conn->is_ahead = false;
		if (recheck_ahead(mesh, conn))
			break;
	}
	if (conn == NULL)
		return UINT64_MAX;
	/*
	 * Ask the neighbours round-robin, so that no neighbour can keep us from
	 * asking the others.
	 */
	set_ahead(mesh, conn);
	send_request(mesh, conn, PEER_ID_UNKNOWN, now);
	return gossip->ask_again;
}

/*
 * Merges a neighbour's records, and passes on those that were new. Returns
 * false if the connection must end.
 */
static bool
recv_records(struct mesh *mesh, struct connection *conn, const uint8_t *data,
    size_t len, struct reason *reason, uint64_t now)
{
	struct topology_update update;
	struct nameset names;

	reason_set(reason, CAUSE_BAD_TOPOLOGY, "");
	if (!delta_merge(mesh->topology, conn->features.peer_id, data, len,
		&update, &neighbour_of(conn)->wants, reason->detail,
		sizeof(reason->detail)))
		return false;
	if (neighbour_of(conn)->wants.list != NULL)
		set_ahead(mesh, conn);
	gossip_learnt(mesh, &update, now);
	names.peer_ids = update.fresh;
	names.count = update.nfresh;
	if (names.count > 0)
		gossip_send_records(mesh, &names, conn->features.peer_id);
	topology_update_free(&update);
	return true;
}

static void
recv_digest(struct mesh *mesh, struct connection *conn, const uint8_t *digest,
    size_t len)
{
	if (len != DELTA_DIGEST_LEN)
		return;
	neighbour_of(conn)->has_digest = true;
	memcpy(neighbour_of(conn)->digest, digest, DELTA_DIGEST_LEN);
	set_ahead(mesh, conn);
}

/*
 * Answers the neighbour's message DELTA_REQUEST. Ignores it if the neighbour
 * asks too often or does not read the answers. Returns false if the request is
 * malformed or memory is short.
 */
static bool
send_reply(struct mesh *mesh, struct connection *conn, const uint8_t *body,
    size_t len, uint64_t now)
{
	uint8_t head[1 + PEER_ID_LEN] = {DELTA_REPLY};
	struct gob_encoder enc;
	uint64_t after;
	bool ok;

	if (len < PEER_ID_LEN)
		return false;
	if (connection_pending(conn) > GOSSIP_PASS_OUTPUT ||
	    !ratelimit_take(
		&conn->answers_ratelimit, ANSWER_PAUSE, ANSWER_CREDIT, now))
		return true;
	after = peer_id_get(body);
	gob_encode_init(&enc, WIRE_BODY_MAX);
	gob_encode_raw(&enc, head, sizeof(head));
	ok = delta_answer(mesh->topology, body + PEER_ID_LEN, len - PEER_ID_LEN,
	    &after, &enc);
	if (ok) {
		peer_id_put(after, enc.data + 1);
		connection_send(conn, WIRE_DELTA, enc.data, enc.len);
	}
	gob_encode_free(&enc);
	return ok;
}

/*
 * Handles the answer to our DELTA_REQUEST. If the answer was too long for a
 * single message, asks for the rest. When the answer is complete, forgets which
 * records the neighbour had announced before. Some of them may be of no use to
 * us: if we remembered them, we would ask for them again and again.
 */
static bool
recv_reply(struct mesh *mesh, struct connection *conn, const uint8_t *body,
    size_t len, struct reason *reason, uint64_t now)
{
	uint64_t after;

	if (len < PEER_ID_LEN)
		return false;
	after = peer_id_get(body);
	if (after == PEER_ID_UNKNOWN) {
		neighbour_of(conn)->has_digest = false;
		delta_wants_free(&neighbour_of(conn)->wants);
	}
	if (!recv_records(
		mesh, conn, body + PEER_ID_LEN, len - PEER_ID_LEN, reason, now))
		return false;
	if (conn->id != mesh->gossip.asked)
		return true;
	mesh->gossip.ask_again = mesh->gossip.asked_at +
	    MAX(topology_count(mesh->topology) / 5, ASK_PAUSE);
	if (after > mesh->gossip.asked_after && len > ANSWER_PART)
		send_request(mesh, conn, after, now);
	return true;
}

bool
gossip_delta(struct mesh *mesh, struct connection *conn, const uint8_t *body,
    size_t len, struct reason *reason, uint64_t now)
{
	reason_set(reason, CAUSE_BAD_TOPOLOGY, "");
	if (len == 0)
		return false;
	switch (body[0]) {
	case DELTA_RECORDS:
		return recv_records(mesh, conn, body + 1, len - 1, reason, now);
	case DELTA_DIGEST:
		recv_digest(mesh, conn, body + 1, len - 1);
		return true;
	case DELTA_REQUEST:
		return send_reply(mesh, conn, body + 1, len - 1, now);
	case DELTA_REPLY:
		return recv_reply(mesh, conn, body + 1, len - 1, reason, now);
	case DELTA_STOP:
	case DELTA_RESTART_ACK:
		restart_recv(mesh, conn, body, len, now);
		return true;
	default:
		return true;
	}
}
